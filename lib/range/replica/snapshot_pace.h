/* lib/range/replica/snapshot_pace.h: the adaptive rate limit of a store's range snapshots.
 *
 * The rate rises while it delays snapshots, and halves when commits or log syncs are much slower
 * than they are without snapshots. The sender and the receiver each apply their own limit, so the
 * store that suffers more sets the pace. Nothing here yields or reads a clock. */
#ifndef LINERA_RANGE_REPLICA_SNAPSHOT_PACE_H
#define LINERA_RANGE_REPLICA_SNAPSHOT_PACE_H

#include "base/metrics.h"

struct store;

enum pace_direction { PACE_SEND, PACE_RECEIVE, PACE_DIRECTIONS };

struct latency_probe {
    const struct metric_histogram *latency;
    uint64_t                       sum, count; /* at the start of the window */
    uint64_t                       usual_us;   /* moving average at the lowest rate; 0: unknown */
};

/* The owner sets `commands` and the probes' histograms, which are borrowed, and zeroes the rest. */
struct snapshot_pace {
    const struct metric_counter *commands; /* rises while clients write */
    struct latency_probe         probes[2];
    uint64_t                     extra; /* bytes/s above the lowest rate */
    uint64_t                     window_us, commands_seen, busy_until_us;
    uint64_t                     due_us[PACE_DIRECTIONS];
    bool                         was_used, was_limiting; /* in this window */
};

/* Account for `size` bytes, and return how long to wait before the next ones. */
uint64_t snapshot_pace_take(struct snapshot_pace *p, enum pace_direction direction, size_t size,
                            uint64_t rate_min, uint64_t now_us);
/* Call about once a second, so that the usual latencies are known. */
void     snapshot_pace_adjust(struct snapshot_pace *p, uint64_t rate_min, uint64_t now_us);

/* Let the store's rate adapt, from `rate_min` bytes/s up, until store_set_snapshot_rate(). A new
 * store does so from options.snapshot_rate up. */
void store_adapt_snapshot_rate(struct store *s, uint64_t rate_min);

#endif
