/* lib/sql/bind/bind_internal.h: the binder's state, name scopes and internal functions. Private to
 * lib/sql/bind. */
#ifndef LINERA_SQL_BIND_BIND_INTERNAL_H
#define LINERA_SQL_BIND_BIND_INTERNAL_H

#include "base/assert.h"
#include "sql/access/acl.h"
#include "sql/bind/bind.h"
#include "sql/bind/walk.h"
#include "sql/types/type.h"

#define NODE(name) PG_QUERY__NODE__NODE_##name

enum {
    BIND_DEPTH_MAX = 3000, /* of nested expressions, queries and joins; the stack is checked too */
    /* CASE x WHEN and BETWEEN bind an operand once per use, which grows exponentially with
     * nesting. */
    BIND_WORK_MAX = 4000000,
    VIEW_DEPTH_MAX = 64,
    TARGETS_MAX = 1664, /* PostgreSQL's MaxTupleAttributeNumber */
    NAME_SIZE_MAX = 64
};

/* The clause that contains an expression. It determines what the expression may contain, and how
 * errors name the place. */
enum clause {
    CLAUSE_OTHER,
    CLAUSE_TARGET,
    CLAUSE_JOIN_ON,
    CLAUSE_FROM_SUBSELECT,
    CLAUSE_FROM_FUNCTION,
    CLAUSE_WHERE,
    CLAUSE_HAVING,
    CLAUSE_FILTER,
    CLAUSE_INSERT,
    CLAUSE_UPDATE,
    CLAUSE_GROUP_BY,
    CLAUSE_ORDER_BY,
    CLAUSE_DISTINCT_ON,
    CLAUSE_WINDOW_PARTITION,
    CLAUSE_WINDOW_ORDER,
    CLAUSE_WINDOW_ROWS,
    CLAUSE_WINDOW_RANGE,
    CLAUSE_WINDOW_GROUPS,
    CLAUSE_LIMIT,
    CLAUSE_OFFSET,
    CLAUSE_RETURNING,
    CLAUSE_VALUES,
    CLAUSE_VALUES_SINGLE, /* the one row of INSERT ... VALUES: sets are allowed */
    CLAUSE_MERGE_WHEN,
    CLAUSE_POLICY,
    CLAUSE_CALL,
    CLAUSE_CHECK,
    CLAUSE_DEFAULT,
    CLAUSE_INDEX_EXPRESSION,
    CLAUSE_INDEX_PREDICATE,
    CLAUSE_GENERATED,
    CLAUSE_PARTITION_KEY,
    CLAUSE_PARTITION_BOUND,
    CLAUSE_PUBLICATION,
    CLAUSE_COUNT
};

struct scope;

/* One statement's binding. */
struct binder {
    struct sql_context *c;
    struct arena       *a;
    slice               text;
    struct bind_params *params; /* NULL: none allowed */
    size_t              param_capacity;
    int                 depth, work;
    int                 view_depth;
    size_t repeats; /* how often enclosing IN and BETWEEN bind the current expression; 0: once */
    bool   leaves_views;                /* do not expand views */
    bool   collates;                    /* COLLATE was written somewhere */
    bool   is_stored;                   /* the text is a stored expression */
    bool   converts_by_text;            /* an assignment without a cast converts through text */
    struct bind_variables   *variables; /* of the enclosing routine, or NULL */
    const struct table_desc *view;      /* whose definition is being bound, or NULL */
    const struct binder     *outer;     /* the binder of the query that reads that view */
    const struct scope *rule_scope;  /* the enclosing scope with OLD and NEW; NULL outside a rule */
    int                 rule_passes; /* how many views with rules to write through */
    bool                takes_no_locks; /* look up a view's relations without locking them */
    /* Relations that use the names from when the view was created, until its definition is
     * bound. */
    struct table_ref  **old_names;
    size_t              old_name_count, old_name_capacity;
};

