/* Sessions and locks across three whole nodes in the simulator. */
#include "node/node.h"
#include "rpc/rpc.h"
#include "sql/session/server/process_id.h"
#include "sql/session/server/sessions.pb-c.h"
#include "tests/common/any_message.h"
#include "tests/common/wire_client.h"
#include "tests/unit/env/sim_fixture.h"

enum { NODES = 3, SEEDS = 3, SQL_PORT = 5432, PEER_PORT = 7432, QUIET_US = 20 * 1000 };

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
    struct wire_client clients[NODES]; /* one for each node */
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
                             .sql_memory = 256 << 20,
                             .connections_max = 10};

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

    buf_init(&message, NULL);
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
        fail_msg("seed %d: no \"%s\" in\n%s", (int)sim_seed(w->sim), part, buf_cstr(&w->answer));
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

static void connect_to(struct world *w, int at, const char *database)
{
    char start[100];

    if (w->clients[at].env != NULL)
        wire_client_close(&w->clients[at]);
    assert_true(wire_client_open(&w->clients[at], w->env, hosts[at], SQL_PORT, QUIET_US));
    snprintf(start, sizeof start, "user=postgres database=%s application_name=%s", database,
             hosts[at]);
    say(w, at, "START", start);
    hear(w, at, "Z I");
}

#define NAMES   "select string_agg(application_name, ',' order by pid) from pg_stat_activity"
#define WAITING NAMES " where wait_event_type = 'Lock'"
#define OF_N3   " from pg_stat_activity where application_name = 'n3'"

static void clients_main(struct env *env, void *arg)
{
    struct world *w = arg;

    w->env = env;
    for (int i = 0; i < NODES; i++)
        connect_to(w, i, "postgres");
    for (int i = 0; i < NODES; i++)
        ask(w, i, NAMES, "D n1,n2,n3\n");
    w->scenario(w);
    for (int i = 0; i < NODES; i++)
        wire_client_close(&w->clients[i]);
}

static void play(void (*scenario)(struct world *w))
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world w = {.sim = sim_new(seed, NULL), .scenario = scenario};

        buf_init(&w.answer, NULL);
        for (int i = 0; i < NODES; i++) {
            struct member *m = &w.members[i];

            m->position = i;
            m->machine = sim_add_node(w.sim, hosts[i], member_main, m);
            assert_int_equal(sim_run_until(w.sim, serves, m, 60 * SECOND_US), SIM_DONE);
        }
        (void)sim_run_us(w.sim, 10 * SECOND_US); /* ranges get their replicas */
        sim_do(w.sim, sim_add_node(w.sim, "clients", sim_idle_main, NULL), clients_main, &w);
        sim_free(w.sim);
        buf_deinit(&w.answer);
    }
}

#define SCENARIO(name)                                                                             \
    static void name##_scenario(struct world *w);                                                  \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        play(name##_scenario);                                                                     \
    }                                                                                              \
    static void name##_scenario(struct world *w)

/* ---- without faults ---- */

static void ids(void **state)
{
    uint32_t end = 1;

    (void)state;
    for (uint64_t node = 0; node <= UINT16_MAX; node++) {
        struct process_ids p = process_ids_of(node);

        assert_int_equal(p.first, end);
        end = p.first + p.count;
        assert_true(p.count >= 20000 && end <= INT32_MAX);
        assert_int_equal(process_id_node(p.first), node);
        assert_int_equal(process_id_node(end - 1), node);
    }
}

SCENARIO(blockers)
{
    ask(w, 0, "create table t (k int primary key); insert into t values (1)", "C INSERT");
    ask(w, 1, "begin; select from t for share", "C SELECT 1");
    say(w, 2, "Q", "delete from t");
    await(w, 1, WAITING, "D n3\n");
    say(w, 0, "Q", "select from t for update");
    await(w, 1, WAITING, "D n1,n3\n");
    ask(w, 1, "select pid / 1000000, unnest(pg_blocking_pids(pid)) / 1000000 from pg_stat_activity",
        "D 1|3\nD 1|2\nD 3|2\nC SELECT 3");
    ask(w, 1,
        "select pid / 1000000, granted from pg_locks "
        "where locktype = 'tuple' and relation = 't'::regclass order by 1",
        "D 1|f\nD 2|t\nD 3|f\nC SELECT 3");
    ask(w, 1, "select pg_blocking_pids(0), pg_blocking_pids(-1), pg_blocking_pids(null)",
        "D {}|{}|NULL");
}

