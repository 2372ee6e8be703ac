/* lib/sql/exec/cursor_rows.h: what a cursor needs to go back: rows kept by position, beyond work_mem
 * in a temporary file, and an execution that starts again. */
#ifndef LINERA_SQL_EXEC_CURSOR_ROWS_H
#define LINERA_SQL_EXEC_CURSOR_ROWS_H

#include "sql/exec/exec.h"

struct cursor_rows;

/* Charged to c->account. It may outlive the transaction. */
struct cursor_rows *cursor_rows_new(struct sql_context *c, const struct result_column *columns,
                                    size_t count);
void                cursor_rows_free(struct cursor_rows *r); /* Accepts NULL. */

/* Append copies of the batch's rows. After an error the caller must cut them off again. */
status cursor_rows_add(struct cursor_rows *r, const struct batch *b) MUST_CHECK;
/* Keep only the first `count` rows. */
void   cursor_rows_cut(struct cursor_rows *r, uint64_t count);
/* From the row at `position` on, in either direction: at least one and at most `max` rows, which
 * must exist. *out is borrowed until the next call. */
status cursor_rows_get(struct cursor_rows *r, uint64_t position, bool backward, uint64_t max,
                       const struct batch **out) MUST_CHECK;

/* Before the first row of a query that outlives its statement: hold the partitions and children that it
 * may read. A rollback to a later savepoint would end a hold that the query takes only when it reads. */
status MAY_YIELD execution_hold_members(struct execution *x) MUST_CHECK;
/* The next rows of a SELECT are its first again, as execution_keep_view() has seen them. */
status MAY_YIELD execution_rewind(struct execution *x) MUST_CHECK;

#endif
