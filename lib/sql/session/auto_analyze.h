/* lib/sql/session/auto_analyze.h: statistics that a statement waits for. */
#ifndef LINERA_SQL_SESSION_AUTO_ANALYZE_H
#define LINERA_SQL_SESSION_AUTO_ANALYZE_H

#include "sql/session/session.h"

/* After CREATE INDEX has committed: analyze the table if its statistics lack an inverted index. A
 * failure leaves them as they are. */
void MAY_YIELD auto_analyze_terms(struct sql_server *server, uint32_t table_oid);

#endif
