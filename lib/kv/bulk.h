/* lib/kv/bulk.h: commits and locks of *large transactions*, whose write set exceeds memory, in a
 * replicated cluster (docs/design/06-transactions.md).
 *
 * The writes go through the Raft logs of their ranges in bounded chunks. A chunk is a sorted file
 * (storage/sorted_file.h), and the replicas ingest it unless it is small:
 * 1. The gateway stores a *transaction record*.
 * 2. Writes to newly created (*fresh*) storage go directly to their keys. The others are staged in
 *    a separate storage.
 * 3. The gateway takes durable span latches (store/durable/span_latch.h) on the keys of the staged
 *    writes.
 * 4. An ordinary small commit marks the record as committed. This is the commit decision.
 * 5. The staged writes are applied, the span latches released, and the record deleted.
 *
 * Invariants. tests/sim/test_large.c checks their effects under faults: commits are atomic, and
 * leave no key, latch or lock behind. It also detects planted violations of 2 and 3.
 * 1. The record is stored before any other write, lists everything that may need cleanup, and is
 *    deleted last.
 * 2. The transaction holds the lock of its record. So another holder of that lock that finds the
 *    record undecided knows that the transaction will never commit.
 * 3. A store accepts a chunk or takes a span latch only with a *write permit*. A permit is valid
 *    once, and becomes void when cleanup begins at that store. The gateway confirms its locks after
 *    it gets the first permit from a lease. So no write arrives after the cleanup. */
#ifndef LINERA_KV_BULK_H
#define LINERA_KV_BULK_H

#include "kv/kv.h"

struct bulk;

/* Also starts the fiber that finishes the commits of failed gateways. `kv` is borrowed. On success
 * *out belongs to the caller, who closes it before `kv`. */
status         bulk_open(struct kv *kv, struct bulk **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD bulk_close(struct bulk *b);

/* Spans are sorted, and disjoint or equal. */
struct bulk_writes {
    struct engine_runs              *runs;
    const struct engine_runs_filter *filter;
    const struct kv_span            *clears; /* applied before the writes */
    size_t                           clear_count;
    /* Newly created storage: it has no versions, is read only if the transaction commits, and is
     * never used if it does not. */
    const struct kv_span            *fresh;
    size_t                           fresh_count;
    size_t memory; /* about the bytes that the commit may use; it bounds the chunks */
};

/* As kv_commit() of these writes; c->latch and c->encode are ignored. Cancellable until the
 * decision is proposed. Versions in fresh storage may be older than c->ts. */
status MAY_YIELD bulk_commit(struct bulk *b, struct kv_txn *t, struct kv_commit *c,
                             const struct bulk_writes *w) MUST_CHECK;

/* Whether this store currently has the only replica of all keys, so that kv_commit() may ingest
 * SSTables. */
bool bulk_can_ingest(const struct bulk *b);
/* Whether a large commit reaches the stores as SSTables, in that way or through their logs. */
bool bulk_writes_files(const struct bulk *b);

/* Whether reads at that node may be waiting for a span latch, which can outlast a request's
 * timeout. Also false if the node does not respond. */
bool MAY_YIELD bulk_delays_reads(struct kv *kv, uint64_t node);

/* ---- locks ---- */

/* The number of the transaction's locks that use memory on this node. */
size_t           bulk_lock_count(const struct kv_txn *t);
/* Lock escalation: replace many row locks of the transaction by a few span locks, at all stores.
 * See lock_table_condense_some(). The transaction must have no request in flight. Errors as
 * kv_confirm_locks(). */
status MAY_YIELD bulk_condense_locks(struct bulk *b, struct kv_txn *t) MUST_CHECK;

/* ---- for tests ---- */

void bulk_plant(struct bulk *b, enum bulk_bug bug);

struct bulk_stats {
    uint64_t commits;      /* at this gateway, with a record */
    uint64_t span_latches; /* taken by this store */
    uint64_t condensed;    /* requests of other gateways to condense locks */
    uint64_t completed;    /* for failed gateways: committed transactions ... */
    uint64_t rolled_back;  /* ... and aborted ones */
    uint64_t void_permits; /* requests refused for a void permit */
};
/* A snapshot at the time of the call; borrowed. */
const struct bulk_stats *bulk_stats(struct bulk *b);

#endif
