/* lib/sql/session/parallel.h: what servers and sessions do for queries that share their work with other
 * workers and nodes. */
#ifndef LINERA_SQL_SESSION_PARALLEL_H
#define LINERA_SQL_SESSION_PARALLEL_H

#include "sql/session/session_internal.h"

/* Set the server's `background.crew`: at the home, and then on each of its workers. */
void server_start_crew(struct sql_server *home, unsigned worker_count);
void server_join_crew(struct sql_server *worker);

/* For a session whose context is set up. */
void parallel_settings_init(struct sql_session *s);
/* `value` is about to become that of `id`, which may be any setting. */
void parallel_settings_apply(struct sql_session *s, enum setting_id id, const char *value);

#endif
