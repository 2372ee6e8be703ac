#include "sql/session/monitor/timing.h"

#include <stdio.h>

#include "env/request.h"
#include "kv/kv.h"
#include "rpc/distance.h"
#include "sql/parse/fingerprint.h"
#include "sql/session/monitor/wait_history.h"
#include "sql/session/session_internal.h"
#include "sql/session/server/workers_internal.h"
#include "trace/tracer.h"

enum { TEXT_SIZE_MAX = 1000, SQLSTATE_SIZE = 6 };
/* The statement time between two samples. It bounds their rate to 1,000 a second. */
enum { SAMPLE_US = 10 * 1000, SAMPLE_US_PER_SESSION = 1000 };

enum timed_kind {
    TIMED_SELECT,
    TIMED_INSERT,
    TIMED_UPDATE,
    TIMED_DELETE,
    TIMED_COMMIT,
    TIMED_DDL,
    TIMED_OTHER,
    TIMED_KIND_COUNT
};
static const char *const kind_names[TIMED_KIND_COUNT] = {"select", "insert", "update", "delete",
                                                         "commit", "ddl",    "other"};

/* By SQLSTATE prefix; the first match wins. */
static const struct {
    const char *name, *sqlstates[4];
} causes[] = {
    {"conflict", {"40001", "40P01", "55P03"}},
    {"cancelled", {"57014"}},
    {"resources", {"53"}},
    {"unavailable", {"08001", "08006", "08007", "40003"}},
    {"internal", {"XX", "58030"}},
    {"statement", {""}},
};

#define LATENCY_METRICS(X)                                                                         \
    X(HISTOGRAM, us, "linera_sql_latency_us",                                                      \
      "Time of the statements that ran on this node, with their implicit commits.")
#define PHASE_METRICS(X)                                                                           \
    X(HISTOGRAM, us, "linera_sql_phase_us", "Time that a statement spent in a phase, if any.")
#define FAILURE_METRICS(X)                                                                         \
    X(COUNTER, total, "linera_sql_failures_total", "Statements that failed on this node.")

struct timed {
    LATENCY_METRICS(METRIC_FIELD)
};

struct failures {
    FAILURE_METRICS(METRIC_FIELD)
};

struct server_timing {
    struct tracer  *tracer;
    struct metrics *registry;
    struct timed    kinds[TIMED_KIND_COUNT], phases[PHASE_COUNT];
    struct failures failures[ARRAY_LEN(causes)];
};

enum timing_state {
    TIMING_IDLE,      /* nothing is recorded */
    TIMING_PREPARING, /* Parse and Bind */
    TIMING_RUNNING,
    TIMING_ENDED,
    TIMING_COMMITTING,
};

struct session_timing {
    enum timing_state            state;
    struct recording            *recording;
    const struct statement_kind *kind; /* NULL: not known */
    enum trace_reason            reason;
    bool                         has_id;
    bool                         is_forwarded; /* the first statement of a forwarded request */
    struct trace_parent          parent;       /* if it has an id */
    uint64_t                     start_us, end_us;
    uint64_t before_us, until_end_us; /* phase time up to its start, and up to its end */
    char     sqlstate[SQLSTATE_SIZE];
    /* At the last timing_watch(): the recording's serial, the time, and how much has been sampled
     * under that serial. */
    uint64_t watched_serial, watched_us, sampled_us;
};

/* ---- the server ---- */

static void show(struct metrics *m, const struct metric_desc *desc, const void *base,
                 const char *label, const char *value)
{
    char labels[40];

    snprintf(labels, sizeof labels, "%s=\"%s\"", label, value);
    metrics_add(m, desc, 1, base, labels);
}

void sql_server_start_timing(struct sql_server *server, struct tracer *tracer,
                             struct metrics *metrics)
{
#define X(...) METRIC_DESC(struct timed, __VA_ARGS__)
    static const struct metric_desc latency[] = {LATENCY_METRICS(X)}, phase[] = {PHASE_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct failures, __VA_ARGS__)
    static const struct metric_desc failure[] = {FAILURE_METRICS(X)};
#undef X
    struct server_timing *all = heap_must_alloc(server->heap, 1, sizeof *all);

