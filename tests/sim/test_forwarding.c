/* Transaction forwarding on complete simulated nodes. The remote session of a client is cut off,
 * frozen, killed or stopped at a random time around a commit. What the client is told must match
 * the tables. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "forward/forward.pb-c.h"
#include "forward/remote_session.h"
#include "rpc/rpc.h"
#include "rpc/version.h"
#include "simulation/pg_client.h"
#include "forward/forward_session.h"
#include "tests/common/control_world.h"
#include "tests/common/test.h"
#include "tests/unit/env/sim_crashes.h"
#include "txn/commit_token.h"

enum {
    MS = 1000,
    SECOND_US = 1000 * MS,
    PATIENCE_US = 60 * SECOND_US,
    GATEWAY = 3, /* the remote session is on node 1 or 2 */
    CASES = 8,   /* of one seed */
    SEEDS = 20,
    STEPS_MAX = 4,
};

enum fault {
    CUT_ANSWERS,
    CUT_REQUESTS,
    CUT_BOTH,
    CUT_AND_DELAY, /* its messages to the leaseholder are delayed too */
    FREEZE,
    KILL,
    POWER_LOSS,
    STOP, /* gracefully, which must cause no error */
    FAULT_COUNT
};

/* Each transaction of case k adds 1 to row k of `a`, and a row k to `b`. */
#define ADD_A "UPDATE a SET n = n + 1 WHERE k = current_setting('test.k')::int"
#define ADD_B "INSERT INTO b VALUES (current_setting('test.k')::int)"
#define NODE  "SELECT current_setting('linera.transaction_node')"
/* The same as ADD_B, but large for the planner. */
#define LOAD_B "INSERT INTO b SELECT current_setting('test.k')::int FROM generate_series(1, 1)"

static const struct form {
    const char *steps[STEPS_MAX + 1];
    bool        is_extended;
} forms[] =
    {
        {{"BEGIN", ADD_A, ADD_B, "COMMIT"}, false},
        {{"BEGIN", ADD_B, ADD_A, "COMMIT"}, true},
        {{"BEGIN", ADD_A, ADD_B "; COMMIT"}, false},
        {{"BEGIN; " ADD_A "; " ADD_B "; COMMIT"}, false},
        {{ADD_A "; " ADD_B}, false},
        {{"WITH x AS (" ADD_A ") " ADD_B}, false},
        {{"WITH x AS (" ADD_A ") " ADD_B}, true},
},
  large_forms[] = {
      {{"BEGIN", LOAD_B, ADD_A, "COMMIT"}, false},
      {{"BEGIN", LOAD_B, ADD_A, "COMMIT"}, true},
      {{"WITH x AS (" ADD_A ") " LOAD_B}, false},
      {{"WITH x AS (" ADD_A ") " LOAD_B}, true},
};

/* The same through routines. The last two forms commit between their two writes. */
#define ROUTINES                                                                                   \
    "CREATE OR REPLACE FUNCTION add_a() RETURNS void LANGUAGE sql AS $$" ADD_A "$$;"               \
    "CREATE OR REPLACE FUNCTION add_b() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " ADD_B ";"    \
    " RETURN NULL; END$$;"                                                                         \
    "CREATE OR REPLACE TRIGGER add_b AFTER UPDATE ON c FOR EACH ROW EXECUTE FUNCTION add_b();"     \
    "CREATE OR REPLACE PROCEDURE add_both(commits bool) LANGUAGE plpgsql AS $$BEGIN"               \
    " BEGIN PERFORM add_a(); RAISE 'undo'; EXCEPTION WHEN others THEN PERFORM add_a(); END;"       \
    " IF commits THEN COMMIT; END IF; " TOUCH_C "; END$$"
#define TOUCH_C "UPDATE c SET n = n + 1"

static const struct form routine_forms[] = {
    {{"BEGIN", "SELECT add_a()", TOUCH_C, "COMMIT"}, false},
    {{"WITH x AS (" TOUCH_C ") SELECT add_a()"}, true},
    {{"BEGIN", "SELECT 1", "CALL add_both(false)", "COMMIT"}, true},
    {{"CALL add_both(false)"}, false},
    {{"CALL add_both(true)"}, true},
    {{"DO $$BEGIN CALL add_both(true); END$$"}, false},
};

enum load { PLAIN, LARGE, THROUGH_ROUTINES };

struct scenario {
    struct control_world *w;
    struct sim           *sim;
    struct sim_node      *machine; /* of the client */
    struct pg_client     *pg;
    const char           *sql;       /* that the client waits for; NULL: none */
    const char           *parameter; /* of an extended query; may be NULL */
    bool                  is_extended, is_cut_off;
    bool                  is_large; /* forwarded because the first write is large */
    bool                  calls_routines;
    struct control_node  *remote;
    bool                  has_committed[CASES]; /* as the client was told */
    bool                  has_two_commits[CASES];
};

