#include "sql/plan/demand.h"

#include <math.h>

#include "sql/plan/cost/bulk.h"
#include "sql/plan/index_match.h"
#include "sql/plan/ordering.h"

enum { LIMIT_ASSUMED = 100 }; /* a limit whose value is unknown is usually the size of a page */

/* ---- OFFSET ---- */

bool scan_may_skip(const struct plan_node *n)
{
    const struct plan_scan *s = &n->scan;

    return n->child_count == 0 && !s->unique_point && !s->by_ctid && !s->index->may_be_stale &&
           !index_is_inverted(s->index->desc) && index_covers_filter(n);
}

bool target_may_be_skipped(struct expr *e)
{
    return is_plain_key(e) || expr_is_leakproof(e);
}

bool node_may_skip(const struct plan_node *n, struct expr **outputs, size_t count)
{
    bool may =
        n->kind == PLAN_SCAN
            ? scan_may_skip(n)
            : (n->kind == PLAN_INHERIT_SCAN || n->kind == PLAN_SUBQUERY_SCAN) && n->filter == NULL;

    for (size_t i = 0; may && i < count; i++)
        may = target_may_be_skipped(outputs[i]);
    return may;
}

static bool targets_may_be_skipped(const struct query *q)
{
    for (size_t i = 0; i < q->target_count; i++)
        if (!target_may_be_skipped(q->targets[i].expr))
            return false;
    return true;
}

/* ---- LIMIT ---- */

/* The value of a prepared LIMIT or OFFSET, for estimates. -1: it is absent or null. */
static double count_of(struct level *lv, struct expr *e, double assumed)
{
    datum value;
    bool  is_null, varies;

    if (e == NULL)
        return -1;
    if (!known_value(lv, e, &value, &is_null, &varies))
        return assumed;
    return is_null ? -1 : MAX(0, (double)value.i);
}

/* The classes end at 256 rows, and then at every factor of 8. */
static status magnitude(UNUSED struct fn_call *call, const datum *args, const bool *nulls,
                        datum *out, UNUSED bool *null)
{
    out->i = nulls[0] ? -1 : (int64_t)(log2(MAX((double)args[0].i / 32, 1)) / 3);
    return STATUS_OK;
}

void note_magnitude(struct level *lv, struct expr *e)
{
    static const struct function fn = {
        .name = "magnitude", .volatility = VOLATILITY_STABLE, .scalar = magnitude};
    struct param_estimate estimate = {.type = OID_INT8, .order = '!', .is_exact = true};
    bool                  is_null, varies;

    if (e == NULL || !expr_has_kind(e, EXPR_PARAM))
        return;
    estimate.value = expr_new(lv->p->a, EXPR_CALL, OID_INT8, -1, -1);
    estimate.value->call.fn = &fn;
    estimate.value->call.args = ARENA_NEW(lv->p->a, struct expr *);
    estimate.value->call.args[estimate.value->call.arg_count++] = e;
    if (!known_value(lv, estimate.value, &estimate.exact, &is_null, &varies))
        estimate.exact.i = 0; /* the class of the assumed values */
    if (varies)
        note_param_estimate(lv, &estimate);
}

void note_limit_values(struct level *lv, const struct path_set *paths)
{
    if (path_cheapest(paths)->total <= BULK_FROM)
        return;
    note_magnitude(lv, lv->q->limit);
    note_magnitude(lv, lv->q->offset);
}

bool limits_own_rows(const struct query *q)
{
    return q->limit != NULL || q->offset != NULL || q->lock_count > 0;
}

/* ---- taking a request ---- */

struct request *request_to(const struct level *lv)
{
    struct request *r = lv->parent != NULL ? lv->parent->asking : NULL;

    return r != NULL && r->query == lv->q ? r : NULL;
}

/* A plain key over the level's output columns, in the level's own terms. NULL: computing its target
 * a second time might give another value. */
static struct expr *translate_key(struct level *lv, struct expr *key)
{
    struct expr *column = key->kind == EXPR_COLUMN ? key : expr_strip(key->call.args[0]);
    struct expr *target = lv->q->targets[column->column.column - 1].expr;

    if (target->type != column->type || !expr_is_stable(target) ||
        expr_has_kind(target, EXPR_SET_CALL))
        return NULL;
    if (key == column)
        return target;
    key = plan_copy_expr(lv->p->a, key);
    column = key->call.args[0];
    if (column->kind == EXPR_COLUMN) {
        key->call.args[0] = target;
        return key;
    }
    while (column->cast.arg->kind != EXPR_COLUMN)
        column = column->cast.arg;
    column->cast.arg = target;
    return key;
}

