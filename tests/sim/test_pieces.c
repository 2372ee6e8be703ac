/* Distributed queries on five whole nodes (docs/design/31-distributed-queries.md). The table t has
 * ROWS rows in RANGES ranges, whose leases are spread. */
#include "tests/sim/cluster_seeds.h"

#include "range/keys.h"
#include "range/store.h"
#include "simulation/lab.h"
#include "sql/catalog/catalog.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/types/type.h"

enum { MS = 1000, SECOND_US = 1000 * MS, MACHINES = 5, ROWS = 600, RANGES = 6, FIRST_RANGE = 1000 };

#define SUM       "select count(*) || ' ' || sum(k) from t"
#define WHOLE_SUM "600 179700"

struct world {
    struct buf          report;
    struct lab         *lab;
    struct lab_session *sessions[MACHINES + 1];
    uint32_t            oid;
    uint64_t            storage_id, key_id;
};

static const char *must(struct world *w, size_t machine, const char *sql)
{
    struct lab_answer a = lab_sql(w->sessions[machine], sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a.value;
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

    TRY_RETURN(catalog_hold_by_oid(c->catalog, w->oid, HOLD_READ, &t));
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
    must(w, machine,
         "set linera.shipping = off; set linera.distribution = forced; set enable_mergejoin = off;"
         "set enable_nestloop = off");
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
    must(w, 1,
         "create type mood as enum ('a', 'b');"
         "create table small (g int primary key, weight numeric);"
         "insert into small select i, i / 3.0 from generate_series(0, 5) i;"
         "create table t (k int primary key, m mood, g int, n numeric, f float8, s text, at "
         "timestamptz);"
         "insert into t select i, 'a', i % 7, nullif(i % 11, 0) * 10.0 ^ (i % 5 * 12 - 20), 1.0 / "
         "(i + 1),"
         " md5((i % 50)::text), timestamptz '2020-01-01 00:00Z' + i * interval '1 hour'"
         " from generate_series(0, 599) i;"
         "alter table t add late int default 3; analyze");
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
    SCOPED(buf) struct buf sql = {0};

    buf_printf(&sql, "explain (analyze, format json) %s", query);
    return must(w, machine, buf_cstr(&sql));
}

/* The query gives the same rows in the same order as without pieces. `work` is what EXPLAIN must say
 * of it; NULL: it stays at the gateway. */
static void expect_same(struct world *w, size_t machine, const char *query, const char *work)
{
    SCOPED(buf) struct buf sql = {0}, plain = {0};
    const char            *plan = explain(w, machine, query);

    if (work != NULL ? strstr(plan, work) == NULL || strstr(plan, "\"Gateway\": false") == NULL
                     : strstr(plan, "Distributed") != NULL)
        fail_msg("%s: %s", query, plan);
    buf_printf(&sql, "select string_agg(q::text, ' ') from (%s offset 0) q", query);
    must(w, machine, "set linera.distribution = off");
    buf_append_cstr(&plain, must(w, machine, buf_cstr(&sql)));
    must(w, machine, "set linera.distribution = forced");
    assert_true(plain.size > 0);
    assert_string_equal(must(w, machine, buf_cstr(&sql)), buf_cstr(&plain));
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

static void delay_messages_to(const struct world *w, size_t machine, uint64_t us)
{
    for (size_t i = 1; i <= MACHINES; i++)
        if (i != machine)
            sim_link_latency(lab_machine(w->lab, i), lab_machine(w->lab, machine), us, us);
}

/* Every message carries a clock. So the reader must take its snapshot before any message has reached
 * it: it holds the table already, and messages to it are slow. */
static void sees_what_was_acknowledged(void **state)
{
    struct world *w = *state;

    must(w, 1, "update t set late = 0");
    for (int round = 1; round <= 15; round++) {
        size_t writer = 1 + (size_t)round % MACHINES, reader = 1 + (size_t)(round + 2) % MACHINES;
        char   sql[80];

        snprintf(sql, sizeof sql, "update t set late = late + 1 where k = %d", round * 39);
        must(w, reader, "begin isolation level read committed; select sum(late) from t");
        delay_messages_to(w, reader, 20 * MS);
        sim_clock_jump(lab_machine(w->lab, writer), 200 * MS);
        must(w, writer, sql);
        assert_int_equal(atoi(must(w, reader, "select sum(late) from t")), round);
        delay_messages_to(w, reader, 0);
        sim_clock_jump(lab_machine(w->lab, writer), -200 * MS);
        must(w, reader, "commit");
        lab_pass(w->lab, 250 * MS);
    }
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

    for (size_t round = 0; round < 15; round++) {
        size_t gateway = 1 + round % MACHINES;

        lab_send(w->sessions[gateway], SUM);
        lab_pass(w->lab, sim_rand_below(lab_sim(w->lab), 2 * MS));
        change(w, (int64_t)sim_rand_below(lab_sim(w->lab), ROWS),
               round % 5 == 0 ? FIRST_RANGE + RANGES + round : 0, round);
        await_sum(w, gateway);
    }
}

static void lost_nodes(void **state)
{
    struct world *w = *state;

    for (size_t victim = 1; victim <= MACHINES; victim++) {
        size_t gateway = 1 + victim % MACHINES;

        force(w, gateway);
        lab_send(w->sessions[gateway], SUM);
        lab_pass(w->lab, sim_rand_below(lab_sim(w->lab), 2 * MS));
        lab_kill(w->lab, victim);
        await_sum(w, gateway);
        lab_mend(w->lab);
        lab_pass(w->lab, 4 * SECOND_US);
        (void)state_of(w, victim, "select"); /* its connection is gone */
        for (size_t i = 0; i < RANGES; i++)
            change(w, (int64_t)i * ROWS / RANGES, 0, i);
        lab_pass(w->lab, SECOND_US);
    }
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
    const struct CMUnitTest by_hand[] = {
        T("pieces give the rows, the order and the sums that the gateway gives", same_answers),
        T("pieces see the transaction's earlier writes, and no later ones", own_writes),
        T("pieces obey the role's policies and the session's settings", role_and_settings),
        T("a row that fails ends the statement only if it is reached", failing_rows),
        T("what pieces read counts as read by the transaction", counts_as_read),
        T("pieces see a commit of a node whose clock is ahead", sees_what_was_acknowledged),
        T("a statement that waits for pieces can be cancelled", cancel),
        T("leases that move and ranges that split change no sum", moving_leases),
        T("a node that is killed changes no sum", lost_nodes),
    };
    const struct CMUnitTest with_workers[] = {
        T("with workers, pieces give the same answers", same_answers),
        T("with workers, pieces see a commit of a node whose clock is ahead",
          sees_what_was_acknowledged),
        T("with workers, a statement that waits for pieces can be cancelled", cancel),
    };
    const struct CMUnitTest by_seed[] = {T("a bank adds up under all faults", workload)};

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(by_hand, open_world, close_world) +
           cmocka_run_group_tests(with_workers, open_world_with_workers, close_world) +
           cmocka_run_group_tests(by_seed, NULL, NULL);
}
