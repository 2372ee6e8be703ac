#include "sql/bind/expr.h"

#include "sql/bind/expressions/indirection.h"
#include "sql/types/type.h"

struct expr *expr_new(struct arena *a, enum expr_kind kind, uint32_t type, int32_t typmod,
                      int location)
{
    struct expr       *e = ARENA_NEW(a, struct expr);
    const struct type *t = type_by_oid(type);

    e->kind = kind;
    e->type = type;
    e->typmod = typmod;
    e->location = location;
    e->collation = t == NULL || !t->collatable                          ? 0
                   : t->oid >= OID_FIRST_USER || t->kind == TYPE_DOMAIN ? t->collation
                                                                        : OID_COLLATION_DEFAULT;
    return e;
}

struct expr *expr_const(struct arena *a, uint32_t type, datum value, int location)
{
    struct expr *e = expr_new(a, EXPR_CONST, type, -1, location);

    e->constant.value = value;
    return e;
}

struct expr *expr_null(struct arena *a, uint32_t type, int location)
{
    struct expr *e = expr_new(a, EXPR_CONST, type, -1, location);

    e->constant.is_null = true;
    return e;
}

typedef bool (*expr_visit)(struct expr **child, void *ctx);

static bool walk_array(struct expr **children, size_t count, expr_visit visit, void *ctx)
{
    for (size_t i = 0; i < count; i++)
        if (children[i] != NULL && !visit(&children[i], ctx))
            return false;
    return true;
}

static bool walk_case(struct expr *e, expr_visit visit, void *ctx)
{
    if (e->case_when.operand != NULL && !visit(&e->case_when.operand, ctx))
        return false;
    for (size_t i = 0; i < e->case_when.count; i++)
        if (!visit(&e->case_when.conditions[i], ctx) || !visit(&e->case_when.results[i], ctx))
            return false;
    return visit(&e->case_when.otherwise, ctx);
}

static bool walk_subscript(struct expr *e, expr_visit visit, void *ctx)
{
    return visit(&e->subscript.array, ctx) &&
           walk_array(e->subscript.lower, e->subscript.count, visit, ctx) &&
           walk_array(e->subscript.upper, e->subscript.count, visit, ctx) &&
           walk_array(&e->subscript.value, 1, visit, ctx);
}

bool expr_walk_children(struct expr *e, expr_visit visit, void *ctx)
{
    switch (e->kind) {
    case EXPR_CONST:
    case EXPR_PARAM:
    case EXPR_COLUMN:
    case EXPR_SLOT:
    case EXPR_OUTER:
    case EXPR_CASE_OPERAND:
    case EXPR_DEFAULT:
        return true;
    case EXPR_CALL:
    case EXPR_SET_CALL:
        return walk_array(e->call.args, e->call.arg_count, visit, ctx);
    case EXPR_CAST:
        return visit(&e->cast.arg, ctx);
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_COALESCE:
    case EXPR_MINMAX:
    case EXPR_ARRAY:
    case EXPR_ROW:
        return walk_array(e->list.args, e->list.count, visit, ctx);
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
        return visit(&e->unary.arg, ctx);
    case EXPR_CASE:
        return walk_case(e, visit, ctx);
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        return visit(&e->binary.left, ctx) && visit(&e->binary.right, ctx);
    case EXPR_ROW_COMPARE:
        return walk_array(e->row_compare.left, e->row_compare.count, visit, ctx) &&
               walk_array(e->row_compare.right, e->row_compare.count, visit, ctx);
    case EXPR_SUBSCRIPT:
        return walk_subscript(e, visit, ctx);
    case EXPR_FIELD:
        return visit(&e->field.record, ctx) && walk_array(&e->field.value, 1, visit, ctx);
    case EXPR_WINDOW:
        return walk_array(e->window.args, e->window.arg_count, visit, ctx) &&
               walk_array(&e->window.filter, 1, visit, ctx) &&
               walk_array(e->window.keys, e->window.key_count, visit, ctx) &&
               walk_array(e->window.offsets, ARRAY_LEN(e->window.offsets), visit, ctx);
    case EXPR_AGGREGATE:
        return walk_array(e->aggregate.args, e->aggregate.arg_count + e->aggregate.sort_arg_count,
                          visit, ctx) &&
               (e->aggregate.filter == NULL || visit(&e->aggregate.filter, ctx));
    case EXPR_SUBQUERY:
        return walk_array(e->subquery.left, e->subquery.left_count, visit, ctx);
    }
    return true;
}

static struct expr **copy_array(struct arena *a, struct expr *const *children, size_t count)
{
    struct expr **out;

