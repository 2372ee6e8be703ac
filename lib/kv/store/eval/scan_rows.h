/* lib/kv/store/eval/scan_rows.h: reads one batch of a scan's rows from an engine iterator. It uses
 * no latches or leases, so it runs on any thread that has an engine (storage/reader.h). */
#ifndef LINERA_KV_STORE_EVAL_SCAN_ROWS_H
#define LINERA_KV_STORE_EVAL_SCAN_ROWS_H

#include "kv/store/eval/unwritten.h"

/* A source that has all versions of the span up to `limit`, the end of the read's uncertainty
 * interval. */
struct scan_source {
    struct engine          *engine;
    struct engine_snapshot *snapshot; /* NULL: the current state */
    hlc_ts                  limit;
    struct unwritten unwritten; /* of the span; their rows live as long as the scan's arena */
};

/* Fill in the results of the scan, which must have no rows yet. */
status MAY_YIELD scan_source(const struct scan_source *from, const struct kv_read *read,
                             struct kv_scan *scan) MUST_CHECK;

/* How many rows the batch has. */
size_t         scan_rows_read(const struct kv_scan *scan);
/* The part of the scan's span that was actually read. */
struct kv_span scan_covered(const struct kv_scan *scan);

struct scan_cut {
    struct kv_span whole;
    slice          bound; /* in the scan's arena; empty: the span was not clipped */
};

/* Clip the scan to `range`, which must contain its first key. */
struct scan_cut scan_cut_to(struct kv_scan *scan, struct kv_span range);
/* Restore the scan's span. If the scan has reached the bound, it resumes there. */
void            scan_uncut(struct kv_scan *scan, const struct scan_cut *cut);

#endif
