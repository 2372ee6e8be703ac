/* GRANT and REVOKE of roles. A membership is stored in the member. The dialect 15 keeps one for
 * each role, and 17 one for each role and grantor. */
#include "base/hmap.h"
#include "sql/access/role_set.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/privileges/privileges.h"

static const char *name_of(const struct ddl *d, uint32_t role)
{
    const struct role_desc *r = catalog_peek_role(d->v, role);

    return r != NULL ? r->name : "?";
}

/* One that the dialect 15 has made matches any grantor, and so does `grantor` 0. Returns
 * r->membership_count if `r` has no such membership. */
static size_t position_of(const struct role_desc *r, uint32_t role, uint32_t grantor)
{
    size_t found = r->membership_count;

    for (size_t at = 0; at < r->membership_count; at++) {
        const struct membership *m = &r->memberships[at];

        if (m->role == role && (grantor == 0 || m->grantor == grantor))
            return at;
        found = m->role == role && m->inheritance == INHERITS_BY_MEMBER ? at : found;
    }
    return found;
}

/* A role whose memberships a statement changes. It is stored once, at the end. */
struct member {
    struct role_desc   role;
    struct membership *list; /* of role.memberships, once they have changed */
    size_t             capacity;
};

/* Replace the membership at that position, if there is one, with `m`, which may be NULL. */
static void set_membership(const struct ddl *d, struct member *member, size_t at,
                           const struct membership *m)
{
    struct role_desc *r = &member->role;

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

/* The role whose ADMIN OPTION on `role` the user can exercise; 0: none. */
static uint32_t best_admin(const struct ddl *d, uint32_t role)
{
    struct role_set own;
    uint32_t        found = 0;

    role_set_init(&own, d->v, d->c->user_oid, ROLES_INHERITED);
    for (size_t i = 0; i < own.count && found == 0; i++) {
        const struct role_desc *r = catalog_peek_role(d->v, own.oids[i]);

        found = r != NULL && role_has_admin(r, role) ? r->oid : 0;
    }
    role_set_deinit(&own);
    return found;
}

static bool createrole_suffices(const struct ddl *d, uint32_t role)
{
    const struct role_desc *r = catalog_peek_role(d->v, role);

    return access_may_create_roles(d->v, d->c->user_oid) && r != NULL && !r->needs_admin &&
           !role_is_since_17(role) && !role_user_is_confined(d) &&
           !(role_is_predefined(role) && dialect_has(d->c, SINCE_17_CREATEROLE));
}

/* A dump names the bootstrap superuser of its own cluster, which is another superuser here. */
static status check_grantor(const struct ddl *d, struct membership_change *m)
{
    const struct role_desc *grantor = catalog_peek_role(d->v, m->grantor);

    if (!dialect_has(d->c, SINCE_17_MEMBERSHIPS))
        return m->grantor == d->c->user_oid ? STATUS_OK : role_need_superuser(d, "set grantor");
    if (access_is_superuser(d->v, d->c->user_oid) && grantor != NULL && grantor->superuser &&
        !role_has_admin(grantor, m->role))
        m->grantor = OID_ROLE_BOOTSTRAP;
    if (access_has_role(d->v, d->c->user_oid, m->grantor) &&
        (!m->is_grant || m->grantor == OID_ROLE_BOOTSTRAP ||
         (grantor != NULL && role_has_admin(grantor, m->role))))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied to %s role \"%s\"",
                      m->is_grant ? "grant privileges as" : "revoke privileges granted by",
                      name_of(d, m->grantor));
}

/* Also sets m->grantor. It stays 0 for a REVOKE that covers all grantors. */
static status check_admin(const struct ddl *d, struct membership_change *m)
{
    uint32_t user = d->c->user_oid;
    bool     is_superuser = access_is_superuser(d->v, user);

    if (access_is_superuser(d->v, m->role) && !is_superuser)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be superuser to alter superusers");
    if (!createrole_suffices(d, m->role) && !access_is_admin(d->v, user, m->role))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must have admin option on role \"%s\"",
                          name_of(d, m->role));
    if (m->is_grant && m->role == OID_ROLE_DATABASE_OWNER)
        return status_new(ST_INVALID_GRANT_OPERATION, "role \"%s\" cannot have explicit members",
                          name_of(d, m->role));
    if (m->grantor != 0)
        return check_grantor(d, m);
    if (dialect_has(d->c, SINCE_17_MEMBERSHIPS))
        m->grantor = is_superuser ? OID_ROLE_BOOTSTRAP : best_admin(d, m->role);
    if (m->grantor == 0 && m->is_grant)
        m->grantor = user;
    return STATUS_OK;
}

