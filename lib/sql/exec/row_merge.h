/* lib/sql/exec/row_merge.h: merges the sorted rows of several operators, for Merge Append and for
 * ordered inheritance scans. It keeps one batch of each input. */
#ifndef LINERA_SQL_EXEC_ROW_MERGE_H
#define LINERA_SQL_EXEC_ROW_MERGE_H

#include "sql/exec/op.h"

struct row_merge {
    struct op             *op;
    const struct plan_key *keys; /* positions count in the outputs of an input */
    size_t                 key_count;
    struct merge_input    *heap; /* a min-heap by current row */
    size_t                 count;
    struct batch           merged;
};

/* The first outputs of each input are the raw columns of `op`. */
void             row_merge_open(struct row_merge *m, struct op *op, const struct plan_key *keys,
                                size_t key_count);
/* Start a merge of at most `capacity` inputs. It lives in the operator's arena. */
void             row_merge_begin(struct row_merge *m, size_t capacity);
/* Add a rewound input and read its first batch. Of equal rows, those of the lower rank come
 * first. */
status MAY_YIELD row_merge_add(struct row_merge *m, struct op *input, size_t rank) MUST_CHECK;
/* As op_class.next. */
status MAY_YIELD row_merge_next(struct row_merge *m, const struct batch **out) MUST_CHECK;
/* How many rows each input should read first, if `rows` merged rows are expected; 0: unknown. */
uint64_t         row_merge_first_rows(uint64_t rows);

#endif
