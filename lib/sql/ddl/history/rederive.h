/* lib/sql/ddl/history/rederive.h: recomputes and revalidates the derived data of recovered rows
 * under the current functions, types and text search objects (docs/design/19-history.md, "Derived
 * data"). */
#ifndef LINERA_SQL_DDL_HISTORY_REDERIVE_H
#define LINERA_SQL_DDL_HISTORY_REDERIVE_H

#include "sql/ddl/history/undo.h"

/* Receives an old relation, named object, schema or role that has been dropped or renamed, or whose
 * schema has. */
typedef void old_name_fn(void *ctx, struct descriptor old);

/* The definitions under which the rows were stored. */
struct old_catalog {
    /* Find the old version of a current descriptor, with current ids. Empty if there was none. */
    status MAY_YIELD (*find)(const struct ddl *d, void *arg, struct descriptor now,
                             struct descriptor *out);
    /* Call `fn` for each such object, which is borrowed for the call. */
    status MAY_YIELD (*list_lost_names)(const struct ddl *d, void *arg, old_name_fn *fn, void *ctx);
    void *arg;
};

struct old_catalog old_catalog_as_of(struct as_of_catalog *e);

enum {
    REDERIVE_DRY_RUN = 1, /* only send the notices */
    /* Index entries may already have been stale back then, between a change and its REINDEX. */
    REDERIVE_DISTRUST_INDEXES = 2,
    REDERIVE_NEW_IDS = 4,         /* the tables are copies, whose constants may have other OIDs */
    REDERIVE_OTHER_COLLATION = 8, /* the rows come from a database with another default collation */
};

/* The tables have been put with their old rows and their foreign keys, and no other transaction can
 * use them. Where definitions have changed, recompute their generated columns and indexes, and
 * validate their checks, domains and partition bounds. Fails with the error of the first invalid
 * row. */
status MAY_YIELD rederive_tables(const struct ddl *d, struct old_catalog old, const uint32_t *oids,
                                 size_t count, unsigned flags) MUST_CHECK;

#endif
