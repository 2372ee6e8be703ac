#include "sql/bind/bind_internal.h"

struct walk {
    int         levels;
    query_visit visit;
    void       *ctx;
    void (*enter)(struct query *q, int levels, void *ctx); /* NULL, or called for each query */
    inner_visit inner; /* NULL, or called for each inner query in place of walking it */
};

static bool walk_query(struct query *q, const struct walk *w);

static bool walk_inner(struct query *q, const struct walk *w)
{
    struct walk inner = *w;

    if (q != NULL && w->inner != NULL)
        return w->inner(q, NULL, w->ctx);
    inner.levels++;
    return q == NULL || walk_query(q, &inner);
}

static bool walk_one(struct expr **e, struct walk *w)
{
    return *e == NULL || w->visit(e, w->levels, w->ctx);
}

static bool walk_from(struct from_node *f, struct walk *w)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return true;
    return walk_from(f->left, w) && walk_from(f->right, w) && walk_one(&f->on, w);
}

static bool walk_targets(struct target *targets, size_t count, struct walk *w)
{
    for (size_t i = 0; i < count; i++)
        if (!walk_one(&targets[i].expr, w))
            return false;
    return true;
}

static bool walk_table(struct table_ref *t, struct walk *w)
{
    if (t->kind == TABLE_REF_SUBQUERY && t->query != NULL)
        return w->inner != NULL ? w->inner(t->query, t, w->ctx) : walk_inner(t->query, w);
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

static bool walk_assignments(struct assignment *sets, size_t count, struct walk *w)
{
    for (size_t i = 0; i < count; i++)
        if (!walk_one(&sets[i].value, w))
            return false;
    return true;
}

static bool walk_set_op(struct set_op *op, struct walk *w)
{
    if (op == NULL)
        return true;
    return walk_set_op(op->left_op, w) && walk_set_op(op->right_op, w) &&
           walk_inner(op->left_query, w) && walk_inner(op->right_query, w);
}

static bool walk_clauses(struct query *q, struct walk *w)
{
    return walk_from(q->from, w) && walk_one(&q->where, w) &&
           walk_targets(q->targets, q->target_count, w) && walk_one(&q->having, w) &&
           walk_one(&q->limit, w) && walk_one(&q->offset, w) && walk_set_op(q->set_op, w) &&
           walk_assignments(q->assignments, q->assignment_count, w) &&
           walk_targets(q->returning, q->returning_count, w);
}

static bool walk_query(struct query *q, const struct walk *how)
{
    struct walk w = *how;

    if (w.enter != NULL)
        w.enter(q, w.levels, w.ctx);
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
    for (size_t i = 0; i < q->companion_count; i++)
        if (!walk_inner(q->companions[i], &w))
            return false;
    return walk_clauses(q, &w);
}

bool query_walk(struct query *q, int levels, query_visit visit, void *ctx)
{
    struct walk w = {.levels = levels, .visit = visit, .ctx = ctx};

    return walk_query(q, &w);
}

bool query_walk_level(struct query *q, query_visit visit, inner_visit inner, void *ctx)
{
    struct walk w = {.visit = visit, .ctx = ctx, .inner = inner};

    return walk_query(q, &w);
}

/* ---- the columns of one level ---- */

struct own_columns {
    column_visit visit;
    void        *ctx;
    int          levels;
};

static bool own_column_child(struct expr **child, void *ctx);

static bool own_column_in_query(struct expr **e, int levels, void *ctx)
{
    struct own_columns inner = *(const struct own_columns *)ctx;

    inner.levels = levels;
    return own_column_child(e, &inner);
}

static bool own_column_child(struct expr **child, void *ctx)
{
    const struct own_columns *w = ctx;
    struct expr              *e = *child;

    if (e->kind == EXPR_COLUMN)
        return e->column.levels_up != w->levels || w->visit(child, w->ctx);
    if (e->kind == EXPR_SUBQUERY &&
        !query_walk(e->subquery.query, w->levels + 1, own_column_in_query, ctx))
        return false;
    return expr_walk_children(e, own_column_child, ctx);
}

bool query_walk_columns(struct query *q, column_visit visit, void *ctx)
{
    return query_walk(q, 0, own_column_in_query, &(struct own_columns){visit, ctx, 0});
}

bool expr_walk_columns(struct expr **e, column_visit visit, void *ctx)
{
    return *e == NULL || own_column_child(e, &(struct own_columns){visit, ctx, 0});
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

struct shift {
    int by;
    int levels; /* from which level on: how deep inside subqueries of the expression */
};

static bool shift_child(struct expr **child, void *ctx);

static bool shift_in_query(struct expr **e, int levels, void *ctx)
{
    struct shift inner = {.by = ((struct shift *)ctx)->by, .levels = levels};

    return shift_child(e, &inner);
}

/* References to CTEs count query levels too. */
static void shift_cte_refs(struct query *q, int levels, void *ctx)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind == TABLE_REF_CTE && q->tables[i]->cte_levels_up >= levels)
            q->tables[i]->cte_levels_up += ((struct shift *)ctx)->by;
}

