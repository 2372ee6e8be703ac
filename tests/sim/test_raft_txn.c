/* Transactions over replicated stores in the simulator: list-append and bank clients on four nodes,
 * with crashes, power losses, cut links, splits, merges, transfers of leases and replicas that
 * move. Every history must be serializable, or satisfy its isolation level. Further clients only
 * hold locks, which must exclude each other.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/common/lock_workload.h"
#include "tests/common/store_cluster.h"

#include "kv/store/inspect.h"

enum {
    NODES = 4,
    CLIENTS = 3, /* on each node */
    TXNS = 15,   /* of each client */
    MS = 1000,
};

struct world;

struct client {
    struct txn_client c;
    struct world     *w;
    int               done;
};

struct world {
    struct cluster       c;
    struct txn_workload  load;
    struct lock_workload locks;
    struct client        clients[NODES + 1][CLIENTS];
    struct kv           *kv[NODES + 1];
    struct txn_system   *txns[NODES + 1];
    bool                 started, finished, held_twice;
    bool                 has_eager_read_leases;
    bool                 is_calm; /* ranges change as planned, and nothing breaks */
    int                  faults_left;
    size_t               buffer_size; /* 1: every transaction is larger than its buffer */
    uint64_t             range_last;
    size_t               splits, merges, transfers, moves, crashes, checks_left;
};

/* The world that a fiber belongs to. Only one runs at a time. */
static struct world *world_of(const struct cluster_node *n)
{
    return CONTAINER_OF(n->c, struct world, c);
}

static bool all_done(const struct world *w)
{
    for (int n = 1; n <= NODES; n++) {
        for (int i = 0; i < CLIENTS; i++) {
            if (w->clients[n][i].done < TXNS)
                return false;
        }
    }
    return true;
}

/* ---- a node ---- */

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    for (size_t i = 0; i < NODES && i < max; i++)
        nodes[i] = i + 1;
    return NODES;
}

static void client_main(struct env *env, void *arg)
{
    struct client *c = arg;
    struct arena  *a = arena_new(env_heap(env), NULL);

    while (!c->w->started)
        st_clear(env_sleep_us(env, MS));
    for (; c->done < TXNS; c->done++) {
        workload_run(&c->c, a);
        arena_reset(a);
    }
    arena_free(a);
}

static void holder_main(struct env *env, void *arg)
{
    struct cluster_node *n = arg;
    struct world        *w = world_of(n);

    while (!w->started)
        st_clear(env_sleep_us(env, MS));
    while (w->faults_left > 0)
        lock_workload_run(&w->locks, env, w->txns[n->id]);
}

static void check_main(struct env *env, void *arg)
{
    struct cluster_node *n = arg;
    struct world        *w = world_of(n);
    struct txn_client    c = {&w->load, env, w->txns[n->id], false, false, 0};
    struct txn_stats     stats;
    status               st;

    while (!all_done(w) || w->faults_left > 0)
        st_clear(env_sleep_us(env, 10 * MS));
    while (!st_ok(st = workload_read_all(&c))) {
        assert_true(status_code(st) == ST_SERIALIZATION ||
                    status_code(st) == ST_CONNECTION_FAILURE);
        st_clear(st);
    }
    workload_audit(&c);
    st_clear(env_sleep_us(env, 10 * SECOND_US));
    txn_system_stats(w->txns[n->id], &stats);
    assert_int_equal(stats.active, 0);
    assert_int_equal(lock_table_count(eval_locks(kv_evaluator(w->kv[n->id]))), 0);
    w->finished = --w->checks_left == 0;
}

static void serve(struct cluster_node *n)
{
    struct world     *w = world_of(n);
    struct kv_options o = {.clock = n->clock,
                           .engine = n->engine,
                           .replicator = store_replicator(n->store),
                           .rpc = n->rpc,
                           .node_id = n->id,
                           .nodes = all_nodes,
                           .eager_read_leases = w->has_eager_read_leases,
                           .bugs = w->c.options.bugs};

    assert_st_ok(kv_open(n->env, &o, &w->kv[n->id]));
    assert_st_ok(txn_system_new(n->env, n->clock, w->kv[n->id], &w->txns[n->id]));
    txn_system_set_buffer_size(w->txns[n->id], w->buffer_size);
    for (int i = 0; i < CLIENTS; i++) {
        struct client *c = &w->clients[n->id][i];

        c->w = w;
        c->c = (struct txn_client){&w->load, n->env, w->txns[n->id], false, false, 0};
        assert_st_ok(env_spawn(n->env, "client", client_main, c, NULL));
    }
    assert_st_ok(env_spawn(n->env, "holder", holder_main, n, NULL));
    assert_st_ok(env_spawn(n->env, "check", check_main, n, NULL));
}

/* ---- changes ---- */

