/* lib/storage/lsm/lsm_internal.h: the state of the LSM engine, and the functions that its files
 * share.
 *
 * Invariants, checked by lsm_check() after each memtable rotation and flush in tests and in
 * simulation:
 * 1. The sources, from newest to oldest, are: the active `memtable`, the immutable memtables in
 *    `waiting` from its front, and the tables of the current version. What a reader has pinned
 *    never changes.
 * 2. A memtable holds whole commit groups: the log records [sequence_first, sequence_end). It
 *    leaves `waiting` only when its table is durable in the manifest.
 * 3. A table enters the manifest only after its file, its directory entry and the log records that
 *    it contains are durable. */
#ifndef LINERA_STORAGE_LSM_INTERNAL_H
#define LINERA_STORAGE_LSM_INTERNAL_H

#include "env/file.h"
#include "storage/wal/durable.h"
#include "storage/lsm/lsm.h"
#include "storage/lsm/lsm_metrics.h"
#include "storage/lsm/manifest.h"
#include "storage/lsm/memtable.h"
#include "storage/lsm/compaction/picker.h"
#include "storage/lsm/sstable/table.h"
#include "storage/lsm/sstable/table_writer.h"

/* history_review.c */
/* A span in which scans that requested block slices got single rows, and how many. The slot is free
 * if `rows` is 0. */
struct row_scan_span {
    struct buf start, end;
    uint64_t   rows, wide_rows; /* the latter are those that row groups would serve */
};

enum { ROW_SCANS_MAX = 8 };

struct lsm_review {
    bool                 is_running, is_wanted;
    uint64_t             next_us; /* earliest time of the next review */
    /* The span in which recent scans skipped the most entries, and their number. */
    struct buf           start, end;
    uint64_t             waste;
    /* A span whose garbage cannot be dropped because of newer sources, and its GC threshold; 0 if
     * there is none. */
    struct buf           blocked_start, blocked_end;
    hlc_ts               blocked_ts;
    struct row_scan_span row_scans[ROW_SCANS_MAX];
};

/* trim.c */
struct lsm_trim {
    bool             is_running;
    bool             is_wanted; /* tables may have keys under a range tombstone */
    struct env_mutex lock;      /* held during a pass, which renumbers tables of level 0 */
};

