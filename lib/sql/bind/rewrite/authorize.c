/* One walk over a bound statement. On entering a query it lists the relations. The query's
 * expressions show which columns are read. On leaving, it adds the policies, and walks their
 * subqueries in turn.
 *
 * In a historical query, a row must pass the policies and the views' conditions of two times. Those
 * of *then* read only historical data and privileges. Those of *today* read only current ones. */
#include "sql/bind/rewrite/authorize.h"

#include "sql/access/historical_access.h"
#include "sql/bind/bind_internal.h"
#include "sql/bind/rewrite/past_view.h"
#include "sql/bind/rewrite/policy.h"
#include "sql/bind/system_column.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/temporary.h"

struct listed {
    struct table_ref *ref; /* NULL: it needs no privilege */
    uint32_t          role_today;
    bool              is_past, is_only_then, is_in_view;
};

struct authorizer {
    struct sql_context      *c;
    struct arena            *a;
    struct query_access     *access;
    struct catalog_view     *present; /* the current catalog */
    struct catalog_view     *past;    /* the context's view if that is historical; else NULL */
    /* The relation whose conditions of then or of today are being walked; else NULL. */
    const struct table_desc *filtered;
    struct listed           *refs; /* parallel to access->relations */
    size_t                   capacity, ref_capacity;
    uint32_t                *functions;
    size_t                   function_count, function_capacity;
    status                   st;
};

/* One level of query nesting. */
struct frame {
    struct authorizer  *z;
    const struct frame *outer;
    struct query       *q;
    uint32_t            role;
    uint32_t            policy_of; /* the query is a clause of a policy of this table; 0: not */
    bool                is_unread; /* in a WITH query that nothing reads: it needs no privilege */
    bool                is_in_view;
    bool                is_past;
    bool                is_only_then; /* in a condition of then; `is_past` is set too */
    uint32_t            role_today;   /* `role`, unless a historical view now has another owner */
    /* If the query is a clause of a current policy: the historical table that it filters. Else
     * NULL. */
    const struct table_desc *then;
};

static bool authorize_query(struct frame *f);
static bool authorize_past_view(struct frame *f, const struct table_ref *view);
static void note_refusal(struct authorizer *z, status st);

/* ---- required privileges ---- */

static bool note_column(const struct frame *f, const struct expr *e)
{
    struct table_ref *t;

    for (int up = e->column.levels_up; up > 0; up--)
        f = f->outer;
    t = f->q->tables[e->column.table];
    if (t->table != NULL && e->column.column >= 0 && !e->is_implied)
        table_ref_read(f->z->a, t, e->column.column);
    if (f->then != NULL && e->column.column >= 0)
        f->z->st = access_check_policy_column(f->z->past, f->z->present, f->then, t->table,
                                              e->column.column);
    return st_ok(f->z->st);
}

/* The planner takes collations and record fields from the historical catalog. */
static bool check_value(const struct frame *f, const struct expr *e)
{
    struct authorizer *z = f->z;

    if (z->filtered != NULL && !f->is_past)
        z->st = access_check_policy_value(z->past, z->present, z->filtered, e->type, e->collation);
    return st_ok(z->st);
}

static void note_function(struct authorizer *z, const struct function *fn)
{
    if (fn->oid == 0) /* it implements syntax, such as GROUPING(), and has no privileges */
        return;
    for (size_t i = 0; i < z->function_count; i++)
        if (z->functions[i] == fn->oid)
            return;
    ARENA_GROW(z->a, z->functions, z->function_count, z->function_capacity);
    z->functions[z->function_count++] = fn->oid;
}

static bool is_unread_cte(const struct query *q, const struct query *inner)
{
    for (size_t i = 0; i < q->cte_count; i++)
        if (q->ctes[i].query == inner)
            return q->ctes[i].ref_count == 0 && !query_writes(inner);
    return false;
}

