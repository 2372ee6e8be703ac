/* Reads of a gateway's row cache while the range's lease moves (docs/design/07-gateways.md, "The row cache"; lib/kv/gateway/row_cache.c,
 * lib/kv/store/cache_grants.c, lib/kv/store/read_lease_grant.c).
 *
 * A gateway has an index put on the cache list, leases its one key, and loads the row, while the leaseholder writes that key. Requests,
 * invalidations and their responses are late or lost. The range's lease moves to a store that polls the list now and then.
 *
 * Abstracted:
 * - The range's lease moves instantly, and a write that has its timestamp commits, as in read_lease.pml.
 * - Time is the remaining duration of each lease and wait, in ticks of one rate.
 * - Timestamps are left out: read_lease.pml checks them for leases and invalidations of the same kind. So is the expiry of list entries. */
#include "model.pml"

#define FRESH 1 /* invariant: the cache serves the row only when it has every write that has a timestamp */

#define NO_EVICTION  1 /* breaks FRESH: the gateway acknowledges an invalidation and keeps the row */
#define STALE_FILL   2 /* breaks FRESH: it caches a row although an invalidation arrived during the read */
#define EARLY_FILL   3 /* breaks FRESH: the read does not wait for a write in flight */
#define NO_GAP       4 /* breaks FRESH: a lease is renewed although a writer has passed without an invalidation */
#define NOT_PRESUMED 5 /* breaks FRESH: a new leaseholder ignores the list */
#define NO_DELAY     6 /* breaks FRESH: the gateway leases an index as soon as it is listed */
#define OLD_POLL     7 /* breaks FRESH: a new leaseholder trusts a poll of any age */

#ifdef LONG
#define WRITES   2
#define DURATION 2 /* ticks */
#else
#define WRITES   1
#define DURATION 1
#endif
#define DELAY 2

mtype = { SENT, ANSWERED, REFUSED, INVALIDATING, WAITING, FIXED };

/* The list, and the next leaseholder's last poll of it. */
bool  is_listed, saw_listed;
byte  poll_left; /* the poll is recent enough for so long */

/* The leaseholder, and its write. */
bool  has_moved, is_granted, has_gap, is_broken;
byte  left, presumed_left;
mtype step;
byte  writes, fixed;

/* The gateway. */
byte  delay_left;
bool  has_lease, has_row, was_invalidated;
byte  g_left, row;

/* Messages. */
mtype request, fill, invalidation;
byte  asked_left, fill_row;

inline free_grant()
{
    is_granted = false; has_gap = false; is_broken = false; left = 0
}

proctype leaseholder()
{
end:
    do
    :: d_step { /* grant_to_cache(). The next leaseholder's own grants would follow the same rules. */
        request == SENT && !has_moved ->
        if
        :: has_lease != is_granted || has_gap || is_broken -> request = REFUSED
        :: else -> is_granted = true; left = DURATION; request = ANSWERED
        fi
    }
    :: d_step { is_granted && left == 0 -> free_grant() }
    :: d_step { fill == SENT && (!step || bug == EARLY_FILL) -> fill_row = fixed; fill = ANSWERED }
    :: d_step { /* A writer takes its latch: read_leases_invalidate(). */
        !step && writes < WRITES ->
        writes++;
        if
        :: is_granted && !is_broken && left > 0 -> step = INVALIDATING; invalidation = SENT
        :: else -> has_gap = is_granted && bug != NO_GAP; step = WAITING
        fi
    }
    :: d_step { step == INVALIDATING && invalidation == ANSWERED -> invalidation = 0; step = WAITING }
    :: d_step { step == INVALIDATING -> is_broken = is_granted; step = WAITING } /* timeout; the invalidation may still arrive */
    :: d_step { step == WAITING && presumed_left == 0 && !(is_broken && left > 0) -> step = FIXED; fixed++ }
    :: d_step { step == FIXED -> step = 0 }
    :: d_step { !has_moved -> saw_listed = is_listed; poll_left = DELAY } /* poll_list() */
    :: d_step { /* The lease moves: caches_presume(). */
        !has_moved ->
        has_moved = true; step = 0; invalidation = 0;
        free_grant();
        presumed_left = ((saw_listed && bug != NOT_PRESUMED) || (poll_left == 0 && bug != OLD_POLL) -> DURATION : 0);
        saw_listed = false; poll_left = 0
    }
    :: d_step { presumed_left > 0 && !is_listed -> presumed_left = 0 } /* a later poll: narrow() */
    od
}

proctype gateway()
{
end:
    do
    :: d_step { !is_listed -> is_listed = true; delay_left = (bug == NO_DELAY -> 0 : DELAY) } /* keep_listed() */
    :: d_step { is_listed && delay_left == 0 && !request && !fill -> request = SENT; asked_left = DURATION } /* visit() */
    :: d_step { request -> request = 0; asked_left = 0 }
    :: d_step { request == ANSWERED -> has_lease = true; g_left = asked_left; request = 0; asked_left = 0 }
    :: d_step { request == REFUSED -> has_lease = false; has_row = false; row = 0; g_left = 0; request = 0; asked_left = 0 }
    :: d_step { g_left > 0 && !has_row && !request && !fill -> fill = SENT; was_invalidated = false } /* fill() */
    :: d_step { fill -> fill = 0; fill_row = 0 }
    :: d_step { fill == ANSWERED && (!was_invalidated || bug == STALE_FILL) -> has_row = true; row = fill_row; fill = 0; fill_row = 0 }
    :: d_step { /* gateway_evict() */
        invalidation == SENT ->
        has_row = has_row && bug == NO_EVICTION; was_invalidated = true; invalidation = ANSWERED
    }
    :: d_step { g_left > 0 && has_row -> HOLDS(FRESH, row == fixed) }
    od
}

#define TICK(left) left = (left > 0 -> left - 1 : 0)

init {
    atomic { read_environment(); run leaseholder(); run gateway() };
end:
    do
    :: d_step { TICK(left); TICK(presumed_left); TICK(poll_left); TICK(delay_left); TICK(g_left); TICK(asked_left) }
    od
}
