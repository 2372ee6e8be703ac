/* Rewrites a query before it is planned: simple subqueries and views in FROM are pulled up into the
 * enclosing query. */
#include <limits.h>
#include <string.h>

#include "sql/plan/rewrite/check.h"
#include "sql/plan/rewrite/cte_filters.h"
#include "sql/plan/rewrite/cte_inlining.h"
#include "sql/plan/nearest.h"
#include "sql/plan/planner_internal.h"

enum { PULL_UP_DEPTH_MAX = 1000 };

static bool targets_have_set_calls_or_volatile(const struct query *q)
{
    for (size_t i = 0; i < q->target_count; i++) {
        if (!expr_is_stable(q->targets[i].expr) || expr_has_kind(q->targets[i].expr, EXPR_SET_CALL))
            return true;
    }
    return false;
}

static bool has_locking_clause(const struct query *q)
{
    for (size_t i = 0; i < q->lock_count; i++)
        if (!q->locks[i].is_inherited)
            return true;
    return false;
}

static bool only_selects(const struct query *q)
{
    return !q->has_aggregates && !q->has_group && q->having == NULL && !q->distinct &&
           q->distinct_on_count == 0 && q->sort_count == 0 && q->limit == NULL &&
           q->offset == NULL && q->set_op == NULL && q->cte_count == 0 && !has_locking_clause(q) &&
           !q->has_set_calls && !q->has_windows;
}

bool query_has_simple_clauses(const struct query *q)
{
    return q->kind == QUERY_SELECT && q->from != NULL && only_selects(q);
}

bool query_is_simple(const struct query *q)
{
    return query_has_simple_clauses(q) && !targets_have_set_calls_or_volatile(q);
}

static bool is_plain_column(const struct expr *e)
{
    return e->kind == EXPR_COLUMN && e->column.levels_up == 0 && e->column.column > 0;
}

static bool targets_are_columns(const struct query *q)
{
    for (size_t i = 0; i < q->target_count; i++) {
        if (!is_plain_column(q->targets[i].expr))
            return false;
    }
    return true;
}

static size_t from_tables(const struct from_node *f)
{
    if (f == NULL)
        return 0;
    return f->kind == FROM_TABLE ? 1 : from_tables(f->left) + from_tables(f->right);
}

/* ---- adopting tables ---- */

static bool renumber_column(struct expr **column, void *offset)
{
    (*column)->column.table += *(const int *)offset;
    return true;
}

/* A bug that tests inject: in subqueries of expressions, references to WITH queries keep their
 * level. */
static enum walk_step undo_cte_shift(struct query *q, int depth, UNUSED void *ctx)
{
    for (size_t i = 0; i < q->table_count; i++)
        q->tables[i]->cte_levels_up += q->tables[i]->cte_levels_up >= depth;
    return WALK_INTO;
}

static void from_shift(struct from_node *f, int offset)
{
    if (f == NULL)
        return;
    if (f->kind == FROM_TABLE)
        f->table += offset;
    f->join_table += offset;
    from_shift(f->left, offset);
    from_shift(f->right, offset);
}

static void adopt_locks(struct arena *a, struct query *q, const struct query *sub, int offset)
{
    struct locking_clause *locks =
        ARENA_ARRAY(a, struct locking_clause, q->lock_count + sub->lock_count);

    for (size_t i = 0; i < q->lock_count; i++)
        locks[i] = q->locks[i];
    for (size_t i = 0; i < sub->lock_count; i++) {
        locks[q->lock_count] = sub->locks[i];
        locks[q->lock_count++].table += offset;
    }
    q->locks = locks;
}

int query_adopt_tables(struct level *lv, struct query *sub)
{
    struct query      *q = lv->q;
    int                offset = (int)q->table_count;
    struct table_ref **tables =
        ARENA_ARRAY(lv->p->a, struct table_ref *, q->table_count + sub->table_count);

    (void)query_walk_columns(sub, renumber_column, &offset);
    query_shift_outer(sub, -1);
    if (PLANNER_HAS_BUG(lv, CTE_LEVEL))
        (void)walk_expr(&sub->where, 0, &(struct walker){.query = undo_cte_shift});
    from_shift(sub->from, offset);
    memcpy(tables, q->tables, q->table_count * sizeof *tables);
    memcpy(tables + q->table_count, sub->tables, sub->table_count * sizeof *tables);
    q->tables = tables;
    q->table_count += sub->table_count;
    q->has_subqueries |= sub->has_subqueries;
    if (sub->lock_count > 0)
        adopt_locks(lv->p->a, q, sub, offset);
    return offset;
}

