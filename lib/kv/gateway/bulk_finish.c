/* Applies or rolls back a large transaction after its decision. The gateway does this immediately.
 * If it has failed, the record's leaseholder does: it tries the lock of each record twice a second.
 * Every step is idempotent, and both may run it concurrently. */
#include "base/log.h"
#include "env/fiber_stop.h"
#include "env/store_thread.h"
#include "kv/gateway/bulk_internal.h"
#include "kv/gateway/bulk_encrypt.h"
#include "kv/util/hash.h"
#include "kv/leaseholder.h"
#include "range/keys.h"
#include "rpc/loss.h"
#include "rpc/message.h"

enum {
    SWEEP_US = 500 * 1000,
    STAGED_ROWS = BULK_BATCH_SIZE / BULK_ENTRY_SIZE, /* per scan */
};

/* ---- keys ---- */

static slice prefix_of(struct arena *a, uint64_t index_id)
{
    SCOPED(buf) struct buf key = {0};

    buf_init(&key, arena_heap(a));
    key_append_index(&key, BULK_STORAGE, index_id);
    return arena_copy(a, buf_slice(&key));
}

static slice key_of(struct arena *a, uint64_t index_id, uint64_t number)
{
    slice prefix = prefix_of(a, index_id);
    char *key = arena_alloc(a, prefix.size + sizeof number);

    memcpy(key, prefix.data, prefix.size);
    put_u64be(key + prefix.size, number);
    return slice_make(key, prefix.size + sizeof number);
}

slice bulk_record_key(struct arena *a, uint64_t txn_id)
{
    return key_of(a, 0, txn_id);
}

slice bulk_staged_key(struct arena *a, uint64_t txn_id, uint64_t number)
{
    return key_of(a, txn_id, number);
}

static struct kv_span span_of(const Kv__Span *m)
{
    return (struct kv_span){pb_slice(m->start), pb_slice(m->end)};
}

/* ---- finishing ---- */

struct finish {
    struct bulk        *bulk;
    struct kv_txn      *txn;
    uint64_t            txn_id;
    const Bulk__Record *record;
    hlc_ts              ts; /* 0: it has aborted */
    struct arena       *arena;
    struct buf          at;        /* the first key that the current step has not processed */
    struct buf          staged;    /* writes that were read ... */
    slice               ahead;     /* ... and those of them that are not applied yet */
    struct buf          ahead_end; /* the successor of their last key */
    struct buf          unread;    /* the key of the next staged writes; empty: there are none */
    slice               staged_end;
    struct buf          secrets; /* a missing group has no latch left, so it is applied */
    struct engine_batch batch;
};

static status take_staged(struct finish *f, slice key, slice value)
{
    if (f->record->is_encrypted)
        return staged_decrypt(buf_slice(&f->secrets),
                              get_u64be(key.data + key.size - sizeof(uint64_t)), value, &f->staged);
    buf_append_slice(&f->staged, value);
    return STATUS_OK;
}

/* Append the next staged writes to f->staged, and add their size as a batch. */
static status scan_staged(struct finish *f, size_t *batch_size)
{
    struct kv                  *kv = f->bulk->kv;
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    size_t                      before = f->staged.size;
    struct sorted_summary       added;
    struct kv_read              read = {.untracked = true};
    struct kv_scan              scan = {.start = buf_slice(&f->unread),
                                        .end = f->staged_end,
                                        .rows_max = STAGED_ROWS,
                                        .bytes_max = BULK_BATCH_SIZE,
                                        .arena = a};

    /* Read at the current time, because stores refuse old reads. The staged writes are older than
     * the commit. */
    TRY_RETURN(hlc_now(kv->options.clock, &read.ts));
    read.limit = read.ts = MAX(read.ts, f->ts);
    TRY_RETURN(kv_scan(kv, f->txn, &read, &scan));
    for (size_t i = 0; i < scan.row_count; i++)
        TRY_RETURN(take_staged(f, scan.rows[i].key, scan.rows[i].value));
    if (!sorted_file_summarize(slice_from(buf_slice(&f->staged), before), &added))
        return status_new(ST_CORRUPT, "the staged writes of a transaction are damaged");
    if (added.size > 0) {
        buf_set(&f->ahead_end, added.last);
        buf_put_u8(&f->ahead_end, 0);
    }
    *batch_size += added.batch_size;
    buf_set(&f->unread, scan.ended == KV_SCAN_LIMIT ? scan.resume : SLICE_EMPTY);
    env_yield(kv->env);
    return STATUS_OK;
}

