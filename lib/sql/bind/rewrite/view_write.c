/* Writing through views. The statement's target is the table at the end of a chain of views, and
 * each view has its own entry for privilege checks. Names refer to the columns of the first view.
 * After the statement is bound, each view in turn is replaced with its base relation, and
 * contributes its WHERE. */
#include "sql/bind/rewrite/view_write.h"

#include "sql/bind/bind_internal.h"
#include "sql/bind/inheritance.h"
#include "sql/bind/rewrite/trigger.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/rule.h"

enum { CHAIN_DEPTH_MAX = 1000 };

struct view_step {
    const struct table_desc *view, *next; /* `next` is its base relation */
    struct query            *query;
    int16_t                 *columns; /* by position: the number in `next`; 0: computed */
    uint32_t                 role;    /* whose privileges apply to `next` */
    int                      entry, next_entry;
};

/* ---- updatable views ---- */

static int16_t plain_column(const struct query *q, size_t target)
{
    const struct expr *e = q->targets[target].expr;

    return e->kind == EXPR_COLUMN && !q->targets[target].hidden && e->column.column > 0
               ? e->column.column
               : 0;
}

static const char *clause_in_the_way(const struct query *q)
{
    if (q->distinct || q->distinct_on_count > 0)
        return "Views containing DISTINCT are not automatically updatable.";
    if (q->has_group)
        return "Views containing GROUP BY are not automatically updatable.";
    if (q->having != NULL)
        return "Views containing HAVING are not automatically updatable.";
    if (q->set_op != NULL)
        return "Views containing UNION, INTERSECT, or EXCEPT are not automatically updatable.";
    if (q->cte_count > 0)
        return "Views containing WITH are not automatically updatable.";
    if (q->limit != NULL || q->offset != NULL)
        return "Views containing LIMIT or OFFSET are not automatically updatable.";
    if (q->has_aggregates)
        return "Views that return aggregate functions are not automatically updatable.";
    if (q->table_count == 1 && q->tables[0]->table != NULL && q->tables[0]->function != NULL)
        return "Views containing TABLESAMPLE are not automatically updatable.";
    if (q->has_windows)
        return "Views that return window functions are not automatically updatable.";
    if (q->has_set_calls)
        return "Views that return set-returning functions are not automatically updatable.";
    return NULL;
}

const char *view_write_obstacle(const struct query *q, bool needs_column)
{
    if (clause_in_the_way(q) != NULL)
        return clause_in_the_way(q);
    if (q->table_count != 1 || q->tables[0]->table == NULL ||
        q->tables[0]->table->kind == RELATION_SEQUENCE ||
        relation_is_materialized(q->tables[0]->table))
        return "Views that do not select from a single table or view are not automatically "
               "updatable.";
    for (size_t i = 0; i < q->target_count; i++)
        needs_column &= plain_column(q, i) == 0;
    return needs_column ? "Views that have no updatable columns are not automatically updatable."
                        : NULL;
}

static status writable_at(struct binder b, const struct table_desc *t, struct writable *out);

static status writable_without_rules(struct binder b, const struct table_desc *t,
                                     struct writable *out)
{
    struct writable below;
    struct query   *q;

    out->deletes = out->inserts = out->updates =
        t->kind == RELATION_TABLE && !relation_is_materialized(t);
    out->columns = ARENA_ARRAY(b.a, bool, t->column_count + 1);
    memset(out->columns, out->inserts && t->virtual_table == NULL, t->column_count);
    if (t->view_text == NULL || relation_is_materialized(t) || ++b.view_depth > VIEW_DEPTH_MAX)
        return STATUS_OK;
    b.view = t;
    b.text = slice_cstr(t->view_text);
    b.old_name_count = 0;
    TRY_RETURN(bind_view_query(&b, &q));
    if (view_write_obstacle(q, false) != NULL)
        return STATUS_OK;
    TRY_RETURN(writable_at(b, q->tables[0]->table, &below));
    out->deletes = below.deletes;
    for (size_t i = 0; i < t->column_count; i++) {
        out->columns[i] = plain_column(q, i) != 0 && below.columns[plain_column(q, i) - 1];
        out->updates |= out->columns[i];
        out->inserts |=
            out->columns[i] || (plain_column(q, i) != 0 && below.inserts && !below.updates);
    }
    return STATUS_OK;
}

