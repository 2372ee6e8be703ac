/* lib/pgwire/server.h: PostgreSQL's protocol 3.0 on a listening socket: one fiber per connection,
 * one session behind each. A malformed or hostile packet costs its own connection and nothing else.
 */
#ifndef LINERA_PGWIRE_SERVER_H
#define LINERA_PGWIRE_SERVER_H

#include "base/status.h"
#include "sql/session/session.h"

struct env;
struct pgwire_server;
struct router;

struct pgwire_options {
    const char    *host;
    uint16_t       port;               /* 0: any free one */
    size_t         connections_max;    /* sessions; further clients get 53300 */
    uint64_t       startup_timeout_us; /* from accept to the end of authentication */
    struct login  *login;              /* borrowed */
    struct tls    *tls;                /* borrowed; NULL: clients are told that there is no TLS */
    struct router *router;             /* borrowed; NULL: every message runs on this node */
    bool           has_workers;        /* they serve all connections: pgwire_server_add_worker() */
};

/* Listen and serve. `sql` is borrowed until pgwire_server_stop(). An address in use is one clear
 * error. */
status pgwire_server_start(struct env *env, struct sql_server *sql,
                           const struct pgwire_options *options, struct pgwire_server **out)
    MUST_CHECK;

/* On a worker (env/worker.h): serve a share of the connections of `home`, until that stops. `sql`,
 * `tls` and `router` are the worker's own, and borrowed until then. The last two may be NULL. */
status pgwire_server_add_worker(struct env *env, struct pgwire_server *home, struct sql_server *sql,
                                struct tls *tls, struct router *router) MUST_CHECK;

/* The port that is listened on. */
uint16_t pgwire_server_port(const struct pgwire_server *s);

/* Take no more connections; those that are there end with 57P01 when they are idle. After
 * `grace_us` the others end, too, in the middle of their statements; those whose client does not
 * take the error are cut a second later. Returns when all have ended. MAY_YIELD. */
void pgwire_server_stop(struct pgwire_server *s, uint64_t grace_us);

size_t pgwire_server_connections(const struct pgwire_server *s);

/* End up to `count` connections that have not logged in, or else are idle outside of a transaction,
 * the oldest first: the process needs their descriptors. Returns how many there were. Workers are
 * only told to, and theirs are not counted. */
size_t pgwire_server_shed(struct pgwire_server *s, size_t count);

#endif
