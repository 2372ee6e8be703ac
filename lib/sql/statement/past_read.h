/* lib/sql/statement/past_read.h: one time of the past, opened for reading: a transaction of that time
 * and its view of the catalog. It does not depend on the transaction of the present, and may outlive
 * it. */
#ifndef LINERA_SQL_STATEMENT_PAST_READ_H
#define LINERA_SQL_STATEMENT_PAST_READ_H

#include "hlc/hlc.h"
#include "sql/catalog/catalog.h"

struct past_read {
    int                  references;
    hlc_ts               ts;
    struct txn          *txn;
    struct catalog_view *view; /* call catalog_view_follow() before each statement uses it */
};

/* `ts` is not in the future (system_time.h); 0: this moment, which is inside every window. *out has one
 * reference, and keeps the catalog of that time. Call history_hold() with its transaction for each table
 * before reading it; a runner does so.
 * INVALID_PARAMETER_VALUE: the time has left the window. WRONG_STATE: the upgrade is not finalized. */
status MAY_YIELD past_read_open(struct sql_context *c, hlc_ts ts, struct past_read **out)
    MUST_CHECK;
/* Both accept NULL. The last reference ends the transaction, whose cursors must be closed. */
struct past_read *past_read_ref(struct past_read *p);
void              past_read_unref(struct past_read *p);

#endif
