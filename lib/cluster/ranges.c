#include "cluster/ranges.h"

#include "base/assert.h"
#include "base/sort.h"
#include "cluster/placement/allocator.h"
#include "cluster/ranges.pb-c.h"
#include "cluster/ranges_internal.h"
#include "cluster/settings.h"
#include "env/store_thread.h"
#include "kv/util/fan_out.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/distance.h"

enum {
    LIST_US = 500 * 1000,         /* a node that takes longer is left out */
    CHANGE_US = 60 * 1000 * 1000, /* a replica may be large */
    PATIENCE_US = 3 * 1000 * 1000,
    PAUSE_US = 20 * 1000,
    OVERLAPS_MAX = 1000,
    COPIES_AT_ONCE = 500,
    COMPARISONS_MIN = 3, /* attempts, however long they take */
};

/* ---- states as messages ---- */

static ProtobufCBinaryData as_bytes(slice s)
{
    return (ProtobufCBinaryData){s.size, (uint8_t *)(uintptr_t)s.data};
}

static uint64_t peer_match(const struct raft_peer *peers, size_t count, uint64_t replica_id)
{
    for (size_t i = 0; i < count; i++)
        if (peers[i].id == replica_id)
            return peers[i].match;
    return 0;
}

/* Describe the local replica; a leader also reports its followers. Yields at the end. */
static void describe(struct ranges *r, struct arena *a, const struct range_info *info, bool explain,
                     struct range_state *out)
{
    struct raft_peer peers[RAFT_MEMBERS_MAX];
    size_t           count = 0;

    *out = (struct range_state){.desc = *info->desc,
                                .leaseholder = info->leaseholder ? cluster_self(r->cluster)
                                                                 : info->leader_node,
                                .term = info->raft.term,
                                .commit = info->raft.commit,
                                .applied = info->raft.applied,
                                .last = info->raft.last,
                                .commit_term = info->commit_term,
                                .last_term = info->last_term,
                                .is_settling = info->raft.conf_pending,
                                .reads_per_s = info->reads_per_s,
                                .writes_per_s = info->writes_per_s};
    out->desc.start = arena_copy(a, info->desc->start);
    out->desc.end = arena_copy(a, info->desc->end);
    if (info->leaseholder)
        count = store_range_peers(r->store, info->desc->id, peers, RAFT_MEMBERS_MAX);
    for (size_t i = 0; i < out->desc.replica_count; i++) {
        const struct replica_desc *d = &out->desc.replicas[i];

        out->match[i] = d->node_id == cluster_self(r->cluster)
                            ? info->raft.last
                            : peer_match(peers, count, d->replica_id);
    }
    out->size = store_span_size(r->store, out->desc.start, out->desc.end);
    if (info->leaseholder)
        out->load = placement_report(r->placement, a, out->desc.id, out->size, explain);
}

static Cluster__RangeState *state_pack(struct arena *a, const struct range_state *s)
{
    Cluster__RangeState   *m = ARENA_NEW(a, Cluster__RangeState);
    SCOPED(buf) struct buf bytes = {0};

    cluster__range_state__init(m);
    buf_init(&bytes, NULL);
    range_desc_encode(&s->desc, &bytes);
    m->descriptor = as_bytes(arena_copy(a, buf_slice(&bytes)));
    m->leaseholder = s->leaseholder;
    m->term = s->term;
    m->commit = s->commit;
    m->applied = s->applied;
    m->last = s->last;
    m->commit_term = s->commit_term;
    m->last_term = s->last_term;
    m->is_settling = s->is_settling;
    m->size = s->size;
    m->load = s->load;
    m->reads_per_s = s->reads_per_s;
    m->writes_per_s = s->writes_per_s;
    m->n_match = s->desc.replica_count;
    m->match = ARENA_ARRAY(a, uint64_t, REPLICAS_MAX);
    memcpy(m->match, s->match, sizeof s->match);
    return m;
}

