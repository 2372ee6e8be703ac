/* Applying committed entries to the engine, in order for each range. The effect of an entry depends
 * only on the entry and the state, so all replicas skip the same invalid entries.
 *
 * Consecutive commands share one engine batch, which has the applied index of the last one. */
#include "range/knobs.h"
#include "range/replica/store_internal.h"

enum {
    CUT_BYTES = 256 << 10, /* applied between two attempts to truncate the log */
    CUT_ENTRIES = 1024,    /* the same */
};

/* A command of the batch that is being built. */
struct command {
    uint64_t index, term, txn_id;
    size_t   begin, end; /* its operations */
};

struct applier {
    struct replica     *r;
    struct engine_batch batch;
    struct command     *commands;
    size_t              count, capacity;
    uint64_t            last; /* index of the last entry in it */
};

/* ---- commands ---- */

static void warn_of_entry(const struct replica *r, const struct raft_entry *e)
{
    log_error(env_log(r->s->env), "skipping a Raft entry that cannot be applied",
              kv_u64("range", r->range_id), kv_u64("index", e->index), kv_u64("type", e->type));
}

static void add_command(struct applier *a, const struct raft_entry *e)
{
    struct command c = {.index = e->index, .term = e->term, .begin = a->batch.ops.size};

    if (entry_has_batch(e->type)) {
        status st = store_entry_read(e, &c.txn_id, &a->batch);

        if (!st_ok(st))
            warn_of_entry(a->r, e);
        st_clear(st);
    }
    if (e->type == ENTRY_PART) {
        if (!parts_keep(a->r, e, &a->batch))
            warn_of_entry(a->r, e);
        c.begin = a->batch.ops.size; /* reported with the whole command */
    }
    c.end = a->batch.ops.size;
    HEAP_GROW(a->r->s->heap, a->commands, a->count, a->capacity);
    a->commands[a->count++] = c;
    a->last = e->index;
}

/* No entry may change a frozen range, because its replicas are subsumed at different indexes. */
static bool is_command(const struct replica *r, const struct raft_entry *e)
{
    return entry_has_batch(e->type) || e->type == ENTRY_PART ||
           (e->type == RAFT_ENTRY_EMPTY && (!r->may_keep_parts || r->desc->frozen_for != 0));
}

/* Wake the proposer of each command; tell the evaluator about commands that other nodes have
 * proposed. */
static void report(struct applier *a)
{
    struct replica                 *r = a->r;
    struct store                   *s = r->s;
    const struct replicator_events *events = s->events;
    uint64_t                        now_us = r->is_alone ? 0 : env_mono_us(s->env);

    for (size_t i = 0; i < a->count; i++) {
        const struct command *c = &a->commands[i];
        slice                 ops = slice_make(a->batch.ops.data + c->begin, c->end - c->begin);

        early_clears_note(r, c->index, ops);
        if (!r->is_alone) {
            outcomes_add(s->outcomes, now_us, c->txn_id);
            outcomes_add_marked(s->outcomes, now_us, ops);
        }
        if (!proposals_applied(r, c->index, c->term) && ops.size > 0 && events != NULL &&
            events->applied != NULL)
            events->applied(events->ctx, ops);
    }
}

static status finish_commands(struct applier *a)
{
    struct replica *r = a->r;
    size_t          size = a->batch.ops.size;

    if (a->count == 0)
        return STATUS_OK;
    ASSERT(a->last == r->applied + a->count); /* each entry once, in order */
    TRY_RETURN(engine_batch_set_applied(&a->batch, r->range_id, a->last));
    TRY_RETURN(store_admit(r->s, (struct arrival){.batch = &a->batch, .is_logged = true}));
    r->applied = a->last;
    metric_add(&r->s->metrics.applied, a->count);
    r->log_bytes += a->batch.ops.size;
    report(a);
    engine_batch_reset(&a->batch);
    a->count = 0;
    if (KNOB_REACHED(size, APPLY_BATCH_SIZE))
        env_yield(r->s->env);
    return STATUS_OK;
}

/* Add a command to the batch. The mark of a comparison ends the batch, so that all replicas keep
 * the state of the same index. */
static status apply_command(struct applier *a, const struct raft_entry *e)
{
    size_t   begin = a->batch.ops.size;
    uint64_t id;

    add_command(a, e);
    if (LIKELY(a->r->s->pin_count == 0) ||
        !digest_expects(a->r, slice_from(engine_batch_encoded(&a->batch), begin), &id))
        return STATUS_OK;
    TRY_RETURN(finish_commands(a));
    digest_pin_state(a->r, id);
    return STATUS_OK;
}

