/* lib/simulation/pg_client.h: a PostgreSQL protocol client on top of env/net.h, so that simulated
 * tests run SQL as applications do. Only one fiber at a time may use a client. */
#ifndef LINERA_SIMULATION_PG_CLIENT_H
#define LINERA_SIMULATION_PG_CLIENT_H

#include "env/env.h"

struct pg_client;

/* Connect as superuser "postgres" to database "postgres". `host` is borrowed for the client's
 * lifetime. `timeout_us` also applies to each later exchange. An error from the server, such as
 * "starting up" or "too many clients", is returned as CONNECTION_REFUSED. On success the caller
 * owns *out. */
status MAY_YIELD pg_connect(struct env *env, const char *host, uint16_t port, uint64_t timeout_us,
                            struct pg_client **out) MUST_CHECK;
/* The same with another database. UNDEFINED_DATABASE: it does not exist. */
status MAY_YIELD pg_connect_to(struct env *env, const char *host, uint16_t port,
                               const char *database, uint64_t timeout_us, struct pg_client **out)
    MUST_CHECK;
/* The same as another role. */
status MAY_YIELD pg_connect_as(struct env *env, const char *host, uint16_t port, const char *user,
                               const char *database, uint64_t timeout_us, struct pg_client **out)
    MUST_CHECK;
/* Close without a Terminate message, like a process that dies. Accepts NULL. */
void pg_close(struct pg_client *c);

/* Run `sql` with the simple query protocol, and read everything up to ReadyForQuery. An error from
 * the server is a result; see pg_sqlstate(). A failed status means that the connection is broken,
 * and can only be closed. */
status MAY_YIELD pg_query(struct pg_client *c, const char *sql) MUST_CHECK;
/* Set the data for every later COPY FROM STDIN; it is borrowed. The default is no rows. */
void             pg_set_copy_rows(struct pg_client *c, slice rows);
/* Like pg_query(), with the extended protocol: Parse, Bind with text values (NULL: null), Execute,
 * Sync. */
status MAY_YIELD pg_execute(struct pg_client *c, const char *sql, const char *const *values,
                            size_t count) MUST_CHECK;
/* A pipeline: one Parse, `runs` times Bind and Execute, one Sync. `values` has `count` for each
 * run. */
status MAY_YIELD pg_execute_many(struct pg_client *c, const char *sql, const char *const *values,
                                 size_t count, size_t runs) MUST_CHECK;
/* Like pg_execute(), with a named statement that is prepared once per connection. `sql` is also the
 * name, so it has at most 63 bytes. */
status MAY_YIELD pg_execute_prepared(struct pg_client *c, const char *sql) MUST_CHECK;

/* ---- the latest result; valid until the next query ---- */

/* The SQLSTATE of the error that ended the query, or NULL. */
const char *pg_sqlstate(const struct pg_client *c);
const char *pg_severity(const struct pg_client *c); /* "ERROR", "FATAL" */
const char *pg_message(const struct pg_client *c);  /* of that error */
/* The last command's tag; "" when none has completed. */
const char *pg_tag(const struct pg_client *c);
char        pg_state(const struct pg_client *c); /* 'I', 'T', 'E' */
/* The payloads of the notifications that arrived during the query, each NUL-terminated. */
slice       pg_notifications(const struct pg_client *c);
/* Rows of all statements of the query, one after the other. */
size_t      pg_row_count(const struct pg_client *c);
/* A value as text. Returns NULL for a null, or if the position is out of range. */
const char *pg_value(const struct pg_client *c, size_t row, size_t column);

/* Ask the server, over a connection of its own, to stop what `c` is running. Errors are dropped.
 * `c` may be closed meanwhile. */
void MAY_YIELD pg_cancel(const struct pg_client *c);

#endif
