/* lib/sql/session/monitor/timing.h: statement latency metrics by kind and phase, and statement
 * traces (docs/design/17-operations.md).
 *
 * A statement's time includes the waits of the Parse and Bind before it, and of the implicit commit
 * after it. So it is counted only when the session begins other work or becomes ready. Without a
 * tracer nothing is measured. Nothing here yields. */
#ifndef LINERA_SQL_SESSION_MONITOR_TIMING_H
#define LINERA_SQL_SESSION_MONITOR_TIMING_H

#include "base/metrics.h"
#include "env/spans.h"
#include "sql/parse/parse.h"
#include "trace/parent.h"

struct sql_server;
struct wait_owner;
struct sql_session;
struct tracer;

/* Before the first session. Both are borrowed until sql_server_free(). */
void     sql_server_start_timing(struct sql_server *server, struct tracer *tracer,
                                 struct metrics *metrics);
void     sql_server_stop_timing(struct sql_server *server);
/* The age of the oldest open transaction of this node's clients; 0: none is open. */
uint64_t sql_server_oldest_transaction_us(const struct sql_server *server);
size_t   sql_server_sessions_limit(const struct sql_server *server);

/* ---- for the session, in this order ---- */

/* Count the statement that has ended, if there is one. */
void timing_settle(struct sql_session *s);
/* Work for the next statement begins in the running fiber: settle, and record from here on. */
void timing_enter(struct sql_session *s);
/* The statement has begun, at s->statement_mono_us. It may begin again before it ends. */
void timing_begin(struct sql_session *s, slice text);
/* `node` may be NULL. */
void timing_classify(struct sql_session *s, const PgQuery__Node *node);
/* `st` is borrowed. `now_us` is env_mono_us() if the caller has just read it, and else 0. */
void timing_end(struct sql_session *s, status st, uint64_t now_us);
/* Instead of the three above, for a statement that failed before it could run. `node` is NULL if
 * the text was not parsed; the trace then has no text. */
void timing_refuse(struct sql_session *s, slice text, const PgQuery__Node *node, status st);
/* Around an implicit commit, which counts for the statement that has ended. */
void timing_begin_commit(struct sql_session *s);
void timing_end_commit(struct sql_session *s, status st);
/* The client gets its response: settle, and stop recording. */
void timing_leave(struct sql_session *s);
void timing_close(struct sql_session *s);

/* Call this about once a second, so that the wait history shows a long statement before it ends. */
void timing_watch(struct sql_session *s, uint64_t now_us);

/* The id of the running statement's trace, in `out`. NULL: it is neither sampled nor slow so
 * far. */
const char *timing_trace_id(struct sql_session *s, char out[TRACE_ID_TEXT_SIZE]);

/* ---- for the wait history of work that is no statement ---- */

struct work_timer {
    struct recording *recording; /* NULL: nothing is measured */
    uint64_t          start_us;
};

/* Call both in one fiber. `kind` is the culprit of the CPU time, or SPAN_KIND_COUNT. Without an
 * `owner`, the time is discarded. */
struct work_timer timing_begin_work(struct sql_server *server);
void timing_end_work(struct sql_server *server, struct work_timer t, const struct wait_owner *owner,
                     enum span_kind kind);

/* For the setting linera.traceparent. INVALID_PARAMETER_VALUE. */
status timing_check_parent(const char *value) MUST_CHECK;

#endif
