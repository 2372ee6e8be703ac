/* Roles belong to the cluster, so several standbys may follow one role, each at its own position,
 * and it may differ here from the start. Therefore:
 *
 * - A role is paired by its *lineage*, which it has in every cluster, and otherwise by its name.
 * - Only the fields that a commit has changed are applied.
 * - A role records the position and the origin of the last such change. An older one is skipped, and
 *   so is one that returns to the cluster that has made it.
 *
 * The database's own descriptor follows field by field too. */
#include "sql/access/access.h"
#include "sql/access/acl.h"
#include "sql/access/securable.h"
#include "sql/catalog/history/foreign.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/standby/internal.h"

static const struct role_desc no_role;

static bool texts_differ(const char *x, const char *y)
{
    return x == NULL || y == NULL ? x != y : !ddl_equal(x, y);
}

/* These use `local`, `before` and `after`. */
#define FOLLOW(field) (local.field = before->field != after->field ? after->field : local.field)
#define FOLLOW_TEXT(field)                                                                         \
    (local.field = texts_differ(before->field, after->field) ? after->field : local.field)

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

/* Apply the changes of the source's settings for the database `from` to those for `to`. */
static void follow_settings(struct arena *a, struct stored_settings *local,
                            const struct stored_settings *before,
                            const struct stored_settings *after, uint32_t from, uint32_t to)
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

/* ---- pairing ---- */

/* The upper half identifies the cluster that has created the role, and the lower is its OID there. */
static uint64_t lineage_of(uint64_t cluster, const struct role_desc *r)
{
    return r->lineage != 0 ? r->lineage : hash_u64(cluster) << 32 | r->oid;
}

static bool have_same_origin(const struct standby *s, const struct role_desc *local,
                             uint64_t lineage)
{
    return lineage_of(s->own_cluster, local) >> 32 == lineage >> 32;
}

/* NULL: it is not paired, or another standby has dropped it. */
static const struct role_desc *paired_role(const struct standby_batch *b, uint32_t source_oid)
{
    return catalog_peek_role(b->d.v, local_id(b->s, REFERENCE_ROLE, source_oid));
}

/* The lock keeps other standbys from creating or dropping roles meanwhile. */
static status list_lineages(struct standby_batch *b)
{
    const struct role_desc **all;
    size_t                   count;

    if (umap_count(&b->lineages) > 0)
        return STATUS_OK;
    TRY_RETURN(catalog_lock_for_update(b->d.v, OBJECT_ROLE, OID_ROLE_BOOTSTRAP));
    TRY_RETURN(catalog_list_roles(b->d.v, b->d.a, &all, &count));
    for (size_t i = 0; i < count; i++)
        umap_put(&b->lineages, lineage_of(b->s->own_cluster, all[i]),
                 (void *)(uintptr_t)all[i]->oid);
    return STATUS_OK;
}

/* Pair the role by its lineage, unless it is paired. *oid is 0 if it does not exist here. */
static status find_role(struct standby_batch *b, const struct role_desc *source, uint32_t *oid)
{
    if (paired_role(b, source->oid) == NULL) {
        TRY_RETURN(list_lineages(b));
        pair_id(b->s, REFERENCE_ROLE, source->oid,
                (uint32_t)(uintptr_t)umap_get(&b->lineages, lineage_of(b->s->cluster, source)));
    }
    *oid = paired_role(b, source->oid) != NULL ? local_id(b->s, REFERENCE_ROLE, source->oid) : 0;
    return STATUS_OK;
}

static bool is_of_other_tenant(const struct standby *s, const struct role_desc *r)
{
    const struct database_desc *database =
        source_lookup(s, OBJECT_DATABASE, s->database_oid).database;
    const char *own = role_tenant(source_lookup(s, OBJECT_ROLE, database->owner_oid).role);

    return own != NULL && role_tenant(r) != NULL && !role_is_in_tenant(r, own);
}

/* ---- changes ---- */

static status provide_role(struct standby_batch *b, uint32_t source_oid);

static bool must_keep_access(const struct standby_batch *b, uint32_t oid)
{
    return role_is_pinned(oid) || oid == b->s->operator_oid;
}

/* Another standby has changed it. The next attempt sees that. */
static status concurrent_change(void)
{
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent change of a role");
}

static status lock_role(struct standby_batch *b, uint32_t oid, bool exclusive,
                        struct role_desc *copy)
{
    TRY_RETURN(exclusive ? catalog_lock(b->d.v, OBJECT_ROLE, oid, true)
                         : catalog_lock_for_update(b->d.v, OBJECT_ROLE, oid));
    const struct role_desc *role = catalog_peek(b->d.v, OBJECT_ROLE, oid).role;

