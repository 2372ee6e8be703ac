/* UNION ALL (Append and Merge Append), INTERSECT, EXCEPT; set-returning functions of a target list. */
#include <string.h>

#include "sql/eval/vector/loops.h"
#include "sql/exec/aggregate/group_table.h"
#include "sql/exec/append.h"
#include "sql/exec/hash_parts.h"
#include "sql/exec/limit.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/row_merge.h"
#include "sql/types/container/record.h"
#include "txn/speculate.h"

struct append_op {
    struct op           op;
    struct op         **children;
    size_t              at, end;
    struct batch        cut;
    struct vector_batch cut_vectors;
    struct row_merge    merge;
};

static status append_open(struct op *op)
{
    struct append_op *o = (struct append_op *)op;

    o->end = op->node->child_count;
    o->children = ARENA_ARRAY(op->x->arena, struct op *, op->node->child_count);
    for (size_t i = 0; i < op->node->child_count; i++) {
        TRY_RETURN(op_new(op->x, op->node->children[i], &o->children[i]));
        o->children[i]->parent = op;
    }
    return STATUS_OK;
}

static void append_close(struct op *op)
{
    struct append_op *o = (struct append_op *)op;

    for (size_t i = 0; o->children != NULL && i < op->node->child_count; i++)
        op_close(o->children[i]);
}

static status append_rewind(struct op *op)
{
    struct append_op *o = (struct append_op *)op;

    o->at = 0;
    for (size_t i = 0; i < op->node->child_count; i++)
        TRY_RETURN(op_rewind(o->children[i]));
    return STATUS_OK;
}

/* An operand's hidden columns are dropped. */
static status append_next(struct op *op, const struct vector_batch **vectors,
                          const struct batch **datums)
{
    struct append_op *o = (struct append_op *)op;

    for (; o->at < o->end; o->at++) {
        status st = op_next_either(o->children[o->at], vectors, datums);

        if (st == STATUS_NO_DATA)
            continue;
        TRY_RETURN(st);
        if (*datums != NULL) {
            o->cut = **datums;
            o->cut.column_count = op->node->raw_count;
            *datums = &o->cut;
        } else {
            o->cut_vectors = **vectors;
            o->cut_vectors.column_count = op->node->raw_count;
            *vectors = &o->cut_vectors;
        }
        return STATUS_OK;
    }
    return STATUS_NO_DATA;
}

static status merge_next(struct op *op, const struct batch **out)
{
    struct append_op *o = (struct append_op *)op;

    if (o->at == 0)
        row_merge_begin(&o->merge, op->node->child_count);
    for (; o->at < op->node->child_count; o->at++)
        TRY_RETURN(row_merge_add(&o->merge, o->children[o->at], o->at));
    return row_merge_next(&o->merge, out);
}

void append_expect_limit(struct op *op, struct row_limit limit)
{
    struct append_op *o = (struct append_op *)op;

    if (op->node->append.key_count > 0)
        limit.rows = row_merge_first_rows(limit.rows);
    for (size_t i = 0; i < op->node->child_count; i++)
        op_expect_limit(o->children[i], limit);
}

struct op *append_child(const struct op *op, size_t position)
{
    return ((const struct append_op *)op)->children[position];
}

void append_restrict(struct op *op, size_t position)
{
    struct append_op *o = (struct append_op *)op;

    o->at = position;
    o->end = position + 1;
}

static status union_all_open(struct op *op)
{
    struct append_op *o = (struct append_op *)op;

    if (op->node->append.key_count > 0)
        row_merge_open(&o->merge, op, op->node->append.keys, op->node->append.key_count);
    else
        op->next_vectors = append_next;
    return append_open(op);
}

const struct op_class op_append = {.size = sizeof(struct append_op),
                                   .open = union_all_open,
                                   .rewind = append_rewind,
                                   .next = merge_next,
                                   .close = append_close};

/* ---- INTERSECT, EXCEPT ---- */

/* Count how often each row occurs on each side, then return it as often as SQL specifies. */

