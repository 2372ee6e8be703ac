/* lib/kv/kv.h: the transactional key-value interface: reads, locks and commits on any key.
 *
 * Every node has a *gateway* (struct kv), which routes the requests of the node's transactions,
 * like CockroachDB's DistSender. It also has a *store*, which serves the ranges whose lease the
 * node holds. The gateway calls the local store directly (to_store.h) and other stores by RPC_KV.
 * It splits a request that spans several ranges. In the layers above, "gateway" means the whole
 * node that the client is connected to. request.h defines the requests.
 *
 * A point read, kv_get():
 * 1. On a worker thread, the fast path tries to serve the read (fast_path.h). Otherwise the worker
 *    makes a cross-thread call to the store thread (env/worker.h), which owns gateway and store.
 * 2. The gateway sends the read to the leaseholder, unless a follower, usually the local one, may
 *    serve it under a read lease (kv/read_lease.h) or at a closed timestamp (kv/closed_read.h).
 * 3. The store records the read in its timestamp cache, so that later writes get higher timestamps.
 *    It waits for latched writes up to the read's uncertainty limit, and then reads the newest
 *    version up to that limit from an open latch (store/eval/latch.h), or else from the engine
 *    (store/eval/eval.h).
 * 4. The store checks that it still holds the lease. If not, the gateway retries at the new
 *    leaseholder.
 *
 * A commit, kv_commit(). A transaction locks rows with kv_lock() and buffers its writes in lib/txn,
 * so there are no write intents. The whole write set arrives here at the end. The gateway confirms
 * the locks first, so any wait for a moving lease happens while no latch is held. Then:
 * 1. The leaseholder latches the written keys.
 * 2. It picks a commit timestamp above all reads of these keys by other transactions.
 * 3. It confirms the locks again. If the commit timestamp is above the read timestamp, it validates
 *    that the read set is unchanged in between.
 * 4. It replicates the writes through Raft, and releases the latch when they are applied.
 *
 * That is the one-phase commit of a write set in one range. kv_commit() first tries it at the local
 * store. For other write sets:
 * - One remote range: one-phase commit at its leaseholder.
 * - Several ranges: parallel commit (gateway/kv_parallel.h), or two-phase commit if that declines
 *   (gateway/kv_commit.c).
 * - Larger than memory: the caller uses bulk.h instead.
 *
 * While a range has no leaseholder, e.g. during an election, a request waits. After
 * `retry_timeout_us` it fails with CONNECTION_FAILURE. Cancelling the fiber ends the wait.
 *
 * Locks are in memory, and follow their lease when it moves (kv_locks.h). Other stores keep this
 * node's locks as long as it sends regular reports; kv_open() starts the reporting fiber. A
 * transaction loses its locks if its node does not respond in time. kv_confirm_locks() and
 * kv_commit() then return SERIALIZATION.
 *
 * Workers may call the functions that a transaction needs. The others are for the store thread. */
#ifndef LINERA_KV_KV_H
#define LINERA_KV_KV_H

#include "kv/global.h"
#include "kv/lock/owner.h"
#include "kv/options.h"
#include "kv/request.h"

/* A node's gateway. */
struct kv;

/* Open the gateway and the store of a node. On success *out belongs to the caller. */
status MAY_YIELD kv_open(struct env *env, const struct kv_options *options, struct kv **out)
    MUST_CHECK;
/* All transactions of this node must have ended. Those of other nodes lose their locks here.
 * Accepts NULL. */
void MAY_YIELD kv_close(struct kv *kv);

/* Counts of work in progress; all zero when no transaction runs. */
struct kv_work {
    uint64_t locks, waiters;
    uint64_t latches, prepared; /* keys of writes in flight, and of prepared writes */
    uint64_t distributed_txns;  /* local transactions that have used other nodes */
    uint64_t remote_owners;     /* lock owners from other nodes */
    uint64_t background;        /* running background fibers */
    uint64_t leased;            /* locks of catalog leases; not counted above */
};
void     kv_work(const struct kv *kv, struct kv_work *out);
uint64_t kv_node_id(const struct kv *kv);
bool     kv_is_alone(const struct kv *kv);

/* The number of reads that this node has served under a read lease (kv/read_lease.h). */
uint64_t kv_read_lease_reads(const struct kv *kv);
/* The metrics stay registered until kv_close(). */
void     kv_register_metrics(struct kv *kv, struct metrics *m);

/* For higher layers that call their peers. NULL: this is a single-node deployment. */
struct rpc *kv_rpc(const struct kv *kv);
/* List at most `max` of the cluster's nodes, as this node knows them. Returns their number. */
size_t      kv_nodes(const struct kv *kv, uint64_t *nodes, size_t max);

/* Called for each key of KEY_SPACE_SYSTEM that is written by a transaction which this node did not
 * commit itself, if this store has a replica of the key. An empty key means that any key may have
 * changed: a lease has begun here, or a span was cleared. Spurious calls are possible. Must not
 * yield. */
