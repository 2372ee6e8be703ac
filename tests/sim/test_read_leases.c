/* Follower read leases (lib/kv/read_lease.h). Many readers and a few writers use counters on
 * replicated stores, while leases and replicas move, ranges split and merge, and nodes fail. Each
 * read must return what was acknowledged before it began, and must miss no version below its
 * timestamp. With global storage (lib/kv/global.h) the nodes are far apart, everything is slower,
 * and nodes are cut off. With workers the readers run on them (lib/kv/fast_path.h). With row
 * caches (lib/kv/row_cache.h) everything is slower too, and the node without a replica also reads
 * locally. With direct reads (lib/kv/gateway/direct_read.h) there are workers but no read leases,
 * and the readers also take several snapshots and send batches.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/common/store_cluster.h"

#include "env/sim/sim_worker.h"
#include "kv/read_lease.h"
#include "kv/row_cache.h"
#include "kv/store/inspect.h"
#include "kv/switches.h"
#include "range/keys.h"
#include "tests/common/txn_worker.h"
#include "txn/batch.h"
#include "txn/global.h"
#include "txn/speculate.h"

enum { NODES = 4, KEYS = 6, KEY_SIZE = 6, VALUES_MAX = 2000, FAULTS = 30, MS = 1000 };
enum { STORAGE = 7, FAR_US = 40 * MS, FAR_PACE = 40, CACHE_PACE = 15, DIRECT_PACE = 8 };
enum { WARM_UP_US = CACHE_LIST_DELAY_US + 2500 * MS };

struct counter {
    uint64_t acknowledged;
    hlc_ts   written[VALUES_MAX + 1]; /* when it got the value, at the latest; 0: not known */
    hlc_ts   last_read[VALUES_MAX + 1];
};

struct world {
    struct cluster     c;
    struct kv         *kv[NODES + 1];
    struct txn_system *txns[NODES + 1];
    struct counter     counters[KEYS];
    uint32_t           bugs, fast_bugs;
    bool               has_workers;
    bool               is_eager, only_transfers, has_started, is_stale;
    uint64_t           read_pause_us, write_pause_us, range_last, reads;
    bool               is_global, has_caches, is_direct, only_scans;
    uint64_t           pace;      /* times between faults are so much longer */
    uint64_t           successor; /* next leaseholder; 0: ranges change at random */
    int                faults_left;
};

static struct world *world_of(const struct cluster_node *n)
{
    return CONTAINER_OF(n->c, struct world, c);
}

static slice key_of(char *scratch, uint64_t number)
{
    static const char index[] = {KEY_SPACE_TABLE, 1, STORAGE, 1, 1};

    memcpy(scratch, index, sizeof index);
    scratch[sizeof index] = (char)('a' + number);
    return slice_make(scratch, KEY_SIZE);
}

/* ---- clients ---- */

static status add_one(struct txn *t, struct arena *a, uint64_t number, uint64_t *value)
{
    char           key[KEY_SIZE], bytes[sizeof *value];
    struct txn_row row;

    TRY_RETURN(txn_get_for(t, key_of(key, number), LOCK_NO_KEY_UPDATE, LOCK_WAIT, a, &row));
    *value = row.found ? get_u64le(row.value.data) + 1 : 1;
    if (*value >= VALUES_MAX)
        return status_new(ST_CANCELLED, "the counter is full");
    put_u64le(bytes, *value);
    return txn_put(t, key_of(key, number), slice_make(bytes, sizeof bytes));
}

/* Writes enough keys to block a whole read lease. They sort before the counters. */
static status pad(struct txn *t)
{
    char key[KEY_SIZE];

    for (int i = 0; i <= INVALIDATION_KEYS_MAX; i++) {
        slice padding = key_of(key, 0);

        key[KEY_SIZE - 1] = (char)('0' + i);
        TRY_RETURN(txn_put(t, padding, SLICE_LIT("padding")));
    }
    return STATUS_OK;
}

