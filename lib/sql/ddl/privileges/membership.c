/* GRANT and REVOKE of roles. A membership is stored in the member. */
#include "base/hmap.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/parse/dialect.h"

static const char *name_of(const struct ddl *d, uint32_t role)
{
    const struct role_desc *r = catalog_peek_role(d->v, role);

    return r != NULL ? r->name : "?";
}

/* Returns r->membership_count if `r` is not a member of the role. */
static size_t position_of(const struct role_desc *r, uint32_t role)
{
    size_t at = 0;

    while (at < r->membership_count && r->memberships[at].role != role)
        at++;
    return at;
}

/* A role whose memberships a statement changes. It is stored once, at the end. */
struct member {
    struct role_desc   role;
    struct membership *list; /* of role.memberships, once they have changed */
    size_t             capacity;
};

/* Replace the membership in `role` with `m`, or remove it if `m` is NULL. */
static void set_membership(const struct ddl *d, struct member *member, uint32_t role,
                           const struct membership *m)
{
    struct role_desc *r = &member->role;
    size_t            at = position_of(r, role);

    if (member->capacity <= r->membership_count) {
        member->capacity = 2 * r->membership_count + 1;
        member->list = ARENA_ARRAY(d->a, struct membership, member->capacity);
        for (size_t i = 0; i < r->membership_count; i++)
            member->list[i] = r->memberships[i];
        r->memberships = member->list;
    }
    if (at < r->membership_count)
        memmove(&member->list[at], &r->memberships[at + 1],
                (--r->membership_count - at) * sizeof *m);
    if (m != NULL)
        member->list[r->membership_count++] = *m;
}

/* Finish the work on `members` (OID -> struct member), whose status so far is `st`. */
static status put_members(const struct ddl *d, struct umap *members, status st)
{
    uint64_t oid;
    void    *value;

    for (size_t at = 0; st_ok(st) && umap_next(members, &at, &oid, &value);) {
        struct member *member = value;

        st = member->list != NULL ? catalog_put_role(d->v, &member->role) : STATUS_OK;
        st = st_ok(st) ? sql_maybe_yield(d->c) : st;
    }
    umap_deinit(members);
    return st;
}

static status check_admin(const struct ddl *d, const struct membership_change *m)
{
    uint32_t user = d->c->user_oid;

    if (access_is_superuser(d->v, m->role) && !access_is_superuser(d->v, user))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be superuser to alter superusers");
    if (!access_may_create_roles(d->v, user) && !access_is_admin(d->v, user, m->role))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must have admin option on role \"%s\"",
                          name_of(d, m->role));
    if (!m->is_grant)
        return STATUS_OK;
    if (m->role == OID_ROLE_DATABASE_OWNER)
        return status_new(ST_INVALID_GRANT_OPERATION, "role \"%s\" cannot have explicit members",
                          name_of(d, m->role));
    if (m->grantor != user && !access_is_superuser(d->v, user))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be superuser to set grantor");
    return STATUS_OK;
}

/* Each member gets each role, so a cycle through several new memberships implies a cycle through a
 * single one. The stored memberships are enough to find it. */
static status join(const struct ddl *d, const struct membership_change *m, struct member *changed)
{
    const struct role_desc *member = &changed->role;
    size_t                  at = position_of(member, m->role);

    if (member->oid == OID_ROLE_DATABASE_OWNER)
        return status_new(ST_INVALID_GRANT_OPERATION, "role \"%s\" cannot be a member of any role",
                          member->name);
    if (access_is_member(d->v, m->role, member->oid))
        return status_new(ST_INVALID_GRANT_OPERATION, "role \"%s\" is a member of role \"%s\"",
                          name_of(d, m->role), member->name);
    if (at == member->membership_count || (m->admin_option && !member->memberships[at].is_admin))
        set_membership(d, changed, m->role,
                       &(struct membership){m->role, m->grantor, m->admin_option});
    else
        ddl_notice(d, status_new(ST_SUCCESS, "role \"%s\" is already a member of role \"%s\"",
                                 member->name, name_of(d, m->role)));
    return STATUS_OK;
}

static status leave(const struct ddl *d, const struct membership_change *m, struct member *changed)
{
    const struct role_desc *member = &changed->role;
    size_t                  at = position_of(member, m->role);

    if (at == member->membership_count) {
        ddl_warning(d, status_new(ST_SUCCESS, "role \"%s\" is not a member of role \"%s\"",
                                  member->name, name_of(d, m->role)));
        return STATUS_OK;
    }
    struct membership plain = {m->role, member->memberships[at].grantor, false};

    set_membership(d, changed, m->role, m->admin_option ? &plain : NULL);
    return STATUS_OK;
}

