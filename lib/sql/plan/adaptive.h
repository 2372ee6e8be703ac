/* lib/sql/plan/adaptive.h: second plans, to which the executor changes when the first has run much more
 * often than is good for it. For lib/sql/plan only. */
#ifndef LINERA_SQL_PLAN_ADAPTIVE_H
#define LINERA_SQL_PLAN_ADAPTIVE_H

#include "sql/plan/joins_internal.h"

/* Note what a hash join in place of this loop of look-ups would be made of, if there can be one. */
void   note_look_up(struct level *lv, const struct join_args *j, struct plan_node *loop);
/* Make and resolve join.hashed of a loop, whose inputs are resolved and give `left` and then `right`. */
status plan_hashed_loop(struct planner *p, struct plan_node *loop, const struct exprs *left,
                        const struct exprs *right) MUST_CHECK;

/* A correlated scalar aggregate as a query for all outer rows at once. */
struct grouped_query {
    struct query *query; /* its targets are the keys, then the result; NULL: there is none */
    struct exprs  outer; /* the column of an outer level that each key equals */
};

/* Before the subquery is planned, which changes it. */
struct grouped_query group_subquery(struct level *lv, const struct query *q);
/* After that: set subplan.keys, and subplan.grouped if `g` has a query. `inner` is its level. */
status               plan_subquery_cache(struct level *lv, const struct level *inner,
                                         const struct grouped_query *g, struct subplan *s) MUST_CHECK;

#endif
