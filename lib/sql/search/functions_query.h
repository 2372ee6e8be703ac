/* lib/sql/search/functions_query.h: what the functions that take a tsquery share. */
#ifndef LINERA_SQL_SEARCH_FUNCTIONS_QUERY_H
#define LINERA_SQL_SEARCH_FUNCTIONS_QUERY_H

#include "sql/func/function.h"
#include "sql/search/tsquery.h"

/* The terms of `q`, sorted by lexeme, each lexeme once: an array in `a`. */
struct ts_node **tsquery_distinct_terms(struct arena *a, const struct tsquery *q, size_t *count);

/* `query` with `replacement` wherever it has `target`; all are packed. The operands of & and | may
 * stand in any order, and among others. An empty replacement removes the target. */
status MAY_YIELD tsquery_rewrite(struct fn_call *call, slice query, slice target, slice replacement,
                                 slice *out) MUST_CHECK;

#endif