    if (role == NULL)
        return concurrent_change();
    *copy = *role;
    return STATUS_OK;
}

static status take_spare_name(const struct ddl *d, struct role_desc *role)
{
    uint32_t taken;

    role->name = arena_printf(d->a, "linera_former_%u", role->oid);
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_ROLE, 0, role->name, &taken));
    return taken == 0 || taken == role->oid
               ? STATUS_OK
               : status_new(ST_DUPLICATE_OBJECT, "role \"%s\" already exists", role->name);
}

/* If two roles of the primary have had the name, the one at the later position gets it. The other
 * has a spare name until its own renaming or its drop arrives. */
static status take_name(struct standby_batch *b, struct role_desc *role)
{
    const struct standby *s = b->s;
    uint64_t              lineage = lineage_of(s->own_cluster, role);
    struct role_desc      holder;
    uint32_t              taken;
    status                st;

    TRY_RETURN(catalog_claim_name(b->d.v, OBJECT_ROLE, 0, role->name, &taken));
    if (taken == 0 || taken == role->oid)
        return STATUS_OK;
    TRY_RETURN(lock_role(b, taken, true, &holder));
    if (holder.lineage == lineage)
        return concurrent_change();
    if (!must_keep_access(b, taken) &&
        (holder.followed_cluster == s->cluster || have_same_origin(s, &holder, lineage))) {
        TRY_RETURN(take_spare_name(&b->d, holder.followed_lsn > s->lsn ? role : &holder));
        return holder.followed_lsn > s->lsn ? STATUS_OK : catalog_put_role(b->d.v, &holder);
    }
    st = status_new(ST_WRONG_STATE,
                    "role \"%s\" exists here, but is not the primary's role of that name",
                    role->name);
    return status_hint(status_context(st, "following the primary"),
                       "Drop or rename it here, and enable the subscription.");
}

static bool has_membership(const struct role_desc *r, const struct membership *m)
{
    for (const struct membership *x = r->memberships; x < r->memberships + r->membership_count; x++)
        if (x->role == m->role && x->grantor == m->grantor && x->is_admin == m->is_admin &&
            x->refuses_set == m->refuses_set && x->inheritance == m->inheritance)
            return true;
    return false;
}

static uint32_t translate_role(struct standby_batch *b, uint32_t source_oid)
{
    return role_is_predefined(source_oid) ? source_oid : local_id(b->s, REFERENCE_ROLE, source_oid);
}

/* Replace the local memberships in the source's role `group` by those of `after`. */
static status follow_group(struct standby_batch *b, struct role_desc *local,
                           const struct role_desc *after, uint32_t group)
{
    struct membership *list = ARENA_ARRAY(b->d.a, struct membership,
                                          local->membership_count + after->membership_count + 1);
    size_t             count = 0;

    for (size_t i = 0; i < after->membership_count; i++)
        if (after->memberships[i].role == group)
            TRY_RETURN(provide_role(b, group));
    uint32_t role = translate_role(b, group);

    for (size_t i = 0; i < local->membership_count; i++)
        if (local->memberships[i].role != role)
            list[count++] = local->memberships[i];
    for (size_t i = 0; i < after->membership_count; i++) {
        struct membership m = after->memberships[i];

        if (m.role != group)
            continue;
        if (role == local->oid || access_is_member(b->d.v, role, local->oid))
            return standby_differs(
                arena_printf(b->d.a, "role \"%s\" would become a member of itself", local->name));
        m.role = role;
        m.grantor = m.grantor != OID_ROLE_BOOTSTRAP && paired_role(b, m.grantor) != NULL
                        ? translate_role(b, m.grantor)
                        : OID_ROLE_BOOTSTRAP;
        list[count++] = m;
    }
    local->memberships = list;
    local->membership_count = count;
    return STATUS_OK;
}

static status follow_memberships(struct standby_batch *b, struct role_desc *local,
                                 const struct role_desc *before, const struct role_desc *after)
{
    const struct role_desc *both[] = {before, after};

    for (size_t side = 0; side < ARRAY_LEN(both); side++)
        for (size_t i = 0; i < both[side]->membership_count; i++)
            if (!has_membership(both[1 - side], &both[side]->memberships[i]))
                TRY_RETURN(follow_group(b, local, after, both[side]->memberships[i].role));
    return STATUS_OK;
}

