/* lib/sql/exec/parallel/pipeline.h: a part of a running plan, copied so that any worker can run it.
 *
 * A *pipeline* is a scan, and the steps above it that each give the rows for one left row after the
 * other: joins, subquery scans, and aggregates whose groups no morsel divides. It may have a top.
 *
 * The copy is immutable. It points to nothing of the plan, the catalog or the session, so it may outlive
 * them. What needs no row was computed, and is a constant. */
#ifndef LINERA_SQL_EXEC_PARALLEL_PIPELINE_H
#define LINERA_SQL_EXEC_PARALLEL_PIPELINE_H

#include "sql/exec/parallel/report.h"
#include "sql/exec/op.h"
#include "txn/shadow.h"

enum { PIPELINE_NODES_MAX = 48 };

/* What PIPELINE_ENTRIES gives, as in struct table_entry. Its scan gives the row's key first. */
enum { ENTRY_ROW_KEY, ENTRY_KEY, ENTRY_VALUE, ENTRY_IS_UNIQUE, ENTRY_COLUMNS };

struct join_filter;
struct join_table;

/* Operators of a running statement. */
struct pipeline_source {
    struct op                 *scan, *last; /* the first step and the last */
    enum pipeline_top          top;
    const struct op           *top_op; /* the aggregate or the sort; else NULL */
    const struct index_layout *index;  /* of PIPELINE_ENTRIES: it is the copied table's second */
};

struct pipeline {
    /* Its root is the top, or else the last step. A top that reduces reads a PLAN_GIVEN in place of that
     * step. The ids of the steps and their inner sides count from 0, which is the last step. */
    struct plan               plan;
    const struct plan_node   *last;
    size_t                    node_count; /* with such an id */
    int                       scan_id;
    enum pipeline_top         top;
    size_t                    kept;                       /* PIPELINE_FIRST: how many */
    const struct plan_node   *sort;                       /* PIPELINE_RUNS: keys and types */
    const struct join_table  *tables[PIPELINE_NODES_MAX]; /* by the id of a hash join */
    /* By id: what joins above the pipeline have handed down. Each lacks its `op`. */
    const struct join_filter *filters[PIPELINE_NODES_MAX];
    struct shadow_writes      writes; /* of the transaction, in all that it reads */
};

/* Whether the top takes all rows of a portion before it gives any. */
static inline bool pipeline_reduces(const struct pipeline *p)
{
    return p->top == PIPELINE_PARTIALS || p->top == PIPELINE_FIRST;
}

/* Copy into `a`, without the tables. origins[id] becomes the operator that a node was copied from.
 * *is_possible is false if some part needs the session. */
status MAY_YIELD pipeline_copy(const struct pipeline_source *source, struct arena *a,
                               struct pipeline *out, struct op **origins, bool *is_possible)
    MUST_CHECK;

#endif
