/* lib/kv/gateway/kv_parallel.h: parallel commits, which commit a write set in several ranges in one
 * round of replication, like those of CockroachDB (docs/design/06-transactions.md).
 *
 * 1. The gateway, as *coordinator*, divides the write set by leaseholder. If one remote store gets
 *    all writes, and the transaction has no lock owner there yet, it first sends that store a `Lock`.
 * 2. It sends all stores their writes concurrently, each with the whole read set. The request is a
 *    `Commit` with a `Staging` field, and the response is `Committed` (kv.proto).
 * 3. Each store splits its writes into *parts*, one per range. Once for all its parts, it latches
 *    the keys, fixes one timestamp, confirms the locks, except those on other stores' writes, and
 *    validates the reads. It may call other nodes while it holds the latches. It then *stages* each
 *    part: it replicates a record with the writes (store/durable/stage.h).
 * 4. The transaction has committed as soon as all parts are staged, at the highest of their
 *    timestamps. No separate decision record is written. The coordinator sends the decision in the
 *    one-way RPC_KV_END, and returns. That message also releases the locks, unless `keep_locks` is
 *    set, as it is for a transaction with a hook, such as DDL.
 * 5. The decision opens the latches, which then serve readers (store/eval/latch.h). Each part is
 *    *resolved* together with its range's next commit: its versions are written, and a commit
 *    marker replaces its record.
 * 6. A quarter of a second later, a `Finish` request repeats the decision and resolves the
 *    remaining parts. When all parts are resolved, the markers are deleted.
 *
 * Reads need validation only above the read timestamp. The coordinator proposes a timestamp,
 * usually the read timestamp, which needs no validation. If it is higher, the store with the first
 * key validates the reads up to it in the first round. A store that raises the timestamp validates
 * them itself, and so does every store of a later round.
 *
 * The coordinator sends writes again in another round if their lease has moved, or if their store
 * answers `unconfirmed`. In the second case it first queries the stores that hold the locks. After
 * five `unconfirmed` rounds the commit fails.
 *
 * A store that stages the whole write set decides by itself. A remote one tries a one-phase commit
 * first.
 *
 * The parallel commit declines, and kv_commit.c commits in one or two phases, if:
 * - the write set is a single key, or has system keys or a range clear;
 * - it exceeds PARALLEL_COMMIT_SIZE_MAX (512 KiB), or `hides_keys` is set (request.h);
 * - a part conflicts with an undecided latch, and other stores have parts, or it needs a `Lock`
 *   when some are already staged. The coordinator then aborts the staged parts.
 *
 * Two-phase commit prepares its parts one after the other, so it costs one Raft round per range.
 *
 * If a response is lost or the coordinator fails, any node can find the decision by probing the
 * parts, because each record names other parts. If a probe finds no part, it writes a record that
 * stops the part from being staged later. The transaction has then aborted.
 *
 * - kv_parallel.c: the coordinator
 * - kv_decision.c: finds the decision by probing
 * - kv_finish.c: resolves parts and deletes markers, for many transactions per message */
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

/* The argument of the `validate` and `confirm` callbacks, for a local transaction that commits at
 * the local store. */
struct own_validation {
    struct kv                 *kv;
    struct kv_txn             *txn;
    const struct kv_commit    *commit;
    const struct latched_keys *latched; /* claims.h; may be NULL */
};
kv_validate_fn validate_own_reads;
kv_confirm_fn  confirm_own_locks;

bool             has_remote_owner(const struct kv_txn *t, uint64_t node);
/* Ensure that the transaction has a remote lock owner at `node`, which a commit there requires.
 * *was_there: it already had one. */
status MAY_YIELD commit_ensure_owner(struct kv *kv, struct kv_txn *t, uint64_t node, slice key,
                                     bool *was_there) MUST_CHECK;
/* Find the outcome of a single-range commit whose response was lost. Returns OK, SERIALIZATION, or
 * `unknown`, which is consumed. */
status MAY_YIELD commit_settle(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                               uint64_t since_us, status unknown) MUST_CHECK;
/* The error for an attempt that has not committed and never will, because a response was lost. */
status           commit_was_lost(void) MUST_CHECK;
uint64_t         commit_id_of(const struct kv_txn *t);
/* Whether the decision of a commit that began at that time may have been deleted. */
bool             commit_is_forgotten(const struct kv *kv, hlc_ts begun);

/* ---- kv_parallel.c ---- */

/* As kv_commit(). *declined: nothing has committed, and the caller must use one-phase or two-phase
 * commit. */
status MAY_YIELD commit_in_parallel(struct kv *kv, struct kv_txn *t, struct kv_commit *c,
                                    bool *declined) MUST_CHECK;

/* ---- kv_decision.c ---- */

/* Probe the parts in `known` and all parts that they name, which are added to it. *ts is the commit
 * timestamp. 0: the transaction can no longer commit, and `known` may be incomplete. */
status MAY_YIELD find_parallel_decision(struct kv *kv, uint64_t txn_id, struct arena *a,
                                        struct part_keys *known, hlc_ts *ts) MUST_CHECK;

/* ---- kv_finish.c ---- */

enum finish_role {
    FINISH_ANNOUNCED,   /* the coordinator has sent the decision to all stores */
    FINISH_UNANNOUNCED, /* the coordinator could not, so readers may be waiting for it */
    FINISH_RECOVERED,   /* another node has found the decision */
};

/* Resolve the parts in the background. The coordinator then also deletes their commit markers. */
void finish_later(struct kv *kv, uint64_t txn_id, hlc_ts ts, const struct part_keys *parts,
                  enum finish_role role);

#endif
