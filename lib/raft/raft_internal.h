/* lib/raft/raft_internal.h: the state of a replica, for the files of this folder. */
#ifndef LINERA_RAFT_RAFT_INTERNAL_H
#define LINERA_RAFT_RAFT_INTERNAL_H

#include "base/assert.h"
#include "base/planted.h"
#include "raft/progress.h"
#include "raft/raft.h"

/* Counting never reaches this. A message with a higher term or index is invalid, and accepting it
 * would make the replica reject all later messages. */
#define RAFT_NUMBER_MAX (UINT64_MAX / 2)

/* The in-memory tail of the log. Entries are contiguous, so that messages can point at them.
 * Unwritten entries exist only here. */
struct raft_tail {
    struct raft_entry *items;
    size_t             head, count, capacity;
    size_t             bytes; /* of data */
};

struct raft_outbox {
    struct raft_message *items;
    size_t               count, capacity;
};

/* What only candidates and leaders have. */
struct raft_lead {
    struct progress *peers; /* all members and this replica, by id */
    size_t           peer_count;
    uint64_t         lot; /* a pre-candidate's tiebreaker: with equal logs the higher one wins */
    uint64_t         term_start;      /* index of the leader's first entry; 0: a candidate */
    size_t           uncommitted;     /* bytes of its entries */
    uint32_t         ticks_alone;     /* without a quorum's support */
    uint32_t         ticks_expecting; /* left, in which another proposal continues a series */
    uint32_t         series;          /* proposals in that series, up to SERIES_STEADY */
    uint64_t         transfer_to;
    uint32_t         transfer_ticks;
    bool abdicated; /* it asked another replica to campaign: no more lease in this term */
};

/* The election that a replica waits for. Slow disks extend its timeout. */
enum raft_election {
    ELECTION_NONE,
    ELECTION_EXPECTED, /* another replica campaigns, and has not asked for a vote yet */
    ELECTION_VOTED,    /* for itself or for another */
};

struct raft {
    struct heap              *heap;
    const struct raft_driver *driver;
    uint64_t                  id;
    uint64_t                  random; /* of splitmix64 */
    size_t   message_max, inflight_max, inflight_messages_max, uncommitted_max, memory_max;
    uint32_t election_ticks, retry_ticks;
    uint32_t bugs;

    enum raft_role         role;
    enum raft_election     election;
    struct raft_hard_state hard;           /* current */
    struct raft_hard_state durable;        /* on disk */
    uint64_t               commit_written; /* perhaps not synced */

    /* The leader of this term (0: unknown), and the epoch in which this store supports the leader's
     * store (0: this replica is not bound to the leader). */
    uint64_t leader, epoch;
    uint32_t ticks, timeout; /* since the last contact, or the start of the campaign */
    uint32_t failures;       /* consecutive failed campaigns */
    uint32_t ticks_unwritten;
    bool     asked;          /* candidate: its own vote is durable, and votes were requested */
    bool     by_transfer;    /* candidate: the leader asked for it */
    bool     vote_owed;      /* send the vote of this term once it is durable */
    bool     answer_owed;    /* the leader waits for an acknowledgement, even an unchanged one */
    bool     commit_overdue; /* write the commit index even if nothing else is written */
    uint64_t matched;        /* the log matches the leader's up to here */
    uint64_t acked;          /* the last index acknowledged to the leader */

    struct raft_tail tail;
    uint64_t         last, last_term;
    uint64_t         written; /* entries up to here are durable */
    uint64_t         told;    /* entries up to here were passed to the driver to apply */
    uint64_t         applied;
    uint64_t         conf_index; /* no later entry changes the configuration */

    /* The write in progress. Only its entries below write_end count; write_end decreases if they
     * are overwritten meanwhile. */
    bool                   is_writing, write_syncs;
    uint64_t               write_id, write_end;
    struct raft_hard_state writing;

    struct raft_outbox outbox;
    bool               told_ready; /* the outbox was returned: the next call frees it */

    struct raft_lead *lead;
    struct raft_conf  conf;
};

static inline bool raft_has_bug(const struct raft *r, enum raft_bug bug)
{
    return PLANTED((r->bugs & bug) != 0);
}

/* ---- log.c ---- */

/* The term of the entry at `index`, written or not. False: it was compacted, or is not there.
 */
bool     raft_term_at(const struct raft *r, uint64_t index, uint64_t *term);
/* The highest index up to `index` whose term is at most `term`: where two logs may match. 0:
 * unknown. */
