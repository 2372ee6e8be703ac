#include "sql/exec/pieces/distribute.h"

#include "cluster/version.h"
#include "kv/delegate.h"
#include "range/pb.h"
#include "range/span.h"
#include "sql/exec/pieces/dispatch.h"
#include "sql/exec/pieces/stand_in.h"
#include "sql/exec/scan_spans.h"
#include "txn/delegate.h"
#include "txn/past.h"

enum {
    SCAN_COST_MIN = 20000, /* about 15,000 rows; fewer come in a few messages anyway */
    SPANS_MAX = 64,
    INPUT_ROWS_MAX = 20000, /* of a right side, as the planner expects them */
    INPUTS_SIZE_MAX = 1 << 20,
    PIECE_MEMORY = 16 << 20,
    MEMORY_ROOM_MIN = 4 * PIECE_MEMORY, /* a statement with less must be able to spill */
};

struct distributed {
    struct arena          *arena; /* of all this */
    struct fragment_source source;
    Pieces__Request        work;
    struct dispatch       *dispatch;
    struct op             *stand_in; /* gives the operator's rows */
};

/* ---- which steps ---- */

static bool scan_may_leave(const struct op *op)
{
    const struct plan_scan *s = &op->node->scan;

    return op->node->child_count == 0 && !op->is_loose && !s->unique_point && !s->reverse &&
           !s->by_ctid && !s->reads_row && !s->locked_above && !s->is_for_update &&
           !s->index->may_be_stale && !index_is_inverted(s->index->desc);
}

/* Whether it can be read a second time, if it turns out to be too large to send. */
static bool is_repeatable(const struct plan_node *n)
{
    if (n == NULL)
        return true;
    switch (n->kind) {
    case PLAN_SCAN:
    case PLAN_VALUES_SCAN:
    case PLAN_SUBQUERY_SCAN:
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
    case PLAN_AGGREGATE:
    case PLAN_SORT:
    case PLAN_UNIQUE:
    case PLAN_MATERIALIZE:
        return is_repeatable(n->left) && is_repeatable(n->right);
    default:
        return false;
    }
}

/* A LEFT JOIN gives its unmatched rows behind each batch, so their place would depend on the pieces. An
 * inner join may multiply its rows, so something above must reduce them. */
static bool join_may_leave(const struct op *op, enum fragment_top top)
{
    const struct plan_node *n = op->node;

    return (n->join.kind == JOIN_SEMI || n->join.kind == JOIN_ANTI ||
            (n->join.kind == JOIN_INNER && top != TOP_ROWS)) &&
           !n->join.builds_left && n->right->rows <= INPUT_ROWS_MAX && op->x->eval.effects == 0 &&
           is_repeatable(n->right);
}

static void find_top(const struct op *op, struct fragment_source *f)
{
    const struct op *above = op->parent;

    if (op->node->kind == PLAN_AGGREGATE) {
        f->top = TOP_PARTIALS;
        f->top_node = op->node;
    } else if (above != NULL && above->node->kind == PLAN_SORT &&
               above->node->sort.presorted == 0 && sort_top(above) > 0) {
        f->top = TOP_FIRST;
        f->top_node = above->node;
        f->kept = sort_top(above);
    }
}

/* False: the operator is not the top of a fragment. */
static bool find_steps(struct op *op, struct fragment_source *f)
{
    struct op *last = op->node->kind == PLAN_AGGREGATE ? op->left : op, *at = last;

    find_top(op, f);
    for (f->step_count = 1; at->node->kind == PLAN_HASH_JOIN; at = at->left)
        if (f->step_count++ > FRAGMENT_JOINS_MAX || !join_may_leave(at, f->top))
            return false;
    if (at->node->kind != PLAN_SCAN || !scan_may_leave(at))
        return false;
    for (size_t i = f->step_count; i-- > 0; last = last->left)
        f->steps[i] = last;
    /* A sorted group that precedes a failing row may be all that a LIMIT wants. */
    return f->top != TOP_PARTIALS || op->node->aggregate.strategy != AGG_SORTED ||
           op_is_read_whole(op);
}

