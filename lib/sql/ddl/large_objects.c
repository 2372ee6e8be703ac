#include "sql/ddl/large_objects.h"

#include "sql/access/dependency.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/tenant.h"

/* ---- the schema ---- */

/* No default privileges apply to the tables. */
static status mark_internal(const struct ddl *d, size_t mark)
{
    size_t                    count;
    struct descriptor_change *changes = catalog_changes_since(d->v, d->a, mark, &count);

    for (size_t i = 0; i < count; i++) {
        if (changes[i].after.kind != OBJECT_TABLE)
            continue;
        struct table_desc t = *changes[i].after.table;

        t.is_internal = true;
        t.acl = NULL;
        TRY_RETURN(catalog_put_table(d->v, &t));
    }
    return STATUS_OK;
}

static status create_schema(const struct ddl *d, uint32_t *oid)
{
    struct schema_desc schema = {.name = LARGE_OBJECT_SCHEMA,
                                 .database_oid = catalog_view_database(d->v),
                                 .owner_oid = OID_ROLE_BOOTSTRAP};
    size_t             mark = catalog_change_mark(d->v);

    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, schema.database_oid, false));
    if (catalog_own_database(d->v) == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "the current database has been dropped");
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_SCHEMA, schema.database_oid, schema.name, oid));
    if (*oid != 0)
        return STATUS_OK;
    TRY_RETURN(catalog_new_oid(d->v, oid));
    schema.oid = *oid;
    TRY_RETURN(catalog_put_schema(d->v, &schema));
    struct actor user = ddl_act_as(d, OID_ROLE_BOOTSTRAP);
    status       st = ddl_run_text(d, large_store_definition);

    ddl_act_again(d, user);
    return st_ok(st) ? mark_internal(d, mark) : st;
}

/* USAGE on the schema gives no access to its tables. */
static status record_role(const struct ddl *d, uint32_t oid, uint32_t role, bool is_named)
{
    const struct schema_desc *now = catalog_peek_schema(d->v, oid);
    struct acl_item           item = {role, OID_ROLE_BOOTSTRAP, ACL_USAGE};

    if (now != NULL && acl_names_role(now->acl, role) == is_named)
        return STATUS_OK;
    TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_SCHEMA, oid));
    TRY_RETURN(catalog_schema_by_oid(d->v, oid, &now));
    if (now == NULL)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent drop of schema %s",
                          LARGE_OBJECT_SCHEMA);
    struct schema_desc schema = *now;

    if (schema.acl == NULL)
        schema.acl = acl_default(d->a, ACL_ON_SCHEMA, schema.owner_oid);
    schema.acl = is_named ? acl_add(d->a, schema.acl, item) : acl_remove(d->a, schema.acl, item);
    return catalog_put_schema(d->v, &schema);
}

status large_objects_admit(struct sql_context *c, struct arena *a, uint32_t role)
{
    struct ddl          d = {.c = c, .a = a, .v = c->catalog, .result = &(struct ddl_result){0}};
    struct large_store *s;

    TRY_RETURN(large_store_open(c, a, catalog_view_database(d.v), TABLE_LOCK_WRITE, &s));
    if (s->schema == 0)
        TRY_RETURN(create_schema(&d, &s->schema));
    if (role == OID_ROLE_PUBLIC || role_is_pinned(role))
        return STATUS_OK;
    TRY_RETURN(role_lock(&d, role));
    return record_role(&d, s->schema, role, true);
}

/* ---- statements on one object ---- */

status large_object_check_owner(struct sql_context *c, const struct large_object *o)
{
    return access_has_role(c->catalog, c->user_oid, o->owner)
               ? STATUS_OK
               : status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of large object %u", o->oid);
}

/* The grammar gives a number above the range of integers as text. */
static status lock_written(const struct ddl *d, const PgQuery__Node *n, struct large_store **s,
                           struct large_object *out)
{
    const struct type *t = type_by_oid(OID_OID);
    datum              oid = {0};

    if (n->node_case == PG_QUERY__NODE__NODE_INTEGER)
        oid.i = (uint32_t)n->integer->ival;
    else
        TRY_RETURN(t->input(d->c, d->a, t, slice_cstr(n->float_->fval), -1, &oid));
    TRY_RETURN(large_store_open(d->c, d->a, catalog_view_database(d->v), TABLE_LOCK_WRITE, s));
    return large_object_get(*s, (uint32_t)oid.i, LOCK_NO_KEY_UPDATE, out);
}

static status put_with_roles(struct large_store *s, const struct large_object *o)
{
    TRY_RETURN(large_objects_admit(s->c, s->a, o->owner));
    for (size_t i = 0; i < acl_count(o->acl); i++) {
        TRY_RETURN(large_objects_admit(s->c, s->a, o->acl->items[i].grantee));
        TRY_RETURN(large_objects_admit(s->c, s->a, o->acl->items[i].grantor));
    }
    return large_object_put(s, o);
}

status large_objects_grant(const struct ddl *d, const PgQuery__GrantStmt *s)
{
    struct grant g;

    TRY_RETURN(grant_read(d, s, acl_kind_privileges(ACL_ON_LARGE_OBJECT), &g));
    for (size_t i = 0; i < s->n_objects; i++) {
        struct large_store *store;
        struct large_object o;

        TRY_RETURN(sql_maybe_yield(d->c));
        TRY_RETURN(lock_written(d, s->objects[i], &store, &o));
        if (o.acl == NULL)
            o.acl = acl_default(d->a, ACL_ON_LARGE_OBJECT, o.owner);
        struct securable before = large_object_securable(d->a, &o), after = before;

        TRY_RETURN(grant_change_list(d, &g, g.privileges, &before, NULL, &after));
        o.acl = after.acl;
        TRY_RETURN(put_with_roles(store, &o));
    }
    return STATUS_OK;
}

