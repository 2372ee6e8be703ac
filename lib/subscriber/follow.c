/* Applies the stream. Consecutive transactions of the source share one local transaction, a *batch*,
 * which ends when no more have arrived. */
#include <stdio.h>

#include "env/error_counts.h"
#include "sql/knobs.h"
#include "sql/session/commands/slots.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/monitor/wait_history.h"
#include "subscriber/pgoutput_reader.h"
#include "subscriber/subscriber_internal.h"

enum {
    LINGER_US = 1000, /* a batch waits this long for another transaction */
    BATCH_US = 100 * 1000,
    DATA_HEADER_SIZE = 25,
    KEEPALIVE_SIZE = 18,
};

struct follower {
    struct apply_worker   *w;
    struct pgoutput_reader reader;
    struct stream_change   event;
    bool                   has_begin;      /* `event` is a BEGIN that no batch has taken */
    bool                   awaits_catalog; /* of a primary, which precedes all transactions */
    uint64_t               lsn;            /* all earlier transactions have been read */
    progress_record        committing;
    uint64_t               rows;
    struct standby_batch  *standby; /* the open batch, with follow_schema */
};

static uint64_t wall_us_of(int64_t timestamptz)
{
    return hlc_wall_us(hlc_from_timestamptz(timestamptz));
}

/* NO_DATA: the message was no event. */
static status read_message(struct follower *x, uint64_t timeout_us)
{
    struct apply_worker *w = x->w;
    char                 type;
    slice                body;
    bool                 is_data;
    struct span_timer    timer;

    span_begin_for(w->env, &timer, SPAN_RECEIVE, w->step->id);
    TRY_RETURN(span_end_with(
        w->env, &timer, source_read(w->stream, env_deadline(w->env, timeout_us), &type, &body)));
    if (type == 'c' || type == 'C')
        return status_new(ST_CONNECTION_FAILURE, "the publisher has ended the stream");
    is_data = body.size > DATA_HEADER_SIZE && body.data[0] == 'w';
    if (type != 'd' || (!is_data && (body.size != KEEPALIVE_SIZE || body.data[0] != 'k')))
        return source_unexpected(type);
    w->progress->sent_us = wall_us_of((int64_t)get_u64be(body.data + (is_data ? 17 : 9)));
    w->has_heard = true;
    if (is_data) {
        TRY_RETURN(pgoutput_read(&x->reader, slice_from(body, DATA_HEADER_SIZE), &x->event));
        bool is_lone = x->event.kind == CHANGE_MESSAGE && !x->event.is_transactional;

        return is_lone == x->awaits_catalog ? STATUS_OK : source_unexpected(type);
    }
    if (!x->reader.is_in_transaction)
        x->lsn = MAX(x->lsn, get_u64be(body.data + 1));
    return STATUS_NO_DATA;
}

static bool is_past_stop(const struct follower *x)
{
    uint64_t stop_lsn = x->w->progress->stop_lsn;

    return stop_lsn != 0 && (x->has_begin ? x->event.commit_lsn : x->lsn) >= stop_lsn;
}

/* *size grows by that of the rows. */
static status apply_transaction(struct follower *x, struct applier *applier, size_t *size)
{
    struct apply_worker *w = x->w;
    bool                 is_skipped = x->event.commit_lsn == w->progress->skip_lsn ||
                      x->event.commit_lsn < w->progress->applied_lsn;

    ASSERT(x->has_begin);
    x->has_begin = false;
    w->batch_lsn = x->event.commit_lsn;
    w->batch_count++;
    for (;;) {
        status st = read_message(x, w->source_options.silence_us);

        if (st == STATUS_NO_DATA)
            continue;
        TRY_RETURN(st);
        if (x->event.kind == CHANGE_COMMIT)
            break;
        *size += x->event.before.size + x->event.after.size;
        if (x->standby != NULL)
            TRY_RETURN(standby_apply(x->standby, &x->event));
        else if (!is_skipped)
            TRY_RETURN(applier_add(applier, &x->event));
    }
    x->lsn = MAX(x->lsn, x->event.lsn);
    return STATUS_OK;
}

