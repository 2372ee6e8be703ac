/* lib/storage/lsm/lsm_internal.h: the LSM engine's state, shared by its files.
 *
 * Invariants, checked by lsm_check() after each rotation and flush in tests and in simulation:
 * 1. Sources, from the newest: `memtable`, `waiting` from its front, the current version's tables.
 *    What a reader pins of them never changes.
 * 2. A memtable holds whole groups of the log: those from `sequence_first` below `sequence_end`.
 *    It leaves `waiting` only when the manifest, durably, has its table.
 * 3. A table gets into the manifest after its file and name are durable, and after the log
 *    is durable up to what it holds. */
#ifndef LINERA_STORAGE_LSM_INTERNAL_H
#define LINERA_STORAGE_LSM_INTERNAL_H

#include "env/file.h"
#include "storage/durable.h"
#include "storage/lsm/lsm.h"
#include "storage/lsm/lsm_metrics.h"
#include "storage/lsm/manifest.h"
#include "storage/lsm/memtable.h"
#include "storage/lsm/picker.h"
#include "storage/lsm/table.h"
#include "storage/lsm/table_writer.h"

/* review.c */
/* Where scans that want stretches have got single rows, and how many. No rows: the place is free. */
struct loose_span {
    struct buf start, end;
    uint64_t   rows;
};

enum { LOOSE_SPANS_MAX = 8 };

struct lsm_review {
    bool              is_running, is_wanted;
    uint64_t          next_us; /* not before */
    /* The span in which scans lately stepped over most entries, and how many those were. */
    struct buf        start, end;
    uint64_t          waste;
    /* A span whose garbage stays because of newer sources, and its threshold; 0: there is none. */
    struct buf        blocked_start, blocked_end;
    hlc_ts            blocked_ts;
    struct loose_span loose[LOOSE_SPANS_MAX];
};

/* trim.c */
struct lsm_trim {
    bool             is_running;
    bool             is_wanted; /* tables may have keys that a clear hides */
    struct env_mutex lock;      /* held by a pass: it gives tables of level 0 new numbers */
};

struct lsm {
    struct engine            base;
    struct lsm_metrics       metrics;
    struct lsm_level_metrics level_metrics[LSM_LEVELS];
    struct heap             *heap;
    struct durable          *log;
    const struct keyring    *keyring;      /* the log's; NULL: the store is not encrypted */
    struct keyring          *passing_keys; /* of engine_runs_conceal(); NULL: not needed yet */
    char                    *path;
    size_t                   memtable_size;
    uint64_t                 manifest_size; /* it is rewritten when larger; 0: as manifest.h says */
    struct memtable         *memtable;
    struct list              waiting; /* struct memtable, the newest first */
    size_t                   waiting_count;
    uint64_t                 rotations; /* memtables that ever waited */
    struct version_set       set;
    struct umap              applied;  /* range id -> struct applied; what the set has is older */
    struct manifest         *manifest; /* NULL until it is opened or made */
    struct cache            *cache;
    struct block_codec      *codec;
    struct picker            picker;
    bool                     is_flushing, is_closing;
    bool                     is_installing; /* the oldest waiting memtable may have its table */
    bool                     is_held;       /* an ingestion holds back writes and new compactions */
    struct env_mutex         ingest_lock;
    uint64_t                 flushes; /* memtables that have become tables */
    uint64_t          flush_failures; /* memtables that could not be written, tries counted */
    status            flush_error;    /* of the last flush */
    unsigned          flush_failures_running; /* since one went well */
    bool              compact_fails;          /* the last compaction did */
    struct pick     **picks;                  /* the compactions under way */
    size_t            pick_count, compactions_max;
    uint64_t         *dead; /* numbers of tables whose files are to be deleted */
    size_t            dead_count;
    struct umap       strays; /* a set: numbers of tables whose deletion has failed */
    bool              is_deleting;
    bool              is_resting;          /* level 0 is watched: rest_fiber() */
    uint64_t          quiet_written;       /* bytes written when ... */
    uint64_t          quiet_from_us;       /* ... it was last seen that some had been */
    uint64_t          paced_ns;            /* when the next commit may be, if any is behind */
    uint64_t          compaction_rate;     /* 0: the default */
    uint64_t          compaction_paced_us; /* when the next write of a compaction may be */
    uint64_t          commit_rate;         /* bytes/s, measured by compactions; ... */
    uint64_t          measured_us, measured_written; /* ... the time and the bytes at its end */
    uint64_t          drops; /* edits that took tables away whole: a compaction may have lost its */
    struct env_cond   idle;  /* something in the background has ended, or made room */
    struct cached    *held;  /* what the last get returned lies in it, */
    struct buf        copy;  /* or in this */
    size_t            readers;
    uint64_t          scrub_rate, scrub_interval_us;
    struct fiber     *scrubber;     /* NULL: there is none */
    struct env_mutex  keys_lock;    /* one rotation or copy at a time */
    uint64_t          new_key_from; /* tables and manifests of lower numbers have an old data key */
    bool              is_rekeying;
    struct lsm_review review;
    struct lsm_trim   trim;
    unsigned          reclaims;    /* calls of lsm_reclaim() under way */
    bool              is_churning; /* churn.c flushes */
    struct umap       twins;       /* of a reader: by the number of their table */
};

