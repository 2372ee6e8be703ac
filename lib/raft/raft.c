/* A replica's lifecycle, roles and elections, its writes and applies, and raft_ready(). */
#include "raft/raft_internal.h"

#include "base/prng.h"
#include "base/search.h"

enum { ELECTION_TICKS = 2, RETRY_TICKS = 10, FAILURES_MAX = 4 };

/* ---- lifecycle ---- */

static void adopt_conf(struct raft *r, const struct raft_conf *c)
{
    ASSERT(c->voter_count <= RAFT_MEMBERS_MAX);
    ASSERT(c->outgoing_count <= RAFT_MEMBERS_MAX);
    ASSERT(c->learner_count <= RAFT_MEMBERS_MAX);
    ASSERT(c->standby_count <= c->learner_count);
    r->conf = *c;
}

static void set_options(struct raft *r, const struct raft_options *o)
{
    r->id = o->id;
    r->random = o->seed ^ (o->id * 0x9e3779b97f4a7c15u);
    r->driver = o->driver;
    r->election_ticks = o->election_ticks != 0 ? o->election_ticks : ELECTION_TICKS;
    r->retry_ticks = o->retry_ticks != 0 ? o->retry_ticks : RETRY_TICKS;
    r->message_max = o->message_max != 0 ? o->message_max : 1 << 20;
    r->inflight_max = o->inflight_max != 0 ? o->inflight_max : 8 << 20;
    r->inflight_messages_max = o->inflight_messages_max != 0 ? o->inflight_messages_max : 256;
    r->uncommitted_max = o->uncommitted_max != 0 ? o->uncommitted_max : 64 << 20;
    r->memory_max = o->memory_max != 0 ? o->memory_max : 1 << 20;
    r->bugs = o->bugs;
    adopt_conf(r, o->conf);
}

status raft_new(struct heap *heap, const struct raft_options *options, struct raft **out)
{
    const struct raft_driver *d = options->driver;
    uint64_t                  last = d->log_last(d->ctx), term = 0;
    struct raft              *r;

    ASSERT(options->id != RAFT_NONE);
    if (options->applied > last)
        return status_new(ST_CORRUPT, "the state has %llu entries, its log ends at %llu",
                          (unsigned long long)options->applied, (unsigned long long)last);
    if (!d->log_term(d->ctx, last, &term))
        return status_new(ST_CORRUPT, "the log does not know the term of its end, %llu",
                          (unsigned long long)last);
    r = heap_zalloc(heap, sizeof *r);
    if (r == NULL)
        return STATUS_OOM;
    r->heap = heap;
    set_options(r, options);
    r->hard = r->durable = options->hard_state;
    r->hard.commit = MAX(MIN(r->hard.commit, last), options->applied);
    r->commit_written = r->durable.commit;
    r->last = r->written = r->conf_index = last;
    r->last_term = term;
    r->applied = r->told = options->applied;
    raft_become_follower(r, MAX(r->hard.term, term), RAFT_NONE);
    *out = r;
    return STATUS_OK;
}

void raft_free(struct raft *r)
{
    if (r == NULL)
        return;
    raft_lead_free(r);
    raft_tail_clear(r);
    heap_free(r->outbox.items);
    heap_free(r);
}

/* Free the outbox of the last raft_ready(): a store may have ten thousand quiet replicas. */
void raft_enter(struct raft *r)
{
    if (!r->told_ready)
        return;
    r->told_ready = false;
    ASSERT(r->outbox.count == 0);
    heap_free(r->outbox.items);
    r->outbox = (struct raft_outbox){0};
}

struct raft_message *raft_send(struct raft *r, enum raft_message_type type, uint64_t to)
{
    struct raft_outbox *o = &r->outbox;

    ASSERT(to != r->id);
    ASSERT(!r->told_ready); /* the driver may still read the outbox */
    HEAP_GROW(r->heap, o->items, o->count, o->capacity);
    o->items[o->count] = (struct raft_message){
        .type = type,
        .from = r->id,
        .to = to,
        .term = r->hard.term,
        .commit = r->hard.commit,
    };
    return &o->items[o->count++];
}

/* ---- distance and slow disks ---- */

