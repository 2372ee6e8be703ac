/* DROP ROLE and DROP OWNED. */
#include "sql/access/dependency.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/large_objects.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/privileges/privileges.h"

enum { DEPENDENCIES_TOLD_MAX = 100 };

/* ---- what depends on a role ---- */

static const char *describe_defaults(const struct ddl *d, const struct acl_target *t)
{
    const struct schema_desc *schema = catalog_peek_schema(d->v, t->oid);
    const struct role_desc   *creator = catalog_peek_role(d->v, t->creator);

    return arena_printf(d->a, "default privileges on new %ss belonging to role %s%s%s",
                        t->kind == ACL_ON_TABLE ? "relation" : acl_kind_name(t->kind),
                        creator != NULL ? creator->name : "?", schema != NULL ? " in schema " : "",
                        schema != NULL ? schema->name : "");
}

static const char *describe(const struct ddl *d, const struct role_dependency *x)
{
    const struct table_desc *t = catalog_peek_table(d->v, x->target.oid);
    struct securable         s;

    if (x->target.creator != 0)
        return describe_defaults(d, &x->target);
    if (x->target.kind == ACL_ON_LARGE_OBJECT)
        return arena_printf(d->a, "large object %u", x->target.oid);
    if (!securable_find(d->v, x->target, &s))
        return acl_kind_name(x->target.kind);
    if (x->target.kind == ACL_ON_COLUMN)
        return arena_printf(d->a, "column %s of %s %s", t->columns[x->target.column - 1].name,
                            s.noun, ddl_relation_name(d, t));
    if (x->target.kind == ACL_ON_TABLE || x->target.kind == ACL_ON_SEQUENCE)
        s.name = ddl_relation_name(d, t);
    if (x->policy != NULL)
        return arena_printf(d->a, "policy %s on table %s", x->policy->name, s.name);
    return arena_printf(d->a, "%s %s", s.noun, s.name);
}

static void tell_own_database(const struct ddl *d, const struct role_dependencies *list,
                              struct buf *out)
{
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        const struct role_dependency *x = &list->items[i];

        if (x->database_oid != 0 && x->database_oid != catalog_view_database(d->v))
            continue;
        if (++count <= DEPENDENCIES_TOLD_MAX)
            buf_printf(out, "%s %s\n",
                       x->kind == DEPENDS_AS_OWNER ? "owner of"
                       : x->kind == DEPENDS_BY_ACL ? "privileges for"
                                                   : "target of",
                       describe(d, x));
    }
    if (count > DEPENDENCIES_TOLD_MAX)
        buf_printf(out, "and %zu other objects\n", count - DEPENDENCIES_TOLD_MAX);
}

static status tell_other_databases(const struct ddl *d, const struct role_dependencies *list,
                                   struct buf *out)
{
    const struct database_desc **databases;
    size_t                       count;

    TRY_RETURN(catalog_list_databases(d->v, d->a, &databases, &count));
    for (size_t i = 0; i < count; i++) {
        size_t objects = 0;

        for (size_t k = 0; k < list->count; k++)
            objects += list->items[k].database_oid == databases[i]->oid;
        if (objects > 0 && databases[i]->oid != catalog_view_database(d->v))
            buf_printf(out, "%zu object%s in database %s\n", objects, objects == 1 ? "" : "s",
                       databases[i]->name);
    }
    return STATUS_OK;
}

static void tell_members(const struct ddl *d, const struct role_desc *owner, struct buf *out)
{
    size_t                   count;
    const struct role_desc **members = catalog_tenant_members(d->v, d->a, owner->oid, &count);

    for (size_t i = 0; i < count; i++)
        buf_printf(out, "tenant of role %s\n",
                   catalog_hides_role(d->v, members[i]) ? "outside the tenant" : members[i]->name);
}

static status refuse_dependents(const struct ddl *d, const struct role_desc *role)
{
    SCOPED(buf) struct buf   lines = {0};
    struct role_dependencies list = {0};
    status                   st;

    buf_init(&lines, NULL);
    catalog_view_see_all(d->v, true);
    st = role_dependencies(d->v, d->a, role->oid, &list);
    if (st_ok(st))
        st = large_objects_list_dependents(d, &list);
    catalog_view_see_all(d->v, false);
    TRY_RETURN(st);
    tell_own_database(d, &list, &lines);
    TRY_RETURN(tell_other_databases(d, &list, &lines));
    tell_members(d, role, &lines);
    if (lines.size == 0 && list.count > 0 && catalog_view_tenant(d->v) != 0)
        buf_printf(&lines, "objects outside the tenant\n");
    if (lines.size == 0)
        return STATUS_OK;
    return status_detail(
        status_new(ST_DEPENDENT_OBJECTS,
                   "role \"%s\" cannot be dropped because some objects depend on it", role->name),
        "%.*s", (int)lines.size - 1, buf_cstr(&lines));
}

/* ---- DROP ROLE ---- */

status role_remove(const struct ddl *d, const struct role_desc *role)
{
    TRY_RETURN(refuse_dependents(d, role));
    TRY_RETURN(membership_forget(d, role->oid));
    return catalog_remove(d->v, OBJECT_ROLE, role->oid);
}

static status check_drop(const struct ddl *d, const struct role_desc *role)
{
    if (role->oid == d->c->user_oid)
        return status_new(ST_OBJECT_IN_USE, "current user cannot be dropped");
    if (role->oid == d->c->session_user_oid)
        return status_new(ST_OBJECT_IN_USE, "session user cannot be dropped");
    if (role->superuser)
        TRY_RETURN(role_need_superuser(d, "drop superusers"));
    if (role_is_pinned(role->oid))
        return status_new(ST_DEPENDENT_OBJECTS,
                          "cannot drop role %s because it is required by the database system",
                          role->name);
    TRY_RETURN(role_check_tenant(d, role->oid));
    return role_need_admin(d, role, "permission denied to drop role");
}

