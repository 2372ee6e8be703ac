#include "sql/exec/prefetch.h"
#include "sql/exec/op.h"

#include <string.h>

#include "base/assert.h"
#include "env/env.h"
#include "sql/eval/eval_internal.h"
#include "sql/exec/scan/inherit_scan.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/lock_rows.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/parallel/parallel.h"
#include "sql/exec/distributed/distribute.h"
#include "sql/exec/distributed/row_source.h"
#include "sql/exec/scan/scan_cache.h"
#include "sql/knobs.h"
#include "sql/types/order.h"
#include "txn/usage.h"
#include "txn/speculate.h"

enum { WIDE_OUTPUTS = 64 }; /* building a chain of wider operators is slow */

/* Rows in one of the two kinds of batches. */
struct either_batch {
    const struct batch        *datums; /* NULL: the rows are in `vectors` */
    const struct vector_batch *vectors;
};

struct op_vectors {
    struct vector_expr  *filter;
    struct vector_expr **outputs;
    struct vector_batch  result;    /* filtered and projected */
    struct vector_batch  handed;    /* returned by op_next_vectors() */
    struct batch         converted; /* raw rows or the result, as datums */
};

/* ---- creating operators ---- */

static const struct op_class *class_of(enum plan_kind kind)
{
    switch (kind) {
    case PLAN_RESULT:
        return &op_result;
    case PLAN_SCAN:
        return &op_scan;
    case PLAN_INHERIT_SCAN:
        return &op_inherit_scan;
    case PLAN_VIRTUAL_SCAN:
        return &op_virtual_scan;
    case PLAN_FUNCTION_SCAN:
        return &op_function_scan;
    case PLAN_VALUES_SCAN:
        return &op_values_scan;
    case PLAN_CTE_SCAN:
        return &op_cte_scan;
    case PLAN_SUBQUERY_SCAN:
        return &op_subquery_scan;
    case PLAN_NESTED_LOOP:
        return &op_nested_loop;
    case PLAN_HASH_JOIN:
        return &op_hash_join;
    case PLAN_MERGE_JOIN:
        return &op_merge_join;
    case PLAN_AGGREGATE:
        return &op_aggregate;
    case PLAN_SORT:
        return &op_sort;
    case PLAN_UNIQUE:
        return &op_unique;
    case PLAN_WINDOW:
        return &op_window;
    case PLAN_PROJECT_SET:
        return &op_project_set;
    case PLAN_APPEND:
        return &op_append;
    case PLAN_SET_OP:
        return &op_set_op;
    case PLAN_RECURSIVE_UNION:
        return &op_recursive_union;
    case PLAN_LIMIT:
        return &op_limit;
    case PLAN_LOCK_ROWS:
        return &op_lock_rows;
    case PLAN_MATERIALIZE:
        return &op_materialize;
    case PLAN_MODIFY:
        return &op_modify;
    case PLAN_ROW_SOURCE:
        return &op_row_source;
    }
    UNREACHABLE();
}

static status compile_outputs(struct op *op)
{
    struct execution       *x = op->x;
    const struct plan_node *n = op->node;

    if (n->filter != NULL) {
        TRY_RETURN(eval_compile(&x->eval, n->filter, &op->filter));
        op->selection = ARENA_ARRAY(x->arena, uint16_t, x->eval.batch_rows);
    }
    if (n->identity || n->kind == PLAN_MODIFY)
        return STATUS_OK;
    op->outputs = ARENA_ARRAY(x->arena, struct eval *, n->output_count + 1);
    for (size_t i = 0; i < n->output_count; i++)
        TRY_RETURN(eval_compile(&x->eval, n->outputs[i], &op->outputs[i]));
    op->result.columns = ARENA_ARRAY(x->arena, struct column, n->output_count);
    op->result.column_count = n->output_count;
    return STATUS_OK;
}

