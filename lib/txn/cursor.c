/* Cursors: batches of stored rows, merged with the transaction's own writes.
 *
 * A cursor holds no iterator between calls. The current batch is a copy, except for wide values and
 * block slices, which are pinned. The next batch starts where it ended, at the same timestamp.
 *
 * A plain cursor adds each batch to the read set when it fetches it. A locking cursor locks each
 * row before it relies on it, and records its reads row by row. If a row turns out to be newer than
 * the snapshot, the cursor refreshes everything before that row and continues from it at the later
 * timestamp. The locks make that refresh succeed, unless another transaction has inserted there. */
#include "base/assert.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "txn/batch_internal.h"
#include "txn/knobs.h"
#include "txn/stored_rows.h"

enum {
    REMOTE_FACTOR = 4, /* batches fetched per request to a remote store */
    POOL_MAX = 256,
    POOL_ARENA_MAX = 512 << 10,
};

static struct txn_cursor *cursor_new(struct txn_system *s)
{
    struct heap       *heap = env_heap(s->env);
    struct list       *link = list_pop_front(&s->cursors);
    struct txn_cursor *c;

    if (link != NULL) {
        s->cursor_count--;
        return CONTAINER_OF(link, struct txn_cursor, link);
    }
    c = heap_zalloc(heap, sizeof *c);
    if (c == NULL)
        return NULL;
    c->bounds = arena_new(heap, NULL);
    c->rows = arena_new(heap, NULL);
    c->pins = heap_must_alloc(heap, 1, sizeof *c->pins);
    buf_init(&c->from, heap);
    buf_init(&c->read_upto, heap);
    buf_init(&c->spill_from, heap);
    buf_init(&c->given, heap);
    buf_init(&c->observed, heap);
    return c;
}

void txn_cursor_free(struct txn_cursor *c)
{
    buf_deinit(&c->observed);
    buf_deinit(&c->given);
    buf_deinit(&c->spill_from);
    buf_deinit(&c->read_upto);
    buf_deinit(&c->from);
    heap_free(c->pins);
    arena_free(c->rows);
    arena_free(c->bounds);
    heap_free(c);
}

static void cursor_reset(struct txn_cursor *c)
{
    struct txn_cursor kept = *c;

    arena_reset(kept.bounds);
    arena_reset(kept.rows);
    buf_reset(&kept.from);
    buf_reset(&kept.read_upto);
    buf_reset(&kept.observed);
    *c = (struct txn_cursor){.bounds = kept.bounds,
                             .rows = kept.rows,
                             .pins = kept.pins,
                             .from = kept.from,
                             .read_upto = kept.read_upto,
                             .spill_from = kept.spill_from,
                             .given = kept.given,
                             .observed = kept.observed};
    list_init(&c->link);
}

/* The last own write of the span in reverse, the first otherwise. */
static struct keymap_node *own_begin(const struct txn_cursor *c)
{
    const struct keymap *m = &c->txn->buffer.map;

    if (m->count == 0)
        return NULL;
    if (!c->reverse)
        return keymap_seek(m, c->start);
    return c->end.size > 0 ? keymap_before(m, c->end) : keymap_last(m);
}

/* Restart the scan of spilled writes at `key`: its first key, or in reverse its exclusive end. */
static void spill_from(struct txn_cursor *c, slice key)
{
    spill_scan_close(c->spill);
    c->spill = NULL;
    c->spill_given = false;
    c->spill_waits = true;
    buf_set(&c->spill_from, key);
}

static bool all_private(const struct txn *t, slice start, slice end)
{
    for (const struct private_span *p = t->privates; p != NULL; p = p->next) {
        if (slice_cmp(start, p->start) >= 0 &&
            (p->end.size == 0 || (end.size > 0 && slice_cmp(end, p->end) <= 0)))
            return true;
    }
    return false;
}

status txn_scan_time_begin(struct txn *t, struct txn_scan_time *m)
{
    if (m->ts != 0)
        return STATUS_OK;
    TRY_RETURN(hlc_now(t->system->clock, &m->ts));
    m->limit = t->system->uncertainty ? hlc_uncertainty_limit(t->system->clock, m->ts) : m->ts;
    return STATUS_OK;
}

