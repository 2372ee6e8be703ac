#include "sql/catalog/named/types.h"

#include "sql/catalog/change.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/standard_domains.h"
#include "sql/func/text/collated.h"
#include "sql/catalog/database_traits.h"
#include "sql/types/text/string.h"

/* The element type if an array is named after it, otherwise the type itself. */
static uint32_t named_after(uint32_t oid)
{
    const struct type *t;

    if (type_oid_is_user(oid))
        return user_type_element(oid);
    t = type_by_oid(oid);
    return t != NULL && t->element_oid != 0 && t->name[0] == '_' ? t->element_oid : oid;
}

static struct object *relation_of(const struct catalog_view *v, uint32_t type)
{
    struct object *o = view_peek(v, OBJECT_TABLE, row_type_relation(type));

    if (o == NULL || relation_row_type(o->table) == 0)
        return NULL;
    return v->database_oid == 0 || o->table->database_oid == 0 ||
                   o->table->database_oid == v->database_oid
               ? o
               : NULL;
}

bool catalog_type_place(const struct catalog_view *v, uint32_t oid, struct type_place *out)
{
    const struct object *o;

    oid = named_after(oid);
    if (!type_oid_is_user(oid)) {
        const struct type *t = type_by_oid(oid);

        *out = (struct type_place){t != NULL ? t->name : NULL, catalog_builtin_schema(v, oid),
                                   OID_ROLE_BOOTSTRAP};
        return t != NULL && out->schema_oid != 0;
    }
    if (v == NULL)
        return false;
    if ((o = relation_of(v, oid)) != NULL)
        *out = (struct type_place){o->table->name, o->table->schema_oid, o->table->owner_oid};
    else if ((o = view_peek_named(v, oid)) != NULL && o->kind == OBJECT_TYPE)
        *out = (struct type_place){o->named->name, o->named->schema_oid, o->named->owner_oid};
    else
        return false;
    return true;
}

/* ---- by name ---- */

static uint32_t user_type_in(const struct catalog_view *v, uint32_t schema, const char *name)
{
    const struct table_desc *t =
        catalog_peek_table(v, view_find_name(v, OBJECT_TABLE, schema, name));

    if (t != NULL && relation_row_type(t) != 0)
        return relation_row_type(t);
    return view_find_name(v, OBJECT_TYPE, schema, name);
}

static uint32_t type_in(const struct catalog_view *v, uint32_t schema, const char *name)
{
    const struct type *builtin = type_by_name(slice_cstr(name));
    uint32_t           oid;

    if (builtin != NULL && catalog_builtin_schema(v, builtin->oid) == schema)
        return builtin->oid;
    for (const char *rest = name; (oid = user_type_in(v, schema, rest)) == 0; rest++)
        if (*rest != '_')
            return 0;
    return user_type_in(v, schema, name) == oid ? oid : oid + OID_ARRAY_OFFSET;
}

status catalog_find_type(struct catalog_view *v, const char *schema, const char *name,
                         uint32_t *oid)
{
    const struct type *builtin = type_by_name(slice_cstr(name));
    struct type_place  place;

    /* pg_catalog is nearly always searched first, so the cache need not be validated. */
    *oid = builtin != NULL && builtin->oid < OID_FIRST_EXTENSION &&
                   !type_is_standard_domain(builtin->oid) &&
                   (schema != NULL ? strcmp(schema, "pg_catalog") == 0
                                   : v == NULL || !v->path_names_pg_catalog)
               ? builtin->oid
               : 0;
    if (*oid != 0 || v == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(v));
    if (builtin != NULL && stored_object_oid(schema) != 0) {
        *oid = catalog_builtin_is_in(v, builtin->oid, schema) ? builtin->oid : 0;
        return STATUS_OK;
    }
    if (stored_object_oid(name) != 0) {
        *oid = catalog_type_place(v, stored_object_oid(name), &place) ? stored_object_oid(name) : 0;
        return STATUS_OK;
    }
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    uint32_t                   *schemas;
    size_t                      count;

    TRY_RETURN(view_schemas_to_search(v, a, schema, &schemas, &count));
    for (size_t i = 0; i < count && *oid == 0; i++)
        *oid = type_in(v, schemas[i], name);
    return STATUS_OK;
}

/* ---- names ---- */

const char *catalog_type_name(const struct catalog_view *v, struct arena *a, uint32_t oid)
{
    struct type_place place;
    const char       *name;

    if (!catalog_type_place(v, oid, &place))
        return NULL;
    if (!type_oid_is_user(oid))
        return type_by_oid(oid)->name;
    name = arena_strdup(a, place.name);
    for (size_t i = 0; user_type_element(oid) != oid && i < NAME_BYTES_MAX &&
                       (i == 0 || user_type_in(v, place.schema_oid, name) != 0);
         i++)
        name = arena_cstr(a, name_cut(slice_cstr(arena_printf(a, "_%s", name))));
    return name;
}

static bool is_visible(struct catalog_view *v, struct arena *a, uint32_t oid)
{
    struct type_place place;
    uint32_t          found = 0;

    if (catalog_type_place(v, oid, &place))
        st_clear(catalog_find_type(v, NULL, arena_strdup(a, place.name), &found));
    return found == named_after(oid);
}

bool catalog_type_is_visible(struct catalog_view *v, uint32_t oid)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);

    return is_visible(v, a, oid);
}

