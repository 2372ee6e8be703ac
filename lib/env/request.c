#include "env/request.h"

#include <inttypes.h>

#include "env/env_internal.h"

struct request_context env_request(const struct env *env)
{
    return env->running != NULL ? env->running->request : (struct request_context){0};
}

void env_set_request(struct env *env, struct request_context context)
{
    ASSERT(env->running != NULL);
    env->running->request = context;
}

void env_set_request_client(struct env *env, uint64_t node_id)
{
    ASSERT(env->running != NULL);
    env->running->request.client = node_id;
}

void env_begin_request(struct env *env, uint32_t role, enum request_priority priority)
{
    struct fiber *f = env->running;

    if (f == NULL)
        return;
    if (++env->trace_last == 0)
        env->trace_last = 1;
    f->request.trace = env->trace_last;
    f->request.role = role;
    f->request.priority = priority;
}

status env_spawn_service(struct env *env, const char *name, env_fn *fn, void *arg,
                         struct fiber **out)
{
    return env_spawn_request(env, name, fn, arg, (struct request_context){0}, out);
}

void request_describe(const struct request_context *context, struct buf *out)
{
    if (context->trace == 0)
        return;
    buf_printf(out, "request %016" PRIx64, context->trace);
    if (context->role != 0)
        buf_printf(out, " of role %" PRIu32, context->role);
    if (context->client != 0)
        buf_printf(out, " from node %" PRIu64, context->client);
    if (context->priority == REQUEST_LOW)
        buf_printf(out, " at low priority");
}
