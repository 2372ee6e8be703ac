/* lib/txn/bulk/load.h: bulk loads, which write sorted keys directly to the SSTables that the commit
 * ingests. They bypass the write buffer, the row locks and the memtable
 * (docs/design/06-transactions.md). */
#ifndef LINERA_TXN_BULK_LOAD_H
#define LINERA_TXN_BULK_LOAD_H

#include "txn/txn.h"

/* Whether a load may pay off: the stores will ingest it. May cost a cross-thread call. */
bool txn_may_load(const struct txn *t);

/* The same, and the key is in a private span, where it needs no lock. */
bool txn_may_load_private(const struct txn *t, slice key);

/* Whether more than half of a memory limit of the transaction is in use. */
bool txn_memory_is_short(const struct txn *t);

/* Whether the snapshot has a value in [first, last]. Only a hint: it does not count as a read. */
status MAY_YIELD txn_span_has_rows(struct txn *t, slice first, slice last, bool *has_any)
    MUST_CHECK;

/* Whether a span lock at this key adds little contention: the transaction will probably end with
 * this statement, it locks spans anyway, or the key is private. */
bool txn_span_lock_is_cheap(const struct txn *t, slice key);

/* Take one lock on the keys [first, last] of one index, for inserts that need no further checks.
 * *is_claimed is false if a key there has a value, has changed after the snapshot, has a write of
 * this transaction, or is locked by another. It never waits for a lock. */
status MAY_YIELD txn_claim_empty_span(struct txn *t, slice first, slice last, bool *is_claimed)
    MUST_CHECK;

struct txn_load;

/* *out is NULL if the store cannot ingest SSTables. Otherwise the
 * transaction must not read, write or use its cursors until txn_load_close(). */
status MAY_YIELD txn_load_open(struct txn *t, struct txn_load **out) MUST_CHECK;
/* As txn_write_covered() of a value: the key is claimed, or another key's lock covers it. Keys must
 * ascend, belong to one index, and have passed txn_check_write(). The slices are copied. */
status MAY_YIELD txn_load_add(struct txn_load *l, slice key, slice value) MUST_CHECK;
/* Wait until all keys are written, and free the load. Returns `st` if that is an error. After an
 * error, the statement must be rolled back. Accepts NULL. */
status MAY_YIELD txn_load_close(struct txn_load *l, status st) MUST_CHECK;

#endif
