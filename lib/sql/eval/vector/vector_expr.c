/* A node either computes values or, if it is a condition, selects rows. Each result can be
 * converted to the other. As in eval_batch.c, an operand sees only the rows for which SQL evaluates
 * it. */
#include "sql/eval/vector/vector_expr.h"

#include <string.h>

#include "sql/eval/eval_internal.h"
#include "sql/eval/vector/kernels.h"
#include "sql/eval/vector/loops.h"
#include "sql/eval/vector/memo.h"
#include "sql/types/container/array.h"
#include "sql/types/text/sql_ascii.h"

/* Deeper parts and longer lists go to eval.h, which needs less stack and no memory for each
 * batch. */
enum { DEPTH_MAX = 24, OPERANDS_MAX = 128 };

/* One evaluation. */
struct run {
    struct vector_batch *batch;
    struct arena        *a;
};

/* The rows at which a condition has the wanted value, and those at which it is null. */
struct outcome {
    struct live_rows yes, unknown;
};

/* Both get at least one row. */
typedef status compute_fn(struct vector_expr *x, struct run *r, struct live_rows live,
                          struct vector *out);
typedef status select_fn(struct vector_expr *x, struct run *r, struct live_rows live, bool wanted,
                         struct outcome *out);

struct vector_expr {
    struct eval         *e;
    compute_fn          *compute; /* one of the two is set */
    select_fn           *select;
    size_t               arg_count;
    struct vector_expr **args;
    bool                 is_slow;    /* it, or a part of it, makes a call for each row */
    bool                 is_operand; /* of a kernel: a slot converts its column for all its users */
    struct memo         *memo;       /* NULL: none */
    const struct expr   *memo_slot;
    union {
        value_kernel     *kernel;
        struct comparison comparison;
        struct like_kind  like;
        struct {
            struct member_list *members;
            bool                has_null;
        } in;
        struct {
            int   *positions; /* that eval.h reads */
            size_t count, capacity;
        } slots;
    };
};

/* ---- values and selections ---- */

static status load_column(struct run *r, int position, struct vector **out)
{
    *out = &r->batch->columns[position];
    return vector_load(*out, r->batch->live);
}

static status try_memo(struct vector_expr *x, struct run *r, struct live_rows live,
                       struct vector *out, bool *is_done)
{
    struct vector *column;

    *is_done = false;
    if (x->memo == NULL || vector_has_cheap_sizes(&r->batch->columns[x->memo_slot->slot.position]))
        return STATUS_OK;
    TRY_RETURN(load_column(r, x->memo_slot->slot.position, &column));
    column->type = x->memo_slot->type;
    return memo_compute(x->memo, column, live, r->a, out, is_done);
}

static void outcome_of_values(struct vector *v, struct live_rows live, bool wanted, struct arena *a,
                              struct outcome *out)
{
    struct live_rows known = rows_by_null(live, v->nulls, false, a);

    out->unknown = known.count < live.count ? rows_by_null(live, v->nulls, true, a) : no_rows(live);
    if (v->form == VECTOR_INTS) {
        const int64_t *ints = v->ints;

        SELECT_LIVE(out->yes, known, a, row, ints[row] == wanted);
    } else {
        vector_to_datums(v, known, a);
        SELECT_LIVE(out->yes, known, a, row, v->datums[row].b == wanted);
    }
}

static void values_of_outcome(struct outcome v, struct live_rows live, struct arena *a,
                              struct vector *out)
{
    int64_t *ints = VECTOR_ARRAY(a, int64_t, live);
    bool    *nulls = v.unknown.count > 0 ? ARENA_ARRAY(a, bool, live.size) : NULL;

    FOR_LIVE(live, row, ints[row] = 0);
    FOR_LIVE(v.yes, row, ints[row] = 1);
    if (nulls != NULL)
        FOR_LIVE(v.unknown, row, nulls[row] = true);
    *out = (struct vector){
        .form = VECTOR_INTS, .nulls = nulls, .ints = ints, .high = 1, .has_bounds = true};
}

static status compute(struct vector_expr *x, struct run *r, struct live_rows live,
                      struct vector *out)
{
    struct outcome outcome;
    bool           is_done;

