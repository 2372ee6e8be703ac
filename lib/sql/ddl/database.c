/* Databases and schemas. */
#include "sql/bind/fixed_context.h"
#include "cluster/version.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/replication/slot.h"
#include "sql/ddl/privileges/privileges.h"

#include "env/env.h"
#include "sql/catalog/database_traits.h"
#include "sql/ddl/database_locale.h"
#include "sql/facts.h"
#include "sql/catalog/default_databases.h"
#include "sql/catalog/history/foreign.h"
#include "sql/catalog/builtin/virtual.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/regions.h"
#include "sql/ddl/history/undo.h"
#include "sql/table/table.h"
#include "sql/types/text/sql_ascii.h"

/* ---- CREATE SCHEMA ---- */

status schema_refuse_reserved(const char *name)
{
    if (strncmp(name, "pg_", 3) != 0)
        return STATUS_OK;
    return status_detail(status_new(ST_RESERVED_NAME, "unacceptable schema name \"%s\"", name),
                         "The prefix \"pg_\" is reserved for system schemas.");
}

static PgQuery__RangeVar *element_relation(const PgQuery__Node *n)
{
    switch (n->node_case) {
    case PG_QUERY__NODE__NODE_CREATE_SEQ_STMT:
        return n->create_seq_stmt->sequence;
    case PG_QUERY__NODE__NODE_CREATE_STMT:
        return n->create_stmt->relation;
    case PG_QUERY__NODE__NODE_VIEW_STMT:
        return n->view_stmt->view;
    case PG_QUERY__NODE__NODE_INDEX_STMT:
        return n->index_stmt->relation;
    case PG_QUERY__NODE__NODE_CREATE_TRIG_STMT:
        return n->create_trig_stmt->relation;
    default:
        return NULL;
    }
}

/* An element of CREATE SCHEMA belongs to the new schema. */
static status place_element(const struct ddl *d, const PgQuery__Node *n, const char *name)
{
    PgQuery__RangeVar *rv = element_relation(n);

    if (rv == NULL)
        return STATUS_OK;
    if (given(rv->schemaname) && !ddl_equal(rv->schemaname, name))
        return status_new(ST_INVALID_SCHEMA_DEFINITION,
                          "CREATE specifies a schema (%s) different from the one being created "
                          "(%s)",
                          rv->schemaname, name);
    rv->schemaname = arena_strdup(d->a, name);
    return STATUS_OK;
}

/* Referenced objects come first, as in PostgreSQL: sequences, tables, views, indexes, then the
 * rest. */
static status run_elements(const struct ddl *d, const PgQuery__CreateSchemaStmt *s,
                           const char *name)
{
    static const PgQuery__Node__NodeCase order[] = {
        PG_QUERY__NODE__NODE_CREATE_SEQ_STMT,  PG_QUERY__NODE__NODE_CREATE_STMT,
        PG_QUERY__NODE__NODE_VIEW_STMT,        PG_QUERY__NODE__NODE_INDEX_STMT,
        PG_QUERY__NODE__NODE_CREATE_TRIG_STMT, PG_QUERY__NODE__NODE_GRANT_STMT};

    for (size_t i = 0; i < s->n_schema_elts; i++)
        TRY_RETURN(place_element(d, s->schema_elts[i], name));
    for (size_t k = 0; k < ARRAY_LEN(order); k++)
        for (size_t i = 0; i < s->n_schema_elts; i++)
            if (s->schema_elts[i]->node_case == order[k])
                TRY_RETURN(ddl_run_nested(d, s->schema_elts[i]));
    return STATUS_OK;
}

/* The elements see each other, whatever the search path is. */
static status run_inside(const struct ddl *d, const PgQuery__CreateSchemaStmt *s, const char *name,
                         uint32_t owner)
{
    struct actor       user = ddl_act_as(d, owner);
    size_t             count;
    const char *const *path = catalog_view_search_path(d->v, &count);
    const char       **names = ARENA_ARRAY(d->a, const char *, count + 1);
    status             st;

    names[0] = name;
    for (size_t i = 0; i < count; i++)
        names[i + 1] = path[i];
    catalog_view_set_search_path(d->v, names, count + 1);
    st = run_elements(d, s, name);
    catalog_view_set_search_path(d->v, path, count);
    ddl_act_again(d, user);
    return st;
}

