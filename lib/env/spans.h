/* lib/env/spans.h: where the time of a request goes (docs/design/24-telemetry.md).
 *
 * A *recording* collects the spans of one request: what it waited for, when, and for how long. It
 * also adds them up by *phase*. A fiber writes to at most one recording, and env_spawn() passes that
 * on. In a fiber without one, a span reads no clock and costs a few instructions. A span holds only
 * numbers, so it cannot reveal a key or a value. Everything belongs to one worker; nothing yields.
 *
 * Invariants:
 * 1. Each moment counts for one phase at most, that of the innermost span. Spans that run side by
 *    side count once.
 * 2. A recording lists at most SPANS_MAX spans. The phases also count those that are not listed.
 * 3. A span's id is above that of its parent. The parent may be missing from the list.
 * 4. After recording_restart(), the fibers of the earlier request add nothing. */
#ifndef LINERA_ENV_SPANS_H
#define LINERA_ENV_SPANS_H

#include "base/buf.h"
#include "env/env.h"

/* The order is sent between nodes. */
enum phase { PHASE_PLAN, PHASE_LOCK, PHASE_REPLICATION, PHASE_DISK, PHASE_REMOTE, PHASE_COUNT };
#define PHASE_NONE PHASE_COUNT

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
    X(DISK, DISK, "disk")

enum span_kind {
#define X(kind, phase, name) SPAN_##kind,
    SPAN_KINDS(X)
#undef X
        SPAN_KIND_COUNT
};

const char *span_kind_name(enum span_kind kind);
enum phase  span_kind_phase(enum span_kind kind);

enum { SPANS_MAX = 256 };

struct span {
    uint64_t       id, parent; /* from 1; parent 0: the request itself */
    uint64_t       node;       /* 0: this one */
    uint64_t       start_us;   /* by env_mono_us() of this worker */
    uint64_t       duration_us;
    uint64_t       subject; /* of a call: the other node. Of replication: the range */
    uint16_t       method;  /* of a call, and of its serving */
    bool           failed;
    enum span_kind kind;
};

/* ---- for code that waits ---- */

/* A span that has begun; it lies on the stack. Set span.subject and span.method after span_begin(). */
struct span_timer {
    struct span span; /* id 0: nothing is recorded */
    uint64_t    serial;
    uint64_t    before_us[PHASE_COUNT];
};

/* The spans of a fiber nest: each begin has its end, in the same function. Outside fibers, and with
 * an `env` of NULL, both do nothing. Only on the worker's thread. */
void span_begin(struct env *env, struct span_timer *t, enum span_kind kind);
void span_end(struct env *env, struct span_timer *t, bool failed);

/* End the span with the outcome `st`, and return that. */
static inline status span_end_with(struct env *env, struct span_timer *t, status st)
{
    span_end(env, t, !st_ok(st));
    return st;
}

/* The totals of the running fiber's request so far; zeroes if it has no recording. */
struct phase_times env_phases(const struct env *env);
/* The age of the oldest wait for a lock among the recorded requests; 0: none waits. */
uint64_t           env_longest_lock_wait_us(struct env *env);

/* Around a call that may wait for a lock at the other node. Such a call is given up and repeated
 * every few seconds, and so brings no report. The first function gives the `mark` for the second.
 * `still_waits`: no answer has come from a healthy node, so the call counts as a wait for a lock. */
uint64_t lock_call_begin(const struct env *env);
void     lock_call_end(struct env *env, uint64_t mark, bool still_waits);

/* ---- for the owner of a request ---- */

/* Read its fields, but change only `is_sampled`. */
struct recording {
    struct phase_times phases;
    uint64_t           total_us; /* of all phases */
    struct span       *spans;    /* in the order in which they ended */
    size_t             count;
    uint64_t           dropped;    /* for lack of room */
    bool               is_sampled; /* other nodes send all their spans, and not only long ones */
    uint64_t           id_last;    /* 0: no span has begun */
    uint64_t           waits_since_us; /* for a lock; 0: it does not */
    uint64_t           serial;         /* grows with each restart */
    size_t             capacity, references;
    struct heap       *heap;
};

/* Never NULL. */
struct recording *recording_new(struct env *env);
/* Ends it for all fibers; the last of them frees it. Accepts NULL. */
void              recording_free(struct recording *r);
/* Forget everything, and end it for all fibers. */
void              recording_restart(struct recording *r);
/* The running fiber writes to `r` from now on, until a restart; NULL: to none. */
void              env_record(struct env *env, struct recording *r);
/* That of the running fiber; NULL: none. */
struct recording *env_recording(const struct env *env);

/* ---- between nodes (docs/formats.md, "Between nodes") ---- */

enum { REPORT_SIZE_MAX = 32 << 10 };

/* Of a served call whose span `serve` has ended. False: it was short, has waited for nothing and is
 * not sampled. */
bool recording_has_report(const struct recording *r, const struct span *serve);
/* Append the report. */
void recording_report(const struct recording *r, const struct span *serve, struct buf *out);
/* Before the end of the CALL span `t`: take in the report of the node span.subject. A report that
 * is empty or malformed changes nothing. */
void span_adopt(struct env *env, const struct span_timer *t, slice report);

#endif
