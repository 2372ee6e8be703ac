/* lib/storage/engine.h: the storage engine interface: an ordered, multi-version key-value store
 * with atomic batches, snapshots and iterators. It plays the role that Pebble has in CockroachDB.
 * There are two implementations: the LSM engine (lsm/), and the memory engine, which has no
 * files. Both pass tests/unit/storage/test_engine.c.
 *
 * There are two key spaces. Versioned keys (user key, timestamp) have values or tombstones. Meta
 * keys are unversioned (applied state, descriptors, hard state). Keys sort bytewise, and the
 * versions of a key from newest to oldest. Transactions, locks and encodings belong to the layers
 * above, such as lib/kv.
 *
 * An engine belongs to one thread. Reads may wait for I/O, so they are marked MAY_YIELD. Their
 * results are borrowed: they are valid until the caller yields, writes to the engine, or moves the
 * iterator. */
#ifndef LINERA_STORAGE_ENGINE_H
#define LINERA_STORAGE_ENGINE_H

#include "base/metrics.h"
#include "base/status.h"
#include "env/env.h"
#include "hlc/hlc.h"
#include "storage/batch.h"

struct engine;
struct engine_snapshot;

/* ---- open and close ---- */

/* A zero field selects its default. */
struct engine_options {
    /* The store's directory, which is created if it is missing. NULL or "mem:" selects the memory
     * engine, which ignores the sizes and rates below. */
    const char    *path;
    /* The cluster, node and store that own the directory. engine_open() returns CONFIG_ERROR if a
     * non-zero ID differs from the directory's identity. */
    uint8_t        cluster_id[16];
    uint64_t       node_id;
    uint64_t       store_id;
    bool           must_exist;       /* return UNDEFINED_FILE instead of creating the store */
    uint64_t       log_segment_size; /* default 8 MiB */
    uint64_t       raft_cache_size;  /* cache of recently written Raft entries; default 64 MiB */
    /* In bytes: memtable size (32 MiB), block cache size (128 MiB), SSTable size (32
     * MiB), minimum target size of a level (64 MiB), and the size above which the manifest is
     * rewritten (4 MiB). */
    size_t         memtable_size, cache_size;
    uint64_t       table_size, level_size, manifest_size;
    /* Maximum number of concurrent compactions (env_compaction_count()). */
    uint32_t       compactions_max;
    /* Total write rate of compactions in bytes/s (64 MiB). The rate rises automatically
     * when compactions fall behind. It does not limit flushes. */
    uint64_t       compaction_rate;
    /* The rate in bytes/s at which the scrubber verifies all SSTables (0: no
     * scrubbing), and the pause between its passes (0: a day). */
    uint64_t       scrub_rate, scrub_interval_us;
    /* 32 bytes each, borrowed until engine_open() returns. A store created with
     * `store_key` is encrypted and opens only with that key. If the store has `old_store_key`, that
     * key is replaced by `store_key` without rewriting data (keyring.h). */
    const uint8_t *store_key, *old_store_key;
    /* Called once, from a fiber, when the store stops permanently: after a failed sync or through
     * raft_log_stop(). */
    void (*on_stop)(void *ctx, status reason); /* `reason` is borrowed */
    void *on_stop_ctx;
};

/* Opens the store and runs recovery. STORE_LOCKED: another process has it open. CORRUPT:
 * acknowledged data is damaged; nothing was changed. CONFIG_ERROR: the identity, version or key
 * does not match. On a full disk the engine opens but refuses writes. On success the caller owns
 * *out. Call it from a fiber if `path` names a directory. */
status MAY_YIELD engine_open(struct env *env, const struct engine_options *options,
                             struct engine **out) MUST_CHECK;

/* Waits for commits in flight and closes the engine. Nothing committed with sync is lost. All
 * iterators and snapshots must be closed. Accepts NULL. */
void MAY_YIELD engine_close(struct engine *e);

