/* lib/sql/plan/join/joins_internal.h: what the files that plan joins share. */
#ifndef LINERA_SQL_PLAN_JOIN_JOINS_INTERNAL_H
#define LINERA_SQL_PLAN_JOIN_JOINS_INTERNAL_H

#include "sql/plan/planner_internal.h"

struct join_args {
    enum join_kind         kind;
    const struct path_set *left, *right;
    struct exprs           clauses; /* conditions of the join */
    double                 rows;
    bool                   right_filtered; /* the right side is more than its relation's own scan */
    struct join_node      *right_tree;     /* what the right side consists of; NULL: not known */
};

double join_rows(struct level *lv, const struct join_args *j);
double clause_selectivity(struct level *lv, struct expr *e);
/* The fraction of all pairs that satisfy the clauses. */
double pair_selectivity(struct level *lv, const struct join_args *j);
/* The fraction of the left rows that have a match. */
double match_fraction(struct level *lv, const struct join_args *j);
/* The cost penalty for a method that an enable_... setting has turned off. */
double avoided(bool off);
/* Whether the clause is an equality between the two sides, whose operands compare in the same way.
 * *left and *right receive the operands by side. */
bool join_key_sides(struct level *lv, const struct join_args *j, struct expr *e, struct expr **left,
                    struct expr **right);
/* An equality as EXPLAIN prints it: the left side's operand first. */
struct expr *shown_key(struct arena *a, const struct expr *clause, const struct expr *left);
/* Whether path_add() would keep a path with this cost and order. Call it before building the
 * path. */
bool path_is_wanted(const struct level *lv, const struct path_set *s, const struct plan_node *n);
/* The relations outside `rels` that LATERAL references in `rels` depend on. */
uint64_t          lateral_needs(const struct level *lv, uint64_t rels);
/* Without costs. It has no keys if no clause can be hashed. */
struct plan_node *hash_join_node(struct level *lv, const struct join_args *j,
                                 struct plan_node *outer, struct plan_node *inner);
/* Add every path that joins left and right, in this order, to `out`. */
status            add_joins(struct level *lv, struct join_args *j, struct path_set *out) MUST_CHECK;
void   add_merge_joins(struct level *lv, const struct join_args *j, struct path_set *out);
status add_unique_semi(struct level *lv, const struct join_args *j, struct path_set *out)
    MUST_CHECK;
/* A nested loop without its total cost, conditions and parameters. */
struct plan_node *loop_node(struct level *lv, const struct join_args *j, struct plan_node *outer,
                            struct plan_node *inner);

/* parameterized.c: add nested loops that pass join keys into the right side, if that is a subquery
 * or a join. MAY_YIELD. */
status add_parameterized_loops(struct level *lv, const struct join_args *j, struct path_set *out)
    MUST_CHECK;
/* The same for a FROM subquery whose key equals the result of another subquery. `out` has its
 * ordinary paths. MAY_YIELD. */
status add_parameterized_scan(struct level *lv, struct join_node *n, struct path_set *out)
    MUST_CHECK;

/* A left, semi- or anti-join that can be applied to any set of relations that includes `needs`. */
struct movable_join {
    const struct join_node *node;
    uint64_t                needs;
};

/* Add the paths for the join `n`, which is not an inner join, over these two inputs. */
status add_outer_joins(struct level *lv, const struct join_node *n, const struct path_set *left,
                       const struct path_set *right, struct path_set *out) MUST_CHECK;
/* Apply conditions above all paths of `s`. Without `all`, only those that read no relation. */
void   apply_rest(struct level *lv, const struct exprs *quals, bool all, struct path_set *s);

/* Items of a group. Some may be the right sides of `movables`. */
struct join_group {
    const struct exprs        *quals; /* the conditions on the group */
    struct path_set           *items;
    size_t                     count;
    const struct movable_join *movables;
    size_t                     movable_count;
};

/* join_search.c: whether an exhaustive search of join orders is affordable. It reads only `rels` of
 * the items. */
bool   is_searchable(struct level *lv, const struct join_group *g);
/* Join the items in the best order found. A group with `movables` must be searchable. Leaves `out`
 * empty when LATERAL forbids every order. MAY_YIELD. */
status join_items(struct level *lv, const struct join_group *g, struct path_set *out) MUST_CHECK;

#endif
