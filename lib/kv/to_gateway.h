/* lib/kv/to_gateway.h: all that a store asks of the gateway of its own node.
 *
 * Each function is one request, by a direct call. A store has no routes and knows no transaction
 * but its visitors, so its gateway does for it what needs those. to_store.h is the other
 * direction. */
#ifndef LINERA_KV_TO_GATEWAY_H
#define LINERA_KV_TO_GATEWAY_H

#include "kv/kv_locks.h"
#include "kv/loan.pb-c.h"
#include "kv/lock/owner.h"
#include "kv/request.h"

struct kv;
struct kv_store;
struct lessee;

/* The store that the gateway has opened. */
struct kv_store *gateway_store(const struct kv *kv);

/* ---- news for the layers above; these do not yield ---- */

/* See kv_on_system_write() and kv_on_hint(). */
void gateway_hear_system_write(struct kv *kv, slice key);
void gateway_hear_hint(struct kv *kv, slice hint);

/* ---- the gateway's transactions ---- */

/* The oldest timestamp at which one reads; HLC_TS_MAX: none. */
hlc_ts gateway_oldest_read(const struct kv *kv);
/* As kv_lowest_commit_fn. */
hlc_ts gateway_lowest_commit(const struct kv *kv);
/* Whether the transaction runs there, and has used another store. */
bool   gateway_runs(const struct kv *kv, uint64_t txn_id);
/* The store drops a lock of `o`, since the lease has ended at `now_us`. It becomes a claim of the
 * transaction. The end of a row lock is empty. Does not yield, and asks nothing of the store. */
void   gateway_take_lock(struct kv *kv, struct lock_owner *o, const struct span_lock *lock,
                         struct lease_id ended, uint64_t now_us);
/* Reclaim their locks in the leases of `node`. CONNECTION_REFUSED: announce them again. */
status MAY_YIELD gateway_follow(struct kv *kv, uint64_t node, const Kv__Announce *m) MUST_CHECK;
/* From now on, read the warning's keys at the leaseholder. Does not yield. */
void             gateway_heed(struct kv *kv, uint64_t loan_id, const Linera__Loan__Warning *m);

/* Serve a read of global storage for another node, under a long loan. False: ask the leaseholder. */
bool MAY_YIELD gateway_global_get(struct kv *kv, const struct kv_read *read, slice key,
                                  struct arena *a, struct engine_value *out);
bool MAY_YIELD gateway_global_scan(struct kv *kv, const struct kv_read *read, struct kv_scan *scan);

/* ---- catalog_lease.h; the recalls give CANCELLED ---- */

/* Wait until no transaction relies on the lease's lock, and none will. */
status MAY_YIELD gateway_recall_lock(struct kv *kv, uint64_t lease_id, slice key) MUST_CHECK;
/* End the watch. Does not yield. */
void             gateway_recall_head(struct kv *kv);
/* Wait until nothing relies on the promise of a lease, except those that `node` has granted from
 * `era` on. No lease of this gateway, in any of its lives, was longer than `lease_us`. */
status MAY_YIELD gateway_recall_former(struct kv *kv, uint64_t node, uint64_t era,
                                       uint64_t lease_us) MUST_CHECK;
/* Read the list of lessees, into `a`. */
status MAY_YIELD gateway_list_lessees(struct kv *kv, struct arena *a, struct lessee **out,
                                      size_t *count) MUST_CHECK;

/* ---- questions to other stores, for a commit at this one ---- */

/* As kv_refresh(), but each store is asked once. */
status MAY_YIELD gateway_prove_reads(struct kv *kv, uint64_t txn_id, const struct kv_span *spans,
                                     size_t count, hlc_ts from, hlc_ts to, bool *changed)
    MUST_CHECK;
/* Send the question. On success *out, in `a`, has an answer for each stamp. */
status MAY_YIELD gateway_confirm(struct kv *kv, uint64_t node, uint64_t txn_id, Kv__Confirm *m,
                                 struct arena *a, const Kv__Confirmed **out) MUST_CHECK;

/* ---- commits whose coordinator is gone ---- */

/* Ask the anchor for its decision. If there is none, the transaction can no longer commit. */
status MAY_YIELD gateway_find_decision(struct kv *kv, uint64_t txn_id, slice anchor,
                                       bool *committed, hlc_ts *ts) MUST_CHECK;
/* Tell the prepared parts the decision: committed at `ts`, or not committed (0). A part is named by
 * its first key, or as the decision names it. */
status MAY_YIELD gateway_resolve(struct kv *kv, uint64_t txn_id, hlc_ts ts, const slice *parts,
                                 size_t count) MUST_CHECK;
/* Find the verdict of the parallel commit that has staged `key`, and have all parts resolved in the
 * background. *ts is the commit timestamp; 0: it has not committed. */
status MAY_YIELD gateway_recover(struct kv *kv, uint64_t txn_id, slice key, hlc_ts *ts) MUST_CHECK;

#endif
