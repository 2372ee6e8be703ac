/* Leadership: progress of the followers, the commit index, what is sent to each follower, and the
 * lease. */
#include "raft/knobs.h"
#include "raft/quorum.h"
#include "raft/raft_internal.h"

/* ---- members ---- */

struct progress *raft_peer_of(const struct raft *r, uint64_t id)
{
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        if (r->lead->peers[i].id == id)
            return &r->lead->peers[i];
    }
    return NULL;
}

void raft_lead_free(struct raft *r)
{
    if (r->lead == NULL)
        return;
    for (size_t i = 0; i < r->lead->peer_count; i++)
        progress_deinit(&r->lead->peers[i]);
    heap_free(r->lead->peers);
    heap_free(r->lead);
    r->lead = NULL;
}

static size_t add_ids(uint64_t *ids, size_t count, const uint64_t *more, size_t more_count)
{
    for (size_t i = 0; i < more_count; i++) {
        size_t at = 0;

        while (at < count && ids[at] < more[i])
            at++;
        if (at < count && ids[at] == more[i])
            continue;
        memmove(ids + at + 1, ids + at, (count - at) * sizeof *ids);
        ids[at] = more[i];
        count++;
    }
    return count;
}

static struct progress take_peer(struct raft *r, uint64_t id)
{
    struct progress *old = r->lead->peer_count > 0 ? raft_peer_of(r, id) : NULL;
    struct progress  p = {.id = id, .next = r->last + 1, .probed = r->last};

    if (old != NULL) {
        p = *old;
        old->window = (struct progress_window){0};
    }
    return p;
}

void raft_lead_refresh(struct raft *r)
{
    const struct raft_conf *c = &r->conf;
    uint64_t                ids[3 * RAFT_MEMBERS_MAX + 1] = {r->id};
    size_t                  count = 1;
    struct progress        *peers;

    count = add_ids(ids, count, c->voters, c->voter_count);
    count = add_ids(ids, count, c->outgoing, c->outgoing_count);
    count = add_ids(ids, count, c->learners, c->learner_count);
    if (r->lead == NULL)
        r->lead = heap_must_alloc(r->heap, 1, sizeof *r->lead);
    peers = heap_must_alloc(r->heap, count, sizeof *peers);
    for (size_t i = 0; i < count; i++)
        peers[i] = take_peer(r, ids[i]);
    for (size_t i = 0; i < r->lead->peer_count; i++)
        progress_deinit(&r->lead->peers[i]);
    heap_free(r->lead->peers);
    r->lead->peers = peers;
    r->lead->peer_count = count;
}

/* ---- quorums ---- */

static bool is_lost(const struct raft *r, uint64_t id)
{
    return r->driver->lost(r->driver->ctx, id);
}

static bool lacks_majority(const struct raft *r, const uint64_t *ids, size_t count)
{
    size_t left = 0;

    for (size_t i = 0; i < count; i++)
        left += !is_lost(r, ids[i]);
    return count > 0 && 2 * left <= count;
}

bool raft_has_lost_majority(const struct raft *r)
{
    return lacks_majority(r, r->conf.voters, r->conf.voter_count) ||
           lacks_majority(r, r->conf.outgoing, r->conf.outgoing_count);
}

/* The lowest value among the members that were not declared lost. */
static uint64_t lowest(const struct raft *r, const uint64_t *ids, size_t count,
                       raft_value_fn *value)
{
    uint64_t all = UINT64_MAX;

    for (size_t i = 0; i < count; i++) {
        if (!is_lost(r, ids[i]))
            all = MIN(all, value(r, raft_peer_of(r, ids[i])));
    }
    return all;
}

/* Voters that were declared lost send nothing. If the remaining ones are not a majority, all of
 * them and all standbys must agree. */
static uint64_t majority(const struct raft *r, const uint64_t *ids, size_t count,
                         raft_value_fn *value)
{
    uint64_t values[RAFT_MEMBERS_MAX];
    size_t   left = 0;

    for (size_t i = 0; i < count; i++) {
        bool is_left = !is_lost(r, ids[i]);

        values[i] = is_left ? value(r, raft_peer_of(r, ids[i])) : 0;
        left += is_left;
    }
    if (count == 0 || 2 * left > count)
        return quorum_reached(values, count);
    return MIN(lowest(r, ids, count, value),
               lowest(r, r->conf.learners, r->conf.standby_count, value));
}

