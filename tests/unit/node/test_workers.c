/* Three whole nodes with three workers each, in the simulator. The first three clients are on the
 * three workers of node 1, and the fourth is on node 2. */
#include "env/sim/sim_worker.h"
#include "node/node.h"
#include "range/replica/store.h"
#include "sql/session/session.h"
#include "tests/common/wire_client.h"
#include "tests/unit/env/sim_fixture.h"

enum { NODES = 3, WORKERS = 3, FAR = WORKERS, SPARE, CLIENTS, SQL_PORT = 5432, PEER_PORT = 7432 };
enum { QUIET_US = 20 * 1000, CONNECTIONS_MAX = 4 };

static const char *const hosts[NODES] = {"n1", "n2", "n3"};

struct member {
    int              position;
    struct sim_node *machine;
    struct node     *node; /* NULL: it does not serve */
};

struct world {
    struct sim        *sim;
    struct env        *env; /* of the clients */
    struct member      members[NODES];
    struct wire_client clients[CLIENTS];
    struct buf         answer;
    void (*scenario)(struct world *w);
};

static void member_main(struct env *env, void *arg)
{
    struct member      *m = arg;
    struct node_options o = {.store = "store",
                             .user = "postgres",
                             .insecure = true,
                             .sql = {hosts[m->position], SQL_PORT},
                             .rpc = {hosts[m->position], PEER_PORT},
                             .join = m->position > 0 ? "n1:7432" : NULL,
                             .engine = {.cache_size = 64 << 10, .log_segment_size = 256 << 10},
                             .sql_memory = 32 << 20,
                             .connections_max = CONNECTIONS_MAX,
                             .workers = WORKERS};

    assert_st_ok(node_start(env, &o, &m->node));
}

static bool serves(void *member)
{
    return ((struct member *)member)->node != NULL;
}

/* ---- clients ---- */

static void say(struct world *w, int at, const char *kind, const char *text)
{
    SCOPED(buf) struct buf message = {0};
    char                   line[512];

    snprintf(line, sizeof line, "%s %s", kind, text);
    assert_true(wire_message(&message, line));
    wire_client_send(&w->clients[at], buf_slice(&message));
}

static bool has(struct world *w, const char *part)
{
    return strstr(buf_cstr(&w->answer), part) != NULL;
}

/* Read up to ReadyForQuery or the connection's end. */
static void hear(struct world *w, int at, const char *part)
{
    buf_reset(&w->answer);
    while (!has(w, "\nZ ") && !w->clients[at].closed)
        wire_client_read(&w->clients[at], &w->answer);
    if (!has(w, part))
        fail_msg("no \"%s\" in\n%s", part, buf_cstr(&w->answer));
}

static void ask(struct world *w, int at, const char *sql, const char *part)
{
    say(w, at, "Q", sql);
    hear(w, at, part);
}

static void await(struct world *w, int at, const char *sql, const char *part)
{
    do
        ask(w, at, sql, "\nZ ");
    while (!has(w, part));
}

static void log_in(struct world *w, int at, const char *user, const char *part)
{
    char start[100];

    if (w->clients[at].env != NULL)
        wire_client_close(&w->clients[at]);
    assert_st_ok(env_sleep_us(w->env, QUIET_US)); /* its worker has the fewest connections then */
    assert_true(wire_client_open(&w->clients[at], w->env, hosts[at == FAR], SQL_PORT, QUIET_US));
    snprintf(start, sizeof start, "user=%s database=postgres application_name=c%d", user, at);
    say(w, at, "START", start);
    hear(w, at, part);
}

#define NAMES                                                                                      \
    "select string_agg(application_name, ',' order by application_name) from pg_stat_activity"

static void clients_main(struct env *env, void *arg)
{
    struct world *w = arg;

    w->env = env;
    for (int i = 0; i <= FAR; i++)
        log_in(w, i, "postgres", "Z I");
    for (unsigned i = 0; i < WORKERS; i++) {
        struct sql_counters counters;

        sql_server_counters(node_worker_sql(w->members[0].node, i), &counters);
        assert_int_equal(counters.sessions, 1);
    }
    ask(w, 0, "create table t (k int primary key, v int); insert into t values (1, 0), (2, 0)",
        "Z I");
    w->scenario(w);
    for (int i = 0; i < CLIENTS; i++)
        if (w->clients[i].env != NULL)
            wire_client_close(&w->clients[i]);
}

static void stop_main(UNUSED struct env *env, void *member)
{
    node_stop(((struct member *)member)->node, SECOND_US);
    ((struct member *)member)->node = NULL;
}

