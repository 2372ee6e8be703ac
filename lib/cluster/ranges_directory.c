/* The range directory: finds ranges by key or by id, and asks their leaseholders for their state
 * (docs/design/08-cluster.md, "The range directory"). */
#include "base/assert.h"
#include "base/search.h"
#include "base/sort.h"
#include "cluster/placement/placement_internal.h"
#include "cluster/ranges_internal.h"
#include "env/store_thread.h"
#include "kv/leaseholder.h"
#include "kv/util/fan_out.h"
#include "range/pb.h"

enum {
    LIST_US = 500 * 1000, /* a node that takes longer is left out */
    OVERLAPS_MAX = 1000,
    FEW_NODES = 8, /* asking these is as fast as asking the meta index first */
};

/* ---- states as messages ---- */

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

    *out = (struct range_state){.desc = range_desc_copy_in(a, info->desc),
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
    out->span = range_desc_first_span(&out->desc);
    if (info->leaseholder)
        count = store_range_peers(r->store, info->desc->id, peers, RAFT_MEMBERS_MAX);
    for (size_t i = 0; i < out->desc.replica_count; i++) {
        const struct replica_desc *d = &out->desc.replicas[i];

        out->match[i] = d->node_id == cluster_self(r->cluster)
                            ? info->raft.last
                            : peer_match(peers, count, d->replica_id);
    }
    out->size = store_range_size(r->store, &out->desc);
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
    m->descriptor = pb_bytes(arena_copy(a, buf_slice(&bytes)));
    if (!slice_eq(s->span.start, s->desc.start))
        m->span_start = pb_bytes(s->span.start);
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
    if (!range_desc_take(&bytes, &out->desc) || m->n_match > REPLICAS_MAX ||
        !range_desc_span_at(&out->desc, key_max(pb_slice(m->span_start), out->desc.start),
                            &out->span))
        return false;
    memcpy(out->match, m->match, m->n_match * sizeof *m->match);
    return true;
}

/* ---- local replicas ---- */

struct state_list {
    slice               from, to; /* the keys of interest */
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

/* Add the span that begins at `start`. The range is described only for its first span in the list;
 * `described` has the positions of these entries, plus one. */
static void add_span(struct ranges *r, struct state_list *l, const struct range_info *info,
                     slice start, struct umap *described)
{
    size_t              known = (uintptr_t)umap_get(described, info->desc->id);
    struct range_state *s = list_add(l);

    if (known != 0 && l->states[known - 1].desc.generation == info->desc->generation) {
        *s = l->states[known - 1];
    } else {
        if (info->desc->gaps.size > 0)
            umap_put(described, info->desc->id, (void *)(uintptr_t)l->count);
        describe(r, l->arena, info, false, s);
    }
    if (!range_desc_span_at(&s->desc, start, &s->span))
        UNREACHABLE();
}

static void list_here(struct ranges *r, const Cluster__RangeList *q, struct state_list *l)
{
    SCOPED(buf) struct buf start = {.heap = env_heap(r->env)}, from = {.heap = env_heap(r->env)};
    size_t                 limit = l->count + MIN(q->limit, (uint64_t)UINT32_MAX);
    struct umap            described;
    struct range_info      info;
    struct kv_span         span;

    if (r->store == NULL) {
        describe_unreplicated(r, list_add(l));
        return;
    }
    umap_init(&described, env_heap(r->env));
    buf_set(&from, pb_slice(q->start));
    while (l->count < limit && store_span_from(r->store, buf_slice(&from), &span, &info) &&
           key_is_below(span.start, pb_slice(q->end))) {
        buf_set(&start, span.start);
        buf_set(&from, span.end);
        if (info.leaseholder || !q->only_leased)
            add_span(r, l, &info, buf_slice(&start), &described);
        if (from.size == 0)
            break;
        if (env_yield_due(r->env))
            env_yield(r->env);
    }
    umap_deinit(&described);
}

/* ---- querying other nodes ---- */

status ranges_ask(struct ranges *r, struct arena *a, uint64_t node, const Cluster__RangeRequest *q,
                  uint64_t timeout_us, Cluster__RangeAnswer **out)
{
    ProtobufCMessage *answer = NULL;

    TRY_RETURN(rpc_call(r->rpc, node, RPC_RANGE_ADMIN, &q->base, env_deadline(r->env, timeout_us),
                        a, &cluster__range_answer__descriptor, &answer));
    *out = (Cluster__RangeAnswer *)answer;
    return STATUS_OK;
}

struct range_calls ranges_plan_calls(struct ranges *r, struct arena *a)
{
    struct range_calls  c = {ARENA_ARRAY(a, struct range_call, cluster_node_count(r->cluster) + 1),
                             0};
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(r->cluster, id, &n); id = n.id) {
        if (n.id != cluster_self(r->cluster) && n.live)
            c.items[c.count++] = (struct range_call){.node = n.id};
    }
    return c;
}

