/* Changes a session's settings, puts their values into effect, and reports them to the client. */
#include "sql/session/settings_apply.h"

#include <stdlib.h>
#include <strings.h>

#include "sql/session/session.h"
#include "base/assert.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/named/named.h"
#include "sql/extension/members.h"
#include "sql/parse/identifiers.h"
#include "sql/session/server/parallel.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/session_internal.h"
#include "sql/statement/result_cache.h"
#include "sql/types/datetime/timezone.h"

/* ---- changing settings ---- */

int session_find_setting(const struct sql_session *s, slice name)
{
    int id = setting_find(name);

    return id >= 0 && (setting_def_at((size_t)id)->flags & SETTING_SINCE_17) &&
                   !dialect_has(&s->context, SINCE_17_CATALOGS)
               ? -1
               : id;
}

const char *session_setting_extension(const struct sql_session *s, slice name)
{
    const struct extension *e = extension_of_setting(name);

    return e != NULL && s->view != NULL && catalog_peek_extension(s->view, e->number) != NULL
               ? e->name
               : NULL;
}

static bool has_prefix(slice name, const char *prefix)
{
    return name.size >= strlen(prefix) && strncasecmp(name.data, prefix, strlen(prefix)) == 0;
}

/* PL/pgSQL reads these as customized options. */
static bool is_unknown_to_plpgsql(slice name)
{
    static const char *const known[] = {"plpgsql.check_asserts", "plpgsql.extra_errors",
                                        "plpgsql.extra_warnings", "plpgsql.print_strict_params",
                                        "plpgsql.variable_conflict"};

    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (name.size == strlen(known[i]) && has_prefix(name, known[i]))
            return false;
    return has_prefix(name, "plpgsql.");
}

status session_check_custom_name(const struct sql_session *s, slice name)
{
    const char *module =
        is_unknown_to_plpgsql(name) ? "plpgsql" : session_setting_extension(s, name);

    if (has_prefix(name, "linera."))
        return status_hint(status_new(ST_UNDEFINED_OBJECT,
                                      "unrecognized configuration parameter \"%.*s\"",
                                      SLICE_FMT(name)),
                           "pg_settings lists the parameters that begin with \"linera.\".");
    if (module != NULL)
        return status_detail(status_new(ST_INVALID_NAME,
                                        "invalid configuration parameter name \"%.*s\"",
                                        SLICE_FMT(name)),
                             "Extension \"%s\" has no such parameter.", module);
    return setting_check_custom_name(name);
}

status session_assign(struct sql_session *s, slice name, const char *value,
                      enum setting_scope scope)
{
    int    id = session_find_setting(s, name);
    status st;

    if (id < 0) {
        TRY_RETURN(session_check_custom_name(s, name));
        return settings_set_custom(s->settings, name, value, scope);
    }
    if (setting_def_at((size_t)id)->flags & SETTING_IDENTITY)
        return identity_set(s, (enum setting_id)id, value, scope);
    s->setting = true;
    st = settings_set(s->settings, (enum setting_id)id, value,
                      transaction_owns(id) ? SETTING_FOR_TRANSACTION : scope);
    s->setting = false;
    return st;
}

status session_set(struct sql_session *s, slice name, const char *value, enum setting_scope scope)
{
    int id = session_find_setting(s, name);

    if (id >= 0)
        TRY_RETURN(setting_check_privilege(s, (enum setting_id)id));
    TRY_RETURN(session_assign(s, name, value, scope));
    if (id >= 0 && value != NULL)
        setting_report_no_effect(s, (enum setting_id)id);
    return STATUS_OK;
}

/* ---- applying settings ---- */

/* Parse both parts of a DateStyle. A part that the text omits is unchanged. */
static status parse_date_style(struct sql_context *c, const char *value, enum date_style *style,
                               enum date_order *order)
{
    static const struct {
        const char *word;
        int         style, order; /* -1: unchanged */
    } words[] = {
        {"iso", DATE_STYLE_ISO, -1},         {"postgres", DATE_STYLE_POSTGRES, -1},
        {"sql", DATE_STYLE_SQL, -1},         {"german", DATE_STYLE_GERMAN, DATE_ORDER_DMY},
        {"mdy", -1, DATE_ORDER_MDY},         {"us", -1, DATE_ORDER_MDY},
        {"noneuropean", -1, DATE_ORDER_MDY}, {"noneuro", -1, DATE_ORDER_MDY},
        {"dmy", -1, DATE_ORDER_DMY},         {"european", -1, DATE_ORDER_DMY},
        {"euro", -1, DATE_ORDER_DMY},        {"ymd", -1, DATE_ORDER_YMD},
    };
    char       *text = heap_strdup(env_heap(c->env), value);
    const char *names[4];
    size_t      count = split_identifiers(text, names, ARRAY_LEN(names));
    bool        good = true;

