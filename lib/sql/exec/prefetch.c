#include "sql/exec/prefetch.h"

#include <string.h>

#include "sql/eval/early.h"
#include "sql/exec/scan/inherit_scan.h"
#include "sql/sequence/sequence.h"

enum { GATHERED_ROWS = EXPECTED_ROWS_MAX / 4, GATHERED_SIZE = 1 << 20 }; /* either suffices */

static bool drains_its_input(const struct op *op)
{
    switch (op->node->kind) {
    case PLAN_RESULT:
    case PLAN_SUBQUERY_SCAN:
    case PLAN_SORT:
    case PLAN_UNIQUE:
    case PLAN_AGGREGATE:
    case PLAN_LOCK_ROWS:
    case PLAN_MODIFY:
        return true;
    default:
        return false;
    }
}

bool op_is_drained(const struct op *op)
{
    const struct op *at = op->x->root;

    if (op->x->is_taken_in_parts)
        return false;
    while (at != NULL && at != op && drains_its_input(at))
        at = at->left;
    return at == op;
}

/* ---- inner sides ---- */

/* The scan that the operator reads first, if only the outer values determine what it reads. */
static struct op *first_scan(struct op *op, const struct outer_rows *rows)
{
    while (op != NULL &&
           (op->node->kind == PLAN_RESULT || op->node->kind == PLAN_LIMIT ||
            op->node->kind == PLAN_SORT || op->node->kind == PLAN_AGGREGATE ||
            op->node->kind == PLAN_NESTED_LOOP || op->node->kind == PLAN_SUBQUERY_SCAN ||
            op->node->kind == PLAN_WINDOW || op->node->kind == PLAN_UNIQUE))
        op = op->left;
    if (op == NULL ||
        !(op->node->kind == PLAN_INHERIT_SCAN ? inherit_can_expect(op)
                                              : op->node->kind == PLAN_SCAN && scan_can_expect(op)))
        return NULL;
    for (size_t i = 0; i < rows->value_count; i++) {
        if (expr_effects(rows->values[i], EFFECT_SUBQUERY | EFFECTS_ONLY_IN_TURN) != 0)
            return NULL;
    }
    return op;
}

static status expect_each(struct op *scan, const struct outer_rows *rows, bool second_pass)
{
    status st = STATUS_OK;

    txn_expect_list(scan->x->c->txn);
    for (size_t i = 0; st_ok(st) && i < rows->count; i++) {
        st = rows->bind_row(rows->ctx, i);
        if (st_ok(st))
            st = scan->node->kind == PLAN_SCAN ? scan_expect(scan, second_pass)
                                               : inherit_expect(scan, second_pass);
    }
    return st == STATUS_NO_DATA ? STATUS_OK : drop_failed_restriction(st);
}

status op_expect_runs(struct op *op, const struct outer_rows *rows)
{
    struct op *scan = rows->count > 1 && rows->value_count > 0 ? first_scan(op, rows) : NULL;

    if (scan == NULL)
        return STATUS_OK;
    TRY_RETURN(expect_each(scan, rows, false));
    return expect_each(scan, rows, true);
}

/* ---- sequences ---- */

static bool is_plain_argument(const struct expr *e)
{
    return e->kind == EXPR_CONST || e->kind == EXPR_PARAM ||
           (e->kind == EXPR_CAST && is_plain_argument(e->cast.arg)) ||
           (e->kind == EXPR_CALL && e->call.is_cast && is_plain_argument(e->call.args[0]));
}

/* Count the nextval() calls that are certain to be made. False: something else is volatile. */
static bool count_takers(const struct expr *e, size_t *count)
{
    if (e->kind == EXPR_CAST)
        return count_takers(e->cast.arg, count);
    if (e->kind != EXPR_CALL)
        return expr_is_stable(e);
    if (e->call.fn->volatility == VOLATILITY_VOLATILE) {
        ++*count;
        return (e->call.fn->effects & EFFECT_NEXTVAL) != 0 && is_plain_argument(e->call.args[0]);
    }
    for (size_t i = 0; i < e->call.arg_count; i++) {
        if (!count_takers(e->call.args[i], count))
            return false;
    }
    return true;
}

bool expr_takes_value(const struct expr *e)
{
    size_t count = 0;

    return count_takers(e, &count) && count == 1;
}

void values_will_be_taken(struct execution *x, size_t count)
{
    if (x->c->sequences == NULL || x->reads_sequences)
        return;
    sequence_expect(x->c->sequences, count);
    x->has_expected_values = true;
}

void values_were_taken(struct execution *x)
{
    bool took_ahead = x->c->sequences != NULL && sequence_expect_no_more(x->c->sequences);

    if (x->feed != NULL && (took_ahead || x->feed->line >= SEQUENCE_MANY))
        x->feed->must_count = true;
}

uint64_t execution_calls(const struct execution *x)
{
    return x->c->sequences != NULL ? sequence_calls(x->c->sequences) : 0;
}

void execution_rewind_calls(struct execution *x, uint64_t position)
{
    if (x->c->sequences != NULL)
        sequence_rewind(x->c->sequences, position);
}

void op_row_calls(const struct op *op, const struct batch *b, uint64_t *out)
{
    uint64_t calls = execution_calls(op->x);
    size_t   count = batch_live_count(b);

    for (size_t i = 0; i < count; i++)
        out[i] = op_takes_ahead(op) ? calls - (count - 1 - i) : calls;
}

/* ---- coalescing batches ---- */

static const struct batch *batch_of_rows(struct arena *a, const struct kept_row *rows, size_t count,
                                         size_t column_count)
{
    struct batch *b = ARENA_NEW(a, struct batch);

    b->rows = count;
    b->column_count = column_count;
    b->columns = ARENA_ARRAY(a, struct column, column_count);
    for (size_t i = 0; i < column_count; i++) {
        b->columns[i].may_be_null = true;
        b->columns[i].values = ARENA_ARRAY(a, datum, count);
        b->columns[i].nulls = ARENA_ARRAY(a, bool, count);
    }
    for (size_t i = 0; i < count; i++)
        row_put(&rows[i], column_count, b->columns, i);
    return b;
}

status op_gather(struct op *op, struct arena *a, const struct batch **b, uint64_t **calls,
                 status *rest)
{
    struct kept_row *rows = NULL;
    size_t           count = 0, capacity = 0, calls_capacity = 0;

    *rest = STATUS_OK;
    if (batch_live_count(*b) >= GATHERED_ROWS)
        return STATUS_OK;
    if (op->gathered.types == NULL)
        row_shape_of(op->x, op->node, &op->gathered);
    *calls = NULL;
    do {
        while (count + batch_live_count(*b) > calls_capacity)
            *calls = arena_double(a, *calls, &calls_capacity, sizeof **calls);
        op_row_calls(op, *b, *calls + count);
        for (size_t i = 0; i < batch_live_count(*b); i++) {
            ARENA_GROW(a, rows, count, capacity);
            rows[count++] = row_keep(a, &op->gathered, (*b)->columns, batch_live_row(*b, i));
        }
    } while (count < GATHERED_ROWS && arena_size(a) < GATHERED_SIZE &&
             st_ok(*rest = op_next(op, b)));
    if (status_code(*rest) == ST_SERIALIZATION || status_code(*rest) == ST_DEADLOCK) {
        status st = *rest;

        *rest = STATUS_OK;
        return st;
    }
    *b = batch_of_rows(a, rows, count, op->gathered.count);
    return STATUS_OK;
}
