/* lib/sql/catalog/automatic.h: the databases that a new store creates automatically. */
#ifndef LINERA_SQL_CATALOG_AUTOMATIC_H
#define LINERA_SQL_CATALOG_AUTOMATIC_H

#include "sql/catalog/catalog.h"

/* Whether the database is one of them and still as it was created: it has no objects, grants, settings
 * or comments, and nothing that UNDROP could bring back. Takes no holds. */
status MAY_YIELD catalog_is_untouched(struct catalog_view *v, struct arena *a, uint32_t database,
                                      bool *out) MUST_CHECK;

#endif
