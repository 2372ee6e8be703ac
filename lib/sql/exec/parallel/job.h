/* lib/sql/exec/parallel/job.h: what the threads that run one pipeline share; for this folder only.
 *
 * The keys of the scan are cut into *morsels*. A thread takes consecutive ones, and their result is a
 * *portion*. The statement's thread is the *owner*, the others are *helpers*.
 *
 * The atomics are hints, and order nothing. No answer rests on them: the owner decides alone which
 * portion counts for a morsel. All else is immutable once a helper was invited. */
#ifndef LINERA_SQL_EXEC_PARALLEL_JOB_H
#define LINERA_SQL_EXEC_PARALLEL_JOB_H

#include <stdatomic.h>

#include "sql/eval/vector/vector.h"
#include "sql/exec/parallel/crew.h"
#include "sql/exec/parallel/pipeline.h"

#define NO_MORSEL UINT32_MAX

struct parallel_job {
    struct arena       *arena; /* of all this, on the owner's heap; no account pays */
    struct pipeline     pipeline;
    struct kv_span     *morsels; /* in the order of the scan */
    uint32_t            morsel_count;
    struct sql_settings settings;  /* without the time zone, which belongs to one thread */
    const char         *time_zone; /* NULL: none is set */
    uint64_t            time_zone_fingerprint;
    int64_t             txn_start_us, statement_start_us;
    size_t              portion_size_max; /* a thread that holds more takes no further morsel */
    bool                is_instrumented;
    struct env         *owner;

    _Atomic bool    *is_taken;   /* by morsel */
    _Atomic uint32_t window_end; /* helpers take morsels below it */
    _Atomic hlc_ts   ts;         /* at which the statement reads; 0: helpers are to stop */
    _Atomic size_t   held;       /* bytes, by helpers and by portions that are not used up */

    /* The owner's. */
    struct list     delivered; /* portions that it has not looked at */
    struct env_cond changed;
    uint64_t        invited;         /* workers whose errand has not returned, as bits */
    uint64_t        invite_after_us; /* a helper was busy or has failed */
    bool            has_ended;
};

/* What a node of the pipeline has done. */
struct node_counts {
    uint64_t loops, rows, raw_rows, filtered, joined_away, first_us, total_us;
};

struct kept_batch {
    struct kept_batch  *next;
    struct vector_batch rows;
};

struct portion {
    struct letter        letter;
    struct list          link;
    struct parallel_job *job;
    struct arena        *arena; /* of all this, on the heap of its maker; no account pays */
    size_t               size;  /* its part of job.held */
    uint32_t             first, end;
    unsigned             worker;
    struct kept_batch   *batches, **last;
    uint64_t             row_count;
    struct node_counts  *counts;  /* by node id */
    struct shadow_reads  reads;   /* of a helper */
    status               failure; /* behind the last of its rows */
};

/* ---- job.c ---- */

/* The caller fills in what is immutable. */
struct parallel_job *parallel_job_new(struct env *owner);
/* At the owner: helpers stop soon, and the job is freed when the last one is back. Accepts NULL. */
void                 parallel_job_end(struct parallel_job *j);
/* At the owner, after the bit of a helper was cleared. */
void                 parallel_job_note_return(struct parallel_job *j);

/* Take this morsel. False: it is taken, or not below `end`. */
bool     parallel_job_take(struct parallel_job *j, uint32_t morsel, uint32_t end);
/* Take one of [from, end), where it suits the pipeline; or give NO_MORSEL. */
uint32_t parallel_job_take_any(struct parallel_job *j, uint32_t from, uint32_t end);

struct portion *portion_new(struct parallel_job *j, struct env *env, uint32_t first);
/* Append a copy of the live rows. Lazy columns are loaded. */
status          portion_add(struct portion *p, struct vector_batch *b) MUST_CHECK;
/* Count it in job.held. Nothing is added afterwards. */
void            portion_seal(struct portion *p);
/* From a helper, which must not touch it again. */
void            portion_deliver(struct portion *p);
void            portion_free(struct portion *p); /* Accepts NULL. */

/* ---- helper.c ---- */

/* At the owner: have that worker take morsels for as long as it finds some, and is not busy. */
void helper_invite(struct parallel_job *j, struct crew_member *owner, unsigned worker,
                   const struct shadow_time *time);

#endif
