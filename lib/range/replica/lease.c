/* Leases, proposals, and the implementation of replicator.h.
 *
 * A replica may serve while it leads, has applied an entry of its term, and the stores of a quorum
 * support this store. The expiry is cached, and recomputed only when it has passed. So a request
 * costs one clock reading, and none in a group with a single replica. */
#include "base/budget.h"
#include "env/spans.h"
#include "range/replica/pace.h"
#include "range/replica/store_internal.h"
#include "rpc/version.h"

enum {
    ORPHAN_US = 1000 * 1000,   /* how long a proposal waits for the next leader's decision */
    ANNOUNCE_US = 1000 * 1000, /* how long a planned lease end waits for announcements */
    ANNOUNCE_POLL_US = 1000,
    ENTRY_OVERHEAD = 256, /* of an entry in the log, with a record and a hard state of its own */
};

static struct store *store_of(struct replicator *base)
{
    return CONTAINER_OF(base, struct store, base);
}

/* ---- leases ---- */

bool lease_holds(struct replica *r)
{
    struct store *s = r->s;
    uint64_t      now_us;

    if (r->lease != LEASE_OWN || r->lease_term != r->term || replica_is_halted(r))
        return false;
    if (r->lease_until_us == UINT64_MAX)
        return true;
    now_us = env_mono_us(s->env);
    if (UNLIKELY(!liveness_covers_clock(s->live, now_us)))
        s->lease_serial++;
    if (LIKELY(now_us < r->lease_until_us && r->lease_serial == s->lease_serial))
        return true;
    r->lease_until_us = raft_lease_until(r->raft);
    r->lease_serial = s->lease_serial;
    return now_us < r->lease_until_us;
}

static struct lease_event event_of(const struct replica *r)
{
    /* A lease that came with a split precedes the first leader of the new group. */
    return (struct lease_event){.range_id = r->range_id,
                                .term = r->lease == LEASE_OWN ? r->lease_term : LOG_START_TERM};
}

typedef void lease_event_fn(void *ctx, const struct lease_event *e);

/* Report the event for each span of `keys`. */
static void tell(const struct store *s, lease_event_fn *fn, const struct range_desc *keys,
                 struct lease_event e)
{
    RANGE_FOR_EACH_SPAN (span, keys) {
        e.start = span.start;
        e.end = span.end;
        fn(s->events->ctx, &e);
    }
}

/* A leader serves only after an entry of its term is committed, and every later leader has that
 * entry. So no term between those of two adjacent log entries had a lease. */
static uint64_t previous_term(const struct replica *r)
{
    struct raft_status st;
    uint64_t           term;

    raft_status(r->raft, &st);
    if (st.role != RAFT_LEADER || r->lease != LEASE_OWN || st.term != r->lease_term)
        return 0;
    term = raft_entry_term(r->raft, st.term_start - 1);
    return term != 0 ? term : st.term - 1;
}

static void tell_begun(const struct replica *r)
{
    const struct replicator_events *events = r->s->events;
    struct lease_event              e = event_of(r);

    if (events == NULL)
        return;
    e.previous_term = previous_term(r);
    /* No lease of the parent has served these keys after the term of the split, because a leader
     * applies all earlier entries first. */
    if (e.previous_term == LOG_START_TERM) {
        e.parent_range_id = r->parent_id;
        e.parent_term = r->parent_term;
    }
    tell(r->s, events->lease_begins, r->desc, e);
}

static void continue_after_split(struct replica *r)
{
    const struct replicator_events *events = r->s->events;

    r->lease = LEASE_OWN;
    r->lease_term = r->term;
    replica_report_change(r);
    if (events != NULL)
        tell(r->s, events->lease_continues, r->desc, event_of(r));
}

static void begin(struct replica *r)
{
    struct store *s = r->s;

    r->lease = LEASE_OWN;
    r->lease_term = r->term;
    r->held_from = ++s->versions;
    r->split_from = 0;
    metric_add(&s->metrics.leases, 1);
    metric_gauge_add(&s->metrics.leases_held, 1);
    replica_report_change(r);
    tell_begun(r);
    replica_advance_conf(r);
}

