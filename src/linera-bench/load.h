/* src/linera-bench/load.h: linera-bench init: creates the tables and fills them with COPY. */
#ifndef LINERA_BENCH_LOAD_H
#define LINERA_BENCH_LOAD_H

#include "workload.h"

/* Append row `row` (from 0) in COPY's text format, including its newline. */
typedef void load_row_fn(struct bench *b, uint64_t row, struct buf *out);

/* Fill `table` with `rows` rows, showing progress on stderr. */
status load_table(struct bench *b, PGconn *conn, const char *table, uint64_t rows, load_row_fn *row)
    MUST_CHECK;

/* The same, but each call of `group` appends about `rows_each` rows. */
status load_groups(struct bench *b, PGconn *conn, const char *table, uint64_t groups,
                   uint64_t rows_each, load_row_fn *group) MUST_CHECK;

/* Run ANALYZE on the workload's tables. */
status load_analyze(struct bench *b, PGconn *conn) MUST_CHECK;

/* Drop the workload's tables if --drop is given. DUPLICATE_TABLE: a table exists, and it is not. */
status load_drop_existing(struct bench *b, PGconn *conn) MUST_CHECK;

/* The init command; returns the exit code. */
int load_database(struct bench *b);

#endif
