/* lib/range/replica/store_internal.h: the state that the files of the store share.
 *
 *     propose, message, tick      ->  the replica is dirty
 *     store_process_ready()  ->  calls raft_ready() of each dirty replica (a ready pass):
 *         messages                ->  one RPC per node and pass
 *         entries, hard states    ->  the writer: one write with one sync for all ranges
 *         committed entries       ->  the applier, in order for each range
 *
 * Four fibers serve all ranges. `ready_fiber` runs a ready pass for new proposals, after letting
 * other fibers propose too. `writer` writes the log, `applier` applies entries, and `ticker` ticks
 * the replicas that need it. Messages from other stores are handled in the fiber that receives
 * them.
 *
 * Invariants, checked by replica_check() after each ready pass in tests and in simulation:
 * 1. The replicas of one store do not overlap. The index (store_index.c) has all that have a
 *    descriptor.
 * 2. A halted replica (replica_state.h) accepts no messages, proposals or ticks.
 * 3. A replica without a descriptor has no state except a vote: its vote was requested before a
 *    split or a snapshot created its range here. A group whose first leader dies early needs these
 *    votes.
 * 4. While the evaluator knows of a lease, no other replica has served since that lease began. */
#ifndef LINERA_RANGE_REPLICA_STORE_INTERNAL_H
#define LINERA_RANGE_REPLICA_STORE_INTERNAL_H

#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/log.h"
#include "base/planted.h"
#include "env/disk_stall.h"
#include "range/intake.h"
#include "range/replica/closed_ts.h"
#include "range/replica/liveness.h"
#include "range/replica/raft.pb-c.h"
#include "range/replica/replica_state.h"
#include "range/replica/store.h"
#include "range/reshape.h"
#include "rpc/distance.h"
#include "storage/wal/raft_log.h"

enum store_entry_type {
    ENTRY_COMMAND = RAFT_ENTRY_DRIVER, /* transaction id, batch */
    ENTRY_SPLIT,                       /* descriptors of the left and the right part */
    ENTRY_PART,                        /* these two: parts.c */
    ENTRY_WHOLE,
    ENTRY_MERGE,  /* merge_apply.c */
    ENTRY_FILE,   /* file_apply.c */
    ENTRY_PACKED, /* a command with a packed batch, which may not use the reserve of a full disk */
};

/* MESSAGE_BYTES limits the entries of one message, and roughly the messages of one frame;
 * INFLIGHT_BYTES limits what is in flight to one follower. So neither end is busy with them for
 * long. */
enum { MESSAGE_BYTES = 256 << 10, INFLIGHT_BYTES = 2 << 20 };

/* The log of every range begins with an entry that all its first replicas have. So a replica with
 * an empty log is not mistaken for one of them, and gets a snapshot. */
enum { LOG_START_INDEX = 1, LOG_START_TERM = 1 };

/* A closed-timestamp update: see closed_ts.h. */
struct closed_ts_update {
    uint64_t generation; /* of the descriptor; 0: there is no update */
    uint64_t index;
    hlc_ts   ts; /* 0: it follows the store timestamp */
};

struct replica_closed {
    hlc_ts                  ts;         /* the highest closed timestamp accepted so far */
    struct closed_ts_update awaited;    /* a replaced update whose index was not applied yet */
    uint64_t                asks_at_us; /* closed_ts_want() does nothing before this time */
    /* At the leaseholder. */
    struct closed_ts_update told;
    uint64_t                nodes[REPLICAS_MAX]; /* to which `told` was sent */
    size_t                  node_count;
    hlc_ts                  limit; /* for the next round */
    uint64_t                wanted_until_us;
    struct list             link;      /* in the list that the next round reviews; else empty */
    struct list             unchecked; /* the same for closed_ts_list_suspended() */
    struct list             lease;     /* among the verified or the unverified leases; else empty */
};

/* A descriptor in a replica's log, as far as it concerns a merge. */
struct logged_desc {
    uint64_t index, term; /* of its entry */
    uint64_t frozen_for, left_id;
};

struct replica {
    struct store      *s;
    struct raft       *raft; /* NULL while the store opens */
    struct raft_driver driver;
    struct range_desc *desc; /* NULL: not initialized yet */
    uint64_t           range_id, id;
    enum replica_state state; /* only replica_move() assigns it */
    enum range_change  change;
    bool               is_alone;                 /* the group has no other member */
    bool               is_stuck;                 /* most of its replicas' disks are full */
    bool               is_leaving;               /* a fiber is leaving the joint configuration */
    struct list        dirty, ticking, applying; /* in the store's lists; else empty */

