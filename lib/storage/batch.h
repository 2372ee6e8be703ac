/* lib/storage/batch.h: write batches, which an engine applies atomically (like RocksDB's
 * WriteBatch).
 *
 * A batch is a byte string. A log record, a Raft entry and the engine all use the same encoding:
 *
 *     op u8, then by op (sizes and counts are varints, ts is u64 big-endian):
 *     1 PUT            key size, key, ts, value size, value
 *     2 DELETE         key size, key, ts                   a tombstone
 *     3 CLEAR_VERSION  key size, key, ts                   as if it had never been written
 *     4 CLEAR_RANGE    start size, start, end size, end    all versions of keys in [start, end)
 *     5 PUT_META       key size, key, value size, value    an unversioned key
 *     6 DELETE_META    key size, key
 *     7 CLEAR_META     start size, start, end size, end
 *     8 APPLIED        range id, index                     at most one per batch
 *
 * Later operations override earlier ones in the same batch. An empty `end` means no upper bound. */
#ifndef LINERA_STORAGE_BATCH_H
#define LINERA_STORAGE_BATCH_H

#include "base/buf.h"
#include "base/status.h"
#include "hlc/hlc.h"

enum {
    ENGINE_KEY_SIZE_MAX = 8192,
    ENGINE_VALUE_SIZE_MAX = 64 << 20,
    ENGINE_BATCH_SIZE_MAX = 1 << 30,
};

enum batch_op_kind {
    BATCH_PUT = 1,
    BATCH_DELETE,
    BATCH_CLEAR_VERSION,
    BATCH_CLEAR_RANGE,
    BATCH_PUT_META,
    BATCH_DELETE_META,
    BATCH_CLEAR_META,
    BATCH_APPLIED,
};

struct engine_batch {
    struct buf ops;
    size_t     count;
};

/* A NULL `heap` selects malloc. Nothing is allocated before the first operation. */
void   engine_batch_init(struct engine_batch *b, struct heap *heap);
void   engine_batch_deinit(struct engine_batch *b);
void   engine_batch_reset(struct engine_batch *b);
bool   engine_batch_is_empty(const struct engine_batch *b);
/* Returns the encoded size of the batch. */
size_t engine_batch_size(const struct engine_batch *b);

/* These functions copy their arguments. Keys must not be empty. LIMIT_EXCEEDED (54000): the key,
 * the value or the whole batch is too large; the batch is unchanged. */
status engine_batch_put(struct engine_batch *b, slice key, hlc_ts ts, slice value) MUST_CHECK;
status engine_batch_delete(struct engine_batch *b, slice key, hlc_ts ts) MUST_CHECK;
status engine_batch_clear_version(struct engine_batch *b, slice key, hlc_ts ts) MUST_CHECK;
status engine_batch_clear_range(struct engine_batch *b, slice start, slice end) MUST_CHECK;
status engine_batch_put_meta(struct engine_batch *b, slice key, slice value) MUST_CHECK;
status engine_batch_delete_meta(struct engine_batch *b, slice key) MUST_CHECK;
status engine_batch_clear_meta(struct engine_batch *b, slice start, slice end) MUST_CHECK;
/* Applying the batch sets the range's applied Raft index to `index`. */
status engine_batch_set_applied(struct engine_batch *b, uint64_t range_id, uint64_t index)
    MUST_CHECK;

/* Appends the operations of an encoded batch, e.g. from a Raft entry. CORRUPT: the encoding is
 * invalid; *b is unchanged. */
status engine_batch_append_encoded(struct engine_batch *b, slice encoded) MUST_CHECK;

/* Sets the timestamp of every version in the batch to `ts`. */
void engine_batch_restamp(struct engine_batch *b, hlc_ts ts);

static inline slice engine_batch_encoded(const struct engine_batch *b)
{
    return buf_slice(&b->ops);
}

/* One operation of an encoded batch; the slices point into it. */
struct batch_op {
    enum batch_op_kind kind;
    slice              key; /* or the start of a span */
    slice              end;
    hlc_ts             ts;
    slice              value;
    uint64_t           range_id, index;
};

/* Decodes and consumes the next operation of *encoded. Returns false if the input is malformed or
 * empty. */
bool  batch_take_op(slice *encoded, struct batch_op *out);
/* Removes operations from the front until they total `size` bytes or none is left, and returns
 * them. */
slice batch_take_size(slice *encoded, size_t size);

/* Returns whether the batch frees more space than it takes, or is essential bookkeeping. On a full
 * disk only such batches may use the log's reserve, so that space can still be freed. */
bool batch_may_use_reserve(slice encoded);

/* A packed batch states the timestamp of its versions once: ts, then the operations without theirs.
 * Appends it to `out`. Returns false, with `out` unchanged, if the versions have different
 * timestamps or are fewer than two. */
bool   batch_pack(slice encoded, struct buf *out);
/* Like engine_batch_append_encoded(), for a packed batch. */
status engine_batch_append_packed(struct engine_batch *b, slice packed) MUST_CHECK;

/* Returns whether the whole batch is well-formed. */
bool batch_is_valid(slice encoded);

#endif