struct engine_identity {
    uint8_t  cluster_id[16];
    uint64_t node_id;
    uint64_t store_id;
    uint8_t  incarnation[16]; /* random, chosen when the directory is created */
    bool     is_new;          /* this open created the store */
};

const struct engine_identity *engine_identity(const struct engine *e);

/* ---- writes ---- */

/* Applies the batch atomically. With `sync` it is durable on return. Without, it is ordered before
 * all later commits and becomes durable with the first of them that syncs. Concurrent commits share
 * one write and one sync (group commit). Batches become visible in commit order, and synced batches
 * only once they are durable.
 *
 * fiber_cancel() does not interrupt the call. The caller keeps ownership of the batch and must not
 * modify it until the call returns.
 *
 * DISK_FULL: nothing was applied; reads continue, and writes resume once there is space.
 * OUTCOME_UNKNOWN: the sync failed and the store has stopped; only recovery will show whether the
 * batch committed. IO_ERROR: the store had already stopped; nothing was written. */
status MAY_YIELD engine_commit(struct engine *e, const struct engine_batch *b, bool sync)
    MUST_CHECK;

/* Makes all earlier commits durable. */
status MAY_YIELD engine_sync(struct engine *e) MUST_CHECK;

/* Atomically applies the batch of a committed Raft entry, which sets the range's applied index. The
 * batch is visible on return, but is written to memory only. After a crash raft_log_replay()
 * restores it, so the entry must already have been passed to raft_log_write(). The call is subject
 * to the same write stalls as commits, and stalled calls resume in no particular order. IO_ERROR:
 * the store had stopped. */
status MAY_YIELD engine_apply(struct engine *e, const struct engine_batch *b) MUST_CHECK;

/* These return the range's applied index, or 0 if it has none. The first is the index that reads
 * see. The second would survive a crash now. The third is durable in SSTables, so it needs no log.
 * The engine counts an index from engine_apply() as surviving a crash only once it
 * is flushed. */
uint64_t engine_applied(struct engine *e, uint64_t range_id);
uint64_t engine_applied_durable(struct engine *e, uint64_t range_id);
uint64_t engine_applied_flushed(struct engine *e, uint64_t range_id);

/* Raises the GC threshold of [start, end): the engine may drop versions that no read at or above
 * `threshold` sees. The caller must have durably ruled out lower reads. The LSM engine drops the
 * versions when it rewrites SSTables. A lower threshold has no effect. The engine may forget
 * thresholds at a restart. */
void engine_gc_threshold(struct engine *e, slice start, slice end, hlc_ts threshold);

/* Garbage-collects the in-memory versions of [start, end). Of the versions at or below `threshold`
 * only the newest remains, and it is dropped too if it is a tombstone that hides nothing in
 * SSTables. Examines up to `budget` versions, then appends the resume key to the empty *resume,
 * which stays empty if the span is done. *dropped counts the dropped versions.
 *
 * The caller must have durably ruled out reads below the threshold. The engine does not log this
 * work, so some dropped versions may reappear after a crash. */
status MAY_YIELD engine_gc(struct engine *e, slice start, slice end, hlc_ts threshold,
                           uint64_t budget, struct buf *resume, uint64_t *dropped) MUST_CHECK;

/* ---- reads ---- */

struct engine_value {
    bool   found;     /* a version exists, possibly a tombstone */
    bool   tombstone; /* then `value` is empty */
    hlc_ts ts;
    slice  value;
};

/* Reads the newest version of `key` at or below `ts` from the snapshot `s`, or from the current
 * state if `s` is NULL. */
status MAY_YIELD engine_get(struct engine *e, struct engine_snapshot *s, slice key, hlc_ts ts,
                            struct engine_value *out) MUST_CHECK;
/* Reads the newest version of `key`, unless it is older than `since`. Skips SSTables that are older
 * than `since`. */
status MAY_YIELD engine_get_since(struct engine *e, slice key, hlc_ts since,
                                  struct engine_value *out) MUST_CHECK;
