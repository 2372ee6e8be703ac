/* lib/sql/exec/scan/large_batch.h: the unfetched values (table/large_values.h) of a scan's batch.
 * Their columns become lazy vectors, so only the rows that pass filters and limits fetch them. */
#ifndef LINERA_SQL_EXEC_SCAN_LARGE_BATCH_H
#define LINERA_SQL_EXEC_SCAN_LARGE_BATCH_H

#include "sql/exec/op_vectors.h"
#include "sql/table/block_columns.h"
#include "sql/table/large_values.h"

/* Whether a PLAN_SCAN operator may have read a row with large values, in any column. */
bool scan_has_met_large(const struct op *scan);

struct large_batch;

/* In op->x->arena. It borrows the source, and `raw`, which has the requested columns. */
struct large_batch *large_batch_new(struct op *op, struct column_request request,
                                    struct large_source *source, const struct batch *raw);

/* Call it before each batch. Accepts NULL. */
void large_batch_begin(struct large_batch *b);
/* The row with these references was put into the batch at `at`. They live as long as the batch. */
void large_batch_add(struct large_batch *b, size_t at, const struct large_refs *refs);
/* Whether the batch has unfetched values, and whether it must end for their size. Accept NULL. */
bool large_batch_has_values(const struct large_batch *b);
bool large_batch_is_full(const struct large_batch *b);

/* Fetch all values of the raw batch. */
status MAY_YIELD           large_batch_fetch(struct large_batch *b) MUST_CHECK;
/* The batch with lazy columns. `vectors` is NULL, or has the rows of the raw batch among others. */
const struct vector_batch *large_batch_defer(struct large_batch        *b,
                                             const struct vector_batch *vectors);

#endif
