/* Plans INSERT, UPDATE, DELETE and MERGE: the input that finds the rows, and the expressions over
 * the wide row (node.h: the target's columns, then the input's outputs). */
#include <string.h>

#include "sql/bind/xmax.h"
#include "sql/write/write.h"
#include "sql/plan/planner_internal.h"

/* SET (a, b) = (SELECT ...): the subqueries that run, one for each list. */
struct set_lists {
    struct level *lv;
    struct exprs  firsts;
    status        st;
};

/* The binder has produced SELECT column FROM (SELECT ...). Make it return all columns. */
static void select_all_columns(struct arena *a, struct query *q)
{
    const struct table_ref *t = q->tables[0];

    q->target_count = q->target_capacity = t->column_count;
    q->targets = ARENA_ARRAY(a, struct target, t->column_count);
    for (size_t i = 0; i < t->column_count; i++)
        q->targets[i] = (struct target){.expr = expr_column(a, t, 0, (int16_t)(i + 1)),
                                        .name = t->column_names[i]};
}

/* Assignments are computed in the order of this walk. */
static bool plan_set_list(struct expr **place, void *ctx)
{
    struct set_lists *w = ctx;
    struct expr      *e = *place;

    if (e->kind != EXPR_SUBQUERY || e->subquery.set_list == NULL)
        return expr_walk_children(e, plan_set_list, ctx);
    for (size_t i = 0; i < w->firsts.count; i++) {
        const struct expr *first = w->firsts.items[i];

        if (first->subquery.set_list == e->subquery.set_list) {
            e->subquery.follows = true;
            e->subquery.query = first->subquery.query;
            e->subquery.plan = first->subquery.plan;
            e->subquery.plan_id = first->subquery.plan_id;
            return true;
        }
    }
    select_all_columns(w->lv->p->a, e->subquery.query);
    exprs_add(w->lv->p->a, &w->firsts, e);
    w->st = prepare_expr(w->lv, place);
    return st_ok(w->st);
}

static status prepare_assignments(struct level *lv, struct assignment *s, size_t count)
{
    struct set_lists lists = {.lv = lv};

    for (size_t i = 0; i < count; i++) {
        if (!plan_set_list(&s[i].value, &lists))
            return lists.st;
        TRY_RETURN(prepare_expr(lv, &s[i].value));
    }
    return STATUS_OK;
}

static status prepare_modification(struct level *lv)
{
    struct query *q = lv->q;

    TRY_RETURN(prepare_assignments(lv, q->assignments, q->assignment_count));
    if (q->on_conflict != NULL) {
        TRY_RETURN(prepare_assignments(lv, q->on_conflict->sets, q->on_conflict->set_count));
        TRY_RETURN(prepare_expr(lv, &q->on_conflict->where));
    }
    for (size_t i = 0; i < q->returning_count; i++)
        TRY_RETURN(prepare_expr(lv, &q->returning[i].expr));
    for (size_t i = 0; i < q->row_check_count; i++)
        TRY_RETURN(prepare_policy_expr(lv, &q->row_checks[i].condition));
    return STATUS_OK;
}

/* The rows of a view go to its INSTEAD OF triggers: they have no key, and nothing locks them. */
static bool changes_stored_rows(const struct query *q)
{
    return q->kind != QUERY_INSERT && q->tables[q->target_table]->table->kind != RELATION_VIEW;
}

struct foreign_leaves {
    struct level *lv;
    struct exprs  list;
};

/* Columns of other tables than the target. */
static bool foreign_visit(struct expr **place, void *ctx)
{
    struct foreign_leaves *w = ctx;

    if ((*place)->kind != EXPR_COLUMN)
        return plan_walk_children(*place, foreign_visit, ctx);
    if ((*place)->column.table != w->lv->q->target_table)
        exprs_add_new(w->lv->p->a, &w->list, *place);
    return true;
}

static void add_foreign(struct foreign_leaves *w, struct expr *e)
{
    if (e != NULL)
        foreign_visit(&e, w);
}

/* What the input must return: the row's key, then the columns of other tables that assignments,
 * conditions and RETURNING read. */
static struct exprs input_of_change(struct level *lv)
{
    struct query         *q = lv->q;
    struct foreign_leaves w = {.lv = lv};

