/* lib/sql/exec/join/key_filter.h: an approximate set of integers, with false positives but no false
 * negatives: a range, plus a bitmap or a Bloom filter. Lookups change nothing, so several threads
 * may use it concurrently. */
#ifndef LINERA_SQL_EXEC_JOIN_KEY_FILTER_H
#define LINERA_SQL_EXEC_JOIN_KEY_FILTER_H

#include "base/buf.h"
#include "sql/eval/vector/vector.h"

struct key_filter;

/* An empty set in `a`, for about `count` integers from `low` to `high`. It is exact if its bitmap
 * takes at most `size_max` bytes, or no more than a Bloom filter would. */
struct key_filter *key_filter_new(struct arena *a, int64_t low, int64_t high, size_t count,
                                  size_t size_max);
struct key_filter *key_filter_copy(struct arena *a, const struct key_filter *f);
/* For other nodes. The format, which includes the hash function, is part of the node protocol:
 * low u64le | high u64le | is exact u8 | sized words u64le. */
size_t             key_filter_size(const struct key_filter *f);
void               key_filter_encode(const struct key_filter *f, struct buf *out);
/* Decode one from the front of *in, into `a`. NULL: it is malformed. */
struct key_filter *key_filter_decode(struct arena *a, slice *in);
/* Add the live rows of a VECTOR_INTS. They must be within the range, or null. */
void key_filter_add(struct key_filter *f, const struct vector *v, struct live_rows live);
/* Whether it has every integer of its range. */
bool key_filter_is_full(const struct key_filter *f);

/* Those of the live rows of VECTOR_INTS that are not null and may be in the set. The selection is
 * in `a`. */
struct live_rows key_filter_select(const struct key_filter *f, const struct vector *v,
                                   struct live_rows live, struct arena *a);
/* False: the set has no integer from `low` to `high`. */
bool             key_filter_may_have(const struct key_filter *f, int64_t low, int64_t high);

/* Spreads the bits of an integer over all 64. */
static inline uint64_t mix_bits(uint64_t x)
{
    x *= 0x9e3779b97f4a7c15u;
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93u;
    return x ^ x >> 32;
}

#endif
