/* lib/env/job_pace.h: keeps long jobs of the thread pools from using up a small CPU quota.
 *
 * The kernel stops all threads of a process that has used its quota, whatever their priorities. It
 * notices a thread that makes no system calls only at a timer tick. So with a fraction of a core,
 * one compaction can take nearly all of the quota, and the store thread then misses heartbeats. */
#ifndef LINERA_ENV_JOB_PACE_H
#define LINERA_ENV_JOB_PACE_H

#include <stdint.h>

/* A long job calls this at least once a millisecond. If the process may use less than one core, it
 * sleeps so that all such jobs together use at most half of that. Does nothing outside the thread
 * pools, and in a simulation. */
void job_pace(void);

/* For tests. Adds `used_us` of CPU time to the schedule that all jobs share, and returns when the
 * job may continue. */
uint64_t job_pace_charge(_Atomic uint64_t *paid_us, uint64_t now_us, uint64_t used_us,
                         uint64_t allowance_us);

#endif
