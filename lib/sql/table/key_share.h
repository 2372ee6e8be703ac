/* lib/sql/table/key_share.h: SELECT FOR KEY SHARE. The lock protects only the row's key columns. As
 * in PostgreSQL, a concurrent update of other columns is therefore neither seen nor a conflict. */
#ifndef LINERA_SQL_TABLE_KEY_SHARE_H
#define LINERA_SQL_TABLE_KEY_SHARE_H

#include "sql/table/table.h"

/* table_get_row_for() with LOCK_KEY_SHARE. `row` is the snapshot's version, unless a key column has
 * changed. Then READ COMMITTED gets the newest version as `changed`, and other levels fail with
 * SERIALIZATION. */
status MAY_YIELD table_share_row_key(struct table *t, slice *row_key, enum lock_wait wait,
                                     struct arena *a, struct table_row *row, struct txn_row *lock)
    MUST_CHECK;

#endif