    /* merge_cleanup.c */
    struct list        frozen;    /* in the store's list; else empty */
    struct logged_desc logged;    /* the last one, which may not be applied yet */
    bool               is_merged; /* its range is known to have been merged away */

    /* ticker.c */
    bool     is_ticking;
    bool     is_deferred; /* it needs a ready pass even if no peer has changed */
    uint64_t turn_ticks;
    uint64_t peer_serial; /* the store's, up to which Raft knows the changes */

    /* The Raft status after the last ready pass. */
    enum raft_role      role;
    uint64_t            term, leader;
    struct replica_desc removed[REPLICAS_MAX]; /* by the last configuration, not notified yet */
    size_t              removed_count;
    uint64_t            lost[REPLICAS_MAX]; /* nodes of the descriptor that were declared lost */
    size_t              lost_count;
    bool                drops_lost; /* store_drop_lost() */
    struct buf ceded_from; /* store_cede_keys(); the replica takes no lease unless it is empty */
    uint64_t   nonmember_id, nonmember_node; /* the last sender that is not a member */

    /* The lease. */
    enum lease_state   lease;
    uint64_t           lease_term;     /* of LEASE_OWN */
    uint64_t           lease_until_us; /* cached lower bound; 0: query Raft */
    uint64_t           lease_serial;   /* the store's, when that was cached */
    uint64_t           version;        /* of the served bounds: changes with them */
    struct range_desc *withheld; /* keys that a proposed split or freeze takes away; or NULL */
    unsigned
        multipart_count; /* multi-part commands in progress; a split or a freeze waits for them */
    /* Logical times, from the counter store.versions. */
    uint64_t held_from;  /* this store has held the lease of all its keys since then */
    uint64_t split_from; /* the first split under this lease; 0: none */
    /* The range and the term of the split that created this range, if applied here since startup. */
    uint64_t parent_id, parent_term;

    /* Applying. */
    uint64_t    applied, apply_end;
    struct list waiters;      /* struct proposal, by index */
    uint64_t    remembers_us; /* outcomes since then are known, unless is_alone */
    uint64_t    abandoned;    /* the last entry whose proposer gave up waiting; 0: none */
    bool        may_keep_parts;
    bool        is_ingesting;   /* a fiber of file_apply.c has the next entry */
    uint64_t    ingested_index; /* of the entry for which that fiber has finished; 0: none */
    uint64_t    ingested_parts; /* that it has found */
    uint64_t    bounds_index;   /* of the last split or merge applied here since startup */

    /* The log. */
    unsigned writes_pending;
    unsigned resumable_snapshots; /* outgoing snapshots that wait for a distant store */
    unsigned snapshots;           /* all outgoing snapshots */
    uint64_t snapshot_bytes;      /* sent so far by the last outgoing snapshot that made progress */
    uint64_t compacted;           /* the log up to this index is not needed */
    uint64_t log_bytes;           /* approximate size of the entries that are still needed */
    uint64_t catch_up_bytes;   /* added to its limit while a follower catches up after a snapshot */
    uint64_t mark, mark_bytes; /* mark_bytes of log_bytes are up to index `mark` */
    uint64_t cut_at_index, cut_at_bytes;

    /* replica_repair.h */
    bool     wants_repair;
    uint64_t apply_limit; /* a follower applies no later entry; 0: no limit */
    uint64_t repairs_id;  /* the replica that this one sends a repair snapshot to; 0: none */

    struct replica_closed closed;

    /* Load. */
    uint64_t writes, reads;
    uint64_t rate_from_us, rate_reads, rate_writes, reads_per_s, writes_per_s;
};

/* One span of a replica. */
struct replica_span {
    struct kv_span  keys;
    struct replica *replica;
};

