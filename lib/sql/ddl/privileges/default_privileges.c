/* ALTER DEFAULT PRIVILEGES, and the ACLs that new objects get from it. An entry for all schemas
 * replaces the built-in default; an entry for one schema adds to that. */
#include "sql/ddl/privileges/privileges.h"

const struct acl *default_privileges_for(const struct ddl *d, enum acl_kind kind, uint32_t owner,
                                         uint32_t schema)
{
    struct acl_target target = {.kind = kind, .creator = owner};
    const struct acl *everywhere = acl_entry_find(d->v, &target), *here = NULL;

    target.oid = schema;
    if (schema != 0)
        here = acl_entry_find(d->v, &target);
    if (everywhere == NULL && here == NULL)
        return NULL;
    const struct acl *built_in = acl_default(d->a, kind, owner);
    const struct acl *acl = acl_merge(d->a, everywhere != NULL ? everywhere : built_in, here);

    return acl->count == 0 || acl_equal(acl, built_in) ? NULL : acl;
}

status default_privileges_change(const struct ddl *d, const struct grant *g,
                                 struct acl_target target)
{
    const struct acl *unset =
        target.oid == 0 ? acl_default(d->a, target.kind, target.creator) : NULL;
    struct securable s = {.target = target, .owner = target.creator};
    struct acl_batch batch = {0};

    TRY_RETURN(acl_lock_entry(d, &target));
    s.acl = acl_entry_find(d->v, &target);
    if (s.acl == NULL)
        s.acl = unset;
    TRY_RETURN(grant_apply(d, g, g->privileges, target.creator, &s));
    acl_batch_add(d, &batch, &s, acl_equal(s.acl, unset) ? NULL : acl_merge(d->a, s.acl, NULL));
    return acl_batch_write(d, &batch);
}

static void add_entries_of(const struct ddl *d, uint32_t creator, uint32_t schema,
                           struct acl_batch *batch)
{
    const struct database_desc *database = catalog_own_database(d->v);

    for (size_t i = 0; database != NULL && i < database->entries.count; i++) {
        struct securable s = {.target = database->entries.items[i].target};

        if (s.target.creator != 0 &&
            (creator != 0 ? s.target.creator == creator : s.target.oid == schema))
            acl_batch_add(d, batch, &s, NULL);
    }
}

status default_privileges_forget(const struct ddl *d, uint32_t creator, uint32_t schema)
{
    struct acl_batch batch = {0};

    add_entries_of(d, creator, schema, &batch);
    if (batch.count == 0)
        return STATUS_OK;
    TRY_RETURN(acl_lock_entry(d, &batch.items[0].target));
    return acl_batch_write(d, &batch);
}

/* ---- the statement ---- */

static status change_in_schemas(const struct ddl *d, const struct grant *g,
                                struct acl_target target, const PgQuery__List *schemas)
{
    if (schemas == NULL)
        return default_privileges_change(d, g, target);
    for (size_t i = 0; i < schemas->n_items; i++) {
        const char *name = ddl_node_string(schemas->items[i]);

        TRY_RETURN(ddl_schema_oid(d, name, &target.oid));
        if (target.kind == ACL_ON_SCHEMA)
            return status_new(ST_INVALID_GRANT_OPERATION,
                              "cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS");
        TRY_RETURN(ddl_lock_schema(d, target.oid, name));
        TRY_RETURN(default_privileges_change(d, g, target));
    }
    return STATUS_OK;
}

status ddl_alter_default_privileges(const struct ddl                          *d,
                                    const PgQuery__AlterDefaultPrivilegesStmt *s)
{
    struct acl_target    target = {.kind = grant_kind(s->action->objtype)};
    const PgQuery__List *schemas = NULL, *roles = NULL;
    struct grant         g;

    for (size_t i = 0; i < s->n_options; i++) {
        const PgQuery__DefElem *e = s->options[i]->def_elem;
        const PgQuery__List   **list = ddl_equal(e->defname, "schemas") ? &schemas : &roles;

        if (*list != NULL)
            return ddl_at(d, status_new(ST_SYNTAX_ERROR, "conflicting or redundant options"),
                          e->location);
        *list = e->arg->list;
    }
    TRY_RETURN(grant_read(d, s->action, acl_kind_privileges(target.kind), &g));
    for (size_t i = 0; i < (roles != NULL ? roles->n_items : 1); i++) {
        target.creator = d->c->user_oid;
        if (roles != NULL)
            TRY_RETURN(ddl_role(d, roles->items[i]->role_spec, &target.creator));
        if (!dialect_has(d->c, SINCE_17_MEMBERSHIPS))
            TRY_RETURN(role_check_member(d, target.creator));
        else if (!access_has_role(d->v, d->c->user_oid, target.creator))
            return status_new(ST_INSUFFICIENT_PRIVILEGE,
                              "permission denied to change default privileges");
        TRY_RETURN(role_lock(d, target.creator));
        TRY_RETURN(change_in_schemas(d, &g, target, schemas));
    }
    return STATUS_OK;
}
