/* lib/sql/session/activity.h: a node's sessions and locks as a message, and the sum of such messages. */
#ifndef LINERA_SQL_SESSION_ACTIVITY_H
#define LINERA_SQL_SESSION_ACTIVITY_H

#include "sql/facts.h"
#include "sql/session/sessions.pb-c.h"

struct sql_server;

/* This node's answer, in `a`. Beyond `locks_max` entries, keys without a waiter are omitted. */
Sessions__Answer *activity_describe(struct arena *a, struct sql_server *server,
                                    const Sessions__Query *q, size_t locks_max);
/* PROTOCOL_VIOLATION: that node cannot have given this answer. */
status            activity_check(const Sessions__Answer *m, uint64_t node_id) MUST_CHECK;
/* Combine checked answers. *out lives in `a` and borrows their strings. */
void              activity_merge(struct arena *a, Sessions__Answer *const *answers, size_t count,
                                 struct activity *out);

#endif
