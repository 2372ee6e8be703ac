/* lib/sql/exec/join_filter.h: filters that a hash join hands down, so that rows without a partner are
 * dropped where they are read.
 *
 * A filter is put on the lowest operators that have the key as a raw column. op.c applies it before the
 * node's own filter. It drops only rows that the join would drop, so whoever cannot apply it may leave it
 * out. */
#ifndef LINERA_SQL_EXEC_JOIN_FILTER_H
#define LINERA_SQL_EXEC_JOIN_FILTER_H

#include "sql/exec/key_filter.h"
#include "sql/exec/op.h"

struct join_filter {
    struct join_filter      *next;          /* on the same operator */
    struct join_filter      *next_of_owner; /* that the same join has handed down */
    struct op               *op;
    size_t                   column; /* among its raw columns; of DATUM_INT */
    const struct key_filter *keys;
};

/* Of the rows of `op`, only those are wanted whose `key`, an expression over its outputs, is in `keys`.
 * No expression of the execution may have effects. The new filters lie in `a` and join the list *owned.
 * They borrow `keys` until they are withdrawn. */
void join_filters_push(struct op *op, const struct expr *key, const struct key_filter *keys,
                       struct arena *a, struct join_filter **owned);
/* Take the filters of the list off their operators, and empty it. */
void join_filters_withdraw(struct join_filter **owned);

/* For op.c: narrow the raw rows, which are in one of the two batches; the other is NULL. The narrowed
 * copy lies in op->rows, and may be empty. */
status join_filters_apply(struct op *op, const struct batch **datums,
                          const struct vector_batch **vectors) MUST_CHECK;
/* For scans. False: the filters drop each row whose raw column lies from `low` to `high`, or is null. */
bool   join_filters_may_match(const struct op *op, size_t column, int64_t low, int64_t high);

#endif
