/* Fetching rows: by primary key, by unique key, by spans of an index. */
#include <string.h>

#include "base/assert.h"
#include "range/keys.h"
#include "sql/catalog/change.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/table_internal.h"
#include "txn/row_move.h"

static slice row_full_key(struct table *t, slice row_key)
{
    buf_reset(&t->key_old);
    buf_append_slice(&t->key_old, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key_old, row_key);
    return buf_slice(&t->key_old);
}

/* Decoded slices point into the key, so copy it to the row's arena. */
static status decode_row(struct table *t, struct arena *a, slice key, slice value,
                         const bool *wanted, struct table_row *row)
{
    return table_decode_entry(t->layout, &t->layout->indexes[0], a, arena_copy(a, key), value,
                              wanted, row);
}

status decode_locked(struct table *t, struct arena *a, slice key, const struct txn_row *lock,
                     struct table_row *row)
{
    TRY_RETURN(decode_row(t, a, key, lock->value, NULL, row));
    if (UNLIKELY(row->large != NULL))
        row->large->version = lock->version;
    return STATUS_OK;
}

status table_get(struct table *t, slice row_key, struct arena *a, const bool *wanted,
                 struct table_row *row, bool *found)
{
    TRY_RETURN(table_get_stored(t, row_key, a, wanted, row, found));
    return *found ? table_fetch(t, a, wanted, row) : STATUS_OK;
}

status table_get_stored(struct table *t, slice row_key, struct arena *a, const bool *wanted,
                        struct table_row *row, bool *found)
{
    slice key = row_full_key(t, row_key), value;

    TRY_RETURN(txn_get(t->txn, key, a, &value, found));
    return *found ? decode_row(t, a, key, value, wanted, row) : STATUS_OK;
}

/* 0: no mark. */
static uint32_t mark_locks(struct table *t)
{
    return table_row_keep(t) != LOCK_KEEP ? txn_lock_mark(t->txn) : 0;
}

status table_get_for(struct table *t, slice row_key, enum lock_strength strength,
                     enum lock_wait wait, struct arena *a, struct table_row *row,
                     struct txn_row *lock)
{
    slice    key = row_full_key(t, row_key);
    uint32_t mark = mark_locks(t);

    memset(lock, 0, sizeof *lock);
    TRY_RETURN(txn_get_for_if(t->txn, key, strength, wait, table_row_keep(t), a, lock));
    if (lock->found)
        return row != NULL ? decode_locked(t, a, key, lock, row) : STATUS_OK;
    if (!lock->skipped && mark != 0)
        txn_unlock_since(t->txn, mark);
    return STATUS_OK;
}

status table_get_row_for(struct table *t, slice *row_key, enum lock_strength strength,
                         enum lock_wait wait, bool was_seen, struct arena *a, struct table_row *row,
                         struct txn_row *lock)
{
    slice key = row_full_key(t, *row_key);

    TRY_RETURN(txn_get_row_for(t->txn, &key, strength, wait, was_seen, a, lock));
    if (lock->found && lock->changed)
        lock->found = !row_is_successor(lock->value); /* version 2 leaves no move marker */
    if (!lock->found)
        return STATUS_OK;
    if (key.data != t->key_old.data)
        *row_key = slice_from(key, t->layout->indexes[0].prefix.size);
    return row != NULL && (!was_seen || lock->changed) ? decode_locked(t, a, key, lock, row)
                                                       : STATUS_OK;
}

/* Search the region partitions for a unique key; t->key is then the key that was found. If `value`
 * is NULL, only an absent key counts as read. All region partitions after the first are queried
 * concurrently. */
static status find_key(struct table *t, const struct index_layout *ix, const datum *parts,
                       const bool *nulls, struct arena *a, slice *value, bool *found)
{
    struct region_partitions where = regions_to_search(t, ix, parts, nulls);

    *found = false;
    for (size_t i = 0; i < where.count && !*found; i++) {
        if (i == 1 && where.count > 2 && table_is_remote(t)) {
            txn_expect_list(t->txn);
            table_expect_unique(t, ix, parts, nulls,
                                (struct region_partitions){where.labels + 1, where.count - 1},
                                NULL);
        }
        buf_set(&t->key, ix->prefix);
        buf_append_slice(&t->key, where.labels[i]);
        table_encode_parts(ix, parts, nulls, ix->part_count, &t->key, NULL);
        TRY_RETURN(value != NULL ? txn_get(t->txn, buf_slice(&t->key), a, value, found)
                                 : txn_find_key(t->txn, buf_slice(&t->key), a, found));
    }
    return STATUS_OK;
}

status table_lock_key(struct table *t, const struct index_layout *ix, const datum *parts,
                      struct arena *a, struct table_row *row, struct txn_row *lock, bool *is_seen)
{
    bool  nulls[INDEX_KEY_PARTS_MAX] = {false};
    bool  reads_row = txn_isolation(t->txn) == TXN_READ_COMMITTED;
    slice key;

    if (ix->desc->primary && !reads_row) {
        TRY_RETURN(find_key(t, ix, parts, nulls, a, NULL, is_seen));
        key = *is_seen ? slice_from(buf_slice(&t->key), ix->prefix.size) : SLICE_EMPTY;
    } else {
        TRY_RETURN(table_find_unique(t, ix, parts, nulls, a, &key, is_seen));
    }
    if (!*is_seen)
        return STATUS_OK;
    if (reads_row)
        return table_get_for(t, key, LOCK_KEY_SHARE, LOCK_WAIT, a, row, lock);
    key = row_full_key(t, key);
    TRY_RETURN(txn_lock_key(t->txn, key, a, lock));
    return lock->found ? decode_locked(t, a, key, lock, row) : STATUS_OK;
}

