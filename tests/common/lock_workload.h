/* tests/common/lock_workload.h: clients that take locks and keep them for a while, most without a
 * write, and a checker of mutual exclusion. Data cannot show such a fault, so the checker uses the
 * simulator's time.
 *
 * A commit with writes needs its locks for longer than the checker can see: until its writes are
 * latched. So with `on_commit` the next holder of a lock reads one of those writes. */
#ifndef LINERA_TESTS_COMMON_LOCK_WORKLOAD_H
#define LINERA_TESTS_COMMON_LOCK_WORKLOAD_H

#include "tests/common/txn_workload.h"

/* Survives crashes of the nodes. Zeroed and given `sim` by the test. */
struct lock_workload {
    struct sim *sim;
    bool as_tables; /* as statements hold tables: two system keys, mostly shared, mostly briefly */
    /* Called in the client's fiber before a commit with writes; may be NULL. */
    void (*on_commit)(struct lock_workload *w, const struct txn_system *txns);
    struct granted_lock *locks;
    size_t               count, capacity;
    size_t               txns, committed, lost;
    size_t shared, instant; /* requests for shared locks; those that took less than a message */
};

/* One transaction. */
void lock_workload_run(struct lock_workload *w, struct env *env, struct txn_system *txns);
/* Whether no transaction got a conflicting lock while one that committed held its own, or missed
 * its writes. Describes the first fault in `report`. */
bool lock_workload_check(const struct lock_workload *w, struct buf *report);
void lock_workload_deinit(struct lock_workload *w);

#endif
