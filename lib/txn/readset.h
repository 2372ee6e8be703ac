/* lib/txn/readset.h: the spans that a transaction has read, so that a refresh can verify that they
 * are unchanged. CockroachDB calls them refresh spans.
 *
 * Spans are exact up to a limit. Beyond it, neighbouring spans are merged, which may cause a false
 * conflict but never hides a real one. */
#ifndef LINERA_TXN_READSET_H
#define LINERA_TXN_READSET_H

#include "base/arena.h"
#include "kv/write_set.h"

enum {
    READSET_SPANS_MAX = 4096,
    READSET_BYTES_MAX = 1 << 20,
};

struct readset {
    struct heap    *heap;
    struct arena   *arena; /* the spans' bytes */
    struct kv_span *spans;
    size_t          count, capacity;
    size_t          bytes_max; /* condense when the arena holds more */
};

void readset_init(struct readset *s, struct heap *heap);
void readset_deinit(struct readset *s);
/* Empty the set, but keep some memory for the next transaction. */
void readset_reset(struct readset *s);

void readset_add_point(struct readset *s, slice key);
/* An empty `end` is unbounded. Extends the last added span if the two are adjacent. */
void readset_add_span(struct readset *s, slice start, slice end);
void readset_add_all(struct readset *s, const struct kv_span *spans, size_t count);

/* A copy of its `count` spans and their keys, in `a`. */
struct kv_span *readset_copy(const struct readset *s, struct arena *a);

#endif
