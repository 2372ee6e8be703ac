/* lib/sql/bind/parts.h: parts of values: subscripts and fields, to read and to assign. Only for
 * lib/sql/bind. */
#ifndef LINERA_SQL_BIND_PARTS_H
#define LINERA_SQL_BIND_PARTS_H

#include "sql/bind/bind_internal.h"

/* expr_equal() of two EXPR_SUBSCRIPT or two EXPR_FIELD. */
bool expr_equal_parts(const struct expr *a, const struct expr *b);

#endif
