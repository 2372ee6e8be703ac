/* Plans window functions: one node for each list of keys, whatever the frames are, with a sort
 * below it if the rows are not in that order yet.
 *
 * Each sort carries the results of the windows below it, which would be quadratic in a long chain.
 * So every few nodes, one is a *stash*: it stores its rows with these results, and outputs only the
 * row's position. The first stored result is the position in the previous stash. The last node
 * follows these positions, and fetches all results. */
#include "base/sort.h"
#include "sql/bind/expressions/window.h"
#include "sql/plan/demand.h"
#include "sql/plan/expr_set.h"
#include "sql/plan/ordering.h"

enum { SHORT_CHAIN_MAX = 64, STASH_EVERY = 16 };

/* The calls with one list of keys. */
struct window {
    struct expr_set calls;
    size_t         *ranks; /* of each key: its position in windows.keys */
    size_t          next;  /* as in windows.by_rank: another with the same highest rank */
};

struct windows {
    struct arena   *a;
    size_t          count, capacity;
    struct window  *all;  /* in the order of computing */
    struct expr_set keys; /* of ORDER BY and GROUP BY, then of the windows as they are met */
    size_t *by_rank;      /* by highest rank + 1: a window's position + 1, or 0; until the sort */
    size_t  rank_count, rank_capacity;
};

void drop_window_definitions(struct level *lv)
{
    for (size_t i = 0; lv->q->has_windows && i < lv->q->target_count; i++)
        if (expr_defines_window(lv->q->targets[i].expr))
            lv->q->targets[i].expr = expr_null(lv->p->a, OID_INT8, -1);
}

static size_t key_rank(struct windows *w, struct expr *key)
{
    int rank = expr_set_find(w->a, &w->keys, key);

    if (rank >= 0)
        return (size_t)rank;
    exprs_add(w->a, &w->keys.list, key);
    return w->keys.list.count - 1;
}

static struct window *window_for(struct windows *w, const struct expr *call)
{
    size_t  count = call->window.key_count, highest = 0;
    size_t *ranks = ARENA_ARRAY(w->a, size_t, count + 1);

    for (size_t i = 0; i < count; i++) {
        size_t key = (i + call->window.partition_count) % count;

        ranks[key] = key_rank(w, call->window.keys[key]);
        highest = MAX(highest, ranks[key] + 1);
    }
    while (w->rank_count <= highest) {
        ARENA_GROW(w->a, w->by_rank, w->rank_count, w->rank_capacity);
        w->by_rank[w->rank_count++] = 0;
    }
    for (size_t i = w->by_rank[highest]; i > 0; i = w->all[i - 1].next)
        if (expr_same_window(w->all[i - 1].calls.list.items[0], call))
            return &w->all[i - 1];
    ARENA_GROW(w->a, w->all, w->count, w->capacity);
    w->all[w->count] = (struct window){.ranks = ranks, .next = w->by_rank[highest]};
    w->by_rank[highest] = w->count + 1;
    return &w->all[w->count++];
}

static bool collect_call(struct expr **place, void *ctx)
{
    struct windows *w = ctx;

    if ((*place)->kind != EXPR_WINDOW)
        return plan_walk_children(*place, collect_call, ctx);
    mem_account_yield(arena_account(w->a));
    expr_set_add(w->a, &window_for(w, *place)->calls, *place);
    return true;
}

/* Windows with common leading keys become adjacent, the longer list first, so that they share a
 * sort. Those that agree with ORDER BY come last, which may save the final sort. */
static int compare_windows(const void *a, const void *b, UNUSED void *ctx)
{
    const struct window *v = a, *w = b;
    const struct expr   *x = v->calls.list.items[0], *y = w->calls.list.items[0];

    for (size_t i = 0; i < MIN(x->window.key_count, y->window.key_count); i++) {
        if (v->ranks[i] != w->ranks[i])
            return v->ranks[i] > w->ranks[i] ? -1 : 1;
        if (x->window.descending[i] != y->window.descending[i])
            return x->window.descending[i] ? -1 : 1;
        if (x->window.nulls_first[i] != y->window.nulls_first[i])
            return x->window.nulls_first[i] ? -1 : 1;
    }
    return (x->window.key_count < y->window.key_count) -
           (x->window.key_count > y->window.key_count);
}

static struct windows windows_of(const struct level *lv)
{
    const struct query *q = lv->q;
    struct windows      w = {.a = lv->p->a};

    for (size_t i = 0; i < q->sort_count; i++)
        (void)key_rank(&w, q->targets[q->sort[i].target].expr);
    for (size_t i = 0; i < q->group_count; i++)
        (void)key_rank(&w, q->targets[q->group[i]].expr);
    for (size_t i = 0; i < q->target_count; i++)
        collect_call(&q->targets[i].expr, &w);
    sort_stable(arena_heap(w.a), w.all, w.count, sizeof *w.all, compare_windows, NULL);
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

    return w.count > 0 ? window_keys(lv, w.all[0].calls.list.items[0]) : (struct path_keys){0};
}

