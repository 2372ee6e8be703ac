/* lib/sql/table/table_check.h: compares the public indexes of a table with its rows, at one snapshot.
 * For other transactions it is a SELECT. Its memory does not grow with the table. */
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
    const struct routine_calls *routines; /* NULL: indexes cannot call functions of users */
    uint32_t                    database_oid, table_oid;
    uint32_t                    index_oid; /* 0: all indexes */

    /* Results; all zero for a table that is gone or has no secondary index. */
    uint64_t                indexes, rows;
    struct index_difference differences[INDEX_DIFFERENCES_MAX];
    size_t                  difference_count; /* at the maximum there may be more */
};

/* Runs transactions of its own. Slices and texts of the results are in `a`. Errors are those of
 * reads and of the indexes' expressions; the results mean nothing then. */
status MAY_YIELD table_check(struct arena *a, struct table_check *c) MUST_CHECK;

#endif