    if (live.count == 0) { /* no rows, so nothing may fail */
        *out = vector_of_constant(x->e->expr->type, (datum){0}, true, live.size, r->a);
        return STATUS_OK;
    }
    TRY_RETURN(try_memo(x, r, live, out, &is_done));
    if (!is_done && x->compute != NULL) {
        TRY_RETURN(x->compute(x, r, live, out));
    } else if (!is_done) {
        TRY_RETURN(x->select(x, r, live, true, &outcome));
        values_of_outcome(outcome, live, r->a, out);
    }
    out->type = x->e->expr->type;
    return x->arg_count > 0 ? sql_maybe_yield(x->e->context->c) : STATUS_OK;
}

static status select_rows(struct vector_expr *x, struct run *r, struct live_rows live, bool wanted,
                          struct outcome *out)
{
    struct vector v;
    bool          is_done;

    if (live.count == 0) {
        *out = (struct outcome){live, live};
        return STATUS_OK;
    }
    TRY_RETURN(try_memo(x, r, live, &v, &is_done));
    if (!is_done && x->select != NULL) {
        TRY_RETURN(x->select(x, r, live, wanted, out));
    } else {
        if (!is_done)
            TRY_RETURN(x->compute(x, r, live, &v));
        v.type = OID_BOOL;
        outcome_of_values(&v, live, wanted, r->a, out);
    }
    return sql_maybe_yield(x->e->context->c);
}

/* ---- leaves ---- */

static status compute_slot(struct vector_expr *x, struct run *r, struct live_rows live,
                           struct vector *out)
{
    struct vector *column;

    TRY_RETURN(load_column(r, x->e->expr->slot.position, &column));
    column->type = x->e->expr->type;
    if (x->is_operand && column->form == VECTOR_DATUMS && live.count == r->batch->live.count &&
        !vector_to_ints(column, live, r->a))
        vector_to_floats(column, live, r->a);
    *out = *column;
    return STATUS_OK;
}

static status compute_slot_sizes(struct vector_expr *x, struct run *r, struct live_rows live,
                                 struct vector *out)
{
    const struct vector *column = &r->batch->columns[x->e->expr->slot.position];

    return vector_has_cheap_sizes(column) ? column->loader->load_sizes(column->loader, live, out)
                                          : compute_slot(x, r, live, out);
}

static status compute_uniform(struct vector_expr *x, struct run *r, struct live_rows live,
                              struct vector *out)
{
    datum v = {0};
    bool  null;

    TRY_RETURN(eval_one(x->e, &(struct eval_row){0}, r->a, &v, &null));
    *out = vector_of_constant(x->e->expr->type, v, null, live.size, r->a);
    return STATUS_OK;
}

static status compute_as_datums(struct vector_expr *x, struct run *r, struct live_rows live,
                                struct vector *out)
{
    struct column       *columns = ARENA_ARRAY(r->a, struct column, r->batch->column_count);
    const struct column *result;

    for (size_t i = 0; i < x->slots.count; i++) {
        int            position = x->slots.positions[i];
        struct vector *v;

        if (columns[position].values != NULL)
            continue;
        TRY_RETURN(load_column(r, position, &v));
        columns[position] = vector_column(v, live, r->a);
    }
    TRY_RETURN(eval_batch(x->e, columns, live.selected, live.count, r->a, &result));
    *out = vector_of_column(result, live.size);
    return STATUS_OK;
}

static status compute_relabelled(struct vector_expr *x, struct run *r, struct live_rows live,
                                 struct vector *out)
{
    return compute(x->args[0], r, live, out);
}

/* ---- calls ---- */

/* The arguments of a kernel. It may change the copies, for the rows that are not null. */
struct operands {
    struct vector    given[2], copies[2];
    const bool      *nulls;
    struct live_rows rows; /* without nulls */
};

