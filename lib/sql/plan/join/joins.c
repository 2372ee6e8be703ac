/* Join methods for two sets of relations: nested loops (with an index lookup on the inner side
 * where one fits) and hash joins. merge_paths.c has merge joins. This file also has their costs,
 * and decides which paths are kept. */
#include <math.h>
#include <string.h>

#include "sql/bind/walk.h"
#include "sql/plan/join/adaptive.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/ordering.h"
#include "sql/plan/system_paths.h"

struct plan_node *node_new(struct planner *p, enum plan_kind kind)
{
    struct plan_node *n = ARENA_NEW(p->a, struct plan_node);

    n->kind = kind;
    n->id = (int)p->plan->node_count++;
    n->query = p->level->q;
    n->is_secret = p->secret_depth > 0;
    return n;
}

struct plan_node *node_over(struct planner *p, enum plan_kind kind, struct plan_node *input)
{
    struct plan_node *n = node_new(p, kind);

    n->left = input;
    n->startup = input->startup;
    n->total = input->total;
    n->rows = input->rows;
    n->rels = input->rels;
    n->order = input->order;
    n->order_count = input->order_count;
    return n;
}

double cost_sort(double rows)
{
    return rows < 2 ? COST_OPERATOR : rows * log2(rows) * COST_OPERATOR;
}

/* ---- path sets ---- */

static bool is_bound(const struct level *lv, const struct expr *e)
{
    return exprs_have(&lv->bound, e) ||
           (sort_key_keeps_equality(e) && exprs_have(&lv->bound, e->call.args[0]));
}

size_t order_prefix(const struct level *lv, const struct path_keys *wanted,
                    const struct plan_node *n)
{
    size_t at = 0;

    for (size_t i = 0; i < wanted->count; i++) {
        const struct path_key *w = &wanted->keys[i];

        if (is_bound(lv, w->expr))
            continue; /* the same in every row */
        while (at < n->order_count && is_bound(lv, n->order[at].expr))
            at++;
        if (at == n->order_count || !exprs_equal_in(lv, n->order[at].expr, w->expr) ||
            n->order[at].descending != w->descending || n->order[at].nulls_first != w->nulls_first)
            return at > 0 ? i : 0;
        at++;
    }
    return wanted->count;
}

bool order_satisfied(const struct level *lv, const struct path_keys *wanted,
                     const struct plan_node *n)
{
    return order_prefix(lv, wanted, n) == wanted->count;
}

size_t useful_order(const struct level *lv, const struct plan_node *n)
{
    size_t keys = order_prefix(lv, &lv->wanted, n);

    return keys == lv->wanted.count || lv->sorts_top ? keys : 0;
}

/* Whether x has every order of y that a merge join could use. */
static bool has_merge_order(const struct level *lv, const struct plan_node *x,
                            const struct plan_node *y)
{
    for (size_t i = 0; i < y->order_count; i++) {
        const struct path_key *k = &y->order[i];

        if (!exprs_have(&lv->merge_exprs, k->expr))
            break;
        if (i == x->order_count || !exprs_equal_in(lv, x->order[i].expr, k->expr) ||
            x->order[i].descending != k->descending)
            return false;
    }
    return true;
}

static bool dominates(const struct level *lv, const struct plan_node *x, const struct plan_node *y)
{
    return x->total <= y->total && (lv->wanted_rows == 0 || x->startup <= y->startup) &&
           useful_order(lv, x) >= useful_order(lv, y) && has_merge_order(lv, x, y);
}

/* Paths that are neither the cheapest nor in the wanted order are kept only for a later merge join.
 * A few are enough, and more would make planning many relations slow. */
enum { PATHS_MAX = 5 };

bool path_is_wanted(const struct level *lv, const struct path_set *s, const struct plan_node *n)
{
    bool cheapest = true;

    for (size_t i = 0; i < s->count; i++) {
        if (dominates(lv, s->paths[i], n))
            return false;
        cheapest &= n->total < s->paths[i]->total;
    }
    return s->count < PATHS_MAX || cheapest || useful_order(lv, n) > 0;
}

