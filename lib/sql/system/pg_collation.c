/* pg_collation, information_schema.collations, and the related functions. */
#include "sql/catalog/named/collation.h"
#include "sql/func/implement.h"
#include "sql/func/text/collated.h"
#include "sql/system/rows.h"

static status collation_row(struct rows *r, uint32_t oid)
{
    struct collation c;

    if (!rows_want_int(r, COLUMN_AT(pg_collation, oid), oid) ||
        !collation_by_oid(r->v, r->a, oid, &c))
        return STATUS_OK;
    row_begin(r);
    row_int(r, COLUMN_AT(pg_collation, oid), oid);
    row_text(r, COLUMN_AT(pg_collation, collname), c.name);
    row_int(r, COLUMN_AT(pg_collation, collnamespace), c.schema_oid);
    row_int(r, COLUMN_AT(pg_collation, collowner), c.owner_oid);
    row_char(r, COLUMN_AT(pg_collation, collprovider), (char)c.provider);
    row_bool(r, COLUMN_AT(pg_collation, collisdeterministic), c.is_deterministic);
    row_int(r, COLUMN_AT(pg_collation, collencoding), -1);
    row_text(r, COLUMN_AT(pg_collation, collcollate),
             c.provider == PROVIDER_LIBC ? c.locale : NULL);
    row_text(r, COLUMN_AT(pg_collation, collctype), c.provider == PROVIDER_LIBC ? c.ctype : NULL);
    row_text(r, COLUMN_AT(pg_collation, colliculocale),
             c.provider == PROVIDER_ICU ? c.locale : NULL);
    row_text(r, COLUMN_AT(pg_collation, colllocale), c.provider == PROVIDER_ICU ? c.locale : NULL);
    row_text(r, COLUMN_AT(pg_collation, collversion), cstr_or_null(c.version));
    return row_end(r);
}

static status each_collation(struct rows *r, status (*row)(struct rows *r, uint32_t oid))
{
    const struct named_desc **stored;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_COLLATION, &stored, &count));
    for (size_t i = 0; collation_builtin_at(i) != 0; i++)
        TRY_RETURN(row(r, collation_builtin_at(i)));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(row(r, stored[i]->oid));
    return STATUS_OK;
}

status scan_pg_collation(struct rows *r)
{
    return each_collation(r, collation_row);
}

void row_collation_name(struct rows *r, size_t at, uint32_t oid)
{
    struct collation c;

    if (!collation_by_oid(r->v, r->a, oid, &c))
        return;
    row_text(r, at, r->c->database);
    row_text(r, at + 1, row_schema_name(r, c.schema_oid));
    row_text(r, at + 2, c.name);
}

static status standard_row(struct rows *r, uint32_t oid)
{
    row_begin(r);
    row_collation_name(r, COLUMN_AT(collations, collation_catalog), oid);
    row_text(r, COLUMN_AT(collations, pad_attribute), "NO PAD");
    return row_end(r);
}

status scan_collations(struct rows *r)
{
    return each_collation(r, standard_row);
}

static status applicability_row(struct rows *r, uint32_t oid)
{
    row_begin(r);
    row_collation_name(r, COLUMN_AT(collation_character_set_applicability, collation_catalog), oid);
    row_text(r, COLUMN_AT(collation_character_set_applicability, character_set_name),
             r->c->settings.database.is_sql_ascii ? "SQL_ASCII" : "UTF8");
    return row_end(r);
}

status scan_collation_character_set_applicability(struct rows *r)
{
    return each_collation(r, applicability_row);
}

FN(pg_collation_is_visible)
{
    struct catalog_view *v = call->context->catalog;
    struct collation     c;

    TRY_RETURN(catalog_view_validate(v));
    *null = !collation_by_oid(v, call->arena, (uint32_t)args[0].i, &c);
    out->b = !*null && collation_is_visible(v, &c);
    return STATUS_OK;
}

/* collate_query() has given the call the collation of its argument. */
FN(pg_collation_for)
{
    const struct type *t = type_by_oid(call->arg_types[0]);
    struct buf name    SCOPED(buf);

    buf_init_in(&name, call->arena);
    if (!t->collatable && t->oid != OID_UNKNOWN)
        return status_new(ST_DATATYPE_MISMATCH, "collations are not supported by type %s",
                          t->sql_name);
    *null = !t->collatable || call->collation == 0;
    if (!*null)
        collation_put_name(call->context->catalog, call->arena, call->collation, false, &name);
    return fn_return_text(call, buf_slice(&name), out);
}

FN(pg_collation_actual_version)
{
    struct collation c;

    TRY_RETURN(catalog_view_validate(call->context->catalog));
    if (!collation_by_oid(call->context->catalog, call->arena, (uint32_t)args[0].i, &c))
        return status_new(ST_UNDEFINED_OBJECT, "collation with OID %u does not exist", c.oid);
    *null = c.provider != PROVIDER_ICU;
    if (!*null)
        TRY_RETURN(collator_version(call->arena, c.locale, &c.version));
    out->s = slice_cstr(c.version);
    return STATUS_OK;
}

FN(pg_database_collation_actual_version)
{
    const struct database_desc *d;
    const char                 *version = "";

    TRY_RETURN(catalog_database_by_oid(call->context->catalog, (uint32_t)args[0].i, &d));
    if (d == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "database with OID %u does not exist",
                          (uint32_t)args[0].i);
    *null = d->locale == NULL;
    if (!*null)
        TRY_RETURN(collator_version(call->arena, d->locale, &version));
    out->s = slice_cstr(version);
    return STATUS_OK;
}
