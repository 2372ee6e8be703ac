/* lib/txn/commit_token.h: commit tokens. If the node that runs a forwarded transaction is lost, the
 * gateway uses the token to find out whether the transaction committed
 * (docs/design/07-gateways.md).
 *
 * A token has the transaction's id, the first key that it writes, and the key of its token lock: a
 * lock that it holds and that no other transaction wants. To resolve the outcome, the gateway takes
 * that lock. From then on the transaction cannot begin to commit, so the outcome that the
 * leaseholder of the first key remembers is final. */
#ifndef LINERA_TXN_COMMIT_TOKEN_H
#define LINERA_TXN_COMMIT_TOKEN_H

#include "base/buf.h"
#include "kv/forwarding.h"
#include "txn/txn.h"

/* Planted bugs, in kv_options.bugs: deliberate faults that simulations must detect. */
enum {
    TOKEN_BUG_NO_LOCK = 1 << 12,
    TOKEN_BUG_NO_PERMIT = 1 << 10, /* without a token, assume that nothing committed */
};

/* Initially zeroed, except for the heap of `bytes`, which the owner frees. */
struct commit_token {
    struct buf bytes;
    uint64_t   txn_id;
    uint32_t   undone_stage; /* of the transaction, when it took the token lock */
};

/* Update `token` for the current state of the transaction, which must have writes. `has_changed`
 * may be NULL. An error leaves the transaction unchanged. */
status MAY_YIELD commit_token_renew(struct txn *t, struct commit_token *token, bool *has_changed)
    MUST_CHECK;
/* Run the function of txn_set_last_step() now, so that txn_commit() adds no write. */
status MAY_YIELD txn_finish_writes(struct txn *t) MUST_CHECK;

/* Resolve the outcome. `since_us` is an env_mono_us() time before the commit can have begun. OK:
 * the transaction has committed. SERIALIZATION: it has not, and never will. OUTCOME_UNKNOWN: the
 * outcome cannot be determined. Not cancellable. */
status MAY_YIELD commit_token_resolve(struct txn_system *s, slice token, uint64_t since_us)
    MUST_CHECK;

/* ---- early commit permits ----
 *
 * A permit lets a transaction commit without waiting for its token to reach the gateway. The
 * gateway chooses the transaction's id, its token lock and a deadline in advance.
 *
 * Invariants. tests/unit/txn/test_commit_token.c checks that a permit is refused for another table,
 * for another transaction, and after it was resolved. It does not check the lock.
 * 1. A transaction accepts a permit only if its first key is in the same table as the token lock,
 *    it holds that lock, and its clock is not above the deadline once it has the lock.
 * 2. The gateway takes the token lock only after the deadline. So the outcome that the leaseholders
 *    of that table remember then is final. */

enum { TXN_ANCHOR_SIZE_MAX = 64 };

/* A key near which a transaction will probably write. Unrelated to the anchor of a two-phase
 * commit. */
struct txn_anchor {
    size_t size; /* 0: none */
    char   key[TXN_ANCHOR_SIZE_MAX];
};

/* The anchor for the first key of a token. */
struct txn_anchor commit_token_anchor(slice token);
/* Set `out` to a permit that is valid for `valid_us`. Without an anchor it stays empty. */
void commit_permit_make(struct txn_system *s, const struct txn_anchor *anchor, uint64_t valid_us,
                        struct buf *out);
/* The id that the permit's transaction must have; 0: the permit is empty or malformed. */
uint64_t         commit_permit_id(slice permit);
/* Assign that id to a transaction that has just begun. */
void             txn_take_id(struct txn *t, uint64_t id);
/* Call before commit_token_renew(). *is_taken: the token uses the permit's lock, and the commit may
 * begin. */
status MAY_YIELD commit_permit_take(struct txn *t, slice permit, struct commit_token *token,
                                    bool *is_taken) MUST_CHECK;
/* As commit_token_resolve(), when no token has arrived. */
status MAY_YIELD commit_permit_resolve(struct txn_system *s, slice permit, uint64_t since_us)
    MUST_CHECK;

struct kv_traffic txn_traffic(const struct txn *t);
struct first_key  txn_first_key_at(const struct txn *t, uint64_t node);

#endif
