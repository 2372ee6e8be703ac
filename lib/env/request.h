/* lib/env/request.h: for whom a fiber works (docs/design/02-environment.md).
 *
 * Each fiber has one context. It is a value: env_spawn() copies it into the new fiber, and a call
 * between nodes into the fiber that serves the call. So work keeps its context wherever it runs,
 * and no function passes it on. A fiber that outlives the request of its spawner, or works for
 * several requests, is started with env_spawn_service(). Nothing here yields. */
#ifndef LINERA_ENV_REQUEST_H
#define LINERA_ENV_REQUEST_H

#include "base/buf.h"
#include "env/env.h"

/* The numbers are sent between nodes. The scheduler goes by `enum env_priority`, not by these. */
enum request_priority {
    REQUEST_NORMAL = 0, /* a client waits for it */
    REQUEST_LOW = 1,    /* jobs and other background work */
};

/* Which spans (spans.h) the caller wants with the answer. The numbers are sent between nodes. */
enum request_spans { REQUEST_NO_SPANS = 0, REQUEST_LONG_SPANS = 1, REQUEST_ALL_SPANS = 2 };

/* Zeroes: the node's own upkeep. */
struct request_context {
    uint64_t              client; /* the node that the client is connected to; 0: this one */
    uint64_t              trace;  /* tells the request from others in the cluster; 0: no request */
    uint32_t              role;   /* its OID; 0: none. For reports: it grants nothing. */
    enum request_priority priority;
    enum request_spans    spans; /* only in a call between nodes; each call sets it again */
};

/* The context of the running fiber; zeroes outside fibers. */
struct request_context env_request(const struct env *env);
/* Replace it. Only in a fiber. */
void                   env_set_request(struct env *env, struct request_context context);
/* Replace its client alone. Only in a fiber. */
void                   env_set_request_client(struct env *env, uint64_t node_id);
/* A request enters here: give the running fiber a new trace. The client stays. The context holds
 * until the fiber begins its next request. Does nothing outside fibers. */
void env_begin_request(struct env *env, uint32_t role, enum request_priority priority);

/* As env_spawn(), but the new fiber inherits no context. */
status env_spawn_service(struct env *env, const char *name, env_fn *fn, void *arg,
                         struct fiber **out) MUST_CHECK;

/* Append the context in words, for a report; nothing if it has no trace. */
void request_describe(const struct request_context *context, struct buf *out);

#endif
