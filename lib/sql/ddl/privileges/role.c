/* CREATE ROLE and ALTER ROLE, and the helpers with which other statements find and lock roles. */
#include "sql/catalog/tenant.h"
#include "sql/ddl/privileges/password.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/types/text/sql_ascii.h"

/* ---- finding and locking ---- */

status role_named(const struct ddl *d, const char *name, const struct role_desc **out)
{
    TRY_RETURN(catalog_role_by_name(d->v, name, out));
    return *out != NULL ? STATUS_OK
                        : status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", name);
}

static status find_locked(const struct ddl *d, uint32_t oid, const struct role_desc **out)
{
    TRY_RETURN(catalog_role_by_oid(d->v, oid, out));
    return *out != NULL ? STATUS_OK
                        : status_new(ST_UNDEFINED_OBJECT, "role %u was concurrently dropped", oid);
}

status role_lock(const struct ddl *d, uint32_t oid)
{
    const struct role_desc *role;

    if (role_is_pinned(oid))
        return STATUS_OK;
    TRY_RETURN(catalog_lock(d->v, OBJECT_ROLE, oid, false));
    return find_locked(d, oid, &role);
}

status roles_lock(const struct ddl *d, PgQuery__Node *const *specs, size_t count,
                  bool allows_public, uint32_t **out)
{
    *out = ARENA_ARRAY(d->a, uint32_t, count + 1);
    for (size_t i = 0; i < count; i++) {
        const PgQuery__RoleSpec *spec = specs[i]->role_spec;

        if (allows_public && spec->roletype == PG_QUERY__ROLE_SPEC_TYPE__ROLESPEC_PUBLIC)
            continue;
        TRY_RETURN(ddl_role(d, spec, &(*out)[i]));
        TRY_RETURN(role_lock(d, (*out)[i]));
    }
    return STATUS_OK;
}

status role_check_tenant(const struct ddl *d, uint32_t oid)
{
    uint32_t tenant = access_is_superuser(d->v, d->c->user_oid) ? 0 : catalog_view_tenant(d->v);

    if (tenant == 0 || catalog_tenant_of_role(d->v, oid) == tenant)
        return STATUS_OK;
    const struct role_desc *owner = catalog_peek_role(d->v, tenant);

    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "permission denied for a role outside tenant \"%s\"",
                      owner != NULL ? owner->name : "");
}

status role_for_update(const struct ddl *d, uint32_t oid, struct role_desc *copy)
{
    const struct role_desc *role;

    TRY_RETURN(role_check_tenant(d, oid));
    TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_ROLE, oid));
    TRY_RETURN(find_locked(d, oid, &role));
    *copy = *role;
    return STATUS_OK;
}

status role_check_member(const struct ddl *d, uint32_t oid)
{
    const struct role_desc *role;

    TRY_RETURN(find_locked(d, oid, &role));
    if (access_may_become(d->v, d->c->user_oid, oid))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be member of role \"%s\"", role->name);
}

static status refuse_reserved(const char *name)
{
    if (strncmp(name, "pg_", 3) != 0)
        return STATUS_OK;
    return status_detail(status_new(ST_RESERVED_NAME, "role name \"%s\" is reserved", name),
                         "Role names starting with \"pg_\" are reserved.");
}

status role_to_alter(const struct ddl *d, const PgQuery__RoleSpec *spec, uint32_t *oid)
{
    const struct role_desc *role;
    status                  st = refuse_reserved(spec->rolename);

    if (!st_ok(st))
        return status_detail(st, "Cannot alter reserved roles.");
    TRY_RETURN(ddl_role(d, spec, oid));
    TRY_RETURN(find_locked(d, *oid, &role));
    return refuse_reserved(role->name); /* CURRENT_USER may be a predefined role */
}

status role_need_superuser(const struct ddl *d, const char *to)
{
    return access_is_superuser(d->v, d->c->user_oid)
               ? STATUS_OK
               : status_new(ST_INSUFFICIENT_PRIVILEGE, "must be superuser to %s", to);
}

