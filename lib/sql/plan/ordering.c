#include "sql/plan/ordering.h"

#include <math.h>

#include "sql/func/text/collated.h"
#include "sql/knobs.h"

/* ---- sorts ---- */

struct path_keys sort_keys_of(struct level *lv, const struct sort_key *sort, size_t count)
{
    struct path_keys k = {.count = count};

    k.keys = ARENA_ARRAY(lv->p->a, struct path_key, count);
    for (size_t i = 0; i < count; i++)
        k.keys[i] = (struct path_key){.expr = lv->q->targets[sort[i].target].expr,
                                      .descending = sort[i].descending,
                                      .nulls_first = sort[i].nulls_first};
    return k;
}

struct plan_key *plan_keys(struct level *lv, const struct path_keys *keys)
{
    struct plan_key *out = ARENA_ARRAY(lv->p->a, struct plan_key, keys->count);

    for (size_t i = 0; i < keys->count; i++)
        out[i] = (struct plan_key){.expr = keys->keys[i].expr,
                                   .type = type_by_oid(keys->keys[i].expr->type),
                                   .descending = keys->keys[i].descending,
                                   .nulls_first = keys->keys[i].nulls_first};
    return out;
}

struct plan_node *sort_node(struct level *lv, struct plan_node *input, const struct path_keys *keys)
{
    struct plan_node *n = node_over(lv->p, PLAN_SORT, input);

    n->sort.key_count = keys->count;
    n->sort.keys = plan_keys(lv, keys);
    n->order = keys->keys;
    n->order_count = keys->count;
    n->startup = n->total = input->total + cost_sort(input->rows);
    return n;
}

double cost_of_first(const struct plan_node *n, double rows)
{
    if (rows <= 0 || rows >= n->rows)
        return n->total;
    return n->startup + (n->total - n->startup) * (rows / n->rows);
}

static bool lacks_key(struct expr **e, void *key)
{
    return !expr_equal(*e, key) && plan_walk_children(*e, lacks_key, key);
}

bool mentions_key(struct expr *e, const struct path_key *key)
{
    return !lacks_key(&e, key->expr);
}

bool skew_defeats_limit(struct level *lv, const struct plan_node *streamed,
                        const struct plan_node *whole, const struct path_key *key, double groups)
{
    if (lv->rel_count != 1)
        return false;
    for (size_t i = 0; i < lv->rels->quals.count; i++)
        if (mentions_key(lv->rels->quals.items[i], key))
            return false;
    double fraction = leading_common_fraction(lv, key, groups);

    return KNOB_HIT(SKEWED_ROWS_PERCENT, fraction > (double)KNOB(SKEWED_ROWS_PERCENT) / 100) &&
           fraction * streamed->total > whole->total;
}

/* Set the costs of a sort whose input is ordered by the first `presorted` keys. It sorts the rows
 * with equal values of these keys separately. */
static void cost_sort_of(struct level *lv, const struct plan_node *input,
                         const struct path_keys *keys, size_t presorted, struct plan_node *sort)
{
    struct exprs leading = {0};
    double       groups = 1;

    for (size_t i = 0; i < presorted; i++)
        if (!exprs_have(&lv->bound, keys->keys[i].expr))
            exprs_add(lv->p->a, &leading, keys->keys[i].expr);
    if (leading.count > 0)
        groups = group_estimate(lv, leading.items, leading.count, input->rows, 0.1);
    sort->rows = input->rows;
    sort->startup = cost_of_first(input, input->rows / groups) + cost_sort(input->rows / groups);
    sort->total = input->total + groups * cost_sort(input->rows / groups);
}

/* No statistics say which rows pass a condition on the result of a subquery. If the path repeats one
 * below such a condition, this is the cost of finding that none does. Otherwise it is 0. */
static double cost_at_worst(const struct plan_node *path)
{
    double saved = 0;
    bool   drops_rows = false, is_risky = false;

    for (const struct plan_node *n = path; n != NULL && n->startup < n->total; n = n->left) {
        bool is_join =
            n->kind == PLAN_NESTED_LOOP || n->kind == PLAN_HASH_JOIN || n->kind == PLAN_MERGE_JOIN;

        drops_rows |= n->filter != NULL || (is_join && n->join.kind != JOIN_LEFT);
        if (drops_rows && n->kind == PLAN_NESTED_LOOP && n->join.repeats_query) {
            is_risky = true;
            saved += n->join.saved_by_switch;
        }
    }
    return is_risky ? MAX(0, path->total - saved) : 0;
}

