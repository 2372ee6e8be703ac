/* lib/sql/exec/op.h: the operator interface and the state of an execution; for sql/exec and
 * sql/explain.
 *
 * An operator is created for a plan node, rewound before its rows are read, and closed once. It is
 * rewound again for each outer row of a nested loop or subquery. Its class produces *raw* rows.
 * op_next() then does what all operators have in common: it applies the node's filter and computes
 * its outputs. */
#ifndef LINERA_SQL_EXEC_OP_H
#define LINERA_SQL_EXEC_OP_H

#include "sql/catalog/counters.h"
#include "sql/eval/eval.h"
#include "sql/eval/row_table.h"
#include "sql/exec/exec.h"
#include "sql/plan/node.h"

struct distributed;
struct join_filter;
struct op;
struct op_vectors;
struct parallel;
struct parallel_report;
struct distributed_report;
struct scan_cache;
struct vector_batch;

struct op_class {
    size_t size; /* of the operator's own struct, which begins with struct op */
    status (*open)(struct op *op);
    /* Called before op.arena is reset for a rewind: release what refers to it. May be NULL. */
    void (*leave_arena)(struct op *op);
    /* Restart from the first row. op.arena has been reset. */
    status (*rewind)(struct op *op);
    /* Return the next raw rows, never an empty batch. NO_DATA: there are no more. */
    status (*next)(struct op *op, const struct batch **out);
    void (*close)(struct op *op); /* NULL: nothing to release */
};

/* What an operator and those below it have read and written. All but WRITES are bytes. */
enum usage_kind {
    USAGE_READ,
    USAGE_WRITTEN,
    USAGE_WRITES,
    USAGE_TEMP_READ,
    USAGE_TEMP_WRITTEN,
    USAGE_KINDS
};

/* What EXPLAIN ANALYZE shows. */
struct op_stats {
    uint64_t loops, rows, filtered;
    uint64_t joined_away; /* raw rows that join filters have removed */
    uint64_t first_us, total_us, started_us;
    uint64_t memory_bytes, disk_bytes; /* peak of sorts and hash tables; temporary files */
    uint64_t buckets;
    uint64_t vector_searches, vector_entries, vector_table_scans; /* scan/nearest_scan.h */
    uint64_t usage[USAGE_KINDS];
    uint64_t batches; /* hashing: the number of spill partitions */
    bool     top;     /* a top-N sort */
    bool     swapped; /* a hash join that built on the left, unlike the plan */
    bool     in_loop;
    bool     in_tasks;                            /* it ran in the tasks of an operator above */
    const struct distributed_report *tasks;       /* distributed/report.h; NULL: not distributed */
    bool                             in_pipeline; /* it ran on the workers of an operator above */
    const struct parallel_report    *workers;     /* parallel/report.h; NULL: it ran serially */
};

/* What must be copied to keep a row. */
struct row_shape {
    size_t              count;
    const struct type **types;
    bool               *is_slice;
};

