/* lib/kv/blanket.h: shared locks on system keys that a gateway keeps for all its transactions
 * (docs/design/07-gateways.md). With them, holding a table costs no message.
 *
 * A *blanket* is an ordinary lock at the leaseholder, of a visitor that is no transaction. A
 * transaction that it *covers* has a claim with the blanket's stamp, and no lock of its own.
 *
 * Invariants:
 * 1. A blanket is released only when each transaction that it covers has a lock of its own there.
 * 2. A transaction is covered only while the stamp's promise lasts, and no new lease of the key has
 *    been announced. */
#ifndef LINERA_KV_BLANKET_H
#define LINERA_KV_BLANKET_H

#include "kv/blanket.pb-c.h"
#include "kv/kv_locks.h"
#include "range/keys.h"

/* Serve RPC_BLANKET, unless this node is alone. */
void           blankets_start(struct kv *kv);
/* Ends all blankets of this node, which has no transactions any more. */
void MAY_YIELD blankets_stop(struct kv *kv);

/* ---- at a gateway: blanket.c. These do not yield. ---- */

/* For a lock whose lease is not here. True: it is granted. Otherwise the request counts as demand
 * for a blanket. */
bool blanket_cover(struct kv *kv, struct kv_txn *t, struct kv_lock *l);
/* `t` no longer needs the locks that it took from `stage` on. */
void blankets_uncover(struct kv_txn *t, uint32_t stage);
/* Cover nobody further under the leases that these replace. */
void blankets_hear(struct kv *kv, const Kv__Announce *m);

/* ---- at a store: blanket_serve.c ---- */

/* Whether a blanket may stand in the way of the lock. */
static inline bool blanket_may_conflict(slice key, enum lock_strength strength)
{
    return strength > LOCK_SHARE && key.data[0] == KEY_SPACE_SYSTEM;
}

/* Have the blankets on the key replaced by locks of their transactions. Those of gateways that do
 * not answer stay, unless `until_gone`. When this returns none was granted since. CANCELLED. */
status MAY_YIELD blankets_recall(struct kv *kv, slice key, uint64_t hash, bool until_gone)
    MUST_CHECK;

/* Answer a Take or a Return. */
status MAY_YIELD blanket_serve(struct kv *kv, const struct rpc_peer *from,
                               const Linera__Blanket__Request *q, Linera__Blanket__Answer *out)
    MUST_CHECK;

/* Send a request of RPC_BLANKET. NULL: no answer. */
const Linera__Blanket__Answer *MAY_YIELD blanket_call(struct kv *kv, uint64_t node,
                                                      Linera__Blanket__Request *q, struct arena *a);

#endif
