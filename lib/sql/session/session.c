/* Sessions: opening, closing, and the callbacks of their context. */
#include "base/budget.h"
#include "sql/copier/losses.h"
#include "sql/session/commands/slots.h"
#include "sql/session/job_settings.h"
#include "sql/session/session.h"

#include <stdio.h>
#include <strings.h>

#include "base/assert.h"
#include "env/env.h"
#include "env/system_file.h"
#include "kv/kv.h"
#include "sql/access/access.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/catalog.h"
#include "sql/eval/services.h"
#include "sql/func/text/collated.h"
#include "sql/sequence/sequence.h"
#include "sql/session/server/parallel.h"
#include "sql/session/routines.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/workers_internal.h"
#include "sql/session/settings_apply.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/write/write.h"
#include "sql/parse/fingerprint.h"
#include "sql/session/session_internal.h"
#include "sql/statement/result_cache.h"

/* ---- callbacks of the context ---- */

static struct sql_session *session_of(struct sql_context *c)
{
    return c->session;
}

static int severity_rank(const char *word)
{
    static const char *const ranks[] = {"debug5", "debug4", "debug3", "debug2",  "debug1", "debug",
                                        "log",    "info",   "notice", "warning", "error"};

    for (int i = 0; i < (int)ARRAY_LEN(ranks); i++) {
        if (strcasecmp(ranks[i], word) == 0)
            return i;
    }
    return (int)ARRAY_LEN(ranks);
}

static void context_notice(struct sql_context *c, const char *severity, status st)
{
    struct sql_session *s = session_of(c);
    const char         *least = settings_get(s->settings, SETTING_CLIENT_MIN_MESSAGES);

    if (status_code(st) == ST_PRIVILEGE_NOT_GRANTED || status_code(st) == ST_PRIVILEGE_NOT_REVOKED)
        audited_note_skipped(s, st);
    if (strcmp(severity, "LOG") == 0)
        statement_log_notice(s, st);
    if (strcmp(severity, "INFO") != 0 && severity_rank(severity) < severity_rank(least)) {
        st_clear(st);
        return;
    }
    st_clear(
        s->sink->notice(s->sink, severity, st)); /* a broken connection shows at the next read */
    s->has_notices = true;
}

/* For test suites that start their own nodes. */
static void force_result_cache(struct sql_session *s)
{
    const char *forced = system_variable("LINERA_FORCE_RESULT_CACHE");

    if (forced != NULL && strcmp(forced, "1") == 0)
        st_clear(settings_set(s->settings, SETTING_RESULT_CACHE, "forced", SETTING_AT_START));
}

static status context_setting_get(struct sql_context *c, slice name, struct arena *a,
                                  const char **out)
{
    struct sql_session *s = session_of(c);
    int                 id = session_find_setting(s, name);
    const char         *value = id >= 0 ? session_setting_text(s, (enum setting_id)id)
                                        : settings_get_custom(s->settings, name);

    sql_record_effects(c, EFFECT_SETTINGS);
    if (id >= 0) {
        TRY_RETURN(setting_check_visible(s, (enum setting_id)id));
        value = setting_with_unit(a, (enum setting_id)id, value);
    }
    *out = arena_strdup(a, value);
    return STATUS_OK;
}

static status context_setting_set(struct sql_context *c, slice name, slice value, bool local)
{
    struct sql_session *s = session_of(c);
    char               *text = heap_must_alloc(s->heap, 1, value.size + 1);
    status              st;

    sql_record_effects(c, EFFECT_SETS_SETTING);
    memcpy(text, value.data != NULL ? value.data : "", value.size);
    st = session_set(s, name, text, local ? SETTING_FOR_TRANSACTION : SETTING_FOR_SESSION);
    heap_free(text);
    return st;
}

/* ---- open and close ---- */

