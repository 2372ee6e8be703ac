/* lib/sql/exec/guard.h: the adaptive locks of a scan (txn/adaptive.h). */
#ifndef LINERA_SQL_EXEC_GUARD_H
#define LINERA_SQL_EXEC_GUARD_H

#include "sql/exec/op.h"
#include "txn/adaptive.h"

/* Zeroed when the scan opens. */
struct scan_guard {
    bool                is_known;
    struct txn_guarding guarding;
};

/* Whether the spans of the scan need scan_guard(). The first call tells the transaction of the
 * scan, so all operators of the statement must be open. */
bool             scan_is_guarded(const struct op *scan, struct scan_guard *g);
/* Before the scan reads keys that begin with `fixed`, behind the prefix of its index. */
status MAY_YIELD scan_guard(const struct op *scan, const struct scan_guard *g, slice fixed)
    MUST_CHECK;

#endif
