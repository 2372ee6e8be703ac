/* lib/range/replica/liveness.h: store liveness, as in CockroachDB's leader leases
 * (docs/design/05-replication.md, "Store liveness").
 *
 * Stores exchange heartbeats, and the response to one grants support: "for support_us after
 * receiving this, I will not help to replace you as leader". One grant covers all ranges that the
 * two stores share. It keeps the requester's replicas leaders, and their leases valid. The
 * requester counts from when it sent the heartbeat, so support expires for it before it expires for
 * the grantor. Only the rate of the clocks matters, not their offset. An epoch identifies one
 * uninterrupted period of support.
 *
 * Distant stores need longer support (docs/design/08-cluster.md). A heartbeat requests extra time,
 * and its response states how much of that is granted.
 *
 * Slow disks never change how long support counts for the requester. A grantor with a slow disk
 * only waits longer before it ends support that has expired.
 *
 * Invariants. end_support() asserts the clock condition of the first, and liveness_check() the
 * second. No assertion covers the last two.
 * 1. Granted support ends only when it has expired by this store's clock, and this store's HLC is
 *    at or above everything that could have been read under it.
 * 2. An epoch is never reused, neither after a lapse nor in another incarnation of the store.
 * 3. For the first support_us after it starts, a store helps to elect no leader: it may have
 *    granted support before the restart. It waits longer by the persisted extra time.
 * 4. No unexpired grant has more extra time than is persisted. */
#ifndef LINERA_RANGE_REPLICA_LIVENESS_H
#define LINERA_RANGE_REPLICA_LIVENESS_H

#include "hlc/hlc.h"
#include "range/replicator.h"
#include "rpc/rpc.h"

struct liveness;

struct liveness_options {
    struct hlc *clock; /* these two are borrowed */
    struct rpc *rpc;
    uint64_t    node_id;
    uint64_t    heartbeat_us, support_us;
    bool        is_first_incarnation; /* the store has never granted support */
    uint64_t    extra_us;             /* the last value passed to `remember`, in any incarnation */
    /* Persist the extra time. */
    status (*MAY_YIELD remember)(void *ctx, uint64_t extra_us);
    /* Whether this store is fit to lead, if a log write may take that long.
     * Called before each heartbeat. */
    bool (*is_fit)(void *ctx, uint64_t write_max_us);
    /* Whether its log is out of disk space. Sent with each heartbeat. */
    bool (*is_full)(void *ctx);
    /* Called when support for or from that node's store begins or ends, when its reachability
     * changes, and when its disk becomes full or has space again. Must not yield. */
    void (*changed)(void *ctx, uint64_t node_id);
    void *ctx;
};

/* Start a new incarnation of the store. Takes a timestamp, which may yield. On success the caller
 * owns *out. */
status MAY_YIELD liveness_start(struct env *env, const struct liveness_options *options,
                                struct liveness **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD   liveness_stop(struct liveness *l);

/* Start and stop exchanging heartbeats with that node's store. The calls are reference counted. */
void liveness_watch(struct liveness *l, uint64_t node_id);
void liveness_unwatch(struct liveness *l, uint64_t node_id);

/* The epoch of this store's support for another one; 0: it gives none. */
uint64_t liveness_support(const struct liveness *l, uint64_t node_id);
/* The latest epoch of that store's support for this one; 0: it has given none. */
uint64_t liveness_their_epoch(const struct liveness *l, uint64_t node_id);
/* Until when, by env_mono_us(), that store supports this one in that epoch; 0: it does not. */
uint64_t liveness_supported_until(const struct liveness *l, uint64_t node_id, uint64_t epoch);
/* Whether the stores that support this one, or their epochs, differ from those at the last call. */
bool     liveness_support_has_changed(struct liveness *l);
/* Whether messages are likely to reach that store. */
bool     liveness_is_reachable(const struct liveness *l, uint64_t node_id);
/* Whether that store last reported that its log is out of disk space. */
bool     liveness_is_full(const struct liveness *l, uint64_t node_id);
/* The disk delay (env/disk_stall.h) of this store, or the one that another last reported. */
uint64_t liveness_disk_delay_us(const struct liveness *l, uint64_t node_id);
/* As store_has_slow_disk(). */
bool     liveness_is_slow(const struct liveness *l, uint64_t node_id);
/* Microseconds since the last message from that store; UINT64_MAX: there never was one. */
uint64_t liveness_silence_us(const struct liveness *l, uint64_t node_id);

/* Whether that store answers this one's heartbeats; PEER_UNKNOWN: it is sent none, or only just. */
enum peer_health liveness_health(const struct liveness *l, uint64_t node_id);

/* False right after a start (invariant 3). The store may then neither vote nor campaign, except in
 * groups that have no other voter. */
bool liveness_may_vote(const struct liveness *l);

/* False: the clock has jumped, so earlier results of liveness_supported_until() are invalid.
 * Earlier grants end sooner, or immediately. `changed` is called when one that has ended is
 * renewed. */
bool liveness_covers_clock(struct liveness *l, uint64_t now_us);

/* Assert invariant 2 and the consistency of the state. Runs before each heartbeat in tests and in
 * simulation. */
void liveness_check(const struct liveness *l);

#endif
