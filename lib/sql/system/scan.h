/* lib/sql/system/scan.h: scans of virtual tables. The rows of pg_catalog, information_schema,
 * linera_catalog and sequences are generated when they are scanned. */
#ifndef LINERA_SQL_SYSTEM_SCAN_H
#define LINERA_SQL_SYSTEM_SCAN_H

#include "sql/catalog/catalog.h"
#include "sql/datum.h"

/* Where a scan in parts continues. It is zero before the first part and after the last. */
struct scan_position {
    uint32_t oid;
    int64_t  number;
};

/* Receives rows. The receiver must copy any values that it needs after the call returns. */
struct row_sink {
    status (*row)(struct row_sink *sink, const datum *values, const bool *nulls);
    const bool *reads; /* by column: the scan may leave the others null. NULL: it reads all */
    /* If system_scan_has_parts(), a call emits only the part at this position, and advances it. */
    struct scan_position position;
};

/* Emit all rows of `table`, which must have a virtual_table. `key_column` (from 0) and `key` are a
 * hint that the caller needs only rows with this value; pass -1 and NULL for none. The scan may
 * emit more rows, so the caller must filter. Values are allocated in `a`. An error from the sink
 * ends the scan and is returned. */
status MAY_YIELD system_scan(struct sql_context *c, struct arena *a, const struct table_desc *table,
                             int key_column, const datum *key, struct row_sink *sink) MUST_CHECK;

/* Whether the table shows stored data, which may exceed the memory. */
bool system_scan_has_parts(const struct table_desc *table);

/* What a scan does with a key. */
enum key_use {
    KEY_IGNORED,
    KEY_FILTERS,  /* it visits every object, but builds only the matching rows */
    KEY_LOOKS_UP, /* its cost does not depend on the size of the catalog */
};

enum key_use system_key_use(const struct table_desc *table, int key_column);

#endif
