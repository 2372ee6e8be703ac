/* Plans what crosses query levels: outer references, subqueries in expressions and in FROM, and
 * WITH. */
#include <string.h>

#include "sql/plan/join/adaptive.h"
#include "sql/bind/pattern_order.h"
#include "sql/plan/rewrite/check.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/demand.h"
#include "sql/plan/effects.h"
#include "sql/plan/planner_internal.h"
#include "sql/plan/rescan.h"

struct level *level_up(struct level *lv, int levels)
{
    while (levels-- > 0 && lv != NULL)
        lv = lv->parent;
    return lv;
}

int outer_slot(struct planner *p, struct level *owner, struct expr *e)
{
    for (size_t i = 0; i < p->outer_count; i++) {
        if (p->outer[i].owner == owner && expr_equal(p->outer[i].expr, e))
            return (int)i;
    }
    return outer_slot_new(p, owner, e);
}

int outer_slot_new(struct planner *p, struct level *owner, struct expr *e)
{
    ARENA_GROW(p->a, p->outer, p->outer_count, p->outer_capacity);
    p->outer[p->outer_count] = (struct outer_value){.owner = owner, .expr = e};
    return (int)p->outer_count++;
}

void level_use_outer(struct level *lv, int slot)
{
    for (size_t i = 0; i < lv->used_count; i++) {
        if (lv->used[i] == slot)
            return;
    }
    ARENA_GROW(lv->p->a, lv->used, lv->used_count, lv->used_capacity);
    lv->used[lv->used_count++] = slot;
}

static struct expr *outer_expr(struct level *lv, int slot, const struct expr *like)
{
    struct expr *e = expr_new(lv->p->a, EXPR_OUTER, like->type, like->typmod, like->location);

    e->collation = like->collation;
    e->outer.position = slot;
    return e;
}

/* ---- one subquery ---- */

static status add_subplan(struct planner *p, struct plan_node *node, struct level *inner,
                          struct subplan **out)
{
    struct subplan *s = ARENA_NEW(p->a, struct subplan);
    struct plan    *plan = p->plan;

    ARENA_GROW(p->a, plan->subplans, plan->subplan_count, p->subplan_capacity);
    s->node = node;
    s->id = (int)plan->subplan_count;
    s->uses_outer = inner->used_count > 0;
    s->changes_by_round = p->round_scans != inner->round_scans_before;
    plan->subplans[plan->subplan_count++] = s;
    *out = s;
    return STATUS_OK;
}

/* An inner level's reference to this level becomes an argument. A reference to a level further out
 * becomes an outer value of this level too. */
static void pass_outer_values(struct level *lv, const struct level *inner, struct expr *e)
{
    struct planner *p = lv->p;

    e->subquery.args = ARENA_ARRAY(p->a, struct expr *, inner->used_count);
    e->subquery.arg_slots = ARENA_ARRAY(p->a, int, inner->used_count);
    e->subquery.arg_count = 0;
    for (size_t i = 0; i < inner->used_count; i++) {
        int slot = inner->used[i];

        if (p->outer[slot].owner != lv) {
            level_use_outer(lv, slot);
            continue;
        }
        e->subquery.args[e->subquery.arg_count] = plan_copy_expr(p->a, p->outer[slot].expr);
        e->subquery.arg_slots[e->subquery.arg_count++] = slot;
    }
}

static bool can_hash(const struct expr *e)
{
    if (e->subquery.kind != SUBQUERY_ANY)
        return false;
    for (size_t i = 0; i < e->subquery.left_count; i++) {
        const struct type *l = type_by_oid(e->subquery.left[i]->type);
        const struct type *r = type_by_oid(e->subquery.query->targets[i].expr->type);

        if (e->subquery.ops[i]->order != '=' || !e->subquery.ops[i]->can_hash || l == NULL ||
            r == NULL || l->hash != r->hash || l->compare != r->compare)
            return false;
    }
    return true;
}

static status plan_inner(struct level *lv, struct query *q, struct level **inner,
                         struct plan_node **node)
{
    *inner = level_new(lv->p, lv, q);
    return plan_level(*inner, node);
}

static bool limit_lets_one_pass(const struct expr *limit)
{
    if (limit != NULL && limit->kind == EXPR_CALL && limit->call.is_cast)
        limit = limit->call.args[0];
    return limit == NULL ||
           (limit->kind == EXPR_CONST && (limit->constant.is_null || limit->constant.value.i > 0));
}

/* EXISTS needs only one row, regardless of its contents, the order and duplicates. So the columns
 * are not even computed. */
