/* Helpers for many statements: names, options, roles and notices. */
#include "sql/catalog/trigger.h"
#include "sql/ddl/privileges/privileges.h"

#include "sql/facts.h"
#include "sql/ddl/drop_absent.h"
#include "sql/ddl/temporary.h"
#include "sql/exec/running.h"
#include "sql/routine/host.h"
#include "sql/write/write.h"

#include <stdio.h>
#include <stdlib.h>

status ddl_at(const struct ddl *d, status st, int location)
{
    if (st_ok(st) || d->text == NULL)
        return st;
    return status_at(st, parse_position(slice_cstr(d->text), location));
}

static void tell(const struct ddl *d, const char *severity, status st)
{
    if (d->c->notice != NULL)
        d->c->notice(d->c, severity, st);
    else
        st_clear(st);
}

void ddl_notice(const struct ddl *d, status st)
{
    tell(d, "NOTICE", st);
}

void ddl_warning(const struct ddl *d, status st)
{
    tell(d, "WARNING", st);
}

status ddl_unsupported(const char *fmt, ...)
{
    va_list args;
    status  st;

    va_start(args, fmt);
    st = status_vnew(ST_FEATURE_NOT_SUPPORTED, fmt, args);
    va_end(args);
    return st;
}

bool ddl_equal(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

const char *ddl_node_string(const PgQuery__Node *n)
{
    return n != NULL && n->node_case == PG_QUERY__NODE__NODE_STRING ? n->string->sval : NULL;
}

void node_names(const PgQuery__Node *list, const char **schema, const char **name)
{
    size_t                n;
    PgQuery__Node *const *items;

    *schema = NULL;
    *name = ddl_node_string(list);
    if (list->node_case != PG_QUERY__NODE__NODE_LIST)
        return;
    n = list->list->n_items;
    items = list->list->items;
    *name = n > 0 ? ddl_node_string(items[n - 1]) : NULL;
    *schema = n > 1 ? ddl_node_string(items[n - 2]) : NULL;
}

static bool is_firing_on(const struct trigger_call *g, uint32_t table)
{
    while (g != NULL && g->table->oid != table)
        g = g->outer;
    return g != NULL;
}

status ddl_refuse_in_use(const struct ddl *d, const struct table_desc *t, const char *statement)
{
    if (d->c->deferred != NULL && deferred_checks_on(d->c->deferred, t->oid))
        return status_new(ST_OBJECT_IN_USE,
                          "cannot %s \"%s\" because it has pending trigger events", statement,
                          t->name);
    if (!is_firing_on(d->c->trigger, t->oid) && !executions_use_table(d->c, t->oid) &&
        (d->c->facts == NULL || !d->c->facts->reads(d->c, t->oid)))
        return STATUS_OK;
    return status_new(ST_OBJECT_IN_USE,
                      "cannot %s \"%s\" because it is being used by active queries in this "
                      "session",
                      statement, t->name);
}

/* ---- options ---- */

const char *ddl_setting_text(const struct ddl *d, const PgQuery__VariableSetStmt *s)
{
    if (s->n_args != 1 || s->args[0]->node_case != PG_QUERY__NODE__NODE_A_CONST)
        return NULL;
    const PgQuery__AConst *value = s->args[0]->a_const;

    return value->val_case == PG_QUERY__A__CONST__VAL_SVAL ? value->sval->sval
           : value->val_case == PG_QUERY__A__CONST__VAL_IVAL
               ? arena_printf(d->a, "%d", value->ival->ival)
               : NULL;
}

const char *defelem_text(const struct ddl *d, const PgQuery__DefElem *e)
{
    const PgQuery__Node *n = e->arg;
    const char          *schema, *name;

    if (n == NULL)
        return NULL;
    switch (n->node_case) {
    case PG_QUERY__NODE__NODE_STRING:
        return n->string->sval;
    case PG_QUERY__NODE__NODE_INTEGER:
        return arena_printf(d->a, "%d", n->integer->ival);
    case PG_QUERY__NODE__NODE_FLOAT:
        return n->float_->fval;
    case PG_QUERY__NODE__NODE_BOOLEAN:
        return n->boolean->boolval ? "true" : "false";
    case PG_QUERY__NODE__NODE_LIST:
        node_names(n, &schema, &name);
        return name;
    case PG_QUERY__NODE__NODE_TYPE_NAME:
        return n->type_name->n_names > 0
                   ? ddl_node_string(n->type_name->names[n->type_name->n_names - 1])
                   : NULL;
    default:
        return NULL;
    }
}

status defelem_bool(const struct ddl *d, const PgQuery__DefElem *e, bool *out)
{
    const char *text = defelem_text(d, e);

    if (text == NULL || ddl_equal(text, "true") || ddl_equal(text, "on") || ddl_equal(text, "1"))
        *out = true;
    else if (ddl_equal(text, "false") || ddl_equal(text, "off") || ddl_equal(text, "0"))
        *out = false;
    else
        return status_new(ST_SYNTAX_ERROR, "%s requires a Boolean value", e->defname);
    return STATUS_OK;
}

status defelem_int64(const struct ddl *d, const PgQuery__DefElem *e, int64_t *out)
{
    const char        *text = defelem_text(d, e);
    const struct type *type = type_by_oid(OID_INT8);
    datum              v;

    if (text == NULL)
        return status_new(ST_SYNTAX_ERROR, "%s requires a numeric value", e->defname);
    TRY_RETURN(type->input(d->c, d->a, type, slice_cstr(text), -1, &v));
    *out = v.i;
    return STATUS_OK;
}

status defelem_connection_limit(const struct ddl *d, const PgQuery__DefElem *e, int32_t *out)
{
    int64_t limit = -1;

    if (e->arg != NULL)
        TRY_RETURN(defelem_int64(d, e, &limit));
    if (limit < -1 || limit > INT32_MAX)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid connection limit: %lld",
                          (long long)limit);
    *out = (int32_t)limit;
    return STATUS_OK;
}

