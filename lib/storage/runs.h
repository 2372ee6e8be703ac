/* lib/storage/runs.h: the writes of a transaction that are too many for memory.
 *
 * They lie in sorted runs: tables beside the engine's own that only their maker reads. An entry has
 * a *revision*, a number that the maker gives and that never falls from run to run; of a key the
 * entry with the greatest one is the newest, and of equal ones that of the later run. The time of
 * the commit is known last, so ingestion gives one timestamp to all.
 *
 * Only engines with tables have runs. The engine's thread opens, writes, settles and ingests them. A
 * maker on a worker (env/worker.h) reads and closes them on its own thread, but never during one of
 * those calls. An iterator stays on the thread that opened it. After a crash nothing is left of runs
 * that were not ingested. */
#ifndef LINERA_STORAGE_RUNS_H
#define LINERA_STORAGE_RUNS_H

#include "storage/engine.h"

struct engine_runs;
struct engine_runs_iter;

struct engine_run_entry {
    slice    key;
    uint64_t revision; /* neither 0 nor UINT64_MAX */
    bool     tombstone;
    bool     begins_table; /* keys from here on go to another table than those before */
    slice    value;
};

/* No runs yet. FEATURE_NOT_SUPPORTED: the engine has no tables. On success *out belongs to the
 * caller, who closes it before the engine. */
status engine_runs_open(struct engine *e, struct engine_runs **out) MUST_CHECK;
/* Deletes what was not ingested. No iterator may be open. Accepts NULL. */
void   engine_runs_close(struct engine_runs *r);

/* Gives the next entry of a run, in order of key, the revisions of one key from the newest to the
 * oldest; false after the last. Called on another thread, while engine_runs_write() waits. What
 * *out points to lives until the next call. */
typedef bool engine_run_fn(void *ctx, struct engine_run_entry *out);

/* Before the first run: encrypt the files with a key that only this process has. Such runs can be
 * read, but not settled or ingested. */
void engine_runs_conceal(struct engine_runs *r);

/* Write one more run. DISK_FULL, IO_ERROR: nothing was added. */
status MAY_YIELD engine_runs_write(struct engine_runs *r, engine_run_fn *next, void *ctx)
    MUST_CHECK;

/* The newest entry of `key` at or below `revision`. *out points into memory that is valid until the
 * next call, or until the caller yields. */
status MAY_YIELD engine_runs_get(struct engine_runs *r, slice key, uint64_t revision, bool *found,
                                 struct engine_run_entry *out) MUST_CHECK;

/* All entries with keys in [start, end) (borrowed; an empty `end`: no upper end) of the runs there
 * are now, in the order in which they were written; of equal keys and revisions the latest. */
status MAY_YIELD engine_runs_iter_open(struct engine_runs *r, slice start, slice end,
                                       struct engine_runs_iter **out) MUST_CHECK;
void             engine_runs_iter_close(struct engine_runs_iter *it); /* Accepts NULL. */
/* To the first entry whose key is at or above `key`, to the last one whose key is below, to the
 * next one. NULL: there is none, which next() must not be asked after. What comes lives until the
 * next move. */
status MAY_YIELD engine_runs_seek(struct engine_runs_iter *it, slice key,
                                  const struct engine_run_entry **out) MUST_CHECK;
status MAY_YIELD engine_runs_seek_before(struct engine_runs_iter *it, slice key,
                                         const struct engine_run_entry **out) MUST_CHECK;
status MAY_YIELD engine_runs_next(struct engine_runs_iter *it, const struct engine_run_entry **out)
    MUST_CHECK;

/* ---- ingestion ---- */

/* What of the entries counts. */
struct engine_runs_filter {
    void *ctx;
    bool (*counts)(void *ctx, slice key, uint64_t revision);
    /* Whether all with keys in [least, greatest] and revisions in [from, to] do. */
    bool (*all_count)(void *ctx, slice least, slice greatest, uint64_t from, uint64_t to);
};

/* Leave one entry of each key, the newest that counts, and have all of it on the disk: what can be
 * done before the commit. Afterwards only engine_runs_span(), engine_runs_ingest() and
 * engine_runs_close(). */
status MAY_YIELD engine_runs_settle(struct engine_runs *r, const struct engine_runs_filter *f)
    MUST_CHECK;

/* The keys of one table after the other, in order: start with *position = 0; false at the end.
 * [*least, *greatest], borrowed from the runs. */
bool engine_runs_span(const struct engine_runs *r, size_t *position, slice *least, slice *greatest);

/* Take the versions of all keys in the spans away, sorted and apart (an empty end: no upper end),
 * and make the runs part of the engine, with the timestamp `ts`: in one step, durably, without
 * passing the log. Otherwise as engine_ingest(), with its errors. */
struct engine_runs_clear {
    slice start, end;
};
status MAY_YIELD engine_runs_ingest(struct engine_runs *r, const struct engine_runs_clear *clears,
                                    size_t clear_count, hlc_ts ts) MUST_CHECK;

#endif