static void find_value_takers(struct op *op)
{
    op->takes_value = ARENA_ARRAY(op->x->arena, bool, op->node->output_count + 1);
    for (size_t i = 0; i < op->node->output_count; i++)
        op->takes_value[i] = expr_takes_value(op->node->outputs[i]);
}

/* A scan with children only combines their results. The copy on another worker has no catalog. */
static struct counted counted_by(const struct execution *x, const struct plan_node *n)
{
    if (n->kind != PLAN_SCAN || n->child_count > 0 || x->c->catalog == NULL)
        return (struct counted){0};
    bool is_sequential = n->scan.index == &n->scan.layout->indexes[0] && n->scan.bound_count == 0 &&
                         !n->scan.reverse && !n->scan.merges_shards;

    return counted_relation(x->c->catalog, n->scan.layout->desc,
                            is_sequential ? 0 : n->scan.index->desc->oid);
}

status op_new(struct execution *x, const struct plan_node *n, struct op **out)
{
    const struct op_class *class = class_of(n->kind);
    struct op *op = arena_zalloc(x->arena, 1, class->size);
    op->class = class;
    op->node = n;
    op->x = x;
    op->counted = counted_by(x, n);
    op->arena = arena_new(arena_heap(x->arena), &x->account);
    op->rows = arena_new(arena_heap(x->arena), &x->account);
    *out = op; /* closed by the caller even when what follows fails */
    TRY_RETURN(sql_check_stack(x->eval.c));
    if (x->stats != NULL)
        x->stats[n->id] = &op->stats;
    op->may_distribute = plan_may_distribute(n) || plan_may_be_parallel(n);
    if (n->left != NULL) {
        TRY_RETURN(op_new(x, n->left, &op->left));
        op->left->parent = op;
    }
    if (n->right != NULL) {
        TRY_RETURN(op_new(x, n->right, &op->right));
        op->right->parent = op;
    }
    if (n->output_count > WIDE_OUTPUTS)
        TRY_RETURN(sql_maybe_yield(x->c));
    size_t effects_before = x->eval.effects;
    TRY_RETURN(compile_outputs(op));
    op->has_effects = x->eval.effects > effects_before;
    op->may_repeat = !op->has_effects;
    if (op->has_effects && op->outputs != NULL)
        find_value_takers(op);
    return class->open != NULL ? class->open(op) : STATUS_OK;
}

static void end_shared_work(struct op *op)
{
    if (UNLIKELY(op->distributed != NULL))
        distributed_end(op);
    if (UNLIKELY(op->parallel != NULL))
        parallel_end(op);
}

void op_close(struct op *op)
{
    if (op == NULL)
        return;
    if (op->counted.oid != 0 && op->stats.loops > 0) {
        counters_count(op->x->c, &op->counted, COUNT_SCANS, op->stats.loops);
        counters_count(op->x->c, &op->counted, COUNT_ROWS_READ, op->raw_rows);
    }
    end_shared_work(op);
    if (op->class->close != NULL)
        op->class->close(op);
    op_close(op->left);
    op_close(op->right);
    st_clear(op->failure);
    scan_cache_free(op->cache);
    arena_free(op->arena);
    arena_free(op->rows);
}

/* ---- running ---- */

status refuse_in_read_only(const struct execution *x, const char *command)
{
    if (!txn_is_read_only(x->c->txn))
        return STATUS_OK;
    return status_new(ST_READ_ONLY_TRANSACTION,
                      "cannot execute " NAME_FMT " in a read-only transaction", command);
}

status op_defer_error(struct op *op, status st, size_t rows)
{
    if (rows == 0 || !is_row_error(st))
        return st;
    st_clear(op->failure);
    op->failure = st;
    return STATUS_OK;
}

static bool reads_no_slot(struct expr **place, UNUSED void *ctx)
{
    struct expr *e = *place;

    for (size_t i = 0; e->kind == EXPR_SUBQUERY && i < e->subquery.arg_count; i++)
        if (!reads_no_slot(&e->subquery.args[i], NULL))
            return false;
    return e->kind != EXPR_SLOT && expr_walk_children(e, reads_no_slot, NULL);
}

