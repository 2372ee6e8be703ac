#include "sql/write/row_log.h"

#include "env/env.h"
#include "range/keys.h"
#include "range/pb.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/table/large_values.h"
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

/* ---- when the log begins ---- */

const bool *row_log_key_columns(struct sql_context *c, struct arena *a,
                                const struct table_layout *l)
{
    bool *marks;

    if (!inline_log_applies(c->catalog, l->desc))
        return NULL;
    marks = ARENA_ARRAY(a, bool, l->column_count + 1);
    for (const struct index_layout *x = l->indexes; x < l->indexes + l->index_count; x++) {
        if (x != l->indexes && !x->desc->unique && x->desc->enforces == 0)
            continue;
        index_mark_inputs(l, x, marks);
    }
    return marks;
}

static bool changes_key(const struct table_layout *l, const bool *key_columns,
                        const struct table_row *old, const struct table_row *row)
{
    for (size_t i = 0; i < l->column_count; i++)
        if (key_columns[i] &&
            (old->nulls[i] != row->nulls[i] ||
             (!old->nulls[i] && !table_same_image(l->types[i], old->values[i], row->values[i]))))
            return true;
    return false;
}

status row_log_is_needed(struct sql_context *c, struct table *t, const bool *key_columns,
                         const struct table_row *old, const struct table_row *row, bool *out)
{
    const struct table_layout *l = table_layout_of(t);
    struct unlogged_change     change = {l->desc, UNLOGGED_INSERT,
                                         .key = (old != NULL ? old : row)->key};

    *out = false;
    if (old != NULL) {
        change.kind = row != NULL ? UNLOGGED_UPDATE : UNLOGGED_DELETE;
        *out = row != NULL && changes_key(l, key_columns, old, row);
        if (!*out && txn_has_writes(c->txn))
            TRY_RETURN(table_has_written(t, old->key, out));
    }
    change.label = row_region_label(l, change.key);
    return *out ? STATUS_OK : inline_log_list(c->catalog, &change, out);
}

/* ---- records ---- */

/* Read the value of a row that the statement has locked without reading it. */
static status read_locked(struct sql_context *c, struct table *t, struct arena *a, slice row_key,
                          struct row_entry *e)
{
    slice              key = buf_slice(&e->key), value;
    struct txn_scan    scan = {.start = key, .end = key_next(a, key), .is_current = true};
    struct txn_cursor *cursor;
    status             st;

    TRY_RETURN(txn_scan_open(c->txn, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    if (st_ok(st))
        st = table_copy_whole(t, row_key, value, txn_cursor_version(cursor), &e->value);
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
        return table_copy_whole(t, old->key, own, VERSION_OWN, &e->value);
    if (has_columns)
        return table_encode_whole(t, old, &e->value);
    /* A function of the running statement has made the first schema change. */
    return read_locked(c, t, a, old->key, e);
}

/* `old` or `row` may be NULL. */
static status add(struct sql_context *c, struct table *t, const struct row_entry *old,
                  const struct table_row *row)
{
    const struct table_layout         *l = table_layout_of(t);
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
        TRY_RETURN(table_encode_whole(t, row, &next.value));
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
    return add(c, t, NULL, row);
}

status row_log_update(struct sql_context *c, struct table *t, const struct table_row *old,
                      struct table_row *row)
{
    SCOPED(row_entry) struct row_entry before = row_entry_make(c);
    const struct table_layout         *l = table_layout_of(t);

    TRY_RETURN(encode_old(c, t, old, true, &before));
    TRY_RETURN(table_update(t, old, row));
    if (slice_eq(row_region_label(l, old->key), row_region_label(l, row->key)))
        return add(c, t, &before, row);
    TRY_RETURN(add(c, t, &before, NULL)); /* each version stays in its own region */
    return add(c, t, NULL, row);
}

status row_log_delete(struct sql_context *c, struct table *t, const struct table_row *old,
                      bool has_columns)
{
    SCOPED(row_entry) struct row_entry before = row_entry_make(c);

    TRY_RETURN(encode_old(c, t, old, has_columns, &before));
    TRY_RETURN(table_delete(t, old));
    return add(c, t, &before, NULL);
}
