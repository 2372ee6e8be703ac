/* lib/sql/catalog/cache/migrated.h: the catalog head, as the migrations of lib/upgrade need it. */
#ifndef LINERA_SQL_CATALOG_CACHE_MIGRATED_H
#define LINERA_SQL_CATALOG_CACHE_MIGRATED_H

#include "sql/catalog/catalog.h"

/* How far the migrations have run. A commit that adopts a table resets it, because that table may
 * come from an older release. */
struct migrated {
    uint32_t version;      /* of the cluster; 0: none is recorded */
    uint64_t head_version; /* at which it was read */
};

/* The version as of the cache's last refresh. It may be too low. */
uint32_t         catalog_migrated_version(const struct catalog *c);
status MAY_YIELD catalog_read_migrated(struct catalog *c, struct txn *t, struct arena *a,
                                       struct migrated *out) MUST_CHECK;
/* Store m.version in `t`, which must change no descriptor. Does nothing if a table was adopted after
 * m.head_version. */
status MAY_YIELD catalog_record_migrated(struct txn *t, struct arena *a, struct migrated m)
    MUST_CHECK;
/* Write the rows of all names in such a transaction, unless they exist. */
status MAY_YIELD catalog_store_names(struct catalog *c, struct txn *t, struct arena *a) MUST_CHECK;

#endif