/* ---- privileges ---- */

status ddl_check(const struct ddl *d, enum acl_kind kind, uint32_t oid, uint32_t any)
{
    return access_check(d->v, d->c->user_oid, kind, oid, any);
}

status ddl_check_owns(const struct ddl *d, enum acl_kind kind, uint32_t oid)
{
    return access_check_owns(d->v, d->c->user_oid, kind, oid);
}

struct actor ddl_act_as(const struct ddl *d, uint32_t role)
{
    const struct role_desc *r = catalog_peek_role(d->v, role);
    struct actor            before = {d->c->user_oid, d->c->user, d->c->maintenance};

    d->c->maintenance = (struct maintenance){.owner = role};
    d->c->user_oid = role;
    d->c->user = r != NULL ? arena_strdup(d->a, r->name) : "";
    return before;
}

struct actor ddl_act_for(const struct ddl *d, const struct table_desc *t)
{
    struct actor before = ddl_act_as(d, t->owner_oid);

    d->c->maintenance.table = t->oid;
    return before;
}

void ddl_act_again(const struct ddl *d, struct actor before)
{
    bool may_have_called = d->c->maintenance.table != 0;

    d->c->maintenance = before.maintenance;
    d->c->user_oid = before.oid;
    d->c->user = before.name;
    if (may_have_called && d->c->host != NULL) /* a call shows the session the other role */
        d->c->host->follow_role(d->c);
}

/* ---- names ---- */

status ddl_lock_schema(const struct ddl *d, uint32_t oid, const char *name)
{
    TRY_RETURN(catalog_lock(d->v, OBJECT_SCHEMA, oid, false));
    return catalog_peek_schema(d->v, oid) != NULL
               ? STATUS_OK
               : status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", name);
}

status ddl_schema_oid(const struct ddl *d, const char *name, uint32_t *oid)
{
    const struct schema_desc *schema;

    TRY_RETURN(catalog_schema_by_name(d->v, name, &schema));
    if (schema == NULL)
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", name);
    *oid = schema->oid;
    return STATUS_OK;
}

