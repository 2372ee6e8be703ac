/* lib/sql/exec/kept_rows.h: rows that an operator computes once and returns in each of its runs.
 * For sql/exec only. */
#ifndef LINERA_SQL_EXEC_KEPT_ROWS_H
#define LINERA_SQL_EXEC_KEPT_ROWS_H

#include "sql/exec/spill.h"

struct kept_rows {
    struct op           *op;
    struct batch         raw;
    struct row_shape     shape;
    struct kept_row     *rows;
    size_t               count, capacity, at;
    bool                 filled;
    struct arena        *kept; /* survives rewinds; NULL before kept_begin() */
    /* The rows after those in memory. */
    struct spill_file   *file;
    struct spill_tape   *tape;
    struct spill_reader *reader;
    bool                 input_fails; /* after the kept rows */
};

/* *k is zeroed. kept_end() and kept_start() also accept it without this call. */
void kept_begin(struct kept_rows *k, struct op *op, const uint32_t *types, size_t count);
void kept_end(struct kept_rows *k);
/* Discard the rows. */
void kept_reset(struct kept_rows *k);

/* `r` is in k->kept, and stays in memory. */
void             kept_add(struct kept_rows *k, struct kept_row r);
/* Copies the rows, and spills if memory is short. */
status MAY_YIELD kept_add_batch(struct kept_rows *k, const struct batch *b) MUST_CHECK;
/* Call it after the last row. */
status MAY_YIELD kept_finish(struct kept_rows *k) MUST_CHECK;

/* Restart at the first row. */
void             kept_start(struct kept_rows *k);
/* NO_DATA: there are no more rows. Spilled rows are read into op->rows. */
status MAY_YIELD kept_next(struct kept_rows *k, const struct batch **out) MUST_CHECK;
status MAY_YIELD kept_next_row(struct kept_rows *k, struct kept_row *out) MUST_CHECK;

#endif
