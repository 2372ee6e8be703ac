/* The root's side of delegate.h; remote_leaf.c is the leaf's side. A view follows the rules of a
 * cursor (cursor.c): at READ COMMITTED it has its own timestamp, which can advance only while its
 * statement is running. */
#include "txn/delegate.h"

#include "kv/remote_read.h"
#include "range/span.h"
#include "range/keys.h"
#include "txn/knobs.h"
#include "txn/leaf_internal.h"
#include "txn/txn_internal.h"

static bool view_moves(const struct txn_cursor *view)
{
    return cursor_ts(view) == view->txn->read_ts;
}

bool txn_may_delegate(const struct txn *t)
{
    return !t->is_loose;
}

/* Whether the span is free of private keys, and the transaction has no range deletions. */
static bool has_plain_writes(const struct txn *t, struct kv_span span)
{
    for (const struct private_span *p = t->privates; p != NULL; p = p->next)
        if (key_is_below(p->start, span.end) && key_is_below(span.start, p->end))
            return false;
    return t->buffer.range_deletes == NULL;
}

bool txn_may_delegate_further(const struct txn *t, struct kv_span span)
{
    const struct keymap *map = &t->buffer.map;
    struct keymap_node  *n = map->count > 0 ? keymap_seek(map, span.start) : NULL;

    return t->spilled == NULL && has_plain_writes(t, span) &&
           (n == NULL || !key_is_below(keymap_key(n), span.end));
}

bool leaf_pack_writes(const struct txn *t, uint32_t seq, struct kv_span span, size_t count_max,
                      size_t *count, struct buf *out)
{
    const struct keymap *map = &t->buffer.map;

    if (!has_plain_writes(t, span))
        return false;
    for (struct keymap_node *n = map->count > 0 ? keymap_seek(map, span.start) : NULL;
         n != NULL && key_is_below(keymap_key(n), span.end); n = keymap_next(n)) {
        const struct revision *r = buffer_visible(n, seq);

        if (++*count > count_max || (r != NULL && out->size + r->size > LEAF_WRITES_SIZE_MAX))
            return false;
        if (r == NULL)
            continue;
        buf_put_sized(out, keymap_key(n));
        buf_put_u8(out, r->tombstone);
        buf_put_sized(out, revision_value(r));
    }
    return true;
}

static bool is_this_node(const struct txn *t, uint64_t node)
{
    return node == kv_node_id(t->system->kv);
}

/* The read timestamp came from this node's clock, so it is this node's observed timestamp. */
static hlc_ts observed_at(const struct txn_cursor *view, uint64_t node)
{
    if (is_this_node(view->txn, node))
        return cursor_ts(view);
    return view_moves(view) ? kv_observed_at(&view->txn->kv, node) : 0;
}

bool txn_delegate(struct txn_cursor *view, uint64_t node, struct kv_span span, struct buf *writes,
                  struct leaf_state *out)
{
    const struct txn *t = view->txn;
    bool              moves = view_moves(view), fits;
    size_t            count = 0;

    ASSERT(span.end.size > 0 && writes->account == NULL);
    fits = t->spilled == NULL &&
           leaf_pack_writes(t, view->seq, span, KNOB(DISTRIBUTED_WRITES_MAX), &count, writes);
    if (KNOB_EXCEEDED(count, DISTRIBUTED_WRITES_MAX) || !fits)
        return false;
    *out = (struct leaf_state){
        .span = span,
        .read = {.ts = cursor_ts(view),
                 .limit = MAX(cursor_ts(view), moves ? t->limit_ts : view->limit),
                 .txn_id = t->id,
                 .observed = observed_at(view, node),
                 .records_limit = t->kv.records_limit,
                 .as_of = t->as_of},
        .writes = buf_slice(writes),
        .snapshot = t->kv.snapshot};
    return true;
}