struct pending_call {
    struct ranges               *r;
    struct arena                *a;
    const Cluster__RangeRequest *request;
    uint64_t                     timeout_us;
    struct range_call           *call;
};

static void call_main(UNUSED struct env *env, void *arg)
{
    const struct pending_call *x = arg;
    status st = ranges_ask(x->r, x->a, x->call->node, x->request, x->timeout_us, &x->call->answer);

    x->call->is_late = status_code(st) == ST_OUTCOME_UNKNOWN;
    st_clear(st);
}

void ranges_call(struct ranges *r, struct arena *a, struct range_calls c,
                 const Cluster__RangeRequest *q, uint64_t timeout_us)
{
    struct pending_call *all = ARENA_ARRAY(a, struct pending_call, c.count + 1);
    size_t               count = 0;

    for (struct range_call *x = c.items; x < c.items + c.count; x++) {
        x->answer = NULL;
        if (!x->is_skipped && !x->is_late)
            all[count++] = (struct pending_call){r, a, q, timeout_us, x};
        x->is_skipped = false;
    }
    if (count > 0)
        fan_out(r->env, "list of ranges", call_main, all, count, sizeof *all);
}

static void add_answer(struct state_list *l, const Cluster__RangeAnswer *answer)
{
    for (size_t i = 0; answer != NULL && i < answer->n_ranges; i++) {
        if (!state_unpack(answer->ranges[i], list_add(l)))
            l->count--;
    }
}

/* Sort by key. For the same range, the leaseholder's state comes first, then the newest. */
static int compare_states(const void *x, const void *y, void *ctx)
{
    const struct range_state *a = x, *b = y;
    int                       order = slice_cmp(a->span.start, b->span.start);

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

/* Put the keys of `s` that follow `from` at position `at`, or later if the order requires it. False:
 * it has none of interest. */
static bool keep_rest(struct state_list *l, size_t at, struct range_state s, slice from)
{
    if (!span_ends_before(from, s.span.end) || !key_is_below(from, l->to))
        return false;
    s.span.start = from;
    for (; at + 1 < l->count && compare_states(&l->states[at + 1], &s, NULL) < 0; at++)
        l->states[at] = l->states[at + 1];
    l->states[at] = s;
    return true;
}

/* Keep one state per span. Of two that overlap, the older is a stale view of the same keys. It
 * stands for those of its keys of which no node has reported a newer state. */
static void keep_newest(struct state_list *l, size_t limit)
{
    struct state_list kept = {.arena = l->arena};

    for (size_t i = 0; i < l->count && kept.count <= limit;) {
        struct range_state *last = kept.count > 0 ? &kept.states[kept.count - 1] : NULL;
        struct range_state  next = l->states[i];

        if (last == NULL || !key_is_below(next.span.start, last->span.end)) {
            i++;
        } else if (next.desc.generation <= last->desc.generation) {
            i += !keep_rest(l, i, next, last->span.end);
            continue;
        } else {
            i += !keep_rest(l, i, *last, next.span.end);
            last->span.end = next.span.start;
            kept.count -= slice_cmp(key_max(l->from, last->span.start), last->span.end) >= 0;
        }
        *list_add(&kept) = next;
    }
    l->states = kept.states;
    l->capacity = kept.capacity;
    l->count = MIN(kept.count, limit);
}

static Cluster__RangeList list_request(slice start, slice end, size_t limit)
{
    Cluster__RangeList q = CLUSTER__RANGE_LIST__INIT;

    q.start = pb_bytes(start);
    q.end = pb_bytes(end);
    q.limit = limit;
    return q;
}

/* Add the ranges that this node and the called ones list, and keep the first `limit` of all. */
static void collect(struct ranges *r, struct range_calls c, Cluster__RangeList *what, size_t limit,
                    struct state_list *l)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;

    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_LIST;
    q.list = what;
    list_here(r, what, l);
    ranges_call(r, l->arena, c, &q, LIST_US);
    for (size_t i = 0; i < c.count; i++)
        add_answer(l, c.items[i].answer);
    sort_stable(env_heap(r->env), l->states, l->count, sizeof *l->states, compare_states, NULL);
    keep_newest(l, limit);
}