/* `m` is in the arena of `out`. */
static bool state_unpack(const Cluster__RangeState *m, struct range_state *out)
{
    slice bytes = pb_slice(m->descriptor);

    *out = (struct range_state){.leaseholder = m->leaseholder,
                                .term = m->term,
                                .commit = m->commit,
                                .applied = m->applied,
                                .last = m->last,
                                .commit_term = m->commit_term,
                                .last_term = m->last_term,
                                .is_settling = m->is_settling,
                                .size = m->size,
                                .load = m->load,
                                .reads_per_s = m->reads_per_s,
                                .writes_per_s = m->writes_per_s};
    if (!range_desc_take(&bytes, &out->desc) || m->n_match > REPLICAS_MAX)
        return false;
    memcpy(out->match, m->match, m->n_match * sizeof *m->match);
    return true;
}

/* ---- local replicas ---- */

struct state_list {
    struct arena       *arena;
    struct range_state *states;
    size_t              count, capacity;
};

static struct range_state *list_add(struct state_list *l)
{
    ARENA_GROW(l->arena, l->states, l->count, l->capacity);
    return &l->states[l->count++];
}

/* A store in memory has one range of all keys, and no Raft group. */
static void describe_unreplicated(const struct ranges *r, struct range_state *out)
{
    struct cluster_node self;

    if (!cluster_node(r->cluster, cluster_self(r->cluster), &self))
        UNREACHABLE();
    *out = (struct range_state){
        .desc = {.id = RANGE_FIRST,
                 .generation = 1,
                 .replica_count = 1,
                 .replicas = {{.node_id = self.id, .replica_id = 1, .type = REPLICA_VOTER}}},
        .leaseholder = self.id,
        .size = self.load.used};
    out->match[0] = out->term = out->commit = out->applied = out->last = UINT64_MAX;
    out->reads_per_s = out->writes_per_s = UINT64_MAX;
}

static void list_here(struct ranges *r, slice start, slice end, size_t limit, struct state_list *l)
{
    SCOPED(buf) struct buf position = {0};
    struct range_info      info;
    size_t                 added = 0;

    if (r->store == NULL) {
        describe_unreplicated(r, list_add(l));
        return;
    }
    buf_init(&position, env_heap(r->env));
    while (added < limit && store_next_range(r->store, &position, &info)) {
        if (end.size > 0 && slice_cmp(info.desc->start, end) >= 0)
            return;
        if (!range_desc_overlaps(info.desc, start, end))
            continue;
        describe(r, l->arena, &info, false, list_add(l));
        added++;
    }
}

/* ---- querying other nodes ---- */

static status ask(struct ranges *r, struct arena *a, uint64_t node, const Cluster__RangeRequest *q,
                  uint64_t timeout_us, Cluster__RangeAnswer **out)
{
    ProtobufCMessage *answer = NULL;

    TRY_RETURN(rpc_call(r->rpc, node, RPC_RANGE_ADMIN, &q->base, env_deadline(r->env, timeout_us),
                        a, &cluster__range_answer__descriptor, &answer));
    *out = (Cluster__RangeAnswer *)answer;
    return STATUS_OK;
}

static status list_there(struct ranges *r, uint64_t node, const Cluster__RangeRequest *q,
                         struct state_list *l)
{
    Cluster__RangeAnswer *answer;

    TRY_RETURN(ask(r, l->arena, node, q, LIST_US, &answer));
    for (size_t i = 0; i < answer->n_ranges; i++)
        if (!state_unpack(answer->ranges[i], list_add(l)))
            l->count--;
    return STATUS_OK;
}

/* Sort by key. For the same range, the leaseholder's state comes first, then the newest. */
static int compare_states(const void *x, const void *y, void *ctx)
{
    const struct range_state *a = x, *b = y;
    int                       order = slice_cmp(a->desc.start, b->desc.start);

    (void)ctx;
    if (order != 0)
        return order;
    if (a->desc.generation != b->desc.generation)
        return a->desc.generation > b->desc.generation ? -1 : 1;
    if ((a->load != NULL) != (b->load != NULL) && a->term == b->term)
        return a->load != NULL ? -1 : 1;
    if ((a->match[0] != 0) != (b->match[0] != 0))
        return a->match[0] != 0 ? -1 : 1;
    return (a->term < b->term) - (a->term > b->term);
}

static bool ends_by(const struct range_desc *d, slice key)
{
    return d->end.size > 0 && slice_cmp(d->end, key) <= 0;
}

/* Keep one state per range. Of two that overlap, the older is a stale view of the same keys. It may
 * sort first: it can precede a range that was split off it, if no node reported its remaining
 * part. */