/* Two keys may lie in two ranges. */
static void write_some(struct world *w, struct env *env, struct txn *t, struct arena *a)
{
    uint64_t first = env_rand_below(env, KEYS), values[2] = {0};
    uint64_t count = first + 1 < KEYS ? 1 + env_rand_below(env, 2) : 1;
    status   st = STATUS_OK;

    for (uint64_t i = 0; i < count && st_ok(st); i++)
        st = add_one(t, a, first + i, &values[i]);
    if (st_ok(st) && w->has_workers && env_rand_below(env, 8) == 0)
        st = pad(t);
    if (st_ok(st)) /* so that locks follow a lease, and are the first to commit under the next */
        st = env_sleep_us(env, env_rand_below(env, 4 * MS));
    if (st_ok(st))
        st = txn_commit(t);
    for (uint64_t i = 0; i < count && st_ok(st); i++) {
        struct counter *c = &w->counters[first + i];

        c->written[values[i]] = txn_commit_ts(t);
        c->acknowledged = MAX(c->acknowledged, values[i]);
    }
    st_clear(st);
}

static status get_counter(struct txn *t, struct arena *a, uint64_t number, bool scans,
                          uint64_t *out)
{
    char            start[KEY_SIZE], end[KEY_SIZE];
    struct txn_scan scan = {
        .start = key_of(start, number), .end = key_of(end, number + 1), .reverse = number % 3 == 0};
    struct txn_cursor *cursor;
    slice              key, value = SLICE_EMPTY;
    bool               found = false;
    status             st;

    if (!scans) {
        TRY_RETURN(txn_get(t, scan.start, a, &value, &found));
        *out = found ? get_u64le(value.data) : 0;
        return STATUS_OK;
    }
    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    *out = st_ok(st) ? get_u64le(value.data) : 0;
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static void read_some(struct world *w, struct env *env, struct txn *t, struct arena *a)
{
    hlc_ts  *reads[3];
    size_t   done = 0;
    uint64_t before[KEYS], count = w->only_transfers ? 1 : 1 + env_rand_below(env, 3);

    for (size_t i = 0; i < KEYS; i++)
        before[i] = w->counters[i].acknowledged;
    txn_set_brief(t, count == 1);
    for (; count > 0; count--) {
        uint64_t        number = env_rand_below(env, KEYS), value = 0;
        struct counter *c = &w->counters[number];
        status st = get_counter(t, a, number, w->only_scans || env_rand_below(env, 4) == 0, &value);

        if (!st_ok(st)) {
            st_clear(st);
            return;
        }
        w->reads++;
        w->is_stale |= value < before[number];
        reads[done++] = &c->last_read[value];
        for (size_t i = 0; i < done; i++) /* a refresh has moved the earlier ones */
            *reads[i] = MAX(*reads[i], txn_read_ts(t));
        if (count > 1)
            st_clear(env_sleep_us(env, env_rand_below(env, w->read_pause_us)));
    }
}

/* Each statement has a new snapshot, and reads a few counters in one batch. */
static void read_statements(struct world *w, struct env *env, struct txn *t, struct arena *a)
{
    assert_st_ok(txn_set_isolation(t, TXN_READ_COMMITTED));
    for (int i = 0; i < 3; i++) {
        uint64_t first = env_rand_below(env, KEYS), end = MIN(first + 3, (uint64_t)KEYS);
        uint64_t before[KEYS], value = 0;
        char     key[KEY_SIZE];

        st_clear(env_sleep_us(env, env_rand_below(env, w->read_pause_us)));
        txn_step(t);
        txn_expect_list(t);
        for (uint64_t k = first; k < end; k++) {
            before[k] = w->counters[k].acknowledged;
            txn_expect_get(t, key_of(key, k));
        }
        for (uint64_t k = first; k < end; k++) {
            status st = get_counter(t, a, k, false, &value);

            if (!st_ok(st)) {
                st_clear(st);
                return;
            }
            w->reads++;
            w->is_stale |= value < before[k];
        }
    }
}

static void run_client(struct world *w, struct env *env, struct txn_system *txns, bool writes)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    for (; w->faults_left > 0; arena_reset(a)) {
        struct txn *t;

        st_clear(
            env_sleep_us(env, env_rand_below(env, writes ? w->write_pause_us : w->read_pause_us)));
        if (!w->has_started)
            continue;
        assert_st_ok(txn_begin(txns, NULL, &t));
        txn_mark_global(t, STORAGE, w->is_global);
        if (!writes && w->is_direct && env_rand_below(env, 2) == 0)
            read_statements(w, env, t, a);
        else
            (writes ? write_some : read_some)(w, env, t, a);
        txn_free(t);
    }
}

static void reader_main(struct env *env, void *arg)
{
    const struct cluster_node *n = arg;

    run_client(world_of(n), env, world_of(n)->txns[n->id], false);
}

