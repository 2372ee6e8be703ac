/* Splits a query into two levels, where one level cannot both compute and wrap a value. */
#include "sql/bind/bind_internal.h"
#include "sql/bind/expressions/collate_internal.h"

static enum walk_step move_own_ctes_out(struct query *q, int depth, UNUSED void *ctx)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind == TABLE_REF_CTE && q->tables[i]->cte_levels_up == depth)
            q->tables[i]->cte_levels_up++;
    return WALK_INTO;
}

static struct expr *column_of_target(const struct collating *g, const struct query *q, size_t i)
{
    const struct expr *from = q->targets[i].expr;
    struct expr       *e = expr_new(g->a, EXPR_COLUMN, from->type, from->typmod, from->location);

    e->collation = from->collation;
    e->column.column = (int16_t)(i + 1);
    return e;
}

static void read_from(struct collating *g, struct query *q, struct query *inner)
{
    q->tables = ARENA_NEW(g->a, struct table_ref *);
    q->tables[0] = table_ref_of_query(&(struct binder){.c = g->c, .a = g->a}, inner, "subquery");
    q->table_count = 1;
    q->from = ARENA_NEW(g->a, struct from_node);
}

void collate_enclose(struct collating *g, struct query *q)
{
    struct query *inner = ARENA_NEW(g->a, struct query);

    *inner = *q;
    *q = (struct query){.kind = QUERY_SELECT, .arena = inner->arena, .role = inner->role};
    query_shift_outer(inner, 1);
    read_from(g, q, inner);
    q->target_count = q->target_capacity = q->tables[0]->column_count;
    q->targets = ARENA_ARRAY(g->a, struct target, q->target_count);
    for (size_t i = 0; i < q->target_count; i++) {
        q->targets[i] = inner->targets[i];
        q->targets[i].expr = column_of_target(g, inner, i);
    }
}

void collate_in_subquery(struct collating *g, struct query *q, bool sorts_first)
{
    struct query *inner = ARENA_NEW(g->a, struct query), outer = *q;
    struct query *unlimited = sorts_first ? &outer : inner;

    *inner = *q;
    inner->cte_count = inner->distinct_on_count = inner->rule_action_count = 0;
    inner->sort_count = sorts_first ? q->sort_count : 0;
    inner->sort = ARENA_ARRAY(g->a, struct sort_key, inner->sort_count + 1);
    for (size_t i = 0; i < inner->sort_count; i++)
        inner->sort[i] = q->sort[i];
    inner->distinct = unlimited->limit_with_ties = false;
    unlimited->limit = unlimited->offset = NULL;
    query_shift_outer(inner, 1);
    (void)walk_query(inner, 0, &(struct walker){.query = move_own_ctes_out});
    outer.targets = ARENA_ARRAY(g->a, struct target, q->target_count);
    outer.target_capacity = q->target_count;
    for (size_t i = 0; i < q->target_count; i++) {
        outer.targets[i] = q->targets[i];
        outer.targets[i].expr = column_of_target(g, q, i);
        inner->targets[i].hidden = false;
    }
    read_from(g, &outer, inner);
    outer.set_op = NULL;
    outer.where = outer.having = NULL;
    outer.has_aggregates = outer.has_set_calls = outer.has_windows = outer.has_group = false;
    outer.group_count = outer.group_written_count = outer.grouping_set_count = outer.lock_count = 0;
    outer.grouping = NULL;
    *q = outer;
}
