/* Plans the nodes above the joins: grouping, set-returning targets, DISTINCT, ORDER BY, row locks
 * and LIMIT.
 *
 * Each step turns a set of paths into another: the cheapest way to compute all its rows and, under a
 * LIMIT, one that streams ordered input. The last step chooses between them. */
#include <string.h>

#include "sql/plan/demand.h"
#include "sql/plan/expr_set.h"
#include "sql/plan/nearest.h"
#include "sql/plan/ordering.h"
#include "sql/plan/planner_internal.h"
#include "sql/bind/grouping_sets.h"

/* ---- set-returning functions of the target list ---- */

bool is_group_key(const struct query *q, const struct expr *e)
{
    for (size_t i = 0; i < q->group_count; i++) {
        struct expr *key = q->targets[q->group[i]].expr;

        if (expr_equal(key, e) || expr_equal(expr_strip(key), e))
            return true;
    }
    return false;
}

struct collect_sets {
    struct level   *lv;
    struct expr_set calls;
    struct exprs    given; /* keys of groups and windows: the input has them already */
};

static bool set_call_visit(struct expr **place, void *ctx)
{
    struct collect_sets *w = ctx;

    if (exprs_have(&w->given, *place))
        return true;
    if (!plan_walk_children(*place, set_call_visit, ctx))
        return false;
    if ((*place)->kind == EXPR_SET_CALL)
        expr_set_add(w->lv->p->a, &w->calls, *place);
    return true;
}

/* The nesting depth of set-returning functions. */
struct set_depth {
    const struct collect_sets *sets;
    int                        deepest;
};

static bool set_depth_visit(struct expr **place, void *ctx)
{
    struct set_depth *outer = ctx, inner = {.sets = outer->sets};

    if (exprs_have(&outer->sets->given, *place))
        return true;
    plan_walk_children(*place, set_depth_visit, &inner);
    inner.deepest += (*place)->kind == EXPR_SET_CALL;
    outer->deepest = MAX(outer->deepest, inner.deepest);
    return true;
}

/* Nested set-returning functions run first, and the enclosing ones restart for each of their rows.
 * Functions at the same depth run in lockstep. */
static struct plan_node *project_sets(struct collect_sets *sets, struct plan_node *n)
{
    struct arena *a = sets->lv->p->a;
    size_t        left = sets->calls.list.count;

    for (int depth = 1; left > 0; depth++) {
        n = node_over(sets->lv->p, PLAN_PROJECT_SET, n);
        n->project_set.calls = ARENA_ARRAY(a, struct expr *, left);
        n->project_set.given = sets->given.items;
        n->project_set.given_count = sets->given.count;
        for (size_t i = 0; i < sets->calls.list.count; i++) {
            struct set_depth d = {.sets = sets};

            set_depth_visit(&sets->calls.list.items[i], &d);
            if (d.deepest == depth)
                n->project_set.calls[n->project_set.count++] =
                    plan_copy_expr(a, sets->calls.list.items[i]);
        }
        left -= n->project_set.count;
        n->rows *= 10;
        n->total += n->rows * COST_OPERATOR;
        n->order_count = 0; /* the keys may be the functions' results */
    }
    return n;
}

static struct collect_sets sets_above_groups(struct level *lv)
{
    struct collect_sets w = {.lv = lv};

    for (size_t i = 0; i < lv->q->group_count; i++)
        exprs_add(lv->p->a, &w.given, lv->q->targets[lv->q->group[i]].expr);
    return w;
}

static struct plan_node *plan_set_calls(struct level *lv, struct plan_node *n, bool is_sorted)
{
    const struct query *q = lv->q;
    struct collect_sets w = sets_above_groups(lv);
    struct exprs        keys = all_window_keys(lv);

    exprs_add_all(lv->p->a, &w.given, &keys);
    for (size_t i = 0; is_sorted && i < q->sort_count; i++)
        exprs_add(lv->p->a, &w.given, q->targets[q->sort[i].target].expr);
    for (size_t i = 0; is_sorted && i < q->distinct_on_count; i++)
        exprs_add(lv->p->a, &w.given, q->targets[q->distinct_on[i]].expr);
    for (size_t i = 0; i < q->target_count; i++)
        set_call_visit(&q->targets[i].expr, &w);
    return project_sets(&w, n);
}

