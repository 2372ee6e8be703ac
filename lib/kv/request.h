/* lib/kv/request.h: the requests of a transaction and their results: reads, locks, commits and
 * counters.
 *
 * These structs are the in-memory form of the messages of kv.proto. lib/txn fills them in and calls
 * kv.h, which describes how they are served. The local store uses them without a copy (to_store.h).
 *
 * A read has a timestamp `ts`, and an *uncertainty interval* (ts, limit] as in CockroachDB. Clocks
 * differ, so a version in that interval may have been committed before the read began. A reader
 * that finds one must advance its timestamp to that version. A commit carries the write set, and
 * the read set to validate if the commit timestamp ends up above the read timestamp. */
#ifndef LINERA_KV_REQUEST_H
#define LINERA_KV_REQUEST_H

#include "base/arena.h"
#include "kv/lock/evidence.h"
#include "kv/write_set.h"
#include "range/replicator.h"
#include "storage/engine.h"

/* ---- reads ---- */

struct kv_read {
    hlc_ts   ts;
    hlc_ts   limit; /* end of the uncertainty interval; equal to ts: none */
    uint64_t txn_id;
    /* The observed timestamp: a reading of this store's clock, taken after the transaction chose
     * `ts`. Versions written here above it are not uncertain. 0 if `ts` comes from this store's
     * clock. */
    hlc_ts   observed;
    /* Do not record the read in the timestamp cache: no other transaction can write the keys any
     * longer. An earlier commit may still hold their latches. */
    bool     untracked;
    /* Record the read at the end of its uncertainty interval, so that it stays valid when another
     * key makes the reader advance. The cost: the record may be above `ts`, and can then push the
     * reader's own later write. */
    bool     records_limit;
    bool     as_of;     /* historical read: the user chose `ts`, so a retry is useless */
    bool     is_closed; /* set by the store: `limit` is at or below the closed timestamp */
};

struct block_slice; /* storage/block_slice.h */
struct chunk_chooser;

struct kv_row {
    slice               key, value;
    hlc_ts              ts; /* of the version, if `with_ts` is set */
    /* If set, this entry represents a block slice of many rows. Only `key`, that of the last row,
     * is valid. */
    struct block_slice *block_slice;
};

/* Why a scan stopped. */
enum kv_scan_end {
    KV_SCAN_DONE,      /* the whole span was read */
    KV_SCAN_LIMIT,     /* rows_max, bytes_max or a range boundary: continue at `resume` */
    KV_SCAN_UNCERTAIN, /* a version in the uncertainty interval: see uncertain_ts */
};

struct kv_scan {
    slice                 start, end; /* empty `end`: unbounded */
    bool                  reverse, with_ts;
    size_t                rows_max, bytes_max; /* at least one row is read, whatever its size */
    struct engine_pins   *pins; /* pins large values in place; NULL: all are copied */
    /* A forward scan with pins may return this many rows in block slices. Each block slice counts
     * as one row toward `rows_max`. */
    size_t                block_rows_max;
    struct chunk_chooser *chooser; /* for these slices; may be NULL */
    /* If not 0, return only the tombstones that are newer than this, unordered. The limits and the
     * uncertainty interval are ignored. */
    hlc_ts                deleted_after;
    /* If not 0, return all versions that are newer than this (versions.h). */
    hlc_ts                changed_after;
    /* Results; rows and resume are in the arena. */
    struct arena         *arena;
    struct kv_row        *rows;
    size_t                row_count;
    enum kv_scan_end      ended;
    slice                 resume; /* forward: the next start; reverse: the next end */
    hlc_ts                uncertain_ts;
};

static inline size_t scan_rows_wanted(const struct kv_scan *scan)
{
    return scan->rows_max + scan->block_rows_max;
}

/* Build a scan for tombstones newer than `after`, on `key` and on all keys that extend it with a
 * zero byte. Its bounds are in `a`. */
struct kv_scan deletions_of_key(struct arena *a, slice key, hlc_ts after);

/* For garbage collection: returns the oldest timestamp of a running reader, or HLC_TS_MAX. */
typedef hlc_ts kv_oldest_read_fn(void *ctx);

/* ---- locks ---- */

/* Identifies a range lease: the fields of struct range_lease that replicator_holds() needs. */
struct lease_id {
    uint64_t range_id, term, version;
};

/* Turns a request into one for LOCK_UPDATE on [key, last], which never waits and reads nothing. */
struct kv_lock_span {
    slice last;
    slice end; /* the result, in the request's arena; the lock stops at the end of the range */
};