    if (changes_stored_rows(q))
        exprs_add(
            lv->p->a, &w.list,
            expr_column(lv->p->a, q->tables[q->target_table], q->target_table, ROW_KEY_COLUMN));
    if (q->tables[q->target_table]->has_members)
        exprs_add(lv->p->a, &w.list,
                  expr_column(lv->p->a, NULL, q->target_table, TABLE_OID_COLUMN));
    for (size_t i = 0; i < q->assignment_count; i++)
        add_foreign(&w, q->assignments[i].value);
    for (size_t i = 0; i < q->returning_count; i++)
        add_foreign(&w, q->returning[i].expr);
    if (changes_stored_rows(q))
        add_foreign(&w, recheck_condition(lv, q->target_table));
    return w.list;
}

/* In column order, so that earlier defaults have consumed their sequence values when a value
 * fails. */
static struct exprs input_of_insert(struct level *lv)
{
    struct exprs l = {0};

    for (size_t i = 0; i < lv->q->assignment_count; i++)
        exprs_add(lv->p->a, &l, lv->q->assignments[i].value);
    return l;
}

/* ---- the wide row ---- */

static void take_from(struct level *lv, struct expr **row, const struct table_layout *l,
                      struct expr *e)
{
    if (e != NULL)
        take_attributes(row, l->column_count, &e, 1, NULL, lv->p);
}

/* Typmods and collations of the target's columns as the statement's expressions have them. */
static void take_all(struct level *lv, struct expr **row, const struct table_layout *l)
{
    struct query *q = lv->q;

    for (size_t i = 0; i < q->assignment_count; i++)
        take_from(lv, row, l, q->assignments[i].value);
    for (size_t i = 0; i < q->returning_count; i++)
        take_from(lv, row, l, q->returning[i].expr);
    take_from(lv, row, l, q->where);
    for (size_t i = 0; i < q->row_check_count; i++)
        take_from(lv, row, l, q->row_checks[i].condition);
    if (changes_stored_rows(q))
        take_from(lv, row, l, recheck_condition(lv, q->target_table));
    if (q->on_conflict == NULL)
        return;
    for (size_t i = 0; i < q->on_conflict->set_count; i++)
        take_from(lv, row, l, q->on_conflict->sets[i].value);
    take_from(lv, row, l, q->on_conflict->where);
}

static bool is_address_of_target(const struct level *lv, const struct expr *column)
{
    return column->column.table == lv->q->target_table &&
           (column->column.column == ROW_KEY_COLUMN || column->column.column == ROW_WRITER_COLUMN ||
            (column->column.column == TABLE_OID_COLUMN && lv->oid_slot >= 0));
}

static bool lacks_address(struct expr **e, void *level)
{
    return (*e)->kind == EXPR_COLUMN ? !is_address_of_target(level, *e)
                                     : plan_walk_children(*e, lacks_address, level);
}

/* The target's tableoid, key and xmin change when a row is written, so the executor passes them in
 * as outer values. */
static bool address_to_outer(struct expr **place, void *level)
{
    struct level *lv = level;
    struct expr  *e = *place;

    if (e->kind != EXPR_COLUMN)
        return plan_walk_children(e, address_to_outer, level);
    if (!is_address_of_target(lv, e))
        return true;
    int *slot = e->column.column == ROW_KEY_COLUMN      ? &lv->key_slot
                : e->column.column == ROW_WRITER_COLUMN ? &lv->writer_slot
                                                        : &lv->oid_slot;

    if (*slot < 0)
        *slot = outer_slot_new(lv->p, lv, e);
    *place = expr_new(lv->p->a, EXPR_OUTER, e->type, -1, -1);
    (*place)->outer.position = *slot;
    return true;
}

static struct expr *with_outer_address(struct level *lv, struct expr *e)
{
    if (e != NULL && !lacks_address(&e, lv)) {
        e = plan_copy_expr(lv->p->a, e);
        address_to_outer(&e, lv);
    }
    return e;
}

static status wide_expr(struct level *lv, const struct exprs *wide, struct expr *e,
                        struct expr **out)
{
    mem_account_yield(arena_account(lv->p->a));
    *out = with_outer_address(lv, e);
    return resolve_expr(lv->p, out, wide->items, wide->count);
}

static status resolve_assignments(struct level *lv, struct plan_modify *m, const struct exprs *wide)
{
    struct query *q = lv->q;

    m->assignment_count = q->assignment_count;
    m->assignments = arena_zalloc(lv->p->a, q->assignment_count, sizeof *m->assignments);
    for (size_t i = 0; i < q->assignment_count; i++) {
        m->assignments[i].column = q->assignments[i].column;
        TRY_RETURN(wide_expr(lv, wide, q->assignments[i].value, &m->assignments[i].value));
    }
    return STATUS_OK;
}

