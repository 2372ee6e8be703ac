/* Range snapshots: sending the state of a range to a replica that the leader's log no longer
 * reaches. This file has the receiver, and snapshot_send.c has the sender.
 *
 *     sender                                      receiver
 *     SNAPSHOT_BEGIN  request                ->   waits for its turn
 *     takes an engine snapshot
 *     SNAPSHOT_CHUNK  state, operations      ->   feeds an engine_builder
 *     SNAPSHOT_END                           ->   installs
 *
 * Several snapshots are received concurrently, and installed one at a time. To install, the
 * receiver pauses the replica, and stores a record of where the log must begin. One atomic
 * ingestion then replaces the range's data and sets the applied index. Finally the log is reset.
 * After a crash before that step, the next start finds the record and resets the log. A small
 * snapshot of a range that is new here is committed as a batch instead, and creates no SSTable.
 *
 * An interrupted call is retried for RESUME_US. Both sides keep their state meanwhile, and the
 * receiver only acknowledges a chunk that it already has.
 *
 * A sender that gives up cancels the snapshot with a SNAPSHOT_END that counts no chunks. If that
 * call is lost, or the sender crashes, the receiver drops the snapshot after a period of silence.
 *
 * The sender may have garbage-collected versions that readers at the receiver still need. So its GC
 * thresholds come with the data, and the receiver refuses reads below them.
 *
 * A replica that has missed merges gets a snapshot that covers the replicas which it should have
 * subsumed. They are removed by the same ingestion and not earlier: if the snapshot fails, the
 * merges may still arrive through the log. */
#include "range/replica/store_internal.h"

#include "range/replica/erase_internal.h"
#include "range/keys.h"
#include "range/knobs.h"
#include "range/pb.h"
#include "range/replica/snapshot_internal.h"
#include "rpc/reachability.h"
#include "storage/history.h"
#include "storage/ingest.h"

enum {
    TURN_US = 5 * 1000 * 1000,     /* how long SNAPSHOT_BEGIN waits for its turn */
    PLACE_US = 1000 * 1000,        /* how long it waits for an overlapping replica to go away */
    SILENCE_US = 20 * 1000 * 1000, /* a snapshot whose sender is silent this long is dropped */
    DOWN_US = 3 * 1000 * 1000,     /* the same if its store sends no heartbeats either */
    APPLY_US = 5 * 1000 * 1000,    /* how long a repair waits for the entries before its index */
    BACKLOG_TURN_US = 15 * 1000 * 1000, /* between two new replicas, while compactions are behind */
    BACKLOG_POLL_US = 50 * 1000,
};

struct incoming {
    struct list            link;
    uint64_t               id, node_id, incarnation, range_id, to;
    struct range_desc     *desc; /* set by the first chunk */
    uint64_t               term, index, log_term;
    hlc_ts                 threshold; /* these two as in SnapshotState */
    struct buf             thresholds;
    uint64_t               chunks;
    uint64_t               heard_us;
    uint64_t               unreachable_us; /* when the sender's node was last found silent */
    struct engine_batch    batch;          /* the operations, until there is a builder */
    struct engine_builder *builder;
    bool                   needs_empty_span; /* the builder clears nothing */
    struct arena          *arena;            /* of the next three */
    struct span_list       own;              /* the spans of `desc` */
    struct span_list       replaced; /* these, and all keys of the replicas that it replaces */
    struct span_list       meta;     /* the meta keys that belong to those */
    bool                   is_busy;  /* a fiber works on it */
    bool                   resumes;
    bool                   repairs; /* replica_repair.h */
};

#define INCOMING_OF(it) CONTAINER_OF(it, struct incoming, link)

struct snapshots *snapshots_new(struct store *s)
{
    struct snapshots *n = heap_must_alloc(s->heap, 1, sizeof *n);

    n->s = s;
    env_cond_init(&n->turn);
    env_sem_init(&n->sending, OUTGOING_MAX);
    env_mutex_init(&n->installing);
    list_init(&n->incoming);
    n->pace.commands = &s->metrics.applied;
    n->pace.probes[0].latency = &s->metrics.commit_us;
    n->pace.probes[1].latency = &engine_metrics(s->o.engine)->sync_us;
    return n;
}

void snapshots_free(struct snapshots *n)
{
    if (n == NULL)
        return;
    ASSERT(n->incoming_count == 0);
    env_mutex_deinit(&n->installing);
    threshold_map_deinit(&n->received.spans);
    env_cond_deinit(&n->turn);
    env_sem_deinit(&n->sending);
    heap_free(n);
}

/* ---- recovery ---- */

/* Takes ownership of the map. */
static void set_received(struct store *s, struct received_thresholds *r)
{
    struct received_thresholds *own = &s->snapshots->received;

    own->all = r->all;
    threshold_map_move(&own->spans, &r->spans);
    s->base.received = own;
    s->base.received_threshold =
        MAX(own->all, threshold_map_highest(&own->spans, (struct kv_span){0}));
}

