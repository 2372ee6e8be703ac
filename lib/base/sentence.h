/* A hint or a detail is often a sentence. Behind a semicolon it begins with a small letter. */
#ifndef LINERA_BASE_SENTENCE_H
#define LINERA_BASE_SENTENCE_H

#include <string.h>

#include "base/ascii.h"

/* Names with a second capital or a digit keep their spelling: PostgreSQL, SET, S3. */
static inline char sentence_small_initial(const char *text)
{
    const char *end = text + 1 + strspn(text + 1, "abcdefghijklmnopqrstuvwxyz");

    return *end == ' ' || *end == ',' ? ascii_to_lower(text[0]) : text[0];
}

static inline bool sentence_is_empty(const char *text)
{
    return text == NULL || text[0] == '\0';
}

/* Appends "; <text>" to a message, or nothing if `text` is NULL or empty:
 *     printf("%s" CLAUSE_FORMAT, message, CLAUSE(hint));
 * The argument is evaluated more than once. */
#define CLAUSE_FORMAT "%s%s"
#define CLAUSE(text)                                                                               \
    (sentence_is_empty(text) ? "" : (char[]){';', ' ', sentence_small_initial(text), '\0'}),       \
        (sentence_is_empty(text) ? "" : (text) + 1)

#endif