    *style = c->settings.date_style;
    *order = c->settings.date_order;
    for (size_t i = 0; i < count && good; i++) {
        size_t w = 0;

        while (w < ARRAY_LEN(words) && strcmp(words[w].word, names[i]) != 0)
            w++;
        good = w < ARRAY_LEN(words);
        if (good && words[w].style >= 0)
            *style = (enum date_style)words[w].style;
        if (good && words[w].order >= 0)
            *order = (enum date_order)words[w].order;
    }
    heap_free(text);
    return good ? STATUS_OK
                : status_detail(status_new(ST_INVALID_PARAMETER_VALUE,
                                           "invalid value for parameter \"DateStyle\": \"%s\"",
                                           value),
                                "Unrecognized key word.");
}

/* The form that SHOW and ParameterStatus use. */
static const char *date_style_name(const struct sql_settings *s)
{
    static const char *const names[][3] = {
        [DATE_STYLE_ISO] = {"ISO, MDY", "ISO, DMY", "ISO, YMD"},
        [DATE_STYLE_POSTGRES] = {"Postgres, MDY", "Postgres, DMY", "Postgres, YMD"},
        [DATE_STYLE_SQL] = {"SQL, MDY", "SQL, DMY", "SQL, YMD"},
        [DATE_STYLE_GERMAN] = {"German, MDY", "German, DMY", "German, YMD"},
    };

    return names[s->date_style][s->date_order];
}

static void split_search_path(struct sql_session *s)
{
    heap_free(s->search_path_text);
    s->search_path_text = heap_strdup(s->heap, settings_get(s->settings, SETTING_SEARCH_PATH));
    s->search_path_count = split_identifiers(s->search_path_text, s->search_path, SEARCH_PATH_MAX);
    for (size_t i = 0; i < s->search_path_count; i++) {
        if (strcmp(s->search_path[i], "$user") == 0)
            s->search_path[i] = s->identity.user;
    }
    s->search_path_changed = false;
}

void session_apply_search_path(struct sql_session *s)
{
    if (s->search_path_changed)
        split_search_path(s);
    catalog_view_set_search_path(s->view, s->search_path, s->search_path_count);
    catalog_view_set_quoting(s->view, s->context.settings.quotes_all);
}

void session_share_search_path(struct sql_session *s, struct catalog_view *v)
{
    if (s->search_path_changed &&
        s->view == NULL) /* the session's own view borrows the names too */
        split_search_path(s);
    catalog_view_set_search_path(v, s->search_path, s->search_path_count);
}

static status apply_date_style(struct sql_context *c, const char *value, const char **canonical)
{
    struct sql_settings *o = &c->settings;
    enum date_style      style;
    enum date_order      order;

    TRY_RETURN(parse_date_style(c, value, &style, &order));
    o->date_style = style;
    o->date_order = order;
    *canonical = date_style_name(o);
    return STATUS_OK;
}

static status apply_client_encoding(struct sql_session *s, const char *value,
                                    const char **canonical)
{
    const struct encoding *e = encoding_by_name(slice_cstr(value));

    if (e == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "invalid value for parameter \"client_encoding\": \"%s\"", value);
    *canonical = e->name;
    if (!s->context.settings.database.is_sql_ascii)
        return recoder_set(&s->recoder, e);
    recoder_keep_bytes(&s->recoder, e);
    return STATUS_OK;
}

/* A forwarded session learns the encoding of its database this way too. */
static status apply_server_encoding(struct sql_session *s, const char *value)
{
    const char *client;

    s->context.settings.database.is_sql_ascii = strcmp(value, "SQL_ASCII") == 0;
    return apply_client_encoding(s, settings_get(s->settings, SETTING_CLIENT_ENCODING), &client);
}

static status apply_dialect(struct sql_context *c, const char *value)
{
    struct database_traits *traits = &c->settings.database;

    traits->dialect = (uint8_t)dialect_by_name(value);
    traits->newest_dialect = MAX(traits->newest_dialect, traits->dialect);
    c->settings.generation++;
    return STATUS_OK;
}