static void keep_newest(struct state_list *l, size_t limit)
{
    size_t kept = 0;

    for (size_t i = 0; i < l->count; i++) {
        const struct range_desc *last = kept > 0 ? &l->states[kept - 1].desc : NULL;

        if (last == NULL || ends_by(last, l->states[i].desc.start))
            l->states[kept++] = l->states[i];
        else if (l->states[i].desc.generation > last->generation)
            l->states[kept - 1] = l->states[i];
    }
    l->count = MIN(kept, limit);
}

static size_t other_nodes(const struct ranges *r, uint64_t *nodes)
{
    struct cluster_node n;
    size_t              count = 0;

    for (uint64_t id = 0; count < NODES_MAX && cluster_next_node(r->cluster, id, &n); id = n.id)
        if (n.id != cluster_self(r->cluster) && n.live)
            nodes[count++] = n.id;
    return count;
}

static Cluster__RangeList list_request(slice start, slice end, size_t limit)
{
    Cluster__RangeList q = CLUSTER__RANGE_LIST__INIT;

    q.start = as_bytes(start);
    q.end = as_bytes(end);
    q.limit = limit;
    return q;
}

struct listing {
    struct ranges               *r;
    uint64_t                     node;
    const Cluster__RangeRequest *request;
    struct state_list            answer;
};

static void listing_main(UNUSED struct env *env, void *arg)
{
    struct listing *x = arg;

    st_clear(list_there(x->r, x->node, x->request, &x->answer));
}

/* Distant nodes are queried concurrently, so that their round trips do not add up. */
static void list_elsewhere(struct ranges *r, const uint64_t *nodes, size_t count,
                           const Cluster__RangeRequest *q, struct state_list *l)
{
    struct listing *all;

    if (count == 0 || rpc_farthest_us(r->rpc) == 0) {
        for (size_t i = 0; i < count; i++)
            st_clear(list_there(r, nodes[i], q, l));
        return;
    }
    all = ARENA_ARRAY(l->arena, struct listing, count);
    for (size_t i = 0; i < count; i++)
        all[i] = (struct listing){r, nodes[i], q, {.arena = l->arena}};
    fan_out(r->env, "list of ranges", listing_main, all, count, sizeof *all);
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < all[i].answer.count; k++)
            *list_add(l) = all[i].answer.states[k];
}

STORE_THREAD_CALL(status, ranges_list, (struct ranges *, r), (struct arena *, a), (slice, start),
                  (slice, end), (size_t, limit), (struct range_state **, out), (size_t *, count));

/* A node that does not answer is left out; others may have replicas of its ranges. */
status ranges_list(struct ranges *r, struct arena *a, slice start, slice end, size_t limit,
                   struct range_state **out, size_t *count)
{
    struct state_list     l = {.arena = a};
    uint64_t              nodes[NODES_MAX];
    size_t                node_count = other_nodes(r, nodes);
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeList    what = list_request(start, end, limit);

    if (on_worker())
        return ranges_list_on_store_thread(r, a, start, end, limit, out, count);
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_LIST;
    q.list = &what;
    list_here(r, start, end, limit, &l);
    list_elsewhere(r, nodes, node_count, &q, &l);
    sort_stable(env_heap(r->env), l.states, l.count, sizeof *l.states, compare_states, NULL);
    keep_newest(&l, limit);
    *out = l.states;
    *count = l.count;
    return STATUS_OK;
}

static status no_such_range(uint64_t range_id)
{
    return status_new(ST_UNDEFINED_OBJECT, "there is no range %llu", (unsigned long long)range_id);
}

static bool get_here(struct ranges *r, struct arena *a, uint64_t range_id, struct range_state *out)
{
    struct range_info info;

    if (r->store == NULL) {
        describe_unreplicated(r, out);
        return range_id == RANGE_FIRST;
    }
    if (!store_range(r->store, range_id, &info))
        return false;
    describe(r, a, &info, true, out);
    return true;
}

/* Query nodes until the leaseholder responds. *late is a node that timed out, or 0. */
static bool get_anywhere(struct ranges *r, struct arena *a, uint64_t range_id, uint64_t timeout_us,
                         struct range_state *out, uint64_t *late)
{
    uint64_t              nodes[NODES_MAX], self = cluster_self(r->cluster);
    size_t                count = other_nodes(r, nodes);
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    bool                  found = get_here(r, a, range_id, out);

