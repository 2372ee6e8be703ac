#include "sql/catalog/partition.h"

#include "base/assert.h"
#include "base/codec.h"
#include "base/hmap.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/internal.h"
#include "sql/func/text/collated.h"
#include "sql/func/text/icu_record.h"

/* ---- parents and children ---- */

status hierarchy_lock(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode,
                      const struct table_desc **out)
{
    TRY_RETURN(catalog_lock_by_oid(v, oid, lock_mode, out));
    if (*out != NULL)
        return STATUS_OK;
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent drop of table %u", oid);
}

static status lock_levels(struct catalog_view *v, struct arena *a, enum table_lock_mode lock_mode,
                          struct umap *seen, struct table_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct hierarchy *h = &list->items[i]->hierarchy;

        for (size_t k = 0; k < h->child_count; k++) {
            if (umap_put(seen, h->children[k], list) != NULL)
                continue;
            ARENA_GROW(a, list->items, list->count, list->capacity);
            TRY_RETURN(hierarchy_lock(v, h->children[k], lock_mode, &list->items[list->count++]));
        }
    }
    return STATUS_OK;
}

status hierarchy_lock_all(struct catalog_view *v, struct arena *a, const struct table_desc *t,
                          enum table_lock_mode lock_mode, struct table_list *out)
{
    struct umap seen;

    *out = (struct table_list){0};
    ARENA_GROW(a, out->items, out->count, out->capacity);
    out->items[out->count++] = t;
    umap_init(&seen, arena_heap(a));
    status st = lock_levels(v, a, lock_mode, &seen, out);

    umap_deinit(&seen);
    return st;
}

const struct table_desc *partition_parent(const struct catalog_view *v, const struct table_desc *t)
{
    return t->hierarchy.is_partition ? catalog_peek_table(v, t->hierarchy.parents[0]) : NULL;
}

const struct column_desc *partition_identity(const struct catalog_view *v,
                                             const struct table_desc   *t,
                                             const struct column_desc  *column)
{
    if (t == NULL || column->dropped || column->default_text != NULL ||
        !catalog_view_has(v, SINCE_17_HIERARCHIES))
        return column;
    for (int depth = 0; depth < HIERARCHY_DEPTH_MAX && (t = partition_parent(v, t)) != NULL;
         depth++) {
        const struct column_desc *above = table_column_by_name(t, column->name);

        if (above != NULL && above->identity != IDENTITY_NONE)
            return above;
    }
    return column;
}

const struct table_desc *hierarchy_pin(struct catalog_view *v, uint32_t oid)
{
    struct object *o = view_peek(v, OBJECT_TABLE, oid);

    if (o == NULL)
        return NULL;
    view_pin(v, o);
    return o->table;
}

/* Parents may share ancestors, so each is visited once. */
static bool descends(const struct catalog_view *v, const struct table_desc *t, uint32_t ancestor,
                     struct umap *seen)
{
    for (size_t i = 0; t != NULL && i < t->hierarchy.parent_count; i++) {
        uint32_t oid = t->hierarchy.parents[i];

        if (oid == ancestor || (umap_put(seen, oid, seen) == NULL &&
                                descends(v, catalog_peek_table(v, oid), ancestor, seen)))
            return true;
    }
    return false;
}

bool hierarchy_descends(const struct catalog_view *v, const struct table_desc *t, uint32_t ancestor)
{
    struct umap seen;

    umap_init(&seen, NULL);
    bool is_below = descends(v, t, ancestor, &seen);

    umap_deinit(&seen);
    return is_below;
}

int16_t *hierarchy_column_map(struct arena *a, const struct table_desc *from,
                              const struct table_desc *to)
{
    int16_t *map = ARENA_ARRAY(a, int16_t, from->column_count + 1);

    for (size_t i = 0; i < from->column_count; i++) {
        const struct column_desc *c = i < to->column_count ? &to->columns[i] : NULL;

        if (from->columns[i].dropped)
            continue;
        if (c == NULL || c->dropped || strcmp(c->name, from->columns[i].name) != 0)
            c = table_column_by_name(to, from->columns[i].name);
        map[i] = c != NULL ? c->number : 0;
    }
    return map;
}

const struct index_desc *partition_index_of(const struct catalog_view *v,
                                            const struct table_desc *t, uint32_t oid)
{
    size_t                   position = table_index_position(t, oid);
    const struct table_desc *parent = partition_parent(v, t);
    const struct index_desc *above;

    if (position < t->index_count)
        return &t->indexes[position];
    above = parent != NULL ? partition_index_of(v, parent, oid) : NULL;
    for (size_t i = 0; above != NULL && i < t->index_count; i++)
        if (t->indexes[i].parent_oid == above->oid)
            return &t->indexes[i];
    return NULL;
}

