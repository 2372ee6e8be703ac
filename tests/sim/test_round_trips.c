/* Round trips between regions, counted on whole nodes (docs/design/07-gateways.md). Three regions
 * have two nodes each, and all regions are equally far apart. Machine 1 leads the tables. */
#include "tests/sim/cluster_seeds.h"

#include "range/keys.h"
#include "range/replica/store.h"
#include "simulation/pg_client.h"
#include "txn/commit_token.h"
#include "tests/common/lab.h"

enum { MS = 1000, SECOND_US = 1000 * MS, MACHINES = 6, RTT_US = 100 * MS, WARM = 4, RUNS = 5 };

struct world {
    struct topology     topology;
    struct buf          report;
    struct lab         *lab;
    struct lab_session *sessions[MACHINES + 1];
    unsigned            serial; /* for # in a statement */
};

static bool is_in_first_region(size_t machine)
{
    return machine % 3 == 1;
}

static struct lab_answer must(struct world *w, size_t machine, const char *sql)
{
    const char       *mark = strchr(sql, '#');
    char              text[300];
    struct lab_answer a;

    if (mark != NULL) {
        snprintf(text, sizeof text, "%.*s%u%s", (int)(mark - sql), sql, ++w->serial, mark + 1);
        sql = text;
    }
    a = lab_sql(w->sessions[machine], sql);
    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a;
}

/* ---- leases ---- */

struct move {
    struct store *store;
    slice         key;
    uint64_t      to; /* 0: split there */
};

static void move_main(struct env *env, void *arg)
{
    enum { NEW_RANGE = 1000 };
    const struct move *m = arg;
    struct range_info  r;

    (void)env;
    if (!store_range_of(m->store, m->key, &r) || r.raft.role != RAFT_LEADER)
        return;
    if (m->to == 0)
        assert_st_ok(store_split(m->store, r.desc->id, m->key, NEW_RANGE));
    else
        st_clear(store_transfer_lease(m->store, r.desc->id, m->to));
}

static void move(struct world *w, slice key, uint64_t to)
{
    for (size_t i = 1; i <= MACHINES; i++)
        lab_run(w->lab, i, move_main, &(struct move){node_store(lab_node(w->lab, i)), key, to});
}

static bool has_replica(const struct world *w, size_t machine, slice key, bool leads)
{
    struct range_info r;

    return store_range_of(node_store(lab_node(w->lab, machine)), key, &r) &&
           (!leads || r.raft.role == RAFT_LEADER);
}

/* Give the lease to a node in the machine's region. Returns that node's machine. */
static size_t lead(struct world *w, slice key, size_t machine)
{
    machine += has_replica(w, machine, key, false) ? 0 : 3;
    for (int i = 0; i < 10 && !has_replica(w, machine, key, true); i++) {
        move(w, key, lab_node_id(w->lab, machine));
        lab_pass(w->lab, SECOND_US);
    }
    assert_true(has_replica(w, machine, key, true));
    return machine;
}

static void open_lab(struct world *w, uint64_t seed, uint32_t bugs)
{
    *w = (struct world){.topology =
                            topology_even(3, 2, (struct topology_link){.round_trip_us = RTT_US})};
    w->lab = lab_open(&(struct simulation_options){.seed = seed,
                                                   .bugs = bugs,
                                                   .topology = &w->topology,
                                                   .trace = getenv("LINERA_TRACE") ? trace : NULL},
                      &w->report);
    for (size_t i = 1; i <= MACHINES; i++)
        w->sessions[i] = lab_session(w->lab, i);
}

static void open_world(struct world *w, size_t catalog_at, uint64_t seed, uint32_t bugs)
{
    open_lab(w, seed, bugs);
    must(w, 1,
         "create table t (k int primary key, v int);"
         "create table u (k int primary key, name text unique, v int); create index on u (v);"
         "create sequence s cache 100; create table c (k int default nextval('s') primary key);"
         "insert into t select i, 0 from generate_series(-100, 0) i;"
         "insert into u select i, 'n' || i, i / 4 from generate_series(-1000, -1) i");
    move(w, SLICE_LIT("\005"), 0);
    lab_pass(w->lab, 2 * SECOND_US);
    (void)lead(w, SLICE_LIT("\005"), 2);
    for (size_t i = 1; i <= MACHINES;
         i++) /* routes from before the ranges had their replicas end */
        must(w, i, "select from u");
    (void)lead(w, SLICE_LIT("\005"), 1);
    (void)lead(w, SLICE_LIT("\004"), catalog_at);
    lab_pass(w->lab, 3 * SECOND_US);
}

