/* lib/sql/ddl/events/event_trigger.h: DDL for event triggers. Internal to lib/sql/ddl. */
#ifndef LINERA_SQL_DDL_EVENTS_EVENT_TRIGGER_H
#define LINERA_SQL_DDL_EVENTS_EVENT_TRIGGER_H

#include "sql/ddl/internal.h"

status ddl_create_event_trigger(const struct ddl *d, const PgQuery__CreateEventTrigStmt *s)
    MUST_CHECK;
status ddl_alter_event_trigger(const struct ddl *d, const PgQuery__AlterEventTrigStmt *s)
    MUST_CHECK;

/* Record that the statement drops an item because it names it, or by CASCADE. Accepts NULL. */
void ddl_events_note_drop(struct ddl_events *e, const struct drop_item *item, bool is_named);

#endif
