/* lib/sql/session/monitor/activity_history.h: the histories of statements
 * (statement/statement_history.h) in the answers of sessions.proto. */
#ifndef LINERA_SQL_SESSION_MONITOR_ACTIVITY_HISTORY_H
#define LINERA_SQL_SESSION_MONITOR_ACTIVITY_HISTORY_H

#include "base/arena.h"
#include "sql/session/server/sessions.pb-c.h"
#include "sql/statement/statement_history.h"

/* Copies the strings into `a`. */
Sessions__History *activity_history_encode(struct arena *a, const struct statement_past *p);

/* The sum of what several workers report on one statement. It borrows their strings. */
struct statement_past activity_history_sum(struct arena *a, const Sessions__History *const *parts,
                                           size_t count);

#endif
