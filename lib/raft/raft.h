/* lib/raft/raft.h: one replica of one Raft group, as a pure state machine in the style of etcd's
 * raft library.
 *
 * The sources are Ongaro and Ousterhout 2014 (cited as Raft) and Ongaro's thesis (Thesis). The
 * driver (lib/range/replica/replica.c) passes in messages, ticks, proposals and write completions,
 * and after each of them does what raft_ready() returns. Nothing here waits, reads a clock or does
 * I/O.
 *
 * Unlike the paper, there are no heartbeats per group. As in CockroachDB's store liveness and
 * leader leases, stores support each other (docs/design/05-replication.md), and the state machine
 * queries that support by callback. A follower whose store supports the leader's store is bound to
 * the leader: it neither campaigns nor votes for others. A leader's lease lasts as long as a quorum
 * supports it. An idle group needs no ticks.
 *
 * Terms, indexes and replica ids start at 1. Replica ids are never reused. */
#ifndef LINERA_RAFT_RAFT_H
#define LINERA_RAFT_RAFT_H

#include "base/buf.h"
#include "base/heap.h"
#include "base/raft_entry.h"
#include "base/status.h"

struct raft;

enum { RAFT_NONE = 0, RAFT_MEMBERS_MAX = 16 };

/* The members of the group. `outgoing` are the voters of the previous configuration. If there are
 * any, the configuration is joint, and a quorum needs a majority of both sets (Raft §6). The first
 * `standby_count` learners are standbys: they vote while a majority of either set is declared
 * lost. */
struct raft_conf {
    uint64_t voters[RAFT_MEMBERS_MAX], outgoing[RAFT_MEMBERS_MAX], learners[RAFT_MEMBERS_MAX];
    size_t   voter_count, outgoing_count, learner_count, standby_count;
};

/* Types of entries that the state machine itself knows; the driver's begin at RAFT_ENTRY_DRIVER. */
enum raft_entry_type {
    RAFT_ENTRY_EMPTY = 0, /* the first entry of a new leader's term */
    RAFT_ENTRY_CONF = 1,  /* changes the configuration: at most one not yet applied */
    RAFT_ENTRY_DRIVER = 2,
};

enum raft_message_type {
    RAFT_APPEND = 1, /* entries and commit index; without entries a probe or a commit update */
    RAFT_APPEND_ACK,
    RAFT_PRE_VOTE, /* Thesis §9.6 */
    RAFT_PRE_VOTE_ACK,
    RAFT_VOTE,
    RAFT_VOTE_ACK,
    RAFT_CONFIRM, /* the leader's ping: the response has the epoch of the follower's support */
    RAFT_CONFIRM_ACK,
    RAFT_TIMEOUT_NOW, /* leadership transfer (Thesis §3.10) */
    RAFT_RESIGN,      /* the sender no longer leads `term`, which releases its followers */
    RAFT_SNAPSHOT,    /* never sent: tells the driver that `to` needs a snapshot */
};

struct raft_message {
    enum raft_message_type   type;
    uint64_t                 from, to; /* replica ids */
    uint64_t                 term;
    /* APPEND: of the entry before the first. Votes: of the last entry. ACK: the last durable match,
     * or the rejected entry. */
    uint64_t                 index, log_term;
    uint64_t                 commit;
    bool                     reject;
    bool                     transfer; /* votes: the leader requested this campaign */
    /* Rejecting APPEND_ACK: where the logs may match. Votes: hint_term is the term at `commit`. */
    uint64_t                 hint, hint_term;
    uint64_t                 context; /* PRE_VOTE: tiebreaker; CONFIRM: 0, echoed */
    uint64_t                 epoch;   /* ACKs: of the support for the leader's store; 0: none */
    /* APPEND: the entries, borrowed until the next call. If `entries` is NULL and the count is not
     * 0, they are in the log from index + 1 on, and the driver reads any number of them, at least
     * one. If this replica no longer leads `term` when they have been read, the driver must drop
     * the message: the log may have another leader's entries by then. */
    const struct raft_entry *entries;
    size_t                   entry_count;
};

