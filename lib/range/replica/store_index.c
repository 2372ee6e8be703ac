/* The replicas of a store by key. `by_start` has each replica once, in the order of first keys.
 * `spans` has each span of these replicas, whose bounds point into the descriptors. */
#include "base/search.h"
#include "range/replica/store_internal.h"

/* ---- lookups ---- */

/* The position of the first span that ends after `key`. */
static size_t span_position(const struct store *s, slice key)
{
    size_t at;

    LOWER_BOUND(at, s->span_count, !key_is_below(key, s->spans[at].keys.end));
    return at;
}

const struct replica_span *store_span_at(struct store *s, slice key)
{
    size_t at = s->found;

    if (LIKELY(at < s->span_count &&
               key_is_within(key, s->spans[at].keys.start, s->spans[at].keys.end)))
        return &s->spans[at];
    at = span_position(s, key);
    if (at == s->span_count || slice_cmp(key, s->spans[at].keys.start) < 0)
        return NULL;
    s->found = at;
    return &s->spans[at];
}

static const struct replica_span *span_below(const struct store *s, size_t at, slice end)
{
    return at < s->span_count && key_is_below(s->spans[at].keys.start, end) ? &s->spans[at] : NULL;
}

const struct replica_span *store_span_in(const struct store *s, slice start, slice end)
{
    return span_below(s, span_position(s, start), end);
}

const struct replica_span *store_span_after(const struct replica_span *x, slice end)
{
    const struct store *s = x->replica->s;

    return span_below(s, (size_t)(x - s->spans) + 1, end);
}

struct replica *store_replica_before(const struct store *s, slice key)
{
    size_t at = span_position(s, key);

    return at > 0 && slice_eq(s->spans[at - 1].keys.end, key) ? s->spans[at - 1].replica : NULL;
}

struct replica *store_replica_across(const struct store *s, const struct range_desc *d,
                                     const struct replica *except)
{
    RANGE_FOR_EACH_SPAN (span, d) {
        STORE_FOR_EACH_SPAN (x, s, span) {
            if (x->replica != except)
                return x->replica;
        }
    }
    return NULL;
}

size_t store_position_behind(const struct store *s, slice key)
{
    size_t at;

    LOWER_BOUND(at, s->replica_count, slice_cmp(s->by_start[at]->desc->start, key) <= 0);
    return at;
}

/* ---- changes ---- */

static void add_spans(struct store *s, struct replica *r)
{
    ASSERT(store_replica_across(s, r->desc, NULL) == NULL);
    RANGE_FOR_EACH_SPAN (span, r->desc) {
        size_t at = span_position(s, span.start);

        HEAP_GROW(s->heap, s->spans, s->span_count, s->span_capacity);
        memmove(s->spans + at + 1, s->spans + at, (s->span_count++ - at) * sizeof *s->spans);
        s->spans[at] = (struct replica_span){span, r};
    }
}

static void remove_spans(struct store *s, const struct replica *r, const struct range_desc *d)
{
    RANGE_FOR_EACH_SPAN (span, d) {
        size_t at = span_position(s, span.start);

        ASSERT(at < s->span_count && s->spans[at].replica == r);
        memmove(s->spans + at, s->spans + at + 1, (--s->span_count - at) * sizeof *s->spans);
    }
}

void store_index_add(struct store *s, struct replica *r)
{
    size_t at = store_position_behind(s, r->desc->start);

    add_spans(s, r);
    HEAP_GROW(s->heap, s->by_start, s->replica_count, s->replica_capacity);
    memmove(s->by_start + at + 1, s->by_start + at,
            (s->replica_count - at) * sizeof(struct replica *));
    s->by_start[at] = r;
    s->replica_count++;
    metric_set(&s->metrics.ranges, (int64_t)s->replica_count);
}

void store_index_update(struct store *s, struct replica *r, const struct range_desc *was)
{
    ASSERT(slice_eq(was->start, r->desc->start)); /* so it keeps its position in by_start */
    if (!range_desc_has_same_keys(was, r->desc)) {
        remove_spans(s, r, was);
        add_spans(s, r);
        return;
    }
    RANGE_FOR_EACH_SPAN (span, r->desc)
        s->spans[span_position(s, span.start)].keys = span;
}

void store_index_remove(struct store *s, struct replica *r)
{
    size_t at = store_position_behind(s, r->desc->start);

    ASSERT(at > 0 && s->by_start[at - 1] == r);
    remove_spans(s, r, r->desc);
    s->replica_count--;
    memmove(s->by_start + at - 1, s->by_start + at,
            (s->replica_count + 1 - at) * sizeof(struct replica *));
    metric_set(&s->metrics.ranges, (int64_t)s->replica_count);
}