static status writable_at(struct binder b, const struct table_desc *t, struct writable *out)
{
    TRY_RETURN(writable_without_rules(b, t, out));
    out->inserts |= rules_replace(b.c, t, RULE_ON_INSERT);
    out->deletes |= rules_replace(b.c, t, RULE_ON_DELETE);
    if (rules_replace(b.c, t, RULE_ON_UPDATE)) {
        out->updates = true;
        memset(out->columns, true, t->column_count);
    }
    return STATUS_OK;
}

status relation_writable(struct sql_context *c, struct arena *a, const struct table_desc *t,
                         struct writable *out)
{
    return writable_at(
        (struct binder){.c = c, .a = a, .leaves_views = true, .takes_no_locks = true}, t, out);
}

/* ---- the chain ---- */

static const char *verb_of(enum query_kind kind)
{
    return kind == QUERY_INSERT   ? "insert into"
           : kind == QUERY_UPDATE ? "update"
           : kind == QUERY_MERGE  ? "merge into"
                                  : "delete from";
}

static status not_updatable(const struct scope *s, const struct table_desc *view,
                            const struct column_desc *column)
{
    return status_detail(
        status_new(ST_FEATURE_NOT_SUPPORTED, "cannot %s column \"%s\" of view \"%s\"",
                   verb_of(s->q->kind), column->name, view->name),
        "View columns that are not columns of their base relation are not updatable.");
}

static bool assigns_columns(const struct scope *s)
{
    return s->q->kind == QUERY_MERGE ? (s->merge_events & ~TRIGGER_DELETE) != 0
                                     : s->q->kind != QUERY_DELETE;
}

static status read_step(struct scope *s, const struct table_desc *view, struct view_step *out)
{
    struct sql_context *c = s->b->c;
    const char         *obstacle;
    struct query       *q;

    TRY_RETURN(expand_view(s, view, &q));
    obstacle = view_write_obstacle(q, assigns_columns(s));
    if (obstacle != NULL)
        return status_hint(status_detail(status_new(ST_WRONG_STATE, "cannot %s view \"%s\"",
                                                    verb_of(s->q->kind), view->name),
                                         "%s", obstacle),
                           "Write to the tables that the view reads instead.");
    *out = (struct view_step){.view = view, .query = q, .role = view_reader(view, c->user_oid)};
    out->columns = ARENA_ARRAY(s->b->a, int16_t, view->column_count + 1);
    for (size_t i = 0; i < view->column_count; i++) {
        out->columns[i] = plain_column(q, i);
        /* Each INSERT assigns a column that has a default. */
        if (s->q->kind == QUERY_INSERT && out->columns[i] == 0 &&
            view->columns[i].default_text != NULL)
            return not_updatable(s, view, &view->columns[i]);
    }
    return catalog_lock_by_oid(c->catalog, q->tables[0]->table->oid, TABLE_LOCK_WRITE, &out->next);
}

static bool deepen(struct expr **e, void *ctx);

static enum walk_step deepen_in_query(struct expr **e, int levels, void *deepest)
{
    int depth = 0;

    (void)deepen(e, &depth);
    *(int *)deepest = MAX(*(int *)deepest, depth + levels);
    return WALK_PAST;
}

/* Raise *ctx to the depth of the expression, its subqueries included. */
static bool deepen(struct expr **e, void *ctx)
{
    int depth = 0;

    if ((*e)->kind == EXPR_SUBQUERY)
        (void)walk_query((*e)->subquery.query, 1,
                         &(struct walker){.expr = deepen_in_query, .ctx = &depth});
    (void)expr_walk_children(*e, deepen, &depth);
    *(int *)ctx = MAX(*(int *)ctx, depth + 1);
    return true;
}