static void read_on_worker(struct env *env, struct txn_system *txns, void *w)
{
    run_client(w, env, txns, false);
}

static void writer_main(struct env *env, void *arg)
{
    const struct cluster_node *n = arg;

    run_client(world_of(n), env, world_of(n)->txns[n->id], true);
}

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    for (size_t i = 0; i < NODES && i < max; i++)
        nodes[i] = i + 1;
    return NODES;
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
                           .eager_read_leases = w->is_eager,
                           .read_lease_bugs = w->bugs};

    assert_st_ok(kv_open(n->env, &o, &w->kv[n->id]));
    if (w->is_direct)
        kv_set_switches(w->kv[n->id], (struct kv_switches){.no_read_leases = true});
    if (w->has_caches)
        assert_st_ok(kv_start_row_cache(w->kv[n->id]));
    assert_st_ok(txn_system_new(n->env, n->clock, w->kv[n->id], &w->txns[n->id]));
    assert_st_ok(env_spawn(n->env, "writer", writer_main, n, NULL));
    kv_plant_fast_bugs(w->kv[n->id], w->fast_bugs);
    for (int i = 0; i < 2; i++) {
        if (w->has_workers)
            txn_worker_start(n->env, w->txns[n->id], read_on_worker, w);
        else
            assert_st_ok(env_spawn(n->env, "reader", reader_main, n, NULL));
    }
}

/* ---- faults ---- */

static void change_main(struct env *env, void *arg)
{
    struct cluster_node  *n = arg;
    char                  scratch[KEY_SIZE];
    slice                 key = key_of(scratch, env_rand_below(env, KEYS));
    uint64_t              to = 1 + env_rand_below(env, NODES), from = to % NODES + 1;
    struct replica_change move = {.add = &to, .add_count = 1, .remove = &from, .remove_count = 1};
    uint64_t              kind = env_rand_below(env, 8);
    struct range_info     info;

    if (n->store == NULL || !store_range_of(n->store, key, &info))
        return;
    if (world_of(n)->successor != 0)
        st_clear(store_transfer_lease(n->store, info.desc->id, world_of(n)->successor));
    else if (kind < 4)
        st_clear(store_transfer_lease(n->store, info.desc->id, to));
    else if (kind < 5)
        st_clear(store_split(n->store, info.desc->id, key, ++world_of(n)->range_last));
    else if (kind < 6)
        st_clear(store_change_replicas(n->store, info.desc->id, &move));
    else
        (void)stores_step_to_merge(n, key, NULL);
}

static void restart(struct sim *s, void *n)
{
    (void)s;
    stores_restart(n);
}

/* An invalidation fails immediately, while its read lease is still valid. */
static void reset_connections(struct sim *s, void *arg)
{
    struct cluster_node *n = arg;

    sim_reset_conns(n->machine,
                    n->c->nodes[(n->id + sim_rand_below(s, NODES - 1)) % NODES + 1].machine);
}

static void heal(struct sim *s, void *arg)
{
    (void)arg;
    sim_heal(s);
}

/* Move the lease between two of the three voters, unnoticed by the third, which has a read
 * lease. */
static void transfer_unheard(struct sim *s, void *arg)
{
    struct world        *w = arg;
    struct cluster_node *n = stores_leaseholder(&w->c, SLICE_EMPTY);

    if (--w->faults_left == 0)
        return;
    sim_after_us(s, w->pace * (40 * MS + sim_rand_below(s, 10 * MS)), transfer_unheard, w);
    if (n == NULL)
        return;
    w->successor = n->id % 3 + 1;
    sim_isolate(w->c.nodes[w->successor % 3 + 1].machine, true);
    sim_after_us(s, w->pace * 15 * MS, heal, NULL);
    assert_st_ok(env_spawn(n->env, "change", change_main, n, NULL));
}

