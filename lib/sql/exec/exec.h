/* lib/sql/exec/exec.h: the executor's interface. It runs a plan as a tree of operators, which read
 * and write through the session's transaction.
 *
 * Execution is pull-based as in Volcano (Graefe 1994), but vectorized: each call returns a batch of
 * rows, as in MonetDB/X100 (Boncz, Zukowski and Nes 2005). op.h describes the operators. */
#ifndef LINERA_SQL_EXEC_EXEC_H
#define LINERA_SQL_EXEC_EXEC_H

#include "sql/plan/plan.h"

struct execution;

/* Prepare to run. `params` are the values of $1..$n, of the types that the binder chose. All memory
 * is charged to `account`, and freed by execution_close(). INSUFFICIENT_PRIVILEGE: the denial that
 * bind/rewrite/authorize.h has recorded. */
status execution_open(struct sql_context *c, const struct plan *p, const datum *params,
                      const bool *param_nulls, size_t param_count, struct mem_account *account,
                      bool instrument, struct execution **out) MUST_CHECK;

/* For a query whose `row_count` rows are already known. The execution has no operators, and returns
 * no rows. It locks and watches the partitions that a real run may read, so the caller must call
 * partitions_confirm(). */
status MAY_YIELD execution_open_skipped(struct sql_context *c, const struct plan *p,
                                        const struct plan_values *params,
                                        struct mem_account *account, uint64_t row_count,
                                        struct execution **out) MUST_CHECK;

/* A source of rows for INSERT ... VALUES ($1, ...), used by COPY and pipelined inserts. `next`
 * stores one row's values in the execution's parameters, where they must stay valid until its next
 * call. STATUS_NO_DATA ends the statement, and only then are foreign keys checked. */
struct row_feed {
    status (*next)(struct row_feed *f);
    uint64_t line;        /* of the current row, from 1 */
    uint64_t failed_line; /* set with an error that belongs to an earlier row; else 0 */
    /* Once `must_count` is set, `next` reads ahead, and sets a lower bound on the number of
     * remaining rows whose defaults will be computed. */
    bool     must_count;
    uint16_t copied_count; /* COPY: the parameters that are fields of its input; else 0 */
    size_t   rows_to_come;
    /* If set, each row is a separate statement. `recall` restores the values of an earlier row,
     * counted from 0. */
    void (*recall)(struct row_feed *f, size_t row);
};
/* As execution_open(), for such an INSERT. MAY_YIELD in `next`. */
status execution_open_fed(struct sql_context *c, const struct plan *p, const datum *params,
                          const bool *param_nulls, size_t param_count, struct mem_account *account,
                          struct row_feed *feed, struct execution **out) MUST_CHECK;

/* Whether it is a plain single-row INSERT into a table whose leaseholders are other nodes. If so,
 * feeding it the parameters of several pipelined runs has the same result as those runs, unless it
 * fails. */
bool execution_suits_pipelining(struct execution *x);

/* Return the next rows, with only the visible target columns or those of RETURNING. STATUS_NO_DATA:
 * there are no more. `rows_max` limits the rows, so that a portal can suspend; 0 means a whole
 * batch. The batch is valid until the next call. MAY_YIELD. */
status execution_next(struct execution *x, size_t rows_max, const struct batch **out) MUST_CHECK;

/* Rows inserted, updated or deleted so far; rows returned for SELECT. Run to the end first. */
uint64_t execution_row_count(const struct execution *x);
void     execution_close(struct execution *x);

/* Keep the statement's current view of the data, so that other statements of the transaction can
 * run before this one ends. MAY_YIELD. */
status execution_keep_view(struct execution *x) MUST_CHECK;

/* Receives the result of each SELECT action that rules add to a statement. Both MAY_YIELD. */
struct rule_reader {
    status (*begin)(struct sql_context *c, const struct plan *action);
    status (*rows)(struct sql_context *c, const struct batch *b);
};

/* Call before the first batch. Otherwise those rows are discarded. `reader` is borrowed. */
void execution_read_rules(struct execution *x, const struct rule_reader *reader);

#endif
