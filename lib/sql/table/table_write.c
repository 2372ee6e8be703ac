/* Writes rows together with their index entries, for indexes in any state. */
#include <string.h>

#include "env/env.h"
#include "sql/bind/bind.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/named/named.h"
#include "sql/func/text/collated.h"
#include "sql/table/disclose.h"
#include "sql/table/table_build.h"
#include "sql/table/table_exclusion.h"
#include "sql/table/table_internal.h"
#include "sql/table/table_load.h"
#include "sql/table/table_shards.h"
#include "txn/bulk/load.h"
#include "txn/row_move.h"
#include "txn/authors.h"
#include "txn/written.h"

/* ---- messages ---- */

void table_describe_value(struct sql_context *c, const struct type *type, datum v, bool null,
                          size_t size_max, struct buf *out)
{
    size_t from = out->size;

    if (null || type == NULL) {
        buf_append_cstr(out, "null");
        return;
    }
    st_clear(type->output(c, type, v, out)); /* omit a detail that cannot be printed */
    if (size_max > 0 && out->size - from > size_max) {
        size_t cut = from + size_max;

        while (cut > from && ((uint8_t)out->data[cut] & 0xc0) == 0x80)
            cut--; /* whole characters */
        out->size = cut;
        buf_append_cstr(out, "...");
    }
}

/* A row is shown without its sort keys. */
static void describe_part(struct sql_context *c, const struct layout_part *p, datum v, bool null,
                          struct buf *out)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const struct expr          *e = p->expression;
    const struct type          *type = p->type;

    if (!null && e != NULL && e->kind == EXPR_CALL && function_collates(e->call.fn->oid) &&
        e->type != OID_COLLATED) {
        status st = collated_rows_undo(a, e->call.args[0]->type, &v);

        type = st_ok(st) ? type_by_oid(e->call.args[0]->type) : type;
        st_clear(st);
    }
    table_describe_value(c, type, v, null, 0, out);
}

/* Stored SQL refers to fields, types and collations by number. */
static void describe_expression(struct sql_context *c, const struct table_desc *t,
                                const char *stored, struct buf *out)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      text = {0};
    struct expr                *e;
    status                      st;

    if (c->catalog == NULL || stored_text_next_object(&(const char *){stored}) == 0) {
        buf_append_cstr(out, stored);
        return;
    }
    st = bind_expression_text(c, a, stored, t, 0, -1, &e);
    if (st_ok(st))
        st = deparse_expr(c, a, e, t, DEPARSE_PRETTY, &text);
    if (st_ok(st))
        buf_printf(out, expr_is_function(e) ? "%s" : "(%s)", buf_cstr(&text));
    else
        buf_append_cstr(out, stored);
    st_clear(st);
}

void table_describe_key(struct sql_context *c, const struct table_layout *l,
                        const struct index_layout *ix, const datum *parts, const bool *nulls,
                        struct buf *out)
{
    buf_put_u8(out, '(');
    for (size_t i = 0; i < ix->part_count; i++) {
        const struct index_part *p = &ix->desc->parts[i];

        buf_append_cstr(out, i > 0 ? ", " : "");
        if (p->column != 0)
            buf_append_cstr(out, l->desc->columns[p->column - 1].name);
        else
            describe_expression(c, l->desc, p->expression_text, out);
    }
    buf_append_cstr(out, ")=(");
    for (size_t i = 0; i < ix->part_count; i++) {
        buf_append_cstr(out, i > 0 ? ", " : "");
        describe_part(c, &ix->parts[i], parts[i], nulls[i], out);
    }
    buf_put_u8(out, ')');
}

const char *table_schema_name(struct sql_context *c, const struct table_desc *t)
{
    const struct schema_desc *schema = NULL;

    if (c->catalog != NULL)
        st_clear(catalog_schema_by_oid(c->catalog, t->schema_oid, &schema));
    return schema != NULL ? schema->name : NULL;
}

status unique_violation(struct table *t, const struct index_layout *ix, const struct entry *e)
{
    status st = status_new(ST_UNIQUE_VIOLATION,
                           "duplicate key value violates unique constraint " QUOTED_NAME_FMT,
                           ix->desc->name);

    st = with_index_key(st, t->c, t->layout, ix, e->values, e->nulls, "already exists");
    return status_object_names(st, table_schema_name(t->c, t->layout->desc), t->layout->desc->name,
                               NULL, NULL, ix->desc->name);
}

