/* lib/sql/parse/scan.h: a lightweight SQL tokenizer that finds the same token boundaries as
 * PostgreSQL's scanner. It is used where a full parse is too expensive (the normaliser) or not yet
 * safe (the depth guard). */
#ifndef LINERA_SQL_PARSE_SCAN_H
#define LINERA_SQL_PARSE_SCAN_H

#include <stdbool.h>

#include "base/slice.h"

enum token_kind {
    TOKEN_END,
    TOKEN_WORD,           /* keyword or bare identifier */
    TOKEN_QUOTED,         /* "identifier", U&"identifier" */
    TOKEN_STRING,         /* '...' without backslash escapes */
    TOKEN_STRING_SPECIAL, /* E'', U&'', B'', X'', N'', $tag$...$tag$; one that continues on a later line */
    TOKEN_INTEGER,        /* digits only */
    TOKEN_NUMBER,         /* with point or exponent */
    TOKEN_PARAM,          /* $1 */
    TOKEN_OPERATOR, /* a run of operator characters */
    TOKEN_SYMBOL,   /* one of ( ) [ ] , ; . : or the two-byte :: := */
    TOKEN_BAD,      /* unterminated, or an invalid byte; always the last token */
};

struct token {
    enum token_kind kind;
    const char     *start;
    size_t          size;
    bool            has_doubled_quote; /* STRING: contains '' */
};

struct sql_scanner {
    const char *at, *end;
    bool        standard_strings;
    char       *writable; /* the text, for sql_blank_comments_in_strings(); otherwise NULL */
};

void sql_scanner_init(struct sql_scanner *s, slice text, bool standard_strings);
/* Read the next token, skipping spaces and comments, which may nest. */
void sql_scanner_next(struct sql_scanner *s, struct token *out);

/* Replace the comments between the parts of each continued string by spaces. PostgreSQL allows them
 * there, and libpg_query does not. `text` must be NUL-terminated. */
void sql_blank_comments_in_strings(char *text, size_t size);

/* Whether a letter, digit or $ directly follows the last token. */
bool sql_scanner_at_word(const struct sql_scanner *s);

enum { TOKEN_NAME_SIZE_MAX = 63 };

/* Whether the token may be an identifier that the parser truncates. */
static inline bool token_is_long_name(const struct token *t)
{
    return t->size > TOKEN_NAME_SIZE_MAX &&
           (t->kind == TOKEN_WORD || (t->kind == TOKEN_QUOTED && t->start[0] == '"'));
}

/* Whether the token is this word, ignoring case. `lower` is in lower case. */
bool               token_is_word(const struct token *t, const char *lower);
/* The same for a list, in which each word is followed by a space. */
bool               token_is_one_of(const struct token *t, const char *words);
static inline bool token_is_symbol(const struct token *t, char c)
{
    return t->kind == TOKEN_SYMBOL && t->size == 1 && t->start[0] == c;
}

#endif
