/* Table and index scans: reads the rows of the key spans that scan_spans.c computes. */
#include "base/assert.h"
#include "range/shard.h"
#include "sql/exec/limit.h"
#include "sql/exec/prefetch.h"
#include "sql/exec/scan/block_batch.h"
#include "sql/exec/scan/key_spans.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/scan/scan_internal.h"
#include "sql/knobs.h"
#include "sql/table/table_shards.h"
#include "sql/table/term_search.h"
#include "sql/xid.h"
#include "txn/exempt.h"
#include "txn/block_slices.h"

enum {
    EXPECTED_SCANS_MAX = 256,
    LOCAL_READS = 16, /* before a scan checks again whether batches would help */
    WALK_STEPS = 8,   /* entries that a walk steps over before it seeks */
};

static status scan_next_vectors(struct op *op, const struct vector_batch **vectors,
                                const struct batch **datums);

static status scan_open(struct op *op)
{
    struct scan_op         *o = (struct scan_op *)op;
    const struct plan_scan *s = &op->node->scan;
    struct execution       *x = op->x;
    struct sql_context     *c = execution_context_for(x, s->layout->desc);

    o->txn = c->txn;
    TRY_RETURN(table_open(c, x->arena, s->layout, &o->table));
    table_row_init(s->layout, x->arena, &o->row);
    batch_init(x, &o->raw, op->node->raw_types, s->column_count);
    buf_init(&o->key, arena_heap(x->arena));
    buf_init(&o->end, arena_heap(x->arena));
    for (size_t i = 0; i < s->column_count; i++) {
        const struct type *t = type_by_oid(op->node->raw_types[i]);

        o->copies |= t == NULL || t->datum_kind == DATUM_SLICE;
    }
    o->copies |= s->reads_row || !s->covering;
    op->next_vectors = scan_next_vectors;
    if (op->node->child_count > 0)
        o->finders = ARENA_ARRAY(x->arena, struct op *, op->node->child_count);
    for (size_t i = 0; i < op->node->child_count; i++)
        TRY_RETURN(op_new(x, op->node->children[i], &o->finders[i]));
    if (UNLIKELY(s->distance != NULL))
        TRY_RETURN(nearest_scan_new(op, o->table, &o->nearest));
    if (UNLIKELY(s->guards != NULL))
        TRY_RETURN(eval_compile(&x->eval, s->guards, &o->guards));
    if (s->exact_filter != NULL)
        TRY_RETURN(eval_compile(&x->eval, s->exact_filter, &o->spare.filter));
    o->values = ARENA_ARRAY(x->arena, struct eval **, s->bound_count + s->prunes);
    for (size_t i = 0; i < s->bound_count + s->prunes; i++) {
        o->values[i] = ARENA_ARRAY(x->arena, struct eval *, s->bounds[i].value_count);
        for (size_t k = 0; k < s->bounds[i].value_count; k++) {
            if (s->bounds[i].values[k] != NULL)
                TRY_RETURN(eval_compile(&x->eval, s->bounds[i].values[k], &o->values[i][k]));
        }
    }
    return STATUS_OK;
}

static void close_readers(struct op *op)
{
    struct scan_op *o = (struct scan_op *)op;

    txn_cursor_close(o->cursor);
    o->cursor = NULL;
    o->block_slice = (struct block_slice){0};
    shard_merge_close(o->merge);
    o->merge = NULL;
    term_search_close(o->search);
    o->search = NULL;
    if (UNLIKELY(o->nearest != NULL))
        nearest_scan_stop(o->nearest);
}

static void scan_close(struct op *op)
{
    struct scan_op *o = (struct scan_op *)op;

    close_readers(op);
    for (size_t i = 0; o->finders != NULL && i < op->node->child_count; i++)
        op_close(o->finders[i]);
    table_close(o->table);
    buf_deinit(&o->key);
    buf_deinit(&o->end);
}

static status scan_rewind(struct op *op)
{
    struct scan_op *o = (struct scan_op *)op;

    o->subspan = o->points_missed = 0;
    o->spans = NULL;
    o->walk = NULL;
    o->span_count = o->span_capacity = o->span_at = 0;
    o->batch_rows = KNOB(SCAN_FIRST_ROWS);
    o->limit_hint = o->skipped = 0;
    o->has_spans = o->has_given = o->reads_blocks = false;
    o->spans_expected = o->rows_expected = 0;
    o->lock.strength = LOCK_NONE;
    return STATUS_OK;
}

