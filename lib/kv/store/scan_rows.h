/* lib/kv/store/scan_rows.h: the rows of one batch of a scan, from an iterator of the engine. It knows
 * nothing of latches or leases, so it runs on any thread that has an engine (storage/reader.h). */
#ifndef LINERA_KV_STORE_SCAN_ROWS_H
#define LINERA_KV_STORE_SCAN_ROWS_H

#include "kv/store/unwritten.h"

/* A state that has all versions of the span up to `limit`, the top of the read's uncertainty. */
struct scan_source {
    struct engine          *engine;
    struct engine_snapshot *snapshot; /* NULL: the present */
    hlc_ts                  limit;
    struct unwritten unwritten; /* of the span; their rows live as long as the scan's arena */
};

/* Fill in the results of the scan, which has no rows yet. */
status MAY_YIELD scan_source(const struct scan_source *from, const struct kv_read *read,
                             struct kv_scan *scan) MUST_CHECK;

/* How many rows the batch may have, and how many it has. */
size_t         scan_rows_wanted(const struct kv_scan *scan);
size_t         scan_rows_read(const struct kv_scan *scan);
/* The part of its span on which the results rest. */
struct kv_span scan_covered(const struct kv_scan *scan);

struct scan_cut {
    struct kv_span whole;
    slice          bound; /* in the scan's arena; empty: the span has stayed whole */
};

/* Have the scan end where `range` does, which has the key at which it begins. */
struct scan_cut scan_cut_to(struct kv_scan *scan, struct kv_span range);
/* Give it its span back. If it has reached the bound, it is to resume there. */
void            scan_uncut(struct kv_scan *scan, const struct scan_cut *cut);

#endif