/* One name in FROM that expressions may use (PostgreSQL's namespace item). */
struct scope_item {
    int  table; /* position in query->tables */
    bool name_visible, columns_visible;
    bool lateral_only;            /* in a FROM list that is being bound: visible only to LATERAL */
    bool lateral_ok;              /* false: on the wrong side of an outer join for LATERAL */
    bool nullable;                /* an outer join may make its columns null */
    const struct from_node *join; /* of a join's own entry; else NULL */
};

/* One query level while it is being bound. */
struct scope {
    struct scope      *parent; /* the enclosing query; NULL at the top */
    struct binder     *b;
    struct query      *q;
    struct scope_item *items;
    size_t             item_count, item_capacity, table_capacity;
    size_t first_unique; /* earlier items are outside an aliased join, so their names may repeat */
    enum clause clause;
    bool        lateral_active; /* binding a LATERAL item: the lateral_only ones are visible */
    bool        in_aggregate;
    const PgQuery__SelectStmt *select;       /* for its WINDOW clause; NULL: another statement */
    bool                       keep_unknown; /* the parent decides the type of untyped literals */
    int                        visible_ctes; /* of q->ctes: those written so far */
    int recursing_cte; /* position + 1 of the one whose recursive term is being bound; 0: none */
    const PgQuery__WithClause *with; /* NULL for WITH RECURSIVE, which allows forward references */
    const struct table_desc   *target_desc; /* of INSERT, UPDATE, DELETE */
    int      named_table;  /* the entry that the statement names: the target, or a view over it */
    unsigned merge_events; /* of MERGE: the trigger events of its actions */
    size_t   step_count;
    struct view_step *steps; /* view_write.c: the views from there to the target */
};

#define LEVEL_DOWN(b) TRY_RETURN(binder_enter(b))
#define LEVEL_UP(b)   ((b)->depth--)

/* ---- bind.c ---- */
status        binder_enter(struct binder *b) MUST_CHECK;
struct scope *scope_new(struct binder *b, struct scope *parent, enum query_kind kind);
/* Add the position of `location` to `st`. */
status        binder_at(struct binder *b, int location, status st) MUST_CHECK;
status        binder_unsupported(struct binder *b, int location, const char *feature) MUST_CHECK;
const char   *clause_name(enum clause c);           /* "WHERE" */
const char   *clause_aggregate_name(enum clause c); /* "check constraints" */
const char   *clause_subquery_name(enum clause c);  /* NULL where subqueries are allowed */
bool          clause_allows_aggregates(enum clause c);
bool          clause_allows_sets(enum clause c);
bool          clause_allows_columns(enum clause c);
const char   *node_string(const PgQuery__Node *n); /* of a String node; "" otherwise */
int           node_location(const PgQuery__Node *n);
const char   *names_join(struct arena *a, PgQuery__Node *const *names, size_t count);
status        bind_query_node(struct binder *b, struct scope *parent, const PgQuery__Node *node,
                              bool keep_unknown, enum clause clause, struct query **out) MUST_CHECK;

/* ---- scope.c: names to columns ---- */
status scope_add_item(struct scope *s, int table) MUST_CHECK;
/* The same without the check for a duplicate name. Using such a name is then the error. */
void   scope_push_item(struct scope *s, int table);
int    scope_add_table(struct scope *s, struct table_ref *t);
status scope_column_ref(struct scope *s, const PgQuery__ColumnRef *r, struct expr **out) MUST_CHECK;
/* Look up an unqualified name among the columns of this level only. *out is NULL if there is
 * none. */
status scope_local_column(struct scope *s, const char *name, int location, struct expr **out)
    MUST_CHECK;
/* Column `column` (from 1) of an item, `levels` queries out. */
struct expr *scope_item_column(struct scope *s, const struct scope_item *item, int column,
                               int levels, int location);
/* Find the item with that name (`schema` may be NULL), and how many levels out it is. *out is NULL
 * if there is none. */
status       scope_find_item(struct scope *s, const char *schema, const char *name, int location,
                             struct scope_item **out, struct scope **at, int *levels) MUST_CHECK;
status scope_missing_table(struct scope *s, const char *schema, const char *name, int location)
    MUST_CHECK;
