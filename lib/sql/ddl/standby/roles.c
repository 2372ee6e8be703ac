/* Roles belong to the cluster, so several standbys may follow one role, each at its own position,
 * and it may differ here from the start. Therefore:
 *
 * - A role is paired by its *lineage*, which it has in every cluster, and otherwise by its name.
 * - Only the fields that a commit has changed are applied.
 * - A role records the position and the origin of the last such change. An older one is skipped, and
 *   so is one that returns to the cluster that has made it.
 * - The standby of a tenant's database leaves the roles of other tenants alone. */
#include "sql/access/access.h"
#include "sql/access/acl.h"
#include "sql/access/dependency.h"
#include "sql/access/securable.h"
#include "sql/catalog/history/foreign.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/standby/internal.h"

static const struct role_desc no_role;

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

    return own != NULL && role_tenant(r) != NULL && !role_is_in_tenant(r, own) &&
           (r->tenant_oid == 0 || r->tenant_oid != database->tenant_oid); /* it may be renamed */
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

uint32_t translate_role(struct standby_batch *b, uint32_t source_oid)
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

/* A role of another tenant only stands for its name. */
static status create_role(struct standby_batch *b, const struct role_desc *source)
{
    struct role_desc bare = {.name = source->name};
    struct role_desc role = {.name = source->name,
                             .lineage = lineage_of(b->s->cluster, source),
                             .followed_lsn = b->s->lsn,
                             .followed_cluster = b->s->cluster};

    TRY_RETURN(sql_check_stack(b->d.c));
    TRY_RETURN(catalog_new_oid(b->d.v, &role.oid));
    TRY_RETURN(take_name(b, &role));
    pair_id(b->s, REFERENCE_ROLE, source->oid, role.oid);
    TRY_RETURN(catalog_put_role(b->d.v, &role));
    return is_of_other_tenant(b->s, source) ? STATUS_OK
                                            : change_role(b, role.oid, &bare, source, true);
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

/* For example one whose migration has ended. */
static status serves_own_database(struct standby_batch *b, uint32_t oid, bool *out)
{
    struct role_dependencies list = {0};

    *out = false;
    catalog_view_see_all(b->d.v, true);
    status st = role_dependencies(b->d.v, b->d.a, oid, &list);

    for (const struct role_dependency *x = list.items; x < list.items + list.count; x++) {
        const struct database_desc *database = catalog_peek_database(
            b->d.v, x->target.kind == ACL_ON_DATABASE ? x->target.oid : x->database_oid);

        *out |= database != NULL && !database->is_standby;
    }
    catalog_view_see_all(b->d.v, false);
    return st;
}

/* The role stays if a database needs it that is no standby. One that is, and is behind, drops it
 * later. Meanwhile the role has no login, no members, and a name that is not in the way. */
static status drop_role(struct standby_batch *b, uint32_t oid)
{
    struct role_desc local;
    bool             stays;
    status           st;

    if (must_keep_access(b, oid))
        return STATUS_OK;
    TRY_RETURN(lock_role(b, oid, true, &local));
    st = role_remove(&b->d, &local);
    if (status_code(st) != ST_DEPENDENT_OBJECTS)
        return st;
    st_clear(st);
    TRY_RETURN(serves_own_database(b, oid, &stays));
    if (stays)
        return STATUS_OK;
    TRY_RETURN(membership_forget(&b->d, oid));
    local.can_login = false;
    local.followed_lsn = MAX(local.followed_lsn, b->s->lsn);
    local.followed_cluster = b->s->cluster;
    if (!role_owns_tenant(&local)) /* its members have its name */
        TRY_RETURN(take_spare_name(&b->d, &local));
    return catalog_put_role(b->d.v, &local);
}

/* ---- privileges on parameters and tablespaces, which the bootstrap role stores ---- */

static uint32_t privileges_of(const struct acl_entries *entries, const struct acl_target *target,
                              uint32_t grantee)
{
    const struct acl *acl = acl_entries_find(entries, target);
    uint32_t          privileges = 0;

    for (size_t i = 0; i < acl_count(acl); i++)
        if (acl->items[i].grantee == grantee)
            privileges |= acl->items[i].privileges;
    return privileges;
}

static status set_privileges(struct standby_batch *b, struct acl_target target, uint32_t grantee,
                             uint32_t privileges)
{
    struct acl_batch  batch = {0};
    struct securable  s;
    const struct acl *acl;

    if (!securable_find(b->d.v, target, &s))
        return STATUS_OK;
    acl = s.acl != NULL ? s.acl : acl_default(b->d.a, target.kind, s.owner);
    for (const struct acl_item *x = acl->items, *end = x + acl->count; x < end; x++)
        if (x->grantee == grantee)
            acl = acl_remove(b->d.a, acl, *x);
    if (privileges != 0)
        acl = acl_add(b->d.a, acl, (struct acl_item){grantee, s.owner, privileges});
    acl_batch_add(&b->d, &batch, &s, acl);
    return acl_batch_write(&b->d, &batch);
}

static status follow_entry(struct standby_batch *b, const struct source_change *c,
                           const struct acl_entry *e)
{
    for (const struct acl_item *x = e->acl->items; x < e->acl->items + e->acl->count; x++) {
        const struct role_desc *source = source_lookup(b->s, OBJECT_ROLE, x->grantee).role;
        uint32_t now = privileges_of(&c->after.role->entries, &e->target, x->grantee);

        if (now == privileges_of(&c->before.role->entries, &e->target, x->grantee) ||
            x->grantee == OID_ROLE_BOOTSTRAP || is_of_other_tenant(b->s, source))
            continue;
        if (now != 0)
            TRY_RETURN(provide_role(b, x->grantee));
        if (x->grantee == 0 || translate_role(b, x->grantee) != 0)
            TRY_RETURN(set_privileges(b, e->target, translate_role(b, x->grantee), now));
    }
    return STATUS_OK;
}

static status follow_entries(struct standby_batch *b, const struct source_change *c)
{
    const struct acl_entries *both[] = {&c->before.role->entries, &c->after.role->entries};
    struct role_desc          old, local;

    TRY_RETURN(lock_role(b, OID_ROLE_BOOTSTRAP, false, &old));
    size_t mark = catalog_change_mark(b->d.v);

    for (size_t side = 0; side < ARRAY_LEN(both) && b->s->lsn >= old.followed_lsn; side++)
        for (size_t i = 0; i < both[side]->count; i++)
            TRY_RETURN(follow_entry(b, c, &both[side]->items[i]));
    if (catalog_change_mark(b->d.v) == mark)
        return STATUS_OK;
    TRY_RETURN(lock_role(b, OID_ROLE_BOOTSTRAP, false, &local));
    local.followed_lsn = b->s->lsn;
    local.followed_cluster = b->s->cluster;
    return catalog_put_role(b->d.v, &local);
}

/* ---- a commit's change of a role ---- */

/* A role is created before it joins its tenant, so it may have been copied. The copy is removed,
 * unless something uses it, or that tenant is here too. */
static status leave_to_tenant(struct standby_batch *b, uint32_t oid, const struct role_desc *before,
                              const struct role_desc *source)
{
    const struct role_desc *owner = source_lookup(b->s, OBJECT_ROLE, source->tenant_oid).role;
    uint32_t                owner_oid = 0;
    struct role_desc        local;

    if (owner != NULL && owner != source)
        TRY_RETURN(find_role(b, owner, &owner_oid));
    if (role_tenant(before) != NULL) /* it leaves this tenant */
        return owner_oid != 0 ? change_role(b, oid, before, source, true) : drop_role(b, oid);
    if (owner_oid != 0 || source->lineage != 0 || must_keep_access(b, oid))
        return STATUS_OK;
    TRY_RETURN(lock_role(b, oid, true, &local));
    status st = role_tenant(&local) == NULL ? role_remove(&b->d, &local) : STATUS_OK;

    if (status_code(st) != ST_DEPENDENT_OBJECTS)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status role_follow(struct standby_batch *b, const struct source_change *c)
{
    const struct standby   *s = b->s;
    const struct role_desc *before = c->before.role, *after = c->after.role;
    bool                    is_own = s->cluster == s->own_cluster;
    bool                    was_followed = before != NULL && !is_of_other_tenant(s, before);
    uint32_t                oid;

    if (!was_followed && (after == NULL || is_of_other_tenant(s, after)))
        return STATUS_OK;
    TRY_RETURN(list_lineages(b));
    TRY_RETURN(find_role(b, after != NULL ? after : before, &oid));
    if (after == NULL)
        return oid == 0 || is_own ? STATUS_OK : drop_role(b, oid);
    is_own |= after->followed_cluster == s->own_cluster &&
              (before == NULL || after->followed_lsn != before->followed_lsn);
    if (is_of_other_tenant(s, after))
        return oid == 0 || is_own ? STATUS_OK : leave_to_tenant(b, oid, before, after);
    if (c->oid == OID_ROLE_BOOTSTRAP && before != NULL && !is_own)
        TRY_RETURN(follow_entries(b, c));
    if (oid != 0)
        return change_role(b, oid, before != NULL ? before : &no_role, after,
                           before != NULL && !is_own);
    return !was_followed && !is_own ? create_role(b, after) : STATUS_OK;
}

/* ---- the start ---- */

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
