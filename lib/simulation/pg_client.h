/* lib/simulation/pg_client.h: a client of PostgreSQL's protocol on an environment's network, so
 * that tests in the simulator speak SQL as programs do. One fiber at a time uses a client. */
#ifndef LINERA_SIMULATION_PG_CLIENT_H
#define LINERA_SIMULATION_PG_CLIENT_H

#include "env/env.h"

struct pg_client;

/* Connect and start up, as superuser "postgres" of database "postgres". `host` is borrowed for as
 * long as the client lives. Each later exchange may
 * take `timeout_us`, too. An error of the server (it starts, it has too many clients) is given as
 * CONNECTION_REFUSED. On success *out is the caller's. */
status MAY_YIELD pg_connect(struct env *env, const char *host, uint16_t port, uint64_t timeout_us,
                            struct pg_client **out) MUST_CHECK;
/* The same with another database. */
status MAY_YIELD pg_connect_to(struct env *env, const char *host, uint16_t port,
                               const char *database, uint64_t timeout_us, struct pg_client **out)
    MUST_CHECK;
/* Close without a farewell, as a process that dies. Accepts NULL. */
void pg_close(struct pg_client *c);

/* Run `sql` by the simple protocol and take everything up to ReadyForQuery. An error of the server
 * is a result, see pg_sqlstate(); a status is the connection's end: only pg_close() makes sense. */
status MAY_YIELD pg_query(struct pg_client *c, const char *sql) MUST_CHECK;
/* What each COPY FROM STDIN gets from now on; borrowed. At first it gets no rows. */
void             pg_set_copy_rows(struct pg_client *c, slice rows);
/* As pg_query(), by the extended protocol: Parse, Bind with text values (NULL: null), Execute, Sync. */
status MAY_YIELD pg_execute(struct pg_client *c, const char *sql, const char *const *values,
                            size_t count) MUST_CHECK;
/* A pipeline: one Parse, `runs` times Bind and Execute, one Sync. `values` has `count` for each run. */
status MAY_YIELD pg_execute_many(struct pg_client *c, const char *sql, const char *const *values,
                                 size_t count, size_t runs) MUST_CHECK;
/* As pg_execute(), by a named statement, which the connection prepares once. `sql` is also the name, so it
 * has at most 63 bytes. */
status MAY_YIELD pg_execute_prepared(struct pg_client *c, const char *sql) MUST_CHECK;

/* ---- the newest result; valid until the next query ---- */

/* Of the error that ended it; NULL when there was none. */
const char *pg_sqlstate(const struct pg_client *c);
const char *pg_severity(const struct pg_client *c); /* "ERROR", "FATAL" */
const char *pg_message(const struct pg_client *c);  /* of that error */
/* The last command's tag; "" when none has completed. */
const char *pg_tag(const struct pg_client *c);
char        pg_state(const struct pg_client *c); /* 'I', 'T', 'E' */
/* The payloads of the notifications that came before its end, each with a zero byte behind. */
slice       pg_notifications(const struct pg_client *c);
/* Rows of all statements of the query, one after the other. */
size_t      pg_row_count(const struct pg_client *c);
/* A value as text; NULL: null, or there is no such place. */
const char *pg_value(const struct pg_client *c, size_t row, size_t column);

/* Ask the server, over a connection of its own, to stop what `c` is running. Errors are dropped.
 * `c` may be closed meanwhile. */
void MAY_YIELD pg_cancel(const struct pg_client *c);

#endif
