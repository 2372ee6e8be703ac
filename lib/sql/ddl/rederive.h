/* lib/sql/ddl/rederive.h: old rows under today's functions, types and text search objects
 * (docs/design/19-history.md, "Derived data"). */
#ifndef LINERA_SQL_DDL_REDERIVE_H
#define LINERA_SQL_DDL_REDERIVE_H

#include "sql/ddl/undo.h"

/* An old relation, named object, schema or role that has been dropped or renamed, or whose schema has. */
typedef void old_name_fn(void *ctx, struct descriptor old);

/* The definitions under which the rows were stored. */
struct old_catalog {
    /* The old version of a descriptor of today, with today's ids; nothing if there was none. */
    status MAY_YIELD (*find)(const struct ddl *d, void *arg, struct descriptor now,
                             struct descriptor *out);
    /* Call `fn` for each such object, which is borrowed for the call. */
    status MAY_YIELD (*list_lost_names)(const struct ddl *d, void *arg, old_name_fn *fn, void *ctx);
    void *arg;
};

struct old_catalog old_catalog_of_era(struct era *e);

enum {
    REDERIVE_REHEARSE = 1, /* only send the notices */
    /* The entries may have been stale at their own time, between a change and its REINDEX. */
    REDERIVE_DISTRUST_INDEXES = 2,
    REDERIVE_NEW_IDS = 4, /* the tables are copies, whose constants may have other OIDs */
};

/* The tables have been put with their old rows and their foreign keys, and no other transaction can use
 * them. Where definitions have changed, compute their generated columns and indexes again, and validate
 * their checks, domains and partition bounds. Fails with the error of the first row that does not fit. */
status MAY_YIELD rederive_tables(const struct ddl *d, struct old_catalog old, const uint32_t *oids,
                                 size_t count, unsigned flags) MUST_CHECK;

#endif
