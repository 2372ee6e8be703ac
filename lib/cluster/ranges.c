#include "cluster/ranges.h"

#include "base/assert.h"
#include "cluster/placement/allocator.h"
#include "cluster/ranges.pb-c.h"
#include "cluster/ranges_internal.h"
#include "range/keys.h"
#include "range/pb.h"

enum {
    CHANGE_US = 60 * 1000 * 1000, /* a replica may be large */
    PAUSE_US = 20 * 1000,
    COMPARISONS_MIN = 3, /* attempts, however long they take */
};

/* ---- changes ---- */

#define BY_REQUEST "by request"

static status merge_here(struct ranges *r, uint64_t range_id, uint64_t right_id)
{
    struct range_info left, right;

    if (store_range(r->store, range_id, &left) && store_range(r->store, right_id, &right))
        TRY_RETURN(placement_check_merge(r->placement, left.desc, right.desc));
    TRY_RETURN(store_merge(r->store, range_id, right_id));
    events_add(cluster_events(r->cluster), EVENT_RANGE_MERGED, cluster_self(r->cluster), range_id,
               "it has taken over range %llu", (unsigned long long)right_id);
    return STATUS_OK;
}

static const char *reason_of(bool is_brief)
{
    return is_brief ? "ranges are being brought together" : BY_REQUEST;
}

/* The new replica has the role of the one that it replaces. */
static status move_here(struct ranges *r, uint64_t range_id, const Cluster__RangeMove *m,
                        bool is_brief)
{
    struct replica_change change = {
        .add = &m->to, .remove = &m->from, .add_count = m->to != 0, .remove_count = m->from != 0};
    struct range_info          info;
    const struct replica_desc *from;
    struct cluster_node        to;

    /* The learner would wait for a snapshot forever, and block other changes of the range. */
    if (cluster_node(r->cluster, m->to, &to) && to.state >= NODE_LOST)
        return status_new(ST_INVALID_PARAMETER_VALUE, "node %llu is %s, and takes no replica",
                          (unsigned long long)m->to, node_state_name(to.state));
    /* Unlike a loss of the lease between two steps, this can be retried. */
    if (!store_range(r->store, range_id, &info) || !info.leaseholder)
        return status_new(ST_OBJECT_IN_USE, "the lease of range %llu is moving",
                          (unsigned long long)range_id);
    from = range_desc_on_node(info.desc, m->from);
    change.adds_non_voters = from != NULL && from->type == REPLICA_NON_VOTER;
    placement_hold(r->placement, range_id, m->to, is_brief);
    TRY_RETURN(placement_change_replicas(r->placement, range_id, &change, NULL));
    if (is_brief) /* the copy may have outlasted it */
        placement_hold(r->placement, range_id, 0, true);
    placement_add_move_event(
        r->placement, range_id,
        &(struct allocator_decision){
            .move.replica = true, .from = m->from, .to = m->to, .reason = reason_of(is_brief)});
    return STATUS_OK;
}

static status split_here(struct ranges *r, uint64_t range_id, const Cluster__RangeSplit *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    size_t                      count = s->n_bounds / 2;
    struct kv_span             *spans = ARENA_ARRAY(a, struct kv_span, count + 1);

    for (size_t i = 0; i < count; i++) {
        spans[i] = (struct kv_span){pb_slice(s->bounds[2 * i]), pb_slice(s->bounds[2 * i + 1])};
        if (!key_is_below(spans[i].start, spans[i].end) ||
            (i > 0 && key_is_below(spans[i].start, spans[i - 1].end)))
            return status_new(ST_PROTOCOL_VIOLATION, "the spans of a split are not in order");
    }
    TRY_RETURN(count > 0 ? store_split_spans(r->store, range_id, spans, count, s->new_id)
                         : store_split(r->store, range_id, pb_slice(s->key), s->new_id));
    events_add(cluster_events(r->cluster), EVENT_RANGE_SPLIT, cluster_self(r->cluster), range_id,
               "range %llu was split off: " BY_REQUEST, (unsigned long long)s->new_id);
    return STATUS_OK;
}

static status transfer_here(struct ranges *r, uint64_t range_id, uint64_t to, bool is_brief)
{
    uint64_t self = cluster_self(r->cluster);

    placement_hold(r->placement, range_id, 0, is_brief);
    TRY_RETURN(store_transfer_lease(r->store, range_id, to));
    if (to != self)
        placement_add_move_event(
            r->placement, range_id,
            &(struct allocator_decision){
                .move.lease = true, .from = self, .to = to, .reason = reason_of(is_brief)});
    return STATUS_OK;
}

