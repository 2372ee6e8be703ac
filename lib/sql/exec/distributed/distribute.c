#include "sql/exec/distributed/distribute.h"

#include "cluster/version.h"
#include "kv/remote_read.h"
#include "range/pb.h"
#include "range/span.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/scan/inherit_scan.h"
#include "sql/exec/distributed/dispatch.h"
#include "sql/exec/distributed/join_inputs.h"
#include "sql/exec/distributed/placeholder.h"
#include "sql/exec/distributed/fragment_match.h"
#include "sql/exec/distributed/cost.h"
#include "sql/exec/scan/scan_spans.h"
#include "sql/knobs.h"
#include "txn/delegate.h"
#include "txn/historical.h"

enum {
    SPANS_MAX = 64, /* per table */
    PARTITIONS_MAX = 1024,
    LOCATED_MAX = 256, /* remote ranges that are located in advance */
    FORCED_PARTS = 3,
};

struct placement {
    struct bucket_list  nodes; /* some of those that would run the tasks */
    struct range_counts ranges;
};

struct distributed {
    struct arena          *arena; /* holds this struct and its contents */
    enum use_mode          mode;
    struct fragment_source source;
    struct scan_work     **scans;
    size_t                 scan_count, scan_capacity;
    struct span_work      *spans;
    size_t                 span_count, span_capacity;
    bool                   is_morsel; /* its one span is a morsel of a parallel scan */
    struct placement       at;
    struct inputs          inputs;
    Distributed__Request   work;
    struct dispatch       *dispatch;
    struct op             *placeholder; /* returns the operator's rows */
    bool                   has_begun;   /* a row was requested */
};

static struct kv *kv_of(const struct execution *x)
{
    return txn_system_kv(txn_system_of(x->c->txn));
}

bool statement_may_distribute(const struct execution *x)
{
    const struct sql_context *c = x->c;

    return c->settings.distribution != USE_OFF && !c->settings.quotes_all && c->session != NULL &&
           c->txn != NULL && !kv_is_alone(kv_of(x)) && txn_may_delegate(c->txn) &&
           !x->eval.changes_settings &&
           (!c->settings.has_dollar || gate_is_open(txn_system_of(c->txn), GATE_DATABASE_LOCALES));
}

/* ---- what is read, and where ---- */

static void add_spans(struct distributed *d, const struct op *scan, const struct kv_span *spans,
                      size_t count)
{
    struct scan_work *w = ARENA_NEW(d->arena, struct scan_work);

    if (scan != d->source.steps[0])
        *w = (struct scan_work){.partition = scan->node, .counted = scan->counted};
    ARENA_GROW(d->arena, d->scans, d->scan_count, d->scan_capacity);
    d->scans[d->scan_count++] = w;
    for (size_t i = 0; i < count; i++) {
        ARENA_GROW(d->arena, d->spans, d->span_count, d->span_capacity);
        d->spans[d->span_count++] = (struct span_work){spans[i], w};
    }
}

static status add_scan(struct distributed *d, struct op *scan, bool *is_added)
{
    struct kv_span *spans;
    size_t          count;

    TRY_RETURN(scan_spans(scan, d->arena, SPANS_MAX, &spans, &count));
    *is_added = spans != NULL;
    if (*is_added)
        add_spans(d, scan, spans, count);
    return STATUS_OK;
}

static status add_partition(void *distributed, struct op *scan, bool *continues)
{
    struct distributed *d = distributed;

    *continues = d->scan_count < PARTITIONS_MAX && fragment_takes_scan(&d->source, scan) &&
                 (d->mode == USE_FORCED ||
                  partition_is_worth_it(d->source.steps[0]->node, scan->node, d->scan_count));
    return *continues ? add_scan(d, scan, continues) : STATUS_OK;
}

static status list_spans(struct distributed *d, bool *are_listed)
{
    struct op *first = d->source.steps[0];

    if (first->node->kind == PLAN_SCAN)
        return add_scan(d, first, are_listed);
    TRY_RETURN(inherit_visit(first, add_partition, d, are_listed));
    *are_listed = *are_listed && d->scan_count > 0;
    return STATUS_OK;
}

static void add_node(struct bucket_list *l, uint64_t node)
{
    for (size_t i = 0; i < l->count; i++)
        if (l->places[i].node == node)
            return;
    if (node != 0 && l->count < BUCKETS_MAX)
        l->places[l->count++].node = node;
}

