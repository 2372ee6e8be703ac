/* lib/range/replicator.h: the interface between request evaluation and replication. The evaluator
 * (kv/store/eval/eval.h) serves the reads, locks and commits of transactions (txn/txn.h) at a
 * store. The replicator tells it which ranges it may serve, and makes its writes durable.
 *
 * A range is a set of keys that is replicated by one Raft group. Its lease is the right to serve
 * reads and writes, and belongs to the Raft leader. A range may have several spans. Lookups and
 * events concern one span at a time, but one batch may write to all of them.
 *
 * A read needs no replication:
 * 1. replicator_find() returns the range of the key and its lease, or a hint to the leaseholder.
 * 2. The evaluator reads from the local engine.
 * 3. replicator_holds() confirms that the lease is still valid. Otherwise the result is discarded,
 *    and the gateway retries at the new leaseholder.
 *
 * For a commit, the evaluator latches the keys, chooses the timestamp and encodes the writes as an
 * engine batch. replicator_propose() appends the batch to the Raft log, and returns when a quorum
 * has it and this store has applied it. Applying depends only on the batch and the engine, and each
 * proposal applies at most once. If the result is lost, replicator_outcome() at the next
 * leaseholder reports whether the transaction committed.
 *
 * There are two implementations. range/replica/store.h uses Raft. The local one
 * (replicator_local_new()) has a single range, always holds its lease, and commits directly to the
 * engine. */
#ifndef LINERA_RANGE_REPLICATOR_H
#define LINERA_RANGE_REPLICATOR_H

#include "base/status.h"
#include "env/env.h"
#include "hlc/hlc.h"
#include "range/span.h"
#include "storage/spill_runs.h"

struct closed_ts_tracker;
struct received_thresholds;
struct replicator;

/* The outcomes of applied commits are remembered for at least this long. */
enum { REPLICATOR_MEMORY_US = 10 * 1000 * 1000 };

/* What a replica knows of a transaction's commit. */
struct commit_outcome {
    bool     committed; /* as far as it remembers */
    uint64_t memory_us; /* it remembers everything that it applied in this much time */
};

/* Whether the outcome is reliable for a commit that began at most `age_us` ago. The caller measures
 * that age on its own clock, after the response has arrived. So the replica's memory reaches back
 * before the commit, however long the response took. Assumes that clock rates differ by at most 1
 * %. */
static inline bool outcome_is_certain(const struct commit_outcome *o, uint64_t age_us)
{
    return o->committed || o->memory_us >= age_us + age_us / 100;
}

/* The lease of a range that this store holds, or held. A read under it is valid only if
 * replicator_holds() is true afterwards. */
struct range_lease {
    uint64_t range_id;
    uint64_t term;       /* the Raft term: a lease is the leadership of one term */
    uint64_t version;    /* of the bounds, which may change during a lease */
    slice    start, end; /* the span of the key; borrowed until the caller yields */
    bool     has_others; /* the range may have other spans: see replicator_serves() */
};

/* This store's replica of a range, whether it leads or not. */
struct range_replica {
    uint64_t range_id;
    uint64_t version;     /* changes with the bounds, and before the keys are replaced or deleted */
    uint64_t applied;     /* the applied Raft index */
    uint64_t leader_node; /* 0: not known */
    slice    start, end;  /* the span of the key; borrowed until the caller yields */
};

enum range_place {
    RANGE_HERE,      /* this store holds the lease */
    RANGE_SOON,      /* this store's replica leads, or is about to, but cannot serve yet */
    RANGE_ELSEWHERE, /* see leader_node */
    RANGE_UNKNOWN,   /* there is no replica here */
};

/* A lease that begins or ends, in one span. A range has at most one lease per term. */
struct lease_event {
    slice    start, end; /* borrowed for the call */
    uint64_t range_id, term;
    uint64_t previous_term; /* when it begins: the range had no lease between these two terms */
    /* For the first lease after a split: the lease under which the range was split off; 0:
     * unknown. */
    uint64_t parent_range_id, parent_term;
};

/* The health of another node, according to store heartbeats. */
enum peer_health { PEER_UNKNOWN, PEER_ALIVE, PEER_SILENT };

