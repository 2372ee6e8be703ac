/* lib/sql/plan/planner_internal.h: the planner's state; for sql/plan only.
 *
 * There is one struct level per query level. A level is planned in these steps: rewrite (rewrite.c,
 * sublink.c), prepare expressions (simplify.c, subquery.c), place conditions (quals.c), plan scans
 * (paths.c), joins (joins.c), and then grouping, order and limit (upper.c). When the whole tree is
 * built, resolve.c turns column references into slots.
 *
 * A *path* is a candidate plan node, as in PostgreSQL. A *guard* is a security condition, from a
 * policy or a security barrier view. */
#ifndef LINERA_SQL_PLAN_PLANNER_INTERNAL_H
#define LINERA_SQL_PLAN_PLANNER_INTERNAL_H

#include "sql/bind/walk.h"
#include "sql/catalog/statistics.h"
#include "sql/plan/node.h"

enum { RELS_MAX = 64 }; /* relations of one level: a bit each */

enum { GUARD_POLICY = 1, GUARD_NONE = UINT8_MAX }; /* the first and the last rank: expr.guard */

struct exprs { /* a growing list; as conditions, an implicit AND */
    size_t        count, capacity;
    struct expr **items;
};

struct path_key {
    struct expr *expr;
    bool         descending, nulls_first;
};

struct path_keys {
    size_t           count;
    struct path_key *keys;
};

/* The rows that a consumer will read: demand.h. */
struct demand {
    struct path_keys order;
    double           rows;     /* the first ones, including the offset; 0: all */
    double           offset;   /* of those, the number that it discards */
    bool             may_skip; /* discarded rows need no values */
};

/* The join tree, with each condition in its place. */
struct join_node {
    enum { JN_REL, JN_GROUP, JN_JOIN } kind;
    uint64_t           rels;
    int                rel;   /* JN_REL */
    size_t             count; /* JN_GROUP: inner-joined items */
    struct join_node **items;
    enum join_kind     join; /* JN_JOIN: LEFT, FULL, SEMI, ANTI */
    struct join_node  *left, *right;
    struct exprs       on;    /* JN_JOIN */
    struct exprs       quals; /* above the join, or of the group */
};

struct level;
struct request;

/* A condition on one relation that an OR over several relations implies. Its selectivity must not
 * be counted again for the OR. */
struct implied {
    const struct expr *from;
    struct expr       *what;
};

/* A value that an inner level or a parameterised scan takes from an outer row. */
struct outer_value {
    struct level *owner;
    struct expr  *expr; /* in the owner's terms */
};

struct lateral_arg {
    int          slot;
    struct expr *expr;
};

struct rel {
    int                            table;
    struct table_ref              *ref;
    struct request                *request; /* to its subquery; or NULL */
    const struct table_layout     *layout;  /* stored tables */
    struct exprs                   quals;
    struct exprs                   guards; /* those of the quals that hide rows */
    double                         rows, raw_rows;
    const struct table_statistics *stats; /* NULL: never analyzed */
    size_t                         lateral_count;
    struct lateral_arg            *lateral;
    uint64_t                       lateral_rels;
    struct plan_node              *subquery;  /* planned FROM subquery */
    struct query                  *unplanned; /* a copy of it for join/parameterized.c; or NULL */
    bool                           is_cacheable; /* `subquery`: as in plan_node.subquery */
    bool                          *needed;       /* by column - 1: more than `quals` reads it */
    const struct table_desc       *sample;       /* one of its members: inherit.c */
    double                         member_count;
};

