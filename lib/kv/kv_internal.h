/* lib/kv/kv_internal.h: what the kv_*.c files share.
 *
 * kv.c       the door: here if the lease is, else elsewhere, until somebody has answered
 * kv_local.c what this store answers, whoever asks
 * kv_ask.c   asking the leaseholder on another node; kv_route.c finds it
 * kv_serve.c answering other nodes
 * kv_commit.c, kv_resolve.c: commits of one range and of several, and what comes after those
 * kv_parallel.h lists the files of commits over several ranges in one round
 * kv_deadlock.c deadlocks over several stores
 * kv_visit.c transactions of other nodes that hold locks here; what nodes tell each other of them
 * kv_locks.h lists the files by which locks follow their leases
 */
#ifndef LINERA_KV_KV_INTERNAL_H
#define LINERA_KV_KV_INTERNAL_H

#include "base/hmap.h"
#include "base/planted.h"
#include "kv/kv.h"
#include "kv/kv.pb-c.h"
#include "range/pb.h"
#include "kv/write_set.h"

enum { KV_NODES_MAX = 1024 };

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
    bool              is_blanket; /* it is no transaction: blanket.h */
    struct buf        writes;     /* that came in pieces */
    uint64_t first_report;        /* of its gateway that can know of it; 0: they have no numbers */
};

/* A gateway of the previous release keeps no claims: its locks end with their lease. */
static inline bool visitor_has_claims(const struct visitor *v)
{
    return v->first_report != 0;
}

/* A request for a lock on its way to another store. */
struct lock_errand {
    slice           key;
    struct lease_id announced; /* the lease that has begun for the key meanwhile; zeroes: none */
};

/* What another node has reported about its transactions. */
struct gateway {
    struct rpc_peer peer;
    uint64_t        heard_us;
    hlc_ts          oldest_read;  /* 0 until its first report */
    uint64_t        claimed_us;   /* when it last reclaimed locks */
    uint64_t        kept_from;    /* its locks of earlier eras were released */
    bool            is_dismissed; /* it has been silent since then */
    bool            is_old;       /* of the previous release */
};

#define LOCK_METRICS(X)                                                                            \
    X(COUNTER, confirmations, "lock_confirmations_total",                                          \
      "Calls that have asked another node whether its locks still hold.")

struct lock_metrics {
    LOCK_METRICS(METRIC_FIELD)
};

struct kv {
    struct env          *env;
    struct kv_options    options;
    struct replicator   *replicator;
    struct evaluator    *evaluator;
    struct load         *load; /* NULL: work is not counted */
    kv_system_write_fn  *system_write;
    void                *system_write_ctx;
    eval_oldest_read_fn *oldest_read; /* of this node's transactions */
    void                *oldest_read_ctx;
    kv_hint_fn          *on_hint;
    void                *on_hint_ctx;

    struct route_map  *route_cache;  /* kv_route.h; NULL: empty */
    struct meta_index *meta_index;   /* NULL: this node is alone */
    uint64_t           next_poll_us; /* clocks.c */

    struct list        travellers; /* struct kv_txn.link: this node's, with contacts */
    struct umap        visitors;   /* by transaction */
    struct list        visitor_list;
    uint64_t           visit_last;
    struct umap        gateways; /* by node */
    uint64_t           opened_us;
    struct fiber      *upkeep;
    size_t             background; /* fibers that kv_close() waits for */
    struct env_cond    background_ended;
    bool               recovering, searching, finishing;
    bool               recovers_again;
    struct unfinished *unfinished; /* kv_finish.c */
    struct env_cond    stop;
    bool               stopping;
    uint64_t           reports; /* sent so far */
    bool has_old_peers;         /* of the previous release, which do not wait for promise_us */

    /* kv_locks.h, as a store. */
    uint64_t         era;
    struct tenure  **tenures;
    size_t           tenure_count, tenure_capacity;
    size_t           collecting; /* leases that grant no locks yet */
    struct env_cond  tenures_changed;
    struct round    *next_round;  /* leases that are not announced yet */
    struct list      open_rounds; /* that one, and those that still wait for gateways */
    size_t           rounds;      /* under way */
    size_t           recalls;     /* of blankets, under way */
    /* ... and as a gateway. */
    struct blankets *blankets;  /* NULL: this node is alone */
    struct list      claimants; /* struct claims.link */
    struct umap      grantors;  /* by node */
    struct env_cond  grants_changed;