/* ---- row ids ---- */

/* Ids grow with time, so that a scan returns rows in insertion order. Two statements may pick the
 * same id; the insert detects that, and takes the next. */
static int64_t next_row_id(struct table *t, slice label)
{
    if (t->row_id_next == 0) {
        uint64_t us = t->c->env != NULL ? env_wall_us(t->c->env) : 1;

        t->row_id_next = (int64_t)(us << 11);
    } else if (t->row_id_next >= t->row_ids_expected || label.size > 0) {
        expect_row_ids(t, label);
    }
    return t->row_id_next++;
}

slice table_row_key(struct table *t, struct arena *a, const struct table_row *row)
{
    buf_reset(&t->key);
    row_encode_key(t->layout, row, &t->key, NULL);
    return arena_copy(a, buf_slice(&t->key));
}

/* Set the row's key, using t->key. A table without a primary key allocates a row id. */
static void assign_key(struct table *t, struct arena *a, struct table_row *row)
{
    if (!t->layout->desc->has_row_id) {
        row->key = table_row_key(t, a, row);
    } else if (!t->keeps_row_ids) {
        slice label = row_label(t->layout, row, a);

        row->key = row_id_key(t->layout, a, label, (uint64_t)next_row_id(t, label));
    }
}

void table_keep_row_ids(struct table *t)
{
    t->keeps_row_ids = true;
}

/* ---- inserting ---- */

bool is_arbiter(const struct index_desc *ix, const struct table_arbiters *arbiters)
{
    for (size_t i = 0; i < arbiters->count; i++) {
        if (arbiters->oids[i] == ix->oid)
            return true;
    }
    return arbiters->count == 0;
}

/* Into t->value. */
static status encode_new_version(struct table *t, const struct table_row *old,
                                 struct table_row *row, struct large_plan *large)
{
    row->writer = writer_of_new_rows(t);
    row->large = old != NULL ? old->large : NULL;
    return large_plan_row(t, old, row, large);
}

static void begin_row(struct table *t)
{
    arena_reset(t->scratch);
    t->untouched = NULL;
}

static status admit_values(const struct table *t, const struct table_row *row)
{
    return UNLIKELY(table_has_regions(t->layout)) ? check_row_region(t, row) : STATUS_OK;
}

static status write_primary(struct table *t, struct table_row *row, struct arena *a, bool *exists,
                            struct txn_existing *existing)
{
    for (;;) {
        memset(existing, 0, sizeof *existing);
        buf_reset(&t->key);
        buf_append_slice(&t->key, t->layout->indexes[0].prefix);
        buf_append_slice(&t->key, row->key);
        TRY_RETURN(t->layout->desc->has_row_id ? txn_insert(t->txn, buf_slice(&t->key),
                                                            buf_slice(&t->value), NULL, existing)
                                               : insert_unique(t, t->layout->indexes, existing));
        *exists = existing->exists;
        if (existing->own_deletion)
            TRY_RETURN(txn_mark_row_moved(t->txn, buf_slice(&t->key), SLICE_EMPTY));
        if (!*exists || !t->layout->desc->has_row_id)
            return STATUS_OK;
        if (t->keeps_row_ids)
            return status_new(ST_UNIQUE_VIOLATION, "table \"%s\" already has a row with this id",
                              t->layout->desc->name);
        assign_key(t, a, row);
    }
}

/* Write one secondary entry. *existing reports a conflict in a unique index. */
static status write_entry(struct table *t, const struct index_layout *ix, const struct entry *e,
                          const struct table_row *row, struct txn_existing *existing)
{
    memset(existing, 0, sizeof *existing);
    buf_reset(&t->key);
    buf_reset(&t->value);
    entry_encode(t->layout, ix, e, row, &t->key, &t->value);
    if (entry_key_is_unique(ix, e->has_null))
        return insert_unique(t, ix, existing);
    return txn_put_entry(t->txn, buf_slice(&t->key), buf_slice(&t->value));
}

static status primary_violation(struct table *t, const struct table_row *row)
{
    struct entry e;

    TRY_RETURN(entry_compute(t, 0, row, &e));
    return unique_violation(t, &t->layout->indexes[0], &e);
}

