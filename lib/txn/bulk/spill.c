/* Spilling: write sets that are larger than memory.
 *
 * A full buffer is written out as a sorted run (storage/spill_runs.h) and emptied. Reads check the
 * buffer first, then the runs. An entry's revision has its statement's sequence number in the upper
 * half and its run number in the lower half, which shows whether it precedes a range deletion.
 * Writes undone by a rollback to a savepoint stay in the runs; their statements are recorded as
 * dead.
 *
 * If the node has the only replicas, the commit ingests the runs and bypasses the log. Otherwise
 * the commit sends them through the logs as sorted files (kv/bulk.h). Runs belong to the engine,
 * so the store thread writes them (env/store_thread.h). A worker reads them directly. */
#include "base/assert.h"
#include "base/budget.h"
#include "base/sort.h"
#include "env/store_thread.h"
#include "kv/util/borrowed_value.h"
#include "kv/bulk.h"
#include "kv/revalidate.h"
#include "range/keys.h"
#include "txn/batch.h"
#include "txn/knobs.h"
#include "txn/bulk/load.h"
#include "txn/speculate_internal.h"
#include "txn/bulk/spill_internal.h"
#include "txn/written.h"

enum {
    SPILL_LEAST = 1 << 20, /* the least that a spill must free when memory is short */
    LOCK_SIZE = 1024,      /* one row lock is kept per this many bytes of buffer */
    LOCK_MEMORY = 256,     /* roughly what a row lock takes */
};

/* Statements [from, to], whose writes were rolled back. */
struct dead {
    uint32_t from, to;
};

struct spilled {
    struct heap        *heap;
    struct engine_runs *runs;
    uint32_t            run_count;
    bool                is_concealed; /* encrypted: the rows may be pinned to another region */
    struct dead        *dead;         /* in order */
    size_t              dead_count, dead_capacity;
    size_t              locks_max;      /* row locks; more are escalated to span locks */
    bool                has_only_loads; /* its other writes are few, and keep their row locks */
    bool                has_claim;      /* of txn_lock_seen_span(), on [claim_start, claim_end) */
    struct buf          claim_start, claim_end;
    uint32_t            claim_stage;
};

STORE_THREAD_CALL_SYNC_VOID(engine_runs_use_ephemeral_key, (struct engine_runs *, r));
STORE_THREAD_CALL(status, engine_runs_write, (struct engine_runs *, r), (engine_run_fn *, next),
                  (void *, ctx));
STORE_THREAD_CALL(status, engine_runs_finalize, (struct engine_runs *, r),
                  (const struct engine_runs_filter *, f));

static uint64_t revision_of(uint32_t seq, uint32_t run)
{
    return (uint64_t)seq << 32 | run;
}

static uint32_t seq_of(uint64_t revision)
{
    return (uint32_t)(revision >> 32);
}

uint32_t spill_run(const struct txn *t)
{
    return t->spilled != NULL ? t->spilled->run_count : 0;
}

/* ---- visibility ---- */

static bool is_dead(const struct spilled *s, uint32_t seq)
{
    for (size_t i = s->dead_count; i-- > 0;) {
        if (seq >= s->dead[i].from)
            return seq <= s->dead[i].to;
    }
    return false;
}

/* Whether a range deletion that statement `seq` sees came after the write. */
static bool is_deleted(const struct txn *t, slice key, uint64_t revision, uint32_t seq)
{
    for (const struct range_delete *d = t->buffer.range_deletes; d != NULL; d = d->older) {
        if (d->seq < seq && revision_of(d->seq, d->run) >= revision &&
            key_is_within(key, d->start, d->end))
            return true;
    }
    return false;
}

void spill_undo(struct txn *t, uint32_t seq)
{
    struct spilled *s = t->spilled;

    if (s == NULL)
        return;
    while (s->dead_count > 0 && s->dead[s->dead_count - 1].from >= seq)
        s->dead_count--;
    HEAP_GROW(s->heap, s->dead, s->dead_count, s->dead_capacity);
    s->dead[s->dead_count++] = (struct dead){.from = seq, .to = t->seq};
    t->wrote_in_step = true; /* do not reuse this sequence number */
}

