/* lib/range/store_internal.h: what the files of the store share.
 *
 *     propose, message, tick      ->  the replica is dirty
 *     store_turn()                    asks each dirty replica's raft_ready():
 *         messages                ->  one RPC per node and turn
 *         entries, hard states    ->  the writer: one write with one sync for all ranges
 *         committed entries       ->  the applier, in order for each range
 *
 * Four fibers serve all ranges: `turn` handles what was proposed and lets other fibers propose
 * first, `writer` writes the log, `applier` applies entries, and `ticker` ticks the replicas that
 * need it. Messages from other stores are handled in the fiber that receives them.
 *
 * Invariants, checked by replica_check() after each turn in tests and in simulation:
 *  1. Replicas of one store do not overlap; by_start has all that have a descriptor, in order.
 *  2. A halted replica (replica_state.h) takes no messages, proposals or ticks.
 *  3. A replica without a descriptor has no state, only a vote: it was asked for the vote before a
 *     split or a snapshot created its range here. A group whose first leader dies early needs these
 *     votes.
 *  4. While the evaluator knows of a lease, no other replica has served since it began. */
#ifndef LINERA_RANGE_STORE_INTERNAL_H
#define LINERA_RANGE_STORE_INTERNAL_H

#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/log.h"
#include "base/planted.h"
#include "range/intake.h"
#include "range/closer.h"
#include "range/liveness.h"
#include "range/raft.pb-c.h"
#include "range/replica_state.h"
#include "range/store.h"
#include "rpc/distance.h"
#include "storage/raft_log.h"

enum store_entry_type {
    ENTRY_COMMAND = RAFT_ENTRY_DRIVER, /* transaction id, batch */
    ENTRY_SPLIT,                       /* descriptors of the left and the right part */
    ENTRY_PART,                        /* these two: parts.c */
    ENTRY_WHOLE,
    ENTRY_MERGE, /* absorb.c */
};

/* MESSAGE_BYTES limits the entries of one message, and roughly the messages of one frame;
 * INFLIGHT_BYTES limits what is in flight to one follower. So neither end is busy with them for
 * long. */
enum { MESSAGE_BYTES = 256 << 10, INFLIGHT_BYTES = 2 << 20 };

/* The log of every range begins with an entry that all its first replicas have. So a replica with
 * an empty log is not mistaken for one of them, and gets a snapshot. */
enum { LOG_START_INDEX = 1, LOG_START_TERM = 1 };

/* closer.h */
struct promise {
    uint64_t generation; /* of the descriptor; 0: there is no promise */
    uint64_t index;
    hlc_ts   ts; /* 0: it follows the time of its store */
};

struct replica_closed {
    hlc_ts         ts;         /* the highest that it has taken from promises */
    struct promise awaited;    /* a replaced one whose index it had not applied */
    uint64_t       asks_at_us; /* closer_want() does nothing before */
    /* At the leaseholder. */
    struct promise told;
    uint64_t       nodes[REPLICAS_MAX]; /* that were told */
    size_t         node_count;
    hlc_ts         limit; /* for the next round */
    uint64_t       wanted_until_us;
    struct list    link; /* of those that the next round reviews; else empty */
};

struct replica {
    struct store      *s;
    struct raft       *raft; /* NULL while the store opens */
    struct raft_driver driver;
    struct range_desc *desc; /* NULL: there is no state yet */
    uint64_t           range_id, id;
    enum replica_state state; /* only replica_move() assigns it */
    enum range_change  change;
    bool               is_alone;                 /* the group has no other member */
    bool               is_stuck;                 /* most of its replicas' disks are full */
    bool               is_leaving;               /* a fiber leaves the joint configuration */
    struct list        dirty, ticking, applying; /* in the store's lists; else empty */

    /* As it was after the last turn. */
    enum raft_role      role;
    uint64_t            term, leader;
    struct replica_desc removed[REPLICAS_MAX]; /* by the last configuration, not told yet */
    size_t              removed_count;
    uint64_t            lost[REPLICAS_MAX]; /* nodes of the descriptor that were given up */
    size_t              lost_count;
    uint64_t            stranger_id, stranger_node; /* the last sender that is no member */

