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

/* The role of an operator with this name in a row comparison: as in operator_def.order, or '!' for
 * <>. 0: none. The operators between dates and timestamps have a role, but no `order`. */
static inline char row_comparison_order(const char *name)
{
    static const struct {
        char order, names[2][5];
    } roles[] = {{'<', {"<", "~<~"}}, {'l', {"<=", "~<=~"}}, {'g', {">=", "~>=~"}},
                 {'>', {">", "~>~"}}, {'=', {"=", "*="}},    {'!', {"<>", "*<>"}}};

    for (size_t i = 0; i < ARRAY_LEN(roles); i++)
        if (strcmp(name, roles[i].names[0]) == 0 || strcmp(name, roles[i].names[1]) == 0)
            return roles[i].order;
    return 0;
}

#endif
