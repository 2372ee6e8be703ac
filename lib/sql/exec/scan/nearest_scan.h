/* lib/sql/exec/scan/nearest_scan.h: the rows of a table, roughly by their distance from a value
 * (plan/nearest.h).
 *
 * While the consumer wants more rows, the index is searched again for four times as many. When the
 * index has no more, or a search would cost more than a scan of the table, that scan returns all
 * other rows. So each row is returned exactly once, whatever the index contains. Only a bound on the
 * distance ends the scan earlier. */
#ifndef LINERA_SQL_EXEC_SCAN_NEAREST_SCAN_H
#define LINERA_SQL_EXEC_SCAN_NEAREST_SCAN_H

#include "sql/exec/op.h"

struct nearest_scan;

/* Once for the operator. *out lives in the execution's arena. */
status nearest_scan_new(struct op *op, struct table *t, struct nearest_scan **out) MUST_CHECK;
/* After each rewind. `where` and `value` must last until the next. */
void   nearest_scan_start(struct nearest_scan *s, struct region_partitions where, datum value,
                          bool is_null);
/* Before op.arena is reset, and at the end. */
void   nearest_scan_stop(struct nearest_scan *s);

/* The next row, as an entry of the primary index. The slices are valid until the next call.
 * NO_DATA: there is none; or `may_search` is false, and the next row would need another search. */
status MAY_YIELD nearest_scan_next(struct nearest_scan *s, bool may_search, slice *key,
                                   slice *value) MUST_CHECK;

#endif