    /* The lease. */
    enum lease_state lease;
    uint64_t         lease_term;     /* of LEASE_OWN */
    uint64_t         lease_until_us; /* at least; 0: ask Raft */
    uint64_t         lease_serial;   /* of the store when that was asked */
    uint64_t         version;        /* of the served bounds: changes with them */
    struct buf      *split_at; /* only keys below are served: a split or a seal is under way */
    unsigned         wholes;   /* commands under way in parts; a split or a seal waits for them */
    /* Moments, counted by store.versions. */
    uint64_t         held_from;  /* this store has held all its keys since */
    uint64_t         split_from; /* the first split under this lease; 0: none */

    /* Applying. */
    uint64_t    applied, apply_end;
    struct list waiters;      /* struct proposal, by index */
    uint64_t    remembers_us; /* outcomes since then are known, unless is_alone */
    uint64_t    abandoned;    /* the last entry whose proposer gave up waiting; 0: none */
    bool        may_keep_parts;
    uint64_t    split_index;  /* of the split that made its end, if applied here since the start */
    uint64_t    bounds_index; /* of the last split or merge that was applied here since the start */

    /* The log. */
    unsigned writes_pending;
    unsigned far_snapshots;    /* of the following: accepted, and continued after an interruption */
    unsigned snapshots;        /* on their way to others */
    uint64_t compacted;        /* the log up to this index is not needed */
    uint64_t log_bytes;        /* of the entries that are still needed, roughly; ... */
    uint64_t mark, mark_bytes; /* ... mark_bytes of them are up to index `mark` */
    uint64_t cut_at_index, cut_at_bytes;

    struct replica_closed closed;

    /* Load. */
    uint64_t writes, reads;
    uint64_t rate_from_us, rate_reads, rate_writes, reads_per_s, writes_per_s;
};

/* A fiber that waits for its entry; on its stack. */
struct proposal {
    struct list     link;
    uint64_t        index, term, txn_id;
    bool            is_done;
    status          st;
    struct env_cond done;
    uint64_t        from_us;
    uint64_t        deadline_us; /* set when leadership or room on the disk is lost; else 0 */
};

/* The replicas whose entries and hard states are in one write. */
struct write_item {
    uint64_t range_id, replica_id, write_id;
};

struct log_write {
    struct raft_batch  batch;
    struct write_item *items;
    size_t             count, capacity;
    bool               sync;
};

/*  kind       field                name                            help */
#define STORE_METRICS(X)                                                                           \
    X(GAUGE, ranges, "raft_ranges", "Replicas on this store.")                                     \
    X(GAUGE, held, "raft_leases", "Leases that this store holds.")                                 \
    X(COUNTER, elections, "raft_elections_total", "Elections won by replicas of this store.")      \
    X(COUNTER, leases, "raft_leases_total", "Leases begun.")                                       \
    X(COUNTER, proposals, "raft_proposals_total", "Entries proposed here.")                        \
    X(COUNTER, applied, "raft_applied_total", "Commands applied.")                                 \
    X(HISTOGRAM, commit_us, "raft_commit_us",                                                      \
      "Time from a proposal until it is applied here, microseconds.")                              \
    X(COUNTER, turns, "raft_turns_total", "Times that messages and writes were gathered.")         \
    X(COUNTER, messages, "raft_messages_total", "Messages between replicas, sent.")                \
    X(COUNTER, log_writes, "raft_log_writes_total", "Writes to the log for all ranges together.")  \
    X(COUNTER, snapshots_sent, "raft_snapshots_sent_total", "Snapshots sent and installed.")       \
    X(COUNTER, snapshots_installed, "raft_snapshots_installed_total", "Snapshots installed here.") \
    X(COUNTER, snapshot_bytes, "raft_snapshot_bytes_total", "Bytes of snapshots sent.")            \
    X(COUNTER, splits, "raft_splits_total", "Splits applied.")                                     \
    X(COUNTER, merges, "raft_merges_total", "Merges applied.")                                     \
    X(COUNTER, unseals, "raft_merges_abandoned_total", "Merges that were begun and abandoned.")    \
    X(COUNTER, covered, "raft_replicas_covered_total", "Replicas removed by merged snapshots.")    \
    X(COUNTER, conf_changes, "raft_conf_changes_total", "Changes of replicas applied.")            \
    X(COUNTER, removed, "raft_replicas_removed_total", "Replicas removed from this store.")

