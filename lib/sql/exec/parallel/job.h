/* lib/sql/exec/parallel/job.h: the state shared by the threads that run one pipeline; for this
 * folder only.
 *
 * The scan's keys are split into *morsels*. A thread claims consecutive morsels, and computes one
 * *partial result* from them. The statement's thread is the *owner*, and the others are *helpers*.
 *
 * The atomics are only scheduling hints, and imply no memory ordering. Correctness does not depend
 * on them: the owner alone decides which partial result is used for a morsel. The other shared
 * fields are immutable once a helper has been invited. */
#ifndef LINERA_SQL_EXEC_PARALLEL_JOB_H
#define LINERA_SQL_EXEC_PARALLEL_JOB_H

#include <stdatomic.h>

#include "sql/eval/vector/vector.h"
#include "sql/exec/distributed/report.h"
#include "sql/exec/parallel/worker_pool.h"
#include "sql/exec/parallel/pipeline.h"

#define NO_MORSEL UINT32_MAX

struct parallel_job {
    struct arena       *arena; /* holds the job; on the owner's heap, not charged */
    struct pipeline     pipeline;
    struct kv_span     *morsels;  /* in the order of the scan */
    uint8_t            *branches; /* by morsel */
    uint32_t            morsel_count;
    struct sql_settings settings;  /* without the time zone, which belongs to one thread */
    const char         *time_zone; /* NULL: none is set */
    uint64_t            time_zone_fingerprint;
    int64_t             txn_start_us, statement_start_us;
    size_t              partial_size_max; /* above it, a thread claims no further morsel */
    bool                is_instrumented;
    bool                has_remote_rows; /* that their leaseholders are to scan */
    struct env         *owner;

    _Atomic bool    *is_taken;    /* by morsel */
    _Atomic uint32_t window_end;  /* helpers claim only morsels below it */
    _Atomic hlc_ts   ts;          /* the read timestamp; 0: helpers must stop */
    _Atomic size_t   memory_used; /* bytes used by helpers and unconsumed results */

    /* Only the owner uses the rest. */
    struct list     delivered; /* partial results not examined yet */
    struct env_cond changed;
    uint64_t        invited;         /* bitmask of workers that have not returned */
    uint64_t        invite_after_us; /* backoff after a busy or failed helper */
    bool            has_ended;
};

/* Execution statistics of one node of the pipeline. */
struct node_counts {
    uint64_t loops, rows, raw_rows, filtered, joined_away, first_us, total_us;
};

struct kept_batch {
    struct kept_batch  *next;
    struct vector_batch rows;
};

struct partial_result {
    struct thread_message     message;
    struct list               link;
    struct parallel_job      *job;
    struct arena             *arena; /* holds it; on its producer's heap, not charged */
    size_t                    size;  /* its part of job.memory_used */
    uint32_t                  first, end;
    unsigned                  worker;
    struct kept_batch        *batches, **last;
    uint64_t                  row_count;
    struct node_counts       *counts;  /* by node id */
    struct distributed_report tasks;   /* that have scanned its remote rows */
    struct local_leaf_reads   reads;   /* of a helper */
    status                    failure; /* raised after its last row */
};

/* ---- job.c ---- */

/* The caller fills in the immutable fields. */
struct parallel_job *parallel_job_new(struct env *owner);
/* On the owner: tell the helpers to stop. The job is freed when the last one has returned. Accepts
 * NULL. */
void                 parallel_job_end(struct parallel_job *j);
/* On the owner, after a helper's bit was cleared in `invited`. */
void                 parallel_job_note_return(struct parallel_job *j);

/* Claim this morsel. False: it is already claimed, or not below `end`. */
bool     parallel_job_take(struct parallel_job *j, uint32_t morsel, uint32_t end);
/* Claim the morsel in [from, end) that suits the pipeline best. Returns NO_MORSEL if none is
 * free. */
uint32_t parallel_job_take_any(struct parallel_job *j, uint32_t from, uint32_t end);

struct partial_result *partial_new(struct parallel_job *j, struct env *env, uint32_t first);
/* Append a copy of the live rows. Lazy columns are loaded. */
status                 partial_add(struct partial_result *p, struct vector_batch *b) MUST_CHECK;
/* Add its size to job.memory_used. No rows may be added afterwards. */
void                   partial_finish(struct partial_result *p);
/* Send it to the owner. The helper must not touch it again. */
void                   partial_deliver(struct partial_result *p);
void                   partial_free(struct partial_result *p); /* Accepts NULL. */

/* ---- helper.c ---- */

/* On the owner: ask that worker to run morsels until it finds none, or becomes busy. */
void helper_invite(struct parallel_job *j, struct pool_member *owner, unsigned worker,
                   const struct local_leaf_time *time);

#endif
