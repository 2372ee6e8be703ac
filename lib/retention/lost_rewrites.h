/* lib/retention/lost_rewrites.h: after a loss-of-quorum recovery, the catalog may have kept a
 * rewrite whose rows were lost. Until the recovery job has compared the old and the new storage,
 * such a table must not be used (docs/design/09-failures.md). */
#ifndef LINERA_RETENTION_LOST_REWRITES_H
#define LINERA_RETENTION_LOST_REWRITES_H

#include "txn/txn.h"

/* Whether the table's storage was replaced shortly before a loss whose rewrites are not checked.
 * Yields only while there is such a loss. */
status MAY_YIELD rewrite_is_unchecked(struct txn_system *s, uint32_t table_oid, bool *out)
    MUST_CHECK;
/* On the store thread: the rewrites before the loss at `loss_us` need no further check. */
void rewrites_note_checked(struct txn_system *s, uint64_t loss_us);

#endif
