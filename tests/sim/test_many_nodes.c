/* Transactions involve only the nodes that they need (docs/design/06-transactions.md), below and
 * above the cluster size at which gateways stop polling clocks and reporting to all nodes. */
#include "tests/sim/same_rows.h"

#include "cluster/membership.h"
#include "cluster/ranges.h"
#include "cluster/settings.h"
#include "control/split.h"
#include "control/tables.h"
#include "kv/row_cache.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/kv_store.h"
#include "range/replica/store.h"
#include "range/system_keys.h"

enum {
    MS = 1000,
    SECOND_US = 1000 * MS,
    NODES_MAX = 100,
    PROMPT_US = 100 * MS, /* below every timeout for a node that does not respond */
};

struct world {
    struct topology     topology;
    struct buf          report;
    struct arena       *arena;
    struct lab         *lab;
    size_t              count;
    struct lab_session *sessions[NODES_MAX + 1];
    bool                is_frozen[NODES_MAX + 1];
    slice               t, u; /* the first keys of two tables, each in its own range */
};

static struct node *node_at(const struct world *w, size_t number)
{
    return lab_node(w->lab, number);
}

static const char *must(struct world *w, size_t number, const char *sql)
{
    return must_answer(w->sessions[number], sql);
}

static void promptly(struct world *w, size_t number, const char *sql)
{
    uint64_t from_us = sim_now_us(lab_sim(w->lab)), us;

    must(w, number, sql);
    us = sim_now_us(lab_sim(w->lab)) - from_us;
    if (us >= PROMPT_US)
        fail_msg("%s took %llu us at machine %zu", sql, (unsigned long long)us, number);
}

/* ---- ranges ---- */

struct change {
    struct node     *node;
    struct arena    *arena;
    const char      *table;
    slice            key;
    uint64_t         avoided; /* a node that must not get the lease */
    enum status_code result;
};

static void split_main(UNUSED struct env *env, void *arg)
{
    struct change *c = arg;
    uint64_t       id;
    slice          end;
    status         st;

    if (c->table != NULL)
        assert_st_ok(tables_find_newest(node_catalog(c->node), c->arena, c->table, &c->key, &end));
    st = split_at(node_control(c->node), c->key, &id);
    c->result = status_code(st);
    st_clear(st);
}

static struct change split(struct world *w, const char *table, slice key)
{
    struct change c = {.node = node_at(w, 1), .arena = w->arena, .table = table, .key = key};

    lab_run(w->lab, 1, split_main, &c);
    lab_pass(w->lab, PROMPT_US);
    return c;
}

static size_t leaseholder_of(const struct world *w, slice key)
{
    struct range_info r;

    for (size_t i = 1; i <= w->count; i++) {
        if (!w->is_frozen[i] && store_range_of(node_store(node_at(w, i)), key, &r) && r.leaseholder)
            return i;
    }
    fail_msg("%s has no leaseholder", key_print(w->arena, key));
    return 0;
}

static void transfer_main(UNUSED struct env *env, void *arg)
{
    const struct change       *c = arg;
    struct range_info          r;
    const struct replica_desc *to;

    assert_true(store_range_of(node_store(c->node), c->key, &r));
    for (to = r.desc->replicas; to->node_id == node_id(c->node) || to->node_id == c->avoided;)
        to++;
    assert_st_ok(store_transfer_lease(node_store(c->node), r.desc->id, to->node_id));
}

static void transfer(struct world *w, slice key, uint64_t avoided)
{
    size_t from = leaseholder_of(w, key);

    lab_run(w->lab, from, transfer_main,
            &(struct change){.node = node_at(w, from), .key = key, .avoided = avoided});
}

/* The next machine after `after` that has no replica, and so exchanges no heartbeats. */
static size_t next_gateway(const struct world *w, size_t after)
{
    for (size_t i = after + 1; i <= w->count; i++) {
        SCOPED(buf) struct buf position = {0};
        struct range_info      r;

        if (!store_next_range(node_store(node_at(w, i)), &position, &r))
            return i;
    }
    fail_msg("too few nodes are without replicas");
    return 0;
}

struct setting_change {
    struct node *node;
    const char  *name, *value;
};

