/* lib/sql/parse/respell.h: rewrites alternative spellings that clients may use into the form that
 * the grammar accepts. A text is rewritten once, on arrival. So all code that stores, sends or
 * reparses it sees one spelling, even if the settings change later. */
#ifndef LINERA_SQL_PARSE_RESPELL_H
#define LINERA_SQL_PARSE_RESPELL_H

#include "base/arena.h"

/* Receives PostgreSQL's warning about a backslash in a plain string, and takes ownership of it. */
typedef void respell_warn_fn(void *arg, status warning);

/* For standard_conforming_strings = off: turn each plain string with a backslash into an escape
 * string. *out is `text`, or a new text in `a`. `warn` may be NULL. Fails with
 * FEATURE_NOT_SUPPORTED for U&'...'. */
status MAY_YIELD respell_strings(struct arena *a, slice text, respell_warn_fn *warn, void *arg,
                                 slice *out) MUST_CHECK;
/* `st` is an error in the output of respell_strings(). Map its position back to `text`. */
status           respell_position(status st, slice text) MUST_CHECK;

/* For backslash_quote = off. Fails with NONSTANDARD_ESCAPE if a backslash escapes a quote in a
 * string of `text`. */
status MAY_YIELD refuse_backslash_quotes(struct arena *a, slice text, bool standard_strings)
    MUST_CHECK;

/* Replace ISOLATION LEVEL SNAPSHOT with REPEATABLE READ, in a new text in `a`. Returns false if
 * `text` does not contain it. */
bool MAY_YIELD respell_snapshot(struct arena *a, slice text, slice *out);

#endif
