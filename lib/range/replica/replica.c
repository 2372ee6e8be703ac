/* One replica: the driver callbacks of its Raft state machine, and the ready passes that carry out
 * its output. */
#include "range/replica/store_internal.h"

#include "base/search.h"
#include "range/replica/slow_disk.h"

/* ---- driver callbacks ---- */

static uint64_t driver_log_first(void *ctx)
{
    const struct replica *r = ctx;
    uint64_t              first = raft_log_first(r->s->log, r->range_id);

    return r->desc != NULL ? MAX(first, (uint64_t)LOG_START_INDEX + 1) : first;
}

static uint64_t driver_log_last(void *ctx)
{
    const struct replica *r = ctx;

    return raft_log_last(r->s->log, r->range_id);
}

/* The log never reports the term before its first entry: a follower with an empty log lacks the
 * state before that entry, and must get a snapshot. */
static bool driver_log_term(void *ctx, uint64_t index, uint64_t *term)
{
    const struct replica *r = ctx;

    return (index >= LOG_START_INDEX || r->desc == NULL) &&
           raft_log_term(r->s->log, r->range_id, index, term);
}

uint64_t replica_node_of(const struct replica *r, uint64_t id)
{
    const struct replica_desc *d = r->desc != NULL ? range_desc_replica(r->desc, id) : NULL;

    if (d != NULL)
        return d->node_id;
    return id == r->nonmember_id ? r->nonmember_node : RPC_NODE_UNKNOWN;
}

static uint64_t driver_support(void *ctx, uint64_t id)
{
    const struct replica *r = ctx;

    return liveness_support(r->s->live, replica_node_of(r, id));
}

static uint64_t driver_supported_until(void *ctx, uint64_t id, uint64_t epoch)
{
    const struct replica *r = ctx;
    uint64_t              node_id = replica_node_of(r, id);

    if (store_has_bug(r->s, STORE_BUG_STALE_LEASE))
        return UINT64_MAX;
    if (epoch == RAFT_ANY_EPOCH)
        epoch = liveness_their_epoch(r->s->live, node_id);
    return liveness_supported_until(r->s->live, node_id, epoch);
}

static bool driver_reachable(void *ctx, uint64_t id)
{
    const struct replica *r = ctx;

    return liveness_is_reachable(r->s->live, replica_node_of(r, id));
}

static uint32_t driver_rtt_ticks(void *ctx, uint64_t id)
{
    const struct replica *r = ctx;
    const struct store   *s = r->s;

    return (uint32_t)((rpc_distance_us(s->o.rpc, replica_node_of(r, id)) + s->o.tick_us - 1) /
                      s->o.tick_us);
}

bool replica_is_node_lost(const struct replica *r, uint64_t node_id)
{
    return u64s_contain(r->lost, r->lost_count, node_id);
}

static bool driver_lost(void *ctx, uint64_t id)
{
    const struct replica *r = ctx;

    return r->lost_count > 0 && replica_is_node_lost(r, replica_node_of(r, id));
}

/* ---- lifecycle ---- */

struct replica *replica_new(struct store *s, uint64_t range_id, uint64_t id,
                            const struct range_desc *desc)
{
    struct replica *r = heap_must_alloc(s->heap, 1, sizeof *r);

    r->s = s;
    r->range_id = range_id;
    r->id = id;
    r->driver = (struct raft_driver){.ctx = r,
                                     .log_first = driver_log_first,
                                     .log_last = driver_log_last,
                                     .log_term = driver_log_term,
                                     .support = driver_support,
                                     .supported_until = driver_supported_until,
                                     .reachable = driver_reachable,
                                     .lost = driver_lost,
                                     .disk_ticks = replica_disk_ticks,
                                     .rtt_ticks = driver_rtt_ticks};
    list_init(&r->dirty);
    list_init(&r->ticking);
    list_init(&r->applying);
    list_init(&r->waiters);
    list_init(&r->frozen);
    closed_ts_add(r);
    r->remembers_us = env_mono_us(s->env);
    r->may_keep_parts = true;
    r->peer_serial = s->peer_serial;
    if (desc != NULL)
        replica_set_desc(r, desc);
    ASSERT(!umap_has(&s->replicas, r->range_id));
    umap_put(&s->replicas, r->range_id, r);
    return r;
}

static void watch_nodes(struct replica *r, const struct range_desc *desc,
                        void (*watch)(struct liveness *l, uint64_t node_id))
{
    for (size_t i = 0; desc != NULL && i < desc->replica_count; i++)
        watch(r->s->live, desc->replicas[i].node_id);
}

/* A group of one replica keeps no outcomes: usually there is no other node that could ask. */
static void update_is_alone(struct replica *r)
{
    bool was_alone = r->is_alone;

    r->is_alone = r->desc->replica_count == 1 && range_desc_replica(r->desc, r->id) != NULL;
    if (was_alone && !r->is_alone)
        r->remembers_us = env_mono_us(r->s->env);
}

/* A node may get a new replica, which is not lost. */
static void forget_replaced(struct replica *r, const struct range_desc *next)
{
    for (size_t i = r->lost_count; i-- > 0;)
        if (range_desc_replica(next, range_desc_on_node(r->desc, r->lost[i])->replica_id) == NULL)
            memmove(r->lost + i, r->lost + i + 1, (--r->lost_count - i) * sizeof *r->lost);
    r->drops_lost &= r->lost_count > 0;
}

