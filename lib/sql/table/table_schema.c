/* Filling and emptying whole indexes and copies of tables, for schema changes. */
#include "base/assert.h"
#include "env/env.h"
#include "range/keys.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/knobs.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/disclose.h"
#include "sql/table/entry_batch.h"
#include "sql/table/table_build.h"
#include "sql/table/table_feed.h"
#include "sql/table/table_internal.h"
#include "sql/table/table_shards.h"
#include "sql/table/vector/entries.h"
#include "sql/table/vector/training.h"
#include "txn/batch.h"
#include "txn/bulk/load.h"

enum { ROWS_PER_TURN = 64, CHUNK_SIZE_MAX = 64 << 20 };

status duplicate_in_build(struct table *t, const struct index_layout *ix, const struct entry *e)
{
    status st = status_new(ST_UNIQUE_VIOLATION, "could not create unique index " QUOTED_NAME_FMT,
                           ix->desc->name);

    st = with_index_key(st, t->c, t->layout, ix, e->values, e->nulls, "is duplicated");
    return status_object_names(st, table_schema_name(t->c, t->layout->desc), t->layout->desc->name,
                               NULL, NULL, ix->desc->name);
}

/* ---- reading in chunks ---- */

static status read_rows(struct table *t, struct txn_cursor *cursor, struct table_chunk *p,
                        const bool *wanted, table_row_fn *fn, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), NULL);
    struct table_row            row;
    slice                       key, value;
    status                      st;

    table_row_init(t->layout, t->arena, &row);
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        TRY_RETURN(table_decode_at(t, cursor, t->layout->indexes, a, key, value, wanted, &row));
        p->rows_to_come = txn_cursor_rows_to_come(cursor);
        st = p->rows_max != 0 && p->rows == p->rows_max ? STATUS_NO_DATA : fn(arg, &row, a);
        if (st == STATUS_NO_DATA) {
            p->next = arena_copy(t->arena, row.key);
            break;
        }
        TRY_RETURN(st);
        if (++p->rows % ROWS_PER_TURN == 0 || row.large != NULL) {
            arena_reset(a);
            TRY_RETURN(sql_maybe_yield(t->c));
        }
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status table_read_chunk(struct table *t, struct table_chunk *p, const bool *wanted,
                        table_row_fn *fn, void *arg)
{
    struct table_scan  scan = {.index = &t->layout->indexes[0], .start = p->from};
    struct txn_cursor *cursor;
    status             st;

    p->rows = 0;
    p->next = SLICE_EMPTY;
    TRY_RETURN(table_scan_open(t, &scan, &cursor));
    st = read_rows(t, cursor, p, wanted, fn, arg);
    txn_cursor_close(cursor);
    return st;
}

/* The columns that the entries of an index are made of. */
static const bool *columns_of(const struct table *t, size_t index)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    size_t                     count = t->layout->column_count;
    bool *columns = memcpy(arena_alloc(t->arena, count + 1), ix->covers, count);

    index_mark_inputs(t->layout, ix, columns);
    return columns;
}

/* ---- filling ---- */

struct filling {
    struct table            *from, *to;
    const struct table_copy *copy;       /* NULL: `to` is `from` */
    size_t                   first, end; /* positions of the indexes */
    struct entry_batch      *batches;    /* by position, and one for the large values of a copy */
    size_t                   size, size_max;
    table_feed_fn           *feed;     /* NULL: the rows are those of `from` */
    table_entry_source      *entries;  /* if set, these are used instead of rows */
    void                    *feed_arg; /* of either */
};

size_t table_chunk_size(const struct sql_context *c)
{
    size_t size = CHUNK_SIZE_MAX;

    for (const struct mem_account *a = c->account; a != NULL; a = a->parent)
        if (a->limit > 0)
            size = MIN(size, a->limit / 8);
    return size;
}

static status convert(const struct table_copy *copy, const struct table_row *row, struct arena *a,
                      struct table_row *out)
{
    struct table *to = copy->to;

