/* lib/sql/search/common.h: what the files of this folder share: classes of characters, and the
 * notation of a lexeme. The context may be NULL everywhere, as for the functions of a type. */
#ifndef LINERA_SQL_SEARCH_COMMON_H
#define LINERA_SQL_SEARCH_COMMON_H

#include "base/buf.h"
#include "sql/context.h"

/* For each level of a recursion: checks the stack and gives up the turn. */
status MAY_YIELD ts_descend(struct sql_context *c) MUST_CHECK;
status MAY_YIELD ts_turn(struct sql_context *c) MUST_CHECK;
/* Takes `st` over. */
void             ts_notice(struct sql_context *c, status st);

/* As the locale C.UTF-8 classifies characters. */
bool  ts_is_letter(uint32_t c);
bool  ts_is_letter_or_digit(uint32_t c);
bool  ts_is_space(uint32_t c);
/* Without the white space at its front. */
slice ts_skip_space(slice text);
/* Append `text` in lower case. */
void  ts_put_lower(slice text, struct buf *out);

/* Take decimal digits; a number above `max` counts as `max`. False: there is no digit. */
bool   ts_take_number(slice *text, unsigned max, unsigned *out);
/* Take a string that ends with a zero byte, as the binary forms have them. */
status ts_take_string(slice *bytes, slice *out) MUST_CHECK;
/* Take a big-endian number of 1, 2 or 4 bytes. */
status ts_take_unsigned(slice *bytes, size_t size, uint32_t *out) MUST_CHECK;

/* 0 (D) to 3 (A) for the letter in either case; -1 for another character. */
int ts_weight_of(char letter);
#define TS_WEIGHT_LETTER(weight) ("DCBA"[weight])

/* Take a lexeme, bare or in single quotes, and set `out` to it. A bare one ends at white space, at
 * a colon or at one of `ends`. `type` and `whole` are for the message of a syntax error. */
status ts_take_lexeme(slice *text, const char *ends, const char *type, slice whole, struct buf *out)
    MUST_CHECK;
status ts_syntax_error(const char *type, slice whole) MUST_CHECK;
void   ts_put_lexeme(slice lexeme, struct buf *out);

/* The content of a buffer with an account, as a value in `a`. */
status ts_keep(struct arena *a, const struct buf *b, slice *out) MUST_CHECK;

#endif
