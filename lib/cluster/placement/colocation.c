/* Sheds whole colocation groups (splitter.h): the same leading key values in all tables that are
 * used together. An overloaded node does this, and so does a busy node while another node has no
 * lease. It splits the groups off in each index, copies the ranges that the target lacks, and only
 * then transfers the leases in quick succession.
 *
 * Nothing is persisted. Afterwards the ranges' ties keep them together. After a failure half-way,
 * the remaining ranges follow their partners. */
#include "cluster/placement/placement_internal.h"
#include "range/keys.h"

enum {
    SAMPLES = 2048, /* a small index must not be missed */
    PAUSE_PARTS =
        200, /* pause window / PAUSE_PARTS between splits, which briefly block their keys */
};

struct reasons {
    const char *split, *move;
};

static const struct reasons of_load = {
    "its node is overloaded, and its tables share a leading key",
    "the node is busier than others, and sheds whole colocation groups"};
static const struct reasons of_vacancy = {
    "another node has no lease, and its tables share a leading key",
    "that node has no lease, and gets whole colocation groups"};

/* The keys to move, of one index within one range. */
struct moved_span {
    slice start, end, range_end;
};

struct plan {
    struct placement     *p;
    struct txn_system    *txns;
    struct arena         *a;
    struct moved_span    *spans;
    size_t                count, capacity;
    struct allocator_load load; /* of all spans */
    const struct reasons *why;
    bool                  must_stay; /* one of their ranges may not move by load */
    bool                  is_busy;   /* one of their ranges is being changed */
};

/* A node above the mean waits until it counts as overloaded, when it may have more to shed. */
static bool may_fill_vacancy(const struct placement *p, const struct allocator_node *self)
{
    return p->vacant_us != 0 && env_mono_us(p->env) - p->vacant_us >= p->settings.window_us &&
           !allocator_is_above(&p->policy, self);
}

/* After the split, each commit needs several Raft entries. If every node has every range, all nodes
 * pay that cost, which is worthwhile only when one worker is saturated. */
bool colocation_may_shed(struct placement *p)
{
    const struct allocator_node *self = placement_node(p, p->self);

    return p->is_active && p->settings.moves_groups && self != NULL &&
           (allocator_is_overloaded(&p->policy, self) || may_fill_vacancy(p, self)) &&
           (p->node_count > p->settings.replicas || allocator_is_saturated(self));
}

/* ---- planning ---- */

static bool is_led(const struct placement *p, slice key, struct range_info *out)
{
    return store_range_of(p->o.store, key, out) && out->leaseholder;
}

/* Samples remain here after their range's lease has moved away, so filter those out. */
static size_t pick_samples(const struct placement *p, struct load_sample *samples)
{
    size_t count = load_pick(p->load, SLICE_EMPTY, SLICE_EMPTY, true, samples, SAMPLES), kept = 0;
    struct range_info info;

    for (size_t i = 0; i < count; i++) {
        if (is_led(p, load_key_slice(&samples[i].key), &info))
            samples[kept++] = samples[i];
    }
    return kept;
}

/* The sample weight to move: enough to bring this node or the least busy node to the mean,
 * whichever is less. */
static uint64_t wanted_weight_us(struct placement *p)
{
    const struct allocator_node *self = placement_node(p, p->self);
    uint64_t                     mean_us = p->policy.mean_cpu_us, least_us = mean_us;

    if (self == NULL || self->cpu_us < mean_us)
        return 0;
    for (const struct allocator_node *n = p->nodes; n < p->nodes + p->node_count; n++)
        least_us = n->live ? MIN(least_us, n->cpu_us) : least_us;
    return (uint64_t)((double)MIN(self->cpu_us - mean_us, mean_us - least_us) / p->scale *
                      (double)p->settings.window_us / 1e6);
}

