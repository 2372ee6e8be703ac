/* lib/storage/engine_internal.h: the base struct of both engines, and the operations that each
 * implements. Internal to lib/storage. */
#ifndef LINERA_STORAGE_ENGINE_INTERNAL_H
#define LINERA_STORAGE_ENGINE_INTERNAL_H

#include "env/worker.h"
#include "storage/span_cuts.h"
#include "storage/erase.h"
#include "storage/tombstone_gaps.h"
#include "storage/history.h"
#include "storage/ingest.h"
#include "storage/reader.h"
#include "storage/spill_runs.h"

struct block_slice; /* block_slice.h */
struct block_slice_limits;
struct arena;
struct damage_report; /* damage.h */

enum engine_applied_as { ENGINE_APPLIED_NOW, ENGINE_APPLIED_DURABLE, ENGINE_APPLIED_FLUSHED };

/* engine.h documents the contracts. */
struct engine_ops {
    void (*close)(struct engine *e);
    /* With `may_use_reserve` the batch may use the log's full-disk reserve, whatever its
     * content. */
    status (*commit)(struct engine *e, const struct engine_batch *b, bool sync,
                     bool may_use_reserve);
    status (*sync)(struct engine *e);
    status (*apply)(struct engine *e, const struct engine_batch *b);
    uint64_t (*applied)(struct engine *e, uint64_t range_id, enum engine_applied_as as);
    void (*gc_threshold)(struct engine *e, slice start, slice end, hlc_ts threshold);
    status (*reclaim)(struct engine *e, slice start, slice end);
    /* Passes keys of SSTables that were not yet surveyed for gaps to engine_add_seed(). NULL: the
     * engine has no SSTables, and its reads never wait. */
    void (*seed)(struct engine *e);
    status (*gc)(struct engine *e, slice start, slice end, hlc_ts threshold, uint64_t budget,
                 struct buf *resume, uint64_t *dropped);
    /* May ignore versions below `since`. */
    status (*get)(struct engine *e, struct engine_snapshot *s, slice key, hlc_ts ts, hlc_ts since,
                  struct engine_value *out);
    status (*get_meta)(struct engine *e, struct engine_snapshot *s, slice key,
                       struct engine_value *out);
    struct engine_snapshot *(*snapshot_take)(struct engine *e);
    void (*snapshot_release)(struct engine *e, struct engine_snapshot *s);
    status (*iter_open)(struct engine *e, const struct engine_iter_options *options,
                        struct engine_iter **out);
    void (*iter_close)(struct engine_iter *it);
    bool (*iter_pin)(struct engine_iter *it, struct engine_pins *pins); /* may be NULL */
    status (*iter_take)(struct engine_iter *it, const struct block_slice_limits *limits,
                        struct engine_pins *pins, struct block_slice *out); /* may be NULL */
    status (*iter_first)(struct engine_iter *it);
    status (*iter_last)(struct engine_iter *it);
    status (*iter_seek)(struct engine_iter *it, slice key);
    status (*iter_next)(struct engine_iter *it);
    status (*iter_prev)(struct engine_iter *it);
    status (*span_size)(struct engine *e, slice start, slice end, uint64_t *size);
    status (*span_bytes)(struct engine *e, slice start, slice end, hlc_ts threshold,
                         struct engine_span_bytes *out);
    status (*span_middle)(struct engine *e, slice start, slice end, struct buf *key);
    status (*span_cuts)(struct engine *e, slice start, slice end, struct cutter *c);
    status (*drop_span)(struct engine *e, slice start, slice end);
    status (*tables)(struct engine *e, engine_table_fn *visit, void *ctx);
    status (*copy)(struct engine *e, const char *dir); /* `dir` exists and is empty; or NULL */
    status (*builder_open)(struct engine *e, const struct engine_builder_options *options,
                           struct engine_builder **out);
    status (*runs_open)(struct engine *e, struct engine_runs **out); /* or NULL */
    status (*review_damage)(struct engine *e, struct arena *a,
                            struct damage_report *out); /* or NULL */
    void (*stats)(struct engine *e, struct engine_stats *out);
    void (*register_metrics)(struct engine *e, struct metrics *m,
                             const char *labels); /* the implementation's own; or NULL */
    status (*check_files)(struct engine *e);      /* or NULL */
    status (*checkpoint)(struct engine *e);       /* or NULL */
    status (*erase)(struct engine *e, const struct erased_span *spans, size_t count,
                    const char **step);
    /* Creates the implementation's part of a reader; reader.c initializes the struct engine. */
    struct engine *(*reader_new)(struct env *worker, struct engine *e);
    void (*reader_free)(struct engine *reader);
};

