/* The rows of pg_extension and its kin. */
#include "sql/catalog/pg_extensions.h"

#include "sql/catalog/index_class.h"
#include "sql/extension/members.h"
#include "sql/func/function.h"
#include "sql/search/objects.h"

/* NULL: the database has not created it. */
static const struct named_desc *installed(const struct rows *r, const struct extension *e)
{
    static const struct named_desc plpgsql = {.oid = OID_EXTENSION_PLPGSQL,
                                              .schema_oid = OID_SCHEMA_PG_CATALOG,
                                              .owner_oid = OID_ROLE_BOOTSTRAP};

    return e->number == EXTENSION_PLPGSQL
               ? &plpgsql
               : catalog_builtin_extension(r->v, OID_FIRST_EXTENSION + 1000 * e->number);
}

status scan_pg_extension(struct rows *r)
{
    const struct extension *e;

    TRY_RETURN(catalog_view_prove(r->v));
    for (size_t i = 0; (e = extension_at(i)) != NULL; i++) {
        const struct named_desc *n = installed(r, e);

        if (n == NULL)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_extension, oid), n->oid);
        row_text(r, COLUMN_AT(pg_extension, extname), e->name);
        row_int(r, COLUMN_AT(pg_extension, extowner), n->owner_oid);
        row_int(r, COLUMN_AT(pg_extension, extnamespace), n->schema_oid);
        row_bool(r, COLUMN_AT(pg_extension, extrelocatable), e->number != EXTENSION_PLPGSQL);
        row_text(r, COLUMN_AT(pg_extension, extversion), e->version);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_available_extensions(struct rows *r)
{
    const struct extension *e;

    TRY_RETURN(catalog_view_prove(r->v));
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

status scan_pg_available_extension_versions(struct rows *r)
{
#define AT(column) COLUMN_AT(pg_available_extension_versions, column)
    const struct extension *e;

    TRY_RETURN(catalog_view_prove(r->v));
    for (size_t i = 0; (e = extension_at(i)) != NULL; i++) {
        row_begin(r);
        row_text(r, AT(name), e->name);
        row_text(r, AT(version), e->version);
        row_bool(r, AT(installed), installed(r, e) != NULL);
        row_bool(r, AT(superuser), true);
        row_bool(r, AT(trusted), e->is_trusted);
        row_bool(r, AT(relocatable), e->number != EXTENSION_PLPGSQL);
        row_text(r, AT(schema), e->number == EXTENSION_PLPGSQL ? "pg_catalog" : NULL);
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
    IN_PG_CAST = 2605,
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
    row_begin(r);
    row_int(r, COLUMN_AT(pg_depend, classid), class);
    row_int(r, COLUMN_AT(pg_depend, objid), oid);
    row_int(r, COLUMN_AT(pg_depend, objsubid), 0);
    row_int(r, COLUMN_AT(pg_depend, refclassid), named_class(OBJECT_EXTENSION));
    row_int(r, COLUMN_AT(pg_depend, refobjid), extension->oid);
    row_int(r, COLUMN_AT(pg_depend, refobjsubid), 0);
    row_char(r, COLUMN_AT(pg_depend, deptype), 'e');
    return row_end(r);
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
    for (size_t i = 0; i < count; i++)
        for (size_t at = 0; at + 4 <= list[i]->data.size; at += 4)
            TRY_RETURN(member_row(r, IN_PG_CLASS, get_u32le(list[i]->data.data + at), list[i]));
    for (size_t i = 0; type_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_TYPE, type_at(i)->oid));
    for (size_t i = 0; function_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_PROC, function_at(i)->oid));
    for (size_t i = 0; operator_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_OPERATOR, operator_at(i)->oid));
    for (size_t i = 0; cast_at(i) != NULL; i++)
        TRY_RETURN(builtin_row(r, IN_PG_CAST, cast_at(i)->oid));
    for (size_t i = 0; index_class_at(i) != NULL; i++) {
        TRY_RETURN(builtin_row(r, IN_PG_OPCLASS, index_class_at(i)->oid));
        TRY_RETURN(builtin_row(r, IN_PG_OPFAMILY, index_class_at(i)->family));
    }
    TRY_RETURN(builtin_row(r, IN_PG_TS_TEMPLATE, OID_TS_TEMPLATE_UNACCENT));
    return builtin_row(r, IN_PG_TS_DICT, OID_DICTIONARY_UNACCENT);
}