void path_add(struct level *lv, struct path_set *s, struct plan_node *n)
{
    size_t kept = 0;

    DASSERT(n->total >= 0); /* false for NaN, which no other path would dominate */
    if (!path_is_wanted(lv, s, n))
        return;
    for (size_t i = 0; i < s->count; i++) {
        if (!dominates(lv, n, s->paths[i]))
            s->paths[kept++] = s->paths[i];
    }
    s->count = kept;
    ARENA_GROW(lv->p->a, s->paths, s->count, s->capacity);
    s->paths[s->count++] = n;
}

struct plan_node *path_cheapest(const struct path_set *s)
{
    ASSERT(s->count > 0);
    struct plan_node *best = s->paths[0];

    for (size_t i = 1; i < s->count; i++) {
        if (s->paths[i]->total < best->total)
            best = s->paths[i];
    }
    return best;
}

/* ---- rows ---- */

double join_rows(struct level *lv, const struct join_args *j)
{
    double rows = j->left->rows * j->right->rows * pair_selectivity(lv, j);

    for (size_t i = 0; i < j->clauses.count; i++) {
        struct expr *e = j->clauses.items[i];
        double share = e->kind == EXPR_OR ? system_or_selectivity(lv, e, expr_rels(lv, e)) : 1;

        if (share < 1)
            rows = MIN(rows, j->left->rows * j->right->rows * share);
    }
    switch (j->kind) {
    case JOIN_LEFT:
        rows = MAX(rows, j->left->rows);
        break;
    case JOIN_FULL:
        rows = MAX(rows, j->left->rows + j->right->rows);
        break;
    case JOIN_SEMI:
        rows = j->left->rows * match_fraction(lv, j);
        break;
    case JOIN_ANTI: /* assume that the query looks for unmatched rows because some exist */
        rows = j->left->rows * MAX(1 - match_fraction(lv, j), 0.1);
        break;
    default:
        break;
    }
    return rows < 1 ? 1 : rows;
}

/* ---- nested loops ---- */

struct to_outer {
    struct level     *lv;
    uint64_t          rels;
    struct plan_node *join;
    size_t            capacity;
};

static int param_slot(struct to_outer *w, struct expr *e)
{
    struct plan_node *n = w->join;
    struct arena     *a = w->lv->p->a;

    for (size_t i = 0; i < n->join.param_count; i++) {
        if (expr_equal(n->join.param_values[i], e))
            return n->join.param_slots[i];
    }
    if (n->join.param_count == w->capacity) {
        size_t capacity = w->capacity == 0 ? 4 : w->capacity * 2;

        n->join.param_slots = arena_realloc(a, n->join.param_slots, w->capacity * sizeof(int),
                                            capacity * sizeof(int));
        n->join.param_values =
            arena_realloc(a, n->join.param_values, w->capacity * sizeof(struct expr *),
                          capacity * sizeof(struct expr *));
        w->capacity = capacity;
    }
    n->join.param_values[n->join.param_count] = plan_copy_expr(a, e);
    n->join.param_slots[n->join.param_count] = outer_slot_new(w->lv->p, w->lv, e);
    return n->join.param_slots[n->join.param_count++];
}

static bool to_outer_visit(struct expr **place, void *ctx)
{
    struct to_outer *w = ctx;
    struct expr     *e = *place, *outer;

    if (e->kind != EXPR_COLUMN)
        return plan_walk_children(e, to_outer_visit, ctx);
    if ((expr_rels(w->lv, e) & w->rels) == 0)
        return true;
    outer = expr_new(w->lv->p->a, EXPR_OUTER, e->type, e->typmod, e->location);
    outer->collation = e->collation;
    outer->outer.position = param_slot(w, e);
    *place = outer;
    return true;
}

