/* lib/sql/bind/row_equality.h: whether the keys of DISTINCT and GROUP BY can be compared. Hashing and
 * sorting know no errors, and would pass over a field that has no order. Only for lib/sql/bind. */
#ifndef LINERA_SQL_BIND_ROW_EQUALITY_H
#define LINERA_SQL_BIND_ROW_EQUALITY_H

#include "sql/bind/bind_internal.h"

/* UNDEFINED_FUNCTION: the type of `key` has no equality, or that of a field which the query tells. */
status require_equality(struct scope *s, const struct expr *key, int location) MUST_CHECK;

#endif