static void set_main(UNUSED struct env *env, void *arg)
{
    const struct setting_change *c = arg;

    assert_st_ok(
        cluster_change_setting(node_cluster(c->node), node_txns(c->node), c->name, c->value));
}

static void set(struct world *w, const char *name, const char *value)
{
    lab_run(w->lab, 1, set_main, &(struct setting_change){node_at(w, 1), name, value});
}

static void open_world(struct world *w, size_t count)
{
    *w = (struct world){.topology = topology_even(1, count, (struct topology_link){0}),
                        .arena = arena_new(NULL, NULL),
                        .count = count};
    w->lab = lab_open(
        &(struct simulation_options){
            .seed = test_seed(1), .topology = &w->topology, .workers = 2, .default_knobs = true},
        &w->report);
    lab_verify_every(w->lab, PROMPT_US);
    set(w, "range.balance", "0"); /* automatic moves would change the counts */
    set(w, "range.follow_clients", "0");
    for (size_t i = 1; i <= count; i++) {
        w->sessions[i] = lab_session(w->lab, i);
        must(w, i, "set linera.shipping = off");
    }
    must(w, 1,
         "create table t (k int primary key, v int); insert into t values (1, 0), (2, 0);"
         "create table u (k serial primary key, v int); insert into u (v) values (0)");
    w->t = split(w, "t", SLICE_EMPTY).key;
    w->u = split(w, "u", SLICE_EMPTY).key;
    lab_pass(w->lab, 3 * SECOND_US);
}