    all->tracer = tracer;
    all->registry = metrics;
    for (size_t i = 0; i < TIMED_KIND_COUNT; i++)
        show(metrics, latency, &all->kinds[i], "kind", kind_names[i]);
    for (size_t i = 0; i < PHASE_COUNT; i++)
        show(metrics, phase, &all->phases[i], "phase", phase_name((enum phase)i));
    for (size_t i = 0; i < ARRAY_LEN(causes); i++)
        show(metrics, failure, &all->failures[i], "cause", causes[i].name);
    server->timing = all;
}

void sql_server_stop_timing(struct sql_server *server)
{
    struct server_timing *all = server->timing;

    if (all == NULL)
        return;
    for (size_t i = 0; i < TIMED_KIND_COUNT; i++)
        metrics_remove(all->registry, &all->kinds[i]);
    for (size_t i = 0; i < PHASE_COUNT; i++)
        metrics_remove(all->registry, &all->phases[i]);
    for (size_t i = 0; i < ARRAY_LEN(causes); i++)
        metrics_remove(all->registry, &all->failures[i]);
    heap_free(all);
    server->timing = NULL;
}

uint64_t sql_server_oldest_transaction_us(const struct sql_server *server)
{
    int64_t  oldest_us = INT64_MAX, now_us;
    uint64_t of_workers_us = workers_oldest_transaction_us(server);

    LIST_FOR_EACH (it, &server->sessions) {
        const struct sql_session *s = CONTAINER_OF(it, struct sql_session, link);

        if (!s->place.is_remote && s->context.txn_start_us != 0 &&
            (s->txn != NULL || session_transaction_state(s) == 'T'))
            oldest_us = MIN(oldest_us, s->context.txn_start_us);
    }
    now_us = sql_now_us(server->env);
    return MAX(oldest_us < now_us ? (uint64_t)(now_us - oldest_us) : 0, of_workers_us);
}

size_t sql_server_sessions_limit(const struct sql_server *server)
{
    return server->options.connections_max;
}

/* ---- counting ---- */

static enum timed_kind timed_kind_of(const struct statement_kind *kind)
{
    if (kind == NULL)
        return TIMED_OTHER;
    switch (kind->id) {
    case STATEMENT_SELECT:
        return TIMED_SELECT;
    case STATEMENT_INSERT:
        return TIMED_INSERT;
    case STATEMENT_UPDATE:
        return TIMED_UPDATE;
    case STATEMENT_DELETE:
        return TIMED_DELETE;
    case STATEMENT_COMMIT:
        return TIMED_COMMIT;
    default:
        return kind->category == CATEGORY_DDL ? TIMED_DDL : TIMED_OTHER;
    }
}

static size_t cause_of(const char *sqlstate)
{
    for (size_t i = 0;; i++)
        for (size_t k = 0; k < ARRAY_LEN(causes[i].sqlstates) && causes[i].sqlstates[k]; k++)
            if (slice_starts_with(slice_cstr(sqlstate), slice_cstr(causes[i].sqlstates[k])))
                return i;
}

static void count_phases(struct server_timing *all, const struct recording *r)
{
    for (size_t p = 0; r->id_last != 0 && p < PHASE_COUNT; p++)
        if (r->phases.count[p] != 0)
            metric_observe(&all->phases[p].us, r->phases.us[p]);
}

static void give_id(struct tracer *tracer, struct session_timing *t)
{
    if (t->has_id)
        return;
    t->has_id = true;
    t->parent.span = 0;
    tracer_new_id(tracer, &t->parent.trace);
}

static const char *name_of(const struct statement_kind *kind)
{
    if (kind == NULL || kind->tag == NULL || kind->category == CATEGORY_MISSING)
        return "STATEMENT";
    return kind->id == STATEMENT_INSERT ? "INSERT" : kind->tag;
}

/* The gateway records no trace, so estimate the hop from the round-trip time of heartbeats. */
static uint64_t forwarding_us(const struct sql_session *s, uint64_t gateway)
{
    if (!s->timing->is_forwarded || gateway == 0)
        return 0;
    return MAX(rpc_round_trip_us(kv_rpc(txn_system_kv(s->server->txns)), gateway), (uint64_t)1);
}

