/* lib/sql/system/scan.h: the rows of pg_catalog, of information_schema and of a sequence, which are
 * made up when they are scanned. */
#ifndef LINERA_SQL_SYSTEM_SCAN_H
#define LINERA_SQL_SYSTEM_SCAN_H

#include "sql/catalog/catalog.h"
#include "sql/datum.h"

/* Receives rows. The values are copied where needed by the receiver before the call returns. */
struct row_sink {
    status (*row)(struct row_sink *sink, const datum *values, const bool *nulls);
};

/* Emit all rows of `table`, which has a virtual_table. `key_column` and `key` (-1 and NULL: none): the
 * caller only wants rows with that value in that column, counted from 0. More may be emitted, so the
 * caller must filter. Values live in `a`. An error of the sink ends the scan and is returned. */
status MAY_YIELD system_scan(struct sql_context *c, struct arena *a, const struct table_desc *table,
                             int key_column, const datum *key, struct row_sink *sink) MUST_CHECK;

#endif
