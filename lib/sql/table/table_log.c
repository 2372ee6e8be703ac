/* The duties of writers while a table has a job: they maintain its change log, or an index that is
 * not complete yet. table_build.h has the rules. A unique index that `may_be_stale` is maintained
 * in the same way. */
#include "base/assert.h"
#include "env/env.h"
#include "range/keys.h"
#include "sql/table/table_build.h"
#include "sql/table/table_internal.h"

status entry_of_row(struct table *t, size_t index, const struct table_row *row,
                    struct stored_entry *out)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct entry               e;

    *out = (struct stored_entry){0};
    if (row == NULL)
        return STATUS_OK;
    buf_reset(&t->key);
    buf_reset(&t->value);
    ASSERT(index > 0);
    TRY_RETURN(entry_compute(t, index, row, &e));
    if (!e.exists)
        return STATUS_OK;
    entry_encode(t->layout, ix, &e, row, &t->key, &t->value);
    out->is_unique = entry_key_is_unique(ix, e.has_null);
    out->key = arena_copy(t->scratch, buf_slice(&t->key));
    out->value = arena_copy(t->scratch, buf_slice(&t->value));
    return STATUS_OK;
}

status table_row_has_entry(struct table *t, const struct index_layout *ix,
                           const struct table_row *row, slice key, bool *out)
{
    struct stored_entry e;

    arena_reset(t->scratch);
    TRY_RETURN(entry_of_row(t, (size_t)(ix - t->layout->indexes), row, &e));
    *out = slice_eq(e.key, key);
    return STATUS_OK;
}

static bool entries_equal(const struct stored_entry *x, const struct stored_entry *y)
{
    return slice_eq(x->key, y->key) && slice_eq(x->value, y->value);
}

static slice whole_key(const struct table_layout *l, struct arena *a, slice row_key)
{
    slice prefix = l->indexes[0].prefix;
    char *key = arena_alloc(a, prefix.size + row_key.size);

    memcpy(key, prefix.data, prefix.size);
    memcpy(key + prefix.size, row_key.data, row_key.size);
    return slice_make(key, prefix.size + row_key.size);
}

/* ---- the change log ---- */

static status log_row(struct table *t, slice row_key, const struct table_row *old)
{
    const struct table_desc *d = t->layout->desc;

    buf_reset(&t->key);
    key_append_index(&t->key, d->storage_id, d->log_key_id);
    buf_append_slice(&t->key, row_region_label(t->layout, row_key));
    buf_put_ordered_u64(&t->key, txn_id(t->txn));
    buf_put_ordered_u64(&t->key, env_rand64(t->c->env));
    buf_reset(&t->value);
    buf_put_sized(&t->value, row_key);
    if (old != NULL)
        TRY_RETURN(table_encode_whole(t, old, &t->value));
    return txn_put(t->txn, buf_slice(&t->key), buf_slice(&t->value));
}

static status keeps_terms(struct table *t, size_t index, const struct table_row *old,
                          const struct table_row *row, bool *out)
{
    struct entry before, after;

    TRY_RETURN(entry_compute(t, index, old, &before));
    TRY_RETURN(entry_compute(t, index, row, &after));
    *out = entries_are_same(&t->layout->indexes[index], &before, &after) &&
           (!after.exists || slice_eq(old->key, row->key));
    return STATUS_OK;
}

static status keeps_ordered(struct table *t, size_t index, const struct table_row *old,
                            const struct table_row *row, bool *out)
{
    struct stored_entry before, after;

    TRY_RETURN(entry_of_row(t, index, old, &before));
    TRY_RETURN(entry_of_row(t, index, row, &after));
    *out = entries_equal(&before, &after);
    return STATUS_OK;
}

/* An expression that fails for a row fails the job, not the writer. */
static bool keeps_entry(struct table *t, size_t index, const struct table_row *old,
                        const struct table_row *row)
{
    bool keeps = false;

    st_clear(index_is_inverted(t->layout->indexes[index].desc)
                 ? keeps_terms(t, index, old, row, &keeps)
                 : keeps_ordered(t, index, old, row, &keeps));
    return keeps;
}