/* *out is NULL when there is no such role, or it was dropped during the wait. */
static status lock_to_drop(const struct ddl *d, const char *name, const struct role_desc **out)
{
    TRY_RETURN(catalog_role_by_name(d->v, name, out));
    if (*out == NULL)
        return STATUS_OK;
    TRY_RETURN(check_drop(d, *out));
    TRY_RETURN(catalog_lock(d->v, OBJECT_ROLE, (*out)->oid, true));
    TRY_RETURN(catalog_role_by_oid(d->v, (*out)->oid, out));
    return *out != NULL ? check_drop(d, *out) : STATUS_OK;
}

status ddl_drop_role(const struct ddl *d, const PgQuery__DropRoleStmt *s)
{
    TRY_RETURN(role_need_create_role(d, "permission denied to drop role"));
    for (size_t i = 0; i < s->n_roles; i++) {
        const char             *name = s->roles[i]->role_spec->rolename;
        const struct role_desc *role;

        if (!given(name))
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "cannot use special role specifier in DROP ROLE");
        TRY_RETURN(lock_to_drop(d, name, &role));
        if (role == NULL && !s->missing_ok)
            return status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", name);
        if (role == NULL) {
            ddl_notice(
                d, status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist, skipping", name));
            continue;
        }
        TRY_RETURN(role_remove(d, role));
    }
    return STATUS_OK;
}

/* ---- DROP OWNED ---- */

struct doomed {
    struct drop_item *items;
    size_t            count, capacity;
};

static void doom(const struct ddl *d, struct doomed *list, enum drop_kind kind, uint32_t oid)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].kind == kind && list->items[i].oid == oid)
            return;
    ARENA_GROW(d->a, list->items, list->count, list->capacity);
    list->items[list->count++] = (struct drop_item){.kind = kind, .oid = oid};
}

/* The owner may change during the wait for the lock. Databases are not dropped. */
static status doom_owned(const struct ddl *d, const struct role_dependency *x, struct doomed *list)
{
    const struct schema_desc *schema;
    const struct table_desc  *t;

    if (x->target.creator != 0 || x->target.kind == ACL_ON_DATABASE)
        return STATUS_OK;
    if (x->target.kind == ACL_ON_LANGUAGE) /* it is built in, so it stays */
        return language_give(d, x->target.oid, OID_ROLE_BOOTSTRAP);
    if (x->target.kind == ACL_ON_SCHEMA) {
        TRY_RETURN(catalog_lock(d->v, OBJECT_SCHEMA, x->target.oid, true));
        schema = catalog_peek_schema(d->v, x->target.oid);
        if (schema != NULL && schema->owner_oid == x->role)
            doom(d, list, DROP_SCHEMA, schema->oid);
        return STATUS_OK;
    }
    if (x->target.kind == ACL_ON_TYPE || x->target.kind == ACL_ON_FUNCTION) {
        struct named_desc *n;

        TRY_RETURN(named_lock_any(d, x->target.oid, true, &n));
        if (n->owner_oid == x->role && n->kind != OBJECT_SUBSCRIPTION)
            doom(d, list, DROP_NAMED, n->oid);
        return STATUS_OK;
    }
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, x->target.oid, &t));
    if (t == NULL || t->owner_oid != x->role)
        return STATUS_OK;
    if (!catalog_is_identity_sequence(d->v, t))
        doom(d, list, DROP_RELATION, t->oid); /* an identity's sequence is dropped with its table */
    return STATUS_OK;
}

static status revoke_all(const struct ddl *d, const struct role_dependency *x)
{
    struct grant     all = {.privileges = ACL_ALL, .grantees = &x->role, .grantee_count = 1};
    struct acl_batch batch = {0};
    struct securable s;
    bool             found;

    if (x->target.creator != 0)
        return default_privileges_change(d, &all, x->target);
    TRY_RETURN(acl_lock(d, x->target, &s, &found));
    if (!found || !acl_names_role(s.acl, x->role))
        return STATUS_OK;
    TRY_RETURN(grant_remove_role(d, x->role, &s));
    acl_batch_add(d, &batch, &s, s.acl);
    return acl_batch_write(d, &batch);
}

static status strip_role(const struct ddl *d, uint32_t role, struct doomed *doomed)
{
    struct role_dependencies list = {0};

    TRY_RETURN(owned_by(d, role, "drop", "objects", &list));
    for (size_t i = 0; i < list.count; i++) {
        const struct role_dependency *x = &list.items[i];

        if (x->kind == DEPENDS_AS_OWNER)
            TRY_RETURN(doom_owned(d, x, doomed));
        else if (is_of_large_objects(d, x))
            TRY_RETURN(large_objects_disown(d, role, 0));
        else if (x->kind == DEPENDS_BY_ACL)
            TRY_RETURN(revoke_all(d, x));
        else
            TRY_RETURN(policies_forget_role(d, x->target.oid, role));
    }
    return default_privileges_forget(d, role, 0);
}

status ddl_drop_owned(const struct ddl *d, const PgQuery__DropOwnedStmt *s)
{
    struct doomed doomed = {0};
    struct ddl    locking = *d;
    uint32_t     *roles;

    locking.hooks = NULL; /* it may drop a table whose ACL it has changed: see acl_lock() */
    TRY_RETURN(roles_lock(d, s->roles, s->n_roles, false, &roles));
    for (size_t i = 0; i < s->n_roles; i++)
        TRY_RETURN(strip_role(&locking, roles[i], &doomed));
    return drop_items(d, doomed.items, doomed.count,
                      s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE);
}
