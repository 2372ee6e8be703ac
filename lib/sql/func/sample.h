/* lib/sql/func/sample.h: the TABLESAMPLE methods, implemented as row predicates that SQL cannot
 * call directly.
 *
 * The binder creates a call with the arguments (percentage float4 [, seed float8]). The planner
 * appends the row's key as the last argument and uses the call as a filter on the scan.
 *
 * The method system_rows is a function of an extension. Its call has the argument (count int8), and
 * is never evaluated: the planner replaces it with a subquery. */
#ifndef LINERA_SQL_FUNC_SAMPLE_H
#define LINERA_SQL_FUNC_SAMPLE_H

#include "sql/func/function.h"

/* NULL when there is no such method. */
const struct function *sample_method(const char *name);

enum { FN_SYSTEM_ROWS = 2000017100 };

/* (int8) -> int8: returns the argument of system_rows, or fails if it is invalid. */
extern const struct function sample_size_function;
/* (tid) -> int8: a random number that is the same for a row throughout the statement. */
extern const struct function sample_rank_function;

#endif