static status compute_operands(struct vector_expr *x, struct run *r, struct live_rows live,
                               struct operands *out)
{
    out->nulls = NULL;
    for (size_t k = 0; k < x->arg_count; k++) {
        const bool *nulls;
        bool       *either;

        TRY_RETURN(compute(x->args[k], r, live, &out->given[k]));
        out->copies[k] = out->given[k];
        nulls = out->given[k].nulls;
        if (nulls == NULL || out->nulls == NULL) {
            out->nulls = nulls != NULL ? nulls : out->nulls;
            continue;
        }
        either = VECTOR_ARRAY(r->a, bool, live);
        for (size_t row = 0; row < live.size; row++)
            either[row] = nulls[row] | out->nulls[row];
        out->nulls = either;
    }
    out->rows = rows_by_null(live, out->nulls, false, r->a);
    return STATUS_OK;
}

static status call_function(struct vector_expr *x, const struct vector *args, struct live_rows live,
                            struct arena *a, struct vector *out)
{
    struct column        *columns = arena_alloc(a, x->arg_count * sizeof *columns);
    const struct column **pointers = arena_alloc(a, x->arg_count * sizeof *pointers), *result;

    for (size_t k = 0; k < x->arg_count; k++) {
        columns[k] = vector_column(&args[k], live, a);
        pointers[k] = &columns[k];
    }
    TRY_RETURN(eval_batch_call(x->e, pointers, live.selected, live.count, a, &result));
    *out = vector_of_column(result, live.size);
    return STATUS_OK;
}

static status compute_call(struct vector_expr *x, struct run *r, struct live_rows live,
                           struct vector *out)
{
    struct vector *args = arena_alloc(r->a, x->arg_count * sizeof *args);

    for (size_t k = 0; k < x->arg_count; k++)
        TRY_RETURN(compute(x->args[k], r, live, &args[k]));
    return call_function(x, args, live, r->a, out);
}

static status compute_by_kernel(struct vector_expr *x, struct run *r, struct live_rows live,
                                struct vector *out)
{
    struct operands o;

    TRY_RETURN(compute_operands(x, r, live, &o));
    *out = (struct vector){.type = x->e->expr->type};
    if (o.rows.count == 0 || !x->kernel(o.copies, o.rows, r->a, out))
        return call_function(x, o.given, live, r->a, out);
    out->nulls = o.rows.count < live.count ? o.nulls : NULL;
    return STATUS_OK;
}

/* Complete the selection of a kernel, or call the function if the kernel has declined. */
static status end_select(struct vector_expr *x, const struct operands *o, bool is_done,
                         struct live_rows live, bool wanted, struct arena *a, struct outcome *out)
{
    struct vector v;

    if (is_done) {
        out->unknown =
            o->rows.count < live.count ? rows_by_null(live, o->nulls, true, a) : no_rows(live);
        return STATUS_OK;
    }
    TRY_RETURN(call_function(x, o->given, live, a, &v));
    outcome_of_values(&v, live, wanted, a, out);
    return STATUS_OK;
}

static status select_comparison(struct vector_expr *x, struct run *r, struct live_rows live,
                                bool wanted, struct outcome *out)
{
    struct comparison how = x->comparison;
    struct operands   o;
    bool              is_done;

    TRY_RETURN(compute_operands(x, r, live, &o));
    how.holds ^= wanted ? 0 : HOLDS_ALWAYS;
    is_done = o.rows.count > 0 && select_compared(how, x->e->context->c, &o.copies[0], &o.copies[1],
                                                  o.rows, r->a, &out->yes);
    return end_select(x, &o, is_done, live, wanted, r->a, out);
}

static status select_by_like(struct vector_expr *x, struct run *r, struct live_rows live,
                             bool wanted, struct outcome *out)
{
    struct operands o;
    bool            is_done;

    TRY_RETURN(compute_operands(x, r, live, &o));
    is_done = o.rows.count > 0 &&
              select_like(x->like, &o.copies[0], &o.copies[1], wanted, o.rows, r->a, &out->yes);
    return end_select(x, &o, is_done, live, wanted, r->a, out);
}

/* ---- logic ---- */

enum mark { MARK_NONE, MARK_UNKNOWN, MARK_YES };

static void mark_rows(uint8_t *marks, struct live_rows rows, enum mark mark)
{
    FOR_LIVE(rows, row, marks[row] = (uint8_t)mark);
}