/* Whether an entry may point to the wrong row. That cannot happen with a non-unique key, which
 * contains its row's key. */
static bool is_unreliable(const struct index_layout *ix)
{
    return ix->desc->state == INDEX_WRITE_ONLY ||
           (ix->desc->state == INDEX_PUBLIC && ix->desc->unique && ix->may_be_stale);
}

static bool is_plain(const struct index_layout *ix)
{
    return ix->desc->state == INDEX_PUBLIC && !index_is_inverted(ix->desc) && !is_unreliable(ix);
}

/* Maintain the other indexes and the change log. */
static status keep_others(struct table *t, const struct table_row *old, const struct table_row *row)
{
    const struct table_desc *d = t->layout->desc;

    for (size_t i = 1; i < d->index_count; i++) {
        if (index_is_untouched(t, i))
            continue;
        if (UNLIKELY(t->layout->indexes[i].cannot_check))
            TRY_RETURN(refuse_unchecked_entry(t, i, old, row));
        if (is_unreliable(&t->layout->indexes[i]))
            TRY_RETURN(change_unreliable_entry(t, i, old, row));
        else if (d->indexes[i].state == INDEX_PUBLIC && index_is_inverted(&d->indexes[i]))
            TRY_RETURN(terms_change(t, i, old, row, false));
    }
    return d->log_key_id != 0 ? log_change(t, old, row) : STATUS_OK;
}

static status insert_entries(struct table *t, const struct table_row *row)
{
    const struct table_layout *l = t->layout;

    for (size_t i = 1; i < l->index_count; i++) {
        const struct index_layout *ix = &l->indexes[i];
        struct txn_existing        existing;
        struct entry               e;

        if (!is_plain(ix))
            continue;
        TRY_RETURN(entry_compute(t, i, row, &e));
        if (!e.exists)
            continue;
        TRY_RETURN(write_entry(t, ix, &e, row, &existing));
        if (existing.exists)
            return unique_violation(t, ix, &e);
    }
    return STATUS_OK;
}

status table_insert(struct table *t, struct table_row *row)
{
    struct txn_existing existing;
    struct large_plan   large;
    bool                exists;

    TRY_RETURN(admit_values(t, row));
    begin_row(t);
    assign_key(t, t->scratch, row);
    TRY_RETURN(encode_new_version(t, NULL, row, &large));
    TRY_RETURN(write_primary(t, row, t->scratch, &exists, &existing));
    if (exists)
        return primary_violation(t, row);
    t->inserted_successor = existing.own_deletion;
    if (existing.own_deletion) {
        row_mark_successor(&t->value);
        TRY_RETURN(txn_put(t->txn, buf_slice(&t->key), buf_slice(&t->value)));
    }
    if (UNLIKELY(large.columns != NULL))
        TRY_RETURN(large_write(t, &large, row));
    TRY_RETURN(insert_entries(t, row));
    return keep_others(t, NULL, row);
}

bool table_inserted_successor(const struct table *t)
{
    return t->inserted_successor;
}

status table_has_written(struct table *t, slice row_key, bool *out)
{
    buf_set(&t->key_old, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key_old, row_key);
    return txn_has_written(t->txn, buf_slice(&t->key_old), t->scratch, out);
}

/* Check whether the key exists in this index. Locks it, so that it cannot be taken between the
 * check and the insert. */
static status probe_key(struct table *t, size_t index, slice label, const struct entry *e,
                        const struct table_arbiters *how, struct arena *a,
                        struct table_conflict *out)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct txn_row             lock;

    buf_set(&t->key, ix->prefix);
    buf_append_slice(&t->key, label);
    table_encode_parts(ix, e->values, e->nulls, ix->part_count, &t->key, NULL);
    memset(&lock, 0, sizeof lock);
    TRY_RETURN(
        txn_get_for_if(t->txn, buf_slice(&t->key), how->strength, LOCK_WAIT, how->keep, a, &lock));
    if (lock.is_unseen && lock.value.size > 0)
        return txn_locked_row_conflict(t->txn, false);
    if (!lock.found)
        return STATUS_OK;
    out->found = true;
    out->own_command = lock.own_command;
    out->row_key =
        index == 0 ? arena_copy(a, slice_from(buf_slice(&t->key), ix->prefix.size)) : SLICE_EMPTY;
    if (index != 0 && !take_sized(&lock.value, &out->row_key))
        return status_new(ST_CORRUPT, "index \"%s\" holds a damaged entry", ix->desc->name);
    if (is_unreliable(ix))
        return entry_is_live(t, index, arena_copy(a, buf_slice(&t->key)), out->row_key,
                             &out->found);
    return STATUS_OK;
}

