/* Distributed queries on five whole nodes (docs/design/13-execution.md). The table t has
 * ROWS rows in RANGES ranges, whose leases are spread. */
#include "tests/sim/same_rows.h"

#include "kv/kv.h"
#include "range/keys.h"
#include "range/pb.h"
#include "range/replica/store.h"
#include "sql/catalog/catalog.h"
#include "sql/exec/distributed/buckets.h"
#include "sql/exec/distributed/task_call.h"
#include "sql/session/server/workers_internal.h"
#include "sql/statement/background.h"
#include "sql/types/type.h"

enum { MS = 1000, SECOND_US = 1000 * MS, MACHINES = 5, ROWS = 600, RANGES = 6, FIRST_RANGE = 1000 };

#define JOINED_SUM "select count(*) || ' ' || sum(b.k) from t a join t b on b.k = a.k * 7 % 600"

#define BY_HASH    "set enable_hashjoin = on; set enable_nestloop = off"
#define BY_LOOKUPS "set enable_hashjoin = off; set enable_nestloop = on; set enable_material = off"

struct world {
    struct buf          report;
    struct lab         *lab;
    struct lab_session *sessions[MACHINES + 1];
    uint32_t            oid;
    uint64_t            storage_id, key_id;
    uint64_t            splits; /* each new range needs an unused id */
};

static const char *must(struct world *w, size_t machine, const char *sql)
{
    return must_answer(w->sessions[machine], sql);
}

static const char *state_of(struct world *w, size_t machine, const char *sql)
{
    return lab_sql(w->sessions[machine], sql).sqlstate;
}

/* ---- ranges ---- */

static status find_storage(struct sql_context *c, UNUSED struct arena *a, void *world)
{
    struct world            *w = world;
    const struct table_desc *t;

    TRY_RETURN(catalog_lock_by_oid(c->catalog, w->oid, TABLE_LOCK_READ, &t));
    w->storage_id = t->storage_id;
    w->key_id = t->indexes[0].key_id;
    return STATUS_OK;
}

static void find_storage_main(UNUSED struct env *env, void *world)
{
    const struct world *w = world;

    assert_st_ok(background_run(sql_server_background(node_sql(lab_node(w->lab, 1))),
                                &(struct background_options){0}, find_storage, world));
}

struct change {
    struct store *store;
    slice         key;
    uint64_t      new_range; /* 0: move the lease, to the voter at this position */
    size_t        voter;
};

static void change_main(UNUSED struct env *env, void *arg)
{
    const struct change *c = arg;
    struct range_info    r;

    if (!store_range_of(c->store, c->key, &r) || r.raft.role != RAFT_LEADER)
        return;
    if (c->new_range != 0)
        st_clear(store_split(c->store, r.desc->id, c->key, c->new_range));
    else
        st_clear(store_transfer_lease(c->store, r.desc->id,
                                      r.desc->replicas[c->voter % r.desc->replica_count].node_id));
}

static void change(const struct world *w, int64_t row, uint64_t new_range, size_t voter)
{
    SCOPED(buf) struct buf key = {0};
    bool                   is_exact = true;

    key_append_index(&key, w->storage_id, w->key_id);
    type_by_oid(OID_INT4)->key_encode((datum){.i = row}, &key, &is_exact);
    for (size_t i = 1; i <= MACHINES; i++)
        if (lab_node(w->lab, i) != NULL)
            lab_run(w->lab, i, change_main,
                    &(struct change){node_store(lab_node(w->lab, i)), buf_slice(&key), new_range,
                                     voter});
}

static void force(struct world *w, size_t machine)
{
    must(w, machine, "set linera.enable_right_joins = off");
    must(w, machine,
         "set linera.shipping = off; set linera.distribution = forced; set enable_mergejoin = "
         "off;" BY_HASH);
}

static void run_everywhere(struct world *w, const char *sql)
{
    for (size_t i = 1; i <= MACHINES; i++)
        must(w, i, sql);
}

static int open_world_with(void **state, unsigned workers)
{
    struct world *w = *state = calloc(1, sizeof *w);

    w->lab = lab_open(&(struct simulation_options){.seed = 1,
                                                   .nodes = MACHINES,
                                                   .workers = workers,
                                                   .trace = getenv("LINERA_TRACE") ? trace : NULL},
                      &w->report);
    for (size_t i = 1; i <= MACHINES; i++) {
        w->sessions[i] = lab_session(w->lab, i);
        force(w, i);
    }
    create_tables(w->sessions[1]);
    w->oid = (uint32_t)atol(must(w, 1, "select 't'::regclass::oid"));
    lab_run(w->lab, 1, find_storage_main, w);
    for (size_t i = 0; i < RANGES; i++) {
        change(w, (int64_t)i * ROWS / RANGES, FIRST_RANGE + i, 0);
        lab_pass(w->lab, SECOND_US);
    }
    for (size_t i = 0; i < RANGES; i++)
        change(w, (int64_t)i * ROWS / RANGES, 0, i);
    lab_pass(w->lab, SECOND_US);
    return 0;
}

static int open_world(void **state)
{
    return open_world_with(state, 1);
}

static int open_world_with_workers(void **state)
{
    return open_world_with(state, 2);
}

