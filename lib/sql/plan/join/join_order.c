/* Plans the join tree bottom-up. join_search.c orders the inner-joined items, together with the
 * left, semi- and anti-joins among them. Full joins stay where the query puts them. */
#include "base/assert.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/join/joins_internal.h"
#include "sql/plan/system_paths.h"

/* ---- conditions above ---- */

/* Conditions without relations are evaluated once; volatile ones for each row. */
void apply_rest(struct level *lv, const struct exprs *quals, bool all, struct path_set *s)
{
    struct exprs gates = {0}, filters = {0};
    double       part;

    for (size_t i = 0; i < quals->count; i++) {
        struct expr *e = quals->items[i];
        uint64_t     rels = expr_rels(lv, e);

        if (rels == 0 && expr_is_stable(e))
            exprs_add(lv->p->a, &gates, e);
        else if (rels == 0 || all)
            exprs_add(lv->p->a, &filters, e);
    }
    part = filters.count > 0 ? list_selectivity(lv, filters.items, filters.count) : 1;
    for (size_t i = 0; i < s->count; i++) {
        struct plan_node *n = s->paths[i];

        if (filters.count > 0) {
            n->filter = expr_and(lv->p->a, n->filter,
                                 plan_copy_expr(lv->p->a, exprs_and(lv->p->a, &filters)));
            n->total += n->rows * COST_OPERATOR * (double)filters.count;
            n->rows = MAX(1, n->rows * part);
        }
        if (gates.count > 0) {
            n = node_over(lv->p, PLAN_RESULT, n);
            n->result.gate = plan_copy_expr(lv->p->a, exprs_and(lv->p->a, &gates));
            s->paths[i] = n;
        }
    }
}

/* ---- left, semi- and anti-joins among the inner ones ---- */

/* A part of the join tree, flattened into one group. */
struct flat_tree {
    struct level       *lv;
    bool                moves_left_joins;
    struct exprs        quals;
    size_t              count, movable_count, left_count;
    struct join_node   *nodes[RELS_MAX]; /* one for each item */
    struct movable_join movables[RELS_MAX];
};

/* Small tables gain nothing from a longer search. */
static bool is_worth_moving(const struct level *lv, uint64_t rels, bool left_joins)
{
    bool is_large = false;

    for (; rels != 0; rels &= rels - 1) {
        const struct rel *r = &lv->rels[__builtin_ctzll(rels)];

        if (r->lateral_count > 0)
            return false;
        is_large |= left_joins ? r->raw_rows > BULK_FROM || rel_is_virtual(r)
                               : in_bulk(lv, r->raw_rows) > 0;
    }
    return is_large && !lv->p->c->settings.no_rewrites;
}

/* The relations of the left side that the join's conditions read. 0: it stays where it is. */
static uint64_t needs_of(const struct flat_tree *t, const struct join_node *n)
{
    uint64_t needs = 0;

    if (n->kind != JN_JOIN || n->join == JOIN_FULL ||
        (n->join == JOIN_LEFT && !t->moves_left_joins))
        return 0;
    for (size_t i = 0; i < n->on.count; i++) {
        if (n->join == JOIN_LEFT && expr_calls_volatile(n->on.items[i]))
            return 0;
        needs |= expr_rels(t->lv, n->on.items[i]) & n->left->rels;
    }
    return needs;
}

/* Returns the right side of the last left join in `n`, or 0. A left join stays after that one,
 * because trying all their orders would take exponential time and gain little. */
static uint64_t flatten(struct flat_tree *t, struct join_node *n)
{
    uint64_t needs = needs_of(t, n), last = 0;

    if (n->kind != JN_GROUP && needs == 0) {
        t->nodes[t->count++] = n;
        return 0;
    }
    exprs_add_all(t->lv->p->a, &t->quals, &n->quals);
    for (size_t i = 0; i < n->count; i++) {
        uint64_t of_item = flatten(t, n->items[i]);

        last = of_item != 0 ? of_item : last;
    }
    if (n->kind == JN_GROUP)
        return last;
    last = flatten(t, n->left);
    t->nodes[t->count++] = n->right;
    t->movables[t->movable_count++] =
        (struct movable_join){n, n->join == JOIN_LEFT ? needs | last : needs};
    t->left_count += n->join == JOIN_LEFT;
    return n->join == JOIN_LEFT ? n->right->rels : last;
}

