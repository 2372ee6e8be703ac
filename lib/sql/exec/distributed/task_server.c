#include "sql/exec/distributed/task_server.h"

#include "base/budget.h"
#include "base/list.h"
#include "env/request.h"
#include "kv/cuts.h"
#include "range/pb.h"
#include "rpc/rpc.h"
#include "sql/exec/distributed/task_prober.h"
#include "sql/exec/distributed/buckets.h"
#include "sql/exec/distributed/task_call.h"
#include "sql/exec/distributed/fragment.h"
#include "sql/exec/distributed/lookup.h"
#include "txn/delegate.h"

enum {
    RUNNING_MAX = 32,
    RUNNING_PER_WORKER = 4,          /* the limit on a node with many workers */
    FULL_GROUPS_MAX = 4,             /* the node's limit, as a multiple of a resource group's */
    PARTS_PER_WORKER = 2,            /* so that the others can take over from a busy worker */
    QUEUE_US = TASK_TIME_MAX_US / 2, /* leaves a task enough of its call's time */
};

struct task_server {
    struct thread_resources store_thread;
    struct pool_member     *worker_pool; /* the store thread's member */
    struct kv              *kv;
    struct buckets         *buckets;
    struct list             running, queue; /* struct serving.link */
    _Atomic bool            is_stopping;    /* implies no memory ordering */
};

/* The state of one request. A task runs on a worker if the node has any. */
struct serving {
    struct sql_context          host; /* for task_run() */
    struct task_server         *server;
    struct list                 link;
    uint32_t                    group;
    struct env_cond             admitted;
    bool                        is_admitted;
    struct pool_member         *worker; /* NULL: it runs on the store thread */
    const Distributed__Request *request;
    Distributed__Answer        *answer;
    struct arena               *results; /* holds the answer; on the running thread's heap */
    status                      st;
};

static status check_interrupts(struct sql_context *c)
{
    const struct serving *v = CONTAINER_OF(c, struct serving, host);

    env_yield(c->env);
    if (v->server->is_stopping || (v->worker != NULL && worker_pool_is_leaving(v->worker)))
        return status_new(ST_ADMIN_SHUTDOWN, "the node is stopping");
    return env_cancelled(c->env) ? status_new(ST_CANCELLED, "the statement was cancelled")
                                 : STATUS_OK;
}

static void set_resources(struct serving *v, const struct thread_resources *resources)
{
    v->host = (struct sql_context){.env = resources->env,
                                   .account = resources->account,
                                   .time_zones = resources->time_zones,
                                   .check_interrupts = check_interrupts};
    v->results = arena_new(env_heap(resources->env), NULL);
}

/* ---- tasks ---- */

static status next_entry(void *leaf, slice *key, slice *value)
{
    return remote_leaf_next(leaf, key, value);
}

static status next_block_slice(void *leaf, struct chunk_chooser *chooser, bool keeps,
                               struct txn_found *out)
{
    return remote_leaf_next_block_slice(leaf, chooser, keeps, out);
}

static status run_as_leaf(struct serving *v, struct remote_leaf *d, struct task_prober *k)
{
    Distributed__Answer *out = v->answer;
    struct arena        *a = v->results;
    status               st = task_run(&v->host, v->request,
                                       (struct task_input){next_entry, next_block_slice, d, &k->prober}, a, out);

    if (k->uncertain_ts == 0 && k->lost_bucket == 0)
        TRY_RETURN(st);
    st_clear(st);
    out->observed = remote_leaf_observed(d);
    out->uncertain_ts = remote_leaf_uncertain_ts(d);
    out->has_moved = remote_leaf_moved_at(d).size > 0;
    if (out->has_moved)
        out->resume = pb_bytes(arena_copy(a, remote_leaf_moved_at(d)));
    task_prober_report(k, a, out);
    if (out->uncertain_ts != 0 || out->lost_bucket != 0)
        out->rows = NULL;
    return STATUS_OK;
}