/* ---- pulling up ---- */

struct substitute {
    struct arena           *a;
    int                     table;
    const struct target    *targets;
    const struct from_node *from; /* whose rows they come from */
    bool                    nullable;
    bool has_computed_nulls; /* it is nullable, and not all targets are plain columns */
};

/* A copy of `e` for a place `levels` query levels further in. */
static struct expr *copy_raised(struct arena *a, const struct expr *e, int levels)
{
    struct expr *copy = plan_copy_expr(a, e);

    expr_shift(copy, 0, levels);
    return copy;
}

static struct expr *whole_row(struct substitute *s, struct expr *e, int depth)
{
    struct expr *row = expr_new(s->a, EXPR_ROW, e->type, e->typmod, e->location);
    size_t       n = 0;

    while (s->targets[n].expr != NULL)
        n++;
    row->list.args = ARENA_ARRAY(s->a, struct expr *, n);
    for (size_t i = 0; i < n; i++)
        row->list.args[i] = copy_raised(s->a, s->targets[i].expr, depth);
    row->list.count = n;
    row->list.names = e->column.names;
    if (!s->nullable)
        return row;
    return row_if_present(s->a, row, copy_raised(s->a, from_presence(s->a, s->from), depth));
}

static struct expr *substitute_column(struct expr *e, int depth, void *ctx)
{
    struct substitute *s = ctx;

    if (e->kind != EXPR_COLUMN || e->column.levels_up != depth || e->column.table != s->table)
        return e;
    if (e->column.column == 0)
        return whole_row(s, e, depth);
    if (e->column.column == ROW_PRESENT_COLUMN)
        return copy_raised(s->a, from_presence(s->a, s->from), depth);
    struct expr *value = copy_raised(s->a, s->targets[e->column.column - 1].expr, depth);
    bool         is_own = value->kind == EXPR_COLUMN && value->column.levels_up == depth &&
                  value->column.column > 0 && from_has_table(s->from, value->column.table);

    if (!s->has_computed_nulls || is_own)
        return value;
    return row_if_present(s->a, value, copy_raised(s->a, from_presence(s->a, s->from), depth));
}

/* The targets, ended by one without an expression; hidden ones cannot be named from outside. */
static struct target *terminated_targets(struct arena *a, const struct query *q)
{
    struct target *t = ARENA_ARRAY(a, struct target, q->target_count + 1);

    if (q->target_count > 0)
        memcpy(t, q->targets, q->target_count * sizeof *t);
    return t;
}

static bool depth_of_child(struct expr **e, void *ctx)
{
    int *deepest = ctx, depth = 0;

    expr_walk_children(*e, depth_of_child, &depth);
    *deepest = MAX(*deepest, depth + 1);
    return true;
}

/* The maximum depth of the expressions that would replace a column. */
static int targets_depth(const struct query *q)
{
    int deepest = 1;

    for (size_t i = 0; i < q->target_count; i++)
        (void)depth_of_child(&q->targets[i].expr, &deepest);
    return deepest;
}

struct grouped_use {
    int                 table;
    const struct query *sub;
};

static enum walk_step stop_at_computed(struct expr **place, int depth, void *ctx)
{
    const struct grouped_use *u = ctx;
    const struct expr        *e = *place;

    if (depth == 0 || e->kind != EXPR_COLUMN || e->column.levels_up != depth ||
        e->column.table != u->table)
        return WALK_INTO;
    return e->column.column <= 0 || !is_plain_column(u->sub->targets[e->column.column - 1].expr)
               ? WALK_STOP
               : WALK_PAST;
}

/* Above the grouping, a subquery receives the group keys, not the columns that a key is computed
 * from. */
static bool passes_computed_key(struct query *q, int table)
{
    struct grouped_use  u = {table, q->tables[table]->query};
    const struct walker w = {.expr = stop_at_computed, .ctx = &u};

    if (q->group_count == 0)
        return false;
    for (size_t i = 0; i < q->target_count; i++)
        if (!walk_expr(&q->targets[i].expr, 0, &w))
            return true;
    return !walk_expr(&q->having, 0, &w);
}

