/* lib/client/connect.h: SQL connections to a node, through libpq.
 *
 * The server comes from --url, then LINERA_URL, then libpq's own PG* variables and ~/.pgpass. A URL
 * may list several hosts; the first that responds is used. The default host is 127.0.0.1, where a
 * node listens by default. With LINERA_CERTS (credentials.h), the client verifies the node's host
 * name and presents the role's certificate. */
#ifndef LINERA_CLIENT_CONNECT_H
#define LINERA_CLIENT_CONNECT_H

#include <libpq-fe.h>

#include "base/status.h"
#include "client/credentials.h"

enum { CONNECT_WORDS = 14, CONNECT_TIMEOUT_S = 10 };

/* Where to connect, and as which role. All strings are borrowed; NULL means not specified. */
struct connect_target {
    const char *program;
    const char *url; /* NULL: LINERA_URL, unless `host` or `port` names another server */
    const char *host, *port, *user, *database, *password; /* each overrides its part of the URL */
    bool  nearest;     /* connect_attempt() tries the nearest of several hosts first (nearest.h) */
    bool  replication; /* a connection for logical replication */
    /* May be NULL. Set if connect_attempt() chooses defaultdb although psql's default database has
     * tables. */
    bool *differs_from_psql;
};

/* Arguments for PQconnectdbParams() and PQconnectStartParams(), with expand_dbname 1. The values
 * borrow from the target, the environment and `certificates`. */
struct connect_words {
    const char              *names[CONNECT_WORDS], *values[CONNECT_WORDS];
    struct certificate_files certificates;
};

void connect_words(const struct connect_target *t, struct connect_words *out);

/* Connect synchronously. The default database is the one named after the role. defaultdb is used
 * instead if that database does not exist, or is the one that a new store creates for its bootstrap
 * superuser. The result may be a failed connection (PQstatus(), connect_failure()), or NULL if out
 * of memory. The caller closes it with PQfinish(). */
PGconn *connect_attempt(const struct connect_target *t);

/* Print a notice that names both databases to stderr, for a connection that `differs_from_psql`. */
void connect_explain_default(const char *program, const PGconn *conn);

/* Like connect_attempt(), with `flag` as the URL. On success the caller owns *out. On error *out is
 * NULL, and cli_fail() maps the error to the right exit code. */
status connect_open(const char *flag, const char *program, PGconn **out) MUST_CHECK;
/* The same, but tries the nearest of several hosts first. */
status connect_nearest(const char *flag, const char *program, PGconn **out) MUST_CHECK;

/* Whether `text` is a URL or a keyword=value connection string, rather than a database name. */
bool connect_is_url(const char *text);

/* Whether its options or libpq's environment variables have chosen settings of the session. */
bool connect_has_settings(PGconn *conn);

/* Why a connection failed; never STATUS_OK. */
status connect_failure(const PGconn *conn) MUST_CHECK;

/* Convert the error in a result to a status, with its SQLSTATE and hint; STATUS_OK if it has no
 * error. For a NULL result, returns the connection's error. */
status connect_result(const PGconn *conn, const PGresult *result) MUST_CHECK;

/* Run one statement synchronously. `out` may be NULL; otherwise the caller must PQclear() *out. */
status connect_query(PGconn *conn, const char *sql, PGresult **out) MUST_CHECK;

#endif
