#include "sql/catalog/tenant.h"

#include "base/search.h"
#include "cluster/setting_read.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/payer.h"

/* ---- names ---- */

const char *role_tenant(const struct role_desc *r)
{
    for (size_t i = 0; r != NULL && i < r->settings.count; i++)
        if (strcmp(r->settings.items[i].name, TENANT_SETTING) == 0)
            return r->settings.items[i].value;
    return NULL;
}

bool role_is_in_tenant(const struct role_desc *r, const char *tenant)
{
    const char *own = role_tenant(r);

    return own != NULL && tenant != NULL && strcmp(own, tenant) == 0;
}

bool role_owns_tenant(const struct role_desc *r)
{
    return r != NULL && role_is_in_tenant(r, r->name);
}

bool setting_limits_group(const char *name)
{
    static const char *const names[] = {TENANT_SETTING,           "linera.cpu_weight",
                                        "linera.max_connections", "linera.max_disk",
                                        "linera.max_history",     "linera.suspended"};

    return cstrs_contain(names, ARRAY_LEN(names), name);
}

bool role_is_limited(const struct role_desc *r)
{
    for (size_t i = 0; r != NULL && i < r->settings.count; i++)
        if (setting_limits_group(r->settings.items[i].name))
            return true;
    return false;
}

/* ---- ids ---- */

uint32_t catalog_named_tenant(const struct catalog_view *v, const struct role_desc *r)
{
    const char *name = role_tenant(r);

    if (name == NULL || strcmp(name, r->name) == 0)
        return name != NULL ? r->oid : 0;
    struct mention_cursor c = mentions_open(v, mention_of_name(MENTION_NAME, 0, name));

    for (const struct object *o; (o = mentions_next_unconfined(&c)) != NULL;)
        if (o->kind == OBJECT_ROLE && strcmp(o->role->name, name) == 0)
            return o->oid;
    return 0;
}

/* An older release may have dropped the role that a setting names. The member stays confined. */
static uint32_t tenant_of(const struct catalog_view *v, const struct role_desc *r)
{
    if (r == NULL || r->tenant_oid != 0 || role_tenant(r) == NULL)
        return r != NULL ? r->tenant_oid : 0;
    uint32_t owner = catalog_named_tenant(v, r);

    return owner != 0 ? owner : r->oid;
}

uint32_t catalog_tenant_of_role(const struct catalog_view *v, uint32_t role)
{
    return tenant_of(v, catalog_peek_role(v, role));
}

uint32_t catalog_tenant_of_database(const struct catalog_view *v, const struct database_desc *d)
{
    if (d == NULL)
        return 0;
    return d->tenant_oid != 0 ? d->tenant_oid : catalog_tenant_of_role(v, d->owner_oid);
}

/* NULL: there is no such database. */
static const struct database_desc *any_database(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek_unconfined(v, OBJECT_DATABASE, oid);

    return o != NULL ? o->database : NULL;
}

const struct role_desc **catalog_tenant_members(const struct catalog_view *v, struct arena *a,
                                                uint32_t role, size_t *count)
{
    struct mention_cursor    c = mentions_open(v, mention_term(MENTION_KIND, OBJECT_ROLE));
    const struct role_desc **members = NULL;
    size_t                   capacity = 0;

    *count = 0;
    for (struct object *o; catalog_has_limits(v) && (o = mentions_next_unconfined(&c)) != NULL;) {
        if (o->oid == role || tenant_of(v, o->role) != role)
            continue;
        ARENA_GROW(a, members, *count, capacity);
        members[(*count)++] = catalog_peek_role(v, o->oid);
    }
    return members;
}

void catalog_join_tenant(const struct catalog_view *v, struct arena *a, struct role_desc *r,
                         uint32_t tenant)
{
    const struct role_desc *owner = tenant != 0 ? catalog_peek_role(v, tenant) : NULL;
    struct stored_setting  *setting = ARENA_NEW(a, struct stored_setting);

    ASSERT(r->settings.count == 0);
    if (owner == NULL)
        return;
    *setting = (struct stored_setting){0, TENANT_SETTING, owner->name};
    r->settings = (struct stored_settings){1, setting};
}

/* ---- storing ids ---- */

struct database_desc database_with_tenant(const struct catalog_view  *v,
                                          const struct database_desc *d)
{
    const struct role_desc *owner = catalog_peek_role(v, d->owner_oid);
    struct database_desc    copy = *d;

    copy.tenant_oid = owner != NULL ? owner->tenant_oid : 0;
    return copy;
}

static status move_databases(struct catalog_view *v, uint32_t owner)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    size_t                      count;
    struct object             **all = view_list(v, a, OBJECT_DATABASE, 0, &count);

    for (size_t i = 0; i < count; i++) {
        if (all[i]->database->owner_oid != owner)
            continue;
        TRY_RETURN(catalog_lock_for_update(v, OBJECT_DATABASE, all[i]->oid));
        const struct database_desc *now = any_database(v, all[i]->oid);

        if (now != NULL)
            TRY_RETURN(catalog_put_database(v, now));
    }
    return STATUS_OK;
}

/* The owner is locked, so that it cannot be dropped or renamed before the commit. */
static status choose_tenant(struct catalog_view *v, const struct role_desc *before,
                            struct role_desc *r)
{
    const char *name = role_tenant(r);

