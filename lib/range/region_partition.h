/* lib/range/region_partition.h: the region label in the keys of a region-partitioned table
 * (docs/design/08-cluster.md).
 *
 *     05 <storage id> <index id> | 7d | name | 00 | shard, if any | columns
 *
 * No value of base/keyenc.h and no other entry begins with 7d, so a key's region partition can be
 * read without a schema. Labels sort like their names. key_print() writes
 * /table/52/1/@name/<hex>. */
#ifndef LINERA_RANGE_REGION_PARTITION_H
#define LINERA_RANGE_REGION_PARTITION_H

#include "base/buf.h"
#include "base/slice.h"

/* Append the label. The name has no zero byte. */
void  region_label_append(struct buf *key, slice name);
/* Consume the label at the front of *rest, which follows an index prefix. Empty: there is none. */
slice region_label_take(slice *rest);

/* The label at the front of `rest`, which follows an index prefix, without consuming it. */
static inline slice region_label_of(slice rest)
{
    return region_label_take(&rest);
}

/* The region's name. Points into the label, which must not be empty. */
static inline slice region_label_name(slice label)
{
    return slice_make(label.data + 1, label.size - 2);
}

/* The first key of the region partition that contains `key`, which is a complete key. The result is
 * a prefix of `key`, or empty if it has no label. */
slice region_partition_start(slice key);

/* How many bytes at the front of a key or range boundary contain no value of a row: those that name
 * its storage, index, region and shard. */
size_t key_head_size(slice key);

#endif
