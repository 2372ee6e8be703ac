/* lib/sql/types/keywords.h: SQL's keywords of PostgreSQL 15, in order, and the quoting of names. */
#ifndef LINERA_SQL_TYPES_KEYWORDS_H
#define LINERA_SQL_TYPES_KEYWORDS_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

struct sql_keyword {
    const char *word;
    /* U: may be any name. C: no function's or type's. T: only a function's or type's. R: none. */
    char        category;
    bool        is_bare_label; /* may name a result column without AS */
};

/* NULL behind the last. */
const struct sql_keyword *sql_keyword_at(size_t position);

/* Is it a keyword that cannot be written as a name without quotes? In any case. */
bool sql_is_keyword(slice word);

/* A name with double quotes where SQL needs them. */
void reg_quote_identifier(slice name, struct buf *out);

#endif