/* ---- the values of bounds ---- */

uint32_t partition_collation(const struct table_desc *parent, size_t part)
{
    const struct index_part *p = &parent->hierarchy.partitioning.parts[part];

    if (p->collation != 0)
        return p->collation;
    return p->column != 0 ? parent->columns[p->column - 1].collation
                          : type_by_oid(p->type)->collation;
}

static void order_part(const struct catalog_view *v, struct arena *a,
                       const struct table_desc *parent, size_t part, struct bound_order *out)
{
    uint32_t         oid = partition_collation(parent, part);
    struct collation c = {.is_deterministic = true};

    out->type = type_base(type_by_oid(parent->hierarchy.partitioning.parts[part].type));
    /* A list needs only equality, so it does not depend on the default collation. */
    if (oid == OID_COLLATION_DEFAULT && parent->hierarchy.partitioning.strategy == PARTITION_RANGE)
        c.locale = collation_default_locale(v, a);
    else if (!collation_may_be_icu(oid) || !collation_by_oid(v, a, oid, &c) ||
             c.provider != PROVIDER_ICU)
        return;
    out->locale = c.locale;
    out->account = arena_account(a);
    out->flags = (c.is_deterministic ? COLLATED_DETERMINISTIC : 0) |
                 (out->type->oid == OID_BPCHAR ? COLLATED_PADDED : 0);
}

void partition_order_init(const struct catalog_view *v, struct arena *a,
                          const struct table_desc *parent, struct partition_order *out)
{
    const struct partitioning *p = &parent->hierarchy.partitioning;

    ASSERT(table_is_partitioned(parent));
    out->of = p;
    out->has_other_icu = parent->index_count > 0 && icu_record_differs(parent->indexes[0].versions);
    out->count = p->strategy == PARTITION_HASH ? 2 : p->part_count;
    out->parts = ARENA_ARRAY(a, struct bound_order, out->count);
    for (size_t i = 0; i < out->count; i++) {
        if (p->strategy == PARTITION_HASH)
            out->parts[i].type = type_by_oid(OID_INT8);
        else
            order_part(v, a, parent, i, &out->parts[i]);
    }
}

status partition_check_icu(const struct partition_order *o)
{
    if (LIKELY(!o->has_other_icu))
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE, "the table was partitioned with another version of ICU"),
        "Install the same version of ICU on all nodes, and run REINDEX TABLE on the partitioned "
        "table.");
}

void bound_put(const struct partition_order *o, size_t position, const struct bound_value *value,
               struct buf *out)
{
    buf_put_u8(out, (uint8_t)value->kind);
    if (value->kind == BOUND_VALUE)
        type_value_encode(o->parts[position % o->count].type, value->value, out);
}

static status damaged(void)
{
    return status_new(ST_CORRUPT, "the bound of a partition cannot be read");
}

static status bound_take(const struct partition_order *o, size_t position, slice *in,
                         struct bound_value *out)
{
    const struct type *type = o->parts[position % o->count].type;

    if (in->size == 0 || (uint8_t)in->data[0] > BOUND_NULL)
        return damaged();
    *out = (struct bound_value){.kind = (enum bound_kind)in->data[0]};
    *in = slice_from(*in, 1);
    if (out->kind == BOUND_VALUE)
        TRY_RETURN(type_value_decode(type, in, &out->value));
    if (o->of->strategy == PARTITION_HASH && out->value.i < (position == 0 ? 1 : 0))
        return damaged();
    return out->kind != BOUND_VALUE || type_value_is_sound(type, out->value) ? STATUS_OK
                                                                             : damaged();
}

static size_t entry_width(const struct partition_order *o)
{
    return o->of->strategy == PARTITION_RANGE ? 2 * o->count : o->count;
}

status bound_read(const struct partition_order *o, struct arena *a, slice bound,
                  struct bound_value **values, size_t *count)
{
    size_t capacity = 0;

    *values = NULL;
    for (*count = 0; bound.size > 0; ++*count) {
        ARENA_GROW(a, *values, *count, capacity);
        TRY_RETURN(bound_take(o, *count, &bound, &(*values)[*count]));
    }
    return *count == 0 || o->of->strategy == PARTITION_LIST || *count == entry_width(o) ? STATUS_OK
                                                                                        : damaged();
}

