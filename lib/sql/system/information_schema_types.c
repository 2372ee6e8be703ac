/* information_schema: how it describes a data type, and its views of domains and composite
 * types. */
#include "sql/access/access.h"
#include "sql/catalog/named/standard_domains.h"
#include "sql/system/type_rows.h"
#include "sql/catalog/named/collation.h"
#include "sql/types/text/bits.h"
#include "sql/types/datetime/calendar.h"

/* Find a column by name. Several views describe a type with the same columns, at different
 * positions. */
static size_t at(const struct rows *r, const char *name)
{
    const struct column_desc *c = table_column_by_name(r->table, name);

    ASSERT(c != NULL);
    return (size_t)c->number - 1;
}

/* The three columns that begin with `first`: catalog, schema and name. */
static void put_name(struct rows *r, const char *first, uint32_t schema, const char *name)
{
    size_t                      catalog = at(r, first);
    const struct database_desc *database = catalog_own_database(r->v);

    row_text(r, catalog, database != NULL ? database->name : r->c->database);
    row_text(r, catalog + 1, row_schema_name(r, schema));
    row_text(r, catalog + 2, name);
}

static void put_type_name(struct rows *r, const char *first, uint32_t type)
{
    struct type_place place;

    if (catalog_type_place(r->v, type, &place))
        put_name(r, first, place.schema_oid, catalog_type_name(r->v, r->a, type));
}

/* ---- data types ---- */

enum { TYPMOD_HEADER = 4 };

static void number_precision(struct rows *r, int64_t precision, int64_t radix)
{
    row_int(r, at(r, "numeric_precision"), precision);
    row_int(r, at(r, "numeric_precision_radix"), radix);
}

/* "DAY TO SECOND", and the digits of the seconds. */
static void interval_columns(struct rows *r, int32_t typmod)
{
    static const size_t before = sizeof "interval " - 1;
    const char         *name;
    char               *fields;

    row_int(r, at(r, "datetime_precision"),
            typmod < 0 || (typmod & 0xffff) == 0xffff ? 6 : typmod & 0xffff);
    if (interval_fields(typmod) == INTERVAL_ALL_FIELDS)
        return;
    name = type_format(r->a, OID_INTERVAL, typmod);
    fields = arena_strdup(r->a, name + before);
    for (char *p = fields; *p != '\0'; p++)
        *p = (char)(*p >= 'a' && *p <= 'z' ? *p - 32 : *p);
    row_text(r, at(r, "interval_type"), fields);
}

static void put_sizes(struct rows *r, uint32_t type, int32_t typmod)
{
    switch (type) {
    case OID_BPCHAR:
    case OID_VARCHAR:
        if (typmod >= TYPMOD_HEADER)
            row_int(r, at(r, "character_maximum_length"), typmod - TYPMOD_HEADER);
        FALLTHROUGH;
    case OID_TEXT:
        row_int(r, at(r, "character_octet_length"),
                typmod >= TYPMOD_HEADER ? 4 * (int64_t)(typmod - TYPMOD_HEADER) : 1073741824);
        break;
    case OID_BIT:
    case OID_VARBIT:
        if (typmod >= 0)
            row_int(r, at(r, "character_maximum_length"), typmod);
        break;
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
        number_precision(r, type == OID_INT2 ? 16 : type == OID_INT4 ? 32 : 64, 2);
        row_int(r, at(r, "numeric_scale"), 0);
        break;
    case OID_FLOAT4:
    case OID_FLOAT8:
        number_precision(r, type == OID_FLOAT4 ? 24 : 53, 2);
        break;
    case OID_NUMERIC:
        row_int(r, at(r, "numeric_precision_radix"), 10);
        if (typmod >= TYPMOD_HEADER) {
            number_precision(r, (typmod - TYPMOD_HEADER) >> 16 & 0xffff, 10);
            row_int(r, at(r, "numeric_scale"), (typmod - TYPMOD_HEADER) & 0x7ff);
        }
        break;
    case OID_DATE:
        row_int(r, at(r, "datetime_precision"), 0);
        break;
    case OID_TIME:
    case OID_TIMETZ:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        row_int(r, at(r, "datetime_precision"), typmod >= 0 ? typmod : 6);
        break;
    case OID_INTERVAL:
        interval_columns(r, typmod);
        break;
    default:
        break;
    }
}

