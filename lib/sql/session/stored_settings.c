/* Privileges on settings, and the settings stored by ALTER ROLE ... SET and ALTER DATABASE ... SET.
 * These are checked before they are stored, and applied when a session starts. */
#include <strings.h>

#include "base/ascii.h"
#include "sql/access/securable.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/tenant.h"
#include "sql/session/session_internal.h"
#include "sql/session/settings_apply.h"

/* ---- privileges ---- */

/* `name` is in lower case. */
static bool has_set_privilege(const struct sql_session *s, const char *name)
{
    struct acl_target target = {.kind = ACL_ON_PARAMETER, .name = name};
    struct securable  parameter;

    return securable_find(s->view, target, &parameter) &&
           securable_allows(s->view, &parameter, s->context.user_oid, ACL_SET);
}

static status denied(const char *name)
{
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"%s\"", name);
}

status setting_check_privilege(struct sql_session *s, enum setting_id id)
{
    const struct setting_def *d = setting_def_at(id);

    if (d->flags & SETTING_OF_ROLE)
        return status_hint(denied(d->name), "An administrator sets it with ALTER ROLE ... SET.");
    if (!(d->flags & SETTING_SUPERUSER))
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(s->view));
    return has_set_privilege(s, d->name) ? STATUS_OK : denied(d->name);
}

bool setting_is_visible(const struct sql_session *s, enum setting_id id)
{
    return !(setting_def_at(id)->flags & SETTING_SECRET) ||
           (s->view != NULL &&
            access_has_role(s->view, s->context.user_oid, OID_ROLE_READ_ALL_SETTINGS));
}

status setting_check_visible(const struct sql_session *s, enum setting_id id)
{
    if (setting_is_visible(s, id))
        return STATUS_OK;
    return status_new(
        ST_INSUFFICIENT_PRIVILEGE,
        "must be superuser or have privileges of pg_read_all_settings to examine \"%s\"",
        setting_def_at(id)->name);
}

/* ---- before a setting is stored ---- */

static const char *lower_case(struct arena *a, const char *name)
{
    char *copy = arena_strdup(a, name);

    for (char *at = copy; *at != '\0'; at++)
        *at = ascii_to_lower(*at);
    return copy;
}

/* A grant of SET does not extend to the session's own roles: they could lift their own limits. */
static bool may_restrict(const struct sql_session *s, const char *name, uint32_t role)
{
    if (access_is_superuser(s->view, s->context.user_oid))
        return true;
    return has_set_privilege(s, name) && role != s->identity.login_oid &&
           role != s->context.user_oid && catalog_view_tenant(s->view) == 0;
}

bool stored_setting_is_allowed(struct sql_context *c, uint32_t role, const char *name)
{
    struct sql_session *s = c->session;
    int                 id = setting_find(slice_cstr(name));
    unsigned            flags = id >= 0 ? setting_def_at((size_t)id)->flags : SETTING_SUPERUSER;

    if (strcmp(name, WINDOW_NAME) == 0) /* for the owner of the database */
        return true;
    name = lower_case(s->scratch, name);
    if (flags & SETTING_OF_ROLE)
        return may_restrict(s, name, role);
    return !(flags & SETTING_SUPERUSER) || has_set_privilege(s, name);
}

/* A dump may set a member's tenant before that of its owner, so the owner only has to exist. */
static status check_tenant(struct sql_session *s, enum setting_id id,
                           const struct setting_change *x)
{
    const struct role_desc *group = catalog_group_of_role(s->view, x->role_oid);

    if (id == SETTING_TENANT && access_is_superuser(s->view, x->role_oid))
        return status_new(ST_INVALID_PARAMETER_VALUE, "a superuser cannot belong to a tenant");
    if (id == SETTING_TENANT)
        return identity_find(s, id, x->value, &(uint32_t){0});
    if ((id == SETTING_MAX_DISK || id == SETTING_MAX_HISTORY) &&
        strpbrk(x->value, "123456789") != NULL && setting_number(id, x->value) == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "%s must be 0 or a size of at least 1MB, such as 10GB", x->name);
    if (id == SETTING_AUDIT || group == NULL || group->oid == x->role_oid)
        return STATUS_OK;
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED, "a role of a tenant cannot have limits of its own"),
        "Set %s for role \"%s\", which owns the tenant.", x->name, group->name);
}

static status check_restriction(struct sql_session *s, enum setting_id id,
                                const struct setting_change *x)
{
    if (x->role_oid == 0 || x->database_oid != 0)
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                      "parameter \"%s\" can only be set for one role in all "
                                      "databases",
                                      x->name),
                           "Use ALTER ROLE name SET %s.", x->name);
    TRY_RETURN(check_tenant(s, id, x));
    return id == SETTING_AUDIT ? audit_classes_parse(x->value, &(unsigned){0})
                               : setting_check(s->heap, id, x->value);
}

