/* Window functions: one node for each list of keys, whatever the frames are, with a sort below it
 * where the rows are not in that order yet. */
#include "sql/bind/window.h"
#include "sql/plan/planner_internal.h"

struct windows {
    struct arena *a;
    struct exprs  calls;
    struct exprs  firsts; /* a call for each list of keys, in the order of computing */
    struct exprs  keys;   /* of ORDER BY and GROUP BY, then of the windows as they are met */
};

void drop_window_definitions(struct level *lv)
{
    for (size_t i = 0; lv->q->has_windows && i < lv->q->target_count; i++)
        if (expr_defines_window(lv->q->targets[i].expr))
            lv->q->targets[i].expr = expr_null(lv->p->a, OID_INT8, -1);
}

static bool collect_call(struct expr **place, void *ctx)
{
    struct windows *w = ctx;

    if ((*place)->kind != EXPR_WINDOW)
        return plan_walk_children(*place, collect_call, ctx);
    exprs_add_new(w->a, &w->calls, *place);
    return true;
}

static size_t key_rank(const struct windows *w, const struct expr *key)
{
    size_t rank = 0;

    while (!expr_equal(w->keys.items[rank], key))
        rank++;
    return rank;
}

/* Windows with common first keys become neighbours, the longer list first, so that they share a sort.
 * Those that agree with ORDER BY come last, which may save the final sort. */
static bool comes_before(const struct windows *w, const struct expr *x, const struct expr *y)
{
    for (size_t i = 0; i < MIN(x->window.key_count, y->window.key_count); i++) {
        size_t x_rank = key_rank(w, x->window.keys[i]), y_rank = key_rank(w, y->window.keys[i]);

        if (x_rank != y_rank)
            return x_rank > y_rank;
        if (x->window.descending[i] != y->window.descending[i])
            return x->window.descending[i];
        if (x->window.nulls_first[i] != y->window.nulls_first[i])
            return x->window.nulls_first[i];
    }
    return x->window.key_count > y->window.key_count;
}

static void add_window(struct windows *w, struct expr *call)
{
    size_t at = w->firsts.count, count = call->window.key_count;

    for (size_t i = 0; i < w->firsts.count; i++)
        if (expr_same_window(w->firsts.items[i], call))
            return;
    for (size_t i = 0; i < count; i++)
        exprs_add_new(w->a, &w->keys,
                      call->window.keys[(i + call->window.partition_count) % count]);
    exprs_add(w->a, &w->firsts, call);
    for (; at > 0 && comes_before(w, call, w->firsts.items[at - 1]); at--)
        w->firsts.items[at] = w->firsts.items[at - 1];
    w->firsts.items[at] = call;
}

static struct windows windows_of(const struct level *lv)
{
    const struct query *q = lv->q;
    struct windows      w = {.a = lv->p->a};

    for (size_t i = 0; i < q->sort_count; i++)
        exprs_add_new(w.a, &w.keys, q->targets[q->sort[i].target].expr);
    for (size_t i = 0; i < q->group_count; i++)
        exprs_add_new(w.a, &w.keys, q->targets[q->group[i]].expr);
    for (size_t i = 0; i < q->target_count; i++)
        collect_call(&q->targets[i].expr, &w);
    for (size_t i = 0; i < w.calls.count; i++)
        add_window(&w, w.calls.items[i]);
    return w;
}

static struct path_keys window_keys(struct level *lv, const struct expr *w)
{
    struct path_keys k = {.count = w->window.key_count};

    k.keys = ARENA_ARRAY(lv->p->a, struct path_key, k.count);
    for (size_t i = 0; i < k.count; i++)
        k.keys[i] = (struct path_key){.expr = plan_copy_expr(lv->p->a, w->window.keys[i]),
                                      .descending = w->window.descending[i],
                                      .nulls_first = w->window.nulls_first[i]};
    return k;
}

struct path_keys first_window_keys(struct level *lv)
{
    struct windows w = windows_of(lv);

    return w.firsts.count > 0 ? window_keys(lv, w.firsts.items[0]) : (struct path_keys){0};
}

struct exprs all_window_keys(const struct level *lv)
{
    struct windows w = windows_of(lv);
    struct exprs   keys = {0};

    for (size_t i = 0; i < w.firsts.count; i++)
        for (size_t k = 0; k < w.firsts.items[i]->window.key_count; k++)
            exprs_add_new(w.a, &keys, w.firsts.items[i]->window.keys[k]);
    return keys;
}

static struct plan_node *window_node(struct level *lv, struct plan_node *input,
                                     const struct exprs *calls, const struct expr *first)
{
    struct path_keys  keys = window_keys(lv, first);
    struct plan_node *n;

    if (!order_satisfied(lv, &keys, input))
        input = sort_node(lv, input, &keys);
    n = node_over(lv->p, PLAN_WINDOW, input);
    n->window.key_count = keys.count;
    n->window.partition_count = first->window.partition_count;
    n->window.keys = plan_keys(lv, &keys);
    n->window.calls = ARENA_ARRAY(lv->p->a, struct expr *, calls->count);
    for (size_t i = 0; i < calls->count; i++)
        if (expr_same_window(calls->items[i], first))
            n->window.calls[n->window.count++] = plan_copy_expr(lv->p->a, calls->items[i]);
    n->total += n->rows * COST_OPERATOR * (double)n->window.count;
    return n;
}

struct plan_node *plan_windows(struct level *lv, struct plan_node *n)
{
    struct windows w = windows_of(lv);

    for (size_t i = 0; i < w.firsts.count; i++)
        n = window_node(lv, n, &w.calls, w.firsts.items[i]);
    return n;
}
