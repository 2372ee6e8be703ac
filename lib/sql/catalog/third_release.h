/* lib/sql/catalog/third_release.h: compatibility with release 1.0-alpha (cluster version 3) during
 * a rolling upgrade (docs/design/08-cluster.md). No function yields. */
#ifndef LINERA_SQL_CATALOG_THIRD_RELEASE_H
#define LINERA_SQL_CATALOG_THIRD_RELEASE_H

#include "sql/func/function.h"

/* Whether a node of that release, or of an earlier one, may still be in the cluster. `v` may be
 * NULL. */
bool   third_release_may_run(const struct catalog_view *v);
/* The same for release 1.0-beta. */
bool   fourth_release_may_run(const struct catalog_view *v);
/* Call before storing a reference to `f`, which may be NULL. WRONG_STATE: a node of either release
 * may run, and lacks the function. */
status third_release_admit_function(const struct catalog_view *v, const struct function *f)
    MUST_CHECK;
/* Likewise for a relation, and for the type of a column. */
status third_release_admit_relation(const struct catalog_view *v, uint32_t oid) MUST_CHECK;
status third_release_admit_type(const struct catalog_view *v, uint32_t oid) MUST_CHECK;

#endif
