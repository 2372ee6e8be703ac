/* lib/range/liveness.h: stores support each other (docs/design/05-replication.md, "Store liveness").
 *
 * Support is what keeps a leader in office and its lease valid, for all ranges of two stores at
 * once: "I will not help to replace you for support_us from when I got this." The asker counts from
 * when it sent the heartbeat, so its end of a promise comes before the giver's; only the rate of
 * the clocks matters.
 *
 * Far stores need longer support (docs/design/21-distance.md). A heartbeat asks for some *extra*
 * time, and its answer says how much of that is granted.
 *
 * Invariants:
 * 1. Support that was given ends only when its time is over by this store's clock, and this store's
 *    HLC is at or above everything that could have been read under it.
 * 2. An epoch never comes back: not after a lapse, and not in another life of the store.
 * 3. For the first support_us of its life a store helps nobody into office: it may have promised
 *    not to, and has forgotten. It waits longer by the extra time that its disk remembers.
 * 4. No promise that still runs has more extra time than the disk remembers. */
#ifndef LINERA_RANGE_LIVENESS_H
#define LINERA_RANGE_LIVENESS_H

#include "hlc/hlc.h"
#include "range/replicator.h"
#include "rpc/rpc.h"

struct liveness;

struct liveness_options {
    struct hlc *clock; /* these two are borrowed */
    struct rpc *rpc;
    uint64_t    node_id;
    uint64_t    heartbeat_us, support_us;
    bool        is_first_life; /* nobody was ever promised anything */
    uint64_t    extra_us;      /* the last that `remember` was given, in any life */
    /* Store the number durably. */
    status (*MAY_YIELD remember)(void *ctx, uint64_t extra_us);
    /* Whether this store is fit to lead: asked before each heartbeat. */
    bool (*is_fit)(void *ctx);
    /* Whether its log has no room left: told with each heartbeat. */
    bool (*is_full)(void *ctx);
    /* Support for or by that node's store has begun or ended, it can be reached, or no longer, or
     * its disk is full, or no longer. Must not yield. */
    void (*changed)(void *ctx, uint64_t node_id);
    void *ctx;
};

/* Start the life of the store: takes a timestamp, which may yield. On success *out belongs to the
 * caller. */
status MAY_YIELD liveness_start(struct env *env, const struct liveness_options *options,
                                struct liveness **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD   liveness_stop(struct liveness *l);

/* Exchange heartbeats with that node's store, once more per call; and once less. */
void liveness_watch(struct liveness *l, uint64_t node_id);
void liveness_unwatch(struct liveness *l, uint64_t node_id);

/* The epoch of this store's support for another one; 0: it gives none. */
uint64_t liveness_support(const struct liveness *l, uint64_t node_id);
/* The latest epoch of that store's support for this one; 0: it has given none. */
uint64_t liveness_their_epoch(const struct liveness *l, uint64_t node_id);
/* Until when, by env_mono_us(), that store supports this one in that epoch; 0: it does not, or not
 * any more. */
uint64_t liveness_supported_until(const struct liveness *l, uint64_t node_id, uint64_t epoch);
/* Whether the stores that support this one, or their epochs, differ from those at the last call. */
bool     liveness_support_has_changed(struct liveness *l);
/* Whether messages are likely to arrive there. */
bool     liveness_is_reachable(const struct liveness *l, uint64_t node_id);
/* Whether that store has said last that its log has no room left. */
bool     liveness_is_full(const struct liveness *l, uint64_t node_id);
/* How long that store has not been heard, in microseconds; UINT64_MAX: it never was. */
uint64_t liveness_silence_us(const struct liveness *l, uint64_t node_id);

/* Whether that store answers this one's heartbeats; PEER_UNKNOWN: it is sent none. */
enum peer_health liveness_health(const struct liveness *l, uint64_t node_id);

/* False at the start of a store's life (invariant 3), in which it may neither vote nor campaign, but
 * for groups that have no other voter. */
bool liveness_may_vote(const struct liveness *l);

/* False: the clock has jumped, and what liveness_supported_until() has said so far is void. Promises
 * from before end earlier, or at once. `changed` is called when one that has ended is renewed. */
bool liveness_covers_clock(struct liveness *l, uint64_t now_us);

/* Assert invariant 2, and what else the state itself can show; before each heartbeat in tests and
 * in simulation. */
void liveness_check(const struct liveness *l);

#endif