status role_need_create_role(const struct ddl *d, const char *refusal)
{
    return access_may_create_roles(d->v, d->c->user_oid)
               ? STATUS_OK
               : status_new(ST_INSUFFICIENT_PRIVILEGE, "%s", refusal);
}

bool role_user_is_confined(const struct ddl *d)
{
    const struct role_desc *own = catalog_peek_role(d->v, d->c->user_oid);

    return own != NULL && own->needs_admin && !access_is_superuser(d->v, own->oid);
}

static bool has_newer_rules(const struct ddl *d)
{
    return dialect_has(d->c, SINCE_17_CREATEROLE) || role_user_is_confined(d);
}

status role_need_admin(const struct ddl *d, const struct role_desc *role, const char *refusal)
{
    TRY_RETURN(role_need_create_role(d, refusal));
    if ((!role->needs_admin && !role_user_is_confined(d)) ||
        access_is_admin(d->v, d->c->user_oid, role->oid))
        return STATUS_OK;
    return status_detail(status_new(ST_INSUFFICIENT_PRIVILEGE, "%s", refusal),
                         "Only roles with the CREATEROLE attribute and the ADMIN option on role "
                         "\"%s\" may do this.",
                         role->name);
}

/* ---- options ---- */

struct flag {
    const char *name;
    size_t      offset;
};

static const struct flag flags[] = {
    {"superuser", offsetof(struct role_desc, superuser)},
    {"canlogin", offsetof(struct role_desc, can_login)},
    {"createdb", offsetof(struct role_desc, create_db)},
    {"createrole", offsetof(struct role_desc, create_role)},
    {"inherit", offsetof(struct role_desc, inherit)},
    {"isreplication", offsetof(struct role_desc, replication)},
    {"bypassrls", offsetof(struct role_desc, bypass_rls)},
};

struct options {
    PgQuery__Node *const *items;
    size_t                count;
};

static const PgQuery__DefElem *find_option(struct options o, const char *name)
{
    for (size_t i = 0; i < o.count; i++)
        if (ddl_equal(o.items[i]->def_elem->defname, name))
            return o.items[i]->def_elem;
    return NULL;
}

/* Stored with its offset, so that it does not depend on the settings of a reader. */
static status set_valid_until(const struct ddl *d, const char *text, struct role_desc *role)
{
    const struct type     *type = type_by_oid(OID_TIMESTAMPTZ);
    struct sql_context     iso = *d->c;
    SCOPED(buf) struct buf out = {0};
    datum                  value;

    buf_init(&out, NULL);
    iso.settings.date_style = DATE_STYLE_ISO;
    TRY_RETURN(type->input(d->c, d->a, type, slice_cstr(text), -1, &value));
    TRY_RETURN(type->output(&iso, type, value, &out));
    role->valid_until = arena_strdup(d->a, buf_cstr(&out));
    return STATUS_OK;
}

/* The password and the members are set later, after the privilege check. */
static status apply_attribute(const struct ddl *d, const PgQuery__DefElem *e,
                              struct role_desc *role)
{
    for (size_t i = 0; i < ARRAY_LEN(flags); i++)
        if (ddl_equal(e->defname, flags[i].name))
            return defelem_bool(d, e, (bool *)((char *)role + flags[i].offset));
    if (ddl_equal(e->defname, "connectionlimit"))
        return defelem_connection_limit(d, e, &role->connection_limit);
    if (ddl_equal(e->defname, "validUntil"))
        return set_valid_until(d, defelem_text(d, e), role);
    if (ddl_equal(e->defname, "sysid"))
        ddl_notice(d, status_new(ST_SUCCESS, "SYSID can no longer be specified"));
    return STATUS_OK;
}

static status apply_attributes(const struct ddl *d, struct options o, struct role_desc *role)
{
    for (size_t i = 0; i < o.count; i++) {
        const PgQuery__DefElem *e = o.items[i]->def_elem;

        if (find_option(o, e->defname) != e)
            return ddl_at(d, status_new(ST_SYNTAX_ERROR, "conflicting or redundant options"),
                          e->location);
        TRY_RETURN(apply_attribute(d, e, role));
    }
    return STATUS_OK;
}