/* Test the conjuncts that are the same for all rows. NO_DATA: one is not true. */
static status test_without_row(struct op *op, struct eval *condition)
{
    struct expr *e = (struct expr *)(uintptr_t)condition->expr;
    bool         holds = true;

    if (eval_is_conjunction(condition)) {
        for (size_t i = 0; i < condition->arg_count; i++)
            TRY_RETURN(test_without_row(op, condition->args[i]));
    } else if (reads_no_slot(&e, NULL) && expr_effects(e, EFFECTS_ONLY_IN_TURN) == 0) {
        TRY_RETURN(eval_condition(condition, &(struct eval_row){0}, op->arena, &holds));
    }
    return holds ? STATUS_OK : STATUS_NO_DATA;
}

status op_guard_error(struct op *op, const struct expr *bounds, status st)
{
    status tested;

    if (!is_row_error(st) || op->filter == NULL || expr_effects(bounds, EFFECTS_ONLY_IN_TURN) != 0)
        return st;
    tested = test_without_row(op, op->filter);
    if (st_ok(tested))
        return st;
    st_clear(st);
    return tested;
}

void batch_cut(struct batch *b, size_t count)
{
    if (b->selected != NULL)
        b->selected_count = count;
    else
        b->rows = count;
}

status compute_until_failure(struct batch *b, status (*compute)(void *ctx, const struct batch *b),
                             void         *ctx)
{
    status failure = compute(ctx, b), st;
    size_t good = 0, bad = batch_live_count(b); /* prefix lengths known to succeed, and to fail */

    if (st_ok(failure))
        return STATUS_OK;
    while (is_row_error(failure) && good + 1 < bad) {
        size_t count = (good + bad) / 2;

        batch_cut(b, count);
        st = compute(ctx, b);
        *(st_ok(st) ? &good : &bad) = count;
        if (!st_ok(st)) {
            st_clear(failure);
            failure = st;
        }
    }
    batch_cut(b, is_row_error(failure) ? good : 0);
    st = batch_live_count(b) > 0 ? compute(ctx, b) : STATUS_OK;
    if (st_ok(st))
        return failure;
    st_clear(failure);
    batch_cut(b, 0);
    return st;
}

/* Must precede each op_class.rewind, wherever the last pass has stopped. */
static void end_pass(struct op *op)
{
    st_clear(op->failure);
    op->failure = STATUS_OK;
    op->input_left = 0;
    end_shared_work(op);
    if (op->class->leave_arena != NULL)
        op->class->leave_arena(op);
    arena_reset(op->arena);
}

status op_rewind(struct op *op)
{
    const struct plan_node *n = op->node;

    if (n->want != NULL && n->kind != PLAN_RECURSIVE_UNION) /* the top of a query level */
        subplans_renew(op->x, n->query);
    op->stats.loops++;
    op->stats.in_loop = false;
    end_pass(op);
    /* Only complete passes count, so the cache reads no row that the statement would not have
     * read. */
    if (!op->cache_tried && KNOB_REACHED(op->full_passes, SCAN_CACHE_PASSES)) {
        op->cache_tried = true;
        TRY_RETURN(scan_cache_new(op, &op->cache));
        end_pass(op);
    }
    if (op->cache != NULL)
        TRY_RETURN(scan_cache_seek(op->cache, &op->from_cache));
    return op->from_cache ? STATUS_OK : op->class->rewind(op);
}

static size_t either_count(struct either_batch b)
{
    return b.datums != NULL ? batch_live_count(b.datums) : b.vectors->live.count;
}

