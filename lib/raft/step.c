/* Incoming messages: first what their term means for this replica, then a function for each
 * type. */
#include "raft/raft_internal.h"

/* ---- votes ---- */

/* Raft §5.4.1. */
static bool is_up_to_date(const struct raft *r, const struct raft_message *m)
{
    return m->log_term > r->last_term || (m->log_term == r->last_term && m->index >= r->last);
}

/* A leader that this store supports is not replaced, unless it asked for it (Thesis §3.10) or is
 * itself the candidate, which means that it no longer leads. */
static bool defends_leader(const struct raft *r, const struct raft_message *m)
{
    if (m->transfer || raft_has_bug(r, RAFT_BUG_NO_PRE_VOTE_RULE))
        return false;
    if (r->role == RAFT_LEADER)
        return raft_lead_is_supported(r);
    return raft_hears_leader(r) && m->from != r->leader;
}

/* The candidate has not heard of the leader, or the leader has stepped down without this replica
 * knowing. An acknowledgement to the leader settles which. */
static void defend_leader(struct raft *r, uint64_t against)
{
    struct progress *p = r->role == RAFT_LEADER ? raft_peer_of(r, against) : NULL;

    if (p != NULL)
        p->ping = true;
    r->answer_owed = r->role == RAFT_FOLLOWER;
}

static void answer_vote(struct raft *r, const struct raft_message *m, enum raft_message_type type,
                        bool reject)
{
    struct raft_message *a = raft_send(r, type, m->from);

    a->reject = reject;
    raft_tell_commit(r, a);
    if (!reject)
        a->term = m->term;
}

/* Two replicas that campaign at the same time would split the votes. The one with the better log
 * goes first, and with equal logs the one with the higher tiebreaker. */
static bool goes_first(const struct raft *r, const struct raft_message *m)
{
    return r->role == RAFT_PRE_CANDIDATE && m->term == r->hard.term + 1 &&
           (m->log_term != r->last_term || m->index != r->last || m->context > r->lead->lot);
}

/* A pre-vote needs no write. On slow disks it would overtake every election, and begin the next
 * one before the votes of this term are durable. */
static bool defends_election(const struct raft *r, const struct raft_message *m)
{
    return r->election == ELECTION_VOTED && r->hard.vote != m->from &&
           !raft_writes_are_overdue(r, r->ticks, 0);
}

static void step_pre_vote(struct raft *r, const struct raft_message *m)
{
    bool reject;

    raft_hear_commit(r, m);
    if (m->term > r->hard.term && defends_leader(r, m)) {
        defend_leader(r, m->from);
        answer_vote(r, m, RAFT_PRE_VOTE_ACK, true);
        return;
    }
    if (m->term > r->hard.term && m->from == r->leader)
        raft_become_follower(r, r->hard.term, RAFT_NONE);
    reject = m->term <= r->hard.term || !is_up_to_date(r, m) || defends_election(r, m);
    if (!reject && (r->role == RAFT_FOLLOWER || goes_first(r, m)))
        raft_wait_for_campaign(r, 2 * r->election_ticks + raft_rtt_ticks(r));
    answer_vote(r, m, RAFT_PRE_VOTE_ACK, reject);
}

static void step_vote(struct raft *r, const struct raft_message *m)
{
    bool is_free = r->hard.vote == RAFT_NONE || r->hard.vote == m->from ||
                   raft_has_bug(r, RAFT_BUG_VOTE_TWICE);

    ASSERT(m->term == r->hard.term);
    if (r->leader != RAFT_NONE || !is_free || !is_up_to_date(r, m)) {
        answer_vote(r, m, RAFT_VOTE_ACK, true);
        return;
    }
    raft_wait_for_campaign(r, raft_round_ticks(r)); /* for two disk writes and two messages */
    r->election = ELECTION_VOTED;
    r->hard.vote = m->from;
    r->vote_owed = true; /* raft_ready() sends it once it is durable */
}

