/* lib/sql/ddl/history/gc_window.h: DDL that sets the retention window, "gc_window"
 * (catalog/history/gc_window.h). */
#ifndef LINERA_SQL_DDL_HISTORY_GC_WINDOW_H
#define LINERA_SQL_DDL_HISTORY_GC_WINDOW_H

#include "sql/catalog/history/gc_window.h"
#include "sql/ddl/internal.h"

/* Whether the table may have this value of the storage parameter. */
status window_check_table(const struct table_desc *t, const char *text) MUST_CHECK;

/* Whether ALTER DATABASE ... SET or RESET names gc_window. */
bool   window_is_setting(const PgQuery__VariableSetStmt *s);
/* The text that such a statement stores; NULL: it removes the setting. */
status window_alter_database(const struct ddl *d, const PgQuery__VariableSetStmt *s,
                             const char **text) MUST_CHECK;

#endif
