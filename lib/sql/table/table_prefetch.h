/* lib/sql/table/table_prefetch.h: prefetching for tables whose leaseholders are other nodes.
 *
 * A statement announces ("expects") the reads and locks that it is about to need, so that
 * txn/batch.h can send them in one batch. The caller begins the list with txn_expect_list(). */
#ifndef LINERA_SQL_TABLE_TABLE_PREFETCH_H
#define LINERA_SQL_TABLE_TABLE_PREFETCH_H

#include "sql/table/table_shards.h"
#include "txn/batch.h"

enum { EXPECTED_ROWS_MAX = 1024 }; /* in one list */

/* Whether another node was recently seen to have the lease for a part of the table or its
 * indexes. */
bool table_is_remote(struct table *t);
/* The same for plain reads of this index and of the rows. It can change with each read. */
bool table_reads_are_remote(struct table *t, const struct index_layout *ix);

/* `key` lacks the index prefix, like the key of a row. */
void table_expect_get(struct table *t, const struct index_layout *ix, slice key);
void table_expect_lock(struct table *t, const struct index_layout *ix, slice key,
                       const struct txn_expected_lock *how);
/* Expect the key of a unique index in each of these region partitions. It is locked as `how`
 * specifies, or read if `how` is NULL. `nulls` may be NULL. */
void table_expect_unique(struct table *t, const struct index_layout *ix, const datum *parts,
                         const bool *nulls, struct region_partitions where,
                         const struct txn_expected_lock *how);
/* Expect the requests of table_lock_key(). First call this for the keys of one list, then with
 * `is_second` for a second list: see table_expect_rows_at(). */
status MAY_YIELD table_expect_lock_key(struct table *t, const struct index_layout *ix,
                                       const datum *parts, bool is_second) MUST_CHECK;
/* Does nothing for a reverse scan. A scan with `is_current` needs a `scan_time`. */
void             table_expect_scan(struct table *t, const struct table_scan *s);
/* The same for each subspan. */
void table_expect_subspans(struct table *t, const struct table_scan *s, struct subspans l);
/* The lock that table_get_for() and table_lock_seen_batch() will request. */
struct txn_expected_lock table_row_lock(const struct table *t, enum lock_strength strength);

/* Expect the row that an entry points to. It is locked as `how` specifies, or read if `how` is
 * NULL. Ignores a damaged entry, which its reader reports. */
void table_expect_row_of(struct table *t, const struct index_layout *ix, slice key, slice value,
                         const struct txn_expected_lock *how);
/* The same for the entries that an expected request has found. `key` is the request's key, or the
 * start of its scan. NO_DATA: the request has no result, for example because another transaction
 * holds the lock. */
status MAY_YIELD table_expect_rows_at(struct table *t, const struct index_layout *ix, slice key,
                                      const struct txn_expected_lock *how) MUST_CHECK;

/* Expect the locks that table_insert_or_find() will take for the row. With `how`, expect instead
 * the lock on each row that it will find through a secondary index; NO_DATA as above. */
status MAY_YIELD table_expect_probes(struct table *t, const struct table_row *row,
                                     const struct table_arbiters    *arbiters,
                                     const struct txn_expected_lock *how) MUST_CHECK;

/* The unique violation of a deferred insert (txn/batch.h) is detected after its row was processed.
 * Rows that are inserted from now on get this tag. table_duplicate_tag() returns the tag of the row
 * that failed, or 0. */
void     table_set_tag(struct table *t, uint64_t tag);
uint64_t table_duplicate_tag(const struct table *t);

/* Consumes the status of building a list of expected requests. NO_DATA, or a value that cannot be
 * computed, only ends the list: the statement fails later if it reaches that row. */
status list_has_ended(status st) MUST_CHECK;

#endif
