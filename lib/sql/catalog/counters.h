/* lib/sql/catalog/counters.h: what this node has done with each database, table and index, for the
 * views pg_stat_*. The counts are in memory, and begin at 0 when the node starts. Nothing here yields. */
#ifndef LINERA_SQL_CATALOG_COUNTERS_H
#define LINERA_SQL_CATALOG_COUNTERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"

struct catalog;
struct catalog_view;
struct table_desc;

/* The numbers are sent between nodes: add new ones at the end. */
enum counter {
    /* Of a table: its sequential scans. Of an index: its scans. */
    COUNT_SCANS,
    COUNT_ROWS_READ,
    /* Of a table. */
    COUNT_INSERTED,
    COUNT_UPDATED,
    COUNT_DELETED,
    COUNT_ANALYZES,
    COUNT_AUTO_ANALYZES,
    COUNT_ANALYZED_US, /* times since 2000; of several nodes the latest counts */
    COUNT_AUTO_ANALYZED_US,
    COUNT_CHANGED, /* since its statistics were taken */
    COUNT_GROWTH,  /* the same; may be negative */
    /* Of a database. It also inherits the counts of the tables that are dropped. */
    COUNT_ROWS_FETCHED, /* through indexes that were dropped */
    COUNT_COMMITS,
    COUNT_ROLLBACKS,
    COUNT_DEADLOCKS,
    COUNT_SESSIONS,
    COUNT_SESSIONS_KILLED,
    COUNT_TEMP_FILES,
    COUNT_TEMP_BYTES,
    COUNT_RESET_US, /* a time, as above */
    COUNTER_COUNT
};

/* A database, a table or an index. */
struct counted {
    struct catalog *catalog; /* NULL in a list */
    uint32_t        oid;
    uint32_t        table_oid; /* 0: it is a database; `oid`: it is a table */
    uint32_t        database_oid;
};

struct counters {
    struct counted of;
    int64_t        n[COUNTER_COUNT];
};

struct counted counted_database(struct catalog *c, uint32_t oid);
/* `index_oid` 0: the table itself. */
struct counted counted_relation(struct catalog_view *v, const struct table_desc *t,
                                uint32_t index_oid);

/* Its counts, by enum counter, to add to. They stay where they are until the next call. */
int64_t *counters_of(const struct counted *x);

/* Set the counts of a table or an index of the database to 0, which leaves the database's sums. With
 * `oid` 0, those of the database and of all that it has. */
void counters_reset(struct catalog *c, uint32_t database_oid, uint32_t oid, int64_t now_us);

/* A copy of all, in `a`, which must have no account. */
struct counters       *counters_list(struct catalog *c, struct arena *a, size_t *count);
/* Add the counts of another node. */
void                   counters_add(struct counters *sum, const int64_t *n, size_t count);
/* By what a list is sorted. */
static inline uint64_t counted_key(uint32_t oid, bool is_database)
{
    return (uint64_t)oid << 1 | is_database;
}

/* For catalog_close(). */
void counters_free(struct catalog *c);
/* statistics.c: fill in COUNT_CHANGED and COUNT_GROWTH of a table. */
void changes_report(const struct catalog *c, struct counters *table);

#endif
