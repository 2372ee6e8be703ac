/* lib/sql/exec/op.h: operators at run time; for this folder, and for sql/explain.
 *
 * An operator is made for a node of the plan, rewound before its rows are asked for (again, for
 * each outer row of a nested loop or subquery), and closed once. op_next() does what all have in
 * common: it drops rows by the node's filter and computes its outputs. */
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
struct piece_report;
struct scan_cache;
struct vector_batch;

struct op_class {
    size_t size; /* of the operator's own struct, which begins with struct op */
    status (*open)(struct op *op);
    /* op.arena is about to be reset for a rewind: end what lies in it. NULL: nothing. */
    void (*leave_arena)(struct op *op);
    /* Forget what was read; the next rows are the first again. op.arena has been reset. */
    status (*rewind)(struct op *op);
    /* Raw rows: NO_DATA behind the last, never an empty batch. */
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
    uint64_t joined_away; /* raw rows that the filters of joins have removed */
    uint64_t first_us, total_us, started_us;
    uint64_t memory_bytes, disk_bytes; /* most that sorts and hash tables held; temporary files */
    uint64_t buckets;
    uint64_t usage[USAGE_KINDS];
    uint64_t batches; /* hashing: parts that were worked on one after the other */
    bool     top;     /* a sort that kept the first rows only */
    bool     swapped; /* a hash join that made its table of the left rows, against the plan */
    bool     in_loop;
    bool     in_pieces;                        /* it ran in the pieces of an operator above */
    const struct piece_report    *pieces;      /* pieces/report.h; NULL: it has sent none */
    bool                          in_pipeline; /* it ran on the workers of an operator above */
    const struct parallel_report *workers;     /* parallel/report.h; NULL: it ran on one */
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
    struct batch            result;    /* handed upwards */
    uint16_t               *selection; /* of the filter */
    struct arena           *arena;     /* until rewind */
    struct arena           *rows;      /* until the next batch */
    struct op_stats         stats;
    bool                    has_effects; /* its expressions must run row by row */
    bool                    may_repeat;  /* they have no effects, and may be computed again */
    status                  failure;     /* op_hold(): the answer until the next rewind */
    struct batch            input;       /* raw rows that are computed one by one */
    size_t                  input_left;  /* live rows of `input` that still wait */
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
    /* op_vectors.h. While it is set, it is called in place of op_class.next. It gives either vectors
     * or, in *datums, an ordinary batch; both are NULL at the call. An operator may set and clear it at
     * any time. */
    status (*next_vectors)(struct op *op, const struct vector_batch **vectors,
                           const struct batch **datums);
    struct op_vectors *vectors; /* NULL until vectors pass through it */
    /* pieces/distribute.h */
    bool               may_distribute; /* that is decided at its first row */
    bool gets_outputs; /* the pieces have applied its filter and computed its outputs */
    struct distributed *distributed; /* gives its rows in this loop; NULL: its class does */
    struct parallel    *parallel;    /* the same, from other workers: parallel/parallel.h */
};

struct subplan_state;

struct execution {
    struct execution      *around; /* while it computes: running.h */
    struct sql_context    *c;
    struct sql_context    *present; /* in the past, for what policies read; else NULL */
    const struct plan     *plan;
    struct arena          *arena;
    struct mem_account     account;
    struct eval_context    eval;
    struct op             *root;
    struct write_session  *writes; /* of all operators that write; NULL: none was opened */
    bool                   has_written, has_run_companions;
    struct txn_cursor     *view;                       /* of execution_keep_view(); or NULL */
    struct op_stats      **stats;                      /* by node id; NULL: not instrumented */
    size_t                 node_count, stats_capacity; /* with the nodes of members: family.c */
    struct family_op      *families;
    struct subplan_state **subplans;
    struct batch           window; /* the part of a batch that a portal takes */
    const struct batch    *pending;
    size_t                 pending_at;
    uint16_t              *window_rows;
    uint64_t               row_count;
    uint64_t               temp_read_bytes, temp_written_bytes;
    bool                   instrument, done;
    bool                   is_taken_in_parts;   /* the client may never ask for the last row */
    bool                   has_expected_values; /* of sequences */
    bool                   reads_sequences; /* a subquery would see values that are taken ahead */
    struct row_feed       *feed;            /* NULL: an ordinary run */
};

/* Run the WITH queries that write to their end, then check what the whole statement has written. */
status execution_finish_writes(struct execution *x) MUST_CHECK;