/* If `given` is NULL, the client's message may be gone, so the session's copy of the text is
 * used. */
static NOINLINE void keep_trace(struct sql_session *s, struct session_timing *t, const slice *given)
{
    SCOPED(buf) struct buf text = {.heap = s->heap};
    struct tracer         *tracer = s->server->timing->tracer;
    uint64_t               gateway = s->place.is_remote ? env_request(s->server->env).client : 0;

    give_id(tracer, t);
    fingerprint(given != NULL ? *given : slice_cstr(s->query_text), TEXT_SIZE_MAX, &text);
    tracer_keep(tracer, &(struct traced_statement){.trace = t->parent.trace,
                                                   .client_span = t->parent.span,
                                                   .reason = t->reason,
                                                   .gateway = gateway,
                                                   .forwarding_us = forwarding_us(s, gateway),
                                                   .start_us = t->start_us,
                                                   .end_us = t->end_us,
                                                   .name = name_of(t->kind),
                                                   .kind = kind_names[timed_kind_of(t->kind)],
                                                   .database = s->database,
                                                   .user = s->user,
                                                   .text = slice_cstr(buf_cstr(&text)),
                                                   .sqlstate = t->sqlstate,
                                                   .recording = t->recording});
}

/* Divide a sample among the classes, in the proportions of the whole recording. The CPU comes first.
 * Returns the number of parts. */
static size_t divide_sample(const struct recording *r, uint64_t elapsed_us, uint64_t weight_us,
                            struct wait_sample *out)
{
    double scale = (double)weight_us / (double)MAX(elapsed_us, r->total_us);
    size_t count = 0;

    out[count++] = (struct wait_sample){
        PHASE_NONE,
        {.kind = SPAN_KIND_COUNT},
        .us = (uint64_t)(scale * (double)(elapsed_us - MIN(elapsed_us, r->total_us)))};
    for (enum phase p = 0; p < PHASE_COUNT; p++)
        if (r->phases.us[p] > 0)
            out[count++] = (struct wait_sample){p, recording_culprit(r, p),
                                                .us = (uint64_t)(scale * (double)r->phases.us[p])};
    return count;
}

static NOINLINE void sample_statement(struct sql_session *s, uint64_t elapsed_us,
                                      uint64_t unsampled_us, uint64_t weight_us)
{
    uint64_t           gateway = s->place.is_remote ? env_request(s->server->env).client : 0;
    struct wait_sample all[PHASE_COUNT + 2];
    size_t             count = divide_sample(s->timing->recording, elapsed_us, weight_us, all);

    all->calls = (double)weight_us / (double)unsampled_us;
    if (forwarding_us(s, gateway) > 0)
        all[count++] =
            (struct wait_sample){PHASE_REMOTE,
                                 {SPAN_CALL, .subject = kv_node_id(sql_server_kv(s->server))},
                                 .us = (uint64_t)(all->calls * (double)forwarding_us(s, gateway))};
    wait_history_add(s->server, wait_owner_of(s), all, count);
}

/* Systematic sampling: a statement is chosen for each boundary that its time crosses. */
static void sample_if_due(struct sql_session *s, const struct session_timing *t,
                          uint64_t elapsed_us)
{
    struct sql_server *server = s->server;
    uint64_t           us = t->watched_serial == t->recording->serial
                                ? elapsed_us - MIN(elapsed_us - 1, t->sampled_us)
                                : elapsed_us;
    uint64_t           period_us, weight_us;

    server->unsampled_us += us;
    if (LIKELY(server->unsampled_us < SAMPLE_US) || elapsed_us == 0)
        return;
    period_us = MAX((uint64_t)SAMPLE_US, SAMPLE_US_PER_SESSION * server->session_count);
    weight_us = server->unsampled_us / period_us * period_us;
    server->unsampled_us -= weight_us;
    if (weight_us > 0)
        sample_statement(s, elapsed_us, us, weight_us);
}

/* A client may pause between Bind, Execute and Sync. So outside the run, only the time of phases
 * counts. */
