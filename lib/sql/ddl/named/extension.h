/* lib/sql/ddl/named/extension.h: DDL for extensions, text search objects and collations. The
 * statements that they share with other named objects (DROP, RENAME ...) are in named.h. */
#ifndef LINERA_SQL_DDL_NAMED_EXTENSION_H
#define LINERA_SQL_DDL_NAMED_EXTENSION_H

#include "sql/ddl/named/named.h"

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

/* Call before named.c drops or moves an extension: does the same with the extension's views. Does
 * nothing for other objects. */
status extension_drop(const struct ddl *d, const PgQuery__DropStmt *s) MUST_CHECK;
status extension_move_views(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s)
    MUST_CHECK;
/* Dumps of old servers repeat the comment of plpgsql, which is not stored. */
bool extension_ignores_comment(const PgQuery__CommentStmt *s);

/* Store each option of `list` in `values`, at the position that its name has in the NULL-terminated
 * `names`. SYNTAX_ERROR: an unknown or repeated name. `what` names the object for messages. */
status options_by_name(const struct ddl *d, const char *what, PgQuery__Node *const *list,
                       size_t count, const char *const *names, const PgQuery__DefElem **values)
    MUST_CHECK;
/* Parse the value of an option as a name. */
status option_name(const PgQuery__DefElem *option, struct written_name *out) MUST_CHECK;

#endif