struct counts {
    uint64_t sides[2], returned;
};

struct hashed_set_op {
    struct append_op     base; /* children */
    struct batch         raw;
    struct row_shape     shape;
    struct group_table  *table; /* its states are the counts */
    size_t               at;
    bool                 built;
    struct arena        *scratch; /* for one input batch */
    /* Once the table is full, rows that it lacks are spilled. */
    struct hash_parts   *parts;
    struct hash_part     part;
    struct spill_reader *reader;
    struct batch         part_batch;
    bool                 full;
    datum               *values; /* the current row */
    bool                *nulls;
};

static status set_open(struct op *op)
{
    struct hashed_set_op *o = (struct hashed_set_op *)op;

    batch_init(op->x, &o->raw, op->node->raw_types, op->node->raw_count);
    batch_init(op->x, &o->part_batch, op->node->raw_types, op->node->raw_count);
    row_shape_from_types(op->x, op->node->raw_types, op->node->raw_count, &o->shape);
    o->values = ARENA_ARRAY(op->x->arena, datum, o->shape.count);
    o->nulls = ARENA_ARRAY(op->x->arena, bool, o->shape.count);
    o->scratch = arena_new(arena_heap(op->arena), &op->x->account);
    return append_open(op);
}

static void set_forget_parts(struct hashed_set_op *o)
{
    spill_read_close(o->reader);
    o->reader = NULL;
    hash_parts_free(o->parts);
    o->parts = NULL;
    o->part = (struct hash_part){0};
    o->full = false;
}

static void set_close(struct op *op)
{
    struct hashed_set_op *o = (struct hashed_set_op *)op;

    set_forget_parts(o);
    arena_free(o->scratch);
    append_close(op);
}

static status set_rewind(struct op *op)
{
    struct hashed_set_op *o = (struct hashed_set_op *)op;

    set_forget_parts(o);

    o->built = false;
    o->at = 0;
    return append_rewind(op);
}

static struct counts *counts_of(const struct hashed_set_op *o, uint32_t group)
{
    return (void *)group_table_state(o->table, group);
}

static status spill_rows(struct hashed_set_op *o, size_t side, const struct vector *columns,
                         const uint64_t *hashes, struct live_rows rows)
{
    FOR_LIVE(rows, row, {
        for (size_t i = 0; i < o->shape.count; i++) {
            o->nulls[i] = vector_is_null(&columns[i], row);
            o->values[i] = o->nulls[i] ? (datum){0} : vector_value(&columns[i], row, o->scratch);
        }
        TRY_RETURN(hash_parts_put(o->parts, side, hashes[row], o->values, o->nulls));
    });
    return STATUS_OK;
}

/* Neither operation returns a row that only the right side has, so such rows are not stored. */
static status count_rows(struct hashed_set_op *o, size_t side, struct vector_batch *b)
{
    uint32_t        *groups = VECTOR_ARRAY(o->scratch, uint32_t, b->live);
    const uint64_t  *hashes = NULL;
    struct live_rows missing;

    for (size_t i = 0; i < o->shape.count; i++)
        TRY_RETURN(vector_load(&b->columns[i], b->live));
    if (side == 0 && !o->full)
        TRY_RETURN(group_table_add(o->table, b->columns, b->live, o->scratch, groups));
    else
        hashes = group_table_find(o->table, b->columns, b->live, o->scratch, groups);
    FOR_LIVE(b->live, row, {
        if (groups[row] != GROUP_NONE)
            counts_of(o, groups[row])->sides[side]++;
    });
    if (hashes == NULL || !o->full)
        return STATUS_OK;
    SELECT_LIVE(missing, b->live, o->scratch, row, groups[row] == GROUP_NONE);
    return spill_rows(o, side, b->columns, hashes, missing);
}

