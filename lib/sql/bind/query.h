/* lib/sql/bind/query.h: the query tree: a bound statement, like PostgreSQL's Query. It is the
 * binder's output and the planner's input, and describes what a statement means but not how to run
 * it. */
#ifndef LINERA_SQL_BIND_QUERY_H
#define LINERA_SQL_BIND_QUERY_H

#include "sql/bind/effects.h"
#include "sql/bind/expr.h"
#include "sql/catalog/catalog.h"

enum query_kind {
    QUERY_SELECT,
    QUERY_INSERT,
    QUERY_UPDATE,
    QUERY_DELETE,
    QUERY_VALUES,
    QUERY_MERGE
};

/* A range-table entry: something with columns that FROM, INSERT INTO, UPDATE ... names. */
enum table_ref_kind {
    TABLE_REF_RELATION, /* table or virtual table */
    TABLE_REF_SUBQUERY, /* (SELECT ...) AS x, and views after expansion. `query` NULL: the result
                           of query->set_op, tables[0] of such a query, not in FROM */
    TABLE_REF_FUNCTION,
    TABLE_REF_VALUES,
    TABLE_REF_CTE, /* reference to query->ctes (of the query `cte_levels_up` levels out) */
    /* a join's own columns, only for name lookup and printing. The binder substitutes their
     * expressions, so no EXPR_COLUMN references such an entry */
    TABLE_REF_JOIN,
};

struct join_column;
struct rule_desc;     /* catalog/rule.h */
struct record_shape;  /* types/container/record.h */
struct grouping_item; /* grouping_sets.h */
struct row_spool;     /* row_spool.h */
struct search_cycle;  /* search_cycle.h */

/* One of the functions of a FROM item. */
struct function_item {
    size_t                     column_count;
    bool                       unpacks; /* it returns records: their fields are the columns */
    const struct record_shape *defined; /* AS (a int, b text); NULL: not written */
};

struct table_ref {
    enum table_ref_kind      kind;
    const char              *alias; /* its name in this query; never NULL */
    bool                     alias_written;
    size_t                   names_written; /* how many columns, from the first, the alias names */
    size_t                   column_count;
    /* In a view's definition: how many columns the relation had when the definition was stored. */
    size_t                   columns_then;
    const char             **column_names;
    uint32_t                *column_types;
    int32_t                 *column_typmods;
    uint32_t                *column_collations;
    bool                     lateral;
    bool                     is_only;     /* ONLY was written */
    bool                     has_members; /* it includes the table's descendants */
    /* RELATION; an expanded view has both this and `query`. Dropped columns keep their position:
     * column i is attnum i. */
    const struct table_desc *table;
    struct query            *query; /* SUBQUERY */
    /* FUNCTION: EXPR_CALL or EXPR_SET_CALL. RELATION: TABLESAMPLE (func/sample.h), or NULL. */
    struct expr             *function;
    const struct function_item *function_items; /* FUNCTION: one for each function */
    struct row_spool           *row_spool;      /* FUNCTION: what it reads, or NULL */
    bool                several_functions;      /* ROWS FROM: `function` is an EXPR_ROW of them */
    bool                with_ordinality;
    struct expr      ***values; /* VALUES: rows of column_count expressions */
    size_t              value_row_count;
    int                 cte, cte_levels_up;
    const char         *cte_name;       /* CTE: the same pointer as that query's name */
    bool                reads_itself;   /* CTE: in the recursive term of that same query */
    size_t              unlisted_count; /* CTE: the last columns, which * leaves out */
    struct join_column *join_columns;   /* JOIN: column_count of them */
    size_t              merged_count;   /* JOIN: the first ones, which USING or NATURAL merged */
    int                 left, right;    /* JOIN: entries of its inputs */
    bool is_using_alias; /* JOIN ... USING (a) AS x: a name for merged columns of the next entry */
    bool used_for_write; /* the target of INSERT, UPDATE, DELETE, a view of it, or `excluded` */

