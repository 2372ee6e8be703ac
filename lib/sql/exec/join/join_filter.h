/* lib/sql/exec/join/join_filter.h: runtime filters (sideways information passing). A hash join
 * pushes the set of its build keys down, so that probe rows without a match are dropped where they
 * are read.
 *
 * A filter is attached to the lowest operators that have the key as a raw column. op.c applies it
 * before the node's own filter. It drops only rows that the join would drop, so an operator that
 * cannot apply it may skip it. */
#ifndef LINERA_SQL_EXEC_JOIN_JOIN_FILTER_H
#define LINERA_SQL_EXEC_JOIN_JOIN_FILTER_H

#include "sql/exec/join/key_filter.h"
#include "sql/exec/op.h"

struct join_filter {
    struct join_filter      *next;          /* on the same operator */
    struct join_filter      *next_of_owner; /* that the same join has pushed down */
    struct op               *op;
    size_t                   column; /* among its raw columns; of DATUM_INT */
    const struct key_filter *keys;
};

/* The position of the column that the expression returns unchanged; -1 if it computes something. */
int join_key_column(const struct expr *e);

/* Push down the condition that `key`, an expression over the outputs of `op`, is in `keys`. No
 * expression of the execution may have side effects. The new filters are allocated in `a`, and
 * added to the list *owned. They borrow `keys` until they are withdrawn. */
void join_filters_push(struct op *op, const struct expr *key, const struct key_filter *keys,
                       struct arena *a, struct join_filter **owned);
/* Detach the listed filters from their operators, and empty the list. */
void join_filters_withdraw(struct join_filter **owned);

/* Append the operator's filters for a task, as far as they fit in `size_max` bytes:
 * column varint | key filter ... */
void join_filters_encode(const struct op *op, size_t size_max, struct buf *out);
/* Attach such filters to the operator, in its execution's arena. False: they are malformed. */
bool join_filters_decode(struct op *op, slice in) MUST_CHECK;

/* For op.c: filter the raw rows, which are in one of the two batches; the other is NULL. The
 * filtered copy is in op->rows, and may be empty. */
status join_filters_apply(struct op *op, const struct batch **datums,
                          const struct vector_batch **vectors) MUST_CHECK;
/* For scans. False: the filters drop every row whose raw column is null or in [low, high]. */
bool   join_filters_may_match(const struct op *op, size_t column, int64_t low, int64_t high);

#endif