static uint32_t rtt_ticks(const struct raft *r, uint64_t id)
{
    return r->driver->rtt_ticks != NULL ? r->driver->rtt_ticks(r->driver->ctx, id) : 0;
}

uint32_t raft_rtt_ticks(const struct raft *r)
{
    const struct raft_conf *c = &r->conf;
    uint32_t                ticks = 0;

    for (size_t i = 0; i < c->voter_count + c->outgoing_count; i++) {
        uint32_t own =
            rtt_ticks(r, i < c->voter_count ? c->voters[i] : c->outgoing[i - c->voter_count]);

        ticks = MAX(ticks, own);
    }
    return ticks;
}

/* The second round trip is for jitter, or for a lost packet. */
uint32_t raft_round_ticks(const struct raft *r)
{
    return r->retry_ticks + 2 * raft_rtt_ticks(r);
}

uint32_t raft_retry_ticks(const struct raft *r, uint64_t id)
{
    return r->retry_ticks + 2 * rtt_ticks(r, id);
}

bool raft_writes_are_overdue(const struct raft *r, uint32_t ticks, uint32_t timeout)
{
    return ticks >= timeout && (r->driver->disk_ticks == NULL ||
                                ticks - timeout >= r->driver->disk_ticks(r->driver->ctx));
}

/* ---- followers ---- */

/* A random number from `ticks` to twice that, so that replicas which begin to wait together do not
 * campaign together. */
static uint32_t random_ticks(struct raft *r, uint32_t ticks)
{
    return ticks + (uint32_t)(prng_splitmix(&r->random) % (ticks + 1));
}

static void set_timeout(struct raft *r, uint32_t ticks)
{
    r->ticks = 0;
    r->timeout = random_ticks(r, ticks);
    r->election = ELECTION_NONE;
}

/* Wait longer after each failed campaign: this replica may have been removed, or its group may have
 * lost its quorum, and a store may have thousands of such replicas. */
static uint32_t backoff_ticks(const struct raft *r)
{
    return r->election_ticks << MIN(r->failures, FAILURES_MAX);
}

/* Tell the voters that this replica no longer leads, so that followers which are bound to it may
 * vote for others. */
static void resign(struct raft *r)
{
    const struct raft_conf *c = &r->conf;

    for (size_t i = 0; i < c->voter_count + c->outgoing_count; i++) {
        uint64_t id = i < c->voter_count ? c->voters[i] : c->outgoing[i - c->voter_count];

        if (id != r->id)
            raft_send(r, RAFT_RESIGN, id);
    }
}

void raft_become_follower(struct raft *r, uint64_t term, uint64_t leader)
{
    ASSERT(term >= r->hard.term);
    if (r->role == RAFT_LEADER)
        resign(r);
    raft_lead_free(r);
    if (term > r->hard.term) {
        r->hard.term = term;
        r->hard.vote = RAFT_NONE;
        r->vote_owed = false;
    }
    r->role = RAFT_FOLLOWER;
    r->leader = RAFT_NONE;
    r->epoch = 0;
    r->answer_owed = false;
    r->matched = r->acked = 0;
    set_timeout(r, backoff_ticks(r));
    if (leader != RAFT_NONE)
        raft_accept_leader(r, leader);
}

/* Forget earlier failures: the next campaign may succeed. */
void raft_reset_backoff(struct raft *r)
{
    r->failures = 0;
    if (r->role != RAFT_CANDIDATE)
        r->timeout =
            MIN(r->timeout, r->ticks + random_ticks(r, MAX(raft_round_ticks(r), backoff_ticks(r))));
}

void raft_wait_for_campaign(struct raft *r, uint32_t ticks)
{
    raft_become_follower(r, r->hard.term, RAFT_NONE);
    set_timeout(r, MAX(ticks, backoff_ticks(r)));
    r->election = ELECTION_EXPECTED;
}

bool raft_is_staying(const struct raft *r, uint64_t id)
{
    return u64s_contain(r->conf.voters, r->conf.voter_count, id);
}

static bool is_standby(const struct raft *r, uint64_t id)
{
    return u64s_contain(r->conf.learners, r->conf.standby_count, id);
}