static struct {
    unsigned committed, refused, lost;
} totals;

/* ---- the client. Seeds with a bug run in a process of their own, so these use ASSERT. ---- */

static void must(status st)
{
    ASSERT(st_ok(st));
}

static void await(struct scenario *s, bool (*predicate)(void *arg))
{
    enum sim_result result = sim_run_until(s->sim, predicate, s, PATIENCE_US);

    ASSERT(result == SIM_DONE);
}

static void client_main(struct env *env, void *arg)
{
    struct scenario *s = arg;
    status           st;

    if (s->pg == NULL)
        must(pg_connect(env, s->w->nodes[GATEWAY].name, 5432, PATIENCE_US, &s->pg));
    st = s->is_extended ? pg_execute(s->pg, s->sql, &s->parameter, s->parameter != NULL)
                        : pg_query(s->pg, s->sql);
    s->is_cut_off = !st_ok(st);
    st_clear(st);
    s->sql = NULL;
}

static void begin_query(struct scenario *s, const char *sql, bool is_extended)
{
    s->sql = sql;
    s->is_extended = is_extended;
    must(env_spawn(sim_node_env(s->machine), "client", client_main, s, NULL));
}

static bool is_answered(void *arg)
{
    return ((struct scenario *)arg)->sql == NULL;
}

/* The SQLSTATE; NULL: no error. */
static const char *end_query(struct scenario *s)
{
    await(s, is_answered);
    ASSERT(!s->is_cut_off);
    return pg_sqlstate(s->pg);
}

/* It must succeed. Its first value, or 0. */
static int PRINTF(2, 3) run(struct scenario *s, const char *format, ...)
{
    char    sql[2000];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(sql, sizeof sql, format, arguments);
    va_end(arguments);
    begin_query(s, sql, false);
    if (end_query(s) != NULL)
        fprintf(stderr, "%s: %s\n", sql, pg_message(s->pg));
    ASSERT(pg_sqlstate(s->pg) == NULL);
    return pg_value(s->pg, 0, 0) != NULL ? (int)strtol(pg_value(s->pg, 0, 0), NULL, 10) : 0;
}

static void hang_up_main(struct env *env, void *arg)
{
    struct scenario *s = arg;

    (void)env;
    pg_close(s->pg);
    s->pg = NULL;
}

static bool has_hung_up(void *arg)
{
    return ((struct scenario *)arg)->pg == NULL;
}

static void hang_up(struct scenario *s)
{
    must(env_spawn(sim_node_env(s->machine), "client", hang_up_main, s, NULL));
    await(s, has_hung_up);
}

/* ---- the cluster ---- */

static void insist(struct scenario *s, const char *request)
{
    control_node_insist(&s->w->nodes[GATEWAY], request);
}

static void move_lease(struct scenario *s, int range, int node)
{
    control_node_move_lease(&s->w->nodes[GATEWAY], range, node);
}

static void stop_main(struct env *env, void *arg)
{
    struct control_node *n = arg;

    node_stop(n->node, 10 * SECOND_US);
    env_stop(env);
}

static bool is_remote_down(void *arg)
{
    return !sim_node_is_up(((struct scenario *)arg)->remote->machine);
}

static void stop_remote(struct scenario *s)
{
    must(env_spawn(sim_node_env(s->remote->machine), "stop", stop_main, s->remote, NULL));
}

static void restart_remote(struct scenario *s)
{
    await(s, is_remote_down);
    control_node_restart(s->remote);
}

static void idle(struct env *env, void *arg)
{
    (void)env, (void)arg;
}

static void scenario_open(struct scenario *s, uint64_t seed, uint32_t bugs)
{
    *s = (struct scenario){.w = control_world_new(seed)};
    s->sim = s->w->sim;
    s->w->bugs = bugs;
    s->w->workers = seed / 2 % 2 == 0 ? 1 : 2;
    for (int i = 0; i < 3; i++)
        control_world_add(s->w, "/store");
    s->machine = sim_add_node(s->sim, "client", idle, NULL);
    insist(s, "GET /ready");
    run(s,
        "CREATE TABLE a (k int PRIMARY KEY, n int); CREATE TABLE b (k int);"
        "INSERT INTO a SELECT generate_series(0, %d), 0",
        CASES - 1);
}

/* Make the session forward all that it can, to s->remote. */
static void find_remote(struct scenario *s)
{
    int node;

    run(s, "SET linera.shipping = always");
    for (int i = 0; (node = run(s, NODE)) == GATEWAY; i++) {
        ASSERT(i < 100);
        sim_run_us(s->sim, 100 * MS);
    }
    s->remote = &s->w->nodes[node];
}

/* ---- commits ---- */

