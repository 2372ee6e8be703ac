/* lib/kv/gateway/gateway.h: the state of a gateway, and what its files share.
 *
 * open.c        its life, and what it does for the layers above beside transactions
 * kv.c          reads, locks and counters: here if the lease is, else elsewhere, until one has answered
 * kv_ask.c      asking the leaseholder on another node; kv_route.c finds it
 * contacts.c    the other stores that a transaction has used, and the reports to them
 * kv_commit.c, kv_resolve.c: commits of one range and of several, and what comes after those
 * kv_parallel.h, claims.h, ../loan.h, ../catalog_lease.h and ../bulk_protocol.h list the other files. */
#ifndef LINERA_KV_GATEWAY_GATEWAY_H
#define LINERA_KV_GATEWAY_GATEWAY_H

#include "base/hmap.h"
#include "env/worker.h"
#include "kv/background.h"
#include "kv/closed.h"
#include "kv/delegate.h"
#include "kv/kv.h"
#include "kv/switches.h"
#include "kv/to_gateway.h"
#include "kv/to_store.h"

/* A request for a lock on its way to another store. */
struct lock_errand {
    slice           key;
    struct lease_id announced; /* the lease that has begun for the key meanwhile; zeroes: none */
};

#define BORROWER_METRICS(X)                                                                        \
    X(COUNTER, reads, "loan_reads_total", "Reads that this node has served as a follower.")        \
    X(COUNTER, renewals, "loan_renewals_total", "Calls that have asked for a loan, or renewed it.")

struct borrower_metrics {
    BORROWER_METRICS(METRIC_FIELD)
};

#define LOCK_METRICS(X)                                                                            \
    X(COUNTER, confirmations, "lock_confirmations_total",                                          \
      "Calls that have asked another node whether its locks still hold.")

struct lock_metrics {
    LOCK_METRICS(METRIC_FIELD)
};

struct kv {
    struct env        *env;
    struct kv_options  options; /* without the engine and the replicator, which are the store's */
    struct kv_store   *store;   /* of this node: to_store.h */
    struct fiber      *upkeep;  /* NULL: this node is alone */
    struct background  background;
    struct kv_switches switches;
    _Atomic bool       no_batches; /* of those, for workers too */
    /* By worker_number(). Each worker sets its own, before its first letter about a transaction. */
    struct fast_lane  *lanes[WORKERS_MAX + 1];

    /* The layers above. */
    kv_system_write_fn  *system_write;
    void                *system_write_ctx;
    kv_oldest_read_fn   *oldest_read; /* of this node's transactions */
    void                *oldest_read_ctx;
    kv_lowest_commit_fn *lowest_commit;
    void                *lowest_commit_ctx;
    kv_hint_fn          *on_hint;
    void                *on_hint_ctx;

    struct route_map  *route_cache;  /* kv_route.h; NULL: empty */
    uint64_t           next_poll_us; /* clocks.c */
    struct list        travellers;   /* struct kv_txn.link: those with contacts */
    uint64_t           reports;      /* sent so far */
    struct unfinished *unfinished;   /* kv_finish.c */
    bool               finishing;

    /* claims.h */
    struct list     claimants; /* struct claims.link */
    struct umap     grantors;  /* by node */
    struct env_cond grants_changed;

    struct catalog_leases *leases;   /* NULL: this node is alone */
    struct borrower       *borrower; /* NULL: this node has never asked for a loan */

    struct borrower_metrics    loan_metrics;
    struct delegation_counters delegations;
    struct lock_metrics        lock_metrics;
    struct metrics            *registry; /* that shows them; may be NULL */
};

/* Another store that the transaction has used. */
struct kv_contact {
    struct kv_contact *next;
    uint64_t           node, visit;
    uint64_t           requests;    /* sent there so far */
    bool               locks;       /* it may hold locks there */
    bool               is_old;      /* of release 0.1.0: it gives no stamps */
    uint64_t clock_us, answered_us; /* its monotonic clock in an answer, and when that came */
    uint32_t snapshot;              /* for which `observed` is good */
    hlc_ts   observed;              /* that store's clock, soon after the snapshot was taken */
    slice    key; /* the first it was asked for; behind this, in the same allocation */
};

/* ---- kv_ask.c ---- */

struct ask {
    slice                   key; /* whose leaseholder is asked */
    Kv__Request             request;
    Kv__ReadAt             *at;         /* of the request, if it reads at a timestamp */
    struct arena           *arena;      /* for the answer */
    uint64_t                timeout_us; /* of the first attempt; 0: as reads need */
    bool                    waits;      /* for locks: time that passes is no sign of trouble */
    uint64_t                until_us;   /* ... until then; 0: without limit */
    bool                    once;       /* never sent again when it may have been served */
    bool                    pauses;     /* ask_anywhere() waits before it asks this store again */
    const struct rpc_watch *watch;      /* NULL: wait until another node leads `key` */
    uint64_t                sent_us;    /* out, if it `waits`: when the last attempt began */
    uint64_t                node;       /* out: who was asked last */
    Kv__Answer             *answer;     /* out; NULL: the lease is here now */
};

void             ask_init(struct ask *q, slice key, struct arena *arena);
/* Send the request until a leaseholder has answered, or this store holds the lease. `t` is the
 * transaction; may be NULL.
 */
status MAY_YIELD ask(struct kv *kv, struct kv_txn *t, struct ask *q) MUST_CHECK;

/* ask() for a Get or a Scan. The nearest replica is asked first if the time may be closed. */
status MAY_YIELD ask_any_replica(struct kv *kv, struct kv_txn *t, struct ask *q) MUST_CHECK;

