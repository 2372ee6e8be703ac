#include "sql/table/table_prefetch.h"

#include "sql/table/table_internal.h"

enum { LOOK_EVERY = 64, ROW_IDS_FIRST = 8, ROW_IDS_MAX = 4096 };

bool table_is_remote(struct table *t)
{
    if (t->remote_uses++ % LOOK_EVERY != 0)
        return t->is_far;
    t->is_far = false;
    for (size_t i = 0; i < t->layout->index_count && !t->is_far; i++)
        t->is_far = txn_is_remote_prefix(t->txn, t->layout->indexes[i].prefix);
    return t->is_far;
}

bool table_reads_are_remote(struct table *t, const struct index_layout *ix)
{
    const struct index_layout *primary = t->layout->indexes;

    return table_is_remote(t) &&
           (txn_reads_remote_prefix(t->txn, ix->prefix) ||
            (ix != primary && txn_reads_remote_prefix(t->txn, primary->prefix)));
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
        txn_expect_current_scan(t->txn, scan.start, scan.end, s->scan_time);
    else
        txn_expect_scan(t->txn, scan.start, scan.end);
}

void table_expect_subspans(struct table *t, const struct table_scan *s, struct subspans l)
{
    for (size_t subspan = 0; subspan < subspan_count(l); subspan++) {
        SCOPED(buf) struct buf start = {0}, end = {0};
        struct table_scan      part = subspan_scan(s, l, subspan, &start, &end);

        table_expect_scan(t, &part);
    }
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

/* ---- unique keys ---- */

/* Without the index's prefix, in t->value_old. */
static slice unique_key(struct table *t, const struct index_layout *ix, slice label,
                        const datum *parts, const bool *nulls)
{
    static const bool no_nulls[INDEX_KEY_PARTS_MAX];

    buf_set(&t->value_old, label);
    table_encode_parts(ix, parts, nulls != NULL ? nulls : no_nulls, ix->part_count, &t->value_old,
                       NULL);
    return buf_slice(&t->value_old);
}

void table_expect_unique(struct table *t, const struct index_layout *ix, const datum *parts,
                         const bool *nulls, struct region_partitions where,
                         const struct txn_expected_lock *how)
{
    for (size_t i = 0; i < where.count; i++) {
        slice key = unique_key(t, ix, where.labels[i], parts, nulls);

        if (how != NULL)
            table_expect_lock(t, ix, key, how);
        else
            table_expect_get(t, ix, key);
    }
}

/* The first list queries the first region partition. The second queries the others for the keys
 * that were not found. */
status table_expect_lock_key(struct table *t, const struct index_layout *ix, const datum *parts,
                             bool is_second)
{
    struct txn_expected_lock how = table_row_lock(t, LOCK_KEY_SHARE);
    struct region_partitions where = regions_to_search(t, ix, parts, NULL);
    struct txn_preview       rows[TXN_PREVIEW_ROWS_MAX];
    size_t                   count;

    if (where.count == 0 || (is_second && where.count == 1 && ix->desc->primary))
        return STATUS_OK;
    if (is_second) {
        slice key = unique_key(t, ix, where.labels[0], parts, NULL);

        TRY_RETURN(txn_preview(t->txn, whole_key(&t->key_old, ix, key), rows, &count));
        if (count > 0 && !ix->desc->primary)
            table_expect_row_of(t, ix, rows[0].key, rows[0].value, &how);
        where = (struct region_partitions){where.labels + 1, count > 0 ? 0 : where.count - 1};
    } else {
        where.count = 1;
    }
    how.by_get = true;
    how.keep = LOCK_KEEP_IF_FOUND;
    table_expect_unique(t, ix, parts, NULL, where, ix->desc->primary ? &how : NULL);
    return STATUS_OK;
}

/* ---- inserts ---- */

/* A failing expression is left to the insert, which reports it in row order. */
static bool is_probed(struct table *t, size_t index, const struct table_row *row, struct entry *e)
{
    status st;
    bool   is_computed;

    arena_reset(t->scratch);
    st = entry_compute(t, index, row, e);
    is_computed = st_ok(st);
    st_clear(st);
    return is_computed && e->exists && entry_key_is_unique(&t->layout->indexes[index], e->has_null);
}

/* Expecting a row resets t->scratch, which may contain the values of `e`. So build the key only
 * once. */
static status expect_probed_rows(struct table *t, const struct index_layout *ix,
                                 const struct entry *e, struct region_partitions where,
                                 const struct txn_expected_lock *how)
{
    SCOPED(buf) struct buf parts = {0};

    table_encode_parts(ix, e->values, e->nulls, ix->part_count, &parts, NULL);
    for (size_t i = 0; i < where.count; i++) {
        buf_set(&t->value_old, where.labels[i]);
        buf_append_slice(&t->value_old, buf_slice(&parts));
        TRY_RETURN(table_expect_rows_at(t, ix, buf_slice(&t->value_old), how));
    }
    return STATUS_OK;
}

status table_expect_probes(struct table *t, const struct table_row *row,
                           const struct table_arbiters    *arbiters,
                           const struct txn_expected_lock *how)
{
    struct txn_expected_lock probe = {.strength = arbiters->strength, .keep = arbiters->keep};

    for (size_t i = how != NULL; i < t->layout->index_count; i++) {
        const struct index_layout *ix = &t->layout->indexes[i];
        const struct index_desc   *d = ix->desc;
        struct region_partitions   where;
        struct entry               e;

        if (!d->unique || d->part_count == 0 || d->state != INDEX_PUBLIC || d->enforces != 0 ||
            !is_arbiter(d, arbiters) || !is_probed(t, i, row, &e))
            continue;
        where = regions_of_parts(t->layout, ix, e.values, e.nulls, ix->part_count);
        if (how != NULL)
            TRY_RETURN(expect_probed_rows(t, ix, &e, where, how));
        else
            table_expect_unique(t, ix, e.values, e.nulls, where, &probe);
    }
    return STATUS_OK;
}

/* One of 64 bits. Region partitions that share a bit only lose some batching. */
static uint64_t region_bit(const struct table_layout *l, slice label)
{
    size_t at = 0;

    while (at < l->region_partitions.count && !slice_eq(l->region_partitions.labels[at], label))
        at++;
    return UINT64_C(1) << at % 64;
}

/* An insert must know immediately whether its row id is taken, so it cannot defer the lock. Locks
 * on unused ids delay only a statement that began within the same microseconds. */
void expect_row_ids(struct table *t, slice label)
{
    struct txn_expected_lock how = {.strength = LOCK_UPDATE, .is_insert = true};

    if (t->row_id_next >= t->row_ids_expected) {
        t->row_ids_step = MIN(MAX(4 * t->row_ids_step, (size_t)ROW_IDS_FIRST), (size_t)ROW_IDS_MAX);
        t->row_ids_expected = t->row_id_next + (int64_t)t->row_ids_step;
        t->row_id_regions = 0;
    }
    if ((t->row_id_regions & region_bit(t->layout, label)) != 0)
        return;
    t->row_id_regions |= region_bit(t->layout, label);
    if (!table_is_remote(t))
        return;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), NULL);

    txn_expect_list(t->txn);
    for (int64_t id = t->row_id_next; id < t->row_ids_expected; id++)
        table_expect_lock(t, &t->layout->indexes[0], row_id_key(t->layout, a, label, (uint64_t)id),
                          &how);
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

