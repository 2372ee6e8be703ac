/* has_table_privilege() and similar functions. As in PostgreSQL, an unknown name is an error, an
 * unknown object OID returns null, and an unknown role OID has the privileges of PUBLIC. */
#include <ctype.h>

#include "sql/access/historical_access.h"
#include "sql/access/access.h"
#include "sql/catalog/database_traits.h"
#include "sql/system/aclitem.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/func/implement.h"
#include "sql/catalog/regtypes.h"

/* ([role,] object [, column], privileges) */
struct question {
    struct fn_call      *call;
    struct catalog_view *v;
    const datum         *args;
    size_t               at; /* of the next argument */
    uint32_t             role;
};

static bool next_is_name(const struct question *q)
{
    uint32_t type = q->call->fn->arg_types[q->at];

    return type == OID_TEXT || type == OID_NAME;
}

static status take_role(struct question *q, bool allows_public, uint32_t *oid)
{
    bool                    by_name = next_is_name(q);
    datum                   arg = q->args[q->at++];
    const struct role_desc *role;

    *oid = by_name ? OID_ROLE_PUBLIC : (uint32_t)arg.i;
    if (!by_name || (allows_public && slice_eq_cstr(arg.s, "public")))
        return STATUS_OK;
    TRY_RETURN(catalog_role_by_name(q->v, arena_cstr(q->call->arena, arg.s), &role));
    if (role == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", SLICE_FMT(arg.s));
    *oid = role->oid;
    return STATUS_OK;
}

/* `own_count` is the argument count of the form without a role. */
static status begin(struct question *q, struct fn_call *call, const datum *args, size_t own_count,
                    bool allows_public)
{
    *q = (struct question){call, call->context->catalog, args, 0, call->context->user_oid};
    if (q->v == NULL)
        return status_new(ST_WRONG_STATE, "%s() needs a catalog", call->fn->name);
    TRY_RETURN(catalog_view_validate(q->v));
    return call->arg_count > own_count ? take_role(q, allows_public, &q->role) : STATUS_OK;
}

static status take_privileges(struct question *q, enum acl_kind kind, uint32_t *any)
{
    uint32_t all = acl_kind_grantable(kind);

    all &= catalog_view_has(q->v, SINCE_17_MAINTAIN) ? ~0u : ~(uint32_t)ACL_MAINTAIN;
    return privileges_parse(q->args[q->at++].s, all | acl_options_for(all), any);
}

/* ---- objects ---- */

static status find_by_name(const struct question *q, slice text, struct acl_target *t)
{
    struct sql_context         *c = q->call->context;
    struct arena               *a = q->call->arena;
    char                       *name = arena_cstr(a, text);
    const struct schema_desc   *schema;
    const struct database_desc *database;

    switch (t->kind) {
    case ACL_ON_TABLE:
    case ACL_ON_SEQUENCE:
        return reg_find(c, a, OID_REGCLASS, text, &t->oid);
    case ACL_ON_FUNCTION:
        return reg_find(c, a, OID_REGPROCEDURE, text, &t->oid);
    case ACL_ON_TYPE:
        return reg_find(c, a, OID_REGTYPE, text, &t->oid);
    case ACL_ON_SCHEMA:
        TRY_RETURN(catalog_schema_by_name(q->v, name, &schema));
        if (schema == NULL)
            return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", name);
        t->oid = schema->oid;
        return STATUS_OK;
    case ACL_ON_DATABASE:
        TRY_RETURN(catalog_database_by_name(q->v, name, &database));
        if (database == NULL && strcmp(name, "template0") == 0)
            database = catalog_template0(q->v, a);
        if (database == NULL)
            return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist", name);
        t->oid = database->oid;
        return STATUS_OK;
    case ACL_ON_PARAMETER:
        for (char *at = name; *at != '\0'; at++)
            *at = (char)tolower((unsigned char)*at);
        t->name = name;
        return STATUS_OK;
    default:
        return securable_fixed_oid(t->kind, name, &t->oid);
    }
}

static status take_object(struct question *q, enum acl_kind kind, struct acl_target *out)
{
    bool  by_name = next_is_name(q);
    datum arg = q->args[q->at++];

    *out = (struct acl_target){.kind = kind, .oid = by_name ? 0 : (uint32_t)arg.i};
    return by_name ? find_by_name(q, arg.s, out) : STATUS_OK;
}

/* An index has no ACL; its table's owner has all privileges. Returns false if the object does not
 * exist. */
static bool find_securable(const struct question *q, struct acl_target target,
                           struct securable *out)
{
    bool     is_relation = target.kind == ACL_ON_TABLE || target.kind == ACL_ON_SEQUENCE;
    uint32_t indexed = is_relation ? view_table_of_index(q->v, target.oid) : 0, schema;

    if (indexed == 0)
        return securable_find(q->v, target, out);
    *out = (struct securable){.target = {.kind = ACL_ON_TABLE},
                              .owner = catalog_peek_table(q->v, indexed)->owner_oid};
    return catalog_relation_name(q->v, target.oid, &schema, &out->name);
}

static status has_privilege(struct fn_call *call, enum acl_kind kind, const datum *args, datum *out,
                            bool *null)
{
    struct question   q;
    struct acl_target target;
    struct securable  s;
    uint32_t          any;

    TRY_RETURN(begin(&q, call, args, 2, true));
    TRY_RETURN(take_object(&q, kind, &target));
    TRY_RETURN(take_privileges(&q, kind, &any));
    *null = !find_securable(&q, target, &s);
    if (!*null && kind == ACL_ON_SEQUENCE && s.target.kind != kind)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", s.name);
    out->b = !*null && securable_allows(q.v, &s, q.role, any);
    return STATUS_OK;
}

#define PRIVILEGE_FUNCTION(name, kind)                                                             \
    FN(name)                                                                                       \
    {                                                                                              \
        return has_privilege(call, (kind), args, out, null);                                       \
    }

PRIVILEGE_FUNCTION(has_table_privilege, ACL_ON_TABLE)
PRIVILEGE_FUNCTION(has_sequence_privilege, ACL_ON_SEQUENCE)
PRIVILEGE_FUNCTION(has_database_privilege, ACL_ON_DATABASE)
PRIVILEGE_FUNCTION(has_schema_privilege, ACL_ON_SCHEMA)
PRIVILEGE_FUNCTION(has_function_privilege, ACL_ON_FUNCTION)
PRIVILEGE_FUNCTION(has_language_privilege, ACL_ON_LANGUAGE)
PRIVILEGE_FUNCTION(has_tablespace_privilege, ACL_ON_TABLESPACE)
PRIVILEGE_FUNCTION(has_type_privilege, ACL_ON_TYPE)
PRIVILEGE_FUNCTION(has_parameter_privilege, ACL_ON_PARAMETER)

/* ---- columns ---- */

/* *number is 0 when there is no such column. */
static status take_column(struct question *q, const struct table_desc *t, int16_t *number)
{
    bool                      by_name = next_is_name(q);
    datum                     arg = q->args[q->at++];
    const struct column_desc *column = NULL;

    if (t != NULL && by_name) {
        column = table_column_by_name(t, arena_cstr(q->call->arena, arg.s));
        if (column == NULL && !slice_starts_with(arg.s, SLICE_LIT("........pg.dropped.")))
            return status_new(ST_UNDEFINED_COLUMN,
                              "column \"%.*s\" of relation \"%s\" does not exist", SLICE_FMT(arg.s),
                              t->name);
    } else if (t != NULL && arg.i > 0 && (size_t)arg.i <= t->column_count) {
        column = &t->columns[arg.i - 1];
    }
    *number = column != NULL && !column->dropped ? column->number : 0;
    return STATUS_OK;
}

static status has_column(struct fn_call *call, bool names_one, const datum *args, datum *out,
                         bool *null)
{
    struct question   q;
    struct acl_target target;
    struct securable  s;
    uint32_t          any;
    int16_t           number = 0;

    TRY_RETURN(begin(&q, call, args, names_one ? 3 : 2, true));
    TRY_RETURN(take_object(&q, ACL_ON_TABLE, &target));
    const struct table_desc *t = catalog_peek_table(q.v, target.oid); /* NULL for an index */

    if (names_one)
        TRY_RETURN(take_column(&q, t, &number));
    TRY_RETURN(take_privileges(&q, ACL_ON_COLUMN, &any));
    *null = !find_securable(&q, target, &s) || (names_one && t != NULL && number == 0);
    out->b = !*null && (t != NULL ? access_has_column(q.v, q.role, t, number, any)
                                  : securable_allows(q.v, &s, q.role, any));
    return STATUS_OK;
}

FN(has_column_privilege)
{
    return has_column(call, true, args, out, null);
}

FN(has_any_column_privilege)
{
    return has_column(call, false, args, out, null);
}

/* ---- roles and policies ---- */

FN(pg_has_role)
{
    struct question q;
    uint32_t        role;
    slice           list = args[call->arg_count - 1].s, word;

    TRY_RETURN(begin(&q, call, args, 2, false));
    TRY_RETURN(take_role(&q, false, &role));
    if (role == OID_ROLE_PUBLIC) /* treated like any other unknown role OID */
        role = UINT32_MAX;
    if (list.size == 0)
        return privileges_unknown(list);
    for (out->b = false; privileges_next_word(&list, &word);) {
        slice name = word;
        bool  is_option = privileges_take_suffix(&name, " WITH GRANT OPTION") ||
                         privileges_take_suffix(&name, " WITH ADMIN OPTION");
        bool is_usage = privileges_take_suffix(&name, "USAGE");
        /* In both dialects, because a membership applies in every database. */
        bool is_set = !is_usage && privileges_take_suffix(&name, "SET");

        if ((!is_usage && !is_set && !privileges_take_suffix(&name, "MEMBER")) || name.size != 0)
            return privileges_unknown(word);
        out->b |= is_option  ? access_is_admin(q.v, q.role, role)
                  : is_usage ? access_has_role(q.v, q.role, role)
                  : is_set
                      ? access_may_become(q.v, q.role, role)
                      : access_is_superuser(q.v, q.role) || access_is_member(q.v, q.role, role);
    }
    return STATUS_OK;
}

FN(row_security_active)
{
    struct question   q;
    struct acl_target target;

    TRY_RETURN(begin(&q, call, args, 1, false));
    TRY_RETURN(take_object(&q, ACL_ON_TABLE, &target));
    struct catalog_view     *v = call->context->catalog, *present = catalog_view_present(v);
    const struct table_desc *then = v != present ? catalog_peek_table(v, target.oid) : NULL;
    const struct table_desc *t = catalog_peek_table(present, target.oid);

    out->b = (t != NULL && policies_apply(present, q.role, t)) ||
             (then != NULL && access_policies_applied(v, q.role, q.role, then));
    return STATUS_OK;
}
