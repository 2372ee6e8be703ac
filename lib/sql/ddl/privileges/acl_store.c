/* Writes ACLs into the descriptors that access/securable.h specifies. */
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/named/named.h"

static bool is_relation(enum acl_kind kind)
{
    return kind == ACL_ON_TABLE || kind == ACL_ON_SEQUENCE || kind == ACL_ON_COLUMN;
}

/* ---- locking ---- */

static status lock_database(const struct ddl *d, uint32_t oid)
{
    const struct database_desc *pinned;

    TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_DATABASE, oid));
    TRY_RETURN(catalog_database_by_oid(d->v, oid, &pinned));
    return pinned != NULL ? STATUS_OK
                          : status_new(ST_UNDEFINED_DATABASE, "the database was dropped meanwhile");
}

status acl_lock_entry(const struct ddl *d, const struct acl_target *target)
{
    struct role_desc pinned;

    return acl_target_is_global(target) ? role_for_update(d, OID_ROLE_BOOTSTRAP, &pinned)
                                        : lock_database(d, catalog_view_database(d->v));
}

/* A single-statement transaction does not wait for the users of a table: they check the newest ACL,
 * whichever version they have locked. In a transaction block, later statements need the full
 * lock. */
static void let_writers_in(const struct ddl *d, bool wanted)
{
    bool is_alone = d->hooks != NULL && d->hooks->job_text.size > 0;

    catalog_view_act_for(d->v, 0, wanted && is_alone);
}

static status lock_type(const struct ddl *d, uint32_t oid)
{
    const struct table_desc *t;
    struct named_desc       *n;

    return row_type_relation(oid) != 0
               ? catalog_lock_by_oid(d->v, row_type_relation(oid), TABLE_LOCK_EXTEND, &t)
               : named_lock_any(d, oid, false, &n);
}

static status acquire_descriptor_lock(const struct ddl *d, const struct acl_target *target)
{
    const struct schema_desc *schema;
    const struct table_desc  *t;

    if (target->kind == ACL_ON_DATABASE)
        return lock_database(d, target->oid);
    if (target->kind == ACL_ON_SCHEMA) {
        TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_SCHEMA, target->oid));
        return catalog_schema_by_oid(d->v, target->oid, &schema);
    }
    if (target->kind == ACL_ON_FUNCTION)
        return named_lock_any(d, target->oid, false, &(struct named_desc *){0});
    if (target->kind == ACL_ON_TYPE)
        return lock_type(d, acl_type_of(target->oid));
    let_writers_in(d, true);
    status st = catalog_lock_by_oid(d->v, target->oid, TABLE_LOCK_EXTEND, &t);

    let_writers_in(d, false);
    return st;
}

status acl_lock(const struct ddl *d, struct acl_target target, struct securable *out, bool *found)
{
    *found = securable_find(d->v, target, out);
    if (!*found)
        return STATUS_OK;
    TRY_RETURN(out->is_stored ? acquire_descriptor_lock(d, &target) : acl_lock_entry(d, &target));
    *found = securable_find(d->v, target, out);
    return STATUS_OK;
}

/* ---- writing ---- */

void acl_batch_add(const struct ddl *d, struct acl_batch *b, const struct securable *s,
                   const struct acl *acl)
{
    /* A column or a parameter has an ACL only while it has at least one grant. */
    if ((s->target.kind == ACL_ON_COLUMN || s->target.kind == ACL_ON_PARAMETER) &&
        acl_equal(acl, acl_default(d->a, s->target.kind, s->owner)))
        acl = NULL;
    ARENA_GROW(d->a, b->items, b->count, b->capacity);
    b->items[b->count] = *s;
    b->items[b->count++].acl = acl;
}

static bool is_of_relation(const struct securable *s, uint32_t oid)
{
    return s->is_stored && is_relation(s->target.kind) && s->target.oid == oid;
}

