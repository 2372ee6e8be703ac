/* Structural equality of bound expressions and their subqueries. Locations are ignored. */
#include <string.h>

#include "sql/bind/expressions/indirection.h"
#include "sql/bind/expressions/user_cast.h"
#include "sql/types/type.h"
#include "sql/bind/expressions/window.h"

static bool same_function(const struct function *a, const struct function *b)
{
    return a == b || (a->user != NULL && b->user != NULL && a->oid == b->oid);
}

/* User-defined operators have one struct per use, so pointers cannot be compared. */
static bool same_operator(const struct operator_def *a, const struct operator_def *b)
{
    return a == b || (a != NULL && b != NULL && a->user != NULL && a->oid == b->oid);
}

static bool same_cast(const struct cast_def *a, const struct cast_def *b)
{
    return a == b || (cast_is_users(a) && b != NULL && a->oid == b->oid);
}

static bool equal_queries(const struct query *a, const struct query *b);

static bool equal_or_null(const struct expr *a, const struct expr *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return expr_equal(a, b);
}

static bool equal_arrays(struct expr *const *a, struct expr *const *b, size_t a_count,
                         size_t b_count)
{
    if (a_count != b_count)
        return false;
    for (size_t i = 0; i < a_count; i++)
        if (!equal_or_null(a[i], b[i]))
            return false;
    return true;
}

/* The field names of a record are part of its value. Lists and names may be NULL. */
static bool equal_names(const char *const *a, const char *const *b, size_t count)
{
    if (a == NULL || b == NULL)
        return a == b;
    for (size_t i = 0; i < count; i++)
        if (a[i] == NULL || b[i] == NULL ? a[i] != b[i] : strcmp(a[i], b[i]) != 0)
            return false;
    return true;
}

static bool equal_datum(uint32_t type, datum a, datum b)
{
    const struct type *t = type_by_oid(type);

    switch (t == NULL ? DATUM_SLICE : t->datum_kind) {
    case DATUM_BOOL:
        return a.b == b.b;
    case DATUM_INT:
        return a.i == b.i;
    case DATUM_FLOAT: /* bitwise: -0.0 differs from 0.0, and a NaN equals itself */
        return memcmp(&a.f, &b.f, sizeof a.f) == 0;
    case DATUM_SLICE:
        return slice_eq(a.s, b.s);
    case DATUM_INTERVAL:
        return a.iv.us == b.iv.us && a.iv.days == b.iv.days && a.iv.months == b.iv.months;
    case DATUM_UUID:
        return memcmp(a.uuid, b.uuid, sizeof a.uuid) == 0;
    }
    return false;
}

static bool equal_case(const struct expr *a, const struct expr *b)
{
    return equal_or_null(a->case_when.operand, b->case_when.operand) &&
           equal_arrays(a->case_when.conditions, b->case_when.conditions, a->case_when.count,
                        b->case_when.count) &&
           equal_arrays(a->case_when.results, b->case_when.results, a->case_when.count,
                        b->case_when.count) &&
           equal_or_null(a->case_when.otherwise, b->case_when.otherwise);
}

static bool equal_row_compare(const struct expr *a, const struct expr *b)
{
    if (a->row_compare.order != b->row_compare.order ||
        !equal_arrays(a->row_compare.left, b->row_compare.left, a->row_compare.count,
                      b->row_compare.count))
        return false;
    for (size_t i = 0; i < a->row_compare.count; i++)
        if (a->row_compare.ops[i] != b->row_compare.ops[i])
            return false;
    return equal_arrays(a->row_compare.right, b->row_compare.right, a->row_compare.count,
                        b->row_compare.count);
}

static bool equal_order(const struct sort_key *a, size_t a_count, const struct sort_key *b,
                        size_t b_count)
{
    if (a_count != b_count)
        return false;
    for (size_t i = 0; i < a_count; i++)
        if (a[i].target != b[i].target || a[i].op != b[i].op ||
            a[i].nulls_first != b[i].nulls_first)
            return false;
    return true;
}

static bool equal_aggregate(const struct expr *a, const struct expr *b)
{
    if (!same_function(a->aggregate.fn, b->aggregate.fn) ||
        a->aggregate.star != b->aggregate.star || a->aggregate.distinct != b->aggregate.distinct ||
        a->aggregate.levels_up != b->aggregate.levels_up ||
        a->aggregate.sort_arg_count != b->aggregate.sort_arg_count ||
        !equal_order(a->aggregate.order, a->aggregate.order_count, b->aggregate.order,
                     b->aggregate.order_count) ||
        !equal_or_null(a->aggregate.filter, b->aggregate.filter))
        return false;
    return equal_arrays(a->aggregate.args, b->aggregate.args,
                        a->aggregate.arg_count + a->aggregate.sort_arg_count,
                        b->aggregate.arg_count + b->aggregate.sort_arg_count);
}

