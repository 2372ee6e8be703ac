/* Transactions that are larger than their buffers, over replicated stores in the simulator: four
 * nodes that crash, freeze and are cut off, and ranges that split, merge and move.
 *
 * The *ledger* has ROWS accounts. A raise adds 1 to each of them and to a counter, a transfer moves
 * 1 between two. So their sum is ROWS times the counter in every snapshot. The *sheet* is a table
 * that is repeatedly bulk-loaded, into newly created storage or into its own cleared storage. Its
 * head row records the storage and the edition. The *stock* is loaded under a span lock whenever it
 * is empty, while others insert and delete its rows, and all of them count their rows. In the end no
 * other key may be left, and no latch or lock.
 *
 * Most seeds send even small chunks as sorted files, and some keep so little log that a restarted
 * node needs a snapshot.
 *
 * A seed has about 26 simulated seconds of faults, or 5 with LINERA_SHORT or a planted bug.
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/common/store_cluster.h"

#include <inttypes.h>

#include "kv/bulk.h"
#include "kv/bulk_protocol.h"
#include "kv/gateway/bulk_internal.h"
#include "kv/knobs.h"
#include "range/intake.h"
#include "range/keys.h"
#include "range/knobs.h"
#include "rpc/loss.h"
#include "rpc/message.h"
#include "txn/bulk/load.h"
#include "txn/fresh.h"
#include "txn/txn_internal.h"

enum {
    NODES = 4,
    CLIENTS = 2, /* on each node */
    ROWS = 24,
    ROW_SIZE = 200,
    STOCK = 8,   /* its storage; the one before has its count */
    LEDGER = 10, /* its storage; those of the sheet follow */
    MS = 1000,
};

#define COUNTER                                                                                    \
    SLICE_LIT("\x04"                                                                               \
              "counter")
#define HEAD                                                                                       \
    SLICE_LIT("\x04"                                                                               \
              "head")

struct tally {
    struct bulk_stats bulk;
    size_t            committed, lost_locks, changes, merges, files, claims;
};

struct world {
    struct cluster     c;
    struct kv         *kv[NODES + 1];
    struct txn_system *txns[NODES + 1];
    enum bulk_bug      bug;
    size_t             buffer_size;
    bool               has_started;
    bool               is_calm; /* ranges change as planned, and nothing breaks */
    bool               has_frozen_commit;
    int                faults_left;
    uint64_t           range_last, storage_last;
    int64_t            raises_acknowledged, raises_possible;
    const char        *wrong; /* the first violation */
    struct tally       tally;
};

static void expect(struct world *w, bool holds, const char *otherwise)
{
    if (!holds && w->wrong == NULL)
        w->wrong = otherwise;
}

/* ---- transactions ---- */

struct work {
    struct world *w;
    struct env   *env;
    struct txn   *t;
    struct arena *a;
};

static uint64_t below(const struct work *k, uint64_t bound)
{
    return sim_rand_below(k->w->c.sim, bound);
}

/* Row 0 is the start of the storage, and has no value. */
static slice row_key(struct arena *a, uint64_t storage, uint64_t row)
{
    SCOPED(buf) struct buf key = {0};

    buf_init(&key, arena_heap(a));
    key_append_table(&key, storage);
    if (row > 0) { /* in two indexes */
        buf_put_ordered_u64(&key, 1 + row * 2 / (ROWS + 1));
        buf_put_ordered_u64(&key, row);
    }
    return arena_copy(a, buf_slice(&key));
}

/* Only raises write it. */
static slice mark_key(struct arena *a)
{
    return row_key(a, LEDGER - 1, 1);
}

static status put(const struct work *k, slice key, int64_t number)
{
    char value[ROW_SIZE] = {0};

    put_u64le(value, (uint64_t)number);
    return txn_put(k->t, key, slice_make(value, sizeof value));
}

static status get_locked(const struct work *k, slice key, enum lock_strength strength, int64_t *out)
{
    struct txn_row row;

    TRY_RETURN(txn_get_for(k->t, key, strength, LOCK_WAIT, k->a, &row));
    *out = row.found ? (int64_t)get_u64le(row.value.data) : 0;
    return STATUS_OK;
}

static status add(const struct work *k, slice key, int64_t amount)
{
    int64_t number;

    TRY_RETURN(get_locked(k, key, LOCK_UPDATE, &number));
    return put(k, key, number + amount);
}

/* The number of values in the span, and their sum. */
static status sum_up(const struct work *k, slice start, slice end, int64_t *count, int64_t *sum)
{
    struct txn_scan    scan = {.start = start, .end = end};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(k->t, &scan, &cursor));
    for (*count = *sum = 0; st_ok(st = txn_cursor_next(cursor, &key, &value)); ++*count)
        *sum += value.size == ROW_SIZE ? (int64_t)get_u64le(value.data) : 0;
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status linger(const struct work *k, uint64_t max_us)
{
    return env_sleep_us(k->env, below(k, max_us));
}

