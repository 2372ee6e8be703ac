#include "sql/exec/parallel/instance.h"

#include "sql/exec/append.h"
#include "sql/exec/distributed/distribute.h"
#include "sql/exec/join/hash_join.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/limit.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/parallel/run_maker.h"
#include "sql/exec/scan/scan_spans.h"
#include "sql/table/table_build.h"

static struct op *op_of(const struct pipeline_instance *h, size_t id)
{
    return CONTAINER_OF(h->x->stats[id], struct op, stats);
}

static void count_tasks(const struct pipeline_instance *h)
{
    struct op_stats *s = h->x->stats[h->job->pipeline.scan_id];

    if (s->tasks != NULL)
        report_add(&h->partial->tasks, s->tasks, h->partial->arena);
    s->tasks = NULL;
}

static status start_morsel(const struct pipeline_instance *h, uint32_t morsel)
{
    const struct pipeline *p = &h->job->pipeline;
    struct op             *scan = op_of(h, (size_t)p->scan_id);

    scan->full_passes = 0; /* morsels differ, so no scan may be cached */
    for (size_t i = 0; i < p->branch_count; i++)
        op_of(h, (size_t)p->branch_ids[i])->full_passes = 0;
    count_tasks(h);
    TRY_RETURN(op_rewind(h->last));
    if (p->branch_count > 0) {
        append_restrict(scan, h->job->branches[morsel]);
        scan = op_of(h, (size_t)p->branch_ids[h->job->branches[morsel]]);
    }
    scan_restrict(scan, h->job->morsels[morsel]);
    return h->job->has_remote_rows ? distribute_morsel(scan, h->job->morsels[morsel]) : STATUS_OK;
}

static bool is_below_size_max(const struct pipeline_instance *h)
{
    return h->x->account.used + arena_size(h->partial->arena) <
           h->used_at_start + h->job->partial_size_max;
}

/* The input of the top: the rows of the last step, morsel after morsel. */
static status feed_top(struct op *op, const struct vector_batch **vectors,
                       UNUSED const struct batch **datums)
{
    struct pipeline_instance *h = CONTAINER_OF(op->x->c, struct pipeline_instance, context);

    while (!h->has_read_all) {
        struct vector_batch *b = NULL;
        status               st = op_next_vectors(h->last, &b);
        bool                 is_taken = false;

        *vectors = b;
        if (st != STATUS_NO_DATA)
            return st;
        if (is_below_size_max(h))
            TRY_RETURN(h->take_next(h, h->partial->end, &is_taken));
        h->has_read_all = !is_taken;
        if (is_taken)
            TRY_RETURN(start_morsel(h, h->partial->end++));
    }
    return STATUS_NO_DATA;
}

static status give_runs(struct op *op, UNUSED const struct vector_batch **vectors,
                        const struct batch **datums)
{
    return run_maker_next(CONTAINER_OF(op->x->c, struct pipeline_instance, context)->runs, datums);
}

static status encode_row(struct pipeline_instance *h, const struct batch *b, size_t row,
                         struct arena *a)
{
    const struct plan_scan *s = &h->last->node->scan;
    struct column          *out = h->entries.columns;
    size_t                  at = h->entries.rows++;
    struct table_entry      e;

    h->row.key = b->columns[0].values[row].s;
    for (size_t i = 1; i < s->column_count; i++) {
        h->row.values[s->columns[i] - 1] = b->columns[i].values[row];
        h->row.nulls[s->columns[i] - 1] = b->columns[i].nulls[row];
    }
    TRY_RETURN(table_encode_entry(h->table, 1, &h->row, &e));
    out[ENTRY_ROW_KEY].values[at].s = e.row_key;
    out[ENTRY_KEY].values[at].s = arena_copy(a, e.key);
    out[ENTRY_VALUE].values[at].s = arena_copy(a, e.value);
    out[ENTRY_IS_UNIQUE].values[at].b = e.is_unique;
    return STATUS_OK;
}

static status give_entries(struct op *op, UNUSED const struct vector_batch **vectors,
                           const struct batch **datums)
{
    struct pipeline_instance *h = CONTAINER_OF(op->x->c, struct pipeline_instance, context);
    const struct batch       *b;

    TRY_RETURN(op_next(h->last, &b));
    h->entries.rows = 0;
    for (size_t i = 0; i < batch_live_count(b); i++)
        TRY_RETURN(encode_row(h, b, batch_live_row(b, i), op->rows));
    *datums = &h->entries;
    return STATUS_OK;
}