static void drop(struct replica *r)
{
    replica_report_change(r);
    r->lease = LEASE_NONE;
    metric_gauge_add(&r->s->metrics.leases_held, -1);
    closed_ts_note(r);
    replica_end_split(r);
}

void lease_end(struct replica *r)
{
    const struct replicator_events *events = r->s->events;
    struct lease_event              e;

    if (r->lease == LEASE_NONE)
        return;
    e = event_of(r);
    drop(r);
    if (events != NULL)
        tell(r->s, events->lease_ends, r->desc, e);
}

uint64_t lease_give_up(struct replica *right, const struct replica *left)
{
    if (right->lease == LEASE_NONE || left->lease != LEASE_OWN) {
        lease_end(right);
        return 0;
    }
    drop(right);
    return right->held_from;
}

void lease_extend(struct replica *r, const struct range_desc *right, uint64_t held_from)
{
    const struct replicator_events *events = r->s->events;

    if (r->lease == LEASE_NONE)
        return;
    r->held_from = held_from != 0 ? MAX(r->held_from, held_from) : ++r->s->versions;
    if (events != NULL)
        tell(r->s, held_from != 0 ? events->lease_continues : events->lease_begins, right,
             event_of(r));
}

/* Whether no other replica can have served since the evaluator was notified of the lease. */
static bool continues(const struct replica *r, const struct raft_status *st)
{
    /* Even while it cannot serve: a second lease in the same term would have the same stamp. */
    if (r->lease == LEASE_OWN)
        return r->lease_term == st->term && st->role == RAFT_LEADER;
    /* A lease that came with a split lasts until the new group has its first leader, and continues
     * if that is this replica. */
    return st->role == RAFT_LEADER ? st->term_start == LOG_START_INDEX + 1
                                   : st->leader == RAFT_NONE || st->leader == r->id;
}

void lease_update(struct replica *r, const struct raft_status *st)
{
    struct store *s = r->s;
    uint64_t      until_us = raft_lease_until(r->raft);
    bool          may_serve = until_us > env_mono_us(s->env) && r->ceded_from.size == 0;

    if (UNLIKELY(r->drops_lost) && may_serve) {
        replica_advance_conf(r);
        may_serve = false;
    }
    r->lease_until_us = until_us;
    r->lease_serial = s->lease_serial;
    if (r->lease != LEASE_NONE && !continues(r, st))
        lease_end(r);
    if (may_serve && r->lease == LEASE_NONE)
        begin(r);
    else if (may_serve && r->lease == LEASE_INHERITED)
        continue_after_split(r);
}

void lease_change_bounds(struct replica *r)
{
    r->version = ++r->s->versions;
    r->lease_until_us = 0;
    closed_ts_note(r);
}

static bool is_announcing(struct store *s, uint64_t range_id)
{
    const struct replica *r = store_replica(s, range_id);

    if (r == NULL || r->lease == LEASE_NONE || s->events == NULL ||
        s->events->is_announcing == NULL)
        return false;
    RANGE_FOR_EACH_SPAN (span, r->desc) {
        if (s->events->is_announcing(s->events->ctx, span.start, span.end))
            return true;
    }
    return false;
}

status lease_await_known(struct store *s, uint64_t range_id)
{
    uint64_t deadline_us = store_deadline(s, ANNOUNCE_US, 3);

    while (is_announcing(s, range_id) && env_mono_us(s->env) < deadline_us)
        TRY_RETURN(env_sleep_us(s->env, ANNOUNCE_POLL_US));
    return STATUS_OK;
}

/* ---- proposals ---- */

static void settle(struct replica *r, struct proposal *p, status st)
{
    list_remove(&p->link);
    p->st = st;
    p->is_done = true;
    env_signal(r->s->env, &p->done);
}

static status lost(const struct replica *r)
{
    return status_new(ST_SERIALIZATION, "could not commit: the lease of range %llu has moved",
                      (unsigned long long)r->range_id);
}

static status unknown(const struct replica *r)
{
    return status_new(ST_OUTCOME_UNKNOWN,
                      "the leader of range %llu was lost before it could tell whether the "
                      "transaction committed",
                      (unsigned long long)r->range_id);
}

/* The terms in a log never decrease. So once an entry of a later term is applied, unapplied
 * proposals of earlier terms never will be. */
