/* LIMIT and OFFSET. */
#include "sql/exec/limit.h"

#include "sql/exec/op_vectors.h"
#include "sql/exec/prefetch.h"
#include "sql/exec/scan/inherit_scan.h"
#include "txn/batch.h"

/* ---- announcing the rows that are needed ---- */

void op_expect_limit(struct op *op, struct row_limit limit)
{
    struct row_limit of_input = op->filter == NULL ? limit : (struct row_limit){0};

    switch (op->node->kind) {
    case PLAN_SCAN:
        scan_expect_limit(op, limit.rows);
        break;
    case PLAN_INHERIT_SCAN:
        inherit_expect_limit(op, limit.rows);
        break;
    case PLAN_LOCK_ROWS: /* an operand of a UNION ALL would lock rows that nobody reads */
        lock_expect_limit(op, op->parent->node->kind == PLAN_LIMIT ? limit.rows : 0);
        break;
    case PLAN_SORT:
        sort_set_top(op, of_input.top);
        break;
    case PLAN_APPEND:
        append_expect_limit(op, of_input);
        break;
    case PLAN_WINDOW:
        window_expect_limit(op, of_input);
        break;
    case PLAN_SUBQUERY_SCAN:
        op_expect_limit(op->left, of_input);
        break;
    default:
        break;
    }
}

void op_expect_offset(struct op *op, uint64_t skipped, uint64_t rows)
{
    if (!op->node->may_skip)
        return;
    if (op->node->kind == PLAN_SCAN)
        scan_expect_offset(op, skipped, rows);
    else if (op->node->kind == PLAN_INHERIT_SCAN)
        inherit_expect_offset(op, skipped, rows);
    else
        op_expect_offset(op->left, skipped, rows);
}

bool op_is_limited(const struct op *op)
{
    for (const struct op *above; (above = op->parent) != NULL; op = above) {
        const struct plan_node *n = above->node;

        if (n->kind == PLAN_LIMIT && n->limit.limit != NULL)
            return true;
        if (n->kind == PLAN_WINDOW && n->window.rank_max != NULL && n->window.partition_count == 0)
            return true;
        if ((n->kind == PLAN_SORT && n->sort.presorted == 0) ||
            (n->kind == PLAN_AGGREGATE && n->aggregate.strategy != AGG_SORTED) ||
            (n->kind == PLAN_HASH_JOIN && n->join.builds_left) || n->kind == PLAN_SET_OP ||
            (n->kind != PLAN_MERGE_JOIN && op == above->right))
            return false;
    }
    return false;
}

/* With rows on other nodes, each batch costs a round trip. */
size_t op_next_batch_rows(const struct op *op, size_t rows)
{
    bool is_slow = rows < op->x->eval.batch_rows && op_is_limited(op) && op->x->c->txn != NULL &&
                   !txn_should_read_ahead(op->x->c->txn);

    return MIN(is_slow ? rows + rows / 4 + 1 : 4 * rows, op->x->eval.batch_rows);
}

/* ---- the operator ---- */

struct limit_op {
    struct op        op;
    struct eval     *limit, *offset;
    struct batch     loaded, cut;
    struct row_shape shape;
    struct kept_row  last; /* WITH TIES: the row that filled the limit */
    uint16_t        *selection;
    int64_t          skip, left;
    bool             unlimited, full;
    uint64_t         candidates; /* that a candidate limit reads; one more row ends its ties */
};

static status limit_open(struct op *op)
{
    struct limit_op        *o = (struct limit_op *)op;
    const struct plan_node *n = op->node;

    o->selection = ARENA_ARRAY(op->x->arena, uint16_t, op->x->eval.batch_rows);
    row_shape_from_types(op->x, n->raw_types, n->raw_count, &o->shape);
    if (n->limit.limit != NULL)
        TRY_RETURN(eval_compile(&op->x->eval, n->limit.limit, &o->limit));
    if (n->limit.offset != NULL)
        TRY_RETURN(eval_compile(&op->x->eval, n->limit.offset, &o->offset));
    return STATUS_OK;
}

static status count_of(struct limit_op *o, struct eval *e, const char *what, enum status_code code,
                       int64_t missing, int64_t *out, bool *is_null)
{
    struct eval_row none = {0};
    datum           v;

    *out = missing;
    *is_null = true;
    if (e == NULL)
        return STATUS_OK;
    TRY_RETURN(eval_one(e, &none, o->op.arena, &v, is_null));
    if (*is_null)
        return STATUS_OK;
    if (v.i < 0)
        return status_new(code, "%s must not be negative", what);
    *out = v.i;
    return STATUS_OK;
}

