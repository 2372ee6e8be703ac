/* Databases, schemas and fixed objects: pg_namespace, pg_database, pg_shdescription, pg_tablespace,
 * pg_language, and the views over the list of tables. */
#include "sql/access/securable.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/database_traits.h"
#include "sql/system/aclitem.h"
#include "sql/types/text/encoding.h"

status scan_pg_namespace(struct rows *r)
{
    const struct schema_desc **list;
    size_t                     count;

    TRY_RETURN(catalog_list_schemas(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        row_begin(r);
        row_int(r, COLUMN_AT(pg_namespace, oid), list[i]->oid);
        row_text(r, COLUMN_AT(pg_namespace, nspname), list[i]->name);
        row_int(r, COLUMN_AT(pg_namespace, nspowner), list[i]->owner_oid);
        TRY_RETURN(row_acl_of(r, COLUMN_AT(pg_namespace, nspacl), ACL_ON_SCHEMA, list[i]->oid, 0));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status database_row(struct rows *r, const struct database_desc *d)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_database, oid), d->oid);
    row_text(r, COLUMN_AT(pg_database, datname), d->name);
    row_int(r, COLUMN_AT(pg_database, datdba), d->owner_oid);
    row_int(r, COLUMN_AT(pg_database, encoding),
            d->is_sql_ascii ? ENCODING_SQL_ASCII : ENCODING_UTF8);
    row_char(r, COLUMN_AT(pg_database, datlocprovider), d->locale != NULL ? 'i' : 'c');
    row_bool(r, COLUMN_AT(pg_database, datistemplate), d->is_template);
    row_bool(r, COLUMN_AT(pg_database, datallowconn), !d->refuses_connections);
    row_int(r, COLUMN_AT(pg_database, datconnlimit),
            d->has_connection_limit ? d->connection_limit : -1);
    TRY_RETURN(row_acl(r, COLUMN_AT(pg_database, datacl), d->acl));
    row_int(r, COLUMN_AT(pg_database, datfrozenxid), 0);
    row_int(r, COLUMN_AT(pg_database, datminmxid), 1);
    row_int(r, COLUMN_AT(pg_database, dattablespace), OID_TABLESPACE_DEFAULT);
    row_text(r, COLUMN_AT(pg_database, datcollate), database_collate_name(d));
    row_text(r, COLUMN_AT(pg_database, datctype), database_ctype_name(d));
    row_text(r, COLUMN_AT(pg_database, daticulocale), d->locale);
    row_text(r, COLUMN_AT(pg_database, datlocale), d->locale);
    row_text(r, COLUMN_AT(pg_database, datcollversion), d->collator_version);
    row_bool(r, COLUMN_AT(pg_database, dathasloginevt), false);
    return row_end(r);
}

status scan_pg_database(struct rows *r)
{
    const struct database_desc **list, *template0;
    size_t                       count;

    TRY_RETURN(catalog_list_databases(r->v, r->a, &list, &count));
    template0 = catalog_template0(r->v, r->a);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(database_row(r, list[i]));
    return template0 != NULL ? database_row(r, template0) : STATUS_OK;
}

status scan_pg_shdescription(struct rows *r)
{
    const struct database_desc **list;
    const struct role_desc     **roles;
    size_t                       count;

    TRY_RETURN(catalog_list_databases(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (list[i]->comment == NULL)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_shdescription, objoid), list[i]->oid);
        row_int(r, COLUMN_AT(pg_shdescription, classoid), 1262);
        row_text(r, COLUMN_AT(pg_shdescription, description), list[i]->comment);
        TRY_RETURN(row_end(r));
    }
    TRY_RETURN(catalog_list_roles(r->v, r->a, &roles, &count));
    for (size_t i = 0; i < count; i++) {
        if (roles[i]->comment == NULL)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_shdescription, objoid), roles[i]->oid);
        row_int(r, COLUMN_AT(pg_shdescription, classoid), 1260);
        row_text(r, COLUMN_AT(pg_shdescription, description), roles[i]->comment);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- fixed rows ---- */

status scan_pg_tablespace(struct rows *r)
{
    static const char *const names[] = {"pg_default", "pg_global"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        uint32_t oid = i == 0 ? OID_TABLESPACE_DEFAULT : OID_TABLESPACE_GLOBAL;

        row_begin(r);
        row_int(r, COLUMN_AT(pg_tablespace, oid), oid);
        TRY_RETURN(row_acl_of(r, COLUMN_AT(pg_tablespace, spcacl), ACL_ON_TABLESPACE, oid, 0));
        row_text(r, COLUMN_AT(pg_tablespace, spcname), names[i]);
        row_int(r, COLUMN_AT(pg_tablespace, spcowner), OID_ROLE_BOOTSTRAP);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_language(struct rows *r)
{
    static const struct {
        uint32_t    oid;
        const char *name;
    } languages[] = {{12, "internal"}, {13, "c"}, {14, "sql"}, {OID_LANGUAGE_PLPGSQL, "plpgsql"}};

    TRY_RETURN(catalog_view_validate(r->v));
    for (size_t i = 0; i < ARRAY_LEN(languages); i++) {
        struct securable s;

        (void)securable_find(
            r->v, (struct acl_target){.kind = ACL_ON_LANGUAGE, .oid = languages[i].oid}, &s);
        row_begin(r);
        row_int(r, COLUMN_AT(pg_language, oid), languages[i].oid);
        row_text(r, COLUMN_AT(pg_language, lanname), languages[i].name);
        row_int(r, COLUMN_AT(pg_language, lanowner), s.owner);
        row_bool(r, COLUMN_AT(pg_language, lanispl), languages[i].oid == OID_LANGUAGE_PLPGSQL);
        row_bool(r, COLUMN_AT(pg_language, lanpltrusted), languages[i].oid >= OID_LANGUAGE_SQL);
        TRY_RETURN(
            row_acl_of(r, COLUMN_AT(pg_language, lanacl), ACL_ON_LANGUAGE, languages[i].oid, 0));
        row_int(r, COLUMN_AT(pg_language, lanplcallfoid), 0);
        row_int(r, COLUMN_AT(pg_language, laninline), 0);
        row_int(r, COLUMN_AT(pg_language, lanvalidator), 0);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- views over descriptors ---- */

status scan_pg_tables(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = list[i];

        if (t->kind != RELATION_TABLE || relation_is_materialized(t))
            continue;
        row_begin(r);
        row_text(r, COLUMN_AT(pg_tables, schemaname), row_schema_name(r, t->schema_oid));
        row_text(r, COLUMN_AT(pg_tables, tablename), t->name);
        row_text(r, COLUMN_AT(pg_tables, tableowner), row_role_name(r, t->owner_oid));
        row_bool(r, COLUMN_AT(pg_tables, hasindexes),
                 t->index_count > 1 || (t->index_count == 1 && t->indexes[0].oid != 0));
        row_bool(r, COLUMN_AT(pg_tables, hasrules), false);
        row_bool(r, COLUMN_AT(pg_tables, hastriggers),
                 t->trigger_count > 0 || table_has_foreign_keys(t));
        row_bool(r, COLUMN_AT(pg_tables, rowsecurity), t->row_security);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}