static struct control_node *third_node(struct scenario *s)
{
    return &s->w->nodes[s->remote == &s->w->nodes[1] ? 2 : 1];
}

static void heal(struct sim *sim, void *arg)
{
    (void)arg;
    sim_heal(sim);
}

/* The gateway already considers the remote node silent, so it times out before the remote session's
 * locks expire. */
static void hold_back(struct scenario *s)
{
    sim_link_cut(s->remote->machine, s->w->nodes[GATEWAY].machine, true);
    sim_run_us(s->sim, 300 * MS);
    sim_link_cut(s->remote->machine, third_node(s)->machine, true);
}

/* Returns for how long it lasts. */
static uint64_t strike(struct scenario *s, enum fault f)
{
    struct sim_node *remote = s->remote->machine, *gateway = s->w->nodes[GATEWAY].machine;
    uint64_t us = 260 * MS + sim_rand_below(s->sim, f == CUT_AND_DELAY ? 200 * MS : 3500 * MS);

    sim_link_cut(remote, gateway, f == CUT_ANSWERS || f == CUT_BOTH || f == CUT_AND_DELAY);
    sim_link_cut(gateway, remote, f == CUT_REQUESTS || f == CUT_BOTH || f == CUT_AND_DELAY);
    if (f == KILL || f == POWER_LOSS)
        sim_crash(remote, f == KILL ? SIM_KILL : SIM_POWER_LOSS);
    if (f == STOP)
        stop_remote(s);
    if (f == FREEZE)
        sim_pause(remote, us);
    sim_after_us(s->sim, us, heal, NULL);
    return us;
}

/* Choose the remote node and the leaseholders of a case. */
static void arrange(struct scenario *s, enum fault f, int second_range)
{
    if (s->is_large)
        s->remote = &s->w->nodes[1 + sim_rand_below(s->sim, 2)];
    else
        find_remote(s);
    for (int range = 1; range <= second_range; range++)
        move_lease(s, range,
                   s->is_large          ? (int)(s->remote - s->w->nodes)
                   : f == CUT_AND_DELAY ? (int)(third_node(s) - s->w->nodes)
                                        : 1 + (int)sim_rand_below(s->sim, 2));
    run(s, "SELECT FROM a, b"); /* the remote node learns the routes */
}

static const struct form *choose_form(struct scenario *s, int k)
{
    size_t i;

    if (s->is_large)
        return &large_forms[sim_rand_below(s->sim, ARRAY_LEN(large_forms))];
    if (!s->calls_routines)
        return &forms[sim_rand_below(s->sim, ARRAY_LEN(forms))];
    if (k % 3 == 0) { /* made, and then replaced */
        run(s, "CREATE TABLE IF NOT EXISTS c AS SELECT 0 AS n");
        run(s, "%s", ROUTINES);
    }
    i = sim_rand_below(s->sim, ARRAY_LEN(routine_forms));
    s->has_two_commits[k] = i >= ARRAY_LEN(routine_forms) - 2;
    return &routine_forms[i];
}

/* Returns whether everything that the client is told is true. */
static bool run_case(struct scenario *s, int k, enum fault f, int second_range)
{
    const struct form *form = choose_form(s, k);
    const char        *sqlstate = NULL;
    size_t             count = 0, struck;
    uint64_t           over_us = 0;
    bool               is_true;

    if (s->is_large)
        hang_up(s); /* a new session has no hints */
    run(s, "SET test.k = %d", k);
    arrange(s, f, second_range);
    while (form->steps[count] != NULL)
        count++;
    struck = count - 1 - (count > 1 && sim_rand_below(s->sim, 5) == 0);
    if (s->is_large && count > 1)
        struck = 1 + sim_rand_below(s->sim, count - 1);
    for (size_t i = 0; i < count && sqlstate == NULL; i++) {
        if (i == struck && f == CUT_AND_DELAY)
            hold_back(s);
        begin_query(s, form->steps[i], form->is_extended);
        if (i == struck) {
            /* About as long as the step takes. */
            uint64_t within_us = count == STEPS_MAX ? 2500 : 6000;

            (void)sim_run_until(s->sim, is_answered, s, 1 + sim_rand_below(s->sim, within_us));
            over_us = strike(s, f) + sim_now_us(s->sim);
        }
        sqlstate = end_query(s);
    }
    s->has_committed[k] = sqlstate == NULL;
    totals.committed += sqlstate == NULL;
    totals.refused += sqlstate != NULL;
    is_true = sqlstate == NULL || (f != STOP && strcmp(sqlstate, "40001") == 0);
    /* A procedure cannot continue on another node after its first commit. */
    is_true = is_true || (s->has_two_commits[k] && strcmp(sqlstate, "08007") == 0);
    if (!is_true)
        fprintf(stderr, "case %d, fault %d, %s: %s %s\n", k, f, form->steps[struck], sqlstate,
                pg_message(s->pg));
    if (pg_state(s->pg) != 'I')
        run(s, "ROLLBACK");
    sim_run_us(s->sim, MAX(over_us, sim_now_us(s->sim)) - sim_now_us(s->sim) + 20 * MS);
    if (f == KILL || f == POWER_LOSS || f == STOP)
        restart_remote(s);
    sim_run_us(s->sim, 300 * MS);
    return is_true;
}