struct level {
    struct planner  *p;
    struct level    *parent;
    struct query    *q;
    struct request  *asked;  /* of this level by its parent; or NULL */
    struct request  *asking; /* of the inner level that is planned next */
    struct demand    result; /* on the rows that the level returns */
    int              depth;
    size_t           rel_count;
    struct rel       rels[RELS_MAX];
    int              pulled_depth; /* by how much pulled up subqueries may have deepened it */
    int             *rel_of_table; /* by position in q->tables; -1: none */
    size_t           used_count, used_capacity;
    int             *used;               /* outer values that this level or its inner ones read */
    struct subplan **cte_plans;          /* by position in q->ctes; NULL: inlined */
    size_t           round_scans_before; /* the planner's count when this level was begun */
    int          cte_recursing; /* position + 1 of the one whose recursive term is being planned */
    struct exprs extra;         /* outputs needed in addition to the targets */
    struct exprs bound;         /* expressions that equal a constant in every row */
    struct exprs extremes;      /* its aggregates, if all are min() or max() of its only relation */
    struct exprs merge_exprs;   /* sides of equalities that joins could merge by */
    struct eq_classes    *equals; /* what is equal in every row of the level; NULL: nothing */
    size_t                implied_count, implied_capacity;
    struct implied       *implied;
    struct parameterized *parameterized; /* join/parameterized.c */
    struct trial         *trials;        /* eval_selectivity.c */
    struct path_keys      wanted;        /* the order that the top prefers */
    double                wanted_rows;   /* how many rows the top will take; 0: all */
    struct expr *nearest;     /* wanted.keys[0], if a vector index may approximate that order */
    int          oid_slot;    /* plan_modify.oid_slot */
    int          key_slot;    /* plan_modify.key_slot */
    int          writer_slot; /* plan_modify.writer_slot */
    bool         sorts_top;   /* the final sort will know wanted_rows, and can stop early */
    bool         keeps_expressions; /* simplify() changes nothing */
};

struct planner {
    struct sql_context *c;
    struct arena       *a;
    struct plan        *plan;
    struct level       *level; /* the one being planned */
    size_t              outer_count, outer_capacity;
    struct outer_value *outer;
    size_t              subplan_capacity, table_capacity, estimate_capacity;
    size_t              copied_nodes;    /* budget.c */
    size_t              replanned_nodes; /* budget.c */
    size_t              checked_nodes;   /* check.c */
    size_t              round_scans;    /* scans whose rows change with each round of a recursion */
    const struct plan_values *values;   /* of the parameters; NULL: not known */
    struct known_search      *searches; /* inverted_search.c */
    int                       secret_depth; /* > 0 inside a policy, or a view that hides rows */
    unsigned                  yield_checks;
    uint64_t                  yielded_us; /* monotonic time of the last yield; 0: none yet */
};

/* The candidate paths for one set of relations. */
struct path_set {
    uint64_t           rels;
    double             rows;
    size_t             count, capacity;
    struct plan_node **paths; /* none dominates another */
};

/* By total cost. The set is not empty. */
struct plan_node *path_cheapest(const struct path_set *s);

/* ---- lists and walks (walk.c) ---- */
void exprs_add(struct arena *a, struct exprs *l, struct expr *e);
void exprs_add_all(struct arena *a, struct exprs *l, const struct exprs *more);
void exprs_add_new(struct arena *a, struct exprs *l, struct expr *e); /* unless equal to one */
bool exprs_have(const struct exprs *l, const struct expr *e);
/* Split AND into its parts. */
void exprs_add_conjuncts(struct arena *a, struct exprs *l, struct expr *e);
/* NULL, the one, or an AND of all. */
struct expr *exprs_and(struct arena *a, const struct exprs *l);
struct expr *expr_and(struct arena *a, struct expr *x, struct expr *y); /* either may be NULL */
struct expr *operator_call(struct arena *a, const struct operator_def *op, struct expr *left,
                           struct expr *right); /* of a Boolean operator */
struct expr *expr_column(struct arena *a, const struct table_ref *ref, int table, int16_t column);

bool from_has_table(const struct from_node *f, int table); /* `f` may be NULL */

