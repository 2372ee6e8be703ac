/* The last step of planning: column references become slots, as in PostgreSQL's setrefs.c.
 *
 * It works top-down. Each node is told which expressions it must output. It requests what it needs
 * from its inputs, and then rewrites its own expressions in terms of its raw columns. Expressions
 * are copied before they are changed, because levels share them. */
#include <string.h>

#include "base/assert.h"
#include "sql/plan/join/adaptive.h"
#include "sql/plan/effects.h"
#include "sql/plan/expr_set.h"
#include "sql/plan/inherit.h"
#include "sql/plan/planner_internal.h"
#include "sql/plan/recheck.h"
#include "sql/bind/grouping_sets.h"
#include "sql/plan/resolve_slots.h"
#include "sql/table/index_versions.h"

/* ---- what inputs must provide ---- */

struct leaves {
    struct planner *p;
    struct exprs    list;
};

static bool leaf_visit(struct expr **place, void *ctx)
{
    struct leaves *w = ctx;

    if ((*place)->kind == EXPR_COLUMN) {
        exprs_add_new(w->p->a, &w->list, *place);
        return true;
    }
    return plan_walk_children(*place, leaf_visit, ctx);
}

static void add_leaves(struct leaves *w, struct expr *e)
{
    if (e != NULL)
        leaf_visit(&e, w);
}

static void add_leaves_of(struct leaves *w, struct expr **list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        add_leaves(w, list[i]);
}

/* Sort the columns by number, which suits EXPLAIN and decoding. The presence of a row needs no
 * column. */
static void sort_columns(struct exprs *l)
{
    size_t kept = 0;

    for (size_t i = 0; i < l->count; i++) {
        if (!is_presence(l->items[i]))
            l->items[kept++] = l->items[i];
    }
    l->count = kept;
    for (size_t i = 1; i < l->count; i++) {
        struct expr *e = l->items[i];
        size_t       k = i;

        for (; k > 0 && l->items[k - 1]->column.column > e->column.column; k--)
            l->items[k] = l->items[k - 1];
        l->items[k] = e;
    }
}

/* ---- scans ---- */

/* The filter without the conditions that an exact search guarantees. NULL: there are none. */
static struct expr *exact_filter(struct planner *p, const struct plan_node *n)
{
    struct exprs all = {0}, matches = {0}, rest = {0};

    if (n->scan.text_matches == NULL || !index_terms_are_trusted(p->c, p->a, n->scan.index))
        return NULL;
    exprs_add_conjuncts(p->a, &all, n->filter);
    exprs_add_conjuncts(p->a, &matches, n->scan.text_matches);
    for (size_t i = 0; i < all.count; i++) {
        size_t k = 0;

        while (k < matches.count && matches.items[k] != all.items[i])
            k++;
        if (k == matches.count)
            exprs_add(p->a, &rest, all.items[i]);
    }
    return rest.count > 0 ? conditions_in_order(p, exprs_and(p->a, &rest))
                          : expr_const(p->a, OID_BOOL, (datum){.b = true}, -1);
}

static NOINLINE status resolve_scan(struct planner *p, struct plan_node *n, struct expr **want,
                                    size_t count)
{
    struct leaves w = {.p = p};

    add_leaves_of(&w, want, count);
    add_leaves(&w, n->filter);
    add_leaves(&w, n->scan.guards);
    sort_columns(&w.list);
    for (size_t i = 0; i < n->child_count; i++) {
        struct expr **key = ARENA_ARRAY(p->a, struct expr *, 1);

        *key = expr_column(p->a, NULL, n->scan.table, ROW_KEY_COLUMN);
        TRY_RETURN(resolve_plan(p, n->children[i], key, 1));
    }
    n->scan.column_count = w.list.count;
    n->scan.columns = ARENA_ARRAY(p->a, int16_t, w.list.count);
    n->scan.wanted = ARENA_ARRAY(p->a, bool, n->scan.layout->column_count);
    n->scan.keys_only = true;
    for (size_t i = 0; i < w.list.count; i++) {
        int16_t column = w.list.items[i]->column.column;

        n->scan.columns[i] = column;
        if (column == ROW_KEY_COLUMN || column == TABLE_OID_COLUMN)
            continue;
        n->scan.keys_only = false;
        if (column == ROW_WRITER_COLUMN) {
            n->scan.reads_row |= n->scan.index != n->scan.layout->indexes;
            continue;
        }
        n->scan.wanted[column - 1] = true;
        n->scan.reads_row |= !n->scan.index->covers[column - 1];
    }
    /* A plain read must check that the row exists. Only a locking reader above makes that
     * unnecessary. */
    n->scan.keys_only &= n->scan.locked_above && n->scan.unique_point && !n->scan.by_ctid &&
                         n->scan.index == &n->scan.layout->indexes[0] && n->filter == NULL;
    n->scan.exact_filter = exact_filter(p, n);
    TRY_RETURN(resolve_expr(p, &n->scan.exact_filter, w.list.items, w.list.count));
    n->scan.guards = conditions_in_order(p, n->scan.guards);
    TRY_RETURN(resolve_expr(p, &n->scan.guards, w.list.items, w.list.count));
    TRY_RETURN(resolve_outputs(p, n, want, count, w.list.items, w.list.count));
    n->shown_filter = filter_without_sample(p->a, n);
    return STATUS_OK;
}

