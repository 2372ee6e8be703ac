/* lib/sql/ddl/salvage/recovery_job.h: the job that makes tables agree with their descriptors after
 * a loss-of-quorum recovery (docs/design/09-failures.md). Each loss gets one job.
 * All state belongs to the store thread. */
#ifndef LINERA_SQL_DDL_SALVAGE_RECOVERY_JOB_H
#define LINERA_SQL_DDL_SALVAGE_RECOVERY_JOB_H

#include "cluster/membership.h"
#include "jobs/runner.h"
#include "rpc/rpc.h"
#include "sql/statement/background.h"

#define RECOVERY_JOB_KIND "recovery"

struct recovery_jobs;

/* Let this node create and run such jobs. All arguments are borrowed. On success the caller owns
 * *out. */
status         recovery_jobs_start(const struct background *b, struct job_runner *jobs,
                                   const struct cluster *cluster, struct rpc *rpc,
                                   struct recovery_jobs **out) MUST_CHECK;
void MAY_YIELD recovery_jobs_stop(struct recovery_jobs *r); /* Accepts NULL. */
/* Report that a node was declared lost. Never yields. */
void           recovery_jobs_wake(struct recovery_jobs *r);

#endif
