/* lib/kv/gateway/gateway.h: the state of a gateway (struct kv), and the functions that its files
 * share. kv/kv.h describes what a gateway does.
 *
 * - open.c: lifecycle, and services for higher layers other than transactions
 * - kv.c: reads, locks and counters; tries the local store, then the remote leaseholder
 * - kv_ask.c: sends a request to a remote leaseholder, with retries; kv_route.c finds that node
 * - gateway/participants.c: the *participants* of a transaction, the other stores that it has used,
 *   and the periodic reports to them
 * - kv_commit.c, kv_resolve.c: one-phase and two-phase commit, and the resolution of prepared parts
 *
 * kv_parallel.h, claims.h, kv/read_lease.h, kv/row_cache.h, kv/catalog_lease.h and
 * kv/bulk_protocol.h list the other files. */
#ifndef LINERA_KV_GATEWAY_GATEWAY_H
#define LINERA_KV_GATEWAY_GATEWAY_H

#include "base/hmap.h"
#include "env/worker.h"
#include "kv/util/background.h"
#include "kv/batch.h"
#include "kv/closed_read.h"
#include "kv/remote_read.h"
#include "kv/kv.h"
#include "kv/switches.h"
#include "kv/to_gateway.h"
#include "kv/to_store.h"

/* A lock request in flight to another store. */
struct lock_request {
    const struct ask *ask;
    struct lease_id   announced; /* a lease announced for the key meanwhile; zeroes: none */
};

#define FOLLOWER_METRICS(X)                                                                        \
    X(COUNTER, reads, "linera_loan_reads_total", "Reads that this node has served as a follower.") \
    X(COUNTER, renewals, "linera_loan_renewals_total",                                             \
      "Calls that acquired or renewed a read lease.")                                              \
    X(COUNTER, cache_reads, "linera_row_cache_reads_total",                                        \
      "Reads and refreshes that this node has served from its row cache.")                         \
    X(COUNTER, direct_reads, "linera_worker_remote_reads_total",                                   \
      "Reads and batches that workers have sent directly to workers of other nodes.")              \
    X(GAUGE, cache_size, "linera_row_cache_bytes", "Memory of the rows in this node's row cache.")

struct follower_metrics {
    FOLLOWER_METRICS(METRIC_FIELD)
};

#define LOCK_METRICS(X)                                                                            \
    X(COUNTER, confirmations, "linera_lock_confirmations_total",                                   \
      "Calls that have asked another node whether its locks still hold.")

struct lock_metrics {
    LOCK_METRICS(METRIC_FIELD)
};

struct kv {
    struct env           *env;
    struct kv_options     options; /* without the store's engine and replicator */
    struct kv_store      *store;   /* of this node: to_store.h */
    struct fiber         *upkeep;  /* NULL: a single node */
    struct background     background;
    struct kv_switches    switches;
    _Atomic bool          no_batches; /* a copy of that switch, for workers */
    /* By worker_number(). Each worker sets its own entry before its first message about a
     * transaction. */
    struct fast_worker   *workers[WORKERS_MAX + 1];
    struct direct_reader *direct_readers[WORKERS_MAX + 1]; /* direct_read.h */
    unsigned              fast_bugs;                       /* enum fast_bug */

    /* Callbacks of higher layers. */
    kv_system_write_fn  *system_write;
    void                *system_write_ctx;
    kv_oldest_read_fn   *oldest_read; /* of this node's transactions */
    void                *oldest_read_ctx;
    kv_lowest_commit_fn *lowest_commit;
    void                *lowest_commit_ctx;
    kv_hint_fn          *on_hint;
    void                *on_hint_ctx;

    struct route_map  *route_cache; /* kv_route.h; NULL: empty */
    uint64_t           opened_us;
    uint64_t           next_poll_us;       /* clocks.c */
    uint64_t           poll_wait_until_us; /* clocks.c; 0: the last poll succeeded */
    struct list        distributed_txns;   /* struct kv_txn.link: those with participants */
    uint64_t           reports;            /* sent so far */
    struct umap        reportees;      /* the nodes that were participants since the last report */
    bool               has_old_reader; /* at the last report */
    struct unfinished *unfinished;     /* kv_finish.c */
    bool               finishing;

    /* claims.h */
    struct list     claimants; /* struct claims.link */
    struct claims  *doubted;   /* pinned; see claims_renew_soon() */
    unsigned        renewers;  /* fibers that empty that list */
    struct umap     grantors;  /* by node */
    struct env_cond grants_changed;

    struct catalog_leases *leases;    /* NULL: a single node */
    struct follower_state *follower;  /* NULL: this node has never requested a read lease */
    struct row_cache      *row_cache; /* NULL: it was not started */
    struct env_cond        cache_list_wanted;

