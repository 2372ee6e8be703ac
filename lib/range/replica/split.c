/* Proposing a split, at the leaseholder. apply.c applies it. */
#include "range/replica/store_internal.h"
#include "rpc/version.h"

enum {
    RECORDS_US = 1000 * 1000, /* how long a split waits for records on both sides of a boundary */
    RECORDS_POLL_US = 2 * 1000,
};

/* ---- withheld keys ---- */

void replica_stop_serving(struct replica *r, const struct range_desc *d)
{
    ASSERT(r->withheld == NULL);
    r->withheld = range_desc_copy(r->s->heap, d);
    lease_change_bounds(r);
}

void replica_end_split(struct replica *r)
{
    if (r->withheld == NULL)
        return;
    heap_free(r->withheld);
    r->withheld = NULL;
    lease_change_bounds(r);
}

/* ---- splits ---- */

status store_check_spans(const struct store *s, const struct range_desc *d)
{
    if (d->gaps.size > 0 && !rpc_has_version(s->o.rpc, RPC_VERSION_6))
        return status_new(ST_WRONG_STATE,
                          "a range cannot have several spans until the upgrade is finalized");
    if (range_desc_span_count(d) > RANGE_SPANS_MAX || d->gaps.size > RANGE_GAPS_SIZE_MAX)
        return status_new(ST_LIMIT_EXCEEDED,
                          "a range has at most %d spans, whose bounds take at most %d bytes",
                          RANGE_SPANS_MAX, RANGE_GAPS_SIZE_MAX);
    return STATUS_OK;
}

struct request {
    uint64_t         range_id, replica_id, new_id;
    struct span_list keys;
};

static status divides_nothing(uint64_t range_id)
{
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "cannot split range %llu: the key is outside the range, or its first",
                      (unsigned long long)range_id);
}

static status check_bounds(const struct request *q)
{
    for (const struct kv_span *x = q->keys.spans; x < q->keys.spans + q->keys.count; x++) {
        size_t size = MAX(x->start.size, x->end.size);

        if (size > RANGE_BOUND_SIZE_MAX)
            return status_new(
                ST_INVALID_PARAMETER_VALUE,
                "cannot split range %llu at a key of %zu bytes; a bound has %d at most",
                (unsigned long long)q->range_id, size, RANGE_BOUND_SIZE_MAX);
    }
    return span_list_is_valid(q->keys) ? STATUS_OK : divides_nothing(q->range_id);
}

static status plan(const struct replica *r, const struct request *q, struct arena *a,
                   struct range_split *out)
{
    struct span_list all = range_desc_spans(a, r->desc);
    struct span_list inside = span_list_intersect(a, all, q->keys);
    struct span_list outside = span_list_subtract(a, all, q->keys);

    if (inside.count == 0 || outside.count == 0)
        return divides_nothing(r->range_id);
    if (q->new_id == 0 || store_replica(r->s, q->new_id) != NULL)
        return status_new(ST_DUPLICATE_OBJECT, "there is a range %llu already",
                          (unsigned long long)q->new_id);
    *out =
        range_divide(a, r->desc, slice_eq(inside.spans->start, r->desc->start) ? outside : inside,
                     (struct span_list){0}, q->new_id);
    TRY_RETURN(store_check_spans(r->s, &out->left));
    return store_check_spans(r->s, &out->right);
}

/* Each new boundary is the start of a span. All are checked, so that the evaluator learns of each
 * one that is in the way. */
static bool may_begin_spans(const struct replica *r, const struct range_desc *side)
{
    const struct replicator_events *events = r->s->events;
    bool                            may = true;

    if (events == NULL || events->may_split == NULL)
        return true;
    RANGE_FOR_EACH_SPAN (span, side) {
        if (!slice_eq(store_span_at(r->s, span.start)->keys.start, span.start) &&
            !events->may_split(events->ctx, span.start))
            may = false;
    }
    return may;
}

static bool may_split(const struct replica *r, const struct range_split *d)
{
    bool may_left = may_begin_spans(r, &d->left);

    return may_begin_spans(r, &d->right) && may_left;
}

static status propose(struct replica *r, const struct range_split *d)
{
    SCOPED(buf) struct buf data = {.heap = r->s->heap};

    range_split_encode(d, &data);
    return replica_propose(r, r->term, ENTRY_SPLIT, buf_slice(&data));
}

