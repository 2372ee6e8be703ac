/* lib/sql/exec/parallel/gather.h: the owner's side of a job. It invites helpers, runs morsels itself,
 * and gives the rows of all portions in the order of their keys.
 *
 * Invariants:
 * 1. Exactly one portion is used for each morsel, whole or not at all.
 * 2. A helper's portion is used only after the transaction has adopted its reads.
 * 3. The client sees no error of a helper. The morsel runs again here, and fails here if it must.
 * 4. The owner needs no helper in order to finish, and never waits for one in order to end.
 * 5. No statement of the owner's thread fails for memory that helpers or waiting portions hold. */
#ifndef LINERA_SQL_EXEC_PARALLEL_GATHER_H
#define LINERA_SQL_EXEC_PARALLEL_GATHER_H

#include "sql/exec/parallel/job.h"

struct gather;

/* Pointers are borrowed until gather_close(). */
struct gather_options {
    struct execution       *x;
    struct parallel_job    *job;
    struct op *const       *origins; /* by node id; they get the counts */
    struct parallel_report *report;
    unsigned                helpers_max;
    bool                    is_forced; /* it leaves most morsels to helpers, even to busy ones */
};

/* *out is in `a`. Close it also after an error. */
status gather_open(struct arena *a, const struct gather_options *options, struct gather **out)
    MUST_CHECK;
/* Does not yield. Accepts NULL. */
void gather_close(struct gather *g);

/* As op_next_vectors(). */
status MAY_YIELD gather_next(struct gather *g, struct vector_batch **out) MUST_CHECK;

/* Whether the account, and all above it, could pay for a thread that works ahead. */
bool account_has_room_for_job(const struct mem_account *a, size_t portion_size_max);
/* Until `full` uses at most `used_max` bytes: have the gathers of this thread that it pays for drop what
 * was computed ahead, and continue alone. Does not yield. Accepts NULL. */
void gathers_give_back(struct crew_member *m, const struct mem_account *full, size_t used_max);

#endif
