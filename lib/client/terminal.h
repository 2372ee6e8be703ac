/* lib/client/terminal.h: keeps untrusted text from controlling the user's terminal.
 *
 * Names, values and error messages come from other users, files and servers. So the filter sits on
 * the standard streams, where no message can miss it. */
#ifndef LINERA_CLIENT_TERMINAL_H
#define LINERA_CLIENT_TERMINAL_H

#include <stdbool.h>
#include <stdio.h>

#define TERMINAL_CLEAR_LINE "\r\033[K"

/* If stdout or stderr is a terminal, replace it with a stream that escapes as text_put() does, and
 * has no fileno(). Call it once, before any output. */
void terminal_guard(void);

/* Write a control sequence of the program itself to stdout or stderr. */
void terminal_control(FILE *out, const char *sequence);

/* Standard output without the filter, for a line editor. */
FILE *terminal_unguarded(void);

/* Write untrusted text. With `safe`, control characters other than tabs and newlines become \\xNN,
 * so that a terminal does not interpret them. */
void text_put(FILE *out, const char *text, size_t size, bool safe);

/* The size of such a control character at the start of `text`, or 0. */
size_t text_control_size(const char *text, size_t size);

#endif
