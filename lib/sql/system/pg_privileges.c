/* pg_default_acl, pg_parameter_acl, pg_init_privs, pg_shdepend. */
#include "sql/access/dependency.h"
#include "sql/extension/members.h"
#include "sql/system/aclitem.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/policy.h"
#include "sql/func/function.h"

/* The system table that has a row for the target. */
static uint32_t class_of(const struct catalog_view *v, const struct acl_target *t)
{
    static const char *const tables[UINT8_MAX + 1] = {
        [ACL_ON_SCHEMA] = "pg_namespace",       [ACL_ON_DATABASE] = "pg_database",
        [ACL_ON_FUNCTION] = "pg_proc",          [ACL_ON_TYPE] = "pg_type",
        [ACL_ON_LANGUAGE] = "pg_language",      [ACL_ON_TABLESPACE] = "pg_tablespace",
        [ACL_ON_PARAMETER] = "pg_parameter_acl"};
    const char *name = t->creator != 0 ? "pg_default_acl" : tables[(uint8_t)t->kind];

    if (t->creator == 0 && t->kind == ACL_ON_TYPE && catalog_peek_named(v, t->oid) != NULL)
        return named_class(catalog_peek_named(v, t->oid)->kind);
    return view_find_name(v, OBJECT_TABLE, OID_SCHEMA_PG_CATALOG, name != NULL ? name : "pg_class");
}

/* Default privileges and parameters have no OID, so one is derived from the entry's position. */
static uint32_t entry_oid(size_t position)
{
    return OID_MADE_UP | (uint32_t)position;
}

/* `database` 0: those that belong to no database. */
static struct acl_entries entries_of(struct rows *r, uint32_t database)
{
    struct object *o = database != 0 ? view_peek(r->v, OBJECT_DATABASE, database)
                                     : view_peek(r->v, OBJECT_ROLE, OID_ROLE_BOOTSTRAP);

    if (o == NULL)
        return (struct acl_entries){0};
    view_pin_newest(r->v, o);
    return database != 0 ? o->database->entries : o->role->entries;
}

status scan_pg_default_acl(struct rows *r)
{
    TRY_RETURN(catalog_view_validate(r->v));
    struct acl_entries list = entries_of(r, r->v->database_oid);

    for (size_t i = 0; i < list.count; i++) {
        const struct acl_target *t = &list.items[i].target;

        if (t->creator == 0)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_default_acl, oid), entry_oid(i));
        row_int(r, COLUMN_AT(pg_default_acl, defaclrole), t->creator);
        row_int(r, COLUMN_AT(pg_default_acl, defaclnamespace), t->oid);
        row_char(r, COLUMN_AT(pg_default_acl, defaclobjtype),
                 t->kind == ACL_ON_SEQUENCE ? (char)RELATION_SEQUENCE : (char)t->kind);
        TRY_RETURN(row_acl(r, COLUMN_AT(pg_default_acl, defaclacl),
                           acl_shown(r->c, r->a, list.items[i].acl, list.items[i].target.kind,
                                     list.items[i].target.creator)));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_parameter_acl(struct rows *r)
{
    TRY_RETURN(catalog_view_validate(r->v));
    struct acl_entries list = entries_of(r, 0);

    for (size_t i = 0; i < list.count; i++) {
        if (list.items[i].target.kind != ACL_ON_PARAMETER)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_parameter_acl, oid), entry_oid(i));
        row_text(r, COLUMN_AT(pg_parameter_acl, parname), list.items[i].target.name);
        TRY_RETURN(row_acl(r, COLUMN_AT(pg_parameter_acl, paracl), list.items[i].acl));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- pg_init_privs: pg_dump writes only what differs from these ---- */