/* A row lock would pass the waiter, as in PostgreSQL. */
SCENARIO(earlier_waiters)
{
    ask(w, 1, "select pg_advisory_lock_shared(1)", "C SELECT 1");
    say(w, 2, "Q", "select pg_advisory_lock(1)");
    await(w, 1, WAITING, "D n3\n");
    say(w, 0, "Q", "select pg_advisory_lock_shared(1)");
    await(w, 1, WAITING, "D n1,n3\n");
    ask(w, 1, "select pid / 1000000, unnest(pg_blocking_pids(pid)) / 1000000 from pg_stat_activity",
        "D 1|3\nD 3|2\nC SELECT 2");
}

static void start_sleep(struct world *w)
{
    say(w, 2, "Q", "select pg_sleep(10)");
    await(w, 1, "select state" OF_N3, "D active");
}

SCENARIO(signals)
{
    start_sleep(w);
    wire_client_cancel(&w->clients[2], hosts[0], SQL_PORT, 1);
    hear(w, 2, "C SELECT 1");
    start_sleep(w);
    wire_client_cancel(&w->clients[2], hosts[0], SQL_PORT, 0);
    hear(w, 2, "57014");
    start_sleep(w);
    ask(w, 0, "select pg_cancel_backend(pid), pg_cancel_backend(pid + 1)" OF_N3, "D t|f");
    hear(w, 2, "57014");
    ask(w, 0, "select pg_cancel_backend(-1), pg_terminate_backend(9000000)", "D f|f");
    ask(w, 0, "select pg_terminate_backend(pid)" OF_N3, "D t");
    hear(w, 2, "57P01");
}

SCENARIO(cancel_and_terminate)
{
    ask(w, 0,
        "select pg_cancel_backend(pg_backend_pid()), "
        "pg_terminate_backend(pg_backend_pid()), pg_sleep(1)",
        "57P01");
    ask(w, 1,
        "select pg_terminate_backend(pg_backend_pid()), "
        "pg_cancel_backend(pg_backend_pid()), pg_sleep(1)",
        "57P01");
}

SCENARIO(database_in_use)
{
    ask(w, 0, "create database d", "C CREATE");
    connect_to(w, 2, "d");
    ask(w, 1, "drop database d", "55006");
    ask(w, 1, "alter database d rename to e", "55006");
    ask(w, 1, "drop database d with (force)", "C DROP");
    hear(w, 2, "57P01");
}

/* ---- with faults ---- */

static status never_answer(void *env, const struct rpc_peer *from, const ProtobufCMessage *request,
                           struct arena *a, ProtobufCMessage **answer)
{
    (void)from, (void)request, (void)a, (void)answer;
    return env_sleep_us(env, 100 * SECOND_US);
}

static ProtobufCMessage *random_message(struct env *env, struct arena *a,
                                        const ProtobufCMessageDescriptor *type)
{
    enum { SIZE = 512 };
    char *bytes = arena_alloc(a, SIZE);

    env_random(env, bytes, SIZE);
    return any_message(&(struct any_source){.in = slice_make(bytes, SIZE)}, a, type);
}

static status answer_at_random(void *env, const struct rpc_peer *from,
                               const ProtobufCMessage *request, struct arena *a,
                               ProtobufCMessage **answer)
{
    (void)from, (void)request;
    *answer = random_message(env, a, &sessions__answer__descriptor);
    return STATUS_OK;
}

static void replace_handler(struct member *m, rpc_call_fn *fn)
{
    rpc_off(node_rpc(m->node), RPC_SESSIONS);
    rpc_on_call(node_rpc(m->node), RPC_SESSIONS, &sessions__request__descriptor, fn,
                sim_node_env(m->machine));
}

