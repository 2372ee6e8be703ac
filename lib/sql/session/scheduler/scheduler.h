/* lib/sql/session/scheduler/scheduler.h: runs the started schedules (catalog/upkeep/records.h) when
 * they are due (docs/design/23-upkeep.md). Every node has a scheduler on its store thread. Only the
 * one at the leaseholder of the schedules' keys works, but any number could do so safely. */
#ifndef LINERA_SQL_SESSION_SCHEDULER_SCHEDULER_H
#define LINERA_SQL_SESSION_SCHEDULER_SCHEDULER_H

#include "env/env.h"

struct sql_session;

/* A fiber that runs until it is cancelled. Its argument is the root server. */
env_fn scheduler_main;

/* For a session of the scheduler, when its transaction has begun, and before one with writes
 * commits. An error prevents the commit. */
void             scheduled_begin(struct sql_session *s);
status MAY_YIELD scheduled_before_commit(struct sql_session *s) MUST_CHECK;

#endif
