/* lib/sql/exec/scan/block_batch.h: builds a batch of typed vectors from what a scan reads: slices
 * of column blocks, and single rows that are stored row-wise.
 *
 * The batch records only where its rows are. A column is decoded when an operator needs it, and
 * only for the rows that are still live (late materialization). So the blocks must stay valid until
 * the next batch begins. */
#ifndef LINERA_SQL_EXEC_SCAN_BLOCK_BATCH_H
#define LINERA_SQL_EXEC_SCAN_BLOCK_BATCH_H

#include "sql/eval/vector/vector.h"
#include "sql/exec/scan/block_filter.h"

struct block_batch;

/* Create it for the raw columns of `op`, in the execution's arena. The caller decodes single rows
 * into `singles`, each at its position in the batch. This also begins the first batch. `top` is as
 * in block_filter_new(). */
status MAY_YIELD block_batch_new(struct op *op, struct column_request request,
                                 const struct top_bound *top, const struct batch *singles,
                                 struct block_batch **out) MUST_CHECK;

/* For the scan's cursor. Slices of row groups then have the chunks that the batch needs. */
struct chunk_chooser *block_batch_chooser(struct block_batch *b);

/* Begin a batch. Call it after op->rows was reset, or on an empty batch whose blocks may be
 * released. */
void block_batch_begin(struct block_batch *b);

/* Consume rows from the front of *s, and append those that pass the block filter (block_filter.h).
 * The batch has *count rows, which must be fewer than `count_max`. Positions that this function has
 * not filled count as single rows. False: the block does not match the table's layout, and nothing
 * was done. */
bool block_batch_add(struct block_batch *b, struct block_slice *s, size_t count_max, size_t *count)
    MUST_CHECK;

/* False: the batch has only single rows. */
bool block_batch_has_blocks(const struct block_batch *b);

/* The result is valid until the next batch begins. */
const struct vector_batch *block_batch_finish(struct block_batch *b, size_t count);

#endif
