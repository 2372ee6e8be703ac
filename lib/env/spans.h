/* lib/env/spans.h: tracing of where a request spends its time, with spans as in OpenTelemetry
 * (docs/design/17-operations.md).
 *
 * A *recording* collects the spans of one request: what it waited for, when, and for how long. It
 * also sums them by *phase*. A fiber writes to at most one recording, which fibers from env_spawn()
 * inherit. Without a recording, a span reads no clock and costs a few instructions. A span holds
 * only numbers, so it cannot leak a key or a value. All state belongs to one worker, and only
 * the functions marked MAY_YIELD yield.
 *
 * Invariants. tests/unit/env/test_spans.c checks 1, 2 and 4. It checks the links to parents, but
 * not the order of ids in 3.
 * 1. Each instant counts towards at most one phase, that of the innermost span. Concurrent spans
 *    count once.
 * 2. A recording lists at most SPANS_MAX spans. The phase totals include unlisted spans.
 * 3. A span's id is greater than its parent's. The parent may be missing from the list.
 * 4. After recording_restart(), fibers of the earlier request add nothing. */
#ifndef LINERA_ENV_SPANS_H
#define LINERA_ENV_SPANS_H

#include "base/buf.h"
#include "env/env.h"

/* These values are sent between nodes, so keep the order. */
#define PHASES(X)                                                                                  \
    X(PLAN, "plan")                                                                                \
    X(LOCK, "lock")                                                                                \
    X(REPLICATION, "replication")                                                                  \
    X(DISK, "disk")                                                                                \
    X(REMOTE, "remote")                                                                            \
    X(QUEUE, "queue")                                                                              \
    X(TRIGGER, "trigger")                                                                          \
    X(FOREIGN_KEY, "foreign_key")                                                                  \
    X(CLIENT, "client")                                                                            \
    X(SLEEP, "sleep")                                                                              \
    X(JOB, "job")

enum phase {
#define X(phase, name) PHASE_##phase,
    PHASES(X)
#undef X
        PHASE_COUNT
};
#define PHASE_NONE PHASE_COUNT
/* The report of a call has only so many. The others occur where the statement runs. */
enum { REPORTED_PHASES = PHASE_REMOTE + 1 };

/* "plan", "lock" and so on; NULL for PHASE_NONE. */
const char *phase_name(enum phase phase);

struct phase_times {
    uint64_t us[PHASE_COUNT];
    uint64_t count[PHASE_COUNT]; /* of spans */
};

/* The positions are sent between nodes: add new kinds at the end.
 *
 *  kind         phase        name */
#define SPAN_KINDS(X)                                                                              \
    X(CALL, REMOTE, "call")                                                                        \
    X(SERVE, NONE, "serve")                                                                        \
    X(PARSE, PLAN, "parse")                                                                        \
    X(BIND, PLAN, "bind")                                                                          \
    X(PLAN, PLAN, "plan")                                                                          \
    X(LOCK, LOCK, "lock wait")                                                                     \
    X(LATCH, LOCK, "latch wait")                                                                   \
    X(BACKOFF, LOCK, "pause before retry")                                                         \
    X(COMMIT, NONE, "commit")                                                                      \
    X(REPLICATION, REPLICATION, "replication")                                                     \
    X(LOG_WRITE, DISK, "log write")                                                                \
    X(DISK, DISK, "disk")                                                                          \
    X(WRITE_STALL, DISK, "write stall")                                                            \
    X(ADMISSION, QUEUE, "admission queue")                                                         \
    X(TRIGGER, TRIGGER, "trigger")                                                                 \
    X(FOREIGN_KEY, FOREIGN_KEY, "foreign key")                                                     \
    X(SEND, CLIENT, "send to client")                                                              \
    X(RECEIVE, CLIENT, "receive from client")                                                      \
    X(SLEEP, SLEEP, "sleep")                                                                       \
    X(JOB, JOB, "job")                                                                             \
    X(LOGIN, NONE, "login")                                                                        \
    X(NO_LEASEHOLDER, REPLICATION, "pause for a leaseholder")                                      \
    X(EXPIRY, SLEEP, "pause for a lease or a clock")                                               \
    X(THROTTLE, QUEUE, "throttled writes")                                                         \
    X(SYSTEM_DATA, REPLICATION, "wait for system data")                                            \
    X(PAUSE, SLEEP, "pause")

enum span_kind {
#define X(kind, phase, name) SPAN_##kind,
    SPAN_KINDS(X)
#undef X
        SPAN_KIND_COUNT
};

const char *span_kind_name(enum span_kind kind);
enum phase  span_kind_phase(enum span_kind kind);

enum { SPANS_MAX = 256, SPAN_SUBJECT_BITS = 48 };

/* The subject of a SPAN_RECEIVE is 0 for a client. For a subscription's source, it is the job or
 * this. */
enum { SUBJECT_SOURCE = 1 };

/* The subject for a trigger or a constraint. The low bits of its OID identify it within the table. */
static inline uint64_t span_subject_in(uint32_t table_oid, uint32_t oid)
{
    return (uint64_t)table_oid << 16 | (uint16_t)oid;
}

