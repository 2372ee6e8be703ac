/* What the planner may do with rows that the user may not see. An expression can leak only through
 * an error, and even an error without a value reveals that a row has reached it. */
#include <math.h>

#include "sql/plan/planner_internal.h"

/* ---- columns of a barrier view ---- */

static bool set_op_column_is_leakproof(const struct set_op *op, int16_t column)
{
    return (op->left_op != NULL ? set_op_column_is_leakproof(op->left_op, column)
                                : query_column_is_leakproof(op->left_query, column)) &&
           (op->right_op != NULL ? set_op_column_is_leakproof(op->right_op, column)
                                 : query_column_is_leakproof(op->right_query, column));
}

/* It follows only one column, so that the walk is linear in the size of the query. */
bool query_column_is_leakproof(const struct query *q, int16_t column)
{
    const struct table_ref *t;
    struct expr            *e;

    if (column <= 0)
        return false;
    if (q->set_op != NULL)
        return set_op_column_is_leakproof(q->set_op, column);
    e = expr_strip(q->targets[column - 1].expr);
    if (e->kind != EXPR_COLUMN || e->column.levels_up != 0)
        return e->kind == EXPR_CONST;
    t = q->tables[e->column.table];
    if (t->kind == TABLE_REF_SUBQUERY)
        return query_column_is_leakproof(t->query, e->column.column);
    return t->kind == TABLE_REF_RELATION;
}

/* ---- statistics ---- */

/* A smaller table is counted exactly, so a single hidden row could change an estimate. Any plan
 * will do for it. */
enum { ROWS_SAMPLED_MIN = 10000 };

/* Most common values and histograms would reveal how often a value occurs among the hidden rows. A
 * rough number of distinct values is enough to choose between an index on a customer id and one on
 * a name. */
const struct table_statistics *statistics_without_values(struct arena                  *a,
                                                         const struct table_statistics *s)
{
    struct table_statistics *out;

    if (s == NULL || s->rows <= ROWS_SAMPLED_MIN)
        return NULL;
    out = ARENA_NEW(a, struct table_statistics);
    *out = *s;
    out->group_count = out->index_count = 0;
    out->columns = ARENA_ARRAY(a, struct column_statistics, s->column_count + 1);
    for (size_t i = 0; i < s->column_count; i++) {
        const struct column_statistics *c = &s->columns[i];
        double distinct = c->distinct < 0 ? -c->distinct * s->rows : c->distinct;

        out->columns[i] = (struct column_statistics){.column = c->column, .type = c->type};
        if (distinct >= 1) /* to a power of 4 */
            out->columns[i].distinct = exp2(2 * round(log2(distinct) / 2));
    }
    return out;
}
