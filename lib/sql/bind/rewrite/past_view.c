#include "sql/bind/rewrite/past_view.h"

#include "sql/access/historical_access.h"
#include "sql/bind/bind_internal.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/named/routine.h"

enum { OID_GETPGUSERNAME = 710, OID_CURRENT_USER = 745, OID_SESSION_USER = 746 };

/* ---- whether the view limits this role ---- */

static bool reads_directly(const struct sql_context *c, const struct table_desc *t)
{
    const struct catalog_view *present = catalog_view_present(c->catalog);
    const struct table_desc   *today = catalog_peek_table(present, t->oid);

    return today != NULL && access_has_relation(c->catalog, c->user_oid, t, ACL_SELECT) &&
           access_has(c->catalog, c->user_oid, ACL_ON_SCHEMA, t->schema_oid, ACL_USAGE) &&
           !policies_apply(present, c->user_oid, today) &&
           !access_policies_applied(c->catalog, c->user_oid, c->user_oid, t);
}

static enum walk_step stop_at_hidden_table(struct query *q, UNUSED int depth, void *context)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->table != NULL && !reads_directly(context, q->tables[i]->table))
            return WALK_STOP;
    return WALK_INTO;
}

/* A view hides nothing from a role that could run its query at both times. */
static bool limits_role(struct sql_context *c, const struct table_ref *view,
                        const struct table_desc *today)
{
    const struct table_desc *then = view->table;

    if (then->oid < OID_FIRST_USER || access_is_superuser(c->catalog, c->user_oid))
        return false;
    if (access_had_role(c->catalog, c->user_oid, view_reader(then, c->user_oid)) &&
        access_has_role(c->catalog, c->user_oid, view_reader(today, c->user_oid)))
        return false;
    return !walk_query(view->query, 0, &(struct walker){.query = stop_at_hidden_table, .ctx = c});
}

/* ---- what the definition depends on ---- */

static bool has_same_definition(const struct table_desc *then, const struct table_desc *today)
{
    bool same =
        strcmp(then->view_text, today->view_text) == 0 && then->source_count == today->source_count;

    for (size_t i = 0; same && i < then->source_count; i++)
        same = then->sources[i].oid == today->sources[i].oid;
    return same;
}

struct search {
    const struct sql_context *c;
    uint32_t                  role_then, role; /* with which the view reads */
    bool                      has_other_role;  /* a view below it reads with another */
    bool                      only_reader;     /* look only for a dependence on the reader */
};

static bool knows_reader(const struct catalog_view *past, const struct function *fn)
{
    const effect_set privileges = EFFECT_CATALOG | EFFECT_SETTINGS;

    if (fn->user != NULL)
        return fn->volatility != VOLATILITY_IMMUTABLE ||
               catalog_routine_version(past, fn->oid) !=
                   catalog_routine_version(catalog_view_present(past), fn->oid);
    return fn->oid == OID_CURRENT_USER || fn->oid == OID_SESSION_USER ||
           fn->oid == OID_GETPGUSERNAME || (fn->effects & privileges) == privileges ||
           (fn->effects & (EFFECT_ANY_SETTING | EFFECT_SESSION | EFFECT_TABLES)) != 0;
}

/* Settings such as the time zone hide nothing, because the reader chooses them at both times. */
static enum walk_step stop_at_varying_expr(struct expr **e, UNUSED int depth, void *search)
{
    const struct search   *s = search;
    const struct function *fn = expr_function(*e);

    if (fn != NULL && knows_reader(s->c->catalog, fn))
        return WALK_STOP;
    for (size_t i = 0; (*e)->kind == EXPR_ROW_COMPARE && i < (*e)->row_compare.count; i++)
        if (knows_reader(s->c->catalog, (*e)->row_compare.ops[i]->fn))
            return WALK_STOP;
    if (s->only_reader)
        return WALK_INTO;
    return (*e)->kind == EXPR_SUBQUERY ||
                   (fn != NULL && (fn->effects & EFFECTS_IMPURE & ~EFFECT_SETTINGS) != 0)
               ? WALK_STOP
               : WALK_INTO;
}

