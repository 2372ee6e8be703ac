/* lib/env/time_slices.h: detects fibers that run too long without yielding, on real workers.
 *
 * A *time slice* is the time from when a fiber resumes until it yields. No other fiber of the
 * worker runs meanwhile. So no heartbeat is sent, and after a few hundred milliseconds the node
 * loses its leases. Code that may run for long must check env_yield_due(). A slice longer than 20
 * ms is a bug. It is logged as a warning, with the fiber's description (fiber_set_describe()) or
 * else its request context (request.h). */
#ifndef LINERA_ENV_TIME_SLICES_H
#define LINERA_ENV_TIME_SLICES_H

#include "base/metrics.h"
#include "env/env.h"

struct env_slice {
    const char *fiber;  /* its name; NULL if there was no slice */
    uint64_t    us;     /* elapsed time */
    uint64_t    cpu_us; /* approximate; the rest was spent waiting for a CPU or the disk */
};

/* The longest time slice of the last minute. */
struct env_slice env_longest_slice(const struct env *env);

#define ENV_METRICS(X)                                                                             \
    X(GAUGE, longest_slice_us, "linera_env_longest_slice_us",                                      \
      "Longest time that a fiber ran without yielding in the last minute, microseconds.")          \
    X(COUNTER, long_slices, "linera_env_long_slices_total",                                        \
      "Time slices of fibers longer than 5 ms.")                                                   \
    X(COUNTER, overlong_slices, "linera_env_overlong_slices_total",                                \
      "Time slices of fibers longer than 20 ms.")                                                  \
    X(HISTOGRAM, slice_us, "linera_env_slice_us",                                                  \
      "Time that a fiber ran without yielding, for slices that crossed a 4 ms tick, "              \
      "microseconds.")                                                                             \
    X(COUNTER, thread_calls, "linera_env_thread_calls_total",                                      \
      "Calls that waited for another thread of the node.")

struct env_metrics {
    ENV_METRICS(METRIC_FIELD)
};

const struct env_metrics *env_metrics(const struct env *env);
/* Register the metrics. The caller must call metrics_remove(m, env_metrics(env)) before
 * env_free(). */
void env_register_metrics(const struct env *env, struct metrics *m, const char *labels);

#endif