status schema_put(const struct ddl *d, struct schema_desc *schema)
{
    /* Its name and owner alone must not give PUBLIC access to it. */
    if (schema->acl == NULL && schema_is_initial(schema))
        schema->acl = acl_default(d->a, ACL_ON_SCHEMA, schema->owner_oid);
    return catalog_put_schema(d->v, schema);
}

status ddl_create_schema(const struct ddl *d, const PgQuery__CreateSchemaStmt *s)
{
    struct schema_desc schema = {.database_oid = catalog_view_database(d->v),
                                 .owner_oid = d->c->user_oid};
    uint32_t           taken, builtin;

    if (s->authrole != NULL)
        TRY_RETURN(ddl_role(d, s->authrole, &schema.owner_oid));
    TRY_RETURN(ddl_check(d, ACL_ON_DATABASE, schema.database_oid, ACL_CREATE));
    TRY_RETURN(role_check_member(d, schema.owner_oid));
    TRY_RETURN(role_lock(d, schema.owner_oid));
    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, schema.database_oid, false));
    schema.name = given(s->schemaname)
                      ? s->schemaname
                      : arena_strdup(d->a, catalog_peek_role(d->v, schema.owner_oid)->name);
    TRY_RETURN(schema_refuse_reserved(schema.name));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_SCHEMA, 0, schema.name, &builtin));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_SCHEMA, schema.database_oid, schema.name, &taken));
    if (taken != 0 || (builtin != 0 && builtin != OID_SCHEMA_LINERA)) {
        if (!s->if_not_exists)
            return status_new(ST_DUPLICATE_SCHEMA, "schema \"%s\" already exists", schema.name);
        ddl_notice(d, status_new(ST_DUPLICATE_SCHEMA, "schema \"%s\" already exists, skipping",
                                 schema.name));
        return STATUS_OK;
    }
    TRY_RETURN(catalog_new_oid(d->v, &schema.oid));
    schema.acl = default_privileges_for(d, ACL_ON_SCHEMA, schema.owner_oid, 0);
    TRY_RETURN(schema_put(d, &schema));
    return run_inside(d, s, schema.name, schema.owner_oid);
}

/* ---- databases ---- */

static status apply_admission(const struct ddl *d, const PgQuery__DefElem *e,
                              struct database_desc *out)
{
    bool allows = true;

    if (ddl_equal(e->defname, "connection_limit")) {
        TRY_RETURN(defelem_connection_limit(d, e, &out->connection_limit));
        out->has_connection_limit = out->connection_limit >= 0;
    } else {
        TRY_RETURN(defelem_bool(d, e, &allows));
        out->refuses_connections = !allows;
    }
    if (!allows && out->oid == catalog_view_database(d->v))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "cannot disallow connections for current database");
    return STATUS_OK;
}

static status apply_is_template(const struct ddl *d, const PgQuery__DefElem *e,
                                struct database_desc *out)
{
    out->is_template = false;
    return e->arg != NULL ? defelem_bool(d, e, &out->is_template) : STATUS_OK;
}

static status apply_standby(const struct ddl *d, const PgQuery__DefElem *e,
                            struct database_desc *out)
{
    TRY_RETURN(role_need_superuser(d, "make a database a standby"));
    TRY_RETURN(gate_require(catalog_view_txns(d->v), GATE_STANDBYS));
    return defelem_bool(d, e, &out->is_standby);
}

static status apply_inert(const struct ddl *d, const PgQuery__DefElem *e)
{
    const char *text = defelem_text(d, e);
    bool        is_tablespace = ddl_equal(e->defname, "tablespace");

    if (ddl_equal(e->defname, "strategy"))
        return STATUS_OK;
    if (!is_tablespace && !ddl_equal(e->defname, "location") && !ddl_equal(e->defname, "oid"))
        return status_new(ST_SYNTAX_ERROR, "option \"%s\" not recognized", e->defname);
    if (text != NULL && !(is_tablespace && ddl_equal(text, "pg_default")))
        ddl_notice(d,
                   status_detail(status_new(ST_SUCCESS, "option \"%s\" has no effect", e->defname),
                                 "Every database has the tablespace pg_default."));
    return STATUS_OK;
}

/* What a change of the dialect changes: flags of enum dependency. */
struct dialect_change {
    const struct ddl *d;
    unsigned          differences;
};