static status save_received(struct store *s, const struct received_thresholds *r)
{
    struct engine_batch b;
    status              st;

    engine_batch_init(&b, s->heap);
    st = threshold_put_received(&b, s->heap, r);
    if (st_ok(st))
        st = engine_commit_to_reclaim(s->o.engine, &b);
    engine_batch_deinit(&b);
    return st;
}

status snapshots_recover(struct store *s)
{
    struct received_thresholds received = {0};
    status                     st;

    for (size_t i = 0; i < s->replica_count; i++)
        TRY_RETURN(log_start_recover(s->by_start[i]));
    st = threshold_load_received(s->o.engine, s->heap, &received);
    if (st_ok(st) && threshold_hide_values(&received.spans, s->heap)) /* from 1.0-rc */
        st = save_received(s, &received);
    set_received(s, &received);
    return st;
}

/* ---- receiving ---- */

static status answer_with(struct arena *arena, uint64_t id, ProtobufCMessage **answer)
{
    Kv__SnapshotAnswer *a = ARENA_NEW(arena, Kv__SnapshotAnswer);

    kv__snapshot_answer__init(a);
    a->snapshot_id = id;
    *answer = &a->base;
    return STATUS_OK;
}

/* Let a replica that is being repaired apply its log up to `index`; 0: without a limit. */
static void limit_applying(struct store *s, const struct incoming *i, uint64_t index)
{
    struct replica *r = store_replica(s, i->range_id);

    if (!i->repairs || r == NULL || r->id != i->to)
        return;
    r->apply_limit = index;
    replica_want_apply(r);
}

static void give_up(struct snapshots *n, struct incoming *i)
{
    ASSERT(!i->is_busy);
    i->is_busy = true; /* closing yields */
    limit_applying(n->s, i, 0);
    engine_builder_close(i->builder);
    engine_batch_deinit(&i->batch);
    buf_deinit(&i->thresholds);
    arena_free(i->arena);
    heap_free(i->desc);
    list_remove(&i->link);
    n->incoming_count--;
    heap_free(i);
    env_broadcast(n->s->env, &n->turn);
}

/* A sender that may resume is waited for longer while it is unreachable, unless another snapshot
 * needs the turn, or a repair keeps the replica from applying its log. */
static bool is_abandoned(const struct snapshots *n, const struct incoming *i, bool is_turn_wanted)
{
    uint64_t        now_us = env_mono_us(n->s->env), silent_us = now_us - i->heard_us;
    struct rpc_peer sender = {.node_id = i->node_id, .incarnation = i->incarnation};

    if (i->is_busy)
        return false;
    if (rpc_is_gone(n->s->o.rpc, &sender, UINT64_MAX)) /* it has restarted */
        return true;
    if (i->resumes && !i->repairs && !is_turn_wanted)
        return silent_us >= RESUME_US + CALL_US ||
               MIN(silent_us, now_us - i->unreachable_us) >= SILENCE_US;
    return silent_us >= SILENCE_US || MIN(silent_us, store_silence_us(n->s, i->node_id)) >= DOWN_US;
}

/* Whether a new snapshot must wait. Sets *stale to a snapshot in its way that can be dropped. */
static bool must_wait(const struct snapshots *n, uint64_t range_id, uint64_t node_id,
                      struct incoming **stale)
{
    bool is_full = n->has_fixed_rate || KNOB_REACHED(n->incoming_count, INCOMING_SNAPSHOTS);
    bool waits = false;

    *stale = NULL;
    LIST_FOR_EACH (it, &n->incoming) {
        struct incoming *i = INCOMING_OF(it);

        if (!is_full && i->range_id != range_id)
            continue;
        waits = true;
        /* If the same sender starts again, its previous attempt has failed. */
        if (is_abandoned(n, i, true) ||
            (!i->is_busy && i->node_id == node_id && i->range_id == range_id))
            *stale = i;
    }
    return waits;
}

static status await_turn(struct snapshots *n, uint64_t range_id, uint64_t node_id)
{
    uint64_t         deadline_us = env_deadline(n->s->env, TURN_US);
    struct incoming *stale;

    while (must_wait(n, range_id, node_id, &stale) && !n->is_stopping) {
        if (stale != NULL)
            give_up(n, stale);
        else
            TRY_RETURN(env_wait(n->s->env, &n->turn, deadline_us));
    }
    return n->is_stopping ? status_new(ST_ADMIN_SHUTDOWN, "the store is closing") : STATUS_OK;
}

/* Each snapshot adds tables to level 0. If they arrive faster than a slow compaction removes them,
 * all writes stop. A learner can wait, but not for ever: heavy writes keep a store backlogged. */
