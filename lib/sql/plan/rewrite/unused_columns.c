/* Column pruning: unused columns of FROM subqueries are not computed. That saves time, and avoids
 * irrelevant errors. */
#include "sql/plan/planner_internal.h"

struct unread {
    const struct query *q;
    bool              **read; /* by table, column - 1; NULL: no subquery */
};

static struct expr *note_read(struct expr *e, int depth, void *ctx)
{
    const struct unread *u = ctx;
    bool                *read;

    if (e->kind != EXPR_COLUMN || e->column.levels_up != depth)
        return e;
    read = u->read[e->column.table];
    if (read != NULL && e->column.column > 0)
        read[e->column.column - 1] = true;
    for (size_t i = 0;
         read != NULL && e->column.column == 0 && i < u->q->tables[e->column.table]->column_count;
         i++)
        read[i] = true;
    return e;
}

static bool may_drop_columns(const struct table_ref *t)
{
    return t->kind == TABLE_REF_SUBQUERY && t->query != NULL;
}

static bool is_key(const struct query *q, size_t target)
{
    for (size_t i = 0; i < q->group_count; i++) {
        if (q->group[i] == (int)target)
            return true;
    }
    for (size_t i = 0; i < q->sort_count; i++) {
        if (q->sort[i].target == (int)target)
            return true;
    }
    for (size_t i = 0; i < q->distinct_on_count; i++) {
        if (q->distinct_on[i] == (int)target)
            return true;
    }
    return false;
}

static void drop_unread(struct arena *a, struct query *q, const bool *read, bool keeps_columns);

/* Only UNION ALL does not compare the columns of its operands. */
static void drop_in_operands(struct arena *a, const struct set_op *op, const bool *read)
{
    if (op == NULL || op->kind != SET_OP_UNION || !op->all)
        return;
    drop_in_operands(a, op->left_op, read);
    drop_in_operands(a, op->right_op, read);
    if (op->left_query != NULL)
        drop_unread(a, op->left_query, read, false);
    if (op->right_query != NULL)
        drop_unread(a, op->right_query, read, false);
}

/* In LATERAL (SELECT random(), t.id), the reference makes the subquery run for each outer row. */
static bool forces_rerun(struct query *q, struct expr *e)
{
    return !walk_expr(&e, 0, &(struct walker){.expr = walk_stop_at_outer}) &&
           query_calls_volatile(q);
}

/* `keeps_columns`: plain columns stay, since they let the subquery be pulled up. */
static void drop_unread(struct arena *a, struct query *q, const bool *read, bool keeps_columns)
{
    size_t visible = 0;

    if (q->kind != QUERY_SELECT || q->distinct)
        return;
    if (q->set_op != NULL) {
        if (q->sort_count == 0)
            drop_in_operands(a, q->set_op, read);
        return;
    }
    for (size_t i = 0; i < q->target_count; i++) {
        struct target *t = &q->targets[i];
        struct expr   *null;

        if (t->hidden || read[visible++] || t->expr->kind == EXPR_CONST ||
            (t->expr->kind == EXPR_COLUMN && keeps_columns) || is_key(q, i) ||
            expr_has_kind(t->expr, EXPR_SET_CALL) || expr_calls_volatile(t->expr) ||
            forces_rerun(q, t->expr))
            continue;
        null = expr_null(a, t->expr->type, t->expr->location);
        null->typmod = t->expr->typmod;
        null->collation = t->expr->collation;
        t->expr = null;
    }
}

status drop_unread_columns(struct level *lv)
{
    struct query *q = lv->q;
    struct unread u = {.q = q, .read = ARENA_ARRAY(lv->p->a, bool *, q->table_count + 1)};
    bool          any = false;

    if (q->from == NULL)
        return STATUS_OK;
    for (size_t i = 0; i < q->table_count; i++) {
        if ((int)i == q->source_table || !may_drop_columns(q->tables[i]))
            continue;
        u.read[i] = ARENA_ARRAY(lv->p->a, bool, q->tables[i]->column_count + 1);
        any = true;
    }
    if (!any)
        return STATUS_OK;
    query_map_columns(q, 0, note_read, &u);
    for (size_t i = 0; i < q->table_count; i++) {
        if (u.read[i] != NULL)
            drop_unread(lv->p->a, q->tables[i]->query, u.read[i],
                        query_has_simple_clauses(q->tables[i]->query));
    }
    return STATUS_OK;
}
