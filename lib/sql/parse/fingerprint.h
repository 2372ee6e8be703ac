/* lib/sql/parse/fingerprint.h: statement fingerprints, like the query texts of pg_stat_statements.
 * A fingerprint is the text without literals, comments and extra blanks. Statistics use it so that
 * they neither keep an entry per value nor contain user data.
 *
 * Unlike the normaliser (normalise.h), this never rejects a statement and replaces every literal,
 * even one that affects the plan. A fingerprint is never executed. */
#ifndef LINERA_SQL_PARSE_FINGERPRINT_H
#define LINERA_SQL_PARSE_FINGERPRINT_H

#include "base/buf.h"
#include "base/slice.h"

/* Append the fingerprint of `text` to *out. One that is longer than about `size_max` bytes is
 * truncated and ends in "...". Literals are numbered after the text's own parameters. */
void fingerprint(slice text, size_t size_max, struct buf *out);

/* Whether it mentions a password, or has a connection URI. */
bool text_may_have_password(const char *text);

#endif
