/* lib/http/http.h: the control plane: health, metrics and state of node and cluster over HTTP, and
 * what can be done to them, as docs/openapi.yaml says.
 *
 * libmicrohttpd serves the sockets on a thread of its own. A request is suspended there, handed to
 * the worker, which owns all state, answered in a fiber of it, and resumed. */
#ifndef LINERA_HTTP_HTTP_H
#define LINERA_HTTP_HTTP_H

#include <stdint.h>

#include "base/buf.h"
#include "base/metrics.h"
#include "base/status.h"

struct engine;
struct env;
struct http_cluster;
struct http_faults;
struct http_refusals;
struct http_server;
struct sql_server;
struct txn_system;

/* Texts are copied. */
struct http_options {
    const char                 *host;
    uint16_t                    port;     /* 0: any free one */
    const char                 *sql_host; /* where clients of SQL connect, for /api/v1/cluster */
    const char                 *store;
    uint64_t                    started_wall_us;
    const struct http_cluster  *cluster; /* http/cluster.h; borrowed. NULL: the node stands alone */
    const struct http_faults   *faults;  /* http/faults.h; borrowed. NULL: the node takes none */
    const struct http_refusals *refusals; /* http/refusals.h; borrowed. NULL: there are none */
    struct engine     *engine; /* of a node alone, for its store's state; borrowed, or NULL */
    struct txn_system *txns;   /* for jobs and the check of indexes; borrowed, or NULL */
};

/* Listen and serve; `metrics` is borrowed until http_server_stop(). A node can be asked before it
 * has its part of the database, and is not ready. OBJECT_IN_USE: the port is taken. */
status   http_server_start(struct env *env, struct metrics *metrics,
                           const struct http_options *options, struct http_server **out) MUST_CHECK;
uint16_t http_server_port(const struct http_server *s);
/* From now on there is SQL, at that port; borrowed until http_server_stop(). */
void     http_server_set_sql(struct http_server *s, struct sql_server *sql, uint16_t port);
/* /ready answers 503 from now on: load balancers look elsewhere. */
void     http_server_drain(struct http_server *s);
/* Requests under way are answered first; those that wait for the cluster are cancelled. Accepts
 * NULL. MAY_YIELD. */
void     http_server_stop(struct http_server *s);

#endif
