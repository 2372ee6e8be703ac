/* lib/sql/exec/ahead.h: what operators know of the rows that are still to come, so that requests to
 * other nodes can go out in batches (docs/design/07-gateways.md). */
#ifndef LINERA_SQL_EXEC_AHEAD_H
#define LINERA_SQL_EXEC_AHEAD_H

#include "sql/exec/op.h"
#include "sql/table/table_ahead.h"

/* Whether all rows of the operator will be taken, unless the statement fails. */
bool op_is_drained(const struct op *op);

/* The rows for which an inner side or a subquery is about to run. */
struct outer_rows {
    struct expr *const *values; /* that each row hands in */
    size_t              value_count, count;
    status (*hand_in)(void *ctx, size_t position);
    void *ctx;
};
/* Expect what each run of `op` will read first. `op` must be rewound before it is used. */
status MAY_YIELD op_expect_runs(struct op *op, const struct outer_rows *rows) MUST_CHECK;

/* ---- sequences ---- */

/* Whether the expression calls nextval() of one sequence, once, whenever it is computed. */
bool               expr_takes_value(const struct expr *e);
/* The next nextval() will be called `count` times. To be ended with values_were_taken(). */
void               values_will_be_taken(struct execution *x, size_t count);
void               values_were_taken(struct execution *x);
/* sources.c: at least so many raw rows follow those that the operator has given. */
size_t             op_rows_to_come(const struct op *op);
/* For a VALUES: whether it gives each row alone, and going back so that so many are to come. */
bool               values_come_singly(const struct op *op);
void               values_go_back(struct op *op, size_t rows_to_come);
/* sequence_calls() and sequence_rewind() of the session, if there is one. */
uint64_t           execution_calls(const struct execution *x);
void               execution_rewind_calls(struct execution *x, uint64_t position);
/* Whether the operator calls nextval() for a whole batch, ahead of the work on its rows. */
static inline bool op_takes_ahead(const struct op *op)
{
    return op->takes_value != NULL && !op->has_effects;
}
/* For each row of the batch that `op` has just given: execution_calls() if it had been computed last. */
void op_row_calls(const struct op *op, const struct batch *b, uint64_t *out);

/* ---- scan.c ---- */

/* Whether another node has rows of the scan, and its keys can be computed more than once. */
bool             scan_can_expect(struct op *op);
/* Expect what the scan would read first with the outer values as they are now; `rows`: instead, the
 * rows of the entries that were expected so. NO_DATA: there is nothing to gain. Rewinds the scan. */
status MAY_YIELD scan_expect(struct op *op, bool rows) MUST_CHECK;
/* The caller will lock each row that the scan gives. A scan by primary key takes the locks as it
 * reads. */
void             scan_expect_locks(struct op *op, const struct txn_expected_lock *how);

/* ---- modify.c ---- */

bool modify_is_far(struct op *op);
/* In its own expressions, not in those of its input. */
bool modify_has_effects(const struct op *op);

/* ---- lock_rows.c ---- */

/* After the rewind: the caller takes so many rows, if there are as many. */
void lock_expect_limit(struct op *op, uint64_t rows);

/* ---- gathering ---- */

/* Join the small batch *b and those that follow it in `op` into one, in `a`. *rest is what op_next()
 * has returned last, and belongs to the caller: OK if more rows may follow. An error that has ended
 * the transaction cannot wait for the rows before it, and is the result instead. *calls is set as by
 * op_row_calls() if the batch is replaced. */
status MAY_YIELD op_gather(struct op *op, struct arena *a, const struct batch **b, uint64_t **calls,
                           status *rest) MUST_CHECK;

#endif