static struct live_rows rows_without(struct live_rows live, struct live_rows some, struct arena *a)
{
    uint8_t *marks;

    if (some.count == 0 || some.count == live.count)
        return some.count == 0 ? live : no_rows(live);
    marks = ARENA_ARRAY(a, uint8_t, live.size);
    mark_rows(marks, some, MARK_YES);
    SELECT_LIVE(live, live, a, row, marks[row] == MARK_NONE);
    return live;
}

/* The rows of both sets, which are parts of `live`. */
static struct live_rows rows_of_either(struct live_rows live, struct outcome v, struct arena *a)
{
    uint8_t *marks;

    if (v.unknown.count == 0)
        return v.yes;
    marks = ARENA_ARRAY(a, uint8_t, live.size);
    mark_rows(marks, v.yes, MARK_YES);
    mark_rows(marks, v.unknown, MARK_YES);
    SELECT_LIVE(live, live, a, row, marks[row] == MARK_YES);
    return live;
}

/* Every operand must return `wanted`. */
static status select_by_all(struct vector_expr *x, struct run *r, struct live_rows live,
                            bool wanted, struct outcome *out)
{
    uint8_t *marks = NULL;

    for (size_t k = 0; k < x->arg_count && live.count > 0; k++) {
        struct outcome v;

        TRY_RETURN(select_rows(x->args[k], r, live, wanted, &v));
        if (v.unknown.count > 0) {
            marks = marks != NULL ? marks : ARENA_ARRAY(r->a, uint8_t, live.size);
            mark_rows(marks, v.unknown, MARK_UNKNOWN);
        }
        live = rows_of_either(live, v, r->a);
    }
    *out = (struct outcome){live, no_rows(live)};
    if (marks != NULL) {
        SELECT_LIVE(out->yes, live, r->a, row, marks[row] == MARK_NONE);
        SELECT_LIVE(out->unknown, live, r->a, row, marks[row] == MARK_UNKNOWN);
    }
    return STATUS_OK;
}

static status select_by_any(struct vector_expr *x, struct run *r, struct live_rows live,
                            bool wanted, struct outcome *out)
{
    uint8_t         *marks = ARENA_ARRAY(r->a, uint8_t, live.size);
    struct live_rows open = live;
    bool             has_unknown = false;

    for (size_t k = 0; k < x->arg_count && open.count > 0; k++) {
        struct outcome v;

        TRY_RETURN(select_rows(x->args[k], r, open, wanted, &v));
        mark_rows(marks, v.yes, MARK_YES);
        mark_rows(marks, v.unknown, MARK_UNKNOWN);
        has_unknown |= v.unknown.count > 0;
        if (v.yes.count > 0 && k + 1 < x->arg_count)
            SELECT_LIVE(open, open, r->a, row, marks[row] != MARK_YES);
    }
    SELECT_LIVE(out->yes, live, r->a, row, marks[row] == MARK_YES);
    out->unknown = no_rows(live);
    if (has_unknown)
        SELECT_LIVE(out->unknown, live, r->a, row, marks[row] == MARK_UNKNOWN);
    return STATUS_OK;
}

static status select_and_or(struct vector_expr *x, struct run *r, struct live_rows live,
                            bool wanted, struct outcome *out)
{
    if ((x->e->expr->kind == EXPR_AND) == wanted)
        return select_by_all(x, r, live, wanted, out);
    return select_by_any(x, r, live, wanted, out);
}

static status select_not(struct vector_expr *x, struct run *r, struct live_rows live, bool wanted,
                         struct outcome *out)
{
    return select_rows(x->args[0], r, live, !wanted, out);
}

static status select_null_test(struct vector_expr *x, struct run *r, struct live_rows live,
                               bool wanted, struct outcome *out)
{
    struct vector v;

    TRY_RETURN(compute(x->args[0], r, live, &v));
    out->yes = rows_by_null(live, v.nulls, wanted != x->e->expr->unary.negated, r->a);
    out->unknown = no_rows(live);
    return STATUS_OK;
}

