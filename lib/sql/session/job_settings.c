#include "sql/session/job_settings.h"

#include "base/search.h"
#include "sql/catalog/catalog.h"
#include "sql/routine_calls.h"
#include "sql/session/session_internal.h"
#include "sql/session/settings_apply.h"

static status apply_in_job(void *context, enum setting_id id, const char *value,
                           const char **canonical)
{
    return context_apply_setting(context, id, value, canonical);
}

static void report_to_nobody(UNUSED void *ctx, UNUSED const char *name, UNUSED const char *value)
{
}

static void free_job_settings(void *settings)
{
    settings_free(settings);
}

static status job_setting_get(struct sql_context *c, slice name, struct arena *a, const char **out)
{
    const struct settings *settings = c->routine_state->job_settings;
    int                    at = setting_find(name);
    enum setting_id        id = (enum setting_id)at;

    sql_record_effects(c, EFFECT_SETTINGS);
    if (at >= 0 && (setting_def_at(id)->flags & SETTING_SECRET))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "a job cannot examine \"%s\"",
                          setting_def_at(id)->name);
    *out = arena_strdup(a, at >= 0 ? setting_with_unit(a, id, settings_get(settings, id))
                                   : settings_get_custom(settings, name));
    return STATUS_OK;
}

/* A login skips a value that has become invalid too. */
static status take_stored(void *settings, const struct stored_setting *x, UNUSED const char *source)
{
    slice name = slice_cstr(x->name);
    int   id = setting_find(name);

    if (id < 0)
        st_clear(settings_set_custom(settings, name, x->value, SETTING_AT_START));
    else if (id != SETTING_SEARCH_PATH &&
             !(setting_def_at((size_t)id)->flags & (SETTING_IDENTITY | SETTING_OF_ROLE)))
        st_clear(settings_set(settings, (enum setting_id)id, x->value, SETTING_AT_START));
    return STATUS_OK;
}

status job_take_settings(struct sql_context *c, struct arena *a, uint32_t role_oid)
{
    const struct database_desc *database = NULL;
    struct settings            *settings;

    if (c->database_oid != 0 && (database = catalog_own_database(c->catalog)) == NULL)
        TRY_RETURN(catalog_database_by_oid(c->catalog, c->database_oid, &database));
    if (database == NULL)
        return STATUS_OK;
    settings = settings_new(arena_heap(a), c->account, apply_in_job, report_to_nobody, c);
    arena_on_end(a, free_job_settings, settings);
    c->routine_state->job_settings = settings;
    c->setting_get = job_setting_get;
    return stored_settings_visit(c->catalog, database, role_oid, take_stored, settings);
}

status job_take_owner_settings(struct sql_context *c, struct arena *a, uint32_t table_oid)
{
    const struct table_desc *t = table_oid != 0 ? catalog_peek_table(c->catalog, table_oid) : NULL;

    return job_take_settings(c, a, t != NULL ? t->owner_oid : 0);
}

status job_login_settings(struct sql_context *c, struct arena *a, uint32_t role_oid, bool adds_own,
                          struct sql_settings *out)
{
    static const char *const     shared[] = {"default", "global", "database"}; /* sources */
    static const enum setting_id ids[] = {SETTING_DATE_STYLE,  SETTING_INTERVAL_STYLE,
                                          SETTING_TIME_ZONE,   SETTING_EXTRA_FLOAT_DIGITS,
                                          SETTING_LC_MONETARY, SETTING_BYTEA_OUTPUT};
    SCOPED(arena) struct arena  *scratch = arena_new(arena_heap(a), c->account);
    struct sql_context           job = *c;

    job.routine_state = &(struct routine_state){0};
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        TRY_RETURN(context_apply_setting(&job, ids[i], setting_def_at(ids[i])->fallback,
                                         &(const char *){NULL}));
    TRY_RETURN(job_take_settings(&job, scratch, role_oid));
    for (size_t i = 0; adds_own && i < ARRAY_LEN(ids); i++) {
        const struct settings *own = c->session->settings;

        if (!cstrs_contain(shared, ARRAY_LEN(shared), settings_get_source(own, ids[i])))
            TRY_RETURN(context_apply_setting(&job, ids[i], settings_get(own, ids[i]),
                                             &(const char *){NULL}));
    }
    *out = job.settings;
    return STATUS_OK;
}

status job_override_setting(struct sql_context *c, const char *name, const char *value)
{
    struct settings *settings = c->routine_state->job_settings;

    return settings != NULL
               ? settings_set(settings, (enum setting_id)setting_find(slice_cstr(name)), value,
                              SETTING_AT_START)
               : STATUS_OK;
}
