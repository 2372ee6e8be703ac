/* lib/backup/schedule_internal.h: the interface between the stored schedules and a node's
 * scheduler. */
#ifndef LINERA_BACKUP_SCHEDULE_INTERNAL_H
#define LINERA_BACKUP_SCHEDULE_INTERNAL_H

#include "backup/backup_internal.h"
#include "backup/schedule.h"

#define PROOFS_START SCHEDULES_END
#define PROOFS_END   SLICE_LIT("\x04\x58")

/* ---- schedule.c ---- */

/* Write back a modified copy of a record. NO_DATA: it has been changed or removed since it was
 * read. */
status MAY_YIELD schedule_update(struct backups *b, const schedule_record *s) MUST_CHECK;
/* Start the backup that is due, and record it, in one transaction. NO_DATA as above. */
status MAY_YIELD schedule_start_backup(struct backups *b, const schedule_record *s) MUST_CHECK;

/* The holder of the pin that keeps history from one backup of a schedule to the next. */
const char      *schedule_pin_name(struct arena *a, const char *name);
/* Called both after a removal and after pinning, so that whichever comes last sees the other. */
status MAY_YIELD schedule_unpin_if_removed(struct backups *b, const char *name) MUST_CHECK;

/* ---- schedule_run.c ---- */

/* On success *out belongs to the caller. */
status         scheduler_start(struct backups *b, struct scheduler **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD scheduler_stop(struct scheduler *r);
/* A record has changed: check the schedules now. */
void           scheduler_wake(struct scheduler *r);
/* Publish that restore test in the metric, unless a newer one is known. */
void           scheduler_note_proof(struct scheduler *r, hlc_ts ts);

#endif
