/* lib/sql/exec/parallel/pipeline.h: a deep copy of part of a running plan, which any worker can
 * run.
 *
 * A *pipeline* is a scan and the streaming *steps* above it, which process one left row at a time:
 * joins, subquery scans, and aggregates whose groups never cross a morsel boundary. It may end in a
 * *top* (enum pipeline_top). In place of the scan it may have a UNION ALL of scans, its *branches*.
 *
 * The copy is immutable. It has no pointers into the plan, the catalog or the session, so it may
 * outlive them. Expressions that need no row are replaced by constants. */
#ifndef LINERA_SQL_EXEC_PARALLEL_PIPELINE_H
#define LINERA_SQL_EXEC_PARALLEL_PIPELINE_H

#include "sql/exec/parallel/report.h"
#include "sql/exec/op.h"
#include "txn/local_leaf.h"

enum { PIPELINE_NODES_MAX = 48, PIPELINE_BRANCHES_MAX = 16 };

/* The output columns of PIPELINE_ENTRIES, as in struct table_entry. The first output of its scan is
 * the row's key. */
enum { ENTRY_ROW_KEY, ENTRY_KEY, ENTRY_VALUE, ENTRY_IS_UNIQUE, ENTRY_COLUMNS };

struct join_filter;
struct join_table;

/* The operators of a running statement that form a pipeline. */
struct pipeline_source {
    struct op                 *scan, *last; /* the first step and the last */
    enum pipeline_top          top;
    const struct op           *top_op; /* the aggregate or the sort; else NULL */
    const struct index_layout *index;  /* PIPELINE_ENTRIES: index 1 of the copied table */
};

struct pipeline {
    /* Its root is the top, or else the last step. A top that reduces rows reads from a
     * PLAN_ROW_SOURCE instead of that step. The steps and their inner sides are numbered from 0,
     * which is the last step. */
    struct plan               plan;
    const struct plan_node   *last;
    size_t                    node_count; /* with such an id */
    int                       scan_id;
    int                       branch_ids[PIPELINE_BRANCHES_MAX]; /* of their scans */
    size_t                    branch_count;                      /* 0: it has one scan */
    enum pipeline_top         top;
    size_t                    kept;                       /* PIPELINE_FIRST: N */
    const struct plan_node   *sort;                       /* PIPELINE_RUNS: keys and types */
    const struct join_table  *tables[PIPELINE_NODES_MAX]; /* by the id of a hash join */
    /* By id: the filters that joins above the pipeline have pushed down. Their `op` is not set. */
    const struct join_filter *filters[PIPELINE_NODES_MAX];
    struct local_leaf_writes  writes; /* the transaction's own, in the indexes read */
};

/* Whether the top consumes all input rows of a partial result before it returns any. */
static inline bool pipeline_reduces(const struct pipeline *p)
{
    return p->top == PIPELINE_PARTIALS || p->top == PIPELINE_FIRST;
}

/* Copy the pipeline into `a`, without its hash tables. origins[id] receives the operator that node
 * `id` was copied from. *is_possible is false if some part needs the session. */
status MAY_YIELD pipeline_copy(const struct pipeline_source *source, struct arena *a,
                               struct pipeline *out, struct op **origins, bool *is_possible)
    MUST_CHECK;

#endif