bool raft_is_voter(const struct raft *r, uint64_t id)
{
    return raft_is_staying(r, id) || u64s_contain(r->conf.outgoing, r->conf.outgoing_count, id) ||
           (is_standby(r, id) && raft_has_lost_majority(r));
}

/* A standby that leads knows of lost stores that this replica may never hear about. */
static bool may_bind(const struct raft *r, uint64_t leader)
{
    return is_standby(r, leader) || raft_is_voter(r, leader);
}

/* A removed leader names its successor once a quorum has responded: one round trip, and three more
 * for lost packets. An earlier campaign would only compete with the successor's. */
static void await_successor(struct raft *r)
{
    r->timeout += 4 * raft_rtt_ticks(r);
}

void raft_forget_leader(struct raft *r)
{
    bool was_removed = !may_bind(r, r->leader);

    raft_become_follower(r, r->hard.term, RAFT_NONE);
    if (was_removed)
        await_successor(r);
}

void raft_accept_leader(struct raft *r, uint64_t leader)
{
    ASSERT(leader != r->id);
    ASSERT(r->role == RAFT_FOLLOWER);
    ASSERT(r->leader == RAFT_NONE || r->leader == leader);
    if (r->leader == RAFT_NONE) {
        r->leader = leader;
        r->matched = r->hard.commit; /* all leaders agree on that */
        r->acked = 0;
    }
    /* A follower is not bound to a leader that is no voter in the configuration applied here: that
     * leader may be leaving the group, and nobody would release the follower. */
    r->epoch = may_bind(r, leader) ? r->driver->support(r->driver->ctx, leader) : 0;
    r->failures = 0;
    /* Support that has not begun yet (epoch 0) does not mean that the leader is gone: it will ask
     * again once it has support, so wait for a shorter time. */
    set_timeout(r, r->epoch == 0 ? raft_retry_ticks(r, leader) : backoff_ticks(r));
    if (!may_bind(r, leader))
        await_successor(r);
}

bool raft_is_bound(const struct raft *r)
{
    return r->leader != RAFT_NONE && r->leader != r->id && r->epoch != 0 &&
           r->driver->support(r->driver->ctx, r->leader) == r->epoch;
}

bool raft_hears_leader(const struct raft *r)
{
    return raft_is_bound(r) ||
           (r->leader != RAFT_NONE && r->epoch == 0 && r->ticks < raft_retry_ticks(r, r->leader));
}

uint64_t raft_conf_floor(const struct raft *r)
{
    return MIN(r->conf_index, r->hard.commit);
}

bool raft_is_durable(const struct raft *r)
{
    if (raft_has_bug(r, RAFT_BUG_ACK_BEFORE_WRITE))
        return true;
    return r->durable.term == r->hard.term && r->durable.vote == r->hard.vote &&
           r->durable.commit >= raft_conf_floor(r);
}

void raft_set_commit(struct raft *r, uint64_t index)
{
    ASSERT(index <= r->last);
    if (index <= r->hard.commit)
        return;
    r->hard.commit = index;
    r->ticks_unwritten = 0;
}

/* ---- elections ---- */

/* A replica that counts votes by an outdated configuration could win a term that another replica
 * wins too. */
bool raft_may_campaign(const struct raft *r)
{
    return r->role != RAFT_LEADER && raft_is_voter(r, r->id) &&
           (r->applied >= raft_conf_floor(r) || raft_has_bug(r, RAFT_BUG_OLD_CONF));
}

static bool is_alone(const struct raft *r)
{
    return r->conf.voter_count == 1 && r->conf.outgoing_count == 0 && raft_is_staying(r, r->id);
}

/* Voters and candidates tell each other their commit index. It may be the only way to learn that a
 * new configuration is committed: while a single replica knows it, the others cannot win an
 * election, and that replica perhaps neither. */
void raft_tell_commit(const struct raft *r, struct raft_message *m)
{
    m->commit = r->hard.commit;
    if (!raft_term_at(r, m->commit, &m->hint_term))
        m->commit = 0;
}

void raft_hear_commit(struct raft *r, const struct raft_message *m)
{
    uint64_t term;

    if (r->role != RAFT_LEADER && raft_term_at(r, m->commit, &term) && term == m->hint_term)
        raft_set_commit(r, m->commit);
}