typedef void kv_system_write_fn(void *ctx, slice key);
void         kv_on_system_write(struct kv *kv, kv_system_write_fn *fn, void *ctx);

/* Broadcast a *hint*, bytes that this layer does not interpret, to all other nodes, best effort.
 * lib/txn sends its contention statistics this way (txn/adaptive.h). Does not yield. */
void         kv_send_hint(struct kv *kv, slice hint);
/* Called for each hint from another node; `hint` is borrowed. Must not yield. NULL: ignore
 * hints. */
typedef void kv_hint_fn(void *ctx, slice hint);
void         kv_on_hint(struct kv *kv, kv_hint_fn *fn, void *ctx);

/* ---- transactions ---- */

enum { KV_TXN_LEASES = 4 };

/* The dispatch state of a transaction that runs on a worker: see gateway/dispatch.h. */
struct kv_dispatch {
    struct kv_proxy *proxy; /* NULL: the gateway does not know the transaction */
    unsigned         calls_in_flight;
    size_t           claim_count, claims_size;
    uint64_t         sure_until_us;
    bool             has_participants;
};

/* This layer's state of one transaction. The transaction zeroes it and sets owner.id. It increments
 * `snapshot` whenever it takes a new read timestamp from the clock. */
struct kv_txn {
    struct lock_owner      owner;        /* its locks in the local lock table */
    struct kv_participant *participants; /* the other stores that it has used */
    struct list            link;         /* in the gateway's distributed transactions */
    uint32_t               snapshot;
    bool                   records_limit; /* for all its reads: see struct kv_read */
    bool                   has_ended;
    struct claims         *claims;         /* its other locks; NULL: it never had any */
    struct lock_request   *lock_request;   /* its remote lock request in flight */
    struct kv_batch       *batch;          /* its batch in flight (batch.h) */
    uint64_t               round_trips;    /* reads, locks and batches served by other stores */
    uint64_t               reads;          /* of those, single reads and scans */
    uint64_t               coverable;      /* of those, locks that a catalog lease could cover */
    uint64_t               leasable_reads; /* of those, reads that a read lease will soon serve */
    /* How many more reads a follower may serve under a read lease before the transaction must
     * observe the leaseholder's clock (request.h). */
    uint32_t               unobserved_reads;
    struct cover          *covers; /* its locks under catalog leases, newest first */
    /* The latest *guarantee* passed to other stores for these locks: a time before which no
     * conflicting lock is granted. 0: none. */
    uint64_t               safe_until_us;
    uint64_t               client; /* from env_request() when it began */
    struct global_set      global;
    size_t                 global_capacity;
    /* The range leases under which `owner` holds locks. */
    struct lease_id        leases[KV_TXN_LEASES], *more_leases;
    size_t                 lease_count, more_capacity;
    bool                   has_own_rows; /* those locks may not all be shared descriptor locks */
    uint64_t               leases_held_us;
    /* Set by the caller: another node may query the outcome of its commit by its id. */
    bool                   commits_once;
    uint32_t               attempt; /* of its commit: see message Request of kv.proto */

    struct kv_dispatch dispatch;
};

/* Save and restore the observed timestamps: the clocks of other stores as the current snapshot
 * first saw them, which bound its uncertainty interval. For a transaction that returns to an
 * earlier snapshot. */
void kv_save_observed(const struct kv_txn *t, struct buf *out);
void kv_restore_observed(struct kv_txn *t, slice saved);

/* Release all locks, and forget the transaction. Only stores where it may hold locks get an
 * RPC_KV_END. With `may_yield`, other fibers may run meanwhile. */
void kv_end(struct kv *kv, struct kv_txn *t, bool may_yield);

/* Start garbage collection; see eval_gc_start(). `oldest` covers this node's transactions. */
status         kv_gc_start(struct kv *kv, kv_oldest_read_fn *oldest, void *ctx) MUST_CHECK;
void MAY_YIELD kv_gc_stop(struct kv *kv);

/* ---- reads ----
 *
 * These functions set read->txn_id, read->observed and read->records_limit. */

/* Read the newest version of `key` up to the uncertainty limit: read->limit, lowered by the
 * observed timestamp. `hash` is key_hash(key), and the value is a copy in `a`. If out->ts is above
 * read->ts, the version is uncertain: the caller must advance its read timestamp to out->ts. Errors
 * as eval_get(). */
status MAY_YIELD kv_get(struct kv *kv, struct kv_txn *t, struct kv_read *read, slice key,
                        uint64_t hash, struct arena *a, struct engine_value *out) MUST_CHECK;

/* Read the next rows of a span. The scan ends with KV_SCAN_LIMIT at a range boundary, perhaps
 * without a row. */