struct store_metrics {
    STORE_METRICS(METRIC_FIELD)
};

struct clear_ring;
struct outbox;
struct outcomes;
struct snapshots;

struct store {
    struct replicator    base;
    struct env          *env;
    struct heap         *heap;
    struct store_options o;
    struct raft_log     *log;
    struct liveness     *live;
    bool                 is_open; /* the log is replayed */
    bool                 is_closing;
    bool                 is_stopped;  /* the engine has */
    bool                 abdicates;   /* store_abdicate() */
    bool                 is_full;     /* the log waits for room on the disk */
    bool                 has_no_room; /* the log takes only what frees space */

    struct umap      replicas; /* range id -> struct replica */
    struct umap      spent;    /* range id -> lowest replica id that was not removed from here */
    struct replica **by_start;
    size_t           replica_count, replica_capacity;
    size_t           found;         /* where the last key was */
    uint64_t         splitting_off; /* a range that is being made; messages for it are too early */
    uint64_t         versions;
    uint64_t         elections;    /* store_elections() */
    uint64_t         lease_serial; /* raised when all leases must be checked again */

    struct list     dirty, ticking, applying;
    struct replica *applying_now;
    struct env_cond turn_wake, write_wake, apply_wake, tick_wake;
    struct env_cond changed; /* a role, a leader, a descriptor */
    struct env_cond idle;    /* a replica is idle or gone, or a background fiber has ended */
    struct fiber   *turn, *writer, *applier, *ticker, *sweeper, *room;
    unsigned        background; /* running background fibers */

    struct log_write  writes[2]; /* the next one, and the one under way */
    unsigned          write_next;
    uint64_t          write_from_us; /* when the current write began; 0: none is under way */
    struct outbox    *outbox;
    struct umap       direct_until_s; /* node id -> until which second it gets nothing by a relay */
    struct snapshots *snapshots;
    struct buf        scratch;
    uint64_t          promised; /* bytes of the log, to proposals that are under way */

    struct clear_ring *applied_clears, *told_clears; /* early_clear.c; may be NULL */

    struct list pins; /* of comparisons: store_digest.c */
    size_t      pin_count;

    store_hand_over_fn *on_hand_over;
    void               *on_hand_over_ctx;
    unsigned            hand_overs; /* under way, of which on_hand_over was told */

    struct outcomes                *outcomes;
    const struct replicator_events *events;
    struct store_metrics            metrics;
    struct metrics                 *registry; /* that shows them */
};

static inline bool store_has_bug(const struct store *s, enum store_bug bug)
{
    return PLANTED((s->o.bugs & bug) != 0);
}

/* Whether the replica takes no messages, proposals or ticks. */
static inline bool replica_is_halted(const struct replica *r)
{
    return (REPLICA_HALTED & (1U << r->state)) != 0;
}

/* The deadline for what takes `us` in one region, and waits for so many round trips. */
static inline uint64_t store_deadline(const struct store *s, uint64_t us, unsigned round_trips)
{
    return env_deadline(s->env, us + round_trips * rpc_farthest_us(s->o.rpc));
}

static inline bool store_is_ending(const struct store *s)
{
    return s->is_closing || s->is_stopped;
}

static inline status MAY_YIELD store_admit(const struct store *s, struct arrival a)
{
    return intake_admit(&(struct intake){s->o.engine, s->events, s->o.on_apply, s->o.on_apply_ctx},
                        &a);
}

/* ---- store.c */

struct replica *store_replica(const struct store *s, uint64_t range_id);
/* The replica of the range with that key; NULL: none is here. */
struct replica *store_replica_at(struct store *s, slice key);
/* The replica whose range ends at that key; NULL: none is here. */
struct replica *store_replica_before(const struct store *s, slice key);
/* The first replica whose range has a key in common with [start, end), `except` left out. */
struct replica *store_replica_in(const struct store *s, slice start, slice end,
                                 const struct replica *except);
/* Add the replica to by_start, in the order of its descriptor's start; and remove it. */
void            store_index_add(struct store *s, struct replica *r);
void            store_index_remove(struct store *s, struct replica *r);
/* Run fn in a fiber that store_close() waits for; it ends with store_background_ended(). */
status          store_spawn(struct store *s, const char *name, env_fn *fn, void *arg) MUST_CHECK;
void            store_background_ended(struct store *s);
/* ADMIN_SHUTDOWN: the store closes, or has failed. */
status          store_check_running(const struct store *s) MUST_CHECK;
/* The log or the engine has failed: stop serving. Takes `reason`. */
void            store_fail(struct store *s, status reason);