    if (count == 0)
        return NULL;
    out = ARENA_ARRAY(a, struct expr *, count);
    for (size_t i = 0; i < count; i++)
        out[i] = children[i];
    return out;
}

/* Give `e`, a shallow copy, its own arrays, so that visitors can replace its children without
 * affecting the original. */
static void own_arrays(struct arena *a, struct expr *e)
{
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_SET_CALL:
        e->call.args = copy_array(a, e->call.args, e->call.arg_count);
        break;
    case EXPR_WINDOW:
        e->window.keys = copy_array(a, e->window.keys, e->window.key_count);
        e->window.args = copy_array(a, e->window.args, e->window.arg_count);
        break;
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_COALESCE:
    case EXPR_MINMAX:
    case EXPR_ARRAY:
    case EXPR_ROW:
        e->list.args = copy_array(a, e->list.args, e->list.count);
        break;
    case EXPR_CASE:
        e->case_when.conditions = copy_array(a, e->case_when.conditions, e->case_when.count);
        e->case_when.results = copy_array(a, e->case_when.results, e->case_when.count);
        break;
    case EXPR_SUBSCRIPT:
        e->subscript.lower = copy_array(a, e->subscript.lower, e->subscript.count);
        e->subscript.upper = copy_array(a, e->subscript.upper, e->subscript.count);
        break;
    case EXPR_ROW_COMPARE:
        e->row_compare.left = copy_array(a, e->row_compare.left, e->row_compare.count);
        e->row_compare.right = copy_array(a, e->row_compare.right, e->row_compare.count);
        break;
    case EXPR_AGGREGATE:
        e->aggregate.args =
            copy_array(a, e->aggregate.args, e->aggregate.arg_count + e->aggregate.sort_arg_count);
        break;
    case EXPR_SUBQUERY:
        e->subquery.left = copy_array(a, e->subquery.left, e->subquery.left_count);
        break;
    default:
        break;
    }
}

static bool copy_child(struct expr **child, void *arena)
{
    *child = expr_copy(arena, *child);
    return true;
}

struct expr *expr_copy(struct arena *a, const struct expr *e)
{
    size_t       size = arena_size(a);
    struct expr *copy;

    if (e == NULL)
        return NULL;
    copy = ARENA_NEW(a, struct expr);
    if (UNLIKELY(arena_size(a) != size &&
                 size > MEM_CHUNK_SIZE)) /* a large statement took another chunk */
        mem_account_yield(arena_account(a));
    *copy = *e;
    own_arrays(a, copy);
    expr_walk_children(copy, copy_child, a);
    return copy;
}

const struct function *expr_function(const struct expr *e)
{
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_SET_CALL:
        return e->call.fn;
    case EXPR_AGGREGATE:
        return e->aggregate.fn;
    case EXPR_WINDOW:
        return e->window.fn;
    case EXPR_CAST:
        return e->cast.element_cast != NULL ? e->cast.element_cast->fn : NULL;
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        return e->binary.op != NULL ? e->binary.op->fn : NULL;
    case EXPR_SUBQUERY: /* a user-defined operator compares only one column */
        return e->subquery.left_count == 1 && e->subquery.ops != NULL &&
                       e->subquery.ops[0]->user != NULL
                   ? e->subquery.ops[0]->fn
                   : NULL;
    default:
        return NULL;
    }
}

/* ---- volatility ---- */

static enum volatility volatility_max(enum volatility a, enum volatility b)
{
    if (a == VOLATILITY_VOLATILE || b == VOLATILITY_VOLATILE)
        return VOLATILITY_VOLATILE;
    return a == VOLATILITY_STABLE ? a : b;
}

static bool compare_alike_types(uint32_t x, uint32_t y)
{
    return x == y || type_by_oid(x)->compare == type_by_oid(y)->compare;
}

struct expr *expr_uncast(const struct expr *e, enum cast_keeps keeps)
{
    while (e->kind == EXPR_CAST && e->cast.method == CAST_RELABEL && e->cast.element_cast == NULL &&
           (keeps == KEEPS_VALUE || compare_alike_types(e->type, e->cast.arg->type)))
        e = e->cast.arg;
    return (struct expr *)(uintptr_t)e;
}

static enum volatility volatility_of_op(const struct operator_def *op)
{
    return op == NULL || op->fn == NULL ? VOLATILITY_IMMUTABLE : op->fn->volatility;
}

/* Whether a value's text form depends on settings or catalog names. These are the input and output
 * functions that PostgreSQL marks stable. */
