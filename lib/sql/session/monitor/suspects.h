/* lib/sql/session/monitor/suspects.h: searches all threads and nodes for the statements behind the
 * evidence of a conflict (txn/authors.h). */
#ifndef LINERA_SQL_SESSION_MONITOR_SUSPECTS_H
#define LINERA_SQL_SESSION_MONITOR_SUSPECTS_H

#include "sql/session/server/sessions.pb-c.h"
#include "txn/authors.h"

struct sql_server;

enum { SUSPECTS_MAX = 16 };

/* out[i], in `a`, is the statement behind item i of the evidence, or NULL if it is unknown. The
 * victim of a deadlock is not looked up. Checks no privilege. */
void MAY_YIELD suspects_find(struct sql_server *server, struct arena *a, slice evidence,
                             const Sessions__Suspect *out[SUSPECTS_MAX]);

/* This server's answer, in `a`. It has `found` set if no other answer is needed. */
Sessions__Answer *suspects_describe(struct arena *a, const struct sql_server *server,
                                    slice evidence);

/* server/peers.c: send the request to all other servers, and wait until an answer has `found`, at
 * most a second. Returns the answers that have arrived, in `a`. */
Sessions__Answer **MAY_YIELD peers_search(struct sql_server *server, struct arena *a,
                                          const Sessions__Request *q, size_t *count);

#endif
