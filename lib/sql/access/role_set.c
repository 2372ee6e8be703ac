#include "sql/access/role_set.h"

static void add(struct role_set *s, uint32_t role)
{
    if (role == OID_ROLE_PUBLIC || umap_put(&s->seen, role, s) != NULL)
        return;
    HEAP_GROW(NULL, s->oids, s->count, s->capacity);
    s->oids[s->count++] = role;
}

void role_set_init(struct role_set *s, const struct catalog_view *v, uint32_t role,
                   enum role_reach reach)
{
    const struct database_desc *database = catalog_own_database(v);

    *s = (struct role_set){0};
    umap_init(&s->seen, NULL);
    add(s, role);
    for (size_t i = 0; i < s->count; i++) {
        const struct role_desc *r = catalog_peek_role(v, s->oids[i]);

        if (r == NULL)
            continue;
        for (size_t k = 0; k < r->membership_count; k++)
            if (reach == ROLES_INHERITED ? membership_inherits(r, &r->memberships[k])
                                         : reach == ROLES_ALL || !r->memberships[k].refuses_set)
                add(s, r->memberships[k].role);
        if (database != NULL && database->owner_oid == r->oid &&
            (reach != ROLES_INHERITED || r->inherit))
            add(s, OID_ROLE_DATABASE_OWNER);
    }
}

void role_set_deinit(struct role_set *s)
{
    heap_free(s->oids);
    umap_deinit(&s->seen);
}

bool role_set_has(const struct role_set *s, uint32_t role)
{
    return role == OID_ROLE_PUBLIC || umap_has(&s->seen, role);
}
