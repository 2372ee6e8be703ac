/* lib/range/intake.h: the single point at which new versions enter a store's engine.
 *
 * Commits, resolved and staged parts of multi-range commits, and the chunks of large transactions
 * arrive as batches or sorted files, at every replica and in log order. The SSTables of a single
 * node bypass the log. Code that must see all new versions hooks in here. Range snapshots do not
 * pass through: they copy versions that have entered elsewhere. */
#ifndef LINERA_RANGE_INTAKE_H
#define LINERA_RANGE_INTAKE_H

#include "range/replicator.h"

struct arrival;

struct intake {
    struct engine                  *engine;
    const struct replicator_events *events; /* notified of cleared spans; may be NULL */
    /* As `on_apply` of struct store_options. */
    void (*on_apply)(void *ctx, const struct arrival *a);
    void *on_apply_ctx;
};

/* One of a batch, SSTables and a sorted file. */
struct arrival {
    const struct engine_batch *batch;
    bool                       is_logged; /* a Raft log has the batch, so it needs no sync */
    const struct write_tables *tables;
    slice                      file;
    hlc_ts                     ts; /* of all versions in the SSTables or the file */
};

/* Notify the listeners, and then write. Errors as engine_apply(), engine_commit(),
 * engine_runs_ingest() and engine_ingest_file(). */
status MAY_YIELD intake_admit(const struct intake *in, const struct arrival *a) MUST_CHECK;

#endif
