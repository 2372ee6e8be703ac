/* The store: opening, closing and introspection. */
#include "env/request.h"
#include "range/replica/store_internal.h"

#include "range/keys.h"
#include "range/knobs.h"

enum {
    HEARTBEAT_US = 30 * 1000,
    SUPPORT_US = 200 * 1000,
    TICK_US = 10 * 1000,
    SNAPSHOT_RATE = 16 << 20,
    TRANSFER_ALL_US = 1000 * 1000,
    RATE_WINDOW_US = 1000 * 1000,
};

struct replica *store_replica(const struct store *s, uint64_t range_id)
{
    return umap_get(&s->replicas, range_id);
}

/* ---- background fibers ---- */

status store_spawn(struct store *s, const char *name, env_fn *fn, void *arg)
{
    status st;

    if (s->is_closing)
        return status_new(ST_ADMIN_SHUTDOWN, "the store is closing");
    st = env_spawn_service(s->env, name, fn, arg, NULL);
    if (st_ok(st))
        s->background++;
    return st;
}

status store_check_running(const struct store *s)
{
    return store_is_ending(s) ? status_new(ST_ADMIN_SHUTDOWN, "the store is closing") : STATUS_OK;
}

void store_background_ended(struct store *s)
{
    s->background--;
    env_broadcast(s->env, &s->idle);
}

static void stop_replicas(struct store *s)
{
    uint64_t id;
    void    *value;

    for (size_t at = 0; umap_next(&s->replicas, &at, &id, &value);)
        replica_move(value, REPLICA_STOPPED);
}

/* Stop leading and serving: the engine or the log has failed. The engine's on_stop notifies the
 * node, which restarts the process. If the store only fell silent, its ranges would lack a replica
 * forever. */
void store_fail(struct store *s, status reason)
{
    s->is_stopped = true;
    stop_replicas(s);
    env_broadcast(s->env, &s->idle);
    env_broadcast(s->env, &s->changed);
    raft_log_stop(s->log, reason);
}

/* A store whose log write takes longer than `write_max_us` is not fit to lead. */
static bool is_fit(void *ctx, uint64_t write_max_us)
{
    const struct store *s = ctx;

    return !s->is_stopped && !s->abdicates && !s->is_full &&
           (s->write_from_us == 0 || env_mono_us(s->env) - s->write_from_us < write_max_us);
}

static bool is_full(void *ctx)
{
    const struct store *s = ctx;

    return s->is_low_on_space || s->is_full;
}

bool store_has_failed(const struct store *s)
{
    return s->is_stopped;
}

uint64_t store_elections(const struct store *s)
{
    return s->elections;
}

void store_abdicate(struct store *s)
{
    s->abdicates = true;
}

void store_on_range_change(struct store *s, store_range_fn *fn, void *ctx)
{
    s->on_range_change = fn;
    s->on_range_change_ctx = ctx;
}

/* ---- opening ---- */

static void set_options(struct store *s, const struct store_options *o)
{
    s->o = *o;
    s->o.heartbeat_us = o->heartbeat_us != 0 ? o->heartbeat_us : HEARTBEAT_US;
    s->o.support_us = o->support_us != 0 ? o->support_us : SUPPORT_US;
    s->o.tick_us = o->tick_us != 0 ? o->tick_us : TICK_US;
    s->o.part_size = o->part_size != 0 ? o->part_size : KNOB(RAFT_ENTRY_SIZE);
    s->o.log_size_max = o->log_size_max != 0 ? o->log_size_max : KNOB(RAFT_LOG_SIZE_MAX);
    s->o.snapshot_rate = o->snapshot_rate != 0 ? o->snapshot_rate : SNAPSHOT_RATE;
}

static struct store *store_new(struct env *env, const struct store_options *o)
{
    struct heap  *heap = env_heap(env);
    struct store *s = heap_must_alloc(heap, 1, sizeof *s);

    s->base.ops = &store_replicator_ops;
    s->env = env;
    s->heap = heap;
    set_options(s, o);
    s->log = engine_raft_log(o->engine);
    umap_init(&s->replicas, heap);
    umap_init(&s->spent, heap);
    umap_init(&s->peer_serials, heap);
    umap_init(&s->direct_until_s, heap);
    list_init(&s->dirty);
    list_init(&s->ticking);
    list_init(&s->deferred);
    list_init(&s->quiescent);
    list_init(&s->applying);
    list_init(&s->pins);
    list_init(&s->frozen);
    env_cond_init(&s->ready_wake);
    env_cond_init(&s->write_wake);
    env_cond_init(&s->apply_wake);
    env_cond_init(&s->tick_wake);
    env_cond_init(&s->changed);
    env_cond_init(&s->idle);
    for (size_t i = 0; i < ARRAY_LEN(s->writes); i++)
        raft_batch_init(&s->writes[i].batch, heap);
    buf_init(&s->scratch, heap);
    buf_init(&s->unsettled, heap);
    s->base.closed_ts = closed_ts_new(s);
    s->outbox = outbox_new(s);
    s->outcomes = outcomes_new(s);
    s->snapshots = snapshots_new(s);
    return s;
}

