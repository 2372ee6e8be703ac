/* lib/sql/catalog/counters.h: this node's activity counters for each database, table and index,
 * which the pg_stat_* views show. They are kept in memory and start at 0 when the node starts.
 * Nothing here yields. */
#ifndef LINERA_SQL_CATALOG_COUNTERS_H
#define LINERA_SQL_CATALOG_COUNTERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"

struct catalog;
struct catalog_view;
struct sql_context;
struct table_desc;

/* The numbers are sent between nodes: add new ones at the end. */
enum counter {
    /* For a table: sequential scans. For an index: index scans. */
    COUNT_SCANS,
    COUNT_ROWS_READ,
    /* Tables only. */
    COUNT_INSERTED,
    COUNT_UPDATED,
    COUNT_DELETED,
    COUNT_ANALYZES,
    COUNT_AUTO_ANALYZES,
    COUNT_ANALYZED_US, /* time since 2000; across nodes, the latest wins */
    COUNT_AUTO_ANALYZED_US,
    COUNT_CHANGED, /* since the last ANALYZE */
    COUNT_GROWTH,  /* the same; may be negative */
    /* Databases only. A database also inherits the counts of its dropped tables. */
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

/* Identifies a database, a table or an index. */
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

/* Its counters, indexed by enum counter, for the caller to increment. Valid until the next call. */
int64_t *counters_of(const struct counted *x);

/* Add `n` to a counter up to COUNT_DELETED, for the node and for the context's transaction. */
void counters_count(const struct sql_context *c, const struct counted *x, enum counter which,
                    uint64_t n);

/* What the current transaction of a session has added on this thread. */
struct own_counters *own_counters_new(struct heap *heap);
void                 own_counters_free(struct own_counters *o); /* Accepts NULL. */
int64_t              own_counter(const struct sql_context *c, uint32_t oid, enum counter which);

/* Reset the counters of one table or index of the database; the database's totals stay. If `oid` is
 * 0, reset those of the database and of everything in it. */
void counters_reset(struct catalog *c, uint32_t database_oid, uint32_t oid, int64_t now_us);

/* A copy of all counters, in `a`. The arena must not have a memory account. */
struct counters       *counters_list(struct catalog *c, struct arena *a, size_t *count);
/* Add the counts of another node. */
void                   counters_add(struct counters *sum, const int64_t *n, size_t count);
/* The sort key of a list. */
static inline uint64_t counted_key(uint32_t oid, bool is_database)
{
    return (uint64_t)oid << 1 | is_database;
}

/* For catalog_close(). */
void counters_free(struct catalog *c);
/* statistics.c: fill in COUNT_CHANGED and COUNT_GROWTH of a table. */
void changes_report(const struct catalog *c, struct counters *table);

#endif
