/* lib/sql/parse/respell.h: what clients may spell in another way than the grammar reads it. A text is
 * respelled once, when it comes in. So everything that keeps, sends or parses it again knows one
 * spelling, whatever the settings are by then. */
#ifndef LINERA_SQL_PARSE_RESPELL_H
#define LINERA_SQL_PARSE_RESPELL_H

#include "base/arena.h"

/* Gets PostgreSQL's warning about a backslash in a plain string, and takes it over. */
typedef void respell_warn_fn(void *arg, status warning);

/* For standard_conforming_strings = off: each plain string with a backslash becomes an escape string.
 * *out is `text`, or a new text in `a`. `warn` may be NULL. FEATURE_NOT_SUPPORTED: U&'...'. */
status MAY_YIELD respell_strings(struct arena *a, slice text, respell_warn_fn *warn, void *arg,
                                 slice *out) MUST_CHECK;
/* Move the position of `st`, an error in what respell_strings() has made of `text`, into `text`. */
status           respell_position(status st, slice text) MUST_CHECK;

/* For backslash_quote = off. NONSTANDARD_ESCAPE: a backslash escapes a quote in a string of `text`. */
status MAY_YIELD refuse_backslash_quotes(struct arena *a, slice text, bool standard_strings)
    MUST_CHECK;

/* ISOLATION LEVEL SNAPSHOT becomes REPEATABLE READ, in a new text in `a`. False: `text` has none. */
bool MAY_YIELD respell_snapshot(struct arena *a, slice text, slice *out);

#endif