/* Policies and system views know their reader too. */
static bool relation_varies(struct search *s, const struct table_desc *then)
{
    struct catalog_view       *past = s->c->catalog;
    const struct catalog_view *present = catalog_view_present(past);
    const struct table_desc   *found = catalog_peek_table(present, then->oid);
    const struct table_desc   *today = found != NULL ? found : then;

    if (then->virtual_table != NULL)
        return true;
    if (then->kind == RELATION_VIEW) {
        s->has_other_role |=
            view_reader(then, 0) != s->role_then || view_reader(today, 0) != s->role;
        return !s->only_reader && !has_same_definition(then, today);
    }
    if (s->has_other_role)
        return then->row_security || today->row_security;
    return access_policies_applied(past, s->c->user_oid, s->role_then, then) ||
           policies_apply(present, s->role, today);
}

static enum walk_step stop_at_varying_relation(struct query *q, UNUSED int depth, void *search)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->table != NULL && relation_varies(search, q->tables[i]->table))
            return WALK_STOP;
    return WALK_INTO;
}

/* The tables in FROM clauses are data. Whether the same data may give another result today. */
static bool query_varies(struct search s, struct query *q)
{
    return !walk_query(q, 0, &(struct walker){stop_at_varying_expr, stop_at_varying_relation, &s});
}

static bool expr_varies(struct search s, struct expr **e)
{
    return !walk_expr(e, 0, &(struct walker){stop_at_varying_expr, stop_at_varying_relation, &s});
}

static enum walk_step stop_at_mutable(struct expr **e, UNUSED int depth, UNUSED void *ctx)
{
    const struct function *fn = expr_function(*e);

    return fn != NULL && fn->volatility != VOLATILITY_IMMUTABLE ? WALK_STOP : WALK_INTO;
}

static enum walk_step stop_at_subquery(struct expr **e, UNUSED int depth, UNUSED void *ctx)
{
    return (*e)->kind == EXPR_SUBQUERY ? WALK_STOP : WALK_INTO;
}

/* Whether a row that the WHERE clause of `q` sees may combine rows of several tables. */
static bool has_join(const struct query *q)
{
    while (q->table_count == 1 && q->tables[0]->query != NULL) {
        q = q->tables[0]->query;
        for (size_t i = 0; i < q->target_count; i++)
            if (!walk_expr(&q->targets[i].expr, 0, &(struct walker){.expr = stop_at_subquery}))
                return true;
        if (q->set_op != NULL || q->cte_count > 0)
            return true;
    }
    return q->table_count > 1;
}

/* Whether a stricter WHERE clause only removes rows from the result. Under LIMIT or an aggregate,
 * it gives rows that neither clause alone would give. */
static bool maps_rows(const struct query *q)
{
    return q->set_op == NULL && q->cte_count == 0 && !q->has_aggregates && !q->has_group &&
           q->having == NULL && !q->has_windows && q->distinct_on_count == 0 && q->limit == NULL &&
           q->offset == NULL;
}

static bool only_filters(const struct query *q)
{
    return q->table_count == 1 && q->tables[0]->table != NULL && q->tables[0]->function == NULL &&
           maps_rows(q);
}

/* Only two parts of a view can be evaluated for both times: its own WHERE clause, and its single
 * relation, which is examined in its turn. NULL: nothing else varies. */
static const char *find_obstacle(struct search s, struct query *q)
{
    struct query rest = *q;

    if (!maps_rows(q))
        return query_varies(s, q) ? "It does more than filter rows, and depends on its reader, the "
                                    "clock, a subquery, a policy or a replaced view."
                                  : NULL;
    rest.where = NULL;
    if (only_filters(q))
        rest.table_count = 0;
    if (query_varies(s, &rest))
        return "Outside its WHERE clause, it depends on its reader, the clock, a subquery, a "
               "policy or a replaced view.";
    if (!has_join(q))
        return NULL;
    /* In a join, a table that says who may see a row cannot be told from the data. */
    s.only_reader = true;
    return expr_varies(s, &q->where) ? "It has a join, and depends on its reader." : NULL;
}

