/* The session of a run: a client that discards all output. */
#include "sql/session/scheduler/internal.h"

#include <stdio.h>

#include "sql/access/access.h"
#include "sql/func/datetime/datetime.h"
#include "txn/exempt.h"
#include "txn/usage.h"

/* ---- the sink ---- */

struct run_sink {
    struct result_sink    base;
    struct scheduled_run *run;
};

static status take_rows(struct result_sink *k, UNUSED struct sql_context *c, const struct batch *b,
                        UNUSED const int16_t *formats)
{
    if (b->column_count > 0 && b->columns[0].type == OID_INT8 && batch_live_count(b) > 0)
        ((struct run_sink *)k)->run->number = b->columns[0].values[batch_live_row(b, 0)].i;
    return STATUS_OK;
}

static status take_tag(struct result_sink *k, const char *tag)
{
    char *to = ((struct run_sink *)k)->run->tag;

    if (strncmp(tag, "SELECT ", strlen("SELECT ")) == 0) /* as pg_cron reports it */
        snprintf(to, RUN_TAG_SIZE, "%.20s row%s", tag + strlen("SELECT "),
                 strcmp(tag, "SELECT 1") == 0 ? "" : "s");
    else
        snprintf(to, RUN_TAG_SIZE, "%.*s", RUN_TAG_SIZE - 1, tag);
    return STATUS_OK;
}

static status skip_columns(UNUSED struct result_sink *k, UNUSED const struct result_column *columns,
                           UNUSED size_t count, UNUSED const int16_t *formats)
{
    return STATUS_OK;
}

static status skip_notice(UNUSED struct result_sink *k, UNUSED const char *severity, status st)
{
    st_clear(st);
    return STATUS_OK;
}

static status skip_setting(UNUSED struct result_sink *k, UNUSED const char *name,
                           UNUSED const char *value)
{
    return STATUS_OK;
}

static status refuse_copy(UNUSED struct result_sink *k, UNUSED enum copy_format format,
                          UNUSED size_t column_count)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "a scheduled command has no client for COPY");
}

static status succeed(UNUSED struct result_sink *k)
{
    return STATUS_OK;
}

static void do_nothing(UNUSED struct result_sink *k)
{
}

static size_t no_mark(UNUSED struct result_sink *k)
{
    return 0;
}

static bool always_rewind(UNUSED struct result_sink *k, UNUSED size_t mark)
{
    return true;
}

static void retract_nothing(UNUSED struct result_sink *k, UNUSED size_t mark)
{
}

static uint64_t no_digest(UNUSED struct result_sink *k)
{
    return 0;
}

static struct result_sink *itself(struct result_sink *k)
{
    return k;
}

static bool always_replace(UNUSED struct result_sink *k, UNUSED size_t from, UNUSED size_t *to)
{
    return true;
}

static const struct result_sink discarding = {.describe = skip_columns,
                                              .rows = take_rows,
                                              .complete = take_tag,
                                              .retract_complete = do_nothing,
                                              .empty = succeed,
                                              .notice = skip_notice,
                                              .parameter_status = skip_setting,
                                              .copy_in_begin = refuse_copy,
                                              .copy_out_begin = refuse_copy,
                                              .mark = no_mark,
                                              .rewind = always_rewind,
                                              .retract_rows = retract_nothing,
                                              .digest_begin = do_nothing,
                                              .digest_end = no_digest,
                                              .silent = itself,
                                              .replace = always_replace};

/* ---- transactions ---- */

/* The owner could disable row security anyway, and its policies are made for sessions of clients. */
void scheduled_begin(struct sql_session *s)
{
    if (s->scheduled->kind == RUN_EXPIRY)
        access_unforce_policies(s->view, s->scheduled->id.relation);
}

status scheduled_before_commit(struct sql_session *s)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct scheduled_run       *r = s->scheduled;
    schedule_progress          *p;

    r->writes = txn_usage(s->txn).writes;
    if (r->kind == RUN_EXPIRY)
        return expiry_before_commit(r, s);
    TRY_RETURN(upkeep_lock(s->txn, a, UPKEEP_PROGRESS, r->id, &p));
    if (p->attempt != r->attempt)
        return status_new(ST_WRONG_STATE, "another node has taken over the schedule");
    p->done_us = r->done_us;
    p->commits = s->cause.is_partial || s->cause.rest.size > 0
                     ? LINERA__UPKEEP__PROGRESS__COMMITS__SOME
                     : LINERA__UPKEEP__PROGRESS__COMMITS__ALL;
    TRY_RETURN(txn_mark_unshared(s->txn, upkeep_key(a, UPKEEP_PROGRESS, r->id)));
    return upkeep_put(s->txn, a, UPKEEP_PROGRESS, r->id, p);
}

/* ---- the session ---- */

static status run_command(struct scheduled_run *r, struct sql_session *s)
{
    if (s->identity.login_oid != r->role_oid)
        return status_hint(status_new(ST_INVALID_AUTHORIZATION,
                                      "role \"%s\" is not the role that scheduled the job",
                                      r->role),
                           "Schedule the job again.");
    if (r->kind == RUN_EXPIRY)
        return expiry_run(r, s);
    TRY_RETURN(session_simple_query(s, slice_cstr(r->command)));
    return session_transaction_state(s) == 'I'
               ? STATUS_OK
               : status_new(ST_ACTIVE_TRANSACTION, "the command has left a transaction open");
}

status run_in_session(struct sql_server *server, void *run)
{
    static const char *const names[] = {"pg_cron", "scheduled refresh", "row expiry"};
    struct scheduled_run    *r = run;
    struct run_sink          sink = {discarding, r};
    SCOPED(buf) struct buf   due = {0};
    struct sql_session      *s;

    datetime_format_timestamp(NULL, (int64_t)r->due_us - UNIX_EPOCH_US, true, &due);
    /* The last three are for an expiry. */
    struct session_setting settings[] = {{"application_name", names[r->kind]},
                                         {"cron.due_time", buf_cstr(&due)},
                                         {"default_transaction_isolation", "read committed"},
                                         {"lock_timeout", "1s"},
                                         {"linera.as_of", ""}};

    TRY_RETURN(session_open(
        server,
        &(struct session_start){.user = r->role,
                                .database = r->database,
                                .settings = settings,
                                .setting_count = r->kind == RUN_EXPIRY ? ARRAY_LEN(settings) : 2,
                                .is_upkeep = r->kind != RUN_JOB},
        &sink.base, &s));
    s->scheduled = r;
    r->process_id = s->process_id;
    status st = run_command(r, s);

    if (!st_ok(st))
        st = session_explain_end(s, st);
    s->scheduled = NULL;
    session_close(s);
    return st;
}
