/* lib/sql/func/aggregate/aggregate_states.h: the state layouts of the common aggregates. They are
 * exposed so that vectorized loops can add many rows without calling update(). */
#ifndef LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_STATES_H
#define LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_STATES_H

#include "sql/func/function.h"

/* The state of count() is an int64_t. */

/* sum(int2), sum(int4) */
struct int_sum {
    int64_t sum;
    bool    any;
};

/* A sum as a 128-bit integer times 10^-scale. Overflow moves into `big`, a numeric in the arena.
 * `big` may exceed the type's limits; only the aggregate's result must fit. */
struct total {
    int128_t    sum;
    const char *big; /* NULL: no overflow so far */
    uint32_t    big_size;
    uint32_t    scale;
};

/* Other sums and averages of integers and numerics. */
struct exact_sum {
    struct total x;
    int64_t      count;
};

/* Variances of integers and numerics. */
struct moments {
    struct exact_sum sum;
    struct total     xx;
};

/* min() and max(): the best value so far. Slices are copied into the state's buffer, which is
 * reused for the next value that fits, so that a long ascending column does not fill the arena. */
struct extreme {
    bool   any;
    datum  value;
    char  *buffer;
    size_t buffer_size;
};

/* Sums and statistics of floats: n, the sums of x and y, and the sums of the products of their
 * deviations from the mean. sum() keeps n and x only. */
struct float_moments {
    double n, x, xx, y, yy, xy;
};

extern const struct aggregate agg_count, agg_sum_int, agg_sum_int8, agg_sum_numeric, agg_min,
    agg_max, agg_float_sum, agg_var_samp_int, agg_var_samp_numeric;

#endif