struct exprs all_window_keys(const struct level *lv)
{
    struct windows w = windows_of(lv);
    struct exprs   keys = {0};
    bool          *is_listed = ARENA_ARRAY(w.a, bool, w.keys.list.count + 1);

    for (const struct window *v = w.all; v != NULL && v < w.all + w.count; v++) {
        for (size_t k = 0; k < v->calls.list.items[0]->window.key_count; k++) {
            if (!is_listed[v->ranks[k]])
                exprs_add(w.a, &keys, v->calls.list.items[0]->window.keys[k]);
            is_listed[v->ranks[k]] = true;
        }
    }
    return keys;
}

/* Whether the result for a partition's first row may depend on its last one. */
static bool needs_whole_partition(const struct expr *call)
{
    const struct window_def *def = call->window.def;
    uint32_t                 fn = call->window.fn->oid;

    if (call->window.fn->kind != FUNCTION_AGGREGATE && fn < FN_FIRST_VALUE)
        return fn == FN_PERCENT_RANK || fn == FN_CUME_DIST || fn == FN_NTILE;
    return def->edges[FRAME_END] == FRAME_UNBOUNDED ||
           (def->unit != FRAME_ROWS && call->window.key_count == call->window.partition_count);
}

static double partitions_of(struct level *lv, const struct expr *call, double rows)
{
    size_t count = call->window.partition_count;

    return count > 0 ? group_estimate(lv, call->window.keys, count, rows, 0.1) : 1;
}

static struct plan_node *window_node(struct level *lv, struct plan_node *input,
                                     const struct exprs *calls)
{
    const struct expr *first = calls->items[0];
    struct path_keys   keys = window_keys(lv, first);
    struct plan_node  *n;

    if (!order_satisfied(lv, &keys, input))
        input = sort_node(lv, input, &keys);
    n = node_over(lv->p, PLAN_WINDOW, input);
    n->window.key_count = keys.count;
    n->window.partition_count = first->window.partition_count;
    n->window.keys = plan_keys(lv, &keys);
    n->window.calls = ARENA_ARRAY(lv->p->a, struct expr *, calls->count);
    for (size_t i = 0; i < calls->count; i++)
        n->window.calls[n->window.count++] = plan_copy_expr(lv->p->a, calls->items[i]);
    n->total += n->rows * COST_OPERATOR * (double)n->window.count;
    for (size_t i = 0; i < calls->count; i++) {
        if (needs_whole_partition(calls->items[i])) {
            n->startup = cost_of_first(n, n->rows / partitions_of(lv, first, n->rows));
            break;
        }
    }
    return n;
}

/* The calls of a stash: the row's position, then `calls`. */
static struct exprs stash_calls(struct arena *a, const struct exprs *calls)
{
    static const struct function row_position = {.oid = FN_ROW_POSITION,
                                                 .name = "row_position",
                                                 .kind = FUNCTION_WINDOW,
                                                 .result_type = OID_INT8};
    struct expr                 *position = expr_new(a, EXPR_WINDOW, OID_INT8, -1, -1);
    struct exprs                 all = {0};

    position->window = calls->items[0]->window;
    position->window.fn = &row_position;
    position->window.arg_count = 0;
    position->window.filter = NULL;
    exprs_add(a, &all, position);
    exprs_add_all(a, &all, calls);
    return all;
}

static struct plan_node *long_chain(struct level *lv, struct plan_node *n, const struct windows *w)
{
    struct arena *a = lv->p->a;
    struct exprs  carried = {0}, fetched = {0};

    for (size_t i = 0; i + 1 < w->count; i++) {
        bool         is_stash = i > 0 && i % STASH_EVERY == 0;
        struct exprs calls =
            is_stash ? stash_calls(a, &w->all[i].calls.list) : w->all[i].calls.list;

        n = window_node(lv, n, &calls);
        if (is_stash) {
            n->window.kept = carried.items;
            n->window.kept_count = carried.count;
            exprs_add_all(a, &fetched, &carried);
            carried = (struct exprs){0};
        }
        exprs_add_all(a, &carried, &calls);
    }
    n = window_node(lv, n, &w->all[w->count - 1].calls.list);
    n->window.kept = carried.items;
    n->window.kept_count = 1;
    n->window.fetched = fetched.items;
    n->window.fetched_count = fetched.count;
    return n;
}

/* ---- run conditions ---- */

/* A filter of the enclosing query that keeps only the first ranks of each partition. */
struct rank_filter {
    struct expr *condition; /* NULL: there is none */
    struct expr *max;       /* at least the highest rank that passes */
    size_t       call;      /* of the last window */
    double       ranks;     /* an estimate of `max` */
};

static bool may_leave_partition(const struct exprs *calls)
{
    for (size_t i = 0; calls->items[0]->window.partition_count > 0 && i < calls->count; i++)
        if (!window_is_rank(calls->items[i]))
            return false;
    return true;
}