struct kv_lock {
    slice                key;
    uint64_t             hash;
    enum lock_strength   strength;
    enum lock_wait       wait;
    uint64_t             timeout_us;
    bool                 read;      /* also return the newest version */
    struct arena        *arena;     /* for its value; NULL: omit the value */
    bool                 note;      /* kv_note_read() will follow ... */
    hlc_ts               read_ts;   /* ... at this time, unless the version is newer; 0: none yet */
    bool                 was_seen;  /* the key has a value at read_ts: see eval_get_newest_seen() */
    bool                 only_here; /* do nothing if another store holds the lease */
    bool                 asks_deletions; /* a remote store should set `has_no_deletions` */
    struct kv_lock_span *span;           /* NULL: lock only the key */
    /* Results. */
    bool                 granted, waited;
    bool has_no_deletions;      /* deletions_of_key() finds none after read_ts; false: unknown */
    bool is_elsewhere;          /* with `only_here`: nothing was done */
    bool is_released;           /* a batch locked, read and released it: see kv_item.keep */
    struct engine_value newest; /* set if granted and `read` */
    /* The read is already recorded up to this timestamp, which is at or above this node's clock
     * before the call. 0: kv_note_read() must record it. */
    hlc_ts              noted_ts;
    struct range_lease  lease;
};

/* ---- batches of reads and locks: batch.h ---- */

enum {
    KV_BATCH_ITEMS_MAX = 8192,
    KV_BATCH_SCAN_ROWS = 32,
    KV_BATCH_LONG_SCAN_ROWS = 512,
    KV_BATCH_SCAN_SIZE = 256 << 10
};

enum kv_item_kind { KV_ITEM_GET, KV_ITEM_SCAN, KV_ITEM_LOCK };

enum kv_item_outcome {
    KV_ITEM_OPEN,     /* not served */
    KV_ITEM_SERVED,   /* read, and for a lock item also locked */
    KV_ITEM_RELEASED, /* locked, read, and released according to `keep` */
    KV_ITEM_SKIPPED,  /* another transaction holds the lock, and `may_skip` is set */
};

struct kv_item {
    slice                key;
    slice                end; /* of a scan; empty: unbounded */
    enum kv_item_kind    kind;
    bool                 is_reverse; /* a scan from `end` down to `key` */
    bool                 is_long;    /* a scan returns hundreds of rows, not a few */
    /* For a lock item, which always reads the newest version. */
    enum lock_strength   strength;
    enum lock_keep       keep;
    bool                 with_value, may_skip;
    bool                 note, was_seen; /* as in struct kv_lock */
    /* Results, in the batch's arena. */
    enum kv_item_outcome outcome;
    uint32_t             stage;
    hlc_ts               noted_ts; /* as in struct kv_lock; not 0 if `note` is set */
    struct engine_value  version;
    struct kv_scan      *scan; /* the results of a scan item */
};

/* ---- writes ---- */

/* Append the write set to `out`, with timestamp `ts`. May yield every few thousand writes. */
typedef status kv_encode_fn(void *arg, hlc_ts ts, struct engine_batch *out);
/* Validate the read set: *change tells whether any of it was written in (from, to]. */
typedef status kv_validate_fn(void *arg, hlc_ts from, hlc_ts to, struct key_change *change);
/* Returns an error unless the transaction still holds all its locks. May yield. */
typedef status kv_confirm_fn(void *arg);

struct kv_commit {
    struct latch               latch; /* the keys of the write set, as points and spans */
    hlc_ts                     ts;    /* in: lower bound, 0: now. Out: the commit timestamp */
    /* The read set, which must be unchanged in (read_ts, ts]. */
    hlc_ts                     read_ts;
    const struct kv_span      *reads;
    size_t                     read_count;
    kv_encode_fn              *encode;
    void                      *encode_arg;
    struct engine_batch       *batch; /* the caller's scratch batch; empty */
    /* The write set as SSTables to ingest, instead of `encode`. The latch then has only spans. May
     * be NULL. */
    const struct write_tables *tables;
    /* Keep the locks until kv_end(). Otherwise the commit may release them. */
    bool                       keep_locks;
    /* A range's commit records must not contain keys written in other ranges (txn/pinned.h). This
     * rules out a parallel commit. */
    bool                       hides_keys;
    bool                       pushed, refreshed; /* out, for statistics */
};

/* Add `delta` to the int64 (8 bytes, little-endian) at `key`, or store it when `set`. */
struct kv_increment {
    slice   key;
    int64_t delta;
    bool    set;
    int64_t value; /* out */
};

#endif
