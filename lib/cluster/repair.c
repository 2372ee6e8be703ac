#include "cluster/repair.h"

#include "cluster/placement_internal.h"
#include "cluster/settings.h"

enum {
    ALONE_US = 5 * 1000 * 1000, /* between two looks of a node that measures nothing */
    RETRY_US = 100 * 1000,
    RELEASE_US = 1000 * 1000,
    REPAIRS_AT_ONCE = 4,
    CALM_WINDOWS = 4 * LOAD_WINDOWS, /* after which a range's earlier moves are forgotten */
    RANGES_AT_ONCE = 1000,
};

/* Each lane does one thing at a time, so a slow copy holds up neither leases nor splits. */
enum lane { LANE_LEASES, LANE_REPLICAS, LANE_SPLITS, LANE_MERGES, LANE_REPAIRS };
enum { LANE_COUNT = LANE_REPAIRS + REPAIRS_AT_ONCE };

struct task {
    struct repair            *r;
    struct fiber             *fiber; /* NULL, or one that may have ended */
    struct note              *note;  /* NULL: the lane is free */
    struct allocator_decision decision;
    enum reshaping            reshaping;
    uint64_t                  calm_until_us; /* the lane moves no further load until then */
};

struct repair {
    struct env           *env;
    struct repair_options options;
    struct placement     *p;
    struct fiber         *fiber;
    struct env_cond       wake;
    bool                  stopping, woken;
    uint64_t              start_us, release_us;
    struct task           lanes[LANE_COUNT];
};

static void wake(struct repair *r)
{
    r->woken = true;
    env_broadcast(r->env, &r->wake);
}

/* ---- one move ---- */

static bool is_urgent(const struct allocator_decision *d)
{
    return d->action != ALLOCATOR_NOTHING && d->move.motive <= MOTIVE_PIN;
}

/* The lease of a range's only replica comes with the new replica. */
static status carry_out(struct placement *p, uint64_t range_id, const struct allocator_decision *d)
{
    struct replica_change change = {
        .add = &d->to, .remove = &d->from, .add_count = d->to != 0, .remove_count = d->from != 0};
    bool is_replaced = d->move.replica && d->from == p->self;

    if (is_replaced)
        offer_past(p, range_id, d->to);
    if (d->move.replica)
        TRY_RETURN(store_change_replicas(p->o.store, range_id, &change));
    if (!d->move.lease || is_replaced)
        return STATUS_OK;
    offer_past(p, range_id, d->to);
    return store_transfer_lease(p->o.store, range_id, d->to);
}

/* Nodes tell their counts once a second; until they do, a move that nobody was asked about is added
 * here, or all ranges would go to the same node. */
static void count_move(struct placement *p, uint64_t node_id, const struct allocator_move *m,
                       bool gains)
{
    struct allocator_node *n = node_id != p->self ? placement_node(p, node_id) : NULL;

    if (n != NULL) {
        allocator_count(n, m, gains);
        placement_keep(p, n);
    }
}

static void tell(struct placement *p, uint64_t range_id, const struct allocator_decision *d,
                 const char *text)
{
    events_add(cluster_events(p->o.cluster),
               d->move.replica ? EVENT_RANGE_MOVED : EVENT_LEASE_MOVED,
               d->to != 0 ? d->to : d->from, range_id, "%s", text);
    metric_add(&p->metrics.replica_moves, d->move.replica);
    metric_add(&p->metrics.lease_moves, d->move.lease);
}

