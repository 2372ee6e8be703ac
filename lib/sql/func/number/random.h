/* lib/sql/func/number/random.h: random integers from the session's generator, which random() and
 * setseed() use too. */
#ifndef LINERA_SQL_FUNC_NUMBER_RANDOM_H
#define LINERA_SQL_FUNC_NUMBER_RANDOM_H

#include "sql/func/function.h"

/* Uniform in [0, max]. MAY_YIELD. */
status random_up_to(struct fn_call *call, uint64_t max, uint64_t *out) MUST_CHECK;

#endif