static void put_data_type(struct rows *r, const char *first_of_name, uint32_t type, int32_t typmod)
{
    const struct type *t = type_by_oid(type);

    row_text(r, at(r, "data_type"),
             t->element_oid != 0 && t->name[0] == '_'           ? "ARRAY"
             : type >= OID_FIRST_USER || t->kind == TYPE_DOMAIN ? "USER-DEFINED"
                                                                : t->sql_name);
    put_sizes(r, type, typmod);
    put_type_name(r, first_of_name, type);
}

/* Returns NULL if the type is not a domain. */
static const struct named_desc *domain_of(const struct rows *r, uint32_t type)
{
    return type_base_oid(type) != type ? catalog_pin_type(r->v, type) : NULL;
}

void row_describe_column_type(struct rows *r, const struct column_desc *c)
{
    const struct named_desc *domain = domain_of(r, c->type);

    if (c->collation != OID_COLLATION_DEFAULT)
        row_collation_name(r, at(r, "collation_catalog"), c->collation);
    if (domain == NULL) {
        put_data_type(r, "udt_catalog", c->type, c->typmod);
        return;
    }
    put_data_type(r, "udt_catalog", domain->type.over, domain->type.typmod);
    put_type_name(r, "domain_catalog", c->type);
    if (domain->type.not_null)
        row_text(r, at(r, "is_nullable"), "NO");
}

/* ---- domains ---- */

typedef status domain_fn(struct rows *r, const struct named_desc *domain);

static bool owns(const struct rows *r, uint32_t type)
{
    struct type_place place;

    return catalog_type_place(r->v, type, &place) &&
           access_has_role(r->v, r->c->user_oid, place.owner_oid);
}

static bool may_use(const struct rows *r, uint32_t type)
{
    return owns(r, type) || access_has(r->v, r->c->user_oid, ACL_ON_TYPE, type, ACL_USAGE);
}

static status each_domain(struct rows *r, domain_fn *fn)
{
    const struct named_desc **types;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++)
        if (types[i]->type.kind == TYPE_DOMAIN && may_use(r, types[i]->oid))
            TRY_RETURN(fn(r, types[i]));
    for (size_t i = 0; standard_domain_at(i) != NULL; i++)
        TRY_RETURN(fn(r, standard_domain_at(i)));
    return STATUS_OK;
}

static status domain_row(struct rows *r, const struct named_desc *n)
{
    const char *shown;

    TRY_RETURN(domain_text_print(r->c, r->a, n, n->type.default_text, false, &shown));
    row_begin(r);
    put_name(r, "domain_catalog", n->schema_oid, n->name);
    put_data_type(r, "udt_catalog", n->type.over, n->type.typmod);
    if (n->type.over < OID_FIRST_USER &&
        !type_is_standard_domain(n->type.over)) /* this view names an array type */
        row_text(r, COLUMN_AT(domains, data_type), type_format(r->a, n->type.over, -1));
    row_text(r, COLUMN_AT(domains, domain_default), shown);
    row_text(r, COLUMN_AT(domains, dtd_identifier), "1");
    return row_end(r);
}

