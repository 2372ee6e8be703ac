#include "sql/exec/pieces/serve.h"

#include "kv/kv.h"
#include "range/pb.h"
#include "rpc/rpc.h"
#include "sql/exec/pieces/piece.h"
#include "txn/delegate.h"

enum { RUNNING_MAX = 32 };

struct piece_server {
    struct sql_context host; /* for piece_run() */
    struct kv         *kv;
    size_t             running;
    bool               is_stopping;
};

static status check_interrupts(struct sql_context *c)
{
    env_yield(c->env);
    if (CONTAINER_OF(c, struct piece_server, host)->is_stopping)
        return status_new(ST_ADMIN_SHUTDOWN, "the node is stopping");
    return env_cancelled(c->env) ? status_new(ST_CANCELLED, "the statement was cancelled")
                                 : STATUS_OK;
}

static status next_entry(void *deputy, slice *key, slice *value)
{
    return deputy_next(deputy, key, value);
}

static status run_as_deputy(struct piece_server *s, const Pieces__Request *q, struct deputy *d,
                            struct arena *a, Pieces__Answer *out)
{
    TRY_RETURN(piece_run(&s->host, q, (struct piece_entries){next_entry, d}, a, out));
    out->observed = deputy_observed(d);
    out->uncertain_ts = deputy_uncertain_ts(d);
    out->has_moved = deputy_moved_at(d).size > 0;
    if (out->has_moved)
        out->resume = pb_bytes(arena_copy(a, deputy_moved_at(d)));
    if (out->uncertain_ts != 0)
        out->rows = NULL;
    return STATUS_OK;
}

static status serve(void *ctx, UNUSED const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    struct piece_server   *s = ctx;
    const Pieces__Request *q = (const Pieces__Request *)request;
    Pieces__Answer        *m = ARENA_NEW(a, Pieces__Answer);
    const struct warrant   w = {.span = {pb_slice(q->start), pb_slice(q->end)},
                                .read = {.ts = q->ts,
                                         .limit = q->limit,
                                         .txn_id = q->txn_id,
                                         .observed = q->observed,
                                         .records_limit = q->records_limit},
                                .writes = pb_slice(q->writes)};
    struct deputy         *d;
    status                 st;

    if (s->running >= RUNNING_MAX)
        return status_new(ST_INSUFFICIENT_RESOURCES, "the node runs %d pieces already",
                          RUNNING_MAX);
    fiber_set_priority(fiber_self(s->host.env), ENV_PRIORITY_SQL);
    TRY_RETURN(deputy_open(s->host.env, s->kv, &w, &d));
    s->running++;
    st = run_as_deputy(s, q, d, a, m);
    s->running--;
    deputy_close(d);
    fiber_set_priority(fiber_self(s->host.env), ENV_PRIORITY_IO);
    if (st_ok(st))
        *answer = &m->base;
    return st;
}

struct piece_server *piece_server_start(struct env *env, struct kv *kv, struct time_zones *zones,
                                        struct mem_account *account)
{
    struct piece_server *s = heap_must_alloc(env_heap(env), 1, sizeof *s);

    *s = (struct piece_server){.host = {.env = env,
                                        .account = account,
                                        .time_zones = zones,
                                        .check_interrupts = check_interrupts},
                               .kv = kv};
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