struct op {
    const struct op_class *class;
    const struct plan_node *node;
    struct execution       *x;
    struct op              *left, *right;
    struct op              *parent; /* whose input or member it is; else NULL */
    struct eval            *filter;
    struct eval           **outputs;   /* NULL: the raw columns */
    struct batch            result;    /* returned to the parent */
    uint16_t               *selection; /* of the filter */
    struct arena           *arena;     /* until rewind */
    struct arena           *rows;      /* until the next batch */
    struct op_stats         stats;
    bool                    has_effects; /* its expressions must run row by row */
    bool                    may_repeat;  /* they have no effects, and may be computed again */
    status                  failure;     /* op_defer_error(): returned until the next rewind */
    struct batch            input;       /* raw rows that are computed one by one */
    size_t                  input_left;  /* live rows of `input` not yet computed */
    uint16_t                input_row;   /* the selection of one row */
    uint64_t                full_passes; /* how often the raw rows were read to their end */
    struct scan_cache      *cache;       /* NULL: none */
    bool                    cache_tried, from_cache;
    bool                    is_loose;     /* a scan for SKIP LOCKED: txn/exempt.h */
    bool                   *takes_value;  /* by output: expr_takes_value(); NULL: none does */
    struct row_shape        gathered;     /* op_gather() */
    struct counted          counted;      /* what a scan reads; zeroes for other operators */
    uint64_t                raw_rows;     /* of all loops, before the filter */
    struct join_filter     *join_filters; /* join_filter.h */
    /* See op_vectors.h. While it is set, it is called instead of op_class.next. It returns either
     * vectors or, in *datums, an ordinary batch; both are NULL on entry. An operator may set and
     * clear it at any time. */
    status (*next_vectors)(struct op *op, const struct vector_batch **vectors,
                           const struct batch **datums);
    struct op_vectors  *vectors; /* NULL until vectors pass through it */
    /* distributed/distribute.h */
    bool                may_distribute; /* not decided yet; that happens at the first row */
    bool                gets_outputs;   /* tasks or workers apply its filter and outputs */
    struct distributed *distributed;    /* supplies its rows in this loop; or NULL */
    struct parallel    *parallel;       /* the same, from other workers: parallel/parallel.h */
};

struct subplan_state;

struct execution {
    struct execution     *around; /* the enclosing execution, while it runs: running.h */
    struct sql_context   *c;
    struct sql_context   *present; /* in a historical query, for policies; else NULL */
    const struct plan    *plan;
    struct arena         *arena;
    struct mem_account    account;
    struct eval_context   eval;
    struct op            *root;
    struct write_session *writes; /* of all operators that write; NULL: none was opened */
    bool                  has_written, has_run_rule_actions;
    struct txn_cursor    *view;                    /* of execution_keep_view(); or NULL */
    struct op_stats     **stats;                   /* by node id; NULL: not instrumented */
    size_t             node_count, stats_capacity; /* with the nodes of members: inherit_scan.c */
    struct inherit_op *inherit_scans;
    struct subplan_state    **subplans;
    struct batch              window; /* the part of a batch that a portal fetches */
    const struct batch       *pending;
    size_t                    pending_at;
    uint16_t                 *window_rows;
    uint64_t                  row_count;
    uint64_t                  temp_read_bytes, temp_written_bytes;
    bool                      instrument, done;
    bool                      is_taken_in_parts;   /* the client may never fetch the last row */
    bool                      has_expected_values; /* sequence values were announced */
    bool                      reads_sequences; /* a subquery would see prefetched sequence values */
    struct row_feed          *feed;            /* NULL: an ordinary run */
    const struct rule_reader *rule_reader;     /* NULL: the rows of SELECT actions are discarded */
};

/* Run the data-modifying WITH queries to completion, then check all writes of the statement. */
status execution_finish_writes(struct execution *x) MUST_CHECK;

/* Get the first batch, and run the statement's rule actions before and after it. */
status execution_with_rule_actions(struct execution *x, status (*first_batch)(struct execution *x))
    MUST_CHECK;

status op_new(struct execution *x, const struct plan_node *n, struct op **out) MUST_CHECK;
/* Call it after the rewind of a scan: the caller expects to consume only this many rows. */
void   scan_expect_limit(struct op *op, uint64_t rows);
/* The context in which the relation is read: x->c or x->present. */
struct sql_context *execution_context_for(const struct execution *x, const struct table_desc *t);
/* In a read-only transaction, returns READ_ONLY_TRANSACTION (25006) with the command's name. Call
 * it before doing anything. */
status              refuse_in_read_only(const struct execution *x, const char *command) MUST_CHECK;
status              op_rewind(struct op *op) MUST_CHECK;
status              op_next(struct op *op, const struct batch **out) MUST_CHECK;
void                op_close(struct op *op);

/* Rows are computed in batches, but LIMIT, EXISTS and FETCH may stop before a row that fails. So an
 * operator first returns the rows before that one, and then the error on every later call. */