/* Callbacks to the evaluator. They run outside any request, and must not yield. */
struct replicator_events {
    void *ctx;
    /* A lease begins, or grows by a merge. Other stores may have served reads of these keys until
     * now. */
    void (*lease_begins)(void *ctx, const struct lease_event *e);
    /* After a split or a merge: the lease of these keys continues under another id and term. */
    void (*lease_continues)(void *ctx, const struct lease_event *e);
    /* A lease has ended: this store's row locks and latches on its keys are invalid. */
    void (*lease_ends)(void *ctx, const struct lease_event *e);
    /* A batch that this store's evaluator did not propose was applied here. */
    void (*applied)(void *ctx, slice encoded_batch);
    /* Whether a range whose lease is here may be split at `key`: no transaction record covers keys
     * on both sides. Called right before the store stops serving the keys that are split off. */
    bool (*may_split)(void *ctx, slice key);
    /* Whether a lease of these keys is still being announced to gateways. The next lease takes over
     * only locks that are stamped with this one, so a planned transfer waits. */
    bool (*is_announcing)(void *ctx, slice start, slice end);
    /* All versions of these keys are about to be cleared, or replaced by a snapshot. May be
     * NULL. */
    void (*clears)(void *ctx, slice start, slice end);
};

/* A write set that is too large for the log. It is stored in SSTables outside the engine's tree. */
struct write_tables {
    struct engine_runs             *runs;   /* finalized */
    const struct engine_runs_clear *clears; /* older than the runs; sorted and disjoint */
    size_t                          clear_count;
};

/* One of the batches of replicator_propose_all(). */
struct replicator_proposal {
    struct range_lease         lease;
    uint64_t                   txn_id;
    const struct engine_batch *batch;
    slice  purpose; /* a full disk refuses the batch if it would refuse these writes */
    /* Set during the call: later proposals to the range apply after this batch. Never set for a
     * batch that needs several entries. */
    bool   is_appended;
    status st; /* the result, as of replicator_propose(); the caller owns it */
};

struct replicator_ops {
    enum range_place (*find)(struct replicator *r, slice key, struct range_lease *out,
                             uint64_t *leader_node);
    bool (*holds)(struct replicator *r, const struct range_lease *lease);
    bool (*copy)(struct replicator *r, slice key, struct range_replica *out); /* may be NULL */
    status (*propose)(struct replicator *r, const struct range_lease *lease, uint64_t txn_id,
                      const struct engine_batch *batch);
    void (*propose_all)(struct replicator *r, struct replicator_proposal *all, size_t count);
    /* May be NULL. */
    status (*propose_file)(struct replicator *r, const struct range_lease *lease, slice file,
                           hlc_ts ts);
    status (*outcome)(struct replicator *r, const struct range_lease *lease, uint64_t txn_id,
                      struct commit_outcome *out);
    enum peer_health (*health)(struct replicator *r, uint64_t node_id); /* may be NULL */
    bool (*may_ingest)(struct replicator *r);
    status (*ingest)(struct replicator *r, const struct kv_span *spans, size_t count,
                     const struct write_tables *t, hlc_ts ts);
    void (*set_events)(struct replicator *r, const struct replicator_events *events);
    void (*free)(struct replicator *r);
    void (*hasten)(struct replicator *r, uint64_t range_id); /* NULL if `copy` is */
    /* May be NULL if no lease has other spans. */
    bool (*span_of)(struct replicator *r, const struct range_lease *lease, slice key,
                    struct kv_span *out);
};

struct replicator {
    const struct replicator_ops *ops;
    struct closed_ts_tracker    *closed_ts; /* closed_ts.h; NULL: no timestamp is ever closed */
    /* The highest GC threshold of the stores that have sent snapshots to this one: they may have
     * dropped versions that only reads below it see. It is durable with their keys, and never
     * decreases. */
    hlc_ts                       received_threshold;
    const struct received_thresholds *received; /* the same per key (gc_threshold.h); or NULL */
};

/* Find the range that contains `key`. Sets *out for RANGE_HERE, and *leader_node (0: unknown) for
 * RANGE_ELSEWHERE. Never yields, and is cheap enough for every request. */
static inline enum range_place replicator_find(struct replicator *r, slice key,
                                               struct range_lease *out, uint64_t *leader_node)
{
    return r->ops->find(r, key, out, leader_node);
}

/* Whether this store still holds the lease now, with the same bounds. */
static inline bool replicator_holds(struct replicator *r, const struct range_lease *lease)
{
    return r->ops->holds(r, lease);
}

/* Whether the lease, which was found without a yield since, covers the key. If so, *out is the span
 * of the key. */
