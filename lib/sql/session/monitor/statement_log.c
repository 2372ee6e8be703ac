#include "sql/session/monitor/statement_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "base/log.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/explain/explain.h"
#include "sql/parse/fingerprint.h"
#include "sql/plan/index_advice.h"
#include "sql/plan/node.h"
#include "sql/session/session_internal.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/workers.h"

enum {
    LARGE_RUN_BATCHES = 32,
    LOGGED_SIZE_MAX = 8192, /* of a statement, and of a plan */
    /* Limits both a statement's text and its plan's. Printing more would block the worker. */
    EXPLAINED_TEXT_MAX = 16 << 10,
    EXPLAINED_NODES_MAX = 200,
    FAILED_TEXT_MAX = 1 << 20, /* enough to tell statements apart */
    OPENING_TEXT_MAX = 1024,
    OPENING_VALUES_MAX = 8,
};

static uint64_t elapsed_us(const struct sql_session *s)
{
    return env_mono_us(s->server->env) - s->statement_mono_us;
}

static bool is_slow(const struct sql_session *s)
{
    return UNLIKELY(settings_get(s->settings, SETTING_LOG_MIN_DURATION)[0] != '-') &&
           elapsed_us(s) >=
               (uint64_t)settings_get_int(s->settings, SETTING_LOG_MIN_DURATION) * 1000;
}

static bool mentions_password(slice text)
{
    static const char *const words[] = {"password", "crypt", "postgres://", "postgresql://"};

    for (size_t i = 0; i < text.size; i++) {
        for (size_t w = 0; w < ARRAY_LEN(words); w++) {
            size_t size = strlen(words[w]);

            if (text.size - i >= size && strncasecmp(text.data + i, words[w], size) == 0)
                return true;
        }
    }
    return false;
}

/* Only for queries and DML. Other statements may contain credentials in any form. */
static bool shows_values(const struct sql_session *s, slice text)
{
    return settings_get_int(s->settings, SETTING_LOG_VALUES) != 0 && text.size <= LOGGED_SIZE_MAX &&
           !mentions_password(text);
}

/* A replay repeats statements that have already been logged. */
void statement_log_notice(const struct sql_session *s, status st)
{
    slice text = slice_cstr(status_message(st));

    if (!replay_is_running(s))
        log_info(env_log(s->server->env), "message of a routine", kv_u64("session", s->process_id),
                 kv_str("user", s->user), kv_str("database", s->database),
                 kv_slice("text", shows_values(s, text) ? text : SLICE_LIT("(hidden)")));
}

void statement_log_begin(struct sql_session *s, slice text)
{
    s->log.text = text;
    s->log.has_written = false;
    s->log.replays = s->log.id = 0;
    s->context.unindexed_key.table_oid = 0;
    if (UNLIKELY(s->log.plan != NULL)) {
        heap_free(s->log.plan);
        s->log.plan = NULL;
    }
    if (UNLIKELY(settings_get_int(s->settings, SETTING_LOG_LOCK_WAITS) != 0))
        lock_log_expect(s);
}

/* ---- plans ---- */

/* Nothing if the plan cannot be printed. */
static void print_plan(const struct runner *r, bool with_values, struct buf *out)
{
    struct explain_options o = {
        .costs = true, .hides_values = !with_values, .size_max = EXPLAINED_TEXT_MAX};

    if (r->statement->text.size <= EXPLAINED_TEXT_MAX &&
        r->planned->plan->node_count <= EXPLAINED_NODES_MAX)
        st_clear(plan_explain(r->context, r->planned->plan, NULL, &o, out));
}

static void keep_for_log(struct sql_session *s, const struct runner *r)
{
    SCOPED(buf) struct buf text = {.heap = s->heap};
    size_t                 size;

    print_plan(r, shows_values(s, s->log.text) && shows_values(s, r->statement->text), &text);
    size = MIN(text.size, (size_t)LOGGED_SIZE_MAX);
    while (size > 0 && text.data[size - 1] != '\n') /* whole lines only */
        size--;
    text.size = size - (size > 0);
    heap_free(s->log.plan);
    s->log.plan = size > 0 ? heap_strdup(s->heap, buf_cstr(&text)) : NULL;
}

static struct statement_advice find_advice(struct arena *a, const struct runner *r)
{
    struct plan_values  values = {r->params, r->param_nulls, r->param_count};
    struct index_advice x;
    status              st = index_advise(r->context, a, r->planned->plan, &values, &x);

    if (!st_ok(st) || x.create_index == NULL)
        x = index_advise_foreign_key(r->context, a);
    st_clear(st);
    if (x.create_index == NULL)
        return (struct statement_advice){0};
    return (struct statement_advice){x.create_index, x.table->oid, x.table->next_key_id,
                                     (uint64_t)x.table_rows};
}

