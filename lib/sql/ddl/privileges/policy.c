#include "sql/ddl/privileges/policy.h"

#include <strings.h>

#include "sql/bind/rewrite/policy.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/view.h"

/* ---- the list of a table ---- */

static void take_out(struct table_desc *t, const struct policy_desc *p)
{
    size_t at = (size_t)(p - t->policies);

    memmove(&t->policies[at], p + 1, (--t->policy_count - at) * sizeof *p);
}

/* The draft has capacity for it. */
static status put_with(const struct ddl *d, struct table_desc *t, const struct policy_desc *p)
{
    size_t at = t->policy_count++;

    for (; at > 0 && strcmp(t->policies[at - 1].name, p->name) > 0; at--)
        t->policies[at] = t->policies[at - 1];
    t->policies[at] = *p;
    return catalog_put_table(d->v, t);
}

static status refuse_taken(const struct table_desc *t, const char *name)
{
    if (policy_by_name(t, name) == NULL)
        return STATUS_OK;
    return status_new(ST_DUPLICATE_OBJECT, "policy \"%s\" for table \"%s\" already exists", name,
                      t->name);
}

static status no_such_policy(const struct table_desc *t, const char *name)
{
    return status_new(ST_UNDEFINED_OBJECT, "policy \"%s\" for table \"%s\" does not exist", name,
                      t->name);
}

/* *rest is a draft of the table without the policy *p. put_with() adds the policy back. */
static status take_policy(const struct ddl *d, const struct table_desc *t, const char *name,
                          struct table_desc **rest, struct policy_desc *p)
{
    const struct policy_desc *found;

    *rest = table_desc_copy(d->a, t, 0);
    found = policy_by_name(*rest, name);
    if (found == NULL)
        return no_such_policy(t, name);
    *p = *found;
    take_out(*rest, found);
    return STATUS_OK;
}

/* ---- the parts of a policy ---- */

static status set_roles(const struct ddl *d, PgQuery__Node *const *specs, size_t count,
                        struct policy_desc *p)
{
    TRY_RETURN(roles_lock(d, specs, count, true, &p->roles));
    p->role_count = count;
    if (count == 1 || !policy_names_role(p, OID_ROLE_PUBLIC))
        return STATUS_OK;
    ddl_warning(d, status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                          "ignoring specified roles other than PUBLIC"),
                               "All roles are members of the PUBLIC role."));
    p->roles[0] = OID_ROLE_PUBLIC;
    p->role_count = 1;
    return STATUS_OK;
}

/* Without a node the clause stays as it is. */
static status set_clause(const struct ddl *d, const struct table_desc *t, const PgQuery__Node *node,
                         struct stored_query *clause)
{
    struct query *q;

    if (node == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_policy_node(d->c, d->a, node, d->text, t, &q));
    return query_store(d, q, clause);
}

static bool writes_no_row(enum policy_command command)
{
    return command == POLICY_SELECT || command == POLICY_DELETE;
}

static status refuse_using(enum policy_command command, const PgQuery__Node *condition)
{
    if (command != POLICY_INSERT || condition == NULL)
        return STATUS_OK;
    return status_new(ST_SYNTAX_ERROR, "only WITH CHECK expression allowed for INSERT");
}

static enum policy_command command_named(const char *name)
{
    static const enum policy_command some[] = {POLICY_SELECT, POLICY_INSERT, POLICY_UPDATE,
                                               POLICY_DELETE};

    for (size_t i = 0; i < ARRAY_LEN(some); i++)
        if (strcasecmp(name, policy_command_name(some[i])) == 0)
            return some[i];
    return POLICY_ALL;
}

/* ---- statements ---- */

status ddl_create_policy(const struct ddl *d, const PgQuery__CreatePolicyStmt *s)
{
    const struct table_desc *t;
    struct policy_desc       p = {.name = s->policy_name,
                                  .command = command_named(s->cmd_name),
                                  .is_restrictive = !s->permissive};

    if (writes_no_row(p.command) && s->with_check != NULL)
        return status_new(ST_SYNTAX_ERROR, "WITH CHECK cannot be applied to SELECT or DELETE");
    TRY_RETURN(refuse_using(p.command, s->qual));
    TRY_RETURN(set_roles(d, s->roles, s->n_roles, &p));
    TRY_RETURN(ddl_relation(d, s->table, WANT_TABLE, false, &t));
    TRY_RETURN(set_clause(d, t, s->qual, &p.clauses[POLICY_USING]));
    TRY_RETURN(set_clause(d, t, s->with_check, &p.clauses[POLICY_CHECK]));
    TRY_RETURN(refuse_taken(t, p.name));
    TRY_RETURN(catalog_new_oid(d->v, &p.oid));
    return put_with(d, table_desc_copy(d->a, t, 1), &p);
}

