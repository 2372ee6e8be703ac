/* lib/sql/exec/parallel/hand.h: the operators of a pipeline on one thread; for this folder only. They
 * are made once, and run one portion after the other. */
#ifndef LINERA_SQL_EXEC_PARALLEL_HAND_H
#define LINERA_SQL_EXEC_PARALLEL_HAND_H

#include "sql/exec/parallel/job.h"

struct run_maker;

struct hand {
    /* The caller sets `env`, `txn`, `account`, `time_zones` and `check_interrupts`, and perhaps `temp`. */
    struct sql_context context;
    /* Take this morsel for the running portion, whose top reduces. If not, the portion ends. */
    status (*MAY_YIELD take_next)(struct hand *h, uint32_t morsel, bool *is_taken);

    struct parallel_job *job;
    struct execution    *x;
    struct op           *last;    /* step */
    struct portion      *portion; /* that runs; borrowed */
    size_t               used_at_start;
    bool                 has_read_all;
    struct run_maker    *runs; /* of PIPELINE_RUNS; else NULL */
    /* Of PIPELINE_ENTRIES. */
    struct table        *table;
    struct table_row     row;
    struct batch         entries;
};

/* Close it also after an error. `zone` may be NULL. */
status hand_open(struct hand *h, struct parallel_job *j, const struct time_zone *zone) MUST_CHECK;
void   hand_close(struct hand *h);

/* Begin a portion, whose first morsel is taken. */
status MAY_YIELD hand_begin(struct hand *h, struct portion *p) MUST_CHECK;
/* Its next rows, as op_next_vectors() gives them. */
status MAY_YIELD hand_next(struct hand *h, struct vector_batch **out) MUST_CHECK;
/* Put the counts into the portion. */
void             hand_finish(struct hand *h);

/* All three, and the rows go into the portion. So does an error. LIMIT_EXCEEDED: the rows are too many
 * to keep. */
void MAY_YIELD hand_fill(struct hand *h, struct portion *p);

#endif