/* With PARTITION BY unnest(x), the sets are expanded before the sort. */
static struct path_set window_paths(struct level *lv, const struct path_set *paths)
{
    struct collect_sets w = sets_above_groups(lv);
    struct exprs        keys = all_window_keys(lv);
    struct path_set     expanded = {0};

    for (size_t i = 0; lv->q->has_set_calls && i < keys.count; i++)
        set_call_visit(&keys.items[i], &w);
    if (w.calls.list.count == 0)
        return plan_windows(lv, paths);
    path_offer(lv, &expanded, project_sets(&w, path_cheapest(paths)));
    return plan_windows(lv, &expanded);
}

/* With GROUP BY unnest(x), the sets are expanded before the grouping. */
static struct plan_node *plan_grouped_sets(struct level *lv, struct plan_node *n)
{
    struct collect_sets w = {.lv = lv};

    for (size_t i = 0; lv->q->has_set_calls && i < lv->q->group_count; i++)
        set_call_visit(&lv->q->targets[lv->q->group[i]].expr, &w);
    return project_sets(&w, n);
}

/* The sets are expanded before the sort. Under a LIMIT, the sort can be incremental if its leading
 * keys do not depend on them. */
static struct path_set expanded_paths(struct level *lv, const struct path_set *paths)
{
    struct path_set   out = {0};
    struct demand     d = {.order.keys = lv->result.order.keys, .rows = lv->result.rows};
    struct plan_node *n;

    path_offer(lv, &out, plan_set_calls(lv, path_cheapest(paths), false));
    while (d.order.count < lv->result.order.count && is_plain_key(d.order.keys[d.order.count].expr))
        d.order.count++;
    if (d.rows == 0 || d.order.count == 0 || lv->q->distinct || lv->q->distinct_on_count > 0)
        return out;
    n = best_ordered(lv, paths, d);
    if (sorts_all(n))
        return out;
    n = plan_set_calls(lv, n, false);
    n->order = d.order.keys;
    n->order_count = d.order.count;
    path_offer(lv, &out, n);
    return out;
}

/* Whether sets are expanded after the sort. They are, unless ORDER BY, DISTINCT or GROUP BY uses
 * them. This follows PostgreSQL, and determines which rows DISTINCT ON and LIMIT keep. */
static bool sets_come_last(const struct query *q)
{
    bool last = q->has_set_calls && q->sort_count > 0 && !q->distinct;

    for (size_t i = 0; last && i < q->sort_count; i++)
        last = !expr_has_kind(q->targets[q->sort[i].target].expr, EXPR_SET_CALL);
    for (size_t i = 0; last && i < q->distinct_on_count; i++)
        last = !expr_has_kind(q->targets[q->distinct_on[i]].expr, EXPR_SET_CALL);
    for (size_t i = 0; last && i < q->group_count; i++)
        last = !expr_has_kind(q->targets[q->group[i]].expr, EXPR_SET_CALL);
    return last;
}

/* ---- grouping ---- */

struct collect {
    struct level   *lv;
    struct expr_set aggregates;
};

static bool collect_visit(struct expr **place, void *ctx)
{
    struct collect *w = ctx;

    if ((*place)->kind == EXPR_AGGREGATE) {
        expr_set_add(w->lv->p->a, &w->aggregates, *place);
        return true;
    }
    return plan_walk_children(*place, collect_visit, ctx);
}

static void collect_aggregates(struct collect *w)
{
    struct query *q = w->lv->q;

    for (size_t i = 0; i < q->target_count; i++)
        collect_visit(&q->targets[i].expr, w);
    if (q->having != NULL)
        collect_visit(&q->having, w);
}

static bool any_volatile(const struct exprs *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (expr_calls_volatile(l->items[i]))
            return true;
    return false;
}

void find_extremes(struct level *lv, const struct join_node *tree)
{
    struct collect w = {.lv = lv};

    if (lv->rel_count != 1 || (!lv->q->has_aggregates && lv->asked == NULL) ||
        lv->q->group_count > 0 || any_volatile(&tree->quals) || any_volatile(&lv->rels[0].quals))
        return;
    if (!lv->q->has_aggregates) {
        lv->extremes = asked_extremes(lv);
        return;
    }
    collect_aggregates(&w);
    for (size_t i = 0; i < w.aggregates.list.count; i++) {
        const struct expr *e = w.aggregates.list.items[i];
        const char        *name = e->aggregate.fn->name;

        if (e->aggregate.filter != NULL || (strcmp(name, "min") != 0 && strcmp(name, "max") != 0))
            return;
    }
    lv->extremes = w.aggregates.list;
}

