/* lib/sql/types/stored_input.h: reading a value that the catalog keeps as text. */
#ifndef LINERA_SQL_TYPES_STORED_INPUT_H
#define LINERA_SQL_TYPES_STORED_INPUT_H

#include "sql/types/type.h"

/* As t->input(), but without the constraints of domains among its elements and fields. The value passed
 * them when it was defined. They may call functions, which would now run as any role that only prints
 * or renames the definition. */
status MAY_YIELD stored_input(struct sql_context *c, struct arena *a, const struct type *t,
                              slice text, int32_t typmod, datum *out) MUST_CHECK;

#endif