/* ---- descriptors ---- */

status replica_apply_batch(struct replica *r, uint64_t index, struct engine_batch *b, status st)
{
    ASSERT(index == r->applied + 1);
    if (st_ok(st))
        st = engine_batch_set_applied(b, r->range_id, index);
    if (st_ok(st))
        st = engine_apply(r->s->o.engine, b);
    engine_batch_deinit(b);
    if (st_ok(st))
        r->applied = index;
    return st;
}

/* The entry's only effect is a descriptor; or with NULL, nothing. */
static status apply_desc(struct replica *r, uint64_t index, const struct range_desc *next)
{
    struct engine_batch b;

    engine_batch_init(&b, r->s->heap);
    return replica_apply_batch(r, index, &b, next != NULL ? range_desc_put(&b, next) : STATUS_OK);
}

/* Store the descriptor that no longer has this replica, together with the replica's id, which a
 * restart needs. */
static status apply_own_end(struct replica *r, uint64_t index, const struct range_desc *next)
{
    struct engine_batch b;
    status              st;

    engine_batch_init(&b, r->s->heap);
    st = range_desc_put(&b, next);
    if (st_ok(st))
        st = store_put_former_id(r->s, &b, r->range_id, r->id);
    return replica_apply_batch(r, index, &b, st);
}

/* Remember the removed replicas: the leader tells them once a quorum knows. */
static void note_removed(struct replica *r, const struct range_desc *next)
{
    r->removed_count = 0;
    for (size_t i = 0; i < r->desc->replica_count; i++) {
        if (range_desc_replica(next, r->desc->replicas[i].replica_id) == NULL)
            r->removed[r->removed_count++] = r->desc->replicas[i];
    }
}

static status apply_conf(struct replica *r, const struct raft_entry *e)
{
    struct range_desc desc;
    struct raft_conf  conf;
    slice             data = e->data;

    if (!range_desc_take_next(r->desc, &data, &desc) || !range_desc_has_same_keys(&desc, r->desc)) {
        warn_of_entry(r, e);
        return apply_desc(r, e->index, NULL);
    }
    if (range_desc_replica(&desc, r->id) == NULL)
        TRY_RETURN(apply_own_end(r, e->index, &desc));
    else
        TRY_RETURN(apply_desc(r, e->index, &desc));
    note_removed(r, &desc);
    if (r->desc->frozen_for != 0)
        metric_add(&r->s->metrics.unfreezes, 1);
    else if (desc.frozen_for != 0)
        replica_end_split(r); /* the descriptor withholds the keys from now on */
    else
        metric_add(&r->s->metrics.conf_changes, 1);
    replica_set_desc(r, &desc);
    if (r->raft == NULL || r->state == REPLICA_SUBSUMED)
        return STATUS_OK;
    range_desc_conf(&desc, &conf);
    raft_set_conf(r->raft, &conf);
    env_broadcast(r->s->env, &r->s->changed);
    replica_advance_conf(r);
    if (r->state == REPLICA_MEMBER && range_desc_replica(&desc, r->id) == NULL)
        replica_await_end(r);
    return STATUS_OK;
}

/* ---- splits ---- */

struct split {
    struct range_split sides;
    struct arena      *arena;
    uint64_t           index, term; /* of the entry */
};

/* Store the new descriptors, and delete the keys that neither has, as after store_cede_keys().
 * `right` is NULL if this store does not get that replica. */
static status write_sides(struct replica *r, const struct split *d, const struct range_desc *right)
{
    struct arena    *a = d->arena;
    struct span_list gone =
        span_list_subtract(a, range_desc_spans(a, r->desc), range_desc_spans(a, &d->sides.left));
    struct engine_batch b;
    status              st;

    engine_batch_init(&b, r->s->heap);
    st = range_desc_put(&b, &d->sides.left);
    if (st_ok(st) && right != NULL) {
        gone = span_list_subtract(a, gone, range_desc_spans(a, right));
        st = range_desc_put(&b, right);
    }
    for (size_t i = 0; i < gone.count && st_ok(st); i++)
        st = engine_batch_clear_range(&b, gone.spans[i].start, gone.spans[i].end);
    return replica_apply_batch(r, d->index, &b, st);
}

static void note_split(struct replica *left, uint64_t index)
{
    replica_note_bounds(left, index);
    if (left->split_from == 0)
        left->split_from = ++left->s->versions;
}

