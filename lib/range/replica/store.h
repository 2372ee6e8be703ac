/* lib/range/replica/store.h: the replicas of one store, as in CockroachDB's multi-Raft Store. The
 * store drives one Raft group per range over a shared log, applies committed entries, holds leases,
 * and sends and installs snapshots. It implements replicator.h, and provides splits, merges,
 * replica changes and lease transfers.
 *
 * docs/design/05-replication.md has the rules. All calls must be made on the store thread. */
#ifndef LINERA_RANGE_REPLICA_STORE_H
#define LINERA_RANGE_REPLICA_STORE_H

#include "base/arena.h"
#include "base/metrics.h"
#include "hlc/hlc.h"
#include "range/descriptor.h"
#include "range/replicator.h"
#include "raft/raft.h"
#include "rpc/rpc.h"

struct arrival;
struct raft_entry;
struct store;

/* Zero values select the defaults. */
struct store_options {
    struct hlc    *clock;  /* these three are borrowed */
    struct engine *engine; /* must be on disk */
    struct rpc    *rpc;
    uint64_t       node_id;
    uint64_t       heartbeat_us;  /* 30,000 */
    uint64_t       support_us;    /* 200,000 */
    uint64_t       tick_us;       /* of Raft groups that need ticks; 10,000 */
    uint64_t       snapshot_rate; /* bytes/s of snapshots at least: snapshot_pace.h (16 MiB) */
    size_t         part_size;     /* larger batches take several entries of the log (256 KiB) */
    uint64_t       log_size_max;  /* kept for a follower that is behind (64 MiB) */
    uint32_t       bugs;          /* enum raft_bug, store_bug; only with LINERA_DEBUG */
    /* Lists the other nodes and returns their number: a replica that cannot find its group asks
     * them. If NULL, it asks only the members that it knows. */
    size_t (*nodes)(void *ctx, uint64_t *nodes, size_t max);
    void *nodes_ctx;
    /* For simulations: receives what is about to enter the engine (intake.h). May be NULL. */
    void (*on_apply)(void *ctx, const struct arrival *a);
    void *on_apply_ctx;
};

enum store_bug {
    STORE_BUG_NO_SYNC = 1 << 16,     /* acknowledges what is not synced */
    STORE_BUG_STALE_LEASE = 1 << 17, /* serves under an expired lease */
    /* Each of these omits one step of a merge. */
    STORE_BUG_MERGE_NO_FREEZE = 1 << 18,      /* the right range continues to serve */
    STORE_BUG_MERGE_NO_WAIT = 1 << 19,        /* does not wait until all replicas are frozen */
    STORE_BUG_MERGE_NO_CATCH_UP = 1 << 20,    /* subsumes a replica with unapplied entries */
    STORE_BUG_MERGE_EARLY_UNFREEZE = 1 << 21, /* unfreezes while the merge may still commit */
    STORE_BUG_MERGE_NO_UNFREEZE = 1 << 22,    /* an abandoned merge is not cleaned up */
    STORE_BUG_MERGE_EARLY_REMOVAL = 1 << 23,  /* removes a replica that is yet to be subsumed */
    STORE_BUG_MERGE_EARLY_LOG = 1 << 24,      /* removes the right log before a flush */
    STORE_BUG_MERGE_SAME_TERM = 1 << 25,      /* one term serves a key twice, with a gap */
    STORE_BUG_FILE_NO_BOUNDS = 1 << 27,       /* ingests a file that a split has divided */
};

/* Open the store: replay the log for every replica, and join their groups. `is_first` is for the
 * first node of a cluster: it creates range 1, with all keys and a single replica here, unless that
 * exists. On success the caller owns *out. */
status MAY_YIELD store_open(struct env *env, const struct store_options *options, bool is_first,
                            struct store **out) MUST_CHECK;
/* Stop the store. With `transfer_leases` it first tries, for up to a second, to transfer its leases
 * to other nodes. Accepts NULL. */
void MAY_YIELD   store_close(struct store *s, bool transfer_leases);

/* The store's implementation of replicator.h; valid as long as the store. */
struct replicator *store_replicator(struct store *s);

/* Elections that its replicas have won without a transfer or a split. */
uint64_t store_elections(const struct store *s);

/* ---- ranges ---- */

