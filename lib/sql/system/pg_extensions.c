/* The rows of pg_extension and the related views. */
#include "sql/system/pg_extensions.h"

#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/named/routine.h"
#include "sql/extension/members.h"
#include "sql/func/implement.h"
#include "sql/search/objects.h"

/* Returns NULL if the extension is not installed in the database. */
static const struct named_desc *installed(const struct rows *r, const struct extension *e)
{
    static const struct named_desc plpgsql = {.oid = OID_EXTENSION_PLPGSQL,
                                              .schema_oid = OID_SCHEMA_PG_CATALOG,
                                              .owner_oid = OID_ROLE_BOOTSTRAP};

    return e->number == EXTENSION_PLPGSQL
               ? &plpgsql
               : catalog_builtin_extension(r->v, OID_FIRST_EXTENSION + 1000 * e->number);
}

static bool is_relocatable(const struct extension *e)
{
    return e->number != EXTENSION_PLPGSQL && e->tables == NULL;
}

/* Dumps have all rows of the extension's relations. */
static status row_configuration(struct rows *r, const struct named_desc *n)
{
    size_t count = n->data.size / sizeof(uint32_t);
    datum *oids = ARENA_ARRAY(r->a, datum, count + 1),
          *conditions = ARENA_ARRAY(r->a, datum, count + 1);

    for (size_t i = 0; i < count; i++) {
        oids[i].i = get_u32le(n->data.data + i * sizeof(uint32_t));
        conditions[i].s = SLICE_LIT("");
    }
    TRY_RETURN(row_array(r, COLUMN_AT(pg_extension, extconfig), OID_OID, oids, count));
    return row_array(r, COLUMN_AT(pg_extension, extcondition), OID_TEXT, conditions, count);
}

