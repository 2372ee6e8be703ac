/* lib/migrate/migrate_internal.h: what the verbs of a migration share. */
#ifndef LINERA_MIGRATE_MIGRATE_INTERNAL_H
#define LINERA_MIGRATE_MIGRATE_INTERNAL_H

#include <stdlib.h>

#include "base/buf.h"
#include "migrate/migrate.h"

/* ---- side.c ---- */

/* The name of a step in steps.sql, followed by its arguments. */
#define STEP(...)        ((const char *const[]){__VA_ARGS__, NULL})
#define RUN(s, ...)      side_run((s), STEP(__VA_ARGS__))
#define GENERATE(s, ...) side_generate((s), (s), STEP(__VA_ARGS__))

/* Connect. `database` overrides the one in the URL, unless it is NULL. */
status      side_open(struct migration_side *s, const char *database) MUST_CHECK;
/* Connect m->extra to the server of `s`. */
status      side_open_extra(struct migration_side *s, const char *database) MUST_CHECK;
void        side_close(struct migration_side *s);
/* Read the state. `locks`: first exclude other commands for as long as the connection lasts. */
status      side_load(struct migration_side *s, bool locks) MUST_CHECK;
/* The database that the URL names. */
status      side_database(const struct migration_side *s, const char **out) MUST_CHECK;
/* The parameters of the open connection, including its password, followed by `more`. */
const char *side_conninfo(const struct migration_side *s, const char *more);

/* Set s->result. Outside a transaction block, conflicts and lock timeouts are retried. The deadline
 * or an interrupt closes the connection. */
status side_query(struct migration_side *s, const char *sql) MUST_CHECK;
status side_run(struct migration_side *s, const char *const *step) MUST_CHECK;
/* Run at `to` the statements that are the last result of `from`. */
status side_execute_result(struct migration_side *from, struct migration_side *to) MUST_CHECK;
status side_generate(struct migration_side *from, struct migration_side *to,
                     const char *const *step) MUST_CHECK;
/* The last result, which then lives as long as the arena. */
const PGresult *side_keep_result(struct migration_side *s);
/* A cell of the first row, until the next query; "" if it is null or missing. */
const char     *side_cell(const struct migration_side *s, int column);
const char     *side_copy_cell(const struct migration_side *s, int column);
bool            side_is_true(const struct migration_side *s, int column);

/* Fails after the deadline or an interrupt. */
status migration_sleep(const struct migration *m, int ms) MUST_CHECK;
/* Allow some more time for cleaning up after a failure. */
void   migration_begin_undo(struct migration *m);

/* ---- stream.c ---- */

/* Connect to both sides of a migration that has started, and find the primary. */
status migration_open(struct migration *m, bool locks) MUST_CHECK;
/* Establish the normal state, whatever a killed command has left: the primary accepts writes, and
 * only the stream to the replica exists and runs. */
status migration_settle(struct migration *m) MUST_CHECK;
status migration_resume(struct migration_side *replica) MUST_CHECK;
/* The result has the state, the error and the number of rows. */
status migration_read_stream(struct migration_side *replica) MUST_CHECK;
/* Repeat a step at the replica until it returns true. Fails if the stream has paused. */
status migration_await(struct migration *m, const char *const *step) MUST_CHECK;
/* Wait until the replica has all that the primary has committed so far. */
status migration_drain(struct migration *m) MUST_CHECK;
status migration_await_copy(struct migration *m) MUST_CHECK;
/* Add all tables to the publication, unless one lacks a replica identity. */
status migration_publish(struct migration_side *s) MUST_CHECK;
status migration_compare_schemas(struct migration *m) MUST_CHECK;
/* The schemas are equal, and all tables are copied and streamed. */
status migration_check_complete(struct migration *m) MUST_CHECK;
status migration_describe(struct migration *m) MUST_CHECK;

/* ---- cutover.c ---- */

status migration_copy_sequences(struct migration *m) MUST_CHECK;

#endif
