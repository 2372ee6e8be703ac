/* lib/backup/restore_extras.c: restores a cluster's tokens, ended jobs, schedules, archives and
 * settings. */
#include "backup/restore.h"
#include "auth/name_map.h"
#include "auth/rules.h"
#include "backup/schedule.h"
#include "cluster/setting_read.h"
#include "cluster/settings.h"
#include "cluster/zones/zones.h"
#include "login/bearer.h"
#include "range/pb.h"
#include "rpc/message.h"

static uint32_t map_role(void *arg, uint32_t role)
{
    return catalog_restore_role(arg, role);
}

static status restore_pair(struct backups *b, struct sql_context *c, struct arena *a,
                           const struct backup_source *s, const Linera__Backup__Pair *pair)
{
    slice  key = pb_slice(pair->key), value = pb_slice(pair->value);
    status st = bearer_restore(c, a, key, value, map_role, s->restorer);

    if (st == STATUS_NO_DATA)
        st = job_restore(b->txns, c->txn, a, key, value);
    if (st == STATUS_NO_DATA && slice_starts_with(key, SCHEDULES_START))
        st = schedule_restore(c->txn, a, value);
    return st != STATUS_NO_DATA ? st : STATUS_OK; /* only a newer release knows it */
}

static const char *value_of(struct arena *a, const char *name, const Linera__Backup__Pair *setting)
{
    return cluster_setting_from_stored(name, arena_cstr(a, pb_slice(setting->value)));
}

/* The data must not appear before the rules that protect it. Rules that the operator has set in
 * this cluster stay, and so does the name map that they use. */
static status restore_logins(struct backups *b, struct txn *t, struct arena *a,
                             const Linera__Backup__Extras *extras)
{
    const char *now;

    TRY_RETURN(cluster_setting_read(t, a, RULES_SETTING, &now));
    if (strcmp(now, RULES_DEFAULT) != 0)
        return STATUS_OK;
    for (size_t i = 0; i < extras->n_settings; i++) {
        const char *name = arena_cstr(a, pb_slice(extras->settings[i]->key));
        const char *value = value_of(a, name, extras->settings[i]);
        status      st;

        if (!cluster_setting_is_about_logins(name))
            continue;
        TRY_RETURN(cluster_setting_read(t, a, name, &now));
        if (strcmp(name, NAME_MAP_SETTING) == 0 && now[0] != '\0')
            continue;
        if (!st_ok(st = cluster_check_setting(b->txns, name, &value)))
            return status_hint(status_wrap(st, "cannot restore the setting \"%s\"", name),
                               "Set " RULES_SETTING " in this cluster, and restore again.");
        TRY_RETURN(cluster_setting_write(t, name, value));
    }
    return STATUS_OK;
}

status restore_extras(struct backups *b, struct sql_context *c, struct arena *a,
                      const struct backup_source *s, restore_progress *progress)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(&linera__backup__extras__descriptor, restore_point_extras(s->point),
                                "the settings of the backup", a, &m));
    const Linera__Backup__Extras *extras = (void *)m;

    for (size_t i = 0; i < extras->n_system; i++) {
        TRY_RETURN(restore_pair(b, c, a, s, extras->system[i]));
        TRY_RETURN(sql_maybe_yield(c));
    }
    for (size_t i = 0; i < extras->n_archives; i++)
        TRY_RETURN(archive_restore(b, c->txn, a, pb_slice(extras->archives[i])));
    progress->settings = extras->settings;
    progress->n_settings = extras->n_settings;
    return restore_logins(b, c->txn, a, extras);
}

/* ---- settings ---- */

static bool allows_a_node(const struct backups *b, const char *rule)
{
    status st = zones_check_rule(zones_of(b->txns), rule);
    bool   allows = st_ok(st);

    st_clear(st);
    return allows;
}

/* Why the setting must not be restored; NULL: it may be. */
static const char *objection(const struct backups *b, const struct cluster_setting_info *s,
                             const char *value)
{
    if (cluster_setting_is_about_logins(s->name) &&
        !cluster_setting_is_default(b->cluster, RULES_SETTING))
        return "this cluster has rules of its own";
    if (strcmp(s->name, HOST_NAMES_SETTING) == 0)
        return "it names hosts of the old cluster";
    if (strcmp(s->name, ZONE_SETTING) == 0 && !allows_a_node(b, value))
        return "it allows no node of this cluster";
    if (strcmp(s->name, "range.pin_leases") == 0)
        return "it names a node of the old cluster";
    return !cluster_setting_is_default(b->cluster, s->name) ? "this cluster has a value of its own"
                                                            : NULL;
}

static status restore_setting(struct backups *b, struct arena *a,
                              const struct cluster_setting_info *s, const char *value,
                              struct catalog_restore_warnings *warnings)
{
    const char *why = objection(b, s, value);
    status      st;

    if (strcmp(value, cluster_setting_text(b->cluster, s->name)) == 0)
        return STATUS_OK;
    st = why == NULL ? cluster_check_setting(b->txns, s->name, &value) : STATUS_OK;
    if (why == NULL && st_ok(st))
        return cluster_change_setting(b->cluster, b->txns, s->name, value);
    catalog_restore_warn(warnings, a,
                         arena_printf(a, "setting \"%s\" is not restored: %s", s->name,
                                      why != NULL ? why : status_message(st)));
    st_clear(st);
    return STATUS_OK;
}

/* The states of nodes and the cluster's version are stored as settings, but are not in this
 * list. */
status restore_settings(struct backups *b, struct arena *a, const restore_progress *progress,
                        struct catalog_restore_warnings *warnings)
{
    if (progress->n_settings > 0) { /* restore_logins() has stored these two */
        TRY_RETURN(cluster_refresh_setting(b->cluster, b->txns, RULES_SETTING));
        TRY_RETURN(cluster_refresh_setting(b->cluster, b->txns, NAME_MAP_SETTING));
    }
    for (const struct cluster_setting_info *s = cluster_settings; s->name != NULL; s++)
        for (size_t i = 0; i < progress->n_settings; i++)
            if (slice_eq(pb_slice(progress->settings[i]->key), slice_cstr(s->name)) &&
                !(progress->without_placement && strcmp(s->name, ZONE_SETTING) == 0))
                TRY_RETURN(restore_setting(b, a, s, value_of(a, s->name, progress->settings[i]),
                                           warnings));
    return STATUS_OK;
}
