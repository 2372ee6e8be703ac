#include "sql/table/table_ahead.h"

#include "range/keys.h"
#include "sql/table/table_internal.h"
#include "sql/table/table_shards.h"

enum { LOOK_EVERY = 64, ROW_IDS_FIRST = 8, ROW_IDS_MAX = 4096 };

bool table_is_far(struct table *t)
{
    if (t->far_uses++ % LOOK_EVERY != 0)
        return t->is_far;
    t->is_far = false;
    for (size_t i = 0; i < t->layout->index_count && !t->is_far; i++)
        t->is_far = txn_is_far(t->txn, t->layout->indexes[i].prefix);
    return t->is_far;
}

/* ---- keys and spans ---- */

static slice whole_key(struct buf *out, const struct index_layout *ix, slice key)
{
    buf_set(out, ix->prefix);
    buf_append_slice(out, key);
    return buf_slice(out);
}

void table_expect_get(struct table *t, const struct index_layout *ix, slice key)
{
    txn_expect_get(t->txn, whole_key(&t->key_old, ix, key));
}

void table_expect_lock(struct table *t, const struct index_layout *ix, slice key,
                       const struct txn_expected_lock *how)
{
    txn_expect_lock(t->txn, whole_key(&t->key_old, ix, key), how);
}

void table_expect_scan(struct table *t, const struct table_scan *s)
{
    struct txn_scan scan = table_scan_bounds(t, s);

    if (s->reverse)
        return;
    if (s->is_current)
        txn_expect_current_scan(t->txn, scan.start, scan.end, s->moment);
    else
        txn_expect_scan(t->txn, scan.start, scan.end);
}

struct txn_expected_lock table_row_lock(const struct table *t, enum lock_strength strength)
{
    return (struct txn_expected_lock){.strength = strength, .keep = table_row_keep(t)};
}

/* ---- rows of entries ---- */

void table_expect_row_of(struct table *t, const struct index_layout *ix, slice key, slice value,
                         const struct txn_expected_lock *how)
{
    const struct table_layout *l = t->layout;
    struct table_row           row;
    status                     st;

    arena_reset(t->scratch);
    table_row_init(l, t->scratch, &row);
    st = table_decode_entry(l, ix, t->scratch, key, value, NULL, &row);
    if (st_ok(st) && how != NULL)
        table_expect_lock(t, &l->indexes[0], row.key, how);
    else if (st_ok(st))
        table_expect_get(t, &l->indexes[0], row.key);
    st_clear(st);
}

status table_expect_rows_at(struct table *t, const struct index_layout *ix, slice key,
                            const struct txn_expected_lock *how)
{
    struct txn_preview rows[TXN_PREVIEW_ROWS_MAX];
    size_t             count;

    TRY_RETURN(txn_preview(t->txn, whole_key(&t->key_old, ix, key), rows, &count));
    for (size_t i = 0; i < count; i++)
        table_expect_row_of(t, ix, rows[i].key, rows[i].value, how);
    return STATUS_OK;
}

/* ---- inserts ---- */

/* An expression that fails is left to the insert, which reports it in its turn. */
static bool probed_key(struct table *t, size_t index, const struct table_row *row, struct buf *out)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct entry               e;
    status                     st;

    arena_reset(t->scratch);
    st = entry_compute(t, index, row, &e);
    if (!st_ok(st) || !e.exists || !entry_key_is_unique(ix, e.has_null)) {
        st_clear(st);
        return false;
    }
    buf_reset(out);
    table_encode_parts(ix, e.values, e.nulls, ix->part_count, out, NULL);
    return true;
}

status table_expect_probes(struct table *t, const struct table_row *row,
                           const struct table_arbiters    *arbiters,
                           const struct txn_expected_lock *how)
{
    struct txn_expected_lock probe = {.strength = arbiters->strength, .keep = arbiters->keep};

    for (size_t i = how != NULL; i < t->layout->index_count; i++) {
        const struct index_layout *ix = &t->layout->indexes[i];
        const struct index_desc   *d = ix->desc;

        if (!d->unique || d->part_count == 0 || d->state != INDEX_PUBLIC || d->enforces != 0 ||
            !is_arbiter(d, arbiters) || !probed_key(t, i, row, &t->value_old))
            continue;
        if (how != NULL)
            TRY_RETURN(table_expect_rows_at(t, ix, buf_slice(&t->value_old), how));
        else
            table_expect_lock(t, ix, buf_slice(&t->value_old), &probe);
    }
    return STATUS_OK;
}

/* An insert must know at once whether its row id is taken, so it cannot defer the lock. Locks on ids
 * that stay unused hold up only a statement that has begun in the same microseconds. */
void expect_row_ids(struct table *t)
{
    struct txn_expected_lock how = {.strength = LOCK_UPDATE, .is_insert = true};

    t->row_ids_step = MIN(MAX(4 * t->row_ids_step, (size_t)ROW_IDS_FIRST), (size_t)ROW_IDS_MAX);
    t->row_ids_expected = t->row_id_next + (int64_t)t->row_ids_step;
    if (!table_is_far(t))
        return;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), NULL);

    txn_expect_list(t->txn);
    for (int64_t id = t->row_id_next; id < t->row_ids_expected; id++)
        table_expect_lock(t, &t->layout->indexes[0], row_id_key(t->layout, a, (uint64_t)id), &how);
}

/* The row of a deferred insert, from the entry that it has written. */
static status row_of_entry(struct table *t, const struct index_layout *ix, slice key, slice value,
                           struct table_row *row)
{
    const struct index_layout *primary = &t->layout->indexes[0];

    table_row_init(t->layout, t->scratch, row);
    TRY_RETURN(table_decode_entry(t->layout, ix, t->scratch, key, value, NULL, row));
    if (ix == primary)
        return STATUS_OK;
    key = arena_copy(t->scratch, whole_key(&t->value_old, primary, row->key));
    TRY_RETURN(txn_get_written(t->txn, key, t->scratch, &value));
    return table_decode_entry(t->layout, primary, t->scratch, key, value, NULL, row);
}

static status object(struct txn_objector *o, slice key, slice value, uint64_t tag)
{
    struct table    *t = CONTAINER_OF(o, struct table, objector);
    size_t           index = 0;
    struct table_row row;
    struct entry     e;
    status           st;

    while (!slice_starts_with(key, t->layout->indexes[index].prefix))
        index++;
    t->objected_tag = tag;
    st = row_of_entry(t, &t->layout->indexes[index], key, value, &row);
    if (st != STATUS_NO_DATA) /* else the row has gone since, and the entry must do */
        TRY_RETURN(st);
    TRY_RETURN(entry_compute(t, index, &row, &e));
    return unique_violation(t, &t->layout->indexes[index], &e);
}

status insert_unique(struct table *t, struct txn_existing *out)
{
    t->objector.object = object;
    return txn_insert_later(t->txn, buf_slice(&t->key), buf_slice(&t->value), &t->objector, out);
}

void table_set_tag(struct table *t, uint64_t tag)
{
    t->objector.tag = tag;
}

uint64_t table_objected_tag(const struct table *t)
{
    return t->objected_tag;
}

status list_has_ended(status st)
{
    if (st != STATUS_NO_DATA && !is_data_exception(st))
        return st;
    st_clear(st);
    return STATUS_OK;
}
