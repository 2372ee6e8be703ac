/* Closed timestamps (lib/range/replica/closed_ts.h) on replicated stores. Small, slow and large
 * transactions write, and all nodes run historical reads, while leases and replicas move, ranges
 * split and merge, and nodes, links and clocks fail. lib/simulation/read_oracle.h checks each
 * version and each read.
 *
 * The *sheet* is a table that is repeatedly bulk-loaded into newly created storage. Its head row
 * points to that storage.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/common/store_cluster.h"

#include "kv/bulk.h"
#include "kv/bulk.pb-c.h"
#include "kv/closed_read.h"
#include "kv/switches.h"
#include "range/replica/closed_ts.h"
#include "range/keys.h"
#include "rpc/rpc_internal.h"
#include "simulation/read_oracle.h"
#include "tests/common/kv_tap.h"
#include "tests/common/txn_worker.h"
#include "txn/batch.h"
#include "txn/fresh.h"
#include "txn/txn_internal.h"

enum {
    NODES = 4,
    ROWS = 12,
    ROW_SIZE = 200,
    LEDGER = 10, /* its storage; the head's is the one before, those of the sheet follow */
    FAULTS = 25,
    MS = 1000,
};

struct world {
    struct cluster      c;
    struct kv          *kv[NODES + 1];
    struct txn_system  *txns[NODES + 1];
    struct read_oracle *oracle;
    struct kv_tap      *tap;
    uint32_t            bugs, fast_bugs;
    bool                has_workers;      /* they run the readers */
    uint64_t            lag_us, round_us; /* 0: as real nodes have them */
    int                 faults_left;      /* clients work while there are some */
    bool                has_clients, has_started, delays_chunks;
    uint64_t            range_last, storage_last, number_last;
    uint64_t            requests[NODES + 1][NODES + 1]; /* from, to */
    const char         *wrong;
};

static struct world *world_of(const struct cluster_node *n)
{
    return CONTAINER_OF(n->c, struct world, c);
}

/* ---- transactions ---- */

struct work {
    struct world        *w;
    struct cluster_node *n;
    struct txn          *t;
    struct arena        *a;
};

static uint64_t below(const struct world *w, uint64_t bound)
{
    return sim_rand_below(w->c.sim, bound);
}

/* Row 0 is the start of the storage, and has no value. */
static slice key_of(struct arena *a, uint64_t storage, uint64_t row)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_index(&key, storage, 1);
    buf_put_ordered_u64(&key, row);
    return arena_copy(a, buf_slice(&key));
}

static status put(const struct work *k, uint64_t storage, uint64_t row, uint64_t number)
{
    char value[ROW_SIZE] = {0};

    put_u64le(value, number);
    return txn_put(k->t, key_of(k->a, storage, row), slice_make(value, sizeof value));
}

/* 0: there is no value. */
static status get(const struct work *k, uint64_t storage, uint64_t row, uint64_t *number)
{
    slice value;
    bool  found;

    TRY_RETURN(txn_get(k->t, key_of(k->a, storage, row), k->a, &value, &found));
    *number = found ? get_u64le(value.data) : 0;
    return STATUS_OK;
}

static status write_rows(const struct work *k, uint64_t first, uint64_t count)
{
    for (uint64_t row = first; row < first + count && row <= ROWS; row++)
        TRY_RETURN(below(k->w, 8) == 0 ? txn_delete(k->t, key_of(k->a, LEDGER, row))
                                       : put(k, LEDGER, row, ++k->w->number_last));
    return STATUS_OK;
}

static status write_few(const struct work *k)
{
    return write_rows(k, 1 + below(k->w, ROWS), 1 + below(k->w, 3));
}

static status write_all(const struct work *k)
{
    return write_rows(k, 1, ROWS);
}

/* It asks to commit at a time that may be closed by then. */
static status write_slowly(const struct work *k)
{
    uint64_t number;

    TRY_RETURN(get(k, LEDGER, 1 + below(k->w, ROWS), &number));
    TRY_RETURN(env_sleep_us(k->n->env, below(k->w, 2 * (k->w->lag_us + k->w->round_us))));
    return write_few(k);
}