bool proposals_applied(struct replica *r, uint64_t index, uint64_t term)
{
    bool is_own = false;

    LIST_FOR_EACH (link, &r->waiters) {
        struct proposal *p = CONTAINER_OF(link, struct proposal, link);

        if (p->index > index && p->term >= term)
            break;
        is_own = is_own || (p->index == index && p->term == term);
        settle(r, p, p->index == index && p->term == term ? STATUS_OK : lost(r));
    }
    return is_own;
}

static struct proposal *proposal_of(const struct replica *r, uint64_t index, uint64_t term)
{
    LIST_FOR_EACH (link, &r->waiters) {
        struct proposal *p = CONTAINER_OF(link, struct proposal, link);

        if (p->index == index && p->term == term)
            return p;
    }
    return NULL;
}

bool proposals_await(const struct replica *r, uint64_t index, uint64_t term)
{
    return proposal_of(r, index, term) != NULL;
}

void proposals_refuse(struct replica *r, uint64_t index, uint64_t term, status st)
{
    struct proposal *p = proposal_of(r, index, term);

    if (p != NULL)
        settle(r, p, st);
    else
        st_clear(st);
}

void proposals_orphan(struct replica *r)
{
    LIST_FOR_EACH (link, &r->waiters) {
        struct proposal *p = CONTAINER_OF(link, struct proposal, link);

        if (p->deadline_us == 0) {
            p->deadline_us = store_deadline(r->s, ORPHAN_US, 8);
            env_signal(r->s->env, &p->done);
        }
    }
}

void proposals_set_deadline(struct replica *r, uint64_t deadline_us)
{
    if (r->role != RAFT_LEADER)
        return;
    LIST_FOR_EACH (link, &r->waiters) {
        struct proposal *p = CONTAINER_OF(link, struct proposal, link);

        p->deadline_us = deadline_us;
        env_signal(r->s->env, &p->done);
    }
}

void proposals_fail(struct replica *r)
{
    LIST_FOR_EACH (link, &r->waiters)
        settle(r, CONTAINER_OF(link, struct proposal, link), unknown(r));
}

/* Stop waiting for an entry that may still be committed. */
static void abandon(struct proposal *p, struct replica *r, uint64_t range_id)
{
    list_remove(&p->link);
    p->is_done = true;
    if (r != NULL && r->role == RAFT_LEADER)
        r->abandoned = MAX(r->abandoned, p->index);
    if (r == NULL || !r->is_stuck) {
        p->st = status_new(ST_OUTCOME_UNKNOWN,
                           "range %llu has no leader that could tell whether the transaction "
                           "committed",
                           (unsigned long long)range_id);
        return;
    }
    p->st = status_new(ST_OUTCOME_UNKNOWN,
                       "the disks of most replicas of range %llu are full: the transaction commits "
                       "when they have free space, if its leader stays",
                       (unsigned long long)range_id);
}

/* The wait can be cancelled only while most disks of the range are full. */
static void await(struct store *s, struct proposal *p, uint64_t range_id)
{
    bool cancellable = env_set_cancellable(s->env, false);

    while (!p->is_done) {
        struct replica *r = store_replica(s, range_id);
        status          st;

        env_set_cancellable(s->env, cancellable && r != NULL && r->is_stuck);
        st = env_wait(s->env, &p->done, p->deadline_us);
        if (!st_ok(st) && !p->is_done)
            abandon(p, store_replica(s, range_id), range_id);
        st_clear(st);
    }
    env_set_cancellable(s->env, cancellable);
}

/* Append the entry to the log. On success conclude() must follow. */
static status submit(struct replica *r, uint64_t term, uint8_t type, slice data, struct proposal *p)
{
    struct store *s = r->s;

    *p = (struct proposal){.term = term, .index = raft_propose(r->raft, term, type, data)};
    if (p->index == 0)
        return lost(r);
    p->from_us = env_mono_us(s->env);
    env_cond_init(&p->done);
    list_push_back(&r->waiters, &p->link);
    metric_add(&s->metrics.proposals, 1);
    replica_mark(r);
    store_schedule_ready(s);
    return STATUS_OK;
}