/* The references to those columns of a subquery that have subqueries themselves. */
struct unstable_uses {
    const struct query *sub;
    int                 table;
    int                 depth_max; /* deeper references are not counted */
    size_t              count;
};

static struct expr *count_unstable_use(struct expr *e, int depth, void *ctx)
{
    struct unstable_uses *u = ctx;

    if (e->kind != EXPR_COLUMN || e->column.levels_up != depth || e->column.table != u->table ||
        depth > u->depth_max)
        return e;
    if (e->column.column == 0)
        u->count += u->sub->target_count;
    else if (e->column.column > 0)
        u->count += !expr_is_stable(u->sub->targets[e->column.column - 1].expr);
    return e;
}

/* Targets with subqueries may move if only the targets of `q` read them. They are then computed
 * last, for the rows that survive its joins and its LIMIT. Each reference gets its own copy, so
 * there may be only a few more references than columns. */
static bool may_move_subqueries(struct query *q, int table)
{
    enum { EXTRA_COPIES_MAX = 4 };
    const struct query  *sub = q->tables[table]->query;
    struct unstable_uses all = {sub, table, INT_MAX, 0}, returned = {sub, table, 0, 0};
    /* These clauses recognize their keys by comparing expressions. */
    bool has_keys = q->distinct || q->distinct_on_count > 0 || q->has_windows || q->has_set_calls;

    if (!query_has_simple_clauses(sub) || q->kind != QUERY_SELECT || q->has_group ||
        q->has_aggregates)
        return false;
    for (size_t i = 0; i < sub->target_count; i++)
        if (expr_calls_volatile(sub->targets[i].expr))
            return false;
    if (sub->lock_count > 0) /* else it would lock the rows that `q` rejects */
        return true;
    query_map_columns(q, 0, count_unstable_use, &all);
    for (size_t i = 0; i < q->target_count; i++)
        if (!has_keys ||
            (q->targets[i].expr->kind == EXPR_COLUMN && q->targets[i].expr->column.column > 0))
            (void)expr_map_columns(q->targets[i].expr, 0, count_unstable_use, &returned);
    return all.count == returned.count && all.count <= sub->target_count + EXTRA_COPIES_MAX;
}

static bool may_pull_up(struct level *lv, int table, bool nullable)
{
    const struct table_ref *ref = lv->q->tables[table];
    const struct query     *sub = ref->query;

    if (ref->kind != TABLE_REF_SUBQUERY || ref->is_barrier ||
        !(query_is_simple(sub) || may_move_subqueries(lv->q, table)))
        return false;
    if (sub->lock_count > 0 &&
        (query_lock_obstacle(lv->q) != NULL || PLANNER_HAS_BUG(lv, LOCK_BELOW_JOIN)))
        return false;
    /* Grouping sets make keys null, so a key must not turn into a constant or into another key. */
    if (lv->q->grouping_set_count > 0)
        return false;
    /* On the nullable side of an outer join, an output must be null if the row is missing. Only
     * plain columns guarantee that. Others need a CASE, which pays only if the subquery would run for
     * each outer row. */
    if (nullable && !targets_are_columns(sub) && !ref->lateral)
        return false;
    /* In a long chain of subqueries, x + 1 of x + 1 of ..., each expression is shallow. Pulled up,
     * they form one expression as deep as the chain is long. */
    if (lv->pulled_depth + targets_depth(sub) > PULL_UP_DEPTH_MAX)
        return false;
    return from_tables(lv->q->from) + from_tables(sub->from) <= RELS_MAX / 2 &&
           !passes_computed_key(lv->q, table) && afford_copies(lv, table, NULL);
}

static struct from_node *filtered(struct arena *a, struct from_node *f, struct expr *where)
{
    struct from_node *n;

    if (where == NULL)
        return f;
    n = ARENA_NEW(a, struct from_node);
    n->kind = FROM_JOIN;
    n->join = JOIN_INNER;
    n->left = f;
    n->on = where;
    return n;
}

/* `hoist`: the subquery's conditions also apply to the whole query. Those with subqueries move
 * there, where they may become joins. */