static status await_compactions(struct snapshots *n, const struct range_desc *d)
{
    const struct replica_desc *own = range_desc_on_node(d, n->s->o.node_id);
    struct env                *env = n->s->env;
    uint64_t                   deadline_us = env_deadline(env, TURN_US);

    if (own == NULL || own->type != REPLICA_LEARNER)
        return STATUS_OK;
    while (env_mono_us(env) < n->next_learner_us && !n->is_stopping && store_is_backlogged(n->s)) {
        if (env_mono_us(env) >= deadline_us)
            return status_new(ST_LOCK_NOT_AVAILABLE, "the store's compactions are behind");
        TRY_RETURN(env_sleep_us(env, BACKLOG_POLL_US));
    }
    n->next_learner_us = env_deadline(env, BACKLOG_TURN_US);
    return STATUS_OK;
}

/* The replica that may still have to subsume `r`, unless a snapshot of `d` is for that one. */
static const struct replica *other_subsumer(const struct range_desc *d, const struct replica *r)
{
    r = merge_subsumer(r);
    return r != NULL && r->range_id != d->id ? r : NULL;
}

/* Whether a snapshot of `d` may remove the replica of another range. It then also removes those that
 * may still have to subsume it. */
static bool covers(const struct range_desc *d, const struct replica *r)
{
    while (r != NULL && (r->is_merged || range_supersedes(d, r->desc)))
        r = other_subsumer(d, r);
    return r == NULL;
}

/* Another replica that overlaps the range, because it has not yet learned of a split or of its own
 * removal. */
static struct replica *in_the_way(const struct store *s, const struct range_desc *d)
{
    RANGE_FOR_EACH_SPAN (span, d) {
        STORE_FOR_EACH_SPAN (x, s, span) {
            if (x->replica->range_id != d->id && !covers(d, x->replica))
                return x->replica;
        }
    }
    return NULL;
}

static status is_in_the_way(const struct replica *r)
{
    return status_new(ST_LOCK_NOT_AVAILABLE, "range %llu still has keys of this one here",
                      (unsigned long long)r->range_id);
}

static status check_place(struct store *s, const struct range_desc *d, uint64_t to)
{
    const struct replica_desc *own = range_desc_on_node(d, s->o.node_id);
    const struct replica      *other = in_the_way(s, d);

    if (own == NULL || own->replica_id != to)
        return status_new(ST_WRONG_STATE, "the range has no such replica on this node");
    return other == NULL ? STATUS_OK : is_in_the_way(other);
}

/* The neighbour will probably apply the split soon, and then no snapshot is needed. */
static status await_place(struct store *s, const struct range_desc *d)
{
    uint64_t        deadline_us = env_deadline(s->env, PLACE_US);
    struct replica *other = in_the_way(s, d);

    if (other != NULL)
        replica_ask_membership(other);
    while (in_the_way(s, d) != NULL && !s->is_closing)
        TRY_RETURN(env_wait(s->env, &s->changed, deadline_us));
    return STATUS_OK;
}

/* Whether the replica can catch up from the initial state with the sender's log. That log may begin
 * later, if the sender was itself initialized by a snapshot. */
static bool has_state(const struct store *s, const Kv__SnapshotBegin *m)
{
    const struct replica *r = store_replica(s, m->range_id);

    return r != NULL && r->desc != NULL && m->log_first <= LOG_START_INDEX + 1;
}

/* The replica, if a repair snapshot may replace its data. */
static struct replica *repairable(const struct store *s, uint64_t range_id, uint64_t id)
{
    struct replica *r = store_replica(s, range_id);

    return r != NULL && r->id == id && r->wants_repair && r->state == REPLICA_MEMBER &&
                   r->role != RAFT_LEADER
               ? r
               : NULL;
}

static status not_repairable(void)
{
    return status_new(ST_WRONG_STATE, "the replica cannot use this repair snapshot");
}