static status load_sheet(const struct work *k)
{
    uint64_t storage = ++k->w->storage_last;

    TRY_RETURN(txn_mark_fresh(k->t, key_of(k->a, storage, 0), key_of(k->a, storage + 1, 0)));
    for (uint64_t row = 1; row <= ROWS; row++)
        TRY_RETURN(put(k, storage, row, storage));
    return put(k, LEDGER - 1, 1, storage);
}

static status check_sheet(const struct work *k)
{
    uint64_t storage, number;

    TRY_RETURN(get(k, LEDGER - 1, 1, &storage));
    for (uint64_t row = ROWS; row > 0 && storage != 0; row--) {
        TRY_RETURN(get(k, storage, row, &number));
        if (number != storage)
            k->w->wrong = "the head of the sheet is there before its rows";
    }
    return STATUS_OK;
}

typedef status work_fn(const struct work *k);

static status run(struct cluster_node *n, struct env *env, struct txn_system *txns,
                  const struct txn_options *o, work_fn *fn)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct work                 k = {.w = world_of(n), .n = n, .a = a};
    status                      st;

    assert_st_ok(txn_begin(txns, o, &k.t));
    st = fn(&k);
    if (st_ok(st))
        st = txn_commit(k.t);
    txn_free(k.t);
    return st;
}

/* ---- a node ---- */

static bool keeps_running(const struct world *w, struct env *env, uint64_t pause_max_us)
{
    do
        st_clear(env_sleep_us(env, 1 + below(w, pause_max_us)));
    while (!w->has_started);
    return w->faults_left > 0;
}

static void writer_main(struct env *env, void *node)
{
    static work_fn *const kinds[] = {write_few,    write_few, write_few, write_slowly,
                                     write_slowly, write_all, load_sheet};
    struct cluster_node  *n = node;
    struct world         *w = world_of(n);

    while (keeps_running(w, env, 150 * MS)) {
        struct txn_options o = {.isolation = below(w, 4) == 0 ? TXN_SERIALIZABLE : TXN_SNAPSHOT};

        st_clear(run(n, env, w->txns[n->id], &o, kinds[below(w, ARRAY_LEN(kinds))]));
    }
}

static void read_historical(struct env *env, struct txn_system *txns, void *node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct cluster_node        *n = node;
    struct world               *w = world_of(n);

    for (; keeps_running(w, env, w->has_workers ? 10 * MS : 40 * MS); arena_reset(a)) {
        struct txn_options o = {0};

        if (below(w, 3) > 0) {
            oracle_probe(w->oracle, env, txns, n->store);
            continue;
        }
        o.as_of = oracle_pick_time(env, txns, n->store, key_of(a, w->storage_last, 1));
        if (o.as_of != 0)
            st_clear(run(n, env, txns, &o, check_sheet));
    }
}

static void reader_main(struct env *env, void *node)
{
    struct cluster_node *n = node;

    read_historical(env, world_of(n)->txns[n->id], n);
}

static size_t list_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    for (size_t i = 0; i < MIN(max, (size_t)NODES); i++)
        nodes[i] = i + 1;
    return NODES;
}

static void on_open(struct cluster_node *n)
{
    struct world     *w = world_of(n);
    struct kv_options o = {.clock = n->clock,
                           .engine = n->engine,
                           .replicator = store_replicator(n->store),
                           .rpc = n->rpc,
                           .node_id = n->id,
                           .nodes = list_nodes,
                           .closed_lag_us = w->lag_us,
                           .closed_round_us = w->round_us};

    closed_ts_plant(o.replicator->closed_ts, w->bugs);
    assert_st_ok(kv_open(n->env, &o, &w->kv[n->id]));
    assert_st_ok(txn_system_new(n->env, n->clock, w->kv[n->id], &w->txns[n->id]));
    kv_set_switches(w->kv[n->id], (struct kv_switches){.no_read_leases = !w->has_clients});
    if (!w->has_clients) {
        kv_tap_attach(w->tap, n->id, n->env, n->rpc);
        return;
    }
    txn_system_set_buffer_size(w->txns[n->id], 8 * ROW_SIZE);
    assert_st_ok(env_spawn(n->env, "writer", writer_main, n, NULL));
    kv_plant_fast_bugs(w->kv[n->id], w->fast_bugs);
    for (int i = 0; i < 2; i++) {
        if (w->has_workers)
            txn_worker_start(n->env, w->txns[n->id], read_historical, n);
        else
            assert_st_ok(env_spawn(n->env, "reader", reader_main, n, NULL));
    }
}

