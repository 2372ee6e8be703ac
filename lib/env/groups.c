#include "env/groups.h"

#include "env/env_internal.h"

enum {
    SLOTS = 8,
    SLOT_RUN_US = 100 * 1000,
    CREDIT_US = 20 * 1000,   /* of run time that a group at weight 1 saves while it is not ready */
    PERIOD_US = 1000 * 1000, /* a weight that was not seen in a whole period is forgotten */
    BACKGROUND_DIVISOR = 4,  /* of the heaviest weight */
};

#define BACKGROUND_GROUP UINT32_MAX

struct group {
    struct list        link; /* in groups.ready, by virtual time; else it points to itself */
    struct list        ready, queue; /* struct fiber.link */
    uint64_t           virtual_time; /* run time in us, times GROUP_WEIGHT_MAX / weight */
    unsigned           slots_held;
    struct group_usage usage;
};

void groups_init(struct env *env)
{
    env->groups = (struct groups){.virtual_time = CREDIT_US * GROUP_WEIGHT_MAX};
    umap_init(&env->groups.by_id, env->heap);
    list_init(&env->groups.ready);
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

/* ---- scheduling ---- */

static bool holds_slot(const struct fiber *f)
{
    return f->slot_left_us > 0;
}

/* Searches from the back, where a group that has just run usually belongs. */
static void place(struct groups *all, struct group *g)
{
    struct list *next = &all->ready;

    list_remove(&g->link);
    g->virtual_time = MAX(g->virtual_time, all->virtual_time - CREDIT_US * GROUP_WEIGHT_MAX);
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
    g->slots_held += holds_slot(f);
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
    f->group->slots_held -= holds_slot(f);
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

static void admit_next(struct group *g)
{
    if (list_empty(&g->queue) || g->slots_held >= SLOTS)
        return;
    struct fiber *f = CONTAINER_OF(g->queue.next, struct fiber, link);

    f->slot_left_us = SLOT_RUN_US;
    fiber_wake(f, WAKE_SIGNALLED);
}

static uint64_t cost_of(const struct fiber *f, const struct group *g, uint64_t us)
{
    bool     is_background = g->usage.group == BACKGROUND_GROUP;
    uint32_t weight =
        g->usage.group == 0 || is_background ? f->env->groups.heaviest : f->request.weight;

    return us * GROUP_WEIGHT_MAX * (is_background ? BACKGROUND_DIVISOR : 1) / MAX(weight, 1u);
}

/* A slice costs at least a microsecond, because simulated computation takes no time. */
void groups_end_slice(struct fiber *f)
{
    struct groups *all = &f->env->groups;
    struct group  *g = all->running;
    uint64_t       now_us = env_mono_us(f->env), us = MAX(now_us - all->began_us, (uint64_t)1);

    all->running = NULL;
    g->usage.run_us += us;
    g->virtual_time += cost_of(f, g, us);
    place(all, g);
    if (f->group != NULL && holds_slot(f) && f->slot_left_us <= us)
        f->group->slots_held--;
    f->slot_left_us -= MIN(f->slot_left_us, us);
    admit_next(g);
    if (now_us >= all->period_end_us) {
        all->period_end_us = now_us + PERIOD_US;
        all->heaviest = MAX(all->heaviest_in_period, list_empty(&all->ready) ? 0u : 1u);
        all->heaviest_in_period = 0;
    }
}

/* ---- admission ---- */

static status wait_in_queue(struct env *env, struct group *g, uint64_t timeout_us)
{
    uint64_t  began_us = env_mono_us(env), waited_us;
    enum wake why;

    if (g->usage.queued == GROUP_QUEUE_MAX)
        return status_new(ST_INSUFFICIENT_RESOURCES, "the admission queue is full");
    g->usage.queued++;
    why = fiber_wait(env, &g->queue, timeout_us != 0 ? began_us + timeout_us : 0, true);
    g->usage.queued--;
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
        (g->slots_held < SLOTS && list_empty(&g->queue))) {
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

    if (g != NULL && g != env->groups.running && list_empty(&g->ready) && g->usage.queued == 0)
        heap_free(umap_remove(&env->groups.by_id, group));
}

uint64_t env_queued_us(const struct env *env)
{
    return env->groups.queued_us;
}
