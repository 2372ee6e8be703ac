/* Window functions over rows that are sorted by PARTITION BY and ORDER BY. The operator reads ahead
 * as far as the current row's functions need, and releases the rows that no function can reach
 * again. Arguments are evaluated on the stored rows, and only on those that a function needs. */
#include "base/assert.h"
#include "sql/exec/limit.h"
#include "sql/exec/window/window_internal.h"
#include "sql/knobs.h"

/* A batch ends early at this size: array_agg() over a long frame returns a large value in each
 * row. */
enum { BATCH_BYTES_MAX = 256 << 10, ARGS_MAX = 3 };

struct window_call {
    const struct expr       *expr;
    struct frame            *frame;     /* NULL: the function ignores frames */
    struct window_aggregate *aggregate; /* NULL: not an aggregate */
    struct eval             *args[ARGS_MAX];
    bool    has_fixed_step; /* lag(), lead(): the offset is the same for all rows */
    int64_t step;           /* from the last row to its neighbour */
    int64_t buckets;        /* ntile(): 0 until a row of the partition sets it */
    int64_t buckets_row;    /* that row */
};

struct window_op {
    struct op           op;
    struct batch        raw;
    struct row_shape    shape; /* of raw rows */
    struct window_rows  rows;
    struct window_call *calls;
    struct frame       *frames;
    size_t              frame_count;
    bool                is_started, is_done;
    size_t              batch_rows; /* grows, since a LIMIT above may need few */
    struct eval        *rank_limit; /* of the run condition; NULL: there is none */
    int64_t             rank_max;
};

/* ---- opening ---- */

static status frame_for(struct window_op *o, const struct expr *call, struct frame **out)
{
    for (*out = o->frames; *out < o->frames + o->frame_count; ++*out)
        if (expr_same_frame((*out)->call, call))
            return STATUS_OK;
    o->frame_count++;
    return frame_open(*out, &o->op, call);
}

static bool is_same_in_all_rows(const struct expr *e)
{
    return e->kind == EXPR_CONST || e->kind == EXPR_PARAM || e->kind == EXPR_OUTER;
}

static status open_call(struct window_op *o, struct window_call *c, const struct expr *e)
{
    c->expr = e;
    TRY_RETURN(frame_for(o, e, &c->frame)); /* a wrong offset is an error for all functions */
    if (e->window.fn->kind == FUNCTION_AGGREGATE)
        return window_aggregate_new(&o->rows, e, &c->aggregate);
    if (e->window.fn->oid < FN_FIRST_VALUE)
        c->frame = NULL;
    ASSERT(e->window.arg_count <= ARGS_MAX);
    c->has_fixed_step = e->window.arg_count < 2 || is_same_in_all_rows(e->window.args[1]);
    for (size_t i = 0; i < e->window.arg_count; i++)
        TRY_RETURN(eval_compile(&o->op.x->eval, e->window.args[i], &c->args[i]));
    return STATUS_OK;
}

static status window_open(struct op *op)
{
    struct window_op       *o = (struct window_op *)op;
    const struct plan_node *n = op->node;

    batch_init(op->x, &o->raw, n->raw_types, n->raw_count);
    row_shape_from_types(op->x, n->raw_types, n->raw_count, &o->shape);
    window_rows_open(&o->rows, op, 3 + 2 * n->window.count);
    o->calls = ARENA_ARRAY(op->x->arena, struct window_call, n->window.count);
    o->frames = ARENA_ARRAY(op->x->arena, struct frame, n->window.count);
    for (size_t i = 0; i < n->window.count; i++)
        TRY_RETURN(open_call(o, &o->calls[i], n->window.calls[i]));
    return n->window.rank_max != NULL
               ? eval_compile(&op->x->eval, n->window.rank_max, &o->rank_limit)
               : STATUS_OK;
}

static void window_close(struct op *op)
{
    struct window_op *o = (struct window_op *)op;

    for (size_t i = 0; o->calls != NULL && i < op->node->window.count; i++)
        window_aggregate_free(o->calls[i].aggregate);
    row_store_free(o->rows.store);
}

/* Whether the result of a row never depends on later rows. */
static bool only_looks_back(const struct plan_node *n)
{
    for (size_t i = 0; i < n->window.count; i++)
        if (!window_is_rank(n->window.calls[i]) && n->window.calls[i]->window.fn->oid != FN_LAG)
            return false;
    return true;
}

