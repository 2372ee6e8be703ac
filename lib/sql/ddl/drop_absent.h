/* lib/sql/ddl/drop_absent.h: DROP for the kinds of objects that users cannot create here, such as
 * tablespaces and subscriptions. */
#ifndef LINERA_SQL_DDL_DROP_ABSENT_H
#define LINERA_SQL_DDL_DROP_ABSENT_H

#include "sql/ddl/internal.h"

/* NO_DATA: objects of this kind can be created. */
status MAY_YIELD drop_absent(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;

/* Whether IF EXISTS treats every relation of the schema as absent. That is the case for the
 * built-in linera_catalog, because a dump of a user schema of that name drops its tables before the
 * schema exists. `schema` may be NULL. */
status MAY_YIELD drop_skips_schema(const struct ddl *d, const char *schema, bool missing_ok,
                                   bool *out) MUST_CHECK;

status ddl_drop_tablespace(const struct ddl *d, const PgQuery__DropTableSpaceStmt *s) MUST_CHECK;
status ddl_drop_user_mapping(const struct ddl *d, const PgQuery__DropUserMappingStmt *s) MUST_CHECK;

#endif
