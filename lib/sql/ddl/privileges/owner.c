/* OWNER TO and REASSIGN OWNED. The new owner also replaces the old one in the ACLs. */
#include "sql/access/dependency.h"
#include "sql/ddl/large_objects.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/named/publication.h"
#include "sql/ddl/privileges/privileges.h"

static const struct acl *handed_over(const struct ddl *d, const struct acl *acl, uint32_t from,
                                     uint32_t to)
{
    return acl != NULL ? acl_replace_role(d->a, acl, from, to) : NULL;
}

/* ---- relations ---- */

static status put_relation(const struct ddl *d, const struct table_desc *before, uint32_t owner)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    t->owner_oid = owner;
    t->acl = handed_over(d, t->acl, before->owner_oid, owner);
    t->type_acl = handed_over(d, t->type_acl, before->owner_oid, owner);
    for (size_t i = 0; i < t->column_count; i++)
        t->columns[i].acl = handed_over(d, t->columns[i].acl, before->owner_oid, owner);
    return catalog_put_table(d->v, t);
}

/* The sequences that its columns own are transferred too. */
static status give_relation(const struct ddl *d, const struct table_desc *t, uint32_t owner)
{
    struct descriptors owned = catalog_owned_sequences(d->v, d->a, t->oid, 0);

    TRY_RETURN(put_relation(d, t, owner));
    for (size_t i = 0; i < owned.table_count; i++) {
        const struct table_desc *sequence;

        TRY_RETURN(catalog_table_by_oid_for_change(d->v, owned.tables[i]->oid, &sequence));
        if (sequence != NULL)
            TRY_RETURN(put_relation(d, sequence, owner));
    }
    return STATUS_OK;
}

status relation_set_owner(const struct ddl *d, const struct table_desc *t,
                          const PgQuery__RoleSpec *spec)
{
    const struct table_desc *linked;
    uint32_t                 owner;

    TRY_RETURN(ddl_role(d, spec, &owner));
    if (owner == t->owner_oid)
        return STATUS_OK;
    linked = catalog_peek_table(d->v, t->sequence.owner_table_oid);
    if (linked != NULL && linked->owner_oid != owner)
        return status_detail(ddl_unsupported("cannot change owner of sequence \"%s\"", t->name),
                             "Sequence \"%s\" is linked to table \"%s\".", t->name, linked->name);
    TRY_RETURN(role_check_member(d, owner));
    if (!access_is_superuser(d->v, d->c->user_oid))
        TRY_RETURN(access_check(d->v, owner, ACL_ON_SCHEMA, t->schema_oid, ACL_CREATE));
    TRY_RETURN(role_lock(d, owner));
    return give_relation(d, t, owner);
}

/* ---- schemas and databases ---- */

static status schema_set_owner(const struct ddl *d, const char *name, uint32_t owner)
{
    struct schema_desc schema;

    TRY_RETURN(schema_for_update(d, name, &schema));
    if (schema.owner_oid == owner)
        return STATUS_OK;
    TRY_RETURN(role_check_member(d, owner));
    TRY_RETURN(ddl_check(d, ACL_ON_DATABASE, schema.database_oid, ACL_CREATE));
    TRY_RETURN(role_lock(d, owner));
    schema.acl = handed_over(d, schema.acl, schema.owner_oid, owner);
    schema.owner_oid = owner;
    return schema_put(d, &schema);
}

static status database_set_owner(const struct ddl *d, const char *name, uint32_t owner)
{
    struct database_desc database;

    TRY_RETURN(database_for_update(d, name, &database));
    if (database.owner_oid == owner)
        return STATUS_OK;
    TRY_RETURN(role_check_member(d, owner));
    TRY_RETURN(role_check_tenant(d, owner));
    TRY_RETURN(database_need_create(d, "change owner of"));
    TRY_RETURN(role_lock(d, owner));
    database.acl = handed_over(d, database.acl, database.owner_oid, owner);
    database.owner_oid = owner;
    return catalog_put_database(d->v, &database);
}

/* ---- languages ---- */

status language_give(const struct ddl *d, uint32_t oid, uint32_t owner)
{
    struct acl_item  item = {owner, owner, ACL_USAGE};
    struct acl       list = {1, &item};
    struct acl_batch batch = {0};
    struct securable s;
    bool             found;

    TRY_RETURN(acl_lock(d, (struct acl_target){.kind = ACL_ON_LANGUAGE, .oid = oid}, &s, &found));
    if (s.owner == owner)
        return STATUS_OK;
    if (!access_has_role(d->v, d->c->user_oid, s.owner))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of language %s", s.name);
    acl_batch_add(d, &batch, &s, handed_over(d, s.acl, s.owner, owner));
    s.target = language_owner_target(oid);
    acl_batch_add(d, &batch, &s, owner != OID_ROLE_BOOTSTRAP ? &list : NULL);
    return acl_batch_write(d, &batch);
}