static struct plan_aggregate *plan_aggregates(struct level *lv, const struct exprs *aggregates)
{
    struct plan_aggregate *out = ARENA_ARRAY(lv->p->a, struct plan_aggregate, aggregates->count);

    for (size_t i = 0; i < aggregates->count; i++) {
        struct expr *e = plan_copy_expr(lv->p->a, aggregates->items[i]);

        out[i].expr = e;
        out[i].order = ARENA_ARRAY(lv->p->a, struct plan_key, e->aggregate.order_count);
        for (size_t k = 0; k < e->aggregate.order_count; k++) {
            const struct sort_key *s = &e->aggregate.order[k];

            out[i].order[k] =
                (struct plan_key){.position = s->target,
                                  .type = type_by_oid(e->aggregate.args[s->target]->type),
                                  .descending = s->descending,
                                  .nulls_first = s->nulls_first,
                                  .expr = e->aggregate.args[s->target]};
        }
    }
    return out;
}

/* GROUPING(a, b) has a bit for each argument that the set lacks; the last is the lowest. */
static status plan_grouping_call(struct level *lv, struct plan_aggregate *g)
{
    const struct query *q = lv->q;
    size_t              count = MAX(q->grouping_set_count, (size_t)1);
    int32_t            *values = ARENA_ARRAY(lv->p->a, int32_t, count);

    g->grouping = values;
    for (size_t i = 0; q->grouping_set_count > 0 && i < g->expr->aggregate.arg_count; i++) {
        size_t key = 0;

        while (key < q->group_count &&
               !expr_equal(q->targets[q->group[key]].expr, g->expr->aggregate.args[i]))
            key++;
        if (key == q->group_count)
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "GROUPING() of a volatile subquery is not supported");
        for (size_t set = 0; set < count; set++)
            values[set] = values[set] << 1 | !grouping_set_has(q, set, key);
    }
    return STATUS_OK;
}

static status plan_grouping_sets(struct level *lv, struct plan_node *n)
{
    const struct query *q = lv->q;
    bool               *sets;

    for (size_t i = 0; i < n->aggregate.aggregate_count; i++)
        if (expr_is_grouping(n->aggregate.aggregates[i].expr))
            TRY_RETURN(plan_grouping_call(lv, &n->aggregate.aggregates[i]));
    if (q->grouping_set_count == 0)
        return STATUS_OK;
    sets = ARENA_ARRAY(lv->p->a, bool, q->grouping_set_count * q->group_count + 1);
    for (size_t i = 0; i < q->grouping_set_count * q->group_count; i++)
        sets[i] = grouping_set_has(q, i / q->group_count, i % q->group_count);
    n->aggregate.set_count = q->grouping_set_count;
    n->aggregate.sets = sets;
    n->rows += n->rows * (double)(q->grouping_set_count - 1) / 2;
    n->startup = n->total += n->left->rows * COST_HASH * (double)(q->grouping_set_count - 1);
    lv->equals = NULL; /* a set may have one of two equal keys, and a null for the other */
    return STATUS_OK;
}

static struct plan_node *choose_group_input(struct level *lv, const struct path_set *paths,
                                            enum aggregate_strategy *strategy)
{
    struct plan_node *best = NULL;
    double            best_cost = 0;
    struct exprs      keys = group_keys(lv);

    *strategy = AGG_PLAIN;
    for (size_t i = 0; i < paths->count; i++) {
        struct plan_node *n = paths->paths[i];
        bool              sorted = rows_are_grouped(lv, n, &keys);
        double cost = n->total + (sorted || lv->q->group_count == 0 ? 0 : n->rows * COST_HASH);

        if (best != NULL && cost >= best_cost)
            continue;
        best = n;
        best_cost = cost;
        if (lv->q->group_count > 0)
            *strategy = sorted ? AGG_SORTED : AGG_HASHED;
    }
    if (lv->q->grouping_set_count > 0)
        *strategy = AGG_HASHED;
    return best;
}

/* NULL: no key is carried. */
static const bool *carried_keys(const struct level *lv)
{
    const struct query *q = lv->q;
    bool               *carried = NULL;

    for (size_t i = q->group_written_count; i < q->group_count; i++) {
        if (!key_is_carried(q, i))
            continue;
        carried = carried != NULL ? carried : ARENA_ARRAY(lv->p->a, bool, q->group_count);
        carried[i] = true;
    }
    return carried;
}