static struct membership with_options(struct membership one, const struct membership_change *m)
{
    if (m->admin != OPTION_OMITTED)
        one.is_admin = m->admin == OPTION_TRUE;
    if (m->inherit != OPTION_OMITTED)
        one.inheritance = m->inherit == OPTION_TRUE ? INHERITS_ALWAYS : INHERITS_NEVER;
    if (m->set != OPTION_OMITTED)
        one.refuses_set = m->set == OPTION_FALSE;
    return one;
}

static bool is_unchanged(const struct role_desc *r, size_t at, const struct membership *now)
{
    const struct membership *old = &r->memberships[at];

    return at < r->membership_count && old->is_admin == now->is_admin &&
           old->refuses_set == now->refuses_set &&
           membership_inherits(r, old) == membership_inherits(r, now);
}

static status member_of(const struct ddl *d, struct umap *members, uint32_t oid,
                        struct member **out)
{
    *out = umap_get(members, oid);
    if (*out != NULL)
        return STATUS_OK;
    *out = ARENA_NEW(d->a, struct member);
    TRY_RETURN(role_for_update(d, oid, &(*out)->role));
    umap_put(members, oid, *out);
    return STATUS_OK;
}

/* ---- chains of grantors ---- */

/* With the changes of the statement so far. NULL: it has been dropped. */
static const struct role_desc *current_role(const struct ddl *d, const struct umap *members,
                                            uint32_t oid)
{
    const struct member *changed = umap_get(members, oid);

    return changed != NULL ? &changed->role : catalog_peek_role(d->v, oid);
}

/* Whether no REVOKE from its grantor would remove it. The grantor of the last case has been
 * dropped, or has used CREATEROLE. */
static bool is_independent(const struct ddl *d, const struct umap *members,
                           const struct membership *m)
{
    const struct role_desc *grantor = current_role(d, members, m->grantor);

    return m->inheritance == INHERITS_BY_MEMBER || m->grantor == OID_ROLE_BOOTSTRAP ||
           grantor == NULL || !role_has_admin(grantor, m->role);
}

/* Whether `admin` has ADMIN OPTION on `role` through a chain of grants that begins with an
 * independent one, and does not pass through `without` (0: no role). A circle has no beginning. */
static bool is_rooted_admin(const struct ddl *d, const struct umap *members, uint32_t role,
                            uint32_t admin, uint32_t without)
{
    uint32_t   *open = NULL;
    size_t      count = 0, capacity = 0;
    bool        is_rooted = false;
    struct umap seen;

    umap_init(&seen, arena_heap(d->a));
    umap_put(&seen, without, &seen);
    for (uint32_t next = admin;; next = open[--count]) {
        const struct role_desc *r =
            umap_put(&seen, next, &seen) == NULL ? current_role(d, members, next) : NULL;

        for (size_t i = 0; r != NULL && i < r->membership_count; i++) {
            const struct membership *m = &r->memberships[i];

            if (m->role != role || !m->is_admin)
                continue;
            is_rooted |= is_independent(d, members, m);
            HEAP_GROW(arena_heap(d->a), open, count, capacity);
            open[count++] = m->grantor;
        }
        if (is_rooted || count == 0)
            break;
    }
    heap_free(open);
    umap_deinit(&seen);
    return is_rooted;
}

/* The ADMIN OPTION that `m` gives to `member` must not be the source of its grantor's own. */
static status refuse_circle(const struct ddl *d, const struct umap *members,
                            const struct membership *m, uint32_t member)
{
    if (!m->is_admin || m->inheritance == INHERITS_BY_MEMBER || m->grantor == OID_ROLE_BOOTSTRAP ||
        (member != OID_ROLE_BOOTSTRAP && member != m->grantor &&
         (is_independent(d, members, m) ||
          is_rooted_admin(d, members, m->role, m->grantor, member))))
        return STATUS_OK;
    return status_new(ST_INVALID_GRANT_OPERATION,
                      "ADMIN option cannot be granted back to your own grantor");
}

/* Whether the REVOKE applies to `one`. A membership without a rooted grantor counts as granted by
 * the bootstrap superuser, because nobody else could revoke it. */
static bool is_revoked(const struct ddl *d, const struct umap *members,
                       const struct membership_change *m, const struct membership *one)
{
    return one->role == m->role && (m->grantor == 0 || m->grantor == one->grantor ||
                                    one->inheritance == INHERITS_BY_MEMBER ||
                                    (m->grantor == OID_ROLE_BOOTSTRAP &&
                                     !is_rooted_admin(d, members, m->role, one->grantor, 0)));
}