/* A multi-part command may write any key of the range, so it must end before the split. Records on
 * both sides of a boundary are usually resolved soon. */
static status split_when_possible(struct store *s, const struct request *q)
{
    for (uint64_t waited_us = 0;;) {
        SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
        struct replica             *r = store_replica(s, q->range_id);
        struct range_split          d;

        if (r == NULL || r->id != q->replica_id || !lease_holds(r) || s->is_closing)
            return store_not_here(s, q->range_id);
        TRY_RETURN(plan(r, q, a, &d));
        if (r->multipart_count > 0) {
            TRY_RETURN(env_wait(s->env, &s->changed, 0));
            continue;
        }
        if (may_split(r, &d)) {
            /* The right part may have a leader elsewhere before this replica has applied the split. */
            replica_stop_serving(r, &d.right);
            return propose(r, &d);
        }
        waited_us += RECORDS_POLL_US;
        if (waited_us > RECORDS_US)
            return status_new(
                ST_OBJECT_IN_USE,
                "cannot split range %llu now: a transaction writes on both sides of the key",
                (unsigned long long)q->range_id);
        TRY_RETURN(env_sleep_us(s->env, RECORDS_POLL_US));
    }
}

status store_split_spans(struct store *s, uint64_t range_id, const struct kv_span *spans,
                         size_t count, uint64_t new_id)
{
    struct request  q = {.range_id = range_id, .new_id = new_id, .keys = {spans, count}};
    struct replica *r;
    bool            told;
    status          st;

    TRY_RETURN(check_bounds(&q));
    TRY_RETURN(store_begin_change(s, range_id, CHANGE_SPLIT, &r));
    q.replica_id = r->id;
    told = store_begin_lease_move(s, range_id); /* the new range may elect another node */
    st = split_when_possible(s, &q);
    r = store_replica(s, range_id);
    /* Refused, or lost with its leader: the lease under which it was proposed has ended. */
    if (status_code(st) == ST_SERIALIZATION && r != NULL && r->id == q.replica_id)
        replica_end_split(r);
    store_end_change(s, range_id, q.replica_id);
    if (told)
        store_end_lease_move(s, range_id);
    return st;
}

status store_split(struct store *s, uint64_t range_id, slice key, uint64_t new_id)
{
    struct replica *r = store_replica(s, range_id);

    if (r != NULL && lease_holds(r) && !range_desc_has(r->desc, key))
        return divides_nothing(range_id);
    return store_split_spans(s, range_id, &(struct kv_span){.start = key}, 1, new_id);
}

/* ---- keys that newer ranges have ---- */

/* The rest keeps its generation, because newer ranges may overlap it too. */
static struct range_split cede_one_span(struct arena *a, const struct range_desc *d,
                                        struct kv_span span, const struct ceded_keys *keys)
{
    struct span_list   rest = {&(struct kv_span){span.end, d->end},
                               span_ends_before(span.end, d->end)};
    struct range_split s = range_divide(a, d, rest, (struct span_list){&span, 1}, keys->first_id);

    s.right.id = rest.count > 0 ? keys->rest_id : 0;
    s.right.generation = d->generation;
    return s;
}

void store_cede_keys(struct store *s, uint64_t range_id, const struct ceded_keys *keys)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct replica             *r = store_replica(s, range_id);
    struct span_list            ceded;
    struct range_split          d;

    if (r == NULL || r->desc == NULL || replica_is_halted(r))
        return;
    ceded = span_list_intersect(a, range_desc_spans(a, r->desc), keys->keys);
    if (ceded.count == 0)
        return;
    r->ceded_from.heap = s->heap;
    buf_set(&r->ceded_from, ceded.spans->start);
    if (r->lost_count == 0 || raft_lease_until(r->raft) <= env_mono_us(s->env))
        return;
    if (rpc_has_version(s->o.rpc, RPC_VERSION_6) || r->desc->gaps.size > 0)
        d = range_divide(a, r->desc, (struct span_list){0}, ceded, keys->first_id);
    else
        d = cede_one_span(a, r->desc, ceded.spans[0], keys);
    st_clear(propose(r, &d));
}