static void add_span(struct plan *t, const struct range_info *info, slice start, slice end)
{
    struct placement           *p = t->p;
    const struct range_desc    *d = info->desc;
    const struct tracked_range *n;
    struct load_sum             sum;

    start = slice_cmp(start, d->start) > 0 ? start : d->start;
    if (!range_desc_has(d, start) || slice_cmp(start, end) >= 0)
        return;
    end = range_desc_has(d, end) ? end : d->end;
    ARENA_GROW(t->a, t->spans, t->count, t->capacity);
    t->spans[t->count++] = (struct moved_span){arena_copy(t->a, start), arena_copy(t->a, end),
                                               arena_copy(t->a, d->end)};
    load_sum(p->load, start, end, &sum);
    placement_add_load(p, &sum, &t->load);
    n = placement_track(p, d->id);
    t->must_stay |= placement_is_manual(p, n) || (n->has_come && placement_is_resting(p, n)) ||
                    (p->policy.follow_clients && n->load.client == p->self);
    t->is_busy |= n->is_busy || info->is_changing;
}

/* Returns why no groups can move, or NULL. */
static const char *find_spans(struct plan *t)
{
    struct placement      *p = t->p;
    SCOPED(buf) struct buf position = {.heap = env_heap(p->env)};
    struct load_sample    *samples = ARENA_ARRAY(t->a, struct load_sample, SAMPLES);
    size_t                 count = pick_samples(p, samples);
    struct colocation_cut  cut;
    struct range_info      info;

    if (!splitter_cut_groups(t->a, samples, count, p->settings.straddle_percent,
                             wanted_weight_us(p), &cut))
        return "the busy tables share no leading key, or one value of it has nearly all work";
    for (size_t i = 0; i < cut.count; i++) {
        slice end = key_prefix_end(t->a, key_group(cut.starts[i]));

        store_seek_range(p->o.store, &position, cut.starts[i]);
        while (store_next_range(p->o.store, &position, &info) &&
               key_is_below(info.desc->start, end)) {
            if (info.leaseholder)
                add_span(t, &info, cut.starts[i], end);
        }
    }
    return t->count == 0 || t->must_stay ? "their ranges are pinned, just moved, or used locally"
                                         : NULL;
}

/* Choose for all spans, as if they were in the range of the last one. */
static struct allocator_decision choose_node(const struct plan *t)
{
    struct range_info      info;
    struct allocator_input in;

    if (!is_led(t->p, t->spans[t->count - 1].start, &info))
        return (struct allocator_decision){0};
    in = placement_input(t->p, placement_track(t->p, info.desc->id), &info);
    in.load = t->load;
    return allocator_shed_lease(&in);
}

static const char *draft_plan(struct plan *t)
{
    const char               *why_not;
    struct allocator_decision d;

    arena_reset(t->a);
    *t = (struct plan){.p = t->p, .txns = t->txns, .a = t->a};
    if ((why_not = find_spans(t)) != NULL)
        return why_not;
    d = choose_node(t);
    t->why = d.move.motive == MOTIVE_LOAD ? &of_load : &of_vacancy;
    return d.action == ALLOCATOR_NOTHING ? "another node would be overloaded with them" : NULL;
}

/* Waits while one of the groups' ranges is being changed. Returns why there is no plan, or NULL. */
static const char *make_plan(struct plan *t)
{
    const char *why_not;

    while ((why_not = draft_plan(t)) == NULL && t->is_busy) {
        status st = env_sleep_us(t->p->env, placement_tick_us(t->p));

        if (!st_ok(st)) {
            st_clear(st);
            return "the node is stopping";
        }
    }
    for (size_t i = 0; i < t->count && why_not == NULL; i++)
        t->load.bytes += store_span_size(t->p->o.store, t->spans[i].start, t->spans[i].end);
    return why_not;
}

/* ---- executing ---- */

static status split_at(const struct plan *t, slice key)
{
    TRY_RETURN(split_merge_split_at(t->p, t->txns, key, t->why->split));
    return env_sleep_us(t->p->env, t->p->settings.window_us / PAUSE_PARTS);
}

/* Split at the start of the index of `key`, or at the start of its table if that index comes
 * first. */
static status split_before_index(const struct plan *t, slice key)
{
    slice             table = splitter_table_of(key), index = key_group(key), row;
    struct range_info info;

    TRY_RETURN(split_merge_find_row(t->p, t->a, table, index, &row));
    if (!is_led(t->p, index, &info) || slice_cmp(info.desc->start, table) > 0 || row.size > 0)
        table = index;
    return is_led(t->p, table, &info) ? split_at(t, table) : STATUS_OK;
}