static uint32_t next_process_id(struct sql_server *s)
{
    uint32_t id;

    ASSERT(s->session_count < s->process_ids.count);
    do {
        id = s->process_ids.first + s->process_id_next;
        s->process_id_next = (s->process_id_next + 1) % s->process_ids.count;
    } while (umap_has(&s->by_process_id, id));
    return id;
}

static void warn_of_other_collator(struct sql_session *s, const struct database_desc *database)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                 *version = NULL;
    status                      st;

    st_clear(collator_version(a, database->locale, &version));
    if (version == NULL || database->collator_version == NULL ||
        strcmp(version, database->collator_version) == 0)
        return;
    st = status_new(ST_SUCCESS, "database \"%s\" has a collation version mismatch", database->name);
    st = status_detail(
        st, "The database was created using collation version %s, but ICU provides version %s.",
        database->collator_version, version);
    s->context.notice(
        &s->context, "WARNING",
        status_hint(
            st, "Run REINDEX DATABASE, and then ALTER DATABASE ... REFRESH COLLATION VERSION."));
}

static status use_sql_ascii(struct sql_session *s)
{
    const char *unused;

    settings_preset(s->settings, SETTING_SERVER_ENCODING, "SQL_ASCII");
    settings_preset(s->settings, SETTING_LC_CTYPE, "C");
    TRY_RETURN(session_apply_setting(s, SETTING_SERVER_ENCODING, "SQL_ASCII", &unused));
    TRY_RETURN(settings_set(s->settings, SETTING_CLIENT_ENCODING, "SQL_ASCII", SETTING_AT_START));
    settings_note_source(s->settings, SETTING_CLIENT_ENCODING, "database");
    return STATUS_OK;
}

static status use_dialect(struct sql_session *s, const struct database_desc *database)
{
    const char *name = dialect_name(database->dialect), *unused;

    if (database->has_c_ctype)
        settings_preset(s->settings, SETTING_LC_CTYPE, "C");
    if (!dialect_shows(database->dialect, SINCE_17_VERSION))
        return STATUS_OK;
    settings_preset(s->settings, SETTING_DIALECT, name);
    settings_preset(s->settings, SETTING_SERVER_VERSION, arena_printf(s->scratch, "%s.0", name));
    settings_preset(s->settings, SETTING_SERVER_VERSION_NUM,
                    arena_printf(s->scratch, "%s0000", name));
    settings_preset(s->settings, SETTING_LC_COLLATE, database_collate_name(database));
    return session_apply_setting(s, SETTING_DIALECT, name, &unused);
}

static status enter_database(struct sql_session *s)
{
    const struct database_desc *database;

    TRY_RETURN(catalog_database_by_name(s->view, s->database, &database));
    if (database == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist", s->database);
    if (database->refuses_connections)
        return status_new(ST_WRONG_STATE, "database \"%s\" is not currently accepting connections",
                          s->database);
    if (!s->is_upkeep &&
        !access_has(s->view, s->context.user_oid, ACL_ON_DATABASE, database->oid, ACL_CONNECT))
        return status_detail(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                        "permission denied for database \"%s\"", s->database),
                             "User does not have CONNECT privilege.");
    s->context.database_oid = database->oid;
    TRY_RETURN(limits_admit_connection(s, database));
    if (database->locale != NULL)
        warn_of_other_collator(s, database);
    if (database->is_sql_ascii)
        TRY_RETURN(use_sql_ascii(s));
    TRY_RETURN(use_dialect(s, database));
    return stored_settings_apply(s, database);
}

static status start_settings(struct sql_session *s, const struct session_start *start)
{
    for (size_t i = 0; i < start->setting_count; i++) {
        slice                  name = slice_cstr(start->settings[i].name);
        const char            *value = start->settings[i].value;
        SCOPED(buf) struct buf wide = {.heap = s->heap};

        if (sql_ascii_is_on(&s->context)) {
            sql_ascii_widen(slice_cstr(value), &wide);
            value = buf_cstr(&wide);
        }
        if (slice_eq_cstr(name, "options")) {
            TRY_RETURN(session_start_options(s, value));
            continue;
        }
        TRY_RETURN(session_set(s, name, value, SETTING_AT_START));
    }
    return STATUS_OK;
}