static status raise_all(const struct work *k)
{
    for (uint64_t row = 1; row <= ROWS; row++)
        TRY_RETURN(add(k, row_key(k->a, LEDGER, row), 1));
    TRY_RETURN(linger(k, 300 * MS)); /* so that leases move under its locks */
    TRY_RETURN(add(k, mark_key(k->a), 1));
    return add(k, COUNTER, 1);
}

static status transfer(const struct work *k)
{
    uint64_t row = 1 + below(k, ROWS - 1);

    TRY_RETURN(add(k, row_key(k->a, LEDGER, row), -1));
    return add(k, row_key(k->a, LEDGER, row + 1 + below(k, ROWS - row)), 1);
}

static status audit(const struct work *k)
{
    int64_t acknowledged = k->w->raises_acknowledged, count, sum, counter;

    TRY_RETURN(sum_up(k, row_key(k->a, LEDGER, 0), row_key(k->a, LEDGER + 1, 0), &count, &sum));
    TRY_RETURN(linger(k, 100 * MS));
    TRY_RETURN(sum_up(k, COUNTER, key_next(k->a, COUNTER), &count, &counter));
    expect(k->w, sum == counter * ROWS, "the ledger does not fit its counter");
    expect(k->w, counter >= acknowledged, "a raise that was acknowledged is missing");
    expect(k->w, counter <= k->w->raises_possible, "a raise that has failed is there");
    TRY_RETURN(sum_up(k, row_key(k->a, STOCK, 0), row_key(k->a, STOCK + 1, 0), &count, &sum));
    TRY_RETURN(sum_up(k, row_key(k->a, STOCK - 1, 0), row_key(k->a, STOCK, 0), &count, &counter));
    expect(k->w, sum == counter, "the stock does not fit its count");
    return STATUS_OK;
}

/* The head is the storage times EDITIONS plus the edition. Each edition leaves other rows out. */
enum { EDITIONS = 1 << 20, SHEET_ROWS = ROWS / 3 * 2 };

static status load_sheet(const struct work *k)
{
    int64_t  head, edition;
    uint64_t storage;

    TRY_RETURN(get_locked(k, HEAD, LOCK_UPDATE, &head));
    storage = (uint64_t)(head / EDITIONS);
    edition = head % EDITIONS + 1;
    if (head != 0)
        TRY_RETURN(
            txn_delete_range(k->t, row_key(k->a, storage, 0), row_key(k->a, storage + 1, 0)));
    txn_step(k->t);
    if (head == 0 || below(k, 3) > 0) {
        storage = ++k->w->storage_last;
        TRY_RETURN(txn_mark_fresh(k->t, row_key(k->a, storage, 0), row_key(k->a, storage + 1, 0)));
    }
    for (int64_t row = 1; row <= ROWS; row++) {
        if (row % 3 != edition % 3)
            TRY_RETURN(put(k, row_key(k->a, storage, (uint64_t)row), edition));
    }
    return put(k, HEAD, (int64_t)storage * EDITIONS + edition);
}

/* With `all` of every key above the ledger. */
static status check_sheet(const struct work *k, bool all)
{
    int64_t  head, count, sum;
    uint64_t storage;

    TRY_RETURN(get_locked(k, HEAD, LOCK_SHARE, &head));
    storage = (uint64_t)(head / EDITIONS);
    txn_step(k->t);
    TRY_RETURN(sum_up(k, row_key(k->a, all ? LEDGER + 1 : storage, 0),
                      all ? SLICE_EMPTY : row_key(k->a, storage + 1, 0), &count, &sum));
    TRY_RETURN(txn_confirm_absence(k->t));
    expect(k->w, count == (head != 0 ? SHEET_ROWS : 0) && sum == head % EDITIONS * SHEET_ROWS,
           all ? "keys were left behind" : "the sheet does not fit its head");
    return STATUS_OK;
}

static status read_sheet(const struct work *k)
{
    return check_sheet(k, false);
}

static status read_everything(const struct work *k)
{
    return check_sheet(k, true);
}

/* The rows of one index. */
enum { STOCK_ROWS = ROWS / 2 };