/* The current descriptor, whose owner, options and policies apply. NULL: it has been dropped. */
static const struct table_desc *of_today(const struct frame *f, const struct table_desc *t)
{
    return f->is_past && !f->is_only_then ? catalog_peek_table(f->z->present, t->oid) : t;
}

static uint32_t role_for(const struct frame *f, const struct table_ref *t)
{
    return t->role != 0 ? t->role : f->role;
}

static uint32_t role_today_for(const struct frame *f, const struct table_ref *t)
{
    return t->role != 0 ? t->role : f->role_today;
}

static bool has_key_beyond(struct arena *a, const struct table_desc *child,
                           const struct table_desc *parent)
{
    const struct index_desc *key = &child->indexes[0];
    const int16_t           *in_parent = hierarchy_column_map(a, child, parent);

    for (size_t i = 0; i < key->part_count; i++)
        if (key->parts[i].column > 0 && in_parent[key->parts[i].column - 1] == 0)
            return true;
    return false;
}

static bool had_policies(const struct frame *f, const struct table_ref *t,
                         const struct table_desc *then)
{
    return f->is_past &&
           access_policies_applied(f->z->past, f->z->c->user_oid, role_for(f, t), then);
}

/* A ctid reveals its row's key. A child table's key may have columns that the parent lacks. */
static bool note_ctid(const struct frame *f, const struct expr *key)
{
    struct authorizer      *z = f->z;
    const struct table_ref *t;
    struct table_list       all;

    for (int up = key->column.levels_up; up > 0; up--)
        f = f->outer;
    t = f->q->tables[key->column.table];
    if (!t->has_members || table_is_partitioned(t->table) || f->is_unread)
        return true;
    z->st = hierarchy_lock_all(z->c->catalog, z->a, t->table, TABLE_LOCK_READ, &all);
    for (size_t i = 1; st_ok(z->st) && i < all.count; i++) {
        const struct table_desc *today = of_today(f, all.items[i]);
        const struct table_desc *child = today != NULL ? today : all.items[i];
        uint32_t                 role = role_today_for(f, t);

        if (has_key_beyond(z->a, all.items[i], t->table) &&
            (!access_has_relation(z->present, role, child, ACL_SELECT) ||
             policies_apply(z->present, role, child) || had_policies(f, t, all.items[i]) ||
             (f->is_past &&
              !access_has_relation(z->past, role_for(f, t), all.items[i], ACL_SELECT))))
            note_refusal(z,
                         status_new(ST_INSUFFICIENT_PRIVILEGE,
                                    "permission denied for the key of table %s, which ctid shows",
                                    child->name));
    }
    return st_ok(z->st);
}

static bool is_ctid(const struct expr *e)
{
    const char *name = system_column_name(e);

    return name != NULL && strcmp(name, "ctid") == 0 && e->call.args[0]->kind == EXPR_COLUMN;
}

static bool visit_inner(struct query *q, struct table_ref *t, void *ctx)
{
    const struct frame *f = ctx;
    struct sql_context *c = f->z->c;
    struct frame inner = {.z = f->z, .outer = f, .q = q, .role = q->role != 0 ? q->role : f->role};

    inner.is_unread = f->is_unread || is_unread_cte(f->q, q);
    inner.role_today = q->role != 0 ? q->role : f->role_today;
    inner.is_past = f->is_past;
    inner.is_only_then = f->is_only_then;
    inner.is_in_view = f->is_in_view;
    if (t != NULL && t->table != NULL) {
        const struct table_desc *today = of_today(f, t->table);

        if (today == NULL)
            today = t->table;
        inner.role = view_reader(t->table, c->user_oid);
        inner.role_today = view_reader(today, c->user_oid);
        inner.is_in_view = true;
        t->is_barrier = view_option_is_on(t->table, "security_barrier") ||
                        view_option_is_on(today, "security_barrier");
        t->has_secrets =
            t->is_barrier && !access_has_role(c->catalog, c->user_oid, today->owner_oid);
        if (f->is_past && !f->is_only_then && !inner.is_unread)
            return authorize_past_view(&inner, t);
    }
    return authorize_query(&inner);
}