static void simplify_exists(struct query *q)
{
    if (q->kind != QUERY_SELECT || q->set_op != NULL || q->has_aggregates || q->has_windows ||
        q->has_set_calls || (q->has_group && q->group_count == 0) || q->grouping_set_count > 0 ||
        q->having != NULL || q->offset != NULL || q->lock_count > 0 ||
        !limit_lets_one_pass(q->limit))
        return;
    q->target_count = q->group_count = q->sort_count = q->distinct_on_count = 0;
    q->has_group = q->distinct = q->limit_with_ties = false;
    q->limit = NULL;
}

/* One column of a planned SUBQUERY_ROW, as a scalar subquery with the same plan. */
static struct expr *column_of_row(struct arena *a, const struct expr *e, size_t column)
{
    const struct expr *value = e->subquery.plan->want[column];
    struct expr       *c = expr_new(a, EXPR_SUBQUERY, value->type, value->typmod, e->location);

    c->collation = value->collation;
    c->subquery = e->subquery;
    c->subquery.kind = SUBQUERY_SCALAR;
    c->subquery.left_count = 0;
    c->subquery.set_list = e->subquery.plan;
    c->subquery.set_column = column;
    return c;
}

/* (a, b) = (SELECT x, y) becomes a = x AND b = y, which an index can serve. In place: `e` may be
 * shared with a key of GROUP BY. */
static void compare_by_columns(struct arena *a, struct expr *e)
{
    const struct expr row = *e;
    char              order = row_comparison_order(row.subquery.ops[0]->name);
    size_t            count = row.subquery.left_count;
    struct expr     **right = ARENA_ARRAY(a, struct expr *, count);
    enum expr_kind    kind = order == '=' ? EXPR_AND : order == '!' ? EXPR_OR : EXPR_ROW_COMPARE;

    *e = *expr_new(a, kind, OID_BOOL, -1, row.location);
    e->guard = row.guard;
    for (size_t i = 0; i < count; i++)
        right[i] = column_of_row(a, &row, i);
    if (kind == EXPR_ROW_COMPARE) {
        e->row_compare.left = row.subquery.left;
        e->row_compare.right = right;
        e->row_compare.ops = row.subquery.ops;
        e->row_compare.count = count;
        e->row_compare.order = order;
        return;
    }
    for (size_t i = 0; i < count; i++)
        right[i] = operator_call(a, row.subquery.ops[i], row.subquery.left[i], right[i]);
    e->list.args = right;
    e->list.count = count;
}

/* EXISTS is like an aggregate that is true for every group. `q` has been simplified. */
static struct grouped_query group_exists(struct level *lv, const struct query *q)
{
    struct query  as_aggregate = *q;
    struct target yes = {.expr = expr_const(lv->p->a, OID_BOOL, (datum){.b = true}, -1),
                         .name = "exists"};

    if (q->target_count > 0 || q->has_aggregates)
        return (struct grouped_query){0};
    as_aggregate.targets = &yes;
    as_aggregate.target_count = 1;
    as_aggregate.has_aggregates = true;
    return group_subquery(lv, &as_aggregate);
}

/* How many runs of an EXISTS, which end at their first row, cost as much as one complete run. */
static double early_runs(const struct plan_node *n)
{
    return MAX(1, MIN(n->rows, cost_when_repeated(n) / (2 * BULK_LOOKUP)));
}

/* The innermost query around `inner` that receives one of its outer values from its own parent. */
static const struct query *receiver_of_values(const struct level *inner)
{
    for (const struct level *lv = inner; lv != NULL; lv = lv->parent)
        for (size_t i = 0; i < inner->used_count; i++)
            if (lv->p->outer[inner->used[i]].owner == lv->parent)
                return lv->q;
    return NULL;
}

/* A subquery that reads only rows of levels further out has the same result for many rows of this
 * level. A volatile one must run again for each of those outer rows, even if their values are
 * equal. */
static void plan_reuse(const struct level *inner, const struct expr *e, struct subplan *s)
{
    if (!s->uses_outer || e->subquery.arg_count > 0 || s->changes_by_round)
        return;
    if (s->is_volatile) {
        s->renewed_with = receiver_of_values(inner);
        if (s->renewed_with == NULL)
            return;
        inner->p->plan->renews_subplans = true;
    }
    if (e->subquery.left_count == 0 || e->subquery.kind == SUBQUERY_ROW) {
        s->input_count = inner->used_count;
        s->inputs = inner->used;
    }
}