/* `text` may be NULL. */
static status refuse_dependent(const struct dialect_change *x, const struct table_desc *t,
                               const char *part, const char *name, const char *text)
{
    SCOPED(arena)
    struct arena *a = text != NULL ? arena_new(arena_heap(x->d->a), x->d->c->account) : NULL;
    struct expr  *e = NULL;

    if (text != NULL)
        TRY_RETURN(bind_expression_text(x->d->c, a, text, t, 0, -1, &e));
    if (!expr_depends_on(e, x->differences))
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE, "%s of \"%s\" depends on the dialect", part, name),
        "Remove it, and add it again afterwards. quote_ident(), ts_headline(), .datetime() and "
        "powers of a numeric have other results.");
}

/* An index with a context stays right, and can be rebuilt. The rest would not survive a dump. */
static status refuse_dependent_table(const struct dialect_change *x, const struct table_desc *t)
{
    const struct partitioning *key = &t->hierarchy.partitioning;

    for (size_t i = 0; i < key->part_count; i++)
        TRY_RETURN(
            refuse_dependent(x, t, "the partition key", t->name, key->parts[i].expression_text));
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++)
        if (c->generated_stored && !c->dropped)
            TRY_RETURN(refuse_dependent(x, t, "a generated column", t->name, c->default_text));
    for (size_t i = 0; i < t->constraint_count; i++)
        TRY_RETURN(refuse_dependent(x, t, "a check", t->name, t->constraints[i].check_text));
    for (const struct index_desc *k = t->indexes; k < t->indexes + t->index_count; k++) {
        for (size_t i = 0; k->context == NULL && i <= k->part_count; i++)
            TRY_RETURN(refuse_dependent(x, t, "an index", t->name,
                                        i < k->part_count ? k->parts[i].expression_text
                                                          : k->predicate_text));
    }
    return sql_maybe_yield(x->d->c);
}

static status refuse_dependent_contents(const struct dialect_change *x)
{
    const struct ddl         *d = x->d;
    const struct table_desc **tables;
    const struct named_desc **types;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(d->v, d->a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(refuse_dependent_table(x, tables[i]));
    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < types[i]->type.check_count; k++)
            TRY_RETURN(refuse_dependent(x, domain_as_table(d->a, types[i]), "a check",
                                        types[i]->name, types[i]->type.checks[k].text));
    return STATUS_OK;
}

/* `out` has the contents of the database `from`; 0: none. Sessions that are connected keep their
 * dialect. */
static status apply_dialect(const struct ddl *d, const char *name, uint32_t from,
                            struct database_desc *out)
{
    struct database_traits before = database_traits_of(out), own = d->c->settings.database;

    if (name == NULL || dialect_by_name(name) == DIALECT_COUNT)
        return status_new(ST_INVALID_PARAMETER_VALUE, "DIALECT must be 15 or 17");
    out->dialect = dialect_by_name(name);
    out->newest_dialect = MAX(out->newest_dialect, out->dialect);
    struct dialect_change x = {d, dialects_differ_in(before, database_traits_of(out))};

    if (from == 0 || x.differences == 0)
        return STATUS_OK;
    uint32_t database = catalog_view_enter(d->v, from);

    d->c->settings.database = before;
    status st = refuse_dependent_contents(&x);

    d->c->settings.database = own;
    (void)catalog_view_enter(d->v, database);
    return st;
}

static status apply_option(const struct ddl *d, const PgQuery__DefElem *e,
                           struct database_desc *out)
{
    const char             *text = defelem_text(d, e);
    const struct role_desc *role;
    bool                    is_new = out->oid == 0;

    if (ddl_equal(e->defname, "connection_limit") || ddl_equal(e->defname, "allow_connections"))
        return apply_admission(d, e, out);
    if (ddl_equal(e->defname, "is_template"))
        return apply_is_template(d, e, out);
    if (ddl_equal(e->defname, "dialect")) /* a new database: choose_dialect() */
        return is_new ? STATUS_OK : apply_dialect(d, text, out->oid, out);
    if (!is_new && ddl_equal(e->defname, "standby"))
        return apply_standby(d, e, out);
    if (!is_new && !ddl_equal(e->defname, "tablespace"))
        return status_new(ST_SYNTAX_ERROR, "option \"%s\" not recognized", e->defname);
    if (ddl_equal(e->defname, "owner")) {
        if (text == NULL)
            return STATUS_OK;
        TRY_RETURN(role_named(d, text, &role));
        out->owner_oid = role->oid;
        return STATUS_OK;
    }
    return ddl_equal(e->defname, "template") ? STATUS_OK : apply_inert(d, e);
}

