/* lib/txn/nest.h: statements that run in the middle of another, as those of a function do.
 *
 * The outer statement keeps seeing what it saw at its start. What the inner ones write counts for it as
 * its own command (txn_row.own_command, and by_nested). */
#ifndef LINERA_TXN_NEST_H
#define LINERA_TXN_NEST_H

#include "txn/txn.h"

/* What the transaction knows of the running statement's nested ones. */
struct txn_nesting {
    uint32_t           first_seq;  /* the statement's own, once it has had nested ones; else 0 */
    size_t             first_span; /* where its entries begin among the spans of nested writes */
    struct txn_cursor *own_view;   /* kept for a statement that has none; ends with its command */
    bool may_write; /* it continues to, also if a nested one makes the transaction read-only */
};

/* The outer statement, put aside. */
struct txn_nest {
    struct txn_nesting outer;
    struct txn_cursor *view;
    size_t             span_count;
    uint32_t           seq, defer_depth, target;
    bool               must_guard_insert, is_loose, has_followed;
};

/* With `shares_view` the inner statements see what the outer one sees, and must not write. Otherwise
 * each begins with txn_step(), and deferred locks are taken now. After an error nothing has begun. */
status MAY_YIELD txn_nest_begin(struct txn *t, bool shares_view, struct txn_nest *out) MUST_CHECK;
/* Before a savepoint in a nest that shares the view: take the deferred locks of the outer statement. */
status MAY_YIELD txn_nest_settle(struct txn *t) MUST_CHECK;
/* Also after an error. Savepoints of the inner statements must have ended. */
void             txn_nest_end(struct txn *t, const struct txn_nest *n);

/* Whether nested statements of the running one have written anything. */
bool txn_has_nested_writes(const struct txn *t);

/* As txn_use_view(), whether a view is in use or not. Returns that view, or NULL. */
struct txn_cursor *txn_swap_view(struct txn *t, struct txn_cursor *view);

#endif