static status apply_password(const struct ddl *d, struct options o, struct role_desc *role)
{
    const PgQuery__DefElem *e = find_option(o, "password");

    return e == NULL ? STATUS_OK : ddl_set_password(d, defelem_text(d, e), role);
}

static status apply_members(const struct ddl *d, const PgQuery__DefElem *e,
                            struct membership_change m)
{
    return e == NULL ? STATUS_OK
                     : membership_change(d, &m, e->arg->list->items, e->arg->list->n_items);
}

static status claim_name(const struct ddl *d, const char *name)
{
    uint32_t taken;

    TRY_RETURN(refuse_reserved(name));
    TRY_RETURN(sql_ascii_refuse(d->c, "the name of a role", slice_cstr(name)));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_ROLE, 0, name, &taken));
    return taken == 0 ? STATUS_OK
                      : status_new(ST_DUPLICATE_OBJECT, "role \"%s\" already exists", name);
}

/* ---- CREATE ROLE ---- */

/* The attributes that the user may give to others without being a superuser. */
static struct role_desc delegable(const struct ddl *d)
{
    const struct role_desc *own = catalog_peek_role(d->v, d->c->user_oid);

    return own != NULL && has_newer_rules(d) ? *own : (struct role_desc){.create_db = true};
}

static status check_create(const struct ddl *d, const struct role_desc *role)
{
    struct role_desc own = delegable(d);

    if (role->superuser)
        return role_need_superuser(d, "create superusers");
    if (role->replication && !own.replication)
        return role_need_superuser(d, "create replication users");
    if (role->bypass_rls && !own.bypass_rls)
        return role_need_superuser(d, "create bypassrls users");
    if (role->create_db && !own.create_db)
        return role_need_superuser(d, "give the CREATEDB attribute without having it");
    return role_need_create_role(d, "permission denied to create role");
}

/* IN ROLE */
static status join_roles(const struct ddl *d, const PgQuery__DefElem *e, uint32_t member)
{
    struct membership_change m = {.is_grant = true};

    for (size_t i = 0; e != NULL && i < e->arg->list->n_items; i++) {
        TRY_RETURN(ddl_role(d, e->arg->list->items[i]->role_spec, &m.role));
        TRY_RETURN(membership_change_one(d, &m, member));
    }
    return STATUS_OK;
}

/* The creator administers the role, and uses it only if createrole_self_grant says so. */
static status join_own_creation(const struct ddl *d, uint32_t role)
{
    uint32_t    user = d->c->user_oid;
    const char *own = NULL;

    TRY_RETURN(membership_add(
        d, user, (struct membership){role, OID_ROLE_BOOTSTRAP, true, true, INHERITS_NEVER}));
    if (d->c->setting_get != NULL)
        TRY_RETURN(d->c->setting_get(d->c, SLICE_LIT("createrole_self_grant"), d->a, &own));
    if (own == NULL || own[0] == '\0')
        return STATUS_OK;
    return membership_add(
        d, user,
        (struct membership){role, user, false, strstr(own, "set") == NULL,
                            strstr(own, "inherit") != NULL ? INHERITS_ALWAYS : INHERITS_NEVER});
}

status ddl_create_role(const struct ddl *d, const PgQuery__CreateRoleStmt *s)
{
    struct role_desc role = {.name = s->role, .inherit = true, .connection_limit = -1};
    struct options   o = {s->options, s->n_options};

    catalog_join_tenant(d->v, d->a, &role, catalog_view_tenant(d->v));
    role.can_login = s->stmt_type == PG_QUERY__ROLE_STMT_TYPE__ROLESTMT_USER;
    role.needs_admin = has_newer_rules(d);
    TRY_RETURN(apply_attributes(d, o, &role));
    TRY_RETURN(check_create(d, &role));
    TRY_RETURN(claim_name(d, role.name));
    TRY_RETURN(apply_password(d, o, &role));
    TRY_RETURN(catalog_new_oid(d->v, &role.oid));
    TRY_RETURN(catalog_put_role(d->v, &role));
    TRY_RETURN(role_check_tenant(d, role.oid)); /* the session's tenant may have been dropped */
    TRY_RETURN(join_roles(d, find_option(o, "addroleto"), role.oid));
    if (role.needs_admin && !access_is_superuser(d->v, d->c->user_oid))
        TRY_RETURN(join_own_creation(d, role.oid));

    struct membership_change plain = {.role = role.oid, .is_grant = true}, admin = plain;

    admin.admin = OPTION_TRUE;
    TRY_RETURN(apply_members(d, find_option(o, "adminmembers"), admin));
    return apply_members(d, find_option(o, "rolemembers"), plain);
}