static size_t open_stores(void *world, struct store *out[ORACLE_STORES_MAX])
{
    struct world *w = world;
    size_t        count = 0;

    for (size_t i = 1; i <= NODES; i++) {
        if (w->c.nodes[i].store != NULL)
            out[count++] = w->c.nodes[i].store;
    }
    return count;
}

/* ---- faults ---- */

static void change_main(struct env *env, void *node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct cluster_node        *n = node;
    struct world               *w = world_of(n);
    uint64_t          storages[] = {LEDGER - 1, LEDGER, LEDGER, LEDGER, LEDGER + 1, UINT64_MAX};
    slice             key = key_of(a, storages[below(w, ARRAY_LEN(storages))], below(w, ROWS + 1));
    uint64_t          to = 1 + below(w, NODES), from = 1 + below(w, NODES), kind = below(w, 8);
    struct range_info info;

    if (stores_leaseholder(&w->c, key) != n || !store_range_of(n->store, key, &info))
        return;
    if (kind < 3)
        st_clear(store_split(n->store, info.desc->id, key, ++w->range_last));
    else if (kind < 5)
        st_clear(store_transfer_lease(n->store, info.desc->id, to));
    else if (kind < 6)
        st_clear(store_change_replicas(n->store, info.desc->id,
                                       &(struct replica_change){&to, &from, 1, 1, false}));
    else
        (void)stores_step_to_merge(n, key, NULL);
}

static void restart(struct sim *s, void *node)
{
    (void)s;
    stores_restart(node);
}

static void heal(struct sim *s, void *unused)
{
    (void)unused;
    sim_heal(s);
}

/* Messages on their way are lost. */
static void reset_link(struct sim *s, void *node)
{
    struct cluster_node *n = node;

    for (size_t i = 1; i <= NODES; i++) {
        if (i != n->id)
            sim_reset_conns(n->machine, n->c->nodes[i].machine);
    }
    sim_heal(s);
}

static void harm(struct world *w, struct cluster_node *n, uint64_t kind)
{
    struct sim_node *other = w->c.nodes[(n->id + below(w, NODES - 1)) % NODES + 1].machine;
    uint64_t         us = below(w, 800 * MS);

    switch (kind) {
    case 0:
        stores_crash(n, us % 2 == 0 ? SIM_KILL : SIM_POWER_LOSS);
        sim_after_us(w->c.sim, us, restart, n);
        break;
    case 1:
        sim_pause(n->machine, us);
        break;
    case 2:
        sim_isolate(n->machine, true);
        sim_after_us(w->c.sim, 2 * us, heal, NULL);
        break;
    case 3:
        sim_link_cut(n->machine, other, true);
        sim_after_us(w->c.sim, us / 4, reset_link, n);
        break;
    case 4:
        sim_link_latency(n->machine, other, 100, 100 + us / 16);
        break;
    case 5:
        sim_clock_jump(n->machine, (int64_t)(us / 8) - 50 * MS - sim_clock_error_us(n->machine));
        break;
    default:
        sim_disk_set_faults(n->machine, &(struct sim_disk_faults){.latency_factor = us % 30});
    }
}

