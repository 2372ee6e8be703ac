#include "sql/exec/distributed/task.h"

#include "env/worker.h"
#include "range/keys.h"
#include "range/pb.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/scan/block_batch.h"
#include "sql/exec/distributed/fragment.h"
#include "sql/exec/distributed/packed_columns.h"
#include "sql/exec/scan/large_batch.h"
#include "sql/knobs.h"

struct task {
    struct sql_context          context;
    struct sql_context         *host;
    const Distributed__Request *request;
    struct task_input           entries;
    Distributed__Answer        *answer;
    struct mem_account          account;
    struct arena               *arena;
    struct fragment             fragment;
    struct row_source           scan;
    struct table_row            row;
    struct probe               *rows_of_entries; /* per batch row, if the index is not covering */
    struct block_slice          block_slice;     /* the unread part of the last one */
    struct block_batch         *blocks;          /* NULL if the scan reads none */
    struct large_batch         *large;           /* NULL until a row has large values */
    struct probed_source        large_source;
    struct buf                  output;
    uint64_t                    output_rows;
    struct buf                  last_key;
    size_t                      memory_at_start; /* when the first entry was read */
    uint64_t                    until_us;
    bool                        has_ended, is_cut, is_columnar;
};

static status check_interrupts(struct sql_context *c)
{
    return sql_check_interrupts(CONTAINER_OF(c, struct task, context)->host);
}

/* ---- the scan ---- */

/* A task stops by ending its scan, so that the operators above finish normally. */
static bool has_reached_limit(const struct task *p)
{
    const Distributed__Request *q = p->request;

    return (q->rows_max != 0 && p->answer->rows_read >= q->rows_max) ||
           KNOB_REACHED(p->output.size, DISTRIBUTED_OUTPUT_SIZE) ||
           p->account.used > p->memory_at_start + q->memory_max ||
           env_mono_us(p->context.env) >= p->until_us;
}

static struct column_request request_of(const struct task *p)
{
    const struct fragment_table *t = &p->fragment.table;

    return (struct column_request){t->layout, t->index, t->columns, t->column_count};
}

static void note_large(struct task *p, struct op *op, const struct batch *b)
{
    if (p->large == NULL) {
        p->large_source = large_source_of_prober(p->entries.prober, &p->fragment.table);
        p->large = large_batch_new(op, request_of(p), &p->large_source.source, b);
    }
    large_batch_add(p->large, b->rows, p->row.large);
}

static status put_entry(struct task *p, struct op *op, slice key, slice value, struct batch *b)
{
    const struct fragment_table *t = &p->fragment.table;
    struct arena                *a = op->rows;

    TRY_RETURN(table_decode_entry(t->layout, t->index, a, key, value, t->wanted, &p->row));
    if (t->reads_row)
        p->rows_of_entries[b->rows] = probe_of_row(t, p->row.key, a);
    for (size_t i = 0; i < b->column_count && !t->reads_row; i++) {
        b->columns[i].values[b->rows] = p->row.values[t->columns[i] - 1];
        b->columns[i].nulls[b->rows] = p->row.nulls[t->columns[i] - 1];
    }
    if (UNLIKELY(p->row.large != NULL) && !t->reads_row)
        note_large(p, op, b);
    b->rows++;
    return STATUS_OK;
}

static status fetch_rows(struct task *p, struct op *op, const struct row_shape *shape,
                         struct batch *b)
{
    TRY_RETURN(probes_fetch_rows(p->entries.prober, &p->fragment.table, p->rows_of_entries, b->rows,
                                 op->rows));
    for (size_t i = 0; i < b->rows; i++)
        TRY_RETURN(row_unpack(&p->rows_of_entries[i].matches.bytes, shape, b->columns, i));
    return STATUS_OK;
}

static bool has_slices(const struct row_shape *shape)
{
    for (size_t i = 0; i < shape->count; i++)
        if (shape->is_slice[i])
            return true;
    return false;
}

static uint64_t rows_left(const struct task *p)
{
    return p->request->rows_max != 0 ? p->request->rows_max - p->answer->rows_read : UINT64_MAX;
}

static status read_entry(struct task *p, struct op *op, bool copies, slice key, slice value,
                         struct batch *b)
{
    p->answer->rows_read++;
    p->answer->bytes_read += key.size + value.size;
    buf_set(&p->last_key, key);
    if (copies) {
        TRY_RETURN(arena_try_copy(op->rows, key, &key));
        TRY_RETURN(arena_try_copy(op->rows, value, &value));
    }
    return put_entry(p, op, key, value, b);
}