static bool visit_child(struct expr **child, void *ctx)
{
    const struct frame    *f = ctx;
    struct expr           *e = *child;
    const struct function *fn = expr_function(e);

    if ((e->kind == EXPR_COLUMN && !note_column(f, e)) || !check_value(f, e))
        return false;
    if (is_ctid(e) && !note_ctid(f, e->call.args[0]))
        return false;
    if (fn != NULL && fn->user != NULL && f->z->filtered != NULL) {
        f->z->st = status_new(ST_FEATURE_NOT_SUPPORTED,
                              "cannot read the history of %s \"%s\", because its %s calls "
                              "function %s",
                              relation_noun(f->z->filtered), f->z->filtered->name,
                              f->z->filtered->kind == RELATION_VIEW ? "condition" : "policy",
                              fn->user->name);
        return false;
    }
    if (fn != NULL && !f->is_unread)
        note_function(f->z, fn);
    if (e->kind == EXPR_SUBQUERY && !visit_inner(e->subquery.query, NULL, ctx))
        return false;
    return expr_walk_children(e, visit_child, ctx);
}

static bool visit_clause(struct expr **e, int levels, void *ctx)
{
    (void)levels;
    mem_account_yield(arena_account(((const struct frame *)ctx)->z->a));
    return visit_child(e, ctx);
}

/* The row that ON CONFLICT proposes needs SELECT on the columns that are read, and no policy. */
static bool is_excluded(const struct query *q, size_t table)
{
    return q->on_conflict != NULL && q->on_conflict->excluded_table == (int)table;
}

static bool has_policies(const struct frame *f, size_t table)
{
    const struct table_ref  *t = f->q->tables[table];
    const struct table_desc *today = of_today(f, t->table);

    return today != NULL && !f->is_only_then &&
           policies_apply(f->z->present, role_today_for(f, t), today);
}

static void note_time(const struct frame *f, struct table_ref *t, struct relation_access *r)
{
    if (f->is_past) {
        if (t->table->kind == RELATION_TABLE && t->table->virtual_table == NULL)
            r->past_storage_id = t->table->storage_id;
        return;
    }
    struct table_desc *copy = ARENA_NEW(f->z->a, struct table_desc);

    *copy = *t->table;
    t->table = r->present = copy;
}

static status check_past_query(const struct query *q)
{
    if (query_writes(q) || q->lock_count > 0)
        return status_new(ST_READ_ONLY_TRANSACTION, "cannot %s rows in a historical read",
                          query_writes(q) ? "write" : "lock");
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->table != NULL && q->tables[i]->table->is_temporary)
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "cannot read the history of temporary %s \"%s\"",
                              relation_noun(q->tables[i]->table), q->tables[i]->table->name);
    return STATUS_OK;
}

static void list_relation(const struct frame *f, size_t table)
{
    struct authorizer   *z = f->z;
    struct query_access *access = z->access;
    struct table_ref    *t = f->q->tables[table];

    if (!t->used_for_write)
        t->privileges |= ACL_SELECT;
    access->writes |= t->used_for_write;
    ARENA_GROW(z->a, access->relations, access->count, z->capacity);
    ARENA_GROW(z->a, z->refs, access->count, z->ref_capacity);
    z->refs[access->count] = (struct listed){.ref = f->is_unread ? NULL : t,
                                             .role_today = role_today_for(f, t),
                                             .is_past = f->is_past,
                                             .is_only_then = f->is_only_then,
                                             .is_in_view = f->is_in_view};
    access->relations[access->count++] =
        (struct relation_access){.oid = t->table->oid,
                                 .schema_oid = t->table->schema_oid,
                                 .kind = t->table->kind,
                                 .name = arena_strdup(z->a, t->table->name),
                                 .role = role_for(f, t),
                                 .is_written = t->used_for_write};
    if (access->reads_past)
        note_time(f, t, &access->relations[access->count - 1]);
}