static status next_raw(struct op *op, struct either_batch *out)
{
    status st;

    *out = (struct either_batch){0};
    if (op->may_distribute && !txn_is_speculating(op->x->c->txn)) {
        TRY_RETURN(distribute(op));
        if (op->distributed == NULL)
            TRY_RETURN(parallel_start(op));
    }
    if (UNLIKELY(op->parallel != NULL))
        return parallel_next(op, &out->vectors);
    if (UNLIKELY(op->distributed != NULL))
        return distributed_next(op, &out->vectors, &out->datums);
    if (op->from_cache)
        st = scan_cache_next(op->cache, &out->datums);
    else if (op->next_vectors != NULL)
        st = op->next_vectors(op, &out->vectors, &out->datums);
    else
        st = op->class->next(op, &out->datums);
    op->full_passes += st == STATUS_NO_DATA;
    op->raw_rows += st_ok(st) ? either_count(*out) : 0;
    return st;
}

/* An output that calls nextval() announces how many values it will need. */
static status project_values(struct op *op, size_t output, const struct batch *raw,
                             const struct column **out)
{
    size_t count = batch_live_count(raw);
    bool   takes_all = op->filter == NULL && op_is_drained(op);
    status st;

    values_will_be_taken(op->x, count + (takes_all ? op->input_left + op_rows_to_come(op) : 0));
    st = eval_batch(op->outputs[output], raw->columns, raw->selected, count, op->rows, out);
    values_were_taken(op->x);
    return st;
}

static status project(struct op *op, const struct batch *raw)
{
    size_t count = batch_live_count(raw);

    for (size_t i = 0; i < op->node->output_count; i++) {
        const struct column *c;

        if (UNLIKELY(op->takes_value != NULL) && op->takes_value[i])
            TRY_RETURN(project_values(op, i, raw, &c));
        else
            TRY_RETURN(
                eval_batch(op->outputs[i], raw->columns, raw->selected, count, op->rows, &c));
        op->result.columns[i] = *c;
        /* A relabelled column is its argument's, under another type. */
        op->result.columns[i].type = op->outputs[i]->expr->type;
    }
    op->result.rows = raw->rows;
    op->result.selected = raw->selected;
    op->result.selected_count = raw->selected_count;
    return STATUS_OK;
}

/* Filter and project into op->result. *any: some row has passed. */
static status compute(struct op *op, struct batch b, bool *any)
{
    size_t before = batch_live_count(&b);

    if (op->filter != NULL)
        TRY_RETURN(eval_filter(op->filter, &b, op->selection, op->rows));
    *any = op->filter == NULL || b.selected_count > 0;
    if (op->outputs == NULL)
        op->result = b;
    else if (*any)
        TRY_RETURN(project(op, &b));
    op->stats.filtered += before - batch_live_count(&b);
    return STATUS_OK;
}

static NOINLINE status compute_next_row(struct op *op, bool *any)
{
    struct batch one = op->input;

    op->input_row = (uint16_t)batch_live_row(&one, batch_live_count(&one) - op->input_left--);
    one.selected = &op->input_row;
    one.selected_count = 1;
    return compute(op, one, any);
}

static status compute_by_rows(struct op *op, const struct batch *raw, bool *any)
{
    op->input = *raw;
    op->input_left = batch_live_count(raw);
    return compute_next_row(op, any);
}

/* A batch that fails is repeated row by row: LIMIT or EXISTS may stop before the bad row. */
static status compute_batch(struct op *op, const struct batch *raw, bool *any)
{
    if (!op->has_effects || batch_live_count(raw) <= 1) {
        uint64_t calls = op_takes_ahead(op) ? execution_calls(op->x) : 0;
        status   st = compute(op, *raw, any);

        if (!is_row_error(st) || batch_live_count(raw) <= 1 ||
            !(op->may_repeat || op_takes_ahead(op)))
            return st;
        st_clear(st);
        if (op_takes_ahead(op))
            execution_rewind_calls(op->x, calls);
    }
    return compute_by_rows(op, raw, any);
}

/* ---- typed vectors ---- */

