/* A session's identity: the login role, the session user (SET SESSION AUTHORIZATION) and the
 * current user (SET ROLE).
 *
 * The last two are settings, so errors, rollbacks, savepoints and replays restore them like any
 * setting. Their values are OIDs, so a restored role is the same role even if another one has taken
 * its name. */
#include <stdio.h>
#include <stdlib.h>

#include "env/clock_error.h"
#include "sql/access/access.h"
#include "sql/routine/host.h"
#include "sql/session/session_internal.h"
#include "sql/types/datetime/hlc_value.h"

static void name_unknown(char name[ROLE_NAME_SIZE], uint32_t oid)
{
    snprintf(name, ROLE_NAME_SIZE, "unknown (OID=%u)", oid);
}

/* A dropped role loses its name, because policies may use that name for a new role. Returns whether
 * the name has changed. */
static bool follow_name(const struct catalog_view *v, uint32_t oid, char name[ROLE_NAME_SIZE])
{
    const struct role_desc *role = catalog_peek_role(v, oid);
    char                    unknown[ROLE_NAME_SIZE];
    const char             *now = role != NULL ? role->name : unknown;

    if (oid == 0) /* nobody has logged in yet */
        return false;
    if (role == NULL)
        name_unknown(unknown, oid);
    if (strcmp(now, name) == 0)
        return false;
    snprintf(name, ROLE_NAME_SIZE, "%s", now);
    return true;
}

/* Returns whether the current user's name has changed. */
static bool follow_names(struct sql_session *s, const struct catalog_view *v)
{
    if (follow_name(v, s->context.session_user_oid, s->identity.session_user)) {
        s->context.settings.generation++;
        s->settings_changed = true;
    }
    return follow_name(v, s->context.user_oid, s->identity.user);
}

/* Returns whether the current user's name has changed. */
static bool follow(struct sql_session *s, const struct catalog_view *v)
{
    struct identity *who = &s->identity;
    bool             is_superuser = access_is_superuser(v, s->context.user_oid);
    bool             has_other_name = follow_names(s, v);

    if (is_superuser != who->is_superuser)
        settings_force(s->settings, SETTING_IS_SUPERUSER, is_superuser ? "on" : "off");
    who->is_superuser = is_superuser;
    audited_follow(s, v);
    return has_other_name;
}

/* Plans identify their role by OID, but "$user" in the search path depends on its name. */
void identity_follow(struct sql_session *s)
{
    bool has_other_name = follow(s, s->view);

    s->context.settings.generation += has_other_name;
}

void identity_follow_names(struct sql_session *s)
{
    if (follow_names(s, s->view))
        s->context.settings.generation++;
}

static void become(uint32_t *current, char name[ROLE_NAME_SIZE], uint32_t oid)
{
    if (*current != oid)
        name_unknown(name, oid);
    *current = oid;
}

void identity_apply(struct sql_session *s, enum setting_id id, const char *value)
{
    struct identity     *who = &s->identity;
    struct sql_context  *c = &s->context;
    uint32_t             oid = (uint32_t)strtoul(value, NULL, 10); /* 0 for the default */
    struct catalog_view *cached = NULL;

    if (id == SETTING_ROLE)
        who->role_oid = oid;
    else
        become(&c->session_user_oid, who->session_user, oid != 0 ? oid : who->login_oid);
    become(&c->user_oid, who->user, who->role_oid != 0 ? who->role_oid : c->session_user_oid);
    if (s->view ==
        NULL) /* the transaction has ended; if memory is short, the next one catches up */
        st_clear(catalog_view_open_cached(s->server->catalog, &cached));
    if (s->view != NULL || cached != NULL)
        (void)follow(s, s->view != NULL ? s->view : cached);
    catalog_view_close(cached);
}

status identity_log_in(struct sql_session *s)
{
    const struct role_desc *role;

    TRY_RETURN(catalog_role_by_name(s->view, s->user, &role));
    if (role == NULL || (!role->can_login && !s->is_upkeep))
        return status_new(ST_INVALID_AUTHORIZATION,
                          role == NULL ? "role \"%s\" does not exist"
                                       : "role \"%s\" is not permitted to log in",
                          s->user);
    s->identity.login_oid = role->oid;
    identity_apply(s, SETTING_SESSION_AUTHORIZATION, "");
    return STATUS_OK;
}

status identity_find(struct sql_session *s, enum setting_id id, const char *name, uint32_t *oid)
{
    const struct role_desc *role;

    *oid = 0;
    if (id == SETTING_ROLE && strcmp(name, "none") == 0)
        return STATUS_OK;
    access_look_up_as(s->view, &s->identity.login_oid); /* it may switch between tenants */
    status st = catalog_role_by_name(s->view, name, &role);

    access_look_up_as(s->view, &s->context.user_oid);
    TRY_RETURN(st);
    if (role == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "role \"%s\" does not exist", name);
    *oid = role->oid;
    return STATUS_OK;
}

static bool may_become(const struct sql_session *s, enum setting_id id, uint32_t oid)
{
    uint32_t login = s->identity.login_oid;

    if (id == SETTING_ROLE)
        return oid == 0 || access_may_become(s->view, s->context.session_user_oid, oid);
    return oid == login || access_is_superuser(s->view, login);
}

static status change(struct sql_session *s, enum setting_id id, const char *name,
                     enum setting_scope scope)
{
    char     text[sizeof "4294967295"];
    uint32_t oid;

    if (routines_fix_role(&s->context) || s->context.maintenance.owner != 0)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "cannot set parameter \"%s\" within security-definer function",
                          setting_def_at(id)->name);
    if (name != NULL) {
        TRY_RETURN(identity_find(s, id, name, &oid));
        if (!may_become(s, id, oid))
            return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied to set %s \"%s\"",
                              id == SETTING_ROLE ? "role" : "session authorization", name);
        snprintf(text, sizeof text, "%u", oid);
    }
    TRY_RETURN(settings_set(s->settings, id, name != NULL ? text : NULL, scope));
    if (id == SETTING_ROLE || scope == SETTING_AT_START)
        return STATUS_OK;
    return settings_set(s->settings, SETTING_ROLE, name != NULL ? "0" : NULL, scope);
}

status identity_set(struct sql_session *s, enum setting_id id, const char *name,
                    enum setting_scope scope)
{
    uint32_t before = s->context.user_oid;
    status   st = change(s, id, name, scope);

    if (name != NULL || s->context.user_oid != before)
        audited_note_identity(s, id, st);
    return st;
}

const char *session_setting_text(const struct sql_session *s, enum setting_id id)
{
    uint64_t error_us;

    if (id == SETTING_CLOCK_ERROR && env_clock_error_us(s->server->env, &error_us))
        return arena_printf(s->scratch, "%lluus", (unsigned long long)error_us);
    if (id == SETTING_LAST_COMMIT_TS && s->historical.last_commit_ts != 0)
        return hlc_to_text(s->scratch, s->historical.last_commit_ts);
    if (id == SETTING_ROLE)
        return s->identity.role_oid != 0 ? s->identity.user : "none";
    return id == SETTING_SESSION_AUTHORIZATION ? s->identity.session_user
                                               : settings_get(s->settings, id);
}
