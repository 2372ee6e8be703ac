/* The settings of the cluster. */
#include "auth/rules.h"
#include "cluster/settings.h"
#include "control/call.h"
#include "control/operations/zones.h"
#include "retention/service.h"
#include "login/lockout.h"
#include "sql/catalog/replication/slot.h"

/* Monitors do not see who may log in and how, as in PostgreSQL. */
static cJSON *describe(const struct call *c, const struct cluster_setting_info *s)
{
    cJSON      *o = cJSON_CreateObject();
    const char *value = cluster_setting_text(c->plane->cluster, s->name);

    if (!c->is_admin && cluster_setting_is_about_logins(s->name))
        value = "<insufficient privilege>";
    else if (strcmp(s->name, RULES_SETTING) == 0)
        value = rules_hide_secrets(c->arena, value);
    http_add_text(o, "name", s->name);
    http_add_text(o, "value", value);
    http_add_text(o, "default", s->default_value);
    http_add_text(o, "text", s->text);
    return o;
}

status serve_settings(struct call *c)
{
    cJSON *list = cJSON_AddArrayToObject(c->answer, "settings");

    for (const struct cluster_setting_info *s = cluster_settings; s->name != NULL; s++)
        cJSON_AddItemToArray(list, describe(c, s));
    return STATUS_OK;
}

status serve_setting(struct call *c)
{
    const char *name = call_text(c, "setting");

    for (const struct cluster_setting_info *s = cluster_settings; s->name != NULL; s++) {
        if (strcmp(s->name, name) == 0) {
            cJSON_AddItemToObject(c->answer, "setting", describe(c, s));
            return STATUS_OK;
        }
    }
    return status_new(ST_UNDEFINED_OBJECT, "there is no setting \"%.100s\"", name);
}

/* One rule that asks one role for a password ends all access without a role. */
static void warn_of_withdrawn_trust(struct call *c, const char *before, const char *after)
{
    struct auth_rules rules[2];
    const char       *peer = NULL;
    status            st = rules_parse(c->arena, before, &rules[0]);

    if (st_ok(st))
        st = rules_parse(c->arena, after, &rules[1]);
    for (size_t k = 0; st_ok(st) && k < ARRAY_LEN(rules); k++) {
        for (size_t i = 0; peer == NULL && i < rules[k].count; i++) {
            peer = rules_withdrawn_trust(c->arena, &rules[k].rules[i], &rules[0], &rules[1]);
            env_yield(c->plane->env);
        }
    }
    st_clear(st);
    if (peer == NULL)
        return;
    http_add_text(
        cJSON_GetObjectItem(c->answer, "setting"), "warning",
        arena_printf(c->arena,
                     "the control plane, including /metrics, now refuses requests from %s that "
                     "name no role. For monitoring, create a login role in pg_monitor, and send "
                     "the result of \"linera-admin token create ROLE\" as a bearer token. For "
                     "linera-admin, use --user or --certs.",
                     peer));
}

static status change(struct call *c, const char *value)
{
    const char         *name = call_text(c, "setting");
    struct login_client client = login_client_of(c->request->peer, c->request->tls);
    const char         *rules_before =
        arena_strdup(c->arena, cluster_setting_text(c->plane->cluster, RULES_SETTING));

    if (value != NULL && cluster_setting_is_about_logins(name))
        TRY_RETURN(words_prepare(c->arena, &value));
    TRY_RETURN(cluster_check_setting(c->plane->txns, name, &value));
    if (cluster_setting_is_about_logins(name) && !call_flag(c, "force"))
        TRY_RETURN(login_check_lockout(c->plane->login, &client, name, value));
    if (strcmp(name, ZONE_SETTING) == 0 && value[0] != '\0')
        TRY_RETURN(zone_check_cluster_rule(c, value));
    TRY_RETURN(cluster_change_setting(c->plane->cluster, c->plane->txns, name, value));
    if (strcmp(name, WINDOW_SETTING) == 0)
        TRY_RETURN(history_settle(c->plane->txns));
    if (strcmp(name, SLOT_AGE_SETTING) == 0)
        TRY_RETURN(slots_apply_max_age(c->plane->env, c->plane->txns));
    TRY_RETURN(serve_setting(c));
    if (strcmp(name, RULES_SETTING) == 0)
        warn_of_withdrawn_trust(c, rules_before, value);
    if (strcmp(name, "range.replicas") == 0 && cluster_setting_number(c->plane->cluster, name) == 1)
        http_add_text(cJSON_GetObjectItem(c->answer, "setting"), "warning",
                      "each range keeps only one copy, however many nodes there are, so one "
                      "failure loses data");
    return STATUS_OK;
}

status serve_setting_set(struct call *c)
{
    return change(c, call_text(c, "value"));
}

status serve_setting_reset(struct call *c)
{
    return change(c, NULL);
}