static inline struct lsm *lsm_of(struct engine *e)
{
    return CONTAINER_OF(e, struct lsm, base);
}

/* The sources of one moment, pinned. */
struct lsm_state {
    struct memtable_view *views; /* the newest first */
    size_t                view_count;
    struct version       *version;
    bool                  is_borrowed; /* a reader's copy: the loan pins it */
};

/* lsm_check.c: assert the invariants above. */
void lsm_check(const struct lsm *l);

/* Close the handle of a table that no version has any longer, and delete its file soon. */
void lsm_delete_table(struct lsm *l, struct version_file *f);

/* Delete the file of a table that no manifest names. After an error it is in l->strays. */
void MAY_YIELD lsm_unlink_table(struct lsm *l, uint64_t number, enum env_lane lane);

void lsm_state_take(struct lsm *l, struct lsm_state *out);
void lsm_state_copy(struct lsm *l, const struct lsm_state *s, struct lsm_state *out);
void lsm_state_release(struct lsm_state *s);

/* The path of a table's file; heap_free() it. */
char            *lsm_table_path(const struct lsm *l, uint64_t number);
/* The open table, opened when it was not. As long as the file is in a pinned version. */
status MAY_YIELD lsm_table_of(struct lsm *l, const struct version_table *vt, struct lsm_table **out)
    MUST_CHECK;
/* Append the edit; an error that is final stops the store. */
status MAY_YIELD lsm_edit(struct lsm *l, const struct manifest_edit *e) MUST_CHECK;
/* The same for an edit that frees room: it may use the ballast. */
status MAY_YIELD lsm_edit_freeing(struct lsm *l, const struct manifest_edit *e) MUST_CHECK;

/* The timestamp of the state's newest version of `key` (with its space) at or below `ts`; 0: none. */
status MAY_YIELD lsm_newest_ts(struct lsm *l, const struct lsm_state *s, slice key, hlc_ts ts,
                               hlc_ts *out) MUST_CHECK;

/* lsm_iter.c */
status           lsm_iter_open(struct engine *e, const struct engine_iter_options *options,
                               struct engine_iter **out) MUST_CHECK;
void             lsm_iter_close(struct engine_iter *it);
bool             lsm_iter_pin(struct engine_iter *it, struct engine_pins *pins);
status MAY_YIELD lsm_iter_take(struct engine_iter *it, const struct stretch_limits *limits,
                               struct engine_pins *pins, struct stretch *out) MUST_CHECK;
