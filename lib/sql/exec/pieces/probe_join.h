/* lib/sql/exec/pieces/probe_join.h: a join in a piece whose right rows are elsewhere. It gathers left
 * rows, probes for their partners at once, and gives the pairs in the order of the left rows.
 *
 * It reads ahead, so an error may come before the rows that precede the failing one. It is only for
 * rows that are all taken. */
#ifndef LINERA_SQL_EXEC_PIECES_PROBE_JOIN_H
#define LINERA_SQL_EXEC_PIECES_PROBE_JOIN_H

#include "sql/exec/pieces/probe.h"

/* What the scan below a step would have counted, for EXPLAIN. */
struct inner_counts {
    uint64_t loops, read, filtered;
};

/* Pointers are borrowed. */
struct probe_join_options {
    enum join_kind       kind; /* INNER, LEFT, SEMI or ANTI */
    struct prober       *prober;
    struct probe_target  target;
    struct key_recipe    keys;               /* over the left outputs */
    struct expr         *filter, *condition; /* over a pair, in this order; each may be NULL */
    struct inner_counts *counts;
};

/* The giver of a PLAN_GIVEN with a left input. The node's raw columns are the left outputs, then the
 * columns of the partners. In `a`. */
struct row_giver *probe_join_giver(struct arena *a, const struct probe_join_options *options);

#endif
