/* lib/hlc/hlc.h: the hybrid logical clock, the source of all MVCC timestamps (Kulkarni, Demirbas et
 * al., "Logical Physical Clocks", OPODIS 2014; cited as HLC).
 *
 * A timestamp is one uint64: microseconds since 1970 in the upper 52 bits, and a logical counter in
 * the lower 12. Every message carries one. The timestamps of one clock strictly increase, a
 * receiver's next timestamp is above the one that it received, and none is more than max_offset_us
 * ahead of physical time.
 *
 * Rules, each with its test in tests/unit/hlc/test_hlc.c:
 * 1. A remote timestamp more than max_offset_us ahead is refused and changes nothing
 *    (far_future_refused).
 * 2. Every issued timestamp is below a persisted bound, which is durable before it is used. A
 *    restarted clock begins above that bound (nothing_without_durable_bound, restart_above_bound).
 * 3. A jump of the wall clock relative to the monotonic clock is detected by the next call, before
 *    it issues a timestamp (forward_jump_stops).
 * 4. While the wall clock stands still or runs backwards, the logical part keeps counting, but at
 *    most max_offset_us ahead of the wall clock (frozen_clock_capped).
 *
 * Any thread may use a clock; one atomic word orders all calls. */
#ifndef LINERA_HLC_HLC_H
#define LINERA_HLC_HLC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/heap.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/status.h"

typedef uint64_t hlc_ts;

enum { HLC_LOGICAL_BITS = 12 };

#define HLC_LOGICAL_MAX ((UINT64_C(1) << HLC_LOGICAL_BITS) - 1)
#define HLC_WALL_MAX_US ((UINT64_C(1) << (64 - HLC_LOGICAL_BITS)) - 1)
/* Below and above every timestamp that a clock issues. */
#define HLC_TS_MIN ((hlc_ts)0)
#define HLC_TS_MAX UINT64_MAX

static inline hlc_ts hlc_make(uint64_t wall_us, uint64_t logical)
{
    return wall_us << HLC_LOGICAL_BITS | logical;
}

static inline uint64_t hlc_wall_us(hlc_ts ts)
{
    return ts >> HLC_LOGICAL_BITS;
}

static inline uint64_t hlc_logical(hlc_ts ts)
{
    return ts & HLC_LOGICAL_MAX;
}

/* "1700000000.123456,7": seconds, microseconds, logical part. */
void hlc_print(struct buf *out, hlc_ts ts);
/* Reads what hlc_print wrote; the logical part may be missing. False when it is not one. */
bool hlc_parse(slice text, hlc_ts *out);

struct hlc;

/* Reads a system clock, in microseconds. */
typedef uint64_t hlc_source_fn(void *ctx);
/* Make `bound` durable; may yield. Several fibers may call it concurrently, and a smaller bound
 * must never replace a larger one. After a restart the node passes the durable value as
 * hlc_options.bound. */
typedef status   hlc_persist_fn(void *ctx, hlc_ts bound);

struct hlc_options {
    hlc_source_fn *wall_us; /* since 1970, may jump */
    hlc_source_fn *mono_us; /* never jumps, and advances during suspend */
    void          *source_ctx;
    uint64_t       max_offset_us;   /* 0: 250,000 */
    uint64_t       forward_jump_us; /* larger wall clock jumps are detected; 0: max_offset_us / 2 */
    hlc_ts         bound;           /* from the last run; 0: this is the first */
    hlc_persist_fn *persist;        /* NULL: nothing is persisted, e.g. for a store in memory */
    void           *persist_ctx;
    /* the bound's lead over now; 0: max_offset_us, so that a quick restart need not wait */
    uint64_t        bound_ahead_us;
    struct log     *log; /* may be NULL; borrowed */
};

enum { HLC_MAX_OFFSET_US = 250000 };

