/* lib/raft/raft.h: one replica of one Raft group, as a pure state machine.
 *
 * Ongaro and Ousterhout 2014 (cited as Raft), Ongaro's thesis (Thesis). The driver feeds it
 * messages, ticks, proposals and the news that a write has ended, and after each of them does what
 * raft_ready() says. Nothing here waits, reads a clock or does I/O.
 *
 * What differs from the paper: there are no heartbeats per group. Stores support each other
 * (docs/design/05-replication.md), and the state machine asks about that by callback: a follower
 * whose store supports the leader's neither campaigns nor votes for others, and a leader's lease
 * lasts as long as a quorum supports it. A group in which nothing happens needs no ticks.
 *
 * Terms and indexes are from 1; replica ids are from 1 and never used again. */
#ifndef LINERA_RAFT_RAFT_H
#define LINERA_RAFT_RAFT_H

#include "base/buf.h"
#include "base/heap.h"
#include "base/raft_entry.h"
#include "base/status.h"

struct raft;

enum { RAFT_NONE = 0, RAFT_MEMBERS_MAX = 16 };

/* Who belongs to the group. `outgoing` are the voters of the configuration that is being left: with
 * any, the configuration is joint, and what needs a majority needs one of both (Raft §6).
 * The first `standby_count` learners are standbys: they vote while a majority of a half is given up. */
struct raft_conf {
    uint64_t voters[RAFT_MEMBERS_MAX], outgoing[RAFT_MEMBERS_MAX], learners[RAFT_MEMBERS_MAX];
    size_t   voter_count, outgoing_count, learner_count, standby_count;
};

/* Types of entries that the state machine itself knows; the driver's begin at RAFT_ENTRY_DRIVER. */
enum raft_entry_type {
    RAFT_ENTRY_EMPTY = 0, /* what a new leader begins its term with */
    RAFT_ENTRY_CONF = 1,  /* changes the configuration: at most one not yet applied */
    RAFT_ENTRY_DRIVER = 2,
};

enum raft_message_type {
    RAFT_APPEND = 1, /* entries, commit index; none: a probe, or news of the commit index */
    RAFT_APPEND_ACK,
    RAFT_PRE_VOTE, /* Thesis §9.6 */
    RAFT_PRE_VOTE_ACK,
    RAFT_VOTE,
    RAFT_VOTE_ACK,
    RAFT_CONFIRM, /* asks whether the sender still leads, for a read index (Thesis §6.4) */
    RAFT_CONFIRM_ACK,
    RAFT_TIMEOUT_NOW, /* leadership transfer (Thesis §3.10) */
    RAFT_RESIGN,      /* the sender, who led `term`, does not any more: nobody is bound to it */
    RAFT_SNAPSHOT,    /* never sent: tells the driver that `to` needs a snapshot */
};

struct raft_message {
    enum raft_message_type type;
    uint64_t               from, to; /* replica ids */
    uint64_t               term;
    uint64_t               index, log_term; /* APPEND: of the entry before the first; votes: of the
                                               last entry; ACK: the last one that is durable and
                                               matches, or the one that was refused */
    uint64_t               commit;
    bool                   reject;
    bool                   transfer;        /* of votes: the leader asked for this campaign */
    uint64_t               hint, hint_term; /* of a rejecting APPEND_ACK: where the logs may meet;
                                               hint_term of votes: of the entry at `commit` */
    uint64_t               context;         /* of CONFIRM: a number that no other round has; of
                                               PRE_VOTE: a lot */
    uint64_t               epoch; /* of ACKs: of the support for the leader's store; 0: none */
    /* APPEND: in memory, borrowed until the next call; or, with `entries` NULL and a count, in the
     * log from index + 1 on: the driver reads as many of them as it likes, and at least one. If
     * this replica does not lead `term` any more when they are read, the message must not leave:
     * the log may be another leader's by then. */
    const struct raft_entry *entries;
    size_t                   entry_count;
};

#define RAFT_ANY_EPOCH UINT64_MAX

/* What the state machine must ask. Pure functions of the driver's state: they never yield and never
 * call back. */
struct raft_driver {
    void *ctx;
    /* The log as it is written: raft_log_first(), raft_log_last(), raft_log_term(). */
    uint64_t (*log_first)(void *ctx);
    uint64_t (*log_last)(void *ctx);
    bool (*log_term)(void *ctx, uint64_t index, uint64_t *term);
    /* The epoch of this store's support for the store of replica `id`; 0 when it gives none now.
     * Epochs grow, and no two lives of either store share one. */
    uint64_t (*support)(void *ctx, uint64_t id);
    /* Until when the store of replica `id` supports this one in that epoch, in any unit of time; 0:
     * it does not, or not any more. RAFT_ANY_EPOCH asks for the current one; no lease rests on that
     * answer. */
    uint64_t (*supported_until)(void *ctx, uint64_t id, uint64_t epoch);
    /* Whether the store of replica `id` can be reached. To others nothing but a CONFIRM now and
     * then is sent. */
    bool (*reachable)(void *ctx, uint64_t id);
    /* Whether the store of replica `id` was given up, with all it has, and stays so. Of voters of
     * whom no majority is left, a quorum are all who are, with the standbys
     * (docs/design/09-failures.md). */
    bool (*lost)(void *ctx, uint64_t id);
    /* Ticks that a message to the store of replica `id` and its answer take; 0 for a near one. Waits
     * for answers are longer by them. NULL: all are near. */
    uint32_t (*trip_ticks)(void *ctx, uint64_t id);
};

