/* lib/sql/exec/parallel/index_fill.h: idle workers read the rows for a new index, and encode its entries. */
#ifndef LINERA_SQL_EXEC_PARALLEL_INDEX_FILL_H
#define LINERA_SQL_EXEC_PARALLEL_INDEX_FILL_H

#include "sql/table/table_build.h"

/* As table_fill_index(), for a table that was opened in `c`. It follows the context's settings for
 * parallel queries, and does all work itself if it must. */
status MAY_YIELD parallel_fill_index(struct sql_context *c, struct table *t, size_t index,
                                     size_t size_max, struct table_piece *p) MUST_CHECK;

#endif
