#include "sql/write/row_log.h"

#include "env/env.h"
#include "range/keys.h"
#include "range/pb.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/table/table_build.h"
#include "sql/table/table_regions.h"
#include "txn/written.h"

/* An entry of the primary index. */
struct row_entry {
    struct buf key, value;
    bool       is_own;
};

static struct row_entry row_entry_make(struct sql_context *c)
{
    return (struct row_entry){.key.heap = env_heap(c->env), .value.heap = env_heap(c->env)};
}

static void row_entry_scoped_end(struct row_entry *e)
{
    buf_deinit(&e->key);
    buf_deinit(&e->value);
}

static void set_key(const struct table_layout *l, const struct table_row *row, struct row_entry *e)
{
    buf_set(&e->key, l->indexes[0].prefix);
    buf_append_slice(&e->key, row->key);
}

/* Read the value of a row that the statement has locked without reading it. */
static status read_locked(struct sql_context *c, struct arena *a, struct row_entry *e)
{
    slice              key = buf_slice(&e->key), value;
    struct txn_scan    scan = {.start = key, .end = key_next(a, key), .is_current = true};
    struct txn_cursor *cursor;
    status             st;

    TRY_RETURN(txn_scan_open(c->txn, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    if (st_ok(st))
        buf_set(&e->value, value);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? txn_concurrent_update(true) : st;
}

/* The transaction's own version of the row is about to be overwritten. It may precede the log, so
 * the decoder needs its exact bytes. */
static status encode_old(struct sql_context *c, struct table *t, const struct table_row *old,
                         bool has_columns, struct row_entry *e)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    const struct table_layout  *l = table_layout_of(t);
    slice                       own;

    set_key(l, old, e);
    TRY_RETURN(txn_get_written_value(c->txn, buf_slice(&e->key), a, &own));
    e->is_own = own.size > 0;
    if (e->is_own)
        buf_set(&e->value, own);
    else if (has_columns)
        row_encode_value(l, old, &e->value);
    else /* a function of the running statement has made the first schema change */
        return read_locked(c, a, e);
    return STATUS_OK;
}

/* `old` or `row` may be NULL. */
static status add(struct sql_context *c, const struct table_layout *l, const struct row_entry *old,
                  const struct table_row *row)
{
    SCOPED(row_entry) struct row_entry next = row_entry_make(c);
    statement_log_row                  record = LINERA__STATEMENTS__ROW__INIT;
    slice                              key = buf_slice(old != NULL ? &old->key : &next.key);

    if (old != NULL) {
        record.old_key = pb_bytes(key);
        record.old_value = pb_bytes(buf_slice(&old->value));
        record.is_old_own = old->is_own;
    }
    if (row != NULL) {
        set_key(l, row, &next);
        row_encode_value(l, row, &next.value);
        key = buf_slice(&next.key);
        record.new_key = pb_bytes(key);
        record.new_value = pb_bytes(buf_slice(&next.value));
    }
    return statement_log_add_row(c->catalog, l->desc,
                                 row_region_label(l, slice_from(key, l->indexes[0].prefix.size)),
                                 &record);
}

status row_log_insert(struct sql_context *c, struct table *t, const struct table_row *row)
{
    const struct table_layout *l = table_layout_of(t);

    return statement_log_wants_rows(c->catalog, l->desc) ? add(c, l, NULL, row) : STATUS_OK;
}

status row_log_update(struct sql_context *c, struct table *t, const struct table_row *old,
                      struct table_row *row)
{
    SCOPED(row_entry) struct row_entry before = row_entry_make(c);
    const struct table_layout         *l = table_layout_of(t);

    TRY_RETURN(encode_old(c, t, old, true, &before));
    TRY_RETURN(table_update(t, old, row));
    if (slice_eq(row_region_label(l, old->key), row_region_label(l, row->key)))
        return add(c, l, &before, row);
    TRY_RETURN(add(c, l, &before, NULL)); /* each version stays in its own region */
    return add(c, l, NULL, row);
}

status row_log_delete(struct sql_context *c, struct table *t, const struct table_row *old,
                      bool has_columns)
{
    SCOPED(row_entry) struct row_entry before = row_entry_make(c);

    TRY_RETURN(encode_old(c, t, old, has_columns, &before));
    TRY_RETURN(table_delete(t, old));
    return add(c, table_layout_of(t), &before, NULL);
}