status txn_scan_open(struct txn *t, const struct txn_scan *scan, struct txn_cursor **out)
{
    struct txn_cursor   *c;
    struct txn_scan_time now = {0}, *scan_time = scan->scan_time != NULL ? scan->scan_time : &now;

    TRY_RETURN(txn_enter(t));
    if (scan->lock != LOCK_NONE && t->as_of)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "row locks are not supported in a historical transaction");
    TRY_RETURN(txn_ensure_read_ts(t, 0));
    if (scan->is_current)
        TRY_RETURN(txn_scan_time_begin(t, scan_time));
    c = cursor_new(t->system);
    if (c == NULL)
        return STATUS_OOM;
    cursor_reset(c);
    c->txn = t;
    c->start = arena_copy(c->bounds, scan->start);
    c->end = scan->end.size > 0 ? arena_copy(c->bounds, scan->end) : SLICE_EMPTY;
    c->reverse = scan->reverse;
    c->untracked = all_private(t, c->start, c->end);
    c->lock = c->untracked ? LOCK_NONE : scan->lock;
    c->wait = scan->wait;
    c->seq = txn_read_seq(t);
    c->ts = t->isolation == TXN_READ_COMMITTED ? t->read_ts : 0;
    c->limit = t->limit_ts;
    if (scan->is_current) {
        c->is_current = true;
        c->seq = UINT32_MAX;
        c->ts = scan_time->ts;
        c->limit = scan_time->limit;
        c->scan_time = scan->scan_time;
    }
    c->batch_rows = scan->limit_hint != 0 ? KNOB_CAP(scan->limit_hint, CURSOR_ROWS_MAX)
                                          : KNOB(CURSOR_FIRST_ROWS);
    c->own = own_begin(c);
    if (UNLIKELY(t->spilled != NULL))
        spill_from(c, c->reverse ? c->end : c->start);
    /* An empty span has nothing to fetch. */
    c->done = scan->only_own || (c->end.size > 0 && slice_cmp(c->start, c->end) >= 0) ||
              (c->untracked && txn_is_unstored(t, c->start, c->end));
    buf_set(&c->from, c->reverse ? c->end : c->start);
    buf_set(&c->read_upto, buf_slice(&c->from));
    list_push_back(&t->cursors, &c->link);
    *out = c;
    return STATUS_OK;
}

status txn_keep_view(struct txn *t, struct txn_cursor **out)
{
    slice key = slice_cstr("-"); /* any: the span is empty */

    TRY_RETURN(txn_scan_open(t, &(struct txn_scan){.start = key, .end = key}, out));
    (*out)->charged = sizeof **out + arena_size((*out)->bounds) + arena_size((*out)->rows);
    mem_account_charge(t->account, (*out)->charged);
    return STATUS_OK;
}

void txn_use_view(struct txn *t, struct txn_cursor *view)
{
    ASSERT((view == NULL) != (t->view == NULL));
    if (view == NULL && t->view->ts == t->read_ts) {
        t->view->has_read |= t->snapshot_used;
        kv_save_observed(&t->kv, &t->view->observed);
    }
    t->view = view;
    t->must_confirm |= view != NULL;
    if (view == NULL || view->ts == 0 || view->ts == t->read_ts)
        return;
    txn_forget_snapshot(t);
    view->is_fixed = view->has_read;
    t->read_ts = view->ts;
    t->limit_ts = MAX(view->limit, view->ts);
    kv_restore_observed(&t->kv, buf_slice(&view->observed));
}

static void forget_spill(struct txn_cursor *c)
{
    spill_scan_close(c->spill);
    c->spill = NULL;
    c->spill_waits = c->spill_given = false;
}

void txn_cursor_close(struct txn_cursor *c)
{
    struct txn_system *s;

    if (c == NULL)
        return;
    s = c->txn->system;
    if (c->keeps_loose_reads && --c->txn->loose_cursor_count == 0)
        readset_reset(&c->txn->loose_reads);
    forget_spill(c);
    if (UNLIKELY(c->charged > 0))
        mem_account_release(c->txn->account, c->charged);
    engine_unpin(c->pins);
    list_remove(&c->link);
    if (s->cursor_count >= POOL_MAX || arena_size(c->rows) > POOL_ARENA_MAX) {
        txn_cursor_free(c);
        return;
    }
    list_push_front(&s->cursors, &c->link);
    s->cursor_count++;
}