/* Zeroes mean the default. */
struct raft_options {
    uint64_t                  id;
    uint64_t                  seed;
    const struct raft_conf   *conf; /* that of the applied state; copied */
    uint64_t                  applied;
    struct raft_hard_state    hard_state;
    const struct raft_driver *driver; /* borrowed for the life of the replica */
    uint32_t election_ticks; /* without a leader before a campaign; up to as much again by chance
                                (2) */
    uint32_t retry_ticks;    /* without an answer before something is sent again (10) */
    size_t   message_max;    /* bytes of entries in an APPEND (1 MiB) */
    size_t   inflight_max;   /* bytes on the way to one follower (8 MiB) */
    size_t   inflight_messages_max; /* (256) */
    size_t   uncommitted_max;       /* bytes proposed and not committed (64 MiB) */
    size_t   memory_max; /* bytes of entries kept that are applied or can be read back (1 MiB)
                          */
    /* Planted bugs, for tests that must notice them; see raft_bug. Only where LINERA_DEBUG is. */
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
    RAFT_BUG_EARLY_REMOVAL = 128,   /* tells of a leader's removal before its lease is over */
};

/* A follower without a leader. On success *out belongs to the caller. CORRUPT: `applied` is beyond
 * the end of the log; after a crash in mid-snapshot the log must be reset to it first.
 *
 * A store that has just started may have promised support that it does not remember. Until that is
 * over it drops VOTEs without `transfer` and does not tick its replicas, unless they
 * are the only voter of their group. */
status raft_new(struct heap *heap, const struct raft_options *options, struct raft **out)
    MUST_CHECK;
void raft_free(struct raft *r); /* Accepts NULL. */

/* ---- input ---- */

/* A message for this replica; entries and their data are copied. Anything may come, at any time and
 * more than once; what makes no sense is dropped. */
void raft_step(struct raft *r, const struct raft_message *m);

/* What a follower sends to its leader. A store that has destroyed that replica answers with
 * RAFT_RESIGN of the same term: the follower, bound to a store that is well, would wait for ever.
 */
bool raft_is_ack(enum raft_message_type type);

/* Of a follower: whether its leader's store is well, or was heard of a moment ago. */
bool raft_hears_leader(const struct raft *r);

/* Time passes. Only for replicas that raft_needs_tick(). */
void raft_tick(struct raft *r);
bool raft_needs_tick(const struct raft *r);

/* Append an entry at the leader; `data` is copied. Returns its index, or 0: this is not the leader
 * of `term`, or was removed; leadership is being transferred; too much is uncommitted
 * (raft_is_busy() tells); or, for a RAFT_ENTRY_CONF, the one before is not applied here, or nothing
 * of this term is committed. `term` 0: whatever it is.
 *
 * A configuration may differ from the one before by one voter, or be joint with that one's voters
 * as `outgoing`; after a joint one comes that without `outgoing`. Learners may change with each. */
uint64_t raft_propose(struct raft *r, uint64_t term, uint8_t type, slice data);
bool     raft_is_busy(const struct raft *r);

/* The write that raft_ready() asked for is durable. */
void raft_written(struct raft *r, uint64_t write_id);

/* Entries up to `index` are applied. */
void raft_applied(struct raft *r, uint64_t index);
/* The configuration of an applied RAFT_ENTRY_CONF, before raft_applied() of its index. */
void raft_set_conf(struct raft *r, const struct raft_conf *conf);

/* Nobody is elected here in this term or one before, or leads it without a quorum: among those who
 * are to be given up there may have been a leader, of whom somebody has entries. */
void raft_skip_terms(struct raft *r, uint64_t term);

/* Reachability has changed for the store of this replica, or that store supports this one in a new
 * epoch. That support has ended need not be told. */
void raft_peer_changed(struct raft *r, uint64_t id);

/* Campaign now, unless a leader is supported or an applied state forbids it. */
void     raft_campaign(struct raft *r);
/* Lead the term of the log's only entry, without an election. All first replicas of the group begin
 * with that entry, so nobody is elected in its term; the driver ensures that only one replica calls
 * this, and only once. The others may not exist yet: they get entries when they have acknowledged
 * the first one, or after two ticks. False: this replica is in a later term. */
