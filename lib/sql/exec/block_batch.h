/* lib/sql/exec/block_batch.h: a batch of typed vectors from the stretches and single rows of a scan.
 *
 * The batch only notes where its rows lie. Its columns are lazy: each is decoded when an operator needs
 * it, and for the rows that are live by then. So the blocks must stay until the next batch begins. */
#ifndef LINERA_SQL_EXEC_BLOCK_BATCH_H
#define LINERA_SQL_EXEC_BLOCK_BATCH_H

#include "sql/eval/vector/vector.h"
#include "sql/exec/op.h"
#include "sql/table/block_columns.h"

struct block_batch;

/* For the raw columns of `op`, in the arena of its execution. The caller decodes single rows into
 * `singles`, each at its position in the batch. The first batch has begun. */
status MAY_YIELD block_batch_new(struct op *op, struct column_request request,
                                 const struct batch *singles, struct block_batch **out) MUST_CHECK;

/* After op->rows was reset, or for a batch without rows whose blocks may go. */
void block_batch_begin(struct block_batch *b);

/* Take rows off the front of *s, and append those that the block's filter keeps (block_filter.h) to a
 * batch that has *count rows, fewer than `count_max`. Rows that it has not been given are single ones.
 * False: the block does not fit the table, and nothing was done. */
bool block_batch_add(struct block_batch *b, struct stretch *s, size_t count_max, size_t *count)
    MUST_CHECK;

/* False: all its rows are single ones. */
bool block_batch_has_blocks(const struct block_batch *b);

/* It lives until the next batch begins. */
const struct vector_batch *block_batch_finish(struct block_batch *b, size_t count);

#endif
