#include "sql/table/key_share.h"

#include "sql/table/table_internal.h"
#include "txn/authors.h"
#include "txn/row_move.h"

static bool has_same_keys(const struct table_layout *l, const struct table_row *x,
                          const struct table_row *y)
{
    for (size_t i = 0; i < l->column_count; i++) {
        if (!table_is_key_column(l, (int16_t)(i + 1)) || (x->nulls[i] && y->nulls[i]))
            continue;
        if (x->nulls[i] != y->nulls[i] ||
            !table_same_image(l->types[i], x->values[i], y->values[i]))
            return false;
    }
    return true;
}

/* Replace the newest version in `row` by the snapshot's, if both have the same keys. */
static status return_to_snapshot(struct table *t, slice seen_key, struct arena *a,
                                 struct table_row *row, struct txn_row *lock)
{
    const struct table_layout *l = t->layout;
    struct table_row           seen;
    bool                       found;

    table_row_init(l, a, &seen);
    TRY_RETURN(table_get(t, seen_key, a, NULL, &seen, &found));
    TRY_RETURN(table_fetch(t, a, NULL, row));
    if (!found || !has_same_keys(l, &seen, row))
        return STATUS_OK;
    memcpy(row->values, seen.values, l->column_count * sizeof *row->values);
    memcpy(row->nulls, seen.nulls, l->column_count * sizeof *row->nulls);
    row->writer = seen.writer;
    row->large = seen.large;
    lock->changed = false;
    return STATUS_OK;
}

status table_share_row_key(struct table *t, slice *row_key, enum lock_wait wait, struct arena *a,
                           struct table_row *row, struct txn_row *lock)
{
    const struct index_layout *primary = &t->layout->indexes[0];
    slice                      seen_key = *row_key, key;

    buf_set(&t->key, primary->prefix);
    buf_append_slice(&t->key, seen_key);
    key = arena_copy(a, buf_slice(&t->key));
    TRY_RETURN(txn_lock_row_key(t->txn, &key, wait, a, lock));
    if (lock->found && lock->changed)
        lock->found = !row_is_successor(lock->value); /* version 2 leaves no move marker */
    if (lock->found) {
        *row_key = slice_from(key, primary->prefix.size);
        TRY_RETURN(decode_locked(t, a, key, lock, row));
    }
    if (lock->found && lock->changed && slice_eq(*row_key, seen_key))
        TRY_RETURN(return_to_snapshot(t, seen_key, a, row, lock));
    if (lock->changed && txn_isolation(t->txn) != TXN_READ_COMMITTED)
        return txn_locked_row_conflict(t->txn, !lock->found);
    return STATUS_OK;
}