/* libpq's PGOPTIONS: "-c name=value --name=value". Spaces separate words, and a backslash escapes
 * the next character. */
status session_start_options(struct sql_session *s, const char *options)
{
    char  *text = heap_strdup(s->heap, options), *at = text;
    status st = STATUS_OK;

    while (st_ok(st) && *at != '\0') {
        char *word, *to, *eq;

        while (*at == ' ')
            at++;
        if (strncmp(at, "-c", 2) == 0) {
            at += 2;
            while (*at == ' ')
                at++;
        } else if (strncmp(at, "--", 2) == 0) {
            at += 2;
        } else if (*at != '\0') {
            st = status_new(ST_INVALID_PARAMETER_VALUE,
                            "invalid command-line argument for server process: %s", at);
            break;
        }
        for (word = to = at; *at != '\0' && *at != ' '; at++) {
            if (*at == '\\' && at[1] != '\0')
                at++;
            *to++ = *at;
        }
        at += *at != '\0';
        *to = '\0';
        eq = strchr(word, '=');
        if (eq == NULL) {
            if (*word != '\0')
                st = status_new(ST_SYNTAX_ERROR, "-c %s requires a value", word);
            continue;
        }
        *eq = '\0';
        for (char *c = word; *c != '\0'; c++) /* --search-path is search_path */
            *c = *c == '-' ? '_' : *c;
        st = session_set(s, slice_cstr(word), eq + 1, SETTING_AT_START);
    }
    heap_free(text);
    return st;
}

enum { PLANS_PER_SESSION = 64 };

/* For the log: the running or last statement, without user data. */
static void describe_statement(void *ctx, struct buf *out)
{
    const struct sql_session *s = ctx;

    fingerprint(slice_cstr(s->query_text), sizeof s->query_text, out);
}

static void preset_settings(struct sql_session *s)
{
    const struct sql_server_options *o = &s->server->options;
    char                             text[24];

    snprintf(text, sizeof text, "%zu", o->connections_max);
    if (o->connections_max != 0)
        settings_preset(s->settings, SETTING_MAX_CONNECTIONS, text);
    snprintf(text, sizeof text, "%u", o->port);
    settings_preset(s->settings, SETTING_PORT, text);
    snprintf(text, sizeof text, "%llu", (unsigned long long)kv_node_id(sql_server_kv(s->server)));
    settings_preset(s->settings, SETTING_TRANSACTION_NODE, text);
    settings_preset(s->settings, SETTING_SSL, o->offers_tls ? "on" : "off");
}

static struct sql_session *session_new(struct sql_server *server, const struct session_start *start,
                                       struct result_sink *sink)
{
    struct sql_session *s = heap_must_alloc(server->heap, 1, sizeof *s);