/* ---- replica.c: the life of a replica, and its turns */

/* Make a replica that has not joined its group yet. `desc` may be NULL, and is copied. */
struct replica *replica_new(struct store *s, uint64_t range_id, uint64_t id,
                            const struct range_desc *desc);
void            replica_free(struct replica *r);
/* Join the group with the state that log and engine have. */
status          replica_join(struct replica *r) MUST_CHECK;
/* Replace the descriptor. */
void            replica_set_desc(struct replica *r, const struct range_desc *desc);
/* The node of another replica; RPC_NODE_UNKNOWN: not known. */
uint64_t        replica_node_of(const struct replica *r, uint64_t id);
/* Whether the node was given up (store_do_without()). */
bool            replica_does_without(const struct replica *r, uint64_t node_id);
/* Include the replica in the next turn: raft_ready() may have something for it. */
void            replica_mark(struct replica *r);
/* Handle raft_ready() of all marked replicas. Never yields. */
void            store_turn(struct store *s);
/* Start a turn soon, after the fibers that are ready now. */
void            store_want_turn(struct store *s);
env_fn          store_turner, store_ticker;

/* ---- replica_state.c */

/* Make a move that the table allows; halting ends the replica's work. Never yields. */
void                      replica_move(struct replica *r, enum replica_state to);
/* Move to a halted state, and wait until the applier and the writer have left the replica. */
void MAY_YIELD            replica_halt(struct replica *r, enum replica_state to);
/* Move from OPENING or PAUSED to the state that the descriptor calls for. */
void                      replica_resume(struct replica *r);
/* The replica of the range, once no other fiber has it halted, or the store ends; NULL: none. */
struct replica *MAY_YIELD store_await_replica(struct store *s, uint64_t range_id);

/* ---- store_check.c */

/* Assert the invariants above for the replica. */
void replica_check(const struct replica *r);

/* ---- store_log.c: the writer */

void             store_add_write(struct replica *r, const struct raft_ready *ready);
env_fn           store_writer;
/* Entries that are committed or promised must be written, so these two wait while the disk is full.
 * Meanwhile this store asks for no support, and its leases move to other stores. */
status MAY_YIELD store_write_log(struct store *s, const struct raft_batch *b, bool sync) MUST_CHECK;
status MAY_YIELD store_checkpoint(struct store *s) MUST_CHECK;
/* For such loops: if `st` is DISK_FULL, clears it, waits a moment and returns true. */
bool MAY_YIELD   store_awaits_room(struct store *s, status *st) MUST_CHECK;

/* ---- room.c: room on the disks of a range's replicas */

/* Whether the encoded batch may use what a full disk's log keeps: it frees space, or is a small
 * change to the catalogue. */
bool   store_takes_no_space(slice encoded);
/* Keeps s->has_no_room up to date, and tells full stores of clears. */
env_fn store_room_watcher;
/* DISK_FULL: too few replicas have room for the encoded batch. */
status replica_check_room(const struct replica *r, slice batch) MUST_CHECK;
/* The DISK_FULL error of replica_check_room(). */
status replica_is_full(const struct replica *r) MUST_CHECK;
/* To be called when another node's disk, or the descriptor, may have changed. */
void   replica_note_room(struct replica *r);

/* ---- early_clear.c: clears that a full store applies ahead of its log */

/* The replica has applied these operations of the entry at `index`. */
void           early_clears_note(struct replica *r, uint64_t index, slice ops);
/* Send what was noted to all full stores. */
void           early_clears_tell(struct store *s);
/* Keep the message's clears in s->told_clears, and wake the applier. */
void           early_clears_take(struct store *s, const Kv__RaftMessages *m);
/* For the applier, between two replicas. */
void MAY_YIELD early_clears_apply(struct store *s);
/* Accepts NULL. */
void           clear_ring_free(struct clear_ring *ring);

/* ---- store_net.c: messages */