    struct follower_metrics     follower_metrics;
    struct remote_read_counters remote_reads;
    struct lock_metrics         lock_metrics;
    struct metrics             *registry; /* where they are registered; may be NULL */
};

/* A reading of another store's monotonic clock. It is valid for one incarnation of that store. */
struct store_clock {
    uint64_t clock_us, answered_us; /* in a response, and when that arrived */
    uint64_t owner_serial;          /* in the same response */
};

/* A participant: another store that the transaction has used. */
struct kv_participant {
    struct kv_participant *next;
    uint64_t               node, owner_serial;
    uint64_t               requests; /* sent there so far */
    bool                   locks;    /* it may hold locks there */
    struct store_clock     clock;    /* with `owner_serial` */
    uint32_t               snapshot; /* the snapshot to which `observed` applies */
    hlc_ts                 observed; /* that store's clock, soon after the snapshot was taken */
    slice                  key;      /* the first key requested there; stored after the struct */
};

/* ---- kv_ask.c ---- */

struct ask {
    slice                   key; /* routes the request */
    Kv__Request             request;
    Kv__ReadAt             *at;         /* of the request, if it reads at a timestamp */
    struct arena           *arena;      /* for the response */
    uint64_t                timeout_us; /* of the first attempt; 0: the default for reads */
    bool                    waits;      /* it may wait for locks, so a timeout is not a failure */
    uint64_t                until_us;   /* ... until then; 0: no limit */
    bool                    once;       /* never resend it if it may have been served */
    bool                    pauses;     /* ask_anywhere() backs off before it retries locally */
    const struct rpc_watch *watch;      /* NULL: abandon the call when another node leads `key` */
    uint64_t                sent_us;    /* out, if it `waits`: when the last attempt began */
    uint64_t                node;       /* out: the node that was called last */
    Kv__Answer             *answer;     /* out; NULL: the lease is local now */
};

void             ask_init(struct ask *q, slice key, struct arena *arena);
/* Send the request, with retries, until a leaseholder responds or the local store holds the lease.
 * `t` is the transaction, and may be NULL. */
status MAY_YIELD ask(struct kv *kv, struct kv_txn *t, struct ask *q) MUST_CHECK;

/* ask() for a Get or a Scan. Tries the nearest replica first if the timestamp may be closed, or if
 * the storage is global. On a worker, this is direct_ask(). */
status MAY_YIELD ask_any_replica(struct kv *kv, struct kv_txn *t, struct ask *q) MUST_CHECK;

/* Have the leaseholder serve the request, locally or remotely, and set q->answer. For requests that
 * hold no lock. */
status MAY_YIELD ask_anywhere(struct kv *kv, struct ask *q) MUST_CHECK;

/* The retry state of ask(), for callers that run the loop themselves. */
struct attempts {
    uint64_t give_up_us; /* 0: no attempt has failed yet */
    uint64_t pause_us;
    uint64_t hint; /* the leaseholder according to the last response */
    unsigned count;
    bool     here;
};

/* Set *node to the most likely leaseholder; 0: this store. Waits while there is none. */
status MAY_YIELD attempt_next(struct kv *kv, slice key, struct attempts *a, uint64_t *node)
    MUST_CHECK;
/* Send the request to `node`, once. */
status MAY_YIELD ask_node(struct kv *kv, struct kv_txn *t, struct ask *q, uint64_t node,
                          uint64_t timeout_us) MUST_CHECK;
/* The steps of ask_node() for `t` before and after the call. For a transaction that may end in
 * between. */
void             ask_add_txn(struct kv *kv, struct kv_txn *t, struct ask *q, uint64_t node);
void             ask_note_answer(struct kv *kv, const struct kv_txn *t, const struct ask *q);
/* Back off exponentially before the next attempt. CONNECTION_FAILURE: the retry timeout has
 * expired. */
status MAY_YIELD attempt_pause(struct kv *kv, struct attempts *a, slice key) MUST_CHECK;
/* Call after an attempt that failed with `st`, or found the lease moved. Backs off if necessary.
 * Returns `st` if a retry is useless. */
status MAY_YIELD attempt_failed(struct kv *kv, struct attempts *a, const struct ask *q, status st)
    MUST_CHECK;

/* The bounds of the key's range, in `a`. They may be slightly out of date. */
status MAY_YIELD range_bounds(struct kv *kv, slice key, struct arena *a, struct kv_span *out)
    MUST_CHECK;
void route_forget(struct kv *kv, slice key);
void routes_free(struct kv *kv);

/* ---- kv.c ---- */

/* The remote part of kv_get_and_fetch() and kv_scan_and_fetch(). *moved: the request was not
 * served, because q->answer of ask_any_replica() is NULL. */
status MAY_YIELD get_elsewhere(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                               slice key, struct arena *a, struct engine_value *out,
                               struct kv_fetch *fetch, bool *moved) MUST_CHECK;
