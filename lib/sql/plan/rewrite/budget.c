/* A budget for rewriting. Pulling up a subquery copies its expressions to each reference to its
 * columns, so thirty levels of `a + a` would become a billion nodes. Beyond the budget a subquery
 * is not pulled up, and computes each column once.
 *
 * A second budget limits how much is planned more than once. Each level of nested views could
 * otherwise double the planning time. */
#include "sql/knobs.h"
#include "sql/plan/planner_internal.h"

enum { COPIED_NODES_MAX = 50000 };

struct growth {
    const struct query *sub;
    int                 table;
    size_t              nodes; /* of the whole plan */
};

static bool count_node(struct expr **place, void *ctx)
{
    struct growth *g = ctx;

    return ++g->nodes <= COPIED_NODES_MAX && expr_walk_children(*place, count_node, g);
}

static void count_column(struct growth *g, const struct query *q, int16_t column);

static void count_operands(struct growth *g, const struct set_op *op, int16_t column)
{
    if (op->left_op != NULL)
        count_operands(g, op->left_op, column);
    else
        count_column(g, op->left_query, column);
    if (op->right_op != NULL)
        count_operands(g, op->right_op, column);
    else
        count_column(g, op->right_query, column);
    g->nodes++; /* each further operand gets a copy of the condition */
}

static void count_column(struct growth *g, const struct query *q, int16_t column)
{
    if (g->nodes > COPIED_NODES_MAX)
        return;
    if (q->set_op != NULL) {
        count_operands(g, q->set_op, column);
    } else if (column > 0) { /* the root takes the column's place */
        expr_walk_children(q->targets[column - 1].expr, count_node, g);
    } else if (column == 0) {
        for (size_t i = 0; i < q->target_count; i++)
            count_node(&q->targets[i].expr, g);
    }
}

static struct expr *count_use(struct expr *e, int depth, void *ctx)
{
    struct growth *g = ctx;

    if (e->kind == EXPR_COLUMN && e->column.levels_up == depth && e->column.table == g->table)
        count_column(g, g->sub, e->column.column);
    return e;
}

bool afford_copies(struct level *lv, int table, struct expr *within)
{
    struct growth g = {lv->q->tables[table]->query, table, lv->p->copied_nodes};

    mem_account_yield(arena_account(lv->p->a));
    if (within != NULL)
        expr_map_columns(within, 0, count_use, &g);
    else
        query_map_columns(lv->q, 0, count_use, &g);
    if (g.nodes > COPIED_NODES_MAX)
        return false;
    lv->p->copied_nodes = g.nodes;
    return true;
}

/* ---- planning again ---- */

/* The work for a query level with so many relations, in expression nodes. */
static size_t level_nodes(size_t relations)
{
    return 50 + 10 * relations * relations;
}

static bool spend(struct planner *p, size_t nodes)
{
    p->replanned_nodes += nodes;
    return !KNOB_EXCEEDED(p->replanned_nodes, REPLANNED_NODES_MAX);
}

static enum walk_step spend_on_expr(UNUSED struct expr **e, UNUSED int depth, void *p)
{
    return spend(p, 1) ? WALK_INTO : WALK_STOP;
}

static enum walk_step spend_on_query(struct query *q, UNUSED int depth, void *p)
{
    return spend(p, level_nodes(q->table_count)) ? WALK_INTO : WALK_STOP;
}

bool afford_query_copy(struct planner *p, struct query *q)
{
    return walk_query(q, 0, &(struct walker){spend_on_expr, spend_on_query, p});
}

bool afford_join_search(struct planner *p, uint64_t rels)
{
    return spend(p, level_nodes((size_t)__builtin_popcountll(rels)));
}
