/* Subquery unnesting: EXISTS and IN in WHERE become semi-joins, and NOT EXISTS an anti-join. NOT IN
 * becomes an anti-join only between columns that cannot be null: a null on either side makes it
 * unknown, which no join can express. */
#include <string.h>

#include "sql/bind/system_column.h"
#include "sql/plan/planner_internal.h"

/* Whether the subquery consists only of FROM and WHERE, so that a join can replace it. Its
 * correlation with the enclosing level becomes the join's condition. */
static bool exists_is_simple(const struct query *q)
{
    return q->kind == QUERY_SELECT && q->from != NULL && !q->has_aggregates && !q->has_group &&
           q->having == NULL && q->set_op == NULL && q->cte_count == 0 && q->lock_count == 0 &&
           !q->has_set_calls && !q->has_windows && q->offset == NULL && q->limit == NULL;
}

static bool from_has_outer_join_or_lateral(const struct query *q, const struct from_node *f)
{
    if (f->kind == FROM_TABLE)
        return q->tables[f->table]->lateral;
    if (f->join == JOIN_RIGHT || f->join == JOIN_FULL)
        return true;
    return from_has_outer_join_or_lateral(q, f->left) ||
           (f->right != NULL && from_has_outer_join_or_lateral(q, f->right));
}

struct find_outer {
    bool found;
};

static struct expr *find_outer(struct expr *e, int depth, void *ctx)
{
    struct find_outer *f = ctx;

    f->found |= expr_levels_up(e) > depth;
    return e;
}

struct sides {
    bool inside, outside; /* columns of the subquery, of the levels around it */
};

static struct expr *note_side(struct expr *e, int depth, void *ctx)
{
    struct sides *s = ctx;
    int           up = expr_levels_up(e);

    s->inside |= up == depth;
    s->outside |= up > depth;
    return e;
}

static struct sides sides_of(struct expr *e)
{
    struct sides s = {0};

    expr_map_columns(e, 0, note_side, &s);
    return s;
}

/* Correlation inside FROM (a condition of a join, a subquery) cannot move up with WHERE. */
bool from_is_correlated(struct query *q)
{
    struct find_outer f = {0};
    struct expr      *where = q->where;
    struct target    *targets = q->targets;
    size_t            target_count = q->target_count;

    q->where = NULL;
    q->target_count = 0;
    query_map_columns(q, 0, find_outer, &f);
    q->where = where;
    q->targets = targets;
    q->target_count = target_count;
    return f.found;
}

static bool where_has_outer_aggregate(struct query *q)
{
    return q->where != NULL && expr_has_kind(q->where, EXPR_AGGREGATE);
}

static struct from_node *join_below(struct level *lv, enum join_kind kind, struct from_node *right,
                                    struct expr *on)
{
    struct from_node *j = ARENA_NEW(lv->p->a, struct from_node);

    j->kind = FROM_JOIN;
    j->join = kind;
    j->left = lv->q->from;
    j->right = right;
    j->on = on;
    j->join_table = -1;
    return j;
}

static status condition_to_join(struct level *lv, struct expr *e, struct exprs *more, bool *done);

/* Conditions of the subquery that are subqueries themselves, and do not refer to the enclosing
 * levels, become joins in its own FROM. */
static status join_own_sublinks(struct level *lv, struct query *sub)
{
    struct level *inner = level_new(lv->p, lv, sub);
    struct exprs  all = {0}, kept = {0};

    exprs_add_conjuncts(lv->p->a, &all, sub->where);
    for (size_t i = 0; i < all.count; i++) {
        struct exprs none = {0};
        bool         done = false;

        if (expr_has_kind(all.items[i], EXPR_SUBQUERY) && !sides_of(all.items[i]).outside)
            TRY_RETURN(condition_to_join(inner, all.items[i], &none, &done));
        if (!done)
            exprs_add(lv->p->a, &kept, all.items[i]);
        exprs_add_all(lv->p->a, &kept, &none);
    }
    sub->where = exprs_and(lv->p->a, &kept);
    return STATUS_OK;
}

/* Whether each condition of the subquery can become a join condition, or, if it is a subquery that
 * reads no row of its FROM, a condition next to the join. */
