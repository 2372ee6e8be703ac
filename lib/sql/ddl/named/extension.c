#include "cluster/version.h"
#include "sql/ddl/named/extension.h"

#include "sql/ddl/privileges/privileges.h"
#include "sql/extension/members.h"
#include "sql/func/text/libc_locale.h"
#include "sql/types/text/keywords.h"

/* ---- options ---- */

status options_by_name(const struct ddl *d, const char *what, PgQuery__Node *const *list,
                       size_t count, const char *const *names, const PgQuery__DefElem **values)
{
    for (size_t i = 0; i < count; i++) {
        const PgQuery__DefElem *e = list[i]->def_elem;
        size_t                  at = 0;

        while (names[at] != NULL && strcmp(names[at], e->defname) != 0)
            at++;
        if (names[at] == NULL)
            return ddl_at(d,
                          status_new(ST_SYNTAX_ERROR, "%s \"%s\" not recognized", what, e->defname),
                          e->location);
        if (values[at] != NULL)
            return ddl_at(d, status_new(ST_SYNTAX_ERROR, "conflicting or redundant options"),
                          e->location);
        values[at] = e;
    }
    return STATUS_OK;
}

status option_name(const PgQuery__DefElem *option, struct written_name *out)
{
    PgQuery__Node__NodeCase kind = option->arg != NULL ? option->arg->node_case : 0;

    if (kind != PG_QUERY__NODE__NODE_TYPE_NAME && kind != PG_QUERY__NODE__NODE_LIST &&
        kind != PG_QUERY__NODE__NODE_STRING)
        return status_new(ST_SYNTAX_ERROR, "argument of %s must be a name", option->defname);
    *out = name_of_node(option->arg);
    return STATUS_OK;
}

/* ---- the views of an extension ---- */

static status create_views(const struct ddl *d, const struct extension *e, const char *schema,
                           struct named_desc *n)
{
    struct buf oids SCOPED(buf);
    const char     *in = quoted_name(d->a, schema);

    buf_init_in(&oids, d->a);
    for (const char *const *call = e->views; *call != NULL; call++) {
        const char *name = arena_cstr(d->a, slice_make(*call, strcspn(*call, "(")));

        TRY_RETURN(ddl_run_text(d, arena_printf(d->a,
                                                "CREATE VIEW %s.%s AS SELECT * FROM %s.%s; "
                                                "GRANT SELECT ON %s.%s TO PUBLIC",
                                                in, name, in, *call, in, name)));
        buf_put_u32le(&oids, catalog_relation_oid(d->v, schema, name));
    }
    n->data = arena_copy(d->a, buf_slice(&oids));
    return catalog_put_named(d->v, n);
}

/* ---- the tables of an extension ---- */

/* Run the statements as the bootstrap role, with only built-in names. */
static status run_script(const struct ddl *d, const char *text)
{
    static const char *const builtin_path[] = {"pg_catalog", "pg_temp"};
    size_t                   count;
    const char *const       *path = catalog_view_search_path(d->v, &count);
    struct actor             user = ddl_act_as(d, OID_ROLE_BOOTSTRAP);

    catalog_view_set_search_path(d->v, builtin_path, ARRAY_LEN(builtin_path));
    status st = ddl_run_text(d, text);

    catalog_view_set_search_path(d->v, path, count);
    ddl_act_again(d, user);
    return st;
}

static status create_own_schema(const struct ddl *d, const struct extension *e,
                                const PgQuery__DefElem *option, const struct schema_desc **out)
{
    if (option != NULL && !ddl_equal(defelem_text(d, option), "pg_catalog"))
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "extension \"%s\" is always installed in schema \"pg_catalog\"",
                                 e->name));
    TRY_RETURN(run_script(d, arena_printf(d->a, "CREATE SCHEMA %s", e->tables->schema)));
    return catalog_schema_by_name(d->v, e->tables->schema, out);
}