/* ---- finding the leaseholders of a page ---- */

static void include_node(struct range_calls c, uint64_t node_id)
{
    size_t at;

    LOWER_BOUND(at, c.count, c.items[at].node < node_id);
    if (at < c.count && c.items[at].node == node_id)
        c.items[at].is_skipped = false;
}

static void skip_all(struct range_calls c, bool is_skipped)
{
    for (size_t i = 0; i < c.count; i++)
        c.items[i].is_skipped = is_skipped;
}

/* Narrow the calls to the probable leaseholders, and the span to its first `limit` ranges. The
 * hints come from local replicas, and then from the meta index. Without hints, all nodes are
 * called. */
static void locate(struct ranges *r, struct arena *a, struct range_calls c,
                   Cluster__RangeList *what)
{
    slice  key = pb_slice(what->start), end = pb_slice(what->end);
    size_t found = 0;

    skip_all(c, true);
    do {
        struct range_info info;
        struct route      local, *routes = &local;
        struct kv_span    span;
        size_t            count = 0;

        if (store_span_from(r->store, key, &span, &info) && slice_cmp(span.start, key) <= 0)
            routes[count++] = (struct route){.end = span.end, .node = info.leader_node};
        else if (c.count >= FEW_NODES)
            count = leaseholder_routes(r->placement->o.kv, arena_copy(a, key), what->limit - found,
                                       a, &routes);
        if (count == 0) {
            skip_all(c, false);
            return;
        }
        for (size_t i = 0; i < count && (i == 0 || span_ends_before(key, end)); i++, found++) {
            include_node(c, routes[i].node);
            key = routes[i].end;
        }
    } while (found < what->limit && span_ends_before(key, end));
    if (span_ends_before(key, end))
        what->end = pb_bytes(arena_copy(a, key));
}

/* Narrow the span to the part that the list does not cover. False: the list is complete. */
static bool find_gaps(const struct state_list *l, Cluster__RangeList *what)
{
    slice from = pb_slice(what->start), end = pb_slice(what->end);
    bool  is_found = false;

    for (size_t i = 0; i < l->count; from = l->states[i++].span.end) {
        if (slice_cmp(from, l->states[i].span.start) >= 0)
            continue;
        what->start = is_found ? what->start : pb_bytes(from);
        what->end = pb_bytes(l->states[i].span.start);
        is_found = true;
    }
    if (l->count >= what->limit || (l->count > 0 && !span_ends_before(from, end)))
        return is_found;
    what->start = is_found ? what->start : pb_bytes(from);
    what->end = pb_bytes(end);
    return true;
}

STORE_THREAD_CALL(status, ranges_list, (struct ranges *, r), (struct arena *, a), (slice, start),
                  (slice, end), (size_t, limit), (struct range_state **, out), (size_t *, count));

/* Keys that no leaseholder claims are looked up among all replicas of all nodes. A node that does
 * not answer is left out; others may have replicas of its ranges. */
status ranges_list(struct ranges *r, struct arena *a, slice start, slice end, size_t limit,
                   struct range_state **out, size_t *count)
{
    struct state_list  l = {.from = start, .to = end, .arena = a};
    Cluster__RangeList rest = list_request(start, end, limit), leased = rest;
    struct range_calls calls;

    if (on_worker())
        return ranges_list_on_store_thread(r, a, start, end, limit, out, count);
    calls = ranges_plan_calls(r, a);
    if (r->store != NULL && calls.count > 0) {
        leased.only_leased = true;
        locate(r, a, calls, &leased);
        collect(r, calls, &leased, limit, &l);
    }
    if (find_gaps(&l, &rest))
        collect(r, calls, &rest, limit, &l);
    *out = l.states;
    *count = l.count;
    return STATUS_OK;
}

bool ranges_is_first_entry(const struct range_state *s, slice start)
{
    return slice_cmp(s->span.start, start) <= 0 ||
           !range_desc_overlaps(&s->desc, start, s->span.start);
}

/* ---- by id ---- */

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

/* Keep the leaseholder's state, or else the first one. Returns whether the leaseholder answered. */
static bool take_answers(struct range_calls c, struct range_state *out, bool *is_found)
{
    for (const struct range_call *x = c.items; x < c.items + c.count; x++) {
        struct range_state state;

        if (x->answer == NULL || x->answer->n_ranges != 1 ||
            !state_unpack(x->answer->ranges[0], &state))
            continue;
        if (!*is_found || state.leaseholder == x->node)
            *out = state;
        *is_found = true;
        if (state.leaseholder == x->node)
            return true;
    }
    return false;
}