#define RAFT_ANY_EPOCH UINT64_MAX

/* Callbacks into the driver. They are pure functions of its state: they never yield and never call
 * back. */
struct raft_driver {
    void *ctx;
    /* The log as it is written: raft_log_first(), raft_log_last(), raft_log_term(). */
    uint64_t (*log_first)(void *ctx);
    uint64_t (*log_last)(void *ctx);
    bool (*log_term)(void *ctx, uint64_t index, uint64_t *term);
    /* The epoch of this store's support for the store of replica `id`; 0 if it gives none now.
     * Epochs increase, and no two incarnations of either store share one. */
    uint64_t (*support)(void *ctx, uint64_t id);
    /* Until when the store of replica `id` supports this one in that epoch, in any unit of time; 0:
     * it does not. RAFT_ANY_EPOCH selects the current epoch; no lease depends on that result. */
    uint64_t (*supported_until)(void *ctx, uint64_t id, uint64_t epoch);
    /* Whether the store of replica `id` is reachable. An unreachable one gets only an occasional
     * CONFIRM. */
    bool (*reachable)(void *ctx, uint64_t id);
    /* Whether the store of replica `id` was permanently declared lost, with all its data. If no
     * majority of the voters is left, a quorum consists of all remaining voters and the standbys
     * (docs/design/09-failures.md). */
    bool (*lost)(void *ctx, uint64_t id);
    /* The round-trip time to the store of replica `id`, in ticks; 0 for a nearby one. It is added
     * to the timeouts for responses. NULL: all are nearby. */
    uint32_t (*rtt_ticks)(void *ctx, uint64_t id);
    /* How much longer a write here and then one on a quorum may take because disks are slow. It is
     * added to timeouts that wait for writes, also while they run. NULL: disks are fast. */
    uint32_t (*disk_ticks)(void *ctx);
};

/* Zero values select the defaults. */
struct raft_options {
    uint64_t                  id;
    uint64_t                  seed;
    const struct raft_conf   *conf; /* that of the applied state; copied */
    uint64_t                  applied;
    struct raft_hard_state    hard_state;
    const struct raft_driver *driver; /* borrowed for the lifetime of the replica */
    uint32_t election_ticks;          /* election timeout, randomized up to twice this (2) */
    uint32_t retry_ticks;             /* without a response before a resend (10) */
    size_t   message_max;             /* bytes of entries in an APPEND (1 MiB) */
    size_t   inflight_max;            /* bytes in flight to one follower (8 MiB) */
    size_t   inflight_messages_max;   /* (256) */
    size_t   uncommitted_max;         /* bytes proposed and not committed (64 MiB) */
    size_t   memory_max;              /* cached bytes of applied or written entries (1 MiB) */
    /* Planted bugs (enum raft_bug), which tests must detect. Only with LINERA_DEBUG. */
    uint32_t bugs;
};

/* Planted bugs: the simulator must find each of them. */
enum raft_bug {
    RAFT_BUG_VOTE_TWICE = 1,
    RAFT_BUG_APPLY_UNCOMMITTED = 2,
    RAFT_BUG_NO_PRE_VOTE_RULE = 4, /* votes although a leader is supported */
    RAFT_BUG_IGNORE_JOINT = 8,     /* counts the incoming voters only */
    RAFT_BUG_COUNT_OLD_TERMS = 16, /* commits entries of earlier terms by counting (Raft §5.4.2) */
    RAFT_BUG_ACK_BEFORE_WRITE = 32, /* acknowledges and votes before it is durable */
    RAFT_BUG_OLD_CONF = 64,         /* campaigns before it has applied a committed configuration */
    RAFT_BUG_EARLY_REMOVAL = 128,   /* announces a leader's removal before its lease ends */
};

