/* information_schema's views of roles and privileges. A user sees the grants that it has made or
 * received; the views named ..._privileges show those to PUBLIC too. */
#include "sql/access/securable.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/named/types.h"
#include "sql/system/rows.h"
#include "sql/func/function.h"

enum { NAMES_MAX = 6 };

/* All these views have the columns grantor, grantee, the object's names, privilege_type and
 * is_grantable, in this order. */
struct listing {
    bool        shows_public;
    uint32_t    privileges;
    const char *privilege_name; /* NULL: its usual name */
    const char *names[NAMES_MAX];
    size_t      name_count;
};

static bool is_enabled(const struct rows *r, uint32_t role)
{
    return role != OID_ROLE_PUBLIC && access_has_role(r->v, r->c->user_oid, role);
}

static status grant_row(struct rows *r, const struct listing *l, const struct acl_item *item,
                        uint32_t privilege, uint32_t owner)
{
    bool is_grantable = (acl_grantable(item->privileges) & privilege) != 0 ||
                        access_has_role(r->v, item->grantee, owner);
    size_t at = 0;

    row_begin(r);
    row_text(r, at++, row_role_name(r, item->grantor));
    row_text(r, at++,
             item->grantee == OID_ROLE_PUBLIC ? "PUBLIC" : row_role_name(r, item->grantee));
    for (size_t i = 0; i < l->name_count; i++)
        row_text(r, at++, l->names[i]);
    row_text(r, at++, l->privilege_name != NULL ? l->privilege_name : privilege_name(privilege));
    row_text(r, at++, is_grantable ? "YES" : "NO");
    if (at < r->table->column_count) /* with_hierarchy */
        row_text(r, at, privilege == ACL_SELECT ? "YES" : "NO");
    return row_end(r);
}

static status grant_rows(struct rows *r, const struct listing *l, const struct acl *acl,
                         uint32_t owner)
{
    for (size_t i = 0; i < acl_count(acl); i++) {
        const struct acl_item *item = &acl->items[i];

        if (!is_enabled(r, item->grantor) && !is_enabled(r, item->grantee) &&
            !(l->shows_public && item->grantee == OID_ROLE_PUBLIC))
            continue;
        for (uint32_t left = item->privileges & l->privileges; left != 0; left &= left - 1)
            TRY_RETURN(grant_row(r, l, item, left & -left, owner));
    }
    return STATUS_OK;
}

/* Returns a copy, because the descriptor may be freed while rows are sent. Returns NULL if the
 * object was dropped. */
static const struct acl *list_of(struct rows *r, enum acl_kind kind, uint32_t oid, int16_t column)
{
    struct securable s;

    if (!securable_find(r->v, (struct acl_target){.kind = kind, .oid = oid, .column = column}, &s))
        return NULL;
    return s.acl != NULL ? acl_add(r->a, s.acl, (struct acl_item){0})
                         : acl_default(r->a, s.target.kind, s.owner);
}

/* ---- relations ---- */

static status relation_rows(struct rows *r, struct listing l, enum acl_kind kind,
                            const struct table_desc *t)
{
    const struct acl *acl = list_of(r, ACL_ON_TABLE, t->oid, 0);

    l.names[1] = arena_strdup(r->a, row_schema_name(r, t->schema_oid));
    l.names[2] = t->name;
    l.names[3] = "SEQUENCE";
    if (kind != ACL_ON_COLUMN)
        return grant_rows(r, &l, acl, t->owner_oid);
    for (size_t i = 0; i < t->column_count; i++) {
        const struct acl *own = list_of(r, ACL_ON_COLUMN, t->oid, t->columns[i].number);

        l.names[3] = t->columns[i].name;
        if (own != NULL)
            TRY_RETURN(grant_rows(r, &l, acl_merge(r->a, acl, own), t->owner_oid));
    }
    return STATUS_OK;
}

static status scan_relations(struct rows *r, enum acl_kind kind, bool shows_public)
{
    struct listing            l = {.shows_public = shows_public,
                                   .privileges =
                            kind == ACL_ON_SEQUENCE ? ACL_USAGE : acl_kind_privileges(kind),
                                   .names = {r->c->database},
                                   .name_count = kind == ACL_ON_TABLE ? 3 : 4};
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        if (list[i]->kind != RELATION_COMPOSITE && !relation_is_materialized(list[i]) &&
            (list[i]->kind == RELATION_SEQUENCE) == (kind == ACL_ON_SEQUENCE))
            TRY_RETURN(relation_rows(r, l, kind, list[i]));
    return STATUS_OK;
}

