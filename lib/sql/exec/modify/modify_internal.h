/* lib/sql/exec/modify/modify_internal.h: the state of the operator for INSERT, UPDATE, DELETE and
 * MERGE, like PostgreSQL's ModifyTable; for modify*.c only. modify.c opens and runs it. All
 * functions that return a status MAY_YIELD. */
#ifndef LINERA_SQL_EXEC_MODIFY_MODIFY_INTERNAL_H
#define LINERA_SQL_EXEC_MODIFY_MODIFY_INTERNAL_H

#include <string.h>

#include "sql/exec/prefetch.h"
#include "sql/knobs.h"
#include "sql/write/members.h"
#include "sql/write/trigger.h"
#include "sql/xid.h"

/* A table that rows are written to: the table that the statement names, or one of its partitions or
 * children (write/members.h). */
struct destination {
    struct write_target       *target;
    const struct table_layout *layout;
    const int16_t             *columns; /* named table's column -> the member's; else NULL */
    struct table_row           old, row;
    const uint32_t            *arbiters;
    bool                       fires_before;
    struct load_table         *loaded; /* its part of the statement's load; or NULL */
    struct row_counts {
        uint64_t inserted, updated, deleted;
    } counts, counts_before; /* counts_before: at the start of the speculation */
};

struct modify_op {
    struct op                  op;
    const struct plan_modify  *plan;
    struct destination         named, *at;      /* `at`: that of the current row */
    struct write_target       *target;          /* its target; `old` and `row` are its rows */
    struct table_row           converted;       /* a member's row in the named table's layout */
    size_t                     columns, inputs; /* of the named table; of the input */
    int                       *assigned_slots;  /* by assignment: the slot that it copies, or -1 */
    struct eval              **assignments, **returning, **conflict_sets, **checks;
    struct eval               *recheck, *conflict_where;
    datum                     *wide; /* columns + MAX(inputs, columns + 1) */
    bool                      *wide_nulls;
    struct table_row           old, row;
    struct row_shape           shape; /* RETURNING */
    struct batch               raw;
    struct kept_row           *kept;
    size_t                     kept_count, kept_capacity, kept_at;
    uint64_t                   row_count;
    const struct merge_action *merge_action; /* the running one; NULL: another statement */
    struct table_arbiters      arbiters;
    size_t                     effects; /* among its own expressions: see struct eval_context */
    size_t                     rows_to_assign; /* left in the batch, with this one; 0: unknown */
    size_t                     pipelined_row;  /* the next row of a pipelined insert */
    unsigned                   events;         /* TRIGGER_INSERT ...; 0: it has no triggers */
    hlc_ts                     snapshot;       /* see modify_note_snapshot() */
    /* The value of execution_calls() for the current row, if the input has run ahead of it; else
     * 0. */
    uint64_t                   row_calls;
    struct lines_ahead        *lines;        /* modify_speculate.c; NULL: none were read ahead */
    struct arena              *batch_arena;  /* created on demand */
    struct bulk_load          *load;         /* NULL: rows are inserted one by one */
    const bool                *used_columns; /* modify_fetch_old(); NULL: all */
    bool                       knows_used_columns;
    bool                       has_tried_load;
    bool needs_columns;   /* of the stored row; a plain DELETE needs only its input */
    bool is_large;        /* a DELETE that has begun to write in bulk */
    bool has_seen_rows;   /* the input has read each row, and not only computed its key */
    bool has_writing_cte; /* a WITH query writes, and an expression may start it */
    bool is_view;         /* its rows go to INSTEAD OF triggers */
    bool fires_before;    /* a BEFORE or INSTEAD OF trigger sees its rows */
    bool may_speculate;
    bool done;
    /* The lock that an update takes. If the update turns out to change a key under the weaker lock,
     * it requests the stronger one. If it must wait for that, it restarts the row. */
    enum lock_strength strength;
    bool               must_redo;
};

/* ---- the current rows, and the wide row ---- */

/* Convert a row of the current destination to the named table's layout. Valid until the next
 * call. */
static inline const struct table_row *as_named(struct modify_op *o, const struct table_row *row)
{
    if (o->at->columns == NULL)
        return row;
    if (o->converted.values == NULL)
        table_row_init(o->named.layout, o->op.x->arena, &o->converted);
    row_to_ancestor(o->at->columns, o->columns, row, &o->converted);
    return &o->converted;
}

/* The position of this column of the named table in the current destination's rows. */
static inline size_t position_of(const struct modify_op *o, int16_t column)
{
    return (size_t)(o->at->columns != NULL ? o->at->columns[column - 1] : column) - 1;
}

/* Call it between the rows of a batch, whose large values would not fit in memory together. */
static inline void modify_end_row(struct modify_op *o)
{
    if (KNOB_REACHED(arena_size(o->op.rows), WRITTEN_ROWS_SIZE))
        arena_reset(o->op.rows);
}

static inline void copy_old_row(struct modify_op *o)
{
    memcpy(o->row.values, o->old.values, o->at->layout->column_count * sizeof *o->row.values);
    memcpy(o->row.nulls, o->old.nulls, o->at->layout->column_count);
    o->row.large = o->old.large;
}

static inline void bind_row_key(struct modify_op *o, const struct table_row *row)
{
    if (o->plan->key_slot >= 0)
        o->op.x->eval.outer[o->plan->key_slot].s = row->key;
    if (o->plan->writer_slot >= 0)
        o->op.x->eval.outer[o->plan->writer_slot].i = xmin_of_writer(row->writer);
}