    /* For relations and views. The binder records what is written or locked, and authorize.h the
     * rest. */
    uint32_t      privileges;        /* that the statement needs: access/acl.h */
    uint8_t      *column_privileges; /* the same by column number; 0: a system column. NULL: none */
    struct expr  *visible;           /* the row security filter; NULL: none */
    bool          is_barrier;        /* a view with security_barrier */
    bool          has_secrets;       /* such a view, and the role does not own it */
    /* For writes through views. */
    bool          is_behind_view; /* the views' conditions read it without SELECT */
    uint32_t      role;           /* whose privileges apply; 0: the query's */
    size_t        barrier_count;
    struct expr **barriers; /* the conditions of barrier views, the outermost first */
};

struct join_column {
    struct expr *expr;        /* its value */
    int16_t      left, right; /* columns of the inputs that it is made of; 0: none */
    bool         differs;     /* merged, and not the same as the column of either input */
};

enum join_kind {
    JOIN_INNER,
    JOIN_LEFT,
    JOIN_RIGHT,
    JOIN_FULL,
    JOIN_CROSS,
    /* planner's: */ JOIN_SEMI,
    JOIN_ANTI
};

/* FROM as a tree. The items of the FROM list become cross joins at the top. */
struct from_node {
    enum { FROM_TABLE, FROM_JOIN } kind;
    int               table; /* FROM_TABLE: position in query->tables */
    enum join_kind    join;  /* FROM_JOIN */
    struct from_node *left, *right;
    struct expr      *on;         /* NULL: none; USING and NATURAL are converted to this */
    int               join_table; /* position of its TABLE_REF_JOIN entry */
};

struct target {
    struct expr *expr;
    const char  *name;       /* output column name */
    bool         hidden;     /* for ORDER BY, GROUP BY, DISTINCT ON only; not returned */
    bool         is_carried; /* added by SEARCH or CYCLE for the next iteration */
    /* Where the value comes from unchanged, for RowDescription: relation OID and column number, or
     * 0. */
    uint32_t     origin_table;
    int16_t      origin_column;
};

struct sort_key {
    int target; /* position in query->targets (or in the arguments, for aggregates) */
    const struct operator_def *op; /* '<' or '>' of the type */
    bool                       descending, nulls_first;
};

enum set_op_kind { SET_OP_UNION, SET_OP_INTERSECT, SET_OP_EXCEPT };

struct set_op {
    enum set_op_kind kind;
    bool             all;
    /* Either an operand query or another set operation on each side. */
    struct set_op   *left_op, *right_op;
    struct query    *left_query, *right_query;
    size_t           column_count;
    uint32_t        *types;
    int32_t         *typmods;
    uint32_t        *collations;
};

enum row_lock {
    ROW_LOCK_NONE,
    ROW_LOCK_KEY_SHARE,
    ROW_LOCK_SHARE,
    ROW_LOCK_NO_KEY_UPDATE,
    ROW_LOCK_UPDATE
};
enum row_lock_wait { LOCK_WAIT_BLOCK, LOCK_WAIT_SKIP, LOCK_WAIT_ERROR };

struct locking_clause {
    int                table; /* position in query->tables */
    enum row_lock      strength;
    enum row_lock_wait wait;
    bool               is_inherited; /* only an enclosing query has the clause */
};

struct cte {
    const char   *name;
    struct query *query; /* NULL once the planner has inlined it */
    int           ref_count;
    int           renewed; /* planner: its subplan + 1, if it reads an outer row; else 0 */
    /* WITH x (a, b): names for the first columns; table_refs have them already. */
    const char  **column_names;
    size_t        column_name_count;
    enum { CTE_DEFAULT, CTE_MATERIALIZED, CTE_NOT_MATERIALIZED } materialize;
    /* WITH RECURSIVE x AS (query UNION [ALL] recursive): the recursive term, which references x
     * once. Both terms are bound one level below the WITH. NULL: not recursive. */
    struct query              *recursive;
    bool                       recursive_all;
    const struct search_cycle *search_cycle; /* NULL: neither clause */
    /* UNION: the expressions, over slots, that are compared instead of the columns. NULL: the
     * columns. */
    struct expr              **distinct_keys;
};