/* The note changes first, because it travels ahead of the lease. */
static status move(struct placement *p, struct note *n, const struct allocator_decision *d)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    uint64_t    now_us = env_mono_us(p->env), moves = n->moves, moved_us = n->moved_us;
    const char *last = n->last != NULL ? arena_strdup(a, n->last) : NULL;
    const char *text = arena_printf(
        a, "%s from node %llu to node %llu%s: %s", d->move.replica ? "replica" : "lease",
        (unsigned long long)d->from, (unsigned long long)d->to,
        d->move.replica && d->move.lease ? ", and the lease" : "", d->reason);
    status st;

    if (d->move.motive >= MOTIVE_CLIENTS && d->move.motive != MOTIVE_COUNT) {
        n->moves = now_us - moved_us > CALM_WINDOWS * p->settings.window_us ? 1 : moves + 1;
        n->moved_us = now_us;
    }
    placement_set_text(p, &n->last, text);
    st = carry_out(p, n->id, d);
    if (st_ok(st)) {
        tell(p, n->id, d, text);
        return st;
    }
    n->moves = moves;
    n->moved_us = moved_us;
    placement_set_text(p, &n->last, last);
    return st;
}

static bool is_offered(const struct placement *p, const struct allocator_decision *d)
{
    return p->is_active && !is_urgent(d);
}

static void try_move(struct task *t)
{
    struct placement                *p = t->r->p;
    const struct allocator_decision *d = &t->decision;
    struct note                     *n = t->note;
    bool                             offers = is_offered(p, d);
    status                           st;

    if (offers && !offer_move(p, n->id, d)) {
        metric_add(&p->metrics.refusals, 1);
        n->move_us = env_deadline(p->env, placement_tick_us(p));
        return;
    }
    log_debug(env_log(p->env), "moving a replica or lease", kv_u64("range", n->id),
              kv_u64("from", d->from), kv_u64("to", d->to), kv_str("because", d->reason));
    st = move(p, n, d);
    if (d->move.cpu_us > p->policy.busy_cpu_us / 100)
        t->calm_until_us = env_deadline(p->env, placement_tick_us(p) / 2);
    if (st_ok(st))
        return;
    log_warn(env_log(p->env), "could not move a replica or lease; trying again",
             kv_u64("range", n->id), kv_u64("from", d->from), kv_u64("to", d->to),
             kv_str("because", d->reason), kv_status(st));
    st_clear(st);
    if (offers) {
        offer_withdraw(p, n->id, d);
    } else {
        count_move(p, d->to, &d->move, false);
        count_move(p, d->from, &d->move, true);
    }
    if (is_urgent(d))
        st_clear(env_sleep_us(p->env, RETRY_US));
    else
        n->move_us = env_deadline(p->env, p->settings.window_us);
}

/* ---- lanes ---- */

static void task_main(struct env *env, void *arg)
{
    struct task   *t = arg;
    struct repair *r = t->r;

    (void)env;
    if (t->reshaping != RESHAPE_NOTHING)
        reshape(r->p, r->options.ranges, r->options.txns, t->note, t->reshaping);
    else
        try_move(t);
    t->note->is_busy = false;
    t->note = NULL;
    wake(r);
}

static void end_task(struct task *t)
{
    if (t->fiber != NULL)
        fiber_join(t->fiber);
    t->fiber = NULL;
}

/* The lane is free, so its last fiber has ended. */
static void start_task(struct task *t, struct note *n, const struct allocator_decision *d,
                       enum reshaping reshaping)
{
    struct placement *p = t->r->p;
    status            st;

    end_task(t);
    t->decision = *d;
    t->reshaping = reshaping;
    st = env_spawn(p->env, "placement", task_main, t, &t->fiber);
    if (!st_ok(st)) { /* the next look tries again */
        t->fiber = NULL;
        st_clear(st);
        return;
    }
    t->note = n;
    n->is_busy = true;
    if (reshaping == RESHAPE_NOTHING && !is_offered(p, d)) {
        count_move(p, d->to, &d->move, true);
        count_move(p, d->from, &d->move, false);
    }
}

static struct task *free_repair_lane(struct repair *r)
{
    for (size_t i = LANE_REPAIRS; i < LANE_COUNT; i++) {
        if (r->lanes[i].note == NULL)
            return &r->lanes[i];
    }
    return NULL;
}

