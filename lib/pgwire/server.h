/* lib/pgwire/server.h: a server for PostgreSQL's wire protocol 3.0. Each connection has one fiber
 * and one session. A malformed or hostile packet affects only its own connection. */
#ifndef LINERA_PGWIRE_SERVER_H
#define LINERA_PGWIRE_SERVER_H

#include "base/status.h"
#include "sql/session/session.h"

struct env;
struct pgwire_server;
struct router;

struct pgwire_options {
    const char    *host;
    uint16_t       port;            /* 0: any free one */
    size_t         connections_max; /* sessions; further ones get 53300, except three superusers */
    uint64_t       startup_timeout_us; /* from accept to the end of authentication */
    struct login  *login;              /* borrowed */
    struct tls    *tls;                /* borrowed; NULL: clients are told that there is no TLS */
    struct router *router;             /* borrowed; NULL: every message runs on this node */
    bool           has_workers; /* workers serve all connections: pgwire_server_add_worker() */
};

/* Listen and serve. `sql` is borrowed until pgwire_server_stop(). Fails with a clear error if the
 * address is in use. */
status pgwire_server_start(struct env *env, struct sql_server *sql,
                           const struct pgwire_options *options, struct pgwire_server **out)
    MUST_CHECK;

/* On a worker thread (env/worker.h): serve a share of the connections of `primary`, the store
 * thread's server, until that stops. `sql`, `tls` and `router` are the worker's own, and are
 * borrowed until then. The last two may be NULL. */
status pgwire_server_add_worker(struct env *env, struct pgwire_server *primary,
                                struct sql_server *sql, struct tls *tls, struct router *router)
    MUST_CHECK;

/* The port that is listened on. */
uint16_t pgwire_server_port(const struct pgwire_server *s);

/* Stop accepting connections, and end the existing ones with 57P01 when they are idle. After
 * `grace_us` the others are ended too, in the middle of their statements; those whose client does
 * not read the error are closed a second later. Returns when all have ended. MAY_YIELD. */
void pgwire_server_stop(struct pgwire_server *s, uint64_t grace_us);

size_t pgwire_server_connections(const struct pgwire_server *s);

/* Free file descriptors: close up to `count` connections that have not logged in, or else are idle
 * outside of a transaction, oldest first. Returns how many were closed. Workers are only asked to
 * do the same, and their connections are not counted. */
size_t pgwire_server_shed(struct pgwire_server *s, size_t count);

#endif
