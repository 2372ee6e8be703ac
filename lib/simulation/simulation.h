/* lib/simulation/simulation.h: deterministic simulation testing of a whole cluster, with clients
 * and faults, from one seed. This combines FoundationDB's simulation with Jepsen's checking.
 *
 * Unmodified nodes (node/node.h, without HTTP) run on simulated machines. Clients send SQL to all
 * of them, while a nemesis injects faults that the cluster must survive. Then all faults are
 * healed, and the cluster must recover within a time limit. The workload's model checks what the
 * clients saw, and verify.c checks the nodes' state. */
#ifndef LINERA_SIMULATION_SIMULATION_H
#define LINERA_SIMULATION_SIMULATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "simulation/topology.h"

/* The first limit applies without a topology. */
enum { SIMULATION_LOCAL_NODES_MAX = 8, SIMULATION_NODES_MAX = TOPOLOGY_NODES_MAX };

/*  name       text         what is done */
#define SIMULATION_FAULTS(X)                                                                       \
    X(KILL, "kill", "a process ends at once, perhaps while it starts")                             \
    X(POWER, "power", "a machine loses its power: what was not synced is lost or torn")            \
    X(BLACKOUT, "blackout", "all machines lose their power")                                       \
    X(PAUSE, "pause", "a process stands still for up to three seconds")                            \
    X(PARTITION, "partition", "halves, a bridge, a ring, a star, one way, or a node alone")        \
    X(LATENCY, "latency", "a link becomes slow")                                                   \
    X(RESET, "reset", "all connections between two machines are reset")                            \
    X(CLOCK, "clock", "wall clocks jump and drift, no further apart than they may be")             \
    X(DISK_SLOW, "disk-slow", "a disk becomes slow")                                               \
    X(DISK_FULL, "disk-full", "a disk has almost no space left")                                   \
    X(DISK_ERROR, "disk-error", "a read, a write or a sync fails")                                 \
    X(LEASE, "lease", "a lease is handed to another node")                                         \
    X(SPLIT, "split", "a range is cut in two")                                                     \
    X(MOVE, "move", "a replica moves to a node that has none of the range")                        \
    X(ROT, "disk-rot", "a bit of a file flips")                                                    \
    X(LOSS, "disk-loss", "a machine comes back with an empty disk")                                \
    X(OLD, "disk-old", "a machine comes back with an old copy of its disk, several times")         \
    X(JOIN, "join", "a machine comes, and its node joins")                                         \
    X(LEAVE, "leave", "a node is decommissioned, and its machine joins again")                     \
    X(REGION_KILL, "region-kill", "a region loses its power for up to five seconds")               \
    X(REGION_CUT, "region-cut", "a region is cut off from the others")                             \
    X(REGION_SLOW, "region-slow", "the round trips to a region take up to 200 ms more")            \
    X(PLACEMENT, "placement", "regions, zone rules or the localities of tables change")

enum simulation_fault {
#define X(name, text, what) SIMULATION_##name,
    SIMULATION_FAULTS(X)
#undef X
        SIMULATION_FAULT_COUNT
};

/* The faults before these need no topology. */
enum { SIMULATION_LOCAL_FAULT_COUNT = SIMULATION_REGION_KILL };

const char *simulation_fault_name(enum simulation_fault f);

/* Coverage counters of the "backup" workload. A bulk change counts if it happened between two
 * backup layers of a restore that was compared. Each change is followed in this list by the counter
 * of its cancellations. */