/* Replace a key of another region partition with the transaction's own entry for these parts.
 * NO_DATA: that entry is not written yet, or was deleted. */
static status find_written(struct table *t, const struct index_layout *ix, slice *key, slice *value)
{
    const struct region_partitions *all = &t->layout->region_partitions;
    status                          st = STATUS_NO_DATA;
    slice                           own = SLICE_EMPTY;

    for (size_t i = 0; i < all->count && st == STATUS_NO_DATA; i++) {
        own = key_in_region(ix, *key, all->labels[i], &t->value_old);
        st = txn_get_written(t->txn, own, t->scratch, value);
    }
    if (st_ok(st))
        *key = arena_copy(t->scratch, own);
    return st;
}

static status violation_of_key(struct table *t, const struct index_layout *ix, slice key)
{
    struct entry e;

    TRY_RETURN(entry_of_key(t->layout, ix, t->scratch, key, &e));
    return unique_violation(t, ix, &e);
}

static status object(struct txn_duplicate_handler *o, slice key, slice value, uint64_t tag)
{
    struct table              *t = CONTAINER_OF(o, struct table, objector);
    const struct index_layout *ix = t->layout->indexes;
    struct table_row           row;
    struct entry               e;
    status                     st = STATUS_OK;

    while (!slice_starts_with(key, ix->prefix))
        ix++;
    t->duplicate_tag = tag;
    if (value.size == 0)
        st = find_written(t, ix, &key, &value);
    if (st == STATUS_NO_DATA)
        return violation_of_key(t, ix, key);
    TRY_RETURN(st);
    st = row_of_entry(t, ix, key, value, &row);
    if (st != STATUS_NO_DATA) /* else the row was deleted since, so use the entry */
        TRY_RETURN(st);
    if (row.large != NULL && ix != t->layout->indexes) /* a handler cannot fetch them */
        return violation_of_key(t, ix, key);
    TRY_RETURN(entry_compute(t, (size_t)(ix - t->layout->indexes), &row, &e));
    return unique_violation(t, ix, &e);
}

status insert_unique(struct table *t, const struct index_layout *ix, struct txn_existing *out)
{
    const struct region_partitions *all = &t->layout->region_partitions;
    slice                           key = buf_slice(&t->key);

    t->objector.object = object;
    if (LIKELY(!index_spans_regions(t->layout, ix)))
        return txn_insert_deferred(t->txn, key, buf_slice(&t->value), &t->objector, out);
    SCOPED(buf) struct buf other = {0};

    *out = (struct txn_existing){0};
    for (size_t i = 0; i < all->count && !out->exists; i++) {
        struct txn_existing there;

        if (slice_eq(key_in_region(ix, key, all->labels[i], &other), key)) {
            TRY_RETURN(txn_insert_deferred(t->txn, key, buf_slice(&t->value), &t->objector, out));
            continue;
        }
        TRY_RETURN(txn_keep_absent(t->txn, buf_slice(&other), NULL, &t->objector, &there));
        out->exists = there.exists;
    }
    return STATUS_OK;
}

void table_set_tag(struct table *t, uint64_t tag)
{
    t->objector.tag = tag;
}

uint64_t table_duplicate_tag(const struct table *t)
{
    return t->duplicate_tag;
}

status list_has_ended(status st)
{
    if (st != STATUS_NO_DATA && !is_data_exception(st))
        return st;
    st_clear(st);
    return STATUS_OK;
}