static void fault(struct sim *s, void *world)
{
    struct world        *w = world;
    struct cluster_node *n = &w->c.nodes[1 + below(w, NODES)];
    uint64_t             kind = below(w, 14);

    if (--w->faults_left == 0)
        return;
    sim_after_us(s, below(w, 300 * MS), fault, w);
    oracle_update_marks(w->oracle);
    if (kind < 7 && n->store != NULL)
        harm(w, n, kind);
    for (size_t i = 1; i <= NODES && kind >= 3; i++) {
        if (w->c.nodes[i].is_ready)
            assert_st_ok(env_spawn(w->c.nodes[i].env, "change", change_main, &w->c.nodes[i], NULL));
    }
}

/* ---- a run ---- */

static void replicate(struct env *env, void *node)
{
    (void)env;
    assert_st_ok(
        store_change_replicas(((struct cluster_node *)node)->store, RANGE_FIRST,
                              &(struct replica_change){.add = (uint64_t[]){2, 3}, .add_count = 2}));
}

/* Node 1 leads all keys, 2 and 3 follow, and 4 has no replica. */
static void start(struct world *w, uint64_t seed)
{
    struct sim_options o = {.clock_skew_max_us = 20 * MS, .clock_drift_max_ppm = 200};

    w->oracle = oracle_new(open_stores, w);
    w->range_last = 100;
    w->storage_last = LEDGER;
    w->c.on_open = on_open;
    w->c.options.on_apply = oracle_on_apply;
    w->c.options.on_apply_ctx = w->oracle;
    stores_open(&w->c, NODES, seed, &o);
    stores_await_up(&w->c);
    (void)stores_await_lease(&w->c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    sim_do(w->c.sim, w->c.nodes[1].machine, replicate, &w->c.nodes[1]);
    w->has_started = true;
}

static bool is_quiet(void *world)
{
    struct world *w = world;

    for (size_t i = 1; i <= NODES && w->faults_left == 0; i++) {
        struct txn_stats stats;
        struct kv_work   work;

        if (!w->c.nodes[i].is_ready)
            return false;
        txn_system_stats(w->txns[i], &stats);
        kv_work(w->kv[i], &work);
        if (stats.active > 0 || work.latches > 0)
            return false;
    }
    return w->faults_left == 0;
}

/* Whether all replicas of the ledger have closed it up to a second ago. */
static bool has_caught_up(void *world)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct world               *w = world;

    for (uint64_t row = 0; row <= ROWS; row++) {
        slice                key = key_of(a, LEDGER, row);
        struct cluster_node *leader = stores_leaseholder(&w->c, key);
        struct range_info    info;

        if (leader == NULL || !store_range_of(leader->store, key, &info))
            return false;
        for (size_t i = 0; i < info.desc->replica_count && info.desc->replica_count > 1; i++) {
            struct cluster_node *n = &w->c.nodes[info.desc->replicas[i].node_id];
            struct closed_range  range;

            if (!closed_ts_find(store_replicator(n->store)->closed_ts, key, &range) ||
                hlc_wall_us(range.ts) + SECOND_US < hlc_wall_us(hlc_last(leader->clock)))
                return false;
        }
    }
    return true;
}

/* Appends what is wrong to `out`. Returns the reads that followers have served since their start.
 * With workers, the bugs are of the fast path. */