/* ---- one range ---- */

/* A node that has just started may not have heard yet of a node that joined while it was away. One that
 * stays unknown for as long as others may be silent is as dead as they are. */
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

static struct allocator_decision decide(struct placement *p, struct note *n,
                                        const struct range_info *info)
{
    struct allocator_input    in;
    struct allocator_decision d;

    (void)placement_node(p, p->self);
    placement_weigh(p, n, info->desc);
    in = (struct allocator_input){.range = info->desc,
                                  .leaseholder = p->self,
                                  .is_changing = info->is_changing,
                                  .is_held = placement_is_held(p, n),
                                  .is_resting = placement_is_resting(p, n),
                                  .nodes = p->nodes,
                                  .node_count = p->node_count,
                                  .replicas_wanted = p->settings.replicas,
                                  .policy = p->policy,
                                  .load = n->load};
    d = allocator_decide(&in);
    n->why_replicas = d.why_replicas;
    n->why_lease = d.why_lease;
    return d;
}

/* A range that is too large is split before it gets its first copy, which might never catch up.
 * Otherwise repairs come first, and a range that can move whole is not split by load. False: it
 * needs a repair, and no lane is free. */
static bool tend_range(struct repair *r, struct note *n, const struct range_info *info)
{
    uint64_t                  now_us = env_mono_us(r->env);
    struct allocator_decision d = decide(r->p, n, info);
    enum reshaping            what = reshape_decide(r->p, n, info->desc);
    bool                      moves = d.action != ALLOCATOR_NOTHING && now_us >= n->move_us;
    struct task              *t;

    if (info->is_changing || range_desc_is_joint(info->desc))
        return true;
    if (is_urgent(&d) && (what != RESHAPE_CUT || info->desc->replica_count > 1)) {
        if ((t = free_repair_lane(r)) != NULL)
            start_task(t, n, &d, RESHAPE_NOTHING);
        return t != NULL;
    }
    if (moves && what != RESHAPE_CUT) {
        t = &r->lanes[d.move.replica ? LANE_REPLICAS : LANE_LEASES];
        if (t->note == NULL && now_us >= t->calm_until_us)
            start_task(t, n, &d, RESHAPE_NOTHING);
    } else if (what != RESHAPE_NOTHING) {
        t = &r->lanes[what == RESHAPE_MERGE ? LANE_MERGES : LANE_SPLITS];
        if (t->note == NULL)
            start_task(t, n, &d, what);
    }
    return true;
}

/* ---- all of them ---- */

/* Waits for a lane while the range needs one. */
static void tend_id(struct repair *r, uint64_t range_id)
{
    struct note      *n = placement_note(r->p, range_id);
    struct range_info info;

    if (n->is_busy)
        return;
    if (r->p->is_active)
        placement_size(r->p, n);
    while (!r->stopping && store_range(r->p->o.store, range_id, &info) && info.leaseholder &&
           !tend_range(r, placement_note(r->p, range_id), &info)) {
        st_clear(env_wait(r->env, &r->wake, env_deadline(r->env, placement_tick_us(r->p))));
        placement_look(r->p);
    }
}

static void tend_all(struct repair *r)
{
    SCOPED(buf) struct buf position = {0};
    struct range_info      info;

    buf_init(&position, env_heap(r->env));
    while (!r->stopping && store_next_range(r->p->o.store, &position, &info)) {
        if (info.leaseholder && knows_nodes_of(r, info.desc))
            tend_id(r, info.desc->id);
        if (env_yield_due(r->env))
            env_yield(r->env);
    }
}

/* ---- nodes that are to leave ---- */

/* A range whose nodes do not answer is missing from a list. */
static bool have_no_gap(const struct range_state *states, size_t count, slice from)
{
    for (size_t i = 0; i < count; i++) {
        if (slice_cmp(states[i].desc.start, from) > 0)
            return false;
        from = states[i].desc.end;
    }
    return true;
}

