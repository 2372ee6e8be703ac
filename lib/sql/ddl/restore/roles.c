/* Roles are matched by name. An existing role keeps its password and attributes, so that the
 * operator is not locked out. It only gains the password, memberships and settings that it
 * lacks. */
#include "sql/catalog/tenant.h"
#include "sql/ddl/restore/internal.h"

static bool is_role(const struct catalog_restore *r, const struct item *it)
{
    return it < r->items + r->item_count && it->old.kind == OBJECT_ROLE;
}

bool role_is_of_restored_tenant(const struct catalog_restore *r, const struct role_desc *role)
{
    const struct item *owner =
        r->scope == SCOPE_DATABASE
            ? item_by_old(r, REFERENCE_ROLE, r->database->old.database->owner_oid)
            : NULL;

    return owner != NULL && role_is_in_tenant(role, role_tenant(owner->old.role));
}

static uint32_t original_oid(const struct role_desc *r)
{
    return r->original_oid != 0 ? r->original_oid : r->oid;
}

/* NULL: the role has no tenant. A backup from before version 5 has only the tenant's name. */
static const struct item *owner_of_tenant(const struct catalog_restore *r,
                                          const struct role_desc       *role)
{
    if (role->tenant_oid != 0 || role_tenant(role) == NULL)
        return item_by_old(r, REFERENCE_ROLE, role->tenant_oid);
    for (const struct item *it = r->items; is_role(r, it); it++)
        if (role_is_in_tenant(role, it->old.role->name))
            return it;
    return NULL;
}

/* Only ids of the same cluster can be compared. A tenant that was put together again from its
 * undropped database has a new id, but is the same. */
bool role_is_of_replaced_tenant(const struct catalog_restore *r, const struct ddl *d,
                                const struct role_desc *role)
{
    const struct item *owner = owner_of_tenant(r, role);

    if (!r->is_from_here || r->scope == SCOPE_CLUSTER || owner == NULL)
        return false;
    const struct role_desc *now =
        catalog_peek_role(d->v, catalog_find_name(d->v, OBJECT_ROLE, 0, owner->old.role->name));

    return role_owns_tenant(now) && original_oid(now) != original_oid(owner->old.role) &&
           catalog_tenant_of_database(d->v, catalog_peek_database(d->v, r->database->old.oid)) !=
               now->oid;
}

/* Whether its memberships, and its settings for all databases, are restored. */
static bool is_whole(const struct catalog_restore *r, const struct item *it)
{
    return r->scope == SCOPE_CLUSTER || it->use == ITEM_BROUGHT;
}

static bool is_stronger(const struct role_desc *x, const struct role_desc *than)
{
    return !than->superuser &&
           (x->superuser || x->create_role > than->create_role || x->create_db > than->create_db ||
            x->bypass_rls > than->bypass_rls || x->replication > than->replication);
}

static bool logs_in_alike(const struct role_desc *x, const struct role_desc *y)
{
    return x->can_login == y->can_login &&
           (x->verifier == NULL || y->verifier == NULL ? x->verifier == y->verifier
                                                       : ddl_equal(x->verifier, y->verifier));
}

uint32_t catalog_restore_role(const struct catalog_restore *r, uint32_t old_role)
{
    const struct item *it = item_by_old(r, REFERENCE_ROLE, old_role);

    return it != NULL && it->use != ITEM_UNUSED && !it->is_stronger ? it->new.oid : 0;
}

/* ---- the roles themselves ---- */

static bool has_existing_tenant(const struct catalog_restore *r, const struct role_desc *role)
{
    const struct item *owner = owner_of_tenant(r, role);

    return owner != NULL && owner->use == ITEM_EXISTING;
}

static status create(const struct catalog_restore *r, const struct ddl *d, const struct item *it)
{
    struct role_desc role = *it->new.role;
    uint32_t         taken;

    TRY_RETURN(catalog_claim_name(d->v, OBJECT_ROLE, 0, role.name, &taken));
    if (taken != 0)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent creation of role \"%s\"",
                          role.name);
    if (r->scope != SCOPE_CLUSTER && role.can_login && has_existing_tenant(r, it->old.role)) {
        role.can_login = false;
        ddl_warning(
            d, status_new(
                   ST_SUCCESS,
                   "role \"%s\" is restored without LOGIN, because its tenant may have dropped it",
                   role.name));
    }
    if (role_owns_tenant(&role))
        role.original_oid = original_oid(it->old.role);
    role.membership_count = role.settings.count = role.entries.count = 0;
    return catalog_put_role(d->v, &role);
}

