/* Chains of grant options. Every item of an ACL must be traceable to the owner: its grantor is the
 * owner, or has the grant option through an item that is traceable to the owner. */
#include "sql/access/role_set.h"
#include "sql/ddl/privileges/privileges.h"

static uint32_t options_of(const struct ddl *d, const struct securable *s, uint32_t role)
{
    return acl_grantable(securable_granted(d->v, s, role));
}

static uint32_t direct_options_of(const struct securable *s, uint32_t role)
{
    uint32_t options = role == s->owner ? ACL_ALL : 0;

    for (size_t i = 0; i < acl_count(s->acl); i++)
        if (s->acl->items[i].grantee == role)
            options |= acl_grantable(s->acl->items[i].privileges);
    return options;
}

static unsigned size_of(uint32_t set)
{
    unsigned size = 0;

    for (; set != 0; set &= set - 1)
        size++;
    return size;
}

/* Exactly one role is recorded as the grantor: the nearest of those that can grant the most
 * privileges. */
uint32_t grant_choose_grantor(const struct ddl *d, const struct securable *s, uint32_t privileges,
                              uint32_t *grantable)
{
    uint32_t        grantor = d->c->user_oid;
    struct role_set roles;

    *grantable = privileges;
    if (access_is_superuser(d->v, grantor))
        return s->owner;
    *grantable = 0;
    role_set_init(&roles, d->v, grantor, ROLES_INHERITED);
    for (size_t i = 0; i < roles.count; i++) {
        uint32_t options = direct_options_of(s, roles.oids[i]) & privileges;

        if (size_of(options) > size_of(*grantable)) {
            grantor = roles.oids[i];
            *grantable = options;
        }
    }
    role_set_deinit(&roles);
    return grantor;
}

/* The first item in which `grantor` has granted one of the privileges, or NULL. */
static const struct acl_item *granted_by(const struct acl *acl, uint32_t grantor,
                                         uint32_t privileges)
{
    for (size_t i = 0; i < acl_count(acl); i++)
        if (acl->items[i].grantor == grantor && (acl->items[i].privileges & privileges) != 0)
            return &acl->items[i];
    return NULL;
}

/* Remove `item`, and what its grantee has granted with the options that it loses. */
static status revoke_item(const struct ddl *d, struct securable *s, struct acl_item item,
                          bool cascade)
{
    uint32_t lost = acl_grantable(acl_get(s->acl, item.grantee, item.grantor) & item.privileges);
    const struct acl_item *next;

    TRY_RETURN(sql_check_stack(d->c));
    s->acl = acl_remove(d->a, s->acl, item);
    if (lost != 0)
        lost &= ~options_of(d, s, item.grantee);
    while ((next = granted_by(s->acl, item.grantee, lost)) != NULL) {
        if (!cascade)
            return status_hint(status_new(ST_DEPENDENT_OBJECTS, "dependent privileges exist"),
                               "Use CASCADE to revoke them too.");
        TRY_RETURN(revoke_item(
            d, s, (struct acl_item){next->grantee, next->grantor, lost | acl_options_for(lost)},
            true));
    }
    return STATUS_OK;
}

/* The grantor must keep its grant options without those of the grantee; otherwise they would form a
 * cycle. */
static status refuse_ring(const struct ddl *d, const struct securable *s, struct acl_item item)
{
    struct securable without = *s;

    if (item.grantor == s->owner)
        return STATUS_OK;
    for (size_t i = 0; i < acl_count(s->acl); i++)
        if (s->acl->items[i].grantee == item.grantee)
            TRY_RETURN(revoke_item(d, &without, s->acl->items[i], true));
    if ((acl_grantable(item.privileges) & ~options_of(d, &without, item.grantor)) == 0)
        return STATUS_OK;
    return status_new(ST_INVALID_GRANT_OPERATION,
                      "grant options cannot be granted back to your own grantor");
}

static status grant_item(const struct ddl *d, struct securable *s, struct acl_item item)
{
    if (acl_grantable(item.privileges) != 0)
        TRY_RETURN(refuse_ring(d, s, item));
    s->acl = acl_add(d->a, s->acl, item);
    return STATUS_OK;
}

status grant_apply(const struct ddl *d, const struct grant *g, uint32_t privileges,
                   uint32_t grantor, struct securable *s)
{
    uint32_t set = (g->is_grant || !g->grant_option ? privileges : 0) |
                   (!g->is_grant || g->grant_option ? acl_options_for(privileges) : 0);

    for (size_t i = 0; i < g->grantee_count; i++) {
        struct acl_item item = {g->grantees[i], grantor, set};

        if (g->is_grant && item.grantee == s->owner)
            item.privileges &= ~(ACL_MAINTAIN | acl_options_for(ACL_MAINTAIN));
        if (g->is_grant && g->grant_option && item.grantee == OID_ROLE_PUBLIC)
            return status_new(ST_INVALID_GRANT_OPERATION,
                              "grant options can only be granted to roles");
        TRY_RETURN(g->is_grant ? grant_item(d, s, item) : revoke_item(d, s, item, g->cascade));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

status grant_remove_role(const struct ddl *d, uint32_t role, struct securable *s)
{
    const struct acl *before = s->acl;

    for (size_t i = 0; i < acl_count(before); i++)
        if (before->items[i].grantee == role || before->items[i].grantor == role)
            TRY_RETURN(revoke_item(d, s, before->items[i], true));
    return STATUS_OK;
}
