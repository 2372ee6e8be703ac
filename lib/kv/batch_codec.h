/* lib/kv/batch_codec.h: the byte encoding of the items of a Batch and the results of a Batched
 * (kv.proto). A protobuf message per item would cost more than serving the item.
 *
 *     item    = flags:varint stages:varint key:sized [end:sized]
 *     flags   = kind:2 strength:3 keep:2 with_value:1 may_skip:1 note:1 was_seen:1 is_reverse:1
 *               is_long:1, lowest bit first
 *     stages  = the item's stage minus that of the previous item, or of the message
 *     result  = version                                                              for a get
 *             | ended:varint uncertain:varint resume:sized count:varint (key:sized value:sized)...
 *             | outcome:varint stamp:varint [noted:varint] version                   for a lock
 *     version = 0 | 1 ts:varint (a tombstone) | 2 ts:varint value:sized
 *
 * `stamp` is a position among the lease stamps of the response. Decoded slices point into the
 * input. */
#ifndef LINERA_KV_BATCH_CODEC_H
#define LINERA_KV_BATCH_CODEC_H

#include "base/buf.h"
#include "kv/request.h"

/* *stage is the previous item's stage on entry, and this item's on return. The take functions
 * return false for malformed input. */
void batch_put_item(struct buf *out, const struct kv_item *item, uint32_t *stage);
bool batch_take_item(slice *in, uint32_t *stage, struct kv_item *out);

void batch_put_result(struct buf *out, const struct kv_item *item, size_t stamp);
bool batch_take_result(slice *in, struct arena *a, struct kv_item *item, uint64_t *stamp);

/* Build the scan for an item of kind KV_ITEM_SCAN, in `a`. */
struct kv_scan *batch_item_scan(const struct kv_item *item, struct arena *a);

#endif
