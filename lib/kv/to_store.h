/* lib/kv/to_store.h: the complete interface from a gateway to the store of the same node.
 *
 * Each function is a direct call that reads and fills in the caller's structs. The gateway knows
 * nothing else about the store. to_gateway.h is the other direction.
 *
 * A request for a key finds the lease, does the work, and then checks that the lease is still held.
 * *moved means that the store does not hold the lease or lost it meanwhile. Ignore the results
 * then. */
#ifndef LINERA_KV_TO_STORE_H
#define LINERA_KV_TO_STORE_H

#include "kv/global.h"
#include "kv/kv_locks.h"
#include "kv/lock/owner.h"
#include "kv/options.h"
#include "kv/retention.h"
#include "range/meta_index.h"

struct cuts;
struct kv;
struct kv_store;
struct load;

/* ---- lifecycle ---- */

/* Open the store and start serving other nodes. The store may call `gateway` before this returns.
 * On success *out belongs to the caller; nothing yields after it is set. */
status MAY_YIELD local_open(struct env *env, const struct kv_options *options, struct kv *gateway,
                            struct kv_store **out) MUST_CHECK;
/* Wait, for a limited time, until all gateways have reclaimed their locks in the store's leases. */
void MAY_YIELD   local_await_announcements(struct kv_store *store);
/* Stop serving other nodes, release their locks, and wait for the store's background work. The
 * store still serves its own gateway. */
void MAY_YIELD   local_stop(struct kv_store *store);
/* Call after local_stop(), when no request is running. */
void MAY_YIELD   local_close(struct kv_store *store);

/* Garbage collection calls gateway_oldest_read() before each round. */
status           local_gc_start(struct kv_store *store) MUST_CHECK;
void MAY_YIELD   local_gc_stop(struct kv_store *store);
/* As the functions of retention.h. */
void             local_await_retention(struct kv_store *store, struct env_cond *wanted);
void             local_set_retention(struct kv_store *store, struct retention *r);
status MAY_YIELD local_raise_thresholds(struct kv_store *store, struct kv_span span,
                                        hlc_ts *threshold) MUST_CHECK;
bool             local_wants_retention(struct kv_store *store);
hlc_ts           local_threshold_limit(struct kv_store *store);
/* As kv_register_metrics() and kv_set_load(). */
void             local_register_metrics(struct kv_store *store, struct metrics *m);
void             local_set_load(struct kv_store *store, struct load *l);

/* The store's part of claims_check() and of read_lease_check(). */
void local_check_locks(const struct kv_store *store);
void local_check_read_leases(const struct kv_store *store);

/* As in struct kv_work and struct bulk_stats. */
struct local_work {
    uint64_t locks, waiters, latches, prepared, remote_owners, background, leased;
    uint64_t span_latches, condensed, void_permits;
};
struct local_work local_work(const struct kv_store *store);

/* ---- locating keys and nodes: as the functions of range/replicator.h ---- */

enum range_place   local_find(struct kv_store *store, slice key, struct range_lease *out,
                              uint64_t *leader_node);
bool               local_holds(struct kv_store *store, struct lease_id lease);
bool               local_copy(struct kv_store *store, slice key, struct range_replica *out);
bool               local_may_ingest(struct kv_store *store);
enum peer_health   local_health(struct kv_store *store, uint64_t node_id);
/* As engine_span_cuts(), regardless of leases. */
status MAY_YIELD   local_span_cuts(struct kv_store *store, struct kv_span span, size_t parts,
                                   struct arena *a, struct cuts *out) MUST_CHECK;
/* NULL on a node without RPC. */
struct meta_index *local_meta_index(struct kv_store *store);
/* Whether that node's reports arrive on time, if any are expected. This health hint also covers
 * nodes that share no range with this one. */
bool               local_hears_reports(const struct kv_store *store, uint64_t node_id);

/* ---- any request of kv.proto that holds no lock ---- */

/* Serve it as if it came from another node; *answer is in `a`. The functions below avoid building
 * the message. */
status MAY_YIELD local_serve(struct kv_store *store, const Kv__Request *q, struct arena *a,
                             Kv__Answer **answer) MUST_CHECK;

/* ---- reads ---- */

/* As kv_get(). A read or scan at a closed timestamp (kv/closed_read.h) needs no lease. */
status MAY_YIELD local_get(struct kv_store *store, const struct kv_read *read, slice key,
                           uint64_t hash, struct arena *a, struct engine_value *out, bool *moved)
    MUST_CHECK;
