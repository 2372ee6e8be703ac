#include "sql/exec/distributed/task_call.h"

#include "env/store_thread.h"
#include "env/request.h"
#include "kv/util/fan_out.h"
#include "kv/forwarding.h"
#include "range/pb.h"
#include "rpc/rpc.h"
#include "sql/exec/parallel/worker_pool.h"

/* A task may still sort, wait for a latch and send its rows after it has stopped reading. */
enum { CALL_US = 2 * TASK_TIME_MAX_US };

struct callee {
    struct kv *kv;
    uint64_t   node;
};

struct task_call {
    struct arena              *arena;   /* of the call and its request */
    struct arena              *results; /* of the answer */
    struct callee              to;
    struct pool_member        *worker_pool; /* retained, because nothing joins the fiber */
    struct request_context     context;
    Distributed__Request       request;
    struct env_cond           *ended; /* NULL: the call is abandoned */
    struct fiber              *fiber; /* NULL: it has not begun */
    bool                       has_ended;
    const Distributed__Answer *answer;
    status                     st;
};

static void call_free(struct task_call *c)
{
    st_clear(c->st);
    arena_free(c->results);
    arena_free(c->arena);
}

static bool is_silent(void *callee)
{
    const struct callee *to = callee;

    return kv_health(to->kv, to->node) == PEER_SILENT;
}

static status call_node(struct callee to, const Distributed__Request *q, uint64_t deadline_us,
                        struct arena *a, const Distributed__Answer **out)
{
    ProtobufCMessage *answer = NULL;
    status st = rpc_call_watched(kv_rpc(to.kv), to.node, RPC_PIECE, &q->base, deadline_us,
                                 &(struct rpc_watch){is_silent, &to}, a,
                                 &distributed__answer__descriptor, &answer);

    *out = (const Distributed__Answer *)answer;
    return st;
}

STORE_THREAD_CALL(status, call_node, (struct callee, to), (const Distributed__Request *, q),
                  (uint64_t, deadline_us), (struct arena *, a),
                  (const Distributed__Answer **, out));

void request_put_read(const struct kv_read *read, Distributed__Request *out)
{
    out->ts = read->ts;
    out->limit = read->limit;
    out->observed = read->observed;
    out->txn_id = read->txn_id;
    out->records_limit = read->records_limit;
    out->as_of = read->as_of;
}

struct kv_read request_take_read(const Distributed__Request *q)
{
    return (struct kv_read){.ts = q->ts,
                            .limit = q->limit,
                            .txn_id = q->txn_id,
                            .observed = q->observed,
                            .records_limit = q->records_limit,
                            .as_of = q->as_of};
}

/* ---- tasks ---- */

static void call_main(struct env *env, void *arg)
{
    struct task_call   *c = arg;
    struct pool_member *worker_pool = c->worker_pool;

    c->fiber = fiber_self(env);
    fiber_set_priority(c->fiber, ENV_PRIORITY_IO);
    env_set_request(env, c->context);
    if (c->ended != NULL)
        c->st = VIA_STORE_THREAD(call_node)(c->to, &c->request, env_deadline(env, CALL_US),
                                            c->results, &c->answer);
    c->has_ended = true;
    if (c->ended != NULL)
        env_signal(env, c->ended);
    else
        call_free(c);
    worker_pool_release(worker_pool);
}

static ProtobufCBinaryData copy_bytes(struct arena *a, slice s)
{
    return pb_bytes(arena_copy(a, s));
}

static void fill_request(struct arena *a, const Distributed__Request *q, const struct leaf_state *w,
                         Distributed__Request *out)
{
    *out = *q;
    out->fragment = copy_bytes(a, pb_slice(q->fragment));
    out->inputs = ARENA_ARRAY(a, Distributed__Rows *, q->n_inputs);
    for (size_t i = 0; i < q->n_inputs; i++) {
        out->inputs[i] = ARENA_NEW(a, Distributed__Rows);
        *out->inputs[i] = *q->inputs[i];
        out->inputs[i]->data = copy_bytes(a, pb_slice(q->inputs[i]->data));
        out->inputs[i]->buckets = copy_bytes(a, pb_slice(q->inputs[i]->buckets));
    }
    out->join_filters = copy_bytes(a, pb_slice(q->join_filters));
    out->start = copy_bytes(a, w->span.start);
    out->end = copy_bytes(a, w->span.end);
    out->writes = copy_bytes(a, w->writes);
    out->others_observed = copy_bytes(a, pb_slice(q->others_observed));
    request_put_read(&w->read, out);
}