static void count_statement(struct sql_session *s, struct session_timing *t, const slice *text)
{
    struct server_timing *all = s->server->timing;
    uint64_t              elapsed_us =
        t->before_us + (t->end_us - t->start_us) + (t->recording->total_us - t->until_end_us);

    metric_observe(&all->kinds[timed_kind_of(t->kind)].us, elapsed_us);
    if (text == NULL)
        sample_if_due(s, t, elapsed_us);
    if (UNLIKELY(t->sqlstate[0] != '\0'))
        metric_add(&all->failures[cause_of(t->sqlstate)].total, 1);
    if (UNLIKELY(tracer_is_slow(all->tracer, elapsed_us)))
        t->reason = TRACE_SLOW;
    if (UNLIKELY(t->reason != TRACE_NOT_KEPT))
        keep_trace(s, t, text);
}

/* ---- the steps of a statement ---- */

static bool is_in(const struct sql_session *s, enum timing_state state)
{
    return s->timing != NULL && s->timing->state == state;
}

static void stop_recording(struct session_timing *t)
{
    recording_restart(t->recording);
    t->state = TIMING_IDLE;
}

void timing_leave(struct sql_session *s)
{
    struct session_timing *t = s->timing;

    if (t == NULL || t->state == TIMING_IDLE)
        return;
    if (t->state == TIMING_ENDED)
        count_statement(s, t, NULL);
    count_phases(s->server->timing, t->recording);
    stop_recording(t);
}

void timing_settle(struct sql_session *s)
{
    if (is_in(s, TIMING_ENDED))
        timing_leave(s);
}

void timing_enter(struct sql_session *s)
{
    struct sql_server     *server = s->server;
    struct session_timing *t = s->timing;

    timing_settle(s);
    if (server->timing == NULL || !tracer_is_enabled(server->timing->tracer))
        return;
    if (UNLIKELY(t == NULL)) {
        t = s->timing = heap_must_alloc(s->heap, 1, sizeof *t);
        t->recording = recording_new(server->env);
        t->watched_serial = UINT64_MAX;
    }
    if (t->state == TIMING_IDLE) {
        t->state = TIMING_PREPARING;
        env_record(server->env, t->recording);
    }
}

/* A comment after the semicolon is only in the message, not in the statement's text. */
static bool find_parent(const struct sql_session *s, slice text, struct trace_parent *out)
{
    const char *setting = settings_get(s->settings, SETTING_TRACEPARENT);
    slice       message = s->client_query;

    return trace_parent_in_comment(text, out) ||
           (message.size > text.size && trace_parent_in_comment(message, out)) ||
           (setting[0] != '\0' && trace_parent_parse(slice_cstr(setting), out));
}

static void begin_at(struct sql_session *s, slice text, uint64_t now_us)
{
    struct session_timing *t = s->timing;

    t->state = TIMING_RUNNING;
    t->kind = NULL;
    t->is_forwarded = s->is_forwarded;
    s->is_forwarded = false;
    t->start_us = now_us;
    t->before_us = t->recording->total_us;
    t->has_id = find_parent(s, text, &t->parent);
    t->reason =
        tracer_sample(s->server->timing->tracer, t->has_id ? &t->parent : NULL, t->start_us);
    t->recording->is_sampled = t->reason != TRACE_NOT_KEPT;
}

void timing_begin(struct sql_session *s, slice text)
{
    if (is_in(s, TIMING_PREPARING))
        begin_at(s, text, s->statement_mono_us);
}

void timing_classify(struct sql_session *s, const PgQuery__Node *node)
{
    if (is_in(s, TIMING_RUNNING) && node != NULL)
        s->timing->kind = statement_kind(node);
}

static void note_outcome(struct session_timing *t, status st)
{
    t->state = TIMING_ENDED;
    if (UNLIKELY(!st_ok(st)))
        snprintf(t->sqlstate, sizeof t->sqlstate, "%s", status_sqlstate(st));
}

void timing_end(struct sql_session *s, status st, uint64_t now_us)
{
    struct session_timing *t = s->timing;

    if (!is_in(s, TIMING_RUNNING))
        return;
    t->end_us = now_us != 0 ? now_us : env_mono_us(s->server->env);
    t->until_end_us = t->recording->total_us;
    t->sqlstate[0] = '\0';
    note_outcome(t, st);
}

