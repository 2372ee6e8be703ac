/* Join removal. A LEFT JOIN returns each left row exactly once if its right side matches at most
 * one row. If nothing reads that side, the join can go.
 *
 * A column is *fixed* if the conditions equate it with a value that is the same for all candidate
 * rows. A relation has at most one such row if the columns of one of its keys are all fixed. */
#include "sql/plan/planner_internal.h"

/* ---- fixed columns ---- */

static bool is_outside(struct expr **column, void *side)
{
    return !from_has_table(side, (*column)->column.table);
}

/* A cast may select an equality that is coarser than the column's own. So may a nondeterministic
 * collation, but that has wrapped the column in a call. */
static bool fixes(struct expr *operand, struct expr *value, struct from_node *side)
{
    const struct expr *column = expr_uncast(operand, KEEPS_ORDER);
    const struct type *own = type_by_oid(column->type);

    return column->kind == EXPR_COLUMN && column->column.levels_up == 0 &&
           column->column.column > 0 && own->compare != NULL &&
           own->compare == type_by_oid(value->type)->compare && !expr_calls_volatile(value) &&
           expr_walk_columns(&value, is_outside, side);
}

/* `fixed`, and the columns that the condition fixes for the rows of `side`. */
static struct exprs with_fixed(struct arena *a, const struct exprs *fixed, struct expr *condition,
                               struct from_node *side)
{
    struct exprs all = {0}, out = {0};

    exprs_add_all(a, &out, fixed);
    exprs_add_conjuncts(a, &all, condition);
    for (size_t i = 0; i < all.count; i++) {
        struct expr *x, *y;

        if (!is_equality(all.items[i], &x, &y) || all.items[i]->call.op->user != NULL)
            continue;
        if (fixes(x, y, side))
            exprs_add(a, &out, expr_strip(x));
        if (fixes(y, x, side))
            exprs_add(a, &out, expr_strip(y));
    }
    return out;
}

static bool is_fixed(const struct exprs *fixed, int table, int column)
{
    for (size_t i = 0; i < fixed->count; i++)
        if (fixed->items[i]->column.table == table && fixed->items[i]->column.column == column)
            return true;
    return false;
}

/* ---- keys ---- */

/* Sort keys change with the version of ICU, so an index of them may have missed duplicates. */
static bool has_sort_keys(const struct table_desc *t, const struct index_desc *x, int16_t column)
{
    uint32_t collation = t->columns[column - 1].collation;

    return x != t->indexes &&
           (collation >= OID_FIRST_USER || (collation != 0 && x->locale != NULL));
}

/* The index of a deferrable constraint is not `unique`. */
static bool is_fixed_key(const struct table_desc *t, const struct index_desc *x,
                         const struct exprs *fixed, int table)
{
    if (!x->unique || x->state != INDEX_PUBLIC || x->is_incomplete || x->predicate_text != NULL)
        return false;
    for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++)
        if (p->collation != 0 || p->operator_class != NULL || !is_fixed(fixed, table, p->column) ||
            has_sort_keys(t, x, p->column))
            return false;
    return x->part_count > 0;
}

/* The children of a table may repeat its keys, but partitions do not. */
static bool table_has_one_row(const struct table_ref *t, const struct exprs *fixed, int table)
{
    if (t->table->virtual_table != NULL || (t->has_members && !table_is_partitioned(t->table)))
        return false;
    for (size_t i = 0; i < t->table->index_count; i++)
        if (is_fixed_key(t->table, &t->table->indexes[i], fixed, table))
            return true;
    return false;
}

/* `targets`: those of `q` that are fixed. `keys`: positions in its targets. */
static bool are_fixed(const struct query *q, const struct exprs *targets, const int *keys,
                      size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!exprs_have(targets, q->targets[keys[i]].expr))
            return false;
    return true;
}

static bool removes_duplicates(const struct query *q)
{
    return q->distinct || (q->set_op != NULL && !q->set_op->all);
}

static bool is_limited_to_one(const struct query *q)
{
    const struct expr *limit = q->limit;

    if (limit != NULL && limit->kind == EXPR_CALL && limit->call.is_cast)
        limit = limit->call.args[0];
    return limit != NULL && limit->kind == EXPR_CONST && is_integer_type(limit->type) &&
           !limit->constant.is_null && limit->constant.value.i == 1 && !q->limit_with_ties;
}

static bool from_has_one_row(struct arena *a, const struct query *q, struct from_node *f,
                             const struct exprs *fixed);

static bool query_has_one_row(struct arena *a, const struct query *q, const struct exprs *fixed,
                              int table)
{
    struct exprs targets = {0}, columns = {0};
    bool         all = true;

    for (size_t i = 0; i < q->target_count && !q->targets[i].hidden; i++) {
        struct expr *e = q->targets[i].expr;

        if (!is_fixed(fixed, table, (int)i + 1)) {
            all = false;
            continue;
        }
        exprs_add(a, &targets, e);
        if (e->kind == EXPR_COLUMN && e->column.levels_up == 0 && e->column.column > 0)
            exprs_add(a, &columns, e);
    }
    if (is_limited_to_one(q) || (all && removes_duplicates(q)))
        return true;
    if (q->kind != QUERY_SELECT || q->set_op != NULL || q->has_set_calls ||
        q->grouping_set_count > 0)
        return false;
    if (q->distinct_on_count > 0 && are_fixed(q, &targets, q->distinct_on, q->distinct_on_count))
        return true;
    if (q->has_aggregates || q->has_group)
        return are_fixed(q, &targets, q->group, q->group_written_count);
    columns = with_fixed(a, &columns, q->where, q->from);
    return from_has_one_row(a, q, q->from, &columns);
}

