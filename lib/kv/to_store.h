/* lib/kv/to_store.h: all that a gateway asks of the store of its own node.
 *
 * Each function is one request. It is a direct call, which reads and fills the caller's structs. The
 * gateway knows nothing else of the store; to_gateway.h is the other direction.
 *
 * A request for a key finds the lease, does the work, and checks that the lease is still held.
 * *moved: the store does not hold the lease, or has lost it meanwhile; ignore the results. */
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

/* ---- the life of the store ---- */

/* Open the store and serve other nodes. `gateway` gets the store's requests from the beginning. On
 * success *out belongs to the caller; nothing yields after it is set. */
status MAY_YIELD local_open(struct env *env, const struct kv_options *options, struct kv *gateway,
                            struct kv_store **out) MUST_CHECK;
/* Wait, for a limited time, until the locks of all gateways have followed the store's leases. */
void MAY_YIELD   local_await_announcements(struct kv_store *store);
/* Stop serving other nodes, release their locks, and wait for the store's own work. It still serves
 * its gateway. */
void MAY_YIELD   local_stop(struct kv_store *store);
/* After local_stop(), when no request is running. */
void MAY_YIELD   local_close(struct kv_store *store);

/* Garbage collection asks gateway_oldest_read() before each round. */
status           local_gc_start(struct kv_store *store) MUST_CHECK;
void MAY_YIELD   local_gc_stop(struct kv_store *store);
/* As the functions of retention.h. */
void             local_await_retention(struct kv_store *store, struct env_cond *wanted);
void             local_set_retention(struct kv_store *store, struct retention *r);
status MAY_YIELD local_raise_thresholds(struct kv_store *store, struct kv_span span,
                                        hlc_ts *threshold) MUST_CHECK;
hlc_ts           local_threshold_limit(struct kv_store *store);
/* As kv_register_metrics() and kv_set_load(). */
void             local_register_metrics(struct kv_store *store, struct metrics *m);
void             local_set_load(struct kv_store *store, struct load *l);

/* The store's part of claims_check() and of loan_check(). */
void local_check_locks(const struct kv_store *store);
void local_check_loans(const struct kv_store *store);

/* As in struct kv_work and struct bulk_stats. */
struct local_work {
    uint64_t locks, waiters, latches, prepared, visitors, background, leased;
    uint64_t fences, condensed, void_tickets;
};
struct local_work local_work(const struct kv_store *store);

/* ---- where keys and nodes are: as the functions of range/replicator.h ---- */

enum range_place local_find(struct kv_store *store, slice key, struct range_lease *out,
                            uint64_t *leader_node);
bool             local_holds(struct kv_store *store, struct lease_id lease);
bool             local_copy(struct kv_store *store, slice key, struct range_copy *out);
bool             local_may_ingest(struct kv_store *store);
enum peer_health local_health(struct kv_store *store, uint64_t node_id);
/* As engine_span_cuts(), whoever has the leases. */
status MAY_YIELD local_span_cuts(struct kv_store *store, struct kv_span span, size_t parts,
                                 struct arena *a, struct cuts *out) MUST_CHECK;
/* As meta_index_find(). */
size_t MAY_YIELD local_find_routes(struct kv_store *store, slice key, struct arena *a,
                                   struct route out[META_INDEX_ANSWER_MAX]);
/* Whether that node has not missed a report: a hint also about nodes that share no range. */
bool             local_hears_reports(const struct kv_store *store, uint64_t node_id);
/* Whether a node of version 1 has reported lately. Its leases do not wait for promise_us. */
bool             local_has_old_peers(const struct kv_store *store);

/* ---- any request of kv.proto that holds no lock ---- */

/* Serve it as that of another node; *answer is in `a`. The functions below save the message. */
status MAY_YIELD local_serve(struct kv_store *store, const Kv__Request *q, struct arena *a,
                             Kv__Answer **answer) MUST_CHECK;

/* ---- reads ---- */

/* As kv_get(). A closed timestamp (closed.h) takes the place of the lease, here and in scans. */
status MAY_YIELD local_get(struct kv_store *store, const struct kv_read *read, slice key,
                           uint64_t hash, struct arena *a, struct engine_value *out, bool *moved)
    MUST_CHECK;
/* The first piece of the span, as far as the range goes. */
status MAY_YIELD local_scan(struct kv_store *store, const struct kv_read *read,
                            struct kv_scan *scan, bool *moved) MUST_CHECK;

/* The newest time at which this store's replicas without a lease can answer the spans; with `count` 0,
 * all their keys. HLC_TS_MAX: it has no such replica, or timestamps are not closed. */
hlc_ts   local_closed_ts(struct kv_store *store, const struct kv_span *spans, size_t count);
/* As closer_hold_of_others(). */
hlc_ts   local_hold_of_others(struct kv_store *store);
/* As kv_closed_reads(), and the switch of struct kv_switches. */
uint64_t local_follower_reads(const struct kv_store *store);
void     local_set_closing(struct kv_store *store, bool is_on);

