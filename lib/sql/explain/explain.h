/* lib/sql/explain/explain.h: prints a plan and its execution statistics for EXPLAIN, in
 * PostgreSQL's formats. */
#ifndef LINERA_SQL_EXPLAIN_EXPLAIN_H
#define LINERA_SQL_EXPLAIN_EXPLAIN_H

#include "base/buf.h"
#include "sql/plan/plan.h"

enum explain_format { EXPLAIN_TEXT, EXPLAIN_JSON, EXPLAIN_YAML, EXPLAIN_XML };

struct explain_setting {
    const char *name, *value;
};

/* The lines of EXPLAIN, in PostgreSQL's layout, appended to `out` one by one, each ended by a
 * newline; in the other formats one document. After an execution with `instrument`, times and row
 * counts appear as EXPLAIN ANALYZE shows them. */
struct explain_options {
    bool                          analyze, verbose, costs, buffers, wal, settings, timing, summary;
    bool                          is_generic;   /* the query may have parameters without values */
    bool                          hides_values; /* "?" stands for each literal */
    enum explain_format           format;
    /* For a caller that keeps only this many bytes of text: later lines are incomplete, and the
     * call does not yield. 0: the whole plan. */
    size_t                        size_max;
    /* Without an execution: the parameter values for which partitions and children are chosen,
     * which locks them. NULL: they are not shown. */
    const struct plan_values     *values;
    const struct explain_setting *changed; /* for `settings` */
    size_t                        changed_count;
    uint64_t                      planning_us, execution_us; /* for `summary` */
    bool                          has_regions; /* the summary of ANALYZE shows the next field */
    uint64_t    cross_region_waits; /* cross-region round trips in planning and execution */
    const char *result_cache;       /* the outcome of its lookup; NULL: it is off */
    /* Of the whole statement, its earlier attempts included. */
    uint64_t    messages, lock_waits, lock_wait_us, replays;
};
struct execution;
status plan_explain(struct sql_context *c, const struct plan *p, const struct execution *x,
                    const struct explain_options *options, struct buf *out) MUST_CHECK;

#endif