bool txn_cursor_row_changed(const struct txn_cursor *c)
{
    return c->row_changed;
}

/* ---- stored rows ---- */

/* Add the span that the current batch covers to the read set. */
static void note_batch(struct txn_cursor *c)
{
    struct txn           *t = c->txn;
    const struct kv_scan *s = &c->scan;
    bool                  limited = s->ended == KV_SCAN_LIMIT;
    slice                 start = limited && c->reverse ? s->resume : s->start;
    slice                 end = limited && !c->reverse ? s->resume : s->end;

    t->has_read = t->snapshot_used = true;
    if (c->lock == LOCK_NONE && txn_tracks_reads(t))
        readset_add_span(txn_plain_reads(t), start, end);
    if (UNLIKELY(t->recorded != NULL))
        readset_add_span(t->recorded, start, end);
}

void txn_cursor_expect_rows(struct txn_cursor *c, slice row_prefix, size_t offset, size_t count)
{
    c->rows_wanted = (struct kv_fetch){
        .prefix = row_prefix, .offset = offset, .rows_max = MIN(count, (size_t)KV_FETCH_ROWS_MAX)};
}

static status scan_and_fetch(struct txn_cursor *c, struct kv_read *read)
{
    struct txn      *t = c->txn;
    struct kv_fetch *wanted = prefetch_allow(t, read, &c->rows_wanted);

    TRY_RETURN(txn_fail(t, kv_scan_and_fetch(t->system->kv, &t->kv, read, &c->scan, wanted)));
    if (wanted != NULL)
        prefetch_keep_fetched(t, wanted);
    return STATUS_OK;
}

static status scan_at_read_ts(struct txn_cursor *c)
{
    struct txn    *t = c->txn;
    struct kv_read read = {.untracked = c->untracked, .as_of = t->as_of};

    for (;;) {
        /* At READ COMMITTED, the cursor of an earlier statement can no longer advance. */
        bool moves = c->ts == 0 || c->ts == t->read_ts, is_known = false;

        if (UNLIKELY(t->batches != NULL) && moves)
            TRY_RETURN(prefetch_scan(t, &c->scan, 0, &is_known));
        read.ts = cursor_ts(c);
        read.limit = moves ? t->limit_ts : c->limit;
        if (!is_known)
            TRY_RETURN(scan_and_fetch(c, &read));
        if (c->scan.ended != KV_SCAN_UNCERTAIN)
            return STATUS_OK;
        if (!moves)
            return txn_lose_to_write(t, key_group(c->start), c->scan.uncertain_ts, false);
        TRY_RETURN(txn_advance(t, c->scan.uncertain_ts));
    }
}

/* A current scan has its own timestamp, which advances without a refresh. The commit must be above
 * that timestamp: an absent key may have been deleted after the snapshot. */
static status scan_current(struct txn_cursor *c)
{
    struct txn *t = c->txn;

    for (;;) {
        struct kv_read read = {.untracked = c->untracked, .ts = c->ts, .limit = c->limit};
        bool           is_known = false;

        if (UNLIKELY(t->batches != NULL))
            TRY_RETURN(prefetch_scan(t, &c->scan, c->ts, &is_known));
        if (!is_known)
            TRY_RETURN(txn_fail(t, kv_scan(t->system->kv, &t->kv, &read, &c->scan)));
        if (c->scan.ended != KV_SCAN_UNCERTAIN)
            break;
        c->ts = c->scan.uncertain_ts;
        if (c->scan_time != NULL)
            *c->scan_time =
                (struct txn_scan_time){.ts = c->ts, .limit = c->limit, .has_moved = true};
    }
    t->floor_ts = MAX(t->floor_ts, c->ts + 1);
    return STATUS_OK;
}

/* Make the next fetched rows the current batch. Only these count as read, so a cursor that is
 * closed early has the same read set on every gateway. */