static NOINLINE status resolve_inherit(struct planner *p, struct plan_node *n, struct expr **want,
                                       size_t count)
{
    struct leaves w = {.p = p};

    inherit_take_conditions(p, n);
    add_leaves_of(&w, want, count);
    add_leaves(&w, n->filter);
    sort_columns(&w.list);
    n->inherit.columns = w.list.items;
    n->inherit.column_count = w.list.count;
    for (size_t i = 0; i < n->order_count; i++)
        n->inherit.keys[i].position = (int)(w.list.count + i);
    return resolve_outputs(p, n, want, count, w.list.items, w.list.count);
}

static NOINLINE status resolve_virtual(struct planner *p, struct plan_node *n, struct expr **want,
                                       size_t count)
{
    struct leaves w = {.p = p};

    add_leaves_of(&w, want, count);
    add_leaves(&w, n->filter);
    sort_columns(&w.list);
    n->virtual_scan.column_count = w.list.count;
    n->virtual_scan.columns = ARENA_ARRAY(p->a, int16_t, w.list.count);
    for (size_t i = 0; i < w.list.count; i++)
        n->virtual_scan.columns[i] = w.list.items[i]->column.column;
    return resolve_outputs(p, n, want, count, w.list.items, w.list.count);
}

struct expr **column_exprs(struct planner *p, int table, const uint32_t *types, struct expr **like,
                           size_t count)
{
    struct expr **out = ARENA_ARRAY(p->a, struct expr *, count);

    for (size_t i = 0; i < count; i++) {
        out[i] = expr_new(p->a, EXPR_COLUMN, like != NULL ? like[i]->type : types[i],
                          like != NULL ? like[i]->typmod : -1, -1);
        out[i]->collation = like != NULL ? like[i]->collation : 0;
        out[i]->column.table = table;
        out[i]->column.column = (int16_t)(i + 1);
    }
    return out;
}

/* expr_equal() may look at collation and typmod, so what is provided copies them from what is asked
 * for. */
void take_attributes(struct expr **provides, size_t count, struct expr **want, size_t want_count,
                     struct expr *filter, struct planner *p)
{
    struct leaves w = {.p = p};

    add_leaves_of(&w, want, want_count);
    add_leaves(&w, filter);
    for (size_t i = 0; i < w.list.count; i++) {
        struct expr *e = w.list.items[i];

        if (e->column.table == provides[0]->column.table && e->column.column > 0 &&
            (size_t)e->column.column <= count)
            *provides[e->column.column - 1] = *e;
    }
}

static status resolve_named(struct planner *p, struct plan_node *n, struct expr **want,
                            size_t count, int table, const uint32_t *types, struct expr **like,
                            size_t columns)
{
    struct expr **provides = column_exprs(p, table, types, like, columns);

    if (columns > 0)
        take_attributes(provides, columns, want, count, n->filter, p);
    return resolve_outputs(p, n, want, count, provides, columns);
}

static NOINLINE status resolve_values(struct planner *p, struct plan_node *n, struct expr **want,
                                      size_t count)
{
    uint32_t *types = ARENA_ARRAY(p->a, uint32_t, n->values.column_count);

    for (size_t i = 0; i < n->values.column_count && n->values.row_count > 0; i++)
        types[i] = n->values.rows[0][i]->type;
    return resolve_named(p, n, want, count, n->values.table, types, NULL, n->values.column_count);
}

/* ---- joins ---- */

struct split {
    struct exprs left, right;
};

/* Whether the node provides a column's relation. Nodes identify relations by bit, and levels by
 * table. A column belongs to the left side unless only the right side can provide it. */
static bool node_gives(const struct plan_node *n, const struct expr *column)
{
    switch (n->kind) {
    case PLAN_SCAN:
        return n->scan.table == column->column.table;
    case PLAN_INHERIT_SCAN:
        return n->inherit.table == column->column.table;
    case PLAN_VIRTUAL_SCAN:
        return n->virtual_scan.table == column->column.table;
    case PLAN_FUNCTION_SCAN:
        return n->function.table == column->column.table;
    case PLAN_VALUES_SCAN:
        return n->values.table == column->column.table;
    case PLAN_CTE_SCAN:
        return n->cte.table == column->column.table;
    case PLAN_SUBQUERY_SCAN:
        return n->subquery.table == column->column.table; /* not what lies below */
    default:
        return (n->left != NULL && node_gives(n->left, column)) ||
               (n->right != NULL && node_gives(n->right, column));
    }
}

