/* lib/sql/ddl/history/rederive.h: verifies recovered rows under the current functions, types and
 * text search objects (docs/design/19-history.md, "Derived data"). */
#ifndef LINERA_SQL_DDL_HISTORY_REDERIVE_H
#define LINERA_SQL_DDL_HISTORY_REDERIVE_H

#include "sql/ddl/history/undo.h"

enum {
    REDERIVE_NEW_IDS = 1,         /* the tables are copies, whose constants may have other OIDs */
    REDERIVE_OTHER_COLLATION = 2, /* the rows come from a database with another default collation */
};

/* The tables have been put with their old rows, and no other transaction can use them. Evaluate each
 * check, domain, partition bound and index that uses a definition which may have changed. Rebuilds
 * an index that differs, and changes no row. If rows violate a constraint, the error names them. */
status MAY_YIELD rederive_tables(const struct ddl *d, const uint32_t *oids, size_t count,
                                 unsigned flags) MUST_CHECK;

#endif