static void keep_for_statistics(struct sql_session *s, struct statement_entry *e,
                                const struct runner *r)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    SCOPED(buf) struct buf      text = {.heap = s->heap};
    struct plan_description     d = {.identity = r->planned->identity,
                                     .tables = r->planned->table_oids,
                                     .table_count = r->planned->table_count};

    print_plan(r, false, &text);
    d.text = buf_slice(&text);
    if (text.size > 0 && !catalog_view_is_historical(r->context->catalog))
        d.advice = find_advice(a, r);
    statement_stats_keep_plan(s->server->stats, e, &d);
}

/* `may_alternate`: as in struct plan_run. */
static inline void note_plan(struct sql_session *s, const struct runner *r,
                             struct statement_entry **e, bool may_alternate, bool is_large_run)
{
    struct planned *planned = r->planned;
    struct plan_run run;

    if (UNLIKELY(planned->identity == 0))
        planned->identity = plan_identity_of(planned->plan);
    run = (struct plan_run){planned->identity, planned->version, s->query_start_us, may_alternate,
                            elapsed_us(s)};
    if (UNLIKELY(statement_stats_note_plan(s->server->stats, e, &run, is_large_run)))
        keep_for_statistics(s, *e, r);
}

/* EXECUTE and FETCH have their own statistics entries, which must not be attached to the statement
 * that they run. */
static void record_plan(struct sql_session *s, const struct runner *r, bool is_large_run)
{
    struct prepared        *p = r->statement;
    bool                    is_own = p->is_shape || p->text.data == s->log.text.data;
    struct statement_entry *other = NULL, **e = is_own ? &p->entry : &other;

    if (UNLIKELY(*e == NULL)) {
        if (s->log.text.size > EXPLAINED_TEXT_MAX)
            return;
        *e = statement_stats_get(s->server->stats, s->database, s->user, s->group, s->log.text);
    }
    note_plan(s, r, e, !is_own || planned_depends_on_values(r->planned), is_large_run);
    s->log.id = statement_entry_id(*e);
    if (!is_own)
        statement_entry_unref(other);
}

static uint64_t hash_prefix(slice text, uint64_t seed)
{
    return hash_bytes(text.data, MIN(text.size, (size_t)OPENING_TEXT_MAX), seed);
}

/* The text of a simple query has its values. */
static void note_opening(struct sql_session *s, const struct runner *r)
{
    uint64_t digest = hash_prefix(s->log.text, 0);

    for (size_t i = 0;
         !r->statement->is_shape && i < MIN(r->param_count, (size_t)OPENING_VALUES_MAX); i++) {
        const struct type *type = type_by_oid(r->statement->param_types[i]);

        if (r->param_nulls[i] || type == NULL || type->hash == NULL)
            continue;
        digest = type->hash_yielding != NULL ? hash_prefix(r->params[i].s, digest)
                                             : hash_u64(digest + type->hash(r->params[i]));
    }
    s->log.opening = digest | UINT64_C(1) << 63;
    statement_stats_note_opening(sql_server_of_node(s->server)->stats, s->log.opening);
}

void statement_log_plan(struct sql_session *s, const struct runner *r, bool failed)
{
    bool was_slow;

    /* A replay runs earlier statements, and a deferred trigger may run after the last one. */
    if (r->execution == NULL || replay_is_running(s) || s->log.text.data == NULL)
        return;
    s->log.has_written |= r->planned->query->access != NULL && r->planned->query->access->writes;
    if (s->block == BLOCK_EXPLICIT && s->log.opening == 0 && !session_is_read_committed(s))
        note_opening(s, r);
    was_slow = is_slow(s);
    if (was_slow)
        keep_for_log(s, r);
    if (!failed)
        record_plan(s, r, was_slow || s->checks >= LARGE_RUN_BATCHES);
}

/* ---- errors ---- */

/* The caller has not yet turned an interrupt into the client's error. */
static const char *sqlstate_of(const struct sql_session *s, status st)
{
    if (status_code(st) != ST_CANCELLED)
        return status_sqlstate(st);
    return s->terminated                      ? "57P01"
           : s->interrupt == INTERRUPT_MEMORY ? "53200"
                                              : status_sqlstate(st);
}

static bool logs_errors(const struct sql_session *s)
{
    const char *level = settings_get(s->settings, SETTING_LOG_MIN_ERROR_STATEMENT);

    return strcmp(level, "log") != 0 && strcmp(level, "fatal") != 0 && strcmp(level, "panic") != 0;
}

static void write_failure(struct sql_session *s, const struct statement_entry *e, slice text,
                          const char *sqlstate, uint64_t held_back)
{
    SCOPED(buf) struct buf shown = {.heap = s->heap};
    char                   id[17];

    fingerprint(text, LOGGED_SIZE_MAX, &shown);
    snprintf(id, sizeof id, "%016" PRIx64, statement_entry_id(e));
    log_info(env_log(s->server->env), "statement failed", kv_u64("session", s->process_id),
             kv_str("user", s->user), kv_str("database", s->database),
             kv_str("application", settings_get(s->settings, SETTING_APPLICATION_NAME)),
             kv_str("sqlstate", sqlstate), kv_str("meaning", sqlstate_meaning(sqlstate)),
             kv_str("id", id), kv_slice("statement", buf_slice(&shown)),
             kv_u64("held_back", held_back));
}