static status apply_time_zone(struct sql_context *c, const char *value, const char **canonical)
{
    const struct time_zone *tz = NULL;

    TRY_RETURN(time_zone_find(c->time_zones, slice_cstr(value), &tz));
    c->settings.time_zone = tz;
    *canonical = time_zone_name(tz);
    return STATUS_OK;
}

static status check_search_path(struct sql_session *s, const char *value)
{
    char       *text = heap_strdup(s->heap, value);
    const char *names[SEARCH_PATH_MAX + 1];
    size_t      count = split_identifiers(text, names, ARRAY_LEN(names));

    heap_free(text);
    if (count > SEARCH_PATH_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "search_path can have at most %d schemas",
                          SEARCH_PATH_MAX);
    return STATUS_OK;
}

/* There are no foreign tables, so only views need the restriction. */
static status apply_restricted_kinds(struct sql_session *s, const char *value)
{
    char       *text = heap_strdup(s->heap, value);
    const char *names[16];
    size_t      count = split_identifiers(text, names, ARRAY_LEN(names));
    bool        has_views = false;
    status      st = STATUS_OK;

    for (size_t i = 0; i < count && st_ok(st); i++) {
        if (strcasecmp(names[i], "view") == 0)
            has_views = true;
        else if (strcasecmp(names[i], "foreign-table") != 0)
            st = status_detail(
                status_new(ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"",
                           setting_def_at(SETTING_RESTRICT_RELATION_KIND)->name, value),
                "Unrecognized key word: \"%s\".", names[i]);
    }
    if (st_ok(st))
        s->refuses_views = has_views;
    heap_free(text);
    return st;
}

static enum interval_style interval_style_of(const char *value)
{
    static const char *const names[] = {"postgres", "postgres_verbose", "sql_standard", "iso_8601"};

    for (int i = 0; i < (int)ARRAY_LEN(names); i++) {
        if (strcmp(names[i], value) == 0)
            return (enum interval_style)i;
    }
    UNREACHABLE(); /* settings.def allows no other value */
}

/* The flag that disables a planner method. NULL: `id` is not such a setting. */
static bool *avoided_by(struct sql_settings *o, enum setting_id id)
{
    switch (id) {
    case SETTING_ENABLE_HASHJOIN:
        return &o->no_hashjoin;
    case SETTING_ENABLE_MERGEJOIN:
        return &o->no_mergejoin;
    case SETTING_ENABLE_NESTLOOP:
        return &o->no_nestloop;
    case SETTING_ENABLE_REWRITES:
        return &o->no_rewrites;
    case SETTING_ENABLE_SEQSCAN:
        return &o->no_seqscan;
    case SETTING_ENABLE_INDEXSCAN:
        return &o->no_indexscan;
    case SETTING_ENABLE_BITMAPSCAN:
        return &o->no_bitmapscan;
    case SETTING_ENABLE_ADAPTIVE_JOINS:
        return &o->no_adaptive_joins;
    case SETTING_ENABLE_BULK_COSTS:
        return &o->no_bulk_costs;
    case SETTING_ENABLE_JOIN_FILTERS:
        return &o->no_join_filters;
    case SETTING_ENABLE_RIGHT_JOINS:
        return &o->no_right_joins;
    case SETTING_ENABLE_SUBQUERY_CACHE:
        return &o->no_subquery_cache;
    case SETTING_ENABLE_BULK_DELETES:
        return &o->no_bulk_deletes;
    case SETTING_ENABLE_INCREMENTAL_REFRESH:
        return &o->no_incremental_refresh;
    case SETTING_ENABLE_LARGE_PIECES:
        return &o->no_large_chunks;
    case SETTING_ENABLE_LIST_WALKS:
        return &o->no_list_walks;
    case SETTING_ENABLE_REGEX_SEARCH:
        return &o->no_regex_search;
    case SETTING_ENABLE_TERM_STATISTICS:
        return &o->no_term_statistics;
    default:
        return NULL;
    }
}

/* Setting `id` is about to change to `value`. */
static int keep_alive_value(const struct sql_session *s, enum setting_id id, const char *value,
                            enum setting_id which)
{
    return id == which ? atoi(value) : (int)settings_get_int(s->settings, which);
}

