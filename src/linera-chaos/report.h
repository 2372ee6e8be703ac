/* src/linera-chaos/report.h: a soak's journal for people and for build servers. */
#ifndef LINERA_CHAOS_REPORT_H
#define LINERA_CHAOS_REPORT_H

#include "base/buf.h"
#include "journal.h"

/* "2.5 h, 1204 faults in 75 laps: nothing violated" */
void report_summary(struct buf *out, const struct journal *j);
/* A suite for each lap, and a case for each of its checks. */
void report_junit(struct buf *out, const struct journal *j);
/* One page that needs no other file and no script. */
void report_page(struct buf *out, const struct journal *j);

/* For the files of reports. */
void report_put_text(struct buf *out, const char *text);
/* An SVG with latency, throughput, faults and chores over one period. Its size does not grow with the period. */
void report_time_line(struct buf *out, const struct journal *j, uint64_t from_ms, uint64_t to_ms);

#endif
