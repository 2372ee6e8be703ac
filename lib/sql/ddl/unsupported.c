/* Errors for unsupported objects and changes. docs/reference/limits.md lists the same features. */
#include "sql/ddl/internal.h"

struct node_name {
    int         node;
    const char *name;
};

#define OBJECT(kind, name)                                                                         \
    {                                                                                              \
        PG_QUERY__OBJECT_TYPE__OBJECT_##kind, name                                                 \
    }

static const struct node_name objects[] = {
    OBJECT(ACCESS_METHOD, "access methods"),
    OBJECT(AGGREGATE, "aggregates"),
    OBJECT(COLLATION, "collations"),
    OBJECT(CONVERSION, "conversions"),
    OBJECT(EXTENSION, "extensions"),
    OBJECT(FDW, "foreign data wrappers"),
    OBJECT(FOREIGN_SERVER, "foreign servers"),
    OBJECT(FOREIGN_TABLE, "foreign tables"),
    OBJECT(FUNCTION, "functions"),
    OBJECT(LANGUAGE, "languages"),
    OBJECT(OPCLASS, "operator classes"),
    OBJECT(OPFAMILY, "operator families"),
    OBJECT(POLICY, "policies"),
    OBJECT(PROCEDURE, "procedures"),
    OBJECT(ROUTINE, "functions"),
    OBJECT(RULE, "rules"),
    OBJECT(STATISTIC_EXT, "extended statistics"),
    OBJECT(TABLESPACE, "tablespaces"),
    OBJECT(TRANSFORM, "transforms"),
    OBJECT(TRIGGER, "triggers"),
    OBJECT(TSCONFIGURATION, "text search configurations"),
    OBJECT(TSDICTIONARY, "text search dictionaries"),
    OBJECT(TSPARSER, "text search parsers"),
    OBJECT(TSTEMPLATE, "text search templates"),
    OBJECT(TYPE, "base types and shell types"),
    OBJECT(USER_MAPPING, "user mappings"),
};

#define ALTER(kind, name)                                                                          \
    {                                                                                              \
        PG_QUERY__ALTER_TABLE_TYPE__AT_##kind, name                                                \
    }

static const struct node_name changes[] = {
    ALTER(AlterColumnGenericOptions, "ALTER COLUMN ... OPTIONS"),
    ALTER(AddOf, "OF together with other commands"),
    ALTER(DropOf, "NOT OF together with other commands"),
    ALTER(GenericOptions, "OPTIONS"),
};

static const char *find(const struct node_name *names, size_t count, int node)
{
    for (size_t i = 0; i < count; i++)
        if (names[i].node == node)
            return names[i].name;
    return NULL;
}

status ddl_missing_definition(const struct ddl *d, const PgQuery__DefineStmt *s)
{
    const char *name = find(objects, ARRAY_LEN(objects), (int)s->kind);

    (void)d;
    return ddl_unsupported("%s are not supported", name != NULL ? name : "such objects");
}

status ddl_missing_object(const char *statement, PgQuery__ObjectType kind)
{
    const char *name = find(objects, ARRAY_LEN(objects), (int)kind);

    return ddl_unsupported("%s of %s is not supported", statement,
                           name != NULL ? name : "this kind of object");
}

status ddl_missing_change(PgQuery__AlterTableType change)
{
    const char *name = find(changes, ARRAY_LEN(changes), (int)change);

    return ddl_unsupported("ALTER TABLE ... %s is not supported", name != NULL ? name : "this");
}