static void translate_demand(struct level *lv, struct request *r)
{
    struct demand d = r->demand;

    d.order.keys = ARENA_ARRAY(lv->p->a, struct path_key, d.order.count);
    d.order.count = 0;
    for (size_t i = 0; i < r->demand.order.count; i++) {
        struct path_key k = r->demand.order.keys[i];

        k.expr = translate_key(lv, k.expr);
        if (k.expr == NULL)
            return;
        exprs_add(lv->p->a, &r->keys, k.expr);
        if (!is_constant_key(lv, k.expr))
            d.order.keys[d.order.count++] = k;
    }
    d.may_skip = d.may_skip && targets_may_be_skipped(lv->q);
    r->translated = d;
}

bool wants_answer(const struct level *lv)
{
    return lv->asked != NULL && lv->asked->translated.rows > 0;
}

struct exprs asked_extremes(struct level *lv)
{
    const struct query   *q = lv->q;
    const struct request *r = lv->asked;
    struct exprs          own = {0};

    if (r == NULL || (r->rel != NULL && r->rel->quals.count > 0) || limits_own_rows(q) ||
        q->has_group || q->having != NULL || q->has_windows || q->has_set_calls || q->distinct ||
        q->distinct_on_count > 0 || q->sort_count > 0)
        return own;
    for (size_t i = 0; i < r->extremes.count; i++) {
        struct expr *e = plan_copy_expr(lv->p->a, r->extremes.items[i]);

        if (e->aggregate.arg_count != 1 || e->aggregate.sort_arg_count > 0 ||
            !is_plain_key(e->aggregate.args[0]))
            return (struct exprs){0};
        e->aggregate.args[0] = translate_key(lv, e->aggregate.args[0]);
        if (e->aggregate.args[0] == NULL)
            return (struct exprs){0};
        exprs_add(lv->p->a, &own, e);
    }
    return own;
}

static struct plan_node *node_copy(struct planner *p, const struct plan_node *from)
{
    struct plan_node *n = node_new(p, from->kind);
    int               id = n->id;

    *n = *from;
    n->id = id;
    return n;
}

/* The two plans may share nodes, since only one will be resolved. But the top of one may be inside
 * the other, where it must not count as the top of the level. So both tops are copies. */
void answer_request(struct level *lv, const struct path_set *paths, struct plan_node **top)
{
    struct request   *r = lv->asked;
    struct plan_node *n = best_ordered(lv, paths, r->translated);
    struct exprs      want = {0};

    if (r->rel != NULL && sorts_all(n))
        return; /* the outer level can do that, and after its filter */
    for (size_t i = 0; i < lv->q->target_count && !lv->q->targets[i].hidden; i++)
        exprs_add(lv->p->a, &want, lv->q->targets[i].expr);
    if (r->rel == NULL)
        exprs_add_all(lv->p->a, &want, &r->keys);
    r->answer = node_copy(lv->p, n);
    r->answer->want = want.count > 0 ? want.items : ARENA_NEW(lv->p->a, struct expr *);
    r->answer->want_count = want.count;
    *top = node_copy(lv->p, *top);
}

/* ---- the level's demand ---- */

void choose_result(struct level *lv)
{
    const struct query *q = lv->q;
    struct demand      *d = &lv->result;
    double              limit = count_of(lv, q->limit, LIMIT_ASSUMED);

    d->offset = count_of(lv, q->offset, 0);
    d->offset = MAX(d->offset, 0);
    d->rows = limit >= 0 ? MAX(1, limit + d->offset) : 0;
    d->may_skip = d->offset > 0 && q->lock_count == 0 && targets_may_be_skipped(q);
    if (lv->asked != NULL && lv->asked->demand.rows > 0)
        translate_demand(lv, lv->asked);
    if (wants_answer(lv) && !limits_own_rows(q))
        *d = lv->asked->translated;
    if (q->sort_count > 0)
        d->order = sort_keys_of(lv, q->sort, q->sort_count);
}

static bool has_descendants(const struct table_ref *t)
{
    return t->kind == TABLE_REF_RELATION && t->has_members && !table_is_partitioned(t->table);
}

/* The equality of rows fails only when it reaches a field that has none. */
static bool may_lack_equality(uint32_t type)
{
    const struct type *t = type_by_oid(type_base_oid(type));

    if (t->element_oid != 0)
        return may_lack_equality(t->element_oid);
    return type_is_record(t->oid) || operator_for_order(t->oid, '=') == NULL;
}

bool key_is_carried(const struct query *q, size_t key)
{
    const struct expr *e = q->targets[q->group[key]].expr;

    if (key < q->group_written_count)
        return false;
    for (size_t i = 0; i < q->table_count; i++)
        if (has_descendants(q->tables[i]) && (e->kind != EXPR_COLUMN || e->column.table == (int)i))
            return true;
    return may_lack_equality(e->type);
}

struct exprs group_keys(const struct level *lv)
{
    struct exprs keys = {0};

    for (size_t i = 0; i < lv->q->group_count; i++)
        if (!key_is_carried(lv->q, i))
            exprs_add(lv->p->a, &keys, lv->q->targets[lv->q->group[i]].expr);
    return keys;
}

