/* lib/kv/store/kv_store.h: the state of a store, and what the files around the evaluator share.
 *
 * open.c        its life, and the events of its leases
 * kv_local.c    what it answers, whoever asks; local_locks.c has the requests about locks
 * kv_serve.c    the requests of kv.proto; batch_serve.c and stage_serve.c have some of them
 * kv_visit.c    transactions of other nodes that hold locks here
 * kv_recover.c  commits whose coordinator is gone
 * kv_deadlock.c deadlocks over several stores
 * ../kv_locks.h, ../loan.h, ../catalog_lease.h and ../bulk_protocol.h list the other files. */
#ifndef LINERA_KV_STORE_KV_STORE_H
#define LINERA_KV_STORE_KV_STORE_H

#include "base/hmap.h"
#include "kv/background.h"
#include "kv/store/eval.h"
#include "kv/store/fast_home.h"
#include "kv/to_gateway.h"
#include "kv/to_store.h"
#include "range/keys.h"

enum { RELEASE_BATCH = 4096 }; /* locks released between two yields */

/* A transaction of another node that holds locks here, or has. */
struct visitor {
    struct list       link;
    struct lock_owner owner;
    uint64_t          visit; /* differs for each that this store ever had */
    struct rpc_peer   gateway;
    struct fiber     *fiber; /* that serves a request of it now */
    struct env_cond   idle;
    size_t            users; /* fibers that use it across a yield */
    bool              ended;
    struct buf        writes;  /* that came in pieces */
    uint64_t     first_report; /* of its gateway that can know of it; 0: they have no numbers */
    /* Of a lease of catalog_lease.h; zeroes for a transaction. */
    struct stamp stamp;
    uint64_t     renewals; /* the number of its last request */
};

static inline bool visitor_is_lease(const struct visitor *v)
{
    return v->stamp.era != 0;
}

/* A gateway of release 0.1.0 keeps no claims: its locks end with their lease. */
static inline bool visitor_has_claims(const struct visitor *v)
{
    return v->first_report != 0;
}

/* What another node has reported about its transactions. */
struct remote_gateway {
    struct rpc_peer peer;
    uint64_t        heard_us;
    hlc_ts          oldest_read;  /* 0 until its first report */
    uint64_t        claimed_us;   /* when it last reclaimed locks */
    uint64_t        kept_from;    /* its locks of earlier eras were released */
    uint64_t        promised_us;  /* its leases on the catalog's keys last until then */
    bool            is_dismissed; /* it has been silent since then */
    bool            is_old;       /* of release 0.1.0 */
};

#define LENDER_METRICS(X)                                                                          \
    X(COUNTER, warnings, "loan_warnings_total", "Writes that were announced to such followers.")   \
    X(COUNTER, waits, "loan_waits_total", "Writes that waited for a loan to run out.")

struct lender_metrics {
    LENDER_METRICS(METRIC_FIELD)
};

#define CLOSING_METRICS(X)                                                                         \
    X(GAUGE, lag_us, "closed_lag_us",                                                              \
      "Age of the time that this store has last closed for its ranges.")                           \
    X(COUNTER, reads, "closed_reads_total",                                                        \
      "Reads of the past that this node has served as a follower.")                                \
    X(COUNTER, misses, "closed_misses_total",                                                      \
      "Reads of the past above this follower's closed time.")                                      \
    X(HISTOGRAM, staleness_us, "closed_staleness_us",                                              \
      "Age of a follower's closed time at reads of the recent past, microseconds.")

struct closing_metrics {
    CLOSING_METRICS(METRIC_FIELD)
};

struct closed_range; /* range/closer.h */

struct closing {
    struct fiber *fiber; /* NULL: this store has no followers, ever */
    bool          is_off;
    hlc_ts        highest; /* at or above all that was ever closed under its leases, by any store */
    hlc_ts        lowest;  /* local_closed_ts() of all keys ... */
    uint64_t      lowest_until_us; /* ... is kept until then */
    struct closing_metrics metrics;
};

/* catalog_lease.h */
struct lease_grants {
    struct umap watches;                 /* node -> uint64_t: until when */
    size_t   lock_recalls, head_recalls; /* under way; nothing of that kind is granted meanwhile */
    uint64_t recalled_era;               /* the leases before the tenures up to this era are over */
    uint64_t former_lives_us;            /* those of gateways that have restarted last until then */
};