static bool limits_row_number(const struct plan_node *n)
{
    return n->window.calls[n->window.rank_call]->window.fn->oid == FN_ROW_NUMBER;
}

void window_expect_limit(struct op *op, struct row_limit limit)
{
    if (op->node->window.rank_max == NULL && only_looks_back(op->node))
        op_expect_limit(op->left, limit);
}

static status start_run_condition(struct window_op *o)
{
    const struct plan_node *n = o->op.node;
    datum                   value;
    bool                    is_null;

    TRY_RETURN(eval_one(o->rank_limit, &(struct eval_row){0}, o->op.arena, &value, &is_null));
    o->rank_max = is_null ? 1 : MAX(value.i, 1);
    if (n->window.partition_count == 0 && limits_row_number(n) && only_looks_back(n))
        op_expect_limit(
            o->op.left,
            (struct row_limit){.rows = (uint64_t)o->rank_max,
                               .top = o->rank_max < SORT_TOP_MAX ? (size_t)o->rank_max : 0});
    return STATUS_OK;
}

static status window_rewind(struct op *op)
{
    struct window_op *o = (struct window_op *)op;

    o->is_started = o->is_done = false;
    o->batch_rows = op_is_limited(op) ? KNOB(SCAN_FIRST_ROWS) : BATCH_ROWS_MAX;
    window_rows_rewind(&o->rows);
    for (size_t i = 0; i < op->node->window.count; i++)
        if (o->calls[i].aggregate != NULL)
            window_aggregate_rewind(o->calls[i].aggregate);
    TRY_RETURN(op_rewind(op->left));
    return o->rank_limit != NULL ? start_run_condition(o) : STATUS_OK;
}

/* ---- the functions ---- */

struct result {
    datum value;
    bool  is_null;
};

static status argument_at(struct window_op *o, const struct window_call *c, size_t arg,
                          int64_t position, struct result *out)
{
    struct kept_row row;

    TRY_RETURN(row_store_get(o->rows.store, position, &row));
    return eval_one(c->args[arg], &(struct eval_row){.values = row.values, .nulls = row.nulls},
                    o->op.rows, &out->value, &out->is_null);
}

static status partition_size(struct window_rows *w, int64_t *out)
{
    TRY_RETURN(window_rows_reach(w, INT64_MAX, out));
    *out -= w->partition_start;
    return STATUS_OK;
}

static status distribution(struct window_rows *w, uint32_t fn, struct result *out)
{
    int64_t size;

    TRY_RETURN(partition_size(w, &size));
    if (fn == FN_PERCENT_RANK) {
        out->value.f = (double)(w->peers.start - w->partition_start) / (double)MAX(size - 1, 1);
        return STATUS_OK;
    }
    TRY_RETURN(window_rows_find_peers(w));
    out->value.f = (double)(w->peers.end - w->partition_start) / (double)size;
    return STATUS_OK;
}

/* The first size % buckets buckets have one row more than the others. */
static status ntile(struct window_op *o, struct window_call *c, struct result *out)
{
    struct window_rows *w = &o->rows;
    int64_t             size, small, in_large, row;

    if (w->current == w->partition_start || c->buckets == 0) {
        c->buckets = 0;
        TRY_RETURN(argument_at(o, c, 0, w->current, out));
        if (out->is_null)
            return STATUS_OK;
        if (out->value.i <= 0)
            return status_new(ST_INVALID_NTILE, "argument of ntile must be greater than zero");
        c->buckets = out->value.i;
        c->buckets_row = w->current;
    }
    TRY_RETURN(partition_size(w, &size));
    small = size / c->buckets;
    in_large = size % c->buckets * (small + 1);
    row = w->current - c->buckets_row;
    out->value.i =
        1 + (row < in_large ? row / (small + 1) : size % c->buckets + (row - in_large) / small);
    return STATUS_OK;
}