static void apply_keep_alive(struct sql_session *s, enum setting_id id, const char *value,
                             const char **canonical)
{
    if (strcmp(value, "0") == 0) /* SHOW prints the effective default */
        *canonical = setting_def_at((size_t)id)->fallback;
    if (s->sink->keep_alive != NULL)
        s->sink->keep_alive(s->sink, keep_alive_value(s, id, value, SETTING_TCP_KEEPALIVES_IDLE),
                            keep_alive_value(s, id, value, SETTING_TCP_KEEPALIVES_INTERVAL),
                            keep_alive_value(s, id, value, SETTING_TCP_KEEPALIVES_COUNT),
                            keep_alive_value(s, id, value, SETTING_TCP_USER_TIMEOUT));
}

static void apply_result_cache(struct sql_session *s, const char *value)
{
    if (strcmp(value, "off") == 0) {
        s->context.result_cache = NULL;
        return;
    }
    if (s->context.result_cache == NULL) /* its plans have no cacheability */
        s->context.settings.generation++;
    if (s->cache_user == NULL)
        s->cache_user = cache_user_new(s->server->results, &s->account);
    cache_user_force(s->cache_user, strcmp(value, "forced") == 0);
    s->context.result_cache = s->cache_user;
}

status context_apply_setting(struct sql_context *c, enum setting_id id, const char *value,
                             const char **canonical)
{
    switch (id) {
    case SETTING_DATE_STYLE:
        c->settings.generation++;
        return apply_date_style(c, value, canonical);
    case SETTING_INTERVAL_STYLE:
        c->settings.generation++; /* it also affects how literals are parsed */
        c->settings.interval_style = interval_style_of(value);
        return STATUS_OK;
    case SETTING_TIME_ZONE:
        c->settings.generation++;
        return apply_time_zone(c, value, canonical);
    case SETTING_EXTRA_FLOAT_DIGITS:
        c->settings.generation++; /* it decides whether an index on a float's text fits */
        c->settings.extra_float_digits = atoi(value);
        return STATUS_OK;
    case SETTING_LC_MONETARY:
        c->settings.generation++;
        c->settings.has_dollar = strncmp(value, "en_US", strlen("en_US")) == 0 ||
                                 strncmp(value, "en-US", strlen("en-US")) == 0;
        return STATUS_OK;
    case SETTING_BYTEA_OUTPUT:
        c->settings.generation++;
        c->settings.bytea_output_escape = strcmp(value, "escape") == 0;
        return STATUS_OK;
    default:
        return STATUS_OK;
    }
}

