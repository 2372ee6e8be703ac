/* lib/sql/write/trigger_batch.h: the inserts of row triggers that wait to run together
 * (docs/design/28-triggers.md). trigger_batch.c decides when; sql/routine records and runs them. */
#ifndef LINERA_SQL_WRITE_TRIGGER_BATCH_H
#define LINERA_SQL_WRITE_TRIGGER_BATCH_H

#include "sql/write/footprint.h"

struct trigger_batch {
    /* Of the writer. */
    struct footprint own;    /* of a statement that still writes its rows */
    uint64_t         tag;    /* COPY's line of the row at hand */
    bool             is_off; /* triggers fire alone; a call of any other routine sets it too */

    /* Of sql/routine. */
    struct recorded_inserts *inserts;     /* NULL: none wait */
    struct footprint         footprint;   /* of those */
    size_t                   row_count;   /* of those */
    uint64_t                 steps;       /* times that it has called txn_step() */
    bool                     has_written; /* the writer may reset it */
    status                   failure;     /* of an insert; the writer takes it over in the end */
    uint64_t                 failed_tag;  /* 0: not known */
};

#endif
