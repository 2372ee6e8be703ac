#include "sql/catalog/named/collation.h"

#include "base/hmap.h"
#include "sql/catalog/database_traits.h"
#include "sql/types/user.h"
#include "sql/types/type.h"

#define ICU_SUFFIX "-x-icu"

enum { OID_FIRST_ICU = 12342 };

static const struct {
    uint32_t    oid;
    const char *name, *locale;
} by_bytes[] = {{OID_COLLATION_DEFAULT, "default", ""},
                {OID_COLLATION_C, "C", "C"},
                {OID_COLLATION_POSIX, "POSIX", "POSIX"},
                {12340, "ucs_basic", "C"},
                {12341, "C.utf8", "C.utf8"}};

static const char locales[][20] = {
#include "sql/catalog/builtin/locales.def"
};

/* ---- lookups ---- */

/* Consume a zero-terminated string. Returns an empty string if it is damaged. */
static const char *take_text(struct arena *a, slice *data)
{
    size_t size = data->size > 0 ? strnlen(data->data, data->size) : 0;
    slice  text = slice_make(data->data, size);

    *data = slice_from(*data, size + 1);
    return arena_cstr(a, text);
}

static bool read_stored(struct arena *a, const struct named_desc *n, struct collation *out)
{
    slice data;

    if (n == NULL || n->kind != OBJECT_COLLATION || n->data.size < 2)
        return false;
    out->schema_oid = n->schema_oid;
    out->owner_oid = n->owner_oid;
    out->name = arena_strdup(a, n->name);
    out->provider = (enum collation_provider)n->data.data[0];
    out->is_deterministic = n->data.data[1] != 0;
    data = slice_from(n->data, 2);
    out->locale = take_text(a, &data);
    out->ctype = take_text(a, &data);
    out->version = take_text(a, &data);
    return true;
}

slice collation_data(struct arena *a, const struct collation *c)
{
    const char     *texts[] = {c->locale, c->ctype, c->version};
    struct buf data SCOPED(buf);

    buf_init(&data, arena_heap(a));
    buf_put_u8(&data, (uint8_t)c->provider);
    buf_put_u8(&data, c->is_deterministic);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        buf_append(&data, texts[i], strlen(texts[i]) + 1);
    return arena_copy(a, buf_slice(&data));
}

const char *collation_default_locale(const struct catalog_view *v, struct arena *a)
{
    const struct database_desc *d = v != NULL ? catalog_own_database(v) : NULL;

    return d != NULL && d->locale != NULL ? arena_strdup(a, d->locale) : NULL;
}

bool collation_same_locale(const char *x, const char *y)
{
    return x == NULL || y == NULL ? x == y : strcmp(x, y) == 0;
}

bool collation_by_oid(const struct catalog_view *v, struct arena *a, uint32_t oid,
                      struct collation *out)
{
    *out = (struct collation){
        oid, OID_SCHEMA_PG_CATALOG, OID_ROLE_BOOTSTRAP, "?", PROVIDER_LIBC, true, "", "", ""};
    for (size_t i = 0; i < ARRAY_LEN(by_bytes); i++) {
        if (by_bytes[i].oid == oid) {
            out->name = by_bytes[i].name;
            out->locale = out->ctype = by_bytes[i].locale;
            out->provider = oid == OID_COLLATION_DEFAULT ? PROVIDER_DEFAULT : PROVIDER_LIBC;
            return true;
        }
    }
    if (oid - OID_FIRST_ICU >= ARRAY_LEN(locales))
        return v != NULL && read_stored(a, catalog_peek_named(v, oid), out);
    out->provider = PROVIDER_ICU;
    out->locale = locales[oid - OID_FIRST_ICU];
    out->name = arena_printf(a, "%s" ICU_SUFFIX, out->locale);
    return true;
}

uint32_t collation_builtin_at(size_t position)
{
    if (position < ARRAY_LEN(by_bytes))
        return by_bytes[position].oid;
    position -= ARRAY_LEN(by_bytes);
    return position < ARRAY_LEN(locales) ? OID_FIRST_ICU + (uint32_t)position : 0;
}

/* Returns 0 if not found. */
static uint32_t builtin_by_name(const char *name)
{
    size_t size = strlen(name) - strlen(ICU_SUFFIX);

    for (size_t i = 0; i < ARRAY_LEN(by_bytes); i++)
        if (strcmp(by_bytes[i].name, name) == 0)
            return by_bytes[i].oid;
    if (size >= sizeof *locales || strcmp(name + size, ICU_SUFFIX) != 0)
        return 0;
    for (uint32_t i = 0; i < ARRAY_LEN(locales); i++)
        if (slice_eq_cstr(slice_make(name, size), locales[i]))
            return OID_FIRST_ICU + i;
    return 0;
}

