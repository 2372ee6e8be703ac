/* lib/sql/table/table_shards.h: sharded row ids, and reading one span of values from the shards of an
 * index. The bounds of a `struct table_scan` that is given here have no shard. */
#ifndef LINERA_SQL_TABLE_TABLE_SHARDS_H
#define LINERA_SQL_TABLE_TABLE_SHARDS_H

#include "sql/table/table.h"

/* The key of a row of a table without a primary key, in `a`: its shard, if any, and the id. */
slice row_id_key(const struct table_layout *l, struct arena *a, uint64_t id);

/* The part of the span in one shard, with its bounds in the two empty buffers. */
struct table_scan shard_scan(const struct table_scan *s, unsigned shard, struct buf *start,
                             struct buf *end);
/* As table_scan_open(), for the span's entries in one shard. */
status MAY_YIELD  shard_scan_open(struct table *t, const struct table_scan *s, unsigned shard,
                                  struct txn_cursor **out) MUST_CHECK;

/* The span's entries of all shards, in the order that the index would have without shards. */
struct shard_merge;

/* On success *out is the caller's, to be closed before the transaction ends. */
status MAY_YIELD shard_merge_open(struct table *t, const struct table_scan *s,
                                  struct shard_merge **out) MUST_CHECK;
/* As txn_cursor_next(). */
status MAY_YIELD shard_merge_next(struct shard_merge *m, slice *key, slice *value) MUST_CHECK;
void             shard_merge_close(struct shard_merge *m); /* Accepts NULL. */

#endif