    table_row_init(to->layout, a, out);
    TRY_RETURN(copy->convert(copy->arg, row, a, out));
    out->writer = writer_of_new_rows(to); /* its values may have changed */
    if (table_has_regions(to->layout))
        TRY_RETURN(check_row_region(to, out));
    if (to->layout->desc->has_row_id) {
        if (row->key.size < sizeof(uint64_t))
            return status_new(ST_CORRUPT, "relation \"%s\" holds a damaged key",
                              to->layout->desc->name);
        out->key = row_id_key(to->layout, a, row_label(to->layout, out, a),
                              get_u64be(row->key.data + row->key.size - sizeof(uint64_t)));
        return STATUS_OK;
    }
    buf_reset(&to->key);
    row_encode_key(to->layout, out, &to->key, NULL);
    out->key = arena_copy(a, buf_slice(&to->key));
    return STATUS_OK;
}

/* The key in t->key, and the value in t->value. */
static status encode_copied_row(struct table *t, const struct table_row *row,
                                struct large_plan *large)
{
    buf_set(&t->key, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key, row->key);
    return large_plan_row(t, NULL, row, large);
}

static status gather_copied_row(struct filling *f, const struct table_row *row)
{
    struct table     *t = f->to;
    struct large_plan large;
    slice             key, value;

    TRY_RETURN(encode_copied_row(t, row, &large));
    f->size += entry_batch_add(&f->batches[0], buf_slice(&t->key), buf_slice(&t->value), false);
    for (size_t column = 0; large_next_written(t, &large, row, &column, &key, &value);)
        f->size += entry_batch_add(&f->batches[f->end], key, value, false);
    return STATUS_OK;
}

static status gather_entries(struct filling *f, size_t index, const struct table_row *row)
{
    struct table       *t = f->to;
    struct stored_entry e;
    struct term_list    terms;

    if (index == 0)
        return gather_copied_row(f, row);
    if (!index_is_inverted(t->layout->indexes[index].desc)) {
        TRY_RETURN(entry_of_row(t, index, row, &e));
        if (e.key.size > 0)
            f->size += entry_batch_add(&f->batches[index], e.key, e.value, e.is_unique);
        return STATUS_OK;
    }
    if (t->layout->indexes[index].space != NULL)
        return vector_entries_gather(t, index, row, &f->batches[index], &f->size);
    TRY_RETURN(terms_of_row(t, index, row, &terms));
    for (size_t i = 0; i < terms.count; i++) {
        term_entry_encode(t, index, terms.items[i], row->key);
        f->size +=
            entry_batch_add(&f->batches[index], buf_slice(&t->key), buf_slice(&t->value), false);
    }
    return STATUS_OK;
}

static status gather_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct filling  *f = arg;
    struct table_row converted;

    if (f->size > f->size_max)
        return STATUS_NO_DATA;
    if (f->copy != NULL)
        TRY_RETURN(convert(f->copy, row, a, &converted));
    arena_reset(f->to->scratch);
    for (size_t i = f->first; i < f->end; i++)
        TRY_RETURN(gather_entries(f, i, f->copy != NULL ? &converted : row));
    return STATUS_OK;
}