/* Scan the part of the span that lies in its first range. */
status MAY_YIELD local_scan(struct kv_store *store, const struct kv_read *read,
                            struct kv_scan *scan, bool *moved) MUST_CHECK;

/* The newest timestamp at which this store's follower replicas can serve the spans, or with `count`
 * 0 all their keys. HLC_TS_MAX: it has no such replica, or timestamps are not being closed. */
hlc_ts   local_closed_ts(struct kv_store *store, const struct kv_span *spans, size_t count);
/* As closed_ts_remote_limit(). */
hlc_ts   local_closing_limit(struct kv_store *store);
/* As kv_closed_reads(), and the switch of struct kv_switches. */
uint64_t local_closed_reads(const struct kv_store *store);
void     local_set_closing(struct kv_store *store, bool is_on);

/* The state of a refresh that visits several ranges in order. */
struct refresh {
    uint64_t              txn_id;
    const struct kv_span *spans;
    size_t                count;
    hlc_ts                from, to;
    hlc_ts                limit;  /* of kv_revalidate(); 0: an ordinary refresh */
    struct arena         *arena;  /* for `resume`; created on demand */
    size_t                at;     /* spans before it are done */
    slice                 resume; /* where to continue in that span; empty: at its start */
    struct key_change     change;
};

static inline bool refresh_is_done(const struct refresh *r)
{
    return r->change.is_changed || r->at == r->count;
}

static inline struct arena *refresh_arena(struct env *env, struct refresh *r)
{
    if (r->arena == NULL)
        r->arena = arena_new(env_heap(env), NULL);
    return r->arena;
}

/* Refresh the consecutive spans that this store serves. *moved: the next one is at another
 * store. */
status MAY_YIELD local_refresh(struct kv_store *store, struct refresh *r, bool *moved) MUST_CHECK;

/* A read of the local replica under a read lease (kv/read_lease.h). */
struct follower_read {
    struct kv_read read;
    struct kv_span span;    /* of the read lease; not used after the first yield */
    uint64_t       version; /* of the replica, when the read lease began */
    bool           is_long; /* a scan may extend beyond `span`, and then stops at its end */
};

/* As local_get() and local_scan(). The read is recorded before the first yield. False: the result
 * is invalid, so send the read to the leaseholder, which also reports errors. */