static void run_at(struct serving *v, const struct thread_resources *resources)
{
    const Distributed__Request *q = v->request;
    const struct leaf_state     w = {.span = {pb_slice(q->start), pb_slice(q->end)},
                                     .read = request_take_read(q),
                                     .writes = pb_slice(q->writes)};
    struct remote_leaf         *d = NULL;
    struct task_prober          k;

    set_resources(v, resources);
    v->st = remote_leaf_open(resources->env, v->server->kv, &w, &d);
    if (!st_ok(v->st))
        return;
    task_prober_init(&k, &v->host, v->server->kv, &w.read, pb_slice(q->others_observed));
    v->st = run_as_leaf(v, d, &k);
    task_prober_deinit(&k);
    remote_leaf_close(d);
}

static void run_on_worker(struct pool_member *worker, void *serving)
{
    struct serving *v = serving;

    v->worker = worker;
    run_at(v, worker_pool_resources(worker));
}

/* Only this node is sure to have the rows, so it picks the keys. */
static status cut_task(const struct serving *v, struct arena *a)
{
    const Distributed__Request *q = v->request;
    Distributed__Answer        *out = v->answer;
    struct kv_span              span = {pb_slice(q->start), pb_slice(q->end)};
    unsigned                    workers = worker_pool_other_count(v->server->worker_pool);
    size_t         parts = MIN(q->parts_max, MAX(q->parts_min, PARTS_PER_WORKER * workers));
    struct kv_cuts found;

    if (workers < 2 || parts < 2 || slice_cmp(span.start, span.end) >= 0)
        return STATUS_OK;
    TRY_RETURN(kv_cut_span(v->server->kv, span, MIN(parts, (size_t)TASK_PARTS_MAX), a, &found));
    out->n_cuts = found.cuts.count;
    out->cuts = ARENA_ARRAY(a, ProtobufCBinaryData, out->n_cuts);
    for (size_t i = 0; i < out->n_cuts; i++)
        out->cuts[i] = pb_bytes(found.cuts.keys[i]);
    return STATUS_OK;
}

static void serve_task(struct serving *v, struct arena *a)
{
    struct task_server *s = v->server;

    v->st = cut_task(v, a);
    if (st_ok(v->st) && v->answer->n_cuts == 0 &&
        !worker_pool_call(s->worker_pool, run_on_worker, v))
        run_at(v, &s->store_thread);
    v->answer->worker_count = worker_pool_other_count(s->worker_pool);
    v->answer->idle_workers = worker_pool_idle_count(s->worker_pool);
}

/* ---- joins ---- */

static status look_up(struct serving *v, const Distributed__Probes *m, struct buf *found)
{
    /* A dummy span; each key sets its own. */
    const struct leaf_state w = {.span = {SLICE_EMPTY, slice_cstr("-")},
                                 .read = request_take_read(v->request)};
    struct fragment_table   table;
    struct probe_target     target = {.table = &table,
                                      .by_row_key = m->by_row_key,
                                      .is_raw = m->is_raw,
                                      .wants_one = m->wants_one};
    struct remote_leaf     *d;
    status                  st;

    TRY_RETURN(fragment_decode_table(v->results, pb_slice(m->table), &table));
    TRY_RETURN(remote_leaf_open(v->host.env, v->server->kv, &w, &d));
    st = lookups_read_as_leaf(
        &v->host, d, &(struct lookups){&target, pb_slice(m->keys), pb_slice(m->from)}, found);
    v->answer->observed = remote_leaf_observed(d);
    v->answer->uncertain_ts = remote_leaf_uncertain_ts(d);
    remote_leaf_close(d);
    return st;
}

static status answer_probes(struct serving *v, const Distributed__Probes *m,
                            struct mem_account *account)
{
    SCOPED(buf) struct buf found = {.heap = env_heap(v->host.env), .account = account};

    TRY_RETURN(m->bucket != 0 ? buckets_probe(v->server->buckets, m, &found)
                              : look_up(v, m, &found));
    if (v->answer->uncertain_ts == 0)
        v->answer->found = pb_bytes(arena_copy(v->results, buf_slice(&found)));
    return STATUS_OK;
}

/* These calls are short, and running tasks wait for them. So they stay on the store thread, and do
 * not count towards RUNNING_MAX. */