/* Sets has_begin if another transaction follows soon. */
static status linger(struct follower *x, uint64_t until_us)
{
    status st = STATUS_NO_DATA;

    ASSERT(!x->has_begin);
    ASSERT(!x->reader.is_in_transaction);
    while (st == STATUS_NO_DATA && env_mono_us(x->w->env) < until_us)
        st = read_message(x, LINGER_US);
    x->has_begin = st_ok(st);
    if (st != STATUS_NO_DATA && status_code(st) != ST_TIMED_OUT)
        return st;
    st_clear(st);
    return STATUS_OK;
}

/* As in PostgreSQL, such a change is skipped. */
static void count_missing_rows(const struct apply_worker *w, struct arena *a, const char *table)
{
    env_count_error(
        w->env,
        &(struct error_cause){"job", "02000",
                              arena_printf(a,
                                           "its subscription has skipped updates or deletes, "
                                           "because table \"%s\" lacks their rows",
                                           table),
                              "the table differs from the source's: find what deletes its rows "
                              "here, and copy it again",
                              .object = arena_printf(a, "%llu", (unsigned long long)w->step->id)});
}

static status apply_batch(struct sql_context *c, struct arena *a, void *follower)
{
    struct follower               *x = follower;
    struct apply_worker           *w = x->w;
    progress_record               *p = &x->committing;
    SCOPED(applier) struct applier applier;
    uint64_t until_us = env_deadline(w->env, BATCH_US), commit_us = wall_us_of(x->event.commit_us);
    size_t   size = 0;
    bool     has_changed_schema = false;

    applier_init(&applier, c, a, &w->tables);
    applier.follower = w;
    if (w->standby != NULL)
        TRY_RETURN(standby_batch_new(w->standby, c, a, &x->standby));
    do {
        TRY_RETURN(apply_transaction(x, &applier, &size));
        if (x->standby != NULL)
            TRY_RETURN(standby_end_transaction(x->standby, &has_changed_schema));
        if (!has_changed_schema && !KNOB_REACHED(size, APPLY_COMMIT_SIZE) &&
            w->batch_lsn > w->single_until_lsn)
            TRY_RETURN(linger(x, until_us));
    } while (x->has_begin && !is_past_stop(x));
    TRY_RETURN(applier_flush(&applier));
    TRY_RETURN(applier_check_deferred(c));
    x->rows = applier.rows;
    if (x->standby != NULL)
        TRY_RETURN(standby_batch_finish(x->standby, &x->rows));
    if (has_changed_schema)
        TRY_RETURN(standby_update_tables(w, c, a, true));
    *p = *w->progress;
    ASSERT(applier.pending_count == 0); /* the position covers only written rows */
    ASSERT(x->has_begin || !x->reader.is_in_transaction);
    ASSERT(x->lsn >= p->applied_lsn);
    p->applied_lsn = x->lsn;
    gaps_note_position(w, p);
    p->missing_rows += applier.missing_rows;
    if (applier.lacks_rows != NULL)
        count_missing_rows(w, a, applier.lacks_rows);
    p->lag_us = MAX(env_wall_us(w->env), commit_us) - commit_us;
    p->error.len = 0;
    if (p->skip_lsn < p->applied_lsn)
        p->skip_lsn = 0;
    TRY_RETURN(worker_checkpoint(w, c, a, p));
    return pairing_store(w, c, a);
}

static status commit_batch(struct follower *x)
{
    struct apply_worker *w = x->w;
    struct work_timer    timer = timing_begin_work(w->server);
    status               st = worker_transact(w, apply_batch, x);
    char                 name[32];

    snprintf(name, sizeof name, APPLICATION_OF_JOB, (unsigned long long)w->step->id);
    timing_end_work(w->server, timer,
                    &(struct wait_owner){0, OID_ROLE_BOOTSTRAP, w->step->database_oid, name},
                    SPAN_KIND_COUNT);
    return st;
}

static status follow(struct follower *x)
{
    struct apply_worker *w = x->w;

    while (!is_past_stop(x)) {
        status st;

        ASSERT(w->batch_count == 0); /* between batches */
        if (x->has_begin) {
            TRY_RETURN(commit_batch(x));
            *w->progress = x->committing;
            w->stored_lsn = w->progress->applied_lsn;
            w->rows += x->rows;
            w->batch_count = 0;
            w->busy_until_us = env_deadline(w->env, 10 * BATCH_US);
            TRY_RETURN(stream_acknowledge(w, false));
            continue;
        }
        st = read_message(x, w->source_options.silence_us);
        x->has_begin = st_ok(st);
        if (st != STATUS_NO_DATA)
            TRY_RETURN(st);
        if (!x->has_begin && x->lsn > w->progress->applied_lsn) {
            w->progress->applied_lsn = x->lsn;
            gaps_note_position(w, w->progress);
            TRY_RETURN(stream_acknowledge(w, false));
        }
    }
    w->progress->applied_lsn = MAX(w->progress->applied_lsn, w->progress->stop_lsn);
    return STATUS_OK;
}

