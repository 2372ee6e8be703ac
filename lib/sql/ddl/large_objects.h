/* lib/sql/ddl/large_objects.h: the schema that stores large objects, and their owners, privileges
 * and comments. system/large_object/store.h has the invariants. Everything here MAY_YIELD. */
#ifndef LINERA_SQL_DDL_LARGE_OBJECTS_H
#define LINERA_SQL_DDL_LARGE_OBJECTS_H

#include "sql/ddl/privileges/privileges.h"
#include "sql/system/large_object/store.h"

/* Call before an object gets `role` as its owner or in its ACL. Creates the schema if the database
 * lacks it, and locks the role. */
status large_objects_admit(struct sql_context *c, struct arena *a, uint32_t role) MUST_CHECK;
/* INSUFFICIENT_PRIVILEGE unless the current user has the privileges of the owner. */
status large_object_check_owner(struct sql_context *c, const struct large_object *o) MUST_CHECK;

status large_objects_grant(const struct ddl *d, const PgQuery__GrantStmt *s) MUST_CHECK;
status large_object_set_owner(const struct ddl *d, const PgQuery__Node *object, uint32_t owner)
    MUST_CHECK;
status large_object_set_comment(const struct ddl *d, const PgQuery__CommentStmt *s) MUST_CHECK;

/* ---- for DROP ROLE, DROP OWNED and REASSIGN OWNED ---- */

struct role_dependency;
/* Whether the dependency is the record of invariant 3. */
bool   is_of_large_objects(const struct ddl *d, const struct role_dependency *x);
/* Replace such records of a role that is locked exclusively by one dependency for each object that
 * names the role. A record without objects is removed from its schema. */
status large_objects_list_dependents(const struct ddl *d, struct role_dependencies *list)
    MUST_CHECK;
/* Transfer the role's objects. If `heir` is 0, delete them, and revoke its privileges on others. */
status large_objects_disown(const struct ddl *d, uint32_t role, uint32_t heir) MUST_CHECK;

#endif
