/* Lists of expressions, and walks through expressions and queries. */
#include <string.h>

#include "sql/plan/planner_internal.h"

void exprs_add(struct arena *a, struct exprs *l, struct expr *e)
{
    ARENA_GROW(a, l->items, l->count, l->capacity);
    l->items[l->count++] = e;
}

void exprs_add_all(struct arena *a, struct exprs *l, const struct exprs *more)
{
    for (size_t i = 0; i < more->count; i++)
        exprs_add(a, l, more->items[i]);
}

/* A shortcut for the join search, which mostly compares columns. */
static inline bool are_different_columns(const struct expr *x, const struct expr *y)
{
    return x->kind == EXPR_COLUMN && y->kind == EXPR_COLUMN &&
           (x->column.table != y->column.table || x->column.column != y->column.column);
}

bool exprs_have(const struct exprs *l, const struct expr *e)
{
    for (size_t i = 0; i < l->count; i++) {
        if (!are_different_columns(l->items[i], e) && expr_equal(l->items[i], e))
            return true;
    }
    return false;
}

void exprs_add_new(struct arena *a, struct exprs *l, struct expr *e)
{
    if (!exprs_have(l, e))
        exprs_add(a, l, e);
}

void exprs_add_conjuncts(struct arena *a, struct exprs *l, struct expr *e)
{
    if (e == NULL)
        return;
    if (e->kind != EXPR_AND) {
        exprs_add(a, l, e);
        return;
    }
    for (size_t i = 0; i < e->list.count; i++)
        exprs_add_conjuncts(a, l, e->list.args[i]);
}

struct expr *exprs_and(struct arena *a, const struct exprs *l)
{
    struct expr *e;

    if (l->count == 0)
        return NULL;
    if (l->count == 1)
        return l->items[0];
    e = expr_new(a, EXPR_AND, OID_BOOL, -1, -1);
    e->list.count = l->count;
    e->list.args = ARENA_ARRAY(a, struct expr *, l->count);
    memcpy(e->list.args, l->items, l->count * sizeof *l->items);
    return e;
}

struct expr *expr_and(struct arena *a, struct expr *x, struct expr *y)
{
    struct exprs l = {0};

    exprs_add_conjuncts(a, &l, x);
    exprs_add_conjuncts(a, &l, y);
    return exprs_and(a, &l);
}

struct expr *expr_column(struct arena *a, const struct table_ref *ref, int table, int16_t column)
{
    struct expr *e;

    if (column == ROW_KEY_COLUMN || column == TABLE_OID_COLUMN) {
        e = expr_new(a, EXPR_COLUMN, column == ROW_KEY_COLUMN ? OID_BYTEA : OID_OID, -1, -1);
    } else {
        e = expr_new(a, EXPR_COLUMN, ref->column_types[column - 1],
                     ref->column_typmods != NULL ? ref->column_typmods[column - 1] : -1, -1);
        e->collation = ref->column_collations != NULL ? ref->column_collations[column - 1] : 0;
    }
    e->column.table = table;
    e->column.column = column;
    return e;
}

struct expr *expr_strip(struct expr *e)
{
    return expr_uncast(e, KEEPS_VALUE);
}

bool strip_keeps_equality(struct expr *e)
{
    return expr_uncast(e, KEEPS_ORDER) == expr_strip(e);
}

/* ---- walks ---- */

bool from_has_table(const struct from_node *f, int table)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return f != NULL && f->table == table;
    return from_has_table(f->left, table) || from_has_table(f->right, table);
}

bool plan_walk_children(struct expr *e, bool (*visit)(struct expr **child, void *ctx), void *ctx)
{
    if (e->kind != EXPR_SUBQUERY)
        return expr_walk_children(e, visit, ctx);
    for (size_t i = 0; i < e->subquery.left_count; i++) {
        if (!visit(&e->subquery.left[i], ctx))
            return false;
    }
    for (size_t i = 0; i < e->subquery.arg_count; i++) {
        if (!visit(&e->subquery.args[i], ctx))
            return false;
    }
    return true;
}

