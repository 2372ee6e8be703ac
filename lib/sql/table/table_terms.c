/* Computes and maintains the entries of inverted indexes. table.h describes the format. */
#include "base/sort.h"
#include "env/env.h"
#include "sql/table/table_build.h"
#include "sql/table/table_internal.h"
#include "sql/table/vector/entries.h"

enum { OFFLOAD_FROM = 16384 }; /* terms of one row */

bool part_is_grouping(const struct index_layout *ix, size_t part)
{
    uint32_t oid = ix->desc->parts[part].exclusion_operator;

    return ix->parts[part].terms == TERMS_SCALAR && (oid == 0 || operator_is_equality(oid));
}

size_t grouped_part(const struct index_layout *ix)
{
    size_t found = SIZE_MAX;
    bool   has_group = false;

    for (size_t i = 0; ix->desc->method == METHOD_GIST && i < ix->part_count; i++) {
        has_group |= part_is_grouping(ix, i);
        if (found == SIZE_MAX && terms_are_intervals(ix->parts[i].terms))
            found = i;
    }
    return has_group ? found : SIZE_MAX;
}

slice group_head(const struct index_layout *ix, const datum *values, struct buf *text,
                 struct arena *a)
{
    buf_reset(text);
    buf_put_u8(text, GROUPED_PART);
    for (size_t i = 0; i < ix->part_count; i++)
        if (part_is_grouping(ix, i))
            terms_append_scalar(&ix->parts[i], values[i], text);
    return arena_copy(a, buf_slice(text));
}

static status add_grouped_terms(struct term_maker *m, const struct index_layout *ix,
                                const struct entry *e)
{
    size_t part = grouped_part(ix);

    if (part == SIZE_MAX || e->nulls[part])
        return STATUS_OK;
    for (size_t i = 0; i < ix->part_count; i++)
        if (e->nulls[i] && part_is_grouping(ix, i))
            return STATUS_OK;
    m->part = &ix->parts[part];
    m->head = group_head(ix, e->values, m->text, m->arena);
    return terms_of_value(m, e->values[part]);
}

static void sort_terms(void *list)
{
    struct term_list *l = list;

    sort_stable(NULL, l->items, l->count, sizeof *l->items, sort_compare_slice, NULL);
}

/* Sorted and distinct. */
static status terms_of_entry(struct table *t, size_t index, const struct entry *e,
                             struct term_list *out)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct term_maker m = {.c = t->c, .arena = t->scratch, .list = out, .text = &t->value_old};
    size_t            kept = 0;

    *out = (struct term_list){0};
    if (!e->exists)
        return STATUS_OK;
    for (size_t i = 0; i < ix->part_count; i++) {
        char number = (char)i;

        m.part = &ix->parts[i];
        m.head = slice_make(&number, 1);
        if (!e->nulls[i])
            TRY_RETURN(terms_of_value(&m, e->values[i]));
    }
    TRY_RETURN(add_grouped_terms(&m, ix, e));
    TRY_RETURN(arena_check(t->scratch));
    if (out->count < OFFLOAD_FROM)
        sort_terms(out);
    else
        env_offload(t->c->env, ENV_POOL_CPU, sort_terms, out);
    for (size_t i = 0; i < out->count; i++)
        if (kept == 0 || !slice_eq(out->items[kept - 1], out->items[i]))
            out->items[kept++] = out->items[i];
    out->count = kept;
    return STATUS_OK;
}

status terms_of_row(struct table *t, size_t index, const struct table_row *row,
                    struct term_list *out)
{
    struct entry e;

    TRY_RETURN(entry_compute(t, index, row, &e));
    return terms_of_entry(t, index, &e, out);
}

void term_entry_encode(struct table *t, size_t index, slice term, slice row_key)
{
    buf_reset(&t->key);
    buf_append_slice(&t->key, t->layout->indexes[index].prefix);
    buf_append_slice(&t->key, row_region_label(t->layout, row_key));
    buf_append_slice(&t->key, term);
    buf_append_slice(&t->key, row_key);
    buf_reset(&t->value);
    buf_put_varint(&t->value, row_key.size);
}

status term_entry_row_key(const struct index_layout *ix, slice key, slice value, slice *out)
{
    uint64_t size;

    if (!take_varint(&value, &size) || size == 0 || key.size < ix->prefix.size ||
        size >= key.size - ix->prefix.size)
        return status_new(ST_CORRUPT, "index \"%s\" holds a damaged entry", ix->desc->name);
    *out = slice_from(key, key.size - size);
    return STATUS_OK;
}

/* ---- changes ---- */

static status write_term(struct table *t, size_t index, slice term, slice row_key, bool adds)
{
    slice value;

    TRY_RETURN(sql_maybe_yield(t->c));
    term_entry_encode(t, index, term, row_key);
    if (!adds && t->key.size > TXN_KEY_SIZE_MAX)
        return STATUS_OK; /* a row from before the index: the entry cannot exist */
    value = adds ? buf_slice(&t->value) : SLICE_EMPTY;
    /* A job writes entries without writing their row, so their own locks must order the writes. */
    if (t->layout->indexes[index].desc->state != INDEX_PUBLIC)
        return txn_overwrite(t->txn, buf_slice(&t->key), value);
    return adds ? txn_write_covered(t->txn, buf_slice(&t->key), value)
                : remove_covered(t, buf_slice(&t->key));
}

status terms_change(struct table *t, size_t index, const struct table_row *old,
                    const struct table_row *row, bool by_job)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    bool             same_row = old != NULL && row != NULL && slice_eq(old->key, row->key);
    bool             is_building = by_job || ix->desc->state != INDEX_PUBLIC;
    struct entry     before, after;
    struct term_list gone, kept;
    status           st = entry_compute(t, index, old, &before);

    before.exists &= st_ok(st);
    TRY_RETURN(is_building ? table_ignore_old_row_error(st) : st);
    TRY_RETURN(entry_compute(t, index, row, &after));
    if (same_row && !by_job && entries_are_same(ix, &before, &after))
        return STATUS_OK;
    if (ix->space != NULL)
        return vector_change(t, index, old, &before, row, &after, is_building);
    TRY_RETURN(terms_of_entry(t, index, &before, &gone));
    TRY_RETURN(terms_of_entry(t, index, &after, &kept));
    for (size_t i = 0, k = 0; i < gone.count || k < kept.count;) {
        int order = i == gone.count   ? 1
                    : k == kept.count ? -1
                                      : slice_cmp(gone.items[i], kept.items[k]);

        if (order < 0 || (order == 0 && !same_row))
            TRY_RETURN(write_term(t, index, gone.items[i], old->key, false));
        if (order > 0 || (order == 0 && (!same_row || by_job)))
            TRY_RETURN(write_term(t, index, kept.items[k], row->key, true));
        i += order <= 0;
        k += order >= 0;
    }
    return STATUS_OK;
}