/* Turn the left side's columns in the inner scan into parameters that are set for each row. */
static void parameterise(struct to_outer *w, struct plan_node *scan)
{
    for (size_t i = 0; i < scan->child_count; i++)
        parameterise(w, scan->children[i]);
    for (size_t i = 0; scan->kind == PLAN_SCAN && i < scan->scan.bound_count + scan->scan.prunes;
         i++) {
        for (size_t k = 0; k < scan->scan.bounds[i].value_count; k++) {
            if (scan->scan.bounds[i].values[k] != NULL)
                to_outer_visit(&scan->scan.bounds[i].values[k], w);
        }
    }
    if (scan->kind == PLAN_VIRTUAL_SCAN)
        to_outer_visit(&scan->virtual_scan.key, w);
    if (scan->filter != NULL)
        to_outer_visit(&scan->filter, w);
}

struct plan_node *loop_node(struct level *lv, const struct join_args *j, struct plan_node *outer,
                            struct plan_node *inner)
{
    struct plan_node *n = node_new(lv->p, PLAN_NESTED_LOOP);

    n->left = outer;
    n->right = inner;
    n->rels = j->left->rels | j->right->rels;
    n->rows = j->rows;
    n->join.kind = j->kind;
    n->order = outer->order;
    n->order_count = outer->order_count;
    n->startup = outer->startup + inner->startup + avoided(lv->p->c->settings.no_nestloop);
    return n;
}

static bool wants_one(const struct join_args *j)
{
    return j->kind == JOIN_SEMI || j->kind == JOIN_ANTI;
}

/* A lookup by several columns is estimated as if they were independent, so its estimate may be
 * lower than the join's. */
static double cost_of_look_ups(const struct level *lv, const struct join_args *j, double runs,
                               const struct plan_node *inner)
{
    double cost = cost_of_runs(lv, inner, runs, wants_one(j)) + system_setup_cost(inner);

    if (j->kind == JOIN_INNER && inner->kind == PLAN_SCAN && !inner->scan.covering)
        cost += in_bulk(lv, j->rows - runs * inner->rows) * BULK_LOOKUP;
    return cost;
}

/* *inner is the lookup for one outer row, shared by all outer paths. It is NULL at first, and again
 * once a join has taken it, since each join puts its own slots into it. */
static void add_param_loop(struct level *lv, const struct join_args *j, struct plan_node *outer,
                           struct plan_node **inner, struct path_set *out)
{
    struct plan_node *n, probe = {0};
    double            off = avoided(lv->p->c->settings.no_nestloop);

    if (*inner == NULL)
        *inner = rel_param_path(lv, &lv->rels[__builtin_ctzll(j->right->rels)], &j->clauses,
                                j->left->rels);
    if (*inner == NULL)
        return;
    probe.order = outer->order;
    probe.order_count = outer->order_count;
    probe.startup = outer->startup + (*inner)->startup + off;
    probe.total =
        outer->total + cost_of_look_ups(lv, j, outer->rows, *inner) + j->rows * COST_OPERATOR + off;
    if (!path_is_wanted(lv, out, &probe))
        return;
    n = loop_node(lv, j, outer, *inner);
    n->total = probe.total;
    parameterise(&(struct to_outer){.lv = lv, .rels = j->left->rels, .join = n}, *inner);
    note_look_up(lv, j, n);
    path_add(lv, out, n);
    *inner = NULL;
}

/* Whether the right side can be looked up for each outer row. */
static bool may_look_up(const struct join_args *j)
{
    return j->kind != JOIN_FULL && __builtin_popcountll(j->right->rels) == 1 && !j->right_filtered;
}

/* Values that `r` takes from relations other than `left` are supplied by another loop. */
static void bind_lateral(struct level *lv, const struct rel *r, uint64_t left,
                         struct plan_node *loop)
{
    for (size_t i = 0; i < r->lateral_count; i++) {
        if ((expr_rels(lv, r->lateral[i].expr) & ~left) != 0)
            continue;
        loop->join.param_slots[loop->join.param_count] = r->lateral[i].slot;
        loop->join.param_values[loop->join.param_count++] =
            plan_copy_expr(lv->p->a, r->lateral[i].expr);
    }
}

