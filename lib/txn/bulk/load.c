/* Bulk loads. The caller fills one block of entries, while another thread encodes the previous one
 * as SSTables. All blocks of a load form one spill run.
 *
 * While the writing fiber runs, its block and `result` belong to that fiber and to the threads that
 * it calls. */
#include "txn/bulk/load.h"

#include "base/assert.h"
#include "base/codec.h"
#include "env/store_thread.h"
#include "kv/bulk.h"
#include "range/keys.h"
#include "txn/batch.h"
#include "txn/speculate_internal.h"
#include "txn/bulk/spill_internal.h"

enum { BLOCK_SIZE_MAX = 2 << 20, ENTRY_HEADER_SIZE = 8 };

STORE_THREAD_CALL_SYNC(struct engine_run_writer *, engine_run_writer_open,
                       (struct engine_runs *, r));
STORE_THREAD_CALL(status, engine_run_writer_add, (struct engine_run_writer *, w),
                  (engine_run_fn *, next), (void *, ctx), (bool, is_last));
STORE_THREAD_CALL_VOID(engine_run_writer_close, (struct engine_run_writer *, w));

bool txn_may_load(const struct txn *t)
{
    return t->system->buffer_size != 0 && !t->cannot_spill && !speculates(t) &&
           t->kv.global.count == 0 && t->pinned == NULL && bulk_writes_files(t->system->bulk);
}

bool txn_may_load_private(const struct txn *t, slice key)
{
    return txn_is_private(t, key) && txn_may_load(t);
}

/* ---- claiming a span ---- */

static status has_own_writes(struct txn *t, struct kv_span span, bool *has_any)
{
    for (const struct keymap_node *n = keymap_seek(&t->buffer.map, span.start);
         n != NULL && slice_cmp(keymap_key(n), span.end) < 0; n = keymap_next(n)) {
        *has_any = buffer_newest(n) != NULL;
        if (*has_any)
            return STATUS_OK;
    }
    return spill_has_entries(t, span, has_any);
}

status txn_span_has_rows(struct txn *t, slice first, slice last, bool *has_any)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->system->env), NULL);
    struct kv_scan              scan = {.resume = first};
    slice                       end = key_next(a, last);

    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_ensure_read_ts(t, 0));
    do {
        struct kv_read read = {.ts = t->read_ts, .limit = t->limit_ts};

        scan = (struct kv_scan){
            .start = scan.resume, .end = end, .rows_max = 1, .bytes_max = 1, .arena = a};
        TRY_RETURN(txn_fail(t, kv_scan(t->system->kv, &t->kv, &read, &scan)));
    } while (scan.row_count == 0 && scan.ended == KV_SCAN_LIMIT);
    *has_any = scan.row_count > 0 || scan.ended == KV_SCAN_UNCERTAIN;
    return STATUS_OK;
}

bool txn_span_lock_is_cheap(const struct txn *t, slice key)
{
    return t->is_brief || txn_locks_spans(t) || txn_is_private(t, key);
}

/* The span is locked only if it looks empty, so that the lock blocks no writer of existing rows. */
status txn_claim_empty_span(struct txn *t, slice first, slice last, bool *is_claimed)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->system->env), NULL);
    struct kv_span              span = {first, key_next(a, last)};
    bool                        is_used;

    *is_claimed = false;
    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_flush_locks(t));
    TRY_RETURN(has_own_writes(t, span, &is_used));
    if (is_used || txn_is_private(t, first)) {
        *is_claimed = !is_used && txn_is_private(t, last);
        return STATUS_OK;
    }
    if (t->must_guard_insert)
        TRY_RETURN(txn_guard_insert(t, first));
    TRY_RETURN(txn_span_has_rows(t, first, last, &is_used));
    if (!is_used)
        TRY_RETURN(spill_lock_span(t, span, is_claimed));
    if (!*is_claimed)
        return STATUS_OK;
    /* As in txn_note_insert_read(): a rollback would release the lock, but not the knowledge. */
    if (savepoint_shows_undone(t->savepoint)) {
        t->has_read = t->snapshot_used = true;
        if (txn_tracks_reads(t))
            readset_add_span(&t->reads, span.start, span.end);
    }
    return STATUS_OK;
}

/* ---- writing ---- */

struct block {
    char    *entries; /* key size u32, value size u32, key, value */
    size_t   size, capacity;
    size_t   encoded; /* bytes */
    uint64_t revision;
};

struct txn_load {
    struct txn               *txn;
    struct engine_run_writer *writer;
    size_t                    block_size;
    struct block              filled;
    char                      padding[64]; /* two threads update the blocks */
    struct block              written;
    struct fiber             *fiber; /* writes it; NULL: it was joined */
    status                    result;
};

