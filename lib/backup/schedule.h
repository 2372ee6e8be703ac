/* lib/backup/schedule.h: backups at fixed times with their retention, and proofs of backups
 * (docs/design/20-backups.md). Callers check rights. Results are in `a`. */
#ifndef LINERA_BACKUP_SCHEDULE_H
#define LINERA_BACKUP_SCHEDULE_H

#include "backup/backup.h"
#include "backup/schedule.pb-c.h"

typedef Linera__Backup__SchedulePlan schedule_plan;
typedef Linera__Backup__Schedule     schedule_record;

/* The keys of all schedules, for a backup's extras. */
#define SCHEDULES_START SLICE_LIT("\x04\x56")
#define SCHEDULES_END   SLICE_LIT("\x04\x57")

/* Store the schedule and start its first backup, or do neither. DUPLICATE_OBJECT: a schedule has that
 * name, or that URL and scope. INVALID_PARAMETER_VALUE, and the errors of backup_start(). */
status MAY_YIELD schedule_create(struct backups *b, const schedule_plan *plan, struct arena *a,
                                 schedule_record **out) MUST_CHECK;
/* In order of name. */
status MAY_YIELD schedule_list(struct backups *b, struct arena *a, schedule_record ***out,
                               size_t *count) MUST_CHECK;

enum schedule_order { SCHEDULE_PAUSE, SCHEDULE_RESUME, SCHEDULE_REMOVE };
/* A backup that is under way continues. UNDEFINED_OBJECT. */
status MAY_YIELD schedule_order(struct backups *b, const char *name, enum schedule_order order,
                                struct arena *a, schedule_record **out) MUST_CHECK;

/* Store a schedule from a backup's extras, paused. One that has its name already stays as it is.
 * CORRUPT: `value` is no schedule. */
status MAY_YIELD schedule_restore(struct txn *t, struct arena *a, slice value) MUST_CHECK;

struct retention schedule_retention(const schedule_plan *plan);
bool             retention_is_empty(const struct retention *keep);

/* ---- proofs: moments of this cluster's backups that were restored on trial ---- */

status MAY_YIELD proof_record(struct backups *b, const char *url, hlc_ts ts) MUST_CHECK;
/* The newest one of the URL; with NULL, of all. 0: there is none. */
status MAY_YIELD proof_find(struct backups *b, const char *url, hlc_ts *out) MUST_CHECK;

#endif