/* Does each value that the right side takes come from the left side alone, or not at all? */
static bool lateral_is_separable(const struct level *lv, const struct join_args *j)
{
    for (uint64_t rest = j->right->rels; rest != 0; rest &= rest - 1) {
        const struct rel *r = &lv->rels[__builtin_ctzll(rest)];

        for (size_t i = 0; i < r->lateral_count; i++) {
            uint64_t rels = expr_rels(lv, r->lateral[i].expr);

            if ((rels & j->left->rels) != 0 && (rels & ~j->left->rels) != 0)
                return false;
        }
    }
    return true;
}

static void add_lateral_loop(struct level *lv, const struct join_args *j, struct plan_node *outer,
                             struct path_set *out)
{
    struct plan_node *inner = path_cheapest(j->right), *n = loop_node(lv, j, outer, inner);
    size_t            count = 0;

    n->total = outer->total + outer->rows * inner->total + j->rows * COST_OPERATOR;
    n->join.condition = exprs_and(lv->p->a, &j->clauses);
    if (n->join.condition != NULL)
        n->join.condition = plan_copy_expr(lv->p->a, n->join.condition);
    for (uint64_t rest = j->right->rels; rest != 0; rest &= rest - 1)
        count += lv->rels[__builtin_ctzll(rest)].lateral_count;
    n->join.param_slots = ARENA_ARRAY(lv->p->a, int, count);
    n->join.param_values = ARENA_ARRAY(lv->p->a, struct expr *, count);
    for (uint64_t rest = j->right->rels; rest != 0; rest &= rest - 1)
        bind_lateral(lv, &lv->rels[__builtin_ctzll(rest)], j->left->rels, n);
    path_add(lv, out, n);
}

/* The estimates for system tables are guesses, and a loop that wrongly expects one row on a side
 * takes quadratic time. */
static double loop_pairs(const struct level *lv, double outer_rows, double inner_rows)
{
    enum { GUESSED_ROWS_MIN = 20 };
    double least = plan_reads_system_tables(lv->p->plan) ? GUESSED_ROWS_MIN : 0;

    return MAX(outer_rows, least) * MAX(inner_rows, least);
}

static void add_plain_loop(struct level *lv, const struct join_args *j, struct plan_node *outer,
                           struct path_set *out)
{
    struct plan_node *inner = path_cheapest(j->right), *kept, *n, probe = {0};

    if (j->kind == JOIN_FULL)
        return;
    probe.order = outer->order;
    probe.order_count = outer->order_count;
    probe.startup = outer->startup + inner->startup + avoided(lv->p->c->settings.no_nestloop);
    probe.total =
        outer->total + inner->total + avoided(lv->p->c->settings.no_nestloop) +
        loop_pairs(lv, outer->rows, inner->rows) * COST_OPERATOR * (double)(1 + j->clauses.count);
    probe.total += in_bulk(lv, outer->rows) * BULK_LOOP + in_bulk(lv, inner->rows) * BULK_BUILD +
                   in_bulk(lv, outer->rows * inner->rows) * BULK_PAIR;
    if (!path_is_wanted(lv, out, &probe))
        return;
    kept = node_over(lv->p, PLAN_MATERIALIZE, inner);
    n = loop_node(lv, j, outer, kept);
    n->total = probe.total;
    n->join.condition = exprs_and(lv->p->a, &j->clauses);
    if (n->join.condition != NULL)
        n->join.condition = plan_copy_expr(lv->p->a, n->join.condition);
    path_add(lv, out, n);
}

/* ---- hash joins ---- */

double avoided(bool off)
{
    return off ? COST_AVOIDED : 0;
}

