#include "sql/plan/rewrite/cte_inlining.h"

#include "sql/knobs.h"

struct references {
    size_t            count;
    struct table_ref *last;
};

static bool may_inline(const struct cte *cte)
{
    return cte->materialize != CTE_MATERIALIZED && cte->ref_count == 1 && cte->recursive == NULL &&
           !query_writes(cte->query) && query_is_repeatable(cte->query);
}

static void move_to_reference(struct cte *cte, struct table_ref *ref)
{
    ref->kind = TABLE_REF_SUBQUERY;
    ref->query = cte->query;
    cte->query = NULL;
    cte->ref_count = 0;
}

void inline_cte(struct level *lv, struct table_ref *ref)
{
    if (ref->kind == TABLE_REF_CTE && ref->cte_levels_up == 0 && may_inline(&lv->q->ctes[ref->cte]))
        move_to_reference(&lv->q->ctes[ref->cte], ref);
}

/* The binder's count misses references in expressions that it has copied. */
static enum walk_step count_references(struct query *q, int depth, void *by_cte)
{
    for (size_t i = 0; i < q->table_count; i++) {
        struct table_ref *ref = q->tables[i];

        if (ref->kind == TABLE_REF_CTE && ref->cte_levels_up == depth) {
            struct references *r = (struct references *)by_cte + ref->cte;

            *r = (struct references){r->count + 1, ref};
        }
    }
    return WALK_INTO;
}

static bool is_correlated(struct query *q)
{
    return !walk_query(q, 0, &(struct walker){.expr = walk_stop_at_outer});
}

/* A reference in a query that runs repeatedly counts again, because stored rows serve it better. */
static enum walk_step count_reads(struct query *q, int depth, void *by_cte)
{
    const struct walker again = {.query = count_references, .ctx = by_cte};

    for (size_t i = 0; i < q->cte_count; i++)
        (void)walk_query(q->ctes[i].recursive, depth + 1, &again);
    if (depth == 0 || !is_correlated(q))
        return count_references(q, depth, by_cte);
    (void)walk_query(q, depth, &again);
    (void)walk_query(q, depth, &again);
    return WALK_PAST;
}

/* A WITH query with outer references would make the subqueries around its reference correlated.
 * Each move may deepen the tree, so their number is limited. */
void inline_ctes_below(struct level *lv)
{
    struct query      *q = lv->q;
    struct references *by_cte;
    size_t             moved = 0;

    if (q->cte_count == 0 || lv->p->c->settings.no_rewrites)
        return;
    by_cte = ARENA_ARRAY(lv->p->a, struct references, q->cte_count);
    (void)walk_query(q, 0, &(struct walker){.query = count_reads, .ctx = by_cte});
    for (size_t i = 0; i < q->cte_count && !KNOB_REACHED(moved, CTES_MOVED_MAX); i++) {
        struct table_ref *ref = by_cte[i].last;

        if (by_cte[i].count != 1 || ref->cte_levels_up == 0 || !may_inline(&q->ctes[i]) ||
            is_correlated(q->ctes[i].query))
            continue;
        query_shift_outer(q->ctes[i].query, ref->cte_levels_up);
        move_to_reference(&q->ctes[i], ref);
        moved++;
    }
}
