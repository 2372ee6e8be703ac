/* The command tags of event triggers. */
#include "base/search.h"
#include "sql/ddl/events/internal.h"
#include "sql/statement/kind.h"

#define NOUN(type, name, ...)                                                                      \
    {                                                                                              \
        PG_QUERY__OBJECT_TYPE__OBJECT_##type, name, __VA_ARGS__                                    \
    }

/* A trigger may name kinds that cannot be created here, so that dumps load. */
static const struct noun {
    PgQuery__ObjectType type;
    const char         *name;
    bool                fires; /* objects of the cluster, and event triggers, do not */
} nouns[] = {
    NOUN(ACCESS_METHOD, "ACCESS METHOD", true),
    NOUN(AGGREGATE, "AGGREGATE", true),
    NOUN(ATTRIBUTE, "TYPE", true),
    NOUN(CAST, "CAST", true),
    NOUN(COLLATION, "COLLATION", true),
    NOUN(COLUMN, "TABLE", true),
    NOUN(CONVERSION, "CONVERSION", true),
    NOUN(DATABASE, "DATABASE", false),
    NOUN(DOMAIN, "DOMAIN", true),
    NOUN(DOMCONSTRAINT, "DOMAIN", true),
    NOUN(EVENT_TRIGGER, "EVENT TRIGGER", false),
    NOUN(EXTENSION, "EXTENSION", true),
    NOUN(FDW, "FOREIGN DATA WRAPPER", true),
    NOUN(FOREIGN_SERVER, "SERVER", true),
    NOUN(FOREIGN_TABLE, "FOREIGN TABLE", true),
    NOUN(FUNCTION, "FUNCTION", true),
    NOUN(INDEX, "INDEX", true),
    NOUN(LANGUAGE, "LANGUAGE", true),
    NOUN(LARGEOBJECT, "LARGE OBJECT", true),
    NOUN(MATVIEW, "MATERIALIZED VIEW", true),
    NOUN(OPCLASS, "OPERATOR CLASS", true),
    NOUN(OPERATOR, "OPERATOR", true),
    NOUN(OPFAMILY, "OPERATOR FAMILY", true),
    NOUN(PARAMETER_ACL, "PARAMETER", false),
    NOUN(POLICY, "POLICY", true),
    NOUN(PROCEDURE, "PROCEDURE", true),
    NOUN(PUBLICATION, "PUBLICATION", true),
    NOUN(ROLE, "ROLE", false),
    NOUN(ROUTINE, "ROUTINE", true),
    NOUN(RULE, "RULE", true),
    NOUN(SCHEMA, "SCHEMA", true),
    NOUN(SEQUENCE, "SEQUENCE", true),
    NOUN(STATISTIC_EXT, "STATISTICS", true),
    NOUN(SUBSCRIPTION, "SUBSCRIPTION", true),
    NOUN(TABCONSTRAINT, "TABLE", true),
    NOUN(TABLE, "TABLE", true),
    NOUN(TABLESPACE, "TABLESPACE", false),
    NOUN(TRANSFORM, "TRANSFORM", true),
    NOUN(TRIGGER, "TRIGGER", true),
    NOUN(TSCONFIGURATION, "TEXT SEARCH CONFIGURATION", true),
    NOUN(TSDICTIONARY, "TEXT SEARCH DICTIONARY", true),
    NOUN(TSPARSER, "TEXT SEARCH PARSER", true),
    NOUN(TSTEMPLATE, "TEXT SEARCH TEMPLATE", true),
    NOUN(TYPE, "TYPE", true),
    NOUN(USER_MAPPING, "USER MAPPING", true),
    NOUN(VIEW, "VIEW", true),
};

static const struct noun *noun_of(PgQuery__ObjectType type)
{
    static const struct noun unknown = {.name = "???"};

    for (size_t i = 0; i < ARRAY_LEN(nouns); i++)
        if (nouns[i].type == type)
            return &nouns[i];
    return &unknown;
}

const char *event_noun_of(PgQuery__ObjectType type)
{
    return noun_of(type)->name;
}

enum tag_use { TAG_UNKNOWN, TAG_SILENT, TAG_FIRES };