static status change_here(struct ranges *r, const Cluster__RangeRequest *q)
{
    switch (q->what_case) {
    case CLUSTER__RANGE_REQUEST__WHAT_SPLIT:
        return split_here(r, q->range_id, q->split);
    case CLUSTER__RANGE_REQUEST__WHAT_MERGE:
        return merge_here(r, q->range_id, q->merge->right_id);
    case CLUSTER__RANGE_REQUEST__WHAT_MOVE:
        return move_here(r, q->range_id, q->move, q->holds_briefly);
    case CLUSTER__RANGE_REQUEST__WHAT_LEASE_TO:
        return transfer_here(r, q->range_id, q->lease_to, q->holds_briefly);
    default:
        return status_new(ST_PROTOCOL_VIOLATION, "a request about a range asks for nothing");
    }
}

status ranges_no_leader(uint64_t range_id)
{
    return status_hint(
        status_new(ST_WRONG_STATE, "range %llu has no leader now", (unsigned long long)range_id),
        "Most of its replicas must be up and see each other.");
}

/* Whether the error is transient and nothing was changed. If the lease has moved, splits and
 * transfers are all or nothing, but replica changes proceed in steps. Also, the target of a lease
 * transfer may have just started. */
static bool is_passing(const Cluster__RangeRequest *q, status st)
{
    switch (status_code(st)) {
    case ST_CONNECTION_REFUSED:
    case ST_OBJECT_IN_USE:
        return true;
    case ST_SERIALIZATION:
    case ST_WRONG_STATE:
        return q->what_case != CLUSTER__RANGE_REQUEST__WHAT_MOVE;
    default:
        return false;
    }
}

/* Send the change to the leaseholder. Returns false if the caller should retry. */
static bool try_change(struct ranges *r, const Cluster__RangeRequest *q, status *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    struct range_state          state;
    Cluster__RangeAnswer       *answer;

    *out = ranges_get(r, a, q->range_id, &state);
    if (!st_ok(*out))
        return true;
    if (state.leaseholder == 0)
        *out = ranges_no_leader(q->range_id);
    else if (state.leaseholder == cluster_self(r->cluster))
        *out = change_here(r, q);
    else
        *out = ranges_ask(r, a, state.leaseholder, q, CHANGE_US, &answer);
    return state.leaseholder != 0 && !is_passing(q, *out);
}

static status change_unreplicated(const struct ranges *r, const Cluster__RangeRequest *q)
{
    if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_SPLIT)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "a single node keeps all keys in one range");
    if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_LEASE_TO &&
        q->lease_to == cluster_self(r->cluster))
        return STATUS_OK;
    return status_new(ST_WRONG_STATE, "the cluster has no other node");
}

/* Retry during elections and automatic changes. A range that has just been split off starts with an
 * election, and is often rebalanced soon after. */
status ranges_request_change(struct ranges *r, const Cluster__RangeRequest *q)
{
    uint64_t deadline_us = env_deadline(r->env, RANGES_PATIENCE_US);
    status   st;

    if (r->store == NULL)
        return change_unreplicated(r, q);
    while (!try_change(r, q, &st) && env_mono_us(r->env) < deadline_us) {
        st_clear(st);
        TRY_RETURN(env_sleep_us(r->env, PAUSE_US));
    }
    return st;
}

static status request_split(struct ranges *r, uint64_t range_id, Cluster__RangeSplit *split,
                            uint64_t new_id)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;

    split->new_id = new_id;
    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_SPLIT;
    q.split = split;
    return ranges_request_change(r, &q);
}

status ranges_split(struct ranges *r, uint64_t range_id, slice key, uint64_t new_id)
{
    Cluster__RangeSplit split = CLUSTER__RANGE_SPLIT__INIT;

    split.key = pb_bytes(key);
    return request_split(r, range_id, &split, new_id);
}

status ranges_split_spans(struct ranges *r, uint64_t range_id, struct span_list keys,
                          uint64_t new_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    Cluster__RangeSplit         split = CLUSTER__RANGE_SPLIT__INIT;

    split.bounds = ARENA_ARRAY(a, ProtobufCBinaryData, 2 * keys.count);
    for (size_t i = 0; i < keys.count; i++) {
        split.bounds[split.n_bounds++] = pb_bytes(keys.spans[i].start);
        split.bounds[split.n_bounds++] = pb_bytes(keys.spans[i].end);
    }
    return request_split(r, range_id, &split, new_id);
}

status ranges_move(struct ranges *r, uint64_t range_id, uint64_t from, uint64_t to,
                   enum ranges_hold hold)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeMove    move = CLUSTER__RANGE_MOVE__INIT;

    move.from = from;
    move.to = to;
    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_MOVE;
    q.move = &move;
    q.holds_briefly = hold == HOLD_BRIEF;
    return ranges_request_change(r, &q);
}

status ranges_transfer_lease(struct ranges *r, uint64_t range_id, uint64_t to,
                             enum ranges_hold hold)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;

    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_LEASE_TO;
    q.lease_to = to;
    q.holds_briefly = hold == HOLD_BRIEF;
    return ranges_request_change(r, &q);
}

