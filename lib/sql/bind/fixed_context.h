/* lib/sql/bind/fixed_context.h: the settings under which derived data is computed, whichever session
 * or job computes it (docs/design/14-indexes.md, "The context of derived data").
 *
 * A definition stores its context as text, if its expression depends on one. Binding the definition
 * marks the nodes that do, and the evaluator enters the context around each marked node. */
#ifndef LINERA_SQL_BIND_FIXED_CONTEXT_H
#define LINERA_SQL_BIND_FIXED_CONTEXT_H

#include "sql/bind/expr.h"

struct table_desc;

/* Whoever can create functions in a schema of the path can run code as the caller. */
enum schema_trust {
    TRUSTED_BY_NOBODY, /* it counts only for a caller whose own path has it */
    TRUSTED_BY_OWNER,  /* it was on the creator's path, so it counts in maintenance too */
    TRUSTED_BY_ALL,    /* all who can create in it could change the table too */
};

struct fixed_context {
    uint64_t            hash;      /* equal for equal contexts; never 0 */
    struct sql_settings settings;  /* only the fields of fixed_settings_copy() */
    const char         *zone_name; /* settings.time_zone is NULL if this node lacks the zone */
    const char        **path;      /* the caller's follows it, or that of maintenance */
    enum schema_trust  *trust;     /* of each */
    size_t              path_count;
};

/* The flags of enum dependency for one node, without its children. */
unsigned expr_own_dependencies(const struct expr *e);
/* Whether any node has one of these flags. `e` may be NULL. */
bool     expr_depends_on(const struct expr *e, unsigned dependencies);
/* The flags for which built-in functions have different results in the two. */
unsigned dialects_differ_in(struct database_traits x, struct database_traits y);

/* ---- recording ---- */

/* Set *stored to the current settings, for a definition of `t`; in `a`. It stays unchanged if it is
 * set, if `e` depends on no context, or if an upgrade is not finalized. `e` NULL: it depends on one.
 * Background work records the search path of maintenance. */
status MAY_YIELD fixed_context_record(struct sql_context *c, struct arena *a,
                                      const struct table_desc *t, const struct expr *e,
                                      const char **stored) MUST_CHECK;
/* Like fixed_context_record(), but ignores the session's search path. */
status MAY_YIELD fixed_context_assume(struct sql_context *c, struct arena *a,
                                      const struct table_desc *t, const struct expr *e,
                                      const char **stored) MUST_CHECK;
/* If *stored (may be NULL) has what the owner's logins had, give it their new settings. Returns
 * whether that has changed it. Only for a table without rows. */
bool fixed_context_update(struct arena *a, const struct sql_settings *logins, const char **stored);
/* The same context with the current dialect. Accepts NULL. */
const char *fixed_context_renew(const struct sql_context *c, struct arena *a, const char *stored);

/* The search_path of routines that run for the maintenance of a table, outside a fixed context. It
 * is the same in every session and job, and no temporary object can shadow anything on it. */
const char *maintenance_search_path(struct sql_context *c, struct arena *a,
                                    struct maintenance maintenance);

/* ---- binding ---- */

/* bind_expression_text() for a definition of `t` that has the context `stored`, which may be
 * NULL. */
status MAY_YIELD bind_derived_text(struct sql_context *c, struct arena *a, const char *text,
                                   const char *stored, const struct table_desc *t, uint32_t type,
                                   int32_t typmod, struct expr **out) MUST_CHECK;
/* For a routine call on the columns of `t`, or on none: if an index or the partition key calls that routine, mark
 * the call with its context. The query then has the same result with every plan. The search path
 * stays the reader's unless the table's owner has the privileges of the routine's owner. */
status fixed_context_follow(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            struct expr *call) MUST_CHECK;

/* ---- evaluating ---- */

/* Copy the settings that a context fixes. */
void fixed_settings_copy(struct sql_settings *to, const struct sql_settings *from);

#endif
