/* The objects that GRANT and REVOKE name. */
#include <ctype.h>

#include "sql/ddl/privileges/privileges.h"
#include "sql/catalog/named/types.h"
#include "sql/ddl/named/routine.h"
#include "sql/func/function.h"

#define OBJECT(kind) PG_QUERY__OBJECT_TYPE__OBJECT_##kind

enum acl_kind grant_kind(PgQuery__ObjectType type)
{
    static const struct {
        PgQuery__ObjectType type;
        enum acl_kind       kind;
    } kinds[] = {
        {OBJECT(SEQUENCE), ACL_ON_SEQUENCE},
        {OBJECT(SCHEMA), ACL_ON_SCHEMA},
        {OBJECT(DATABASE), ACL_ON_DATABASE},
        {OBJECT(FUNCTION), ACL_ON_FUNCTION},
        {OBJECT(PROCEDURE), ACL_ON_FUNCTION},
        {OBJECT(ROUTINE), ACL_ON_FUNCTION},
        {OBJECT(TYPE), ACL_ON_TYPE},
        {OBJECT(DOMAIN), ACL_ON_TYPE},
        {OBJECT(LANGUAGE), ACL_ON_LANGUAGE},
        {OBJECT(LARGEOBJECT), ACL_ON_LARGE_OBJECT},
        {OBJECT(TABLESPACE), ACL_ON_TABLESPACE},
        {OBJECT(PARAMETER_ACL), ACL_ON_PARAMETER},
        {OBJECT(FDW), ACL_ON_WRAPPER},
        {OBJECT(FOREIGN_SERVER), ACL_ON_SERVER},
    };

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (kinds[i].type == type)
            return kinds[i].kind;
    return ACL_ON_TABLE;
}

static void add(const struct ddl *d, struct acl_targets *list, struct acl_target target)
{
    ARENA_GROW(d->a, list->items, list->count, list->capacity);
    list->items[list->count++] = target;
}

/* ---- by name ---- */

static status find_relation(const struct ddl *d, const PgQuery__RangeVar *rv,
                            struct acl_target *out)
{
    const struct table_desc *t;
    const char              *schema;

    TRY_RETURN(ddl_schema_name(d, rv, &schema));
    TRY_RETURN(catalog_check_usage(d->v, schema));
    out->oid = catalog_relation_oid(d->v, schema, rv->relname);
    t = catalog_peek_table(d->v, out->oid);
    if (t == NULL)
        return catalog_relation_missing(d->v, schema, rv->relname);
    if (t->kind == RELATION_COMPOSITE)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is a composite type", t->name);
    if (out->kind == ACL_ON_SEQUENCE && t->kind != RELATION_SEQUENCE)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", t->name);
    return STATUS_OK;
}

static status find_type(const struct ddl *d, const PgQuery__Node *names, bool is_domain,
                        uint32_t *oid)
{
    const char *schema, *name;

    node_names(names, &schema, &name);
    TRY_RETURN(catalog_find_type(d->v, schema, name, oid));
    if (*oid == 0)
        return status_new(ST_UNDEFINED_OBJECT, "type \"%s\" does not exist", name);
    if (acl_type_of(*oid) != *oid)
        return status_hint(
            status_new(ST_INVALID_GRANT_OPERATION, "cannot set privileges of array types"),
            "Set the privileges of the element type instead.");
    return is_domain && type_by_oid(*oid)->kind != TYPE_DOMAIN
               ? status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a domain", name)
               : STATUS_OK;
}

static status find_language(const char *name, uint32_t *oid)
{
    TRY_RETURN(securable_fixed_oid(ACL_ON_LANGUAGE, name, oid));
    if (*oid == OID_LANGUAGE_SQL || *oid == OID_LANGUAGE_PLPGSQL)
        return STATUS_OK;
    return status_detail(status_new(ST_WRONG_OBJECT_TYPE, "language \"%s\" is not trusted", name),
                         "Only superusers can use untrusted languages.");
}

