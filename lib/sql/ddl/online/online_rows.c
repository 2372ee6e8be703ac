/* The steps of an online schema change that work on rows, one chunk each. */
#include "range/keys.h"
#include "range/pb.h"
#include "sql/catalog/placement/placement.h"
#include "sql/ddl/online/online.h"
#include "sql/exec/parallel/index_fill.h"
#include "sql/knobs.h"
#include "sql/table/table_prefetch.h"

/* Chunk sizes. A chunk that goes through the log delays other commits while it is applied. */
enum {
    QUIET_CHUNK_SIZE = 1 << 20, /* while it seems to delay nobody */
    LOGGED_CHUNK_SIZE = 80 << 10,
    THROTTLED_CHUNK_SIZE = 16 << 10, /* while the table has writers */
    FILL_ROWS = 4 << 20,             /* for a partial index that few rows enter */
    VALIDATE_ROWS = 16384,
    REPAIR_ROWS = 4096,
    CHANGES_MAX = 128,
    FETCHED_ROWS = 256,
    TRIAL_ROWS = 3, /* with has_tiny_chunks */
};

/* The resources that a step has open. */
struct work {
    struct online     *o;
    struct table      *table;
    struct table_copy  copy;
    struct table_chunk chunk;
    uint64_t           locked; /* rows */
};

static uint64_t rows_max(const struct online *o, uint64_t usual)
{
    return o->change->has_tiny_chunks ? TRIAL_ROWS : KNOB_CAP(usual, ONLINE_STEP_ROWS);
}

static void end_chunk(struct work *w, enum online_stage next)
{
    w->o->change->position = pb_bytes(w->chunk.next);
    if (w->chunk.next.size == 0)
        online_enter(w->o, next);
}

static void count_rows(struct work *w)
{
    job_record *j = w->o->job;

    j->done += w->chunk.rows;
    if (w->chunk.next.size == 0 || (j->total != 0 && j->total < j->done))
        j->total = j->done;
}

/* ---- backfill ---- */

/* While the table has writers, the job runs only half of the time. */
static status yield_to_writers(const struct online *o)
{
    uint64_t *ids;
    size_t    count;

    TRY_RETURN(catalog_list_holders(o->d.v, o->table->oid, TABLE_LOCK_WRITE, o->d.a, &ids, &count));
    o->step->is_throttled = count > 0;
    return STATUS_OK;
}

/* Rows after the current last row come from writers that log them. Without this bound, the backfill
 * would chase the inserts of an ascending key, and might never finish. Each region partition has
 * its own bound. */