/* The position of the membership that `grantor` has given in the dialect 17, or the count. */
static size_t position_granted_by(const struct role_desc *r, uint32_t role, uint32_t grantor)
{
    size_t at = 0;

    while (at < r->membership_count &&
           (r->memberships[at].role != role || r->memberships[at].grantor != grantor ||
            r->memberships[at].inheritance == INHERITS_BY_MEMBER))
        at++;
    return at;
}

/* `admin` has lost its ADMIN OPTION, so the grants that it has made in the dialect 17 go too. */
static status revoke_dependents(const struct ddl *d, const struct membership_change *m,
                                uint32_t admin, struct umap *members)
{
    const struct role_desc **all;
    size_t                   count;

    TRY_RETURN(sql_check_stack(d->c));
    TRY_RETURN(catalog_list_roles(d->v, d->a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        const struct role_desc *r = current_role(d, members, all[i]->oid);
        struct member          *other;

        if (r == NULL || position_granted_by(r, m->role, admin) == r->membership_count)
            continue;
        if (!m->cascade)
            return status_hint(status_new(ST_DEPENDENT_OBJECTS, "dependent privileges exist"),
                               "Use CASCADE to revoke them too.");
        TRY_RETURN(member_of(d, members, r->oid, &other));
        bool was_admin = role_has_admin(&other->role, m->role);

        set_membership(d, other, position_granted_by(&other->role, m->role, admin), NULL);
        if (was_admin && !is_rooted_admin(d, members, m->role, other->role.oid, 0))
            TRY_RETURN(revoke_dependents(d, m, other->role.oid, members));
    }
    return STATUS_OK;
}

/* ---- one member ---- */

/* Each member gets each role, so a cycle through several new memberships implies a cycle through a
 * single one. The stored memberships are enough to find it. */
static status join(const struct ddl *d, const struct membership_change *m, struct member *changed,
                   const struct umap *members)
{
    const struct role_desc *member = &changed->role;
    bool                    has_options = dialect_has(d->c, SINCE_17_MEMBERSHIPS);
    size_t                  at = position_of(member, m->role, has_options ? m->grantor : 0);
    struct membership       now = {.role = m->role};

    if (member->oid == OID_ROLE_DATABASE_OWNER)
        return status_new(ST_INVALID_GRANT_OPERATION, "role \"%s\" cannot be a member of any role",
                          member->name);
    if (access_is_member(d->v, m->role, member->oid))
        return status_new(ST_INVALID_GRANT_OPERATION, "role \"%s\" is a member of role \"%s\"",
                          name_of(d, m->role), member->name);
    /* In the dialect 15, GRANT always allows SET ROLE. So it adds to a record that does not. */
    while (!has_options && at < member->membership_count &&
           (member->memberships[at].role != m->role ||
            member->memberships[at].inheritance != INHERITS_BY_MEMBER))
        at++;
    /* A grantor must not take over a membership of the dialect 15, which others can revoke. */
    if (has_options && m->grantor != OID_ROLE_BOOTSTRAP && m->inherit != OPTION_OMITTED)
        at = position_granted_by(member, m->role, m->grantor);
    if (at < member->membership_count)
        now = member->memberships[at];
    else if (has_options)
        now.inheritance = member->inherit ? INHERITS_ALWAYS : INHERITS_NEVER;
    now = with_options(now, m);
    now.grantor = m->grantor;
    TRY_RETURN(refuse_circle(d, members, &now, member->oid));
    if (at == member->membership_count || !is_unchanged(member, at, &now))
        set_membership(d, changed, at, &now);
    else
        ddl_notice(d, status_new(ST_SUCCESS, "role \"%s\" is already a member of role \"%s\"",
                                 member->name, name_of(d, m->role)));
    return STATUS_OK;
}

static void leave(const struct ddl *d, const struct membership_change *m, struct member *changed,
                  const struct umap *members)
{
    const struct role_desc *member = &changed->role;
    bool                    is_whole = m->admin + m->inherit + m->set == OPTION_OMITTED;
    bool                   *goes = ARENA_ARRAY(d->a, bool, member->membership_count + 1);
    bool                    has_any = false;

    for (size_t at = 0; at < member->membership_count; at++) {
        goes[at] = is_revoked(d, members, m, &member->memberships[at]);
        has_any |= goes[at];
    }
    if (!has_any)
        ddl_warning(d, m->grantor == 0
                           ? status_new(ST_SUCCESS, "role \"%s\" is not a member of role \"%s\"",
                                        member->name, name_of(d, m->role))
                           : status_new(ST_SUCCESS,
                                        "role \"%s\" has not been granted membership in role "
                                        "\"%s\" by role \"%s\"",
                                        member->name, name_of(d, m->role), name_of(d, m->grantor)));
    for (size_t at = member->membership_count; at-- > 0;) {
        struct membership rest = with_options(member->memberships[at], m);

        if (goes[at])
            set_membership(d, changed, at, is_whole ? NULL : &rest);
    }
}

static uint32_t tenant_of(const struct ddl *d, uint32_t role)
{
    const struct role_desc *group = catalog_group_of_role(d->v, role);

    return role_owns_tenant(group) ? group->oid : 0;
}

/* Only one transaction at a time adds members or removes admins. Two could create a cycle that neither sees, or one
 * could use an ADMIN OPTION whose dependents the other is revoking. Each tenant has its own lock: that
 * of a schema with its owner's OID, which cannot exist. */
static status lock_against_cycles(const struct ddl *d, uint32_t role, uint32_t member)
{
    uint32_t tenant = tenant_of(d, member);

    if (tenant == 0 || tenant != tenant_of(d, role))
        TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_ROLE, OID_ROLE_PUBLIC));
    return tenant != 0 ? catalog_lock_for_update(d->v, OBJECT_SCHEMA, tenant) : STATUS_OK;
}