static bool has_replicas(struct repair *r, uint64_t node_id, bool *is_known)
{
    SCOPED(buf) struct buf from = {0};
    bool                   found = false, more = true;

    buf_init(&from, env_heap(r->env));
    *is_known = true;
    while (more && !found && *is_known) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
        struct range_state         *states;
        size_t                      count = 0;
        status st = ranges_list(r->options.ranges, a, buf_slice(&from), SLICE_EMPTY, RANGES_AT_ONCE,
                                &states, &count);

        *is_known = st_ok(st) && count > 0 && have_no_gap(states, count, buf_slice(&from));
        st_clear(st);
        for (size_t i = 0; i < count && !found; i++)
            found = range_desc_on_node(&states[i].desc, node_id) != NULL;
        more = *is_known && states[count - 1].desc.end.size > 0;
        buf_reset(&from);
        if (more)
            buf_append_slice(&from, states[count - 1].desc.end);
    }
    return found;
}

static bool leads_first_range(const struct repair *r)
{
    struct range_info info;

    return store_range(r->p->o.store, RANGE_FIRST, &info) && info.leaseholder;
}

/* A node without replicas is let go for good. */
static void release_nodes(struct repair *r)
{
    for (size_t i = 0; i < r->p->node_count && leads_first_range(r); i++) {
        uint64_t id = r->p->nodes[i].id;
        bool     is_known;

        if (!r->p->nodes[i].leaving || has_replicas(r, id, &is_known) || !is_known)
            continue;
        st_clear(
            cluster_change_node_state(r->p->o.cluster, r->options.txns, id, NODE_DECOMMISSIONED));
    }
}

/* The next measurement, or the end of a lane's calm. */
static uint64_t next_look_us(const struct repair *r)
{
    uint64_t now_us = env_mono_us(r->env);
    uint64_t due_us =
        r->p->advanced_us + (r->p->node_count > 1 ? placement_tick_us(r->p) : ALONE_US);

    for (size_t i = 0; i < LANE_REPAIRS; i++) {
        if (r->lanes[i].calm_until_us > now_us)
            due_us = MIN(due_us, r->lanes[i].calm_until_us);
    }
    return MAX(due_us, now_us + RETRY_US / 10);
}

static void repair_main(struct env *env, void *arg)
{
    struct repair *r = arg;

    while (!r->stopping) {
        r->woken = false;
        placement_look(r->p);
        tend_all(r);
        if (env_mono_us(env) >= r->release_us && !r->stopping) {
            release_nodes(r);
            r->release_us = env_deadline(env, RELEASE_US);
        }
        if (!r->woken)
            st_clear(env_wait(env, &r->wake, next_look_us(r)));
    }
}

static void on_change(void *ctx, uint64_t node_id, const char *setting)
{
    (void)node_id;
    (void)setting;
    wake(ctx);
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
    for (size_t i = 0; i < LANE_COUNT; i++)
        r->lanes[i].r = r;
    env_cond_init(&r->wake);
    st = env_spawn(env, "repair", repair_main, r, &r->fiber);
    if (!st_ok(st)) {
        repair_free(r);
        return st;
    }
    cluster_on_change(r->p->o.cluster, on_change, r);
    *out = r;
    return STATUS_OK;
}

void repair_stop(struct repair *r)
{
    if (r == NULL)
        return;
    r->stopping = true;
    wake(r);
    fiber_cancel(r->fiber);
    fiber_join(r->fiber);
    for (size_t i = 0; i < LANE_COUNT; i++) {
        if (r->lanes[i].fiber != NULL)
            fiber_cancel(r->lanes[i].fiber);
    }
    for (size_t i = 0; i < LANE_COUNT; i++)
        end_task(&r->lanes[i]);
    cluster_off_change(r->p->o.cluster, r);
    repair_free(r);
}
