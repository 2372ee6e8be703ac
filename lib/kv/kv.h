/* lib/kv/kv.h: the way of a transaction to its keys, wherever they are.
 *
 * Each request goes to the store that holds the lease of its range: to this store's evaluator
 * (eval.h) by a direct call, or to another node by RPC_KV. While a range has no leaseholder, e.g.
 * during an election, the request waits; after `patience_us` it fails with CONNECTION_FAILURE.
 * Cancelling the fiber ends the wait. A request that spans several ranges is split.
 *
 * Locks follow their lease when it moves. A transaction loses them when its node does not answer in
 * time; then kv_confirm_locks() and kv_commit() give SERIALIZATION.
 *
 * Other nodes keep this node's locks as long as it reports regularly; kv_open() starts the fiber
 * that reports, and the handlers of RPC_KV, RPC_KV_END and RPC_RANGE_LOOKUP. */
#ifndef LINERA_KV_KV_H
#define LINERA_KV_KV_H

#include "kv/store/eval.h"
#include "rpc/rpc.h"

struct kv;

/* Lists the nodes to ask for a key that has no replica here, in order, and returns their number.
 * Must not yield. */
typedef size_t kv_nodes_fn(void *ctx, uint64_t *nodes, size_t max);

/* Planted bugs, for simulations that must notice them; above those of store.h. Only where
 * LINERA_DEBUG is. */
enum kv_bug {
    KV_BUG_SILENT_LOSS = 1 << 20,     /* a transaction continues without a lock that it has lost */
    KV_BUG_BLANKET_DROPPED = 1 << 21, /* a blanket goes, and its transactions get no locks */
    KV_BUG_BATCH_UNCLAIMED = 1 << 26, /* a gateway does not record the locks of a batch */
    KV_BUG_BATCH_UNNOTED = 1 << 27,   /* a store does not record what a batch reads with a lock */
    KV_BUG_BATCH_STALE = 1 << 28,     /* answers that were fetched ahead outlive their snapshot */
    KV_BUG_BATCH_UNSETTLED = 1 << 29, /* deferred writes get no locks */
};

/* The same for reads at followers (loan.h). */
enum loan_bug {
    LOAN_BUG_NO_BLOCK = 1 << 0,     /* a borrower reads keys of which it was warned */
    LOAN_BUG_NO_PUSH = 1 << 1,      /* it does not tell a writer of its reads */
    LOAN_BUG_UNSETTLED = 1 << 2,    /* it reads before the writes that preceded the loan are done */
    LOAN_BUG_NOT_APPLIED = 1 << 3,  /* it does not wait for its own replica */
    LOAN_BUG_NO_WAIT = 1 << 4,      /* a writer ignores a borrower that does not answer */
    LOAN_BUG_NO_LIMIT = 1 << 5,     /* it may write below the reads of a loan that has run out */
    LOAN_BUG_NOT_PRESUMED = 1 << 6, /* a new lease ignores the loans of the former one */
    LOAN_BUG_NO_GAP = 1 << 7,       /* a loan continues after a write without a warning */
};

/* Zeroes mean the default. Pointers are borrowed. */
struct kv_options {
    struct hlc         *clock;
    struct engine      *engine;
    struct replicator  *replicator;
    struct rpc         *rpc; /* NULL: this node is alone */
    uint64_t            node_id;
    kv_nodes_fn        *nodes;
    void               *nodes_ctx;
    struct eval_options eval;
    uint64_t            patience_us; /* (10 s) */
    /* A new lease grants no lock for so long, so a confirmed lock is safe for as long. The same on
     * all nodes (10 ms). */
    uint64_t            promise_us;
    /* Called when a read has found damage in this store. True: the range's lease goes to
     * another store, which has a copy of the data, so repeat the read there. NULL: always false. */
    bool (*MAY_YIELD damaged)(void *ctx, uint64_t range_id);
    void    *damaged_ctx;
    bool     eager_loans; /* for simulations: borrow at the first read, whatever it costs */
    uint32_t bugs;        /* enum kv_bug */
    uint32_t loan_bugs;   /* enum loan_bug */
};

/* On success *out belongs to the caller. */
status MAY_YIELD kv_open(struct env *env, const struct kv_options *options, struct kv **out)
    MUST_CHECK;
/* No transaction of this node may be left; those of others lose their locks. Accepts NULL. */
void MAY_YIELD kv_close(struct kv *kv);

struct evaluator *kv_evaluator(const struct kv *kv);

