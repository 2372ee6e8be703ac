/* Whole nodes stall for less than two seconds, while clients hold locks through them and at them.
 * Clients with separate rows must notice only a delay. Clients that share a lock must still exclude
 * each other. tests/trials/stalls does the same with processes.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/common/test.h"

#include "base/prng.h"
#include "kv/options.h"
#include "range/keys.h"
#include "range/replica/store.h"
#include "tests/common/lab.h"

enum { MS = 1000, NODES = 3, CLIENTS = 3 * NODES, THINK_US = 40 * MS, LOG_RANGE = 1000 };

struct client;

/* Write the client's next statement, given the value of its last. False: there is none, because the
 * transaction is over. */
typedef bool script_fn(struct client *c, const char *value);

struct client {
    struct lab_session *session;
    script_fn          *script;
    int                 number, step, commits;
    bool                is_waiting, is_committing, has_failed;
    uint64_t            due_us;
    char                sql[200], value[32];
};

struct world {
    struct lab   *lab;
    struct buf    report;
    struct prng   random;
    uint64_t      seed, log_id;
    bool          may_fail, is_ending;
    struct client clients[CLIENTS];
};

static const char *run(struct lab_session *s, const char *sql)
{
    struct lab_answer a = lab_sql(s, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a.value;
}

static void trace(void *ctx, const char *line, size_t size)
{
    (void)ctx;
    fwrite(line, 1, size, stderr);
}

/* A replica that has just resumed may have to catch up first. */
static void lead_at_first(struct world *w)
{
    for (int i = 0; !lab_gather_leases(w->lab, 1); i++) {
        assert_true(i < 20);
        lab_pass(w->lab, 100 * MS);
    }
}

static void split_main(UNUSED struct env *env, void *world)
{
    const struct world    *w = world;
    struct store          *store = node_store(lab_node(w->lab, 1));
    SCOPED(buf) struct buf key = {0};
    struct range_info      r;

    key_append_table(&key, w->log_id);
    assert_true(store_range_of(store, buf_slice(&key), &r));
    assert_st_ok(store_split(store, r.desc->id, buf_slice(&key), LOG_RANGE));
}

static void world_open(struct world *w, uint64_t seed, uint32_t bugs)
{
    *w = (struct world){.seed = seed};
    prng_init(&w->random, seed);
    w->lab = lab_open(&(struct simulation_options){.seed = seed,
                                                   .nodes = NODES,
                                                   .workers = 1 + seed % 2,
                                                   .bugs = bugs,
                                                   .trace = getenv("LINERA_TRACE") ? trace : NULL},
                      &w->report);
    run(lab_session(w->lab, 1), "CREATE TABLE t (id int PRIMARY KEY, n int); "
                                "CREATE TABLE log (id int, n int, PRIMARY KEY (id, n)); "
                                "INSERT INTO t SELECT generate_series(0, 99), 0");
    lead_at_first(w);
    w->log_id = (uint64_t)atoi(run(lab_session(w->lab, 1), "SELECT 'log'::regclass::oid"));
    lab_run(w->lab, 1, split_main, w);
    lab_pass(w->lab, 100 * MS);
}

static void world_close(struct world *w)
{
    if (!lab_close(w->lab))
        fail_seed(w->seed, "%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
}

static void stall(struct world *w, size_t node, uint64_t us)
{
    sim_pause(lab_machine(w->lab, node), us);
}

/* ---- clients ---- */

static bool PRINTF(2, 3) say(struct client *c, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(c->sql, sizeof c->sql, format, arguments);
    va_end(arguments);
    c->is_committing = strcmp(c->sql, "COMMIT") == 0;
    return true;
}

/* A block with an advisory lock, one that writes both ranges, one that takes a two-phase commit,
 * one with a single write, a block in one query, or a single statement. */
static bool own_row(struct client *c, const char *value)
{
    int kind = (c->number + c->commits) % 6, id = c->number;

    if (kind >= 4 && c->step == 0) {
        say(c, "%sUPDATE t SET n = n + 1 WHERE id = %d%s", kind == 4 ? "BEGIN; " : "", id,
            kind == 4 ? "; COMMIT" : "");
        return c->is_committing = true;
    }
    if (c->is_committing && c->step > 0)
        return false;
    switch (c->step) {
    case 0:
        return say(c, "BEGIN");
    case 1:
        return say(c, "UPDATE t SET n = n + 1 WHERE id = %d RETURNING n", id);
    case 2:
        return kind == 0   ? say(c, "SELECT pg_advisory_xact_lock(%d)", 100 + id)
               : kind == 1 ? say(c, "INSERT INTO log VALUES (%d, %s)", id, value)
               : kind == 2 ? say(c, "NOTIFY news")
                           : say(c, "SELECT random()");
    default:
        return say(c, "COMMIT");
    }
}

/* Nothing but the lock of step 1 prevents a lost update. */
static bool shared_counter(struct client *c, const char *value)
{
    int counter = 50 + c->number % 2;

    switch (c->step) {
    case 0:
        return say(c, "BEGIN ISOLATION LEVEL READ COMMITTED");
    case 1:
        return counter == 50 ? say(c, "SELECT pg_advisory_xact_lock(7)")
                             : say(c, "SELECT FROM t WHERE id = 99 FOR UPDATE");
    case 2:
        return say(c, "SELECT n FROM t WHERE id = %d", counter);
    case 3:
        return say(c, "UPDATE t SET n = %s + 1 WHERE id = %d", value, counter);
    default:
        return c->step == 4 && say(c, "COMMIT");
    }
}

static void take_answer(struct world *w, struct client *c, const struct lab_answer *a)
{
    c->is_waiting = false;
    c->due_us = sim_now_us(lab_sim(w->lab)) + prng_below(&w->random, THINK_US);
    snprintf(c->value, sizeof c->value, "%s", a->value);
    c->has_failed = strcmp(a->sqlstate, "00000") != 0;
    c->commits += c->is_committing && !c->has_failed;
    if (c->has_failed && !(w->may_fail && strcmp(a->sqlstate, "40001") == 0))
        fail_seed(w->seed, "client %d: %s: %s %s", c->number, c->sql, a->sqlstate, a->message);
}

/* False: it has stopped. */
static bool advance(struct world *w, struct client *c)
{
    const struct lab_answer *a = c->is_waiting ? lab_receive(c->session) : NULL;

    if (a != NULL)
        take_answer(w, c, a);
    if (c->is_waiting || sim_now_us(lab_sim(w->lab)) < c->due_us)
        return true;
    if (c->step == 0 && w->is_ending)
        return false;
    if (c->has_failed) {
        say(c, "ROLLBACK");
        c->step = 0;
    } else if (c->script(c, c->value)) {
        c->step++;
    } else {
        c->step = 0;
        return true;
    }
    lab_send(c->session, c->sql);
    return c->is_waiting = true;
}

static bool work_for(struct world *w, uint64_t us)
{
    bool is_busy = false;

    for (uint64_t passed_us = 0; passed_us < us; passed_us += 2 * MS) {
        is_busy = false;
        for (struct client *c = w->clients; c < w->clients + CLIENTS; c++)
            is_busy |= advance(w, c);
        lab_pass(w->lab, 2 * MS);
    }
    return is_busy;
}

static void start_clients(struct world *w, script_fn *script)
{
    for (int i = 0; i < CLIENTS; i++) {
        struct client *c = &w->clients[i];

        *c = (struct client){
            .session = lab_session(w->lab, 1 + i % NODES), .script = script, .number = i};
        run(c->session, "SET default_transaction_isolation = 'read committed'");
        snprintf(c->sql, sizeof c->sql, "SELECT pg_advisory_lock(%d)", 200 + i);
        if (i / NODES == 0) /* such a session is never forwarded */
            run(c->session, c->sql);
    }
}

struct move {
    struct lab *lab;
    size_t      from, to;
};

static void move_main(UNUSED struct env *env, void *arg)
{
    const struct move *m = arg;

    st_clear(store_transfer_lease(node_store(lab_node(m->lab, m->from)), LOG_RANGE,
                                  lab_node_id(m->lab, m->to)));
}

/* Half of the stalls hit a node that was just given all leases, or all but that of the log. */
static void work_through_stalls(struct world *w, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        size_t   node = 1 + prng_below(&w->random, NODES);
        uint64_t us = 200 * MS + prng_below(&w->random, 1700 * MS);

        if (prng_below(&w->random, 2) == 0 && lab_gather_leases(w->lab, node) &&
            prng_below(&w->random, 2) == 0)
            lab_run(w->lab, node, move_main, &(struct move){w->lab, node, 1 + node % NODES});
        (void)work_for(w, 100 * MS + prng_below(&w->random, 300 * MS));
        stall(w, node, us);
        (void)work_for(w, us + 100 * MS + prng_below(&w->random, 400 * MS));
    }
    w->is_ending = true;
    while (work_for(w, 10 * MS)) {
    }
}

static int commits_of(const struct world *w)
{
    int commits = 0;

    for (const struct client *c = w->clients; c < w->clients + CLIENTS; c++)
        commits += c->commits;
    return commits;
}

static void expect_all_commits(struct world *w)
{
    int sum = atoi(run(lab_session(w->lab, 1), "SELECT sum(n) FROM t"));

    assert_true(commits_of(w) > 0);
    if (sum != commits_of(w))
        fail_seed(w->seed, "%d commits have added %d", commits_of(w), sum);
}

/* ---- cases ---- */

static void separate_rows(void **state)
{
    unsigned long long seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, short_or_full(2, 20)); test_at_seed(seed, to); seed++) {
        struct world w;

        world_open(&w, seed, 0);
        start_clients(&w, own_row);
        work_through_stalls(&w, short_or_full(5, 10));
        expect_all_commits(&w);
        for (struct client *c = w.clients; c < w.clients + NODES; c++) {
            say(c, "SELECT pg_advisory_unlock(%d)", 200 + c->number);
            assert_string_equal(run(c->session, c->sql), "t");
        }
        world_close(&w);
    }
}