static status on_begin(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                       struct arena *arena, ProtobufCMessage **answer)
{
    struct snapshots        *n = ctx;
    const Kv__SnapshotBegin *m = (const Kv__SnapshotBegin *)request;
    struct range_desc        desc;
    struct incoming         *i;
    slice                    bytes = slice_make(m->descriptor.data, m->descriptor.len);

    if (!range_desc_take(&bytes, &desc) || desc.id != m->range_id)
        return status_new(ST_PROTOCOL_VIOLATION, "the descriptor of a range cannot be read");
    TRY_RETURN(store_await_old_replica(n->s, m->range_id, m->to));
    TRY_RETURN(await_place(n->s, &desc));
    if (!m->repairs && has_state(n->s, m))
        return answer_with(arena, 0, answer); /* a split has initialized it */
    TRY_RETURN(await_compactions(n, &desc));
    TRY_RETURN(await_turn(n, m->range_id, from->node_id));
    TRY_RETURN(check_place(n->s, &desc, m->to));
    if (m->repairs && repairable(n->s, m->range_id, m->to) == NULL)
        return not_repairable();
    /* A retried call may reach the next incarnation of this store, and must not find its id in use
     * there. */
    if (m->resumes)
        n->last_id = MAX(n->last_id, hlc_last(n->s->o.clock));
    i = heap_must_alloc(n->s->heap, 1, sizeof *i);
    *i = (struct incoming){.id = ++n->last_id,
                           .node_id = from->node_id,
                           .incarnation = from->incarnation,
                           .range_id = m->range_id,
                           .to = m->to,
                           .resumes = m->resumes,
                           .repairs = m->repairs,
                           .heard_us = env_mono_us(n->s->env)};
    engine_batch_init(&i->batch, n->s->heap);
    buf_init(&i->thresholds, n->s->heap);
    i->arena = arena_new(n->s->heap, NULL);
    list_push_back(&n->incoming, &i->link);
    n->incoming_count++;
    if (i->repairs) /* the sender has yet to choose the index */
        limit_applying(n->s, i, store_replica(n->s, i->range_id)->applied);
    TRY_RETURN(answer_with(arena, i->id, answer));
    ((Kv__SnapshotAnswer *)*answer)->resumes = m->resumes;
    return STATUS_OK;
}

static struct incoming *find_incoming(const struct snapshots *n, uint64_t id)
{
    LIST_FOR_EACH (it, &n->incoming) {
        if (INCOMING_OF(it)->id == id)
            return INCOMING_OF(it);
    }
    return NULL;
}

/* Reserve the snapshot with that id for the caller, until release(). */
static struct incoming *claim(struct snapshots *n, const struct rpc_peer *from, uint64_t id)
{
    struct incoming *i = find_incoming(n, id);

    if (i == NULL || i->node_id != from->node_id || i->is_busy || n->is_stopping)
        return NULL;
    i->is_busy = true;
    return i;
}

/* After an error the snapshot is dropped. */
static void release(struct snapshots *n, struct incoming *i, bool continues)
{
    i->is_busy = false;
    i->heard_us = env_mono_us(n->s->env);
    if (!continues || n->is_stopping)
        give_up(n, i);
}

static status not_known(const struct snapshots *n, uint64_t id)
{
    const struct incoming *i = find_incoming(n, id);

    if (i != NULL && i->is_busy)
        return status_new(ST_OBJECT_IN_USE, "an earlier call of the snapshot is still served");
    return status_new(ST_WRONG_STATE, "there is no such snapshot under way");
}

static bool is_replaced(const struct incoming *i, const struct replica *r)
{
    return span_list_subtract(i->arena, range_desc_spans(i->arena, r->desc), i->replaced).count ==
           0;
}

static void add_replaced(struct incoming *i, const struct replica *r)
{
    struct range_desc d = range_desc_copy_in(i->arena, r->desc);

    i->replaced = span_list_union(i->arena, i->replaced, range_desc_spans(i->arena, &d));
}

/* The snapshot replaces all data of its own replica and of the covered ones, including keys that
 * were split off without these replicas knowing. */
static void set_spans(struct store *s, struct incoming *i)
{
    SCOPED(buf) struct buf key = {.heap = s->heap};
    struct kv_span        *meta;

    i->replaced = i->own = range_desc_spans(i->arena, i->desc);
    for (size_t k = 0; k < i->own.count && !i->repairs; k++) {
        STORE_FOR_EACH_SPAN (x, s, i->own.spans[k]) {
            for (const struct replica *r = x->replica; r != NULL;
                 r = r->range_id != i->range_id ? other_subsumer(i->desc, r) : NULL)
                add_replaced(i, r);
        }
    }
    meta = ARENA_ARRAY(i->arena, struct kv_span, i->replaced.count);
    for (size_t k = 0; k < i->replaced.count; k++) {
        buf_reset(&key);
        key_append_local(&key, i->replaced.spans[k].start);
        meta[k].start = arena_copy(i->arena, buf_slice(&key));
        buf_reset(&key);
        key_append_local_end(&key, i->replaced.spans[k].end);
        meta[k].end = arena_copy(i->arena, buf_slice(&key));
    }
    i->meta = (struct span_list){meta, i->replaced.count};
}

/* A range never changes its first key. */
static bool has_same_start(const struct store *s, const struct range_desc *d)
{
    const struct replica *r = store_replica(s, d->id);

    return r == NULL || r->desc == NULL || slice_eq(r->desc->start, d->start);
}

