/* lib/txn/outcome/outcome.h: the recorded outcomes of transactions whose clients know their ids, for
 * pg_xact_status() (docs/design/06-transactions.md). Other transactions record nothing.
 *
 *     04 2a <xid u64be>     one byte: enum txn_outcome
 *
 *     (none) -> OUTCOME_OPEN -> OUTCOME_COMMITTED    by the transaction's own commit
 *                            -> OUTCOME_ABORTED      by a caller that finds the record unlocked
 *
 * The transaction locks its record while it runs, and cannot commit once it is aborted. */
#ifndef LINERA_TXN_OUTCOME_OUTCOME_H
#define LINERA_TXN_OUTCOME_OUTCOME_H

#include "txn/txn.h"

/* Stored. */
enum txn_outcome { OUTCOME_UNRECORDED, OUTCOME_OPEN, OUTCOME_COMMITTED, OUTCOME_ABORTED };

/* Call before the client learns txn_xid(). A replay with the same id calls it again.
 * SERIALIZATION: another client has been told that the transaction has aborted. */
status MAY_YIELD outcome_open(struct txn *t) MUST_CHECK;
/* Then call this last before txn_commit(), even if the transaction is read-only. */
status MAY_YIELD outcome_before_commit(struct txn *t) MUST_CHECK;

/* Records are kept for at least a day. INVALID_PARAMETER_VALUE: no node has issued the id yet. */
status MAY_YIELD outcome_find(struct txn_system *s, uint64_t xid, enum txn_outcome *out) MUST_CHECK;

#endif