static void store_free(struct store *s)
{
    uint64_t id;
    void    *r;

    while (s->replica_count > 0) /* from the end, so that by_start is not shifted */
        replica_free(s->by_start[s->replica_count - 1]);
    for (size_t at = 0; umap_next(&s->replicas, &at, &id, &r);)
        replica_free(r);
    if (s->registry != NULL)
        metrics_remove(s->registry, &s->metrics);
    closed_ts_free(s->base.closed_ts);
    liveness_stop(s->live);
    for (size_t i = 0; i < ARRAY_LEN(s->writes); i++) {
        raft_batch_deinit(&s->writes[i].batch);
        heap_free(s->writes[i].items);
    }
    buf_deinit(&s->scratch);
    buf_deinit(&s->unsettled);
    clear_ring_free(s->applied_clears);
    clear_ring_free(s->told_clears);
    snapshots_free(s->snapshots);
    outcomes_free(s->outcomes);
    outbox_free(s->outbox);
    umap_deinit(&s->replicas);
    umap_deinit(&s->spent);
    umap_deinit(&s->peer_serials);
    umap_deinit(&s->direct_until_s);
    heap_free(s->by_start);
    heap_free(s->spans);
    heap_free(s);
}

#define EXTRA_SUPPORT_KEY SLICE_LIT("extra-support")

static status remember_extra(void *ctx, uint64_t extra_us)
{
    struct store       *s = ctx;
    struct engine_batch b;
    char                value[8];
    status              st;

    put_u64le(value, extra_us);
    engine_batch_init(&b, s->heap);
    st = engine_batch_put_meta(&b, EXTRA_SUPPORT_KEY, slice_make(value, sizeof value));
    if (st_ok(st))
        st = engine_commit(s->o.engine, &b, true);
    engine_batch_deinit(&b);
    return st;
}

static status start_liveness(struct store *s)
{
    struct engine_value     v;
    struct liveness_options o = {
        .clock = s->o.clock,
        .rpc = s->o.rpc,
        .node_id = s->o.node_id,
        .heartbeat_us = s->o.heartbeat_us,
        .support_us = s->o.support_us,
        .is_first_incarnation = engine_identity(s->o.engine)->is_new,
        .remember = remember_extra,
        .is_fit = is_fit,
        .is_full = is_full,
        .changed = store_on_peer_changed,
        .ctx = s,
    };

    TRY_RETURN(engine_get_meta(s->o.engine, NULL, EXTRA_SUPPORT_KEY, &v));
    if (v.found && v.value.size != 8)
        return status_new(ST_CORRUPT, "the store's extra support has %zu bytes, expected 8",
                          v.value.size);
    o.extra_us = v.found ? get_u64le(v.value.data) : 0;
    return liveness_start(s->env, &o, &s->live);
}

static status load_replica(struct store *s, const struct range_desc *d)
{
    const struct replica_desc *own = range_desc_on_node(d, s->o.node_id);
    uint64_t                   id = own != NULL ? own->replica_id : 0;

    if (store_replica_across(s, d, NULL) != NULL || store_replica(s, d->id) != NULL)
        return status_new(ST_CORRUPT, "range %llu overlaps another one", (unsigned long long)d->id);
    if (own == NULL)
        TRY_RETURN(store_get_former_id(s, d->id, &id));
    if (id == 0)
        return status_new(ST_CORRUPT, "range %llu has no replica on this node",
                          (unsigned long long)d->id);
    replica_new(s, d->id, id, d)->applied =
        MAX(engine_applied(s->o.engine, d->id), (uint64_t)LOG_START_INDEX);
    return STATUS_OK;
}

/* Copy the descriptor: the iterator's slices are valid only until the next call of the engine. */
static status load_value(struct store *s, slice value)
{
    struct range_desc desc, *copy;
    status            st;

    if (!range_desc_take(&value, &desc) || value.size != 0)
        return status_new(ST_CORRUPT, "the descriptor of a range is damaged");
    copy = range_desc_copy(s->heap, &desc);
    st = load_replica(s, copy);
    heap_free(copy);
    return st;
}