static bool conditions_may_move(struct level *lv, const struct query *sub, bool negated)
{
    struct exprs all = {0};

    exprs_add_conjuncts(lv->p->a, &all, sub->where);
    for (size_t i = 0; i < all.count; i++) {
        struct expr *e = all.items[i];

        if (expr_has_kind(e, EXPR_SUBQUERY) &&
            (negated || sides_of(e).inside || expr_effects(e, EFFECTS_ONLY_IN_TURN) != 0))
            return false;
    }
    return true;
}

/* *done: the condition has become a join. *more receives the conditions that move next to it. */
static status exists_to_join(struct level *lv, struct expr *e, bool negated, struct exprs *more,
                             bool *done)
{
    struct query *sub = e->subquery.query;
    struct exprs  all = {0}, on = {0};

    if (lv->q->from == NULL || !exists_is_simple(sub) ||
        from_has_outer_join_or_lateral(sub, sub->from) || from_is_correlated(sub) ||
        where_has_outer_aggregate(sub) || expr_calls_volatile(sub->where))
        return STATUS_OK;
    if (sub->where != NULL && expr_has_kind(sub->where, EXPR_SUBQUERY))
        TRY_RETURN(join_own_sublinks(lv, sub));
    if (!conditions_may_move(lv, sub, negated) ||
        lv->q->table_count + sub->table_count > RELS_MAX / 2)
        return STATUS_OK;
    query_adopt_tables(lv, sub);
    exprs_add_conjuncts(lv->p->a, &all, sub->where);
    for (size_t i = 0; i < all.count; i++) {
        struct expr *c = all.items[i];

        exprs_add(lv->p->a, expr_has_kind(c, EXPR_SUBQUERY) && sides_of(c).inside ? more : &on, c);
    }
    lv->q->from =
        join_below(lv, negated ? JOIN_ANTI : JOIN_SEMI, sub->from, exprs_and(lv->p->a, &on));
    *done = true;
    return STATUS_OK;
}

static struct expr *find_parent(struct expr *e, int depth, void *ctx)
{
    struct find_outer *f = ctx;

    f->found |=
        e->kind == EXPR_COLUMN ? e->column.levels_up == depth + 1 : e->aggregate.levels_up > depth;
    return e;
}

/* Columns of levels further out are constants for the join. */
static bool reads_parent_row(struct query *q)
{
    struct find_outer f = {0};

    query_map_columns(q, 0, find_parent, &f);
    return f.found;
}

int add_subquery_table(struct level *lv, struct query *sub, const char *alias)
{
    struct arena      *a = lv->p->a;
    struct query      *q = lv->q;
    struct table_ref  *t = ARENA_NEW(a, struct table_ref);
    struct table_ref **tables = ARENA_ARRAY(a, struct table_ref *, q->table_count + 1);

    t->kind = TABLE_REF_SUBQUERY;
    t->alias = alias;
    t->query = sub;
    t->column_names = ARENA_ARRAY(a, const char *, sub->target_count);
    t->column_types = ARENA_ARRAY(a, uint32_t, sub->target_count);
    t->column_typmods = ARENA_ARRAY(a, int32_t, sub->target_count);
    t->column_collations = ARENA_ARRAY(a, uint32_t, sub->target_count);
    for (size_t i = 0; i < sub->target_count && !sub->targets[i].hidden; i++) {
        t->column_names[i] = sub->targets[i].name;
        t->column_types[i] = sub->targets[i].expr->type;
        t->column_typmods[i] = sub->targets[i].expr->typmod;
        t->column_collations[i] = sub->targets[i].expr->collation;
        t->column_count = i + 1;
    }
    memcpy(tables, q->tables, q->table_count * sizeof *tables);
    tables[q->table_count] = t;
    q->tables = tables;
    return (int)q->table_count++;
}

/* Whether the table is in `f`, and no outer join null-extends it. */
static bool is_always_present(const struct from_node *f, int table)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return f != NULL && f->table == table;
    return (f->join != JOIN_RIGHT && f->join != JOIN_FULL && is_always_present(f->left, table)) ||
           (f->join != JOIN_LEFT && f->join != JOIN_FULL && is_always_present(f->right, table));
}