status scan_pg_extension(struct rows *r)
{
    const struct extension *e;

    TRY_RETURN(catalog_view_validate(r->v));
    for (size_t i = 0; (e = extension_at(i)) != NULL; i++) {
        const struct named_desc *n = installed(r, e);

        if (n == NULL)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_extension, oid), n->oid);
        row_text(r, COLUMN_AT(pg_extension, extname), e->name);
        row_int(r, COLUMN_AT(pg_extension, extowner), n->owner_oid);
        row_int(r, COLUMN_AT(pg_extension, extnamespace),
                is_relocatable(e) ? n->schema_oid : OID_SCHEMA_PG_CATALOG);
        row_bool(r, COLUMN_AT(pg_extension, extrelocatable), is_relocatable(e));
        if (e->tables != NULL)
            TRY_RETURN(row_configuration(r, n));
        row_text(r, COLUMN_AT(pg_extension, extversion), e->version);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_available_extensions(struct rows *r)
{
    const struct extension *e;

    TRY_RETURN(catalog_view_validate(r->v));
    for (size_t i = 0; (e = extension_at(i)) != NULL; i++) {
        row_begin(r);
        row_text(r, COLUMN_AT(pg_available_extensions, name), e->name);
        row_text(r, COLUMN_AT(pg_available_extensions, default_version), e->version);
        row_text(r, COLUMN_AT(pg_available_extensions, installed_version),
                 installed(r, e) != NULL ? e->version : NULL);
        row_text(r, COLUMN_AT(pg_available_extensions, comment), e->comment);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

FN_SET(pg_available_extensions)
{
    size_t *next = *cursor;

    if (next == NULL)
        *cursor = next = ARENA_NEW(call->call_arena, size_t);
    const struct extension *e = extension_at((*next)++);

    if (e == NULL)
        return STATUS_NO_DATA;
    out[0].s = slice_cstr(e->name);
    out[1].s = slice_cstr(e->version);
    out[2].s = slice_cstr(e->comment);
    memset(out_nulls, 0, call->fn->column_count);
    return STATUS_OK;
}

status scan_pg_available_extension_versions(struct rows *r)
{
#define AT(column) COLUMN_AT(pg_available_extension_versions, column)
    const struct extension *e;

    TRY_RETURN(catalog_view_validate(r->v));
    for (size_t i = 0; (e = extension_at(i)) != NULL; i++) {
        row_begin(r);
        row_text(r, AT(name), e->name);
        row_text(r, AT(version), e->version);
        row_bool(r, AT(installed), installed(r, e) != NULL);
        row_bool(r, AT(superuser), true);
        row_bool(r, AT(trusted), e->is_trusted);
        row_bool(r, AT(relocatable), is_relocatable(e));
        row_text(r, AT(schema), is_relocatable(e) ? NULL : "pg_catalog");
        row_text(r, AT(comment), e->comment);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
#undef AT
}

/* ---- members ---- */

/* The system table that lists a kind of member. */
enum member_class {
    IN_PG_TYPE = 1247,
    IN_PG_PROC = 1255,
    IN_PG_CLASS = 1259,
    IN_PG_AM = 2601,
    IN_PG_CAST = 2605,
    IN_PG_NAMESPACE = 2615,
    IN_PG_OPCLASS = 2616,
    IN_PG_OPERATOR = 2617,
    IN_PG_OPFAMILY = 2753,
    IN_PG_TS_DICT = 3600,
    IN_PG_TS_TEMPLATE = 3764,
};

static status member_row(struct rows *r, enum member_class class, uint32_t oid,
                         const struct named_desc *extension)
{
    if (extension == NULL)
        return STATUS_OK;
    return depend_row(
        r, (struct depend){class, oid, 0, named_class(OBJECT_EXTENSION), extension->oid, 0, 'e'});
}

static status builtin_row(struct rows *r, enum member_class class, uint32_t oid)
{
    return member_row(r, class, oid, catalog_builtin_extension(r->v, oid));
}

status depends_of_extensions(struct rows *r)
{
    const struct named_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_EXTENSION, &list, &count));
    if (count == 0)
        return STATUS_OK;
    for (size_t i = 0; i < count; i++) {
        for (size_t at = 0; at + 4 <= list[i]->data.size; at += 4)
            TRY_RETURN(member_row(r, IN_PG_CLASS, get_u32le(list[i]->data.data + at), list[i]));
        if (extension_at(list[i]->number)->tables != NULL)
            TRY_RETURN(member_row(r, IN_PG_NAMESPACE, list[i]->schema_oid, list[i]));
    }
    for (size_t i = 0; type_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_TYPE, type_at(i)->oid));
    for (size_t i = 0; function_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_PROC, function_at(i)->oid));
    for (size_t i = 0; operator_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_OPERATOR, operator_at(i)->oid));
    for (size_t i = 0; cast_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_CAST, cast_at(i)->oid));
    for (enum index_method method = METHOD_BTREE; method < METHOD_COUNT; method++)
        TRY_RETURN(builtin_row(r, IN_PG_AM, index_method_def(method)->oid));
    for (size_t i = 0; index_class_at(i) != NULL; i++) {
        TRY_RETURN(builtin_row(r, IN_PG_OPCLASS, index_class_at(i)->oid));
        TRY_RETURN(builtin_row(r, IN_PG_OPFAMILY, index_class_at(i)->family));
    }
    TRY_RETURN(builtin_row(r, IN_PG_TS_TEMPLATE, OID_TS_TEMPLATE_UNACCENT));
    return builtin_row(r, IN_PG_TS_DICT, OID_DICTIONARY_UNACCENT);
}

/* ---- pg_describe_object(), for the kinds of extension members and of logical replication ---- */

static status put_as(struct fn_call *call, const char *label, uint32_t type, uint32_t oid,
                     struct buf *out)
{
    const struct type *t = type_by_oid(type);

    buf_append_cstr(out, label);
    return t->output(call->context, t, (datum){.i = oid}, out);
}

static status put_cast(struct fn_call *call, uint32_t source, uint32_t target, struct buf *out)
{
    TRY_RETURN(put_as(call, "cast from ", OID_REGTYPE, source, out));
    return put_as(call, " to ", OID_REGTYPE, target, out);
}

static status describe_cast(struct fn_call *call, uint32_t oid, struct buf *out)
{
    const struct named_desc *n = catalog_peek_named(call->context->catalog, oid);

    if (n != NULL && n->kind == OBJECT_CAST)
        return put_cast(call, n->cast->source_type, n->cast->target_type, out);
    for (size_t i = 0; cast_at(i) != NULL; i++)
        if (cast_at(i)->oid == oid)
            return put_cast(call, cast_at(i)->source_type, cast_at(i)->target_type, out);
    return STATUS_OK;
}