#define SIMULATION_EXERCISES(X)                                                                    \
    X(FROM_FULL, "restores of a full backup")                                                      \
    X(FROM_INCREMENT, "restores of an increment")                                                  \
    X(FROM_ARCHIVE, "restores of an archived time")                                                \
    X(OF_CLUSTER, "restores of a cluster")                                                         \
    X(OF_DATABASE, "restores of a database")                                                       \
    X(OF_TABLE, "restores of a table")                                                             \
    X(WITH_KEY, "restores with a key")                                                             \
    X(WITHOUT_KEY, "restores without a key")                                                       \
    X(STORE_FAULT, "requests that the object store has failed")                                    \
    X(DATABASE_BACKUP, "restores from the backup of a database")                                   \
    X(TABLE_BACKUP, "restores from the backup of a table")                                         \
    X(GAP_REFUSED, "times in a gap that were refused")                                             \
    X(BACKUP_CANCELLED, "backups cancelled")                                                       \
    X(FORGOTTEN, "backups forgotten")                                                              \
    X(PRUNED, "objects pruned")                                                                    \
    X(PAST_ENDED, "PURGE or a short window")                                                       \
    X(FILE, "sorted files ingested")                                                               \
    X(LOAD, "CREATE TABLE AS or COPY")                                                             \
    X(LOAD_CANCELLED, "CREATE TABLE AS or COPY, cancelled")                                        \
    X(INDEX, "index builds")                                                                       \
    X(INDEX_CANCELLED, "index builds, cancelled")                                                  \
    X(REWRITE, "rewrites")                                                                         \
    X(REWRITE_CANCELLED, "rewrites, cancelled")                                                    \
    X(TRUNCATE, "TRUNCATE")                                                                        \
    X(TRUNCATE_CANCELLED, "TRUNCATE, cancelled")                                                   \
    X(DROP, "DROP")                                                                                \
    X(DROP_CANCELLED, "DROP, cancelled")                                                           \
    X(UNDROP, "UNDROP")                                                                            \
    X(UNDROP_CANCELLED, "UNDROP, cancelled")                                                       \
    X(RESTORE_TABLE, "RESTORE TABLE")                                                              \
    X(RESTORE_TABLE_CANCELLED, "RESTORE TABLE, cancelled")                                         \
    X(TEMPLATE, "TEMPLATE")                                                                        \
    X(TEMPLATE_CANCELLED, "TEMPLATE, cancelled")                                                   \
    X(RESTORE, "restores between two layers")                                                      \
    X(RESTORE_CANCELLED, "restores between two layers, cancelled")

enum simulation_exercise {
#define X(name, text) EXERCISE_##name,
    SIMULATION_EXERCISES(X)
#undef X
        EXERCISE_COUNT,
    EXERCISE_RARE =
        EXERCISE_DATABASE_BACKUP, /* a small set of seeds may miss this and later ones */
};

const char *simulation_exercise_name(enum simulation_exercise x);

/* Planted bugs in addition to those of node_options.bugs. */
enum {
    SIMULATION_BUG_CLOSED_EARLY = 1 << 0,
    SIMULATION_BUG_IGNORES_PINS = 1 << 1,
    SIMULATION_BUG_LOSES_TRANSACTIONS = 1 << 2,
    SIMULATION_BUG_STALE_RESULTS = 1 << 3,
};

/* The workload of replication.c, which runs together with one client of "bank". */
#define SIMULATION_REPLICATION "replication"

