/* lib/env/request.h: the request context, which identifies the client request that a fiber works
 * for (docs/design/02-environment.md).
 *
 * Each fiber has one context, stored by value. env_spawn() copies it to the new fiber, and an RPC
 * copies it to the fiber that serves the call. So the context follows the work, and functions need
 * not pass it. Use env_spawn_service() for a fiber that outlives its spawner's request or serves
 * several requests.
 *
 * Nothing here yields. */
#ifndef LINERA_ENV_REQUEST_H
#define LINERA_ENV_REQUEST_H

#include "base/buf.h"
#include "env/env.h"

/* These values are sent between nodes. Only fair scheduling (groups.h) obeys them. */
enum request_priority {
    REQUEST_NORMAL = 0, /* a client waits for it */
    REQUEST_LOW = 1,    /* jobs and other background work */
};

/* Which spans (spans.h) the caller wants in the response. These values are sent between nodes. */
enum request_spans { REQUEST_NO_SPANS = 0, REQUEST_LONG_SPANS = 1, REQUEST_ALL_SPANS = 2 };

/* All zero for the node's own background work. */
struct request_context {
    uint64_t              client;        /* the node that the client is connected to; 0: this one */
    uint64_t              trace;         /* cluster-wide id of the request; 0: no request */
    uint32_t              role;          /* OID, or 0. Only for reports: it grants nothing. */
    uint32_t              group, weight; /* groups.h */
    enum request_priority priority;
    enum request_spans    spans; /* used only in RPCs; set again for each call */
};

static inline bool request_is_background(const struct request_context *context)
{
    return context->trace == 0 || context->priority == REQUEST_LOW;
}

/* The context of the running fiber; zeroes outside fibers. */
struct request_context env_request(const struct env *env);
/* Replace the context. Call only from a fiber. */
void                   env_set_request(struct env *env, struct request_context context);
/* Replace only the context's client. Call only from a fiber. */
void                   env_set_request_client(struct env *env, uint64_t node_id);
/* Start a new request on this node: assign a new trace id to the running fiber, and keep its
 * client and group. The context applies until the fiber begins its next request. Does nothing outside
 * fibers. */
void env_begin_request(struct env *env, uint32_t role, enum request_priority priority);

/* Like env_spawn(), but the new fiber does not inherit the context. */
status env_spawn_service(struct env *env, const char *name, env_fn *fn, void *arg,
                         struct fiber **out) MUST_CHECK;

/* Like env_spawn(), for a request that has arrived from elsewhere. */
status env_spawn_request(struct env *env, const char *name, env_fn *fn, void *arg,
                         struct request_context request, struct fiber **out) MUST_CHECK;

/* Append a readable description of the context. Appends nothing if it has no trace id. */
void request_describe(const struct request_context *context, struct buf *out);

#endif
