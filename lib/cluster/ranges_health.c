/* Whether ranges have the replicas that they should have. */
#include "base/search.h"
#include "base/sort.h"
#include "cluster/placement/placement_internal.h"
#include "cluster/ranges_internal.h"
#include "cluster/settings.h"
#include "range/pb.h"

enum {
    COPIES_AT_ONCE = 500,
    SURVEY_US = 1000 * 1000,
    SURVEY_SIZE_MAX = 4 << 20, /* of one node's answer; its further ranges are listed instead */
};

/* ---- replica counts ---- */

static size_t voters_wanted(const struct ranges *r, size_t nodes)
{
    struct cluster_node n;
    size_t              count = 0;

    for (uint64_t id = 0; cluster_next_node(r->cluster, id, &n); id = n.id)
        count += n.state < NODE_DECOMMISSIONING;
    return allocator_voters(cluster_setting_number(r->cluster, "range.replicas"),
                            MAX(nodes, count));
}

/* A range with a zone rule has enough when the allocator has no voter to add. */
static size_t voters_by_rule(struct ranges *r, const struct range_state *s, size_t voters,
                             size_t wanted)
{
    const struct zone_rule *rule =
        placement_spans(r->placement, s->span.start, s->span.end, &(size_t){0})->rule;
    struct allocator_input    in;
    struct allocator_decision d = {0};

    if (rule == NULL)
        return wanted;
    in = placement_survey(r->placement);
    in.range = &s->desc;
    in.leaseholder = s->leaseholder;
    in.rule = rule;
    return voters + (zone_decide(&in, &d) && d.move.replica && d.from == 0 && !d.adds_non_voter);
}

static size_t count_voters(const struct range_desc *d)
{
    size_t voters = 0;

    for (size_t i = 0; i < d->replica_count; i++)
        voters += d->replicas[i].type == REPLICA_VOTER;
    return voters;
}

static status check_copies(struct ranges *r, const struct range_state *s, size_t wanted)
{
    const struct range_desc *d = &s->desc;
    size_t                   voters = count_voters(d);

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
    SCOPED(buf) struct buf      from = {0};
    SCOPED(arena) struct arena *spans = arena_new(env_heap(r->env), NULL);
    struct range_survey         survey = {.arena = spans, .nodes = nodes, .only_voters = true};
    size_t                      wanted = voters_wanted(r, nodes);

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
        buf_set(&from, states[count - 1].span.end);
    } while (ranges_skip_healthy(r, &survey, &from));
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
    spans = placement_spans(r->placement, s->span.start, s->span.end, &span_count);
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

/* ---- surveys ---- */

static bool is_on_nodes(const struct range_desc *d, const Cluster__RangeSurvey *q)
{
    for (const struct replica_desc *x = d->replicas; x < d->replicas + d->replica_count; x++) {
        size_t at;

        LOWER_BOUND(at, q->n_nodes, q->nodes[at] < x->node_id);
        if (at == q->n_nodes || q->nodes[at] != x->node_id)
            return false;
    }
    return true;
}

static bool is_healthy(struct ranges *r, struct arena *scratch, const struct range_info *info,
                       struct kv_span span, const Cluster__RangeSurvey *q)
{
    const struct tracked_range *n;
    struct range_state          s = {
                 .desc = *info->desc, .span = span, .leaseholder = cluster_self(r->cluster)};
    struct zone_violation violations[ZONE_VIOLATIONS_MAX];
    size_t                voters = count_voters(&s.desc);

    if ((info->leaseholder ? info->raft.conf_pending : !q->only_voters) ||
        range_desc_is_joint(&s.desc) || voters < voters_by_rule(r, &s, voters, q->voters))
        return false;
    if (q->only_voters)
        return true;
    n = umap_get(&r->placement->tracked, s.desc.id);
    arena_reset(scratch);
    return (n == NULL || n->advice == NULL) && is_on_nodes(&s.desc, q) &&
           ranges_list_violations(r, scratch, &s, violations) == 0;
}

/* `end_at` is the position of the last span's end, which an adjacent span replaces. */
static void put_span(struct buf *spans, size_t *end_at, struct kv_span span)
{
    slice rest = spans->size > 0 ? slice_from(buf_slice(spans), *end_at) : SLICE_EMPTY, end;

    if (take_sized(&rest, &end) && slice_eq(end, span.start))
        spans->size = *end_at;
    else
        buf_put_sized(spans, span.start);
    *end_at = spans->size;
    buf_put_sized(spans, span.end);
}

slice ranges_serve_survey(struct ranges *r, struct arena *a, const Cluster__RangeSurvey *q)
{
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(r->env), NULL);
    SCOPED(buf) struct buf      from = {.heap = env_heap(r->env)};
    SCOPED(buf) struct buf      spans = {.heap = env_heap(r->env)};
    struct range_info           info;
    struct kv_span              span;
    size_t                      end_at = 0;

    while (spans.size < SURVEY_SIZE_MAX &&
           store_span_from(r->store, buf_slice(&from), &span, &info)) {
        if (is_healthy(r, scratch, &info, span, q))
            put_span(&spans, &end_at, span);
        if (span.end.size == 0)
            break;
        buf_set(&from, span.end);
        if (env_yield_due(r->env))
            env_yield(r->env);
    }
    return arena_copy(a, buf_slice(&spans));
}

static void add_spans(struct range_survey *s, size_t *capacity, slice encoded)
{
    struct kv_span span;

    while (take_sized(&encoded, &span.start) && take_sized(&encoded, &span.end)) {
        ARENA_GROW(s->arena, s->healthy, s->count, *capacity);
        s->healthy[s->count++] = span;
    }
}

static void take_survey(struct ranges *r, struct range_survey *s)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeSurvey  what = CLUSTER__RANGE_SURVEY__INIT;
    struct range_calls    calls = ranges_plan_calls(r, s->arena);
    struct cluster_node   n;
    size_t                capacity = 0;

    what.only_voters = s->only_voters;
    what.voters = voters_wanted(r, s->nodes);
    what.nodes = ARENA_ARRAY(s->arena, uint64_t, cluster_node_count(r->cluster) + 1);
    for (uint64_t id = 0; cluster_next_node(r->cluster, id, &n); id = n.id) {
        if (n.live && n.state < NODE_DECOMMISSIONING)
            what.nodes[what.n_nodes++] = n.id;
    }
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_SURVEY;
    q.survey = &what;
    add_spans(s, &capacity, ranges_serve_survey(r, s->arena, &what));
    if (s->count != 1 || s->healthy->start.size + s->healthy->end.size > 0) /* not all keys */
        ranges_call(r, s->arena, calls, &q, SURVEY_US);
    for (size_t i = 0; i < calls.count; i++) {
        if (calls.items[i].answer != NULL)
            add_spans(s, &capacity, pb_slice(calls.items[i].answer->healthy));
    }
    sort_stable(env_heap(r->env), s->healthy, s->count, sizeof *s->healthy, kv_span_compare, NULL);
    s->is_taken = true;
}

bool ranges_skip_healthy(struct ranges *r, struct range_survey *s, struct buf *from)
{
    if (!s->is_taken && from->size > 0)
        take_survey(r, s);
    for (; from->size > 0 && s->at < s->count &&
           slice_cmp(s->healthy[s->at].start, buf_slice(from)) <= 0;
         s->at++) {
        if (key_is_below(buf_slice(from), s->healthy[s->at].end))
            buf_set(from, s->healthy[s->at].end);
    }
    return from->size > 0;
}
