/* lib/sql/catalog/head.h: how the caches of all nodes stay one catalog. For lib/sql/catalog only.
 *
 * Invariants:
 * 1. A cache holds exactly the descriptors of one version of the head.
 * 2. A lease is a watch of kv/catalog_lease.h. Until the cluster has version 3, it begins under a
 *    shared lock on the head instead, for a node that the head lists.
 * 3. A commit of descriptors holds the head's exclusive lock, and all leases end before it commits.
 * So a node with a lease knows every descriptor that has been committed. */
#ifndef LINERA_SQL_CATALOG_HEAD_H
#define LINERA_SQL_CATALOG_HEAD_H

#include "sql/catalog/head.pb-c.h"
#include "sql/catalog/internal.h"

typedef Linera__Catalog__Head catalog_head;

/* ---- head.c; a store without a head has an empty one ---- */

/* The head with that stored value, in `a`. */
status           head_decode(struct arena *a, slice value, catalog_head **out) MUST_CHECK;
/* The head in the transaction's snapshot, in `a`. */
status MAY_YIELD head_read(struct txn *t, struct arena *a, catalog_head **out) MUST_CHECK;
/* Lock the head and read its newest version; *out is NULL when the lock was skipped. */
status MAY_YIELD head_lock(struct txn *t, enum lock_strength strength, enum lock_wait wait,
                           struct arena *a, catalog_head **out) MUST_CHECK;
status MAY_YIELD head_write(struct txn *t, struct arena *a, const catalog_head *h) MUST_CHECK;
/* Whether the upgrade is finalized, and the head does not say so yet. */
bool             head_may_be_completed(const struct catalog *c, const catalog_head *h);
/* If so, store all names and mark the locked head complete. */
status MAY_YIELD head_complete(struct catalog *c, struct txn *t, catalog_head *h) MUST_CHECK;
/* The last step of a transaction that has changed descriptors. */
status MAY_YIELD head_advance(struct catalog_view *v) MUST_CHECK;

/* ---- lease.c ---- */

/* End the leases of listed nodes, under the head's exclusive lock. Nodes that do not answer leave h->lessees. */
status MAY_YIELD lease_revoke_all(struct catalog *c, catalog_head *h) MUST_CHECK;

/* ---- names.c ---- */

/* Write the rows of the names that the view has taken, and remove those that it has given up.
 * SERIALIZATION: another transaction has taken one of the names. */
status MAY_YIELD names_store_changes(struct catalog_view *v) MUST_CHECK;
/* Write the rows of all names in the cache. */
status MAY_YIELD names_store_all(struct catalog *c, struct txn *t) MUST_CHECK;

#endif