/* All but the settings for this database. */
static status follow_attributes(struct standby_batch *b, struct role_desc *role,
                                const struct role_desc *before, const struct role_desc *after)
{
    struct role_desc local = *role;

    FOLLOW_TEXT(name);
    if (!must_keep_access(b, local.oid)) {
        FOLLOW(superuser);
        FOLLOW(can_login);
    }
    FOLLOW(create_db);
    FOLLOW(create_role);
    FOLLOW(inherit);
    FOLLOW(replication);
    FOLLOW(bypass_rls);
    FOLLOW(connection_limit);
    FOLLOW(needs_admin);
    FOLLOW_TEXT(verifier);
    FOLLOW_TEXT(valid_until);
    FOLLOW_TEXT(comment);
    if (before->tenant_oid != after->tenant_oid) {
        TRY_RETURN(provide_role(b, after->tenant_oid));
        local.tenant_oid = translate_role(b, after->tenant_oid);
    }
    follow_settings(b->d.a, &local.settings, &before->settings, &after->settings, 0, 0);
    TRY_RETURN(follow_memberships(b, &local, before, after));
    if (!ddl_equal(local.name, role->name)) {
        TRY_RETURN(catalog_lock(b->d.v, OBJECT_ROLE, local.oid, true));
        TRY_RETURN(take_name(b, &local));
    }
    *role = local;
    return STATUS_OK;
}

static bool is_unchanged(const struct standby_batch *b, const struct role_desc *next)
{
    return descriptors_are_alike(b->s->heap, catalog_peek(b->d.v, OBJECT_ROLE, next->oid),
                                 (struct descriptor){OBJECT_ROLE, next->oid, {next}});
}

static status change_role(struct standby_batch *b, uint32_t oid, const struct role_desc *before,
                          const struct role_desc *after, bool follows_attributes)
{
    const struct standby *s = b->s;
    struct role_desc      local;

    TRY_RETURN(lock_role(b, oid, false, &local));
    if (follows_attributes && s->lsn >= local.followed_lsn)
        TRY_RETURN(follow_attributes(b, &local, before, after));
    if (!is_unchanged(b, &local)) {
        local.followed_lsn = s->lsn;
        local.followed_cluster = s->cluster;
    }
    follow_settings(b->d.a, &local.settings, &before->settings, &after->settings, s->database_oid,
                    b->d.c->database_oid);
    return is_unchanged(b, &local) ? STATUS_OK : catalog_put_role(b->d.v, &local);
}

static status create_role(struct standby_batch *b, const struct role_desc *source)
{
    struct role_desc role = {.name = source->name,
                             .lineage = lineage_of(b->s->cluster, source),
                             .followed_lsn = b->s->lsn,
                             .followed_cluster = b->s->cluster};

    TRY_RETURN(sql_check_stack(b->d.c));
    TRY_RETURN(catalog_new_oid(b->d.v, &role.oid));
    TRY_RETURN(take_name(b, &role));
    pair_id(b->s, REFERENCE_ROLE, source->oid, role.oid);
    TRY_RETURN(catalog_put_role(b->d.v, &role));
    return change_role(b, role.oid, &(struct role_desc){.name = source->name}, source, true);
}

static status provide_role(struct standby_batch *b, uint32_t source_oid)
{
    const struct role_desc *source = source_lookup(b->s, OBJECT_ROLE, source_oid).role;
    uint32_t                oid;

    if (source_oid == 0 || role_is_predefined(source_oid))
        return STATUS_OK;
    if (source == NULL)
        return standby_differs("an object there names a role that does not exist");
    TRY_RETURN(find_role(b, source, &oid));
    if (oid == 0)
        return create_role(b, source);
    TRY_RETURN(catalog_lock(b->d.v, OBJECT_ROLE, oid, false));
    return paired_role(b, source_oid) != NULL ? STATUS_OK : concurrent_change();
}

status roles_provide(struct standby_batch *b, struct descriptor d)
{
    SCOPED(arena) struct arena *a = arena_new(b->s->heap, b->s->account);
    struct id_list              roles = {0};

    TRY_RETURN(list_ids(a, d, REFERENCE_ROLE, &roles));
    for (size_t i = 0; i < roles.count; i++)
        TRY_RETURN(provide_role(b, roles.items[i]));
    return STATUS_OK;
}

/* Objects of another database may still need the role, if its standby is behind. That one drops it
 * then. Meanwhile the role has no login, no members, and a name that is not in the way. */
