/* lib/sql/catalog/row_regions.h: the regions of a table that is REGIONAL BY ROW.
 *
 * A table has its own list, so that a hold on the table fixes which keys it can have. The list has all
 * regions of the database. A table that was restored or copied may have others too. */
#ifndef LINERA_SQL_CATALOG_ROW_REGIONS_H
#define LINERA_SQL_CATALOG_ROW_REGIONS_H

#include "sql/catalog/catalog.h"

/* Take the first name off a list with commas, which may be NULL. False: it is empty. */
bool        regions_next(const char **list, slice *name);
bool        regions_have(const char *list, slice name);
bool        regions_have_all(const char *list, const char *others);
/* The names of both sorted lists but `without`, which may be NULL; in `a`. NULL: there are none. */
const char *regions_merge(struct arena *a, const char *x, const char *y, const char *without);

bool column_can_be_region(const struct column_desc *c);

/* The region of the node that the client is connected to; empty if it has none. Valid until a yield. */
slice gateway_region(const struct sql_context *c);

#endif
