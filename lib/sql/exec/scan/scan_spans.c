/* Turns the bounds of a scan into its key spans, once per rewind, and takes their guard locks. */
#include "sql/exec/scan/scan_spans.h"

#include "base/assert.h"
#include "base/keyenc.h"
#include "base/sort.h"
#include "range/shard.h"
#include "sql/eval/early.h"
#include "sql/exec/prefetch.h"
#include "sql/exec/scan/guard_lock.h"
#include "sql/exec/scan/key_spans.h"
#include "sql/exec/scan/scan_internal.h"
#include "sql/knobs.h"
#include "sql/table/table_shards.h"
#include "sql/exec/spill.h"
#include "sql/table/term_search.h"
#include "sql/types/container/array.h"
#include "sql/types/tid.h"
#include "sql/xid.h"

enum {
    KEY_COST = 16,                   /* of finding a key, in comparisons */
    REMOTE_COMBINATIONS_MAX = 65536, /* on remote keys, a walk pays a round trip per seek */
};

static void add_span(struct scan_op *o, slice start, slice end, size_t fixed)
{
    ARENA_GROW(o->op.arena, o->spans, o->span_count, o->span_capacity);
    o->spans[o->span_count++] =
        (struct span){arena_copy(o->op.arena, start), arena_copy(o->op.arena, end), fixed};
}

static void add_current_span(struct scan_op *o, const struct key_spans *spans)
{
    size_t fixed;

    key_spans_values(spans, &o->key);
    if (UNLIKELY(o->index->desc->shard_count > 0) && scan_names_shards(&o->op.node->scan)) {
        shard_insert(&o->key, 0, o->index->desc->shard_count);
        buf_set(&o->end, buf_slice(&o->key));
        if (!keyenc_prefix_end(&o->end))
            buf_reset(&o->end);
        add_span(o, buf_slice(&o->key), buf_slice(&o->end), o->key.size);
        return;
    }
    fixed = o->key.size;
    if (o->by_points)
        add_span(o, buf_slice(&o->key), SLICE_EMPTY, fixed);
    else if (key_spans_bounds(spans, &o->key, &o->end))
        add_span(o, buf_slice(&o->key), buf_slice(&o->end), fixed);
}

static void begin_walk(struct scan_op *o, struct key_spans *spans)
{
    o->by_points = false;
    o->subspans.shard_count = o->index->desc->shard_count;
    if (!key_spans_bounds(spans, &o->key, &o->end))
        return;
    key_spans_last(spans, &o->end);
    add_span(o, buf_slice(&o->key), buf_slice(&o->end), spans->fixed);
    o->walk = ARENA_NEW(o->op.arena, struct walk);
    o->walk->spans = *spans;
}

static bool is_worth_a_walk(struct scan_op *o, const struct key_spans *spans)
{
    return KNOB_EXCEEDED(spans->count, SCAN_COMBINATIONS_MAX) &&
           !o->op.x->c->settings.no_list_walks && spans->count > 2 * (double)spans->value_count &&
           (spans->count > REMOTE_COMBINATIONS_MAX || !table_is_remote(o->table));
}

static status add_bound_spans(struct scan_op *o)
{
    struct key_spans spans;

    TRY_RETURN(key_spans_compute(&o->op, o->values, &o->key, &spans));
    if (spans.count == 0)
        return STATUS_OK;
    if (is_worth_a_walk(o, &spans)) {
        begin_walk(o, &spans);
        return STATUS_OK;
    }
    add_current_span(o, &spans);
    while (key_spans_next(&spans)) {
        TRY_RETURN(sql_maybe_yield(o->op.x->c));
        add_current_span(o, &spans);
    }
    return STATUS_OK;
}

static void order_spans(struct scan_op *o)
{
    o->span_count = keys_sort(o->op.x->c->env, o->spans, o->span_count, sizeof *o->spans);
}

static int compare_span_with_key(const void *span, const void *key, UNUSED void *ctx)
{
    return slice_cmp(((const struct span *)span)->start, *(const slice *)key);
}

static void mark_found_key(const struct scan_op *o, slice key, bool *is_found)
{
    size_t at = sort_lower_bound(o->spans, o->span_count, sizeof *o->spans, &key,
                                 compare_span_with_key, NULL);

    if (at < o->span_count && slice_eq(o->spans[at].start, key))
        is_found[at] = true;
}

/* Run one child. Mark the spans of its keys in `is_found`; if that is NULL, add the keys. If there
 * are too many, drop them all and clear by_points: the filter then selects the same rows from a
 * full scan. */
