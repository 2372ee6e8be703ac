#include "sql/exec/pieces/serve.h"

#include "kv/kv.h"
#include "range/pb.h"
#include "rpc/rpc.h"
#include "sql/exec/pieces/piece.h"
#include "txn/delegate.h"

enum { RUNNING_MAX = 32 };

struct piece_server {
    struct workplace    home;
    struct crew_member *crew; /* the home's */
    struct kv          *kv;
    size_t              running;
    _Atomic bool        is_stopping; /* orders nothing */
};

/* One piece, on a worker if the node has any. */
struct serving {
    struct sql_context     host; /* for piece_run() */
    struct piece_server   *server;
    struct crew_member    *worker; /* NULL: it runs at the home */
    const Pieces__Request *request;
    Pieces__Answer        *answer;
    struct arena *results; /* of the answer's parts, on the heap of the thread that runs it */
    status        st;
};

static status check_interrupts(struct sql_context *c)
{
    const struct serving *v = CONTAINER_OF(c, struct serving, host);

    env_yield(c->env);
    if (v->server->is_stopping || (v->worker != NULL && crew_is_leaving(v->worker)))
        return status_new(ST_ADMIN_SHUTDOWN, "the node is stopping");
    return env_cancelled(c->env) ? status_new(ST_CANCELLED, "the statement was cancelled")
                                 : STATUS_OK;
}

static status next_entry(void *deputy, slice *key, slice *value)
{
    return deputy_next(deputy, key, value);
}

static status run_as_deputy(struct serving *v, struct deputy *d)
{
    Pieces__Answer *out = v->answer;
    struct arena   *a = v->results;

    TRY_RETURN(piece_run(&v->host, v->request, (struct piece_entries){next_entry, d}, a, out));
    out->observed = deputy_observed(d);
    out->uncertain_ts = deputy_uncertain_ts(d);
    out->has_moved = deputy_moved_at(d).size > 0;
    if (out->has_moved)
        out->resume = pb_bytes(arena_copy(a, deputy_moved_at(d)));
    if (out->uncertain_ts != 0)
        out->rows = NULL;
    return STATUS_OK;
}

static void run_at(struct serving *v, const struct workplace *place)
{
    const Pieces__Request *q = v->request;
    const struct warrant   w = {.span = {pb_slice(q->start), pb_slice(q->end)},
                                .read = {.ts = q->ts,
                                         .limit = q->limit,
                                         .txn_id = q->txn_id,
                                         .observed = q->observed,
                                         .records_limit = q->records_limit},
                                .writes = pb_slice(q->writes)};
    struct deputy         *d = NULL;

    v->host = (struct sql_context){.env = place->env,
                                   .account = place->account,
                                   .time_zones = place->time_zones,
                                   .check_interrupts = check_interrupts};
    v->results = arena_new(env_heap(place->env), NULL);
    v->st = deputy_open(place->env, v->server->kv, &w, &d);
    if (st_ok(v->st))
        v->st = run_as_deputy(v, d);
    deputy_close(d);
}

static void run_on_worker(struct crew_member *worker, void *serving)
{
    struct serving *v = serving;

    v->worker = worker;
    run_at(v, crew_workplace(worker));
}

static status serve(void *ctx, UNUSED const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    struct piece_server *s = ctx;
    struct serving       v = {.server = s,
                              .request = (const Pieces__Request *)request,
                              .answer = ARENA_NEW(a, Pieces__Answer)};

    if (s->running >= RUNNING_MAX)
        return status_new(ST_INSUFFICIENT_RESOURCES, "the node runs %d pieces already",
                          RUNNING_MAX);
    fiber_set_priority(fiber_self(s->home.env), ENV_PRIORITY_SQL);
    s->running++;
    if (!crew_call(s->crew, run_on_worker, &v))
        run_at(&v, &s->home);
    s->running--;
    fiber_set_priority(fiber_self(s->home.env), ENV_PRIORITY_IO);
    arena_adopt(a, v.results);
    if (st_ok(v.st))
        *answer = &v.answer->base;
    return v.st;
}

struct piece_server *piece_server_start(const struct workplace *home, struct crew_member *crew,
                                        struct kv *kv)
{
    struct piece_server *s = heap_must_alloc(env_heap(home->env), 1, sizeof *s);

    *s = (struct piece_server){.home = *home, .crew = crew, .kv = kv};
    rpc_on_call(kv_rpc(kv), RPC_PIECE, &pieces__request__descriptor, serve, s);
    return s;
}

void piece_server_stop(struct piece_server *s)
{
    if (s == NULL)
        return;
    s->is_stopping = true;
    rpc_off(kv_rpc(s->kv), RPC_PIECE);
    heap_free(s);
}
