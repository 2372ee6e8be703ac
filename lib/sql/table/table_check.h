/* lib/sql/table/table_check.h: verifies the public indexes of a table against its rows at one
 * snapshot, like PostgreSQL's amcheck. To other transactions it behaves like a SELECT. Its memory
 * use does not grow with the table. */
#ifndef LINERA_SQL_TABLE_TABLE_CHECK_H
#define LINERA_SQL_TABLE_TABLE_CHECK_H

#include "sql/catalog/catalog.h"

enum { INDEX_DIFFERENCES_MAX = 100 };

struct index_difference {
    enum index_problem {
        INDEX_ENTRY_MISSING, /* a row has no entry */
        INDEX_ENTRY_SURPLUS, /* an entry belongs to no row */
        INDEX_ENTRY_WRONG,   /* the entry under a row's key has other contents */
        INDEX_ROW_DAMAGED,   /* a row cannot be decoded */
    } problem;
    const char *index; /* its name; NULL for a damaged row */
    slice       key;   /* of the entry, or the damaged row */
    const char *row;   /* its primary key, as in "(id)=(7)"; NULL: none, or not known */
};

struct table_check {
    struct env                 *env;
    struct catalog             *catalog;
    struct txn_system          *txns;
    const struct routine_calls *routines; /* NULL: indexes cannot call user-defined functions */
    uint32_t                    database_oid, table_oid;
    uint32_t                    index_oid; /* 0: all indexes */

    /* Results; all zero for a table that is gone, or has no secondary index or large value. */
    uint64_t                indexes, rows;
    struct index_difference differences[INDEX_DIFFERENCES_MAX];
    size_t                  difference_count; /* if at the maximum, there may be more */
    /* An expression has used a setting that no context fixes, such as a customized option. Writers
     * may have had another value, so a difference proves nothing. */
    bool                    reads_settings;
    bool lacks_context; /* it calls a routine, whose names may resolve differently for writers */
};

/* Runs its own transactions. Slices and strings in the results are in `a`. Fails with the errors of
 * reads and of index expressions; the results are then undefined. */
status MAY_YIELD table_check(struct arena *a, struct table_check *c) MUST_CHECK;

/* The same at the snapshot of the context's transaction, which has locked the table. Of the inputs
 * in *check, it needs only `index_oid`. It decodes the rows even if that is no secondary index. */
status MAY_YIELD table_check_in(struct sql_context *c, struct arena *a, const struct table_desc *t,
                                struct table_check *check) MUST_CHECK;

/* Verify one secondary index in the context's transaction, which must block writers. */
status MAY_YIELD table_check_index(struct sql_context *c, const struct table_desc *t,
                                   size_t position, bool *is_right) MUST_CHECK;

#endif