static status load_stock(const struct work *k)
{
    char             value[ROW_SIZE] = {1};
    struct txn_load *load;
    bool             is_claimed;
    status           st = STATUS_OK;

    TRY_RETURN(txn_claim_empty_span(k->t, row_key(k->a, STOCK, 1), row_key(k->a, STOCK, STOCK_ROWS),
                                    &is_claimed));
    if (!is_claimed)
        return STATUS_OK;
    k->w->tally.claims++;
    TRY_RETURN(txn_load_open(k->t, &load));
    for (uint64_t row = 1; st_ok(st) && row <= STOCK_ROWS; row++)
        st = txn_load_add(load, row_key(k->a, STOCK, row), slice_make(value, sizeof value));
    TRY_RETURN(txn_load_close(load, st));
    TRY_RETURN(linger(k, 300 * MS));
    return add(k, row_key(k->a, STOCK - 1, 1), STOCK_ROWS);
}

/* Insert one row, or delete all. */
static status change_stock(const struct work *k)
{
    bool     inserts = below(k, 3) == 0;
    uint64_t first = inserts ? 1 + below(k, STOCK_ROWS) : 1;
    int64_t  added = 0, exists;

    for (uint64_t row = first; row <= (inserts ? first : STOCK_ROWS); row++) {
        slice key = row_key(k->a, STOCK, row);

        TRY_RETURN(get_locked(k, key, LOCK_UPDATE, &exists));
        TRY_RETURN(inserts ? put(k, key, 1) : txn_delete(k->t, key));
        added += inserts - exists;
    }
    return add(k, row_key(k->a, STOCK - 1, 1), added);
}

typedef status work_fn(const struct work *k);

/* The mark of a raise is staged, and its counter is not. Both have the same timestamp. */
static status compare_times(const struct work *k)
{
    struct txn_stored mark, counter;

    TRY_RETURN(txn_lock_read(k->t, mark_key(k->a), LOCK_SHARE, LOCK_WAIT, k->a, &mark));
    TRY_RETURN(txn_lock_read(k->t, COUNTER, LOCK_SHARE, LOCK_WAIT, k->a, &counter));
    TRY_RETURN(txn_confirm_absence(k->t));
    expect(k->w, mark.ts == counter.ts, "the writes of a raise have different timestamps");
    return STATUS_OK;
}

static void freeze_for_good(struct sim *s, void *node);
static void split_new_storage(struct sim *s, void *world);

/* Whether it has committed. READ COMMITTED relies on its locks alone. */
static bool run(struct cluster_node *n, work_fn *fn)
{
    struct world               *w = CONTAINER_OF(n->c, struct world, c);
    SCOPED(arena) struct arena *a = arena_new(env_heap(n->env), NULL);
    struct work                 k = {.w = w, .env = n->env, .a = a};
    bool                        may_prove = fn == raise_all || fn == transfer;
    struct txn_options          o = {.isolation = fn == audit ? TXN_SNAPSHOT : TXN_READ_COMMITTED};
    enum status_code            code;
    status                      st;

    if (may_prove && below(&k, 4) == 0)
        o.isolation = TXN_SERIALIZABLE;
    assert_st_ok(txn_begin(w->txns[n->id], &o, &k.t));
    st = fn(&k);
    if (st_ok(st)) {
        w->raises_possible += fn == raise_all;
        if (fn == load_sheet && !w->is_calm && !w->has_frozen_commit && below(&k, 4) == 0) {
            w->has_frozen_commit = true;
            sim_after_us(w->c.sim, below(&k, 10 * MS), freeze_for_good, n);
        }
        if (fn == load_sheet && below(&k, 2) == 0)
            sim_after_us(w->c.sim, below(&k, 20 * MS), split_new_storage, w);
        st = txn_commit(k.t);
        w->raises_acknowledged += fn == raise_all && st_ok(st);
        w->raises_possible -=
            fn == raise_all && !st_ok(st) && status_code(st) != ST_OUTCOME_UNKNOWN;
    }
    txn_free(k.t);
    code = status_code(st);
    w->tally.committed += st_ok(st);
    w->tally.lost_locks += txn_is_lock_loss(st);
    if (code == ST_SERIALIZATION || code == ST_DEADLOCK || code == ST_CONNECTION_FAILURE ||
        code == ST_OUTCOME_UNKNOWN) {
        st_clear(st);
        return false;
    }
    assert_st_ok(st);
    return true;
}

/* ---- a node ---- */

static void client_main(struct env *env, void *arg)
{
    static work_fn *const kinds[] = {raise_all,  transfer,      audit,      load_sheet,  audit,
                                     read_sheet, compare_times, load_stock, change_stock};
    struct cluster_node  *n = arg;
    struct world         *w = CONTAINER_OF(n->c, struct world, c);

    while (!w->has_started || w->faults_left > 0) {
        st_clear(env_sleep_us(env, sim_rand_below(w->c.sim, 100 * MS)));
        if (w->has_started)
            (void)run(n, kinds[sim_rand_below(w->c.sim, ARRAY_LEN(kinds))]);
    }
}