static double cost_of_demand(struct level *lv, const struct plan_node *n, const struct demand *d,
                             size_t presorted)
{
    struct plan_node sort;

    if (presorted == d->order.count)
        return cost_of_first(n, d->rows) -
               (d->may_skip ? n->fetch_cost * MIN(d->offset / n->rows, 1) : 0);
    cost_sort_of(lv, n, &d->order, presorted, &sort);
    return cost_of_first(&sort, d->rows);
}

struct plan_node *best_ordered(struct level *lv, const struct path_set *paths, struct demand d)
{
    struct plan_node *best = NULL, *sort;
    double            best_cost = 0;
    size_t            best_presorted = 0;

    for (size_t i = 0; i < paths->count; i++) {
        size_t presorted = order_prefix(lv, &d.order, paths->paths[i]);
        double cost;

        /* Only a full sort can run in parallel. */
        presorted = presorted == d.order.count || d.rows > 0 ? presorted : 0;
        cost = cost_of_demand(lv, paths->paths[i], &d, presorted);
        /* The geometric mean minimizes the factor by which the choice can be wrong. */
        cost = MAX(cost, sqrt(cost * cost_at_worst(paths->paths[i])));
        if (best == NULL || cost < best_cost) {
            best = paths->paths[i];
            best_cost = cost;
            best_presorted = presorted;
        }
    }
    if (best_presorted == d.order.count)
        return best;
    sort = sort_node(lv, best, &d.order);
    sort->sort.presorted = best_presorted;
    cost_sort_of(lv, best, &d.order, best_presorted, sort);
    return sort;
}

void path_offer(struct level *lv, struct path_set *s, struct plan_node *n)
{
    DASSERT(n->total >= 0);
    ARENA_GROW(lv->p->a, s->paths, s->count, s->capacity);
    s->paths[s->count++] = n;
}

/* ---- keys ---- */

static bool is_sort_key(const struct expr *e)
{
    return e->kind == EXPR_CALL && e->call.fn->oid == FN_COLLATED &&
           e->call.args[1]->kind == EXPR_CONST && e->call.args[2]->kind == EXPR_CONST;
}

bool sort_key_keeps_equality(const struct expr *e)
{
    return is_sort_key(e) && (type_base_oid(e->call.args[0]->type) != TYPE_CITEXT ||
                              (e->call.args[2]->constant.value.i & COLLATED_FOLDED) != 0);
}

bool is_plain_key(struct expr *e)
{
    e = is_sort_key(e) ? expr_strip(e->call.args[0]) : e;
    return e->kind == EXPR_COLUMN && e->column.column > 0;
}

/* Whether the columns of one input row determine it. */
static bool is_row_function(struct expr *e)
{
    return expr_is_stable(e) && !expr_has_kind(e, EXPR_AGGREGATE) &&
           !expr_has_kind(e, EXPR_WINDOW) && !expr_has_kind(e, EXPR_SET_CALL);
}

bool is_constant_key(const struct level *lv, struct expr *e)
{
    return lv->q->grouping_set_count == 0 &&
           (exprs_have(&lv->bound, e) || (expr_rels(lv, e) == 0 && is_row_function(e)));
}

/* ---- orders for grouping ---- */

enum { GROUPING_KEYS_MAX = 128 }; /* matching keys takes quadratic time */

/* Texts are equal exactly if their deterministic sort keys are. */
static struct expr *compared_value(struct expr *e)
{
    if (!sort_key_keeps_equality(e) || e->call.args[2]->constant.value.i != COLLATED_DETERMINISTIC)
        return e;
    e = e->call.args[0];
    return expr_strip(e)->type == OID_VARCHAR ? expr_strip(e) : e;
}

static bool is_among(const struct level *lv, const struct exprs *keys, struct expr *e)
{
    for (size_t i = 0; i < keys->count; i++)
        if (exprs_equal_in(lv, compared_value(keys->items[i]), compared_value(e)))
            return true;
    return is_constant_key(lv, compared_value(e));
}