/* INSERT and UPDATE: one assigned column. */
struct assignment {
    int16_t      column; /* attnum of the target table */
    struct expr *value;  /* for INSERT ... SELECT / VALUES: an EXPR_COLUMN of the source; DEFAULT
                            already replaced */
};

/* MATCHED, NOT MATCHED [BY TARGET], and NOT MATCHED BY SOURCE. */
enum merge_match { MERGE_MATCHED, MERGE_ONLY_SOURCE, MERGE_ONLY_TARGET };

enum { MERGE_JOIN_CONDITION, MERGE_HAS_SOURCE }; /* positions in the assignments of a MERGE */

/* One WHEN of MERGE. Its expressions are among the query's assignments, a condition with column
 * 0. */
struct merge_action {
    enum merge_match match;
    enum query_kind  kind;         /* QUERY_SELECT: DO NOTHING */
    int              condition;    /* position in the assignments; -1: none */
    size_t           first, count; /* what it assigns */
};

enum conflict_action { CONFLICT_ERROR, CONFLICT_NOTHING, CONFLICT_UPDATE };

struct on_conflict {
    enum conflict_action action;
    uint32_t             arbiter_count; /* 0: any unique index (DO NOTHING without a target) */
    uint32_t             arbiters[16];  /* OIDs of the unique indexes the target fits */
    struct assignment *sets; /* DO UPDATE: expressions see the target table and `excluded_table` */
    size_t             set_count;
    struct expr       *where;
    bool               names_constraint; /* ON CONSTRAINT was written; for printing a rule */
    bool               lacks_arbiter;    /* no index fits the target: the execution fails */
    int                excluded_table; /* its entry in query->tables: same columns as the target */
    /* ON CONFLICT (parts) WHERE predicate, for printing a rule; no walk visits them. */
    struct expr      **parts, *predicate;
    size_t             part_count;
};

/* Which row must satisfy the condition, or else the statement fails. */
enum row_check_kind {
    ROW_CHECK_INSERT,          /* the new one, also if it meets a conflict */
    ROW_CHECK_UPDATE,          /* the changed one */
    ROW_CHECK_CONFLICT_READ,   /* the conflicting one, before the WHERE of DO UPDATE */
    ROW_CHECK_CONFLICT_UPDATE, /* the same, after that WHERE */
    ROW_CHECK_CONFLICT_VIEW,   /* the conflicting one, which a view must show */
    ROW_CHECK_MERGE_UPDATE,    /* the one that MERGE is about to update */
    ROW_CHECK_MERGE_DELETE,    /* ... or to delete */
    ROW_CHECK_VIEW,            /* any that was written: WITH CHECK OPTION */
};

struct row_check {
    enum row_check_kind kind;
    const char         *name;      /* of the restrictive policy or the view; NULL: neither */
    struct expr        *condition; /* over the target table */
};

struct query_access; /* authorize.h */

struct query {
    enum query_kind    kind;
    struct arena      *arena;
    size_t             table_count;
    struct table_ref **tables;
    struct from_node  *from; /* NULL: no FROM */
    struct expr       *where;
    size_t             target_count;
    struct target     *targets;         /* hidden ones last */
    size_t             target_capacity; /* of `targets`, once the binder has added hidden ones */
    bool               has_aggregates, has_subqueries, has_set_calls, has_windows;
    bool               is_conversion; /* generated to cast the columns of its one subquery */
    size_t             group_count;
    int               *group; /* positions in targets; has_group with none is GROUP BY () */
    /* This many were written. The rest are columns that the query uses and that depend on a grouped
     * primary key. */
    size_t             group_written_count;
    bool               has_group;
    /* GROUP BY as it was written, where it has GROUPING SETS, ROLLUP or CUBE; else NULL. */
    const struct grouping_item *grouping;
    bool                        group_distinct;
    /* 0: rows are grouped once, by all keys. Else for each set, which written keys it has. */
    size_t                      grouping_set_count;
    const bool                 *grouping_sets;
    struct expr                *having;
    bool                        distinct;
    size_t                      distinct_on_count;
    int                        *distinct_on; /* positions in targets */
    size_t                      sort_count;
    struct sort_key            *sort;
    struct expr                *limit, *offset; /* int8 expressions or NULL */
    bool                        limit_with_ties;
    struct set_op
               *set_op; /* then targets describe its result columns as EXPR_COLUMN of tables[0] */
    size_t      cte_count;
    struct cte *ctes;
    bool        with_recursive; /* WITH RECURSIVE was written; for printing */
    size_t      lock_count;
    struct locking_clause *locks;