/* Move rows from the current block slice into the batch. */
static status read_block_slice(struct task *p, struct op *op, struct batch *b)
{
    struct block_slice rest = p->block_slice, taken = rest;
    slice              key, value;

    rest.to = (uint16_t)(rest.from + MIN(block_slice_count(&rest), rows_left(p)));
    if (!block_batch_add(p->blocks, &rest, op->x->eval.batch_rows, &b->rows)) {
        block_entry(rest.block, p->block_slice.from++, op->rows, &key, &value);
        return read_entry(p, op, false, key, value, b);
    }
    taken.to = p->block_slice.from = rest.from;
    p->answer->rows_read += block_slice_count(&taken);
    p->answer->bytes_read += block_slice_size(&taken);
    buf_set(&p->last_key, block_slice_prefix(taken.block));
    buf_append_slice(&p->last_key, column_string(taken.block, &taken.block->keys, taken.to - 1u));
    return STATUS_OK;
}

/* The batch stays empty if a block filter drops its first rows. It ends before the cursor would
 * release the blocks that it points into. */
static status read_batch(struct task *p, struct op *op, bool copies, struct batch *b)
{
    struct column_request request = request_of(p);
    bool   reads_blocks = !p->fragment.table.reads_row && block_columns_serve(&request);
    bool   keeps = false;
    size_t size = 0;

    if (reads_blocks && p->blocks == NULL)
        TRY_RETURN(block_batch_new(op, request, NULL, b, &p->blocks));
    while (b->rows < op->x->eval.batch_rows && rows_left(p) > 0 &&
           !KNOB_REACHED(size, DISTRIBUTED_OUTPUT_SIZE) && !large_batch_is_full(p->large)) {
        struct txn_found e = {0};
        status           st;

        if (block_slice_count(&p->block_slice) > 0) {
            TRY_RETURN(read_block_slice(p, op, b));
            keeps = b->rows > 0;
            if (!keeps)
                return sql_maybe_yield(&p->context);
            continue;
        }
        st = reads_blocks ? p->entries.next_block_slice(p->entries.ctx,
                                                        block_batch_chooser(p->blocks), keeps, &e)
                          : p->entries.next(p->entries.ctx, &e.key, &e.value);
        if (!st_ok(st))
            return keeps && st == STATUS_NO_DATA ? STATUS_OK : st;
        p->block_slice = e.block_slice;
        size += e.key.size + e.value.size;
        if (block_slice_count(&e.block_slice) == 0)
            TRY_RETURN(read_entry(p, op, copies, e.key, e.value, b));
    }
    return STATUS_OK;
}

static status give_entries(struct row_source *g, struct op *op, const struct row_shape *shape,
                           struct batch *b)
{
    struct task *p = CONTAINER_OF(g, struct task, scan);

    for (b->rows = 0; b->rows == 0;) {
        status st;

        if (p->answer->rows_read == 0)
            p->memory_at_start = p->account.used;
        else if (!p->has_ended && has_reached_limit(p))
            p->has_ended = p->is_cut = true;
        if (p->has_ended)
            return STATUS_NO_DATA;
        if (p->blocks != NULL)
            block_batch_begin(p->blocks);
        large_batch_begin(p->large);
        st = read_batch(p, op, has_slices(shape) && !p->fragment.table.reads_row, b);
        p->has_ended = st == STATUS_NO_DATA;
        if (!p->has_ended)
            TRY_RETURN(st);
    }
    if (p->blocks != NULL && block_batch_has_blocks(p->blocks))
        g->vectors = block_batch_finish(p->blocks, b->rows);
    if (large_batch_has_values(p->large))
        g->vectors = large_batch_defer(p->large, g->vectors);
    return p->fragment.table.reads_row ? fetch_rows(p, op, shape, b) : STATUS_OK;
}

/* ---- running ---- */

static status decode(struct task *p)
{
    const Distributed__Request *q = p->request;
    struct fragment_sources     sources = {.scan = &p->scan,
                                           .prober = p->entries.prober,
                                           .joins =
                                               ARENA_ARRAY(p->arena, struct right_side, q->n_inputs),
                                           .join_count = q->n_inputs};

    for (size_t i = 0; i < q->n_inputs; i++) {
        struct packed_rows rows = {pb_slice(q->inputs[i]->data), q->inputs[i]->count};

        sources.joins[i] =
            (struct right_side){packed_source(p->arena, rows), pb_slice(q->inputs[i]->buckets)};
    }
    TRY_RETURN(
        fragment_decode(&p->context, p->arena, pb_slice(q->fragment), &sources, &p->fragment));
    table_row_init(p->fragment.table.layout, p->arena, &p->row);
    if (p->fragment.table.reads_row)
        p->rows_of_entries = ARENA_ARRAY(p->arena, struct probe, p->fragment.plan.batch_rows);
    return STATUS_OK;
}

