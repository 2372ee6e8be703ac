#include "sql/bind/bind_internal.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/pattern_order.h"
#include "sql/catalog/named/collation.h"

/* Collation derivation (PostgreSQL 15 section 24.2.1). This file reports collation conflicts, and
 * bind/expressions/collate.h applies the collations. The check runs only if a query names a
 * collation, or reads a column with a non-default one. */

enum strength { COLLATION_NONE, COLLATION_IMPLICIT, COLLATION_CONFLICT, COLLATION_EXPLICIT };

struct derived {
    enum strength strength;
    uint32_t      collation, other; /* other: of a conflict */
    int           location;
};

struct derivation {
    struct binder *b;
    struct derived d; /* over all inputs so far */
    status         st;
};

static bool is_collatable(uint32_t type)
{
    const struct type *t = type_by_oid(type);

    return t != NULL && t->collatable;
}

static status mismatch(struct binder *b, const char *kind, const struct derived *d, uint32_t other,
                       int location)
{
    return binder_at(b, location,
                     status_new(ST_COLLATION_MISMATCH,
                                "collation mismatch between %s collations \"%s\" and \"%s\"", kind,
                                collation_label(b->c->catalog, b->a, d->collation),
                                collation_label(b->c->catalog, b->a, other)));
}

static status implicit_mismatch(struct binder *b, const struct derived *d)
{
    return status_hint(mismatch(b, "implicit", d, d->other, d->location),
                       "You can choose the collation by applying the COLLATE clause to one or both "
                       "expressions.");
}

static status indeterminate(const char *purpose)
{
    return status_hint(status_new(ST_INDETERMINATE_COLLATION,
                                  "could not determine which collation to use for string %s",
                                  purpose),
                       "Use the COLLATE clause to set the collation explicitly.");
}

/* The stronger derivation wins. Of two implicit ones, the non-default collation wins. */
static void merge(struct derivation *into, struct derived d)
{
    struct derived *all = &into->d;

    if (d.strength > all->strength) {
        *all = d;
        return;
    }
    if (d.strength < all->strength || d.collation == all->collation)
        return;
    if (d.strength == COLLATION_EXPLICIT && st_ok(into->st))
        into->st = mismatch(into->b, "explicit", all, d.collation, d.location);
    if (d.strength != COLLATION_IMPLICIT || d.collation == OID_COLLATION_DEFAULT)
        return;
    if (all->collation == OID_COLLATION_DEFAULT) {
        *all = d;
        return;
    }
    all->strength = COLLATION_CONFLICT;
    all->other = d.collation;
    all->location = d.location;
}

static void merge_implicit(struct derivation *into, uint32_t collation, int location)
{
    if (collation != 0)
        merge(into, (struct derived){.strength = COLLATION_IMPLICIT,
                                     .collation = collation,
                                     .location = location});
}

/* Many kinds of expression are created with the default collation. The columns of a subquery or
 * view take theirs from the expression, so store in it any collation that changes the order. */
static void note_derived(struct expr *e, uint32_t collation)
{
    if (e->collation == OID_COLLATION_DEFAULT && collation_may_be_icu(collation))
        e->collation = collation;
}

static bool derive_child(struct expr **child, void *ctx);

/* For an expression whose collation does not propagate to its parent. */
static struct derived derive_alone(struct derivation *around, struct expr *e)
{
    struct derivation own = {.b = around->b};

    if (e != NULL)
        derive_child(&e, &own);
    if (st_ok(around->st))
        around->st = own.st;
    else
        st_clear(own.st);
    return own.d;
}

/* Values that are compared pairwise: two rows, or a row and a subquery's columns. */
static void derive_pair(struct derivation *around, struct expr *left, struct expr *right,
                        const char *purpose)
{
    struct derivation pair = {.b = around->b};

    derive_child(&left, &pair);
    if (expr_is_collate(right))
        derive_child(&right, &pair);
    else
        merge_implicit(&pair, right->collation, right->location);
    if (st_ok(pair.st) && pair.d.strength == COLLATION_CONFLICT)
        pair.st = indeterminate(purpose);
    if (st_ok(around->st))
        around->st = pair.st;
    else
        st_clear(pair.st);
}

