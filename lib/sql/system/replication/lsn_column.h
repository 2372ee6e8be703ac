/* lib/sql/system/replication/lsn_column.h: columns for positions and lags. */
#ifndef LINERA_SQL_SYSTEM_REPLICATION_LSN_COLUMN_H
#define LINERA_SQL_SYSTEM_REPLICATION_LSN_COLUMN_H

#include "sql/system/rows.h"
#include "sql/types/number/counter.h"

/* 0 leaves the column null. */
static inline void row_lsn(struct rows *r, size_t at, uint64_t lsn)
{
    if (lsn != 0)
        row_int(r, at, counter_pack(lsn).i);
}

static inline void row_duration(struct rows *r, size_t at, uint64_t us)
{
    r->values[at].iv = (struct interval){.us = (int64_t)us};
    r->nulls[at] = false;
}

#endif