static struct expr **copy_list(struct arena *a, struct expr **list, size_t count)
{
    struct expr **out = ARENA_ARRAY(a, struct expr *, count);

    for (size_t i = 0; i < count; i++)
        out[i] = plan_copy_expr(a, list[i]);
    return out;
}

static bool copy_subquery_parts(struct expr **child, void *ctx)
{
    struct expr *e = *child;

    if (e->kind == EXPR_SUBQUERY) {
        *child = plan_copy_expr(ctx, e);
        return true;
    }
    return expr_walk_children(e, copy_subquery_parts, ctx);
}

struct expr *plan_copy_expr(struct arena *a, const struct expr *e)
{
    if (e->kind == EXPR_SUBQUERY) {
        struct expr *copy = ARENA_NEW(a, struct expr);

        *copy = *e;
        if (e->subquery.plan == NULL)
            copy->subquery.query = query_copy(a, e->subquery.query);
        copy->subquery.left = copy_list(a, e->subquery.left, e->subquery.left_count);
        copy->subquery.args = copy_list(a, e->subquery.args, e->subquery.arg_count);
        return copy;
    }
    struct expr *copy = expr_copy(a, e);

    expr_walk_children(copy, copy_subquery_parts, a);
    return copy;
}

struct has_kind {
    enum expr_kind kind;
    bool           found;
};

static bool has_kind_visit(struct expr **e, void *ctx)
{
    struct has_kind *h = ctx;

    h->found |= (*e)->kind == h->kind;
    return !h->found && plan_walk_children(*e, has_kind_visit, ctx);
}

bool expr_has_kind(struct expr *e, enum expr_kind kind)
{
    struct has_kind h = {.kind = kind};

    has_kind_visit(&e, &h);
    return h.found;
}

struct expr *operator_call(struct arena *a, const struct operator_def *op, struct expr *left,
                           struct expr *right)
{
    struct expr *call = expr_new(a, EXPR_CALL, OID_BOOL, -1, -1);

    call->call.fn = op->fn;
    call->call.op = op;
    call->call.arg_count = 2;
    call->call.args = ARENA_ARRAY(a, struct expr *, 2);
    call->call.args[0] = left;
    call->call.args[1] = right;
    return call;
}

struct rels_walk {
    const struct level *lv;
    uint64_t            rels;
};

static bool rels_visit(struct expr **e, void *ctx)
{
    struct rels_walk *w = ctx;

    if ((*e)->kind == EXPR_COLUMN && (*e)->column.levels_up == 0) {
        int rel = w->lv->rel_of_table[(*e)->column.table];

        if (rel >= 0)
            w->rels |= UINT64_C(1) << rel;
        return true;
    }
    return plan_walk_children(*e, rels_visit, ctx);
}

uint64_t expr_rels(const struct level *lv, struct expr *e)
{
    struct rels_walk w = {.lv = lv};

    rels_visit(&e, &w);
    return w.rels;
}

bool expr_is_fixed(const struct level *lv, struct expr *e)
{
    return expr_rels(lv, e) == 0 && expr_is_stable(e) && !expr_has_kind(e, EXPR_AGGREGATE);
}

/* ---- columns of whole queries ---- */

struct map_walk {
    map_fn *fn;
    void   *ctx;
};

static enum walk_step map_visit(struct expr **place, int depth, void *ctx)
{
    const struct map_walk *w = ctx;
    enum expr_kind         kind = (*place)->kind;

    if (kind == EXPR_COLUMN || kind == EXPR_AGGREGATE)
        *place = w->fn(*place, depth, w->ctx);
    return kind == EXPR_COLUMN ? WALK_PAST : WALK_INTO;
}

struct expr *expr_map_columns(struct expr *e, int depth, map_fn *fn, void *ctx)
{
    struct map_walk w = {fn, ctx};

    (void)walk_expr(&e, depth, &(struct walker){.expr = map_visit, .ctx = &w});
    return e;
}

void query_map_columns(struct query *q, int depth, map_fn *fn, void *ctx)
{
    struct map_walk w = {fn, ctx};

    (void)walk_query(q, depth, &(struct walker){.expr = map_visit, .ctx = &w});
}