/* Each computed column replaces a leaf of the one above, so their depths add up. */
static status check_depth(const struct scope *s)
{
    int sum = 0;

    for (size_t i = 0; i < s->step_count; i++) {
        const struct query *q = s->steps[i].query;
        int                 deepest = 0;

        for (size_t k = 0; k < q->target_count; k++)
            (void)deepen(&q->targets[k].expr, &deepest);
        sum += deepest;
    }
    if (sum <= CHAIN_DEPTH_MAX)
        return STATUS_OK;
    return status_hint(
        status_new(ST_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded"),
        "The columns of the views are nested too deeply: write to the table instead.");
}

/* INSTEAD OF triggers handle all the actions of a MERGE, or none. */
static status merge_stops_at(const struct scope *s, const struct table_desc *view, bool *out)
{
    unsigned handled = 0;

    for (enum query_kind kind = QUERY_INSERT; kind <= QUERY_DELETE; kind++)
        handled |= triggers_take_over(view, kind) ? trigger_event_of(kind) & s->merge_events : 0;
    *out = handled != 0 || view->rule_count > 0; /* apply_rules() refuses the latter */
    if (handled == 0 || handled == s->merge_events)
        return STATUS_OK;
    return status_detail(
        status_new(ST_FEATURE_NOT_SUPPORTED, "cannot merge into view \"%s\"", view->name),
        "MERGE is not supported for views with INSTEAD OF triggers for some actions but not all.");
}

status view_chain_find(struct scope *s, const struct table_desc **t)
{
    size_t capacity = 0;

    if (s->q->kind == QUERY_MERGE && (*t)->view_text != NULL &&
        (relation_is_materialized(*t) || !dialect_has(s->b->c, SINCE_17_MERGE)))
        return status_detail(status_new(ST_FEATURE_NOT_SUPPORTED,
                                        "cannot execute MERGE on relation \"%s\"", (*t)->name),
                             "This operation is not supported for %s.",
                             relation_is_materialized(*t) ? "materialized views" : "views");
    if (relation_is_materialized(*t))
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot change materialized view \"%s\"",
                          (*t)->name);
    while ((*t)->view_text != NULL) {
        bool is_last = false;

        if (s->q->kind == QUERY_MERGE)
            TRY_RETURN(merge_stops_at(s, *t, &is_last));
        else
            is_last = rules_take_over(s, *t) || triggers_take_over(*t, s->q->kind);
        if (is_last)
            break;
        ARENA_GROW(s->b->a, s->steps, s->step_count, capacity);
        TRY_RETURN(read_step(s, *t, &s->steps[s->step_count]));
        *t = s->steps[s->step_count++].next;
        ASSERT(*t != NULL); /* expanding the view has locked it */
    }
    return check_depth(s);
}

static int add_entry(struct scope *s, const struct table_desc *t, const char *alias, uint32_t role)
{
    struct table_ref *ref = table_ref_of_relation(s->b, t, alias, false);

    ref->used_for_write = true;
    ref->role = role;
    return scope_add_table(s, ref);
}

bool view_chain_is_only(const struct scope *s)
{
    return s->steps[s->step_count - 1].query->tables[0]->is_only;
}

void view_chain_enter(struct scope *s)
{
    s->named_table = s->q->target_table;
    for (size_t i = s->step_count; i-- > 0;) {
        struct view_step *step = &s->steps[i];
        struct table_ref *next = s->q->tables[s->named_table];

        next->role = step->role;
        next->is_behind_view = true;
        step->next_entry = s->named_table;
        step->entry = s->named_table = add_entry(s, step->view, step->view->name, 0);
        s->q->tables[step->entry]->privileges = next->privileges;
    }
}

status target_column(struct scope *s, const struct column_desc **column, uint32_t privilege)
{
    table_ref_need(s->b->a, s->q->tables[s->named_table], (*column)->number, privilege);
    for (size_t i = 0; i < s->step_count; i++) {
        const struct view_step *step = &s->steps[i];
        int16_t                 number = step->columns[(*column)->number - 1];

        if (number == 0)
            return not_updatable(s, step->view, *column);
        *column = &step->next->columns[number - 1];
        table_ref_need(s->b->a, s->q->tables[step->next_entry], number, privilege);
    }
    return STATUS_OK;
}