    /* loan.h */
    struct list         loans; /* of this store to others, without the presumed ones */
    size_t              loan_count;
    struct list         presumed; /* loans of leases that have just begun, oldest first */
    struct borrower    *borrower; /* NULL: this node has never asked for one */
    struct loan_metrics loan_metrics;
    struct lock_metrics lock_metrics;
    struct metrics     *registry; /* that shows them; may be NULL */
};

static inline bool kv_has_bug(const struct kv *kv, enum kv_bug bug)
{
    return PLANTED((kv->options.bugs & bug) != 0);
}

/* Another store that the transaction has used. */
struct kv_contact {
    struct kv_contact *next;
    uint64_t           node, visit;
    uint64_t           requests;    /* sent there so far */
    bool               locks;       /* it may hold locks there */
    bool               is_old;      /* of the previous release: it gives no stamps */
    uint64_t clock_us, answered_us; /* its monotonic clock in an answer, and when that came */
    uint32_t snapshot;              /* for which `observed` is good */
    hlc_ts   observed;              /* that store's clock, soon after the snapshot was taken */
    slice    key; /* the first it was asked for; behind this, in the same allocation */
};

/* ---- kv_local.c ---------------------------------------------------------------------------------
 * *moved: this store does not hold the lease, or has lost it meanwhile; ignore the results. */

status MAY_YIELD local_get(struct kv *kv, const struct kv_read *read, slice key, uint64_t hash,
                           struct arena *a, struct engine_value *out, bool *moved) MUST_CHECK;
/* The first piece of the span, as far as the range goes. */
status MAY_YIELD local_scan(struct kv *kv, const struct kv_read *read, struct kv_scan *scan,
                            bool *moved) MUST_CHECK;
status MAY_YIELD local_lock(struct kv *kv, struct lock_owner *o, struct kv_lock *l, bool *moved)
    MUST_CHECK;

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

static inline struct arena *refresh_arena(struct kv *kv, struct refresh *r)
{
    if (r->arena == NULL)
        r->arena = arena_new(env_heap(kv->env), NULL);
    return r->arena;
}

/* Refresh the spans that follow each other on this store; *moved: the next one is elsewhere. */
status MAY_YIELD local_refresh(struct kv *kv, struct refresh *r, bool *moved) MUST_CHECK;

/* Commit a write set in a range of which this store holds the lease. */
struct local_commit {
    struct eval_commit commit;
    bool               in_pieces; /* out: it is not in one range, and nothing was done */
};

struct local_prepare {
    uint64_t            txn_id;
    const struct latch *latch; /* of the batch */
    slice               anchor, batch;
    hlc_ts              ts;        /* in: the lowest that will do; out: that it may have */
    bool                in_pieces; /* as above */
};

status MAY_YIELD local_commit(struct kv *kv, struct local_commit *c, bool *moved) MUST_CHECK;
status MAY_YIELD local_prepare(struct kv *kv, struct local_prepare *p, bool *moved) MUST_CHECK;
status MAY_YIELD local_resolve(struct kv *kv, slice key, uint64_t txn_id, hlc_ts ts, bool *moved)
    MUST_CHECK;
status MAY_YIELD local_decide(struct kv *kv, slice anchor, uint64_t txn_id, bool *committed,
                              hlc_ts *ts, bool *moved) MUST_CHECK;
void             local_forget_decision(struct kv *kv, slice anchor, uint64_t txn_id, bool *moved);
status MAY_YIELD local_outcome(struct kv *kv, slice key, uint64_t txn_id,
                               struct commit_outcome *out, bool *moved) MUST_CHECK;
status MAY_YIELD local_increment(struct kv *kv, struct kv_increment *i, bool *moved) MUST_CHECK;
status MAY_YIELD local_counter_get(struct kv *kv, slice key, int64_t *value, bool *found,
                                   bool *moved) MUST_CHECK;
/* Of the first piece of the span; *resume (in `a`) is where the next begins, empty at the end. */
status MAY_YIELD local_span_size(struct kv *kv, slice start, slice end, struct arena *a,
                                 uint64_t *size, slice *resume, bool *moved) MUST_CHECK;