/* This store's view of one range. Slices are borrowed until the caller yields. */
struct range_info {
    const struct range_desc *desc;
    struct raft_status       raft;
    uint64_t                 commit_term, last_term; /* of the entries raft.commit and raft.last */
    bool                     leaseholder;
    bool                     is_changing; /* an operation on this store is changing it */
    uint64_t                 leader_node; /* 0: not known */
    uint64_t                 writes, reads_per_s, writes_per_s;
};

/* Look up a range by id, or by a key in it. False: there is no replica here. */
bool store_range(struct store *s, uint64_t range_id, struct range_info *out);
bool store_range_of(struct store *s, slice key, struct range_info *out);
/* Find the first span here that ends after `key`, and its range. False: there is none. */
bool store_span_from(struct store *s, slice key, struct kv_span *span, struct range_info *out);
/* Iterate over the ranges in the order of their first keys; start with an empty buf. False at the
 * end. */
bool store_next_range(struct store *s, struct buf *position, struct range_info *out);
/* Call `fn`, which must not yield, for each replica that leads. Much cheaper than the above. */
typedef void store_leader_fn(void *ctx, const struct range_desc *d, uint64_t term, bool has_lease);
void         store_each_leader(struct store *s, store_leader_fn *fn, void *ctx);
size_t       store_range_count(const struct store *s);
/* The number of ranges whose lease this store holds. */
size_t       store_lease_count(const struct store *s);
/* Estimate the bytes that the keys of [start, end) take here; 0 if unknown. */
uint64_t MAY_YIELD store_span_size(struct store *s, slice start, slice end);
/* The same for all spans of a range. `d` must outlive the call, so it is a copy. */
uint64_t MAY_YIELD store_range_size(struct store *s, const struct range_desc *d);
/* What the leaseholder knows of the others; see raft_peers(). */
size_t store_range_peers(struct store *s, uint64_t range_id, struct raft_peer *out, size_t max);

/* Called when this store gains or loses a range's lease. While it holds the lease, also when the
 * descriptor changes, and after about 256 KiB of writes. Must not yield or call the store. */
typedef void store_range_fn(void *ctx, uint64_t range_id);
/* There is one listener; NULL removes it. */
void         store_on_range_change(struct store *s, store_range_fn *fn, void *ctx);

/* The following changes must be called on the leaseholder's store; elsewhere they fail with
 * WRONG_STATE and a hint to the leader. They return when the change is applied here. Errors as
 * replicator_propose().
 *
 * Separate the range's keys in `spans`, which are sorted and disjoint, from its other keys. The side
 * without the first key becomes the range `new_id`, with replicas on the same stores. Errors:
 * - INVALID_PARAMETER_VALUE: one side would be empty.
 * - LIMIT_EXCEEDED: one side would have too many spans.
 * - WRONG_STATE: it would have several, and the cluster version is below 6. */
status MAY_YIELD store_split_spans(struct store *s, uint64_t range_id, const struct kv_span *spans,
                                   size_t count, uint64_t new_id) MUST_CHECK;
/* The same for all keys from `key` on, which must be a key of the range. */
status MAY_YIELD store_split(struct store *s, uint64_t range_id, slice key, uint64_t new_id)
    MUST_CHECK;

/* Merge range `right_id` into `left_id`, which has the lower first key (docs/design/05-replication.md). Both
 * must have their voters and non-voters on the same nodes, no other replicas, and their leases on
 * this store. The right range serves nothing for two rounds of replication; locks and prepared
 * records stay valid. The merged range has a higher generation than both. Errors:
 * - WRONG_STATE: a lease is elsewhere, or the nodes differ.
 * - INVALID_PARAMETER_VALUE: the ranges are in the wrong order.
 * - LIMIT_EXCEEDED, WRONG_STATE: as for a split.
 * - OBJECT_IN_USE: one of them is being changed.
 * - TIMED_OUT: a replica is down or behind.
 *
 * After any error the right range resumes serving automatically, unless the merge has committed
 * after all (OUTCOME_UNKNOWN). */
status MAY_YIELD store_merge(struct store *s, uint64_t left_id, uint64_t right_id) MUST_CHECK;

/* Add replicas on `add` nodes and remove those on `remove` nodes: adds learners, sends snapshots,
 * waits until they have caught up, then changes all voters in one joint step (Raft §6). A non-voter
 * among `add` begins to vote. */
struct replica_change {
    const uint64_t *add, *remove;
    size_t          add_count, remove_count;
    bool            adds_non_voters;
};
status MAY_YIELD store_change_replicas(struct store *s, uint64_t range_id,
                                       const struct replica_change *change) MUST_CHECK;

