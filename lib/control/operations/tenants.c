/* Tenants. Each change is one transaction of ordinary DDL and stored settings. */
#include "base/format.h"
#include "control/call.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/ddl.h"
#include "sql/func/text/text.h"
#include "sql/session/monitor/cluster_activity.h"
#include "sql/session/session.h"
#include "sql/session/settings.h"
#include "sql/statement/background.h"
#include "sql/types/text/keywords.h"
#include "sql/types/text/string.h"

enum { LOCK_TIMEOUT_US = 30 * 1000 * 1000 };

static status transact(struct call *c, background_fn *fn)
{
    struct background_options o = {.lock_timeout_us = LOCK_TIMEOUT_US, .role = c->role};

    return background_run(sql_server_background(c->plane->sql), &o, fn, c);
}

static status missing(const struct call *c)
{
    return status_new(ST_UNDEFINED_OBJECT, "tenant \"%.100s\" does not exist",
                      call_text(c, "name"));
}

/* ---- reading ---- */

static cJSON *describe(const struct tenant_info *t)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "name", t->name);
    http_add_text(o, "kind", t->kind);
    http_add_text(o, "state", t->state);
#define X(member, field, is_limit)                                                                 \
    http_add_number(o, #member, (is_limit) && t->field == 0 ? HTTP_UNKNOWN : t->field);
    TENANT_FIGURES(X)
#undef X
    return o;
}

static status read_all(struct sql_context *s, struct arena *a, void *call)
{
    struct call        *c = call;
    struct tenant_info *all;
    size_t              count;
    cJSON              *list;

    TRY_RETURN(sql_server_tenants(c->plane->sql, s, a,
                                  &(struct tenant_query){.measures_disk = true}, &all, &count));
    list = cJSON_AddArrayToObject(c->answer, "tenants");
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, describe(&all[i]));
    return STATUS_OK;
}

static status read_one(struct sql_context *s, struct arena *a, void *call)
{
    struct call        *c = call;
    struct tenant_query q = {call_text(c, "name"), .measures_disk = true};
    struct tenant_info *t;
    size_t              count;

    TRY_RETURN(sql_server_tenants(c->plane->sql, s, a, &q, &t, &count));
    if (count == 0)
        return missing(c);
    cJSON_AddItemToObject(c->answer, "tenant", describe(t));
    return STATUS_OK;
}

status serve_tenants(struct call *c)
{
    return transact(c, read_all);
}

status serve_tenant(struct call *c)
{
    return transact(c, read_one);
}

/* ---- changing ---- */

/* In `pattern`, @ stands for the quoted name, and ? for the literal. */
static status execute(struct sql_context *s, struct arena *a, const char *pattern, const char *name,
                      const char *literal)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    struct parse_result    parsed;

    for (const char *at = pattern; *at != '\0'; at++)
        if (*at == '@')
            reg_quote_identifier(slice_cstr(name), &text);
        else if (*at == '?')
            text_quote_literal(slice_cstr(literal), &text);
        else
            buf_put_u8(&text, (uint8_t)*at);
    TRY_RETURN(string_check(buf_slice(&text)));
    TRY_RETURN(parse_statements(s->env, a, buf_slice(&text), &parsed));
    TRY_RETURN(ddl_execute(s, a, parsed.statements[0].node, buf_cstr(&text), NULL,
                           &(struct ddl_result){0}));
    background_step(s);
    return STATUS_OK;
}

static status find(const struct call *c, struct sql_context *s, const struct role_desc **out)
{
    TRY_RETURN(catalog_role_by_name(s->catalog, call_text(c, "name"), out));
    if (*out == NULL || role_is_predefined((*out)->oid))
        return missing(c);
    if ((*out)->superuser)
        return status_new(ST_INVALID_PARAMETER_VALUE, "limits do not apply to superusers");
    if (catalog_group_of_role(s->catalog, (*out)->oid)->oid != (*out)->oid)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "this role has the limits of its tenant \"%s\"", role_tenant(*out));
    return STATUS_OK;
}

static status store(const struct call *c, struct sql_context *s, struct arena *a,
                    enum setting_id id, const char *value)
{
    const struct role_desc *role;

    TRY_RETURN(find(c, s, &role));
    TRY_RETURN(setting_check(arena_heap(a), id, value));
    return ddl_store_role_setting(s, a, role->oid, setting_def_at(id)->name, value);
}

static status store_size(const struct call *c, struct sql_context *s, struct arena *a,
                         enum setting_id id, const char *parameter)
{
    const char *text = call_text(c, parameter);
    uint64_t    size;

    if (text == NULL)
        return STATUS_OK;
    TRY_RETURN(format_parse_size(slice_cstr(text), &size));
    if (size > 0 && size < 1 << 20)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "%s must be 0 or a size of at least 1MiB, such as 10GiB", parameter);
    return store(c, s, a, id, arena_printf(a, "%lluMB", (unsigned long long)(size >> 20)));
}

static status store_number(const struct call *c, struct sql_context *s, struct arena *a,
                           enum setting_id id, const char *parameter)
{
    return call_value(c, parameter) == NULL
               ? STATUS_OK
               : store(c, s, a, id,
                       arena_printf(a, "%lld", (long long)call_number(c, parameter, 0)));
}