void   scope_end_lateral(struct scope *s);
size_t levenshtein_limited(const char *a, const char *b, size_t limit);

/* ---- from.c ---- */
status bind_from(struct scope *s, PgQuery__Node *const *items, size_t count) MUST_CHECK;
/* Bind the definition of b->view. */
status bind_view_query(struct binder *b, struct query **out) MUST_CHECK;
/* The same for a view that `s` reads. */
status expand_view(struct scope *s, const struct table_desc *d, struct query **out) MUST_CHECK;
status bind_target_relation(struct scope *s, const PgQuery__RangeVar *r) MUST_CHECK;
/* The columns have no names and types yet. */
struct table_ref *table_ref_new(struct binder *b, enum table_ref_kind kind, const char *alias,
                                size_t columns);
/* Add an entry to the query, and its name to the scope. */
status add_to_from(struct scope *s, struct table_ref *t, struct from_node **out) MUST_CHECK;
struct table_ref *table_ref_of_relation(struct binder *b, const struct table_desc *t,
                                        const char *alias, bool alias_written);
struct table_ref *table_ref_of_query(struct binder *b, struct query *q, const char *alias);
/* The statement needs `privilege` on a column (0: a system column) of the relation or view. */
void table_ref_need(struct arena *a, struct table_ref *t, int column, uint32_t privilege);
/* An expression reads a column (0: all) of it. */
void table_ref_read(struct arena *a, struct table_ref *t, int column);

/* In a view's stored definition, a list of column aliases may start with this prefix and a number:
 * how many aliases the user wrote. The others only disambiguate columns. */
#define NAMES_WRITTEN "........written."

/* ---- with.c ---- */
status bind_with(struct scope *s, const PgQuery__WithClause *w) MUST_CHECK;

/* ---- search_cycle.c: these do nothing for a WITH query without SEARCH and CYCLE ---- */
/* After the non-recursive term is bound and named: add the clauses' columns to it. */
status search_cycle_begin(struct scope *s, const PgQuery__CommonTableExpr *c, struct cte *cte)
    MUST_CHECK;
/* The same for the recursive term. */
status search_cycle_end(struct scope *s, struct cte *cte) MUST_CHECK;

/* ---- from_function.c, sample.c ---- */
status bind_range_function(struct scope *s, const PgQuery__RangeFunction *r, struct from_node **out)
    MUST_CHECK;
/* Add XMLTABLE or JSON_TABLE, whose syntax lists its columns, to FROM. */
status add_table_function(struct scope *s, struct expr *call, const struct record_shape *shape,
                          const PgQuery__Alias *alias, struct from_node **out) MUST_CHECK;
status bind_table_sample(struct scope *s, const PgQuery__RangeTableSample *n,
                         struct from_node **out) MUST_CHECK;

/* ---- recursion.c ---- */
/* Determine the order in which to bind the queries of a WITH RECURSIVE, and which of them (by
 * written position) are recursive. 0A000, 42P19: the recursion is invalid. */
status order_recursive_with(struct scope *s, const PgQuery__WithClause *w, int *order,
                            bool *recursive) MUST_CHECK;

/* ---- join.c ---- */
status bind_join(struct scope *s, const PgQuery__JoinExpr *j, struct from_node **out) MUST_CHECK;
status bind_from_item(struct scope *s, const PgQuery__Node *n, struct from_node **out) MUST_CHECK;
status apply_alias(struct binder *b, struct table_ref *t, const PgQuery__Alias *alias) MUST_CHECK;

/* ---- select.c, setop.c, clause.c ---- */
status bind_select(struct scope *s, const PgQuery__SelectStmt *n) MUST_CHECK;
/* Bind a CTE's recursive term, and coerce its columns to the types of the CTE's query. */
status bind_recursive_term(struct scope *s, const PgQuery__SelectStmt *n, struct cte *cte)
    MUST_CHECK;
/* Wrap `q` in a new query, one level below `s`, that reads `q` and has no targets yet. The wrapper
 * is not printed. */
