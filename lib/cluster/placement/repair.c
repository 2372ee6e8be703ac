#include "cluster/placement/repair.h"

#include "cluster/lost_keys.h"
#include "cluster/placement/placement_internal.h"
#include "cluster/settings.h"
#include "cluster/voters.h"
#include "cluster/zones/zones.h"
#include "env/fiber_stop.h"

enum {
    ALONE_US = 5 * 1000 * 1000, /* between two checks on a single node, which measures nothing */
    RETRY_US = 100 * 1000,
    RELEASE_US = 1000 * 1000,
    TASKS_AT_ONCE = 4, /* of one kind */
    FAR_ABOVE_MEANS = 3,
    RANGES_AT_ONCE = 1000,
    CHECKS_AT_ONCE = 256, /* then the queue pauses for PAUSE_US */
    PAUSE_US = 10 * 1000,
    SCAN_RANGES = 32,      /* settled ranges that are examined per tick */
    SMALL_BYTES = 1 << 20, /* a smaller range is no cheaper to copy */
};

/* Each kind of task has its own slots, so a slow copy delays neither lease transfers nor splits.
 * Kinds are numbered like the lists of the ranges that wait for them. */
enum { SLOT_COUNT = (QUEUE_REPAIRS + 1) * TASKS_AT_ONCE };

struct task {
    struct repair            *r;
    struct fiber             *fiber; /* NULL, or one that may have ended */
    struct tracked_range     *range; /* NULL: the slot is free */
    struct allocator_decision decision;
    enum split_merge_action   split_merge;
    uint64_t                  calm_until_us; /* the slot moves no further load until then */
    bool allows_others; /* its move is reserved, and leaves the node far above the mean */
};

struct repair {
    struct env           *env;
    struct repair_options options;
    struct placement     *p;
    struct fiber         *fiber;
    struct env_cond       wake;
    bool                  stopping, woken;
    uint64_t              start_us, release_us;
    uint64_t              scan_us; /* when the scan continues */
    struct task           slots[SLOT_COUNT];

    /* Of the leases that this overloaded node could shed, the one with the most load per byte. */
    uint64_t hottest_id; /* 0: none */
    double   hottest_load;

    struct fiber *recorder;  /* of families: NULL, or one that may have ended */
    uint64_t      record_us; /* it does not start before; UINT64_MAX: it is running */

    struct fiber       *undoer; /* of a trial: NULL, or one that may have ended */
    struct tried_ranges undone; /* its ranges */
};

static void wake(struct repair *r)
{
    r->woken = true;
    env_broadcast(r->env, &r->wake);
}

/* Where one range needed a change, others probably do. */
static void continue_scan(struct repair *r)
{
    r->scan_us = 0;
    wake(r);
}

/* ---- one move ---- */

static bool is_urgent(const struct allocator_decision *d)
{
    return d->action != ALLOCATOR_NOTHING && d->move.motive <= MOTIVE_PIN;
}

/* Nodes gossip their counts once a second. Until then, a move without a reservation is counted
 * here; otherwise all ranges would move to the same node. */
static void count_move(struct placement *p, uint64_t node_id, const struct allocator_move *m,
                       bool gains)
{
    struct allocator_node *n = node_id != p->self ? placement_node(p, node_id) : NULL;

    if (n != NULL) {
        allocator_count(n, m, gains);
        placement_keep(p, n);
    }
}

static bool needs_reservation(const struct placement *p, const struct allocator_decision *d)
{
    return p->is_active && !is_urgent(d);
}

static bool sheds_lease(const struct allocator_decision *d)
{
    return d->move.lease && d->move.motive == MOTIVE_LOAD;
}

static bool is_far_above(struct placement *p)
{
    const struct allocator_node *self = placement_node(p, p->self);

    return self != NULL && self->cpu_us > FAR_ABOVE_MEANS * p->policy.mean_cpu_us;
}

