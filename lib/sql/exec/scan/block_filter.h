/* lib/sql/exec/scan/block_filter.h: predicate pushdown into column blocks: drops rows before any of
 * them is decoded.
 *
 * It uses the runtime filters of joins, and those parts of a scan's filter that compare an integer
 * or numeric column with a fixed value. It drops only rows that these filters would drop. They are
 * still applied to the remaining rows. It also drops rows that a top-N sort above would drop. */
#ifndef LINERA_SQL_EXEC_SCAN_BLOCK_FILTER_H
#define LINERA_SQL_EXEC_SCAN_BLOCK_FILTER_H

#include "sql/exec/op.h"
#include "sql/table/block_columns.h"
#include "storage/column_loops.h"

struct block_filter;

/* The first key of the last row that a top-N sort keeps so far. It has no use for rows that sort
 * after that value. The key is a raw column of the scan, of an integer type. */
struct top_bound {
    bool    is_set, is_descending, nulls_first;
    size_t  column;
    int64_t value;
};

/* The bound of a PLAN_SCAN operator. The sort above it may change it between batches. */
struct top_bound *scan_top_bound(struct op *scan);

/* For the raw columns of `op`; in the arena of its execution. `top` is borrowed, and may be NULL. */
status MAY_YIELD block_filter_new(struct op *op, const struct top_bound *top,
                                  struct block_filter **out) MUST_CHECK;

enum block_outcome {
    BLOCK_KEEP_ALL,
    BLOCK_KEEP_MASKED,
    BLOCK_DROP_ALL,
    BLOCK_JOINED_AWAY, /* all rows are dropped by a join filter */
};

/* `columns` are the scan's raw columns in a block of so many rows. Of a field without its chunk, it
 * uses only the bounds. *mask is valid only for BLOCK_KEEP_MASKED. */
enum block_outcome block_filter_apply(const struct block_filter *f,
                                      const struct block_column *columns, size_t rows,
                                      struct row_mask *mask);

/* Whether the filter compares this raw column with a value, at present. */
bool block_filter_limits(const struct block_filter *f, size_t column);

#endif
