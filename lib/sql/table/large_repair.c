/* Makes rows and their large values agree again, after their ranges have lost different commits. */
#include "range/keys.h"
#include "sql/table/table_internal.h"

struct repair {
    struct table *table;
    struct arena *arena; /* of one key */
    uint64_t      rows;
};

/* *is_sound: the row has the values that it refers to. Else it gets those that are stored. */
static status take_stored_values(struct repair *r, struct table_row *row, bool *is_sound)
{
    const struct table_layout *l = r->table->layout;
    struct large_ref           ref;

    *is_sound = true;
    for (slice rest = row->large->bytes; large_ref_take(&rest, &ref);) {
        size_t at = ref.column;

        if (at >= l->column_count || row->nulls[at])
            continue;
        TRY_RETURN(txn_get_covered(r->table->txn, row->large->version,
                                   large_value_key(l, r->arena, row->key, at), r->arena,
                                   &row->values[at].s));
        *is_sound &= large_value_matches(ref, row->values[at].s);
        row->nulls[at] =
            row->values[at].s.size == 0 || !type_value_is_sound(l->types[at], row->values[at]);
    }
    return STATUS_OK;
}

static status repair_row(struct repair *r, slice key, slice value)
{
    struct table    *t = r->table;
    struct table_row row;
    struct txn_row   lock;
    bool             is_sound;

    if (row_large_refs(value).size == 0)
        return STATUS_OK;
    table_row_init(t->layout, r->arena, &row);
    TRY_RETURN(table_decode_entry(t->layout, t->layout->indexes, r->arena,
                                  arena_copy(r->arena, key), arena_copy(r->arena, value), NULL,
                                  &row));
    TRY_RETURN(take_stored_values(r, &row, &is_sound));
    if (is_sound)
        return STATUS_OK;
    TRY_RETURN(table_get_for(t, row.key, LOCK_UPDATE, LOCK_WAIT, r->arena, &row, &lock));
    if (!lock.found || row.large == NULL)
        return STATUS_OK;
    TRY_RETURN(take_stored_values(r, &row, &is_sound));
    r->rows += !is_sound;
    return is_sound ? STATUS_OK : table_replace_row(t, row.key, &row);
}

static status remove_if_orphaned(struct repair *r, slice key, UNUSED slice value)
{
    struct table  *t = r->table;
    slice          row_key = large_key_row(key = arena_copy(r->arena, key)), row = SLICE_EMPTY;
    struct txn_row lock;

    buf_set(&t->key_old, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key_old, row_key);
    TRY_RETURN(txn_get(t->txn, buf_slice(&t->key_old), r->arena, &row, &(bool){false}));
    if (row_refers_to(row, key))
        return STATUS_OK;
    TRY_RETURN(
        txn_get_for(t->txn, buf_slice(&t->key_old), LOCK_UPDATE, LOCK_WAIT, r->arena, &lock));
    return lock.found && row_refers_to(lock.value, key) ? STATUS_OK : txn_delete(t->txn, key);
}

static status for_each_key(struct repair *r, slice prefix,
                           status (*visit)(struct repair *r, slice key, slice value))
{
    struct txn_scan    scan = {.start = prefix, .end = key_prefix_end(r->table->arena, prefix)};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(r->table->txn, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value)) && st_ok(st = visit(r, key, value)) &&
           st_ok(st = sql_maybe_yield(r->table->c))) {
        arena_reset(r->arena);
        arena_reset(r->table->scratch);
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status table_repair_large_values(struct table *t, uint64_t *rows)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), t->c->account);
    struct repair               r = {t, a, 0};

    TRY_RETURN(for_each_key(&r, large_values_prefix(t->layout, t->arena), remove_if_orphaned));
    TRY_RETURN(for_each_key(&r, t->layout->indexes[0].prefix, repair_row));
    *rows = r.rows;
    return STATUS_OK;
}
