/* A lock follows its lease, also when its claim is late (docs/design/06-transactions.md, "Locks and leases"; lib/kv/store/kv_tenure.c,
 * lib/kv/gateway/kv_claim.c).
 *
 * Two transactions want one exclusive lock. Each may stall anywhere for any time. Meanwhile the lease moves, stores release the locks of
 * silent gateways, and lock histories expire. A transaction presents its claim to any tenure, running or ended, and the response may
 * be late. A transaction may also roll back, so that it has had the lock only briefly.
 *
 * Abstracted:
 * - Leases do not overlap (lease.pml), and tenure N directly follows tenure N - 1. Splits, merges and strengths are left out.
 * - A commit is one step, at which the leaseholder confirms the stamp. The grace period, which extends a confirmation, is left out.
 * - There is no clock. A store releases a lock only KEEP_US after it has heard from the gateway, and the next lease must have begun
 *   before that time. So a claim is overdue if its tenure has released the lock, and may be overdue otherwise.
 * - The table and the history of a tenure have only this key. A worker's lock reaches them when the store thread drains it. */
#include "model.pml"

#define ONE_HOLDER 1 /* invariant: a transaction commits only if no other has got the lock since it did */
#define NOT_LOST   2 /* invariant: a claim is refused only if it was contested, released or too late */

#define ONLY_TABLE    1 /* breaks ONE_HOLDER: a late claim is checked against the current holders, not the history */
#define ANY_STAMP     2 /* breaks ONE_HOLDER: a claim may skip a lease */
#define NO_EXPIRY     3 /* breaks ONE_HOLDER: an expired history counts as empty */
#define NOT_OVERDUE   4 /* breaks ONE_HOLDER: a lock is taken over although the previous store may have released it */
#define NO_DRAIN      5 /* breaks ONE_HOLDER: a late claim misses the lock of a worker */
#define ENDED_ACCEPTS 6 /* breaks ONE_HOLDER: an ended tenure passes a claim on without consulting its history */
#define NO_LATE       7 /* breaks NOT_LOST: only the grace period accepts claims */
#define OWN_CONFLICTS 8 /* breaks NOT_LOST: a claim conflicts with its own transaction's lock in the history */

#ifdef LONG
#define TENURES 5
#else
#define TENURES 3
#endif
#define NOBODY 0

typedef Tenure {
    byte holder;      /* in the table */
    byte history;     /* a bit for each transaction that has got the lock */
    byte deferred;    /* the same for the locks of workers that are not drained */
    byte released;    /* the same for those whose lock it has released for silence */
    bool has_expired  /* its history is gone */
};

Tenure T[TENURES + 1];
byte   current = 1;
bool   is_collecting;
byte   last_granted; /* known only to the model, like the next two */
byte   has_excuse;   /* a bit for each transaction whose lock was released, or whose claim was overdue or after LATE_US */
byte   was_granted;  /* a bit for each transaction that has ever got the lock */

#define OTHER (3 - me)

inline drain()
{
    T[current].history = T[current].history | T[current].deferred;
    T[current].deferred = 0
}

active proctype cluster()
{
    atomic { read_environment(); run transaction(1); run transaction(2) }
    do
    :: atomic { current < TENURES -> drain(); T[current].holder = NOBODY; current++; is_collecting = true }
    :: atomic { is_collecting -> is_collecting = false }
    :: atomic { T[current].holder != NOBODY -> /* review_gateways() */
           T[current].released = T[current].released | T[current].holder;
           has_excuse = has_excuse | T[current].holder;
           T[current].holder = NOBODY }
    :: atomic { current > 1 && !is_collecting -> T[current].has_expired = true } /* tenures_upkeep() */
    :: atomic { current > 2 -> T[current - 1].has_expired = true }
    od
}

/* reclaim() at tenure `at`. Sets `answer` to the new stamp, or to 0. */
inline reclaim(at)
{
    if
    :: at == current && bug != NO_DRAIN -> drain()
    :: else
    fi;
    if
    :: is_overdue = (T[stamp].released & me) != 0 && bug != NOT_OVERDUE
    :: is_overdue = true; has_excuse = has_excuse | me
    fi;
    is_free = (at == current && is_collecting) ||
              (bug != NO_LATE && T[at].has_expired && bug == NO_EXPIRY) ||
              (bug != NO_LATE && !T[at].has_expired &&
               (bug == ONLY_TABLE || (bug == ENDED_ACCEPTS && at < current) ||
                (T[at].history & (bug == OWN_CONFLICTS -> 3 : OTHER)) == 0));
    if
    :: (at == stamp + 1 || bug == ANY_STAMP) && !is_overdue && is_free && (at < current || T[at].holder != OTHER) ->
        answer = at;
        if
        :: at == current -> T[at].holder = me; T[at].history = T[at].history | me; T[at].released = T[at].released & ~me
        :: else -> T[at].released = T[at].released & ~me
        fi
    :: else ->
        answer = 0;
        HOLDS(NOT_LOST, at != stamp + 1 || T[at].has_expired || (has_excuse & me) != 0 || (was_granted & OTHER) != 0)
    fi;
    is_overdue = false;
    is_free = false
}

proctype transaction(byte me)
{
    byte stamp, answer, to;
    bool is_overdue, is_free;

    atomic {
        !is_collecting && T[current].holder == NOBODY ->
        last_granted = me;
        was_granted = was_granted | me;
        stamp = current;
        if
        :: T[current].holder = me; T[current].history = T[current].history | me
        :: T[current].deferred = T[current].deferred | me; goto done /* at a worker, and over before the drain */
        fi
    }
    do
    :: atomic { stamp < current ->
           if
           :: to = current
           :: to = stamp + 1 /* ask_witnesses() */
           fi;
           reclaim(to);
           to = 0 }
       atomic {
           if
           :: stamp = (answer != 0 -> answer : stamp)
           :: skip /* the response is lost */
           fi;
           answer = 0 }
    :: atomic { stamp == current && (T[current].released & me) == 0 -> /* stamp_holds() */
           HOLDS(ONE_HOLDER, last_granted == me);
           break }
    :: break /* rollback */
    od;
    T[current].holder = (T[current].holder == me -> NOBODY : T[current].holder);
done:
    skip
}
