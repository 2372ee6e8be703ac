/* lib/sql/exec/window/window_internal.h: the state shared by the files of the window operator.
 *
 * Row positions are counted across all partitions. A span of rows excludes its end. The current row
 * only moves forward, and so do both ends of every frame. */
#ifndef LINERA_SQL_EXEC_WINDOW_WINDOW_INTERNAL_H
#define LINERA_SQL_EXEC_WINDOW_WINDOW_INTERNAL_H

#include "sql/bind/expressions/window.h"
#include "sql/exec/window/row_store.h"

struct span_of_rows {
    int64_t start, end;
};

/* ---- window_rows.c: the input, read as far as it is needed ---- */

struct window_rows {
    struct op          *op;
    struct row_store   *store;
    struct row_shape    shape;   /* the input's columns, then the number of the row's peer group */
    struct column      *columns; /* the same, of `input` */
    const struct batch *input;   /* NULL: none is being read */
    size_t              input_at;
    int64_t             count, group_count;
    bool                partition_ended, input_ended;
    int64_t             partition_start;
    int64_t             current, current_group;
    int64_t             first_group; /* of the partition */
    struct span_of_rows peers;       /* of the current row; the end may not be final */
    bool                has_all_peers;
    bool                leaves_partition; /* the next step skips the rest of the partition */
};

void    window_rows_open(struct window_rows *w, struct op *op, size_t readers);
void    window_rows_rewind(struct window_rows *w);
/* Advance to the next row. NO_DATA: there are no more. */
status  window_rows_step(struct window_rows *w) MUST_CHECK;
/* Read the partition up to `end`. *out is `end`, or the end of the partition if that comes
 * first. */
status  window_rows_reach(struct window_rows *w, int64_t end, int64_t *out) MUST_CHECK;
/* Complete w->peers. */
status  window_rows_find_peers(struct window_rows *w) MUST_CHECK;
/* The number of a stored row's peer group. */
int64_t window_rows_group(const struct window_rows *w, const struct kept_row *row);
/* position + offset, at most INT64_MAX. */
int64_t position_plus(int64_t position, int64_t offset);

/* ---- window_frame.c ---- */

struct frame {
    const struct expr  *call; /* one of those that have this frame */
    struct eval        *offset_evals[2];
    datum               offsets[2];
    int64_t             edges[2]; /* as last computed; may be inverted */
    int64_t             placed_for, placed_group;
    /* The frame of the current row. Without EXCLUDE only the first part is used. With it, the parts
     * are the rows before the excluded ones, the current row or nothing, and the rows after
     * them. */
    struct span_of_rows parts[3];
};

status  frame_open(struct frame *f, struct op *op, const struct expr *call) MUST_CHECK;
/* Compute the offsets, in the operator's arena. 22004, 22013: null, negative. */
status  frame_rewind(struct frame *f, struct op *op) MUST_CHECK;
/* Set f->parts for the current row. `a` is scratch memory. */
status  frame_place(struct frame *f, struct window_rows *w, struct arena *a) MUST_CHECK;
/* The first position that frame_place() may still read. */
int64_t frame_oldest(const struct frame *f);

/* ---- window_aggregate.c ---- */

struct window_aggregate;

/* On success *out is freed by window_aggregate_free(), which accepts NULL. */
status  window_aggregate_new(struct window_rows *w, const struct expr *call,
                             struct window_aggregate **out) MUST_CHECK;
void    window_aggregate_free(struct window_aggregate *g);
void    window_aggregate_rewind(struct window_aggregate *g);
/* The aggregate over a frame, after frame_place(). The result is valid until the next call. */
status  window_aggregate_value(struct window_aggregate *g, const struct frame *f, datum *out,
                               bool *null) MUST_CHECK;
/* The first position that it may still read. */
int64_t window_aggregate_oldest(const struct window_aggregate *g, const struct frame *f);

#endif
