/* Nested loops whose inner side is a subquery or a join, and takes the join keys as parameters.
 *
 * That side is planned a second time, with a condition `key = parameter` on the relation that has
 * the key. In a subquery, the condition moves below GROUP BY, windows and UNION like any other. So
 * a few outer rows read only their own groups or partitions, through an index. */
#include "sql/plan/cost/bulk.h"
#include "sql/plan/join/adaptive.h"

enum {
    VARIANTS_MAX = 4, /* plans of one side, for different join conditions */
    /* One run must be so many times cheaper than reading the whole side. Otherwise no index serves
     * it, and more outer rows than estimated would take quadratic time. */
    GAIN_MIN = 10,
};

/* One plan of an inner side. The level keeps them for the other join orders. */
struct parameterized {
    struct parameterized *next;
    uint64_t              rels;
    struct exprs          clauses;
    struct exprs          rest;   /* the clauses that the join still evaluates */
    struct exprs          values; /* of the parameters, over the outer side */
    int                  *slots;
    size_t                slot_capacity;
    struct plan_node     *plan; /* NULL: there is none */
};

/* ---- the relations of the inner side ---- */

static bool all_are_repeatable(const struct exprs *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (expr_calls_volatile(l->items[i]))
            return false;
    return true;
}

static bool is_repeatable(const struct level *lv, const struct join_node *n)
{
    const struct rel *r = &lv->rels[n->rel];

    if (!all_are_repeatable(&n->quals) || !all_are_repeatable(&n->on))
        return false;
    if (n->kind == JN_JOIN)
        return is_repeatable(lv, n->left) && is_repeatable(lv, n->right);
    for (size_t i = 0; i < n->count; i++)
        if (!is_repeatable(lv, n->items[i]))
            return false;
    if (n->kind == JN_GROUP)
        return true;
    if (r->lateral_count > 0 || !all_are_repeatable(&r->quals))
        return false;
    return r->subquery != NULL ? query_is_repeatable(r->ref->query)
                               : r->ref->kind == TABLE_REF_RELATION && r->ref->function == NULL;
}

/* The relation at which a condition on `rels` can filter the rows of `n`; NULL: none. */
static struct rel *rel_for(struct level *lv, const struct join_node *n, uint64_t rels)
{
    if ((rels & ~n->rels) != 0)
        return NULL;
    if (n->kind == JN_JOIN)
        return n->join != JOIN_FULL ? rel_for(lv, n->left, rels) : NULL;
    for (size_t i = 0; i < n->count; i++)
        if ((rels & n->items[i]->rels) != 0)
            return rel_for(lv, n->items[i], rels);
    return &lv->rels[n->rel];
}

/* ---- planning the inner side ---- */

/* A relation with conditions on parameters. */
struct keyed_rel {
    struct rel  *rel;
    struct rel   before;
    struct exprs keys;
};

/* The places of the operands of a comparison. False: it is another condition. */
static bool operands_of(struct expr *e, struct expr **places[2])
{
    if (e->kind == EXPR_ARRAY_OP) {
        places[0] = &e->binary.left;
        places[1] = &e->binary.right;
        return e->binary.op->order == '=' && !e->binary.all;
    }
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order == 0)
        return false;
    places[0] = &e->call.args[0];
    places[1] = &e->call.args[1];
    return true;
}

struct to_parameters {
    struct level         *lv;
    struct parameterized *v;
};

/* A loop frees the values that it has computed after each of its batches, when the inner side may
 * still refer to them. The result of a subquery that runs once outlives them. */
static bool outlives_batch(const struct level *lv, const struct expr *e)
{
    const struct type *t = type_by_oid(e->type);

    return (t != NULL && t->datum_kind != DATUM_SLICE) ||
           (e->kind == EXPR_SUBQUERY && e->subquery.left_count == 0 &&
            !lv->p->plan->subplans[e->subquery.plan_id]->uses_outer &&
            e->subquery.set_list == NULL);
}

/* Replace columns and subqueries by parameters. A subquery takes along an expression that may skip
 * it, such as CASE. False: one of them cannot be passed. */
static bool to_parameters(struct expr **place, void *ctx)
{
    struct to_parameters *w = ctx;
    struct arena         *a = w->lv->p->a;
    struct expr          *e = *place;
    bool runs_all = e->kind == EXPR_CALL || e->kind == EXPR_CAST || e->kind == EXPR_ARRAY;

    if (e->kind != EXPR_COLUMN && (runs_all || !expr_has_kind(e, EXPR_SUBQUERY)))
        return expr_walk_children(e, to_parameters, ctx);
    if (e->kind != EXPR_COLUMN && !outlives_batch(w->lv, e))
        return false;
    *place = expr_new(a, EXPR_OUTER, e->type, e->typmod, e->location);
    (*place)->collation = e->collation;
    (*place)->outer.position = outer_slot_new(w->lv->p, w->lv, e);
    ARENA_GROW(a, w->v->slots, w->v->values.count, w->v->slot_capacity);
    w->v->slots[w->v->values.count] = (*place)->outer.position;
    exprs_add(a, &w->v->values, e);
    return true;
}

