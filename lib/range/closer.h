/* lib/range/closer.h: closed timestamps between stores (docs/design/19-history.md).
 *
 * A leaseholder *promises*, for one generation of a range: "every write at or below this time is in
 * the log up to this index". A replica that has applied the index may answer reads at that time.
 * Stores send promises in *rounds*, beside the log. The promise of an idle range is sent once, and
 * then *follows* the one time that each round has for the whole store.
 *
 * A *hold* keeps that time below a running transaction that could not commit later. A range whose
 * recent past is read at a follower is *wanted*, and ignores holds.
 *
 * Invariants; closer_check() asserts what the state shows of them:
 * 1. A time is closed only under a lease that covers it, as a read of the whole range would be. So
 *    no later lease writes at or below it, whatever splits, merges and restarts come between.
 * 2. A promise follows only while its range has applied nothing further, keeps its lease and its
 *    bounds, and has no latch at or below the store's time.
 * 3. A replica takes a promise only at its generation, and from an unbroken stream of messages. */
#ifndef LINERA_RANGE_CLOSER_H
#define LINERA_RANGE_CLOSER_H

#include "hlc/hlc.h"
#include "range/descriptor.h"
#include "range/span.h"

/* Part of a store: see struct replicator. No function here yields. */
struct closer;

/* ---- at the leaseholder ---- */

/* The next round closes nothing above `ts` in the ranges of the keys from `first` to `last`. An empty
 * `last`: to the end of the key space. */
void closer_limit(struct closer *c, slice first, slice last, hlc_ts ts);

/* From now on writes to the span must go above `ts`. A span of zeroes is all keys. */
typedef void closer_protect_fn(void *ctx, struct kv_span span, hlc_ts ts);

struct closer_round {
    /* The highest time to close, at or below hlc_last(); 0: close nothing. Each write that has a
     * timestamp at or below it and is not applied was given to closer_limit(), without a yield since. */
    hlc_ts             top;
    hlc_ts             hold;  /* of this node's transactions; 0: none */
    const uint64_t    *nodes; /* that are told of the hold */
    size_t             node_count;
    closer_protect_fn *protect;
    void              *ctx;
};

/* Close timestamps, and send one message to each store concerned. The cost grows with the ranges that
 * have changed since the last round. Returns the store's time; 0: no promise follows it. */
hlc_ts closer_run(struct closer *c, const struct closer_round *round);

/* The lowest hold that another node has told this store; HLC_TS_MAX: none. */
hlc_ts closer_hold_of_others(const struct closer *c);

/* ---- at any replica ---- */

struct closed_range {
    hlc_ts   ts;         /* this store has all versions of the range up to here; 0: not known */
    uint64_t version;    /* as in struct range_copy */
    bool     is_leased;  /* to this store */
    slice    start, end; /* borrowed until the caller yields */
};

/* False: this store has no replica of the key that could be read. */
bool   closer_find(struct closer *c, slice key, struct closed_range *out);
/* The lowest `ts` of the replicas in the span whose lease is elsewhere; HLC_TS_MAX: there are none. */
hlc_ts closer_lowest(struct closer *c, struct kv_span span);
/* Tell the leaseholder of the key, with the next round, that its range is wanted. */
void   closer_want(struct closer *c, slice key);
/* The nodes that have the key, as this store's replica knows them. Returns their number. */
size_t closer_replicas(struct closer *c, slice key, uint64_t nodes[REPLICAS_MAX]);

/* ---- for tests ---- */

/* Runs after each round where DASSERT is on. */
void closer_check(const struct closer *c);

/* Each closes a timestamp too early. Only where LINERA_DEBUG is. */
enum closer_bug {
    CLOSER_BUG_NO_LIMIT = 1 << 0,      /* writes under way are ignored */
    CLOSER_BUG_NO_PROTECTION = 1 << 1, /* later writes are not pushed */
    CLOSER_BUG_NO_INDEX = 1 << 2,      /* a replica takes a promise before it has the entries */
    CLOSER_BUG_NO_LEASE = 1 << 3,      /* a leader closes although its lease has run out */
    CLOSER_BUG_NO_STREAM = 1 << 4,     /* a lost message is not noticed */
};
void closer_plant(struct closer *c, uint32_t bugs);

#endif
