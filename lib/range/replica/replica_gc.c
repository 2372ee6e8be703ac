/* Replica garbage collection: removing replicas that no longer belong to their range.
 *
 * A removed replica must not return with outdated state. So before its data is deleted, the store
 * durably records which replica ids of the range were removed. Most replicas learn of their removal
 * from the log, or from the leader that has applied it. A replica that was unreachable at that time
 * periodically asks the members that it knows. While it hears no leader, or leads without a lease,
 * it asks all nodes, because those members may have been removed as well. */
#include "range/replica/store_internal.h"

#include "range/keys.h"
#include "range/pb.h"
#include "range/replica/replica_repair.h"
#include "range/replica/snapshot_internal.h"

enum {
    POLL_US = 1000 * 1000, /* longer than an election takes */
    SWEEP_POLLS = 10,
    SWEEP_US = SWEEP_POLLS * POLL_US,
    NODES_MAX = 64,
    ASK_US = 20 * 1000,   /* between the first two questions of a removed replica */
    ISOLATED_MAX = 256,   /* replicas without a leader that ask in one sweep */
    SETTLED_MAX = 128,    /* other replicas that one sweep visits */
    WAY_US = 1000 * 1000, /* how long a new replica waits for the old one's removal */
};

/* ---- the store's records about ranges ---- */

static void own_prefix(struct buf *b, const char *name)
{
    buf_put_u8(b, KEY_SPACE_LOCAL);
    buf_put_ordered_u64(b, 0);
    buf_append_cstr(b, name);
}

void store_own_key(struct buf *b, const char *name, uint64_t range_id)
{
    own_prefix(b, name);
    buf_put_ordered_u64(b, range_id);
}

static status get_own(struct store *s, const char *name, uint64_t range_id, uint64_t *out)
{
    struct engine_value v;
    struct buf          key;
    status              st;

    *out = 0;
    buf_init(&key, s->heap);
    store_own_key(&key, name, range_id);
    st = engine_get_meta(s->o.engine, NULL, buf_slice(&key), &v);
    buf_deinit(&key);
    TRY_RETURN(st);
    if (v.found && v.value.size == sizeof *out)
        *out = get_u64le(v.value.data);
    return STATUS_OK;
}

static status put_own(struct store *s, struct engine_batch *b, const char *name, uint64_t range_id,
                      uint64_t v)
{
    struct buf key;
    char       value[8];
    status     st;

    buf_init(&key, s->heap);
    store_own_key(&key, name, range_id);
    put_u64le(value, v);
    st = engine_batch_put_meta(b, buf_slice(&key), slice_make(value, sizeof value));
    buf_deinit(&key);
    return st;
}

static status delete_own(struct store *s, struct engine_batch *b, const char *name,
                         uint64_t range_id)
{
    struct buf key;
    status     st;

    buf_init(&key, s->heap);
    store_own_key(&key, name, range_id);
    st = engine_batch_delete_meta(b, buf_slice(&key));
    buf_deinit(&key);
    return st;
}

uint64_t store_spent_ids(const struct store *s, uint64_t range_id)
{
    return (uint64_t)(uintptr_t)umap_get(&s->spent, range_id);
}

void store_note_spent(struct store *s, uint64_t range_id, uint64_t spent)
{
    umap_put(&s->spent, range_id, (void *)(uintptr_t)spent);
    s->may_have_orphans |= spent == SPENT_ALL;
}

static status load_spent(struct store *s, slice prefix)
{
    struct engine_iter_options o = {.mode = ENGINE_ITER_META, .prefix = prefix};
    struct engine_iter        *it;
    status                     st;

    TRY_RETURN(engine_iter_open(s->o.engine, &o, &it));
    for (st = engine_iter_first(it); st_ok(st) && it->valid; st = engine_iter_next(it)) {
        slice    rest = slice_from(it->key, prefix.size);
        uint64_t range_id;

        if (key_take_ordered_u64(&rest, &range_id) && it->value.size == 8)
            store_note_spent(s, range_id, get_u64le(it->value.data));
    }
    engine_iter_close(it);
    return st;
}

