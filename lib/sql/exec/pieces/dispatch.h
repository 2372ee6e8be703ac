/* lib/sql/exec/pieces/dispatch.h: cuts the spans of a scan into pieces, has them run, and gives their
 * rows in the order of the spans.
 *
 * Invariants:
 * 1. The spans of the pieces, in the order of the list, are exactly the keys whose rows are still to
 *    come. So no row is lost or counted twice, whatever is repeated.
 * 2. An answer is used whole, or not at all.
 * 3. Only the statement's fiber uses the transaction.
 * 4. The client sees no error of another node. The piece runs again here, and fails here if it must. */
#ifndef LINERA_SQL_EXEC_PIECES_DISPATCH_H
#define LINERA_SQL_EXEC_PIECES_DISPATCH_H

#include "kv/write_set.h"
#include "sql/exec/pieces/deal.h"
#include "sql/exec/pieces/piece.h"
#include "sql/exec/pieces/report.h"

struct dispatch;

/* The scan of one table, or of one partition. */
struct scan_work {
    slice                   fragment;
    const struct plan_node *partition; /* NULL: it is the first step itself */
    struct counted          counted;
};

struct span_work {
    struct kv_span          span;
    const struct scan_work *scan;
};

/* Pointers are borrowed until dispatch_close(). */
struct dispatch_options {
    const struct fragment_source *source; /* its operators get the counts of the pieces */
    Pieces__Request              *work;   /* the inputs and the limit of memory */
    struct deal *const           *deals;  /* by input; NULL where there is none */
    const struct span_work       *spans;
    size_t                        span_count;
    bool                          begins_tiny; /* the first pieces read only a few rows */
    struct piece_report          *report;
};

/* Nothing is sent before the first row is asked for. On success *out is in `a`, and must be closed. */
status MAY_YIELD dispatch_open(struct arena *a, const struct dispatch_options *options,
                               struct dispatch **out) MUST_CHECK;
/* Gives up what is under way, without a yield. Accepts NULL. */
void             dispatch_close(struct dispatch *d);

struct row_giver *dispatch_giver(struct dispatch *d);

#endif
