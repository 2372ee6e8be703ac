#include "sql/plan/rewrite/check.h"

#include "base/sort.h"
#include "sql/catalog/named/collation.h"
#include "sql/func/text/collated.h"
#include "sql/plan/planner_internal.h"

#ifdef LINERA_DEBUG
enum { CHECKED_NODES_MAX = 50000 }; /* of one plan: each level checks all levels inside of it */
#else
enum { CHECKED_NODES_MAX = 0 };
#endif

struct checking {
    struct tree_check *t;
    struct arena      *a;
    struct query     **path; /* by depth: the queries that enclose the current node */
    size_t             path_capacity;
    uint64_t          *owned; /* the addresses of all columns and queries */
    size_t             owned_count, owned_capacity;
    size_t             volatile_calls, repeated_calls;
    const char        *fault;
};

/* NULL: there is no such level. */
static const struct query *query_at(const struct checking *k, int depth, int levels_up)
{
    const struct level *lv = k->t->around;

    if (levels_up <= depth)
        return levels_up < 0 ? NULL : k->path[depth - levels_up];
    for (int i = depth + 1; i < levels_up && lv != NULL; i++)
        lv = lv->parent;
    return lv != NULL ? lv->q : NULL;
}

/* Only the collations of ICU decide an order. */
static bool collations_differ(uint32_t x, uint32_t y)
{
    return x != y && (collation_may_be_icu(x) || collation_may_be_icu(y));
}

static const char *column_fault(const struct query *owner, const struct expr *e)
{
    const struct table_ref *t;

    if (e->column.table < 0 || (size_t)e->column.table >= owner->table_count)
        return "a column names no entry";
    t = owner->tables[e->column.table];
    if (t->kind == TABLE_REF_JOIN ||
        (t->kind == TABLE_REF_SUBQUERY && t->query == NULL && owner->set_op == NULL))
        return "a column names an entry that gives no rows";
    if (e->column.column <= 0)
        return NULL;
    if ((size_t)e->column.column > t->column_count)
        return "a column is not among those of its entry";
    if (e->type != t->column_types[e->column.column - 1])
        return "a column has another type than its entry";
    if (collations_differ(e->collation, t->column_collations[e->column.column - 1]))
        return "a column has another collation than its entry";
    return NULL;
}

static const char *outputs_fault(const struct query *q, const uint32_t *types,
                                 const uint32_t *collations, size_t count)
{
    const struct target *targets = query_writes(q) ? q->returning : q->targets;

    if (count > (query_writes(q) ? q->returning_count : q->target_count))
        return "a query has too few columns";
    for (size_t i = 0; i < count; i++) {
        if (targets[i].expr->type != types[i])
            return "a query gives another type than is read of it";
        if (collations != NULL && collations_differ(targets[i].expr->collation, collations[i]))
            return "a query gives another collation than is read of it";
    }
    return NULL;
}

static const char *entry_fault(const struct checking *k, const struct table_ref *t, int depth)
{
    const struct query *source = t->kind == TABLE_REF_SUBQUERY ? t->query : NULL;

    if (t->kind == TABLE_REF_CTE) {
        const struct query *owner = query_at(k, depth, t->cte_levels_up);

        if (owner == NULL || (size_t)t->cte >= owner->cte_count ||
            owner->ctes[t->cte].name != t->cte_name || owner->ctes[t->cte].query == NULL)
            return "a reference has lost its WITH query";
        /* WITH queries of enclosing levels are planned already, and folding has changed their
         * targets. */
        source = t->cte_levels_up <= depth ? owner->ctes[t->cte].query : NULL;
    }
    return source != NULL
               ? outputs_fault(source, t->column_types, t->column_collations, t->column_count)
               : NULL;
}

static const char *set_op_fault(const struct set_op *op)
{
    const char *fault = op->left_op != NULL
                            ? set_op_fault(op->left_op)
                            : outputs_fault(op->left_query, op->types, NULL, op->column_count);

    if (fault != NULL)
        return fault;
    return op->right_op != NULL ? set_op_fault(op->right_op)
                                : outputs_fault(op->right_query, op->types, NULL, op->column_count);
}

static bool returns_its_columns(const struct query *q)
{
    for (size_t i = 0; i < q->target_count && !q->targets[i].hidden; i++)
        if (q->targets[i].expr->kind != EXPR_COLUMN ||
            (size_t)q->targets[i].expr->column.column != i + 1)
            return false;
    return true;
}

