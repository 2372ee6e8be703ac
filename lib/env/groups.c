#include "env/groups.h"

#include "base/budget.h"
#include "env/env_internal.h"
#include "env/spans.h"

enum {
    SLOTS = 8, /* of one group, without calls */
    SLOT_RUN_US = 100 * 1000,
    SLOT_CALL_US = 50 * 1000, /* a longer call probably waits for a lock or a distant node */
    LIMIT_MIN = 4,
    LIMIT_MAX = 1 << 20,
    WINDOW_US = 20 * 1000,
    IDLE_PERCENT = 20,       /* a thread that sleeps less is saturated */
    CREDIT_US = 20 * 1000,   /* of run time that a group saves while it is not ready */
    PERIOD_US = 1000 * 1000, /* a weight that was not seen in a whole period is forgotten */
    BACKGROUND_DIVISOR = 4,  /* of the heaviest weight */
};

#define BACKGROUND_GROUP UINT32_MAX

struct group {
    struct list link;         /* in groups.ready, by virtual time; else it points to itself */
    struct list ready, queue; /* struct fiber.link */
    uint64_t    virtual_time; /* run time in us, times GROUP_WEIGHT_MAX / weight */
    struct list waiting_link; /* in groups.waiting; else it points to itself */
    int64_t     service; /* grows like virtual_time, but is compared only among waiting groups */
    uint32_t    weight;
    unsigned    slots_held, calls;
    struct group_usage usage;
};

void groups_init(struct env *env)
{
    env->groups =
        (struct groups){.virtual_time = (uint64_t)CREDIT_US * GROUP_WEIGHT_MAX * BACKGROUND_DIVISOR,
                        .slot_limit = LIMIT_MAX};
    umap_init(&env->groups.by_id, env->heap);
    list_init(&env->groups.ready);
    list_init(&env->groups.waiting);
}

static struct group *group_of(const struct fiber *f)
{
    uint32_t      id = f->request.priority == REQUEST_LOW ? BACKGROUND_GROUP : f->request.group;
    struct group *g = umap_get(&f->env->groups.by_id, id);

    if (g != NULL)
        return g;
    g = heap_must_alloc(f->env->heap, 1, sizeof *g);
    g->usage.group = id;
    list_init(&g->link);
    list_init(&g->waiting_link);
    list_init(&g->ready);
    list_init(&g->queue);
    umap_put(&f->env->groups.by_id, id, g);
    return g;
}

void env_set_group(struct env *env, uint32_t group, uint32_t weight)
{
    if (env->running == NULL)
        return;
    env->running->request.group = group;
    env->running->request.weight = weight;
}

void env_yield_to_groups(struct env *env)
{
    if (env->groups.heaviest == 0)
        return;
    env_begin_request(env, 0, REQUEST_LOW);
    fiber_set_priority(env->running, ENV_PRIORITY_SQL);
}

/* ---- slots ---- */

static bool holds_slot(const struct fiber *f)
{
    return f->slot_left_us > 0;
}

static void count_slots(struct groups *all, struct group *g, int change)
{
    g->slots_held += (unsigned)change;
    all->slots_held += (unsigned)change;
}

uint64_t groups_begin_call(const struct fiber *f)
{
    struct groups *all = &f->env->groups;

    group_of(f)->calls++;
    all->slots_held++;
    if (all->last_caller != f->request.group && all->last_caller != 0)
        all->shared_until_us = all->began_us + PERIOD_US;
    all->last_caller = f->request.group;
    return all->began_us + SLOT_CALL_US;
}

void groups_end_call(const struct fiber *f)
{
    group_of(f)->calls--;
    f->env->groups.slots_held--;
}

static bool has_free_slot(const struct groups *all, const struct group *g)
{
    return g->slots_held + g->calls == 0 ||
           (g->slots_held < SLOTS && all->slots_held < all->slot_limit);
}

