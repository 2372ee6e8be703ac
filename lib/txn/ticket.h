/* lib/txn/ticket.h: a ticket lets another node find out whether a transaction has committed, when
 * the node that ran it is lost (docs/design/07-gateways.md).
 *
 * It names the transaction, the first key that it writes, and its *fence*: a key that it has locked
 * and that nobody else wants. The other node takes that lock. From then on the transaction cannot
 * begin to commit, so what the leaseholder of the first key remembers is final. */
#ifndef LINERA_TXN_TICKET_H
#define LINERA_TXN_TICKET_H

#include "base/buf.h"
#include "kv/outside.h"
#include "txn/txn.h"

/* Planted bugs, among kv_options.bugs. */
enum { TICKET_BUG_NO_FENCE = 1 << 12 };

/* Zeroed at first, except for the heap of `bytes`, which the owner frees. */
struct txn_ticket {
    struct buf bytes;
    uint64_t   txn_id;
    uint32_t   undone_stage; /* of the transaction, when it took the fence */
};

/* Make `ticket` that of the transaction as it stands, which has writes. *has_changed may be NULL.
 * An error leaves the transaction as it was. */
status MAY_YIELD txn_ticket_renew(struct txn *t, struct txn_ticket *ticket, bool *has_changed)
    MUST_CHECK;
/* Run the function of txn_set_last_step() now, so that txn_commit() adds no write. */
status MAY_YIELD txn_finish_writes(struct txn *t) MUST_CHECK;

/* `since_us`: a time of env_mono_us() before the commit can have begun. OK: the transaction has
 * committed. SERIALIZATION: it has not, and never will. OUTCOME_UNKNOWN. Not cancellable. */
status MAY_YIELD txn_ticket_settle(struct txn_system *s, slice ticket, uint64_t since_us)
    MUST_CHECK;

struct kv_traffic txn_traffic(const struct txn *t);

#endif
