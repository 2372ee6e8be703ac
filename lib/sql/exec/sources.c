/* Leaf operators other than table scans: Result, VALUES, functions in FROM and system tables.
 * Also Materialize and subquery scans. */
#include <string.h>

#include "base/sort.h"
#include "sql/eval/deferred.h"
#include "sql/exec/kept_rows.h"
#include "sql/exec/prefetch.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/sorted_set.h"
#include "sql/exec/spill.h"
#include "sql/plan/rescan.h"
#include "sql/sequence/sequence.h"
#include "sql/system/scan.h"
#include "sql/types/container/array.h"
#include "sql/types/container/record.h"

/* ---- result ---- */

struct result_op {
    struct op    op;
    struct eval *gate;
    struct batch raw;
    bool         done;
};

static status result_open(struct op *op)
{
    struct result_op *o = (struct result_op *)op;

    if (op->node->result.gate != NULL)
        return eval_compile(&op->x->eval, op->node->result.gate, &o->gate);
    return STATUS_OK;
}

static status result_rewind(struct op *op)
{
    struct result_op *o = (struct result_op *)op;
    struct eval_row   row = {0};
    bool              holds = true;

    if (o->gate != NULL)
        TRY_RETURN(eval_condition(o->gate, &row, op->arena, &holds));
    o->done = !holds;
    return op->left != NULL && holds ? op_rewind(op->left) : STATUS_OK;
}