/* ---- one key ---- */

static status find_in_runs(struct txn *t, slice key, uint32_t seq, struct arena *a,
                           struct own_write *out)
{
    struct spilled         *s = t->spilled;
    uint64_t                newest = revision_of(seq, 0) - 1;
    struct engine_run_entry e;
    bool                    found;

    do {
        TRY_RETURN(engine_runs_get(s->runs, key, newest, &found, &e));
        if (!found)
            return STATUS_OK;
        newest = e.revision - 1;
    } while (is_dead(s, seq_of(e.revision)));
    *out = (struct own_write){.is_one = true,
                              .tombstone = e.tombstone || is_deleted(t, key, e.revision, seq),
                              .seq = seq_of(e.revision)};
    if (out->tombstone || a == NULL)
        return STATUS_OK;
    out->value = e.value;
    return borrowed_value_keep(a, &out->value);
}

status txn_find_spilled(struct txn *t, slice key, uint32_t seq, struct arena *a,
                        struct own_write *out)
{
    *out = (struct own_write){.is_one = false};
    if (UNLIKELY(t->spilled != NULL))
        TRY_RETURN(find_in_runs(t, key, seq, a, out));
    if (!out->is_one && buffer_range_deleted(&t->buffer, key, seq))
        out->is_one = out->tombstone = true;
    return STATUS_OK;
}

status txn_find_own(struct txn *t, slice key, uint32_t seq, struct arena *a, struct own_write *out)
{
    const struct keymap_node *n = keymap_find(&t->buffer.map, key);
    const struct revision    *r = n != NULL ? buffer_visible(n, seq) : NULL;

    if (r == NULL)
        return txn_find_spilled(t, key, seq, a, out);
    *out = (struct own_write){
        .is_one = true, .tombstone = r->tombstone, .seq = r->seq, .value = revision_value(r)};
    return STATUS_OK;
}

status txn_has_written(struct txn *t, slice key, struct arena *a, bool *out)
{
    struct own_write own = {0};

    TRY_RETURN(txn_find_own(t, key, UINT32_MAX, a, &own));
    *out = own.is_one;
    return STATUS_OK;
}

status txn_get_written_value(struct txn *t, slice key, struct arena *a, slice *out)
{
    struct own_write own = {0};

    TRY_RETURN(txn_find_own(t, key, UINT32_MAX, a, &own));
    *out = own.is_one && !own.tombstone ? own.value : SLICE_EMPTY;
    return STATUS_OK;
}

/* ---- scans ---- */

/* Take the newest visible entry of the key at *e, if there is one, and advance *e past that key. */
static status take_key(struct spill_scan *s, const struct engine_run_entry **e)
{
    size_t key_size = (*e)->key.size;

    buf_set(&s->row, (*e)->key);
    while (*e != NULL && slice_eq((*e)->key, slice_make(s->row.data, key_size))) {
        uint32_t seq = seq_of((*e)->revision);

        if (!s->valid && seq < s->seq && !is_dead(s->txn->spilled, seq)) {
            s->valid = true;
            s->tombstone = (*e)->tombstone || is_deleted(s->txn, (*e)->key, (*e)->revision, s->seq);
            buf_append_slice(&s->row, (*e)->value);
        }
        TRY_RETURN(engine_runs_next(s->it, e));
    }
    s->key = slice_make(s->row.data, key_size);
    s->value = slice_from(buf_slice(&s->row), key_size);
    return STATUS_OK;
}

static status settle_forward(struct spill_scan *s, const struct engine_run_entry *e)
{
    s->valid = false;
    while (e != NULL && !s->valid)
        TRY_RETURN(take_key(s, &e));
    s->at = e;
    return STATUS_OK;
}