/* ---- whether ---- */

static bool statement_may_distribute(const struct execution *x)
{
    const struct sql_context *c = x->c;

    return c->setting_get != NULL && c->txn != NULL && x->present == NULL &&
           !kv_is_alone(txn_system_kv(txn_system_of(c->txn))) && txn_may_delegate(c->txn) &&
           !x->eval.changes_settings && gate_is_open(txn_system_of(c->txn), GATE_DISTRIBUTION);
}

static bool has_memory_to_spare(const struct mem_account *a)
{
    for (; a != NULL; a = a->parent)
        if (a->limit != 0 && a->used + MEMORY_ROOM_MIN > a->limit)
            return false;
    return true;
}

/* Every replica of a GLOBAL table serves its reads. */
static bool is_worth_it(const struct op *op, const struct fragment_source *f)
{
    const struct plan_node *scan = f->steps[0]->node;
    double                  sent = f->top == TOP_FIRST ? (double)f->kept : op->node->rows;

    if (scan->total < SCAN_COST_MIN || 2 * sent > scan->total ||
        scan->scan.layout->desc->locality == LOCALITY_GLOBAL)
        return false;
    if (f->top == TOP_ROWS && (!op_is_read_whole(op) || (op->node == scan && scan->filter == NULL)))
        return false;
    return has_memory_to_spare(&op->x->account);
}

static bool is_all_here(const struct execution *x, const struct kv_span *spans, size_t count,
                        struct arena *a)
{
    struct kv *kv = txn_system_kv(txn_system_of(x->c->txn));

    for (size_t i = 0; i < count; i++) {
        slice key = spans[i].start;

        while (key.size > 0 && key_is_below(key, spans[i].end)) {
            struct kv_place at = kv_locate(kv, key, a);

            if (at.node != kv_node_id(kv))
                return false;
            key = at.end;
        }
    }
    return true;
}

/* ---- the right sides of joins ---- */

/* *out stays NULL if the rows exceed *room, or one of them fails: the join defers that error. */
static status read_input(struct op *right, struct arena *a, size_t *room, Pieces__Rows **out)
{
    SCOPED(buf) struct buf rows = {0};
    struct row_shape       shape;
    const struct batch    *b;
    uint64_t               count = 0;
    slice                  kept;
    status                 st = STATUS_OK;

    buf_init_in(&rows, a);
    row_shape_of(right->x, right->node, &shape);
    while (rows.size + count <= *room && st_ok(st = op_next(right, &b))) {
        rows_pack(&shape, b, &rows);
        count += batch_live_count(b);
        TRY_RETURN(mem_account_check(&right->x->account));
    }
    if (st_ok(st) || is_row_error(st)) {
        st_clear(st);
        return STATUS_OK;
    }
    if (st != STATUS_NO_DATA)
        return st;
    TRY_RETURN(arena_try_copy(a, buf_slice(&rows), &kept));
    *room -= kept.size;
    *out = ARENA_NEW(a, Pieces__Rows);
    pieces__rows__init(*out);
    (*out)->data = pb_bytes(kept);
    (*out)->count = count;
    return STATUS_OK;
}

/* From the last join downwards, as the joins themselves would read them. If *are_read is false, the
 * right sides are rewound. */
static status read_inputs(struct distributed *d, bool *are_read)
{
    size_t count = d->source.step_count - 1, at = count, room = INPUTS_SIZE_MAX;

    d->work.n_inputs = count;
    d->work.inputs = ARENA_ARRAY(d->arena, Pieces__Rows *, count);
    for (*are_read = true; *are_read && at > 0; at--) {
        TRY_RETURN(
            read_input(d->source.steps[at]->right, d->arena, &room, &d->work.inputs[at - 1]));
        *are_read = d->work.inputs[at - 1] != NULL;
    }
    while (!*are_read && at < count)
        TRY_RETURN(op_rewind(d->source.steps[++at]->right));
    return STATUS_OK;
}