static int close_world(void **state)
{
    struct world *w = *state;

    if (!lab_close(w->lab))
        fail_msg("%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
    free(w);
    return 0;
}

/* ---- answers ---- */

static const char *explain(struct world *w, size_t machine, const char *query)
{
    return explain_query(w->sessions[machine], query);
}

/* The sum of the numbers that follow `label`. */
static long total_of(const char *plan, const char *label)
{
    long total = 0;

    for (const char *at = plan; (at = strstr(at, label)) != NULL; at++)
        total += atol(at + strlen(label));
    return total;
}

#define AWAY     "\"Gateway\": false"
#define PROBED   "\"Keys Probed\":"
#define RECEIVED "\"Rows Received\":"
#define REPEATED "\"Pieces Repeated\":"

/* The query must return the same rows in the same order as without distributed execution. */
static void expect_same_rows(struct world *w, size_t machine, const char *query)
{
    expect_same_either_way(
        w->sessions[machine], query,
        (struct way){"set linera.distribution = off", "set linera.distribution = forced"});
}

/* `work` is what EXPLAIN must say of the query; NULL: it stays at the gateway. */
static void expect_same(struct world *w, size_t machine, const char *query, const char *work)
{
    const char *plan = explain(w, machine, query);

    if (work != NULL ? strstr(plan, work) == NULL || strstr(plan, AWAY) == NULL
                     : strstr(plan, "Distributed") != NULL)
        fail_msg("%s: %s", query, plan);
    expect_same_rows(w, machine, query);
}

/* The same for each query, through a gateway whose tasks probe other nodes. Rows of one range give
 * the gateway that leads them nothing to send, so the next one is tried too. */
static void expect_same_by_probes(struct world *w, const char *const *queries, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *plan = "";
        size_t      tries = 0, machine = 0;

        while (tries < MACHINES && total_of(plan, PROBED) == 0)
            plan = explain(w, machine = 1 + (i + tries++) % MACHINES, queries[i]);
        if (total_of(plan, PROBED) == 0)
            fail_msg("%s: %s", queries[i], plan);
        expect_same_rows(w, machine, queries[i]);
    }
}

#define PARTIALS "\"partial aggregates\""
#define FIRST    "\"first rows of the sort\""
#define AS_ROWS  "\"Distributed\": \"rows\""

