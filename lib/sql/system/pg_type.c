/* pg_type, pg_enum, pg_range, and the SQL functions that name types. */
#include "sql/catalog/named/standard_domains.h"
#include "sql/system/aclitem.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/system/type_io.h"
#include "sql/system/type_rows.h"
#include "sql/func/implement.h"

#define AT(column) COLUMN_AT(pg_type, column)

/* ---- pg_type ---- */

static status domain_columns(struct rows *r, const struct named_desc *domain)
{
    const struct type_desc *t = &domain->type;
    const char             *shown;

    row_bool(r, AT(typnotnull), t->not_null);
    row_int(r, AT(typbasetype), t->over);
    row_int(r, AT(typtypmod), t->typmod);
    row_int(r, AT(typndims), type_by_oid(t->over)->element_oid != 0);
    TRY_RETURN(domain_text_print(r->c, r->a, domain, t->default_text, false, &shown));
    row_text(r, AT(typdefaultbin), t->default_text);
    row_text(r, AT(typdefault), shown);
    return STATUS_OK;
}

static status type_row(struct rows *r, const struct type *t)
{
    struct type_io    io;
    struct type_place place;

    if (!rows_want_int(r, AT(oid), t->oid) || !catalog_type_place(r->v, t->oid, &place))
        return STATUS_OK;
    io = type_io_of(t);
    row_begin(r);
    row_int(r, AT(oid), t->oid);
    if (rows_want_column(r, AT(typname)))
        row_text(r, AT(typname), catalog_type_name(r->v, r->a, t->oid));
    row_int(r, AT(typnamespace), place.schema_oid);
    row_int(r, AT(typowner), place.owner_oid);
    row_int(r, AT(typlen), t->size);
    row_bool(r, AT(typbyval), t->by_value);
    row_char(r, AT(typtype), t->kind);
    row_char(r, AT(typcategory), t->category);
    row_bool(r, AT(typispreferred), t->preferred);
    row_bool(r, AT(typisdefined), true);
    row_char(r, AT(typdelim), t->delimiter != 0 ? t->delimiter : ',');
    row_int(r, AT(typrelid), t->kind == TYPE_COMPOSITE ? row_type_relation(t->oid) : 0);
    row_int(r, AT(typsubscript), 0);
    row_int(r, AT(typelem), t->element_oid);
    row_int(r, AT(typarray), t->array_oid);
    row_int(r, AT(typinput), io.input);
    row_int(r, AT(typoutput), io.output);
    row_int(r, AT(typreceive), io.receive);
    row_int(r, AT(typsend), io.send);
    row_int(r, AT(typmodin), 0);
    row_int(r, AT(typmodout), 0);
    row_int(r, AT(typanalyze), 0);
    row_char(r, AT(typalign), t->align);
    row_char(r, AT(typstorage), t->storage);
    row_bool(r, AT(typnotnull), false);
    row_int(r, AT(typbasetype), 0);
    row_int(r, AT(typtypmod), -1);
    row_int(r, AT(typndims), 0);
    row_int(r, AT(typcollation), t->collation);
    if (t->kind == TYPE_DOMAIN)
        TRY_RETURN(domain_columns(r, catalog_pin_type(r->v, t->oid)));
    if (acl_type_of(t->oid) == t->oid)
        TRY_RETURN(row_acl_of(r, AT(typacl), ACL_ON_TYPE, t->oid, 0));
    return row_end(r);
}

/* Derived from the type record, because a row type that type_by_oid() has returned is never
 * freed. */
static status row_type_rows(struct rows *r, uint32_t oid)
{
    struct type row = *type_by_oid(OID_RECORD), array = *type_by_oid(OID_RECORD_ARRAY);

    row.oid = array.element_oid = oid;
    array.oid = row.array_oid = oid + OID_ARRAY_OFFSET;
    row.kind = TYPE_COMPOSITE;
    row.category = 'C';
    array.kind = TYPE_BASE;
    array.category = 'A';
    TRY_RETURN(type_row(r, &row));
    return type_row(r, &array);
}

static status user_type_rows(struct rows *r, uint32_t oid)
{
    const struct type *t;

    if (row_type_relation(oid) != 0)
        return relation_is_unlisted(r, row_type_relation(oid)) ? STATUS_OK : row_type_rows(r, oid);
    if ((t = type_by_oid(oid)) == NULL)
        return STATUS_OK;
    TRY_RETURN(type_row(r, t));
    return type_row(r, type_by_oid(t->array_oid));
}