static void heal(struct sim *s, void *lab)
{
    (void)s;
    lab_heal(lab);
}

static void close_world(struct world *w)
{
    if (!lab_close(w->lab))
        fail_msg("%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
}

/* ---- counting ---- */

/* The most of several runs on a warm connection, with pauses of any length between them. */
static unsigned count_round_trips(struct world *w, size_t machine, const char *sql)
{
    unsigned most = 0;

    for (int i = 0; i < WARM; i++)
        must(w, machine, sql);
    for (uint64_t i = 0; i < RUNS; i++) {
        lab_pass(w->lab, i * i * 130 * MS);
        most = MAX(most, must(w, machine, sql).round_trips);
    }
    return most;
}

struct expected {
    const char *sql;       /* # stands for a new number */
    unsigned    near, far; /* in the region of the tables' leaseholder, and elsewhere */
};

static void expect(struct world *w, const struct expected *all, size_t count)
{
    bool is_wrong = false;

    for (const struct expected *e = all; e < all + count; e++) {
        for (size_t machine = 1; machine <= MACHINES; machine++) {
            unsigned wanted = is_in_first_region(machine) ? e->near : e->far;
            unsigned got = count_round_trips(w, machine, e->sql);

            if (got != wanted)
                print_error("machine %zu: %s: %u round trips, expected %u\n", machine, e->sql, got,
                            wanted);
            is_wrong |= got != wanted;
        }
    }
    assert_false(is_wrong);
}

static void statements(size_t catalog_at)
{
    static const struct expected all[] = {
        {"select v from t as of system time follower_read_timestamp() where k = -1", 0, 0},
        {"select v from t where k = -1", 0, 1},
        {"select v from t where k = #", 0, 1},
        {"select sum(v) from t", 0, 1},
        {"select * from u where name = 'n-7'", 0, 1},
        {"select * from u where v = -7 order by k desc limit 3", 0, 1},
        {"update t set v = v + 1 where k = -2", 1, 2},
        {"insert into t values (#, 0)", 1, 2},
        {"insert into t values (-3, 0) on conflict (k) do update set v = t.v + 1", 1, 2},
        {"insert into u select n, n::text, n from (values (#)) x (n)", 1, 2},
        {"insert into c default values", 1, 2},
        {"select nextval('s')", 0, 0},
    };
    struct world w;

    open_world(&w, catalog_at, 1, 0);
    expect(&w, all, ARRAY_LEN(all));
    close_world(&w);
}

static void catalog_is_near(void **state)
{
    (void)state;
    statements(1);
}

static void catalog_is_far(void **state)
{
    (void)state;
    statements(2);
}

struct driver {
    const char *host;
    bool        prepares;
    unsigned    on_time; /* warm runs that took two round trips */
};

enum { DRIVER_RUNS = 200 };

static void driver_main(struct env *env, void *arg)
{
    static const char sql[] = "update t set v = v + 1 where k = -4";
    struct driver    *d = arg;
    struct pg_client *pg;

    assert_st_ok(pg_connect(env, d->host, 5432, 10 * SECOND_US, &pg));
    for (int i = 0; i < WARM + DRIVER_RUNS; i++) {
        uint64_t from_us = env_mono_us(env), us;

        assert_st_ok(d->prepares ? pg_execute_prepared(pg, sql) : pg_execute(pg, sql, NULL, 0));
        assert_null(pg_sqlstate(pg));
        us = env_mono_us(env) - from_us;
        assert_true(us >= 2 * RTT_US);
        d->on_time += i >= WARM && us <= 2 * RTT_US + RTT_US / 4;
    }
    pg_close(pg);
}

static void other_ways(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 1, 1, 0);
    for (int i = 0; i < 2; i++) {
        struct driver d = {.host = sim_node_name(lab_machine(w.lab, 3)), .prepares = i};

        lab_run(w.lab, 3, driver_main, &d);
        /* About one run in forty takes two more, so a single run says little. */
        assert_in_range(d.on_time, DRIVER_RUNS * 9 / 10, DRIVER_RUNS);
    }
    for (size_t machine = 2; machine <= 4; machine++) {
        must(&w, machine, "set default_transaction_isolation = 'read committed'");
        assert_int_equal(count_round_trips(&w, machine, "update t set v = v + 1 where k = -5"),
                         is_in_first_region(machine) ? 1 : 2);
    }
    close_world(&w);
}

