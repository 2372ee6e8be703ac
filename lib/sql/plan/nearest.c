#include "sql/plan/nearest.h"

#include <math.h>

#include "sql/bind/expressions/window.h"
#include "sql/extension/vector/vector.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/ordering.h"
#include "sql/table/vector/space.h"

#define COST_CODE       0.4 /* estimating the distance of an entry */
#define NARROW_DISCOUNT 0.05

enum {
    ENTRIES_PER_ROOT = 25, /* that a search scans, per square root of all entries */
    SHORT_POINT = 128,     /* searches for shorter points stop earlier */
    LOOKUPS_PER_ROW = 4,
    ROWS_PER_SEARCH = 50, /* further rows that cost as many entries as the first search */
};

/* Estimates that no statistics support are raised to this. If the filter passes fewer rows, the scan
 * of the table follows a few searches. If it passes more, an exact search would cost far more. */
#define GUESSED_SELECTIVITY_MIN 0.2

bool expr_is_distance(const struct expr *e)
{
    return e->kind == EXPR_CALL && e->call.op != NULL && e->call.arg_count == 2 &&
           e->type == OID_FLOAT8 && e->call.op->user == NULL &&
           e->call.op->oid / 1000 == OID_VECTOR / 1000;
}

/* A rank in the order of the distance does not depend on later rows. */
static bool is_rank_by(struct expr **place, void *distance)
{
    const struct expr *e = *place;

    if (e->kind != EXPR_WINDOW)
        return plan_walk_children(*place, is_rank_by, distance);
    return e->window.fn->oid >= FN_ROW_NUMBER && e->window.fn->oid <= FN_DENSE_RANK &&
           e->window.partition_count == 0 && e->window.key_count > 0 &&
           expr_equal(e->window.keys[0], distance) && !e->window.descending[0] &&
           !e->window.nulls_first[0];
}

/* The candidate limit computes it a second time. */
static bool is_plain_count(struct expr *e)
{
    return e == NULL || (expr_is_stable(e) && !expr_has_kind(e, EXPR_SUBQUERY));
}

/* Each row of the joins must be one row of the result, and LIMIT must take the first of them. */
void find_nearest(struct level *lv)
{
    const struct query *q = lv->q;
    struct expr        *key;

    if (q->limit == NULL || q->sort_count == 0)
        return;
    key = q->targets[q->sort[0].target].expr;
    if (!expr_is_distance(key) || q->sort[0].descending || q->sort[0].nulls_first ||
        lv->wanted_rows == 0 || q->has_aggregates || q->has_group || q->having != NULL ||
        q->distinct || q->distinct_on_count > 0 || q->has_set_calls || q->lock_count > 0 ||
        q->limit_with_ties || !is_plain_count(q->limit) || !is_plain_count(q->offset))
        return;
    for (size_t i = 0; q->has_windows && i < q->target_count; i++)
        if (!is_rank_by(&q->targets[i].expr, key))
            return;
    lv->nearest = lv->wanted.keys[0].expr; /* with windows, a copy of `key` */
}

/* A merge join would rely on the order. */
bool may_approximate(const struct level *lv)
{
    return lv->nearest != NULL && !lv->p->c->settings.no_indexscan &&
           !exprs_have(&lv->merge_exprs, lv->nearest) && !exprs_have(&lv->bound, lv->nearest);
}

/* A search computes the entries of its candidates before the filter runs. */
static bool may_leak(const struct level *lv, const struct rel *r, const struct index_layout *ix)
{
    return ix->calls_routine && (r->guards.count > 0 || lv->p->secret_depth > 0);
}

bool match_nearest(struct level *lv, const struct rel *r, const struct index_layout *ix,
                   struct index_match *m)
{
    struct expr *e = lv->nearest;

    if (!may_approximate(lv) || (ix->space->is_unsearchable && !lv->p->c->settings.no_seqscan) ||
        strcmp(e->call.op->name, vector_operator_name(ix->parts)) != 0 ||
        type_base_oid(e->call.op->left_type) != ix->space->type || may_leak(lv, r, ix))
        return false;
    for (int side = 0; side < 2; side++) {
        if (!part_meets_value(lv, r, ix->parts, e->call.args[side], e->call.args[1 - side]))
            continue;
        m->bounds[m->bound_count++] = (struct part_bound){.kind = PART_TERMS,
                                                          .values = &e->call.args[1 - side],
                                                          .value_count = 1,
                                                          .operator_name = e->call.op->name};
        return true;
    }
    return false;
}

/* ---- bounds on the distance ---- */

static bool is_operator(const struct expr *e, const char *name)
{
    return e->kind == EXPR_CALL && e->call.op != NULL && e->call.op->user == NULL &&
           e->type == OID_FLOAT8 && strcmp(e->call.op->name, name) == 0;
}

static bool ignores_rows(struct level *lv, struct expr *e)
{
    return expr_rels(lv, e) == 0 && !expr_calls_volatile(e);
}

/* Recognize a linear function of the distance, such as the similarity 1 - distance. Returns 1 if it
 * rises, -1 if it falls, and 0 for anything else. *found is the place of the distance. */
