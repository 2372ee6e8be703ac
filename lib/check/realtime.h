/* lib/check/realtime.h: what begin and end of operations say about their order. */
#ifndef LINERA_CHECK_REALTIME_H
#define LINERA_CHECK_REALTIME_H

#include "check/graph.h"

/* When an operation ran, by any clock that all share. Times that are equal overlap. */
struct realtime_span {
    uint64_t begin;
    uint64_t end; /* REALTIME_NEVER: nobody knows when it took effect */
};

#define REALTIME_NEVER UINT64_MAX

/* The strict order: add an rt edge from each node to those that began after it had ended, without
 * those that follow from others. A node that began never has none. */
void realtime_add_edges(struct graph *g, struct arena *scratch, const struct realtime_span *spans,
                        uint32_t nodes);

enum realtime_touch_kind {
    REALTIME_READ,
    REALTIME_WRITE,
    REALTIME_UNSEEN /* a write that no read shows: newer than all that are shown */
};

/* That a node has read or written a version of a key; versions of a key grow. */
struct realtime_touch {
    uint64_t                 key, version;
    uint32_t                 node;
    enum realtime_touch_kind kind;
};

/* `late` began when `old` was over, and has read less, or written no more, than `old` had seen. */
typedef void realtime_stale_fn(void *ctx, const struct realtime_touch *old,
                               const struct realtime_touch *late);

/* The order of each key alone: call `found` for the first contradiction of every key, in order of
 * keys. Sorts the touches. */
void realtime_check_keys(struct arena *scratch, const struct realtime_span *spans,
                         struct realtime_touch *touches, size_t count, realtime_stale_fn *found,
                         void *ctx);

#endif