static bool try_move(struct task *t)
{
    struct placement                *p = t->r->p;
    const struct allocator_decision *d = &t->decision;
    struct tracked_range            *n = t->range;
    bool                             reserves = needs_reservation(p, d);
    status                           st;

    if (reserves && !reserve_move(p, n->id, d, n->load.lease_cpu_us)) {
        metric_add(&p->metrics.refusals, 1);
        n->move_us = env_deadline(p->env, placement_tick_us(p));
        return false;
    }
    t->allows_others = sheds_lease(d) && is_far_above(p);
    if (t->allows_others)
        wake(t->r);
    log_debug(env_log(p->env), "moving a replica or lease", kv_u64("range", n->id),
              kv_u64("from", d->from), kv_u64("to", d->to), kv_str("because", d->reason));
    st = move_range(p, n, d);
    if (d->move.cpu_us > p->policy.busy_cpu_us / 100 && !t->allows_others)
        t->calm_until_us = env_deadline(p->env, placement_tick_us(p) / 2);
    if (st_ok(st))
        return true;
    if (!env_cancelled(p->env))
        log_warn(env_log(p->env), "could not move a replica or lease; trying again",
                 kv_u64("range", n->id), kv_u64("from", d->from), kv_u64("to", d->to),
                 kv_str("because", d->reason), kv_status(st));
    st_clear(st);
    if (reserves) {
        cancel_reservation(p, n->id, d);
    } else {
        count_move(p, d->to, &d->move, false);
        count_move(p, d->from, &d->move, true);
    }
    if (is_urgent(d))
        st_clear(env_sleep_us(p->env, RETRY_US));
    else
        n->move_us = env_deadline(p->env, p->settings.window_us);
    return false;
}

/* ---- task slots ---- */

static enum queue_list list_of(const struct task *t)
{
    return (enum queue_list)((t - t->r->slots) / TASKS_AT_ONCE);
}

/* A range whose task has failed lets the waiting ranges go first. */
static void task_main(UNUSED struct env *env, void *arg)
{
    struct task   *t = arg;
    struct repair *r = t->r;
    bool           has_changed =
        t->split_merge != SPLIT_MERGE_NONE
                      ? split_merge_run(r->p, r->options.ranges, r->options.txns, t->range, t->split_merge)
                      : try_move(t);

    queue_put(&r->p->queue, &t->range->link, has_changed ? QUEUE_CHANGED : QUEUE_DUE, has_changed);
    t->range->has_failed = !has_changed;
    t->range->is_busy = false;
    t->range = NULL;
    if (has_changed && list_empty(&r->p->queue.lists[list_of(t)]))
        continue_scan(r);
    wake(r);
}

static void end_task(struct task *t)
{
    if (t->fiber != NULL)
        fiber_join(t->fiber);
    t->fiber = NULL;
}

/* The slot is free, so its last fiber has ended. */
static void start_task(struct task *t, struct tracked_range *n, const struct allocator_decision *d,
                       enum split_merge_action split_merge)
{
    struct placement *p = t->r->p;
    status            st;

    end_task(t);
    t->decision = *d;
    t->split_merge = split_merge;
    t->allows_others = false;
    st = env_spawn(p->env, "placement", task_main, t, &t->fiber);
    if (!st_ok(st)) { /* the next check retries */
        t->fiber = NULL;
        st_clear(st);
        return;
    }
    t->range = n;
    n->is_busy = true;
    if (split_merge == SPLIT_MERGE_NONE && !needs_reservation(p, d)) {
        count_move(p, d->to, &d->move, true);
        count_move(p, d->from, &d->move, false);
    }
}

static bool is_free(const struct task *t)
{
    return t->range == NULL &&
           (t->calm_until_us == 0 || env_mono_us(t->r->env) >= t->calm_until_us);
}

/* A move of load must show in the statistics before the next one is chosen. Copies of idle ranges
 * mostly wait for round trips, so they run concurrently, like repairs. So do moves to clients,
 * which depend on no statistics, and those of a node that no error of estimate could empty. */
static bool excludes_others(const struct task *t)
{
    if (list_of(t) == QUEUE_REPAIRS || is_free(t) || t->allows_others)
        return false;
    if (t->split_merge == SPLIT_MERGE_NONE && t->decision.move.motive == MOTIVE_CLIENTS)
        return false;
    return list_of(t) != QUEUE_REPLICAS || t->decision.move.cpu_us > 0;
}