/* A new connection and its first statement, after the node has been idle. */
static void logins(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 2, 1, 0);
    must(&w, 1, "alter role postgres set work_mem = '5MB'");
    lab_pass(w.lab, 20 * SECOND_US);
    for (size_t machine = 1; machine <= MACHINES; machine++) {
        uint64_t from_us = sim_now_us(lab_sim(w.lab));

        w.sessions[machine] = lab_session(w.lab, machine);
        must(&w, machine, "select count(*) from pg_class");
        assert_in_range(sim_now_us(lab_sim(w.lab)) - from_us, 0, RTT_US / 4);
    }
    close_world(&w);
}

static void explain_counts(void **state)
{
    static const char explain[] = "explain (analyze, format json) select v from t where k = -1";
    struct world      w;

    (void)state;
    open_world(&w, 2, 1, 0);
    for (size_t machine = 3; machine <= 4; machine++) {
        const char *wanted = is_in_first_region(machine) ? "\"Round Trips Between Regions\": 0"
                                                         : "\"Round Trips Between Regions\": 1";

        for (int i = 0; i < WARM; i++)
            must(&w, machine, explain);
        assert_non_null(strstr(must(&w, machine, explain).value, wanted));
    }
    close_world(&w);
}

/* A message from the writer's region would arrive after the next statement. */
static void locks_end_with_commit(UNUSED void **state)
{
    struct world w;

    open_world(&w, 1, 1, 0);
    for (int i = 0; i < WARM; i++) {
        must(&w, 2, "begin isolation level read committed");
        must(&w, 2, "savepoint s");
        must(&w, 2, "update t set v = v + 1 where k = -1");
        must(&w, 2, "commit");
        must(&w, 1, "select from t where k = -1 for update nowait");
    }
    close_world(&w);
}

/* ---- GLOBAL tables ---- */

static void open_global(struct world *w, uint64_t seed)
{
    open_lab(w, seed, 0);
    must(w, 1, "alter database postgres set primary region a");
    must(w, 1, "alter database postgres add region b");
    must(w, 1, "alter database postgres add region c");
    must(w, 1, "alter database postgres survive region failure");
    must(w, 1,
         "create table g (k int primary key, name text unique, v int) locality global;"
         "insert into g select i, i, 0 from generate_series(1, 50) i;"
         "create table h (k int primary key); insert into h values (1)");
    lab_pass(w->lab, 20 * SECOND_US);
}

static void global_reads(void **state)
{
    static const struct expected all[] = {
        {"select v from g where k = 1", 0, 0},
        {"select v from g where name = '7'", 0, 0},
        {"select sum(v) from g where k in (1, 5, 99)", 0, 0},
        {"select k from g order by k desc limit 1", 0, 0},
        {"begin; select count(*) from g x join g y using (name); commit", 0, 0},
        {"update g set v = v + 1 where k = 2", 2, 3},
    };
    struct world w;

    (void)state;
    open_global(&w, 1);
    expect(&w, all, ARRAY_LEN(all));
    must(&w, 1, "alter table h set locality global");
    expect(&w, &(struct expected){"table h", 0, 0}, 1);
    must(&w, 1, "alter table h set locality regional by table");
    expect(&w, &(struct expected){"table h", 0, 1}, 1);
    assert_int_equal(count_round_trips(&w, 1, "update h set k = k"),
                     1); /* no read lease is left to invalidate */
    close_world(&w);
}

/* The rollback has released the lock that a long read lease needs, along with the change. */
static void global_undone(void **state)
{
    struct world w;

    (void)state;
    open_global(&w, 1);
    must(&w, 2, "begin; table h; savepoint s; alter table h set locality global; rollback to s");
    assert_int_not_equal(count_round_trips(&w, 2, "table h"), 0);
    close_world(&w);
}

/* Each region in turn is cut off while it has read leases. It must fail, or wait until it is
 * back. */