/* Only the session can validate time zones, date styles and encodings, so set the value and roll it
 * back. */
static status check_value(struct sql_session *s, int id, const struct setting_change *x)
{
    size_t   mark = settings_mark(s->settings);
    unsigned flags = id >= 0 ? setting_def_at((size_t)id)->flags : 0;
    uint32_t oid;
    status   st;

    if (id < 0)
        return STATUS_OK;
    if (flags & SETTING_OF_ROLE)
        return check_restriction(s, (enum setting_id)id, x);
    if (flags & SETTING_IDENTITY)
        return identity_find(s, (enum setting_id)id, x->value, &oid);
    if (transaction_owns(id))
        return setting_check(s->heap, (enum setting_id)id, x->value);
    st = session_assign(s, slice_cstr(x->name), x->value, SETTING_FOR_TRANSACTION);
    if (st_ok(st))
        setting_report_no_effect(s, (enum setting_id)id);
    settings_rollback_to(s->settings, mark);
    return st;
}

status stored_setting_check(struct sql_context *c, struct arena *a,
                            const PgQuery__VariableSetStmt *stmt, struct setting_change *x)
{
    struct sql_session *s = c->session;
    int                 id = session_find_setting(s, slice_cstr(stmt->name));

    if (stmt->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_SET_MULTI)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "SET %s cannot be stored", stmt->name);
    x->name = id >= 0 ? setting_def_at((size_t)id)->name : stmt->name;
    TRY_RETURN(catalog_view_validate(s->view));
    if (!stored_setting_is_allowed(c, x->role_oid, x->name))
        return denied(x->name);
    TRY_RETURN(set_statement_value(s, a, stmt, &x->value));
    if (id < 0) /* RESET may remove a name that an extension has reserved since */
        TRY_RETURN(x->value != NULL || strncasecmp(x->name, "linera.", strlen("linera.")) == 0
                       ? session_check_custom_name(s, slice_cstr(x->name))
                       : setting_check_custom_name(slice_cstr(x->name)));
    return x->value != NULL ? check_value(s, id, x) : STATUS_OK;
}

/* ---- at the start of a session ---- */

const char *role_setting(const struct role_desc *role, enum setting_id id)
{
    const struct setting_def *d = setting_def_at(id);

    for (size_t i = 0; i < role->settings.count; i++)
        if (strcmp(role->settings.items[i].name, d->name) == 0)
            return role->settings.items[i].value;
    return d->fallback;
}

/* A value that has become invalid must not lock its role out. */
static status apply_one(void *session, const struct stored_setting *x, const char *source)
{
    struct sql_session *s = session;
    int                 id = setting_find(slice_cstr(x->name));
    status              st;

    if (id >= 0 && (setting_def_at((size_t)id)->flags & SETTING_OF_ROLE))
        return STATUS_OK; /* limits.c applies these */
    st = session_assign(s, slice_cstr(x->name), x->value, SETTING_AT_START);
    if (status_code(st) == ST_CANCELLED)
        return st;
    if (!st_ok(st))
        s->context.notice(&s->context, "WARNING", st);
    else if (id >= 0)
        settings_note_source(s->settings, (enum setting_id)id, source);
    return STATUS_OK;
}

static status visit_list(const struct stored_settings *list, uint32_t database_oid,
                         const char *source, stored_setting_visit *visit, void *ctx)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].database_oid == database_oid)
            TRY_RETURN(visit(ctx, &list->items[i], source));
    return STATUS_OK;
}

status stored_settings_visit(struct catalog_view *v, const struct database_desc *database,
                             uint32_t role_oid, stored_setting_visit *visit, void *ctx)
{
    const struct role_desc *role = NULL, *bootstrap;

    if (role_oid != 0)
        TRY_RETURN(catalog_role_by_oid(v, role_oid, &role));
    TRY_RETURN(catalog_role_by_oid(v, OID_ROLE_BOOTSTRAP, &bootstrap));
    if (bootstrap != NULL)
        TRY_RETURN(visit_list(&bootstrap->settings, STORED_FOR_EVERYBODY, "global", visit, ctx));
    for (size_t i = 0; i < database->settings.count; i++)
        if (strcmp(database->settings.items[i].name, WINDOW_NAME) != 0) /* not a session setting */
            TRY_RETURN(visit(ctx, &database->settings.items[i], "database"));
    if (role == NULL)
        return STATUS_OK;
    TRY_RETURN(visit_list(&role->settings, 0, "user", visit, ctx));
    return visit_list(&role->settings, database->oid, "database user", visit, ctx);
}

status stored_settings_apply(struct sql_session *s, const struct database_desc *database)
{
    return stored_settings_visit(s->view, database, s->identity.login_oid, apply_one, s);
}