/* Find the last key before `end`, then read its entries forward. */
static status settle_backward(struct spill_scan *s, slice end)
{
    const struct engine_run_entry *e;
    struct buf                     key;
    status                         st;

    s->valid = false;
    buf_init(&key, s->row.heap);
    buf_set(&key, end);
    do {
        TRY(st, engine_runs_seek_before(s->it, buf_slice(&key), &e), out);
        if (e == NULL)
            break;
        buf_set(&key, e->key);
        TRY(st, engine_runs_seek(s->it, buf_slice(&key), &e), out);
        TRY(st, take_key(s, &e), out);
    } while (!s->valid);
out:
    buf_deinit(&key);
    return st;
}

status spill_scan_next(struct spill_scan *s)
{
    return s->reverse ? settle_backward(s, s->key) : settle_forward(s, s->at);
}

status spill_scan_open(struct txn *t, slice start, slice end, bool reverse, uint32_t seq,
                       slice from, struct spill_scan **out)
{
    struct heap                   *heap = env_heap(t->system->env);
    struct spill_scan             *s = heap_must_alloc(heap, 1, sizeof *s);
    const struct engine_run_entry *e;
    char                           last[TXN_KEY_SIZE_MAX + 1];
    status                         st;

    *s = (struct spill_scan){.txn = t, .reverse = reverse, .seq = seq};
    buf_init(&s->row, heap);
    TRY(st, engine_runs_iter_open(t->spilled->runs, start, end, &s->it), fail);
    if (reverse) {
        memset(last, 0xff, sizeof last);
        st = settle_backward(s, from.size > 0 ? from : slice_make(last, sizeof last));
    } else {
        st = engine_runs_seek(s->it, from, &e);
        if (st_ok(st))
            st = settle_forward(s, e);
    }
    if (!st_ok(st))
        goto fail;
    *out = s;
    return STATUS_OK;

fail:
    spill_scan_close(s);
    return st;
}

void spill_scan_close(struct spill_scan *s)
{
    if (s == NULL)
        return;
    engine_runs_iter_close(s->it);
    buf_deinit(&s->row);
    heap_free(s);
}

/* ---- from the buffer to a run ---- */

/* Iterates over the buffer, on another thread. */
struct source {
    const struct keymap_node *node; /* NULL: after the last */
    const struct revision    *revision;
    uint32_t                  run;
    slice                     group; /* of the previous key */
};

static bool next_entry(void *ctx, struct engine_run_entry *out)
{
    struct source *s = ctx;
    slice          key;

    while (s->node != NULL && s->revision == NULL) {
        s->node = keymap_next(s->node);
        s->revision = s->node != NULL ? s->node->value.ptr : NULL;
    }
    if (s->node == NULL)
        return false;
    key = keymap_key(s->node);
    *out = (struct engine_run_entry){.key = key,
                                     .revision = revision_of(s->revision->seq, s->run),
                                     .tombstone = s->revision->tombstone,
                                     .begins_table = !slice_starts_with(key, s->group),
                                     .value = revision_value(s->revision)};
    /* Each SSTable has one index, so that a few rows of other indexes do not make SSTables
     * overlap. */
    if (out->begins_table || s->group.size == 0)
        s->group = key_group(key);
    /* A statement that writes a key again with a longer value leaves two revisions. */
    while (s->revision != NULL && s->revision->seq == seq_of(out->revision))
        s->revision = s->revision->older;
    return true;
}