static void show_fetched(struct txn_cursor *c)
{
    struct kv_scan *s = &c->scan;
    size_t          left = c->fetched.row_count - c->shown;

    *s = c->fetched;
    if (c->shown > 0)
        *(c->reverse ? &s->end : &s->start) = arena_copy(c->rows, buf_slice(&c->from));
    s->rows += c->shown;
    s->row_count = MIN(left, c->batch_rows);
    c->shown += s->row_count;
    if (s->row_count == left)
        return;
    s->ended = KV_SCAN_LIMIT;
    s->resume = s->rows[s->row_count - 1].key;
    if (!c->reverse)
        s->resume = key_next(c->rows, s->resume);
}

static bool has_fetched(const struct txn_cursor *c)
{
    return c->shown < c->fetched.row_count && c->fetched_ts == cursor_ts(c);
}

/* A caller that has specified a small limit gets no extra rows. */
static size_t fetch_factor(const struct txn_cursor *c, slice from)
{
    const struct txn *t = c->txn;

    if (!t->can_batch || c->is_current || c->lock != LOCK_NONE ||
        !KNOB_REACHED(c->batch_rows, CURSOR_FIRST_ROWS))
        return 1;
    return kv_leads_key(t->system->kv, from.size > 0 ? from : c->start) ? 1 : REMOTE_FACTOR;
}

static status ask_store(struct txn_cursor *c)
{
    size_t factor;
    slice  from;

    engine_unpin(c->pins);
    arena_reset(c->rows);
    from = arena_copy(c->rows, buf_slice(&c->from));
    factor = fetch_factor(c, from);
    c->fetched.row_count = c->shown = 0;
    c->scan = (struct kv_scan){
        .start = c->reverse ? c->start : from,
        .end = c->reverse ? from : c->end,
        .reverse = c->reverse,
        .rows_max = c->batch_rows * factor,
        .bytes_max = KNOB(CURSOR_BYTES_MAX) * factor,
        .pins = c->pins,
        .block_rows_max = c->txn->buffer.range_deletes == NULL ? c->block_rows : 0,
        .chooser = c->chooser,
        .arena = c->rows,
    };
    TRY_RETURN(c->is_current ? scan_current(c) : scan_at_read_ts(c));
    c->rows_wanted.prefix = SLICE_EMPTY;
    if (UNLIKELY(c->scan.row_count > c->batch_rows)) {
        c->fetched = c->scan;
        c->fetched_ts = cursor_ts(c);
    }
    return STATUS_OK;
}

static status fetch(struct txn_cursor *c)
{
    c->at = 0;
    if (!has_fetched(c))
        TRY_RETURN(ask_store(c));
    if (has_fetched(c))
        show_fetched(c);
    if (c->scan.row_count == 0 && !c->untracked)
        TRY_RETURN(txn_confirm_absence(c->txn));
    if (!c->untracked && !c->is_current)
        note_batch(c);
    c->done = c->scan.ended == KV_SCAN_DONE;
    if (!c->done)
        buf_set(&c->from, c->scan.resume);
    KNOB_HIT(CURSOR_BYTES_MAX, !c->done && c->block_rows == 0 && c->scan.row_count < c->batch_rows);
    c->batch_rows = KNOB_CAP(2 * c->batch_rows, CURSOR_ROWS_MAX);
    c->block_rows = block_rows_after(c->block_rows);
    return STATUS_OK;
}

/* The stored row at the cursor's position; *row is NULL after the last. */
static status peek_stored(struct txn_cursor *c, const struct kv_row **row)
{
    const struct buffer *b = &c->txn->buffer;

    *row = NULL;
    for (;;) {
        for (; c->at < c->scan.row_count; c->at++) {
            *row = &c->scan.rows[c->at];
            if (b->range_deletes == NULL || !buffer_range_deleted(b, (*row)->key, c->seq))
                return STATUS_OK;
        }
        *row = NULL;
        if (c->done)
            return STATUS_OK;
        if (c->keeps_batch)
            return STATUS_NO_DATA;
        TRY_RETURN(fetch(c));
    }
}

/* ---- own rows ---- */

static bool in_bounds(const struct txn_cursor *c, slice key)
{
    return c->reverse ? slice_cmp(key, c->start) >= 0 : key_is_below(key, c->end);
}

static void own_advance(struct txn_cursor *c)
{
    c->own =
        c->reverse ? keymap_before(&c->txn->buffer.map, keymap_key(c->own)) : keymap_next(c->own);
}

