/* Decides which values of a new row version are stored apart (large_values.h), and writes those
 * that have changed. */
#include "cluster/version.h"
#include "range/keys.h"
#include "sql/extension/vector/vector.h"
#include "sql/knobs.h"
#include "sql/table/table_internal.h"
#include "sql/types/tid.h"
#include "txn/historical.h"

/* ---- the columns ---- */

/* A search for the nearest vectors reads all of them, which is faster within their rows. */
static bool prefers_apart(const struct column_desc *c, const struct type *t)
{
    uint32_t base = type_base(t)->oid;
    char     storage = c->storage != 0 ? c->storage : t->storage;

    if (c->storage == 0 && (base == OID_VECTOR || base == OID_HALFVEC || base == OID_SPARSEVEC))
        return false;
    return storage == STORAGE_EXTENDED || storage == STORAGE_EXTERNAL;
}

static bool is_in_primary_key(const struct table_desc *t, int16_t number)
{
    for (size_t i = 0; i < t->indexes[0].part_count; i++)
        if (t->indexes[0].parts[i].column == number)
            return true;
    return false;
}

/* The keys of large values have their table's zone rule, so rows with another keep their values. */
void layout_large_columns(struct arena *a, struct table_layout *l)
{
    const struct table_desc *t = l->desc;
    size_t                   capacity = 0;

    if (t->index_count == 0 || t->is_internal || table_has_regions(l) || t->indexes[0].zone != NULL)
        return;
    for (size_t i = 0; i < l->column_count; i++) {
        const struct column_desc *c = &t->columns[i];

        if (c->dropped || l->types[i]->datum_kind != DATUM_SLICE || type_is_tid(l->types[i]) ||
            !prefers_apart(c, l->types[i]) || is_in_primary_key(t, c->number))
            continue;
        ARENA_GROW(a, l->large_columns, l->large_column_count, capacity);
        l->large_columns[l->large_column_count++] = (uint16_t)i;
    }
}

/* ---- planning a write ---- */

static bool is_large(const struct table_row *row, size_t column)
{
    return !row->nulls[column] && KNOB_REACHED(row->values[column].s.size, LARGE_VALUE_SIZE_MIN);
}

/* The key of a value is longer than that of its row, and must not exceed the limit either. */
static bool has_new_large(const struct table *t, const struct table_row *row)
{
    enum { KEY_GROWTH_MAX = 2 + 2 * KEY_ORDERED_U64_SIZE_MAX };
    const struct table_layout *l = t->layout;

    for (size_t i = 0; i < l->large_column_count; i++)
        if (UNLIKELY(is_large(row, l->large_columns[i])))
            return row->key.size + KEY_GROWTH_MAX <= TXN_KEY_SIZE_MAX &&
                   gate_is_open(txn_system_of(t->txn), GATE_LARGE_VALUES);
    return false;
}

/* Clients often assign all columns, whether they have changed or not. A hash can only show that
 * a value has changed, so otherwise the old one is fetched. */
static status keeps_value(struct table *t, const struct table_row *old, const struct table_row *row,
                          struct large_ref ref, bool *out)
{
    struct large_txn_source from = large_source_of_txn(t->txn);
    slice                   value = row->values[ref.column].s;
    datum                   stored = old->values[ref.column];

    *out = !row->nulls[ref.column] && value.size == ref.size;
    if (!*out || value.data == stored.s.data || is_unfetched(value))
        return STATUS_OK;
    if (is_unfetched(stored.s) && large_value_hash(value) == ref.hash) {
        status st = large_values_read(t->layout, &from.source,
                                      &(struct large_read){old->large, ref, .place = &stored}, 1,
                                      t->scratch);

        if (status_code(st) != ST_CORRUPT)
            TRY_RETURN(st);
        st_clear(st); /* this write replaces the value */
    }
    *out = !is_unfetched(stored.s) && slice_eq(value, stored.s);
    return STATUS_OK;
}

static status keep_unchanged(struct table *t, const struct table_row *old,
                             const struct table_row *row, struct large_plan *p)
{
    const struct table_layout *l = t->layout;
    struct large_ref           ref;

    for (slice rest = old->large->bytes; large_ref_take(&rest, &ref);) {
        bool keeps = false;

        if (ref.column < l->column_count && !l->desc->columns[ref.column].dropped)
            TRY_RETURN(keeps_value(t, old, row, ref, &keeps));
        if (keeps)
            p->columns[ref.column] = (struct large_column){LARGE_KEPT, ref};
    }
    return STATUS_OK;
}

/* A row has the same limit wherever its values are, so that it fits into the record of a log. */
static status encode_planned(struct table *t, const struct table_row *row,
                             const struct large_plan *p)
{
    size_t size = 0;

    for (size_t i = 0; i < t->layout->column_count; i++)
        size += p->columns[i].ref.size;
    if (size == 0)
        row_encode_value(t->layout, row, &t->value);
    else
        row_encode_with_refs(t->layout, row, p->columns, &t->value);
    size += t->value.size;
    return size > TXN_VALUE_SIZE_MAX ? status_too_large("row", size, TXN_VALUE_SIZE_MAX)
                                     : STATUS_OK;
}