static void pull_up(struct level *lv, struct from_node **place, bool nullable, bool hoist)
{
    int               table = (*place)->table;
    struct query     *sub = lv->q->tables[table]->query;
    struct substitute s = {.a = lv->p->a, .table = table, .nullable = nullable};

    s.has_computed_nulls = nullable && !targets_are_columns(sub);
    lv->pulled_depth += targets_depth(sub);
    query_adopt_tables(lv, sub);
    s.targets = terminated_targets(lv->p->a, sub);
    s.from = sub->from;
    if (hoist && sub->where != NULL && expr_has_kind(sub->where, EXPR_SUBQUERY)) {
        lv->q->where = expr_and(lv->p->a, lv->q->where, sub->where);
        sub->where = NULL;
    }
    *place = filtered(lv->p->a, sub->from, sub->where);
    /* The subquery's own expressions do not name `table`, so one pass over the whole is right. */
    lv->q->tables[table]->query = NULL;
    query_map_columns(lv->q, 0, substitute_column, &s);
}

static enum walk_step stop_outside_left(struct expr **place, int depth, void *left)
{
    const struct expr *e = *place;

    if (expr_levels_up(e) != depth + 1)
        return WALK_INTO;
    return e->kind == EXPR_COLUMN && from_has_table(left, e->column.table) ? WALK_PAST : WALK_STOP;
}

static bool reads_one_table(const struct query *q)
{
    return query_has_simple_clauses(q) && q->table_count == 1 &&
           q->tables[0]->kind == TABLE_REF_RELATION;
}

/* The WHERE of a LATERAL subquery on the right side of `f` becomes a part of the join's condition,
 * so that any join method can be used. Only for one table can a join use every index that the
 * subquery could. */
static void pull_up_lateral(struct level *lv, struct from_node *f, bool nullable)
{
    struct table_ref *ref = lv->q->tables[f->right->table];
    struct query     *sub = ref->query;
    struct from_node *where;

    if (ref->kind != TABLE_REF_SUBQUERY || !ref->lateral || f->join == JOIN_RIGHT ||
        f->join == JOIN_FULL || !reads_one_table(sub) || query_calls_volatile(sub) ||
        from_is_correlated(sub) ||
        !walk_query(sub, 0, &(struct walker){.expr = stop_outside_left, .ctx = f->left}) ||
        !may_pull_up(lv, f->right->table, nullable))
        return;
    pull_up(lv, &f->right, nullable, false);
    ref->lateral = false;
    if (sub->where == NULL)
        return;
    where = f->right;
    f->right = where->left;
    f->on = expr_and(lv->p->a, where->on, f->on);
    f->join = f->join == JOIN_CROSS ? JOIN_INNER : f->join;
}

/* VALUES with one row becomes a SELECT without FROM. */
static void flatten_values(struct query *q)
{
    if (q->table_count != 1 || q->tables[0]->kind != TABLE_REF_VALUES ||
        q->tables[0]->value_row_count != 1 || q->where != NULL || !targets_are_columns(q))
        return;
    for (size_t i = 0; i < q->target_count; i++)
        q->targets[i].expr = expr_copy_deep(
            q->arena, q->tables[0]->values[0][q->targets[i].expr->column.column - 1]);
    q->kind = QUERY_SELECT;
    q->from = NULL;
    q->table_count = 0;
}

/* A row that has changed during a lock wait is checked again, but its joins do not run again. So
 * what LATERAL (SELECT expression) computes from it must become a part of this query. */
static void pull_up_computed(struct level *lv, struct from_node **place)
{
    struct from_node *f = *place;
    struct table_ref *ref = lv->q->tables[f->right->table];
    struct query     *sub = ref->query;
    struct substitute s = {.a = lv->p->a, .table = f->right->table, .from = f->left};

    if (ref->kind != TABLE_REF_SUBQUERY || !ref->lateral || ref->is_barrier || !only_selects(sub))
        return;
    flatten_values(sub);
    bool keeps_left = sub->where == NULL && (f->on == NULL || is_const_bool(f->on, true));

    if (sub->from != NULL || targets_have_set_calls_or_volatile(sub) || query_calls_volatile(sub) ||
        !(f->join == JOIN_INNER || f->join == JOIN_CROSS || (f->join == JOIN_LEFT && keeps_left)) ||
        lv->pulled_depth + targets_depth(sub) > PULL_UP_DEPTH_MAX ||
        !afford_copies(lv, s.table, NULL))
        return;
    lv->pulled_depth += targets_depth(sub);
    query_adopt_tables(lv, sub);
    s.targets = terminated_targets(s.a, sub);
    *place = filtered(s.a, f->left, expr_and(s.a, sub->where, f->on));
    ref->query = NULL;
    ref->lateral = false;
    query_map_columns(lv->q, 0, substitute_column, &s);
}

