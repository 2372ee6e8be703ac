#include "range/span_list.h"

#include "base/assert.h"
#include "base/search.h"

bool span_list_is_valid(struct span_list l)
{
    for (size_t i = 0; i < l.count; i++) {
        if (!key_is_below(l.spans[i].start, l.spans[i].end) ||
            (i > 0 && key_is_below(l.spans[i].start, l.spans[i - 1].end)))
            return false;
    }
    return true;
}

bool span_list_has(struct span_list l, slice key)
{
    size_t at;

    LOWER_BOUND(at, l.count, !key_is_below(key, l.spans[at].end));
    return at < l.count && slice_cmp(l.spans[at].start, key) <= 0;
}

/* Visits the bounds of a list in order. After an odd number of them it is inside a span. */
struct sweep {
    struct span_list list;
    size_t           passed;
};

/* NULL: no bound is left. An unbounded end is never passed. */
static const slice *next_bound(const struct sweep *s)
{
    const struct kv_span *span;

    if (s->passed == 2 * s->list.count)
        return NULL;
    span = &s->list.spans[s->passed / 2];
    if (s->passed % 2 == 0)
        return &span->start;
    return span->end.size > 0 ? &span->end : NULL;
}

/* Returns whether the list has the key. */
static bool pass(struct sweep *s, slice key)
{
    while (next_bound(s) != NULL && slice_eq(*next_bound(s), key))
        s->passed++;
    return s->passed % 2 == 1;
}

enum { ONLY_X = BIT(1), ONLY_Y = BIT(2), BOTH = BIT(3) };

static struct span_list combine(struct arena *a, struct span_list x, struct span_list y,
                                unsigned kept)
{
    struct kv_span *out = ARENA_ARRAY(a, struct kv_span, x.count + y.count + 1);
    struct sweep    in_x = {x, 0}, in_y = {y, 0};
    size_t          count = 0;
    bool            is_open = false;

    DASSERT(span_list_is_valid(x) && span_list_is_valid(y));
    for (;;) {
        const slice *p = next_bound(&in_x), *q = next_bound(&in_y);
        slice        key;
        unsigned     where;

        if (p == NULL && q == NULL)
            return (struct span_list){out, count};
        key = q == NULL || (p != NULL && slice_cmp(*p, *q) < 0) ? *p : *q;
        where = pass(&in_x, key) ? 1 : 0;
        where |= pass(&in_y, key) ? 2 : 0;
        if (is_open == ((kept >> where & 1) != 0))
            continue;
        is_open = !is_open;
        if (is_open)
            out[count++] = (struct kv_span){key, SLICE_EMPTY};
        else
            out[count - 1].end = key;
    }
}

struct span_list span_list_union(struct arena *a, struct span_list x, struct span_list y)
{
    return combine(a, x, y, ONLY_X | ONLY_Y | BOTH);
}

struct span_list span_list_intersect(struct arena *a, struct span_list x, struct span_list y)
{
    return combine(a, x, y, BOTH);
}

struct span_list span_list_subtract(struct arena *a, struct span_list x, struct span_list y)
{
    return combine(a, x, y, ONLY_X);
}
