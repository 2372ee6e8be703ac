/* lib/pgwire/connection.h: one client connection, from accept to close. For lib/pgwire, and for
 * lib/forward, whose remote sessions are connections without a socket. */
#ifndef LINERA_PGWIRE_CONNECTION_H
#define LINERA_PGWIRE_CONNECTION_H

#include "auth/preauth.h"
#include "base/list.h"
#include "pgwire/result.h"
#include "pgwire/router.h"
#include "pgwire/wire.h"

struct env;
struct fiber;
struct login_attempt;

enum stopping { STOP_NOT, STOP_WHEN_IDLE, STOP_NOW };

struct connection {
    struct list           link;          /* in the server's list */
    struct preauth_entry  preauth_entry; /* until it has logged in */
    struct pgwire_server *server;
    struct login         *login;
    struct tls           *tls;         /* NULL: the node has no certificate */
    bool                  is_admitted; /* it counts as a session */
    struct env           *env;
    struct conn          *conn;
    struct sql_server    *sql;
    struct sql_session   *session; /* NULL until startup is complete */
    struct wire           wire;
    struct wire_sink      sink;
    struct arena         *scratch;
    struct arena         *texts; /* strings converted from the current message; NULL: none */
    struct fiber         *fiber;
    bool                  at_rest; /* nothing has arrived since ReadyForQuery */
    bool                  idle;    /* at rest outside of a transaction */
    enum stopping         stopping;
    bool                  skip_to_sync; /* an extended message failed */
    bool                  is_walsender; /* it accepts replication commands */
    struct router        *router;       /* NULL: every message runs here */
    struct forward_conn  *forwarding;   /* the router's state; NULL: it has none */
};

/* The startup phase: SSLRequest, GSSENCRequest, CancelRequest, StartupMessage. On success a session
 * is open and ReadyForQuery was sent. NO_DATA: the connection is finished (a cancel request, or the
 * client left). */
status connection_start(struct connection *c, uint64_t deadline_us) MUST_CHECK;

/* Run the authentication exchange that the rules require. On success AuthenticationOk has been
 * written. */
status connection_authenticate(struct connection *c, struct login_attempt *t) MUST_CHECK;

/* TOO_MANY_CONNECTIONS: the server could not admit even a superuser. */
status connection_check_limit(const struct connection *c) MUST_CHECK;
/* Count the connection as a session, once the client has authenticated. False: the server has
 * reached its session limit. */
bool   connection_admit(struct connection *c) MUST_CHECK;
/* The same with the connections that are reserved beyond that limit. TOO_MANY_CONNECTIONS. */
status connection_admit_superuser(struct connection *c) MUST_CHECK;

/* Serve messages until the client terminates or the connection fails. */
status connection_serve(struct connection *c) MUST_CHECK;

/* Run a message on this node. `read` is the result of wire_read_message(), and is consumed. */
status MAY_YIELD connection_run(struct connection *c, char type, slice body, status read)
    MUST_CHECK;
/* replication.c: a simple query of a walsender, which is a replication command or SQL. */
status MAY_YIELD connection_run_replication(struct connection *c, slice text) MUST_CHECK;
/* Consume `st`: write it as an ERROR, or return it if it must end the connection. */
status           connection_report(struct connection *c, status st) MUST_CHECK;
/* Send ReadyForQuery, and the messages that must precede it. */
status MAY_YIELD connection_ready(struct connection *c) MUST_CHECK;
/* Send the pending notifications. */
status MAY_YIELD connection_notify(struct connection *c) MUST_CHECK;
/* The error for a connection that the node or an administrator terminates. */
status           connection_stopped(void) MUST_CHECK;

/* Send a FATAL error, on a best-effort basis; frees the status. */
void connection_fatal(struct connection *c, status st);

#endif