struct kv_store {
    struct env        *env;
    struct kv_options  options;
    struct kv         *gateway; /* of this node: to_gateway.h */
    struct replicator *replicator;
    struct evaluator  *evaluator;
    struct meta_index *meta_index; /* NULL: this node is alone */
    struct load       *load;       /* NULL: work is not counted */
    uint64_t           opened_us;
    struct fiber      *upkeep;
    struct background  background;
    bool               recovering, recovers_again, searching;

    /* kv_visit.c */
    struct umap visitors; /* by transaction */
    struct list visitor_list;
    uint64_t    visit_last;
    struct umap gateways;      /* struct remote_gateway, by node */
    bool        has_old_peers; /* see local_has_old_peers() */

    /* kv_locks.h */
    uint64_t        era;
    struct tenure **tenures;
    size_t          tenure_count, tenure_capacity;
    size_t          collecting; /* leases that grant no locks yet */
    struct env_cond tenures_changed;
    struct round   *next_round;  /* leases that are not announced yet */
    struct list     open_rounds; /* that one, and those that still wait for gateways */
    size_t          rounds;      /* under way */

    struct lease_grants leases;

    /* loan.h */
    struct list loans; /* to other nodes, without the presumed ones */
    size_t      loan_count;
    struct list presumed; /* loans of leases that have just begun, oldest first */
    struct umap global;   /* storage id -> uint64_t: until when it counts as marked (global.h) */
    struct lender_metrics metrics;
    struct metrics       *registry; /* that shows them; may be NULL */

    struct closing closing;

    struct fast_path    *fast; /* NULL: the node has no workers */
    struct fast_settings fast_settings;

    /* bulk_serve.c */
    struct list     passes;
    struct env_cond pass_left;
    enum bulk_bug   bulk_bug;
    uint64_t        fences, condensed, void_tickets; /* as in struct bulk_stats */
};

static inline bool lease_has(const struct range_lease *lease, slice key)
{
    return slice_cmp(key, lease->start) >= 0 && key_is_below(key, lease->end);
}

/* Whether this store holds the lease of the key. */
static inline bool find_here(struct kv_store *store, slice key, struct range_lease *lease)
{
    uint64_t leader;

    return replicator_find(store->replicator, key, lease, &leader) == RANGE_HERE;
}

static inline struct global_marks marks_of(const Kv__Request *q)
{
    return (struct global_marks){q->global, q->n_global};
}

/* ---- open.c ---- */

/* Tell the gateway of the batch's system keys: see kv_on_system_write(). */
void tell_system_writes(struct kv_store *store, slice encoded);

/* ---- kv_local.c ---- */

/* local_commit() for a write set that has come in a message. Sets c->lease. */
status MAY_YIELD commit_in_range(struct kv_store *store, struct eval_commit *c, bool *in_pieces,
                                 bool *moved) MUST_CHECK;
/* Of the first piece of the span; *resume (in `a`) is where the next begins, empty at the end. */
status MAY_YIELD first_piece_size(struct kv_store *store, slice start, slice end, struct arena *a,
                                  uint64_t *size, slice *resume, bool *moved) MUST_CHECK;

/* local_outcome() for the first piece of a span in which the write set begins. It waits for the
 * transaction's latches there. *resume is as above. */
status MAY_YIELD outcome_in_span(struct kv_store *store, struct kv_span span, uint64_t txn_id,
                                 struct arena *a, struct commit_outcome *out, slice *resume,
                                 bool *moved) MUST_CHECK;

/* local_resolve() for all parts in the first piece of a span. *resume is as above. */
status MAY_YIELD resolve_in_span(struct kv_store *store, struct kv_span span, uint64_t txn_id,
                                 hlc_ts ts, struct arena *a, slice *resume, bool *moved) MUST_CHECK;

/* Whether this store holds the lease of the key at which the scan begins. */
bool find_scan_here(struct kv_store *store, const struct kv_scan *scan, struct range_lease *lease);

/* eval_scan() of the part of the span that lies in `range`, which has the key where the scan begins.
 * Its bounds are not used after the first yield. */
status MAY_YIELD scan_within(struct kv_store *store, const struct kv_read *read,
                             struct kv_scan *scan, struct kv_span range) MUST_CHECK;

/* ---- closing.c ---- */

/* Start the rounds. They end with background_stop(). */
status         closing_start(struct kv_store *store) MUST_CHECK;
/* As local_get() and local_scan(), at or below the replica's closed timestamp. False: the read is
 * for the leaseholder. */
