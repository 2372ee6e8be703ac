/* lib/sql/func/text/regex.h: regular expressions with PostgreSQL's syntax, matches and groups
 * (PostgreSQL 15, section 9.7.3). docs/design/10-types.md describes the algorithm. */
#ifndef LINERA_SQL_FUNC_TEXT_REGEX_H
#define LINERA_SQL_FUNC_TEXT_REGEX_H

#include "sql/func/function.h"

enum regex_language { REGEX_ADVANCED, REGEX_EXTENDED, REGEX_BASIC, REGEX_LITERAL };

struct regex_flags {
    enum regex_language language;
    bool                ignore_case;
    bool                expanded;      /* x: white space and comments in the pattern do not count */
    bool                newline_stops; /* n, p: . and [^...] do not match a newline */
    bool                newline_ends;  /* n, w: ^ and $ match at line breaks */
    bool                ascii;         /* only ASCII characters have a case or a class */
    bool                bytes;         /* SQL_ASCII: a numeric escape is a byte */
    bool                icu;           /* use ICU's character classes instead of the C library's */
    bool                global;        /* g: every match */
};

/* Parse the flag letters of a function. Fails with 22023 for an unknown letter. */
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

/* Searches extend its automata, so only one may run at a time. */
struct regex;

/* Compile a pattern. The result and all that searches add to it are in `a`. An invalid pattern
 * fails with 2201B and PostgreSQL's message. `c` may be NULL. */
status MAY_YIELD regex_compile(struct sql_context *c, struct arena *a, slice pattern,
                               struct regex_flags flags, struct regex **out) MUST_CHECK;

/* The number of capturing groups. */
size_t regex_group_count(const struct regex *r);

/* Bytes [begin, end) of one match or group; REGEX_UNSET for a group that took no part. */
struct regex_span {
    size_t begin, end;
};
#define REGEX_UNSET SIZE_MAX

/* Each goal costs more than the one before it. */
enum regex_goal {
    REGEX_ANY,    /* only whether there is a match */
    REGEX_MATCH,  /* spans[0] */
    REGEX_GROUPS, /* 1 + regex_group_count() spans */
};

/* Find the leftmost match at or after byte `from`. The text before `from` still counts for
 * constraints. *spans is NULL if there is no match, and is otherwise valid until the next search
 * with `r`. Fails only if the statement is cancelled, or lacks memory or stack. */
status MAY_YIELD regex_search(struct regex *r, struct fn_call *call, slice text, size_t from,
                              enum regex_goal goal, const struct regex_span **spans) MUST_CHECK;

#endif
