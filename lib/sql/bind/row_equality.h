/* lib/sql/bind/row_equality.h: whether the keys of DISTINCT, GROUP BY, ORDER BY and set operations can be
 * compared. Hashing and sorting know no errors, and would pass over a field that has no order. Only for
 * lib/sql/bind. */
#ifndef LINERA_SQL_BIND_ROW_EQUALITY_H
#define LINERA_SQL_BIND_ROW_EQUALITY_H

#include "sql/bind/bind_internal.h"

/* UNDEFINED_FUNCTION: the type of `key` has no equality, or that of a field which the query tells. */
status require_equality(struct scope *s, const struct expr *key, int location) MUST_CHECK;
/* Whether all fields of a composite type, or of the elements of an array, have an order. True for
 * other types, and for `record`, whose first fields may decide every comparison. */
status fields_have_order(struct binder *b, uint32_t type, bool *out) MUST_CHECK;

#endif