static void shared_locks(void **state)
{
    unsigned long long seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, short_or_full(2, 20)); test_at_seed(seed, to); seed++) {
        struct world w;

        world_open(&w, seed, 0);
        w.may_fail = true;
        start_clients(&w, shared_counter);
        work_through_stalls(&w, short_or_full(5, 10));
        expect_all_commits(&w);
        world_close(&w);
    }
}

struct contest {
    const char *holder, *rival; /* the rival's statement is a whole transaction */
    bool        is_lost;
};

static const struct contest contests[] = {
    {"SELECT FROM t WHERE id = 1 FOR UPDATE", "SELECT FROM t WHERE id = 1 FOR KEY SHARE", true},
    {"SELECT FROM t WHERE id = 1 FOR SHARE", "UPDATE t SET n = n WHERE id = 1", true},
    {"SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_xact_lock_shared(1)", true},
    {"LOCK TABLE log", "SELECT FROM log", true},
    {"INSERT INTO log VALUES (1, 1)", "BEGIN; INSERT INTO log VALUES (1, 1); ROLLBACK", true},
    {"INSERT INTO log VALUES (2, 2)", "CREATE INDEX CONCURRENTLY ON log (n)", true},
    /* Writers that read nothing, load spans, or replace the storage. */
    {"INSERT INTO t VALUES (100, 0)", "INSERT INTO t VALUES (100, 0)", true},
    {"INSERT INTO log VALUES (3, 1500)", "INSERT INTO log SELECT 3, generate_series(1, 2000)",
     true},
    {"SELECT FROM log", "TRUNCATE log", true},
    {"SELECT FROM t WHERE id = 1 FOR UPDATE", "UPDATE t SET n = n WHERE id = 2", false},
    {"SELECT FROM t WHERE id = 1 FOR KEY SHARE", "UPDATE t SET n = n WHERE id = 1", false},
    {"SELECT pg_advisory_xact_lock_shared(1)", "SELECT pg_advisory_xact_lock_shared(1)", false},
};