bool     raft_lead_first_term(struct raft *r) MUST_CHECK;
/* Another replica does that: wait longer for its first message before a campaign. */
void     raft_expect_first_leader(struct raft *r);
/* Write the commit index now, and as a leader tell it, instead of with the next entries or a later
 * tick. */
void     raft_spread_commit(struct raft *r);
/* The leader transfers the leadership to itself, to lead a new term. Others do nothing. */
void     raft_renew(struct raft *r);
/* Hand leadership to a voter once it has all entries; nothing can be proposed meanwhile. Gives up
 * after some ticks. False: not the leader, or `to` is no other voter that stays one, cannot be
 * reached, or is behind by more than what is on its way. */
bool     raft_transfer(struct raft *r, uint64_t to);
/* Ask for an index that covers everything committed before now; the answer is among ready.reads.
 * Returns its number; 0: this is not the leader, or it has not committed in its term yet. */
uint64_t raft_read_index(struct raft *r);

/* A snapshot that the driver has sent is installed at `index` or was not wanted, or has failed (ok
 * false). */
void raft_snapshot_sent(struct raft *r, uint64_t to, uint64_t index, bool ok);
/* Whether a snapshot from the leader of `term`, whose last entry has this index and term, is of use
 * here. Not when the log has that entry: what stands behind it may have been promised. */
bool raft_wants_snapshot(const struct raft *r, uint64_t term, uint64_t index, uint64_t log_term);
/* The driver has installed one and has reset the log to it: the state stands there now. No write
 * may be under way; what was to be applied is not any more. */
void raft_restore(struct raft *r, uint64_t index, uint64_t term, const struct raft_conf *conf);

/* ---- output ---- */

struct raft_read {
    uint64_t id;
    uint64_t index; /* read when this is applied; 0: leadership was lost */
};

/* What there is to do. Arrays are valid until the next call of anything here. */
struct raft_ready {
    /* To send now, in order. */
    const struct raft_message *messages;
    size_t                     message_count;
    /* To write, hard state and entries as one; then raft_written(write_id). While a write is under
     * way no other is asked for. Entries are raft_entry(append_first ..). */
    uint64_t                   write_id; /* 0: nothing to write */
    bool                       sync;     /* false: may be lost */
    struct raft_hard_state     hard_state;
    uint64_t                   append_first, append_end;
    /* To apply in order, then raft_applied(). Durable here and on a quorum. Each is told
     * once.
     */
    uint64_t                   apply_first, apply_end;
    const struct raft_read    *reads;
    size_t                     read_count;
};

void raft_ready(struct raft *r, struct raft_ready *out);
/* Whether raft_ready() has anything to say. */
bool raft_has_ready(const struct raft *r);

/* An entry that is in memory; NULL: read it from the log. All are until they are written, and
 * nearly all until they are applied: not those that came before a restart, nor when applying is
 * behind by more than inflight_max bytes. Valid until the next call that is not const. */
const struct raft_entry *raft_entry(const struct raft *r, uint64_t index);

/* ---- state ---- */

enum raft_role { RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };

struct raft_status {
    enum raft_role role;
    uint64_t       id, term, leader, vote;
    uint64_t       first, last, commit, applied;
    uint64_t       term_start;   /* of a leader: the index its term begins with */
    uint64_t       transferring; /* to this replica */
    bool           by_transfer;  /* of a leader: its predecessor asked it to campaign */
    /* Followers: a configuration may be in the log that is not applied. Leaders: or a quorum does
     * not know yet that it is committed. Until then no replica that it has removed may be
     * destroyed: it may be needed to elect a leader. */
    bool           conf_pending;
    size_t         inflight_bytes, uncommitted_bytes; /* 0 in a quiet group */
};

void                    raft_status(const struct raft *r, struct raft_status *out);
const struct raft_conf *raft_conf(const struct raft *r);
/* Of the entry at `index`; 0: it is not known any more, or not yet. */
uint64_t                raft_entry_term(const struct raft *r, uint64_t index);

/* The leader's lease: until when a quorum supports it, in the unit of supported_until(); UINT64_MAX
 * for the only voter. 0: not the leader, nothing of its term is applied yet, it was removed, or it
 * has asked another to take over, after which it has no lease in this term any more. */
uint64_t raft_lease_until(const struct raft *r);

/* What a leader knows of the others. */
struct raft_peer {
    uint64_t id;
    uint64_t match, next;
    bool     voter, learner, snapshot; /* snapshot: waits for one */
    uint64_t epoch;
};
size_t raft_peers(const struct raft *r, struct raft_peer *out, size_t max);

/* The invariants (README.md), with ASSERT. For tests and simulation. */
void raft_check(const struct raft *r);

#endif