/* Whether the database has only the contents of a new one. Temporary schemas are never copied. */
static status is_empty(const struct ddl *d, uint32_t database, bool *out)
{
    const struct schema_desc **schemas;
    size_t                     count;

    *out = true;
    TRY_RETURN(catalog_list_all_schemas(d->v, d->a, &schemas, &count));
    for (size_t i = 0; i < count && *out; i++) {
        if (schemas[i]->database_oid != database || schemas[i]->is_temporary)
            continue;
        struct descriptors in = catalog_contents_of(d->v, d->a, schemas[i]->oid);

        *out = ddl_equal(schemas[i]->name, "public") && in.table_count + in.named_count == 0;
    }
    return STATUS_OK;
}

/* *out is NULL if the new database starts with only the schema "public". */
static status find_template(const struct ddl *d, const PgQuery__CreatedbStmt *s, bool is_past,
                            const struct database_desc **out)
{
    const char *name = NULL;

    for (size_t i = 0; i < s->n_options; i++)
        if (ddl_equal(s->options[i]->def_elem->defname, "template"))
            name = defelem_text(d, s->options[i]->def_elem);
    TRY_RETURN(name != NULL ? catalog_database_by_name(d->v, name, out)
                            : catalog_database_by_oid(d->v, OID_DATABASE_TEMPLATE1, out));
    if (*out != NULL)
        return template_check_right(d, *out);
    name = name != NULL ? name : "template1";
    return !is_past && (ddl_equal(name, "template0") || ddl_equal(name, "template1"))
               ? STATUS_OK
               : status_new(ST_UNDEFINED_DATABASE, "template database \"%s\" does not exist", name);
}

/* The template's rows and indexes are copied as they are. Unlike PostgreSQL, this accepts any empty
 * template, because earlier releases did. */
static status check_template_locale(const struct ddl *d, const struct database_desc *template,
                                    bool is_past, const struct database_desc *database)
{
    bool may_differ = false;

    if (template == NULL || database_same_text(template, database))
        return STATUS_OK;
    if (!is_past)
        TRY_RETURN(is_empty(d, template->oid, &may_differ));
    return may_differ ? STATUS_OK : database_refuse_locale(template, database);
}

static status put_empty(const struct ddl *d, struct database_desc *database)
{
    struct schema_desc schema = {.name = "public", .comment = "standard public schema"};

    TRY_RETURN(catalog_new_oid(d->v, &database->oid));
    TRY_RETURN(catalog_new_oid(d->v, &schema.oid));
    schema.database_oid = database->oid;
    schema.owner_oid = OID_ROLE_DATABASE_OWNER;
    TRY_RETURN(catalog_put_database(d->v, database));
    return catalog_put_schema(d->v, &schema);
}

status database_need_create(const struct ddl *d, const char *to)
{
    return access_may_create_databases(d->v, d->c->user_oid)
               ? STATUS_OK
               : status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied to %s database", to);
}

/* Wait for the transactions that are creating objects in the database, and block new ones. */
static status lock_with_schemas(const struct ddl *d, uint32_t database)
{
    const struct schema_desc **schemas;
    size_t                     count;

    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, database, true));
    TRY_RETURN(catalog_list_all_schemas(d->v, d->a, &schemas, &count));
    for (size_t i = 0; i < count; i++)
        if (schemas[i]->database_oid == database && !schemas[i]->is_temporary)
            TRY_RETURN(catalog_lock(d->v, OBJECT_SCHEMA, schemas[i]->oid, true));
    return STATUS_OK;
}

