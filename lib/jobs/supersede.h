/* lib/jobs/supersede.h: a job that replaces earlier ones.
 *
 * A client that loses its node repeats its request elsewhere, while the first job waits to be adopted.
 * That job must not take effect after the second has been acknowledged. */
#ifndef LINERA_JOBS_SUPERSEDE_H
#define LINERA_JOBS_SUPERSEDE_H

#include "jobs/job.h"

/* Whether the earlier job works on the same object. Its checkpoint is empty if it was moved. */
typedef bool job_overlap_fn(const void *arg, const job_record *earlier);

/* Fail each open job of the kind of `later` that is older and overlaps, with WRONG_STATE. Uses
 * transactions of its own, and waits for the steps under way, in which such a job may still succeed. */
status MAY_YIELD job_supersede(struct env *env, struct txn_system *s, const job_record *later,
                               job_overlap_fn *overlaps, const void *arg) MUST_CHECK;

#endif