/*  kind     field           name                             help */
#define HLC_METRICS(X)                                                                             \
    X(GAUGE, wall_us, "linera_hlc_wall_us", "Physical part of the last timestamp given out.")      \
    X(GAUGE, logical, "linera_hlc_logical", "Logical part of the last timestamp given out.")       \
    X(GAUGE, ahead_us, "linera_hlc_ahead_us", "How far the clock is ahead of the wall clock.")     \
    X(COUNTER, overflows, "linera_hlc_logical_overflows_total",                                    \
      "Carries out of the logical part.")                                                          \
    X(COUNTER, forward_jumps, "linera_hlc_forward_jumps_total",                                    \
      "Forward jumps of the wall clock.")                                                          \
    X(COUNTER, backward_jumps, "linera_hlc_backward_jumps_total",                                  \
      "Backward jumps of the wall clock.")                                                         \
    X(COUNTER, refused_remote, "linera_hlc_refused_remote_total",                                  \
      "Remote timestamps too far ahead.")                                                          \
    X(COUNTER, refused_drift, "linera_hlc_refused_drift_total",                                    \
      "Timestamps refused at the drift cap.")                                                      \
    X(COUNTER, bounds, "linera_hlc_bounds_persisted_total", "Upper bounds made durable.")

struct hlc_metrics {
    HLC_METRICS(METRIC_FIELD)
};

/* Create a clock that starts above `bound`. If there is a persist callback, this persists the first
 * bound, so it may yield and return that callback's errors. On success the caller owns *out. */
status MAY_YIELD hlc_new(struct heap *heap, const struct hlc_options *options, struct hlc **out)
    MUST_CHECK;
/* Accepts NULL. */
void hlc_free(struct hlc *h);

/* Issue a timestamp above all that this clock has issued or adopted. Yields only if it must extend
 * the bound itself, because hlc_maintain() was not called in time. WRONG_STATE: the clock has
 * stopped after a forward jump (see hlc_is_stopped), or is at the drift cap. Nothing was issued;
 * retry when the wall clock has caught up. */
status MAY_YIELD hlc_now(struct hlc *h, hlc_ts *out) MUST_CHECK;

/* Adopt the timestamp of a message, so that hlc_now() returns later ones. INVALID_PARAMETER_VALUE:
 * it is more than max_offset_us ahead of this wall clock; the clock is unchanged and the message
 * must be refused. */
status MAY_YIELD hlc_update(struct hlc *h, hlc_ts remote) MUST_CHECK;

/* Advance the clock to at least `ts`, which this node has derived from its own timestamps.
 * WRONG_STATE: as hlc_now(); the clock is unchanged and `ts` must not be used. */
status MAY_YIELD hlc_raise(struct hlc *h, hlc_ts ts) MUST_CHECK;

/* The newest timestamp that was issued or adopted, without taking a new one. Never yields. */
hlc_ts hlc_last(const struct hlc *h);

/* A lower bound on the next result of hlc_now(), for guarantees about future timestamps. Issues
 * nothing, never yields, and makes nothing durable. */
hlc_ts hlc_peek(struct hlc *h);

/* The top of the uncertainty interval of a read at `ts`: the highest timestamp of a write that may
 * have preceded the read in real time. */
hlc_ts hlc_uncertainty_limit(const struct hlc *h, hlc_ts ts);

/* The time until hlc_now() can issue timestamps again, after a restart with a wall clock that was
 * set back, or at the drift cap. 0: it can now. A node waits for this before it serves. */
uint64_t hlc_ready_in_us(const struct hlc *h);

/* Extend the persisted bound when half of its lead is used up. One fiber should call this about
 * every bound_ahead_us / 4. Does nothing without a persist callback. */
status MAY_YIELD hlc_maintain(struct hlc *h) MUST_CHECK;

/* Compare the wall clock with the monotonic clock now. True once a forward jump beyond
 * max_offset_us was seen: the node must stop serving until it has verified its clock and called
 * hlc_resume(). Smaller jumps are only counted and logged. */
bool hlc_is_stopped(struct hlc *h);
void hlc_resume(struct hlc *h);

const struct hlc_metrics *hlc_metrics(const struct hlc *h);
/* Register the metrics with these labels. The caller must call metrics_remove(m, hlc_metrics(h))
 * before hlc_free(). */
void     hlc_register_metrics(const struct hlc *h, struct metrics *m, const char *labels);
uint64_t hlc_max_offset_us(const struct hlc *h);

#endif