static status change_one(const struct ddl *d, const struct membership_change *asked,
                         uint32_t member, struct umap *members)
{
    struct membership_change checked = *asked, *m = &checked;
    struct member           *changed;
    bool                     was_admin;

    TRY_RETURN(sql_maybe_yield(d->c));
    TRY_RETURN(role_check_tenant(d, m->role));
    TRY_RETURN(role_lock(d, m->role));
    TRY_RETURN(check_admin(d, m));
    if (role_is_predefined(member) && member != OID_ROLE_DATABASE_OWNER)
        return ddl_unsupported(
            "changing the memberships of predefined role \"%s\" is not supported",
            name_of(d, member));
    if (m->is_grant || is_rooted_admin(d, members, m->role, member, 0))
        TRY_RETURN(lock_against_cycles(d, m->role, member));
    checked = *asked; /* the lock may have waited for a REVOKE from the user */
    TRY_RETURN(check_admin(d, m));
    TRY_RETURN(member_of(d, members, member, &changed));
    was_admin = role_has_admin(&changed->role, m->role);
    if (m->is_grant)
        TRY_RETURN(join(d, m, changed, members));
    else
        leave(d, m, changed, members);
    return was_admin && member != OID_ROLE_BOOTSTRAP &&
                   (!m->is_grant || m->admin == OPTION_FALSE) &&
                   !is_rooted_admin(d, members, m->role, member, 0)
               ? revoke_dependents(d, m, member, members)
               : STATUS_OK;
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

status membership_add(const struct ddl *d, uint32_t member, struct membership m)
{
    struct member changed = {0};

    TRY_RETURN(role_check_tenant(d, m.role));
    TRY_RETURN(role_lock(d, m.role));
    TRY_RETURN(lock_against_cycles(d, m.role, member));
    TRY_RETURN(role_for_update(d, member, &changed.role));
    set_membership(d, &changed, changed.role.membership_count, &m);
    return catalog_put_role(d->v, &changed.role);
}

status membership_forget(const struct ddl *d, uint32_t role)
{
    const struct role_desc **all;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(d->v, d->a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        struct member m = {0};

        if (position_of(all[i], role, 0) == all[i]->membership_count)
            continue;
        TRY_RETURN(role_for_update(d, all[i]->oid, &m.role));
        for (size_t at; (at = position_of(&m.role, role, 0)) < m.role.membership_count;)
            set_membership(d, &m, at, NULL);
        TRY_RETURN(catalog_put_role(d->v, &m.role));
    }
    return STATUS_OK;
}

static status read_options(const PgQuery__GrantRoleStmt *s, struct membership_change *m)
{
    for (size_t i = 0; i < s->n_opt; i++) {
        const char        *name = s->opt[i]->def_elem->defname;
        enum option_value *option = ddl_equal(name, "admin")     ? &m->admin
                                    : ddl_equal(name, "inherit") ? &m->inherit
                                    : ddl_equal(name, "set")     ? &m->set
                                                                 : NULL;

        if (option == NULL)
            return status_new(ST_SYNTAX_ERROR, "unrecognized role option \"%s\"", name);
        *option = s->opt[i]->def_elem->arg->boolean->boolval ? OPTION_TRUE : OPTION_FALSE;
    }
    return STATUS_OK;
}

static status grant_roles(const struct ddl *d, const PgQuery__GrantRoleStmt *s,
                          struct umap *members)
{
    bool                     has_grantors = dialect_has(d->c, SINCE_17_MEMBERSHIPS);
    struct membership_change m = {.is_grant = s->is_grant,
                                  .cascade = s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE};

    TRY_RETURN(read_options(s, &m));
    if (s->grantor != NULL && (s->is_grant || has_grantors))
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
