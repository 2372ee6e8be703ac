/* What a frozen range may infer about its merge (docs/design/05-replication.md, "Resolving an interrupted merge"; lib/range/reshape.c).
 *
 * Each range begins with one key of its own. Any range may freeze for a range with a lower first key, which then merges it or changes
 * in another way. Splits create new ranges from the keys that merges have brought. After each step, every descriptor is shown to every
 * freeze that has ever happened, because a replica may learn of its freeze arbitrarily late.
 *
 * Abstracted:
 * - A range is one descriptor, which changes in one step. Replicas, logs and leases are left out; test_spans.c simulates them.
 * - A descriptor remembers one merge instead of eight. Clocks are not synchronized, so a freeze has any timestamp.
 * - Each range freezes once. */
#include "model.pml"

#define SERVES_ONCE 1 /* invariant: a range that was merged away is never told to unfreeze */
#define NOT_REMOVED 2 /* invariant: a range that was not merged away is never told so */
#define RELEASED    3 /* invariant: an abandoned merge can be proven while no merge has been forgotten */

#define NO_LIST       1 /* breaks SERVES_ONCE: a later generation without the range's keys counts as a proof */
#define NO_FORGETTING 2 /* breaks SERVES_ONCE: a descriptor does not record that it has forgotten a merge */
#define SPLIT_FORGETS 3 /* breaks SERVES_ONCE: a split drops the list */
#define UNDECIDED     4 /* breaks SERVES_ONCE: the generation that the freeze names counts as a proof */
#define ANY_OWNER     5 /* breaks NOT_REMOVED: the range's own later descriptor counts as a proof */
#define NO_HEIR       6 /* breaks RELEASED: only the left range itself can give the proof */

#ifdef LONG
#define RANGES 5
#define STEPS  8
#else
#define RANGES 4
#define STEPS  6
#endif
#define KEYS (RANGES - 1)
#define NONE 255

typedef Range {
    byte keys, first, generation; /* `keys` has a bit for each; 0: the range does not exist */
    byte merged, merged_ts, forgotten_ts;
    bool is_frozen, is_gone;
    byte left, frozen_for, frozen_ts, frozen_generation /* of its freeze; frozen_for 0: it has had none */
};

Range R[RANGES];
byte  steps, a, b, k;

#define IS_LIVE(r) (R[r].keys != 0 && !R[r].is_gone)
#define SERVES(r)  (IS_LIVE(r) && !R[r].is_frozen)

/* range_supersedes() and range_unfreezes(), for the descriptor of d and the freeze of f. */
#define SUPERSEDES(d, f) (R[d].merged == f || \
    ((d != f || bug == ANY_OWNER) && R[d].generation > R[f].frozen_generation && (R[d].keys >> R[f].first & 1)))
#define UNFREEZES(d, f) (R[d].generation + (bug == UNDECIDED) > R[f].frozen_for && \
    (d == R[f].left || (R[d].merged == R[f].left && bug != NO_HEIR)) && \
    ((R[d].merged != f && R[d].forgotten_ts < R[f].frozen_ts) || (bug == NO_LIST && !(R[d].keys >> R[f].first & 1))))

#define MAY_COMMIT(f) (R[f].is_frozen && SERVES(R[f].left) && R[R[f].left].generation == R[f].frozen_for)

inline remember(d, id, ts)
{
    if
    :: id == NONE || R[d].merged == id
    :: id != NONE && R[d].merged != id ->
        R[d].forgotten_ts = (bug == NO_FORGETTING -> 0 : MAX(R[d].forgotten_ts, MIN(R[d].merged_ts, ts)));
        if
        :: R[d].merged_ts < ts -> R[d].merged = id; R[d].merged_ts = ts
        :: else
        fi
    fi
}

inline check(f)
{
    bool is_proven = false, has_forgotten = false;

    for (b : 0 .. RANGES - 1) {
        if
        :: IS_LIVE(b) ->
            HOLDS(SERVES_ONCE, !UNFREEZES(b, f) || !(R[f].is_gone || MAY_COMMIT(f)));
            HOLDS(NOT_REMOVED, !SUPERSEDES(b, f) || R[f].is_gone);
            is_proven = is_proven || UNFREEZES(b, f);
            has_forgotten = has_forgotten || R[b].forgotten_ts != 0
        :: else
        fi
    }
    HOLDS(RELEASED, is_proven || has_forgotten || R[f].is_gone || R[R[f].left].generation == R[f].frozen_for && !R[R[f].left].is_gone)
}

active proctype ranges()
{
    atomic {
        read_environment();
        for (a : 0 .. KEYS - 1) { R[a].keys = 1 << a; R[a].first = a; R[a].generation = 1; R[a].merged = NONE }
    }
    do
    :: atomic {
        steps < STEPS ->
        steps++;
        select (a : 0 .. RANGES - 1);
        select (b : 0 .. RANGES - 1);
        if
        :: SERVES(a) && SERVES(b) && R[a].first < R[b].first && R[b].frozen_for == 0 -> /* b freezes for a */
            R[b].generation++;
            R[b].is_frozen = true; R[b].left = a; R[b].frozen_for = R[a].generation; R[b].frozen_generation = R[b].generation;
            select (k : 1 .. 2);
            R[b].frozen_ts = k
        :: IS_LIVE(b) && MAY_COMMIT(b) && R[b].left == a -> /* range_merged() */
            R[a].keys = R[a].keys | R[b].keys;
            R[a].generation = MAX(R[a].generation, R[b].generation) + 1;
            R[a].forgotten_ts = MAX(R[a].forgotten_ts, R[b].forgotten_ts);
            remember(a, R[b].merged, R[b].merged_ts);
            remember(a, b, R[b].frozen_ts);
            R[b].is_gone = true
        :: SERVES(a) && a == b -> R[a].generation++ /* its replicas change */
        :: IS_LIVE(a) && IS_LIVE(b) && R[b].is_frozen && UNFREEZES(a, b) -> R[b].is_frozen = false; R[b].generation++
        :: SERVES(a) && R[KEYS].keys == 0 && b < KEYS && b != R[a].first && (R[a].keys >> b & 1) -> /* range_divide() */
            R[a].keys = R[a].keys & ~(1 << b);
            R[a].generation++;
            if
            :: bug == SPLIT_FORGETS -> R[a].merged = NONE; R[a].merged_ts = 0
            :: else
            fi;
            R[KEYS].keys = 1 << b; R[KEYS].first = b; R[KEYS].generation = R[a].generation;
            R[KEYS].merged = R[a].merged; R[KEYS].merged_ts = R[a].merged_ts; R[KEYS].forgotten_ts = R[a].forgotten_ts
        :: else -> steps--
        fi;
        for (a : 0 .. RANGES - 1) {
            if
            :: R[a].frozen_for != 0 -> check(a)
            :: else
            fi
        }
        a = 0; b = 0; k = 0
    }
    od
}
