/* lib/sql/types/text/keywords.h: the keywords of the dialects, and identifier quoting. */
#ifndef LINERA_SQL_TYPES_TEXT_KEYWORDS_H
#define LINERA_SQL_TYPES_TEXT_KEYWORDS_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/arena.h"
#include "base/slice.h"
#include "sql/context.h"

struct sql_keyword {
    const char *word;
    /* U: unreserved. C: not allowed as a function or type name. T: allowed only as a function or
     * type name. R: reserved. */
    char        category;
    bool        is_bare_label; /* may name a result column without AS */
};

/* The keywords of the dialect 15, sorted. Returns NULL past the end. */
const struct sql_keyword *sql_keyword_at(size_t position);
/* Ignores letter case. Returns NULL if the word is not a keyword. */
const struct sql_keyword *sql_keyword_find(slice word);
/* The same two for the keywords that the dialect 17 adds. */
const struct sql_keyword *sql_newer_keyword_at(size_t position);
const struct sql_keyword *sql_newer_keyword_find(slice word);

/* Whether the word, in any letter case, is a keyword that must be quoted to be an identifier. */
bool sql_is_keyword(slice word);

/* Append an identifier, in double quotes if the dialect requires them. */
void        quote_identifier_in(enum dialect dialect, slice name, struct buf *out);
/* The same for output, which obeys quote_all_identifiers. `c` may be NULL. */
void        quote_identifier_for(const struct sql_context *c, slice name, struct buf *out);
/* Always with double quotes. */
void        quote_identifier_always(slice name, struct buf *out);
/* As the dialect 15 requires: for messages, and for SQL that parse_statements() reads. */
void        reg_quote_identifier(slice name, struct buf *out);
/* The same, in `a`. */
const char *quoted_name(struct arena *a, const char *name);

#endif