/* Zero selects the default. */
struct simulation_options {
    uint64_t    seed;
    size_t      nodes; /* default: 3 or 5, chosen by the seed */
    /* A workload of check/workload.h, "catalog", "online", "partitions", "vectors", "documents",
     * "replication", or "backup", which has its own defaults. */
    const char *workload;        /* NULL: chosen by the seed */
    uint64_t    clients;         /* default 5 */
    uint64_t    load_us;         /* duration of the load and the faults; default 20 s */
    uint32_t    faults;          /* bitmap of enum simulation_fault */
    uint32_t    bugs;            /* planted bugs; see node_options.bugs */
    uint32_t    own_bugs;        /* SIMULATION_BUG_... */
    uint32_t    backup_bugs;     /* of backup/backup.h */
    uint32_t    read_lease_bugs; /* of kv/options.h */
    uint32_t    fast_bugs;       /* of kv/fast_path.h */
    uint32_t    feed_bugs;       /* of kv/feed.h */
    uint32_t    vector_bugs;     /* of sql/table/vector/hints.h */
    bool        disaster;        /* finally lose two stores together, and declare them lost */
    /* Receives each line of the nodes' logs and of the injected faults. May be NULL. */
    void (*trace)(void *ctx, const char *line, size_t size);
    void *trace_ctx;
    /* Faults continue beyond load_us until an old copy of a disk has been refused ten times. */
    bool  awaits_old_copy;
    /* The same until a vector index has gained and lost leaves. */
    bool  awaits_leaf_changes;
    /* Called after the knobs were randomized. May be NULL. */
    void (*set_knobs)(uint64_t seed);
    /* Borrowed; determines the number of nodes. NULL: all nodes are close together, and have no
     * locality. */
    const struct topology *topology;
    unsigned               workers; /* per node. simulation_run() chooses 1 to 4 by the seed */
    bool                   default_knobs; /* otherwise most seeds randomize them (base/knob.h) */
    bool                   traces;        /* see node_options; changes the run of a given seed */
    bool                   result_cache;  /* clients force it on, and read more often */
    bool                   upkeep;        /* add the workload of upkeep.c */
    bool tenants; /* clients log in as a tenant, or as a role with another weight */
};

/* What range feeds have delivered, and the oracle has checked. */
struct simulation_feeds {
    uint64_t intervals, versions;
    uint64_t bulk_versions; /* of large transactions and ingested SSTables */
    /* Intervals in which the subscriber's store applied these, and in which a lease was lost. */
    uint64_t splits, merges, snapshots, lease_changes;
};

/* What the "vectors" workload has done. */
struct simulation_vectors {
    uint64_t searches, past_searches;
    uint64_t self_searches, self_misses; /* for the vector of a row */
    uint64_t splits, merges;             /* at least: leaves gained and lost between audits */
    uint64_t schema_changes, purges, audits;
};

/* What has happened in the "owners" workload. */
struct simulation_families {
    uint64_t members; /* the most that a node's list has had */
    /* Of ranges that have several spans, and keys of a member. */
    uint64_t splits, merges, replica_changes, lease_changes;
    uint64_t schema_changes, undos, zone_changes; /* that began after a family was found */
};

struct simulation_result {
    bool        failed;               /* a check failed; see `report` */
    uint64_t    hash;                 /* of all events: the same for the same seed */
    uint64_t    us;                   /* of virtual time */
    const char *workload;             /* the one that ran */
    uint64_t    ok, refused, unknown; /* client operations, by outcome */
    uint64_t    faults;               /* injected */
    uint64_t    starts;               /* of nodes */
    uint64_t    jobs;                 /* that have run */
    uint64_t    scheduled_runs, expired_rows;
    uint64_t    forwarded, forwarded_lost; /* transactions, as in struct sql_counters */
    uint64_t    elections;      /* after the tables were created, excluding lease transfers */
    uint64_t    placements;     /* changes of zone rules and localities, and of their tables */
    uint64_t    old_copies;     /* that were refused ten times */
    uint64_t    cache_hits;     /* of the result cache */
    uint64_t    copy_checks;    /* of a subscriber's sums */
    uint64_t    logged_commits; /* transfers with a schema change between their writes */
    bool        is_copy_equal;  /* at the end; false also if a full disk has invalidated the slot */
    uint64_t    exercised[EXERCISE_COUNT];

    struct simulation_feeds    feeds;
    struct simulation_vectors  vectors;
    struct simulation_families families;
    struct {
        uint64_t reads, commits, schema_changes;
    } documents;
};

/* Whether the cluster's retention window may become 0. That starts an erasure, which takes
 * minutes. */
bool simulation_may_erase(uint64_t seed);

/* Run a whole simulation. `report` receives the failures, and a line that describes the run.
 * `history` receives what the clients saw (man/linera-chaos.1), and may be NULL. */
void simulation_run(const struct simulation_options *options, struct buf *report,
                    struct buf *history, struct simulation_result *out);

#endif
