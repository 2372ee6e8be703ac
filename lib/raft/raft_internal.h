/* lib/raft/raft_internal.h: the state of a replica, for the files of this folder. */
#ifndef LINERA_RAFT_RAFT_INTERNAL_H
#define LINERA_RAFT_RAFT_INTERNAL_H

#include "base/assert.h"
#include "base/planted.h"
#include "raft/progress.h"
#include "raft/raft.h"

/* Nobody gets there by counting. A message with a term or an index above is nonsense, and would be
 * the last that this replica understands. */
#define RAFT_NUMBER_MAX (UINT64_MAX / 2)

/* The end of the log, as far as it is in memory: entries next to each other, so that messages can
 * point at them. What is not written yet is here and nowhere else. */
struct raft_tail {
    struct raft_entry *items;
    size_t             head, count, capacity;
    size_t             bytes; /* of data */
};

struct raft_outbox {
    struct raft_message *items;
    size_t               count, capacity;
};

struct raft_pending_read {
    uint64_t id, index;
    uint64_t round; /* that confirms it, or any later one */
};

/* What only candidates and leaders have. */
struct raft_lead {
    struct progress *peers; /* all members and this replica, by id */
    size_t           peer_count;
    uint64_t         lot;         /* of a pre-candidate: among equals the higher one goes first */
    uint64_t         term_start;  /* index of the leader's first entry; 0: a candidate */
    size_t           uncommitted; /* bytes of its entries */
    uint32_t         ticks_alone; /* without a quorum's support */
    uint64_t         transfer_to;
    uint32_t         transfer_ticks;
    bool             abdicated; /* somebody was asked to campaign: no lease in this term any more */
    uint64_t         round;     /* of read indexes, the last one that was asked */
    uint32_t         round_ticks;
    struct raft_pending_read *reads;
    size_t                    read_count, read_capacity;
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
    struct raft_hard_state hard;           /* as it is */
    struct raft_hard_state durable;        /* as it is on disk */
    uint64_t               commit_written; /* perhaps not synced */

    /* The leader of this term, 0 when none is known, and the epoch in which this store supports
     * its store; 0: it is not bound to it. */
    uint64_t leader, epoch;
    uint32_t ticks, timeout; /* since somebody was heard, or the campaign began */
    uint32_t failures;       /* campaigns in vain, one after the other */
    uint32_t ticks_unwritten;
    bool     asked;          /* candidate: its own vote is durable, and the others are asked */
    bool     by_transfer;    /* candidate: the leader asked for it */
    bool     vote_owed;      /* the vote of this term is to be told when it is durable */
    bool     answer_owed;    /* the leader waits for an acknowledgement, whatever it says */
    bool     commit_overdue; /* the commit index is worth a write of its own */
    uint64_t matched;        /* up to here the log is the leader's */
    uint64_t acked;          /* told to the leader */

    struct raft_tail tail;
    uint64_t         last, last_term;
    uint64_t         written; /* entries up to here are durable */
    uint64_t         told;    /* up to here the driver applies */
    uint64_t         applied;
    uint64_t         conf_index; /* no entry behind it changes the configuration */

    /* The write under way. Its entries count up to below write_end, which falls when they are
     * overwritten in the meantime. */
    bool                   is_writing, write_syncs;
    uint64_t               write_id, write_end;
    struct raft_hard_state writing;