static void MAY_YIELD locate(struct distributed *d)
{
    struct placement       *out = &d->at;
    const struct execution *x = d->source.steps[0]->x;
    struct kv_read          read = {.ts = txn_as_of(x->c->txn), .as_of = txn_as_of(x->c->txn) != 0};

    for (size_t i = 0; i < d->span_count; i++) {
        slice key = d->spans[i].span.start;

        while (out->ranges.all - out->ranges.own < LOCATED_MAX && key.size > 0 &&
               key_is_below(key, d->spans[i].span.end)) {
            struct kv_place at = kv_locate_read(kv_of(x), &read, key, d->arena);

            out->ranges.all++;
            out->ranges.own += at.node == kv_node_id(kv_of(x));
            add_node(&out->nodes, at.node);
            key = at.end;
        }
    }
}

/* ---- starting ---- */

static status encode(struct distributed *d, bool *is_sendable)
{
    SCOPED(buf) struct buf fragment = {0};

    buf_init_in(&fragment, d->arena);
    for (size_t i = 0; i < d->scan_count && *is_sendable; i++) {
        const struct plan_node *scan = d->scans[i]->partition;

        buf_reset(&fragment);
        TRY_RETURN(fragment_encode(&d->source, scan != NULL ? scan : d->source.steps[0]->node,
                                   &fragment, is_sendable));
        TRY_RETURN(arena_try_copy(d->arena, buf_slice(&fragment), &d->scans[i]->fragment));
        TRY_RETURN(sql_maybe_yield(d->source.steps[0]->x->c));
    }
    return STATUS_OK;
}

/* The columns of a partition are not those that the filters of its parent name. */
static slice encode_join_filters(const struct distributed *d)
{
    SCOPED(buf) struct buf filters = {.heap = arena_heap(d->arena)};

    if (d->source.steps[0]->node->kind == PLAN_SCAN)
        join_filters_encode(d->source.steps[0], KNOB(DISTRIBUTED_FILTERS_SIZE), &filters);
    return arena_copy(d->arena, buf_slice(&filters));
}

static status open_placeholder(struct op *op, struct distributed *d)
{
    struct row_source *g = dispatch_row_source(d->dispatch);

    return placeholder_open(op->x, d->arena,
                            d->source.top == TOP_PARTIALS ? node_of_partials(d->arena, g, op->node)
                                                          : node_of_outputs(d->arena, g, op->node),
                            &d->placeholder);
}

/* An instrumented operator adds its loops to the table's scan counter when it is closed. */
static void mark_partition(const struct execution *x, const struct scan_work *w)
{
    if (x->stats != NULL) {
        x->stats[w->partition->id]->loops++;
        x->stats[w->partition->id]->in_tasks = true;
    } else if (w->counted.oid != 0) {
        counters_count(x->c, &w->counted, COUNT_SCANS, 1);
    }
}

static void mark_steps(const struct distributed *d)
{
    for (size_t i = 0; i < d->source.step_count; i++) {
        struct op *step = d->source.steps[i];

        step->stats.in_tasks = true;
        if (step->node->kind == PLAN_NESTED_LOOP)
            step->right->stats.in_tasks = true;
    }
    for (size_t i = 0; i < d->scan_count; i++)
        if (d->scans[i]->partition != NULL)
            mark_partition(d->source.steps[0]->x, d->scans[i]);
}

/* The estimates are those of the whole scan, so they do not apply to a morsel. */
static struct task_sizes sizes_of(const struct op *op, const struct distributed *d)
{
    struct task_sizes s = task_sizes_of(op, &d->source, &d->work, d->at.ranges.all);

    if (d->is_morsel)
        s.parts_min = s.parts_max = 0;
    else if (d->mode == USE_FORCED)
        s.parts_max = MAX(s.parts_max, (uint32_t)FORCED_PARTS);
    return s;
}

static status start(struct op *op, struct distributed *d, struct distributed_report *report)
{
    distributed__request__init(&d->work);
    d->work.memory_max = TASK_MEMORY;
    d->work.n_inputs = d->source.step_count - 1;
    d->work.inputs = d->inputs.rows;
    d->work.accepts_columnar = op->x->c->settings.vectors != USE_OFF;
    TRY_RETURN(dispatch_open(d->arena,
                             &(struct dispatch_options){.source = &d->source,
                                                        .work = &d->work,
                                                        .repartitions = d->inputs.repartitions,
                                                        .spans = d->spans,
                                                        .span_count = d->span_count,
                                                        .sizes = sizes_of(op, d),
                                                        .begins_tiny = d->mode == USE_FORCED,
                                                        .report = report},
                             &d->dispatch));
    TRY_RETURN(open_placeholder(op, d));
    mark_steps(d);
    report->top = d->source.top;
    op->stats.tasks = report;
    op->gets_outputs = d->source.top != TOP_PARTIALS;
    return STATUS_OK;
}

/* May clear d->at.nodes, which rules out repartitioning. */
static bool suits_placement(const struct op *op, struct distributed *d)
{
    struct range_counts ranges = d->at.ranges;

    if (d->is_morsel ? ranges.own == ranges.all
                     : d->mode == USE_AUTO && !placement_is_worth_it(op, &d->source, ranges))
        return false;
    if (d->mode == USE_AUTO && (d->source.looks_up || d->source.step_count > 1) &&
        !probes_are_worth_it(&d->source, ranges.all, kv_of(op->x))) {
        d->at.nodes.count = 0;
        return !fragment_needs_probes(&d->source);
    }
    return true;
}