/* The equality of a type that has no order, such as xid. It serves only hash joins. */
static bool is_unordered_equality(const struct expr *e, struct expr **left, struct expr **right)
{
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->user != NULL ||
        !e->call.op->can_hash)
        return false;
    *left = e->call.args[0];
    *right = e->call.args[1];
    return true;
}

bool join_key_sides(struct level *lv, const struct join_args *j, struct expr *e, struct expr **left,
                    struct expr **right)
{
    const struct type *l, *r;

    if (!(is_equality(e, left, right) || is_unordered_equality(e, left, right)) ||
        !expr_is_stable(e))
        return false;
    if ((expr_rels(lv, *left) & ~j->left->rels) != 0) {
        struct expr *t = *left;

        *left = *right;
        *right = t;
    }
    if (expr_rels(lv, *left) == 0 || (expr_rels(lv, *left) & ~j->left->rels) != 0 ||
        expr_rels(lv, *right) == 0 || (expr_rels(lv, *right) & ~j->right->rels) != 0)
        return false;
    l = type_by_oid((*left)->type);
    r = type_by_oid((*right)->type);
    return l != NULL && r != NULL && l->compare != NULL && l->compare == r->compare;
}

static bool hash_clause(struct level *lv, const struct join_args *j, struct expr *e,
                        struct expr **left, struct expr **right)
{
    const struct type *l, *r;

    e = equality_in_one_type(lv, e);
    if (!join_key_sides(lv, j, e, left, right) || !e->call.op->can_hash)
        return false;
    l = type_by_oid((*left)->type);
    r = type_by_oid((*right)->type);
    return l->hash != NULL && l->hash == r->hash;
}

struct expr *shown_key(struct arena *a, const struct expr *clause, const struct expr *left)
{
    struct expr *e = plan_copy_expr(a, clause);

    if (!expr_equal(e->call.args[0], left)) {
        struct expr *t = e->call.args[0];

        e->call.args[0] = e->call.args[1];
        e->call.args[1] = t;
    }
    return e;
}

/* FULL JOIN ... ON true has no other way to run than a hash join without keys. */
static bool is_full_on_constant(const struct join_args *j)
{
    for (size_t i = 0; i < j->clauses.count; i++)
        if (j->clauses.items[i]->kind != EXPR_CONST)
            return false;
    return j->kind == JOIN_FULL;
}

struct plan_node *hash_join_node(struct level *lv, const struct join_args *j,
                                 struct plan_node *outer, struct plan_node *inner)
{
    struct arena     *a = lv->p->a;
    struct plan_node *n = node_new(lv->p, PLAN_HASH_JOIN);
    struct exprs      left = {0}, right = {0}, rest = {0}, used = {0};
    struct expr      *x, *y;

    for (size_t i = 0; i < j->clauses.count; i++) {
        if (hash_clause(lv, j, j->clauses.items[i], &x, &y)) {
            exprs_add(a, &left, plan_copy_expr(a, x));
            exprs_add(a, &right, plan_copy_expr(a, y));
            exprs_add(a, &used, shown_key(a, j->clauses.items[i], x));
        } else {
            exprs_add(a, &rest, plan_copy_expr(a, j->clauses.items[i]));
        }
    }
    n->left = outer;
    n->right = inner;
    n->rels = j->left->rels | j->right->rels;
    n->rows = j->rows;
    n->join.kind = j->kind;
    n->join.key_count = left.count;
    n->join.left_keys = left.items;
    n->join.right_keys = right.items;
    n->join.key_types = ARENA_ARRAY(a, const struct type *, left.count);
    for (size_t i = 0; i < left.count; i++)
        n->join.key_types[i] = type_by_oid(left.items[i]->type);
    n->join.condition = exprs_and(a, &rest);
    n->join.key_condition = exprs_and(a, &used);
    return n;
}

/* If the left rows are the build side, pairs are tested in another order. So no clause may be able
 * to fail. */