/* NULL: no task of that kind can start now. */
static struct task *free_slot(struct repair *r, enum queue_list kind)
{
    struct task *first = &r->slots[(size_t)kind * TASKS_AT_ONCE], *found = NULL;

    for (struct task *t = first; t < first + TASKS_AT_ONCE; t++) {
        if (excludes_others(t))
            return NULL;
        if (found == NULL && t->range == NULL)
            found = t;
    }
    return found;
}

/* ---- one range ---- */

/* A node that has just started may not know yet about a node that joined while it was down. A node
 * that stays unknown for node.dead_after_ms counts as dead. */
static bool knows_nodes_of(const struct repair *r, const struct range_desc *d)
{
    struct cluster_node n;

    if (env_mono_us(r->env) - r->start_us > r->p->settings.dead_after_us)
        return true;
    for (size_t i = 0; i < d->replica_count; i++) {
        uint64_t id = d->replicas[i].node_id;

        if (!cluster_node(r->p->o.cluster, id, &n) && !cluster_has_left(r->p->o.cluster, id))
            return false;
    }
    return true;
}

static enum queue_list kind_of(const struct allocator_decision *d)
{
    return d->move.replica ? QUEUE_REPLICAS : QUEUE_LEASES;
}

static void consider_hottest(struct repair *r, const struct tracked_range *n)
{
    double load = (double)n->load.lease_cpu_us / (double)(n->load.bytes + SMALL_BYTES);

    if (r->hottest_id == 0 || load > r->hottest_load) {
        r->hottest_id = n->id;
        r->hottest_load = load;
    }
}

/* This node is above the mean, and has yet to try splitting its ranges. A copy would delay that,
 * and might copy rows that are about to move elsewhere. */
static bool delays_copies(struct placement *p)
{
    const struct allocator_node *self = placement_node(p, p->self);

    return p->policy.keeps_ties && self != NULL && allocator_is_above(&p->policy, self);
}

/* A range whose lease can move whole is not split by load. */
static enum queue_list improve_range(struct repair *r, struct tracked_range *n,
                                     const struct allocator_decision *d,
                                     enum split_merge_action          what)
{
    bool moves = d->action != ALLOCATOR_NOTHING && env_mono_us(r->env) >= n->move_us &&
                 what != SPLIT_BY_SIZE && what != ALIGN_FAMILY &&
                 (d->move.lease || (what != SPLIT_BY_LOAD && !delays_copies(r->p)));
    enum queue_list kind = moves ? kind_of(d) : what >= MERGE_LEFT ? QUEUE_MERGES : QUEUE_SPLITS;
    struct task    *t;

    if (!moves && what == SPLIT_MERGE_NONE)
        return QUEUE_SETTLED;
    if ((t = free_slot(r, kind)) == NULL)
        return kind;
    if (moves && sheds_lease(d))
        consider_hottest(r, n);
    else
        start_task(t, n, d, moves ? SPLIT_MERGE_NONE : what);
    return QUEUE_WATCHED;
}

/* An oversized range is split before it gets its first copy, which might never catch up. Otherwise
 * repairs come first. Returns where the range waits next. */
static enum queue_list process_range(struct repair *r, struct tracked_range *n,
                                     const struct range_info *info)
{
    struct allocator_decision d = placement_decide(r->p, n, info);
    enum split_merge_action   what = split_merge_decide(r->p, n, info->desc);
    struct task              *t;

    if (info->is_changing || range_desc_is_joint(info->desc))
        return QUEUE_WATCHED;
    if (is_urgent(&d) ? what == SPLIT_BY_SIZE && info->desc->replica_count == 1
                      : what != SPLIT_BY_ZONE)
        return improve_range(r, n, &d, what);
    if ((t = free_slot(r, QUEUE_REPAIRS)) == NULL)
        return QUEUE_REPAIRS;
    start_task(t, n, &d, is_urgent(&d) ? SPLIT_MERGE_NONE : what);
    return QUEUE_WATCHED;
}