static const char *keys_fault(const struct query *q)
{
    bool exist = true;

    for (size_t i = 0; i < q->group_count; i++)
        exist &= (size_t)q->group[i] < q->target_count;
    for (size_t i = 0; i < q->distinct_on_count; i++)
        exist &= (size_t)q->distinct_on[i] < q->target_count;
    for (size_t i = 0; i < q->sort_count; i++)
        exist &= (size_t)q->sort[i].target < q->target_count;
    return exist ? NULL : "a key names no target";
}

static void note_owned(struct checking *k, const void *node)
{
    ARENA_GROW(k->a, k->owned, k->owned_count, k->owned_capacity);
    k->owned[k->owned_count++] = (uintptr_t)node;
}

static enum walk_step next_step(const struct checking *k)
{
    return k->fault == NULL && ++k->t->p->checked_nodes + 1 <= CHECKED_NODES_MAX ? WALK_INTO
                                                                                 : WALK_STOP;
}

static enum walk_step check_query(struct query *q, int depth, void *ctx)
{
    struct checking *k = ctx;

    ARENA_GROW(k->a, k->path, (size_t)depth, k->path_capacity);
    k->path[depth] = q;
    note_owned(k, q);
    k->fault = keys_fault(q);
    for (size_t i = 0; i < q->table_count && k->fault == NULL; i++)
        k->fault = entry_fault(k, q->tables[i], depth);
    if (k->fault == NULL && q->set_op != NULL)
        k->fault =
            returns_its_columns(q) ? set_op_fault(q->set_op) : "a set operation computes a column";
    return next_step(k);
}

static enum walk_step count_volatile(struct expr **e, UNUSED int depth, void *count)
{
    *(size_t *)count +=
        (*e)->kind != EXPR_SUBQUERY && expr_own_volatility(*e) == VOLATILITY_VOLATILE;
    return WALK_INTO;
}

/* Collations put copies of a key of GROUP BY above the grouping. These read the key, and call
 * nothing. */
static bool repeats_collated_key(const struct query *q, const struct expr *e)
{
    if (e->kind == EXPR_CALL && e->call.fn->oid == FN_COLLATED_CHECK)
        e = e->call.args[0];
    else if (e->kind != EXPR_CALL || !function_collates(e->call.fn->oid))
        return false;
    for (size_t i = 0; i < q->group_count; i++)
        if (q->targets[q->group[i]].expr != e && expr_equal(q->targets[q->group[i]].expr, e))
            return true;
    return false;
}

static enum walk_step check_expr(struct expr **place, int depth, void *ctx)
{
    struct checking   *k = ctx;
    const struct expr *e = *place;

    if (e->kind == EXPR_COLUMN || e->kind == EXPR_AGGREGATE) {
        const struct query *owner = query_at(k, depth, expr_levels_up(e));

        note_owned(k, e);
        if (owner == NULL)
            k->fault = "a column or an aggregate names no level";
        else if (e->kind == EXPR_COLUMN)
            k->fault = column_fault(owner, e);
        else if (!owner->has_aggregates)
            k->fault = "an aggregate names a level that has none";
    }
    (void)count_volatile(place, depth, &k->volatile_calls);
    if (repeats_collated_key(k->path[depth], e))
        (void)walk_expr(place, 0,
                        &(struct walker){.expr = count_volatile, .ctx = &k->repeated_calls});
    return next_step(k);
}

static const char *sharing_fault(struct checking *k)
{
    sort_stable(arena_heap(k->a), k->owned, k->owned_count, sizeof *k->owned, sort_compare_u64,
                NULL);
    for (size_t i = 1; i < k->owned_count; i++)
        if (k->owned[i] == k->owned[i - 1])
            return "a column or a query has two parents";
    return NULL;
}

status tree_check_after(struct tree_check *t, const char *rewrite)
{
    struct checking k = {.t = t};

    if (t->p->checked_nodes + 1 > CHECKED_NODES_MAX)
        return STATUS_OK;
    k.a = arena_new(arena_heap(t->p->a), NULL);
    bool is_whole = walk_query(t->q, 0, &(struct walker){check_expr, check_query, &k});

    k.volatile_calls -= MIN(k.repeated_calls, k.volatile_calls);
    if (is_whole)
        k.fault = k.volatile_calls > t->volatile_calls ? "a volatile expression was copied"
                                                       : sharing_fault(&k);
    arena_free(k.a);
    t->volatile_calls = k.volatile_calls;
    if (k.fault != NULL)
        return status_new(ST_INTERNAL, "the query tree is damaged after %s: %s", rewrite, k.fault);
    return plan_yield(t->p);
}

status tree_check_begin(struct tree_check *t, struct planner *p, const struct level *around,
                        struct query *q)
{
    *t = (struct tree_check){.p = p, .around = around, .q = q, .volatile_calls = SIZE_MAX};
    return tree_check_after(t, around == NULL ? "binding" : "rewriting the level around it");
}