static status conclude(struct store *s, struct proposal *p, uint64_t range_id)
{
    struct span_timer timer;

    span_begin_for(s->env, &timer, SPAN_REPLICATION, range_id);
    await(s, p, range_id);
    span_end(s->env, &timer, !st_ok(p->st));
    env_cond_deinit(&p->done);
    if (st_ok(p->st))
        metric_observe(&s->metrics.commit_us, env_mono_us(s->env) - p->from_us);
    return p->st;
}

status replica_propose(struct replica *r, uint64_t term, uint8_t type, slice data)
{
    struct proposal p;

    TRY_RETURN(submit(r, term, type, data, &p));
    return conclude(r->s, &p, r->range_id);
}

/* ---- the replicator ---- */

/* Whether this replica will serve soon, as far as it can tell. */
static bool is_coming(const struct replica *r)
{
    return r->role == RAFT_LEADER || r->lease != LEASE_NONE ||
           (r->role != RAFT_FOLLOWER && r->is_alone);
}

/* Whether a split or a merge is taking the key out of the range. */
static bool is_withheld(const struct replica *r, slice key)
{
    return (r->desc->frozen_for != 0 && !store_has_bug(r->s, STORE_BUG_MERGE_NO_FREEZE)) ||
           (r->withheld != NULL && range_desc_has(r->withheld, key));
}

/* The served keys around `key`, which is in the span `x`. False: the key is withheld. */
static bool find_served(const struct replica_span *x, slice key, struct kv_span *out)
{
    const struct replica *r = x->replica;

    *out = x->keys;
    if (UNLIKELY(is_withheld(r, key)))
        return false;
    if (LIKELY(r->withheld == NULL))
        return true;
    RANGE_FOR_EACH_SPAN (span, r->withheld) {
        if (slice_cmp(span.start, key) < 0)
            out->start = key_max(out->start, span.end);
        else if (key_is_below(span.start, out->end))
            out->end = span.start;
    }
    return true;
}

static enum range_place op_find(struct replicator *base, slice key, struct range_lease *out,
                                uint64_t *leader_node)
{
    const struct replica_span *x = store_span_at(store_of(base), key);
    struct replica            *r;
    struct kv_span             span;

    *leader_node = 0;
    if (x == NULL)
        return RANGE_UNKNOWN;
    r = x->replica;
    if (UNLIKELY(r->is_deferred || r->peer_serial != r->s->peer_serial))
        replica_catch_up(r);
    if (UNLIKELY(!lease_holds(r))) {
        if (is_coming(r))
            return RANGE_SOON;
        *leader_node = replica_node_of(r, r->leader);
        return RANGE_ELSEWHERE;
    }
    if (UNLIKELY(!find_served(x, key, &span)))
        return RANGE_SOON;
    *out = (struct range_lease){
        .range_id = r->range_id,
        .term = r->term,
        .version = r->version,
        .start = span.start,
        .end = span.end,
        .has_others = r->desc->gaps.size > 0 || r->withheld != NULL,
    };
    r->reads++;
    return RANGE_HERE;
}

static bool op_span_of(struct replicator *base, const struct range_lease *lease, slice key,
                       struct kv_span *out)
{
    const struct replica_span *x = store_span_at(store_of(base), key);

    return x != NULL && x->replica->range_id == lease->range_id && find_served(x, key, out);
}

static bool op_holds(struct replicator *base, const struct range_lease *lease)
{
    struct replica *r = store_replica(store_of(base), lease->range_id);

    return r != NULL && r->term == lease->term && r->version == lease->version && lease_holds(r);
}

static bool op_copy(struct replicator *base, slice key, struct range_replica *out)
{
    const struct replica_span *x = store_span_at(store_of(base), key);
    const struct replica      *r = x != NULL ? x->replica : NULL;

    if (r == NULL || r->state != REPLICA_MEMBER)
        return false;
    *out = (struct range_replica){.range_id = r->range_id,
                                  .version = r->version,
                                  .applied = r->applied,
                                  .leader_node = replica_node_of(r, r->leader),
                                  .start = x->keys.start,
                                  .end = x->keys.end};
    return true;
}

static void op_hasten(struct replicator *base, uint64_t range_id)
{
    raft_end_series(store_replica(store_of(base), range_id)->raft);
}

