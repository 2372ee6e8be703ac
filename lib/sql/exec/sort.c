/* The sort operator (a top-N sort below a LIMIT), and removal of adjacent duplicates.
 *
 * If the input is already ordered by the leading keys, the sort is incremental: it reads, sorts and
 * returns one *chunk* of rows at a time. A chunk ends where these keys change. */
#include <string.h>

#include "sql/eval/vector/kernels.h"
#include "sql/eval/vector/loops.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/limit.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/parallel/parallel.h"
#include "sql/exec/scan/block_filter.h"
#include "sql/exec/sort_runs.h"
#include "sql/knobs.h"
#include "sql/types/ops.h"

enum { TOP_SLACK = 64 }; /* extra rows that a small top-N buffers before sorting again */

struct sort_op {
    struct op           op;
    struct batch        raw;
    struct row_shape    shape;
    struct kept_row    *rows;
    size_t              count, capacity, at;
    size_t              top; /* N of a top-N sort; 0: all rows */
    bool                sorted;
    bool                has_bound; /* rows[top - 1] is the last of the top so far */
    struct op          *source;    /* of the input's rows; NULL: the input itself */
    struct top_bound   *pushed;    /* that bound, in a scan; NULL: none was pushed down */
    struct sort_runs   *runs;      /* spilled runs, or those of parallel workers; or NULL */
    /* An incremental sort. */
    const struct batch *input; /* the batch in which the next chunk begins; NULL: none does */
    size_t              input_at;
    size_t              chunk_rows; /* the least size of the next chunk; it grows */
    size_t              rows_due;   /* that the chunk lacks of that size */
    struct kept_row     last;       /* the row with which it has reached that size */
};

static status sort_open(struct op *op)
{
    struct sort_op *o = (struct sort_op *)op;

    for (size_t i = 0; i < op->node->sort.key_count; i++) {
        const struct type *t = op->node->sort.keys[i].type;

        if (t == NULL || t->compare == NULL)
            return status_new(ST_UNDEFINED_FUNCTION,
                              "could not identify an ordering operator for type %s",
                              t != NULL ? t->sql_name : "unknown");
    }
    batch_init(op->x, &o->raw, op->node->raw_types, op->node->raw_count);
    row_shape_from_types(op->x, op->node->raw_types, op->node->raw_count, &o->shape);
    return STATUS_OK;
}

static void forget_bound(struct sort_op *o)
{
    o->has_bound = false;
    if (o->pushed != NULL)
        o->pushed->is_set = false;
}

static void forget_rows(struct sort_op *o)
{
    sort_runs_free(o->runs);
    o->runs = NULL;
    o->rows = NULL;
    o->count = o->capacity = o->at = 0;
    o->sorted = false;
    forget_bound(o);
}

static status sort_rewind(struct op *op)
{
    struct sort_op *o = (struct sort_op *)op;

    forget_rows(o);
    o->input = NULL;
    o->chunk_rows = KNOB(SCAN_FIRST_ROWS);
    return op_rewind(op->left);
}

void sort_set_top(struct op *op, size_t rows)
{
    ((struct sort_op *)op)->top = rows;
}

void sort_set_source(struct op *op, struct op *source)
{
    ((struct sort_op *)op)->source = source;
}

size_t sort_top(const struct op *op)
{
    return ((const struct sort_op *)op)->top;
}

static status sort_rows(struct sort_op *o)
{
    return rows_sort(&o->op, o->op.node->sort.keys, o->op.node->sort.key_count, o->rows, o->count);
}

/* Whether it cannot be noticed that a scan has dropped a row before its filter and outputs. */
static bool may_drop_rows(const struct op *scan)
{
    const struct plan_node *n = scan->node;
    unsigned                noticed = EFFECT_FAILS | EFFECT_ROUTINE | EFFECT_SUBQUERY;

    if (scan->class != &op_scan || scan->has_effects || expr_effects(n->filter, noticed) != 0)
        return false;
    for (size_t i = 0; i < n->output_count; i++) {
        if (expr_effects(n->outputs[i], noticed) != 0)
            return false;
    }
    return true;
}

