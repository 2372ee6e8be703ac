/* lib/storage/lsm/lsm_metrics.h: the metrics of the LSM engine, in addition to those in
 * engine.h. */
#ifndef LINERA_STORAGE_LSM_LSM_METRICS_H
#define LINERA_STORAGE_LSM_LSM_METRICS_H

#include "base/metrics.h"
#include "storage/lsm/version.h"

/*  kind       field               name                                help */
#define LSM_METRICS(X)                                                                             \
    X(GAUGE, memtable_bytes, "linera_storage_memtable_bytes", "Memory of memtables, all of them.") \
    X(GAUGE, memtables_waiting, "linera_storage_memtables_waiting",                                \
      "Memtables that wait to be written.")                                                        \
    X(COUNTER, flushes, "linera_storage_flushes_total", "Memtables written to tables.")            \
    X(COUNTER, flush_failures, "linera_storage_flush_failures_total",                              \
      "Failed attempts to flush a memtable.")                                                      \
    X(COUNTER, flush_bytes, "linera_storage_flush_bytes_total", "Bytes written by flushes.")       \
    X(COUNTER, compaction_read_bytes, "linera_storage_compaction_read_bytes_total",                \
      "Bytes compactions read.")                                                                   \
    X(GAUGE, debt_bytes, "linera_storage_compaction_debt_bytes",                                   \
      "Bytes above the targets of levels.")                                                        \
    X(GAUGE, tables_open, "linera_storage_tables_open", "Tables whose file is open.")              \
    X(COUNTER, table_reopens, "linera_storage_table_reopens_total",                                \
      "Table files reopened after an eviction.")                                                   \
    X(COUNTER, filter_checks, "linera_storage_filter_checks_total", "Bloom filter checks.")        \
    X(COUNTER, filter_negatives, "linera_storage_filter_negatives_total",                          \
      "Table reads that a Bloom filter avoided.")                                                  \
    X(COUNTER, column_rows, "linera_storage_column_rows_total", "Rows read from column blocks.")   \
    X(COUNTER, chunk_bytes, "linera_storage_column_chunk_bytes_total",                             \
      "Uncompressed bytes of the column chunks that scans of wide rows have used.")                \
    X(COUNTER, scrubbed_bytes, "linera_storage_scrubbed_bytes_total",                              \
      "Bytes of tables read to look for damage.")                                                  \
    X(COUNTER, scrub_rounds, "linera_storage_scrub_rounds_total", "Completed scrubber passes.")    \
    X(COUNTER, scrub_faults, "linera_storage_scrub_faults_total", "Faults found by the scrubber.") \
    X(COUNTER, corrupt_reads, "linera_storage_corrupt_reads_total", "Reads that found corruption.")

struct lsm_metrics {
    LSM_METRICS(METRIC_FIELD)
};

/* Per level, with the label `level`. */
#define LSM_LEVEL_METRICS(X)                                                                       \
    X(GAUGE, tables, "linera_storage_level_tables", "Tables of the level.")                        \
    X(GAUGE, bytes, "linera_storage_level_bytes", "Bytes of the level's tables.")

struct lsm_level_metrics {
    LSM_LEVEL_METRICS(METRIC_FIELD)
};

/* `m` borrows both structs for its lifetime. `labels` is as for metrics_add(). */
void lsm_metrics_register(const struct lsm_metrics      *all,
                          const struct lsm_level_metrics levels[LSM_LEVELS], struct metrics *m,
                          const char *labels);
/* Updates the level metrics from the current version. */
void lsm_metrics_note_version(struct lsm_level_metrics levels[LSM_LEVELS], const struct version *v);

#endif