/* As expr_walk_children(), but it also visits the arguments passed to subqueries. */
bool plan_walk_children(struct expr *e, bool (*visit)(struct expr **child, void *ctx), void *ctx);
/* A copy that can be changed. Subqueries that have a plan share it and their query. */
struct expr *plan_copy_expr(struct arena *a, const struct expr *e);

/* Replace columns and aggregates everywhere in a query, by walk_query(). `fn` gets each one with
 * its query depth below `q`. Replacements are not walked. */
typedef struct expr *map_fn(struct expr *e, int depth, void *ctx);
void                 query_map_columns(struct query *q, int depth, map_fn *fn, void *ctx);
struct expr         *expr_map_columns(struct expr *e, int depth, map_fn *fn, void *ctx);

uint64_t     expr_rels(const struct level *lv, struct expr *e);
bool         expr_has_kind(struct expr *e, enum expr_kind kind);
/* The value does not depend on rows of this level: constants, parameters, outer values. */
bool         expr_is_fixed(const struct level *lv, struct expr *e);
/* expr_uncast() for the value alone. Its equality and order may be different. */
struct expr *expr_strip(struct expr *e);
/* False if the relabelling changes which values are equal, as from text to citext or character. */
bool         strip_keeps_equality(struct expr *e);

/* Yield if planning has run for some milliseconds, and check for cancellation. Call it in every
 * loop whose length depends on the query. MAY_YIELD. */
status plan_yield(struct planner *p) MUST_CHECK;

/* ---- steps ---- */
struct level *level_new(struct planner *p, struct level *parent, struct query *q);
/* Plan one query; the node's outputs are its targets, hidden ones included. */
status        plan_level(struct level *lv, struct plan_node **out) MUST_CHECK;

/* The paths for FROM and WHERE of a level, with its targets prepared: the input of UPDATE and
 * DELETE. */
status plan_level_from(struct level *lv, struct path_set *out) MUST_CHECK;

/* rewrite.c */
status rewrite_query(struct level *lv) MUST_CHECK;
/* sublink.c: EXISTS, IN and their negations in WHERE to joins. */
status rewrite_sublinks(struct level *lv) MUST_CHECK;
/* Turn an EXISTS in any other place into an IN, if that can be hashed and no index helps. */
void   exists_to_any(struct level *lv, struct expr *e);
/* Whether FROM, as opposed to WHERE and the targets, refers to an enclosing query. */
bool   from_is_correlated(struct query *q);
/* Whether the query has no clauses besides its targets, FROM and WHERE. */
bool   query_has_simple_clauses(const struct query *q);
/* Whether the query can be replaced by its FROM and WHERE. */
bool   query_is_simple(const struct query *q);
/* Append the tables of `sub` to the level's query, and renumber its columns. Returns the offset. */
int    query_adopt_tables(struct level *lv, struct query *sub);
/* Append a subquery to the tables of the level's query, and return its position. */
int    add_subquery_table(struct level *lv, struct query *sub, const char *alias);
/* Whether `e` is a column of one of the query's tables, and an index begins with it. */
bool   has_index_on(const struct query *q, struct expr *e);

/* late_fetch.c: with a large OFFSET, find the keys of the page first. */
void fetch_page_late(struct level *lv);

/* unused_columns.c: make FROM subqueries return nulls for the columns that the level does not
 * read. */
status drop_unread_columns(struct level *lv) MUST_CHECK;
/* unused_joins.c: remove LEFT JOINs whose right side matches at most once, and is not read. */
status drop_unread_joins(struct level *lv) MUST_CHECK;

/* budget.c: charge the rewrite budget for replacing the columns of the subquery `table` by its
 * expressions, in `within` or, if that is NULL, in the whole level. False: the plan would grow too
 * much. */
bool afford_copies(struct level *lv, int table, struct expr *within);
/* Charge the planning budget for one more copy of a subquery, or one more join search among `rels`.
 * False: planning would take too long. */
bool afford_query_copy(struct planner *p, struct query *q);
bool afford_join_search(struct planner *p, uint64_t rels);