/* Whether at most one row of `f`, a part of q's FROM, has given values in the `fixed` columns. */
static bool from_has_one_row(struct arena *a, const struct query *q, struct from_node *f,
                             const struct exprs *fixed)
{
    struct exprs left = *fixed, right, none = {0};

    if (f == NULL)
        return true;
    if (f->kind == FROM_TABLE) {
        const struct table_ref *t = q->tables[f->table];

        if (t->kind == TABLE_REF_SUBQUERY)
            return query_has_one_row(a, t->query, fixed, f->table);
        return t->kind == TABLE_REF_RELATION && table_has_one_row(t, fixed, f->table);
    }
    if (f->join == JOIN_RIGHT || f->join == JOIN_FULL)
        return false;
    if (f->join == JOIN_INNER)
        left = with_fixed(a, fixed, f->on, f);
    if (!from_has_one_row(a, q, f->left, &left))
        return false;
    right = with_fixed(a, f->join == JOIN_LEFT ? &none : fixed, f->on, f->right);
    return f->join == JOIN_SEMI || f->join == JOIN_ANTI || from_has_one_row(a, q, f->right, &right);
}

/* ---- removal ---- */

struct side_use {
    struct from_node *side;
    size_t            count; /* of references to its columns */
    bool              must_run;
};

static enum walk_step note_expr(struct expr **place, int depth, void *ctx)
{
    struct side_use   *u = ctx;
    const struct expr *e = *place;

    u->count += e->kind == EXPR_COLUMN && e->column.levels_up == depth &&
                from_has_table(u->side, e->column.table);
    u->must_run |= (expr_own_effects(e) & EFFECT_VOLATILE) != 0;
    return WALK_INTO;
}

static enum walk_step note_query(struct query *q, UNUSED int depth, void *ctx)
{
    ((struct side_use *)ctx)->must_run |= q->lock_count > 0;
    return WALK_INTO;
}

/* Walk what would disappear with `f`. */
static void note_inside(struct query *q, struct from_node *f, struct side_use *u)
{
    const struct walker w = {note_expr, note_query, u};
    struct table_ref   *t;

    if (f == NULL)
        return;
    if (f->kind == FROM_JOIN) {
        note_inside(q, f->left, u);
        note_inside(q, f->right, u);
        (void)walk_expr(&f->on, 0, &w);
        return;
    }
    t = q->tables[f->table];
    u->must_run |= query_writes(q) && f->table == q->target_table;
    for (size_t i = 0; i < q->lock_count; i++)
        u->must_run |= q->locks[i].table == f->table;
    (void)walk_expr(&t->visible, 0, &w);
    (void)walk_expr(&t->function, 0, &w);
    if (t->kind == TABLE_REF_SUBQUERY)
        (void)walk_query(t->query, 1, &w);
}

static bool is_needless(struct level *lv, struct from_node *side, struct expr *on)
{
    struct side_use inside = {.side = side}, all = inside;
    struct exprs    fixed = with_fixed(lv->p->a, &(struct exprs){0}, on, side);

    if (!from_has_one_row(lv->p->a, lv->q, side, &fixed))
        return false;
    note_inside(lv->q, side, &inside);
    (void)walk_expr(&on, 0, &(struct walker){note_expr, note_query, &inside});
    (void)walk_query(lv->q, 0, &(struct walker){.expr = note_expr, .ctx = &all});
    return !inside.must_run && all.count == inside.count;
}

/* A LATERAL subquery that is gone must not keep the tables that it reads. */
static void forget_subqueries(struct query *q, const struct from_node *side)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind == TABLE_REF_SUBQUERY && from_has_table(side, (int)i))
            q->tables[i]->query = NULL;
}

/* The last join first: its condition may be all that reads an earlier one. */
static status drop_joins_at(struct level *lv, struct from_node **place)
{
    struct from_node *f = *place;

    if (f == NULL || f->kind == FROM_TABLE)
        return STATUS_OK;
    TRY_RETURN(sql_check_stack(lv->p->c));
    TRY_RETURN(plan_yield(lv->p));
    if (f->join == JOIN_LEFT || f->join == JOIN_RIGHT) {
        struct from_node *side = f->join == JOIN_LEFT ? f->right : f->left;

        if (is_needless(lv, side, f->on)) {
            forget_subqueries(lv->q, side);
            *place = f->join == JOIN_LEFT ? f->left : f->right;
            return drop_joins_at(lv, place);
        }
    }
    TRY_RETURN(drop_joins_at(lv, &f->right));
    return drop_joins_at(lv, &f->left);
}

status drop_unread_joins(struct level *lv)
{
    return drop_joins_at(lv, &lv->q->from);
}