status ddl_alter_policy(const struct ddl *d, const PgQuery__AlterPolicyStmt *s)
{
    const struct table_desc *t;
    struct table_desc       *rest;
    struct policy_desc       p = {0};

    TRY_RETURN(ddl_relation(d, s->table, WANT_TABLE, false, &t));
    TRY_RETURN(take_policy(d, t, s->policy_name, &rest, &p));
    if (writes_no_row(p.command) && s->with_check != NULL)
        return status_new(ST_SYNTAX_ERROR, "only USING expression allowed for SELECT, DELETE");
    TRY_RETURN(refuse_using(p.command, s->qual));
    if (s->n_roles > 0)
        TRY_RETURN(set_roles(d, s->roles, s->n_roles, &p));
    TRY_RETURN(set_clause(d, t, s->qual, &p.clauses[POLICY_USING]));
    TRY_RETURN(set_clause(d, t, s->with_check, &p.clauses[POLICY_CHECK]));
    return put_with(d, rest, &p);
}

status ddl_rename_policy(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct table_desc *t;
    struct table_desc       *rest;
    struct policy_desc       p = {0};

    d->result->tag = "ALTER POLICY";
    TRY_RETURN(ddl_relation(d, s->relation, WANT_TABLE, s->missing_ok, &t));
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(refuse_taken(t, s->newname));
    TRY_RETURN(take_policy(d, t, s->subname, &rest, &p));
    p.name = s->newname;
    return put_with(d, rest, &p);
}

status ddl_part_of_relation(const struct ddl *d, const PgQuery__List *names, bool missing_ok,
                            const struct table_desc **t, const char **name)
{
    PgQuery__RangeVar rv = PG_QUERY__RANGE_VAR__INIT;
    char            **parts[] = {&rv.relname, &rv.schemaname, &rv.catalogname};

    *t = NULL;
    *name = ddl_node_string(names->items[names->n_items - 1]);
    if (names->n_items > ARRAY_LEN(parts) + 1)
        return status_new(ST_SYNTAX_ERROR, "improper relation name (too many dotted names)");
    for (size_t i = 0; i + 1 < names->n_items; i++)
        *parts[i] = names->items[names->n_items - 2 - i]->string->sval;
    return ddl_relation(d, &rv, WANT_ANY, missing_ok, t);
}

status ddl_drop_policy(const struct ddl *d, const PgQuery__DropStmt *s)
{
    const struct table_desc  *t;
    const struct policy_desc *p;
    const char               *name;

    d->result->tag = "DROP POLICY";
    TRY_RETURN(ddl_part_of_relation(d, s->objects[0]->list, s->missing_ok, &t, &name));
    if (t == NULL)
        return STATUS_OK;
    p = policy_by_name(t, name);
    if (p != NULL)
        return policy_remove(d, t->oid, p->oid);
    if (!s->missing_ok)
        return no_such_policy(t, name);
    ddl_notice(d,
               status_new(ST_SUCCESS, "policy \"%s\" for relation \"%s\" does not exist, skipping",
                          name, t->name));
    return STATUS_OK;
}

status ddl_comment_on_policy(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const struct table_desc *t;
    struct table_desc       *rest;
    struct policy_desc       p = {0};
    const char              *name;

    TRY_RETURN(ddl_part_of_relation(d, s->object->list, false, &t, &name));
    TRY_RETURN(take_policy(d, t, name, &rest, &p));
    p.comment = cstr_or_null(s->comment);
    return put_with(d, rest, &p);
}

status alter_row_security(const struct ddl *d, const struct table_desc *before,
                          PgQuery__AlterTableType change)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    if (change == PG_QUERY__ALTER_TABLE_TYPE__AT_EnableRowSecurity ||
        change == PG_QUERY__ALTER_TABLE_TYPE__AT_DisableRowSecurity)
        t->row_security = change == PG_QUERY__ALTER_TABLE_TYPE__AT_EnableRowSecurity;
    else
        t->forces_row_security = change == PG_QUERY__ALTER_TABLE_TYPE__AT_ForceRowSecurity;
    return catalog_put_table(d->v, t);
}

/* ---- for other statements ---- */

status policy_remove(const struct ddl *d, uint32_t table, uint32_t policy)
{
    const struct table_desc *before;
    struct table_desc       *t;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, table, &before));
    if (before == NULL || policy_by_oid(before, policy) == NULL)
        return STATUS_OK;
    t = table_desc_copy(d->a, before, 0);
    take_out(t, policy_by_oid(t, policy));
    return catalog_put_table(d->v, t);
}

status policies_forget_role(const struct ddl *d, uint32_t table, uint32_t role)
{
    const struct table_desc *before;
    struct table_desc       *t;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, table, &before));
    if (before == NULL)
        return STATUS_OK;
    t = table_desc_copy(d->a, before, 0);
    t->policy_count = 0;
    for (size_t i = 0; i < before->policy_count; i++) {
        const struct policy_desc *from = &before->policies[i];
        struct policy_desc        p = *from;

        p.roles = ARENA_ARRAY(d->a, uint32_t, from->role_count);
        p.role_count = 0;
        for (size_t k = 0; k < from->role_count; k++)
            if (from->roles[k] != role)
                p.roles[p.role_count++] = from->roles[k];
        if (p.role_count > 0)
            t->policies[t->policy_count++] = p;
    }
    return catalog_put_table(d->v, t);
}