status collation_find(struct catalog_view *v, const char *schema, const char *name, uint32_t *oid)
{
    const struct named_desc *n = NULL;

    *oid = schema == NULL || strcmp(schema, "pg_catalog") == 0 ? builtin_by_name(name) : 0;
    if (*oid == 0 && v != NULL)
        TRY_RETURN(catalog_find_named(v, OBJECT_COLLATION, schema, name, &n));
    if (*oid == 0 && n == NULL && (schema == NULL || strcmp(schema, "pg_catalog") == 0) &&
        traits_have(catalog_traits(v), SINCE_17_COLLATIONS))
        *oid = builtin_by_name(strcmp(name, "pg_c_utf8") == 0 ? "C.utf8"
                               : strcmp(name, "unicode") == 0 ? "und" ICU_SUFFIX
                                                              : name);
    if (*oid - OID_FIRST_ICU < ARRAY_LEN(locales) && catalog_is_sql_ascii(v))
        *oid = 0;
    if (n != NULL)
        *oid = n->oid;
    if (*oid != 0)
        return STATUS_OK;
    return status_new(ST_UNDEFINED_OBJECT,
                      "collation \"%s%s%s\" for encoding \"%s\" does not exist",
                      schema != NULL ? schema : "", schema != NULL ? "." : "", name,
                      database_encoding_name(catalog_is_sql_ascii(v)));
}

/* ---- names ---- */

const char *collation_label(const struct catalog_view *v, struct arena *a, uint32_t oid)
{
    struct collation c;

    collation_by_oid(v, a, oid, &c);
    return c.name;
}

bool collation_is_visible(struct catalog_view *v, const struct collation *c)
{
    const struct named_desc *n = c->oid >= OID_FIRST_USER ? catalog_pin_named(v, c->oid) : NULL;

    return n == NULL || (builtin_by_name(c->name) == 0 && catalog_named_is_visible(v, n));
}

void collation_put_name(struct catalog_view *v, struct arena *a, uint32_t oid, bool is_for_storage,
                        struct buf *out)
{
    struct collation c;

    collation_by_oid(v, a, oid, &c);
    if (is_for_storage && oid >= OID_FIRST_USER) {
        c.name = stored_object_name(a, oid);
    } else if (!collation_is_visible(v, &c) && catalog_peek_schema(v, c.schema_oid) != NULL) {
        catalog_quote(v, catalog_peek_schema(v, c.schema_oid)->name, out);
        buf_put_u8(out, '.');
    }
    catalog_quote(v, c.name, out);
}

bool collation_put_known_name(struct catalog_view *v, uint32_t oid, struct buf *out)
{
    struct arena *a  SCOPED(arena) = arena_new(out->heap, NULL);
    struct collation c;

    if (!collation_by_oid(v, a, oid, &c))
        return false;
    collation_put_name(v, a, oid, false, out);
    return true;
}

/* ---- keys ---- */

static bool is_nondeterministic(const struct catalog_view *v, uint32_t oid)
{
    const struct named_desc *n = oid >= OID_FIRST_USER ? catalog_peek_named(v, oid) : NULL;

    return n != NULL && n->data.size >= 2 && n->data.data[1] == 0;
}

/* Type nesting is limited, so the recursion is safe. `seen` has the relations whose row types were
 * already searched, because the number of paths to one can double with each level. */
static bool search_fields(const struct catalog_view *v, uint32_t oid, struct umap *seen)
{
    const struct type       *type = type_oid_is_user(oid) ? type_by_oid(type_base_oid(oid)) : NULL;
    const struct table_desc *row;

    if (type != NULL && type->category == 'A')
        return search_fields(v, type->element_oid, seen);
    if (type == NULL || type->kind != TYPE_COMPOSITE || umap_has(seen, type->oid))
        return false;
    umap_put(seen, type->oid, NULL);
    row = catalog_peek_table(v, row_type_relation(type->oid));
    for (size_t i = 0; row != NULL && i < row->column_count; i++)
        if (!row->columns[i].dropped && (is_nondeterministic(v, row->columns[i].collation) ||
                                         search_fields(v, row->columns[i].type, seen)))
            return true;
    return false;
}

static bool collates_a_field(const struct catalog_view *v, const struct table_desc *t,
                             const struct index_desc *x, const struct index_part *p)
{
    struct umap seen;
    bool        found;

    umap_init(&seen, NULL);
    found = x->collates_fields &&
            search_fields(v, p->column != 0 ? t->columns[p->column - 1].type : p->type, &seen);
    umap_deinit(&seen);
    return found;
}

