/* DROP for the kinds of objects that users cannot create here. Such an object either is built in or
 * does not exist. Migrations run DROP ... IF EXISTS on them, and get PostgreSQL's notice. */
#include "sql/ddl/drop_absent.h"

#include "sql/catalog/builtin/virtual.h"
#include "sql/access/securable.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/named/types.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/privileges/privileges.h"

static status absent(const char *noun, const char *name)
{
    return status_new(ST_UNDEFINED_OBJECT, "%s \"%s\" does not exist", noun, name);
}

static status check_schema(const struct ddl *d, struct written_name name)
{
    uint32_t oid;

    return name.schema != NULL ? ddl_schema_oid(d, name.schema, &oid) : STATUS_OK;
}

static status find_by_name(const struct ddl *d, const struct written_kind *k,
                           const PgQuery__Node *object)
{
    struct written_name name = name_of_node(object);

    TRY_RETURN(check_schema(d, name));
    if (k->built_in != NULL && strchr(name.name, ' ') == NULL &&
        (name.schema == NULL || ddl_equal(name.schema, "pg_catalog")) &&
        strstr(k->built_in, arena_printf(d->a, " %s ", name.name)) != NULL)
        return STATUS_OK;
    return absent(k->absent, name.name);
}

static status find_transform(const struct ddl *d, const struct written_kind *k,
                             const PgQuery__Node *object)
{
    uint32_t type;

    TRY_RETURN(bind_type_name(d->c, object->list->items[0], d->text, &type, &(int32_t){0}));
    return status_new(ST_UNDEFINED_OBJECT, "%s for type %s language \"%s\" does not exist",
                      k->absent, ddl_type_name(d, type), ddl_node_string(object->list->items[1]));
}

/* Of an operator class or family. The list has the method, and then the name. */
static status find_class(const struct ddl *d, const struct written_kind *k,
                         const PgQuery__Node *object)
{
    const char         *method = ddl_node_string(object->list->items[0]);
    struct written_name name = name_of_parts(object->list->items + 1, object->list->n_items - 1);
    bool                is_family = k->written == PG_QUERY__OBJECT_TYPE__OBJECT_OPFAMILY;
    const struct index_class *c;
    enum index_method         m;

    TRY_RETURN(check_schema(d, name));
    if (!index_method_find(d->v, method, &m))
        return absent("access method", method);
    for (size_t i = 0; (c = index_class_at(i)) != NULL; i++)
        if (c->method_oid == index_method_def(m)->oid &&
            ddl_equal(is_family ? index_class_family_name(c) : c->name, name.name) &&
            catalog_builtin_is_in(d->v, c->oid, name.schema))
            return STATUS_OK;
    return status_new(ST_UNDEFINED_OBJECT, "%s \"%s\" does not exist for access method \"%s\"",
                      k->absent, name.name, method);
}

static status find_foreign_table(const struct ddl *d, const struct written_kind *k,
                                 const PgQuery__Node *object)
{
    struct written_name name = name_of_node(object);

    TRY_RETURN(check_schema(d, name));
    TRY_RETURN(catalog_check_usage(d->v, name.schema));
    if (catalog_relation_oid(d->v, name.schema, name.name) == 0)
        return absent(k->absent, name.name);
    return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a foreign table", name.name);
}

/* OK: the object is built in. */
static status find_absent(const struct ddl *d, const struct written_kind *k,
                          const PgQuery__Node *object)
{
    switch (k->written) {
    case PG_QUERY__OBJECT_TYPE__OBJECT_FOREIGN_TABLE:
        return find_foreign_table(d, k, object);
    case PG_QUERY__OBJECT_TYPE__OBJECT_OPCLASS:
    case PG_QUERY__OBJECT_TYPE__OBJECT_OPFAMILY:
        return find_class(d, k, object);
    case PG_QUERY__OBJECT_TYPE__OBJECT_TRANSFORM:
        return find_transform(d, k, object);
    default:
        return find_by_name(d, k, object);
    }
}

/* Consumes the status of a search. */
static status conclude(const struct ddl *d, const char *noun, bool missing_ok, status st)
{
    if (st_ok(st))
        return status_new(ST_DEPENDENT_OBJECTS,
                          "cannot drop this %s because it is required by the database system",
                          noun);
    bool is_absent =
        status_code(st) == ST_UNDEFINED_OBJECT || status_code(st) == ST_UNDEFINED_FUNCTION ||
        status_code(st) == ST_UNDEFINED_TABLE || status_code(st) == ST_UNDEFINED_SCHEMA;

    if (!missing_ok || !is_absent)
        return st;
    ddl_notice(d, status_new(ST_SUCCESS, "%s, skipping", status_message(st)));
    st_clear(st);
    return STATUS_OK;
}

status drop_skips_schema(const struct ddl *d, const char *schema, bool missing_ok, bool *out)
{
    const struct schema_desc *found = NULL;

    if (missing_ok && schema != NULL)
        TRY_RETURN(catalog_schema_by_name(d->v, schema, &found));
    *out = found != NULL && found->oid == OID_SCHEMA_LINERA;
    return STATUS_OK;
}

status drop_absent(const struct ddl *d, const PgQuery__DropStmt *s)
{
    const struct written_kind *k = written_kind_of(s->remove_type);

    if (k->absent == NULL)
        return STATUS_NO_DATA;
    d->result->tag = k->drop_tag;
    for (size_t i = 0; i < s->n_objects; i++) {
        TRY_RETURN(sql_maybe_yield(d->c));
        TRY_RETURN(conclude(d, k->absent, s->missing_ok, find_absent(d, k, s->objects[i])));
    }
    return STATUS_OK;
}

status ddl_drop_tablespace(const struct ddl *d, const PgQuery__DropTableSpaceStmt *s)
{
    uint32_t oid;
    status   st = securable_fixed_oid(ACL_ON_TABLESPACE, s->tablespacename, &oid);

    if (st_ok(st))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for tablespace %s",
                          s->tablespacename);
    return conclude(d, "tablespace", s->missing_ok, st);
}

status ddl_drop_user_mapping(const struct ddl *d, const PgQuery__DropUserMappingStmt *s)
{
    return conclude(d, "user mapping", s->missing_ok, absent("server", s->servername));
}
