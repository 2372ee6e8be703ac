#include "range/reshape.h"

#include "base/assert.h"

/* ---- splits ---- */

/* A boundary that a merge has removed may be created again. `right_id` then differs from the id of
 * the range that began there before. */
static void set_side(struct arena *a, const struct range_desc *d, struct span_list keys,
                     uint64_t other_id, struct range_desc *side)
{
    range_desc_set_spans(a, side, keys);
    side->generation = d->generation + 1;
    if (!slice_eq(side->end, d->end))
        side->right_id = d->has_merged ? other_id : 0;
}

struct range_split range_divide(struct arena *a, const struct range_desc *d, struct span_list moved,
                                struct span_list dropped, uint64_t new_id)
{
    struct range_split s = {.left = *d};
    struct span_list   gone = span_list_union(a, moved, dropped);

    set_side(a, d, span_list_subtract(a, range_desc_spans(a, d), gone), new_id, &s.left);
    ASSERT(slice_eq(s.left.start, d->start));
    if (moved.count == 0)
        return s;
    s.right = *d;
    s.right.id = new_id;
    set_side(a, d, moved, d->id, &s.right);
    s.right.next_replica_id = d->replica_count + 1;
    for (size_t i = 0; i < d->replica_count; i++)
        s.right.replicas[i].replica_id = i + 1;
    return s;
}

void range_split_encode(const struct range_split *s, struct buf *out)
{
    range_desc_encode(&s->left, out);
    if (s->right.id != 0)
        range_desc_encode(&s->right, out);
}

bool range_split_take(struct arena *a, const struct range_desc *d, slice data,
                      struct range_split *out)
{
    struct span_list all = range_desc_spans(a, d), rest;

    out->right = (struct range_desc){0};
    if (!range_desc_take_next(d, &data, &out->left) ||
        span_list_subtract(a, range_desc_spans(a, &out->left), all).count > 0)
        return false;
    rest = span_list_subtract(a, all, range_desc_spans(a, &out->left));
    if (data.size == 0)
        return rest.count > 0;
    return range_desc_take(&data, &out->right) && data.size == 0 &&
           span_list_subtract(a, range_desc_spans(a, &out->right), rest).count == 0;
}

/* ---- merges ---- */

bool range_precedes(const struct range_desc *left, const struct range_desc *right)
{
    return right->start.size > 0 && slice_eq(left->end, right->start) &&
           (left->right_id == 0 || left->right_id == right->id);
}

bool range_awaits_merge(const struct range_desc *frozen, const struct range_desc *left)
{
    return frozen->frozen_for == left->generation && left->frozen_for == 0 &&
           slice_cmp(left->start, frozen->start) < 0 &&
           (frozen->left_id != 0 ? frozen->left_id == left->id : range_precedes(left, frozen));
}

bool range_has_merged(const struct range_desc *d, uint64_t range_id)
{
    for (size_t i = 0; i < d->merge_count; i++) {
        if (d->merges[i].range_id == range_id)
            return true;
    }
    return false;
}

/* A full list forgets its oldest merge. */
static void remember(struct range_desc *d, struct past_merge m)
{
    struct past_merge *oldest = &m;

    if (range_has_merged(d, m.range_id))
        return;
    if (d->merge_count < RANGE_MERGES_KEPT) {
        d->merges[d->merge_count++] = m;
        return;
    }
    for (size_t i = 0; i < d->merge_count; i++) {
        if (d->merges[i].frozen_ts < oldest->frozen_ts)
            oldest = &d->merges[i];
    }
    d->forgotten_ts = MAX(d->forgotten_ts, oldest->frozen_ts);
    if (oldest != &m)
        *oldest = m;
}

struct range_desc range_merged(struct arena *a, const struct range_desc *left,
                               const struct range_desc *frozen)
{
    struct range_desc d = *left;

    range_desc_set_spans(
        a, &d, span_list_union(a, range_desc_spans(a, left), range_desc_spans(a, frozen)));
    d.generation = MAX(left->generation, frozen->generation) + 1;
    d.has_merged = true;
    if (span_ends_before(left->end, frozen->end))
        d.right_id = frozen->right_id;
    d.forgotten_ts = MAX(left->forgotten_ts, frozen->forgotten_ts);
    for (size_t i = 0; i < frozen->merge_count; i++)
        remember(&d, frozen->merges[i]);
    if (frozen->left_id != 0)
        remember(&d, (struct past_merge){frozen->id, frozen->frozen_ts});
    return d;
}

/* A range never changes its first key, and the generation of a key only increases. */
bool range_supersedes(const struct range_desc *d, const struct range_desc *old)
{
    return range_has_merged(d, old->id) ||
           (d->id != old->id && d->generation > old->generation && range_desc_has(d, old->start));
}

/* `d` descends from a generation of the left range that follows the decision, so it would have the
 * merge in its list, or have forgotten it. */
bool range_unfreezes(const struct range_desc *d, const struct range_desc *frozen)
{
    if (frozen->frozen_for == 0 || d->generation <= frozen->frozen_for)
        return false;
    if (frozen->left_id == 0)
        return range_precedes(d, frozen);
    return (d->id == frozen->left_id || range_has_merged(d, frozen->left_id)) &&
           !range_has_merged(d, frozen->id) && d->forgotten_ts < frozen->frozen_ts;
}
