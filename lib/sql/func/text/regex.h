/* lib/sql/func/text/regex.h: regular expressions with PostgreSQL's syntax and semantics (AREs,
 * PostgreSQL 15, section 9.7.3). Patterns are translated to PCRE2, which does the matching.
 * docs/reference/limits.md lists the differences. */
#ifndef LINERA_SQL_FUNC_TEXT_REGEX_H
#define LINERA_SQL_FUNC_TEXT_REGEX_H

#include "base/buf.h"
#include "sql/func/function.h"

enum { REGEX_DEPTH_MAX = 100 }; /* of parentheses */

struct regex_flags {
    bool ignore_case;
    bool expanded;      /* x: white space and comments in the pattern do not count */
    bool newline_stops; /* n, p: . and [^...] do not match a newline */
    bool newline_ends;  /* n, w: ^ and $ match at line breaks */
    bool literal;       /* q: no character is special */
    bool ascii;         /* only ASCII characters have a case or a class */
    bool bytes;         /* SQL_ASCII: a numeric escape is a byte */
    bool icu;           /* use the character classes of an ICU collation */
    bool folds;         /* use PCRE2's case folding: smaller, but s matches long s */
    bool global;        /* g: every match */
};

/* Parse flag letters. Fails with 22023 for an unknown letter, and with 0A000 for basic regular
 * expressions (b). */
status regex_flags_parse(slice letters, struct regex_flags *out) MUST_CHECK;

/* Under an ICU collation, a pattern arrives as a `collated` without a key (collated.h). It then
 * begins with five zero bytes, which no text contains. Strip them, and return whether they were
 * present. */
static inline bool regex_take_icu_mark(slice *pattern)
{
    bool is_marked = slice_starts_with(*pattern, slice_make("\0\0\0\0\0", 5));

    if (is_marked)
        *pattern = slice_from(*pattern, 5);
    return is_marked;
}

/* Which of the leftmost matches is chosen. PostgreSQL decides this for the whole expression,
 * whereas PCRE2 decides at each choice point. */
enum regex_preference { REGEX_NONE, REGEX_LONGEST, REGEX_SHORTEST };

/* Append the pattern in PCRE2's syntax to `out`. An invalid pattern fails with 2201B and
 * PostgreSQL's message. `*choices` reports whether the length of a match may depend on the
 * preference. */
status regex_translate(slice pattern, struct regex_flags flags, struct buf *out,
                       enum regex_preference *preference, bool *choices) MUST_CHECK;

struct regex;

/* A compiled pattern in `a`. */
status regex_compile(struct arena *a, slice pattern, struct regex_flags flags, struct regex **out)
    MUST_CHECK;

/* The number of capturing groups. */
size_t regex_group_count(const struct regex *r);

/* Bytes [begin, end) of one match or group; REGEX_UNSET for a group that took no part. */
struct regex_span {
    size_t begin, end;
};
#define REGEX_UNSET SIZE_MAX

/* Find the leftmost match at or after byte `from`. The text before `from` still counts for ^ and
 * \m. `spans` has 1 + regex_group_count() entries, or is NULL if only *found is needed. Fails with
 * 2201B if the search takes too many steps. Temporary memory is charged to the call's account. */
status MAY_YIELD regex_search(struct regex *r, struct fn_call *call, slice text, size_t from,
                              bool *found, struct regex_span *spans) MUST_CHECK;

#endif
