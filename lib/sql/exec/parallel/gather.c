#include "sql/exec/parallel/gather.h"

#include "sql/exec/parallel/instance.h"

enum {
    WINDOW_PER_THREAD = 4,      /* morsels that may be computed ahead of the head */
    HELPER_WAIT_US = 10 * 1000, /* beyond the expected time of a helper's morsels */
    FAILURES_MAX = 8,           /* failed helpers after which no more are invited */
    FORCED_OWN_SHARE = 4,       /* in a forced job the owner runs every 4th morsel */
};

enum morsel_state {
    MORSEL_OPEN,    /* unclaimed, or claimed but not yet delivered */
    MORSEL_HERE,    /* failed or overflowed; the owner runs it as the head */
    MORSEL_SETTLED, /* part of a result that will be used */
};

struct gather {
    struct gather_options      o;
    struct list                link; /* in worker_pool_gathers(), if there is a pool */
    struct pipeline_instance   instance;
    uint8_t                   *states;   /* enum morsel_state, by morsel */
    struct partial_result    **partials; /* by their first morsel */
    uint32_t                   head;     /* the first morsel whose rows were not returned */
    struct partial_result     *running;  /* the owner's current one, or NULL */
    bool                       streams;  /* `running` starts at the head, and is not buffered */
    size_t                     charged;  /* for job.memory_used */
    bool                       is_alone; /* its memory was reclaimed; the owner runs serially */
    unsigned                   failures;
    uint64_t                   own_us, own_morsels; /* how long morsels take */
    uint64_t                   waits_since_us;      /* for the head; 0: not waiting */
    struct distributed_report *tasks; /* in the execution's arena; NULL: there were none */
};

/* ---- memory ---- */

bool account_can_afford_job(const struct mem_account *a, size_t partial_size_max)
{
    for (; a != NULL; a = a->parent)
        if (a->limit != 0 && a->used + 4 * partial_size_max > a->limit - a->limit / 4)
            return false;
    return true;
}

static void charge(struct gather *g, size_t size)
{
    if (size > g->charged)
        mem_account_charge(&g->o.x->account, size - g->charged);
    else
        mem_account_release(&g->o.x->account, g->charged - size);
    g->charged = size;
}

/* No thread works ahead while memory is low, so the statement needs little more than in a serial
 * run. */
static uint32_t find_window_end(struct gather *g)
{
    const struct parallel_job *j = g->o.job;
    size_t                     threads = g->o.helpers_max + 1;

    charge(g, atomic_load_explicit(&j->memory_used, memory_order_relaxed));
    if (g->charged > 4 * threads * j->partial_size_max ||
        !account_can_afford_job(&g->o.x->account, j->partial_size_max))
        return 0;
    if (pipeline_reduces(&j->pipeline))
        return j->morsel_count;
    return (uint32_t)MIN(j->morsel_count, g->head + WINDOW_PER_THREAD * threads);
}

/* ---- helpers ---- */

static unsigned count_free(const struct parallel_job *j, uint32_t from, uint32_t end)
{
    unsigned count = 0;

    for (uint32_t at = from; at < end; at++)
        count += !atomic_load_explicit(&j->is_taken[at], memory_order_relaxed);
    return count;
}

/* A helper that has reached the end of the window is invited again only if several morsels are
 * free. */
static bool has_work_for_another(const struct gather *g, uint32_t window_end, unsigned invited)
{
    const struct parallel_job *j = g->o.job;

    return count_free(j, g->head, window_end) >
           invited + (window_end < j->morsel_count ? WINDOW_PER_THREAD / 2 : 0);
}

/* Update the job's atomics, and invite idle workers. Does not yield. */
static uint32_t update_helpers(struct gather *g)
{
    const struct sql_context *c = g->o.x->c;
    struct parallel_job      *j = g->o.job;
    struct local_leaf_time    time = txn_local_leaf_time(c->txn);
    uint32_t                  window_end;
    unsigned                  invited = (unsigned)__builtin_popcountll(j->invited), worker;

    if (g->is_alone)
        return 0;
    window_end = find_window_end(g);
    if (atomic_load_explicit(&j->window_end, memory_order_relaxed) != window_end)
        atomic_store_explicit(&j->window_end, window_end, memory_order_relaxed);
    if (atomic_load_explicit(&j->ts, memory_order_relaxed) != time.ts)
        atomic_store_explicit(&j->ts, time.ts, memory_order_relaxed);
    while (invited < g->o.helpers_max && g->failures < FAILURES_MAX && time.ts != 0 &&
           (worker = worker_pool_find(c->worker_pool, j->invited, g->o.is_forced)) != 0 &&
           env_mono_us(c->env) >= j->invite_after_us &&
           has_work_for_another(g, window_end, invited++))
        helper_invite(j, c->worker_pool, worker, &time);
    return window_end;
}