static status take_first(struct store *s, struct incoming *i, const Kv__SnapshotState *m)
{
    struct range_desc desc;
    slice             bytes;

    if (m == NULL || i->desc != NULL)
        return status_new(ST_PROTOCOL_VIOLATION, "a snapshot does not begin with its state");
    bytes = slice_make(m->descriptor.data, m->descriptor.len);
    if (!range_desc_take(&bytes, &desc) || desc.id != i->range_id || m->index < LOG_START_INDEX ||
        m->log_term == 0 || m->term < m->log_term || !has_same_start(s, &desc))
        return status_new(ST_PROTOCOL_VIOLATION, "the state of a snapshot cannot be read");
    i->desc = range_desc_copy(s->heap, &desc);
    eraser_note_snapshot(s->snapshots->eraser, i->desc, m->erased, m->n_erased);
    i->term = m->term;
    i->index = m->index;
    i->log_term = m->log_term;
    i->threshold = m->threshold;
    buf_set(&i->thresholds, pb_slice(m->thresholds));
    set_spans(s, i);
    limit_applying(s, i, i->index);
    return i->repairs && engine_applied(s->o.engine, i->range_id) > i->index ? not_repairable()
                                                                             : STATUS_OK;
}

/* Whether the operation is within the keys that the snapshot replaces. */
static bool is_of_range(const struct incoming *i, const struct batch_op *op)
{
    return span_list_has(op->kind == BATCH_PUT_META ? i->meta : i->own, op->key);
}

static status build(struct engine_builder *b, const struct batch_op *op)
{
    if (op->kind == BATCH_PUT)
        return engine_builder_put(b, op->key, op->ts, op->value);
    return op->kind == BATCH_DELETE ? engine_builder_delete(b, op->key, op->ts)
                                    : engine_builder_put_meta(b, op->key, op->value);
}

/* False if that cannot be determined. */
static bool is_span_empty(struct store *s, enum engine_iter_mode mode, struct kv_span span)
{
    struct engine_iter_options o = {
        .mode = mode, .start = span.start, .end = span.end, .ts = HLC_TS_MAX};
    struct engine_iter *it = NULL;
    status              st = engine_iter_open(s->o.engine, &o, &it);
    bool                has_none;

    if (st_ok(st))
        st = engine_iter_first(it);
    has_none = st_ok(st) && !it->valid;
    engine_iter_close(it);
    st_clear(st);
    return has_none;
}

static bool is_empty(struct store *s, enum engine_iter_mode mode, struct span_list keys)
{
    for (size_t k = 0; k < keys.count; k++) {
        if (!is_span_empty(s, mode, keys.spans[k]))
            return false;
    }
    return true;
}

static bool is_vacant(struct store *s, const struct incoming *i)
{
    return is_empty(s, ENGINE_ITER_META, i->meta) && is_empty(s, ENGINE_ITER_VERSIONS, i->replaced);
}

static struct engine_gaps gaps_of(struct arena *a, struct span_list keys)
{
    slice *bounds = ARENA_ARRAY(a, slice, 2 * keys.count);

    for (size_t k = 1; k < keys.count; k++) {
        bounds[2 * k - 2] = keys.spans[k - 1].end;
        bounds[2 * k - 1] = keys.spans[k].start;
    }
    return (struct engine_gaps){bounds, keys.count - 1};
}

/* The builder starts with the operations of the batch. A new replica usually needs no range
 * tombstone, which would make a compaction rewrite each of its tables. */
static status open_builder(struct store *s, struct incoming *i)
{
    bool replaces = store_replica_across(s, i->desc, NULL) != NULL || !is_vacant(s, i);
    struct engine_builder_options o = {.replaces = replaces,
                                       .start = i->replaced.spans[0].start,
                                       .end = i->replaced.spans[i->replaced.count - 1].end,
                                       .gaps = gaps_of(i->arena, i->replaced),
                                       .replaces_meta = replaces,
                                       .meta_start = i->meta.spans[0].start,
                                       .meta_end = i->meta.spans[i->meta.count - 1].end,
                                       .meta_gaps = gaps_of(i->arena, i->meta)};
    struct batch_op               op;

    i->needs_empty_span = !o.replaces;
    TRY_RETURN(engine_builder_open(s->o.engine, &o, &i->builder));
    for (slice ops = engine_batch_encoded(&i->batch); batch_take_op(&ops, &op);)
        TRY_RETURN(build(i->builder, &op));
    return STATUS_OK;
}

static status take_operations(struct store *s, struct incoming *i, slice ops)
{
    slice           rest = ops;
    struct batch_op op;

    if (i->builder == NULL &&
        KNOB_EXCEEDED(engine_batch_size(&i->batch) + ops.size, LOGGED_SNAPSHOT_SIZE))
        TRY_RETURN(open_builder(s, i));
    while (batch_take_op(&rest, &op)) {
        if (!is_of_range(i, &op))
            return status_new(ST_PROTOCOL_VIOLATION, "a snapshot has keys of another range");
        if (op.kind != BATCH_PUT && op.kind != BATCH_DELETE && op.kind != BATCH_PUT_META)
            return status_new(ST_PROTOCOL_VIOLATION, "a snapshot has an invalid operation");
        if (i->builder != NULL)
            TRY_RETURN(build(i->builder, &op));
    }
    if (rest.size > 0)
        return status_new(ST_PROTOCOL_VIOLATION, "a part of a snapshot is malformed");
    return i->builder == NULL ? engine_batch_append_encoded(&i->batch, ops) : STATUS_OK;
}

