/* lib/sql/bind/rule.h: rules, bound (docs/design/13-execution.md).
 *
 * A rule is a query whose two tables are OLD and NEW, whose WHERE is the condition, and whose
 * companions are the actions. So an action names OLD and NEW as columns of the query around it. */
#ifndef LINERA_SQL_BIND_RULE_H
#define LINERA_SQL_BIND_RULE_H

#include "sql/bind/bind.h"
#include "sql/catalog/rule.h"

enum { RULE_OLD, RULE_NEW }; /* its tables */

/* The statement of a new rule `r` of `t`, to check and store it. It cannot be planned. */
status MAY_YIELD bind_rule_node(struct sql_context *c, struct arena *a, const PgQuery__RuleStmt *n,
                                const char *text, const struct table_desc *t,
                                const struct rule_desc *r, struct query **out) MUST_CHECK;
/* The same of a stored rule. */
status MAY_YIELD bind_rule_text(struct sql_context *c, struct arena *a, const struct table_desc *t,
                                const struct rule_desc *r, struct query **out) MUST_CHECK;
/* Append a stored rule as pg_get_ruledef() prints it. */
status MAY_YIELD deparse_rule(struct sql_context *c, struct arena *a, const struct table_desc *t,
                              const struct rule_desc *r, enum deparse_form form, struct buf *out)
    MUST_CHECK;

#endif
