/* lib/sql/func/aggregate/aggregate_split.h: splits an aggregate into a partial and a final stage,
 * for two-stage aggregation.
 *
 * The partial stage runs over each subset of the rows and returns a partial result. The final stage
 * runs over the partial results, in the order of the subsets. Together they return exactly what the
 * original aggregate returns, however the rows are divided. So sums of floats cannot be split:
 * their rounding depends on the order of the additions. */
#ifndef LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_SPLIT_H
#define LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_SPLIT_H

#include "sql/func/function.h"

/* The type of the partial results of a call that returns `result_type`, or 0 if the aggregate
 * cannot be split. */
uint32_t aggregate_partial_type(const struct function *whole, uint32_t result_type);

/* The stages of an aggregate that can be split. The partial stage takes the original arguments, and
 * the final stage takes one partial result. Each returns `whole` itself or a copy in `a`. */
const struct function *aggregate_partial_stage(struct arena *a, const struct function *whole);
const struct function *aggregate_final_stage(struct arena *a, const struct function *whole);

#endif
