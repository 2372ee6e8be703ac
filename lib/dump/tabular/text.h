/* lib/dump/tabular/text.h: string helpers for column names and messages. */
#ifndef LINERA_DUMP_TABULAR_TEXT_H
#define LINERA_DUMP_TABULAR_TEXT_H

#include "base/arena.h"

enum { NAME_SIZE_MAX = 63, SHOWN_SIZE_MAX = 64 };

/* Format text for a message: double-quoted, truncated, and with control characters and invalid
 * bytes escaped, so that a file cannot send commands to the terminal. */
const char *text_shown(struct arena *a, slice text);

/* Quote text as an argument of a suggested shell command. */
const char *text_as_argument(struct arena *a, slice text);

/* Strip leading and trailing white space, including no-break spaces. */
slice text_trim(slice text);

/* Truncate valid UTF-8 to at most `size` bytes, at a character boundary. */
slice text_cut(slice text, size_t size);

/* LF, CRLF and CR count once each. */
uint64_t text_count_line_ends(slice text);

/* A normalized key that is equal for names that differ only in case, in the width or composition of
 * characters, or in spaces, hyphens and underscores: "First Name" and first_name. */
const char *name_key(struct arena *a, slice name);

#endif