/* Reads a meta key; out->ts is 0. */
status MAY_YIELD engine_get_meta(struct engine *e, struct engine_snapshot *s, slice key,
                                 struct engine_value *out) MUST_CHECK;

/* Takes a snapshot of both key spaces. It contains exactly the commits and ingestions that are
 * visible now. Later range deletions, dropped spans and garbage collection do not affect it. A
 * snapshot is cheap, but it keeps obsolete data in memory and on disk, so its lifetime must be
 * bounded. Never returns NULL. */
struct engine_snapshot *engine_snapshot_take(struct engine *e);
/* Accepts NULL. */
void                    engine_snapshot_release(struct engine *e, struct engine_snapshot *s);

enum engine_iter_mode {
    /* The newest version of each key at or below `ts`. A tombstone hides its key. */
    ENGINE_ITER_VISIBLE,
    /* Like VISIBLE, but also returns a key whose newest version is a tombstone above
     * `newer_than`. */
    ENGINE_ITER_TOMBSTONES,
    /* Every version with newer_than < version <= ts, newest first, for read refresh, backups and
     * change feeds. Data outside that interval is skipped without being read, so a short interval
     * is cheap even over a large span. */
    ENGINE_ITER_VERSIONS,
    /* The meta keys. */
    ENGINE_ITER_META,
};

struct engine_iter_options {
    struct engine_snapshot *snapshot; /* NULL: the state when the iterator is opened */
    enum engine_iter_mode   mode;
    slice                   start, end; /* [start, end); empty `end`: unbounded; copied */
    slice                   prefix;     /* only keys with this prefix; copied */
    hlc_ts                  ts;
    hlc_ts                  newer_than;
    bool                    defers_values; /* to engine_iter_take() (block_slice.h) */
};

/* An iterator and its current entry. Callers must not modify the fields. An iterator sees its
 * snapshot, or the state when it was opened. Later writes, range deletions and ingestions do not
 * affect it. */
struct engine_iter {
    const struct engine_ops *ops;
    bool                     valid; /* false before the first move, and past either end */
    bool                     tombstone;
    slice                    key;
    hlc_ts                   ts;
    slice                    value;
};

/* Opens an unpositioned iterator. On success the caller owns *out. */
status engine_iter_open(struct engine *e, const struct engine_iter_options *options,
                        struct engine_iter **out) MUST_CHECK;
/* Accepts NULL. */
void   engine_iter_close(struct engine_iter *it);

/* These move the iterator; it->valid reports whether it is at an entry. seek finds the first entry
 * whose key is at or above `key`, within the bounds. next and prev require a valid iterator. */
