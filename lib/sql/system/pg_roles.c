/* Roles, their members and their settings: pg_authid, pg_roles, pg_shadow, pg_user, pg_group,
 * pg_auth_members, pg_db_role_setting. */
#include "sql/catalog/database_traits.h"
#include "sql/func/function.h"
#include "sql/system/rows.h"
#include "sql/types/container/array.h"

typedef status role_row(struct rows *r, const struct role_desc *role);

/* The dialect 15 lists a newer predefined role only while it has members. */
static bool is_listed(const struct rows *r, const struct role_desc **all, size_t count,
                      uint32_t oid)
{
    bool found = !role_is_since_17(oid) || dialect_has(r->c, SINCE_17_CATALOGS);

    for (size_t i = 0; !found && i < count; i++)
        for (size_t k = 0; k < all[i]->membership_count; k++)
            found |= all[i]->memberships[k].role == oid;
    return found;
}

static status each_role(struct rows *r, role_row *make)
{
    const struct role_desc **list;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        if (is_listed(r, list, count, list[i]->oid))
            TRY_RETURN(make(r, list[i]));
    return STATUS_OK;
}

#define ROLE_SCAN(relation, make)                                                                  \
    status scan_##relation(struct rows *r)                                                         \
    {                                                                                              \
        return each_role(r, make);                                                                 \
    }

/* The settings for one database as name=value; null without any. */
static status row_settings(struct rows *r, size_t at, struct stored_settings s, uint32_t database)
{
    datum *values = ARENA_ARRAY(r->a, datum, s.count + 1);
    size_t count = 0;

    for (size_t i = 0; i < s.count; i++)
        if (s.items[i].database_oid == database)
            values[count++].s =
                slice_cstr(arena_printf(r->a, "%s=%s", s.items[i].name, s.items[i].value));
    r->nulls[at] = count == 0;
    return array_build(r->a, type_by_oid(OID_TEXT), values, NULL, count, &r->values[at].s);
}

static status row_until(struct rows *r, size_t at, const struct role_desc *role)
{
    return role->valid_until == NULL ? STATUS_OK : row_input(r, at, role->valid_until);
}

/* ---- attributes ---- */

static const char hidden[] = "********";

#define ROLE_COLUMNS(relation, password)                                                           \
    do {                                                                                           \
        row_begin(r);                                                                              \
        row_int(r, COLUMN_AT(relation, oid), role->oid);                                           \
        row_text(r, COLUMN_AT(relation, rolname), role->name);                                     \
        row_bool(r, COLUMN_AT(relation, rolsuper), role->superuser);                               \
        row_bool(r, COLUMN_AT(relation, rolinherit), role->inherit);                               \
        row_bool(r, COLUMN_AT(relation, rolcreaterole), role->create_role);                        \
        row_bool(r, COLUMN_AT(relation, rolcreatedb), role->create_db);                            \
        row_bool(r, COLUMN_AT(relation, rolcanlogin), role->can_login);                            \
        row_bool(r, COLUMN_AT(relation, rolreplication), role->replication);                       \
        row_bool(r, COLUMN_AT(relation, rolbypassrls), role->bypass_rls);                          \
        row_int(r, COLUMN_AT(relation, rolconnlimit), role->connection_limit);                     \
        row_text(r, COLUMN_AT(relation, rolpassword), (password));                                 \
        TRY_RETURN(row_until(r, COLUMN_AT(relation, rolvaliduntil), role));                        \
    } while (0)

static status authid_row(struct rows *r, const struct role_desc *role)
{
    ROLE_COLUMNS(pg_authid, role->verifier);
    return row_end(r);
}

static status roles_row(struct rows *r, const struct role_desc *role)
{
    ROLE_COLUMNS(pg_roles, hidden);
    TRY_RETURN(row_settings(r, COLUMN_AT(pg_roles, rolconfig), role->settings, 0));
    return row_end(r);
}