/* Drop the writes below `key`, and read a chunk if none is left. `ahead` stays empty when all writes
 * are applied. */
static status read_staged(struct finish *f, slice key)
{
    sorted_file_skip(&f->ahead, key);
    while (f->ahead.size == 0 && f->unread.size > 0) {
        size_t batch_size = 0;

        buf_reset(&f->staged);
        while (f->unread.size > 0 && bulk_weight(f->staged.size, batch_size) < BULK_FILE_SIZE)
            TRY_RETURN(scan_staged(f, &batch_size));
        f->ahead = buf_slice(&f->staged);
        sorted_file_skip(&f->ahead, key);
    }
    return STATUS_OK;
}

/* Put the clears and the next writes of the span into the batch, and shorten the span to match. */
static status gather(struct finish *f, struct kv_span *span, struct arena *a)
{
    struct kv_span range;

    TRY_RETURN(read_staged(f, span->start));
    if (f->ahead.size > 0) { /* further writes of the span may be unread */
        TRY_RETURN(range_bounds(f->bulk->kv, span->start, a, &range));
        span->end = end_within(key_min(span->end, buf_slice(&f->ahead_end)), range.end);
    }
    for (size_t i = 0; i < f->record->n_clears; i++) {
        struct kv_span clear = span_of(f->record->clears[i]);

        if (slice_cmp(clear.start, span->end) < 0 && slice_cmp(span->start, clear.end) < 0)
            TRY_RETURN(engine_batch_clear_range(&f->batch, clear.start, clear.end));
    }
    return sorted_file_clip(f->ahead, span->start, span->end, &f->batch.ops);
}

/* Send requests of one kind until all ranges of the span are processed. */
static status cover(struct finish *f, Bulk__Request__Kind kind, struct kv_span span)
{
    for (buf_set(&f->at, span.start); slice_cmp(buf_slice(&f->at), span.end) < 0;) {
        SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), NULL);
        struct kv_span              part = {buf_slice(&f->at), span.end};
        const Bulk__Answer         *answer;
        Bulk__Request               q;

        engine_batch_reset(&f->batch);
        if (kind == BULK__REQUEST__KIND__APPLY && f->ts != 0)
            TRY_RETURN(gather(f, &part, a));
        q = bulk_request(kind, f->txn_id, part);
        q.ts = f->ts;
        q.batch = pb_bytes(engine_batch_encoded(&f->batch));
        TRY_RETURN(bulk_call(f->bulk, &q, a, &answer));
        buf_append_slice(&f->secrets, pb_slice(answer->secrets));
        buf_set(&f->at, arena_copy(a, pb_slice(answer->resume)));
    }
    return STATUS_OK;
}

static status finish(struct finish *f)
{
    const Bulk__Record *r = f->record;
    slice               staged = prefix_of(f->arena, f->txn_id);
    slice               key = bulk_record_key(f->arena, f->txn_id);
    bool                asks = r->is_encrypted && r->committed && f->secrets.size == 0;

    buf_set(&f->unread, staged);
    f->staged_end = key_prefix_end(f->arena, staged);
    for (size_t i = 0; i < r->n_latched && asks; i++)
        TRY_RETURN(cover(f, BULK__REQUEST__KIND__SECRETS, span_of(r->latched[i])));
    for (size_t i = 0; i < r->n_latched; i++)
        TRY_RETURN(cover(f, BULK__REQUEST__KIND__APPLY, span_of(r->latched[i])));
    for (size_t i = 0; i < r->n_fresh && !r->committed; i++)
        TRY_RETURN(cover(f, BULK__REQUEST__KIND__CLEAR, span_of(r->fresh[i])));
    if (r->n_latched > 0 || !r->committed)
        TRY_RETURN(cover(f, BULK__REQUEST__KIND__CLEAR, (struct kv_span){staged, f->staged_end}));
    return cover(f, BULK__REQUEST__KIND__CLEAR, (struct kv_span){key, key_next(f->arena, key)});
}

