/* lib/sql/bind/expressions/window.h: window definitions: the parts of OVER other than its
 * expressions, which are in the EXPR_WINDOW.
 *
 * Each call has its own copy of a named window's expressions. The WINDOW clause becomes one hidden
 * target per name, so that it is checked, walked and printed like any expression. The planner drops
 * these targets. */
#ifndef LINERA_SQL_BIND_EXPRESSIONS_WINDOW_H
#define LINERA_SQL_BIND_EXPRESSIONS_WINDOW_H

#include "sql/bind/expr.h"

enum frame_unit { FRAME_RANGE, FRAME_ROWS, FRAME_GROUPS };
enum frame_edge { FRAME_UNBOUNDED, FRAME_PRECEDING, FRAME_CURRENT, FRAME_FOLLOWING };
enum frame_exclusion { EXCLUDE_NOTHING, EXCLUDE_CURRENT_ROW, EXCLUDE_GROUP, EXCLUDE_TIES };
enum { FRAME_START, FRAME_END }; /* positions in `edges`, and in the call's `offsets` */

struct window_def {
    enum frame_unit      unit;
    enum frame_edge      edges[2];
    enum frame_exclusion exclusion;
    bool                 is_definition; /* an entry of the WINDOW clause, not a call */
    /* For printing. */
    const char          *name; /* OVER name, or WINDOW name; NULL: none */
    const char          *base; /* (base ORDER BY ...); NULL: none */
    bool                 inherits_order, has_frame, has_between;
};

/* The window functions that are not aggregates, by OID. */
enum {
    FN_ROW_POSITION, /* only in plans: counts from 0 across partitions, and no row is released */
    FN_ROW_NUMBER = 3100,
    FN_RANK,
    FN_DENSE_RANK,
    FN_PERCENT_RANK,
    FN_CUME_DIST,
    FN_NTILE,
    FN_LAG,
    FN_LAG_BY,
    FN_LAG_OR,
    FN_LEAD,
    FN_LEAD_BY,
    FN_LEAD_OR,
    FN_FIRST_VALUE,
    FN_LAST_VALUE,
    FN_NTH_VALUE,
};

/* Do two EXPR_WINDOW with the same keys have the same frame? */
bool expr_same_frame(const struct expr *a, const struct expr *b);

/* Whether the EXPR_WINDOW is row_number(), rank() or dense_rank(). */
static inline bool window_is_rank(const struct expr *e)
{
    return e->window.fn->oid >= FN_ROW_NUMBER && e->window.fn->oid <= FN_DENSE_RANK;
}

static inline bool expr_defines_window(const struct expr *e)
{
    return e->kind == EXPR_WINDOW && e->window.def->is_definition;
}

#endif