/* Otherwise the role would own the restored data, and log in without a password. */
static status add_password(const struct ddl *d, uint32_t oid, const struct role_desc *old)
{
    struct role_desc role;

    TRY_RETURN(role_for_update(d, oid, &role));
    if (role.verifier != NULL)
        return STATUS_OK;
    role.verifier = old->verifier;
    role.valid_until = old->valid_until;
    return catalog_put_role(d->v, &role);
}

static status compare(const struct catalog_restore *r, const struct ddl *d, struct item *it)
{
    const struct role_desc *old = it->old.role, *now;

    TRY_RETURN(catalog_lock(d->v, OBJECT_ROLE, it->match, false));
    if ((now = catalog_peek_role(d->v, it->match)) == NULL)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent drop of role \"%s\"",
                          old->name);
    if (role_tenant(old) != NULL && !role_is_in_tenant(now, role_tenant(old)) &&
        (role_is_of_restored_tenant(r, old) || (role_tenant(now) != NULL && it->is_mentioned)))
        return status_hint(status_new(ST_DUPLICATE_OBJECT,
                                      "role \"%s\" exists, but does not belong to tenant \"%s\"",
                                      now->name, role_tenant(old)),
                           "Rename or drop that role, or set its linera.tenant.");
    /* A tenant can create a role of any free name. */
    bool is_of_other_tenant = role_tenant(now) != NULL && now->oid != it->old.oid &&
                              !role_is_in_tenant(old, role_tenant(now));

    if (is_of_other_tenant && it->is_mentioned)
        return status_hint(
            status_new(ST_DUPLICATE_OBJECT, "role \"%s\" exists, but belongs to tenant \"%s\"",
                       now->name, role_tenant(now)),
            "Rename or drop that role, or reset its linera.tenant until the restore has ended.");
    it->is_stronger = is_of_other_tenant || is_stronger(now, old);
    if (r->scope == SCOPE_CLUSTER && !it->is_stronger && now->verifier == NULL &&
        old->verifier != NULL) {
        TRY_RETURN(add_password(d, it->match, old));
        now = catalog_peek_role(d->v, it->match);
    }
    if (r->scope == SCOPE_CLUSTER &&
        (it->is_stronger || is_stronger(old, now) || !logs_in_alike(old, now)))
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "role \"%s\" exists, and keeps its password and its attributes",
                                  old->name));
    return STATUS_OK;
}

static bool has_membership(const struct role_desc *member, const struct membership *m)
{
    for (size_t i = 0; i < member->membership_count; i++)
        if (member->memberships[i].role == m->role &&
            (m->inheritance == INHERITS_BY_MEMBER || member->memberships[i].grantor == m->grantor))
            return true;
    return false;
}

/* `at` is a position among the memberships of the old role. */
static status join(const struct catalog_restore *r, const struct ddl *d, const struct item *it,
                   size_t at)
{
    struct membership  m = it->new.role->memberships[at];
    const struct item *group = item_by_old(r, REFERENCE_ROLE, it->old.role->memberships[at].role);
    const struct role_desc *now = catalog_peek_role(d->v, m.role);

    if (now == NULL || has_membership(catalog_peek_role(d->v, it->new.oid), &m))
        return STATUS_OK;
    if ((group == NULL || !group->is_stronger) && m.role != OID_ROLE_DATABASE_OWNER &&
        !access_is_member(d->v, m.role, it->new.oid))
        return membership_add(d, it->new.oid, m);
    ddl_warning(d, status_new(ST_SUCCESS,
                              "role \"%s\" does not become a member of role \"%s\", which is not "
                              "the same here",
                              it->old.role->name, now->name));
    return STATUS_OK;
}

