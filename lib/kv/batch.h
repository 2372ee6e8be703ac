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

enum { KV_BATCH_ITEMS_MAX = 8192, KV_BATCH_SCAN_ROWS = 32 };

enum kv_item_kind { KV_ITEM_GET, KV_ITEM_SCAN, KV_ITEM_LOCK };

enum kv_item_outcome {
    KV_ITEM_OPEN,     /* not served */
    KV_ITEM_SERVED,   /* read; a lock is held */
    KV_ITEM_RELEASED, /* locked, read, and given back as `keep` says */
    KV_ITEM_SKIPPED,  /* another transaction holds the lock, and `may_skip` is set */
};

struct kv_item {
    slice                key;
    slice                end; /* of a scan, which goes forward; empty: no upper end */
    enum kv_item_kind    kind;
    /* Of a lock, which always reads the newest version. */
    enum lock_strength   strength;
    enum lock_keep       keep;
    bool                 with_value, may_skip;
    bool                 note, was_seen; /* as in struct kv_lock */
    /* Results, in the batch's arena. */
    enum kv_item_outcome outcome;
    uint32_t             stage;
    hlc_ts               noted_ts; /* as in struct kv_lock; not 0 if `note` is set */
    struct engine_value  version;
    struct kv_scan      *scan; /* its results */
};

/* Whether the other nodes understand batches. False if there are none. */
bool kv_can_batch(const struct kv *kv);
/* Whether this store holds the lease of the key, or of all keys that begin with `prefix`. A hint. */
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
