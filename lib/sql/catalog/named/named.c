#include "sql/catalog/named/named.h"

#include <stdlib.h>

#include "base/sort.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/publication.h"
#include "sql/types/standard_domains.h"
#include "sql/types/type.h"

#define KIND_CHECKS
#include "sql/catalog/named/kinds.def"
#undef KIND_CHECKS

enum { MEMBERS_PER_EXTENSION = 1000 };

const struct named_kind named_kinds[OBJECT_KIND_END] = {
#define KIND(name, words, catalog, oid, prefix, where, holds, ...)                                 \
    [OBJECT_##name] = {words, oid, .place = KIND_##where, .data = KIND_DATA_##holds, __VA_ARGS__},
#include "sql/catalog/named/kinds.def"
};

uint32_t named_parent(const struct named_desc *n)
{
    return object_kind_is_in_schema(n->kind) ? n->schema_oid : n->database_oid;
}

const char *named_key(const struct named_desc *n)
{
    return n->kind == OBJECT_ROUTINE    ? n->routine->key
           : n->kind == OBJECT_OPERATOR ? n->op->key
           : n->kind == OBJECT_CAST     ? n->cast->key
           : n->member != NULL          ? n->member->key
                                        : n->name;
}

/* ---- finding ---- */

struct object *view_peek_named(const struct catalog_view *v, uint32_t oid)
{
    for (enum object_kind kind = OBJECT_TYPE; kind < OBJECT_KIND_END; kind++) {
        struct object *o = view_peek(v, kind, oid);

        if (o != NULL)
            return v->database_oid == 0 || o->named->database_oid == v->database_oid ? o : NULL;
    }
    return NULL;
}

const struct named_desc *catalog_peek_named(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek_named(v, oid);

    return o != NULL ? o->named : NULL;
}

const struct named_desc *catalog_pin_named(struct catalog_view *v, uint32_t oid)
{
    struct object *o = view_peek_named(v, oid);

    if (o == NULL)
        return NULL;
    view_pin_newest(v, o);
    return o->named;
}

status view_schemas_to_search(struct catalog_view *v, struct arena *a, const char *schema,
                              uint32_t **out, size_t *count)
{
    const struct schema_desc *one = NULL, **path = &one;

    if (schema == NULL) {
        TRY_RETURN(catalog_search_path(v, a, true, &path, count));
    } else {
        TRY_RETURN(catalog_check_usage(v, schema));
        TRY_RETURN(catalog_schema_by_name(v, schema, &one));
        *count = one != NULL;
    }
    *out = ARENA_ARRAY(a, uint32_t, *count + 1);
    for (size_t i = 0; i < *count; i++)
        (*out)[i] = path[i]->oid;
    return STATUS_OK;
}

status catalog_find_named(struct catalog_view *v, enum object_kind kind, const char *schema,
                          const char *name, const struct named_desc **out)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    uint32_t                   *parents = &v->database_oid, oid = stored_object_oid(name);
    size_t                      count = 1;

    TRY_RETURN(catalog_view_validate(v));
    if (object_kind_is_in_schema(kind))
        TRY_RETURN(view_schemas_to_search(v, a, schema, &parents, &count));
    for (size_t i = 0; i < count && oid == 0; i++)
        oid = view_find_name(v, kind, parents[i], name);
    *out = view_peek(v, kind, oid) != NULL ? catalog_pin_named(v, oid) : NULL;
    return STATUS_OK;
}

bool catalog_named_is_visible(struct catalog_view *v, const struct named_desc *n)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct named_desc    *found = NULL;
    uint32_t                    oid = n->oid;

    if (n->kind == OBJECT_ROUTINE)
        return catalog_routine_is_visible(v, n);
    if (n->kind == OBJECT_OPERATOR)
        return catalog_operator_is_visible(v, n);
    st_clear(catalog_find_named(v, n->kind, NULL, arena_strdup(a, n->name), &found));
    return found != NULL && found->oid == oid;
}

static int compare_oids(const void *a, const void *b, void *ctx)
{
    const struct named_desc *const *x = a, *const *y = b;

    (void)ctx;
    return ((*x)->oid > (*y)->oid) - ((*x)->oid < (*y)->oid);
}

/* `kind` 0: all kinds. `database` 0: all databases. */
static status list(struct catalog_view *v, struct arena *a, enum object_kind kind,
                   uint32_t database, const struct named_desc ***out, size_t *count)
{
    size_t capacity = 0;

    TRY_RETURN(catalog_view_validate(v));
    *out = NULL;
    *count = 0;
    for (enum object_kind each = OBJECT_TYPE; each < OBJECT_KIND_END; each++) {
        size_t          found = 0;
        struct object **objects =
            kind == 0 || kind == each ? view_list(v, a, each, database, &found) : NULL;

        for (size_t i = 0; i < found; i++) {
            ARENA_GROW(a, *out, *count, capacity);
            (*out)[(*count)++] = objects[i]->named;
        }
    }
    if (kind == 0 && *count > 1)
        sort_stable(v->catalog->heap, *out, *count, sizeof(struct named_desc *), compare_oids,
                    NULL);
    return STATUS_OK;
}

status catalog_list_named(struct catalog_view *v, struct arena *a, enum object_kind kind,
                          const struct named_desc ***out, size_t *count)
{
    return list(v, a, kind, v->database_oid, out, count);
}

status catalog_list_all_named(struct catalog_view *v, struct arena *a,
                              const struct named_desc ***out, size_t *count)
{
    return list(v, a, 0, 0, out, count);
}

/* ---- members of extensions ---- */

const struct named_desc *catalog_peek_extension(const struct catalog_view *v, uint32_t number)
{
    struct mention_cursor c = mentions_open(v, mention_of_extension(v->database_oid, number));
    const struct object  *o = mentions_next(&c);

    return o != NULL ? o->named : NULL;
}

const struct named_desc *catalog_builtin_extension(const struct catalog_view *v, uint32_t oid)
{
    if (oid < OID_FIRST_EXTENSION || v == NULL)
        return NULL;
    return catalog_peek_extension(v, (oid - OID_FIRST_EXTENSION) / MEMBERS_PER_EXTENSION);
}

uint32_t catalog_builtin_schema(const struct catalog_view *v, uint32_t oid)
{
    const struct named_desc *extension = catalog_builtin_extension(v, oid);

    if (oid < OID_FIRST_EXTENSION)
        return type_is_standard_domain(oid) ? OID_SCHEMA_INFORMATION : OID_SCHEMA_PG_CATALOG;
    return extension != NULL ? extension->schema_oid : 0;
}

static bool member_is_in(struct catalog_view *v, uint32_t oid, const char *schema)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct named_desc    *extension;
    uint32_t                   *schemas;
    size_t                      count = 0;

    st_clear(view_schemas_to_search(v, a, schema, &schemas, &count));
    extension = catalog_builtin_extension(v, oid);
    for (size_t i = 0; extension != NULL && i < count; i++)
        if (schemas[i] == extension->schema_oid)
            return true;
    return extension != NULL && stored_object_oid(schema) == extension->oid;
}

bool catalog_builtin_is_in(struct catalog_view *v, uint32_t oid, const char *schema)
{
    if (oid < OID_FIRST_EXTENSION)
        return schema == NULL || strcmp(schema, "pg_catalog") == 0;
    return catalog_builtin_extension(v, oid) != NULL && member_is_in(v, oid, schema);
}