status enclose_query(struct scope *s, struct query *q, struct scope **out) MUST_CHECK;
status bind_set_operation(struct scope *s, const PgQuery__SelectStmt *n) MUST_CHECK;
status bind_values(struct scope *s, const PgQuery__SelectStmt *n) MUST_CHECK;
status bind_target_list(struct scope *s, PgQuery__Node *const *nodes, size_t count,
                        enum clause clause, struct target **out, size_t *out_count) MUST_CHECK;
bool   is_star(const PgQuery__Node *n); /* * or t.* */
void   resolve_unknown_targets(struct scope *s, struct target *targets, size_t count);
int    query_add_target(struct scope *s, struct expr *e, const char *name, bool hidden);
status bind_sort_clause(struct scope *s, PgQuery__Node *const *nodes, size_t count) MUST_CHECK;
/* One key of GROUP BY, as a position in the targets. */
status bind_group_key(struct scope *s, const PgQuery__Node *n, int *out) MUST_CHECK;
status bind_distinct(struct scope *s, const PgQuery__SelectStmt *n) MUST_CHECK;
status bind_limit(struct scope *s, const PgQuery__SelectStmt *n) MUST_CHECK;
status bind_locking(struct scope *s, PgQuery__Node *const *nodes, size_t count) MUST_CHECK;
status sort_key_for(struct scope *s, const PgQuery__SortBy *by, int target, struct expr *e,
                    struct sort_key *out) MUST_CHECK;
status bind_where(struct scope *s, const PgQuery__Node *n, enum clause clause, struct expr **out)
    MUST_CHECK;
/* ---- collation_conflicts.c ---- */
/* 42P21, 42P22: the query compares or sorts values with conflicting collations. */
status check_collations(struct scope *s) MUST_CHECK;
/* The same for ORDER BY of a set operation. */
status check_sort_collations(struct scope *s) MUST_CHECK;
/* The collation of a column made of these expressions. *out is unchanged if that is the default of
 * its type. It is 0 if the collations conflict and `may_lack` is set. */
status common_collation(struct binder *b, struct expr *const *list, size_t count, bool may_lack,
                        uint32_t *out) MUST_CHECK;

/* ---- grouping_sets.c, group.c ---- */
status bind_group_clause(struct scope *s, const PgQuery__SelectStmt *n) MUST_CHECK;
status bind_grouping_call(struct scope *s, const PgQuery__GroupingFunc *n, struct expr **out)
    MUST_CHECK;
status check_grouping(struct scope *s) MUST_CHECK;

/* ---- modify.c, insert.c, conflict.c ---- */
status bind_insert(struct scope *s, const PgQuery__Node *node) MUST_CHECK;
status bind_update(struct scope *s, const PgQuery__UpdateStmt *n) MUST_CHECK;
status bind_delete(struct scope *s, const PgQuery__DeleteStmt *n) MUST_CHECK;
status bind_merge(struct scope *s, const PgQuery__MergeStmt *n) MUST_CHECK;
status bind_merge_action(struct scope *s, int location, struct expr **out) MUST_CHECK;
/* The assignments of WHEN NOT MATCHED THEN INSERT, one for each column. */
status bind_merge_insert(struct scope *s, const PgQuery__MergeWhenClause *n,
                         struct assignment **out, size_t *out_count) MUST_CHECK;
status bind_on_conflict(struct scope *s, const PgQuery__OnConflictClause *n) MUST_CHECK;
status bind_returning(struct scope *s, PgQuery__Node *const *nodes, size_t count) MUST_CHECK;
status bind_set_list(struct scope *s, PgQuery__Node *const *nodes, size_t count,
                     struct assignment **out, size_t *out_count) MUST_CHECK;
void   query_add_row_check(struct query *q, const struct row_check *check);
/* The column's default, or a null; identity columns take the next value of their sequence. */
status bind_column_default(struct scope *s, const struct table_desc *t,
                           const struct column_desc *column, struct expr **out) MUST_CHECK;
