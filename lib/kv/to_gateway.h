/* lib/kv/to_gateway.h: the complete interface from a store to the gateway of the same node.
 *
 * Each function is a direct call. A store has no routes, and knows no transactions except its
 * remote lock owners, so it calls the gateway for work that needs either. to_store.h is the other
 * direction. */
#ifndef LINERA_KV_TO_GATEWAY_H
#define LINERA_KV_TO_GATEWAY_H

#include "kv/kv_locks.h"
#include "kv/read_lease.pb-c.h"
#include "kv/lock/owner.h"
#include "kv/request.h"

struct kv;
struct kv_store;
struct catalog_holder;

/* The store that the gateway has opened. */
struct kv_store *gateway_store(const struct kv *kv);

/* ---- notifications for higher layers; these do not yield ---- */

/* See kv_on_system_write() and kv_on_hint(). */
void gateway_on_system_write(struct kv *kv, slice key);
void gateway_on_hint(struct kv *kv, slice hint);

/* ---- the gateway's transactions ---- */

/* The oldest read timestamp among them; HLC_TS_MAX: none. */
hlc_ts gateway_oldest_read(const struct kv *kv);
/* As kv_lowest_commit_fn. */
hlc_ts gateway_lowest_commit(const struct kv *kv);
/* Whether the transaction runs at this gateway and has used another store. */
bool   gateway_runs(const struct kv *kv, uint64_t txn_id);
/* Set the `remote_waits` of `out`, in `a`. */
void   gateway_put_waits(const struct kv *kv, struct arena *a, Kv__Edges *out);
/* The store drops a lock of `o` because the lease ended at `now_us`. The lock becomes a claim of
 * the transaction. A row lock has an empty `end`. Does not yield or call the store. */
void   gateway_take_lock(struct kv *kv, struct lock_owner *o, const struct span_lock *lock,
                         struct lease_id ended, uint64_t now_us);
/* Reclaim their locks in the leases that `node` announces. CONNECTION_REFUSED: announce again. */
status MAY_YIELD gateway_follow(struct kv *kv, uint64_t node, const Kv__Announce *m) MUST_CHECK;
/* From now on, send reads of the invalidated keys to the leaseholder. Does not yield. */
void gateway_invalidate(struct kv *kv, uint64_t lease_id, const Linera__ReadLease__Invalidation *m);
/* The same for a cache lease (row_cache.h). */
void gateway_evict(struct kv *kv, uint64_t lease_id, const Linera__ReadLease__Invalidation *m);
/* Poll the cache list soon, because writes wait for it. Does not yield. */
void gateway_poll_cache_list(struct kv *kv);

/* Serve another node's read of global storage under a long read lease. False: the leaseholder must
 * serve it. */
bool MAY_YIELD gateway_global_get(struct kv *kv, const struct kv_read *read, slice key,
                                  struct arena *a, struct engine_value *out);
bool MAY_YIELD gateway_global_scan(struct kv *kv, const struct kv_read *read, struct kv_scan *scan);

/* ---- catalog_lease.h; the recalls may return CANCELLED ---- */

/* Wait until no transaction relies on the lease's lock, and none will. */
status MAY_YIELD gateway_recall_lock(struct kv *kv, uint64_t lease_id, slice key) MUST_CHECK;
/* End the watch on the catalog head. Does not yield. */
void             gateway_recall_head(struct kv *kv);
/* Wait until nothing relies on the guarantee of a catalog lease, except the leases that `node` has
 * granted from `epoch` on. No lease of any incarnation of this gateway was longer than
 * `lease_us`. */
status MAY_YIELD gateway_recall_former(struct kv *kv, uint64_t node, uint64_t epoch,
                                       uint64_t lease_us) MUST_CHECK;
/* Read the list of catalog lease holders into `a`. */
status MAY_YIELD gateway_list_catalog_holders(struct kv *kv, struct arena *a,
                                              struct catalog_holder **out, size_t *count)
    MUST_CHECK;

/* ---- calls to other stores, for a commit at this one ---- */

/* As kv_find_change(), but each store is called once. */
status MAY_YIELD gateway_validate_reads(struct kv *kv, uint64_t txn_id, const struct kv_span *spans,
                                        size_t count, hlc_ts from, hlc_ts to,
                                        struct key_change *change) MUST_CHECK;
/* Send the Confirm request. On success *out, in `a`, has a result for each stamp. */
status MAY_YIELD gateway_confirm(struct kv *kv, uint64_t node, uint64_t txn_id, Kv__Confirm *m,
                                 struct arena *a, const Kv__Confirmed **out) MUST_CHECK;

/* ---- commits whose coordinator has failed ---- */

/* Query the anchor range for the commit decision. If there is none, the transaction can no longer
 * commit. */
status MAY_YIELD gateway_find_decision(struct kv *kv, uint64_t txn_id, slice anchor,
                                       bool *committed, hlc_ts *ts) MUST_CHECK;
/* Send the decision to the prepared parts: committed at `ts`, or aborted (0). A part is identified
 * by its first key, or by its name in the decision record. */
status MAY_YIELD gateway_resolve(struct kv *kv, uint64_t txn_id, hlc_ts ts, const slice *parts,
                                 size_t count) MUST_CHECK;
/* Find the decision of the parallel commit that has staged `key`, and resolve all parts in the
 * background. *ts is the commit timestamp, or 0 if it aborted. */
status MAY_YIELD gateway_recover(struct kv *kv, uint64_t txn_id, slice key, hlc_ts *ts) MUST_CHECK;

#endif
