#include "control/tables.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/sort.h"
#include "base/utf8.h"
#include "range/region_partition.h"
#include "range/keys.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/placement/row_regions.h"
#include "sql/context.h"
#include "sql/eval/services.h"
#include "sql/func/text/collated.h"
#include "sql/table/table.h"
#include "sql/types/text/keywords.h"

struct tables {
    struct catalog_view         *view;
    const struct table_desc    **list; /* with rows of their own, in order of storage id */
    size_t                       count;
    const struct table_desc    **relations; /* of all kinds */
    size_t                       relation_count;
    const struct schema_desc   **schemas;
    size_t                       schema_count;
    const struct database_desc **databases;
    size_t                       database_count;
};

static int compare_storage(const void *a, const void *b, void *ctx)
{
    const struct table_desc *const *x = a, *const *y = b;

    (void)ctx;
    return ((*x)->storage_id > (*y)->storage_id) - ((*x)->storage_id < (*y)->storage_id);
}

static int compare_to_id(const void *element, const void *key, void *ctx)
{
    const struct table_desc *const *t = element;
    uint64_t                        id = *(const uint64_t *)key;

    (void)ctx;
    return ((*t)->storage_id > id) - ((*t)->storage_id < id);
}

static status list_all(struct tables *t, struct arena *a)
{
    const struct table_desc **all;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(t->view, a, &all, &count));
    TRY_RETURN(catalog_list_schemas(t->view, a, &t->schemas, &t->schema_count));
    TRY_RETURN(catalog_list_databases(t->view, a, &t->databases, &t->database_count));
    t->relations = all;
    t->relation_count = count;
    t->list = ARENA_ARRAY(a, const struct table_desc *, count + 1);
    for (size_t i = 0; i < count; i++) {
        if (all[i]->kind == RELATION_TABLE && all[i]->virtual_table == NULL)
            t->list[t->count++] = all[i];
    }
    sort_stable(arena_heap(a), t->list, t->count, sizeof *t->list, compare_storage, NULL);
    return STATUS_OK;
}

struct tables *tables_open(struct catalog *c, struct arena *a)
{
    struct tables *t = ARENA_NEW(a, struct tables);
    status         st;

    if (c == NULL)
        return t;
    st = catalog_view_open_cached(c, &t->view);
    if (st_ok(st))
        st = list_all(t, a);
    st_clear(st); /* names are optional: the response is useful without them */
    return t;
}

status tables_open_newest(struct catalog *c, struct arena *a, struct tables **out)
{
    struct tables *t = ARENA_NEW(a, struct tables);
    status         st = STATUS_OK;

    if (c != NULL)
        TRY_RETURN(catalog_view_open(c, NULL, 0, &t->view));
    if (c != NULL)
        st = list_all(t, a);
    if (st_ok(st))
        *out = t;
    else
        tables_close(t);
    return st;
}

void tables_close(struct tables *t)
{
    catalog_view_close(t->view);
}

/* ---- names ---- */

static const char *schema_name(const struct tables *t, uint32_t oid)
{
    for (size_t i = 0; i < t->schema_count; i++) {
        if (t->schemas[i]->oid == oid)
            return t->schemas[i]->name;
    }
    return "";
}

static const char *database_name(const struct tables *t, uint32_t oid)
{
    for (size_t i = 0; i < t->database_count; i++) {
        if (t->databases[i]->oid == oid)
            return t->databases[i]->name;
    }
    return "";
}

const char *tables_full_name(const struct tables *t, struct arena *a, const struct table_desc *d)
{
    return arena_printf(a, "%s.%s.%s", database_name(t, d->database_oid),
                        schema_name(t, d->schema_oid), d->name);
}

static const struct table_desc *table_at(const struct tables *t, slice key)
{
    slice    rest = slice_from(key, MIN(key.size, (size_t)1));
    uint64_t id;
    size_t   at;

    if (key.size == 0 || key.data[0] != KEY_SPACE_TABLE || !key_take_ordered_u64(&rest, &id))
        return NULL;
    at = sort_lower_bound(t->list, t->count, sizeof *t->list, &id, compare_to_id, NULL);
    return at < t->count && t->list[at]->storage_id == id ? t->list[at] : NULL;
}

const char *tables_name_at(const struct tables *t, struct arena *a, slice key)
{
    const struct table_desc *d = table_at(t, key);

    return d != NULL ? tables_full_name(t, a, d) : NULL;
}

