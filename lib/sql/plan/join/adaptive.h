/* lib/sql/plan/join/adaptive.h: alternative plans for adaptive execution. The executor switches to
 * one when the inner side of a nested loop or a correlated subquery has run far more often than
 * estimated. For sql/plan only. */
#ifndef LINERA_SQL_PLAN_JOIN_ADAPTIVE_H
#define LINERA_SQL_PLAN_JOIN_ADAPTIVE_H

#include "sql/plan/join/joins_internal.h"

/* Record what is needed to build a hash join that could replace this lookup join, if one is
 * possible. */
void   note_look_up(struct level *lv, const struct join_args *j, struct plan_node *loop);
/* The same for a loop with its costs, whose inner side is a subquery or a join that takes keys. */
void   note_keyed_side(struct level *lv, const struct join_args *j, struct plan_node *loop);
/* Build and resolve join.hashed, if the join is a nested loop on an equality. It is resolved, and
 * its inputs return `left` and `right`. */
status plan_hashed_loop(struct planner *p, struct plan_node *loop, const struct exprs *left,
                        const struct exprs *right) MUST_CHECK;

/* A correlated scalar aggregate, decorrelated into one grouped query for all outer rows. */
struct grouped_query {
    struct query *query; /* its targets are the keys, then the result; NULL: there is none */
    struct exprs  outer; /* the column of an outer level that each key equals */
};

/* Call it before the subquery is planned, because planning changes it. */
struct grouped_query group_subquery(struct level *lv, const struct query *q);
/* Call it after the subquery is planned: sets subplan.keys, and subplan.grouped if `g` has a query.
 * `inner` is the subquery's level. */
status               plan_subquery_cache(struct level *lv, const struct level *inner,
                                         const struct grouped_query *g, struct subplan *s) MUST_CHECK;

#endif
