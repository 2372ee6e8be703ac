/* lib/kv/store/kv_store.h: the state of a store, and the functions shared by the files around the
 * evaluator. kv/kv.h describes what a store does.
 *
 * - open.c: lifecycle, and lease events
 * - kv_local.c: serves requests from any gateway; local_locks.c has the other requests about locks
 * - kv_serve.c: decodes the requests of kv.proto; batch_serve.c and stage_serve.c have some of them
 * - remote_owner.c: *remote lock owners*, the transactions of other nodes that hold locks here
 * - kv_recover.c: finishes commits whose coordinator has failed
 * - kv_deadlock.c: distributed deadlock detection
 *
 * kv/kv_locks.h, kv/read_lease.h, kv/catalog_lease.h and kv/bulk_protocol.h list the other
 * files. */
#ifndef LINERA_KV_STORE_KV_STORE_H
#define LINERA_KV_STORE_KV_STORE_H

#include "base/hmap.h"
#include "base/log.h"
#include "kv/util/background.h"
#include "kv/store/feed_serve.h"
#include "kv/util/keymap.h"
#include "kv/store/eval/eval.h"
#include "kv/store/fast/fast_store.h"
#include "kv/to_gateway.h"
#include "kv/to_store.h"

struct fast_worker;
#include "range/keys.h"

enum { RELEASE_BATCH = 4096 }; /* locks released between two yields */

/* A remote lock owner: a transaction of another node that holds or has held locks here. */
struct remote_owner {
    struct list       link;
    struct lock_owner owner;
    uint64_t          owner_serial; /* unique among all owners that this store ever had */
    struct rpc_peer   gateway;
    struct fiber     *fiber; /* that is serving one of its requests */
    struct env_cond   idle;
    size_t            users; /* fibers that use it across a yield */
    bool              ended;
    bool              has_sent_writes; /* and keeps its locks until an End */
    uint32_t          attempt;         /* of its commit; requests of earlier attempts are refused */
    struct buf        writes;          /* that arrived in chunks */
    uint64_t          first_report;    /* the first report that can list it */
    /* Set if the owner is a catalog lease; zeroes for a transaction. */
    struct stamp      stamp;
    uint64_t          renewals; /* the number of its last request */
};

static inline bool remote_owner_is_lease(const struct remote_owner *v)
{
    return v->stamp.epoch != 0;
}

/* What another node has reported about its transactions. */
struct remote_gateway {
    struct rpc_peer peer;
    uint64_t        heard_us;
    hlc_ts          oldest_read;   /* 0 until its first report */
    uint64_t        reported_us;   /* when `oldest_read` was set */
    uint64_t        dropped_us;    /* when a lease last ended with locks of it; 0: never */
    uint64_t        claimed_us;    /* when it last reclaimed locks */
    uint64_t        kept_from;     /* its locks of earlier epochs were released */
    uint64_t        safe_until_us; /* its catalog leases last until then */
    bool            is_dismissed;  /* it has been silent since its locks were released */
};

#define GRANTOR_METRICS(X)                                                                         \
    X(COUNTER, invalidations, "linera_loan_warnings_total",                                        \
      "Invalidations sent to followers with read leases.")                                         \
    X(COUNTER, waits, "linera_loan_waits_total", "Writes that waited for a read lease to expire.")

struct grantor_metrics {
    GRANTOR_METRICS(METRIC_FIELD)
};

#define CALL_METRICS(X)                                                                            \
    X(COUNTER, announcements, "linera_lease_announcements_total",                                  \
      "Calls that announced new leases to another node.")                                          \
    X(COUNTER, probes, "linera_deadlock_probes_total",                                             \
      "Calls that asked another node for its lock waits.")

struct call_metrics {
    CALL_METRICS(METRIC_FIELD)
};

#define CLOSING_METRICS(X)                                                                         \
    X(GAUGE, lag_us, "linera_closed_lag_us",                                                       \
      "Age of the latest timestamp that this store has closed for its ranges.")                    \
    X(COUNTER, reads, "linera_closed_reads_total",                                                 \
      "Historical reads that this node has served as a follower.")                                 \
    X(COUNTER, misses, "linera_closed_misses_total",                                               \
      "Historical reads above this follower's closed timestamp.")                                  \
    X(HISTOGRAM, staleness_us, "linera_closed_staleness_us",                                       \
      "Age of a follower's closed timestamp at recent historical reads, microseconds.")

struct closing_metrics {
    CLOSING_METRICS(METRIC_FIELD)
};

