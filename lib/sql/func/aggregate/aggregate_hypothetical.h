/* lib/sql/func/aggregate/aggregate_hypothetical.h: rank(x) WITHIN GROUP (ORDER BY y) and its kin.
 *
 * update() gets the hypothetical row's values and then those of a row of the group, the rows in the
 * order of WITHIN GROUP. The caller puts that order into fn_call.state: a struct hypothetical_order. */
#ifndef LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_HYPOTHETICAL_H
#define LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_HYPOTHETICAL_H

#include "sql/func/function.h"

static inline bool function_is_hypothetical(const struct function *f)
{
    return f->ordered_set && f->variadic;
}

/* How the caller orders two rows of fn_call.arg_count / 2 values each. */
struct hypothetical_order {
    int (*compare)(const struct hypothetical_order *order, const datum *x, const bool *x_nulls,
                   const datum *y, const bool *y_nulls);
};

#endif
