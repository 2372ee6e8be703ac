/* lib/sql/ddl/extension.h: statements about extensions, text search objects and collations. What they
 * share with other named objects (DROP, RENAME ...) is in named.h. */
#ifndef LINERA_SQL_DDL_EXTENSION_H
#define LINERA_SQL_DDL_EXTENSION_H

#include "sql/ddl/named.h"

status ddl_create_extension(const struct ddl *d, const PgQuery__CreateExtensionStmt *s) MUST_CHECK;
status ddl_alter_extension(const struct ddl *d, const PgQuery__AlterExtensionStmt *s) MUST_CHECK;
status ddl_create_collation(const struct ddl *d, const PgQuery__DefineStmt *s) MUST_CHECK;
status ddl_alter_collation(const struct ddl *d, const PgQuery__AlterCollationStmt *s) MUST_CHECK;
status ddl_create_dictionary(const struct ddl *d, const PgQuery__DefineStmt *s) MUST_CHECK;
status ddl_alter_dictionary(const struct ddl *d, const PgQuery__AlterTSDictionaryStmt *s)
    MUST_CHECK;
status ddl_create_search_config(const struct ddl *d, const PgQuery__DefineStmt *s) MUST_CHECK;
status ddl_alter_search_config(const struct ddl *d, const PgQuery__AlterTSConfigurationStmt *s)
    MUST_CHECK;

/* Before named.c drops or moves an extension: do so with its views. Other objects have none. */
status extension_drop_views(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;
status extension_move_views(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s)
    MUST_CHECK;
/* Dumps of old servers repeat the comment of plpgsql, which is not stored. */
bool extension_ignores_comment(const PgQuery__CommentStmt *s);

/* Put each option of a list where `values` has the position of its name in `names`, which ends with
 * NULL. SYNTAX_ERROR: another name, or one that comes twice. `what` has these options. */
status options_by_name(const struct ddl *d, const char *what, PgQuery__Node *const *list,
                       size_t count, const char *const *names, const PgQuery__DefElem **values)
    MUST_CHECK;
/* The name that is the value of an option. */
status option_name(const PgQuery__DefElem *option, struct written_name *out) MUST_CHECK;

#endif