static bool tables_agree(struct scenario *s)
{
    bool agree = true;

    run(s, "SET linera.shipping = off");
    for (int k = 0; k < CASES; k++) {
        int in_a = run(s, "SELECT n FROM a WHERE k = %d FOR UPDATE", k);
        int in_b = run(s, "SELECT count(*) FROM b WHERE k = %d", k);

        if (in_b == s->has_committed[k] && (in_a == in_b || (in_a == 1 && s->has_two_commits[k])))
            continue;
        fprintf(stderr, "case %d: told %d, but the tables have %d and %d\n", k, s->has_committed[k],
                in_a, in_b);
        agree = false;
    }
    return agree;
}

/* With even seeds the two tables lie in two ranges. */
static bool scenario_fails(uint64_t seed, uint32_t bug, enum load load)
{
    struct scenario     s;
    struct sql_counters counters;
    bool                is_true = true;

    scenario_open(&s, seed, bug);
    s.is_large = load == LARGE;
    s.calls_routines = load == THROUGH_ROUTINES;
    if (seed % 2 == 0)
        insist(&s, "POST /api/v1/ranges/split\n{\"table\":\"b\"}");
    for (int k = 0; k < CASES; k++)
        is_true &= run_case(&s, k, (enum fault)((seed + (uint64_t)k) % FAULT_COUNT),
                            seed % 2 == 0 ? 2 : 1);
    is_true &= tables_agree(&s);
    sql_server_counters(node_sql(s.w->nodes[GATEWAY].node), &counters);
    totals.lost += (unsigned)counters.forwarded_lost;
    control_world_free(s.w);
    return !is_true;
}

static bool fails(uint64_t seed, uint32_t bug)
{
    return scenario_fails(seed, bug, PLAIN);
}

static void run_seeds(enum load load)
{
    unsigned long long from, to;

    memset(&totals, 0, sizeof totals);
    (void)test_seed_range(&from, &to, short_or_full(5, SEEDS));
    /* A few seeds may lose no remote session by chance; then more are run. */
    for (unsigned long long seed = from; test_at_seed(seed, totals.lost > 0 ? to : to + SEEDS);
         seed++)
        if (scenario_fails(seed, 0, load))
            fail_seed(seed, "%s", "a client was not told the truth");
    printf("%u committed, %u refused; %u remote sessions were lost after an answer\n",
           totals.committed, totals.refused, totals.lost);
    assert_true(totals.committed > 0 && totals.lost > 0);
}

static void commits(void **state)
{
    (void)state;
    run_seeds(PLAIN);
}

static void large_commits(void **state)
{
    (void)state;
    run_seeds(LARGE);
}

static void routine_commits(void **state)
{
    (void)state;
    run_seeds(THROUGH_ROUTINES);
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, REMOTE_BUG_NO_TOKEN, "a forwarded commit without a commit token", 500);
    test_notices(fails, FORWARD_BUG_FORGETS, "a block that continues without its remote session",
                 500);
    test_notices_from(124, fails, TOKEN_BUG_NO_LOCK, "a commit resolved without its token lock",
                      500);
}

/* ---- requests that come twice ---- */

/* Replaces a node's handler for forwarded requests, and proxies them to another node. */
struct proxy {
    struct rpc       *rpc;
    uint64_t          to;
    Forward__Request *first;    /* a copy */
    char              rest[64]; /* the latest that an answer has named */
};

static status pass_on(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                      struct arena *a, ProtobufCMessage **answer)
{
    struct proxy *r = ctx;

    (void)from;
    if (r->first == NULL) {
        uint8_t *bytes = arena_alloc(a, protobuf_c_message_get_packed_size(request));

        r->first = forward__request__unpack(NULL, protobuf_c_message_pack(request, bytes), bytes);
    }
    TRY_RETURN(
        rpc_call(r->rpc, r->to, RPC_SHIP, request, 0, a, &forward__answer__descriptor, answer));

    ProtobufCBinaryData rest = ((const Forward__Answer *)*answer)->rest;

    if (rest.len > 0)
        snprintf(r->rest, sizeof r->rest, "%.*s", (int)rest.len, (const char *)rest.data);
    return STATUS_OK;
}

