/* src/linera-bench/demo.h: linera-bench demo: one statement fills a table whose ranges lie on all
 * nodes, and every node answers for all of it. */
#ifndef LINERA_BENCH_DEMO_H
#define LINERA_BENCH_DEMO_H

#include "workload.h"

enum { DEMO_RANGES_DEFAULT = 10, DEMO_RANGES_MAX = 1000 };

/* The verb demo, on the table of the workload scan; returns the exit code. */
int demo_run(struct bench *b);

/* ---- workload_scan.c: the two halves of its init ---- */

status scan_create_table(PGconn *conn) MUST_CHECK;
status scan_fill(struct bench *b, PGconn *conn) MUST_CHECK;

#endif