void replica_set_desc(struct replica *r, const struct range_desc *desc)
{
    struct range_desc *was = r->desc;

    if (was != NULL) {
        closed_ts_leave_desc(r, desc);
        forget_replaced(r, desc);
    }
    r->desc = range_desc_copy(r->s->heap, desc);
    if (was == NULL)
        store_index_add(r->s, r);
    else
        store_index_update(r->s, r, was);
    list_remove(&r->frozen);
    if (desc->frozen_for != 0)
        list_push_back(&r->s->frozen, &r->frozen);
    watch_nodes(r, r->desc, liveness_watch);
    watch_nodes(r, was, liveness_unwatch);
    if (was == NULL || !range_desc_has_same_keys(was, r->desc) ||
        was->frozen_for != r->desc->frozen_for)
        lease_change_bounds(r);
    if (r->ceded_from.size > 0 && !range_desc_has(r->desc, buf_slice(&r->ceded_from)))
        buf_reset(&r->ceded_from);
    r->lease_until_us = 0;
    replica_note_space(r);
    update_is_alone(r);
    replica_report_change(r);
    heap_free(was);
}

void replica_free(struct replica *r)
{
    ASSERT(list_empty(&r->waiters));
    ASSERT(r->s->applying_now != r && !r->is_ingesting);
    list_remove(&r->dirty);
    ticker_remove(r);
    list_remove(&r->applying);
    list_remove(&r->frozen);
    if (r->desc != NULL)
        store_index_remove(r->s, r);
    watch_nodes(r, r->desc, liveness_unwatch);
    replica_end_split(r);
    closed_ts_remove(r);
    umap_remove(&r->s->replicas, r->range_id);
    raft_free(r->raft);
    buf_deinit(&r->ceded_from);
    heap_free(r->desc);
    heap_free(r);
}

status replica_join(struct replica *r)
{
    struct store       *s = r->s;
    struct raft_conf    conf = {0};
    struct raft_options o = {
        .id = r->id,
        .seed = env_rand64(s->env),
        .conf = &conf,
        .applied = r->applied,
        .driver = &r->driver,
        .message_max = MESSAGE_BYTES,
        .inflight_max = INFLIGHT_BYTES,
        .bugs = s->o.bugs & 0xffff,
    };

    if (r->desc != NULL)
        range_desc_conf(r->desc, &conf);
    raft_log_hard_state(s->log, r->range_id, &o.hard_state);
    TRY_RETURN(raft_new(s->heap, &o, &r->raft));
    r->apply_end = r->applied + 1;
    /* The only voter need not wait: it cannot have granted support to another leader. */
    if (conf.voter_count == 1 && conf.outgoing_count == 0)
        raft_campaign(r->raft);
    replica_resume(r);
    return STATUS_OK;
}

/* ---- ready passes ---- */

void replica_mark(struct replica *r)
{
    if (list_empty(&r->dirty) && !replica_is_halted(r))
        list_push_back(&r->s->dirty, &r->dirty);
}

void store_schedule_ready(struct store *s)
{
    env_signal(s->env, &s->ready_wake);
}

void replica_report_change(const struct replica *r)
{
    if (r->lease != LEASE_NONE && r->s->on_range_change != NULL)
        r->s->on_range_change(r->s->on_range_change_ctx, r->range_id);
}

/* Tell removed replicas about their removal once a quorum knows of it: then no election can undo
 * it. */
static void tell_removed(struct replica *r)
{
    for (size_t i = 0; i < r->removed_count; i++)
        replica_tell_removed(r, r->removed[i].node_id, r->removed[i].replica_id);
    r->removed_count = 0;
}

static void note_status(struct replica *r)
{
    struct store      *s = r->s;
    struct raft_status st;

    raft_status(r->raft, &st);
    if (st.role != r->role || st.term != r->term || st.leader != r->leader) {
        if (st.role == RAFT_LEADER && r->role != RAFT_LEADER)
            metric_add(&s->metrics.elections, 1);
        if (st.role == RAFT_LEADER && (r->role != RAFT_LEADER || st.term != r->term))
            s->elections +=
                !st.by_transfer && st.term > LOG_START_TERM && r->desc->replica_count > 1;
        if (st.role != RAFT_LEADER || st.term != r->term)
            proposals_orphan(r);
        log_debug(env_log(s->env), "range leader or term changed", kv_u64("range", r->range_id),
                  kv_u64("term", st.term), kv_u64("leader_node", replica_node_of(r, st.leader)));
        r->role = st.role;
        r->term = st.term;
        r->leader = st.leader;
        env_broadcast(s->env, &s->changed);
    }
    if (r->removed_count > 0 && st.role == RAFT_LEADER && !st.conf_pending)
        tell_removed(r);
    lease_update(r, &st);
    closed_ts_note(r);
    ticker_update(r);
}

static void handle_ready(struct replica *r)
{
    struct raft_ready ready;

    replica_note_peers(r);
    raft_ready(r->raft, &ready);
    outbox_add(r, ready.messages, ready.message_count);
    if (ready.write_id != 0)
        store_add_write(r, &ready);
    if (ready.apply_end > r->apply_end) {
        r->apply_end = ready.apply_end;
        replica_want_apply(r);
    }
    note_status(r);
    DCHECK(replica_check(r));
}

/* Messages point into the memory of the Raft groups, so they are sent before any group changes. */
void store_process_ready(struct store *s)
{
    struct list *link;

    if (list_empty(&s->dirty))
        return;
    metric_add(&s->metrics.turns, 1);
    env_no_yield_begin(s->env);
    while ((link = list_pop_front(&s->dirty)) != NULL)
        handle_ready(CONTAINER_OF(link, struct replica, dirty));
    outbox_flush(s);
    env_no_yield_end(s->env);
}

void store_ready_loop(struct env *env, void *store)
{
    struct store *s = store;

    while (!s->is_closing) {
        if (list_empty(&s->dirty))
            env_wait_uncancelled(env, &s->ready_wake);
        env_yield(env); /* let runnable fibers propose, to share messages and the write */
        store_process_ready(s);
    }
}