static void proxy_main(struct env *env, void *arg)
{
    struct proxy *r = arg;

    (void)env;
    rpc_off(r->rpc, RPC_SHIP);
    rpc_on_call(r->rpc, RPC_SHIP, &forward__request__descriptor, pass_on, r);
}

static void repeat_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct proxy               *r = arg;
    ProtobufCMessage           *answer;

    must(pass_on(r, NULL, &r->first->base, a, &answer));
}

/* A scenario whose session forwards all that it can through the proxy. */
static void open_with_proxy(struct scenario *s, struct proxy *r)
{
    scenario_open(s, 1, 0);
    move_lease(s, 1, 1);
    find_remote(s);
    hang_up(s);
    *r = (struct proxy){.rpc = node_rpc(s->remote->node),
                        .to = (uint64_t)(third_node(s) - s->w->nodes)};
    must(env_spawn(sim_node_env(s->remote->machine), "relay", proxy_main, r, NULL));
    run(s, "SET linera.shipping = always");
}

/* The gateway session runs that text if the remote session is lost. The rows of COPY overwrite the
 * query in the buffer. */
static void rest_behind_copy(void **state)
{
    struct scenario s;
    struct proxy    r;

    (void)state;
    open_with_proxy(&s, &r);
    pg_set_copy_rows(s.pg,
                     SLICE_LIT("1000000000\n1000000001\n1000000002\n1000000003\n1000000004\n"));
    assert_int_equal(run(&s, "BEGIN; COPY b FROM STDIN; COMMIT; SELECT count(*) FROM b"), 5);
    assert_string_equal(r.rest, "SELECT count(*) FROM b");
    forward__request__free_unpacked(r.first, NULL);
    control_world_free(s.w);
}

/* A copy of the first request arrives after its remote session has ended. It runs again, and the
 * client has not seen those results. */
static void late_first_request(void **state)
{
    struct scenario s;
    struct proxy    r;

    (void)state;
    open_with_proxy(&s, &r);
    assert_int_equal(run(&s, "BEGIN; UPDATE a SET n = n + 1 WHERE k = 0; " NODE), r.to);
    sim_run_us(s.sim, 4 * SECOND_US); /* the proxy passes on no keepalives */
    must(env_spawn(sim_node_env(s.remote->machine), "repeat", repeat_main, &r, NULL));
    sim_run_us(s.sim, 100 * MS);
    begin_query(&s, "COMMIT", false);
    assert_non_null(end_query(&s));
    assert_string_equal(pg_sqlstate(s.pg), "40001");
    run(&s, "SET linera.shipping = off");
    assert_int_equal(run(&s, "SELECT n FROM a WHERE k = 0 FOR UPDATE"), 0);
    forward__request__free_unpacked(r.first, NULL);
    control_world_free(s.w);
}

/* ---- large writes ---- */

#define HERE       "current_setting('linera.transaction_node')::int"
#define MARK_A     "UPDATE a SET n = n + " HERE " WHERE k = current_setting('test.k')::int; "
#define EIGHT(sql) sql sql sql sql sql sql sql sql

/* The first value of a statement in a new session, after `before` unless that is NULL. */
static int first_of(struct scenario *s, const char *before, const char *sql, bool is_extended)
{
    hang_up(s);
    if (before != NULL)
        run(s, "%s", before);
    begin_query(s, sql, is_extended);
    assert_null(end_query(s));
    return (int)strtol(pg_value(s->pg, 0, 0), NULL, 10);
}

#define MARK_B "UPDATE b SET k = k RETURNING " HERE

static void open_with_rows(struct scenario *s, uint64_t seed)
{
    scenario_open(s, seed, 0);
    run(s, "INSERT INTO b SELECT generate_series(1, 3000); ANALYZE b");
    move_lease(s, 1, 1);
}