uint64_t raft_quorum(const struct raft *r, raft_value_fn *value)
{
    uint64_t incoming = majority(r, r->conf.voters, r->conf.voter_count, value);

    if (raft_has_bug(r, RAFT_BUG_IGNORE_JOINT))
        return incoming;
    return MIN(incoming, majority(r, r->conf.outgoing, r->conf.outgoing_count, value));
}

static uint64_t match_value(const struct raft *r, const struct progress *p)
{
    return p->id == r->id ? r->written : p->match;
}

static uint64_t until_value(const struct raft *r, const struct progress *p)
{
    if (p->id == r->id)
        return UINT64_MAX;
    return p->epoch != 0 ? r->driver->supported_until(r->driver->ctx, p->id, p->epoch) : 0;
}

static uint64_t commit_value(const struct raft *r, const struct progress *p)
{
    return p->id == r->id ? r->durable.commit : p->commit;
}

bool raft_lead_is_supported(const struct raft *r)
{
    return raft_quorum(r, until_value) > 0;
}

uint64_t raft_lease_until(const struct raft *r)
{
    if (r->role != RAFT_LEADER || r->applied < r->lead->term_start || r->lead->abdicated ||
        !raft_is_voter(r, r->id))
        return 0;
    return raft_quorum(r, until_value);
}

/* ---- commit ---- */

static void note_committed(struct raft *r, uint64_t first, uint64_t end)
{
    for (uint64_t i = MAX(first, r->lead->term_start); i < end; i++) {
        const struct raft_entry *e = raft_entry(r, i);

        ASSERT(e != NULL); /* what is not committed stays in memory */
        ASSERT(r->lead->uncommitted >= e->data.size);
        r->lead->uncommitted -= e->data.size;
    }
}

/* Transfer leadership to the follower with the longest log; then this replica steps down. */
static void leave(struct raft *r)
{
    const struct progress *best = NULL;

    for (size_t i = 0; i < r->lead->peer_count; i++) {
        const struct progress *p = &r->lead->peers[i];

        if (raft_is_voter(r, p->id) && (best == NULL || p->match > best->match))
            best = p;
    }
    if (best != NULL)
        raft_send(r, RAFT_TIMEOUT_NOW, best->id);
    raft_become_follower(r, r->hard.term, RAFT_NONE);
}

/* A leader that has committed its own removal continues until a quorum knows what is committed
 * (Raft §6). After that the group does not depend on it. */
static bool may_leave(const struct raft *r)
{
    return !raft_is_voter(r, r->id) && r->applied >= r->conf_index &&
           raft_quorum(r, commit_value) >= r->last;
}

void raft_lead_advance(struct raft *r)
{
    uint64_t index = raft_quorum(r, match_value), old = r->hard.commit, term;

    ASSERT(r->role == RAFT_LEADER);
    if (index > old && index <= r->last && raft_term_at(r, index, &term) &&
        /* Raft §5.4.2: entries of earlier terms commit only through a later entry of this term. */
        (term == r->hard.term || raft_has_bug(r, RAFT_BUG_COUNT_OLD_TERMS))) {
        raft_set_commit(r, index);
        note_committed(r, old + 1, index + 1);
    }
    if (may_leave(r))
        leave(r);
}

/* Followers are no longer bound to a leader once they know that it is removed, so they must not
 * know it before the leader has given up its lease. Tell them about a new configuration only when
 * it is applied here. */
uint64_t raft_lead_commit(const struct raft *r)
{
    ASSERT(r->role == RAFT_LEADER);
    if (r->conf_index > r->applied && r->conf_index >= r->lead->term_start &&
        !raft_has_bug(r, RAFT_BUG_EARLY_REMOVAL))
        return MIN(r->hard.commit, r->conf_index - 1);
    return r->hard.commit;
}

/* Only one configuration may be uncommitted, and a new leader must first commit an entry of its own
 * term: its predecessor may have committed a configuration that it does not know yet. */
static bool may_change_conf(const struct raft *r)
{
    return r->applied >= r->conf_index && r->hard.commit >= r->lead->term_start;
}

/* Removed replicas may be needed to elect a leader until a quorum knows durably that the
 * configuration is committed. */
bool raft_conf_is_pending(const struct raft *r)
{
    return !may_change_conf(r) || raft_quorum(r, commit_value) < r->conf_index;
}

/* ---- becoming leader, proposals ---- */

