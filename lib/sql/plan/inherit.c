/* An inheritance scan is a single plan node. Its cost is that of one *sample* member, times the
 * number of members that pruning will probably leave. The sample is not locked, and the plan keeps
 * no reference to it. */
#include "sql/plan/inherit.h"

#include "sql/plan/cost/relation_rows.h"
#include "sql/plan/nearest.h"
#include "sql/plan/ordering.h"
#include "sql/plan/prune.h"
#include "sql/plan/rewrite/check.h"
#include "sql/knobs.h"
#include "sql/table/partition_key.h"

enum { SAMPLES_MAX = 8 }; /* children examined at each level */

#define COST_MEMBER 1.0 /* switching to the next member */

/* ---- the sample ---- */

/* The largest of some sampled children. *rows is their average size. NULL: none can be read. */
static const struct table_desc *sample_child(struct catalog_view *v, const struct hierarchy *h,
                                             double *rows)
{
    size_t   count = MIN(h->child_count, (size_t)SAMPLES_MAX);
    uint32_t best = 0;
    double   most = -1;

    *rows = 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t                 oid = h->children[i * h->child_count / count];
        const struct table_desc *t = catalog_peek_table(v, oid);
        double                   own;

        if (t == NULL)
            continue;
        own = table_is_partitioned(t) ? ROWS_DEFAULT : table_rows(v, oid);
        *rows += own / (double)count;
        best = own > most ? oid : best;
        most = MAX(most, own);
    }
    return best != 0 ? hierarchy_pin(v, best) : NULL;
}

void inherit_setup(struct level *lv, struct rel *r)
{
    struct catalog_view     *v = lv->p->c->catalog;
    const struct table_desc *t = r->ref->table, *child;
    double                   own = table_is_partitioned(t) ? 0 : table_rows(v, t->oid), rows = 1;
    double                   average;

    r->member_count = 1;
    do {
        child = sample_child(v, &t->hierarchy, &average);
        if (child != NULL) {
            r->member_count *= (double)t->hierarchy.child_count;
            rows = average;
            t = child;
        }
    } while (child != NULL && table_is_partitioned(t));
    r->sample = t;
    r->raw_rows = MAX(1, own + r->member_count * rows);
    if (r->stats != NULL && r->stats->rows < 1)
        r->stats = NULL;
}

/* ---- conditions ---- */

static bool members_may_ask(struct expr *e)
{
    return !expr_calls_volatile(e);
}

/* Whether one of the conditions hides rows, but cannot be given to the members. */
static bool members_return_hidden_rows(const struct exprs *conditions)
{
    for (size_t i = 0; i < conditions->count; i++)
        if (conditions->items[i]->guard != 0 && !members_may_ask(conditions->items[i]))
            return true;
    return false;
}

/* A condition that can fail must not run before one that hides rows. */
static void split_conditions(struct arena *a, struct expr *filter, struct exprs *given,
                             struct exprs *kept)
{
    struct exprs all = {0};
    bool         keeps_guard;

    exprs_add_conjuncts(a, &all, filter);
    keeps_guard = members_return_hidden_rows(&all);
    for (size_t i = 0; i < all.count; i++) {
        struct expr *e = all.items[i];

        exprs_add(a, members_may_ask(e) && (!keeps_guard || expr_is_leakproof(e)) ? given : kept,
                  e);
    }
}

void inherit_take_conditions(struct planner *p, struct plan_node *n)
{
    struct exprs given = {0}, kept = {0};

    split_conditions(p->a, n->filter, &given, &kept);
    n->inherit.conditions = given.items;
    n->inherit.condition_count = given.count;
    n->filter = exprs_and(p->a, &kept);
    if (kept.count > 0)
        n->inherit.extreme_count = 0;
}

/* ---- estimates ---- */

struct estimate {
    struct member_planner *planner;
    struct path_set        paths;   /* of the sample */
    double                 members; /* that are read */
    bool                   is_sequence;
};

struct hiding {
    struct arena *a;
    int           table;
};

/* The columns of other relations will be passed in as outer values. */
static bool hide_outer(struct expr **place, void *ctx)
{
    const struct hiding *w = ctx;

    if ((*place)->kind != EXPR_COLUMN)
        return plan_walk_children(*place, hide_outer, ctx);
    if ((*place)->column.table != w->table)
        *place = expr_new(w->a, EXPR_OUTER, (*place)->type, (*place)->typmod, -1);
    return true;
}

