/* lib/sql/table/table_ahead.h: what a statement is about to ask of a table whose leases are at other
 * nodes, in the terms of txn/batch.h. The caller begins the list with txn_expect_list(). */
#ifndef LINERA_SQL_TABLE_TABLE_AHEAD_H
#define LINERA_SQL_TABLE_TABLE_AHEAD_H

#include "sql/table/table_shards.h"
#include "txn/batch.h"

enum { EXPECTED_ROWS_MAX = 1024 }; /* in one list */

/* Whether another node leads a part of the table or of its indexes, as was seen lately. */
bool table_is_far(struct table *t);

/* `key` is without the index's prefix, as the key of a row is. */
void table_expect_get(struct table *t, const struct index_layout *ix, slice key);
void table_expect_lock(struct table *t, const struct index_layout *ix, slice key,
                       const struct txn_expected_lock *how);
/* The key of a unique index in each of these divisions: to be locked as `how` says, or read if that is
 * NULL. `nulls` may be NULL. */
void table_expect_unique(struct table *t, const struct index_layout *ix, const datum *parts,
                         const bool *nulls, struct divisions where,
                         const struct txn_expected_lock *how);
/* What table_lock_key() will ask for. First call it for the keys of a list, then with `is_second`
 * for those of another: see table_expect_rows_at(). */
status MAY_YIELD table_expect_lock_key(struct table *t, const struct index_layout *ix,
                                       const datum *parts, bool is_second) MUST_CHECK;
/* Does nothing for a scan in reverse. A current one needs a moment. */
void             table_expect_scan(struct table *t, const struct table_scan *s);
/* The same for the span's part in each lane. */
void             table_expect_lanes(struct table *t, const struct table_scan *s, struct lanes l);
/* What table_get_for() and table_lock_seen() will ask for. */
struct txn_expected_lock table_row_lock(const struct table *t, enum lock_strength strength);

/* Expect the row that an entry names: to be locked as `how` says, or read if that is NULL. Does
 * nothing for a damaged entry, which its reader reports. */
void table_expect_row_of(struct table *t, const struct index_layout *ix, slice key, slice value,
                         const struct txn_expected_lock *how);
/* The same for the entries that an expected request has found; `key` is its key, or the start of
 * its scan. NO_DATA: it has no answer, as after a lock that another transaction holds. */
status MAY_YIELD table_expect_rows_at(struct table *t, const struct index_layout *ix, slice key,
                                      const struct txn_expected_lock *how) MUST_CHECK;

/* Expect what table_insert_or_find() will lock for the row. With `how`, expect the lock of each row
 * that it will find through a secondary index instead; NO_DATA as above. */
status MAY_YIELD table_expect_probes(struct table *t, const struct table_row *row,
                                     const struct table_arbiters    *arbiters,
                                     const struct txn_expected_lock *how) MUST_CHECK;

/* The unique violation of a deferred insert (txn/batch.h) comes after its row has gone by. Rows that
 * are inserted from now on have this tag; table_objected_tag() is that of the row that has failed
 * so, or 0. */
void     table_set_tag(struct table *t, uint64_t tag);
uint64_t table_objected_tag(const struct table *t);

/* Takes over the result of making a list of expected requests. NO_DATA, and a value that cannot be
 * computed, only end the list: the statement fails if it gets to that row. */
status list_has_ended(status st) MUST_CHECK;

#endif
