#include "sql/exec/distributed/join_inputs.h"

#include "range/pb.h"
#include "sql/eval/early.h"
#include "sql/exec/distributed/fragment_match.h"

enum {
    BROADCAST_SIZE_MAX = 2 << 20, /* of all broadcast sides together */
    TINY_ROWS_MAX = 8,
    LARGE_BROADCAST_ROWS_MAX = 150000, /* more would hardly fit */
    COPY_VALUES_MAX = 2000000,
};

/* *is_read stays false if there are too many rows, or a row raises an error. The join defers that
 * error. */
static status read_rows(struct op *right, uint64_t rows_max, size_t *budget, struct arena *a,
                        Distributed__Rows *out, bool *is_read)
{
    SCOPED(buf) struct buf rows = {0};
    struct row_shape       shape;
    const struct batch    *b;
    uint64_t               count = 0;
    slice                  kept;
    status                 st = STATUS_OK;

    buf_init_in(&rows, a);
    row_shape_of(right->x, right->node, &shape);
    while (count <= rows_max && rows.size + count <= *budget && st_ok(st = op_next(right, &b))) {
        rows_pack(&shape, b, &rows);
        count += batch_live_count(b);
        TRY_RETURN(mem_account_check(&right->x->account));
    }
    if (st != STATUS_NO_DATA)
        return drop_failed_restriction(st);
    TRY_RETURN(arena_try_copy(a, buf_slice(&rows), &kept));
    *budget -= kept.size;
    out->data = pb_bytes(kept);
    out->count = count;
    *is_read = true;
    return STATUS_OK;
}

/* A probe costs several times as much as a row that is broadcast and hashed. */
bool input_may_broadcast(const struct plan_node *join, size_t range_count)
{
    double rows = join->right->rows;

    return rows <= BROADCAST_ROWS_MAX ||
           (rows <= LARGE_BROADCAST_ROWS_MAX && rows * (double)range_count <= 2 * join->left->rows);
}

/* If every node has a full copy, all probes are local. That pays off if all copies together have
 * fewer rows than the left side. */
static bool is_worth_copies(const struct plan_node *join, size_t node_count)
{
    return join->right->rows * (double)node_count <= join->left->rows &&
           join->right->rows * (double)(join->right->output_count + 1) <= COPY_VALUES_MAX;
}

static status read_side(const struct inputs_options *o, size_t at, size_t *budget, struct arena *a,
                        struct inputs *in, bool *is_read)
{
    struct op         *join = o->source->steps[1 + at];
    struct bucket_list to = *o->nodes;
    bool may_repartition = to.count > 0 && fragment_may_repartition(o->source, join->node);

    if (input_may_broadcast(join->node, o->range_count)) {
        TRY_RETURN(read_rows(join->right,
                             may_repartition && o->repartitions_early ? TINY_ROWS_MAX : UINT64_MAX,
                             budget, a, in->rows[at], is_read));
        if (*is_read || !may_repartition)
            return STATUS_OK;
        TRY_RETURN(op_rewind(join->right));
    }
    to.are_copies = is_worth_copies(join->node, to.count);
    if (may_repartition)
        TRY_RETURN(repartition_start(join, &to, o->report, a, &in->repartitions[at]));
    *is_read = in->repartitions[at] != NULL;
    return STATUS_OK;
}

static bool is_hash_join(const struct op *op)
{
    return op->node->kind == PLAN_HASH_JOIN;
}

/* From the last join downwards, as the joins themselves would read them. */
status inputs_read(const struct inputs_options *o, struct arena *a, struct inputs *out,
                   bool *are_read)
{
    struct op *const *joins = o->source->steps + 1;
    size_t            count = o->source->step_count - 1, at = count, budget = BROADCAST_SIZE_MAX;

    for (*are_read = true; *are_read && at > 0;) {
        out->rows[--at] = ARENA_NEW(a, Distributed__Rows);
        distributed__rows__init(out->rows[at]);
        *are_read = !is_hash_join(joins[at]);
        if (is_hash_join(joins[at]))
            TRY_RETURN(read_side(o, at, &budget, a, out, are_read));
    }
    for (; !*are_read && at < count; at++)
        if (is_hash_join(joins[at]))
            TRY_RETURN(op_rewind(joins[at]->right));
    return STATUS_OK;
}

void inputs_end(struct inputs *in)
{
    for (size_t i = 0; i < ARRAY_LEN(in->repartitions); i++)
        repartition_end(in->repartitions[i]);
}
