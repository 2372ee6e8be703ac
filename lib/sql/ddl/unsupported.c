/* Errors for unsupported objects and changes. docs/reference/limits.md lists the same features. */
#include "sql/ddl/named/named.h"

status ddl_missing_definition(const struct ddl *d, const PgQuery__DefineStmt *s)
{
    const char *name = written_kind_of(s->kind)->plural;

    (void)d;
    return ddl_unsupported("%s are not supported", name != NULL ? name : "such objects");
}

status ddl_missing_object(const char *statement, PgQuery__ObjectType kind)
{
    const char *name = written_kind_of(kind)->plural;

    return ddl_unsupported("%s of %s is not supported", statement,
                           name != NULL ? name : "this kind of object");
}

status ddl_missing_change(PgQuery__AlterTableType change)
{
    static const char *const names[] = {
        [PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnGenericOptions] = "ALTER COLUMN ... OPTIONS",
        [PG_QUERY__ALTER_TABLE_TYPE__AT_AddOf] = "OF together with other commands",
        [PG_QUERY__ALTER_TABLE_TYPE__AT_DropOf] = "NOT OF together with other commands",
        [PG_QUERY__ALTER_TABLE_TYPE__AT_GenericOptions] = "OPTIONS",
    };
    const char *name = (size_t)change < ARRAY_LEN(names) ? names[change] : NULL;

    return ddl_unsupported("ALTER TABLE ... %s is not supported", name != NULL ? name : "this");
}