SCENARIO(silence)
{
    uint64_t start_us = sim_now_us(w->sim);

    replace_handler(&w->members[1], never_answer);
    replace_handler(&w->members[2], never_answer);
    ask(w, 0, "select (" NAMES "), (select count(*) from pg_locks), pg_blocking_pids(1)", "D n1|");
    assert_true(has(w, "locks of node 2") && has(w, "locks of node 3"));
    assert_in_range(sim_now_us(w->sim) - start_us, SECOND_US, SECOND_US * 3 / 2);
    start_us = sim_now_us(w->sim);
    ask(w, 0, "set statement_timeout = 50; " NAMES, "57014");
    assert_in_range(sim_now_us(w->sim) - start_us, 0, SECOND_US / 2);
}

SCENARIO(bad_answers)
{
    replace_handler(&w->members[2], answer_at_random);
    for (int i = 0; i < 100; i++) {
        ask(w, 0, "select *, pg_blocking_pids(pid) from pg_locks", "C SELECT");
        ask(w, 0, "table pg_stat_activity", "C SELECT");
    }
}

SCENARIO(late_cancel)
{
    sim_link_latency(w->members[1].machine, w->members[2].machine, 3 * SECOND_US, 3 * SECOND_US);
    wire_client_cancel(&w->clients[2], hosts[1], SQL_PORT, 0);
    assert_st_ok(env_sleep_us(w->env, 2 * SECOND_US));
    ask(w, 2, "select pg_sleep(5)", "C SELECT 1");
}

SCENARIO(missed_session)
{
    ask(w, 0, "create database d", "C CREATE");
    connect_to(w, 2, "d");
    replace_handler(&w->members[2], never_answer);
    ask(w, 0, "drop database d", "C DROP");
    assert_true(has(w, "locks of node 3"));
    ask(w, 2, "select 1", "57P01");
}

SCENARIO(partition)
{
    char sql[64];

    sim_link_cut(w->members[2].machine, w->members[1].machine, true);
    ask(w, 1, NAMES, "D n1,n2\n");
    assert_true(has(w, "locks of node 3"));
    snprintf(sql, sizeof sql, "select pg_cancel_backend(%u)", w->clients[2].process_id);
    ask(w, 1, sql, "D f");
    assert_true(has(w, "locks of node 3"));
    sim_heal(w->sim);
    await(w, 1, NAMES, "D n1,n2,n3\n");
}

static void crash_and_restart(struct sim *sim, void *member)
{
    (void)sim;
    sim_crash(((struct member *)member)->machine, SIM_KILL);
    sim_restart(((struct member *)member)->machine);
}

SCENARIO(restart)
{
    uint32_t before = w->clients[2].process_id;

    w->members[2].node = NULL;
    sim_after_us(w->sim, 0, crash_and_restart, &w->members[2]);
    while (!serves(&w->members[2]))
        ask(w, 1, NAMES, "D n1,n2\n");
    connect_to(w, 2, "postgres");
    assert_int_not_equal(w->clients[2].process_id, before);
    await(w, 1, NAMES, "D n1,n2,n3\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("the process ids of all nodes are disjoint, positive and name their node", ids),
        T("the holder of a row blocks its waiters, whatever their nodes", blockers),
        T("an earlier waiter blocks a session, whatever their nodes", earlier_waiters),
        T("signals and cancel requests reach another node, a wrong key does nothing", signals),
        T("a cancel does not undo a termination", cancel_and_terminate),
        T("a session of another node keeps its database in use", database_in_use),
        T("silent nodes cost a statement one wait, which can be cancelled", silence),
        T("malformed answers fail no query", bad_answers),
        T("a cancel that arrives late spares the next statement", late_cancel),
        T("a session that DROP DATABASE could not see ends afterwards", missed_session),
        T("a node behind a partition is left out until the partition heals", partition),
        T("a restarted node is listed again, with other process ids", restart),
    };

    return cmocka_run_group_tests_name("session peers", tests, NULL, NULL);
}