static void close_world(struct world *w)
{
    if (!lab_close(w->lab))
        fail_msg("%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
    arena_free(w->arena);
}

/* ---- counts ---- */

struct calls {
    uint64_t announcements, probes;
};

static const struct kv_store *store_at(const struct world *w, size_t number)
{
    return gateway_store(node_kv(node_at(w, number)));
}

static struct calls calls_since(const struct world *w, struct calls before)
{
    struct calls sum = {0};

    for (size_t i = 1; i <= w->count; i++) {
        sum.announcements += metric_get(&store_at(w, i)->calls.announcements);
        sum.probes += metric_get(&store_at(w, i)->calls.probes);
    }
    return (struct calls){sum.announcements - before.announcements, sum.probes - before.probes};
}

/* The gateways whose reports have reached the machine in the last second. */
static size_t reporters_at(const struct world *w, size_t number)
{
    const struct kv_store *store = store_at(w, number);
    size_t                 count = 0;
    uint64_t               node;
    void                  *g;

    for (size_t at = 0; umap_next(&store->gateways, &at, &node, &g);)
        count += env_mono_us(store->env) - ((struct remote_gateway *)g)->reported_us < SECOND_US;
    return count;
}

static void check_announcements(struct world *w, size_t holder, size_t other)
{
    struct calls before = calls_since(w, (struct calls){0});

    must(w, holder, "begin; update t set v = v + 1 where k = 1");
    must(w, other, "begin; update u set v = v + 1 where k = 1");
    transfer(w, w->t, 0);
    lab_pass(w->lab, PROMPT_US);
    assert_int_equal(calls_since(w, before).announcements, 3); /* two replicas and the holder */
    w->t = key_next(w->arena, w->t);
    assert_int_equal(split(w, NULL, w->t).result, ST_SUCCESS);
    assert_int_equal(calls_since(w, before).announcements, 4);
    transfer(w, w->t, 0);
    must(w, other, "commit");
    assert_string_equal(
        lab_sql(w->sessions[other], "select from t where k = 1 for update nowait").sqlstate,
        "55P03");
    must(w, holder, "commit");
}

static void check_deadlock(struct world *w, size_t a, size_t b)
{
    struct calls before = calls_since(w, (struct calls){0});
    size_t       winner, victim;

    if (leaseholder_of(w, w->t) == leaseholder_of(w, w->u))
        transfer(w, w->u, 0);
    must(w, a, "begin; select from t where k = 1 for update");
    must(w, b, "begin; select from u where k = 1 for update");
    lab_send(w->sessions[a], "select from u where k = 1 for update");
    lab_send(w->sessions[b], "select from t where k = 1 for update");
    for (int ms = 0;
         ms < 1100 && lab_receive(w->sessions[a]) == NULL && lab_receive(w->sessions[b]) == NULL;
         ms++)
        lab_pass(w->lab, MS);
    /* The victim is retried automatically, and then waits for the winner. */
    winner = lab_receive(w->sessions[a]) != NULL ? a : b;
    victim = a + b - winner;
    assert_non_null(lab_receive(w->sessions[winner]));
    assert_null(lab_receive(w->sessions[victim]));
    must(w, winner, "table t; commit");
    lab_pass(w->lab, PROMPT_US);
    assert_non_null(lab_receive(w->sessions[victim]));
    must(w, victim, "rollback");
    /* Each store asks both gateways, and the other store twice. */
    assert_in_range(calls_since(w, before).probes, 4, 8);
}

/* An old snapshot is reported even to the stores that it has not used. */
static void check_reports(struct world *w, size_t reader, size_t idle)
{
    lab_pass(w->lab, 3 * SECOND_US);
    assert_int_equal(reporters_at(w, idle), w->count > 32 ? 0 : w->count - 1);
    must(w, reader, "begin isolation level repeatable read; table t");
    lab_pass(w->lab, 2 * SECOND_US);
    assert_true(hlc_wall_us(remote_owners_oldest_read(store_at(w, idle))) <
                env_wall_us(store_at(w, idle)->env) - SECOND_US);
    must(w, reader, "commit");
}

/* ---- a frozen node ---- */

static void freeze_until_suspected(struct world *w, size_t frozen)
{
    uint64_t            until_us = sim_now_us(lab_sim(w->lab)) + 30 * SECOND_US;
    struct cluster_node n;

    sim_pause(lab_machine(w->lab, frozen), 600 * SECOND_US);
    w->is_frozen[frozen] = true;
    for (size_t i = 1; i <= w->count; i++) {
        while (!w->is_frozen[i] &&
               cluster_node(node_cluster(node_at(w, i)), lab_node_id(w->lab, frozen), &n) &&
               n.live) {
            assert_true(sim_now_us(lab_sim(w->lab)) < until_us);
            lab_pass(w->lab, 50 * MS);
        }
    }
}

static void run_all_kinds(struct world *w, size_t number)
{
    promptly(w, number, "update t set v = v + 1 where k = 2");
    promptly(w, number, "begin isolation level repeatable read; table t; table u; commit");
    promptly(w, number, "insert into u (v) values (1); update t set v = v + 1 where k = 2");
    promptly(w, number, "select pg_advisory_xact_lock(1); notify c");
}

/* The frozen node has cached table locks, a listener, and a lease to which other nodes have cached
 * routes. Half of the nodes have no routes. */
static void check_frozen(struct world *w, size_t holder)
{
    size_t frozen = leaseholder_of(w, w->t);

    for (size_t i = 1; i <= w->count; i += 2)
        must(w, i, "table t");
    must(w, frozen, "listen c; table t; table u");
    must(w, holder, "begin; update t set v = v + 1 where k = 1");
    freeze_until_suspected(w, frozen);
    promptly(w, holder, "commit");
    for (size_t i = 1; i <= w->count; i++) {
        if (i != frozen)
            run_all_kinds(w, i);
    }
    promptly(w, holder, "alter table t add column more int");
    transfer(w, w->t, lab_node_id(w->lab, frozen));
    run_all_kinds(w, holder);
}

/* With a silent replica, an announcement goes to all nodes. */
static void check_frozen_gateway(struct world *w, size_t frozen, size_t writer,
                                 uint64_t silent_replica)
{
    freeze_until_suspected(w, frozen);
    transfer(w, w->t, silent_replica);
    promptly(w, writer, "update t set v = v + 1 where k = 2");
}

static void check_cluster(size_t count)
{
    struct world w;
    size_t       a, b;
    uint64_t     frozen;

    open_world(&w, count);
    a = next_gateway(&w, 0);
    b = next_gateway(&w, a);
    check_announcements(&w, a, b);
    check_deadlock(&w, a, b);
    check_reports(&w, a, b);
    frozen = lab_node_id(w.lab, leaseholder_of(&w, w.t));
    check_frozen(&w, a);
    check_frozen_gateway(&w, b, a, frozen);
    close_world(&w);
}

static void twelve_nodes(UNUSED void **state)
{
    check_cluster(12);
}

static void forty_nodes(UNUSED void **state)
{
    const char *nodes = getenv("LINERA_NODES");

    check_cluster(nodes != NULL ? MIN((size_t)atoi(nodes), (size_t)NODES_MAX) : 40);
}

static void temporary_tables_end_with_their_node(UNUSED void **state)
{
    struct world w;
    size_t       live, dead;

    open_world(&w, 5);
    live = next_gateway(&w, 0);
    dead = next_gateway(&w, live);
    must(&w, live, "create temporary table kept (k int)");
    must(&w, dead, "create temporary table orphan (k int)");
    lab_kill(w.lab, dead);
    lab_pass(w.lab, 90 * SECOND_US);
    assert_string_equal(
        must(&w, 1,
             "select string_agg(relname, ' ') from pg_class where relname in ('kept', 'orphan')"),
        "kept");
    close_world(&w);
}

/* ---- many leases ---- */

enum { LEASES = 50000, LEASES_PER_MS = 50, UNUSED_STORAGE = 1 << 30 };

struct burst {
    const struct kv_store *store;
    size_t                 most_fibers;
};

/* Announce leases of unused keys in scattered order, as if the store had won their elections. */
static void burst_main(struct env *env, void *arg)
{
    struct burst                   *b = arg;
    const struct replicator_events *events = &b->store->evaluator->events;

    for (size_t i = 0; i < 2 * LEASES; i++) {
        SCOPED(buf) struct buf start = {0}, end = {0};
        uint64_t               id = UNUSED_STORAGE + i * 7919 % LEASES;
        struct lease_event     e = {.range_id = id, .term = 3, .previous_term = 2};

        key_append_table(&start, id);
        key_append_table(&end, id + 1);
        e.start = buf_slice(&start);
        e.end = buf_slice(&end);
        (i < LEASES ? events->lease_begins : events->lease_ends)(events->ctx, &e);
        b->most_fibers = MAX(b->most_fibers, b->store->background.count);
        if (i % LEASES_PER_MS == 0)
            assert_st_ok(env_sleep_us(env, MS));
    }
}

static void leases_share_rounds(UNUSED void **state)
{
    struct world w;
    struct burst b = {0};
    size_t       number;

    open_world(&w, 12);
    number = next_gateway(&w, 0);
    b.store = store_at(&w, number);
    sim_pause(lab_machine(w.lab, next_gateway(&w, number)),
              2 * SECOND_US); /* prolongs each round */
    lab_run(w.lab, number, burst_main, &b);
    assert_int_equal(b.store->collecting, 0);
    assert_in_range(b.most_fibers, 1, 20);
    assert_in_range(metric_get(&b.store->calls.announcements), w.count - 1, LEASES / 50);
    close_world(&w);
}

/* ---- the system keys ---- */

static void system_keys_split(UNUSED void **state)
{
    struct world w;

    open_world(&w, 5);
    must(&w, 4, "select pg_advisory_lock(7); listen c");
    for (enum system_section s = SECTION_SEQUENCES; s < SYSTEM_SECTION_COUNT; s++) {
        assert_int_equal(split(&w, NULL, system_section_span(s).start).result, ST_SUCCESS);
        transfer(&w, system_section_span(s).start, 0);
        lab_pass(w.lab, PROMPT_US);
    }
    assert_string_equal(must(&w, 5, "select pg_try_advisory_lock(7)"), "f");
    for (size_t i = 1; i <= w.count; i++)
        run_all_kinds(&w, i);
    assert_string_equal(must(&w, 2, "select max(k) from u"), "6");
    must(&w, 3, "create index concurrently on u (v)");
    must(&w, 3, "alter table u add column more int default 5");
    assert_string_equal(must(&w, 5, "select sum(more) from u where v = 1"), "25");
    assert_string_equal(must(&w, 4, "select pg_advisory_unlock(7)"), "t");
    close_world(&w);
}

/* The locks stay in the left half, whose lease is not announced. */
static void idle_locks_outlast_splits(UNUSED void **state)
{
    struct world w;

    open_world(&w, 5);
    for (size_t i = 1; i <= w.count; i++)
        must(&w, i, "select pg_advisory_lock_shared(i) from generate_series(1, 200) i");
    for (enum system_section s = SECTION_SETTINGS; s > SECTION_ADVISORY_LOCKS; s--) {
        assert_int_equal(split(&w, NULL, system_section_span(s).start).result, ST_SUCCESS);
        lab_pass(w.lab, 5000 * MS);
    }
    for (size_t i = 1; i <= w.count; i++)
        assert_string_equal(must(&w, i, "select pg_advisory_unlock_shared(200)"), "t");
    close_world(&w);
}

static void system_keys_split_by_load(UNUSED void **state)
{
    slice             boundary = system_section_span(SECTION_NOTIFICATIONS).start;
    struct world      w;
    struct range_info r;
    unsigned          rounds = 0;

    open_world(&w, 3);
    set(&w, "range.busy_cpu_us", "1");
    set(&w, "range.split_by_load", "2");
    do {
        assert_true(++rounds < 5000);
        must(&w, 2, "select pg_advisory_xact_lock(i) from generate_series(1, 5) i");
        must(&w, 3, "notify c");
        lab_pass(w.lab, 10 * MS);
        assert_true(store_range_of(node_store(node_at(&w, 1)), boundary, &r));
    } while (!slice_eq(r.desc->start, boundary));
    close_world(&w);
}

/* ---- row caches ---- */

/* All nodes read concurrently, 20 times a second. */
static void read_everywhere(struct world *w, unsigned rounds, const char *expected)
{
    for (unsigned round = 0; round < rounds; round++) {
        for (size_t i = 1; i <= w->count; i++)
            lab_send(w->sessions[i], "begin; select v from t where k = 1; commit");
        lab_pass(w->lab, 50 * MS);
        for (size_t i = 1; i <= w->count; i++) {
            while (lab_receive(w->sessions[i]) == NULL)
                lab_pass(w->lab, MS);
            assert_string_equal(lab_receive(w->sessions[i])->value, expected);
        }
    }
}

static uint64_t cached_reads(const struct world *w)
{
    uint64_t sum = 0;

    for (size_t i = 1; i <= w->count; i++)
        sum += kv_row_cache_reads(node_kv(node_at(w, i)));
    return sum;
}

static size_t follower_of(const struct world *w, slice key, size_t leaseholder)
{
    struct range_info r;
    size_t            number = 1;

    while (number == leaseholder || !store_range_of(node_store(node_at(w, number)), key, &r))
        number++;
    return number;
}

static void small_table_is_cached(UNUSED void **state)
{
    enum { NODES = 12, ROUNDS = 20 };
    struct world w;
    size_t       gateway, other, victim, follower;
    uint64_t     before;

    open_world(&w, NODES);
    gateway = next_gateway(&w, 0);
    other = next_gateway(&w, gateway);
    read_everywhere(&w, 8 * ROUNDS, "0");
    before = cached_reads(&w);
    read_everywhere(&w, ROUNDS, "0");
    assert_int_equal(cached_reads(&w) - before, (NODES - 1) * ROUNDS);
    promptly(&w, gateway, "update t set v = 1 where k = 1");
    read_everywhere(&w, ROUNDS, "1");

    /* Only the cached table waits for the cache leases of a failed leaseholder. */
    victim = leaseholder_of(&w, w.t);
    follower = follower_of(&w, w.u, victim);
    assert_true(lab_gather_leases(w.lab, victim));
    lab_pass(w.lab, PROMPT_US);
    lab_kill(w.lab, victim);
    assert_in_range(lab_sql(w.sessions[follower], "update u set v = 1").us, 1, 300 * MS);
    must(&w, follower, "update t set v = 2 where k = 1");
    assert_string_equal(must(&w, other, "select v from t where k = 1"), "2");
    close_world(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("12 nodes: only the nodes involved are called, and a frozen one delays nobody",
          twelve_nodes),
        T("40 nodes: the same counts and latencies, and idle gateways send no reports",
          forty_nodes),
        T("a node without replicas keeps its temporary tables, and a dead one loses them",
          temporary_tables_end_with_their_node),
        T("50,000 leases that begin within a second share a few fibers and calls",
          leases_share_rounds),
        T("sequences, jobs, advisory locks and notifications work in ranges of their own",
          system_keys_split),
        T("idle sessions keep their advisory locks when the range splits",
          idle_locks_outlast_splits),
        T("busy advisory locks and notifications are split automatically",
          system_keys_split_by_load),
        T("all nodes cache a small table, and other tables still fail over promptly",
          small_table_is_cached),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