static void shift_query(struct query *q, int levels, struct shift *s)
{
    struct walk w = {.levels = levels, .visit = shift_in_query, .ctx = s, .enter = shift_cte_refs};

    walk_query(q, &w);
}

static bool shift_child(struct expr **child, void *ctx)
{
    struct shift *s = ctx;
    struct expr  *e = *child;

    if (e->kind == EXPR_COLUMN && e->column.levels_up >= s->levels)
        e->column.levels_up += s->by;
    if (e->kind == EXPR_AGGREGATE && e->aggregate.levels_up >= s->levels)
        e->aggregate.levels_up += s->by;
    if (e->kind == EXPR_SUBQUERY)
        shift_query(e->subquery.query, s->levels + 1, s);
    return expr_walk_children(e, shift_child, s);
}

void query_shift_outer(struct query *q, int by)
{
    struct shift s = {.by = by};

    shift_query(q, 1, &s);
}

struct expr *expr_shift_levels(struct arena *a, const struct expr *e, int by)
{
    struct expr *copy = expr_copy(a, e);
    struct shift s = {.by = by};

    if (by != 0)
        shift_child(&copy, &s);
    return copy;
}

/* ---- questions ---- */

struct has_columns {
    int  levels;
    bool found;
};

static bool has_columns_child(struct expr **child, void *ctx);

static bool has_columns_in_query(struct expr **e, int levels, void *ctx)
{
    struct has_columns *outer = ctx;
    struct has_columns  inner = {.levels = levels};

    has_columns_child(e, &inner);
    outer->found |= inner.found;
    return !outer->found;
}

static bool has_columns_child(struct expr **child, void *ctx)
{
    struct has_columns *h = ctx;
    struct expr        *e = *child;

    if (e->kind == EXPR_COLUMN && e->column.levels_up == h->levels)
        h->found = true;
    if (e->kind == EXPR_SUBQUERY && !h->found)
        query_walk(e->subquery.query, h->levels + 1, has_columns_in_query, h);
    return !h->found && expr_walk_children(e, has_columns_child, h);
}

bool expr_has_columns(struct expr *e, int levels)
{
    struct has_columns h = {.levels = levels};

    has_columns_child(&e, &h);
    return h.found;
}

struct cte_search {
    int  levels; /* how deep inside of the expression the walk is */
    int  below;
    bool found;
};

static bool reads_cte_child(struct expr **child, void *ctx);

static bool reads_cte_in_query(struct expr **e, int levels, void *ctx)
{
    struct cte_search *search = ctx;
    int                outer = search->levels;

    search->levels = levels;
    reads_cte_child(e, search);
    search->levels = outer;
    return true;
}

static void note_cte_refs(struct query *q, int levels, void *ctx)
{
    struct cte_search *search = ctx;

    for (size_t i = 0; i < q->table_count; i++) {
        int level = q->tables[i]->cte_levels_up - levels;

        search->found |= q->tables[i]->kind == TABLE_REF_CTE && level >= 0 && level < search->below;
    }
}

static bool reads_cte_child(struct expr **child, void *ctx)
{
    const struct cte_search *search = ctx;
    struct walk              w = {.levels = search->levels + 1,
                                  .visit = reads_cte_in_query,
                                  .ctx = ctx,
                                  .enter = note_cte_refs};

    if ((*child)->kind == EXPR_SUBQUERY)
        walk_query((*child)->subquery.query, &w);
    return expr_walk_children(*child, reads_cte_child, ctx);
}

bool expr_reads_cte_within(struct expr *e, int levels)
{
    struct cte_search search = {.below = levels};

    reads_cte_child(&e, &search);
    return search.found;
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

static bool is_volatile_child(struct expr **child, void *found);

static bool is_volatile_in_query(struct expr **e, int levels, void *found)
{
    (void)levels;
    return is_volatile_child(e, found);
}

static bool is_volatile_child(struct expr **child, void *found)
{
    struct expr *e = *child;

    if (e->kind == EXPR_SUBQUERY)
        query_walk(e->subquery.query, 0, is_volatile_in_query, found);
    else if (expr_own_volatility(e) == VOLATILITY_VOLATILE)
        *(bool *)found = true;
    return !*(bool *)found && expr_walk_children(e, is_volatile_child, found);
}

bool expr_calls_volatile(struct expr *e)
{
    bool found = false;

    is_volatile_child(&e, &found);
    return found;
}