static int slope(struct level *lv, struct expr **place, struct expr ***found)
{
    int sign = 1;

    while (!expr_equal(*place, lv->nearest)) {
        struct expr *e = *place, *other;
        size_t       at;

        if (!is_operator(e, "+") && !is_operator(e, "-") && !is_operator(e, "*"))
            return 0;
        at = e->call.arg_count == 2 && ignores_rows(lv, e->call.args[0]);
        other = e->call.arg_count == 2 ? e->call.args[1 - at] : NULL;
        if (other != NULL && !ignores_rows(lv, other))
            return 0;
        if (is_operator(e, "*") &&
            (other == NULL || other->kind != EXPR_CONST || other->type != OID_FLOAT8))
            return 0;
        if (is_operator(e, "*") ? other->constant.value.f < 0
                                : is_operator(e, "-") && (other == NULL || at == 1))
            sign = -sign;
        place = &e->call.args[at];
    }
    *found = place;
    return sign;
}

/* NULL: the condition is no upper bound on the distance. */
static struct expr *distance_bound(struct level *lv, const struct expr *condition)
{
    const struct operator_def *op = condition->kind == EXPR_CALL ? condition->call.op : NULL;
    struct expr               *e, **place = NULL;

    if (op == NULL || op->user != NULL || op->order == 0 || strchr("<l>g", op->order) == NULL)
        return NULL;
    e = plan_copy_expr(lv->p->a, condition);
    size_t at = ignores_rows(lv, e->call.args[0]);
    bool   is_smaller = (op->order == '<' || op->order == 'l') == (at == 0);

    if (!ignores_rows(lv, e->call.args[1 - at]) ||
        slope(lv, &e->call.args[at], &place) != (is_smaller ? 1 : -1))
        return NULL;
    *place = expr_new(lv->p->a, EXPR_SLOT, OID_FLOAT8, -1, -1);
    return e;
}

/* ---- paths ---- */

/* Whether each column that it reads is compared as it is, so that its statistics apply. */
static bool has_plain_columns(struct expr **place, void *level)
{
    struct expr *e = expr_strip(*place);
    bool is_operation = e->kind == EXPR_CALL && (e->call.op == NULL || e->call.op->order == 0);

    if (e->kind == EXPR_COLUMN || expr_rels(level, e) == 0)
        return true;
    return e->type == OID_BOOL && !is_operation && plan_walk_children(e, has_plain_columns, level);
}

/* The factor by which the filter may well pass more rows than estimated. */
static double doubt(struct level *lv, const struct rel *r)
{
    double factor = 1;

    for (size_t i = 0; i < r->quals.count; i++)
        if (r->stats == NULL || !has_plain_columns(&r->quals.items[i], lv))
            factor *=
                MAX(1, GUESSED_SELECTIVITY_MIN / MAX(selectivity(lv, r->quals.items[i]), 1e-6));
    return factor;
}

void cost_nearest(struct level *lv, const struct rel *r, struct plan_node *n)
{
    struct plan_scan whole = {.table = r->table, .layout = r->layout, .index = r->layout->indexes};
    double           rows = r->raw_rows;
    double           entries = MIN(rows, ENTRIES_PER_ROOT * sqrt(rows)) *
                     MIN(1, (double)n->scan.index->space->size / SHORT_POINT);
    /* A scan of narrow rows has no bulk costs, although it computes a distance for each. */
    double bulk = entries_surcharge(lv, &whole, rows) > 0 ? 1 : NARROW_DISCOUNT;
    double search = entries * COST_CODE + bulk * in_bulk(lv, entries) * BULK_ENTRY;
    double all = rows * search / ROWS_PER_SEARCH +
                 LOOKUPS_PER_ROW * (rows * COST_LOOKUP + bulk * in_bulk(lv, rows) * BULK_LOOKUP);

    n->scan.distance = plan_copy_expr(lv->p->a, lv->nearest);
    n->scan.table_rows = rows;
    for (size_t i = 0; i < r->quals.count && n->scan.distance_bound == NULL; i++)
        n->scan.distance_bound = distance_bound(lv, r->quals.items[i]);
    n->rows = MIN(rows, n->rows * doubt(lv, r));
    n->order = lv->wanted.keys;
    n->order_count = 1;
    n->startup = COST_SEEK + search;
    n->total += n->startup + all;
}

bool order_is_approximate(const struct plan_node *n)
{
    if (n->order_count == 0 || n->kind == PLAN_SORT || n->kind == PLAN_SUBQUERY_SCAN)
        return false;
    if (n->kind == PLAN_SCAN)
        return n->scan.distance != NULL;
    if (n->kind == PLAN_INHERIT_SCAN)
        return n->inherit.is_approximate;
    return n->left != NULL && order_is_approximate(n->left);
}

/* Further sort keys choose among the rows with the last distance, so all of these are candidates. */
static void take_ties(struct level *lv, struct plan_node *limit)
{
    limit->limit.with_ties = true;
    limit->limit.key_count = 1;
    limit->limit.keys = plan_keys(lv, &(struct path_keys){1, lv->wanted.keys});
}

void finish_nearest(struct level *lv, struct path_set *paths)
{
    for (size_t i = 0; i < paths->count; i++) {
        struct plan_node *input = paths->paths[i], *n;

        if (!order_is_approximate(input))
            continue;
        n = node_over(lv->p, PLAN_LIMIT, input);
        n->limit.limit = plan_copy_expr(lv->p->a, lv->q->limit);
        n->limit.offset = lv->q->offset != NULL ? plan_copy_expr(lv->p->a, lv->q->offset) : NULL;
        n->limit.takes_candidates = true;
        if (lv->q->sort_count > 1 || lv->wanted.count > 1)
            take_ties(lv, n);
        n->rows = MIN(input->rows, lv->result.rows);
        n->total = cost_of_first(input, lv->result.rows);
        paths->paths[i] = sort_node(lv, n, &lv->wanted);
    }
}