/* Get the first batch between the statements that rules run before and after this one. */
status execution_with_companions(struct execution *x, status (*first_batch)(struct execution *x))
    MUST_CHECK;

status op_new(struct execution *x, const struct plan_node *n, struct op **out) MUST_CHECK;
/* After the rewind of a scan: its caller expects to take only so many rows. */
void   scan_expect_limit(struct op *op, uint64_t rows);
/* The context in which the relation is read: x->c or x->present. */
struct sql_context *execution_context_for(const struct execution *x, const struct table_desc *t);
/* READ_ONLY_TRANSACTION (25006) naming the command, before anything is done. */
status              refuse_in_read_only(const struct execution *x, const char *command) MUST_CHECK;
status              op_rewind(struct op *op) MUST_CHECK;
status              op_next(struct op *op, const struct batch **out) MUST_CHECK;
void                op_close(struct op *op);

/* Rows are computed in batches, but LIMIT, EXISTS and FETCH may stop before a row that fails. So an
 * operator gives the rows before it first, and then the error, as often as it is asked. */
/* Is it an error that the values of one row cause? Accepts OK. */
bool   is_row_error(status st);
/* If `st` is such an error and `rows` rows are ready, keep it for the next call and return OK. */
status op_hold(struct op *op, status st, size_t rows) MUST_CHECK;
/* Run `compute`, which has no effects, on *b. If a row fails, *b is cut to the rows before it, which are
 * computed, and the error is returned. Other errors leave no rows. */
status compute_until_failure(struct batch *b, status (*compute)(void *ctx, const struct batch *b),
                             void         *ctx) MUST_CHECK;
/* Whether an operator that has read its input ahead may keep the error for later, or never report it. A routine
 * that fails may leave half of its writes behind. */
bool   error_may_wait(const struct op *input, status st);
/* Whether asking for its next batch may have side effects. Its reader then returns the rows that it has first. */
static inline bool op_streams_effects(const struct op *op)
{
    return op->has_effects || (op->node->raw_has_effects && op->node->kind != PLAN_SORT &&
                               op->node->kind != PLAN_MATERIALIZE);
}
/* Keep the first `count` live rows. */
void batch_cut(struct batch *b, size_t count);

/* Columns of `count` types for the execution's batch size, in the execution's arena. */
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
/* -1, 0, 1 by the keys; nulls as each key says. */
int MAY_YIELD   row_compare(struct op *op, const struct plan_key *keys, size_t count,
                            const struct kept_row *x, const struct kept_row *y);
int MAY_YIELD   key_compare(struct op *op, const struct plan_key *k, datum x, bool x_null, datum y,
                            bool y_null);

/* subplan.c */
extern const struct subquery_runner subplan_runner;
/* The level of `q` runs for another outer row: so must those of its WITH queries that read that row. */
void                                subplans_renew(struct execution *x, const struct query *q);

/* Only the first `rows` will be asked for; 0: all. */
void   sort_set_top(struct op *op, size_t rows);
size_t sort_top(const struct op *op);
/* Read the input anew at the next rewind. */
void   materialize_forget(struct op *op);
/* All its rows are in memory, where they stay until it is closed or forgets them. */
bool   materialize_in_memory(const struct op *op);

/* The rows of a CTE's tree so far, at least one more than `have` unless these are all: it runs only
 * as far as its readers want. Those behind the ones in memory are on *tape, which grows; NULL: all
 * are in memory. */
struct spill_tape;
status cte_rows(struct execution *x, int subplan, size_t have, struct kept_row **rows,
                size_t *count, struct spill_tape **tape) MUST_CHECK;
/* A recursion begins another round: those of its subplans [from, end) that read its rows run again. */
void   subplans_next_round(struct execution *x, size_t from, size_t end);
/* The rows of its round before, of a recursive one. */
void   cte_working_rows(struct execution *x, int subplan, struct kept_row **rows, size_t *count);
/* The same of its PLAN_RECURSIVE_UNION. */
void   recursive_union_working(struct op *op, struct kept_row **rows, size_t *count);
void   subplans_close(struct execution *x);

extern const struct op_class op_result, op_scan, op_virtual_scan, op_function_scan, op_values_scan,
    op_cte_scan, op_subquery_scan, op_nested_loop, op_hash_join, op_merge_join, op_aggregate,
    op_sort, op_unique, op_project_set, op_window, op_append, op_set_op, op_recursive_union,
    op_limit, op_lock_rows, op_materialize, op_modify;

#endif
