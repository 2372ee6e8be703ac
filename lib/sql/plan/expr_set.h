/* lib/sql/plan/expr_set.h: a list of expressions that is searched by hashing once it is long.
 *
 * Two volatile expressions that are written alike are twins: each has its own value. They differ in
 * their location. */
#ifndef LINERA_SQL_PLAN_EXPR_SET_H
#define LINERA_SQL_PLAN_EXPR_SET_H

#include "sql/plan/planner_internal.h"

/* Begin with {.list = ...} or empty. Items may be appended to the list, but not changed. */
struct expr_set {
    struct exprs list;
    size_t       searches;
    size_t       indexed, slot_count; /* so many items are in `slots` */
    uint32_t    *slots;               /* position + 1; 0: free */
};

/* The position of `e` itself, else of an equal one at its location, else of the first equal one; -1:
 * there is none. */
int  expr_set_find(struct arena *a, struct expr_set *s, const struct expr *e);
/* Append `e`, unless the set has an equal one that is not its twin. */
void expr_set_add(struct arena *a, struct expr_set *s, struct expr *e);

#endif
