/* lib/range/span.h: a span of keys. */
#ifndef LINERA_RANGE_SPAN_H
#define LINERA_RANGE_SPAN_H

#include <stdbool.h>

#include "base/slice.h"

/* [start, end); `end` empty: no upper end. A single key is written {key, key and a zero byte}, both
 * slices with the same data. */
struct kv_span {
    slice start, end;
};

static inline bool kv_span_is_point(const struct kv_span *s)
{
    return s->end.data == s->start.data && s->end.size == s->start.size + 1;
}

/* `end` empty: no upper end. */
static inline bool key_is_below(slice key, slice end)
{
    return end.size == 0 || slice_cmp(key, end) < 0;
}

#endif
