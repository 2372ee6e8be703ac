/* lib/kv/to_fast_path.h: what a gateway asks of its store for fast_path.h. */
#ifndef LINERA_KV_TO_FAST_PATH_H
#define LINERA_KV_TO_FAST_PATH_H

#include <stdatomic.h>

#include "base/metrics.h"
#include "kv/fast_path.h"
#include "kv/switches.h"
#include "kv/to_store.h"

/* The fast path as one worker has it. */
struct fast_lane;

/* What lets a worker serve a key. */
enum promise_kind {
    PROMISE_LEASE, /* this store has the lease */
    PROMISE_LOAN,  /* the gateway has borrowed the reads: loan.h */
    PROMISE_COVER, /* the gateway's lease has a shared lock on the descriptor: catalog_lease.h */
    PROMISE_PAST,  /* the replica has a closed timestamp: closed.h */
    PROMISE_KINDS
};

enum { FAST_BLOCK_WORDS = 16 };

/* The state of a loan or a cover. Times are env_mono_us(). */
struct fast_terms {
    uint64_t           id;   /* never used again */
    struct kv_span     span; /* borrowed; a cover has only its start */
    uint64_t           until_us, renew_us;
    enum lock_strength strength; /* of a cover */
    /* Of a loan. */
    uint64_t           lender, version;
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

/* ---- at the home ---- */

/* Take in the notices of the lane. Accepts NULL. Does not yield. */
void fast_gather_lane(struct fast_lane *lane);
/* End all views and promises, because some switch has changed. */
void fast_set_switches(struct kv_store *store, struct kv_switches switches);
void fast_plant(struct kv_store *store, unsigned bugs);
bool fast_has_workers(const struct kv_store *store);

/* The gateway must report each change of terms that it has given: by fast_show(), or by fast_withdraw()
 * when they end. Both do nothing if workers have no such promise, and do not yield. The withdrawal of a
 * cover takes in all notices, so it comes while the lock still covers. */
void fast_show(struct kv_store *store, enum promise_kind kind, const struct fast_terms *t);
void fast_withdraw(struct kv_store *store, enum promise_kind kind, slice key, uint64_t id);

/* ---- on the worker ---- */

/* As the functions of fast_path.h. NULL: there is no memory, and the worker does without. */
struct fast_lane *fast_lane_open(struct kv_store *store);
void MAY_YIELD    fast_lane_close(struct fast_lane *lane);
void              fast_lane_upkeep(struct fast_lane *lane);

/* A hint: the store has held the lease of the key lately. */
bool fast_leads(const struct fast_lane *lane, slice key);

/* The clocks of some other stores, as a transaction's snapshot has observed them. */
struct fast_observations {
    size_t count;
    struct {
        uint64_t node;
        hlc_ts   ts;
    } all[4];
};

/* What a read under a loan needs of its transaction. */
struct fast_borrower {
    const struct fast_observations *observed;   /* may be NULL; not used after a yield */
    uint32_t                       *unobserved; /* as kv_txn.unobserved_reads */
    struct metric_counter          *reads;      /* that loans have served */
};

/* As local_get() and local_scan(); unless `b` is NULL, also as borrowed_get() and borrowed_scan(). False:
 * ask the home, which also reports errors. A large scan may call the home once, for a snapshot. */
bool MAY_YIELD fast_get(struct fast_lane *lane, const struct fast_borrower *b,
                        const struct kv_read *read, slice key, uint64_t hash, struct arena *a,
                        struct engine_value *out);
bool MAY_YIELD fast_scan(struct fast_lane *lane, const struct fast_borrower *b,
                         const struct kv_read *read, struct kv_scan *scan);

/* A transaction that takes a lock. The pointers must last until the home has ended it. */
struct fast_holder {
    struct lock_owner  *owner;   /* only the home follows it */
    const _Atomic bool *is_over; /* it needs its locks no longer */
    uint64_t            id;
    uint32_t            process_id, stage;
};

/* As local_lock() or lease_cover(), and local_note_read() if l->note is set. It takes only a lock that is
 * to be kept. Returns the env_mono_us() until which nobody can get a conflicting lock, whatever happens to the
 * lease. 0: ask the home; the holder may have got the lock all the same. */
uint64_t MAY_YIELD fast_lock(struct fast_lane *lane, const struct fast_holder *h, struct kv_lock *l,
                             enum lock_keep keep);

/* Have the home call gateway_end_proxy() for an owner that has only shared locks on descriptors, all
 * from fast_lock(). The home is woken only if somebody may wait for them, here or at another store.
 * `withdrawals` is what fast_withdrawals() gave before the first of them. False: send a letter. */
bool     fast_end(struct fast_lane *lane, struct lock_owner *owner, uint64_t withdrawals);
uint64_t fast_withdrawals(const struct fast_lane *lane);

/* ---- from the store to the gateway; none yields ---- */

/* The owner has got the lock of a notice. Only key, strength and lease are set. */
void gateway_note_fast_lock(struct kv *kv, struct lock_owner *owner, const struct kv_lock *l);
void gateway_end_proxy(struct kv *kv, struct lock_owner *owner);

/* A worker uses the key. Renew its loan or cover if that is due, and fill in *out, which is zeroed.
 * False: there is none that can be used now. Neither counts as demand. */
bool gateway_loan_terms(struct kv *kv, slice key, struct fast_terms *out);
bool gateway_cover_terms(struct kv *kv, slice key, struct fast_terms *out);
/* A worker has read so many rows under the loan, which may have ended. */
void gateway_note_loan_read(struct kv *kv, uint64_t id, size_t rows);
/* A worker has used the cover, which is not withdrawn. `owner` is NULL if it needs the lock no longer. */
void gateway_take_cover(struct kv *kv, uint64_t id, struct lock_owner *owner, slice key,
                        enum lock_strength strength, uint32_t stage);

#endif
