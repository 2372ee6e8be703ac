#include "sql/plan/cost/column_source.h"

enum { DEPTH_MAX = 8 };

/* A query and those around it. The levels of inner queries are not kept after planning. */
struct nesting {
    const struct query   *q;
    const struct nesting *around; /* NULL: the levels continue at level->parent */
    const struct level   *level;
};

const struct rel *rel_of_column(const struct level *lv, const struct expr *e)
{
    int at;

    if (e->kind != EXPR_COLUMN || e->column.levels_up != 0 || e->column.column <= 0)
        return NULL;
    at = lv->rel_of_table[e->column.table];
    return at >= 0 ? &lv->rels[at] : NULL;
}

struct column_source source_in_table(struct catalog_view *v, uint32_t table_oid, int16_t column,
                                     uint32_t type)
{
    const struct table_statistics *t = catalog_statistics(v, table_oid);
    double                         growth = catalog_growth(v, table_oid);

    if (t == NULL || t->rows < 1)
        return (struct column_source){0};
    return (struct column_source){.stats = column_statistics_of(t, column, type),
                                  .table_oid = table_oid,
                                  .rows = t->rows + growth,
                                  .added = growth / (t->rows + growth)};
}

/* The query that the entry reads, or NULL. *owner becomes the query around that one. */
static const struct query *query_of(const struct table_ref *ref, struct nesting *owner)
{
    if (ref->kind != TABLE_REF_CTE)
        return ref->kind == TABLE_REF_SUBQUERY ? ref->query : NULL;
    for (int up = 0; up < ref->cte_levels_up; up++) {
        const struct level *parent = owner->around == NULL ? owner->level->parent : NULL;

        *owner = parent != NULL ? (struct nesting){parent->q, NULL, parent} : *owner->around;
    }
    return owner->q->ctes[ref->cte].recursive == NULL ? owner->q->ctes[ref->cte].query : NULL;
}

static struct column_source trace(struct catalog_view *v, struct nesting at, const struct expr *e,
                                  int depth);
static struct column_source trace_target(struct catalog_view *v, struct nesting around,
                                         const struct query *q, const struct expr *e, int depth);

/* The largest operand stands for all. */
static struct column_source trace_union(struct catalog_view *v, struct nesting at,
                                        const struct set_op *op, const struct expr *e, int depth)
{
    struct column_source left, right;

    if (op->kind != SET_OP_UNION || !op->all || depth >= DEPTH_MAX)
        return (struct column_source){0};
    left = op->left_op != NULL ? trace_union(v, at, op->left_op, e, depth + 1)
                               : trace_target(v, at, op->left_query, e, depth + 1);
    right = op->right_op != NULL ? trace_union(v, at, op->right_op, e, depth + 1)
                                 : trace_target(v, at, op->right_query, e, depth + 1);
    if (left.stats == NULL || right.stats == NULL)
        return (struct column_source){0};
    left.is_grouped = right.is_grouped = true; /* its frequencies are not those of the union */
    return left.rows >= right.rows ? left : right;
}

/* `e` is a column of `q`. */
static struct column_source trace_target(struct catalog_view *v, struct nesting around,
                                         const struct query *q, const struct expr *e, int depth)
{
    const struct expr   *inner;
    struct column_source s = {0};

    if (q == NULL || q->kind != QUERY_SELECT || (size_t)e->column.column > q->target_count)
        return s;
    if (q->set_op != NULL)
        return trace_union(v, (struct nesting){q, &around, NULL}, q->set_op, e, depth);
    inner = q->targets[e->column.column - 1].expr;
    if (inner->kind != EXPR_COLUMN || inner->column.levels_up != 0 || inner->column.column <= 0 ||
        inner->type != e->type)
        return s;
    s = trace(v, (struct nesting){q, &around, NULL}, inner, depth + 1);
    s.is_grouped |= q->has_group || q->distinct || q->distinct_on_count > 0;
    return s;
}

static struct column_source trace(struct catalog_view *v, struct nesting at, const struct expr *e,
                                  int depth)
{
    const struct table_ref *ref = at.q->tables[e->column.table];
    const struct query     *q;

    if (ref->visible != NULL || ref->barrier_count > 0 || ref->is_barrier || ref->has_secrets ||
        depth >= DEPTH_MAX)
        return (struct column_source){0};
    if (ref->kind == TABLE_REF_RELATION)
        return source_in_table(v, ref->table->oid, e->column.column, e->type);
    q = query_of(ref, &at);
    return trace_target(v, at, q, e, depth);
}

struct column_source source_of_column(const struct level *lv, struct expr *e)
{
    const struct rel *r = rel_of_column(lv, e = expr_strip(e));

    if (r != NULL && r->ref->kind != TABLE_REF_RELATION && lv->p->secret_depth == 0)
        return trace(lv->p->c->catalog, (struct nesting){lv->q, NULL, lv}, e, 0);
    if (r == NULL || r->stats == NULL || r->layout == NULL)
        return (struct column_source){0};
    return (struct column_source){
        .stats = column_statistics_of(r->stats, e->column.column,
                                      r->layout->desc->columns[e->column.column - 1].type),
        .table_oid = r->ref->table->oid,
        .rows = r->raw_rows,
        .added = r->ref->has_members ? 0 : MAX(0, 1 - MAX(1, r->stats->rows) / r->raw_rows)};
}