void raft_become_leader(struct raft *r)
{
    struct raft_entry first = {.index = r->last + 1, .term = r->hard.term};

    ASSERT(r->role == RAFT_CANDIDATE);
    ASSERT(r->lead->term_start == 0);
    r->role = RAFT_LEADER;
    r->leader = r->id;
    r->failures = 0;
    r->lead->term_start = first.index;
    for (size_t i = 0; i < r->lead->peer_count; i++)
        r->lead->peers[i].ping = true; /* also those that cannot be reached now */
    if (!raft_tail_push(r, &first))    /* an empty entry needs no memory for data */
        UNREACHABLE();
}

bool raft_is_busy(const struct raft *r)
{
    return r->role == RAFT_LEADER && r->lead->uncommitted >= r->uncommitted_max;
}

uint64_t raft_propose(struct raft *r, uint64_t term, uint8_t type, slice data)
{
    struct raft_entry e = {.index = r->last + 1, .term = r->hard.term, .type = type, .data = data};

    raft_enter(r);
    if (r->role != RAFT_LEADER || (term != 0 && term != r->hard.term) ||
        r->lead->transfer_to != RAFT_NONE || !raft_is_voter(r, r->id) || raft_is_busy(r) ||
        (type == RAFT_ENTRY_CONF && !may_change_conf(r)) || !raft_tail_push(r, &e))
        return 0;
    r->lead->uncommitted += data.size;
    r->lead->series += r->lead->series < KNOB(SERIES_STEADY);
    r->lead->ticks_expecting = r->retry_ticks;
    return e.index;
}

/* ---- sending ---- */

static bool is_reachable(const struct raft *r, const struct progress *p)
{
    return r->driver->reachable(r->driver->ctx, p->id);
}

static bool has_capacity(const struct raft *r, const struct progress *p)
{
    return p->window.count < r->inflight_messages_max && p->window.size < r->inflight_max;
}

static bool is_due(const struct raft *r, const struct progress *p)
{
    if (p->id == r->id)
        return false;
    if (p->ping)
        return true;
    if (p->state == PROGRESS_SNAPSHOT || !is_reachable(r, p))
        return false;
    if (p->state == PROGRESS_PROBE)
        return !p->is_waiting;
    return p->next <= r->last && has_capacity(r, p);
}

static void add_entries(struct raft *r, struct progress *p, struct raft_message *m)
{
    uint64_t in_memory = raft_tail_first(r), end = p->next;
    size_t   size = 0;

    ASSERT(p->next <= r->last);
    if (p->next < in_memory) {
        m->entry_count = in_memory - p->next;
        p->state = PROGRESS_PROBE; /* the driver decides how many it sends; the response shows it */
        p->from_log = true;
        return;
    }
    m->entries = raft_entry(r, p->next);
    do
        size += m->entries[end - p->next].data.size;
    while (++end <= r->last && size + m->entries[end - p->next].data.size <= r->message_max);
    m->entry_count = end - p->next;
    progress_note_sent(p, r->heap, end - 1, size);
}

/* For a follower that needs no entries, or cannot get them: its response carries the epoch of its
 * support. */
static void send_ping(struct raft *r, struct progress *p)
{
    raft_send(r, RAFT_CONFIRM, p->id);
}

static void send_append(struct raft *r, struct progress *p)
{
    bool                 with_entries = is_reachable(r, p) && !p->is_waiting && has_capacity(r, p);
    uint64_t             term = 0;
    struct raft_message *m;

    /* The entries that follow the ones in flight are no longer in the log. Perhaps those in flight
     * arrived and the answer was lost, so probe the end of the log: a refusal tells where the
     * follower's log ends. */
    if (p->state == PROGRESS_REPLICATE && !raft_term_at(r, p->next - 1, &term))
        progress_probe(p, r->last + 1);
    if (p->state == PROGRESS_SNAPSHOT || !is_reachable(r, p)) {
        send_ping(r, p);
        return;
    }
    if (!raft_term_at(r, p->next - 1, &term)) {
        raft_send(r, RAFT_SNAPSHOT, p->id);
        p->state = PROGRESS_SNAPSHOT;
        return;
    }
    m = raft_send(r, RAFT_APPEND, p->id);
    m->index = p->probed = p->next - 1;
    m->log_term = term;
    m->commit = p->commit_sent = raft_lead_commit(r);
    if (with_entries && p->next <= r->last)
        add_entries(r, p, m);
    p->is_waiting = p->state == PROGRESS_PROBE;
}