/* lag() and lead() */
static status neighbour(struct window_op *o, struct window_call *c, struct result *out)
{
    struct window_rows *w = &o->rows;
    int64_t             at, end;

    out->value.i = 1;
    if (c->args[1] != NULL)
        TRY_RETURN(argument_at(o, c, 1, w->current, out));
    if (out->is_null)
        return STATUS_OK;
    c->step = c->expr->window.fn->oid < FN_LEAD ? -out->value.i : out->value.i;
    at = w->current + c->step;
    TRY_RETURN(window_rows_reach(w, at + 1, &end));
    if (at >= w->partition_start && at < end)
        return argument_at(o, c, 0, at, out);
    out->is_null = true;
    return c->args[2] != NULL ? argument_at(o, c, 2, w->current, out) : STATUS_OK;
}

/* first_value(), last_value() and nth_value() */
static status value_in_frame(struct window_op *o, const struct window_call *c, struct result *out)
{
    const struct span_of_rows *parts = c->frame->parts;
    int64_t                    skip = 0;

    if (c->args[1] != NULL) {
        TRY_RETURN(argument_at(o, c, 1, o->rows.current, out));
        if (out->is_null)
            return STATUS_OK;
        if (out->value.i <= 0)
            return status_new(ST_INVALID_NTH_VALUE,
                              "argument of nth_value must be greater than zero");
        skip = out->value.i;
    }
    for (size_t i = 0; c->expr->window.fn->oid == FN_LAST_VALUE && i < 3; i++)
        skip += parts[i].end - parts[i].start;
    skip = MAX(skip - 1, 0);
    for (size_t i = 0; i < 3; i++) {
        if (skip < parts[i].end - parts[i].start)
            return argument_at(o, c, 0, parts[i].start + skip, out);
        skip -= parts[i].end - parts[i].start;
    }
    out->is_null = true;
    return STATUS_OK;
}

/* Not inlined, which would enlarge the stack frame of every window in a chain. */
static NOINLINE status compute(struct window_op *o, struct window_call *c, struct result *out)
{
    struct window_rows *w = &o->rows;
    uint32_t            fn = c->expr->window.fn->oid;

    if (c->frame != NULL)
        TRY_RETURN(frame_place(c->frame, w, o->op.rows));
    if (c->aggregate != NULL)
        return window_aggregate_value(c->aggregate, c->frame, &out->value, &out->is_null);
    switch (fn) {
    case FN_ROW_POSITION:
        out->value.i = w->current;
        return STATUS_OK;
    case FN_ROW_NUMBER:
        out->value.i = w->current - w->partition_start + 1;
        return STATUS_OK;
    case FN_RANK:
        out->value.i = w->peers.start - w->partition_start + 1;
        return STATUS_OK;
    case FN_DENSE_RANK:
        out->value.i = w->current_group - w->first_group + 1;
        return STATUS_OK;
    case FN_PERCENT_RANK:
    case FN_CUME_DIST:
        return distribution(w, fn, out);
    case FN_NTILE:
        return ntile(o, c, out);
    default:
        return c->frame != NULL ? value_in_frame(o, c, out) : neighbour(o, c, out);
    }
}

/* ---- rows ---- */

/* The first position that the call may read for this row or a later one. */
static int64_t oldest_for(const struct window_rows *w, const struct window_call *c)
{
    const struct expr *e = c->expr;

    if (c->aggregate != NULL)
        return window_aggregate_oldest(c->aggregate, c->frame);
    if (e->window.fn->oid == FN_LAST_VALUE && e->window.def->exclusion == EXCLUDE_NOTHING)
        return c->frame->edges[FRAME_END] - 1;
    if (c->frame != NULL)
        return c->frame->parts[0].start;
    return c->has_fixed_step ? w->current + c->step : w->partition_start;
}

/* Whether the last window of the chain will fetch results from this node's rows: see
 * plan/windows.c. */
static bool is_stash(const struct plan_node *n)
{
    return n->kind == PLAN_WINDOW && n->window.calls[0]->window.fn->oid == FN_ROW_POSITION;
}

static void release_rows(struct window_op *o)
{
    int64_t oldest = o->rows.current;

    for (size_t i = 0; i < o->op.node->window.count; i++)
        oldest = MIN(oldest, oldest_for(&o->rows, &o->calls[i]));
    for (size_t i = 0; i < o->frame_count; i++)
        oldest = MIN(oldest, frame_oldest(&o->frames[i]));
    row_store_release(o->rows.store, MAX(oldest, o->rows.partition_start));
}

