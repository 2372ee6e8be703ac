/* Replica changes and lease transfers. Like splits and merges, they begin at the leaseholder. A
 * range has one change at a time (r->change), which computes the next descriptor from the current
 * one. */
#include "range/replica/store_internal.h"

#include "base/search.h"

enum {
    CATCH_UP_US = 60 * 1000 * 1000, /* for a new replica, without progress */
    SILENT_US = 5 * 1000 * 1000,    /* then its silent node is no longer waited for */
    LEAVE_US = 10 * 1000 * 1000,    /* to leave a joint configuration */
    TRANSFER_US = 2 * 1000 * 1000,
    TRANSFER_TRIES = 20, /* with pauses, while the leader does not know the target's log */
    PAUSE_US = 5 * 1000,
    NEAR_ENTRIES = 16, /* a replica this close to the leader has caught up */
};

status store_not_here(struct store *s, uint64_t range_id)
{
    struct replica *r = store_replica(s, range_id);
    uint64_t        node = r != NULL ? replica_node_of(r, r->leader) : 0;
    status st = status_new(ST_WRONG_STATE, "this node does not hold the lease of range %llu",
                           (unsigned long long)range_id);

    return node != 0 ? status_hint(st, "Node %llu does.", (unsigned long long)node) : st;
}

status store_begin_change(struct store *s, uint64_t range_id, enum range_change change,
                          struct replica **out)
{
    struct replica *r = store_replica(s, range_id);

    if (r == NULL || !lease_holds(r))
        return store_not_here(s, range_id);
    if (r->change != CHANGE_NONE || r->withheld != NULL || range_desc_is_joint(r->desc) ||
        replica_is_merging(r))
        return status_new(ST_OBJECT_IN_USE, "range %llu is being changed already",
                          (unsigned long long)range_id);
    r->change = change;
    *out = r;
    return STATUS_OK;
}

void store_end_change(struct store *s, uint64_t range_id, uint64_t replica_id)
{
    struct replica *r = store_replica(s, range_id);

    if (r != NULL && r->id == replica_id)
        r->change = CHANGE_NONE;
}

/* ---- changes that may move a lease ---- */

void store_on_lease_move(struct store *s, store_lease_move_fn *fn, void *ctx)
{
    while (s->lease_moves > 0)
        env_wait_uncancelled(s->env, &s->idle);
    s->on_lease_move = fn;
    s->on_lease_move_ctx = ctx;
}

bool store_begin_lease_move(struct store *s, uint64_t range_id)
{
    if (s->on_lease_move == NULL || store_replica(s, range_id) == NULL)
        return false;
    s->lease_moves++;
    s->on_lease_move(s->on_lease_move_ctx, range_id, true);
    return true;
}

void store_end_lease_move(struct store *s, uint64_t range_id)
{
    s->on_lease_move(s->on_lease_move_ctx, range_id, false);
    s->lease_moves--;
    env_broadcast(s->env, &s->idle);
}

/* ---- initial logs ---- */

static status begin_log(struct store *s, uint64_t range_id, struct raft_batch *b, bool sync)
{
    struct raft_entry      e = {.index = LOG_START_INDEX, .term = LOG_START_TERM};
    struct raft_hard_state hard;

    if (raft_log_last(s->log, range_id) < LOG_START_INDEX) { /* otherwise it has advanced since */
        raft_log_hard_state(s->log, range_id, &hard);        /* it may have voted before */
        hard.term = MAX(hard.term, (uint64_t)LOG_START_TERM);
        hard.commit = LOG_START_INDEX;
        TRY_RETURN(raft_batch_append(b, range_id, &e));
        raft_batch_set_hard_state(b, range_id, &hard);
    }
    b->may_use_reserve = true; /* a committed split may use the log reserve */
    return raft_log_write(s->log, b, sync);
}

static status begin_first_log(struct store *s)
{
    struct raft_batch b;
    status            st;

    raft_batch_init(&b, s->heap);
    st = begin_log(s, RANGE_FIRST, &b, true);
    raft_batch_deinit(&b);
    return st;
}