bool execution_uses_vectors(struct execution *x, size_t rows)
{
    enum use_mode mode = x->c->settings.vectors;

    return mode == USE_AUTO ? KNOB_REACHED(rows, VECTOR_ROWS_MIN) : mode == USE_FORCED && rows > 1;
}

static struct op_vectors *vectors_of(struct op *op)
{
    struct arena *a = op->x->arena;

    if (op->vectors != NULL)
        return op->vectors;
    op->vectors = ARENA_NEW(a, struct op_vectors);
    if (op->filter != NULL)
        op->vectors->filter = vector_expr_new(a, op->filter);
    if (op->outputs != NULL)
        op->vectors->outputs = ARENA_ARRAY(a, struct vector_expr *, op->node->output_count);
    return op->vectors;
}

static status as_datums(struct op *op, struct either_batch *b)
{
    if (b->datums != NULL)
        return STATUS_OK;
    b->datums = &vectors_of(op)->converted;
    return batch_of_vectors(b->vectors, op->rows, &op->vectors->converted);
}

/* The copy has its own array of columns, so it may be narrowed and loaded. */
static void copy_as_vectors(struct op *op, struct either_batch b, struct vector_batch *out)
{
    if (b.datums != NULL) {
        vectors_of_batch(b.datums, op->rows, out);
        return;
    }
    *out = *b.vectors;
    out->columns = arena_alloc(op->rows, out->column_count * sizeof *out->columns);
    for (size_t i = 0; i < out->column_count; i++)
        out->columns[i] = b.vectors->columns[i];
}

/* An output that is a raw column stays lazy, unless another output loads it. */
static status project_vectors(struct op *op, struct op_vectors *v)
{
    size_t         count = op->node->output_count;
    struct vector *columns = arena_alloc(op->rows, count * sizeof *columns);

    for (size_t i = 0; i < count; i++) {
        if (op->outputs[i]->expr->kind == EXPR_SLOT)
            continue;
        if (v->outputs[i] == NULL)
            v->outputs[i] = vector_expr_new(op->x->arena, op->outputs[i]);
        TRY_RETURN(vector_eval(v->outputs[i], &v->result, op->rows, &columns[i]));
    }
    for (size_t i = 0; i < count; i++) {
        const struct expr *e = op->outputs[i]->expr;

        if (e->kind == EXPR_SLOT)
            columns[i] = v->result.columns[e->slot.position];
        columns[i].type = e->type;
    }
    v->result.columns = columns;
    v->result.column_count = count;
    return STATUS_OK;
}

/* Filter and project into op->vectors->result. */
static status compute_vectors(struct op *op, struct either_batch raw, bool *any)
{
    struct op_vectors *v = vectors_of(op);

    copy_as_vectors(op, raw, &v->result);
    if (v->filter != NULL)
        TRY_RETURN(vector_filter(v->filter, &v->result, op->rows));
    *any = v->result.live.count > 0;
    if (*any && op->outputs != NULL)
        TRY_RETURN(project_vectors(op, v));
    op->stats.filtered += either_count(raw) - v->result.live.count;
    return STATUS_OK;
}

static bool computes_vectors(struct op *op, struct either_batch raw)
{
    return (raw.datums == NULL || execution_uses_vectors(op->x, batch_live_count(raw.datums))) &&
           op->may_repeat && !op->has_effects && op->node->kind != PLAN_LOCK_ROWS;
}

/* ---- the next rows ---- */

/* Turn raw rows into the operator's output rows. Not inlined, because the caller has a stack
 * frame for each level of the plan. */
static NOINLINE status compute_either(struct op *op, struct either_batch *b, bool *any)
{
    struct either_batch raw = *b;
    status              st;

    *b = (struct either_batch){.datums = &op->result};
    if (!computes_vectors(op, raw)) {
        TRY_RETURN(as_datums(op, &raw));
        return compute_batch(op, raw.datums, any);
    }
    st = compute_vectors(op, raw, any);
    if (!is_row_error(st)) {
        *b = (struct either_batch){.vectors = &op->vectors->result};
        return st;
    }
    st_clear(st);
    TRY_RETURN(as_datums(op, &raw));
    return compute_by_rows(op, raw.datums, any);
}