/* ---- accepting partial results ---- */

static void set_taken(const struct gather *g, uint32_t morsel, bool is_taken)
{
    atomic_store_explicit(&g->o.job->is_taken[morsel], is_taken, memory_order_relaxed);
}

static void settle(const struct gather *g, uint32_t morsel)
{
    g->states[morsel] = MORSEL_SETTLED;
    set_taken(g, morsel, true);
}

/* If it has failed, the cause is probably in its last morsel. */
static void drop_partial(struct gather *g, struct partial_result *p, bool has_failed)
{
    if (has_failed && g->states[p->end - 1] == MORSEL_OPEN)
        g->states[p->end - 1] = MORSEL_HERE;
    for (uint32_t at = p->first; at < p->end; at++)
        set_taken(g, at, g->states[at] != MORSEL_OPEN);
    g->o.report->repeats += p->end - p->first;
    partial_free(p);
}

static bool is_needed(const struct gather *g, const struct partial_result *p)
{
    for (uint32_t at = p->first; at < p->end; at++)
        if (g->states[at] == MORSEL_SETTLED)
            return false;
    return true;
}

/* The reads are adopted even if the result is not needed, because the helper may keep rows of an
 * inner side for its next result. When the read timestamp advances, adopted reads are refreshed
 * too, so the result stays valid. */
static status receive(struct gather *g, struct partial_result *p)
{
    bool   has_failed = !st_ok(p->failure) || p->reads.ts == 0, counts = false;
    status st = has_failed ? STATUS_OK : txn_adopt_reads(g->o.x->c->txn, &p->reads, &counts);

    g->failures += has_failed;
    if (!st_ok(st) || !counts || g->is_alone || !is_needed(g, p)) {
        drop_partial(g, p, has_failed);
        return st;
    }
    for (uint32_t at = p->first; at < p->end; at++)
        settle(g, at);
    g->partials[p->first] = p;
    return STATUS_OK;
}

static status receive_all(struct gather *g)
{
    struct list *link;

    while ((link = list_pop_front(&g->o.job->delivered)) != NULL)
        TRY_RETURN(receive(g, CONTAINER_OF(link, struct partial_result, link)));
    return STATUS_OK;
}

/* Any memory check may call this, so the head's result and the running one may be in use. Helpers
 * stop at their next batch. Until then their memory is charged to no account. */
static void continue_alone(struct gather *g)
{
    struct parallel_job *j = g->o.job;
    struct list         *link;

    g->is_alone = true;
    atomic_store_explicit(&j->window_end, 0, memory_order_relaxed);
    atomic_store_explicit(&j->ts, 0, memory_order_relaxed);
    while ((link = list_pop_front(&j->delivered)) != NULL)
        drop_partial(g, CONTAINER_OF(link, struct partial_result, link), false);
    for (uint32_t at = g->head + 1; at < j->morsel_count; at++) {
        struct partial_result *p = g->partials[at];

        if (p == NULL)
            continue;
        g->partials[at] = NULL;
        memset(&g->states[at], MORSEL_OPEN, p->end - at);
        drop_partial(g, p, false);
    }
    charge(g, 0);
}

static bool is_paid_by(const struct gather *g, const struct mem_account *payer)
{
    const struct mem_account *a = &g->o.x->account;

    while (a != NULL && a != payer)
        a = a->parent;
    return a != NULL;
}

void gathers_reclaim(struct pool_member *m, const struct mem_account *full, size_t used_max)
{
    if (m == NULL)
        return;
    LIST_FOR_EACH (it, worker_pool_gathers(m)) {
        struct gather *g = CONTAINER_OF(it, struct gather, link);

        if (full->used > used_max && g->charged > 0 && is_paid_by(g, full))
            continue_alone(g);
    }
}

static bool is_step(const struct gather *g, const struct op *op)
{
    while (op != g->o.origins[0] &&
           (op == op->parent->left || op->parent->node->kind == PLAN_APPEND))
        op = op->parent;
    return op == g->o.origins[0];
}

static void count_tasks(struct gather *g, const struct distributed_report *tasks)
{
    struct arena *a = g->o.x->arena;

    if (g->tasks == NULL)
        g->tasks = ARENA_NEW(a, struct distributed_report);
    g->o.origins[g->o.job->pipeline.scan_id]->stats.tasks = g->tasks;
    report_add(g->tasks, tasks, a);
}

/* A step counts one loop for all morsels. The last step counts its rows as it returns them, unless
 * they are aggregated or sorted. */