static uint64_t run_seed(uint64_t seed, uint32_t bugs, bool has_workers, struct buf *out)
{
    static const uint64_t lags_us[] = {1, 20 * MS, 400 * MS}, rounds_us[] = {10 * MS, 40 * MS};
    static struct world   w;
    uint64_t              reads = 0;

    w = (struct world){.bugs = has_workers ? 0 : bugs,
                       .fast_bugs = has_workers ? bugs : 0,
                       .has_workers = has_workers,
                       .has_clients = true,
                       .lag_us = lags_us[seed % 3],
                       .round_us = rounds_us[seed / 3 % 2],
                       .faults_left = FAULTS,
                       .c.rarely_flushes = seed % 4 == 1,
                       .c.options.log_size_max = seed % 5 == 0 ? 4096 : 0};
    start(&w, seed);
    sim_after_us(w.c.sim, 10 * MS, fault, &w);
    (void)sim_run_us(w.c.sim, SECOND_US);
    if (sim_run_until(w.c.sim, is_quiet, &w, 90 * (uint64_t)SECOND_US) != SIM_DONE)
        w.wrong = "transactions or latches stay for ever";
    for (int i = 0; w.wrong == NULL && !(is_quiet(&w) && has_caught_up(&w)); i++) {
        (void)sim_run_us(w.c.sim, 100 * MS);
        if (i == 300)
            w.wrong = "the closed timestamp of a replica stands still";
    }
    /* A committed part is readable before a Finish request writes its versions. */
    (void)sim_run_us(w.c.sim, SECOND_US);
    if (w.wrong == NULL)
        w.wrong = oracle_check(w.oracle);
    if (w.wrong != NULL)
        buf_append_cstr(out, w.wrong);
    for (size_t i = 1; i <= NODES; i++)
        reads += w.c.nodes[i].is_ready ? kv_closed_reads(w.kv[i]) : 0;
    sim_free(w.c.sim);
    oracle_free(w.oracle);
    return reads;
}

static void run_seeds(bool has_workers, unsigned count)
{
    SCOPED(buf) struct buf wrong = {0};
    unsigned long long     from, to, reads = 0;

    for (test_seed_range(&from, &to, count); test_at_seed(from, to); from++) {
        reads += run_seed(from, 0, has_workers, &wrong);
        if (wrong.size > 0)
            fail_seed(from, "%s", buf_cstr(&wrong));
    }
    printf("%llu reads at followers\n", reads);
    assert_true(reads > 0);
}

static void seeds(UNUSED void **state)
{
    run_seeds(false, 12);
}

static void worker_seeds(UNUSED void **state)
{
    run_seeds(true, 4);
}

static bool worker_fails(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf wrong = {0};

    (void)run_seed(seed, bug, true, &wrong);
    return wrong.size > 0;
}

static void planted_in_workers(UNUSED void **state)
{
    test_notices(worker_fails, FAST_BUG_OLD_CLOSED, "a worker's old view at a new closed time",
                 500);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf wrong = {0};

    (void)run_seed(seed, bug, false, &wrong);
    return wrong.size > 0;
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, CLOSED_TS_BUG_NO_LIMIT, "a timestamp closed too early: under a latch", 500);
    test_notices(fails, CLOSED_TS_BUG_NO_PROTECTION, "a timestamp closed too early: no push", 500);
    test_notices(fails, CLOSED_TS_BUG_NO_INDEX, "a timestamp closed too early: entries missing",
                 500);
    test_notices(fails, CLOSED_TS_BUG_NO_LEASE, "a timestamp closed too early: no lease", 500);
    test_notices(fails, CLOSED_TS_BUG_NO_STREAM, "a timestamp closed too early: update lost", 500);
}

/* ---- scenarios without faults, with the times of real nodes ---- */

static void see_request(void *world, const struct tapped *m)
{
    struct world *w = world;

    w->requests[m->from][m->to] += !m->is_served && strcmp(m->kind, "end") != 0;
    if (w->delays_chunks && m->request->descriptor == &bulk__request__descriptor &&
        ((const Bulk__Request *)m->request)->kind == BULK__REQUEST__KIND__WRITE) {
        w->delays_chunks = false; /* this is the record, which has their timestamp */
        kv_tap_hold(w->tap, m->from, m->to, "bulk", false);
    }
}

static int open_scenario(void **state)
{
    static struct world w;

    w = (struct world){.tap = kv_tap_new(see_request, &w)};
    start(&w, 1);
    *state = &w;
    return 0;
}

static int close_scenario(void **state)
{
    struct world *w = *state;

    assert_null(oracle_check(w->oracle));
    sim_free(w->c.sim);
    oracle_free(w->oracle);
    kv_tap_free(w->tap);
    return 0;
}

/* One step of a transaction, at its node. */
struct step {
    struct work        k;
    struct txn_options options;
    uint64_t           age_us; /* not 0: a historical read */
    work_fn           *fn;
    enum status_code   code;
};

