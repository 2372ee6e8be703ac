/* lib/control/job_watch.h: the jobs that an operator should look at. */
#ifndef LINERA_CONTROL_JOB_WATCH_H
#define LINERA_CONTROL_JOB_WATCH_H

#include "jobs/job.h"

/* The jobs that are paused or held up, and slow erasures; backup_watch.h has the archives. Unless the
 * same work was started again, also jobs that failed within the last hour, and erasures that were
 * cancelled within the last day. All are in `a`.
 * Jobs live in a range, and the doctor must answer without one: if they cannot be
 * read within a second, the result is NULL. */
job_record **MAY_YIELD job_watch_list(struct env *env, struct txn_system *txns, struct arena *a,
                                      size_t *count);

#endif
