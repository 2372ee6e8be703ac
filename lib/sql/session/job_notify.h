/* lib/sql/session/job_notify.h: NOTIFY in the triggers that a subscription fires. */
#ifndef LINERA_SQL_SESSION_JOB_NOTIFY_H
#define LINERA_SQL_SESSION_JOB_NOTIFY_H

#include "sql/context.h"

struct sql_server;

/* For a context of background_run() on the server's thread. `a` is the arena of the attempt. */
void job_allow_notify(struct sql_context *c, struct arena *a, struct sql_server *server);
/* The last step of that attempt. */
status MAY_YIELD job_prepare_notifications(struct sql_context *c) MUST_CHECK;

#endif
