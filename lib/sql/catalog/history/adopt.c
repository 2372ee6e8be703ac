/* Reading descriptors without the cache. catalog_adopt() is in change.c. */
#include "sql/catalog/history/adopt.h"

#include "sql/catalog/history/foreign.h"
#include "sql/catalog/history/catalog_snapshot.h"
#include "sql/catalog/statistics.h"

struct descriptor catalog_peek(struct catalog_view *v, enum object_kind kind, uint32_t oid)
{
    return descriptor_of(view_peek(v, kind, oid));
}

uint32_t catalog_view_enter(struct catalog_view *v, uint32_t database)
{
    uint32_t before = v->database_oid;

    v->database_oid = database;
    return before;
}

status catalog_decode(struct catalog_view *v, slice stored, struct descriptor *out)
{
    struct object *o;

    TRY_RETURN(snapshot_decode(v->catalog, stored, &o));
    view_pin(v, o);
    *out = descriptor_of(o);
    object_unref(o);
    return STATUS_OK;
}

status catalog_read(struct catalog_view *v, struct txn *reader, enum object_kind kind, uint32_t oid,
                    struct descriptor *out)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    SCOPED(buf) struct buf      key = {.heap = v->catalog->heap};
    slice                       value;
    bool                        found;

    *out = (struct descriptor){0};
    catalog_key_descriptor(&key, kind, oid);
    TRY_RETURN(txn_get(reader, buf_slice(&key), a, &value, &found));
    return found ? catalog_decode(v, value, out) : STATUS_OK;
}

/* ---- foreign.h ---- */

uint32_t catalog_find_name(const struct catalog_view *v, enum object_kind kind, uint32_t parent,
                           const char *name)
{
    return view_find_name(v, kind, parent, name);
}

bool foreign_parse_key(slice key, enum object_kind *kind, uint32_t *oid)
{
    return catalog_key_is_descriptor(key, kind, oid);
}

slice foreign_descriptors_prefix(struct arena *a)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    catalog_key_all_descriptors(&key);
    return arena_copy(a, buf_slice(&key));
}

slice foreign_positions_prefix(struct arena *a)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    catalog_key_sequence(&key, 0); /* the number 0 is one byte */
    return arena_copy(a, slice_make(key.data, key.size - 1));
}

/* ---- the contents of a database ---- */

struct contents {
    struct arena      *a;
    struct descriptor *items;
    size_t             count, capacity;
};

static void add(struct contents *c, struct descriptor d)
{
    ARENA_GROW(c->a, c->items, c->count, c->capacity);
    c->items[c->count++] = d;
}

/* A statistics object may be in a permanent schema although its table is temporary. */
bool catalog_is_temporary(const struct catalog_view *v, struct descriptor d)
{
    if (d.kind == OBJECT_SCHEMA || d.kind == OBJECT_TABLE)
        return d.kind == OBJECT_SCHEMA ? d.schema->is_temporary : d.table->is_temporary;
    for (size_t i = 0; i < d.named->need_count; i++) {
        const struct table_desc *t = catalog_peek_table(v, d.named->needs[i].oid);

        if (t != NULL && t->is_temporary)
            return true;
    }
    const struct schema_desc *schema = catalog_peek_schema(v, d.named->schema_oid);

    return schema != NULL && schema->is_temporary;
}

struct descriptor *catalog_list_contents(struct catalog_view *v, struct arena *a, size_t *count)
{
    struct contents c = {.a = a};

    for (enum object_kind kind = OBJECT_TABLE; kind < OBJECT_KIND_END; kind++) {
        bool            is_listed = kind <= OBJECT_SCHEMA || object_kind_is_named(kind);
        size_t          found = 0;
        struct object **all = is_listed ? view_list(v, a, kind, v->database_oid, &found) : NULL;

        for (size_t i = 0; i < found; i++) {
            if (object_is_builtin(all[i]) || catalog_is_temporary(v, descriptor_of(all[i])))
                continue;
            add(&c, descriptor_of(all[i]));
            if (kind == OBJECT_TABLE && catalog_statistics(v, all[i]->oid) != NULL)
                add(&c, (struct descriptor){
                            OBJECT_STATISTICS, all[i]->oid, {catalog_statistics(v, all[i]->oid)}});
        }
    }
    *count = c.count;
    return c.items;
}

struct descriptor *catalog_list_stored(struct catalog_view *v, struct arena *a, size_t *count)
{
    struct contents c = {.a = a};

    for (enum object_kind kind = OBJECT_TABLE; kind < OBJECT_KIND_END; kind++) {
        size_t          found = 0;
        struct object **all = kind != OBJECT_STATISTICS ? view_list(v, a, kind, 0, &found) : NULL;

        for (size_t i = 0; i < found; i++)
            if (!object_is_builtin(all[i]))
                add(&c, descriptor_of(all[i]));
    }
    *count = c.count;
    return c.items;
}

struct descriptor_change *catalog_changes_since(struct catalog_view *v, struct arena *a,
                                                size_t mark, size_t *count)
{
    struct descriptor_change *list =
        ARENA_ARRAY(a, struct descriptor_change, v->change_count - mark + 1);

    *count = 0;
    for (size_t i = mark; i < v->change_count; i++) {
        const struct change *c = v->changes[i];
        struct object       *after = view_peek(v, c->kind, c->oid);
        struct object       *before = c->before != NULL
                                          ? c->before->object
                                          : umap_get(&v->catalog->objects, object_key(c->kind, c->oid));

        if ((before == NULL && after == NULL) || (c->before != NULL && c->before->position >= mark))
            continue;
        if (before != NULL)
            view_pin(v, before);
        list[(*count)++] = (struct descriptor_change){descriptor_of(before), descriptor_of(after)};
    }
    return list;
}