static status select_bool_test(struct vector_expr *x, struct run *r, struct live_rows live,
                               bool wanted, struct outcome *out)
{
    enum bool_test test = x->e->expr->unary.test;
    bool is_negated = test == TEST_NOT_TRUE || test == TEST_NOT_FALSE || test == TEST_NOT_UNKNOWN;

    TRY_RETURN(select_rows(x->args[0], r, live, test == TEST_TRUE || test == TEST_NOT_TRUE, out));
    if (test == TEST_UNKNOWN || test == TEST_NOT_UNKNOWN)
        out->yes = out->unknown;
    if (wanted == is_negated)
        out->yes = rows_without(live, out->yes, r->a);
    out->unknown = no_rows(live);
    return STATUS_OK;
}

/* With a null in the list, a value that is not found gives null. */
static status select_in(struct vector_expr *x, struct run *r, struct live_rows live, bool wanted,
                        struct outcome *out)
{
    bool            wants_members = wanted != x->e->expr->binary.all;
    struct operands o;

    TRY_RETURN(compute_operands(x, r, live, &o));
    if (o.rows.count > 0)
        out->yes = select_members(x->in.members, &o.copies[0], wants_members || x->in.has_null,
                                  o.rows, r->a);
    else
        out->yes = o.rows;
    out->unknown = rows_without(live, x->in.has_null ? out->yes : o.rows, r->a);
    if (x->in.has_null && !wants_members)
        out->yes = no_rows(live);
    return STATUS_OK;
}

/* ---- CASE and COALESCE ---- */

/* The result for some of the rows. */
struct branch {
    struct vector    values;
    struct live_rows rows;
};

/* Bring the branches to integers of one scale, if they allow it. */
static bool branches_to_ints(struct branch *branches, size_t count, struct arena *a, uint8_t *scale)
{
    bool has_scale = false;

    for (struct branch *b = branches; b < branches + count; b++) {
        if (b->rows.count == 0)
            continue;
        if (!vector_to_ints(&b->values, b->rows, a) || (has_scale && b->values.scale != *scale))
            return false;
        *scale = b->values.scale;
        has_scale = true;
    }
    return has_scale;
}

static void merge_branches(struct branch *branches, size_t count, struct live_rows live,
                           struct arena *a, struct vector *out)
{
    bool   *nulls = NULL;
    uint8_t scale = 0;

    for (struct branch *b = branches; b < branches + count; b++) {
        if (b->rows.count == live.count) {
            *out = b->values;
            return;
        }
        if (b->values.nulls == NULL || b->rows.count == 0)
            continue;
        nulls = nulls != NULL ? nulls : ARENA_ARRAY(a, bool, live.size);
        FOR_LIVE(b->rows, row, nulls[row] = b->values.nulls[row]);
        b->rows = rows_by_null(b->rows, b->values.nulls, false, a);
    }
    if (branches_to_ints(branches, count, a, &scale)) {
        int64_t *ints = VECTOR_ARRAY(a, int64_t, live);

        for (const struct branch *b = branches; b < branches + count; b++)
            FOR_LIVE(b->rows, row, ints[row] = b->values.ints[row]);
        *out = (struct vector){.form = VECTOR_INTS, .nulls = nulls, .ints = ints, .scale = scale};
    } else {
        datum *datums = VECTOR_ARRAY(a, datum, live);

        if (nulls != NULL)
            FOR_LIVE(live, row, datums[row] = (datum){0});
        for (struct branch *b = branches; b < branches + count; b++) {
            vector_to_datums(&b->values, b->rows, a);
            FOR_LIVE(b->rows, row, datums[row] = b->values.datums[row]);
        }
        *out = (struct vector){.form = VECTOR_DATUMS, .nulls = nulls, .datums = datums};
    }
}

/* args: condition, result, condition, result, ..., otherwise. */
static status compute_case(struct vector_expr *x, struct run *r, struct live_rows live,
                           struct vector *out)
{
    struct branch   *branches = arena_alloc(r->a, (x->arg_count / 2 + 1) * sizeof *branches);
    struct live_rows open = live;
    size_t           count = 0;