/* Create a replica for each descriptor in the engine. */
static status load_replicas(struct store *s)
{
    struct engine_iter_options o = {.mode = ENGINE_ITER_META};
    struct engine_iter        *it;
    struct buf                 start, end;
    status                     st;

    buf_init(&start, s->heap);
    buf_init(&end, s->heap);
    key_append_local(&start, SLICE_EMPTY);
    key_append_local_end(&end, SLICE_EMPTY);
    o.start = buf_slice(&start);
    o.end = buf_slice(&end);
    st = engine_iter_open(s->o.engine, &o, &it);
    if (st_ok(st)) {
        for (st = engine_iter_first(it); st_ok(st) && it->valid;) {
            if (range_desc_is_key(it->key))
                st = load_value(s, it->value);
            if (env_yield_due(s->env))
                env_yield(s->env);
            if (st_ok(st))
                st = engine_iter_next(it);
        }
        engine_iter_close(it);
    }
    buf_deinit(&start);
    buf_deinit(&end);
    return st;
}

/* Entries come in the order of the log, so a split creates its range before that range's entries.
 * Entries without a replica belong to a removed range, or to one whose split is not known to be
 * committed yet; applying the split will find them. */
static status replay(void *ctx, uint64_t range_id, const struct raft_entry *e)
{
    struct store   *s = ctx;
    struct replica *r = store_replica(s, range_id);

    if (r != NULL && e->index == r->applied + 1)
        TRY_RETURN(replica_apply_entry(r, e));
    if (env_yield_due(s->env))
        env_yield(s->env);
    return STATUS_OK;
}

static status open_ranges(struct store *s, bool is_first)
{
    TRY_RETURN(store_load_spent_ids(s));
    TRY_RETURN(load_replicas(s));
    if (is_first && s->replica_count == 0)
        TRY_RETURN(store_make_first(s));
    TRY_RETURN(raft_log_replay(s->log, replay, s));
    TRY_RETURN(store_remove_orphans(s));
    TRY_RETURN(snapshots_recover(s));
    for (size_t i = 0; i < s->replica_count; i++)
        TRY_RETURN(merge_note_log(s->by_start[i]));
    s->is_open = true;
    for (size_t i = 0; i < s->replica_count; i++) {
        struct replica *r = s->by_start[i];

        TRY_RETURN(replica_join(r));
        list_remove(&r->dirty);
        if (!replica_is_halted(r))
            ticker_defer(r);
    }
    return STATUS_OK;
}

static status start_fiber(struct store *s, const char *name, env_fn *fn, enum env_priority priority,
                          struct fiber **out)
{
    TRY_RETURN(env_spawn(s->env, name, fn, s, out));
    fiber_set_priority(*out, priority);
    return STATUS_OK;
}

static status start_fibers(struct store *s)
{
    /* Same priority as the fibers that propose, so that one ready pass serves all that are
     * runnable. */
    TRY_RETURN(start_fiber(s, "raft ready", store_ready_loop, ENV_PRIORITY_SQL, &s->ready_fiber));
    TRY_RETURN(start_fiber(s, "raft writer", store_writer, ENV_PRIORITY_IO, &s->writer));
    TRY_RETURN(start_fiber(s, "raft applier", store_applier, ENV_PRIORITY_IO, &s->applier));
    TRY_RETURN(start_fiber(s, "raft ticks", store_ticker, ENV_PRIORITY_IO, &s->ticker));
    TRY_RETURN(
        start_fiber(s, "log space", store_space_watcher, ENV_PRIORITY_IO, &s->space_watcher));
    return start_fiber(s, "replica sweep", store_sweeper, ENV_PRIORITY_IO, &s->sweeper);
}

static void join(struct fiber *f)
{
    if (f != NULL)
        fiber_join(f);
}

/* Wake all waiting fibers; their requests are refused. */
static void stop_fibers(struct store *s)
{
    s->is_closing = true;
    env_broadcast(s->env, &s->ready_wake);
    env_broadcast(s->env, &s->write_wake);
    env_broadcast(s->env, &s->apply_wake);
    env_broadcast(s->env, &s->tick_wake);
    env_broadcast(s->env, &s->changed);
    env_broadcast(s->env, &s->idle); /* removals and the applier may wait for it */
    join(s->ready_fiber);
    join(s->writer);
    join(s->applier);
    join(s->ticker);
    if (s->sweeper != NULL)
        fiber_cancel(s->sweeper);
    join(s->sweeper);
    if (s->space_watcher != NULL)
        fiber_cancel(s->space_watcher);
    join(s->space_watcher);
    stop_replicas(s);
    while (s->background > 0)
        env_wait_uncancelled(s->env, &s->idle);
}