static void split_leaves(struct planner *p, const struct plan_node *n, const struct leaves *w,
                         struct split *s)
{
    for (size_t i = 0; i < w->list.count; i++) {
        struct expr *e = w->list.items[i];

        exprs_add_new(p->a, node_gives(n->left, e) ? &s->left : &s->right, e);
    }
}

static struct split split_inputs(struct planner *p, const struct plan_node *n, struct expr **want,
                                 size_t count)
{
    struct leaves w = {.p = p};
    struct split  s = {0};

    add_leaves_of(&w, want, count);
    add_leaves(&w, n->filter);
    add_leaves(&w, n->join.condition);
    add_leaves_of(&w, n->join.left_keys, n->join.key_count);
    add_leaves_of(&w, n->join.right_keys, n->join.key_count);
    add_leaves_of(&w, n->join.param_values, n->join.param_count);
    split_leaves(p, n, &w, &s);
    return s;
}

/* All but the left input. */
static status resolve_joining(struct planner *p, struct plan_node *n, const struct split *s,
                              struct expr **want, size_t count)
{
    const struct exprs *left = &s->left, *right = &s->right;
    struct exprs        both = {0};

    TRY_RETURN(resolve_plan(p, n->right, right->items, right->count));
    TRY_RETURN(resolve_list(p, n->join.left_keys, n->join.key_count, left->items, left->count));
    TRY_RETURN(resolve_list(p, n->join.right_keys, n->join.key_count, right->items, right->count));
    TRY_RETURN(
        resolve_list(p, n->join.param_values, n->join.param_count, left->items, left->count));
    exprs_add_all(p->a, &both, left);
    exprs_add_all(p->a, &both, right);
    n->shown_condition = n->join.condition = conditions_in_order(p, n->join.condition);
    TRY_RETURN(resolve_expr(p, &n->join.condition, both.items, both.count));
    return resolve_outputs(p, n, want, count, both.items, both.count);
}

status resolve_hashed_loop(struct planner *p, struct plan_node *n, const struct exprs *left,
                           const struct exprs *right)
{
    struct split all = split_inputs(p, n, right->items, right->count), s = {.left = *left};
    struct exprs want = {0};

    for (size_t i = 0; i < all.right.count; i++)
        if (node_gives(n->right, all.right.items[i]))
            exprs_add(p->a, &s.right, all.right.items[i]);
    exprs_add_all(p->a, &want, left);
    exprs_add_all(p->a, &want, right);
    return resolve_joining(p, n, &s, want.items, want.count);
}

static NOINLINE status resolve_join(struct planner *p, struct plan_node *n, struct expr **want,
                                    size_t count)
{
    struct split s = split_inputs(p, n, want, count);

    TRY_RETURN(resolve_plan(p, n->left, s.left.items, s.left.count));
    TRY_RETURN(resolve_joining(p, n, &s, want, count));
    return plan_hashed_loop(p, n, &s.left, &s.right);
}

/* ---- grouping and the rest ---- */

/* How many arguments, from the first, are computed on the group's keys and not on the input. */
static size_t key_argument_count(const struct expr *e)
{
    return expr_is_grouping(e) ? e->aggregate.arg_count : aggregate_direct_count(e);
}

static status resolve_aggregate_args(struct planner *p, struct plan_node *n, struct expr *e,
                                     const struct exprs *input)
{
    size_t direct = key_argument_count(e);

    TRY_RETURN(resolve_list(p, e->aggregate.args, aggregate_direct_count(e),
                            n->aggregate.shown_groups, n->aggregate.group_count));
    TRY_RETURN(resolve_list(p, e->aggregate.args + direct,
                            e->aggregate.arg_count + e->aggregate.sort_arg_count - direct,
                            input->items, input->count));
    return resolve_expr(p, &e->aggregate.filter, input->items, input->count);
}

/* Constants are matched only by identity, not by value. */
static void add_missing(struct planner *p, struct exprs *l, struct expr *e)
{
    mem_account_yield(arena_account(p->a));
    for (size_t i = 0; i < l->count; i++) {
        if (l->items[i] == e)
            return;
    }
    if (is_bare(e))
        exprs_add(p->a, l, e);
    else
        exprs_add_new(p->a, l, e);
}

/* Even a constant is null in the grouping sets that lack it. */
static bool is_key_of_sets(const struct query *q, const struct expr *e)
{
    for (size_t i = 0; q->grouping_set_count > 0 && i < q->group_count; i++)
        if (q->targets[q->group[i]].expr == e)
            return true;
    return false;
}

