/* lib/sql/exec/parallel/instance.h: a *pipeline instance*: one thread's own operators for a shared
 * pipeline (pipeline.h); for this folder only. The operators are created once, and rewound for each
 * morsel. */
#ifndef LINERA_SQL_EXEC_PARALLEL_INSTANCE_H
#define LINERA_SQL_EXEC_PARALLEL_INSTANCE_H

#include "sql/exec/parallel/job.h"

struct run_maker;

struct pipeline_instance {
    /* The caller sets `env`, `txn`, `account`, `time_zones`, `worker_pool` and
     * `check_interrupts`, and perhaps `temp`. */
    struct sql_context context;
    /* Try to claim this morsel for the current partial result. Called only if the pipeline's top
     * reduces rows. If the morsel is not claimed, the partial result ends. */
    status (*MAY_YIELD take_next)(struct pipeline_instance *h, uint32_t morsel, bool *is_taken);

    struct parallel_job   *job;
    struct execution      *x;
    struct op             *last;    /* the last step */
    struct partial_result *partial; /* being computed; borrowed */
    size_t                 used_at_start;
    bool                   has_read_all;
    struct run_maker      *runs; /* of PIPELINE_RUNS; else NULL */
    /* Of PIPELINE_ENTRIES. */
    struct table          *table;
    struct table_row       row;
    struct batch           entries;
};

/* Close it even after an error. `zone` may be NULL. */
status instance_open(struct pipeline_instance *h, struct parallel_job *j,
                     const struct time_zone *zone) MUST_CHECK;
void   instance_close(struct pipeline_instance *h);

/* Begin a partial result. The caller has claimed its first morsel. */
status MAY_YIELD instance_begin(struct pipeline_instance *h, struct partial_result *p) MUST_CHECK;
/* Return its next rows, as op_next_vectors() does. */
status MAY_YIELD instance_next(struct pipeline_instance *h, struct vector_batch **out) MUST_CHECK;
/* Move the operators' statistics into the partial result. */
void             instance_finish(struct pipeline_instance *h);

/* Do all three steps, and store the rows or the error in `p`. LIMIT_EXCEEDED: there are too many
 * rows to buffer. */
void MAY_YIELD instance_fill(struct pipeline_instance *h, struct partial_result *p);

#endif