static void large_writes(void **state)
{
    static const struct {
        const char *before, *sql;
        int         node;
    } cases[] = {
        {NULL, "SELECT max(" HERE ") FROM b", GATEWAY},
        {NULL, "WITH x AS (SELECT k FROM b) SELECT max(" HERE ") FROM x", GATEWAY},
        {NULL, "UPDATE a SET n = n WHERE k = 1 RETURNING " HERE, GATEWAY},
        {NULL, "UPDATE b SET k = k FROM pg_database WHERE datname = 'postgres' RETURNING " HERE,
         GATEWAY},
        {NULL, "INSERT INTO b SELECT generate_series(1, 2) RETURNING " HERE, 1},
        {NULL, "/* first */ WITH x AS (" MARK_B ") TABLE x", 1},
        {"SET default_transaction_isolation = 'read committed'", MARK_B, 1},
        {"SET linera.shipping = off", MARK_B, GATEWAY},
        {"BEGIN; SELECT 1", MARK_B, GATEWAY},
        {"BEGIN ISOLATION LEVEL REPEATABLE READ",
         "UPDATE b SET k = k WHERE current_setting('transaction_isolation') ~ '^rep' "
         "RETURNING " HERE,
         1},
        {"LISTEN news", MARK_B, GATEWAY},
    };
    struct scenario s;

    (void)state;
    open_with_rows(&s, 1);
    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        const char *before = cases[i / 2].before;
        /* READ COMMITTED is forwarded only if its Sync has arrived, and the network may deliver
         * that late. */
        int tries = i % 2 == 1 && before != NULL && strstr(before, "committed") != NULL ? 20 : 1;

        while (first_of(&s, before, cases[i / 2].sql, i % 2) != cases[i / 2].node)
            if (--tries == 0)
                fail_msg("case %zu: %s, %s", i / 2, cases[i / 2].sql,
                         i % 2 ? "extended" : "simple");
    }
    assert_int_equal(run(&s, "SELECT count(*) FROM b"), 3004);
    assert_int_equal(first_of(&s, "BEGIN; SET test.k = 1; " EIGHT(MARK_A) "COMMIT",
                              "SELECT n FROM a WHERE k = 1", false),
                     8);
    assert_int_equal(first_of(&s, "SET test.k = 2; SELECT 1; " EIGHT(MARK_A),
                              "SELECT n FROM a WHERE k = 2", false),
                     8 * GATEWAY);
    assert_int_equal(first_of(&s, "SET test.k = 3; SET linera.shipping = off; " EIGHT(MARK_A),
                              "SELECT n FROM a WHERE k = 3", false),
                     8 * GATEWAY);
    assert_int_equal(first_of(&s, "CREATE TABLE c AS SELECT " HERE " FROM b", "TABLE c", false), 1);
    assert_int_equal(
        first_of(&s, "CREATE TEMP TABLE t AS SELECT " HERE " FROM b", "TABLE t", false), GATEWAY);
    insist(&s, "POST /api/v1/ranges/split\n{\"table\":\"b\"}");
    move_lease(&s, 2, 2);
    run(&s, "SELECT FROM b LIMIT 1"); /* the gateway learns of it */
    assert_int_equal(first_of(&s, NULL, MARK_B, false), 2);
    assert_int_equal(
        first_of(&s, NULL, "UPDATE b SET k = b.k FROM a WHERE a.k = 1 RETURNING " HERE, false),
        GATEWAY);
    control_world_free(s.w);
}

static void estimates_as_session(void **state)
{
    struct scenario s;

    (void)state;
    open_with_rows(&s, 2);
    run(&s, "ANALYZE a; CREATE ROLE ann; CREATE SCHEMA ann AUTHORIZATION ann; SET ROLE ann;"
            "CREATE TABLE ann.a AS SELECT generate_series(1, 3000) k; ANALYZE ann.a");
    assert_int_equal(first_of(&s, NULL, "UPDATE a SET k = k RETURNING " HERE, false), GATEWAY);
    assert_int_equal(first_of(&s, "SET ROLE ann", "UPDATE a SET k = k RETURNING " HERE, false), 1);
    hang_up(&s);
    begin_query(&s, "UPDATE b SET missing = 1", false);
    assert_string_equal(end_query(&s), "42703");
    control_world_free(s.w);
}

/* The time limits of a statement do not restart after its estimate. */
static void estimates_do_not_wait(void **state)
{
    struct scenario s, other;
    uint64_t        began_us;

    (void)state;
    open_with_rows(&s, 1);
    other = s;
    other.pg = NULL;
    run(&other, "BEGIN; LOCK TABLE b");
    hang_up(&s);
    run(&s, "SET lock_timeout = 1000");
    began_us = sim_now_us(s.sim);
    begin_query(&s, MARK_B, false);
    assert_string_equal(end_query(&s), "55P03");
    assert_in_range(sim_now_us(s.sim) - began_us, SECOND_US, 3 * SECOND_US / 2);
    run(&other, "ROLLBACK");
    hang_up(&other);

    run(&s, "SET statement_timeout = 1000");
    for (int node = 1; node < GATEWAY; node++)
        sim_pause(s.w->nodes[node].machine, 5 * SECOND_US);
    sim_run_us(s.sim, 2 * SECOND_US);
    began_us = sim_now_us(s.sim);
    begin_query(&s, MARK_B, false);
    assert_string_equal(end_query(&s), "57014");
    assert_in_range(sim_now_us(s.sim) - began_us, SECOND_US, 3 * SECOND_US / 2);
    assert_int_equal(pg_state(s.pg), 'I');
    sim_run_us(s.sim, 5 * SECOND_US);
    run(&s, "RESET statement_timeout");
    assert_int_equal(run(&s, "SELECT count(*) FROM b"), 3000);
    control_world_free(s.w);
}

/* ---- what cannot be forwarded ---- */