    for (size_t k = 0; k < x->arg_count && open.count > 0; k += 2) {
        struct outcome v = {.yes = open};
        bool           is_otherwise = k + 1 == x->arg_count;

        if (!is_otherwise)
            TRY_RETURN(select_rows(x->args[k], r, open, true, &v));
        if (v.yes.count == 0)
            continue;
        branches[count].rows = v.yes;
        TRY_RETURN(compute(x->args[is_otherwise ? k : k + 1], r, v.yes, &branches[count++].values));
        open = rows_without(open, v.yes, r->a);
    }
    merge_branches(branches, count, live, r->a, out);
    return STATUS_OK;
}

static status compute_coalesce(struct vector_expr *x, struct run *r, struct live_rows live,
                               struct vector *out)
{
    struct branch   *branches = arena_alloc(r->a, x->arg_count * sizeof *branches);
    struct live_rows open = live;
    size_t           count = 0;

    for (; count < x->arg_count && open.count > 0; count++) {
        struct branch *b = &branches[count];

        TRY_RETURN(compute(x->args[count], r, open, &b->values));
        b->rows = open;
        if (count + 1 == x->arg_count)
            continue;
        b->rows = rows_by_null(open, b->values.nulls, false, r->a);
        open = rows_by_null(open, b->values.nulls, true, r->a);
    }
    merge_branches(branches, count, live, r->a, out);
    return STATUS_OK;
}

/* ---- compilation ---- */

struct compiler {
    struct arena       *owner;
    struct vector_expr *x; /* whose slots are collected */
    int                 depth;
    bool                is_in_memo;
};

static struct vector_expr *compile(struct compiler c, struct eval *e);

static bool is_relabelling(const struct expr *e)
{
    return e->kind == EXPR_CAST && e->cast.method == CAST_RELABEL && e->cast.element_cast == NULL;
}

/* Is it the same for all rows of a batch? */
static bool is_uniform(const struct eval *e, int depth)
{
    const struct expr *x = e->expr;

    if (e->is_fixed || x->kind == EXPR_OUTER)
        return true;
    if (x->kind == EXPR_SUBQUERY)
        return x->subquery.left_count == 0 && x->subquery.arg_count == 0 &&
               x->subquery.set_list == NULL && !e->context->subqueries->uses_outer(e->context, x);
    if (depth >= DEPTH_MAX ||
        !(is_relabelling(x) || (x->kind == EXPR_CALL && x->call.fn->user == NULL &&
                                x->call.fn->volatility == VOLATILITY_IMMUTABLE)))
        return false;
    for (size_t i = 0; i < e->arg_count; i++)
        if (!is_uniform(e->args[i], depth + 1))
            return false;
    return true;
}

static bool collect_slots(struct expr **place, void *ctx)
{
    const struct compiler *c = ctx;
    struct vector_expr    *x = c->x;
    struct expr           *e = *place;

    if (e->kind == EXPR_SLOT &&
        (x->slots.count == 0 || x->slots.positions[x->slots.count - 1] != e->slot.position)) {
        ARENA_GROW(c->owner, x->slots.positions, x->slots.count, x->slots.capacity);
        x->slots.positions[x->slots.count++] = e->slot.position;
    }
    for (size_t i = 0; e->kind == EXPR_SUBQUERY && i < e->subquery.arg_count; i++)
        collect_slots(&e->subquery.args[i], ctx);
    return expr_walk_children(e, collect_slots, ctx);
}

static void compile_as_datums(struct compiler c, struct vector_expr *x)
{
    struct expr *e = (struct expr *)(uintptr_t)x->e->expr; /* the walk does not modify it */

    c.x = x;
    x->compute = compute_as_datums;
    x->is_slow = true;
    memset(&x->slots, 0, sizeof x->slots);
    collect_slots(&e, &c);
}

static void compile_args(struct compiler c, struct vector_expr *x, size_t count, bool are_operands)
{
    c.depth++;
    x->arg_count = count;
    x->args = ARENA_ARRAY(c.owner, struct vector_expr *, count);
    for (size_t i = 0; i < count; i++) {
        x->args[i] = compile(c, x->e->args[i]);
        x->args[i]->is_operand = are_operands;
        x->is_slow |= x->args[i]->is_slow;
    }
}