static void global_cut_off(void **state)
{
    struct world w;

    (void)state;
    open_global(&w, 2);
    for (size_t lost = 1; lost <= 3; lost++) {
        struct lab_answer a;
        char              wanted[20];

        for (size_t machine = 1; machine <= MACHINES; machine++)
            assert_int_equal(count_round_trips(&w, machine, "select v from g where k = 1"), 0);
        lab_cut_region(w.lab, lost - 1);
        for (int tries = 0;; tries++) {
            a = lab_sql(w.sessions[lost % 3 + 1], "update g set v = v + 1 where k = 1 returning v");
            if (strcmp(a.sqlstate, "00000") == 0)
                break;
            assert_true(tries < 3);
        }
        snprintf(wanted, sizeof wanted, "%s", a.value);
        sim_after_us(lab_sim(w.lab), 2 * SECOND_US, heal, w.lab);
        for (size_t i = 0; i < MACHINES; i++) {
            a = must(&w, (lost - 1 + i) % MACHINES + 1, "select v from g where k = 1");
            assert_string_equal(a.value, wanted);
        }
        lab_pass(w.lab, 20 * SECOND_US);
    }
    close_world(&w);
}

/* ---- notifications ---- */

struct listener {
    struct world     *w;
    size_t            machine;
    const char       *sql;
    struct pg_client *pg;
    unsigned          heard;
};

static void listener_main(struct env *env, void *arg)
{
    struct listener *l = arg;

    if (l->pg == NULL)
        assert_st_ok(pg_connect(env, sim_node_name(lab_machine(l->w->lab, l->machine)), 5432,
                                10 * SECOND_US, &l->pg));
    if (l->sql == NULL) {
        pg_close(l->pg);
        return;
    }
    assert_st_ok(pg_query(l->pg, l->sql));
    assert_null(pg_sqlstate(l->pg));
    for (slice rest = pg_notifications(l->pg); rest.size > 0;
         rest = slice_from(rest, strlen(rest.data) + 1))
        l->heard++;
}

/* NULL: hang up. */
static void tell(struct listener *l, const char *sql)
{
    l->sql = sql;
    lab_run(l->w->lab, l->machine, listener_main, l);
}

/* Until every node has a census that lacks the channel. */
static void await_silence(struct world *w, const char *sql)
{
    for (int round = 0; round < 2; round++) {
        lab_pass(w->lab, round == 0 ? 10 * SECOND_US : SECOND_US);
        for (size_t machine = 1; machine <= MACHINES; machine++)
            must(w, machine, sql);
    }
    for (size_t machine = 1; machine <= MACHINES; machine++)
        assert_int_equal(must(w, machine, sql).round_trips, 0);
}

static void notifications(void **state)
{
    static const char write[] = "update t set v = 1 where k = -1; notify c, '#'";
    struct world      w;
    struct listener   l = {.w = &w, .machine = 3};

    (void)state;
    open_world(&w, 2, 1, 0);
    tell(&l, "listen other");
    await_silence(&w, "notify c");
    assert_int_equal(count_round_trips(&w, 1, write), 1);
    for (int round = 0; round < 2; round++) {
        l.heard = 0;
        tell(&l, "listen c");
        for (size_t machine = 1; machine <= MACHINES; machine++)
            must(&w, machine, round == 0 ? "notify c, '#'" : write);
        lab_pass(w.lab, SECOND_US);
        tell(&l, "unlisten c");
        assert_int_equal(l.heard, MACHINES);
        await_silence(&w, "notify c");
    }
    /* A node that was cut off has missed the recall. */
    l.heard = 0;
    lab_cut_region(w.lab, 0);
    lab_pass(w.lab, 3 * SECOND_US);
    tell(&l, "listen c");
    lab_heal(w.lab);
    must(&w, 1, "notify c");
    lab_pass(w.lab, SECOND_US);
    tell(&l, "select");
    assert_int_equal(l.heard, 1);
    assert_in_range(count_round_trips(&w, 6, "notify c"), 1, 3);
    tell(&l, NULL);
    close_world(&w);
}

/* ---- a remote session is lost around a commit that has used an early commit permit ---- */

enum fault { CUT_ANSWERS, CUT_REQUESTS, CUT_REGION, FREEZE, KILL, FAULT_COUNT };