/* The same for a column of the target. The default of a view over it takes precedence. */
status bind_target_default(struct scope *s, const struct column_desc *column, struct expr **out)
    MUST_CHECK;
/* Coerce a value to the column that it is assigned to. DATATYPE_MISMATCH (42804): no cast
 * exists. */
status bind_assigned_value(struct scope *s, const struct column_desc *column, struct expr *e,
                           struct expr **out) MUST_CHECK;
status check_assignable(struct scope *s, const struct column_desc *column, const struct expr *value,
                        bool is_default, const char *verb, bool override_system, int location)
    MUST_CHECK;
/* The kind of identity that a column of the target has, or shares with its partitioned table. */
char target_identity(const struct scope *s, const struct column_desc *column);

/* ---- view_write.c: these do nothing unless the statement's target is a view ---- */
/* Follow views from *t to the table that they read. */
status      view_chain_find(struct scope *s, const struct table_desc **t) MUST_CHECK;
/* After the table has its entry: add the entries of the views, and set s->named_table. */
void        view_chain_enter(struct scope *s);
/* Rewrite an expression over s->named_table into one over the target. */
status      view_chain_expr(struct scope *s, struct expr **e) MUST_CHECK;
/* The same for the whole bound statement. Also adds the views' conditions. */
status      view_chain_leave(struct scope *s) MUST_CHECK;
/* The default that the first `step_count` views give the target's column; NULL: none. */
const char *view_chain_default(const struct scope *s, size_t step_count, int16_t column);
/* A column of s->named_table is assigned: record the privilege, and map it to the target's
 * column. */
status      target_column(struct scope *s, const struct column_desc **column, uint32_t privilege)
    MUST_CHECK;

/* ---- bind_expr.c and neighbours: expressions ---- */
status bind_expr(struct scope *s, const PgQuery__Node *n, struct expr **out) MUST_CHECK;
/* Bind in the given clause, then restore the scope's current clause. */
status bind_expr_in(struct scope *s, const PgQuery__Node *n, enum clause clause, struct expr **out)
    MUST_CHECK;
status bind_exprs(struct scope *s, PgQuery__Node *const *nodes, size_t count, struct expr ***out)
    MUST_CHECK;
/* The entries of ROW() or VALUES, where t.* stands for the columns of t. */
status bind_row_entries(struct scope *s, PgQuery__Node *const *nodes, size_t count,
                        struct expr ***out, size_t *out_count) MUST_CHECK;
status bind_a_expr(struct scope *s, const PgQuery__AExpr *n, struct expr **out) MUST_CHECK;
status bind_row_comparison(struct scope *s, const char *op, struct expr **left, size_t left_count,
                           struct expr **right, size_t right_count, int location, struct expr **out)
    MUST_CHECK;
/* SYNTAX_ERROR unless a subquery has as many columns as the row that it is compared with. */
status check_subquery_width(struct binder *b, size_t columns, size_t wanted, int location)
    MUST_CHECK;
/* Bind the comparison `n` of an already bound row with a subquery. */
status bind_row_subquery(struct scope *s, const PgQuery__AExpr *n, const char *op, struct expr *row,
                         struct expr **out) MUST_CHECK;
status bind_sub_link(struct scope *s, const PgQuery__SubLink *n, struct expr **out) MUST_CHECK;
/* Bind column `column` (from 0) of a single-row subquery as a separate scalar subquery, for (a, b)
 * = (SELECT ...). *count is its number of columns. */
status bind_subquery_column(struct scope *s, const PgQuery__Node *select, size_t column,
                            size_t *count, struct expr **out) MUST_CHECK;
status bind_func_call(struct scope *s, const PgQuery__FuncCall *n, struct expr **out) MUST_CHECK;
status bind_sql_value_function(struct scope *s, const PgQuery__SQLValueFunction *n,
                               struct expr **out) MUST_CHECK;
status bind_case(struct scope *s, const PgQuery__CaseExpr *n, struct expr **out) MUST_CHECK;
status bind_array(struct scope *s, const PgQuery__AArrayExpr *n, uint32_t array_type,
                  int32_t typmod, struct expr **out) MUST_CHECK;
