/* lib/client/connect.h: how programs reach a node over SQL: the flag --url, then LINERA_URL, then
 * libpq's own PG* variables and ~/.pgpass. A URL may name several hosts: the first that answers
 * serves. If nothing names a host, it is 127.0.0.1, where a node listens by default. With
 * LINERA_CERTS (credentials.h) the node must prove its name, and the role shows its certificate. */
#ifndef LINERA_CLIENT_CONNECT_H
#define LINERA_CLIENT_CONNECT_H

#include <libpq-fe.h>

#include "base/status.h"
#include "client/credentials.h"

enum { CONNECT_WORDS = 13, CONNECT_TIMEOUT_S = 10 };

/* Where to connect, and as which role. All texts are borrowed; NULL means not given. */
struct connect_target {
    const char *program;
    const char *url; /* NULL: LINERA_URL, unless `host` or `port` names another server */
    const char *host, *port, *user, *database, *password; /* each overrides its part of the URL */
    bool  nearest; /* connect_attempt() tries the nearest of several hosts first (nearest.h) */
    /* May be NULL. Set if connect_attempt() chooses defaultdb although psql's default has tables. */
    bool *differs_from_psql;
};

/* Arguments for PQconnectdbParams() and PQconnectStartParams(), with expand_dbname 1. The values
 * borrow from the target, the environment and `certificates`. */
struct connect_words {
    const char              *names[CONNECT_WORDS], *values[CONNECT_WORDS];
    struct certificate_files certificates;
};

void connect_words(const struct connect_target *t, struct connect_words *out);

/* Connect and wait. If nothing names a database, it is the one named like the role, or defaultdb
 * where that is missing or is the one that a new store has for its founder. The result may be
 * a failed connection (PQstatus(), connect_failure()), or NULL without memory; the caller ends it
 * with PQfinish(). */
PGconn *connect_attempt(const struct connect_target *t);

/* Name both databases on standard error, for a connection that `differs_from_psql`. */
void connect_explain_default(const char *program, const PGconn *conn);

/* As connect_attempt(), with `flag` as the URL. On success *out belongs to the caller; on error
 * *out is NULL. The code of the error leads cli_fail() to the exit code that fits. */
status connect_open(const char *flag, const char *program, PGconn **out) MUST_CHECK;
/* The same, with the nearest of several hosts first. */
status connect_nearest(const char *flag, const char *program, PGconn **out) MUST_CHECK;

/* Whether `text` is a URL or a list of keyword=value, as opposed to the name of a database. */
bool connect_is_url(const char *text);

/* Why a connection failed; never STATUS_OK. */
status connect_failure(const PGconn *conn) MUST_CHECK;

/* The error in a result, with its SQLSTATE's code and its hint; STATUS_OK when it holds none. A
 * NULL result is the connection's failure. */
status connect_result(const PGconn *conn, const PGresult *result) MUST_CHECK;

/* Run one statement and wait. *out (may be NULL) is then the caller's, to PQclear(). */
status connect_query(PGconn *conn, const char *sql, PGresult **out) MUST_CHECK;

#endif