/* Match `rank <= max`, < or =, with the rank as operand `side`. */
static bool match_rank_filter(struct level *lv, const struct exprs *calls, struct expr *e, int side,
                              struct rank_filter *out)
{
    enum { RANKS_ASSUMED = 10 };
    int          order = e->kind == EXPR_CALL && e->call.op != NULL ? e->call.op->order : 0;
    struct expr *column, *max;
    datum        value;
    bool         is_null, varies;

    if (order != '=' && order != (side == 0 ? '<' : '>') && order != (side == 0 ? 'l' : 'g'))
        return false;
    column = e->call.args[side];
    max = e->call.args[1 - side];
    if (column->kind != EXPR_COLUMN || column->column.column <= 0 || !is_integer_type(max->type) ||
        !expr_is_leakproof(max) || expr_has_kind(max, EXPR_COLUMN) ||
        expr_has_kind(max, EXPR_OUTER))
        return false;
    for (size_t i = 0; i < calls->count; i++) {
        if (!window_is_rank(calls->items[i]) ||
            !expr_equal(calls->items[i], lv->q->targets[column->column.column - 1].expr))
            continue;
        *out = (struct rank_filter){e, max, i, RANKS_ASSUMED};
        if (known_value(lv, max, &value, &is_null, &varies) && !is_null)
            out->ranks = MAX(1, (double)value.i);
        note_magnitude(lv, max);
        return true;
    }
    return false;
}

/* The last window may drop rows if nothing in this level depends on them afterwards. */
static struct rank_filter find_rank_filter(struct level *lv, const struct windows *w)
{
    const struct rel   *r = lv->asked != NULL ? lv->asked->rel : NULL;
    const struct exprs *calls = w->count > 0 ? &w->all[w->count - 1].calls.list : NULL;
    struct rank_filter  found = {0};

    if (r == NULL || calls == NULL || limits_own_rows(lv->q) || lv->q->distinct_on_count > 0 ||
        !may_leave_partition(calls))
        return found;
    for (size_t i = 0; i < 2 * r->quals.count; i++)
        if (match_rank_filter(lv, calls, r->quals.items[i / 2], (int)(i % 2), &found))
            break;
    return found;
}

/* The rows that an unpartitioned window reads before its run condition ends it; 0: all. */
static double rows_until_stop(const struct windows *w, const struct rank_filter *f)
{
    return f->condition != NULL &&
                   w->all[w->count - 1].calls.list.items[0]->window.partition_count == 0
               ? f->ranks
               : 0;
}

double first_window_rows(struct level *lv)
{
    struct windows     w = windows_of(lv);
    struct rank_filter f = find_rank_filter(lv, &w);

    return rows_until_stop(&w, &f);
}

static void add_run_condition(struct level *lv, struct plan_node *n, const struct rank_filter *f)
{
    struct expr *call = n->window.calls[f->call];
    double       rows = f->ranks * partitions_of(lv, call, n->rows);

    n->window.rank_max = plan_copy_expr(lv->p->a, f->max);
    n->window.rank_call = f->call;
    n->shown_condition = make_comparison(lv, call, 'l', f->max);
    if (call->window.partition_count == 0)
        n->total = cost_of_first(n, rows);
    n->rows = MIN(n->rows, rows);
    lv->asked->counted = f->condition;
}

/* ---- all windows ---- */

static struct plan_node *window_chain(struct level *lv, struct plan_node *n,
                                      const struct windows *w, const struct rank_filter *f)
{
    if (w->count > SHORT_CHAIN_MAX)
        return long_chain(lv, n, w);
    for (size_t i = 0; i < w->count; i++)
        n = window_node(lv, n, &w->all[i].calls.list);
    if (f->condition != NULL)
        add_run_condition(lv, n, f);
    return n;
}

struct path_set plan_windows(struct level *lv, const struct path_set *paths)
{
    struct windows     w = windows_of(lv);
    struct rank_filter f = find_rank_filter(lv, &w);
    struct demand      d = {.rows = w.count == 1 ? rows_until_stop(&w, &f) : 0};
    struct path_set    out = {0};
    struct plan_node  *whole, *streamed;

    if (w.count > 0)
        d.order = window_keys(lv, w.all[0].calls.list.items[0]);
    whole = best_ordered(lv, paths, d);
    path_offer(lv, &out, window_chain(lv, whole, &w, &f));
    if (lv->result.rows == 0 || d.rows > 0 || w.count > SHORT_CHAIN_MAX)
        return out;
    d.rows = lv->result.rows * whole->rows / out.paths[0]->rows;
    streamed = best_ordered(lv, paths, d);
    if (streamed == whole || sorts_all(streamed))
        return out;
    double partitions = f.condition != NULL ? lv->result.rows / MAX(1, f.ranks) : 1;
    bool   has_one_key =
        d.order.count > 0 && w.all[0].calls.list.items[0]->window.partition_count == 1;
    bool reads_whole_partitions = f.condition != NULL || streamed->kind == PLAN_SORT;

    if (!has_one_key || !reads_whole_partitions ||
        !skew_defeats_limit(lv, streamed, whole, d.order.keys, partitions))
        path_offer(lv, &out, window_chain(lv, streamed, &w, &f));
    return out;
}