static status find_parameter(const struct ddl *d, const char *written, const char **out)
{
    char       *name = arena_strdup(d->a, written);
    const char *value = "";

    for (char *at = name; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    *out = name;
    if (strchr(name, '.') == NULL && d->c->setting_get != NULL)
        TRY_RETURN(d->c->setting_get(d->c, slice_cstr(name), d->a, &value));
    return value != NULL ? STATUS_OK
                         : status_new(ST_INVALID_NAME, "invalid parameter name \"%s\"", written);
}

static status find_object(const struct ddl *d, PgQuery__ObjectType type, const PgQuery__Node *n,
                          struct acl_target *out)
{
    const char *name = ddl_node_string(n);

    switch (out->kind) {
    case ACL_ON_TABLE:
    case ACL_ON_SEQUENCE:
        return find_relation(d, n->range_var, out);
    case ACL_ON_SCHEMA:
        return ddl_schema_oid(d, name, &out->oid);
    case ACL_ON_DATABASE:
        return ddl_database_oid(d, name, &out->oid);
    case ACL_ON_FUNCTION:
        return routine_find(d, n->object_with_args, type, &out->oid);
    case ACL_ON_TYPE:
        return find_type(d, n, type == OBJECT(DOMAIN), &out->oid);
    case ACL_ON_LANGUAGE:
        return find_language(name, &out->oid);
    case ACL_ON_PARAMETER:
        return find_parameter(d, name, &out->name);
    default:
        return securable_fixed_oid(out->kind, name, &out->oid);
    }
}

/* ---- ALL ... IN SCHEMA ---- */

static status add_routines(const struct ddl *d, PgQuery__ObjectType type, uint32_t schema,
                           struct acl_targets *out)
{
    const struct named_desc **all;
    size_t                    count;

    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_ROUTINE, &all, &count));
    for (size_t i = 0; i < count; i++)
        if (all[i]->schema_oid == schema &&
            (type == OBJECT(ROUTINE) ||
             (all[i]->routine->kind == ROUTINE_PROCEDURE) == (type == OBJECT(PROCEDURE))))
            add(d, out, (struct acl_target){.kind = ACL_ON_FUNCTION, .oid = all[i]->oid});
    return STATUS_OK;
}

static status add_contents(const struct ddl *d, PgQuery__ObjectType type, const char *name,
                           struct acl_targets *out)
{
    enum acl_kind             kind = grant_kind(type);
    const struct table_desc **tables;
    const struct function    *f;
    uint32_t                  schema;
    size_t                    count;

    TRY_RETURN(ddl_schema_oid(d, name, &schema));
    TRY_RETURN(catalog_check_usage(d->v, name));
    if (kind == ACL_ON_FUNCTION) {
        bool has_any = schema == OID_SCHEMA_PG_CATALOG && type != OBJECT(PROCEDURE);

        for (size_t i = 0; has_any && (f = function_at(i)) != NULL; i++)
            add(d, out, (struct acl_target){.kind = kind, .oid = f->oid});
        return add_routines(d, type, schema, out);
    }
    TRY_RETURN(catalog_list_tables(d->v, d->a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        if (tables[i]->schema_oid == schema && tables[i]->kind != RELATION_COMPOSITE &&
            (tables[i]->kind == RELATION_SEQUENCE) == (kind == ACL_ON_SEQUENCE))
            add(d, out, (struct acl_target){.kind = kind, .oid = tables[i]->oid});
    return STATUS_OK;
}

/* Dumps grant on the support functions of an extension, which SQL cannot call. Most have no counterpart here. */
static bool is_support_function(const PgQuery__Node *n)
{
    const PgQuery__ObjectWithArgs *o = n->object_with_args;

    for (size_t i = 0; i < o->n_objargs; i++) {
        const PgQuery__TypeName *t = o->objargs[i]->type_name;
        const char              *name = ddl_node_string(t->names[t->n_names - 1]);

        if (ddl_equal(name, "internal") || ddl_equal(name, "cstring"))
            return true;
    }
    return false;
}

status grant_objects(const struct ddl *d, const PgQuery__GrantStmt *s, struct acl_targets *out)
{
    for (size_t i = 0; i < s->n_objects; i++) {
        struct acl_target target = {.kind = grant_kind(s->objtype)};

        if (s->targtype == PG_QUERY__GRANT_TARGET_TYPE__ACL_TARGET_ALL_IN_SCHEMA) {
            TRY_RETURN(add_contents(d, s->objtype, ddl_node_string(s->objects[i]), out));
            continue;
        }
        status st = find_object(d, s->objtype, s->objects[i], &target);

        if (status_code(st) == ST_UNDEFINED_FUNCTION && target.kind == ACL_ON_FUNCTION &&
            is_support_function(s->objects[i])) {
            ddl_notice(d, status_new(ST_SUCCESS, "%s, skipping", status_message(st)));
            st_clear(st);
            continue;
        }
        TRY_RETURN(st);
        add(d, out, target);
    }
    return STATUS_OK;
}