/* The own write at the cursor's position; NULL after the last. Nodes may have been inserted before
 * this position since the last call, but their revisions are invisible to the cursor. */
static const struct revision *peek_own(struct txn_cursor *c)
{
    for (; c->own != NULL; own_advance(c)) {
        const struct revision *r;

        if (!in_bounds(c, keymap_key(c->own))) {
            c->own = NULL;
            return NULL;
        }
        r = buffer_visible(c->own, c->seq);
        if (r != NULL)
            return r;
    }
    return NULL;
}

/* ---- own rows that were spilled ---- */

static status open_spill(struct txn_cursor *c)
{
    c->spill_waits = false;
    return spill_scan_open(c->txn, c->start, c->end, c->reverse, c->seq, buf_slice(&c->spill_from),
                           &c->spill);
}

static int in_order(const struct txn_cursor *c, slice a, slice b)
{
    return slice_cmp(a, b) * (c->reverse ? -1 : 1);
}

/* Position at the next spilled write that the buffer does not override, if there is one. */
static status settle_spill(struct txn_cursor *c, const struct revision *own)
{
    if (c->spill_waits)
        TRY_RETURN(open_spill(c));
    if (c->spill_given) {
        c->spill_given = false;
        TRY_RETURN(spill_scan_next(c->spill));
    }
    if (own != NULL && c->spill != NULL && c->spill->valid &&
        slice_eq(keymap_key(c->own), c->spill->key))
        TRY_RETURN(spill_scan_next(c->spill));
    return STATUS_OK;
}

/* The position of the next own write, buffered or spilled, as a bound for spill_from(). False:
 * there is none. */
static bool next_own_place(struct txn_cursor *c, struct buf *out)
{
    const struct spill_scan *s = c->spill;
    bool                     has_own = c->own != NULL, has_spilled = s != NULL && s->valid;
    slice                    own = has_own ? keymap_key(c->own) : SLICE_EMPTY;

    if (!has_own && !has_spilled)
        return false;
    if (has_spilled && (!has_own || in_order(c, s->key, own) < 0)) {
        buf_set(out, s->key);
        if (c->spill_given == !c->reverse)
            buf_put_u8(out, 0); /* forward: skip the returned row; reverse: include the next */
        return true;
    }
    buf_set(out, own);
    if (c->reverse)
        buf_put_u8(out, 0);
    return true;
}

void txn_cursor_leave_buffer(struct txn_cursor *c)
{
    struct buf place;

    if (c->spill_waits) { /* no row beyond spill_from has been returned yet */
        c->own = NULL;
        return;
    }
    buf_init(&place, env_heap(c->txn->system->env));
    if (next_own_place(c, &place)) {
        spill_from(c, buf_slice(&place));
        c->spill_waits = true;
    }
    buf_deinit(&place);
    c->own = NULL;
}

/* ---- the merge ---- */

struct merged_row {
    slice              key, value;
    bool               own;
    struct block_slice block_slice; /* replaces the row, unless it is empty */
};

static ALWAYS_INLINE bool give_stored(struct txn_cursor *c, const struct kv_row *stored,
                                      const slice *own_key, struct merged_row *out)
{
    struct txn_found found;
    bool             is_given = take_stored(stored, own_key, c->reverse, &c->at, &found);

    *out = (struct merged_row){
        .key = found.key, .value = found.value, .block_slice = found.block_slice};
    return is_given;
}

/* Copy the row: the caller may write more, and so empty the buffer, while it still uses it. */
static void give_copy(struct txn_cursor *c, struct merged_row *row)
{
    buf_set(&c->given, row->key);
    buf_append_slice(&c->given, row->value);
    row->value = slice_from(buf_slice(&c->given), row->key.size);
    row->key = slice_make(c->given.data, row->key.size);
}

