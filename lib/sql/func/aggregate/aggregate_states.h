/* lib/sql/func/aggregate/aggregate_states.h: the states of the common aggregates, for the loops that add
 * many rows to them without a call of update(). */
#ifndef LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_STATES_H
#define LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_STATES_H

#include "sql/func/function.h"

/* count() has an int64_t. */

/* sum(int2), sum(int4) */
struct int_sum {
    int64_t sum;
    bool    any;
};

/* A sum as 128 bits times 10^-scale; what outgrows that moves into `big`, a numeric in the arena.
 * `big` may exceed the type's limits: only the aggregate's result must fit. */
struct total {
    int128_t    sum;
    const char *big; /* NULL: nothing */
    uint32_t    big_size;
    uint32_t    scale;
};

/* Other sums and averages of integers and numerics. */
struct exact_sum {
    struct total x;
    int64_t      count;
};

/* min() and max(): the best value so far. Slices are copied into a buffer of the state's own, which is
 * used again for the next winner that fits it, so a long ascending column does not fill the arena. */
struct extreme {
    bool   any;
    datum  value;
    char  *room;
    size_t room_size;
};

/* Sums and statistics of floats: n, the sums of x and y, and the sums of the products of their deviations
 * from the mean. sum() keeps n and x only. */
struct float_moments {
    double n, x, xx, y, yy, xy;
};

extern const struct aggregate agg_count, agg_sum_int, agg_sum_int8, agg_sum_numeric, agg_min,
    agg_max, agg_float_sum;

#endif
