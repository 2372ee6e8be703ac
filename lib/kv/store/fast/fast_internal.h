/* lib/kv/store/fast/fast_internal.h: the data structures that the store thread and the workers
 * share for the fast path. kv/fast_path.h defines the terms. */
#ifndef LINERA_KV_STORE_FAST_FAST_INTERNAL_H
#define LINERA_KV_STORE_FAST_FAST_INTERNAL_H

#include "base/planted.h"
#include "base/ring.h"
#include "env/worker.h"
#include "kv/lock/lock_watch.h"
#include "kv/store/kv_store.h"
#include "kv/store/fast/conflict_filter.h"
#include "kv/store/eval/unwritten.h"
#include "kv/to_fast_path.h"
#include "storage/reader.h"

/* The store thread replaces an older view when a worker requests a renewal. */
enum { VIEW_US = 50 * 1000 };

/* A worker lease. Its meaning depends on its kind:
 * - WORKER_LEASE_RANGE: no other store writes or locks in the span before `until_us`, or writes at
 *   or below `limit`.
 * - WORKER_LEASE_READ, WORKER_LEASE_COVER: it mirrors the gateway's struct fast_terms.
 * - WORKER_LEASE_CLOSED: the snapshot has all versions that reads from `oldest` to `limit` need.
 *
 * The store thread renews the first three kinds in place. */
struct worker_lease {
    struct kv_span             span; /* stored after the struct */
    struct lease_id            lease;
    uint64_t                   id, grantor, version;
    hlc_ts                     oldest;
    bool                       is_leased; /* closed timestamp of a locally led range */
    _Atomic bool               is_withdrawn, has_blocks;
    _Atomic enum lock_strength strength;
    _Atomic uint64_t           until_us, renew_us; /* from the latter on, a renewal is due */
    _Atomic hlc_ts             limit, certain_from;
    _Atomic uint64_t           blocked[FAST_BLOCK_WORDS];
    char                       apart[CACHE_LINE_SIZE];
    /* Owned by the store thread. */
    size_t                     refs;
    uint64_t                   wanted_us; /* when a worker last requested this closed timestamp */
};

/* The worker leases of one kind, in key order. They do not overlap. */
struct worker_leases {
    struct worker_lease **all;
    size_t                count, capacity;
};

/* A read view. The store thread creates and frees it. Workers only read it. */
struct read_view {
    uint64_t                       number, generation, made_us;
    struct engine_shared_snapshot *snapshot;
    hlc_ts                         certain_from; /* of the evaluator */
    hlc_ts                         threshold;    /* GC threshold: older reads may lack versions */
    bool                           may_read, may_lock_descriptors, may_lock_rows;
    struct worker_leases           leases[WORKER_LEASE_KINDS]; /* in `slots` */
    char                           apart[CACHE_LINE_SIZE];
    /* Owned by the store thread. */
    size_t                         refs;
    uint64_t                       changes; /* of the conflict filter, when the view was created */
    struct worker_lease           *slots[];
};

/* A snapshot for one large scan. The read of all of `span` is already recorded. */
struct scan_snapshot {
    struct arena                  *arena; /* also contains this struct */
    struct kv_read                 read;
    bool                           reverse;
    struct kv_span                 span;
    hlc_ts                         limit;
    struct unwritten               unwritten;
    struct engine_shared_snapshot *snapshot;
};

enum deferred_kind { DEFERRED_GET, DEFERRED_SCAN, DEFERRED_LOCK, DEFERRED_END };

/* A deferred update. Its keys follow it: the key of a get or a lock, or the start, the end and one
 * row of a scan. */
struct deferred_update {
    uint8_t  kind, strength;
    uint8_t  source;    /* enum worker_lease_kind */
    bool     is_upkeep; /* for load sampling */
    uint16_t sizes[3];
    uint32_t rows;
    uint64_t txn_id, client;
    uint64_t hash, lease_id;
    hlc_ts   ts; /* to record the read at, or the demand for a closed timestamp; 0: neither */
};

/* Follows an update of kind DEFERRED_LOCK or DEFERRED_END, before the key. */
struct deferred_lock {
    struct fast_holder holder;
    struct lease_id    lease;
    uint64_t           generation, word;
};