static status gather_encoded(struct filling *f, struct table_chunk *p)
{
    struct table_entry e;
    status             st;

    p->rows = 0;
    p->next = SLICE_EMPTY;
    for (; st_ok(st = f->entries(f->feed_arg, &e)); p->rows++) {
        if (f->size > f->size_max || (p->rows_max != 0 && p->rows == p->rows_max)) {
            p->next = arena_copy(f->from->arena, e.row_key);
            return STATUS_OK;
        }
        if (e.key.size > 0)
            f->size += entry_batch_add(&f->batches[f->first], e.key, e.value, e.is_unique);
        if (p->rows % ROWS_PER_TURN == 0)
            TRY_RETURN(sql_maybe_yield(f->to->c));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status refuse_duplicate(struct table *t, size_t index, slice value)
{
    struct table_row row;
    struct entry     e;
    slice            row_key = SLICE_EMPTY;
    bool             found = take_sized(&value, &row_key);

    ASSERT(found);
    table_row_init(t->layout, t->scratch, &row);
    TRY_RETURN(table_get(t, row_key, t->scratch, NULL, &row, &found));
    TRY_RETURN(entry_compute(t, index, &row, &e));
    return duplicate_in_build(t, &t->layout->indexes[index], &e);
}

static void expect_entries(struct table *t, const struct entry_batch *b, size_t from)
{
    struct txn_expected_lock how = {.strength = LOCK_UPDATE, .is_insert = true};
    slice                    key, value;

    txn_expect_list(t->txn);
    for (size_t i = from; i < MIN(b->count, from + EXPECTED_ROWS_MAX); i++) {
        (void)entry_batch_get(b, i, &key, &value);
        txn_expect_lock(t->txn, key, &how);
    }
}

/* *out stays NULL unless the sorted batch can bypass the write buffer. Unique keys must not meet
 * those of earlier batches. */
static status open_load(const struct filling *f, size_t index, struct txn_load **out)
{
    const struct entry_batch *b = &f->batches[index];
    struct txn               *txn = f->to->txn;
    slice                     first, last, value;
    bool                      is_claimed = true;

    if (!KNOB_REACHED(b->count, FILL_LOAD_ENTRIES_MIN))
        return STATUS_OK;
    (void)entry_batch_get(b, 0, &first, &value);
    (void)entry_batch_get(b, b->count - 1, &last, &value);
    if (!txn_may_load_private(txn, first))
        return STATUS_OK;
    if (f->copy == NULL && f->to->layout->indexes[index].desc->unique)
        TRY_RETURN(txn_claim_empty_span(txn, first, last, &is_claimed));
    return is_claimed ? txn_load_open(txn, out) : STATUS_OK;
}

/* Among equal keys the last is loaded. If they violate uniqueness, the result is NO_DATA, and
 * *value is the value of one of them. */
static status load_batch(const struct filling *f, const struct entry_batch *b,
                         struct txn_load *load, slice *value)
{
    for (size_t i = 0; i < b->count; i++) {
        slice key, next_key = SLICE_EMPTY, next_value;
        bool  is_unique = i + 1 < b->count && entry_batch_get(b, i + 1, &next_key, &next_value);

        (void)entry_batch_get(b, i, &key, value);
        if (!slice_eq(key, next_key)) {
            TRY_RETURN(txn_check_write(f->to->txn, key, *value));
            TRY_RETURN(txn_load_add(load, key, *value));
        } else if (is_unique && f->copy == NULL) {
            return STATUS_NO_DATA;
        }
        if (i % ROWS_PER_TURN == 0)
            TRY_RETURN(sql_maybe_yield(f->to->c));
    }
    return STATUS_OK;
}

static status write_batch(const struct filling *f, size_t index)
{
    struct entry_batch *b = &f->batches[index];
    struct table       *t = f->to;
    struct txn_load    *load = NULL;

    entry_batch_sort(b, t->c->env);
    TRY_RETURN(open_load(f, index, &load));
    if (load != NULL) {
        slice  duplicate;
        status st = txn_load_close(load, load_batch(f, b, load, &duplicate));

        return st == STATUS_NO_DATA ? refuse_duplicate(t, index, duplicate) : st;
    }
    for (size_t i = 0; i < b->count; i++) {
        struct txn_existing existing = {0};
        slice               key, value;

        if (i % EXPECTED_ROWS_MAX == 0 && table_is_remote(t))
            expect_entries(t, b, i);
        if (entry_batch_get(b, i, &key, &value) && f->copy == NULL)
            TRY_RETURN(txn_insert(t->txn, key, value, NULL, &existing));
        else
            TRY_RETURN(txn_put(t->txn, key, value));
        if (existing.exists)
            return refuse_duplicate(t, index, value);
        if (i % ROWS_PER_TURN == 0)
            TRY_RETURN(sql_maybe_yield(t->c));
    }
    return STATUS_OK;
}

static status fill(struct filling *f, const bool *wanted, struct table_chunk *p)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->to->arena), f->to->c->account);

    f->batches = ARENA_ARRAY(a, struct entry_batch, f->end + 1);
    f->batches[f->end].arena = a;
    for (size_t i = f->first; i < f->end; i++)
        f->batches[i] =
            (struct entry_batch){.arena = a, .prefix_size = f->to->layout->indexes[i].prefix.size};
    TRY_RETURN(f->entries != NULL ? gather_encoded(f, p)
               : f->feed != NULL  ? f->feed(f->feed_arg, gather_row, f)
                                  : table_read_chunk(f->from, p, wanted, gather_row, f));
    p->entries = 0;
    for (size_t i = f->first; i < f->end; i++) {
        TRY_RETURN(write_batch(f, i));
        p->entries += f->batches[i].count;
    }
    return write_batch(f, f->end);
}

status table_fill_index(struct table *t, size_t index, size_t size_max, struct table_chunk *p)
{
    struct filling f = {.from = t, .to = t, .first = index, .end = index + 1, .size_max = size_max};

    ASSERT(index > 0 && index < t->layout->index_count);
    if (t->layout->indexes[index].space != NULL && p->from.size == 0)
        TRY_RETURN(vector_train(t, index));
    return fill(&f, columns_of(t, index), p);
}