status bind_type_cast(struct scope *s, const PgQuery__TypeCast *n, struct expr **out) MUST_CHECK;
/* window.c: `w` has its function and arguments; add FILTER and OVER. */
status bind_window_call(struct scope *s, const PgQuery__FuncCall *n, struct expr *w) MUST_CHECK;
status bind_window_clause(struct scope *s) MUST_CHECK;
status bind_indirection(struct scope *s, const PgQuery__AIndirection *n, struct expr **out)
    MUST_CHECK;

/* ---- oper.c, func.c: overload resolution ---- */
status bind_operator(struct scope *s, const char *schema, const char *name, struct expr *left,
                     struct expr *right, int location, struct expr **out) MUST_CHECK;
/* The equality operator of a type, or an error that names the type. */
status operator_equality(struct binder *b, uint32_t type, int location,
                         const struct operator_def **out) MUST_CHECK;
status operator_apply(struct scope *s, const struct operator_def *op, struct expr *left,
                      struct expr *right, int location, struct expr **out) MUST_CHECK;
/* Bind a call of a known function, and coerce the arguments. */
status bind_call(struct scope *s, const char *name, struct expr **args, size_t count, int location,
                 struct expr **out) MUST_CHECK;

/* aggregate_call.c: find the query level that computes an EXPR_AGGREGATE. 42803: no level may. */
status place_aggregate(struct scope *s, struct expr *e) MUST_CHECK;

/* A candidate function or operator, with its argument types in the order of the call. */
struct candidate {
    const void     *what;
    const uint32_t *types; /* arg_count of them */
};
/* PostgreSQL 15 section 10.3, step 4: the best candidate, or NULL. Reorders `candidates`. */
const struct candidate *candidate_select(struct binder *b, struct candidate *candidates,
                                         size_t count, const uint32_t *types, size_t arg_count);
/* Keep the candidates to whose types the arguments can be implicitly cast. Returns their number. */
size_t candidate_filter(struct binder *b, struct candidate *candidates, size_t count,
                        const uint32_t *types, size_t arg_count);

/* ---- coerce.c ---- */
enum coercion { COERCION_NONE, COERCION_RELABEL, COERCION_FUNCTION, COERCION_ARRAY, COERCION_IO };
/* Here and in overload resolution, the binder is only needed to find user-defined casts. NULL
 * ignores them. */
enum coercion coercion_find(struct binder *b, uint32_t target, uint32_t source,
                            enum cast_context context, const struct cast_def **def);
bool          can_coerce(struct binder *b, size_t count, const uint32_t *from, const uint32_t *to,
                         enum cast_context context);
/* Coerce `e` to `type`; can_coerce() must have returned true. Literals of unknown type are parsed
 * here. */
status        coerce_type(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                          enum cast_context context, bool implicit, int location, struct expr **out)
    MUST_CHECK;
/* Like coerce_type(), and apply the typmod. *out is NULL if no cast exists. */
status coerce_to_target(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                        enum cast_context context, bool implicit, int location, struct expr **out)
    MUST_CHECK;
status coerce_to_boolean(struct binder *b, struct expr *e, const char *construct, struct expr **out)
    MUST_CHECK;
status coerce_to_specific(struct binder *b, struct expr *e, uint32_t type, const char *construct,
                          struct expr **out) MUST_CHECK;
/* The common type of section 10.5. `context` names the construct in errors; if it is NULL, a
 * mismatch sets *out to 0 instead. `which` (may be NULL) receives an expression of that type. */
status select_common_type(struct binder *b, struct expr *const *exprs, size_t count,
                          const char *context, const struct expr **which, uint32_t *out) MUST_CHECK;
/* Can all of them become `type` implicitly? */
bool   verify_common_type(struct binder *b, uint32_t type, struct expr *const *exprs, size_t count);
int32_t     select_common_typmod(struct expr *const *exprs, size_t count, uint32_t type);
status      coerce_to_common(struct binder *b, struct expr *e, uint32_t type, const char *context,
                             struct expr **out) MUST_CHECK;
