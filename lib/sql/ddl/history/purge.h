/* lib/sql/ddl/history/purge.h: PURGE, which erases history: as a clause of DROP, TRUNCATE and ALTER
 * TABLE, and as a statement (statement/purge.h). */
#ifndef LINERA_SQL_DDL_HISTORY_PURGE_H
#define LINERA_SQL_DDL_HISTORY_PURGE_H

#include "sql/catalog/history/adopt.h"
#include "sql/ddl/internal.h"
#include "sql/parse/own_syntax.h"
#include "sql/statement/purge.h"

/* Call after any statement, whose changes began at catalog_change_mark() `mark`. Erases the history
 * that the statement asks to purge. */
status MAY_YIELD ddl_purge(const struct ddl *d, const PgQuery__Node *node, size_t mark) MUST_CHECK;
/* ALTER TABLE ... PURGE, which may have no actions. */
status MAY_YIELD ddl_alter_for_purge(const struct ddl *d, const PgQuery__AlterTableStmt *s)
    MUST_CHECK;

/* ---- purge_dropped.c ---- */

/* PURGE TABLE, SCHEMA or DATABASE. */
status MAY_YIELD ddl_purge_dropped(const struct ddl *d, const struct own_syntax *own) MUST_CHECK;
/* Add the tables that were dropped earlier from a schema or database that is now being dropped. */
status MAY_YIELD purge_add_earlier_drops(struct purge *p, struct descriptor whole) MUST_CHECK;

#endif
