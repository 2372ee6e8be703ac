#include "sql/access/access.h"

#include "sql/access/role_set.h"
#include "sql/access/securable.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/internal.h"

/* ---- roles ---- */

static const struct role_desc *attributes(const struct catalog_view *v, uint32_t role)
{
    static const struct role_desc none;
    const struct role_desc       *r = catalog_peek_role(catalog_view_present(v), role);

    return r != NULL ? r : &none;
}

bool access_is_superuser(const struct catalog_view *v, uint32_t role)
{
    return role == OID_ROLE_BOOTSTRAP || attributes(v, role)->superuser;
}

bool access_bypasses_rls(const struct catalog_view *v, uint32_t role)
{
    return access_is_superuser(v, role) || attributes(v, role)->bypass_rls;
}

bool access_may_create_roles(const struct catalog_view *v, uint32_t role)
{
    return access_is_superuser(v, role) || attributes(v, role)->create_role;
}

bool access_may_create_databases(const struct catalog_view *v, uint32_t role)
{
    return access_is_superuser(v, role) || attributes(v, role)->create_db;
}

static bool reaches(const struct catalog_view *v, uint32_t member, uint32_t role,
                    enum role_reach reach)
{
    struct role_set roles;

    if (member == role)
        return true;
    role_set_init(&roles, catalog_view_present(v), member, reach);
    bool found = role_set_has(&roles, role);

    role_set_deinit(&roles);
    return found;
}

bool access_has_role(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    return access_is_superuser(v, member) || reaches(v, member, role, ROLES_INHERITED);
}

bool access_is_member(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    return reaches(v, member, role, ROLES_ALL);
}

bool access_may_become(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    return access_is_superuser(v, member) || reaches(v, member, role, ROLES_SETTABLE);
}

bool access_is_admin(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    bool            found = access_is_superuser(v, member);
    struct role_set roles;

    role_set_init(&roles, catalog_view_present(v), member, ROLES_ALL);
    for (size_t i = 0; i < roles.count && !found; i++)
        found = role_has_admin(attributes(v, roles.oids[i]), role);
    role_set_deinit(&roles);
    return found;
}

/* ---- relations ---- */

bool access_has_relation(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                         uint32_t any)
{
    if (access_is_superuser(v, role))
        return true;
    if (t->version == 0) /* a draft that CREATE has not stored yet */
        return access_has_role(v, role, t->owner_oid);
    return access_has(v, role, ACL_ON_TABLE, t->oid, any);
}

static bool has_column_grant(const struct catalog_view *v, uint32_t role, uint32_t table,
                             int16_t column, uint32_t any)
{
    struct acl_target target = {.kind = ACL_ON_COLUMN, .oid = table, .column = column};
    struct securable  s;

    return securable_find(v, target, &s) && s.acl != NULL && securable_allows(v, &s, role, any);
}

bool access_has_column(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                       int16_t column, uint32_t any)
{
    if (access_has_relation(v, role, t, any))
        return true;
    if (column != 0)
        return has_column_grant(v, role, t->oid, column, any);
    for (size_t i = 0; i < t->column_count; i++)
        if (has_column_grant(v, role, t->oid, t->columns[i].number, any))
            return true;
    return false;
}

bool access_has_columns(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                        const uint8_t *columns, uint32_t privilege)
{
    bool uses_any = false;

    if (access_has_relation(v, role, t, privilege))
        return true;
    for (size_t i = 0; columns != NULL && i <= t->column_count; i++) {
        if ((columns[i] & privilege) == 0)
            continue;
        if (i == 0 || !access_has_column(v, role, t, (int16_t)i, privilege))
            return false;
        uses_any = true;
    }
    return uses_any || (privilege != ACL_DELETE && access_has_column(v, role, t, 0, privilege));
}

status access_denied(const struct table_desc *t)
{
    return securable_denied(&(struct securable){.noun = relation_noun(t), .name = t->name});
}