static void same_answers(void **state)
{
    static const struct {
        const char *query, *work;
    } all[] = {
        {"select count(*), count(n), sum(n), avg(n), stddev(n), avg(k), min(s), max(at), sum(late) "
         "from t",
         PARTIALS},
        {"select s, sum(-n), count(*) filter (where g > 2), bool_or(g = 1) from t group by s "
         "having sum(k) > 3500",
         PARTIALS},
        {"select k, sum(g) from t where k between 90 and 310 group by k", PARTIALS},
        {"select count(*), sum(k), max(s) from t where g > 7", PARTIALS},
        {"select distinct g from t", PARTIALS},
        {"select k, s from t order by s desc limit 30", FIRST},
        {"select t.g, sum(k * weight) from t join small using (g) group by 1", PARTIALS},
        {"select k from t where not exists (select from small where g = t.g)", AS_ROWS},
        {"select weight, count(*), min(k) from t left join small on small.g = t.g and k % 3 > 0 "
         "group by 1",
         PARTIALS},
        {"select k, upper(s), case g when 1 then n else -1 end from t where s like 'c%' and g in "
         "(1, 2)",
         AS_ROWS},
        {"select sum(f), stddev(f) from t", AS_ROWS},
        {"select count(distinct s) from t", AS_ROWS},
        {"select count(*) from t where random() >= 0", NULL},
        {"select max(m) from t", NULL},
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        expect_same(*state, 1 + i % MACHINES, all[i].query, all[i].work);
}

/* Some keys have no match, some are null, and in `late` one has more matches than fit in a
 * response. In the last query, the only pair that fails is not needed. */
static const char *const joins[] = {
    "select a.g, sum(b.n), min(b.s) from t a join t b on b.k = a.k * 7 % 700 group by 1",
    "select b.s, count(*), sum(b.k) from t a left join t b on b.k = nullif(a.k, 9) * 3 and b.g > "
    "a.g "
    "and b.s < 'c' group by 1",
    "select a.k, b.k from t a join t b on b.s = a.s where a.k % 20 = 0 order by b.g, a.g limit 50",
    "select k from t a where exists (select from t b where b.k = a.k + 250 and b.g <> a.g + 1)",
    "select k, g from t a where not exists (select from t b where b.s = md5(a.k::text))",
    "select a.k, count(*), sum(b.n) from t a join t b on b.late = a.g where a.k % 100 < 7 group by "
    "1",
    "select c.g, count(*) from t a join t b on b.k = 599 - a.k join t c on c.k = b.g * 90 group by "
    "1",
    "select k from t a where a.k % 7 = 0 and exists (select from t b where b.s = a.s and "
    "1 / (b.k - 550 + a.g) < 5)",
};

static void lookups(void **state)
{
    static const char *const others[] = {
        "select a.k, b.s from t a left join t b on b.k = a.k * 2",
        "select g, sum(n), max(at) from t where s between '1' and '9' group by g",
        "select k, n from t where s > 'a' and g = 2",
    };
    struct world *w = *state;

    must(w, 1, "create index t_s on t (s desc); create index t_late on t (late); analyze t");
    run_everywhere(w, BY_LOOKUPS "; set enable_seqscan = off");
    expect_same_by_probes(w, joins, ARRAY_LEN(joins));
    expect_same_by_probes(w, others, ARRAY_LEN(others));
    assert_string_equal(
        state_of(w, 2, "select sum(1 / (b.k - 450)) from t a join t b on b.k = 599 - a.k"),
        "22012");
    must(w, 2, "begin; update t set n = 1, s = '2' where k % 9 = 0");
    expect_same_rows(w, 2, joins[0]);
    expect_same_rows(w, 2, others[1]);
    must(w, 2, "rollback; drop index t_s, t_late");
    run_everywhere(w, BY_HASH "; reset enable_seqscan");
}

static struct mem_account *pool_of(const struct world *w, size_t machine)
{
    return sql_server_background(node_sql(lab_node(w->lab, machine)))->account;
}

/* Of all threads. A pool's own figure includes a delayed estimate of the other threads' use. */
static size_t memory_in_use(const struct world *w)
{
    size_t used = 0;

    for (size_t i = 1; i <= MACHINES; i++) {
        const struct sql_server *s = node_sql(lab_node(w->lab, i));

        used += node_memory_own(s);
        for (unsigned k = 0; s->workers != NULL && k < s->workers->count; k++)
            used += node_memory_own(s->workers->slots[k].server);
    }
    return used;
}

static void large_joins(void **state)
{
    static const char *const others[] = {
        "select a.g, count(*) from t a join t b on b.n = a.n * 1.0 and b.g = a.g::int8 group by 1",
        "select count(*), sum(x) from t join (select k / 2 h, sum(g) x from t group by 1) q on h = "
        "k",
    };
    static const char few[] = "select s, sum(b.k) from t join (select k from t where k < 20) b "
                              "on b.k = t.k % 30 group by 1";
    struct world     *w = *state;
    size_t            before;

    expect_same_by_probes(w, joins, 2);
    expect_same_by_probes(w, others, 1);
    expect_same(w, 4, others[1], PARTIALS);
    for (size_t i = 2; i < ARRAY_LEN(joins); i++)
        expect_same_rows(w, 1 + i % MACHINES, joins[i]);
    expect_same(w, 3, few, PARTIALS);
    assert_int_equal(total_of(explain(w, 3, few), PROBED), 0); /* each node has a copy */
    assert_int_equal(total_of(explain(w, 3, JOINED_SUM), RECEIVED), ROWS);
    must(w, 2, "begin; update t set n = 1, g = 2 where k % 9 = 0");
    expect_same(w, 2, joins[0], PARTIALS);
    must(w, 2, "rollback");
    assert_string_equal(must(w, 2, JOINED_SUM), WHOLE_SUM);
    lab_pass(w->lab, 100 * MS);
    before = memory_in_use(w);
    assert_string_equal(must(w, 2, JOINED_SUM), WHOLE_SUM);
    lab_pass(w->lab, 100 * MS);
    assert_int_equal(memory_in_use(w), before);
}

static void partitions(void **state)
{
    static const char *const all[] = {
        "select g, count(*), sum(k), min(s) from p group by g",
        "select k, s from p where k > 150 and g < 4 order by s desc limit 20",
        "select weight, sum(k) from p join small using (g) where k < 400 group by 1",
        "select k from p where s like 'c%' order by k",
    };
    struct world *w = *state;

    must(w, 1,
         "create table p (k int primary key, g int, s text) partition by range (k);"
         "create table p1 partition of p for values from (0) to (200);"
         "create table p2 (s text, g int, k int not null);"
         "alter table p attach partition p2 for values from (200) to (500);"
         "create table p3 partition of p default; insert into p select k, g, s from t; analyze p");
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        size_t machine = strstr(explain(w, 1, all[i]), AWAY) != NULL ? 1 : 2;

        expect_same(w, machine, all[i], i == 1 ? FIRST : i == 3 ? AS_ROWS : PARTIALS);
    }
    assert_int_equal(total_of(explain(w, 3, all[2]), "\"Rows Read\":"), 400 + 6);
    must(w, 3, "begin; delete from p where k % 3 = 0; update p set k = k + 1000 where k < 9");
    expect_same_rows(w, 3, all[0]);
    must(w, 3, "rollback; drop table p");
}

static void historical_reads(void **state)
{
    struct world *w = *state;
    char          sql[200];
    size_t        away[2] = {0};

    snprintf(sql, sizeof sql, "%s as of system time '%s'", JOINED_SUM,
             must(w, 1, "select linera_hlc()"));
    must(w, 1, "insert into t (k) values (-1), (1000)");
    for (int round = 0; round < 2; round++) { /* before the time is closed, and after */
        for (size_t i = 1; i <= MACHINES; i++) {
            must(w, i, i % 2 == 0 ? BY_LOOKUPS : BY_HASH);
            assert_string_equal(must(w, i, sql), WHOLE_SUM);
            for (const char *at = explain(w, i, sql); (at = strstr(at, AWAY)) != NULL; at++)
                away[round]++;
        }
        lab_pass(w->lab, 2 * SECOND_US);
    }
    must(w, 1, "delete from t where k in (-1, 1000)");
    run_everywhere(w, BY_HASH);
    assert_in_range(away[1], 1, away[0] - 1);
}