/* Also writes the commit index of `left`, so that a restart which finds the new log applies the
 * split. Otherwise a snapshot or a removal of `left` could leave a log without state, to which no
 * leader sends a snapshot. Waits for a pending write of `left`, which may have a newer term or
 * vote. */
status store_begin_right_log(const struct replica *left, uint64_t index, uint64_t range_id)
{
    struct store          *s = left->s;
    struct raft_hard_state hard;
    struct raft_batch      b;
    status                 st;

    for (;;) {
        raft_log_hard_state(s->log, left->range_id, &hard);
        if (hard.commit >= index || left->writes_pending == 0)
            break;
        TRY_RETURN(store_check_running(s));
        env_wait_uncancelled(s->env, &s->idle);
    }
    raft_batch_init(&b, s->heap);
    if (hard.commit < index) {
        hard.commit = index;
        raft_batch_set_hard_state(&b, left->range_id, &hard);
    }
    st = begin_log(s, range_id, &b, false);
    raft_batch_deinit(&b);
    return st;
}

status store_make_first(struct store *s)
{
    struct range_desc   d = {.id = RANGE_FIRST,
                             .generation = 1,
                             .next_replica_id = 2,
                             .replica_count = 1,
                             .replicas = {{.node_id = s->o.node_id, .replica_id = 1}}};
    struct engine_batch b;
    status              st;

    if (store_spent_ids(s, RANGE_FIRST) > 0)
        return STATUS_OK; /* it was here, and has moved */
    TRY_RETURN(begin_first_log(s));
    engine_batch_init(&b, s->heap);
    st = range_desc_put(&b, &d);
    if (st_ok(st))
        st = engine_commit(s->o.engine, &b, true);
    engine_batch_deinit(&b);
    if (st_ok(st))
        replica_new(s, RANGE_FIRST, 1, &d)->applied = LOG_START_INDEX;
    return st;
}

/* ---- configurations ---- */

/* Propose the next descriptor as a configuration. The group may still be busy with the last one. */
static status propose_conf(struct store *s, uint64_t range_id, struct range_desc *next)
{
    struct replica *r = store_replica(s, range_id);
    struct buf      data;
    status          st = STATUS_OK;

    next->generation = r != NULL ? r->desc->generation + 1 : 0;
    buf_init(&data, s->heap);
    range_desc_encode(next, &data);
    for (;;) {
        struct raft_status now;

        r = store_replica(s, range_id);
        if (r == NULL || r->role != RAFT_LEADER || replica_is_halted(r) || s->is_closing) {
            st = store_not_here(s, range_id);
            break;
        }
        raft_status(r->raft, &now);
        if (!now.conf_pending && now.transferring == 0) {
            st = replica_propose(r, r->term, RAFT_ENTRY_CONF, buf_slice(&data));
            break;
        }
        st = env_sleep_us(s->env, PAUSE_US);
        if (!st_ok(st))
            break;
    }
    buf_deinit(&data);
    return st;
}

static void add_learners(struct range_desc *d, const struct replica_change *change)
{
    for (size_t i = 0; i < change->add_count; i++) {
        if (range_desc_on_node(d, change->add[i]) == NULL)
            d->replicas[d->replica_count++] = (struct replica_desc){
                .node_id = change->add[i],
                .replica_id = d->next_replica_id++,
                .type = REPLICA_LEARNER,
            };
    }
}

static void drop_replica(struct range_desc *d, size_t position)
{
    memmove(d->replicas + position, d->replicas + position + 1,
            (--d->replica_count - position) * sizeof d->replicas[0]);
}