struct span {
    uint64_t       id, parent; /* from 1; parent 0: the request itself */
    uint64_t       node;       /* 0: this one */
    uint64_t       start_us;   /* by env_mono_us() of this worker */
    uint64_t       duration_us;
    uint64_t       subject; /* the other node, the range, key_summary() of a lock, or the job */
    uint16_t       method;  /* RPC method, for CALL and SERVE spans */
    bool           failed;
    enum span_kind kind;
};

/* ---- for code that waits ---- */

/* An open span, stored on the stack. Set span.method after span_begin(). */
struct span_timer {
    struct span span; /* id 0: nothing is recorded */
    uint64_t    serial, outer_wait;
    uint64_t    total_before_us, before_us[REPORTED_PHASES];
};

/* A fiber's spans nest: each span_begin() needs a span_end() in the same function. Both do nothing
 * outside fibers or if `env` is NULL. Call them only on the worker's thread. */
void span_begin_for(struct env *env, struct span_timer *t, enum span_kind kind, uint64_t subject);
void span_end(struct env *env, struct span_timer *t, bool failed);

static inline void span_begin(struct env *env, struct span_timer *t, enum span_kind kind)
{
    span_begin_for(env, t, kind, 0);
}

/* Whether the running fiber's innermost span with a phase has this one. */
bool span_is_within(const struct env *env, enum phase phase);

/* End the span with the outcome `st`, and return that. */
static inline status span_end_with(struct env *env, struct span_timer *t, status st)
{
    span_end(env, t, !st_ok(st));
    return st;
}

/* A request's time outside of spans counts as CPU time. So env_sleep_us() opens a SPAN_PAUSE in the
 * request's own fiber, unless it is within a span. These three wait within a span of their own. */
status MAY_YIELD env_pause_us(struct env *env, enum span_kind kind, uint64_t us) MUST_CHECK;
status MAY_YIELD env_wait_as(struct env *env, enum span_kind kind, struct env_cond *c,
                             uint64_t deadline_us) MUST_CHECK;
status MAY_YIELD env_mutex_lock_as(struct env *env, enum span_kind kind, struct env_mutex *m)
    MUST_CHECK;

/* The totals of the running fiber's request so far; zeroes if it has no recording. */
struct phase_times env_phases(const struct env *env);
/* How long the oldest lock wait among the recorded requests has lasted; 0 if none is waiting. */
uint64_t           env_longest_lock_wait_us(struct env *env);

/* Bracket an RPC that may wait for a lock on the other node. Such a call is abandoned and retried
 * every few seconds, so it returns no report. lock_call_begin() returns the `mark` for
 * lock_call_end(). `still_waits` means that a healthy node has not responded, so the call counts as
 * a lock wait. `subject` is that of a SPAN_LOCK. */
uint64_t lock_call_begin(struct env *env, uint64_t subject);
void     lock_call_end(struct env *env, uint64_t mark, bool still_waits);

/* ---- for the owner of a request ---- */

/* Callers may read all fields, but may change only `is_sampled`. */
struct recording {
    struct phase_times phases;
    uint64_t           total_us; /* of all phases */
    struct span       *spans;    /* in the order in which they ended */
    size_t             count;
    uint64_t           dropped;        /* because the list was full */
    bool               is_sampled;     /* other nodes send all their spans, not only long ones */
    uint64_t           id_last;        /* 0: no span has begun */
    uint64_t           waits_since_us; /* start of the current lock wait, or 0 */
    uint64_t           serial;         /* grows with each restart */
    _Atomic uint64_t   wait;       /* recording_wait(); the threads that it calls write it too */
    _Atomic uint64_t  *shown_wait; /* that, or the caller's on another thread */
    size_t             capacity, references;
    struct heap       *heap;
};

/* Never NULL. */
struct recording *recording_new(struct env *env);
/* Detach the recording from all fibers. The last reference frees it. Accepts NULL. */
void              recording_free(struct recording *r);
/* Clear the recording and detach it from all fibers. */
void              recording_restart(struct recording *r);
/* Make the running fiber write to `r` until it is restarted. NULL stops recording. */
void              env_record(struct env *env, struct recording *r);
/* The running fiber's recording, or NULL. */
struct recording *env_recording(const struct env *env);

/* What a request spends its time on. */
struct culprit {
    enum span_kind kind; /* SPAN_KIND_COUNT: no span, or none that is listed */
    uint64_t       subject, node;
};

/* The innermost open span that has a phase, on any thread of this node. Only a hint. */
struct culprit recording_wait(const struct recording *r);
/* The subject that has the most time among the listed spans of that phase. */
struct culprit recording_culprit(const struct recording *r, enum phase phase);

/* ---- between nodes (docs/reference/formats.md, "Protocol between nodes") ---- */

enum { REPORT_SIZE_MAX = 32 << 10 };

/* Whether a served call, whose span `serve` has ended, has anything to report. False if it was
 * short, did not wait, and is not sampled. */
bool recording_has_report(const struct recording *r, const struct span *serve);
/* Append the report. */
void recording_report(const struct recording *r, const struct span *serve, struct buf *out);
/* Merge the report from node span.subject. Call this before ending the CALL span `t`. An empty or
 * malformed report is ignored. */
void span_adopt(struct env *env, const struct span_timer *t, slice report);

#endif