    q.range_id = range_id;
    *late = 0;
    for (size_t i = 0; i < count && !(found && out->leaseholder == self); i++) {
        Cluster__RangeAnswer *answer = NULL;
        struct range_state    state;
        status                st = ask(r, a, nodes[i], &q, timeout_us, &answer);

        if (st_ok(st) && answer->n_ranges == 1 && state_unpack(answer->ranges[0], &state) &&
            (!found || state.leaseholder == nodes[i])) {
            found = true;
            *out = state;
            self = state.leaseholder == nodes[i] ? nodes[i] : self;
        }
        if (status_code(st) == ST_OUTCOME_UNKNOWN)
            *late = nodes[i];
        st_clear(st);
    }
    return found;
}

/* A timeout from a busy node does not prove that it lacks the range. */
status ranges_get(struct ranges *r, struct arena *a, uint64_t range_id, struct range_state *out)
{
    uint64_t late;

    if (get_anywhere(r, a, range_id, LIST_US, out, &late) ||
        (late != 0 && get_anywhere(r, a, range_id, PATIENCE_US, out, &late)))
        return STATUS_OK;
    if (late == 0)
        return no_such_range(range_id);
    return status_hint(status_new(ST_WRONG_STATE,
                                  "node %llu does not say whether it has range %llu",
                                  (unsigned long long)late, (unsigned long long)range_id),
                       "Try again.");
}

status ranges_ask_all(struct ranges *r, struct arena *a, uint64_t range_id, struct range_state *own,
                      struct range_state **others, size_t *count)
{
    struct state_list     l = {.arena = a};
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeList    what;
    struct cluster_node   n;

    if (!get_here(r, a, range_id, own))
        return no_such_range(range_id);
    what = list_request(own->desc.start, own->desc.end, OVERLAPS_MAX);
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_LIST;
    q.list = &what;
    for (uint64_t id = 0; cluster_next_node(r->cluster, id, &n); id = n.id) {
        if (n.id != cluster_self(r->cluster) && n.state < NODE_LOST)
            TRY_RETURN(list_there(r, n.id, &q, &l));
    }
    *others = l.states;
    *count = l.count;
    return STATUS_OK;
}

/* ---- replica counts ---- */

static size_t known_nodes(const struct ranges *r)
{
    struct cluster_node n;
    size_t              count = 0;

    for (uint64_t id = 0; cluster_next_node(r->cluster, id, &n); id = n.id)
        count += n.state < NODE_DECOMMISSIONING;
    return count;
}

/* A range with a zone rule has enough when the allocator has no voter to add. */
static size_t voters_by_rule(struct ranges *r, const struct range_state *s, size_t voters,
                             size_t wanted)
{
    struct allocator_input    in = placement_survey(r->placement);
    struct allocator_decision d = {0};

    in.range = &s->desc;
    in.leaseholder = s->leaseholder;
    in.rule = placement_spans(r->placement, s->desc.start, s->desc.end, &(size_t){0})->rule;
    if (in.rule == NULL)
        return wanted;
    return voters + (zone_decide(&in, &d) && d.move.replica && d.from == 0 && !d.adds_non_voter);
}

static status check_copies(struct ranges *r, const struct range_state *s, size_t wanted)
{
    const struct range_desc *d = &s->desc;
    size_t                   voters = 0;

    for (size_t i = 0; i < d->replica_count; i++)
        voters += d->replicas[i].type == REPLICA_VOTER;
    if (r->placement != NULL)
        wanted = voters_by_rule(r, s, voters, wanted);
    if (voters >= wanted && s->is_settling)
        return status_new(ST_WRONG_STATE, "range %llu is still changing its replicas",
                          (unsigned long long)d->id);
    if (voters >= wanted)
        return STATUS_OK;
    return status_new(ST_WRONG_STATE, "range %llu has %zu of %zu replicas",
                      (unsigned long long)d->id, voters, wanted);
}

