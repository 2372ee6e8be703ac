/* lib/range/replica/replica_state.h: the lifecycle states of a replica.
 *
 *     OPENING --> STATELESS --> PAUSED <--> MEMBER --> FORMER --> RETIRING --> DYING
 *        |                                   ^  |
 *        +-----------------------------------+  +--> SUBSUMED
 *
 * The diagram shows the usual transitions, and the table all of them. A halted replica accepts no
 * messages, proposals or ticks. */
#ifndef LINERA_RANGE_REPLICA_REPLICA_STATE_H
#define LINERA_RANGE_REPLICA_REPLICA_STATE_H

#define REPLICA_BIT(state) (1U << REPLICA_##state)
#define REPLICA_JOINED     (REPLICA_BIT(STATELESS) | REPLICA_BIT(MEMBER) | REPLICA_BIT(FORMER))
#define REPLICA_DISTURBED  (REPLICA_BIT(PAUSED) | REPLICA_BIT(RETIRING))

/* Every state may also move to STOPPED.
 *  state      halted  may move to */
#define REPLICA_STATES(X)                                                                          \
    /* It has not joined its group: it is new, or the store replays the log. */                    \
    X(OPENING, true, REPLICA_JOINED | REPLICA_BIT(SUBSUMED))                                       \
    /* It only votes, until a split or a snapshot initializes it. */                               \
    X(STATELESS, false, REPLICA_DISTURBED | REPLICA_BIT(DYING))                                    \
    /* Its descriptor lists it, as a voter or a learner. */                                        \
    X(MEMBER, false, REPLICA_DISTURBED | REPLICA_BIT(FORMER) | REPLICA_BIT(SUBSUMED))              \
    /* It has applied its own removal, and votes until a leader confirms that. */                  \
    X(FORMER, false, REPLICA_DISTURBED)                                                            \
    /* It may be deleted. If it leads, it transfers leadership first. */                           \
    X(RETIRING, false, REPLICA_BIT(DYING))                                                         \
    /* A snapshot is replacing its keys: of its own range, or of one that subsumed it. */          \
    X(PAUSED, true, REPLICA_JOINED | REPLICA_BIT(DYING))                                           \
    /* The left range of a merge applies it, and takes over its keys and its lease. */             \
    X(SUBSUMED, true, 0)                                                                           \
    /* It is being deleted. */                                                                     \
    X(DYING, true, 0)                                                                              \
    /* The store is closing, or has failed. */                                                     \
    X(STOPPED, true, 0)

enum replica_state {
#define X(state, halted, next) REPLICA_##state,
    REPLICA_STATES(X)
#undef X
};

enum {
#define X(state, halted, next) | ((halted) ? REPLICA_BIT(state) : 0)
    REPLICA_HALTED = 0 REPLICA_STATES(X)
#undef X
};

/* The lease as it was last reported to the evaluator. */
enum lease_state {
    LEASE_NONE,
    LEASE_INHERITED, /* from the range that this one was split from; no leader yet */
    LEASE_OWN,       /* this replica leads, and no other has served since the lease began */
};

/* The operation on this store that is changing the range. Only one runs at a time, because each
 * computes the next descriptor from the current one. */
enum range_change { CHANGE_NONE, CHANGE_REPLICAS, CHANGE_SPLIT, CHANGE_MERGE, CHANGE_INGEST };

#endif