static enum tag_use use_of(const struct sql_context *c, const char *tag)
{
    static const char *const others[] = {"ALTER DEFAULT PRIVILEGES",
                                         "COMMENT",
                                         "CREATE TABLE AS",
                                         "DROP OWNED",
                                         "GRANT",
                                         "IMPORT FOREIGN SCHEMA",
                                         "REFRESH MATERIALIZED VIEW",
                                         "REVOKE",
                                         "SECURITY LABEL",
                                         "SELECT INTO"};
    static const char *const silent[] = {
        "ALTER SYSTEM",   "ANALYZE", "CLUSTER",        "COPY",        "DELETE",
        "GRANT ROLE",     "INSERT",  "REASSIGN OWNED", "REVOKE ROLE", "SELECT",
        "TRUNCATE TABLE", "UPDATE",  "VACUUM"};
    static const char *const verbs[] = {"ALTER ", "CREATE ", "DROP "};

    if (ddl_equal(tag, "REINDEX"))
        return dialect_has(c, SINCE_17_DDL_RULES) ? TAG_FIRES : TAG_SILENT;
    if (cstrs_contain(others, ARRAY_LEN(others), tag))
        return TAG_FIRES;
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
        for (size_t k = 0; k < ARRAY_LEN(nouns); k++)
            if (strncmp(tag, verbs[i], strlen(verbs[i])) == 0 &&
                ddl_equal(tag + strlen(verbs[i]), nouns[k].name))
                return nouns[k].fires ? TAG_FIRES : TAG_SILENT;
    return cstrs_contain(silent, ARRAY_LEN(silent), tag) ? TAG_SILENT : TAG_UNKNOWN;
}

status event_check_tag(const struct sql_context *c, enum ddl_event event, const char *tag,
                       const char *written)
{
    static const char *const rewriting[] = {"ALTER MATERIALIZED VIEW", "ALTER TABLE", "ALTER TYPE"};

    if (event == EVENT_REWRITE ? cstrs_contain(rewriting, ARRAY_LEN(rewriting), tag)
                               : use_of(c, tag) == TAG_FIRES)
        return STATUS_OK;
    if (event != EVENT_REWRITE && use_of(c, tag) == TAG_UNKNOWN)
        return status_new(ST_SYNTAX_ERROR,
                          "filter value \"%s\" not recognized for filter variable \"tag\"",
                          written);
    return ddl_unsupported("event triggers are not supported for %s", written);
}

static const char *with_noun(struct arena *a, const char *verb, PgQuery__ObjectType type)
{
    return arena_printf(a, "%s %s", verb, noun_of(type)->name);
}

/* Before the statement has run, so before its handler has chosen the tag. */
static const char *tag_of(struct arena *a, const PgQuery__Node *n)
{
    const char *fixed = statement_kind(n)->tag;

    switch (n->node_case) {
    case PG_QUERY__NODE__NODE_DROP_STMT:
        return with_noun(a, "DROP", n->drop_stmt->remove_type);
    case PG_QUERY__NODE__NODE_ALTER_TABLE_STMT:
        return with_noun(a, "ALTER", n->alter_table_stmt->objtype);
    case PG_QUERY__NODE__NODE_ALTER_FUNCTION_STMT:
        return with_noun(a, "ALTER", n->alter_function_stmt->objtype);
    case PG_QUERY__NODE__NODE_ALTER_OBJECT_SCHEMA_STMT:
        return with_noun(a, "ALTER", n->alter_object_schema_stmt->object_type);
    case PG_QUERY__NODE__NODE_ALTER_OWNER_STMT:
        return with_noun(a, "ALTER", n->alter_owner_stmt->object_type);
    case PG_QUERY__NODE__NODE_RENAME_STMT:
        return with_noun(a, "ALTER",
                         n->rename_stmt->rename_type == PG_QUERY__OBJECT_TYPE__OBJECT_COLUMN
                             ? n->rename_stmt->relation_type
                             : n->rename_stmt->rename_type);
    case PG_QUERY__NODE__NODE_COMMENT_STMT:
        return noun_of(n->comment_stmt->objtype)->fires ? fixed : NULL;
    case PG_QUERY__NODE__NODE_GRANT_STMT:
        return noun_of(n->grant_stmt->objtype)->fires ? fixed : NULL;
    case PG_QUERY__NODE__NODE_SELECT_STMT:
        return "SELECT INTO";
    default:
        return fixed;
    }
}

const char *event_tag_of(const struct sql_context *c, struct arena *a, const PgQuery__Node *node)
{
    const char *tag = statement_is(node, STATEMENT_UNDROP) ||
                              statement_is(node, STATEMENT_RESTORE) ||
                              statement_is(node, STATEMENT_PURGE_DROPPED)
                          ? NULL
                          : tag_of(a, node);

    return tag != NULL && use_of(c, tag) == TAG_FIRES ? tag : NULL;
}
