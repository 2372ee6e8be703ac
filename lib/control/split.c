#include "control/split.h"

#include "cluster/placement/range_ids.h"
#include "range/keys.h"

static status find_family(const struct control_plane *p, struct arena *a, slice key,
                          struct span_list *out)
{
    *out = (struct span_list){0};
    return p->placement != NULL ? placement_family_from(p->placement, p->txns, a, key, out)
                                : STATUS_OK;
}

status split_range(const struct control_plane *p, const struct range_desc *d, slice key,
                   uint64_t *id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    enum range_origin           old = ORIGIN_MANUAL, origin;
    struct span_list            family;

    TRY_RETURN(find_family(p, a, key, &family));
    origin = family.count > 0 ? ORIGIN_MANUAL_CUT : ORIGIN_MANUAL;
    if (slice_eq(d->start, key))
        TRY_RETURN(range_id_origin(p->txns, d->id, &old));
    if (range_origin_is_automatic(old)) {
        *id = d->id;
        return range_id_set_origin(p->txns, d->id, origin);
    }
    TRY_RETURN(range_id_new(p->txns, origin, id));
    return ranges_split(p->ranges, d->id, key, *id);
}

status split_at(const struct control_plane *p, slice key, uint64_t *id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    struct range_state         *range;
    size_t                      count;
    enum range_origin           origin;
    struct span_list            family;

    TRY_RETURN(find_family(p, a, key, &family));
    if (family.count > 0)
        key = family.spans[0].start;
    TRY_RETURN(ranges_list(p->ranges, a, key, key_next(a, key), 1, &range, &count));
    if (count == 0)
        return status_new(ST_WRONG_STATE, "no range answers for that key");
    if (slice_eq(range->desc.start, key)) {
        TRY_RETURN(range_id_origin(p->txns, range->desc.id, &origin));
        if (!range_origin_is_automatic(origin))
            return STATUS_OK;
    } else if (family.count > 0) {
        TRY_RETURN(range_id_new(p->txns, ORIGIN_MANUAL_CUT, id));
        return ranges_split_spans(p->ranges, range->desc.id, family, *id);
    }
    return split_range(p, &range->desc, key, id);
}