void txn_list_observations(const struct txn_cursor *view, struct buf *out)
{
    buf_reset(out);
    if (!view_moves(view))
        return;
    kv_save_observed(&view->txn->kv, out);
    buf_put_varint(out, kv_node_id(view->txn->system->kv));
    buf_put_varint(out, cursor_ts(view));
}

void txn_merge_observations(struct txn_cursor *view, const struct leaf_state *w, slice observations)
{
    struct txn *t = view->txn;
    uint64_t    node, observed;

    if (!view_moves(view) || w->snapshot != t->kv.snapshot)
        return;
    while (take_varint(&observations, &node) && take_varint(&observations, &observed))
        if (!is_this_node(t, node) && observed != 0)
            kv_note_observed(t->system->kv, &t->kv, node, w->span.start, observed);
}

status txn_note_leaf_result(struct txn_cursor *view, uint64_t node, const struct leaf_state *w,
                            hlc_ts observed, hlc_ts uncertain_ts)
{
    struct txn *t = view->txn;

    TRY_RETURN(txn_enter(t));
    t->kv.round_trips += !is_this_node(t, node);
    if (!is_this_node(t, node) && view_moves(view) && w->snapshot == t->kv.snapshot)
        kv_note_observed(t->system->kv, &t->kv, node, w->span.start, observed);
    if (uncertain_ts <= cursor_ts(view))
        return STATUS_OK;
    return view_moves(view) ? txn_advance(t, uncertain_ts)
                            : txn_lose_to_write(t, key_group(w->span.start), uncertain_ts, false);
}

/* Returns 0 if the list is malformed. */
static size_t list_spans(const struct delegated_reads *r, struct arena *a, struct kv_span **out)
{
    size_t count = 0, capacity = 0;

    ARENA_GROW(a, *out, count, capacity);
    (*out)[count++] = r->span;
    for (slice in = r->further; in.size > 0;) {
        struct kv_span s;

        if (!take_sized(&in, &s.start) || !take_sized(&in, &s.end))
            return 0;
        if (s.end.size == 0) {
            s.start = arena_copy(a, s.start);
            s.end = slice_make(s.start.data, s.start.size + 1); /* the copy's zero byte */
        }
        ARENA_GROW(a, *out, count, capacity);
        (*out)[count++] = s;
    }
    return count;
}

void leaf_record_reads(struct txn *t, const struct kv_span *spans, size_t count, uint64_t size)
{
    t->has_read = t->snapshot_used = true;
    t->usage.read_bytes += size;
    if (txn_tracks_reads(t))
        readset_add_all(txn_plain_reads(t), spans, count);
    if (UNLIKELY(t->recorded != NULL))
        readset_add_all(t->recorded, spans, count);
}

status txn_accept_delegated(struct txn_cursor *view, const struct delegated_reads *r, bool *counts)
{
    struct txn                 *t = view->txn;
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->system->env), NULL);
    struct kv_span             *spans = NULL;
    size_t                      count = list_spans(r, a, &spans);
    bool                        has_changed = count == 0;

    TRY_RETURN(txn_enter(t));
    ASSERT(r->ts <= cursor_ts(view));
    if (!has_changed && r->ts < cursor_ts(view))
        TRY_RETURN(txn_fail(t, kv_refresh(t->system->kv, t->id, spans, count, r->ts,
                                          cursor_ts(view), &has_changed)));
    *counts = !has_changed;
    if (has_changed)
        return STATUS_OK;
    /* The leaf may have found no rows in a part of the span. */
    TRY_RETURN(txn_confirm_absence(t));
    leaf_record_reads(t, spans, count, r->size);
    return STATUS_OK;
}

status txn_scan_in_view(const struct txn_cursor *view, struct kv_span span, struct txn_cursor **out)
{
    TRY_RETURN(
        txn_scan_open(view->txn, &(struct txn_scan){.start = span.start, .end = span.end}, out));
    (*out)->seq = view->seq;
    (*out)->ts = view->ts;
    (*out)->limit = view->limit;
    return STATUS_OK;
}
