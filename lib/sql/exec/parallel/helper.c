/* The helper's side of a parallel job: a worker that runs another thread's pipeline, under a local
 * leaf transaction. It never waits for the owner. If it finds no morsel, it returns, and may be
 * invited again. */
#include "base/account_pool.h"
#include "env/request.h"
#include "sql/exec/parallel/instance.h"
#include "sql/types/datetime/timezone.h"

enum {
    CROWDED_US = 1000, /* a yield this long means that a long statement runs */
    BUDGETS_PER_POOL = 3,
    CLAIM_STEP = 64 << 10,
    BACKOFF_US = 10 * 1000, /* backoff after a busy or failed helper */
};

/* In the owner's heap. */
struct invitation {
    struct work_item       work_item;
    struct parallel_job   *job;
    unsigned               worker;
    struct local_leaf_time time;
    struct request_context request;
    bool                   needs_pause; /* set by the helper */
};

struct helper {
    struct pipeline_instance instance;
    struct invitation       *invitation;
    struct pool_member      *member;
    /* It has no parent. The statement is charged through job.memory_used. */
    struct mem_account       account;
    size_t                   reported;                    /* its part of job.memory_used */
    size_t                   claimed;                     /* its part of worker_pool_memory() */
    uint64_t                 morsel_start_us, yielded_us; /* since then */
    bool                     is_crowded;
};

static struct helper *helper_of(struct sql_context *c)
{
    return CONTAINER_OF(c, struct helper, instance.context);
}

static bool is_wanted(const struct helper *h)
{
    const struct invitation *i = h->invitation;

    return atomic_load_explicit(&i->job->ts, memory_order_relaxed) == i->time.ts &&
           !worker_pool_is_leaving(h->member);
}

static void report_memory(struct helper *h)
{
    if (h->account.used == h->reported)
        return;
    atomic_fetch_add_explicit(&h->invitation->job->memory_used, h->account.used - h->reported,
                              memory_order_relaxed);
    h->reported = h->account.used;
}

/* An owner is charged for its helpers only between two of its batches. So all helpers of the node
 * also share a budget. A helper that exceeds it fails, and the owner runs its morsel. */
static void claim_budget(struct helper *h, size_t size)
{
    size_t budget = worker_pool_resources(h->member)->account->limit / BUDGETS_PER_POOL;
    size_t claim = (size + CLAIM_STEP - 1) / CLAIM_STEP * CLAIM_STEP, others;

    if (claim == h->claimed)
        return;
    others = atomic_fetch_add_explicit(worker_pool_memory(h->member), claim - h->claimed,
                                       memory_order_relaxed) -
             h->claimed;
    if (budget != 0 && claim > h->claimed && others + claim > budget)
        mem_account_fail(&h->account);
    h->claimed = claim;
}

static void on_memory_request(struct mem_account *pool, const struct mem_account *full,
                              size_t used_max)
{
    if (full == pool)
        claim_budget(CONTAINER_OF(pool, struct helper, account),
                     pool->used + mem_pool_asked(pool, used_max));
}

/* Yield after each batch, so that short statements can run. When it competes with a long statement,
 * the helper uses its full time slices instead, so that the owner does not wait for the rest of the
 * morsel. */
static void let_others_run(struct helper *h)
{
    struct env *env = h->instance.context.env;
    uint64_t    before_us, us;

    if (h->is_crowded && !env_yield_due(env))
        return;
    before_us = env_mono_us(env);
    env_yield(env);
    us = env_mono_us(env) - before_us;
    h->yielded_us += us;
    h->is_crowded |= us >= CROWDED_US;
}

static status check_interrupts(struct sql_context *c)
{
    struct helper *h = helper_of(c);

    report_memory(h);
    claim_budget(h, h->account.used);
    let_others_run(h);
    return is_wanted(h) ? STATUS_OK : status_new(ST_CANCELLED, "helper is no longer needed");
}

static void pause_if_due(struct mem_account *account)
{
    struct env *env = CONTAINER_OF(account, struct helper, account)->instance.context.env;

    if (env_yield_due(env))
        env_yield(env);
}

/* Called between morsels. The worker counts as busy if its own sessions have taken most of its
 * time. */
static bool may_continue(struct helper *h)
{
    uint64_t now_us = env_mono_us(h->instance.context.env);

    if (h->is_crowded && 2 * h->yielded_us > now_us - h->morsel_start_us)
        h->invitation->needs_pause = true;
    h->morsel_start_us = now_us;
    h->yielded_us = 0;
    h->is_crowded = false;
    return !h->invitation->needs_pause && is_wanted(h);
}