status store_open(struct env *env, const struct store_options *options, bool is_first,
                  struct store **out)
{
    struct store *s;
    status        st;

    if (engine_raft_log(options->engine) == NULL)
        return status_new(ST_WRONG_STATE, "a store without a directory cannot be replicated");
    s = store_new(env, options);
    TRY(st, start_liveness(s), fail);
    TRY(st, open_ranges(s, is_first), fail);
    TRY(st, start_fibers(s), fail);
    store_serve_messages(s);
    snapshots_serve(s);
    digests_serve(s);
    closed_ts_serve(s->base.closed_ts);
    ticker_resume_first(s);
    *out = s;
    return STATUS_OK;

fail:
    stop_fibers(s);
    store_free(s);
    return status_wrap(st, "could not open the ranges of the store");
}

/* ---- closing ---- */

static bool leads_others(const struct replica *r)
{
    return r->role == RAFT_LEADER && !r->is_alone && !replica_is_halted(r);
}

/* Ask the follower with the longest log to take over. */
static bool transfer_to_best(struct replica *r)
{
    struct raft_peer        peers[RAFT_MEMBERS_MAX];
    size_t                  count = raft_peers(r->raft, peers, ARRAY_LEN(peers));
    const struct raft_peer *best = NULL;

    for (size_t i = 0; i < count; i++) {
        if (peers[i].voter && liveness_is_reachable(r->s->live, replica_node_of(r, peers[i].id)) &&
            (best == NULL || peers[i].match > best->match))
            best = &peers[i];
    }
    if (best == NULL || !raft_transfer(r->raft, best->id))
        return false;
    replica_mark(r);
    return true;
}

/* Transfers are paced like elections. Ranges that miss the deadline elect a leader later. */
static void transfer_all_leases(struct store *s)
{
    uint64_t deadline_us = env_deadline(s->env, TRANSFER_ALL_US);
    size_t   at = 0;

    while (at < s->replica_count && env_mono_us(s->env) < deadline_us) {
        for (size_t budget = ticker_budget(s); at < s->replica_count && budget > 0; at++)
            budget -= leads_others(s->by_start[at]) && transfer_to_best(s->by_start[at]);
        store_process_ready(s);
        if (at < s->replica_count)
            st_clear(env_sleep_us(s->env, s->o.tick_us));
    }
    for (at = 0; at < s->replica_count && env_mono_us(s->env) < deadline_us;) {
        if (leads_others(s->by_start[at]))
            st_clear(env_wait(s->env, &s->changed, deadline_us));
        else
            at++;
    }
}

void store_close(struct store *s, bool transfer_leases)
{
    if (s == NULL)
        return;
    digests_stop(s);
    if (transfer_leases && !s->is_stopped)
        transfer_all_leases(s);
    rpc_off(s->o.rpc, RPC_RAFT);
    rpc_off(s->o.rpc, RPC_CLOSED);
    snapshots_stop(s);
    stop_fibers(s);
    store_free(s);
}

struct replicator *store_replicator(struct store *s)
{
    return &s->base;
}

/* ---- introspection ---- */

static void update_rates(struct replica *r, uint64_t now_us)
{
    uint64_t passed_us = now_us - r->rate_from_us;

    if (passed_us < RATE_WINDOW_US)
        return;
    r->reads_per_s = (r->reads - r->rate_reads) * 1000000 / passed_us;
    r->writes_per_s = (r->writes - r->rate_writes) * 1000000 / passed_us;
    r->rate_from_us = now_us;
    r->rate_reads = r->reads;
    r->rate_writes = r->writes;
}

static void tell(struct replica *r, struct range_info *out)
{
    update_rates(r, env_mono_us(r->s->env));
    *out = (struct range_info){
        .desc = r->desc,
        .leaseholder = lease_holds(r),
        .is_changing = r->change != CHANGE_NONE,
        .leader_node = replica_node_of(r, r->leader),
        .writes = r->writes,
        .reads_per_s = r->reads_per_s,
        .writes_per_s = r->writes_per_s,
    };
    raft_status(r->raft, &out->raft);
    out->commit_term = raft_entry_term(r->raft, out->raft.commit);
    out->last_term = raft_entry_term(r->raft, out->raft.last);
}

uint64_t store_span_size(struct store *s, slice start, slice end)
{
    uint64_t size = 0;

    st_clear(engine_span_size(s->o.engine, start, end, &size));
    return size;
}

