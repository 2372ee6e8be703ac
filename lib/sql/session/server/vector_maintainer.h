/* lib/sql/session/server/vector_maintainer.h: the fiber that splits and merges the leaves of vector
 * indexes (table/vector/maintenance.h). Each thread has one, for the hints of its own sessions. */
#ifndef LINERA_SQL_SESSION_SERVER_VECTOR_MAINTAINER_H
#define LINERA_SQL_SESSION_SERVER_VECTOR_MAINTAINER_H

#include "env/env.h"

/* `background` is a struct background with leaf hints. Runs until it is cancelled. */
void MAY_YIELD vector_maintainer_main(struct env *env, void *background);

struct sql_server;

/* For the simulator: the planted bugs of table/vector/hints.h, on the server's thread. */
void sql_server_plant_vector_bugs(struct sql_server *s, uint32_t bugs);

#endif
