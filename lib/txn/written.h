/* lib/txn/written.h: whether a transaction has written a key. */
#ifndef LINERA_TXN_WRITTEN_H
#define LINERA_TXN_WRITTEN_H

#include "txn/txn.h"

/* Ignores writes that a rollback to a savepoint has undone. Does not count as a read, and takes no
 * lock. `a` is scratch space. */
status MAY_YIELD txn_has_written(struct txn *t, slice key, struct arena *a, bool *out) MUST_CHECK;
/* The same, with the newest such value, which is valid until the next write or the end of `a`. It is
 * empty if there is none, or if the key was deleted. */
status MAY_YIELD txn_get_written_value(struct txn *t, slice key, struct arena *a, slice *out)
    MUST_CHECK;

#endif