/* Whether the decision may change soon without any event. */
static bool needs_watching(const struct repair *r, const struct tracked_range *n,
                           const struct range_info *info)
{
    uint64_t now_us = env_mono_us(r->env);

    return r->p->is_active &&
           (n->sum.lasting_cpu_us > 0 || n->load.is_tied || n->sized_index != info->raft.applied ||
            now_us < n->move_us || now_us < n->border_us || now_us < n->align_us ||
            n->has_lagging_replica);
}

/* Ranges that clients use go first, and those that one more failure would make unavailable. */
static bool goes_first(struct repair *r, const struct tracked_range *n, const struct range_desc *d)
{
    struct voters v = state_count_voters(r->p->o.cluster, d, REPLICA_INCOMING);

    return d->id == RANGE_FIRST || n->sum.cpu_us > 0 || (v.live < v.all && v.live <= v.all / 2 + 1);
}

static void examine(struct repair *r, struct tracked_range *n)
{
    struct placement *p = r->p;
    struct range_info info;
    enum queue_list   next = QUEUE_WATCHED;

    metric_add(&p->metrics.checks, 1);
    if (p->is_active && !n->is_busy)
        placement_size(p, n);
    if (n->is_busy || r->stopping) {
        queue_put(&p->queue, &n->link, QUEUE_WATCHED, false);
        return;
    }
    if (!store_range(p->o.store, n->id, &info) || !info.leaseholder) {
        placement_release(p, n);
        return;
    }
    if (knows_nodes_of(r, info.desc))
        next = process_range(r, n, &info);
    if (next == QUEUE_SETTLED && needs_watching(r, n, &info))
        next = QUEUE_WATCHED;
    queue_put(&p->queue, &n->link, next,
              next <= QUEUE_REPAIRS && !n->has_failed && goes_first(r, n, info.desc));
}

/* ---- the queue ---- */

static unsigned free_slots(struct repair *r)
{
    unsigned bits = 0;

    for (unsigned i = 0; i <= QUEUE_REPAIRS; i++) {
        if (!list_empty(&r->p->queue.lists[i]) && free_slot(r, (enum queue_list)i) != NULL)
            bits |= 1U << i;
    }
    return bits;
}

/* Returns whether more ranges may be ready. */
static bool serve_queue(struct repair *r)
{
    struct replica_queue *q = &r->p->queue;

    if (env_mono_us(r->env) >= r->scan_us) {
        r->scan_us = UINT64_MAX;
        queue_advance(q, QUEUE_WATCHED, SCAN_RANGES);
        queue_advance(q, QUEUE_SETTLED, SCAN_RANGES);
    }
    for (size_t i = 0; i < CHECKS_AT_ONCE && !r->stopping; i++) {
        struct list *link = queue_take(q, free_slots(r));

        if (link == NULL)
            return false;
        examine(r, CONTAINER_OF(link, struct tracked_range, link));
        if (env_yield_due(r->env))
            env_yield(r->env);
    }
    return true;
}

/* ---- an overloaded node sheds load one step at a time ---- */

static void shed_hottest(struct repair *r)
{
    struct range_info         info;
    struct allocator_decision d;
    struct tracked_range     *n;
    struct task              *t;

    if (!store_range(r->p->o.store, r->hottest_id, &info) || !info.leaseholder)
        return;
    n = placement_track(r->p, r->hottest_id);
    d = placement_decide(r->p, n, &info);
    if (!n->is_busy && sheds_lease(&d) && (t = free_slot(r, kind_of(&d))) != NULL)
        start_task(t, n, &d, SPLIT_MERGE_NONE);
}

/* ---- the list of families ---- */

static void record_main(struct env *env, void *arg)
{
    struct repair *r = arg;
    status         st = family_record_maintain(r->p, r->options.txns);

    if (!st_ok(st))
        log_debug(env_log(env), "could not update the families; trying again", kv_status(st));
    r->record_us = env_deadline(env, st_ok(st) ? 0 : r->p->settings.window_us / 2);
    st_clear(st);
}

