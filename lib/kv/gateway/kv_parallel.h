/* lib/kv/gateway/kv_parallel.h: commits over several ranges in one round of replication
 * (docs/design/06-transactions.md). store/stage.h is what each store does for them.
 *
 * kv_parallel.c the coordinator: one share of the write set for each leaseholder, all at once
 * kv_verdict.c  finding the verdict from the parts, for a coordinator or a store that lacks it
 * kv_finish.c   having the parts resolved and forgotten, for many transactions in one message */
#ifndef LINERA_KV_GATEWAY_KV_PARALLEL_H
#define LINERA_KV_GATEWAY_KV_PARALLEL_H

#include "kv/gateway/gateway.h"

/* The first keys of parts. */
struct part_keys {
    slice *keys;
    size_t count, capacity;
};

static inline void part_keys_add(struct part_keys *k, struct arena *a, slice key)
{
    ARENA_GROW(a, k->keys, k->count, k->capacity);
    k->keys[k->count++] = key;
}

/* ---- kv_commit.c ---- */

/* The `prove` and `confirm` of a commit of this node's transaction at this store. */
struct own_proof {
    struct kv              *kv;
    struct kv_txn          *txn;
    const struct kv_commit *commit;
};
kv_prove_fn   own_proof_of_reads;
kv_confirm_fn own_proof_of_locks;

/* Have a lock at `node`, on which a commit there can rest. *was_there: nothing had to be done. */
status MAY_YIELD commit_visit(struct kv *kv, struct kv_txn *t, uint64_t node, slice key,
                              bool *was_there) MUST_CHECK;
/* The outcome of a commit in one range whose answer was lost: OK, SERIALIZATION, or `unknown`,
 * which is consumed. */
status MAY_YIELD commit_settle(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                               uint64_t since_us, status unknown) MUST_CHECK;
status           commit_was_lost(void) MUST_CHECK;
/* Whether the verdict of a commit that began then may have been dropped. */
bool             commit_is_forgotten(const struct kv *kv, hlc_ts begun);

/* ---- kv_parallel.c ---- */

/* As kv_commit(). *declined: nothing was written, and the parts must be prepared in order. */
status MAY_YIELD commit_in_parallel(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                                    bool *declined) MUST_CHECK;

/* ---- kv_verdict.c ---- */

/* Probe the parts in `known`, and all that they name, which are added to it. *ts is the commit
 * timestamp; 0: the transaction can no longer commit, and `known` may lack parts. */
status MAY_YIELD find_verdict(struct kv *kv, uint64_t txn_id, struct arena *a,
                              struct part_keys *known, hlc_ts *ts) MUST_CHECK;

/* ---- kv_finish.c ---- */

/* Have the parts resolved in the background. The coordinator then has them forgotten, too. */
void finish_later(struct kv *kv, uint64_t txn_id, hlc_ts ts, const struct part_keys *parts,
                  bool is_coordinator);

#endif