/* The holder's node leads all ranges and stalls. The rival has come and gone before it resumes. */
static bool loses_lock(struct world *w, const struct contest *c)
{
    struct lab_session *holder = lab_session(w->lab, 1), *rival = lab_session(w->lab, 2);
    struct lab_answer   a;

    lead_at_first(w);
    run(holder, "BEGIN ISOLATION LEVEL READ COMMITTED");
    run(holder, c->holder);
    stall(w, 1, 1900 * MS);
    lab_pass(w->lab, 500 * MS);
    run(rival, "SELECT FROM t WHERE id = 3 FOR UPDATE");
    lab_pass(w->lab, 50 * MS); /* so that a worker can grant the rival's lock */
    run(rival, c->rival);
    a = lab_sql(holder, "COMMIT");
    assert_true(strcmp(a.sqlstate, "00000") == 0 || strcmp(a.sqlstate, "40001") == 0);
    lab_pass(w->lab, 500 * MS);
    return strcmp(a.sqlstate, "40001") == 0;
}

static void brief_rivals(void **state)
{
    struct world w;

    (void)state;
    world_open(&w, test_seed(1), 0);
    for (const struct contest *c = contests; c < contests + ARRAY_LEN(contests); c++) {
        if (loses_lock(&w, c) != c->is_lost)
            fail_msg("\"%s\" has %s its lock after \"%s\"", c->holder, c->is_lost ? "kept" : "lost",
                     c->rival);
    }
    world_close(&w);
}