static status on_chunk(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                       struct arena *arena, ProtobufCMessage **answer)
{
    struct snapshots        *n = ctx;
    const Kv__SnapshotChunk *m = (const Kv__SnapshotChunk *)request;
    struct incoming         *i = claim(n, from, m->snapshot_id);
    bool                     cancellable;
    status                   st = STATUS_OK;

    if (i == NULL)
        return not_known(n, m->snapshot_id);
    if (i->resumes && m->number == i->chunks) { /* the response was lost */
        release(n, i, true);
        return answer_with(arena, m->snapshot_id, answer);
    }
    cancellable = env_set_cancellable(n->s->env, !i->resumes);
    if (m->number != i->chunks + 1)
        st = status_new(ST_PROTOCOL_VIOLATION, "a part of a snapshot is missing");
    else if (m->number == 1)
        st = take_first(n->s, i, m->state);
    i->chunks++;
    if (st_ok(st))
        st = take_operations(n->s, i, pb_slice(m->operations));
    if (st_ok(st) && !n->has_fixed_rate)
        st = snapshots_pace(n, PACE_RECEIVE, m->operations.len);
    env_set_cancellable(n->s->env, cancellable);
    release(n, i, st_ok(st));
    return st_ok(st) ? answer_with(arena, m->snapshot_id, answer) : st;
}

/* ---- installing ---- */

static bool wants(const struct replica *r, const struct incoming *i)
{
    return r->raft != NULL && raft_wants_snapshot(r->raft, i->term, i->index, i->log_term);
}

typedef bool replica_test_fn(const struct replica *r);

static bool is_paused(const struct replica *r)
{
    return r->state == REPLICA_PAUSED;
}

static bool is_not_paused(const struct replica *r)
{
    return !is_paused(r);
}

static bool is_not_condemned(const struct replica *r)
{
    return store_spent_ids(r->s, r->range_id) != SPENT_ALL;
}

/* The first such replica of another range among the replaced keys; NULL: none. */
static struct replica *find_other(const struct store *s, const struct incoming *i,
                                  replica_test_fn *test)
{
    for (size_t k = 0; k < i->replaced.count; k++) {
        STORE_FOR_EACH_SPAN (x, s, i->replaced.spans[k]) {
            if (x->replica->range_id != i->range_id && test(x->replica))
                return x->replica;
        }
    }
    return NULL;
}

static bool may_remove(const struct incoming *i, const struct replica *r)
{
    const struct replica *subsumer = other_subsumer(i->desc, r);

    return covers(i->desc, r) && is_replaced(i, r) && (subsumer == NULL || is_paused(subsumer));
}

/* Bounds may have changed since the first chunk, and may change until each replica is paused. Pause
 * from the left, because a replica that is applying a merge waits for the right one. */
static status pause_covered(const struct replica *r, const struct incoming *i)
{
    struct replica *other;

    if (r->desc != NULL && !is_replaced(i, r))
        return is_in_the_way(r);
    while ((other = find_other(r->s, i, is_not_paused)) != NULL) {
        if (!may_remove(i, other) || replica_is_halted(other) || other->state == REPLICA_RETIRING)
            return is_in_the_way(other);
        replica_halt(other, REPLICA_PAUSED);
        TRY_RETURN(store_check_running(r->s));
        if (!is_replaced(i, other))
            return is_in_the_way(other);
    }
    return STATUS_OK;
}

/* The ingestion deletes the descriptors of covered replicas, so first record that those are
 * gone. */
static status condemn_covered(struct store *s, const struct incoming *i)
{
    struct replica *other;

    while ((other = find_other(s, i, is_not_condemned)) != NULL)
        TRY_RETURN(replica_forget(other, NULL, SPENT_ALL));
    return STATUS_OK;
}

static status free_covered(struct store *s, const struct incoming *i)
{
    struct replica *other;

    while ((other = find_other(s, i, is_paused)) != NULL) {
        replica_move(other, REPLICA_DYING);
        TRY_RETURN(replica_forget(other, &(struct span_list){0}, SPENT_ALL));
        replica_free(other);
        metric_add(&s->metrics.covered, 1);
    }
    return STATUS_OK;
}

/* The engine has the new state, so an error stops the store. */
static status adopt(struct replica *r, const struct incoming *i)
{
    struct store      *s = r->s;
    struct raft_status now;
    struct raft_conf   conf;

    if (i->builder != NULL)
        TRY_RETURN(log_start_flush(s, i->range_id, i->index));
    raft_status(r->raft, &now);
    TRY_RETURN(log_start_reset(s, i->range_id, i->index, i->log_term,
                               (struct raft_hard_state){.term = now.term, .vote = now.vote}));
    TRY_RETURN(free_covered(s, i));
    replica_set_desc(r, i->desc);
    range_desc_conf(i->desc, &conf);
    raft_restore(r->raft, i->index, i->log_term, &conf);
    r->applied = i->index;
    r->apply_end = i->index + 1;
    r->remembers_us = env_mono_us(s->env);
    r->may_keep_parts = true;
    return STATUS_OK;
}