/* Leaves `out` empty if the joins stay where they are. */
static status plan_flattened(struct level *lv, struct join_node *top, bool moves_left_joins,
                             struct path_set *out)
{
    struct flat_tree *t;
    struct join_group g;

    if (__builtin_popcountll(top->rels) < 3 || !is_worth_moving(lv, top->rels, moves_left_joins))
        return STATUS_OK;
    t = ARENA_NEW(lv->p->a, struct flat_tree);
    t->lv = lv;
    t->moves_left_joins = moves_left_joins;
    (void)flatten(t, top);
    if (t->count < 3 || (moves_left_joins ? t->left_count : t->movable_count) == 0)
        return STATUS_OK;
    g = (struct join_group){&t->quals, ARENA_ARRAY(lv->p->a, struct path_set, t->count), t->count,
                            t->movables, t->movable_count};
    for (size_t i = 0; i < g.count; i++)
        g.items[i].rels = t->nodes[i]->rels;
    if (!is_searchable(lv, &g))
        return STATUS_OK;
    for (size_t i = 0; i < g.count; i++)
        TRY_RETURN(plan_join_tree(lv, t->nodes[i], &g.items[i]));
    TRY_RETURN(join_items(lv, &g, out));
    apply_rest(lv, g.quals, false, out);
    return STATUS_OK;
}

static status plan_moving_joins(struct level *lv, struct join_node *top, struct path_set *out)
{
    TRY_RETURN(plan_flattened(lv, top, true, out));
    return out->count > 0 ? STATUS_OK : plan_flattened(lv, top, false, out);
}

/* ---- inner joins ---- */

static status plan_group(struct level *lv, struct join_node *n, struct path_set *out)
{
    struct path_set *items = ARENA_ARRAY(lv->p->a, struct path_set, n->count);

    if (n->count > 1)
        TRY_RETURN(plan_moving_joins(lv, n, out));
    if (out->count > 0)
        return STATUS_OK;
    for (size_t i = 0; i < n->count; i++)
        TRY_RETURN(plan_join_tree(lv, n->items[i], &items[i]));
    if (n->count == 1)
        *out = items[0];
    else
        TRY_RETURN(join_items(
            lv, &(struct join_group){.quals = &n->quals, .items = items, .count = n->count}, out));
    if (out->count == 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "circular LATERAL references are not supported");
    apply_rest(lv, &n->quals, false, out);
    return STATUS_OK;
}

/* ---- joins that are not inner ---- */

status add_outer_joins(struct level *lv, const struct join_node *n, const struct path_set *left,
                       const struct path_set *right, struct path_set *out)
{
    struct join_args j = {.kind = n->join,
                          .left = left,
                          .right = right,
                          .clauses = n->on,
                          .right_filtered = n->right->quals.count > 0,
                          .right_tree = n->right};

    TRY_RETURN(add_joins(lv, &j, out));
    return n->join == JOIN_SEMI ? add_unique_semi(lv, &j, out) : STATUS_OK;
}

static status plan_outer(struct level *lv, struct join_node *n, struct path_set *out)
{
    struct path_set left = {0}, right = {0};

    if (n->join == JOIN_SEMI || n->join == JOIN_ANTI)
        TRY_RETURN(plan_moving_joins(lv, n, out));
    if (out->count > 0)
        return STATUS_OK;
    TRY_RETURN(plan_join_tree(lv, n->left, &left));
    TRY_RETURN(plan_join_tree(lv, n->right, &right));
    out->rels = n->rels;
    TRY_RETURN(add_outer_joins(lv, n, &left, &right, out));
    if (out->count == 0 && n->join == JOIN_FULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "FULL JOIN is only supported with merge-joinable or hash-joinable join "
                          "conditions");
    if (out->count == 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "LATERAL is not supported in this kind of join");
    apply_rest(lv, &n->quals, true, out);
    return STATUS_OK;
}

status plan_join_tree(struct level *lv, struct join_node *n, struct path_set *out)
{
    switch (n->kind) {
    case JN_REL:
        TRY_RETURN(rel_paths(lv, &lv->rels[n->rel], out));
        TRY_RETURN(add_parameterized_scan(lv, n, out));
        apply_rest(lv, &n->quals, false, out);
        return STATUS_OK;
    case JN_GROUP:
        return plan_group(lv, n, out);
    case JN_JOIN:
        return plan_outer(lv, n, out);
    }
    UNREACHABLE();
}