static status result_next(struct op *op, const struct batch **out)
{
    struct result_op *o = (struct result_op *)op;

    if (o->done)
        return STATUS_NO_DATA;
    if (op->left != NULL)
        return op_next(op->left, out);
    if (op->x->feed != NULL) /* such a plan has only one Result: defaults have no subqueries */
        TRY_RETURN(op->x->feed->next(op->x->feed));
    else
        o->done = true;
    o->raw.rows = 1;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_result = {.size = sizeof(struct result_op),
                                   .open = result_open,
                                   .rewind = result_rewind,
                                   .next = result_next};

/* ---- values ---- */

struct values_op {
    struct op     op;
    struct eval **cells; /* compiled on first use; row_count x column_count */
    struct batch  raw;
    size_t        at;
    size_t       *run_ends; /* by column: end of a run of equal nextval() calls; or NULL */
    bool          is_volatile;
};

static status values_open(struct op *op)
{
    struct values_op *o = (struct values_op *)op;

    o->cells = ARENA_ARRAY(op->x->arena, struct eval *,
                           op->node->values.column_count * op->node->values.row_count);
    batch_init(op->x, &o->raw, op->node->raw_types, op->node->raw_count);
    return STATUS_OK;
}

static status values_rewind(struct op *op)
{
    ((struct values_op *)op)->at = 0;
    ((struct values_op *)op)->run_ends = NULL;
    return STATUS_OK;
}

/* The number of consecutive rows, from this one on, in which the column calls the same
 * nextval(). */
static size_t values_run(struct values_op *o, size_t row, size_t column)
{
    const struct plan_node *n = o->op.node;
    size_t                 *end;

    if (o->run_ends == NULL)
        o->run_ends = ARENA_ARRAY(o->op.arena, size_t, n->values.column_count);
    end = &o->run_ends[column];
    if (*end <= row) {
        *end = row + 1;
        while (*end < n->values.row_count &&
               expr_equal(n->values.rows[*end][column], n->values.rows[row][column]))
            ++*end;
    }
    return *end - row;
}

static status values_cell(struct values_op *o, size_t row, size_t column, size_t at)
{
    struct eval   *e = o->cells[row * o->op.node->values.column_count + column];
    struct column *to = &o->raw.columns[column];
    bool takes_values = o->is_volatile && expr_takes_value(o->op.node->values.rows[row][column]) &&
                        op_is_drained(&o->op);
    status st;

    if (takes_values)
        values_will_be_taken(o->op.x, values_run(o, row, column));
    st = eval_one(e, &(struct eval_row){0}, o->op.rows, &to->values[at], &to->nulls[at]);
    if (takes_values)
        values_were_taken(o->op.x);
    return st;
}

static status values_row(struct values_op *o, size_t row, size_t at)
{
    size_t columns = o->op.node->values.column_count;

    for (size_t i = 0; i < columns; i++) {
        struct eval      **e = &o->cells[row * columns + i];
        const struct expr *x = o->op.node->values.rows[row][i];

        if (x->kind == EXPR_CONST) {
            o->raw.columns[i].values[at] = x->constant.value;
            o->raw.columns[i].nulls[at] = x->constant.is_null;
            continue;
        }
        if (*e == NULL) {
            TRY_RETURN(eval_compile(&o->op.x->eval, x, e));
            o->is_volatile |= !expr_is_stable(x);
        }
        TRY_RETURN(values_cell(o, row, i, at));
    }
    return STATUS_OK;
}

static status values_next(struct op *op, const struct batch **out)
{
    struct values_op *o = (struct values_op *)op;
    size_t            n = 0;

    /* A row that calls nextval() is consumed before the next one is computed. So if an INSERT fails
     * at that row, the later rows have used no sequence values. */
    while (n < (o->is_volatile ? 1 : op->x->eval.batch_rows) &&
           o->at < op->node->values.row_count) {
        TRY_RETURN(op_defer_error(op, values_row(o, o->at++, n), n));
        if (!st_ok(op->failure))
            break;
        n++;
    }
    if (n == 0)
        return STATUS_NO_DATA;
    o->raw.rows = n;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_values_scan = {.size = sizeof(struct values_op),
                                        .open = values_open,
                                        .rewind = values_rewind,
                                        .next = values_next};

bool values_come_singly(const struct op *op)
{
    return ((const struct values_op *)op)->is_volatile;
}

void values_go_back(struct op *op, size_t rows_to_come)
{
    ((struct values_op *)op)->at = op->node->values.row_count - rows_to_come;
    ((struct values_op *)op)->run_ends = NULL;
}

size_t op_rows_to_come(const struct op *op)
{
    if (op->node->kind == PLAN_VALUES_SCAN)
        return op->node->values.row_count - ((const struct values_op *)op)->at;
    if (op->node->kind != PLAN_RESULT && op->node->kind != PLAN_SUBQUERY_SCAN)
        return 0;
    if (op->left == NULL)
        return op->x->feed != NULL ? op->x->feed->rows_to_come : 0;
    return op->left->filter == NULL ? op->left->input_left + op_rows_to_come(op->left) : 0;
}

/* ---- materialized rows ---- */

/* The beginning of an operator that keeps all its rows. */
struct kept_op {
    struct op        op;
    struct kept_rows kept;
};

static struct kept_rows *kept_of(struct op *op)
{
    return &((struct kept_op *)op)->kept;
}

static status kept_open(struct op *op)
{
    kept_begin(kept_of(op), op, op->node->raw_types, op->node->raw_count);
    return STATUS_OK;
}

static void kept_close(struct op *op)
{
    kept_end(kept_of(op));
}

/* ---- functions in FROM ---- */

enum { FUNCTION_BATCH_SIZE_MAX = 1 << 20 };

/* One function, and where its values go. */
struct function_source {
    struct eval       *scalar; /* a function that returns one value */
    struct eval      **args;
    struct fn_call     call;
    datum             *values;
    bool              *nulls;
    void              *cursor;
    size_t             first_column, column_count;
    bool               unpacks; /* its one value is a record of the columns */
    datum             *row;     /* what the function returns */
    bool              *row_nulls;
    bool               started, done;
    struct sorted_set *sorted; /* NULL: the function needs none, or has not started */
    /* Its rows for all runs; `kept.kept` is NULL if each run calls the function. */
    struct kept_rows   kept;
};

/* Several functions run in lockstep: each row has the next row of every function. One that has
 * ended returns nulls. */
struct function_op {
    struct op               op;
    struct batch            raw;
    struct function_source *sources;
    size_t                  count;
    int64_t                 ordinal;
    bool                    done;
    bool                    has_begun;
};

static status function_source_open(struct op *op, const struct expr *e, struct function_source *f)
{
    struct arena       *a = op->x->arena;
    uint32_t           *types;
    struct expr *const *args;

    f->row = ARENA_ARRAY(a, datum, f->column_count + 1);
    f->row_nulls = ARENA_ARRAY(a, bool, f->column_count + 1);
    if (e->kind != EXPR_SET_CALL)
        return eval_compile(&op->x->eval, e, &f->scalar);
    if (e->call.fn->set == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "function %s cannot be called in FROM",
                          e->call.fn->name);
    f->args = ARENA_ARRAY(a, struct eval *, e->call.arg_count);
    f->values = ARENA_ARRAY(a, datum, e->call.arg_count);
    f->nulls = ARENA_ARRAY(a, bool, e->call.arg_count);
    types = ARENA_ARRAY(a, uint32_t, e->call.arg_count);
    TRY_RETURN(eval_defer_arguments(&op->x->eval, e, &args));
    for (size_t i = 0; i < e->call.arg_count; i++) {
        types[i] = args[i]->type;
        TRY_RETURN(eval_compile(&op->x->eval, args[i], &f->args[i]));
    }
    f->call = (struct fn_call){.context = op->x->c,
                               .fn = e->call.fn,
                               .arg_count = e->call.arg_count,
                               .arg_types = types,
                               .result_type = e->type,
                               .collation = expr_call_collation(e),
                               .is_ascii = e->is_ascii,
                               .variadic_array = e->call.variadic_array,
                               .result_shape = e->call.shape};
    return STATUS_OK;
}

static status function_open(struct op *op)
{
    struct function_op *o = (struct function_op *)op;
    struct expr        *e = op->node->function.call;
    struct expr       **calls = op->node->function.several ? e->list.args : &e;
    size_t              column = 0;

    batch_init(op->x, &o->raw, op->node->raw_types, op->node->raw_count);
    o->count = function_scan_count(op->node);
    o->sources = ARENA_ARRAY(op->x->arena, struct function_source, o->count);
    for (size_t i = 0; i < o->count; i++) {
        const struct function_item *item =
            &op->node->query->tables[op->node->function.table]->function_items[i];

        o->sources[i].first_column = column;
        o->sources[i].column_count = item->column_count;
        o->sources[i].unpacks = item->unpacks;
        TRY_RETURN(function_source_open(op, calls[i], &o->sources[i]));
        column += o->sources[i].column_count;
    }
    return STATUS_OK;
}

static void function_leave_arena(struct op *op)
{
    struct function_op *o = (struct function_op *)op;

    for (size_t i = 0; i < o->count; i++) {
        sorted_set_free(o->sources[i].sorted);
        o->sources[i].sorted = NULL;
    }
}

static void function_close(struct op *op)
{
    struct function_op *o = (struct function_op *)op;

    function_leave_arena(op);
    for (size_t i = 0; i < o->count; i++)
        kept_end(&o->sources[i].kept);
}

/* Only inner sides and subplans run again: no operator rewinds its left input on its own. */
static bool may_run_again(const struct op *op)
{
    while (op->parent != NULL && op->parent->left == op)
        op = op->parent;
    return op != op->x->root;
}

static status function_rewind(struct op *op)
{
    struct function_op *o = (struct function_op *)op;
    bool                may_keep = !o->has_begun && !op->x->eval.params_vary && may_run_again(op);

    o->has_begun = true;
    for (size_t i = 0; i < o->count; i++) {
        struct function_source *f = &o->sources[i];

        if (may_keep && function_scan_runs_once(op->x->plan, op->node, i))
            kept_begin(&f->kept, op, &op->node->raw_types[f->first_column], f->column_count);
        kept_start(&f->kept);
        f->cursor = NULL;
        f->started = f->done = false;
    }
    o->ordinal = 0;
    o->done = false;
    return STATUS_OK;
}

static status function_start(struct function_op *o, struct function_source *f)
{
    struct eval_row none = {0};
    bool            any_null = false;

    f->started = true;
    f->call.call_arena = o->op.arena;
    f->call.state = f->sorted = sorted_set_new(&o->op, f->call.fn);
    for (size_t i = 0; i < f->call.arg_count; i++) {
        TRY_RETURN(eval_one(f->args[i], &none, o->op.arena, &f->values[i], &f->nulls[i]));
        any_null |= f->nulls[i];
    }
    f->done = any_null && f->call.fn->strict;
    return STATUS_OK;
}

static status row_mismatch(void)
{
    return status_new(ST_DATATYPE_MISMATCH,
                      "function return row and query-specified return row do not match");
}

/* Replace the record in f->row by its fields. A null has null fields. */
static status unpack_row(struct function_op *o, struct function_source *f)
{
    const uint32_t    *types = &o->op.node->raw_types[f->first_column];
    struct record_view v;

    if (f->row_nulls[0]) {
        memset(f->row_nulls, true, f->column_count);
        return STATUS_OK;
    }
    TRY_RETURN(record_open(f->row[0].s, &v));
    if (v.count != f->column_count)
        return status_detail(row_mismatch(),
                             "Returned row contains %zu attributes, but query expects %zu.",
                             v.count, f->column_count);
    for (size_t i = 0; i < f->column_count; i++) {
        const struct type *type;

        if (!record_next(&v, &type, &f->row[i], &f->row_nulls[i]))
            return status_new(ST_CORRUPT, "a record lacks its field %zu", i + 1);
        if (type->oid != types[i] && type_base_oid(type->oid) != types[i])
            return status_detail(row_mismatch(),
                                 "Returned type %s at ordinal position %zu, but query expects %s.",
                                 type->sql_name, i + 1, type_format(o->op.rows, types[i], -1));
    }
    return STATUS_OK;
}

static status call_function(struct function_source *f, struct arena *a)
{
    status st;

    memset(f->row_nulls, false, f->column_count + 1);
    if (f->scalar != NULL) {
        f->done = true;
        return eval_one(f->scalar, &(struct eval_row){0}, a, f->row, f->row_nulls);
    }
    f->call.arena = a;
    st = CHECKED_CALL(
        &f->call, f->call.fn->set(&f->call, &f->cursor, f->values, f->nulls, f->row, f->row_nulls));
    f->done = st == STATUS_NO_DATA;
    return st;
}

/* STATUS_NO_DATA when the function has no more rows. */
static status function_row(struct function_op *o, struct function_source *f, struct arena *a,
                           struct column *to, size_t at)
{
    if (f->scalar == NULL && !f->started)
        TRY_RETURN(function_start(o, f));
    if (f->done)
        return STATUS_NO_DATA;
    TRY_RETURN(call_function(f, a));
    if (f->unpacks)
        TRY_RETURN(unpack_row(o, f));
    row_put(&(struct kept_row){f->row, f->row_nulls}, f->column_count, to, at);
    return STATUS_OK;
}

/* An earlier run may have failed halfway. */
static status function_fill(struct function_op *o, struct function_source *f)
{
    struct arena *a   SCOPED(arena) = arena_new(arena_heap(o->op.arena), &o->op.x->account);
    struct kept_rows *k = &f->kept;
    status            st;

    kept_reset(k);
    k->raw.rows = 1;
    while (st_ok(st = function_row(o, f, a, k->raw.columns, 0))) {
        TRY_RETURN(kept_add_batch(k, &k->raw));
        arena_reset(a);
    }
    return st == STATUS_NO_DATA ? kept_finish(k) : st;
}

/* Like function_row(), from the rows that function_fill() has kept. */
static status kept_function_row(struct function_op *o, struct function_source *f, struct column *to,
                                size_t at)
{
    struct kept_row row;

    if (!f->kept.filled)
        TRY_RETURN(function_fill(o, f));
    TRY_RETURN(kept_next_row(&f->kept, &row));
    row_put(&row, f->column_count, to, at);
    return STATUS_OK;
}

/* The next row of all functions; STATUS_NO_DATA when the last one has ended. */
static status functions_row(struct function_op *o, size_t at)
{
    size_t last = o->op.node->raw_count - 1;
    bool   any = false;

    for (size_t i = 0; i < o->count; i++) {
        struct function_source *f = &o->sources[i];
        struct column          *to = &o->raw.columns[f->first_column];
        status                  st = f->kept.kept != NULL ? kept_function_row(o, f, to, at)
                                                          : function_row(o, f, o->op.rows, to, at);

        if (st != STATUS_NO_DATA) {
            TRY_RETURN(st);
            any = true;
            continue;
        }
        for (size_t k = 0; k < f->column_count; k++)
            to[k].nulls[at] = true;
    }
    if (!any)
        return STATUS_NO_DATA;
    if (o->op.node->function.ordinality) {
        o->raw.columns[last].values[at].i = ++o->ordinal;
        o->raw.columns[last].nulls[at] = false;
    }
    return STATUS_OK;
}

static status function_next(struct op *op, const struct batch **out)
{
    struct function_op *o = (struct function_op *)op;
    size_t              n = 0, bytes_max = arena_size(op->rows) + FUNCTION_BATCH_SIZE_MAX;

    while (!o->done && n < op->x->eval.batch_rows && arena_size(op->rows) < bytes_max) {
        status st = functions_row(o, n);

        o->done = st == STATUS_NO_DATA;
        if (!o->done) {
            TRY_RETURN(st);
            n++;
        }
    }
    if (n == 0)
        return STATUS_NO_DATA;
    o->raw.rows = n;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_function_scan = {.size = sizeof(struct function_op),
                                          .open = function_open,
                                          .leave_arena = function_leave_arena,
                                          .rewind = function_rewind,
                                          .next = function_next,
                                          .close = function_close};

/* ---- system tables ---- */

/* The scan keeps its rows between runs. A scan with a key first passes each key to system_scan().
 * Once that has cost as much as reading all rows, it reads them all and hashes them by the key.
 * Of a table with parts, it keeps only one part. */
struct virtual_op {
    struct op            op;
    struct kept_rows     kept;
    bool                *reads;             /* by column of the table */
    uint64_t             sequences_version; /* when the rows were read */
    struct expr *const  *parts; /* of the key: the fields if it is a ROW, else the key itself */
    struct eval        **keys;  /* one for each part; NULL: there is no key */
    size_t               part_count;
    bool                 has_list;        /* the parts are OIDs and arrays of OIDs to look up */
    size_t               key_slot;        /* of the key column in a kept row */
    size_t               keyed_runs_left; /* before the rows are hashed */
    /* The hash table. Its links are row positions plus 1, and 0 ends a chain. */
    uint32_t            *buckets, *chains;
    size_t               bucket_mask;
    uint32_t             candidate; /* the next row of this run */
    bool                 has_started, has_parts;
    /* The keys of this run that are left; a NULL array stands for one scan of all rows. */
    datum               *run_keys, key;
    size_t               run_key_count;
    struct scan_position position; /* in the scan of the first of them */
};

struct virtual_sink {
    struct row_sink   sink;
    struct kept_rows *o;
    const datum      *oid; /* keep only the rows with this key; NULL: all */
    size_t            seen;
};

static status virtual_row(struct row_sink *sink, const datum *values, const bool *nulls)
{
    struct virtual_sink *s = (struct virtual_sink *)sink;
    struct kept_rows    *o = s->o;
    struct kept_row      r;

    if (s->oid != NULL && values[o->op->node->virtual_scan.key_column].i != s->oid->i)
        return STATUS_OK;
    r.values = arena_alloc(o->kept, o->shape.count * (sizeof(datum) + sizeof(bool)) + 1);
    r.nulls = (bool *)(r.values + o->shape.count);
    for (size_t i = 0; i < o->shape.count; i++) {
        size_t column = (size_t)o->op->node->virtual_scan.columns[i] - 1;

        r.nulls[i] = nulls[column];
        r.values[i] = values[column];
        if (!r.nulls[i] && o->shape.is_slice[i])
            r.values[i].s = arena_copy(o->kept, values[column].s);
    }
    kept_add(o, r);
    if (++s->seen % BATCH_ROWS_MAX == 0)
        TRY_RETURN(sql_check_interrupts(o->op->x->c));
    TRY_RETURN(sql_maybe_yield(o->op->x->c));
    return mem_account_check(&o->op->x->account);
}

static size_t keyed_runs_max(const struct plan_node *n, const struct type *key_type)
{
    enum { FILTERED_RUNS_MAX = 16 };
    enum key_use use = system_key_use(n->virtual_scan.desc, n->virtual_scan.key_column);

    if (use == KEY_LOOKS_UP || key_type->hash == NULL ||
        system_scan_has_parts(n->virtual_scan.desc))
        return SIZE_MAX;
    return use == KEY_FILTERS ? FILTERED_RUNS_MAX : 0;
}

static bool is_oid_array(const struct expr *e)
{
    return e->type == type_by_oid(OID_OID)->array_oid;
}

static status virtual_open(struct op *op)
{
    struct virtual_op      *o = (struct virtual_op *)op;
    const struct plan_node *n = op->node;

    TRY_RETURN(kept_open(op));
    o->has_parts = system_scan_has_parts(n->virtual_scan.desc);
    o->reads = ARENA_ARRAY(op->x->arena, bool, n->virtual_scan.desc->column_count);
    for (size_t i = 0; i < n->virtual_scan.column_count; i++)
        o->reads[n->virtual_scan.columns[i] - 1] = true;
    if (n->virtual_scan.key == NULL)
        return STATUS_OK;
    for (; n->virtual_scan.columns[o->key_slot] != n->virtual_scan.key_column + 1; o->key_slot++)
        ASSERT(o->key_slot + 1 < n->virtual_scan.column_count); /* the filter reads it */
    o->keyed_runs_left = keyed_runs_max(n, o->kept.shape.types[o->key_slot]);
    o->parts = &n->virtual_scan.key;
    o->part_count = 1;
    if (o->kept.shape.types[o->key_slot]->oid == OID_OID) {
        const struct expr *key = n->virtual_scan.key;

        o->has_list = key->kind == EXPR_ROW || is_oid_array(key);
        o->parts = key->kind == EXPR_ROW ? key->list.args : o->parts;
        o->part_count = key->kind == EXPR_ROW ? key->list.count : 1;
    }
    o->keys = ARENA_ARRAY(op->x->arena, struct eval *, o->part_count);
    for (size_t i = 0; i < o->part_count; i++)
        TRY_RETURN(eval_compile(&op->x->eval, o->parts[i], &o->keys[i]));
    return STATUS_OK;
}

/* Grows when the session changes what the table shows. */
static uint64_t sequences_version(const struct op *op)
{
    const struct sequence_session *s = op->x->c->sequences;

    return s != NULL && table_shows_sequences(op->node->virtual_scan.desc)
               ? sequence_session_version(s)
               : 0;
}

/* Read the rows of the keys that are left, or their next part. */
static status virtual_continue(struct virtual_op *o)
{
    struct op               *op = &o->op;
    const struct table_desc *desc = op->node->virtual_scan.desc;

    o->kept.filled = true;
    o->sequences_version = sequences_version(op);
    while (o->run_key_count > 0 && !(o->has_parts && o->kept.count > 0)) {
        const datum        *key = o->run_keys;
        struct virtual_sink sink = {.sink = {virtual_row, o->reads, o->position},
                                    .o = &o->kept,
                                    .oid = o->has_list ? key : NULL};

        TRY_RETURN(sql_maybe_yield(op->x->c));
        TRY_RETURN(system_scan(execution_context_for(op->x, desc), op->rows, desc,
                               op->node->virtual_scan.key_column, key, &sink.sink));
        o->position = sink.sink.position;
        if (o->position.oid == 0 && --o->run_key_count > 0)
            o->run_keys++;
    }
    return STATUS_OK;
}

/* `keys` is borrowed for the run; NULL: all rows. */
static status virtual_fill(struct virtual_op *o, datum *keys, size_t count)
{
    o->run_keys = keys;
    o->run_key_count = count;
    o->position = (struct scan_position){0};
    return virtual_continue(o);
}

static int compare_oids(const void *x, const void *y, UNUSED void *ctx)
{
    return (((const datum *)x)->i > ((const datum *)y)->i) -
           (((const datum *)x)->i < ((const datum *)y)->i);
}

static status virtual_fill_list(struct virtual_op *o)
{
    datum *oids = NULL, oid;
    size_t count = 0, capacity = 0, distinct = 0;

    for (size_t i = 0; i < o->part_count; i++) {
        struct array_view array;
        bool              null, is_array = is_oid_array(o->parts[i]);

        TRY_RETURN(eval_one(o->keys[i], &(struct eval_row){0}, o->op.arena, &oid, &null));
        if (null)
            continue;
        if (is_array)
            TRY_RETURN(array_open(oid.s, &array));
        for (bool more = !is_array || array_next(&array, &oid, &null); more;
             more = is_array && array_next(&array, &oid, &null)) {
            ARENA_GROW(o->op.arena, oids, count, capacity);
            if (!null)
                oids[count++] = oid;
        }
    }
    TRY_RETURN(sort_yielding(o->kept.kept, oids, count, sizeof *oids, compare_oids, NULL));
    for (size_t i = 0; i < count; i++)
        if (i == 0 || oids[i].i != oids[i - 1].i)
            oids[distinct++] = oids[i];
    return virtual_fill(o, oids, distinct);
}

static uint32_t *virtual_bucket(const struct virtual_op *o, datum key)
{
    return &o->buckets[o->kept.shape.types[o->key_slot]->hash(key) & o->bucket_mask];
}

/* Each chain has its rows in the order of the scan. */
static void virtual_hash(struct virtual_op *o)
{
    for (o->bucket_mask = 0; o->bucket_mask < o->kept.count;)
        o->bucket_mask = 2 * o->bucket_mask + 1;
    o->buckets = ARENA_ARRAY(o->kept.kept, uint32_t, o->bucket_mask + 1);
    o->chains = ARENA_ARRAY(o->kept.kept, uint32_t, o->kept.count + 1);
    for (uint32_t link = (uint32_t)o->kept.count; link > 0; link--) {
        const struct kept_row *r = &o->kept.rows[link - 1];

        if (r->nulls[o->key_slot])
            continue;
        uint32_t *bucket = virtual_bucket(o, r->values[o->key_slot]);

        o->chains[link] = *bucket;
        *bucket = link;
    }
}

static status virtual_start(struct virtual_op *o)
{
    datum *key = &o->key;
    bool   null;

    o->has_started = true;
    o->candidate = 0;
    o->run_key_count = 0;
    if (o->keys == NULL)
        return o->kept.filled ? STATUS_OK : virtual_fill(o, NULL, 1);
    if (o->has_list)
        return virtual_fill_list(o);
    TRY_RETURN(eval_one(o->keys[0], &(struct eval_row){0}, o->op.arena, key, &null));
    if (null)
        return STATUS_OK; /* nothing equals null */
    if (o->keyed_runs_left > 0) {
        o->keyed_runs_left--;
        return virtual_fill(o, key, 1);
    }
    if (o->buckets == NULL) {
        TRY_RETURN(virtual_fill(o, NULL, 1));
        virtual_hash(o);
    }
    o->candidate = *virtual_bucket(o, *key);
    return STATUS_OK;
}

static status virtual_rewind(struct op *op)
{
    struct virtual_op *o = (struct virtual_op *)op;

    o->kept.at = 0;
    o->has_started = false;
    /* The key may be an outer value. */
    if ((o->keys != NULL && o->buckets == NULL) || o->has_parts ||
        o->sequences_version != sequences_version(op)) {
        kept_reset(&o->kept);
        o->buckets = NULL;
    }
    return STATUS_OK;
}

/* A chain may also have rows with other keys. The filter removes them. */
static status virtual_next(struct op *op, const struct batch **out)
{
    struct virtual_op *o = (struct virtual_op *)op;
    struct batch      *raw = &o->kept.raw;

    if (!o->has_started) {
        status st = virtual_start(o);

        if (!st_ok(st))
            return o->keys != NULL ? op_guard_error(op, op->node->virtual_scan.key, st) : st;
    }
    if (o->run_key_count > 0 && o->kept.at == o->kept.count) {
        kept_reset(&o->kept);
        o->kept.at = 0;
        TRY_RETURN(virtual_continue(o));
    }
    if (o->buckets == NULL)
        return kept_next(&o->kept, out);
    for (raw->rows = 0; raw->rows < op->x->eval.batch_rows && o->candidate != 0; raw->rows++) {
        row_put(&o->kept.rows[o->candidate - 1], o->kept.shape.count, raw->columns, raw->rows);
        o->candidate = o->chains[o->candidate];
    }
    *out = raw;
    return raw->rows > 0 ? STATUS_OK : STATUS_NO_DATA;
}

const struct op_class op_virtual_scan = {.size = sizeof(struct virtual_op),
                                         .open = virtual_open,
                                         .rewind = virtual_rewind,
                                         .next = virtual_next,
                                         .close = kept_close};

/* ---- materialise ---- */

/* The input depends on nothing that changes between the iterations of a nested loop, so it is read
 * once per run of that loop. */

static status materialize_rewind(struct op *op)
{
    kept_start(kept_of(op));
    return STATUS_OK;
}

static status materialize_fill(struct kept_rows *o)
{
    const struct batch *b;
    status              st;

    TRY_RETURN(op_rewind(o->op->left));
    while (st_ok(st = op_next(o->op->left, &b)))
        TRY_RETURN(kept_add_batch(o, b));
    if (st != STATUS_NO_DATA && !error_may_wait(o->op->left, st))
        return st;
    o->input_fails = st != STATUS_NO_DATA;
    st_clear(st);
    return kept_finish(o);
}

static status materialize_next(struct op *op, const struct batch **out)
{
    struct kept_rows *o = kept_of(op);
    status            st;

    if (!o->filled)
        TRY_RETURN(materialize_fill(o));
    st = kept_next(o, out);
    return st == STATUS_NO_DATA && o->input_fails ? op_next(op->left, out) : st;
}

const struct op_class op_materialize = {.size = sizeof(struct kept_op),
                                        .open = kept_open,
                                        .rewind = materialize_rewind,
                                        .next = materialize_next,
                                        .close = kept_close};

bool materialize_in_memory(const struct op *op)
{
    return ((const struct kept_op *)op)->kept.tape == NULL;
}

void materialize_forget(struct op *op)
{
    kept_reset(kept_of(op));
}

/* ---- subqueries of FROM ---- */

static status pass_rewind(struct op *op)
{
    return op_rewind(op->left);
}

static status pass_next(struct op *op, const struct vector_batch **vectors,
                        const struct batch **datums)
{
    return op_next_either(op->left, vectors, datums);
}

static status pass_open(struct op *op)
{
    op->next_vectors = pass_next;
    return STATUS_OK;
}

const struct op_class op_subquery_scan = {
    .size = sizeof(struct op), .open = pass_open, .rewind = pass_rewind};
