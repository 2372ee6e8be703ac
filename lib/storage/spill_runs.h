/* lib/storage/spill_runs.h: spills the writes of a transaction that is larger than memory to sorted
 * runs on disk, and ingests them at commit.
 *
 * The runs are private SSTables in the store's directory, which only their owner reads. Each entry
 * has a *revision*, a number that the owner assigns and that never decreases from one run to the
 * next. A key's newest entry is the one with the highest revision; in a tie the later run wins. The
 * commit timestamp is known last, so ingestion assigns it to all entries.
 *
 * Only the LSM engine supports runs. They are opened, written, finalized and ingested on the
 * engine's thread. An owner on a worker (env/worker.h) reads and closes them on its own thread, but
 * never during one of those calls. An iterator stays on the thread that opened it. A crash discards
 * all runs that were not ingested. */
#ifndef LINERA_STORAGE_SPILL_RUNS_H
#define LINERA_STORAGE_SPILL_RUNS_H

#include "storage/engine.h"

struct engine_runs;
struct engine_runs_iter;
struct engine_run_writer;

struct engine_run_entry {
    slice    key;
    uint64_t revision; /* neither 0 nor UINT64_MAX */
    bool     tombstone;
    bool     begins_table; /* start a new SSTable at this key */
    slice    value;
};

/* Opens an empty set of runs. FEATURE_NOT_SUPPORTED: the engine has no SSTables. On success the
 * caller owns *out, and must close it before the engine. */
status engine_runs_open(struct engine *e, struct engine_runs **out) MUST_CHECK;
/* Deletes the files that were not ingested. No iterator may be open. Accepts NULL. */
void   engine_runs_close(struct engine_runs *r);

/* Produces the next entry of a run, in key order, and the revisions of a key from newest to oldest.
 * Returns false at the end. It is called on another thread while engine_runs_write() waits. The
 * data of *out must stay valid until the next call. */
typedef bool engine_run_fn(void *ctx, struct engine_run_entry *out);

/* Encrypts the files with an ephemeral key that only this process has. Call it before writing the
 * first run. Such runs can be read, but not finalized or ingested. */
void engine_runs_use_ephemeral_key(struct engine_runs *r);

/* Writes one more run. DISK_FULL, IO_ERROR: nothing was added. */
status MAY_YIELD engine_runs_write(struct engine_runs *r, engine_run_fn *next, void *ctx)
    MUST_CHECK;

/* The same in several calls, each of which continues the run. The call with `is_last` adds the run.
 * After it or after an error, only close the writer. Closing discards an unfinished run. */
struct engine_run_writer *engine_run_writer_open(struct engine_runs *r);
status MAY_YIELD engine_run_writer_add(struct engine_run_writer *w, engine_run_fn *next, void *ctx,
                                       bool is_last) MUST_CHECK;
void MAY_YIELD   engine_run_writer_close(struct engine_run_writer *w);

/* Whether the bounds of a table overlap [start, end). An empty `end` means no upper bound. */
bool engine_runs_overlap(const struct engine_runs *r, slice start, slice end);

/* Reads the newest entry of `key` at or below `revision`. *out is valid until the next call, or
 * until the caller yields. */
status MAY_YIELD engine_runs_get(struct engine_runs *r, slice key, uint64_t revision, bool *found,
                                 struct engine_run_entry *out) MUST_CHECK;

/* Opens an iterator over all entries of the current runs with keys in [start, end). The bounds are
 * borrowed, and an empty `end` means no upper bound. Entries are ordered as within a run. Of
 * entries with equal key and revision, only the latest is returned. */
status MAY_YIELD engine_runs_iter_open(struct engine_runs *r, slice start, slice end,
                                       struct engine_runs_iter **out) MUST_CHECK;
void             engine_runs_iter_close(struct engine_runs_iter *it); /* Accepts NULL. */
/* These move to the first entry whose key is at or above `key`, to the last whose key is below it,
 * and to the next entry. *out is NULL if there is none, and next must not be called then. The entry
 * is valid until the next move. */
status MAY_YIELD engine_runs_seek(struct engine_runs_iter *it, slice key,
                                  const struct engine_run_entry **out) MUST_CHECK;
status MAY_YIELD engine_runs_seek_before(struct engine_runs_iter *it, slice key,
                                         const struct engine_run_entry **out) MUST_CHECK;
status MAY_YIELD engine_runs_next(struct engine_runs_iter *it, const struct engine_run_entry **out)
    MUST_CHECK;

/* ---- the commit ---- */

/* Selects the entries to commit. */
struct engine_runs_filter {
    void *ctx;
    bool (*counts)(void *ctx, slice key, uint64_t revision);
    /* Returns whether all entries with keys in [least, greatest] and revisions in [from, to] are
     * selected. */
    bool (*all_count)(void *ctx, slice least, slice greatest, uint64_t from, uint64_t to);
};

/* engine_runs_export() passes the newest selected entry of each key to `fn`, as consecutive pieces
 * of a sorted file (sorted_file.h). An error of `fn` ends the call. Only on the engine's
 * thread. */
typedef status MAY_YIELD engine_export_fn(void *ctx, slice items);
status MAY_YIELD engine_runs_export(struct engine_runs *r, const struct engine_runs_filter *f,
                                    engine_export_fn *fn, void *ctx) MUST_CHECK;

/* Does all the work that can precede the commit: keeps only the newest selected entry of each key,
 * and syncs the files. Afterwards only engine_runs_span(), engine_runs_ingest() and
 * engine_runs_close() may be called. */
status MAY_YIELD engine_runs_finalize(struct engine_runs *r, const struct engine_runs_filter *f)
    MUST_CHECK;

/* Iterates in order over the key bounds [*least, *greatest] of each SSTable, which are borrowed
 * from the runs. Start with *position = 0. Returns false at the end. */
bool engine_runs_span(const struct engine_runs *r, size_t *position, slice *least, slice *greatest);

/* engine_runs_ingest() deletes all versions in these spans and adds the runs to the engine at the
 * timestamp `ts`: atomically, durably, and bypassing the log. The spans must be sorted and
 * disjoint, and an empty `end` means no upper bound. Otherwise it behaves like engine_ingest(),
 * with the same errors. */
struct engine_runs_clear {
    slice start, end;
};
status MAY_YIELD engine_runs_ingest(struct engine_runs *r, const struct engine_runs_clear *clears,
                                    size_t clear_count, hlc_ts ts) MUST_CHECK;

#endif
