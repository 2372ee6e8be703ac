/* lib/sql/catalog/history/purge.h: catalog support for PURGE, which erases the history of a
 * table. */
#ifndef LINERA_SQL_CATALOG_PURGE_H
#define LINERA_SQL_CATALOG_PURGE_H

#include "retention/history.h"
#include "sql/catalog/history/adopt.h"

/* The descriptors that the view has removed since catalog_change_mark(), as they were before, in
 * `a`. */
const struct descriptor *catalog_list_removed(struct catalog_view *v, struct arena *a, size_t mark,
                                              size_t *count);
/* The table's committed storage id, which other transactions see; 0 if they do not see the
 * table. */
uint64_t                 catalog_committed_storage(const struct catalog_view *v, uint32_t oid);

/* Where a table's statistics are stored, in `a`. */
slice            catalog_statistics_key(struct arena *a, uint32_t table_oid);
/* Replace the statistics with just a row count, and schedule a new ANALYZE. That changes the
 * catalog's version, so every node learns of the purge immediately. */
status MAY_YIELD catalog_purge_statistics(struct catalog_view *v, uint32_t table_oid) MUST_CHECK;
/* Whether the view has called that since catalog_change_mark() `mark`, and not rolled it back. */
bool             catalog_has_purged(const struct catalog_view *v, uint32_t table_oid, size_t mark);
/* Lock the statistics, and report whether they were purged after `since`. */
status MAY_YIELD catalog_statistics_were_purged(struct catalog_view *v, struct arena *a,
                                                uint32_t table_oid, hlc_ts since, bool *out)
    MUST_CHECK;
/* Change the catalog's version in the same way, for the OID of an object that no longer exists. */
status MAY_YIELD catalog_announce_purge(struct catalog_view *v, uint32_t dropped_oid) MUST_CHECK;

/* ---- copies ---- */

/* Call just before the commit of a transaction that has changed descriptors and contains a copy
 * that was read under `pin`. If a PURGE has erased that history, the commit fails with
 * INVALID_PARAMETER_VALUE, or with SERIALIZATION for a copy of current data. The commit always
 * removes the pin. */
void catalog_guard_copy(struct catalog_view *v, const struct history_pin *pin, bool is_of_present);
/* Called by the commit, whose result so far is `st`. If that is OK, the head is locked. Consumes
 * `st`. */
status MAY_YIELD catalog_confirm_copy(struct catalog_view *v, status st) MUST_CHECK;

#endif