status MAY_YIELD lsm_iter_first(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD lsm_iter_last(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD lsm_iter_seek(struct engine_iter *it, slice key) MUST_CHECK;
status MAY_YIELD lsm_iter_seek_before(struct engine_iter *it, slice key) MUST_CHECK;
status MAY_YIELD lsm_iter_next(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD lsm_iter_prev(struct engine_iter *it) MUST_CHECK;

/* state_cursor.c */
/* What of a state is looked for: entries of keys in [start, end), both with their space (empty
 * `end`: no upper end), and with ts_min <= ts <= ts_max. */
struct lsm_interest {
    slice  start, end;
    hlc_ts ts_min, ts_max;
    /* Not wanted: what a newer entry of its source at or below this time covers, and buried
     * tombstones at or below it. 0: nothing is left out for that. */
    hlc_ts after;
};

/* One cursor over all sources of the state, which it does not pin. It shows all that `wanted` asks
 * for, and some other entries as well: what holds nothing wanted is left out, but for its clears.
 * It borrows the keys of `wanted`. */
status MAY_YIELD lsm_state_cursor(struct lsm *l, const struct lsm_state *s,
                                  const struct lsm_interest *wanted, struct lsm_cursor **out)
    MUST_CHECK;

/* The bounds [start, end) of data keys with their space, in *room, which is empty. */
struct lsm_span {
    slice start, end;
};
struct lsm_span lsm_span_of(struct buf *room, enum lsm_space space, slice start, slice end);

/* reader.c */
struct engine   *lsm_reader_new(struct env *worker, struct engine *e);
void             lsm_reader_free(struct engine *reader);
/* lsm_table_of() and lsm_clears_versions() of a reader. */
status MAY_YIELD lsm_twin_of(struct lsm *l, const struct version_table *vt, struct lsm_table **out)
    MUST_CHECK;
bool MAY_YIELD lsm_twin_clears_versions(struct lsm *l, const struct version_table *vt);
/* At the engine: the table is closed. */
void           lsm_forget_twins(struct lsm *l, uint64_t number);
/* Have the reader's engine call `fn` soon. Does not yield. */
typedef void   lsm_scan_note_fn(struct lsm *l, struct lsm_span s, uint64_t first, uint64_t second);
void lsm_note_at_home(struct lsm *l, lsm_scan_note_fn *fn, struct lsm_span s, uint64_t first,
                      uint64_t second);

/* span.c */
status MAY_YIELD lsm_span_size(struct engine *e, slice start, slice end, uint64_t *size) MUST_CHECK;
status MAY_YIELD lsm_span_cuts(struct engine *e, slice start, slice end, struct cutter *c)
    MUST_CHECK;
status MAY_YIELD lsm_span_middle(struct engine *e, slice start, slice end, struct buf *key)
    MUST_CHECK;
status MAY_YIELD lsm_drop_span(struct engine *e, slice start, slice end) MUST_CHECK;
status MAY_YIELD lsm_tables(struct engine *e, engine_table_fn *visit, void *ctx) MUST_CHECK;

/* span_bytes.c */
status MAY_YIELD lsm_span_bytes(struct engine *e, slice start, slice end, hlc_ts threshold,
                                struct engine_span_bytes *out) MUST_CHECK;

/* Remove those tables of `before` that have nothing outside the span and are still in `now`. */
void lsm_remove_inside(const struct version *before, const struct version *now,
                       const struct lsm_span *s, struct manifest_edit *e);
/* Whether `v` has all tables that the edit removes. */
bool lsm_removed_are_there(const struct version *v, const struct manifest_edit *e);

/* hidden.c: remove the tables of the span that lie wholly under a clear of a newer source. */
status MAY_YIELD  lsm_drop_hidden(struct lsm *l, struct lsm_span s) MUST_CHECK;
/* The clears of the memtables that are newer than all tables; a reference, or NULL. */
struct clear_set *lsm_clears_in_memory(const struct lsm *l);

/* trim.c: the disk lacks room. Have tables rewritten without what clears hide, if there is any. */
void lsm_start_trim(struct lsm *l);

/* copy.c */
status MAY_YIELD lsm_copy(struct engine *e, const char *dir) MUST_CHECK;

/* ingest.c */
/* Tables that are to join those of the engine, all at once. */
struct lsm_joining {
    struct lsm        *lsm;
    struct table_meta *tables; /* with keys of their own; of two that overlap the later is newer */
    size_t             table_count, table_capacity;
    struct lsm_clear  *clears; /* what they replace: tables that have nothing else go */
    size_t             clear_count;
};

/* Copies the keys. */
void             lsm_joining_add(struct lsm_joining *j, const struct table_meta *t);
void             lsm_joining_deinit(struct lsm_joining *j); /* not the clears */
/* The contract of engine_ingest(). */
status MAY_YIELD lsm_join(struct lsm_joining *j, uint64_t range_id, uint64_t index) MUST_CHECK;
/* Just behind all keys of the table. */
slice            lsm_meta_end(const struct table_meta *t, struct buf *room);
/* Whether the file of a table that was to join can be deleted: not if the table has joined, or may
 * have joined by an edit that failed. */
bool             lsm_is_stray(const struct lsm *l, uint64_t number, bool is_ingested);
/* runs.c */
status           lsm_runs_open(struct engine *e, struct engine_runs **out) MUST_CHECK;
status           lsm_builder_open(struct engine *e, const struct engine_builder_options *options,
                                  struct engine_builder **out) MUST_CHECK;
/* Wait until nothing holds writes back. */
void MAY_YIELD   lsm_await_writes(struct lsm *l);

/* flush.c */
/* Make the memtable one that waits, if it holds anything, and see to it that it is written. */
void             lsm_rotate(struct lsm *l);
/* Have written to tables soon what keeps the log long, even if that is next to nothing. */
void             lsm_shorten_log(struct lsm *l);
/* Start the flush fiber, unless it runs or nothing waits. */
void             lsm_start_flush(struct lsm *l);
/* Make the memtable one that waits if its table takes less room than the log it keeps. */
void             lsm_relieve(struct lsm *l);
/* Write all that was committed so far to tables. On error, e.g. DISK_FULL, it is tried again in the
 * background. */
status MAY_YIELD lsm_flush(struct lsm *l) MUST_CHECK;

/* churn.c: does something only in the test mode of env/yields.h. */
void           lsm_churn_start(struct lsm *l);
void MAY_YIELD lsm_churn_stop(struct lsm *l);

/* scrub.c */
status         lsm_scrub_start(struct lsm *l) MUST_CHECK;
void MAY_YIELD lsm_scrub_stop(struct lsm *l);

/* compact.c */
/* Start compactions, a fiber each, as far as there is something to do and room for them. */
void             lsm_start_compaction(struct lsm *l);
/* Run the pick in this fiber, beside the others and even if they are as many as allowed, and free
 * it. Only an erasure may go beyond that number. CANCELLED: the fiber was, or an input was dropped. */
status MAY_YIELD lsm_compact(struct lsm *l, struct pick *p) MUST_CHECK;
/* Up to which time a merge of the pick may drop tombstones; 0: it may drop no version at all. Looks
 * at the pick's span, output level and inputs alone. */
hlc_ts MAY_YIELD lsm_garbage_max(struct lsm *l, const struct pick *p);
/* Whether the table, of a pinned version, may have CLEARED entries that are not meta keys. */
bool MAY_YIELD   lsm_clears_versions(struct lsm *l, const struct version_table *t);
/* Sleep, but no longer than the store runs. */
void MAY_YIELD   lsm_pause(struct lsm *l, uint64_t us);

/* review.c */
/* Have the history of the tables looked at, and what is due compacted. */
void lsm_review_soon(struct lsm *l);
/* A read of the present has shown so many entries of the span, and stepped over so many. */
void lsm_note_scan(struct lsm *l, struct lsm_span s, uint64_t shown, uint64_t passed);
/* The same for a scan that has wanted stretches, and has got so many single rows. */
void lsm_note_loose_rows(struct lsm *l, struct lsm_span s, uint64_t shown, uint64_t loose);
void lsm_forget_loose_rows(struct lsm *l);
void MAY_YIELD lsm_seed(struct engine *e);

/* reclaim.c */
/* Whether a caller is freeing room on a full disk. Flushes may then use the ballast. */
bool             lsm_is_freeing(const struct lsm *l);
status MAY_YIELD lsm_reclaim(struct engine *e, slice start, slice end) MUST_CHECK;
/* Bring the sources of the span that have entries at or below `ts` down to its deepest level. */
status MAY_YIELD lsm_settle(struct lsm *l, struct lsm_span s, hlc_ts ts) MUST_CHECK;
/* Rewrite the tables of the span that were written without column blocks, below level 0. */
status MAY_YIELD lsm_transpose(struct lsm *l, struct lsm_span s) MUST_CHECK;

/* rekey.c */
/* At the opening: continue to replace files that have an old key. */
status           lsm_rekey_resume(struct lsm *l) MUST_CHECK;
/* Rewrite the manifest if its number is below `bound` and the disk has room. */
status MAY_YIELD lsm_replace_manifest(struct lsm *l, uint64_t bound) MUST_CHECK;

/* erase.c */
status MAY_YIELD lsm_erase(struct engine *e, const struct erased_span *spans, size_t count,
                           const char **step) MUST_CHECK;

/* pace.c */
/* Wait as long as a commit of `size` bytes has to, for the background to keep up. A full disk, or a
 * compaction that fails, is not waited for: without tables the log is what bounds memory, and on a
 * full disk it refuses what frees nothing. */
void MAY_YIELD lsm_back_pressure(struct lsm *l, size_t size);
/* What is written from now on ends the rest. */
void           lsm_note_writes(struct lsm *l);
/* More than next to nothing was written since. */
bool           lsm_has_written(const struct lsm *l);
/* Next to nothing was written for a while. */
bool           lsm_is_at_rest(const struct lsm *l);
/* Wait until a compaction may write `size` bytes. */
void MAY_YIELD lsm_pace_compaction(struct lsm *l, enum pick_reason reason, size_t size);

/* What a table may take of a disk that is nearly full. */
enum table_use {
    TABLE_ADDS_DATA,  /* free room, while the ballast has its size */
    TABLE_MOVES_DATA, /* free room */
    TABLE_FREES_LOG,  /* the ballast too, unless a trim runs */
    TABLE_FREES_ROOM, /* the ballast too */
};

/* A table's file being written from a job's output. */
struct table_file {
    struct lsm      *lsm;
    uint64_t         number;
    struct file_seal key;    /* of an encrypted store */
    struct cipher   *cipher; /* the same */
    char            *path;
    struct env_file *file;
    uint64_t         offset;
    enum table_use   use;
};

/* A table that may take the ballast is written between durable_begin_ballast_use() and its end. */
status MAY_YIELD table_file_open(struct lsm *l, enum table_use use, struct table_file *f)
    MUST_CHECK;
/* Before anything is written: encrypt with the passing keys instead. */
status               table_file_conceal(struct table_file *f) MUST_CHECK;
/* As in struct table_options, for a table that is begun now. */
uint32_t             lsm_column_rows_least(const struct lsm *l);
/* How the table in it is to be written; good until the file is finished or abandoned. */
struct table_options table_file_options(const struct table_file *f);
/* Write what is in *bytes, and empty it. */
status MAY_YIELD     table_file_write(struct table_file *f, struct buf *bytes) MUST_CHECK;
/* Make content durable; the name is with lsm_sync_dir(). */
status MAY_YIELD     table_file_finish(struct table_file *f) MUST_CHECK;
/* The same without a sync, which the file still needs before a manifest names it. */
void                 table_file_close(struct table_file *f);
/* Give up: delete the file. Accepts one that was never opened. */
void                 table_file_abandon(struct table_file *f);

/* What the manifest keeps of a finished table, borrowing from `p`. */
struct table_meta lsm_meta_of(const struct table_file *f, uint32_t level,
                              const struct table_properties *p);

#endif