status table_encode_entry(struct table *t, size_t index, const struct table_row *row,
                          struct table_entry *out)
{
    struct stored_entry e;

    arena_reset(t->scratch);
    TRY_RETURN(entry_of_row(t, index, row, &e));
    *out = (struct table_entry){row->key, e.key, e.value, e.is_unique};
    return STATUS_OK;
}

status table_fill_entries(struct table *t, size_t index, size_t size_max, table_entry_source *next,
                          void *arg, struct table_chunk *p)
{
    struct filling f = {.from = t,
                        .to = t,
                        .first = index,
                        .end = index + 1,
                        .size_max = size_max,
                        .entries = next,
                        .feed_arg = arg};

    return fill(&f, NULL, p);
}

status table_fill_copy(struct table *t, const struct table_copy *copy, size_t size_max,
                       struct table_chunk *p)
{
    struct filling f = {.from = t,
                        .to = copy->to,
                        .copy = copy,
                        .end = copy->to->layout->index_count,
                        .size_max = size_max};

    return fill(&f, NULL, p);
}

static status keep_row(void *arg, const struct table_row *row, struct arena *a,
                       struct table_row *out)
{
    (void)arg;
    (void)a;
    *out = *row;
    return STATUS_OK;
}

status table_fill_from(struct table *t, size_t size_max, table_feed_fn *feed, void *arg)
{
    struct filling f = {.to = t,
                        .copy = &(struct table_copy){t, keep_row, NULL},
                        .end = t->layout->index_count,
                        .size_max = size_max,
                        .feed = feed,
                        .feed_arg = arg};

    return fill(&f, NULL, &(struct table_chunk){0});
}

status table_backfill_index(struct sql_context *c, const struct table_desc *desc,
                            size_t index_position)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    const struct table_layout  *l;
    struct table_chunk          chunk = {0};
    struct table               *t;
    status                      st;

    TRY_RETURN(table_layout_new(c, a, desc, &l));
    TRY_RETURN(table_open(c, a, l, &t));
    TRY(st, table_catch_up(t), out);
    do {
        TRY(st, table_fill_index(t, index_position, table_chunk_size(c), &chunk), out);
        chunk.from = chunk.next;
    } while (chunk.from.size > 0);
    if (table_has_regions(l)) {
        txn_step_within_statement(c->txn);
        st = regions_verify_unique(t, index_position);
    }
out:
    table_close(t);
    return st;
}

/* ---- applying the change log to a copy ---- */

status table_replace_row(struct table *t, slice row_key, const struct table_row *row)
{
    struct large_plan large;
    slice             stored = SLICE_EMPTY;
    bool              found;

    buf_set(&t->key, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key, row_key);
    if (t->key.size > TXN_KEY_SIZE_MAX && row == NULL)
        return STATUS_OK;
    if (t->layout->large_column_count > 0)
        TRY_RETURN(txn_get(t->txn, buf_slice(&t->key), t->scratch, &stored, &found));
    else if (row != NULL && row->large != NULL) /* since SET STORAGE PLAIN */
        TRY_RETURN(large_remove(t, row->large, NULL));
    TRY_RETURN(
        large_remove(t, &(struct large_refs){row_key, .bytes = row_large_refs(stored)}, NULL));
    if (row == NULL)
        return txn_delete(t->txn, buf_slice(&t->key));
    TRY_RETURN(encode_copied_row(t, row, &large));
    TRY_RETURN(txn_put(t->txn, buf_slice(&t->key), buf_slice(&t->value)));
    return large_write(t, &large, row);
}

static status remove_from_copy(struct table *t, size_t index, const struct table_row *old)
{
    struct stored_entry e;
    slice               value, owner;
    bool                found;

    if (index == 0)
        return table_replace_row(t, old->key, NULL);
    if (index_is_inverted(t->layout->indexes[index].desc))
        return terms_change(t, index, old, NULL, true);
    TRY_RETURN(table_ignore_old_row_error(entry_of_row(t, index, old, &e)));
    if (e.key.size == 0 || e.key.size > TXN_KEY_SIZE_MAX)
        return STATUS_OK;
    if (e.is_unique) { /* another row may have taken the key since */
        TRY_RETURN(txn_get(t->txn, e.key, t->scratch, &value, &found));
        if (!found || !take_sized(&value, &owner) || !slice_eq(owner, old->key))
            return STATUS_OK;
    }
    return txn_delete(t->txn, e.key);
}