static status count_batch(struct hashed_set_op *o, size_t side, struct vector_batch *b)
{
    struct op *op = &o->base.op;
    size_t     size;

    TRY_RETURN(count_rows(o, side, b));
    arena_reset(o->scratch);
    size = arena_size(op->arena) + group_table_extra_size(o->table);
    if (!o->full && side == 0 && o->part.level < PART_LEVELS_MAX && hash_spill_wanted(op, size)) {
        if (o->parts == NULL)
            TRY_RETURN(hash_parts_new(op, &o->shape, &o->shape, &o->parts));
        hash_parts_begin(o->parts, o->part.level);
        o->full = true;
    }
    op->stats.memory_bytes = MAX(op->stats.memory_bytes, size);
    TRY_RETURN(mem_account_check(&op->x->account));
    return sql_check_interrupts(op->x->c);
}

static status count_side(struct hashed_set_op *o, size_t side)
{
    struct vector_batch *b;
    status               st;

    while (st_ok(st = op_next_vectors(o->base.children[side], &b)))
        TRY_RETURN(count_batch(o, side, b));
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status count_part(struct hashed_set_op *o, size_t side)
{
    status st;

    TRY_RETURN(spill_read_open(o->part.sides[side], true, &o->reader));
    do {
        struct vector_batch b;

        st = spill_read_batch(o->reader, o->scratch, &o->part_batch);
        if (st_ok(st)) {
            vectors_of_batch(&o->part_batch, o->scratch, &b);
            st = count_batch(o, side, &b);
        }
    } while (st_ok(st));
    spill_read_close(o->reader);
    o->reader = NULL;
    if (st == STATUS_NO_DATA)
        spill_tape_drop(o->part.sides[side]);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static uint64_t times(const struct plan_node *n, const struct counts *c)
{
    uint64_t left = c->sides[0], right = c->sides[1];

    if (n->set_op.kind == SET_OP_INTERSECT)
        return n->set_op.all ? MIN(left, right) : right > 0;
    if (n->set_op.all)
        return left > right ? left - right : 0;
    return right == 0;
}

/* Fill a new table from both sides, with count_side() or count_part(). */
static status set_build(struct hashed_set_op *o,
                        status (*count)(struct hashed_set_op *o, size_t side))
{
    struct op *op = &o->base.op;

    arena_reset(op->arena);
    o->table = group_table_new(
        op->arena,
        (struct group_options){.keys = &o->shape,
                               .state_size = sizeof(struct counts),
                               .array_memory = execution_uses_vectors(op->x, op->x->eval.batch_rows)
                                                   ? op->x->c->settings.work_mem
                                                   : 0});
    o->at = 0;
    o->built = true;
    o->full = false;
    TRY_RETURN(count(o, 0));
    TRY_RETURN(count(o, 1));
    return o->full ? hash_parts_end(o->parts) : STATUS_OK;
}

/* Put the table's next rows into the raw columns, and return their number. */
static size_t put_rows(struct hashed_set_op *o)
{
    size_t n = 0, count = group_table_count(o->table);

    while (n < o->base.op.x->eval.batch_rows && o->at < count) {
        struct counts *c = counts_of(o, (uint32_t)o->at);

        mem_account_step(&o->base.op.x->account, o->at);
        if (c->returned++ == times(o->base.op.node, c)) {
            o->at++;
            continue;
        }
        for (size_t i = 0; i < o->shape.count; i++)
            o->raw.columns[i].values[n] =
                group_table_key(o->table, (const char *)c, i, &o->raw.columns[i].nulls[n]);
        n++;
    }
    return n;
}

static status set_next(struct op *op, const struct batch **out)
{
    struct hashed_set_op *o = (struct hashed_set_op *)op;
    size_t                n;

    if (!o->built)
        TRY_RETURN(set_build(o, count_side));
    while ((n = put_rows(o)) == 0) {
        if (o->parts == NULL || !hash_parts_next(o->parts, &o->part))
            return STATUS_NO_DATA;
        TRY_RETURN(set_build(o, count_part));
    }
    o->raw.rows = n;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_set_op = {.size = sizeof(struct hashed_set_op),
                                   .open = set_open,
                                   .rewind = set_rewind,
                                   .next = set_next,
                                   .close = set_close};

/* ---- set-returning targets ---- */

/* Several functions in one target list run in lockstep. The shorter ones return nulls until the
 * longest has ended. */

struct set_call {
    struct fn_call      call;
    struct eval       **args;
    datum              *values;
    bool               *nulls;
    void               *cursor;
    bool                done;
    size_t              field_count; /* 0: one value, no record */
    datum              *fields;
    bool               *field_nulls;
    struct record_shape shape;
};

struct project_set_op {
    struct op           op;
    struct batch        raw;
    struct set_call    *calls;
    const struct batch *input;
    size_t              input_at;
    bool                in_row;
};

/* Here a function with several columns returns one record per row. */
static void fields_init(struct execution *x, const struct expr *e, struct set_call *s)
{
    s->field_count = e->call.fn->column_count > 1 ? e->call.fn->column_count : 0;
    s->fields = ARENA_ARRAY(x->arena, datum, s->field_count);
    s->field_nulls = ARENA_ARRAY(x->arena, bool, s->field_count);
    s->shape = (struct record_shape){.type = OID_RECORD,
                                     .count = s->field_count,
                                     .names = ARENA_ARRAY(x->arena, const char *, s->field_count),
                                     .types = ARENA_ARRAY(x->arena, uint32_t, s->field_count)};
    for (size_t i = 0; i < s->field_count; i++) {
        s->shape.names[i] = e->call.fn->column_names[i];
        s->shape.types[i] = set_call_column_type(e, i);
    }
}

static status next_value(struct set_call *s, datum *out, bool *null)
{
    if (s->field_count == 0)
        return CHECKED_CALL(&s->call,
                            s->call.fn->set(&s->call, &s->cursor, s->values, s->nulls, out, null));
    memset(s->field_nulls, 0, s->field_count);
    TRY_RETURN(CHECKED_CALL(&s->call, s->call.fn->set(&s->call, &s->cursor, s->values, s->nulls,
                                                      s->fields, s->field_nulls)));
    return record_build_shaped(s->call.arena, &s->shape, s->fields, s->field_nulls, &out->s);
}

static status project_set_open(struct op *op)
{
    struct project_set_op *o = (struct project_set_op *)op;
    struct execution      *x = op->x;

    batch_init(x, &o->raw, op->node->raw_types, op->node->raw_count);
    o->calls = ARENA_ARRAY(x->arena, struct set_call, op->node->project_set.count);
    for (size_t i = 0; i < op->node->project_set.count; i++) {
        const struct expr *e = op->node->project_set.calls[i];
        struct set_call   *s = &o->calls[i];
        uint32_t          *types = ARENA_ARRAY(x->arena, uint32_t, e->call.arg_count);

        if (e->call.fn->set == NULL)
            return status_new(ST_FEATURE_NOT_SUPPORTED, "function %s is only supported in FROM",
                              e->call.fn->name);
        s->args = ARENA_ARRAY(x->arena, struct eval *, e->call.arg_count);
        s->values = ARENA_ARRAY(x->arena, datum, e->call.arg_count);
        s->nulls = ARENA_ARRAY(x->arena, bool, e->call.arg_count);
        for (size_t k = 0; k < e->call.arg_count; k++) {
            types[k] = e->call.args[k]->type;
            TRY_RETURN(eval_compile(&x->eval, e->call.args[k], &s->args[k]));
        }
        s->call = (struct fn_call){.context = x->c,
                                   .fn = e->call.fn,
                                   .arg_count = e->call.arg_count,
                                   .arg_types = types,
                                   .result_type = e->type,
                                   .collation = expr_call_collation(e),
                                   .is_ascii = e->is_ascii};
        fields_init(x, e, s);
    }
    return STATUS_OK;
}

static status project_set_rewind(struct op *op)
{
    struct project_set_op *o = (struct project_set_op *)op;

    o->input = NULL;
    o->in_row = false;
    return op_rewind(op->left);
}

/* Between two fetches of a cursor, a rollback may release the tables that a paused function
 * reads. */
static enum set_pausing pausing_in(const struct execution *x)
{
    if (x->c->txn == NULL || txn_is_speculating(x->c->txn))
        return PAUSE_NEVER;
    return x->view != NULL ? PAUSE_WITHOUT_TABLES : PAUSE_ALWAYS;
}

static bool has_paused_call(const struct project_set_op *o)
{
    for (size_t i = 0; i < o->op.node->project_set.count; i++)
        if (o->calls[i].call.has_paused)
            return true;
    return false;
}

static status start_row(struct project_set_op *o)
{
    struct eval_row row = {.columns = o->input->columns,
                           .row = batch_live_row(o->input, o->input_at)};

    arena_reset(o->op.arena);
    o->in_row = true;
    for (size_t i = 0; i < o->op.node->project_set.count; i++) {
        struct set_call *s = &o->calls[i];
        bool             any_null = false;

        s->cursor = NULL;
        s->call.state = NULL;
        s->call.pausing = s->call.fn->user != NULL ? pausing_in(o->op.x) : PAUSE_NEVER;
        s->call.arena = s->call.call_arena = o->op.arena;
        for (size_t k = 0; k < s->call.arg_count; k++) {
            TRY_RETURN(eval_one(s->args[k], &row, o->op.arena, &s->values[k], &s->nulls[k]));
            any_null |= s->nulls[k];
        }
        s->done = any_null && s->call.fn->strict;
    }
    return STATUS_OK;
}

/* Put the functions' next values into row `at`. *any: at least one of them had a value. */
static status step_row(struct project_set_op *o, size_t at, bool *any)
{
    size_t first = o->op.node->raw_count - o->op.node->project_set.count;

    *any = false;
    for (size_t i = 0; i < o->op.node->project_set.count; i++) {
        struct set_call *s = &o->calls[i];
        struct column   *c = &o->raw.columns[first + i];
        status           st;

        c->nulls[at] = true;
        if (s->done)
            continue;
        c->nulls[at] = false;
        st = next_value(s, &c->values[at], &c->nulls[at]);
        if (st == STATUS_NO_DATA) {
            s->done = true;
            c->nulls[at] = true;
            continue;
        }
        TRY_RETURN(st);
        *any = true;
    }
    return STATUS_OK;
}

static void put_input(struct project_set_op *o, size_t at)
{
    size_t row = batch_live_row(o->input, o->input_at);
    size_t n = o->op.node->raw_count - o->op.node->project_set.count;

    for (size_t i = 0; i < n; i++) {
        o->raw.columns[i].values[at] = o->input->columns[i].values[row];
        o->raw.columns[i].nulls[at] = o->input->columns[i].nulls[row];
    }
}

/* A batch ends with its input row: results of a row live until the next row starts. */
static status project_set_next(struct op *op, const struct batch **out)
{
    struct project_set_op *o = (struct project_set_op *)op;
    size_t                 n = 0;

    while (n == 0) {
        if (o->input == NULL || o->input_at == batch_live_count(o->input)) {
            TRY_RETURN(op_next(op->left, &o->input));
            o->input_at = 0;
            o->in_row = false;
        }
        if (!o->in_row)
            TRY_RETURN(start_row(o));
        while (n < op->x->eval.batch_rows) {
            bool any = false;

            TRY_RETURN(op_defer_error(op, step_row(o, n, &any), n));
            if (!any || !st_ok(op->failure)) {
                o->in_row = false;
                break;
            }
            put_input(o, n++);
            if (has_paused_call(o))
                break;
        }
        if (!o->in_row)
            o->input_at++;
        TRY_RETURN(sql_check_interrupts(op->x->c));
    }
    o->raw.rows = n;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_project_set = {.size = sizeof(struct project_set_op),
                                        .open = project_set_open,
                                        .rewind = project_set_rewind,
                                        .next = project_set_next};