static void step_main(struct env *env, void *step)
{
    struct step *s = step;
    status       st;

    if (s->age_us != 0)
        s->options.as_of = hlc_make(env_wall_us(env) - s->age_us, 0);
    if (s->k.t == NULL) {
        s->k.a = arena_new(env_heap(env), NULL);
        assert_st_ok(txn_begin(s->k.w->txns[s->k.n->id], &s->options, &s->k.t));
    }
    st = s->fn(&s->k);
    s->code = status_code(st);
    st_clear(st);
}

static enum status_code step(struct step *s, work_fn *fn)
{
    s->fn = fn;
    sim_do(s->k.w->c.sim, s->k.n->machine, step_main, s);
    return s->code;
}

static struct step at_node(struct world *w, uint64_t node, uint64_t age_us)
{
    return (struct step){.k = {.w = w, .n = &w->c.nodes[node]}, .age_us = age_us};
}

static status commit(const struct work *k)
{
    status st = txn_commit(k->t);

    txn_free(k->t);
    return st;
}

static status write_first(const struct work *k)
{
    return put(k, LEDGER, 1, ++k->w->number_last);
}

static status write_second(const struct work *k)
{
    return put(k, LEDGER, 2, 1);
}

/* The first row has the number 1: by a get, a batch and both scans. */
static status read_first(const struct work *k)
{
    uint64_t number = 0;

    TRY_RETURN(get(k, LEDGER, 1, &number));
    assert_int_equal(number, 1);
    txn_expect_list(k->t);
    for (uint64_t row = 3; row <= ROWS; row++)
        txn_expect_get(k->t, key_of(k->a, LEDGER, row));
    TRY_RETURN(get(k, LEDGER, 3, &number));
    for (int reverse = 0; reverse < 2; reverse++) {
        struct txn_scan    scan = {key_of(k->a, LEDGER, 0), key_of(k->a, LEDGER, 2),
                                   .reverse = reverse};
        struct txn_cursor *cursor;
        slice              key, value;

        assert_st_ok(txn_scan_open(k->t, &scan, &cursor));
        assert_st_ok(txn_cursor_next(cursor, &key, &value));
        assert_int_equal(get_u64le(value.data), 1);
        txn_cursor_close(cursor);
    }
    return STATUS_OK;
}

static enum status_code whole(struct world *w, uint64_t node, uint64_t age_us, work_fn *fn)
{
    struct step      s = at_node(w, node, age_us);
    enum status_code code = step(&s, fn), end = step(&s, commit);

    return code != ST_SUCCESS ? code : end;
}

/* The requests that `node` sends to `to` for read_first(). */
static uint64_t requests_to_read(struct world *w, uint64_t node, uint64_t to, uint64_t age_us)
{
    uint64_t before = w->requests[node][to];

    assert_int_equal(whole(w, node, age_us, read_first), ST_SUCCESS);
    return w->requests[node][to] - before;
}

static void write_and_wait(struct world *w)
{
    assert_int_equal(whole(w, 1, 0, write_first), ST_SUCCESS);
    (void)sim_run_us(w->c.sim, 1500 * MS);
}

static void follower_reads_beside_locks(void **state)
{
    struct world *w = *state;
    struct step   writer = at_node(w, 3, 0);

    write_and_wait(w);
    assert_int_equal(requests_to_read(w, 2, 1, SECOND_US), 0);
    assert_int_equal(step(&writer, read_first), ST_SUCCESS);
    assert_int_equal(step(&writer, write_first), ST_SUCCESS);
    for (int i = 0; i < 20; i++) {
        (void)sim_run_us(w->c.sim, 137 * MS);
        assert_int_equal(requests_to_read(w, 2, 1, 600 * MS), 0);
    }
    assert_int_not_equal(requests_to_read(w, 2, 1, 100 * MS), 0);
    assert_int_equal(step(&writer, commit), ST_SUCCESS);
}

