/* lib/jobs/job.h: durable work that outlives its node: the records, and what operators do with them.
 *
 *     running <-> paused            running -> succeeded
 *     running, paused -> reverting -> failed, cancelled
 *
 * A job is a row under /system. It advances in steps (runner.h). */
#ifndef LINERA_JOBS_JOB_H
#define LINERA_JOBS_JOB_H

#include "jobs/job.pb-c.h"
#include "txn/txn.h"

typedef Linera__Jobs__Job job_record;

/* The numbers are stored. */
enum job_state { JOB_RUNNING, JOB_PAUSED, JOB_REVERTING, JOB_SUCCEEDED, JOB_FAILED, JOB_CANCELLED };

/* A job's record goes when the job that is so many younger ends. */
enum { JOBS_KEPT = 1000 };

/* "running" ... */
const char        *job_state_name(const job_record *j);
static inline bool job_has_ended(const job_record *j)
{
    return j->state >= JOB_SUCCEEDED;
}
/* Why the job is or was reverted; OK if it is not. */
status job_error(const job_record *j) MUST_CHECK;

/* A running job with a new id, in `a`, for this node. It exists once job_write() has committed. */
status MAY_YIELD job_new(struct env *env, struct txn_system *s, struct arena *a, const char *kind,
                         slice description, job_record **out) MUST_CHECK;
/* Lock the record of a job that has not ended, and read it. NO_DATA: there is none, or the lock was
 * skipped. */
status MAY_YIELD job_lock(struct txn *t, uint64_t id, enum lock_wait wait, struct arena *a,
                          job_record **out) MUST_CHECK;
status MAY_YIELD job_write(struct env *env, struct txn *t, struct arena *a, job_record *j)
    MUST_CHECK;
/* From the next job_write() of `t` on, store the checkpoint under `key`, which is borrowed; empty: in
 * the record again. For a checkpoint with values that must not leave the nodes of their table. Only
 * job_lock() reads it then. */
status MAY_YIELD job_move_checkpoint(struct txn *t, job_record *j, slice key) MUST_CHECK;
/* Keep the outcome of a job of another cluster, under a new id. The pair is from its /system
 * keys. NO_DATA: the key is not that of an ended job. CORRUPT. */
status MAY_YIELD job_restore(struct txn_system *s, struct txn *t, struct arena *a, slice key,
                             slice value) MUST_CHECK;
/* Have the job undo its work; `reason` is borrowed. Does nothing to a job that is reverting. */
void             job_revert(job_record *j, status reason, struct arena *a);
/* The last step has run: a running job has succeeded, a reverting one has failed or is cancelled. */
void             job_end(job_record *j);

/* ---- each in a transaction of its own; results are in `a` ---- */

/* UNDEFINED_OBJECT: there is no such job. */
status MAY_YIELD job_get(struct txn_system *s, uint64_t id, struct arena *a, job_record **out)
    MUST_CHECK;
/* The jobs that have not ended, then with `all` those that have; each in order of id. */
status MAY_YIELD job_list(struct txn_system *s, bool all, struct arena *a, job_record ***out,
                          size_t *count) MUST_CHECK;

enum job_order { JOB_PAUSE, JOB_RESUME, JOB_CANCEL };
/* Waits for the step under way. An order that has been carried out already is no error.
 * UNDEFINED_OBJECT. WRONG_STATE: it is too late for the order. */
status MAY_YIELD job_order(struct env *env, struct txn_system *s, uint64_t id, enum job_order order,
                           struct arena *a, job_record **out) MUST_CHECK;
/* As job_order() with JOB_CANCEL, but a job that has ended is no error. So WRONG_STATE means that the
 * node has refused, as after its clock was set back. */
status MAY_YIELD job_cancel_unless_ended(struct env *env, struct txn_system *s, uint64_t id)
    MUST_CHECK;

#endif
