/* lib/sql/ddl/history/rederive.h: verifies the derived data of recovered rows under the current
 * functions, types and text search objects (docs/design/19-history.md, "Derived data"). */
#ifndef LINERA_SQL_DDL_HISTORY_REDERIVE_H
#define LINERA_SQL_DDL_HISTORY_REDERIVE_H

#include "sql/ddl/history/undo.h"

/* Receives an old descriptor with the current ids, which is borrowed for the call. */
typedef status MAY_YIELD old_object_fn(void *ctx, struct descriptor old);

/* The definitions under which the rows were stored. */
struct old_catalog {
    /* Call `fn` for the database, its contents, and the roles. */
    status MAY_YIELD (*list)(const struct ddl *d, void *arg, old_object_fn *fn, void *ctx);
    void *arg;
};

struct old_catalog old_catalog_as_of(struct as_of_catalog *e);

enum {
    /* Index entries may already have been stale back then, between a change and its REINDEX. */
    REDERIVE_DISTRUST_INDEXES = 1,
    REDERIVE_NEW_IDS = 2,         /* the tables are copies, whose constants may have other OIDs */
    REDERIVE_OTHER_COLLATION = 4, /* the rows come from a database with another default collation */
};

/* The tables have been put with their old rows and their foreign keys, and no other transaction can
 * use them. Evaluate their generated columns, indexes, checks, domains and partition bounds, unless
 * no result can have changed, and rebuild what differs. Each stored value that is replaced or in
 * doubt causes a warning. Fails with the error of the first invalid row. `superseded` is NULL, or
 * has for each table the version that it had before the restore, or NULL. */
status MAY_YIELD rederive_tables(const struct ddl *d, struct old_catalog old, const uint32_t *oids,
                                 const struct table_desc *const *superseded, size_t count,
                                 unsigned flags) MUST_CHECK;

#endif
