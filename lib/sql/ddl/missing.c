/* What is not supported, by name: docs/limits.md lists the same. */
#include "sql/ddl/internal.h"

struct node_name {
    int         node;
    const char *name;
};

#define NODE(kind, name)                                                                           \
    {                                                                                              \
        PG_QUERY__NODE__NODE_##kind, name                                                          \
    }

static const struct node_name statements[] = {
    NODE(ALTER_DATABASE_REFRESH_COLL_STMT, "ALTER DATABASE ... REFRESH COLLATION VERSION"),
    NODE(ALTER_EVENT_TRIG_STMT, "ALTER EVENT TRIGGER"),
    NODE(ALTER_EXTENSION_CONTENTS_STMT, "ALTER EXTENSION ... ADD or DROP"),
    NODE(ALTER_FDW_STMT, "ALTER FOREIGN DATA WRAPPER"),
    NODE(ALTER_FOREIGN_SERVER_STMT, "ALTER SERVER"),
    NODE(ALTER_FUNCTION_STMT, "ALTER FUNCTION"),
    NODE(ALTER_OBJECT_DEPENDS_STMT, "ALTER ... DEPENDS ON EXTENSION"),
    NODE(ALTER_OPERATOR_STMT, "ALTER OPERATOR"),
    NODE(ALTER_OP_FAMILY_STMT, "ALTER OPERATOR FAMILY"),
    NODE(ALTER_PUBLICATION_STMT, "ALTER PUBLICATION"),
    NODE(ALTER_SUBSCRIPTION_STMT, "ALTER SUBSCRIPTION"),
    NODE(ALTER_SYSTEM_STMT, "ALTER SYSTEM"),
    NODE(ALTER_TABLE_MOVE_ALL_STMT, "ALTER TABLE ALL IN TABLESPACE"),
    NODE(ALTER_TABLE_SPACE_OPTIONS_STMT, "ALTER TABLESPACE"),
    NODE(ALTER_TYPE_STMT, "ALTER TYPE ... SET"),
    NODE(ALTER_USER_MAPPING_STMT, "ALTER USER MAPPING"),
    NODE(CALL_STMT, "CALL"),
    NODE(CHECK_POINT_STMT, "CHECKPOINT"),
    NODE(CREATE_AM_STMT, "CREATE ACCESS METHOD"),
    NODE(CREATE_CAST_STMT, "CREATE CAST"),
    NODE(CREATE_CONVERSION_STMT, "CREATE CONVERSION"),
    NODE(CREATE_EVENT_TRIG_STMT, "CREATE EVENT TRIGGER"),
    NODE(CREATE_FDW_STMT, "CREATE FOREIGN DATA WRAPPER"),
    NODE(CREATE_FOREIGN_SERVER_STMT, "CREATE SERVER"),
    NODE(CREATE_FOREIGN_TABLE_STMT, "CREATE FOREIGN TABLE"),
    NODE(CREATE_FUNCTION_STMT, "CREATE FUNCTION"),
    NODE(CREATE_OP_CLASS_STMT, "CREATE OPERATOR CLASS"),
    NODE(CREATE_OP_FAMILY_STMT, "CREATE OPERATOR FAMILY"),
    NODE(CREATE_PLANG_STMT, "CREATE LANGUAGE"),
    NODE(CREATE_PUBLICATION_STMT, "CREATE PUBLICATION"),
    NODE(CREATE_SUBSCRIPTION_STMT, "CREATE SUBSCRIPTION"),
    NODE(CREATE_TABLE_SPACE_STMT, "CREATE TABLESPACE"),
    NODE(CREATE_TRANSFORM_STMT, "CREATE TRANSFORM"),
    NODE(CREATE_USER_MAPPING_STMT, "CREATE USER MAPPING"),
    NODE(DO_STMT, "DO"),
    NODE(IMPORT_FOREIGN_SCHEMA_STMT, "IMPORT FOREIGN SCHEMA"),
    NODE(LOAD_STMT, "LOAD"),
    NODE(SEC_LABEL_STMT, "SECURITY LABEL"),
};

#define OBJECT(kind, name)                                                                         \
    {                                                                                              \
        PG_QUERY__OBJECT_TYPE__OBJECT_##kind, name                                                 \
    }

static const struct node_name objects[] = {
    OBJECT(ACCESS_METHOD, "access methods"),
    OBJECT(AGGREGATE, "aggregates"),
    OBJECT(CAST, "casts"),
    OBJECT(COLLATION, "collations"),
    OBJECT(CONVERSION, "conversions"),
    OBJECT(EVENT_TRIGGER, "event triggers"),
    OBJECT(EXTENSION, "extensions"),
    OBJECT(FDW, "foreign data wrappers"),
    OBJECT(FOREIGN_SERVER, "foreign servers"),
    OBJECT(FOREIGN_TABLE, "foreign tables"),
    OBJECT(FUNCTION, "functions"),
    OBJECT(LANGUAGE, "languages"),
    OBJECT(LARGEOBJECT, "large objects"),
    OBJECT(OPCLASS, "operator classes"),
    OBJECT(OPERATOR, "operators"),
    OBJECT(OPFAMILY, "operator families"),
    OBJECT(POLICY, "policies"),
    OBJECT(PROCEDURE, "procedures"),
    OBJECT(PUBLICATION, "publications"),
    OBJECT(ROUTINE, "functions"),
    OBJECT(RULE, "rules"),
    OBJECT(STATISTIC_EXT, "extended statistics"),
    OBJECT(SUBSCRIPTION, "subscriptions"),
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
    ALTER(AddInherit, "INHERIT"),
    ALTER(DropInherit, "NO INHERIT"),
    ALTER(AddOf, "OF beside other commands"),
    ALTER(DropOf, "NOT OF beside other commands"),
    ALTER(GenericOptions, "OPTIONS"),
    ALTER(AttachPartition, "ATTACH PARTITION"),
    ALTER(DetachPartition, "DETACH PARTITION"),
    ALTER(DetachPartitionFinalize, "DETACH PARTITION"),
};

static const char *find(const struct node_name *names, size_t count, int node)
{
    for (size_t i = 0; i < count; i++)
        if (names[i].node == node)
            return names[i].name;
    return NULL;
}

status ddl_missing_statement(const PgQuery__Node *node)
{
    const char *name = find(statements, ARRAY_LEN(statements), (int)node->node_case);

    if (node->node_case == PG_QUERY__NODE__NODE_DEFINE_STMT)
        name = find(objects, ARRAY_LEN(objects), (int)node->define_stmt->kind);
    return name == NULL
               ? ddl_unsupported("this statement is not supported")
               : ddl_unsupported("%s %s not supported", name, name[0] >= 'a' ? "are" : "is");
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

/* Functions cannot be made, so that most triggers lack theirs; then that is the answer, as in
 * PostgreSQL. */
status ddl_create_trigger(const struct ddl *d, const PgQuery__CreateTrigStmt *s)
{
    static const char *const built_in[] = {"suppress_redundant_updates_trigger",
                                           "tsvector_update_trigger",
                                           "tsvector_update_trigger_column"};
    const char              *name = ddl_node_string(s->funcname[s->n_funcname - 1]);
    const struct table_desc *t;

    TRY_RETURN(ddl_relation(d, s->relation, WANT_ANY, false, &t));
    for (size_t i = 0; i < ARRAY_LEN(built_in); i++)
        if (ddl_equal(name, built_in[i]))
            return ddl_unsupported("triggers are not supported");
    return status_new(ST_UNDEFINED_FUNCTION, "function %s() does not exist", name);
}