static status resolve_returning(struct level *lv, struct plan_modify *m, const struct exprs *wide)
{
    struct query *q = lv->q;
    struct exprs  inserted = {0};

    /* ON CONFLICT overwrites the input's part of the wide row, and then puts xmax there. */
    if (q->kind == QUERY_INSERT) {
        struct expr *xmax = expr_new(lv->p->a, EXPR_COLUMN, XID_TYPE, -1, -1);

        xmax->column.table = q->target_table;
        xmax->column.column = XMAX_COLUMN;
        for (size_t i = 0; i < m->layout->column_count; i++)
            exprs_add(lv->p->a, &inserted, wide->items[i]);
        exprs_add(lv->p->a, &inserted, xmax);
        wide = &inserted;
    }
    m->returning_count = q->returning_count;
    m->returning = ARENA_ARRAY(lv->p->a, struct expr *, q->returning_count);
    for (size_t i = 0; i < q->returning_count; i++)
        TRY_RETURN(wide_expr(lv, wide, q->returning[i].expr, &m->returning[i]));
    return STATUS_OK;
}

static status resolve_checks(struct level *lv, struct plan_modify *m, struct expr **row)
{
    m->check_count = lv->q->row_check_count;
    m->checks = ARENA_ARRAY(lv->p->a, struct row_check, m->check_count);
    for (size_t i = 0; i < m->check_count; i++) {
        m->checks[i] = lv->q->row_checks[i];
        m->checks[i].condition = with_outer_address(lv, m->checks[i].condition);
        TRY_RETURN(resolve_expr(lv->p, &m->checks[i].condition, row, m->layout->column_count));
    }
    return STATUS_OK;
}

/* DO UPDATE: the existing row's columns, then those of the row that was proposed. */
static status resolve_conflict(struct level *lv, struct plan_modify *m, struct expr **row)
{
    struct on_conflict *from = lv->q->on_conflict, *to;
    struct exprs        wide = {0};
    struct expr       **excluded;
    size_t              n = m->layout->column_count;

    if (from == NULL || from->action == CONFLICT_ERROR)
        return STATUS_OK;
    to = ARENA_NEW(lv->p->a, struct on_conflict);
    *to = *from;
    m->on_conflict = to;
    if (from->action == CONFLICT_NOTHING)
        return STATUS_OK;
    excluded = row_exprs(lv->p, from->excluded_table, m->layout);
    for (size_t i = 0; i < from->set_count; i++)
        take_from(lv, excluded, m->layout, from->sets[i].value);
    take_from(lv, excluded, m->layout, from->where);
    for (size_t i = 0; i < n; i++)
        exprs_add(lv->p->a, &wide, row[i]);
    for (size_t i = 0; i < n; i++)
        exprs_add(lv->p->a, &wide, excluded[i]);
    to->sets = ARENA_ARRAY(lv->p->a, struct assignment, from->set_count);
    for (size_t i = 0; i < from->set_count; i++) {
        to->sets[i].column = from->sets[i].column;
        TRY_RETURN(wide_expr(lv, &wide, from->sets[i].value, &to->sets[i].value));
    }
    return wide_expr(lv, &wide, from->where, &to->where);
}

/* Whether the change touches a column of a unique index, which a foreign key may reference. */
static bool touches_key(const struct plan_modify *m, size_t first, size_t count)
{
    for (size_t s = first; s < first + count; s++) {
        if (table_is_key_column(m->layout, m->assignments[s].column))
            return true;
    }
    return false;
}

static bool locks_key(const struct plan_modify *m)
{
    for (size_t i = 0; i < m->action_count; i++) {
        const struct merge_action *action = &m->actions[i];

        if (action->kind == QUERY_UPDATE && touches_key(m, action->first, action->count))
            return true;
    }
    return m->kind != QUERY_MERGE && touches_key(m, 0, m->assignment_count);
}

static void mark_locked(struct plan_node *n, int table)
{
    if (n->kind == PLAN_SCAN && n->scan.table == table)
        n->scan.locked_above = true;
    else if (n->kind == PLAN_INHERIT_SCAN && n->inherit.table == table)
        n->inherit.locked_above = true;
    else if (n->kind == PLAN_RESULT && n->left != NULL)
        mark_locked(n->left, table);
}

