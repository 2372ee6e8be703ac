/* lib/sql/func/compare.h: the comparison functions of a type, from the order in its table entry. */
#ifndef LINERA_SQL_FUNC_COMPARE_H
#define LINERA_SQL_FUNC_COMPARE_H

#include "sql/func/implement.h"

#define FN_ORDER_ONE(type, suffix, op)                                                             \
    FN(type##_##suffix)                                                                            \
    {                                                                                              \
        out->b = type##_compare(args[0], args[1]) op 0;                                            \
        return STATUS_OK;                                                                          \
    }

/* fn_<type>_eq, _ne, _lt, _le, _gt, _ge and _cmp, by <type>_compare(). */
#define FN_ORDER(type)                                                                             \
    FN_ORDER_ONE(type, eq, ==)                                                                     \
    FN_ORDER_ONE(type, ne, !=)                                                                     \
    FN_ORDER_ONE(type, lt, <)                                                                      \
    FN_ORDER_ONE(type, le, <=)                                                                     \
    FN_ORDER_ONE(type, gt, >)                                                                      \
    FN_ORDER_ONE(type, ge, >=)                                                                     \
    FN(type##_cmp)                                                                                 \
    {                                                                                              \
        out->i = type##_compare(args[0], args[1]);                                                 \
        return STATUS_OK;                                                                          \
    }

#endif
