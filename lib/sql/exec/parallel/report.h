/* lib/sql/exec/parallel/report.h: which workers have run a pipeline, for EXPLAIN ANALYZE. It lives as
 * long as the execution. */
#ifndef LINERA_SQL_EXEC_PARALLEL_REPORT_H
#define LINERA_SQL_EXEC_PARALLEL_REPORT_H

#include <stdint.h>

/* What is done with the rows of the last step. */
enum pipeline_top {
    PIPELINE_ROWS,     /* nothing */
    PIPELINE_PARTIALS, /* they are grouped, with partials (aggregate_halves.h) */
    PIPELINE_FIRST,    /* only the first rows of a sort are kept */
    PIPELINE_RUNS,     /* they are sorted, in runs that a sort merges */
    PIPELINE_ENTRIES,  /* each becomes its entry of a new index */
};

/* Only work whose result was used counts. */
struct worker_share {
    uint64_t morsels, rows_read, rows_given;
};

struct parallel_report {
    enum pipeline_top    top;
    unsigned             owner;   /* worker_number() of the statement's thread */
    uint64_t             repeats; /* morsels whose result was void or came too late */
    struct worker_share *shares;  /* by worker_number() */
    unsigned             share_count;
};

#endif
