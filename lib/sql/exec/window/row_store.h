/* lib/sql/exec/window/row_store.h: the row buffer of window functions: rows are appended in order
 * and read by position, like PostgreSQL's tuplestore. For sql/exec only.
 *
 * Rows are stored in pages. Beyond work_mem the least recently used page is written to a temporary
 * file, and read back when one of its rows is needed. */
#ifndef LINERA_SQL_EXEC_WINDOW_ROW_STORE_H
#define LINERA_SQL_EXEC_WINDOW_ROW_STORE_H

#include "sql/exec/op.h"

struct row_store;

/* For rows of `shape` (borrowed). `readers` is the number of positions that are read alternately.
 * Each keeps its page in memory, however small work_mem is. */
struct row_store *row_store_new(struct op *op, const struct row_shape *shape, size_t readers);
void              row_store_free(struct row_store *s); /* Accepts NULL. */
/* Forget all rows; the next one has position 0. */
void              row_store_reset(struct row_store *s);

/* Append a copy of row `at` of the columns. Errors: those of spill.h. */
status row_store_add(struct row_store *s, const struct column *columns, size_t at) MUST_CHECK;
/* The row at `position`. It is valid until `readers` more rows have been added or read. */
status row_store_get(struct row_store *s, int64_t position, struct kept_row *out) MUST_CHECK;
/* No row before `position` will be read again. */
void   row_store_release(struct row_store *s, int64_t position);

/* arena_try_copy() without the check of the memory limits for a small value, which would cost more
 * than the copy. They are checked for each page and batch. */
static inline status row_value_copy(struct arena *a, slice from, slice *out)
{
    enum { SMALL_SIZE = 256 };

    if (from.size > SMALL_SIZE)
        return arena_try_copy(a, from, out);
    *out = arena_copy(a, from);
    return STATUS_OK;
}

#endif
