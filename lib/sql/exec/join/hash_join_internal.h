/* lib/sql/exec/join/hash_join_internal.h: the state of a hash join, shared by hash_join.c and
 * hash_probe.c.
 *
 * The rows of the *build* side go into a hash table, and those of the *probe* side look for matches
 * in it. The right side is the build side, unless the join is *swapped*. */
#ifndef LINERA_SQL_EXEC_JOIN_HASH_JOIN_INTERNAL_H
#define LINERA_SQL_EXEC_JOIN_HASH_JOIN_INTERNAL_H

#include "sql/exec/hash_parts.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/join/join_table.h"
#include "sql/exec/op_vectors.h"

struct join_side {
    struct op           *input;
    size_t               offset, column_count; /* of its columns among the raw ones */
    bool                 keeps_unmatched;      /* the join returns its unmatched rows */
    struct expr *const  *key_exprs;
    struct eval        **key_evals;   /* NULL for a key that is a column */
    struct vector_expr **key_kernels; /* created on demand */
    /* A hash table of this side stores its columns, then its computed keys. */
    struct join_key     *keys;
    uint32_t            *stored_types;
    size_t               stored_count;

    /* The sources of the next rows, in the order in which they are tried. */
    const struct column_store *buffered; /* rows read earlier, from buffered_at on */
    size_t                     buffered_at;
    const struct batch        *first;   /* hash_join_take_over() */
    status                     failure; /* a key of the next row has failed */
    bool                       has_ended;
    struct spill_reader       *reader; /* in place of `input` */

    /* The current batch. */
    struct arena       *arena;
    struct vector_batch batch;
    struct key_vectors  key_vectors;

    struct row_shape shape; /* once the join has spilled */
    struct batch     read;
};

struct late_column;

/* The progress of probing one table. */
struct probe {
    bool             has_batch, is_over;
    struct live_rows rows;   /* rows of the batch that may produce output */
    size_t           at;     /* position among them */
    uint32_t        *firsts; /* by row of the batch: its first match */
    bool            *matched;
    bool             in_row;
    uint32_t         match; /* the next match of that row */
    /* By row of the table: whether it has matched. Only if the join needs that. */
    bool            *marks;
    size_t           mark_count;
    uint32_t        *links; /* like join_table.next, but skipping marked rows */
    size_t           rest_at;
    /* The output rows, by position. */
    const uint32_t  *matches;
    const uint16_t  *origins;
    bool             may_lack; /* a match may be NO_ROW */
};

struct hash_op {
    struct op                op;
    struct join_side         left, right;
    struct join_side        *build, *probe;
    const struct join_table *table, *shared;
    bool                     is_built, has_read_left;
    bool                     takes_over, may_spill, gives_back; /* hash_join_take_over() */
    struct arena            *ahead; /* of left rows that were read ahead; NULL until some are */
    struct join_filter      *filters;
    struct hash_parts       *parts; /* NULL: all fits in memory */
    struct hash_part         part;  /* being joined */

    /* A table whose rows are the same in every run is built only once. */
    bool                     is_constant; /* `table` is such a table */
    bool                     has_spilled; /* in any run */
    const struct join_table *kept;
    struct arena            *kept_arena;
    bool                     keeps_left;

    /* Deferred errors, raised after the rows that precede them. */
    status right_failure; /* of the row after the last stored right row */
    status left_failure;  /* after all rows: of a swapped left side or a spilled probe side */
    status pair_failure;  /* of the condition */

    struct eval        *condition;
    struct vector_expr *condition_kernel;
    bool                may_repeat; /* the condition has no effects */
    struct late_column *late;       /* by raw column */
    struct probe        p;
    struct vector_batch raw;
    struct batch        raw_datums;
};

static inline bool is_swapped(const struct hash_op *o)
{
    return o->build == &o->left;
}

/* Semi- and anti-joins return left rows, not pairs. */
static inline bool gives_pairs(const struct hash_op *o)
{
    return o->op.node->join.kind != JOIN_SEMI && o->op.node->join.kind != JOIN_ANTI;
}

/* Put the next rows into s->batch, and their keys into s->key_vectors. NO_DATA: there are no more.
 * A row error is returned after the rows before it, and again by each later call. */
status MAY_YIELD join_side_next(struct hash_op *o, struct join_side *s) MUST_CHECK;

void             probe_open(struct hash_op *o);
/* Start probing a new o->table. Per-row state is allocated in op.arena. */
void             probe_start(struct hash_op *o);
/* Put the next result rows for this table into o->raw. NO_DATA: there are no more. */
status MAY_YIELD probe_next(struct hash_op *o) MUST_CHECK;

#endif
