/* lib/sql/types/text/sql_ascii.h: text in a database with the encoding SQL_ASCII, where each byte
 * is a character.
 *
 * Such text is UTF-8 inside the server too. A byte above 127 is *widened* to one character from
 * U+F780 to U+F7FF. These private-use characters sort like the bytes, and have no case and no
 * class. *Narrowing* restores the bytes. It leaves other characters as UTF-8; they occur in what
 * all databases share, such as the names of roles. */
#ifndef LINERA_SQL_TYPES_TEXT_SQL_ASCII_H
#define LINERA_SQL_TYPES_TEXT_SQL_ASCII_H

#include "base/buf.h"
#include "sql/context.h"

enum {
    SQL_ASCII_OFFSET = 0xf700, /* a widened character minus its byte */
    SQL_ASCII_WIDE_SIZE = 3,   /* bytes of a widened character */
};

/* `c` may be NULL. */
static inline bool sql_ascii_is_on(const struct sql_context *c)
{
    return UNLIKELY(c != NULL && c->settings.database.is_sql_ascii);
}

bool sql_ascii_has_high_bytes(slice s);

/* Write the character of one byte at `p`, and return its size. */
size_t  sql_ascii_put(char *p, uint8_t byte);
/* Consume the first byte of a non-empty text. */
uint8_t sql_ascii_take(slice *text);

/* These append to `out`, which must not contain the input. They yield through its account. */
void sql_ascii_widen(slice bytes, struct buf *out);
void sql_ascii_narrow(slice text, struct buf *out);

/* The bytes that PostgreSQL would store for a text. In a UTF8 database, *out is the input.
 * Otherwise it may be in `a`. */
status text_to_bytes(const struct sql_context *c, struct arena *a, slice text, slice *out)
    MUST_CHECK;

/* FEATURE_NOT_SUPPORTED, which names `what`, for non-ASCII text in an SQL_ASCII database. */
status sql_ascii_refuse(const struct sql_context *c, const char *what, slice text) MUST_CHECK;
/* The same if the text is too long for a name. Truncation would count widened bytes. */
status sql_ascii_check_name(const struct sql_context *c, slice text) MUST_CHECK;
/* For a Unicode escape: FEATURE_NOT_SUPPORTED for a non-ASCII character in such a database. */
status sql_ascii_check_escape(const struct sql_context *c, uint32_t character) MUST_CHECK;

#endif
