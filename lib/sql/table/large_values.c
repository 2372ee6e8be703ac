/* Reads the values that are stored apart from their rows. large_writes.c writes them. */
#include "sql/table/large_values.h"

#include <xxhash.h>

#include "range/keys.h"
#include "sql/table/table_internal.h"
#include "txn/usage.h"

/* ---- keys ---- */

static size_t put_prefix(const struct table_layout *l, char *out)
{
    slice    rows = l->indexes[0].prefix;
    uint64_t storage_id = 0, key_id;
    size_t   size = 1;

    (void)key_take_index(&rows, &storage_id, &key_id);
    out[0] = KEY_SPACE_TABLE;
    size += key_put_ordered_u64(out + size, storage_id);
    return size + key_put_ordered_u64(out + size, KEY_ID_LARGE_VALUES);
}

enum { PREFIX_SIZE_MAX = 1 + 2 * KEY_ORDERED_U64_SIZE_MAX };

slice large_values_prefix(const struct table_layout *l, struct arena *a)
{
    char *prefix = arena_alloc(a, PREFIX_SIZE_MAX);

    return slice_make(prefix, put_prefix(l, prefix));
}

slice large_value_key(const struct table_layout *l, struct arena *a, slice row_key, size_t column)
{
    char  *key = arena_alloc(a, PREFIX_SIZE_MAX + row_key.size + sizeof(uint16_t));
    size_t size = put_prefix(l, key);

    memcpy(key + size, row_key.data, row_key.size);
    size += row_key.size;
    put_u16be(key + size, (uint16_t)(column + 1));
    return slice_make(key, size + sizeof(uint16_t));
}

size_t large_key_column(slice key)
{
    return key.size > sizeof(uint16_t)
               ? get_u16be(key.data + key.size - sizeof(uint16_t)) - (size_t)1
               : SIZE_MAX;
}

slice large_key_row(slice key)
{
    key = slice_from(key, key_group(key).size);
    return slice_make(key.data, key.size - MIN(key.size, sizeof(uint16_t)));
}

bool row_refers_to(slice stored, slice value_key)
{
    struct large_ref ref;

    for (slice rest = row_large_refs(stored); large_ref_take(&rest, &ref);)
        if (ref.column == large_key_column(value_key))
            return true;
    return false;
}

uint64_t large_value_hash(slice value)
{
    return XXH3_64bits(value.data, value.size);
}

bool may_be_unfetched(const struct table_layout *l, const bool *wanted)
{
    for (size_t i = 0; i < l->column_count; i++)
        if (wanted[i] && l->types[i] != NULL && l->types[i]->datum_kind == DATUM_SLICE)
            return true;
    return false;
}

/* ---- fetching ---- */

static status lost_value(const struct table_layout *l, size_t column)
{
    return status_hint(
        status_new(ST_CORRUPT,
                   "a large value in column %zu of relation \"%s\" is missing or damaged",
                   column + 1, l->desc->name),
        "\"linera-admin range check\" lists the rows. Setting the column to null works unless an "
        "index or a trigger needs its value.");
}

bool large_value_matches(struct large_ref ref, slice value)
{
    return value.size == ref.size && large_value_hash(value) == ref.hash;
}

status large_values_read(const struct table_layout *l, struct large_source *source,
                         struct large_read *reads, size_t count, struct arena *a)
{
    for (struct large_read *r = reads; r < reads + count; r++) {
        r->key = large_value_key(l, a, r->row->row_key, r->ref.column);
        r->value = SLICE_EMPTY;
    }
    TRY_RETURN(source->get(source, reads, count, a));
    for (struct large_read *r = reads; r < reads + count; r++) {
        datum value = {.s = r->value};

        if (!large_value_matches(r->ref, r->value) ||
            !type_value_is_sound(l->types[r->ref.column], value))
            return lost_value(l, r->ref.column);
        *r->place = value;
    }
    return STATUS_OK;
}

status large_values_fetch(const struct table_layout *l, struct large_source *source,
                          struct arena *a, const bool *wanted, const struct table_row *row)
{
    struct large_read *reads = NULL;
    size_t             count = 0, capacity = 0;
    struct large_ref   ref;