static status drop_contents(const struct ddl *d, uint32_t database)
{
    const struct table_desc **tables, *t;
    size_t                    count;

    TRY_RETURN(catalog_list_all_tables(d->v, d->a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        if (tables[i]->database_oid != database)
            continue;
        TRY_RETURN(catalog_table_by_oid_for_change(d->v, tables[i]->oid, &t));
        if (t == NULL)
            continue;
        if (t->kind == RELATION_TABLE)
            TRY_RETURN(table_wipe(d->c, t, SIZE_MAX));
        TRY_RETURN(catalog_remove_statistics(d->v, t->oid));
        TRY_RETURN(catalog_remove(d->v, OBJECT_TABLE, t->oid));
    }
    return STATUS_OK;
}

static status drop_schemas(const struct ddl *d, uint32_t database)
{
    const struct schema_desc **schemas;
    const struct named_desc  **named;
    size_t                     count;

    TRY_RETURN(catalog_list_all_named(d->v, d->a, &named, &count));
    for (size_t i = 0; i < count; i++)
        if (named[i]->database_oid == database)
            TRY_RETURN(catalog_remove(d->v, named[i]->kind, named[i]->oid));
    TRY_RETURN(catalog_list_all_schemas(d->v, d->a, &schemas, &count));
    for (size_t i = 0; i < count; i++)
        if (schemas[i]->database_oid == database)
            TRY_RETURN(catalog_remove(d->v, OBJECT_SCHEMA, schemas[i]->oid));
    return STATUS_OK;
}

static status refuse_subscriptions(const struct ddl *d, const struct database_desc *database)
{
    struct descriptors in = catalog_contents_of(d->v, d->a, database->oid);
    size_t             count = 0;

    for (size_t i = 0; i < in.named_count; i++)
        count += in.named[i]->kind == OBJECT_SUBSCRIPTION;
    if (count == 0)
        return STATUS_OK;
    return status_detail(
        status_new(ST_OBJECT_IN_USE,
                   "database \"%s\" is being used by logical replication subscription",
                   database->name),
        count == 1 ? "There is %zu subscription." : "There are %zu subscriptions.", count);
}

static status remove_database(const struct ddl *d, uint32_t database)
{
    TRY_RETURN(drop_contents(d, database));
    TRY_RETURN(drop_schemas(d, database));
    TRY_RETURN(role_settings_forget(d, database));
    return catalog_remove(d->v, OBJECT_DATABASE, database);
}

/* The owner may change during the wait, so check before it and after it. */
static status lock_own(const struct ddl *d, enum acl_kind kind, uint32_t oid, bool exclusive)
{
    enum object_kind object = kind == ACL_ON_SCHEMA ? OBJECT_SCHEMA : OBJECT_DATABASE;

    TRY_RETURN(ddl_check_owns(d, kind, oid));
    TRY_RETURN(exclusive ? catalog_lock(d->v, object, oid, true)
                         : catalog_lock_for_update(d->v, object, oid));
    return ddl_check_owns(d, kind, oid);
}

static status lock_database(const struct ddl *d, const char *name, bool exclusive,
                            struct database_desc *copy)
{
    const struct database_desc *database;
    uint32_t                    oid;

    TRY_RETURN(ddl_database_oid(d, name, &oid));
    TRY_RETURN(lock_own(d, ACL_ON_DATABASE, oid, exclusive));
    TRY_RETURN(catalog_database_by_oid(d->v, oid, &database));
    *copy = *database;
    return STATUS_OK;
}

status database_for_update(const struct ddl *d, const char *name, struct database_desc *copy)
{
    return lock_database(d, name, false, copy);
}

status database_for_change(const struct ddl *d, const char *name, struct database_desc *copy)
{
    return lock_database(d, name, true, copy);
}

/* ---- traits as settings ---- */

/* The lock on "public" waits for all objects that are being created in it. */
static status apply_locale_c(const struct ddl *d, const char *name, struct database_desc *out)
{
    uint32_t schema = catalog_find_name(d->v, OBJECT_SCHEMA, out->oid, "public");
    bool     may_change = false;

    if (name == NULL || !ddl_equal(name, "C"))
        return status_new(ST_INVALID_PARAMETER_VALUE, DATABASE_LOCALE_SETTING " must be C");
    if (out->has_c_ctype || out->is_sql_ascii)
        return STATUS_OK;
    if (schema != 0)
        TRY_RETURN(catalog_lock(d->v, OBJECT_SCHEMA, schema, true));
    if (out->locale == NULL)
        TRY_RETURN(is_empty(d, out->oid, &may_change));
    if (may_change)
        TRY_RETURN(catalog_has_no_drops(d->v, d->a, out->oid, &may_change));
    if (!may_change)
        return status_hint(
            status_new(ST_WRONG_STATE, "cannot change the locale of database \"%s\"", out->name),
            "Create a new one with LOCALE 'C'.");
    out->has_c_collate = out->has_c_ctype = true;
    return STATUS_OK;
}

bool database_setting_is_trait(const PgQuery__VariableSetStmt *s)
{
    return s->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_SET_VALUE &&
           (ddl_equal(s->name, DATABASE_DIALECT_SETTING) ||
            ddl_equal(s->name, DATABASE_LOCALE_SETTING));
}

status database_set_trait(const struct ddl *d, const char *name, const PgQuery__VariableSetStmt *s)
{
    struct database_desc copy;

    TRY_RETURN(database_for_change(d, name, &copy));
    TRY_RETURN(ddl_equal(s->name, DATABASE_DIALECT_SETTING)
                   ? apply_dialect(d, ddl_setting_text(d, s), copy.oid, &copy)
                   : apply_locale_c(d, ddl_setting_text(d, s), &copy));
    return catalog_put_database(d->v, &copy);
}

/* ---- databases in use ---- */

/* Count the other sessions of all nodes that are connected to the database; `end` terminates
 * them. */
static status count_others(const struct ddl *d, uint32_t database, bool end, size_t *others)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->a), d->c->account);
    struct activity_query       q = {.sessions = true, .database_oid = database};
    struct activity             all = {0};
    bool                        found;

    *others = 0;
    if (d->c->facts != NULL)
        TRY_RETURN(d->c->facts->activity(d->c, a, &q, &all));
    for (size_t i = 0; i < all.session_count; i++) {
        if (all.sessions[i].process_id == d->c->process_id)
            continue;
        ++*others;
        if (end)
            TRY_RETURN(
                d->c->facts->signal(d->c, SIGNAL_TERMINATE, all.sessions[i].process_id, &found));
    }
    return STATUS_OK;
}

