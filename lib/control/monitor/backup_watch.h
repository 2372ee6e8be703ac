/* lib/control/monitor/backup_watch.h: the state of a cluster's backups, for the doctor and "backup
 * status". */
#ifndef LINERA_CONTROL_MONITOR_BACKUP_WATCH_H
#define LINERA_CONTROL_MONITOR_BACKUP_WATCH_H

#include "backup/schedule.h"
#include "control/plane.h"

enum archive_state {
    ARCHIVE_NONE,
    ARCHIVE_STARTING, /* its first backup is not complete */
    ARCHIVE_CURRENT,
    ARCHIVE_LAGGING,
    ARCHIVE_STALLED,
    ARCHIVE_PAUSED
};

/* NULL for ARCHIVE_NONE. */
const char *archive_state_name(enum archive_state state);

struct location_state {
    struct backup_location location;
    enum archive_state     archive;
    uint64_t               lag_us;       /* of an archive that has written something */
    const char            *vanished;     /* what backup_watch_probe() has missed; NULL: nothing */
    bool                   is_unchecked; /* that probe failed, or ran out of time */
};

/* In `a`. */
status MAY_YIELD backup_watch_locations(const struct control_plane *p, struct arena *a,
                                        struct location_state **out, size_t *count) MUST_CHECK;

/* Check that the last backup of each location is still there, with its ancestors and their files.
 * Reads no data. Each location has one second to respond. */
void MAY_YIELD        backup_watch_probe(const struct control_plane *p, struct arena *a,
                                         struct location_state *locations, size_t count);
/* The same for one backup, from this node. Returns what is missing, in `a`, or NULL. */
const char *MAY_YIELD backup_watch_probe_here(const struct control_plane *p, struct arena *a,
                                              const char *url, uint64_t id, bool *is_unchecked);

struct backup_survey {
    struct location_state *locations;
    schedule_record      **schedules;
    size_t                 location_count, schedule_count;
};

/* In `a`. False: the ranges did not respond within a second, and *out is empty. */
bool MAY_YIELD backup_watch_survey(const struct control_plane *p, struct arena *a,
                                   struct backup_survey *out);

/* A warning in `a` if the cluster stores much data on disk but has no recent backup; else NULL. */
const char *MAY_YIELD backup_watch_lack(const struct control_plane *p, struct arena *a,
                                        const struct backup_survey *s);

#endif