static bool may_swap(const struct join_args *j)
{
    for (size_t i = 0; i < j->clauses.count; i++)
        if (!expr_is_leakproof(j->clauses.items[i]))
            return false;
    return j->kind != JOIN_FULL;
}

static enum walk_step stop_at_recursion(struct query *q, UNUSED int depth, UNUSED void *ctx)
{
    for (size_t i = 0; i < q->cte_count; i++)
        if (q->ctes[i].recursive != NULL)
            return WALK_STOP;
    return WALK_INTO;
}

/* Whether the WITH query has side effects, or could read a recursive one, which may be endless. */
static bool must_stay_lazy(const struct level *lv, const struct table_ref *ref)
{
    for (int up = 0; up < ref->cte_levels_up; up++)
        lv = lv->parent;
    if (!query_is_repeatable(lv->q->ctes[ref->cte].query))
        return true;
    while (lv->parent != NULL)
        lv = lv->parent;
    return !walk_query(lv->q, 0, &(struct walker){.query = stop_at_recursion});
}

/* The build side is read completely. */
static bool may_build_left(const struct level *lv, const struct join_args *j)
{
    if (j->kind == JOIN_INNER || j->left->rows >= j->right->rows ||
        in_bulk(lv, path_cheapest(j->right)->total / 2) == 0 || lv->p->c->settings.no_right_joins ||
        !may_swap(j))
        return false;
    for (uint64_t rest = j->left->rels; rest != 0; rest &= rest - 1) {
        const struct table_ref *ref = lv->rels[__builtin_ctzll(rest)].ref;

        if (ref->kind == TABLE_REF_CTE && must_stay_lazy(lv, ref))
            return false;
    }
    return true;
}

/* The cost that a hash join's runtime filters save. Filters built from the left rows also save some
 * of the right side's own work. */
static double saved_by_filters(const struct level *lv, const struct join_args *j, bool builds_left,
                               const struct plan_node *probed)
{
    if (lv->p->c->settings.no_join_filters)
        return 0;
    if (builds_left)
        return probed->total < COST_AVOIDED ? probed->total / 10 : 0;
    return j->kind == JOIN_INNER || j->kind == JOIN_SEMI
               ? in_bulk(lv, probed->rows - j->rows) * BULK_DROPPED
               : 0;
}

static void add_hash_join(struct level *lv, const struct join_args *j, size_t keys,
                          bool builds_left, struct path_set *out)
{
    struct plan_node *outer = path_cheapest(j->left), *inner = path_cheapest(j->right), *n;
    struct plan_node *built = builds_left ? outer : inner, *probed = builds_left ? inner : outer;
    struct plan_node  probe = {0};
    double            more = avoided(lv->p->c->settings.no_hashjoin) +
                  hash_surcharge(lv, built->rows,
                                 j->kind == JOIN_INNER ? MIN(probed->rows, j->rows) : probed->rows);

    probe.total = more + outer->total + inner->total + (outer->rows + inner->rows) * COST_HASH +
                  j->rows * COST_OPERATOR * (double)(1 + j->clauses.count - keys) -
                  saved_by_filters(lv, j, builds_left, probed);
    probe.startup = builds_left && wants_one(j)
                        ? probe.total
                        : more + probed->startup + built->total + built->rows * COST_HASH;
    probe.startup = MIN(probe.startup, probe.total);
    if (!path_is_wanted(lv, out, &probe))
        return;
    n = hash_join_node(lv, j, outer, inner);
    n->join.builds_left = builds_left;
    n->join.may_swap = !builds_left && may_swap(j);
    n->startup = probe.startup;
    n->total = probe.total;
    path_add(lv, out, n);
}

static void add_hash_joins(struct level *lv, const struct join_args *j, struct path_set *out)
{
    struct expr *x, *y;
    size_t       keys = 0;

    for (size_t i = 0; i < j->clauses.count; i++)
        keys += hash_clause(lv, j, j->clauses.items[i], &x, &y);
    if (keys == 0 && !is_full_on_constant(j))
        return;
    add_hash_join(lv, j, keys, false, out);
    if (may_build_left(lv, j))
        add_hash_join(lv, j, keys, true, out);
}