/* `name` is that of the type, or of its element if it is an array. `v` NULL: for a stored text. */
static const char *qualified(const struct catalog_view *v, struct arena *a, const char *schema,
                             const char *name, uint32_t oid, int32_t typmod)
{
    const struct type *element = type_by_oid(named_after(oid));
    struct buf text    SCOPED(buf);

    buf_init_in(&text, a);
    if (schema != NULL) {
        catalog_quote(v, schema, &text);
        buf_put_u8(&text, '.');
    }
    catalog_quote(v, name, &text);
    if (typmod >= 0 && element != NULL && element->typmod_output != NULL)
        element->typmod_output(typmod, &text);
    buf_append_cstr(&text, named_after(oid) != oid ? "[]" : "");
    return arena_cstr(a, buf_slice(&text));
}

const char *catalog_type_format(struct catalog_view *v, struct arena *a, uint32_t oid,
                                int32_t typmod)
{
    const struct schema_desc *schema;
    struct type_place         place;

    if ((oid < OID_FIRST_USER && !type_is_standard_domain(oid)) || v == NULL)
        return type_format(a, oid, typmod);
    st_clear(catalog_view_validate(v));
    bool is_found = is_visible(v, a, oid);

    if (!catalog_type_place(v, oid, &place)) /* the internal collation type has no schema */
        return oid == OID_COLLATED || oid == OID_COLLATED_ARRAY ? type_format(a, oid, -1) : "???";
    schema = is_found ? NULL : catalog_peek_schema(v, place.schema_oid);
    return qualified(v, a, schema != NULL ? schema->name : NULL, place.name, oid, typmod);
}

const char *catalog_type_format_stored(const struct catalog_view *v, struct arena *a, uint32_t oid,
                                       int32_t typmod)
{
    const struct named_desc *extension = catalog_builtin_extension(v, oid);
    uint32_t                 element = named_after(oid);

    if (extension != NULL)
        return qualified(NULL, a, stored_object_name(a, extension->oid), type_by_oid(element)->name,
                         oid, typmod);
    if (type_oid_is_user(oid))
        return qualified(NULL, a, NULL, stored_object_name(a, element), oid, typmod);
    return type_format(a, oid, typmod);
}

/* ---- what ALTER can change ---- */

status catalog_type_desc(struct sql_context *c, uint32_t oid, const struct named_desc **out)
{
    if (c->catalog == NULL)
        return type_is_gone(oid);
    TRY_RETURN(catalog_view_validate(c->catalog));
    *out = catalog_pin_type(c->catalog, oid);
    return *out != NULL && (*out)->kind == OBJECT_TYPE ? STATUS_OK : type_is_gone(oid);
}

status catalog_composite_shape(struct sql_context *c, struct arena *a, uint32_t type,
                               const struct record_shape **out)
{
    const struct object *o;
    struct record_shape *shape;
    size_t               capacity;

    TRY_RETURN(catalog_view_validate(c->catalog));
    o = relation_of(c->catalog, type);
    if (o == NULL)
        return type_is_gone(type);
    capacity = o->table->column_count + 1;
    shape = ARENA_NEW(a, struct record_shape);
    *shape = (struct record_shape){.type = type,
                                   .names = ARENA_ARRAY(a, const char *, capacity),
                                   .types = ARENA_ARRAY(a, uint32_t, capacity),
                                   .typmods = ARENA_ARRAY(a, int32_t, capacity),
                                   .collations = ARENA_ARRAY(a, uint32_t, capacity),
                                   .numbers = ARENA_ARRAY(a, int16_t, capacity)};
    for (size_t i = 0; i < o->table->column_count; i++) {
        const struct column_desc *column = &o->table->columns[i];

        if (column->dropped)
            continue;
        shape->names[shape->count] = arena_strdup(a, column->name);
        shape->types[shape->count] = column->type;
        shape->typmods[shape->count] = column->typmod;
        shape->collations[shape->count] = column->collation;
        shape->numbers[shape->count++] = column->number;
    }
    *out = shape;
    return STATUS_OK;
}

/* ---- domains ---- */

const struct table_desc *domain_as_table(struct arena *a, const struct named_desc *domain)
{
    struct table_desc  *t = ARENA_NEW(a, struct table_desc);
    struct column_desc *value = ARENA_NEW(a, struct column_desc);

    *value = (struct column_desc){.number = 1,
                                  .name = "value",
                                  .type = domain->type.over,
                                  .typmod = domain->type.typmod,
                                  .collation = type_by_oid(domain->type.over)->collation};
    *t = (struct table_desc){
        .kind = RELATION_COMPOSITE, .name = "........domain", .column_count = 1, .columns = value};
    return t;
}

bool domain_has_constraints(const struct catalog_view *v, uint32_t oid)
{
    const struct named_desc *n;

    for (; (n = catalog_peek_named(v, oid)) != NULL && n->type.kind == TYPE_DOMAIN;
         oid = n->type.over)
        if (n->type.not_null || n->type.check_count > 0)
            return true;
    return standard_domain(oid) != NULL && standard_domain(oid)->type.check_count > 0;
}

void **catalog_domain_memo(struct catalog_view *v, uint32_t oid, struct arena **arena)
{
    uint64_t key = object_key(OBJECT_KIND_END, oid); /* no descriptor has it */
    void   **memo = umap_get(&v->pinned, key);

    if (memo == NULL) {
        memo = ARENA_NEW(v->arena, void *);
        umap_put(&v->pinned, key, memo);
    }
    *arena = v->arena;
    return memo;
}