/* Rows that are read ahead count as read, so reading a queue's head could conflict with inserts at
 * its tail. A scan with a filter needs more rows, unless the filter probably just repeats the index
 * predicate. */
void scan_expect_limit(struct op *op, uint64_t rows)
{
    struct scan_op *o = (struct scan_op *)op;

    if (rows == 0 || (op->filter != NULL && op->node->scan.index->desc->predicate_text == NULL))
        return;
    o->batch_rows = o->limit_hint = MIN(rows, (uint64_t)BATCH_ROWS_MAX);
}

void scan_expect_offset(struct op *op, uint64_t skipped, uint64_t rows)
{
    ((struct scan_op *)op)->skipped = skipped;
    if (skipped == 0)
        scan_expect_limit(op, rows);
}

struct top_bound *scan_top_bound(struct op *scan)
{
    return &((struct scan_op *)scan)->top;
}

bool scan_has_met_large(const struct op *scan)
{
    return ((const struct scan_op *)scan)->has_met_large;
}

/* ---- prefetching ---- */

static bool fetches_rows(const struct scan_op *o)
{
    return o->op.node->scan.reads_row && o->index == o->op.node->scan.index && !o->is_skipping;
}

/* At READ COMMITTED the snapshot decides whether there is a row to wait for. */
static bool reads_nothing(const struct scan_op *o)
{
    return o->op.node->scan.keys_only && txn_isolation(o->txn) != TXN_READ_COMMITTED &&
           o->subspans.region_partitions.count == 1;
}

/* The number of cursors of the scan, or of its point reads in the first region partition. */
static size_t read_count(const struct scan_op *o)
{
    return o->span_count * (o->by_points ? 1 : subspan_count(o->subspans));
}

/* The reads that must not wait for another region. A merge needs all of them concurrently. */
static size_t first_read_count(const struct scan_op *o)
{
    if (o->by_points || o->op.node->scan.merges_shards || o->op.node->scan.locked_above)
        return read_count(o);
    return o->span_count * MAX(o->subspans.shard_count, 1U);
}

static const struct span *span_at(const struct scan_op *o, size_t at)
{
    return &o->spans[o->op.node->scan.reverse ? o->span_count - 1 - at : at];
}

/* The full key of a point in one region partition, in o->key. */
static slice point_key(struct scan_op *o, const struct span *span, size_t region)
{
    buf_set(&o->key, o->index->prefix);
    buf_append_slice(&o->key, o->subspans.region_partitions.labels[region]);
    buf_append_slice(&o->key, span->start);
    return buf_slice(&o->key);
}

static status expect_read(struct scan_op *o, size_t position, bool rows)
{
    const struct span *span = span_at(o, position % o->span_count);
    struct table_scan  s = {o->index, span->start, span->end, .reverse = o->op.node->scan.reverse};
    SCOPED(buf) struct buf start = {0}, end = {0};

    if (o->by_points)
        s.start = slice_from(point_key(o, span, 0), o->index->prefix.size);
    else
        s = subspan_scan(&s, o->subspans, position / o->span_count, &start, &end);
    if (rows)
        return table_expect_rows_at(o->table, o->index, s.start, NULL);
    if (!o->by_points)
        table_expect_scan(o->table, &s);
    else if (o->lock.strength != LOCK_NONE)
        table_expect_lock(o->table, o->index, s.start, &o->lock);
    else
        table_expect_get(o->table, o->index, s.start);
    return STATUS_OK;
}

static status expect_reads(struct scan_op *o, size_t from, size_t count, bool rows)
{
    for (size_t i = from; i < from + count; i++)
        TRY_RETURN(expect_read(o, i, rows));
    return STATUS_OK;
}