/* Its frame must stay out of prepare_visit(), which recurses as deep as any expression. */
static NOINLINE status plan_expr_subquery(struct level *lv, struct expr *e)
{
    struct level        *inner;
    struct plan_node    *node;
    struct subplan      *s;
    struct query        *q = e->subquery.query;
    struct grouped_query grouped = {0};

    if (e->subquery.kind == SUBQUERY_SCALAR && e->subquery.set_list == NULL)
        grouped = group_subquery(lv, q);
    if (e->subquery.kind == SUBQUERY_EXISTS) {
        struct tree_check check;

        TRY_RETURN(tree_check_begin(&check, lv->p, lv, q));
        simplify_exists(q);
        if (!lv->p->c->settings.no_rewrites)
            exists_to_any(lv, e);
        TRY_RETURN(tree_check_after(&check, "simplifying EXISTS"));
    }
    if (e->subquery.kind == SUBQUERY_EXISTS)
        grouped = group_exists(lv, q);
    TRY_RETURN(plan_inner(lv, q, &inner, &node));
    TRY_RETURN(add_subplan(lv->p, node, inner, &s));
    s->name = s->uses_outer || e->subquery.kind == SUBQUERY_ANY || e->subquery.kind == SUBQUERY_ALL
                  ? arena_printf(lv->p->a, "SubPlan %d", s->id + 1)
                  : arena_printf(lv->p->a, "InitPlan %d", s->id + 1);
    e->subquery.plan = node;
    e->subquery.plan_id = s->id;
    pass_outer_values(lv, inner, e);
    s->is_volatile = expr_effects(e, EFFECT_VOLATILE | EFFECT_LOCKS) != 0 ||
                     expr_reads_sequences(e) || expr_has_effects(lv->p->plan, e);
    plan_reuse(inner, e, s);
    s->hashed = (!s->uses_outer || s->renewed_with != NULL) && can_hash(e);
    if (e->subquery.arg_count > 0 && e->subquery.left_count == 0 && e->subquery.set_list == NULL &&
        !s->changes_by_round && !s->is_volatile && !lv->p->plan->effects.calls_set_config)
        TRY_RETURN(plan_subquery_cache(lv, inner, &grouped, s));
    if (e->subquery.kind == SUBQUERY_EXISTS)
        s->runs_max *= early_runs(node);
    if (e->subquery.kind == SUBQUERY_ROW && (!s->uses_outer || s->input_count > 0))
        compare_by_columns(lv->p->a, e);
    return STATUS_OK;
}

/* ---- preparing expressions ---- */

struct prepare {
    struct level *lv;
    struct rel   *lateral; /* columns of this level become outer values of this relation */
    status        st;
};

static struct expr *take_outer(struct level *lv, int levels, struct expr *e)
{
    struct level *owner = level_up(lv, levels);
    struct expr  *there = plan_copy_expr(lv->p->a, e);
    int           slot;

    expr_shift(there, levels, -levels);
    if (there->kind == EXPR_COLUMN && there->column.column == 0)
        there = whole_row_expr(lv->p->a, owner->q, there);
    slot = outer_slot(lv->p, owner, there);
    level_use_outer(lv, slot);
    return outer_expr(lv, slot, e);
}

static void add_lateral(struct level *lv, struct rel *r, int slot)
{
    struct lateral_arg *args;

    for (size_t i = 0; i < r->lateral_count; i++) {
        if (r->lateral[i].slot == slot)
            return;
    }
    args = ARENA_ARRAY(lv->p->a, struct lateral_arg, r->lateral_count + 1);
    if (r->lateral_count > 0)
        memcpy(args, r->lateral, r->lateral_count * sizeof *args);
    args[r->lateral_count].slot = slot;
    args[r->lateral_count].expr = plan_copy_expr(lv->p->a, lv->p->outer[slot].expr);
    r->lateral_rels |= expr_rels(lv, args[r->lateral_count].expr);
    r->lateral = args;
    r->lateral_count++;
}

static bool prepare_visit(struct expr **place, void *ctx)
{
    struct prepare *w = ctx;
    struct expr    *e = *place;

    if (e->kind == EXPR_COLUMN && e->column.levels_up == 0 && e->column.column == 0) {
        *place = whole_row_expr(w->lv->p->a, w->lv->q, e);
        return prepare_visit(place, ctx);
    }
    if (e->kind == EXPR_COLUMN) {
        if (e->column.levels_up > 0) {
            *place = take_outer(w->lv, e->column.levels_up, e);
        } else if (w->lateral != NULL) {
            int slot = outer_slot(w->lv->p, w->lv, plan_copy_expr(w->lv->p->a, e));

            add_lateral(w->lv, w->lateral, slot);
            *place = outer_expr(w->lv, slot, e);
        }
        return true;
    }
    if (e->kind == EXPR_AGGREGATE && e->aggregate.levels_up > 0) {
        *place = take_outer(w->lv, e->aggregate.levels_up, e);
        return true;
    }
    if (e->kind == EXPR_OUTER) {
        level_use_outer(w->lv, e->outer.position);
        return true;
    }
    if (e->kind == EXPR_SUBQUERY && e->subquery.plan == NULL) {
        w->st = plan_expr_subquery(w->lv, e);
        if (!st_ok(w->st))
            return false;
    }
    return plan_walk_children(e, prepare_visit, ctx) && st_ok(w->st);
}

