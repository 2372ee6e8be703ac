/* lib/txn/pinned.h: storage whose keys must not reach the disks of other regions
 * (docs/design/22-placement.md).
 *
 * The parts of a commit name each other by their keys. A commit that writes pinned keys, and keys with
 * another home, must do without that: see `hides_keys` of struct kv_commit. */
#ifndef LINERA_TXN_PINNED_H
#define LINERA_TXN_PINNED_H

#include "txn/txn.h"

/* Call it before the transaction writes the storage. A key with a label (range/division.h) is pinned
 * to the region of that name, any other to `region`, which is copied. A transaction that also writes
 * a key of the system needs no mark. */
void txn_mark_pinned(struct txn *t, uint64_t storage_id, const char *region);

#endif
