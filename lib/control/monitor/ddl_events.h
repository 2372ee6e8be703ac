/* lib/control/monitor/ddl_events.h: merges the DDL journal (sql/catalog/history/journal.h) into a
 * node's events. A node reads the journal only when its events are requested, so DDL costs the
 * other nodes nothing. */
#ifndef LINERA_CONTROL_MONITOR_DDL_EVENTS_H
#define LINERA_CONTROL_MONITOR_DDL_EVENTS_H

#include "control/plane.h"

/* Add the newest records that the events lack. Operators need events most when there is no quorum,
 * so it times out quickly, without an error. A later call catches up. */
status MAY_YIELD ddl_events_fetch(struct control_plane *p) MUST_CHECK;

struct ddl_record {
    uint64_t    position, wall_us;
    const char *text, *database; /* "": the change is of no database */
};

/* The newest records since that time, newest first; as many as can be read quickly. */
struct ddl_record *MAY_YIELD ddl_list(const struct control_plane *p, struct arena *a,
                                      uint64_t since_us, size_t *count);

#endif
