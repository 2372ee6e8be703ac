#include "sql/bind/walk.h"

#include "sql/bind/bind_internal.h"

/* ---- the parts of one query ---- */

struct parts {
    query_visit visit;
    inner_visit inner;
    void       *ctx;
};

static bool walk_inner(struct query *q, const struct parts *w)
{
    return q == NULL || w->inner(q, NULL, w->ctx);
}

static bool walk_one(struct expr **e, const struct parts *w)
{
    return *e == NULL || w->visit(e, 0, w->ctx);
}

static bool walk_from(struct from_node *f, const struct parts *w)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return true;
    return walk_from(f->left, w) && walk_from(f->right, w) && walk_one(&f->on, w);
}

static bool walk_targets(struct target *targets, size_t count, const struct parts *w)
{
    for (size_t i = 0; i < count; i++)
        if (!walk_one(&targets[i].expr, w))
            return false;
    return true;
}

static bool walk_table(struct table_ref *t, const struct parts *w)
{
    if (t->kind == TABLE_REF_SUBQUERY && t->query != NULL && !w->inner(t->query, t, w->ctx))
        return false;
    if (!walk_one(&t->visible, w))
        return false;
    for (size_t i = 0; i < t->barrier_count; i++)
        if (!walk_one(&t->barriers[i], w))
            return false;
    if (!walk_one(&t->function, w))
        return false;
    for (size_t i = 0; t->kind == TABLE_REF_VALUES && i < t->value_row_count; i++)
        for (size_t j = 0; j < t->column_count; j++)
            if (!walk_one(&t->values[i][j], w))
                return false;
    return true;
}

static bool walk_assignments(struct assignment *sets, size_t count, const struct parts *w)
{
    for (size_t i = 0; i < count; i++)
        if (!walk_one(&sets[i].value, w))
            return false;
    return true;
}

static bool walk_set_op(struct set_op *op, const struct parts *w)
{
    if (op == NULL)
        return true;
    return walk_set_op(op->left_op, w) && walk_set_op(op->right_op, w) &&
           walk_inner(op->left_query, w) && walk_inner(op->right_query, w);
}

static bool walk_clauses(struct query *q, const struct parts *w)
{
    return walk_from(q->from, w) && walk_one(&q->where, w) &&
           walk_targets(q->targets, q->target_count, w) && walk_one(&q->having, w) &&
           walk_one(&q->limit, w) && walk_one(&q->offset, w) && walk_set_op(q->set_op, w) &&
           walk_assignments(q->assignments, q->assignment_count, w) &&
           walk_targets(q->returning, q->returning_count, w);
}

bool query_walk_level(struct query *q, query_visit visit, inner_visit inner, void *ctx)
{
    const struct parts w = {visit, inner, ctx};

    for (size_t i = 0; i < q->table_count; i++)
        if (!walk_table(q->tables[i], &w))
            return false;
    for (size_t i = 0; i < q->cte_count; i++)
        if (!walk_inner(q->ctes[i].query, &w) || !walk_inner(q->ctes[i].recursive, &w))
            return false;
    /* The source of an INSERT is the query of one of its tables, too. */
    if (q->source != NULL && q->source_table < 0 && !walk_inner(q->source, &w))
        return false;
    if (q->on_conflict != NULL &&
        !(walk_assignments(q->on_conflict->sets, q->on_conflict->set_count, &w) &&
          walk_one(&q->on_conflict->where, &w)))
        return false;
    for (size_t i = 0; i < q->row_check_count; i++)
        if (!walk_one(&q->row_checks[i].condition, &w))
            return false;
    for (size_t i = 0; i < q->rule_action_count; i++)
        if (!walk_inner(q->rule_actions[i], &w))
            return false;
    return walk_clauses(q, &w);
}

/* ---- whole trees ---- */

struct position {
    const struct walker *w;
    int                  depth;
};

static bool visit_expr(struct expr **place, void *ctx)
{
    const struct position *at = ctx;
    enum walk_step         step =
        at->w->expr != NULL ? at->w->expr(place, at->depth, at->w->ctx) : WALK_INTO;
    struct expr *e = *place;

    if (step != WALK_INTO)
        return step == WALK_PAST;
    if (e->kind == EXPR_SUBQUERY && !walk_query(e->subquery.query, at->depth + 1, at->w))
        return false;
    for (size_t i = 0; e->kind == EXPR_SUBQUERY && i < e->subquery.arg_count; i++)
        if (!visit_expr(&e->subquery.args[i], ctx))
            return false;
    return expr_walk_children(e, visit_expr, ctx);
}

static bool visit_clause(struct expr **e, UNUSED int levels, void *ctx)
{
    return visit_expr(e, ctx);
}

static bool visit_inner(struct query *q, UNUSED struct table_ref *t, void *ctx)
{
    const struct position *at = ctx;

    return walk_query(q, at->depth + 1, at->w);
}

bool walk_query(struct query *q, int depth, const struct walker *w)
{
    enum walk_step step = q == NULL          ? WALK_PAST
                          : w->query != NULL ? w->query(q, depth, w->ctx)
                                             : WALK_INTO;

    if (step != WALK_INTO)
        return step == WALK_PAST;
    return query_walk_level(q, visit_clause, visit_inner, &(struct position){w, depth});
}