/* Values are copied: their page may leave memory before the batch is used. */
static status put_value(struct window_op *o, size_t column, size_t at, struct result r)
{
    struct column *c = &o->raw.columns[column];

    c->values[at] = r.value;
    c->nulls[at] = r.is_null;
    if (r.is_null || !o->shape.is_slice[column])
        return STATUS_OK;
    return row_value_copy(o->op.rows, r.value.s, &c->values[at].s);
}

/* Fetch the row's results from the stash nodes below. Those of the lowest node come first. */
static NOINLINE status fetch_results(struct window_op *o, size_t at)
{
    size_t  left = o->op.node->window.fetched_count, first = o->shape.count - left;
    int64_t position = o->raw.columns[0].values[at].i;

    for (struct op *op = o->op.left; left > 0; op = op->left) {
        struct kept_row row;

        if (!is_stash(op->node))
            continue;
        TRY_RETURN(row_store_get(((struct window_op *)op)->rows.store, position, &row));
        left -= op->node->window.kept_count;
        for (size_t i = 0; i < op->node->window.kept_count; i++)
            TRY_RETURN(
                put_value(o, first + left + i, at, (struct result){row.values[i], row.nulls[i]}));
        position = row.values[0].i;
    }
    return sql_maybe_yield(o->op.x->c);
}

/* A rank never falls within a partition, so no later row of it can pass the filter above. */
static void check_run_condition(struct window_op *o, int64_t rank)
{
    if (rank < o->rank_max || (rank == o->rank_max && !limits_row_number(o->op.node)))
        return;
    if (o->op.node->window.partition_count == 0)
        o->is_done = true;
    else
        o->rows.leaves_partition = true;
}

static status next_row(struct window_op *o, size_t at)
{
    size_t          inputs = o->rows.shape.count - 1;
    struct kept_row row;

    TRY_RETURN(window_rows_step(&o->rows));
    TRY_RETURN(row_store_get(o->rows.store, o->rows.current, &row));
    for (size_t i = 0; i < inputs; i++)
        TRY_RETURN(put_value(o, i, at, (struct result){row.values[i], row.nulls[i]}));
    for (size_t i = 0; i < o->op.node->window.count; i++) {
        struct result r = {0};

        TRY_RETURN(compute(o, &o->calls[i], &r));
        TRY_RETURN(put_value(o, inputs + i, at, r));
    }
    if (o->rank_limit != NULL)
        check_run_condition(o, o->raw.columns[inputs + o->op.node->window.rank_call].values[at].i);
    return o->op.node->window.fetched_count > 0 ? fetch_results(o, at) : STATUS_OK;
}

/* Whether the input's batch is exhausted. If so, a LIMIT above should get the rows so far first. */
static bool must_wait_for_input(const struct window_rows *w)
{
    return (w->current + 1 == w->count || w->leaves_partition) && !w->partition_ended &&
           (w->input == NULL || w->input_at == batch_live_count(w->input));
}

static status window_next(struct op *op, const struct batch **out)
{
    struct window_op *o = (struct window_op *)op;
    size_t            n = 0, bytes_max = arena_size(op->rows) + BATCH_BYTES_MAX;

    if (o->is_done)
        return STATUS_NO_DATA;
    o->batch_rows = MIN(o->batch_rows, op->x->eval.batch_rows);
    for (size_t i = 0; !o->is_started && i < o->frame_count; i++)
        TRY_RETURN(frame_rewind(&o->frames[i], op));
    o->is_started = true;
    do {
        status st = next_row(o, n);

        if (st == STATUS_NO_DATA && n > 0)
            break;
        TRY_RETURN(op_defer_error(op, st, n));
        if (!st_ok(op->failure))
            break;
    } while (++n < o->batch_rows && !o->is_done && arena_size(op->rows) < bytes_max &&
             !must_wait_for_input(&o->rows) && !op->node->raw_has_effects);
    if (st_ok(op->failure) && !is_stash(op->node))
        release_rows(o);
    o->batch_rows = op_next_batch_rows(op, o->batch_rows);
    o->raw.rows = n;
    *out = &o->raw;
    return sql_maybe_yield(op->x->c);
}

const struct op_class op_window = {.size = sizeof(struct window_op),
                                   .open = window_open,
                                   .rewind = window_rewind,
                                   .next = window_next,
                                   .close = window_close};