/* A refresh over several ranges, one after the other. */
struct refresh {
    uint64_t              txn_id;
    const struct kv_span *spans;
    size_t                count;
    hlc_ts                from, to;
    struct arena         *arena;  /* for `resume`; made when it is needed */
    size_t                at;     /* spans before it are done */
    slice                 resume; /* where to continue in that span; empty: at its start */
    bool                  changed;
};

static inline bool refresh_is_done(const struct refresh *r)
{
    return r->changed || r->at == r->count;
}

static inline struct arena *refresh_arena(struct env *env, struct refresh *r)
{
    if (r->arena == NULL)
        r->arena = arena_new(env_heap(env), NULL);
    return r->arena;
}

/* Refresh the spans that follow each other on this store; *moved: the next one is elsewhere. */
status MAY_YIELD local_refresh(struct kv_store *store, struct refresh *r, bool *moved) MUST_CHECK;

/* A read of the store's replica under a loan (loan.h). */
struct borrowed_read {
    struct kv_read read;
    struct kv_span span;    /* of the loan; not used after the first yield */
    uint64_t       version; /* of the replica, when the loan began */
    bool           is_long; /* a scan may reach beyond `span`, and then stops at its bound */
};

/* As local_get() and local_scan(). The read is recorded before the first yield. False: the result
 * does not count, so ask the leaseholder, which also reports errors. */