status store_load_spent_ids(struct store *s)
{
    struct buf prefix;
    status     st;

    buf_init(&prefix, s->heap);
    own_prefix(&prefix, "gone");
    st = load_spent(s, buf_slice(&prefix));
    buf_deinit(&prefix);
    return st;
}

status store_put_former_id(struct store *s, struct engine_batch *b, uint64_t range_id,
                           uint64_t replica_id)
{
    return put_own(s, b, "out", range_id, replica_id);
}

status store_get_former_id(struct store *s, uint64_t range_id, uint64_t *replica_id)
{
    return get_own(s, "out", range_id, replica_id);
}

status store_put_gone(struct store *s, struct engine_batch *b, uint64_t range_id, uint64_t spent)
{
    TRY_RETURN(delete_own(s, b, "log", range_id));
    TRY_RETURN(delete_own(s, b, "out", range_id));
    return put_own(s, b, "gone", range_id, spent);
}

/* ---- splits and merges that are not flushed ---- */

void replica_note_bounds(struct replica *r, uint64_t index)
{
    r->bounds_index = index;
    buf_put_u64le(&r->s->unsettled, r->range_id);
}

/* Forgets the ranges before the first one that is not flushed. */
static bool are_bounds_settled(struct store *s)
{
    struct buf *ids = &s->unsettled;
    size_t      at = 0;

    for (; at < ids->size; at += sizeof(uint64_t)) {
        const struct replica *r = store_replica(s, get_u64le(ids->data + at));

        if (r != NULL && r->bounds_index > engine_applied_flushed(s->o.engine, r->range_id))
            break;
    }
    if (at > 0)
        memmove(ids->data, ids->data + at, ids->size - at);
    ids->size -= at;
    return ids->size == 0;
}

status store_settle_bounds(struct store *s)
{
    return are_bounds_settled(s) ? STATUS_OK : store_checkpoint(s);
}

/* ---- removal ---- */

static status clear_range(struct store *s, struct engine_batch *b, slice from, slice to)
{
    struct buf start, end;
    status     st;

    buf_init(&start, s->heap);
    buf_init(&end, s->heap);
    key_append_local(&start, from);
    key_append_local_end(&end, to);
    st = engine_batch_clear_meta(b, buf_slice(&start), buf_slice(&end));
    if (st_ok(st))
        st = engine_batch_clear_range(b, from, to);
    buf_deinit(&start);
    buf_deinit(&end);
    return st;
}

/* Delete data, records and descriptor in one batch, so that a crash leaves all or nothing. */
status replica_forget(struct replica *r, const struct span_list *keys, uint64_t spent)
{
    struct store       *s = r->s;
    struct engine_batch b;
    status              st;

    engine_batch_init(&b, s->heap);
    if (keys == NULL) /* the replica may yet be opened again, and need its other records */
        st = put_own(s, &b, "gone", r->range_id, spent);
    else
        st = store_put_gone(s, &b, r->range_id, spent);
    for (size_t i = 0; st_ok(st) && keys != NULL && i < keys->count; i++)
        st = clear_range(s, &b, keys->spans[i].start, keys->spans[i].end);
    if (st_ok(st)) {
        do
            st = engine_commit(s->o.engine, &b, true);
        while (store_awaits_space(s, &st));
    }
    engine_batch_deinit(&b);
    if (st_ok(st))
        store_note_spent(s, r->range_id, spent);
    return st;
}

static status remove_log(struct store *s, uint64_t range_id)
{
    struct raft_batch b;
    status            st;

    raft_batch_init(&b, s->heap);
    b.may_use_reserve = true;
    raft_batch_remove(&b, range_id);
    st = store_write_log(s, &b, true);
    raft_batch_deinit(&b);
    return st;
}

static status remove_replica(struct replica *r)
{
    struct store               *s = r->s;
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct span_list            keys = {0};

    replica_halt(r, REPLICA_DYING);
    if (store_is_ending(s))
        return STATUS_OK;
    if (r->desc != NULL)
        keys = range_desc_spans(a, r->desc);
    TRY_RETURN(store_settle_bounds(s));
    TRY_RETURN(replica_forget(r, &keys, MAX(r->id + 1, store_spent_ids(s, r->range_id))));
    TRY_RETURN(remove_log(s, r->range_id));
    for (size_t i = 0; i < keys.count; i++) /* frees the space now instead of by compactions */
        st_clear(engine_drop_span(s->o.engine, keys.spans[i].start, keys.spans[i].end));
    log_info(env_log(s->env), "a replica was removed", kv_u64("range", r->range_id),
             kv_u64("replica", r->id));
    metric_add(&s->metrics.removed, 1);
    replica_free(r);
    env_broadcast(s->env, &s->idle);
    env_broadcast(s->env, &s->changed);
    return STATUS_OK;
}

