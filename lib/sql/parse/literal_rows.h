/* lib/sql/parse/literal_rows.h: a shortcut for a long INSERT ... VALUES. It builds the nodes for
 * rows of plain literals and parameters directly from their tokens, and leaves only the rest of the
 * text to the grammar. The tree is the same as the grammar's, including locations. */
#ifndef LINERA_SQL_PARSE_LITERAL_ROWS_H
#define LINERA_SQL_PARSE_LITERAL_ROWS_H

#include "sql/parse/parse.h"

typedef status literal_rows_grammar(struct arena *a, enum grammar grammar, slice text,
                                    PgQuery__ParseResult **tree);

/* Returns false if the shortcut does not apply or the text has an error. The caller then parses the
 * whole text, so every error comes from the grammar. */
bool literal_rows_parse(struct arena *a, enum grammar grammar, slice text,
                        literal_rows_grammar *parse, PgQuery__ParseResult **tree);

#endif
