/* Merging two ranges, at the store that holds both leases (docs/design/05-replication.md).
 *
 *     1. wait until all replicas of both ranges are caught up
 *     2. right log: the freeze entry, a descriptor that names the left range and its generation
 *     3. wait until ALL replicas of the right range have the freeze entry in their logs
 *     4. left log: ENTRY_MERGE, valid only at that generation (merge_apply.c)
 *
 * Nothing here cleans up after a failure, because this store may be gone by then; merge_cleanup.c
 * does that. */
#include "range/replica/store_internal.h"
#include "rpc/version.h"

enum {
    READY_US = 1000 * 1000, /* for step 1, and for a new term */
    FROZEN_US = 250 * 1000, /* for step 3; the keys of the right range are not served meanwhile */
    READY_POLL_US = 2000,
    FROZEN_POLL_US = 200,
};

struct side {
    uint64_t        range_id, replica_id, term;
    uint64_t        index; /* that all its replicas must have */
    struct replica *r;     /* valid from find_sides() to the next yield */
};

struct merge {
    struct store *s;
    struct side   left, right;
};

/* ---- conditions ---- */

static bool has_replicas_of(const struct range_desc *a, const struct range_desc *b)
{
    for (size_t i = 0; i < b->replica_count; i++) {
        const struct replica_desc *d = range_desc_on_node(a, b->replicas[i].node_id);

        if (d == NULL || d->type != b->replicas[i].type ||
            (d->type != REPLICA_VOTER && d->type != REPLICA_NON_VOTER))
            return false;
    }
    return true;
}

static status check_pair(const struct store *s, const struct range_desc *left,
                         const struct range_desc *right)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct range_desc           merged;

    if (slice_cmp(left->start, right->start) >= 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "the first one begins after the second");
    merged = range_merged(a, left, right);
    TRY_RETURN(store_check_spans(s, &merged));
    if (!has_replicas_of(left, right) || !has_replicas_of(right, left))
        return status_new(ST_WRONG_STATE, "their replicas are not voters on the same nodes");
    return STATUS_OK;
}

static status find_side(struct store *s, struct side *side)
{
    struct replica *r = store_replica(s, side->range_id);

    side->r = r;
    if (r == NULL || r->id != side->replica_id || r->term != side->term || !lease_holds(r) ||
        s->is_closing)
        return store_not_here(s, side->range_id);
    return STATUS_OK;
}

static status find_sides(struct merge *m)
{
    TRY_RETURN(find_side(m->s, &m->left));
    return find_side(m->s, &m->right);
}

static bool all_have(const struct side *side)
{
    struct raft_peer peers[RAFT_MEMBERS_MAX];
    size_t           count = raft_peers(side->r->raft, peers, ARRAY_LEN(peers));

    for (size_t i = 0; i < count; i++) {
        if (peers[i].match < side->index ||
            !store_supports(side->r->s, replica_node_of(side->r, peers[i].id)))
            return false;
    }
    return true;
}

static bool is_steady(const struct side *side)
{
    struct raft_status now;

    raft_status(side->r->raft, &now);
    return !now.conf_pending && now.transferring == 0 && !side->r->is_stuck;
}

static bool is_ready(const struct merge *m)
{
    return is_steady(&m->left) && is_steady(&m->right) && m->right.r->multipart_count == 0 &&
           (store_has_bug(m->s, STORE_BUG_MERGE_NO_WAIT) ||
            (all_have(&m->left) && all_have(&m->right)));
}

static bool is_frozen_everywhere(const struct merge *m)
{
    return all_have(&m->right) || store_has_bug(m->s, STORE_BUG_MERGE_NO_WAIT);
}

/* On success the replicas of both sides are found. */
static status await_sides(struct merge *m, bool (*is_done)(const struct merge *m),
                          uint64_t timeout_us, uint64_t poll_us)
{
    uint64_t deadline_us = store_deadline(m->s, timeout_us, 3);

    for (;;) {
        TRY_RETURN(find_sides(m));
        if (is_done(m))
            return STATUS_OK;
        if (env_mono_us(m->s->env) >= deadline_us)
            return status_new(ST_TIMED_OUT, "a replica is down or behind");
        TRY_RETURN(env_sleep_us(m->s->env, poll_us));
    }
}

/* ---- the steps ---- */

/* Step 1. A replica of the left range that has its log up to here needs no older snapshot, so each
 * store knows that it must keep its right replica (merge_cleanup.c). */
static status await_ready(struct merge *m)
{
    TRY_RETURN(find_sides(m));
    m->left.index = m->left.r->applied;
    m->right.index = m->right.r->applied;
    return await_sides(m, is_ready, READY_US, READY_POLL_US);
}

/* A lease is identified by its range and term, and the next lease takes over the locks with that
 * stamp. So a key must not return to a term that has served it, if another store may have served it
 * since. */