static status note_last_row(struct work *w, slice label)
{
    struct table_scan  scan = {.index = &table_layout_of(w->table)->indexes[0],
                               .start = label,
                               .end = key_prefix_end(w->o->d.a, label),
                               .reverse = true,
                               .limit_hint = 1};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(table_scan_open(w->table, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    if (st_ok(st))
        w->o->change->last_row =
            pb_bytes(arena_copy(w->o->d.a, slice_from(key, scan.index->prefix.size)));
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Returns an empty label after the last one. */
static slice next_region_label(const struct table_layout *l, slice label)
{
    for (size_t i = 0; i < l->region_partitions.count; i++)
        if (slice_cmp(l->region_partitions.labels[i], label) > 0)
            return l->region_partitions.labels[i];
    return SLICE_EMPTY;
}

/* The checkpoint then has keys of only one region partition, so it can be stored in that region. */
static status skip_logged_rows(struct work *w)
{
    const struct table_layout *l = table_layout_of(w->table);
    online_change             *change = w->o->change;
    slice                      label = row_region_label(l, w->chunk.next);

    if (!slice_eq(label, row_region_label(l, pb_slice(change->last_row))))
        change->last_row.len = 0;
    if (w->chunk.next.size > 0 && change->last_row.len == 0)
        TRY_RETURN(note_last_row(w, label));
    if (change->last_row.len > 0 && slice_cmp(w->chunk.next, pb_slice(change->last_row)) > 0) {
        w->chunk.next = arena_copy(w->o->d.a, next_region_label(l, label));
        change->last_row.len = 0;
    }
    return STATUS_OK;
}

/* Counts the keys of an index of the table, or of its change log. */
static status count_keys(const struct online *o, uint32_t key_id, uint64_t count_max,
                         uint64_t *count)
{
    slice              prefix = online_prefix(o->d.a, o->table->storage_id, key_id);
    struct txn_scan    scan = {.start = prefix, .end = key_prefix_end(o->d.a, prefix)};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st = STATUS_OK;

    TRY_RETURN(txn_scan_open(o->d.c->txn, &scan, &cursor));
    for (*count = 0; *count < count_max && st_ok(st = txn_cursor_next(cursor, &key, &value));)
        if (++*count % FETCHED_ROWS == 0)
            TRY(st, sql_maybe_yield(o->d.c), done);
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status choose_chunk_size(const struct online *o, size_t *size)
{
    bool     writes_files;
    uint64_t logged = 0;

    TRY_RETURN(txn_expect_bulk(o->d.c->txn, false, &writes_files));
    if (writes_files) {
        *size = table_chunk_size(o->d.c);
        return STATUS_OK;
    }
    TRY_RETURN(yield_to_writers(o));
    *size = o->step->is_throttled ? THROTTLED_CHUNK_SIZE : LOGGED_CHUNK_SIZE;
    if (o->step->is_throttled || !o->step->is_quiet || o->change->has_small_chunks)
        return STATUS_OK;
    TRY_RETURN(count_keys(o, o->table->log_key_id, 1, &logged));
    if (logged > 0)
        return STATUS_OK;
    TRY_RETURN(txn_expect_bulk(o->d.c->txn, true, &writes_files));
    *size = MAX(*size, MIN(writes_files ? SIZE_MAX : QUIET_CHUNK_SIZE, table_chunk_size(o->d.c)));
    return STATUS_OK;
}

/* A chunk silently overwrites the entry of a duplicate from an earlier chunk. If the index has as
 * many entries as were written, that has not happened. */
static status tally_entries(struct work *w)
{
    online_change *change = w->o->change;
    uint64_t       count;

    change->entries += w->chunk.entries;
    if (++change->tallied_chunks != change->chunks || change->chunks == 1 || w->chunk.next.size > 0)
        return STATUS_OK;
    txn_step_within_statement(w->o->d.c->txn);
    TRY_RETURN(count_keys(w->o, w->o->table->indexes[w->o->index].key_id, UINT64_MAX, &count));
    change->has_all_entries = count == change->entries;
    return STATUS_OK;
}

static status fill_index(struct work *w, size_t size)
{
    const struct online *o = w->o;

    o->d.c->settings.helpers_max = (uint16_t)o->change->helpers_max;
    o->d.c->settings.forces_parallel = o->change->forces_helpers;
    return parallel_fill_index(o->d.c, w->table, o->index, size, &w->chunk);
}

static status fill(struct work *w)
{
    struct online *o = w->o;
    size_t         size;

    TRY_RETURN(choose_chunk_size(o, &size));
    w->chunk.rows_max = rows_max(o, FILL_ROWS);
    if (o->copy != NULL) {
        TRY_RETURN(table_fill_copy(w->table, &w->copy, size, &w->chunk));
    } else {
        TRY_RETURN(index_is_private(&o->d, o->table, o->index));
        TRY_RETURN(fill_index(w, size));
    }
    o->change->chunks++;
    TRY_RETURN(skip_logged_rows(w));
    if (o->copy == NULL && o->table->indexes[o->index].unique)
        TRY_RETURN(tally_entries(w));
    count_rows(w);
    end_chunk(w, o->copy != NULL ? STAGE_CATCH_UP : STAGE_OPEN);
    return STATUS_OK;
}

/* ---- the change log ---- */

/* Wait for a row only while no other row is locked, so that no client is aborted by a deadlock with
 * the job. NO_DATA: the row is locked, and the next chunk starts with it. */
static status apply_to_index(struct work *w, const struct table_change *change)
{
    bool skipped;

    TRY_RETURN(table_apply_to_index(w->table, w->o->index, change,
                                    w->locked++ == 0 ? LOCK_WAIT : LOCK_SKIP, &skipped));
    return skipped ? STATUS_NO_DATA : STATUS_OK;
}

static status apply_change(struct work *w, slice key, slice value)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(w->o->d.a), NULL);
    struct table_change         change;

    TRY_RETURN(sql_maybe_yield(w->o->d.c));
    TRY_RETURN(table_decode_change(table_layout_of(w->table), a, value, &change));
    if (w->o->copy == NULL)
        return apply_to_index(w, &change);
    TRY_RETURN(table_apply_to_copy(w->table, &w->copy, &change, a));
    /* The log of a copy is read repeatedly. The record's writer has ended, and the job's lock
     * serializes its steps. But no lock orders this commit after the record's, whose timestamp may
     * equal the snapshot's. */
    txn_commit_after(w->o->d.c->txn, txn_read_ts(w->o->d.c->txn));
    return txn_write_covered(w->o->d.c->txn, key, SLICE_EMPTY);
}

/* The log must be applied to a copy faster than writers change the table, so one RPC per row is too
 * slow. Prefetch the rows of `record` and of the *count records that follow it in the cursor. */
static status fetch_changed_rows(struct work *w, const struct txn_cursor *cursor, slice record,
                                 size_t *count)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(w->o->d.a), NULL);
    const struct table_layout  *l = table_layout_of(w->table);
    struct txn                 *txn = w->o->d.c->txn;
    struct txn_preview          next = {.value = record}, rows[TXN_PREVIEW_ROWS_MAX];
    slice                       keys[FETCHED_ROWS];
    size_t                      key_count = 0, found;

    txn_expect_list(txn);
    do {
        SCOPED(buf) struct buf key = {0};
        struct table_change    change;

        TRY_RETURN(table_decode_change(l, a, next.value, &change));
        buf_set(&key, l->indexes[0].prefix);
        buf_append_slice(&key, change.row_key);
        keys[key_count] = arena_copy(a, buf_slice(&key));
        txn_expect_get(txn, keys[key_count++]);
    } while (key_count < FETCHED_ROWS && txn_cursor_preview(cursor, key_count - 1, &next));
    *count = key_count - 1;
    /* Applying a record cancels all expected requests, but their results stay. */
    for (size_t i = 0; i < key_count; i++) {
        status st = txn_preview(txn, keys[i], rows, &found);

        if (st != STATUS_NO_DATA)
            TRY_RETURN(st);
    }
    return STATUS_OK;
}