/* ---- the definition of today ---- */

static bool differs_only_in_where(const struct query *then, const struct query *today)
{
    bool same = only_filters(then) && only_filters(today) &&
                then->tables[0]->table->oid == today->tables[0]->table->oid &&
                then->tables[0]->is_only == today->tables[0]->is_only &&
                then->distinct == today->distinct;

    for (size_t i = 0; same && i < then->target_count && !then->targets[i].hidden; i++)
        same = i < today->target_count && expr_equal(then->targets[i].expr, today->targets[i].expr);
    return same;
}

struct fitting {
    const struct catalog_view *past;
    const struct query        *then, *today;
};

static bool had_column(struct expr **e, void *fitting)
{
    const struct fitting   *f = fitting;
    const struct table_ref *then = f->then->tables[(*e)->column.table];
    const struct table_ref *today = f->today->tables[(*e)->column.table];
    int                     column = (*e)->column.column;

    if (column < 0)
        return true;
    if (then->table == NULL || today->table == NULL)
        return column > 0 && (size_t)column <= then->column_count &&
               then->column_types[column - 1] == today->column_types[column - 1];
    status st = access_check_policy_column(f->past, catalog_view_present(f->past), then->table,
                                           today->table, column);
    bool   had = st_ok(st);

    st_clear(st);
    return had;
}

static status bind_today(struct sql_context *c, struct arena *a, const struct table_desc *view,
                         struct query **out)
{
    struct catalog_view *past = c->catalog;
    struct txn          *txn = c->txn;
    struct binder        b = {.c = c, .a = a, .text = slice_cstr(view->view_text), .view = view};
    status               st;

    c->catalog = catalog_view_present(past);
    c->txn = catalog_view_txn(c->catalog);
    st = bind_view_query(&b, out);
    c->catalog = past;
    c->txn = txn;
    return status_wrap(st, "view \"%s\"", view->name);
}

static status refuse(const struct table_desc *view, const char *why)
{
    status st = status_new(ST_INSUFFICIENT_PRIVILEGE,
                           "permission denied for the history of view %s", view->name);

    return status_hint(status_detail(st, "%s", why),
                       "The view's owner may read it, and so may a role that can read its tables.");
}

status past_view_examine(struct sql_context *c, struct arena *a, const struct table_ref *view,
                         bool *is_filter, struct query **today)
{
    const struct table_desc *then = view->table;
    const struct table_desc *now = catalog_peek_table(catalog_view_present(c->catalog), then->oid);
    const struct table_desc *last = now != NULL ? now : then;
    struct query            *q = view->query;
    bool                     is_same = has_same_definition(then, last);
    struct search            s = {.c = c,
                                  .role_then = view_reader(then, c->user_oid),
                                  .role = view_reader(last, c->user_oid)};
    const char              *obstacle;

    *is_filter = false;
    *today = NULL;
    if (!limits_role(c, view, last))
        return STATUS_OK;
    obstacle = find_obstacle(s, q);
    if (obstacle != NULL)
        return refuse(then, obstacle);
    *is_filter =
        !is_same ||
        (maps_rows(q) && (expr_varies(s, &q->where) ||
                          !walk_expr(&q->where, 0, &(struct walker){.expr = stop_at_mutable})));
    if (!*is_filter || now == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_today(c, a, now, today));
    if (!is_same && !differs_only_in_where(q, *today))
        return refuse(then, "More than the WHERE clause on a single table has changed since.");
    ASSERT(q->table_count == (*today)->table_count);
    if (!expr_walk_columns(&(*today)->where, had_column, &(struct fitting){c->catalog, q, *today}))
        return refuse(then, "Its WHERE clause uses a column that was missing then, or had another "
                            "type.");
    return STATUS_OK;
}
