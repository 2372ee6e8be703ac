/* lib/sql/knobs.h: the thresholds of this layer that tests randomize (base/knob.h). */
#ifndef LINERA_SQL_KNOBS_H
#define LINERA_SQL_KNOBS_H

#include "base/knob.h"

/* X(name, default, least, most) */
#define SQL_KNOBS(X)                                                                               \
    /* Rows that an operator returns at a time, at most. */                                        \
    X(PLAN_BATCH_ROWS, 1024, 2, 32)                                                                \
    /* Fewer rows do not repay the preparation of vectorized kernels. */                           \
    X(VECTOR_ROWS_MIN, 32, 2, 8)                                                                   \
    /* Complete passes of a scan before it is cached. A cache costs about two. */                  \
    X(SCAN_CACHE_PASSES, 3, 1, 2)                                                                  \
    /* Runs of a correlated subquery before its results are cached. */                             \
    X(SUBQUERY_CACHE_RUNS, 16, 1, 4)                                                               \
    /* A correlated subquery is computed for all keys earlier than planned. */                     \
    X(SUBQUERY_GROUPING_CHANCE, 0, 1, 8)                                                           \
    /* A scan cache or subquery cache gives up while it is filled. */                              \
    X(CACHE_FULL_CHANCE, 0, 2, 16)                                                                 \
    /* A hash table spills although it fits in memory. */                                          \
    X(HASH_SPILL_CHANCE, 0, 8, 64)                                                                 \
    /* The same for sorts and materialized rows. */                                                \
    X(SPILL_CHANCE, 0, 4, 64)                                                                      \
    /* Unique entries that a large DELETE covers with one span lock. */                            \
    X(UNIQUE_REMOVALS_MAX, 1 << 20, 1, 16)                                                         \
    /* A DELETE gathers its index entries from this many rows on. */                               \
    X(GATHERING_DELETE_ROWS_MIN, 1024, 1, 8)                                                       \
    /* The first batch of a scan. Later ones grow, and read column blocks directly. */             \
    X(SCAN_FIRST_ROWS, 16, 2, 8)                                                                   \
    /* A scan borrows rows of this size instead of copying them. */                                \
    X(SCAN_WIDE_ROW_SIZE, 256, 4, 64)                                                              \
    /* So many entries of a new index are written as sorted files. */                              \
    X(FILL_LOAD_ENTRIES_MIN, 50000, 1, 64)                                                         \
    /* A value of this size is stored apart from its row. */                                       \
    X(LARGE_VALUE_SIZE_MIN, 4096, 1, 256)                                                          \
    /* A write frees the values of its earlier rows at this size, before its batch ends. */        \
    X(WRITTEN_ROWS_SIZE, 2 << 20, 1, 1 << 16)                                                      \
    /* A scan's batch ends when its rows refer to so many bytes of large values. */                \
    X(SCAN_LARGE_VALUES_SIZE, 2 << 20, 16, 4096)                                                   \
    /* If combined indexes find more keys, the whole table is scanned. */                          \
    X(SCAN_FOUND_KEYS_MAX, 50000, 1, 32)                                                           \
    /* Combinations of IN lists that are read one by one. More use a skip scan. */                 \
    X(SCAN_COMBINATIONS_MAX, 1024, 1, 8)                                                           \
    /* From this OFFSET on, a query finds the keys of its page before it fetches the rows. */      \
    X(LATE_FETCH_OFFSET_MIN, 2048, 1, 4)                                                           \
    /* So does one with this many targets, if its table has many rows for each of the page. */     \
    X(LATE_FETCH_TARGETS_MIN, 24, 2, 4)                                                            \
    X(LATE_FETCH_ROWS_PER_LOOKUP, 512, 1, 4)                                                       \
    /* Fetching this share of a cached table's rows takes about as long as scanning the table. */  \
    X(SKEWED_ROWS_PERCENT, 25, 1, 10)                                                              \
    /* Ordered inputs that a Merge Append merges. It keeps a batch of each. */                     \
    X(MERGED_INPUTS_MAX, 256, 2, 4)                                                                \
    /* Arms of an OR from which one index range is derived. */                                     \
    X(RANGE_ARMS_MAX, 32, 1, 4)                                                                    \
    /* The equalities of an OR with more arms are joined by column. */                             \
    X(LONG_OR_ARMS, 16, 1, 3)                                                                      \
    /* A WITH query with more references does not receive their filters. */                        \
    X(CTE_REFERENCES_MAX, 32, 1, 2)                                                                \
    /* WITH queries of one level that are inlined into its subqueries. */                          \
    X(CTES_MOVED_MAX, 32, 1, 2)                                                                    \
    /* Expression nodes that a statement may plan a second time, for parameterized loops. */       \
    X(REPLANNED_NODES_MAX, 20000, 16, 512)                                                         \
    /* Bytes of dictionary strings for one column of a scan. */                                    \
    X(DICTIONARY_SIZE_MAX, 64 << 10, 16, 1024)                                                     \
    /* A column of a hash table with more distinct strings has no dictionary. */                   \
    X(STORE_CODES_MAX, 4096, 1, 64)                                                                \
    /* Nor has one with a longer string. */                                                        \
    X(STORE_CODED_SIZE_MAX, 256, 1, 16)                                                            \
    /* The unit in which the rows of a scrollable or held cursor spill. */                         \
    X(CURSOR_PAGE_SIZE, 128 << 10, 256, 8192)                                                      \
    /* The unit in which the rows of a window spill. */                                            \
    X(ROW_STORE_PAGE_SIZE, 15 << 10, 128, 2048)                                                    \
    /* A batch of this size may find its groups in an array. */                                    \
    X(GROUP_ARRAY_ROWS_MIN, 16, 1, 4)                                                              \
    /* The entries of that array, at most. */                                                      \
    X(GROUP_ARRAY_SIZE_MAX, 1 << 18, 4, 256)                                                       \
    /* Rows per group for which a batch is partitioned before it is aggregated. */                 \
    X(GROUP_PARTITION_ROWS_MIN, 16, 1, 2)                                                          \
    /* Grouping sets that are computed from one another, at most. Each has its own batches. */     \
    X(ROLLUP_STAGES_MAX, 12, 2, 3)                                                                 \
    /* The cost of a probe side that is worth a runtime filter. */                                 \
    X(JOIN_FILTER_COST_MIN, 2000, 1, 16)                                                           \
    /* A hash join never swaps its sides for a smaller table. */                                   \
    X(JOIN_SWAP_ROWS_MIN, 8192, 2, 32)                                                             \
    /* After more left rows, a loop over materialized rows becomes a hash join. */                 \
    X(JOIN_LOOP_ROWS_MAX, 8, 1, 2)                                                                 \
    /* Lookups that have read fewer rows become a hash join only if they are many. */              \
    X(JOIN_LOOKUP_ROWS_MIN, 10000, 1, 64)                                                          \
    /* After so many runs, a hash join builds its table from the side that never changes. */       \
    X(JOIN_RUNS_BEFORE_SWAP, 4, 1, 2)                                                              \
    /* Fewer rows are sorted by comparisons. */                                                    \
    X(RADIX_SORT_ROWS_MIN, 48, 2, 8)                                                               \
    /* A cheaper pipeline ends before a second thread has started. */                              \
    X(PARALLEL_COST_MIN, 30000, 4, 256)                                                            \
    /* Fewer rows are sorted on one thread. */                                                     \
    X(PARALLEL_SORT_ROWS_MIN, 8192, 2, 32)                                                         \
    /* Cheaper work is not pushed down to other nodes. */                                          \
    X(DISTRIBUTED_COST_MIN, 20000, 4, 256)                                                         \
    /* A remote fragment stops after so many bytes, and is resumed by another call. */             \
    X(DISTRIBUTED_OUTPUT_SIZE, 1 << 20, 64, 4096)                                                  \
    /* Bytes of buffered answers, and of those that are expected. */                               \
    X(DISTRIBUTED_AHEAD_SIZE, 32 << 20, 4 << 10, 512 << 10)                                        \
    /* Bytes of the runtime filters of joins. Each task gets a copy. */                            \
    X(DISTRIBUTED_FILTERS_SIZE, 256 << 10, 16, 1024)                                               \
    /* Elements from which an IN list is hashed. */                                                \
    X(HASHED_IN_LIST_MIN, 9, 1, 3)                                                                 \
    /* Equalities from which an OR is hashed. */                                                   \
    X(HASHED_OR_ARMS_MIN, 32, 2, 3)                                                                \
    /* Rows after which an expression of one integer column is memoized. */                        \
    X(MEMO_ROWS_MIN, 1024, 1, 16)                                                                  \
    /* After so many rows, a memo that misses half of them gives up. */                            \
    X(MEMO_TRIAL_ROWS, 8192, 4, 64)                                                                \
    /* An index build sorts fewer entries by comparisons. */                                       \
    X(INDEX_RADIX_ENTRIES_MIN, 64, 2, 8)                                                           \
    /* A union of so many terms of an inverted index is materialized. */                           \
    X(TERM_UNION_MIN, 32, 2, 4)                                                                    \
    /* The intended size of a leaf of a vector index. It is split at twice the size. */            \
    X(VECTOR_LEAF_ENTRIES, 100, 4, 16)                                                             \
    /* Children of an inner node of a vector index, at most. */                                    \
    X(VECTOR_NODE_CHILDREN, 256, 4, 16)                                                            \
    /* Entries that one transaction moves out of draining leaves. */                               \
    X(VECTOR_STEP_MOVES, 1024, 4, 64)                                                              \
    /* The time for those moves, during which writers may be waiting. */                           \
    X(VECTOR_MOVING_US, 300000, 10000, 100000)                                                     \
    /* A longer maintenance step no longer delays those of other tables. */                        \
    X(VECTOR_SLOW_STEP_US, 500000, 1000, 100000)                                                   \
    /* Leaves of one tree that drain at once. Every search reads them all. */                      \
    X(VECTOR_DRAINING_MAX, 64, 2, 8)                                                               \
    /* Rows that maintenance locks or fetches in one round trip. */                                \
    X(VECTOR_PREFETCHED_ROWS, 1024, 2, 32)                                                         \
    /* A search that needs more candidates scans the table instead of trying again. */             \
    X(VECTOR_CANDIDATES_MAX, 1 << 14, 256, 8192)                                                   \
    /* Rows that a vector search returns before the table is scanned instead, at least. */         \
    X(VECTOR_SEARCH_ROWS, 8192, 16, 128)                                                           \
    /* Rows that batched triggers insert at a time. */                                             \
    X(TRIGGER_BATCH_ROWS, 1024, 2, 16)                                                             \
    /* Bytes of AFTER trigger events that stay in memory. Later ones are spooled. */               \
    X(TRIGGER_QUEUE_SIZE_MAX, 512 << 10, 256, 8192)                                                \
    /* Bytes of deferred events that are loaded and run together. */                               \
    X(DEFERRED_BATCH_SIZE, 2 << 20, 8 << 10, 64 << 10)                                             \
    /* With so many pending checks, further rows are checked immediately. */                       \
    X(FOREIGN_KEY_EVENTS_MAX, 1000, 1, 16)                                                         \
    /* The schema of a table of this size is changed online, by a job. */                          \
    X(ONLINE_CHANGE_SIZE_MIN, 1 << 20, 64, 8192)                                                   \
    /* Rows in one step of such a job, at most. */                                                 \
    X(ONLINE_STEP_ROWS, 4 << 20, 16, 512)                                                          \
    /* The plan cache evicts an entry although it is not full. */                                  \
    X(PLAN_EVICTION_CHANCE, 0, 2, 8)                                                               \
    /* A prepared statement is planned again although its plan suits the parameters. */            \
    X(REPLAN_CHANCE, 0, 2, 16)                                                                     \
    /* A cached plan is replaced when a table has grown fourfold, plus so many rows. */            \
    X(REPLAN_GROWTH_ROWS, 100, 1, 8)                                                               \
    /* Expressions over parameters that a custom plan is specialized for. */                       \
    X(PLAN_ASSUMPTIONS_MAX, 64, 1, 3)                                                              \
    /* The result of a cheaper plan is cached only if that is forced. */                           \
    X(RESULT_CACHE_COST_MIN, 2000, 1, 64)                                                          \
    /* Bytes of the cached results of one worker. */                                               \
    X(RESULT_CACHE_SIZE, 32 << 20, 256 << 10, 1 << 20)                                             \
    /* Compiled routines that a session keeps. */                                                  \
    X(ROUTINE_CACHE_MAX, 2048, 1, 8)                                                               \
    /* Rows that a set-returning SQL function collects before it pauses. */                        \
    X(SET_READ_AHEAD_ROWS, 32, 1, 4)                                                               \
    /* PL/pgSQL changes an array of this size in place. */                                         \
    X(EXPANDED_ARRAY_SIZE_MIN, 256, 1, 64)                                                         \
    /* A cache that has missed more changes reads all descriptors. */                              \
    X(CATALOG_LOG_LENGTH, 128, 1, 8)                                                               \
    /* Bytes of changes after which logical decoding shortens its interval. */                     \
    X(DECODE_INTERVAL_SIZE, 128 << 20, 256, 16 << 10)                                              \
    /* Schema changes in one such interval. */                                                     \
    X(DECODE_EPOCHS_MAX, 8, 1, 2)                                                                  \
    /* The lifetime of its historical view, which copies each descriptor that changes. */          \
    X(DECODE_EPOCH_US, 60000000, 1000, 1000000)                                                    \
    /* The least lifetime of its feed. A new one scans all tables once. */                         \
    X(DECODE_FEED_US, 10000000, 1000, 1000000)                                                     \
    /* If a transaction's updates change more unique keys, all become a delete and an insert. */   \
    X(DECODE_KEYS_MAX, 256 << 10, 8, 64)                                                           \
    /* Rows of pg_largeobject that a scan keeps in memory. */                                      \
    X(LARGE_PAGES_PER_PART, 512, 1, 4)                                                             \
    /* Bytes of a record that lists the order of changes, and of all that wait for the commit. */  \
    X(ORDER_RECORD_SIZE, 32 << 10, 1, 64)                                                          \
    X(ORDER_PENDING_SIZE, 4 << 20, 1, 256)                                                         \
    /* Records of inline statement logs that one transaction deletes. */                           \
    X(LOG_SWEEP_KEYS, 4096, 1, 8)                                                                  \
    /* Changes whose locks a subscription requests together. */                                    \
    X(APPLY_BATCH_ROWS, 512, 1, 8)                                                                 \
    /* The bytes of these changes. */                                                              \
    X(APPLY_GROUP_SIZE, 2 << 20, 8 << 10, 64 << 10)                                                \
    /* Bytes of the source's transactions that a subscription commits together. */                 \
    X(APPLY_COMMIT_SIZE, 4 << 20, 64, 4096)                                                        \
    /* The input of a COPY is kept for a retry in pieces of this size. */                          \
    X(COPY_PIECE_SIZE, 64 << 10, 16, 4096)                                                         \
    /* Unused historical catalogs that stay cached. */                                             \
    X(CATALOG_SNAPSHOTS_MAX, 8, 1, 2)

SQL_KNOBS(KNOB_DECLARE)

#endif