status ranges_check_copies(struct ranges *r, size_t nodes)
{
    SCOPED(buf) struct buf from = {0};
    size_t wanted = allocator_voters(cluster_setting_number(r->cluster, "range.replicas"),
                                     MAX(nodes, known_nodes(r)));

    buf_init(&from, env_heap(r->env));
    do {
        SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
        struct range_state         *states;
        size_t                      count;

        TRY_RETURN(
            ranges_list(r, a, buf_slice(&from), SLICE_EMPTY, COPIES_AT_ONCE, &states, &count));
        for (size_t i = 0; i < count; i++)
            TRY_RETURN(check_copies(r, &states[i], wanted));
        if (count == 0)
            return status_new(ST_WRONG_STATE, "no range answers");
        buf_set(&from, states[count - 1].desc.end);
    } while (from.size > 0);
    return STATUS_OK;
}

size_t ranges_list_violations(struct ranges *r, struct arena *a, const struct range_state *s,
                              struct zone_violation out[ZONE_VIOLATIONS_MAX])
{
    struct allocator_input  in;
    const struct zone_span *spans;
    size_t                  span_count, count = 0;

    if (r->placement == NULL)
        return 0;
    spans = placement_spans(r->placement, s->desc.start, s->desc.end, &span_count);
    if (span_count == 1 && spans->rule == NULL)
        return 0;
    in = placement_survey(r->placement);
    in.range = &s->desc;
    in.leaseholder = s->leaseholder;
    in.load.bytes = s->size;
    for (size_t i = 0; i < span_count && (count == 0 || !out->is_must); i++) {
        in.rule = spans[i].rule;
        if (in.rule != NULL)
            count = zone_list_violations(&in, a, out);
    }
    if (span_count == 1 || in.node_count == 1 || (count > 0 && out->is_must))
        return count;
    *out = (struct zone_violation){.field = "",
                                   .what = arena_printf(a, "has keys of %zu rules", span_count),
                                   .why = "the range is being split"};
    return 1;
}

/* ---- changes ---- */

#define BY_REQUEST "by request"

static status merge_here(struct ranges *r, uint64_t range_id, uint64_t right_id)
{
    struct range_info info;

    if (store_range(r->store, range_id, &info))
        TRY_RETURN(placement_check_merge(r->placement, info.desc->end));
    TRY_RETURN(store_merge(r->store, range_id, right_id));
    events_add(cluster_events(r->cluster), EVENT_RANGE_MERGED, cluster_self(r->cluster), range_id,
               "it has taken over range %llu", (unsigned long long)right_id);
    return STATUS_OK;
}

/* The new replica has the role of the one that it replaces. */
static status move_here(struct ranges *r, uint64_t range_id, const Cluster__RangeMove *m)
{
    struct replica_change change = {
        .add = &m->to, .remove = &m->from, .add_count = m->to != 0, .remove_count = m->from != 0};
    struct range_info          info;
    const struct replica_desc *from = NULL;
    struct cluster_node        to;

    /* The learner would wait for a snapshot forever, and block other changes of the range. */
    if (cluster_node(r->cluster, m->to, &to) && to.state >= NODE_LOST)
        return status_new(ST_INVALID_PARAMETER_VALUE, "node %llu is %s, and takes no replica",
                          (unsigned long long)m->to, node_state_name(to.state));
    placement_hold(r->placement, range_id, m->to);
    if (store_range(r->store, range_id, &info))
        from = range_desc_on_node(info.desc, m->from);
    change.adds_non_voters = from != NULL && from->type == REPLICA_NON_VOTER;
    TRY_RETURN(placement_change_replicas(r->placement, range_id, &change, NULL));
    placement_add_move_event(
        r->placement, range_id,
        &(struct allocator_decision){
            .move.replica = true, .from = m->from, .to = m->to, .reason = BY_REQUEST});
    return STATUS_OK;
}

static status split_here(struct ranges *r, uint64_t range_id, const Cluster__RangeSplit *s)
{
    TRY_RETURN(store_split(r->store, range_id, pb_slice(s->key), s->new_id));
    events_add(cluster_events(r->cluster), EVENT_RANGE_SPLIT, cluster_self(r->cluster), range_id,
               "range %llu was split off: " BY_REQUEST, (unsigned long long)s->new_id);
    return STATUS_OK;
}

