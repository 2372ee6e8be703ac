#include "sql/statement/relations.h"

#include "sql/bind/bind.h"

struct oid_set {
    struct arena *arena;
    uint32_t     *oids;
    size_t        count, capacity;
};

static void oid_add(struct oid_set *set, uint32_t oid)
{
    for (size_t i = 0; i < set->count; i++) {
        if (set->oids[i] == oid)
            return;
    }
    ARENA_GROW(set->arena, set->oids, set->count, set->capacity);
    set->oids[set->count++] = oid;
}

static void collect_query(struct oid_set *set, struct query *q);

static bool collect_expr(struct expr **e, void *ctx)
{
    if (*e == NULL)
        return true;
    if ((*e)->kind == EXPR_SUBQUERY)
        collect_query(ctx, (*e)->subquery.query);
    return expr_walk_children(*e, collect_expr, ctx);
}

static void collect_set_op(struct oid_set *set, struct set_op *op)
{
    if (op == NULL)
        return;
    collect_query(set, op->left_query);
    collect_query(set, op->right_query);
    collect_set_op(set, op->left_op);
    collect_set_op(set, op->right_op);
}

static void collect_from(struct oid_set *set, struct from_node *f)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return;
    collect_expr(&f->on, set);
    collect_from(set, f->left);
    collect_from(set, f->right);
}

static void collect_table(struct oid_set *set, struct table_ref *t)
{
    if (t->table != NULL)
        oid_add(set, t->table->oid);
    collect_query(set, t->query);
    collect_expr(&t->function, set);
    for (size_t r = 0; r < t->value_row_count; r++) {
        for (size_t i = 0; i < t->column_count; i++)
            collect_expr(&t->values[r][i], set);
        mem_account_pause(arena_account(set->arena));
    }
}

static void collect_query(struct oid_set *set, struct query *q)
{
    if (q == NULL)
        return;
    for (size_t i = 0; i < q->table_count; i++)
        collect_table(set, q->tables[i]);
    for (size_t i = 0; i < q->cte_count; i++) {
        collect_query(set, q->ctes[i].query);
        collect_query(set, q->ctes[i].recursive);
    }
    for (size_t i = 0; i < q->target_count; i++)
        collect_expr(&q->targets[i].expr, set);
    for (size_t i = 0; i < q->returning_count; i++)
        collect_expr(&q->returning[i].expr, set);
    for (size_t i = 0; i < q->assignment_count; i++)
        collect_expr(&q->assignments[i].value, set);
    collect_from(set, q->from);
    collect_expr(&q->where, set);
    collect_expr(&q->having, set);
    collect_expr(&q->limit, set);
    collect_expr(&q->offset, set);
    collect_set_op(set, q->set_op);
    collect_query(set, q->source);
}

uint32_t *query_relations(struct arena *a, struct query *q, size_t *count)
{
    struct oid_set set = {.arena = a};

    collect_query(&set, q);
    *count = set.count;
    return set.oids;
}