static status scan_row_types(struct rows *r, enum acl_kind kind, bool shows_public)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (const struct table_desc **t = list; t < list + count; t++) {
        struct listing l = {.shows_public = shows_public,
                            .privileges = ACL_USAGE,
                            .privilege_name = "TYPE USAGE",
                            .names = {r->c->database,
                                      arena_strdup(r->a, row_schema_name(r, (*t)->schema_oid)),
                                      (*t)->name},
                            .name_count = 3};

        if (relation_row_type(*t) != 0)
            TRY_RETURN(
                grant_rows(r, &l, list_of(r, kind, relation_row_type(*t), 0), (*t)->owner_oid));
    }
    return STATUS_OK;
}

/* ---- functions ---- */

static status scan_functions(struct rows *r, enum acl_kind kind, bool shows_public)
{
    const struct function    *f;
    const struct named_desc **routines;
    size_t                    count;

    TRY_RETURN(catalog_view_validate(r->v));
    for (size_t i = 0; (f = function_at(i)) != NULL; i++) {
        struct listing l = {.shows_public = shows_public,
                            .privileges = ACL_EXECUTE,
                            .names = {r->c->database, "pg_catalog",
                                      arena_printf(r->a, "%s_%u", f->name, f->oid), r->c->database,
                                      "pg_catalog", f->name},
                            .name_count = NAMES_MAX};

        TRY_RETURN(grant_rows(r, &l, list_of(r, kind, f->oid, 0), OID_ROLE_BOOTSTRAP));
    }
    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_ROUTINE, &routines, &count));
    for (const struct named_desc **n = routines; n < routines + count; n++) {
        const char    *schema = row_schema_name(r, (*n)->schema_oid);
        struct listing l = {.shows_public = shows_public,
                            .privileges = ACL_EXECUTE,
                            .names = {r->c->database, schema,
                                      arena_printf(r->a, "%.52s_%u", (*n)->name, (*n)->oid),
                                      r->c->database, schema, (*n)->name},
                            .name_count = NAMES_MAX};

        TRY_RETURN(grant_rows(r, &l, list_of(r, kind, (*n)->oid, 0), (*n)->owner_oid));
    }
    return STATUS_OK;
}

#define GRANT_SCANS(with_public, without, scan, kind)                                              \
    status scan_##with_public(struct rows *r)                                                      \
    {                                                                                              \
        return scan(r, (kind), true);                                                              \
    }                                                                                              \
    status scan_##without(struct rows *r)                                                          \
    {                                                                                              \
        return scan(r, (kind), false);                                                             \
    }

GRANT_SCANS(table_privileges, role_table_grants, scan_relations, ACL_ON_TABLE)
GRANT_SCANS(column_privileges, role_column_grants, scan_relations, ACL_ON_COLUMN)
GRANT_SCANS(usage_privileges, role_usage_grants, scan_relations, ACL_ON_SEQUENCE)
GRANT_SCANS(udt_privileges, role_udt_grants, scan_row_types, ACL_ON_TYPE)
GRANT_SCANS(routine_privileges, role_routine_grants, scan_functions, ACL_ON_FUNCTION)

/* ---- roles ---- */

status scan_enabled_roles(struct rows *r)
{
    const struct role_desc **list;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (!is_enabled(r, list[i]->oid))
            continue;
        row_begin(r);
        row_text(r, COLUMN_AT(enabled_roles, role_name), list[i]->name);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status applicable_row(struct rows *r, uint32_t member, struct membership m, bool admins_only)
{
    if (!is_enabled(r, member) || (admins_only && !m.is_admin))
        return STATUS_OK;
    row_begin(r);
    row_text(r, COLUMN_AT(applicable_roles, grantee), row_role_name(r, member));
    row_text(r, COLUMN_AT(applicable_roles, role_name), row_role_name(r, m.role));
    row_text(r, COLUMN_AT(applicable_roles, is_grantable), m.is_admin ? "YES" : "NO");
    return row_end(r);
}

static status scan_memberships(struct rows *r, bool admins_only)
{
    const struct role_desc **list;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < list[i]->membership_count; k++)
            TRY_RETURN(applicable_row(r, list[i]->oid, list[i]->memberships[k], admins_only));
    if (catalog_own_database(r->v) == NULL)
        return STATUS_OK;
    return applicable_row(r, catalog_own_database(r->v)->owner_oid,
                          (struct membership){.role = OID_ROLE_DATABASE_OWNER}, admins_only);
}

status scan_applicable_roles(struct rows *r)
{
    return scan_memberships(r, false);
}

status scan_administrable_role_authorizations(struct rows *r)
{
    return scan_memberships(r, true);
}
