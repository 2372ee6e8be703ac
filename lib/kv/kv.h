/* lib/kv/kv.h: the way of a transaction to its keys, wherever they are.
 *
 * Each request goes to the store that holds the lease of its range: to this node's store by a
 * direct call (to_store.h), or to another node by RPC_KV. While a range has no leaseholder, e.g.
 * during an election, the request waits; after `patience_us` it fails with CONNECTION_FAILURE.
 * Cancelling the fiber ends the wait. A request that spans several ranges is split.
 *
 * Locks follow their lease when it moves. A transaction loses them when its node does not answer in
 * time; then kv_confirm_locks() and kv_commit() give SERIALIZATION.
 *
 * Other nodes keep this node's locks as long as it reports regularly; kv_open() starts the fiber
 * that reports.
 *
 * The gateway belongs to the node's home (env/worker.h). Workers may call what a transaction needs. */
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
/* No transaction of this node may be left; those of others lose their locks. Accepts NULL. */
void MAY_YIELD kv_close(struct kv *kv);

/* Work under way; zeroes when there is no transaction. */
struct kv_work {
    uint64_t locks, waiters;
    uint64_t latches, prepared; /* keys of writes in flight, and of prepared writes */
    uint64_t travellers;        /* transactions of this node that have used other nodes */
    uint64_t visitors;          /* of other nodes, here */
    uint64_t background;        /* running background fibers */
    uint64_t leased;            /* locks here that catalog_lease.h keeps; not among the above */
};
void     kv_work(const struct kv *kv, struct kv_work *out);
uint64_t kv_node_id(const struct kv *kv);
bool     kv_is_alone(const struct kv *kv);

/* The reads that this node has served as a follower (loan.h). */
uint64_t kv_loan_reads(const struct kv *kv);
/* Until kv_close(). */
void     kv_register_metrics(struct kv *kv, struct metrics *m);

/* For higher layers that speak to their peers; NULL: this node is alone. */
struct rpc *kv_rpc(const struct kv *kv);
/* The nodes of the cluster as far as this one knows, `max` at most. Returns their number. */
size_t      kv_nodes(const struct kv *kv, uint64_t *nodes, size_t max);

/* Called for each key of KEY_SPACE_SYSTEM that was written, as far as this store has replicas of
 * it, by transactions that this node did not commit itself. With an empty key anything may have
 * changed: when its lease begins here, and for whole spans. May be called without need. Must not
 * yield. */
typedef void kv_system_write_fn(void *ctx, slice key);
void         kv_on_system_write(struct kv *kv, kv_system_write_fn *fn, void *ctx);

/* Send a hint to all other nodes, without a yield. It may be lost. */
void         kv_send_hint(struct kv *kv, slice hint);
/* Called for each hint of another node, which it borrows. Must not yield. NULL: ignore hints. */
typedef void kv_hint_fn(void *ctx, slice hint);
void         kv_on_hint(struct kv *kv, kv_hint_fn *fn, void *ctx);

/* ---- transactions ---- */

enum { KV_TXN_LEASES = 4 };

/* Of a transaction on a worker: gateway/relay.h. */
struct kv_relay {
    struct kv_proxy *proxy; /* NULL: the gateway does not know the transaction */
    unsigned         trips_under_way;
    size_t           claim_count, claims_size;
    uint64_t         sure_until_us;
    bool             has_contacts;
};

/* What the stores know of one transaction. Zeroed and given owner.id by the transaction, which adds
 * one to `snapshot` whenever it begins to read at a time of now. */
struct kv_txn {
    struct lock_owner   owner;    /* its locks under this store's leases */
    struct kv_contact  *contacts; /* other stores that it has asked */
    struct list         link;     /* those with contacts */
    uint32_t            snapshot;
    bool                records_limit; /* of all its reads: see struct kv_read */
    bool                has_ended;
    struct claims      *claims; /* its other locks; NULL: there never were any */
    struct lock_errand *errand; /* the lock that it is asking another store for */
    struct kv_batch    *batch;  /* the one that is under way (batch.h) */
    uint64_t            trips;  /* reads, locks and batches that other stores have answered */
    uint64_t            reads;  /* single reads and scans among them */
    uint64_t      coverable; /* locks among them that a lease would cover if they were frequent */
    uint64_t      lendable;  /* reads among them that a loan (loan.h) will soon serve */
    /* Reads that a loan may serve before the snapshot has asked the leaseholder for anything. */
    uint32_t      unobserved_reads;
    struct cover *covers; /* catalog_lease.h: the newest of the locks that this node holds for it */
    uint64_t      promised_us; /* other stores were told that these are safe until then; 0: none */
    uint64_t      client;      /* of env_request() when it began */
    struct global_marks global;
    size_t              global_capacity;
    /* The leases of the locks of `owner`. */
    struct lease_id     leases[KV_TXN_LEASES], *more_leases;
    size_t              lease_count, more_capacity;
    bool     has_own_rows; /* some of those locks may be other than shared ones on descriptors */
    uint64_t leases_held_us;

    struct kv_relay relay;
};

/* The clocks of other stores as the current snapshot has observed them, which bound its
 * uncertainty. A transaction that returns to an earlier snapshot saves and restores them. */