/* Whether the snapshot replaces nothing, so that a commit can install it. */
static bool may_commit(struct store *s, const struct incoming *i)
{
    return !s->is_low_on_space && engine_applied(s->o.engine, i->range_id) == 0 && is_vacant(s, i);
}

/* A read at the present time needs only the newest versions, whatever the sender's clock was. */
static status merge_thresholds(struct store *s, const struct incoming *i,
                               struct received_thresholds *out)
{
    hlc_ts now = MAX(hlc_last(s->o.clock), hlc_make(env_wall_us(s->env), 0));

    return threshold_receive(s->o.engine, s->heap, i->threshold, buf_slice(&i->thresholds), now,
                             out);
}

/* Write the log start record and the GC thresholds. They become durable before the data, and are
 * harmless without it. */
static status write_records(struct store *s, const struct incoming *i)
{
    struct received_thresholds thresholds = {0};
    struct engine_batch        b;
    status                     st;

    engine_batch_init(&b, s->heap);
    TRY(st, log_start_put(s, &b, i->range_id, i->index, i->log_term), done);
    TRY(st, merge_thresholds(s, i, &thresholds), done);
    TRY(st, threshold_put_received(&b, s->heap, &thresholds), done);
    TRY(st, engine_commit(s->o.engine, &b, false), done);
    set_received(s, &thresholds);
done:
    threshold_map_deinit(&thresholds.spans);
    engine_batch_deinit(&b);
    return st;
}

static status write_data(struct store *s, struct incoming *i)
{
    if (i->builder != NULL)
        return engine_ingest(s->o.engine, i->builder, i->range_id, i->index);
    TRY_RETURN(engine_batch_set_applied(&i->batch, i->range_id, i->index));
    return engine_commit(s->o.engine, &i->batch, true);
}

static status install_over(struct replica *r, struct incoming *i)
{
    struct store *s = r->s;
    status        st;

    TRY_RETURN(store_check_running(s));
    TRY_RETURN(pause_covered(r, i));
    TRY_RETURN(store_settle_bounds(s));
    if (i->needs_empty_span && !is_vacant(s, i))
        return status_new(ST_WRONG_STATE, "the span of a snapshot is no longer empty");
    TRY_RETURN(condemn_covered(s, i));
    if (i->builder == NULL && !may_commit(s, i))
        TRY_RETURN(open_builder(s, i));
    TRY_RETURN(write_records(s, i));
    for (size_t k = 0; k < i->own.count && s->events != NULL && s->events->clears != NULL; k++)
        s->events->clears(s->events->ctx, i->own.spans[k].start, i->own.spans[k].end);
    TRY_RETURN(write_data(s, i));
    st = i->repairs ? STATUS_OK : adopt(r, i);
    if (st_ok(st))
        return STATUS_OK;
    store_fail(s, status_wrap(st, "could not install a snapshot"));
    return store_check_running(s);
}

static status install_locked(struct store *s, struct incoming *i)
{
    struct replica *r;
    status          st;

    TRY_RETURN(store_settle_bounds(s)); /* usually spares the paused replicas this wait */
    TRY_RETURN(check_place(s, i->desc, i->to));
    r = store_replica(s, i->range_id);
    if (r == NULL || r->id != i->to || replica_is_halted(r) || r->state == REPLICA_RETIRING ||
        !wants(r, i))
        return STATUS_OK;
    replica_halt(r, REPLICA_PAUSED);
    st = wants(r, i) ? install_over(r, i) : STATUS_OK;
    replica_resume(r);
    while ((r = find_other(s, i, is_paused)) != NULL)
        replica_resume(r);
    if (st_ok(st))
        metric_add(&s->metrics.snapshots_installed, 1);
    return st;
}

static bool has_same_state(const struct replica *r, const struct incoming *i)
{
    return r->applied == i->index && r->desc->generation == i->desc->generation &&
           range_desc_has_same_keys(r->desc, i->desc);
}

static status repair_locked(struct store *s, struct incoming *i)
{
    struct replica *r = repairable(s, i->range_id, i->to);
    status          st;

    if (r == NULL)
        return not_repairable();
    replica_halt(r, REPLICA_PAUSED);
    st = has_same_state(r, i) ? install_over(r, i) : not_repairable();
    r->version = ++s->versions; /* outdates damage reports that were made during the pause */
    replica_resume(r);
    TRY_RETURN(st);
    ASSERT(has_same_state(r, i));
    r->wants_repair = false;
    metric_add(&s->metrics.snapshots_installed, 1);
    metric_add(&s->metrics.repaired, 1);
    log_info(env_log(s->env), "a damaged replica was repaired", kv_u64("range", i->range_id),
             kv_u64("from_node", i->node_id));
    return STATUS_OK;
}