static void play(void (*scenario)(struct world *w))
{
    struct world w = {.sim = sim_new(test_seed(1), NULL), .scenario = scenario};

    for (int i = 0; i < NODES; i++) {
        struct member *m = &w.members[i];

        m->position = i;
        m->machine = sim_add_node(w.sim, hosts[i], member_main, m);
        assert_int_equal(sim_run_until(w.sim, serves, m, 60 * SECOND_US), SIM_DONE);
    }
    (void)sim_run_us(w.sim, 10 * SECOND_US); /* ranges get their replicas */
    sim_do(w.sim, sim_add_node(w.sim, "clients", sim_idle_main, NULL), clients_main, &w);
    sim_do(w.sim, w.members[1].machine, stop_main, &w.members[1]);
    sim_free(w.sim);
    buf_deinit(&w.answer);
}

/* ---- scenarios ---- */

static uint64_t count_elections(const struct world *w)
{
    uint64_t count = 0;

    for (int i = 0; i < NODES; i++)
        count += store_elections(node_store(w->members[i].node));
    return count;
}

static void blocked_worker(struct world *w)
{
    const struct store *store = node_store(w->members[0].node);
    uint64_t            elections = count_elections(w), leases = store_lease_count(store);
    uint64_t            end_us = sim_now_us(w->sim) + 6 * SECOND_US;

    ask(w, 0, "begin; update t set v = 7 where k = 1", "Z T");
    sim_block_worker(w->members[0].machine, 1, 6 * SECOND_US);
    say(w, 0, "Q", "commit");
    for (int i = 0; i < 4; i++) {
        log_in(w, SPARE, "postgres", "Z I");
        ask(w, SPARE, "update t set v = v + 1 where k = 2", "C UPDATE 1");
    }
    ask(w, 1, "create table u (k int)", "C CREATE");
    ask(w, FAR, "insert into u values (1)", "C INSERT");
    ask(w, 2, NAMES, "D c1,c2,c3,c4\n");
    assert_true(has(w, "locks of node 1"));
    while (sim_now_us(w->sim) < end_us - SECOND_US)
        ask(w, FAR, "select from t where k = 1 for update nowait", "55P03");
    assert_true(sim_now_us(w->sim) < end_us);
    hear(w, 0, "C COMMIT");
    ask(w, 1, "select sum(v) from t", "D 11\n");
    assert_true(leases > 0);
    assert_int_equal(store_lease_count(store), leases);
    assert_int_equal(count_elections(w), elections);
}

static void one_catalog(struct world *w)
{
    for (int i = 0; i <= FAR; i++) {
        char sql[64];

        snprintf(sql, sizeof sql, "alter table t add c%d serial", i);
        ask(w, i, sql, "C ALTER");
        snprintf(sql, sizeof sql, "select sum(c%d) from t", i);
        for (int other = 0; other <= FAR; other++)
            ask(w, other, sql, "D 3\n");
    }
    ask(w, 0, "create role r login", "C CREATE");
    log_in(w, 1, "r", "Z I");
    ask(w, 0, "alter role r nologin", "C ALTER");
    log_in(w, 1, "r", "28000");
    ask(w, 2, "create temp table own as select 5", "C SELECT");
    assert_st_ok(env_sleep_us(w->env, 11 * SECOND_US)); /* two rounds of the sweeper */
    ask(w, 2, "table own", "D 5\n");
    log_in(w, 2, "postgres", "Z I");
    await(w, 0, "select count(*) from pg_class where relname = 'own'", "D 0\n");
}

static void signals(struct world *w)
{
    for (int i = 0; i <= FAR; i++)
        ask(w, i, NAMES, "D c0,c1,c2,c3\n");
    ask(w, 0, "listen c; select pg_advisory_lock(1)", "Z I");
    ask(w, 1, "select pg_try_advisory_lock(1)", "D f\n");
    ask(w, 1, "notify c, 'near'", "C NOTIFY");
    await(w, 0, "select", "near");
    ask(w, FAR, "notify c, 'far'", "C NOTIFY");
    await(w, 0, "select", "far");
    for (int from = 2; from <= SPARE; from++) {
        say(w, 1, "Q", "select pg_advisory_lock(1)");
        await(w, 2, NAMES " where wait_event_type = 'Lock'", "D c1\n");
        if (from == SPARE)
            wire_client_cancel(&w->clients[1], hosts[0], SQL_PORT, 0);
        else
            ask(w, from,
                "select pg_cancel_backend(pid) from pg_stat_activity where application_name = 'c1'",
                "D t\n");
        hear(w, 1, "57014");
    }
    ask(w, 2,
        "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'c0'",
        "D t\n");
    ask(w, 1, "select pg_advisory_lock(1)", "C SELECT");
}