/* ---- queries ---- */

static bool equal_table(const struct table_ref *a, const struct table_ref *b)
{
    if (a->kind != b->kind || a->table != b->table || a->column_count != b->column_count ||
        !equal_names(a->column_names, b->column_names, a->column_count) ||
        a->is_only != b->is_only || a->lateral != b->lateral ||
        a->with_ordinality != b->with_ordinality || a->several_functions != b->several_functions ||
        a->cte != b->cte || a->cte_levels_up != b->cte_levels_up ||
        a->value_row_count != b->value_row_count || !equal_or_null(a->function, b->function) ||
        !equal_queries(a->query, b->query))
        return false;
    for (size_t i = 0; a->kind == TABLE_REF_FUNCTION && i < a->column_count; i++)
        if (a->column_types[i] != b->column_types[i] ||
            a->column_typmods[i] != b->column_typmods[i])
            return false;
    for (size_t i = 0; i < a->value_row_count; i++)
        if (!equal_arrays(a->values[i], b->values[i], a->column_count, b->column_count))
            return false;
    return true;
}

static bool equal_from(const struct from_node *a, const struct from_node *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    if (a->kind != b->kind)
        return false;
    if (a->kind == FROM_TABLE)
        return a->table == b->table;
    return a->join == b->join && equal_or_null(a->on, b->on) && equal_from(a->left, b->left) &&
           equal_from(a->right, b->right);
}

static bool equal_positions(const int *a, size_t a_count, const int *b, size_t b_count)
{
    return a_count == b_count && (a_count == 0 || memcmp(a, b, a_count * sizeof *a) == 0);
}

static bool equal_set_op(const struct set_op *a, const struct set_op *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return a->kind == b->kind && a->all == b->all && equal_queries(a->left_query, b->left_query) &&
           equal_queries(a->right_query, b->right_query) && equal_set_op(a->left_op, b->left_op) &&
           equal_set_op(a->right_op, b->right_op);
}

static bool equal_ctes(const struct query *a, const struct query *b)
{
    bool same = a->cte_count == b->cte_count;

    for (size_t i = 0; same && i < a->cte_count; i++)
        same = a->ctes[i].recursive_all == b->ctes[i].recursive_all &&
               equal_queries(a->ctes[i].query, b->ctes[i].query) &&
               equal_queries(a->ctes[i].recursive, b->ctes[i].recursive);
    return same;
}

static bool equal_grouping(const struct query *a, const struct query *b)
{
    return equal_positions(a->group, a->group_count, b->group, b->group_count) &&
           a->group_written_count == b->group_written_count &&
           a->grouping_set_count == b->grouping_set_count &&
           (a->grouping_set_count == 0 ||
            memcmp(a->grouping_sets, b->grouping_sets,
                   a->grouping_set_count * a->group_written_count) == 0);
}

/* Equal SELECTs return the same rows. Those that lock rows are equal only if they are the same
 * object. */
static bool equal_queries(const struct query *a, const struct query *b)
{
    if (a == b)
        return true;
    if (a == NULL || b == NULL || a->kind != b->kind ||
        (a->kind != QUERY_SELECT && a->kind != QUERY_VALUES) || a->lock_count + b->lock_count > 0 ||
        a->table_count != b->table_count || a->target_count != b->target_count ||
        a->has_group != b->has_group || a->distinct != b->distinct ||
        a->limit_with_ties != b->limit_with_ties || !equal_grouping(a, b) ||
        !equal_positions(a->distinct_on, a->distinct_on_count, b->distinct_on,
                         b->distinct_on_count) ||
        !equal_order(a->sort, a->sort_count, b->sort, b->sort_count))
        return false;
    for (size_t i = 0; i < a->table_count; i++)
        if (!equal_table(a->tables[i], b->tables[i]))
            return false;
    for (size_t i = 0; i < a->target_count; i++)
        if (a->targets[i].hidden != b->targets[i].hidden ||
            !expr_equal(a->targets[i].expr, b->targets[i].expr))
            return false;
    return equal_from(a->from, b->from) && equal_or_null(a->where, b->where) &&
           equal_or_null(a->having, b->having) && equal_or_null(a->limit, b->limit) &&
           equal_or_null(a->offset, b->offset) && equal_set_op(a->set_op, b->set_op) &&
           equal_ctes(a, b);
}