/* Ask the leader of the local replica, and then all nodes. *late is a node that timed out, or 0. */
static bool get_anywhere(struct ranges *r, struct arena *a, uint64_t range_id, uint64_t timeout_us,
                         struct range_state *out, uint64_t *late)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    bool                  is_found = get_here(r, a, range_id, out);
    struct range_calls    calls;

    *late = 0;
    if (is_found && out->leaseholder == cluster_self(r->cluster))
        return true;
    q.range_id = range_id;
    calls = ranges_plan_calls(r, a);
    skip_all(calls, true);
    include_node(calls, is_found ? out->leaseholder : 0);
    for (int round = 0; round < 2; round++) {
        ranges_call(r, a, calls, &q, timeout_us);
        if (take_answers(calls, out, &is_found))
            return true;
    }
    for (size_t i = 0; i < calls.count; i++)
        *late = calls.items[i].is_late ? calls.items[i].node : *late;
    return is_found;
}

/* A timeout from a busy node does not prove that it lacks the range. */
status ranges_get(struct ranges *r, struct arena *a, uint64_t range_id, struct range_state *out)
{
    uint64_t late;

    if (get_anywhere(r, a, range_id, LIST_US, out, &late) ||
        (late != 0 && get_anywhere(r, a, range_id, RANGES_PATIENCE_US, out, &late)))
        return STATUS_OK;
    if (late == 0)
        return no_such_range(range_id);
    return status_hint(status_new(ST_WRONG_STATE,
                                  "node %llu does not say whether it has range %llu",
                                  (unsigned long long)late, (unsigned long long)range_id),
                       "Try again.");
}

/* Add the node's replicas that overlap the range. *spent is its store_spent_ids(). */
static status ask_overlaps(struct ranges *r, uint64_t node, const struct range_desc *d,
                           struct state_list *l, uint64_t *spent)
{
    RANGE_FOR_EACH_SPAN (span, d) {
        Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
        Cluster__RangeList    what = list_request(span.start, span.end, OVERLAPS_MAX);
        Cluster__RangeAnswer *answer = NULL;

        q.range_id = d->id;
        q.what_case = CLUSTER__RANGE_REQUEST__WHAT_LIST;
        q.list = &what;
        TRY_RETURN(ranges_ask(r, l->arena, node, &q, LIST_US, &answer));
        add_answer(l, answer);
        *spent = answer->spent_ids;
    }
    return STATUS_OK;
}

status ranges_ask_all(struct ranges *r, struct arena *a, uint64_t range_id,
                      struct range_survivors *out)
{
    struct range_state *own = &out->own;
    struct state_list   l = {.arena = a};
    struct cluster_node n;

    *out = (struct range_survivors){0};
    if (!get_here(r, a, range_id, own))
        return no_such_range(range_id);
    for (uint64_t id = 0; cluster_next_node(r->cluster, id, &n); id = n.id) {
        const struct replica_desc *replica = range_desc_on_node(&own->desc, n.id);
        uint64_t                   spent = UINT64_MAX;

        if (n.id == cluster_self(r->cluster))
            continue;
        if (n.state < NODE_LOST)
            TRY_RETURN(ask_overlaps(r, n.id, &own->desc, &l, &spent));
        if (replica != NULL && replica->replica_id < spent) {
            out->gone[out->gone_count++] = n.id;
            out->has_missed_removal |= n.state != NODE_LOST;
        }
    }
    out->others = l.states;
    out->count = l.count;
    return STATUS_OK;
}

/* ---- serving ---- */

void ranges_serve_states(struct ranges *r, struct arena *a, const Cluster__RangeRequest *q,
                         Cluster__RangeAnswer *out)
{
    struct state_list l = {.arena = a};

    if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_LIST)
        list_here(r, q->list, &l);
    else if (!get_here(r, a, q->range_id, list_add(&l)))
        l.count = 0;
    if (q->what_case == CLUSTER__RANGE_REQUEST__WHAT_LIST && q->range_id != 0 && r->store != NULL)
        out->spent_ids = store_spent_ids(r->store, q->range_id);
    out->n_ranges = l.count;
    out->ranges = ARENA_ARRAY(a, Cluster__RangeState *, l.count + 1);
    for (size_t i = 0; i < l.count; i++)
        out->ranges[i] = state_pack(a, &l.states[i]);
}