bool MAY_YIELD local_follower_get(struct kv_store *store, const struct follower_read *r, slice key,
                                  uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD local_follower_scan(struct kv_store *store, const struct follower_read *r,
                                   struct kv_scan *scan);

/* The handler of RPC_LOAN; `ctx` is the store. */
rpc_call_fn local_serve_read_lease;

/* row_cache.h. From now on, respect cache leases, and grant them. */
void local_start_caches(struct kv_store *store);
/* The result of a poll of the cache list that began at `polled_us`. */
void local_set_cache_list(struct kv_store *store, slice list, uint64_t polled_us);
/* Whether the store has applied table writes as a follower since the last call. */
bool local_has_followed_writes(struct kv_store *store);
/* Whether writes may be waiting for a poll. */
bool local_awaits_cache_list(const struct kv_store *store);

/* A transaction that has marked this storage as global is about to write. Does not yield. */
void local_note_global(struct kv_store *store, struct global_set m);

/* ---- locks ----
 *
 * Each owner here is embedded in a struct kv_txn: see gateway_take_lock(). */

/* As kv_lock(). */
status MAY_YIELD local_lock(struct kv_store *store, struct lock_owner *o, struct kv_lock *l,
                            bool *moved) MUST_CHECK;
/* Record that `l` was read at `ts`. False: the lock's lease has ended. */
bool local_note_read(struct kv_store *store, uint64_t txn_id, const struct kv_lock *l, hlc_ts ts);
/* Serve one item of a batch (batch.h), in the lock stage `item->stage` (lock/owner.h). For a lock,
 * *lease is set to its lease. After an error, or if the outcome stays KV_ITEM_OPEN, `o` may hold
 * the lock nevertheless. */
status MAY_YIELD local_batch_item(struct kv_store *store, struct lock_owner *o,
                                  const struct kv_read *read, struct kv_item *item, struct arena *a,
                                  struct lease_id *lease) MUST_CHECK;
/* Replace many row locks of `o` by a few span locks, separately in each lease. */
void MAY_YIELD   local_condense(struct kv_store *store, struct lock_owner *o);
/* As kv_undo_locks() and kv_end(), for the locks at this store. */
void MAY_YIELD   local_undo_locks(struct kv_store *store, struct lock_owner *o, uint32_t stage);
void             local_release_locks(struct kv_store *store, struct lock_owner *o, bool may_yield);

/* Accept or refuse each claim, and give `o` the locks of the accepted ones. The results are in
 * `a`. */
Kv__Reclaimed *local_reclaim(struct kv_store *store, struct lock_owner *o, const Kv__Reclaim *m,
                             struct arena *a);
/* Whether the lock table has the locks of `key`: a lease has begun and not ended. */
bool           local_keeps_locks_of(const struct kv_store *store, slice key);
/* Whether the key's lease is so new that a stalled gateway may still claim a lock under it. */
bool           local_awaits_claims(const struct kv_store *store, slice key);
/* Call `fn`, which must not yield, for the lease of each lock of `o`; leases may repeat. False:
 * some lock has no lease at the moment. */
typedef void   lease_id_fn(void *ctx, struct lease_id lease);
bool           local_leases_of(struct kv_store *store, const struct lock_owner *o, lease_id_fn *fn,
                               void *ctx);
/* Whether `o` has a span lock, or a lock that `ignores` does not accept. */
typedef bool   lock_test_fn(const void *ctx, slice key, enum lock_strength strength);
bool           local_has_other_lock(const struct kv_store *store, const struct lock_owner *o,
                                    lock_test_fn *ignores, const void *ctx);

/* As the functions of kv.h with these names. The list omits the locks of catalog leases. */
struct lock_info *local_list_locks(const struct kv_store *store, struct arena *a, size_t *count);
struct lock_edge *local_list_waits(const struct kv_store *store, struct arena *a, size_t *count);
size_t            local_waiter_count(const struct kv_store *store);
bool              local_keeps_waiting(const struct kv_store *store, const struct lock_owner *o);
/* The handler of RPC_LOCK_HOLDERS; `ctx` is the store. */
rpc_call_fn       local_serve_holders;
/* The same for RPC_CATALOG_LEASE. */
rpc_call_fn       local_serve_lease;

/* ---- feed.h ---- */

/* The handler of RPC_FEED; `ctx` is the store, and `from` is NULL for its own gateway. */
rpc_call_fn local_serve_feed;
void        local_plant_feed_bugs(struct kv_store *store, uint32_t bugs);

/* ---- commits in one range ---- */

/* For the anchor range's commit in a two-phase commit: it also decides the parts that other ranges
 * have prepared. */
struct commit_decision {
    slice        anchor; /* the write set's first key, which has the decision record */
    const slice *parts;  /* the name of each other part, for gateway_resolve() */
    size_t       part_count;
    hlc_ts       begun; /* a time before the first part was prepared */
};

/* Commit a write set that lies in one range whose lease this store holds. */
struct local_commit {
    struct kv_commit             *commit; /* its results are set unless *moved or `must_split` */
    uint64_t                      txn_id;
    const struct commit_decision *decision; /* NULL: there are no other parts */
    /* The store calls these when it holds the latch and has fixed the timestamp. */
    kv_validate_fn               *validate; /* NULL: nothing was read */
    kv_confirm_fn                *confirm;
    void                         *validate_arg; /* for both */
    bool                          must_split;   /* out: several ranges; nothing was done */
};
/* Errors as kv_commit(). */
status MAY_YIELD local_commit(struct kv_store *store, struct local_commit *l, bool *moved)
    MUST_CHECK;
/* Whether the transaction whose write set begins with `key` has committed. */
status MAY_YIELD local_outcome(struct kv_store *store, slice key, uint64_t txn_id,
                               struct commit_outcome *out, bool *moved) MUST_CHECK;
/* Write a locked key under the lease of its lock. Errors as leaseholder_replace(). */
status MAY_YIELD local_replace(struct kv_store *store, const struct kv_lock *l, slice value,
                               hlc_ts *ts) MUST_CHECK;
/* As kv_increment(), kv_counter_get() and kv_open_runs(). */
status MAY_YIELD local_increment(struct kv_store *store, struct kv_increment *i, bool *moved)
    MUST_CHECK;
status MAY_YIELD local_counter_get(struct kv_store *store, slice key, int64_t *value, bool *found,
                                   bool *moved) MUST_CHECK;
status           local_open_runs(struct kv_store *store, struct engine_runs **out) MUST_CHECK;

/* ---- two-phase commit: the messages Prepare, Resolve and Decide ---- */

/* How long a decision is kept, from the start of the commit. After that, "not committed" may only
 * mean that the decision was deleted. */
enum { KV_DECISION_US = 60 * 1000 * 1000 };

struct local_prepare {
    uint64_t            txn_id;
    const struct latch *latch; /* of the batch */
    slice               anchor, batch;
    hlc_ts              ts;         /* in: lower bound; out: the lowest at which it may commit */
    uint64_t            extra_us;   /* recovery waits this much longer for the decision */
    bool                must_split; /* out: several ranges; nothing was done */
};

status MAY_YIELD local_prepare(struct kv_store *store, struct local_prepare *p, bool *moved)
    MUST_CHECK;
status MAY_YIELD local_resolve(struct kv_store *store, slice key, uint64_t txn_id, hlc_ts ts,
                               bool *moved) MUST_CHECK;
status MAY_YIELD local_decide(struct kv_store *store, slice anchor, uint64_t txn_id,
                              bool *committed, hlc_ts *ts, bool *moved) MUST_CHECK;
void local_forget_decision(struct kv_store *store, slice anchor, uint64_t txn_id, bool *moved);

/* ---- parallel commits: see store/durable/stage.h ---- */

struct stage_part {
    slice batch; /* a slice of the store's batch */
    bool  is_staged;
};

enum stage_result {
    STAGE_MOVED, /* nothing was done: some key's lease is not here */
    STAGE_BUSY,  /* nothing was done: a latch conflicts */
    /* `parts` says which parts were staged. This request will never stage the others. */
    STAGE_PROPOSED,
    STAGE_COMMITTED /* all are staged, and there are no other parts */
};

/* The per-store write set of a parallel commit: puts and deletes in key order. The store splits it
 * into *parts*, one per range. */
struct store_writes {
    uint64_t           txn_id;
    slice              batch;
    const uint64_t    *fresh; /* ascending positions of the keys that have no version yet */
    size_t             fresh_count;
    const slice       *others; /* first keys of other parts, which lead to all parts */
    size_t             other_count;
    hlc_ts             begun; /* a time before any part was staged */
    hlc_ts             ts;    /* in: lower bound, 0: now. Out: the parts' timestamp */
    /* If `ts` ends up above `validated_ts`, the store validates the reads from `read_ts` on.
     * `validate` is NULL if there are no reads. */
    hlc_ts             read_ts, validated_ts;
    kv_validate_fn    *validate;
    kv_confirm_fn     *confirm;
    void              *validate_arg; /* for both */
    struct arena      *arena;        /* for `parts` */
    /* Results. */
    enum stage_result  result;
    struct stage_part *parts;
    size_t             part_count;
    bool               pushed, refreshed;
};

/* Split the writes into parts, and stage all concurrently. OUTCOME_UNKNOWN: all may be staged.
 * After any other error, some part will never be staged. */
status MAY_YIELD local_stage(struct kv_store *store, struct store_writes *s) MUST_CHECK;
/* Apply the decision: the transaction has committed at `ts`, or has aborted (0). */
status MAY_YIELD local_stage_decide(struct kv_store *store, uint64_t txn_id, hlc_ts ts) MUST_CHECK;
/* All parts are resolved, but the coordinator may still query the decision. */
void             local_note_all_resolved(struct kv_store *store, uint64_t txn_id);

/* The result of a Probe. */
enum stage_finding { STAGE_IS_MISSING, STAGE_IS_STAGED, STAGE_IS_COMMITTED };

struct stage_probe {
    enum stage_finding finding;
    hlc_ts             ts;
    slice             *others;
    size_t             other_count;
};

/* ---- large transactions: see bulk.h ---- */

/* The handler of RPC_KV_BULK; `ctx` is the store. */
rpc_call_fn      local_serve_bulk;
/* List the numbers that follow `prefix` in the store's keys, regardless of leases; in `a`. */
status MAY_YIELD local_list_records(struct kv_store *store, slice prefix, struct arena *a,
                                    uint64_t **ids, size_t *count) MUST_CHECK;
struct latched_span {
    uint64_t       txn_id;
    struct kv_span span;
};
/* List the span latches of the store's leases; in `a`. */
struct latched_span *local_list_span_latches(const struct kv_store *store, struct arena *a,
                                             size_t *count);
/* Wait until every proposal to the key's range is applied, including those that their proposer has
 * abandoned. SERIALIZATION: the lease is not here. */
status MAY_YIELD     local_drain_log(struct kv_store *store, slice key) MUST_CHECK;
void                 local_plant_bulk_bug(struct kv_store *store, enum bulk_bug bug);

#endif