struct outbox *outbox_new(struct store *s);
void           outbox_free(struct outbox *o);
/* The messages of one raft_ready(). */
void           outbox_add(struct replica *r, const struct raft_message *messages, size_t count);
void           outbox_flush(struct store *s);
void           store_serve_messages(struct store *s);
/* Tell the first leader of a new range that this replica has the first entry. */
void           store_report(const struct replica *r, const struct replica_desc *leader);
/* Tell a follower that its leader no longer leads, because that replica is not here. */
void           store_resign(struct store *s, uint64_t node_id, uint64_t range_id, uint64_t leader,
                            uint64_t follower, uint64_t term);

/* ---- relay.c: entries for a far region */

/* The node through which an APPEND goes to that node; mostly that node itself. */
uint64_t relay_for(const struct replica *r, uint64_t node_id);
/* Send what the message has for other nodes. */
void     relay_pass_on(struct store *s, uint64_t from_node, const Kv__RaftMessage *m);
void     relay_take_refusals(struct store *s, const Kv__RaftMessages *m);

/* ---- apply.c: committed entries */

void             replica_want_apply(struct replica *r);
env_fn           store_applier;
/* Apply `b` as the entry at `index`, unless `st` is an error, and free the batch. */
status MAY_YIELD replica_apply_batch(struct replica *r, uint64_t index, struct engine_batch *b,
                                     status st) MUST_CHECK;
/* Apply one entry to a replica that is OPENING or ABSORBED. r->applied tells whether it was. */
status MAY_YIELD replica_apply_entry(struct replica *r, const struct raft_entry *e) MUST_CHECK;

/* ---- lease.c: leases, proposals, and the replicator */

extern const struct replicator_ops store_replicator_ops;
/* After a turn: tell the evaluator about leases that have begun or ended. */
void                               lease_update(struct replica *r, const struct raft_status *st);
/* Whether the replica may serve now. */
bool                               lease_holds(struct replica *r);
void                               lease_end(struct replica *r);
/* A merge, before the bounds change: take the lease from `right`, and end it unless it continues
 * as that of `left`. Returns since when its keys are held; 0: they are not. */
uint64_t                           lease_give_up(struct replica *right, const struct replica *left);
/* A merge, afterwards: the lease, if there is one, also covers the keys from `start` on. */
void                               lease_extend(struct replica *r, slice start, uint64_t held_from);
/* The served bounds have changed. */
void                               lease_change_bounds(struct replica *r);
/* Before a planned end of the range's lease: wait, for a limited time, until the locks would follow. */
status MAY_YIELD                   lease_await_known(struct store *s, uint64_t range_id) MUST_CHECK;
/* The entry is applied: wake its proposer. Returns whether there was one on this store. */
bool             proposals_applied(struct replica *r, uint64_t index, uint64_t term);
/* This replica no longer leads: from now on its proposers wait for another leader's verdict, for a
 * limited time. */
void             proposals_orphan(struct replica *r);
/* Whether a proposer on this store waits for the entry. */
bool             proposals_await(const struct replica *r, uint64_t index, uint64_t term);
/* While this replica leads: give its proposals until `deadline_us` to commit; 0: without limit. */
void             proposals_set_deadline(struct replica *r, uint64_t deadline_us);
/* End all waits for proposals with OUTCOME_UNKNOWN. */
void             proposals_fail(struct replica *r);
status           lease_is_gone(const struct range_lease *lease) MUST_CHECK;
/* Errors as replicator_propose(). The replica may be gone when it returns. */
status MAY_YIELD replica_propose(struct replica *r, uint64_t term, uint8_t type, slice data)
    MUST_CHECK;

/* ---- closer.c: closed timestamps */

struct closer *closer_new(struct store *s);
void           closer_serve(struct closer *c);
/* After all replicas. */
void           closer_free(struct closer *c);
/* A replica is made, or freed. */
void           closer_add(struct replica *r);
void           closer_remove(struct replica *r);
/* Its applied index, its lease or its served bounds may have changed. */
void           closer_note(struct replica *r);
/* Its descriptor is about to be replaced. Nothing is closed for keys that it gains. */
void           closer_leave_desc(struct replica *r, const struct range_desc *next);
/* As `ts` of struct closed_range. */
hlc_ts         closer_known(struct replica *r);

/* ---- parts.c: commands that are too large for one entry */

