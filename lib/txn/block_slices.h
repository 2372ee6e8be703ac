/* lib/txn/block_slices.h: columnar scans: a cursor that returns the rows of column blocks as block
 * slices (storage/block_slice.h). It sees the same rows, and has the same read set, as a row-by-row
 * cursor. */
#ifndef LINERA_TXN_BLOCK_SLICES_H
#define LINERA_TXN_BLOCK_SLICES_H

#include "storage/block_slice.h"
#include "txn/txn.h"

/* One row, or a non-empty block slice. */
struct txn_found {
    slice              key, value;
    struct block_slice block_slice;
};

/* As txn_cursor_next(), which must not be called on the cursor afterwards. The cursor must be
 * forward and non-locking. `chooser` may be NULL, and must be the same in each call.
 *
 * A block slice is valid until the cursor is closed or is called without `keeps`. With `keeps`,
 * NO_DATA may also mean that the cursor would have to unpin its blocks to continue. */
status MAY_YIELD txn_cursor_next_block_slice(struct txn_cursor *c, struct chunk_chooser *chooser,
                                             bool keeps, struct txn_found *out) MUST_CHECK;

#endif
