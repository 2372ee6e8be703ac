/* In a parallel commit, a latch takes over from the lock on a written key (docs/design/06-transactions.md, "The parallel commit
 * protocol"; lib/kv/gateway/kv_confirm.c, lib/kv/store/kv_validate.c, lock_in_table() of lib/kv/store/kv_local.c).
 *
 * A transaction has locked three keys. It writes keys 0 and 1, at a store each, and only reads key 2. Each store latches its key,
 * confirms the lock on that key and on key 2, and stages its part. Meanwhile the transaction may lose any lock, leases move, and a
 * rival asks for any of the locks.
 *
 * Abstracted:
 * - A lock is either held without interruption, or lost for good (late_claim.pml). A confirmation is one step.
 * - A latch has its timestamp from the start.
 * - Recovery is one step, which refuses the parts that are not staged (parallel_commit.pml). */
#include "model.pml"

#define SEES_WRITES 1 /* invariant: if the transaction commits, no rival has got one of its locks before all its keys were latched */

#define NO_WAIT        1 /* breaks SEES_WRITES: a lock request ignores the latch on its key */
#define NO_RESTORE     2 /* breaks SEES_WRITES: a new lease grants locks before it has latched the staged parts */
#define SKIP_OWN       3 /* breaks SEES_WRITES: a store does not confirm the lock on its own key */
#define SKIP_UNWRITTEN 4 /* breaks SEES_WRITES: only the first store confirms the lock on the key that is not written */
#define EARLY_CONFIRM  5 /* breaks SEES_WRITES: a store confirms the locks before it latches its key */

#define UNWRITTEN 2

bool is_lost[3];
bool is_latched[3], is_staged[3], is_restoring[3];
bool is_refused, is_committed;
byte lease[2];  /* counts the moves of each written key's lease */
bool was_early; /* known only to the model: the rival has got a lock while a key was not latched */

#define IS_DECIDED (is_refused || is_committed)
#define IS_GUARDED(k) (is_latched[k] || is_staged[k])

inline confirm()
{
    atomic { is_confirmed = !is_lost[k] || bug == SKIP_OWN }
    atomic { is_confirmed = is_confirmed && (!is_lost[UNWRITTEN] || (bug == SKIP_UNWRITTEN && k != 0)) }
}

/* stage_writes(). Writes whose lease has moved are sent again. */
proctype store(byte k)
{
    byte under;
    bool is_confirmed;

    do
    :: !is_staged[k] && !is_refused ->
        if
        :: bug == EARLY_CONFIRM -> confirm()
        :: else
        fi;
        atomic { under = lease[k]; is_latched[k] = true }
        if
        :: bug != EARLY_CONFIRM -> confirm()
        :: else
        fi;
        atomic {
            is_staged[k] = is_confirmed && under == lease[k] && !is_refused;
            is_latched[k] = is_staged[k];
            is_committed = is_staged[0] && is_staged[1];
            HOLDS(SEES_WRITES, !is_committed || !was_early)
        }
    od
}

inline move_lease(k)
{
    lease[k] < 2 -> lease[k]++; is_latched[k] = false; is_restoring[k] = true
}

inline restore(k)
{
    is_restoring[k] -> is_latched[k] = IS_GUARDED(k); is_restoring[k] = false
}

/* await_decisions() */
inline grant_to_rival(k)
{
    is_lost[k] && (!is_restoring[k] || bug == NO_RESTORE) && (!is_latched[k] || IS_DECIDED || bug == NO_WAIT) ->
    was_early = was_early || !IS_GUARDED(0) || !IS_GUARDED(1)
}

active proctype cluster()
{
    atomic { read_environment(); run store(0); run store(1) }
    do
    :: is_lost[0] = true
    :: is_lost[1] = true
    :: is_lost[UNWRITTEN] = true
    :: atomic { move_lease(0) }
    :: atomic { move_lease(1) }
    :: atomic { restore(0) }
    :: atomic { restore(1) }
    :: atomic { grant_to_rival(0) }
    :: atomic { grant_to_rival(1) }
    :: atomic { grant_to_rival(UNWRITTEN) }
    :: atomic { !is_committed -> is_refused = true }
    od
}
