/* lib/jobs/job.h: jobs: durable, resumable background work that outlives its node, like
 * CockroachDB's jobs. This header has their records and the operator's commands.
 *
 *     running <-> paused        running -> succeeded
 *     running, paused -> reverting -> failed, cancelled
 *
 * A job is a row under /system. It advances in steps (runner.h). */
#ifndef LINERA_JOBS_JOB_H
#define LINERA_JOBS_JOB_H

#include "jobs/job.pb-c.h"
#include "txn/txn.h"

typedef Linera__Jobs__Job job_record;

/* These values are stored. */
enum job_state { JOB_RUNNING, JOB_PAUSED, JOB_REVERTING, JOB_SUCCEEDED, JOB_FAILED, JOB_CANCELLED };

/* A job's record is removed when the job whose id is this much higher ends. */
enum { JOBS_KEPT = 1000 };

/* "running" ... */
const char        *job_state_name(const job_record *j);
static inline bool job_has_ended(const job_record *j)
{
    return j->state >= JOB_SUCCEEDED;
}
/* Why the job is or was reverted; OK if it is not. */
status job_error(const job_record *j) MUST_CHECK;

/* A running job with a new id, assigned to this node, in `a`. It exists once job_write() has
 * committed. */
status MAY_YIELD job_new(struct env *env, struct txn_system *s, struct arena *a, const char *kind,
                         slice description, job_record **out) MUST_CHECK;
/* Lock and read the record of a job that has not ended. NO_DATA: there is no such job, or the lock
 * was skipped. */
status MAY_YIELD job_lock(struct txn *t, uint64_t id, enum lock_wait wait, struct arena *a,
                          job_record **out) MUST_CHECK;
/* The same in a transaction that may have written the record itself. */
status MAY_YIELD job_lock_written(struct txn *t, uint64_t id, struct arena *a, job_record **out)
    MUST_CHECK;
status MAY_YIELD job_write(struct env *env, struct txn *t, struct arena *a, job_record *j)
    MUST_CHECK;
/* From the next job_write() of `t` on, store the checkpoint under `key`, which is borrowed; an
 * empty key moves it back into the record. For checkpoints with values that must stay on the nodes
 * of their table. Only job_lock() reads a moved checkpoint. */
status MAY_YIELD job_move_checkpoint(struct txn *t, job_record *j, slice key) MUST_CHECK;
/* Import an ended job of another cluster under a new id. The pair is from that cluster's /system
 * keys. NO_DATA: the key is not that of an ended job. CORRUPT. */
status MAY_YIELD job_restore(struct txn_system *s, struct txn *t, struct arena *a, slice key,
                             slice value) MUST_CHECK;
/* Make the job undo its work; `reason` is borrowed. Does nothing if the job is already
 * reverting. */
void             job_revert(job_record *j, status reason, struct arena *a);
/* Revert the job if it began before a loss-of-quorum recovery. A job that stores rows calls this at
 * each step, because its checkpoint and its rows may have lost different commits. */
void             job_revert_after_loss(struct txn_system *s, job_record *j, struct arena *a);
/* Record that the last step has run: a running job has succeeded, and a reverting one has failed or
 * is cancelled. */
void             job_end(job_record *j);

/* ---- each runs in its own transaction; results are in `a` ---- */

/* UNDEFINED_OBJECT: there is no such job. */
status MAY_YIELD job_get(struct txn_system *s, uint64_t id, struct arena *a, job_record **out)
    MUST_CHECK;
/* The open jobs, followed with `all` by the ended ones; each group sorted by id. */
status MAY_YIELD job_list(struct txn_system *s, bool all, struct arena *a, job_record ***out,
                          size_t *count) MUST_CHECK;

enum job_command { JOB_PAUSE, JOB_RESUME, JOB_CANCEL };
/* Waits for the running step. Repeating a command is not an error. UNDEFINED_OBJECT. WRONG_STATE:
 * it is too late for the command. */
status MAY_YIELD job_send_command(struct env *env, struct txn_system *s, uint64_t id,
                                  enum job_command command, struct arena *a, job_record **out)
    MUST_CHECK;
/* As job_send_command() with JOB_CANCEL, but a job that has ended is not an error. So WRONG_STATE
 * means that the node itself refused, for example after its clock was set back. */
status MAY_YIELD job_cancel_unless_ended(struct env *env, struct txn_system *s, uint64_t id)
    MUST_CHECK;

#endif