status ddl_database_oid(const struct ddl *d, const char *name, uint32_t *oid)
{
    const struct database_desc *database;

    TRY_RETURN(catalog_database_by_name(d->v, name, &database));
    if (database == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist", name);
    *oid = database->oid;
    return STATUS_OK;
}

status ddl_schema_name(const struct ddl *d, const PgQuery__RangeVar *rv, const char **out)
{
    const struct database_desc *database;

    *out = cstr_or_null(rv->schemaname);
    if (!given(rv->catalogname))
        return STATUS_OK;
    TRY_RETURN(catalog_database_by_oid(d->v, catalog_view_database(d->v), &database));
    if (database != NULL && ddl_equal(database->name, rv->catalogname))
        return STATUS_OK;
    return ddl_at(d,
                  status_new(ST_FEATURE_NOT_SUPPORTED,
                             "cross-database references are not implemented: \"%s.%s.%s\"",
                             rv->catalogname, rv->schemaname, rv->relname),
                  rv->location);
}

static status check_persistence(const struct ddl *d, char persistence,
                                const struct schema_desc *schema)
{
    const char *problem = NULL;

    if (catalog_is_other_temp(d->v, schema->oid))
        problem = "cannot create relations in temporary schemas of other sessions";
    else if (persistence == 't' && !schema->is_temporary)
        problem = "cannot create temporary relation in non-temporary schema";
    else if (persistence == 'u' && schema->is_temporary)
        problem = "only temporary relations may be created in temporary schemas";
    return problem == NULL ? STATUS_OK : status_new(ST_INVALID_TABLE_DEFINITION, "%s", problem);
}

status ddl_target_schema(const struct ddl *d, const PgQuery__RangeVar *rv,
                         const struct schema_desc **out)
{
    char        persistence = given(rv->relpersistence) ? rv->relpersistence[0] : 'p';
    const char *name;

    TRY_RETURN(ddl_schema_name(d, rv, &name));
    if (name != NULL ? ddl_equal(name, TEMP_SCHEMA_ALIAS)
                     : persistence == 't' || catalog_path_is_temporary(d->v))
        TRY_RETURN(temp_schema_open(d, out));
    else if (name == NULL)
        TRY_RETURN(catalog_creation_schema(d->v, out));
    else
        TRY_RETURN(catalog_schema_by_name(d->v, name, out));
    if (*out == NULL)
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", name);
    TRY_RETURN(ddl_check(d, ACL_ON_SCHEMA, (*out)->oid, ACL_CREATE));
    TRY_RETURN(check_persistence(d, persistence, *out));
    if ((*out)->database_oid == 0)
        return status_detail(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                        "permission denied to create \"%s.%s\"", (*out)->name,
                                        rv->relname),
                             "System catalog modifications are currently disallowed.");
    TRY_RETURN(role_lock(d, d->c->user_oid));
    TRY_RETURN(ddl_lock_schema(d, (*out)->oid, (*out)->name));
    return catalog_schema_by_oid(d->v, (*out)->oid, out);
}

status ddl_claim_relation(const struct ddl *d, const struct schema_desc *schema, const char *name,
                          bool *taken)
{
    uint32_t oid;

    if (schema == NULL)
        return status_new(ST_UNDEFINED_SCHEMA, "the schema of \"%s\" was dropped meanwhile", name);
    TRY_RETURN(ddl_check(d, ACL_ON_SCHEMA, schema->oid, ACL_CREATE));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_TABLE, schema->oid, name, &oid));
    if (taken != NULL)
        *taken = oid != 0;
    else if (oid != 0)
        return status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", name);
    return STATUS_OK;
}

const char *ddl_relation_name(const struct ddl *d, const struct table_desc *t)
{
    const struct schema_desc *schema = NULL;
    status                    st;

    if (catalog_table_is_visible(d->v, t))
        return t->name;
    st = catalog_schema_by_oid(d->v, t->schema_oid, &schema);
    st_clear(st);
    return schema == NULL ? t->name : arena_printf(d->a, "%s.%s", schema->name, t->name);
}

