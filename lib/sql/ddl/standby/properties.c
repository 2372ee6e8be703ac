/* Stored settings, and the database's own descriptor. Like roles, they follow field by field. */
#include "sql/access/acl.h"
#include "sql/ddl/standby/internal.h"

/* ---- settings ---- */

static void set_setting(struct arena *a, struct stored_settings *all, struct stored_setting s)
{
    struct stored_setting *items = ARENA_ARRAY(a, struct stored_setting, all->count + 1);
    size_t                 count = 0;

    for (const struct stored_setting *x = all->items; x < all->items + all->count; x++) {
        if (x->database_oid != s.database_oid || !ddl_equal(x->name, s.name)) {
            items[count++] = *x;
        } else if (s.value != NULL) {
            items[count++] = s;
            s.value = NULL;
        }
    }
    if (s.value != NULL)
        items[count++] = s;
    *all = (struct stored_settings){count, items};
}

void follow_settings(struct arena *a, struct stored_settings *local,
                     const struct stored_settings *before, const struct stored_settings *after,
                     uint32_t from, uint32_t to)
{
    const struct stored_settings *both[] = {before, after};

    for (size_t side = 0; side < ARRAY_LEN(both); side++) {
        for (size_t i = 0; i < both[side]->count; i++) {
            const char *name = both[side]->items[i].name;
            const char *value = stored_setting_find(after, from, name, NULL);

            if (texts_differ(stored_setting_find(before, from, name, NULL), value))
                set_setting(a, local, (struct stored_setting){to, name, value});
        }
    }
}

/* ---- the database ---- */

/* Built-in objects belong to each cluster's bootstrap role. */
static struct acl_entries with_own_bootstrap(struct standby_batch *b, struct acl_entries entries)
{
    struct acl_entry *items = ARENA_ARRAY(b->d.a, struct acl_entry, entries.count + 1);
    uint32_t          theirs = translate_role(b, OID_ROLE_BOOTSTRAP);

    for (size_t i = 0; i < entries.count; i++) {
        items[i] = entries.items[i];
        if (items[i].target.creator == 0 && items[i].acl != NULL && theirs != 0 &&
            theirs != OID_ROLE_BOOTSTRAP)
            items[i].acl = acl_replace_role(b->d.a, items[i].acl, theirs, OID_ROLE_BOOTSTRAP);
    }
    return (struct acl_entries){entries.count, items};
}

static struct descriptor before_batch(const struct standby_batch *b, enum object_kind kind,
                                      uint32_t oid)
{
    size_t number = (uintptr_t)umap_get(&b->changed, source_key(kind, oid));

    return number != 0 ? b->changes[number - 1].before : source_lookup(b->s, kind, oid);
}

/* With those for all roles, which must not reach this cluster's other databases. */
static struct stored_settings effective_settings(struct arena               *a,
                                                 const struct database_desc *database,
                                                 const struct role_desc     *bootstrap)
{
    struct stored_settings all = database->settings;

    for (size_t i = 0; bootstrap != NULL && i < bootstrap->settings.count; i++) {
        const struct stored_setting *x = &bootstrap->settings.items[i];

        if (x->database_oid == STORED_FOR_EVERYBODY &&
            stored_setting_find(&all, 0, x->name, NULL) == NULL)
            set_setting(a, &all, (struct stored_setting){0, x->name, x->value});
    }
    return all;
}

status database_follow(struct standby_batch *b)
{
    struct descriptor           source = source_lookup(b->s, OBJECT_DATABASE, b->s->database_oid);
    const struct database_desc  none = {0}, *after = source.database;
    const struct database_desc *before =
        before_batch(b, OBJECT_DATABASE, b->s->database_oid).database;
    const struct role_desc *bootstrap_before =
        before_batch(b, OBJECT_ROLE, OID_ROLE_BOOTSTRAP).role;
    const struct role_desc *bootstrap = source_lookup(b->s, OBJECT_ROLE, OID_ROLE_BOOTSTRAP).role;
    uint32_t                oid = b->d.c->database_oid;
    struct descriptor       translated, now;
    struct database_desc    local;

    if (after == NULL || (before == after && bootstrap_before == bootstrap))
        return STATUS_OK;
    if (before == NULL) {
        before = &none;
        bootstrap_before = NULL;
    }
    struct stored_settings settings_before = effective_settings(b->d.a, before, bootstrap_before);
    struct stored_settings settings = effective_settings(b->d.a, after, bootstrap);

    TRY_RETURN(source_translate(b->s, b->d.a, source, &translated));
    TRY_RETURN(catalog_lock_for_update(b->d.v, OBJECT_DATABASE, oid));
    if ((now = catalog_peek(b->d.v, OBJECT_DATABASE, oid)).any == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database %u does not exist", oid);
    local = *now.database;
    local.owner_oid = translated.database->owner_oid;
    local.acl = translated.database->acl;
    local.entries = with_own_bootstrap(b, translated.database->entries);
    local.dialect = after->dialect;
    local.newest_dialect = MAX(local.newest_dialect, after->newest_dialect);
    FOLLOW(has_connection_limit);
    FOLLOW(connection_limit);
    FOLLOW(survives_region);
    FOLLOW(is_restricted);
    FOLLOW_TEXT(comment);
    FOLLOW_TEXT(primary_region);
    FOLLOW_TEXT(regions);
    FOLLOW_TEXT(zone);
    follow_settings(b->d.a, &local.settings, &settings_before, &settings, 0, 0);
    if (descriptors_are_alike(b->s->heap, now, (struct descriptor){OBJECT_DATABASE, oid, {&local}}))
        return STATUS_OK;
    return catalog_put_database(b->d.v, &local);
}