/* Lets a scan skip the blocks and rows that sort after the bound, without loading their columns. */
static void push_bound(struct sort_op *o)
{
    struct op             *scan = o->source != NULL ? o->source : o->op.left;
    const struct plan_key *k = &o->op.node->sort.keys[0];
    const struct kept_row *bound = &o->rows[o->top - 1];
    int                    column;

    if (k->type->datum_kind != DATUM_INT || k->type->compare != integer_compare ||
        bound->nulls[k->position] || (o->pushed == NULL && !may_drop_rows(scan)) ||
        (column = join_key_column(scan->node->outputs[k->position])) < 0 ||
        type_base_oid(scan->node->raw_types[column]) != type_base_oid(k->type->oid))
        return;
    o->pushed = scan_top_bound(scan);
    *o->pushed = (struct top_bound){.is_set = true,
                                    .is_descending = k->descending,
                                    .nulls_first = k->nulls_first,
                                    .column = (size_t)column,
                                    .value = bound->values[k->position].i};
}

/* For a top-N sort: sort the buffered rows and keep only the first N. They move to a new arena and
 * the old one is reset, so that memory stays proportional to N. */
static status cut_top(struct sort_op *o)
{
    struct arena *a;

    TRY_RETURN(sort_rows(o));
    a = arena_new(arena_heap(o->op.arena), &o->op.x->account);
    o->count = MIN(o->count, o->top);
    for (size_t i = 0; i < o->count; i++)
        o->rows[i] = row_copy(a, &o->shape, &o->rows[i]);
    struct kept_row *rows = arena_alloc(a, o->capacity * sizeof *rows);

    memcpy(rows, o->rows, o->count * sizeof *rows);
    arena_free(o->op.arena);
    o->op.arena = a;
    o->rows = rows;
    o->has_bound = o->op.node->sort.presorted == 0;
    if (o->has_bound && o->op.node->sort.key_count > 0)
        push_bound(o);
    return STATUS_OK;
}

static void sort_add(struct sort_op *o, struct kept_row r)
{
    ARENA_GROW(o->op.arena, o->rows, o->count, o->capacity);
    o->rows[o->count++] = r;
}

static void note_memory(struct sort_op *o)
{
    struct op_stats *s = &o->op.stats;

    s->memory_bytes = MAX(s->memory_bytes, arena_size(o->op.arena));
}

static void need_runs(struct sort_op *o)
{
    if (o->runs == NULL)
        o->runs =
            sort_runs_new(&o->op, &o->shape, o->op.node->sort.keys, o->op.node->sort.key_count);
}

/* Sort the buffered rows, write them as a run, and empty the buffer. */
static status spill_run(struct sort_op *o)
{
    note_memory(o);
    need_runs(o);
    TRY_RETURN(sort_rows(o));
    TRY_RETURN(sort_runs_add(o->runs, o->rows, o->count));
    arena_reset(o->op.arena);
    forget_bound(o);
    o->rows = NULL;
    o->count = o->capacity = 0;
    return STATUS_OK;
}

/* Drop rows whose first key alone sorts after the bound. Only that column is loaded for them. */
static status drop_by_first_key(struct sort_op *o, struct vector_batch *b)
{
    const struct plan_key *k = &o->op.node->sort.keys[0];
    const struct kept_row *bound = &o->rows[o->top - 1];
    struct arena          *a = o->op.rows;
    struct comparison      how = {.kind = compare_kind_of(k->type),
                                  .holds = (k->descending ? HOLDS_IF_GREATER : HOLDS_IF_LESS) |
                                           (o->op.node->sort.key_count > 1 ? HOLDS_IF_EQUAL : 0),
                                  .right_type = type_base_oid(k->type->oid)};
    struct vector          key, last;
    struct live_rows       known, kept;

    if (how.kind == COMPARE_NONE || bound->nulls[k->position])
        return STATUS_OK;
    TRY_RETURN(vector_load(&b->columns[k->position], b->live));
    key = b->columns[k->position];
    last = vector_of_constant(key.type, bound->values[k->position], false, b->live.size, a);
    known = rows_by_null(b->live, key.nulls, false, a);
    if (known.count == 0 || (k->nulls_first && known.count < b->live.count))
        return STATUS_OK;
    if (select_compared(how, o->op.x->c, &key, &last, known, a, &kept))
        b->live = kept;
    return STATUS_OK;
}

