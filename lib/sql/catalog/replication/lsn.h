/* lib/sql/catalog/replication/lsn.h: log sequence numbers (LSNs), the positions of logical
 * replication. They are derived from commit timestamps, so all nodes and slots agree on them
 * (docs/design/21-logical-replication.md).
 *
 * All commits of the microsecond t since 2000 form one transaction of the stream. Its commit has
 * the LSN 4t, its end has 4t + 2, and its rows have the odd numbers below 4t. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_LSN_H
#define LINERA_SQL_CATALOG_REPLICATION_LSN_H

#include "sql/types/datetime/hlc_value.h"

#define LSN_FMT       "%X/%X"
#define LSN_ARGS(lsn) (unsigned)((lsn) >> 32), (unsigned)(lsn)

/* No row has an LSN this far below its commit. */
enum { LSN_ROWS_SPAN = 64 << 20 };

/* The time that a row's LSN takes up. A commit is at least this much later, for each of its rows,
 * than the versions that it replaces. So the LSNs of one row's changes ascend. */
enum { LSN_ROW_NS = 500 };

/* The last timestamp of the same microsecond. */
static inline hlc_ts microsecond_end(hlc_ts ts)
{
    return ts | HLC_LOGICAL_MAX;
}

static inline uint64_t lsn_of_commit(hlc_ts ts)
{
    return 4 * (uint64_t)MAX(hlc_to_timestamptz(ts), (int64_t)0);
}

static inline uint64_t lsn_of_end(hlc_ts ts)
{
    return lsn_of_commit(ts) + 2;
}

/* The LSN of a row after which the transaction has at most `rows_after` more. */
static inline uint64_t lsn_of_row(hlc_ts ts, uint64_t rows_after)
{
    return lsn_of_commit(ts) - MIN(2 * rows_after + 1, (uint64_t)LSN_ROWS_SPAN - 1);
}

/* Only a label. PostgreSQL reserves the ids 0 to 2. */
static inline uint32_t xid_of_commit(hlc_ts ts)
{
    return (uint32_t)(3 + hlc_wall_us(ts) % (UINT32_MAX - 3));
}

/* A consumer at `lsn` has all commits up to this timestamp: those whose LSN is below its own. */
static inline hlc_ts lsn_covers(uint64_t lsn)
{
    return hlc_from_timestamptz(lsn > 0 ? (int64_t)((lsn - 1) / 4) : -1);
}

#endif
