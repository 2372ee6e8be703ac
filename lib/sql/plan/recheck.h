/* lib/sql/plan/recheck.h: the conditions that READ COMMITTED rechecks for a result row, if a row
 * that it locks has changed meanwhile. As in PostgreSQL's EvalPlanQual, the rows of the other
 * tables stay the same. */
#ifndef LINERA_SQL_PLAN_RECHECK_H
#define LINERA_SQL_PLAN_RECHECK_H

#include "sql/plan/node.h"

/* Expressions are over a wide row: the columns of each locked table, by number - 1, then the input
 * of the node that locks. */
struct plan_recheck {
    /* Outer joins, inner ones first. If `on` no longer holds, their nullable side becomes null. */
    size_t outer_count, outer_capacity;
    struct recheck_outer {
        struct expr *on;
        bool        *tables; /* of that side, by position in the query */
        bool        *inputs; /* the same by column of the input */
    } * outers;
    struct expr  *condition; /* NULL: none */
    size_t        input_at;  /* where the input begins */
    size_t       *sources;   /* by column of the input: where the wide row has its new value */
    /* The volatile sort keys, which end the input and have no `sources`. They are computed again
     * only for a changed row. */
    size_t        key_count;
    struct expr **keys;
};

#endif
