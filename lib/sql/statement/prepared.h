/* lib/sql/statement/prepared.h: a parsed statement with its cached plans, and the checks that
 * detect a stale plan, like PostgreSQL's plancache.c. A statement belongs to one sql_context.
 * Binding, planning and locking its tables need a transaction in that context. */
#ifndef LINERA_SQL_STATEMENT_PREPARED_H
#define LINERA_SQL_STATEMENT_PREPARED_H

#include "sql/bind/rewrite/authorize.h"
#include "sql/bind/bind.h"
#include "sql/plan/plan.h"
#include "sql/statement/custom_plan.h"
#include "sql/statement/kind.h"
#include "sql/statement/plan_shape.h"

struct cacheability;     /* cacheability.h */
struct cursor_key;       /* bind/current_of.h */
struct shared_statement; /* shared_plans.h */
struct statement_entry;

/* A plan and the conditions under which it is valid. Runners hold references, so that replanning
 * the statement does not free a running plan. */
struct planned {
    int           references;
    struct arena *arena;
    struct query *query;
    struct plan  *plan;
    uint64_t      shape;                /* plan_shape_of() */
    uint64_t      identity;             /* plan_identity_of(); 0: not computed yet */
    uint64_t      version;              /* the catalog_version() that it is valid for */
    uint64_t      settings;             /* the same for the settings generation */
    uint32_t      role;                 /* query->access and the policies are for this role */
    bool          row_security;         /* the setting when it was planned */
    bool          uses_catalog;         /* binding looked something up in the catalog */
    bool          has_unstable_literal; /* it may contain the value of a literal like 'now' */
    bool   is_shared; /* `settings` is another session's: see shared_settings in struct prepared */
    size_t table_count;
    uint32_t                *table_oids; /* relations that it uses; each transaction locks them */
    bool                    *table_is_written;
    bool                     wants_keys; /* copied from the statement at binding */
    size_t                   key_count;
    const struct cursor_key *keys; /* they follow the statement's columns in each batch */
    const struct bind_variables
                      *variables;   /* the routine variables behind its parameters, or NULL */
    struct assumptions assumptions; /* about the parameters; the plan is wrong unless they hold */
    double            *growth_max;  /* by table: the catalog_growth() that makes the plan stale */

    struct row_spool          *past_rows;    /* as in bind_params; NULL for other statements */
    const struct cacheability *cacheability; /* NULL: the result cache was off */
};

enum { OTHER_PLANS_MAX = 7 };

/* A parsed statement, planned on demand. Runners hold references, so that replacing the unnamed
 * statement does not free the plan of an open portal. */
struct prepared {
    int                          references;
    char                        *name;  /* "" for the unnamed one */
    struct arena                *arena; /* text and parse tree, unless they are shared */
    slice                        text;
    slice                        message; /* for pg_cursors and similar, if longer than `text` */
    const PgQuery__Node         *node;    /* NULL: an empty statement */
    struct syntax_shape          syntax;  /* set by the first binding */
    size_t                       param_count;
    uint32_t                    *param_types;
    struct bind_literals         literals; /* without an arena, each binding parses them again */
    bool                         forbids_params; /* $1 is an error */
    bool                         is_shape; /* its parameters stand for literals (normalise.h) */
    bool                         ignores_rules; /* the INSERT of COPY */
    /* For a statement in a routine: each binding starts from a copy of this. Borrowed; may be
     * NULL. */
    const struct bind_variables *variables;
    struct row_spool            *row_spools; /* as in bind_params; borrowed */
    bool
        wants_keys; /* its rows carry their keys, for WHERE CURRENT OF; changing this makes plans stale */
    struct planned *bound;       /* between prepared_bind() and prepared_plan() */
    struct planned *planned;     /* NULL: not planned */
    size_t          other_count; /* plans for other values or roles, most recently used first */
    struct planned *others[OTHER_PLANS_MAX];
    size_t          column_count; /* of utility statements with rows: in `arena` */
    const struct result_column *columns;
    bool                        has_rows;
    bool                        plan_used; /* by an earlier run */
    bool                        from_sql;  /* PREPARE, not the protocol */
    int64_t                     prepared_us;
    struct statement_entry     *entry; /* statistics, set by its first run; owned reference */
    uint64_t
        columns_digest; /* while it has no plan: prepared_columns_digest() of its last plan, on any node */
    /* If AS OF SYSTEM TIME has a parameter, the columns and types are known only once the parameter
     * values are. */
    const uint32_t *given_types;    /* param_types before it was bound; NULL for other statements */
    bool            is_undescribed; /* no columns have been described to the client yet */
    struct shared_statement *shared; /* owned reference; NULL: nothing is shared */
    uint64_t shared_settings; /* the settings generation for which its shared plans are valid */
    /* For session state transfer between nodes (lib/forward). */
    bool     is_unparsed; /* received from another node; `node` is not set yet */
    uint64_t version, slot;
};