static void fault(struct sim *s, void *arg)
{
    struct world        *w = arg;
    struct cluster_node *a = &w->c.nodes[1 + sim_rand_below(s, NODES)];
    struct cluster_node *b = &w->c.nodes[(a->id + sim_rand_below(s, NODES - 1)) % NODES + 1];
    uint64_t             kind = sim_rand_below(s, 16);

    if (--w->faults_left == 0)
        return;
    sim_after_us(s, sim_rand_below(s, w->pace * 60 * MS), fault, w);
    sim_heal(s);
    if (a->store == NULL)
        return;
    if (kind == 0) {
        stores_crash(a, SIM_KILL);
        sim_after_us(s, sim_rand_below(s, w->pace * 100 * MS), restart, a);
    } else if (kind < 3) {
        sim_pause(a->machine, sim_rand_below(s, kind == 1 ? w->pace * 20 * MS : 300 * MS));
    } else if (kind < 5 && w->is_direct) {
        sim_block_worker(a->machine, (unsigned)kind - 2, sim_rand_below(s, 300 * MS));
    } else if (kind < 7 && (w->is_direct || w->is_global || w->has_caches)) {
        sim_isolate(a->machine, true);
    } else if (kind < 9) {
        sim_link_cut(b->machine, a->machine, true);
    } else if (kind < 12) {
        for (uint64_t i = 0; i < 20; i++)
            sim_after_us(s, i * 2 * MS, reset_connections, a);
    }
    for (size_t i = 1; i <= NODES && kind >= 6; i++) {
        if (w->c.nodes[i].store != NULL)
            assert_st_ok(env_spawn(w->c.nodes[i].env, "change", change_main, &w->c.nodes[i], NULL));
    }
}

/* ---- a run ---- */

static void replicate(struct env *env, void *arg)
{
    static const uint64_t others[] = {2, 3};
    struct world         *w = arg;

    (void)env;
    assert_st_ok(store_change_replicas(w->c.nodes[1].store, RANGE_FIRST,
                                       &(struct replica_change){.add = others, .add_count = 2}));
}

static void part_nodes(struct world *w)
{
    for (size_t from = 1; from <= NODES; from++) {
        for (size_t to = 1; to <= NODES; to++) {
            /* The fourth node is close to the third, and has no replica at first. */
            if (MIN(from, (size_t)3) != MIN(to, (size_t)3))
                sim_link_distance(w->c.nodes[from].machine, w->c.nodes[to].machine,
                                  (struct sim_distance){.us = FAR_US, .jitter_us = FAR_US / 8});
        }
    }
}

