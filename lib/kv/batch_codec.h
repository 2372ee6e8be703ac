/* lib/kv/batch_codec.h: the items of a Batch and the results of a Batched (kv.proto) as bytes. A
 * message of its own for each item would cost more than serving it.
 *
 *     item    = flags:varint stages:varint key:sized [end:sized]
 *     flags   = kind:2 strength:3 keep:2 with_value:1 may_skip:1 note:1 was_seen:1 is_reverse:1, lowest first
 *     stages  = by how much its stage is above that of the item before, or that of the message
 *
 *     result  = version                                     of a get
 *             | ended:varint uncertain:varint resume:sized count:varint (key:sized value:sized)...
 *             | outcome:varint stamp:varint [noted:varint] version            of a lock
 *     version = 0 | 1 ts:varint (a tombstone) | 2 ts:varint value:sized
 *
 * `stamp` is a position among the stamps of the answer. What is taken points into the input. */
#ifndef LINERA_KV_BATCH_CODEC_H
#define LINERA_KV_BATCH_CODEC_H

#include "base/buf.h"
#include "kv/request.h"

/* *stage is that of the item before, and becomes this one's. Taking is false for malformed bytes. */
void batch_put_item(struct buf *out, const struct kv_item *item, uint32_t *stage);
bool batch_take_item(slice *in, uint32_t *stage, struct kv_item *out);

void batch_put_result(struct buf *out, const struct kv_item *item, size_t stamp);
bool batch_take_result(slice *in, struct arena *a, struct kv_item *item, uint64_t *stamp);

/* The scan that an item of that kind stands for, in `a`. */
struct kv_scan *batch_item_scan(const struct kv_item *item, struct arena *a);

#endif
