#include "control/split.h"

#include "cluster/placement/range_ids.h"
#include "range/keys.h"

status split_range(const struct control_plane *p, const struct range_desc *d, slice key,
                   uint64_t *id)
{
    bool is_automatic = false;

    if (slice_eq(d->start, key))
        TRY_RETURN(range_id_is_automatic(p->txns, d->id, &is_automatic));
    if (is_automatic) {
        *id = d->id;
        return range_id_unmark(p->txns, d->id);
    }
    TRY_RETURN(range_id_new(p->txns, false, id));
    return ranges_split(p->ranges, d->id, key, *id);
}

status split_at(const struct control_plane *p, slice key, uint64_t *id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    struct range_state         *range;
    size_t                      count;
    bool                        is_automatic;
    struct span_list            family = {0};

    if (p->placement != NULL)
        TRY_RETURN(placement_family_from(p->placement, p->txns, a, key, &family));
    if (family.count > 0)
        key = family.spans[0].start;
    TRY_RETURN(ranges_list(p->ranges, a, key, key_next(a, key), 1, &range, &count));
    if (count == 0)
        return status_new(ST_WRONG_STATE, "no range answers for that key");
    if (slice_eq(range->desc.start, key)) {
        TRY_RETURN(range_id_is_automatic(p->txns, range->desc.id, &is_automatic));
        if (!is_automatic)
            return STATUS_OK;
    } else if (family.count > 0) {
        TRY_RETURN(range_id_new(p->txns, false, id));
        return ranges_split_spans(p->ranges, range->desc.id, family, *id);
    }
    return split_range(p, &range->desc, key, id);
}