/* Whether the leases of all that `o` has locked are held still, and it has lost nothing. */
bool             local_locks_hold(struct kv *kv, const struct lock_owner *o);
bool             lease_has(const struct range_lease *lease, slice key);

/* A key of the range that has the keys right below `end`, most likely. */
slice key_below(struct arena *a, slice end);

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

/* The same step by step. */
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
/* Start a fiber that ends with background_end(); false: there is no memory for it. */
bool       background_start(struct kv *kv, const char *name, env_fn *fn, void *arg);
void       background_end(struct kv *kv);
status     ask_malformed(const struct ask *q) MUST_CHECK;
/* Another transaction may have had one of the locks. */
status     locks_were_lost(void) MUST_CHECK;
/* The locks are not where a request has expected them. */
status     locks_have_moved(void) MUST_CHECK;
Kv__Span **put_spans(struct arena *a, const struct kv_span *spans, size_t count);

/* ---- kv_resolve.c ---- */

/* Ask the anchor for its decision. If there is none, the transaction can no longer commit. */
status MAY_YIELD find_decision(struct kv *kv, uint64_t txn_id, slice anchor, bool *committed,
                               hlc_ts *ts) MUST_CHECK;
/* Tell the parts the decision, in the background: committed at `ts`, or not committed (0). */
void resolve_later(struct kv *kv, uint64_t txn_id, hlc_ts ts, slice anchor, const slice *parts,
                   size_t count);
/* Finish commits here whose coordinators are gone, in the background. */
void recover_leftovers(struct kv *kv);

/* ---- kv_deadlock.c ---- */
/* If a transaction has waited long here, search for deadlocks over several stores, in the
 * background. */
void search_deadlocks(struct kv *kv);

/* ---- kv_visit.c ---- */

/* Find the visitor of a transaction of another node, or make one. SERIALIZATION: it had one whose
 * locks are lost. Cancels an earlier request of the transaction that is still served. To be ended
 * with visitor_leave(). */
status MAY_YIELD visitor_enter(struct kv *kv, const struct rpc_peer *from, const Kv__Request *q,
                               struct visitor **out) MUST_CHECK;
/* Find or make the visitor for a request that does not yield, beside the one that may be running.
 * NULL: it is being removed. */
struct visitor  *visitor_meet(struct kv *kv, const struct rpc_peer *from, const Kv__Request *q);
/* The node was heard just now. */
struct gateway  *gateway_heard(struct kv *kv, const struct rpc_peer *peer);
/* With `forget` its locks are released, and it can no longer be found. */
void MAY_YIELD   visitor_leave(struct kv *kv, struct visitor *v, bool forget);
/* Wait for its running request, and forget it. */
status MAY_YIELD visitor_expel(struct kv *kv, uint64_t txn_id) MUST_CHECK;

struct kv_contact *contact_get(const struct kv_txn *t, uint64_t node);
struct kv_contact *contact_add(struct kv *kv, struct kv_txn *t, uint64_t node, slice key);
void               contacts_end(struct kv *kv, struct kv_txn *t);
void               say_ended(struct kv *kv, uint64_t node, uint64_t txn_id);
/* Tell the other stores to take back the locks from `stage` on. */
void               contacts_undo(struct kv *kv, const struct kv_txn *t, uint32_t stage);

status         visitors_start(struct kv *kv) MUST_CHECK;
void MAY_YIELD visitors_stop(struct kv *kv);
void           visitors_free(struct kv *kv);
/* The oldest timestamp that transactions of other nodes read at, as far as they have said. */
hlc_ts         visitors_oldest_read(const struct kv *kv);

/* ---- kv_serve.c ---- */

ProtobufCBinaryData *put_keys(struct arena *a, const slice *keys, size_t count);
/* The keys are borrowed. */
slice               *take_keys(struct arena *a, const ProtobufCBinaryData *keys, size_t count);
void                 serve_start(struct kv *kv);
void MAY_YIELD       serve_stop(struct kv *kv);
/* See kv_on_system_write(). */
void                 kv_tell_system_writes(struct kv *kv, slice encoded);

#endif
