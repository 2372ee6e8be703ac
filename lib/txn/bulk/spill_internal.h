/* lib/txn/bulk/spill_internal.h: access to the spill runs by span, mainly for bulk loads (load.c). */
#ifndef LINERA_TXN_BULK_SPILL_INTERNAL_H
#define LINERA_TXN_BULK_SPILL_INTERNAL_H

#include "txn/txn_internal.h"

/* Whether the runs may have an entry in the span. Reads no file. */
bool             spill_overlaps(const struct txn *t, struct kv_span span);
/* Whether the runs have an entry in the span, even an undone one. */
status MAY_YIELD spill_has_entries(struct txn *t, struct kv_span span, bool *has_any) MUST_CHECK;

/* Spill the buffer, and begin a run that the caller writes to *runs, with entries of *revision.
 * *runs is NULL if the commit would not ingest them. */
status MAY_YIELD spill_begin_run(struct txn *t, struct engine_runs **runs, uint64_t *revision)
    MUST_CHECK;

/* Lock a span whose end is key_next() of its last key, without waiting. *is_claimed: the lock was
 * granted, and the span has no version above the snapshot. */
status MAY_YIELD spill_lock_span(struct txn *t, struct kv_span span, bool *is_claimed) MUST_CHECK;

#endif
