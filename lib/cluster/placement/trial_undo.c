/* Records the ranges of a trial (trial.h) as they were before it, and restores them. */
#include "cluster/placement/placement_internal.h"
#include "cluster/placement/range_ids.h"
#include "cluster/ranges.h"

enum { PARTS_MAX = 256 };

static bool is_part_of(const struct range_desc *part, const struct range_desc *whole)
{
    RANGE_FOR_EACH_SPAN (span, part) {
        if (!range_desc_covers(whole, span.start, span.end))
            return false;
    }
    return true;
}

/* In a full cluster, a step changes throughput by less than chance does. */
void placement_note_step(struct placement *p, const struct range_desc *before)
{
    struct tried_ranges *tried = &p->tried;

    if (!p->trial.is_open && (allocator_is_full(&p->policy) || placement_is_paused(p)))
        return;
    trial_step(&p->trial, &p->gauge.cluster, env_mono_us(p->env));
    for (size_t i = 0; i < tried->count; i++) {
        if (is_part_of(before, tried->at[i]))
            return;
    }
    if (tried->count < ARRAY_LEN(tried->at))
        tried->at[tried->count++] = range_desc_copy(env_heap(p->env), before);
}

bool placement_is_paused(const struct placement *p)
{
    return trial_forbids(&p->trial, &p->gauge.cluster, env_mono_us(p->env));
}

void tried_ranges_clear(struct tried_ranges *tried)
{
    while (tried->count > 0)
        heap_free(tried->at[--tried->count]);
}

static bool is_held(struct placement *p, uint64_t range_id)
{
    const struct tracked_range *n = umap_get(&p->tracked, range_id);

    return n != NULL && placement_is_manual(p, n);
}

/* Other nodes may have split the parts further. What an operator has split or moved stays. */
static status merge_parts(const struct range_check *l, struct kv_span span)
{
    struct range_state *parts;
    size_t              count;

    TRY_RETURN(ranges_list(l->ranges, l->a, span.start, span.end, PARTS_MAX, &parts, &count));
    for (const struct range_state *x = parts; x < parts + count; x++) {
        struct range_check part = *l;
        enum range_origin  origin = ORIGIN_MANUAL;

        part.d = x->desc;
        if (part.d.id != l->d.id && is_part_of(&part.d, &l->d) && !is_held(l->p, part.d.id))
            TRY_RETURN(range_id_origin(l->txns, part.d.id, &origin));
        if (origin == ORIGIN_LOAD)
            TRY_RETURN(split_merge_into(&part, l->d.id));
    }
    return STATUS_OK;
}

static status restore(const struct range_check *l)
{
    RANGE_FOR_EACH_SPAN (span, &l->d)
        TRY_RETURN(merge_parts(l, span));
    return ranges_transfer_lease(l->ranges, l->d.id, l->p->self, HOLD_BRIEF);
}

void placement_undo_trial(struct placement *p, struct ranges *ranges, struct txn_system *txns,
                          const struct tried_ranges *tried)
{
    unsigned percent = (unsigned)(100 * p->gauge.cluster.work / (p->trial.before.work + 1));

    for (size_t i = 0; i < tried->count && !env_cancelled(p->env); i++) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
        struct range_check l = {.p = p, .ranges = ranges, .txns = txns, .a = a, .d = *tried->at[i]};
        status             st;

        if (p->policy.pinned != 0 || is_held(p, l.d.id))
            continue;
        events_add(cluster_events(p->o.cluster), EVENT_PROBLEM, p->self, l.d.id,
                   "spreading its load has lowered throughput to %u %%, and is undone", percent);
        st = restore(&l);
        if (!st_ok(st))
            log_info(env_log(p->env), "could not undo the spreading of a range",
                     kv_u64("range", l.d.id), kv_status(st));
        st_clear(st);
    }
}