/* What DISTINCT compares may be groups, aggregates or windows, which only its input can compute. */
static void add_whole(struct leaves *w, const struct query *q, struct expr **list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (expr_calls_volatile(list[i]))
            exprs_add(w->p->a, &w->list, list[i]); /* each volatile duplicate has its own value */
        else if (!is_bare(list[i]) || is_key_of_sets(q, list[i]))
            add_missing(w->p, &w->list, list[i]);
    }
}

static NOINLINE status resolve_aggregate(struct planner *p, struct plan_node *n, struct expr **want,
                                         size_t count)
{
    struct leaves w = {.p = p};
    struct exprs  provides = {0};

    for (size_t i = 0; i < n->aggregate.group_count; i++)
        exprs_add(p->a, &provides, n->aggregate.groups[i]);
    if (n->aggregate.whole)
        add_whole(&w, n->query, n->aggregate.groups, n->aggregate.group_count);
    for (size_t i = 0; !n->aggregate.whole && i < n->aggregate.group_count; i++) {
        if (expr_has_kind(n->aggregate.groups[i], EXPR_SET_CALL))
            add_whole(&w, n->query, &n->aggregate.groups[i], 1);
        else
            add_leaves(&w, n->aggregate.groups[i]);
    }
    for (size_t i = 0; i < n->aggregate.aggregate_count; i++) {
        struct expr *e = n->aggregate.aggregates[i].expr;

        exprs_add(p->a, &provides, plan_copy_expr(p->a, e));
        for (size_t k = key_argument_count(e);
             k < e->aggregate.arg_count + e->aggregate.sort_arg_count; k++)
            add_leaves(&w, e->aggregate.args[k]);
        add_leaves(&w, e->aggregate.filter);
    }
    n->aggregate.may_spill = n->aggregate.strategy == AGG_HASHED;
    for (size_t i = 0; i < provides.count; i++)
        n->aggregate.may_spill &= expr_is_stable(provides.items[i]);
    TRY_RETURN(resolve_plan(p, n->left, w.list.items, w.list.count));
    n->aggregate.shown_groups = n->aggregate.groups;
    n->aggregate.groups =
        memcpy(ARENA_ARRAY(p->a, struct expr *, n->aggregate.group_count), n->aggregate.groups,
               n->aggregate.group_count * sizeof(struct expr *));
    TRY_RETURN(
        resolve_list(p, n->aggregate.groups, n->aggregate.group_count, w.list.items, w.list.count));
    for (size_t i = 0; i < n->aggregate.aggregate_count; i++)
        TRY_RETURN(resolve_aggregate_args(p, n, n->aggregate.aggregates[i].expr, &w.list));
    return resolve_outputs(p, n, want, count, provides.items, provides.count);
}

static bool waits_for_sort(const struct plan_node *n, struct expr *e)
{
    if (n->kind != PLAN_SORT || !n->sort.computes_targets || expr_is_stable(e))
        return false;
    for (size_t i = 0; i < n->sort.key_count; i++)
        if (expr_equal(n->sort.keys[i].expr, e))
            return false;
    return n->query->limit != NULL || expr_calls_volatile(e);
}

/* False for a part of a CASE that reads the shared operand: no other node can compute it. */
static bool stands_alone(struct expr **place, void *ctx)
{
    if ((*place)->kind == EXPR_CASE)
        return true;
    return (*place)->kind != EXPR_CASE_OPERAND && plan_walk_children(*place, stands_alone, ctx);
}

static bool is_given(const struct plan_node *n, struct expr *e)
{
    if (e->kind == EXPR_COLUMN || e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW ||
        e->kind == EXPR_SET_CALL)
        return true;
    if (n->kind != PLAN_PROJECT_SET)
        return !is_bare(e) && is_group_key(n->query, e);

    const struct exprs keys = {.items = n->project_set.given, .count = n->project_set.given_count};

    return !is_bare(e) && exprs_have(&keys, e);
}

/* What a node that computes targets needs from its input. */
struct node_leaves {
    struct leaves           leaves;
    const struct plan_node *n;
    struct expr_set         calls; /* that the node computes */
};

/* The node computes the expression itself, so the input provides only its leaves: columns, keys,
 * and the results of the nodes below. */
static bool given_visit(struct expr **place, void *ctx)
{
    struct node_leaves *w = ctx;

    if (!is_given(w->n, *place))
        return plan_walk_children(*place, given_visit, ctx);
    add_missing(w->leaves.p, &w->leaves.list, *place);
    return true;
}