/* whole_row.c */
/* The expression for a whole-row reference (column 0) to one of q's tables. */
struct expr *whole_row_expr(struct arena *a, const struct query *q, const struct expr *e);

/* simplify.c */
status        simplify(struct level *lv, struct expr **e) MUST_CHECK;
bool          is_const_bool(const struct expr *e, bool value);
/* subquery.c: outer columns to EXPR_OUTER, inner queries to plans; then simplify. */
status        prepare_expr(struct level *lv, struct expr **e) MUST_CHECK;
/* The same for a condition of a policy. */
status        prepare_policy_expr(struct level *lv, struct expr **e) MUST_CHECK;
status        prepare_lateral_expr(struct level *lv, struct rel *r, struct expr **e) MUST_CHECK;
status        plan_subquery_in_from(struct level *lv, struct rel *r) MUST_CHECK;
/* Plan `q`, a changed copy of r->unplanned. */
status        plan_subquery_copy(struct level *lv, const struct rel *r, struct query *q,
                                 struct plan_node **out) MUST_CHECK;
status        plan_ctes(struct level *lv) MUST_CHECK;
int           outer_slot_new(struct planner *p, struct level *owner, struct expr *e);
int           outer_slot(struct planner *p, struct level *owner, struct expr *e);
void          level_use_outer(struct level *lv, int slot);
struct level *level_up(struct level *lv, int levels);

/* quals.c */
status       build_join_tree(struct level *lv, struct join_node **out) MUST_CHECK;
bool         is_equality(const struct expr *e, struct expr **left, struct expr **right);
/* x `order` y by the operator of x's type, over copies; NULL if the type has none. */
struct expr *make_comparison(struct level *lv, struct expr *x, char order, struct expr *y);
/* The operator = between two integer types. NULL: one of them is another type. */
const struct operator_def *integer_equality(uint32_t left, uint32_t right);
/* Are the two the same, or made equal by a condition that holds in every row of the level? */
bool exprs_equal_in(const struct level *lv, const struct expr *x, const struct expr *y);
/* The equivalence class of an equality, if any one equality of that class between two sets of
 * relations implies all the others. That is so if each relation has at most one member. 0: none. */
int  equality_class(const struct level *lv, const struct expr *e);

/* leakproof.c: expr_is_leakproof() of an output column of a query that is not planned yet. */
bool                           query_column_is_leakproof(const struct query *q, int16_t column);
/* The statistics that estimates may use for a table with hidden rows. Returns NULL if there are
 * none, or `s` is NULL. */
const struct table_statistics *statistics_without_values(struct arena                  *a,
                                                         const struct table_statistics *s);

/* conditions.c: order the operands of an AND for evaluation. The cheapest come first, but none that
 * can fail precedes a guard. Accepts NULL. */
struct expr         *conditions_in_order(struct planner *p, struct expr *e);
/* The declared COST of the routines that it calls, and the cost of its correlated subqueries, in
 * operator calls. */
double               expr_routine_cost(const struct planner *p, struct expr *e);
/* The level's WHERE and the guards of `table`, for rechecking a row that has changed during a lock
 * wait. NULL: there is nothing to recheck. */
struct expr         *recheck_condition(struct level *lv, int table);
/* The same for the tables that a PLAN_LOCK_ROWS locks, not resolved yet. Both are in recheck.c. */
struct plan_recheck *recheck_of_locks(struct level *lv, const struct plan_node *n);
/* (a and b) or (a and c) is a and (b or c). */
void                 take_out_common_factors(struct level *lv, struct expr **place);
/* In a long OR, join the equalities on each column into one arm, which is looked up and hashed like
 * an IN list. These arms come first. Any other `e` is returned unchanged. */
struct expr         *or_by_columns(struct level *lv, struct expr *e);
/* Add the single-relation conditions that ORs over several relations imply. */
void                 spread_ors(struct level *lv, struct exprs *quals);
/* The selectivity of the conditions that were derived from `e` in that way. */
double               implied_selectivity(struct level *lv, const struct expr *e);