/* Create a follower without a leader. On success the caller owns *out. CORRUPT: `applied` is beyond
 * the end of the log; after a crash during a snapshot installation, the log must be reset to it
 * first.
 *
 * A store that has just started may have granted support that it does not remember. Until that has
 * expired, the driver must drop VOTEs without `transfer` and must not tick its replicas, unless
 * they are the only voter of their group. */
status raft_new(struct heap *heap, const struct raft_options *options, struct raft **out)
    MUST_CHECK;
void raft_free(struct raft *r); /* Accepts NULL. */

/* ---- input ---- */

/* Process a message for this replica. Entries and their data are copied. Any message may arrive at
 * any time and more than once; invalid ones are dropped. */
void raft_step(struct raft *r, const struct raft_message *m);

/* Whether a follower sends this type to its leader. A store that has destroyed the leader's replica
 * responds with RAFT_RESIGN of the same term. Otherwise the follower, bound to a healthy store,
 * would wait forever. */
bool raft_is_ack(enum raft_message_type type);

/* For a follower: whether its leader's store is healthy, or the leader was heard from recently. */
bool raft_hears_leader(const struct raft *r);

/* Advance time by one tick. Only for replicas for which raft_needs_tick() is true. False: the tick
 * has only been counted, and needs no raft_ready(). */
bool raft_tick(struct raft *r);
bool raft_needs_tick(const struct raft *r);

/* Append an entry at the leader; `data` is copied. `term` 0 matches any term. Returns the entry's
 * index, or 0 in these cases:
 * - This replica is not the leader of `term`, or was removed.
 * - Leadership is being transferred.
 * - Too much is uncommitted (raft_is_busy()).
 * - For a RAFT_ENTRY_CONF: the previous one is not applied here, or nothing of this term is
 *   committed.
 *
 * A configuration may differ from the previous one by one voter, or be joint, with the previous
 * voters as `outgoing`. A joint configuration must be followed by the same one without `outgoing`.
 * Learners may change with each. */
uint64_t raft_propose(struct raft *r, uint64_t term, uint8_t type, slice data);
bool     raft_is_busy(const struct raft *r);

/* The write that raft_ready() asked for is durable. */
void raft_written(struct raft *r, uint64_t write_id);

/* Entries up to `index` are applied. */
void raft_applied(struct raft *r, uint64_t index);
/* The configuration of an applied RAFT_ENTRY_CONF, before raft_applied() of its index. */
void raft_set_conf(struct raft *r, const struct raft_conf *conf);

/* For loss-of-quorum recovery: no replica is elected here in this term or an earlier one, or leads
 * it without a quorum. One of the lost replicas may have been its leader, and a survivor may have
 * that leader's entries. */
void raft_skip_terms(struct raft *r, uint64_t term);

/* The store of this replica has become reachable or unreachable, or supports this one in a new
 * epoch. The end of support need not be reported. */
void raft_peer_changed(struct raft *r, uint64_t id);

/* Campaign now, unless a leader is supported or an applied state forbids it. */
void raft_campaign(struct raft *r);
/* Lead the term of the log's only entry, without an election. All initial replicas of the group
 * begin with that entry, so no leader is elected in its term. The driver ensures that only one
 * replica calls this, and only once. The others may not exist yet: they get entries once they have
 * acknowledged the first one, or after two ticks. False: this replica is in a later term. */
bool raft_lead_first_term(struct raft *r) MUST_CHECK;
/* Another replica calls raft_lead_first_term(): wait longer for its first message before
 * campaigning. */
void raft_expect_first_leader(struct raft *r);
/* Write the commit index now, and as a leader send it, instead of waiting for the next entries or a
 * later tick. */