static void start(struct world *w, uint64_t seed)
{
    struct sim_options o = {.clock_skew_max_us = 20 * MS, .clock_drift_max_ppm = 200};

    w->c.on_open = serve;
    w->c.rarely_flushes = true;
    w->range_last = 100;
    w->faults_left = FAULTS;
    stores_open(&w->c, NODES, seed, &o);
    if (w->is_global)
        part_nodes(w);
    stores_await_up(&w->c);
    (void)stores_await_lease(&w->c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    sim_do(w->c.sim, w->c.nodes[1].machine, replicate, w);
    w->has_started = true;
}

struct totals {
    uint64_t reads, warnings;
    uint64_t of_workers; /* at all nodes but the first */
    uint64_t cached, direct;
};

static struct totals totals_of(const struct world *w)
{
    struct totals sum = {0};

    for (size_t i = 1; i <= NODES; i++) {
        if (!w->c.nodes[i].is_ready)
            continue;
        sum.reads += kv_read_lease_reads(w->kv[i]);
        sum.cached += kv_row_cache_reads(w->kv[i]);
        sum.direct += txn_worker_direct_reads(w->kv[i]);
        sum.warnings += kv_read_lease_invalidations(w->kv[i]);
        sum.of_workers += i > 1 ? txn_worker_reads(w->kv[i]) : 0;
    }
    return sum;
}

/* NULL: nothing is wrong. */
static const char *violation(const struct world *w)
{
    for (const struct counter *c = w->counters; c < w->counters + KEYS; c++) {
        for (size_t v = 0; v < VALUES_MAX; v++) {
            if (c->written[v + 1] != 0 && c->last_read[v] >= c->written[v + 1])
                return "a read has missed a version below its timestamp";
        }
    }
    return w->is_stale ? "a read has missed an acknowledged write" : NULL;
}

static bool is_over(void *arg)
{
    return ((const struct world *)arg)->faults_left == 0;
}

enum variant { PLAIN, GLOBAL, WORKERS, CACHES, DIRECT };

/* With workers, the bugs are of the fast path. */
static const char *run_seed(uint64_t seed, uint32_t bugs, enum variant variant, uint64_t *served)
{
    static const uint64_t paces[] = {[PLAIN] = 1,
                                     [GLOBAL] = FAR_PACE,
                                     [WORKERS] = 1,
                                     [CACHES] = CACHE_PACE,
                                     [DIRECT] = DIRECT_PACE};
    static struct world   w;
    uint64_t              pace = paces[variant];
    bool                  has_workers = variant == WORKERS || variant == DIRECT;
    struct totals         sum;

    w = (struct world){.bugs = has_workers ? 0 : bugs,
                       .fast_bugs = has_workers ? bugs : 0,
                       .has_workers = has_workers,
                       .is_direct = variant == DIRECT,
                       .is_eager = true,
                       .is_global = variant == GLOBAL,
                       .has_caches = variant == CACHES,
                       .pace = pace,
                       .only_transfers = seed % 4 == 0,
                       .read_pause_us = pace * (seed % 3 == 0 ? 15 * MS : 2 * MS),
                       .write_pause_us = pace * (seed / 4 % 2 == 0 ? 4 * MS : 40 * MS)};
    if (w.has_caches) /* evicted rows take a while to return */
        w.write_pause_us *= 8;
    if (w.is_direct) /* often enough to keep the worker leases */
        w.read_pause_us = 4 * MS;
    start(&w, seed);
    sim_after_us(w.c.sim, w.has_caches ? WARM_UP_US : 20 * MS,
                 w.only_transfers ? transfer_unheard : fault, &w);
    assert_int_equal(sim_run_until(w.c.sim, is_over, &w, pace * 60 * SECOND_US), SIM_DONE);
    sum = totals_of(&w);
    *served += w.has_caches ? sum.cached : w.is_direct ? sum.direct : sum.reads;
    sim_free(w.c.sim);
    return violation(&w);
}

static void run_seeds(enum variant variant, unsigned count)
{
    unsigned long long from, to;
    uint64_t           served = 0;

    for (test_seed_range(&from, &to, count); test_at_seed(from, to); from++) {
        const char *wrong = run_seed(from, 0, variant, &served);

        if (wrong != NULL)
            fail_seed(from, "%s", wrong);
    }
    printf("%llu reads %s\n", (unsigned long long)served,
           variant == DIRECT ? "between workers" : "at followers");
    assert_true(served > 0);
}

static void seeds(void **state)
{
    (void)state;
    run_seeds(PLAIN, 20);
}

static void global_seeds(void **state)
{
    (void)state;
    run_seeds(GLOBAL, 8);
}

static void cache_seeds(UNUSED void **state)
{
    run_seeds(CACHES, 8);
}

static void worker_seeds(UNUSED void **state)
{
    run_seeds(WORKERS, 8);
}

static void direct_seeds(UNUSED void **state)
{
    run_seeds(DIRECT, 6);
}

/* The leaseholder's clock is as far ahead of its wall clock as it may be. A reader with a slower
 * wall clock refuses its messages, and begins more than the largest offset below a write. */
static void found_before(void **state)
{
    uint64_t served = 0;

    (void)state;
    assert_null(run_seed(2403, 0, PLAIN, &served));
}

/* A second without faults, with the rules of real nodes. */
static struct totals run_calm(uint64_t read_pause_us, uint64_t write_pause_us, bool has_workers,
                              uint64_t *reads)
{
    static struct world w;
    struct totals       stats;

    w = (struct world){.read_pause_us = read_pause_us,
                       .write_pause_us = write_pause_us,
                       .has_workers = has_workers};
    start(&w, 1);
    (void)sim_run_us(w.c.sim, SECOND_US);
    stats = totals_of(&w);
    *reads = w.reads;
    sim_free(w.c.sim);
    assert_null(violation(&w));
    return stats;
}

/* Two of the four nodes are followers, and a transaction of several reads asks once. */
static void saves_messages(void **state)
{
    uint64_t      reads;
    struct totals s = run_calm(200, 400 * MS, false, &reads);

    (void)state;
    assert_in_range(s.reads, reads / 5, reads / 2);
}

/* The read lease is also renewed although the store thread sees few of its reads. */
static void saves_thread_calls(UNUSED void **state)
{
    uint64_t      reads;
    struct totals s = run_calm(200, 400 * MS, true, &reads);

    assert_in_range(s.reads, reads / 5, reads / 2);
    assert_in_range(s.of_workers, s.reads * 3 / 4, reads / 2);
}

static void only_where_it_pays(void **state)
{
    uint64_t reads;

    (void)state;
    assert_int_equal(run_calm(20 * MS, 40 * MS, false, &reads).warnings, 0);
    /* Thousands of writes a second send invalidations to two followers until the first review. */
    assert_in_range(run_calm(MS, MS, false, &reads).warnings, 1, 1000);
}

/* ---- the policy of direct reads ---- */

/* The direct scans of each node in five seconds. */
static void count_direct_scans(uint64_t write_pause_us, uint64_t out[NODES + 1])
{
    static struct world w;

    w = (struct world){.read_pause_us = MS,
                       .write_pause_us = write_pause_us,
                       .has_workers = true,
                       .only_scans = true};
    start(&w, 1);
    (void)sim_run_us(w.c.sim, 5 * (uint64_t)SECOND_US);
    for (size_t i = 1; i <= NODES; i++)
        out[i] = txn_worker_direct_reads(w.kv[i]);
    sim_free(w.c.sim);
    assert_null(violation(&w));
}

/* Nodes 2 and 3 have a replica, and node 4 has none. Frequent writes end the read leases, but also
 * keep the leaseholder's workers from serving scans. */
static void direct_where_it_pays(UNUSED void **state)
{
    uint64_t calm[NODES + 1], written[NODES + 1];

    count_direct_scans(4 * SECOND_US, calm);
    count_direct_scans(4 * MS, written);
    assert_int_equal(calm[2] + calm[3], 0);
    assert_in_range(calm[4], 5000, UINT32_MAX);
    assert_in_range(written[2] + written[3], 1, calm[4] / 2);
    assert_in_range(written[4], 1, calm[4] / 3);
}

/* ---- the policy of row caches ---- */

static void start_caches(struct world *w, uint64_t write_pause_us)
{
    *w = (struct world){
        .read_pause_us = 10 * MS, .write_pause_us = write_pause_us, .has_caches = true};
    start(w, 1);
    (void)sim_run_us(w->c.sim, WARM_UP_US);
}

static void caches_serve_all_nodes(UNUSED void **state)
{
    static struct world w;
    uint64_t            reads, cached;

    start_caches(&w, 20 * (uint64_t)SECOND_US);
    reads = w.reads;
    cached = totals_of(&w).cached;
    (void)sim_run_us(w.c.sim, 20 * (uint64_t)SECOND_US); /* longer than an entry of the list */
    /* Three of the four nodes lack the range's lease. */
    assert_true(totals_of(&w).cached - cached > (w.reads - reads) * 7 / 10);
    assert_true(totals_of(&w).warnings > 0);
    sim_free(w.c.sim);
    assert_null(violation(&w));
}

/* The pool of node 2 is too small for any row. */
static void caches_fit_their_pools(UNUSED void **state)
{
    static struct world w;
    struct mem_account  small, large;

    w = (struct world){
        .read_pause_us = 10 * MS, .write_pause_us = 1000 * (uint64_t)SECOND_US, .has_caches = true};
    mem_account_init(&small, NULL, "node", 64);
    mem_account_init(&large, NULL, "node", 1 << 20);
    start(&w, 1);
    kv_account_row_cache(w.kv[2], &small);
    kv_account_row_cache(w.kv[3], &large);
    (void)sim_run_us(w.c.sim, WARM_UP_US);
    assert_int_equal(kv_row_cache_reads(w.kv[2]), 0);
    assert_int_equal(small.used, 0);
    assert_true(kv_row_cache_reads(w.kv[3]) > 0 && large.used > 0);
    kv_account_row_cache(w.kv[3], NULL);
    assert_int_equal(large.used, 0);
    sim_free(w.c.sim);
}

struct timed_write {
    struct world *w;
    uint64_t      took_us;
};

/* Writes an index that no node reads, right after a lease transfer. */
static void write_other_index(struct env *env, void *arg)
{
    struct timed_write *x = arg;
    char                scratch[KEY_SIZE];
    slice               key = key_of(scratch, 0);
    uint64_t            from_us = env_mono_us(env);
    struct txn         *t;

    scratch[KEY_SIZE - 2]++;
    assert_st_ok(store_transfer_lease(x->w->c.nodes[1].store, RANGE_FIRST, 2));
    assert_st_ok(txn_begin(x->w->txns[1], NULL, &t));
    assert_st_ok(txn_put(t, key, SLICE_LIT("row")));
    assert_st_ok(txn_commit(t));
    txn_free(t);
    x->took_us = env_mono_us(env) - from_us;
}

static void caches_delay_no_other_index(UNUSED void **state)
{
    static struct world w;
    struct timed_write  x = {&w, 0};

    start_caches(&w, 1000 * (uint64_t)SECOND_US);
    assert_true(totals_of(&w).cached > 0);
    sim_do(w.c.sim, w.c.nodes[1].machine, write_other_index, &x);
    assert_in_range(x.took_us, 1, 100 * MS);
    sim_free(w.c.sim);
}

/* Direct reads do not hide the demand for an index from the store thread. */
static void caches_serve_workers(UNUSED void **state)
{
    static struct world w;

    w = (struct world){.read_pause_us = 10 * MS,
                       .write_pause_us = 20 * (uint64_t)SECOND_US,
                       .has_caches = true,
                       .has_workers = true};
    start(&w, 1);
    (void)sim_run_us(w.c.sim, WARM_UP_US);
    assert_true(kv_row_cache_reads(w.kv[4]) > 0);
    assert_int_equal(totals_of(&w).direct, 0);
    sim_free(w.c.sim);
}

static void caches_avoid_writes(UNUSED void **state)
{
    static struct world w;

    start_caches(&w, 500 * MS);
    (void)sim_run_us(w.c.sim, 2 * WARM_UP_US);
    assert_int_equal(totals_of(&w).cached, 0);
    sim_free(w.c.sim);
}

/* ---- large scans ---- */

enum { WIDE_KEY_SIZE = KEY_SIZE + 2, ROWS = 12000, ROWS_PER_PAUSE = 1000 };

static void fill(UNUSED struct env *env, void *arg)
{
    struct world *w = arg;
    char          key[WIDE_KEY_SIZE];
    struct txn   *t;

    assert_st_ok(txn_begin(w->txns[1], NULL, &t));
    (void)key_of(key, 0);
    for (unsigned i = 0; i < ROWS; i++) {
        key[KEY_SIZE] = (char)(i / 128);
        key[KEY_SIZE + 1] = (char)(i % 128);
        assert_st_ok(txn_put(t, slice_make(key, sizeof key), SLICE_LIT("row")));
    }
    assert_st_ok(txn_commit(t));
    txn_free(t);
}

/* A burst of reads begins a read lease, and the reads after it are too few to pay for it. */
static void waste_lease(struct world *w, struct env *env)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    for (int i = 0; i < 26; i++) {
        struct txn *t;
        uint64_t    value;

        assert_st_ok(txn_begin(w->txns[2], NULL, &t));
        txn_set_brief(t, true);
        assert_st_ok(get_counter(t, a, 1, false, &value));
        txn_free(t);
        if (i >= 20)
            assert_st_ok(env_sleep_us(env, 50 * MS));
    }
}