status roles_publish(struct catalog_restore *r, const struct ddl *d)
{
    for (struct item *it = r->items; is_role(r, it); it++) {
        if (it->use != ITEM_UNUSED)
            TRY_RETURN(it->use == ITEM_BROUGHT ? create(r, d, it) : compare(r, d, it));
        else if (it->is_mentioned)
            ddl_warning(d, status_new(ST_SUCCESS, "role \"%s\" %s: its rights are left out",
                                      it->old.role->name,
                                      role_is_of_replaced_tenant(r, d, it->old.role)
                                          ? "belonged to an earlier tenant of the same name"
                                          : "does not exist"));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    for (const struct item *it = r->items; is_role(r, it); it++)
        for (size_t i = 0; is_whole(r, it) && i < it->new.role->membership_count; i++)
            TRY_RETURN(join(r, d, it, i));
    return STATUS_OK;
}

/* ---- settings, and privileges on built-in objects ---- */

struct acl_entries roles_fix_entries(struct catalog_restore *r, const struct ddl *d,
                                     struct acl_entries entries)
{
    struct acl_entry *items = ARENA_ARRAY(d->a, struct acl_entry, entries.count + 1);
    uint32_t          bootstrap_role = plan_new_id(r, REFERENCE_ROLE, OID_ROLE_BOOTSTRAP);
    size_t            count = 0;

    for (size_t i = 0; i < entries.count; i++) {
        struct acl_entry e = entries.items[i];

        if (e.target.creator == 0 && e.acl != NULL && bootstrap_role != OID_ROLE_BOOTSTRAP)
            e.acl = acl_replace_role(d->a, e.acl, bootstrap_role, OID_ROLE_BOOTSTRAP);
        if (e.target.creator == 0 || e.target.oid < OID_FIRST_USER ||
            umap_has(&r->by_new, reference_key(REFERENCE_SCHEMA, e.target.oid)))
            items[count++] = e;
    }
    return (struct acl_entries){count, items};
}

static status add_setting(const struct ddl *d, uint32_t oid, struct stored_setting s)
{
    struct role_desc       role;
    struct stored_setting *items;

    TRY_RETURN(role_for_update(d, oid, &role));
    items = ARENA_ARRAY(d->a, struct stored_setting, role.settings.count + 1);
    for (size_t i = 0; i < role.settings.count; i++) {
        items[i] = role.settings.items[i];
        if (items[i].database_oid == s.database_oid && ddl_equal(items[i].name, s.name))
            return STATUS_OK;
    }
    items[role.settings.count] = s;
    role.settings = (struct stored_settings){role.settings.count + 1, items};
    return catalog_put_role(d->v, &role);
}

static bool is_same_target(const struct acl_target *x, const struct acl_target *y)
{
    return x->kind == y->kind && x->oid == y->oid &&
           (x->name == NULL || y->name == NULL ? x->name == y->name : ddl_equal(x->name, y->name));
}

static status add_entry(const struct ddl *d, struct acl_entry e)
{
    struct role_desc  role;
    struct acl_entry *items;

    TRY_RETURN(role_for_update(d, OID_ROLE_BOOTSTRAP, &role));
    items = ARENA_ARRAY(d->a, struct acl_entry, role.entries.count + 1);
    for (size_t i = 0; i < role.entries.count; i++) {
        items[i] = role.entries.items[i];
        if (is_same_target(&items[i].target, &e.target))
            return STATUS_OK;
    }
    items[role.entries.count] = (struct acl_entry){e.target, rights_fix_list(d, e.acl)};
    role.entries = (struct acl_entries){role.entries.count + 1, items};
    return catalog_put_role(d->v, &role);
}

static status publish_settings(struct catalog_restore *r, const struct ddl *d,
                               const struct item *it)
{
    const struct role_desc *role = it->new.role;
    struct acl_entries      entries = roles_fix_entries(r, d, role->entries);

    for (size_t i = 0; i < role->settings.count; i++) {
        struct stored_setting s = role->settings.items[i];
        bool                  is_for_all = s.database_oid == STORED_FOR_EVERYBODY;

        if (s.database_oid == 0 || is_for_all
                ? is_whole(r, it)
                : umap_has(&r->by_new, reference_key(REFERENCE_DATABASE, s.database_oid)))
            TRY_RETURN(add_setting(d, is_for_all ? OID_ROLE_BOOTSTRAP : role->oid, s));
    }
    for (size_t i = 0; r->scope == SCOPE_CLUSTER && i < entries.count; i++)
        TRY_RETURN(add_entry(d, entries.items[i]));
    return sql_maybe_yield(d->c);
}

status roles_publish_settings(struct catalog_restore *r, const struct ddl *d)
{
    for (const struct item *it = r->items; is_role(r, it); it++)
        if (it->use != ITEM_UNUSED)
            TRY_RETURN(publish_settings(r, d, it));
    return STATUS_OK;
}