void raft_spread_commit(struct raft *r);
/* A leader sends its commit index at the next tick, even if it expects more entries soon. */
void raft_end_series(struct raft *r);
/* The leader transfers the leadership to itself, to lead a new term. Others do nothing. */
void raft_renew(struct raft *r);
/* Transfer leadership to a voter once it has all entries. Nothing can be proposed meanwhile, and
 * the transfer times out after some ticks. False: this is not the leader, or `to` is not another
 * voter of the new configuration, is unreachable, or is behind by more than what is in flight. */
bool raft_transfer(struct raft *r, uint64_t to);

/* Report the result of sending a snapshot: installed at `index` or not needed, or failed (`ok`
 * false). */
void raft_snapshot_sent(struct raft *r, uint64_t to, uint64_t index, bool ok);
/* Whether to accept a snapshot from the leader of `term` whose last entry has this index and term.
 * Not if the log has that entry: later entries may have been acknowledged. */
bool raft_wants_snapshot(const struct raft *r, uint64_t term, uint64_t index, uint64_t log_term);
/* The driver has installed a snapshot and reset the log to it. No write may be in progress. Entries
 * that were waiting to be applied are dropped. */
void raft_restore(struct raft *r, uint64_t index, uint64_t term, const struct raft_conf *conf);

/* ---- output ---- */

/* The driver's pending work. The arrays are valid until the next call of any function here. */
struct raft_ready {
    /* To send now, in order. */
    const struct raft_message *messages;
    size_t                     message_count;
    /* To write atomically: the hard state and the entries raft_entry(append_first ..). Then call
     * raft_written(write_id). Only one write is in progress at a time. */
    uint64_t                   write_id; /* 0: nothing to write */
    bool                       sync;     /* false: may be lost */
    struct raft_hard_state     hard_state;
    uint64_t                   append_first, append_end;
    /* To apply in order; then call raft_applied(). They are durable here and on a quorum. Each is
     * returned once. */
    uint64_t                   apply_first, apply_end;
};

void raft_ready(struct raft *r, struct raft_ready *out);

/* An entry that is in memory; NULL: read it from the log. All entries are in memory until they are
 * written, and most until they are applied. The exceptions are entries from before a restart, and
 * when applying lags by more than inflight_max bytes. Valid until the next non-const call. */
const struct raft_entry *raft_entry(const struct raft *r, uint64_t index);

/* ---- state ---- */

enum raft_role { RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };

struct raft_status {
    enum raft_role role;
    uint64_t       id, term, leader, vote;
    uint64_t       first, last, commit, applied;
    uint64_t       term_start;   /* of a leader: the first index of its term */
    uint64_t       transferring; /* the target of a leadership transfer */
    bool           by_transfer;  /* of a leader: its predecessor asked it to campaign */
    /* Follower: the log may have a configuration that is not applied. Leader: the same, or a quorum
     * does not know yet that it is committed. Until then, a replica that it removes must not be
     * destroyed: it may be needed to elect a leader. */
    bool           conf_pending;
    size_t         inflight_bytes, uncommitted_bytes; /* 0 in an idle group */
};

void                    raft_status(const struct raft *r, struct raft_status *out);
const struct raft_conf *raft_conf(const struct raft *r);
/* The term of the entry at `index`; 0 if it is compacted or does not exist yet. */
uint64_t                raft_entry_term(const struct raft *r, uint64_t index);

/* The end of the leader's lease: until when a quorum supports it, in the unit of supported_until().
 * UINT64_MAX for the only voter. 0: this is not the leader, nothing of its term is applied yet, it
 * was removed, or it has asked another replica to take over, which ends its lease for the rest of
 * this term. */
uint64_t raft_lease_until(const struct raft *r);

/* What a leader knows of the others. */
struct raft_peer {
    uint64_t id;
    uint64_t match, next;
    bool     voter, learner, snapshot; /* snapshot: waits for one */
    uint64_t epoch;
};
size_t raft_peers(const struct raft *r, struct raft_peer *out, size_t max);

/* Assert the invariants of README.md. For tests and simulation. */
void raft_check(const struct raft *r);

#endif