/* Of equal rows the earlier ones stay in the top. */
static bool precedes_bound(struct sort_op *o, const struct batch *b, size_t row)
{
    const struct kept_row *bound = &o->rows[o->top - 1];
    int                    order = 0;

    for (size_t i = 0; i < o->op.node->sort.key_count && order == 0; i++) {
        const struct plan_key *k = &o->op.node->sort.keys[i];
        const struct column   *c = &b->columns[k->position];

        order = key_compare(&o->op, k, c->values[row], c->nulls[row], bound->values[k->position],
                            bound->nulls[k->position]);
    }
    return order < 0;
}

/* Add those rows of the next batch that belong to the top so far. Not inlined, so that a sort
 * without a limit has a small stack frame. */
static NOINLINE status read_within_bound(struct sort_op *o)
{
    struct vector_batch *vectors;
    struct batch         b;

    arena_reset(o->op.rows);
    TRY_RETURN(op_next_vectors(o->op.left, &vectors));
    if (o->op.node->sort.key_count > 0 && execution_uses_vectors(o->op.x, vectors->live.count))
        TRY_RETURN(drop_by_first_key(o, vectors));
    if (vectors->live.count == 0)
        return STATUS_OK;
    TRY_RETURN(batch_of_vectors(vectors, o->op.rows, &b));
    FOR_LIVE(vectors->live, row, {
        if (precedes_bound(o, &b, row))
            sort_add(o, row_keep(o->op.arena, &o->shape, b.columns, row));
    });
    return STATUS_OK;
}

bool row_has_keys_of(struct op *op, const struct plan_key *keys, size_t key_count,
                     const struct kept_row *last, const struct batch *b, size_t row)
{
    for (size_t i = 0; i < key_count; i++) {
        int p = keys[i].position;

        if (key_compare(op, &keys[i], last->values[p], last->nulls[p], b->columns[p].values[row],
                        b->columns[p].nulls[row]) != 0)
            return false;
    }
    return true;
}

/* Add the next batch of the input. NO_DATA: the input or the chunk has ended. */
static status sort_read(struct sort_op *o)
{
    const struct plan_node *n = o->op.node;
    const struct batch     *b = o->input;
    size_t                  at = b != NULL ? o->input_at : 0;

    o->input = NULL;
    if (b == NULL)
        TRY_RETURN(op_next(o->op.left, &b));
    for (; at < batch_live_count(b); at++) {
        size_t row = batch_live_row(b, at);

        if (n->sort.presorted > 0 && o->rows_due == 0 &&
            !row_has_keys_of(&o->op, n->sort.keys, n->sort.presorted, &o->last, b, row)) {
            o->input = b;
            o->input_at = at;
            return STATUS_NO_DATA;
        }
        sort_add(o, row_keep(o->op.arena, &o->shape, b->columns, row));
        if (o->rows_due > 0 && --o->rows_due == 0)
            o->last = row_keep(o->op.rows, &o->shape, b->columns, row);
    }
    return STATUS_OK;
}

static status sort_input(struct sort_op *o)
{
    status st;

    while (st_ok(st = o->has_bound ? read_within_bound(o) : sort_read(o))) {
        if (o->top > 0 && o->runs == NULL && o->count > 3 * o->top + TOP_SLACK)
            TRY_RETURN(cut_top(o));
        if (spill_wanted(&o->op, arena_size(o->op.arena)))
            TRY_RETURN(spill_run(o));
        TRY_RETURN(mem_account_check(&o->op.x->account));
        TRY_RETURN(sql_check_interrupts(o->op.x->c));
    }
    if (st != STATUS_NO_DATA)
        return st;
    note_memory(o);
    o->op.stats.top = o->top > 0 && o->runs == NULL;
    if (o->runs != NULL) {
        if (o->count > 0)
            TRY_RETURN(spill_run(o));
        TRY_RETURN(sort_runs_start(o->runs));
    } else {
        TRY_RETURN(sort_rows(o));
        if (o->top > 0)
            o->count = MIN(o->count, o->top);
    }
    return STATUS_OK;
}