/* The first batch decides the format. The gateway joins small batches in the row format into full
 * ones. */
static status pack_batch(struct task *p, struct op *root, const struct row_shape *shape,
                         struct vector_batch *b)
{
    if (p->output_rows == 0)
        p->is_columnar =
            p->request->accepts_columnar && execution_uses_vectors(root->x, b->live.count);
    if (p->is_columnar) {
        TRY_RETURN(columns_pack(shape, b, root->rows, &p->output));
    } else {
        struct batch rows;

        TRY_RETURN(batch_of_vectors(b, root->rows, &rows));
        rows_pack(shape, &rows, &p->output);
    }
    p->output_rows += b->live.count;
    return mem_account_check(&p->account);
}

static status drain(struct task *p, struct execution *x)
{
    struct row_shape     shape;
    struct vector_batch *b;
    status               st;

    if (!join_filters_decode(CONTAINER_OF(x->stats[0], struct op, stats),
                             pb_slice(p->request->join_filters)))
        return status_new(ST_PROTOCOL_VIOLATION, "malformed join filter from another node");
    if (p->fragment.kept > 0)
        sort_set_top(x->root, p->fragment.kept);
    row_shape_of(x, x->root->node, &shape);
    while (st_ok(st = op_next_vectors(x->root, &b))) {
        if (b->live.count > 0)
            TRY_RETURN(pack_batch(p, x->root, &shape, b));
        TRY_RETURN(sql_check_interrupts(x->c));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static Distributed__Step *count_step(const struct op_stats *s, const struct inner_counts *inner,
                                     struct arena *a)
{
    Distributed__Step *m = ARENA_NEW(a, Distributed__Step);

    distributed__step__init(m);
    m->given = s->rows;
    m->filtered = s->filtered;
    m->joined_away = s->joined_away;
    m->inner_loops = inner->loops;
    m->inner_read = inner->read;
    m->inner_filtered = inner->filtered;
    return m;
}

static status fill_answer(const struct task *p, const struct execution *x, struct arena *a)
{
    Distributed__Answer   *m = p->answer;
    const struct op_stats *partition = x->stats[ID_OF_PARTITION];
    slice                  rows;

    TRY_RETURN(arena_try_copy(a, buf_slice(&p->output), &rows));
    m->rows = ARENA_NEW(a, Distributed__Rows);
    distributed__rows__init(m->rows);
    m->rows->data = pb_bytes(rows);
    m->rows->count = p->output_rows;
    m->rows->is_columnar = p->is_columnar;
    if (p->is_cut)
        m->resume = pb_bytes(key_next(a, buf_slice(&p->last_key)));
    m->n_steps = p->fragment.step_count;
    m->steps = ARENA_ARRAY(a, Distributed__Step *, m->n_steps);
    for (size_t i = 0; i < m->n_steps; i++)
        m->steps[i] = count_step(x->stats[i], &p->fragment.inner[i], a);
    if (partition != NULL)
        m->steps[0]->inner_filtered = partition->filtered + partition->joined_away;
    return STATUS_OK;
}

static status run(struct task *p, struct arena *a)
{
    struct execution *x;
    status            st, filling;

    TRY_RETURN(decode(p));
    TRY_RETURN(
        execution_open(&p->context, &p->fragment.plan, NULL, NULL, 0, &p->account, true, &x));
    st = drain(p, x);
    filling = st_ok(st) || is_row_error(st) ? fill_answer(p, x, a) : STATUS_OK;
    execution_close(x);
    if (st_ok(filling))
        return st;
    st_clear(st);
    return filling;
}

status task_run(struct sql_context *host, const Distributed__Request *q, struct task_input entries,
                struct arena *a, Distributed__Answer *out)
{
    struct task p = {.host = host,
                     .request = q,
                     .entries = entries,
                     .answer = out,
                     .scan = {.next = give_entries},
                     .last_key = {.heap = env_heap(host->env)},
                     .until_us = env_deadline(host->env, TASK_TIME_MAX_US)};
    status      st;

    distributed__answer__init(out);
    out->worker = worker_number(host->env);
    mem_account_init(&p.account, host->account, "query", 0);
    p.arena = arena_new(env_heap(host->env), &p.account);
    buf_init_in(&p.output, p.arena);
    p.context = (struct sql_context){.env = host->env,
                                     .account = &p.account,
                                     .time_zones = host->time_zones,
                                     .settings.time_zone = host->settings.time_zone,
                                     .check_interrupts = check_interrupts};
    st = run(&p, a);
    buf_deinit(&p.output);
    buf_deinit(&p.last_key);
    arena_free(p.arena);
    return st;
}