static status set_limits(struct sql_context *s, struct arena *a, void *c)
{
    const struct role_desc *role;

    TRY_RETURN(find(c, s, &role));
    if (!role_is_limited(role)) /* a memory limit alone does not list it */
        TRY_RETURN(store(c, s, a, SETTING_CPU_WEIGHT, "1"));
    TRY_RETURN(store_number(c, s, a, SETTING_CPU_WEIGHT, "cpu_weight"));
    TRY_RETURN(store_number(c, s, a, SETTING_GROUP_CONNECTIONS, "max_connections"));
    TRY_RETURN(store_size(c, s, a, SETTING_MAX_MEMORY, "max_memory"));
    TRY_RETURN(store_size(c, s, a, SETTING_MAX_DISK, "max_disk"));
    return store_size(c, s, a, SETTING_MAX_HISTORY, "max_history");
}

static status create(struct sql_context *s, struct arena *a, void *c)
{
    const char *name = call_text(c, "name"), *password = call_text(c, "password");

    if (name[0] == '\0' || strlen(name) > NAME_BYTES_MAX)
        return status_new(ST_INVALID_PARAMETER_VALUE, "a name has 1 to %d bytes", NAME_BYTES_MAX);
    TRY_RETURN(execute(s, a, password != NULL ? "CREATE USER @ PASSWORD ?" : "CREATE USER @", name,
                       password));
    TRY_RETURN(store(c, s, a, SETTING_TENANT, name));
    TRY_RETURN(set_limits(s, a, c));
    TRY_RETURN(execute(s, a, "CREATE DATABASE @ OWNER @", name, NULL));
    return execute(s, a, "REVOKE ALL ON DATABASE @ FROM PUBLIC", name, NULL);
}

status serve_tenant_create(struct call *c)
{
    TRY_RETURN(transact(c, create));
    return serve_tenant(c);
}

status serve_tenant_set(struct call *c)
{
    status st = transact(c, set_limits);

    if (status_code(st) == ST_LOCK_NOT_AVAILABLE)
        return status_hint(st, "An open transaction has altered the role. If it is the tenant's, "
                               "\"linera-admin tenant suspend\" ends it.");
    TRY_RETURN(st);
    return serve_tenant(c);
}

/* ---- suspending and dropping ---- */

static status suspend(struct sql_context *s, struct arena *a, void *c)
{
    return store(c, s, a, SETTING_SUSPENDED, "on");
}

static status resume(struct sql_context *s, struct arena *a, void *c)
{
    return store(c, s, a, SETTING_SUSPENDED, "off");
}

/* The sessions of a node that does not respond cannot begin another transaction. */
static status end_sessions(struct sql_context *s, struct arena *a, void *call)
{
    const struct call      *c = call;
    struct activity_query   q = {.sessions = true, .without_text = true};
    const struct role_desc *owner;
    struct activity         all;

    TRY_RETURN(find(c, s, &owner));
    TRY_RETURN(sql_server_survey(c->plane->sql, a, &q, &all));
    for (const struct session_info *x = all.sessions; x < all.sessions + all.session_count; x++) {
        const struct role_desc *group =
            catalog_group_of_session(s->catalog, x->database_oid, x->user_oid);

        if (group != NULL && group->oid == owner->oid)
            TRY_RETURN(
                sql_server_signal(c->plane->sql, SIGNAL_TERMINATE, x->process_id, &(bool){false}));
    }
    return STATUS_OK;
}

/* One of the sessions may have locked the role. */
static status lock_out(struct call *c)
{
    TRY_RETURN(transact(c, end_sessions));
    TRY_RETURN(transact(c, suspend));
    return transact(c, end_sessions);
}

status serve_tenant_suspend(struct call *c)
{
    TRY_RETURN(lock_out(c));
    return serve_tenant(c);
}

status serve_tenant_resume(struct call *c)
{
    TRY_RETURN(transact(c, resume));
    return serve_tenant(c);
}

static status require_owner(struct sql_context *s, UNUSED struct arena *a, void *c)
{
    const struct role_desc *owner;

    TRY_RETURN(find(c, s, &owner));
    if (!role_owns_tenant(owner))
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE, "this role owns no tenant"),
                           "Remove it and its schemas with DROP OWNED and DROP ROLE.");
    return STATUS_OK;
}

static status drop(struct sql_context *s, struct arena *a, void *c)
{
    const char                  *name = call_text(c, "name");
    const struct database_desc **databases;
    const struct role_desc     **roles;
    const struct role_desc      *owner;
    size_t                       count;

    TRY_RETURN(find(c, s, &owner));
    TRY_RETURN(catalog_list_databases(s->catalog, a, &databases, &count));
    for (size_t i = 0; i < count; i++) {
        if (catalog_tenant_of_database(s->catalog, databases[i]) != owner->oid)
            continue;
        if (databases[i]->is_template)
            TRY_RETURN(
                execute(s, a, "ALTER DATABASE @ IS_TEMPLATE false", databases[i]->name, NULL));
        TRY_RETURN(execute(s, a, "DROP DATABASE @", databases[i]->name, NULL));
    }
    roles = catalog_tenant_members(s->catalog, a, owner->oid, &count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(execute(s, a, "DROP ROLE @", roles[i]->name, NULL));
    return execute(s, a, "DROP ROLE @", name, NULL);
}

status serve_tenant_drop(struct call *c)
{
    TRY_RETURN(transact(c, require_owner));
    TRY_RETURN(lock_out(c));
    return status_wrap(transact(c, drop), "it stays suspended");
}