/* If the clause compares a key of the inner side with a value from outside, add it to that
 * relation's conditions, with parameters in the value. *count: the entries of `rels`. */
static bool take_clause(struct level *lv, const struct join_node *tree, const struct expr *clause,
                        struct parameterized *v, struct keyed_rel *rels, size_t *count)
{
    struct expr *e = plan_copy_expr(lv->p->a, clause), **sides[2], *key, **value, *x, *y;
    struct rel  *r;
    size_t       side, at = 0, value_count = v->values.count;

    if (!operands_of(e, sides) || expr_calls_volatile(e))
        return false;
    side = (expr_rels(lv, *sides[0]) & tree->rels) == 0;
    key = *sides[side];
    value = sides[!side];
    if (expr_rels(lv, key) == 0 || (expr_rels(lv, *value) & tree->rels) != 0 ||
        !expr_is_stable(key) || (r = rel_for(lv, tree, expr_rels(lv, key))) == NULL)
        return false;
    /* Like a hash key, the value is computed before other conditions can prevent its error. */
    if (!is_equality(e, &x, &y) && expr_rels(lv, *value) != 0 && !expr_is_leakproof(*value))
        return false;
    if (!to_parameters(value, &(struct to_parameters){lv, v}) ||
        (r->subquery != NULL &&
         (r->unplanned == NULL || !subquery_takes(lv, r, r->unplanned, e)))) {
        v->values.count = value_count;
        return false;
    }
    while (at < *count && rels[at].rel != r)
        at++;
    if (at == *count)
        rels[(*count)++] = (struct keyed_rel){.rel = r, .before = *r};
    exprs_add(lv->p->a, &rels[at].keys, e);
    return true;
}

/* Change the relation so that its paths have the new conditions. NO_DATA: the budget is spent. */
static status apply_keys(struct level *lv, const struct keyed_rel *k)
{
    struct arena *a = lv->p->a;
    struct rel   *r = k->rel;
    struct query *q;

    r->quals = (struct exprs){0};
    exprs_add_all(a, &r->quals, &k->before.quals);
    if (r->subquery == NULL) {
        exprs_add_all(a, &r->quals, &k->keys);
        return STATUS_OK;
    }
    if (!afford_query_copy(lv->p, r->unplanned))
        return STATUS_NO_DATA;
    q = query_copy(a, r->unplanned);
    give_to_subquery(a, q, exprs_and(a, &k->keys));
    r->unplanned = NULL; /* a further plan of it would lack these conditions */
    r->request = NULL;   /* and so does its answer */
    r->is_cacheable = false;
    return plan_subquery_copy(lv, r, q, &r->subquery);
}