status refuse_unchecked_entry(struct table *t, size_t index, const struct table_row *old,
                              const struct table_row *row)
{
    if (row == NULL || keeps_entry(t, index, old, row))
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "index \"%s\" is outdated, and cannot check rows for conflicts",
                                  t->layout->indexes[index].desc->name),
                       "Run REINDEX, which also reports duplicates. A job tries that once, when "
                       "all nodes have the same libraries.");
}

status log_change(struct table *t, const struct table_row *old, const struct table_row *row)
{
    const struct table_desc *d = t->layout->desc;
    bool                     matters = d->is_being_copied;

    for (size_t i = 1; !matters && i < d->index_count; i++)
        matters = d->indexes[i].state == INDEX_LOGGED && !index_is_untouched(t, i) &&
                  !keeps_entry(t, i, old, row);
    if (!matters)
        return STATUS_OK;
    if (old != NULL)
        TRY_RETURN(log_row(t, old->key, old));
    if (row != NULL && (old == NULL || !slice_eq(old->key, row->key)))
        TRY_RETURN(log_row(t, row->key, NULL));
    return STATUS_OK;
}

status table_decode_change(const struct table_layout *l, struct arena *a, slice value,
                           struct table_change *out)
{
    value = arena_copy(a, value);
    if (!take_sized(&value, &out->row_key))
        return status_new(ST_CORRUPT, "relation \"%s\" holds a damaged change log", l->desc->name);
    out->old = NULL;
    if (value.size == 0)
        return STATUS_OK;
    out->old = ARENA_NEW(a, struct table_row);
    table_row_init(l, a, out->old);
    return table_decode_entry(l, &l->indexes[0], a, whole_key(l, a, out->row_key), value, NULL,
                              out->old);
}

/* ---- indexes with stale or missing entries ---- */

/* Like table_get_for(), but the key of a deleted row stays locked, so that it cannot be
 * reinserted. */
static status lock_row(struct table *t, slice row_key, enum lock_strength strength,
                       enum lock_wait wait, struct table_row *row, struct txn_row *lock)
{
    slice key = whole_key(t->layout, t->scratch, row_key);

    TRY_RETURN(txn_get_for(t->txn, key, strength, wait, t->scratch, lock));
    if (!lock->found)
        return STATUS_OK;
    table_row_init(t->layout, t->scratch, row);
    TRY_RETURN(decode_locked(t, t->scratch, key, lock, row));
    return table_fetch(t, t->scratch, NULL, row);
}

status entry_is_live(struct table *t, size_t index, slice key, slice row_key, bool *out)
{
    struct stored_entry e;
    struct table_row    row;
    struct txn_row      lock;

    TRY_RETURN(lock_row(t, row_key, LOCK_KEY_SHARE, LOCK_WAIT, &row, &lock));
    TRY_RETURN(entry_of_row(t, index, lock.found ? &row : NULL, &e));
    *out = slice_eq(e.key, key);
    return STATUS_OK;
}

/* Lock a unique key. *owner is the row that its entry points to. A free key gets the entry `e`,
 * unless it belongs to another region partition. *is_newer: a writer created the entry after the
 * snapshot, so it is not stale. */
static status find_owner(struct table *t, size_t index, slice key, const struct stored_entry *e,
                         slice *owner, bool *is_newer)
{
    struct txn_existing existing;
    slice               value;

    TRY_RETURN(slice_eq(key, e->key) ? txn_insert(t->txn, key, e->value, t->scratch, &existing)
                                     : txn_keep_absent(t->txn, key, t->scratch, NULL, &existing));
    value = existing.exists ? existing.value : e->value;
    if (!take_sized(&value, owner))
        return status_new(ST_CORRUPT, "relation \"%s\" holds a damaged index entry",
                          t->layout->desc->name);
    *is_newer = existing.newer && !slice_eq(existing.value, e->value);
    /* A job writes stale entries too. The snapshot cannot tell whether an unseen row has the
     * key. */
    if (*is_newer && t->layout->indexes[index].desc->state != INDEX_PUBLIC)
        return txn_concurrent_update(false);
    return STATUS_OK;
}

