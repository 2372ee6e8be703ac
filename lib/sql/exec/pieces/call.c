#include "sql/exec/pieces/call.h"

#include "env/home.h"
#include "env/request.h"
#include "kv/outside.h"
#include "range/pb.h"
#include "rpc/rpc.h"
#include "sql/exec/parallel/crew.h"

/* A piece may still sort, wait for a latch and send its rows after it has stopped reading. */
enum { CALL_US = 2 * PIECE_TIME_MAX_US };

struct piece_call {
    struct arena          *arena;   /* of the call and its request */
    struct arena          *results; /* of the answer */
    struct kv             *kv;
    struct crew_member    *crew; /* held, because nobody joins the fiber */
    uint64_t               node;
    struct request_context context;
    Pieces__Request        request;
    struct env_cond       *ended; /* NULL: the call is abandoned */
    struct fiber          *fiber; /* NULL: it has not begun */
    bool                   has_ended;
    ProtobufCMessage      *answer;
    status                 st;
};

static void call_free(struct piece_call *c)
{
    st_clear(c->st);
    arena_free(c->results);
    arena_free(c->arena);
}

static bool is_silent(void *call)
{
    const struct piece_call *c = call;

    return kv_health(c->kv, c->node) == PEER_SILENT;
}

static status call_node(struct piece_call *c, uint64_t deadline_us, struct arena *a)
{
    return rpc_call_watched(kv_rpc(c->kv), c->node, RPC_PIECE, &c->request.base, deadline_us,
                            &(struct rpc_watch){is_silent, c}, a, &pieces__answer__descriptor,
                            &c->answer);
}

HOME_CALL(status, call_node, (struct piece_call *, c), (uint64_t, deadline_us),
          (struct arena *, a));

static void call_main(struct env *env, void *arg)
{
    struct piece_call  *c = arg;
    struct crew_member *crew = c->crew;

    c->fiber = fiber_self(env);
    fiber_set_priority(c->fiber, ENV_PRIORITY_IO);
    env_set_request(env, c->context);
    if (c->ended != NULL)
        c->st = HERE_OR_HOME(call_node)(c, env_deadline(env, CALL_US), c->results);
    c->has_ended = true;
    if (c->ended != NULL)
        env_signal(env, c->ended);
    else
        call_free(c);
    crew_release(crew);
}

static ProtobufCBinaryData copy_bytes(struct arena *a, slice s)
{
    return pb_bytes(arena_copy(a, s));
}

static void fill_request(struct arena *a, const Pieces__Request *q, const struct warrant *w,
                         Pieces__Request *out)
{
    *out = *q;
    out->fragment = copy_bytes(a, pb_slice(q->fragment));
    out->inputs = ARENA_ARRAY(a, Pieces__Rows *, q->n_inputs);
    for (size_t i = 0; i < q->n_inputs; i++) {
        out->inputs[i] = ARENA_NEW(a, Pieces__Rows);
        *out->inputs[i] = *q->inputs[i];
        out->inputs[i]->data = copy_bytes(a, pb_slice(q->inputs[i]->data));
    }
    out->start = copy_bytes(a, w->span.start);
    out->end = copy_bytes(a, w->span.end);
    out->writes = copy_bytes(a, w->writes);
    out->ts = w->read.ts;
    out->limit = w->read.limit;
    out->observed = w->read.observed;
    out->txn_id = w->read.txn_id;
    out->records_limit = w->read.records_limit;
}

struct piece_call *piece_call_start(const struct sql_context *host, struct kv *kv, uint64_t node,
                                    const Pieces__Request *q, const struct warrant *w,
                                    struct env_cond *ended)
{
    struct env        *env = host->env;
    struct arena      *a = arena_new(env_heap(env), NULL);
    struct piece_call *c = ARENA_NEW(a, struct piece_call);

    *c = (struct piece_call){.arena = a,
                             .results = arena_new(env_heap(env), NULL),
                             .kv = kv,
                             .crew = host->crew,
                             .node = node,
                             .context = env_request(env),
                             .ended = ended};
    fill_request(a, q, w, &c->request);
    c->st = env_spawn_service(env, "piece", call_main, c, NULL);
    if (!st_ok(c->st)) {
        call_free(c);
        return NULL;
    }
    crew_hold(c->crew);
    return c;
}

bool piece_call_has_ended(const struct piece_call *c)
{
    return c->has_ended;
}

status piece_call_finish(struct piece_call *c, struct arena *a, const Pieces__Answer **out)
{
    status st = c->st;

    ASSERT(c->has_ended);
    *out = (const Pieces__Answer *)c->answer;
    arena_adopt(a, c->results);
    arena_free(c->arena);
    return st;
}

void piece_call_abandon(struct piece_call *c)
{
    if (c == NULL)
        return;
    c->ended = NULL;
    if (c->has_ended)
        call_free(c);
    else if (c->fiber != NULL)
        fiber_cancel(c->fiber);
}