unsigned ddl_wanted_kinds(PgQuery__ObjectType type)
{
    switch (type) {
    case PG_QUERY__OBJECT_TYPE__OBJECT_VIEW:
        return WANT_VIEW;
    case PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW:
        return WANT_MATERIALIZED;
    case PG_QUERY__OBJECT_TYPE__OBJECT_SEQUENCE:
        return WANT_SEQUENCE;
    default:
        return WANT_ANY; /* ALTER TABLE also accepts views and sequences */
    }
}

status ddl_check_kind(const struct table_desc *t, unsigned want)
{
    unsigned is = relation_is_materialized(t) ? WANT_MATERIALIZED
                  : t->kind == RELATION_TABLE ? WANT_TABLE
                  : t->kind == RELATION_VIEW  ? WANT_VIEW
                                              : WANT_SEQUENCE;

    if (t->oid < OID_FIRST_USER || t->is_internal)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "permission denied: \"%s\" is a system catalog", t->name);
    if ((is & want) != 0)
        return STATUS_OK;
    return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a %s", t->name,
                      want == WANT_SEQUENCE       ? "sequence"
                      : want == WANT_VIEW         ? "view"
                      : want == WANT_MATERIALIZED ? "materialized view"
                                                  : "table");
}

status ddl_relation(const struct ddl *d, const PgQuery__RangeVar *rv, unsigned want,
                    bool missing_ok, const struct table_desc **out)
{
    return ddl_lock_relation(d, rv, want, missing_ok, TABLE_LOCK_CHANGE, out);
}

status ddl_lock_relation(const struct ddl *d, const PgQuery__RangeVar *rv, unsigned want,
                         bool missing_ok, enum table_lock_mode lock_mode,
                         const struct table_desc **out)
{
    const char *schema;
    bool        skips;

    *out = NULL;
    TRY_RETURN(ddl_schema_name(d, rv, &schema));
    TRY_RETURN(drop_skips_schema(d, schema, missing_ok, &skips));
    if (!skips)
        TRY_RETURN(catalog_lock_by_name(d->v, schema, rv->relname, lock_mode, out));
    if (*out != NULL) {
        TRY_RETURN(catalog_refuse_other_temp(d->v, *out));
        return ddl_check_kind(*out, want);
    }
    if (!missing_ok)
        return catalog_relation_missing(d->v, schema, rv->relname);
    ddl_notice(d, status_new(ST_SUCCESS, "relation \"%s\" does not exist, skipping", rv->relname));
    return STATUS_OK;
}

status ddl_guarded_relation(const struct ddl *d, const PgQuery__RangeVar *rv,
                            enum table_lock_mode lock_mode, table_lock_guard *guard,
                            const struct table_desc **out)
{
    const char *schema;
    size_t      index;

    TRY_RETURN(ddl_schema_name(d, rv, &schema));
    TRY_RETURN(catalog_lock_guarded(d->v, schema, rv->relname, lock_mode, guard, out, &index));
    return *out != NULL && index == SIZE_MAX ? catalog_refuse_other_temp(d->v, *out)
                                             : catalog_relation_missing(d->v, schema, rv->relname);
}

status ddl_role(const struct ddl *d, const PgQuery__RoleSpec *spec, uint32_t *oid)
{
    const struct role_desc *role;
    const char             *name = spec->rolename;

    switch (spec->roletype) {
    case PG_QUERY__ROLE_SPEC_TYPE__ROLESPEC_CURRENT_ROLE:
    case PG_QUERY__ROLE_SPEC_TYPE__ROLESPEC_CURRENT_USER:
        *oid = d->c->user_oid;
        return STATUS_OK;
    case PG_QUERY__ROLE_SPEC_TYPE__ROLESPEC_SESSION_USER:
        name = d->c->session_user;
        break;
    case PG_QUERY__ROLE_SPEC_TYPE__ROLESPEC_PUBLIC:
        name = "public";
        break;
    default:
        break;
    }
    TRY_RETURN(role_named(d, name, &role));
    *oid = role->oid;
    return STATUS_OK;
}