static status begin_spilling(struct txn *t)
{
    struct heap        *heap = env_heap(t->system->env);
    struct engine_runs *runs;
    status              st = kv_open_runs(t->system->kv, &runs);

    t->cannot_spill = status_code(st) == ST_FEATURE_NOT_SUPPORTED;
    if (t->cannot_spill) {
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    t->spilled = heap_must_alloc(heap, 1, sizeof *t->spilled);
    *t->spilled = (struct spilled){
        .heap = heap, .runs = runs, .is_concealed = !bulk_can_ingest(t->system->bulk)};
    if (t->spilled->is_concealed)
        VIA_STORE_THREAD(engine_runs_use_ephemeral_key)(runs);
    buf_init(&t->spilled->claim_start, heap);
    buf_init(&t->spilled->claim_end, heap);
    return STATUS_OK;
}

status txn_expect_bulk(struct txn *t, bool may_replicate, bool *writes_files)
{
    *writes_files = (may_replicate ? bulk_writes_files : bulk_can_ingest)(t->system->bulk);
    if (*writes_files && t->spilled == NULL && !t->cannot_spill && t->system->buffer_size != 0)
        TRY_RETURN(begin_spilling(t));
    *writes_files &= t->spilled != NULL;
    if (*writes_files)
        t->spilled->has_only_loads = false;
    if (*writes_files && t->buffer.bulk == NULL)
        buffer_begin_bulk(&t->buffer, env_heap(t->system->env));
    return STATUS_OK;
}

static void forget_buffer(struct txn *t)
{
    LIST_FOR_EACH (it, &t->cursors)
        txn_cursor_leave_buffer(CONTAINER_OF(it, struct txn_cursor, link));
    buffer_empty(&t->buffer);
    for (struct savepoint *s = t->savepoint; s != NULL; s = s->outer)
        s->mark.made = NULL; /* all future revisions are later than the savepoint */
    if (t->account != NULL) {
        mem_account_release(t->account, t->charged);
        t->charged = 0;
    }
}

static status spill(struct txn *t)
{
    struct spilled *s = t->spilled;
    struct source   source = {.node = keymap_first(&t->buffer.map), .run = s->run_count + 1};

    if (source.node != NULL)
        source.revision = source.node->value.ptr;
    if (t->buffer.live > 0) {
        TRY_RETURN(VIA_STORE_THREAD(engine_runs_write)(s->runs, next_entry, &source));
        KNOB_HIT(WRITE_BUFFER_SIZE, true);
        s->run_count++;
    }
    forget_buffer(t);
    return STATUS_OK;
}

bool txn_memory_is_short(const struct txn *t)
{
    for (const struct mem_account *a = t->account; a != NULL; a = a->parent) {
        if (a->limit > 0 && a->used > a->limit / 2)
            return true;
    }
    return false;
}

/* Writes that cannot spill must leave some memory for other statements. */
static status check_share(const struct txn *t)
{
    for (const struct mem_account *a = t->account; a != NULL; a = a->parent) {
        if (a->limit > 0 && t->charged > a->limit / 4 * 3)
            return status_hint(budget_error(BUDGET_NODE_MEMORY, NULL,
                                            "the writes of the transaction take %zu bytes, three "
                                            "quarters of the memory of the %s",
                                            t->charged, a->name),
                               "Write fewer rows in one transaction, or raise --sql-memory.");
    }
    return STATUS_OK;
}

status spill_explain(const struct txn *t, status st)
{
    status full;

    if (status_code(st) != ST_OUT_OF_MEMORY || status_cause(st) == CAUSE_CANNOT_SPILL ||
        !t->cannot_spill || t->charged < t->system->buffer_size)
        return st;
    full = budget_error(BUDGET_NODE_MEMORY, NULL, "%s, and this store cannot spill writes to disk",
                        status_message(st));
    st_clear(st);
    full = status_with_cause(full, CAUSE_CANNOT_SPILL);
    full = status_detail(full, "Only a store on disk can spill.");
    return status_hint(full, "Write fewer rows in one transaction, or raise --sql-memory.");
}

/* Lock escalation. Some locks may have to stay, so the limit rises before the next time. */
static status condense_locks(struct txn *t)
{
    TRY_RETURN(txn_fail(t, bulk_condense_locks(t->system->bulk, &t->kv)));
    t->spilled->locks_max = 2 * bulk_lock_count(&t->kv) + t->system->buffer_size / LOCK_SIZE;
    return STATUS_OK;
}

/* The first spill also escalates the row locks, which may be far larger than the writes. */
static size_t memory_to_gain(const struct txn *t)
{
    return arena_size(t->buffer.bulk) + (t->spilled == NULL ? t->buffer.live * LOCK_MEMORY : 0);
}

status txn_spill_if_large(struct txn *t)
{
    size_t size = arena_size(t->buffer.bulk), limit = t->system->buffer_size;

    if (t->spilled != NULL && bulk_lock_count(&t->kv) > t->spilled->locks_max && !speculates(t))
        TRY_RETURN(condense_locks(t));
    if (LIKELY(size < limit && (memory_to_gain(t) < SPILL_LEAST || !txn_memory_is_short(t))))
        return STATUS_OK;
    if (keymap_first(&t->buffer.map) == NULL)
        return STATUS_OK;
    if (!t->cannot_spill)
        TRY_RETURN(txn_refuse_attempt(t)); /* its writes have no locks */
    if (t->spilled == NULL && !t->cannot_spill)
        TRY_RETURN(begin_spilling(t));
    if (t->cannot_spill)
        return check_share(t);
    TRY_RETURN(txn_flush_locks(t)); /* deferred locks point into the buffer */
    t->spilled->has_only_loads = false;
    return spill(t);
}

void spill_free(struct txn *t)
{
    struct spilled *s = t->spilled;

    if (s == NULL)
        return;
    engine_runs_close(s->runs);
    buf_deinit(&s->claim_start);
    buf_deinit(&s->claim_end);
    heap_free(s->dead);
    heap_free(s);
    t->spilled = NULL;
}

/* ---- runs that bypass the buffer ---- */

bool spill_overlaps(const struct txn *t, struct kv_span span)
{
    return t->spilled != NULL && engine_runs_overlap(t->spilled->runs, span.start, span.end);
}

status spill_has_entries(struct txn *t, struct kv_span span, bool *has_any)
{
    struct engine_runs_iter       *it;
    const struct engine_run_entry *e = NULL;
    status                         st;

    *has_any = false;
    if (!spill_overlaps(t, span))
        return STATUS_OK;
    TRY_RETURN(engine_runs_iter_open(t->spilled->runs, span.start, span.end, &it));
    st = engine_runs_seek(it, span.start, &e);
    *has_any = e != NULL;
    engine_runs_iter_close(it);
    return st;
}

/* The buffer must not keep older writes, because they would hide those of the run. */
status spill_begin_run(struct txn *t, struct engine_runs **runs, uint64_t *revision)
{
    bool writes_files, has_only_loads = !txn_locks_spans(t);

    *runs = NULL;
    TRY_RETURN(txn_expect_bulk(t, true, &writes_files));
    if (!writes_files)
        return STATUS_OK;
    t->spilled->has_only_loads = has_only_loads;
    t->spilled->locks_max = MAX(t->spilled->locks_max, t->system->buffer_size / LOCK_SIZE);
    TRY_RETURN(txn_flush_locks(t));
    TRY_RETURN(spill(t));
    *runs = t->spilled->runs;
    *revision = revision_of(t->seq, ++t->spilled->run_count);
    t->wrote_in_step = true;
    return STATUS_OK;
}

/* ---- locks on spans ---- */

bool txn_locks_spans(const struct txn *t)
{
    return t->spilled != NULL && !t->spilled->has_only_loads;
}

status txn_try_lock_span(struct txn *t, slice first, slice last, bool *is_granted)
{
    *is_granted = false;
    TRY_RETURN(txn_enter(t));
    if (txn_is_private(t, first) || speculates(t))
        return STATUS_OK;
    TRY_RETURN(txn_flush_locks(t));
    return txn_fail(t, kv_lock_span(t->system->kv, &t->kv, first, last, is_granted));
}

/* A write from another node may be ahead of this node's clock, so the search has no upper limit. */
status spill_lock_span(struct txn *t, struct kv_span span, bool *is_claimed)
{
    struct kv     *kv = t->system->kv;
    struct kv_read read = {.limit = HLC_TS_MAX, .txn_id = t->id};
    slice          last = slice_make(span.end.data, span.end.size - 1);
    bool           is_granted, changed;

    *is_claimed = false;
    TRY_RETURN(txn_flush_locks(t));
    TRY_RETURN(txn_fail(t, kv_lock_span(kv, &t->kv, span.start, last, &is_granted)));
    if (!is_granted)
        return STATUS_OK;
    TRY_RETURN(hlc_now(t->system->clock, &read.ts));
    TRY_RETURN(txn_fail(t, kv_revalidate(kv, &read, &span, 1, t->read_ts, &changed)));
    *is_claimed = !changed;
    t->floor_ts = MAX(t->floor_ts, t->read_ts + 1); /* above the span's versions */
    return STATUS_OK;
}

status txn_lock_seen_span(struct txn *t, slice first, slice last)
{
    struct spilled *s = t->spilled;

    ASSERT(txn_locks_spans(t));
    TRY_RETURN(txn_enter(t));
    s->has_claim = false;
    if (t->read_ts == 0 || txn_is_private(t, first) || speculates(t))
        return STATUS_OK;
    buf_set(&s->claim_start, first);
    buf_set(&s->claim_end, last);
    buf_append(&s->claim_end, "", 1);
    s->claim_stage = t->kv.owner.stage;
    return spill_lock_span(
        t, (struct kv_span){buf_slice(&s->claim_start), buf_slice(&s->claim_end)}, &s->has_claim);
}

bool spill_has_claimed(const struct txn *t, slice key)
{
    const struct spilled *s = t->spilled;

    return s->has_claim && s->claim_stage >= t->undone_stage &&
           slice_cmp(key, buf_slice(&s->claim_end)) < 0 &&
           slice_cmp(key, buf_slice(&s->claim_start)) >= 0;
}

/* ---- the commit ---- */

static bool entry_counts(void *ctx, slice key, uint64_t revision)
{
    const struct txn *t = ctx;

    return !is_dead(t->spilled, seq_of(revision)) && !is_deleted(t, key, revision, UINT32_MAX);
}

static bool all_count(void *ctx, slice least, slice greatest, uint64_t from, uint64_t to)
{
    const struct txn     *t = ctx;
    const struct spilled *s = t->spilled;

    for (size_t i = 0; i < s->dead_count; i++) {
        if (s->dead[i].from <= seq_of(to) && s->dead[i].to >= seq_of(from))
            return false;
    }
    for (const struct range_delete *d = t->buffer.range_deletes; d != NULL; d = d->older) {
        if (revision_of(d->seq, d->run) >= from && slice_cmp(greatest, d->start) >= 0 &&
            key_is_below(least, d->end))
            return false;
    }
    return true;
}

/* One span for each sequence of adjacent SSTables of a key group, followed by the range
 * deletions. */
static void latch_runs(struct txn *t, struct latch *out)
{
    struct kv_span *spans = NULL;
    size_t          count = 0, capacity = 0, position = 0;
    slice           least, greatest;

    while (engine_runs_span(t->spilled->runs, &position, &least, &greatest)) {
        struct kv_span *last = count > 0 ? &spans[count - 1] : NULL;

        if (last != NULL && slice_eq(key_group(last->start), key_group(least))) {
            if (slice_cmp(least, last->start) < 0)
                last->start = least;
            if (slice_cmp(greatest, last->end) >= 0)
                last->end = key_next(t->arena, greatest);
            continue;
        }
        ARENA_GROW(t->arena, spans, count, capacity);
        spans[count++] = (struct kv_span){least, key_next(t->arena, greatest)};
    }
    for (const struct range_delete *d = t->buffer.range_deletes; d != NULL; d = d->older) {
        ARENA_GROW(t->arena, spans, count, capacity);
        spans[count++] = (struct kv_span){d->start, d->end};
    }
    *out = (struct latch){.spans = spans, .span_count = count};
}

static int compare_clears(const void *a, const void *b, void *ctx)
{
    const struct engine_runs_clear *x = a, *y = b;

    (void)ctx;
    return slice_cmp(x->start, y->start);
}

/* The range deletions, sorted, with touching ones merged. */
static void collect_clears(struct txn *t, struct write_tables *out)
{
    struct engine_runs_clear *clears = NULL;
    size_t                    count = 0, capacity = 0, kept = 0;

    for (const struct range_delete *d = t->buffer.range_deletes; d != NULL; d = d->older) {
        if (!key_is_below(d->start, d->end))
            continue; /* an empty span */
        ARENA_GROW(t->arena, clears, count, capacity);
        clears[count++] = (struct engine_runs_clear){d->start, d->end};
    }
    sort_stable(t->spilled->heap, clears, count, sizeof *clears, compare_clears, NULL);
    for (size_t i = 0; i < count; i++) {
        struct engine_runs_clear *last = kept > 0 ? &clears[kept - 1] : NULL;

        if (last == NULL || (last->end.size > 0 && slice_cmp(last->end, clears[i].start) < 0))
            clears[kept++] = clears[i];
        else if (last->end.size > 0 &&
                 (clears[i].end.size == 0 || slice_cmp(clears[i].end, last->end) > 0))
            last->end = clears[i].end;
    }
    out->clears = clears;
    out->clear_count = kept;
}

static status ingest_runs(struct txn *t, struct kv_commit *c)
{
    struct write_tables tables = {.runs = t->spilled->runs};
    status              st;

    latch_runs(t, &c->latch);
    if (c->latch.span_count == 0)
        return STATUS_OK; /* everything was rolled back */
    collect_clears(t, &tables);
    c->tables = &tables;
    st = kv_commit(t->system->kv, &t->kv, c);
    c->tables = NULL;
    if (status_code(st) != ST_LIMIT_EXCEEDED)
        return st;
    st_clear(st);
    return status_new(ST_SERIALIZATION,
                      "could not serialize access: the range has gained a replica");
}

static void collect_spans(struct txn *t, struct bulk_writes *out)
{
    struct write_tables tables = {0};
    struct kv_span     *clears, *fresh = NULL;
    size_t              capacity = 0;

    collect_clears(t, &tables);
    out->clears = clears = ARENA_ARRAY(t->arena, struct kv_span, tables.clear_count + 1);
    for (const struct engine_runs_clear *c = tables.clears; out->clear_count < tables.clear_count;
         c++)
        clears[out->clear_count++] = (struct kv_span){c->start, c->end};
    for (const struct private_span *p = t->privates; p != NULL; p = p->next) {
        if (!p->is_fresh)
            continue;
        ARENA_GROW(t->arena, fresh, out->fresh_count, capacity);
        fresh[out->fresh_count++] = (struct kv_span){p->start, p->end};
    }
    sort_stable(t->spilled->heap, fresh, out->fresh_count, sizeof *fresh, kv_span_compare, NULL);
    out->fresh = fresh;
}

static status send_runs(struct txn *t, struct kv_commit *c, const struct engine_runs_filter *filter)
{
    struct bulk_writes writes = {
        .runs = t->spilled->runs, .filter = filter, .memory = t->system->buffer_size};

    collect_spans(t, &writes);
    return bulk_commit(t->system->bulk, &t->kv, c, &writes);
}

status spill_commit(struct txn *t, struct kv_commit *c)
{
    struct engine_runs_filter filter = {.ctx = t, .counts = entry_counts, .all_count = all_count};

    TRY_RETURN(spill(t));
    if (t->spilled->is_concealed || !bulk_can_ingest(t->system->bulk))
        return send_runs(t, c, &filter);
    TRY_RETURN(VIA_STORE_THREAD(engine_runs_finalize)(t->spilled->runs, &filter));
    return ingest_runs(t, c);
}
