/* Predicate pushdown: conditions on a FROM subquery move into it where that does not change the
 * result. They move below UNION ALL and other set operations. They move below grouping, windows and
 * DISTINCT ON if they refer only to the keys. */
#include "sql/plan/planner_internal.h"
#include "sql/plan/rewrite/check.h"
#include "sql/bind/grouping_sets.h"

struct inward {
    struct arena       *a;
    const struct query *sub;
    bool                possible;
};

static bool is_key_of_all_sets(const struct query *q, const struct expr *e)
{
    for (size_t i = 0; i < q->group_count; i++) {
        if (expr_equal(q->targets[q->group[i]].expr, e))
            return grouping_key_is_common(q, i);
    }
    return false;
}

static bool partitions_by(struct expr **place, void *key)
{
    const struct expr *e = *place;

    if (e->kind != EXPR_WINDOW)
        return expr_walk_children(*place, partitions_by, key);
    for (size_t i = 0; i < e->window.partition_count; i++)
        if (expr_equal(e->window.keys[i], key))
            return true;
    return false;
}

/* Does a condition on `e` keep or drop each partition of each window, and each set of DISTINCT ON,
 * as a whole? */
static bool keeps_sets_whole(const struct query *q, struct expr *e)
{
    for (size_t i = 0; q->has_windows && i < q->target_count; i++)
        if (!partitions_by(&q->targets[i].expr, e))
            return false;
    for (size_t i = 0; i < q->distinct_on_count; i++)
        if (expr_equal(q->targets[q->distinct_on[i]].expr, e))
            return true;
    return q->distinct_on_count == 0;
}

static bool target_may_move(const struct query *q, int16_t column)
{
    struct expr *e;

    if (column <= 0 || (size_t)column > q->target_count)
        return false;
    e = q->targets[column - 1].expr;
    /* A second run of a subquery pays only if it keeps rejected rows from being locked. */
    if (!expr_is_stable(e) && (q->lock_count == 0 || expr_effects(e, EFFECTS_ONLY_IN_TURN) != 0))
        return false;
    if (expr_has_kind(e, EXPR_SET_CALL) || expr_has_kind(e, EXPR_AGGREGATE) ||
        !keeps_sets_whole(q, e))
        return false;
    return !(q->has_aggregates || q->has_group) || is_key_of_all_sets(q, e);
}

/* Whether it may have a group without keys, which returns a row even for an empty input. */
static bool may_have_empty_set(const struct query *q)
{
    for (size_t key = 0; key < q->group_count; key++)
        if (grouping_key_is_common(q, key))
            return false;
    return q->has_aggregates || q->has_group || q->having != NULL;
}

bool query_takes_conditions(const struct query *q)
{
    return q->limit == NULL && q->offset == NULL && !q->has_set_calls && q->kind == QUERY_SELECT &&
           !may_have_empty_set(q);
}

static bool may_move_visit(struct expr **place, void *ctx)
{
    struct inward *w = ctx;
    struct expr   *e = *place;

    if (e->kind == EXPR_SUBQUERY || e->kind == EXPR_AGGREGATE)
        w->possible = false;
    if (e->kind == EXPR_COLUMN && w->sub->set_op == NULL)
        w->possible &= target_may_move(w->sub, e->column.column);
    return w->possible && expr_walk_children(e, may_move_visit, ctx);
}

static bool set_op_takes(const struct set_op *op, struct expr *e);

static bool query_takes(const struct query *q, struct expr *e)
{
    struct inward w = {.sub = q, .possible = query_takes_conditions(q)};

    if (w.possible)
        may_move_visit(&e, &w);
    if (w.possible && q->set_op != NULL)
        return set_op_takes(q->set_op, e);
    return w.possible;
}

/* The operands' columns must have the result's type, or the condition would change its meaning. */
static bool operand_takes(const struct set_op *op, const struct set_op *inner,
                          const struct query *q, struct expr *e)
{
    if (inner != NULL)
        return set_op_takes(inner, e);
    for (size_t i = 0; i < op->column_count; i++) {
        if (q->targets[i].expr->type != op->types[i])
            return false;
    }
    return query_takes(q, e);
}

static bool set_op_takes(const struct set_op *op, struct expr *e)
{
    return operand_takes(op, op->left_op, op->left_query, e) &&
           (op->kind == SET_OP_EXCEPT || operand_takes(op, op->right_op, op->right_query, e));
}