static status plan_inner_side(struct level *lv, struct join_node *tree, struct parameterized *v)
{
    struct keyed_rel *rels = ARENA_ARRAY(lv->p->a, struct keyed_rel, v->clauses.count);
    struct path_set   paths = {0};
    size_t            count = 0;
    status            st = STATUS_OK;

    for (size_t i = 0; i < v->clauses.count; i++)
        if (!take_clause(lv, tree, v->clauses.items[i], v, rels, &count))
            exprs_add(lv->p->a, &v->rest, v->clauses.items[i]);
    if (v->values.count == 0 || !is_repeatable(lv, tree) || !afford_join_search(lv->p, tree->rels))
        return STATUS_OK;
    for (size_t i = 0; i < count && st_ok(st); i++)
        st = apply_keys(lv, &rels[i]);
    if (st_ok(st))
        st = plan_join_tree(lv, tree, &paths);
    for (size_t i = 0; i < count; i++)
        *rels[i].rel = rels[i].before;
    if (st_ok(st))
        v->plan = path_cheapest(&paths);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static bool are_same(const struct exprs *x, const struct exprs *y)
{
    for (size_t i = 0; i < x->count && x->count == y->count; i++)
        if (x->items[i] != y->items[i])
            return false;
    return x->count == y->count;
}

/* *out stays NULL if the side has too many plans already. */
static status find_or_plan(struct level *lv, const struct join_args *j, struct join_node *tree,
                           struct parameterized **out)
{
    size_t count = 0;

    for (struct parameterized *v = lv->parameterized; v != NULL; v = v->next) {
        if (v->rels != tree->rels)
            continue;
        if (are_same(&v->clauses, &j->clauses)) {
            *out = v;
            return STATUS_OK;
        }
        count++;
    }
    if (count == VARIANTS_MAX)
        return STATUS_OK;
    *out = ARENA_NEW(lv->p->a, struct parameterized);
    **out = (struct parameterized){lv->parameterized, tree->rels, .clauses = j->clauses};
    lv->parameterized = *out;
    return plan_inner_side(lv, tree, *out);
}

/* ---- the loops ---- */

/* In point reads. Accepts NULL. */
static double lookups_in(const struct plan_node *n)
{
    double count;

    if (n == NULL)
        return 0;
    count = lookups_in(n->right);
    if (n->kind == PLAN_NESTED_LOOP && n->join.param_count > 0)
        count *= n->left->rows;
    for (size_t i = 0; n->kind != PLAN_SCAN && i < n->child_count; i++)
        count += lookups_in(n->children[i]);
    return count + n->lookups + lookups_in(n->left);
}

/* Restarting the operators costs about as much as one more lookup. */
static double cost_of_loops(const struct level *lv, double runs, double each, double lookups)
{
    return runs * each + in_bulk(lv, runs * (lookups + 1)) * BULK_LOOKUP;
}

static void add_loop(struct level *lv, const struct join_args *j, struct plan_node *outer,
                     const struct parameterized *v, struct path_set *out)
{
    struct arena     *a = lv->p->a;
    struct plan_node *n = loop_node(lv, j, outer, v->plan);

    n->total = outer->total + cost_of_loops(lv, outer->rows, v->plan->total, lookups_in(v->plan)) +
               j->rows * COST_OPERATOR + avoided(lv->p->c->settings.no_nestloop);
    if (v->rest.count > 0)
        n->join.condition = plan_copy_expr(a, exprs_and(a, &v->rest));
    n->join.param_count = v->values.count;
    n->join.param_slots = v->slots;
    n->join.param_values = ARENA_ARRAY(a, struct expr *, v->values.count);
    for (size_t i = 0; i < v->values.count; i++)
        n->join.param_values[i] = plan_copy_expr(a, v->values.items[i]);
    note_keyed_side(lv, j, n);
    path_add(lv, out, n);
}

/* Whether even the cheapest lookups would lose, so that planning them is not worth the time. */
static bool is_hopeless(const struct level *lv, const struct join_args *j)
{
    double whole = path_cheapest(j->right)->total, least = COST_SEEK + COST_ROW;

    return whole < GAIN_MIN * least ||
           (lv->wanted_rows == 0 && cost_of_loops(lv, j->left->rows, least, 1) > 2 * whole);
}

status add_parameterized_loops(struct level *lv, const struct join_args *j, struct path_set *out)
{
    struct join_node      one = {.kind = JN_REL, .rels = j->right->rels};
    struct join_node     *tree = j->right_tree;
    struct parameterized *v = NULL;

    one.rel = __builtin_ctzll(one.rels);
    if (__builtin_popcountll(one.rels) == 1) {
        if (lv->rels[one.rel].unplanned == NULL)
            return STATUS_OK; /* joins.c has the lookups in a table */
        tree = tree != NULL ? tree : &one;
    }
    if (tree == NULL || j->kind == JOIN_FULL || j->clauses.count == 0 ||
        lv->p->c->settings.no_rewrites || is_hopeless(lv, j))
        return STATUS_OK;
    TRY_RETURN(find_or_plan(lv, j, tree, &v));
    if (v == NULL || v->plan == NULL || v->plan->total * GAIN_MIN > path_cheapest(j->right)->total)
        return STATUS_OK;
    for (size_t i = 0; i < j->left->count; i++)
        add_loop(lv, j, j->left->paths[i], v, out);
    return STATUS_OK;
}

/* A planned subquery cannot move to another query level. So one row on the outer side of a loop
 * computes it, and passes it in. */
status add_parameterized_scan(struct level *lv, struct join_node *n, struct path_set *out)
{
    struct rel      *r = &lv->rels[n->rel];
    struct path_set  one = {.rows = 1};
    struct join_args j = {JOIN_INNER, &one, out, r->quals, .rows = out->rows};
    status           st;

    if (r->unplanned == NULL || r->quals.count == 0)
        return STATUS_OK;
    path_add(lv, &one, node_new(lv->p, PLAN_RESULT));
    one.paths[0]->rows = 1;
    r->quals = (struct exprs){0};
    st = add_parameterized_loops(lv, &j, out);
    r->quals = j.clauses;
    return st;
}
