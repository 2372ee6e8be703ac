/* lib/sql/exec/scan/scan_cache.h: a temporary hash table in place of a missing index, like SQLite's
 * automatic indexes; for sql/exec only.
 *
 * A correlated subquery scans its relation once per outer row. If the scan reads the same rows each
 * time, and its filter equates columns with outer values, the cache indexes the rows by these
 * columns. It returns candidates in the scan's order. The caller still applies the whole filter.
 * The rows of a subquery in FROM are cached even without such an equality. */
#ifndef LINERA_SQL_EXEC_SCAN_SCAN_CACHE_H
#define LINERA_SQL_EXEC_SCAN_SCAN_CACHE_H

#include "sql/exec/op.h"

/* Read all raw rows of `op`. The caller owns *out, which is NULL if the operator is not such a scan
 * or its rows exceed work_mem. This is a separate pass over the operator, and may stop at any row.
 * The caller must end the pass and rewind the operator. MAY_YIELD. */
status scan_cache_new(struct op *op, struct scan_cache **out) MUST_CHECK;
/* Accepts NULL. */
void   scan_cache_free(struct scan_cache *c);
/* Find the rows for the current outer values. If *usable is false, the caller must scan instead. */
status scan_cache_seek(struct scan_cache *c, bool *usable) MUST_CHECK;
/* The next raw rows of the last seek. NO_DATA: there are no more. */
status scan_cache_next(struct scan_cache *c, const struct batch **out) MUST_CHECK;

/* Whether it has no outer value, subquery or volatile call. Accepts NULL. */
bool expr_ignores_outer_rows(struct expr *e);
/* Whether the operator is a scan of a table or a WITH query that returns the same rows after every
 * rewind. Join filters are not considered. */
bool scan_is_constant(const struct op *op);

#endif
