/* lib/sql/parse/byte_escapes.h: prepares a statement of an SQL_ASCII database for the grammar,
 * which assumes UTF8. */
#ifndef LINERA_SQL_PARSE_BYTE_ESCAPES_H
#define LINERA_SQL_PARSE_BYTE_ESCAPES_H

#include "sql/context.h"

/* Replace *text by a copy in `a`, in which each escape for a byte above 127 is a backslash and the
 * widened byte (types/text/sql_ascii.h). Both have four bytes, so locations stay valid. Fails with
 * FEATURE_NOT_SUPPORTED for a non-ASCII Unicode escape, and for a non-ASCII name that the grammar
 * would truncate. MAY_YIELD. */
status byte_escapes_widen(const struct sql_context *c, struct arena *a, slice *text) MUST_CHECK;

#endif