static void ask_all(struct raft *r, enum raft_message_type type, uint64_t term)
{
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        uint64_t id = r->lead->peers[i].id;

        if (id != r->id && raft_is_voter(r, id)) {
            struct raft_message *m = raft_send(r, type, id);

            m->term = term;
            m->index = r->last;
            m->log_term = r->last_term;
            m->transfer = r->by_transfer;
            m->context = r->lead->lot;
            raft_tell_commit(r, m);
        }
    }
}

static void begin_round(struct raft *r, enum raft_role role)
{
    ASSERT(r->role != RAFT_LEADER);
    raft_lead_free(r);
    r->role = role;
    r->leader = RAFT_NONE;
    r->epoch = 0;
    r->answer_owed = false;
    r->asked = false;
    raft_lead_refresh(r);
    set_timeout(r, MAX(raft_round_ticks(r), backoff_ticks(r)));
}

static void begin_pre_vote(struct raft *r)
{
    begin_round(r, RAFT_PRE_CANDIDATE);
    r->by_transfer = false;
    r->lead->lot = prng_splitmix(&r->random);
    raft_peer_of(r, r->id)->vote = VOTE_GRANTED;
    ask_all(r, RAFT_PRE_VOTE, r->hard.term + 1);
    raft_count_votes(r);
}

void raft_begin_campaign(struct raft *r, bool by_transfer)
{
    ASSERT(r->hard.term >= r->last_term);
    begin_round(r, RAFT_CANDIDATE);
    r->election = ELECTION_VOTED;
    r->by_transfer = by_transfer;
    r->hard.term++;
    r->hard.vote = r->id;
    r->vote_owed = false;
    raft_ask_votes(r);
}

/* Ask for votes only when the candidate's own vote and log are durable. Otherwise it could lose
 * part of its log in a crash and campaign again in the same term. */
void raft_ask_votes(struct raft *r)
{
    if (r->role != RAFT_CANDIDATE || r->asked || !raft_is_durable(r))
        return;
    r->asked = true;
    raft_peer_of(r, r->id)->vote = VOTE_GRANTED;
    ask_all(r, RAFT_VOTE, r->hard.term);
    raft_count_votes(r);
}

static uint64_t vote_value(const struct raft *r, const struct progress *p)
{
    (void)r;
    return p->vote == VOTE_GRANTED;
}

static uint64_t possible_vote_value(const struct raft *r, const struct progress *p)
{
    (void)r;
    return p->vote != VOTE_REFUSED;
}

void raft_count_votes(struct raft *r)
{
    ASSERT(r->role == RAFT_PRE_CANDIDATE || r->role == RAFT_CANDIDATE);
    if (raft_quorum(r, vote_value) == 1) {
        if (r->role == RAFT_PRE_CANDIDATE)
            raft_begin_campaign(r, false);
        else
            raft_become_leader(r);
    } else if (raft_quorum(r, possible_vote_value) ==
               0) { /* lost: no need to wait for the others */
        r->timeout = MIN(r->timeout, r->ticks + random_ticks(r, backoff_ticks(r)));
        r->election = ELECTION_NONE;
    }
}

void raft_campaign(struct raft *r)
{
    raft_enter(r);
    if (!raft_may_campaign(r) || raft_is_bound(r))
        return;
    if (is_alone(r))
        raft_begin_campaign(r, false);
    else
        begin_pre_vote(r);
}

bool raft_lead_first_term(struct raft *r)
{
    raft_enter(r);
    if (r->role != RAFT_FOLLOWER || r->last != 1 || r->hard.term != r->last_term ||
        !raft_may_campaign(r))
        return false;
    begin_round(r, RAFT_CANDIDATE);
    raft_become_leader(r);
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        struct progress *p = &r->lead->peers[i];

        p->ping = false;
        p->is_waiting = p->is_owed = true;
        p->ticks = raft_retry_ticks(r, p->id) - MIN(r->retry_ticks, 2U);
    }
    return true;
}

void raft_expect_first_leader(struct raft *r)
{
    raft_enter(r);
    if (r->role == RAFT_FOLLOWER && r->leader == RAFT_NONE)
        set_timeout(r, raft_round_ticks(r));
}