struct retirement {
    struct store *s;
    uint64_t      range_id, replica_id;
};

/* Wait until a removed leader has transferred leadership: the others follow it as long as its store
 * responds. Without a lease there is nothing to transfer, and another replica may have led for a
 * long time. The leader of a range that was merged away has no successor. */
static void await_successor(const struct retirement *t)
{
    struct store   *s = t->s;
    struct replica *r;

    while ((r = store_replica(s, t->range_id)) != NULL && r->id == t->replica_id &&
           r->role == RAFT_LEADER && lease_holds(r) && r->desc->frozen_for == 0 &&
           !store_is_ending(s))
        st_clear(env_wait(s->env, &s->changed, env_deadline(s->env, POLL_US)));
}

static void retire_fiber(struct env *env, void *arg)
{
    struct retirement *t = arg;
    struct store      *s = t->s;
    struct replica    *r;
    status             st = STATUS_OK;

    (void)env;
    await_successor(t);
    r = store_replica(s, t->range_id);
    if (r != NULL && r->id == t->replica_id && r->state == REPLICA_RETIRING)
        st = remove_replica(r);
    if (!st_ok(st))
        store_fail(s, status_wrap(st, "could not remove a replica"));
    heap_free(t);
    store_background_ended(s);
}

void replica_retire(struct replica *r)
{
    struct store      *s = r->s;
    struct retirement *t;
    status             st;

    if (r->state == REPLICA_RETIRING || replica_is_halted(r))
        return;
    t = heap_must_alloc(s->heap, 1, sizeof *t);
    *t = (struct retirement){.s = s, .range_id = r->range_id, .replica_id = r->id};
    st = store_spawn(s, "replica removal", retire_fiber, t);
    if (st_ok(st))
        replica_move(r, REPLICA_RETIRING);
    else
        heap_free(t); /* retried at the next start or question */
    st_clear(st);
}

/* A removed replica may still be needed: if few replicas know of its removal, the former
 * configuration must elect the leader that tells the others. So it keeps asking until a leader
 * confirms that it can be deleted. */
static void end_fiber(struct env *env, void *arg)
{
    struct retirement *t = arg;
    struct store      *s = t->s;
    struct replica    *r;
    uint64_t           pause_us = ASK_US;

    while ((r = store_replica(s, t->range_id)) != NULL && r->id == t->replica_id &&
           r->state == REPLICA_FORMER && !store_is_ending(s)) {
        if (r->role == RAFT_LEADER) { /* raft.c transfers leadership first */
            pause_us = ASK_US;
        } else {
            replica_ask_membership(r);
            pause_us = MIN(2 * pause_us, (uint64_t)SWEEP_US);
        }
        st_clear(env_wait(env, &s->idle, env_deadline(env, pause_us)));
    }
    heap_free(t);
    store_background_ended(s);
}

void replica_await_end(struct replica *r)
{
    struct retirement *t;
    status             st;

    replica_move(r, REPLICA_FORMER);
    t = heap_must_alloc(r->s->heap, 1, sizeof *t);
    *t = (struct retirement){.s = r->s, .range_id = r->range_id, .replica_id = r->id};
    st = store_spawn(r->s, "replica end", end_fiber, t);
    if (!st_ok(st))
        heap_free(t); /* the sweeper asks, too */
    st_clear(st);
}

