/* lib/kv/gateway/cached_rows.h: the cached rows of one span (kv/row_cache.h).
 *
 * The span is divided into *blocks* of a few rows. A block is either *missing*, or has all rows of
 * its keys as of a timestamp, above which they have no version. It serves reads from that timestamp
 * on. Nothing here yields. */
#ifndef LINERA_KV_GATEWAY_CACHED_ROWS_H
#define LINERA_KV_GATEWAY_CACHED_ROWS_H

#include "kv/request.h"

/* arena_copy() may yield within a large value, and its block could be freed meanwhile. */
enum { CACHED_VALUE_SIZE_MAX = 32 << 10 };
_Static_assert((size_t)CACHED_VALUE_SIZE_MAX <= (size_t)ARENA_VALUE_LARGE, "copies do not yield");

struct cached_rows {
    struct heap          *heap;
    struct kv_span        span;   /* borrowed; bounded */
    struct cached_block **blocks; /* in key order; the first begins with the span */
    size_t                count;
    size_t                size; /* bytes of memory */
};

/* The whole span is missing at first. */
void cached_rows_init(struct cached_rows *r, struct heap *heap, struct kv_span span);
void cached_rows_deinit(struct cached_rows *r);

/* Find the first run of missing blocks. *out is borrowed until cached_rows_fill(). */
bool cached_rows_find_missing(const struct cached_rows *r, struct kv_span *out);
/* Add the result of a forward scan of that run at `ts`, which has timestamps and is not uncertain.
 * No value may exceed CACHED_VALUE_SIZE_MAX, and nothing may have been evicted since the run was
 * found. */
void cached_rows_fill(struct cached_rows *r, const struct kv_scan *scan, hlc_ts ts);
/* Make the block of a key missing, or all blocks. */
void cached_rows_evict(struct cached_rows *r, slice key);
void cached_rows_evict_all(struct cached_rows *r);

/* The following return false unless the blocks can serve a read at `ts`. The first key that they
 * read must lie in the span. */

/* out->value is borrowed until cached_rows_fill(). */
bool cached_rows_get(const struct cached_rows *r, hlc_ts ts, slice key, struct engine_value *out);
/* A bounded scan. It stops at the edge of the span, as at a range boundary. */
bool cached_rows_scan(const struct cached_rows *r, hlc_ts ts, struct kv_scan *scan);
/* True: the keys of the bounded span have no version above `ts`. */
bool cached_rows_are_unchanged(const struct cached_rows *r, hlc_ts ts, struct kv_span span);

#endif
