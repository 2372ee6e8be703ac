/* tests/common/dialogue.h: scripts that record a protocol. A block has commands, a line of four dashes,
 * and what happened then, up to an empty line. Lines that begin with # are comments.
 *
 * With LINERA_REWRITE=1 the answers are written into the scripts, and the difference is what gets
 * reviewed. */
#ifndef LINERA_TESTS_COMMON_DIALOGUE_H
#define LINERA_TESTS_COMMON_DIALOGUE_H

#include "base/buf.h"

/* A command. */
struct words {
    char  *word[40];
    size_t count;
};

/* 0: there is no such word. */
uint64_t    words_number(const struct words *w, size_t position);
/* The word after `name`; NULL: it is not there. */
const char *words_option(const struct words *w, const char *name);
uint64_t    words_number_option(const struct words *w, const char *name);

/* Runs a command, and appends what happened to the `answer` of dialogue_play(). False: there is no
 * such command. */
typedef bool dialogue_fn(void *ctx, const struct words *w);

/* Play the script. Its text with today's answers goes to `out`. */
void dialogue_play(const char *path, dialogue_fn *run, void *ctx, struct buf *answer,
                   struct buf *out);
/* Whether the script has that text. */
bool dialogue_reads(const char *path, const struct buf *text);
/* The test fails unless it has; or the script is rewritten. */
void dialogue_expect(const char *path, struct buf *text);

#endif