static size_t list_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    size_t count = 0;

    (void)ctx;
    for (; count < MIN(max, (size_t)NODES); count++)
        nodes[count] = count + 1;
    return count;
}

static void on_open(struct cluster_node *n)
{
    struct world     *w = CONTAINER_OF(n->c, struct world, c);
    struct kv_options o = {.nodes = list_nodes,
                           .node_id = n->id,
                           .rpc = n->rpc,
                           .clock = n->clock,
                           .engine = n->engine,
                           .replicator = store_replicator(n->store)};

    assert_st_ok(kv_open(n->env, &o, &w->kv[n->id]));
    assert_st_ok(txn_system_new(n->env, n->clock, w->kv[n->id], &w->txns[n->id]));
    txn_system_set_buffer_size(w->txns[n->id], w->buffer_size);
    bulk_plant(w->txns[n->id]->bulk, w->bug);
    for (int i = 0; i < CLIENTS; i++)
        assert_st_ok(env_spawn(n->env, "client", client_main, n, NULL));
}

static void on_apply(void *node, const struct arrival *a)
{
    struct cluster_node  *n = node;
    struct world         *w = CONTAINER_OF(n->c, struct world, c);
    struct sorted_summary keys;
    struct range_info     range;

    if (a->file.size == 0 || n->store == NULL)
        return;
    w->tally.files++;
    assert_true(sorted_file_summarize(a->file, &keys));
    expect(w, store_range_of(n->store, keys.first, &range) && range_desc_has(range.desc, keys.last),
           "a file has keys of two ranges");
}

static void tally_add(struct tally *to, const struct bulk_stats *s)
{
    to->bulk.commits += s->commits;
    to->bulk.span_latches += s->span_latches;
    to->bulk.condensed += s->condensed;
    to->bulk.completed += s->completed;
    to->bulk.rolled_back += s->rolled_back;
    to->bulk.void_permits += s->void_permits;
}

static void tally_node(struct world *w, const struct cluster_node *n)
{
    if (n->is_ready)
        tally_add(&w->tally, bulk_stats(w->txns[n->id]->bulk));
}

/* ---- faults ---- */

static status merge_with_next(const struct cluster_node *n, const struct range_info *left)
{
    struct world     *w = CONTAINER_OF(n->c, struct world, c);
    uint64_t          left_id = left->desc->id;
    struct range_info right;

    if (left->desc->end.size == 0 || !store_range_of(n->store, left->desc->end, &right))
        return STATUS_NO_DATA;
    TRY_RETURN(store_merge(n->store, left_id, right.desc->id));
    w->tally.merges++;
    return STATUS_OK;
}

/* Change the range of a random key, if this node has its lease. */
static void change_main(struct env *env, void *arg)
{
    struct cluster_node        *n = arg;
    struct world               *w = CONTAINER_OF(n->c, struct world, c);
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct sim                 *s = w->c.sim;
    uint64_t storages[] = {STOCK, LEDGER, LEDGER, w->storage_last, w->storage_last + 1, UINT64_MAX};
    slice    key =
        row_key(a, storages[sim_rand_below(s, ARRAY_LEN(storages))], sim_rand_below(s, ROWS + 1));
    uint64_t          to = 1 + sim_rand_below(s, NODES), from = 1 + sim_rand_below(s, NODES);
    uint64_t          kind = sim_rand_below(s, 7);
    struct range_info info;
    status            st;

    if (stores_leaseholder(&w->c, key) != n || !store_range_of(n->store, key, &info))
        return;
    if (kind < 2)
        st = store_split(n->store, info.desc->id, key, ++w->range_last);
    else if (kind < 4)
        st = merge_with_next(n, &info);
    else if (kind < 6)
        st = store_transfer_lease(n->store, info.desc->id, to);
    else
        st = store_change_replicas(
            n->store, info.desc->id,
            &(struct replica_change){
                .add = &to, .add_count = 1, .remove = &from, .remove_count = 1});
    w->tally.changes += st_ok(st);
    st_clear(st);
}

static void split_main(struct env *env, void *arg)
{
    struct cluster_node        *n = arg;
    struct world               *w = CONTAINER_OF(n->c, struct world, c);
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    slice             key = row_key(a, w->storage_last, 2 + sim_rand_below(w->c.sim, ROWS - 2));
    struct range_info info;

    if (stores_leaseholder(&w->c, key) == n && store_range_of(n->store, key, &info))
        st_clear(store_split(n->store, info.desc->id, key, ++w->range_last));
}