static status create_tables(const struct ddl *d, const struct extension_tables *t,
                            struct named_desc *n)
{
    const char     *creator = quoted_name(d->a, d->c->user);
    struct buf oids SCOPED(buf);

    TRY_RETURN(run_script(d, t->definition));
    if (!access_is_superuser(d->v, d->c->user_oid))
        TRY_RETURN(
            run_script(d, arena_printf(d->a,
                                       "GRANT USAGE ON SCHEMA %s TO %s WITH GRANT OPTION; "
                                       "GRANT EXECUTE ON FUNCTION %s TO %s WITH GRANT OPTION",
                                       t->schema, creator, t->reserved, creator)));
    buf_init_in(&oids, d->a);
    for (const struct extension_relation *r = t->relations; r->name != NULL; r++) {
        TRY_RETURN(
            run_script(d, arena_printf(d->a, "GRANT SELECT%s ON %s.%s TO PUBLIC",
                                       r->public_deletes ? ", DELETE" : "", t->schema, r->name)));
        buf_put_u32le(&oids, catalog_relation_oid(d->v, t->schema, r->name));
    }
    n->data = arena_copy(d->a, buf_slice(&oids));
    return catalog_put_named(d->v, n);
}

/* ---- dropping and moving ---- */

/* Drop the relations of an extension, or move them to `schema`. */
static status change_views(const struct ddl *d, const PgQuery__Node *name, const char *schema,
                           bool cascade)
{
    const struct named_desc *found;
    struct named_desc       *n;

    if (ddl_equal(ddl_node_string(name), extension_at(EXTENSION_PLPGSQL)->name))
        return ddl_unsupported("the extension \"plpgsql\" cannot be dropped or moved");
    TRY_RETURN(catalog_find_named(d->v, OBJECT_EXTENSION, NULL, ddl_node_string(name), &found));
    if (found == NULL || found->data.size == 0)
        return STATUS_OK;
    if (schema != NULL && extension_at(found->number)->tables != NULL)
        return ddl_unsupported("extension \"%s\" does not support SET SCHEMA", found->name);
    TRY_RETURN(named_lock_by_oid(d, found->oid, false, &n));
    for (size_t at = 0; at + 4 <= n->data.size; at += 4) {
        struct drop_item item = {.kind = DROP_RELATION, .oid = get_u32le(n->data.data + at)};
        const struct table_desc *view;

        TRY_RETURN(catalog_table_by_oid_for_change(d->v, item.oid, &view));
        if (view != NULL && schema == NULL)
            TRY_RETURN(drop_items(d, &item, 1, cascade));
        else if (view != NULL)
            TRY_RETURN(ddl_run_text(
                d,
                arena_printf(d->a, "ALTER VIEW %s.%s SET SCHEMA %s",
                             quoted_name(d->a, catalog_peek_schema(d->v, view->schema_oid)->name),
                             quoted_name(d->a, view->name), quoted_name(d->a, schema))));
    }
    return STATUS_OK;
}

/* ---- CREATE and ALTER EXTENSION ---- */

static status not_available(const char *name)
{
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED, "extension \"%s\" is not available", name),
        "Extensions are built in: pg_available_extensions lists them.");
}

static status check_version(const struct ddl *d, const struct extension *e,
                            const PgQuery__DefElem *version)
{
    if (version == NULL || ddl_equal(defelem_text(d, version), e->version))
        return STATUS_OK;
    return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                  "extension \"%s\" has no version \"%s\"", e->name,
                                  defelem_text(d, version)),
                       "Its only version is %s.", e->version);
}

static status check_may_create(const struct ddl *d, const struct extension *e)
{
    if (e->is_trusted
            ? access_has(d->v, d->c->user_oid, ACL_ON_DATABASE, d->c->database_oid, ACL_CREATE)
            : access_is_superuser(d->v, d->c->user_oid))
        return STATUS_OK;
    return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                  "permission denied to create extension \"%s\"", e->name),
                       "Must %s to create this extension.",
                       e->is_trusted ? "have CREATE privilege on current database"
                                     : "be superuser");
}

