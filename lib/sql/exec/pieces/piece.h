/* lib/sql/exec/pieces/piece.h: one piece of work: a fragment over the entries of a span. It needs no
 * transaction, catalog or session, and it never writes to a disk. */
#ifndef LINERA_SQL_EXEC_PIECES_PIECE_H
#define LINERA_SQL_EXEC_PIECES_PIECE_H

#include "sql/exec/pieces/pieces.pb-c.h"
#include "sql/exec/pieces/probe.h"
#include "txn/stretches.h"

/* A piece stops reading after this time, and says where the next one begins. */
enum { PIECE_TIME_MAX_US = 4 * 1000 * 1000 };

/* Where the piece gets its rows. */
struct piece_entries {
    /* The keys and values of the span, as txn_cursor_next() gives them. */
    status (*MAY_YIELD next)(void *ctx, slice *key, slice *value);
    /* The same for txn_cursor_next_stretch(). A piece uses only one of the two. */
    status (*MAY_YIELD next_stretch)(void *ctx, bool keeps, struct txn_found *out);
    void          *ctx;
    struct prober *prober; /* for all else */
};

/* Run the request's fragment with its inputs and limits. Of `host` only these are used: the
 * environment, the account, the time zones, a time zone that is set, and the check of interrupts.
 *
 * *out gets its rows, counts and `resume`, in `a`. After an error of one row (is_row_error()) it has the
 * rows before that one. */
status MAY_YIELD piece_run(struct sql_context *host, const Pieces__Request *q,
                           struct piece_entries entries, struct arena *a, Pieces__Answer *out)
    MUST_CHECK;

#endif
