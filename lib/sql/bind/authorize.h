/* lib/sql/bind/authorize.h: what a bound statement needs of each relation, whether its role has
 * that, and which rows the policies leave to it (docs/design/16-security.md).
 *
 * The answers hold as long as the role, the setting row_security and catalog_version() stay the
 * same. A missing privilege is noted and not raised: PREPARE succeeds, and each run fails. */
#ifndef LINERA_SQL_BIND_AUTHORIZE_H
#define LINERA_SQL_BIND_AUTHORIZE_H

#include "sql/bind/query.h"

/* One relation that the statement, one of its views or a policy names. */
struct relation_access {
    uint32_t           oid, schema_oid;
    enum relation_kind kind;
    const char        *name;       /* a copy: it outlives the descriptor */
    uint32_t           role;       /* whose privileges count: inside of a view, its owner */
    uint32_t           privileges; /* all of them are needed: access/acl.h */
    bool               is_written;
    bool               is_refused;
    bool               has_policies; /* row security applies */
};

struct query_access {
    size_t                  count;
    struct relation_access *relations; /* outer ones first; a relation may be there twice */
    enum status_code        refusal_code;
    bool                    writes;  /* the statement does, or one of its WITH queries */
    const char             *refusal; /* the first one, also of a function; NULL: none */
};

/* Set q->access, and add the policies to the query. INSUFFICIENT_PRIVILEGE: policies apply and
 * row_security is off. INVALID_OBJECT_DEFINITION: policies read each other in a circle. */
status MAY_YIELD query_authorize(struct sql_context *c, struct arena *a, struct query *q)
    MUST_CHECK;

/* What query_authorize() has noted: INSUFFICIENT_PRIVILEGE, or WRONG_STATE for a materialized view
 * without data. */
status query_refusal(const struct query *q) MUST_CHECK;

#endif