static bool is_ordering_key(const struct query *q, const struct expr *e)
{
    for (size_t i = 0; i < q->sort_count; i++)
        if (expr_equal(q->targets[q->sort[i].target].expr, e))
            return true;
    for (size_t i = 0; i < q->distinct_on_count; i++)
        if (expr_equal(q->targets[q->distinct_on[i]].expr, e))
            return true;
    return false;
}

/* Of a window of the same query, at or below the node. */
static bool is_window_key(const struct plan_node *top, const struct expr *e)
{
    for (const struct plan_node *n = top; n != NULL && n->query == top->query; n = n->left)
        for (size_t i = 0; n->kind == PLAN_WINDOW && i < n->window.key_count; i++)
            if (expr_equal(n->window.keys[i].expr, e))
                return true;
    return false;
}

/* False if the expression contains a volatile key of ORDER BY, DISTINCT ON or a window. */
static bool lacks_volatile_key(struct expr **place, void *ctx)
{
    const struct node_leaves *w = ctx;

    return !((is_ordering_key(w->n->query, *place) || is_window_key(w->n, *place)) &&
             !expr_is_stable(*place)) &&
           plan_walk_children(*place, lacks_volatile_key, ctx);
}

/* As in PostgreSQL, side effects follow ORDER BY, and so do expensive routines if LIMIT may skip
 * them. */
static bool is_called_last(struct planner *p, const struct plan_node *n, struct expr *e)
{
    enum { CHEAP_MAX = 10 };

    return (n->kind == PLAN_SORT || n->kind == PLAN_UNIQUE) && n->sort.calls_last &&
           (expr_has_effects(p->plan, e) ||
            (n->query->limit != NULL && expr_routine_cost(p, e) > CHEAP_MAX)) &&
           !is_ordering_key(n->query, e) && lacks_volatile_key(&e, &(struct node_leaves){.n = n});
}

/* Pass-through nodes, such as sort and limit. The input must also provide the expressions that they
 * use themselves. */
static status resolve_pass(struct planner *p, struct plan_node *n, struct expr **want, size_t count,
                           struct plan_key *keys, size_t key_count)
{
    struct exprs       input = {0};
    struct node_leaves w = {.leaves = {.p = p}, .n = n};

    for (size_t i = 0; i < count; i++) {
        if (waits_for_sort(n, want[i]) || is_called_last(p, n, want[i]))
            given_visit(&want[i], &w);
        else
            exprs_add(p->a, &input, want[i]);
    }
    for (size_t i = 0; i < key_count; i++)
        add_missing(p, &input, keys[i].expr);
    add_leaves(&w.leaves, n->filter);
    for (size_t i = 0; i < w.leaves.list.count; i++)
        add_missing(p, &input, w.leaves.list.items[i]);
    TRY_RETURN(resolve_plan(p, n->left, input.items, input.count));
    TRY_RETURN(resolve_keys(p, keys, key_count, &input));
    return resolve_outputs(p, n, want, count, input.items, input.count);
}

static bool is_call_of(struct node_leaves *w, const struct expr *e)
{
    return (e->kind == EXPR_SET_CALL || e->kind == EXPR_WINDOW) &&
           expr_set_find(w->leaves.p->a, &w->calls, e) >= 0;
}

static bool is_free_of_sets(struct expr **place, void *ctx)
{
    if ((*place)->kind == EXPR_WINDOW)
        return true; /* sets in its keys were computed below it */
    return !is_call_of(ctx, *place) && plan_walk_children(*place, is_free_of_sets, ctx);
}

/* Collect the largest subexpressions that need none of the node's set-returning calls. Sets that
 * are grouping keys come from the input. */
static bool set_free_visit(struct expr **place, void *ctx)
{
    struct node_leaves *w = ctx;

    if (is_call_of(w, *place))
        return true; /* its arguments are requested separately */
    if (!is_free_of_sets(place, w) || !stands_alone(place, NULL))
        return plan_walk_children(*place, set_free_visit, ctx);
    if (expr_calls_volatile(*place))
        return given_visit(place, ctx); /* the node computes it, for each of its uses */
    if (!is_bare(*place) || is_key_of_sets(w->n->query, *place))
        add_missing(w->leaves.p, &w->leaves.list, *place);
    return true;
}

static NOINLINE status resolve_project_set(struct planner *p, struct plan_node *n,
                                           struct expr **want, size_t count)
{
    struct node_leaves w = {
        .leaves = {.p = p},
        .n = n,
        .calls.list = {.items = n->project_set.calls, .count = n->project_set.count}};
    struct exprs provides = {0}, *input = &w.leaves.list;