static bool serves_span(const struct replica *r, slice start, slice end)
{
    return range_desc_covers(r->desc, start, end) &&
           (r->withheld == NULL || !range_desc_overlaps(r->withheld, start, end));
}

/* Whether all keys of the batch are still served, after the bounds have changed since it was
 * evaluated. */
static bool serves_batch(const struct replica *r, slice encoded)
{
    struct batch_op op;

    if (is_withheld(r, r->desc->start))
        return false;
    while (batch_take_op(&encoded, &op)) {
        bool is_span = op.kind == BATCH_CLEAR_RANGE;

        if (op.kind == BATCH_PUT_META || op.kind == BATCH_DELETE_META ||
            op.kind == BATCH_CLEAR_META)
            return false; /* a new evaluation will put these into the right range */
        if (is_span ? !serves_span(r, op.key, op.end)
                    : !range_desc_has(r->desc, op.key) || is_withheld(r, op.key))
            return false;
    }
    return true;
}

static bool leads_under(const struct replica *r, const struct range_lease *lease)
{
    return r != NULL && r->term == lease->term && r->role == RAFT_LEADER && !replica_is_halted(r);
}

static bool may_propose(const struct replica *r, const struct range_lease *lease,
                        const struct engine_batch *b)
{
    return leads_under(r, lease) &&
           (r->version == lease->version || serves_batch(r, engine_batch_encoded(b)));
}

/* Such a change waits for multi-part commands, so none may begin. */
static bool changes_bounds(const struct replica *r)
{
    return r->change == CHANGE_SPLIT || r->change == CHANGE_MERGE;
}

status lease_is_gone(const struct range_lease *lease)
{
    return status_new(ST_SERIALIZATION, "could not commit: the lease of range %llu has moved",
                      (unsigned long long)lease->range_id);
}

/* Wait while the leader has too much uncommitted: a refused proposal would not be repeated. Do not
 * wait for full disks. */
static status await_capacity(struct store *s, const struct replicator_proposal *q,
                             struct replica **out)
{
    const struct range_lease  *lease = &q->lease;
    const struct engine_batch *b = q->batch;

    for (;;) {
        struct replica *r = store_replica(s, lease->range_id);

        if (!may_propose(r, lease, b) || s->is_closing)
            return lease_is_gone(lease);
        TRY_RETURN(replica_check_space(r, q->purpose));
        *out = r;
        if (!raft_is_busy(r->raft) &&
            !(changes_bounds(r) && parts_wanted(s, engine_batch_encoded(b))))
            return STATUS_OK;
        TRY_RETURN(env_sleep_us(s->env, 1000));
    }
}

static uint64_t log_space_for(const struct replicator_proposal *q)
{
    return engine_batch_encoded(q->batch).size + ENTRY_OVERHEAD;
}

/* A proposal cannot be withdrawn if the disk turns out to be full. So reserve log space for all
 * proposals in progress before proposing. */
static status begin_proposal(struct store *s, struct replicator_proposal *q, struct proposal *p)
{
    slice           encoded = engine_batch_encoded(q->batch);
    struct replica *r = NULL;
    bool            takes_no_space = store_takes_no_space(q->purpose), is_packed;

    pace_proposal(s, &q->lease, encoded.size);
    q->is_appended = false;
    s->reserved += log_space_for(q);
    TRY_RETURN(raft_log_reserve(s->log, s->reserved, takes_no_space));
    TRY_RETURN(await_capacity(s, q, &r));
    r->writes++;
    if (parts_wanted(s, encoded))
        return parts_propose(r, &q->lease, ENTRY_WHOLE, q->txn_id, encoded);
    buf_reset(&s->scratch);
    buf_put_varint(&s->scratch, q->txn_id);
    /* The previous release skips an ENTRY_PACKED. */
    is_packed = !takes_no_space && q->batch->count > 1 &&
                rpc_has_version(s->o.rpc, RPC_VERSION_6) && batch_pack(encoded, &s->scratch);
    if (!is_packed)
        buf_append_slice(&s->scratch, encoded);
    TRY_RETURN(submit(r, q->lease.term, is_packed ? ENTRY_PACKED : ENTRY_COMMAND,
                      buf_slice(&s->scratch), p));
    q->is_appended = true;
    return STATUS_OK;
}