struct expr *condition_for_member(struct arena *a, const struct expr *e, int table)
{
    struct expr *copy = plan_copy_expr(a, e);

    hide_outer(&copy, &(struct hiding){a, table});
    return copy;
}

static struct member_request request_of(struct level *lv, const struct rel *r,
                                        const struct plan_node *n)
{
    struct arena         *a = lv->p->a;
    struct member_request request = {.wanted_rows = lv->wanted_rows};
    struct exprs          kept = {0};

    split_conditions(a, n->filter, &request.conditions, &kept);
    for (size_t i = 0; i < request.conditions.count; i++)
        request.conditions.items[i] =
            condition_for_member(a, request.conditions.items[i], r->table);
    for (size_t i = 0; i < r->layout->column_count; i++)
        if (r->needed[i])
            exprs_add(a, &request.columns, expr_column(a, r->ref, r->table, (int16_t)(i + 1)));
    return request;
}

static status estimate(struct level *lv, const struct rel *r, const struct plan_node *n,
                       const struct member_request *request, struct estimate *out)
{
    const struct table_desc *named = r->ref->table;
    struct exprs             outputs = {0};
    const int16_t           *columns;

    out->planner = member_planner_new(lv->p->c, lv->p->a, lv->p->plan, n);
    out->members = r->member_count;
    if (table_is_partitioned(named)) {
        const struct prune_input in = {.lv = member_planner_level(out->planner),
                                       .named = named,
                                       .table = r->table,
                                       .conditions = request->conditions};
        struct pruner           *pruner;

        TRY_RETURN(pruner_new(&in, named, &pruner));
        out->members *= MIN(1, pruner_estimate(pruner) / (double)named->hierarchy.child_count);
        out->is_sequence = pruner_gives_order(pruner, &request->order);
    }
    TRY_RETURN(member_columns(lv->p->a, named, r->sample, &columns));
    return member_paths(out->planner, r->sample, columns, request, &outputs, &out->paths);
}

static void take_costs(struct level *lv, struct plan_node *n, const struct rel *r,
                       const struct estimate *e, const struct plan_node *path)
{
    bool is_unique = path->kind == PLAN_SCAN && path->scan.unique_point && path->rows <= 1;

    n->rows = MAX(1, MIN(r->raw_rows, is_unique && e->members < 2 ? 1 : path->rows * e->members));
    /* If the sample is pruned, its statistics say that no row passes. */
    if (!is_unique && r->stats != NULL && n->filter != NULL && e->members < r->member_count)
        n->rows = MAX(n->rows, r->raw_rows * selectivity(lv, n->filter));
    n->total = (path->total + COST_MEMBER) * MAX(1, e->members);
    n->startup = path->startup + COST_MEMBER;
    n->fetch_cost = e->is_sequence ? path->fetch_cost * MAX(1, e->members) : 0;
}

/* ---- paths ---- */

static struct plan_node *inherit_node(struct level *lv, const struct rel *r,
                                      const struct exprs *more)
{
    struct plan_node *n = node_new(lv->p, PLAN_INHERIT_SCAN);
    struct exprs      all = {0};

    exprs_add_all(lv->p->a, &all, &r->quals);
    exprs_add_all(lv->p->a, &all, more);
    for (size_t i = 0; i < all.count; i++)
        all.items[i] = plan_copy_expr(lv->p->a, all.items[i]);
    n->filter = exprs_and(lv->p->a, &all);
    n->rels = UINT64_C(1) << lv->rel_of_table[r->table];
    n->hides_rows = r->guards.count > 0;
    n->inherit.table = r->table;
    return n;
}

/* The leading keys of the wanted order that a member can compute. */
static struct path_keys order_of_members(struct level *lv, const struct plan_node *n)
{
    struct path_keys order = {.keys = ARENA_ARRAY(lv->p->a, struct path_key, lv->wanted.count)};
    struct exprs     conditions = {0};
    bool             has_hidden_rows;