static void enter_joint(struct range_desc *d, const struct replica_change *change)
{
    for (size_t i = 0; i < d->replica_count;) {
        struct replica_desc *r = &d->replicas[i];

        if (u64s_contain(change->remove, change->remove_count, r->node_id)) {
            if (!replica_type_votes(r->type)) {
                drop_replica(d, i);
                continue;
            }
            r->type = REPLICA_OUTGOING;
        } else if (u64s_contain(change->add, change->add_count, r->node_id) &&
                   !replica_type_votes(r->type)) {
            r->type = change->adds_non_voters ? REPLICA_NON_VOTER : REPLICA_INCOMING;
        }
        i++;
    }
}

static bool has_future(const struct replica *r)
{
    for (size_t i = 0; i < r->desc->replica_count; i++) {
        const struct replica_desc *d = &r->desc->replicas[i];

        if ((d->type == REPLICA_VOTER || d->type == REPLICA_INCOMING) &&
            !replica_is_node_lost(r, d->node_id))
            return true;
    }
    return false;
}

/* Move to the new half, or back to the old one if all voters of the new half were declared lost. */
static void leave_joint(struct range_desc *d, bool forward)
{
    enum replica_type dropped = forward ? REPLICA_OUTGOING : REPLICA_INCOMING;

    for (size_t i = 0; i < d->replica_count;) {
        if (d->replicas[i].type == dropped) {
            drop_replica(d, i);
            continue;
        }
        if (replica_type_votes(d->replicas[i].type))
            d->replicas[i].type = REPLICA_VOTER;
        i++;
    }
}

/* A copy of the descriptor, to be changed and freed by the caller. A survivor may have missed changes.
 * Those have used replica ids, which their nodes now refuse. */
static struct range_desc *draft_conf(const struct replica *r)
{
    enum { MISSED_IDS_MAX = 10000 };
    struct range_desc *d = range_desc_copy(r->s->heap, r->desc);

    if (r->lost_count > 0)
        d->next_replica_id += MISSED_IDS_MAX;
    return d;
}

static void enter_joint_without_lost(const struct replica *r, struct range_desc *d)
{
    enter_joint(d, &(struct replica_change){.add = &r->s->o.node_id,
                                            .add_count = 1,
                                            .remove = r->lost,
                                            .remove_count = r->lost_count});
}

static bool must_change_conf(const struct replica *r)
{
    return r->role == RAFT_LEADER &&
           (range_desc_is_joint(r->desc) || (r->drops_lost && r->ceded_from.size == 0));
}

struct leaving {
    struct store *s;
    uint64_t      range_id, replica_id;
};

static void leave_fiber(struct env *env, void *arg)
{
    struct leaving *l = arg;
    struct store   *s = l->s;
    struct replica *r;

    while ((r = store_replica(s, l->range_id)) != NULL && r->id == l->replica_id &&
           must_change_conf(r) && !s->is_closing && !s->is_stopped) {
        struct range_desc *next = draft_conf(r);

        if (range_desc_is_joint(next))
            leave_joint(next, has_future(r));
        else
            enter_joint_without_lost(r, next);
        st_clear(propose_conf(s, l->range_id, next));
        heap_free(next);
        st_clear(env_sleep_us(env, PAUSE_US));
    }
    if (r != NULL && r->id == l->replica_id)
        r->is_leaving = false;
    heap_free(l);
    store_background_ended(s);
}

/* Any leader of a joint configuration leaves it, not only the one that entered it. */
void replica_advance_conf(struct replica *r)
{
    struct leaving *l;
    status          st;

    if (r->is_leaving || !must_change_conf(r))
        return;
    l = heap_must_alloc(r->s->heap, 1, sizeof *l);
    *l = (struct leaving){.s = r->s, .range_id = r->range_id, .replica_id = r->id};
    st = store_spawn(r->s, "joint configuration", leave_fiber, l);
    r->is_leaving = st_ok(st);
    if (!st_ok(st))
        heap_free(l);
    st_clear(st);
}

/* ---- lost nodes ---- */