struct task_call *task_call_start(const struct sql_context *host, struct kv *kv, uint64_t node,
                                  const Distributed__Request *q, const struct leaf_state *w,
                                  struct env_cond *ended)
{
    struct env       *env = host->env;
    struct arena     *a = arena_new(env_heap(env), NULL);
    struct task_call *c = ARENA_NEW(a, struct task_call);

    *c = (struct task_call){.arena = a,
                            .results = arena_new(env_heap(env), NULL),
                            .to = {kv, node},
                            .worker_pool = host->worker_pool,
                            .context = env_request(env),
                            .ended = ended};
    fill_request(a, q, w, &c->request);
    c->st = env_spawn_service(env, "query task", call_main, c, NULL);
    if (!st_ok(c->st)) {
        call_free(c);
        return NULL;
    }
    worker_pool_retain(c->worker_pool);
    return c;
}

bool task_call_has_ended(const struct task_call *c)
{
    return c->has_ended;
}

status task_call_finish(struct task_call *c, struct arena *a, const Distributed__Answer **out)
{
    status st = c->st;

    ASSERT(c->has_ended);
    *out = c->answer;
    arena_adopt(a, c->results);
    arena_free(c->arena);
    return st;
}

void task_call_abandon(struct task_call *c)
{
    if (c == NULL)
        return;
    c->ended = NULL;
    if (c->has_ended)
        call_free(c);
    else if (c->fiber != NULL)
        fiber_cancel(c->fiber);
}

/* ---- calls for joins ---- */

struct branch {
    struct kv        *kv;
    struct arena     *arena;
    struct node_call *call;
};

static void branch_main(struct env *env, void *branch)
{
    const struct branch *b = branch;

    b->call->st = call_node((struct callee){b->kv, b->call->node}, &b->call->request,
                            env_deadline(env, CALL_US), b->arena, &b->call->answer);
}

STORE_THREAD_CALL_VOID(node_calls_make, (struct env *, env), (struct kv *, kv),
                       (struct node_call *, list), (size_t, count), (struct arena *, a));

void node_calls_make(struct env *env, struct kv *kv, struct node_call *list, size_t count,
                     struct arena *a)
{
    struct branch *all;

    if (on_worker()) {
        node_calls_make_on_store_thread(env, kv, list, count, a);
        return;
    }
    all = ARENA_ARRAY(a, struct branch, count);
    for (size_t i = 0; i < count; i++) {
        list[i].st = STATUS_OOM; /* if its fiber cannot be started */
        all[i] = (struct branch){kv, a, &list[i]};
    }
    fan_out(env_or_store_thread(env), "join", branch_main, all, count, sizeof *all);
}

struct drop {
    struct callee to;
    uint64_t      bucket;
};

static void drop_main(struct env *env, void *drop)
{
    struct drop             d = *(const struct drop *)drop;
    Distributed__BucketFill m = DISTRIBUTED__BUCKET_FILL__INIT;
    Distributed__Request    q = DISTRIBUTED__REQUEST__INIT;

    heap_free(drop);
    m.bucket = d.bucket;
    m.drops = true;
    q.filling = &m;
    st_clear(rpc_call(kv_rpc(d.to.kv), d.to.node, RPC_PIECE, &q.base, env_deadline(env, CALL_US),
                      NULL, NULL, NULL));
}

static void start_drop(void *store_thread, slice drop)
{
    void *copy =
        memcpy(heap_must_alloc(env_heap(store_thread), 1, drop.size), drop.data, drop.size);
    status st = env_spawn_service(store_thread, "drop a bucket", drop_main, copy, NULL);

    if (!st_ok(st))
        heap_free(copy);
    st_clear(st);
}

void bucket_drop_soon(struct env *env, struct kv *kv, uint64_t node, uint64_t bucket)
{
    struct drop d = {{kv, node}, bucket};
    slice       bytes = slice_make((const char *)&d, sizeof d);

    if (on_worker())
        env_notify(env_store_thread(env), start_drop, env_store_thread(env), bytes);
    else
        start_drop(env, bytes);
}