static status choose_schema(const struct ddl *d, const PgQuery__DefElem *option,
                            const struct schema_desc **out)
{
    uint32_t oid;

    if (option == NULL) {
        TRY_RETURN(catalog_creation_schema(d->v, out));
        oid = (*out)->oid;
    } else {
        TRY_RETURN(ddl_schema_oid(d, defelem_text(d, option), &oid));
    }
    TRY_RETURN(ddl_lock_schema(d, oid, arena_strdup(d->a, catalog_peek_schema(d->v, oid)->name)));
    TRY_RETURN(catalog_schema_by_oid(d->v, oid, out));
    return (*out)->is_temporary ? ddl_unsupported("an extension cannot be in a temporary schema")
                                : STATUS_OK;
}

static status claim_type_names(const struct ddl *d, const struct extension *e, uint32_t schema)
{
    for (size_t i = 0; type_at(i) != NULL; i++)
        if (type_at(i)->oid / 1000 == OID_FIRST_EXTENSION / 1000 + e->number &&
            type_at(i)->element_oid == 0)
            TRY_RETURN(type_claim_name(d, schema, type_at(i)->name));
    return STATUS_OK;
}

static status exists_already(const struct ddl *d, const PgQuery__CreateExtensionStmt *s)
{
    status st = status_new(ST_DUPLICATE_OBJECT, "extension \"%s\" already exists%s", s->extname,
                           s->if_not_exists ? ", skipping" : "");

    if (!s->if_not_exists)
        return st;
    ddl_notice(d, st);
    return STATUS_OK;
}

/* With CASCADE, a missing required extension is created in the same schema. */
static status add_required(const struct ddl *d, const char *name, const PgQuery__DefElem *cascade,
                           const char *schema, struct named_desc *n)
{
    const struct named_desc *found;

    TRY_RETURN(catalog_find_named(d->v, OBJECT_EXTENSION, NULL, name, &found));
    if (found == NULL && cascade == NULL)
        return status_hint(
            status_new(ST_UNDEFINED_OBJECT, "required extension \"%s\" is not installed", name),
            "Use CREATE EXTENSION ... CASCADE to install required extensions too.");
    if (found == NULL) {
        ddl_notice(d, status_new(ST_SUCCESS, "installing required extension \"%s\"", name));
        TRY_RETURN(ddl_run_text(d, arena_printf(d->a, "CREATE EXTENSION IF NOT EXISTS %s SCHEMA %s",
                                                name, quoted_name(d->a, schema))));
        TRY_RETURN(catalog_find_named(d->v, OBJECT_EXTENSION, NULL, name, &found));
    }
    if (found == NULL)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent drop of extension \"%s\"",
                          name);
    n->needs = ARENA_NEW(d->a, struct named_need);
    n->needs[n->need_count++] = (struct named_need){.kind = OBJECT_EXTENSION, .oid = found->oid};
    return STATUS_OK;
}

/* The equality of citext belongs to the type, and cannot follow a database's locale. */
static status check_locale(const struct ddl *d, const struct extension *e)
{
    const struct database_desc *database = catalog_peek_database(d->v, d->c->database_oid);

    if (strcmp(e->name, "citext") != 0 || database == NULL ||
        !locale_stands_for_libc(database->locale) || locale_of_cases(database->locale) == NULL)
        return STATUS_OK;
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "citext is not supported with a Turkish or Azerbaijani locale"),
                       "It would treat I as i. Compare the results of lower() instead.");
}