/* During a commit, so that the split often overtakes a file that is waiting to be proposed. */
static void split_new_storage(UNUSED struct sim *s, void *world)
{
    struct world *w = world;

    for (size_t i = 1; i <= NODES; i++) {
        if (w->c.nodes[i].store != NULL)
            assert_st_ok(env_spawn(w->c.nodes[i].env, "split", split_main, &w->c.nodes[i], NULL));
    }
}

static void start_again(struct sim *s, void *node)
{
    (void)s;
    stores_restart(node);
}

static void crash(struct sim *s, void *node)
{
    struct cluster_node *n = node;
    struct world        *w = CONTAINER_OF(n->c, struct world, c);

    if (n->store == NULL)
        return;
    tally_node(w, n);
    stores_crash(n, sim_rand_below(s, 2) == 0 ? SIM_KILL : SIM_POWER_LOSS);
    sim_after_us(s, sim_rand_below(s, 1500 * MS), start_again, n);
}

static void reconnect(struct sim *s, void *unused)
{
    (void)unused;
    sim_heal(s);
}

/* Others may clean up meanwhile. A node that crashes soon afterwards cannot undo what it does
 * then. */
static void freeze(struct sim *s, struct cluster_node *n)
{
    uint64_t us = sim_rand_below(s, 5000 * MS);

    sim_pause(n->machine, us);
    if (sim_rand_below(s, 2) == 0)
        sim_after_us(s, us + sim_rand_below(s, 40 * MS), crash, n);
}

/* In the middle of a commit, until others have cleaned up. It then sends one more chunk at most. */
static void freeze_for_good(struct sim *s, void *node)
{
    enum { FROZEN_US = 8000 * MS };

    sim_pause(((struct cluster_node *)node)->machine, FROZEN_US);
    sim_after_us(s, FROZEN_US + sim_rand_below(s, 20 * MS), crash, node);
}

static void trouble(struct sim *s, void *arg)
{
    struct world        *w = arg;
    struct cluster_node *n = &w->c.nodes[1 + sim_rand_below(s, NODES)];
    uint64_t             kind = w->is_calm || n->store == NULL ? 0 : sim_rand_below(s, 14);

    if (w->faults_left-- <= 0)
        return;
    for (size_t i = 1; i <= NODES && kind < 10; i++) {
        if (w->c.nodes[i].store != NULL)
            assert_st_ok(env_spawn(w->c.nodes[i].env, "change", change_main, &w->c.nodes[i], NULL));
    }
    if (kind == 10 || kind == 11)
        crash(s, n);
    if (kind == 12)
        freeze(s, n);
    if (kind == 13) {
        sim_isolate(n->machine, true);
        sim_after_us(s, sim_rand_below(s, 3000 * MS), reconnect, NULL);
    }
    sim_after_us(s, sim_rand_below(s, 400 * MS), trouble, w);
}

/* ---- a run ---- */

static void add_replicas(struct env *env, void *node)
{
    struct cluster_node  *n = node;
    struct replica_change two_more = {.add = (const uint64_t[]){2, 3}, .add_count = 2};

    (void)env;
    assert_st_ok(store_change_replicas(n->store, RANGE_FIRST, &two_more));
}

static void check_end(struct env *env, void *node)
{
    struct cluster_node *n = node;
    struct world        *w = CONTAINER_OF(n->c, struct world, c);

    (void)env;
    expect(w, run(n, audit) && run(n, read_everything), "the data cannot be read in the end");
}

static bool is_quiet(void *arg)
{
    struct world *w = arg;

    for (size_t i = 1; i <= NODES && w->faults_left < 0; i++) {
        struct txn_stats stats;
        struct kv_work   work;

        if (!w->c.nodes[i].is_ready)
            return false;
        txn_system_stats(w->txns[i], &stats);
        kv_work(w->kv[i], &work);
        if (stats.active > 0 || work.latches > 0 || work.locks > 0)
            return false;
    }
    return w->faults_left < 0;
}