status scan_pg_type(struct rows *r)
{
    const struct named_desc **types;
    const struct table_desc **tables;
    const struct type        *t;
    size_t                    count;

    TRY_RETURN(catalog_view_validate(r->v));
    if (r->key_column == (int)AT(oid) && type_oid_is_user((uint32_t)r->key->i))
        return user_type_rows(r, user_type_element((uint32_t)r->key->i));
    if (r->key_column == (int)AT(oid))
        return (t = type_by_oid((uint32_t)r->key->i)) != NULL ? type_row(r, t) : STATUS_OK;
    for (size_t i = 0; (t = type_at(i)) != NULL; i++)
        TRY_RETURN(type_row(r, t));
    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(user_type_rows(r, types[i]->oid));
    TRY_RETURN(catalog_list_tables(r->v, r->a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(user_type_rows(r, relation_row_type(tables[i])));
    return STATUS_OK;
}

/* ---- pg_enum, pg_range ---- */

status scan_pg_enum(struct rows *r)
{
    const struct named_desc **types;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < types[i]->type.label_count; k++) {
            const struct enum_label *label = &types[i]->type.labels[k];

            row_begin(r);
            row_int(r, COLUMN_AT(pg_enum, oid), label->oid);
            row_int(r, COLUMN_AT(pg_enum, enumtypid), types[i]->oid);
            row_float(r, COLUMN_AT(pg_enum, enumsortorder), label->order);
            row_text(r, COLUMN_AT(pg_enum, enumlabel), label->name);
            TRY_RETURN(row_end(r));
        }
    }
    return STATUS_OK;
}

/* The functions of a built-in range type are named after it. Returns 0 if it has no such
 * function. */
static uint32_t function_of_range(struct rows *r, const struct type *t, const char *suffix)
{
    size_t                        count;
    const struct function *const *found =
        functions_by_name(slice_cstr(arena_printf(r->a, "%s_%s", t->name, suffix)), &count);

    return count > 0 ? found[0]->oid : 0;
}

/* `own` is NULL for a built-in range. */
static status range_row(struct rows *r, const struct type *t, const struct type_desc *own)
{
    const struct index_class *order = index_class_find(r->v, METHOD_BTREE, NULL, t->subtype_oid);

    row_begin(r);
    row_int(r, COLUMN_AT(pg_range, rngtypid), t->oid);
    row_int(r, COLUMN_AT(pg_range, rngsubtype), t->subtype_oid);
    row_int(r, COLUMN_AT(pg_range, rngmultitypid), t->multirange_oid);
    row_int(r, COLUMN_AT(pg_range, rngcollation), own != NULL ? own->collation : 0);
    row_int(r, COLUMN_AT(pg_range, rngsubopc), order != NULL ? order->oid : 0);
    row_int(r, COLUMN_AT(pg_range, rngcanonical),
            own != NULL ? 0 : function_of_range(r, t, "canonical"));
    row_int(r, COLUMN_AT(pg_range, rngsubdiff),
            own != NULL ? own->difference : function_of_range(r, t, "subdiff"));
    return row_end(r);
}

status scan_pg_range(struct rows *r)
{
    const struct named_desc **types;
    const struct type        *t;
    size_t                    count;

    for (size_t i = 0; (t = type_at(i)) != NULL; i++)
        if (t->kind == TYPE_RANGE)
            TRY_RETURN(range_row(r, t, NULL));
    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++)
        if (types[i]->type.kind == TYPE_RANGE)
            TRY_RETURN(range_row(r, type_by_oid(types[i]->oid), &types[i]->type));
    return STATUS_OK;
}

/* ---- functions ---- */

FN(format_any_type)
{
    uint32_t           oid = (uint32_t)args[0].i;
    const struct type *t = nulls[0] || oid >= OID_FIRST_USER ? NULL : type_by_oid(oid);

    *null = nulls[0];
    if (!nulls[0])
        out->s = slice_cstr(t != NULL && nulls[1]
                                ? t->sql_name
                                : catalog_type_format(call->context->catalog, call->arena, oid,
                                                      nulls[1] ? -1 : (int32_t)args[1].i));
    return STATUS_OK;
}

FN(pg_type_is_visible)
{
    struct catalog_view *v = call->context->catalog;
    struct type_place    place;

    *null = v == NULL || !catalog_type_place(v, (uint32_t)args[0].i, &place);
    out->b = !*null && catalog_type_is_visible(v, (uint32_t)args[0].i);
    return STATUS_OK;
}

/* Of a function or an operator. */
FN(builtin_is_visible)
{
    struct catalog_view     *v = call->context->catalog;
    const struct named_desc *n = v != NULL ? catalog_pin_named(v, (uint32_t)args[0].i) : NULL;

    out->b = n != NULL ? catalog_named_is_visible(v, n)
                       : catalog_builtin_is_in(v, (uint32_t)args[0].i, NULL);
    return STATUS_OK;
}

FN(named_is_visible)
{
    struct catalog_view     *v = call->context->catalog;
    const struct named_desc *n = v != NULL ? catalog_pin_named(v, (uint32_t)args[0].i) : NULL;

    *null = n == NULL;
    out->b = n != NULL && catalog_named_is_visible(v, n);
    return STATUS_OK;
}
