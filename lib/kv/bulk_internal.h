/* lib/kv/bulk_internal.h: what the bulk_*.c files share.
 *
 * bulk_commit.c at the gateway: pieces, fences, the decision
 * bulk_finish.c after the decision, at the gateway or in its place: applying and cleaning up
 * bulk_serve.c  at a leaseholder: the requests of both
 * bulk_locks.c  condensing locks, at both ends
 *
 * Records and staged writes are versions in a storage that no table has:
 *
 *     05 <BULK_STORAGE> <0> <transaction u64>         Bulk__Record
 *     05 <BULK_STORAGE> <transaction> <number u64>    staged writes, as a batch; in order of key */
#ifndef LINERA_KV_BULK_INTERNAL_H
#define LINERA_KV_BULK_INTERNAL_H

#include "kv/bulk.h"
#include "kv/bulk.pb-c.h"
#include "kv/kv_internal.h"
#include "range/keys.h"
#include "range/shard.h"

#define BULK_STORAGE UINT64_MAX

/* Of an entry of the log: well below the size from which a command travels in parts. */
enum { BULK_ENTRY_SIZE = 96 << 10 };

struct bulk {
    struct kv        *kv;
    struct list       passes; /* bulk_serve.c */
    struct env_cond   pass_left;
    struct fiber     *sweeper;
    enum bulk_bug     bug;
    struct bulk_stats stats;
};

static inline bool bulk_has_bug(const struct bulk *b, enum bulk_bug bug)
{
    return PLANTED(b->bug == bug);
}

static inline slice key_min(slice a, slice b)
{
    return slice_cmp(a, b) <= 0 ? a : b;
}

static inline slice key_max(slice a, slice b)
{
    return slice_cmp(a, b) >= 0 ? a : b;
}

/* `end`, or `bound` if that is lower. An empty `bound` is none. */
static inline slice end_within(slice end, slice bound)
{
    return bound.size > 0 ? key_min(end, bound) : end;
}

/* Keys that are locked or fenced as one span have this prefix in common: an index, or one of its
 * shards, since a load writes only the tail of each. */
static inline slice bulk_group(slice key)
{
    slice shard = shard_start(key);

    return shard.size > 0 ? shard : key_group(key);
}

/* ---- bulk_serve.c ---- */

/* The handler of RPC_KV_BULK; `ctx` is the struct bulk. */
status MAY_YIELD bulk_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                            struct arena *a, ProtobufCMessage **answer) MUST_CHECK;
/* Forget the tickets that were not used for `idle_us`. */
void             bulk_expire_tickets(struct bulk *b, uint64_t idle_us);

Bulk__Request    bulk_request(Bulk__Request__Kind kind, uint64_t txn_id, struct kv_span span);
/* Have the request served by its leaseholder; as leaseholder_call(). The answer's `resume` is
 * above the request's start. */
status MAY_YIELD bulk_call(struct bulk *b, const Bulk__Request *q, struct arena *a,
                           const Bulk__Answer **out) MUST_CHECK;

/* Take the operations with keys below `end` off the front of a batch of puts and deletes. */
slice batch_take_below(slice *encoded, slice end);
/* Take operations off the front until they have `size` bytes, or none is left. */
slice batch_take_size(slice *encoded, size_t size);

/* ---- bulk_finish.c ---- */

/* In `a`. */
slice bulk_record_key(struct arena *a, uint64_t txn_id);
slice bulk_staged_key(struct arena *a, uint64_t txn_id, uint64_t number);

/* Apply what the transaction has staged if `record` says that it has committed, at `ts`. Otherwise
 * take its writes back. Then delete the record. `t` does the reads. After an error the record
 * stays, and the work may be done again. */
status MAY_YIELD bulk_finish(struct bulk *b, struct kv_txn *t, uint64_t txn_id,
                             const Bulk__Record *record, hlc_ts ts) MUST_CHECK;

/* ---- bulk_locks.c ---- */

/* Serve a request to condense under the lease of its key. */
status bulk_serve_condense(struct kv *kv, const struct rpc_peer *from, const Bulk__Request *q,
                           const struct range_lease *lease, struct arena *a, Bulk__Answer *out)
    MUST_CHECK;

#endif