/* There is no right range, or it was already removed from this store. */
static status apply_without_right(struct replica *r, const struct split *d)
{
    TRY_RETURN(write_sides(r, d, NULL));
    note_split(r, d->index);
    replica_set_desc(r, &d->sides.left);
    return STATUS_OK;
}

/* Latches and locks of the evaluator are kept by key. So the lease of the right range continues,
 * provided that its first leader is this store's replica. */
static void inherit(struct replica *right, const struct replica *left)
{
    if (left->lease != LEASE_NONE) {
        right->lease = LEASE_INHERITED;
        right->held_from = left->held_from;
        metric_gauge_add(&right->s->metrics.leases_held, 1);
    }
    right->split_from = left->split_from; /* its first lease also has the left one's stamp */
    right->remembers_us = left->remembers_us;
    right->closed.ts = left->closed.ts;
    right->closed.wanted_until_us = left->closed.wanted_until_us;
    closed_ts_note(right);
}

/* Remove the replica that has only voted, before the range existed here. Its vote is on disk. */
static status end_early(struct store *s, uint64_t range_id)
{
    struct replica *early = store_await_replica(s, range_id);

    if (early == NULL)
        return STATUS_OK;
    ASSERT(early->desc == NULL);
    replica_halt(early, REPLICA_DYING);
    TRY_RETURN(store_check_running(s));
    replica_free(early);
    return STATUS_OK;
}

/* The store that has proposed the split leads the new group at once. It applies the entry under its
 * own lease exactly once: after a restart it could lead only a later term, and has no lease before
 * it has applied the earlier ones. The other stores report to it when their replica exists. */
static void find_first_leader(struct replica *right, const struct replica *left)
{
    struct store              *s = right->s;
    const struct replica_desc *leader =
        range_desc_on_node(right->desc, replica_node_of(left, left->leader));

    if (replica_is_halted(left))
        return;
    if (left->role != RAFT_LEADER) {
        if (leader == NULL)
            return;
        store_report(right, leader);
        raft_expect_first_leader(right->raft);
    } else if (left->lease != LEASE_OWN || !raft_lead_first_term(right->raft)) {
        if (liveness_may_vote(s->live))
            raft_campaign(right->raft);
    }
}

static status begin_right(struct replica *right, struct replica *left, const struct split *d)
{
    struct store *s = right->s;

    right->applied = MAX(engine_applied(s->o.engine, right->range_id), (uint64_t)LOG_START_INDEX);
    right->parent_id = left->range_id;
    right->parent_term = d->term;
    note_split(left, d->index);
    inherit(right, left);
    metric_add(&s->metrics.splits, 1);
    if (!s->is_open)
        return STATUS_OK;
    TRY_RETURN(replica_join(right));
    find_first_leader(right, left);
    env_broadcast(s->env, &s->changed);
    return STATUS_OK;
}

/* Begin the log of the right range first: the descriptor is flushed to SSTables only when the log
 * is durable. */
static status make_right(struct replica *r, const struct split *d)
{
    struct store              *s = r->s;
    const struct range_desc   *right = &d->sides.right;
    const struct replica_desc *own = range_desc_on_node(right, s->o.node_id);
    status                     st;

    do
        st = store_begin_right_log(r, d->index, right->id);
    while (store_awaits_space(s, &st));
    TRY_RETURN(st);
    TRY_RETURN(write_sides(r, d, right));
    replica_end_split(r);
    replica_set_desc(r, &d->sides.left);
    return begin_right(replica_new(s, right->id, own->replica_id, right), r, d);
}

static status apply_valid_split(struct replica *r, const struct split *d)
{
    struct store              *s = r->s;
    const struct range_desc   *right = &d->sides.right;
    const struct replica_desc *own = range_desc_on_node(right, s->o.node_id);

    if (own == NULL)
        return apply_without_right(r, d);
    TRY_RETURN(end_early(s, right->id));
    return own->replica_id < store_spent_ids(s, right->id) ? apply_without_right(r, d)
                                                           : make_right(r, d);
}

/* Range ids are unique, so a split with an id in use is invalid. */
static bool is_taken(const struct store *s, uint64_t range_id)
{
    const struct replica *r = store_replica(s, range_id);

    return r != NULL && r->desc != NULL;
}