struct closed_range; /* range/replica/closed_ts.h */

struct closing {
    struct fiber *fiber; /* NULL: this store never has followers */
    bool          is_off;
    hlc_ts        highest;         /* at or above all that any store ever closed under its leases */
    hlc_ts        lowest;          /* local_closed_ts() of all keys ... */
    uint64_t      lowest_until_us; /* ... is cached until then */
    struct closing_metrics metrics;
};

/* catalog_lease.h */
struct catalog_grants {
    struct umap watches;                    /* node -> uint64_t: expiry time */
    size_t      lock_recalls, head_recalls; /* in progress; they block such grants */
    uint64_t    recalled_epoch;             /* earlier leases are recalled up to this epoch */
    uint64_t    restarted_until_us;         /* leases of restarted gateways last until then */
};

struct kv_store {
    struct env        *env;
    struct kv_options  options;
    struct kv         *gateway; /* of this node: to_gateway.h */
    struct replicator *replicator;
    struct evaluator  *evaluator;
    struct meta_index *meta_index; /* NULL: a single node */
    struct load       *load;       /* NULL: load is not sampled */
    uint64_t           opened_us;
    struct fiber      *upkeep;
    struct background  background;
    bool               recovering, recovers_again, searching;

    /* remote_owner.c */
    struct umap remote_owners; /* by transaction */
    struct list remote_owner_list;
    uint64_t    first_owner_serial, last_owner_serial; /* of this incarnation; 0: none yet */
    struct umap gateways;                              /* struct remote_gateway, by node */

    /* kv_locks.h */
    uint64_t            epoch;
    struct keymap       tenures; /* struct tenure, by start key */
    struct tenure      *newest_tenure;
    size_t              collecting;   /* leases that are in their grace period */
    struct umap         late_periods; /* struct late_period, by the epoch of its tenure */
    size_t              history_size; /* bytes of their lock histories */
    struct env_cond     tenures_changed;
    struct log_limit    refusals;    /* of claims */
    struct round       *next_round;  /* leases that are not announced yet */
    size_t              open_rounds; /* that round, and those that still wait for gateways */
    struct call_metrics calls;

    struct catalog_grants leases;

    /* kv/read_lease.h */
    struct list            read_leases; /* granted to other nodes, without the presumed ones */
    size_t                 read_lease_count;
    struct list            presumed; /* read leases presumed for new range leases, oldest first */
    struct umap            global;   /* storage id -> uint64_t: when its global mark expires */
    struct cache_grants   *caches;   /* NULL: the cluster has no row caches */
    struct grantor_metrics metrics;
    struct metrics        *registry; /* where they are registered; may be NULL */

    struct closing closing;

    struct subscriptions subscriptions;

    struct fast_path    *fast; /* NULL: the node has no workers */
    struct fast_settings fast_settings;

    /* bulk_serve.c */
    struct list     bulk_txns;
    struct env_cond bulk_txn_idle;
    enum bulk_bug   bulk_bug;
    uint64_t        span_latches, condensed, void_permits; /* as in struct bulk_stats */
};

static inline bool lease_has(const struct range_lease *lease, slice key)
{
    return key_is_within(key, lease->start, lease->end);
}

/* Whether this store holds the lease of the key. */
static inline bool find_here(struct kv_store *store, slice key, struct range_lease *lease)
{
    uint64_t leader;

    return replicator_find(store->replicator, key, lease, &leader) == RANGE_HERE;
}

static inline struct global_set global_set_of(const Kv__Request *q)
{
    return (struct global_set){q->global, q->n_global};
}

/* ---- open.c ---- */

/* Notify the gateway of the batch's system keys: see kv_on_system_write(). */
void notify_system_writes(struct kv_store *store, slice encoded);

/* ---- kv_local.c ---- */

/* As local_lock(), but a holder whose End is still in flight counts as a conflict. */
status MAY_YIELD lock_in_table(struct kv_store *store, struct lock_owner *o, struct kv_lock *l,
                               bool *moved) MUST_CHECK;
/* local_commit() for a write set that arrived in a message. Sets c->lease. */
status MAY_YIELD commit_in_range(struct kv_store *store, struct eval_commit *c, bool *must_split,
                                 bool *moved) MUST_CHECK;
/* The size of the span within its first range. *resume (in `a`) is the start of the next range, or
 * empty at the end. */
status MAY_YIELD size_in_range(struct kv_store *store, slice start, slice end, struct arena *a,
                               uint64_t *size, slice *resume, bool *moved) MUST_CHECK;

