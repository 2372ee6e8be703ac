/* Users and roles. Each change is one SQL statement that runs as the caller. Every string of the
 * request is quoted, or comes from a fixed list. */
#include <inttypes.h>
#include <strings.h>

#include "control/call.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/ddl.h"
#include "sql/func/text/text.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/types/text/keywords.h"
#include "sql/types/text/string.h"

enum { LOCK_TIMEOUT_US = 30 * 1000 * 1000 };

/* ---- reading: what pg_roles and pg_auth_members show to all roles ---- */

static cJSON *describe(const struct catalog_view *v, const struct role_desc *r)
{
    const struct {
        const char *word;
        bool        applies;
    } attributes[] = {
        {"login", r->can_login},      {"superuser", r->superuser},
        {"createdb", r->create_db},   {"createrole", r->create_role},
        {"noinherit", !r->inherit},   {"replication", r->replication},
        {"bypassrls", r->bypass_rls},
    };
    cJSON *o = cJSON_CreateObject(), *list;

    http_add_text(o, "name", r->name);
    list = cJSON_AddArrayToObject(o, "attributes");
    for (size_t i = 0; i < ARRAY_LEN(attributes); i++)
        if (attributes[i].applies)
            cJSON_AddItemToArray(list, cJSON_CreateString(attributes[i].word));
    list = cJSON_AddArrayToObject(o, "member_of");
    for (size_t i = 0; i < r->membership_count; i++) {
        const struct role_desc *group = catalog_peek_role(v, r->memberships[i].role);

        if (group != NULL && !catalog_hides_role(v, group))
            cJSON_AddItemToArray(list, cJSON_CreateString(group->name));
    }
    http_add_number(o, "connection_limit",
                    r->connection_limit >= 0 ? (uint64_t)r->connection_limit : HTTP_UNKNOWN);
    http_add_text(o, "valid_until", r->valid_until);
    return o;
}

struct listing {
    cJSON *answer;
    bool   only_users;
};

static status read_roles(struct sql_context *s, struct arena *a, void *arg)
{
    const struct listing    *l = arg;
    const struct role_desc **roles;
    size_t                   count;
    cJSON                   *list;

    TRY_RETURN(catalog_list_roles(s->catalog, a, &roles, &count));
    cJSON_DeleteItemFromObject(l->answer, "roles"); /* of an earlier attempt */
    list = cJSON_AddArrayToObject(l->answer, "roles");
    for (size_t i = 0; i < count; i++)
        if (roles[i]->can_login || !l->only_users)
            cJSON_AddItemToArray(list, describe(s->catalog, roles[i]));
    return STATUS_OK;
}

static status list_roles(const struct call *c, bool only_users)
{
    return background_run(sql_server_background(c->plane->sql),
                          &(struct background_options){.role = c->role}, read_roles,
                          &(struct listing){c->answer, only_users});
}

status serve_users(struct call *c)
{
    return list_roles(c, true);
}

status serve_roles(struct call *c)
{
    return list_roles(c, false);
}

/* ---- running a statement ---- */

struct change {
    struct call *call;
    struct buf   text;
    const char  *database; /* NULL: the statement needs none */
    uint32_t     database_oid;
    const char  *long_name; /* a name that SQL would truncate, and so mistake for another */
};

static void change_scoped_end(struct change *x)
{
    buf_deinit(&x->text);
}

