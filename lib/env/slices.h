/* lib/env/slices.h: who keeps a real worker for how long.
 *
 * While a fiber runs without a yield nobody else on the worker does: no heartbeat leaves, and after
 * some hundred milliseconds the node's leases are gone. Code that may run for long asks
 * env_yield_due(). A slice of more than 20 ms is a fault: it goes to the log as a warning, with
 * what the fiber was at (fiber_set_describe()), or else for whom it worked (request.h). */
#ifndef LINERA_ENV_SLICES_H
#define LINERA_ENV_SLICES_H

#include "base/metrics.h"
#include "env/env.h"

struct env_slice {
    const char *fiber;  /* its name; NULL: there was none */
    uint64_t    us;     /* by the clock */
    uint64_t    cpu_us; /* of the processor, about; the rest it waited for one, or for the disk */
};

/* The longest one of the last minute. */
struct env_slice env_longest_slice(const struct env *env);

#define ENV_METRICS(X)                                                                             \
    X(GAUGE, longest_slice_us, "env_longest_slice_us",                                             \
      "Longest time for which one fiber kept the worker, of the last minute, microseconds.")       \
    X(COUNTER, long_slices, "env_long_slices_total", "Times that a fiber kept it for over 5 ms.")  \
    X(COUNTER, overlong_slices, "env_overlong_slices_total",                                       \
      "Times that a fiber kept it for over 20 ms; the log says what it was at.")                   \
    X(HISTOGRAM, slice_us, "env_slice_us",                                                         \
      "Time for which a fiber kept the worker, of slices that crossed a tick of 4 ms, "            \
      "microseconds.")

struct env_metrics {
    ENV_METRICS(METRIC_FIELD)
};

const struct env_metrics *env_metrics(const struct env *env);
/* Show them; the caller calls metrics_remove(m, env_metrics(env)) before env_free(). */
void env_register_metrics(const struct env *env, struct metrics *m, const char *labels);

#endif
