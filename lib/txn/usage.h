/* lib/txn/usage.h: how much a transaction has read and written, for EXPLAIN and quotas. */
#ifndef LINERA_TXN_USAGE_H
#define LINERA_TXN_USAGE_H

#include "base/slice.h"

struct txn;

/* Bytes count keys and values. A rollback to a savepoint does not reduce the counters. */
struct txn_usage {
    uint64_t read_bytes; /* by txn_get(), locking reads and cursors */
    uint64_t written_bytes, writes;
};

struct txn_usage txn_usage(const struct txn *t);

/* Call `fn` for each later write other than a deletion. It must not yield. */
typedef void txn_put_fn(void *ctx, slice key, size_t size);
void         txn_on_put(struct txn *t, txn_put_fn *fn, void *ctx);

#endif
