/* lib/sql/exec/block_filter.h: dropping rows of a column block before any of them is decoded.
 *
 * It uses the comparisons of integers and numerics with fixed values in a scan's filter, and the filters
 * of joins. It drops only rows that these would drop, and they are still applied to the rest. */
#ifndef LINERA_SQL_EXEC_BLOCK_FILTER_H
#define LINERA_SQL_EXEC_BLOCK_FILTER_H

#include "sql/exec/op.h"
#include "sql/table/block_columns.h"
#include "storage/column_loops.h"

struct block_filter;

/* For the raw columns of `op`; in the arena of its execution. */
status MAY_YIELD block_filter_new(struct op *op, struct block_filter **out) MUST_CHECK;

enum block_verdict {
    BLOCK_KEEP_ALL,
    BLOCK_KEEP_MASKED,
    BLOCK_DROP_ALL,
    BLOCK_JOINED_AWAY, /* the same, by the filter of a join */
};

/* `columns` are the raw ones in that block. Only BLOCK_KEEP_MASKED gives *mask a meaning. */
enum block_verdict block_filter_judge(const struct block_filter *f, const struct column_block *b,
                                      const struct block_column *columns, struct row_mask *mask);

#endif