status ddl_create_extension(const struct ddl *d, const PgQuery__CreateExtensionStmt *s)
{
    enum { SCHEMA, VERSION, CASCADE, OPTIONS_END };
    static const char *const  names[] = {"schema", "new_version", "cascade", NULL};
    const PgQuery__DefElem   *options[OPTIONS_END] = {0};
    const struct extension   *e = extension_by_name(s->extname);
    const struct named_desc  *found;
    const struct schema_desc *schema;
    struct named_desc         n = {.kind = OBJECT_EXTENSION, .name = s->extname};

    if (e == NULL)
        return not_available(s->extname);
    TRY_RETURN(catalog_find_named(d->v, OBJECT_EXTENSION, NULL, e->name, &found));
    if (found != NULL || e->number == EXTENSION_PLPGSQL)
        return exists_already(d, s);
    TRY_RETURN(options_by_name(d, "option", s->options, s->n_options, names, options));
    TRY_RETURN(check_version(d, e, options[VERSION]));
    TRY_RETURN(check_may_create(d, e));
    TRY_RETURN(check_locale(d, e));
    TRY_RETURN(version_require(catalog_view_txns(d->v), e->since, e->name));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_EXTENSION, d->c->database_oid, e->name, &n.oid));
    if (n.oid != 0)
        return exists_already(d, s);
    TRY_RETURN(e->tables != NULL ? create_own_schema(d, e, options[SCHEMA], &schema)
                                 : choose_schema(d, options[SCHEMA], &schema));
    if (e->requires != NULL)
        TRY_RETURN(add_required(d, e->requires, options[CASCADE], schema->name, &n));
    TRY_RETURN(claim_type_names(d, e, schema->oid));
    TRY_RETURN(role_lock(d, d->c->user_oid));
    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, d->c->database_oid, false));
    TRY_RETURN(catalog_new_oid(d->v, &n.oid));
    n.database_oid = d->c->database_oid;
    n.schema_oid = schema->oid;
    n.owner_oid = d->c->user_oid;
    n.number = e->number;
    n.comment = e->comment;
    TRY_RETURN(catalog_put_named(d->v, &n));
    if (e->tables != NULL)
        return create_tables(d, e->tables, &n);
    return e->views != NULL ? create_views(d, e, schema->name, &n) : STATUS_OK;
}

status ddl_alter_extension(const struct ddl *d, const PgQuery__AlterExtensionStmt *s)
{
    const struct extension *e = extension_by_name(s->extname);
    struct named_desc      *n;

    if (e == NULL || e->number != EXTENSION_PLPGSQL)
        TRY_RETURN(named_for_change(d, OBJECT_EXTENSION, (struct written_name){NULL, s->extname},
                                    false, &n));
    if (e == NULL)
        return not_available(s->extname);
    TRY_RETURN(check_version(d, e, s->n_options > 0 ? s->options[0]->def_elem : NULL));
    ddl_notice(d, status_new(ST_SUCCESS, "version \"%s\" of extension \"%s\" is already installed",
                             e->version, e->name));
    return STATUS_OK;
}

status extension_drop(const struct ddl *d, const PgQuery__DropStmt *s)
{
    bool              cascade = s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE;
    struct drop_item *schemas = ARENA_ARRAY(d->a, struct drop_item, s->n_objects);
    size_t            count = 0;

    for (size_t i = 0; i < s->n_objects; i++) {
        const struct named_desc *n;

        TRY_RETURN(change_views(d, s->objects[i], NULL, cascade));
        TRY_RETURN(
            catalog_find_named(d->v, OBJECT_EXTENSION, NULL, ddl_node_string(s->objects[i]), &n));
        if (n != NULL && extension_at(n->number)->tables != NULL)
            schemas[count++] = (struct drop_item){.kind = DROP_SCHEMA, .oid = n->schema_oid};
    }
    TRY_RETURN(named_drop(d, s));
    return count > 0 ? drop_items(d, schemas, count, cascade) : STATUS_OK;
}

status extension_move_views(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s)
{
    if (s->object_type != PG_QUERY__OBJECT_TYPE__OBJECT_EXTENSION)
        return STATUS_OK;
    return change_views(d, s->object, s->newschema, false);
}

bool extension_ignores_comment(const PgQuery__CommentStmt *s)
{
    return s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_EXTENSION &&
           ddl_equal(ddl_node_string(s->object), extension_at(EXTENSION_PLPGSQL)->name);
}