void raft_renew(struct raft *r)
{
    raft_enter(r);
    if (r->role != RAFT_LEADER)
        return;
    raft_become_follower(r, r->hard.term, RAFT_NONE);
    if (raft_may_campaign(r))
        raft_begin_campaign(r, true);
}

uint64_t raft_entry_term(const struct raft *r, uint64_t index)
{
    uint64_t term;

    return raft_term_at(r, index, &term) ? term : 0;
}

void raft_skip_terms(struct raft *r, uint64_t term)
{
    raft_enter(r);
    if (term > RAFT_NUMBER_MAX || raft_is_bound(r) ||
        (r->role == RAFT_LEADER ? raft_lead_is_supported(r) : term <= r->hard.term))
        return;
    raft_become_follower(r, MAX(term, r->hard.term), RAFT_NONE);
}

/* ---- time ---- */

bool raft_needs_tick(const struct raft *r)
{
    if (r->commit_written < r->hard.commit)
        return true;
    return r->role == RAFT_LEADER ? raft_lead_needs_tick(r) : !raft_is_bound(r);
}

/* The commit index is written together with other changes. If there are none for a while, it is
 * written alone, so that a restarted replica knows what is committed. */
static void tick_commit(struct raft *r)
{
    if (r->commit_written < r->hard.commit && ++r->ticks_unwritten >= r->retry_ticks)
        r->commit_overdue = true;
}

/* A replica that may not campaign may still have been leader before a crash. A follower that
 * learned this late would stay bound to it, so tell the voters that it no longer leads. */
static void miss_leader(struct raft *r)
{
    if (raft_may_campaign(r)) {
        r->failures += r->role != RAFT_FOLLOWER;
        set_timeout(r, backoff_ticks(r));
        raft_campaign(r);
    } else {
        r->failures++;
        set_timeout(r, backoff_ticks(r));
        resign(r);
    }
}

bool raft_tick(struct raft *r)
{
    enum raft_role role = r->role;

    raft_enter(r);
    tick_commit(r);
    if (r->role == RAFT_LEADER) {
        raft_lead_tick(r);
    } else if (raft_is_bound(r)) {
        r->ticks = 0;
    } else if (++r->ticks >= r->timeout || (is_alone(r) && r->role == RAFT_FOLLOWER)) {
        if (r->election == ELECTION_NONE || raft_writes_are_overdue(r, r->ticks, r->timeout))
            miss_leader(r);
        else if (r->role == RAFT_CANDIDATE && r->asked && r->ticks % raft_round_ticks(r) == 0)
            ask_all(r, RAFT_VOTE, r->hard.term); /* a lost request must not cost the whole wait */
    }
    return role == RAFT_LEADER || role != r->role || r->outbox.count > 0 || r->commit_overdue ||
           r->hard.term != r->durable.term;
}

/* ---- writing and applying ---- */

static bool must_sync(const struct raft *r)
{
    return r->durable.term != r->hard.term || r->durable.vote != r->hard.vote ||
           r->durable.commit < raft_conf_floor(r) || r->written < r->last;
}

static bool wants_write(const struct raft *r)
{
    return !r->is_writing &&
           (must_sync(r) || (r->commit_overdue && r->commit_written < r->hard.commit));
}

static void ready_write(struct raft *r, struct raft_ready *out)
{
    if (!wants_write(r))
        return;
    r->is_writing = true;
    r->write_syncs = must_sync(r);
    r->write_id++;
    r->write_end = r->last + 1;
    r->writing = r->hard;
    r->commit_overdue = false;
    out->write_id = r->write_id;
    out->sync = r->write_syncs;
    out->hard_state = r->hard;
    out->append_first = r->written + 1;
    out->append_end = r->last + 1;
}

void raft_written(struct raft *r, uint64_t write_id)
{
    raft_enter(r);
    if (!r->is_writing || write_id != r->write_id)
        return;
    r->is_writing = false;
    r->commit_written = r->writing.commit;
    if (!r->write_syncs)
        return;
    ASSERT(r->writing.term >= r->durable.term);
    r->durable = r->writing;
    r->written = MAX(r->written, r->write_end - 1);
    ASSERT(r->written <= r->last);
    raft_ask_votes(r);
    if (r->role == RAFT_LEADER)
        raft_lead_advance(r);
    raft_tail_trim(r);
}