/* Work under way; zeroes when there is no transaction. */
struct kv_work {
    uint64_t locks, waiters;
    uint64_t latches, prepared; /* keys of writes in flight, and of prepared writes */
    uint64_t travellers;        /* transactions of this node that have used other nodes */
    uint64_t visitors;          /* of other nodes, here */
    uint64_t background;        /* running background fibers */
};
void     kv_work(const struct kv *kv, struct kv_work *out);
uint64_t kv_node_id(const struct kv *kv);
bool     kv_is_alone(const struct kv *kv);

/*  kind       field     name                   help */
#define LOAN_METRICS(X)                                                                            \
    X(COUNTER, reads, "loan_reads_total", "Reads that this node has served as a follower.")        \
    X(COUNTER, renewals, "loan_renewals_total",                                                    \
      "Calls that have asked for a loan, or renewed it.")                                          \
    X(COUNTER, warnings, "loan_warnings_total", "Writes that were announced to such followers.")   \
    X(COUNTER, waits, "loan_waits_total", "Writes that waited for a loan to run out.")

struct loan_metrics {
    LOAN_METRICS(METRIC_FIELD)
};
const struct loan_metrics *kv_loan_metrics(const struct kv *kv);
/* Until kv_close(). */
void                       kv_register_metrics(struct kv *kv, struct metrics *m);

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

/* What replicator_holds() needs of a struct range_lease. */
struct lease_id {
    uint64_t range_id, term, version;
};

enum { KV_TXN_LEASES = 4 };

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
    uint64_t      coverable; /* locks among them that a blanket would save if they were frequent */
    uint64_t      lendable;  /* reads among them that a loan (loan.h) will soon serve */
    /* Reads that a loan may serve before the snapshot has asked the leaseholder for anything. */
    uint32_t      unobserved_reads;
    struct cover *covers; /* blanket.h: the newest of the locks that this node holds for it */
    uint64_t      client; /* load_client() when it began */
    /* The leases of the locks of `owner`. */
    struct lease_id leases[KV_TXN_LEASES], *more_leases;
    size_t          lease_count, more_capacity;
    uint64_t        leases_held_us;
};

/* The clocks of other stores as the current snapshot has observed them, which bound its
 * uncertainty. A transaction that returns to an earlier snapshot saves and restores them. */
void kv_save_observed(const struct kv_txn *t, struct buf *out);
void kv_restore_observed(struct kv_txn *t, slice saved);

/* Release all locks, everywhere, and forget the transaction. `may_yield` lets others run in
 * between. */
void kv_end(struct kv *kv, struct kv_txn *t, bool may_yield);

/* Start garbage collection; see eval_gc_start(). `oldest` speaks for this node's transactions. */
status         kv_gc_start(struct kv *kv, eval_oldest_read_fn *oldest, void *ctx) MUST_CHECK;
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

/* About how many bytes the span holds, old versions included. */
status MAY_YIELD kv_span_size(struct kv *kv, slice start, slice end, uint64_t *size) MUST_CHECK;

/* ---- locks ---- */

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

/* As lock_acquire(). */
status MAY_YIELD kv_lock(struct kv *kv, struct kv_txn *t, struct kv_lock *l) MUST_CHECK;

/* As lock_table_list(), without blankets, and followed by the locks that those of this node cover. */
struct lock_info *kv_list_locks(const struct kv *kv, struct arena *a, size_t *count);

enum kv_certainty {
    KV_LOCKS_RECENT,    /* up to a tenth of a second ago: enough to begin a statement */
    KV_LOCKS_CURRENT,   /* up to the call */
    KV_LOCKS_FOR_WRITE, /* the same, even if a lease has gone to a node of the previous release */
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

struct kv_commit {
    struct latch          latch; /* points and spans set: the write set */
    hlc_ts                ts; /* in: the lowest that will do, 0: now. Out: the commit timestamp */
    /* What must be unchanged in (read_ts, ts]. */
    hlc_ts                read_ts;
    const struct kv_span *reads;
    size_t                read_count;
    eval_encode_fn       *encode;
    void                 *encode_arg;
    struct engine_batch  *batch; /* empty; scratch of the caller */
    /* The write set, instead of what `encode` would give; all of the latch is spans. NULL: no. */
    const struct write_tables *tables;
    bool                       keep_locks;        /* until kv_end(); else they may go at once */
    bool                       pushed, refreshed; /* out, for counting */
};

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