/* ---- all methods ---- */

uint64_t lateral_needs(const struct level *lv, uint64_t rels)
{
    uint64_t needs = 0;

    for (size_t i = 0; i < lv->rel_count; i++) {
        if ((rels & (UINT64_C(1) << i)) != 0)
            needs |= lv->rels[i].lateral_rels;
    }
    return needs & ~rels;
}

status add_joins(struct level *lv, struct join_args *j, struct path_set *out)
{
    uint64_t          needs = lateral_needs(lv, j->right->rels);
    struct plan_node *inner = NULL;

    j->rows = out->rows > 0 ? out->rows : join_rows(lv, j);
    if (out->rows == 0)
        out->rows = j->rows;
    if ((lateral_needs(lv, j->left->rels) & j->right->rels) != 0)
        return STATUS_OK; /* only the reverse order is possible */
    for (size_t i = 0; i < j->left->count; i++) {
        if ((needs & j->left->rels) != 0) {
            if (j->kind != JOIN_FULL && lateral_is_separable(lv, j))
                add_lateral_loop(lv, j, j->left->paths[i], out);
            continue;
        }
        if (may_look_up(j))
            add_param_loop(lv, j, j->left->paths[i], &inner, out);
        add_plain_loop(lv, j, j->left->paths[i], out);
    }
    if ((needs & j->left->rels) != 0)
        return STATUS_OK;
    add_hash_joins(lv, j, out);
    add_merge_joins(lv, j, out);
    return add_parameterized_loops(lv, j, out);
}

/* A semi-join that removes duplicates from the right side, and looks up each value on the left. */
status add_unique_semi(struct level *lv, const struct join_args *j, struct path_set *out)
{
    struct arena     *a = lv->p->a;
    struct exprs      keys = {0};
    struct plan_node *input = path_cheapest(j->right), *n;
    struct path_set   distinct = {.rels = j->right->rels, .rows = input->rows};
    struct join_args  turned = {
         .kind = JOIN_INNER, .left = &distinct, .right = j->left, .clauses = j->clauses};
    struct plan_node *look_up = NULL;

    if (j->clauses.count == 0 || __builtin_popcountll(j->left->rels) != 1 ||
        lateral_needs(lv, j->right->rels) != 0)
        return STATUS_OK;
    for (size_t i = 0; i < j->clauses.count; i++) {
        struct expr *x, *y;

        if (!hash_clause(lv, j, j->clauses.items[i], &x, &y) || !strip_keeps_equality(y) ||
            (x->type != y->type && integer_equality(x->type, y->type) == NULL))
            return STATUS_OK;
        y = expr_strip(y);
        if (y->kind != EXPR_COLUMN)
            return STATUS_OK;
        exprs_add_new(a, &keys, y);
    }
    n = node_over(lv->p, PLAN_AGGREGATE, input);
    n->order_count = 0;
    n->aggregate.strategy = AGG_HASHED;
    n->aggregate.group_count = keys.count;
    n->aggregate.groups = ARENA_ARRAY(a, struct expr *, keys.count);
    n->aggregate.group_types = ARENA_ARRAY(a, const struct type *, keys.count);
    for (size_t i = 0; i < keys.count; i++) {
        n->aggregate.groups[i] = plan_copy_expr(a, keys.items[i]);
        n->aggregate.group_types[i] = type_by_oid(keys.items[i]->type);
    }
    n->startup = n->total = input->total + input->rows * COST_HASH;
    path_add(lv, &distinct, n);
    turned.rows = out->rows;
    if (may_look_up(&turned))
        add_param_loop(lv, &turned, n, &look_up, out);
    return add_parameterized_loops(lv, &turned, out);
}
