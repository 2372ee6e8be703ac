/* lib/sql/session/libraries.h: asking another node for the versions of its libraries
 * (table/index_versions.h). */
#ifndef LINERA_SQL_SESSION_LIBRARIES_H
#define LINERA_SQL_SESSION_LIBRARIES_H

#include "base/arena.h"
#include "base/status.h"

struct sql_server;

/* *out is in `a`. Waits a second at most. FEATURE_NOT_SUPPORTED: the node's program cannot tell. */
status MAY_YIELD sql_server_ask_libraries(struct sql_server *server, uint64_t node_id,
                                          struct arena *a, const char **out) MUST_CHECK;

#endif