void vector_expr_want_sizes(struct vector_expr *x)
{
    if (x->compute == compute_relabelled)
        vector_expr_want_sizes(x->args[0]);
    else if (x->compute == compute_slot)
        x->compute = compute_slot_sizes;
}

static bool returns_size(const struct sql_context *c, const struct function *fn)
{
    enum { OID_BYTEA_OCTET_LENGTH = 720, OID_TEXT_OCTET_LENGTH = 1374, OID_BYTEA_LENGTH = 2010 };

    return fn->oid == OID_BYTEA_OCTET_LENGTH || fn->oid == OID_BYTEA_LENGTH ||
           (fn->oid == OID_TEXT_OCTET_LENGTH && !sql_ascii_is_on(c));
}

static void compile_call(struct compiler c, struct vector_expr *x)
{
    const struct expr         *e = x->e->expr;
    const struct operator_def *op = builtin_operator(e);
    struct comparison          how = op != NULL ? comparison_of(op) : (struct comparison){0};

    if (how.kind != COMPARE_NONE) {
        x->comparison = how;
        x->select = select_comparison;
        x->is_slow = how.kind == COMPARE_TIMES && how.right_type == OID_TIMESTAMPTZ;
    } else if (is_like(e->call.fn, &x->like)) {
        x->select = select_by_like;
    } else {
        x->kernel = value_kernel_of(e);
        x->compute = x->kernel != NULL ? compute_by_kernel : compute_call;
        x->is_slow = x->kernel == NULL;
    }
    compile_args(c, x, x->e->arg_count, !x->is_slow);
    if (returns_size(x->e->context->c, e->call.fn))
        vector_expr_want_sizes(x->args[0]);
}

/* The value of a constant or a parameter. */
static bool value_of(const struct eval_context *ec, const struct expr *e, datum *out, bool *null)
{
    if (e->kind == EXPR_CONST) {
        *out = e->constant.value;
        *null = e->constant.is_null;
        return true;
    }
    if (e->kind != EXPR_PARAM || ec->params_vary || ec->is_reused)
        return false;
    *out = ec->params[e->param.number - 1];
    *null = ec->param_nulls[e->param.number - 1];
    return true;
}

/* The non-null elements of an array of constants. NULL: it is not such an array, or too long. */
static datum *elements_of(struct vector_expr *x, struct arena *a, size_t *count)
{
    enum { ELEMENTS_MAX = 4096 };
    const struct expr *array = x->e->expr->binary.right;
    bool               is_written = array->kind == EXPR_ARRAY, null;
    struct array_view  view;
    datum              packed, *values;
    size_t             total;

    if (!is_written) {
        status st;

        if (!value_of(x->e->context, array, &packed, &null) || null)
            return NULL;
        st = array_open(packed.s, &view);
        if (!st_ok(st)) {
            st_clear(st);
            return NULL;
        }
    }
    total = is_written ? array->list.count : view.count;
    values = total <= ELEMENTS_MAX ? ARENA_ARRAY(a, datum, total) : NULL;
    for (size_t i = 0; values != NULL && i < total; i++) {
        if (is_written ? array->list.args[i]->type == array->type ||
                             !value_of(x->e->context, array->list.args[i], &values[*count], &null)
                       : !array_next(&view, &values[*count], &null))
            return NULL;
        x->in.has_null |= null;
        *count += !null;
    }
    return values;
}

/* x = ANY (constants), x <> ALL (constants) */
static bool compile_in(struct compiler c, struct vector_expr *x)
{
    const struct expr *e = x->e->expr;
    struct comparison  how = comparison_of(e->binary.op);
    size_t             count = 0;
    const datum       *values;

    if (how.holds != (e->binary.all ? HOLDS_IF_LESS | HOLDS_IF_GREATER : HOLDS_IF_EQUAL) ||
        how.kind == COMPARE_NONE || how.left_type == OID_BOOL)
        return false;
    values = elements_of(x, c.owner, &count);
    x->in.members = values != NULL ? member_list_new(c.owner, how.kind, values, count) : NULL;
    if (x->in.members == NULL)
        return false;
    x->select = select_in;
    compile_args(c, x, 1, true);
    return true;
}

