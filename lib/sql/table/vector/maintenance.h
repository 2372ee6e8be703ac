/* lib/sql/table/vector/maintenance.h: keeps the leaves of vector indexes near their intended size,
 * like the LIRE protocol of SPFresh (Xu et al., 2023).
 *
 * A leaf that is too large or too small is *retired*: it leaves the tree, and drains into the
 * nearest leaves. It is deleted when it is empty and no writer has it locked. For a leaf of the
 * usual size, one transaction does all of that. */
#ifndef LINERA_SQL_TABLE_VECTOR_MAINTENANCE_H
#define LINERA_SQL_TABLE_VECTOR_MAINTENANCE_H

#include "sql/table/table.h"
#include "sql/table/vector/hints.h"

/* One bounded step for the leaf with that key, and for the draining leaves of its tree. It never
 * waits for a lock. */
status MAY_YIELD vector_maintain(struct table *t, slice leaf_key, enum hint_outcome *out)
    MUST_CHECK;

/* For PURGE: replace each centroid that may have been computed from deleted rows alone. Waits for
 * the writers of these leaves. */
status MAY_YIELD vector_forget_deleted(struct table *t) MUST_CHECK;

/* Delete the trees of a region partition that has no rows. The table is locked exclusively. */
status MAY_YIELD vector_drop_region(struct table *t, slice label) MUST_CHECK;

#endif