status txn_load_open(struct txn *t, struct txn_load **out)
{
    struct heap        *heap = env_heap(t->system->env);
    struct engine_runs *runs = NULL;
    struct txn_load    *l;
    uint64_t            revision;

    *out = NULL;
    if (!speculates(t))
        TRY_RETURN(spill_begin_run(t, &runs, &revision));
    if (runs == NULL)
        return STATUS_OK;
    l = *out = heap_must_alloc(heap, 1, sizeof *l);
    *l = (struct txn_load){.txn = t,
                           .writer = VIA_STORE_THREAD(engine_run_writer_open)(runs),
                           .block_size = MIN(t->system->buffer_size / 8, (size_t)BLOCK_SIZE_MAX),
                           .filled.revision = revision,
                           .written.revision = revision};
    if (t->account != NULL)
        mem_account_charge(t->account, 2 * l->block_size);
    return STATUS_OK;
}

static bool next_entry(void *block, struct engine_run_entry *out)
{
    struct block *b = block;
    const char   *at;
    slice         key, value;

    if (b->encoded == b->size)
        return false;
    at = b->entries + b->encoded;
    key = slice_make(at + ENTRY_HEADER_SIZE, get_u32le(at));
    value = slice_make(key.data + key.size, get_u32le(at + 4));
    b->encoded += ENTRY_HEADER_SIZE + key.size + value.size;
    *out = (struct engine_run_entry){.key = key, .revision = b->revision, .value = value};
    return true;
}

static void write_block(UNUSED struct env *env, void *load)
{
    struct txn_load *l = load;

    l->result = VIA_STORE_THREAD(engine_run_writer_add)(l->writer, next_entry, &l->written, false);
}

static status await_block(struct txn_load *l)
{
    if (l->fiber == NULL)
        return STATUS_OK;
    fiber_join(l->fiber);
    l->fiber = NULL;
    return l->result;
}

static status send_block(struct txn_load *l)
{
    struct env  *env = l->txn->system->env;
    struct block full = l->filled;

    TRY_RETURN(await_block(l));
    l->filled = l->written;
    l->filled.size = l->filled.encoded = 0;
    l->written = full;
    TRY_RETURN(env_spawn(env, "bulk load", write_block, l, &l->fiber));
    env_yield(env); /* lets it start */
    return STATUS_OK;
}

/* An entry that is larger than a block gets a block of its own. */
static status make_room(struct txn_load *l, size_t size)
{
    struct block *b = &l->filled;

    if (b->size > 0)
        TRY_RETURN(send_block(l));
    TRY_RETURN(mem_account_check(l->txn->account));
    if (b->capacity >= size)
        return STATUS_OK;
    heap_free(b->entries);
    b->capacity = MAX(size, l->block_size);
    b->entries = heap_alloc(env_heap(l->txn->system->env), b->capacity);
    return b->entries != NULL ? STATUS_OK : STATUS_OOM;
}

status txn_load_add(struct txn_load *l, slice key, slice value)
{
    struct txn   *t = l->txn;
    struct block *b = &l->filled;
    size_t        size = ENTRY_HEADER_SIZE + key.size + value.size;
    char         *at;

    if (b->size + size > b->capacity)
        TRY_RETURN(make_room(l, size));
    at = b->entries + b->size;
    put_u32le(at, (uint32_t)key.size);
    put_u32le(at + 4, (uint32_t)value.size);
    memcpy(at + ENTRY_HEADER_SIZE, key.data, key.size);
    if (value.size > 0)
        memcpy(at + ENTRY_HEADER_SIZE + key.size, value.data, value.size);
    b->size += size;
    t->usage.written_bytes += key.size + value.size;
    if (UNLIKELY(t->on_put != NULL))
        t->on_put(t->on_put_ctx, key, key.size + value.size);
    t->usage.writes++;
    authors_note_write(t, key);
    return STATUS_OK;
}

status txn_load_close(struct txn_load *l, status st)
{
    status earlier;

    if (l == NULL)
        return st;
    earlier = await_block(l);
    if (st_ok(st))
        st = earlier;
    else
        st_clear(earlier);
    if (st_ok(st))
        st = VIA_STORE_THREAD(engine_run_writer_add)(l->writer, next_entry, &l->filled, true);
    VIA_STORE_THREAD(engine_run_writer_close)(l->writer);
    if (l->txn->account != NULL)
        mem_account_release(l->txn->account, 2 * l->block_size);
    heap_free(l->filled.entries);
    heap_free(l->written.entries);
    heap_free(l);
    return st;
}
