/* lib/range/replica/closed_ts.h: the closed-timestamp tracker, which lets followers serve
 * historical reads. It works like CockroachDB's closed timestamp side transport
 * (docs/design/19-history.md).
 *
 * A leaseholder publishes an update for one generation of a range: "every write at or below this
 * timestamp is in the log up to this index". A replica that has applied the index may serve reads
 * at that timestamp. Stores send updates in periodic rounds, outside the Raft log. Each round also
 * has one timestamp for the whole store. The update of an idle range is sent only once, and then
 * follows that store timestamp.
 *
 * A closing limit keeps the store timestamp below a running transaction that could not commit at a
 * later one. A range is wanted if a follower gets reads of its recent history; a wanted range
 * ignores closing limits.
 *
 * Invariants; closed_ts_check() asserts them as far as the state shows them:
 * 1. A timestamp is closed only under a lease that covers it, like a read of the whole range. So no
 *    later lease writes at or below it, despite any splits, merges and restarts in between.
 * 2. An update follows the store timestamp only while its range has applied nothing further, keeps
 *    its lease and its bounds, and has no latch at or below that timestamp.
 * 3. A replica accepts an update only for its own generation, and from a stream without gaps. */
#ifndef LINERA_RANGE_REPLICA_CLOSED_TS_H
#define LINERA_RANGE_REPLICA_CLOSED_TS_H

#include "hlc/hlc.h"
#include "range/descriptor.h"
#include "range/span.h"

/* Part of a store: see struct replicator. No function here yields. */
struct closed_ts_tracker;

/* ---- at the leaseholder ---- */

/* The next round closes nothing above `ts` in the ranges of the keys from `first` to `last`. An
 * empty `last` is the end of the key space. */
void closed_ts_limit(struct closed_ts_tracker *c, slice first, slice last, hlc_ts ts);

/* From now on, writes to the span must commit above `ts`. A zeroed span covers all keys. */
typedef void closed_ts_protect_fn(void *ctx, struct kv_span span, hlc_ts ts);

struct closed_ts_round {
    /* The highest timestamp to close, at or below hlc_last(); 0: close nothing. Every unapplied
     * write at or below it must have been passed to closed_ts_limit(), with no yield since. */
    hlc_ts                top;
    hlc_ts                txn_limit; /* the closing limit of this node's transactions; 0: none */
    const uint64_t       *nodes;     /* to which that limit is sent */
    size_t                node_count;
    closed_ts_protect_fn *protect;
    void                 *ctx;
};

/* Close timestamps, and send one message to each affected store. The cost is proportional to the
 * ranges that have changed since the last round. Returns the store timestamp, or 0 if no update
 * follows it. */
hlc_ts closed_ts_run(struct closed_ts_tracker *c, const struct closed_ts_round *round);

/* The lowest closing limit that another node has sent to this store; HLC_TS_MAX: none. */
hlc_ts closed_ts_remote_limit(const struct closed_ts_tracker *c);

/* ---- for range feeds, which rely on many leases without checking each ---- */

/* The span is borrowed for the call. */
typedef void closed_ts_span_fn(void *ctx, struct kv_span span);
/* List, in key order, the parts of the span that this store may serve now. */
void closed_ts_list_served(struct closed_ts_tracker *c, struct kv_span span, closed_ts_span_fn *fn,
                           void *ctx);
/* List the ranges that this store may not serve now, although their lease has not ended. The cost
 * is proportional to the ranges that have changed since the last call. If there may be many such
 * ranges, all keys are listed. */
void closed_ts_list_suspended(struct closed_ts_tracker *c, closed_ts_span_fn *fn, void *ctx);

/* ---- at any replica ---- */

struct closed_range {
    hlc_ts   ts;         /* this store has all versions of the range up to here; 0: unknown */
    uint64_t version;    /* as in struct range_replica */
    bool     is_leased;  /* this store has the lease */
    slice    start, end; /* the span of the key; borrowed until the caller yields */
};

/* False: this store has no readable replica of the key. */
bool   closed_ts_find(struct closed_ts_tracker *c, slice key, struct closed_range *out);
/* The lowest `ts` of the replicas in the span whose lease is elsewhere; HLC_TS_MAX: there are
 * none. */
hlc_ts closed_ts_lowest(struct closed_ts_tracker *c, struct kv_span span);
/* Tell the key's leaseholder, in the next round, that its range is wanted. */
void   closed_ts_want(struct closed_ts_tracker *c, slice key);
/* List the nodes with a replica of the key, according to this store's replica. Returns their
 * number. */
size_t closed_ts_replicas(struct closed_ts_tracker *c, slice key, uint64_t nodes[REPLICAS_MAX]);

/* ---- for tests ---- */

/* Runs after each round if DASSERT is enabled; less often in a store with many replicas. */
void closed_ts_check(const struct closed_ts_tracker *c);

/* Planted bugs, each of which closes a timestamp too early. Only with LINERA_DEBUG. */
enum closed_ts_bug {
    CLOSED_TS_BUG_NO_LIMIT = 1 << 0,      /* writes in flight are ignored */
    CLOSED_TS_BUG_NO_PROTECTION = 1 << 1, /* later writes are not pushed */
    CLOSED_TS_BUG_NO_INDEX = 1 << 2,  /* a replica accepts an update before it has the entries */
    CLOSED_TS_BUG_NO_LEASE = 1 << 3,  /* a leader closes although its lease has expired */
    CLOSED_TS_BUG_NO_STREAM = 1 << 4, /* a lost message is not noticed */
};
void closed_ts_plant(struct closed_ts_tracker *c, uint32_t bugs);

#endif
