/* lib/sql/bind/pattern_order.h: the operators of text_pattern_ops and similar classes, such as ~<~.
 * They compare bytes, whatever the collation. So do a type's ordinary operators after the binder
 * has applied the collations, and the planner treats both alike. */
#ifndef LINERA_SQL_BIND_PATTERN_ORDER_H
#define LINERA_SQL_BIND_PATTERN_ORDER_H

#include "sql/func/function.h"

static inline bool operator_ignores_collation(const struct operator_def *op)
{
    return op != NULL && op->order != 0 && op->name[0] == '~';
}

#endif