/* Consumes the ACLs of one relation, starting at *at. */
static status write_relation(const struct ddl *d, const struct acl_batch *b, size_t *at)
{
    uint32_t           oid = b->items[*at].target.oid;
    struct table_desc *t = table_desc_copy(d->a, catalog_peek_table(d->v, oid), 0);

    for (; *at < b->count && is_of_relation(&b->items[*at], oid); ++*at) {
        const struct securable *s = &b->items[*at];

        if (s->target.kind == ACL_ON_COLUMN)
            t->columns[s->target.column - 1].acl = s->acl;
        else
            t->acl = s->acl;
    }
    let_writers_in(d, true);
    status st = catalog_put_table(d->v, t);

    let_writers_in(d, false);
    return st;
}

static status write_type(const struct ddl *d, const struct securable *s)
{
    if (row_type_relation(s->target.oid) != 0) {
        struct table_desc t = *catalog_peek_table(d->v, row_type_relation(s->target.oid));

        t.type_acl = s->acl;
        return catalog_put_table(d->v, &t);
    }
    struct named_desc n = *catalog_pin_named(d->v, s->target.oid);

    n.acl = s->acl;
    return catalog_put_named(d->v, &n);
}

static status write_container(const struct ddl *d, const struct securable *s)
{
    if (s->target.kind == ACL_ON_SCHEMA) {
        struct schema_desc schema = *catalog_peek_schema(d->v, s->target.oid);

        schema.acl = s->acl;
        return catalog_put_schema(d->v, &schema);
    }
    struct database_desc database = *catalog_peek_database(d->v, s->target.oid);

    database.acl = s->acl;
    return catalog_put_database(d->v, &database);
}

/* False if the batch has no change for this list of entries. */
static bool merge_entries(const struct ddl *d, const struct acl_batch *b, bool is_global,
                          struct acl_entries *list)
{
    struct acl_entry *items = ARENA_ARRAY(d->a, struct acl_entry, list->count + b->count + 1);
    size_t            count = list->count;
    bool              has_changed = false;

    for (size_t i = 0; i < count; i++)
        items[i] = list->items[i];
    for (size_t i = 0; i < b->count; i++) {
        const struct securable *s = &b->items[i];
        size_t                  at = 0;

        if (s->is_stored || acl_target_is_global(&s->target) != is_global)
            continue;
        while (at < count && !acl_target_equal(&items[at].target, &s->target))
            at++;
        count = MAX(count, at + 1);
        items[at] = (struct acl_entry){s->target, s->acl};
        has_changed = true;
    }
    *list = (struct acl_entries){.items = items};
    for (size_t i = 0; i < count; i++)
        if (items[i].acl != NULL)
            items[list->count++] = items[i];
    return has_changed;
}

static status write_entries(const struct ddl *d, const struct acl_batch *b)
{
    struct role_desc bootstrap = *catalog_peek_role(d->v, OID_ROLE_BOOTSTRAP);

    if (merge_entries(d, b, true, &bootstrap.entries))
        TRY_RETURN(catalog_put_role(d->v, &bootstrap));
    if (catalog_own_database(d->v) == NULL)
        return STATUS_OK;
    struct database_desc database = *catalog_own_database(d->v);

    return merge_entries(d, b, false, &database.entries) ? catalog_put_database(d->v, &database)
                                                         : STATUS_OK;
}

status acl_batch_write(const struct ddl *d, const struct acl_batch *b)
{
    for (size_t at = 0; at < b->count;) {
        const struct securable *s = &b->items[at];

        if (!s->is_stored)
            at++;
        else if (!securable_find(d->v, s->target, &(struct securable){0})) /* the lock is lost */
            return status_new(ST_SERIALIZATION,
                              "could not serialize access due to a concurrent drop of %s %s",
                              s->noun, s->name);
        else if (s->target.kind == ACL_ON_TYPE || s->target.kind == ACL_ON_FUNCTION)
            TRY_RETURN(write_type(d, &b->items[at++]));
        else if (is_relation(s->target.kind))
            TRY_RETURN(write_relation(d, b, &at));
        else
            TRY_RETURN(write_container(d, &b->items[at++]));
    }
    return write_entries(d, b);
}
