/* Setting a parameter that has no effect gives a notice or an error, unless the value describes what
 * the server does anyway. Dumps and drivers set many of these on every connection. */
#include "sql/func/text/libc_locale.h"
#include "sql/session/session_internal.h"
#include "sql/session/settings_apply.h"

/* Values that are honoured besides the default, each enclosed in bars. */
static const struct {
    enum setting_id id;
    const char     *values;
} honoured[] = {
    {SETTING_CONSTRAINT_EXCLUSION, "|off|"},
    {SETTING_DEFAULT_TABLESPACE, "|pg_default|"},
    {SETTING_STATEMENTS_TRACK, "|all|"},
    {SETTING_SYNCHRONIZE_SEQSCANS, "|off|"},
    {SETTING_SYNCHRONOUS_COMMIT, "|local|remote_write|remote_apply|"},
    {SETTING_enable_async_append, "|off|"},
    {SETTING_enable_gathermerge, "|off|"},
    {SETTING_enable_memoize, "|off|"},
    {SETTING_enable_parallel_append, "|off|"},
    {SETTING_enable_parallel_hash, "|off|"},
    {SETTING_enable_tidscan, "|off|"},
    {SETTING_geqo, "|off|"},
    {SETTING_jit_above_cost, "|-1|"},
    {SETTING_log_min_messages, "|debug5|debug4|debug3|debug2|debug1|info|notice|error|log|"},
    {SETTING_session_preload_libraries, "|plpgsql|"},
    {SETTING_stats_fetch_consistency, "|none|"},
    {SETTING_temp_tablespaces, "|pg_default|\"\"|"},
};

static bool is_among(const char *value, const char *values)
{
    size_t size = strlen(value);

    for (const char *bar = values; bar[1] != '\0'; bar = strchr(bar + 1, '|'))
        if (strncmp(bar + 1, value, size) == 0 && bar[1 + size] == '|')
            return true;
    return false;
}

/* Whether it is C, or one of the `languages`. An empty name means the server's locale. */
static bool is_locale_among(const char *name, const char *languages)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct libc_locale          l = {0};
    status                      st = name[0] != '\0' ? libc_locale_parse(a, name, &l) : STATUS_OK;
    bool                        is_known = st_ok(st);

    st_clear(st);
    return is_known && (l.icu == NULL || is_among(l.icu, languages));
}

static bool is_honoured(enum setting_id id, const char *value)
{
    if (id == SETTING_LC_MONETARY)
        return is_locale_among(value, "|en-US|");
    if (id == SETTING_lc_messages || id == SETTING_lc_numeric || id == SETTING_lc_time)
        return is_locale_among(value, "|en-US|en-GB|en-AU|en-CA|en-IE|en-NZ|");
    for (size_t i = 0; i < ARRAY_LEN(honoured); i++)
        if (honoured[i].id == id && is_among(value, honoured[i].values))
            return true;
    return strcmp(value, setting_def_at(id)->fallback) == 0;
}

status setting_check_honoured(enum setting_id id, const char *value)
{
    const struct setting_def *d = setting_def_at(id);

    if (!(d->flags & SETTING_STRICT) || is_honoured(id, value))
        return STATUS_OK;
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED, "%s = %s is not supported", d->name, value),
        "Remove this setting from the statement, role, database or routine. Its default is \"%s\".",
        d->fallback);
}

void setting_report_no_effect(struct sql_session *s, enum setting_id id)
{
    const struct setting_def *d = setting_def_at(id);
    status                    notice;

    if (!(d->flags & SETTING_NO_EFFECT) || is_honoured(id, settings_get(s->settings, id)))
        return;
    notice = status_new(ST_SUCCESS, "parameter \"%s\" has no effect", d->name);
    if (id == SETTING_SYNCHRONOUS_COMMIT)
        notice = status_detail(notice, "Every commit waits until it is durable.");
    s->context.notice(&s->context, "NOTICE", notice);
}