status      coerce_list_to_common(struct binder *b, struct expr **exprs, size_t count,
                                  const char *context, uint32_t *type) MUST_CHECK;
char        type_category(uint32_t type);
bool        type_is_preferred(char category, uint32_t type);
bool        type_is_polymorphic(uint32_t type);
const char *type_text(struct binder *b, uint32_t type); /* format_type_be() */

/* ---- polymorphic.c ---- */
bool   polymorphic_consistent(struct binder *b, const uint32_t *actual, const uint32_t *declared,
                              size_t count);
/* Replace the polymorphic types in `declared` and *result with those that the actual types
 * imply. */
status polymorphic_resolve(struct binder *b, const uint32_t *actual, uint32_t *declared,
                           size_t count, uint32_t *result) MUST_CHECK;

/* ---- params.c ---- */
status bind_param_ref(struct scope *s, const PgQuery__ParamRef *r, struct expr **out) MUST_CHECK;
status param_decide(struct binder *b, struct expr *param, uint32_t type, int32_t typmod) MUST_CHECK;
status params_check(struct binder *b) MUST_CHECK;

/* ---- typename.c ---- */
status bind_type(struct binder *b, const PgQuery__TypeName *n, uint32_t *type, int32_t *typmod)
    MUST_CHECK;
status bind_collation(struct binder *b, PgQuery__Node *const *names, size_t count, int location,
                      uint32_t *out) MUST_CHECK;

/* ---- rule.c, rule_action.c, rule_apply.c ---- */
/* `view_passes`: through how many views with rules its actions write. */
status bind_stored_rule(const struct binder *outer, const struct table_desc *t,
                        const struct rule_desc *r, int view_passes, struct scope **out) MUST_CHECK;
/* Call for each statement in a rule's definition, once it is bound. */
status rule_finish_statement(struct binder *b, const PgQuery__Node *n, struct query *q) MUST_CHECK;
bool   query_reads_level(struct query *q, int levels);
bool   join_conditions_read_level(const struct from_node *f, int levels);
/* Turn an action into a separate statement. This removes it from the bound rule. */
status rule_action(struct scope *rule, size_t position, const struct query *fired_by,
                   struct query **out) MUST_CHECK;
/* Make `q` skip the rows that satisfy the rule's condition. */
status rule_exclude_rows(const struct scope *rule, struct query *q) MUST_CHECK;
/* A query that does nothing, but needs the privileges of the one that it replaces. */
struct query *rule_nothing(struct binder *b, const struct query *replaced);
/* Whether the view stays the statement's target, because its rules handle the write. */
bool          rules_take_over(const struct scope *s, const struct table_desc *view);
/* Rewrite the statement by the rules of its targets. */
status        apply_rules(struct binder *b, const PgQuery__Node *node, struct query **statement)
    MUST_CHECK;
/* from.c: while a stored definition is bound, columns have the names that they had when it was
 * stored. */
void use_old_names(struct binder *b, const PgQuery__RangeVar *r, struct table_ref *t);
void use_current_names(struct binder *b);

/* ---- walk.c ---- */
/* `e` reads the only table of its query. Make it read entry `table` of another query. */
void         expr_move_to_table(struct expr *e, int table);
/* A copy of `e` for use `by` query levels deeper. */
struct expr *expr_shift_levels(struct arena *a, const struct expr *e, int by);
/* Whether it references a column of the query `levels` out (0: this one), including in
 * subqueries. */
bool         expr_has_columns(struct expr *e, int levels);
/* Whether a subquery in it reads a WITH query of this level, or of one less than `levels` out. */
bool         expr_reads_cte_within(struct expr *e, int levels);
bool         expr_contains(struct expr *e, enum expr_kind kind);
struct expr *expr_find(struct expr *e, enum expr_kind kind); /* the first such part; NULL: none */
/* The expression as written, without the implicit casts around it. */
const struct expr *expr_without_implicit(const struct expr *e);
bool               expr_is_collate(const struct expr *e); /* x COLLATE y */

#endif