static void count_partial(struct gather *g, const struct partial_result *p)
{
    const struct pipeline *pipeline = &g->o.job->pipeline;
    struct worker_share   *share = &g->o.report->shares[p->worker];

    if (p->tasks.node_count > 0)
        count_tasks(g, &p->tasks);
    share->morsels += p->end - p->first;
    share->rows_read += p->counts[pipeline->scan_id].raw_rows;
    share->rows_given += pipeline->top == PIPELINE_RUNS ? p->counts[0].rows : p->row_count;
    for (size_t id = 0; id < pipeline->node_count; id++) {
        const struct node_counts *n = &p->counts[id];
        struct op                *op = g->o.origins[id];

        if (id == 0 && pipeline->top == PIPELINE_FIRST) /* those that the top has dropped */
            op->stats.rows += n->rows - p->row_count;
        op->raw_rows += n->raw_rows;
        op->stats.filtered += n->filtered;
        op->stats.joined_away += n->joined_away;
        if (id == 0 && pipeline->top != PIPELINE_PARTIALS && pipeline->top != PIPELINE_RUNS)
            continue;
        op->stats.rows += n->rows;
        op->stats.total_us += n->total_us;
        if (!is_step(g, op)) {
            op->stats.loops += n->loops;
            op->stats.first_us += n->first_us;
        }
    }
}

/* ---- the owner's own work ---- */

static struct gather *gather_of(struct sql_context *c)
{
    return CONTAINER_OF(c, struct gather, instance.context);
}

static status check_interrupts(struct sql_context *c)
{
    struct gather *g = gather_of(c);

    TRY_RETURN(sql_check_interrupts(g->o.x->c));
    (void)update_helpers(g);
    return STATUS_OK;
}

static bool leaves_to_helpers(const struct gather *g, uint32_t morsel)
{
    return g->o.is_forced && g->o.job->invited != 0 &&
           morsel % FORCED_OWN_SHARE != FORCED_OWN_SHARE - 1;
}

static status take_next(struct pipeline_instance *h, uint32_t morsel, bool *is_taken)
{
    struct gather *g = gather_of(&h->context);

    TRY_RETURN(receive_all(g));
    *is_taken = morsel < h->job->morsel_count && (g->streams || morsel < update_helpers(g)) &&
                g->states[morsel] == MORSEL_OPEN && !leaves_to_helpers(g, morsel) &&
                parallel_job_take(h->job, morsel, h->job->morsel_count);
    if (*is_taken)
        settle(g, morsel);
    return STATUS_OK;
}

static void begin_partial(struct gather *g, uint32_t first)
{
    settle(g, first);
    g->running = partial_new(g->o.job, g->o.x->c->env, first);
    g->streams = first == g->head;
    (void)update_helpers(g);
}

/* A row error is deferred until its morsel is the head, because an earlier row may fail too. */
static status work_ahead(struct gather *g, uint32_t first)
{
    struct env            *env = g->o.x->c->env;
    uint64_t               start_us = env_mono_us(env);
    struct partial_result *p;

    begin_partial(g, first);
    p = g->running;
    instance_fill(&g->instance, p);
    g->own_us += env_mono_us(env) - start_us;
    g->own_morsels += p->end - p->first;
    g->running = NULL;
    if (status_code(p->failure) == ST_LIMIT_EXCEEDED) {
        memset(&g->states[first], MORSEL_OPEN, p->end - first);
        drop_partial(g, p, true);
        return STATUS_OK;
    }
    partial_finish(p);
    g->partials[first] = p;
    return st_ok(p->failure) || is_row_error(p->failure) ? STATUS_OK : status_copy(p->failure);
}

static status stream_rows(struct gather *g, struct vector_batch **out)
{
    struct env            *env = g->o.x->c->env;
    struct partial_result *p = g->running;
    uint64_t               start_us = env_mono_us(env);
    status                 st = instance_next(&g->instance, out);

    g->own_us += env_mono_us(env) - start_us;
    p->row_count += st_ok(st) ? (*out)->live.count : 0;
    if (st != STATUS_NO_DATA)
        return st;
    instance_finish(&g->instance);
    g->own_morsels += p->end - p->first;
    g->partials[p->first] = p;
    g->running = NULL;
    return STATUS_NO_DATA;
}

/* ---- waiting ---- */

/* The end of the morsels, from the head on, that helpers have claimed but not delivered. */
static uint32_t awaited_end(const struct gather *g)
{
    const struct parallel_job *j = g->o.job;
    uint32_t                   end = g->head + 1;

    while (pipeline_reduces(&j->pipeline) && end < j->morsel_count &&
           g->states[end] == MORSEL_OPEN &&
           atomic_load_explicit(&j->is_taken[end], memory_order_relaxed))
        end++;
    return end;
}

/* The helper may be blocked. The owner waits about as long as redoing the work would take, which
 * bounds the time that it can lose. */
