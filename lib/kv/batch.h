/* lib/kv/batch.h: many reads and locks of a transaction in one message per leaseholder
 * (docs/design/07-gateways.md).
 *
 * A batch is one attempt: it waits for no lock and repeats no message. The caller asks for what is
 * left with kv_get(), kv_scan() or kv_lock(), which wait, follow leases and report errors.
 *
 * Invariant: the transaction keeps a lock of a batch only if all locks before it were served. So it
 * never waits for one lock while it holds a later one. */
#ifndef LINERA_KV_BATCH_H
#define LINERA_KV_BATCH_H

#include "kv/kv.h"

/* Whether the other nodes understand batches, and these are switched on. False on a lone node. */
bool kv_can_batch(const struct kv *kv);
/* Whether they also understand scans in reverse. */
bool kv_can_batch_reverse(const struct kv *kv);
/* Whether this store holds the lease of the key, or of all keys that begin with `prefix`. A hint.
 * False on a worker, for which every store is a trip away. */
bool kv_leads_key(struct kv *kv, slice key);
bool kv_leads_prefix(struct kv *kv, slice prefix);

bool kv_bug_is_planted(const struct kv *kv, enum kv_bug bug);

/* Serve as many of the items as can be served at once, at all their leaseholders in parallel. Each
 * item gets a stage of its own. `read->ts` may be 0 if all items are locks. CANCELLED,
 * CONNECTION_FAILURE, SERIALIZATION (locks were lost before), PROTOCOL_VIOLATION. */
status MAY_YIELD kv_try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                              struct kv_item *const *items, size_t count, struct arena *a)
    MUST_CHECK;

#endif
