/* lib/range/span.h: a span of keys. */
#ifndef LINERA_RANGE_SPAN_H
#define LINERA_RANGE_SPAN_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/slice.h"

/* [start, end); an empty `end` is unbounded. A single key is {key, key followed by a zero byte},
 * where both slices have the same data pointer. */
struct kv_span {
    slice start, end;
};

static inline bool kv_span_is_point(const struct kv_span *s)
{
    return s->end.data == s->start.data && s->end.size == s->start.size + 1;
}

/* For sort_stable(): orders spans by their starts. */
static inline int kv_span_compare(const void *a, const void *b, UNUSED void *ctx)
{
    return slice_cmp(((const struct kv_span *)a)->start, ((const struct kv_span *)b)->start);
}

/* Compare the ends of two spans. An empty end is unbounded. */
static inline bool span_ends_before(slice end, slice other)
{
    return end.size > 0 && key_is_below(end, other);
}

/* The keys that two overlapping spans have in common. */
static inline struct kv_span kv_span_clip(struct kv_span s, struct kv_span bounds)
{
    return (struct kv_span){key_max(s.start, bounds.start),
                            span_ends_before(s.end, bounds.end) ? s.end : bounds.end};
}

/* Copy the bounds to `dest`, which is large enough for both. */
static inline struct kv_span kv_span_copy_to(char *dest, slice start, slice end)
{
    if (start.size > 0)
        memcpy(dest, start.data, start.size);
    if (end.size > 0)
        memcpy(dest + start.size, end.data, end.size);
    return (struct kv_span){slice_make(dest, start.size), slice_make(dest + start.size, end.size)};
}

#endif
