/* The list of schedules and their times is a hint: each run reads its records again. */
#include "sql/session/scheduler/internal.h"

#include "env/fiber_stop.h"
#include "env/request.h"
#include "kv/batch.h"
#include "kv/watch.h"

/* One tenant's long jobs must not keep the others waiting. */
enum { RUNS_MAX = 256, RUNS_PER_DATABASE_MAX = 32, LOOK_US = 1000 * 1000 };

struct entry {
    struct scheduler *scheduler;
    started_schedule  schedule;
    uint64_t          next_us;
    uint64_t          round;       /* of reading, in which it was last seen */
    bool              has_changed; /* since its last run began */
    struct fiber     *fiber;       /* NULL: it is not running */
    bool              has_ended;
};

struct scheduler {
    struct sql_server *root;
    struct env        *env;
    struct kv_span     span;
    struct kv_watch   *watch; /* NULL: this node does not lead the keys */
    struct env_cond    wake;
    bool               is_woken;
    struct hmap        entries; /* by key */
    struct umap        running; /* database -> how many */
    size_t             running_count;
    uint64_t           round;
};

/* ---- the list ---- */

static status read_schedules(struct sql_context *c, struct arena *a, void *scheduler)
{
    struct scheduler  *x = scheduler;
    started_schedule **all;
    size_t             count;

    TRY_RETURN(schedules_list(c->txn, a, &all, &count));
    x->round++;
    for (size_t i = 0; i < count; i++) {
        slice         key = upkeep_key(a, UPKEEP_SCHEDULE, upkeep_id_of(all[i]));
        struct entry *e = hmap_get(&x->entries, key);

        if (e == NULL)
            hmap_put(&x->entries, key, e = heap_must_alloc(x->root->heap, 1, sizeof *e));
        e->has_changed |= e->schedule.since_us != all[i]->since_us;
        e->scheduler = x;
        e->schedule = *all[i];
        e->round = x->round;
    }
    return STATUS_OK;
}

static void follow_lease(struct scheduler *x)
{
    struct kv *kv = txn_system_kv(x->root->txns);
    bool       leads = kv_leads_key(kv, x->span.start) && !x->root->draining;

    if (leads && x->watch == NULL)
        st_clear(kv_watch_start(kv, x->span, &x->wake, &x->watch));
    if (!leads && x->watch != NULL) {
        kv_watch_stop(x->watch);
        x->watch = NULL;
        x->round++;
    }
    if (x->watch != NULL && kv_watch_take(x->watch))
        kv_watch_note_read(x->watch, background_run(&x->root->background,
                                                    &(struct background_options){.read_only = true},
                                                    read_schedules, x));
}

/* ---- runs ---- */

static void run_main(struct env *env, void *entry)
{
    struct entry    *e = entry;
    started_schedule schedule = e->schedule;

    env_begin_request(env, 0, REQUEST_LOW);
    schedule_serve(e->scheduler->root, &schedule, &e->next_us);
    e->has_ended = e->scheduler->is_woken = true;
    env_signal(env, &e->scheduler->wake);
}

static size_t running_in(const struct scheduler *x, uint32_t database)
{
    return (uintptr_t)umap_get(&x->running, database);
}

static void count_run(struct scheduler *x, const struct entry *e, int change)
{
    uintptr_t count = running_in(x, e->schedule.database) + change;

    x->running_count += change;
    if (count > 0)
        umap_put(&x->running, e->schedule.database, (void *)count);
    else
        umap_remove(&x->running, e->schedule.database);
}

static void start_run(struct scheduler *x, struct entry *e)
{
    if (x->running_count == RUNS_MAX ||
        running_in(x, e->schedule.database) == RUNS_PER_DATABASE_MAX)
        return;
    status st = env_spawn_service(x->env, "scheduled run", run_main, e, &e->fiber);

    if (st_ok(st)) {
        e->has_changed = e->has_ended = false;
        count_run(x, e, 1);
    }
    st_clear(st);
}

/* Returns how long to wait. A run goes on when its schedule or the lease is gone. */
static uint64_t visit_entries(struct scheduler *x)
{
    uint64_t now_us = env_wall_us(x->env), wait_us = LOOK_US;
    slice    key;
    void    *value;

    for (size_t pos = 0; hmap_next(&x->entries, &pos, &key, &value);) {
        struct entry *e = value;

        if (e->fiber != NULL && e->has_ended) {
            fiber_join(e->fiber);
            e->fiber = NULL;
            count_run(x, e, -1);
            wait_us = 0; /* an earlier entry may wait for this place */
        } else if (e->fiber != NULL) {
            continue;
        } else if (e->round != x->round) {
            heap_free(hmap_remove(&x->entries, key));
        } else if (e->has_changed || e->next_us <= now_us) {
            start_run(x, e);
        } else {
            wait_us = MIN(wait_us, e->next_us - now_us);
        }
    }
    return wait_us;
}

static void stop_runs(struct scheduler *x)
{
    slice key;
    void *value;

    for (size_t pos = 0; hmap_next(&x->entries, &pos, &key, &value);) {
        fiber_stop(((struct entry *)value)->fiber);
        heap_free(value);
    }
}

void scheduler_main(struct env *env, void *root)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct scheduler            x = {.root = root, .env = env, .span = upkeep_schedule_span(a)};

    env_cond_init(&x.wake);
    hmap_init(&x.entries, env_heap(env));
    umap_init(&x.running, env_heap(env));
    /* The first wait lets the node start its workers. */
    for (uint64_t wait_us = LOOK_US;; wait_us = visit_entries(&x)) {
        if (wait_us > 0 && !x.is_woken)
            st_clear(env_wait(env, &x.wake, env_deadline(env, wait_us)));
        else
            env_yield(env);
        if (env_cancelled(env))
            break;
        x.is_woken = false;
        follow_lease(&x);
    }
    stop_runs(&x);
    kv_watch_stop(x.watch);
    hmap_deinit(&x.entries);
    umap_deinit(&x.running);
    env_cond_deinit(&x.wake);
}
