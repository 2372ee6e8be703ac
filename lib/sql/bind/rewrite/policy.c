/* Which policies filter rows and which raise an error: the table "Policies Applied by Command Type"
 * of PostgreSQL's CREATE POLICY. */
#include "sql/bind/rewrite/policy.h"

#include "sql/access/access.h"
#include "sql/bind/bind_internal.h"

/* ---- one clause ---- */

status bind_policy_node(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                        const char *text, const struct table_desc *t, struct query **out)
{
    struct binder b = {.c = c, .a = a, .text = slice_cstr(text), .leaves_views = true};
    struct scope *s = scope_new(&b, NULL, QUERY_SELECT);

    s->q->from = ARENA_NEW(a, struct from_node);
    s->q->from->kind = FROM_TABLE;
    s->q->from->table = scope_add_table(s, table_ref_of_relation(&b, t, t->name, false));
    TRY_RETURN(scope_add_item(s, s->q->from->table));
    TRY_RETURN(bind_where(s, node, CLAUSE_POLICY, &s->q->where));
    TRY_RETURN(check_collations(s));
    *out = s->q;
    return arena_check(a);
}

static status bind_stored(struct sql_context *c, struct arena *a, const struct stored_query *clause,
                          bool leaves_views, struct query **out)
{
    struct table_desc as_view = {.name = "policy",
                                 .view_text = clause->text,
                                 .source_count = clause->source_count,
                                 .sources = clause->sources};
    struct binder     b = {.c = c, .a = a, .text = slice_cstr(clause->text), .view = &as_view};

    b.leaves_views = leaves_views;
    TRY_RETURN(bind_view_query(&b, out));
    if ((*out)->table_count != 1 || (*out)->tables[0]->table == NULL || (*out)->where == NULL)
        return status_new(ST_CORRUPT, "a stored policy cannot be read: %s", clause->text);
    return arena_check(a);
}

status bind_policy_text(struct sql_context *c, struct arena *a, const struct stored_query *clause,
                        struct query **out)
{
    return bind_stored(c, a, clause, true, out);
}

status deparse_policy(struct sql_context *c, struct arena *a, const struct stored_query *clause,
                      enum deparse_form form, struct buf *out)
{
    struct query *q;

    TRY_RETURN(bind_policy_text(c, a, clause, &q));
    return deparse_condition(c, a, q, form, out);
}

/* ---- the clauses of one command ---- */

struct conditions {
    size_t        count, capacity;
    struct expr **items;
};

static void add_condition(struct arena *a, struct conditions *l, struct expr *e)
{
    ARENA_GROW(a, l->items, l->count, l->capacity);
    l->items[l->count++] = e;
}

/* `kind` is EXPR_AND or EXPR_OR. */
static struct expr *combine(struct arena *a, enum expr_kind kind, const struct conditions *l)
{
    struct expr *e;

    if (l->count == 0)
        return expr_const(a, OID_BOOL, (datum){.b = kind == EXPR_AND}, -1);
    if (l->count == 1)
        return l->items[0];
    e = expr_new(a, kind, OID_BOOL, -1, -1);
    e->list.args = l->items;
    e->list.count = l->count;
    return e;
}

static bool is_for(const struct policy_use *u, const struct policy_desc *p,
                   enum policy_command command)
{
    if (p->command != POLICY_ALL && p->command != command)
        return false;
    for (size_t i = 0; i < p->role_count; i++)
        if (p->roles[i] == OID_ROLE_PUBLIC || access_has_role(u->c->catalog, u->role, p->roles[i]))
            return true;
    return false;
}

/* A policy's condition for a command, in terms of u->q; *out is NULL if it has none. USING replaces
 * a missing WITH CHECK. */
static status condition_of(const struct policy_use *u, const struct policy_desc *p,
                           enum policy_command command, enum policy_clause clause,
                           struct expr **out)
{
    const struct stored_query *stored =
        &p->clauses[p->clauses[clause].text != NULL ? clause : POLICY_USING];
    struct query *q;

    *out = NULL;
    if (stored->text == NULL || !is_for(u, p, command))
        return STATUS_OK;
    TRY_RETURN(sql_maybe_yield(u->c));
    TRY_RETURN(bind_stored(u->c, u->a, stored, false, &q));
    /* As in PostgreSQL, a subquery in either clause counts as recursion. */
    for (size_t i = 0; u->is_in_own_policy && i < ARRAY_LEN(p->clauses); i++) {
        struct query *other;

        if (&p->clauses[i] == stored || p->clauses[i].text == NULL)
            continue;
        TRY_RETURN(bind_stored(u->c, u->a, &p->clauses[i], true, &other));
        q->has_subqueries |= other->has_subqueries;
    }
    TRY_RETURN(u->authorize(q, u->ctx));
    expr_move_to_table(q->where, u->table);
    u->q->has_subqueries |= q->has_subqueries;
    *out = q->where;
    return STATUS_OK;
}

/* One permissive policy must let a row pass; without any, no row passes. */
static status any_permissive(const struct policy_use *u, enum policy_command command,
                             enum policy_clause clause, struct expr **out)
{
    const struct table_desc *t = u->desc;
    struct conditions        any = {0};

    for (size_t i = 0; i < t->policy_count; i++) {
        struct expr *e = NULL;

        if (!t->policies[i].is_restrictive)
            TRY_RETURN(condition_of(u, &t->policies[i], command, clause, &e));
        if (e != NULL)
            add_condition(u->a, &any, e);
    }
    *out = combine(u->a, EXPR_OR, &any);
    return STATUS_OK;
}