struct strike {
    struct world *w;
    enum fault    fault;
    size_t        gateway, remote;
    bool          is_done;
};

static void strike(struct sim *s, void *arg)
{
    struct strike   *x = arg;
    struct sim_node *gateway = lab_machine(x->w->lab, x->gateway);
    struct sim_node *remote = lab_machine(x->w->lab, x->remote);

    if (x->fault == CUT_ANSWERS)
        sim_link_cut(remote, gateway, true);
    else if (x->fault == CUT_REQUESTS)
        sim_link_cut(gateway, remote, true);
    else if (x->fault == CUT_REGION)
        lab_cut_region(x->w->lab, 0);
    else if (x->fault == FREEZE)
        sim_pause(remote, sim_rand_below(s, 4 * SECOND_US));
    else
        lab_kill_region(x->w->lab, 0);
    x->is_done = true;
}

static struct {
    unsigned told, unknown;
} totals;

/* Whether the row has changed as often as the client was told. Each case has its own row. */
static bool is_told_truly(struct world *w, enum fault fault, size_t gateway)
{
    struct sim       *sim = lab_sim(w->lab);
    struct strike     x = {w, fault, gateway, lead(w, SLICE_LIT("\005"), 1), false};
    char              sql[80];
    bool              is_told;
    struct lab_answer a;

    w->sessions[gateway] = lab_session(w->lab, gateway);
    for (int i = 0; i < WARM; i++)
        must(w, gateway, "update t set v = v + 1 where k = -100");
    sim_after_us(sim, sim_rand_below(sim, 2 * RTT_US), strike, &x);
    sim_after_us(sim, 5 * SECOND_US, heal, w->lab);
    snprintf(sql, sizeof sql, "update t set v = v + 1 where k = -%d", fault + 1);
    a = lab_sql(w->sessions[gateway], sql);
    is_told = strcmp(a.sqlstate, "00000") == 0;
    if (!is_told && strcmp(a.sqlstate, "08007") != 0)
        fail_msg("fault %d: %s %s", fault, a.sqlstate, a.message);
    totals.told += is_told;
    totals.unknown += !is_told;
    lab_pass(w->lab, 9 * SECOND_US);
    assert_true(x.is_done);
    snprintf(sql, sizeof sql, "select v from t where k = -%d for update", fault + 1);
    a = must(w, gateway, sql);
    return strcmp(a.value, "1") == 0 || (!is_told && strcmp(a.value, "0") == 0);
}

static bool permit_fails(uint64_t seed, uint32_t bug)
{
    struct world w;
    bool         is_true = true;

    open_world(&w, 1 + seed % 3, seed, bug);
    for (int fault = 0; fault < FAULT_COUNT && is_true; fault++)
        is_true = is_told_truly(&w, (enum fault)fault, seed % 2 == 0 ? 2 : 6);
    close_world(&w);
    return !is_true;
}

static void lost_remote_sessions(void **state)
{
    unsigned long long from, to;

    (void)state;
    for (test_seed_range(&from, &to, 2); test_at_seed(from, to); from++) {
        if (permit_fails(from, 0))
            fail_seed(from, "%s", "a client was not told the truth");
    }
    printf("%u commits were reported, %u had no result\n", totals.told, totals.unknown);
}

static void planted(void **state)
{
    (void)state;
    test_notices(permit_fails, TOKEN_BUG_NO_PERMIT, "a commit permit that is not resolved", 100);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("reads and writes take the round trips that their rows need", catalog_is_near),
        T("they take no more when another region leads the catalog", catalog_is_far),
        T("writes take no more by the extended protocol, or at READ COMMITTED", other_ways),
        T("a login and a catalog lookup need no round trip", logins),
        T("EXPLAIN ANALYZE counts them", explain_counts),
        T("a commit in one range leaves no lock behind", locks_end_with_commit),
        T("GLOBAL tables are read without one, and written with one more", global_reads),
        T("a table is not GLOBAL after a rollback to a savepoint", global_undone),
        T("GLOBAL tables show no stale row in a region that is cut off", global_cut_off),
        T("NOTIFY takes none while nobody listens, and a new listener misses nothing",
          notifications),
        T("a remote write whose remote session is lost runs once, and is reported correctly",
          lost_remote_sessions),
        T("a planted bug is noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