static struct expr *inward_column(struct expr *e, int depth, void *ctx)
{
    struct inward *w = ctx;

    if (e->kind != EXPR_COLUMN || depth != 0)
        return e;
    return plan_copy_expr(w->a, w->sub->targets[e->column.column - 1].expr);
}

static void give_to_set_op(struct arena *a, struct set_op *op, struct expr *e);

void give_to_subquery(struct arena *a, struct query *q, struct expr *e)
{
    struct inward w = {.a = a, .sub = q};

    if (q->set_op != NULL) {
        give_to_set_op(a, q->set_op, e);
        return;
    }
    e = expr_map_columns(plan_copy_expr(a, e), 0, inward_column, &w);
    q->where = expr_and(a, q->where, e);
}

static void give_to_set_op(struct arena *a, struct set_op *op, struct expr *e)
{
    if (op->left_op != NULL)
        give_to_set_op(a, op->left_op, e);
    else
        give_to_subquery(a, op->left_query, e);
    if (op->kind == SET_OP_EXCEPT)
        return; /* 1.00 removes 1.0, even if a condition on the text rejects it */
    if (op->right_op != NULL)
        give_to_set_op(a, op->right_op, e);
    else
        give_to_subquery(a, op->right_query, e);
}

static bool reads_leakproof_columns(struct expr **place, void *sub)
{
    if ((*place)->kind == EXPR_COLUMN)
        return query_column_is_leakproof(*(const struct query **)sub, (*place)->column.column);
    return expr_walk_children(*place, reads_leakproof_columns, sub);
}

/* Inside a security barrier, the condition would see the rows that the view hides. */
static bool passes_barrier(const struct table_ref *ref, const struct query *q, struct expr *e)
{
    return !ref->is_barrier || (expr_is_leakproof(e) && reads_leakproof_columns(&e, &q));
}

static bool takes_written(struct level *lv, const struct rel *r, const struct query *q,
                          struct expr *e)
{
    if (q->lock_count > 0 && PLANNER_HAS_BUG(lv, LOCK_BELOW_FILTER))
        return false;
    return expr_is_stable(e) && query_takes(q, e) &&
           (passes_barrier(r->ref, q, e) || PLANNER_HAS_BUG(lv, OPEN_BARRIER)) &&
           afford_copies(lv, r->table, e);
}

/* Unlike 1.0 and 1.00. */
static bool equal_values_are_identical(uint32_t type)
{
    switch (type = type_base_oid(type)) {
    case OID_BOOL:
    case OID_BYTEA:
    case OID_CHAR:
    case OID_DATE:
    case OID_NAME:
    case OID_OID:
    case OID_TEXT:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_UUID:
    case OID_VARCHAR:
        return true;
    default:
        return is_integer_type(type) || type_by_oid(type)->kind == TYPE_ENUM;
    }
}

/* Whether the expression has one result for all members of a group. A user's collation may be
 * nondeterministic. */
static bool treats_equal_values_alike(struct expr **place, void *is_compared)
{
    struct expr               *e = expr_strip(*place);
    const struct operator_def *op = e->kind == EXPR_CALL       ? e->call.op
                                    : e->kind == EXPR_ARRAY_OP ? e->binary.op
                                                               : NULL;
    bool compares = e->kind == EXPR_NULL_TEST || (op != NULL && op->user == NULL && op->order != 0);

    if (e->kind != EXPR_COLUMN)
        return expr_walk_children(e, treats_equal_values_alike, &compares);
    return e->collation < OID_FIRST_USER &&
           (equal_values_are_identical(e->type) ||
            (*(const bool *)is_compared && strip_keeps_equality(*place)));
}

/* PostgreSQL lets a WHERE clause split a group. The conditions that only this planner moves must
 * not. */
bool subquery_takes(struct level *lv, const struct rel *r, const struct query *q, struct expr *e)
{
    return treats_equal_values_alike(&e, &(bool){false}) && takes_written(lv, r, q, e);
}

void push_into_subquery(struct level *lv, struct rel *r)
{
    struct exprs kept = {0}, given = {0};

    for (size_t i = 0; i < r->quals.count; i++) {
        struct expr *e = r->quals.items[i];

        if (takes_written(lv, r, r->ref->query, e))
            exprs_add(lv->p->a, &given, e);
        else
            exprs_add(lv->p->a, &kept, e);
    }
    if (given.count > 0)
        give_to_subquery(lv->p->a, r->ref->query, exprs_and(lv->p->a, &given));
    r->quals = kept;
}
