/* lib/sql/parse/grammar.h: gives each dialect its own grammar on top of PostgreSQL 17's, for
 * parse.c (docs/design/12-planning.md, "Dialects"). No function yields. */
#ifndef LINERA_SQL_PARSE_GRAMMAR_H
#define LINERA_SQL_PARSE_GRAMMAR_H

#include "sql/parse/parse.h"

/* Return the text to pass to libpg_query. Words that are no keywords in `grammar` are masked, so
 * that they parse as identifiers. `text` must be NUL-terminated. The result has the same size and
 * is in `a`, unless it is `text` itself. *needs_admit is false if grammar_admit() would do nothing. */
const char *grammar_mask(struct arena *a, enum grammar grammar, slice text, bool *needs_admit);
/* Restore the masked words in a message of the library. */
void        grammar_unmask(char *message);
/* The masked form of `text` has failed with `syntax_error`. Add a hint if a newer dialect accepts
 * the text. */
status      grammar_explain(status syntax_error, slice text) MUST_CHECK;
/* Restore the masked words in the tree of `text`. SYNTAX_ERROR: the tree has a clause that `grammar`
 * lacks. Recurses to the depth of the tree. */
status      grammar_admit(enum grammar grammar, PgQuery__ParseResult *tree, slice text) MUST_CHECK;

#endif