/* The statements that a failed block rejects are not logged: they follow from an earlier error. */
static void note_failure(struct sql_session *s, slice text, status st)
{
    struct statement_stats *stats = s->server->stats;
    const char             *sqlstate = sqlstate_of(s, st);
    int64_t                 now_us = sql_now_us(s->server->env);
    struct statement_entry *e = statement_stats_get(stats, s->database, s->user, s->group, text);
    uint64_t                held_back;

    s->log.id = s->log.failed_id = statement_entry_id(e);
    if (statement_stats_note_error(stats, e, sqlstate, now_us, &held_back) && logs_errors(s) &&
        strcmp(sqlstate, "25P02") != 0)
        write_failure(s, e, text, sqlstate, held_back);
    if (status_code(st) == ST_SERIALIZATION && s->log.opening != 0)
        statement_stats_await_retry(stats, sql_server_of_node(s->server)->stats, e, s->log.opening,
                                    now_us);
    if (status_code(st) == ST_SERIALIZATION || s->savepoints == NULL)
        s->log.opening = 0;
    statement_entry_unref(e);
}

static slice prefix_of(slice text)
{
    return slice_make(text.data, MIN(text.size, (size_t)FAILED_TEXT_MAX));
}

/* Unparsable text may have a misplaced quote, which makes its literals look like names. */
void statement_log_refusal(struct sql_session *s, const PgQuery__Node *node, slice text, status st)
{
    struct statement_run    run = {.started_us = sql_now_us(s->server->env), .failed = true};
    struct statement_entry *e;

    note_failure(s, node != NULL ? prefix_of(text) : SLICE_LIT("(unparsed statement)"), st);
    if (node == NULL)
        return;
    e = statement_stats_get(s->server->stats, s->database, s->user, s->group, prefix_of(text));
    statement_stats_note(s->server->stats, &e, &run);
    statement_entry_unref(e);
}

void statement_log_commit(struct sql_session *s, status st)
{
    if (UNLIKELY(!st_ok(st)))
        note_failure(s, SLICE_LIT("(implicit commit)"), st);
}

/* ---- statements ---- */

/* By log_statement: none, ddl, mod or all. */
static bool is_of_logged_kind(const struct sql_session *s, const PgQuery__Node *node)
{
    char level = settings_get(s->settings, SETTING_LOG_STATEMENT)[0];

    if (LIKELY(level == 'n') || level == 'a' || node == NULL)
        return level == 'a';
    if (statement_kind(node)->category == CATEGORY_DDL && !statement_is(node, STATEMENT_TRUNCATE))
        return true;
    return level == 'm' &&
           (s->log.has_written || (statement_kind(node)->audit & BIT(AUDIT_CLASS_WRITE)) != 0);
}

static void write_line(struct sql_session *s, const PgQuery__Node *node, slice text, status st,
                       bool was_slow)
{
    SCOPED(buf) struct buf shown = {.heap = s->heap};
    struct log_kv          fields[10] = {
                 kv_u64("session", s->process_id), kv_str("user", s->user), kv_str("database", s->database),
                 kv_u64("duration_us", elapsed_us(s)), kv_u64("rows", s->statement_rows)};
    size_t count = 5;
    char   trace_id[TRACE_ID_TEXT_SIZE];

    if (node != NULL && statement_is_plannable(node) && shows_values(s, text))
        buf_append_slice(&shown, text);
    else
        fingerprint(text, LOGGED_SIZE_MAX, &shown);
    if (!st_ok(st))
        fields[count++] = kv_str("sqlstate", status_sqlstate(st));
    if (timing_trace_id(s, trace_id) != NULL)
        fields[count++] = kv_str("trace", trace_id);
    fields[count++] = kv_slice("statement", buf_slice(&shown));
    if (s->log.plan != NULL)
        fields[count++] = kv_str("plan", s->log.plan);
    log_write(env_log(s->server->env), LOG_INFO, was_slow ? "slow statement" : "statement", fields,
              count);
}

void statement_log_end(struct sql_session *s, const PgQuery__Node *node, slice text, status st)
{
    bool was_slow = is_slow(s);

    if (UNLIKELY(!st_ok(st))) {
        if (status_code(st) == ST_DEADLOCK)
            session_count(s, COUNT_DEADLOCKS);
        note_failure(s, prefix_of(text), st);
    } else if (s->block != BLOCK_EXPLICIT) {
        s->log.opening = 0;
    }
    if ((was_slow || is_of_logged_kind(s, node)) && log_is_on(env_log(s->server->env), LOG_INFO))
        write_line(s, node, text, st, was_slow);
}