status store_await_old_replica(struct store *s, uint64_t range_id, uint64_t replica_id)
{
    uint64_t        deadline_us = env_deadline(s->env, WAY_US);
    struct replica *r;

    while ((r = store_replica(s, range_id)) != NULL && r->id < replica_id && !s->is_closing &&
           !s->is_stopped) {
        replica_retire(r); /* a leader transfers leadership first, which may take long */
        TRY_RETURN(env_wait(s->env, &s->idle, deadline_us));
    }
    if (s->is_closing || s->is_stopped || replica_id < store_spent_ids(s, range_id) ||
        (r != NULL && r->id != replica_id))
        return status_new(ST_WRONG_STATE, "replica %llu of range %llu was removed",
                          (unsigned long long)replica_id, (unsigned long long)range_id);
    return STATUS_OK;
}

/* A crash may come between the removal of a replica and of its log. The log of a subsumed replica
 * stays until the merge is flushed to SSTables, because a replay needs it. */
static bool is_orphan(const struct store *s, uint64_t range_id, bool is_settled)
{
    uint64_t spent = store_spent_ids(s, range_id);

    if (spent == 0 || store_replica(s, range_id) != NULL)
        return false;
    return spent == SPENT_ALL ? is_settled : !s->is_open;
}

status store_remove_orphans(struct store *s)
{
    struct arena *arena;
    size_t        count = 0, position = 0;
    uint64_t      id, *ids = NULL;
    status        st = STATUS_OK;
    bool          is_settled = are_bounds_settled(s) || store_has_bug(s, STORE_BUG_MERGE_EARLY_LOG);

    if (s->is_open && !(is_settled && s->may_have_orphans))
        return STATUS_OK;
    s->may_have_orphans &= !is_settled;
    arena = arena_new(s->heap, NULL);
    while (raft_log_next_range(s->log, &position, &id)) {
        if (!is_orphan(s, id, is_settled))
            continue;
        ids = arena_realloc(arena, ids, count * sizeof id, (count + 1) * sizeof id);
        ids[count++] = id;
    }
    for (size_t i = 0; st_ok(st) && i < count; i++)
        st = remove_log(s, ids[i]);
    s->may_have_orphans |= !st_ok(st);
    arena_free(arena);
    return st;
}

/* ---- membership queries ---- */

static bool is_member(const struct replica *r, uint64_t node_id)
{
    for (size_t i = 0; i < r->desc->replica_count; i++)
        if (r->desc->replicas[i].node_id == node_id)
            return true;
    return false;
}

static void ask_nonmembers(const struct replica *r, const Kv__RaftMessages *question)
{
    const struct store_options *o = &r->s->o;
    uint64_t                    nodes[NODES_MAX];
    size_t                      count = MIN(o->nodes(o->nodes_ctx, nodes, NODES_MAX), NODES_MAX);

    for (size_t i = 0; i < count; i++)
        if (!is_member(r, nodes[i]))
            rpc_send(o->rpc, nodes[i], RPC_RAFT, &question->base);
}

/* Whether the replica hears no leader, leads without a lease, or waits for a merge. */
static bool is_isolated(struct replica *r)
{
    if (r->desc->frozen_for != 0)
        return true;
    return r->role == RAFT_LEADER ? !lease_holds(r) : !raft_hears_leader(r->raft);
}

void replica_ask_membership(struct replica *r)
{
    Kv__ReplicaNotice      n = KV__REPLICA_NOTICE__INIT, *notices[] = {&n};
    Kv__RaftMessages       m = KV__RAFT_MESSAGES__INIT;
    SCOPED(buf) struct buf desc = {0};

    range_desc_encode(r->desc, &desc);
    n.descriptor = pb_bytes(buf_slice(&desc));
    n.range_id = r->range_id;
    n.replica_id = r->id;
    n.term = r->term;
    m.asks = notices;
    m.n_asks = 1;
    for (size_t i = 0; i < r->desc->replica_count; i++) {
        const struct replica_desc *d = &r->desc->replicas[i];

        n.leader = d->replica_id == r->leader ? r->leader : 0;
        if (d->replica_id != r->id)
            rpc_send(r->s->o.rpc, d->node_id, RPC_RAFT, &m.base);
    }
    if (r->raft == NULL || !is_isolated(r) || r->s->o.nodes == NULL)
        return;
    n.leader = 0;
    ask_nonmembers(r, &m);
}

bool replica_has_removed(const struct replica *r, uint64_t id)
{
    struct raft_status now;

    if (replica_is_halted(r) || r->desc == NULL)
        return false;
    raft_status(r->raft, &now);
    return now.role == RAFT_LEADER && !now.conf_pending && id < r->desc->next_replica_id &&
           range_desc_replica(r->desc, id) == NULL;
}