static void step_vote_ack(struct raft *r, const struct raft_message *m)
{
    struct progress *p = raft_peer_of(r, m->from);

    if (p == NULL)
        return;
    raft_hear_commit(r, m);
    if (p->vote == VOTE_UNKNOWN)
        p->vote = m->reject ? VOTE_REFUSED : VOTE_GRANTED;
    raft_count_votes(r);
}

/* ---- followers ---- */

/* Whether a leader can have sent these entries: the terms of a log never fall. */
static bool is_append_sane(const struct raft_message *m)
{
    uint64_t term = m->log_term;

    if (m->entry_count > 0 && m->entries == NULL)
        return false;
    for (size_t i = 0; i < m->entry_count; i++) {
        const struct raft_entry *e = &m->entries[i];

        if (e->index != m->index + 1 + i || e->term < term || e->term == 0)
            return false;
        term = e->term;
    }
    return term <= m->term;
}

static void refuse_append(struct raft *r, const struct raft_message *m)
{
    struct raft_message *a = raft_send(r, RAFT_APPEND_ACK, m->from);

    a->reject = true;
    a->index = m->index;
    a->epoch = r->epoch;
    a->hint = MAX(raft_find_conflict_by_term(r, m->index, m->log_term), r->hard.commit);
    if (!raft_term_at(r, a->hint, &a->hint_term))
        a->hint_term = 0;
}

/* The entries are larger than what a leader may have uncommitted. */
static bool is_overloaded(const struct raft *r)
{
    return r->tail.bytes + r->tail.count * sizeof(struct raft_entry) > 2 * r->uncommitted_max;
}

/* Append the new entries; false if there are none. Entries that are in the log already stay there,
 * together with those that follow them: the message may be an old one (Raft §5.3). */
static bool append_new(struct raft *r, const struct raft_message *m)
{
    uint64_t last = r->last;

    for (size_t i = 0; i < m->entry_count; i++) {
        const struct raft_entry *e = &m->entries[i];
        uint64_t                 term;

        if (e->index <= r->last) {
            if (e->index <= r->hard.commit || (raft_term_at(r, e->index, &term) && term == e->term))
                continue;
            raft_tail_cut(r, e->index);
            last = r->last;
        }
        if (e->term < r->last_term)
            break; /* conflicts with a committed entry: no leader has such a log */
        if (is_overloaded(r) || !raft_tail_push(r, e))
            break; /* out of memory: treat the rest as lost in the network */
    }
    return r->last > last;
}

static void step_append(struct raft *r, const struct raft_message *m)
{
    uint64_t term = 0, end;

    ASSERT(m->term == r->hard.term);
    ASSERT(m->from == r->leader);
    if (!is_append_sane(m))
        return;
    if (m->index > r->hard.commit && (!raft_term_at(r, m->index, &term) || term != m->log_term)) {
        refuse_append(r, m);
        return;
    }
    if (!append_new(r, m))
        r->answer_owed = true;
    end = MIN(m->index + m->entry_count, r->last);
    r->matched = MAX(r->matched, end);
    raft_set_commit(r, MIN(m->commit, r->matched));
}

static void step_confirm(struct raft *r, const struct raft_message *m)
{
    struct raft_message *a = raft_send(r, RAFT_CONFIRM_ACK, m->from);

    a->context = m->context;
    a->epoch = r->epoch;
}

/* Thesis §3.10: campaign at once and without a pre-vote, because the leader asked for it. */
static void step_timeout_now(struct raft *r)
{
    if (raft_may_campaign(r))
        raft_begin_campaign(r, true);
}

/* ---- terms ---- */

static bool is_from_leader(const struct raft_message *m)
{
    return m->type == RAFT_APPEND || m->type == RAFT_CONFIRM || m->type == RAFT_TIMEOUT_NOW;
}

bool raft_is_ack(enum raft_message_type type)
{
    return type == RAFT_APPEND_ACK || type == RAFT_CONFIRM_ACK;
}

/* The sender has an older term. If it leads, tell it about the newer term; if it acknowledges a
 * former leader, tell it that it is no longer bound. */
