/* lib/storage/sorted_file.h: sorted files, the form in which a large transaction's writes travel
 * between stores. A store turns one into an SSTable without encoding or compressing its rows again.
 *
 * A file is a sequence of *items* in key order, with at most one entry per key:
 *
 *     an entry    a PUT or DELETE of batch.h
 *     a block     0x80 | sized first key | sized last key | batch size | raw size | sized content
 *
 * The content is a compressed data block of an SSTable, without its checksum or encryption. The
 * timestamps in a file mean nothing. A sorted batch is a file, and so is any run of a file's items.
 * The functions without an engine are pure, and run on any thread. */
#ifndef LINERA_STORAGE_SORTED_FILE_H
#define LINERA_STORAGE_SORTED_FILE_H

#include "storage/engine.h"

/* The slices point into the file. */
struct sorted_item {
    slice    bytes;       /* the whole item */
    slice    first, last; /* its keys */
    slice    value;       /* or a block's content */
    size_t   batch_size;  /* about the size of its entries as a batch */
    uint32_t raw_size;    /* as in struct block_handle; 0: the item is an entry */
    bool     is_tombstone;
};

/* The file has `size` bytes, and about `batch_size` once its blocks are expanded. */
struct sorted_summary {
    slice  first, last;
    size_t size, batch_size;
};

/* Appends an entry to a file. LIMIT_EXCEEDED, as for a batch. */
status sorted_file_put(struct buf *file, slice key, bool is_tombstone, slice value) MUST_CHECK;

/* Decodes and consumes the next item. Returns false if the input is malformed or empty. */
bool sorted_file_take(slice *file, struct sorted_item *out);
/* Consumes the items whose keys are all below `key`. */
void sorted_file_skip(slice *file, slice key);
/* Returns false if an item is malformed or out of order. It does not look into blocks. */
bool sorted_file_summarize(slice file, struct sorted_summary *out) MUST_CHECK;

/* These two append the entries with keys in [start, end) to *out. An empty `end` means no upper
 * bound. The first expands only the blocks that cross a bound, and the second all, which gives a
 * batch. CORRUPT: the file is damaged. */
status sorted_file_clip(slice file, slice start, slice end, struct buf *out) MUST_CHECK;
status sorted_file_expand(slice file, slice start, slice end, struct buf *out) MUST_CHECK;

/* Consumes items of about `batch_size` bytes, and sets *out to their entries at `ts`. */
status sorted_file_take_batch(slice *file, size_t batch_size, hlc_ts ts, struct engine_batch *out)
    MUST_CHECK;

/* ---- for the LSM engine ---- */

/* Atomically and durably adds the entries of a non-empty file at `ts`. Repeating that changes
 * nothing. INVALID_PARAMETER_VALUE: the file is damaged; this is reported before any other error.
 * Other errors as engine_ingest(). */
status MAY_YIELD engine_ingest_file(struct engine *e, slice file, hlc_ts ts) MUST_CHECK;

/* Whether each key of the file has a version at `ts`. False after any error. */
bool MAY_YIELD engine_has_file(struct engine *e, slice file, hlc_ts ts);

/* Whether more ingestions could soon cause a write stall, unless they wait for compactions. */
bool engine_is_backlogged(struct engine *e);

#endif
