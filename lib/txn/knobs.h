/* lib/txn/knobs.h: the thresholds of this layer that tests randomize (base/knob.h). */
#ifndef LINERA_TXN_KNOBS_H
#define LINERA_TXN_KNOBS_H

#include "base/knob.h"

/* X(name, default, least, most) */
#define TXN_KNOBS(X)                                                                               \
    /* Caps the configured size at which the writes of a transaction spill. */                     \
    X(WRITE_BUFFER_SIZE, 1 << 30, 4 << 10, 256 << 10)                                              \
    /* An INSERT of so many rows becomes a bulk load. */                                           \
    X(LOAD_ROWS_MIN, 1024, 1, 16)                                                                  \
    /* Caps the bytes that a load sorts in memory. */                                              \
    X(LOAD_BATCH_SIZE, 1 << 30, 1 << 10, 64 << 10)                                                 \
    /* A load writes its entries after so many spills, instead of spilling again. */               \
    X(LOAD_SPILLS_MAX, 64, 1, 8)                                                                   \
    /* Partitions in one load. The rows of further ones are inserted one by one. */                \
    X(LOAD_TABLES_MAX, 256, 1, 4)                                                                  \
    /* A load of so many bytes writes SSTables directly. */                                        \
    X(LOAD_DIRECT_SIZE_MIN, 4 << 20, 8 << 10, 64 << 10)                                            \
    /* Rows in a cursor's first request. Each further request doubles that. */                     \
    X(CURSOR_FIRST_ROWS, 32, 1, 8)                                                                 \
    /* Rows in its largest request; must exceed the first. */                                      \
    X(CURSOR_ROWS_MAX, 1024, 33, 128)                                                              \
    /* A response ends early at this many bytes. */                                                \
    X(CURSOR_BYTES_MAX, 256 << 10, 128, 8192)                                                      \
    /* Prefetched rows are dropped in generations of this size. */                                 \
    X(PREFETCH_GENERATION_SIZE, 2 << 20, 4 << 10, 64 << 10)                                        \
    /* Bytes of deferred locks that are requested together. */                                     \
    X(DEFERRED_LOCKS_SIZE_MAX, 512 << 10, 64, 4096)                                                \
    /* With more uncommitted writes in its span, a scan is not parallel. */                        \
    X(PARALLEL_WRITES_MAX, 4096, 1, 16)                                                            \
    /* The same for a distributed scan. */                                                         \
    X(DISTRIBUTED_WRITES_MAX, 16384, 1, 16)                                                        \
    /* A speculative attempt gives up at this many locks. */                                       \
    X(SPECULATION_LOCKS_MAX, 1 << 15, 2, 32)

TXN_KNOBS(KNOB_DECLARE)

#endif