status table_follow(struct txn *txn, const struct table_layout *l,
                    const struct txn_read_point *seen, bool is_locked, struct arena *a,
                    const datum **key)
{
    const struct index_layout *ix = &l->indexes[0];
    bool                       nulls[INDEX_KEY_PARTS_MAX] = {false};
    SCOPED(buf) struct buf     old = {0};
    struct table_row           row;
    datum                     *parts;
    slice                      now;

    buf_init(&old, arena_heap(a));
    buf_append_slice(&old, ix->prefix);
    if (l->desc->has_row_id) {
        buf_append_slice(&old, (*key)->s);
    } else {
        if (table_has_regions(l))
            region_label_append(&old, (*key)[ix->part_count].s);
        table_encode_parts(ix, *key, nulls, ix->part_count, &old, NULL);
    }
    now = buf_slice(&old);
    TRY_RETURN(txn_find_moved(txn, seen, is_locked, a, &now));
    if (now.size == 0)
        *key = NULL;
    if (now.size == 0 || now.data == old.data)
        return STATUS_OK;
    table_row_init(l, a, &row);
    buf_reset(&old);
    buf_put_varint(&old, l->column_count); /* a row that has nothing but its key */
    TRY_RETURN(table_decode_entry(l, ix, a, now, buf_slice(&old), NULL, &row));
    *key = parts = ARENA_ARRAY(a, datum, ix->part_count + 1);
    if (table_has_regions(l))
        parts[ix->part_count].s =
            l->desc->has_row_id ? row.key : region_label_name(region_label_of(row.key));
    for (size_t i = 0; i < ix->part_count; i++)
        parts[i] = row.values[ix->parts[i].column - 1];
    return STATUS_OK;
}

status table_get_written(struct table *t, slice row_key, struct arena *a, struct table_row *row,
                         bool *found)
{
    slice  key = row_full_key(t, row_key), value;
    status st = txn_get_written(t->txn, key, a, &value);

    *found = st_ok(st);
    if (!*found || row == NULL)
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    TRY_RETURN(
        decode_locked(t, a, key, &(struct txn_row){.value = value, .version = VERSION_OWN}, row));
    return table_fetch(t, a, NULL, row);
}

status table_lock_seen_batch(struct table *t, const struct batch *b, const struct column *keys)
{
    size_t count = batch_live_count(b);
    slice  first, last;

    if (count == 0 || !txn_locks_spans(t->txn))
        return STATUS_OK;
    first = keys->values[batch_live_row(b, 0)].s;
    last = keys->values[batch_live_row(b, count - 1)].s;
    if (slice_cmp(first, last) >= 0)
        return STATUS_OK;
    buf_set(&t->key, row_full_key(t, first));
    return txn_lock_seen_span(t->txn, buf_slice(&t->key), row_full_key(t, last));
}

status table_find_unique(struct table *t, const struct index_layout *ix, const datum *parts,
                         const bool *nulls, struct arena *a, slice *row_key, bool *found)
{
    bool  has_null = false;
    slice value;

    ASSERT(ix->desc->unique);
    *found = false;
    for (size_t i = 0; i < ix->part_count; i++)
        has_null |= nulls[i];
    if (has_null && (!ix->desc->nulls_not_distinct || ix->desc->primary))
        return STATUS_OK;
    TRY_RETURN(index_check_collator(ix));
    TRY_RETURN(find_key(t, ix, parts, nulls, a, &value, found));
    if (!*found)
        return STATUS_OK;
    if (ix->desc->primary) {
        *row_key = arena_copy(a, slice_from(buf_slice(&t->key), ix->prefix.size));
        return STATUS_OK;
    }
    if (!take_sized(&value, row_key))
        return status_new(ST_CORRUPT, "index \"%s\" holds a damaged entry", ix->desc->name);
    return STATUS_OK;
}

struct txn_scan table_scan_bounds(struct table *t, const struct table_scan *s)
{
    struct txn_scan scan = {.reverse = s->reverse,
                            .limit_hint = s->limit_hint,
                            .is_current = s->is_current,
                            .scan_time = s->scan_time};

    buf_reset(&t->key);
    buf_append_slice(&t->key, s->index->prefix);
    buf_append_slice(&t->key, s->start);
    buf_reset(&t->key_old);
    if (s->end.size > 0) {
        buf_append_slice(&t->key_old, s->index->prefix);
        buf_append_slice(&t->key_old, s->end);
    } else {
        key_append_prefix_end(&t->key_old, s->index->prefix);
    }
    scan.start = buf_slice(&t->key);
    scan.end = buf_slice(&t->key_old);
    return scan;
}

status table_scan_open(struct table *t, const struct table_scan *s, struct txn_cursor **out)
{
    struct txn_scan scan = table_scan_bounds(t, s);

    return txn_scan_open(t->txn, &scan, out);
}

status table_catch_up(struct table *t)
{
    slice prefix = t->layout->indexes[0].prefix;

    buf_reset(&t->key);
    key_append_prefix_end(&t->key, prefix);
    return txn_catch_up(t->txn, prefix, buf_slice(&t->key));
}