static void own_writes(void **state)
{
    struct world *w = *state;

    must(w, 2,
         "begin; delete from t where k % 100 < 2; insert into t (k) values (-5), (1000);"
         "update t set g = 100 where k % 90 = 5; savepoint a; delete from t where k > 300");
    expect_same(w, 2, "select g, count(*), sum(k) from t group by g", PARTIALS);
    must(w, 2,
         "rollback to a; declare c cursor for select count(*) from t; delete from t where k > 3");
    assert_string_equal(must(w, 2, "fetch c"), "590");
    assert_string_equal(must(w, 2, "select count(*) from t"), "3");
    assert_string_equal(must(w, 3, SUM), WHOLE_SUM);
    must(w, 2, "rollback");
}

static void role_and_settings(void **state)
{
    struct world *w = *state;

    must(w, 2,
         "create role ann; grant select on t to ann; alter table t enable row level security;"
         "create policy p on t using (g = current_setting('app.g')::int and current_user = 'ann');"
         "set role ann; set app.g = 3; set timezone = 'Asia/Tokyo'; set datestyle = german");
    assert_string_equal(must(w, 2, "select count(*) from t where 1 / (g - 4) < 0"), "86");
    assert_non_null(strstr(explain(w, 2, "select count(*) from t"), PARTIALS));
    assert_null(strstr(explain(w, 2, "select count(*) from t"), "Rows Read"));
    must(w, 2, "reset role");
    expect_same(w, 2, "select date_trunc('day', at)::text, count(*) from t group by 1", PARTIALS);
    must(w, 2, "reset timezone; reset datestyle; alter table t disable row level security");
}

static void failing_rows(void **state)
{
    struct world *w = *state;

    assert_string_equal(state_of(w, 3, "select sum(1 / (k - 450)) from t"), "22012");
    assert_string_equal(
        must(w, 3, "select count(*) from (select from t where 1 / (k - 450) < 9 limit 450) q"),
        "450");
    assert_string_equal(
        must(w, 3, "select count(*) from t where k < 0 and g = 1 / (pg_backend_pid() * 0)"), "0");
}

/* ---- transactions ---- */

static void counts_as_read(void **state)
{
    struct world *w = *state;

    for (int row = 50; row < ROWS; row += ROWS / RANGES) {
        char sql[80];

        must(w, 4, "begin; select sum(late) from t");
        snprintf(sql, sizeof sql, "update t set late = late + 1 where k = %d", row);
        must(w, 5, "begin; select sum(weight) from small");
        must(w, 5, sql);
        must(w, 5, "commit");
        assert_string_equal(state_of(w, 4, "update small set weight = 1 where g = 0; commit"),
                            "40001");
        must(w, 4, "rollback");
    }
}

/* Another transaction reads what this one will write, and changes a row. */
static void commit_after_change(struct world *w, size_t machine, int row, const char *expected)
{
    size_t other = 1 + machine % MACHINES;
    char   sql[100];

    must(w, machine,
         "begin; select sum(b.late) from t a join t b on b.k = a.k * 2 + 100 where a.k between 100 "
         "and 199");
    snprintf(sql, sizeof sql, "select from small; update t set late = late + 1 where k = %d", row);
    must(w, other, sql);
    assert_string_equal(state_of(w, machine, "update small set weight = 2 where g = 0; commit"),
                        expected);
    must(w, machine, "rollback");
}

static void lookups_count_as_read(void **state)
{
    struct world *w = *state;

    run_everywhere(w, BY_LOOKUPS);
    for (size_t machine = 1; machine <= MACHINES; machine++) {
        commit_after_change(w, machine, 300 + (int)machine * 36, "40001");
        commit_after_change(w, machine, 301 + (int)machine * 36, "00000");
    }
    run_everywhere(w, BY_HASH);
}

static void delay_messages_to(const struct world *w, size_t machine, uint64_t us)
{
    for (size_t i = 1; i <= MACHINES; i++)
        if (i != machine)
            sim_link_latency(lab_machine(w->lab, i), lab_machine(w->lab, machine), us, us);
}

/* Every message carries a clock. So the reader must take its snapshot before any message has
 * reached it: it holds the table already, and messages to it are slow. */
static void expect_acknowledged(struct world *w, const char *sum)
{
    must(w, 1, "update t set late = 0");
    for (int round = 1; round <= 15; round++) {
        size_t writer = 1 + (size_t)round % MACHINES, reader = 1 + (size_t)(round + 2) % MACHINES;
        char   sql[80];

        snprintf(sql, sizeof sql, "update t set late = late + 1 where k = %d", 100 + round * 30);
        must(w, reader, "begin isolation level read committed; select sum(late) from t");
        delay_messages_to(w, reader, 20 * MS);
        sim_clock_jump(lab_machine(w->lab, writer), 200 * MS);
        must(w, writer, sql);
        assert_int_equal(atoi(must(w, reader, sum)), round);
        delay_messages_to(w, reader, 0);
        sim_clock_jump(lab_machine(w->lab, writer), -200 * MS);
        must(w, reader, "commit");
        lab_pass(w->lab, 250 * MS);
    }
}