/* ---- the two times of a historical query ---- */

/* What enter_time() has changed. */
struct time_switch {
    struct catalog_view     *view;
    struct txn              *txn;
    const struct table_desc *filtered;
    bool                     ignored_present;
};

/* Turn a historical frame into that of a condition of `filtered`, and switch the context to the
 * condition's time. The caller calls leave_time(). */
static struct time_switch enter_time(struct frame *f, enum condition_time time,
                                     const struct table_desc *filtered)
{
    struct authorizer *z = f->z;
    struct time_switch before = {z->c->catalog, z->c->txn, z->filtered,
                                 catalog_view_ignore_present(z->past, time == CONDITION_THEN)};

    ASSERT(f->is_past);
    z->filtered = filtered;
    if (time == CONDITION_THEN) {
        f->is_only_then = true;
        f->role_today = f->role;
        return before;
    }
    f->is_past = false;
    f->role = f->role_today;
    z->c->catalog = z->present;
    z->c->txn = catalog_view_txn(z->present);
    return before;
}

static void leave_time(struct authorizer *z, struct time_switch before)
{
    z->c->catalog = before.view;
    z->c->txn = before.txn;
    z->filtered = before.filtered;
    (void)catalog_view_ignore_present(z->past, before.ignored_present);
}

/* NULL stands for true. */
static struct expr *both(struct arena *a, struct expr *first, struct expr *second)
{
    struct expr *e = expr_new(a, EXPR_AND, OID_BOOL, -1, -1);

    e->list.args = ARENA_ARRAY(a, struct expr *, 2);
    e->list.args[0] = first;
    e->list.args[1] = second;
    for (; e->list.count < 2; e->list.count++)
        if (e->list.args[e->list.count] == NULL)
            e->list.args[e->list.count] = expr_const(a, OID_BOOL, (datum){.b = true}, -1);
    return e;
}

static struct expr *mark_time(struct arena *a, struct expr *condition, enum condition_time time)
{
    struct expr *e = both(a, condition, NULL);

    e->location = time;
    return e;
}

/* `f` is a copy of the frame of the view's query. */
static bool authorize_where(struct frame f, struct expr **where, enum condition_time time,
                            const struct table_desc *view)
{
    struct time_switch before = enter_time(&f, time, view);
    bool               is_ok = *where == NULL || visit_child(where, &f);

    leave_time(f.z, before);
    *where = mark_time(f.z->a, *where, time);
    return is_ok;
}

/* `f` is the frame of the view's query. */
static bool authorize_past_view(struct frame *f, const struct table_ref *view)
{
    struct authorizer *z = f->z;
    struct expr       *then = f->q->where;
    struct frame       today = *f;
    bool               is_filter;

    z->st = past_view_examine(z->c, z->a, view, &is_filter, &today.q);
    if (!st_ok(z->st) || !is_filter)
        return st_ok(z->st) && authorize_query(f);
    f->q->where = NULL;
    if (!authorize_query(f) || !authorize_where(*f, &then, CONDITION_THEN, view->table))
        return false;
    f->q->where = then;
    if (today.q == NULL)
        return true;
    if (!authorize_where(today, &today.q->where, CONDITION_TODAY, view->table))
        return false;
    f->q->where = both(z->a, then, today.q->where);
    f->q->has_subqueries |= today.q->has_subqueries;
    return true;
}

/* ---- policies ---- */

static bool is_in_policy_of(const struct frame *f, const struct table_desc *t)
{
    while (f != NULL && f->policy_of != t->oid)
        f = f->outer;
    return f != NULL;
}