static status apply_changes(struct work *w, uint64_t count_max)
{
    const struct online *o = w->o;
    slice prefix = online_prefix(o->d.a, o->table->storage_id, o->table->log_key_id), key, value;
    struct txn_scan    scan = {.start = w->chunk.from.size > 0 ? w->chunk.from : prefix,
                               .end = key_prefix_end(o->d.a, prefix)};
    struct txn_cursor *cursor;
    bool               is_far = o->copy != NULL && table_is_remote(w->table);
    size_t             fetched = 0; /* of the next records */
    status             st;

    TRY_RETURN(txn_scan_open(o->d.c->txn, &scan, &cursor));
    for (; st_ok(st = txn_cursor_next(cursor, &key, &value)); w->chunk.rows++) {
        if (w->chunk.rows == count_max)
            st = STATUS_NO_DATA;
        else if (is_far && fetched-- == 0)
            st = fetch_changed_rows(w, cursor, value, &fetched);
        if (st_ok(st))
            st = apply_change(w, key, value);
        if (!st_ok(st)) {
            w->chunk.next = arena_copy(o->d.a, key);
            break;
        }
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status apply_log(struct work *w)
{
    const struct online       *o = w->o;
    const struct table_layout *l = table_layout_of(w->table);
    bool                       must_count = o->table->indexes[o->index].unique &&
                      ((o->change->chunks > 1 && !o->change->has_all_entries) ||
                       index_spans_regions(l, &l->indexes[o->index]));

    TRY_RETURN(yield_to_writers(o)); /* this log no longer grows */
    TRY_RETURN(apply_changes(w, rows_max(o, CHANGES_MAX)));
    end_chunk(w, must_count ? STAGE_COUNT : STAGE_PUBLISH);
    return STATUS_OK;
}

/* Repeat passes over the log until it is short, or stops shrinking. */
static status catch_up(struct work *w)
{
    online_change *change = w->o->change;
    bool           is_time;

    TRY_RETURN(apply_changes(w, rows_max(w->o, 8 * CHANGES_MAX)));
    change->records += w->chunk.rows;
    is_time = change->records <= CHANGES_MAX ||
              (change->records_before != 0 && change->records >= change->records_before);
    if (w->chunk.next.size == 0)
        change->records_before = is_time ? 0 : change->records;
    end_chunk(w, is_time ? STAGE_SWAP : STAGE_CATCH_UP);
    return STATUS_OK;
}

/* ---- verification ---- */

/* Uses a transaction with a fixed snapshot, because it reads a whole table under concurrent
 * writes. */
static status count_entries(struct work *w)
{
    struct online     *o = w->o;
    struct sql_context c = *o->d.c;
    struct table      *t = NULL;
    bool               agree;
    status             st;

    TRY_RETURN(txn_begin(catalog_view_txns(o->d.v),
                         &(struct txn_options){.as_of = txn_read_ts(o->d.c->txn)}, &c.txn));
    TRY(st, table_open(&c, o->d.a, table_layout_of(w->table), &t), done);
    TRY(st, regions_verify_unique(t, o->index), done);
    TRY(st, table_counts_agree(t, o->index, &agree), done);
    online_enter(o, agree ? STAGE_PUBLISH : STAGE_REPAIR);
done:
    table_close(t);
    txn_free(c.txn);
    return st;
}

static status repair_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct work *w = arg;
    bool         lacks;

    (void)a;
    TRY_RETURN(table_lacks_entry(w->table, w->o->index, row, &lacks));
    return lacks ? apply_to_index(w, &(struct table_change){.row_key = row->key}) : STATUS_OK;
}

/* Find the rows whose entry a later chunk has overwritten. Most are duplicates, which fail the
 * job. */
static status repair(struct work *w)
{
    w->chunk.rows_max = rows_max(w->o, REPAIR_ROWS);
    TRY_RETURN(table_read_chunk(w->table, &w->chunk, NULL, repair_row, w));
    end_chunk(w, STAGE_PUBLISH);
    return STATUS_OK;
}

static status validate(struct work *w)
{
    const struct online          *o = w->o;
    const struct constraint_desc *k = table_constraint_by_oid(o->table, o->change->constraint_oid);

    w->chunk.rows_max = rows_max(o, VALIDATE_ROWS);
    TRY_RETURN(k != NULL ? verify_constraint(&o->d, o->table, k, &w->chunk)
                         : verify_not_null(&o->d, o->table, &w->chunk));
    count_rows(w);
    end_chunk(w, STAGE_PUBLISH);
    return STATUS_OK;
}

/* ---- one step ---- */

static status open_copy(struct work *w)
{
    const struct online *o = w->o;
    struct expr        **computed = ARENA_ARRAY(o->d.a, struct expr *, o->copy->column_count);
    slice                prefix = online_prefix(o->d.a, o->copy->storage_id, 0);

    TRY_RETURN(catalog_place(o->d.v, &(const struct table_desc *){o->copy}, 1));
    /* Not storage_is_new(): earlier steps have written to the copy. */
    TRY_RETURN(txn_mark_private(o->d.c->txn, prefix, key_prefix_end(o->d.a, prefix)));
    if (o->change->column != 0) {
        const struct column_desc *c = &o->copy->columns[o->change->column - 1];

        TRY_RETURN(bind_expression_text(o->d.c, o->d.a, o->change->conversion, o->table, c->type,
                                        c->typmod, &computed[c->number - 1]));
    }
    return rewrite_open_copy(&o->d, o->table, o->copy, computed, &w->copy);
}

static status run_stage(struct work *w)
{
    if (w->o->copy != NULL)
        TRY_RETURN(open_copy(w));
    switch (w->o->change->stage) {
    case STAGE_FILL:
        return fill(w);
    case STAGE_APPLY_LOG:
        return apply_log(w);
    case STAGE_COUNT:
        return count_entries(w);
    case STAGE_REPAIR:
        return repair(w);
    case STAGE_VALIDATE:
        return validate(w);
    case STAGE_CATCH_UP:
        return catch_up(w);
    default:
        ASSERT(w->o->change->stage == STAGE_SWAP);
        return apply_changes(w, UINT64_MAX);
    }
}

/* An uncertain snapshot advances when it meets a newer row, and fails if an earlier row has
 * changed. Under steady writes, a long chunk would fail that way every time. */
static status take_certain_snapshot(struct txn *txn)
{
    txn_step(txn);
    txn_set_certainty(txn, TXN_ASK_OR_WAIT);
    return txn_begin_queries(txn);
}

status online_work(struct online *o)
{
    struct work w = {.o = o, .chunk.from = pb_slice(o->change->position)};
    status      st;

    if (o->step->attempts > 1)
        TRY_RETURN(take_certain_snapshot(o->d.c->txn));
    TRY_RETURN(ddl_open_table(&o->d, o->table, &w.table));
    st = run_stage(&w);
    table_close(w.copy.to);
    table_close(w.table);
    return st;
}