static status choose(const struct op *op, struct distributed *d, bool *is_chosen)
{
    *is_chosen = true;
    if (!d->is_morsel)
        TRY_RETURN(list_spans(d, is_chosen));
    if (*is_chosen) {
        locate(d);
        *is_chosen = suits_placement(op, d);
    }
    return STATUS_OK;
}

/* Leaves d->placeholder NULL if the operator is to run as usual. */
static status try_to_start(struct op *op, struct distributed *d)
{
    struct inputs_options o = {
        .source = &d->source, .nodes = &d->at.nodes, .repartitions_early = d->mode == USE_FORCED};
    bool is_possible;

    TRY_RETURN(choose(op, d, &is_possible));
    if (!is_possible)
        return STATUS_OK;
    o.range_count = d->at.ranges.all;
    o.report = ARENA_NEW(op->x->arena, struct distributed_report);
    TRY_RETURN(encode(d, &is_possible));
    if (is_possible)
        TRY_RETURN(inputs_read(&o, d->arena, &d->inputs, &is_possible));
    return is_possible ? start(op, d, o.report) : STATUS_OK;
}

static struct distributed *distributed_new(const struct op              *op,
                                           const struct fragment_source *source)
{
    struct arena       *a = arena_new(arena_heap(op->arena), &op->x->account);
    struct distributed *d = ARENA_NEW(a, struct distributed);

    *d = (struct distributed){
        .arena = a, .mode = op->x->c->settings.distribution, .source = *source};
    return d;
}

static status start_or_end(struct op *op, struct distributed *d)
{
    status st;

    op->distributed = d;
    st = try_to_start(op, d);
    if (!st_ok(st) || d->placeholder == NULL)
        distributed_end(op);
    return st;
}

/* A task cannot spill, so even a forced one needs its memory. */
static bool find_worthwhile_fragment(struct op *op, struct fragment_source *f)
{
    bool is_auto = op->x->c->settings.distribution == USE_AUTO;

    return (!is_auto || op->node->total >= (double)KNOB(DISTRIBUTED_COST_MIN)) &&
           statement_may_distribute(op->x) && fragment_find(op, f) &&
           (is_auto ? fragment_is_worth_it(op, f)
                    : has_memory_to_spare(&op->x->account, TASK_MEMORY));
}

status distribute(struct op *op)
{
    struct fragment_source source = {0};

    op->may_distribute = false;
    return find_worthwhile_fragment(op, &source) ? start_or_end(op, distributed_new(op, &source))
                                                 : STATUS_OK;
}

/* A thread waits for the answer to each morsel. That pays off only if several threads have much to
 * do with the rows, and the round trips are short. */
status distribute_is_preferred(struct op *op, bool has_helpers, bool *is_preferred)
{
    struct fragment_source source = {0};
    struct distributed    *d;
    status                 st;

    *is_preferred =
        op->may_distribute && plan_may_distribute(op->node) &&
        find_worthwhile_fragment(op, &source) &&
        (fragment_reduces_rows(op, &source) || !has_helpers || kv_has_distant_nodes(kv_of(op->x)));
    if (!*is_preferred)
        return STATUS_OK;
    d = distributed_new(op, &source);
    st = choose(op, d, is_preferred);
    arena_free(d->arena);
    return st;
}

status distribute_morsel(struct op *scan, struct kv_span morsel)
{
    struct fragment_source source = {.steps = {scan}, .step_count = 1, .is_read_whole = true};
    struct distributed    *d;

    if (!fragment_takes_scan(&source, scan))
        return STATUS_OK;
    d = distributed_new(scan, &source);
    d->is_morsel = true;
    add_spans(d, scan, &morsel, 1);
    return start_or_end(scan, d);
}

/* The scan of a morsel starts before the joins above it have pushed their filters down. */
NOINLINE status distributed_next(struct op *op, const struct vector_batch **vectors,
                                 const struct batch **datums)
{
    struct distributed *d = op->distributed;
    status              st;

    if (!d->has_begun)
        d->work.join_filters = pb_bytes(encode_join_filters(d));
    d->has_begun = true;
    st = op_next_either(d->placeholder, vectors, datums);
    placeholder_report(d->placeholder, op);
    return st;
}

void distributed_end(struct op *op)
{
    struct distributed *d = op->distributed;

    op->distributed = NULL;
    op->gets_outputs = false;
    op_close(d->placeholder);
    dispatch_close(d->dispatch);
    inputs_end(&d->inputs);
    arena_free(d->arena);
}