static size_t lost_replicas(const struct range_desc *d, const uint64_t *nodes, size_t count,
                            uint64_t *out)
{
    size_t n = 0;

    for (size_t i = 0; i < d->replica_count; i++) {
        if (u64s_contain(nodes, count, d->replicas[i].node_id))
            out[n++] = d->replicas[i].node_id;
    }
    return n;
}

/* An existing leader must not simply continue without them, but one that was elected since may. */
void store_declare_lost(struct store *s, uint64_t range_id, const uint64_t *nodes, size_t count,
                        uint64_t term)
{
    struct replica *r = merge_awaits_right(s, range_id) ? NULL : store_replica(s, range_id);
    uint64_t        lost[REPLICAS_MAX];
    size_t          lost_count;
    bool            has_changed;

    if (r == NULL || r->desc == NULL || replica_is_halted(r))
        return;
    lost_count = lost_replicas(r->desc, nodes, count, lost);
    has_changed =
        lost_count != r->lost_count || memcmp(lost, r->lost, lost_count * sizeof *lost) != 0;
    if (has_changed || r->role != RAFT_LEADER)
        raft_skip_terms(r->raft, term);
    memcpy(r->lost, lost, sizeof lost);
    r->lost_count = lost_count;
    replica_mark(r);
    store_schedule_ready(s);
}

void store_drop_lost(struct store *s, uint64_t range_id)
{
    struct replica *r = store_replica(s, range_id);

    if (r != NULL)
        r->drops_lost = r->lost_count > 0;
}

/* ---- changes of replicas ---- */

static status check_replicas(const struct range_desc *d, const struct replica_change *change)
{
    size_t voters = 0;

    for (size_t i = 0; i < d->replica_count; i++)
        voters += d->replicas[i].type == REPLICA_VOTER &&
                  !u64s_contain(change->remove, change->remove_count, d->replicas[i].node_id);
    for (size_t i = 0; i < change->add_count; i++) {
        const struct replica_desc *r = range_desc_on_node(d, change->add[i]);

        if (r != NULL && r->type != REPLICA_LEARNER &&
            (r->type != REPLICA_NON_VOTER || change->adds_non_voters))
            return status_new(ST_DUPLICATE_OBJECT, "range %llu has a replica on node %llu already",
                              (unsigned long long)d->id, (unsigned long long)change->add[i]);
        if (u64s_contain(change->remove, change->remove_count, change->add[i]))
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "cannot add and remove the replica on node %llu at once",
                              (unsigned long long)change->add[i]);
    }
    if (voters == 0 && (change->add_count == 0 || change->adds_non_voters))
        return status_new(ST_INVALID_PARAMETER_VALUE, "cannot remove all replicas of range %llu",
                          (unsigned long long)d->id);
    if (d->replica_count + change->add_count > REPLICAS_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "a range has %d replicas at most", REPLICAS_MAX);
    return STATUS_OK;
}

/* A responsive voter is not removed without a replacement if the remaining voters would have no
 * responsive majority. The range would be lost with its leader, before the leader could revert the
 * change. */
static bool may_remove(struct store *s, const struct range_desc *d,
                       const struct replica_change *change)
{
    size_t staying = 0, answering = 0;
    bool   loses_one = false;

    for (const struct replica_desc *r = d->replicas; r < d->replicas + d->replica_count; r++) {
        bool answers = store_supports(s, r->node_id);

        if (r->type != REPLICA_VOTER)
            continue;
        if (u64s_contain(change->remove, change->remove_count, r->node_id)) {
            loses_one |= answers;
        } else {
            staying++;
            answering += answers;
        }
    }
    return !loses_one || 2 * answering > staying;
}

static bool has_caught_up(struct replica *r, const struct replica_change *change)
{
    struct raft_peer   peers[RAFT_MEMBERS_MAX];
    size_t             count = raft_peers(r->raft, peers, ARRAY_LEN(peers));
    struct raft_status now;

    raft_status(r->raft, &now);
    for (size_t i = 0; i < count; i++) {
        if (u64s_contain(change->add, change->add_count, replica_node_of(r, peers[i].id)) &&
            (peers[i].match < LOG_START_INDEX || peers[i].match + NEAR_ENTRIES < now.last))
            return false;
    }
    return true;
}

