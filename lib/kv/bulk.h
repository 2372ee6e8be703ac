/* lib/kv/bulk.h: commits of write sets that are larger than memory, where other nodes have replicas
 * (docs/design/06-transactions.md), and the locks of such transactions.
 *
 * The writes pass the logs of their ranges in bounded pieces. Those to fresh storage go to their
 * place at once. The others are staged, and applied under fences (store/fence.h) after the decision. The
 * decision is an ordinary small commit that writes the transaction's *record*.
 *
 * Invariants:
 * 1. The record is stored before anything else is written, names all that may have to be cleaned
 *    up, and goes last.
 * 2. The transaction holds the lock of its record. So a holder of that lock who finds the record
 *    undecided knows that the transaction will never commit.
 * 3. A store takes a piece or raises a fence only for a *ticket*. A ticket serves once, and is void
 *    when cleaning up has begun at that store. The gateway confirms its locks after it has got the
 *    first ticket from a lease. So nothing arrives after the cleaning. */
#ifndef LINERA_KV_BULK_H
#define LINERA_KV_BULK_H

#include "kv/kv.h"

struct bulk;

/* Also finishes the commits whose gateways are gone. `kv` is borrowed. On
 * success *out belongs to the caller, who closes it before `kv`. */
status         bulk_open(struct kv *kv, struct bulk **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD bulk_close(struct bulk *b);

/* Gives the next write, a put or a delete, in order of key; NO_DATA after the last. What *out points
 * to lives until the next call. */
typedef status MAY_YIELD bulk_next_fn(void *ctx, struct batch_op *out);

/* Spans are sorted, and apart or equal. */
struct bulk_writes {
    bulk_next_fn         *next;
    void                 *ctx;
    const struct kv_span *clears; /* older than the writes */
    size_t                clear_count;
    /* Storage that has no versions, that nobody reads unless the transaction commits, and that is
     * never used if it does not. */
    const struct kv_span *fresh;
    size_t                fresh_count;
    size_t                piece_size; /* bytes that are sent at once, at most BULK_PIECE_SIZE */
};

enum { BULK_PIECE_SIZE = 1 << 20 };

/* As kv_commit() of these writes; c->latch and c->encode are not used. CANCELLED until the decision
 * is proposed. Versions in fresh storage may be older than c->ts. */
status MAY_YIELD bulk_commit(struct bulk *b, struct kv_txn *t, struct kv_commit *c,
                             const struct bulk_writes *w) MUST_CHECK;

/* Whether this store has the only replica of all keys now, so that kv_commit() may take tables. */
bool bulk_can_ingest(const struct bulk *b);

/* Whether reads at that node may be waiting for a fence, which can take longer than a request is
 * given. False also if the node does not answer. */
bool MAY_YIELD bulk_delays_reads(struct kv *kv, uint64_t node);

/* ---- locks ---- */

/* The locks of the transaction that take memory on this node. */
size_t           bulk_lock_count(const struct kv_txn *t);
/* Replace many row locks of the transaction, here and at other stores, by few locks on spans: see
 * lock_table_condense_some(). No request of the transaction may be under way. Errors as
 * kv_confirm_locks(). */
status MAY_YIELD bulk_condense_locks(struct bulk *b, struct kv_txn *t) MUST_CHECK;

/* ---- for tests ---- */

void bulk_plant(struct bulk *b, enum bulk_bug bug);

struct bulk_stats {
    uint64_t commits;      /* of this gateway, that had a record */
    uint64_t fences;       /* raised by this store */
    uint64_t condensed;    /* requests of other gateways to condense locks */
    uint64_t completed;    /* for gateways that are gone: committed transactions ... */
    uint64_t rolled_back;  /* ... and others */
    uint64_t void_tickets; /* requests that were refused */
};
/* As of the call; borrowed. */
const struct bulk_stats *bulk_stats(struct bulk *b);

#endif