/* The read lease expires between any two large batches. */
static void scan_slowly(struct env *env, void *arg)
{
    struct world      *w = arg;
    char               start[KEY_SIZE], end[KEY_SIZE];
    struct txn_cursor *cursor;
    struct txn        *t;
    slice              key, value;
    size_t             count = 0;

    waste_lease(w, env);
    assert_st_ok(txn_begin(w->txns[2], NULL, &t));
    assert_st_ok(txn_scan_open(
        t, &(struct txn_scan){.start = key_of(start, 0), .end = key_of(end, 1)}, &cursor));
    while (txn_cursor_next(cursor, &key, &value) == STATUS_OK) {
        if (++count % ROWS_PER_PAUSE == 0)
            assert_st_ok(env_sleep_us(env, 15 * MS));
    }
    txn_cursor_close(cursor);
    assert_int_equal(count, ROWS);
    assert_int_equal(txn_round_trips(t), 1);
    txn_free(t);
}

/* Only the first batch comes from the leaseholder. */
static void large_scans(UNUSED void **state)
{
    static struct world w;

    w = (struct world){.read_pause_us = SECOND_US, .write_pause_us = SECOND_US};
    start(&w, 1);
    w.has_started = false;
    sim_do(w.c.sim, w.c.nodes[1].machine, fill, &w);
    (void)sim_run_us(w.c.sim, SECOND_US);
    sim_do(w.c.sim, w.c.nodes[2].machine, scan_slowly, &w);
    sim_free(w.c.sim);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    uint64_t served = 0;

    return run_seed(seed, bug, PLAIN, &served) != NULL;
}

