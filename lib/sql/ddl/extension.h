/* lib/sql/ddl/extension.h: statements about extensions, text search objects and collations. What they
 * share with other named objects (DROP, RENAME ...) is in named.h. */
#ifndef LINERA_SQL_DDL_EXTENSION_H
#define LINERA_SQL_DDL_EXTENSION_H

#include "sql/ddl/named.h"

/* Each runs the statement if it is one of its own; else NO_DATA. For DROP and SET SCHEMA of an
 * extension, that is the answer after its views are dealt with: named_statement() must follow. */
status extension_statement(const struct ddl *d, const PgQuery__Node *node) MUST_CHECK;
status search_statement(const struct ddl *d, const PgQuery__Node *node) MUST_CHECK;
status collation_statement(const struct ddl *d, const PgQuery__Node *node) MUST_CHECK;

/* Put each option of a list where `values` has the position of its name in `names`, which ends with
 * NULL. SYNTAX_ERROR: another name, or one that comes twice. `what` has these options. */
status options_by_name(const struct ddl *d, const char *what, PgQuery__Node *const *list,
                       size_t count, const char *const *names, const PgQuery__DefElem **values)
    MUST_CHECK;
/* The name that is the value of an option. */
status option_name(const PgQuery__DefElem *option, struct written_name *out) MUST_CHECK;

#endif