/* False: the node has no form of its own. */
static bool compile_kind(struct compiler c, struct vector_expr *x)
{
    const struct eval *e = x->e;

    if (e->expr->kind == EXPR_ARRAY_OP)
        return compile_in(c, x);
    if (e->arg_count > OPERANDS_MAX)
        return false;
    switch (e->expr->kind) {
    case EXPR_CALL:
        compile_call(c, x);
        return true;
    case EXPR_CAST:
        x->compute = is_relabelling(e->expr) && vector_form_of(e->expr->type) ==
                                                    vector_form_of(e->expr->cast.arg->type)
                         ? compute_relabelled
                         : NULL;
        break;
    case EXPR_AND:
    case EXPR_OR:
        x->select = e->arms == NULL ? select_and_or : NULL;
        break;
    case EXPR_NOT:
        x->select = select_not;
        break;
    case EXPR_BOOL_TEST:
        x->select = select_bool_test;
        break;
    case EXPR_NULL_TEST:
        if (e->expr->unary.arg->kind != EXPR_ROW && !type_is_record(e->expr->unary.arg->type))
            x->select = select_null_test;
        break;
    case EXPR_CASE:
        x->compute = e->operand == NULL ? compute_case : NULL;
        break;
    case EXPR_COALESCE:
        x->compute = compute_coalesce;
        break;
    default:
        break;
    }
    if (x->compute == NULL && x->select == NULL)
        return false;
    compile_args(c, x, e->arg_count, false);
    if (x->select == select_null_test)
        vector_expr_want_sizes(x->args[0]);
    return true;
}

static bool is_column(const struct expr *e)
{
    return is_relabelling(e) ? e->cast.arg->kind == EXPR_SLOT : e->kind == EXPR_SLOT;
}

/* The largest subexpressions over a single column get a memo, unless kernels compute them on
 * numbers. */
static struct vector_expr *compile(struct compiler c, struct eval *e)
{
    struct vector_expr *x = ARENA_NEW(c.owner, struct vector_expr);

    x->e = e;
    if (e->expr->kind == EXPR_SLOT || is_uniform(e, c.depth)) {
        x->compute = e->expr->kind == EXPR_SLOT ? compute_slot : compute_uniform;
        return x;
    }
    x->memo_slot = c.is_in_memo || is_column(e->expr) ? NULL : memo_slot_of(e);
    c.is_in_memo |= x->memo_slot != NULL;
    if (c.depth >= DEPTH_MAX || !compile_kind(c, x))
        compile_as_datums(c, x);
    if (x->memo_slot != NULL && (x->is_slow || vector_form_of(x->memo_slot->type) == VECTOR_DATUMS))
        x->memo = memo_new(c.owner, e, x->memo_slot);
    return x;
}

struct vector_expr *vector_expr_new(struct arena *owner, struct eval *e)
{
    return compile((struct compiler){.owner = owner}, e);
}

status vector_eval(struct vector_expr *x, struct vector_batch *b, struct arena *a,
                   struct vector *out)
{
    return compute(x, &(struct run){b, a}, b->live, out);
}

/* Each operand of an AND loads and sees only the rows for which the earlier ones are true. */
status vector_filter(struct vector_expr *x, struct vector_batch *b, struct arena *a)
{
    bool           has_parts = eval_is_conjunction(x->e) && x->arg_count > 0;
    struct outcome v;
    status         st;

    if (has_parts && x->memo == NULL) {
        for (size_t i = 0; i < x->arg_count && b->live.count > 0; i++)
            TRY_RETURN(vector_filter(x->args[i], b, a));
        return STATUS_OK;
    }
    st = select_rows(x, &(struct run){b, a}, b->live, true, &v);
    if (has_parts &&
        is_data_exception(st)) { /* a memo evaluates the whole AND, even after a null */
        st_clear(st);
        x->memo = NULL;
        return vector_filter(x, b, a);
    }
    TRY_RETURN(st);
    b->live = v.yes;
    return STATUS_OK;
}