struct fast_path {
    struct kv_store        *store;
    struct conflict_filter *filter;
    /* Views of other generations are invalid. */
    _Atomic uint64_t        generation;
    /* The number of locks and requests above LOCK_SHARE on descriptors. */
    _Atomic uint64_t        strong_count;
    /* Counts ended covers and views. Each may have moved shared descriptor locks to another
     * store. */
    _Atomic uint64_t        withdrawals;
    char                    apart[CACHE_LINE_SIZE];

    /* Owned by the store thread. */
    uint64_t             honoured; /* the generation whose deferred locks are valid */
    struct list          workers;
    struct lock_watcher  watcher;
    bool                 is_draining, is_in_lease_event;
    bool                 lets_lock_rows; /* some view of this generation allows row locks */
    struct read_view    *view;           /* the newest, while a worker has it */
    size_t               view_count;
    uint64_t             changes_at_miss; /* of the filter, when a worker last reported misses */
    struct worker_leases leases[WORKER_LEASE_KINDS]; /* for the keys that workers have used */
    bool                 has_new_leases;
    uint64_t             leases_from_us; /* when the WORKER_LEASE_RANGE set was last emptied */
};

struct view_use;

struct fast_worker {
    struct fast_path  *path;
    struct env        *env;
    unsigned           number;
    struct ring        deferred;
    _Atomic bool       has_request; /* a renewal request is in flight; implies no memory ordering */
    /* Owned by the store thread. */
    struct list        link;
    uint64_t           view_given;
    char               apart[CACHE_LINE_SIZE];
    /* Owned by the worker. */
    struct engine     *reader;
    struct view_use   *view;
    struct list        scans; /* most recently used first */
    unsigned           misses;
    uint64_t           upkeep_us;
    size_t             heap_most;
    struct recent_copy row; /* the recent row that it read last */
};

/* A worker's request for a worker lease or a newer view. The key follows it. */
struct renewal_request {
    enum worker_lease_kind kind;       /* acceptable as an alternative to WORKER_LEASE_RANGE */
    bool                   has_missed; /* the conflict filter has often rejected its reads */
};

/* Decode a notification whose data is one pointer. */
static inline void *notified_pointer(slice data)
{
    return *(void *const *)(const void *)data.data;
}

static inline bool fast_has_bug(const struct fast_path *f, enum fast_bug bug)
{
    return PLANTED((f->store->fast_settings.bugs & bug) != 0);
}

/* ---- worker_lease.c: all but the first on the store thread; none yields ---- */

/* NULL: no worker lease contains the key. */
struct worker_lease *worker_lease_at(const struct worker_leases *set, slice key);
/* The same if it has that id. `f` may be NULL. */
struct worker_lease *worker_lease_by_id(const struct fast_path *f, enum worker_lease_kind kind,
                                        slice key, uint64_t id);
void                 worker_lease_release(struct worker_lease *p);
/* Create or renew the worker lease for the key, if possible. */
void   worker_leases_grant(struct fast_path *f, enum worker_lease_kind kind, slice key,
                           uint64_t now_us);
/* Update or withdraw all worker leases to match the engine's current state. Returns their
 * number. */
size_t worker_leases_review(struct fast_path *f, uint64_t now_us);
void   worker_leases_withdraw_all(struct fast_path *f);

/* ---- fast_store.c: on the store thread ---- */

void                            fast_join(struct kv_store *store, struct fast_worker *worker);
void                            fast_leave(struct fast_worker *worker);
/* `ctx` is the worker. Drains its updates, renews worker leases, and may respond with a view. */
env_notify_fn                   fast_on_renewal;
/* `ctx` is the fast path. The data is a pointer to the returned view or scan snapshot. */
env_notify_fn                   fast_on_view_end, fast_on_scan_end;
/* NULL: the store thread or another node must serve the scan. */
struct scan_snapshot *MAY_YIELD fast_snapshot_scan(struct fast_path *f, const struct kv_read *read,
                                                   const struct kv_scan *scan);

/* ---- fast_worker.c: on the worker ---- */

/* `ctx` is the worker. The data is a pointer to the view. */
env_notify_fn fast_on_view;

#endif
