/* lib/sql/exec/aggregate/aggregate_kernels.h: vectorized aggregation: loops that add a whole batch
 * to the states of one aggregate. Each state receives its rows in input order, and ends up exactly
 * as with row-by-row calls of update(). */
#ifndef LINERA_SQL_EXEC_AGGREGATE_AGGREGATE_KERNELS_H
#define LINERA_SQL_EXEC_AGGREGATE_AGGREGATE_KERNELS_H

#include "sql/eval/vector/vector.h"
#include "sql/func/function.h"
#include "sql/types/type.h"

enum aggregate_kernel {
    KERNEL_NONE,   /* the caller adds row by row */
    KERNEL_UPDATE, /* a loop over update() */
    KERNEL_FLOAT_SUM,
    /* For the following kernels the order of the values does not matter, and no single row can
     * fail. */
    KERNEL_COUNT,
    KERNEL_INT_SUM,
    KERNEL_EXACT_SUM,
    KERNEL_MOMENTS,
    KERNEL_MIN,
    KERNEL_MAX,
};

enum aggregate_kernel aggregate_kernel_of(const struct function *fn, size_t arg_count);

static inline bool kernel_is_orderless(enum aggregate_kernel kernel)
{
    return kernel >= KERNEL_COUNT;
}

/* One aggregate's input from a batch. */
struct aggregate_input {
    enum aggregate_kernel kernel;
    struct fn_call       *call;   /* its arena holds the states */
    size_t                offset; /* of the aggregate's state among those of a group */
    struct vector        *values; /* NULL: count(*) */
    const struct type    *type;   /* of the values */
    const bool           *passes; /* KERNEL_EXACT_SUM: the other rows have the value 0; or NULL */
};

/* Convert the values to the form that the kernel needs. Returns the non-null rows. The functions
 * below accept any subset of these. */
struct live_rows aggregate_prepare(const struct aggregate_input *in, struct live_rows live,
                                   struct arena *a);

/* Add all rows to the one group with these states, or each row to the group with states[row]. */
status MAY_YIELD aggregate_add_to_one(const struct aggregate_input *in, char *states,
                                      struct live_rows rows, struct arena *a) MUST_CHECK;
status MAY_YIELD aggregate_add_to_each(const struct aggregate_input *in, char *const *states,
                                       struct live_rows rows, struct arena *a) MUST_CHECK;
/* For an aggregate whose kernel could be KERNEL_EXACT_SUM. */
void             aggregate_add_zeros(const struct aggregate_input *in, char *states, size_t count);

#endif
