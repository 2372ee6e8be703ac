/* lib/sql/plan/family.h: planning the read of a table with its children; for files of this folder only. */
#ifndef LINERA_SQL_PLAN_FAMILY_H
#define LINERA_SQL_PLAN_FAMILY_H

#include "sql/plan/planner_internal.h"

/* ---- family.c: the node in the statement's plan ---- */

/* After rel_setup() of a relation with members: estimate its rows from a sample of them. */
void              family_setup(struct level *lv, struct rel *r);
status MAY_YIELD  family_paths(struct level *lv, struct rel *r, struct path_set *out) MUST_CHECK;
/* As rel_param_path(). */
struct plan_node *family_param_path(struct level *lv, struct rel *r, const struct exprs *more);
/* Move the conditions that the members can ask out of the node's filter. */
void              family_take_conditions(struct planner *p, struct plan_node *n);

/* ---- members.c: the scan of one member ---- */

/* All over the columns of the named table. */
struct member_request {
    struct exprs     conditions, columns, extremes;
    struct path_keys order;
    double           wanted_rows;
};

struct member_planner;

/* For the members of a PLAN_FAMILY_SCAN of `plan`. Lives in `a`, with all that it makes. */
struct member_planner *member_planner_new(struct sql_context *c, struct arena *a,
                                          const struct plan *plan, const struct plan_node *n);
/* Its wanted order is that of the last request, over that member's columns. */
struct level          *member_planner_level(struct member_planner *m);
/* The ways to read `t`, whose member_columns() are given. *outputs gets the request's columns, then the
 * keys of its order, over the columns of `t`. */
status MAY_YIELD       member_paths(struct member_planner *m, const struct table_desc *t,
                                    const int16_t *columns, const struct member_request *request,
                                    struct exprs *outputs, struct path_set *out) MUST_CHECK;

#endif
