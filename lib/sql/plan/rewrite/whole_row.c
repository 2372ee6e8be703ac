/* Whole-row references, such as t in SELECT t, become ROW() of the table's columns. Where an outer
 * join found no match, the row is null as a whole, not a row of nulls. So the expression first
 * tests whether the row is present. */
#include "base/assert.h"
#include "sql/plan/planner_internal.h"

/* Whether an outer join in `f` may null-extend the table. */
static bool is_nullable(const struct from_node *f, int table, bool nullable)
{
    if (f == NULL)
        return false;
    if (f->kind == FROM_TABLE)
        return nullable && f->table == table;
    return is_nullable(f->left, table, nullable || f->join == JOIN_RIGHT || f->join == JOIN_FULL) ||
           is_nullable(f->right, table, nullable || f->join == JOIN_LEFT || f->join == JOIN_FULL);
}

struct expr *whole_row_expr(struct arena *a, const struct query *q, const struct expr *e)
{
    const struct table_ref *ref = q->tables[e->column.table];
    struct expr            *row = expr_new(a, EXPR_ROW, e->type, -1, e->location);

    ASSERT(e->column.column == 0);
    row->list.names = e->column.names;
    row->list.args = ARENA_ARRAY(a, struct expr *, ref->column_count);
    for (size_t i = 0; i < ref->column_count; i++) {
        if (ref->table != NULL && ref->kind == TABLE_REF_RELATION && ref->table->columns[i].dropped)
            continue;
        row->list.args[row->list.count++] = expr_column(a, ref, e->column.table, (int16_t)(i + 1));
    }
    if (!is_nullable(q->from, e->column.table, false))
        return row;
    return row_if_present(
        a, row,
        from_presence(a, &(struct from_node){.kind = FROM_TABLE, .table = e->column.table}));
}
