/* Implements sql/facts.h: the session and server state that system views show. */
#include <stdio.h>
#include <strings.h>

#include "base/sort.h"
#include "sql/catalog/partition.h"
#include "sql/copier/definition.h"
#include "sql/exec/running.h"
#include "sql/session/session_internal.h"
#include "sql/session/settings.h"
#include "sql/session/settings_apply.h"
#include "sql/session/tenants/tenants.h"

static const char *number(struct arena *a, const struct setting_def *d, double v)
{
    return d->kind == SETTING_INT    ? arena_printf(a, "%.0f", v)
           : d->kind == SETTING_REAL ? arena_printf(a, "%g", v)
                                     : NULL;
}

static const char *context_of(const struct setting_def *d)
{
    bool is_privileged = (d->flags & (SETTING_SUPERUSER | SETTING_OF_ROLE)) != 0;

    if (d->flags & SETTING_FIXED)
        return d->flags & SETTING_OF_START    ? "postmaster"
               : d->flags & SETTING_OF_SERVER ? "sighup"
                                              : "internal";
    if (d->flags & SETTING_OF_LOGIN)
        return is_privileged ? "superuser-backend" : "backend";
    return is_privileged ? "superuser" : "user";
}

static struct setting_info describe_setting(const struct settings *s, struct arena *a, int id)
{
    static const char *const  types[] = {[SETTING_BOOL] = "bool",
                                         [SETTING_INT] = "integer",
                                         [SETTING_REAL] = "real",
                                         [SETTING_STRING] = "string",
                                         [SETTING_ENUM] = "enum"};
    const struct setting_def *d = setting_def_at((size_t)id);
    const char               *value = arena_strdup(a, settings_get(s, (enum setting_id)id));

    if (d->unit == NULL) /* a file mode is octal here too */
        value = setting_with_unit(a, (enum setting_id)id, value);
    return (struct setting_info){.name = d->name,
                                 .value = value,
                                 .reset = settings_get_reset(s, (enum setting_id)id),
                                 .boot = d->fallback,
                                 .unit = d->unit,
                                 .category = d->category,
                                 .text = d->text,
                                 .context = context_of(d),
                                 .type = types[d->kind],
                                 .source = settings_get_source(s, (enum setting_id)id),
                                 .min = number(a, d, d->min),
                                 .max = number(a, d, d->max),
                                 .enum_values = d->kind == SETTING_ENUM ? d->values : NULL};
}

static int compare_settings(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return strcasecmp(((const struct setting_info *)a)->name,
                      ((const struct setting_info *)b)->name);
}

static bool is_listed(const struct sql_context *c, const struct setting_def *d)
{
    if (d->flags & SETTING_UNLISTED)
        return session_setting_extension(c->session, slice_cstr(d->name)) != NULL;
    return !(d->flags & (dialect_has(c, SINCE_17_CATALOGS) ? SETTING_BEFORE_17 : SETTING_SINCE_17));
}

static struct setting_info *facts_settings(struct sql_context *c, struct arena *a, size_t *count)
{
    struct setting_info *infos = ARENA_ARRAY(a, struct setting_info, SETTING_COUNT);

    *count = 0;
    for (int id = 0; id < SETTING_COUNT; id++)
        if (is_listed(c, setting_def_at((size_t)id)) &&
            setting_is_visible(c->session, (enum setting_id)id))
            infos[(*count)++] = describe_setting(c->session->settings, a, id);
    sort_stable(NULL, infos, *count, sizeof *infos, compare_settings, NULL);
    return infos;
}

static const char *shown_text(struct arena *a, const struct prepared *p)
{
    return arena_cstr(a, p->message.size > 0 ? p->message : p->text);
}

/* Unnamed statements and portals are replaced by every statement, and PostgreSQL does not show
 * them. */
static int compare_prepared(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return strcmp(((const struct prepared_info *)a)->name, ((const struct prepared_info *)b)->name);
}

static void add_result_types(struct arena *a, const struct prepared *p, struct prepared_info *info)
{
    if (p->planned == NULL || !p->has_rows)
        return;
    const struct result_column *columns = planned_columns(p->planned, &info->result_count);
    uint32_t                   *types = ARENA_ARRAY(a, uint32_t, info->result_count + 1);

    for (size_t i = 0; i < info->result_count; i++)
        types[i] = columns[i].type;
    info->result_types = types;
}