static void sees_what_was_acknowledged(void **state)
{
    expect_acknowledged(*state, "select sum(late) from t");
    run_everywhere(*state, BY_LOOKUPS);
    expect_acknowledged(
        *state, "select sum(b.late) from t a join t b on b.k = 100 + a.k * 5 where a.k < 100");
    run_everywhere(*state, BY_HASH);
}

/* ---- faults ---- */

static void cancel(void **state)
{
    struct world *w = *state;

    must(w, 1, "set statement_timeout = 20");
    for (size_t i = 2; i <= MACHINES; i++)
        sim_pause(lab_machine(w->lab, i), 100 * MS);
    assert_string_equal(state_of(w, 1, SUM), "57014");
    lab_pass(w->lab, SECOND_US);
    must(w, 1, "reset statement_timeout");
    assert_string_equal(must(w, 1, SUM), WHOLE_SUM);
}

/* Send it in one of three ways, and let it run for a while. */
static void begin_sum(struct world *w, size_t machine, size_t way)
{
    must(w, machine, way == 1 ? BY_LOOKUPS : BY_HASH);
    lab_send(w->sessions[machine], way == 0 ? SUM : JOINED_SUM);
    lab_pass(w->lab, sim_rand_below(lab_sim(w->lab), way == 0 ? 2 * MS : 10 * MS));
}

static void await_sum(struct world *w, size_t machine)
{
    const struct lab_answer *a;

    while ((a = lab_receive(w->sessions[machine])) == NULL)
        lab_pass(w->lab, 10 * MS);
    if (strcmp(a->value, WHOLE_SUM) != 0)
        fail_msg("the sum is \"%s\": %s %s", a->value, a->sqlstate, a->message);
}

static void moving_leases(void **state)
{
    struct world *w = *state;

    for (size_t round = 0; round < 30; round++) {
        size_t gateway = 1 + round % MACHINES;

        begin_sum(w, gateway, round % 3);
        change(w, (int64_t)sim_rand_below(lab_sim(w->lab), ROWS),
               round % 10 == 0 ? FIRST_RANGE + RANGES + w->splits++ : 0, round);
        await_sum(w, gateway);
    }
}

static void bring_back(struct world *w, size_t victim)
{
    lab_heal(w->lab);
    lab_pass(w->lab, 4 * SECOND_US);
    (void)state_of(w, victim, "select"); /* its connection is gone */
    force(w, victim);
    for (size_t i = 0; i < RANGES; i++)
        change(w, (int64_t)i * ROWS / RANGES, 0, i);
    lab_pass(w->lab, SECOND_US);
}

static void lost_nodes(void **state)
{
    struct world *w = *state;

    for (size_t victim = 1; victim <= MACHINES; victim++) {
        size_t gateway = 1 + victim % MACHINES;

        begin_sum(w, gateway, victim % 3);
        lab_kill(w->lab, victim);
        await_sum(w, gateway);
        bring_back(w, victim);
    }
}

/* The node dies as soon as its bucket is there. A bucket that is made again adds to the received
 * rows. Other allocations can make the kill come too early, so there are several rounds. */
static void lost_buckets(void **state)
{
    struct world *w = *state;
    size_t        replaced = 0;

    for (size_t i = 0; i < 3 * (MACHINES - 1); i++) {
        size_t                    victim = 2 + i % (MACHINES - 1);
        const struct mem_account *pool = pool_of(w, victim);
        size_t                    before = pool->used;
        const struct lab_answer  *a;

        must(w, 1, BY_HASH);
        lab_send(w->sessions[1], "explain (analyze, format json) " JOINED_SUM);
        while (pool->used <= before && lab_receive(w->sessions[1]) == NULL)
            lab_pass(w->lab, 100);
        lab_pass(w->lab, MS);
        lab_kill(w->lab, victim);
        while ((a = lab_receive(w->sessions[1])) == NULL)
            lab_pass(w->lab, 10 * MS);
        assert_string_equal(a->sqlstate, "00000");
        assert_int_equal(
            atoi(strchr(strstr(strstr(a->value, "Hash Join"), "Actual Rows"), ':') + 1), ROWS);
        replaced += total_of(a->value, RECEIVED) > ROWS && total_of(a->value, REPEATED) > 0;
        bring_back(w, victim);
    }
    assert_true(replaced > 0);
}

static void no_memory_for_buckets(void **state)
{
    struct world *w = *state;
    const char   *plan;

    must(w, 1, BY_HASH);
    for (size_t i = 2; i <= MACHINES; i++)
        mem_account_charge(pool_of(w, i), pool_of(w, i)->limit);
    assert_string_equal(must(w, 1, JOINED_SUM), WHOLE_SUM);
    plan = explain(w, 1, JOINED_SUM);
    for (size_t i = 2; i <= MACHINES; i++)
        mem_account_release(pool_of(w, i), pool_of(w, i)->limit);
    assert_null(strstr(plan, PARTIALS));
}