bool             parts_wanted(const struct store *s, slice batch);
/* As replicator_propose(), for a replica that may propose the batch and is not splitting. */
status MAY_YIELD parts_propose(struct replica *r, const struct range_lease *lease, uint64_t txn_id,
                               slice batch) MUST_CHECK;
/* Append to `out` what an ENTRY_PART changes; false: the entry is damaged and changes nothing. */
bool parts_keep(struct replica *r, const struct raft_entry *e, struct engine_batch *out);
/* Apply an ENTRY_WHOLE. A damaged one (*is_sound false) is skipped, on all replicas alike. While
 * the store closes it may return early; r->applied tells whether the entry is applied. */
status MAY_YIELD parts_apply(struct replica *r, const struct raft_entry *e, bool *is_sound)
    MUST_CHECK;
/* The entry at `index` begins a new term: drop the parts of unfinished commands. */
status MAY_YIELD parts_drop(struct replica *r, uint64_t index) MUST_CHECK;

/* ---- ingest.c: writes that are too large for the log */

bool             store_may_ingest(struct replicator *base);
status MAY_YIELD store_ingest(struct replicator *base, const struct kv_span *spans, size_t count,
                              const struct write_tables *t, hlc_ts ts) MUST_CHECK;

/* ---- store_admin.c: changes */

/* Write the first entry of the range that the split at `index` makes, unless its log has one. Does
 * not sync. */
status MAY_YIELD store_begin_right_log(const struct replica *left, uint64_t index,
                                       uint64_t range_id) MUST_CHECK;
/* Make range 1, with a single replica on this node. */
status MAY_YIELD store_make_first(struct store *s) MUST_CHECK;
void             replica_leave_joint(struct replica *r);
/* Serve only keys below `key`, until replica_end_split() or the end of the lease. */
void             replica_stop_serving(struct replica *r, slice key);
void             replica_end_split(struct replica *r);
/* WRONG_STATE, with a hint to the leader. */
status           store_not_here(struct store *s, uint64_t range_id) MUST_CHECK;
/* The replica, for one change; store_end_change() lets the next one in. */
status           store_begin_change(struct store *s, uint64_t range_id, enum range_change change,
                                    struct replica **out) MUST_CHECK;
void             store_end_change(struct store *s, uint64_t range_id, uint64_t replica_id);
/* True: the listener of store_on_hand_over() was told, and store_end_hand_over() must follow. */
bool MAY_YIELD   store_begin_hand_over(struct store *s, uint64_t range_id);
void MAY_YIELD   store_end_hand_over(struct store *s, uint64_t range_id);

/* ---- absorb.c: applying a merge */

struct merge_entry {
    uint64_t          seal_index;
    struct range_desc right; /* borrows from the entry */
};

/* False: the entry is damaged, or was proposed for another generation. */
bool             merge_take(const struct replica *left, slice data, struct merge_entry *out);
/* Whether this store's right replica shows that the merge was abandoned. Such an entry commits only
 * in a recovery, from the log of a survivor that has missed the entry which replaced it. */
status MAY_YIELD merge_was_abandoned(struct store *s, const struct merge_entry *m, bool *out)
    MUST_CHECK;
/* Whether a recovery of the range would commit a merge while the right range has no leader. Its
 * survivors may then differ in what they know, and would not apply the merge alike. */
bool MAY_YIELD   merge_awaits_right(struct store *s, uint64_t left_id);
/* Apply the entry at `index`. CORRUPT: this store lacks the right replica, or a part of its log. */
status MAY_YIELD replica_absorb(struct replica *left, uint64_t index, const struct merge_entry *m)
    MUST_CHECK;

/* ---- seal.c: right ranges that a merge has left behind */

/* Whether the range is one side of a merge that is not cleaned up, as far as this store knows. */
bool replica_is_merging(struct replica *r);
/* For a sealed replica, with each tick. */
void seal_tick(struct replica *r);
/* Tell the node what this store's descriptors prove about its replica; and take such an answer. */
void seal_answer(struct store *s, uint64_t node_id, const Kv__ReplicaNotice *question);
void seal_take_fate(struct store *s, const Kv__ReplicaNotice *n);

/* ---- retire.c: replicas that are removed */

