/* lib/sql/catalog/history/lookups.h: records what a view is asked for. The body of a routine names
 * objects only as it runs, so this is the only exact account of what it depends on. A name that
 * was not found is recorded too. */
#ifndef LINERA_SQL_CATALOG_HISTORY_LOOKUPS_H
#define LINERA_SQL_CATALOG_HISTORY_LOOKUPS_H

#include "base/hmap.h"
#include "sql/catalog/history/adopt.h"

/* Two sets, which the caller initializes and frees. */
struct catalog_lookups {
    struct umap terms, objects;
};

/* Add the view's further lookups to `l`, which is borrowed. NULL stops that. Starting
 * invalidates the view's cached plans, which would make no lookups. */
void catalog_record_lookups(struct catalog_view *v, struct catalog_lookups *l);

/* Whether a recorded lookup would find `x`, which need not be in the catalog. */
bool lookups_have_name(const struct catalog_lookups *l, struct descriptor x);
/* Whether one has asked if any schema has a routine or an operator with the name of `x`. */
bool lookups_have_overload(const struct catalog_lookups *l, struct descriptor x);
bool lookups_have_oid(const struct catalog_lookups *l, struct descriptor x);

#endif
