/* lib/storage/knobs.h: the thresholds of this layer that tests randomize (base/knob.h). */
#ifndef LINERA_STORAGE_KNOBS_H
#define LINERA_STORAGE_KNOBS_H

#include "base/knob.h"

/* X(name, default, least, most) */
#define STORAGE_KNOBS(X)                                                                           \
    /* The default size at which a memtable is flushed. */                                         \
    X(MEMTABLE_SIZE, 32 << 20, 64 << 10, 1 << 20)                                                  \
    /* The default size at which a compaction starts another table file. */                        \
    X(TABLE_SIZE, 32 << 20, 16 << 10, 512 << 10)                                                   \
    /* A level of this many tables gets tables of twice the size. */                               \
    X(LEVEL_TABLES, 512, 2, 8)                                                                     \
    /* Tables that a level may have in excess before those of loads are merged. */                 \
    X(SPARE_TABLES, 256, 1, 8)                                                                     \
    /* A compaction always rewrites a table below this fraction of the usual size. */              \
    X(KEPT_TABLE_DIVISOR, 16, 1, 1024)                                                             \
    /* So many tables in level 0 slow down loads. */                                               \
    X(BACKLOG_TABLES, 14, 2, 6)                                                                    \
    /* Caps the number of open table files. */                                                     \
    X(OPEN_TABLES_MAX, 1 << 20, 1, 4)                                                              \
    /* The default minimum size of the base level. */                                              \
    X(BASE_LEVEL_SIZE, 64 << 20, 4 << 10, 256 << 10)                                               \
    /* Caps the default size of data and index blocks. */                                          \
    X(DATA_BLOCK_SIZE, 32 << 10, 1024, 4096)                                                       \
    /* Rows in a column block. The default is the limit of the format. */                          \
    X(COLUMN_BLOCK_ROWS, 1024, 32, 128)                                                            \
    /* Rows above this size are too wide for column blocks, and may get row groups instead. */     \
    X(WIDE_ROW_SIZE, 256, 8, 256)                                                                  \
    /* Bytes of keys and values at which a row group ends. */                                      \
    X(ROW_GROUP_SIZE, 4 << 20, 4 << 10, 256 << 10)                                                 \
    /* A row group has no chunk for a field with a greater average size. */                        \
    X(COPIED_FIELD_SIZE_MAX, 1024, 16, 256)                                                        \
    /* Shorter scans do not count toward converting rows to column blocks. */                      \
    X(COLUMN_SCAN_ROWS_MIN, 512, 2, 16)                                                            \
    /* The chance that a scanned span is compacted or converted regardless of cost. */             \
    X(EARLY_COMPACTION_CHANCE, 0, 1, 4)                                                            \
    /* Versions of one key that an iterator steps over before it seeks. */                         \
    X(VERSION_STEPS_MAX, 16, 1, 4)                                                                 \
    /* Bytes that a compaction reads from a table at a time. */                                    \
    X(COMPACTION_READ_SIZE, 256 << 10, 1024, 16 << 10)                                             \
    /* The shortest run of deleted keys that becomes a gap. Skipping one seeks in every source. */ \
    X(TOMBSTONE_RUN_MIN, 256, 8, 32)                                                               \
    /* The default size at which the manifest is rewritten. */                                     \
    X(MANIFEST_REWRITE_SIZE, 4 << 20, 4 << 10, 64 << 10)

STORAGE_KNOBS(KNOB_DECLARE)

#endif