static bool needs_new_term(const struct merge *m)
{
    return m->left.r->split_from != 0 && m->right.r->held_from > m->left.r->split_from &&
           !store_has_bug(m->s, STORE_BUG_MERGE_SAME_TERM);
}

static status renew_left(struct merge *m)
{
    struct store   *s = m->s;
    struct replica *r = m->left.r;
    uint64_t        deadline_us = store_deadline(s, READY_US, 4), generation = r->desc->generation;

    raft_renew(r->raft);
    replica_mark(r);
    store_process_ready(s);
    while ((r = store_replica(s, m->left.range_id)) != NULL && !lease_holds(r) &&
           env_mono_us(s->env) < deadline_us)
        TRY_RETURN(env_sleep_us(s->env, READY_POLL_US));
    if (r == NULL || r->desc == NULL || r->desc->generation != generation)
        return store_not_here(s, m->left.range_id);
    m->left.term = r->term;
    return await_ready(m);
}

/* Step 2. The range stops serving before the freeze is proposed, so no command follows it. */
static status freeze_right(struct merge *m)
{
    struct replica        *r = m->right.r;
    struct range_desc      frozen = *r->desc;
    SCOPED(buf) struct buf data = {.heap = env_heap(m->s->env)};
    status                 st;

    frozen.generation++;
    frozen.frozen_for = m->left.r->desc->generation;
    if (rpc_has_version(m->s->o.rpc, RPC_VERSION_6)) {
        frozen.left_id = m->left.range_id;
        frozen.frozen_ts = hlc_last(m->s->o.clock);
    }
    range_desc_encode(&frozen, &data);
    if (!store_has_bug(m->s, STORE_BUG_MERGE_NO_FREEZE))
        replica_stop_serving(r, r->desc);
    st = replica_propose(r, r->term, RAFT_ENTRY_CONF, buf_slice(&data));
    r = store_replica(m->s, m->right.range_id);
    if (r == NULL || r->id != m->right.replica_id)
        return st;
    if (status_code(st) == ST_SERIALIZATION) /* the freeze will never be applied */
        replica_end_split(r);
    m->right.index = r->applied;
    return st;
}

/* Step 4. */
static status propose_merge(const struct merge *m)
{
    const struct range_desc *right = m->right.r->desc;
    SCOPED(buf) struct buf   data = {.heap = env_heap(m->s->env)};

    if (!range_awaits_merge(right, m->left.r->desc))
        return status_new(ST_OBJECT_IN_USE, "one of them has changed meanwhile");
    buf_put_varint(&data, m->right.index);
    range_desc_encode(right, &data);
    return replica_propose(m->left.r, m->left.term, ENTRY_MERGE, buf_slice(&data));
}

static status run_steps(struct merge *m)
{
    TRY_RETURN(await_ready(m));
    if (needs_new_term(m)) {
        TRY_RETURN(lease_await_known(m->s, m->left.range_id));
        TRY_RETURN(await_ready(m));
        TRY_RETURN(renew_left(m));
    }
    TRY_RETURN(freeze_right(m));
    TRY_RETURN(await_sides(m, is_frozen_everywhere, FROZEN_US, FROZEN_POLL_US));
    return propose_merge(m);
}

static status merge_pair(struct merge *m)
{
    bool   told_left, told_right;
    status st;

    TRY_RETURN(check_pair(m->s, m->left.r->desc, m->right.r->desc));
    told_left = store_begin_lease_move(m->s, m->left.range_id);
    told_right = store_begin_lease_move(m->s, m->right.range_id);
    st = run_steps(m);
    if (told_right)
        store_end_lease_move(m->s, m->right.range_id);
    if (told_left)
        store_end_lease_move(m->s, m->left.range_id);
    return st;
}

static status begin_side(struct store *s, uint64_t range_id, struct side *out)
{
    struct replica *r;

    TRY_RETURN(store_begin_change(s, range_id, CHANGE_MERGE, &r));
    *out = (struct side){.range_id = range_id, .replica_id = r->id, .term = r->term, .r = r};
    return STATUS_OK;
}

status store_merge(struct store *s, uint64_t left_id, uint64_t right_id)
{
    struct merge m = {.s = s};
    status       st;

    if (left_id == right_id)
        return status_new(ST_INVALID_PARAMETER_VALUE, "cannot merge range %llu with itself",
                          (unsigned long long)left_id);
    st = begin_side(s, left_id, &m.left);
    if (st_ok(st))
        st = begin_side(s, right_id, &m.right);
    if (st_ok(st))
        st = merge_pair(&m);
    store_end_change(s, left_id, m.left.replica_id);
    store_end_change(s, right_id, m.right.replica_id);
    return st_ok(st) ? st
                     : status_wrap(st, "could not merge ranges %llu and %llu",
                                   (unsigned long long)left_id, (unsigned long long)right_id);
}
