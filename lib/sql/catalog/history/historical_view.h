/* lib/sql/catalog/history/historical_view.h: historical catalog views, for AS OF SYSTEM TIME.
 *
 * For a transaction with txn_options.as_of, catalog_view_open() returns a view of the names,
 * descriptors and types that were committed at that timestamp. Such a view is read-only, takes no
 * locks and needs no validation. Opening fails with INVALID_PARAMETER_VALUE if that history is no
 * longer retained. Statistics have no history: the view shows the current ones if the table still
 * has the same storage. */
#ifndef LINERA_SQL_CATALOG_HISTORY_HISTORICAL_VIEW_H
#define LINERA_SQL_CATALOG_HISTORY_HISTORICAL_VIEW_H

#include "sql/catalog/catalog.h"
#include "sql/catalog/object.h"

/* Accepts NULL. */
bool catalog_view_is_historical(const struct catalog_view *v);

/* Attach a historical view to the statement that runs in `present`. It then resolves names the way
 * `present` does, and sql/access consults both views. `present` is borrowed until the next call;
 * NULL detaches. */
void                 catalog_view_follow(struct catalog_view *past, struct catalog_view *present);
/* While this is on, `past` answers as the catalog did at its time: with the roles, memberships and
 * privileges of that time alone. Returns the previous state, which the caller restores. */
bool                 catalog_view_ignore_present(struct catalog_view *past, bool ignores);
/* The view that `v` is attached to and does not ignore, or else `v` itself. */
struct catalog_view *catalog_view_present(const struct catalog_view *v);
struct txn          *catalog_view_txn(const struct catalog_view *v);

/* The last version of a relation that exists in `past` and has been dropped since. It is valid as
 * long as the view. *out is NULL if the relation exists again. */
status MAY_YIELD catalog_last_version(struct catalog_view *past, uint32_t oid,
                                      const struct table_desc **out) MUST_CHECK;

/* Increases with each committed change to a permanent object. For history_follow(). */
uint64_t catalog_permanent_version(const struct catalog_view *v);

/* Change one descriptor in a historical view, and in no other; an empty `stored` removes it. The
 * previous version stays in memory until the view closes. Fails as object_decode() does. */
status catalog_view_replay(struct catalog_view *v, enum object_kind kind, uint32_t oid,
                           slice stored) MUST_CHECK;

#endif