/* The runs arrive in input order, so the sort stays stable. */
static status take_runs(struct sort_op *o)
{
    struct run_block b;
    status           st;

    need_runs(o);
    while (st_ok(st = parallel_next_block(o->op.left, &b))) {
        TRY_RETURN(sort_runs_add_block(o->runs, b));
        TRY_RETURN(mem_account_check(&o->op.x->account));
        TRY_RETURN(sql_check_interrupts(o->op.x->c));
    }
    return st == STATUS_NO_DATA ? sort_runs_start(o->runs) : st;
}

static status sort_fill(struct sort_op *o)
{
    if (o->op.node->sort.presorted > 0) {
        o->rows_due = o->top > 0 ? o->top : o->chunk_rows;
        o->chunk_rows = op_next_batch_rows(&o->op, o->chunk_rows);
    } else if (o->top == 0) {
        TRY_RETURN(parallel_start_runs(o->op.left));
    }
    TRY_RETURN(parallel_gives_runs(o->op.left) ? take_runs(o) : sort_input(o));
    o->sorted = true;
    return STATUS_OK;
}

static status next_sorted(struct sort_op *o)
{
    size_t n = 0;

    if (!o->sorted)
        TRY_RETURN(sort_fill(o));
    if (o->runs != NULL)
        return sort_runs_next_batch(o->runs, o->op.rows, &o->raw);
    while (n < o->op.x->eval.batch_rows && o->at < o->count) {
        rows_prefetch(o->rows, o->count, o->at);
        row_put(&o->rows[o->at++], o->shape.count, o->raw.columns, n++);
    }
    o->raw.rows = n;
    return n > 0 ? STATUS_OK : STATUS_NO_DATA;
}

static status sort_next(struct op *op, const struct batch **out)
{
    struct sort_op *o = (struct sort_op *)op;
    status          st = next_sorted(o);

    *out = &o->raw;
    if (st != STATUS_NO_DATA || o->input == NULL)
        return st;
    forget_rows(o);
    arena_reset(op->arena);
    return next_sorted(o);
}

static void sort_close(struct op *op)
{
    sort_runs_free(((struct sort_op *)op)->runs);
}

const struct op_class op_sort = {.size = sizeof(struct sort_op),
                                 .open = sort_open,
                                 .rewind = sort_rewind,
                                 .next = sort_next,
                                 .close = sort_close};

/* ---- unique ---- */

struct unique_op {
    struct op        op;
    struct batch     kept;
    struct row_shape shape;
    struct kept_row  last;
    bool             has_last;
    uint16_t        *selection;
};

static status unique_open(struct op *op)
{
    struct unique_op *o = (struct unique_op *)op;

    row_shape_from_types(op->x, op->node->raw_types, op->node->raw_count, &o->shape);
    o->selection = ARENA_ARRAY(op->x->arena, uint16_t, op->x->eval.batch_rows);
    return STATUS_OK;
}

static status unique_rewind(struct op *op)
{
    ((struct unique_op *)op)->has_last = false;
    return op_rewind(op->left);
}

static status unique_next(struct op *op, const struct batch **out)
{
    struct unique_op   *o = (struct unique_op *)op;
    const struct batch *b;
    size_t              n = 0;

    while (n == 0) {
        TRY_RETURN(op_next(op->left, &b));
        for (size_t i = 0; i < batch_live_count(b); i++) {
            size_t row = batch_live_row(b, i);

            if (o->has_last && row_has_keys_of(op, op->node->sort.keys, op->node->sort.key_count,
                                               &o->last, b, row))
                continue;
            arena_reset(op->arena);
            o->last = row_keep(op->arena, &o->shape, b->columns, row);
            o->has_last = true;
            o->selection[n++] = (uint16_t)row;
        }
    }
    o->kept = *b;
    o->kept.selected = o->selection;
    o->kept.selected_count = n;
    *out = &o->kept;
    return STATUS_OK;
}

const struct op_class op_unique = {.size = sizeof(struct unique_op),
                                   .open = unique_open,
                                   .rewind = unique_rewind,
                                   .next = unique_next};