uint32_t tables_oid_at(const struct tables *t, slice key)
{
    const struct table_desc *d = table_at(t, key);

    return d != NULL ? d->oid : 0;
}

const char *tables_sql_name(const struct tables *t, struct arena *a, const struct table_desc *d)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    reg_quote_identifier(slice_cstr(schema_name(t, d->schema_oid)), &text);
    buf_put_u8(&text, '.');
    reg_quote_identifier(slice_cstr(d->name), &text);
    return arena_strdup(a, buf_cstr(&text));
}

const struct table_desc *const *tables_relations(const struct tables *t, size_t *count)
{
    *count = t->relation_count;
    return t->relations;
}

const char *tables_name_of(const struct tables *t, struct arena *a, uint32_t oid)
{
    const struct table_desc *d = tables_with_oid(t, oid);

    return d != NULL ? tables_full_name(t, a, d) : NULL;
}

const struct table_desc *tables_with_oid(const struct tables *t, uint32_t oid)
{
    for (size_t i = 0; i < t->count; i++) {
        if (t->list[i]->oid == oid)
            return t->list[i];
    }
    return NULL;
}

/* The position of the first table that may have keys from `start` on. */
static size_t first_from(const struct tables *t, slice start)
{
    slice    rest = slice_from(start, MIN(start.size, (size_t)1));
    uint64_t id = 0;

    if (start.size > 0 && start.data[0] == KEY_SPACE_TABLE && !key_take_ordered_u64(&rest, &id))
        id = 0;
    return sort_lower_bound(t->list, t->count, sizeof *t->list, &id, compare_to_id, NULL);
}

static bool begins_before(const struct tables *t, size_t at, slice end)
{
    SCOPED(buf) struct buf first = {0};

    if (at == t->count)
        return false;
    key_append_table(&first, t->list[at]->storage_id);
    return key_is_below(buf_slice(&first), end);
}

const char *tables_name_in(const struct tables *t, struct arena *a, slice start, slice end)
{
    size_t at = first_from(t, start);

    return begins_before(t, at, end) ? tables_full_name(t, a, t->list[at]) : NULL;
}

const char *tables_names_in(const struct tables *t, struct arena *a, slice start, slice end)
{
    enum { SHOWN = 5 };
    const char *text = tables_name_in(t, a, start, end);
    size_t      first = first_from(t, start), count = 1;

    for (; text != NULL && begins_before(t, first + count, end); count++)
        if (count < SHOWN)
            text = arena_printf(a, "%s, %s", text, tables_full_name(t, a, t->list[first + count]));
    return count > SHOWN ? arena_printf(a, "%s and %zu more", text, count - SHOWN) : text;
}

/* ---- finding ---- */

struct place {
    const struct table_desc *table;
    const struct index_desc *index; /* NULL: the whole table */
};

/* Whether `name` is a suffix of the full name, starting at one of its parts. */
static bool is_called(const struct tables *t, const struct table_desc *d, const char *relation,
                      const char *name)
{
    const char *parts[] = {relation, schema_name(t, d->schema_oid),
                           database_name(t, d->database_oid)};
    size_t      rest = strlen(name);

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        size_t n = strlen(parts[i]);

        if (rest < n || memcmp(name + rest - n, parts[i], n) != 0)
            return false;
        rest -= n;
        if (rest == 0)
            return true;
        if (name[--rest] != '.')
            return false;
    }
    return false;
}

static bool is_meant(const struct tables *t, const struct table_desc *d, uint32_t relation_oid,
                     const char *relation, uint64_t oid, const char *name)
{
    return oid != 0 ? relation_oid == oid : relation != NULL && is_called(t, d, relation, name);
}

/* How many tables and indexes match the name; *out is the last of them. */
static size_t find_places(const struct tables *t, const char *name, struct place *out)
{
    char    *end;
    uint64_t oid = strtoull(name, &end, 10);
    size_t   found = 0;

    if (*end != '\0')
        oid = 0;
    for (size_t i = 0; i < t->count; i++) {
        const struct table_desc *d = t->list[i];

        if (is_meant(t, d, d->oid, d->name, oid, name)) {
            *out = (struct place){d, NULL};
            found++;
        }
        for (size_t k = 0; k < d->index_count; k++) {
            const struct index_desc *x = &d->indexes[k];

            if (x->oid != 0 && is_meant(t, d, x->oid, x->name, oid, name)) {
                *out = (struct place){d, x};
                found++;
            }
        }
    }
    return found;
}

