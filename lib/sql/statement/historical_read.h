/* lib/sql/statement/historical_read.h: a historical read (AS OF SYSTEM TIME): a read-only
 * transaction at a past timestamp, with the catalog view of that timestamp. It is independent of
 * the session's own transaction, and may outlive it. */
#ifndef LINERA_SQL_STATEMENT_HISTORICAL_READ_H
#define LINERA_SQL_STATEMENT_HISTORICAL_READ_H

#include "hlc/hlc.h"
#include "sql/catalog/catalog.h"

struct historical_read {
    int                  references;
    hlc_ts               ts;
    struct txn          *txn;
    struct catalog_view *view; /* call catalog_view_follow() before each statement uses it */
};

/* `ts` must not be in the future (system_time.h); 0 means now, which is inside every retention
 * window. *out has one reference, and pins the catalog of that timestamp. Call history_protect()
 * with its transaction before reading each table; a runner does so. INVALID_PARAMETER_VALUE: the
 * timestamp is outside the retention window. */
status MAY_YIELD        historical_read_open(struct sql_context *c, hlc_ts ts,
                                             struct historical_read **out) MUST_CHECK;
/* Both accept NULL. The last reference ends the transaction, whose cursors must be closed. */
struct historical_read *historical_read_ref(struct historical_read *p);
void                    historical_read_unref(struct historical_read *p);

#endif