bool MAY_YIELD closed_get(struct kv_store *store, const struct kv_read *read, slice key,
                          uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD closed_scan(struct kv_store *store, const struct kv_read *read,
                           struct kv_scan *scan);
/* As closer_find(); false also if no time of the key is closed. */
bool           closed_find(struct kv_store *store, slice key, struct closed_range *out);
/* A worker has read the key at that closed time. */
void           closed_note_read(struct kv_store *store, slice key, hlc_ts ts);
/* Whether all nodes take part. */
bool           closing_is_allowed(const struct kv_store *store);

/* ---- local_locks.c ---- */

/* Whether the leases of all that `o` has locked are held still, and it has lost nothing. */
bool locks_hold_here(struct kv_store *store, const struct lock_owner *o);
/* Drop the locks of the lease. Those of the gateway's transactions become its claims. */
void locks_hand_over(struct kv_store *store, const struct lease_event *ended);

/* ---- kv_serve.c, batch_serve.c, stage_serve.c ---- */

/* The handlers of RPC_KV and RPC_RANGE_LOOKUP; `ctx` is the store. */
rpc_call_fn      serve_request, serve_lookup;
status MAY_YIELD batch_serve(struct kv_store *store, const struct rpc_peer *from,
                             const Kv__Request *q, const struct kv_read *read, struct arena *a,
                             Kv__Answer *answer) MUST_CHECK;
status MAY_YIELD serve_probe(struct kv_store *store, uint64_t txn_id, const Kv__Probe *m,
                             struct arena *a, Kv__Answer *answer) MUST_CHECK;
status MAY_YIELD serve_finish(struct kv_store *store, const Kv__Finish *m, struct arena *a,
                              Kv__Answer *answer) MUST_CHECK;

/* ---- kv_visit.c ---- */

/* Find the visitor of a transaction of another node, or make one. SERIALIZATION: it had one whose
 * locks are lost. Cancels an earlier request of the transaction that is still served. To be ended
 * with visitor_leave(). */
status MAY_YIELD       visitor_enter(struct kv_store *store, const struct rpc_peer *from,
                                     const Kv__Request *q, struct visitor **out) MUST_CHECK;
/* Find or make the visitor for a request that does not yield, beside the one that may be running.
 * NULL: it is being removed. */
struct visitor        *visitor_meet(struct kv_store *store, const struct rpc_peer *from,
                                    const Kv__Request *q);
/* The node was heard just now. */
struct remote_gateway *remote_gateway_heard(struct kv_store *store, const struct rpc_peer *peer);
/* With `forget` its locks are released, and it can no longer be found. */
void MAY_YIELD         visitor_leave(struct kv_store *store, struct visitor *v, bool forget);
/* Wait for its running request, and forget it. */
status MAY_YIELD       visitor_expel(struct kv_store *store, uint64_t txn_id) MUST_CHECK;

/* The handler of RPC_KV_END; `ctx` is the store. */
rpc_message_fn visitors_hear;
/* Release the locks of silent gateways. If one is alive after all, the new era tells it so. */
void MAY_YIELD review_gateways(struct kv_store *store);
/* Invariant 4 of kv_locks.h. */
void           visitors_check(const struct kv_store *store);
/* End all visitors. */
void MAY_YIELD visitors_stop(struct kv_store *store);
void           visitors_free(struct kv_store *store);
/* The oldest timestamp that transactions of other nodes read at, as far as they have said. */
hlc_ts         visitors_oldest_read(const struct kv_store *store);

/* ---- kv_tenure.c ---- */

/* Begin a new era of this store, and return its number. */
uint64_t next_era(struct kv_store *store);

/* Returns the era of the new tenure, which grants no lock before tenure_open(). */
uint64_t tenure_begin(struct kv_store *store, const struct lease_event *e);
/* `has_peers`: other nodes may have relied on the promises of the lease before. */
void     tenure_open(struct kv_store *store, slice start, slice end, uint64_t era, bool has_peers);
/* The span continues under the lease of a range that was split off. */
void     tenure_rename(struct kv_store *store, const struct lease_event *e);
void     tenure_end(struct kv_store *store, const struct lease_event *e);
void     tenures_free(struct kv_store *store);

/* Whether locks on `key` must wait; `tenures_changed` is signalled when that ends. */
bool tenure_is_collecting(const struct kv_store *store, slice key);

/* The era of the key's tenure, and its beginning; 0: this store does not have the locks of the key. */
uint64_t tenure_began(const struct kv_store *store, slice key, uint64_t *begun_us);

/* When a tenure began, by env_mono_us() and by the clock. */
struct tenure_start {
    uint64_t us;
    hlc_ts   ts;
};
/* Raise *newest to the starts of the tenures of [start, end); a single key is {key, key}. */
void tenure_note_start(const struct kv_store *store, slice start, slice end,
                       struct tenure_start *newest);

/* The start of the tenure that began last, if that was less than `us` ago. False: there is none. */
bool tenure_find_newest(const struct kv_store *store, uint64_t us, slice *start);

/* Judge the claims of a transaction, and give `owner` the locks that pass to this store.
 * `kept_from` is the era since which the store has kept all locks of that gateway. */
Kv__Verdicts *tenure_judge(struct kv_store *store, struct lock_owner *owner, uint64_t kept_from,
                           const Kv__Reclaim *m, struct arena *a);

/* ---- kv_announce.c ---- */

/* Tell all gateways of the lease in the background, then open the tenure of `era` (0: none). */
void             announce_lease(struct kv_store *store, const struct lease_event *e, uint64_t era);
/* Start an announcement for which there was no fiber. */
void             announce_upkeep(struct kv_store *store);
void             announce_free(struct kv_store *store);
/* The `is_announcing` of struct replicator_events. */
bool             announce_is_under_way(void *store, slice start, slice end);
/* Whether an announcement will open the tenure of `era`. */
bool             announce_will_open(const struct kv_store *store, uint64_t era);
/* Pass the announcement of another node on to the gateway. */
status MAY_YIELD announcement_serve(struct kv_store *store, uint64_t node, const Kv__Announce *m)
    MUST_CHECK;

/* ---- kv_prove.c ---- */

/* Whether the locks of another node's transaction are held now; may ask other stores. */
bool MAY_YIELD locks_prove(struct kv_store *store, uint64_t gateway, uint64_t txn_id,
                           const Kv__LockProof *m);
/* This store's answer to the question; `txn_id` 0: about no transaction in particular. */
Kv__Confirmed *locks_confirm_here(struct kv_store *store, uint64_t txn_id, const Kv__Confirm *m,
                                  struct arena *a);

/* ---- kv_recover.c, kv_deadlock.c ---- */

/* Finish commits here whose coordinators are gone, in the background. */
void recover_leftovers(struct kv_store *store);
/* If a transaction has waited long here, search for deadlocks over several stores, in the
 * background. */
void search_deadlocks(struct kv_store *store);

/* ---- catalog_lease_serve.c ---- */

/* Before a lock for which lease_may_conflict(). Watches end, and the locks of leases are replaced by
 * those of their transactions. Locks of gateways that do not answer stay, unless `until_gone`. When
 * this returns nothing was granted since. CANCELLED. */
status MAY_YIELD leases_recall(struct kv_store *store, slice key, bool until_gone) MUST_CHECK;
/* After such a lock has waited: a gateway may have restarted meanwhile, which ends the locks of its
 * lease but not its promise. CANCELLED. */
status MAY_YIELD leases_outlast_former_lives(struct kv_store *store, slice key) MUST_CHECK;
void             leases_granted_free(struct kv_store *store);

/* ---- loan_lend.c, loan_read.c ---- */

/* Invariant 3 of loan.h. Does not yield. */
void             loans_presume(struct kv_store *store, slice start, slice end);
/* As eval_warn_fn, with the store. */
status MAY_YIELD loans_warn(void *ctx, const struct latch *latch, hlc_ts *ts) MUST_CHECK;
/* No write may be running. */
void             loans_free(struct kv_store *store);

/* The handler of RPC_LOAN; `ctx` is the store. */
rpc_call_fn      loan_serve;
/* Answer a Warning, as a follower. */
status MAY_YIELD warning_serve(struct kv_store *store, uint64_t id, const Linera__Loan__Warning *m,
                               struct arena *a, Linera__Loan__Answer *out) MUST_CHECK;

/* ---- global_write.c ---- */

/* Invariant 2 of global.h, for a latch without a timestamp. CANCELLED. */
status MAY_YIELD global_pass_former_loans(struct kv_store *store, const struct latch *latch,
                                          hlc_ts *ts) MUST_CHECK;
/* Forget the marks that have run out at `now_us`. */
void             global_forget(struct kv_store *store, uint64_t now_us);

/* ---- bulk_serve.c ---- */

/* Forget the tickets that were not used for `idle_us`. */
void bulk_expire_tickets(struct kv_store *store, uint64_t idle_us);

#endif