static status open_entries(struct pipeline_instance *h)
{
    const struct table_layout *l = h->last->node->scan.layout;

    h->x->root->next_vectors = give_entries;
    batch_init(h->x, &h->entries, h->x->root->node->raw_types, ENTRY_COLUMNS);
    for (size_t i = 0; i < ENTRY_COLUMNS; i++)
        memset(h->entries.columns[i].nulls, false, h->x->eval.batch_rows);
    table_row_init(l, h->x->arena, &h->row);
    return table_open(&h->context, h->x->arena, l, &h->table);
}

static void attach_filters(struct op *op, const struct join_filter *filters)
{
    struct join_filter **last = &op->join_filters;

    for (const struct join_filter *f = filters; f != NULL; f = f->next) {
        *last = ARENA_NEW(op->x->arena, struct join_filter);
        **last = (struct join_filter){.op = op, .column = f->column, .keys = f->keys};
        last = &(*last)->next;
    }
}

static void prepare_steps(const struct pipeline_instance *h)
{
    const struct pipeline *p = &h->job->pipeline;

    for (size_t id = 0; id < p->node_count; id++) {
        struct op *op = op_of(h, id);

        op->may_distribute = false;
        op->stats.loops = 0;
        attach_filters(op, p->filters[id]);
        if (p->tables[id] != NULL)
            hash_join_use(op, p->tables[id]);
    }
}

/* An instrumented execution lists its operators. */
status instance_open(struct pipeline_instance *h, struct parallel_job *j,
                     const struct time_zone *zone)
{
    const struct pipeline *p = &j->pipeline;

    h->job = j;
    h->context.settings = j->settings;
    h->context.settings.time_zone = zone;
    h->context.txn_start_us = j->txn_start_us;
    h->context.statement_start_us = j->statement_start_us;
    TRY_RETURN(
        execution_open(&h->context, &p->plan, NULL, NULL, 0, h->context.account, true, &h->x));
    h->x->instrument = j->is_instrumented;
    h->x->root->may_distribute = false;
    if (p->top == PIPELINE_ROWS)
        h->last = h->x->root;
    else
        TRY_RETURN(op_new(h->x, p->last, &h->last));
    if (pipeline_reduces(p))
        h->x->root->left->next_vectors = feed_top;
    if (p->top == PIPELINE_RUNS) {
        h->x->root->next_vectors = give_runs;
        h->runs = run_maker_new(j, h->x->root, h->last);
    }
    if (p->top == PIPELINE_ENTRIES)
        TRY_RETURN(open_entries(h));
    if (p->top == PIPELINE_FIRST) {
        sort_set_top(h->x->root, p->kept);
        sort_set_source(h->x->root, h->last);
    }
    prepare_steps(h);
    return STATUS_OK;
}

void instance_close(struct pipeline_instance *h)
{
    if (h->x == NULL)
        return;
    if (h->last != h->x->root)
        op_close(h->last);
    table_close(h->table);
    execution_close(h->x);
    h->x = NULL;
}

status instance_begin(struct pipeline_instance *h, struct partial_result *p)
{
    h->partial = p;
    h->has_read_all = false;
    if (h->last != h->x->root)
        TRY_RETURN(op_rewind(h->x->root));
    TRY_RETURN(start_morsel(h, p->first));
    if (h->runs != NULL)
        run_maker_rewind(h->runs);
    h->used_at_start = h->x->account.used;
    return STATUS_OK;
}

status instance_next(struct pipeline_instance *h, struct vector_batch **out)
{
    TRY_RETURN(op_next_vectors(h->x->root, out));
    return sql_check_interrupts(&h->context);
}

void instance_finish(struct pipeline_instance *h)
{
    count_tasks(h);
    for (size_t id = 0; id < h->job->pipeline.node_count; id++) {
        struct op       *op = op_of(h, id);
        struct op_stats *s = &op->stats;

        h->partial->counts[id] = (struct node_counts){
            s->loops, s->rows, op->raw_rows, s->filtered, s->joined_away, s->first_us, s->total_us};
        s->loops = s->rows = op->raw_rows = s->filtered = s->joined_away = s->first_us =
            s->total_us = 0;
    }
}

/* A top uses about as much memory as its output, and may have claimed one morsel too many. */
static status keep_rows(struct pipeline_instance *h, struct partial_result *p)
{
    TRY_RETURN(instance_begin(h, p));
    while (arena_size(p->arena) <= 2 * h->job->partial_size_max) {
        struct vector_batch *b;

        TRY_RETURN(instance_next(h, &b));
        TRY_RETURN(partial_add(p, b));
    }
    return status_new(ST_LIMIT_EXCEEDED, "partial result of a parallel query is too large");
}

void instance_fill(struct pipeline_instance *h, struct partial_result *p)
{
    status st = keep_rows(h, p);

    p->failure = st == STATUS_NO_DATA ? STATUS_OK : st;
    instance_finish(h);
}