/* ---- the operators at the gateway ---- */

static status open_stand_in(struct op *op, struct distributed *d)
{
    struct row_giver *g = dispatch_giver(d->dispatch);

    return stand_in_open(op->x, d->arena,
                         d->source.top == TOP_PARTIALS ? node_of_partials(d->arena, g, op->node)
                                                       : node_of_outputs(d->arena, g, op->node),
                         &d->stand_in);
}

static status start(struct op *op, struct distributed *d, struct dispatch_options *o)
{
    o->report = ARENA_NEW(op->x->arena, struct piece_report);
    o->report->top = d->source.top;
    TRY_RETURN(dispatch_open(d->arena, o, &d->dispatch));
    TRY_RETURN(open_stand_in(op, d));
    for (size_t i = 0; i < d->source.step_count; i++)
        d->source.steps[i]->stats.in_pieces = true;
    op->stats.pieces = o->report;
    op->gets_outputs = d->source.top != TOP_PARTIALS;
    return STATUS_OK;
}

static status encode(struct distributed *d, bool *is_sendable)
{
    SCOPED(buf) struct buf fragment = {0};

    buf_init_in(&fragment, d->arena);
    TRY_RETURN(fragment_encode(&d->source, &fragment, is_sendable));
    pieces__request__init(&d->work);
    d->work.memory_max = PIECE_MEMORY;
    d->work.fragment = pb_bytes(arena_copy(d->arena, buf_slice(&fragment)));
    return arena_check(d->arena);
}

/* Leaves d->stand_in NULL if the operator is to run as usual. */
static status try_to_start(struct op *op, struct distributed *d, enum use_mode mode)
{
    struct dispatch_options o = {
        .source = &d->source, .work = &d->work, .begins_tiny = mode == USE_FORCED};
    struct kv_span *spans;
    bool            is_possible;

    TRY_RETURN(scan_spans(d->source.steps[0], d->arena, SPANS_MAX, &spans, &o.span_count));
    if (spans == NULL || (mode == USE_AUTO && is_all_here(op->x, spans, o.span_count, d->arena)))
        return STATUS_OK;
    o.spans = spans;
    TRY_RETURN(encode(d, &is_possible));
    if (is_possible)
        TRY_RETURN(read_inputs(d, &is_possible));
    return is_possible ? start(op, d, &o) : STATUS_OK;
}

status distribute(struct op *op)
{
    struct fragment_source source = {0};
    enum use_mode          mode = op->x->c->settings.distribution;
    struct arena          *a;
    status                 st;

    op->may_distribute = false;
    if (mode == USE_OFF || !statement_may_distribute(op->x) || !find_steps(op, &source) ||
        (mode == USE_AUTO && !is_worth_it(op, &source)))
        return STATUS_OK;
    a = arena_new(arena_heap(op->arena), &op->x->account);
    op->distributed = ARENA_NEW(a, struct distributed);
    *op->distributed = (struct distributed){.arena = a, .source = source};
    st = try_to_start(op, op->distributed, mode);
    if (!st_ok(st) || op->distributed->stand_in == NULL)
        distributed_end(op);
    return st;
}

status distributed_next(struct op *op, const struct batch **out)
{
    struct op *stand_in = op->distributed->stand_in;
    status     st = op_next(stand_in, out);

    stand_in_report(stand_in, op);
    return st;
}

void distributed_end(struct op *op)
{
    struct distributed *d = op->distributed;

    op->distributed = NULL;
    op->gets_outputs = false;
    op_close(d->stand_in);
    dispatch_close(d->dispatch);
    arena_free(d->arena);
}