/* Append the key of a record that belongs to this store, not to a range: a name and a range id. */
void             store_own_key(struct buf *b, const char *name, uint64_t range_id);
/* Replicas of the range with lower ids than this were removed from this store. */
uint64_t         store_spent_ids(const struct store *s, uint64_t range_id);
status MAY_YIELD store_load_spent_ids(struct store *s) MUST_CHECK;
/* For a range that was merged away. */
#define SPENT_ALL ((uint64_t)UINTPTR_MAX)
/* Add to the batch that the replicas with lower ids than `spent` are gone; and, once the batch is
 * applied, note it in memory. */
status store_put_gone(struct store *s, struct engine_batch *b, uint64_t range_id, uint64_t spent)
    MUST_CHECK;
void             store_note_spent(struct store *s, uint64_t range_id, uint64_t spent);
/* Durably do both for a halted replica, and delete its keys from `from` on; NULL: none. */
status MAY_YIELD replica_forget(struct replica *r, const slice *from, uint64_t spent) MUST_CHECK;
/* Remove the replica, in a fiber of its own. Does nothing while it is halted. */
void             replica_retire(struct replica *r);
/* A split or merge that is not in the engine's tables yet exists only in the logs. Flush those,
 * before a log is removed or a range is replaced. */
status MAY_YIELD store_settle_bounds(struct store *s) MUST_CHECK;
/* Move to FORMER: keep the replica until its vote is not needed, then remove it. */
void             replica_await_end(struct replica *r);
/* Add a record of this store's replica id to the batch, because the range's descriptor no longer
 * has it. */
status           store_put_out(struct store *s, struct engine_batch *b, uint64_t range_id,
                               uint64_t replica_id) MUST_CHECK;
status MAY_YIELD store_get_out(struct store *s, uint64_t range_id, uint64_t *replica_id) MUST_CHECK;
/* Ask the other members whether the replica still belongs to the group. */
void             replica_doubt(struct replica *r);
/* Whether replica `id` was a member and is removed, and its vote is not needed. */
bool             replica_has_removed(const struct replica *r, uint64_t id);
void             replica_tell_removed(const struct replica *r, uint64_t node_id, uint64_t id);
void             store_take_notices(struct store *s, uint64_t node_id, const Kv__RaftMessages *m);
/* Wait until this store has no older replica of the range. TIMED_OUT: its removal is still under
 * way. WRONG_STATE: replica `replica_id` was removed, too. */
status MAY_YIELD store_make_way(struct store *s, uint64_t range_id, uint64_t replica_id) MUST_CHECK;
/* Remove the logs of replicas that are gone. */
status MAY_YIELD store_remove_orphans(struct store *s) MUST_CHECK;
env_fn           store_sweeper;

/* ---- snapshot.c */

struct snapshots *snapshots_new(struct store *s);
void              snapshots_free(struct snapshots *n);
void              snapshots_serve(struct store *s);
void MAY_YIELD    snapshots_stop(struct store *s);
/* Finish the installation that a crash interrupted. */
bool              snapshots_is_receiving(const struct store *s);
/* Drop a snapshot whose sender has stopped: it holds files and memory. */
void MAY_YIELD    snapshots_sweep(struct store *s);
status MAY_YIELD  snapshots_recover(struct store *s) MUST_CHECK;
/* Send a snapshot to replica `to`, in the background. */
void              snapshot_send(struct replica *r, uint64_t to);

/* ---- store_digest.c: this store's part in comparisons of replicas */

void           digests_serve(struct store *s);
void MAY_YIELD digests_stop(struct store *s);
rpc_call_fn    digest_answer;
/* Whether the encoded batch is the mark of a comparison, and of which. */
bool           digest_expects(const struct replica *r, slice batch, uint64_t *id);
/* That mark is the last entry that the replica has applied. */
void           digest_pin_state(const struct replica *r, uint64_t id);

/* ---- outcome.c: transactions that were committed lately */

struct outcomes *outcomes_new(struct store *s);
void             outcomes_free(struct outcomes *o);
void             outcomes_add(struct outcomes *o, uint64_t now_us, uint64_t txn_id);
/* The transactions that a batch names: commit_mark.h. */
void             outcomes_add_marked(struct outcomes *o, uint64_t now_us, slice ops);
bool             outcomes_has(const struct outcomes *o, uint64_t txn_id);
/* Every outcome since this time is known. */
uint64_t         outcomes_since_us(const struct outcomes *o);

#endif
