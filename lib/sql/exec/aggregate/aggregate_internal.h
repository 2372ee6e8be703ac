/* lib/sql/exec/aggregate/aggregate_internal.h: the state of the aggregate operator, shared by
 * the files of this folder. */
#ifndef LINERA_SQL_EXEC_AGGREGATE_AGGREGATE_INTERNAL_H
#define LINERA_SQL_EXEC_AGGREGATE_AGGREGATE_INTERNAL_H

#include "sql/exec/aggregate/aggregate_kernels.h"
#include "sql/exec/aggregate/group_table.h"
#include "sql/exec/hash_parts.h"
#include "sql/exec/op_vectors.h"
#include "sql/func/aggregate/aggregate_hypothetical.h"

/* An expression over the input. */
struct input_expr {
    struct eval        *eval;
    struct vector_expr *typed; /* NULL until it is needed */
};

struct agg_call {
    struct hypothetical_order    hypothetical; /* must be first: it is cast to the call */
    struct op                   *op;
    const struct plan_aggregate *plan;
    struct fn_call               call;
    size_t                       arg_count, all_count; /* all_count includes ORDER BY-only ones */
    size_t                       direct_count; /* leading arguments, computed on the group's keys */
    struct input_expr           *args;
    struct input_expr            filter;
    bool                         adds_zeros; /* for the rows that fail the filter */
    struct aggregate_input       input;
    size_t                       buffered_offset; /* of its buffered rows in a group's state */
    /* For the current input batch. */
    struct live_rows             rows;   /* the rows that it aggregates */
    bool                        *passes; /* by row: it passes FILTER */
    struct vector               *vectors;
    struct column               *columns; /* the same, if it has no kernel */
    datum                       *values;
    bool                        *nulls;
    struct row_shape             shape;
    struct plan_key             *order; /* of buffered rows: ORDER BY, then all arguments */
    size_t                       order_count;
    bool                         buffers_rows;
    bool                         is_quick; /* an update takes constant time, and need not yield */
    /* DISTINCT with a kernel: the values that were already aggregated, with their groups. */
    struct row_shape             seen_shape;
    struct group_table          *seen;
};

struct rollup;

struct agg_op {
    struct op            op;
    struct rollup       *rollup; /* if set, it does all the work */
    struct batch         raw;
    size_t               group_count, call_count;
    size_t               set_count; /* 0: no grouping sets */
    struct input_expr   *groups;
    struct row_shape     key_shape;
    bool                *carried; /* as in the plan, for each key of key_shape */
    struct agg_call     *calls;
    size_t               state_size;   /* of all calls, for one group */
    size_t               kernel_count; /* calls that have one */
    bool                 adds_by_rows; /* some call has no kernel */
    bool                 is_typed;     /* kernels may be used */
    bool                 has_effects;  /* its arguments or FILTERs have side effects */
    struct group_table  *table;
    char                *current; /* plain and sorted: the states of the open group */
    size_t               emit_at;
    bool                 built, done;
    struct arena        *buffered; /* the current group's buffered rows */
    /* The input batch. */
    struct vector_batch  input;
    const struct column *input_columns; /* NULL: its expressions are computed on vectors */
    struct vector       *keys;
    char               **row_states; /* by input or output row: the states of its group */
    struct arena        *scratch;
    /* Sorted aggregation. */
    size_t               input_at;
    bool                *starts; /* by live row: it starts a group */
    struct arena        *sorted; /* the groups of the output batch */
    struct batch         cut;    /* the input up to a row that fails */
    size_t               failing_row;
    status               failure; /* of that row */
    /* Hash aggregation. Rows of groups that do not fit in the table are spilled to partitions, and
     * each partition is aggregated later. */
    struct row_shape     input_shape;
    struct hash_parts   *parts; /* NULL: all groups fit */
    struct hash_part     part;  /* being aggregated */
    struct spill_reader *reader;
    struct batch         part_batch;
    /* The table takes no new groups; their rows are spilled. In a plain aggregation, `seen` takes
     * no new values; they are buffered. */
    bool                 full;
    datum               *row_values;
    bool                *row_nulls;
};

/* ---- aggregate_input.c ---- */

/* Make `b` the input batch, and compute its keys and the arguments of all calls. */
status agg_compute_input(struct agg_op *o, const struct vector_batch *b) MUST_CHECK;
/* The two halves of agg_compute_input(), for the current input batch. */
status agg_compute_keys(struct agg_op *o) MUST_CHECK;
status agg_compute_calls(struct agg_op *o, struct live_rows live) MUST_CHECK;

/* ---- aggregate.c ---- */

/* Push rows into a hash aggregation, which then does not read its own input. After the last call,
 * op_next() returns its groups. */
status agg_begin_input(struct agg_op *o) MUST_CHECK;
status agg_add_input(struct agg_op *o, const struct vector_batch *b) MUST_CHECK;
status agg_end_input(struct agg_op *o) MUST_CHECK;
/* Add one input row to the aggregates that have no kernel. */
status agg_add_row(struct agg_op *o, struct arena *state_arena, char *states, size_t row)
    MUST_CHECK;
/* Spill the current group's buffered rows to a temporary file if they need too much memory. */
status agg_spill_buffered(struct agg_op *o) MUST_CHECK;
/* Put the group's results into row `at` of the raw columns, where its keys are. */
status agg_finish_group(struct agg_op *o, struct arena *a, char *states, size_t set, size_t at)
    MUST_CHECK;

/* ---- aggregate_rollup.c ---- */

/* Sets *out, even on error, if the operator's grouping sets can be computed from each other. The
 * other functions then replace those of the operator. rollup_close() accepts NULL. */
status rollup_open(struct op *op, struct rollup **out) MUST_CHECK;
status rollup_rewind(struct rollup *r) MUST_CHECK;
status rollup_next(struct rollup *r, const struct batch **out) MUST_CHECK;
void   rollup_close(struct rollup *r);

/* ---- aggregate_sorted.c ---- */

/* Put the next groups into the raw columns. *n counts them, including those before an error. */
status agg_next_sorted(struct agg_op *o, size_t *n) MUST_CHECK;

#endif
