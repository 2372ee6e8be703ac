/* lib/sql/ddl/events/notes.h: what statements report for event triggers. Internal to lib/sql/ddl. */
#ifndef LINERA_SQL_DDL_EVENTS_NOTES_H
#define LINERA_SQL_DDL_EVENTS_NOTES_H

#include "sql/ddl/internal.h"

/* Record that the statement drops an item because it names it, or by CASCADE. Accepts NULL. */
void ddl_events_note_drop(struct ddl_events *e, const struct drop_item *item, bool is_named);

/* The bits of pg_event_trigger_table_rewrite_reason(). */
enum rewrite_reason { REWRITE_FOR_PERSISTENCE = 1, REWRITE_FOR_DEFAULT = 2, REWRITE_FOR_TYPE = 4 };
/* Record that the statement changes a table in a way for which PostgreSQL rewrites it. */
void ddl_events_note_rewrite(const struct ddl *d, const struct table_desc *t,
                             enum rewrite_reason reason);

#endif
