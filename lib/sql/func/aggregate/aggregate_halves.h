/* lib/sql/func/aggregate/aggregate_halves.h: an aggregate as two. The first half runs over each part
 * of the rows, and gives a *partial*. The second runs over the partials, in the order of the parts.
 *
 * Together they give exactly what the whole gives, however the rows are parted. So sums of floats
 * have no halves: their rounding depends on the order of the additions. */
#ifndef LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_HALVES_H
#define LINERA_SQL_FUNC_AGGREGATE_AGGREGATE_HALVES_H

#include "sql/func/function.h"

/* The type of the partials of a call that gives `result_type`; 0: the aggregate has no halves. */
uint32_t aggregate_partial_type(const struct function *whole, uint32_t result_type);

/* For an aggregate that has halves. The first takes its arguments, the second one partial. They are
 * `whole` itself, or in `a`. */
const struct function *aggregate_first_half(struct arena *a, const struct function *whole);
const struct function *aggregate_second_half(struct arena *a, const struct function *whole);

/* aggregate_number.c: exact sums, averages and variances. Their partial is the state, as bytes. */
bool   aggregate_has_moments(const struct aggregate *g);
status moments_pack(struct fn_call *call, void *state, datum *out, bool *null) MUST_CHECK;
status moments_merge(struct fn_call *call, void *state, const datum *args, const bool *nulls)
    MUST_CHECK;

#endif