/* After a slice of `own`: admit a fiber of the group that is furthest behind. */
static void admit_next(struct groups *all, struct group *own)
{
    struct group *best = !list_empty(&own->queue) && has_free_slot(all, own) ? own : NULL;

    if (all->slots_held < all->slot_limit && (best == NULL || own->slots_held + own->calls > 0))
        LIST_FOR_EACH (it, &all->waiting) {
            struct group *g = CONTAINER_OF(it, struct group, waiting_link);

            if (!list_empty(&g->queue) && has_free_slot(all, g) &&
                (best == NULL || g->service < best->service))
                best = g;
        }
    if (best == NULL)
        return;
    struct fiber *f = CONTAINER_OF(best->queue.next, struct fiber, link);

    f->slot_left_us = SLOT_RUN_US;
    fiber_wake(f, WAKE_SIGNALLED);
}

/* The store thread publishes whether it is saturated. While groups compete for it, a worker lowers
 * its limit until it is not. */
static void end_window(struct env *env, uint64_t now_us)
{
    struct groups *all = &env->groups;

    if (env->store_thread == NULL)
        all->saturated_until_us = all->slept_us * 100 < (now_us - all->window_us) * IDLE_PERCENT
                                      ? now_us + SLOT_CALL_US
                                      : 0;
    else if (now_us >= all->shared_until_us)
        all->slot_limit = LIMIT_MAX;
    else if (now_us < env->store_thread->groups.saturated_until_us)
        all->slot_limit =
            MAX(MIN(all->slot_limit, all->slots_held + 1) * 3 / 4, (unsigned)LIMIT_MIN);
    else if (all->slots_held + 1 >= all->slot_limit)
        all->slot_limit += 1 + all->slot_limit / 16;
    all->window_us = now_us;
    all->slept_us = 0;
}

/* ---- scheduling ---- */

static uint64_t cost_of(const struct groups *all, const struct group *g, uint64_t us)
{
    bool     is_background = g->usage.group == BACKGROUND_GROUP;
    uint32_t weight = g->usage.group == 0 || is_background ? all->heaviest : g->weight;

    return us * GROUP_WEIGHT_MAX * (is_background ? BACKGROUND_DIVISOR : 1) / MAX(weight, 1u);
}

/* Searches from the back, where a group that has just run usually belongs. */
static void place(struct groups *all, struct group *g)
{
    struct list *next = &all->ready;

    list_remove(&g->link);
    g->virtual_time = MAX(g->virtual_time, all->virtual_time - cost_of(all, g, CREDIT_US));
    if (list_empty(&g->ready))
        return;
    while (next->prev != &all->ready &&
           CONTAINER_OF(next->prev, struct group, link)->virtual_time > g->virtual_time)
        next = next->prev;
    list_push_back(next, &g->link);
}

void groups_push(struct fiber *f)
{
    struct groups *all = &f->env->groups;
    struct group  *g = f->group = group_of(f);

    all->heaviest = MAX(all->heaviest, f->request.weight);
    all->heaviest_in_period = MAX(all->heaviest_in_period, f->request.weight);
    g->weight = f->request.weight;
    count_slots(all, g, holds_slot(f));
    list_push_back(&g->ready, &f->link);
    if (list_empty(&g->link))
        place(all, g);
}

struct fiber *groups_first(const struct env *env)
{
    return CONTAINER_OF(CONTAINER_OF(env->groups.ready.next, struct group, link)->ready.next,
                        struct fiber, link);
}

void groups_note_taken(struct fiber *f)
{
    count_slots(&f->env->groups, f->group, -holds_slot(f));
    if (list_empty(&f->group->ready))
        list_remove(&f->group->link);
}

void groups_begin_slice(struct fiber *f)
{
    struct groups *all = &f->env->groups;

    all->running = f->group;
    all->began_us = env_mono_us(f->env);
    all->virtual_time = MAX(all->virtual_time, f->group->virtual_time);
    f->group = NULL;
}

