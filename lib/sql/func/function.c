#include "sql/func/function.h"

#include "base/search.h"
#include "sql/func/tables.h"
#include "sql/types/network.h"
#include "sql/types/type.h"

/* ---- functions ---- */

const struct function *function_by_oid(uint32_t oid)
{
    size_t at;

    LOWER_BOUND(at, function_table_count, function_table[at].oid < oid);
    return at < function_table_count && function_table[at].oid == oid ? &function_table[at] : NULL;
}

const struct function *function_at(size_t position)
{
    return position < function_table_count ? &function_table[position] : NULL;
}

static bool is_before(const char *entry, slice name, bool or_equal)
{
    int order = slice_cmp(slice_cstr(entry), name);

    return order < 0 || (or_equal && order == 0);
}

/* Binary search: the lower bound of `name`, or the upper bound if `after` is set. */
static size_t function_bound(slice name, bool after)
{
    size_t at;

    LOWER_BOUND(at, function_table_by_name_count,
                is_before(function_table_by_name[at]->name, name, after));
    return at;
}

const struct function *const *functions_by_name(slice name, size_t *count)
{
    size_t first = function_bound(name, false);

    *count = function_bound(name, true) - first;
    return *count > 0 ? &function_table_by_name[first] : NULL;
}

/* ---- operators ---- */

const struct operator_def *operator_by_oid(uint32_t oid)
{
    size_t at;

    LOWER_BOUND(at, operator_table_count, operator_table[at].oid < oid);
    return at < operator_table_count && operator_table[at].oid == oid ? &operator_table[at] : NULL;
}

const struct operator_def *operator_at(size_t position)
{
    return position < operator_table_count ? &operator_table[position] : NULL;
}

static size_t operator_bound(slice name, bool after)
{
    size_t at;

    LOWER_BOUND(at, operator_table_by_name_count,
                is_before(operator_table_by_name[at]->name, name, after));
    return at;
}

const struct operator_def *const *operators_by_name(slice name, size_t *count)
{
    size_t first = operator_bound(name, false);

    *count = operator_bound(name, true) - first;
    return *count > 0 ? &operator_table_by_name[first] : NULL;
}

/* Types that have no operators of their own and use those of a type with the same datum. */
static uint32_t order_type(uint32_t type)
{
    const struct type *t;

    switch (type) {
    case OID_VARCHAR:
    case OID_UNKNOWN:
    case OID_CSTRING:
        return OID_TEXT;
    case OID_REGPROC:
    case OID_REGPROCEDURE:
    case OID_REGOPER:
    case OID_REGOPERATOR:
    case OID_REGCLASS:
    case OID_REGTYPE:
    case OID_REGROLE:
    case OID_REGNAMESPACE:
    case OID_REGCOLLATION:
    case 3734: /* regconfig */
    case 3769: /* regdictionary */
        return OID_OID;
    case OID_CIDR:
        return OID_INET;
    case OID_FIRST_EXTENSION + 12000: /* earth is a cube */
        return OID_FIRST_EXTENSION + 11000;
    default:
        t = type_by_oid(type);
        if (t == NULL)
            return type;
        if (t->element_oid != 0) /* point[] and json[] have no order */
            return type_by_oid(t->element_oid)->compare != NULL ? OID_ANYARRAY : type;
        return t->kind == TYPE_DOMAIN       ? order_type(t->base_oid)
               : t->kind == TYPE_ENUM       ? OID_ANYENUM
               : t->kind == TYPE_COMPOSITE  ? OID_RECORD
               : t->kind == TYPE_RANGE      ? OID_ANYRANGE
               : t->kind == TYPE_MULTIRANGE ? OID_ANYMULTIRANGE
                                            : type;
    }
}

const struct operator_def *operator_for_order(uint32_t type, char order)
{
    size_t at;

    type = order_type(type);
    LOWER_BOUND(at, operator_table_by_order_count, operator_table_by_order[at]->left_type < type);
    for (; at < operator_table_by_order_count && operator_table_by_order[at]->left_type == type;
         at++) {
        if (operator_table_by_order[at]->order == order)
            return operator_table_by_order[at];
    }
    return NULL;
}

/* ---- casts ---- */

const struct cast_def *cast_at(size_t position)
{
    return position < cast_table_count ? &cast_table[position] : NULL;
}

const struct cast_def *cast_find(uint32_t source, uint32_t target)
{
    size_t at;

    LOWER_BOUND(at, cast_table_count,
                cast_table[at].source_type < source ||
                    (cast_table[at].source_type == source && cast_table[at].target_type < target));
    if (at == cast_table_count || cast_table[at].source_type != source ||
        cast_table[at].target_type != target)
        return NULL;
    return &cast_table[at];
}

bool cast_wraps(const struct cast_def *c)
{
    return c != NULL && c->method == CAST_RELABEL &&
           (c->source_type == OID_INT4) != (c->target_type == OID_INT4);
}