    for (size_t i = 0; i < count; i++)
        set_free_visit(&want[i], &w);
    for (size_t i = 0; i < n->project_set.count; i++) {
        struct expr *call = n->project_set.calls[i];

        for (size_t k = 0; k < call->call.arg_count; k++)
            set_free_visit(&call->call.args[k], &w);
    }
    TRY_RETURN(resolve_plan(p, n->left, input->items, input->count));
    exprs_add_all(p->a, &provides, input);
    for (size_t i = 0; i < n->project_set.count; i++) {
        struct expr *call = n->project_set.calls[i];

        exprs_add(p->a, &provides, plan_copy_expr(p->a, call));
        TRY_RETURN(
            resolve_list(p, call->call.args, call->call.arg_count, input->items, input->count));
    }
    return resolve_outputs(p, n, want, count, provides.items, provides.count);
}

/* False if the node computes the expression or a part of it. */
static bool computed_visit(struct expr **place, void *ctx)
{
    return !is_call_of(ctx, *place) && plan_walk_children(*place, computed_visit, ctx);
}

/* Side effects happen in the order of the last window's rows, unless a window is sorted by them. */
static bool follows_windows(const struct node_leaves *w, struct expr *e)
{
    return expr_has_effects(w->leaves.p->plan, e) && !is_window_key(w->n, e);
}

/* Collect the largest subexpressions that the node does not compute. The results of another window
 * come from the input. */
static bool window_free_visit(struct expr **place, void *ctx)
{
    struct node_leaves *w = ctx;

    if (computed_visit(place, w) && stands_alone(place, NULL)) {
        if (follows_windows(w, *place))
            given_visit(place, w);
        else if (expr_calls_volatile(*place))
            exprs_add(w->leaves.p->a, &w->leaves.list, *place); /* volatile duplicates differ */
        else if (!is_bare(*place) || is_key_of_sets(w->n->query, *place))
            add_missing(w->leaves.p, &w->leaves.list, *place);
        return true;
    }
    if ((*place)->kind == EXPR_WINDOW)
        return true; /* its keys are requested separately */
    return plan_walk_children(*place, window_free_visit, ctx);
}

static status resolve_window_call(struct planner *p, struct expr *call, const struct exprs *input)
{
    TRY_RETURN(
        resolve_list(p, call->window.args, call->window.arg_count, input->items, input->count));
    TRY_RETURN(resolve_list(p, call->window.offsets, ARRAY_LEN(call->window.offsets), NULL, 0));
    return resolve_expr(p, &call->window.filter, input->items, input->count);
}

/* Request what the outputs need from the input. If there are many outputs, such as the keys of
 * later windows, the node computes what it can, so that fewer columns pass through the sorts below
 * it. */
static void ask_window_input(struct node_leaves *w, struct expr **want, size_t count)
{
    enum { CARRIED_MAX = 64 };
    bool has_many = count > CARRIED_MAX || w->n->window.kept_count > 0;

    for (size_t i = 0; i < w->n->window.kept_count; i++)
        exprs_add(w->leaves.p->a, &w->leaves.list, w->n->window.kept[i]);
    for (size_t i = 0; i < count; i++) {
        struct expr *e = want[i];

        if (is_bare(e) || !computed_visit(&e, w) || follows_windows(w, e))
            window_free_visit(&e, w);
        else if (has_many && expr_is_stable(e) && !expr_has_kind(e, EXPR_WINDOW) &&
                 !expr_has_kind(e, EXPR_SET_CALL))
            given_visit(&e, w);
        else /* each volatile duplicate has its own value */
            exprs_add(w->leaves.p->a, &w->leaves.list, e);
    }
}

static NOINLINE status resolve_window(struct planner *p, struct plan_node *n, struct expr **want,
                                      size_t count)
{
    struct node_leaves w = {.leaves = {.p = p}, .n = n};
    struct exprs       provides = {0}, *input = &w.leaves.list;
    const struct exprs calls = {.items = n->window.calls, .count = n->window.count};
    const struct exprs fetched = {.items = n->window.fetched, .count = n->window.fetched_count};

    exprs_add_all(p->a, &w.calls.list, &calls);
    exprs_add_all(p->a, &w.calls.list, &fetched);
    ask_window_input(&w, want, count);
    p->copied_nodes += count; /* for the size of batches */
    for (size_t i = 0; i < n->window.key_count; i++)
        add_missing(p, input, n->window.keys[i].expr);
    for (size_t i = 0; i < n->window.count; i++) {
        struct expr *call = n->window.calls[i];

        /* Arguments are computed only for the rows that need them. */
        for (size_t k = 0; k < call->window.arg_count; k++)
            given_visit(&call->window.args[k], &w);
        if (call->window.filter != NULL)
            given_visit(&call->window.filter, &w);
    }
    TRY_RETURN(resolve_plan(p, n->left, input->items, input->count));
    TRY_RETURN(resolve_keys(p, n->window.keys, n->window.key_count, input));
    exprs_add_all(p->a, &provides, input);
    for (size_t i = 0; i < n->window.count; i++) {
        exprs_add(p->a, &provides, plan_copy_expr(p->a, n->window.calls[i]));
        TRY_RETURN(resolve_window_call(p, n->window.calls[i], input));
    }
    exprs_add_all(p->a, &provides, &fetched);
    return resolve_outputs(p, n, want, count, provides.items, provides.count);
}