static status grouping_node(struct level *lv, struct plan_node *input,
                            enum aggregate_strategy strategy, struct plan_node **out)
{
    struct query     *q = lv->q;
    struct collect    w = {.lv = lv};
    struct plan_node *n;

    collect_aggregates(&w);
    if (!q->has_aggregates && !q->has_group) { /* HAVING alone: one row, whatever the input is */
        input = node_new(lv->p, PLAN_RESULT);
        input->rows = 1;
    }
    n = node_over(lv->p, PLAN_AGGREGATE, plan_grouped_sets(lv, input));
    n->aggregate.strategy = strategy;
    n->aggregate.carried = carried_keys(lv);
    n->aggregate.group_count = q->group_count;
    n->aggregate.groups = ARENA_ARRAY(lv->p->a, struct expr *, q->group_count);
    n->aggregate.group_types = ARENA_ARRAY(lv->p->a, const struct type *, q->group_count);
    for (size_t i = 0; i < q->group_count; i++) {
        n->aggregate.groups[i] = q->targets[q->group[i]].expr;
        n->aggregate.group_types[i] = type_by_oid(n->aggregate.groups[i]->type);
    }
    n->aggregate.aggregate_count = w.aggregates.list.count;
    n->aggregate.aggregates = plan_aggregates(lv, &w.aggregates.list);
    n->filter = q->having != NULL ? plan_copy_expr(lv->p->a, q->having) : NULL;
    n->rows = q->group_count == 0
                  ? 1
                  : group_estimate(lv, n->aggregate.groups, q->group_count, input->rows, 0.1);
    if (n->filter != NULL && q->group_count > 0)
        n->rows = MAX(1, n->rows * selectivity(lv, n->filter));
    n->total += input->rows * (COST_OPERATOR * (double)(1 + w.aggregates.list.count) +
                               (strategy == AGG_HASHED ? COST_HASH : 0));
    if (strategy != AGG_SORTED) {
        n->order_count = 0;
        n->startup = n->total;
    }
    *out = n;
    return plan_grouping_sets(lv, n);
}

/* Whether the estimates cannot tell where in this order the first rows are: HAVING has no
 * statistics, and a filter on the leading key may drop all early rows. */
static bool may_start_late(const struct plan_node *n, struct plan_node *input,
                           struct path_keys order)
{
    for (; input != NULL; input = input->left)
        if (input->filter != NULL && mentions_key(input->filter, order.keys))
            return true;
    return n->filter != NULL;
}

/* The input from which `n` can stream its first `rows` rows, if it gets them in this order. NULL:
 * it would need a full sort, or is too risky. If it may read anything from its first rows to all,
 * the geometric mean of the two costs gives the choice that is wrong by the smaller factor. */
static struct plan_node *streamed_input(struct level *lv, const struct path_set *paths,
                                        const struct plan_node *n, struct path_keys order,
                                        double rows)
{
    struct demand     d = {.order = order, .rows = rows * MAX(1, n->left->rows / n->rows)};
    struct plan_node *input;

    if (rows == 0 || order.count == 0)
        return NULL;
    input = best_ordered(lv, paths, d);
    if (sorts_all(input) || (may_start_late(n, input, order) &&
                             cost_of_first(input, d.rows) * input->total > n->total * n->total))
        return NULL;
    return input;
}

static status plan_grouping(struct level *lv, const struct path_set *paths, struct path_set *out)
{
    enum aggregate_strategy strategy;
    struct plan_node       *input = choose_group_input(lv, paths, &strategy), *n;

    TRY_RETURN(grouping_node(lv, input, strategy, &n));
    path_offer(lv, out, n);
    input = streamed_input(lv, paths, n, lv->wanted, lv->wanted_rows);
    if (input != NULL && (lv->wanted.count > 1 ||
                          !skew_defeats_limit(lv, input, n, lv->wanted.keys, lv->wanted_rows))) {
        TRY_RETURN(grouping_node(lv, input, AGG_SORTED, &n));
        path_offer(lv, out, n);
    }
    if (lv->q->group_count == 0 || lv->q->grouping_set_count > 0)
        lv->bound = (struct exprs){0};
    return STATUS_OK;
}

/* ---- DISTINCT ---- */

