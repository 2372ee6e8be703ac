/* lib/range/replica/replica_repair.h: repairs the replicas whose keys a damaged SSTable block has
 * lost (docs/design/09-failures.md).
 *
 * Such a replica asks its leader for a *repair snapshot*, applies its log exactly up to that
 * snapshot's index, and replaces its data with the leader's. To Raft, nothing has happened.
 *
 * Invariants:
 * 1. The replica keeps its id, term, vote and log, so it may continue to vote and acknowledge.
 * 2. Its data is discarded only by the ingestion that installs a complete, verified copy.
 * 3. A repair changes neither the applied index nor the descriptor. */
#ifndef LINERA_RANGE_REPLICA_REPLICA_REPAIR_H
#define LINERA_RANGE_REPLICA_REPLICA_REPAIR_H

struct store;

enum store_damage {
    STORE_SOUND,
    STORE_REPAIRING,     /* also while the damage is being located, or no sound copy is reachable */
    STORE_BEYOND_REPAIR, /* meta keys are affected */
};

/* Start repairing in the background if the engine has found damage. Cheap, and never yields. */
enum store_damage store_repair_damage(struct store *s);

#endif
