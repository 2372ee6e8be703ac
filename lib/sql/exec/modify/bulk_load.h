/* lib/sql/exec/modify/bulk_load.h: bulk loads. A large INSERT or COPY collects the entries of each
 * index, sorts them, and writes them when its input ends (docs/design/06-transactions.md).
 *
 * Nothing in the statement may read its rows before bulk_load_finish(). Functions that return a status
 * MAY_YIELD. */
#ifndef LINERA_SQL_EXEC_MODIFY_BULK_LOAD_H
#define LINERA_SQL_EXEC_MODIFY_BULK_LOAD_H

#include "sql/exec/op.h"
#include "sql/write/write.h"

struct bulk_load;
struct load_table;

/* A row's tag (table_set_tag()) has its position in the input above this bit. */
enum { TAG_LINE_SHIFT = 24 };

/* In the memory of the operator's execution. */
struct bulk_load *bulk_load_new(struct op *op);

/* Prepare for one more row of the target. *table is NULL before the first, and is kept by the
 * caller. If *is_ready is false, the load must be finished, and the row inserted without it. */
status bulk_load_prepare(struct bulk_load *l, struct write_target *target,
                         struct load_table **table, bool *is_ready) MUST_CHECK;

/* As write_insert(). It may also return the UNIQUE_VIOLATION of an earlier row. */
status bulk_load_insert(struct load_table *table, struct table_row *row, uint64_t tag) MUST_CHECK;

/* Write all entries, and free the load. Takes ownership of `st`, the result of the statement so
 * far. Returns the error that inserting row by row would have met first. */
status bulk_load_finish(struct bulk_load *l, status st) MUST_CHECK;

#endif