static status probe_unique(struct table *t, size_t index, struct table_row *row,
                           const struct table_arbiters *how, struct arena *a,
                           struct table_conflict *out)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct region_partitions   all;
    struct entry               e;

    TRY_RETURN(entry_compute(t, index, row, &e));
    if (!e.exists || !entry_key_is_unique(ix, e.has_null))
        return STATUS_OK;
    all = regions_of_parts(t->layout, ix, e.values, e.nulls, ix->part_count);
    for (size_t i = 0; i < all.count && !out->found; i++)
        TRY_RETURN(probe_key(t, index, all.labels[i], &e, how, a, out));
    return STATUS_OK;
}

static bool is_deferrable(const struct table_desc *t, const struct index_desc *x)
{
    for (const struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++)
        if (k->index_oid == x->oid && k->deferrable && constraint_owns_index(k->kind))
            return true;
    return false;
}

status table_insert_or_find(struct table *t, struct table_row *row,
                            const struct table_arbiters *arbiters, struct arena *a,
                            struct table_conflict *out)
{
    const struct table_layout *l = t->layout;

    memset(out, 0, sizeof *out);
    if (UNLIKELY(table_has_regions(l)))
        TRY_RETURN(check_row_region(t, row));
    begin_row(t);
    for (size_t i = 0; i < l->index_count && !out->found; i++) {
        const struct index_desc *d = l->indexes[i].desc;

        if (d->part_count == 0 || d->state == INDEX_LOGGED || !is_arbiter(d, arbiters))
            continue;
        if (d->enforces != 0 && is_deferrable(l->desc, d))
            return status_new(ST_WRONG_STATE, "ON CONFLICT does not support deferrable unique "
                                              "constraints/exclusion constraints as arbiters");
        if (d->enforces != 0)
            TRY_RETURN(exclusion_probe(t, i, row, a, out));
        else if (d->unique)
            TRY_RETURN(probe_unique(t, i, row, arbiters, a, out));
    }
    return out->found ? STATUS_OK : table_insert(t, row);
}

/* ---- inserting in two steps ---- */

/* The error for a duplicate is built from the entry alone, which lacks the inputs of
 * expressions. */
bool table_suits_load(const struct table *t)
{
    const struct table_layout *l = t->layout;

    if (table_has_regions(l) || l->desc->job != 0 || l->desc->log_key_id != 0)
        return false;
    for (const struct index_layout *ix = l->indexes; ix < l->indexes + l->index_count; ix++) {
        if (ix->desc->state != INDEX_PUBLIC || is_unreliable(ix))
            return false;
        for (size_t i = 0; ix->desc->unique && i < ix->part_count; i++)
            if (ix->parts[i].column == 0)
                return false;
    }
    return true;
}

static slice row_id_whole_key(struct table *t, int64_t id, struct buf *out)
{
    buf_set(out, t->layout->indexes[0].prefix);
    buf_append_slice(out, row_id_key(t->layout, t->scratch, SLICE_EMPTY, (uint64_t)id));
    return buf_slice(out);
}

status table_claim_row_ids(struct table *t, uint32_t count, bool *is_claimed)
{
    *is_claimed = false;
    if (t->layout->indexes[0].desc->shard_count > 0)
        return STATUS_OK; /* consecutive ids are not one span */
    if (t->row_id_next == 0)
        t->row_id_next = next_row_id(t, SLICE_EMPTY);
    TRY_RETURN(txn_claim_empty_span(t->txn, row_id_whole_key(t, t->row_id_next, &t->key),
                                    row_id_whole_key(t, t->row_id_next + count - 1, &t->key_old),
                                    is_claimed));
    if (*is_claimed)
        t->row_ids_expected = t->row_id_next + count;
    return STATUS_OK;
}

