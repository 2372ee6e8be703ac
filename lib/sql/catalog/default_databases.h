/* lib/sql/catalog/default_databases.h: the default databases, which a new store creates
 * automatically. */
#ifndef LINERA_SQL_CATALOG_DEFAULT_DATABASES_H
#define LINERA_SQL_CATALOG_DEFAULT_DATABASES_H

#include "sql/catalog/catalog.h"

/* Whether `database` is a default database that is still in its initial state: it has no objects,
 * grants, settings or comments, and nothing that UNDROP could recover. Takes no locks. */
status MAY_YIELD catalog_is_untouched(struct catalog_view *v, struct arena *a, uint32_t database,
                                      bool *out) MUST_CHECK;
/* Whether UNDROP could recover nothing in the database. */
status MAY_YIELD catalog_has_no_drops(struct catalog_view *v, struct arena *a, uint32_t database,
                                      bool *out) MUST_CHECK;

#endif