/* `nullable`: an outer join may null-extend this part. `hoist`: conditions on its rows also apply
 * to the query's rows. */
static void pull_up_from(struct level *lv, struct from_node **place, bool nullable, bool hoist)
{
    struct from_node *f = *place;

    if (f == NULL)
        return;
    if (f->kind == FROM_TABLE) {
        struct table_ref *ref = lv->q->tables[f->table];

        inline_cte(lv, ref);
        if (!ref->lateral && may_pull_up(lv, f->table, nullable)) {
            pull_up(lv, place, nullable, hoist);
            pull_up_from(lv, place, nullable, hoist); /* it may contain further subqueries */
        }
        return;
    }
    bool left = f->join == JOIN_RIGHT || f->join == JOIN_FULL;
    bool right = f->join == JOIN_LEFT || f->join == JOIN_FULL;

    pull_up_from(lv, &f->left, nullable || left, hoist && !left);
    if (f->right != NULL && f->right->kind == FROM_TABLE && !nullable && lv->q->lock_count > 0 &&
        query_lock_obstacle(lv->q) == NULL)
        pull_up_computed(lv, place);
    if (*place != f)
        return;
    if (f->right != NULL && f->right->kind == FROM_TABLE)
        pull_up_lateral(lv, f, nullable || right);
    pull_up_from(lv, &f->right, nullable || right,
                 hoist && !right && f->join != JOIN_SEMI && f->join != JOIN_ANTI);
}

/* A condition of HAVING on group keys alone can filter the rows, where an index may serve it. */
static status having_to_where(struct level *lv)
{
    struct arena *a = lv->p->a;
    struct query *q = lv->q;
    struct exprs  all = {0}, kept = {0};

    if (q->having == NULL || q->group_count == 0 || q->grouping_set_count > 0)
        return STATUS_OK;
    exprs_add_conjuncts(a, &all, q->having);
    for (size_t i = 0; i < all.count; i++) {
        if (expr_is_stable(all.items[i]) && !expr_has_kind(all.items[i], EXPR_AGGREGATE))
            q->where = expr_and(a, q->where, all.items[i]);
        else
            exprs_add(a, &kept, all.items[i]);
    }
    q->having = exprs_and(a, &kept);
    return STATUS_OK;
}

static status pull_up_subqueries(struct level *lv)
{
    pull_up_from(lv, &lv->q->from, false, true);
    return STATUS_OK;
}

static bool has_outer_join(const struct from_node *f)
{
    return f != NULL && f->kind == FROM_JOIN &&
           (f->join == JOIN_LEFT || f->join == JOIN_RIGHT || has_outer_join(f->left) ||
            has_outer_join(f->right));
}

static bool has_work(const struct query *q)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind == TABLE_REF_SUBQUERY || q->tables[i]->kind == TABLE_REF_CTE)
            return true;
    return q->has_subqueries || q->having != NULL || has_outer_join(q->from);
}

status rewrite_query(struct level *lv)
{
    static const struct {
        const char *name;
        status (*run)(struct level *lv);
    } rewrites[] = {
        {"moving HAVING to WHERE", having_to_where},
        {"dropping unread columns", drop_unread_columns},
        {"pulling up subqueries", pull_up_subqueries},
        {"making joins of subqueries", rewrite_sublinks},
        /* A joined subquery may bring simple ones of its own. */
        {"dropping unread columns", drop_unread_columns},
        {"pulling up subqueries", pull_up_subqueries},
        {"exposing a nearest-neighbor search", expose_nearest},
        {"dropping unread joins", drop_unread_joins},
        {"filtering WITH queries", filter_ctes},
    };
    struct tree_check check;

    drop_window_definitions(lv);
    if (lv->p->c->settings.no_rewrites || !has_work(lv->q))
        return STATUS_OK;
    TRY_RETURN(tree_check_begin(&check, lv->p, lv->parent, lv->q));
    for (size_t i = 0; i < ARRAY_LEN(rewrites); i++) {
        TRY_RETURN(rewrites[i].run(lv));
        TRY_RETURN(tree_check_after(&check, rewrites[i].name));
    }
    return STATUS_OK;
}