static void limits(struct world *w)
{
    const char *hold =
        "select set_config('a.b', repeat('x', 8000000 + k), false) = '' from t where k = 1";
    int refused = 0;

    log_in(w, SPARE, "postgres", "Z I");
    ask(w, SPARE,
        "create role r login; alter role r set linera.max_statements_per_second = 1; grant all on "
        "t to r",
        "Z I");
    assert_true(wire_client_open(&w->clients[FAR], w->env, hosts[0], SQL_PORT, QUIET_US));
    say(w, FAR, "START", "user=r database=postgres");
    hear(w, FAR, "53300");
    ask(w, 0, "select length(repeat('x', 14000000 + k)) from t where k = 1", "D 14000001\n");
    for (int i = 0; i < WORKERS; i++) {
        ask(w, i, hold, "\nZ ");
        refused += has(w, "53200");
    }
    assert_in_range(refused, 1, WORKERS - 1);
    log_in(w, 0, "r", "Z I");
    log_in(w, 1, "r", "Z I");
    ask(w, 0, "select 1", "D 1\n");
    ask(w, 1, "select 1", "53400");
}

static void old_snapshot(struct world *w)
{
    ask(w, 0, "alter table t set (gc_window = '0')", "C ALTER");
    ask(w, 0, "begin isolation level repeatable read; select v from t where k = 1", "D 0\n");
    ask(w, FAR, "update t set v = 1", "C UPDATE");
    assert_st_ok(env_sleep_us(w->env, 30 * SECOND_US));
    ask(w, 0, "select sum(v) from t", "D 0\n");
}

/* After some reads, the worker takes the table lock and the row lock on the fast path, if node 1
 * leads their ranges. */
static void own_locks(struct world *w)
{
    for (int i = 0; i < 3; i++) {
        ask(w, 0, "select v from t where k = 1; select v from t where k = 2", "D 0\n");
        ask(w, 0, "begin; select from t where k = 2 for update", "Z T");
        ask(w, i == 0 ? FAR : i, "select from t where k = 2 for share nowait", "55P03");
        ask(w, 0, "rollback; begin; select v from t where k = 1", "Z T");
        ask(w, i == 0 ? FAR : i, "begin; lock table t nowait", "55P03");
        ask(w, i == 0 ? FAR : i, "rollback", "Z I");
        say(w, i == 0 ? FAR : i, "Q", "alter table t alter v set default 1");
        await(w, i == 1 ? 2 : 1, "select count(*) from pg_locks where not granted", "D 1\n");
        ask(w, 0, "commit", "Z I");
        hear(w, i == 0 ? FAR : i, "C ALTER");
    }
}

static void drain(struct world *w)
{
    say(w, 1, "Q", "select pg_sleep(0.5), 7");
    say(w, 2, "Q", "select pg_sleep(60)");
    await(w, 0, NAMES " where query like 'select pg_sleep%'", "D c1,c2\n");
    assert_st_ok(
        env_spawn(sim_node_env(w->members[0].machine), "stop", stop_main, &w->members[0], NULL));
    hear(w, 0, "57P01");
    hear(w, 1, "|7\n");
    hear(w, 2, "57P01");
    while (serves(&w->members[0]))
        assert_st_ok(env_sleep_us(w->env, QUIET_US));
}

#define SCENARIO(name)                                                                             \
    static void test_##name(UNUSED void **state)                                                   \
    {                                                                                              \
        play(name);                                                                                \
    }

SCENARIO(blocked_worker)
SCENARIO(one_catalog)
SCENARIO(signals)
SCENARIO(limits)
SCENARIO(old_snapshot)
SCENARIO(own_locks)
SCENARIO(drain)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a blocked worker keeps its locks, and delays no other session, login or lease",
          test_blocked_worker),
        T("all workers see a change of the catalog at once, and keep their temporary tables",
          test_one_catalog),
        T("activity, cancels, notifications and advisory locks reach all workers", test_signals),
        T("the limits of connections, memory and statements hold for the node", test_limits),
        T("the snapshot of a worker holds garbage collection back", test_old_snapshot),
        T("locks that a worker has taken by itself keep others out", test_own_locks),
        T("a node that stops lets the statements of all workers end", test_drain),
    };

    return cmocka_run_group_tests_name("node workers", tests, NULL, NULL);
}