static void derive_subquery(struct derivation *around, struct expr *e)
{
    const struct target *targets = e->subquery.query->targets;

    for (size_t i = 0; i < e->subquery.left_count; i++)
        derive_pair(around, e->subquery.left[i], targets[i].expr,
                    e->subquery.kind == SUBQUERY_ANY && e->subquery.ops[i]->order == '=' &&
                            !e->subquery.correlated
                        ? "hashing"
                        : "comparison");
    if (e->subquery.kind != SUBQUERY_SCALAR && e->subquery.kind != SUBQUERY_ARRAY)
        return;
    merge_implicit(around, targets[0].expr->collation, e->location);
    note_derived(e, targets[0].expr->collation);
}

/* An aggregate's sort keys have their own collations. */
static void derive_aggregate(struct derivation *inner, const struct expr *e)
{
    size_t args = e->aggregate.arg_count;

    for (size_t i = 0; i < args; i++)
        derive_child(&e->aggregate.args[i], inner);
    for (size_t i = 0; i < e->aggregate.order_count; i++) {
        struct derived d = derive_alone(inner, e->aggregate.args[e->aggregate.order[i].target]);

        if (st_ok(inner->st) && d.strength == COLLATION_CONFLICT)
            inner->st = implicit_mismatch(inner->b, &d);
    }
    derive_alone(inner, e->aggregate.filter);
}

static void derive_parts(struct derivation *inner, struct expr *e)
{
    switch (e->kind) {
    case EXPR_ROW:
        for (size_t i = 0; i < e->list.count; i++)
            derive_alone(inner, e->list.args[i]);
        return;
    case EXPR_ROW_COMPARE:
        for (size_t i = 0; i < e->row_compare.count; i++)
            derive_pair(inner, e->row_compare.left[i], e->row_compare.right[i], "comparison");
        return;
    case EXPR_CASE:
        /* Also the copy for printing, in which the planner must find the GROUP BY keys. */
        derive_alone(inner, e->case_when.operand);
        for (size_t i = 0; i < e->case_when.count; i++) {
            derive_alone(inner, e->case_when.conditions[i]);
            derive_child(&e->case_when.results[i], inner);
        }
        derive_child(&e->case_when.otherwise, inner);
        return;
    case EXPR_SUBSCRIPT:
        derive_child(&e->subscript.array, inner);
        for (size_t i = 0; i < e->subscript.count; i++) {
            derive_alone(inner, e->subscript.lower[i]);
            derive_alone(inner, e->subscript.upper[i]);
        }
        if (e->subscript.value != NULL)
            derive_child(&e->subscript.value, inner);
        return;
    case EXPR_AGGREGATE:
        derive_aggregate(inner, e);
        return;
    case EXPR_WINDOW:
        for (size_t i = 0; i < e->window.arg_count; i++)
            derive_child(&e->window.args[i], inner);
        for (size_t i = 0; i < e->window.key_count; i++)
            derive_alone(inner, e->window.keys[i]);
        derive_alone(inner, e->window.filter);
        return;
    default:
        walk_collation_inputs(e, derive_child, inner);
        return;
    }
}

static bool compares(const struct expr *e)
{
    return (e->kind == EXPR_CALL && e->call.op != NULL && e->call.op->order != 0 &&
            !operator_ignores_collation(e->call.op)) ||
           e->kind == EXPR_NULLIF || e->kind == EXPR_DISTINCT || e->kind == EXPR_ARRAY_OP ||
           e->kind == EXPR_MINMAX;
}