/* The target's column for a column of the view at `step`; 0: it is computed. */
static int16_t column_of_target(const struct scope *s, size_t step, int16_t column)
{
    for (; step < s->step_count && column != 0; step++)
        column = s->steps[step].columns[column - 1];
    return column;
}

const char *view_chain_default(const struct scope *s, size_t step_count, int16_t column)
{
    for (size_t i = 0; i < step_count; i++) {
        const struct table_desc *view = s->steps[i].view;

        for (size_t k = 0; k < view->column_count; k++)
            if (view->columns[k].default_text != NULL &&
                column_of_target(s, i, view->columns[k].number) == column)
                return view->columns[k].default_text;
    }
    return NULL;
}

/* ---- mapping a view's columns to its base relation ---- */

static bool set_role(struct expr **child, void *role)
{
    if ((*child)->kind == EXPR_SUBQUERY)
        (*child)->subquery.query->role = *(uint32_t *)role;
    return expr_walk_children(*child, set_role, role);
}

/* A column of the view, or its WHERE for `column` 0, over entry `to`. It is bound for each use,
 * because no subquery may have two parents. */
static status part_of_view(struct scope *s, const struct view_step *step, int column, int to,
                           struct expr **out)
{
    uint32_t      role = step->role;
    struct query *q;

    TRY_RETURN(sql_maybe_yield(s->b->c));
    TRY_RETURN(expand_view(s, step->view, &q));
    *out = column == 0 ? q->where : q->targets[column - 1].expr;
    if (*out == NULL)
        return STATUS_OK;
    expr_move_to_table(*out, to);
    (void)set_role(out, &role);
    s->q->has_subqueries |= q->has_subqueries;
    return arena_check(s->b->a);
}

struct descent {
    struct scope           *s;
    const struct view_step *step;
    int                     from, to; /* entries */
    status                  st;
};

static status column_below(const struct descent *w, int column, struct expr **out)
{
    int16_t number = w->step->columns[column - 1];

    if (number == 0)
        return part_of_view(w->s, w->step, column, w->to, out);
    *out = scope_item_column(w->s, &(struct scope_item){.table = w->to}, number, 0, -1);
    return STATUS_OK;
}

static status row_below(const struct descent *w, uint32_t type, struct expr **out)
{
    struct expr *row = expr_new(w->s->b->a, EXPR_ROW, type, -1, -1);

    row->list.count = w->step->view->column_count;
    row->list.args = ARENA_ARRAY(w->s->b->a, struct expr *, row->list.count + 1);
    for (size_t i = 0; i < row->list.count; i++)
        TRY_RETURN(column_below(w, (int)i + 1, &row->list.args[i]));
    *out = row;
    return STATUS_OK;
}

static bool descend_column(struct expr **place, void *ctx)
{
    struct descent    *w = ctx;
    const struct expr *e = *place;
    struct expr       *below = NULL;

    if (e->column.table != w->from)
        return true;
    if (!e->is_implied)
        table_ref_read(w->s->b->a, w->s->q->tables[w->from], e->column.column);
    w->st = e->column.column == 0 ? row_below(w, e->type, &below)
                                  : column_below(w, e->column.column, &below);
    if (st_ok(w->st))
        *place = expr_shift_levels(w->s->b->a, below, e->column.levels_up);
    return st_ok(w->st);
}

status view_chain_expr(struct scope *s, struct expr **e)
{
    for (size_t i = 0; i < s->step_count; i++) {
        const struct view_step *step = &s->steps[i];
        struct descent w = {.s = s, .step = step, .from = step->entry, .to = step->next_entry};

        if (!expr_walk_columns(e, descend_column, &w))
            return w.st;
    }
    return STATUS_OK;
}

static bool read_below(struct expr **column, void *ctx)
{
    const struct descent *w = ctx;

    table_ref_read(w->s->b->a, w->s->q->tables[w->to], (*column)->column.column);
    return true;
}

