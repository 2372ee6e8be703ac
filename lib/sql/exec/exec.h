/* lib/sql/exec/exec.h: running a plan: operators that hand batches upwards, reading and writing
 * through the session's transaction. */
#ifndef LINERA_SQL_EXEC_EXEC_H
#define LINERA_SQL_EXEC_EXEC_H

#include "sql/plan/plan.h"

struct execution;

/* Prepare to run: `params` are the values of $1..$n (types as bound). Everything the run needs is
 * charged to `account` and freed by execution_close(). INSUFFICIENT_PRIVILEGE: the refusal that
 * bind/authorize.h has noted. */
status execution_open(struct sql_context *c, const struct plan *p, const datum *params,
                      const bool *param_nulls, size_t param_count, struct mem_account *account,
                      bool instrument, struct execution **out) MUST_CHECK;

/* COPY's way in: INSERT ... VALUES ($1, ...) for many rows, one at a time. `next` puts a row's
 * values where the execution's parameters lie; they must hold until it is called again.
 * STATUS_NO_DATA ends the statement: only then are foreign keys checked. */
struct row_feed {
    status (*next)(struct row_feed *f);
    uint64_t line;        /* of the row at hand, from 1 */
    uint64_t failed_line; /* set with an error that belongs to an earlier row; else 0 */
    /* Once `must_count` is set, `next` reads ahead and says how many rows follow at least. */
    bool     must_count;
    size_t   rows_to_come;
    /* Not NULL: each row is a statement of its own. `recall` puts the values of an earlier row back,
     * counted from 0. */
    void (*recall)(struct row_feed *f, size_t row);
};
/* As execution_open(), for such an INSERT. MAY_YIELD in `next`. */
status execution_open_fed(struct sql_context *c, const struct plan *p, const datum *params,
                          const bool *param_nulls, size_t param_count, struct mem_account *account,
                          struct row_feed *feed, struct execution **out) MUST_CHECK;

/* Whether it is a plain INSERT of one row into a table that other nodes lead. Fed with the parameters
 * of several runs, it gives the same as these unless it fails. */
bool execution_suits_series(struct execution *x);

/* The next rows (visible target columns only, or RETURNING's); STATUS_NO_DATA behind the last. At
 * most `rows_max` rows (0: a batch as it comes), so that a portal can stop in between. The batch is
 * valid until the next call. MAY_YIELD. */
status execution_next(struct execution *x, size_t rows_max, const struct batch **out) MUST_CHECK;

/* Rows inserted, updated or deleted so far; rows returned for SELECT. Run to the end first. */
uint64_t execution_row_count(const struct execution *x);
void     execution_close(struct execution *x);

/* Other statements of the transaction may run before this one ends: it keeps seeing the rows of
 * now. MAY_YIELD. */
status execution_keep_view(struct execution *x) MUST_CHECK;

#endif
