/* lib/sql/func/text/text_unicode.h: a check that a text must pass before ICU normalizes or collates
 * it. */
#ifndef LINERA_SQL_FUNC_TEXT_TEXT_UNICODE_H
#define LINERA_SQL_FUNC_TEXT_TEXT_UNICODE_H

#include "sql/func/function.h"

/* Fails with 54000 for a long run of combining marks, on which ICU needs quadratic time. */
status MAY_YIELD text_check_marks(struct fn_call *call, slice s) MUST_CHECK;
/* The same test for a short text, because it never yields. */
bool             text_has_long_mark_run(slice s);

#endif