    s->server = server;
    s->heap = server->heap;
    s->sink = sink;
    s->tls = start->tls;
    s->is_walsender = start->is_walsender;
    s->is_upkeep = start->is_upkeep;
    s->hides_literals = start->hides_literals;
    s->fiber = fiber_self(server->env);
    s->process_id = s->local_id = next_process_id(server);
    s->node_start_us = server->start_us;
    umap_put(&server->by_process_id, s->local_id, s);
    umap_init(&s->silent_nodes, s->heap);
    env_random(server->env, &s->secret, sizeof s->secret);
    s->user = heap_strdup(s->heap, start->user);
    s->database = heap_strdup(s->heap, start->database);
    s->socket = start->socket;
    s->client_address =
        heap_strdup(s->heap, start->client_address != NULL ? start->client_address : "");
    s->search_path_changed = true;
    s->identity.is_superuser = true; /* the default of the setting */
    s->usage = &server->no_usage;
    list_init(&s->evictable_link);
    audited_init(s);
    advisory_init(s);
    if (server->hooks != NULL)
        s->forward = server->hooks->open(server->hooks_ctx, s);
    mem_account_init(&s->account, &server->account, "session", server->options.session_memory);
    mem_member_join(&s->account);
    s->settings =
        settings_new(s->heap, &s->account, session_apply_setting, session_note_setting_changed, s);
    preset_settings(s);
    s->scratch = arena_new(s->heap, &s->account);
    s->replay = replay_new(s->heap);
    s->plans = plan_cache_new(s->heap, PLANS_PER_SESSION);
    normalised_init(&s->normalised, s->heap);
    hmap_init(&s->statements, s->heap);
    hmap_init(&s->portals, s->heap);
    s->context = (struct sql_context){.env = server->env,
                                      .account = &s->account,
                                      .session = s,
                                      .services = &sql_services,
                                      .routines = &session_routine_calls,
                                      .host = &session_routine_host,
                                      .routine_state = &s->routines,
                                      .time_zones = server->zones,
                                      .database = s->database,
                                      .user = s->identity.user,
                                      .session_user = s->identity.session_user,
                                      .process_id = s->process_id,
                                      .check_interrupts = session_check_interrupts,
                                      .notice = context_notice,
                                      .centroids = s->server->background.centroids,
                                      .leaf_hints = s->server->background.leaf_hints,
                                      .deferred = deferred_checks_new(s->heap),
                                      .sequence_next = sequence_next,
                                      .sequence_current = sequence_current,
                                      .sequence_last = sequence_last,
                                      .sequence_set = sequence_set,
                                      .setting_get = context_setting_get,
                                      .login_settings = job_login_settings,
                                      .setting_set = context_setting_set,
                                      .undo = &s->undo,
                                      .facts = &session_facts};
    s->undo = session_undo_list();
    s->context.sequences = sequence_session_new(s->heap);
    s->context.own_counters = own_counters_new(s->heap);
    s->context.settings.extra_float_digits = 1;
    s->context.settings.work_mem = (size_t)settings_get_int(s->settings, SETTING_WORK_MEM) * 1024;
    s->context.temp.dir = server->temp_dir;
    s->context.temp.is_encrypted = server->temp_is_encrypted;
    s->context.settings.standard_conforming_strings = true;
    s->context.settings.row_security = true;
    parallel_settings_init(s);
    force_result_cache(s);
    for (size_t i = 0; i < ARRAY_LEN(s->context.random_state); i++)
        s->context.random_state[i] = env_rand64(server->env);
    list_push_back(&server->sessions, &s->link);
    server->session_count++;
    if (s->fiber != NULL)
        fiber_set_describe(s->fiber, describe_statement, s);
    return s;
}

status session_create(struct sql_server *server, const struct session_start *start,
                      struct result_sink *sink, struct sql_session **out)
{
    struct sql_session *s;
    const char         *zone;
    status              st;

    if (server->draining)
        return status_new(ST_CANNOT_CONNECT_NOW, "the database system is shutting down");
    if (server->session_count == server->process_ids.count)
        return budget_error(BUDGET_NODE_CONNECTIONS, NULL, "sorry, too many clients already");
    s = session_new(server, start, sink);
    st = session_apply_setting(s, SETTING_TIME_ZONE, settings_get(s->settings, SETTING_TIME_ZONE),
                               &zone);
    if (st_ok(st))
        *out = s;
    else
        session_close(s);
    return st;
}

static status check_reserve(const struct sql_session *s, const struct session_start *start)
{
    if (!start->is_reserved || access_is_superuser(s->view, s->identity.login_oid))
        return STATUS_OK;
    return budget_error(BUDGET_NODE_CONNECTIONS, NULL, "sorry, too many clients already");
}

status session_open(struct sql_server *server, const struct session_start *start,
                    struct result_sink *sink, struct sql_session **out)
{
    struct sql_session *s;
    status              st;