static struct prepared_info *facts_prepared(struct sql_context *c, struct arena *a, size_t *count)
{
    const struct hmap    *m = &c->session->statements;
    struct prepared_info *infos = ARENA_ARRAY(a, struct prepared_info, hmap_count(m) + 1);
    size_t                pos = 0;
    slice                 name;
    void                 *value;

    *count = 0;
    while (hmap_next(m, &pos, &name, &value)) {
        const struct prepared *p = value;

        if (name.size == 0)
            continue;
        infos[*count] = (struct prepared_info){.name = arena_cstr(a, name),
                                               .statement = shown_text(a, p),
                                               .prepared_us = p->prepared_us,
                                               .param_count = p->param_count,
                                               .param_types = p->param_types,
                                               .from_sql = p->from_sql};
        add_result_types(a, p, &infos[(*count)++]);
    }
    sort_stable(NULL, infos, *count, sizeof *infos, compare_prepared, NULL);
    return infos;
}

static int compare_cursors(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return strcmp(((const struct cursor_info *)a)->name, ((const struct cursor_info *)b)->name);
}

static struct cursor_info *facts_cursors(struct sql_context *c, struct arena *a, size_t *count)
{
    const struct hmap  *m = &c->session->portals;
    struct cursor_info *infos = ARENA_ARRAY(a, struct cursor_info, hmap_count(m) + 1);
    size_t              pos = 0;
    slice               name;
    void               *value;

    *count = 0;
    while (hmap_next(m, &pos, &name, &value)) {
        const struct portal *x = value;

        infos[(*count)++] = (struct cursor_info){.name = arena_cstr(a, name),
                                                 .statement = shown_text(a, x->run.statement),
                                                 .created_us = x->created_us,
                                                 .binary = x->binary,
                                                 .is_holdable = x->is_holdable,
                                                 .is_scrollable = x->is_scrollable};
    }
    sort_stable(NULL, infos, *count, sizeof *infos, compare_cursors, NULL);
    return infos;
}

/* A cursor may read any descendant of the tables that it names. A running statement knows exactly
 * which it reads. */
static bool portal_may_read(const struct sql_context *c, const struct portal *x, uint32_t named,
                            uint32_t oid)
{
    return named == oid ||
           (!execution_is_running(x->run.execution) &&
            hierarchy_descends(c->catalog, catalog_peek_table(c->catalog, oid), named));
}

static bool facts_reads(struct sql_context *c, uint32_t table_oid)
{
    const struct hmap *m = &c->session->portals;
    size_t             pos = 0;
    slice              name;
    void              *value;

    while (hmap_next(m, &pos, &name, &value)) {
        const struct portal *x = value;

        if (x->run.execution == NULL || x->run.planned == NULL)
            continue;
        for (size_t i = 0; i < x->run.planned->table_count; i++)
            if (portal_may_read(c, x, x->run.planned->table_oids[i], table_oid))
                return true;
    }
    return false;
}

static status facts_log_position(struct sql_context *c, uint64_t *out)
{
    return peers_log_position(c->session, out);
}

static void facts_switch_time(struct sql_context *c, struct historical_read *read)
{
    historical_switch(c->session, read);
}

const struct sql_facts session_facts = {.admit = plan_admit,
                                        .switch_time = facts_switch_time,
                                        .definition_fits = definition_fits,
                                        .log_position = facts_log_position,
                                        .tenants = usage_list,
                                        .note_write = quota_note_table,
                                        .check_quota = quota_check,
                                        .note_relation = audited_note_relation,
                                        .check_stored_setting = stored_setting_check,
                                        .may_store_setting = stored_setting_is_allowed,
                                        .signal = peers_signal,
                                        .expect_wait = session_expect_wait,
                                        .reads = facts_reads,
                                        .cursor_key = cursor_current_key,
                                        .settings = facts_settings,
                                        .activity = peers_activity,
                                        .prepared = facts_prepared,
                                        .cursors = facts_cursors};
