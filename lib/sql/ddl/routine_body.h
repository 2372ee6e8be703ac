/* lib/sql/ddl/routine_body.h: what the body of a routine may use. A body that is a string resolves its
 * names when it runs, so the catalog records no dependencies for it. */
#ifndef LINERA_SQL_DDL_ROUTINE_BODY_H
#define LINERA_SQL_DDL_ROUTINE_BODY_H

#include "sql/catalog/routine.h"

/* Whether the name or operator stands in the body, in any letter case. Strings and comments count. */
bool routine_body_mentions(const struct routine_desc *r, const char *name);
/* The same for a name that a parenthesis follows. */
bool routine_body_calls(const struct routine_desc *r, const char *name);
/* The same, but not where the name of a relation is a source of rows, or qualifies a column. */
bool routine_body_mentions_type(const struct routine_desc *r, const char *name);
/* Whether it may use names that these miss: with dynamic SQL, or Unicode escapes. */
bool routine_body_hides_names(const struct routine_desc *r);
/* As routine_body_mentions(), but also in the statements of BEGIN ATOMIC and RETURN. */
bool routine_text_mentions(const struct routine_desc *r, const char *name);

/* ---- the same for any SQL text, which may be NULL ---- */

bool sql_text_mentions(const char *text, const char *name);
/* Whether it names the type other than in the cast of a string constant. */
bool sql_text_computes_type(const char *text, const char *name);
/* Whether it calls the function with at most `count` arguments. */
bool sql_text_calls_with(const char *text, const char *name, size_t count);

#endif