/* pg_user and pg_shadow have the same columns. */
static status login_row(struct rows *r, const struct role_desc *role, const char *password)
{
    if (!role->can_login)
        return STATUS_OK;
    row_begin(r);
    row_text(r, COLUMN_AT(pg_user, usename), role->name);
    row_int(r, COLUMN_AT(pg_user, usesysid), role->oid);
    row_bool(r, COLUMN_AT(pg_user, usecreatedb), role->create_db);
    row_bool(r, COLUMN_AT(pg_user, usesuper), role->superuser);
    row_bool(r, COLUMN_AT(pg_user, userepl), role->replication);
    row_bool(r, COLUMN_AT(pg_user, usebypassrls), role->bypass_rls);
    row_text(r, COLUMN_AT(pg_user, passwd), password);
    TRY_RETURN(row_until(r, COLUMN_AT(pg_user, valuntil), role));
    TRY_RETURN(row_settings(r, COLUMN_AT(pg_user, useconfig), role->settings, 0));
    return row_end(r);
}

static status user_row(struct rows *r, const struct role_desc *role)
{
    return login_row(r, role, hidden);
}

static status shadow_row(struct rows *r, const struct role_desc *role)
{
    return login_row(r, role, role->verifier);
}

ROLE_SCAN(pg_authid, authid_row)
ROLE_SCAN(pg_roles, roles_row)
ROLE_SCAN(pg_user, user_row)
ROLE_SCAN(pg_shadow, shadow_row)

/* ---- members ---- */

/* In PostgreSQL 17 a grantor exists and has ADMIN OPTION. pg_dumpall relies on that. */
static uint32_t shown_grantor(const struct rows *r, const struct membership *m)
{
    const struct role_desc *grantor = catalog_peek_role(r->v, m->grantor);

    return !dialect_has(r->c, SINCE_17_MEMBERSHIPS) ||
                   (grantor != NULL && role_has_admin(grantor, m->role))
               ? m->grantor
               : OID_ROLE_BOOTSTRAP;
}

