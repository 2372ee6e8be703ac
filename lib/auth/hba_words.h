/* lib/auth/hba_words.h: splits the text of pg_hba.conf and pg_ident.conf into lines, fields and
 * words.
 *
 * Blanks separate fields, and commas separate the words of a field. Double quotes escape both, and
 * turn a keyword into a plain name. "#" starts a comment; a backslash at the end of a line
 * continues the line. */
#ifndef LINERA_AUTH_HBA_WORDS_H
#define LINERA_AUTH_HBA_WORDS_H

#include "base/arena.h"

enum { WORDS_TEXT_SIZE_MAX = 16 << 10 };

struct word {
    const char *text;
    bool        is_quoted;
};

struct word_list {
    struct word *words;
    size_t       count; /* at least 1 */
};

struct word_line {
    int               number; /* from 1 */
    struct word_list *fields;
    size_t            count; /* at least 1 */
};

/* The non-empty lines, in `a`. INVALID_PARAMETER_VALUE names the invalid line. */
status words_split(struct arena *a, const char *text, struct word_line **out, size_t *count)
    MUST_CHECK;

/* For a text that is about to be stored: replace it by a copy in `a` with LF line ends and no
 * byte-order mark, and refuse invisible characters in unquoted words. words_split() does neither,
 * because stored texts must keep their meaning. */
status words_prepare(struct arena *a, const char **text) MUST_CHECK;

/* A copy of `text` in `a`, in which `mask` replaces every word that contains `part`. This includes
 * the words of comments, which may be disabled lines. */
const char *words_mask(struct arena *a, const char *text, const char *part, const char *mask);

bool word_is_key(const struct word *w, const char *key);

/* INVALID_PARAMETER_VALUE: "line N: ...". */
status words_error(int line, const char *fmt, ...) PRINTF(2, 3) MUST_CHECK;

/* Take what precedes the first `separator`, and the separator, off *rest. False: there is no
 * separator, and *out is all that was left. */
bool words_take_until(slice *rest, char separator, slice *out);

#endif