static void cut_off_follower(void **state)
{
    struct world *w = *state;

    write_and_wait(w);
    sim_isolate(w->c.nodes[2].machine, true);
    (void)sim_run_us(w->c.sim, SECOND_US);
    assert_int_equal(whole(w, 2, 2 * SECOND_US, read_first), ST_SUCCESS);
    assert_int_equal(whole(w, 2, SECOND_US, read_first), ST_CONNECTION_FAILURE);
}

/* What it has read is changed, so it can commit only below that change. */
static enum status_code outlast_change(struct world *w, bool reads_past)
{
    struct step slow = at_node(w, 4, 0);

    write_and_wait(w);
    assert_int_equal(step(&slow, read_first), ST_SUCCESS);
    (void)sim_run_us(w->c.sim, 2 * SECOND_US);
    if (reads_past)
        assert_int_not_equal(requests_to_read(w, 2, 1, SECOND_US), 0);
    assert_int_equal(whole(w, 1, 0, write_first), ST_SUCCESS);
    (void)sim_run_us(w->c.sim, 5 * SECOND_US);
    assert_int_equal(step(&slow, write_second), ST_SUCCESS);
    return step(&slow, commit);
}

static void long_transaction(void **state)
{
    assert_int_equal(outlast_change(*state, false), ST_SUCCESS);
}

static void wanted_range(void **state)
{
    assert_int_equal(outlast_change(*state, true), ST_SERIALIZATION);
}

static void split_off_sheets(struct env *env, void *node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct cluster_node        *n = node;

    assert_st_ok(store_split(n->store, RANGE_FIRST, key_of(a, UINT64_MAX - 1, 0), 101));
    assert_st_ok(store_split(n->store, RANGE_FIRST, key_of(a, LEDGER + 1, 0), 102));
}

static status read_sheet(const struct work *k)
{
    uint64_t number;

    return get(k, LEDGER + 1, 1, &number);
}

static status commit_and_stay(const struct work *k)
{
    return txn_commit(k->t);
}

/* The chunks of a load are delayed, and meanwhile the range of the sheet is closed, but not that of
 * its head. Returns whether the commit is above the closed timestamp of a follower that never gets
 * the chunks. */
static bool commits_above_closed(struct world *w, enum bulk_bug bug)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct step                 loader = at_node(w, 4, 0);
    struct closed_range         range;

    sim_do(w->c.sim, w->c.nodes[1].machine, split_off_sheets, &w->c.nodes[1]);
    write_and_wait(w);
    assert_int_equal(whole(w, 2, SECOND_US, read_sheet), ST_SUCCESS);
    txn_system_set_buffer_size(w->txns[4], 8 * ROW_SIZE); /* the head needs no span latch */
    bulk_plant(w->txns[4]->bulk, bug);
    assert_int_equal(step(&loader, read_first), ST_SUCCESS);
    assert_int_equal(step(&loader, load_sheet), ST_SUCCESS);
    w->delays_chunks = true;
    loader.fn = commit_and_stay;
    assert_st_ok(env_spawn(w->c.nodes[4].env, "commit", step_main, &loader, NULL));
    (void)sim_run_us(w->c.sim, SECOND_US);
    sim_isolate(w->c.nodes[2].machine, true);
    kv_tap_release(w->tap);
    (void)sim_run_us(w->c.sim, SECOND_US);
    assert_int_not_equal(txn_commit_ts(loader.k.t), 0);
    assert_true(closed_ts_find(store_replicator(w->c.nodes[2].store)->closed_ts,
                               key_of(a, LEDGER + 1, 1), &range));
    return txn_commit_ts(loader.k.t) > range.ts;
}

static void late_chunks(void **state)
{
    assert_true(commits_above_closed(*state, BULK_BUG_NONE));
}

static void late_chunks_ignored(void **state)
{
    assert_false(commits_above_closed(*state, BULK_BUG_NOT_CLOSED));
}

