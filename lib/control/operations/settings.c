/* The settings of the cluster. */
#include "cluster/settings.h"
#include "control/call.h"

static cJSON *describe(const struct cluster *cluster, const struct setting_info *s)
{
    cJSON      *o = cJSON_CreateObject();
    uint64_t    version;
    const char *value = cluster_setting(cluster, s->name, &version);

    http_add_text(o, "name", s->name);
    http_add_text(o, "value", value != NULL ? value : s->default_value);
    http_add_text(o, "default", s->default_value);
    http_add_text(o, "text", s->text);
    return o;
}

status serve_settings(struct call *c)
{
    cJSON *list = cJSON_AddArrayToObject(c->answer, "settings");

    for (const struct setting_info *s = cluster_settings; s->name != NULL; s++)
        cJSON_AddItemToArray(list, describe(c->plane->cluster, s));
    return STATUS_OK;
}

status serve_setting(struct call *c)
{
    const char *name = call_text(c, "setting");

    for (const struct setting_info *s = cluster_settings; s->name != NULL; s++) {
        if (strcmp(s->name, name) == 0) {
            cJSON_AddItemToObject(c->answer, "setting", describe(c->plane->cluster, s));
            return STATUS_OK;
        }
    }
    return status_new(ST_UNDEFINED_OBJECT, "there is no setting \"%.100s\"", name);
}

static status change(struct call *c, const char *value)
{
    TRY_RETURN(
        cluster_change_setting(c->plane->cluster, c->plane->txns, call_text(c, "setting"), value));
    return serve_setting(c);
}

status serve_setting_set(struct call *c)
{
    return change(c, call_text(c, "value"));
}

status serve_setting_reset(struct call *c)
{
    return change(c, NULL);
}