    /* VALUES (...), (...) is a SELECT of all columns FROM its one TABLE_REF_VALUES. */

    /* INSERT, UPDATE, DELETE */
    int           target_table; /* position in tables */
    struct query *source; /* INSERT: the rows (SELECT, VALUES of several rows); NULL: one row, its
                             values are the assignments' (VALUES of one row, DEFAULT VALUES) */
    size_t        assignment_count;
    /* INSERT: one per live, non-generated column, in order. The values are over the source's
     * columns (EXPR_COLUMN of tables[source_table]), or are constants and defaults. For INSERT and
     * UPDATE, the write path computes generated columns from default_text, after the
     * assignments. */
    struct assignment *assignments;
    int                source_table; /* INSERT: the TABLE_REF_SUBQUERY of `source`, or -1 */
    const char *overriding; /* "SYSTEM" or "USER" VALUE, for printing a rule; NULL: not written */
    struct on_conflict  *on_conflict;
    size_t               returning_count;
    struct target       *returning;
    size_t               row_check_count, row_check_capacity;
    struct row_check    *row_checks;
    /* MERGE: FROM joins the source with the target. */
    size_t               action_count;
    struct merge_action *actions;

    /* Rule actions (rule.h) that run with this statement. The first `rule_actions_before` run
     * before it. */
    size_t                  rule_action_count, rule_actions_before;
    struct query          **rule_actions;
    const struct rule_desc *rule; /* the query represents this rule, to store or print it */
    const char             *channel, *payload; /* the SELECT stands for this NOTIFY of a rule */

    uint32_t role; /* for a subquery extracted from a view: whose privileges apply; else 0 */
    const struct query_access *access; /* of a whole statement, once it is authorized */

    /* Parameters: types by number, from position 0 = $1; decided by the time binding ends. */
    size_t    param_count;
    uint32_t *param_types;
};

/* The clause that separates the query's rows from the table rows that it could lock, or NULL. */
const char *query_lock_obstacle(const struct query *q);

static inline bool query_writes(const struct query *q)
{
    return q->kind != QUERY_SELECT && q->kind != QUERY_VALUES;
}

/* Whether it is SELECT of a single expression, without any other clause. */
static inline bool query_is_one_expression(const struct query *q)
{
    return q->kind == QUERY_SELECT && q->table_count == 0 && q->target_count == 1 &&
           q->cte_count == 0 && q->where == NULL && q->having == NULL && !q->has_aggregates &&
           !q->has_subqueries && !q->has_set_calls && !q->has_windows && !q->has_group &&
           q->limit == NULL && q->offset == NULL;
}

/* An expression that is true for each row of `f`, and null where an outer join has null-extended
 * it. */
struct expr *from_presence(struct arena *a, const struct from_node *f);
/* CASE WHEN present THEN row END. */
struct expr *row_if_present(struct arena *a, struct expr *row, struct expr *present);

/* The error for on_conflict.lacks_arbiter. */
status conflict_lacks_arbiter(void) MUST_CHECK;

/* Pseudo-columns of a table reference. The first is the row's identity (the key of struct
 * table_row). */
enum {
    ROW_KEY_COLUMN = -1,
    ROW_PRESENT_COLUMN = -2, /* of any table: true; null where an outer join found no row */
    TABLE_OID_COLUMN = -4,   /* tableoid of a table with children; else it is a constant */
    ROW_WRITER_COLUMN = -5,  /* xmin; only the primary index has it */
};

#endif