/* ---- ALTER ROLE ---- */

static status check_alter(const struct ddl *d, const struct role_desc *role, struct options o)
{
    struct role_desc own = delegable(d);

    if (role->superuser || find_option(o, "superuser") != NULL)
        return role_need_superuser(d, "alter superuser roles or change superuser attribute");
    if ((role->replication || find_option(o, "isreplication") != NULL) && !own.replication)
        return role_need_superuser(d, "alter replication roles or change replication attribute");
    if (find_option(o, "bypassrls") != NULL && !own.bypass_rls)
        return role_need_superuser(d, "change bypassrls attribute");
    if (find_option(o, "createdb") != NULL && !own.create_db)
        return role_need_superuser(d, "change the CREATEDB attribute without having it");
    if (find_option(o, "connectionlimit") != NULL &&
        (role->oid == d->c->user_oid || role->oid == d->c->session_user_oid))
        return role_need_superuser(d, "change one's own connection limit");
    if (role->oid == d->c->user_oid && o.count == 1 && find_option(o, "password") != NULL)
        return STATUS_OK;
    if (has_newer_rules(d) && find_option(o, "rolemembers") != NULL)
        return STATUS_OK; /* ALTER GROUP is checked like GRANT */
    return role_need_admin(d, role, "permission denied");
}

status ddl_alter_role(const struct ddl *d, const PgQuery__AlterRoleStmt *s)
{
    struct options          o = {s->options, s->n_options};
    const struct role_desc *role;
    struct role_desc        copy;
    uint32_t                oid;

    TRY_RETURN(role_to_alter(d, s->role, &oid));
    TRY_RETURN(find_locked(d, oid, &role));
    TRY_RETURN(check_alter(d, role, o));
    TRY_RETURN(role_for_update(d, oid, &copy));
    TRY_RETURN(check_alter(d, &copy, o)); /* the role may have changed during the wait */
    TRY_RETURN(apply_attributes(d, o, &copy));
    TRY_RETURN(apply_password(d, o, &copy));
    if (oid == OID_ROLE_BOOTSTRAP && !copy.superuser)
        return ddl_unsupported("the bootstrap superuser must keep the SUPERUSER attribute");
    TRY_RETURN(catalog_put_role(d->v, &copy));
    return apply_members(d, find_option(o, "rolemembers"),
                         (struct membership_change){.role = oid, .is_grant = s->action > 0});
}

static status check_rename(const struct ddl *d, const struct role_desc *role)
{
    size_t member_count;

    (void)catalog_tenant_members(d->v, d->a, role->oid, &member_count);
    if (role->oid == d->c->session_user_oid)
        return ddl_unsupported("session user cannot be renamed");
    if (role->oid == d->c->user_oid)
        return ddl_unsupported("current user cannot be renamed");
    if (role_owns_tenant(role) || member_count > 0)
        return ddl_unsupported("the owner of a tenant cannot be renamed");
    TRY_RETURN(refuse_reserved(role->name));
    return role->superuser ? role_need_superuser(d, "rename superusers")
                           : role_need_admin(d, role, "permission denied to rename role");
}

status role_rename(const struct ddl *d, const char *name, const char *new_name)
{
    const struct role_desc *role;
    struct role_desc        copy;

    TRY_RETURN(role_named(d, name, &role));
    TRY_RETURN(check_rename(d, role));
    TRY_RETURN(role_for_update(d, role->oid, &copy));
    TRY_RETURN(check_rename(d, &copy));
    TRY_RETURN(claim_name(d, new_name));
    copy.name = new_name;
    ddl_rename_password(d, &copy);
    return catalog_put_role(d->v, &copy);
}