static status add_large_values(struct table *t, const struct large_plan *large,
                               const struct table_row *row, struct entry_sink *sink)
{
    slice key, value;

    for (size_t column = 0; large_next_written(t, large, row, &column, &key, &value);) {
        buf_set(&t->value, value);
        TRY_RETURN(sink->add(sink, t->layout->index_count, key, &t->value));
    }
    return STATUS_OK;
}

status table_insert_to(struct table *t, struct table_row *row, struct entry_sink *sink)
{
    const struct table_layout *l = t->layout;
    struct large_plan          large;

    TRY_RETURN(admit_values(t, row));
    begin_row(t);
    assign_key(t, t->scratch, row);
    buf_set(&t->key, l->indexes[0].prefix);
    buf_append_slice(&t->key, row->key);
    TRY_RETURN(encode_new_version(t, NULL, row, &large));
    TRY_RETURN(sink->add(sink, 0, buf_slice(&t->key), &t->value));
    if (UNLIKELY(large.columns != NULL))
        TRY_RETURN(add_large_values(t, &large, row, sink));
    for (size_t i = 1; i < l->index_count; i++) {
        struct entry e;

        if (!is_plain(&l->indexes[i]))
            continue;
        TRY_RETURN(entry_compute(t, i, row, &e));
        if (!e.exists)
            continue;
        buf_reset(&t->key);
        buf_reset(&t->value);
        entry_encode(l, &l->indexes[i], &e, row, &t->key, &t->value);
        TRY_RETURN(sink->add(sink, i, buf_slice(&t->key), &t->value));
    }
    return keep_others(t, NULL, row);
}

status table_write_entry(struct table *t, size_t index, slice key, slice value,
                         struct txn_duplicate_handler *on_duplicate)
{
    struct txn_existing existing;

    if (index == t->layout->index_count)
        return txn_write_covered(t->txn, key, value);
    if (index > 0 && !t->layout->indexes[index].desc->unique)
        return txn_put_entry(t->txn, key, value);
    TRY_RETURN(txn_insert_deferred(t->txn, key, value, on_duplicate, &existing));
    if (existing.exists)
        return on_duplicate->object(on_duplicate, key, value, on_duplicate->tag);
    if (index > 0 || !existing.own_deletion)
        return STATUS_OK;
    TRY_RETURN(txn_mark_row_moved(t->txn, key, SLICE_EMPTY));
    buf_set(&t->value, value);
    row_mark_successor(&t->value);
    return txn_put(t->txn, key, buf_slice(&t->value));
}

status table_duplicate_error(struct table *t, size_t index, slice key, slice value, uint64_t tag)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct table_row           row;
    struct entry               e = {.exists = true};

    t->duplicate_tag = tag;
    table_row_init(t->layout, t->scratch, &row);
    TRY_RETURN(table_decode_entry(t->layout, ix, t->scratch, key, value, NULL, &row));
    for (size_t i = 0; i < ix->part_count; i++) {
        e.values[i] = row.values[ix->parts[i].column - 1];
        e.nulls[i] = row.nulls[ix->parts[i].column - 1];
    }
    return unique_violation(t, ix, &e);
}

/* ---- deleting and updating ---- */

static status delete_entry(struct table *t, const struct index_layout *ix, const struct entry *e,
                           const struct table_row *row)
{
    buf_reset(&t->key_old);
    buf_reset(&t->value_old);
    entry_encode(t->layout, ix, e, row, &t->key_old, &t->value_old);
    return remove_old_entry(t, ix, e);
}

static status delete_primary(struct table *t, slice row_key)
{
    buf_reset(&t->key_old);
    buf_append_slice(&t->key_old, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key_old, row_key);
    return txn_delete(t->txn, buf_slice(&t->key_old));
}

status table_delete(struct table *t, const struct table_row *old)
{
    const struct table_layout *l = t->layout;

    begin_row(t);
    if (UNLIKELY(old->large != NULL))
        TRY_RETURN(large_prepare_indexes(t, old, NULL, NULL));
    for (size_t i = 1; i < l->index_count; i++) {
        struct entry e;

        if (!is_plain(&l->indexes[i]))
            continue;
        TRY_RETURN(entry_compute(t, i, old, &e));
        if (e.exists)
            TRY_RETURN(delete_entry(t, &l->indexes[i], &e, old));
    }
    TRY_RETURN(keep_others(t, old, NULL));
    if (UNLIKELY(old->large != NULL))
        TRY_RETURN(large_remove(t, old->large, NULL));
    return delete_primary(t, old->key);
}