static bool equal_subquery(const struct expr *a, const struct expr *b)
{
    if (a->subquery.kind != b->subquery.kind || a->subquery.negated != b->subquery.negated ||
        a->subquery.only_true != b->subquery.only_true ||
        a->subquery.set_column != b->subquery.set_column ||
        !equal_arrays(a->subquery.left, b->subquery.left, a->subquery.left_count,
                      b->subquery.left_count))
        return false;
    for (size_t i = 0; i < a->subquery.left_count; i++)
        if (!same_operator(a->subquery.ops[i], b->subquery.ops[i]))
            return false;
    return equal_queries(a->subquery.query, b->subquery.query);
}

/* ---- expressions ---- */

static bool equal_same_kind(const struct expr *a, const struct expr *b)
{
    if (a->is_ascii != b->is_ascii || a->input_collation != b->input_collation)
        return false;
    switch (a->kind) {
    case EXPR_CONST:
        if (a->constant.is_null || b->constant.is_null)
            return a->constant.is_null == b->constant.is_null;
        return equal_datum(a->type, a->constant.value, b->constant.value);
    case EXPR_PARAM:
        return a->param.number == b->param.number;
    case EXPR_COLUMN:
        return a->column.table == b->column.table && a->column.column == b->column.column &&
               a->column.levels_up == b->column.levels_up;
    case EXPR_SLOT:
        return a->slot.position == b->slot.position && a->slot.side == b->slot.side;
    case EXPR_OUTER:
        return a->outer.position == b->outer.position;
    case EXPR_CALL:
    case EXPR_SET_CALL:
        return same_function(a->call.fn, b->call.fn) && same_operator(a->call.op, b->call.op) &&
               a->call.variadic_array == b->call.variadic_array &&
               equal_arrays(a->call.args, b->call.args, a->call.arg_count, b->call.arg_count);
    case EXPR_CAST:
        return a->cast.method == b->cast.method &&
               same_cast(a->cast.element_cast, b->cast.element_cast) &&
               expr_equal(a->cast.arg, b->cast.arg);
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_COALESCE:
    case EXPR_MINMAX:
    case EXPR_ARRAY:
    case EXPR_ROW:
        return a->list.greatest == b->list.greatest &&
               equal_arrays(a->list.args, b->list.args, a->list.count, b->list.count) &&
               (a->kind != EXPR_ROW || a->type != OID_RECORD ||
                equal_names(a->list.names, b->list.names, a->list.count));
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
        return a->unary.negated == b->unary.negated && a->unary.test == b->unary.test &&
               expr_equal(a->unary.arg, b->unary.arg);
    case EXPR_CASE:
        return equal_case(a, b);
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        return same_operator(a->binary.op, b->binary.op) &&
               a->binary.negated == b->binary.negated && a->binary.all == b->binary.all &&
               expr_equal(a->binary.left, b->binary.left) &&
               expr_equal(a->binary.right, b->binary.right);
    case EXPR_ROW_COMPARE:
        return equal_row_compare(a, b);
    case EXPR_SUBSCRIPT:
    case EXPR_FIELD:
        return expr_equal_parts(a, b);
    case EXPR_WINDOW:
        return same_function(a->window.fn, b->window.fn) && expr_same_window(a, b) &&
               expr_same_frame(a, b) && equal_or_null(a->window.filter, b->window.filter) &&
               equal_arrays(a->window.args, b->window.args, a->window.arg_count,
                            b->window.arg_count);
    case EXPR_AGGREGATE:
        return equal_aggregate(a, b);
    case EXPR_SUBQUERY:
        return equal_subquery(a, b);
    case EXPR_CASE_OPERAND:
    case EXPR_DEFAULT:
        return true;
    }
    return false;
}

bool expr_equal(const struct expr *a, const struct expr *b)
{
    if (a == b)
        return true;
    return a->kind == b->kind && a->type == b->type && a->typmod == b->typmod &&
           a->collation == b->collation && a->matches_no_query == b->matches_no_query &&
           equal_same_kind(a, b);
}

bool expr_same_window(const struct expr *a, const struct expr *b)
{
    bool same = a->window.key_count == b->window.key_count &&
                a->window.partition_count == b->window.partition_count;

    for (size_t i = 0; i < a->window.key_count && same; i++)
        same = a->window.descending[i] == b->window.descending[i] &&
               a->window.nulls_first[i] == b->window.nulls_first[i] &&
               expr_equal(a->window.keys[i], b->window.keys[i]);
    return same;
}

bool expr_same_frame(const struct expr *a, const struct expr *b)
{
    const struct window_def *x = a->window.def, *y = b->window.def;

    return x->unit == y->unit && x->exclusion == y->exclusion &&
           x->edges[FRAME_START] == y->edges[FRAME_START] &&
           x->edges[FRAME_END] == y->edges[FRAME_END] &&
           equal_arrays(a->window.offsets, b->window.offsets, 2, 2);
}