status MAY_YIELD engine_iter_first(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD engine_iter_last(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD engine_iter_seek(struct engine_iter *it, slice key) MUST_CHECK;
status MAY_YIELD engine_iter_next(struct engine_iter *it) MUST_CHECK;
status MAY_YIELD engine_iter_prev(struct engine_iter *it) MUST_CHECK;

/* Pinned blocks, which keep values valid for a reader. A zeroed struct is empty. */
struct engine_pins {
    size_t count;
    struct {
        void *block;
        void (*release)(void *block);
    } blocks[64];
};

/* Keeps it->value of a valid iterator valid until engine_unpin(), even after the iterator is
 * closed. Returns false if it cannot; the caller must then copy the value. Unpin before closing the
 * engine. */
bool engine_iter_pin(struct engine_iter *it, struct engine_pins *pins) MUST_CHECK;
void engine_unpin(struct engine_pins *pins);

/* ---- spans of versioned keys; an empty `end` means no upper bound ---- */

/* Estimates the bytes in [start, end), including all versions; 0 for an empty span. Data in memory
 * counts by its memory use. Data in SSTables counts by its size on disk, including shadowed
 * entries. A block at a bound counts fully or not at all, unless it has large values; only then is
 * it read. A larger span never gets a smaller estimate. */
status MAY_YIELD engine_span_size(struct engine *e, slice start, slice end, uint64_t *size)
    MUST_CHECK;

/* Stores a split key in the empty *key, such that [start, key) holds about half of those bytes. The
 * key is strictly between `start` and `end`, and need not exist. *key stays empty if there is no
 * such key. Reads only indexes. */
status MAY_YIELD engine_span_middle(struct engine *e, slice start, slice end, struct buf *key)
    MUST_CHECK;

/* Durably deletes all versions of the keys in [start, end). The effect and the errors are those of
 * a synced commit that clears the span. SSTables that lie entirely within the span are then removed
 * immediately, and their space is freed soon after no snapshot or iterator uses them. Compaction
 * removes the rest, including tables whose manifest edit failed on a full disk. OUTCOME_UNKNOWN:
 * the store has stopped, and only recovery will show whether the span was cleared. */
status MAY_YIELD engine_drop_span(struct engine *e, slice start, slice end) MUST_CHECK;

/* ---- SSTables ---- */

/* Describes an SSTable. Keys begin with their key space byte: 0 for meta keys, 1 for versioned
 * keys. */
struct engine_table {
    uint64_t number; /* its file is <12 digits>.sst */
    unsigned level;
    uint64_t size;            /* of the file, in bytes */
    slice    least, greatest; /* bounds of its entries and range tombstones */
    hlc_ts   ts_min, ts_max;  /* of its entries; both 0 without any */
    uint64_t entries;         /* of all kinds */
    uint64_t keys;            /* distinct keys; 0: not counted */
    uint64_t tombstones;      /* entries that are MVCC tombstones */
    uint64_t cleared;         /* entries that erase one version in older tables */
    uint64_t clears;          /* range tombstones */
    uint64_t raw_size;        /* of keys and values, before compression */
    uint64_t created_us;      /* wall clock */
};

typedef status engine_table_fn(void *ctx, const struct engine_table *t);

/* Calls `visit` for each current SSTable: level 0 from newest to oldest, then each level in key
 * order. The argument is valid until `visit` returns, and `visit` may yield. Its first error stops
 * the walk and is returned. The memory engine has no SSTables. */
status MAY_YIELD engine_tables(struct engine *e, engine_table_fn *visit, void *ctx) MUST_CHECK;

enum { ENGINE_LEVELS = 7 };

/* Totals over the SSTables of one level. */
struct engine_level {
    uint64_t tables;
    uint64_t size; /* of the files, in bytes */
    uint64_t raw_size;
    uint64_t entries, tombstones, cleared, clears;
};

/* Reports the totals of each level. They are all zero if there are no SSTables. */
void engine_levels(struct engine *e, struct engine_level out[ENGINE_LEVELS]);

/* ---- state ---- */

enum engine_state { ENGINE_RUNNING, ENGINE_READ_ONLY /* full disk */, ENGINE_STOPPED };

enum engine_state engine_state(const struct engine *e);

struct engine_stats {
    uint64_t entries; /* versions, tombstones included */
    uint64_t meta_entries;
    uint64_t memory_size;  /* bytes held for data */
    uint64_t log_size;     /* bytes of log that a recovery would read */
    uint64_t disk_size;    /* bytes of all files */
    uint64_t damage;       /* damaged SSTable blocks found since the store was last sound */
    bool     cannot_flush; /* the last flush failed */
};

void engine_stats(struct engine *e, struct engine_stats *out);

/* CORRUPT: an SSTable has been deleted. It reads no file. */
status MAY_YIELD engine_check_files(struct engine *e) MUST_CHECK;

/* Flushes all memtables now and frees the log before them. WRONG_STATE: the engine has no files. */
status MAY_YIELD engine_checkpoint(struct engine *e) MUST_CHECK;

/* Creates a consistent copy of the store, including its Raft logs, in the new directory `dir` (like
 * a RocksDB checkpoint). The copy has the state of one instant during the call, is durable on
 * return, and opens with the same options. It has the store's identity, so only one of the two may
 * be used by the node.
 *
 * Immutable files, which hold all but a few MiB, are shared through hard links. So a copy takes
 * almost no time or space, but the space of a file is freed only when both stores have deleted it.
 * Commits wait for microseconds while the log is linked.
 *
 * FEATURE_NOT_SUPPORTED: `dir` is on another file system. DUPLICATE_FILE: `dir` already exists.
 * WRONG_STATE: the engine has no files. DISK_FULL, IO_ERROR: the directory was removed again, as
 * far as possible. After a crash during the call, engine_open() refuses the directory (CORRUPT, or
 * UNDEFINED_FILE with must_exist), and it should be deleted. */
status MAY_YIELD engine_copy(struct engine *e, const char *dir) MUST_CHECK;

/*  kind       field           name                                help */
#define ENGINE_METRICS(X)                                                                          \
    X(COUNTER, commits, "linera_storage_commits_total", "Batches committed.")                      \
    X(COUNTER, commit_bytes, "linera_storage_commit_bytes_total", "Bytes of batches committed.")   \
    X(COUNTER, applied, "linera_storage_applied_total", "Batches of replicated entries applied.")  \
    X(COUNTER, applied_bytes, "linera_storage_applied_bytes_total", "Bytes of applied batches.")   \
    X(COUNTER, ingests, "linera_storage_ingests_total",                                            \
      "Prebuilt tables, or sets of them, ingested.")                                               \
    X(COUNTER, ingest_bytes, "linera_storage_ingest_bytes_total", "Bytes of ingested tables.")     \
    X(COUNTER, log_writes, "linera_storage_log_writes_total", "Writes to the log, one per group.") \
    X(COUNTER, log_bytes, "linera_storage_log_bytes_total", "Bytes written to the log.")           \
    X(HISTOGRAM, group_size, "linera_storage_log_group_batches",                                   \
      "Batches that shared one log write.")                                                        \
    X(HISTOGRAM, sync_us, "linera_storage_log_sync_us",                                            \
      "Time of a synced log write, microseconds.")                                                 \
    X(COUNTER, checkpoints, "linera_storage_checkpoints_total", "Memtables flushed.")              \
    X(GAUGE, checkpoint_bytes, "linera_storage_checkpoint_bytes", "Size of the last flush.")       \
    X(GAUGE, entries, "linera_storage_entries", "Versions held, tombstones included.")             \
    X(GAUGE, memory_bytes, "linera_storage_memory_bytes", "Memory held for data.")                 \
    X(COUNTER, compactions, "linera_storage_compactions_total", "Compactions done.")               \
    X(COUNTER, compaction_failures, "linera_storage_compaction_failures_total",                    \
      "Compactions that failed.")                                                                  \
    X(COUNTER, compaction_bytes, "linera_storage_compaction_bytes_total",                          \
      "Bytes compactions wrote.")                                                                  \
    X(GAUGE, compactions_running, "linera_storage_compactions_running", "Compactions under way.")  \
    X(COUNTER, write_delay_us, "linera_storage_write_delay_us_total",                              \
      "Delays of commits, microseconds.")                                                          \
    X(COUNTER, write_stops, "linera_storage_write_stops_total",                                    \
      "Commits stopped by a write stall.")                                                         \
    X(COUNTER, gc_dropped, "linera_storage_gc_dropped_total",                                      \
      "Versions dropped by garbage collection.")                                                   \
    X(COUNTER, disk_full, "linera_storage_disk_full_total",                                        \
      "Commits refused because the disk is full.")

struct engine_metrics {
    ENGINE_METRICS(METRIC_FIELD)
};

const struct engine_metrics *engine_metrics(const struct engine *e);
/* Registers these metrics and those of the implementation, for as long as both `e` and `m` live. */
void engine_register_metrics(struct engine *e, struct metrics *m, const char *labels);

#endif
