/* lib/kv/store/fast_internal.h: what the files fast_*.c share. */
#ifndef LINERA_KV_STORE_FAST_INTERNAL_H
#define LINERA_KV_STORE_FAST_INTERNAL_H

#include "base/planted.h"
#include "base/ring.h"
#include "env/worker.h"
#include "kv/lock/lock_watch.h"
#include "kv/store/kv_store.h"
#include "kv/store/marks.h"
#include "kv/store/unwritten.h"
#include "kv/to_fast_path.h"
#include "storage/reader.h"

/* The home replaces a view that is older, if a worker asks. */
enum { VIEW_US = 50 * 1000 };

/* Of a lease: no other store writes or locks in the span before `until_us`, or writes at or below `limit`.
 * Of a loan or a cover: its struct fast_terms. The home renews these three kinds in place.
 * Of the past: the snapshot has all versions that reads from `oldest` to `limit` see. */
struct promise {
    struct kv_span             span; /* behind it, in the same allocation */
    struct lease_id            lease;
    uint64_t                   id, lender, version;
    hlc_ts                     oldest;
    bool                       is_leased; /* the past of a range that this store leads */
    _Atomic bool               is_withdrawn, has_blocks;
    _Atomic enum lock_strength strength;
    _Atomic uint64_t           until_us, wish_us; /* from the latter on, a renewal is due */
    _Atomic hlc_ts             limit, certain_from;
    _Atomic uint64_t           blocked[FAST_BLOCK_WORDS];
    char                       apart[CACHE_LINE_SIZE];
    /* The home's. */
    size_t                     refs;
    uint64_t                   wanted_us; /* when a worker last asked for that past */
};

/* Of one kind, in order of key. They do not overlap. */
struct promises {
    struct promise **all;
    size_t           count, capacity;
};

/* The home makes and frees it. Workers only read it. */
struct view {
    uint64_t            number, generation, made_us;
    struct engine_loan *loan;
    hlc_ts              certain_from; /* of the evaluator */
    hlc_ts              threshold;    /* versions that only older reads see may be gone */
    bool                may_read, may_hold, may_lock_rows;
    struct promises     promises[PROMISE_KINDS]; /* in `room` */
    char                apart[CACHE_LINE_SIZE];
    /* The home's. */
    size_t              refs;
    uint64_t            changes; /* of the marks, when it was made */
    struct promise     *room[];
};

/* A snapshot for one large scan, whose read of all of `span` is recorded. */
struct lent_scan {
    struct arena       *arena; /* has this struct too */
    struct kv_read      read;
    bool                reverse;
    struct kv_span      span;
    hlc_ts              limit;
    struct unwritten    unwritten;
    struct engine_loan *loan;
};

enum notice_kind { NOTICE_GET, NOTICE_SCAN, NOTICE_LOCK, NOTICE_END };

/* Its keys follow it: that of a get or a lock; or the start, the end and one row of a scan. */
struct notice {
    uint8_t  kind, strength;
    uint8_t  source;    /* enum promise_kind */
    bool     is_upkeep; /* for the load */
    uint16_t sizes[3];
    uint32_t rows;
    uint64_t txn_id, client;
    uint64_t hash, promise_id;
    hlc_ts
        ts; /* at which the read is to be recorded, or shows demand for the past; 0: not at all */
};

/* Of NOTICE_LOCK and NOTICE_END, before the key. */
struct notice_lock {
    struct fast_holder holder;
    struct lease_id    lease;
    uint64_t           generation, word;
};

struct fast_path {
    struct kv_store *store;
    struct marks    *marks;
    /* Views of other generations are over. */
    _Atomic uint64_t generation;
    /* Locks and requests above LOCK_SHARE on descriptors. */
    _Atomic uint64_t strong_count;
    /* Of covers and views: each may have brought holds to another store. */
    _Atomic uint64_t withdrawals;
    char             apart[CACHE_LINE_SIZE];

    /* The home's. */
    uint64_t            honoured; /* the generation whose notices of locks count */
    struct list         lanes;
    struct lock_watcher watcher;
    bool                is_gathering, is_in_lease_event;
    bool                lets_lock_rows; /* a view of this generation does */
    struct view        *view;           /* the newest, while a worker has it */
    size_t              view_count;
    uint64_t            changes_at_miss; /* of the marks, when a worker last complained of them */
    struct promises     promises[PROMISE_KINDS]; /* for the keys that workers have used */
    bool                has_new_promises;
    uint64_t            leases_from_us; /* when their promises were last all withdrawn */
};

struct view_use;

struct fast_lane {
    struct fast_path *path;
    struct env       *env;
    unsigned          number;
    struct ring       notices;
    _Atomic bool      has_wish; /* under way; it orders nothing */
    /* The home's. */
    struct list       link;
    uint64_t          view_given;
    char              apart[CACHE_LINE_SIZE];
    /* The worker's. */
    struct engine    *reader;
    struct view_use  *view;
    struct list       scans; /* the last used first */
    unsigned          misses;
    uint64_t          upkeep_us;
    size_t            heap_most;
};

/* What a worker tells the home. The key follows it. */
struct wish {
    enum promise_kind kind;       /* that will do, beside a lease */
    bool              has_missed; /* marks have often been in its way */
};

/* The data of news that is one pointer. */
static inline void *pointer_told(slice data)
{
    return *(void *const *)(const void *)data.data;
}

static inline bool fast_has_bug(const struct fast_path *f, enum fast_bug bug)
{
    return PLANTED((f->store->fast_settings.bugs & bug) != 0);
}

/* ---- fast_promises.c: at the home, but for the first; none yields ---- */

/* NULL: none has the key. */
struct promise *promise_at(const struct promises *set, slice key);
/* The same if it has that id. `f` may be NULL. */
struct promise *promise_by_id(const struct fast_path *f, enum promise_kind kind, slice key,
                              uint64_t id);
void            promise_release(struct promise *p);
/* Make or renew the promise for the key, if there can be one. */
void   promises_grant(struct fast_path *f, enum promise_kind kind, slice key, uint64_t now_us);
/* Make all true of the engine as it is now, and return their number. */
size_t promises_review(struct fast_path *f, uint64_t now_us);
void   promises_withdraw_all(struct fast_path *f);

/* ---- fast_home.c: at the home ---- */

void                        fast_join(struct kv_store *store, struct fast_lane *lane);
void                        fast_leave(struct fast_lane *lane);
/* `ctx` is the lane. Takes in its notices, renews promises, and may answer with a view. */
env_news_fn                 fast_hear_wish;
/* `ctx` is the fast path, and the data a pointer to the view or the scan that comes back. */
env_news_fn                 fast_hear_view_end, fast_hear_scan_end;
/* NULL: the scan is for the home, or for another node. */
struct lent_scan *MAY_YIELD fast_lend_scan(struct fast_path *f, const struct kv_read *read,
                                           const struct kv_scan *scan);

/* ---- fast_worker.c: on the worker ---- */

/* `ctx` is the lane, and the data a pointer to the view. */
env_news_fn fast_hear_view;

#endif