static status drop_role(struct standby_batch *b, uint32_t oid)
{
    struct role_desc local;
    status           st;

    if (must_keep_access(b, oid))
        return STATUS_OK;
    TRY_RETURN(lock_role(b, oid, true, &local));
    st = role_remove(&b->d, &local);
    if (status_code(st) != ST_DEPENDENT_OBJECTS)
        return st;
    st_clear(st);
    TRY_RETURN(membership_forget(&b->d, oid));
    local.can_login = false;
    local.followed_lsn = MAX(local.followed_lsn, b->s->lsn);
    local.followed_cluster = b->s->cluster;
    if (!role_owns_tenant(&local)) /* its members have its name */
        TRY_RETURN(take_spare_name(&b->d, &local));
    return catalog_put_role(b->d.v, &local);
}

status role_follow(struct standby_batch *b, const struct source_change *c)
{
    const struct standby   *s = b->s;
    const struct role_desc *before = c->before.role, *after = c->after.role;
    bool                    is_own = s->cluster == s->own_cluster;
    uint32_t                oid;

    if (before == NULL && after == NULL)
        return STATUS_OK;
    TRY_RETURN(list_lineages(b));
    TRY_RETURN(find_role(b, after != NULL ? after : before, &oid));
    if (after == NULL)
        return oid == 0 || is_own ? STATUS_OK : drop_role(b, oid);
    is_own |= after->followed_cluster == s->own_cluster &&
              (before == NULL || after->followed_lsn != before->followed_lsn);
    if (oid != 0)
        return change_role(b, oid, before != NULL ? before : &no_role, after,
                           before != NULL && !is_own);
    return before == NULL && !is_own && !is_of_other_tenant(s, after) ? create_role(b, after)
                                                                      : STATUS_OK;
}

/* A tenant can create a role of any free name. */
static uint32_t find_by_name(const struct standby_batch *b, const struct role_desc *source)
{
    const struct role_desc *local =
        catalog_peek_role(b->d.v, catalog_find_name(b->d.v, OBJECT_ROLE, 0, source->name));

    if (local == NULL || is_of_other_tenant(b->s, source) ||
        texts_differ(role_tenant(local), role_tenant(source)) ||
        have_same_origin(b->s, local, lineage_of(b->s->cluster, source)))
        return 0;
    return local->oid;
}

static status adopt_role(struct standby_batch *b, uint32_t oid, const struct role_desc *source)
{
    struct role_desc local;

    TRY_RETURN(lock_role(b, oid, false, &local));
    if (local.lineage != 0)
        return STATUS_OK;
    local.lineage = lineage_of(b->s->cluster, source);
    local.followed_lsn = b->s->lsn;
    local.followed_cluster = b->s->cluster;
    return catalog_put_role(b->d.v, &local);
}

static status pair_role(struct standby_batch *b, const struct role_desc *source, bool creates)
{
    uint32_t oid;

    TRY_RETURN(find_role(b, source, &oid));
    if (oid == 0 && (oid = find_by_name(b, source)) != 0) {
        pair_id(b->s, REFERENCE_ROLE, source->oid, oid);
        if (creates)
            TRY_RETURN(adopt_role(b, oid, source));
    }
    if (oid != 0 && creates)
        TRY_RETURN(change_role(b, oid, &no_role, source, false));
    return sql_maybe_yield(b->d.c);
}

status roles_pair(struct standby_batch *b, bool creates)
{
    size_t                   count;
    const struct descriptor *all = source_list(b->s, b->d.a, &count), *d;

    for (d = all; d < all + count; d++)
        if (d->kind == OBJECT_ROLE)
            TRY_RETURN(pair_role(b, d->role, creates));
    for (d = all; creates && d < all + count; d++)
        if (d->kind == OBJECT_ROLE && !is_of_other_tenant(b->s, d->role))
            TRY_RETURN(provide_role(b, d->oid));
    return STATUS_OK;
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

status database_follow(struct standby_batch *b, const struct source_change *c)
{
    const struct database_desc  none = {0}, *after = c->after.database;
    const struct database_desc *before = c->before.any != NULL ? c->before.database : &none;
    uint32_t                    oid = b->d.c->database_oid;
    struct descriptor           translated, now;
    struct database_desc        local;

    TRY_RETURN(source_translate(b->s, b->d.a, c->after, &translated));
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
    follow_settings(b->d.a, &local.settings, &before->settings, &after->settings, 0, 0);
    if (descriptors_are_alike(b->s->heap, now, (struct descriptor){OBJECT_DATABASE, oid, {&local}}))
        return STATUS_OK;
    return catalog_put_database(b->d.v, &local);
}