/* The children of a table may allow nulls where it does not. */
static bool is_never_null(const struct query *q, struct expr *e)
{
    const struct table_ref *t;

    e = expr_strip(e);
    if (e->kind != EXPR_COLUMN || e->column.levels_up != 0 || e->column.column <= 0)
        return false;
    t = q->tables[e->column.table];
    return t->kind == TABLE_REF_RELATION && t->table->kind == RELATION_TABLE &&
           t->table->virtual_table == NULL && !t->has_members &&
           t->table->columns[e->column.column - 1].not_null &&
           is_always_present(q->from, e->column.table);
}

static bool compares_no_null(const struct level *lv, const struct expr *e)
{
    const struct query *sub = e->subquery.query;

    for (size_t i = 0; i < e->subquery.left_count; i++)
        if (e->subquery.ops[i]->user != NULL || !is_never_null(lv->q, e->subquery.left[i]) ||
            !is_never_null(sub, sub->targets[i].expr))
            return false;
    return sub->grouping_set_count == 0;
}

static status in_to_join(struct level *lv, struct expr *e, enum join_kind kind, bool *done)
{
    struct query *sub = e->subquery.query;
    struct exprs  on = {0};
    int           table;

    if (lv->q->from == NULL || sub->kind != QUERY_SELECT || reads_parent_row(sub) ||
        lv->q->table_count + sub->table_count > RELS_MAX / 2)
        return STATUS_OK;
    for (size_t i = 0; i < e->subquery.left_count; i++) {
        if (e->subquery.ops[i]->order != '=' || !expr_is_stable(e->subquery.left[i]) ||
            !expr_is_stable(sub->targets[i].expr))
            return STATUS_OK;
    }
    if (query_is_simple(sub) && sub->where != NULL && expr_has_kind(sub->where, EXPR_SUBQUERY))
        TRY_RETURN(join_own_sublinks(lv, sub));
    table = add_subquery_table(lv, sub, "ANY_subquery");
    for (size_t i = 0; i < e->subquery.left_count; i++)
        exprs_add(
            lv->p->a, &on,
            operator_call(lv->p->a, e->subquery.ops[i], e->subquery.left[i],
                          expr_column(lv->p->a, lv->q->tables[table], table, (int16_t)(i + 1))));
    struct from_node *right = ARENA_NEW(lv->p->a, struct from_node);

    right->kind = FROM_TABLE;
    right->table = table;
    lv->q->from = join_below(lv, kind, right, exprs_and(lv->p->a, &on));
    *done = true;
    return STATUS_OK;
}

/* ctid IN (a batch of rows) becomes ctid = ANY (ARRAY(...)), which looks them up. */
static bool ctid_batch_to_array(struct level *lv, struct expr *e)
{
    struct query *sub = e->subquery.query;

    if (e->subquery.left_count != 1 || ctid_table(e->subquery.left[0]) < 0 ||
        e->subquery.ops[0]->order != '=' || sub->kind != QUERY_SELECT ||
        (sub->limit == NULL && sub->lock_count == 0) || sub->targets[0].expr->type != OID_TID ||
        reads_parent_row(sub))
        return false;
    struct expr *any = expr_new(lv->p->a, EXPR_ARRAY_OP, OID_BOOL, -1, e->location);
    struct expr *array =
        expr_new(lv->p->a, EXPR_SUBQUERY, type_by_oid(OID_TID)->array_oid, -1, e->location);

    array->subquery.kind = SUBQUERY_ARRAY;
    array->subquery.query = sub;
    array->subquery.correlated = e->subquery.correlated;
    any->binary.left = e->subquery.left[0];
    any->binary.right = array;
    any->binary.op = e->subquery.ops[0];
    any->guard = e->guard;
    *e = *any;
    return true;
}

static status condition_to_join(struct level *lv, struct expr *e, struct exprs *more, bool *done)
{
    bool negated = false;

    while (e->kind == EXPR_NOT) {
        negated = !negated;
        e = e->unary.arg;
    }
    if (e->kind != EXPR_SUBQUERY)
        return STATUS_OK;
    if (e->subquery.kind == SUBQUERY_EXISTS)
        return exists_to_join(lv, e, negated, more, done);
    if (e->subquery.kind == SUBQUERY_ANY && !negated && !ctid_batch_to_array(lv, e))
        return in_to_join(lv, e, JOIN_SEMI, done);
    if (e->subquery.kind == SUBQUERY_ANY && negated && compares_no_null(lv, e))
        return in_to_join(lv, e, JOIN_ANTI, done);
    return STATUS_OK;
}

