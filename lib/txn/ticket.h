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
enum {
    TICKET_BUG_NO_FENCE = 1 << 12,
    TICKET_BUG_NO_OFFER = 1 << 10, /* without a ticket nothing counts as committed */
};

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

/* ---- offers: a commit that does not wait for its ticket to arrive ----
 *
 * The other node names the transaction's id, its fence and a deadline in advance. Invariants:
 * 1. A transaction takes an offer only if its first key lies in the fence's table, it holds the fence,
 *    and its clock is not above the deadline once it has that lock.
 * 2. The other node takes the fence only above the deadline. So what the leaseholders of that table
 *    remember then is final. */

enum { TICKET_ANCHOR_MAX = 64 };

/* A key near which a transaction will probably write. */
struct txn_anchor {
    size_t size; /* 0: none */
    char   key[TICKET_ANCHOR_MAX];
};

/* From the first key of a ticket. */
struct txn_anchor txn_ticket_anchor(slice ticket);
/* Set `out` to an offer that can be taken for `valid_us`. It stays empty without an anchor. */
void     txn_offer_make(struct txn_system *s, const struct txn_anchor *anchor, uint64_t valid_us,
                        struct buf *out);
/* The id that its transaction must have; 0: the offer is empty or malformed. */
uint64_t txn_offer_id(slice offer);
/* Give a transaction that has just begun that id. */
void     txn_take_id(struct txn *t, uint64_t id);
/* Before txn_ticket_renew(). *is_taken: the ticket has the offer's fence, and the commit may begin. */
status MAY_YIELD txn_offer_take(struct txn *t, slice offer, struct txn_ticket *ticket,
                                bool *is_taken) MUST_CHECK;
/* As txn_ticket_settle(), when no ticket has arrived. */
status MAY_YIELD txn_offer_settle(struct txn_system *s, slice offer, uint64_t since_us) MUST_CHECK;

struct kv_traffic txn_traffic(const struct txn *t);

#endif