static status await_index(struct store *s, const struct incoming *i)
{
    uint64_t              deadline_us = env_deadline(s->env, APPLY_US);
    const struct replica *r;

    while ((r = repairable(s, i->range_id, i->to)) != NULL && r->applied < i->index)
        TRY_RETURN(env_wait(s->env, &s->idle, deadline_us));
    return STATUS_OK;
}

static status install(struct store *s, struct incoming *i)
{
    status st;

    if (i->repairs)
        TRY_RETURN(await_index(s, i));
    if (i->builder != NULL)
        file_await_compactions(s);
    TRY_RETURN(env_mutex_lock(s->env, &s->snapshots->installing, 0));
    st = i->repairs ? repair_locked(s, i) : install_locked(s, i);
    env_mutex_unlock(s->env, &s->snapshots->installing);
    return st;
}

static status on_end(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                     struct arena *arena, ProtobufCMessage **answer)
{
    struct snapshots      *n = ctx;
    const Kv__SnapshotEnd *m = (const Kv__SnapshotEnd *)request;
    struct incoming       *i = claim(n, from, m->snapshot_id);
    bool                   cancellable;
    status                 st;

    if (i == NULL)
        return not_known(n, m->snapshot_id);
    cancellable = env_set_cancellable(n->s->env, false);
    if (i->desc == NULL || m->chunks != i->chunks)
        st = status_new(ST_PROTOCOL_VIOLATION, "a part of a snapshot is missing");
    else
        st = install(n->s, i);
    release(n, i, false);
    env_set_cancellable(n->s->env, cancellable);
    store_process_ready(n->s);
    return st_ok(st) ? answer_with(arena, m->snapshot_id, answer) : st;
}

void snapshots_serve(struct store *s)
{
    struct rpc       *rpc = s->o.rpc;
    struct snapshots *n = s->snapshots;

    rpc_on_call(rpc, RPC_SNAPSHOT_BEGIN, &kv__snapshot_begin__descriptor, on_begin, n);
    rpc_on_call(rpc, RPC_SNAPSHOT_CHUNK, &kv__snapshot_chunk__descriptor, on_chunk, n);
    rpc_on_call(rpc, RPC_SNAPSHOT_END, &kv__snapshot_end__descriptor, on_end, n);
}

static struct incoming *find_abandoned(struct snapshots *n)
{
    LIST_FOR_EACH (it, &n->incoming) {
        struct incoming *i = INCOMING_OF(it);

        if (rpc_is_distant_and_silent(n->s->o.rpc, i->node_id))
            i->unreachable_us = env_mono_us(n->s->env);
        if (is_abandoned(n, i, false))
            return i;
    }
    return NULL;
}

void snapshots_sweep(struct store *s)
{
    struct snapshots *n = s->snapshots;
    struct incoming  *i;

    snapshot_pace_adjust(&n->pace, s->o.snapshot_rate, env_mono_us(s->env));
    metric_set(&s->metrics.snapshot_rate, (int64_t)snapshots_rate(n));
    while ((i = find_abandoned(n)) != NULL)
        give_up(n, i);
}

bool snapshots_is_receiving(const struct store *s)
{
    return s->snapshots->incoming_count > 0;
}

uint64_t snapshots_last_id(const struct store *s)
{
    return s->snapshots->last_id;
}

bool snapshots_receive_up_to(const struct store *s, uint64_t id)
{
    return snapshots_is_receiving(s) && INCOMING_OF(s->snapshots->incoming.next)->id <= id;
}

bool snapshots_expect_state(const struct store *s)
{
    LIST_FOR_EACH (it, &s->snapshots->incoming) {
        if (INCOMING_OF(it)->desc == NULL)
            return true;
    }
    return false;
}

void snapshots_set_eraser(struct store *s, struct eraser *e)
{
    s->snapshots->eraser = e;
}

void snapshots_stop(struct store *s)
{
    struct snapshots *n = s->snapshots;

    n->is_stopping = true;
    env_broadcast(s->env, &n->turn);
    rpc_off(s->o.rpc, RPC_SNAPSHOT_BEGIN);
    rpc_off(s->o.rpc, RPC_SNAPSHOT_CHUNK);
    rpc_off(s->o.rpc, RPC_SNAPSHOT_END);
    while (n->incoming_count > 0) {
        if (INCOMING_OF(n->incoming.next)->is_busy) /* the sweeper is dropping it */
            env_wait_uncancelled(s->env, &n->turn);
        else
            give_up(n, INCOMING_OF(n->incoming.next));
    }
}
