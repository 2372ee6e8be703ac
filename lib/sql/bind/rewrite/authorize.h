/* lib/sql/bind/rewrite/authorize.h: authorizes a bound statement. It collects the privileges that
 * the statement needs on each relation, checks them for the role, and adds row security policies
 * (docs/design/16-security.md).
 *
 * The result stays valid while the role, the setting row_security and catalog_version() are
 * unchanged. A missing privilege is recorded, not raised: PREPARE succeeds, and each execution
 * fails. */
#ifndef LINERA_SQL_BIND_REWRITE_AUTHORIZE_H
#define LINERA_SQL_BIND_REWRITE_AUTHORIZE_H

#include "sql/bind/query.h"

/* A relation that the statement, one of its views or a policy references. */
struct relation_access {
    uint32_t                 oid, schema_oid;
    enum relation_kind       kind;
    const char              *name;       /* a copy: it outlives the descriptor */
    uint32_t                 role;       /* whose privileges apply: inside a view, its owner */
    uint32_t                 privileges; /* all of them are needed: access/acl.h */
    bool                     is_written;
    bool                     is_refused;
    /* For historical statements. A relation that current policies read is read in the present. This
     * is its own descriptor, by which a scan recognises it. */
    const struct table_desc *present;
    uint64_t                 past_storage_id; /* of a table that is read historically; else 0 */
};

struct query_access {
    size_t                  count;
    struct relation_access *relations; /* outermost first; may have duplicates */
    enum status_code        refusal_code;
    bool                    writes;     /* the statement does, or one of its WITH queries */
    bool                    reads_past; /* its context's catalog view is historical */
    const char             *refusal; /* the first denial, of a relation or function; NULL: none */
};

/* In a historical query: the time whose roles, names and clock a condition must use. The condition
 * is wrapped in an EXPR_AND that has this as its location, for plan/historical_policy.h. */
enum condition_time { CONDITION_THEN = -2, CONDITION_TODAY = -3 };

/* Set q->access, and add the policies to the query. INSUFFICIENT_PRIVILEGE: policies apply and
 * row_security is off. INVALID_OBJECT_DEFINITION: the policies are recursive.
 *
 * A historical query gets the policies and the views' conditions of its time and of today, or only
 * those of its time if the catalog view has no present. INSUFFICIENT_PRIVILEGE: those of today
 * cannot be applied to the old rows. READ_ONLY_TRANSACTION: the query writes or locks. FEATURE_NOT_SUPPORTED:
 * it reads a temporary table. */
status MAY_YIELD query_authorize(struct sql_context *c, struct arena *a, struct query *q)
    MUST_CHECK;

/* The error that query_authorize() has recorded: INSUFFICIENT_PRIVILEGE, or WRONG_STATE for an
 * unpopulated materialized view. */
status query_refusal(const struct query *q) MUST_CHECK;

#endif