bool MAY_YIELD local_borrowed_get(struct kv_store *store, const struct borrowed_read *r, slice key,
                                  uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD local_borrowed_scan(struct kv_store *store, const struct borrowed_read *r,
                                   struct kv_scan *scan);

/* A transaction with these marks is about to write. Does not yield. */
void local_note_global(struct kv_store *store, struct global_marks m);

/* ---- locks ----------------------------------------------------------------------------------------
 * An owner of these requests is that of a struct kv_txn: see gateway_take_lock(). */

/* As kv_lock(). */
status MAY_YIELD local_lock(struct kv_store *store, struct lock_owner *o, struct kv_lock *l,
                            bool *moved) MUST_CHECK;
/* Record that `l` was read at `ts`. False: the lease of the lock is gone. */
bool local_note_read(struct kv_store *store, uint64_t txn_id, const struct kv_lock *l, hlc_ts ts);
/* Serve one item of a batch, in `item->stage`. *lease is that of a lock. After an error, or if the
 * outcome stays KV_ITEM_OPEN, `o` may hold the lock all the same. */
status MAY_YIELD local_batch_item(struct kv_store *store, struct lock_owner *o,
                                  const struct kv_read *read, struct kv_item *item, struct arena *a,
                                  struct lease_id *lease) MUST_CHECK;
/* As kv_lock_span(). */
bool local_lock_span(struct kv_store *store, struct lock_owner *o, slice first, slice last);
/* Replace many row locks of `o` by few locks on spans, in each lease by itself. */
void MAY_YIELD local_condense(struct kv_store *store, struct lock_owner *o);
/* As kv_undo_locks() and kv_end(), for the locks at this store. */
void MAY_YIELD local_undo_locks(struct kv_store *store, struct lock_owner *o, uint32_t stage);
void           local_release_locks(struct kv_store *store, struct lock_owner *o, bool may_yield);

/* Judge the claims, and give `o` the locks that pass to this store. The verdicts are in `a`. */
Kv__Verdicts *local_reclaim(struct kv_store *store, struct lock_owner *o, const Kv__Reclaim *m,
                            struct arena *a);
/* Whether the store has the locks of `key`: a lease has begun and not ended. */
bool          local_keeps_locks_of(const struct kv_store *store, slice key);
/* Tell `fn`, which must not yield, the leases of the locks of `o`; some more than once. False: a lock
 * has none at the moment. */
typedef void  lease_id_fn(void *ctx, struct lease_id lease);
bool          local_leases_of(struct kv_store *store, const struct lock_owner *o, lease_id_fn *fn,
                              void *ctx);

/* As the functions of kv.h with these names. The list has no locks of catalog_lease.h. */
struct lock_info *local_list_locks(const struct kv_store *store, struct arena *a, size_t *count);
struct lock_edge *local_list_waits(const struct kv_store *store, struct arena *a, size_t *count);
size_t            local_waiter_count(const struct kv_store *store);
bool              local_keeps_waiting(const struct kv_store *store, const struct lock_owner *o);
/* The handler of RPC_LOCK_HOLDERS; `ctx` is the store. */
rpc_call_fn       local_serve_holders;
/* The same for RPC_CATALOG_LEASE. */
rpc_call_fn       local_serve_lease;

/* ---- commits in one range ---- */

/* A commit that decides over parts of the transaction which other ranges have prepared. */
struct commit_decision {
    slice anchor; /* the first key of the write set: the record of the decision goes with it */
    const slice *parts; /* the name of each other part, for gateway_resolve() */
    size_t       part_count;
    hlc_ts       begun; /* before the first part was prepared */
};

/* Commit a write set in a range of which this store holds the lease. */
struct local_commit {
    struct kv_commit *commit; /* its results are set unless it has moved or is in pieces */
    uint64_t          txn_id;
    const struct commit_decision *decision; /* NULL: there are no other parts */
    /* The store asks these when it holds the latch and has fixed the timestamp. */
    kv_prove_fn                  *prove; /* NULL: nothing was read */
    kv_confirm_fn                *confirm;
    void                         *prove_arg; /* of both */
    bool                          in_pieces; /* out: it is not in one range, and nothing was done */
};
/* Errors as kv_commit(). */
status MAY_YIELD local_commit(struct kv_store *store, struct local_commit *l, bool *moved)
    MUST_CHECK;
/* Whether the transaction whose write set begins with `key` has committed. */
status MAY_YIELD local_outcome(struct kv_store *store, slice key, uint64_t txn_id,
                               struct commit_outcome *out, bool *moved) MUST_CHECK;
/* Write the key of a lock, under the lease of that lock; errors as leaseholder_replace(). */
status MAY_YIELD local_replace(struct kv_store *store, const struct kv_lock *l, slice value,
                               hlc_ts *ts) MUST_CHECK;
/* As kv_increment(), kv_counter_get() and kv_open_runs(). */
status MAY_YIELD local_increment(struct kv_store *store, struct kv_increment *i, bool *moved)
    MUST_CHECK;
status MAY_YIELD local_counter_get(struct kv_store *store, slice key, int64_t *value, bool *found,
                                   bool *moved) MUST_CHECK;
status           local_open_runs(struct kv_store *store, struct engine_runs **out) MUST_CHECK;

/* ---- commits in two phases: the messages Prepare, Resolve and Decide ---- */

/* For how long a decision is kept, counted from the beginning of the commit. Later the answer "not
 * committed" may mean that the decision was dropped. */
enum { KV_DECISION_US = 60 * 1000 * 1000 };

struct local_prepare {
    uint64_t            txn_id;
    const struct latch *latch; /* of the batch */
    slice               anchor, batch;
    hlc_ts              ts;        /* in: the lowest that will do; out: that it may have */
    bool                in_pieces; /* out: it is not in one range, and nothing was done */
};

status MAY_YIELD local_prepare(struct kv_store *store, struct local_prepare *p, bool *moved)
    MUST_CHECK;
status MAY_YIELD local_resolve(struct kv_store *store, slice key, uint64_t txn_id, hlc_ts ts,
                               bool *moved) MUST_CHECK;
status MAY_YIELD local_decide(struct kv_store *store, slice anchor, uint64_t txn_id,
                              bool *committed, hlc_ts *ts, bool *moved) MUST_CHECK;
void local_forget_decision(struct kv_store *store, slice anchor, uint64_t txn_id, bool *moved);

/* ---- parallel commits: see store/stage.h ---- */

struct stage_piece {
    slice batch; /* of the share's */
    bool  is_staged;
};

enum stage_result {
    STAGE_MOVED,    /* nothing was done: some key's lease is not here */
    STAGE_BUSY,     /* nothing was done: a latch is in the way */
    STAGE_PROPOSED, /* see the pieces; one that is not staged never will be by this request */
    STAGE_COMMITTED /* all are staged, and there are no other parts */
};

/* The writes of a transaction that go to one store: puts and deletes in order of key. */
struct stage_share {
    uint64_t            txn_id;
    slice               batch;
    const uint64_t     *fresh; /* ascending positions of the keys that have no version yet */
    size_t              fresh_count;
    const slice        *others; /* first keys of other parts, through which all can be reached */
    size_t              other_count;
    hlc_ts              begun; /* before any part was staged */
    hlc_ts              ts;    /* in: the lowest that will do, 0: now. Out: that of the parts */
    /* Above `proved_ts` the reads must be proved from `read_ts` on. NULL: there are none. */
    hlc_ts              read_ts, proved_ts;
    kv_prove_fn        *prove;
    kv_confirm_fn      *confirm;
    void               *prove_arg; /* of both */
    struct arena       *arena;     /* for the pieces */
    /* Results. */
    enum stage_result   result;
    struct stage_piece *pieces;
    size_t              piece_count;
    bool                pushed, refreshed;
};

/* Cut the share into parts and stage them all at once. OUTCOME_UNKNOWN: all may be staged. After any
 * other error some part never will be. */
status MAY_YIELD local_stage(struct kv_store *store, struct stage_share *s) MUST_CHECK;
/* The transaction has committed at `ts`, or never will (0). */
status MAY_YIELD local_verdict(struct kv_store *store, uint64_t txn_id, hlc_ts ts) MUST_CHECK;
/* All parts are resolved, but the coordinator may still ask for the verdict. */
void             local_note_told(struct kv_store *store, uint64_t txn_id);

/* The answer to a Probe. */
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
/* The numbers that follow `prefix` in the store's keys, whether it leads them or not; in `a`. */
status MAY_YIELD local_list_records(struct kv_store *store, slice prefix, struct arena *a,
                                    uint64_t **ids, size_t *count) MUST_CHECK;
/* Wait until all that was proposed to the key's range is applied, also what its proposer has given
 * up. SERIALIZATION: the lease is not here. */
status MAY_YIELD local_drain_log(struct kv_store *store, slice key) MUST_CHECK;
void             local_plant_bulk_bug(struct kv_store *store, enum bulk_bug bug);

#endif