static uint32_t window_end(const struct parallel_job *j)
{
    return atomic_load_explicit(&j->window_end, memory_order_relaxed);
}

static status take_next(struct pipeline_instance *instance, uint32_t morsel, bool *is_taken)
{
    struct parallel_job *j = instance->job;

    *is_taken =
        may_continue(helper_of(&instance->context)) && parallel_job_take(j, morsel, window_end(j));
    return STATUS_OK;
}

/* A helper's error is never reported: the owner runs the morsel again. */
static uint32_t run_partial(struct helper *h, uint32_t first)
{
    struct partial_result *p = partial_new(h->instance.job, h->instance.context.env, first);
    uint32_t               end;

    instance_fill(&h->instance, p);
    if (st_ok(p->failure))
        p->failure = mem_account_check(&h->account);
    p->reads = local_leaf_take_reads(h->instance.context.txn, h->invitation->time.ts, p->arena);
    h->invitation->needs_pause |= !st_ok(p->failure) || p->reads.ts == 0;
    end = p->end;
    partial_finish(p);
    partial_deliver(p);
    return end;
}

static void run_partials(struct helper *h)
{
    struct parallel_job *j = h->instance.job;

    for (uint32_t next = NO_MORSEL; may_continue(h); next = run_partial(h, next)) {
        if (!pipeline_reduces(&j->pipeline) || !parallel_job_take(j, next, window_end(j)))
            next = parallel_job_take_any(j, 0, window_end(j));
        if (next == NO_MORSEL)
            return;
    }
}

static status find_time_zone(const struct parallel_job *j, struct time_zones *zones,
                             const struct time_zone **out)
{
    *out = NULL;
    if (j->time_zone == NULL)
        return STATUS_OK;
    TRY_RETURN(time_zone_find(zones, slice_cstr(j->time_zone), out));
    if (time_zone_fingerprint(*out) != j->time_zone_fingerprint)
        return status_new(ST_WRONG_STATE, "the rules of time zone \"%s\" have changed",
                          j->time_zone);
    return STATUS_OK;
}

static status open_helper(struct helper *h)
{
    const struct thread_resources *resources = worker_pool_resources(h->member);
    struct parallel_job           *j = h->invitation->job;
    const struct time_zone        *zone;

    h->account.yield = pause_if_due;
    h->account.reclaim = on_memory_request;
    h->instance.take_next = take_next;
    h->instance.context = (struct sql_context){.env = resources->env,
                                               .account = &h->account,
                                               .time_zones = resources->time_zones,
                                               .worker_pool = h->member,
                                               .check_interrupts = check_interrupts};
    env_set_request(resources->env, h->invitation->request);
    TRY_RETURN(find_time_zone(j, resources->time_zones, &zone));
    TRY_RETURN(local_leaf_begin(resources->txns, &h->invitation->time, &j->pipeline.writes,
                                &h->instance.context.txn));
    return instance_open(&h->instance, j, zone);
}

static void run(struct work_item *e, struct pool_member *member)
{
    struct invitation *i = CONTAINER_OF(e, struct invitation, work_item);
    struct helper      h = {.invitation = i, .member = member};
    status             st;

    if (!is_wanted(&h))
        return;
    mem_account_init(&h.account, NULL, "parallel worker", 4 * i->job->partial_size_max);
    st = open_helper(&h);
    i->needs_pause = !st_ok(st);
    st_clear(st);
    run_partials(&h);
    instance_close(&h.instance);
    local_leaf_free(h.instance.context.txn);
    report_memory(&h);
    claim_budget(&h, 0);
}

static void on_return(struct work_item *e)
{
    struct invitation   *i = CONTAINER_OF(e, struct invitation, work_item);
    struct parallel_job *j = i->job;

    j->invited &= ~(UINT64_C(1) << (i->worker - 1));
    if (i->needs_pause)
        j->invite_after_us = env_deadline(j->owner, BACKOFF_US);
    heap_free(i);
    parallel_job_note_return(j);
}

void helper_invite(struct parallel_job *j, struct pool_member *owner, unsigned worker,
                   const struct local_leaf_time *time)
{
    struct invitation *i = heap_must_alloc(env_heap(j->owner), 1, sizeof *i);

    *i = (struct invitation){.work_item = {.run = run, .on_return = on_return},
                             .job = j,
                             .worker = worker,
                             .time = *time,
                             .request = env_request(j->owner)};
    j->invited |= UINT64_C(1) << (worker - 1);
    worker_pool_send(owner, worker, &i->work_item);
}
