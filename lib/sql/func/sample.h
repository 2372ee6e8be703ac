/* lib/sql/func/sample.h: the methods of TABLESAMPLE, as conditions on a row. SQL cannot call them.
 *
 * The binder makes a call of (percentage float4 [, seed float8]). The planner appends the row's key
 * as the last argument, and filters the scan by the call. */
#ifndef LINERA_SQL_FUNC_SAMPLE_H
#define LINERA_SQL_FUNC_SAMPLE_H

#include "sql/func/function.h"

/* NULL when there is no such method. */
const struct function *sample_method(const char *name);

#endif