/* A policy clause needs no privileges on its own table. It reads other relations with the
 * privileges of the role that the policy restricts. */
static status authorize_clause(struct query *clause, void *ctx)
{
    const struct frame      *f = ctx;
    const struct table_desc *t = clause->tables[0]->table;
    struct frame             own = *f;
    status                   st;

    if (clause->has_subqueries && is_in_policy_of(f, t))
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "infinite recursion detected in policy for relation \"%s\"", t->name);
    own.outer = f;
    own.q = clause;
    own.policy_of = t->oid;
    (void)visit_child(&clause->where, &own);
    st = f->z->st;
    f->z->st = STATUS_OK;
    return st;
}

static status refuse_filtering(const struct frame *f, const struct table_desc *t)
{
    status st = status_new(ST_INSUFFICIENT_PRIVILEGE,
                           "query would be affected by row-level security policy for table \"%s\"",
                           t->name);

    if (!access_has_role(f->z->c->catalog, f->role, t->owner_oid))
        return st;
    return status_hint(st, "To disable the policy for the table's owner, use ALTER TABLE NO FORCE "
                           "ROW LEVEL SECURITY.");
}

/* `f` is a frame for the clauses, with the role that the policies of `t` restrict. */
static status add_policies_of(struct frame *f, size_t table, const struct table_desc *t)
{
    if (!f->z->c->settings.row_security)
        return refuse_filtering(f, t);
    return policies_add(&(struct policy_use){.c = f->z->c,
                                             .a = f->z->a,
                                             .q = f->q,
                                             .table = (int)table,
                                             .desc = t,
                                             .role = f->role,
                                             .is_in_own_policy = is_in_policy_of(f, t),
                                             .authorize = authorize_clause,
                                             .ctx = f});
}

/* `f` is a copy. The filter of today may fail with a value in its message, so it becomes a barrier,
 * which sees only the rows that the filter of then has passed. */
static status add_past_policies(struct frame f, size_t table, enum condition_time time)
{
    struct table_ref        *t = f.q->tables[table];
    const struct table_desc *desc = time == CONDITION_THEN ? t->table : of_today(&f, t->table);
    struct expr             *first = t->visible;
    struct time_switch       before = enter_time(&f, time, desc);
    status                   st;

    f.then = time == CONDITION_TODAY ? t->table : NULL;
    st = add_policies_of(&f, table, desc);
    leave_time(f.z, before);
    TRY_RETURN(st);
    t->visible = mark_time(f.z->a, t->visible, time);
    if (first == NULL)
        return STATUS_OK;
    ASSERT(t->barrier_count == 0); /* the query does not write */
    t->barriers = ARENA_NEW(f.z->a, struct expr *);
    t->barriers[t->barrier_count++] = t->visible;
    t->visible = first;
    return STATUS_OK;
}

static status add_policies(const struct frame *f, size_t table)
{
    const struct table_ref *t = f->q->tables[table];
    struct frame            own = *f;

    own.role = role_for(f, t);
    own.role_today = role_today_for(f, t);
    if (had_policies(f, t, t->table))
        TRY_RETURN(add_past_policies(own, table, CONDITION_THEN));
    if (!has_policies(f, table))
        return STATUS_OK;
    return f->is_past ? add_past_policies(own, table, CONDITION_TODAY)
                      : add_policies_of(&own, table, t->table);
}

/* False: f->z->st is the error. */
static bool authorize_query(struct frame *f)
{
    struct authorizer *z = f->z;

    z->st = sql_check_stack(z->c);
    if (st_ok(z->st) && f->is_past)
        z->st = check_past_query(f->q);
    if (!st_ok(z->st))
        return false;
    for (size_t i = 0; i < f->q->table_count; i++)
        if (f->q->tables[i]->table != NULL)
            list_relation(f, i);
    if (!query_walk_level(f->q, visit_clause, visit_inner, f))
        return false;
    for (size_t i = 0; i < f->q->table_count && st_ok(z->st); i++)
        if (f->q->tables[i]->table != NULL && !is_excluded(f->q, i))
            z->st = add_policies(f, i);
    return st_ok(z->st);
}

