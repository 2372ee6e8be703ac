/* lib/jobs/job_keys.h: where jobs are stored. Private to lib/jobs. */
#ifndef LINERA_JOBS_JOB_KEYS_H
#define LINERA_JOBS_JOB_KEYS_H

/* Subspaces of /system. Formats: docs/reference/formats.md. */
enum {
    SYSTEM_JOB_IDS = 0x20,   /* counter */
    SYSTEM_JOB = 0x21,       /* <id>: a job that has not ended */
    SYSTEM_ENDED_JOB = 0x22, /* <id> */
};

#endif
