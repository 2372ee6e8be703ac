/* lib/kv/bulk_protocol.h: what the two ends of a large transaction (bulk.h) share.
 *
 * gateway/bulk_commit.c pieces, fences, the decision
 * gateway/bulk_finish.c after the decision, or for a gateway that is gone: applying and cleaning up
 * gateway/bulk_locks.c  condensing claims
 * store/bulk_serve.c    the requests of all three
 * store/bulk_condense.c condensing locks */
#ifndef LINERA_KV_BULK_PROTOCOL_H
#define LINERA_KV_BULK_PROTOCOL_H

#include "kv/bulk.pb-c.h"
#include "range/division.h"
#include "range/keys.h"
#include "range/shard.h"

/* Has the records and the staged writes: gateway/bulk_internal.h. */
#define BULK_STORAGE UINT64_MAX

/* Of an entry of the log: well below the size from which a command travels in parts. */
enum { BULK_ENTRY_SIZE = 96 << 10 };

static inline slice key_min(slice a, slice b)
{
    return slice_cmp(a, b) <= 0 ? a : b;
}

static inline slice key_max(slice a, slice b)
{
    return slice_cmp(a, b) >= 0 ? a : b;
}

/* `end`, or `bound` if that is lower. An empty `bound` is none. */
static inline slice end_within(slice end, slice bound)
{
    return bound.size > 0 ? key_min(end, bound) : end;
}

/* Keys that are locked or fenced as one span have this prefix in common: an index, or one of its
 * divisions or shards, since a load writes only the tail of each. */
static inline slice bulk_group(slice key)
{
    slice group = shard_start(key);

    if (group.size == 0)
        group = division_start(key);
    return group.size > 0 ? group : key_group(key);
}

/* Take the operations with keys below `end` off the front of a batch of puts and deletes. */
slice batch_take_below(slice *encoded, slice end);
/* Take operations off the front until they have `size` bytes, or none is left. */
slice batch_take_size(slice *encoded, size_t size);

#endif