    if (LIKELY(row->large == NULL))
        return STATUS_OK;
    for (slice rest = row->large->bytes; large_ref_take(&rest, &ref);) {
        size_t at = ref.column;

        if (at >= l->column_count || (wanted != NULL && !wanted[at]) || row->nulls[at] ||
            !is_unfetched(row->values[at].s))
            continue;
        ARENA_GROW(a, reads, count, capacity);
        reads[count++] = (struct large_read){row->large, ref, .place = &row->values[at]};
    }
    return count > 0 ? large_values_read(l, source, reads, count, a) : STATUS_OK;
}

/* At READ COMMITTED, an own row that a scan sees may have kept a value that is newer than the
 * snapshot. */
static status get_one(struct txn *txn, struct large_read *r, struct arena *a)
{
    TRY_RETURN(txn_get_covered(txn, r->row->version, r->key, a, &r->value));
    return r->row->version == VERSION_SEEN && txn_isolation(txn) == TXN_READ_COMMITTED &&
                   txn_usage(txn).writes > 0 && !large_value_matches(r->ref, r->value)
               ? txn_get_covered(txn, VERSION_OWN, r->key, a, &r->value)
               : STATUS_OK;
}

static status get_from_txn(struct large_source *source, struct large_read *reads, size_t count,
                           struct arena *a)
{
    struct txn *txn = CONTAINER_OF(source, struct large_txn_source, source)->txn;

    if (count > 1 && txn_reads_remote_prefix(txn, key_group(reads[0].key))) {
        txn_expect_list(txn);
        for (size_t i = 0; i < count; i++)
            txn_expect_get(txn, reads[i].key);
    }
    for (struct large_read *r = reads; r < reads + count; r++)
        TRY_RETURN(get_one(txn, r, a));
    return arena_check(a);
}

struct large_txn_source large_source_of_txn(struct txn *txn)
{
    return (struct large_txn_source){{get_from_txn}, txn};
}

status large_values_fetch_as_of(const struct table_layout *l, struct txn_system *txns, hlc_ts ts,
                                struct arena *a, const bool *wanted, const struct table_row *row)
{
    struct large_txn_source past = large_source_of_txn(NULL);
    status                  st;

    if (row->large == NULL)
        return STATUS_OK;
    TRY_RETURN(txn_begin(txns, &(struct txn_options){.as_of = ts, .account = arena_account(a)},
                         &past.txn));
    st = large_values_fetch(l, &past.source, a, wanted, row);
    txn_free(past.txn);
    return st;
}

status table_fetch(struct table *t, struct arena *a, const bool *wanted,
                   const struct table_row *row)
{
    struct large_txn_source from = large_source_of_txn(t->txn);

    return large_values_fetch(t->layout, &from.source, a, wanted, row);
}

status table_decode_at(struct table *t, const struct txn_cursor *cursor,
                       const struct index_layout *ix, struct arena *a, slice key, slice value,
                       const bool *wanted, struct table_row *row)
{
    TRY_RETURN(table_decode_entry(t->layout, ix, a, key, value, wanted, row));
    if (LIKELY(row->large == NULL))
        return STATUS_OK;
    row->large->version = txn_cursor_version(cursor);
    return table_fetch(t, a, wanted, row);
}

/* ---- rows for logs ---- */

status table_encode_whole(struct table *t, const struct table_row *row, struct buf *out)
{
    SCOPED(arena) struct arena *a = NULL;
    struct table_row            whole = *row;
    size_t                      size = t->layout->column_count * sizeof *row->values;

    if (row->large != NULL) {
        a = arena_new(arena_heap(t->arena), t->c->account);
        whole.values = memcpy(arena_alloc(a, size), row->values, size);
        TRY_RETURN(table_fetch(t, a, NULL, &whole));
    }
    row_encode_value(t->layout, &whole, out);
    return STATUS_OK;
}

status table_copy_whole(struct table *t, slice row_key, slice stored, hlc_ts version,
                        struct buf *out)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), t->c->account);
    struct large_txn_source     from = large_source_of_txn(t->txn);
    struct large_refs           refs = {row_key, row_large_refs(stored), version};
    datum                      *values = ARENA_ARRAY(a, datum, t->layout->column_count + 1);
    struct large_read           read = {.row = &refs};

    for (slice rest = refs.bytes;
         large_ref_take(&rest, &read.ref) && read.ref.column < t->layout->column_count;) {
        read.place = &values[read.ref.column];
        TRY_RETURN(large_values_read(t->layout, &from.source, &read, 1, a));
    }
    return row_merge_large(t->layout, stored, values, out);
}