    struct raft_outbox outbox;
    struct raft_read  *done;
    size_t             done_count, done_capacity;
    uint64_t           read_id;
    bool               told_ready; /* outbox and done were handed out: gone with the next call */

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
bool                   raft_term_at(const struct raft *r, uint64_t index, uint64_t *term);
/* The highest index up to `index` whose term is `term` at most: where logs may meet. 0: unknown. */
uint64_t               raft_meeting_point(const struct raft *r, uint64_t index, uint64_t term);
/* Append a copy. False: there is no memory for it, nothing was changed. */
bool                   raft_tail_push(struct raft *r, const struct raft_entry *e);
/* Forget the entries from `first` on, which others will replace. */
void                   raft_tail_cut(struct raft *r, uint64_t first);
/* Let go what nobody needs in memory. */
void                   raft_tail_trim(struct raft *r);
void                   raft_tail_clear(struct raft *r);
static inline uint64_t raft_tail_first(const struct raft *r)
{
    return r->last + 1 - r->tail.count;
}

/* ---- raft.c ---- */

/* To be called first by whatever changes the state. */
void     raft_enter(struct raft *r);
void     raft_become_follower(struct raft *r, uint64_t term, uint64_t leader);
/* Wait no longer than after a first failure. */
void     raft_take_heart(struct raft *r);
/* Give another replica's campaign so much time. */
/* The round trip to the farthest voter; and how long to wait for the answers of all voters. */
uint32_t raft_trip_ticks(const struct raft *r);
uint32_t raft_round_ticks(const struct raft *r);
/* How long to wait for the answer of one replica. */
uint32_t raft_retry_ticks(const struct raft *r, uint64_t id);
void     raft_wait_for_campaign(struct raft *r, uint32_t ticks);
/* Follow `leader`, of this term, and be bound to it while this store supports its store. */
void     raft_accept_leader(struct raft *r, uint64_t leader);
/* Whether a supported leader keeps this replica from voting for others. */
bool     raft_is_bound(const struct raft *r);
bool     raft_may_campaign(const struct raft *r);
void     raft_begin_campaign(struct raft *r, bool by_transfer);
/* The candidate's vote may have become durable. */
void     raft_ask_votes(struct raft *r);
void     raft_count_votes(struct raft *r);
/* Up to here configurations may be committed. What depends on them waits: a campaign until they are
 * applied, a promise until the commit index on disk covers them. */
uint64_t raft_conf_floor(const struct raft *r);
/* Whether everything that is promised by vote and acknowledgement is on disk. */
bool     raft_is_durable(const struct raft *r);
void     raft_set_commit(struct raft *r, uint64_t index);
/* The commit index in a vote or its answer, and what the receiver makes of it. */
void     raft_tell_commit(const struct raft *r, struct raft_message *m);
void     raft_hear_commit(struct raft *r, const struct raft_message *m);
bool     raft_is_voter(const struct raft *r, uint64_t id);   /* in either half, or for it */
bool     raft_is_staying(const struct raft *r, uint64_t id); /* in the new one */
/* A message to be sent; the caller fills in the rest. Valid until the next one. */
struct raft_message *raft_send(struct raft *r, enum raft_message_type type, uint64_t to);

/* ---- lead.c ---- */

struct progress *raft_peer_of(const struct raft *r, uint64_t id);
/* Make lead.peers what the configuration says, keeping what is known. */
void             raft_lead_refresh(struct raft *r);
void             raft_lead_free(struct raft *r);
/* Whether no majority of one half is left, because the others were given up. */
bool             raft_is_bereft(const struct raft *r);
/* What a quorum reaches: the highest value that a majority (of both halves) has. */
typedef uint64_t raft_value_fn(const struct raft *r, const struct progress *p);
uint64_t         raft_quorum(const struct raft *r, raft_value_fn *value);
void             raft_become_leader(struct raft *r);
void             raft_lead_advance(struct raft *r); /* the commit index, by what is acknowledged */
void             raft_lead_tick(struct raft *r);
bool             raft_lead_needs_tick(const struct raft *r);
bool             raft_lead_is_supported(const struct raft *r);
void             raft_lead_ack(struct raft *r, const struct raft_message *m);
/* The commit index as the followers may know it. */
uint64_t         raft_lead_commit(const struct raft *r);
bool             raft_lead_has_news(const struct raft *r);
void             raft_lead_send(struct raft *r);
/* Whether another configuration must wait still. */
bool             raft_conf_is_pending(const struct raft *r);

/* ---- read.c ---- */

void raft_reads_confirm(struct raft *r); /* those that a quorum has confirmed */
void raft_reads_tick(struct raft *r);
void raft_reads_fail(struct raft *r);
bool raft_reads_are_waiting(const struct raft *r); /* for a round that was not asked */
void raft_reads_ask(struct raft *r);

#endif