static void record_families(struct repair *r)
{
    if (env_mono_us(r->env) < r->record_us || !family_record_is_due(r->p, r->options.txns))
        return;
    if (r->recorder != NULL)
        fiber_join(r->recorder);
    r->recorder = NULL;
    st_clear(env_spawn(r->env, "families", record_main, r, &r->recorder));
    r->record_us = r->recorder != NULL ? UINT64_MAX : 0;
}

/* ---- steps that did harm ---- */

static void undo_main(UNUSED struct env *env, void *arg)
{
    struct repair *r = arg;

    placement_undo_trial(r->p, r->options.ranges, r->options.txns, &r->undone);
}

static void stop_undoing(struct repair *r)
{
    struct fiber *undoer = r->undoer;

    r->undoer = NULL;
    fiber_stop(undoer);
    tried_ranges_clear(&r->undone);
}

static void judge_trial(struct repair *r)
{
    struct placement  *p = r->p;
    enum trial_verdict verdict =
        trial_judge(&p->trial, &p->gauge.cluster, env_mono_us(r->env), p->settings.window_us);

    if (verdict == TRIAL_KEEP)
        tried_ranges_clear(&p->tried);
    if (verdict != TRIAL_UNDO)
        return;
    p->is_strained = false;
    stop_undoing(r);
    r->undone = p->tried;
    p->tried.count = 0;
    st_clear(env_spawn(r->env, "undo placement", undo_main, r, &r->undoer));
}

/* ---- decommissioning ---- */

/* Whether the node may still have a replica. A range whose nodes do not respond is missing from the
 * list, so each gap counts as a replica unless it is in `lost`. *has_gap is set if only a gap was
 * found. */
static bool may_have_replicas(struct repair *r, uint64_t node_id, const struct lost_keys *lost,
                              bool *has_gap)
{
    SCOPED(buf) struct buf      from = {.heap = env_heap(r->env)};
    SCOPED(arena) struct arena *spans = arena_new(env_heap(r->env), NULL);
    struct range_survey         survey = {.arena = spans};
    bool                        is_gapped = false;
    size_t                      count = 0;

    *has_gap = false;
    do {
        SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
        struct range_state         *states;
        status st = ranges_list(r->options.ranges, a, buf_slice(&from), SLICE_EMPTY, RANGES_AT_ONCE,
                                &states, &count);

        if (!st_ok(st)) {
            st_clear(st);
            return true;
        }
        for (size_t i = 0; i < count; i++) {
            struct kv_span gap = {buf_slice(&from), states[i].span.start};

            if (range_desc_on_node(&states[i].desc, node_id) != NULL)
                return true;
            is_gapped |= slice_cmp(gap.start, gap.end) < 0 && !lost_keys_cover(lost, gap);
            buf_set(&from, states[i].span.end);
        }
    } while (count > 0 && ranges_skip_healthy(r->options.ranges, &survey, &from));
    *has_gap = is_gapped ||
               (count == 0 && !lost_keys_cover(lost, (struct kv_span){.start = buf_slice(&from)}));
    return *has_gap;
}

/* A lost node stays in that state while keys are lost, because the state explains why they are. */
static bool is_empty(struct repair *r, uint64_t node_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    struct lost_keys            lost = {0};
    struct cluster_node         n;
    bool                        has_gap, is_listed;
    status                      st;

    if (!may_have_replicas(r, node_id, &lost, &has_gap))
        return true;
    if (!has_gap || !cluster_node(r->p->o.cluster, node_id, &n) || n.state == NODE_LOST)
        return false;
    st = lost_keys_list(r->env, r->p->o.rpc, r->p->o.cluster, a, &lost);
    is_listed = st_ok(st);
    st_clear(st);
    return is_listed && lost.count > 0 && !may_have_replicas(r, node_id, &lost, &has_gap);
}

static bool leads_first_range(const struct repair *r)
{
    struct range_info info;

    return store_range(r->p->o.store, RANGE_FIRST, &info) && info.leaseholder;
}