static void replicate(struct env *env, void *arg)
{
    static const uint64_t others[] = {2, 3};
    struct world         *w = arg;
    struct replica_change change = {.add = others, .add_count = 2};

    (void)env;
    assert_st_ok(store_change_replicas(w->c.nodes[1].store, RANGE_FIRST, &change));
    workload_open_bank(&w->clients[1][0].c);
}

/* In the heap of the node whose fiber follows it: a crash takes both. */
struct order {
    struct world        *w;
    struct cluster_node *node;
    uint64_t             range_id, to, from, new_id;
    char                 key[16];
    slice                at;
};

static void split_main(struct env *env, void *arg)
{
    struct order *o = arg;
    status        st = store_split(o->node->store, o->range_id, o->at, o->new_id);

    (void)env;
    o->w->splits += st_ok(st);
    st_clear(st);
    heap_free(o);
}

static void transfer_main(struct env *env, void *arg)
{
    struct order *o = arg;
    status        st = store_transfer_lease(o->node->store, o->range_id, o->to);

    (void)env;
    o->w->transfers += st_ok(st);
    st_clear(st);
    heap_free(o);
}

static void move_main(struct env *env, void *arg)
{
    struct order         *o = arg;
    struct replica_change change = {
        .add = &o->to, .add_count = 1, .remove = &o->from, .remove_count = 1};
    status st = store_change_replicas(o->node->store, o->range_id, &change);

    (void)env;
    o->w->moves += st_ok(st);
    st_clear(st);
    heap_free(o);
}

static void merge_main(struct env *env, void *arg)
{
    struct order *o = arg;

    (void)env;
    o->w->merges += stores_step_to_merge(o->node, o->at, NULL);
    heap_free(o);
}

/* Something for the leaseholder of a random key. */
static void change_range(struct world *w)
{
    static env_fn *const kinds[] = {split_main, split_main, transfer_main, transfer_main,
                                    move_main,  merge_main, merge_main,    merge_main};
    struct sim          *s = w->c.sim;
    uint64_t             number = sim_rand_below(s, WORKLOAD_KEYS);
    char                 key[16];
    slice                at = workload_list_key(key, number);
    struct cluster_node *n = stores_leaseholder(&w->c, at);
    struct range_info    info;
    struct order        *o;

    if (n == NULL || !store_range_of(n->store, at, &info))
        return;
    o = heap_must_alloc(env_heap(n->env), 1, sizeof *o);
    o->w = w;
    o->node = n;
    o->at = workload_list_key(o->key, number);
    o->range_id = info.desc->id;
    o->to = 1 + sim_rand_below(s, NODES);
    o->from = 1 + sim_rand_below(s, NODES);
    o->new_id = ++w->range_last;
    assert_st_ok(env_spawn(n->env, "change", kinds[sim_rand_below(s, ARRAY_LEN(kinds))], o, NULL));
}

static void restart(struct sim *s, void *arg)
{
    (void)s;
    stores_restart(arg);
}

static void crash_node(struct world *w)
{
    struct sim          *s = w->c.sim;
    struct cluster_node *n = &w->c.nodes[1 + sim_rand_below(s, NODES)];

    if (n->store == NULL)
        return;
    w->crashes++;
    stores_crash(n, sim_rand_below(s, 2) == 0 ? SIM_KILL : SIM_POWER_LOSS);
    for (int i = 0; i < CLIENTS; i++) {
        workload_crashed(&w->clients[n->id][i].c);
        w->clients[n->id][i].c.in_txn = false;
    }
    sim_after_us(s, sim_rand_below(s, 600 * MS), restart, n);
}

static void heal(struct sim *s, void *arg)
{
    (void)arg;
    sim_heal(s);
}

static void cut_node(struct world *w, struct cluster_node *n)
{
    sim_isolate(n->machine, true);
    sim_after_us(w->c.sim, sim_rand_below(w->c.sim, 900 * MS), heal, w);
}

/* Sometimes for so long that the others release its locks. */
static void freeze_node(struct world *w)
{
    struct cluster_node *n = &w->c.nodes[1 + sim_rand_below(w->c.sim, NODES)];

    if (n->store != NULL)
        sim_pause(n->machine, sim_rand_below(w->c.sim, 3500 * MS));
}

/* Repeatedly cut off a leaseholder, which exposes a lease that does not expire. */
static void cut_leaseholder(struct world *w)
{
    struct cluster_node *n = stores_leaseholder(&w->c, SLICE_EMPTY);

    if (n != NULL)
        cut_node(w, n);
}

static void trouble(struct sim *s, void *arg)
{
    struct world *w = arg;
    uint64_t      kind = sim_rand_below(s, 11);

    if (w->faults_left-- <= 0)
        return;
    if (w->c.options.bugs != 0)
        cut_leaseholder(w);
    else if (kind < 7 || w->is_calm)
        change_range(w);
    else if (kind < 9)
        crash_node(w);
    else if (kind < 10)
        freeze_node(w);
    else
        cut_node(w, &w->c.nodes[1 + sim_rand_below(s, NODES)]);
    sim_after_us(s, sim_rand_below(s, 300 * MS), trouble, w);
}

