/* lib/sql/catalog/storage_ids.h: ids for the storage of new tables (docs/design/22-placement.md).
 *
 * Storage begins in the range that has its id. These functions pass over the ids that lie at the home
 * of other tables, so that the new table does not fail with that home. */
#ifndef LINERA_SQL_CATALOG_STORAGE_IDS_H
#define LINERA_SQL_CATALOG_STORAGE_IDS_H

#include "sql/catalog/catalog.h"

/* Give the table the next id, wherever that lies. For a draft whose locality is not known yet. */
status MAY_YIELD storage_id_draw(struct catalog_view *v, struct table_desc *t) MUST_CHECK;
/* Replace the id, which nothing has used yet, unless it suits the table. catalog_new_storage() is these
 * two. */
status MAY_YIELD storage_id_settle(struct catalog_view *v, struct table_desc *t) MUST_CHECK;

/* As catalog_new_oids(), for copies of objects: the ids suit any table. */
status MAY_YIELD storage_ids_for_copies(struct catalog_view *v, size_t count, uint32_t *first)
    MUST_CHECK;

#endif