static status give(struct large_store *s, struct large_object *o, uint32_t owner)
{
    if (o->acl != NULL)
        o->acl = acl_replace_role(s->a, o->acl, o->owner, owner);
    o->owner = owner;
    return put_with_roles(s, o);
}

status large_object_set_owner(const struct ddl *d, const PgQuery__Node *object, uint32_t owner)
{
    struct large_store *s;
    struct large_object o;

    TRY_RETURN(lock_written(d, object, &s, &o));
    if (o.owner == owner)
        return STATUS_OK;
    TRY_RETURN(large_object_check_owner(d->c, &o));
    TRY_RETURN(role_check_member(d, owner));
    return give(s, &o, owner);
}

status large_object_set_comment(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    struct large_store *store;
    struct large_object o;

    TRY_RETURN(lock_written(d, s->object, &store, &o));
    TRY_RETURN(large_object_check_owner(d->c, &o));
    return large_object_comment(store, &o, slice_cstr(s->comment));
}

/* ---- the objects of a role ---- */

bool is_of_large_objects(const struct ddl *d, const struct role_dependency *x)
{
    const struct schema_desc *schema = x->target.kind == ACL_ON_SCHEMA && x->target.creator == 0
                                           ? catalog_peek_schema(d->v, x->target.oid)
                                           : NULL;

    return x->kind == DEPENDS_BY_ACL && schema != NULL && schema_is_internal(schema);
}

struct dependents {
    const struct ddl         *d;
    struct role_dependency    record;
    struct role_dependencies *out;
};

static status note_dependent(void *arg, struct arena *a, const struct table_row *row)
{
    struct dependents     *x = arg;
    struct role_dependency found = x->record;
    struct large_object    o;

    TRY_RETURN(large_object_of_row(a, row, &o));
    if (o.owner != found.role && !acl_names_role(o.acl, found.role))
        return STATUS_OK;
    found.kind = o.owner == found.role ? DEPENDS_AS_OWNER : DEPENDS_BY_ACL;
    found.target = (struct acl_target){.kind = ACL_ON_LARGE_OBJECT, .oid = o.oid};
    ARENA_GROW(x->d->a, x->out->items, x->out->count, x->out->capacity);
    x->out->items[x->out->count++] = found;
    return STATUS_OK;
}

status large_objects_list_dependents(const struct ddl *d, struct role_dependencies *list)
{
    struct role_dependencies all = *list;

    *list = (struct role_dependencies){0};
    for (size_t i = 0; i < all.count; i++) {
        struct dependents   x = {d, all.items[i], list};
        size_t              before = list->count;
        struct large_store *s;

        if (!is_of_large_objects(d, &x.record)) {
            ARENA_GROW(d->a, list->items, list->count, list->capacity);
            list->items[list->count++] = x.record;
            continue;
        }
        TRY_RETURN(large_store_open(d->c, d->a, x.record.database_oid, TABLE_LOCK_READ, &s));
        TRY_RETURN(large_store_scan(
            s, &(struct large_scan){
                   .table = LARGE_OBJECTS, .is_current = true, .fn = note_dependent, .arg = &x}));
        if (list->count == before)
            TRY_RETURN(record_role(d, x.record.target.oid, x.record.role, false));
    }
    return STATUS_OK;
}

struct disowning {
    const struct ddl *d;
    uint32_t          role, heir;
};

/* The object may have changed since the scan's snapshot. */
static status disown(void *arg, struct arena *a, const struct table_row *row)
{
    const struct disowning *x = arg;
    struct ddl              d = *x->d;
    struct large_store     *s;
    struct large_object     o;

    d.a = a;
    TRY_RETURN(large_object_of_row(a, row, &o));
    if (o.owner != x->role && (x->heir != 0 || !acl_names_role(o.acl, x->role)))
        return STATUS_OK;
    TRY_RETURN(large_store_open(d.c, a, catalog_view_database(d.v), TABLE_LOCK_WRITE, &s));
    TRY_RETURN(large_object_try_get(s, o.oid, LOCK_UPDATE, &o));
    txn_step(d.c->txn);
    if (o.owner == x->role)
        return x->heir != 0 ? give(s, &o, x->heir) : large_object_delete(s, &o);
    if (x->heir != 0 || !acl_names_role(o.acl, x->role))
        return STATUS_OK;
    struct securable rights = large_object_securable(a, &o);

    TRY_RETURN(grant_remove_role(&d, x->role, &rights));
    o.acl = rights.acl;
    return large_object_put(s, &o);
}

status large_objects_disown(const struct ddl *d, uint32_t role, uint32_t heir)
{
    struct large_store *s;

    TRY_RETURN(large_store_open(d->c, d->a, catalog_view_database(d->v), TABLE_LOCK_WRITE, &s));
    return large_store_scan(s, &(struct large_scan){.table = LARGE_OBJECTS,
                                                    .fn = disown,
                                                    .arg = &(struct disowning){d, role, heir}});
}
