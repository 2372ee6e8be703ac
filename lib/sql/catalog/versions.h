/* lib/sql/catalog/versions.h: a transaction that changes a descriptor many times gives the memory of
 * its own earlier versions back. */
#ifndef LINERA_SQL_CATALOG_VERSIONS_H
#define LINERA_SQL_CATALOG_VERSIONS_H

#include "sql/catalog/catalog.h"

/* Whether the next call is worth its time. */
bool catalog_has_old_versions(const struct catalog_view *v);
/* Free the versions of relations and types that the view has put, and has since replaced or undone.
 * Those stay that a rollback to one of the savepoints, the outermost first, would bring back. Only
 * between statements, and while no portal or deferred check borrows a descriptor. */
void catalog_forget_versions(struct catalog_view *v, const uint32_t *savepoints, size_t count);

#endif
