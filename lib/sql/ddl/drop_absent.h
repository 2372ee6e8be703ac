/* lib/sql/ddl/drop_absent.h: DROP of functions, triggers and the other objects that cannot be created. */
#ifndef LINERA_SQL_DDL_DROP_ABSENT_H
#define LINERA_SQL_DDL_DROP_ABSENT_H

#include "sql/ddl/internal.h"

/* NO_DATA: objects of this kind can be created. */
status MAY_YIELD drop_absent(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;

status ddl_drop_tablespace(const struct ddl *d, const PgQuery__DropTableSpaceStmt *s) MUST_CHECK;
status ddl_drop_subscription(const struct ddl *d, const PgQuery__DropSubscriptionStmt *s)
    MUST_CHECK;
status ddl_drop_user_mapping(const struct ddl *d, const PgQuery__DropUserMappingStmt *s) MUST_CHECK;

#endif