/* Apply what is committed and also durable in this replica's log: the engine must not get ahead of
 * the log. */
static uint64_t apply_end(const struct raft *r)
{
    if (raft_has_bug(r, RAFT_BUG_APPLY_UNCOMMITTED))
        return r->written + 1;
    return MIN(r->hard.commit, r->written) + 1;
}

void raft_applied(struct raft *r, uint64_t index)
{
    raft_enter(r);
    ASSERT(index <= r->told);
    bool has_new_conf = r->applied < r->conf_index && r->conf_index <= index;

    r->applied = MAX(r->applied, index);
    /* Until the followers know, their old configuration may need this leader's vote. */
    if (r->role == RAFT_LEADER && has_new_conf)
        raft_spread_commit(r);
    if (r->role == RAFT_LEADER)
        raft_lead_advance(r);
    raft_tail_trim(r);
}

void raft_set_conf(struct raft *r, const struct raft_conf *conf)
{
    raft_enter(r);
    adopt_conf(r, conf);
    if (r->leader != RAFT_NONE && !may_bind(r, r->leader)) {
        r->epoch = 0;
        await_successor(r);
    }
    if (r->lead != NULL)
        raft_lead_refresh(r);
    if (r->role == RAFT_LEADER) /* a smaller quorum may commit what an earlier one did not */
        raft_lead_advance(r);
}

/* ---- ready ---- */

static uint64_t ack_index(const struct raft *r)
{
    return raft_has_bug(r, RAFT_BUG_ACK_BEFORE_WRITE) ? r->matched : MIN(r->matched, r->written);
}

static bool owes_ack(const struct raft *r)
{
    return r->role == RAFT_FOLLOWER && r->leader != RAFT_NONE && raft_is_durable(r) &&
           (r->answer_owed || ack_index(r) > r->acked);
}

static bool owes_vote(const struct raft *r)
{
    return r->vote_owed && raft_is_durable(r);
}

static void ready_responses(struct raft *r)
{
    if (owes_vote(r)) {
        raft_send(r, RAFT_VOTE_ACK, r->hard.vote);
        r->vote_owed = false;
    }
    if (owes_ack(r)) {
        struct raft_message *m = raft_send(r, RAFT_APPEND_ACK, r->leader);

        m->index = r->acked = ack_index(r);
        m->epoch = r->epoch;
        r->answer_owed = false;
    }
}

void raft_ready(struct raft *r, struct raft_ready *out)
{
    raft_enter(r);
    *out = (struct raft_ready){0};
    ready_responses(r);
    if (r->role == RAFT_LEADER)
        raft_lead_send(r);
    ready_write(r, out);
    out->apply_first = r->told + 1;
    out->apply_end = MAX(apply_end(r), out->apply_first);
    r->told = out->apply_end - 1;
    out->messages = r->outbox.items;
    out->message_count = r->outbox.count;
    r->outbox.count = 0;
    r->told_ready = true;
    DCHECK(raft_check(r));
}

/* ---- snapshots ---- */

bool raft_wants_snapshot(const struct raft *r, uint64_t term, uint64_t index, uint64_t log_term)
{
    uint64_t own;

    if (term < r->hard.term || term > RAFT_NUMBER_MAX || index <= r->hard.commit ||
        index > RAFT_NUMBER_MAX || (r->role == RAFT_LEADER && term == r->hard.term))
        return false;
    return !raft_term_at(r, index, &own) || own != log_term; /* Raft §7 */
}

void raft_restore(struct raft *r, uint64_t index, uint64_t term, const struct raft_conf *conf)
{
    raft_enter(r);
    ASSERT(index >= r->hard.commit);
    ASSERT(!r->is_writing);
    /* The snapshot's last entry may have an older term than its sender. A leader of an older term
     * learns from the snapshot that it has a successor. */
    if (term > r->hard.term || r->role == RAFT_LEADER)
        raft_become_follower(r, MAX(term, r->hard.term), RAFT_NONE);
    raft_tail_clear(r);
    r->last = r->written = r->conf_index = index;
    r->last_term = term;
    r->write_end = index + 1;
    r->applied = r->told = index;
    raft_set_commit(r, index);
    r->matched = r->leader != RAFT_NONE ? index : 0;
    r->answer_owed = r->leader != RAFT_NONE;
    raft_set_conf(r, conf);
}