/* `bug` is an enum bulk_bug, or STORE_BUG_FILE_NO_BOUNDS. */
static void run_seed(uint64_t seed, uint32_t bug, struct world *w)
{
    static const size_t buffer_sizes[] = {1, 2000, 5000};
    struct sim_options  o = {.clock_skew_max_us = 20 * MS, .clock_drift_max_ppm = 200};

    *w = (struct world){.c.on_open = on_open,
                        .c.options = {.on_apply = on_apply,
                                      .bugs = bug & STORE_BUG_FILE_NO_BOUNDS,
                                      .part_size = seed % 2 == 0 ? 1024 : 0,
                                      .log_size_max = seed % 7 < 2 ? 8192 : 0},
                        .bug = (enum bulk_bug)(bug & ~(uint32_t)STORE_BUG_FILE_NO_BOUNDS),
                        .buffer_size = buffer_sizes[seed % ARRAY_LEN(buffer_sizes)],
                        .is_calm = bug == BULK_BUG_NONE && seed % 4 == 0,
                        .faults_left = bug == BULK_BUG_NONE ? (int)short_or_full(25, 130) : 25,
                        .range_last = 100,
                        .storage_last = LEDGER};
    KNOB(INGESTED_CHUNK_SIZE_MIN) = seed % 5 == 0 ? SIZE_MAX : ROW_SIZE;
    KNOB(FILE_PAUSE_CHANCE) = seed % 3 == 0 ? 0 : 2;
    stores_open(&w->c, NODES, seed, &o);
    stores_await_up(&w->c);
    (void)stores_await_lease(&w->c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    sim_do(w->c.sim, w->c.nodes[1].machine, add_replicas, &w->c.nodes[1]);
    w->has_started = true;
    sim_after_us(w->c.sim, 10 * MS, trouble, w);
    /* A node may be frozen, and a lease be on its way, when all is quiet for the first time. */
    for (int i = 0; i < 2; i++) {
        expect(w, sim_run_until(w->c.sim, is_quiet, w, 90 * (uint64_t)SECOND_US) == SIM_DONE,
               "transactions, latches or locks stay for ever");
        (void)sim_run_us(w->c.sim, 7 * (uint64_t)SECOND_US);
    }
    if (w->wrong == NULL)
        sim_do(w->c.sim, w->c.nodes[1].machine, check_end, &w->c.nodes[1]);
    expect(w, !w->is_calm || w->tally.lost_locks == 0, "locks were lost although nothing broke");
    for (size_t i = 1; i <= NODES && w->wrong == NULL; i++)
        tally_node(w, &w->c.nodes[i]);
    printf("seed %llu hash %016llx\n", (unsigned long long)seed,
           (unsigned long long)sim_trace_hash(w->c.sim));
    sim_free(w->c.sim);
}

static void seeds(void **state)
{
    unsigned long long from, to;
    struct tally       sum = {0};
    struct world       w;

    (void)state;
    for (test_seed_range(&from, &to, 4); test_at_seed(from, to); from++) {
        run_seed(from, BULK_BUG_NONE, &w);
        if (w.wrong != NULL)
            fail_seed(from, "%s", w.wrong);
        tally_add(&sum, &w.tally.bulk);
        sum.committed += w.tally.committed;
        sum.changes += w.tally.changes;
        sum.merges += w.tally.merges;
        sum.files += w.tally.files;
        sum.claims += w.tally.claims;
        sum.lost_locks += w.tally.lost_locks;
    }
    printf("%zu committed, %zu lost their locks, %zu changes of ranges, %zu of them merges\n",
           sum.committed, sum.lost_locks, sum.changes, sum.merges);
    printf("%" PRIu64 " in chunks, %" PRIu64 " span latches, %" PRIu64 " void permits, %" PRIu64
           " condensed elsewhere; for lost gateways %" PRIu64 " completed, %" PRIu64
           " rolled back\n",
           sum.bulk.commits, sum.bulk.span_latches, sum.bulk.void_permits, sum.bulk.condensed,
           sum.bulk.completed, sum.bulk.rolled_back);
    printf("%zu files ingested, %zu spans claimed\n", sum.files, sum.claims);
    assert_true(sum.bulk.commits > 0 && sum.bulk.span_latches > 0);
}

/* ---- a gateway that is lost after its commit decision ---- */

enum { GATEWAY = NODES }; /* it has no replica */

static void split_ledger(struct env *env, void *node)
{
    struct cluster_node        *n = node;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    for (uint64_t row = ROWS - 1; row > 5; row -= 6) /* each index lies in several ranges */
        assert_st_ok(store_split(n->store, RANGE_FIRST, row_key(a, LEDGER, row), 100 + row));
}

static void raise_main(struct env *env, void *node)
{
    (void)env;
    assert_true(run(node, raise_all));
}

static bool has_decided(void *arg)
{
    struct world *w = arg;

    return bulk_stats(w->txns[GATEWAY]->bulk)->commits > 0;
}

static void expect_encryption(struct env *env, void *node)
{
    struct cluster_node        *n = node;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    SCOPED(buf) struct buf      records = {0};
    struct engine_iter         *it;
    ProtobufCMessage           *m;

    key_append_index(&records, BULK_STORAGE, 0);
    assert_st_ok(engine_iter_open(
        n->engine, &(struct engine_iter_options){.prefix = buf_slice(&records), .ts = HLC_TS_MAX},
        &it));
    assert_st_ok(engine_iter_first(it));
    assert_true(it->valid);
    assert_st_ok(message_from_row(&bulk__record__descriptor, it->value, "a record", a, &m));
    assert_true(((Bulk__Record *)m)->is_encrypted);
    engine_iter_close(it);
}

/* All nodes lose their power while the gateway applies a raise. So the span latches are restored
 * from disk, and some groups have none left. */
static void lose_gateway(uint64_t after_us, struct tally *sum)
{
    struct world         w = {.c.on_open = on_open,
                              .buffer_size = 2000,
                              .has_started = true,
                              .is_calm = true,
                              .faults_left = -1};
    struct cluster_node *first = &w.c.nodes[1], *gateway = &w.c.nodes[GATEWAY];

    stores_open(&w.c, NODES, 1 + after_us, &(struct sim_options){0});
    stores_await_up(&w.c);
    (void)stores_await_lease(&w.c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    sim_do(w.c.sim, first->machine, add_replicas, first);
    sim_do(w.c.sim, first->machine, split_ledger, first);
    assert_st_ok(env_spawn(gateway->env, "raise", raise_main, gateway, NULL));
    assert_int_equal(sim_run_until(w.c.sim, has_decided, &w, 20 * (uint64_t)SECOND_US), SIM_DONE);
    w.raises_acknowledged = 1;
    sim_pause(gateway->machine, 100 * MS);
    sim_do(w.c.sim, first->machine, expect_encryption, first);
    (void)sim_run_us(w.c.sim, 100 * MS + after_us);
    w.raises_acknowledged = 1; /* the gateway may have got to its end */
    for (size_t i = 1; i <= NODES; i++) {
        stores_crash(&w.c.nodes[i], SIM_POWER_LOSS);
        stores_restart(&w.c.nodes[i]);
    }
    (void)sim_run_us(w.c.sim, 10 * (uint64_t)SECOND_US);
    expect(&w, is_quiet(&w), "latches or locks stay");
    sim_do(w.c.sim, first->machine, check_end, first);
    if (w.wrong != NULL)
        fail_msg("after %" PRIu64 " us: %s", after_us, w.wrong);
    for (size_t i = 1; i <= NODES; i++)
        tally_node(&w, &w.c.nodes[i]);
    sum->bulk.completed += w.tally.bulk.completed;
    sim_free(w.c.sim);
}

static void lost_gateways(void **state)
{
    struct tally sum = {0};

    (void)state;
    KNOB(INGESTED_CHUNK_SIZE_MIN) = ROW_SIZE;
    for (uint64_t after_us = 0; after_us < 40 * MS; after_us += 5 * MS)
        lose_gateway(after_us, &sum);
    assert_true(sum.bulk.completed > 2);
}

/* ---- ranges that have lost different commits ---- */

static status put_undecided_record(const struct work *k)
{
    Kv__Span     span = KV__SPAN__INIT, *fresh = &span;
    Bulk__Record record = BULK__RECORD__INIT;

    span.start = pb_bytes(row_key(k->a, k->w->storage_last, 0));
    span.end = pb_bytes(row_key(k->a, k->w->storage_last + 1, 0));
    record.fresh = &fresh;
    record.n_fresh = 1;
    return txn_put(k->t, bulk_record_key(k->a, 3), message_pack(&record.base, k->a));
}

static status latch_first_rows(const struct work *k)
{
    struct bulk  *b = k->w->txns[GATEWAY]->bulk;
    Bulk__Request q =
        bulk_request(BULK__REQUEST__KIND__ADMIT, 5,
                     (struct kv_span){row_key(k->a, LEDGER, 1), row_key(k->a, LEDGER, 4)});
    const Bulk__Answer *answer;

    TRY_RETURN(bulk_call(b, &q, k->a, &answer));
    q.kind = BULK__REQUEST__KIND__LATCH;
    q.permit = answer->permit;
    TRY_RETURN(bulk_call(b, &q, k->a, &answer));
    assert_int_not_equal(answer->ts, 0);
    return STATUS_OK;
}

static void leave_behind(UNUSED struct env *env, void *node)
{
    assert_true(run(node, load_sheet) && run(node, put_undecided_record) &&
                run(node, latch_first_rows)); /* without a record */
}

static void lost_commits(UNUSED void **state)
{
    struct world w = {.c.on_open = on_open,
                      .buffer_size = 2000,
                      .has_started = true,
                      .is_calm = true,
                      .faults_left = -1,
                      .range_last = 100,
                      .storage_last = LEDGER};

    stores_open(&w.c, NODES, 1, &(struct sim_options){0});
    stores_await_up(&w.c);
    (void)stores_await_lease(&w.c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    for (size_t i = 1; i <= NODES; i++)
        rpc_note_loss(w.c.nodes[i].rpc, UINT64_MAX);
    sim_do(w.c.sim, w.c.nodes[GATEWAY].machine, leave_behind, &w.c.nodes[GATEWAY]);
    (void)sim_run_us(w.c.sim, 5 * (uint64_t)SECOND_US);
    assert_true(is_quiet(&w));
    sim_do(w.c.sim, w.c.nodes[1].machine, check_end, &w.c.nodes[1]);
    if (w.wrong != NULL)
        fail_msg("%s", w.wrong);
    sim_free(w.c.sim);
}

/* ---- old stores ---- */

/* Before cluster version 3, staged writes were batches without encryption. */
static status commit_plain_writes(const struct work *k)
{
    SCOPED(buf) struct buf staged = {0};
    Kv__Span               span = KV__SPAN__INIT, *latched = &span;
    Bulk__Record           record = BULK__RECORD__INIT;
    char                   value[ROW_SIZE] = {7};

    TRY_RETURN(
        sorted_file_put(&staged, row_key(k->a, LEDGER, 2), false, slice_make(value, sizeof value)));
    TRY_RETURN(txn_put(k->t, bulk_staged_key(k->a, 5, 0), buf_slice(&staged)));
    span.start = pb_bytes(row_key(k->a, LEDGER, 1));
    span.end = pb_bytes(row_key(k->a, LEDGER, 4));
    record.latched = &latched;
    record.n_latched = 1;
    record.committed = true;
    return txn_put(k->t, bulk_record_key(k->a, 5), message_pack(&record.base, k->a));
}

static status expect_plain_writes(const struct work *k)
{
    int64_t count, sum;

    TRY_RETURN(sum_up(k, row_key(k->a, LEDGER, 1), row_key(k->a, LEDGER, 4), &count, &sum));
    assert_int_equal(sum, 7);
    return STATUS_OK;
}

static void interrupt_plain_commit(UNUSED struct env *env, void *node)
{
    assert_true(run(node, latch_first_rows) && run(node, commit_plain_writes) &&
                run(node, expect_plain_writes));
}

static void plain_staged_writes(UNUSED void **state)
{
    struct world w = {.c.on_open = on_open,
                      .buffer_size = 2000,
                      .has_started = true,
                      .is_calm = true,
                      .faults_left = -1};

    stores_open(&w.c, NODES, 1, &(struct sim_options){0});
    stores_await_up(&w.c);
    (void)stores_await_lease(&w.c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    sim_do(w.c.sim, w.c.nodes[GATEWAY].machine, interrupt_plain_commit, &w.c.nodes[GATEWAY]);
    (void)sim_run_us(w.c.sim, SECOND_US);
    assert_true(is_quiet(&w));
    sim_free(w.c.sim);
}

static void found_before(void **state)
{
    static const uint64_t failed[] = {
        9,    /* a request reaches a leader that has no handler yet */
        1435, /* a node is still starting when the faults have ended */
    };
    struct world w;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(failed); i++) {
        run_seed(failed[i], BULK_BUG_NONE, &w);
        if (w.wrong != NULL)
            fail_seed(failed[i], "%s", w.wrong);
    }
}

static bool is_noticed(uint64_t seed, uint32_t bug)
{
    struct world w;

    run_seed(seed, bug, &w);
    return w.wrong != NULL;
}

static void planted(void **state)
{
    (void)state;
    test_notices(is_noticed, BULK_BUG_NO_LOCK, "a record without its lock", 500);
    test_notices(is_noticed, BULK_BUG_NO_LATCH_TS, "a commit below its span latches", 500);
    test_notices(is_noticed, BULK_BUG_NO_SWEEP, "nobody finishes for a lost gateway", 500);
    test_notices(is_noticed, BULK_BUG_EARLY_RELEASE, "a span latch released too early", 500);
    test_notices(is_noticed, BULK_BUG_NO_SPAN_CLAIMS, "locks on spans that stay behind", 500);
    test_notices(is_noticed, STORE_BUG_FILE_NO_BOUNDS, "a file that a split has divided", 500);
    test_notices_from(87, is_noticed, BULK_BUG_NO_PERMITS, "a chunk that arrives after the cleanup",
                      500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("large transactions are atomic and leave nothing behind", seeds),
        T("others finish for a gateway that is lost while it applies", lost_gateways),
        T("an interrupted commit of an old store is finished from its plain staged writes",
          plain_staged_writes),
        T("after lost commits, a latch without a record ends, and an old record clears no rows",
          lost_commits),
        T("seeds that once failed pass", found_before),
        T("planted bugs are noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
