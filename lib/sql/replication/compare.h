/* lib/sql/replication/compare.h: the changes of a commit that has given a table other rows without
 * writing them, as RESTORE TABLE does. `t` belongs to the epoch that the commit begins, and `reader`
 * reads just before the commit. Private to this folder. */
#ifndef LINERA_SQL_REPLICATION_COMPARE_H
#define LINERA_SQL_REPLICATION_COMPARE_H

#include "sql/replication/epoch.h"
#include "sql/replication/reorder.h"

/* The rows that differ from those in the `previous` epoch, or else compare_send_again(). */
status MAY_YIELD compare_with_old(struct reorder *r, struct source_table *t, struct epoch *previous,
                                  struct txn *reader) MUST_CHECK;
/* TRUNCATE, and all rows unless the table is partitioned. `t` is prepared. FEATURE_NOT_SUPPORTED:
 * its TRUNCATE is not published. */
status MAY_YIELD compare_send_again(struct reorder *r, struct source_table *t) MUST_CHECK;
/* A delete at `ts` for each row of `old`, a table of the previous epoch. */
status MAY_YIELD compare_delete_all(struct reorder *r, struct source_table *old, struct txn *reader,
                                    hlc_ts ts) MUST_CHECK;

/* Whether `t` is new, and a subscriber cannot tell its rows from those of `old`, a table of the
 * previous epoch: it has the same name, or is a partition with the same bounds. */
bool source_table_replaces(const struct source_table *t, const struct source_table *old);
/* Then remove the rows of `old` at the subscriber, by TRUNCATE or by deletes. */
status MAY_YIELD compare_remove_replaced(struct reorder *r, struct source_table *t,
                                         struct source_table *old, struct txn *reader) MUST_CHECK;

enum comparison {
    COMPARE_SEND,
    COMPARE_DRY,     /* add nothing; NO_DATA: the identity of an old row has changed or is gone */
    COMPARE_REPLACE, /* delete each new key before its insert */
    COMPARE_RESEND,  /* the same for all rows, and delete all old ones */
};

/* Without `old`, all rows are inserts. */
status MAY_YIELD compare_storages(struct reorder *r, struct source_table *t,
                                  struct source_table *old, struct txn *reader, enum comparison how)
    MUST_CHECK;

#endif