/* pushdown.c: move conditions on a FROM subquery into it, where that is safe. */
void push_into_subquery(struct level *lv, struct rel *r);
/* False: no condition can move into the query. */
bool query_takes_conditions(const struct query *q);
/* Whether `e`, a condition on the columns of `r`, may move into `q`, which is its query or a copy
 * of that. If so, the rewrite budget is charged. */
bool subquery_takes(struct level *lv, const struct rel *r, const struct query *q, struct expr *e);
void give_to_subquery(struct arena *a, struct query *q, struct expr *e);

/* loose_range.c: operand `key` (0 or 1) of a condition that may imply a range of it; else NULL. */
struct expr *loose_range_key(const struct expr *e, int key);
/* The low and the high end of that range, both inclusive; NULL: open. */
void loose_range_ends(struct level *lv, const struct expr *e, int key, struct expr *ends[2]);
/* Rewrite a comparison of a date with a constant timestamp as one of two dates, if that is
 * equivalent. Any other `e` is returned unchanged. */
struct expr *comparison_of_dates(struct level *lv, struct expr *e);
/* Rewrite date = timestamp and similar equalities in a form that can be hashed. Any other `e` is
 * returned unchanged. */
struct expr *equality_in_one_type(struct level *lv, struct expr *e);

/* paths.c */
status            rel_paths(struct level *lv, struct rel *r, struct path_set *out) MUST_CHECK;
/* An index scan of `r` for the given conditions (its own and `more`), or NULL when no index helps.
 */
struct plan_node *rel_param_path(struct level *lv, struct rel *r, const struct exprs *more,
                                 uint64_t outer_rels);
status            rel_setup(struct level *lv, struct rel *r) MUST_CHECK;

/* selectivity.c: fractions of all rows, from 0 to 1. */
double selectivity(struct level *lv, struct expr *e);
/* The selectivity of all conditions together. */
double list_selectivity(struct level *lv, struct expr *const *list, size_t count);
/* As selectivity(), where statistics say something about the condition; else `fallback`. */
double condition_selectivity(struct level *lv, struct expr *e, double fallback);
/* NULL: the expression is not a column, or ANALYZE has not seen it. */
const struct column_statistics *statistics_of_column(const struct level *lv, struct expr *e);
/* The number of distinct values of an expression in its table; 0: not known. */
double                          distinct_values(struct level *lv, struct expr *e);
/* The number of groups among `rows` rows. Without statistics, it is the fraction `fallback` of the
 * rows. */
double group_estimate(struct level *lv, struct expr *const *groups, size_t count, double rows,
                      double fallback);
/* The fraction of the rows that have a very common value among the key's first `values` values. */
double leading_common_fraction(struct level *lv, const struct path_key *key, double values);

/* param_estimates.c: for estimates, the value of an expression that depends on no row: constants,
 * parameters with known values, and functions that are not volatile. *varies: it may differ in
 * another execution. */
bool   known_value(struct level *lv, struct expr *e, datum *out, bool *null, bool *varies);
void   note_param_estimate(struct level *lv, const struct param_estimate *g);
/* Whether the two are equal for the current parameter values. `pattern` belongs to an index. Where
 * it has constants, `e` may have parameters. */
bool   expr_equal_for_values(struct level *lv, struct expr *e, struct expr *pattern);
/* selectivity.c: redo the estimate for this value (NULL: null), with the current statistics. */
double param_estimate_rows(struct sql_context *c, const struct param_estimate *g,
                           const datum *value);

/* joins.c */
status plan_join_tree(struct level *lv, struct join_node *n, struct path_set *out) MUST_CHECK;
void   path_add(struct level *lv, struct path_set *s, struct plan_node *n);
/* Do the node's rows come in this order? */
bool   order_satisfied(const struct level *lv, const struct path_keys *wanted,
                       const struct plan_node *n);