/* Buckets of no join, which use up a node's memory for buckets. Their ids are even. */
struct ballast {
    struct kv *kv; /* NULL: the node has none */
    uint64_t   count;
};

static void fill_ballast_main(struct env *env, void *ballast)
{
    static const char zeros[1 << 20];
    struct ballast   *b = ballast;

    for (size_t size = sizeof zeros; size > 0;) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
        Distributed__Rows           rows = DISTRIBUTED__ROWS__INIT;
        Distributed__BucketFill     m = DISTRIBUTED__BUCKET_FILL__INIT;
        struct node_call call = {.node = kv_node_id(b->kv), .request = DISTRIBUTED__REQUEST__INIT};

        rows.data = pb_bytes(slice_make(zeros, size));
        m.rows = &rows;
        m.bucket = 2 * ++b->count;
        call.request.filling = &m;
        node_calls_make(env, b->kv, &call, 1, a);
        if (!st_ok(call.st)) {
            assert_int_equal(status_code(call.st), ST_OUT_OF_MEMORY);
            size /= 16;
        }
        st_clear(call.st);
    }
}

static void drop_ballast_main(struct env *env, void *ballast)
{
    const struct ballast *b = ballast;

    for (uint64_t i = 1; i <= b->count; i++)
        bucket_drop_soon(env, b->kv, kv_node_id(b->kv), 2 * i);
}

/* Other work of the node may use the pool for a moment. A bucket that is left behind stays for
 * BUCKET_IDLE_US. */
static void await_no_bucket(const struct world *w, size_t machine, size_t used_before)
{
    for (int us = 0; pool_of(w, machine)->used > used_before; us += 100 * MS) {
        assert_in_range(us, 0, BUCKET_IDLE_US / 10);
        lab_pass(w->lab, 100 * MS);
    }
}

enum free_memory { FREE_NOWHERE, FREE_AT_A_THIRD_NODE, FREE_AT_ITS_NODE };

/* The gateway repartitions the right side of the last join, and then sleeps in that of the first.
 * Meanwhile a node with a bucket is killed, and the others run out of bucket memory. */
static struct lab_answer lose_bucket(struct world *w, enum free_memory free_at)
{
    struct ballast           ballast[MACHINES + 1] = {0};
    size_t                   before[MACHINES + 1], victim = 0, third = 0;
    const struct lab_answer *a;

    must(w, 1,
         "create or replace function nap(g int) returns bool stable language plpgsql as "
         "'begin perform pg_sleep(3) where g = 0; return true; end';" BY_HASH);
    lab_pass(w->lab, 100 * MS);
    for (size_t i = 2; i <= MACHINES; i++)
        before[i] = pool_of(w, i)->used;
    lab_send(w->sessions[1], "select count(*) || ' ' || sum(b.k) from t a "
                             "left join small s on s.g = a.k / 1000 and nap(s.g) "
                             "left join t b on b.k = a.k * (s.g + 7) % 600");
    lab_pass(w->lab, 300 * MS);
    for (size_t i = 2; i <= MACHINES; i++) {
        if (pool_of(w, i)->used > before[i]) {
            third = victim;
            victim = i;
        }
    }
    assert_int_not_equal(third, 0);
    lab_kill(w->lab, victim);
    for (size_t i = 1; i <= MACHINES; i++) {
        if (i == victim || (i == third && free_at == FREE_AT_A_THIRD_NODE))
            continue;
        ballast[i].kv = sql_server_kv(node_sql(lab_node(w->lab, i)));
        lab_run(w->lab, i, fill_ballast_main, &ballast[i]);
    }
    if (free_at == FREE_AT_ITS_NODE)
        lab_heal(w->lab);
    assert_null(lab_receive(w->sessions[1]));
    while ((a = lab_receive(w->sessions[1])) == NULL)
        lab_pass(w->lab, 10 * MS);
    assert_in_range(a->us, 3 * SECOND_US, 6 * SECOND_US - 1); /* it has run once */
    for (size_t i = 1; i <= MACHINES; i++)
        if (ballast[i].kv != NULL)
            lab_run(w->lab, i, drop_ballast_main, &ballast[i]);
    for (size_t i = 2; i <= MACHINES; i++)
        if (i != victim)
            await_no_bucket(w, i, before[i]);
    bring_back(w, victim);
    return *a;
}

static void lost_bucket_and_little_memory(void **state)
{
    assert_string_equal(lose_bucket(*state, FREE_AT_A_THIRD_NODE).value, WHOLE_SUM);
    assert_string_equal(lose_bucket(*state, FREE_AT_ITS_NODE).value, WHOLE_SUM);
}

static void lost_bucket_and_no_memory(void **state)
{
    struct world     *w = *state;
    struct lab_answer a = lose_bucket(w, FREE_NOWHERE);

    assert_string_equal(a.sqlstate, "53200");
    assert_non_null(strstr(a.message, "no node has enough memory"));
    assert_int_equal(total_of(explain(w, 1, JOINED_SUM), RECEIVED), ROWS);
}