static void stays_on_the_gateway(void **state)
{
    static const char *const bindings[] = {
        "CREATE TEMP TABLE x AS SELECT 1",
        "LISTEN news",
        "SELECT 1 / pg_try_advisory_lock(1)::int",
        "DECLARE c CURSOR WITH HOLD FOR SELECT 1",
    };
    struct scenario s;

    (void)state;
    scenario_open(&s, 1, 0);
    for (size_t i = 0; i < 2 * ARRAY_LEN(bindings); i++) {
        run(&s, "SET test.k = 0");
        find_remote(&s);
        if (i % 2 == 0) {
            run(&s, ADD_A "; %s", bindings[i / 2]);
        } else {
            run(&s, "BEGIN");
            /* The network may cut the messages apart. The remote session would then answer the
             * first ones. */
            sim_pause(s.w->nodes[GATEWAY].machine, 5 * MS);
            begin_query(&s, bindings[i / 2], true);
            assert_null(end_query(&s));
            run(&s, ADD_A "; COMMIT");
        }
        assert_int_equal(run(&s, NODE), GATEWAY);
        assert_int_equal(run(&s, "SELECT n FROM a WHERE k = 0"), i + 1);
        run(&s, "SELECT pg_advisory_unlock_all()");
        hang_up(&s);
    }
    control_world_free(s.w);
}

/* Whether one of several equal transactions is forwarded. The last one stays open. */
static bool gets_forwarded(struct scenario *s)
{
    for (int i = 0; i < 10; i++) {
        if (run(s, "BEGIN; UPDATE a SET n = n + 1 WHERE k = 0; " NODE) != GATEWAY)
            return true;
        run(s, "UPDATE a SET n = n + 1 WHERE k = 1; INSERT INTO b VALUES (1); COMMIT");
    }
    return false;
}

static void once_pinned(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 1, 0);
    move_lease(&s, 1, 1);
    assert_true(gets_forwarded(&s));
    run(&s, "SELECT pg_advisory_lock(1); COMMIT");
    run(&s, "SELECT pg_advisory_unlock(1)");
    assert_false(gets_forwarded(&s));
    hang_up(&s);
    run(&s, "LISTEN news; UNLISTEN news");
    assert_false(gets_forwarded(&s));
    control_world_free(s.w);
}

static void orderly_stop(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 1, 0);
    run(&s, "SET test.k = 0");
    find_remote(&s);
    move_lease(&s, 1, (int)(s.remote - s.w->nodes));
    run(&s, "BEGIN; " ADD_A);
    stop_remote(&s);
    sim_run_us(s.sim, 3 * SECOND_US);
    run(&s, "COMMIT; " ADD_A "; COMMIT; BEGIN; " ADD_A);
    run(&s, "COMMIT");
    await(&s, is_remote_down);
    assert_int_equal(run(&s, "SELECT n FROM a WHERE k = 0"), 3);
    control_world_free(s.w);
}

/* The lease leaves the remote session's node while a block is open there. */
static void drain(void **state)
{
    struct scenario s;
    char            request[80];
    int             node;

    (void)state;
    scenario_open(&s, 1, 0);
    run(&s, "SET test.k = 0");
    find_remote(&s);
    node = (int)(s.remote - s.w->nodes);
    move_lease(&s, 1, node);
    run(&s, "BEGIN; " ADD_A);
    snprintf(request, sizeof request, "POST /api/v1/nodes/%d/drain", node);
    insist(&s, request);
    for (int i = 0; i < 100; i++) {
        sim_run_us(s.sim, 100 * MS);
        run(&s, ADD_A);
    }
    snprintf(request, sizeof request, "\"leaseholder\":%d", node);
    assert_non_null(strstr(control_node_ask(s.remote, SLICE_LIT("GET /api/v1/ranges"), NULL),
                           "\"leaseholder\":"));
    assert_null(strstr(buf_cstr(&s.remote->answer), request));
    run(&s, "COMMIT");
    assert_int_equal(run(&s, "SELECT n FROM a WHERE k = 0"), 101);
    control_world_free(s.w);
}

/* ---- forwarding by value ---- */

#define VISIT(tenant)                                                                              \
    "UPDATE t SET n = " HERE " WHERE tenant = " tenant " AND k = 1;"                               \
    "UPDATE t SET n = n WHERE tenant = " tenant " AND k = 2;"                                      \
    "UPDATE t SET n = n WHERE tenant = " tenant " AND k = 3;"                                      \
    "UPDATE t SET n = n WHERE tenant = " tenant " AND k = 4;"

