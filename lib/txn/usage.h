/* lib/txn/usage.h: how much a transaction has read and written, for EXPLAIN and quotas. */
#ifndef LINERA_TXN_USAGE_H
#define LINERA_TXN_USAGE_H

#include <stdint.h>

struct txn;

/* Bytes count keys and values. A rollback to a savepoint does not reduce the counters. */
struct txn_usage {
    uint64_t read_bytes; /* by txn_get(), locking reads and cursors */
    uint64_t written_bytes, writes;
    uint64_t added_bytes; /* written_bytes without deletions */
};

struct txn_usage txn_usage(const struct txn *t);

#endif
