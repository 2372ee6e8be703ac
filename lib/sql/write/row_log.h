/* lib/sql/write/row_log.h: adds row changes to the transaction's statement log
 * (catalog/replication/statement_log.h). */
#ifndef LINERA_SQL_WRITE_ROW_LOG_H
#define LINERA_SQL_WRITE_ROW_LOG_H

#include "sql/table/table.h"

/* Call it after the row was inserted. Does nothing unless statement_log_wants_rows(). */
status MAY_YIELD row_log_insert(struct sql_context *c, struct table *t, const struct table_row *row)
    MUST_CHECK;

/* These replace table_update() and table_delete() if statement_log_wants_rows(). Without
 * `has_columns`, `old` may lack the columns that no index needs. */
status MAY_YIELD row_log_update(struct sql_context *c, struct table *t, const struct table_row *old,
                                struct table_row *row) MUST_CHECK;
status MAY_YIELD row_log_delete(struct sql_context *c, struct table *t, const struct table_row *old,
                                bool has_columns) MUST_CHECK;

#endif
