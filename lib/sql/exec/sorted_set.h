/* lib/sql/exec/sorted_set.h: an external sort for code outside the executor. It spills like the sort
 * operator. linera_changes() finds its set, initially empty, in fn_call.state. */
#ifndef LINERA_SQL_EXEC_SORTED_SET_H
#define LINERA_SQL_EXEC_SORTED_SET_H

#include "sql/func/function.h"

struct op;
struct sorted_set;

/* ---- for the operator ---- */

/* The key is the first three columns. NULL for a function that needs no set. */
struct sorted_set *sorted_set_new(struct op *op, const struct function *fn);
/* Accepts NULL. */
void               sorted_set_free(struct sorted_set *s);

/* ---- for its users ---- */

/* Create a set that belongs to no operator. Its first one to three columns are the key. The caller
 * frees it before `c` ends. */
struct sorted_set *sorted_set_open(struct sql_context *c, const uint32_t *types, size_t count,
                                   size_t key_count);
/* Copy a row of the set's columns. Rows with equal keys keep their order. */
status MAY_YIELD   sorted_set_add(struct sorted_set *s, datum *values, bool *nulls) MUST_CHECK;
/* The next row, in `a`. NO_DATA: there are no more. No row may be added after the first call. */
status MAY_YIELD sorted_set_next(struct sorted_set *s, struct arena *a, datum *values, bool *nulls)
    MUST_CHECK;

#endif
