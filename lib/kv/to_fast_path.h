/* lib/kv/to_fast_path.h: the calls between a gateway and its store that implement the fast path.
 * fast_path.h defines the terms. */
#ifndef LINERA_KV_TO_FAST_PATH_H
#define LINERA_KV_TO_FAST_PATH_H

#include <stdatomic.h>

#include "base/metrics.h"
#include "kv/fast_path.h"
#include "kv/lease_token.h"
#include "kv/switches.h"
#include "kv/to_store.h"

/* The fast-path state of one worker. */
struct fast_worker;

/* The source of a worker lease. */
enum worker_lease_kind {
    WORKER_LEASE_RANGE,  /* this store holds the range lease */
    WORKER_LEASE_READ,   /* the gateway holds a read lease: kv/read_lease.h */
    WORKER_LEASE_COVER,  /* its catalog lease has a shared lock on the descriptor */
    WORKER_LEASE_CLOSED, /* the replica has a closed timestamp: kv/closed_read.h */
    WORKER_LEASE_KINDS
};

enum { FAST_BLOCK_WORDS = 16 };

/* The state of a read lease, or of a catalog lease's lock (a cover). Times are env_mono_us(). */
struct fast_terms {
    uint64_t           id;   /* never reused */
    struct kv_span     span; /* borrowed; a cover has only its start */
    uint64_t           until_us, renew_us;
    enum lock_strength strength; /* of a cover */
    /* Of a read lease. */
    uint64_t           grantor, version;
    hlc_ts             limit, certain_from;
    uint64_t           blocked[FAST_BLOCK_WORDS]; /* a bit for each blocked key, by its hash */
};

static inline size_t fast_block_word(uint64_t hash)
{
    return hash / 64 % FAST_BLOCK_WORDS;
}

static inline uint64_t fast_block_bit(uint64_t hash)
{
    return UINT64_C(1) << hash % 64;
}

/* ---- on the store thread ---- */

/* Drain the worker's deferred updates. Accepts NULL. Does not yield. */
void               fast_drain_worker(struct fast_worker *worker);
/* Apply changed switches. Ends all views and worker leases. */
void               fast_set_switches(struct kv_store *store, struct kv_switches switches);
void               fast_plant(struct kv_store *store, unsigned bugs);
/* These keys have been written. Copy those that workers are likely to need to the recent rows. */
void MAY_YIELD     fast_share_rows(struct kv_store *store, const struct latch_point *points,
                                   size_t count);
bool               fast_has_workers(const struct kv_store *store);
/* As kv_lease_token(). */
struct lease_token fast_lease_token(struct kv_store *store);

/* The gateway must report each change of terms that it has returned: with fast_publish(), or with
 * fast_withdraw() when they end. Both do nothing if there is no such worker lease, and do not
 * yield. Withdrawing a cover drains all deferred updates, so do it while the lock still covers. */
void fast_publish(struct kv_store *store, enum worker_lease_kind kind, const struct fast_terms *t);
void fast_withdraw(struct kv_store *store, enum worker_lease_kind kind, slice key, uint64_t id);

/* ---- on the worker ---- */

/* As the functions of fast_path.h. NULL: out of memory, so the worker has no fast path. */
struct fast_worker *fast_worker_open(struct kv_store *store);
void MAY_YIELD      fast_worker_close(struct fast_worker *worker);
void                fast_worker_upkeep(struct fast_worker *worker);

/* A hint: if the store has held the key's lease recently, the end of its span; else NULL. It is
 * valid until the next yield. */
const slice *fast_lease_end(const struct fast_worker *worker, slice key);

/* The observed timestamps of a transaction's snapshot at a few other stores. */
struct fast_observations {
    size_t count;
    struct {
        uint64_t node;
        hlc_ts   ts;
    } all[4];
};

/* The transaction state that a read under a read lease needs. */
struct fast_follower {
    const struct fast_observations *observed;   /* may be NULL; not used after a yield */
    uint32_t                       *unobserved; /* as kv_txn.unobserved_reads */
    struct metric_counter          *reads;      /* counts reads under read leases */
};

/* As local_get() and local_scan(); unless `b` is NULL, also as read_lease_get() and
 * read_lease_scan(). False: call the store thread instead, which also reports errors. A large scan
 * may call the store thread once, for a snapshot. */
bool MAY_YIELD fast_get(struct fast_worker *worker, const struct fast_follower *b,
                        const struct kv_read *read, slice key, uint64_t hash, struct arena *a,
                        struct engine_value *out);
bool MAY_YIELD fast_scan(struct fast_worker *worker, const struct fast_follower *b,
                         const struct kv_read *read, struct kv_scan *scan);

/* The handler of RPC_KV on a worker, which is `ctx`. It calls the store thread for requests that
 * the fast path cannot serve. */
rpc_call_fn fast_serve;

/* A transaction that takes a lock. The pointers must stay valid until the store thread has ended
 * it. */
struct fast_holder {
    struct lock_owner  *owner;   /* only the store thread dereferences it */
    const _Atomic bool *is_over; /* it no longer needs its locks */
    uint64_t            id;
    uint32_t            process_id, stage;
};

/* As local_lock() or lease_cover(), followed by local_note_read() if l->note is set. Takes the lock
 * only if `keep` would keep it. Returns the env_mono_us() until which no other transaction can get
 * a conflicting lock, whatever happens to the lease. 0: call the store thread instead; the holder
 * may have got the lock nevertheless. */
uint64_t MAY_YIELD fast_lock(struct fast_worker *worker, const struct fast_holder *h,
                             struct kv_lock *l, enum lock_keep keep);

/* Have the store thread call gateway_end_proxy() for an owner that has only shared descriptor
 * locks, all from fast_lock(). The store thread is woken only if a request may be waiting for them,
 * here or at another store. `withdrawals` is the result of fast_withdrawals() before the first of
 * these locks. False: send a message instead. */
bool     fast_end(struct fast_worker *worker, struct lock_owner *owner, uint64_t withdrawals);
uint64_t fast_withdrawals(const struct fast_worker *worker);

/* ---- from the store to the gateway; none yields ---- */

/* The owner has got the lock of a deferred update. Only key, strength and lease are set in `l`. */
void gateway_note_fast_lock(struct kv *kv, struct lock_owner *owner, const struct kv_lock *l);
void gateway_end_proxy(struct kv *kv, struct lock_owner *owner);

/* A worker uses the key. Renew its read lease or cover if that is due, and fill in *out, which is
 * zeroed. False: none is usable now. Neither call counts as demand. */
bool gateway_read_lease_terms(struct kv *kv, slice key, struct fast_terms *out);
bool gateway_cover_terms(struct kv *kv, slice key, struct fast_terms *out);
/* A worker has read this many rows under the read lease, which may have ended. */
void gateway_note_follower_read(struct kv *kv, uint64_t id, size_t rows);
/* A worker has used the cover, which is not withdrawn. `owner` is NULL if it no longer needs the
 * lock. */
void gateway_take_cover(struct kv *kv, uint64_t id, struct lock_owner *owner, slice key,
                        enum lock_strength strength, uint32_t stage);

#endif