static void step_old(struct raft *r, const struct raft_message *m)
{
    if (is_from_leader(m)) {
        raft_send(r, RAFT_APPEND_ACK, m->from)->reject = true;
    } else if (m->type == RAFT_VOTE) {
        answer_vote(r, m, RAFT_VOTE_ACK, true);
    } else if (raft_is_ack(m->type)) {
        raft_send(r, RAFT_RESIGN, m->from)->term = m->term;
    }
}

/* The sender has a newer term. Returns false if the message needs no further processing. A bound
 * follower accepts a newer term only from its leader's successor: it is committed to helping no
 * other candidate, and would forget that commitment together with its leader. */
static bool step_new(struct raft *r, const struct raft_message *m)
{
    ASSERT(m->term > r->hard.term);
    if (is_from_leader(m)) {
        raft_become_follower(r, m->term, m->from);
        return true;
    }
    if (m->type == RAFT_VOTE) {
        if (defends_leader(r, m)) {
            defend_leader(r, m->from);
            return false;
        }
        raft_become_follower(r, m->term, RAFT_NONE);
        return true;
    }
    if (m->reject && r->role != RAFT_FOLLOWER) {
        raft_become_follower(r, m->term, RAFT_NONE);
        r->election = ELECTION_EXPECTED; /* the sender may be writing its own vote */
    }
    return false;
}

static void step_leader(struct raft *r, const struct raft_message *m)
{
    if (r->role == RAFT_LEADER || (r->leader != RAFT_NONE && r->leader != m->from))
        return; /* a second leader of one term: not possible within the group */
    if (r->role != RAFT_FOLLOWER)
        raft_become_follower(r, r->hard.term, RAFT_NONE);
    raft_accept_leader(r, m->from);
    if (m->type == RAFT_APPEND)
        step_append(r, m);
    else if (m->type == RAFT_CONFIRM)
        step_confirm(r, m);
    else
        step_timeout_now(r);
}

static void step_current(struct raft *r, const struct raft_message *m)
{
    if (is_from_leader(m)) {
        step_leader(r, m);
    } else if (m->type == RAFT_VOTE) {
        step_vote(r, m);
    } else if (m->type == RAFT_VOTE_ACK && r->role == RAFT_CANDIDATE) {
        step_vote_ack(r, m);
    } else if (raft_is_ack(m->type)) {
        if (r->role == RAFT_LEADER)
            raft_lead_ack(r, m);
        else
            raft_send(r, RAFT_RESIGN, m->from);
    }
}

/* A rejection has the voter's term, which may be lower. A grant has the term of the coming
 * campaign. */
static void step_pre_vote_ack(struct raft *r, const struct raft_message *m)
{
    if (m->reject && m->term > r->hard.term)
        (void)step_new(r, m);
    else if (r->role == RAFT_PRE_CANDIDATE && (m->reject || m->term == r->hard.term + 1))
        step_vote_ack(r, m);
}

static void step_resign(struct raft *r, const struct raft_message *m)
{
    if (r->role == RAFT_FOLLOWER && r->leader == m->from && m->term >= r->hard.term)
        raft_forget_leader(r);
}

void raft_step(struct raft *r, const struct raft_message *m)
{
    raft_enter(r);
    if (m->to != r->id || m->from == r->id || m->from == RAFT_NONE || m->term > RAFT_NUMBER_MAX ||
        m->index > RAFT_NUMBER_MAX)
        return;
    if (m->type == RAFT_PRE_VOTE) {
        step_pre_vote(r, m);
    } else if (m->type == RAFT_PRE_VOTE_ACK) {
        step_pre_vote_ack(r, m);
    } else if (m->type == RAFT_RESIGN) {
        step_resign(r, m);
    } else if (m->term < r->hard.term) {
        step_old(r, m);
    } else if (m->term == r->hard.term || step_new(r, m)) {
        step_current(r, m);
    }
    raft_tail_trim(r);
}
