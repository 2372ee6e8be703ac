/* lib/sql/statement/prepared.h: a parsed statement and its plans. A statement belongs to one
 * sql_context. Binding, planning and holding need a transaction in that context. */
#ifndef LINERA_SQL_STATEMENT_PREPARED_H
#define LINERA_SQL_STATEMENT_PREPARED_H

#include "sql/bind/authorize.h"
#include "sql/bind/bind.h"
#include "sql/plan/plan.h"
#include "sql/statement/kind.h"
#include "sql/statement/plan_shape.h"

struct cursor_key; /* bind/current_of.h */
struct statement_entry;

/* A plan and what it was made for. Runners hold references: planning the statement again
 * must not pull the plan from under them. */
struct planned {
    int           references;
    struct arena *arena;
    struct query *query;
    struct plan  *plan;
    uint64_t      shape;        /* plan_shape_of() */
    uint64_t      version;      /* catalog_version() that it is good for */
    uint64_t      settings;     /* settings generation likewise (search_path) */
    uint32_t      role;         /* likewise: query->access and the policies are this role's */
    bool          row_security; /* likewise */
    bool          uses_catalog; /* something was looked up for it */
    size_t        table_count;
    uint32_t     *table_oids; /* relations it reads or writes: held anew by each transaction */
    bool         *table_is_written;
    bool          wants_keys; /* as the statement did when it was bound */
    size_t        key_count;
    const struct cursor_key     *keys;      /* they follow the statement's columns in each batch */
    const struct bind_variables *variables; /* those that its parameters stand for; or NULL */
};

enum { OTHER_PLANS_MAX = 3 };

/* A statement that was parsed, and planned once its plan was needed. Runners hold references:
 * replacing the unnamed statement must not pull the plan from under an open portal. */
struct prepared {
    int                  references;
    char                *name;  /* "" for the unnamed one */
    struct arena        *arena; /* text and parse tree */
    slice                text;
    slice                message; /* for pg_cursors and its kin, if it has more than `text` */
    const PgQuery__Node *node;    /* NULL: an empty statement */
    struct syntax_shape  syntax;  /* from its first binding on */
    size_t               param_count;
    uint32_t            *param_types;
    struct bind_literals literals;       /* without an arena: read anew each time */
    bool                 forbids_params; /* $1 is an error */
    bool                 is_shape;       /* its parameters stand for literals (normalise.h) */
    bool                 ignores_rules;  /* the INSERT of COPY */
    /* For a statement of a routine: each binding starts from a copy of this. Borrowed; or NULL. */
    const struct bind_variables *variables;
    bool
        wants_keys; /* its rows carry their keys, for WHERE CURRENT OF; a change makes plans stale */
    struct planned *bound;       /* between prepared_bind() and prepared_plan() */
    struct planned *planned;     /* NULL: not planned */
    size_t          other_count; /* made for other values or roles, the last used first */
    struct planned *others[OTHER_PLANS_MAX];
    size_t          column_count; /* of utility statements with rows: in `arena` */
    const struct result_column *columns;
    bool                        has_rows;
    bool                        plan_used; /* by an earlier run */
    bool                        from_sql;  /* PREPARE, not the protocol */
    int64_t                     prepared_us;
    struct statement_entry     *entry; /* of its text, once it has run; owned reference */
    uint64_t promise; /* without a plan: the prepared_promise() of the last one, on any node */
    /* If its time has a parameter, its columns and types are known only with the values. */
    const uint32_t *given_types;   /* param_types before it was bound; NULL for other statements */
    bool            is_unpromised; /* its client has not been told any columns yet */
    /* For a session that moves between nodes (lib/ship). */
    bool            is_unparsed; /* it came from another node: `node` is yet to be made */
    uint64_t        version, slot;
};

/* An empty statement with one reference, charged to the context's account. The caller sets `text`
 * and `node`, or calls prepared_parse(). */
struct prepared *prepared_new(struct sql_context *c, const char *name);
/* Give a reference back; the last one frees. Both accept NULL. */
void             prepared_unref(struct prepared *p);
void             planned_unref(struct planned *p);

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
/* A digest of the result columns that its client may rely on; 0: it has never had a plan. */
uint64_t prepared_promise(const struct prepared *p);
/* Bytes of its text, its tree and its plan. */
size_t   prepared_size(const struct prepared *p);
/* Free its plans, and keep the promise: prepared_revalidate() plans again. No runner may have it. */
void     prepared_drop_plans(struct prepared *p);

/* Ask the context's session whether the statement may be bound (`planned` NULL), or run by that plan. */
status prepared_admit(struct sql_context *c, const struct prepared *p,
                      const struct planned *planned) MUST_CHECK;

/* The first half of prepared_plan(), for a caller that needs the parameter types or
 * p->bound->query before the statement is planned. */
status MAY_YIELD prepared_bind(struct sql_context *c, struct prepared *p) MUST_CHECK;
/* Bind, unless that has just been done, and plan with estimates for `values`, which may be NULL.
 * After an error the statement has no plan. */
status MAY_YIELD prepared_plan(struct sql_context *c, struct prepared *p,
                               const struct plan_values *values) MUST_CHECK;
/* Make p->planned a plan that suits `values`: the current one, one made for similar values, or a
 * new one. Estimates are computed in `a`. */
status MAY_YIELD prepared_suit(struct sql_context *c, struct prepared *p,
                               const struct plan_values *values, struct arena *a) MUST_CHECK;

/* Hold the plan's tables in this transaction, then tell whether the plan is current. The order
 * matters: a plan points into descriptors, and only a hold keeps them from changing. */
status MAY_YIELD prepared_hold(struct sql_context *c, struct prepared *p, bool *current) MUST_CHECK;
/* The same, and replace a stale plan. FEATURE_NOT_SUPPORTED: the result columns, which the client
 * already knows, would change. */
status MAY_YIELD prepared_revalidate(struct sql_context *c, struct prepared *p) MUST_CHECK;

#endif
