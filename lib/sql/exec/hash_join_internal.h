/* lib/sql/exec/hash_join_internal.h: the state of a hash join, for hash_join.c and hash_probe.c.
 *
 * The rows of the *build* side are in a table, and those of the *probe* side look for partners in it. The
 * right side is the build side, unless the join is *swapped*. */
#ifndef LINERA_SQL_EXEC_HASH_JOIN_INTERNAL_H
#define LINERA_SQL_EXEC_HASH_JOIN_INTERNAL_H

#include "sql/exec/hash_parts.h"
#include "sql/exec/join_filter.h"
#include "sql/exec/join_table.h"
#include "sql/exec/op_vectors.h"

struct join_side {
    struct op           *input;
    size_t               offset, column_count; /* of its columns among the raw ones */
    bool                 keeps_unmatched;      /* its rows without a partner are among the join's */
    struct expr *const  *key_exprs;
    struct eval        **key_evals;   /* NULL for a key that is a column */
    struct vector_expr **key_kernels; /* made when they are needed */
    /* Its table has its columns, and then the keys that are computed. */
    struct join_key     *keys;
    uint32_t            *stored_types;
    size_t               stored_count;

    /* Where the next rows come from: the first of these that has any. */
    const struct column_store *held; /* rows that were read before; from held_at on */
    size_t                     held_at;
    const struct batch        *first;   /* hash_join_take_over() */
    status                     failure; /* a key of the next row has failed */
    bool                       has_ended;
    struct spill_reader       *reader; /* in place of `input` */

    /* The batch at hand. */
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
    struct live_rows rows;   /* of the batch, those that may give something */
    size_t           at;     /* position among them */
    uint32_t        *firsts; /* by row of the batch: its first partner */
    bool            *matched;
    bool             in_row;
    uint32_t         partner; /* the next one of that row */
    /* By row of the table, if these matter. */
    bool            *marks;
    size_t           mark_count;
    uint32_t        *links; /* like join_table.next, but past rows that have a mark */
    size_t           rest_at;
    uint64_t         dictionary_id; /* of the first column of a small table; 0: not taken yet */
    /* The rows that are handed on, by their position. */
    const uint32_t  *partners;
    const uint16_t  *origins;
    bool             may_lack; /* a partner may be NO_ROW */
};

struct hash_op {
    struct op                op;
    struct join_side         left, right;
    struct join_side        *build, *probe;
    const struct join_table *table, *shared;
    bool                     is_built, has_read_left, takes_over;
    struct arena            *ahead; /* of left rows that were read ahead; NULL until some are */
    struct join_filter      *filters;
    struct hash_parts       *parts; /* NULL: all fits in memory */
    struct hash_part         part;  /* being joined */

    /* Errors that wait for the rows before them. */
    status right_failure; /* of the row behind the last right one */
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

/* Semi- and anti-joins give left rows, not pairs. */
static inline bool gives_pairs(const struct hash_op *o)
{
    return o->op.node->join.kind != JOIN_SEMI && o->op.node->join.kind != JOIN_ANTI;
}

/* Put the next rows into s->batch, and their keys into s->key_vectors. NO_DATA: there are none. An error
 * of one row comes after the rows before it, and again at each call. */
status MAY_YIELD join_side_next(struct hash_op *o, struct join_side *s) MUST_CHECK;

void             probe_open(struct hash_op *o);
/* o->table is a new one. What is kept for its rows goes to op.arena. */
void             probe_start(struct hash_op *o);
/* Put the next rows that the table gives into o->raw. NO_DATA: there are none. */
status MAY_YIELD probe_next(struct hash_op *o) MUST_CHECK;

#endif