/* As next_merged(), for a transaction that may have spilled writes. */
static status next_with_spilled(struct txn_cursor *c, struct merged_row *out)
{
    for (;;) {
        const struct revision   *own = peek_own(c);
        const struct spill_scan *s;
        const struct kv_row     *stored;
        slice                    key;

        TRY_RETURN(settle_spill(c, own));
        TRY_RETURN(peek_stored(c, &stored));
        s = c->spill != NULL && c->spill->valid ? c->spill : NULL;
        if (own != NULL && s != NULL && in_order(c, keymap_key(c->own), s->key) < 0)
            s = NULL;
        if (s != NULL)
            own = NULL;
        if (stored == NULL && own == NULL && s == NULL)
            return STATUS_NO_DATA;
        key = own != NULL ? keymap_key(c->own) : s != NULL ? s->key : SLICE_EMPTY;
        if (stored != NULL && give_stored(c, stored, own != NULL || s != NULL ? &key : NULL, out))
            return STATUS_OK;
        *out = (struct merged_row){
            .key = key, .value = own != NULL ? revision_value(own) : s->value, .own = true};
        if (own != NULL)
            own_advance(c);
        else
            c->spill_given = true;
        if (own != NULL ? own->tombstone : s->tombstone)
            continue;
        if (own != NULL)
            give_copy(c, out);
        return STATUS_OK;
    }
}

/* The next row. Own writes override stored rows. */
static status next_merged(struct txn_cursor *c, struct merged_row *out)
{
    if (UNLIKELY(c->txn->buffer.bulk != NULL))
        return next_with_spilled(c, out);
    for (;;) {
        const struct kv_row   *stored;
        const struct revision *own;
        slice                  key;

        TRY_RETURN(peek_stored(c, &stored));
        own = peek_own(c);
        if (stored == NULL && own == NULL)
            return STATUS_NO_DATA;
        key = own != NULL ? keymap_key(c->own) : SLICE_EMPTY;
        if (stored != NULL && give_stored(c, stored, own != NULL ? &key : NULL, out))
            return STATUS_OK;
        *out = (struct merged_row){.key = key, .value = revision_value(own), .own = true};
        own_advance(c);
        if (!own->tombstone)
            return STATUS_OK;
    }
}

/* ---- locking ---- */

/* Extend the read set from its last position up to `key`, inclusive if `with_key`. */
static void note_upto(struct txn_cursor *c, slice key, bool with_key)
{
    struct txn *t = c->txn;
    slice       from = buf_slice(&c->read_upto);
    slice       to = with_key != c->reverse ? key_next(c->rows, key) : key;

    if (txn_tracks_reads(t)) {
        if (c->reverse)
            readset_add_span(&t->reads, to, from);
        else if (slice_cmp(from, to) < 0)
            readset_add_span(&t->reads, from, to);
    }
    buf_set(&c->read_upto, to);
}

static void note_rest(struct txn_cursor *c)
{
    struct txn *t = c->txn;
    slice       from = buf_slice(&c->read_upto);

    if (!txn_tracks_reads(t))
        return;
    if (c->reverse)
        readset_add_span(&t->reads, c->start, from);
    else
        readset_add_span(&t->reads, from, c->end);
}

/* Restart at `key`, which is now locked, at the transaction's new timestamp. */
static void restart_at(struct txn_cursor *c, slice key)
{
    const struct keymap *m = &c->txn->buffer.map;

    buf_set(&c->from, c->reverse ? key_next(c->rows, key) : key);
    c->own = c->reverse ? keymap_before(m, buf_slice(&c->from)) : keymap_seek(m, key);
    if (c->txn->spilled != NULL)
        spill_from(c, buf_slice(&c->from));
    c->scan.row_count = c->fetched.row_count = 0;
    c->at = 0;
    c->done = false;
    c->batch_rows = KNOB(CURSOR_FIRST_ROWS);
}

/* What to do with a row whose newest version is not the one that the scan found. */
enum outcome { ROW_GIVE, ROW_LEAVE_OUT, ROW_AGAIN };

static status newer_version(struct txn_cursor *c, const struct kv_lock *l, struct merged_row *row,
                            enum outcome *outcome)
{
    struct txn *t = c->txn;
    bool        found = txn_lock_found(l);

    if (t->isolation == TXN_READ_COMMITTED) {
        *outcome = found ? ROW_GIVE : ROW_LEAVE_OUT;
        c->row_changed = found;
        row->value = l->newest.value;
        return STATUS_OK;
    }
    if (t->isolation == TXN_SNAPSHOT)
        return txn_lose_to_write(t, l->key, l->newest.ts, !found);
    note_upto(c, row->key, false);
    *outcome = ROW_AGAIN;
    return txn_advance(t, 0);
}