struct path_keys distinct_order(struct level *lv)
{
    struct exprs keys = {0};

    for (size_t i = 0; i < lv->q->target_count && !lv->q->targets[i].hidden; i++)
        exprs_add(lv->p->a, &keys, lv->q->targets[i].expr);
    return grouping_order(lv, &keys, &lv->result.order);
}

/* The ON expressions, then what ORDER BY adds. */
struct path_keys distinct_on_order(struct level *lv)
{
    const struct query *q = lv->q;
    struct path_keys    keys = {.count = q->distinct_on_count};

    if (q->sort_count >= q->distinct_on_count)
        return sort_keys_of(lv, q->sort, q->sort_count);
    keys.keys = ARENA_ARRAY(lv->p->a, struct path_key, keys.count);
    for (size_t k = 0; k < keys.count; k++) {
        keys.keys[k].expr = q->targets[q->distinct_on[k]].expr;
        for (size_t i = 0; i < q->sort_count; i++) { /* directions of those that are ordered */
            if (q->distinct_on[k] == q->sort[i].target) {
                keys.keys[k].descending = q->sort[i].descending;
                keys.keys[k].nulls_first = q->sort[i].nulls_first;
            }
        }
    }
    return keys;
}

/* If groups cannot stream, an order of the keys only saves the hashing. */
static void want_groups(struct level *lv)
{
    struct exprs keys = group_keys(lv);

    lv->wanted =
        lv->wanted_rows > 0 ? grouping_order(lv, &keys, &lv->wanted) : (struct path_keys){0};
    if (lv->wanted.count > 0)
        return;
    lv->wanted_rows = 0;
    lv->wanted.count = lv->q->grouping_set_count == 0 ? keys.count : 0;
    lv->wanted.keys = ARENA_ARRAY(lv->p->a, struct path_key, keys.count);
    for (size_t i = 0; i < keys.count; i++)
        lv->wanted.keys[i].expr = keys.items[i];
}

void choose_wanted(struct level *lv)
{
    const struct query *q = lv->q;

    lv->wanted = lv->result.order;
    lv->wanted_rows = lv->result.rows;
    if (lv->wanted_rows > 0 && (q->distinct_on_count > 0 || q->distinct))
        lv->wanted = q->distinct_on_count > 0 ? distinct_on_order(lv) : distinct_order(lv);
    if (q->has_windows) {
        lv->wanted = first_window_keys(lv);
        lv->wanted_rows = lv->wanted_rows > 0 ? lv->wanted_rows : first_window_rows(lv);
    }
    if (q->has_aggregates || q->has_group || q->having != NULL)
        want_groups(lv);
    lv->sorts_top = lv->wanted_rows > 0;
}

/* ---- making a request ---- */

/* The part of a demand that the relation `rels` can meet. Only plain keys pass: any other could
 * raise an error for a row that this level drops, or that a security barrier hides. */
static struct demand demand_on(struct level *lv, uint64_t rels, struct demand d)
{
    const struct path_keys all = d.order;

    d.order = (struct path_keys){.keys = ARENA_ARRAY(lv->p->a, struct path_key, all.count)};
    for (size_t i = 0; i < all.count; i++) {
        struct expr       *e = all.keys[i].expr;
        const struct type *t = type_by_oid(e->type);

        if (exprs_have(&lv->bound, e))
            continue;
        if (!is_plain_key(e) || expr_rels(lv, e) != rels || t == NULL || t->compare == NULL)
            return d.order.count > 0 ? d : (struct demand){0};
        d.order.keys[d.order.count++] = all.keys[i];
    }
    return d;
}

/* Another plan would change the number or the order of the side effects. */
static bool may_ask(const struct level *lv, struct query *q)
{
    return !lv->p->c->settings.no_rewrites &&
           !(lv->p->plan->may_have_effects && query_calls_volatile(q));
}

struct request *request_for_subquery(struct level *lv, const struct rel *r)
{
    struct demand   d = lv->result;
    struct request *request;

    if (!may_ask(lv, r->ref->query))
        return NULL;
    request = ARENA_NEW(lv->p->a, struct request);
    *request = (struct request){.query = r->ref->query, .rel = r, .extremes = lv->extremes};
    d.order = lv->wanted;
    d.rows = lv->wanted_rows;
    if (d.rows > 0 && !r->ref->lateral)
        request->demand = demand_on(lv, UINT64_C(1) << lv->rel_of_table[r->table], d);
    return request;
}

struct request request_for_operands(struct level *lv)
{
    struct request request = {0};

    if (!may_ask(lv, lv->q))
        return request;
    request.extremes = asked_extremes(lv);
    if (lv->result.rows > 0)
        request.demand = demand_on(lv, 1, lv->result);
    request.demand.may_skip = false;
    return request;
}
