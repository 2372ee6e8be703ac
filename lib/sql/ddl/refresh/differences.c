/* The rows that the view loses and gains, and writing them. Rows are matched by their images. */
#include "sql/catalog/statistics.h"
#include "sql/ddl/refresh/internal.h"
#include "sql/table/large_values.h"
#include "sql/table/table_internal.h"
#include "sql/table/table_prefetch.h"

enum { MAPS_SIZE_MAX = 64 << 20, ENTRY_SIZE = 64 };

status increment_put(struct increment *x, struct hmap *map, slice key, intptr_t value)
{
    if (value == 0) {
        hmap_remove(map, key);
        return STATUS_OK;
    }
    if (hmap_put(map, key, (void *)value) != NULL)
        return STATUS_OK;
    x->size += key.size + ENTRY_SIZE;
    mem_account_charge(x->c->account, key.size + ENTRY_SIZE);
    return x->size > MAPS_SIZE_MAX ? give_up(x, TOO_MANY_CHANGES) : sql_maybe_yield(x->c);
}

status differences_add(void *increment, int sign, const datum *values, const bool *nulls)
{
    struct increment      *x = increment;
    SCOPED(buf) struct buf image = {0};

    row_image_put(x->types, x->view->column_count, values, nulls, &image);
    return increment_put(x, &x->differences, buf_slice(&image),
                         (intptr_t)hmap_get(&x->differences, buf_slice(&image)) + sign);
}

status fetch_rows(struct increment *x, struct table *t, const slice *keys, size_t count,
                  const bool *wanted, fetched_row_fn *fn, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->a), x->c->account);
    const struct table_layout  *l = table_layout_of(t);

    for (size_t i = 0; i < count; i++) {
        struct table_row row;
        bool             found;

        if (i % EXPECTED_ROWS_MAX == 0 && table_reads_are_remote(t, l->indexes)) {
            txn_expect_list(t->txn);
            for (size_t k = i; k < MIN(count, i + EXPECTED_ROWS_MAX); k++)
                table_expect_get(t, l->indexes, keys[k]);
        }
        arena_reset(a);
        table_row_init(l, a, &row);
        TRY_RETURN(table_get(t, keys[i], a, wanted, &row, &found));
        if (found)
            TRY_RETURN(fn(arg, &row));
        TRY_RETURN(sql_maybe_yield(x->c));
    }
    return STATUS_OK;
}

/* ---- finding the rows to delete ---- */

struct writing {
    struct increment *x;
    struct table     *table;
    struct table_row  row;
    struct arena     *scratch;
    uint64_t          missing; /* rows to delete that have not been found */
    slice            *keys;    /* of the others */
    size_t            count, capacity;
};

bool refresh_can_match_rows(const struct index_desc *x)
{
    for (size_t i = 0; i < x->part_count; i++)
        if (x->parts[i].column == 0)
            return false;
    return x->unique && x->state == INDEX_PUBLIC && x->predicate_text == NULL;
}

/* Note a stored row if it is one to delete. */
static status offer(void *writing, const struct table_row *row)
{
    struct writing        *w = writing;
    SCOPED(buf) struct buf image = {0};

    row_image_put(w->x->types, w->x->view->column_count, row->values, row->nulls, &image);
    intptr_t change = (intptr_t)hmap_get(&w->x->differences, buf_slice(&image));

    if (change >= 0)
        return STATUS_OK;
    ARENA_GROW(w->x->a, w->keys, w->count, w->capacity);
    w->keys[w->count++] = arena_copy(w->x->a, row->key);
    w->missing--;
    return increment_put(w->x, &w->x->differences, buf_slice(&image), change + 1);
}

