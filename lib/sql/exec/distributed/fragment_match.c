#include "sql/exec/distributed/fragment_match.h"

#include "range/keys.h"
#include "sql/exec/scan/guard_lock.h"
#include "sql/exec/distributed/repartition.h"
#include "sql/exec/distributed/placeholder.h"
#include "sql/table/table_regions.h"
#include "txn/delegate.h"

/* ---- scans ---- */

/* In a historical query, a policy reads its tables in another transaction. */
static bool is_plain_scan(const struct op *op)
{
    const struct plan_scan *s = &op->node->scan;

    return op->node->kind == PLAN_SCAN && op->node->child_count == 0 && !op->is_loose &&
           !s->reverse && !s->by_ctid && !s->locked_above && !s->is_for_update &&
           !s->index->may_be_stale && !index_is_inverted(s->index->desc) &&
           execution_context_for(op->x, s->layout->desc) == op->x->c;
}

static bool may_probe(const struct op *op, slice prefix)
{
    return txn_may_delegate_further(op->x->c->txn,
                                    (struct kv_span){prefix, key_prefix_end(op->rows, prefix)});
}

/* Every replica of a GLOBAL table serves reads, so there is no reason to probe its leaseholder. */
static bool may_probe_rows(const struct fragment_source *f, const struct op *op)
{
    const struct table_layout *l = op->node->scan.layout;

    return f->is_read_whole && l->desc->locality != LOCALITY_GLOBAL &&
           may_probe(op, l->indexes[0].prefix);
}

bool fragment_takes_scan(struct fragment_source *f, const struct op *scan)
{
    const struct plan_scan *s = &scan->node->scan;

    if (!is_plain_scan(scan) || s->unique_point ||
        (may_be_unfetched(s->layout, s->wanted) &&
         !may_probe(scan, large_values_prefix(s->layout, scan->rows))))
        return false;
    f->looks_up |= s->reads_row;
    return !s->reads_row || may_probe_rows(f, scan);
}

/* ---- joins ---- */

/* Whether the plan can be run a second time. That is needed if a right side is too large to
 * broadcast, or a bucket is lost. */
static bool is_repeatable(const struct plan_node *n)
{
    if (n == NULL)
        return true;
    switch (n->kind) {
    case PLAN_INHERIT_SCAN: /* its conditions are not compiled yet, so their effects are not counted */
        for (size_t i = 0; i < n->inherit.condition_count; i++)
            if (!expr_is_stable(n->inherit.conditions[i]))
                return false;
        return true;
    case PLAN_SCAN:
    case PLAN_VALUES_SCAN:
    case PLAN_SUBQUERY_SCAN:
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
    case PLAN_AGGREGATE:
    case PLAN_SORT:
    case PLAN_UNIQUE:
    case PLAN_MATERIALIZE:
        return is_repeatable(n->left) && is_repeatable(n->right);
    default:
        return false;
    }
}

bool fragment_may_repartition(const struct fragment_source *f, const struct plan_node *join)
{
    return f->is_read_whole && join_may_repartition(join);
}

bool fragment_needs_probes(const struct fragment_source *f)
{
    for (size_t i = 1; i < f->step_count; i++)
        if (f->steps[i]->node->right->rows > BROADCAST_ROWS_MAX)
            return true;
    return f->looks_up;
}

static bool may_push_down_hash_join(const struct fragment_source *f, const struct op *op)
{
    const struct plan_node *n = op->node;

    return !n->join.builds_left && op->x->eval.effects == 0 && is_repeatable(n->right) &&
           (n->right->rows <= BROADCAST_ROWS_MAX || fragment_may_repartition(f, n));
}

/* Each left row must select a single key prefix. */
static bool is_lookup(const struct op *inner)
{
    const struct plan_scan *s = &inner->node->scan;

    if (!is_plain_scan(inner) || s->bound_count == 0 || s->index->desc->shard_count > 0 ||
        table_has_regions(s->layout) || index_has_locale(s->index, s->bound_count))
        return false;
    for (size_t i = 0; i < s->bound_count; i++)
        if (s->bounds[i].kind != PART_EQUAL)
            return false;
    return true;
}

/* A guarded scan takes locks, which only the gateway can do. */
static bool may_push_down_loop(const struct fragment_source *f, const struct op *op)
{
    const struct op *inner = op->right;

    return op->node->join.param_count > 0 && is_lookup(inner) && may_probe_rows(f, inner) &&
           may_probe(inner, inner->node->scan.index->prefix) &&
           !scan_is_guarded(inner, &(struct scan_guard){0});
}

/* A task cannot stop in the middle of a scan batch. So if a join may multiply rows, something above
 * it must reduce them. */
static bool may_push_down_join(struct fragment_source *f, const struct op *op)
{
    const struct plan_node *n = op->node;
    bool                    is_loop = n->kind == PLAN_NESTED_LOOP;
    bool                    is_test = n->join.kind == JOIN_SEMI || n->join.kind == JOIN_ANTI;

    if (!is_test && n->join.kind != JOIN_INNER && n->join.kind != JOIN_LEFT)
        return false;
    if (!(is_loop ? may_push_down_loop(f, op) : may_push_down_hash_join(f, op)))
        return false;
    f->looks_up |= is_loop;
    return is_test || f->top != TOP_ROWS || (is_loop && n->right->scan.unique_point);
}

/* ---- the fragment ---- */

static void find_top(const struct op *op, struct fragment_source *f)
{
    const struct op *above = op->parent;

    if (op->node->kind == PLAN_AGGREGATE) {
        f->top = TOP_PARTIALS;
        f->top_node = op->node;
    } else if (above != NULL && above->node->kind == PLAN_SORT &&
               above->node->sort.presorted == 0 && sort_top(above) > 0) {
        f->top = TOP_FIRST;
        f->top_node = above->node;
        f->kept = sort_top(above);
    }
}

static bool is_join(const struct op *op)
{
    return op->node->kind == PLAN_HASH_JOIN || op->node->kind == PLAN_NESTED_LOOP;
}

bool fragment_find(struct op *op, struct fragment_source *f)
{
    struct op *last = op->node->kind == PLAN_AGGREGATE ? op->left : op, *at = last;

    find_top(op, f);
    f->is_read_whole = op_is_read_whole(last);
    /* A LIMIT may need only the sorted groups before a row that raises an error. */
    if (f->top == TOP_PARTIALS && !f->is_read_whole)
        return false;
    for (f->step_count = 1; is_join(at); at = at->left)
        if (f->step_count++ > FRAGMENT_JOINS_MAX || !may_push_down_join(f, at))
            return false;
    for (size_t i = f->step_count; i-- > 0; last = last->left)
        f->steps[i] = last;
    return at->node->kind == PLAN_INHERIT_SCAN ? !at->is_loose : fragment_takes_scan(f, at);
}