/* ---- comparing replicas ---- */

static void add_failure(struct comparison *c, uint64_t node_id, enum status_code code,
                        const char *message)
{
    c->failures[c->failure_count++] = (struct replica_failure){node_id, code, message};
}

/* Learners are left out: they may have no state yet. */
static void choose_replicas(const struct ranges *r, const struct range_state *s,
                            struct comparison *c)
{
    c->nodes[c->node_count++] = s->leaseholder;
    for (size_t i = 0; i < s->desc.replica_count; i++) {
        const struct replica_desc *d = &s->desc.replicas[i];
        struct cluster_node        n;

        if (d->type == REPLICA_LEARNER || d->node_id == s->leaseholder)
            continue;
        if (cluster_node(r->cluster, d->node_id, &n) && !n.live)
            add_failure(c, d->node_id, ST_CONNECTION_FAILURE, "the node is down");
        else
            c->nodes[c->node_count++] = d->node_id;
    }
}

static status try_compare(struct ranges *r, struct arena *a, slice start, slice end,
                          struct comparison *c)
{
    struct range_state *s;
    size_t              count;
    status              st;

    TRY_RETURN(ranges_list(r, a, start, key_next(a, start), 1, &s, &count));
    if (count == 0)
        return status_new(ST_WRONG_STATE, "no range answers for the key %s", key_print(a, start));
    *c = (struct comparison){.range_id = s->desc.id,
                             .start = start,
                             .end = end,
                             .with_meta = slice_eq(start, s->desc.start),
                             .is_last_span = !span_ends_before(s->span.end, end) ||
                                             !range_desc_overlaps(&s->desc, s->span.end, end)};
    if (range_desc_on_node(&s->desc, s->leaseholder) == NULL) {
        st = ranges_no_leader(s->desc.id);
    } else {
        choose_replicas(r, s, c);
        st = store_compare(r->store, a, c);
    }
    if (!st_ok(st)) {
        *c = (struct comparison){.range_id = s->desc.id, .resume = s->span.end};
        add_failure(c, s->leaseholder, status_code(st), arena_strdup(a, status_message(st)));
    }
    st_clear(st);
    return STATUS_OK;
}

static bool has_passing_failure(const struct comparison *c)
{
    for (size_t i = 0; i < c->failure_count; i++) {
        enum status_code code = c->failures[i].code;

        if (code != ST_CONNECTION_FAILURE && code != ST_CORRUPT)
            return true;
    }
    return false;
}

status ranges_compare(struct ranges *r, struct arena *a, slice start, slice end,
                      struct comparison *out)
{
    uint64_t deadline_us = env_deadline(r->env, RANGES_PATIENCE_US);

    for (unsigned attempts = 1;; attempts++) {
        status st = try_compare(r, a, start, end, out);

        if ((st_ok(st) && !has_passing_failure(out)) ||
            (attempts >= COMPARISONS_MIN && env_mono_us(r->env) >= deadline_us))
            return st;
        st_clear(st);
        TRY_RETURN(env_sleep_us(r->env, (uint64_t)attempts * PAUSE_US));
    }
}

/* ---- serving ---- */

static status serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *arena, ProtobufCMessage **answer)
{
    struct ranges               *r = ctx;
    const Cluster__RangeRequest *q = (const Cluster__RangeRequest *)request;
    Cluster__RangeAnswer        *out = ARENA_NEW(arena, Cluster__RangeAnswer);

    (void)from;
    cluster__range_answer__init(out);
    *answer = &out->base;
    if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_LIST ||
        q->what_case == CLUSTER__RANGE_REQUEST__WHAT__NOT_SET)
        ranges_serve_states(r, arena, q, out);
    else if (r->store == NULL)
        return change_unreplicated(r, q);
    else if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_RESERVATION)
        out->reservation = placement_consider(r->placement, arena, q->range_id, q->reservation);
    else if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_SURVEY)
        out->healthy = pb_bytes(ranges_serve_survey(r, arena, q->survey));
    else
        return change_here(r, q);
    return STATUS_OK;
}

struct ranges *ranges_open(struct env *env, struct rpc *rpc, struct cluster *cluster,
                           struct store *store, struct placement *placement)
{
    struct ranges *r = heap_must_alloc(env_heap(env), 1, sizeof *r);

    *r = (struct ranges){
        .env = env, .rpc = rpc, .cluster = cluster, .store = store, .placement = placement};
    rpc_on_call(rpc, RPC_RANGE_ADMIN, &cluster__range_request__descriptor, serve, r);
    return r;
}

void ranges_close(struct ranges *r)
{
    if (r == NULL)
        return;
    if (r->scatterer != NULL)
        fiber_cancel(r->scatterer);
    ranges_join_scatterer(r);
    rpc_off(r->rpc, RPC_RANGE_ADMIN);
    heap_free(r);
}