/* ---- preparing conditions ---- */

/* The subquery's targets move into its WHERE, where the conditions that protect them may come
 * later. So they must not be able to fail. */
static bool is_plain_correlated_in(const struct expr *e)
{
    struct query *sub = e->subquery.query;

    if (e->subquery.kind != SUBQUERY_ANY || !exists_is_simple(sub) || sub->distinct_on_count > 0)
        return false;
    for (size_t i = 0; i < e->subquery.left_count; i++)
        if (e->subquery.ops[i]->order != '=' || e->subquery.ops[i]->user != NULL ||
            !expr_is_stable(e->subquery.left[i]) ||
            expr_has_kind(e->subquery.left[i], EXPR_AGGREGATE) ||
            !expr_is_leakproof(sub->targets[i].expr))
            return false;
    return reads_parent_row(sub) && query_effects(sub, EFFECTS_ONLY_IN_TURN) == 0;
}

/* A correlated x IN (SELECT y ...) becomes EXISTS (... AND x = y), which can be joined or hashed.
 * That is false where IN is unknown, so only AND and OR may lie between it and WHERE or ON. */
static void correlated_in_to_exists(struct arena *a, struct expr *e)
{
    struct query *sub;

    for (size_t i = 0; (e->kind == EXPR_AND || e->kind == EXPR_OR) && i < e->list.count; i++)
        correlated_in_to_exists(a, e->list.args[i]);
    if (e->kind != EXPR_SUBQUERY || !is_plain_correlated_in(e))
        return;
    sub = e->subquery.query;
    for (size_t i = 0; i < e->subquery.left_count; i++) {
        expr_shift(e->subquery.left[i], 0, 1);
        sub->where = expr_and(
            a, sub->where,
            operator_call(a, e->subquery.ops[i], e->subquery.left[i], sub->targets[i].expr));
    }
    sub->target_count = sub->sort_count = 0;
    sub->distinct = false;
    e->subquery.kind = SUBQUERY_EXISTS;
    e->subquery.left_count = 0;
}

static bool may_become_join(struct expr *e)
{
    while (e->kind == EXPR_NOT)
        e = e->unary.arg;
    return e->kind == EXPR_SUBQUERY &&
           (e->subquery.kind == SUBQUERY_EXISTS || e->subquery.kind == SUBQUERY_ANY) &&
           !expr_calls_volatile(e);
}

/* `hoist`: conditions on the rows of `f` also apply to the query's rows. EXISTS and IN then move
 * from the ON of inner joins to WHERE. */
static void prepare_on(struct level *lv, struct from_node *f, bool hoist)
{
    struct arena *a = lv->p->a;
    struct exprs  all = {0}, kept = {0};
    bool          is_inner;

    if (f == NULL || f->kind == FROM_TABLE)
        return;
    is_inner = f->join == JOIN_INNER || f->join == JOIN_CROSS;
    prepare_on(lv, f->left, hoist && f->join != JOIN_RIGHT && f->join != JOIN_FULL);
    prepare_on(lv, f->right, hoist && (is_inner || f->join == JOIN_RIGHT));
    if (f->on == NULL || !expr_has_kind(f->on, EXPR_SUBQUERY))
        return;
    correlated_in_to_exists(a, f->on);
    exprs_add_conjuncts(a, &all, f->on);
    for (size_t i = 0; i < all.count; i++) {
        if (hoist && is_inner && may_become_join(all.items[i]))
            lv->q->where = expr_and(a, lv->q->where, all.items[i]);
        else
            exprs_add(a, &kept, all.items[i]);
    }
    f->on = exprs_and(a, &kept);
}

/* A LATERAL item may fail on the rows that an earlier ON removes. MERGE rechecks its own ON. */
static bool may_hoist(const struct query *q)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->lateral || q->tables[i]->kind == TABLE_REF_FUNCTION)
            return false;
    return q->kind != QUERY_MERGE;
}

