/* lib/sql/exec/limit.h: how LIMIT and OFFSET tell the operators below them which rows are needed.
 * An announcement passes through operators that return one row for each row of their input. */
#ifndef LINERA_SQL_EXEC_LIMIT_H
#define LINERA_SQL_EXEC_LIMIT_H

#include "sql/exec/op.h"

struct row_limit {
    uint64_t rows; /* that the caller expects to consume; 0: unknown */
    size_t   top;  /* it will consume no more, so a sort may drop the others; 0: no such promise */
};

/* Call it after each rewind of the operator, or after none. */
void op_expect_limit(struct op *op, struct row_limit limit);
/* The caller will discard the next `skipped` rows, so a scan may return nulls instead of their
 * values. Call it again before each batch, up to a last call with 0. `rows` rows are expected after
 * them; 0: unknown. */
void op_expect_offset(struct op *op, uint64_t skipped, uint64_t rows);

/* Whether a LIMIT above may end the operator's pass before its last row. */
bool   op_is_limited(const struct op *op);
/* The size of the operator's next batch after a full one of `rows` rows. Below a LIMIT it grows
 * slowly, because each row beyond the limit may cost a lookup. */
size_t op_next_batch_rows(const struct op *op, size_t rows);

/* ---- op_expect_limit() and op_expect_offset() of single operators ---- */

void append_expect_limit(struct op *op, struct row_limit limit);
void window_expect_limit(struct op *op, struct row_limit limit);
void scan_expect_offset(struct op *op, uint64_t skipped, uint64_t rows);
void inherit_expect_offset(struct op *op, uint64_t skipped, uint64_t rows);

/* sort.c: names the operator whose outputs a top-N sort reads, if that is not its direct input. */
void sort_set_source(struct op *op, struct op *source);

/* sort.c: whether a row of the batch equals `last` in these keys. */
bool MAY_YIELD row_has_keys_of(struct op *op, const struct plan_key *keys, size_t key_count,
                               const struct kept_row *last, const struct batch *b, size_t row);

/* For a scan of a vector index (plan/nearest.h): the rows that its candidate limit takes. 0: all. */
uint64_t candidates_wanted(const struct op *op);
/* The scan's further rows have no order, so the limit must not stop before the last one. */
void     candidates_take_all(const struct op *op);

#endif