static inline void wide_target(struct modify_op *o, const struct table_row *row)
{
    bind_row_key(o, row);
    row = as_named(o, row);
    memcpy(o->wide, row->values, o->columns * sizeof *o->wide);
    memcpy(o->wide_nulls, row->nulls, o->columns);
}

static inline void wide_input(struct modify_op *o, const struct batch *b, size_t at)
{
    for (size_t i = 0; i < o->inputs; i++) {
        o->wide[o->columns + i] = b->columns[i].values[at];
        o->wide_nulls[o->columns + i] = b->columns[i].nulls[at];
    }
}

static inline struct eval_row wide_row(const struct modify_op *o)
{
    return (struct eval_row){.values = o->wide, .nulls = o->wide_nulls};
}

static inline enum lock_strength change_strength(const struct modify_op *o)
{
    return o->plan->kind == QUERY_DELETE ? LOCK_UPDATE : o->strength;
}

/* ---- modify.c ---- */

/* Process row `at` of an input batch. */
status   modify_row(struct modify_op *o, const struct batch *b, size_t at) MUST_CHECK;
/* Tag the current row before it is written, because a duplicate key may be detected only later
 * (table/table_prefetch.h). Returns the tag. */
uint64_t modify_tag_row(struct modify_op *o);

/* ---- modify_load.c ---- */

/* Call it for each new row, before anything can read its destination. If o->load is set afterwards,
 * the row must go to o->at->loaded. */
status modify_prepare_load(struct modify_op *o) MUST_CHECK;
/* bulk_load_finish(), if there is a load. */
status modify_end_load(struct modify_op *o, status st) MUST_CHECK;
/* Whether modify_copy_rows() can insert all rows of the input. */
bool   modify_is_plain_copy(const struct modify_op *o);
status modify_copy_rows(struct modify_op *o) MUST_CHECK;

/* ---- modify_speculate.c ---- */

bool   modify_may_speculate(const struct modify_op *o);
/* If speculation is due: run rows of the batch from *position on, and advance *position past
 * them. */
status modify_speculate_batch(struct modify_op *o, const struct batch *b, size_t *position)
    MUST_CHECK;
/* The same for rows that the input has not computed yet. */
status   modify_speculate_input(struct modify_op *o) MUST_CHECK;
/* Restore the execution's original feed. Returns the line of the current row if that feed has read
 * past it, else 0. */
uint64_t modify_end_lines(struct modify_op *o);

/* ---- modify_members.c ---- */

void   modify_switch_to(struct modify_op *o, struct destination *d);
/* Call it before a row is routed. Locking its partition may invalidate the snapshot, which is
 * acceptable only if the statement reads no table. */
void   modify_note_snapshot(struct modify_op *o);
status modify_switch_to_member(struct modify_op *o, struct write_member *m) MUST_CHECK;
/* Switch to the table that stores this input row, which has a key. */
status modify_switch_to_stored(struct modify_op *o, const struct batch *b, size_t at) MUST_CHECK;
/* Switch to the partition, and convert o->row from the named table's layout to the partition's. */
status modify_switch_to_partition(struct modify_op *o, struct write_member *m) MUST_CHECK;

/* ---- modify_row.c ---- */

/* Call it when o->old has been read. It fetches the large values that the statement uses. */
status modify_fetch_old(struct modify_op *o) MUST_CHECK;
status modify_run_checks(struct modify_op *o, enum row_check_kind kind, const struct table_row *row)
    MUST_CHECK;
/* Policies come first: a role that may not write the row learns nothing from constraints. */
status modify_check_row(struct modify_op *o, enum row_check_kind kind) MUST_CHECK;
/* Call it once the row is written or deleted. */
status modify_keep_returning(struct modify_op *o, const struct table_row *row) MUST_CHECK;
status modify_assign(struct modify_op *o, size_t first, size_t count) MUST_CHECK;
status modify_changed_by_nested(const struct modify_op *o) MUST_CHECK;
/* o->row is the new version of the locked row. BEFORE triggers may still change it. */
status modify_update_locked(struct modify_op *o) MUST_CHECK;
status modify_delete_locked(struct modify_op *o) MUST_CHECK;
status modify_update_row(struct modify_op *o, size_t first, size_t count) MUST_CHECK;
/* The last assignments compute the old row: see bind/rewrite/trigger.h. */
status modify_change_view_row(struct modify_op *o, enum query_kind kind, size_t first, size_t count)
    MUST_CHECK;
status modify_change_row(struct modify_op *o, const struct batch *b, size_t at) MUST_CHECK;

/* ---- modify_insert.c ---- */

status modify_assign_new_row(struct modify_op *o, size_t first, size_t count) MUST_CHECK;
status modify_insert_row(struct modify_op *o, size_t first, size_t count) MUST_CHECK;
/* Evaluate the parts of the input that PostgreSQL folds during planning, to raise the same first
 * error. */
status modify_compute_constants(struct modify_op *o) MUST_CHECK;

/* ---- modify_merge.c ---- */

/* Only a row that gets an action is locked, so the conditions are first tested on the snapshot's
 * version. */
status merge_choose_before_lock(struct modify_op *o, slice key, const struct merge_action **out)
    MUST_CHECK;
status merge_view_row(struct modify_op *o) MUST_CHECK;
status merge_row(struct modify_op *o, const struct batch *b, size_t at) MUST_CHECK;

/* ---- modify_prefetch.c ---- */

/* The lock that UPDATE or DELETE requests for each row. */
struct txn_expected_lock modify_row_lock(const struct modify_op *o);
status                   modify_expect_locks(struct modify_op *o, const struct batch *b) MUST_CHECK;

#endif