static status transfer_here(struct ranges *r, uint64_t range_id, uint64_t to)
{
    uint64_t self = cluster_self(r->cluster);

    placement_hold(r->placement, range_id, 0);
    TRY_RETURN(store_transfer_lease(r->store, range_id, to));
    if (to != self)
        placement_add_move_event(
            r->placement, range_id,
            &(struct allocator_decision){
                .move.lease = true, .from = self, .to = to, .reason = BY_REQUEST});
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
        return move_here(r, q->range_id, q->move);
    case CLUSTER__RANGE_REQUEST__WHAT_LEASE_TO:
        return transfer_here(r, q->range_id, q->lease_to);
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
        *out = ask(r, a, state.leaseholder, q, CHANGE_US, &answer);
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
    uint64_t deadline_us = env_deadline(r->env, PATIENCE_US);
    status   st;

    if (r->store == NULL)
        return change_unreplicated(r, q);
    while (!try_change(r, q, &st) && env_mono_us(r->env) < deadline_us) {
        st_clear(st);
        TRY_RETURN(env_sleep_us(r->env, PAUSE_US));
    }
    return st;
}

status ranges_split(struct ranges *r, uint64_t range_id, slice key, uint64_t new_id)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeSplit   split = CLUSTER__RANGE_SPLIT__INIT;

    split.key = as_bytes(key);
    split.new_id = new_id;
    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_SPLIT;
    q.split = &split;
    return ranges_request_change(r, &q);
}

status ranges_move(struct ranges *r, uint64_t range_id, uint64_t from, uint64_t to)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeMove    move = CLUSTER__RANGE_MOVE__INIT;

    move.from = from;
    move.to = to;
    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_MOVE;
    q.move = &move;
    return ranges_request_change(r, &q);
}

status ranges_transfer_lease(struct ranges *r, uint64_t range_id, uint64_t to)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;

    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_LEASE_TO;
    q.lease_to = to;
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
                             .with_meta = slice_eq(start, s->desc.start)};
    if (range_desc_on_node(&s->desc, s->leaseholder) == NULL) {
        st = ranges_no_leader(s->desc.id);
    } else {
        choose_replicas(r, s, c);
        st = store_compare(r->store, a, c);
    }
    if (!st_ok(st)) {
        *c = (struct comparison){.range_id = s->desc.id, .resume = s->desc.end};
        add_failure(c, s->leaseholder, status_code(st), arena_strdup(a, status_message(st)));
    }
    st_clear(st);
    return STATUS_OK;
}

static bool has_passing_failure(const struct comparison *c)
{
    for (size_t i = 0; i < c->failure_count; i++) {
        enum status_code code = c->failures[i].code;

        if (code != ST_CONNECTION_FAILURE && code != ST_CORRUPT && code != ST_FEATURE_NOT_SUPPORTED)
            return true;
    }
    return false;
}

status ranges_compare(struct ranges *r, struct arena *a, slice start, slice end,
                      struct comparison *out)
{
    uint64_t deadline_us = env_deadline(r->env, PATIENCE_US);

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

static void answer_states(const struct state_list *l, Cluster__RangeAnswer *out)
{
    out->n_ranges = l->count;
    out->ranges = ARENA_ARRAY(l->arena, Cluster__RangeState *, l->count + 1);
    for (size_t i = 0; i < l->count; i++)
        out->ranges[i] = state_pack(l->arena, &l->states[i]);
}

static status serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *arena, ProtobufCMessage **answer)
{
    struct ranges               *r = ctx;
    const Cluster__RangeRequest *q = (const Cluster__RangeRequest *)request;
    Cluster__RangeAnswer        *out = ARENA_NEW(arena, Cluster__RangeAnswer);
    struct state_list            l = {.arena = arena};

    (void)from;
    cluster__range_answer__init(out);
    *answer = &out->base;
    if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_LIST)
        list_here(r, pb_slice(q->list->start), pb_slice(q->list->end), q->list->limit, &l);
    else if (r->store == NULL && q->what_case != CLUSTER__RANGE_REQUEST__WHAT__NOT_SET)
        return change_unreplicated(r, q);
    else if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_RESERVATION)
        out->reservation = placement_consider(r->placement, arena, q->range_id, q->reservation);
    else if (q->what_case != CLUSTER__RANGE_REQUEST__WHAT__NOT_SET)
        return change_here(r, q);
    else if (!get_here(r, arena, q->range_id, list_add(&l)))
        l.count = 0;
    answer_states(&l, out);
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
