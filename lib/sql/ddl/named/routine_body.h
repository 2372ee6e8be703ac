/* lib/sql/ddl/named/routine_body.h: a conservative text search for the objects that a routine's
 * body may use. A body that is a string resolves its names at run time, so the catalog records no
 * dependencies for it. */
#ifndef LINERA_SQL_DDL_NAMED_ROUTINE_BODY_H
#define LINERA_SQL_DDL_NAMED_ROUTINE_BODY_H

#include "sql/catalog/named/routine.h"

/* Whether the name or operator occurs in the body, ignoring case. Strings and comments are searched
 * too. */
bool routine_body_mentions(const struct routine_desc *r, const char *name);
/* The same for a name that is followed by a parenthesis. */
bool routine_body_calls(const struct routine_desc *r, const char *name);

#endif
