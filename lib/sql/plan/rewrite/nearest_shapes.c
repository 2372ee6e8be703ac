/* Rewrites that bring ORDER BY distance and LIMIT into one query level, where a vector index can
 * serve them (plan/nearest.h). */
#include "sql/bind/walk.h"
#include "sql/plan/nearest.h"

static bool keeps_rows(const struct query *q)
{
    return q->kind == QUERY_SELECT && q->set_op == NULL && !q->has_aggregates && !q->has_group &&
           q->having == NULL && !q->distinct && q->distinct_on_count == 0 && !q->has_set_calls &&
           !q->has_windows && q->lock_count == 0 && !q->limit_with_ties;
}

static struct expr **first_sort_key(const struct query *q)
{
    return &q->targets[q->sort[0].target].expr;
}

/* ---- FROM items, (SELECT $1 AS v) q ORDER BY embedding <=> q.v ---- */

/* Whether no outer join can replace the table's row by nulls. */
static bool is_always_present(const struct from_node *f, int table)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return f != NULL && f->table == table;
    bool is_inner = f->join == JOIN_INNER || f->join == JOIN_CROSS;

    return ((is_inner || f->join == JOIN_LEFT) && is_always_present(f->left, table)) ||
           (is_inner && is_always_present(f->right, table));
}

/* A user's function stays where it is, because it may be far too slow to run for each row. */
static struct expr *column_of_single_row(struct expr *e, int depth, void *level)
{
    struct level           *lv = level;
    const struct table_ref *ref;
    struct expr            *value;

    if (depth > 0 || e->kind != EXPR_COLUMN || e->column.levels_up > 0 || e->column.column <= 0)
        return e;
    ref = lv->q->tables[e->column.table];
    if (ref->kind != TABLE_REF_SUBQUERY || ref->is_barrier || ref->query == NULL ||
        ref->query->from != NULL || ref->query->where != NULL || ref->query->limit != NULL ||
        ref->query->offset != NULL || !keeps_rows(ref->query) ||
        !is_always_present(lv->q->from, e->column.table))
        return e;
    value = ref->query->targets[e->column.column - 1].expr;
    if (value->type != e->type || !expr_is_stable(value) ||
        expr_effects(value, EFFECT_ROUTINE | EFFECT_SUBQUERY) != 0)
        return e;
    value = plan_copy_expr(lv->p->a, value);
    expr_shift(value, 0, -1);
    return value;
}

static void inline_query_vector(struct level *lv)
{
    struct expr **key = first_sort_key(lv->q);
    struct expr  *inlined;

    if (((*key)->kind != EXPR_COLUMN && !expr_is_distance(*key)) || !expr_is_stable(*key))
        return;
    inlined = expr_map_columns(plan_copy_expr(lv->p->a, *key), 0, column_of_single_row, lv);
    if (expr_is_distance(inlined))
        *key = inlined;
}

/* ---- SELECT * FROM (... ORDER BY distance) s LIMIT n ---- */

static void move_count(struct expr **from, struct expr **to)
{
    if (*from != NULL)
        expr_shift(*from, 0, 1);
    *to = *from;
    *from = NULL;
}

static void move_limit_down(struct query *q)
{
    struct query *sub =
        q->from->kind == FROM_TABLE && q->tables[q->from->table]->kind == TABLE_REF_SUBQUERY
            ? q->tables[q->from->table]->query
            : NULL;

    if (sub == NULL || q->where != NULL || !keeps_rows(sub) || sub->sort_count == 0 ||
        sub->limit != NULL || sub->offset != NULL || !expr_is_distance(*first_sort_key(sub)) ||
        !expr_is_stable(q->limit) ||
        (q->offset != NULL && (!expr_is_stable(q->offset) || query_calls_volatile(q))))
        return;
    move_count(&q->limit, &sub->limit);
    move_count(&q->offset, &sub->offset);
}

status expose_nearest(struct level *lv)
{
    struct query *q = lv->q;

    if (q->limit == NULL || q->from == NULL || !keeps_rows(q))
        return STATUS_OK;
    if (q->sort_count > 0)
        inline_query_vector(lv);
    else
        move_limit_down(q);
    return STATUS_OK;
}