static void op_propose_all(struct replicator *base, struct replicator_proposal *all, size_t count)
{
    struct store    *s = store_of(base);
    struct proposal  only = {0};
    struct proposal *waits = count > 1 ? heap_must_alloc(s->heap, count, sizeof *waits) : &only;

    for (size_t i = 0; i < count; i++)
        all[i].st = begin_proposal(s, &all[i], &waits[i]);
    for (size_t i = 0; i < count; i++) {
        if (all[i].is_appended)
            all[i].st = conclude(s, &waits[i], all[i].lease.range_id);
        s->reserved -= log_space_for(&all[i]);
    }
    if (waits != &only)
        heap_free(waits);
}

static status op_propose(struct replicator *base, const struct range_lease *lease, uint64_t txn_id,
                         const struct engine_batch *batch)
{
    struct replicator_proposal q = {
        .lease = *lease, .txn_id = txn_id, .batch = batch, .purpose = engine_batch_encoded(batch)};

    op_propose_all(base, &q, 1);
    return q.st;
}

static status propose_file(struct store *s, const struct range_lease *lease, slice file, hlc_ts ts)
{
    struct replica *r;

    TRY_RETURN(raft_log_reserve(s->log, s->reserved, false));
    while (leads_under(r = store_replica(s, lease->range_id), lease) && changes_bounds(r))
        TRY_RETURN(env_sleep_us(s->env, 1000));
    if (!leads_under(r, lease) || is_withheld(r, r->desc->start) ||
        (r->version != lease->version && !store_has_bug(s, STORE_BUG_FILE_NO_BOUNDS)))
        return lease_is_gone(lease);
    r->writes++;
    return parts_propose(r, lease, ENTRY_FILE, ts, file);
}

static status op_propose_file(struct replicator *base, const struct range_lease *lease, slice file,
                              hlc_ts ts)
{
    struct store *s = store_of(base);
    uint64_t      space = file.size + (file.size / s->o.part_size + 2) * ENTRY_OVERHEAD;
    status        st;

    if (store_lacks_table_space(s))
        return budget_error(BUDGET_DISK, NULL, "the disk has no space for a sorted file");
    file_await_compactions(s);
    pace_proposal(s, lease, file.size);
    s->reserved += space;
    st = propose_file(s, lease, file, ts);
    s->reserved -= space;
    return st;
}

static status op_outcome(struct replicator *base, const struct range_lease *lease, uint64_t txn_id,
                         struct commit_outcome *out)
{
    struct store         *s = store_of(base);
    const struct replica *r = store_replica(s, lease->range_id);
    uint64_t              since_us;

    if (!op_holds(base, lease))
        return lease_is_gone(lease);
    since_us = MAX(outcomes_since_us(s->outcomes), r->remembers_us);
    out->memory_us = r->is_alone || r->applied < r->abandoned ? 0 : env_mono_us(s->env) - since_us;
    out->committed = outcomes_has(s->outcomes, txn_id);
    return STATUS_OK;
}

static void op_set_events(struct replicator *base, const struct replicator_events *events)
{
    struct store *s = store_of(base);

    s->events = events;
    for (size_t i = 0; events != NULL && i < s->replica_count; i++) {
        if (s->by_start[i]->lease != LEASE_NONE)
            tell_begun(s->by_start[i]);
    }
}

static enum peer_health op_health(struct replicator *base, uint64_t node_id)
{
    return liveness_health(store_of(base)->live, node_id);
}

/* The replicator is a part of the store, which store_close() frees. */
static void op_free(struct replicator *base)
{
    op_set_events(base, NULL);
}

const struct replicator_ops store_replicator_ops = {
    .find = op_find,
    .holds = op_holds,
    .copy = op_copy,
    .propose = op_propose,
    .propose_all = op_propose_all,
    .propose_file = op_propose_file,
    .outcome = op_outcome,
    .health = op_health,
    .may_ingest = store_may_ingest,
    .ingest = store_ingest,
    .set_events = op_set_events,
    .free = op_free,
    .hasten = op_hasten,
    .span_of = op_span_of,
};