/* A slice costs at least a microsecond, because simulated computation takes no time. */
void groups_end_slice(struct fiber *f)
{
    struct groups *all = &f->env->groups;
    struct group  *g = all->running;
    uint64_t       now_us = env_mono_us(f->env), us = MAX(now_us - all->began_us, (uint64_t)1);

    all->running = NULL;
    g->usage.run_us += us;
    g->virtual_time += cost_of(all, g, us);
    g->service += (int64_t)cost_of(all, g, us);
    place(all, g);
    if (f->group != NULL && holds_slot(f) && f->slot_left_us <= us)
        count_slots(all, f->group, -1);
    f->slot_left_us -= MIN(f->slot_left_us, us);
    if (now_us - all->window_us >= WINDOW_US)
        end_window(f->env, now_us);
    admit_next(all, g);
    if (now_us >= all->period_end_us) {
        all->period_end_us = now_us + PERIOD_US;
        all->heaviest = MAX(all->heaviest_in_period, list_empty(&all->ready) ? 0u : 1u);
        all->heaviest_in_period = 0;
    }
}

/* ---- admission ---- */

/* The group brings little credit or debt from the time when it did not wait. */
static void begin_waiting(struct groups *all, struct group *g)
{
    int64_t least = INT64_MAX,
            margin = (int64_t)CREDIT_US * GROUP_WEIGHT_MAX / MAX(all->heaviest, 1u);

    LIST_FOR_EACH (it, &all->waiting)
        least = MIN(least, CONTAINER_OF(it, struct group, waiting_link)->service);
    if (least != INT64_MAX)
        g->service = MIN(MAX(g->service, least - margin), least + margin);
    list_push_back(&all->waiting, &g->waiting_link);
}

static status wait_in_queue(struct env *env, struct group *g, uint64_t timeout_us)
{
    uint64_t          began_us = env_mono_us(env), waited_us;
    enum wake         why;
    struct span_timer timer;

    if (g->usage.queued == GROUP_QUEUE_MAX)
        return budget_error(BUDGET_ADMISSION, NULL, "the admission queue is full");
    if (g->usage.queued++ == 0)
        begin_waiting(&env->groups, g);
    span_begin_for(env, &timer, SPAN_ADMISSION, g->usage.group);
    why = fiber_wait(env, &g->queue, timeout_us != 0 ? began_us + timeout_us : 0, true);
    span_end(env, &timer, why != WAKE_SIGNALLED);
    if (--g->usage.queued == 0)
        list_remove(&g->waiting_link);
    waited_us = env_mono_us(env) - began_us;
    g->usage.queued_us += waited_us;
    (env->store_thread != NULL ? env->store_thread : env)->groups.queued_us += waited_us;
    return wake_status(why);
}

status env_admit(struct env *env, uint64_t timeout_us)
{
    struct group *g = group_of(env->running);
    status        st;

    ASSERT(env->running->request.weight != 0);
    if (env->running->priority != ENV_PRIORITY_SQL ||
        (has_free_slot(&env->groups, g) && list_empty(&g->queue))) {
        env->running->slot_left_us = SLOT_RUN_US;
        return STATUS_OK;
    }
    env->running->slot_left_us = 0;
    st = wait_in_queue(env, g, timeout_us);
    g->usage.rejected += !st_ok(st) && status_code(st) != ST_CANCELLED;
    return st;
}

void env_dismiss(struct env *env)
{
    if (env->running != NULL)
        env->running->slot_left_us = 0;
}

/* ---- figures ---- */

struct group_usage *env_list_groups(const struct env *env, struct arena *a, size_t *count)
{
    struct group_usage *all = ARENA_ARRAY(a, struct group_usage, umap_count(&env->groups.by_id));
    uint64_t            id;
    void               *g;

    *count = 0;
    for (size_t at = 0; umap_next(&env->groups.by_id, &at, &id, &g);)
        if (id != 0 && id != BACKGROUND_GROUP)
            all[(*count)++] = ((struct group *)g)->usage;
    return all;
}

void env_forget_group(struct env *env, uint32_t group)
{
    const struct group *g = umap_get(&env->groups.by_id, group);

    if (g != NULL && g != env->groups.running && list_empty(&g->ready) && g->usage.queued == 0 &&
        g->calls == 0)
        heap_free(umap_remove(&env->groups.by_id, group));
}

uint64_t env_queued_us(const struct env *env)
{
    return env->groups.queued_us;
}
