/* lib/sql/catalog/cache/head.h: the protocol that keeps the descriptor caches of all nodes
 * coherent. Internal to lib/sql/catalog.
 *
 * The catalog head is one row with the version of the whole catalog. A node may trust its cache
 * while it has a short lease on the head. This resembles CockroachDB's descriptor leases, but one
 * lease covers the whole catalog.
 *
 * Invariants:
 * 1. A cache contains exactly the descriptors of one version of the head.
 * 2. A lease is a watch of kv/catalog_lease.h. A node without peers instead takes it under a
 *    shared lock on the head.
 * 3. A transaction that commits descriptors holds the head's exclusive lock, and all leases end
 *    before it commits.
 *
 * So a node with a lease knows every committed descriptor. tests/unit/sql/catalog/test_refresh.c
 * checks the effect of invariant 1: one cache sees the tables that another creates, renames and
 * drops. tests/sim/test_catalog_lease.c checks the watches, and tests/sim/test_schema.c detects a
 * node that uses a stale version. */
#ifndef LINERA_SQL_CATALOG_CACHE_HEAD_H
#define LINERA_SQL_CATALOG_CACHE_HEAD_H

#include "sql/catalog/cache/head.pb-c.h"
#include "sql/catalog/internal.h"

typedef Linera__Catalog__Head catalog_head;

/* ---- head.c; a store without a head has an empty one ---- */

/* Decode a stored head into `a`. */
status           head_decode(struct arena *a, slice value, catalog_head **out) MUST_CHECK;
/* The head in the transaction's snapshot, in `a`. */
status MAY_YIELD head_read(struct txn *t, struct arena *a, catalog_head **out) MUST_CHECK;
/* Lock the head and read its newest version; *out is NULL when the lock was skipped. */
status MAY_YIELD head_lock(struct txn *t, enum lock_strength strength, enum lock_wait wait,
                           struct arena *a, catalog_head **out) MUST_CHECK;
status MAY_YIELD head_write(struct txn *t, struct arena *a, const catalog_head *h) MUST_CHECK;
/* Write the next version of the head. This is the last step of a transaction that changed
 * descriptors. */
status MAY_YIELD head_advance(struct catalog_view *v) MUST_CHECK;

/* ---- lease.c ---- */

/* End this node's lease. The caller holds the head's exclusive lock. */
void MAY_YIELD head_lease_end(struct catalog *c);

/* ---- names.c ---- */

/* Write the rows for the names that the view has added, and delete those for the names that it has
 * removed. SERIALIZATION: another transaction has taken one of the names. */
status MAY_YIELD names_store_changes(struct catalog_view *v) MUST_CHECK;
/* Write the rows of all names in the cache. */
status MAY_YIELD names_store_all(struct catalog *c, struct txn *t) MUST_CHECK;

#endif