    exprs_add_conjuncts(lv->p->a, &conditions, n->filter);
    has_hidden_rows = members_return_hidden_rows(&conditions) && !PLANNER_HAS_BUG(lv, HIDDEN_ORDER);
    for (size_t i = 0; i < lv->wanted.count; i++) {
        struct expr *e = lv->wanted.keys[i].expr;

        if (exprs_have(&lv->bound, e))
            continue;
        if (expr_rels(lv, e) != n->rels || !expr_is_stable(e) || expr_has_kind(e, EXPR_AGGREGATE) ||
            expr_has_kind(e, EXPR_WINDOW) || expr_has_kind(e, EXPR_SET_CALL) ||
            (has_hidden_rows && !expr_is_leakproof(e)) || type_by_oid(e->type)->compare == NULL)
            break;
        order.keys[order.count++] = lv->wanted.keys[i];
    }
    return order;
}

/* Add an ordered path if an index of the sample provides part of the order. Members without such an
 * index will sort. */
static void add_ordered_path(struct level *lv, const struct rel *r, const struct estimate *e,
                             const struct path_keys *order, struct path_set *out)
{
    const struct level     *own = member_planner_level(e->planner);
    const struct plan_node *best = NULL;
    size_t                  count = 0;
    struct plan_node       *n;

    for (size_t i = 0; i < e->paths.count; i++) {
        size_t keys = order_prefix(own, &own->wanted, e->paths.paths[i]);

        best = keys > count ? e->paths.paths[i] : best;
        count = MAX(count, keys);
    }
    if (best == NULL || (!e->is_sequence && KNOB_EXCEEDED((size_t)e->members, MERGED_INPUTS_MAX)))
        return;
    n = inherit_node(lv, r, &(struct exprs){0});
    take_costs(lv, n, r, e, best);
    n->order = order->keys;
    n->order_count = count;
    n->inherit.keys = plan_keys(lv, &(struct path_keys){count, order->keys});
    n->inherit.is_approximate = order_is_approximate(best);
    n->inherit.wanted_rows = lv->wanted_rows;
    if (n->fetch_cost > 0 && lv->result.may_skip &&
        lv->wanted_rows > 0) /* those that are fetched */
        n->inherit.wanted_rows = MAX(1, lv->wanted_rows - lv->result.offset);
    if (!e->is_sequence) {
        n->startup *= MAX(1, e->members);
        n->total += n->rows * COST_OPERATOR;
    }
    /* The sample may be unlike the members that are read, and each of these chooses between its
     * index and an exact search. So this path is never worse than the unordered one. */
    if (n->inherit.is_approximate &&
        cost_of_first(n, lv->wanted_rows) > path_cheapest(out)->total) {
        n->total = path_cheapest(out)->total;
        n->startup = path_cheapest(out)->startup;
    }
    path_add(lv, out, n);
}

status inherit_paths(struct level *lv, struct rel *r, struct path_set *out)
{
    struct plan_node     *n = inherit_node(lv, r, &(struct exprs){0});
    struct member_request request = request_of(lv, r, n);
    struct estimate       e = {0};

    request.extremes = lv->extremes;
    request.order = order_of_members(lv, n);
    request.may_approximate =
        request.order.count > 0 && request.order.keys[0].expr == lv->nearest && may_approximate(lv);
    TRY_RETURN(estimate(lv, r, n, &request, &e));
    n->inherit.extremes = lv->extremes.items;
    n->inherit.extreme_count = lv->extremes.count;
    take_costs(lv, n, r, &e, path_cheapest(&e.paths));
    path_add(lv, out, n);
    if (request.order.count > 0)
        add_ordered_path(lv, r, &e, &request.order, out);
    return STATUS_OK;
}

/* inherit_paths() has already done the same with fewer conditions, so an error here will occur
 * again later. */
struct plan_node *inherit_param_path(struct level *lv, struct rel *r, const struct exprs *more)
{
    struct plan_node     *n = inherit_node(lv, r, more);
    struct member_request request = request_of(lv, r, n);
    struct estimate       e = {0};
    status                st = more->count > 0 ? estimate(lv, r, n, &request, &e) : STATUS_NO_DATA;

    if (!st_ok(st)) {
        st_clear(st);
        return NULL;
    }
    take_costs(lv, n, r, &e, path_cheapest(&e.paths));
    return n;
}