status prepare_expr(struct level *lv, struct expr **e)
{
    return prepare_lateral_expr(lv, NULL, e);
}

status prepare_policy_expr(struct level *lv, struct expr **e)
{
    status st;

    lv->p->secret_depth++;
    st = prepare_expr(lv, e);
    lv->p->secret_depth--;
    return st;
}

status prepare_lateral_expr(struct level *lv, struct rel *r, struct expr **e)
{
    struct prepare w = {.lv = lv, .lateral = r};

    if (*e == NULL)
        return STATUS_OK;
    prepare_visit(e, &w);
    TRY_RETURN(w.st);
    return simplify(lv, e);
}

/* ---- FROM and WITH ---- */

/* Whether a join or a remaining condition might supply a key to look up in the subquery. */
static bool may_get_parameters(struct level *lv, const struct rel *r)
{
    struct query *q = r->ref->query;

    return (lv->rel_count > 1 || r->quals.count > 0) && !lv->p->c->settings.no_rewrites &&
           query_takes_conditions(q) && afford_query_copy(lv->p, q) && query_is_repeatable(q);
}

static status plan_query_of(struct level *lv, const struct rel *r, struct query *q,
                            struct level **inner, struct plan_node **out)
{
    struct plan *plan = lv->p->plan;
    size_t       first = plan->subplan_count;
    status       st;

    lv->p->secret_depth += r->ref->has_secrets;
    st = plan_inner(lv, q, inner, out);
    lv->p->secret_depth -= r->ref->has_secrets;
    TRY_RETURN(st);
    if (r->request != NULL && r->request->answer != NULL) /* two plans share the subplans */
        return STATUS_OK;
    for (size_t i = first; i < plan->subplan_count; i++)
        if (plan->subplans[i]->only_for == NULL)
            plan->subplans[i]->only_for = *out;
    return STATUS_OK;
}

static bool has_correlated_quals(const struct rel *r)
{
    for (size_t i = 0; i < r->quals.count; i++)
        if (expr_has_kind(r->quals.items[i], EXPR_OUTER))
            return true;
    return false;
}

status plan_subquery_in_from(struct level *lv, struct rel *r)
{
    struct level     *inner;
    struct tree_check check;

    if (r->quals.count > 0 && !lv->p->c->settings.no_rewrites) {
        TRY_RETURN(tree_check_begin(&check, lv->p, lv, r->ref->query));
        push_into_subquery(lv, r);
        TRY_RETURN(tree_check_after(&check, "moving conditions into a subquery"));
    }
    if (may_get_parameters(lv, r))
        r->unplanned = query_copy(lv->p->a, r->ref->query);
    r->is_cacheable = has_correlated_quals(r) && !lv->p->plan->may_have_effects &&
                      query_is_repeatable(r->ref->query);
    TRY_RETURN(plan_query_of(lv, r, r->ref->query, &inner, &r->subquery));
    r->is_cacheable &= inner->used_count == 0 && lv->p->round_scans == inner->round_scans_before;
    for (size_t i = 0; i < inner->used_count; i++) {
        if (lv->p->outer[inner->used[i]].owner == lv)
            add_lateral(lv, r, inner->used[i]);
        else
            level_use_outer(lv, inner->used[i]);
    }
    return STATUS_OK;
}

status plan_subquery_copy(struct level *lv, const struct rel *r, struct query *q,
                          struct plan_node **out)
{
    struct level *inner;

    TRY_RETURN(plan_query_of(lv, r, q, &inner, out));
    for (size_t i = 0; i < inner->used_count; i++)
        if (lv->p->outer[inner->used[i]].owner != lv)
            level_use_outer(lv, inner->used[i]);
    return STATUS_OK;
}

static void use_outer_values(struct level *lv, const struct level *inner)
{
    for (size_t i = 0; i < inner->used_count; i++)
        level_use_outer(lv, inner->used[i]);
}

enum { RECURSIVE_ROUNDS = 10 }; /* PostgreSQL's default too; there are no statistics */