/* If `st` is a row error and `rows` is not 0, defer the error to the next call and return OK. */
status           op_defer_error(struct op *op, status st, size_t rows) MUST_CHECK;
/* Exact `bounds` replace their conditions, so they cannot be dropped (eval/early.h). Returns the
 * result `st` of computing them, but NO_DATA instead of a row error if the filter rejects all
 * rows. */
status MAY_YIELD op_guard_error(struct op *op, const struct expr *bounds, status st) MUST_CHECK;
/* Run `compute`, which has no side effects, on *b. If a row fails, *b is truncated to the rows
 * before it, these are computed, and the error is returned. Other errors leave no rows. */
status compute_until_failure(struct batch *b, status (*compute)(void *ctx, const struct batch *b),
                             void         *ctx) MUST_CHECK;
/* Whether an operator that has read its input ahead may defer this error, or never report it. That
 * is not so for a routine that may have done half of its writes. */
bool   error_may_wait(const struct op *input, status st);
/* Whether fetching its next batch may have side effects. If so, its consumer first returns the rows
 * that it already has. */
static inline bool op_streams_effects(const struct op *op)
{
    return op->has_effects || (op->node->raw_has_effects && op->node->kind != PLAN_SORT &&
                               op->node->kind != PLAN_MATERIALIZE);
}
/* Keep the first `count` live rows. */
void batch_cut(struct batch *b, size_t count);

/* Allocate `count` columns of these types for the execution's batch size, in the execution's
 * arena. */
void batch_init(struct execution *x, struct batch *b, const uint32_t *types, size_t count);
/* The types an operator's rows have. */
void row_shape_of(struct execution *x, const struct plan_node *n, struct row_shape *out);
void row_shape_from_types(struct execution *x, const uint32_t *types, size_t count,
                          struct row_shape *out);
/* A copy of row `at` of a batch in `a`. */
struct kept_row row_keep(struct arena *a, const struct row_shape *s, const struct column *columns,
                         size_t at);
struct kept_row row_copy(struct arena *a, const struct row_shape *s, const struct kept_row *from);
void            row_put(const struct kept_row *r, size_t count, struct column *columns, size_t at);
/* Compare by the keys, with each key's order of nulls. Returns -1, 0 or 1. */
int MAY_YIELD   row_compare(struct op *op, const struct plan_key *keys, size_t count,
                            const struct kept_row *x, const struct kept_row *y);
int MAY_YIELD   key_compare(struct op *op, const struct plan_key *k, datum x, bool x_null, datum y,
                            bool y_null);

/* subplan.c */
extern const struct subquery_runner subplan_runner;
/* The query level `q` is rerun for another outer row. Reset the WITH queries and the volatile
 * subqueries in it that depend on that row. */
void                                subplans_renew(struct execution *x, const struct query *q);

/* Only the first `rows` rows will be read; 0: all. */
void   sort_set_top(struct op *op, size_t rows);
size_t sort_top(const struct op *op);
/* Read the input again at the next rewind. */
void   materialize_forget(struct op *op);
/* Whether all its rows are in memory. They stay there until it is closed, or materialize_forget()
 * is called. */
bool   materialize_in_memory(const struct op *op);

/* A recursive CTE begins another iteration: reset those of its subplans [from, end) that read its
 * working table. */
void subplans_next_round(struct execution *x, size_t from, size_t end);
/* The working table of a recursive CTE: the rows of the previous iteration. */
void cte_working_rows(struct execution *x, int subplan, struct kept_row **rows, size_t *count);
/* The same, given its PLAN_RECURSIVE_UNION. */
void recursive_union_working(struct op *op, struct kept_row **rows, size_t *count);
void subplans_close(struct execution *x);

extern const struct op_class op_result, op_scan, op_virtual_scan, op_function_scan, op_values_scan,
    op_cte_scan, op_subquery_scan, op_nested_loop, op_hash_join, op_merge_join, op_aggregate,
    op_sort, op_unique, op_project_set, op_window, op_append, op_set_op, op_recursive_union,
    op_limit, op_lock_rows, op_materialize, op_modify;

#endif