status MAY_YIELD scan_elsewhere(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                struct kv_scan *scan, struct kv_fetch *fetch, bool *moved)
    MUST_CHECK;
/* The error for a response that does not match the request. */
status ask_malformed(const struct ask *q) MUST_CHECK;
/* Take the results of a scan from the response. Errors as ask_malformed(). */
status take_rows(const struct ask *q, struct kv_scan *scan) MUST_CHECK;
/* The error for lost locks: another transaction may have held one of them. */
status locks_were_lost(void) MUST_CHECK;

/* ---- kv_resolve.c ---- */

/* A name for all parts whose first keys lie in the span, encoded as 00 | sized start | end. In
 * `a`. */
slice span_name(struct arena *a, struct kv_span span);
/* Run gateway_resolve() in the background, and then delete the decision at the anchor range. */
void  resolve_later(struct kv *kv, uint64_t txn_id, hlc_ts ts, slice anchor, const slice *parts,
                    size_t count);

/* ---- participants.c ---- */

struct kv_participant *participant_get(const struct kv_txn *t, uint64_t node);
struct kv_participant *participant_add(struct kv *kv, struct kv_txn *t, uint64_t node, slice key);
void                   participants_end(struct kv *kv, struct kv_txn *t);
void                   send_ended(struct kv *kv, uint64_t node, uint64_t txn_id);
/* Tell the participants to release the locks from `stage` on. */
void                   participants_undo(struct kv *kv, const struct kv_txn *t, uint32_t stage);

/* Report to other stores which transactions run here, and their oldest read timestamp. */
void participants_report(struct kv *kv);

/* ---- catalog_lease.c, catalog_holders.c ---- */

void             leases_start(struct kv *kv);
/* End all catalog leases of this node. Its transactions must have ended. */
void MAY_YIELD   leases_stop(struct kv *kv);
void             leases_free(struct kv *kv);
/* Try to cover a lock whose leaseholder is another node. True: it is granted. Waits for the lease
 * to take the lock, unless q->only_here is set. */
bool MAY_YIELD   lease_cover(struct kv *kv, struct kv_txn *t, struct kv_lock *q);
/* How long shared descriptor locks in the local table are guaranteed while its range lease holds: a
 * successor treats this node like any catalog lease holder. 0: it is not a registered holder. */
uint64_t         lease_of_own_holds_us(const struct kv *kv);
/* `t` no longer needs the locks that it took from `stage` on. */
void             leases_uncover(struct kv_txn *t, uint32_t stage);
/* Close the catalog leases that were granted under the range leases which these replace. */
void             leases_on_announce(struct kv *kv, const Kv__Announce *m);
/* How many entries of `distributed_txns` are catalog leases. */
size_t           leases_with_participants(const struct kv *kv);
/* Add this node to the stored list of holders, with that lease duration. */
status MAY_YIELD catalog_holders_add(struct kv *kv, uint64_t lease_us) MUST_CHECK;

/* ---- read_lease.c ---- */

/* As kv_get() and kv_scan(), under a read lease, for keys whose range lease is remote. False: send
 * the read to the leaseholder. The request then counts as demand for a read lease. A large
 * scan waits for the lease. */
bool MAY_YIELD read_lease_get(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                              slice key, uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD read_lease_scan(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                               struct kv_scan *scan);

/* The env_mono_us() until which no read of the key counts as demand for a read lease. */
uint64_t read_lease_backoff_us(struct kv *kv, slice key);

/* How many background fibers are renewing a long read lease. These run without any client. */
size_t follower_long_renewals(const struct kv *kv);

/* Call after background_stop(). */
void MAY_YIELD follower_stop(struct kv *kv);
/* No background fiber may be running. */
void           follower_free(struct kv *kv);

/* ---- row_cache.c ---- */

/* As read_lease_get() and read_lease_scan(), from the row cache. */
bool MAY_YIELD row_cache_get(struct kv *kv, const struct kv_read *read, slice key, struct arena *a,
                             struct engine_value *out);
bool MAY_YIELD row_cache_scan(struct kv *kv, const struct kv_read *read, struct kv_scan *scan);
/* As read_lease_backoff_us(), for an index. */
uint64_t       row_cache_backoff_us(const struct kv *kv, uint64_t storage_id, uint64_t index_id);
/* Before a refresh begins, remove the spans that the cache shows to be unchanged. */
void           row_cache_refresh(struct kv *kv, struct refresh *r);
/* Call while the store still serves requests. */
void MAY_YIELD row_cache_stop(struct kv *kv);
void           row_cache_free(struct kv *kv);

/* ---- clocks.c ---- */

/* The handler of RPC_CLOCK; `ctx` is the gateway. */
rpc_call_fn clocks_serve;

#endif