static void nearest_replica(void **state)
{
    struct world *w = *state;

    for (uint64_t i = 1; i <= 2; i++)
        sim_link_latency(w->c.nodes[4].machine, w->c.nodes[i].machine, 20 * MS, 20 * MS);
    for (uint64_t i = 1; i <= 3; i++) { /* so that the round trips are measured */
        sim_reset_conns(w->c.nodes[4].machine, w->c.nodes[i].machine);
    }
    write_and_wait(w);
    (void)sim_run_us(w->c.sim, 3 * SECOND_US);
    assert_int_not_equal(requests_to_read(w, 4, 3, SECOND_US), 0);
    assert_int_equal(w->requests[4][1] + w->requests[4][2], 0);
    assert_int_equal(requests_to_read(w, 4, 3, 100 * MS), 0);
    stores_crash(&w->c.nodes[3], SIM_KILL);
    assert_int_not_equal(requests_to_read(w, 4, 1, SECOND_US), 0);
}

static void split_often(struct env *env, void *node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct cluster_node        *n = node;

    for (uint64_t i = 200; i > 0; i--)
        assert_st_ok(store_split(n->store, RANGE_FIRST, key_of(a, LEDGER, i), 100 + i));
}

/* That node 1 sends in four idle seconds, in which it must propose nothing and wake no replica. */
static uint64_t idle_bytes(struct world *w)
{
    const struct cluster_node *n = &w->c.nodes[1];
    struct store_stats         before, after;
    uint64_t                   bytes;

    (void)sim_run_us(w->c.sim, 2 * SECOND_US);
    bytes = metric_get(&n->rpc->by_class[RPC_CLASS_RAFT].bytes_sent);
    store_stats(n->store, &before);
    (void)sim_run_us(w->c.sim, 4 * SECOND_US);
    store_stats(n->store, &after);
    assert_int_equal(after.proposals, before.proposals);
    return metric_get(&n->rpc->by_class[RPC_CLASS_RAFT].bytes_sent) - bytes;
}

static void idle_ranges(void **state)
{
    struct world *w = *state;
    uint64_t      of_one;

    write_and_wait(w);
    of_one = idle_bytes(w);
    sim_do(w->c.sim, w->c.nodes[1].machine, split_often, &w->c.nodes[1]);
    assert_in_range(idle_bytes(w), 1, of_one + of_one / 10);
    assert_int_equal(requests_to_read(w, 2, 1, 600 * MS), 0);
}

static void switched_off(void **state)
{
    struct world *w = *state;

    kv_set_switches(w->kv[1], (struct kv_switches){.no_closed_timestamps = true});
    write_and_wait(w);
    assert_int_not_equal(requests_to_read(w, 2, 1, SECOND_US), 0);
    kv_set_switches(w->kv[1], (struct kv_switches){0});
    (void)sim_run_us(w->c.sim, 200 * MS);
    assert_int_equal(requests_to_read(w, 2, 1, SECOND_US), 0);
}

#define SCENARIO(title, fn)                                                                        \
    {                                                                                              \
        title, fn, open_scenario, close_scenario, NULL                                             \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO("a follower serves historical reads locally while a writer holds locks",
                 follower_reads_beside_locks),
        SCENARIO("a follower that is cut off answers only what is closed", cut_off_follower),
        SCENARIO("a long transaction still commits at its snapshot", long_transaction),
        SCENARIO("a long transaction does not delay closing a range that has historical reads",
                 wanted_range),
        SCENARIO("a load commits above what was closed before its chunks arrived", late_chunks),
        SCENARIO("without that rule a follower would miss the chunks", late_chunks_ignored),
        SCENARIO("a node without a replica asks the nearest one", nearest_replica),
        SCENARIO("idle ranges cost no entries and no bytes", idle_ranges),
        SCENARIO("the switch stops and resumes closing", switched_off),
        T("nothing is written below a closed timestamp, and historical reads are exact", seeds),
        T("planted bugs are noticed", planted),
        T("historical reads on workers are exact too", worker_seeds),
        T("a planted bug of workers is noticed", planted_in_workers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