static status remove_old_row(const struct table_copy *copy, const struct table_row *old,
                             struct arena *a)
{
    struct table_row converted;
    status           st = convert(copy, old, a, &converted);

    if (!st_ok(st))
        return table_ignore_old_row_error(st);
    for (size_t i = 0; i < copy->to->layout->index_count; i++)
        TRY_RETURN(remove_from_copy(copy->to, i, &converted));
    return STATUS_OK;
}

status table_apply_to_copy(struct table *t, const struct table_copy *copy,
                           const struct table_change *change, struct arena *a)
{
    struct table_row    row, converted;
    struct stored_entry e;
    bool                found;

    txn_step_within_statement(t->txn); /* see what earlier records have written */
    arena_reset(copy->to->scratch);
    if (change->old != NULL)
        TRY_RETURN(remove_old_row(copy, change->old, a));
    table_row_init(t->layout, a, &row);
    TRY_RETURN(table_get(t, change->row_key, a, NULL, &row, &found));
    if (!found)
        return STATUS_OK;
    TRY_RETURN(convert(copy, &row, a, &converted));
    TRY_RETURN(table_replace_row(copy->to, converted.key, &converted));
    for (size_t i = 1; i < copy->to->layout->index_count; i++) {
        if (index_is_inverted(copy->to->layout->indexes[i].desc)) {
            TRY_RETURN(terms_change(copy->to, i, NULL, &converted, true));
            continue;
        }
        TRY_RETURN(entry_of_row(copy->to, i, &converted, &e));
        if (e.key.size > 0)
            TRY_RETURN(txn_put(t->txn, e.key, e.value));
    }
    return STATUS_OK;
}

/* ---- verification ---- */

struct counting {
    struct table *table;
    size_t        index;
    uint64_t      wanted;
};

static status count_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct counting *c = arg;
    struct entry     e;

    (void)a;
    arena_reset(c->table->scratch);
    TRY_RETURN(entry_compute(c->table, c->index, row, &e));
    c->wanted += e.exists;
    return STATUS_OK;
}

status table_counts_agree(struct table *t, size_t index, bool *out)
{
    struct counting    c = {.table = t, .index = index};
    struct txn_cursor *cursor;
    uint64_t           count = 0;
    slice              key, value;
    status             st;

    TRY_RETURN(table_read_chunk(t, &(struct table_chunk){0}, columns_of(t, index), count_row, &c));
    TRY_RETURN(
        table_scan_open(t, &(struct table_scan){.index = &t->layout->indexes[index]}, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value)))
        if (++count % ROWS_PER_TURN == 0)
            TRY(st, sql_maybe_yield(t->c), done);
done:
    txn_cursor_close(cursor);
    *out = count == c.wanted;
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status table_lacks_entry(struct table *t, size_t index, const struct table_row *row, bool *out)
{
    struct stored_entry e;
    slice               value = SLICE_EMPTY;
    bool                found;

    arena_reset(t->scratch);
    TRY_RETURN(entry_of_row(t, index, row, &e));
    if (e.key.size > 0)
        TRY_RETURN(txn_get(t->txn, e.key, t->scratch, &value, &found));
    *out = !slice_eq(value, e.value);
    return STATUS_OK;
}

/* ---- emptying ---- */

status table_wipe(struct sql_context *c, const struct table_desc *desc, size_t index_position)
{
    SCOPED(buf) struct buf start = {0}, end = {0};
    struct history_retired r = {.storage_id = desc->storage_id, .table_oid = desc->oid};

    if (index_position != SIZE_MAX)
        r.key_id = desc->indexes[index_position].key_id;
    if (window_of_table(desc) == HISTORY_CLUSTER_WINDOW)
        r.database_oid = desc->database_oid;
    if (!desc->is_temporary)
        return history_retire(c->txn, &r);
    TRY_RETURN(temp_mark_rows(c->txn, desc));
    if (r.key_id == 0)
        key_append_table(&start, r.storage_id);
    else
        key_append_index(&start, r.storage_id, r.key_id);
    key_append_prefix_end(&end, buf_slice(&start));
    return txn_delete_range(c->txn, buf_slice(&start), buf_slice(&end));
}
