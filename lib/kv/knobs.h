/* lib/kv/knobs.h: the thresholds of this layer that tests randomize (base/knob.h). */
#ifndef LINERA_KV_KNOBS_H
#define LINERA_KV_KNOBS_H

#include "base/knob.h"

/* X(name, default, least, most) */
#define KV_KNOBS(X)                                                                                \
    /* A larger write set is sent in several messages. */                                          \
    X(COMMIT_MESSAGE_SIZE, 512 << 10, 512, 16 << 10)                                               \
    /* A transaction that reads so many rows of a store attracts no lease. */                      \
    X(BULK_READ_ROWS, 512, 8, 128)                                                                 \
    /* Bytes of column chunks at which a scan's batch ends. They stay pinned in the cache. */      \
    X(SCAN_CHUNK_BYTES, 2 << 20, 256, 16 << 10)                                                    \
    /* A parallel commit keeps its writes in memory, and sends one message to each store. */       \
    X(PARALLEL_COMMIT_SIZE_MAX, 512 << 10, 128, 8192)                                              \
    /* A two-phase commit prepares the writes of one range in parts of this size. */               \
    X(PREPARED_PART_SIZE, 2 << 20, 4096, 64 << 10)                                                 \
    /* Replicas ingest a chunk of a large transaction if its batch would have this size. */        \
    X(INGESTED_CHUNK_SIZE_MIN, 2 << 20, 256, 8192)                                                 \
    /* A worker leaves further locks to the store thread, if they form a batch. */                 \
    X(WORKER_LOCKS_MAX, 512, 1, 16)                                                                \
    /* So many requests form such a batch. */                                                      \
    X(BATCH_LOCKS_MIN, 32, 1, 8)                                                                   \
    /* Frequently written rows that the store thread shares with the workers. */                   \
    X(RECENT_ROWS, 512, 1, 8)                                                                      \
    /* Row versions that a feed, a backup or a change query reads at a time. */                    \
    X(VERSION_PAGE_ROWS, 1024, 2, 32)                                                              \
    /* Changed spans that a store keeps apart for one range feed. */                               \
    X(FEED_SPANS_MAX, 8192, 1, 4)                                                                  \
    /* More locks are released in a fiber, which yields. */                                        \
    X(RELEASED_LOCKS_MAX, 1000, 1, 32)                                                             \
    /* The bytes after which a store leaves the rest of a batch unanswered. */                     \
    X(BATCH_RESPONSE_SIZE, 2 << 20, 64, 4096)                                                      \
    /* In a larger cluster, a gateway reports only to the stores that it uses. */                  \
    X(FULL_MESH_NODES_MAX, 32, 1, 4)                                                               \
    /* The memory of a row cache, in bytes. */                                                     \
    X(ROW_CACHE_SIZE_MAX, 32 << 20, 2048, 256 << 10)                                               \
    /* The row cache leaves out an index with more stored bytes. */                                \
    X(CACHED_INDEX_SIZE_MAX, 8 << 20, 2048, 1 << 20)                                               \
    /* It caches an index that has so many reads per second for each of its ranges. */             \
    X(CACHE_READS_PER_PIECE, 10, 1, 4)                                                             \
    /* Rows that it loads with one request. */                                                     \
    X(CACHE_FILL_ROWS, 2048, 1, 32)                                                                \
    /* Rows that one write evicts. */                                                              \
    X(CACHE_BLOCK_ROWS, 64, 1, 8)                                                                  \
    /* Transactions that link two indexes if all of them use one value in both. */                 \
    X(LINK_UNANIMOUS_TRIALS, 12, 2, 6)                                                             \
    /* Values that a link needs. Unrelated columns with fewer values may agree by chance. */       \
    X(LINK_VALUES_MIN, 3, 1, 2)                                                                    \
    /* A worker's scan of so many rows gets a snapshot of its own. */                              \
    X(WORKER_SNAPSHOT_ROWS_MIN, 512, 2, 32)                                                        \
    /* A worker gets a short direct route, although the store thread is counting the reads. */     \
    X(DIRECT_ROUTE_CHANCE, 0, 2, 16)

KV_KNOBS(KNOB_DECLARE)

#endif