static status find_place(const struct tables *t, struct arena *a, const char *name,
                         struct place *at)
{
    size_t found = find_places(t, name, at);

    if (found == 0)
        return status_new(ST_UNDEFINED_TABLE, "there is no table \"%.100s\"", name);
    if (found > 1)
        return status_hint(
            status_new(ST_AMBIGUOUS_ALIAS, "%zu tables are called \"%.100s\"", found, name),
            "one of them is %s", tables_full_name(t, a, at->table));
    return STATUS_OK;
}

status tables_find(const struct tables *t, struct arena *a, const char *name, slice *start,
                   slice *end)
{
    SCOPED(buf) struct buf prefix = {0};
    struct place           at;

    TRY_RETURN(find_place(t, a, name, &at));
    if (at.index != NULL)
        key_append_index(&prefix, at.table->storage_id, at.index->key_id);
    else
        key_append_table(&prefix, at.table->storage_id);
    *start = arena_copy(a, buf_slice(&prefix));
    *end = key_prefix_end(a, buf_slice(&prefix));
    return STATUS_OK;
}

status tables_next_indexed(const struct tables *t, struct arena *a, const char *name,
                           uint64_t oid_min, struct indexed_table *out)
{
    struct place at = {0};

    if (name != NULL)
        TRY_RETURN(find_place(t, a, name, &at));
    for (size_t i = 0; name == NULL && i < t->count; i++) {
        const struct table_desc *d = t->list[i];

        if (d->index_count > 1 && d->oid >= oid_min && (at.table == NULL || d->oid < at.table->oid))
            at.table = d;
    }
    *out = (struct indexed_table){0};
    if (at.table != NULL)
        *out = (struct indexed_table){.oid = at.table->oid,
                                      .database_oid = at.table->database_oid,
                                      .index_oid = at.index != NULL ? at.index->oid : 0,
                                      .name = tables_full_name(t, a, at.table)};
    return STATUS_OK;
}

/* ---- rows ---- */

/* The ICU locale whose sort keys the index stores for a column, by the default collation. */
static const char *locale_of(const struct table_desc *d, const struct index_desc *x,
                             const struct index_part *part)
{
    return !x->primary && collation_default_orders(d, x, part, OID_COLLATION_DEFAULT) ? x->locale
                                                                                      : NULL;
}

/* Only types whose values can be decoded from keys, and printed without a session. */
static bool is_printable(const struct table_desc *d, const struct index_part *part)
{
    if (part->column <= 0 || part->descending)
        return false;
    if (part->type == OID_TEXT || part->type == OID_VARCHAR)
        return !collation_may_be_icu(part->collation) &&
               !collation_may_be_icu(d->columns[part->column - 1].collation);
    return part->type == OID_INT2 || part->type == OID_INT4 || part->type == OID_INT8 ||
           part->type == OID_UUID || part->type == OID_BOOL;
}

static bool print_parts(const struct table_desc *d, const struct index_desc *x,
                        struct sql_context *c, struct arena *a, slice key, struct buf *out)
{
    unsigned shard;

    (void)region_label_take(&key);
    (void)shard_take(&key, &shard);
    for (const struct index_part *part = x->parts; part < x->parts + x->part_count; part++) {
        const struct type *type = type_by_oid(part->type);
        datum              value;
        status             st;

        if (key.size == 0 || !is_printable(d, part))
            return false;
        key = slice_from(key, !x->primary); /* the marker; after that of a null, decoding fails */
        buf_printf(out, "%s%s = ", out->size > 0 ? ", " : "", d->columns[part->column - 1].name);
        st =
            (locale_of(d, x, part) != NULL ? collated_key_take : type->key_decode)(a, &key, &value);
        if (st_ok(st))
            st = type->output(c, type, value, out);
        if (!st_ok(st)) {
            st_clear(st);
            return false;
        }
    }
    return out->size > 0 && utf8_is_valid(buf_slice(out), &(size_t){0});
}

const char *tables_print_key(const struct tables *t, struct env *env, struct arena *a, slice key)
{
    SCOPED(buf) struct buf   text = {.heap = arena_heap(a)};
    struct sql_context       c = {.env = env};
    const struct table_desc *d = table_at(t, key);
    slice                    rest = key;
    uint64_t                 storage_id, key_id;

    if (d == NULL || !key_take_index(&rest, &storage_id, &key_id))
        return key_print(a, key);
    for (const struct index_desc *x = d->indexes; x < d->indexes + d->index_count; x++) {
        if (x->key_id == key_id && !index_is_inverted(x) && print_parts(d, x, &c, a, rest, &text))
            return arena_strdup(a, buf_cstr(&text));
    }
    return key_print(a, key);
}

