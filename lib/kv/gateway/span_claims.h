/* lib/kv/gateway/span_claims.h: locks on spans outlive their lease as row locks do (kv_locks.h). A claim on
 * a span is cut where the leases that it follows end. */
#ifndef LINERA_KV_GATEWAY_SPAN_CLAIMS_H
#define LINERA_KV_GATEWAY_SPAN_CLAIMS_H

#include "kv/kv_locks.h"
#include "kv/lock/lock_span.h"

/* ---- kv_claim.c ---- */

/* The key of a claim in the share, borrowed until the caller yields. */
slice claims_key_of(const struct claims *c, const struct share *s);

/* The store of `stamp` has these spans for the transaction. Replace the claims with that stamp in
 * each span by one, from the first of them to the last. Does nothing while claims are presented.
 * `keeps_spans` is false only for a planted bug. */
void claims_condense(struct kv *kv, struct claims *c, const struct stamp *stamp,
                     const struct span_lock *spans, size_t count, bool keeps_spans);

/* ---- bulk_locks.c ---- */

/* own_lease_note() for the leases of the spans that `t` has in this store's table. False: one of
 * them is not held at the moment. */
bool own_span_leases_note(struct kv *kv, struct kv_txn *t);

#endif
