/* The invariants of store_internal.h. */
#include "range/replica/store_internal.h"

/* Invariant 1. This costs a binary search for each span. */
static void check_place(const struct replica *r)
{
    const struct range_desc *d = r->desc;

    ASSERT(d->id == r->range_id);
    RANGE_FOR_EACH_SPAN (span, d) {
        const struct replica_span *x = store_span_in(r->s, span.start, span.end);

        ASSERT(x != NULL && x->replica == r && store_span_after(x, span.end) == NULL);
        ASSERT(x->keys.start.data == span.start.data && x->keys.end.data == span.end.data);
    }
}

/* Invariant 2. */
static void check_halted(const struct replica *r)
{
    ASSERT(r->lease == LEASE_NONE || r->state == REPLICA_SUBSUMED || r->state == REPLICA_OPENING);
    ASSERT(list_empty(&r->dirty));
    ASSERT(list_empty(&r->applying));
    ASSERT(list_empty(&r->ticking));
    ASSERT(list_empty(&r->waiters));
}

/* Invariant 3. */
static void check_without_state(const struct replica *r)
{
    ASSERT(r->lease == LEASE_NONE);
    ASSERT(r->s->applying_now != r);
    ASSERT(r->applied == 0);
    ASSERT(r->role != RAFT_LEADER);
}

/* Invariant 4. A lease that was split off has no term of its own until this replica leads. */
static void check_lease(const struct replica *r)
{
    if (r->lease == LEASE_OWN) {
        ASSERT(r->lease_term == r->term);
        ASSERT(r->role == RAFT_LEADER);
    } else {
        ASSERT(r->role == RAFT_LEADER || r->leader == RAFT_NONE || r->leader == r->id);
    }
}

static void check_state(const struct replica *r)
{
    ASSERT(r->raft != NULL || replica_is_halted(r));
    ASSERT(r->state != REPLICA_STATELESS || r->desc == NULL);
    if (r->state == REPLICA_MEMBER || r->state == REPLICA_FORMER) {
        ASSERT(r->desc != NULL);
        ASSERT((range_desc_replica(r->desc, r->id) != NULL) == (r->state == REPLICA_MEMBER));
    }
}

void replica_check(const struct replica *r)
{
    ASSERT(store_replica(r->s, r->range_id) == r);
    if (r->desc != NULL)
        check_place(r);
    else
        check_without_state(r);
    check_state(r);
    if (replica_is_halted(r))
        check_halted(r);
    else /* or it would miss the changes of its peers */
        ASSERT(!list_empty(&r->ticking) || !list_empty(&r->dirty));
    if (r->lease != LEASE_NONE)
        check_lease(r);
    ASSERT(r->withheld == NULL || r->lease != LEASE_NONE); /* it ends with its lease */
    if (r->raft != NULL)
        raft_check(r->raft);
}

void store_check(const struct store *s)
{
    size_t   placed = 0, leases = 0, ticking = 0;
    uint64_t id;
    void    *r;

    for (size_t at = 0; umap_next(&s->replicas, &at, &id, &r);) {
        replica_check(r);
        placed += ((const struct replica *)r)->desc != NULL;
        leases += ((const struct replica *)r)->lease != LEASE_NONE;
        ticking += ((const struct replica *)r)->is_ticking;
    }
    ASSERT(leases == store_lease_count(s));
    ASSERT(ticking == s->ticking_count);
    ASSERT(placed == s->replica_count);
    raft_log_check(s->log);
}