/* ---- a run ---- */

static bool is_finished(void *arg)
{
    return ((struct world *)arg)->finished;
}

/* Whether something is wrong with it. */
static bool run_seed(uint64_t seed, uint32_t bugs, struct world *w, struct buf *report)
{
    struct sim_options o = {.clock_skew_max_us = 20 * MS, .clock_drift_max_ppm = 200};
    struct elle_result found;
    uint64_t           dice;
    bool               stuck;

    *w = (struct world){.c = {.on_open = serve}, .range_last = 100, .checks_left = NODES};
    w->c.options.bugs = bugs;
    w->buffer_size = bugs == 0 && seed % 8 == 3;
    w->has_eager_read_leases = seed / 8 % 2 == 1;
    stores_open(&w->c, NODES, seed, &o);
    dice = sim_rand64(w->c.sim);
    w->load = (struct txn_workload){.sim = w->c.sim,
                                    .history = elle_new(NULL),
                                    .level = dice % 4 == 0   ? TXN_SNAPSHOT
                                             : dice % 8 == 1 ? TXN_READ_COMMITTED
                                                             : TXN_SERIALIZABLE};
    w->load.mixed = w->load.level == TXN_SERIALIZABLE && dice / 8 % 4 == 0;
    w->load.batches = dice / (1 << 30) % 3 == 0;
    w->locks.sim = w->c.sim;
    stores_await_up(&w->c);
    (void)stores_await_lease(&w->c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    sim_do(w->c.sim, w->c.nodes[1].machine, replicate, w);
    w->faults_left = (int)(dice / 64 % 30);
    w->is_calm = bugs == 0 && seed % 8 == 0;
    w->started = true;
    sim_after_us(w->c.sim, 10 * MS, trouble, w);
    buf_printf(report, "level %d%s, %d faults\n", (int)w->load.level,
               w->load.mixed ? ", mixed levels" : "", w->faults_left);
    stuck = sim_run_until(w->c.sim, is_finished, w, 600 * (uint64_t)SECOND_US) != SIM_DONE;
    if (stuck)
        sim_report(w->c.sim, report);
    elle_check(w->load.history, workload_elle_level(w->load.level), true, report, &found);
    printf("seed %llu hash %016llx\n", (unsigned long long)seed,
           (unsigned long long)sim_trace_hash(w->c.sim));
    sim_free(w->c.sim);
    w->held_twice = !lock_workload_check(&w->locks, report);
    if (w->is_calm && w->locks.lost > 0)
        buf_printf(report, "locks were lost although nothing broke\n");
    lock_workload_deinit(&w->locks);
    return stuck || w->held_twice || (w->is_calm && w->locks.lost > 0) || found.forbidden > 0 ||
           w->load.bank_wrong;
}

static void seeds(void **state)
{
    unsigned long long from, to;
    struct world       sum = {0}, w;
    size_t             txns = 0;

    (void)state;
    for (test_seed_range(&from, &to, 8); test_at_seed(from, to); from++) {
        struct buf report;

        buf_init(&report, NULL);
        if (run_seed(from, 0, &w, &report)) {
            printf("%s", buf_cstr(&report));
            fail_seed(from, "%s", w.load.bank_wrong ? "the bank's sum is wrong" : "");
        }
        txns += elle_txn_count(w.load.history);
        sum.load.committed += w.load.committed;
        sum.locks.txns += w.locks.txns;
        sum.locks.lost += w.locks.lost;
        sum.splits += w.splits;
        sum.merges += w.merges;
        sum.transfers += w.transfers;
        sum.moves += w.moves;
        sum.crashes += w.crashes;
        elle_free(w.load.history);
        buf_deinit(&report);
    }
    printf("%zu transactions, %zu committed; %zu splits, %zu transfers, %zu moves, %zu crashes\n",
           txns, sum.load.committed, sum.splits, sum.transfers, sum.moves, sum.crashes);
    printf("%zu merges\n", sum.merges);
    printf("%zu holders of locks, %zu lost them\n", sum.locks.txns, sum.locks.lost);
    assert_true(sum.load.committed > txns / 4);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    struct buf   report;
    struct world w;
    bool         is_noticed;

    buf_init(&report, NULL);
    is_noticed = run_seed(seed, bug, &w, &report);
    elle_free(w.load.history);
    buf_deinit(&report);
    return bug == KV_BUG_SILENT_LOSS ? w.held_twice : is_noticed;
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, STORE_BUG_STALE_LEASE, "a lease that lasts too long", 60);
    test_notices(fails, KV_BUG_SILENT_LOSS, "a lock that is lost in silence", 60);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("every history satisfies its isolation level on replicated stores", seeds),
        T("planted bugs are noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