    TRY_RETURN(session_create(server, start, sink, &s));
    TRY(st, transaction_begin_statement(s), fail);
    TRY(st, identity_log_in(s), fail);
    TRY(st, check_reserve(s, start), fail);
    TRY(st, s->is_walsender ? session_check_replication(s) : STATUS_OK, fail);
    limits_join(s);
    TRY(st, enter_database(s), fail);
    if (start->auth_method != NULL)
        settings_preset(s->settings, SETTING_SYSTEM_USER,
                        arena_printf(s->scratch, "%s:%s", start->auth_method, s->user));
    TRY(st, start_settings(s, start), fail);
    /* pg_dump shows only the warnings that arrive while it connects. */
    if (strcmp(settings_get(s->settings, SETTING_APPLICATION_NAME), "pg_dump") == 0)
        TRY(st, losses_warn(&s->context, "pg_dump"), fail);
    TRY(st, transaction_commit(s), fail);
    s->start_us = s->context.statement_start_us;
    s->open = true;
    s->settings_changed = true;
    session_count(s, COUNT_SESSIONS);
    session_get_ready(s);
    *out = s;
    return STATUS_OK;

fail:
    session_close(s);
    return st;
}

void session_close(struct sql_session *s)
{
    if (s == NULL)
        return;
    session_drop_temporary_slots(s);
    if (s->open && s->txn != NULL && !s->place.is_remote)
        session_count(s, COUNT_ROLLBACKS);
    s->open = false;
    timing_close(s);
    if (s->fiber != NULL && s->fiber == fiber_self(s->server->env))
        fiber_set_describe(s->fiber, NULL, NULL);
    if (s->block != BLOCK_NONE)
        transaction_rollback(s);
    portals_close_others(s);
    snapshots_end(s);
    recoder_deinit(&s->recoder);
    advisory_deinit(s);
    notifier_free(s->notifier);
    st_clear(s->end_reason);
    replay_free(s);
    session_close_all_statements(s);
    plan_eviction_untrack(s);
    session_routine_calls.forget(&s->context);
    cache_user_free(s->cache_user);
    plan_cache_free(s->plans);
    server_take_temp(s->server, &s->temp);
    normalised_deinit(&s->normalised);
    hmap_deinit(&s->statements);
    hmap_deinit(&s->portals);
    sequence_session_free(s->context.sequences);
    own_counters_free(s->context.own_counters);
    deferred_checks_free(s->context.deferred);
    settings_free(s->settings);
    for (size_t i = 0; i < ARRAY_LEN(s->reported); i++)
        heap_free(s->reported[i]);
    arena_free(s->scratch);
    limits_leave(s);
    mem_member_leave(&s->account);
    list_remove(&s->link);
    umap_remove(&s->server->by_process_id, s->local_id);
    umap_deinit(&s->silent_nodes);
    s->server->session_count--;
    heap_free(s->user);
    heap_free(s->database);
    heap_free(s->client_address);
    heap_free(s->log.plan);
    heap_free(s->search_path_text);
    audited_deinit(s);
    if (s->forward != NULL)
        s->server->hooks->close(s);
    heap_free(s);
}

struct mem_account *session_account(struct sql_session *s)
{
    return &s->account;
}

const struct recoder *session_recoder(const struct sql_session *s)
{
    return &s->recoder;
}

uint32_t session_process_id(const struct sql_session *s)
{
    return s->process_id;
}

uint32_t session_secret(const struct sql_session *s)
{
    return s->secret;
}

status session_before_binding(struct sql_session *s)
{
    return s->forward != NULL ? s->server->hooks->before_binding(s) : STATUS_OK;
}

char session_transaction_state(const struct sql_session *s)
{
    if (s->place.remote_state != 0)
        return s->place.remote_state;
    switch (s->block) {
    case BLOCK_EXPLICIT:
        return 'T';
    case BLOCK_FAILED:
        return 'E';
    default:
        return 'I';
    }
}
