/* lib/kv/gateway/bulk_internal.h: definitions shared by the gateway's bulk_*.c files.
 *
 * Transaction records and staged writes are ordinary versions in a storage that belongs to no
 * table:
 *
 *     05 <BULK_STORAGE> <0> <transaction u64>         Bulk__Record
 *     05 <BULK_STORAGE> <transaction> <number u64>    staged writes, as a sorted file
 *
 * The file is encrypted: see bulk_encrypt.h. An old store may have plain ones. */
#ifndef LINERA_KV_GATEWAY_BULK_INTERNAL_H
#define LINERA_KV_GATEWAY_BULK_INTERNAL_H

#include "kv/bulk.h"
#include "kv/bulk_protocol.h"
#include "kv/gateway/gateway.h"

/* The greatest weights of the writes that the deciding commit carries itself, and of a chunk. */
enum { BULK_BATCH_SIZE = 1 << 20, BULK_FILE_SIZE = 8 << 20 };

struct bulk {
    struct kv        *kv;
    struct fiber     *sweeper;
    enum bulk_bug     bug;
    struct bulk_stats stats;
};

static inline bool bulk_has_bug(const struct bulk *b, enum bulk_bug bug)
{
    return PLANTED(b->bug == bug);
}

/* ---- bulk_call.c ---- */

Bulk__Request    bulk_request(Bulk__Request__Kind kind, uint64_t txn_id, struct kv_span span);
/* Send the request to its leaseholder, as leaseholder_call(). The response's `resume` is above the
 * request's start. */
status MAY_YIELD bulk_call(struct bulk *b, const Bulk__Request *q, struct arena *a,
                           const Bulk__Answer **out) MUST_CHECK;

/* ---- bulk_finish.c ---- */

/* In `a`. */
slice bulk_record_key(struct arena *a, uint64_t txn_id);
slice bulk_staged_key(struct arena *a, uint64_t txn_id, uint64_t number);

/* If `record` shows a commit, apply the staged writes at `ts`. Otherwise remove the transaction's
 * writes. Then delete the record. `t` performs the reads. After an error the record stays, and the
 * call may be repeated. If `secrets` is empty, they are fetched from the span latches. */
status MAY_YIELD bulk_finish(struct bulk *b, struct kv_txn *t, uint64_t txn_id,
                             const Bulk__Record *record, slice secrets, hlc_ts ts) MUST_CHECK;

#endif
