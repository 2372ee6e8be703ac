/* lib/txn/speculate.h: running a list of items of work without a round trip for each
 * (docs/design/28-triggers.md, "Speculation").
 *
 * An *attempt* runs the items in order, from a savepoint, and reads at one snapshot (at READ COMMITTED the
 * statement around the items keeps its older one). It takes no locks on rows:
 * it lists them, with the versions that it has assumed. A read that would cost a round trip is a *miss*. It fails,
 * and makes the attempt *void*. The caller still runs the other items, to find their misses too. It then rolls back
 * to the savepoint, fetches the misses in one batch, and makes another attempt. An attempt without a miss is
 * *proved*: its locks are taken in one batch, and the assumptions are checked.
 *
 * Invariants:
 * 1. The writes of an attempt stay only if it was proved. After any other end the caller rolls back.
 * 2. A proved attempt is what the items would have done one by one at the time of the proof.
 * 3. Locks on tables are real, and a rollback to the attempt's savepoint keeps them. */
#ifndef LINERA_TXN_SPECULATE_H
#define LINERA_TXN_SPECULATE_H

#include "txn/txn.h"

/* How often the transaction has waited for another store. */
uint64_t txn_round_trips(const struct txn *t);
/* False also while it speculates. */
bool     txn_can_speculate(const struct txn *t);
/* Accepts NULL. */
bool     txn_is_speculating(const struct txn *t);

/* Begin a statement, and the first attempt. Each rollback to the innermost savepoint begins another. No lock may be
 * deferred. After an error nothing has begun. */
status MAY_YIELD txn_speculate_begin(struct txn *t) MUST_CHECK;
void             txn_speculate_end(struct txn *t);
/* Before each item. Positions count from 0. */
void             txn_speculate_item(struct txn *t, size_t position);

/* A miss and a refusal fail with IN_FAILED_TRANSACTION, which no handler catches. Only this tells them apart. */
enum txn_attempt {
    ATTEMPT_SOUND, /* also without a speculation */
    ATTEMPT_VOID,
    ATTEMPT_REFUSED, /* the running item cannot be part of an attempt */
    ATTEMPT_DOOMED,  /* the transaction has failed */
};
enum txn_attempt txn_attempt(const struct txn *t);

/* Before work that no rollback undoes: refuse the running item. OK without a speculation. Accepts NULL. */
status txn_refuse_attempt(struct txn *t) MUST_CHECK;

/* Right after the rollback of a void attempt. *may_help false: the next one would not get any further. */
status MAY_YIELD txn_fetch_misses(struct txn *t, bool *may_help) MUST_CHECK;
/* For a sound attempt of *count items. If *count becomes lower, the proof has failed and holds no lock. An
 * attempt of that many items may succeed. It waits for no lock. */
status MAY_YIELD txn_prove_attempt(struct txn *t, size_t *count) MUST_CHECK;

#endif