/* Node n leads the tenants from 10 * n on. */
static void open_with_tenants(struct scenario *s, uint64_t seed)
{
    scenario_open(s, seed, 0);
    run(s, "CREATE TABLE t (tenant int, k int, n int, PRIMARY KEY (tenant, k));"
           "INSERT INTO t SELECT tenant, k, 0 FROM generate_series(10, 39) tenant,"
           " generate_series(1, 4) k;"
           "CREATE PROCEDURE visit(commits bool, who int) LANGUAGE plpgsql AS $$BEGIN " VISIT(
               "who") " IF commits THEN COMMIT; END IF; END$$");
    insist(s, "POST /api/v1/ranges/split\n{\"table\":\"t\",\"values\":[\"20\"]}");
    insist(s, "POST /api/v1/ranges/split\n{\"table\":\"t\",\"values\":[\"30\"]}");
    for (int node = 1; node <= 3; node++)
        move_lease(s, node, node);
}

enum visit { BY_CALL, BY_PARAMETER, BY_QUERY, VISIT_COUNT };

/* The node on which the transaction has run. */
static int visit(struct scenario *s, enum visit how, int tenant)
{
    char value[12];

    snprintf(value, sizeof value, "%d", tenant);
    if (how == BY_CALL) {
        run(s, "CALL visit(false, %d)", tenant);
    } else if (how == BY_QUERY) {
        run(s, "BEGIN;" VISIT("%d") "COMMIT", tenant, tenant, tenant, tenant);
    } else {
        s->parameter = value;
        begin_query(s, "CALL visit(false, $1)", true);
        assert_null(end_query(s));
        s->parameter = NULL;
    }
    return run(s, "SELECT n FROM t WHERE tenant = %d AND k = 1", tenant);
}

/* The network may deliver a Bind after its Parse has run, which keeps the transaction here. */
static void assert_visits(struct scenario *s, enum visit how, int tenant, int leader)
{
    int node = visit(s, how, tenant);

    for (int i = 0; i < 20 && how == BY_PARAMETER && node == GATEWAY && leader != GATEWAY; i++)
        node = visit(s, how, tenant);
    assert_int_equal(node, leader);
}

static void by_value(UNUSED void **state)
{
    for (enum visit how = 0; how < VISIT_COUNT; how++) {
        struct scenario s;

        open_with_tenants(&s, 1 + (uint64_t)how);
        for (int i = 0; i < 30; i++) {
            int leader = 1 + i % 3, tenant = 10 * leader + i / 3;

            if (i < 12)
                (void)visit(&s, how, tenant);
            else
                assert_visits(&s, how, tenant, leader);
        }
        move_lease(&s, 1, 2);
        assert_visits(&s, how, 15, 2);
        control_world_free(s.w);
    }
}

static void commit_in_procedure(UNUSED void **state)
{
    struct scenario s;

    open_with_tenants(&s, 1);
    for (int i = 0; i < 6; i++)
        run(&s, "CALL visit(%d::bool, 11)", 0);
    assert_int_equal(run(&s, "SELECT n FROM t WHERE tenant = 11 AND k = 1"), 1);
    for (int i = 0; i < 6; i++) {
        run(&s, "CALL visit(%d::bool, 11)", 1);
        assert_int_equal(run(&s, "SELECT n FROM t WHERE tenant = 11 AND k = 1"), GATEWAY);
    }
    control_world_free(s.w);
}

static void older_peers(UNUSED void **state)
{
    struct scenario s;

    scenario_open(&s, 1, 0);
    find_remote(&s);
    rpc_set_versions(kv_rpc(node_kv(s.w->nodes[GATEWAY].node)),
                     (struct rpc_versions){RPC_VERSION_MIN, RPC_VERSION_MAX + 1, RPC_VERSION_MAX});
    assert_int_equal(run(&s, NODE), GATEWAY);
    hang_up(&s);
    control_world_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("what would pin a remote session that has not responded runs at the gateway",
          stays_on_the_gateway),
        T("a session that was pinned does not forward automatically", once_pinned),
        T("a stopping node lets its remote sessions finish their requests", orderly_stop),
        T("draining the node of a remote session causes no error", drain),
        T("a commit whose remote session is lost is reported correctly, and runs once", commits),
        T("a large first write runs at the leaseholder of its tables", large_writes),
        T("its estimate has the session's role and search path", estimates_as_session),
        T("its estimate waits for no lock, and ends with the statement's time",
          estimates_do_not_wait),
        T("a transaction with a large first write is reported correctly, and runs once",
          large_commits),
        T("what functions, triggers and procedures write is written once", routine_commits),
        T("a transaction that a late request has run again does not commit", late_first_request),
        T("a commit after COPY sends the rest of its query to the gateway session",
          rest_behind_copy),
        T("a procedure or a query of several statements runs where its values lead", by_value),
        T("a procedure that commits runs at the gateway", commit_in_procedure),
        T("nothing is forwarded to a node of an older release", older_peers),
        T("planted bugs are noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests_name("forwarded transactions", tests, NULL, NULL);
}
