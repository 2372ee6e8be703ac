/* lib/jobs/runner.h: runs the jobs of one node, and adopts those that stand still.
 *
 * A step is one transaction: it locks the job's record, does a bounded piece of work, and writes the
 * next checkpoint. So each piece is done exactly once, even when two nodes believe that the job is
 * theirs. The node in the record only keeps them from trying. */
#ifndef LINERA_JOBS_RUNNER_H
#define LINERA_JOBS_RUNNER_H

#include "jobs/job.h"

struct job_runner;

struct job_step {
    struct job_runner *runner;
    uint64_t           id;
    uint32_t           database_oid; /* of the job */
    job_record        *job;          /* after job_step_begin(), in its arena */
    unsigned           attempts;     /* calls of job_step_begin() */
    bool               is_quiet;     /* this node has had next to no other transactions lately */
    uint64_t           pause_us;     /* the step may ask for a pause before the next one */
    bool               gives_way;    /* ... or for one as long as it has taken, commit included */
};

struct job_kind {
    const char *name;
    /* Run one step: begin a transaction, job_step_begin(), work, job_step_end(), commit. A step that
     * fails for a conflict or a missing peer is run again. Any other error reverts the job; the
     * steps of a reverting job are tried until they succeed. */
    status MAY_YIELD (*step)(void *ctx, struct job_step *s);
    void *ctx;
};

/* NO_DATA, which the step returns: the job is paused, has ended, or belongs to another node. */
status MAY_YIELD job_step_begin(struct job_step *s, struct txn *t, struct arena *a) MUST_CHECK;
status MAY_YIELD job_step_end(struct job_step *s, struct txn *t, struct arena *a) MUST_CHECK;

/* Whether a step that fails so is run again. `st` is borrowed. */
bool job_error_may_pass(status st);

/* `txns` is borrowed, and `kinds` are copied. On success *out belongs to the caller. */
status job_runner_start(struct env *env, struct txn_system *txns, const struct job_kind *kinds,
                        size_t kind_count, struct job_runner **out) MUST_CHECK;
/* The jobs stay, for another node or the next start. Nobody may be waiting. Accepts NULL. */
void MAY_YIELD job_runner_stop(struct job_runner *r);

/* For layers that start later and stop earlier. Removing a kind stops its jobs on this node. */
void           job_runner_add_kind(struct job_runner *r, const struct job_kind *kind);
void MAY_YIELD job_runner_remove_kind(struct job_runner *r, const char *name);

/* Begin a job that has just committed, if it is this node's. Otherwise that takes up to a second. */
void             job_runner_run(struct job_runner *r, const job_record *j);
/* Run the job if it is this node's, and wait until it has succeeded or is undone. *outcome is then
 * job_error(). An error of the call itself, such as CANCELLED, leaves the job running. */
status MAY_YIELD job_runner_wait(struct job_runner *r, uint64_t id, status *outcome) MUST_CHECK;
/* Cancel the job, without waiting for a step of this node. OK also when it is too late. */
status MAY_YIELD job_runner_cancel(struct job_runner *r, uint64_t id) MUST_CHECK;

#endif