bool walk_expr(struct expr **e, int depth, const struct walker *w)
{
    return *e == NULL || visit_expr(e, &(struct position){w, depth});
}

/* ---- the columns of one level ---- */

struct own_columns {
    column_visit visit;
    void        *ctx;
};

static enum walk_step visit_own_column(struct expr **place, int depth, void *ctx)
{
    const struct own_columns *w = ctx;

    if ((*place)->kind != EXPR_COLUMN)
        return WALK_INTO;
    return (*place)->column.levels_up != depth || w->visit(place, w->ctx) ? WALK_PAST : WALK_STOP;
}

bool query_walk_columns(struct query *q, column_visit visit, void *ctx)
{
    struct own_columns own = {visit, ctx};

    return walk_query(q, 0, &(struct walker){.expr = visit_own_column, .ctx = &own});
}

bool expr_walk_columns(struct expr **e, column_visit visit, void *ctx)
{
    struct own_columns own = {visit, ctx};

    return walk_expr(e, 0, &(struct walker){.expr = visit_own_column, .ctx = &own});
}

static bool move_column(struct expr **column, void *table)
{
    (*column)->column.table = *(const int *)table;
    return true;
}

void expr_move_to_table(struct expr *e, int table)
{
    (void)expr_walk_columns(&e, move_column, &table);
}

/* ---- shifting levels ---- */

int expr_levels_up(const struct expr *e)
{
    return e->kind == EXPR_COLUMN      ? e->column.levels_up
           : e->kind == EXPR_AGGREGATE ? e->aggregate.levels_up
                                       : -1;
}

enum walk_step walk_stop_at_outer(struct expr **e, int depth, UNUSED void *ctx)
{
    return expr_levels_up(*e) > depth ? WALK_STOP : WALK_INTO;
}

static enum walk_step shift_expr(struct expr **place, int depth, void *by)
{
    struct expr *e = *place;

    if (expr_levels_up(e) >= depth)
        *(e->kind == EXPR_COLUMN ? &e->column.levels_up : &e->aggregate.levels_up) += *(int *)by;
    return WALK_INTO;
}

static enum walk_step shift_cte_refs(struct query *q, int depth, void *by)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind == TABLE_REF_CTE && q->tables[i]->cte_levels_up >= depth)
            q->tables[i]->cte_levels_up += *(int *)by;
    return WALK_INTO;
}

void query_shift_outer(struct query *q, int by)
{
    (void)walk_query(q, 1, &(struct walker){shift_expr, shift_cte_refs, &by});
}

void expr_shift(struct expr *e, int from, int by)
{
    if (by != 0)
        (void)walk_expr(&e, from, &(struct walker){shift_expr, shift_cte_refs, &by});
}

struct expr *expr_shift_levels(struct arena *a, const struct expr *e, int by)
{
    struct expr *copy = expr_copy_deep(a, e);

    expr_shift(copy, 0, by);
    return copy;
}

/* ---- predicates ---- */

static enum walk_step stop_at_column(struct expr **e, int depth, UNUSED void *ctx)
{
    return (*e)->kind == EXPR_COLUMN && (*e)->column.levels_up == depth ? WALK_STOP : WALK_INTO;
}

bool expr_has_columns(struct expr *e, int levels)
{
    return !walk_expr(&e, levels, &(struct walker){.expr = stop_at_column});
}

static enum walk_step stop_at_cte_ref(struct query *q, int depth, void *below)
{
    for (size_t i = 0; i < q->table_count; i++) {
        int level = q->tables[i]->cte_levels_up - depth;

        if (q->tables[i]->kind == TABLE_REF_CTE && level >= 0 && level < *(int *)below)
            return WALK_STOP;
    }
    return WALK_INTO;
}

bool expr_reads_cte_within(struct expr *e, int levels)
{
    return !walk_expr(&e, 0, &(struct walker){.query = stop_at_cte_ref, .ctx = &levels});
}

struct find {
    enum expr_kind kind;
    struct expr   *found;
};

static bool find_child(struct expr **child, void *ctx)
{
    struct find *f = ctx;

    if ((*child)->kind == f->kind)
        f->found = *child;
    return f->found == NULL && expr_walk_children(*child, find_child, f);
}

struct expr *expr_find(struct expr *e, enum expr_kind kind)
{
    struct find f = {.kind = kind};

    find_child(&e, &f);
    return f.found;
}

bool expr_contains(struct expr *e, enum expr_kind kind)
{
    return expr_find(e, kind) != NULL;
}

const struct expr *expr_without_implicit(const struct expr *e)
{
    for (;;) {
        if (e->kind == EXPR_CAST && e->cast.is_implicit)
            e = e->cast.arg;
        else if (e->kind == EXPR_CALL && e->call.is_cast && e->call.is_implicit &&
                 e->call.keyword == NULL)
            e = e->call.args[0];
        else
            return e;
    }
}

bool expr_is_collate(const struct expr *e)
{
    return e->kind == EXPR_CAST && e->cast.collates;
}