/* The next raw rows that pass the join filters. */
static status next_joinable(struct op *op, struct either_batch *out)
{
    for (;;) {
        arena_reset(op->rows);
        TRY_RETURN(next_raw(op, out));
        if (op->join_filters == NULL || op->gets_outputs)
            return STATUS_OK;
        TRY_RETURN(join_filters_apply(op, &out->datums, &out->vectors));
        if (either_count(*out) > 0)
            return STATUS_OK;
        TRY_RETURN(sql_check_interrupts(op->x->c));
    }
}

/* A plan has this frame on the stack once for each level, so the functions that it calls for
 * special cases are NOINLINE. */
static status next_rows(struct op *op, struct either_batch *out)
{
    for (;;) {
        bool any = false;

        if (op->input_left > 0) {
            *out = (struct either_batch){.datums = &op->result};
            TRY_RETURN(compute_next_row(op, &any));
        } else if (UNLIKELY(!st_ok(op->failure))) {
            return status_copy(op->failure);
        } else {
            TRY_RETURN(next_joinable(op, out));
            if ((op->filter == NULL && op->outputs == NULL) || op->gets_outputs)
                break;
            TRY_RETURN(compute_either(op, out, &any));
        }
        if (UNLIKELY(op->node->kind == PLAN_LOCK_ROWS) && any)
            TRY_RETURN(lock_confirm(op, &any));
        if (any)
            break;
        TRY_RETURN(sql_check_interrupts(op->x->c));
    }
    return mem_account_check(&op->x->account);
}

/* Add the counts of the whole execution to the operator's, times `sign`. */
static void count_usage(struct op *op, int sign)
{
    const struct execution *x = op->x;
    struct txn_usage        t = x->c->txn != NULL ? txn_usage(x->c->txn) : (struct txn_usage){0};
    const uint64_t          now[USAGE_KINDS] = {[USAGE_READ] = t.read_bytes,
                                                [USAGE_WRITTEN] = t.written_bytes,
                                                [USAGE_WRITES] = t.writes,
                                                [USAGE_TEMP_READ] = x->temp_read_bytes,
                                                [USAGE_TEMP_WRITTEN] = x->temp_written_bytes};

    for (size_t i = 0; i < USAGE_KINDS; i++)
        op->stats.usage[i] += (uint64_t)sign * now[i];
}

static NOINLINE status next_instrumented(struct op *op, struct either_batch *out)
{
    uint64_t start = env_mono_us(op->x->c->env), end;
    status   st;

    count_usage(op, -1);
    st = next_rows(op, out);
    count_usage(op, 1);
    end = env_mono_us(op->x->c->env);
    op->stats.total_us += end - start;
    if (!op->stats.in_loop)
        op->stats.first_us += end - start;
    op->stats.in_loop = true;
    if (st_ok(st))
        op->stats.rows += either_count(*out);
    return st;
}

static status next_either(struct op *op, struct either_batch *out)
{
    TRY_RETURN(sql_check_stack(op->x->c)); /* running a level takes more than creating it */
    status st = op->x->instrument ? next_instrumented(op, out) : next_rows(op, out);

    if (st_ok(st) || st == STATUS_NO_DATA || !is_row_error(st))
        return st;
    op->input_left = 0;
    st_clear(op->failure);
    op->failure = st;
    return status_copy(st);
}

status op_next(struct op *op, const struct batch **out)
{
    struct either_batch b;

    TRY_RETURN(next_either(op, &b));
    TRY_RETURN(as_datums(op, &b));
    *out = b.datums;
    return STATUS_OK;
}

status op_next_vectors(struct op *op, struct vector_batch **out)
{
    struct either_batch b;

    TRY_RETURN(next_either(op, &b));
    *out = &vectors_of(op)->handed;
    copy_as_vectors(op, b, *out);
    return STATUS_OK;
}

