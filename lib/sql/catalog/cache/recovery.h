/* lib/sql/catalog/cache/recovery.h: the catalog after a loss-of-quorum recovery, in which each
 * system range may have lost different commits (docs/design/09-failures.md). */
#ifndef LINERA_SQL_CATALOG_CACHE_RECOVERY_H
#define LINERA_SQL_CATALOG_CACHE_RECOVERY_H

#include "sql/catalog/catalog.h"

/* Make the node and its workers read all descriptors again, because the head may no longer list
 * their changes. The new version also invalidates cached plans and results. Never yields. */
void catalog_note_recovery(struct catalog *c);

/* Whether a committed table has one of the `count` storage ids from `first` on. A record that calls
 * such storage private or retired is outdated. TIMED_OUT: the cache could not be validated by the
 * deadline, which may be 0 for none. */
status MAY_YIELD catalog_uses_storage(struct catalog *c, uint64_t first, uint64_t count,
                                      uint64_t deadline_us, bool *out) MUST_CHECK;

/* Whether the table's storage is older than the last recovery. */
status MAY_YIELD catalog_storage_predates_loss(struct catalog_view *v, const struct table_desc *t,
                                               bool *out) MUST_CHECK;
/* Whether, in addition, the recovery job has not verified it. It may then have columns and indexes
 * that its descriptor has lost. The caller has locked the table for a schema change. */
status MAY_YIELD catalog_storage_is_unverified(struct catalog_view *v, const struct table_desc *t,
                                               bool *out) MUST_CHECK;
/* Lock and read, or write, the time of the last loss after which the storage was verified; 0: none.
 * Storage id 0 has the time of the last loss for which a job was created. */
status MAY_YIELD catalog_read_verified(struct txn *t, uint64_t storage_id, uint64_t *loss_us)
    MUST_CHECK;
status MAY_YIELD catalog_write_verified(struct txn *t, uint64_t storage_id, uint64_t loss_us)
    MUST_CHECK;

/* Take a key id of the draft `t` under which nothing is stored. */
status MAY_YIELD catalog_new_key_id(struct catalog_view *v, struct table_desc *t, uint32_t *out)
    MUST_CHECK;

#endif