/* ---- state ---- */

void raft_status(const struct raft *r, struct raft_status *out)
{
    *out = (struct raft_status){
        .role = r->role,
        .id = r->id,
        .term = r->hard.term,
        .leader = r->leader,
        .vote = r->hard.vote,
        .first = r->driver->log_first(r->driver->ctx),
        .last = r->last,
        .commit = r->hard.commit,
        .applied = r->applied,
        .conf_pending = r->conf_index > r->applied,
    };
    if (r->role != RAFT_LEADER)
        return;
    out->term_start = r->lead->term_start;
    out->by_transfer = r->by_transfer;
    out->transferring = r->lead->transfer_to;
    out->conf_pending = raft_conf_is_pending(r);
    out->uncommitted_bytes = r->lead->uncommitted;
    for (size_t i = 0; i < r->lead->peer_count; i++)
        out->inflight_bytes += r->lead->peers[i].window.size;
}

const struct raft_conf *raft_conf(const struct raft *r)
{
    return &r->conf;
}

static void check_tail(const struct raft *r)
{
    const struct raft_tail *t = &r->tail;

    ASSERT(t->head + t->count <= t->capacity);
    ASSERT(t->count > 0 || t->bytes == 0);
    if (t->count == 0)
        return;
    ASSERT(t->items[t->head].index == raft_tail_first(r));
    ASSERT(raft_entry(r, r->last)->index == r->last);
    ASSERT(raft_entry(r, r->last)->term == r->last_term);
}

static void check_vote(const struct raft *r)
{
    ASSERT(r->durable.term < r->hard.term || r->durable.vote == RAFT_NONE ||
           r->durable.vote == r->hard.vote || raft_has_bug(r, RAFT_BUG_VOTE_TWICE));
    ASSERT(r->role != RAFT_CANDIDATE || r->hard.vote == r->id);
    ASSERT(!r->vote_owed || r->hard.vote != RAFT_NONE);
    ASSERT(r->epoch == 0 || r->role == RAFT_FOLLOWER);
    ASSERT(r->epoch == 0 || r->leader != RAFT_NONE);
}

static void check_leader(const struct raft *r)
{
    ASSERT(r->leader == r->id);
    ASSERT(r->last_term == r->hard.term);
    ASSERT(r->lead->term_start <= r->last);
    ASSERT(r->lead->uncommitted <= r->tail.bytes || raft_has_bug(r, RAFT_BUG_APPLY_UNCOMMITTED));
    ASSERT(raft_peer_of(r, r->id) != NULL);
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        const struct progress *p = &r->lead->peers[i];

        ASSERT(i == 0 || p[-1].id < p->id);
        ASSERT(p->match <= r->last);
        ASSERT(p->match < p->next);
        ASSERT(p->window.count <= r->inflight_messages_max);
        ASSERT(p->window.count > 0 || p->window.size == 0);
    }
}

void raft_check(const struct raft *r)
{
    ASSERT(r->applied <= r->told);
    ASSERT(r->told <= r->hard.commit || raft_has_bug(r, RAFT_BUG_APPLY_UNCOMMITTED));
    ASSERT(r->told <= r->written);
    ASSERT(r->hard.commit <= r->last);
    ASSERT(r->written <= r->last);
    ASSERT(!r->is_writing || r->write_end <= r->last + 1);
    ASSERT(r->matched <= r->last);
    ASSERT(raft_tail_first(r) <= r->written + 1);
    ASSERT(r->durable.term <= r->hard.term);
    ASSERT((r->lead != NULL) == (r->role != RAFT_FOLLOWER));
    ASSERT(r->last_term <= r->hard.term);
    ASSERT(r->conf_index <= r->last);
    check_tail(r);
    check_vote(r);
    if (r->role == RAFT_LEADER)
        check_leader(r);
}