/* A fiber that waits for its entry; on its stack. */
struct proposal {
    struct list     link;
    uint64_t        index, term, txn_id;
    bool            is_done;
    status          st;
    struct env_cond done;
    uint64_t        from_us;
    uint64_t        deadline_us; /* set when leadership is lost or disks are full; else 0 */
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
    X(GAUGE, ranges, "linera_raft_ranges", "Replicas on this store.")                              \
    X(GAUGE, leases_held, "linera_raft_leases", "Leases that this store holds.")                   \
    X(COUNTER, elections, "linera_raft_elections_total",                                           \
      "Elections won by replicas of this store.")                                                  \
    X(COUNTER, leases, "linera_raft_leases_total", "Leases begun.")                                \
    X(COUNTER, proposals, "linera_raft_proposals_total", "Entries proposed here.")                 \
    X(COUNTER, applied, "linera_raft_applied_total", "Commands applied.")                          \
    X(HISTOGRAM, commit_us, "linera_raft_commit_us",                                               \
      "Time from a proposal until it is applied here, microseconds.")                              \
    X(COUNTER, files, "linera_raft_files_total", "Sorted files of bulk loads applied.")            \
    X(COUNTER, turns, "linera_raft_turns_total", "Passes that gathered messages and writes.")      \
    X(COUNTER, ticks, "linera_raft_ticks_total",                                                   \
      "Ticks given to Raft groups; idle groups get none.")                                         \
    X(COUNTER, messages, "linera_raft_messages_total", "Messages between replicas, sent.")         \
    X(COUNTER, log_writes, "linera_raft_log_writes_total",                                         \
      "Writes to the log for all ranges together.")                                                \
    X(COUNTER, snapshots_sent, "linera_raft_snapshots_sent_total",                                 \
      "Snapshots sent and installed.")                                                             \
    X(COUNTER, snapshots_installed, "linera_raft_snapshots_installed_total",                       \
      "Snapshots installed here.")                                                                 \
    X(COUNTER, snapshot_bytes, "linera_raft_snapshot_bytes_total", "Bytes of snapshots sent.")     \
    X(GAUGE, snapshot_rate, "linera_raft_snapshot_rate_bytes",                                     \
      "Current limit on snapshot bytes a second.")                                                 \
    X(COUNTER, repaired, "linera_raft_replicas_repaired_total", "Damaged replicas copied again.")  \
    X(COUNTER, splits, "linera_raft_splits_total", "Splits applied.")                              \
    X(COUNTER, merges, "linera_raft_merges_total", "Merges applied.")                              \
    X(COUNTER, unfreezes, "linera_raft_merges_abandoned_total",                                    \
      "Merges that were begun and abandoned.")                                                     \
    X(COUNTER, covered, "linera_raft_replicas_covered_total",                                      \
      "Replicas removed by merged snapshots.")                                                     \
    X(COUNTER, conf_changes, "linera_raft_conf_changes_total", "Changes of replicas applied.")     \
    X(COUNTER, removed, "linera_raft_replicas_removed_total", "Replicas removed from this store.")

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
    bool                 is_stopped;      /* the engine or the log has failed */
    bool                 abdicates;       /* store_abdicate() */
    bool                 is_full;         /* the log waits for disk space */
    bool                 is_low_on_space; /* the log accepts only entries that free space */

    struct umap          replicas; /* range id -> struct replica */
    struct umap          spent; /* range id -> lowest replica id that was not removed from here */
    struct replica     **by_start;
    size_t               replica_count, replica_capacity;
    struct replica_span *spans; /* in key order */
    size_t               span_count, span_capacity;
    size_t               found;    /* position in `spans` of the last lookup by key */
    size_t               iterated; /* position in by_start of the last store_next_range() */
    struct list          frozen;   /* the replicas whose descriptor is frozen */
    uint64_t splitting_off; /* a range being created by a split; its messages are too early */
    uint64_t versions;
    uint64_t elections;    /* store_elections() */
    uint64_t lease_serial; /* incremented when all leases must be checked again */

    struct list ticking, deferred, quiescent; /* ticker.c */
    size_t      ticking_count;
    unsigned    resume_halvings; /* of the budget, while ticks are late */
    uint64_t    peer_serial;     /* counts the changes that liveness has reported */
    struct umap peer_serials;    /* node id -> peer_serial of its last change */

    struct list     dirty, applying;
    struct replica *applying_now;
    struct env_cond ready_wake, write_wake, apply_wake, tick_wake;
    struct env_cond changed; /* a role, a leader, a descriptor */
    struct env_cond idle;    /* a replica is idle or gone, or a background fiber has ended */
    struct fiber   *ready_fiber, *writer, *applier, *ticker, *sweeper, *space_watcher;
    unsigned        background; /* running background fibers */

    struct log_write  writes[2]; /* the next one, and the one in progress */
    unsigned          write_next;
    uint64_t          write_from_us; /* when the current write began; 0: none is in progress */
    struct outbox    *outbox;
    struct umap       direct_until_s; /* node id -> the second until which relays are bypassed */
    struct snapshots *snapshots;
    struct buf        scratch;
    uint64_t          reserved; /* bytes of log space, for proposals in progress */

    /* file_apply.c */
    unsigned files_open;
    uint64_t expanded_size; /* of the files that went to the memtable since the last ingestion */
    uint64_t no_tables_until_us; /* an ingestion has just found the disk full */

    /* replica_gc.c */
    struct buf unsettled; /* ids of ranges whose bounds_index may not be flushed, oldest first */
    bool       may_have_orphans; /* logs of ranges that were merged away */