status bulk_finish(struct bulk *b, struct kv_txn *t, uint64_t txn_id, const Bulk__Record *record,
                   slice secrets, hlc_ts ts)
{
    struct heap                *heap = env_heap(b->kv->env);
    SCOPED(arena) struct arena *a = arena_new(heap, NULL);
    struct finish               f = {.bulk = b,
                                     .txn = t,
                                     .txn_id = txn_id,
                                     .record = record,
                                     .ts = record->committed ? ts : 0,
                                     .arena = a};
    status                      st;

    buf_init(&f.at, heap);
    buf_init(&f.staged, heap);
    buf_init(&f.ahead_end, heap);
    buf_init(&f.unread, heap);
    buf_init(&f.secrets, heap);
    buf_set(&f.secrets, secrets);
    engine_batch_init(&f.batch, heap);
    st = finish(&f);
    engine_batch_deinit(&f.batch);
    buf_deinit(&f.secrets);
    buf_deinit(&f.unread);
    buf_deinit(&f.ahead_end);
    buf_deinit(&f.staged);
    buf_deinit(&f.at);
    return st;
}

/* ---- for failed gateways ---- */

static struct kv_lock record_lock(uint64_t txn_id, struct arena *a)
{
    slice key = bulk_record_key(a, txn_id);

    return (struct kv_lock){.key = key,
                            .hash = key_hash(key),
                            .strength = LOCK_UPDATE,
                            .wait = LOCK_SKIP,
                            .read = true,
                            .arena = a};
}

static status finish_if_unlocked(struct bulk *b, struct kv_txn *t, uint64_t txn_id, struct arena *a)
{
    struct kv_lock    l = record_lock(txn_id, a);
    ProtobufCMessage *m;

    /* A gateway that has only stalled could not claim its lock after this one. */
    if (leaseholder_range(b->kv, l.key) == 0 || local_awaits_claims(b->kv->store, l.key))
        return STATUS_OK;
    TRY_RETURN(kv_lock(b->kv, t, &l));
    if (!l.granted)
        return STATUS_OK;
    TRY_RETURN(local_drain_log(b->kv->store, l.key));
    TRY_RETURN(kv_lock(b->kv, t, &l)); /* to read again */
    if (!l.granted || !l.newest.found)
        return STATUS_OK;
    TRY_RETURN(message_from_row(&bulk__record__descriptor, l.newest.value,
                                "the record of a large transaction", a, &m));
    Bulk__Record record = *(const Bulk__Record *)m;

    /* Its decision may be among the lost commits, while the catalog uses the new storage. */
    if (hlc_wall_us(l.newest.ts) < rpc_last_loss_us(kv_rpc(b->kv)))
        record.n_fresh = 0;
    TRY_RETURN(bulk_finish(b, t, txn_id, &record, SLICE_EMPTY, l.newest.ts));
    if (record.committed)
        b->stats.completed++;
    else
        b->stats.rolled_back++;
    return STATUS_OK;
}

/* A record exists as long as its span latches, unless one of their ranges has lost commits. */
static status release_if_orphaned(struct bulk *b, struct kv_txn *t, const struct latched_span *x,
                                  struct arena *a)
{
    struct kv_lock l = record_lock(x->txn_id, a);
    Kv__Span       span = KV__SPAN__INIT, *latched = &span;
    Bulk__Record   record = BULK__RECORD__INIT;