status large_plan_row(struct table *t, const struct table_row *old, const struct table_row *row,
                      struct large_plan *p)
{
    const struct table_layout *l = t->layout;
    bool                       has_old = old != NULL && old->large != NULL, has_new;

    *p = (struct large_plan){.old = has_old ? old->large : NULL};
    if (UNLIKELY(has_old) && !slice_eq(old->key, row->key))
        TRY_RETURN(table_fetch(t, t->scratch, NULL, row));
    has_new = has_new_large(t, row);
    buf_reset(&t->value);
    if (LIKELY(!has_old && !has_new)) {
        row_encode_value(l, row, &t->value);
        return STATUS_OK;
    }
    p->columns = ARENA_ARRAY(t->scratch, struct large_column, l->column_count);
    if (has_old && slice_eq(old->key, row->key))
        TRY_RETURN(keep_unchanged(t, old, row, p));
    for (size_t i = 0; has_new && i < l->large_column_count; i++) {
        size_t at = l->large_columns[i];
        slice  value = row->values[at].s;

        if (p->columns[at].state == LARGE_NONE && is_large(row, at))
            p->columns[at] = (struct large_column){
                LARGE_WRITTEN, {at, (uint32_t)value.size, large_value_hash(value)}};
    }
    return encode_planned(t, row, p);
}

/* ---- writing ---- */

status large_remove(struct table *t, const struct large_refs *old, const struct large_column *stay)
{
    struct large_ref ref;

    for (slice rest = old->bytes; large_ref_take(&rest, &ref);)
        if (stay == NULL || ref.column >= t->layout->column_count ||
            stay[ref.column].state == LARGE_NONE)
            TRY_RETURN(txn_write_covered(
                t->txn, large_value_key(t->layout, t->scratch, old->row_key, ref.column),
                SLICE_EMPTY));
    return STATUS_OK;
}

bool large_next_written(struct table *t, const struct large_plan *p, const struct table_row *row,
                        size_t *column, slice *key, slice *value)
{
    for (; p->columns != NULL && *column < t->layout->column_count; ++*column) {
        if (p->columns[*column].state != LARGE_WRITTEN)
            continue;
        *key = large_value_key(t->layout, t->scratch, row->key, *column);
        *value = row->values[(*column)++].s;
        return true;
    }
    return false;
}

status large_write(struct table *t, const struct large_plan *p, const struct table_row *row)
{
    slice key, value;

    if (p->old != NULL)
        TRY_RETURN(
            large_remove(t, p->old, slice_eq(p->old->row_key, row->key) ? p->columns : NULL));
    for (size_t column = 0; large_next_written(t, p, row, &column, &key, &value);)
        TRY_RETURN(txn_write_covered(t->txn, key, value));
    return STATUS_OK;
}

/* ---- the indexes of a row with unfetched values ---- */

static const bool *inputs_of(struct table *t, size_t index)
{
    const struct table_layout *l = t->layout;

    if (t->index_inputs == NULL)
        t->index_inputs = ARENA_ARRAY(t->arena, bool *, l->index_count);
    if (t->index_inputs[index] == NULL) {
        t->index_inputs[index] = ARENA_ARRAY(t->arena, bool, l->column_count + 1);
        index_mark_inputs(l, l->indexes, t->index_inputs[index]);
        index_mark_inputs(l, &l->indexes[index], t->index_inputs[index]);
        for (size_t i = 0; i < l->indexes[index].desc->include_count; i++)
            t->index_inputs[index][l->indexes[index].desc->include[i] - 1] = true;
    }
    return t->index_inputs[index];
}

/* Whether the columns have not changed, and some are unfetched. */
static bool are_untouched(const struct table_layout *l, const bool *columns,
                          const struct table_row *old, const struct table_row *row,
                          const struct large_plan *p)
{
    bool has_unfetched = false;

    for (size_t i = 0; i < l->column_count; i++) {
        if (!columns[i] || (old->nulls[i] && row->nulls[i]))
            continue;
        if (p->columns[i].state == LARGE_KEPT)
            has_unfetched |= is_unfetched(old->values[i].s);
        else if (old->nulls[i] != row->nulls[i] ||
                 (l->types[i]->datum_kind == DATUM_SLICE && is_unfetched(old->values[i].s)) ||
                 !table_same_image(l->types[i], old->values[i], row->values[i]))
            return false;
    }
    return has_unfetched;
}

status large_prepare_indexes(struct table *t, const struct table_row *old,
                             const struct table_row *row, const struct large_plan *p)
{
    const struct table_layout *l = t->layout;
    bool                       may_skip = row != NULL && slice_eq(old->key, row->key);

    t->untouched = ARENA_ARRAY(t->scratch, bool, l->index_count);
    for (size_t i = 1; i < l->index_count; i++) {
        const bool *inputs = inputs_of(t, i);

        t->untouched[i] = may_skip && are_untouched(l, inputs, old, row, p);
        if (t->untouched[i])
            continue;
        TRY_RETURN(table_fetch(t, t->scratch, inputs, old));
        for (size_t k = 0; row != NULL && k < l->column_count; k++)
            if (inputs[k] && p->columns[k].state == LARGE_KEPT)
                row->values[k] = old->values[k];
    }
    return STATUS_OK;
}
