/* lib/sql/ddl/history/restore_rows.h: RESTORE TABLE ... WHERE. Each row that matches now, or matched at
 * the given time, returns to its state of that time (docs/design/19-history.md). */
#ifndef LINERA_SQL_DDL_HISTORY_RESTORE_ROWS_H
#define LINERA_SQL_DDL_HISTORY_RESTORE_ROWS_H

#include "sql/statement/runner.h"

struct own_syntax;

/* Decide the types of the parameters in the conditions of `p`. */
status MAY_YIELD restore_rows_find_params(struct sql_context *c, struct prepared *p) MUST_CHECK;

/* `params` may be NULL. *count: the rows that were inserted, updated or deleted. After an error the
 * caller rolls back. */
status MAY_YIELD restore_rows(struct sql_context *c, const struct own_syntax *own, const char *text,
                              const struct runner *params, uint64_t *count) MUST_CHECK;

#endif
