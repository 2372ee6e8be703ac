/* lib/control/monitor/table_usage.h: the size and use of the tables and indexes of all databases.
 *
 * The counts are those of pg_stat_user_tables and pg_stat_user_indexes, and the sizes those of
 * pg_relation_size(). Temporary tables are omitted. A partitioned table appears as its partitions. */
#ifndef LINERA_CONTROL_MONITOR_TABLE_USAGE_H
#define LINERA_CONTROL_MONITOR_TABLE_USAGE_H

#include "control/monitor/sizes.h"
#include "control/plane.h"

/* Of a table or of an index. A size may be SIZE_UNKNOWN. */
enum figure {
    FIGURE_SIZE,      /* of a table: with its indexes; of a primary key: 0 */
    FIGURE_SCANS,     /* of a table: its full scans */
    FIGURE_ROWS_READ, /* by those scans */
    FIGURE_WRITES,    /* rows inserted, updated or deleted; of an index: in its table */
    /* Tables only. */
    FIGURE_ROWS, /* an estimate */
    FIGURE_INSERTED,
    FIGURE_UPDATED,
    FIGURE_DELETED,
    FIGURE_INDEXES,
    FIGURE_UNUSED_INDEXES,
    FIGURE_INDEX_SIZE,
    FIGURE_INDEX_SCANS,
    FIGURE_COUNT
};

enum index_purpose {
    PURPOSE_QUERIES, /* only such an index can be unused */
    PURPOSE_PRIMARY_KEY,
    PURPOSE_UNIQUE,
    PURPOSE_EXCLUSION,
    PURPOSE_FOREIGN_KEY, /* it finds the referencing rows; those lookups are not counted as scans */
    PURPOSE_INVALID,     /* its build has not finished */
};

struct relation_usage {
    uint32_t    oid;
    const char *database, *schema, *name;
    uint64_t    figures[FIGURE_COUNT];

    /* Indexes only. */
    struct relation_usage *table; /* NULL: this is a table */
    const char            *key;   /* "a, lower(b)" */
    enum index_purpose     purpose;
    bool                   is_unused; /* never set while a node's counts are missing */
};

struct table_usage {
    struct relation_usage **relations; /* by table OID; a table's indexes follow it */
    const char            **databases; /* all of them */
    uint64_t               *missing;   /* the nodes that did not respond */
    size_t                  relation_count, database_count, missing_count;
    uint64_t                since_us; /* wall time of the last restart or reset of any counts */
};

/* Collect the tables of one database and with one OID; NULL and 0 mean any. The result is in `a`.
 * Without a quorum, it has the cached catalog and sizes. UNDEFINED_OBJECT: there is no such
 * database. CANCELLED. */
status MAY_YIELD table_usage_collect(const struct control_plane *p, struct arena *a,
                                     const char *database, uint32_t table_oid,
                                     struct table_usage *out) MUST_CHECK;

#endif