/* `granted`: what an extension has given to PUBLIC on a stored object. */
static status initial_row(struct rows *r, enum acl_kind kind, uint32_t oid, uint32_t granted)
{
    struct securable s;

    if (!securable_find(r->v, (struct acl_target){.kind = kind, .oid = oid}, &s))
        return STATUS_OK;
    if (granted != 0)
        s.initial = acl_add(r->a, acl_default(r->a, s.target.kind, s.owner),
                            (struct acl_item){OID_ROLE_PUBLIC, s.owner, granted});
    if (s.initial == NULL)
        return STATUS_OK;
    row_begin(r);
    row_int(r, COLUMN_AT(pg_init_privs, objoid), oid);
    row_int(r, COLUMN_AT(pg_init_privs, classoid), class_of(r->v, &s.target));
    row_int(r, COLUMN_AT(pg_init_privs, objsubid), 0);
    row_char(r, COLUMN_AT(pg_init_privs, privtype),
             oid < OID_FIRST_USER || kind == ACL_ON_SCHEMA ? 'i' : 'e');
    TRY_RETURN(row_acl(r, COLUMN_AT(pg_init_privs, initprivs),
                       acl_shown(r->c, r->a, s.initial, s.target.kind, s.owner)));
    return row_end(r);
}

static status initial_rows_of_extensions(struct rows *r)
{
    const struct named_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_EXTENSION, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct extension_tables *t = extension_at(list[i]->number)->tables;

        for (size_t j = 0; t != NULL && t->relations[j].name != NULL; j++)
            TRY_RETURN(initial_row(r, ACL_ON_TABLE,
                                   get_u32le(list[i]->data.data + j * sizeof(uint32_t)),
                                   ACL_SELECT | (t->relations[j].public_deletes ? ACL_DELETE : 0)));
    }
    return STATUS_OK;
}

status scan_pg_init_privs(struct rows *r)
{
    const struct schema_desc  **schemas;
    const struct virtual_table *t;
    const struct function      *f;
    size_t                      count;

    TRY_RETURN(catalog_list_schemas(r->v, r->a, &schemas, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(initial_row(r, ACL_ON_SCHEMA, schemas[i]->oid, 0));
    for (size_t i = 0; (t = virtual_table_at(i)) != NULL; i++)
        if (view_lists(r->v, view_peek(r->v, OBJECT_TABLE, t->oid)) &&
            view_find_name(r->v, OBJECT_TABLE,
                           view_peek(r->v, OBJECT_TABLE, t->oid)->table->schema_oid, t->name) != 0)
            TRY_RETURN(initial_row(r, ACL_ON_TABLE, t->oid, 0));
    for (size_t i = 0; (f = function_at(i)) != NULL; i++)
        if (catalog_builtin_schema(r->v, f->oid) != 0)
            TRY_RETURN(initial_row(r, ACL_ON_FUNCTION, f->oid, 0));
    return initial_rows_of_extensions(r);
}

/* ---- pg_shdepend ---- */

static uint32_t object_oid(struct rows *r, const struct role_dependency *x)
{
    size_t at = 0;

    if (x->target.creator == 0 && x->target.kind != ACL_ON_PARAMETER)
        return x->policy != NULL ? x->policy->oid : x->target.oid;
    struct acl_entries list = entries_of(r, x->database_oid);

    while (at < list.count && !acl_target_equal(&list.items[at].target, &x->target))
        at++;
    return entry_oid(at);
}

status scan_pg_shdepend(struct rows *r)
{
    uint32_t roles = view_find_name(r->v, OBJECT_TABLE, OID_SCHEMA_PG_CATALOG, "pg_authid");
    uint32_t policies = view_find_name(r->v, OBJECT_TABLE, OID_SCHEMA_PG_CATALOG, "pg_policy");
    struct role_dependencies list = {0};

    TRY_RETURN(role_dependencies(r->v, r->a, 0, &list));
    for (size_t i = 0; i < list.count; i++) {
        const struct role_dependency *x = &list.items[i];

        row_begin(r);
        row_int(r, COLUMN_AT(pg_shdepend, dbid), x->database_oid);
        row_int(r, COLUMN_AT(pg_shdepend, classid),
                x->policy != NULL ? policies : class_of(r->v, &x->target));
        row_int(r, COLUMN_AT(pg_shdepend, objid), object_oid(r, x));
        row_int(r, COLUMN_AT(pg_shdepend, objsubid), x->target.column);
        row_int(r, COLUMN_AT(pg_shdepend, refclassid), roles);
        row_int(r, COLUMN_AT(pg_shdepend, refobjid), x->role);
        row_char(r, COLUMN_AT(pg_shdepend, deptype), (char)x->kind);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}
