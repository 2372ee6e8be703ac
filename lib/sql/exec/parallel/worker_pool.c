#include "sql/exec/parallel/worker_pool.h"

#include <stdatomic.h>

#include "base/assert.h"
#include "env/request.h"

struct pool_member {
    struct worker_pool     *worker_pool;
    struct thread_resources resources;
    unsigned                number;  /* worker_number() */
    _Atomic bool            is_open; /* publishes the fields above to other members */
    size_t                  refs;
    struct env_cond         released;
    unsigned                calls; /* in flight; only the store thread uses it */
    struct list             gathers;
};

struct worker_pool {
    unsigned                    worker_count;
    unsigned                    called_last; /* only the store thread uses it */
    struct worker_pool_counters counters;
    _Atomic size_t              memory;
    struct pool_member          members[]; /* by worker_number() */
};

/* ---- lifecycle ---- */

static struct pool_member *set_resources(struct worker_pool            *c,
                                         const struct thread_resources *resources)
{
    unsigned            number = worker_number(resources->env);
    struct pool_member *m = &c->members[number];

    ASSERT(number <= c->worker_count);
    m->worker_pool = c;
    m->resources = *resources;
    m->number = number;
    env_cond_init(&m->released);
    list_init(&m->gathers);
    atomic_store_explicit(&m->is_open, true, memory_order_release);
    return m;
}

struct pool_member *worker_pool_start(const struct thread_resources *resources,
                                      unsigned                       worker_count)
{
    struct worker_pool *c = heap_must_alloc(env_heap(resources->env), 1,
                                            sizeof *c + (worker_count + 1) * sizeof *c->members);

    ASSERT(worker_count <= WORKERS_MAX);
    c->worker_count = worker_count;
    return set_resources(c, resources);
}

struct pool_member *worker_pool_join(struct pool_member            *store_thread,
                                     const struct thread_resources *resources)
{
    return set_resources(store_thread->worker_pool, resources);
}

static bool is_open(const struct pool_member *m)
{
    return atomic_load_explicit(&m->is_open, memory_order_acquire);
}

void worker_pool_leave(struct pool_member *m)
{
    if (m == NULL)
        return;
    atomic_store_explicit(&m->is_open, false, memory_order_release);
    while (m->refs > 0)
        env_wait_uncancelled(m->resources.env, &m->released);
    if (m->number == 0)
        heap_free(m->worker_pool);
}

const struct thread_resources *worker_pool_resources(const struct pool_member *m)
{
    return &m->resources;
}

bool worker_pool_is_leaving(const struct pool_member *m)
{
    return !is_open(m);
}

void worker_pool_retain(struct pool_member *m)
{
    if (m != NULL)
        m->refs++;
}

void worker_pool_release(struct pool_member *m)
{
    if (m != NULL && --m->refs == 0)
        env_broadcast(m->resources.env, &m->released);
}

struct list *worker_pool_gathers(struct pool_member *m)
{
    return &m->gathers;
}

_Atomic size_t *worker_pool_memory(const struct pool_member *m)
{
    return &m->worker_pool->memory;
}

struct worker_pool_counters *worker_pool_counters(const struct pool_member *m)
{
    return &m->worker_pool->counters;
}

/* ---- work items ---- */

unsigned worker_pool_other_count(const struct pool_member *m)
{
    return m != NULL ? m->worker_pool->worker_count - (m->number != 0) : 0;
}

/* Each member starts searching after its own position, so that two members seldom choose the same
 * worker. */
unsigned worker_pool_find(const struct pool_member *m, uint64_t skipped, bool may_be_busy)
{
    const struct worker_pool *c = m->worker_pool;

    for (unsigned i = 0; i < c->worker_count; i++) {
        unsigned                  position = (m->number + i) % c->worker_count;
        const struct pool_member *other = &c->members[position + 1];

        if (other != m && (skipped >> position & 1) == 0 && is_open(other) &&
            (may_be_busy || worker_is_idle(other->resources.env)))
            return position + 1;
    }
    return 0;
}

static void handle_return(UNUSED struct env *env, struct thread_message *l)
{
    struct work_item   *e = CONTAINER_OF(l, struct work_item, message);
    struct pool_member *sender = e->sender;

    e->on_return(e);
    worker_pool_release(sender);
}

static void send_back(struct work_item *e)
{
    e->message.handle = handle_return;
    env_send_now(e->sender->resources.env, &e->message);
}

static void work_item_main(struct env *env, void *arg)
{
    struct work_item   *e = arg;
    struct pool_member *helper = e->helper;

    fiber_set_priority(fiber_self(env), ENV_PRIORITY_SQL);
    e->run(e, helper);
    send_back(e);
    worker_pool_release(helper);
}

static void handle_work_item(struct env *env, struct thread_message *l)
{
    struct work_item *e = CONTAINER_OF(l, struct work_item, message);
    status            st = STATUS_NO_DATA;

    if (is_open(e->helper))
        st = env_spawn_service(env, "part of a parallel query", work_item_main, e, NULL);
    if (st_ok(st))
        worker_pool_retain(e->helper);
    else
        send_back(e);
    st_clear(st);
}

void worker_pool_send(struct pool_member *m, unsigned worker, struct work_item *e)
{
    ASSERT(worker != 0 && worker != m->number);
    e->sender = m;
    e->helper = &m->worker_pool->members[worker];
    e->message.handle = handle_work_item;
    worker_pool_retain(m);
    env_send_now(e->helper->resources.env, &e->message);
}

/* ---- calls ---- */

struct worker_pool_call {
    struct pool_member *worker;
    worker_pool_fn     *fn;
    void               *arg;
    bool                has_run;
};

static void call_main(UNUSED struct env *env, void *arg)
{
    struct worker_pool_call *call = arg;

    call->has_run = is_open(call->worker);
    if (!call->has_run)
        return;
    worker_pool_retain(call->worker);
    call->fn(call->worker, call->arg);
    worker_pool_release(call->worker);
}

/* Calls accumulate at a blocked worker, so it soon stops getting new ones. */
static unsigned load_of(const struct pool_member *m)
{
    return 2 * m->calls + !worker_is_idle(m->resources.env);
}

unsigned worker_pool_idle_count(const struct pool_member *store_thread)
{
    unsigned count = 0;

    for (unsigned i = 1; i <= worker_pool_other_count(store_thread); i++) {
        const struct pool_member *m = &store_thread->worker_pool->members[i];

        count += is_open(m) && load_of(m) == 0;
    }
    return count;
}

static struct pool_member *least_busy(struct worker_pool *c)
{
    struct pool_member *best = NULL;

    for (unsigned i = 0; i < c->worker_count; i++) {
        struct pool_member *m = &c->members[(c->called_last + i) % c->worker_count + 1];

        if (is_open(m) && (best == NULL || load_of(m) < load_of(best)))
            best = m;
    }
    return best;
}

bool worker_pool_call(struct pool_member *store_thread, worker_pool_fn *fn, void *arg)
{
    struct worker_pool_call call = {
        store_thread != NULL ? least_busy(store_thread->worker_pool) : NULL, fn, arg, false};

    if (call.worker == NULL)
        return false;
    ASSERT(store_thread->number == 0);
    store_thread->worker_pool->called_last = call.worker->number;
    call.worker->calls++;
    env_call(call.worker->resources.env, call_main, &call);
    call.worker->calls--;
    return call.has_run;
}
