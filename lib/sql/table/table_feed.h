/* lib/sql/table/table_feed.h: fills private storage with rows from outside the store. */
#ifndef LINERA_SQL_TABLE_TABLE_FEED_H
#define LINERA_SQL_TABLE_TABLE_FEED_H

#include "sql/table/table_build.h"

/* Call `put` for each row, until it returns NO_DATA for a row that it has not accepted. Then return
 * OK. */
typedef status MAY_YIELD table_feed_fn(void *arg, table_row_fn *put, void *put_arg);

/* As table_fill_copy(), for the rows of `feed`. They keep their row ids, and no key is checked. */
status MAY_YIELD table_fill_from(struct table *t, size_t size_max, table_feed_fn *feed, void *arg)
    MUST_CHECK;

/* The number of columns that the writer of a stored row knew. False: the row is damaged. */
bool row_column_count(slice stored, uint64_t *out);

/* A stored row without the columns whose definitions a recovery has lost. */
slice table_trim_row(const struct table_desc *t, slice row, struct buf *scratch);

#endif