static status constraint_rows(struct rows *r, const struct named_desc *n)
{
    for (size_t i = 0; i < n->type.check_count; i++) {
        row_begin(r);
        put_name(r, "constraint_catalog", n->schema_oid, n->type.checks[i].name);
        put_name(r, "domain_catalog", n->schema_oid, n->name);
        row_text(r, COLUMN_AT(domain_constraints, is_deferrable), "NO");
        row_text(r, COLUMN_AT(domain_constraints, initially_deferred), "NO");
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status clause_rows(struct rows *r, const struct named_desc *n)
{
    for (size_t i = 0; owns(r, n->oid) && i < n->type.check_count; i++) {
        const char *shown;

        TRY_RETURN(domain_text_print(r->c, r->a, n, n->type.checks[i].text, false, &shown));
        row_begin(r);
        put_name(r, "constraint_catalog", n->schema_oid, n->type.checks[i].name);
        row_text(r, COLUMN_AT(check_constraints, check_clause), check_clause_of(r, shown));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status base_row(struct rows *r, const struct named_desc *n)
{
    if (!owns(r, n->type.over))
        return STATUS_OK;
    row_begin(r);
    put_type_name(r, "udt_catalog", n->type.over);
    put_name(r, "domain_catalog", n->schema_oid, n->name);
    return row_end(r);
}

status scan_domains(struct rows *r)
{
    return each_domain(r, domain_row);
}

status scan_domain_constraints(struct rows *r)
{
    return each_domain(r, constraint_rows);
}

status scan_domain_udt_usage(struct rows *r)
{
    return each_domain(r, base_row);
}

status domain_check_clause_rows(struct rows *r)
{
    return each_domain(r, clause_rows);
}

/* ---- columns and attributes ---- */

typedef status column_fn(struct rows *r, const struct table_desc *t, const struct column_desc *c);

/* Visit the columns of composite types, or those of tables and views. */
static status each_column(struct rows *r, bool of_types, column_fn *fn)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = list[i];

        if (relation_row_type(t) == 0 || relation_is_materialized(t) ||
            (t->kind == RELATION_COMPOSITE) != of_types)
            continue;
        for (size_t k = 0; k < t->column_count; k++)
            if (!t->columns[k].dropped)
                TRY_RETURN(fn(r, t, &t->columns[k]));
    }
    return STATUS_OK;
}

static status usage_row(struct rows *r, const struct table_desc *t, const struct column_desc *c,
                        const char *first, uint32_t type)
{
    if (!owns(r, type))
        return STATUS_OK;
    row_begin(r);
    put_type_name(r, first, type);
    put_name(r, "table_catalog", t->schema_oid, t->name);
    row_text(r, at(r, "column_name"), c->name);
    return row_end(r);
}

static status domain_usage_row(struct rows *r, const struct table_desc *t,
                               const struct column_desc *c)
{
    return domain_of(r, c->type) != NULL ? usage_row(r, t, c, "domain_catalog", c->type)
                                         : STATUS_OK;
}

static status type_usage_row(struct rows *r, const struct table_desc *t,
                             const struct column_desc *c)
{
    const struct named_desc *domain = domain_of(r, c->type);

    return usage_row(r, t, c, "udt_catalog", domain != NULL ? domain->type.over : c->type);
}

static status attribute_row(struct rows *r, const struct table_desc *t, const struct column_desc *c)
{
    const struct named_desc *domain = domain_of(r, c->type);

    if (!may_use(r, relation_row_type(t)))
        return STATUS_OK;
    row_begin(r);
    put_name(r, "udt_catalog", t->schema_oid, t->name);
    row_text(r, COLUMN_AT(attributes, attribute_name), c->name);
    row_int(r, COLUMN_AT(attributes, ordinal_position), c->number);
    row_text(r, COLUMN_AT(attributes, is_nullable),
             domain != NULL && domain->type.not_null ? "NO" : "YES");
    put_data_type(r, "attribute_udt_catalog", c->type, c->typmod);
    if (domain != NULL)
        put_sizes(r, domain->type.over, domain->type.typmod);
    row_text(r, COLUMN_AT(attributes, dtd_identifier), arena_printf(r->a, "%d", c->number));
    row_text(r, COLUMN_AT(attributes, is_derived_reference_attribute), "NO");
    return row_end(r);
}

status scan_column_domain_usage(struct rows *r)
{
    return each_column(r, false, domain_usage_row);
}

status scan_column_udt_usage(struct rows *r)
{
    return each_column(r, false, type_usage_row);
}

status scan_attributes(struct rows *r)
{
    return each_column(r, true, attribute_row);
}

status scan_user_defined_types(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (list[i]->kind != RELATION_COMPOSITE || !may_use(r, relation_row_type(list[i])))
            continue;
        row_begin(r);
        put_name(r, "user_defined_type_catalog", list[i]->schema_oid, list[i]->name);
        row_text(r, COLUMN_AT(user_defined_types, user_defined_type_category), "STRUCTURED");
        row_text(r, COLUMN_AT(user_defined_types, is_instantiable), "YES");
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- the data type descriptors of the other views ---- */

/* The columns of a view in which each row has one descriptor. The first three name its object, and
 * its type has three names from `type` on. */
static const struct descriptor_source {
    const char *view, *object_type, *type;
} sources[] = {
    {"attributes", "USER-DEFINED TYPE", "attribute_udt_catalog"},
    {"columns", "TABLE", "udt_catalog"},
    {"domains", "DOMAIN", "udt_catalog"},
    {"parameters", "ROUTINE", "udt_catalog"},
    {"routines", "ROUTINE", "type_udt_catalog"},
};

struct descriptor_sink {
    struct row_sink                 sink;
    struct rows                    *r;
    const struct descriptor_source *source;
    size_t                          identifier, type, collation; /* positions in the source */
    size_t                          domain;                      /* likewise; 0: it has none */
};

static void copy_columns(struct rows *r, size_t to, const datum *values, const bool *nulls,
                         size_t count)
{
    memcpy(r->values + to, values, count * sizeof *values);
    memcpy(r->nulls + to, nulls, count);
}

/* Begin a row of data_type_privileges. Its columns are also the first ones of element_types. */
static void begin_descriptor(const struct descriptor_sink *s, const datum *values,
                             const bool *nulls)
{
    row_begin(s->r);
    copy_columns(s->r, 0, values, nulls, 3);
    row_text(s->r, COLUMN_AT(data_type_privileges, object_type), s->source->object_type);
    copy_columns(s->r, COLUMN_AT(data_type_privileges, dtd_identifier), values + s->identifier,
                 nulls + s->identifier, 1);
}

static status descriptor_row(struct row_sink *sink, const datum *values, const bool *nulls)
{
    const struct descriptor_sink *s = CONTAINER_OF(sink, struct descriptor_sink, sink);

    begin_descriptor(s, values, nulls);
    return row_end(s->r);
}

static status element_row(struct row_sink *sink, const datum *values, const bool *nulls)
{
    const struct descriptor_sink *s = CONTAINER_OF(sink, struct descriptor_sink, sink);
    struct rows                  *r = s->r;
    const datum                  *names = values + s->type;
    uint32_t                      type = 0;

    if (nulls[s->type + 2] || nulls[s->identifier] || (s->domain != 0 && !nulls[s->domain]) ||
        !slice_starts_with(names[2].s, SLICE_LIT("_")))
        return STATUS_OK;
    /* The type's schema may be one that the user cannot search. */
    const struct name_guards *guards = r->v->guards;

    r->v->guards = NULL;
    status st =
        catalog_find_type(r->v, arena_cstr(r->a, names[1].s), arena_cstr(r->a, names[2].s), &type);

    r->v->guards = guards;
    TRY_RETURN(st);
    const struct type *array = type != 0 ? type_by_oid(type) : NULL;

    if (array == NULL || array->kind == TYPE_DOMAIN || array->element_oid == 0)
        return STATUS_OK;
    const struct type *element = type_by_oid(array->element_oid);

    begin_descriptor(s, values, nulls);
    row_text(r, COLUMN_AT(element_types, data_type),
             element->oid >= OID_FIRST_USER || element->kind == TYPE_DOMAIN ? "USER-DEFINED"
                                                                            : element->sql_name);
    copy_columns(r, COLUMN_AT(element_types, collation_catalog), values + s->collation,
                 nulls + s->collation, 3);
    put_type_name(r, "udt_catalog", element->oid);
    row_text(r, COLUMN_AT(element_types, dtd_identifier),
             arena_printf(r->a, "a%.*s", SLICE_FMT(values[s->identifier].s)));
    return row_end(r);
}

/* Find a column of a source, and request it with the `count` - 1 that follow it. */
static size_t read_columns(const struct table_desc *view, bool *reads, const char *first,
                           size_t count)
{
    const struct column_desc *c = table_column_by_name(view, first);

    ASSERT(c != NULL);
    memset(reads + c->number - 1, true, count);
    return (size_t)c->number - 1;
}

static status each_descriptor(struct rows *r,
                              status (*row)(struct row_sink *, const datum *, const bool *))
{
    for (const struct descriptor_source *x = sources; x < sources + ARRAY_LEN(sources); x++) {
        const struct table_desc *view;

        TRY_RETURN(catalog_table_by_name(r->v, "information_schema", x->view, &view));
        bool                  *reads = ARENA_ARRAY(r->a, bool, view->column_count);
        struct descriptor_sink s = {.sink = {.row = row, .reads = reads},
                                    .r = r,
                                    .source = x,
                                    .identifier = read_columns(view, reads, "dtd_identifier", 1),
                                    .type = read_columns(view, reads, x->type, 3),
                                    .collation = read_columns(view, reads, "collation_catalog", 3),
                                    .domain = strcmp(x->view, "columns") == 0
                                                  ? read_columns(view, reads, "domain_name", 1)
                                                  : 0};

        memset(reads, true, 3);
        TRY_RETURN(system_scan(r->c, r->a, view, -1, NULL, &s.sink));
    }
    return STATUS_OK;
}

status scan_data_type_privileges(struct rows *r)
{
    return each_descriptor(r, descriptor_row);
}

status scan_element_types(struct rows *r)
{
    return each_descriptor(r, element_row);
}