static status membership_rows(struct rows *r, const struct role_desc *member)
{
    for (size_t i = 0; i < member->membership_count; i++) {
        const struct membership *m = &member->memberships[i];
        const uint32_t           key[] = {member->oid, m->role, m->grantor};

        row_begin(r);
        row_int(r, COLUMN_AT(pg_auth_members, oid),
                OID_MADE_UP | (uint32_t)hash_bytes(key, sizeof key, 0));
        row_bool(r, COLUMN_AT(pg_auth_members, inherit_option), membership_inherits(member, m));
        row_bool(r, COLUMN_AT(pg_auth_members, set_option), !m->refuses_set);
        row_int(r, COLUMN_AT(pg_auth_members, roleid), m->role);
        row_int(r, COLUMN_AT(pg_auth_members, member), member->oid);
        row_int(r, COLUMN_AT(pg_auth_members, grantor), shown_grantor(r, m));
        row_bool(r, COLUMN_AT(pg_auth_members, admin_option), m->is_admin);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* A plain GRANT would give the member other privileges than its memberships in `role` do. */
static bool needs_options(const struct role_desc *member, uint32_t role)
{
    bool inherits = false, sets = false;

    for (size_t i = 0; i < member->membership_count; i++) {
        const struct membership *m = &member->memberships[i];

        inherits |= m->role == role && membership_inherits(member, m);
        sets |= m->role == role && !m->refuses_set;
    }
    return !member->superuser && (!sets || inherits != member->inherit);
}

static status refuse_options(struct rows *r, const struct role_desc *member)
{
    for (size_t i = 0; i < member->membership_count; i++) {
        const struct role_desc *role = catalog_peek_role(r->v, member->memberships[i].role);

        if (role != NULL && needs_options(member, role->oid))
            return status_hint(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "the membership of \"%s\" in \"%s\" has an INHERIT or SET option, which "
                           "pg_dumpall cannot read in the dialect 15",
                           member->name, role->name),
                "Run pg_dumpall 17 with --database, and name a database of the dialect 17.");
    }
    return STATUS_OK;
}

/* Other clients, such as psql, only list members. The application name is no sign, because the user
 * can set it. All versions of pg_dumpall have these words in their query. */
static status is_for_dumpall(struct rows *r, bool *out)
{
    enum { OID_CURRENT_QUERY = 817 };
    static const char words[] = "ur.rolname AS role, um.rolname AS member";
    struct fn_call    call = {.context = r->c,
                              .fn = function_by_oid(OID_CURRENT_QUERY),
                              .arena = r->a,
                              .call_arena = r->a};
    datum             query;
    bool              is_null = false;

    TRY_RETURN(call.fn->scalar(&call, NULL, NULL, &query, &is_null));
    *out = !is_null && memmem(query.s.data, query.s.size, words, strlen(words)) != NULL;
    return STATUS_OK;
}

status scan_pg_auth_members(struct rows *r)
{
    bool is_dump = false;

    if (!dialect_has(r->c, SINCE_17_MEMBERSHIPS))
        TRY_RETURN(is_for_dumpall(r, &is_dump));
    if (is_dump)
        TRY_RETURN(each_role(r, refuse_options));
    return each_role(r, membership_rows);
}

status scan_pg_group(struct rows *r)
{
    const struct role_desc **list;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(r->v, r->a, &list, &count));
    int64_t *members = ARENA_ARRAY(r->a, int64_t, count);

    for (size_t g = 0; g < count; g++) {
        size_t member_count = 0;

        if (list[g]->can_login || !is_listed(r, list, count, list[g]->oid))
            continue;
        for (size_t i = 0; i < count; i++)
            for (size_t k = 0; k < list[i]->membership_count; k++)
                if (list[i]->memberships[k].role == list[g]->oid && member_count < count)
                    members[member_count++] = list[i]->oid;
        row_begin(r);
        row_text(r, COLUMN_AT(pg_group, groname), list[g]->name);
        row_int(r, COLUMN_AT(pg_group, grosysid), list[g]->oid);
        TRY_RETURN(row_numbers(r, COLUMN_AT(pg_group, grolist), members, member_count, false));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- settings ---- */

/* One row for each database that the list has settings for. `database` 0: the list is a role's. */
static status setting_rows(struct rows *r, struct stored_settings s, uint32_t role,
                           uint32_t database)
{
    for (size_t i = 0; i < s.count; i++) {
        uint32_t place = s.items[i].database_oid;
        bool     is_global = place == STORED_FOR_EVERYBODY;
        size_t   first = 0;

        while (s.items[first].database_oid != place)
            first++;
        if (first != i)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_db_role_setting, setdatabase),
                is_global || place == 0 ? database : place);
        row_int(r, COLUMN_AT(pg_db_role_setting, setrole), is_global ? 0 : role);
        TRY_RETURN(row_settings(r, COLUMN_AT(pg_db_role_setting, setconfig), s, place));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static struct stored_settings with_trait(struct arena *a, struct stored_settings s,
                                         const char *name, const char *value)
{
    struct stored_setting *items = ARENA_ARRAY(a, struct stored_setting, s.count + 1);

    items[0] = (struct stored_setting){0, name, value};
    for (size_t i = 0; i < s.count; i++)
        items[i + 1] = s.items[i];
    return (struct stored_settings){.count = s.count + 1, .items = items};
}

/* A dump of the dialect 15 would otherwise give the role that dialect's CREATEROLE. */
static status role_setting_rows(struct rows *r, const struct role_desc *role)
{
    struct stored_settings s = role->settings;

    if (role->needs_admin && role->create_role && !dialect_has(r->c, SINCE_17_CREATEROLE))
        s = with_trait(r->a, s, DATABASE_DIALECT_SETTING, dialect_name(DIALECT_17));
    return setting_rows(r, s, role->oid, 0);
}

static struct stored_settings with_traits(struct arena *a, const struct database_desc *d)
{
    struct stored_settings s =
        d->has_c_ctype ? with_trait(a, d->settings, DATABASE_LOCALE_SETTING, "C") : d->settings;

    return d->dialect != DIALECT_15
               ? with_trait(a, s, DATABASE_DIALECT_SETTING, dialect_name(d->dialect))
               : s;
}

status scan_pg_db_role_setting(struct rows *r)
{
    const struct database_desc **list;
    size_t                       count;

    TRY_RETURN(catalog_list_databases(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(setting_rows(r, with_traits(r->a, list[i]), 0, list[i]->oid));
    return each_role(r, role_setting_rows);
}
