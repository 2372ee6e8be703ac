/* lib/kv/request.h: what a transaction asks for and gets: reads, locks, commits and counters.
 *
 * These are the requests of kv.proto as a node has them in memory. kv.h takes them from lib/txn, and
 * to_store.h brings them to this node's store without a copy. */
#ifndef LINERA_KV_REQUEST_H
#define LINERA_KV_REQUEST_H

#include "base/arena.h"
#include "kv/lock/lock.h"
#include "kv/write_set.h"
#include "range/replicator.h"
#include "storage/engine.h"

/* ---- reads ---- */

struct kv_read {
    hlc_ts   ts;
    hlc_ts   limit; /* top of the uncertainty interval, at or above ts; equal to ts: none */
    uint64_t txn_id;
    /* A time that this store's clock had not reached when `ts` was taken; 0 for a reader whose `ts`
     * comes from this clock. What was written here above it cannot precede the read. */
    hlc_ts   observed;
    /* Nobody else can write the keys any longer. An earlier commit may still have their latches. */
    bool     untracked;
    /* Later writes go above the uncertainty of this read too. So it is still true when the reader
     * moves for another key. A reader that then writes at its own timestamp would push itself. */
    bool     records_limit;
    bool     as_of; /* the user gave the time, so another attempt is useless */
    bool
        is_closed; /* set by the store: the engine has all that will ever be written up to `limit` */
};

struct stretch; /* storage/stretch.h */

struct kv_row {
    slice           key, value;
    hlc_ts          ts; /* of the version, if the scan asks for it */
    /* Not NULL: it stands for these rows, and has nothing but the key of the last one. */
    struct stretch *stretch;
};

/* Why a scan stopped. */
enum kv_scan_end {
    KV_SCAN_DONE,      /* the span is read to its end */
    KV_SCAN_LIMIT,     /* rows_max, bytes_max or a range's bound: continue at `resume` */
    KV_SCAN_UNCERTAIN, /* a version in the uncertainty interval: see uncertain_ts */
};

struct kv_scan {
    slice               start, end; /* empty `end`: no upper end */
    bool                reverse, with_ts;
    size_t              rows_max, bytes_max; /* at least one row is read whatever its size */
    struct engine_pins *pins;                /* keep wide values in place; NULL: all are copied */
    /* A forward scan with pins may give so many rows in stretches. Each stretch counts as one row. */
    size_t              stretch_rows_max;
    /* Not 0: give all tombstones that are newer than this, in no order, and nothing else. The limits
     * and the uncertainty interval do not count. */
    hlc_ts              deleted_after;
    /* Not 0: a scan of the versions that are newer than this (versions.h). */
    hlc_ts              changed_after;
    /* Results; rows and resume are in the arena. */
    struct arena       *arena;
    struct kv_row      *rows;
    size_t              row_count;
    enum kv_scan_end    ended;
    slice               resume; /* forward: the next start; reverse: the next end */
    hlc_ts              uncertain_ts;
};

/* A scan with `deleted_after` of `key` and all keys that continue it with a zero byte. Its bounds are
 * in `a`. */
struct kv_scan deletions_of_key(struct arena *a, slice key, hlc_ts after);

/* For garbage collection: the oldest timestamp of a running reader; HLC_TS_MAX: none. */
typedef hlc_ts kv_oldest_read_fn(void *ctx);

/* ---- locks ---- */

/* What replicator_holds() needs of a struct range_lease. */
struct lease_id {
    uint64_t range_id, term, version;
};

struct kv_lock {
    slice              key;
    uint64_t           hash;
    enum lock_strength strength;
    enum lock_wait     wait;
    uint64_t           timeout_us;
    bool               read;      /* give the newest version, too */
    struct arena      *arena;     /* where its value goes; NULL: it is not wanted */
    bool               note;      /* kv_note_read() will follow ... */
    hlc_ts             read_ts;   /* ... at this time, if the version is not newer; 0: none yet */
    bool               was_seen;  /* the key has a value at read_ts: see eval_get_newest_seen() */
    bool               only_here; /* do nothing if another store has the lease */
    bool               asks_deletions; /* another store is to fill in `has_no_deletions` */
    /* Results. */
    bool               granted, waited;
    bool has_no_deletions;      /* deletions_of_key() finds none after read_ts; false: not known */
    bool is_elsewhere;          /* with `only_here`: nothing was done */
    bool is_released;           /* granted, read and given back by a batch: see kv_item.keep */
    struct engine_value newest; /* when granted and read */
    /* Up to here the read is recorded already, which is not below any time that this node's clock
     * showed before the call; 0: kv_note_read() must do it. */
    hlc_ts              noted_ts;
    struct range_lease  lease;
};

/* ---- batches of both: batch.h ---- */

enum { KV_BATCH_ITEMS_MAX = 8192, KV_BATCH_SCAN_ROWS = 32, KV_BATCH_SCAN_SIZE = 256 << 10 };

enum kv_item_kind { KV_ITEM_GET, KV_ITEM_SCAN, KV_ITEM_LOCK };

enum kv_item_outcome {
    KV_ITEM_OPEN,     /* not served */
    KV_ITEM_SERVED,   /* read; a lock is held */
    KV_ITEM_RELEASED, /* locked, read, and given back as `keep` says */
    KV_ITEM_SKIPPED,  /* another transaction holds the lock, and `may_skip` is set */
};

struct kv_item {
    slice                key;
    slice                end; /* of a scan; empty: no upper end */
    enum kv_item_kind    kind;
    bool                 is_reverse; /* a scan from `end` down to `key`: kv_can_batch_reverse() */
    /* Of a lock, which always reads the newest version. */
    enum lock_strength   strength;
    enum lock_keep       keep;
    bool                 with_value, may_skip;
    bool                 note, was_seen; /* as in struct kv_lock */
    /* Results, in the batch's arena. */
    enum kv_item_outcome outcome;
    uint32_t             stage;
    hlc_ts               noted_ts; /* as in struct kv_lock; not 0 if `note` is set */
    struct engine_value  version;
    struct kv_scan      *scan; /* its results */
};

/* ---- writes ---- */

/* Append the writes, with timestamp `ts`. May yield once per some thousand of them. */
typedef status kv_encode_fn(void *arg, hlc_ts ts, struct engine_batch *out);
/* Whether what the transaction has read has changed in (from, to]. */
typedef status kv_prove_fn(void *arg, hlc_ts from, hlc_ts to, bool *changed);
/* An error unless the transaction still has all its locks. May yield. */
typedef status kv_confirm_fn(void *arg);

struct kv_commit {
    struct latch          latch; /* points and spans set: the write set */
    hlc_ts                ts; /* in: the lowest that will do, 0: now. Out: the commit timestamp */
    /* What must be unchanged in (read_ts, ts]. */
    hlc_ts                read_ts;
    const struct kv_span *reads;
    size_t                read_count;
    kv_encode_fn         *encode;
    void                 *encode_arg;
    struct engine_batch  *batch; /* empty; scratch of the caller */
    /* The write set, instead of what `encode` would give; all of the latch is spans. NULL: no. */
    const struct write_tables *tables;
    bool                       keep_locks;        /* until kv_end(); else they may go at once */
    bool                       hides_keys;        /* no range stores a written key of another */
    bool                       pushed, refreshed; /* out, for counting */
};

/* Add `delta` to the int64 (8 bytes, little-endian) at `key`, or store it when `set`. */
struct kv_increment {
    slice   key;
    int64_t delta;
    bool    set;
    int64_t value; /* out */
};

#endif