/* Have the request served by the leaseholder, at this node or another one; q->answer is set. For
 * requests that hold no lock. */
status MAY_YIELD ask_anywhere(struct kv *kv, struct ask *q) MUST_CHECK;

/* ask() step by step. */
struct attempts {
    uint64_t give_up_us; /* 0: nothing has gone wrong yet */
    uint64_t pause_us;
    uint64_t hint; /* who holds the lease, as the last one asked has said */
    unsigned count;
    bool     here;
};

/* The most likely leaseholder; 0: this store. Waits while there is none. */
status MAY_YIELD attempt_next(struct kv *kv, slice key, struct attempts *a, uint64_t *node)
    MUST_CHECK;
/* Send the request to this node, once. */
status MAY_YIELD ask_node(struct kv *kv, struct kv_txn *t, struct ask *q, uint64_t node,
                          uint64_t timeout_us) MUST_CHECK;
/* What ask_node() does for `t` before and after the call: for a transaction that may end between. */
void             ask_introduce(struct kv *kv, struct kv_txn *t, struct ask *q, uint64_t node);
void             ask_learn(struct kv *kv, const struct kv_txn *t, const struct ask *q);
/* Wait before the next attempt, longer each time. CONNECTION_FAILURE: it is time to give up. */
status MAY_YIELD attempt_pause(struct kv *kv, struct attempts *a, slice key) MUST_CHECK;
/* To be called after a failed attempt: it ended with `st`, or the lease has moved. Waits if
 * necessary; returns `st` when another attempt is useless. */
status MAY_YIELD attempt_failed(struct kv *kv, struct attempts *a, const struct ask *q, status st)
    MUST_CHECK;

/* The bounds of the range that has the key, in `a`: as they were not long ago. */
status MAY_YIELD range_bounds(struct kv *kv, slice key, struct arena *a, struct kv_span *out)
    MUST_CHECK;
void route_forget(struct kv *kv, slice key);
void routes_free(struct kv *kv);

/* ---- kv.c ---- */

/* The error for an answer that does not fit the request. */
status ask_malformed(const struct ask *q) MUST_CHECK;
/* Another transaction may have had one of the locks. */
status locks_were_lost(void) MUST_CHECK;

/* ---- kv_resolve.c ---- */

/* A name for all parts whose first keys lie in the span: 00 | sized start | end. In `a`. */
slice span_name(struct arena *a, struct kv_span span);
/* gateway_resolve() in the background; then the anchor forgets the decision. */
void  resolve_later(struct kv *kv, uint64_t txn_id, hlc_ts ts, slice anchor, const slice *parts,
                    size_t count);

/* ---- contacts.c ---- */

struct kv_contact *contact_get(const struct kv_txn *t, uint64_t node);
struct kv_contact *contact_add(struct kv *kv, struct kv_txn *t, uint64_t node, slice key);
void               contacts_end(struct kv *kv, struct kv_txn *t);
void               say_ended(struct kv *kv, uint64_t node, uint64_t txn_id);
/* Tell the other stores to take back the locks from `stage` on. */
void               contacts_undo(struct kv *kv, const struct kv_txn *t, uint32_t stage);

/* Tell all other stores which transactions run here, and how far back they read. */
void contacts_report(struct kv *kv);

/* ---- catalog_lease.c, lessees.c ---- */

void             leases_start(struct kv *kv);
/* End all leases of this node, which has no transactions any more. */
void MAY_YIELD   leases_stop(struct kv *kv);
void             leases_free(struct kv *kv);
/* For a lock whose leaseholder is another node. True: it is granted. Otherwise the request counts as
 * demand. Waits only if some node is far. */
bool MAY_YIELD   lease_cover(struct kv *kv, struct kv_txn *t, struct kv_lock *q);
/* For how long shared locks on descriptors in this node's own table are safe while its lease holds: a
 * successor treats this node as any lessee. 0: it is none. */
uint64_t         lease_of_own_holds_us(const struct kv *kv);
/* `t` no longer needs the locks that it took from `stage` on. */
void             leases_uncover(struct kv_txn *t, uint32_t stage);
/* Cover nobody further under the leases that these replace. */
void             leases_hear(struct kv *kv, const Kv__Announce *m);
/* How many of the travellers are leases. */
size_t           leases_travelling(const struct kv *kv);
/* Have the list of lessees show this node with a lease of that length. */
status MAY_YIELD lessees_add(struct kv *kv, uint64_t lease_us) MUST_CHECK;

/* ---- loan_borrow.c ---- */

/* As kv_get() and kv_scan(), for keys whose lease is not here. False: ask the leaseholder; the
 * request counts as demand for a loan. */
bool MAY_YIELD borrowed_get(struct kv *kv, struct kv_txn *t, const struct kv_read *read, slice key,
                            uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD borrowed_scan(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                             struct kv_scan *scan);

/* The leaseholder has answered the scan: many rows count as many reads. Does not yield. */
void borrower_note_scan(struct kv *kv, const struct kv_scan *scan);

/* How many of the background fibers renew a long loan, which they do without any client. */
size_t borrower_long_renewals(const struct kv *kv);

/* After background_stop(). */
void MAY_YIELD borrower_stop(struct kv *kv);
/* No background fiber may be running. */
void           borrower_free(struct kv *kv);

/* ---- clocks.c ---- */

/* The handler of RPC_CLOCK; `ctx` is the gateway. */
rpc_call_fn clocks_serve;

#endif