/* Append a value in its key encoding. */
static status append_part(const struct table_desc *d, const struct index_desc *x, size_t at,
                          struct sql_context *c, struct arena *a, const char *text, struct buf *key)
{
    const struct index_part *part = &x->parts[at];
    struct layout_part       p = {.column = part->column,
                                  .descending = part->descending,
                                  .nulls_first = part->nulls_first,
                                  .type = type_by_oid(part->type),
                                  .locale = locale_of(d, x, part)};
    datum                    value;

    TRY_RETURN(p.type->input(c, a, p.type, slice_cstr(text), -1, &value));
    table_encode_part(&p, x->primary, value, false, key, NULL);
    return STATUS_OK;
}

/* The list of the regions in which a key can begin with these values; NULL: the table has none. */
static status find_regions(const struct table_desc *d, const struct index_desc *x,
                           const char *const *values, size_t count, const char **out)
{
    *out = d->regions;
    for (size_t i = 0; i < count && d->region_column != 0; i++) {
        if (x->parts[i].column != d->region_column)
            continue;
        if (!regions_have(d->regions, slice_cstr(values[i])))
            return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                          "table \"%s\" has no region \"%.100s\"", d->name,
                                          values[i]),
                               "its regions are %s", d->regions);
        *out = values[i];
    }
    return STATUS_OK;
}

status tables_find_row(const struct tables *t, struct env *env, struct arena *a, const char *name,
                       const char *const *values, size_t count, slice **keys, size_t *key_count)
{
    SCOPED(buf) struct buf   parts = {0}, key = {0};
    struct sql_context       c = {.env = env, .catalog = t->view, .services = &sql_services};
    const struct index_desc *x;
    struct place             at;
    const char              *regions;
    slice                    region = SLICE_EMPTY;
    size_t                   capacity = 0;

    TRY_RETURN(find_place(t, a, name, &at));
    x = at.index != NULL ? at.index : &at.table->indexes[0];
    if (count > 0 && index_is_inverted(x))
        return status_new(ST_SYNTAX_ERROR,
                          "\"%.100s\" is an inverted index, which has no key of columns", name);
    if (count > x->part_count)
        return status_new(
            ST_SYNTAX_ERROR, "the key of \"%.100s\" has %zu columns, not %zu%s", name,
            x->part_count, count,
            x->part_count == 0 ? ": its rows are stored by row ID; name one of its indexes" : "");
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(append_part(at.table, x, i, &c, a, values[i], &parts));
    TRY_RETURN(find_regions(at.table, x, values, count, &regions));
    *keys = NULL;
    *key_count = 0;
    (void)regions_next(&regions, &region);
    do {
        for (unsigned shard = 0; shard < MAX(x->shard_count, 1U); shard++) {
            bool is_first = *key_count == 0 && count == 0;

            buf_reset(&key);
            if (at.index == NULL && is_first)
                key_append_table(&key, at.table->storage_id);
            else
                key_append_index(&key, at.table->storage_id, x->key_id);
            if (region.size > 0 && !is_first)
                region_label_append(&key, region);
            if (x->shard_count > 0 && (shard > 0 || count > 0))
                shard_append(&key, shard);
            buf_append_slice(&key, buf_slice(&parts));
            ARENA_GROW(a, *keys, *key_count, capacity);
            (*keys)[(*key_count)++] = arena_copy(a, buf_slice(&key));
        }
    } while (regions_next(&regions, &region));
    return STATUS_OK;
}

struct sharded_table *tables_list_sharded(const struct tables *t, struct arena *a, uint64_t shards,
                                          size_t *count)
{
    struct sharded_table *found = ARENA_ARRAY(a, struct sharded_table, t->count + 1);

    *count = 0;
    for (size_t i = 0; i < t->count; i++)
        if (t->list[i]->indexes[0].shard_count == shards)
            found[(*count)++] = (struct sharded_table){t->list[i]->storage_id, t->list[i]->oid};
    return found;
}

status tables_find_newest(struct catalog *c, struct arena *a, const char *name, slice *start,
                          slice *end)
{
    struct tables *t;
    status         st;

    TRY_RETURN(tables_open_newest(c, a, &t));
    st = tables_find(t, a, name, start, end);
    tables_close(t);
    return st;
}