struct engine_history {
    bool                  is_separate; /* new SSTables store history separately */
    bool                  is_skipped;
    struct gaps           gaps;
    struct buf            seeds; /* deleted keys at which a survey starts */
    unsigned              seed_count;
    uint64_t              deletes; /* tombstones written */
    bool                  may_survey, wants_survey, is_surveying;
    bool                  is_survey_long; /* worth waiting for */
    bool                  has_new_tables;
    struct env_cond       surveyed;
    struct metric_counter entries_passed;
};

/* Whether new SSTables get column blocks. */
struct engine_columns {
    bool is_allowed, is_off, bars_field_zero, allows_groups;
};

struct engine {
    const struct engine_ops       *ops;
    struct env                    *env;
    enum engine_state              state;
    struct engine_identity         identity;
    struct engine_metrics          metrics;
    struct engine_history          history;
    struct engine_columns          columns;
    struct raft_log               *raft_log; /* NULL without a directory */
    /* reader.h */
    struct engine_listener         listener;
    struct list                    readers; /* each reader's `follower` */
    struct engine                 *parent;  /* for a reader, the engine it reads; else NULL */
    struct worker_subscriber       follower;
    struct engine_shared_snapshot *shared; /* set by the last engine_reader_use() */
};

/* Immutable. */
struct engine_shared_snapshot {
    struct engine_snapshot *snapshot;
    struct gaps             gaps;
    bool                    is_separate, is_skipped;
};

/* IO_ERROR: the store has stopped. */
status engine_check_running(const struct engine *e) MUST_CHECK;

/* history.c */
void           engine_history_init(struct engine *e);
/* Disables gap surveys, and waits for a running one. */
void MAY_YIELD engine_history_stop(struct engine *e);
void           engine_history_deinit(struct engine *e);
/* Must be called for every operation when it is applied. */
void           engine_note_op(struct engine *e, const struct batch_op *op);
/* Reports that versions were added or removed anywhere in [start, end). */
void           engine_note_span(struct engine *e, slice start, slice end);
void           engine_add_seed(struct engine *e, slice key);
/* Surveys the keys around the seeds for tombstone gaps: synchronously in the memory engine,
 * otherwise in a fiber. Does nothing until the engine has set `may_survey`. */
void           engine_survey(struct engine *e);
/* Like engine_survey(), after SSTables appeared that were not flushed since the engine was
 * opened. */
void           engine_survey_tables(struct engine *e);
/* Returns a timestamp such that the iterator does not need history that is invisible at and above
 * it. 0: it needs all history. */
hlc_ts         engine_iter_after(const struct engine *e, const struct engine_iter_options *o);
/* The gap reader borrows the bounds in the options. */
void           engine_iter_open_gaps(struct engine *e, const struct engine_iter_options *o,
                                     struct gap_reader *r);

/* Returns whether a tombstone at `ts` hides its key from an iterator that returns one version per
 * key. */
static inline bool engine_iter_hides(const struct engine_iter_options *o, hlc_ts ts)
{
    return o->mode == ENGINE_ITER_VISIBLE || ts <= o->newer_than;
}

/* Commits and syncs a batch that clears [start, end). */
status MAY_YIELD engine_commit_clear(struct engine *e, slice start, slice end) MUST_CHECK;

/* erase.c: erase_check() returns the error that must abort an erasure, if any. mem_erase()
 * implements erasure for the memory engine. */
status           erase_check(const struct engine *e) MUST_CHECK;
status MAY_YIELD mem_erase(struct engine *e, const struct erased_span *spans, size_t count,
                           const char **step) MUST_CHECK;

/* Generates the identity of a new store. */
void engine_new_identity(struct engine *e, const struct engine_options *o);

/* Opens the memory engine (mem.c). */
status MAY_YIELD mem_engine_open(struct env *env, const struct engine_options *options,
                                 struct engine **out) MUST_CHECK;

#endif