static status await_head(struct gather *g)
{
    struct env *env = g->o.x->c->env;
    uint32_t    end = awaited_end(g);
    uint64_t    work_us = (end - g->head) * g->own_us / MAX(g->own_morsels, 1U);
    status      st;

    if (g->waits_since_us == 0)
        g->waits_since_us = env_mono_us(env);
    st = env_wait(env, &g->o.job->changed, g->waits_since_us + HELPER_WAIT_US + 2 * work_us);
    if (status_code(st) != ST_TIMED_OUT)
        return st;
    st_clear(st);
    g->states[g->head] = MORSEL_HERE;
    for (uint32_t at = g->head + 1; at < end; at++)
        set_taken(g, at, false);
    return STATUS_OK;
}

/* Make one step of progress towards the rows of the head. */
static status advance(struct gather *g)
{
    struct parallel_job *j = g->o.job;
    uint32_t             window_end, other = NO_MORSEL;

    TRY_RETURN(sql_check_interrupts(g->o.x->c));
    TRY_RETURN(receive_all(g));
    if (g->partials[g->head] != NULL)
        return STATUS_OK;
    if (g->o.is_forced)
        (void)update_helpers(g);
    if (g->is_alone || g->states[g->head] == MORSEL_HERE ||
        (!leaves_to_helpers(g, g->head) && parallel_job_take(j, g->head, j->morsel_count))) {
        begin_partial(g, g->head);
        return instance_begin(&g->instance, g->running);
    }
    window_end = update_helpers(g);
    if (!g->o.is_forced || g->head % 2 != 0)
        other = parallel_job_take_any(j, g->head + 1, window_end);
    if (other != NO_MORSEL)
        return g->states[other] == MORSEL_OPEN ? work_ahead(g, other) : STATUS_OK;
    return await_head(g);
}

/* ---- rows ---- */

static void pass_head(struct gather *g)
{
    struct partial_result *p = g->partials[g->head];

    count_partial(g, p);
    g->partials[g->head] = NULL;
    g->head = p->end;
    g->waits_since_us = 0;
    partial_free(p);
    (void)update_helpers(g);
}

status gather_next(struct gather *g, struct vector_batch **out)
{
    while (g->head < g->o.job->morsel_count) {
        struct partial_result *p = g->partials[g->head];

        if (g->running != NULL) {
            status st = stream_rows(g, out);

            if (st != STATUS_NO_DATA)
                return st;
        } else if (p == NULL) {
            TRY_RETURN(advance(g));
        } else if (p->batches != NULL) {
            *out = &p->batches->rows;
            p->batches = p->batches->next;
            return STATUS_OK;
        } else if (!st_ok(p->failure)) {
            return status_copy(p->failure);
        } else {
            pass_head(g);
        }
    }
    instance_close(&g->instance);
    charge(g, 0);
    return STATUS_NO_DATA;
}

status gather_open(struct arena *a, const struct gather_options *options, struct gather **out)
{
    struct execution *x = options->x;
    struct gather    *g = *out = ARENA_NEW(a, struct gather);

    g->o = *options;
    if (x->c->worker_pool != NULL)
        list_push_back(worker_pool_gathers(x->c->worker_pool), &g->link);
    g->states = ARENA_ARRAY(a, uint8_t, options->job->morsel_count);
    g->partials = ARENA_ARRAY(a, struct partial_result *, options->job->morsel_count);
    g->instance.take_next = take_next;
    g->instance.context = (struct sql_context){.env = x->c->env,
                                               .account = &x->account,
                                               .txn = x->c->txn,
                                               .time_zones = x->c->time_zones,
                                               .worker_pool = x->c->worker_pool,
                                               .check_interrupts = check_interrupts};
    TRY_RETURN(instance_open(&g->instance, options->job, x->c->settings.time_zone));
    /* A single morsel may not fit in memory. It then fails on a helper, and spills on the owner. */
    g->instance.context.temp = x->c->temp;
    g->instance.context.settings.work_mem = 2 * options->job->partial_size_max;
    /* Its batches are passed to the statement's operators, so batch numbers must not collide. */
    g->instance.x->eval.batches = ++x->eval.batches << 32;
    return STATUS_OK;
}

void gather_close(struct gather *g)
{
    if (g == NULL)
        return;
    if (g->o.x->c->worker_pool != NULL) {
        struct worker_pool_counters *counters = worker_pool_counters(g->o.x->c->worker_pool);

        list_remove(&g->link);
        metric_add(&counters->pipelines, 1);
        metric_add(&counters->repeated_morsels, g->o.report->repeats);
    }
    instance_close(&g->instance);
    partial_free(g->running);
    for (uint32_t at = g->head; at < g->o.job->morsel_count; at++)
        partial_free(g->partials[at]);
    charge(g, 0);
}