status stream_acknowledge(struct apply_worker *w, bool wants_reply)
{
    char message[34] = {'r', [33] = wants_reply};

    ASSERT(w->stored_lsn <= w->progress->applied_lsn);
    for (size_t i = 0; i < 3; i++) /* written, flushed, applied */
        put_u64be(message + 1 + 8 * i, i == 1 ? w->stored_lsn : w->progress->applied_lsn);
    put_u64be(message + 25, (uint64_t)sql_now_us(w->env));
    return source_send(w->stream, 'd', slice_make(message, sizeof message));
}

static const char *plugin_options(const struct apply_worker *w)
{
    enum { BINARY_VERSION_MIN = 14 };
    const subscription_record *r = w->record;
    struct arena              *a = w->arena;

    if (r->follows_schema)
        return "linera_standby 'true'";
    return arena_printf(
        a, "publication_names %s%s",
        source_quote(a, '\'', source_quote_list(a, '"', r->publications, r->n_publications)),
        r->is_binary && w->stream->version >= BINARY_VERSION_MIN ? ", binary 'true'" : "");
}

static status read_catalog(struct follower *x)
{
    struct apply_worker *w = x->w;

    standby_free(w->standby);
    w->standby = standby_new(w->server->heap, w->server->background.account,
                             sql_server_system_id(w->server), w->owner_oid);
    x->awaits_catalog = true;
    for (w->standby_lsn = 0; w->standby_lsn == 0;) {
        status st = read_message(x, w->source_options.silence_us);

        if (st_ok(st))
            st = standby_learn(w->standby, x->event.after, &w->standby_lsn);
        if (st != STATUS_NO_DATA)
            TRY_RETURN(st);
        if (env_yield_due(w->env))
            env_yield(w->env);
    }
    x->awaits_catalog = false;
    x->lsn = w->standby_lsn;
    return STATUS_OK;
}

static void follower_scoped_end(struct follower *x)
{
    pgoutput_reader_deinit(&x->reader);
}

static status open_stream(struct follower *x)
{
    struct apply_worker *w = x->w;
    struct arena        *a = w->arena;

    ASSERT(w->stream == NULL);
    ASSERT(w->rows_copying == 0);
    pgoutput_reader_init(&x->reader, env_heap(w->env));
    x->reader.is_sql_ascii = w->source_options.is_sql_ascii;
    x->reader.has_messages = w->record->follows_schema;
    x->lsn = w->progress->applied_lsn;
    TRY_RETURN(source_open(w->env, &w->source_options, true, &w->stream));
    TRY_RETURN(gaps_check_slot(w, &x->lsn));
    if (!w->record->follows_schema)
        TRY_RETURN(pairing_begin(w, w->stream->version, NULL));
    TRY_RETURN(source_begin(
        w->stream,
        arena_printf(a, "START_REPLICATION SLOT %s LOGICAL " LSN_FMT " (proto_version '1', %s)",
                     source_quote(a, '"', w->record->slot), LSN_ARGS(x->lsn), plugin_options(w)),
        'W'));
    return w->record->follows_schema ? read_catalog(x) : STATUS_OK;
}

status stream_fetch_catalog(struct apply_worker *w)
{
    SCOPED(follower) struct follower x = {.w = w};

    TRY_RETURN(open_stream(&x));
    source_close(w->stream);
    w->stream = NULL;
    return standby_start(w);
}

status stream_follow(struct apply_worker *w)
{
    SCOPED(follower) struct follower x = {.w = w};

    TRY_RETURN(open_stream(&x));
    w->progress->is_streaming = true;
    w->progress->sent_us = w->progress->received_us = env_wall_us(w->env);
    if (w->standby != NULL)
        TRY_RETURN(standby_start(w));
    return follow(&x);
}