/* Transfer the lease to the replica on `node_id`. Returns when that one leads, or fails with
 * TIMED_OUT. */
status MAY_YIELD store_transfer_lease(struct store *s, uint64_t range_id, uint64_t node_id)
    MUST_CHECK;

/* Called before an operation that may move a lease, while the lease is still valid (`begins`), and
 * again when the operation has succeeded or failed. The operations are a transfer, a split, a merge
 * (for both ranges), and the removal of this store's replica. */
typedef void MAY_YIELD store_lease_move_fn(void *ctx, uint64_t range_id, bool begins);
/* There is one listener; NULL removes it. Waits for the operations that the previous listener was
 * notified of. */
void MAY_YIELD         store_on_lease_move(struct store *s, store_lease_move_fn *fn, void *ctx);

/* Loss-of-quorum recovery: declare the nodes and their replicas lost. If the remaining voters of
 * the range are not a majority, all of them together are a quorum. There is no election in `term`
 * or an earlier one. Only for the replica that lib/cluster/quorum_recovery.h has chosen. Does
 * nothing yet if a merge depends on the next range. */
void MAY_YIELD store_declare_lost(struct store *s, uint64_t range_id, const uint64_t *nodes,
                                  size_t count, uint64_t term);

/* After store_declare_lost() with nodes that are alive, whose replicas the allocator would keep: a
 * leader removes all declared replicas before it takes a lease. */
void     store_drop_lost(struct store *s, uint64_t range_id);
/* Replicas of the range with lower ids than this were removed from this store. */
uint64_t store_spent_ids(const struct store *s, uint64_t range_id);

/* Keys of a lagging replica that belong to newer ranges, because it has missed their splits. */
struct ceded_keys {
    struct span_list keys; /* without the replica's first key */
    /* Before cluster version 6 a range has one span. So only the first span of `keys` is ceded, and
     * the keys beyond it become a new range. */
    uint64_t         first_id; /* of the range that has the first of the keys */
    uint64_t         rest_id;  /* for that new range */
};

/* Call it before store_declare_lost(), and again until the replica has shrunk. The replica takes no
 * lease meanwhile. Once it leads, it deletes those keys. */
void MAY_YIELD store_cede_keys(struct store *s, uint64_t range_id, const struct ceded_keys *keys);

/* ---- store liveness ---- */

/* Whether the store has stopped serving, because it could not write or apply entries. */
bool     store_has_failed(const struct store *s);
/* Transfer all leases as soon as other stores can take them, because this store's data is
 * damaged. */
void     store_abdicate(struct store *s);
/* Whether the store of that node answers heartbeats. */
bool     store_supports(struct store *s, uint64_t node_id);
/* Microseconds since it last answered; 0: it answers. UINT64_MAX: it never has. */
uint64_t store_silence_us(struct store *s, uint64_t node_id);

/* Send each snapshot at this fixed rate. */
void store_set_snapshot_rate(struct store *s, uint64_t bytes_per_s);

/* The metrics stay registered until store_close(). */
void store_register_metrics(struct store *s, struct metrics *m, const char *labels);

/* Counters since the store was opened, so that tests can check that something happened. */
struct store_stats {
    uint64_t elections, proposals, applied, snapshots_sent, snapshots_installed, splits, merges,
        unfreezes, covered, conf_changes, leases;
};
void store_stats(const struct store *s, struct store_stats *out);

/* Work in progress. All zero in an idle store. */
struct store_work {
    uint64_t proposals;   /* fibers that wait for their entry */
    uint64_t uncommitted; /* bytes that leaders here have proposed */
    uint64_t inflight;    /* bytes in flight to followers */
    uint64_t reserved;    /* bytes of log space reserved for proposals */
    uint64_t snapshots;   /* being sent or received */
    uint64_t background;  /* temporary background fibers */
};
void store_work(const struct store *s, struct store_work *out);

/* Assert the invariants of all replicas and their logs. For tests and simulation, on an idle
 * store. */
void store_check(const struct store *s);

/* Whether a Raft entry of this type has a whole engine batch, unlike a split or a part of a large
 * command. */
bool   entry_has_batch(uint8_t type);
/* Append the batch of such an entry to `out`. CORRUPT: `out` is unchanged. */
status store_entry_read(const struct raft_entry *e, uint64_t *txn_id, struct engine_batch *out)
    MUST_CHECK;

#endif