static struct plan_node *distinct_node(struct level *lv, struct plan_node *input)
{
    struct query     *q = lv->q;
    struct plan_node *n = node_over(lv->p, PLAN_AGGREGATE, input);

    n->order_count = 0;
    n->aggregate.strategy = AGG_HASHED;
    n->aggregate.whole = true;
    n->aggregate.groups = ARENA_ARRAY(lv->p->a, struct expr *, q->target_count);
    n->aggregate.group_types = ARENA_ARRAY(lv->p->a, const struct type *, q->target_count);
    for (size_t i = 0; i < q->target_count; i++) {
        size_t at = n->aggregate.group_count;

        if (q->targets[i].hidden)
            continue; /* a hidden key of GROUP BY; DISTINCT ignores it */
        n->aggregate.group_count++;
        n->aggregate.groups[at] = q->targets[i].expr;
        n->aggregate.group_types[at] = type_by_oid(q->targets[i].expr->type);
    }
    n->startup = n->total = input->total + input->rows * COST_HASH;
    n->rows = group_estimate(lv, n->aggregate.groups, n->aggregate.group_count, input->rows, 0.2);
    return n;
}

/* Of adjacent rows with equal keys, the first stays. */
static struct plan_node *unique_node(struct level *lv, struct plan_node *input,
                                     const struct path_keys *keys, double rows)
{
    struct plan_node *n = node_over(lv->p, PLAN_UNIQUE, input);

    n->sort.key_count = keys->count;
    n->sort.keys = plan_keys(lv, keys);
    n->rows = rows;
    return n;
}

static struct path_set plan_distinct(struct level *lv, const struct path_set *paths)
{
    struct plan_node *hashed = distinct_node(lv, path_cheapest(paths));
    struct path_keys  keys = lv->result.rows > 0 ? distinct_order(lv) : (struct path_keys){0};
    struct plan_node *input = streamed_input(lv, paths, hashed, keys, lv->result.rows);
    struct path_set   out = {0};

    path_offer(lv, &out, hashed);
    if (input != NULL)
        path_offer(lv, &out, unique_node(lv, input, &keys, hashed->rows));
    return out;
}

static struct path_set plan_distinct_on(struct level *lv, const struct path_set *paths)
{
    const struct query *q = lv->q;
    struct path_keys    order = distinct_on_order(lv), keys = {.count = q->distinct_on_count};
    struct plan_node   *input = best_ordered(lv, paths, (struct demand){.order = order});
    struct expr       **on = ARENA_ARRAY(lv->p->a, struct expr *, keys.count);
    struct path_set     out = {0};
    double              rows;

    keys.keys = ARENA_ARRAY(lv->p->a, struct path_key, keys.count);
    for (size_t i = 0; i < keys.count; i++)
        on[i] = keys.keys[i].expr = q->targets[q->distinct_on[i]].expr;
    rows = group_estimate(lv, on, keys.count, input->rows, 0.2);
    path_offer(lv, &out, unique_node(lv, input, &keys, rows));
    input = streamed_input(lv, paths, out.paths[0], order, lv->result.rows);
    if (input != NULL && (keys.count > 1 || !skew_defeats_limit(lv, input, out.paths[0], order.keys,
                                                                lv->result.rows)))
        path_offer(lv, &out, unique_node(lv, input, &keys, rows));
    return out;
}

/* ---- locks and limit ---- */

static bool lock_is_stored(const struct level *lv, const struct locking_clause *l)
{
    const struct table_ref *ref = lv->q->tables[l->table];

    return ref->kind == TABLE_REF_RELATION && ref->table->virtual_table == NULL &&
           lv->rel_of_table[l->table] >= 0;
}