static status limit_rewind(struct op *op)
{
    struct limit_op *o = (struct limit_op *)op;
    struct row_limit limit = {0};
    bool             no_offset;

    TRY_RETURN(count_of(o, o->offset, "OFFSET", ST_INVALID_OFFSET, 0, &o->skip, &no_offset));
    TRY_RETURN(count_of(o, o->limit, "LIMIT", ST_INVALID_LIMIT, 0, &o->left, &o->unlimited));
    o->full = !o->unlimited && o->left == 0;
    if (UNLIKELY(op->node->limit.takes_candidates)) {
        o->left += MIN(o->skip, INT64_MAX - o->left);
        o->skip = 0;
        o->candidates = (uint64_t)o->left + op->node->limit.with_ties;
    }
    TRY_RETURN(op_rewind(op->left));
    limit.rows = o->unlimited ? 0 : (uint64_t)o->left + (uint64_t)o->skip;
    if (!op->node->limit.with_ties && o->left < SORT_TOP_MAX && o->skip < SORT_TOP_MAX)
        limit.top = (size_t)limit.rows;
    op_expect_limit(op->left, limit);
    return STATUS_OK;
}

/* The next batch that has a row after the offset. The columns of the others are never loaded. */
static status next_after_offset(struct limit_op *o, const struct batch **out)
{
    while (o->skip > 0) {
        const struct vector_batch *vectors;
        size_t                     count;

        op_expect_offset(o->op.left, (uint64_t)o->skip, (uint64_t)o->left);
        TRY_RETURN(op_next_either(o->op.left, &vectors, out));
        count = *out != NULL ? batch_live_count(*out) : vectors->live.count;
        if ((int64_t)count >= o->skip)
            op_expect_offset(o->op.left, 0, (uint64_t)o->left);
        if ((int64_t)count > o->skip) {
            if (*out != NULL)
                return STATUS_OK;
            *out = &o->loaded;
            return batch_of_vectors(vectors, o->op.rows, &o->loaded);
        }
        o->skip -= (int64_t)count;
        TRY_RETURN(sql_check_interrupts(o->op.x->c));
    }
    return op_next(o->op.left, out);
}

/* Does the row belong to the result? Counts it. */
static bool take_row(struct limit_op *o, const struct batch *b, size_t row, bool *stop)
{
    if (o->skip > 0) {
        o->skip--;
        return false;
    }
    if (o->unlimited)
        return true;
    if (o->left > 0) {
        if (--o->left == 0 && o->op.node->limit.with_ties) {
            arena_reset(o->op.arena);
            o->last = row_keep(o->op.arena, &o->shape, b->columns, row);
        } else if (o->left == 0) {
            o->full = true;
        }
        return true;
    }
    *stop = !row_has_keys_of(&o->op, o->op.node->limit.keys, o->op.node->limit.key_count, &o->last,
                             b, row);
    o->full = *stop;
    return !*stop;
}

static status limit_next(struct op *op, const struct batch **out)
{
    struct limit_op    *o = (struct limit_op *)op;
    const struct batch *b;
    size_t              n = 0;

    while (n == 0) {
        bool stop = false;

        if (o->full)
            return STATUS_NO_DATA;
        TRY_RETURN(next_after_offset(o, &b));
        for (size_t i = 0; i < batch_live_count(b) && !o->full && !stop; i++) {
            size_t row = batch_live_row(b, i);

            if (take_row(o, b, row, &stop))
                o->selection[n++] = (uint16_t)row;
        }
    }
    o->cut = *b;
    o->cut.selected = o->selection;
    o->cut.selected_count = n;
    *out = &o->cut;
    return STATUS_OK;
}

/* ---- candidate limits ---- */

static struct limit_op *candidate_limit_above(const struct op *op)
{
    for (struct op *above; (above = op->parent) != NULL && op != above->right; op = above)
        if (above->node->kind == PLAN_LIMIT)
            return above->node->limit.takes_candidates ? (struct limit_op *)above : NULL;
    return NULL;
}

uint64_t candidates_wanted(const struct op *op)
{
    const struct limit_op *o = candidate_limit_above(op);

    return o != NULL && !o->unlimited ? o->candidates : 0;
}

void candidates_take_all(const struct op *op)
{
    struct limit_op *o = candidate_limit_above(op);

    if (o != NULL)
        o->unlimited = true;
}

const struct op_class op_limit = {.size = sizeof(struct limit_op),
                                  .open = limit_open,
                                  .rewind = limit_rewind,
                                  .next = limit_next};