/* Replace the entry of one index. Entries whose key and value stay are left alone. */
static status update_entry(struct table *t, size_t index, const struct table_row *old,
                           const struct table_row *row)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct entry               before, after;
    struct txn_existing        existing;
    bool                       same_key;

    TRY_RETURN(entry_compute(t, index, old, &before));
    TRY_RETURN(entry_compute(t, index, row, &after));
    buf_reset(&t->key_old);
    buf_reset(&t->value_old);
    if (before.exists)
        entry_encode(t->layout, ix, &before, old, &t->key_old, &t->value_old);
    if (!after.exists)
        return before.exists ? remove_old_entry(t, ix, &before) : STATUS_OK;
    buf_reset(&t->key);
    buf_reset(&t->value);
    entry_encode(t->layout, ix, &after, row, &t->key, &t->value);
    same_key = before.exists && slice_eq(buf_slice(&t->key), buf_slice(&t->key_old));
    if (same_key) {
        if (slice_eq(buf_slice(&t->value), buf_slice(&t->value_old)))
            return STATUS_OK;
        return txn_put(t->txn, buf_slice(&t->key), buf_slice(&t->value));
    }
    if (before.exists)
        TRY_RETURN(remove_old_entry(t, ix, &before));
    if (!entry_key_is_unique(ix, after.has_null))
        return txn_put_entry(t->txn, buf_slice(&t->key), buf_slice(&t->value));
    TRY_RETURN(insert_unique(t, ix, &existing));
    return existing.exists ? unique_violation(t, ix, &after) : STATUS_OK;
}

static status move_primary(struct table *t, const struct table_row *old, struct table_row *row)
{
    struct txn_existing existing;
    bool                exists;

    TRY_RETURN(delete_primary(t, old->key));
    TRY_RETURN(write_primary(t, row, t->scratch, &exists, &existing));
    if (exists)
        return primary_violation(t, row);
    return txn_mark_row_moved(t->txn, buf_slice(&t->key_old), buf_slice(&t->key));
}

status table_update(struct table *t, const struct table_row *old, struct table_row *row)
{
    const struct table_layout *l = t->layout;
    struct large_plan          large;

    TRY_RETURN(admit_values(t, row));
    begin_row(t);
    if (l->desc->has_row_id &&
        slice_eq(row_region_label(l, old->key), row_label(l, row, t->scratch)))
        row->key = old->key;
    else
        assign_key(t, t->scratch, row);
    TRY_RETURN(encode_new_version(t, old, row, &large));
    if (UNLIKELY(old->large != NULL))
        TRY_RETURN(large_prepare_indexes(t, old, row, &large));
    if (slice_eq(row->key, old->key)) {
        buf_reset(&t->key);
        buf_append_slice(&t->key, l->indexes[0].prefix);
        buf_append_slice(&t->key, row->key);
        TRY_RETURN(txn_put(t->txn, buf_slice(&t->key), buf_slice(&t->value)));
    } else {
        TRY_RETURN(move_primary(t, old, row));
    }
    for (size_t i = 1; i < l->index_count; i++)
        if (is_plain(&l->indexes[i]) && !index_is_untouched(t, i))
            TRY_RETURN(update_entry(t, i, old, row));
    TRY_RETURN(keep_others(t, old, row));
    return UNLIKELY(large.columns != NULL) ? large_write(t, &large, row) : STATUS_OK;
}

status table_write_covered(struct table *t, struct table_row *row, bool deletes)
{
    ASSERT(t->layout->index_count == 1 && !t->layout->desc->has_row_id);
    begin_row(t);
    assign_key(t, t->scratch, row);
    buf_reset(&t->key);
    buf_append_slice(&t->key, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key, row->key);
    buf_reset(&t->value);
    if (!deletes)
        row_encode_value(t->layout, row, &t->value);
    return txn_write_covered(t->txn, buf_slice(&t->key), buf_slice(&t->value));
}
