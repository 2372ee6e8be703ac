/* lib/backup/schedule_internal.h: between the records of schedules and the node that runs them. */
#ifndef LINERA_BACKUP_SCHEDULE_INTERNAL_H
#define LINERA_BACKUP_SCHEDULE_INTERNAL_H

#include "backup/backup_internal.h"
#include "backup/schedule.h"

/* ---- schedule.c ---- */

/* Write `s`, which was read earlier and changed. NO_DATA: another has written or removed it since. */
status MAY_YIELD schedule_update(struct backups *b, const schedule_record *s) MUST_CHECK;
/* Start the backup that is due, and note it in the record, in one transaction. NO_DATA as above. */
status MAY_YIELD schedule_start_backup(struct backups *b, const schedule_record *s) MUST_CHECK;

/* The holder of the pin that keeps history from one backup of a schedule to the next. */
const char      *schedule_pin_name(struct arena *a, const char *name);
/* Called after a removal and after pinning: whichever of the two comes last sees the other. */
status MAY_YIELD schedule_unpin_if_removed(struct backups *b, const char *name) MUST_CHECK;

/* ---- schedule_run.c ---- */

/* On success *out belongs to the caller. */
status         scheduler_start(struct backups *b, struct scheduler **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD scheduler_stop(struct scheduler *r);
/* A record has changed: look at them now. */
void           scheduler_wake(struct scheduler *r);
/* Show that proof in the metric, unless a newer one is known. */
void           scheduler_note_proof(struct scheduler *r, hlc_ts ts);

#endif