static status entry_prefix(const struct partition_order *o, size_t position, size_t count,
                           struct bound_value *values)
{
    size_t start = position > 0 ? o->of->entry_ends[position - 1] : 0;
    slice  in = slice_make(o->of->entries.data + start, o->of->entry_ends[position] - start);

    ASSERT(position < o->of->entry_count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(bound_take(o, i, &in, &values[i]));
    return STATUS_OK;
}

status partition_entry(const struct partition_order *o, size_t position, struct bound_value *values)
{
    return entry_prefix(o, position, entry_width(o), values);
}

/* ---- searching ---- */

status bound_compare(const struct partition_order *o, const struct bound_value *a,
                     const struct bound_value *b, size_t count, int *order)
{
    *order = 0;
    for (size_t i = 0; i < count && *order == 0; i++) {
        const struct bound_order *part = &o->parts[i];

        if (a[i].kind != BOUND_VALUE || b[i].kind != BOUND_VALUE) {
            *order = (int)a[i].kind - (int)b[i].kind;
            break;
        }
        if (part->locale == NULL)
            *order = part->type->compare(a[i].value, b[i].value);
        else
            TRY_RETURN(collator_compare(part->account, part->locale, part->flags, a[i].value.s,
                                        b[i].value.s, order));
    }
    return STATUS_OK;
}

status partition_search(const struct partition_order *o, const struct bound_value *values,
                        size_t count, bool or_equal, size_t *out)
{
    struct bound_value entry[INDEX_KEY_PARTS_MAX];
    size_t             high = o->of->entry_count;

    TRY_RETURN(partition_check_icu(o));
    for (*out = 0; *out < high;) {
        size_t middle = (*out + high) / 2;
        int    order;

        TRY_RETURN(entry_prefix(o, middle, count, entry));
        TRY_RETURN(bound_compare(o, entry, values, count, &order));
        if (order < 0 || (order == 0 && or_equal))
            *out = middle + 1;
        else
            high = middle;
    }
    return STATUS_OK;
}

/* Leaves *oid unchanged if no entry matches the key. */
static status find_entry(const struct partition_order *o, const struct bound_value *key,
                         uint32_t *oid)
{
    struct bound_value entry[BOUND_ENTRY_VALUES_MAX];
    bool               is_range = o->of->strategy == PARTITION_RANGE;
    size_t             below;
    int                order;

    TRY_RETURN(partition_search(o, key, o->count, true, &below));
    if (below == 0)
        return STATUS_OK;
    TRY_RETURN(partition_entry(o, below - 1, entry));
    TRY_RETURN(bound_compare(o, key, is_range ? entry + o->count : entry, o->count, &order));
    if (is_range ? order < 0 : order == 0)
        *oid = o->of->entry_oids[below - 1];
    return STATUS_OK;
}

status partition_find(const struct partition_order *o, const datum *values, const bool *nulls,
                      uint32_t *oid)
{
    struct bound_value key[INDEX_KEY_PARTS_MAX] = {0};

    ASSERT(o->of->strategy != PARTITION_HASH);
    *oid = o->of->default_oid;
    for (size_t i = 0; i < o->count; i++) {
        if (nulls[i] && o->of->strategy == PARTITION_RANGE)
            return STATUS_OK;
        key[i] = (struct bound_value){nulls[i] ? BOUND_NULL : BOUND_VALUE, values[i]};
    }
    return find_entry(o, key, oid);
}

/* Each modulus is a factor of the next, so there are few to try. */
status partition_find_hash(const struct partition_order *o, uint64_t hash, uint32_t *oid)
{
    ASSERT(o->of->strategy == PARTITION_HASH);
    TRY_RETURN(partition_check_icu(o));
    *oid = 0;
    if (o->of->entry_count >
        0) { /* usually there is one modulus, and a partition for each remainder */
        struct bound_value entry[BOUND_ENTRY_VALUES_MAX];
        size_t             guess = hash % o->of->entry_count;

        TRY_RETURN(partition_entry(o, guess, entry));
        if (hash % (uint64_t)entry[0].value.i == (uint64_t)entry[1].value.i) {
            *oid = o->of->entry_oids[guess];
            return STATUS_OK;
        }
    }
    for (size_t at = 0, next; at < o->of->entry_count; at = MAX(next, at + 1)) {
        struct bound_value key[BOUND_ENTRY_VALUES_MAX];

        TRY_RETURN(partition_entry(o, at, key));
        key[1].value.i = (int64_t)(hash % (uint64_t)key[0].value.i);
        TRY_RETURN(find_entry(o, key, oid));
        if (*oid != 0)
            break;
        TRY_RETURN(partition_search(o, key, 1, true, &next));
    }
    return STATUS_OK;
}