/* ---- checking privileges ---- */

/* Takes ownership of `st`. */
static void note_refusal(struct authorizer *z, status st)
{
    if (z->access->refusal == NULL && !st_ok(st)) {
        z->access->refusal = arena_strdup(z->a, status_message(st));
        z->access->refusal_code = status_code(st);
    }
    st_clear(st);
}

static status check_privileges(const struct authorizer *z, uint32_t role, const struct listed *l)
{
    const struct table_ref *t = l->ref;

    if (l->is_past) {
        const struct historical_reader r = {.user = z->c->user_oid,
                                            .role_then = role,
                                            .role = l->role_today,
                                            .columns = t->column_privileges,
                                            .is_named = !l->is_in_view,
                                            .is_only_then = l->is_only_then};

        TRY_RETURN(access_check_historical_read(z->past, t->table, &r));
        return t->has_members ? access_check_former_children(z->past, z->a, t->table, &r)
                              : STATUS_OK;
    }
    for (uint32_t left = t->privileges; left != 0; left &= left - 1)
        if (!access_has_columns(z->present, role, t->table, t->column_privileges, left & -left))
            return access_denied(t->table);
    return STATUS_OK;
}

static status judge_relation(struct authorizer *z, struct relation_access *r,
                             const struct listed *l)
{
    const struct table_ref *t = l->ref;
    status                  st = check_privileges(z, r->role, l);

    r->privileges = t->privileges;
    r->is_refused = status_code(st) == ST_INSUFFICIENT_PRIVILEGE;
    if (!r->is_refused)
        TRY_RETURN(st);
    note_refusal(z, st);
    note_refusal(z, catalog_refuse_other_temp(z->present, t->table));
    if (relation_is_materialized(t->table) && (r->privileges & ACL_UPDATE) != 0)
        note_refusal(z, status_new(ST_WRONG_OBJECT_TYPE,
                                   "cannot lock rows in materialized view \"%s\"", r->name));
    if (t->table->is_unpopulated && relation_is_materialized(t->table))
        note_refusal(z, status_new(ST_WRONG_STATE,
                                   "materialized view \"%s\" has not been populated", r->name));
    return STATUS_OK;
}

status query_authorize(struct sql_context *c, struct arena *a, struct query *q)
{
    struct authorizer z = {.c = c, .a = a, .access = ARENA_NEW(a, struct query_access)};
    struct frame      top = {.z = &z, .q = q, .role = c->user_oid, .role_today = c->user_oid};

    ASSERT(q->access == NULL);
    top.is_past = z.access->reads_past = catalog_view_is_historical(c->catalog);
    z.present = top.is_past ? catalog_view_present(c->catalog) : c->catalog;
    z.past = top.is_past ? c->catalog : NULL;
    top.is_only_then = z.present == z.past;
    if (!authorize_query(&top))
        return z.st;
    for (size_t i = 0; i < z.access->count; i++)
        if (z.refs[i].ref != NULL)
            TRY_RETURN(judge_relation(&z, &z.access->relations[i], &z.refs[i]));
    /* Functions run as the statement's role, even inside a view. */
    for (size_t i = 0; i < z.function_count; i++) {
        status st = access_check_function(c->catalog, c->user_oid, z.functions[i]);

        if (status_code(st) == ST_INSUFFICIENT_PRIVILEGE)
            note_refusal(&z, st);
        else
            TRY_RETURN(st);
    }
    q->access = z.access;
    return arena_check(a);
}

status query_refusal(const struct query *q)
{
    if (q->access == NULL || q->access->refusal == NULL)
        return STATUS_OK;
    return status_new(q->access->refusal_code, "%s", q->access->refusal);
}
