/* The command tags of event triggers. */
#include "base/search.h"
#include "sql/ddl/events/internal.h"
#include "sql/ddl/named/named.h"
#include "sql/statement/kind.h"

static bool fires(const struct written_kind *k)
{
    return k->drop_tag != NULL && !k->is_of_cluster && !named_kinds[k->kind].fires_no_event;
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
    /* A trigger may name kinds that cannot be created here, so that dumps load. */
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
        for (const struct written_kind *k = written_kinds; k->drop_tag != NULL; k++)
            if (strncmp(tag, verbs[i], strlen(verbs[i])) == 0 &&
                ddl_equal(tag + strlen(verbs[i]), k->words))
                return fires(k) ? TAG_FIRES : TAG_SILENT;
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
    return arena_printf(a, "%s %s", verb, written_kind_of(type)->words);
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
        return fires(written_kind_of(n->comment_stmt->objtype)) ? fixed : NULL;
    case PG_QUERY__NODE__NODE_GRANT_STMT:
        return fires(written_kind_of(n->grant_stmt->objtype)) ? fixed : NULL;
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