static status target_of(struct level *lv, struct plan_modify *m)
{
    struct table_ref *ref = lv->q->tables[lv->q->target_table];

    if (ref->table->virtual_table != NULL)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "permission denied: \"%s\" is a system catalog", ref->table->name);
    plan_note_table(lv->p, ref->table->oid);
    m->kind = lv->q->kind;
    m->alias = ref->alias;
    m->action_count = lv->q->action_count;
    m->actions = lv->q->actions;
    m->given = ref->column_privileges;
    m->has_members = ref->has_members;
    lv->key_slot = lv->writer_slot = -1;
    m->oid_slot = lv->oid_slot =
        ref->table->hierarchy.child_count == 0
            ? -1
            : outer_slot_new(lv->p, lv,
                             expr_column(lv->p->a, NULL, lv->q->target_table, TABLE_OID_COLUMN));
    TRY_RETURN(table_layout_new(lv->p->c, lv->p->a, ref->table, &m->layout));
    return write_plan_new(lv->p->c, lv->p->a, m->layout, &m->write);
}

/* The scan has already read each row, so returning the indexed columns saves a DELETE a second
 * read. */
static void want_indexed_columns(struct level *lv, struct plan_modify *m,
                                 const struct plan_node *input, struct exprs *want)
{
    int   table = lv->q->target_table;
    bool *is_indexed;

    if (m->kind != QUERY_DELETE || lv->q->returning_count > 0 || input->kind != PLAN_SCAN ||
        input->scan.table != table || input->scan.index != input->scan.layout->indexes ||
        input->scan.unique_point || m->layout->index_count == 1 ||
        lv->p->c->settings.no_bulk_deletes)
        return;
    is_indexed = ARENA_ARRAY(lv->p->a, bool, m->layout->column_count + 1);
    for (size_t i = 1; i < m->layout->index_count; i++)
        index_mark_inputs(m->layout, &m->layout->indexes[i], is_indexed);
    m->indexed_columns = ARENA_ARRAY(lv->p->a, int16_t, m->layout->column_count);
    for (int16_t column = 1; (size_t)column <= m->layout->column_count; column++) {
        if (!is_indexed[column - 1] || m->layout->desc->columns[column - 1].dropped)
            continue;
        m->indexed_columns[m->indexed_count++] = column;
        exprs_add(lv->p->a, want, expr_column(lv->p->a, lv->q->tables[table], table, column));
    }
}

status plan_modification(struct level *lv, struct plan_node **out)
{
    struct plan_modify *m = ARENA_NEW(lv->p->a, struct plan_modify);
    struct path_set     paths = {0};
    struct plan_node   *input, *n;
    struct exprs        want, wide = {0};
    struct expr       **row;

    TRY_RETURN(target_of(lv, m));
    TRY_RETURN(prepare_modification(lv));
    for (size_t i = 0; i < lv->q->assignment_count; i++)
        exprs_add(lv->p->a, &lv->extra, lv->q->assignments[i].value);
    TRY_RETURN(plan_level_from(lv, &paths));
    input = path_cheapest(&paths);
    if (m->kind != QUERY_MERGE) /* MERGE may leave a row unlocked */
        mark_locked(input, lv->q->target_table);
    want = m->kind == QUERY_INSERT ? input_of_insert(lv) : input_of_change(lv);
    row = row_exprs(lv->p, lv->q->target_table, m->layout);
    take_all(lv, row, m->layout);
    for (size_t i = 0; i < m->layout->column_count; i++)
        exprs_add(lv->p->a, &wide, row[i]);
    exprs_add_all(lv->p->a, &wide, &want);
    want_indexed_columns(lv, m, input, &want);
    /* Take the condition now, before the scan below consumes its parts. */
    if (changes_stored_rows(lv->q))
        TRY_RETURN(wide_expr(lv, &wide, recheck_condition(lv, lv->q->target_table), &m->recheck));
    TRY_RETURN(resolve_plan(lv->p, input, want.items, want.count));
    TRY_RETURN(resolve_assignments(lv, m, &wide));
    TRY_RETURN(resolve_returning(lv, m, &wide));
    TRY_RETURN(resolve_conflict(lv, m, row));
    TRY_RETURN(resolve_checks(lv, m, row));
    m->locks_key = locks_key(m);
    m->key_slot = lv->key_slot;
    m->writer_slot = lv->writer_slot;
    n = node_new(lv->p, PLAN_MODIFY);
    n->left = input;
    n->rows = lv->q->returning_count > 0 ? input->rows : 0;
    n->startup = n->total = input->total + input->rows * COST_LOOKUP;
    n->modify = m;
    n->output_count = m->returning_count;
    n->outputs = m->returning;
    n->want_count = m->returning_count; /* the scans of a WITH query take their types from these */
    n->want = m->returning;
    n->raw_types = ARENA_ARRAY(lv->p->a, uint32_t, m->returning_count);
    for (size_t i = 0; i < m->returning_count; i++)
        n->raw_types[i] = m->returning[i]->type;
    *out = n;
    return STATUS_OK;
}