static size_t memory_of_others(const struct world *w)
{
    size_t used = 0;

    for (size_t i = 2; i <= MACHINES; i++)
        used += pool_of(w, i)->used;
    return used;
}

/* Returns what the other nodes held before they got its buckets. */
static size_t kill_gateway_of_join(struct world *w)
{
    size_t held;

    lab_pass(w->lab, SECOND_US);
    held = memory_of_others(w);
    /* The enum keeps the right side from being distributed, which would take memory too. */
    lab_send(w->sessions[1], "select count(*) from t a left join t b on b.k = a.g and b.m = 'a' "
                             "where b.k is distinct from 3");
    while (memory_of_others(w) <= held) {
        assert_null(lab_receive(w->sessions[1]));
        lab_pass(w->lab, 50);
    }
    lab_kill(w->lab, 1);
    lab_pass(w->lab, SECOND_US);
    assert_true(memory_of_others(w) > held);
    return held;
}

static void lost_gateway(void **state)
{
    struct world *w = *state;
    size_t        held = kill_gateway_of_join(w);

    lab_pass(w->lab, GATEWAY_SILENCE_US + SECOND_US);
    assert_in_range(memory_of_others(w), 0, held);
    lab_heal(w->lab);
    lab_pass(w->lab, 4 * SECOND_US);
    w->sessions[1] = lab_session(w->lab, 1); /* the old one may still wait for its answer */
    bring_back(w, 1);
    held = kill_gateway_of_join(w);
    lab_heal(w->lab);
    lab_pass(w->lab, GATEWAY_SILENCE_US + SECOND_US);
    assert_in_range(memory_of_others(w), 0, held);
}

static void functions(void **state)
{
    expect_same(
        *state, 2,
        "select max(concat(repeat(s, 2), translate(s, 'a', 'b'), regexp_replace(s, '1+', '2', 'g'),"
        " regexp_like(s, 'a.'), regexp_count(s, 'a'), regexp_instr(s, 'b'), regexp_substr(s, 'c.'),"
        " regexp_match(s, '(d)'), 'a' similar to s, ascii(s), chr(k + 1), bit_length(s),"
        " overlay(s placing 'x' from 2), to_hex(k), encode(sha224(decode(s, 'hex')), 'base64'),"
        " sha512(sha384(sha256(s::bytea))))),"
        " max(concat(sin(f), cos(f), tan(f), asin(f), acos(f), atan(f), atan2(f, k), cbrt(f),"
        " div(n, 2), gcd(k, g), lcm(k, g), log10(f), degrees(f), radians(f), scale(n), "
        "trim_scale(n))),"
        " max(concat(date_bin('1 day', at, '2000-01-01'), isfinite(at), make_date(2000, 1, g + 1),"
        " make_time(g, 0, 0), make_timestamp(2000, 1, 1, g, 0, 0), make_interval(days => g)))"
        " from t group by g",
        PARTIALS);
}

/* A scan below a top-N sort counts all rows that it has passed to the sorts of the tasks. */
static void counts_below_a_top(void **state)
{
    const char *plan = explain(*state, 2, "select k from t order by s, k limit 3");

    assert_non_null(strstr(plan, FIRST));
    assert_int_equal(total_of(strstr(plan, "Seq Scan"), "\"Actual Rows\":"), ROWS);
}

/* Every node that leads a range, the gateway too. Cuts fall between blocks, so each range needs
 * enough data for several. */
static void several_workers(void **state)
{
    must(*state, 1, "alter table t add padding text");
    must(*state, 1,
         "update t set padding = (select string_agg(md5(k || ' ' || i), '') from "
         "generate_series(1, 30) i)");
    must(*state, 1, "select max(padding) from t"); /* resolves the intents, which have no cuts */
    for (size_t machine = 1; machine <= MACHINES; machine++) {
        const char *plan;
        int         attempts = 0;

        do { /* only the workers that are idle at that moment are used */
            assert_in_range(++attempts, 1, 3);
            plan = explain(*state, machine, SUM " where k >= 0"); /* not the empty range */
            assert_int_equal(total_of(plan, "\"Rows Read\":"), ROWS);
            assert_true(total_of(plan, "\"Pieces\":") > 2 * RANGES);
        } while (strstr(plan, "\"Workers Used\": 1") != NULL);
    }
    must(*state, 1, "alter table t drop padding");
}

/* Tiny tables are not worth pushing down, so the pipeline at the gateway gets all the work. */
static void use_morsels(struct world *w, bool uses)
{
    run_everywhere(w, uses ? "set linera.distribution = auto; set force_parallel_mode = on"
                           : "set linera.distribution = forced; reset force_parallel_mode");
}