static NOINLINE status resolve_children(struct planner *p, struct plan_node *n, struct expr **want,
                                        size_t count)
{
    struct expr **provides = column_exprs(p, 0, n->raw_types, NULL, n->raw_count);

    take_attributes(provides, n->raw_count, want, count, n->filter, p);
    for (size_t i = 0; i < n->child_count; i++) {
        struct plan_node *child = n->children[i];

        if (child->want != NULL)
            TRY_RETURN(resolve_plan(p, child, child->want, child->want_count));
        else
            TRY_RETURN(resolve_plan(p, child, provides, n->raw_count));
    }
    return resolve_outputs(p, n, want, count, provides, n->raw_count);
}

/* The columns of a whole stored row. */
struct expr **row_exprs(struct planner *p, int table, const struct table_layout *l)
{
    uint32_t *types = ARENA_ARRAY(p->a, uint32_t, l->column_count);

    for (size_t i = 0; i < l->column_count; i++)
        types[i] = l->desc->columns[i].type;
    return column_exprs(p, table, types, NULL, l->column_count);
}

/* Where the locked tables of a recheck's wide row have the column; SIZE_MAX: nowhere. */
static size_t locked_position(const struct plan_node *n, const struct expr *e)
{
    for (size_t i = 0, at = 0; i < n->lock.count; at += n->lock.locks[i++].layout->column_count) {
        if (e->kind == EXPR_COLUMN && e->column.table == n->lock.locks[i].table &&
            e->column.column > 0)
            return at + (size_t)e->column.column - 1;
    }
    return SIZE_MAX;
}

/* The columns of the locked tables. Anything else that the recheck reads is added to the input. */
static struct exprs recheck_columns(struct planner *p, const struct plan_node *n,
                                    struct exprs *input)
{
    const struct plan_recheck *r = n->lock.recheck;
    struct leaves              w = {.p = p};
    struct exprs               wide = {0};

    add_leaves(&w, r->condition);
    add_leaves_of(&w, r->keys, r->key_count);
    for (size_t i = 0; i < r->outer_count; i++)
        add_leaves(&w, r->outers[i].on);
    for (size_t i = 0; i < n->lock.count; i++) {
        const struct table_layout *l = n->lock.locks[i].layout;
        struct expr              **row = row_exprs(p, n->lock.locks[i].table, l);

        take_attributes(row, l->column_count, w.list.items, w.list.count, NULL, p);
        for (size_t k = 0; k < l->column_count; k++)
            exprs_add(p->a, &wide, row[k]);
    }
    for (size_t i = 0; i < w.list.count; i++) {
        if (locked_position(n, w.list.items[i]) == SIZE_MAX)
            add_missing(p, input, w.list.items[i]);
    }
    return wide;
}

static int writer_position(const struct exprs *input, int table)
{
    for (size_t i = 0; i < input->count; i++) {
        const struct expr *e = input->items[i];

        if (e->kind == EXPR_COLUMN && e->column.table == table &&
            e->column.column == ROW_WRITER_COLUMN)
            return (int)i;
    }
    return -1;
}

static status resolve_recheck(struct planner *p, struct plan_node *n, struct exprs *wide,
                              const struct exprs *input)
{
    struct plan_recheck *r = n->lock.recheck;

    r->input_at = wide->count;
    r->sources = ARENA_ARRAY(p->a, size_t, input->count);
    for (size_t i = 0; i < input->count; i++) {
        struct expr *e = input->items[i];

        r->sources[i] = MIN(locked_position(n, e), r->input_at + i);
        /* No expression may read the old value of a locked column. */
        exprs_add(p->a, wide, r->sources[i] < r->input_at ? expr_null(p->a, e->type, -1) : e);
    }
    for (size_t i = 0; i < n->lock.count; i++)
        n->lock.locks[i].writer_at = writer_position(input, n->lock.locks[i].table);
    for (struct recheck_outer *o = r->outers; o < r->outers + r->outer_count; o++) {
        o->inputs = ARENA_ARRAY(p->a, bool, input->count);
        for (size_t i = 0; i < input->count; i++)
            o->inputs[i] =
                input->items[i]->kind == EXPR_COLUMN && o->tables[input->items[i]->column.table];
        TRY_RETURN(resolve_expr(p, &o->on, wide->items, wide->count));
    }
    return resolve_expr(p, &r->condition, wide->items, wide->count);
}