static status apply_split(struct replica *r, const struct raft_entry *e)
{
    SCOPED(arena) struct arena *a = arena_new(r->s->heap, NULL);
    struct split                d = {.arena = a, .index = e->index, .term = e->term};
    const struct range_desc    *right = &d.sides.right;
    status                      st;

    if (!range_split_take(a, r->desc, e->data, &d.sides) || is_taken(r->s, right->id) ||
        (right->id != 0 && range_desc_on_node(right, r->s->o.node_id) == NULL)) {
        warn_of_entry(r, e);
        return apply_desc(r, e->index, NULL);
    }
    r->s->splitting_off = right->id;
    st = apply_valid_split(r, &d);
    r->s->splitting_off = 0;
    return st;
}

/* ---- merges ---- */

static status apply_merge(struct replica *r, const struct raft_entry *e)
{
    struct merge_entry m;
    bool               was_abandoned;

    /* A new leader may send entries to a replica whose removal it has not applied yet. That store
     * has no replica of the right range, so its replica stops before the merge until it is
     * removed. */
    if (range_desc_replica(r->desc, r->id) == NULL) {
        r->apply_end = e->index;
        return STATUS_OK;
    }
    if (!merge_take(r, e->data, &m)) {
        warn_of_entry(r, e);
        return apply_desc(r, e->index, NULL);
    }
    TRY_RETURN(merge_was_abandoned(r->s, &m, &was_abandoned));
    if (!was_abandoned)
        return replica_subsume(r, e->index, &m);
    log_info(env_log(r->s->env), "skipping an abandoned merge", kv_u64("range", r->range_id),
             kv_u64("right_range", m.right.id));
    return apply_desc(r, e->index, NULL);
}

/* ---- entries ---- */

static status apply_parts(struct replica *r, const struct raft_entry *e)
{
    bool   is_sound;
    status st = parts_apply(r, e, &is_sound);

    if (st_ok(st) && !is_sound)
        warn_of_entry(r, e);
    return st;
}

static status apply_special(struct replica *r, const struct raft_entry *e)
{
    if (e->type == RAFT_ENTRY_CONF)
        return apply_conf(r, e);
    if (e->type == ENTRY_SPLIT)
        return apply_split(r, e);
    if (e->type == ENTRY_MERGE)
        return apply_merge(r, e);
    if (e->type == ENTRY_WHOLE)
        return apply_parts(r, e);
    if (e->type == ENTRY_FILE)
        return file_apply(r, e);
    if (e->type == RAFT_ENTRY_EMPTY)
        return parts_drop(r, e->index);
    warn_of_entry(r, e);
    return apply_desc(r, e->index, NULL);
}

status replica_apply_entry(struct replica *r, const struct raft_entry *e)
{
    struct applier a = {.r = r};
    status         st;

    if (!is_command(r, e))
        return apply_special(r, e);
    engine_batch_init(&a.batch, r->s->heap);
    add_command(&a, e);
    st = finish_commands(&a);
    engine_batch_deinit(&a.batch);
    heap_free(a.commands);
    return st;
}

/* Apply an entry that is not a plain command, in its own batch. Copy it first, because applying may
 * yield. */
static status apply_alone(struct applier *a, const struct raft_entry *entry)
{
    struct raft_entry e = *entry;
    struct buf        data;
    status            st;

    buf_init(&data, a->r->s->heap);
    buf_append_slice(&data, entry->data);
    e.data = buf_slice(&data);
    st = finish_commands(a);
    if (st_ok(st))
        st = apply_special(a->r, &e);
    if (st_ok(st) && a->r->applied >= e.index)
        proposals_applied(a->r, e.index, e.term);
    raft_spread_commit(a->r->raft); /* the next step of a change waits until the others know */
    buf_deinit(&data);
    return st;
}

static uint64_t next_index(const struct applier *a)
{
    return (a->count > 0 ? a->last : a->r->applied) + 1;
}

static bool may_apply(const struct replica *r, uint64_t index)
{
    return index < r->apply_end && !r->is_ingesting &&
           (LIKELY(r->apply_limit == 0) || index <= r->apply_limit || r->role == RAFT_LEADER);
}

/* Apply entries that are no longer in memory. */
static status apply_from_log(struct applier *a, uint64_t index)
{
    struct replica    *r = a->r;
    struct arena      *arena = arena_new(r->s->heap, NULL);
    struct raft_entry *entries;
    size_t             count;
    status             st = finish_commands(a);

    if (st_ok(st))
        st = raft_log_read(r->s->log, r->range_id, index, r->apply_end, KNOB(APPLY_BATCH_SIZE),
                           arena, &entries, &count);
    for (size_t i = 0; st_ok(st) && i < count && entries[i].index == next_index(a); i++) {
        if (!may_apply(r, entries[i].index))
            break;
        if (is_command(r, &entries[i]))
            st = apply_command(a, &entries[i]);
        else
            st = apply_alone(a, &entries[i]);
    }
    arena_free(arena);
    return st;
}

