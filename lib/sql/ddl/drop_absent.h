/* lib/sql/ddl/drop_absent.h: DROP of functions, triggers and the other objects that cannot be created. */
#ifndef LINERA_SQL_DDL_DROP_ABSENT_H
#define LINERA_SQL_DDL_DROP_ABSENT_H

#include "sql/ddl/internal.h"

/* NO_DATA: it is another statement. */
status MAY_YIELD drop_absent_statement(const struct ddl *d, const PgQuery__Node *node) MUST_CHECK;

#endif
