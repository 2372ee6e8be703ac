/* lib/sql/catalog/replication/standby.h: which objects a standby database *follows*, and the fence
 * that keeps sessions from changing them (docs/design/21-logical-replication.md).
 *
 * It follows all that is permanent, except subscriptions, statistics and the schema below. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_STANDBY_H
#define LINERA_SQL_CATALOG_REPLICATION_STANDBY_H

#include "sql/catalog/history/adopt.h"
#include "sql/catalog/replication/replication.pb-c.h"

/* Each side keeps the state of its migration there. */
#define STANDBY_LOCAL_SCHEMA "linera_migrate"

typedef Linera__Replication__StandbyEvent standby_event;

/* For the view's database, which counts as followed itself. So do all roles. */
bool standby_follows(const struct catalog_view *v, struct descriptor d);

/* Turn the fence on or off for this view, and return its previous state. It is off in a new view. */
bool   standby_heed(struct catalog_view *v, bool heeds);
/* READ_ONLY_TRANSACTION: the fence protects the relation. Call it after the write lock, because whoever
 * sets the fence then waits for the holders of those locks. `v` may be NULL. */
status standby_check_write(const struct catalog_view *v, const struct table_desc *t) MUST_CHECK;

/* For change.c: before a descriptor is put or removed (`o` may be NULL), and under the lock of the
 * catalog head. */
status standby_check_change(struct catalog_view *v, const struct object *o) MUST_CHECK;
status standby_check_commit(struct catalog_view *v) MUST_CHECK;

/* Give the sequence the position that the primary has stored. CORRUPT. */
status MAY_YIELD standby_put_position(struct catalog_view *v, const struct table_desc *sequence,
                                      slice stored) MUST_CHECK;
/* After that, read positions with this. The sequence's leaseholder would wait for the transaction. */
status MAY_YIELD standby_read_position(struct catalog_view *v, const struct table_desc *sequence,
                                       struct sequence_position *out) MUST_CHECK;

#endif