/* A node that is down, or has left the cluster, would block the repair of this range and of all
 * ranges queued after it. */
static status check_timeouts(struct store *s, uint64_t range_id,
                             const struct replica_change *change, uint64_t waited_us)
{
    if (change->add_count == 0 && waited_us >= SILENT_US)
        return status_new(ST_TIMED_OUT, "too few of the other replicas of range %llu answer",
                          (unsigned long long)range_id);
    for (size_t i = 0; i < change->add_count; i++) {
        if (MIN(store_silence_us(s, change->add[i]), waited_us) > SILENT_US)
            return status_new(ST_TIMED_OUT, "node %llu does not answer",
                              (unsigned long long)change->add[i]);
    }
    if (waited_us >= CATCH_UP_US)
        return status_new(ST_TIMED_OUT, "the new replicas of range %llu do not catch up",
                          (unsigned long long)range_id);
    return STATUS_OK;
}

/* Wait until the new replicas have caught up or, without any, until enough of the remaining ones
 * answer: a new leader may not have heard them yet. */
static status await_future_voters(struct store *s, uint64_t range_id,
                                  const struct replica_change *change)
{
    uint64_t begun_us = env_mono_us(s->env), looked_us = begun_us, far_us = 0, now_us;
    uint64_t sent = 0; /* a repeated snapshot makes progress only beyond this */

    for (;;) {
        struct replica *r = store_replica(s, range_id);

        if (r == NULL || r->role != RAFT_LEADER || replica_is_halted(r) || s->is_closing)
            return store_not_here(s, range_id);
        if (has_caught_up(r, change) &&
            ((change->add_count > 0 && !change->adds_non_voters) || may_remove(s, r->desc, change)))
            return STATUS_OK;
        now_us = env_mono_us(s->env);
        if (r->snapshot_bytes > sent) {
            sent = r->snapshot_bytes;
            begun_us = looked_us = now_us;
            far_us = 0;
        }
        /* A resumable snapshot has its own timeouts. The bound is for one that fails repeatedly. */
        if (r->resumable_snapshots > 0 && far_us < 10 * (uint64_t)CATCH_UP_US)
            far_us += now_us - looked_us;
        else
            TRY_RETURN(check_timeouts(s, range_id, change, now_us - begun_us - far_us));
        looked_us = now_us;
        TRY_RETURN(env_sleep_us(s->env, PAUSE_US));
    }
}

/* Wait until the replica here knows of no joint configuration; it may be gone then. */
static status await_left(struct store *s, uint64_t range_id)
{
    uint64_t deadline_us = env_deadline(s->env, LEAVE_US);

    for (;;) {
        struct replica *r = store_replica(s, range_id);

        if (r == NULL || r->desc == NULL || !range_desc_is_joint(r->desc))
            return STATUS_OK;
        TRY_RETURN(env_wait(s->env, &s->changed, deadline_us));
    }
}

typedef void change_fn(struct range_desc *d, const struct replica_change *change);

static status change_desc(struct store *s, uint64_t range_id, change_fn *fn,
                          const struct replica_change *change)
{
    struct replica    *r = store_replica(s, range_id);
    struct range_desc *next;
    status             st;

    if (r == NULL || r->desc == NULL)
        return store_not_here(s, range_id);
    next = draft_conf(r);
    fn(next, change);
    st = propose_conf(s, range_id, next);
    heap_free(next);
    return st;
}

static status change_replicas(struct store *s, uint64_t range_id,
                              const struct replica_change *change)
{
    bool   leaves = u64s_contain(change->remove, change->remove_count, s->o.node_id), told;
    status st;

    if (change->add_count > 0)
        TRY_RETURN(change_desc(s, range_id, add_learners, change));
    TRY_RETURN(await_future_voters(s, range_id, change));
    if (leaves)
        TRY_RETURN(lease_await_known(s, range_id));
    told = leaves && store_begin_lease_move(s, range_id);
    st = change_desc(s, range_id, enter_joint, change);
    if (st_ok(st))
        st = await_left(s, range_id);
    if (told)
        store_end_lease_move(s, range_id);
    return st;
}