status access_check_relation(const struct catalog_view *v, uint32_t role,
                             const struct table_desc *t, uint32_t any)
{
    return access_has_relation(v, role, t, any) ? STATUS_OK : access_denied(t);
}

static status not_owner(const char *noun, const char *name)
{
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of " NAME_FMT " " NAME_FMT, noun,
                      name);
}

status access_check_owner(const struct catalog_view *v, uint32_t role, const struct table_desc *t)
{
    return access_has_role(v, role, t->owner_oid) ? STATUS_OK
                                                  : not_owner(relation_noun(t), t->name);
}

/* ---- anything else ---- */

bool access_has(const struct catalog_view *v, uint32_t role, enum acl_kind kind, uint32_t oid,
                uint32_t any)
{
    struct securable s;

    return securable_find(v, (struct acl_target){.kind = kind, .oid = oid}, &s) &&
           securable_allows(v, &s, role, any);
}

static status find(const struct catalog_view *v, enum acl_kind kind, uint32_t oid,
                   struct securable *out)
{
    if (securable_find(v, (struct acl_target){.kind = kind, .oid = oid}, out))
        return STATUS_OK;
    return status_new(kind == ACL_ON_SCHEMA     ? ST_UNDEFINED_SCHEMA
                      : kind == ACL_ON_DATABASE ? ST_UNDEFINED_DATABASE
                                                : ST_UNDEFINED_OBJECT,
                      "%s with OID %u does not exist", acl_kind_name(kind), oid);
}

status access_check(const struct catalog_view *v, uint32_t role, enum acl_kind kind, uint32_t oid,
                    uint32_t any)
{
    struct securable s;

    TRY_RETURN(find(v, kind, oid, &s));
    return securable_allows(v, &s, role, any) ? STATUS_OK : securable_denied(&s);
}

status access_check_owns(const struct catalog_view *v, uint32_t role, enum acl_kind kind,
                         uint32_t oid)
{
    struct securable s;

    TRY_RETURN(find(v, kind, oid, &s));
    return access_has_role(v, role, s.owner) ? STATUS_OK : not_owner(s.noun, s.name);
}

status access_check_function(struct catalog_view *v, uint32_t role, uint32_t oid)
{
    if (role == OID_ROLE_BOOTSTRAP) /* always a superuser, so it needs no quorum for this */
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(v));
    return access_check(v, role, ACL_ON_FUNCTION, oid, ACL_EXECUTE);
}

bool policies_apply(const struct catalog_view *v, uint32_t role, const struct table_desc *t)
{
    return t->row_security && !access_bypasses_rls(v, role) &&
           ((t->forces_row_security && t->oid != v->unforced_table) ||
            !access_has_role(v, role, t->owner_oid));
}

void access_unforce_policies(struct catalog_view *v, uint32_t table)
{
    v->unforced_table = table;
}

/* ---- lookups by name ---- */

static bool may_use_schema(const struct catalog_view *v, uint32_t role, uint32_t oid)
{
    return access_has(v, role, ACL_ON_SCHEMA, oid, ACL_USAGE);
}

static status check_schema(const struct catalog_view *v, uint32_t role, uint32_t oid)
{
    return access_check(v, role, ACL_ON_SCHEMA, oid, ACL_USAGE);
}

static status check_owner(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                          const char *index)
{
    if (index == NULL || access_has_role(v, role, t->owner_oid))
        return access_check_owner(v, role, t);
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of index %s", index);
}

bool access_may_maintain(const struct catalog_view *v, uint32_t role, const struct table_desc *t)
{
    return access_has_role(v, role, t->owner_oid) || access_has_relation(v, role, t, ACL_MAINTAIN);
}

void access_look_up_as(struct catalog_view *v, const uint32_t *role)
{
    static const struct name_guards guards = {.may_use_schema = may_use_schema,
                                              .check_schema = check_schema,
                                              .check_owner = check_owner,
                                              .may_maintain = access_may_maintain};

    catalog_view_set_role(v, role, &guards);
}
