/* lib/kv/store/deletions.h: the tombstones that a span has got since some time. lib/txn/trail.h tells from
 * them what has become of a row. */
#ifndef LINERA_KV_STORE_DELETIONS_H
#define LINERA_KV_STORE_DELETIONS_H

#include "kv/store/eval.h"
#include "kv/to_store.h"

/* Serve a scan with `deleted_after`, whose span has no write in flight at or below `ts`. */
status MAY_YIELD deletions_scan(struct evaluator *e, struct kv_scan *scan, hlc_ts ts) MUST_CHECK;

/* Set `has_no_deletions` of a granted lock. After an error it is false. */
void MAY_YIELD deletions_look(struct kv_store *store, struct kv_lock *l, uint64_t txn_id,
                              struct arena *a);

#endif
