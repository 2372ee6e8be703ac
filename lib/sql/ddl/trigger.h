/* lib/sql/ddl/trigger.h: DDL for triggers. */
#ifndef LINERA_SQL_DDL_TRIGGER_H
#define LINERA_SQL_DDL_TRIGGER_H

#include "sql/catalog/trigger.h"
#include "sql/ddl/internal.h"

status ddl_create_trigger(const struct ddl *d, const PgQuery__CreateTrigStmt *s) MUST_CHECK;
status ddl_rename_trigger(const struct ddl *d, const PgQuery__RenameStmt *s) MUST_CHECK;
status ddl_drop_trigger(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;
status ddl_comment_on_trigger(const struct ddl *d, const PgQuery__CommentStmt *s) MUST_CHECK;

/* The function of that name without arguments. It must return `type`. */
status trigger_find_function(const struct ddl *d, PgQuery__Node *const *parts, size_t count,
                             uint32_t type, uint32_t *oid) MUST_CHECK;
/* Add the trigger to a draft, replacing any trigger with the same OID. */
void   draft_put_trigger(const struct ddl *d, struct table_desc *t, const struct trigger_desc *g);
/* ALTER TABLE ... ENABLE TRIGGER and similar, on a draft that the caller puts. `name` NULL: all
 * triggers. */
status trigger_switch(const struct ddl *d, struct table_desc *t, const char *name,
                      enum rule_firing firing) MUST_CHECK;
/* For DROP ... CASCADE; does nothing if the trigger is gone. */
status trigger_remove(const struct ddl *d, uint32_t table, uint32_t trigger) MUST_CHECK;

#endif