/* An empty statement with one reference, charged to the context's account. The caller sets `text`
 * and `node`, or calls prepared_parse(). */
struct prepared *prepared_new(struct sql_context *c, const char *name);
/* Drop a reference; the last one frees the object. Both accept NULL. */
void             prepared_unref(struct prepared *p);
void             planned_unref(struct planned *p);

/* Whether other parameter values could need another plan. */
bool                        planned_depends_on_values(const struct planned *p);
/* The result columns, without keys. */
const struct result_column *planned_columns(const struct planned *p, size_t *count);

/* Copy and parse `text`. SYNTAX_ERROR also when it holds several statements. */
status MAY_YIELD prepared_parse(struct sql_context *c, struct prepared *p, slice text) MUST_CHECK;
/* Copy the types of $1 ...; the binder decides those that are 0. */
void             prepared_set_param_types(struct prepared *p, const uint32_t *types, size_t count);

static inline bool prepared_lacks_plan(const struct prepared *p)
{
    return p->planned == NULL && p->node != NULL && statement_is_plannable(p->node);
}
static inline bool prepared_has_unstable_literal(const struct prepared *p)
{
    return p->planned != NULL && p->planned->has_unstable_literal;
}
/* A digest of the result columns that the client may rely on. 0: the statement has never had a
 * plan. */
uint64_t prepared_columns_digest(const struct prepared *p);
/* Bytes of its text, its tree and its plan. */
size_t   prepared_size(const struct prepared *p);
/* Free the plans but keep their column digest; prepared_revalidate() plans again. No runner may be
 * using the statement. */
void     prepared_drop_plans(struct prepared *p);

/* Check with the context's session that the statement may be bound (`planned` is NULL), or may run
 * with that plan. */
status prepared_admit(struct sql_context *c, const struct prepared *p,
                      const struct planned *planned) MUST_CHECK;

/* The first half of prepared_plan(), for a caller that needs the parameter types or
 * p->bound->query before the statement is planned. */
status MAY_YIELD prepared_bind(struct sql_context *c, struct prepared *p) MUST_CHECK;
/* Bind, unless prepared_bind() has just done so, and plan for `values`. Before the plan runs with
 * other values, call prepared_suit(). If `values` is NULL, the plan is correct for all values.
 * After an error the statement has no plan. */
status MAY_YIELD prepared_plan(struct sql_context *c, struct prepared *p,
                               const struct plan_values *values) MUST_CHECK;
/* Set p->planned to a plan that suits `values`: the current one, one cached for similar values, or
 * a new one. Estimates are computed in `a`. */
status MAY_YIELD prepared_suit(struct sql_context *c, struct prepared *p,
                               const struct plan_values *values, struct arena *a) MUST_CHECK;

/* Lock the plan's tables in this transaction, then report whether the plan is current. The order
 * matters: a plan points into descriptors, and only the lock keeps them from changing. A plan is
 * also stale if a table has outgrown its estimate. */
status MAY_YIELD prepared_lock_tables(struct sql_context *c, struct prepared *p, bool *current)
    MUST_CHECK;
/* The same, but replace a stale plan. FEATURE_NOT_SUPPORTED: the result columns, which the client
 * already knows, would change. */
status MAY_YIELD prepared_revalidate(struct sql_context *c, struct prepared *p) MUST_CHECK;

#endif