/* The job may have written an entry after the writer's snapshot. That is no conflict: the lock on
 * the row protects its entries. */
static status remove_entry(struct table *t, size_t index, const struct stored_entry *e,
                           const struct table_row *row)
{
    slice owner = row->key;
    bool  is_newer;

    if (e->is_unique)
        TRY_RETURN(find_owner(t, index, e->key, e, &owner, &is_newer));
    return slice_eq(owner, row->key) ? txn_overwrite(t->txn, e->key, SLICE_EMPTY) : STATUS_OK;
}

/* Whether another row has the unique key, in any region partition. */
static status find_conflict(struct table *t, size_t index, const struct stored_entry *e,
                            const struct table_row *row, bool *is_taken)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    bool                       spans = index_spans_regions(t->layout, ix);
    SCOPED(buf) struct buf     other = {0};

    for (size_t i = 0; i < (spans ? t->layout->region_partitions.count : 1) && !*is_taken; i++) {
        slice key = spans
                        ? key_in_region(ix, e->key, t->layout->region_partitions.labels[i], &other)
                        : e->key;
        slice owner;

        TRY_RETURN(find_owner(t, index, key, e, &owner, is_taken));
        if (!*is_taken && !slice_eq(owner, row->key))
            TRY_RETURN(entry_is_live(t, index, key, owner, is_taken));
    }
    return STATUS_OK;
}

static status put_entry(struct table *t, size_t index, const struct stored_entry *e,
                        const struct table_row *row, bool by_job)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    bool                       is_taken = false;
    struct entry               parts;

    ASSERT(e->value.size > 0);
    if (e->is_unique)
        TRY_RETURN(find_conflict(t, index, e, row, &is_taken));
    if (!is_taken)
        return txn_overwrite(t->txn, e->key, e->value);
    TRY_RETURN(entry_compute(t, index, row, &parts));
    return by_job ? duplicate_in_build(t, ix, &parts) : unique_violation(t, ix, &parts);
}

static status change_entry(struct table *t, size_t index, const struct table_row *old,
                           const struct table_row *row, bool by_job)
{
    struct stored_entry before, after;

    if (index_is_inverted(t->layout->indexes[index].desc))
        return terms_change(t, index, old, row, by_job);
    TRY_RETURN(table_ignore_old_row_error(entry_of_row(t, index, old, &before)));
    TRY_RETURN(entry_of_row(t, index, row, &after));
    if (!by_job && entries_equal(&before, &after))
        return STATUS_OK;
    if (before.key.size > 0 && before.key.size <= TXN_KEY_SIZE_MAX &&
        !entries_equal(&before, &after))
        TRY_RETURN(remove_entry(t, index, &before, old));
    return after.key.size > 0 ? put_entry(t, index, &after, row, by_job) : STATUS_OK;
}

status change_unreliable_entry(struct table *t, size_t index, const struct table_row *old,
                               const struct table_row *row)
{
    return change_entry(t, index, old, row, false);
}

status table_ignore_old_row_error(status st)
{
    if (!st_ok(st) && strncmp(status_sqlstate(st), "22", 2) != 0 &&
        strncmp(status_sqlstate(st), "23", 2) != 0)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status table_apply_to_index(struct table *t, size_t index, const struct table_change *change,
                            enum lock_wait wait, bool *skipped)
{
    struct table_row row;
    struct txn_row   lock;

    arena_reset(t->scratch);
    TRY_RETURN(lock_row(t, change->row_key, LOCK_SHARE, wait, &row, &lock));
    *skipped = lock.skipped;
    if (lock.skipped)
        return STATUS_OK;
    return change_entry(t, index, change->old, lock.found ? &row : NULL, true);
}