/* The primary key of the only table that `e` reads, if `keys` has all its columns; else NULL. The
 * children of a table may repeat its key, but partitions may not. */
static const struct index_desc *determining_key(struct level *lv, const struct exprs *keys,
                                                struct expr *e)
{
    uint64_t                 rels = expr_rels(lv, e);
    const struct rel        *r = rels != 0 ? &lv->rels[__builtin_ctzll(rels)] : NULL;
    const struct table_desc *t = r != NULL ? r->ref->table : NULL;

    if (__builtin_popcountll(rels) != 1 || r->ref->kind != TABLE_REF_RELATION ||
        t->virtual_table != NULL || (r->ref->has_members && !table_is_partitioned(t)) ||
        t->index_count == 0 || !t->indexes[0].primary || t->indexes[0].is_incomplete ||
        t->indexes[0].part_count == 0 || !is_row_function(e))
        return NULL;
    for (size_t i = 0; i < t->indexes[0].part_count; i++)
        if (!is_among(lv, keys,
                      expr_column(lv->p->a, r->ref, r->table, t->indexes[0].parts[i].column)))
            return NULL;
    return &t->indexes[0];
}

/* Whether rows with equal `keys` are equal in `e`. */
static bool is_determined(struct level *lv, const struct exprs *keys, struct expr *e)
{
    return is_among(lv, keys, e) || determining_key(lv, keys, e) != NULL;
}

static bool is_part_of_key(struct level *lv, const struct exprs *keys, struct expr *e)
{
    const struct index_desc *key = e->kind == EXPR_COLUMN ? determining_key(lv, keys, e) : NULL;

    for (size_t i = 0; key != NULL && i < key->part_count; i++)
        if (key->parts[i].column == e->column.column)
            return true;
    return false;
}

static bool may_group_by_order(const struct level *lv, const struct exprs *keys)
{
    if (keys->count == 0 || keys->count > GROUPING_KEYS_MAX || lv->q->grouping_set_count > 0)
        return false;
    for (size_t i = 0; i < keys->count; i++) {
        const struct type *t = type_by_oid(keys->items[i]->type);

        if (t == NULL || t->compare == NULL || !expr_is_stable(keys->items[i]) ||
            expr_has_kind(keys->items[i], EXPR_SET_CALL))
            return false;
    }
    return true;
}

static void extend_order(struct level *lv, struct path_keys *order, struct exprs *known,
                         struct path_key k)
{
    if (is_determined(lv, known, k.expr))
        return;
    order->keys[order->count++] = k;
    exprs_add(lv->p->a, known, k.expr);
}

struct path_keys grouping_order(struct level *lv, const struct exprs *keys,
                                const struct path_keys *preferred)
{
    struct path_keys order = {0};
    struct exprs     known = {0};
    struct path_key  next = {0}; /* later keys keep the direction, as most indexes do */
    size_t           at = 0;

    if (!may_group_by_order(lv, keys))
        return order;
    order.keys = ARENA_ARRAY(lv->p->a, struct path_key, preferred->count + keys->count);
    for (; at < preferred->count && is_among(lv, keys, preferred->keys[at].expr); at++) {
        next = preferred->keys[at];
        extend_order(lv, &order, &known, next);
    }
    if (order.count == 0 && at < preferred->count)
        return order;
    next.nulls_first = next.descending;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < keys->count; i++) {
            next.expr = keys->items[i];
            if (pass == 1 || is_part_of_key(lv, keys, next.expr))
                extend_order(lv, &order, &known, next);
        }
    }
    return order;
}

bool rows_are_grouped(struct level *lv, const struct plan_node *n, const struct exprs *keys)
{
    struct exprs known = {0};

    if (n->order_count == 0 || !may_group_by_order(lv, keys))
        return false;
    while (known.count < n->order_count && is_among(lv, keys, n->order[known.count].expr))
        exprs_add(lv->p->a, &known, n->order[known.count].expr);
    for (size_t i = 0; known.count > 0 && i < keys->count; i++)
        if (!is_determined(lv, &known, keys->items[i]))
            return false;
    return known.count > 0;
}
