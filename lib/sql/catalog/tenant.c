#include "sql/catalog/tenant.h"

#include "base/search.h"
#include "sql/catalog/internal.h"

/* ---- roles ---- */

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

/* ---- groups ---- */

bool catalog_has_limits(const struct catalog_view *v)
{
    return UNLIKELY((v->catalog->mentions.limited_count | v->mentions.limited_count) != 0);
}

const struct role_desc *catalog_group_of_role(const struct catalog_view *v, uint32_t role)
{
    const struct role_desc *r = catalog_peek_role(v, role);
    const char             *tenant = role_tenant(r);

    if (LIKELY(tenant == NULL) || strcmp(tenant, r->name) == 0)
        return r;
    struct mention_cursor c = mentions_open(v, mention_of_name(MENTION_NAME, 0, tenant));

    for (const struct object *o; (o = mentions_next_unconfined(&c)) != NULL;)
        if (o->kind == OBJECT_ROLE && role_owns_tenant(o->role) &&
            strcmp(o->role->name, tenant) == 0)
            return catalog_peek_role(v, o->oid);
    return r;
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

/* NULL: there is no such database. */
static const struct role_desc *owner_of_database(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek_unconfined(v, OBJECT_DATABASE, oid);

    return o != NULL ? catalog_peek_role(v, o->database->owner_oid) : NULL;
}

const struct role_desc *catalog_payer(const struct catalog_view *v, uint32_t database,
                                      uint32_t owner)
{
    const struct role_desc *r = owner_of_database(v, database);

    if (r != NULL && (role_tenant(r) != NULL || owner == OID_ROLE_DATABASE_OWNER))
        owner = r->oid;
    r = catalog_group_of_role(v, owner);
    return role_is_limited(r) ? r : NULL;
}

const struct role_desc *catalog_group_of_session(const struct catalog_view *v, uint32_t database,
                                                 uint32_t role)
{
    const struct role_desc *group = catalog_group_of_role(v, role);

    return group != NULL || role == 0 ? group : catalog_payer(v, database, role);
}

const struct role_desc *catalog_payer_of_table(const struct catalog_view *v,
                                               const struct table_desc   *t)
{
    const struct schema_desc *schema = catalog_peek_schema(v, t->schema_oid);

    return schema != NULL ? catalog_payer(v, t->database_oid,
                                          schema->is_temporary ? t->owner_oid : schema->owner_oid)
                          : NULL;
}

struct tally {
    const struct catalog_view *v;
    struct arena              *a;
    uint32_t                   group;
    uint64_t                  *ids, descriptor_size;
    size_t                     count, capacity;
};

static bool pays(const struct tally *t, const struct role_desc *payer)
{
    return payer != NULL && payer->oid == t->group;
}

/* Count a schema or database with its direct contents; or else only the group's temporary tables in it. */
static void tally_contents(struct tally *t, const struct object *parent, bool is_own)
{
    struct mention_cursor c = mentions_open(t->v, mention_term(MENTION_PARENT, parent->oid));

    t->descriptor_size += is_own ? arena_size(parent->arena) : 0;
    for (const struct object *o; (o = mentions_next(&c)) != NULL;) {
        if (o->kind == OBJECT_SCHEMA ||
            !(is_own ||
              (o->kind == OBJECT_TABLE && pays(t, catalog_payer_of_table(t->v, o->table)))))
            continue;
        t->descriptor_size += arena_size(o->arena);
        if (o->kind != OBJECT_TABLE || o->table->kind != RELATION_TABLE)
            continue;
        ARENA_GROW(t->a, t->ids, t->count, t->capacity);
        t->ids[t->count++] = o->table->storage_id;
    }
}

uint64_t *catalog_storages_of_group(struct catalog_view *v, struct arena *a, uint32_t group,
                                    size_t *count, uint64_t *descriptor_size)
{
    struct mention_cursor schemas = mentions_open(v, mention_term(MENTION_KIND, OBJECT_SCHEMA)),
                          databases = mentions_open(v, mention_term(MENTION_KIND, OBJECT_DATABASE)),
                          roles = mentions_open(v, mention_term(MENTION_KIND, OBJECT_ROLE));
    struct tally         t = {.v = v, .a = a, .group = group};
    const struct object *o;

    while ((o = mentions_next(&schemas)) != NULL) {
        bool is_own = pays(&t, catalog_payer(v, o->schema->database_oid, o->schema->owner_oid));

        if (is_own || o->schema->is_temporary)
            tally_contents(&t, o, is_own);
    }
    while ((o = mentions_next(&databases)) != NULL)
        if (pays(&t, catalog_group_of_role(v, o->database->owner_oid)))
            tally_contents(&t, o, true);
    while ((o = mentions_next(&roles)) != NULL)
        if (pays(&t, catalog_group_of_role(v, o->oid)))
            t.descriptor_size += arena_size(o->arena);
    *count = t.count;
    *descriptor_size = t.descriptor_size;
    return t.ids;
}

/* ---- confinement ---- */

const char *catalog_view_tenant(const struct catalog_view *v)
{
    if (!catalog_has_limits(v) || v->sees_all)
        return NULL;
    if (v->present != NULL)
        return catalog_view_tenant(v->present);
    if (v->guards == NULL)
        return role_tenant(owner_of_database(v, v->database_oid));
    const struct role_desc *r = catalog_peek_role(v, *v->role);

    if (r != NULL && role_is_superuser(r))
        return NULL;
    /* A tenant's session may have a shared role such as pg_database_owner, or a dropped one. */
    return role_tenant(role_tenant(r) != NULL ? r : owner_of_database(v, v->database_oid));
}

void catalog_view_see_all(struct catalog_view *v, bool sees_all)
{
    v->sees_all = sees_all;
}

/* The role whose tenant counts; NULL: that tenant was dropped. Since the time of a historical view,
 * a role may have joined a tenant, and a tenant's name may have been reused. */
static const struct role_desc *role_today(const struct catalog_view *v, const struct role_desc *r)
{
    const struct role_desc *today =
        r != NULL && v->present != NULL ? catalog_peek_role(v->present, r->oid) : r;

    if (today != NULL || role_tenant(r) == NULL)
        return today != NULL ? today : r;
    r = catalog_group_of_role(v, r->oid);
    return r != NULL ? catalog_peek_role(v->present, r->oid) : NULL;
}

bool catalog_hides_role(const struct catalog_view *v, const struct role_desc *r)
{
    const char *tenant = r != NULL ? catalog_view_tenant(v) : NULL;

    if (tenant == NULL)
        return false;
    r = role_today(v, r);
    return r == NULL || (role_tenant(r) != NULL && !role_is_in_tenant(r, tenant));
}

bool catalog_hides_database(const struct catalog_view *v, uint32_t oid)
{
    const char *tenant = catalog_view_tenant(v);

    return tenant != NULL && (oid == 0 || oid != v->database_oid) &&
           !role_is_in_tenant(role_today(v, owner_of_database(v, oid)), tenant);
}

bool view_hides(const struct catalog_view *v, const struct object *o)
{
    uint32_t database = o->kind == OBJECT_DATABASE ? o->oid : object_database(o);

    if (o->kind == OBJECT_ROLE)
        return catalog_hides_role(v, o->role);
    return database != 0 && database != v->database_oid && catalog_hides_database(v, database);
}