void raft_lead_send(struct raft *r)
{
    ASSERT(r->role == RAFT_LEADER);
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        struct progress *p = &r->lead->peers[i];

        while (is_due(r, p)) {
            p->ping = false;
            p->ticks = p->is_owed ? p->ticks : 0;
            send_append(r, p);
            p->is_owed = true;
        }
    }
}

void raft_spread_commit(struct raft *r)
{
    raft_enter(r);
    r->commit_overdue = true;
    for (size_t i = 0; r->role == RAFT_LEADER && i < r->lead->peer_count; i++) {
        struct progress *p = &r->lead->peers[i];

        if (p->id != r->id && p->state == PROGRESS_REPLICATE &&
            p->commit_sent < raft_lead_commit(r))
            p->ping = true;
    }
}

void raft_end_series(struct raft *r)
{
    if (r->role == RAFT_LEADER)
        r->lead->series = 0;
}

/* ---- responses ---- */

static void try_transfer(struct raft *r)
{
    struct progress *p = raft_peer_of(r, r->lead->transfer_to);

    if (p == NULL || r->lead->abdicated || p->match < r->last ||
        p->commit < raft_conf_floor(r)) /* the follower could not campaign yet */
        return;
    r->lead->abdicated = true;
    raft_send(r, RAFT_TIMEOUT_NOW, p->id);
}

static void take_refusal(struct raft *r, struct progress *p, const struct raft_message *m)
{
    uint64_t at;

    if (p->match == 1 && m->hint == 0) /* a first entry is reported before it is durable */
        p->match = 0;
    if (!progress_refused(p, m->index))
        return;
    at = raft_find_conflict_by_term(r, MIN(m->hint, m->index - 1), m->hint_term);
    progress_probe(p, MAX(at, p->match) + 1);
}

static void take_ack(struct raft *r, struct progress *p, const struct raft_message *m)
{
    uint64_t term;

    if (m->index > r->last)
        return;
    p->commit = MAX(p->commit, m->commit);
    progress_acked(p, m->index);
    if (p->state == PROGRESS_SNAPSHOT && raft_term_at(r, p->match, &term))
        progress_probe(p, p->match + 1);
    if (!p->is_owed)
        p->commit_sent = p->commit; /* repeat what the follower has not heard */
}

void raft_lead_ack(struct raft *r, const struct raft_message *m)
{
    struct progress *p = raft_peer_of(r, m->from);

    ASSERT(r->role == RAFT_LEADER);
    if (p == NULL)
        return;
    p->epoch = MAX(p->epoch, m->epoch);
    if (m->type == RAFT_CONFIRM_ACK) {
        if (p->state == PROGRESS_SNAPSHOT)
            p->is_owed = false;
        return;
    }
    if (m->reject)
        take_refusal(r, p, m);
    else
        take_ack(r, p, m);
    try_transfer(r);
    raft_lead_advance(r);
}

void raft_peer_changed(struct raft *r, uint64_t id)
{
    struct progress *p;

    raft_enter(r);
    raft_reset_backoff(r);
    p = r->role == RAFT_LEADER && id != r->id ? raft_peer_of(r, id) : NULL;
    if (p == NULL)
        return;
    if (is_reachable(r, p))
        p->ping = true;
    else if (p->state != PROGRESS_SNAPSHOT)
        progress_restart(p);
}

/* ---- time ---- */

static void retry(struct progress *p)
{
    p->ticks = 0;
    if (p->state == PROGRESS_PROBE)
        progress_restart(p);
    /* In state REPLICATE only ask how far the follower is: it may merely be slow, and sending again
     * would repeat all entries in flight. */
    p->ping = true;
}

static void tick_peer(struct raft *r, struct progress *p)
{
    if (p->is_owed || until_value(r, p) == 0) {
        if (++p->ticks >= raft_retry_ticks(r, p->id))
            retry(p);
    } else if (p->commit_sent < raft_lead_commit(r) &&
               !KNOB_REACHED(r->lead->series, SERIES_STEADY)) {
        p->ping = true; /* in a steady series, the next entry carries the commit index */
    }
}

/* The target did not campaign, or lost. If it was already asked to campaign, this leader has no
 * lease in this term any longer, so it steps down. */
static void tick_transfer(struct raft *r)
{
    if (r->lead->transfer_to == RAFT_NONE ||
        !raft_writes_are_overdue(r, ++r->lead->transfer_ticks, 2 * raft_round_ticks(r)))
        return;
    r->lead->transfer_to = RAFT_NONE;
    if (r->lead->abdicated)
        raft_become_follower(r, r->hard.term, RAFT_NONE);
}