/* The node over both terms. The recursive term reads from this node, and is attached later. */
static struct plan_node *recursive_union(struct level *lv, const struct cte *cte,
                                         struct plan_node *first)
{
    struct arena     *a = lv->p->a;
    struct plan_node *n = node_new(lv->p, PLAN_RECURSIVE_UNION);

    n->children = ARENA_ARRAY(a, struct plan_node *, 2);
    n->children[0] = first;
    n->child_count = 1;
    n->raw_types = ARENA_ARRAY(a, uint32_t, cte->query->target_count);
    n->recursive_union.types = ARENA_ARRAY(a, const struct type *, cte->query->target_count);
    n->want = ARENA_ARRAY(a, struct expr *, cte->query->target_count);
    n->recursive_union.distinct = !cte->recursive_all;
    n->recursive_union.keys = cte->distinct_keys;
    for (size_t i = 0; i < cte->query->target_count; i++) {
        const struct expr *from = cte->query->targets[i].expr;
        struct expr       *e;

        if (cte->query->targets[i].hidden)
            continue;
        e = expr_new(a, EXPR_COLUMN, from->type, from->typmod, from->location);
        e->collation = from->collation;
        e->column.column = (int16_t)(n->raw_count + 1);
        n->raw_types[n->raw_count] = from->type;
        n->recursive_union.types[n->raw_count] =
            type_by_oid(cte->distinct_keys != NULL ? cte->distinct_keys[i]->type : from->type);
        n->want[n->raw_count++] = e;
    }
    n->want_count = n->raw_count;
    n->rows = first->rows * RECURSIVE_ROUNDS;
    n->startup = first->startup;
    n->total = first->total;
    return n;
}

/* `first` is the level of the non-recursive term. It collects the outer values of both terms. */
static status plan_recursive_term(struct level *lv, size_t position, struct level *first)
{
    struct subplan   *s = lv->cte_plans[position];
    struct plan_node *n = s->node;
    struct level     *inner;

    lv->cte_recursing = (int)position + 1;
    n->recursive_union.subplans_from = lv->p->plan->subplan_count;
    TRY_RETURN(plan_inner(lv, lv->q->ctes[position].recursive, &inner, &n->children[1]));
    n->recursive_union.subplans_end = lv->p->plan->subplan_count;
    lv->cte_recursing = 0;
    n->child_count = 2;
    n->rows = n->children[0]->rows + RECURSIVE_ROUNDS * n->children[1]->rows;
    n->total += RECURSIVE_ROUNDS * n->children[1]->total;
    use_outer_values(first, inner);
    return STATUS_OK;
}

/* A level also depends on the outer values of the WITH queries that it reads. */
static void use_inputs_of_ctes(struct level *lv)
{
    for (size_t i = 0; i < lv->q->table_count; i++) {
        const struct table_ref *t = lv->q->tables[i];
        const struct subplan   *s =
            t->kind == TABLE_REF_CTE ? level_up(lv, t->cte_levels_up)->cte_plans[t->cte] : NULL;

        for (size_t k = 0; s != NULL && k < s->input_count; k++)
            level_use_outer(lv, s->inputs[k]);
    }
}

status plan_ctes(struct level *lv)
{
    struct query *q = lv->q;

    lv->cte_plans = ARENA_ARRAY(lv->p->a, struct subplan *, q->cte_count);
    for (size_t i = 0; i < q->cte_count; i++) {
        struct cte       *cte = &q->ctes[i];
        struct level     *inner;
        struct plan_node *node;

        if (cte->query == NULL || (cte->ref_count == 0 && !query_writes(cte->query)))
            continue; /* inlined, or never read: PostgreSQL does not run it either */
        TRY_RETURN(plan_inner(lv, cte->query, &inner, &node));
        if (cte->recursive != NULL)
            node = recursive_union(lv, cte, node);
        TRY_RETURN(add_subplan(lv->p, node, inner, &lv->cte_plans[i]));
        lv->cte_plans[i]->name = arena_printf(lv->p->a, "CTE %s", cte->name);
        lv->cte_plans[i]->is_unread = cte->ref_count == 0;
        if (cte->recursive != NULL)
            TRY_RETURN(plan_recursive_term(lv, i, inner));
        lv->cte_plans[i]->uses_outer = inner->used_count > 0;
        cte->renewed = inner->used_count > 0 ? lv->cte_plans[i]->id + 1 : 0;
        lv->cte_plans[i]->input_count = inner->used_count;
        lv->cte_plans[i]->inputs = inner->used;
        use_outer_values(lv, inner);
    }
    use_inputs_of_ctes(lv);
    return STATUS_OK;
}
