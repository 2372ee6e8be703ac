/* lib/sql/ddl/rule.h: DDL for rewrite rules (CREATE RULE). */
#ifndef LINERA_SQL_DDL_RULE_H
#define LINERA_SQL_DDL_RULE_H

#include "sql/catalog/rule.h"
#include "sql/ddl/internal.h"

status ddl_create_rule(const struct ddl *d, const PgQuery__RuleStmt *s) MUST_CHECK;
status ddl_rename_rule(const struct ddl *d, const PgQuery__RenameStmt *s) MUST_CHECK;
status ddl_drop_rule(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;
status ddl_comment_on_rule(const struct ddl *d, const PgQuery__CommentStmt *s) MUST_CHECK;
/* ALTER TABLE ... ENABLE RULE and similar, on a draft that the caller puts. */
status rule_switch(const struct ddl *d, struct table_desc *t, const PgQuery__AlterTableCmd *cmd)
    MUST_CHECK;
/* For DROP ... CASCADE; does nothing if the rule is gone. */
status rule_remove(const struct ddl *d, uint32_t table, uint32_t rule) MUST_CHECK;

/* Add the constraints of `t` that the rule's text names to its sources. For a historical rule,
 * which cannot be bound. */
void rule_add_named_constraints(const struct ddl *d, struct rule_desc *r,
                                const struct table_desc *t);

#endif
