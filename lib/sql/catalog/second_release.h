/* lib/sql/catalog/second_release.h: what the SQL of release 1f179565, of cluster version 2, lacks
 * (docs/design/08-cluster.md). No call yields. */
#ifndef LINERA_SQL_CATALOG_SECOND_RELEASE_H
#define LINERA_SQL_CATALOG_SECOND_RELEASE_H

#include <stdbool.h>
#include <stdint.h>

struct catalog_view;

/* Whether a node of that release, or of the first, may still take part. `v` may be NULL. */
bool second_release_may_run(const struct catalog_view *v);

/* A stored text must not name such a function. */
bool second_release_lacks_function(uint32_t oid);

#endif