void kv_save_observed(const struct kv_txn *t, struct buf *out);
void kv_restore_observed(struct kv_txn *t, slice saved);

/* Release all locks, everywhere, and forget the transaction. `may_yield` lets others run in
 * between. */
void kv_end(struct kv *kv, struct kv_txn *t, bool may_yield);

/* Start garbage collection; see eval_gc_start(). `oldest` speaks for this node's transactions. */
status         kv_gc_start(struct kv *kv, kv_oldest_read_fn *oldest, void *ctx) MUST_CHECK;
void MAY_YIELD kv_gc_stop(struct kv *kv);

/* ---- reads --------------------------------------------------------------------------------------
 * read->txn_id, read->observed and read->records_limit are filled in here. */

/* As eval_get(); the value is a copy in `a`. */
status MAY_YIELD kv_get(struct kv *kv, struct kv_txn *t, struct kv_read *read, slice key,
                        uint64_t hash, struct arena *a, struct engine_value *out) MUST_CHECK;

/* As eval_scan(); KV_SCAN_LIMIT where the range ends, perhaps without a row. */
status MAY_YIELD kv_scan(struct kv *kv, struct kv_txn *t, struct kv_read *read,
                         struct kv_scan *scan) MUST_CHECK;

/* As eval_refresh(). */
status MAY_YIELD kv_refresh(struct kv *kv, uint64_t txn_id, const struct kv_span *spans,
                            size_t count, hlc_ts from, hlc_ts to, bool *changed) MUST_CHECK;

/* About how many bytes the live keys of the span take. */
status MAY_YIELD kv_span_size(struct kv *kv, slice start, slice end, uint64_t *size) MUST_CHECK;

/* ---- locks ---- */

/* As lock_acquire(). */
status MAY_YIELD kv_lock(struct kv *kv, struct kv_txn *t, struct kv_lock *l) MUST_CHECK;

/* As lock_table_list(), without the locks of catalog_lease.h, and with those that this node covers. */
struct lock_info *kv_list_locks(const struct kv *kv, struct arena *a, size_t *count);

/* As lock_table_edges() and lock_table_waiter_count(), of this node's store. */
struct lock_edge *kv_list_waits(const struct kv *kv, struct arena *a, size_t *count);
size_t            kv_waiter_count(const struct kv *kv);
/* Whether a transaction waits at this node's store for a lock of `t`. */
bool              kv_keeps_waiting(const struct kv *kv, const struct kv_txn *t);

enum kv_certainty {
    KV_LOCKS_RECENT,    /* up to a tenth of a second ago: enough to begin a statement */
    KV_LOCKS_CURRENT,   /* up to the call */
    KV_LOCKS_FOR_WRITE, /* the same, even if a lease has gone to a node of release 0.1.0 */
    KV_LOCKS_ASKED,     /* the same, and ask the stores whatever they have promised */
};

/* Prove that no other transaction can have got a lock that conflicts with one of `t`. Sends nothing
 * if the stores have answered lately; waits while a lease moves. SERIALIZATION: a lock is lost, for
 * good. CANCELLED. */
status MAY_YIELD kv_confirm_locks(struct kv *kv, struct kv_txn *t, enum kv_certainty certainty)
    MUST_CHECK;

/* Whether `st`, which is borrowed, is that SERIALIZATION. */
bool kv_is_lock_loss(status st);

/* The memory that this node needs to remember the transaction's locks at other stores. */
size_t kv_claims_size(const struct kv_txn *t);

/* Take back the locks from `stage` on, everywhere: see lock_undo_some(). The transaction has begun
 * a new stage. A store that misses the message keeps the locks until kv_end(). */
void MAY_YIELD kv_undo_locks(struct kv *kv, struct kv_txn *t, uint32_t stage);

/* Record that the transaction relies on the version that kv_lock() has read being the newest at
 * `ts`. SERIALIZATION: it is not, after a move of the lease. */
status MAY_YIELD kv_note_read(struct kv *kv, struct kv_txn *t, const struct kv_lock *l, hlc_ts ts)
    MUST_CHECK;

/* ---- writes ---- */

/* Commit the whole transaction. SERIALIZATION: something that it has read has changed, or locks
 * were lost; nothing was written. OUTCOME_UNKNOWN: the transaction may have committed or not.
 * CANCELLED only before it is proposed. */
status MAY_YIELD kv_commit(struct kv *kv, struct kv_txn *t, struct kv_commit *c) MUST_CHECK;

/* For a transaction whose writes do not fit in memory. FEATURE_NOT_SUPPORTED: this store keeps
 * everything in memory, or other nodes have replicas of what is here. */
status kv_open_runs(struct kv *kv, struct engine_runs **out) MUST_CHECK;
/* See lock_table_take_span(). False also when the node is no longer alone. */
bool   kv_lock_span(struct kv *kv, struct kv_txn *t, slice first, slice last);

/* As eval_increment(); when an answer is lost, the counter may have been moved once more. */
status MAY_YIELD kv_increment(struct kv *kv, struct kv_increment *i) MUST_CHECK;
/* The newest value of a counter; *found is false when there is none. */
status MAY_YIELD kv_counter_get(struct kv *kv, slice key, int64_t *value, bool *found) MUST_CHECK;

#endif
