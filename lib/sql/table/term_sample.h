/* lib/sql/table/term_sample.h: statistics of the terms of an inverted index, from some of its rows. */
#ifndef LINERA_SQL_TABLE_TERM_SAMPLE_H
#define LINERA_SQL_TABLE_TERM_SAMPLE_H

#include "sql/catalog/statistics.h"
#include "sql/table/table.h"

/* `row_keys` are at most TERM_SAMPLE_ROWS, in random order: of very large rows only the first are
 * read. The result is in `a`. */
status MAY_YIELD term_sample_take(struct table *t, size_t index, const slice *row_keys,
                                  size_t count, struct arena *a, struct term_statistics *out)
    MUST_CHECK;

#endif
