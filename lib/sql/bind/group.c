#include "sql/bind/bind_internal.h"
#include "sql/bind/grouping_sets.h"

/* Checks a grouped query. After GROUP BY or an aggregate, an expression may use only values that
 * are constant within a group: grouped expressions, columns that functionally depend on them, and
 * aggregates. */

struct grouping {
    struct scope *s;
    size_t       *capacity; /* of the query's list of groups */
    int           levels;   /* how deep in subqueries the walk is */
    status        st;
};

static bool check_expr(struct grouping *g, struct expr *e, int depth);

/* Inside subqueries only plain columns can match, because the expression's levels are shifted. */
static bool is_among_keys(const struct grouping *g, const struct expr *e, size_t key_count)
{
    const struct query *q = g->s->q;

    for (size_t i = 0; i < key_count; i++) {
        const struct expr *key = q->targets[q->group[i]].expr;

        if (g->levels == 0 && expr_equal(key, e))
            return true;
        if (g->levels > 0 && e->kind == EXPR_COLUMN && key->kind == EXPR_COLUMN &&
            key->column.table == e->column.table && key->column.column == e->column.column &&
            key->column.levels_up + g->levels == e->column.levels_up)
            return true;
    }
    return false;
}

static bool groups_by_column(const struct query *q, int table, int16_t column)
{
    for (size_t i = 0; i < q->group_count; i++) {
        const struct expr *key = q->targets[q->group[i]].expr;

        if (key->kind == EXPR_COLUMN && key->column.table == table &&
            key->column.column == column && key->column.levels_up == 0 &&
            grouping_key_is_common(q, i))
            return true;
    }
    return false;
}

/* All columns of a table depend on its primary key (SQL:2003 feature T301). */
static bool key_is_grouped(const struct query *q, int table)
{
    const struct table_desc *d = q->tables[table]->table;

    if (q->tables[table]->kind != TABLE_REF_RELATION)
        return false;
    for (size_t i = 0; i < d->constraint_count; i++) {
        const struct constraint_desc *c = &d->constraints[i];
        bool                          all = c->kind == CONSTRAINT_PRIMARY && !c->deferrable;

        for (size_t k = 0; all && k < c->column_count; k++)
            all = groups_by_column(q, table, c->columns[k]);
        if (all)
            return true;
    }
    return false;
}

/* Adding a dependent column to GROUP BY changes no group, and the executor then need not know about
 * keys. */
static void group_by_dependent(struct grouping *g, const struct expr *e)
{
    struct query *q = g->s->q;
    struct expr  *column = expr_copy(g->s->b->a, e);
    int           target = -1;

    column->column.levels_up = 0;
    for (size_t i = 0; i < q->target_count && target < 0; i++)
        if (expr_equal(q->targets[i].expr, column))
            target = (int)i;
    if (target < 0)
        target = query_add_target(g->s, column, "?column?", true);
    ARENA_GROW(g->s->b->a, q->group, q->group_count, *g->capacity);
    q->group[q->group_count++] = target;
}

static void report_column(struct grouping *g, const struct expr *e)
{
    const struct table_ref *t = g->s->q->tables[e->column.table];
    const char             *column = e->column.column > 0 ? t->column_names[e->column.column - 1]
                                     : e->column.column == ROW_KEY_COLUMN    ? "ctid"
                                     : e->column.column == TABLE_OID_COLUMN  ? "tableoid"
                                     : e->column.column == ROW_WRITER_COLUMN ? "xmin"
                                                                             : "*";

    if (g->levels == 0)
        g->st = status_new(ST_GROUPING_ERROR,
                           "column \"%s.%s\" must appear in the GROUP BY clause or be used in an "
                           "aggregate function",
                           t->alias, column);
    else
        g->st = status_new(ST_GROUPING_ERROR,
                           "subquery uses ungrouped column \"%s.%s\" from outer query", t->alias,
                           column);
    g->st = binder_at(g->s->b, e->location, g->st);
}

/* An aggregate's arguments are per row, but the direct arguments before WITHIN GROUP are per
 * group. */
static bool check_aggregate(struct grouping *g, struct expr *e)
{
    int depth = g->levels;

    for (size_t i = 0; i < aggregate_direct_count(e); i++)
        if (!check_expr(g, e->aggregate.args[i], depth))
            return false;
    for (size_t i = 0; expr_is_grouping(e) && i < e->aggregate.arg_count; i++) {
        if (is_among_keys(g, e->aggregate.args[i], g->s->q->group_written_count))
            continue;
        g->st =
            binder_at(g->s->b, e->aggregate.args[i]->location,
                      status_new(ST_GROUPING_ERROR, "arguments to GROUPING must be grouping "
                                                    "expressions of the associated query level"));
        return false;
    }
    return true;
}

static enum walk_step check_node(struct expr **place, int depth, void *ctx)
{
    struct grouping *g = ctx;
    struct expr     *e = *place;

    mem_account_yield(arena_account(g->s->b->a));
    g->levels = depth;
    if (e->kind == EXPR_CONST || e->kind == EXPR_PARAM)
        return WALK_PAST;
    if (e->kind == EXPR_AGGREGATE && e->aggregate.levels_up >= depth)
        return e->aggregate.levels_up > depth || check_aggregate(g, e) ? WALK_PAST : WALK_STOP;
    if (is_among_keys(g, e, g->s->q->group_count))
        return WALK_PAST;
    if (e->kind != EXPR_COLUMN || e->column.levels_up != depth)
        return WALK_INTO;
    if (!key_is_grouped(g->s->q, e->column.table)) {
        report_column(g, e);
        return WALK_STOP;
    }
    group_by_dependent(g, e);
    return WALK_PAST;
}

static bool check_expr(struct grouping *g, struct expr *e, int depth)
{
    return walk_expr(&e, depth, &(struct walker){.expr = check_node, .ctx = g});
}

status check_grouping(struct scope *s)
{
    struct query   *q = s->q;
    size_t          capacity = q->group_count;
    struct grouping g = {.s = s, .capacity = &capacity};

    /* The list may grow and move during the walk, because a grouped column is added as a hidden
     * target. */
    for (size_t i = 0; i < q->target_count; i++)
        if (!check_expr(&g, q->targets[i].expr, 0))
            return g.st;
    return check_expr(&g, q->having, 0) ? STATUS_OK : g.st;
}