static void serve_join(struct serving *v, const struct rpc_peer *from)
{
    const Distributed__Request *q = v->request;
    struct mem_account          account;

    set_resources(v, &v->server->store_thread);
    mem_account_init(&account, v->host.account, "query", 0);
    v->st = q->filling != NULL ? buckets_fill(v->server->buckets, from, q->filling)
                               : answer_probes(v, q->probes, &account);
}

/* ---- admission ---- */

static void admit(struct serving *v)
{
    list_push_back(&v->server->running, &v->link);
    v->is_admitted = true;
}

static void wait_in_queue(struct serving *v)
{
    struct env *env = v->server->store_thread.env;

    env_cond_init(&v->admitted);
    list_push_back(&v->server->queue, &v->link);
    st_clear(env_wait(env, &v->admitted, env_deadline(env, QUEUE_US)));
    env_cond_deinit(&v->admitted);
    if (!v->is_admitted)
        list_remove(&v->link);
}

/* A refused task runs at its gateway, where it would escape this node's weights. So a tenant's
 * task waits instead. */
static status try_admit(struct serving *v)
{
    struct task_server *s = v->server;
    size_t              limit = MAX((size_t)RUNNING_MAX,
                                    (size_t)RUNNING_PER_WORKER * worker_pool_other_count(s->worker_pool));
    size_t              all = 0, own = 0;

    LIST_FOR_EACH (it, &s->running) {
        all++;
        own += CONTAINER_OF(it, struct serving, link)->group == v->group;
    }
    if (own < limit && all < FULL_GROUPS_MAX * limit)
        admit(v);
    else if (v->group != 0 && own > 0)
        wait_in_queue(v);
    else
        return budget_error(BUDGET_REQUESTS, NULL, "node already runs %zu query tasks", all);
    return STATUS_OK;
}

/* The group's oldest waiting task takes the place of this one. */
static void dismiss(struct serving *v)
{
    list_remove(&v->link);
    LIST_FOR_EACH (it, &v->server->queue) {
        struct serving *next = CONTAINER_OF(it, struct serving, link);

        if (next->group != v->group)
            continue;
        list_remove(it);
        admit(next);
        env_signal(v->server->store_thread.env, &next->admitted);
        return;
    }
}

/* ---- the server ---- */

static status serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    struct task_server *s = ctx;
    struct serving      v = {.server = s,
                             .group = env_request(s->store_thread.env).group,
                             .request = (const Distributed__Request *)request,
                             .answer = ARENA_NEW(a, Distributed__Answer)};
    bool                is_task = v.request->probes == NULL && v.request->filling == NULL;

    if (is_task)
        TRY_RETURN(try_admit(&v));
    fiber_set_priority(fiber_self(s->store_thread.env), ENV_PRIORITY_SQL);
    distributed__answer__init(v.answer);
    if (!is_task) {
        serve_join(&v, from);
    } else if (v.is_admitted) {
        serve_task(&v, a);
        dismiss(&v);
    } else {
        v.answer->is_busy = true;
    }
    fiber_set_priority(fiber_self(s->store_thread.env), ENV_PRIORITY_IO);
    if (v.results != NULL)
        arena_adopt(a, v.results);
    if (st_ok(v.st))
        *answer = &v.answer->base;
    return v.st;
}

struct task_server *task_server_start(const struct thread_resources *store_thread,
                                      struct pool_member *worker_pool, struct kv *kv)
{
    struct task_server *s = heap_must_alloc(env_heap(store_thread->env), 1, sizeof *s);

    *s = (struct task_server){
        .store_thread = *store_thread,
        .worker_pool = worker_pool,
        .kv = kv,
        .buckets = buckets_new(store_thread->env, kv_rpc(kv), store_thread->account)};
    list_init(&s->running);
    list_init(&s->queue);
    rpc_on_call(kv_rpc(kv), RPC_PIECE, &distributed__request__descriptor, serve, s);
    return s;
}

void task_server_stop(struct task_server *s)
{
    if (s == NULL)
        return;
    s->is_stopping = true;
    rpc_off(kv_rpc(s->kv), RPC_PIECE);
    buckets_free(s->buckets);
    heap_free(s);
}