struct lsm {
    struct engine            base;
    struct lsm_metrics       metrics;
    struct lsm_level_metrics level_metrics[LSM_LEVELS];
    struct heap             *heap;
    struct durable          *log;
    const struct keyring    *keyring; /* owned by the log; NULL: the store is not encrypted */
    struct keyring  *ephemeral_keys; /* for engine_runs_use_ephemeral_key(); created on first use */
    char            *path;
    size_t           memtable_size;
    uint64_t         manifest_size; /* rewrite threshold; 0: the default of manifest.h */
    struct memtable *memtable;
    struct list      waiting; /* immutable memtables, newest first */
    size_t           waiting_count;
    uint64_t         rotations; /* memtables made immutable so far */
    struct version_set  set;
    struct umap         applied; /* range id -> struct applied; newer than the copy in `set` */
    bool                has_unsynced_index; /* in `applied` */
    struct manifest    *manifest;           /* NULL until it is opened or created */
    struct cache       *cache;
    struct file_cache   files;
    struct block_codec *codec;
    struct picker       picker;
    bool                is_flushing, is_closing;
    bool                is_installing;    /* the oldest waiting memtable's table may be installed */
    bool                is_write_blocked; /* an ingestion blocks writes and new compactions */
    struct env_mutex    ingest_lock;
    uint64_t            flushes;                /* completed flushes */
    uint64_t            flush_failures;         /* failed flush attempts */
    status              flush_error;            /* of the last flush */
    unsigned            flush_failures_running; /* failures since the last success */
    bool                compact_fails;          /* the last compaction failed */
    struct pick       **picks;                  /* the running compactions */
    size_t              pick_count, compactions_max;
    uint64_t           *dead; /* numbers of obsolete tables to delete */
    size_t              dead_count;
    struct umap         orphans; /* a set: numbers of tables whose deletion has failed */
    bool                is_deleting;
    bool                is_watching_idle; /* idle_fiber() is watching level 0 */
    uint64_t            quiet_written;    /* bytes written as of quiet_from_us */
    uint64_t            quiet_from_us;    /* when writes were last observed */
    uint64_t            paced_ns;         /* earliest time of the next commit during a slowdown */
    uint64_t            compaction_rate;  /* 0: the default */
    uint64_t            compaction_paced_us;       /* earliest time of the next compaction write */
    uint64_t            commit_rate;               /* bytes/s, measured by compactions */
    uint64_t        measured_us, measured_written; /* time and byte count of the last measurement */
    uint64_t        drops;  /* edits that dropped whole tables, perhaps compaction inputs */
    struct env_cond idle;   /* background work has finished or freed space */
    struct cached  *pinned; /* holds the result of the last get, ... */
    struct buf      copy;   /* ... or this does */
    size_t          readers;
    uint64_t        scrub_rate, scrub_interval_us;
    struct fiber   *scrubber;       /* NULL: there is none */
    struct env_mutex  keys_lock;    /* serializes key rotations and copies */
    uint64_t          new_key_from; /* tables and manifests below this have an old data key */
    bool              is_rekeying;
    struct lsm_review review;
    struct lsm_trim   trim;
    unsigned          reclaims;        /* running calls of lsm_reclaim() */
    bool              is_churning;     /* yield_stress.c is flushing */
    uint64_t          damage_resolved; /* the part of the damage metrics that no longer applies */
    uint64_t    damage_changes; /* counts verifications, and tables whose lost keys were replaced */
    struct umap table_clones;   /* in a reader: by table number */
};

static inline struct lsm *lsm_of(struct engine *e)
{
    return CONTAINER_OF(e, struct lsm, base);
}

/* The pinned sources at one instant, like RocksDB's SuperVersion. */
struct lsm_state {
    struct memtable_view *views; /* the newest first */
    size_t                view_count;
    struct version       *version;
    bool                  is_borrowed; /* a reader's copy, which the shared snapshot pins */
};

/* How many views of a state that was just taken count towards a size. A flush installs its table
 * before it releases the memtable, so for a moment both have the same entries. */
static inline size_t lsm_unflushed_views(const struct lsm *l, const struct lsm_state *s)
{
    const struct memtable *oldest = s->views[s->view_count - 1].memtable;

    return s->view_count - (l->is_installing && oldest->sequence_end <= l->set.log_sequence);
}

/* lsm_check.c: assert the invariants above. */
void lsm_check(const struct lsm *l);

/* Closes an obsolete table, which no version references, and schedules the deletion of its file. */
void lsm_delete_table(struct lsm *l, struct version_file *f);

/* Deletes the file of a table that no manifest references. On failure, adds it to l->orphans. */
void MAY_YIELD lsm_unlink_table(struct lsm *l, uint64_t number, enum env_pool pool);

void lsm_state_take(struct lsm *l, struct lsm_state *out);
void lsm_state_copy(struct lsm *l, const struct lsm_state *s, struct lsm_state *out);
void lsm_state_release(struct lsm_state *s);

/* The path of a table's file; heap_free() it. */
char            *lsm_table_path(const struct lsm *l, uint64_t number);
/* Returns the open table, opening it on first use. It is valid while the file is in a pinned
 * version. */
status MAY_YIELD lsm_table_of(struct lsm *l, const struct version_table *vt, struct lsm_table **out)
    MUST_CHECK;
/* Appends the edit to the manifest. A fatal error stops the store. */
status MAY_YIELD lsm_edit(struct lsm *l, const struct manifest_edit *e) MUST_CHECK;
/* Like lsm_edit(), for an edit that frees disk space. It may use the ballast. */
status MAY_YIELD lsm_edit_freeing(struct lsm *l, const struct manifest_edit *e) MUST_CHECK;