static void describe_method(const struct catalog_view *v, uint32_t oid, struct buf *out)
{
    for (enum index_method method = METHOD_BTREE; method < METHOD_COUNT; method++)
        if (index_method_def(method)->oid == oid && index_method_exists(v, method))
            buf_printf(out, "access method %s", index_method_def(method)->name);
}

static void describe_class(bool is_family, uint32_t oid, struct buf *out)
{
    const struct index_class *k;
    enum index_method         method = 0;

    for (size_t i = 0; (k = index_class_at(i)) != NULL && (is_family ? k->family : k->oid) != oid;)
        i++;
    if (k == NULL)
        return;
    while (index_method_def(method)->oid != k->method_oid)
        method++;
    buf_printf(out, "operator %s %s for access method %s", is_family ? "family" : "class",
               is_family ? index_class_family_name(k) : k->name, index_method_def(method)->name);
}

static status describe_relation(struct fn_call *call, uint32_t oid, struct buf *out)
{
    struct catalog_view     *v = call->context->catalog;
    const struct table_desc *t = catalog_peek_table(v, oid);
    uint32_t                 schema;
    const char              *name;

    if (!catalog_relation_name(v, oid, &schema, &name))
        return STATUS_OK;
    buf_append_cstr(out, t != NULL ? relation_noun(t) : "index");
    return put_as(call, " ", OID_REGCLASS, oid, out);
}

/* Nothing for an object that does not exist. */
static status describe(struct fn_call *call, int64_t class, uint32_t oid, struct buf *out)
{
    for (enum object_kind kind = OBJECT_TYPE; kind < OBJECT_KIND_END; kind++) {
        if (class != named_class(kind) || !object_kind_is_global(kind))
            continue;
        const struct named_desc *n = catalog_pin_named(call->context->catalog, oid);

        if (n != NULL && n->kind == kind)
            buf_append_cstr(out, publication_describe(call->context->catalog, call->arena, n));
        return STATUS_OK;
    }
    switch (class) {
    case IN_PG_TYPE:
        return type_by_oid(oid) != NULL ? put_as(call, "type ", OID_REGTYPE, oid, out) : STATUS_OK;
    case IN_PG_PROC:
        return function_by_oid(oid) != NULL ||
                       catalog_pin_routine(call->context->catalog, oid) != NULL
                   ? put_as(call, "function ", OID_REGPROCEDURE, oid, out)
                   : STATUS_OK;
    case IN_PG_OPERATOR:
        return operator_by_oid(oid) != NULL ||
                       catalog_pin_operator(call->context->catalog, oid) != NULL
                   ? put_as(call, "operator ", OID_REGOPERATOR, oid, out)
                   : STATUS_OK;
    case IN_PG_CLASS:
        return describe_relation(call, oid, out);
    case IN_PG_CAST:
        return describe_cast(call, oid, out);
    case IN_PG_AM:
        describe_method(call->context->catalog, oid, out);
        return STATUS_OK;
    case IN_PG_OPCLASS:
    case IN_PG_OPFAMILY:
        describe_class(class == IN_PG_OPFAMILY, oid, out);
        return STATUS_OK;
    case IN_PG_TS_DICT:
        return put_as(call, "text search dictionary ", OID_REGDICTIONARY, oid, out);
    case IN_PG_TS_TEMPLATE:
        for (size_t i = 0; ts_template_at(i) != NULL; i++)
            if (ts_template_at(i)->oid == oid)
                buf_printf(out, "text search template %s", ts_template_at(i)->name);
        return STATUS_OK;
    default:
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "pg_describe_object() is not supported for the catalog with OID %u",
                          (uint32_t) class);
    }
}

FN(pg_describe_object)
{
    struct buf text SCOPED(buf);

    buf_init_in(&text, call->arena);
    if (args[2].i != 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "pg_describe_object() is not supported for columns");
    TRY_RETURN(catalog_view_validate(call->context->catalog));
    TRY_RETURN(describe(call, args[0].i, (uint32_t)args[1].i, &text));
    *null = text.size == 0;
    return fn_return_text(call, buf_slice(&text), out);
}
