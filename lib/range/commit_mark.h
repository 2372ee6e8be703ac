/* lib/range/commit_mark.h: how a batch says that a transaction has committed, other than the one
 * that it was proposed for. The parts of a parallel commit learn their verdict afterwards, and
 * several of them share an entry. replicator_outcome() remembers these transactions too.
 *
 *     PUT_META   01 <key> 't' <transaction, u64 big-endian>   ->   COMMIT_MARK ... */
#ifndef LINERA_RANGE_COMMIT_MARK_H
#define LINERA_RANGE_COMMIT_MARK_H

#include "base/codec.h"
#include "range/keys.h"
#include "storage/batch.h"

/* Not 's': a new term deletes those keys at the start of its range (parts.c). */
enum { RECORD_STAGED = 't', COMMIT_MARK = 1 };

/* Take operations off the front of *encoded up to the next mark. False: there is none. */
static inline bool take_commit_mark(slice *encoded, uint64_t *txn_id)
{
    struct batch_op op;

    while (batch_take_op(encoded, &op)) {
        if (op.kind != BATCH_PUT_META || op.value.size == 0 || op.value.data[0] != COMMIT_MARK ||
            !key_take_local(&op.key) || op.key.size != 1 + sizeof *txn_id ||
            op.key.data[0] != RECORD_STAGED)
            continue;
        *txn_id = get_u64be(op.key.data + 1);
        return true;
    }
    return false;
}

#endif
