/* x = ANY (a long list), and x <> ALL (...). The elements are put into a hash table on first use,
 * so that each row costs one lookup. */
#include "sql/eval/eval_internal.h"
#include "sql/eval/row_table.h"
#include "sql/knobs.h"
#include "sql/types/container/array.h"

/* Fewer are compared one by one, as in PostgreSQL. */
enum { ELEMENTS_PER_SLICE = 4096 };

struct element_table {
    struct row_table *rows; /* NULL: too few elements for one */
    bool              has_null;
};

static const struct operator_def *equality_of(const struct expr *x)
{
    const struct operator_def *op = x->binary.op;

    return x->binary.all && op->negator != 0 ? operator_by_oid(op->negator) : op;
}

static bool is_fixed_element(const struct eval_context *ec, const struct expr *e)
{
    return e->kind == EXPR_CONST || (e->kind == EXPR_PARAM && !ec->params_vary);
}

static bool is_fixed_visit(struct expr **place, void *ctx)
{
    const struct eval_context *ec = ctx;
    const struct expr         *e = *place;

    switch (e->kind) {
    case EXPR_SLOT:
    case EXPR_OUTER:
        return false;
    case EXPR_PARAM:
        return !ec->params_vary;
    case EXPR_CONST:
        return true;
    case EXPR_SUBQUERY: /* run once, whatever it calls */
        return ec->subqueries != NULL && !ec->subqueries->uses_outer(ec, e) &&
               e->subquery.left_count == 0;
    default:
        return !(expr_own_effects(e) & (EFFECT_VOLATILE | EFFECT_NOTICE | EFFECT_HIDDEN)) &&
               expr_walk_children(*place, is_fixed_visit, ctx);
    }
}

/* An array that is the same for all rows of the execution. */
static bool is_fixed_array(const struct eval_context *ec, const struct expr *e)
{
    struct expr *x = (struct expr *)(uintptr_t)e; /* the walk does not modify it */

    return is_fixed_visit(&x, (void *)(uintptr_t)ec);
}

static const struct type *element_type(const struct expr *right)
{
    const struct type *array = type_by_oid(right->type);

    return array != NULL ? type_by_oid(array->element_oid) : NULL;
}

bool eval_hash_alike(const struct type *l, const struct type *r)
{
    return l != NULL && r != NULL && l->hash != NULL && l->hash == r->hash &&
           l->compare == r->compare;
}

bool eval_in_is_hashed(const struct eval_context *ec, const struct expr *x)
{
    const struct operator_def *equal = equality_of(x);
    const struct expr         *right = x->binary.right;

    if (equal == NULL || equal->order != '=' || !equal->can_hash ||
        (x->binary.all && equal == x->binary.op) ||
        !eval_hash_alike(type_by_oid(x->binary.left->type), element_type(right)))
        return false;
    if (right->kind != EXPR_ARRAY)
        return is_fixed_array(ec, right);
    if (!KNOB_REACHED(right->list.count, HASHED_IN_LIST_MIN))
        return false;
    for (size_t i = 0; i < right->list.count; i++) {
        if (!is_fixed_element(ec, right->list.args[i]) || right->list.args[i]->type == right->type)
            return false;
    }
    return true;
}

static void add_element(struct element_table *t, datum v, bool null)
{
    uint64_t hash;

    if (null) {
        t->has_null = true;
        return;
    }
    hash = row_table_hash(t->rows, &v, &null);
    if (row_table_find(t->rows, hash, &v, &null) == NULL) {
        struct kept_row row = {.values = ARENA_NEW(row_table_arena(t->rows), datum),
                               .nulls = ARENA_NEW(row_table_arena(t->rows), bool)};

        *row.values = v;
        row_table_add(t->rows, hash, row);
    }
}

static struct row_table *new_rows(struct eval *e)
{
    struct arena       *a = e->context->arena;
    const struct type **types = ARENA_NEW(a, const struct type *);

    *types = element_type(e->expr->binary.right);
    return row_table_new(a, types, 1);
}

static status add_written(struct eval *e, struct element_table *t)
{
    const struct expr         *list = e->expr->binary.right;
    const struct eval_context *ec = e->context;

    t->rows = new_rows(e);
    for (size_t i = 0; i < list->list.count; i++) {
        const struct expr *x = list->list.args[i];

        if (x->kind == EXPR_CONST)
            add_element(t, x->constant.value, x->constant.is_null);
        else
            add_element(t, ec->params[x->param.number - 1], ec->param_nulls[x->param.number - 1]);
        if (i % ELEMENTS_PER_SLICE == ELEMENTS_PER_SLICE - 1)
            TRY_RETURN(sql_check_interrupts(ec->c));
    }
    return STATUS_OK;
}

static status add_packed(struct eval *e, const struct eval_row *row, struct element_table *t)
{
    struct array_view view;
    datum             v;
    bool              null;

    TRY_RETURN(eval_one(e->args[1], row, e->context->arena, &v, &null));
    if (null)
        return STATUS_OK;
    TRY_RETURN(array_open(v.s, &view));
    if (!KNOB_REACHED(view.count, HASHED_IN_LIST_MIN))
        return STATUS_OK;
    t->rows = new_rows(e);
    for (size_t i = 1; array_next(&view, &v, &null); i++) {
        add_element(t, v, null);
        if (i % ELEMENTS_PER_SLICE == 0)
            TRY_RETURN(sql_check_interrupts(e->context->c));
    }
    return STATUS_OK;
}

status eval_in_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                   bool *null)
{
    struct element_table *t = e->elements;
    datum                 x;
    bool                  is_null;

    if (t == NULL) {
        t = ARENA_NEW(e->context->arena, struct element_table);
        if (e->arg_count == 1)
            TRY_RETURN(add_written(e, t));
        else
            TRY_RETURN(add_packed(e, row, t));
        e->elements = t;
    }
    if (t->rows == NULL)
        return eval_array_op_one(e, row, a, out, null);
    TRY_RETURN(eval_one(e->args[0], row, a, &x, &is_null));
    out->b = e->expr->binary.all;
    *null = is_null;
    if (is_null)
        return STATUS_OK;
    if (row_table_find(t->rows, row_table_hash(t->rows, &x, &is_null), &x, &is_null) != NULL)
        out->b = !out->b;
    else
        *null = t->has_null;
    return STATUS_OK;
}
