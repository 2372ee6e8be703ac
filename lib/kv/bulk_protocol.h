/* lib/kv/bulk_protocol.h: definitions that gateway and store share for large transactions (bulk.h).
 *
 * - gateway/bulk_commit.c: sends chunks, takes span latches, and commits
 * - gateway/bulk_finish.c: applies and cleans up after the decision, also for a failed gateway
 * - gateway/bulk_locks.c: condenses lock claims
 * - store/bulk_serve.c: serves the requests of all three
 * - store/bulk_condense.c: condenses locks */
#ifndef LINERA_KV_BULK_PROTOCOL_H
#define LINERA_KV_BULK_PROTOCOL_H

#include "kv/bulk.pb-c.h"
#include "range/region_partition.h"
#include "range/keys.h"
#include "range/shard.h"
#include "storage/sorted_file.h"

/* The storage id of transaction records and staged writes: see gateway/bulk_internal.h. */
#define BULK_STORAGE UINT64_MAX

/* The size of a Raft entry: well below the size at which a command is split into parts. */
enum { BULK_ENTRY_SIZE = 96 << 10 };

/* The lower of `end` and `bound`. An empty `bound` is unbounded. */
static inline slice end_within(slice end, slice bound)
{
    return bound.size > 0 ? key_min(end, bound) : end;
}

/* The common prefix of keys that may be locked or latched as one span. It is an index, or one of
 * its region partitions or shards, because a bulk load writes only the tail of each. */
static inline slice bulk_group(slice key)
{
    slice group = shard_start(key);

    if (group.size == 0)
        group = region_partition_start(key);
    return group.size > 0 ? group : key_group(key);
}

/* Limits a chunk by its uncompressed size too, which bounds its number of rows. */
static inline size_t bulk_weight(size_t size, size_t batch_size)
{
    return MAX(size, batch_size / 8);
}

#endif
