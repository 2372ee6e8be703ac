/* lib/sql/write/row_log.h: adds row changes to the transaction's statement log
 * (catalog/replication/statement_log.h). */
#ifndef LINERA_SQL_WRITE_ROW_LOG_H
#define LINERA_SQL_WRITE_ROW_LOG_H

#include "sql/table/table.h"

/* By position, in `a`: the columns that a unique index or an exclusion constraint reads. NULL unless
 * inline_log_applies(). */
const bool      *row_log_key_columns(struct sql_context *c, struct arena *a,
                                     const struct table_layout *l);
/* Whether the change must be logged, mostly because the versions would misrepresent it: the
 * transaction has written `old`, or a key column changes. If not, its order is recorded. `row` is
 * NULL for a deletion, and `old` for a row that was just inserted. */
status MAY_YIELD row_log_is_needed(struct sql_context *c, struct table *t, const bool *key_columns,
                                   const struct table_row *old, const struct table_row *row,
                                   bool *out) MUST_CHECK;

/* Call it after the row was inserted. */
status MAY_YIELD row_log_insert(struct sql_context *c, struct table *t, const struct table_row *row)
    MUST_CHECK;

/* These replace table_update() and table_delete(). Without
 * `has_columns`, `old` may lack the columns that no index needs. */
status MAY_YIELD row_log_update(struct sql_context *c, struct table *t, const struct table_row *old,
                                struct table_row *row) MUST_CHECK;
status MAY_YIELD row_log_delete(struct sql_context *c, struct table *t, const struct table_row *old,
                                bool has_columns) MUST_CHECK;

#endif