/* Applies to the whole statement. Reading any column of a view reads all columns that its query
 * uses. */
static status descend(struct scope *s, const struct view_step *step, int from, int to)
{
    struct descent w = {.s = s, .step = step, .from = from, .to = to};

    if (!query_walk_columns(s->q, descend_column, &w))
        return w.st;
    if ((s->q->tables[from]->privileges & ACL_SELECT) != 0) {
        s->q->tables[to]->privileges |= ACL_SELECT;
        (void)query_walk_columns(step->query, read_below, &w);
    }
    return STATUS_OK;
}

/* ---- the views' conditions ---- */

static void add_to_where(struct query *q, struct expr *e)
{
    struct expr *both;

    if (q->where == NULL) {
        q->where = e;
        return;
    }
    both = expr_new(q->arena, EXPR_AND, OID_BOOL, -1, -1);
    both->list.args = ARENA_ARRAY(q->arena, struct expr *, 2);
    both->list.args[both->list.count++] = e;
    both->list.args[both->list.count++] = q->where;
    q->where = both;
}

/* Below a security barrier, every view hides rows from the views above it. MERGE needs the same,
 * because a hidden row must not match. */
static status add_filter(struct scope *s, const struct view_step *step, bool is_barrier)
{
    struct table_ref *target = s->q->tables[s->q->target_table];
    struct expr      *e;

    TRY_RETURN(part_of_view(s, step, 0, step->next_entry, &e));
    if (e == NULL)
        return STATUS_OK;
    if (!is_barrier) {
        add_to_where(s->q, e);
        return STATUS_OK;
    }
    if (target->barriers == NULL)
        target->barriers = ARENA_ARRAY(s->b->a, struct expr *, s->step_count);
    target->barriers[target->barrier_count++] = e;
    return STATUS_OK;
}

/* Inner views are checked first, as in PostgreSQL. */
static status add_check(struct scope *s, const struct view_step *step, enum row_check_kind kind)
{
    struct query    *q = s->q;
    struct row_check check = {.kind = kind, .name = step->view->name};

    TRY_RETURN(part_of_view(s, step, 0, step->next_entry, &check.condition));
    if (check.condition == NULL)
        return STATUS_OK;
    query_add_row_check(q, &check);
    memmove(q->row_checks + 1, q->row_checks, (q->row_check_count - 1) * sizeof check);
    q->row_checks[0] = check;
    return STATUS_OK;
}

static status descend_excluded(struct scope *s, const struct view_step *step, bool is_barrier)
{
    struct on_conflict *k = s->q->on_conflict;
    int                 from;

    if (k == NULL || k->action != CONFLICT_UPDATE)
        return STATUS_OK;
    if (is_barrier) /* the view may hide the conflicting row */
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "ON CONFLICT DO UPDATE on a view with security_barrier is not supported");
    from = k->excluded_table;
    k->excluded_table = add_entry(s, step->next, "excluded", step->role);
    s->q->tables[k->excluded_table]->alias_written = true;
    TRY_RETURN(descend(s, step, from, k->excluded_table));
    return add_check(s, step, ROW_CHECK_CONFLICT_VIEW);
}

status view_chain_leave(struct scope *s)
{
    bool is_barrier = false, cascades = false;

    for (size_t i = 0; i < s->step_count; i++) {
        const struct view_step *step = &s->steps[i];
        const char             *option = view_option(step->view, "check_option");

        is_barrier |= view_option_is_on(step->view, "security_barrier");
        TRY_RETURN(descend(s, step, step->entry, step->next_entry));
        TRY_RETURN(descend_excluded(s, step, is_barrier));
        if (s->q->kind != QUERY_INSERT)
            TRY_RETURN(add_filter(s, step, is_barrier || s->q->kind == QUERY_MERGE));
        if (s->q->kind != QUERY_DELETE && (cascades || option != NULL))
            TRY_RETURN(add_check(s, step, ROW_CHECK_VIEW));
        cascades |= option != NULL && strcmp(option, "cascaded") == 0;
    }
    return STATUS_OK;
}