static void drop_learners(struct range_desc *d, const struct replica_change *change)
{
    for (size_t i = d->replica_count; i-- > 0;) {
        if (d->replicas[i].type == REPLICA_LEARNER &&
            u64s_contain(change->add, change->add_count, d->replicas[i].node_id))
            drop_replica(d, i);
    }
}

status store_change_replicas(struct store *s, uint64_t range_id,
                             const struct replica_change *change)
{
    struct replica *r;
    uint64_t        replica_id;
    status          st;

    TRY_RETURN(store_begin_change(s, range_id, CHANGE_REPLICAS, &r));
    replica_id = r->id;
    st = check_replicas(r->desc, change);
    if (st_ok(st)) {
        st = change_replicas(s, range_id, change);
        r = store_replica(s, range_id);
        if (!st_ok(st) && r != NULL && lease_holds(r) && !range_desc_is_joint(r->desc))
            st_clear(change_desc(s, range_id, drop_learners, change));
    }
    store_end_change(s, range_id, replica_id);
    return st_ok(st) ? st : status_wrap(st, "could not change the replicas");
}

/* ---- transfers ---- */

/* If *has_begun is false, the state of the target's log is not known yet, and was requested. */
static status begin_transfer(struct store *s, uint64_t range_id, uint64_t node_id, bool may_wait,
                             bool *has_begun)
{
    struct replica            *r = store_replica(s, range_id);
    const struct replica_desc *to;
    bool                       is_possible;

    if (r == NULL || !lease_holds(r))
        return store_not_here(s, range_id);
    to = range_desc_on_node(r->desc, node_id);
    if (to == NULL || !replica_type_votes(to->type) || to->type == REPLICA_OUTGOING)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "range %llu has no voting replica on node %llu",
                          (unsigned long long)range_id, (unsigned long long)node_id);
    *has_begun = to->replica_id == r->id;
    if (*has_begun)
        return STATUS_OK;
    is_possible = r->change != CHANGE_MERGE && r->repairs_id != to->replica_id &&
                  liveness_is_reachable(s->live, node_id);
    *has_begun = is_possible && raft_transfer(r->raft, to->replica_id);
    replica_mark(r);
    store_schedule_ready(s);
    if (*has_begun || (is_possible && may_wait))
        return STATUS_OK;
    return status_new(ST_WRONG_STATE, "node %llu cannot take the lease of range %llu now",
                      (unsigned long long)node_id, (unsigned long long)range_id);
}

static status transfer(struct store *s, uint64_t range_id, uint64_t node_id)
{
    uint64_t        deadline_us = store_deadline(s, TRANSFER_US, 4);
    struct replica *r;
    bool            has_begun = false;

    for (int tries = 1;; tries++) {
        TRY_RETURN(begin_transfer(s, range_id, node_id, tries < TRANSFER_TRIES, &has_begun));
        if (has_begun)
            break;
        TRY_RETURN(env_sleep_us(s->env, PAUSE_US));
    }
    while ((r = store_replica(s, range_id)) != NULL && replica_node_of(r, r->leader) != node_id)
        TRY_RETURN(env_wait(s->env, &s->changed, deadline_us));
    return STATUS_OK;
}

status store_transfer_lease(struct store *s, uint64_t range_id, uint64_t node_id)
{
    bool   leaves = node_id != s->o.node_id, told;
    status st;

    if (leaves)
        TRY_RETURN(lease_await_known(s, range_id));
    told = leaves && store_begin_lease_move(s, range_id);
    st = transfer(s, range_id, node_id);
    if (told)
        store_end_lease_move(s, range_id);
    return st;
}