/* local_outcome() for the first range of a span in which the write set begins. Waits for the
 * transaction's latches. *resume is as above. */
status MAY_YIELD outcome_in_span(struct kv_store *store, struct kv_span span, uint64_t txn_id,
                                 struct arena *a, struct commit_outcome *out, slice *resume,
                                 bool *moved) MUST_CHECK;

/* local_resolve() for all parts in the first range of a span. *resume is as above. */
status MAY_YIELD resolve_in_span(struct kv_store *store, struct kv_span span, uint64_t txn_id,
                                 hlc_ts ts, struct arena *a, slice *resume, bool *moved) MUST_CHECK;

/* Whether this store holds the lease of the key at which the scan begins. */
bool find_scan_here(struct kv_store *store, const struct kv_scan *scan, struct range_lease *lease);

/* eval_scan() of the part of the span that lies in `range`, which must contain the scan's first
 * key. The bounds of `range` are not used after the first yield. */
status MAY_YIELD scan_within(struct kv_store *store, const struct kv_read *read,
                             struct kv_scan *scan, struct kv_span range) MUST_CHECK;

/* ---- store/closed_ts_serve.c ---- */

/* Start the closing rounds. background_stop() ends them. */
status         closing_start(struct kv_store *store) MUST_CHECK;
/* As local_get() and local_scan(), at or below the replica's closed timestamp. False: the
 * leaseholder must serve the read. */
