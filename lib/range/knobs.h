/* lib/range/knobs.h: the thresholds of this layer that tests randomize (base/knob.h). */
#ifndef LINERA_RANGE_KNOBS_H
#define LINERA_RANGE_KNOBS_H

#include "base/knob.h"

/* X(name, default, least, most) */
#define RANGE_KNOBS(X)                                                                             \
    /* By default, a larger batch takes several entries of the log. */                             \
    X(RAFT_ENTRY_SIZE, 256 << 10, 1024, 32 << 10)                                                  \
    /* A family's range follows a node only if that node runs so many transactions in a window. */ \
    X(FAVOURITE_TXNS, 8, 1, 4)                                                                     \
    /* Raft groups of a store that get ticks concurrently, unless requests wait for more. */       \
    X(RAFT_TICKING_MAX, 1024, 1, 16)                                                               \
    /* Leases that are verified at a time after store liveness has changed. */                     \
    X(LEASE_CHECK_BATCH, 512, 1, 4)                                                                \
    /* By default, a follower that lags by more needs a snapshot. */                               \
    X(RAFT_LOG_SIZE_MAX, 64 << 20, 64 << 10, 1 << 20)                                              \
    /* Bytes of the log that are applied between two yields. */                                    \
    X(APPLY_BATCH_SIZE, 256 << 10, 256, 16 << 10)                                                  \
    /* Sorted files that a store ingests concurrently. */                                          \
    X(INGESTED_FILES_MAX, 4, 1, 2)                                                                 \
    /* A follower without disk space waits after files of this size have gone to its memtable. */  \
    X(EXPANDED_SIZE_MAX, 64 << 20, 4096, 1 << 20)                                                  \
    /* The chance that a sorted file waits as if compactions were behind. */                       \
    X(FILE_PAUSE_CHANCE, 0, 2, 4)                                                                  \
    /* The chance that spreading load is undone as if it had lowered throughput. */                \
    X(UNDO_SPREADING_CHANCE, 0, 2, 8)                                                              \
    /* Snapshots that a store receives concurrently. */                                            \
    X(INCOMING_SNAPSHOTS, 8, 1, 2)                                                                 \
    /* A larger snapshot is written to SSTables instead of the log. */                             \
    X(LOGGED_SNAPSHOT_SIZE, 128 << 10, 64, 4096)                                                   \
    /* One message of a snapshot to a nearby node. */                                              \
    X(SNAPSHOT_CHUNK_SIZE, 256 << 10, 1024, 32 << 10)

RANGE_KNOBS(KNOB_DECLARE)

#endif