static struct exprs volatile_sort_keys(struct planner *p, const struct query *q)
{
    struct exprs keys = {0};

    for (size_t i = 0; i < q->target_count; i++)
        if (expr_calls_volatile(q->targets[i].expr) && is_ordering_key(q, q->targets[i].expr))
            exprs_add_new(p->a, &keys, q->targets[i].expr);
    return keys;
}

static NOINLINE status resolve_locks(struct planner *p, struct plan_node *n, struct expr **want,
                                     size_t count)
{
    struct leaves w = {.p = p};
    struct exprs  input, wide, keys = volatile_sort_keys(p, n->query);

    /* Outputs are computed here, above the lock, from the locked version of the columns. */
    add_leaves_of(&w, want, count);
    input = w.list;
    for (size_t i = 0; i < n->lock.count; i++) {
        add_missing(p, &input, n->lock.locks[i].key);
        if (n->lock.locks[i].member != NULL)
            add_missing(p, &input, n->lock.locks[i].member);
    }
    n->lock.recheck->keys = keys.items;
    n->lock.recheck->key_count = keys.count;
    wide = recheck_columns(p, n, &input);
    TRY_RETURN(resolve_recheck(p, n, &wide, &input));
    exprs_add_all(p->a, &input, &keys);
    TRY_RETURN(resolve_list(p, keys.items, keys.count, wide.items, wide.count));
    TRY_RETURN(resolve_plan(p, n->left, input.items, input.count));
    for (size_t i = 0; i < n->lock.count; i++) {
        TRY_RETURN(resolve_expr(p, &n->lock.locks[i].key, input.items, input.count));
        TRY_RETURN(resolve_expr(p, &n->lock.locks[i].member, input.items, input.count));
    }
    return resolve_outputs(p, n, want, count, input.items, input.count);
}

/* The functions for the kinds are not inlined, or each level of a deep plan would need the stack of all. */
status resolve_plan(struct planner *p, struct plan_node *n, struct expr **want, size_t count)
{
    TRY_RETURN(sql_check_stack(p->c));
    TRY_RETURN(plan_yield(p));
    switch (n->kind) {
    case PLAN_RESULT:
        n->shown_condition = n->result.gate;
        TRY_RETURN(resolve_expr(p, &n->result.gate, NULL, 0));
        if (n->left != NULL)
            return resolve_pass(p, n, want, count, NULL, 0);
        return resolve_outputs(p, n, want, count, NULL, 0);
    case PLAN_SCAN:
        return resolve_scan(p, n, want, count);
    case PLAN_INHERIT_SCAN:
        return resolve_inherit(p, n, want, count);
    case PLAN_VIRTUAL_SCAN:
        return resolve_virtual(p, n, want, count);
    case PLAN_FUNCTION_SCAN:
        return resolve_named(p, n, want, count, n->function.table, n->function.column_types, NULL,
                             n->function.column_count);
    case PLAN_VALUES_SCAN:
        return resolve_values(p, n, want, count);
    case PLAN_CTE_SCAN: {
        struct plan_node *top = p->plan->subplans[n->cte.subplan]->node;

        return resolve_named(p, n, want, count, n->cte.table, NULL, top->want, top->want_count);
    }
    case PLAN_SUBQUERY_SCAN:
        TRY_RETURN(resolve_plan(p, n->left, n->left->want, n->left->want_count));
        return resolve_named(p, n, want, count, n->subquery.table, NULL, n->left->want,
                             n->left->want_count);
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        return resolve_join(p, n, want, count);
    case PLAN_AGGREGATE:
        return resolve_aggregate(p, n, want, count);
    case PLAN_SORT:
    case PLAN_UNIQUE:
        return resolve_pass(p, n, want, count, n->sort.keys, n->sort.key_count);
    case PLAN_LIMIT:
        TRY_RETURN(resolve_expr(p, &n->limit.limit, NULL, 0));
        TRY_RETURN(resolve_expr(p, &n->limit.offset, NULL, 0));
        return resolve_pass(p, n, want, count, n->limit.keys, n->limit.key_count);
    case PLAN_MATERIALIZE:
        return resolve_pass(p, n, want, count, NULL, 0);
    case PLAN_WINDOW:
        return resolve_window(p, n, want, count);
    case PLAN_PROJECT_SET:
        return resolve_project_set(p, n, want, count);
    case PLAN_APPEND:
    case PLAN_SET_OP:
    case PLAN_RECURSIVE_UNION:
        return resolve_children(p, n, want, count);
    case PLAN_LOCK_ROWS:
        return resolve_locks(p, n, want, count);
    case PLAN_MODIFY:
        return STATUS_OK; /* modify.c has done it */
    case PLAN_ROW_SOURCE:
        break;
    }
    UNREACHABLE();
}