/* A follower that lacks the configuration cannot be bound before its snapshot is installed, and a
 * snapshot ends with its sender's term. So the support of that follower's store keeps this replica
 * leader, although it gives no lease. */
static uint64_t leadership_value(const struct raft *r, const struct progress *p)
{
    if (p->state == PROGRESS_SNAPSHOT && p->epoch == 0)
        return r->driver->supported_until(r->driver->ctx, p->id, RAFT_ANY_EPOCH);
    return until_value(r, p);
}

/* Only slow disks keep an unsupported leader from stepping down. Its retries would then keep the
 * followers that have ended their support from electing another. */
static bool may_retry(const struct raft *r, const struct progress *p)
{
    return r->lead->ticks_alone == 0 || r->lead->ticks_alone < 2 * raft_round_ticks(r) ||
           r->driver->supported_until(r->driver->ctx, p->id, RAFT_ANY_EPOCH) != 0;
}

void raft_lead_tick(struct raft *r)
{
    ASSERT(r->role == RAFT_LEADER);
    if (raft_quorum(r, leadership_value) > 0) {
        r->lead->ticks_alone = 0;
    } else if (raft_writes_are_overdue(r, ++r->lead->ticks_alone, 2 * raft_round_ticks(r))) {
        raft_become_follower(r, r->hard.term, RAFT_NONE);
        return;
    }
    if (r->lead->ticks_expecting > 0 && --r->lead->ticks_expecting == 0)
        r->lead->series = 0;
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        if (r->lead->peers[i].id != r->id && may_retry(r, &r->lead->peers[i]))
            tick_peer(r, &r->lead->peers[i]);
    }
    tick_transfer(r);
}

static bool peer_needs_tick(const struct raft *r, const struct progress *p)
{
    if (p->id == r->id || !is_reachable(r, p))
        return false;
    return p->is_owed || (p->state != PROGRESS_SNAPSHOT &&
                          (p->match < r->last || p->commit < raft_lead_commit(r)));
}

/* The end of support is not reported, so check it while a commit is waiting. A tick must also see
 * that support is back, or the short lapses of an idle range would add up. */
bool raft_lead_needs_tick(const struct raft *r)
{
    if (!raft_lead_is_supported(r) || r->lead->ticks_alone > 0 || r->hard.commit < r->last ||
        r->lead->transfer_to != RAFT_NONE || r->lead->ticks_expecting > 0)
        return true;
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        if (peer_needs_tick(r, &r->lead->peers[i]))
            return true;
    }
    return false;
}

/* ---- transfer, snapshots, state ---- */

bool raft_transfer(struct raft *r, uint64_t to)
{
    struct progress *p;

    raft_enter(r);
    if (r->role != RAFT_LEADER || to == r->id || !raft_is_staying(r, to))
        return false;
    p = raft_peer_of(r, to);
    if (!is_reachable(r, p))
        return false;
    p->ping |=
        p->state == PROGRESS_PROBE; /* the last probe may have arrived before the replica existed */
    if (p->state != PROGRESS_REPLICATE)
        return false;
    if (r->lead->transfer_to != RAFT_NONE)
        return r->lead->transfer_to == to;
    r->lead->transfer_to = to;
    r->lead->transfer_ticks = 0;
    try_transfer(r);
    return true;
}

void raft_snapshot_sent(struct raft *r, uint64_t to, uint64_t index, bool ok)
{
    struct progress *p;

    raft_enter(r);
    p = r->role == RAFT_LEADER ? raft_peer_of(r, to) : NULL;
    if (p == NULL || p->state != PROGRESS_SNAPSHOT)
        return;
    progress_probe(p, MAX(p->match, ok ? MIN(index, r->last) : 0) + 1);
    p->is_waiting = p->is_owed = !ok; /* the next attempt follows after a pause */
}

size_t raft_peers(const struct raft *r, struct raft_peer *out, size_t max)
{
    size_t count = 0;

    for (size_t i = 0; r->role == RAFT_LEADER && i < r->lead->peer_count && count < max; i++) {
        const struct progress *p = &r->lead->peers[i];

        if (p->id == r->id)
            continue;
        out[count++] = (struct raft_peer){
            .id = p->id,
            .match = p->match,
            .next = p->next,
            .voter = raft_is_voter(r, p->id),
            .learner = !raft_is_voter(r, p->id),
            .snapshot = p->state == PROGRESS_SNAPSHOT,
            .epoch = p->epoch,
        };
    }
    return count;
}