static void remote_morsels(void **state)
{
    static const char *const all[] = {
        "select g, count(*), sum(n), min(s), max(at) from t group by g",
        "select k, s, f, nullif(g, 2), g > 3, -n from t where g <> 1 order by s",
        "select k, sum(f) from t group by k",
        "select k, weight from t join small using (g) where weight > 1",
    };
    struct world *w = *state;

    use_morsels(w, true);
    must(w, 2, "begin; delete from t where k % 9 = 0; update t set n = 0 where k % 10 = 1");
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        const char *plan = explain(w, 1 + i, all[i]);

        if (strstr(plan, "Morsels") == NULL || strstr(plan, AWAY) == NULL)
            fail_msg("%s: %s", all[i], plan);
        expect_same_either_way(
            w->sessions[1 + i], all[i],
            (struct way){"set linera.distribution = off; set force_parallel_mode = off",
                         "set linera.distribution = auto; set force_parallel_mode = on"});
    }
    must(w, 2, "rollback");
    failing_rows(state);
    counts_as_read(state);
    expect_acknowledged(w, "select sum(late) from t");
    cancel(state);
    moving_leases(state);
    use_morsels(w, false);
}

/* Integers of every width and nulls, numerics of one and of several scales, and other values. */
static void columnar_answers(void **state)
{
    static const char query[] = "select k, nullif(g, 3), 7, null::int, g > 2, k * 300, -k * "
                                "15000000000000000, (k % 2 * 2 - 1) * "
                                "9223372036854775807, n, k * 0.25, round(n, g), s, nullif(s, s), "
                                "f, at, at::date from t where k <> 77";

    must(*state, 2, "set linera.vectors = forced");
    expect_same(*state, 2, query, AS_ROWS);
    must(*state, 2, "reset linera.vectors");
}

static void little_memory(void **state)
{
    struct world       *w = *state;
    struct mem_account *pool = pool_of(w, 2);
    size_t              taken = pool->limit - pool->limit / 5;
    const char         *plan;

    mem_account_charge(pool, taken);
    plan = explain(w, 2, SUM);
    mem_account_release(pool, taken);
    assert_null(strstr(plan, "Distributed"));
    assert_non_null(strstr(explain(w, 2, SUM), PARTIALS));
}

static void workload(UNUSED void **state)
{
    SCOPED(buf) struct buf   report = {0};
    struct simulation_result result;

    simulation_run(
        &(struct simulation_options){
            .seed = 1, .workload = "sums", .load_us = 2 * SECOND_US, .faults = ALL_FAULTS},
        &report, NULL, &result);
    if (result.failed)
        fail_msg("%s", buf_cstr(&report));
    assert_true(result.ok > 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest directed[] = {
        T("distributed queries return the same rows, order and sums as the gateway alone",
          same_answers),
        T("look-up joins, and scans that fetch rows, return the same when distributed", lookups),
        T("joins whose right side is repartitioned return the same, and leave no memory behind",
          large_joins),
        T("the partitions of a table return the same when distributed", partitions),
        T("historical reads are distributed, and use the gateway's replicas once closed",
          historical_reads),
        T("tasks see the transaction's earlier writes, and no later ones", own_writes),
        T("tasks obey the role's policies and the session's settings", role_and_settings),
        T("a row that fails ends the statement only if it is reached", failing_rows),
        T("what tasks read counts as read by the transaction", counts_as_read),
        T("the keys that tasks look up count as read, and no others", lookups_count_as_read),
        T("tasks see a commit of a node whose clock is ahead", sees_what_was_acknowledged),
        T("functions of texts, patterns, numbers and times return the same when distributed",
          functions),
        T("EXPLAIN counts all rows of a scan below the first rows of a sort", counts_below_a_top),
        T("tasks return the same values in the columnar format", columnar_answers),
        T("a statement without memory for a task runs at its gateway", little_memory),
        T("a statement that waits for remote tasks can be cancelled", cancel),
        T("leases that move and ranges that split change no sum", moving_leases),
        T("a lost bucket moves to the one node with free memory, even the one that lost it",
          lost_bucket_and_little_memory),
        T("a lost bucket for which no node has memory fails only its statement",
          lost_bucket_and_no_memory),
        T("a node that is killed changes no sum", lost_nodes),
        T("a bucket whose node is killed is made again", lost_buckets),
        T("a join runs at the gateway if the nodes have no memory for buckets",
          no_memory_for_buckets),
        T("the buckets of a killed gateway are freed automatically", lost_gateway),
    };
    const struct CMUnitTest with_workers[] = {
        T("with workers, distributed queries return the same results", same_answers),
        T("with workers, look-up joins give the same", lookups),
        T("with workers, joins whose right side is repartitioned return the same", large_joins),
        T("with workers, tasks see a commit of a node whose clock is ahead",
          sees_what_was_acknowledged),
        T("with workers, a statement that waits for remote tasks can be cancelled", cancel),
        T("with workers, each leaseholder runs the parts of a range on several", several_workers),
        T("with workers, tasks see the transaction's earlier writes", own_writes),
        T("with workers, what tasks read counts as read", counts_as_read),
        T("with workers, a row that fails ends the statement only if it is reached", failing_rows),
        T("leaseholders scan the remote morsels of a parallel query", remote_morsels),
        T("with workers, leases that move and ranges that split change no sum", moving_leases),
        T("with workers, a node that is killed changes no sum", lost_nodes),
    };
    const struct CMUnitTest by_seed[] = {T("a bank adds up under all faults", workload)};

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(directed, open_world, close_world) +
           cmocka_run_group_tests(with_workers, open_world_with_workers, close_world) +
           cmocka_run_group_tests(by_seed, NULL, NULL);
}
