/* lib/base/shell.h: commands that are printed for a person to paste into a shell. */
#ifndef LINERA_BASE_SHELL_H
#define LINERA_BASE_SHELL_H

#include "base/buf.h"

/* Append `word`, in quotes unless a POSIX shell takes it as it is. */
void shell_put_word(struct buf *out, const char *word);

#endif