void replica_tell_removed(const struct replica *r, uint64_t node_id, uint64_t id)
{
    Kv__ReplicaNotice n = KV__REPLICA_NOTICE__INIT, *notices[] = {&n};
    Kv__RaftMessages  m = KV__RAFT_MESSAGES__INIT;

    n.range_id = r->range_id;
    n.replica_id = id;
    m.removed = notices;
    m.n_removed = 1;
    rpc_send(r->s->o.rpc, node_id, RPC_RAFT, &m.base);
}

/* Only the leader can confirm a removal, so a follower forwards the question to its leader. */
static void pass_on(const struct replica *r, uint64_t node_id, const Kv__ReplicaNotice *question)
{
    Kv__ReplicaNotice n = *question, *notices[] = {&n};
    Kv__RaftMessages  m = KV__RAFT_MESSAGES__INIT;

    if (r->role != RAFT_FOLLOWER || r->leader == RAFT_NONE || question->node_id != 0)
        return;
    n.leader = 0;
    n.node_id = node_id;
    m.asks = notices;
    m.n_asks = 1;
    rpc_send(r->s->o.rpc, replica_node_of(r, r->leader), RPC_RAFT, &m.base);
}

static void answer_question(struct store *s, uint64_t node_id, const Kv__ReplicaNotice *n)
{
    const struct replica *r = store_replica(s, n->range_id);

    merge_answer_fate(s, n->node_id != 0 ? n->node_id : node_id, n);
    if (n->leader != 0 && (r == NULL || r->id > n->leader))
        store_resign(s, node_id, n->range_id, n->leader, n->replica_id, n->term);
    else if (r != NULL && replica_has_removed(r, n->replica_id))
        replica_tell_removed(r, n->node_id != 0 ? n->node_id : node_id, n->replica_id);
    else if (r != NULL && r->desc != NULL && range_desc_replica(r->desc, n->replica_id) == NULL)
        pass_on(r, node_id, n);
}

void store_take_notices(struct store *s, uint64_t node_id, const Kv__RaftMessages *m)
{
    for (size_t i = 0; i < m->n_asks; i++)
        answer_question(s, node_id, m->asks[i]);
    for (size_t i = 0; i < m->n_repairs; i++)
        repair_take_request(s, node_id, m->repairs[i]);
    for (size_t i = 0; i < m->n_fates; i++)
        merge_take_fate(s, m->fates[i]);
    for (size_t i = 0; i < m->n_removed; i++) {
        struct replica *r = store_replica(s, m->removed[i]->range_id);

        if (r != NULL && r->id == m->removed[i]->replica_id)
            replica_retire(r);
    }
}

/* Query the membership of the replicas that hear no leader, because they may be the last of their
 * group. With `all`, also of those that follow a leader, because they may have missed their
 * removal. Begins at position `at`, and returns where the next sweep continues. */
static size_t sweep(struct store *s, size_t at, bool all)
{
    size_t isolated = 0;

    for (size_t i = 0;
         i < s->replica_count && isolated < ISOLATED_MAX && i - isolated < SETTLED_MAX; i++, at++) {
        struct replica *r = s->by_start[at % s->replica_count];
        bool            is_cut_off = !replica_is_halted(r) && is_isolated(r);

        if (is_cut_off || (all && !replica_is_halted(r) && r->role != RAFT_LEADER))
            replica_ask_membership(r);
        isolated += is_cut_off;
    }
    return at;
}

void store_sweeper(struct env *env, void *store)
{
    struct store *s = store;
    size_t        at = 0, at_leaderless = 0;

    for (unsigned look = 1; !s->is_closing; look++) {
        st_clear(env_sleep_us(env, POLL_US));
        at_leaderless = sweep(s, at_leaderless, false);
        if (!store_is_ending(s))
            st_clear(store_remove_orphans(s)); /* retried in the next iteration */
        snapshots_sweep(s);
        (void)store_repair_damage(s);
        if (look % SWEEP_POLLS == 0)
            at = sweep(s, at, true);
    }
}