static status language_set_owner(const struct ddl *d, const char *name, uint32_t owner)
{
    struct securable s;
    uint32_t         oid;

    TRY_RETURN(securable_fixed_oid(ACL_ON_LANGUAGE, name, &oid));
    if (securable_find(d->v, (struct acl_target){.kind = ACL_ON_LANGUAGE, .oid = oid}, &s) &&
        s.owner == owner)
        return STATUS_OK;
    TRY_RETURN(role_check_member(d, owner));
    TRY_RETURN(role_lock(d, owner));
    return language_give(d, oid, owner);
}

/* ---- OWNER TO ---- */

status ddl_set_owner(const struct ddl *d, const PgQuery__AlterOwnerStmt *s)
{
    uint32_t owner;

    TRY_RETURN(ddl_role(d, s->newowner, &owner));
    switch (s->object_type) {
    case PG_QUERY__OBJECT_TYPE__OBJECT_SCHEMA:
        d->result->tag = "ALTER SCHEMA";
        return schema_set_owner(d, ddl_node_string(s->object), owner);
    case PG_QUERY__OBJECT_TYPE__OBJECT_DATABASE:
        d->result->tag = "ALTER DATABASE";
        return database_set_owner(d, ddl_node_string(s->object), owner);
    case PG_QUERY__OBJECT_TYPE__OBJECT_LANGUAGE:
        d->result->tag = "ALTER LANGUAGE";
        return language_set_owner(d, ddl_node_string(s->object), owner);
    case PG_QUERY__OBJECT_TYPE__OBJECT_LARGEOBJECT:
        d->result->tag = "ALTER LARGE OBJECT";
        return large_object_set_owner(d, s->object, owner);
    default:
        return ddl_missing_object("OWNER TO", s->object_type);
    }
}

/* ---- REASSIGN OWNED ---- */

static status reassign(const struct ddl *d, const struct role_dependency *x, uint32_t owner)
{
    const struct table_desc *t;
    struct securable         s;

    if (x->target.creator != 0 || !securable_find(d->v, x->target, &s) || s.owner != x->role)
        return STATUS_OK;
    if (x->target.kind == ACL_ON_SCHEMA)
        return schema_set_owner(d, arena_strdup(d->a, s.name), owner);
    if (x->target.kind == ACL_ON_LANGUAGE)
        return language_give(d, x->target.oid, owner);
    if (x->target.kind == ACL_ON_DATABASE)
        return database_set_owner(d, arena_strdup(d->a, s.name), owner);
    if (x->target.kind == ACL_ON_TYPE || x->target.kind == ACL_ON_FUNCTION) {
        struct named_desc *n;

        TRY_RETURN(named_lock_any(d, x->target.oid, false, &n));
        if (n->owner_oid == x->role && object_kind_is_global(n->kind))
            TRY_RETURN(global_object_check_owner(d, n, owner));
        return n->owner_oid == x->role ? named_give(d, n, owner) : STATUS_OK;
    }
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, x->target.oid, &t));
    return t != NULL && t->owner_oid == x->role ? give_relation(d, t, owner) : STATUS_OK;
}

status owned_by(const struct ddl *d, uint32_t role, const char *verb, const char *what,
                struct role_dependencies *out)
{
    size_t count = 0;

    if (!access_has_role(d->v, d->c->user_oid, role))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied to %s objects", verb);
    if (role_is_pinned(role))
        return status_new(ST_DEPENDENT_OBJECTS,
                          "cannot %s %s owned by role %s because they are required by the database "
                          "system",
                          verb, what, catalog_peek_role(d->v, role)->name);
    TRY_RETURN(role_dependencies(d->v, d->a, role, out));
    for (size_t i = 0; i < out->count; i++)
        if (out->items[i].database_oid == 0 ||
            out->items[i].database_oid == catalog_view_database(d->v))
            out->items[count++] = out->items[i];
    out->count = count;
    return STATUS_OK;
}

status ddl_reassign_owned(const struct ddl *d, const PgQuery__ReassignOwnedStmt *s)
{
    uint32_t *roles, owner;

    TRY_RETURN(roles_lock(d, s->roles, s->n_roles, false, &roles));
    TRY_RETURN(ddl_role(d, s->newrole, &owner));
    if (!access_has_role(d->v, d->c->user_oid, owner))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied to reassign objects");
    TRY_RETURN(role_lock(d, owner));
    for (size_t i = 0; i < s->n_roles; i++) {
        struct role_dependencies list = {0};

        TRY_RETURN(owned_by(d, roles[i], "reassign", "ownership of objects", &list));
        if (list.count > 0)
            TRY_RETURN(role_check_member(d, owner));
        for (size_t k = 0; k < list.count; k++)
            if (list.items[k].kind == DEPENDS_AS_OWNER)
                TRY_RETURN(reassign(d, &list.items[k], owner));
            else if (is_of_large_objects(d, &list.items[k]))
                TRY_RETURN(large_objects_disown(d, roles[i], owner));
    }
    return STATUS_OK;
}