static bool global_fails(uint64_t seed, uint32_t bug)
{
    uint64_t served = 0;

    return run_seed(seed, bug, GLOBAL, &served) != NULL;
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, READ_LEASE_BUG_NO_BLOCK, "a warning that blocks nothing", 500);
    test_notices(fails, READ_LEASE_BUG_NO_PUSH, "a write below a follower's reads", 500);
    test_notices(fails, READ_LEASE_BUG_UNSETTLED, "reads during writes that precede the read lease",
                 500);
    test_notices(fails, READ_LEASE_BUG_NOT_APPLIED, "reads of a replica that is behind", 500);
    test_notices_from(17, fails, READ_LEASE_BUG_NO_WAIT, "a silent follower that is ignored", 500);
    test_notices_from(38, fails, READ_LEASE_BUG_NO_LIMIT,
                      "a write below the limit of an expired read lease", 500);
    test_notices(fails, READ_LEASE_BUG_NO_GAP, "a read lease that continues after a missed write",
                 500);
    test_notices_from(112, fails, READ_LEASE_BUG_NOT_PRESUMED,
                      "read leases that a new lease ignores", 500);
    test_notices(global_fails, READ_LEASE_BUG_EARLY_GLOBAL,
                 "a global write that a new lease acknowledges too early", 500);
    test_notices(global_fails, READ_LEASE_BUG_NO_WAIT,
                 "a global write that is acknowledged despite a silent follower", 500);
}