static status plan_locks(struct level *lv, struct plan_node **n)
{
    struct query     *q = lv->q;
    struct plan_node *node;

    if (q->lock_count == 0)
        return STATUS_OK;
    node = node_over(lv->p, PLAN_LOCK_ROWS, *n);
    node->order_count = 0; /* after a wait, a row has its newest values */
    node->lock.locks = ARENA_ARRAY(lv->p->a, struct plan_lock, q->lock_count);
    for (size_t i = 0; i < q->lock_count; i++) {
        struct plan_lock *l;

        if (!lock_is_stored(lv, &q->locks[i]))
            continue;
        l = &node->lock.locks[node->lock.count++];
        l->layout = lv->rels[lv->rel_of_table[q->locks[i].table]].layout;
        l->strength = q->locks[i].strength;
        l->wait = q->locks[i].wait;
        l->key =
            expr_column(lv->p->a, q->tables[q->locks[i].table], q->locks[i].table, ROW_KEY_COLUMN);
        l->table = q->locks[i].table;
        if (q->tables[l->table]->has_members)
            l->member = expr_column(lv->p->a, NULL, l->table, TABLE_OID_COLUMN);
        if ((*n)->kind == PLAN_INHERIT_SCAN && l->strength >= ROW_LOCK_NO_KEY_UPDATE)
            (*n)->inherit.is_for_update = true;
        if ((*n)->kind == PLAN_SCAN && l->strength >= ROW_LOCK_NO_KEY_UPDATE)
            (*n)->scan.is_for_update = true;
    }
    if (node->lock.count > 0) {
        node->lock.recheck = recheck_of_locks(lv, node);
        *n = node;
    }
    return STATUS_OK;
}

static status plan_tail(struct level *lv, struct plan_node *n, struct plan_node **out)
{
    struct query *q = lv->q;

    TRY_RETURN(plan_locks(lv, &n));
    if (q->limit != NULL || q->offset != NULL) {
        struct path_keys  keys = sort_keys_of(lv, q->sort, q->sort_count);
        struct plan_node *limited = node_over(lv->p, PLAN_LIMIT, n);

        limited->limit.limit = q->limit;
        limited->limit.offset = q->offset;
        limited->limit.with_ties = q->limit_with_ties;
        limited->limit.key_count = q->limit_with_ties ? keys.count : 0;
        limited->limit.keys = plan_keys(lv, &keys);
        if (lv->result.rows > 0)
            limited->rows = MAX(1, MIN(n->rows, lv->result.rows - lv->result.offset));
        limited->total = cost_of_first(n, lv->result.rows);
        n = limited;
    }
    *out = n;
    return STATUS_OK;
}

static bool has_volatile_key(const struct path_keys *keys)
{
    for (size_t i = 0; i < keys->count; i++)
        if (expr_calls_volatile(keys->keys[i].expr))
            return true;
    return false;
}

/* ORDER BY, and the sets that are expanded after it, for a consumer of the rows of `d`. */
static struct plan_node *plan_order(struct level *lv, const struct path_set *paths, struct demand d,
                                    bool follows_joins)
{
    const struct query *q = lv->q;
    struct plan_node   *n;

    d.order = sort_keys_of(lv, q->sort, q->sort_count);
    n = best_ordered(lv, paths, d);
    if (n->kind == PLAN_SORT && follows_joins)
        n->sort.computes_targets = !has_volatile_key(&d.order);
    if ((n->kind == PLAN_SORT || n->kind == PLAN_UNIQUE) && q->sort_count > 0 && !q->distinct)
        n->sort.calls_last = true;
    return sets_come_last(q) ? plan_set_calls(lv, n, true) : n;
}

status plan_result(struct level *lv, const struct path_set *paths, bool follows_joins,
                   struct plan_node **out)
{
    bool            is_limited = limits_own_rows(lv->q);
    struct path_set finished = {0};

    TRY_RETURN(plan_tail(
        lv, plan_order(lv, paths, is_limited ? lv->result : (struct demand){0}, follows_joins),
        out));
    if (!wants_answer(lv))
        return STATUS_OK;
    if (is_limited)
        path_offer(lv, &finished, *out);
    else if (lv->q->sort_count > 0)
        path_offer(lv, &finished, plan_order(lv, paths, lv->result, follows_joins));
    answer_request(lv, finished.count > 0 ? &finished : paths, out);
    return STATUS_OK;
}

status plan_upper(struct level *lv, struct path_set *paths, struct plan_node **out)
{
    const struct query *q = lv->q;
    struct path_set     last = *paths;

    note_limit_values(lv, paths);
    if (lv->nearest != NULL)
        finish_nearest(lv, paths);
    if (q->has_aggregates || q->has_group || q->having != NULL) {
        last = (struct path_set){0};
        TRY_RETURN(plan_grouping(lv, paths, &last));
    }
    if (q->has_windows)
        last = window_paths(lv, &last);
    if (q->has_set_calls && !sets_come_last(q))
        last = expanded_paths(lv, &last);
    if (q->distinct_on_count > 0)
        last = plan_distinct_on(lv, &last);
    else if (q->distinct)
        last = plan_distinct(lv, &last);
    return plan_result(lv, &last, last.paths == paths->paths, out);
}