/* Gets the timestamp of the newest version of the internal key `key` at or below `ts`; 0 if there
 * is none. */
status MAY_YIELD lsm_newest_ts(struct lsm *l, const struct lsm_state *s, slice key, hlc_ts ts,
                               hlc_ts *out) MUST_CHECK;

/* lsm_iter.c */
status           lsm_iter_open(struct engine *e, const struct engine_iter_options *options,
                               struct engine_iter **out) MUST_CHECK;
void             lsm_iter_close(struct engine_iter *it);
bool             lsm_iter_pin(struct engine_iter *it, struct engine_pins *pins);
status MAY_YIELD lsm_iter_take(struct engine_iter *it, const struct block_slice_limits *limits,
                               struct engine_pins *pins, struct block_slice *out) MUST_CHECK;
status MAY_YIELD lsm_iter_first(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD lsm_iter_last(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD lsm_iter_seek(struct engine_iter *it, slice key) MUST_CHECK;
status MAY_YIELD lsm_iter_next(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD lsm_iter_prev(struct engine_iter *it) MUST_CHECK;

/* state_cursor.c */
/* The entries that a cursor must return: those with internal keys in [start, end) and with ts_min
 * <= ts <= ts_max. An empty `end` means no upper bound. */
struct lsm_read_bounds {
    slice  start, end;
    hlc_ts ts_min, ts_max;
    /* The cursor may skip buried tombstones at or below this timestamp, and entries that are
     * shadowed in their own source by an entry at or below it. 0 skips neither. */
    hlc_ts after;
};

/* Opens a merging cursor over all sources of the state, without pinning the state. It returns all
 * entries that `wanted` selects, and possibly others. Of a source without selected entries only the
 * range tombstones are used. The cursor borrows the keys of `wanted`. */
status MAY_YIELD lsm_state_cursor(struct lsm *l, const struct lsm_state *s,
                                  const struct lsm_read_bounds *wanted, struct lsm_cursor **out)
    MUST_CHECK;

/* A span of internal keys. lsm_span_of() builds one from user keys in the empty *scratch. */
struct lsm_span {
    slice start, end;
};
struct lsm_span lsm_span_of(struct buf *scratch, enum lsm_space space, slice start, slice end);

/* reader.c */
struct engine   *lsm_reader_new(struct env *worker, struct engine *e);
void             lsm_reader_free(struct engine *reader);
/* The variants of lsm_table_of() and lsm_clears_versions() for a reader. */
status MAY_YIELD lsm_table_clone_of(struct lsm *l, const struct version_table *vt,
                                    struct lsm_table **out) MUST_CHECK;
bool MAY_YIELD   lsm_clone_clears_versions(struct lsm *l, const struct version_table *vt);
/* Called on the parent engine when it closes a table. */
void             lsm_forget_table_clones(struct lsm *l, uint64_t number);
/* lsm_report_to_parent() makes the reader's parent engine call `fn` asynchronously. It does not
 * yield. */
typedef void lsm_scan_note_fn(struct lsm *l, struct lsm_span s, uint64_t first, uint64_t second);
void lsm_report_to_parent(struct lsm *l, lsm_scan_note_fn *fn, struct lsm_span s, uint64_t first,
                          uint64_t second);

/* span.c */
status MAY_YIELD lsm_span_size(struct engine *e, slice start, slice end, uint64_t *size) MUST_CHECK;
status MAY_YIELD lsm_span_cuts(struct engine *e, slice start, slice end, struct cutter *c)
    MUST_CHECK;
status MAY_YIELD lsm_span_middle(struct engine *e, slice start, slice end, struct buf *key)
    MUST_CHECK;
status MAY_YIELD lsm_drop_span(struct engine *e, slice start, slice end) MUST_CHECK;
status MAY_YIELD lsm_tables(struct engine *e, engine_table_fn *visit, void *ctx) MUST_CHECK;

/* Whether a table of a pinned version has an entry or a range tombstone within the bounds of `other`,
 * or cannot be read. If not, the order of the two does not matter, even if their bounds overlap. */
bool MAY_YIELD lsm_table_touches(struct lsm *l, const struct version_table *vt,
                                 const struct table_meta *other);

/* span_bytes.c */
status MAY_YIELD lsm_span_bytes(struct engine *e, slice start, slice end, hlc_ts threshold,
                                struct engine_span_bytes *out) MUST_CHECK;

/* Adds to the edit the removal of those tables of `before` that lie entirely within the span and
 * are still in `now`. */
void lsm_remove_inside(const struct version *before, const struct version *now,
                       const struct lsm_span *s, struct manifest_edit *e);
/* Returns whether `v` has all tables that the edit removes. */
bool lsm_removed_are_there(const struct version *v, const struct manifest_edit *e);

/* delete_only.c: removes the tables in the span that a range tombstone of a newer source covers
 * completely. */
status MAY_YIELD  lsm_drop_hidden(struct lsm *l, struct lsm_span s) MUST_CHECK;
/* Returns a reference to the range tombstones of the memtables that are newer than all tables, or
 * NULL. */
struct clear_set *lsm_clears_in_memory(const struct lsm *l);
/* The same for the memtables that are newer than the one whose link is `stop`; NULL: for all. */
struct clear_set *lsm_clears_since(const struct lsm *l, const struct list *stop);

/* trim.c: called when disk space is low. Starts rewriting tables without the keys that range
 * tombstones cover, if there are any. */
void lsm_start_trim(struct lsm *l);

/* copy.c */
status MAY_YIELD lsm_copy(struct engine *e, const char *dir) MUST_CHECK;

/* ingest.c */
/* Tables to be ingested atomically. */
struct lsm_ingestion {
    struct lsm        *lsm;
    struct table_meta *tables; /* own their keys; where two overlap, the later is newer */
    size_t             table_count, table_capacity;
    struct lsm_clear  *clears; /* replaced spans; tables entirely within them are removed */
    size_t             clear_count;
    const struct umap *passable; /* for a single table, as in picker_ingest_level() */
};

/* Copies the keys. */
void             lsm_ingestion_add(struct lsm_ingestion *j, const struct table_meta *t);
void             lsm_ingestion_deinit(struct lsm_ingestion *j); /* does not free `clears` */
/* Has the contract of engine_ingest(). */
status MAY_YIELD lsm_ingest_tables(struct lsm_ingestion *j, uint64_t range_id, uint64_t index)
    MUST_CHECK;
/* Returns the exclusive upper bound of the table's keys. */
slice          lsm_meta_end(const struct table_meta *t, struct buf *scratch);
/* Returns whether the file of a table built for ingestion can be deleted. It cannot if the table
 * was ingested, or if a failed edit may have ingested it. */
bool           lsm_is_orphan(const struct lsm *l, uint64_t number, bool is_ingested);
/* spill_runs.c */
status         lsm_runs_open(struct engine *e, struct engine_runs **out) MUST_CHECK;
status         lsm_builder_open(struct engine *e, const struct engine_builder_options *options,
                                struct engine_builder **out) MUST_CHECK;
/* Waits until no ingestion blocks writes. */
void MAY_YIELD lsm_await_writes(struct lsm *l);

/* flush.c */
/* Makes the active memtable immutable and schedules its flush, unless it is empty. */
void             lsm_rotate(struct lsm *l);
/* Schedules a flush of the data that keeps the log long, however little that is. */
void             lsm_shorten_log(struct lsm *l);
/* Starts the flush fiber, unless it is running or has nothing to flush. */
void             lsm_start_flush(struct lsm *l);
/* Rotates the memtable if its table would be smaller than the log that it retains. */
void             lsm_on_disk_full(struct lsm *l);
/* Flushes all earlier commits to tables. After an error, such as DISK_FULL, the flush is retried in
 * the background. */
status MAY_YIELD lsm_flush(struct lsm *l) MUST_CHECK;

/* yield_stress.c: active only in the test mode of env/forced_yields.h. */
void           lsm_churn_start(struct lsm *l);
void MAY_YIELD lsm_churn_stop(struct lsm *l);

/* scrub.c */
status         lsm_scrub_start(struct lsm *l) MUST_CHECK;
void MAY_YIELD lsm_scrub_stop(struct lsm *l);

/* damage.c */
status MAY_YIELD lsm_review_damage(struct engine *e, struct arena *a, struct damage_report *out)
    MUST_CHECK;
/* Returns engine_stats.damage. */
uint64_t lsm_damage_count(const struct lsm *l);
/* Reports that a compaction has failed with CORRUPT. `began` is lsm.damage_changes at its start. */
void     lsm_suspect_inputs(struct lsm *l, const struct pick *p, uint64_t began);
/* Lets a compaction's scan skip the table's damaged blocks, if their keys have been replaced. */
void     lsm_skip_replaced_blocks(const struct version_file *f, struct lsm_table_scan *scan);
void     lsm_forget_damage(struct version_file *f);

/* compact.c */
/* Starts compactions, one fiber each, while there is work and the concurrency limit allows. */
void             lsm_start_compaction(struct lsm *l);
/* Runs the pick in this fiber, regardless of the concurrency limit, and frees it. Only an erasure
 * may exceed that limit. CANCELLED: the fiber was cancelled, or an input was dropped. */
status MAY_YIELD lsm_compact(struct lsm *l, struct pick *p) MUST_CHECK;
/* Returns the highest timestamp at which the compaction may drop tombstones; 0 means that it may
 * drop no version at all. Uses only the pick's span, output level and inputs. */
hlc_ts MAY_YIELD lsm_garbage_max(struct lsm *l, const struct pick *p);
/* Returns whether the table, of a pinned version, may have CLEARED entries for versioned keys. */
bool MAY_YIELD   lsm_clears_versions(struct lsm *l, const struct version_table *t);
/* Sleeps, but wakes up early if the store stops running. */
void MAY_YIELD   lsm_pause(struct lsm *l, uint64_t us);

/* history_review.c */
/* Schedules a history review, which triggers the compactions that are due. */
void lsm_review_soon(struct lsm *l);
/* Reports that a scan at the current time returned `shown` entries of the span and skipped
 * `passed`. */
void lsm_note_scan(struct lsm *l, struct lsm_span s, uint64_t shown, uint64_t passed);
/* Reports that a scan that requested block slices got single rows that a rewrite might put into
 * column blocks, or `wide_rows` of them into row groups. */
void lsm_note_single_rows(struct lsm *l, struct lsm_span s, uint64_t rows, uint64_t wide_rows);
void lsm_forget_row_scans(struct lsm *l);
void MAY_YIELD lsm_seed(struct engine *e);

/* reclaim.c */
/* Returns whether a caller is freeing space on a full disk. Flushes may then use the ballast. */
bool             lsm_is_freeing(const struct lsm *l);
status MAY_YIELD lsm_reclaim(struct engine *e, slice start, slice end) MUST_CHECK;
/* Compacts the span's sources that have entries at or below `ts` into its deepest level, like
 * RocksDB's CompactRange(). */
status MAY_YIELD lsm_compact_span(struct lsm *l, struct lsm_span s, hlc_ts ts) MUST_CHECK;
/* Rewrites the span's tables below level 0 that were written without column blocks, and with
 * `makes_groups` also those that have wide rows outside row groups. */
status MAY_YIELD lsm_convert_to_columns(struct lsm *l, struct lsm_span s, bool makes_groups)
    MUST_CHECK;

/* rekey.c */
/* At startup, resumes replacing the files that have an old key. */
status           lsm_rekey_resume(struct lsm *l) MUST_CHECK;
/* Rewrites the manifest if its number is below `bound` and the disk has space. */
status MAY_YIELD lsm_replace_manifest(struct lsm *l, uint64_t bound) MUST_CHECK;

/* erase.c */
status MAY_YIELD lsm_erase(struct engine *e, const struct erased_span *spans, size_t count,
                           const char **step) MUST_CHECK;

/* pace.c */
/* Delays a commit of `size` bytes so that flushes and compactions can keep up (a write stall). It
 * does not wait for a full disk or for failing compactions. When no table can be written, the log
 * bounds memory use: on a full disk it refuses batches that free no space. */
void MAY_YIELD lsm_back_pressure(struct lsm *l, size_t size);
/* Sets the baseline: further writes end the idle state. */
void           lsm_note_writes(struct lsm *l);
/* Returns whether a significant amount was written since lsm_note_writes(). */
bool           lsm_has_written(const struct lsm *l);
/* Returns whether almost nothing was written for a while. */
bool           lsm_is_idle(const struct lsm *l);
/* Waits until the rate limit lets a compaction write `size` bytes. */
void MAY_YIELD lsm_pace_compaction(struct lsm *l, enum pick_reason reason, size_t size);

/* Which space a new table may use on a nearly full disk. */
enum table_use {
    TABLE_ADDS_DATA,   /* free space, and only while the ballast is complete */
    TABLE_MOVES_DATA,  /* free space */
    TABLE_FREES_LOG,   /* the ballast too, unless a trim runs */
    TABLE_FREES_SPACE, /* the ballast too */
};

/* A table file that is being written. */
struct table_file {
    struct lsm      *lsm;
    uint64_t         number;
    struct file_seal key;    /* if the store is encrypted */
    struct cipher   *cipher; /* likewise */
    char            *path;
    struct env_file *file;
    uint64_t         offset;
    enum table_use   use;
    /* Output that is being written while the next is built. If the node may be destroyed first, the
     * owner's heap_foreign frees it. */
    struct buf       behind;      /* from malloc */
    struct fiber    *write_fiber; /* NULL: none is left to join */
    status           write_status;
};

/* A table that may use the ballast must be written between durable_begin_ballast_use() and
 * durable_end_ballast_use(). */
status MAY_YIELD table_file_open(struct lsm *l, enum table_use use, struct table_file *f)
    MUST_CHECK;
/* Switches the file to the ephemeral keyring. Call it before writing. */
status               table_file_use_ephemeral_key(struct table_file *f) MUST_CHECK;
/* Returns table_options.column_rows_least for a new table. */
uint32_t             lsm_column_rows_least(const struct lsm *l);
/* Returns the writer options for the file. They are valid until the file is finished or
 * abandoned. */
struct table_options table_file_options(const struct table_file *f);
/* Writes and empties *bytes. */
status MAY_YIELD     table_file_write(struct table_file *f, struct buf *bytes) MUST_CHECK;
/* The same in the background. The next write reports its error, and the last one must be a
 * table_file_write(). Until then, *f must not move, and table_file_abandon() may yield. */
status MAY_YIELD     table_file_write_behind(struct table_file *f, struct buf *bytes) MUST_CHECK;
/* Syncs and closes the file. The caller must still sync the directory. */
status MAY_YIELD     table_file_finish(struct table_file *f) MUST_CHECK;
/* Closes the file without a sync. It must be synced before a manifest references it. */
void                 table_file_close(struct table_file *f);
/* Deletes the file. Accepts one that was never opened. */
void                 table_file_abandon(struct table_file *f);

/* Returns the manifest metadata of a finished table. It borrows from `p`. */
struct table_meta lsm_meta_of(const struct table_file *f, uint32_t level,
                              const struct table_properties *p);

#endif