uint64_t store_range_size(struct store *s, const struct range_desc *d)
{
    uint64_t size = 0;

    RANGE_FOR_EACH_SPAN (span, d)
        size += store_span_size(s, span.start, span.end);
    return size;
}

bool store_range(struct store *s, uint64_t range_id, struct range_info *out)
{
    struct replica *r = store_replica(s, range_id);

    if (r == NULL || r->raft == NULL || r->desc == NULL)
        return false;
    tell(r, out);
    return true;
}

bool store_range_of(struct store *s, slice key, struct range_info *out)
{
    struct replica *r = store_replica_at(s, key);

    if (r == NULL || r->raft == NULL)
        return false;
    tell(r, out);
    return true;
}

bool store_span_from(struct store *s, slice key, struct kv_span *span, struct range_info *out)
{
    STORE_FOR_EACH_SPAN (x, s, (struct kv_span){.start = key}) {
        if (x->replica->raft == NULL)
            continue;
        *span = x->keys;
        tell(x->replica, out);
        return true;
    }
    return false;
}

/* The position is the start key of the last range, after a byte that shows that there was one. */
static void set_position(struct buf *position, const struct replica *last)
{
    buf_reset(position);
    buf_put_u8(position, 1);
    buf_append_slice(position, last->desc->start);
}

bool store_next_range(struct store *s, struct buf *position, struct range_info *out)
{
    size_t at = 0;

    if (position->size > 0) {
        slice last = slice_from(buf_slice(position), 1);

        at = s->iterated < s->replica_count && slice_eq(s->by_start[s->iterated]->desc->start, last)
                 ? s->iterated + 1
                 : store_position_behind(s, last);
    }
    while (at < s->replica_count && s->by_start[at]->raft == NULL)
        at++;
    if (at >= s->replica_count)
        return false;
    s->iterated = at;
    set_position(position, s->by_start[at]);
    tell(s->by_start[at], out);
    return true;
}

void store_each_leader(struct store *s, store_leader_fn *fn, void *ctx)
{
    for (size_t i = 0; i < s->replica_count; i++) {
        struct replica *r = s->by_start[i];

        if (r->role == RAFT_LEADER || r->lease == LEASE_OWN)
            fn(ctx, r->desc, r->term, lease_holds(r));
    }
}

size_t store_range_count(const struct store *s)
{
    return s->replica_count;
}

size_t store_lease_count(const struct store *s)
{
    return (size_t)metric_gauge_get(&s->metrics.leases_held);
}

size_t store_range_peers(struct store *s, uint64_t range_id, struct raft_peer *out, size_t max)
{
    struct replica *r = store_replica(s, range_id);

    return r != NULL && r->raft != NULL ? raft_peers(r->raft, out, max) : 0;
}

bool store_supports(struct store *s, uint64_t node_id)
{
    return node_id == s->o.node_id || liveness_is_reachable(s->live, node_id);
}

uint64_t store_silence_us(struct store *s, uint64_t node_id)
{
    return store_supports(s, node_id) ? 0 : liveness_silence_us(s->live, node_id);
}

void store_register_metrics(struct store *s, struct metrics *m, const char *labels)
{
#define X(...) METRIC_DESC(struct store_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {STORE_METRICS(X)};
#undef X

    s->registry = m;
    metrics_add(m, descs, ARRAY_LEN(descs), &s->metrics, labels);
}

void store_work(const struct store *s, struct store_work *out)
{
    *out = (struct store_work){.reserved = s->reserved,
                               .snapshots = snapshots_is_receiving(s),
                               .background = s->background};
    for (size_t i = 0; i < s->replica_count; i++) {
        const struct replica *r = s->by_start[i];
        struct raft_status    now;

        raft_status(r->raft, &now);
        LIST_FOR_EACH (it, &r->waiters)
            out->proposals++;
        out->uncommitted += now.uncommitted_bytes;
        out->inflight += now.inflight_bytes;
        out->snapshots += r->snapshots;
    }
}

void store_stats(const struct store *s, struct store_stats *out)
{
    const struct store_metrics *m = &s->metrics;

    *out = (struct store_stats){
        .elections = metric_get(&m->elections),
        .proposals = metric_get(&m->proposals),
        .applied = metric_get(&m->applied),
        .snapshots_sent = metric_get(&m->snapshots_sent),
        .snapshots_installed = metric_get(&m->snapshots_installed),
        .splits = metric_get(&m->splits),
        .merges = metric_get(&m->merges),
        .unfreezes = metric_get(&m->unfreezes),
        .covered = metric_get(&m->covered),
        .conf_changes = metric_get(&m->conf_changes),
        .leases = metric_get(&m->leases),
    };
}
