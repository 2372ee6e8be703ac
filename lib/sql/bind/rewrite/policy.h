/* lib/sql/bind/rewrite/policy.h: binds row security policies and applies them to queries, like
 * PostgreSQL's rowsecurity.c. A bound clause is a query whose only table is the policy's table, and
 * whose WHERE is the condition. */
#ifndef LINERA_SQL_BIND_REWRITE_POLICY_H
#define LINERA_SQL_BIND_REWRITE_POLICY_H

#include "sql/bind/bind.h"
#include "sql/catalog/policy.h"

/* Bind the condition of CREATE or ALTER POLICY, to store it. As with bind_view_node(), the result
 * cannot be planned. */
status MAY_YIELD bind_policy_node(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                                  const char *text, const struct table_desc *t, struct query **out)
    MUST_CHECK;
/* The same for a stored clause. */
status MAY_YIELD bind_policy_text(struct sql_context *c, struct arena *a,
                                  const struct stored_query *clause, struct query **out) MUST_CHECK;
/* Append a stored condition as pg_get_expr() prints it. */
status MAY_YIELD deparse_policy(struct sql_context *c, struct arena *a,
                                const struct stored_query *clause, enum deparse_form form,
                                struct buf *out) MUST_CHECK;

/* One table of a query, to which policies apply. Its `privileges` are complete. */
struct policy_use {
    struct sql_context      *c;
    struct arena            *a;
    struct query            *q;
    int                      table;
    const struct table_desc *desc; /* has the policies */
    uint32_t                 role;
    bool                     is_in_own_policy; /* `q` comes from a policy of the same table */
    /* Called for each clause before its condition becomes part of `q`. */
    status (*authorize)(struct query *clause, void *ctx);
    void *ctx;
};

/* Set the table's `visible`, and for the target of the statement q->row_checks. */
status MAY_YIELD policies_add(const struct policy_use *use) MUST_CHECK;

#endif
