/* lib/sql/catalog/hot_keys.h: warnings about an index whose keys ascend, so that one range takes all
 * its inserts. The leaseholder of that range notices it. Nothing here yields, and nothing is stored. */
#ifndef LINERA_SQL_CATALOG_HOT_KEYS_H
#define LINERA_SQL_CATALOG_HOT_KEYS_H

#include "sql/catalog/descriptor.h"
#include "sql/context.h"

/* `key` was written to a hot range whose writes ascend. Tells all nodes, and returns a text for
 * operators in `a`: the table, the index and the statement to run. NULL: shards would not help. */
const char *hot_keys_report(struct catalog *c, struct arena *a, slice key);

/* After a statement has inserted into `t`. For each report, one session of each node gets a WARNING. */
void hot_keys_warn(struct sql_context *c, const struct table_desc *t);

#endif