static uint32_t tenant_of(const struct ddl *d, uint32_t role)
{
    const struct role_desc *group = catalog_group_of_role(d->v, role);

    return role_owns_tenant(group) ? group->oid : 0;
}

/* Only one transaction at a time adds members, because two could create a cycle that neither sees.
 * Each tenant has its own lock: that of a schema with its owner's OID, which cannot exist. */
static status lock_against_cycles(const struct ddl *d, uint32_t role, uint32_t member)
{
    uint32_t tenant = tenant_of(d, member);

    if (tenant == 0 || tenant != tenant_of(d, role))
        TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_ROLE, OID_ROLE_PUBLIC));
    return tenant != 0 ? catalog_lock_for_update(d->v, OBJECT_SCHEMA, tenant) : STATUS_OK;
}

static status change_one(const struct ddl *d, const struct membership_change *m, uint32_t member,
                         struct umap *members)
{
    struct member *changed = umap_get(members, member);

    TRY_RETURN(sql_maybe_yield(d->c));
    TRY_RETURN(privileges_require(d));
    TRY_RETURN(role_check_tenant(d, m->role));
    TRY_RETURN(role_lock(d, m->role));
    TRY_RETURN(check_admin(d, m));
    if (role_is_predefined(member) && member != OID_ROLE_DATABASE_OWNER)
        return ddl_unsupported(
            "changing the memberships of predefined role \"%s\" is not supported",
            name_of(d, member));
    if (m->is_grant)
        TRY_RETURN(lock_against_cycles(d, m->role, member));
    if (changed == NULL) {
        changed = ARENA_NEW(d->a, struct member);
        TRY_RETURN(role_for_update(d, member, &changed->role));
        umap_put(members, member, changed);
    }
    return m->is_grant ? join(d, m, changed) : leave(d, m, changed);
}

static status change_all(const struct ddl *d, const struct membership_change *m,
                         PgQuery__Node *const *names, size_t count, struct umap *members)
{
    uint32_t *oids;

    TRY_RETURN(roles_lock(d, names, count, false, &oids));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(change_one(d, m, oids[i], members));
    return STATUS_OK;
}

status membership_change_one(const struct ddl *d, const struct membership_change *m,
                             uint32_t member)
{
    struct umap changed;

    umap_init(&changed, arena_heap(d->a));
    return put_members(d, &changed, change_one(d, m, member, &changed));
}

status membership_change(const struct ddl *d, const struct membership_change *m,
                         PgQuery__Node *const *members, size_t count)
{
    struct umap changed;

    umap_init(&changed, arena_heap(d->a));
    return put_members(d, &changed, change_all(d, m, members, count, &changed));
}

status membership_forget(const struct ddl *d, uint32_t role)
{
    const struct role_desc **all;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(d->v, d->a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        struct member m = {0};

        if (position_of(all[i], role) == all[i]->membership_count)
            continue;
        TRY_RETURN(role_for_update(d, all[i]->oid, &m.role));
        set_membership(d, &m, role, NULL);
        TRY_RETURN(catalog_put_role(d->v, &m.role));
    }
    return STATUS_OK;
}

static status grant_roles(const struct ddl *d, const PgQuery__GrantRoleStmt *s,
                          struct umap *members)
{
    struct membership_change m = {.grantor = d->c->user_oid,
                                  .is_grant = s->is_grant,
                                  .admin_option = dialect_has_admin_option(s)};

    if (s->is_grant && s->grantor != NULL) /* REVOKE ignores GRANTED BY */
        TRY_RETURN(ddl_role(d, s->grantor, &m.grantor));
    for (size_t i = 0; i < s->n_granted_roles; i++) {
        const PgQuery__AccessPriv *p = s->granted_roles[i]->access_priv;
        const struct role_desc    *role;

        if (!given(p->priv_name) || p->n_cols > 0)
            return status_new(ST_INVALID_GRANT_OPERATION,
                              "column names cannot be included in GRANT/REVOKE ROLE");
        TRY_RETURN(role_named(d, p->priv_name, &role));
        m.role = role->oid;
        TRY_RETURN(change_all(d, &m, s->grantee_roles, s->n_grantee_roles, members));
    }
    return STATUS_OK;
}

status ddl_grant_role(const struct ddl *d, const PgQuery__GrantRoleStmt *s)
{
    struct umap changed;

    umap_init(&changed, arena_heap(d->a));
    return put_members(d, &changed, grant_roles(d, s, &changed));
}