status rewrite_sublinks(struct level *lv)
{
    struct exprs conditions = {0}, kept = {0};

    if (!lv->q->has_subqueries)
        return STATUS_OK;
    prepare_on(lv, lv->q->from, may_hoist(lv->q));
    if (lv->q->where == NULL)
        return STATUS_OK;
    correlated_in_to_exists(lv->p->a, lv->q->where);
    exprs_add_conjuncts(lv->p->a, &conditions, lv->q->where);
    for (size_t i = 0; i < conditions.count; i++) {
        bool done = false;

        /* Conditions that moved next to a join are processed last. */
        TRY_RETURN(condition_to_join(lv, conditions.items[i], &conditions, &done));
        if (!done)
            exprs_add(lv->p->a, &kept, conditions.items[i]);
    }
    lv->q->where = exprs_and(lv->p->a, &kept);
    return STATUS_OK;
}

/* ---- EXISTS that cannot become a join becomes x IN (...) ---- */

/* An equality with only columns of the subquery on one side, and only outer values on the other. */
static bool ties_outside(struct expr *e, struct expr **inner, struct expr **outer)
{
    struct sides x, y;

    if (!is_equality(e, inner, outer) || !e->call.op->can_hash ||
        (e->call.op->left_type != e->call.op->right_type &&
         integer_equality((*inner)->type, (*outer)->type) == NULL) ||
        !expr_is_stable(e) || expr_has_kind(e, EXPR_SUBQUERY) || expr_has_kind(e, EXPR_AGGREGATE))
        return false;
    x = sides_of(*inner);
    y = sides_of(*outer);
    if (x.outside && !x.inside) {
        struct expr *t = *inner;

        *inner = *outer;
        *outer = t;
        return y.inside && !y.outside;
    }
    return x.inside && !x.outside && y.outside && !y.inside;
}

bool has_index_on(const struct query *q, struct expr *e)
{
    const struct table_desc *t;

    e = expr_strip(e);
    if (e->kind != EXPR_COLUMN || e->column.levels_up > 0 ||
        q->tables[e->column.table]->kind != TABLE_REF_RELATION)
        return false;
    t = q->tables[e->column.table]->table;
    for (size_t i = 0; i < t->index_count; i++) {
        if (t->indexes[i].state == INDEX_PUBLIC &&
            t->indexes[i].parts[0].column == e->column.column)
            return true;
    }
    return false;
}

void exists_to_any(struct level *lv, struct expr *e)
{
    struct arena *a = lv->p->a;
    struct query *q = e->subquery.query;
    struct exprs  all = {0}, rest = {0}, inner = {0}, outer = {0};
    struct exprs  ops = {0};

    /* It would run once, and also for the rows that no outer row asks for. */
    if (!exists_is_simple(q) || q->where == NULL || from_is_correlated(q) ||
        query_effects(q, EFFECTS_ONLY_IN_TURN) != 0)
        return;
    exprs_add_conjuncts(a, &all, q->where);
    for (size_t i = 0; i < all.count; i++) {
        struct expr *x, *y;

        if (!sides_of(all.items[i]).outside) {
            exprs_add(a, &rest, all.items[i]);
            continue;
        }
        /* With an index, the executor starts with a lookup for each row. */
        if (!ties_outside(all.items[i], &x, &y) || has_index_on(q, x))
            return;
        exprs_add(a, &inner, x);
        exprs_add(a, &outer, plan_copy_expr(a, y));
        expr_shift(outer.items[outer.count - 1], 1, -1);
        exprs_add(a, &ops, all.items[i]);
    }
    if (inner.count == 0 || inner.count > FUNCTION_ARGS_MAX)
        return;
    q->where = exprs_and(a, &rest);
    q->targets = ARENA_ARRAY(a, struct target, inner.count);
    q->target_count = inner.count;
    q->sort_count = q->distinct_on_count = 0;
    q->distinct = false;
    e->subquery.kind = SUBQUERY_ANY;
    e->subquery.only_true = true;
    e->subquery.left = outer.items;
    e->subquery.left_count = outer.count;
    e->subquery.ops = ARENA_ARRAY(a, const struct operator_def *, inner.count);
    for (size_t i = 0; i < inner.count; i++) {
        q->targets[i] = (struct target){.expr = inner.items[i], .name = "?column?"};
        e->subquery.ops[i] = integer_equality(outer.items[i]->type, inner.items[i]->type);
        if (e->subquery.ops[i] == NULL)
            e->subquery.ops[i] = ops.items[i]->call.op;
    }
    return;
}
