/* lib/sql/table/table_exclusion.h: exclusion constraints and deferrable keys, whose indexes
 * (index_desc.enforces) take any row. A writer searches them for rows that conflict with its own.
 *
 * Rows can conflict only if they are equal in the parts that are compared with "=". These values
 * name a bucket. A writer holds the bucket's lock from its search to its end, and searches what is
 * committed by then, whatever its snapshot. So of two writers the second sees the row of the first. */
#ifndef LINERA_SQL_TABLE_TABLE_EXCLUSION_H
#define LINERA_SQL_TABLE_TABLE_EXCLUSION_H

#include "sql/table/table.h"

/* After a row was written; `old` is NULL for an insert, `row` for a delete. EXCLUSION_VIOLATION or
 * UNIQUE_VIOLATION. With `is_open` it neither waits nor fails for a conflict: *is_open tells that
 * exclusion_decide() must follow. */
status MAY_YIELD exclusion_check(struct table *t, size_t index, const struct table_row *old,
                                 const struct table_row *row, bool *is_open) MUST_CHECK;

/* A bucket lies in the division of its rows, if they all have the same. */
struct exclusion_bucket {
    slice    label; /* borrowed from the layout */
    uint64_t hash;
};

/* exclusion_check() with `is_open` for many changes at once, in few round trips. */
struct exclusion_case {
    const struct constraint_desc *constraint;
    slice                         row_key; /* empty: the row has gone, or can conflict with none */
    struct exclusion_bucket       old_bucket;
    bool                          has_old_bucket;
    bool                          is_open; /* the result */
};
/* Describe a change, in `a`. NO_DATA: it needs no check. */
status           exclusion_describe(struct table *t, const struct constraint_desc *k,
                                    const struct table_row *old, const struct table_row *row, struct arena *a,
                                    struct exclusion_case *out) MUST_CHECK;
/* The rows count as they are now. */
status MAY_YIELD exclusion_sift(struct table *t, struct exclusion_case *cases, size_t count)
    MUST_CHECK;

/* Check the row of that key as it is now, if there is one. */
status MAY_YIELD exclusion_decide(struct table *t, size_t index, slice row_key) MUST_CHECK;
/* Whether a row that is not written yet would conflict. out->row_key lives in `a`. */
status MAY_YIELD exclusion_probe(struct table *t, size_t index, const struct table_row *row,
                                 struct arena *a, struct table_conflict *out) MUST_CHECK;
/* Check all rows against a filled index. The caller keeps writers out. */
status MAY_YIELD exclusion_prove(struct table *t, size_t index) MUST_CHECK;

#endif
