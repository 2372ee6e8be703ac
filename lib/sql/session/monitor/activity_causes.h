/* lib/sql/session/monitor/activity_causes.h: the part of activity.h for the wait history and the
 * error counts. */
#ifndef LINERA_SQL_SESSION_MONITOR_ACTIVITY_CAUSES_H
#define LINERA_SQL_SESSION_MONITOR_ACTIVITY_CAUSES_H

#include "sql/session/monitor/activity.h"

void activity_causes_describe(struct arena *a, struct sql_server *server, const Sessions__Query *q,
                              Sessions__Answer *m);
void activity_causes_merge(struct arena *a, Sessions__Answer *const *answers, size_t count,
                           struct activity *out);

#endif