    if (name == NULL) {
        r->tenant_oid = 0;
    } else if (role_is_in_tenant(before, name) && before->tenant_oid != 0) {
        r->tenant_oid = before->tenant_oid;
    } else if ((r->tenant_oid = catalog_named_tenant(v, r)) != 0 && r->tenant_oid != r->oid) {
        TRY_RETURN(catalog_lock(v, OBJECT_ROLE, r->tenant_oid, false));
        if (catalog_named_tenant(v, r) != r->tenant_oid)
            return status_new(
                ST_SERIALIZATION,
                "could not serialize access due to a concurrent change of role \"%s\"", name);
    }
    return STATUS_OK;
}

status catalog_put_role(struct catalog_view *v, const struct role_desc *r)
{
    const struct role_desc *before = catalog_peek_role(v, r->oid);
    struct role_desc        copy = *r;

    if (r->superuser && r->verifier != NULL && v->catalog->cluster != NULL)
        cluster_note_superuser_password(v->catalog->cluster);
    TRY_RETURN(choose_tenant(v, before, &copy));
    bool is_moved = before != NULL && before->tenant_oid != copy.tenant_oid;

    if (is_moved && before->tenant_oid != 0) /* wait for the databases that it is about to own */
        TRY_RETURN(catalog_lock(v, OBJECT_ROLE, r->oid, true));
    TRY_RETURN(view_put(v, OBJECT_ROLE, r->oid, &copy));
    return is_moved ? move_databases(v, r->oid) : STATUS_OK;
}

/* ---- groups ---- */

bool catalog_has_limits(const struct catalog_view *v)
{
    return UNLIKELY((v->catalog->mentions.limited_count | v->mentions.limited_count) != 0);
}

/* A dump may set a member's tenant before that of its owner. Until then it is a group of its own. */
const struct role_desc *catalog_group_of_role(const struct catalog_view *v, uint32_t role)
{
    const struct role_desc *r = catalog_peek_role(v, role), *owner;
    uint32_t                tenant = tenant_of(v, r);

    if (LIKELY(tenant == 0) || tenant == role)
        return r;
    owner = catalog_peek_role(v, tenant);
    return role_owns_tenant(owner) ? owner : r;
}

const struct role_desc **catalog_list_groups(struct catalog_view *v, struct arena *a, size_t *count)
{
    size_t                   role_count;
    struct object          **roles = view_list(v, a, OBJECT_ROLE, 0, &role_count);
    const struct role_desc **groups = ARENA_ARRAY(a, const struct role_desc *, role_count);

    *count = 0;
    for (size_t i = 0; i < role_count; i++)
        if (role_is_limited(roles[i]->role) &&
            catalog_group_of_role(v, roles[i]->oid) == roles[i]->role)
            groups[(*count)++] = roles[i]->role;
    return groups;
}

const struct role_desc *catalog_group_of_session(const struct catalog_view *v, uint32_t database,
                                                 uint32_t role)
{
    const struct role_desc *group = catalog_group_of_role(v, role);

    return group != NULL || role == 0 ? group : catalog_payer(v, database, role);
}

/* ---- confinement ---- */

void catalog_view_set_tenant(struct catalog_view *v, const uint32_t *tenant)
{
    v->tenant = tenant;
}

uint32_t catalog_view_tenant(const struct catalog_view *v)
{
    if (!catalog_has_limits(v) || v->sees_all)
        return 0;
    if (v->present != NULL)
        return catalog_view_tenant(v->present);
    const struct role_desc *r = v->guards != NULL ? catalog_peek_role(v, *v->role) : NULL;

    if (r != NULL && r->superuser)
        return 0;
    uint32_t tenant = v->tenant != NULL && *v->tenant != 0 ? *v->tenant : tenant_of(v, r);

    return tenant != 0 ? tenant : catalog_tenant_of_database(v, any_database(v, v->database_oid));
}

void catalog_view_see_all(struct catalog_view *v, bool sees_all)
{
    v->sees_all = sees_all;
}

bool catalog_hides_tenant(const struct catalog_view *v, uint32_t tenant)
{
    uint32_t own = tenant != 0 ? catalog_view_tenant(v) : 0;

    return own != 0 && own != tenant;
}

/* Since the time of a historical view, the role may have joined or changed a tenant. */
bool catalog_hides_role(const struct catalog_view *v, const struct role_desc *r)
{
    return r != NULL && catalog_has_limits(v) &&
           (catalog_hides_tenant(v, tenant_of(v, r)) ||
            (v->present != NULL &&
             catalog_hides_tenant(v, catalog_tenant_of_role(v->present, r->oid))));
}

/* A database that changes its tenant takes its history along. */
bool catalog_hides_database(const struct catalog_view *v, uint32_t oid)
{
    uint32_t tenant = catalog_view_tenant(v);

    if (tenant == 0 || (oid != 0 && oid == v->database_oid))
        return false;
    if (v->present != NULL && any_database(v->present, oid) != NULL)
        v = v->present;
    return catalog_tenant_of_database(v, any_database(v, oid)) != tenant;
}

bool view_hides(const struct catalog_view *v, const struct object *o)
{
    uint32_t database = o->kind == OBJECT_DATABASE ? o->oid : object_database(o);

    if (o->kind == OBJECT_ROLE)
        return catalog_hides_role(v, o->role);
    return database != 0 && database != v->database_oid && catalog_hides_database(v, database);
}
