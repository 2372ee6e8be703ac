/* lib/sql/ddl/events/firing.h: fires the event triggers of one DDL statement. */
#ifndef LINERA_SQL_DDL_EVENTS_FIRING_H
#define LINERA_SQL_DDL_EVENTS_FIRING_H

#include "sql/ddl/ddl.h"

/* Call before ddl_execute(). It fires ddl_command_start. *out is NULL if no trigger awaits a later
 * event of the statement. Otherwise it is in `a`, and belongs into the statement's hooks. */
status MAY_YIELD ddl_events_begin(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                                  struct ddl_events **out) MUST_CHECK;
/* Call after ddl_execute() has succeeded, to record what it has changed. Accepts NULL. */
status MAY_YIELD ddl_events_collect(struct ddl_events *e) MUST_CHECK;
/* Fire the other events once the statement's work is done. If a job has done it, that is in a later
 * transaction, which may be retried. Accepts NULL. */
status MAY_YIELD ddl_events_end(struct ddl_events *e) MUST_CHECK;

#endif