status MAY_YIELD kv_scan(struct kv *kv, struct kv_txn *t, struct kv_read *read,
                         struct kv_scan *scan) MUST_CHECK;

/* Set *changed if any key of the spans was written in (from, to], and record the spans as read at
 * `to`. See eval_refresh(). */
status MAY_YIELD kv_refresh(struct kv *kv, uint64_t txn_id, const struct kv_span *spans,
                            size_t count, hlc_ts from, hlc_ts to, bool *changed) MUST_CHECK;
/* The same, and report one of the writes. */
status MAY_YIELD kv_find_change(struct kv *kv, uint64_t txn_id, const struct kv_span *spans,
                                size_t count, hlc_ts from, hlc_ts to, struct key_change *change)
    MUST_CHECK;

/* Estimate the size of the span's live keys, in bytes. */
status MAY_YIELD kv_span_size(struct kv *kv, slice start, slice end, uint64_t *size) MUST_CHECK;

/* ---- locks ---- */

/* Take a row lock at the key's leaseholder. Waits and errors as lock_acquire(). */
status MAY_YIELD kv_lock(struct kv *kv, struct kv_txn *t, struct kv_lock *l) MUST_CHECK;

/* As lock_table_list(). Omits the locks that catalog leases hold, and adds the locks of local
 * transactions that such leases cover. */
struct lock_info *kv_list_locks(const struct kv *kv, struct arena *a, size_t *count);

/* As lock_table_edges() and lock_table_waiter_count(), for the local store. */
struct lock_edge *kv_list_waits(const struct kv *kv, struct arena *a, size_t *count);
size_t            kv_waiter_count(const struct kv *kv);
/* Whether another transaction waits at the local store for a lock of `t`. */
bool              kv_keeps_waiting(const struct kv *kv, const struct kv_txn *t);

enum kv_certainty {
    KV_LOCKS_RECENT,  /* held 100 ms ago, or 1 s if distant: enough to begin a statement */
    KV_LOCKS_CURRENT, /* held at the time of the call */
    KV_LOCKS_ASKED,   /* query the stores, ignoring confirmations and guarantees */
};

/* Confirm that no other transaction can have got a lock that conflicts with one of `t`. Sends no
 * message if the stores have responded recently. Waits while a lease moves. SERIALIZATION: a lock
 * is permanently lost. CANCELLED. */
status MAY_YIELD kv_confirm_locks(struct kv *kv, struct kv_txn *t, enum kv_certainty certainty)
    MUST_CHECK;

/* Whether `st`, which is borrowed, is that SERIALIZATION. */
bool kv_is_lock_loss(status st);

/* The bytes that this node uses to record the transaction's locks at other stores. */
size_t kv_claims_size(const struct kv_txn *t);

/* Release the locks taken from `stage` on, at all stores. A lock stage numbers the locks that can
 * be undone together, like a savepoint (lock/owner.h). The transaction must have begun a new stage.
 * A store that misses the message keeps the locks until kv_end(). */
void MAY_YIELD kv_undo_locks(struct kv *kv, struct kv_txn *t, uint32_t stage);

/* Record a read at `ts` of the version that kv_lock() returned: the transaction relies on it being
 * the newest at that time. SERIALIZATION: the lease has moved, and there is a newer one. */
status MAY_YIELD kv_note_read(struct kv *kv, struct kv_txn *t, const struct kv_lock *l, hlc_ts ts)
    MUST_CHECK;

/* ---- writes ---- */

/* Commit the transaction's write set atomically. If a failover loses a commit without a read set,
 * it is attempted again under the same locks.
 * - SERIALIZATION: its read set has changed, or locks were lost. Nothing was written.
 * - OUTCOME_UNKNOWN: it may or may not have committed.
 * - CANCELLED: only before the writes are proposed. */
status MAY_YIELD kv_commit(struct kv *kv, struct kv_txn *t, struct kv_commit *c) MUST_CHECK;

/* Open spill runs for a transaction whose writes do not fit in memory. FEATURE_NOT_SUPPORTED: the
 * engine is in-memory, or other nodes have replicas of this store's data. */
status           kv_open_runs(struct kv *kv, struct engine_runs **out) MUST_CHECK;
/* Lock the keys [first, last] of one index FOR UPDATE, without waiting for other transactions. If
 * that is not granted, the keys in the first ranges may stay locked. Errors as kv_lock(). */
status MAY_YIELD kv_lock_span(struct kv *kv, struct kv_txn *t, slice first, slice last,
                              bool *is_granted) MUST_CHECK;

/* As eval_increment(). If a response is lost, the increment may be applied more than once. */
status MAY_YIELD kv_increment(struct kv *kv, struct kv_increment *i) MUST_CHECK;
/* Read the newest value of a counter. *found is false if it has none. */
status MAY_YIELD kv_counter_get(struct kv *kv, slice key, int64_t *value, bool *found) MUST_CHECK;

#endif