/* Unparsable text may have a misplaced quote, which makes its literals look like names. */
void timing_refuse(struct sql_session *s, slice text, const PgQuery__Node *node, status st)
{
    timing_enter(s);
    if (is_in(s, TIMING_PREPARING))
        begin_at(s, text, env_mono_us(s->server->env));
    timing_classify(s, node);
    timing_end(s, st, 0);
    if (!is_in(s, TIMING_ENDED))
        return;
    count_statement(s, s->timing, node != NULL ? &text : &(slice){"", 0});
    count_phases(s->server->timing, s->timing->recording);
    stop_recording(s->timing);
}

void timing_begin_commit(struct sql_session *s)
{
    if (is_in(s, TIMING_ENDED))
        s->timing->state = TIMING_COMMITTING;
}

void timing_end_commit(struct sql_session *s, status st)
{
    if (is_in(s, TIMING_COMMITTING))
        note_outcome(s->timing, st);
}

/* A gateway also prepares while another node runs its statement, and that node takes the samples. */
void timing_watch(struct sql_session *s, uint64_t now_us)
{
    struct session_timing *t = s->timing;
    struct wait_sample     x;

    if (t == NULL || !s->running || s->is_walsender)
        return;
    x = (struct wait_sample){.culprit = recording_wait(t->recording), .us = now_us - t->watched_us};
    x.phase = x.culprit.kind != SPAN_KIND_COUNT ? span_kind_phase(x.culprit.kind) : PHASE_NONE;
    t->watched_us = now_us;
    if (t->state == TIMING_PREPARING) /* that is the previous statement's */
        s->log.id = 0;
    if (t->watched_serial != t->recording->serial) {
        t->watched_serial = t->recording->serial;
        t->sampled_us = 0;
    } else if (t->state == TIMING_RUNNING || t->state == TIMING_COMMITTING ||
               x.phase == PHASE_LOCK || x.phase == PHASE_REPLICATION) {
        t->sampled_us += x.us;
        wait_history_add(s->server, wait_owner_of(s), &x, 1);
    }
}

struct work_timer timing_begin_work(struct sql_server *server)
{
    struct work_timer t = {0};

    if (server->timing != NULL && tracer_is_enabled(server->timing->tracer) &&
        env_recording(server->env) == NULL) {
        t = (struct work_timer){recording_new(server->env), env_mono_us(server->env)};
        env_record(server->env, t.recording);
    }
    return t;
}

void timing_end_work(struct sql_server *server, struct work_timer t, const struct wait_owner *owner,
                     enum span_kind kind)
{
    if (t.recording == NULL)
        return;
    if (owner != NULL) {
        uint64_t           us = env_mono_us(server->env) - t.start_us + 1;
        struct wait_sample all[PHASE_COUNT + 1];
        size_t             count = divide_sample(t.recording, us, us, all);

        all->culprit.kind = kind;
        all->calls = 1;
        wait_history_add(server, *owner, all, count);
    }
    env_record(server->env, NULL);
    recording_free(t.recording);
}

void timing_close(struct sql_session *s)
{
    if (s->timing == NULL)
        return;
    timing_leave(s);
    recording_free(s->timing->recording);
    heap_free(s->timing);
    s->timing = NULL;
}

const char *timing_trace_id(struct sql_session *s, char out[TRACE_ID_TEXT_SIZE])
{
    struct session_timing *t = s->timing;
    struct tracer         *tracer;

    if (!is_in(s, TIMING_RUNNING))
        return NULL;
    tracer = s->server->timing->tracer;
    if (t->reason == TRACE_NOT_KEPT &&
        !tracer_is_slow(tracer, env_mono_us(s->server->env) - t->start_us + t->before_us))
        return NULL;
    give_id(tracer, t);
    trace_id_print(&t->parent.trace, out);
    return out;
}

status timing_check_parent(const char *value)
{
    struct trace_parent parent;

    if (value[0] == '\0' || trace_parent_parse(slice_cstr(value), &parent))
        return STATUS_OK;
    return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                  "invalid value for parameter \"linera.traceparent\": \"%s\"",
                                  value),
                       "Write 00-TRACE-SPAN-01, with 32 and 16 hexadecimal digits.");
}