/* Only plain strings in plain indexes are stored as sort keys. */
static bool needs_bytes(const struct table_desc *t, const struct index_desc *x,
                        const struct index_part *p)
{
    const struct type *type =
        type_by_oid(p->column != 0 ? t->columns[p->column - 1].type : p->type);

    return x == t->indexes || p->exclusion_operator != 0 ||
           (x->unique && type != NULL && type->category == 'A');
}

static uint32_t collation_of_part(const struct table_desc *t, const struct index_part *p)
{
    return p->collation != 0 || p->column == 0 ? p->collation : t->columns[p->column - 1].collation;
}

/* The pattern classes order by bytes, so that they support LIKE. */
bool collation_default_orders(const struct table_desc *t, const struct index_desc *x,
                              const struct index_part *p, uint32_t collation)
{
    uint32_t type = type_base_oid(p->column != 0 ? t->columns[p->column - 1].type : p->type);

    if (p->column != 0 || p->collation != 0)
        collation = collation_of_part(t, p);
    return collation == OID_COLLATION_DEFAULT && x->method == METHOD_BTREE &&
           p->exclusion_operator == 0 &&
           (p->operator_class == NULL || strstr(p->operator_class, "_pattern_ops") == NULL) &&
           (type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_NAME);
}

bool collation_needs_sort_keys(const struct catalog_view *v, const struct table_desc *t,
                               const struct index_desc *x)
{
    for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++)
        if (is_nondeterministic(v, collation_of_part(t, p)) || collates_a_field(v, t, x, p))
            return true;
    return false;
}

static bool has_nondeterministic_part(const struct catalog_view *v, const struct table_desc *t,
                                      const struct index_desc *x)
{
    for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++)
        if ((needs_bytes(t, x, p) && is_nondeterministic(v, collation_of_part(t, p))) ||
            ((x == t->indexes || p->exclusion_operator != 0) && collates_a_field(v, t, x, p)))
            return true;
    return false;
}

static bool has_nondeterministic_column(const struct catalog_view *v, const struct table_desc *t,
                                        const int16_t *columns, size_t count)
{
    for (size_t i = 0; t != NULL && i < count; i++)
        if ((size_t)columns[i] <= t->column_count &&
            is_nondeterministic(v, t->columns[columns[i] - 1].collation))
            return true;
    return false;
}

static bool refers_to_sort_keys(const struct catalog_view *v, const struct table_desc *to,
                                const struct constraint_desc *k)
{
    for (size_t i = 0; to != NULL && i < to->index_count; i++) {
        const struct index_desc *x = &to->indexes[i];

        for (size_t part = 0; x->oid == k->index_oid && part < x->part_count; part++)
            if (collates_a_field(v, to, x, &x->parts[part]))
                return true;
    }
    return false;
}

/* Considers the foreign keys of `from` that involve `t`, which is newer than the view's version. */
static bool has_nondeterministic_reference(const struct catalog_view *v,
                                           const struct table_desc   *from,
                                           const struct table_desc   *t)
{
    for (size_t i = 0; from != NULL && i < from->constraint_count; i++) {
        const struct constraint_desc *k = &from->constraints[i];
        const struct table_desc      *to;

        if (k->kind != CONSTRAINT_FOREIGN)
            continue;
        to = k->ref_table_oid == t->oid ? t : catalog_peek_table(v, k->ref_table_oid);
        if (has_nondeterministic_column(v, from, k->columns, k->column_count) ||
            has_nondeterministic_column(v, to, k->ref_columns, k->column_count) ||
            refers_to_sort_keys(v, to, k))
            return true;
    }
    return false;
}

status collation_check_keys(const struct catalog_view *v, const struct table_desc *t)
{
    bool found = has_nondeterministic_reference(v, t, t);

    if (t->index_count > 0 && collation_needs_sort_keys(v, t, t->indexes))
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "changing a primary key to a nondeterministic collation is not supported"),
            "Drop the primary key, change the column, and add the key again.");
    for (size_t i = 0; i < t->index_count; i++)
        found |= has_nondeterministic_part(v, t, &t->indexes[i]);
    for (size_t i = 0; i < t->inbound_count; i++)
        if (t->inbound[i].table_oid != t->oid)
            found |= has_nondeterministic_reference(
                v, catalog_peek_table(v, t->inbound[i].table_oid), t);
    if (!found)
        return STATUS_OK;
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "nondeterministic collations are not supported in "
                                  "foreign keys, exclusion constraints and unique arrays"),
                       "Use the type citext.");
}
