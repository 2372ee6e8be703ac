/* lib/sql/plan/inherit.h: plans an inheritance scan, which reads a table with its partitions or
 * inheritance children (its *members*, see members.h). For sql/plan only. */
#ifndef LINERA_SQL_PLAN_INHERIT_H
#define LINERA_SQL_PLAN_INHERIT_H

#include "sql/plan/planner_internal.h"

/* ---- inherit.c: the node in the statement's plan ---- */

/* After rel_setup() of a relation with members: estimate its rows from a sample of them. */
void              inherit_setup(struct level *lv, struct rel *r);
status MAY_YIELD  inherit_paths(struct level *lv, struct rel *r, struct path_set *out) MUST_CHECK;
/* As rel_param_path(). */
struct plan_node *inherit_param_path(struct level *lv, struct rel *r, const struct exprs *more);
/* Move the conditions that the members can evaluate out of the node's filter. */
void              inherit_take_conditions(struct planner *p, struct plan_node *n);
/* For estimates: a copy of `e` in which the columns of other tables are unknown outer values. */
struct expr      *condition_for_member(struct arena *a, const struct expr *e, int table);

/* ---- members.c: the scan of one member ---- */

/* All expressions are over the columns of the named table. */
struct member_request {
    struct exprs     conditions, columns, extremes;
    struct path_keys order;
    double           wanted_rows;
    bool             may_approximate; /* the order, with a vector index */
};

struct member_planner;

/* A planner for the members of a PLAN_INHERIT_SCAN of `plan`. It and all its results live in
 * `a`. */
struct member_planner *member_planner_new(struct sql_context *c, struct arena *a,
                                          const struct plan *plan, const struct plan_node *n);
/* Its wanted order is that of the last request, over that member's columns. */
struct level          *member_planner_level(struct member_planner *m);
/* The access paths for `t`, whose member_columns() are `columns`. *outputs receives the request's
 * columns, then the keys of its order, over the columns of `t`. */
status MAY_YIELD       member_paths(struct member_planner *m, const struct table_desc *t,
                                    const int16_t *columns, const struct member_request *request,
                                    struct exprs *outputs, struct path_set *out) MUST_CHECK;

#endif