status op_next_either(struct op *op, const struct vector_batch **vectors,
                      const struct batch **datums)
{
    struct either_batch b;

    TRY_RETURN(next_either(op, &b));
    *datums = b.datums;
    *vectors = b.datums == NULL ? b.vectors : NULL;
    return STATUS_OK;
}

/* ---- rows ---- */

void batch_init(struct execution *x, struct batch *b, const uint32_t *types, size_t count)
{
    memset(b, 0, sizeof *b);
    b->column_count = count;
    b->columns = ARENA_ARRAY(x->arena, struct column, count);
    for (size_t i = 0; i < count; i++)
        column_init(&b->columns[i], x->arena, types[i], x->eval.batch_rows);
}

void row_shape_from_types(struct execution *x, const uint32_t *types, size_t count,
                          struct row_shape *out)
{
    out->count = count;
    out->types = ARENA_ARRAY(x->arena, const struct type *, count);
    out->is_slice = ARENA_ARRAY(x->arena, bool, count);
    for (size_t i = 0; i < count; i++) {
        out->types[i] = type_by_oid(types[i]);
        out->is_slice[i] = out->types[i] == NULL || out->types[i]->datum_kind == DATUM_SLICE;
    }
}

void row_shape_of(struct execution *x, const struct plan_node *n, struct row_shape *out)
{
    uint32_t *types = ARENA_ARRAY(x->arena, uint32_t, n->output_count);

    for (size_t i = 0; i < n->output_count; i++)
        types[i] = n->outputs[i]->type;
    row_shape_from_types(x, types, n->output_count, out);
}

struct kept_row row_keep(struct arena *a, const struct row_shape *s, const struct column *columns,
                         size_t at)
{
    struct kept_row r;

    r.values = arena_alloc(a, s->count * (sizeof(datum) + sizeof(bool)) + 1);
    r.nulls = (bool *)(r.values + s->count);
    for (size_t i = 0; i < s->count; i++) {
        r.nulls[i] = columns[i].nulls[at];
        if (r.nulls[i])
            memset(&r.values[i], 0, sizeof(datum));
        else if (s->is_slice[i])
            r.values[i].s = arena_copy(a, columns[i].values[at].s);
        else
            r.values[i] = columns[i].values[at];
    }
    return r;
}

struct kept_row row_copy(struct arena *a, const struct row_shape *s, const struct kept_row *from)
{
    struct kept_row r;

    r.values = arena_alloc(a, s->count * (sizeof(datum) + sizeof(bool)) + 1);
    r.nulls = (bool *)(r.values + s->count);
    for (size_t i = 0; i < s->count; i++) {
        r.nulls[i] = from->nulls[i];
        r.values[i] = from->values[i];
        if (s->is_slice[i] && !r.nulls[i])
            r.values[i].s = arena_copy(a, from->values[i].s);
    }
    return r;
}

void row_put(const struct kept_row *r, size_t count, struct column *columns, size_t at)
{
    for (size_t i = 0; i < count; i++) {
        columns[i].values[at] = r->values[i];
        columns[i].nulls[at] = r->nulls[i];
    }
}

int key_compare(struct op *op, const struct plan_key *k, datum x, bool x_null, datum y, bool y_null)
{
    int c;

    if (x_null || y_null) {
        if (x_null && y_null)
            return 0;
        return x_null == k->nulls_first ? -1 : 1;
    }
    c = value_compare(&op->x->account, k->type, x, y);
    return k->descending ? -c : c;
}

int row_compare(struct op *op, const struct plan_key *keys, size_t count, const struct kept_row *x,
                const struct kept_row *y)
{
    for (size_t i = 0; i < count; i++) {
        int p = keys[i].position;
        int c = key_compare(op, &keys[i], x->values[p], x->nulls[p], y->values[p], y->nulls[p]);

        if (c != 0)
            return c;
    }
    return 0;
}
