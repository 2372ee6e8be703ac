/* Executes one decision of the allocator. */
#include "cluster/placement/placement_internal.h"

enum { CALM_WINDOWS = 4 * LOAD_WINDOWS }; /* after which a range's earlier moves are forgotten */

/* When a range's only replica is replaced, the lease moves with it. */
static status carry_out(struct placement *p, uint64_t range_id, const struct allocator_decision *d,
                        const char *rule)
{
    struct replica_change change = {.add = &d->to,
                                    .remove = &d->from,
                                    .add_count = d->to != 0,
                                    .remove_count = d->from != 0,
                                    .adds_non_voters = d->adds_non_voter};
    bool                  is_replaced = d->move.replica && d->from == p->self;

    if (is_replaced)
        send_load_history(p, range_id, d->to);
    if (d->move.replica)
        TRY_RETURN(placement_change_replicas(p, range_id, &change, rule));
    if (!d->move.lease || is_replaced)
        return STATUS_OK;
    send_load_history(p, range_id, d->to);
    return store_transfer_lease(p->o.store, range_id, d->to);
}

static void add_event(struct placement *p, uint64_t range_id, const struct allocator_decision *d,
                      const char *text)
{
    events_add(cluster_events(p->o.cluster),
               d->move.replica ? EVENT_RANGE_MOVED : EVENT_LEASE_MOVED,
               d->to != 0 ? d->to : d->from, range_id, "%s", text);
}

/* Node 0 means none: the replica is only added or only removed. */
static const char *describe(struct arena *a, const struct allocator_decision *d)
{
    unsigned long long from = d->from, to = d->to;
    const char        *what = d->move.replica ? "replica" : "lease";
    const char        *also = d->move.replica && d->move.lease ? ", and the lease" : "";

    if (from == 0)
        return arena_printf(a, "new %s at node %llu%s: %s", what, to, also, d->reason);
    if (to == 0)
        return arena_printf(a, "%s removed from node %llu: %s", what, from, d->reason);
    return arena_printf(a, "%s from node %llu to node %llu%s: %s", what, from, to, also, d->reason);
}

void placement_add_move_event(struct placement *p, uint64_t range_id,
                              const struct allocator_decision *d)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);

    add_event(p, range_id, d, describe(a, d));
}

/* Update the tracked state first, because it is sent to the target before the lease. */
status move_range(struct placement *p, struct tracked_range *n, const struct allocator_decision *d)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    uint64_t          now_us = env_mono_us(p->env), moves = n->moves, moved_us = n->moved_us;
    const char       *last = n->last != NULL ? arena_strdup(a, n->last) : NULL;
    const char       *text = describe(a, d);
    struct range_info info;
    status            st;

    if (d->move.motive >= MOTIVE_CLIENTS && d->move.motive != MOTIVE_COUNT) {
        n->moves = now_us - moved_us > CALM_WINDOWS * p->settings.window_us ? 1 : moves + 1;
        n->moved_us = now_us;
    }
    placement_set_text(p, &n->last, text);
    st = carry_out(p, n->id, d, arena_strdup(a, n->rule));
    if (st_ok(st)) {
        n->has_come = false;
        add_event(p, n->id, d, text);
        if (d->move.lease && d->move.motive == MOTIVE_LOAD && store_range(p->o.store, n->id, &info))
            placement_note_step(p, info.desc);
        metric_add(&p->metrics.replica_moves, d->move.replica);
        metric_add(&p->metrics.lease_moves, d->move.lease);
        return st;
    }
    n->moves = moves;
    n->moved_us = moved_us;
    placement_set_text(p, &n->last, last);
    return st;
}