static status find_database(struct sql_context *s, struct arena *a, void *arg)
{
    struct change              *x = arg;
    const struct database_desc *d;

    (void)a;
    TRY_RETURN(catalog_database_by_name(s->catalog, x->database, &d));
    if (d == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist", x->database);
    x->database_oid = d->oid;
    return STATUS_OK;
}

static status execute(struct sql_context *s, struct arena *a, void *arg)
{
    struct change          *x = arg;
    struct parse_result     parsed;
    struct ddl_result       result;
    const struct role_desc *role;

    TRY_RETURN(parse_statements(s->env, a, buf_slice(&x->text), &parsed));
    TRY_RETURN(ddl_execute(s, a, parsed.statements[0].node, buf_cstr(&x->text), NULL, &result));
    background_step(s);
    TRY_RETURN(catalog_role_by_name(s->catalog, call_text(x->call, "name"), &role));
    cJSON_DeleteItemFromObject(x->call->answer, "role"); /* of an earlier attempt */
    if (role != NULL)
        cJSON_AddItemToObject(x->call->answer, "role", describe(s->catalog, role));
    return STATUS_OK;
}

static status run(struct change *x)
{
    const struct background  *sql = sql_server_background(x->call->plane->sql);
    struct background_options o = {.lock_timeout_us = LOCK_TIMEOUT_US, .role = x->call->role};

    TRY_RETURN(string_check(buf_slice(&x->text)));
    if (x->long_name != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "a name has at most %d bytes, and \"%.*s...\" has %zu", NAME_BYTES_MAX,
                          SLICE_FMT(name_cut(slice_cstr(x->long_name))), strlen(x->long_name));
    if (x->database != NULL)
        TRY_RETURN(background_run(sql, &o, find_database, x));
    o.database_oid = x->database_oid;
    o.refuses_warnings = true; /* an unauthorized GRANT only warns */
    return background_run(sql, &o, execute, x);
}

static void put_name(struct change *x, const char *before, const char *name)
{
    buf_append_cstr(&x->text, before);
    reg_quote_identifier(slice_cstr(name), &x->text);
    if (strlen(name) > NAME_BYTES_MAX)
        x->long_name = name;
}

static void put_literal(struct change *x, const char *before, const char *text)
{
    if (text == NULL)
        return;
    buf_append_cstr(&x->text, before);
    text_quote_literal(slice_cstr(text), &x->text);
}

/* ---- attributes ---- */

static status define(struct call *c, const char *command)
{
    SCOPED(change) struct change x = {.call = c, .text.heap = arena_heap(c->arena)};
    const cJSON                 *attributes = call_value(c, "attributes"), *word;

    put_name(&x, command, call_text(c, "name"));
    cJSON_ArrayForEach(word, attributes) buf_printf(&x.text, " %s", word->valuestring);
    put_literal(&x, " PASSWORD ", call_text(c, "password"));
    put_literal(&x, " VALID UNTIL ", call_text(c, "valid_until"));
    if (call_flag(c, "no_password"))
        buf_append_cstr(&x.text, " PASSWORD NULL");
    if (call_value(c, "connection_limit") != NULL)
        buf_printf(&x.text, " CONNECTION LIMIT %" PRId64, call_number(c, "connection_limit", 0));
    return run(&x);
}

status serve_user_create(struct call *c)
{
    return define(c, "CREATE USER ");
}

status serve_role_create(struct call *c)
{
    return define(c, "CREATE ROLE ");
}

status serve_account_alter(struct call *c)
{
    return define(c, "ALTER ROLE ");
}

status serve_account_drop(struct call *c)
{
    SCOPED(change) struct change x = {.call = c, .text.heap = arena_heap(c->arena)};

    put_name(&x, "DROP ROLE ", call_text(c, "name"));
    return run(&x);
}

/* ---- roles and privileges ---- */

static status put_privilege(struct change *x, const char *before, const char *word)
{
    static const char *const known[] = {"all",    "select",   "insert",     "update",
                                        "delete", "truncate", "references", "trigger",
                                        "usage",  "create",   "connect",    "temporary"};

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (strcasecmp(word, known[i]) == 0) {
            buf_printf(&x->text, "%s%s", before, known[i]);
            return STATUS_OK;
        }
    }
    return status_new(ST_INVALID_PARAMETER_VALUE, "there is no privilege \"%.100s\"", word);
}

static bool names_object(const struct call *c)
{
    return call_text(c, "table") != NULL || call_flag(c, "all_tables") ||
           call_text(c, "schema") != NULL || call_text(c, "database") != NULL;
}

static status put_object(struct change *x)
{
    const struct call *c = x->call;
    const char        *table = call_text(c, "table"), *schema = call_text(c, "schema");

    x->database = call_text(c, "database") != NULL ? call_text(c, "database") : "defaultdb";
    if (table != NULL && call_flag(c, "all_tables"))
        return status_new(ST_INVALID_PARAMETER_VALUE, "table and all_tables exclude each other");
    if (table != NULL) {
        put_name(x, " ON TABLE ", schema != NULL ? schema : "public");
        put_name(x, ".", table);
    } else if (call_flag(c, "all_tables")) {
        put_name(x, " ON ALL TABLES IN SCHEMA ", schema != NULL ? schema : "public");
    } else if (schema != NULL) {
        put_name(x, " ON SCHEMA ", schema);
    } else {
        put_name(x, " ON DATABASE ", x->database);
    }
    return STATUS_OK;
}

static status put_what(struct change *x)
{
    const cJSON *words = call_value(x->call, "what");

    for (const cJSON *word = words->child; word != NULL; word = word->next) {
        const char *before = word == words->child ? " " : ", ";

        if (names_object(x->call))
            TRY_RETURN(put_privilege(x, before, word->valuestring));
        else
            put_name(x, before, word->valuestring);
    }
    return names_object(x->call) ? put_object(x) : STATUS_OK;
}

static const char *option_of(const struct call *c)
{
    return names_object(c) ? "GRANT OPTION" : "ADMIN OPTION";
}

status serve_account_grant(struct call *c)
{
    SCOPED(change) struct change x = {.call = c, .text.heap = arena_heap(c->arena)};

    buf_append_cstr(&x.text, "GRANT");
    TRY_RETURN(put_what(&x));
    put_name(&x, " TO ", call_text(c, "name"));
    if (call_flag(c, "grant_option"))
        buf_printf(&x.text, " WITH %s", option_of(c));
    return run(&x);
}

status serve_account_revoke(struct call *c)
{
    SCOPED(change) struct change x = {.call = c, .text.heap = arena_heap(c->arena)};

    buf_append_cstr(&x.text, "REVOKE");
    if (call_flag(c, "grant_option"))
        buf_printf(&x.text, " %s FOR", option_of(c));
    TRY_RETURN(put_what(&x));
    put_name(&x, " FROM ", call_text(c, "name"));
    return run(&x);
}