/* Like PostgreSQL, wait briefly for clients that are disconnecting. */
static status await_others(const struct ddl *d, uint32_t database, bool force, uint64_t wait_max_us,
                           size_t *others)
{
    enum { PAUSE_US = 10 * 1000, PAUSE_MAX_US = 200 * 1000 };
    uint64_t until_us = d->c->env == NULL ? 0 : env_deadline(d->c->env, wait_max_us);
    uint64_t pause_us = PAUSE_US;

    TRY_RETURN(count_others(d, database, force, others));
    while (*others > 0 && env_mono_us(d->c->env) < until_us) {
        TRY_RETURN(env_sleep_us(d->c->env, pause_us));
        pause_us = MIN(2 * pause_us, (uint64_t)PAUSE_MAX_US); /* each check queries every node */
        TRY_RETURN(count_others(d, database, false, others));
    }
    return STATUS_OK;
}

static status refuse_in_use(const struct ddl *d, const struct database_desc *database, bool force)
{
    enum { PATIENCE_US = 5000 * 1000 };
    size_t others;

    TRY_RETURN(await_others(d, database->oid, force, PATIENCE_US, &others));
    if (others == 0)
        return STATUS_OK;
    return status_detail(status_new(ST_OBJECT_IN_USE,
                                    "database \"%s\" is being accessed by other users",
                                    database->name),
                         others == 1 ? "There is %zu other session using the database."
                                     : "There are %zu other sessions using the database.",
                         others);
}

static bool is_forced(const PgQuery__DropdbStmt *s)
{
    for (size_t i = 0; i < s->n_options; i++)
        if (ddl_equal(s->options[i]->def_elem->defname, "force"))
            return true;
    return false;
}

status ddl_drop_database(const struct ddl *d, const PgQuery__DropdbStmt *s)
{
    const struct database_desc *database;

    TRY_RETURN(catalog_database_by_name(d->v, s->dbname, &database));
    if (database == NULL && s->missing_ok) {
        ddl_notice(d, status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist, skipping",
                                 s->dbname));
        return STATUS_OK;
    }
    if (database == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist", s->dbname);
    TRY_RETURN(ddl_check_owns(d, ACL_ON_DATABASE, database->oid));
    if (database->is_template)
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot drop a template database");
    if (database->oid == catalog_view_database(d->v))
        return status_new(ST_OBJECT_IN_USE, "cannot drop the currently open database");
    TRY_RETURN(refuse_subscriptions(d, database));
    TRY_RETURN(refuse_in_use(d, database, is_forced(s))); /* first: its sessions may lock it */
    TRY_RETURN(lock_own(d, ACL_ON_DATABASE, database->oid, true));
    TRY_RETURN(lock_with_schemas(d, database->oid));
    TRY_RETURN(refuse_subscriptions(d, database)); /* one may have committed during the wait */
    TRY_RETURN(remove_database(d, database->oid));
    return slots_drop_database(d->c->env, catalog_view_txns(d->v), database->oid);
}