/* The leaseholder keeps the locks, whenever between two reports the gateway stalls. */
static void longest_stall(void **state)
{
    struct world        w;
    struct lab_session *holder, *rival;

    (void)state;
    world_open(&w, test_seed(1), 0);
    holder = lab_session(w.lab, 2);
    rival = lab_session(w.lab, 1);
    run(holder, "SELECT pg_advisory_lock(1)");
    for (int i = 0; i < 5; i++) {
        lead_at_first(&w);
        run(holder, "BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE t SET n = n + 1 WHERE id = 1");
        lab_pass(w.lab, (uint64_t)(500 + 100 * i) * MS);
        stall(&w, 2, 1980 * MS);
        lab_pass(w.lab, 1970 * MS);
        assert_string_equal(run(rival, "SELECT pg_try_advisory_xact_lock(1)"), "f");
        run(holder, "COMMIT");
    }
    assert_string_equal(run(holder, "SELECT pg_advisory_unlock(1)"), "t");
    world_close(&w);
}

/* The commit is sent to a leaseholder that has just stalled. The block cannot be replayed. */
static void commit_in_flight(void **state)
{
    static const char *const others[] = {"SELECT random()", "INSERT INTO log VALUES (1, 1)",
                                         "NOTIFY news"};
    struct world             w;
    struct lab_session      *s;

    (void)state;
    world_open(&w, test_seed(1), 0);
    s = lab_session(w.lab, 2);
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        lead_at_first(&w);
        run(s, "BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE t SET n = n + 1 WHERE id = 1");
        run(s, others[i]);
        stall(&w, 1, 1000 * MS);
        run(s, "COMMIT");
        lab_pass(w.lab, 1500 * MS);
    }
    assert_int_equal(atoi(run(s, "SELECT sum(n) FROM t")), ARRAY_LEN(others));
    world_close(&w);
}

/* Each stall is so long that the leaseholder releases the locks. */
static void endless_stalls(void **state)
{
    struct world             w;
    struct lab_session      *s;
    const struct lab_answer *a;

    (void)state;
    world_open(&w, test_seed(1), 0);
    s = lab_session(w.lab, 2);
    run(s, "SET linera.retry_timeout = 1; SET linera.shipping = off");
    lab_send(s, "UPDATE t SET n = length(pg_sleep(5)::text) WHERE id = 1");
    for (int i = 0; (a = lab_receive(s)) == NULL; i++) {
        assert_true(i < 30);
        lab_pass(w.lab, 500 * MS);
        stall(&w, 2, 3000 * MS);
        lab_pass(w.lab, 3100 * MS);
    }
    assert_string_equal(a->sqlstate, "40001");
    assert_string_equal(a->message, "giving up after 5 attempts: could not serialize access: the "
                                    "transaction has lost its locks");
    world_close(&w);
}

static bool keeps_contested_lock(uint64_t seed, uint32_t bug)
{
    struct world w;
    bool         is_kept;

    world_open(&w, seed, bug);
    is_kept = !loses_lock(&w, &contests[0]);
    world_close(&w);
    return is_kept;
}

static void planted(void **state)
{
    (void)state;
    test_notices(keeps_contested_lock, KV_BUG_NO_HISTORY, "a released lock is forgotten", 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("stalls fail no transaction on separate rows, and cost no advisory lock", separate_rows),
        T("holders of one lock never both commit, whichever node stalls", shared_locks),
        T("a late claim fails exactly if a conflicting lock was granted, however briefly",
          brief_rivals),
        T("a gateway keeps its locks through a stall of almost two seconds", longest_stall),
        T("a commit that a stalled leaseholder has lost is attempted again", commit_in_flight),
        T("a statement that loses its locks in every attempt says so", endless_stalls),
        T("a planted bug is noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