static bool derive_child(struct expr **child, void *ctx)
{
    struct derivation *around = ctx, inner = {.b = around->b};
    struct expr       *e = *child;

    if (e->kind == EXPR_SUBQUERY) {
        derive_subquery(around, e);
        return st_ok(around->st);
    }
    derive_parts(&inner, e);
    if (st_ok(inner.st) && inner.d.strength == COLLATION_CONFLICT && compares(e))
        inner.st = indeterminate("comparison");
    if (!st_ok(inner.st)) {
        if (st_ok(around->st))
            around->st = inner.st;
        else
            st_clear(inner.st);
        return false;
    }
    if (!expr_is_collate(e))
        note_derived(e, inner.d.collation);
    if (expr_is_collate(e))
        merge(around, (struct derived){.strength = COLLATION_EXPLICIT,
                                       .collation = e->collation,
                                       .location = e->location});
    else if (is_collatable(e->type) && inner.d.strength != COLLATION_NONE &&
             !cast_sets_collation(e))
        merge(around, inner.d);
    else if (is_collatable(e->type))
        merge_implicit(around, e->collation, e->location);
    return st_ok(around->st);
}

/* ---- queries ---- */

static enum walk_step stop_at_unusual(struct expr **e, UNUSED int depth, UNUSED void *ctx)
{
    return (*e)->collation >= OID_COLLATION_POSIX ? WALK_STOP : WALK_INTO;
}

/* Inner queries have already been checked. */
static enum walk_step skip_inner(UNUSED struct query *q, int depth, UNUSED void *ctx)
{
    return depth == 0 ? WALK_INTO : WALK_PAST;
}

static const struct walker find_unusual = {.expr = stop_at_unusual, .query = skip_inner};

static bool is_compared(const struct query *q, int target)
{
    bool found = q->distinct && !q->targets[target].hidden;

    for (size_t i = 0; i < q->sort_count; i++)
        found |= q->sort[i].target == target;
    for (size_t i = 0; i < q->group_count; i++)
        found |= q->group[i] == target;
    for (size_t i = 0; i < q->distinct_on_count; i++)
        found |= q->distinct_on[i] == target;
    return found;
}

static void check_from(struct derivation *all, const struct from_node *f)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return;
    check_from(all, f->left);
    check_from(all, f->right);
    derive_alone(all, f->on);
}

status check_collations(struct scope *s)
{
    struct derivation   all = {.b = s->b};
    const struct query *q = s->q;

    /* A conflict needs at least one non-default collation. */
    if (!s->b->collates && walk_query(s->q, 0, &find_unusual))
        return STATUS_OK;
    s->b->collates = true; /* it may propagate to enclosing queries */
    for (size_t i = 0; i < q->target_count && st_ok(all.st); i++) {
        struct derived d = derive_alone(&all, q->targets[i].expr);

        if (st_ok(all.st) && d.strength == COLLATION_CONFLICT && is_compared(q, (int)i))
            all.st = implicit_mismatch(s->b, &d);
    }
    check_from(&all, q->from);
    derive_alone(&all, q->where);
    derive_alone(&all, q->having);
    for (size_t i = 0; i < q->returning_count; i++)
        derive_alone(&all, q->returning[i].expr);
    return all.st;
}

status common_collation(struct binder *b, struct expr *const *list, size_t count, bool may_lack,
                        uint32_t *out)
{
    struct derivation all = {.b = b};
    bool              needed = b->collates;

    for (size_t i = 0; i < count && !needed; i++)
        needed = !walk_expr(&(struct expr *){list[i]}, 0, &find_unusual);
    if (!needed) {
        for (size_t i = 0; i < count && *out == OID_COLLATION_DEFAULT; i++)
            if (output_collation(list[i]) == OID_COLLATION_C)
                *out = OID_COLLATION_C;
        return STATUS_OK;
    }
    for (size_t i = 0; i < count; i++) {
        struct expr *e = list[i];

        derive_child(&e, &all);
    }
    TRY_RETURN(all.st);
    if (all.d.strength == COLLATION_CONFLICT && !may_lack)
        return implicit_mismatch(b, &all.d);
    *out = all.d.strength == COLLATION_CONFLICT ? 0 : all.d.collation;
    return STATUS_OK;
}

status check_sort_collations(struct scope *s)
{
    const struct query *q = s->q;

    for (size_t i = 0; i < q->sort_count; i++) {
        const struct expr *e = q->targets[q->sort[i].target].expr;

        if (e->collation == 0 && is_collatable(e->type))
            return indeterminate("comparison");
    }
    return STATUS_OK;
}
