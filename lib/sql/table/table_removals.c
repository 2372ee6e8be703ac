/* Removes index entries. A large DELETE gathers their keys, and writes them in sorted order. */
#include "range/keys.h"
#include "sql/knobs.h"
#include "sql/table/table_build.h"
#include "sql/table/table_internal.h"

static struct entry_batch new_batch(struct table *t)
{
    return (struct entry_batch){.arena = arena_new(arena_heap(t->arena), t->c->account)};
}

void table_gather_removals(struct table *t)
{
    if (t->removals.arena != NULL)
        return;
    t->removals = new_batch(t);
    t->removals_budget = table_chunk_size(t->c) / 2;
}

static slice key_at(const struct entry_batch *b, size_t position)
{
    slice key, value;

    (void)entry_batch_get(b, position, &key, &value);
    return key;
}

/* A transaction's write buffer accepts keys several times faster in sorted order. */
static status write_removals(struct table *t)
{
    entry_batch_sort(&t->removals, t->c->env);
    for (size_t i = 0; i < t->removals.count; i++) {
        TRY_RETURN(txn_write_covered(t->txn, key_at(&t->removals, i), SLICE_EMPTY));
        TRY_RETURN(sql_maybe_yield(t->c));
    }
    arena_free(t->removals.arena);
    t->removals.arena = NULL;
    return STATUS_OK;
}

status remove_covered(struct table *t, slice key)
{
    size_t size;

    if (t->removals.arena == NULL)
        return txn_write_covered(t->txn, key, SLICE_EMPTY);
    size = entry_batch_add(&t->removals, key, SLICE_LIT(""), false);
    t->removals_budget -= MIN(size, t->removals_budget);
    if (t->removals_budget > 0)
        return STATUS_OK;
    TRY_RETURN(write_removals(t));
    table_gather_removals(t);
    return STATUS_OK;
}

/* The row's lock already keeps a unique entry from changing. The entry's own lock only makes an
 * insert of the same key wait. So it may be taken later, in key order, and one span lock can serve
 * many. That happens as late as memory allows: while the statement may still wait for a row, the
 * span would block that row's holder. */
static status remove_unique(struct table *t)
{
    struct entry_batch *b = &t->unique_removals;

    entry_batch_sort(b, t->c->env);
    for (size_t at = 0, end = 0; at < b->count;) {
        slice first = key_at(b, at);
        bool  is_locked = false;

        while (end < b->count && slice_eq(key_group(key_at(b, end)), key_group(first)))
            end++;
        if (txn_locks_spans(t->txn))
            TRY_RETURN(txn_try_lock_span(t->txn, first, key_at(b, end - 1), &is_locked));
        for (; at < end; at++)
            TRY_RETURN(is_locked ? remove_covered(t, key_at(b, at))
                                 : txn_delete(t->txn, key_at(b, at)));
    }
    arena_free(b->arena);
    *b = (struct entry_batch){0};
    return STATUS_OK;
}

/* Only a unique key can be written by transactions that do not write its row. */
status remove_old_entry(struct table *t, const struct index_layout *ix, const struct entry *e)
{
    slice key = buf_slice(&t->key_old);

    if (!entry_key_is_unique(ix, e->has_null))
        return remove_covered(t, key);
    if (t->removals.arena == NULL || table_has_regions(t->layout))
        return txn_delete(t->txn, key);
    if (t->unique_removals.arena == NULL) {
        t->unique_removals = new_batch(t);
        t->unique_size = 0;
    }
    t->unique_size += entry_batch_add(&t->unique_removals, key, SLICE_LIT(""), false);
    return KNOB_REACHED(t->unique_removals.count, UNIQUE_REMOVALS_MAX) ||
                   t->unique_size >= table_chunk_size(t->c) / 2
               ? remove_unique(t)
               : STATUS_OK;
}

status table_finish_removals(struct table *t)
{
    if (t->unique_removals.arena != NULL)
        TRY_RETURN(remove_unique(t));
    return t->removals.arena != NULL ? write_removals(t) : STATUS_OK;
}