    struct clear_ring *applied_clears, *told_clears; /* early_clear.c; may be NULL */

    struct list pins; /* of comparisons: store_digest.c */
    size_t      pin_count;

    store_range_fn *on_range_change;
    void           *on_range_change_ctx;

    store_lease_move_fn *on_lease_move;
    void                *on_lease_move_ctx;
    unsigned             lease_moves; /* in progress, of which on_lease_move was notified */

    struct outcomes                *outcomes;
    const struct replicator_events *events;
    struct store_metrics            metrics;
    struct metrics                 *registry; /* in which they are registered */
};

static inline bool store_has_bug(const struct store *s, enum store_bug bug)
{
    return PLANTED((s->o.bugs & bug) != 0);
}

/* Whether the replica accepts no messages, proposals or ticks. */
static inline bool replica_is_halted(const struct replica *r)
{
    return (REPLICA_HALTED & (1U << r->state)) != 0;
}

/* The deadline for an operation that takes `us` within one region, and needs that many round
 * trips. Slow disks extend it. */
static inline uint64_t store_deadline(const struct store *s, uint64_t us, unsigned round_trips)
{
    return env_deadline(s->env,
                        us + round_trips * rpc_farthest_us(s->o.rpc) + env_commit_delay_us(s->env));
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

/* ---- store_index.c: replicas by key. A span is borrowed until a descriptor changes. */

/* The span with that key; NULL: none is here. */
const struct replica_span *store_span_at(struct store *s, slice key);
/* The first span that overlaps [start, end), and the next one that begins below `end`; or NULL. */
const struct replica_span *store_span_in(const struct store *s, slice start, slice end);
const struct replica_span *store_span_after(const struct replica_span *x, slice end);

#define STORE_FOR_EACH_SPAN(x, s, span)                                                            \
    for (const struct replica_span *x = store_span_in(s, (span).start, (span).end); x != NULL;     \
         x = store_span_after(x, (span).end))

/* The replica of the range with that key; NULL: none is here. */
static inline struct replica *store_replica_at(struct store *s, slice key)
{
    const struct replica_span *x = store_span_at(s, key);

    return x != NULL ? x->replica : NULL;
}

/* The replica with a span that ends at that key; NULL: none is here. */
struct replica *store_replica_before(const struct store *s, slice key);
/* The first replica other than `except` that has a key of `d`. */
struct replica *store_replica_across(const struct store *s, const struct range_desc *d,
                                     const struct replica *except);
/* The position in by_start of the first range that begins after `key`. */
size_t          store_position_behind(const struct store *s, slice key);
/* The replica has got its first descriptor, has replaced `was`, or is being freed. */
void            store_index_add(struct store *s, struct replica *r);
void store_index_update(struct store *s, struct replica *r, const struct range_desc *was);
void store_index_remove(struct store *s, struct replica *r);

/* ---- store.c */

struct replica *store_replica(const struct store *s, uint64_t range_id);
/* Run fn in a fiber that store_close() waits for; it ends with store_background_ended(). */
status          store_spawn(struct store *s, const char *name, env_fn *fn, void *arg) MUST_CHECK;
void            store_background_ended(struct store *s);
/* ADMIN_SHUTDOWN: the store is closing, or has failed. */
status          store_check_running(const struct store *s) MUST_CHECK;
/* The log or the engine has failed: stop serving. Takes ownership of `reason`. */
void            store_fail(struct store *s, status reason);

/* ---- replica.c: the replica lifecycle, and ready passes */

/* Create a replica that has not joined its group yet. `desc` may be NULL, and is copied. */
struct replica *replica_new(struct store *s, uint64_t range_id, uint64_t id,
                            const struct range_desc *desc);
void            replica_free(struct replica *r);
/* Join the group with the state from the log and the engine. */
status          replica_join(struct replica *r) MUST_CHECK;
/* Replace the descriptor. */
void            replica_set_desc(struct replica *r, const struct range_desc *desc);
/* The node of another replica; RPC_NODE_UNKNOWN: not known. */
uint64_t        replica_node_of(const struct replica *r, uint64_t id);
/* Whether the node was declared lost (store_declare_lost()). */
bool            replica_is_node_lost(const struct replica *r, uint64_t node_id);
/* Mark the replica dirty, so that the next ready pass includes it. */
void            replica_mark(struct replica *r);
/* Run a ready pass: handle raft_ready() of all dirty replicas. Never yields. */
void            store_process_ready(struct store *s);
/* Schedule a ready pass, after the fibers that are runnable now. */
void            store_schedule_ready(struct store *s);
env_fn          store_ready_loop;
/* Call the listener of store_on_range_change(), if the lease is here. */
void            replica_report_change(const struct replica *r);

/* ---- ticker.c: ticks and pacing */

/* After a ready pass: start the replica's ticks, if it needs them. */
void   ticker_update(struct replica *r);
/* Postpone the ticks of a replica that is not halted, until its turn or its next ready pass. */
void   ticker_defer(struct replica *r);
/* The replica is being halted or freed. */
void   ticker_remove(struct replica *r);
/* Resume the ranges with system keys, and a first batch of the other deferred replicas. */
void   ticker_resume_first(struct store *s);
/* How many more groups may become active in this tick; at least one. */
size_t ticker_budget(const struct store *s);
/* The `changed` callback of liveness.h. Its cost does not depend on the number of idle replicas. */
void   store_on_peer_changed(void *store, uint64_t node_id);
/* Tell Raft about the peer stores that have changed. Returns whether there were any. */
bool   replica_note_peers(struct replica *r);
/* Schedule a ready pass if the replica has deferred work. Returns whether it has. */
bool   replica_catch_up(struct replica *r);
env_fn store_ticker;

/* ---- replica_state.c */

/* Make a transition that the table allows. Halting ends the replica's work. Never yields. */
void                      replica_move(struct replica *r, enum replica_state to);
/* Move to a halted state, and wait until the applier and the writer have left the replica. */
void MAY_YIELD            replica_halt(struct replica *r, enum replica_state to);
/* Move from OPENING or PAUSED to the state that the descriptor calls for. */
void                      replica_resume(struct replica *r);
/* Wait until no other fiber has the range's replica halted, or the store ends, and return it; NULL:
 * none. */
struct replica *MAY_YIELD store_await_replica(struct store *s, uint64_t range_id);

/* ---- store_check.c */

/* Assert the invariants above for the replica. */
void replica_check(const struct replica *r);

/* ---- store_log.c: the writer */

/* Call `fn`, which must not yield, for the range's entries above `index` that are on disk. */
typedef void     log_entry_fn(void *ctx, const struct raft_entry *e);
status MAY_YIELD store_read_log(struct store *s, uint64_t range_id, uint64_t index,
                                log_entry_fn *fn, void *ctx) MUST_CHECK;
void             store_add_write(struct replica *r, const struct raft_ready *ready);
env_fn           store_writer;
/* Committed or reserved entries must be written, so these two wait while the disk is full.
 * Meanwhile this store requests no support, and its leases move to other stores. */
status MAY_YIELD store_write_log(struct store *s, const struct raft_batch *b, bool sync) MUST_CHECK;
status MAY_YIELD store_checkpoint(struct store *s) MUST_CHECK;
/* For such retry loops: if `st` is DISK_FULL, clears it, waits briefly and returns true. */
bool MAY_YIELD   store_awaits_space(struct store *s, status *st) MUST_CHECK;

/* ---- disk_space.c: disk space of a range's replicas */

/* Whether the encoded batch may use the log reserve of a full disk: it frees space, or is a small
 * catalog change. */
bool   store_takes_no_space(slice encoded);
/* Keeps s->is_low_on_space up to date, and sends range deletions to full stores. */
env_fn store_space_watcher;
/* DISK_FULL: too few replicas have space for the encoded batch. */
status replica_check_space(const struct replica *r, slice batch) MUST_CHECK;
/* The DISK_FULL error of replica_check_space(). */
status replica_is_full(const struct replica *r) MUST_CHECK;
/* Call when another node's disk state, or the descriptor, may have changed. */
void   replica_note_space(struct replica *r);

/* ---- early_clear.c: range deletions that a full store applies ahead of its log */

/* The replica has applied these operations of the entry at `index`. */
void           early_clears_note(struct replica *r, uint64_t index, slice ops);
/* Send the recorded deletions to all full stores. */
void           early_clears_tell(struct store *s);
/* Keep the message's deletions in s->told_clears, and wake the applier. */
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

/* ---- relay.c: entries for a distant region */

/* The node through which an APPEND is sent to that node; usually that node itself. */
uint64_t relay_for(const struct replica *r, uint64_t node_id);
/* Forward the parts of the message that are for other nodes. */
void     relay_pass_on(struct store *s, uint64_t from_node, const Kv__RaftMessage *m);
void     relay_take_refusals(struct store *s, const Kv__RaftMessages *m);

/* ---- apply.c: committed entries */

void             replica_want_apply(struct replica *r);
env_fn           store_applier;
/* Apply `b` as the entry at `index`, unless `st` is an error, and free the batch. */
status MAY_YIELD replica_apply_batch(struct replica *r, uint64_t index, struct engine_batch *b,
                                     status st) MUST_CHECK;
/* Apply one entry to a replica that is OPENING or SUBSUMED. r->applied shows whether it was. */
status MAY_YIELD replica_apply_entry(struct replica *r, const struct raft_entry *e) MUST_CHECK;

/* ---- lease.c: leases, proposals, and the replicator */

extern const struct replicator_ops store_replicator_ops;
/* After a ready pass: notify the evaluator of leases that have begun or ended. */
void                               lease_update(struct replica *r, const struct raft_status *st);
/* Whether the replica may serve now. */
bool                               lease_holds(struct replica *r);
void                               lease_end(struct replica *r);
/* In a merge, before the bounds change: take the lease from `right`, and end it unless it continues
 * as that of `left`. Returns the held_from of its keys, or 0 if this store does not keep their
 * lease. */
uint64_t                           lease_give_up(struct replica *right, const struct replica *left);
/* In a merge, afterwards: extend the lease, if there is one, over the keys of `right`. */
void lease_extend(struct replica *r, const struct range_desc *right, uint64_t held_from);
/* The served bounds have changed. */
void lease_change_bounds(struct replica *r);
/* Before a planned end of the range's lease: wait, for a limited time, until gateways know the
 * lease, so that their locks can move to the next one. */
status MAY_YIELD lease_await_known(struct store *s, uint64_t range_id) MUST_CHECK;
/* The entry is applied: wake its proposer. Returns whether there was one on this store. */
bool             proposals_applied(struct replica *r, uint64_t index, uint64_t term);
/* The entry will be applied without effect: fail its proposer with `st`, which this takes. */
void             proposals_refuse(struct replica *r, uint64_t index, uint64_t term, status st);
/* This replica no longer leads. Its proposers now wait, for a limited time, for the next leader to
 * commit or replace their entries. */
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

/* ---- closed_ts.c: closed timestamps */

struct closed_ts_tracker *closed_ts_new(struct store *s);
void                      closed_ts_serve(struct closed_ts_tracker *c);
/* Call after freeing all replicas. */
void                      closed_ts_free(struct closed_ts_tracker *c);
/* A replica is created, or freed. */
void                      closed_ts_add(struct replica *r);
void                      closed_ts_remove(struct replica *r);
/* Its applied index, its lease or its served bounds may have changed. */
void                      closed_ts_note(struct replica *r);
/* Its descriptor is about to be replaced. Nothing is closed for keys that it gains. */
void                      closed_ts_leave_desc(struct replica *r, const struct range_desc *next);
/* Verify a batch of the leases whose support may have changed. False: more are left. */
bool                      closed_ts_verify_leases(struct closed_ts_tracker *c);
/* As `ts` of struct closed_range. */
hlc_ts                    closed_ts_known(struct replica *r);

/* ---- parts.c: commands that are too large for one entry */

bool parts_wanted(const struct store *s, slice batch);

/* The content of an ENTRY_WHOLE or ENTRY_FILE. */
struct multipart {
    uint64_t subject; /* a batch's transaction, or a file's timestamp */
    uint64_t first, count;
};

/* As replicator_propose(), for a replica that may propose the bytes and is not splitting. An entry
 * of `type` follows their parts. */
status MAY_YIELD parts_propose(struct replica *r, const struct range_lease *lease,
                               enum store_entry_type type, uint64_t subject, slice bytes)
    MUST_CHECK;
/* False: the entry is damaged, and *out has no parts. */
bool             parts_take(slice data, struct multipart *out);
/* Append a stored part to `out`, if it is *found. */
status MAY_YIELD parts_read(const struct replica *r, const struct multipart *m, uint64_t number,
                            struct buf *out, bool *found) MUST_CHECK;
/* The last step of the entry at `index`: delete the parts, and advance the applied index. */
status MAY_YIELD parts_finish(struct replica *r, const struct multipart *m, uint64_t index)
    MUST_CHECK;
/* Append to `out` what an ENTRY_PART changes; false: the entry is damaged and changes nothing. */
bool parts_keep(struct replica *r, const struct raft_entry *e, struct engine_batch *out);
/* Apply an ENTRY_WHOLE. All replicas skip a damaged one (*is_sound false). While the store is
 * closing, this may return early; r->applied shows whether the entry was applied. */
status MAY_YIELD parts_apply(struct replica *r, const struct raft_entry *e, bool *is_sound)
    MUST_CHECK;
/* The entry at `index` begins a new term: drop the parts of unfinished commands. */
status MAY_YIELD parts_drop(struct replica *r, uint64_t index) MUST_CHECK;

/* ---- file_apply.c: sorted files */

/* Apply an ENTRY_FILE, or begin to. r->applied shows whether it was applied. If not, the replica is
 * scheduled again when the call can be repeated. */
status MAY_YIELD file_apply(struct replica *r, const struct raft_entry *e) MUST_CHECK;
/* Whether compactions are behind. */
bool             store_is_backlogged(struct store *s);
/* Wait, for a limited time, while they are. */
void MAY_YIELD   file_await_compactions(struct store *s);

static inline bool store_lacks_table_space(const struct store *s)
{
    return env_mono_us(s->env) < s->no_tables_until_us;
}

/* ---- ingest.c: writes that are too large for the log */

bool             store_may_ingest(struct replicator *base);
status MAY_YIELD store_ingest(struct replicator *base, const struct kv_span *spans, size_t count,
                              const struct write_tables *t, hlc_ts ts) MUST_CHECK;

/* ---- store_admin.c: changes */

/* Write the first entry of the range that the split at `index` creates, unless its log has one.
 * Does not sync. */
status MAY_YIELD store_begin_right_log(const struct replica *left, uint64_t index,
                                       uint64_t range_id) MUST_CHECK;
/* Create range 1, with a single replica on this node. */
status MAY_YIELD store_make_first(struct store *s) MUST_CHECK;
/* As the leader, leave a joint configuration, or remove the lost nodes (store_drop_lost()). */
void             replica_advance_conf(struct replica *r);
/* WRONG_STATE, with a hint to the leader. */
status           store_not_here(struct store *s, uint64_t range_id) MUST_CHECK;
/* Reserve the replica for one change, until store_end_change(). */
status           store_begin_change(struct store *s, uint64_t range_id, enum range_change change,
                                    struct replica **out) MUST_CHECK;
void             store_end_change(struct store *s, uint64_t range_id, uint64_t replica_id);
/* True: the listener of store_on_lease_move() was notified, and store_end_lease_move() must
 * follow. */
bool MAY_YIELD   store_begin_lease_move(struct store *s, uint64_t range_id);
void MAY_YIELD   store_end_lease_move(struct store *s, uint64_t range_id);

/* ---- split.c: proposing a split */

/* Stop serving the keys of `d`, until replica_end_split() or the end of the lease. */
void   replica_stop_serving(struct replica *r, const struct range_desc *d);
void   replica_end_split(struct replica *r);
/* Whether a split or a merge may create a range with these keys. Errors as store_split_spans(). */
status store_check_spans(const struct store *s, const struct range_desc *d) MUST_CHECK;

/* ---- merge_apply.c: applying a merge */

struct merge_entry {
    uint64_t          freeze_index;
    struct range_desc right; /* borrows from the entry */
};

/* False: the entry is damaged, or was proposed for another generation. */
bool             merge_take(const struct replica *left, slice data, struct merge_entry *out);
/* Whether this store's right replica shows that the merge was abandoned. Such an entry commits only
 * in a loss-of-quorum recovery, from the log of a survivor that missed the entry which replaced
 * it. */
status MAY_YIELD merge_was_abandoned(struct store *s, const struct merge_entry *m, bool *out)
    MUST_CHECK;
/* Whether a recovery of the range would commit a merge while the right range has no leader. The
 * survivors may then have different knowledge, and would not apply the merge identically. */
bool MAY_YIELD   merge_awaits_right(struct store *s, uint64_t left_id);
/* Apply the entry at `index`. CORRUPT: this store lacks the right replica, or a part of its log. */
status MAY_YIELD replica_subsume(struct replica *left, uint64_t index, const struct merge_entry *m)
    MUST_CHECK;

/* ---- merge_cleanup.c: frozen right ranges that a merge has left behind */

/* The entry is being added to the replica's log. */
void             merge_note_entry(struct replica *r, const struct raft_entry *e);
/* At startup: the same for the entries that are not applied. */
status MAY_YIELD merge_note_log(struct replica *r) MUST_CHECK;
/* This store's replica that may still have to apply a merge with `r`; NULL: none. */
struct replica  *merge_subsumer(const struct replica *r);
/* Whether the range is one side of a merge that is not cleaned up, as far as this store knows. */
bool             replica_is_merging(struct replica *r);
/* Call on each tick of a frozen replica. */
void             merge_cleanup_tick(struct replica *r);
/* Send the node what this store's descriptors prove about its replica; and process such a
 * response. */
void merge_answer_fate(struct store *s, uint64_t node_id, const Kv__ReplicaNotice *question);
void merge_take_fate(struct store *s, const Kv__ReplicaNotice *n);

/* ---- replica_gc.c: replica garbage collection */

/* Append the key of a record that belongs to this store, not to a range: a name and a range id. */
void             store_own_key(struct buf *b, const char *name, uint64_t range_id);
status MAY_YIELD store_load_spent_ids(struct store *s) MUST_CHECK;
/* For a range that was merged away. */
#define SPENT_ALL ((uint64_t)UINTPTR_MAX)
/* Add a record to the batch that the replicas with ids below `spent` are gone; and, once the batch
 * is applied, record that in memory. */
status store_put_gone(struct store *s, struct engine_batch *b, uint64_t range_id, uint64_t spent)
    MUST_CHECK;
void             store_note_spent(struct store *s, uint64_t range_id, uint64_t spent);
/* Durably do both for a halted replica, and delete these keys. NULL: it keeps its keys and its other
 * records. */
status MAY_YIELD replica_forget(struct replica *r, const struct span_list *keys, uint64_t spent)
    MUST_CHECK;
/* Remove the replica, in a background fiber. Does nothing while it is halted. */
void             replica_retire(struct replica *r);
/* The entry at `index` was a split or a merge. */
void             replica_note_bounds(struct replica *r, uint64_t index);
/* A split or merge that is not flushed to SSTables yet exists only in the logs. Flush these before
 * a log is removed or a range is replaced. */
status MAY_YIELD store_settle_bounds(struct store *s) MUST_CHECK;
/* Move to FORMER: keep the replica until its vote is not needed, then remove it. */
void             replica_await_end(struct replica *r);
/* Add a record of this store's replica id to the batch, because the range's descriptor no longer
 * lists it. */
status           store_put_former_id(struct store *s, struct engine_batch *b, uint64_t range_id,
                                     uint64_t replica_id) MUST_CHECK;
status MAY_YIELD store_get_former_id(struct store *s, uint64_t range_id, uint64_t *replica_id)
    MUST_CHECK;
/* Ask the other members whether the replica still belongs to the group. */
void             replica_ask_membership(struct replica *r);
/* Whether replica `id` was a member and is removed, and its vote is not needed. */
bool             replica_has_removed(const struct replica *r, uint64_t id);
void             replica_tell_removed(const struct replica *r, uint64_t node_id, uint64_t id);
void             store_take_notices(struct store *s, uint64_t node_id, const Kv__RaftMessages *m);
/* Wait until this store has no older replica of the range. TIMED_OUT: its removal is still in
 * progress. WRONG_STATE: replica `replica_id` was removed too. */
status MAY_YIELD store_await_old_replica(struct store *s, uint64_t range_id, uint64_t replica_id)
    MUST_CHECK;
/* Remove the logs of replicas that are gone. */
status MAY_YIELD store_remove_orphans(struct store *s) MUST_CHECK;
env_fn           store_sweeper;

/* ---- snapshot.c */

struct snapshots *snapshots_new(struct store *s);
void              snapshots_free(struct snapshots *n);
void              snapshots_serve(struct store *s);
void MAY_YIELD    snapshots_stop(struct store *s);
bool              snapshots_is_receiving(const struct store *s);
/* Drop a snapshot whose sender has stopped: it holds files and memory. */
void MAY_YIELD    snapshots_sweep(struct store *s);
/* Finish the installation that a crash interrupted. */
status MAY_YIELD  snapshots_recover(struct store *s) MUST_CHECK;
/* Send a snapshot to replica `to`, in the background. */
void              snapshot_send(struct replica *r, uint64_t to);

/* ---- store_digest.c: this store's part in comparisons of replicas */

void           digests_serve(struct store *s);
void MAY_YIELD digests_stop(struct store *s);
rpc_call_fn    digest_answer;
/* Whether the encoded batch is the mark of a comparison. Sets *id to that comparison. */
bool           digest_expects(const struct replica *r, slice batch, uint64_t *id);
/* That mark is the last entry that the replica has applied. */
void           digest_pin_state(const struct replica *r, uint64_t id);

/* ---- outcome.c: recently committed transactions */

struct outcomes *outcomes_new(struct store *s);
void             outcomes_free(struct outcomes *o);
void             outcomes_add(struct outcomes *o, uint64_t now_us, uint64_t txn_id);
/* Add the transactions that a batch marks as committed: see commit_mark.h. */
void             outcomes_add_marked(struct outcomes *o, uint64_t now_us, slice ops);
bool             outcomes_has(const struct outcomes *o, uint64_t txn_id);
/* Every outcome since this time is known. */
uint64_t         outcomes_since_us(const struct outcomes *o);

#endif
