/* lib/sql/catalog/cache/migrated.h: the catalog head, as the migrations of lib/upgrade need it. */
#ifndef LINERA_SQL_CATALOG_CACHE_MIGRATED_H
#define LINERA_SQL_CATALOG_CACHE_MIGRATED_H

#include "sql/catalog/catalog.h"

/* The cluster version up to which all migrations have run, as of the cache's last refresh. It may
 * be too low, and is 0 until one is recorded. */
uint32_t         catalog_migrated_version(const struct catalog *c);
/* Raise it in `t`, which must change no descriptor. */
status MAY_YIELD catalog_record_migrated(struct txn *t, struct arena *a, uint32_t version)
    MUST_CHECK;
/* Write the rows of all names in such a transaction, unless they exist. */
status MAY_YIELD catalog_store_names(struct catalog *c, struct txn *t, struct arena *a) MUST_CHECK;

#endif