/* The groups that stay are also split from other tables, which all groups use. */
static status split_off(const struct plan *t, const struct moved_span *c)
{
    slice row;

    TRY_RETURN(split_before_index(t, c->start));
    TRY_RETURN(split_at(t, c->start));
    TRY_RETURN(split_merge_find_row(t->p, t->a, c->end, c->range_end, &row));
    return row.size > 0 ? split_before_index(t, row) : STATUS_OK;
}

/* Give the node a replica of the span, or its lease. */
static status send_span(const struct plan *t, const struct moved_span *c, uint64_t to, bool lease)
{
    struct placement         *p = t->p;
    struct range_info         info;
    struct allocator_input    in;
    struct allocator_decision d;
    struct tracked_range     *n;
    status                    st;

    if (!is_led(p, c->start, &info) || (!lease && range_desc_on_node(info.desc, to) != NULL))
        return STATUS_OK;
    n = placement_track(p, info.desc->id);
    in = placement_input(p, n, &info);
    d = allocator_send_lease(&in, to);
    if (d.action == ALLOCATOR_NOTHING || n->is_busy)
        return status_new(ST_WRONG_STATE, "node %llu cannot take range %llu now",
                          (unsigned long long)to, (unsigned long long)n->id);
    d.reason = t->why->move;
    d.move.lease = lease;
    d.move.motive = lease ? MOTIVE_LOAD : MOTIVE_NEED; /* the cool-down counts one move, not two */
    placement_set_text(p, &n->rule, NULL);
    n->is_busy = true;
    st = move_range(p, n, &d);
    n->is_busy = false;
    return st;
}

static status send_spans(const struct plan *t, uint64_t to)
{
    for (size_t i = 0; i < t->count; i++)
        TRY_RETURN(send_span(t, &t->spans[i], to, false));
    for (size_t i = 0; i < t->count; i++)
        TRY_RETURN(send_span(t, &t->spans[i], to, true));
    return STATUS_OK;
}

/* One reservation covers all spans. It names the range that moves last. */
static status give_away(const struct plan *t)
{
    struct allocator_decision d = choose_node(t);
    struct range_info         info;
    uint64_t                  range_id;
    status                    st;

    if (d.action == ALLOCATOR_NOTHING || !is_led(t->p, t->spans[t->count - 1].start, &info))
        return status_new(ST_WRONG_STATE, "no node has capacity for them");
    range_id = info.desc->id;
    d.move.replica = true; /* other spans may need a copy, so the reservation must last */
    if (!reserve_move(t->p, range_id, &d, t->load.lease_cpu_us)) {
        metric_add(&t->p->metrics.refusals, 1);
        return status_new(ST_WRONG_STATE, "node %llu refuses them", (unsigned long long)d.to);
    }
    st = send_spans(t, d.to);
    if (!st_ok(st))
        cancel_reservation(t->p, range_id, &d);
    return st;
}

bool colocation_shed(struct placement *p, struct txn_system *txns)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    struct plan                 t = {.p = p, .txns = txns, .a = a};
    status                      st = STATUS_OK;
    const char                 *why_not;

    if (!p->settings.split_by_load || !p->policy.balance_load || p->policy.pinned != 0)
        return false;
    why_not = make_plan(&t);
    if (why_not != NULL && why_not != p->why_groups_stay)
        log_info(env_log(p->env), "the node is busy, but sheds no colocation groups",
                 kv_str("because", why_not));
    p->why_groups_stay = why_not;
    if (why_not != NULL)
        return false;
    for (size_t i = 0; i < t.count && st_ok(st); i++)
        st = split_off(&t, &t.spans[i]);
    if (st_ok(st))
        st = give_away(&t);
    if (st_ok(st)) {
        p->vacant_us = 0; /* wait one window for the load to settle before shedding again */
        return true;
    }
    log_info(env_log(p->env), "could not shed colocation groups; trying again later",
             kv_status(st));
    st_clear(st);
    return false;
}