uint64_t raft_find_conflict_by_term(const struct raft *r, uint64_t index, uint64_t term);
/* Append a copy. False: out of memory, and nothing was changed. */
bool     raft_tail_push(struct raft *r, const struct raft_entry *e);
/* Forget the entries from `first` on, which others will replace. */
void     raft_tail_cut(struct raft *r, uint64_t first);
/* Free the entries that need not stay in memory. */
void     raft_tail_trim(struct raft *r);
void     raft_tail_clear(struct raft *r);
static inline uint64_t raft_tail_first(const struct raft *r)
{
    return r->last + 1 - r->tail.count;
}

/* ---- raft.c ---- */

/* Every function that changes the state calls this first. */
void     raft_enter(struct raft *r);
void     raft_become_follower(struct raft *r, uint64_t term, uint64_t leader);
/* Reset the election backoff to that of a first failure. */
void     raft_reset_backoff(struct raft *r);
/* The round-trip time to the farthest voter; and how long to wait for the responses of all
 * voters. */
uint32_t raft_rtt_ticks(const struct raft *r);
uint32_t raft_round_ticks(const struct raft *r);
/* How long to wait for the response of one replica. */
uint32_t raft_retry_ticks(const struct raft *r, uint64_t id);
/* Whether `ticks` have reached a timeout that slow disks extend. */
bool     raft_writes_are_overdue(const struct raft *r, uint32_t ticks, uint32_t timeout);
/* The leader that this replica follows has resigned. */
void     raft_forget_leader(struct raft *r);
/* Give another replica's campaign this much time. */
void     raft_wait_for_campaign(struct raft *r, uint32_t ticks);
/* Follow `leader`, of this term, and be bound to it while this store supports its store. */
void     raft_accept_leader(struct raft *r, uint64_t leader);
/* Whether a supported leader prevents this replica from voting for others. */
bool     raft_is_bound(const struct raft *r);
bool     raft_may_campaign(const struct raft *r);
void     raft_begin_campaign(struct raft *r, bool by_transfer);
/* The candidate's vote may have become durable. */
void     raft_ask_votes(struct raft *r);
void     raft_count_votes(struct raft *r);
/* Configurations up to this index may be committed. A campaign waits until they are applied, and a
 * vote or acknowledgement until the commit index on disk covers them. */
uint64_t raft_conf_floor(const struct raft *r);
/* Whether everything that a vote or acknowledgement would guarantee is on disk. */
bool     raft_is_durable(const struct raft *r);
void     raft_set_commit(struct raft *r, uint64_t index);
/* Put the commit index into a vote request or response; and process it at the receiver. */
void     raft_tell_commit(const struct raft *r, struct raft_message *m);
void     raft_hear_commit(struct raft *r, const struct raft_message *m);
bool raft_is_voter(const struct raft *r, uint64_t id); /* in either half, or as a standby for it */
bool raft_is_staying(const struct raft *r, uint64_t id); /* in the new one */
/* Queue a message; the caller fills in the rest. Valid until the next one. */
struct raft_message *raft_send(struct raft *r, enum raft_message_type type, uint64_t to);

/* ---- lead.c ---- */

struct progress *raft_peer_of(const struct raft *r, uint64_t id);
/* Update lead.peers to match the configuration, keeping existing progress. */
void             raft_lead_refresh(struct raft *r);
void             raft_lead_free(struct raft *r);
/* Whether one half of the configuration has no majority left, because the other voters were
 * declared lost. */
bool             raft_has_lost_majority(const struct raft *r);
/* raft_quorum() returns the highest value that a majority, of both halves if joint, has reached. */
typedef uint64_t raft_value_fn(const struct raft *r, const struct progress *p);
uint64_t         raft_quorum(const struct raft *r, raft_value_fn *value);
void             raft_become_leader(struct raft *r);
void     raft_lead_advance(struct raft *r); /* advance the commit index by the acknowledgements */
void     raft_lead_tick(struct raft *r);
bool     raft_lead_needs_tick(const struct raft *r);
bool     raft_lead_is_supported(const struct raft *r);
void     raft_lead_ack(struct raft *r, const struct raft_message *m);
/* The commit index that may be sent to followers. */
uint64_t raft_lead_commit(const struct raft *r);
void     raft_lead_send(struct raft *r);
/* Whether another configuration change must still wait. */
bool     raft_conf_is_pending(const struct raft *r);

#endif
