/* lib/sql/exec/pieces/inputs.h: the right sides of a fragment's hash joins. The gateway reads them. A small
 * one goes with each piece, and a large one is dealt into buckets (deal.h). */
#ifndef LINERA_SQL_EXEC_PIECES_INPUTS_H
#define LINERA_SQL_EXEC_PIECES_INPUTS_H

#include "sql/exec/pieces/deal.h"
#include "sql/exec/pieces/pieces.pb-c.h"

struct inputs_options {
    size_t                        range_count; /* of the left side; as many pieces are expected */
    const struct fragment_source *source;
    const struct bucket_list     *nodes; /* that will run the pieces; none: nothing is dealt */
    bool                          deals_early; /* for tests: all but the tiniest sides are dealt */
    struct piece_report          *report;
};

/* By join, from the scan upwards. Zeroed at first. */
struct inputs {
    Pieces__Rows *rows[FRAGMENT_JOINS_MAX];
    struct deal  *deals[FRAGMENT_JOINS_MAX]; /* NULL where there is none */
};

/* Whether the right side of the hash join is first tried as one that goes with each piece. */
bool input_may_be_sent(const struct plan_node *join, size_t range_count);

/* The rows are in `a`. If *are_read is false, the right sides are rewound and the joins must run at the
 * gateway. Call inputs_end() in any case. */
status MAY_YIELD inputs_read(const struct inputs_options *o, struct arena *a, struct inputs *out,
                             bool *are_read) MUST_CHECK;
/* Does not yield. */
void             inputs_end(struct inputs *in);

#endif