/* The number of leading keys of that order by which its rows are sorted. */
size_t order_prefix(const struct level *lv, const struct path_keys *wanted,
                    const struct plan_node *n);
/* The same for the level's wanted order; 0 if a partial order saves nothing. */
size_t useful_order(const struct level *lv, const struct plan_node *n);
struct plan_node *node_new(struct planner *p, enum plan_kind kind);
struct plan_node *node_over(struct planner *p, enum plan_kind kind, struct plan_node *input);
struct plan_node *sort_node(struct level *lv, struct plan_node *input,
                            const struct path_keys *keys);
double            cost_sort(double rows);

/* ordering.c */
struct plan_key *plan_keys(struct level *lv, const struct path_keys *keys);
struct path_keys sort_keys_of(struct level *lv, const struct sort_key *sort, size_t count);

/* upper.c */
void   find_extremes(struct level *lv, const struct join_node *tree); /* sets lv->extremes */
status plan_upper(struct level *lv, struct path_set *paths, struct plan_node **out) MUST_CHECK;
/* The last steps: ORDER BY, locks and LIMIT, and the answer to lv->asked. `follows_joins`: there
 * was no step after the joins. */
status plan_result(struct level *lv, const struct path_set *paths, bool follows_joins,
                   struct plan_node **out) MUST_CHECK;
/* Is it one of the keys of GROUP BY? */
bool   is_group_key(const struct query *q, const struct expr *e);

/* set_ops.c */
status plan_set_operation(struct level *lv, struct plan_node **out) MUST_CHECK;

/* windows.c */
void             drop_window_definitions(struct level *lv); /* bind/expressions/window.h */
/* The order that the first window wants. */
struct path_keys first_window_keys(struct level *lv);
struct exprs     all_window_keys(const struct level *lv);
/* How many rows the windows need to reach their run condition; 0: all. */
double           first_window_rows(struct level *lv);
struct path_set  plan_windows(struct level *lv, const struct path_set *paths);

/* sample.c */
/* TABLESAMPLE becomes a condition of the relation. */
status       plan_sample(struct level *lv, struct rel *r) MUST_CHECK;
/* A scan's filter without that condition; NULL: nothing is left. */
struct expr *filter_without_sample(struct arena *a, const struct plan_node *n);

/* modify.c */
status plan_modification(struct level *lv, struct plan_node **out) MUST_CHECK;

/* resolve.c */
status resolve_plan(struct planner *p, struct plan_node *root, struct expr **want, size_t count)
    MUST_CHECK;
status resolve_expr(struct planner *p, struct expr **e, struct expr **provides, size_t count)
    MUST_CHECK;

/* Resolve a hash join whose left input is resolved already and returns `left`. Its outputs are
 * these and `right`. */
status resolve_hashed_loop(struct planner *p, struct plan_node *n, const struct exprs *left,
                           const struct exprs *right) MUST_CHECK;

struct expr **column_exprs(struct planner *p, int table, const uint32_t *types, struct expr **like,
                           size_t count);
struct expr **row_exprs(struct planner *p, int table, const struct table_layout *l);
/* Copy typmods and collations onto what is provided from what is asked for. */
void take_attributes(struct expr **provides, size_t count, struct expr **want, size_t want_count,
                     struct expr *filter, struct planner *p);

/* Note that the plan depends on a relation. */
void plan_note_table(struct planner *p, uint32_t oid);

#define COST_ROW      1.0  /* return a row from a scan */
#define COST_SEEK     4.0  /* position in an index */
#define COST_LOOKUP   3.0  /* fetch a row by its key */
#define COST_OPERATOR 0.25 /* compute one operator on one row */
#define COST_HASH     0.6  /* put a row into a hash table or look one up */
#define COST_AVOIDED  1e10 /* the penalty for enable_... = off */
#define ROWS_DEFAULT  1000.0

#endif