/* Before the read at `position`. */
static status look_ahead(struct scan_op *o, size_t position)
{
    size_t end = position < first_read_count(o) ? first_read_count(o) : read_count(o);
    size_t count =
        MIN(end - position, (size_t)(o->by_points ? EXPECTED_ROWS_MAX : EXPECTED_SCANS_MAX));
    status st;

    if (o->spans_expected > 0) {
        o->spans_expected--;
        return STATUS_OK;
    }
    o->spans_expected = count - 1;
    /* The caller may still need a row from the first prefetch list, or from another region
     * partition. */
    if (position > 0 || (o->span_count > 1 && o->subspans.region_partitions.count > 1))
        o->lock.strength = LOCK_NONE;
    if ((count == 1 && o->lock.strength == LOCK_NONE) || reads_nothing(o) ||
        !table_is_remote(o->table))
        return STATUS_OK;
    if (o->lock.strength == LOCK_NONE && !table_reads_are_remote(o->table, o->index)) {
        o->spans_expected = MIN(o->spans_expected, (size_t)LOCAL_READS);
        return STATUS_OK;
    }
    txn_expect_list(o->txn);
    TRY_RETURN(expect_reads(o, position, count, false));
    if (!fetches_rows(o))
        return STATUS_OK;
    txn_expect_list(o->txn);
    st = expect_reads(o, position, count, true);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* The point at `position` is not in the first region partition. Prefetch it from the others,
 * together with the next points that the first one lacks. */
static status look_elsewhere(struct scan_op *o, size_t position)
{
    size_t end = MIN(position + 1 + o->spans_expected, o->span_count);
    bool  *is_found;

    if (position < o->points_missed || !table_is_remote(o->table))
        return STATUS_OK;
    o->points_missed = end;
    is_found = ARENA_ARRAY(o->op.rows, bool, end - position);
    for (size_t at = position + 1; at < end; at++) {
        struct txn_preview rows[TXN_PREVIEW_ROWS_MAX];
        size_t             count = 0;

        TRY_RETURN(
            list_has_ended(txn_preview(o->txn, point_key(o, span_at(o, at), 0), rows, &count)));
        is_found[at - position] = count > 0;
    }
    txn_expect_list(o->txn);
    for (size_t at = position; at < end; at++)
        for (size_t i = 1; !is_found[at - position] && i < o->subspans.region_partitions.count; i++)
            txn_expect_get(o->txn, point_key(o, span_at(o, at), i));
    return STATUS_OK;
}

/* Before this entry's row is fetched: prefetch it, and the rows of the following entries. */
static void look_ahead_of_entry(struct scan_op *o, slice key, slice value)
{
    size_t             max = o->limit_hint != 0 ? o->batch_rows : EXPECTED_ROWS_MAX;
    struct txn_preview next;

    if (o->rows_expected > 0) {
        o->rows_expected--;
        return;
    }
    if (!txn_cursor_preview(o->cursor, 0, &next))
        return;
    if (!table_reads_are_remote(o->table, o->index)) {
        o->rows_expected = LOCAL_READS;
        return;
    }
    txn_expect_list(o->txn);
    table_expect_row_of(o->table, o->index, key, value, NULL);
    for (; o->rows_expected + 1 < max && txn_cursor_preview(o->cursor, o->rows_expected, &next);
         o->rows_expected++)
        table_expect_row_of(o->table, o->index, next.key, next.value, NULL);
}

static slice row_prefix(const struct scan_op *o)
{
    return fetches_rows(o) && !o->index->desc->primary ? o->op.node->scan.layout->indexes[0].prefix
                                                       : SLICE_EMPTY;
}

/* Have the leaseholder of the new cursor's entries return their rows too. A store cannot decode an
 * entry. But a unique index has the row's key in the value, and otherwise that key has a fixed
 * position if equalities determine all columns. */
static void expect_rows_of_cursor(struct scan_op *o, const struct span *span)
{
    const struct plan_scan *s = &o->op.node->scan;
    size_t                  offset = 0;

    if (row_prefix(o).size == 0 || o->walk != NULL)
        return;
    if (!o->index->desc->unique) {
        if (s->bound_count != o->index->part_count ||
            s->bounds[s->bound_count - 1].kind == PART_RANGE || o->subspans.shard_count > 0)
            return;
        offset = o->index->prefix.size + span->fixed +
                 o->subspans.region_partitions.labels[o->cursor_subspan].size;
    }
    txn_cursor_expect_rows(o->cursor, row_prefix(o), offset,
                           o->limit_hint != 0 ? o->batch_rows : EXPECTED_ROWS_MAX);
}

bool scan_can_expect(struct op *op)
{
    const struct plan_scan *s = &op->node->scan;

    if (!table_reads_are_remote(((struct scan_op *)op)->table, s->index) ||
        op->node->child_count > 0 || s->bound_count == 0 || index_is_inverted(s->index->desc))
        return false;
    for (size_t i = 0; i < s->bound_count + s->prunes; i++) {
        for (size_t k = 0; k < s->bounds[i].value_count; k++) {
            const struct expr *e = s->bounds[i].values[k];

            if (expr_effects(e, EFFECT_SUBQUERY | EFFECTS_ONLY_IN_TURN) != 0)
                return false;
        }
    }
    return true;
}

status scan_expect(struct op *op, bool rows)
{
    struct scan_op *o = (struct scan_op *)op;

    close_readers(op);
    arena_reset(op->arena);
    TRY_RETURN(scan_rewind(op));
    TRY_RETURN(scan_compute_spans(o));
    if (reads_nothing(o) || (rows && !fetches_rows(o)))
        return STATUS_NO_DATA;
    TRY_RETURN(expect_reads(o, 0, MIN(read_count(o), KNOB(SCAN_FIRST_ROWS)), rows));
    /* A join cannot wait to see which of its points the first region partition lacks. */
    for (size_t at = 0; o->by_points && !rows && at < KNOB_CAP(o->span_count, SCAN_FIRST_ROWS);
         at++)
        for (size_t i = 1; i < o->subspans.region_partitions.count; i++)
            txn_expect_get(o->txn, point_key(o, span_at(o, at), i));
    return STATUS_OK;
}

/* Whether it is a scan by primary key that returns every row that it finds. */
static bool names_rows(const struct op *op)
{
    const struct plan_scan *s = &op->node->scan;

    return s->unique_point && s->index == &s->layout->indexes[0] && op->filter == NULL &&
           ((const struct scan_op *)op)->finders == NULL;
}

void scan_expect_locks(struct op *op, const struct txn_expected_lock *how)
{
    struct scan_op *o = (struct scan_op *)op;

    if (!names_rows(op))
        return;
    o->lock = (struct txn_expected_lock){.strength = how->strength,
                                         .keep = LOCK_KEEP_IF_FOUND,
                                         .may_skip = how->may_skip,
                                         .by_get = true,
                                         .reads_all_first = true};
}

/* ---- rows ---- */

static struct column_request request_of(const struct scan_op *o)
{
    const struct plan_scan *s = &o->op.node->scan;

    return (struct column_request){s->layout, o->index, s->columns, s->column_count};
}

static void put_row(struct scan_op *o, size_t at)
{
    const struct plan_scan *s = &o->op.node->scan;

    for (size_t i = 0; i < s->column_count; i++) {
        int16_t number = s->columns[i];

        if (number > 0) {
            o->raw.columns[i].values[at] = o->row.values[number - 1];
            o->raw.columns[i].nulls[at] = o->row.nulls[number - 1];
            continue;
        }
        if (number == ROW_KEY_COLUMN)
            o->raw.columns[i].values[at].s = o->row.key;
        else if (number == ROW_WRITER_COLUMN)
            o->raw.columns[i].values[at].i = xmin_of_writer(o->row.writer);
        else
            o->raw.columns[i].values[at].i = s->layout->desc->oid;
        o->raw.columns[i].nulls[at] = false;
    }
}

static NOINLINE void note_large(struct scan_op *o, size_t at)
{
    o->has_met_large = true;
    if (o->large == NULL) {
        o->large_source = large_source_of_txn(o->txn);
        o->large = large_batch_new(&o->op, request_of(o), &o->large_source.source, &o->raw);
    }
    large_batch_add(o->large, at, o->row.large);
    if (large_batch_is_full(o->large))
        o->batch_rows = MIN(o->batch_rows, at + 1);
}

/* Add o->row to the batch. */
static void add_row(struct scan_op *o, size_t *count)
{
    put_row(o, *count);
    if (UNLIKELY(o->row.large != NULL))
        note_large(o, *count);
    ++*count;
}

/* Fetch the row that an index entry points to, without its large values. *found is false if the
 * entry is stale. */
static status fetch_row(struct scan_op *o, slice row_key, const bool *wanted, bool *found)
{
    const struct plan_scan *s = &o->op.node->scan;

    TRY_RETURN(table_get_stored(o->table, row_key, o->op.rows, wanted, &o->row, found));
    if (*found || s->index->may_be_stale)
        return STATUS_OK;
    return status_new(ST_INDEX_CORRUPT,
                      "index \"%s\" of relation \"%s\" has an entry for a missing row",
                      s->index->desc->name, s->layout->desc->name);
}

/* Whether the role may see o->row. Uses the batch's position `at`. */
static status is_visible(struct scan_op *o, size_t at, bool *out)
{
    uint16_t     selection = (uint16_t)at;
    struct batch one = o->raw;

    one.rows = at + 1;
    one.selected = &selection;
    one.selected_count = 1;
    put_row(o, at);
    TRY_RETURN(eval_filter(o->guards, &one, &selection, o->op.rows));
    *out = one.selected_count > 0;
    return STATUS_OK;
}

/* Put the row of an entry into the batch, unless the entry is stale. `is_kept`: the slices outlive
 * the batch. */
static status read_entry(struct scan_op *o, slice key, slice value, bool is_kept, size_t *count)
{
    const struct plan_scan *s = &o->op.node->scan;
    bool                    found = true;

    if (UNLIKELY(o->is_skipping) && o->op.filter == NULL && !s->by_ctid) {
        for (size_t i = 0; i < s->column_count; i++)
            o->raw.columns[i].nulls[*count] = true;
        ++*count;
        return STATUS_OK;
    }
    if (o->copies && !is_kept) {
        key = arena_copy(o->op.rows, key);
        value = arena_copy(o->op.rows, value);
    }
    TRY_RETURN(table_decode_entry(s->layout, o->index, o->op.rows, key, value, s->wanted, &o->row));
    if (UNLIKELY(o->index->may_be_stale)) {
        TRY_RETURN(sql_maybe_yield(o->op.x->c));
        TRY_RETURN(fetch_row(o, o->row.key, NULL, &found));
        if (found)
            TRY_RETURN(table_fetch(o->table, o->op.rows, NULL, &o->row));
        if (found && o->guards != NULL)
            TRY_RETURN(is_visible(o, *count, &found));
        if (found)
            TRY_RETURN(table_row_has_entry(o->table, o->index, &o->row, key, &found));
    } else if (fetches_rows(o)) {
        TRY_RETURN(fetch_row(o, o->row.key, s->wanted, &found));
    }
    if (found && (LIKELY(!s->by_ctid) || scan_wants_version(o)))
        add_row(o, count);
    o->row.large = NULL; /* the next row may be only a key */
    return STATUS_OK;
}

/* The key is unique across all region partitions, so the first entry is the only one. */
static status read_point(struct scan_op *o, size_t position, size_t *count)
{
    const struct span *span = span_at(o, position);
    slice              value;
    bool               found;

    if (reads_nothing(o)) {
        o->row.key = span->start;
        if (o->subspans.region_partitions.labels[0].size > 0)
            o->row.key =
                arena_copy(o->op.rows, slice_from(point_key(o, span, 0), o->index->prefix.size));
        add_row(o, count);
        return STATUS_OK;
    }
    for (size_t i = 0, before = *count; i < o->subspans.region_partitions.count && *count == before;
         i++) {
        if (i == 1)
            TRY_RETURN(look_elsewhere(o, position));
        TRY_RETURN(txn_get_entry(o->txn, point_key(o, span, i), row_prefix(o), o->op.rows, &value,
                                 &found));
        TRY_RETURN(
            found ? read_entry(o, arena_copy(o->op.rows, buf_slice(&o->key)), value, true, count)
                  : sql_maybe_yield(o->op.x->c));
    }
    return STATUS_OK;
}

static status next_point(struct scan_op *o, size_t *count)
{
    while (*count < o->batch_rows && o->span_at < o->span_count) {
        TRY_RETURN(look_ahead(o, o->span_at));
        TRY_RETURN(read_point(o, o->span_at++, count));
    }
    return STATUS_OK;
}

static struct table_scan next_table_scan(struct scan_op *o)
{
    const struct span *span = span_at(o, o->span_at++);

    return (struct table_scan){.index = o->index,
                               .start = span->start,
                               .end = span->end,
                               .reverse = o->op.node->scan.reverse,
                               .limit_hint = o->limit_hint};
}

/* All spans are read in one shard or region partition before the next, so rows are locked in key
 * order. */
static status open_cursor(struct scan_op *o)
{
    const struct span *span = span_at(o, o->span_at);
    struct table_scan  s;

    o->cursor_subspan = o->subspan;
    TRY_RETURN(look_ahead(o, o->subspan * o->span_count + o->span_at));
    s = next_table_scan(o);
    if (o->span_at == o->span_count && ++o->subspan < subspan_count(o->subspans))
        o->span_at = 0;
    TRY_RETURN(subspan_scan_open(o->table, &s, o->subspans, o->cursor_subspan, &o->cursor));
    expect_rows_of_cursor(o, span);
    return STATUS_OK;
}

static void close_cursor(struct scan_op *o)
{
    txn_cursor_close(o->cursor);
    o->cursor = NULL;
}

/* Whether the entry is in a span of the walk. If not, the cursor may be replaced or closed. */
static status walk_to(struct scan_op *o, slice key, bool *is_inside)
{
    struct walk      *w = o->walk;
    struct table_scan s = {.index = o->index, .end = o->spans[0].end};
    unsigned          shard;

    key = slice_from(key, o->index->prefix.size);
    if (table_has_regions(o->op.node->scan.layout))
        (void)region_label_take(&key);
    if (o->subspans.shard_count > 0)
        (void)shard_take(&key, &shard);
    *is_inside = false;
    if (!key_spans_seek(&w->spans, key, &o->key, &o->end)) {
        close_cursor(o);
        return STATUS_OK;
    }
    s.start = buf_slice(&o->key);
    *is_inside = slice_cmp(key, s.start) >= 0;
    w->steps = *is_inside ? 0 : w->steps + 1;
    if (w->steps < WALK_STEPS || txn_cursor_rows_to_come(o->cursor) > 0)
        return STATUS_OK;
    w->steps = 0;
    s.limit_hint = table_is_remote(o->table) ? EXPECTED_ROWS_MAX : WALK_STEPS + 1;
    close_cursor(o);
    return subspan_scan_open(o->table, &s, o->subspans, o->cursor_subspan, &o->cursor);
}

/* The entries of a batch are found first, so that their rows can be read together. */
static status merge_batch(struct scan_op *o, size_t *count)
{
    struct txn_preview *entries = ARENA_ARRAY(o->op.rows, struct txn_preview, o->batch_rows), e;
    size_t              found = 0;
    status              st = STATUS_OK;

    while (found < o->batch_rows && st_ok(st = shard_merge_next(o->merge, &e.key, &e.value)))
        entries[found++] =
            (struct txn_preview){arena_copy(o->op.rows, e.key), arena_copy(o->op.rows, e.value)};
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    txn_expect_list(o->txn);
    for (size_t i = 0; i < found; i++)
        table_expect_row_of(o->table, o->index, entries[i].key, entries[i].value, NULL);
    for (size_t i = 0; i < found; i++)
        TRY_RETURN(read_entry(o, entries[i].key, entries[i].value, true, count));
    return st;
}

static status merge_one(struct scan_op *o, size_t *count)
{
    slice key, value;

    TRY_RETURN(shard_merge_next(o->merge, &key, &value));
    return read_entry(o, key, value, false, count);
}

static status next_merged(struct scan_op *o, size_t *count)
{
    bool   in_batches = fetches_rows(o) && table_is_remote(o->table);
    status st = STATUS_OK;

    ASSERT(o->span_count <= 1); /* a list of values provides no order */
    if (o->span_at < o->span_count) {
        struct table_scan s;

        TRY_RETURN(look_ahead(o, 0));
        s = next_table_scan(o);
        TRY_RETURN(shard_merge_open(o->table, &s, o->subspans, &o->merge));
    }
    while (st_ok(st) && o->merge != NULL && *count < (in_batches ? 1 : o->batch_rows))
        st = in_batches ? merge_batch(o, count) : merge_one(o, count);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Make sure that a cursor is open for the next rows of a batch that has `count` rows. NO_DATA: the
 * batch ends. */
static status reach_cursor(struct scan_op *o, size_t count)
{
    if (o->cursor != NULL)
        return STATUS_OK;
    if (o->span_at == o->span_count)
        return STATUS_NO_DATA;
    if (count > 0 && o->subspan * o->span_count + o->span_at == first_read_count(o))
        return STATUS_NO_DATA; /* the local region's rows may be enough */
    return open_cursor(o);
}

static bool is_worth_keeping(const struct scan_op *o, slice value, size_t *more)
{
    return KNOB_REACHED(value.size, SCAN_WIDE_ROW_SIZE) && !o->index->may_be_stale &&
           txn_cursor_keeps_rows(o->cursor, more) && KNOB_REACHED(*more, SCAN_FIRST_ROWS);
}

/* Wide rows are not copied. Instead the batch ends before the cursor would release their memory. */
static status next_scanned(struct scan_op *o, size_t *count)
{
    size_t rows_max = o->batch_rows, more;
    bool   is_kept = false;

    while (*count < MIN(rows_max, o->batch_rows)) {
        slice  key, value;
        status st = reach_cursor(o, *count);

        if (!st_ok(st))
            return st == STATUS_NO_DATA ? STATUS_OK : st;
        st = txn_cursor_next(o->cursor, &key, &value);
        if (st == STATUS_NO_DATA) {
            close_cursor(o);
            TRY_RETURN(sql_maybe_yield(o->op.x->c));
            continue;
        }
        TRY_RETURN(st);
        if (UNLIKELY(o->walk != NULL)) {
            bool is_inside;

            TRY_RETURN(walk_to(o, key, &is_inside));
            TRY_RETURN(sql_maybe_yield(o->op.x->c));
            if (!is_inside)
                continue;
        } else if (!is_kept && is_worth_keeping(o, value, &more)) {
            is_kept = true;
            rows_max = MIN(rows_max, *count + 1 + more);
        }
        if (fetches_rows(o))
            look_ahead_of_entry(o, key, value);
        TRY_RETURN(read_entry(o, key, value, is_kept, count));
    }
    return STATUS_OK;
}

/* The keys of a batch are found first, so that their rows can be read together. */
static status search_batch(struct scan_op *o, size_t *count)
{
    slice *keys = ARENA_ARRAY(o->op.rows, slice, o->batch_rows);
    size_t found = 0;
    status st = STATUS_OK;

    for (; found < o->batch_rows && st_ok(st = term_search_next(o->search, &keys[found])); found++)
        keys[found] = arena_copy(o->op.rows, keys[found]);
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    if (found > 1 && o->op.node->scan.reads_row && table_reads_are_remote(o->table, o->index)) {
        txn_expect_list(o->txn);
        for (size_t i = 0; i < found; i++)
            table_expect_get(o->table, o->index, keys[i]);
    }
    for (size_t i = 0; i < found; i++) {
        bool exists = true;

        o->row.key = keys[i];
        if (o->op.node->scan.reads_row)
            TRY_RETURN(fetch_row(o, keys[i], o->op.node->scan.wanted, &exists));
        if (exists)
            add_row(o, count);
        o->row.large = NULL;
    }
    return st;
}

/* All entries of a batch may be stale. */
static status next_searched(struct scan_op *o, size_t *count)
{
    status st;

    do
        st = search_batch(o, count);
    while (st_ok(st) && *count == 0);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* A batch ends with the rows of a search, because the consumer may need no more. */
static status next_nearest(struct scan_op *o, size_t *count)
{
    slice  key, value;
    status st = STATUS_OK;

    while (*count < o->batch_rows &&
           st_ok(st = nearest_scan_next(o->nearest, *count == 0, &key, &value)))
        TRY_RETURN(read_entry(o, key, value, false, count));
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status read_rows(struct scan_op *o, size_t *count)
{
    if (UNLIKELY(o->nearest != NULL))
        return next_nearest(o, count);
    if (o->search != NULL)
        return next_searched(o, count);
    if (o->op.node->scan.merges_shards && subspan_count(o->subspans) > 1)
        return next_merged(o, count);
    return o->by_points ? next_point(o, count) : next_scanned(o, count);
}

/* This excludes scan_find_spans() and the filter, because the reads of their subqueries must be
 * validated as usual. */
static status read_rows_loosely(struct scan_op *o, size_t *count)
{
    struct txn *txn = o->txn;
    bool        was_loose = txn_set_loose(txn, true);
    status      st = read_rows(o, count);

    txn_set_loose(txn, was_loose);
    return st;
}

/* A batch of skipped rows ends at the offset. A filter may need their index entries, but nothing
 * needs their table rows. */
static status read_batch(struct scan_op *o, size_t *count)
{
    size_t rows = o->batch_rows;
    status st;

    o->is_skipping = o->skipped > 0 && (o->op.filter == NULL || fetches_rows(o));
    o->batch_rows = MIN(o->is_skipping ? o->skipped : rows, o->op.x->eval.batch_rows);
    st = o->op.is_loose ? read_rows_loosely(o, count) : read_rows(o, count);
    o->batch_rows = o->is_skipping ? rows : op_next_batch_rows(&o->op, o->batch_rows);
    o->is_skipping = false;
    return st;
}

/* Into o->raw. */
static status next_unfetched(struct scan_op *o)
{
    size_t count = 0;

    if (!o->has_spans)
        TRY_RETURN(scan_find_spans(o));
    large_batch_begin(o->large);
    TRY_RETURN(read_batch(o, &count));
    if (count == 0)
        return STATUS_NO_DATA;
    o->has_given = true;
    o->raw.rows = count;
    return STATUS_OK;
}

static status scan_next(struct op *op, const struct batch **out)
{
    struct scan_op *o = (struct scan_op *)op;

    TRY_RETURN(next_unfetched(o));
    *out = &o->raw;
    return large_batch_has_values(o->large) ? large_batch_fetch(o->large) : STATUS_OK;
}

/* ---- column blocks ---- */

/* Most scans end with their first batch, and need none of this. */
static bool should_read_blocks(const struct scan_op *o)
{
    struct column_request request = request_of(o);

    if ((!o->has_given && !KNOB_EXCEEDED(o->batch_rows, SCAN_FIRST_ROWS)) || o->by_points ||
        o->op.node->scan.unique_point || o->op.node->scan.reverse || o->walk != NULL ||
        o->search != NULL || o->op.is_loose || (o->cursor == NULL && o->span_at == o->span_count))
        return false;
    return !(o->op.node->scan.merges_shards && subspan_count(o->subspans) > 1) &&
           !fetches_rows(o) && !o->index->may_be_stale && block_columns_serve(&request) &&
           execution_uses_vectors(o->op.x, BATCH_ROWS_MAX);
}

/* Move rows from the current block slice into the batch. */
static status read_block_slice(struct scan_op *o, size_t *count)
{
    slice key, value;

    o->has_met_large |= block_has_large_values(o->block_slice.block);
    if (block_batch_add(o->blocks, &o->block_slice, o->batch_rows, count))
        return STATUS_OK;
    block_entry(o->block_slice.block, o->block_slice.from++, o->op.rows, &key, &value);
    return read_entry(o, key, value, true, count);
}

/* As next_scanned(). A batch with column blocks ends before the cursor would release them. NO_DATA:
 * the batch has ended that way, or the scan has ended. */
static status next_from_blocks(struct scan_op *o, size_t *count)
{
    bool keeps = false;

    while (*count < o->batch_rows) {
        struct txn_found found;
        size_t           more;
        bool             is_kept;
        status           st;

        if (block_slice_count(&o->block_slice) > 0) {
            TRY_RETURN(read_block_slice(o, count));
            keeps = *count > 0;
            if (keeps)
                continue;
            block_batch_begin(o->blocks);            /* forget a block that may be released now */
            TRY_RETURN(sql_maybe_yield(o->op.x->c)); /* filters may drop all rows for a long time */
            continue;
        }
        TRY_RETURN(reach_cursor(o, *count));
        st = txn_cursor_next_block_slice(o->cursor, block_batch_chooser(o->blocks), keeps, &found);
        if (st == STATUS_NO_DATA && !keeps) {
            close_cursor(o);
            TRY_RETURN(sql_maybe_yield(o->op.x->c));
            continue;
        }
        TRY_RETURN(st);
        o->block_slice = found.block_slice;
        if (block_slice_count(&o->block_slice) > 0)
            continue;
        is_kept = is_worth_keeping(o, found.value, &more);
        keeps = keeps || is_kept;
        TRY_RETURN(read_entry(o, found.key, found.value, is_kept, count));
    }
    return STATUS_OK;
}

/* Sets *vectors if the batch has rows of blocks. */
static status next_with_blocks(struct scan_op *o, const struct vector_batch **vectors)
{
    size_t count = 0;
    status st;

    o->batch_rows = MIN(o->batch_rows, o->op.x->eval.batch_rows);
    if (o->blocks == NULL)
        TRY_RETURN(block_batch_new(&o->op, request_of(o), &o->top, &o->raw, &o->blocks));
    block_batch_begin(o->blocks);
    large_batch_begin(o->large);
    st = next_from_blocks(o, &count);
    if (count == 0 || (!st_ok(st) && st != STATUS_NO_DATA))
        return st;
    o->batch_rows = op_next_batch_rows(&o->op, o->batch_rows);
    o->raw.rows = count;
    if (block_batch_has_blocks(o->blocks))
        *vectors = block_batch_finish(o->blocks, count);
    return STATUS_OK;
}

static status scan_next_vectors(struct op *op, const struct vector_batch **vectors,
                                const struct batch **datums)
{
    struct scan_op *o = (struct scan_op *)op;

    *vectors = NULL;
    if (!o->has_spans)
        TRY_RETURN(scan_find_spans(o));
    o->reads_blocks = o->reads_blocks || should_read_blocks(o);
    TRY_RETURN(o->reads_blocks ? next_with_blocks(o, vectors) : next_unfetched(o));
    if (UNLIKELY(large_batch_has_values(o->large)))
        *vectors = large_batch_defer(o->large, *vectors);
    if (*vectors == NULL)
        *datums = &o->raw;
    return STATUS_OK;
}

const struct op_class op_scan = {.size = sizeof(struct scan_op),
                                 .open = scan_open,
                                 .leave_arena = close_readers,
                                 .rewind = scan_rewind,
                                 .next = scan_next,
                                 .close = scan_close};