status session_apply_setting(void *ctx, enum setting_id id, const char *value,
                             const char **canonical)
{
    struct sql_session *s = ctx;
    bool               *avoided = avoided_by(&s->context.settings, id);

    TRY_RETURN(setting_check_honoured(id, value));
    if (avoided != NULL) {
        *avoided = strcmp(value, "off") == 0;
        s->context.settings.generation++;
    }
    parallel_settings_apply(s, id, value);
    TRY_RETURN(context_apply_setting(&s->context, id, value, canonical));
    switch (id) {
    case SETTING_DIALECT: /* a forwarded session learns it this way too */
        return apply_dialect(&s->context, value);
    case SETTING_SERVER_ENCODING:
        return apply_server_encoding(s, value);
    case SETTING_CLIENT_ENCODING:
        return apply_client_encoding(s, value, canonical);
    case SETTING_RESULT_CACHE:
        apply_result_cache(s, value);
        break;
    case SETTING_VECTORS:
        s->context.settings.vectors = strcmp(value, "auto") == 0  ? USE_AUTO
                                      : strcmp(value, "off") == 0 ? USE_OFF
                                                                  : USE_FORCED;
        break;
    case SETTING_TRANSACTION_ISOLATION:
    case SETTING_TRANSACTION_READ_ONLY:
    case SETTING_TRANSACTION_DEFERRABLE:
        return transaction_apply(s, id, value);
    case SETTING_STANDARD_CONFORMING_STRINGS:
        s->context.settings.standard_conforming_strings = strcmp(value, "on") == 0;
        break;
    case SETTING_RESTRICT_RELATION_KIND:
        return apply_restricted_kinds(s, value);
    case SETTING_QUOTE_ALL_IDENTIFIERS:
        s->context.settings.quotes_all = strcmp(value, "on") == 0;
        if (s->view != NULL)
            catalog_view_set_quoting(s->view, s->context.settings.quotes_all);
        s->context.settings.generation++;
        break;
    case SETTING_SESSION_REPLICATION_ROLE:
        s->context.settings.skips_foreign_keys = strcmp(value, "replica") == 0;
        s->context.settings.generation++; /* it decides which rules fire */
        break;
    case SETTING_DEFAULT_TEXT_SEARCH_CONFIG:
    case SETTING_TRGM_SIMILARITY:
    case SETTING_TRGM_WORD_SIMILARITY:
    case SETTING_TRGM_STRICT_WORD_SIMILARITY:
        s->context.settings.generation++;
        break;
    case SETTING_ROLE:
    case SETTING_SESSION_AUTHORIZATION:
        identity_apply(s, id, value);
        break;
    case SETTING_AS_OF:
        return historical_apply_as_of(s, value);
    case SETTING_TRACEPARENT:
        return timing_check_parent(value);
    case SETTING_READ_AFTER:
        return historical_apply_read_after(s, value);
    case SETTING_REQUIRE_WHERE:
        s->context.settings.requires_where = strcmp(value, "on") == 0;
        break;
    case SETTING_ROW_SECURITY:
        s->context.settings.row_security = strcmp(value, "on") == 0;
        break;
    case SETTING_TRANSACTION_TIMEOUT:
        transaction_timer_apply(s, (uint64_t)atoll(value));
        break;
    case SETTING_LOCK_TIMEOUT:
        if (s->txn != NULL)
            txn_set_lock_timeout(s->txn, (uint64_t)atoll(value) * 1000);
        break;
    case SETTING_TCP_KEEPALIVES_COUNT:
    case SETTING_TCP_KEEPALIVES_IDLE:
    case SETTING_TCP_KEEPALIVES_INTERVAL:
    case SETTING_TCP_USER_TIMEOUT:
        apply_keep_alive(s, id, value, canonical);
        break;
    case SETTING_WORK_MEM:
        s->context.settings.work_mem = (size_t)strtoull(value, NULL, 10) * 1024;
        break;
    case SETTING_TEMP_FILE_LIMIT:
        s->context.temp.size_max = value[0] == '-' ? 0 : MAX(1, strtoull(value, NULL, 10) * 1024);
        break;
    case SETTING_SEARCH_PATH:
        TRY_RETURN(check_search_path(s, value));
        s->context.settings.generation++;
        s->search_path_changed = true; /* also when a transaction's value is rolled back */
        break;
    default:
        break;
    }
    return STATUS_OK;
}

/* ---- reporting settings ---- */

size_t session_reported_position(size_t id)
{
    size_t position = 0;

    for (size_t before = 0; before < id; before++)
        position += (setting_def_at(before)->flags & SETTING_REPORT) != 0;
    ASSERT(position < REPORTED_MAX);
    return position;
}

void session_note_setting_changed(void *ctx, const char *name, const char *value)
{
    struct sql_session *s = ctx;

    (void)name, (void)value;
    s->settings_changed = true; /* reported before the next ReadyForQuery, if still in effect */
}

/* `told` is the value that the client has. */
static void tell(struct sql_session *s, const struct setting_def *d, char **told, const char *value)
{
    if (*told != NULL && strcmp(*told, value) == 0)
        return;
    heap_free(*told);
    *told = heap_strdup(s->heap, value);
    if (s->place.is_remote)
        s->server->hooks->note_setting(s, d->name, value);
    else
        st_clear(s->sink->parameter_status(s->sink, d->name, value));
}

void session_tell_setting(struct sql_session *s, int id, const char *value)
{
    if (id >= 0 && (setting_def_at((size_t)id)->flags & SETTING_REPORT))
        tell(s, setting_def_at((size_t)id), &s->reported[session_reported_position((size_t)id)],
             value);
}

void session_get_ready(struct sql_session *s)
{
    advisory_sweep(s);
    timing_leave(s);
    s->ready_count++;
    if (!s->settings_changed || s->place.remote_state != 0)
        return;
    s->settings_changed = false;
    for (size_t id = 0, count = 0; id < SETTING_COUNT; id++) {
        const struct setting_def *d = setting_def_at(id);

        if (!(d->flags & SETTING_REPORT))
            continue;
        ASSERT(count < ARRAY_LEN(s->reported));
        tell(s, d, &s->reported[count++], session_setting_text(s, (enum setting_id)id));
    }
}