static status apply_next(struct applier *a)
{
    uint64_t                 index = next_index(a);
    const struct raft_entry *e = raft_entry(a->r->raft, index);

    if (e == NULL)
        return apply_from_log(a, index);
    if (!is_command(a->r, e))
        return apply_alone(a, e);
    TRY_RETURN(apply_command(a, e));
    return KNOB_REACHED(a->batch.ops.size, APPLY_BATCH_SIZE) ? finish_commands(a) : STATUS_OK;
}

/* ---- log truncation ---- */

/* The last index that every reachable follower has. */
static uint64_t needed_by_none(const struct replica *r)
{
    struct raft_peer peers[RAFT_MEMBERS_MAX];
    size_t           count = raft_peers(r->raft, peers, ARRAY_LEN(peers));
    uint64_t         index = r->applied;

    for (size_t i = 0; i < count; i++)
        index = MIN(index, peers[i].match);
    return index;
}

static void cut_log(struct replica *r)
{
    uint64_t index = r->role == RAFT_LEADER ? needed_by_none(r) : MIN(r->compacted, r->applied);

    if (KNOB_HIT(RAFT_LOG_SIZE_MAX,
                 r->log_bytes >= r->s->o.log_size_max + r->catch_up_bytes && r->snapshots == 0))
        index = r->applied;
    if (index > r->compacted)
        r->compacted = index;
    if (index >= r->mark) {
        r->log_bytes -= r->mark_bytes;
        r->mark_bytes = r->log_bytes;
        r->mark = r->applied;
    }
    if (r->log_bytes < r->s->o.log_size_max || index == r->applied)
        r->catch_up_bytes = 0;
    raft_log_compact(r->s->log, r->range_id, index);
    r->cut_at_index = r->applied + CUT_ENTRIES;
    r->cut_at_bytes = r->log_bytes + MIN((uint64_t)CUT_BYTES, r->s->o.log_size_max);
}

/* ---- the fiber ---- */

void replica_want_apply(struct replica *r)
{
    struct store *s = r->s;

    /* A replica without a descriptor only votes: it has no state yet. */
    if (r->desc == NULL || s->applying_now == r || replica_is_halted(r) ||
        !list_empty(&r->applying) || !may_apply(r, r->applied + 1))
        return;
    list_push_back(&s->applying, &r->applying);
    env_signal(s->env, &s->apply_wake);
}

static status apply_all(struct applier *a)
{
    struct replica *r = a->r;
    status          st = STATUS_OK;

    while (st_ok(st) && may_apply(r, next_index(a)) && !replica_is_halted(r) && !r->s->is_closing)
        st = apply_next(a);
    return st_ok(st) ? finish_commands(a) : st;
}

static void apply(struct applier *a)
{
    struct replica *r = a->r;
    status          st;

    r->s->applying_now = r;
    st = apply_all(a);
    r->s->applying_now = NULL;
    engine_batch_reset(&a->batch);
    a->count = 0;
    if (!st_ok(st) && store_is_ending(r->s)) {
        st_clear(st);
        return;
    }
    if (!st_ok(st)) {
        store_fail(r->s, status_wrap(st, "could not apply to range %llu",
                                     (unsigned long long)r->range_id));
        return;
    }
    raft_applied(r->raft, r->applied);
    if (r->applied >= r->cut_at_index || r->log_bytes >= r->cut_at_bytes) {
        cut_log(r);
        replica_report_change(r); /* its size */
    }
    replica_want_apply(r); /* for entries that were committed meanwhile */
    replica_mark(r);
    env_broadcast(r->s->env, &r->s->idle);
}

void store_applier(struct env *env, void *store)
{
    struct store  *s = store;
    struct applier a = {0};
    struct list   *link;

    engine_batch_init(&a.batch, s->heap);
    while (!s->is_closing) {
        if (s->told_clears != NULL)
            early_clears_apply(s);
        link = list_pop_front(&s->applying);
        if (link == NULL) {
            if (s->told_clears == NULL && !s->is_closing)
                env_wait_uncancelled(env, &s->apply_wake);
            continue;
        }
        a.r = CONTAINER_OF(link, struct replica, applying);
        apply(&a);
        store_process_ready(s);
        if (!list_empty(&s->applying) && env_yield_due(env))
            env_yield(env);
    }
    engine_batch_deinit(&a.batch);
    heap_free(a.commands);
}
