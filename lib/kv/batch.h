/* lib/kv/batch.h: sends many reads and locks of a transaction in one message per leaseholder
 * (docs/design/07-gateways.md).
 *
 * A batch is a single attempt: it waits for no lock and retries no message. The caller requests the
 * remaining items with kv_get(), kv_scan() or kv_lock(), which wait, follow leases and report
 * errors.
 *
 * Invariant: the transaction keeps a lock of a batch only if all earlier locks of the batch were
 * served. So it never waits for one lock while it holds a later one. take_results() in
 * gateway/batch.c enforces this, and "a batch takes no later lock while it waits for one" in
 * tests/programs/batches.bats checks it. */
#ifndef LINERA_KV_BATCH_H
#define LINERA_KV_BATCH_H

#include "kv/kv.h"

/* Whether batches are enabled. On a single node, only a worker uses them. */
bool kv_can_batch(const struct kv *kv);
/* A hint: whether this store holds the lease of the key, or of all keys that begin with `prefix`.
 * A worker consults only its read view. */
bool kv_leads_key(struct kv *kv, slice key);
bool kv_leads_prefix(struct kv *kv, slice prefix);

bool kv_bug_is_planted(const struct kv *kv, enum kv_bug bug);

/* Serve the items that need no wait, at all their leaseholders in parallel. Each item gets its own
 * lock stage (lock/owner.h). `read->ts` may be 0 if all items are locks. Errors: CANCELLED,
 * CONNECTION_FAILURE, SERIALIZATION (locks were lost earlier), PROTOCOL_VIOLATION. */
status MAY_YIELD kv_try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                              struct kv_item *const *items, size_t count, struct arena *a)
    MUST_CHECK;

/* ---- index entries with their rows ---- */

enum { KV_FETCH_ROWS_MAX = 32 };

struct kv_fetched {
    slice               key;
    struct engine_value version;
};

/* Asks a remote store that returns index entries to read their rows too, if it leads them. The
 * store may omit any row. A wrong description only makes it read the wrong keys. */
struct kv_fetch {
    /* A row's key is `prefix`, followed by the entry's key from `offset` on. With `offset` 0, it is
     * followed by the sized string that begins the entry's value. */
    slice              prefix;
    size_t             offset;
    size_t             rows_max; /* of the first entries */
    /* Results, in the arena of the read. Each is as from kv_get() with the same timestamps. */
    struct kv_fetched *rows;
    size_t             count;
};

/* As kv_get() and kv_scan(), with `fetch` or NULL. A fetch needs the arena `a`. */
status MAY_YIELD kv_get_and_fetch(struct kv *kv, struct kv_txn *t, struct kv_read *read, slice key,
                                  uint64_t hash, struct arena *a, struct engine_value *out,
                                  struct kv_fetch *fetch) MUST_CHECK;
status MAY_YIELD kv_scan_and_fetch(struct kv *kv, struct kv_txn *t, struct kv_read *read,
                                   struct kv_scan *scan, struct kv_fetch *fetch) MUST_CHECK;

#endif
