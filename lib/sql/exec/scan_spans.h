/* lib/sql/exec/scan_spans.h: which keys a scan would read, for those who share the work. */
#ifndef LINERA_SQL_EXEC_SCAN_SPANS_H
#define LINERA_SQL_EXEC_SCAN_SPANS_H

#include "kv/write_set.h"
#include "sql/exec/op.h"

/* For a forward scan that is rewound and has given no row: compute its bounds and take its guards.
 * *out has the spans of whole keys in the order of reading, in `a`; some may be empty. NULL: they are
 * more than `count_max`, or the scan does not read spans in turn. It can still give its rows. */
status MAY_YIELD scan_spans(struct op *op, struct arena *a, size_t count_max, struct kv_span **out,
                            size_t *count) MUST_CHECK;
/* For such a scan: read these whole keys of its index in place of its bounds. They are not none. */
void             scan_restrict(struct op *op, struct kv_span span);

#endif
