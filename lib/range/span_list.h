/* lib/range/span_list.h: sets of keys, as lists of spans. */
#ifndef LINERA_RANGE_SPAN_LIST_H
#define LINERA_RANGE_SPAN_LIST_H

#include "base/arena.h"
#include "range/span.h"

/* The spans are sorted, disjoint and not empty. */
struct span_list {
    const struct kv_span *spans;
    size_t                count;
};

/* Whether the spans have these properties. */
bool span_list_is_valid(struct span_list l);
bool span_list_has(struct span_list l, slice key);

/* The array of a result is in `a`, and its keys are those of the arguments. Its spans do not
 * touch. */
struct span_list span_list_union(struct arena *a, struct span_list x, struct span_list y);
struct span_list span_list_intersect(struct arena *a, struct span_list x, struct span_list y);
struct span_list span_list_subtract(struct arena *a, struct span_list x, struct span_list y);

#endif