static status lock_row(struct txn_cursor *c, struct merged_row *row, enum outcome *outcome)
{
    struct txn             *t = c->txn;
    struct txn_lock_request q = {.key = row->key,
                                 .hash = key_hash(row->key),
                                 .strength = c->lock,
                                 .wait = c->wait,
                                 .read = !row->own,
                                 .arena = c->rows};
    struct kv_lock          l;

    TRY_RETURN(txn_take_lock(t, &q, &l));
    *outcome = l.granted ? ROW_GIVE : ROW_LEAVE_OUT;
    if (!l.granted || row->own)
        return STATUS_OK;
    if (l.newest.ts <= cursor_ts(c)) {
        if (c->lock >= LOCK_NO_KEY_UPDATE)
            txn_node_note(t, keymap_add(&t->buffer.map, row->key), c->lock, l.newest.found);
        return STATUS_OK;
    }
    return newer_version(c, &l, row, outcome);
}

static status next_locked(struct txn_cursor *c, struct merged_row *row)
{
    for (;;) {
        enum outcome outcome;
        status       st = next_merged(c, row);

        if (st == STATUS_NO_DATA)
            note_rest(c);
        TRY_RETURN(st);
        TRY_RETURN(lock_row(c, row, &outcome));
        if (outcome == ROW_AGAIN) {
            restart_at(c, row->key);
            continue;
        }
        note_upto(c, row->key, true);
        if (outcome == ROW_GIVE)
            return STATUS_OK;
    }
}

status txn_cursor_next(struct txn_cursor *c, slice *key, slice *value)
{
    struct merged_row row;

    ASSERT(c->block_rows == 0);
    TRY_RETURN(txn_enter(c->txn));
    c->row_changed = false;
    if (c->lock == LOCK_NONE) {
        TRY_RETURN(next_merged(c, &row));
    } else {
        TRY_RETURN(txn_spill_if_needed(c->txn)); /* each locked row adds a node to the buffer */
        TRY_RETURN(next_locked(c, &row));
    }
    c->gave_own = row.own;
    c->txn->usage.read_bytes += row.key.size + row.value.size;
    *key = row.key;
    *value = row.value;
    return STATUS_OK;
}

/* A short scan ends within its first batch, for which single rows are cheaper. */
status txn_cursor_next_block_slice(struct txn_cursor *c, struct chunk_chooser *chooser, bool keeps,
                                   struct txn_found *out)
{
    struct merged_row row;

    ASSERT(c->lock == LOCK_NONE && !c->reverse && !c->is_current);
    TRY_RETURN(txn_enter(c->txn));
    if (c->block_rows == 0 && KNOB_EXCEEDED(c->batch_rows, CURSOR_FIRST_ROWS))
        c->block_rows = c->batch_rows;
    c->keeps_batch = keeps;
    c->chooser = chooser;
    TRY_RETURN(next_merged(c, &row));
    c->gave_own = row.own;
    c->txn->usage.read_bytes += row.key.size + row.value.size + block_slice_size(&row.block_slice);
    *out = (struct txn_found){row.key, row.value, row.block_slice};
    return STATUS_OK;
}

bool txn_cursor_keeps_rows(const struct txn_cursor *c, size_t *count)
{
    *count = c->scan.row_count - c->at;
    return c->lock == LOCK_NONE && c->own == NULL && c->txn->buffer.bulk == NULL &&
           c->txn->buffer.range_deletes == NULL && !c->gave_own;
}

size_t txn_cursor_rows_to_come(const struct txn_cursor *c)
{
    bool may_hide = c->own != NULL || c->spill_waits || (c->spill != NULL && c->spill->valid) ||
                    c->txn->buffer.range_deletes != NULL;

    return may_hide ? 0 : c->scan.row_count - c->at;
}

bool txn_cursor_preview(const struct txn_cursor *c, size_t ahead, struct txn_preview *out)
{
    size_t at = c->at + ahead;

    if (at >= c->scan.row_count + (has_fetched(c) ? c->fetched.row_count - c->shown : 0))
        return false;
    *out = (struct txn_preview){c->scan.rows[at].key, c->scan.rows[at].value};
    return true;
}