/* Mark leaving nodes that have no replicas as decommissioned, which is final. */
static void release_nodes(struct repair *r)
{
    for (size_t i = 0; i < r->p->node_count && leads_first_range(r); i++) {
        uint64_t id = r->p->nodes[i].id;

        /* A live node reports when it is nearly empty. */
        if (!r->p->nodes[i].leaving ||
            (r->p->nodes[i].live && r->p->nodes[i].ranges > RANGES_AT_ONCE) || !is_empty(r, id))
            continue;
        st_clear(
            cluster_change_node_state(r->p->o.cluster, r->options.txns, id, NODE_DECOMMISSIONED));
    }
}

/* The time of the next measurement, or the end of a slot's cool-down. */
static uint64_t next_look_us(const struct repair *r)
{
    uint64_t now_us = env_mono_us(r->env);
    uint64_t due_us =
        r->p->advanced_us + (r->p->node_count > 1 ? placement_tick_us(r->p) : ALONE_US);

    for (size_t i = 0; list_of(&r->slots[i]) < QUEUE_REPAIRS; i++) {
        if (r->slots[i].calm_until_us > now_us)
            due_us = MIN(due_us, r->slots[i].calm_until_us);
    }
    return MAX(due_us, now_us + PAUSE_US);
}

static void repair_main(struct env *env, void *arg)
{
    struct repair *r = arg;

    while (!r->stopping) {
        bool has_more;

        r->woken = false;
        placement_refresh(r->p);
        r->hottest_id = 0;
        has_more = serve_queue(r);
        if (r->hottest_id != 0)
            shed_hottest(r);
        if (!r->stopping)
            record_families(r);
        if (!r->stopping)
            judge_trial(r);
        if (env_mono_us(env) >= r->release_us && !r->stopping) {
            release_nodes(r);
            r->release_us = env_deadline(env, RELEASE_US);
        }
        r->scan_us = MIN(r->scan_us, next_look_us(r));
        if (has_more)
            st_clear(env_sleep_us(env, PAUSE_US));
        else if (!r->woken)
            st_clear(env_wait(env, &r->wake, r->scan_us));
    }
}

static void on_change(void *ctx, uint64_t node_id, const char *setting)
{
    (void)node_id;
    (void)setting;
    wake(ctx);
}

static void on_zones(void *ctx)
{
    struct repair *r = ctx;

    queue_invalidate(&r->p->queue);
    wake(r);
}

static void repair_free(struct repair *r)
{
    env_cond_deinit(&r->wake);
    heap_free(r);
}

status repair_start(struct env *env, const struct repair_options *options, struct repair **out)
{
    struct repair *r = heap_must_alloc(env_heap(env), 1, sizeof *r);
    status         st;

    r->env = env;
    r->options = *options;
    r->p = options->placement;
    r->start_us = env_mono_us(env);
    for (size_t i = 0; i < SLOT_COUNT; i++)
        r->slots[i].r = r;
    env_cond_init(&r->wake);
    st = env_spawn(env, "repair", repair_main, r, &r->fiber);
    if (!st_ok(st)) {
        repair_free(r);
        return st;
    }
    cluster_on_change(r->p->o.cluster, on_change, r);
    if (r->p->o.zones != NULL)
        zones_listen(r->p->o.zones, on_zones, r);
    *out = r;
    return STATUS_OK;
}

void repair_stop(struct repair *r)
{
    if (r == NULL)
        return;
    r->stopping = true;
    wake(r);
    fiber_stop(r->fiber);
    fiber_stop(r->recorder);
    stop_undoing(r);
    for (size_t i = 0; i < SLOT_COUNT; i++) {
        if (r->slots[i].fiber != NULL)
            fiber_cancel(r->slots[i].fiber);
    }
    for (size_t i = 0; i < SLOT_COUNT; i++)
        end_task(&r->slots[i]);
    cluster_off_change(r->p->o.cluster, r);
    if (r->p->o.zones != NULL)
        zones_unlisten(r->p->o.zones, r);
    repair_free(r);
}
