/* ALTER ROLE ... SET and ALTER DATABASE ... SET. The session layer knows which settings exist. */
#include <strings.h>

#include "sql/catalog/database_traits.h"
#include "sql/facts.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/history/gc_window.h"

/* `value` NULL: remove the setting. */
static void store(const struct ddl *d, struct stored_settings *list, struct stored_setting new)
{
    struct stored_setting *items = ARENA_ARRAY(d->a, struct stored_setting, list->count + 1);
    size_t                 count = 0;
    bool                   is_placed = new.value == NULL;

    for (size_t i = 0; i < list->count; i++) {
        const struct stored_setting *old = &list->items[i];

        if (old->database_oid != new.database_oid || strcasecmp(old->name, new.name) != 0) {
            items[count++] = *old;
        } else if (!is_placed) {
            items[count++] = new;
            is_placed = true;
        }
    }
    if (!is_placed)
        items[count++] = new;
    *list = (struct stored_settings){.count = count, .items = items};
}

/* Keeps what the user may not reset, such as the limits that a superuser has put on the role. */
static void reset_all(const struct ddl *d, uint32_t role, uint32_t place,
                      struct stored_settings *list)
{
    const struct stored_settings before = *list;

    for (size_t i = 0; i < before.count; i++)
        if (d->c->facts->may_store_setting(d->c, role, before.items[i].name))
            store(d, list, (struct stored_setting){place, before.items[i].name, NULL});
}

/* `place`: the database_oid that the setting has in the list. */
static status change(const struct ddl *d, const PgQuery__VariableSetStmt *s,
                     struct setting_change x, uint32_t place, struct stored_settings *list)
{
    if (d->c->facts == NULL)
        return ddl_unsupported("settings can be stored only by a client's session");
    if (s->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_SET_MULTI)
        return ddl_unsupported("SET %s cannot be stored", s->name);
    if (s->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_RESET_ALL) {
        reset_all(d, x.role_oid, place, list);
        return STATUS_OK;
    }
    TRY_RETURN(d->c->facts->check_stored_setting(d->c, d->a, s, &x));
    store(d, list, (struct stored_setting){place, x.name, x.value});
    return STATUS_OK;
}

/* `role` 0: all roles. */
static status change_role(const struct ddl *d, const PgQuery__VariableSetStmt *s, uint32_t role,
                          uint32_t database)
{
    struct setting_change x = {.role_oid = role, .database_oid = database};
    struct role_desc      copy;

    TRY_RETURN(role_for_update(d, role != 0 ? role : OID_ROLE_BOOTSTRAP, &copy));
    TRY_RETURN(change(d, s, x, role != 0 ? database : STORED_FOR_EVERYBODY, &copy.settings));
    return catalog_put_role(d->v, &copy);
}

status ddl_store_role_setting(struct sql_context *c, struct arena *a, uint32_t role,
                              const char *name, const char *value)
{
    struct ddl       d = {.c = c, .a = a, .v = c->catalog};
    struct role_desc copy;

    TRY_RETURN(role_for_update(&d, role, &copy));
    store(&d, &copy.settings, (struct stored_setting){0, name, value});
    return catalog_put_role(d.v, &copy);
}

static status change_database(const struct ddl *d, const PgQuery__VariableSetStmt *s,
                              const char *name)
{
    struct database_desc copy;

    if (database_setting_is_trait(s))
        return database_set_trait(d, name, s);
    TRY_RETURN(database_for_update(d, name, &copy));
    if (window_is_setting(s)) {
        struct stored_setting window = {.name = WINDOW_NAME};

        TRY_RETURN(window_alter_database(d, s, &window.value));
        store(d, &copy.settings, window);
    } else {
        TRY_RETURN(
            change(d, s, (struct setting_change){.database_oid = copy.oid}, 0, &copy.settings));
    }
    return catalog_put_database(d->v, &copy);
}

status ddl_alter_database_set(const struct ddl *d, const PgQuery__AlterDatabaseSetStmt *s)
{
    return change_database(d, s->setstmt, s->dbname);
}

static status confine_role(const struct ddl *d, uint32_t role)
{
    struct role_desc copy;

    TRY_RETURN(role_need_superuser(d, "set " DATABASE_DIALECT_SETTING));
    TRY_RETURN(role_for_update(d, role, &copy));
    copy.needs_admin = true;
    return catalog_put_role(d->v, &copy);
}

status ddl_alter_role_set(const struct ddl *d, const PgQuery__AlterRoleSetStmt *s)
{
    uint32_t role, database = 0;

    if (s->role == NULL && given(s->database))
        return change_database(d, s->setstmt, s->database);
    if (s->role == NULL) {
        TRY_RETURN(role_need_superuser(d, "alter settings globally"));
        return change_role(d, s->setstmt, 0, 0);
    }
    TRY_RETURN(role_to_alter(d, s->role, &role));
    const char *value = ddl_setting_text(d, s->setstmt);

    if (value != NULL && ddl_equal(s->setstmt->name, DATABASE_DIALECT_SETTING) &&
        dialect_by_name(value) == DIALECT_17)
        return confine_role(d, role);
    if (access_is_superuser(d->v, role))
        TRY_RETURN(role_need_superuser(d, "alter superusers"));
    else if (role != d->c->user_oid)
        TRY_RETURN(role_need_admin(d, catalog_peek_role(d->v, role), "permission denied"));
    if (given(s->database)) {
        TRY_RETURN(ddl_database_oid(d, s->database, &database));
        TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, database, false));
    }
    return change_role(d, s->setstmt, role, database);
}

static bool has_settings_in(const struct role_desc *r, uint32_t database)
{
    for (size_t i = 0; i < r->settings.count; i++)
        if (r->settings.items[i].database_oid == database)
            return true;
    return false;
}

status role_settings_forget(const struct ddl *d, uint32_t database)
{
    const struct role_desc **all;
    struct role_desc         copy;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(d->v, d->a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        if (!has_settings_in(all[i], database))
            continue;
        TRY_RETURN(role_for_update(d, all[i]->oid, &copy));
        const struct stored_settings before = copy.settings;

        for (size_t k = 0; k < before.count; k++)
            store(d, &copy.settings, (struct stored_setting){database, before.items[k].name, NULL});
        TRY_RETURN(catalog_put_role(d->v, &copy));
    }
    return STATUS_OK;
}

/* ---- copies of a database ---- */

#define ISOLATION_NAME "default_transaction_isolation"

void database_inherit_isolation(const struct ddl     *d, const struct database_desc *template,
                                struct database_desc *copy)
{
    const char *level = stored_setting_find(&template->settings, 0, ISOLATION_NAME, NULL);

    if (level != NULL)
        store(d, &copy->settings,
              (struct stored_setting){0, ISOLATION_NAME, arena_strdup(d->a, level)});
}

status roles_inherit_isolation(const struct ddl *d, uint32_t template, const char *copy)
{
    const struct database_desc *database;
    const struct role_desc    **all;
    struct role_desc            role;
    size_t                      count;

    TRY_RETURN(catalog_database_by_name(d->v, copy, &database));
    TRY_RETURN(catalog_list_roles(d->v, d->a, &all, &count));
    for (size_t i = 0; database != NULL && i < count; i++) {
        const char *level = stored_setting_find(&all[i]->settings, template, ISOLATION_NAME, NULL);

        if (level == NULL)
            continue;
        TRY_RETURN(role_for_update(d, all[i]->oid, &role));
        store(d, &role.settings, (struct stored_setting){database->oid, ISOLATION_NAME, level});
        TRY_RETURN(catalog_put_role(d->v, &role));
    }
    return STATUS_OK;
}