static bool text_varies(uint32_t type, bool reading)
{
    const struct type *t = type_by_oid(type);

    if (t != NULL && t->kind == TYPE_DOMAIN)
        return reading || text_varies(t->base_oid, false);
    switch (type) {
    case OID_DATE:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_INTERVAL:
    case OID_REGPROC:
    case OID_REGPROCEDURE:
    case OID_REGOPER:
    case OID_REGOPERATOR:
    case OID_REGCLASS:
    case OID_REGTYPE:
    case OID_REGROLE:
    case OID_REGNAMESPACE:
    case OID_REGCOLLATION:
    case OID_ACLITEM:
    case OID_RECORD:
        return true;
    case OID_TIME:
    case OID_TIMETZ:
        return reading;
    case OID_INT2VECTOR:
    case OID_OIDVECTOR:
        return false;
    default:
        return t != NULL &&
               (t->element_oid != 0 || (t->kind != TYPE_BASE && t->kind != TYPE_PSEUDO));
    }
}

static enum volatility volatility_of_text(uint32_t from, uint32_t to)
{
    const struct type *a = type_by_oid(from), *b = type_by_oid(to);

    if (a != NULL && b != NULL && a->element_oid != 0 && b->element_oid != 0)
        return volatility_of_text(a->element_oid, b->element_oid); /* element by element */
    return text_varies(from, false) || text_varies(to, true) ? VOLATILITY_STABLE
                                                             : VOLATILITY_IMMUTABLE;
}

/* A function that prints a value of any type is only as stable as that type's text form. */
static enum volatility volatility_of_call(const struct expr *e)
{
    enum { ANY_TEXT_CAT = 2004, TEXT_ANY_CAT = 2003, QUOTE_LITERAL = 1285, QUOTE_NULLABLE = 1290 };

    switch (e->call.fn->oid) {
    case ANY_TEXT_CAT:
    case QUOTE_LITERAL:
    case QUOTE_NULLABLE:
        return volatility_of_text(e->call.args[0]->type, OID_TEXT);
    case TEXT_ANY_CAT:
        return volatility_of_text(e->call.args[1]->type, OID_TEXT);
    default:
        return e->call.fn->volatility;
    }
}

enum volatility expr_own_volatility(const struct expr *e)
{
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_SET_CALL:
        return volatility_of_call(e);
    case EXPR_AGGREGATE:
        return e->aggregate.fn->volatility;
    case EXPR_CAST:
        if (e->cast.element_cast != NULL && e->cast.element_cast->fn != NULL)
            return e->cast.element_cast->fn->volatility;
        return e->cast.method == CAST_BY_IO ? volatility_of_text(e->cast.arg->type, e->type)
                                            : VOLATILITY_IMMUTABLE;
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        return volatility_of_op(e->binary.op);
    case EXPR_SUBQUERY: /* not inspected, so never evaluated early */
        return VOLATILITY_VOLATILE;
    default:
        return VOLATILITY_IMMUTABLE;
    }
}

static bool volatility_visit(struct expr **child, void *ctx)
{
    enum volatility *v = ctx;

    *v = volatility_max(*v, expr_volatility(*child));
    return *v != VOLATILITY_VOLATILE;
}

enum volatility expr_volatility(const struct expr *e)
{
    enum volatility v = expr_own_volatility(e);

    /* The walk passes writable pointers to children, but this visitor only reads. */
    if (v != VOLATILITY_VOLATILE)
        expr_walk_children((struct expr *)(uintptr_t)e, volatility_visit, &v);
    return v;
}

uint32_t set_call_column_type(const struct expr *call, size_t column)
{
    const struct function *f = call->call.fn;

    if (f->column_types[column] != OID_ANYELEMENT)
        return f->column_types[column];
    for (size_t i = 0; i < call->call.arg_count; i++) {
        if (f->arg_types[i] == OID_ANYARRAY)
            return type_by_oid(call->call.args[i]->type)->element_oid;
    }
    return OID_ANYELEMENT;
}

static bool equal_or_absent(const struct expr *a, const struct expr *b)
{
    return a == NULL || b == NULL ? a == b : expr_equal(a, b);
}

bool expr_equal_parts(const struct expr *a, const struct expr *b)
{
    if (a->kind == EXPR_FIELD)
        return a->field.position == b->field.position &&
               expr_equal(a->field.record, b->field.record) &&
               equal_or_absent(a->field.value, b->field.value);
    if (a->subscript.is_slice != b->subscript.is_slice || a->subscript.count != b->subscript.count)
        return false;
    for (size_t i = 0; i < a->subscript.count; i++)
        if (!equal_or_absent(a->subscript.lower[i], b->subscript.lower[i]) ||
            !equal_or_absent(a->subscript.upper[i], b->subscript.upper[i]))
            return false;
    return expr_equal(a->subscript.array, b->subscript.array) &&
           equal_or_absent(a->subscript.value, b->subscript.value);
}
