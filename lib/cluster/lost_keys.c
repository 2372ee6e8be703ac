#include "cluster/lost_keys.h"

#include "base/search.h"
#include "cluster/ranges.pb-c.h"
#include "range/descriptor.h"
#include "range/pb.h"

enum {
    CALL_US = 2 * 1000 * 1000,
    PAUSE_US = 1000 * 1000, /* between two checks */
    RANGES_A_CALL = 500,
};

/* ---- querying the nodes ---- */

struct search {
    struct env           *env;
    struct rpc           *rpc;
    const struct cluster *cluster;
    struct arena         *a;
};

static void add_span(struct arena *a, struct lost_keys *l, slice start, slice end)
{
    ARENA_GROW(a, l->spans, l->count, l->capacity);
    l->spans[l->count++] = (struct kv_span){arena_copy(a, start), arena_copy(a, end)};
}

/* The keys of which that node has no replica, in `a`. */
static status ask_node(const struct search *s, struct arena *a, uint64_t node_id,
                       struct lost_keys *out)
{
    Cluster__RangeRequest       q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeList          list = CLUSTER__RANGE_LIST__INIT;
    const Cluster__RangeAnswer *answer;
    slice                       from = SLICE_EMPTY;

    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_LIST;
    q.list = &list;
    list.limit = RANGES_A_CALL;
    do {
        ProtobufCMessage *m;

        list.start = pb_bytes(from);
        TRY_RETURN(rpc_call(s->rpc, node_id, RPC_RANGE_ADMIN, &q.base,
                            env_deadline(s->env, CALL_US), a, &cluster__range_answer__descriptor,
                            &m));
        answer = (const Cluster__RangeAnswer *)m;
        for (size_t i = 0; i < answer->n_ranges; i++) {
            slice             bytes = pb_slice(answer->ranges[i]->descriptor);
            struct range_desc d;
            struct kv_span    span;

            if (!range_desc_take(&bytes, &d) ||
                !range_desc_span_at(&d, key_max(pb_slice(answer->ranges[i]->span_start), d.start),
                                    &span))
                return status_new(ST_PROTOCOL_VIOLATION, "node %llu has described a range wrongly",
                                  (unsigned long long)node_id);
            if (slice_cmp(span.start, from) > 0)
                add_span(a, out, from, span.start);
            if (span.end.size == 0)
                return STATUS_OK;
            from = span.end;
        }
    } while (answer->n_ranges == RANGES_A_CALL);
    add_span(a, out, from, SLICE_EMPTY);
    return STATUS_OK;
}

static struct lost_keys intersect(struct arena *a, const struct lost_keys *x,
                                  const struct lost_keys *y)
{
    struct span_list both = span_list_intersect(a, (struct span_list){x->spans, x->count},
                                                (struct span_list){y->spans, y->count});
    struct lost_keys out = {0};

    for (size_t i = 0; i < both.count; i++)
        add_span(a, &out, both.spans[i].start, both.spans[i].end);
    return out;
}

static status look(const struct search *s, struct lost_keys *out)
{
    struct cluster_node n;

    *out = (struct lost_keys){0};
    add_span(s->a, out, SLICE_EMPTY, SLICE_EMPTY);
    for (uint64_t id = 0; out->count > 0 && cluster_next_node(s->cluster, id, &n); id = n.id) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
        struct lost_keys            absent = {0};

        if (n.state >= NODE_LOST)
            continue;
        TRY_RETURN(ask_node(s, a, n.id, &absent));
        *out = intersect(s->a, out, &absent);
    }
    return STATUS_OK;
}

static bool has_lost_node(const struct cluster *c)
{
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id) {
        if (n.state == NODE_LOST)
            return true;
    }
    return false;
}

/* A single check may miss a range that splits or moves while the nodes are being queried. */
status lost_keys_list(struct env *env, struct rpc *rpc, const struct cluster *c, struct arena *a,
                      struct lost_keys *out)
{
    const struct search s = {env, rpc, c, a};
    struct lost_keys    again;

    *out = (struct lost_keys){0};
    if (!has_lost_node(c))
        return STATUS_OK;
    TRY_RETURN(look(&s, out));
    if (out->count == 0)
        return STATUS_OK;
    TRY_RETURN(env_sleep_us(env, PAUSE_US));
    TRY_RETURN(look(&s, &again));
    for (size_t i = 0; i < out->count; i++) {
        if (!lost_keys_cover(&again, out->spans[i]))
            return status_new(ST_OBJECT_IN_USE, "ranges are changing");
    }
    return STATUS_OK;
}

/* ---- spans ---- */

/* The first lost span that ends above the key, or NULL. */
static const struct kv_span *first_above(const struct lost_keys *lost, slice key)
{
    size_t at;

    LOWER_BOUND(at, lost->count, !key_is_below(key, lost->spans[at].end));
    return at < lost->count ? &lost->spans[at] : NULL;
}

bool lost_keys_cover(const struct lost_keys *lost, struct kv_span span)
{
    const struct kv_span *l = first_above(lost, span.start);

    return l != NULL && slice_cmp(l->start, span.start) <= 0 && !span_ends_before(l->end, span.end);
}

bool lost_keys_take_part(const struct lost_keys *lost, struct kv_span *span, struct kv_span *part)
{
    while (slice_cmp(span->start, span->end) < 0) {
        const struct kv_span *l = first_above(lost, span->start);

        *part = *span;
        if (l != NULL && slice_cmp(l->start, span->end) < 0)
            part->end = l->start;
        span->start = l != NULL && span_ends_before(l->end, span->end) ? l->end : span->end;
        if (slice_cmp(part->start, part->end) < 0)
            return true;
    }
    return false;
}
