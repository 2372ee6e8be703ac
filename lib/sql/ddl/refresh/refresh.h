/* lib/sql/ddl/refresh/refresh.h: refreshes a materialized view from the changes of its tables
 * (docs/design/23-upkeep.md). The caller has locked out other refreshes, and acts as the owner. */
#ifndef LINERA_SQL_DDL_REFRESH_REFRESH_H
#define LINERA_SQL_DDL_REFRESH_REFRESH_H

#include "sql/ddl/internal.h"

/* Update the view's rows in place. If that is not possible, nothing is written, and *obstacle is the
 * reason, in d->a. Otherwise it is NULL. With `keeps_order`, ORDER BY is an obstacle. */
status MAY_YIELD refresh_incrementally(const struct ddl *d, const struct table_desc *view,
                                       bool keeps_order, const char **obstacle) MUST_CHECK;

/* Record that the transaction has just filled the view by its whole query. */
status MAY_YIELD refresh_note_full(const struct ddl *d, const struct table_desc *view,
                                   const char *obstacle, uint64_t rows) MUST_CHECK;

/* Whether the index identifies rows by plain columns. */
bool refresh_can_match_rows(const struct index_desc *x);

#endif