/* A key with a null finds no row. */
static status search_index(struct writing *w, const struct index_layout *ix)
{
    struct increment *x = w->x;
    slice            *keys = ARENA_ARRAY(x->a, slice, hmap_count(&x->differences)), image;
    size_t            count = 0;
    void             *change;

    for (size_t pos = 0; hmap_next(&x->differences, &pos, &image, &change);) {
        datum parts[INDEX_KEY_PARTS_MAX];
        bool  nulls[INDEX_KEY_PARTS_MAX], found;

        if ((intptr_t)change > 0)
            continue;
        TRY_RETURN(
            row_image_get(x->types, x->view->column_count, image, w->row.values, w->row.nulls));
        for (size_t i = 0; i < ix->part_count; i++) {
            parts[i] = w->row.values[ix->parts[i].column - 1];
            nulls[i] = w->row.nulls[ix->parts[i].column - 1];
        }
        TRY_RETURN(table_find_unique(w->table, ix, parts, nulls, x->a, &keys[count], &found));
        count += found;
        TRY_RETURN(sql_maybe_yield(x->c));
    }
    return fetch_rows(x, w->table, keys, count, NULL, offer, w);
}

static status search_rows(struct writing *w)
{
    const struct table_layout *l = table_layout_of(w->table);
    struct txn_cursor         *cursor;
    slice                      key, value;
    status                     st = STATUS_OK;

    TRY_RETURN(table_scan_open(w->table, &(struct table_scan){.index = l->indexes}, &cursor));
    while (w->missing > 0) {
        arena_reset(w->scratch);
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        TRY(st, table_decode_entry(l, l->indexes, w->scratch, key, value, NULL, &w->row), done);
        TRY(st, table_fetch(w->table, w->scratch, NULL, &w->row), done);
        TRY(st, offer(w, &w->row), done);
        TRY(st, sql_maybe_yield(w->x->c), done);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status find_outdated(struct writing *w)
{
    const struct table_layout *l = table_layout_of(w->table);
    slice                      image;
    void                      *change;

    for (size_t pos = 0; hmap_next(&w->x->differences, &pos, &image, &change);)
        w->missing += (uint64_t)MAX(-(intptr_t)change, (intptr_t)0);
    for (size_t i = 1; i < l->index_count && w->missing > 0; i++) {
        if (!refresh_can_match_rows(l->indexes[i].desc) || l->indexes[i].is_outdated)
            continue;
        TRY_RETURN(search_index(w, &l->indexes[i]));
        break;
    }
    if (w->missing > 0)
        TRY_RETURN(search_rows(w));
    /* For example, a sum of floats depends on the order of its inputs. */
    return w->missing > 0 ? give_up(w->x, "the query gives another result for the same rows")
                          : STATUS_OK;
}

/* ---- writing ---- */

static status delete_row(void *writing, const struct table_row *row)
{
    return table_delete(((struct writing *)writing)->table, row);
}

/* All deletions come first: a value of a unique index may pass from one row to another. */
static status write_rows(struct writing *w, uint64_t *inserted)
{
    struct increment *x = w->x;
    slice             image;
    void             *change;

    TRY_RETURN(fetch_rows(x, w->table, w->keys, w->count, NULL, delete_row, w));
    table_row_init(table_layout_of(w->table), x->a, &w->row);
    for (size_t pos = 0; hmap_next(&x->differences, &pos, &image, &change);) {
        TRY_RETURN(
            row_image_get(x->types, x->view->column_count, image, w->row.values, w->row.nulls));
        for (intptr_t i = 0; i < (intptr_t)change; i++, ++*inserted) {
            w->row.key = SLICE_EMPTY;
            TRY_RETURN(table_insert(w->table, &w->row));
            TRY_RETURN(sql_maybe_yield(x->c));
        }
    }
    return STATUS_OK;
}

status differences_apply(struct increment *x, uint64_t *rows)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(x->a), x->c->account);
    struct writing              w = {.x = x, .scratch = scratch};
    uint64_t                    inserted = 0;
    status                      st;

    *rows = 0;
    if (hmap_count(&x->differences) == 0)
        return STATUS_OK;
    TRY_RETURN(ddl_open_table(x->d, x->view, &w.table));
    table_row_init(table_layout_of(w.table), x->a, &w.row);
    TRY(st, find_outdated(&w), done);
    txn_defer_begin(x->c->txn);
    TRY(st, txn_defer_end(x->c->txn, write_rows(&w, &inserted)), done);
    *rows = w.count + inserted;
    catalog_note_changes(x->d->v, x->view->oid, *rows, (int64_t)inserted - (int64_t)w.count);
done:
    table_close(w.table);
    return st;
}