    TRY_RETURN(kv_lock(b->kv, t, &l));
    if (!l.granted || l.newest.found)
        return STATUS_OK;
    span.start = pb_bytes(x->span.start);
    span.end = pb_bytes(x->span.end);
    record.latched = &latched;
    record.n_latched = 1;
    return bulk_finish(b, t, x->txn_id, &record, SLICE_EMPTY, 0);
}

/* Takes the status. */
static void end_attempt(struct bulk *b, struct kv_txn *t, uint64_t txn_id, status st)
{
    kv_end(b->kv, t, false);
    if (!st_ok(st) && !env_cancelled(b->kv->env))
        log_warn(env_log(b->kv->env), "could not finish a large transaction; trying again",
                 kv_u64("transaction", txn_id), kv_status(st));
    st_clear(st);
}

static void sweep(struct bulk *b)
{
    struct env                 *env = b->kv->env;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    uint64_t                   *ids = NULL;
    size_t                      count = 0;

    /* Errors of the store are reported elsewhere. */
    st_clear(local_list_records(b->kv->store, prefix_of(a, 0), a, &ids, &count));
    for (size_t i = 0; i < count && !env_cancelled(env); i++) {
        struct kv_txn t = {.owner.id = env_rand64(env) | 1};

        end_attempt(b, &t, ids[i], finish_if_unlocked(b, &t, ids[i], a));
    }
    if (rpc_last_loss_us(kv_rpc(b->kv)) == 0)
        return;
    const struct latched_span *latches = local_list_span_latches(b->kv->store, a, &count);

    for (size_t i = 0; i < count && !env_cancelled(env); i++) {
        struct kv_txn t = {.owner.id = env_rand64(env) | 1};

        end_attempt(b, &t, latches[i].txn_id, release_if_orphaned(b, &t, &latches[i], a));
    }
}

static void sweeper_main(struct env *env, void *arg)
{
    struct bulk *b = arg;

    while (!env_cancelled(env)) {
        if (!bulk_has_bug(b, BULK_BUG_NO_SWEEP))
            sweep(b);
        st_clear(env_sleep_us(env, SWEEP_US));
    }
}

/* ---- opening ---- */

status bulk_open(struct kv *kv, struct bulk **out)
{
    struct bulk *b = heap_must_alloc(env_heap(kv->env), 1, sizeof *b);
    status       st = STATUS_OK;

    b->kv = kv;
    if (!kv_is_alone(kv))
        st = env_spawn(kv->env, "bulk sweeper", sweeper_main, b, &b->sweeper);
    if (st_ok(st))
        *out = b;
    else
        bulk_close(b);
    return st;
}

void bulk_close(struct bulk *b)
{
    if (b == NULL)
        return;
    fiber_stop(b->sweeper);
    heap_free(b);
}

STORE_THREAD_CALL_SYNC(bool, bulk_can_ingest, (const struct bulk *, b));

bool bulk_can_ingest(const struct bulk *b)
{
    if (on_worker())
        return bulk_can_ingest_on_store_thread(b);
    return local_may_ingest(b->kv->store);
}

STORE_THREAD_CALL_SYNC(bool, bulk_writes_files, (const struct bulk *, b));

bool bulk_writes_files(const struct bulk *b)
{
    if (on_worker())
        return bulk_writes_files_on_store_thread(b);
    return bulk_can_ingest(b) || !kv_is_alone(b->kv);
}

void bulk_plant(struct bulk *b, enum bulk_bug bug)
{
    b->bug = bug;
    local_plant_bulk_bug(b->kv->store, bug);
}

const struct bulk_stats *bulk_stats(struct bulk *b)
{
    struct local_work store = local_work(b->kv->store);

    b->stats.span_latches = store.span_latches;
    b->stats.condensed = store.condensed;
    b->stats.void_permits = store.void_permits;
    return &b->stats;
}
