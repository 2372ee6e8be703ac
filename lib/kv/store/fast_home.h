/* lib/kv/store/fast_home.h: what the rest of a store tells its fast path (../fast_path.h). Each
 * function accepts NULL, which is a store without workers, and none yields. */
#ifndef LINERA_KV_STORE_FAST_HOME_H
#define LINERA_KV_STORE_FAST_HOME_H

#include "base/metrics.h"

struct fast_path;

#define FAST_METRICS(X)                                                                            \
    X(COUNTER, reads, "linera_worker_reads_total",                                                 \
      "Point reads and batches of scans that workers have served without the store's thread.")     \
    X(COUNTER, locks, "linera_worker_locks_total",                                                 \
      "Locks that workers have taken without the store's thread.")                                 \
    X(COUNTER, snapshots, "linera_worker_snapshots_total",                                         \
      "Snapshots of the engine that workers have got for their reads.")

struct fast_metrics {
    FAST_METRICS(METRIC_FIELD)
};

/* A store has these also without workers. */
struct fast_settings {
    bool                no_reads, no_locks;
    unsigned            bugs; /* enum fast_bug */
    struct fast_metrics metrics;
};

/* Take in all notices: before a look at all locks. */
void fast_gather(struct fast_path *f);
/* The same before a write looks at the timestamp cache. */
void fast_gather_reads(struct fast_path *f);
/* A lease begins or ends, here or elsewhere: end all views, and take in their notices. */
void fast_note_lease(struct fast_path *f);
/* All workers have closed their lanes, and the evaluator is closed. */
void fast_free(struct fast_path *f);

#endif
