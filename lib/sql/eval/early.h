/* lib/sql/eval/early.h: the rule for early evaluation (docs/design/13-execution.md).
 *
 * A *restriction* is anything that is computed before its turn, in order to skip rows or to fetch
 * them sooner. The written conditions still select the rows without it. They may guard the
 * restriction against an error, or a LIMIT may end the query before the failing row. So a
 * restriction that fails is dropped, and the written conditions decide. */
#ifndef LINERA_SQL_EVAL_EARLY_H
#define LINERA_SQL_EVAL_EARLY_H

#include "sql/eval/eval.h"

/* Takes the result of computing a restriction, and returns OK instead of a row error. The caller
 * may use the restriction only if `st` itself is OK. */
static inline MUST_CHECK status drop_failed_restriction(status st)
{
    if (!is_row_error(st))
        return st;
    st_clear(st);
    return STATUS_OK;
}

#endif