status ddl_alter_database(const struct ddl *d, const PgQuery__AlterDatabaseStmt *s)
{
    struct database_desc copy;

    TRY_RETURN(database_for_update(d, s->dbname, &copy));
    for (size_t i = 0; i < s->n_options; i++)
        TRY_RETURN(apply_option(d, s->options[i]->def_elem, &copy));
    return catalog_put_database(d->v, &copy);
}

/* ---- CREATE DATABASE ---- */

static status duplicate_database(const char *name)
{
    return status_new(ST_DUPLICATE_DATABASE, "database \"%s\" already exists", name);
}

/* Scripts expect the bootstrap role's name to be available, so the default database of that name is
 * ignored while it is untouched. *is_automatic: that database has the name, and is now locked. */
static status claim_name(const struct ddl *d, const char *name, bool *is_automatic)
{
    uint32_t taken;

    *is_automatic = false;
    TRY_RETURN(sql_ascii_refuse(d->c, "the name of a database", slice_cstr(name)));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_DATABASE, 0, name, &taken));
    if (taken == OID_DATABASE_BOOTSTRAP)
        TRY_RETURN(catalog_is_untouched(d->v, d->a, taken, is_automatic));
    if (*is_automatic) {
        TRY_RETURN(lock_with_schemas(d, taken));
        TRY_RETURN(catalog_is_untouched(d->v, d->a, taken, is_automatic));
    }
    return taken == 0 || *is_automatic ? STATUS_OK : duplicate_database(name);
}

static status is_automatic_in_use(const struct ddl *d, bool *out)
{
    enum { PATIENCE_US = 1000 * 1000 };
    size_t sessions = 1;

    if (catalog_view_database(d->v) != OID_DATABASE_BOOTSTRAP)
        TRY_RETURN(await_others(d, OID_DATABASE_BOOTSTRAP, false, PATIENCE_US, &sessions));
    *out = sessions > 0;
    return STATUS_OK;
}

/* Sessions rely on the OID of the default database. So do clients that name no database: for them
 * it is the signal to open defaultdb (client/connect.h), where they must keep finding their
 * tables. */
static status must_keep_oid(const struct ddl *d, bool *out)
{
    const struct database_desc *fallback;
    bool                        is_unused = true;

    TRY_RETURN(catalog_database_by_name(d->v, "defaultdb", &fallback));
    if (fallback != NULL)
        TRY_RETURN(is_empty(d, fallback->oid, &is_unused));
    *out = !is_unused;
    return *out ? STATUS_OK : is_automatic_in_use(d, out);
}

static status remove_automatic(const struct ddl *d, const char *name)
{
    bool is_in_use;

    TRY_RETURN(is_automatic_in_use(d, &is_in_use));
    if (is_in_use)
        return status_hint(duplicate_database(name),
                           "It is empty, and can be replaced when no session is connected to it.");
    return remove_database(d, OID_DATABASE_BOOTSTRAP);
}

/* Give the default database the options of `wanted`, or else remove it. */
static status adopt_automatic(const struct ddl *d, struct database_desc  wanted,
                              const struct database_desc *template, bool is_past, bool *is_adopted)
{
    *is_adopted = !is_past && !wanted.is_sql_ascii; /* its sessions use UTF8 */
    if (*is_adopted && template != NULL)            /* a copy always has new OIDs */
        TRY_RETURN(catalog_is_untouched(d->v, d->a, template->oid, is_adopted));
    if (*is_adopted)
        TRY_RETURN(must_keep_oid(d, is_adopted));
    wanted.oid = OID_DATABASE_BOOTSTRAP;
    return *is_adopted ? catalog_put_database(d->v, &wanted) : remove_automatic(d, wanted.name);
}

/* The default is the template's dialect. template0 has that of template1. */
static status choose_dialect(const struct ddl *d, const PgQuery__CreatedbStmt           *s,
                             const struct database_desc *template, struct database_desc *out)
{
    const struct database_desc *model =
        template != NULL ? template : catalog_peek_database(d->v, OID_DATABASE_TEMPLATE1);

    out->dialect = model != NULL ? model->dialect : sql_dialect(d->c);
    out->newest_dialect = template != NULL ? template->newest_dialect : DIALECT_15;
    for (size_t i = 0; i < s->n_options; i++)
        if (ddl_equal(s->options[i]->def_elem->defname, "dialect"))
            return apply_dialect(d, defelem_text(d, s->options[i]->def_elem),
                                 template != NULL ? template->oid : 0, out);
    out->newest_dialect = MAX(out->newest_dialect, out->dialect);
    return STATUS_OK;
}