static bool cache_fails(uint64_t seed, uint32_t bug)
{
    uint64_t served = 0;

    return run_seed(seed, bug, CACHES, &served) != NULL;
}

static void planted_in_caches(UNUSED void **state)
{
    test_notices(cache_fails, ROW_CACHE_BUG_NOT_PRESUMED, "cache leases that a new lease ignores",
                 500);
    test_notices(cache_fails, ROW_CACHE_BUG_OLD_READS, "an old snapshot that reads newer rows",
                 500);
    test_notices(cache_fails, ROW_CACHE_BUG_STALE_FILL, "rows that an invalidation has passed",
                 500);
}

static bool worker_fails(uint64_t seed, uint32_t bug)
{
    uint64_t served = 0;

    return run_seed(seed, bug, WORKERS, &served) != NULL;
}

static void planted_in_workers(UNUSED void **state)
{
    test_notices(worker_fails, FAST_BUG_UNBLOCKED, "a worker's read of a blocked key", 500);
    test_notices(worker_fails, FAST_BUG_UNRECORDED, "a warning that ignores workers' reads", 500);
    test_notices(worker_fails, FAST_BUG_KEPT_READ_LEASE, "a worker that keeps a revoked read lease",
                 40);
}

static bool direct_fails(uint64_t seed, uint32_t bug)
{
    uint64_t served = 0;

    return run_seed(seed, bug, DIRECT, &served) != NULL;
}

static void planted_in_direct_reads(UNUSED void **state)
{
    test_notices(direct_fails, FAST_BUG_OLD_OBSERVED, "a clock that an earlier snapshot observed",
                 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("reads at followers are linearizable and exact, under faults", seeds),
        T("reads of global storage are linearizable and exact, even at nodes that are cut off",
          global_seeds),
        T("a reader sees the writes of a clock that is far ahead", found_before),
        T("followers serve the reads of a table with few writes", saves_messages),
        T("followers take no read lease for few reads, and few under many writes",
          only_where_it_pays),
        T("a follower serves a large scan itself, however slowly it is read", large_scans),
        T("planted bugs are noticed", planted),
        T("workers read under read leases as the store thread does, under faults", worker_seeds),
        T("workers serve most of these reads without the store thread", saves_thread_calls),
        T("planted bugs of workers are noticed", planted_in_workers),
        T("direct reads between workers are linearizable and exact, under faults", direct_seeds),
        T("workers read directly only where no read lease pays, and other workers can serve them",
          direct_where_it_pays),
        T("a planted bug of direct reads is noticed", planted_in_direct_reads),
        T("reads of row caches are linearizable and exact, under faults", cache_seeds),
        T("row caches serve a table with few writes, also without a replica",
          caches_serve_all_nodes),
        T("row caches do not delay other indexes when a lease moves", caches_delay_no_other_index),
        T("row caches also serve workers, which then read nothing directly", caches_serve_workers),
        T("row caches leave out an index with frequent writes", caches_avoid_writes),
        T("a row cache is charged to its node's memory, and stays within its share",
          caches_fit_their_pools),
        T("planted bugs of row caches are noticed", planted_in_caches),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