static inline bool replicator_serves(struct replicator *r, const struct range_lease *lease,
                                     slice key, struct kv_span *out)
{
    *out = (struct kv_span){lease->start, lease->end};
    return key_is_within(key, lease->start, lease->end) ||
           (lease->has_others && r->ops->span_of(r, lease, key, out));
}

/* Find this store's replica of `key`, leader or not. False: it has no readable one. Never
 * yields. */
static inline bool replicator_find_replica(struct replicator *r, slice key,
                                           struct range_replica *out)
{
    return r->ops->copy != NULL && r->ops->copy(r, key, out);
}

/* A follower of the range, of which this store has a replica, waits to apply what is committed. It
 * then learns of the commit within a tick. Never yields. */
static inline void replicator_hasten_followers(struct replicator *r, uint64_t range_id)
{
    r->ops->hasten(r, range_id);
}

/* Replicate a batch, whose keys must all be in the range. Returns when it is durable and visible in
 * this store's engine. `txn_id` is the transaction that it commits (0: none), and is remembered for
 * replicator_outcome(). Not cancellable. Errors:
 * - SERIALIZATION: the lease has moved. The batch is not applied and never will be.
 * - OUTCOME_UNKNOWN: it may still be applied, or not.
 * - Any other error: it is not applied and never will be. */
static inline status MAY_YIELD replicator_propose(struct replicator        *r,
                                                  const struct range_lease *lease, uint64_t txn_id,
                                                  const struct engine_batch *b)
{
    return r->ops->propose(r, lease, txn_id, b);
}

/* Propose several batches together, so that they share a log write and messages. Each applies or
 * fails independently. */
static inline void MAY_YIELD replicator_propose_all(struct replicator          *r,
                                                    struct replicator_proposal *all, size_t count)
{
    r->ops->propose_all(r, all, count);
}

static inline bool replicator_takes_files(const struct replicator *r)
{
    return r->ops->propose_file != NULL;
}

/* As replicator_propose(), for a non-empty sorted file (storage/sorted_file.h), which each replica
 * ingests at `ts`. Nobody may read its keys at that timestamp before the call returns.
 * SERIALIZATION also means that the range's bounds have changed. */
static inline status MAY_YIELD replicator_propose_file(struct replicator        *r,
                                                       const struct range_lease *lease, slice file,
                                                       hlc_ts ts)
{
    return r->ops->propose_file(r, lease, file, ts);
}

/* Under a current lease: report whether a batch that commits the transaction, proposed under an
 * earlier lease, has been applied, whichever range had the keys then. If it has not, it never will
 * be. See outcome_is_certain(). SERIALIZATION: the lease has moved; ask its next holder. */
static inline status MAY_YIELD replicator_outcome(struct replicator        *r,
                                                  const struct range_lease *lease, uint64_t txn_id,
                                                  struct commit_outcome *out)
{
    return r->ops->outcome(r, lease, txn_id, out);
}

/* A hint for how long to wait for that node. Never yields. */
static inline enum peer_health replicator_health(struct replicator *r, uint64_t node_id)
{
    return r->ops->health != NULL ? r->ops->health(r, node_id) : PEER_UNKNOWN;
}

/* Whether this store may ingest SSTables now: none of its ranges has another replica. */
static inline bool replicator_may_ingest(struct replicator *r)
{
    return r->ops->may_ingest(r);
}

/* As replicator_propose(), but bypassing the log: ingest the SSTables, all of whose keys are in
 * `spans`, with the timestamp `ts`. LIMIT_EXCEEDED: another node has a replica of some of the keys,
 * or is getting one. */
static inline status MAY_YIELD replicator_ingest(struct replicator *r, const struct kv_span *spans,
                                                 size_t count, const struct write_tables *t,
                                                 hlc_ts ts)
{
    return r->ops->ingest(r, spans, count, t, ts);
}

/* Set the callbacks. `events` is borrowed; NULL removes them. lease_begins is called immediately
 * for the leases that are already held. */
static inline void replicator_set_events(struct replicator              *r,
                                         const struct replicator_events *events)
{
    r->ops->set_events(r, events);
}

static inline void replicator_free(struct replicator *r)
{
    if (r != NULL)
        r->ops->free(r);
}

/* A replicator with one range and one local replica. A proposal is a synced commit of the engine,
 * which groups the commits of concurrent fibers. `engine` is borrowed. */
status replicator_local_new(struct env *env, struct engine *engine, struct replicator **out)
    MUST_CHECK;

#endif