status ddl_create_database(const struct ddl *d, const PgQuery__Node *n)
{
    const PgQuery__CreatedbStmt *s = n->createdb_stmt;
    const PgQuery__Node         *time = own_syntax_of(n) != NULL ? own_syntax_of(n)->time : NULL;
    struct database_desc         database = {.name = s->dbname, .owner_oid = d->c->user_oid};
    const struct database_desc *template;
    bool is_automatic, is_adopted = false;

    for (size_t i = 0; i < s->n_options; i++)
        if (!database_option_is_locale(s->options[i]->def_elem))
            TRY_RETURN(apply_option(d, s->options[i]->def_elem, &database));
    TRY_RETURN(database_need_create(d, "create"));
    TRY_RETURN(role_check_member(d, database.owner_oid));
    TRY_RETURN(role_check_tenant(d, database.owner_oid));
    TRY_RETURN(regions_of_new_database(d, own_placement_of(n), &database));
    TRY_RETURN(find_template(d, s, time != NULL, &template));
    TRY_RETURN(choose_dialect(d, s, template, &database));
    TRY_RETURN(database_choose_locale(d, s, template, &database));
    TRY_RETURN(check_template_locale(d, template, time != NULL, &database));
    if (template != NULL)
        database_inherit_isolation(d, template, &database);
    TRY_RETURN(role_lock(d, database.owner_oid));
    TRY_RETURN(claim_name(d, database.name, &is_automatic));
    if (is_automatic)
        TRY_RETURN(adopt_automatic(d, database, template, time != NULL, &is_adopted));
    if (is_adopted)
        return STATUS_OK;
    if (template == NULL)
        return put_empty(d, &database);
    TRY_RETURN(template_copy(d, template, time, &database));
    return roles_inherit_isolation(d, template->oid, database.name);
}

/* ---- renaming, for rename.c ---- */

status database_rename(const struct ddl *d, const char *name, const char *new_name)
{
    struct database_desc copy;
    bool                 is_automatic;

    TRY_RETURN(lock_database(d, name, true, &copy));
    TRY_RETURN(database_need_create(d, "rename"));
    if (copy.oid == catalog_view_database(d->v))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "current database cannot be renamed");
    if (ddl_equal(name, new_name))
        return duplicate_database(new_name);
    TRY_RETURN(claim_name(d, new_name, &is_automatic));
    if (is_automatic)
        TRY_RETURN(remove_automatic(d, new_name));
    TRY_RETURN(refuse_in_use(d, &copy, false));
    copy.name = new_name;
    return catalog_put_database(d->v, &copy);
}

status schema_for_update(const struct ddl *d, const char *name, struct schema_desc *copy)
{
    const struct schema_desc *schema;
    struct securable          s;
    uint32_t                  oid;

    TRY_RETURN(ddl_schema_oid(d, name, &oid));
    schema = catalog_peek_schema(d->v, oid);
    if (schema->database_oid == 0 || schema_is_internal(schema))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of schema %s", name);
    TRY_RETURN(lock_own(d, ACL_ON_SCHEMA, oid, true));
    TRY_RETURN(catalog_schema_by_oid(d->v, oid, &schema));
    *copy = *schema;
    /* The ACL of "public" must survive a change of name or owner. */
    if (securable_find(d->v, (struct acl_target){.kind = ACL_ON_SCHEMA, .oid = oid}, &s))
        copy->acl = s.acl;
    return STATUS_OK;
}

status schema_rename(const struct ddl *d, const char *name, const char *new_name)
{
    struct schema_desc copy;
    uint32_t           taken;

    TRY_RETURN(schema_refuse_reserved(new_name));
    TRY_RETURN(schema_for_update(d, name, &copy));
    TRY_RETURN(ddl_check(d, ACL_ON_DATABASE, copy.database_oid, ACL_CREATE));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_SCHEMA, copy.database_oid, new_name, &taken));
    if (taken != 0)
        return status_new(ST_DUPLICATE_SCHEMA, "schema \"%s\" already exists", new_name);
    copy.name = new_name;
    return schema_put(d, &copy);
}