/* ---- filters ---- */

static status add_filter(const struct policy_use *u, enum policy_command command,
                         struct conditions *all)
{
    const struct table_desc *t = u->desc;
    struct expr             *e;

    TRY_RETURN(any_permissive(u, command, POLICY_USING, &e));
    add_condition(u->a, all, e);
    if (e->kind == EXPR_CONST &&
        e->location < 0) /* no permissive policy, so no row passes anyway */
        return STATUS_OK;
    for (size_t i = 0; i < t->policy_count; i++) {
        e = NULL;
        if (t->policies[i].is_restrictive)
            TRY_RETURN(condition_of(u, &t->policies[i], command, POLICY_USING, &e));
        if (e != NULL)
            add_condition(u->a, all, e);
    }
    return STATUS_OK;
}

/* The privileges imply the commands: UPDATE with WHERE also reads, and FOR SHARE needs UPDATE. */
static status add_filters(const struct policy_use *u)
{
    struct table_ref *t = u->q->tables[u->table];
    struct conditions all = {0};

    if ((t->privileges & ACL_UPDATE) != 0)
        TRY_RETURN(add_filter(u, POLICY_UPDATE, &all));
    if ((t->privileges & ACL_DELETE) != 0)
        TRY_RETURN(add_filter(u, POLICY_DELETE, &all));
    if ((t->privileges & ACL_SELECT) != 0)
        TRY_RETURN(add_filter(u, POLICY_SELECT, &all));
    if (all.count > 0) /* else a rule has replaced the INSERT */
        t->visible = combine(u->a, EXPR_AND, &all);
    return STATUS_OK;
}

/* ---- checks ---- */

/* Each restrictive policy is a check of its own, so that the error can name it. */
static status add_check(const struct policy_use *u, enum row_check_kind kind,
                        enum policy_command command, enum policy_clause clause)
{
    const struct table_desc *t = u->desc;
    struct row_check         check = {.kind = kind};

    TRY_RETURN(any_permissive(u, command, clause, &check.condition));
    query_add_row_check(u->q, &check);
    for (size_t i = 0; i < t->policy_count; i++) {
        check = (struct row_check){.kind = kind, .name = t->policies[i].name};
        if (t->policies[i].is_restrictive)
            TRY_RETURN(condition_of(u, &t->policies[i], command, clause, &check.condition));
        if (check.condition != NULL)
            query_add_row_check(u->q, &check);
    }
    return STATUS_OK;
}

/* A statement that reads the table may write only rows that it could read. */
static status add_new_row_checks(const struct policy_use *u, enum row_check_kind kind,
                                 enum policy_command command)
{
    TRY_RETURN(add_check(u, kind, command, POLICY_CHECK));
    if ((u->q->tables[u->table]->privileges & ACL_SELECT) == 0)
        return STATUS_OK;
    return add_check(u, kind, POLICY_SELECT, POLICY_USING);
}

/* These raise errors, because a filter would hide the conflicting row and admit a duplicate. */
static status add_conflict_checks(const struct policy_use *u)
{
    TRY_RETURN(add_check(u, ROW_CHECK_CONFLICT_READ, POLICY_SELECT, POLICY_USING));
    TRY_RETURN(add_check(u, ROW_CHECK_CONFLICT_UPDATE, POLICY_UPDATE, POLICY_USING));
    return add_new_row_checks(u, ROW_CHECK_UPDATE, POLICY_UPDATE);
}

/* Only rows that the role cannot read count as not matched. For any other row, an action that its
 * policies forbid is an error. */
static status add_merge_policies(const struct policy_use *u)
{
    struct table_ref *t = u->q->tables[u->table];
    struct conditions all = {0};

    if ((t->privileges & ACL_SELECT) != 0) {
        TRY_RETURN(add_filter(u, POLICY_SELECT, &all));
        t->visible = combine(u->a, EXPR_AND, &all);
    }
    if ((t->privileges & ACL_UPDATE) != 0) {
        TRY_RETURN(add_check(u, ROW_CHECK_MERGE_UPDATE, POLICY_UPDATE, POLICY_USING));
        TRY_RETURN(add_new_row_checks(u, ROW_CHECK_UPDATE, POLICY_UPDATE));
    }
    if ((t->privileges & ACL_DELETE) != 0)
        TRY_RETURN(add_check(u, ROW_CHECK_MERGE_DELETE, POLICY_DELETE, POLICY_USING));
    if ((t->privileges & ACL_INSERT) != 0)
        TRY_RETURN(u->q->returning_count > 0
                       ? add_new_row_checks(u, ROW_CHECK_INSERT, POLICY_INSERT)
                       : add_check(u, ROW_CHECK_INSERT, POLICY_INSERT, POLICY_CHECK));
    return STATUS_OK;
}

status policies_add(const struct policy_use *u)
{
    const struct query *q = u->q;

    if (u->table != q->target_table || q->kind == QUERY_DELETE)
        return add_filters(u);
    if (q->kind == QUERY_MERGE)
        return add_merge_policies(u);
    if (q->kind == QUERY_UPDATE) {
        TRY_RETURN(add_filters(u));
        return add_new_row_checks(u, ROW_CHECK_UPDATE, POLICY_UPDATE);
    }
    TRY_RETURN(add_new_row_checks(u, ROW_CHECK_INSERT, POLICY_INSERT));
    if (q->on_conflict == NULL || q->on_conflict->action != CONFLICT_UPDATE)
        return STATUS_OK;
    return add_conflict_checks(u);
}