static status run_finder(struct scan_op *o, struct op *finder, bool *is_found)
{
    const struct batch *b;
    status              st;

    finder->is_loose = o->op.is_loose;
    TRY_RETURN(op_rewind(finder));
    while (st_ok(st = op_next(finder, &b))) {
        for (size_t i = 0; i < batch_live_count(b); i++) {
            slice key = b->columns[0].values[batch_live_row(b, i)].s;

            if (is_found != NULL)
                mark_found_key(o, key, is_found);
            else
                add_span(o, key, SLICE_EMPTY, key.size);
        }
        if (is_found == NULL && (KNOB_EXCEEDED(o->span_count, SCAN_FOUND_KEYS_MAX) ||
                                 spill_wanted(&o->op, arena_size(o->op.arena)))) {
            o->by_points = false;
            o->span_count = 0;
            return STATUS_OK;
        }
        TRY_RETURN(eval_yield(&o->op.x->eval, b->rows * KEY_COST));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Keep only the keys that this child finds too. They are in order. */
static status keep_found_keys(struct scan_op *o, struct op *finder)
{
    bool  *is_found = ARENA_ARRAY(o->op.arena, bool, o->span_count);
    size_t kept = 0;

    TRY_RETURN(run_finder(o, finder, is_found));
    for (size_t i = 0; i < o->span_count; i++)
        if (is_found[i])
            o->spans[kept++] = o->spans[i];
    o->span_count = kept;
    return STATUS_OK;
}

/* If an arm fails, the filter selects the rows from a full scan. */
static status unite_finders(struct scan_op *o)
{
    for (size_t i = 0; o->by_points && i < o->op.node->child_count; i++) {
        status st = run_finder(o, o->finders[i], NULL);

        if (st_ok(st))
            continue;
        TRY_RETURN(drop_failed_restriction(st));
        o->by_points = false;
        o->span_count = 0;
    }
    order_spans(o);
    return STATUS_OK;
}

/* The first child with few enough keys supplies the candidates. */
static status intersect_finders(struct scan_op *o)
{
    size_t i = 0, count = o->op.node->child_count;

    do {
        arena_reset(o->op.arena);
        o->spans = NULL;
        o->span_capacity = 0;
        o->by_points = true;
        TRY_RETURN(run_finder(o, o->finders[i++], NULL));
    } while (!o->by_points && i < count);
    order_spans(o);
    for (; i < count && o->span_count > 1; i++)
        TRY_RETURN(keep_found_keys(o, o->finders[i]));
    return STATUS_OK;
}

/* A null matches nothing. */
static status add_operands(struct scan_op *o, size_t bound, struct term_condition *out)
{
    const struct part_bound *b = &o->op.node->scan.bounds[bound];
    struct term_operand     *operands = NULL, one = {.name = b->operator_name};
    struct array_view        view = {0};
    size_t                   capacity = 0;

    for (size_t i = 0; i < b->value_count; i++) {
        bool null;

        TRY_RETURN(
            eval_one(o->values[bound][i], &(struct eval_row){0}, o->op.arena, &one.value, &null));
        if (b->in_array && !null)
            TRY_RETURN(array_open(one.value.s, &view));
        one.type = b->in_array ? view.element : type_by_oid(b->values[i]->type);
        for (bool more = !null && (!b->in_array || array_next(&view, &one.value, &null)); more;
             more = b->in_array && array_next(&view, &one.value, &null)) {
            ARENA_GROW(o->op.arena, operands, out->operand_count, capacity);
            if (!null)
                operands[out->operand_count++] = one;
            TRY_RETURN(sql_maybe_yield(o->op.x->c));
        }
    }
    out->part = b->part;
    out->operands = operands;
    return STATUS_OK;
}

static int compare_addresses(const void *a, const void *b, UNUSED void *ctx)
{
    const struct row_address *x = a, *y = b;
    int                       order = slice_cmp(x->key, y->key);

    return order != 0 ? order : (x->xmin > y->xmin) - (x->xmin < y->xmin);
}

static bool has_address(const struct scan_op *o, uint32_t xmin)
{
    struct row_address row = {.key = o->row.key, .xmin = xmin};
    size_t             at =
        sort_lower_bound(o->addresses, o->address_count, sizeof row, &row, compare_addresses, NULL);

    return at < o->address_count && compare_addresses(&o->addresses[at], &row, NULL) == 0;
}

bool scan_wants_version(const struct scan_op *o)
{
    return has_address(o, xmin_of_writer(o->row.writer)) || has_address(o, 0);
}

static status add_ctid_spans(struct scan_op *o)
{
    struct term_condition tids = {0};

    o->by_points = true;
    o->subspans.shard_count = 0;
    TRY_RETURN(add_operands(o, 0, &tids));
    o->addresses = ARENA_ARRAY(o->op.arena, struct row_address, tids.operand_count);
    o->address_count = 0;
    for (size_t i = 0; i < tids.operand_count; i++) {
        struct row_address row;

        if (tid_open(tids.operands[i].value.s, &row) &&
            row.table == o->op.node->scan.layout->desc->oid) {
            add_span(o, row.key, SLICE_EMPTY, row.key.size);
            row.key = o->spans[o->span_count - 1].start;
            o->addresses[o->address_count++] = row;
        }
        TRY_RETURN(sql_maybe_yield(o->op.x->c));
    }
    order_spans(o);
    return sort_yielding(o->op.arena, o->addresses, o->address_count, sizeof *o->addresses,
                         compare_addresses, NULL);
}

/* Scans from all regions must use the same guard lock. */
static status guard(struct scan_op *o, slice fixed)
{
    slice first = o->subspans.region_partitions.labels[0];

    for (size_t i = 1; i < o->subspans.region_partitions.count; i++)
        if (slice_cmp(o->subspans.region_partitions.labels[i], first) < 0)
            first = o->subspans.region_partitions.labels[i];
    buf_set(&o->end, first);
    buf_append_slice(&o->end, fixed);
    return scan_guard(&o->op, &o->guard, buf_slice(&o->end));
}

/* Searches queue on the same guard lock if their equality values agree, such as two bookings of one
 * resource under (resource, during). */
static status guard_search(struct scan_op *o, const struct term_request *r)
{
    buf_reset(&o->key);
    for (size_t i = 0; i < r->condition_count; i++) {
        const struct term_condition *k = &r->conditions[i];
        const struct layout_part    *p = &r->index->parts[k->part];

        if (p->terms == TERMS_SCALAR && k->operand_count == 1 && operand_is(k->operands, "="))
            terms_append_scalar(p, k->operands->value, &o->key);
    }
    return guard(o, buf_slice(&o->key));
}

static void choose_filter(struct scan_op *o)
{
    struct spare_filter used = {o->op.filter, o->op.vectors};

    if (o->is_exact == (o->search != NULL && term_search_is_exact(o->search)))
        return;
    o->is_exact = !o->is_exact;
    o->op.filter = o->spare.filter;
    o->op.vectors = o->spare.vectors;
    o->spare = used;
}

/* If the index cannot narrow the search, the filter selects the same rows from a full scan. */
static status open_search(struct scan_op *o)
{
    const struct plan_scan *s = &o->op.node->scan;
    struct term_condition  *conditions =
        ARENA_ARRAY(o->op.arena, struct term_condition, s->bound_count);
    struct term_request request = {.index = s->index,
                                   .conditions = conditions,
                                   .condition_count = s->bound_count,
                                   .wants_exact = s->exact_filter != NULL};

    TRY_RETURN(key_spans_regions(&o->op, o->values, &o->subspans.region_partitions));
    if (o->subspans.region_partitions.count == 0)
        return STATUS_OK;
    request.region_partitions = o->subspans.region_partitions;
    for (size_t i = 0; i < s->bound_count; i++)
        TRY_RETURN(add_operands(o, i, &conditions[i]));
    if (scan_is_guarded(&o->op, &o->guard))
        TRY_RETURN(guard_search(o, &request));
    o->index = &s->layout->indexes[0];
    add_span(o, SLICE_EMPTY, SLICE_EMPTY, 0);
    TRY_RETURN(term_search_open(o->table, &request, o->op.arena, &o->search));
    choose_filter(o);
    return STATUS_OK;
}

static status open_nearest(struct scan_op *o)
{
    datum value = {0};
    bool  is_null;

    TRY_RETURN(key_spans_regions(&o->op, o->values, &o->subspans.region_partitions));
    TRY_RETURN(eval_one(o->values[0][0], &(struct eval_row){0}, o->op.arena, &value, &is_null));
    o->index = &o->op.node->scan.layout->indexes[0];
    nearest_scan_start(o->nearest, o->subspans.region_partitions, value, is_null);
    return STATUS_OK;
}

/* The local region comes first, so that a lookup or a LIMIT may end there. But rows are locked in
 * key order. */
static status choose_regions(struct scan_op *o)
{
    TRY_RETURN(key_spans_regions(&o->op, o->values, &o->subspans.region_partitions));
    if (o->subspans.region_partitions.count > 1 && (o->by_points || !o->op.node->scan.locked_above))
        o->subspans.region_partitions =
            regions_local_first(o->table, o->subspans.region_partitions, o->op.arena);
    return STATUS_OK;
}

status scan_compute_spans(struct scan_op *o)
{
    static const slice no_label = {.data = ""};

    o->subspans.region_partitions =
        (struct region_partitions){&no_label, 1}; /* finders return full keys */
    o->index = o->op.node->scan.index;
    if (UNLIKELY(o->op.node->scan.by_ctid))
        return add_ctid_spans(o);
    if (UNLIKELY(o->index->desc->shard_count > 0))
        o->subspans.shard_count = scan_shards_per_span(&o->op.node->scan);
    o->by_points = o->op.node->scan.unique_point || o->finders != NULL;
    if (o->finders != NULL)
        TRY_RETURN(o->op.node->scan.intersects ? intersect_finders(o) : unite_finders(o));
    if (o->finders != NULL && o->by_points)
        return STATUS_OK;
    if (UNLIKELY(table_has_regions(o->op.node->scan.layout)))
        TRY_RETURN(choose_regions(o));
    if (o->subspans.region_partitions.count > 0)
        TRY_RETURN(add_bound_spans(o));
    if (o->index->desc->shard_count > 0)
        order_spans(o);
    return STATUS_OK;
}

/* Not done at the rewind, because a bound may run a subquery, which must wait until a row is
 * needed. */
status scan_find_spans(struct scan_op *o)
{
    bool   is_search = index_is_inverted(o->op.node->scan.index->desc);
    status st;

    o->has_spans = true;
    if (UNLIKELY(o->nearest != NULL))
        return open_nearest(o);
    st = is_search ? open_search(o) : scan_compute_spans(o);
    if (UNLIKELY(!st_ok(st))) {
        o->span_count = 0;
        st = op_guard_error(&o->op, o->op.node->scan.condition, st);
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    }
    if (is_search)
        return STATUS_OK;
    for (size_t i = 0; i < o->span_count && scan_is_guarded(&o->op, &o->guard); i++) {
        TRY_RETURN(guard(o, slice_make(o->spans[i].start.data, o->spans[i].fixed)));
        TRY_RETURN(sql_maybe_yield(o->op.x->c));
    }
    return STATUS_OK;
}

status scan_spans(struct op *op, struct arena *a, size_t count_max, struct kv_span **out,
                  size_t *count)
{
    struct scan_op *o = (struct scan_op *)op;
    size_t          subspans;

    if (!o->has_spans)
        TRY_RETURN(scan_find_spans(o));
    subspans = subspan_count(o->subspans);
    *count = o->span_count * subspans;
    *out = NULL;
    if (o->by_points || o->walk != NULL || o->search != NULL || o->nearest != NULL ||
        *count > count_max || (op->node->scan.merges_shards && subspans > 1))
        return STATUS_OK;
    *out = ARENA_ARRAY(a, struct kv_span, *count + 1);
    for (size_t i = 0; i < *count; i++) {
        const struct span     *span = &o->spans[i % o->span_count];
        struct table_scan      s = {.index = o->index, .start = span->start, .end = span->end};
        SCOPED(buf) struct buf start = {0}, end = {0};

        s = subspan_scan(&s, o->subspans, i / o->span_count, &start, &end);
        (*out)[i] = table_scan_span(o->table, &s, a);
    }
    return STATUS_OK;
}

void scan_restrict(struct op *op, struct kv_span span)
{
    static const slice no_label = {.data = ""};
    struct scan_op    *o = (struct scan_op *)op;
    slice              prefix = op->node->scan.index->prefix;

    ASSERT(!o->has_spans && slice_starts_with(span.start, prefix));
    o->has_spans = true;
    o->by_points = false;
    o->index = op->node->scan.index;
    o->subspans = (struct subspans){.region_partitions = {&no_label, 1}};
    o->limit_hint = o->batch_rows = BATCH_ROWS_MAX;
    add_span(o, slice_from(span.start, prefix.size),
             slice_starts_with(span.end, prefix) ? slice_from(span.end, prefix.size) : SLICE_EMPTY,
             0);
}