bool MAY_YIELD closed_get(struct kv_store *store, const struct kv_read *read, slice key,
                          uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD closed_scan(struct kv_store *store, const struct kv_read *read,
                           struct kv_scan *scan);
/* As closed_ts_find(). Also false if the key has no closed timestamp. */
bool           closed_find(struct kv_store *store, slice key, struct closed_range *out);
/* A worker has read the key at that closed timestamp. */
void           closed_note_read(struct kv_store *store, slice key, hlc_ts ts);
/* Whether all nodes support closed timestamps. */
bool           closing_is_allowed(const struct kv_store *store);

/* ---- local_locks.c ---- */

/* Drop the locks of an ended lease. Those of local transactions become claims of the gateway. */
void locks_end_lease(struct kv_store *store, const struct lease_event *ended, uint64_t now_us);

/* ---- kv_serve.c, batch_serve.c, stage_serve.c ---- */

/* The handlers of RPC_KV and RPC_RANGE_LOOKUP; `ctx` is the store. */
rpc_call_fn      serve_request, serve_lookup;
/* As batch_serve(), on the fast path. False: the store thread must serve the batch. */
bool MAY_YIELD   batch_serve_on_worker(struct fast_worker *worker, const Kv__Batch *m,
                                       const struct kv_read *read, struct arena *a,
                                       Kv__Answer *answer);
status MAY_YIELD batch_serve(struct kv_store *store, const struct rpc_peer *from,
                             const Kv__Request *q, const struct kv_read *read, struct arena *a,
                             Kv__Answer *answer) MUST_CHECK;
status MAY_YIELD serve_probe(struct kv_store *store, uint64_t txn_id, const Kv__Probe *m,
                             struct arena *a, Kv__Answer *answer) MUST_CHECK;
status MAY_YIELD serve_finish(struct kv_store *store, const Kv__Finish *m, struct arena *a,
                              Kv__Answer *answer) MUST_CHECK;

/* ---- remote_owner.c ---- */

/* Find or create the remote owner for a request, and cancel any earlier request of that transaction
 * that is still running. SERIALIZATION: it had an owner whose locks are lost. Pair with
 * remote_owner_leave(). */
status MAY_YIELD       remote_owner_enter(struct kv_store *store, const struct rpc_peer *from,
                                          const Kv__Request *q, struct remote_owner **out) MUST_CHECK;
/* Find or create the remote owner for a request that does not yield. Another request may be
 * running. NULL: the owner is being removed. */
struct remote_owner   *remote_owner_get(struct kv_store *store, const struct rpc_peer *from,
                                        const Kv__Request *q);
/* Record that the node was just heard from. */
struct remote_gateway *remote_gateway_heard(struct kv_store *store, const struct rpc_peer *peer);
/* With `forget`, release the owner's locks and remove it. */
void MAY_YIELD   remote_owner_leave(struct kv_store *store, struct remote_owner *v, bool forget);
/* Wait for the transaction's running request, and refuse that attempt of its commit from now on.
 * Attempt 0 has no successor, so the owner is removed. */
status MAY_YIELD remote_owner_fence(struct kv_store *store, uint64_t txn_id, uint32_t attempt)
    MUST_CHECK;

/* A request that does not wait has met a conflict. Ask the gateways of the holders whether these
 * have ended, and remove those that have. False: a retry would meet a conflict again. */
bool MAY_YIELD remote_owners_have_ended(struct kv_store *store, const struct lock_owner *o,
                                        const struct kv_lock *l);

/* The handler of RPC_KV_END; `ctx` is the store. */
rpc_message_fn     remote_owners_on_message;
/* Release the locks of silent gateways. If one is still alive, it learns this from the new epoch.
 * Returns the time until the next review. */
uint64_t MAY_YIELD review_gateways(struct kv_store *store);
/* Invariant 4 of kv_locks.h. */
void               remote_owners_check(const struct kv_store *store);
/* Remove all remote owners. */
void MAY_YIELD     remote_owners_stop(struct kv_store *store);
void               remote_owners_free(struct kv_store *store);
/* The oldest read timestamp of other nodes' transactions, according to their reports. */
hlc_ts             remote_owners_oldest_read(const struct kv_store *store);

/* ---- kv_tenure.c ---- */

/* Begin a new lock epoch of this store, and return it. */
uint64_t next_epoch(struct kv_store *store);

/* Returns the epoch of the new tenure, which grants no lock until its announcement ends. */
uint64_t tenure_begin(struct kv_store *store, const struct lease_event *e);
void     tenure_begin_announcement(struct kv_store *store, slice start, slice end);
/* Also ends the grace period of the tenure of `epoch` (0: none). `has_peers`: other nodes may have
 * relied on the guarantees of the previous lease. */
void     tenure_end_announcement(struct kv_store *store, slice start, slice end, uint64_t epoch,
                                 bool has_peers);
/* The `is_announcing` of struct replicator_events. */
bool     tenure_is_announcing(void *store, slice start, slice end);
/* The span continues under the lease of a range that was split off. */
void     tenure_rename(struct kv_store *store, const struct lease_event *e);
void     tenure_end(struct kv_store *store, const struct lease_event *e, uint64_t now_us);
/* Whether this store held the lease before `l`, and accepts no further claims under it. If so, and
 * if that lease has ended, lowers *ended_us to the time of its end. */
bool     tenure_precedes(const struct kv_store *store, const Kv__NewLease *l, uint64_t *ended_us);
void     tenures_init(struct kv_store *store);
void     tenures_free(struct kv_store *store);

/* Whether the key is in a grace period, so that lock requests must wait. `tenures_changed` is
 * signalled when it ends. */
bool tenure_is_collecting(const struct kv_store *store, slice key);
/* The same for any key of [start, end). */
bool tenures_are_collecting(const struct kv_store *store, slice start, slice end);

/* Returns the epoch of the key's tenure, and sets its start time. 0: this store does not have the
 * key's locks. */
uint64_t tenure_began(const struct kv_store *store, slice key, uint64_t *begun_us);

/* When a tenure began, by env_mono_us() and by the clock. */
struct tenure_start {
    uint64_t us;
    hlc_ts   ts;
};
/* Raise *newest to the start times of the tenures in [start, end). A single key is {key, key}. */
void tenure_note_start(const struct kv_store *store, slice start, slice end,
                       struct tenure_start *newest);

/* Find the start key of the newest tenure, if that began less than `us` ago. False: there is
 * none. */
bool tenure_find_newest(const struct kv_store *store, uint64_t us, slice *start);

/* Add a lock to the lock history of its tenure; `ctx` is the store. Everything that acts on the
 * absence of a lock must call it, so that no late claim contradicts that. */
lock_grant_fn tenures_note_grant;
/* Free the lock histories that are older than LATE_US. */
void          tenures_upkeep(struct kv_store *store);

/* Accept or refuse each claim of a transaction, and give `owner` the locks of the accepted ones.
 * `kept_from` is the epoch since which the store has kept all locks of that gateway. */
Kv__Reclaimed *tenure_reclaim(struct kv_store *store, struct lock_owner *owner, uint64_t kept_from,
                              const Kv__Reclaim *m, struct arena *a);

/* ---- kv_announce.c ---- */

/* Begin a tenure, or continue one under a new lease id. Announce the lease in the background. */
void             announce_lease(struct kv_store *store, const struct lease_event *e, bool begins);
/* Retry an announcement whose fiber could not start. */
void             announce_upkeep(struct kv_store *store);
void             announce_free(struct kv_store *store);
/* Pass another node's announcement to the gateway, and name the other claimants. */
status MAY_YIELD announcement_serve(struct kv_store *store, uint64_t node, const Kv__Announce *m,
                                    struct arena *a, Kv__Answer *answer) MUST_CHECK;

/* ---- kv_validate.c ---- */

/* Whether the locks of another node's transaction are held now. May query other stores. */
bool MAY_YIELD locks_validate(struct kv_store *store, uint64_t gateway, uint64_t txn_id,
                              const Kv__LockStamps *m);
/* Serve a Confirm request. With `txn_id` 0 it concerns no particular transaction. */
Kv__Confirmed *locks_confirm_here(struct kv_store *store, uint64_t txn_id, const Kv__Confirm *m,
                                  struct arena *a);

/* ---- kv_recover.c, kv_deadlock.c ---- */

/* Finish local commits whose coordinators have failed, in the background. */
void       recover_leftovers(struct kv_store *store);
/* If a transaction has waited long here, search for distributed deadlocks in the background. */
void       search_deadlocks(struct kv_store *store);
/* Serve a Waits request, in `a`. */
Kv__Edges *waits_serve(struct kv_store *store, struct arena *a);

/* ---- catalog_lease_serve.c ---- */

/* Call before a lock for which lease_may_conflict() is true. Ends the watches, and replaces the
 * locks of catalog leases by those of their covered transactions. The locks of unresponsive
 * gateways stay, unless `until_gone` is set. On return no lease has been granted since the recall.
 * CANCELLED. */
status MAY_YIELD leases_recall(struct kv_store *store, slice key, bool until_gone) MUST_CHECK;
/* Call after such a lock has waited. A gateway may have restarted meanwhile, which releases its
 * lease's locks but does not end the lease's guarantee. CANCELLED. */
status MAY_YIELD leases_outlast_restarts(struct kv_store *store, slice key) MUST_CHECK;
void             leases_granted_free(struct kv_store *store);

/* ---- read_lease_grant.c, read_lease_follower.c ---- */

/* Invariant 3 of kv/read_lease.h. Does not yield. */
void             read_leases_presume(struct kv_store *store, slice start, slice end);
/* An eval_invalidate_fn; `ctx` is the store. */
status MAY_YIELD read_leases_invalidate(void *ctx, const struct latch *latch, hlc_ts *ts)
    MUST_CHECK;
/* No write may be running. */
void read_leases_free(struct kv_store *store);

/* The span was written without an invalidation. End its cache leases, and wait until they have
 * expired. CANCELLED. */
status MAY_YIELD read_leases_outlast_caches(struct kv_store *store, struct kv_span span) MUST_CHECK;

/* Serve an Invalidation, as a follower. */
status MAY_YIELD invalidation_serve(struct kv_store *store, uint64_t id,
                                    const Linera__ReadLease__Invalidation *m, struct arena *a,
                                    Linera__ReadLease__Answer *out) MUST_CHECK;

/* ---- cache_grants.c ---- */

/* Invariant 3 of kv/row_cache.h, for a range lease that begins. Does not yield. */
void             caches_presume(struct kv_store *store, slice start, slice end);
/* A batch that this store did not propose was applied here. */
void             caches_note_applied(struct kv_store *store, slice encoded_batch);
/* Count a write, and wait until no cache lease on its keys is presumed. CANCELLED. */
status MAY_YIELD caches_admit_write(struct kv_store *store, const struct latch *latch) MUST_CHECK;
/* A running count of this store's writes to the key's index, which may include other indexes. */
uint32_t         caches_count_writes(struct kv_store *store, slice key);
/* Serve a request for the cache list. *until_us is as in the response. Errors as eval_commit(). */
status MAY_YIELD caches_list_index(struct kv_store *store, slice index, uint64_t *until_us)
    MUST_CHECK;
void caches_free(struct kv_store *store);

/* ---- global_write.c ---- */

/* Invariant 2 of global.h, for a latch without a timestamp. CANCELLED. */
status MAY_YIELD global_outlast_read_leases(struct kv_store *store, const struct latch *latch,
                                            hlc_ts *ts) MUST_CHECK;
/* Forget the global marks that have expired at `now_us`. */
void             global_forget(struct kv_store *store, uint64_t now_us);

/* ---- bulk_serve.c ---- */

/* Forget the write permits that have been unused for `idle_us`. */
void bulk_expire_permits(struct kv_store *store, uint64_t idle_us);

#endif
