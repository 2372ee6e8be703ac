/* lib/sql/catalog/statistics.h: what ANALYZE has found out about the rows of a table. Stored as a
 * descriptor beside the table's, under the table's OID, so that it commits, rolls back and is
 * cached like one; a new version makes cached plans stale. Statistics are estimates: nothing but
 * plans and pg_stats may depend on them. */
#ifndef LINERA_SQL_CATALOG_STATISTICS_H
#define LINERA_SQL_CATALOG_STATISTICS_H

#include "sql/catalog/catalog.h"
#include "sql/types/type.h"

enum { STATISTICS_TARGET = 100 }; /* most common values; buckets of a histogram */

struct column_statistics {
    int16_t  column; /* attnum */
    uint32_t type;   /* of the values; when the column has another by now, these say nothing */
    double   null_fraction, width; /* width: bytes of values that are not null, on average */
    double   distinct;             /* values; negative: that part of the rows (-1: all differ) */
    size_t   common_count;         /* most common values, the most common first ... */
    datum   *common;
    double  *common_fractions; /* ... and their parts of all rows */
    size_t   bound_count;      /* histogram of the others: equally many rows between neighbours */
    datum   *bounds;
};

enum { STATISTICS_PARTS_MAX = 8 }; /* of CREATE STATISTICS */

/* Columns whose values may depend on each other: any two or more of a statistics object. */
struct group_statistics {
    size_t  column_count;
    int32_t columns[STATISTICS_PARTS_MAX];
    double
        dependence; /* how many times fewer combinations there are than the columns would allow */
};

enum {
    TERM_SAMPLE_ROWS = 512,
    TERM_FREQUENT_ROWS = 3, /* fewer rows of the sample may have a term by chance */
};

/* Rows of that sample. */
struct row_set {
    uint64_t words[TERM_SAMPLE_ROWS / 64];
};

static inline void row_set_add(struct row_set *s, unsigned row)
{
    s->words[row / 64] |= UINT64_C(1) << row % 64;
}

static inline bool row_set_has(const struct row_set *s, unsigned row)
{
    return (s->words[row / 64] >> row % 64 & 1) != 0;
}

unsigned row_set_count(const struct row_set *s);
void     row_set_unite(struct row_set *s, const struct row_set *other);
void     row_set_intersect(struct row_set *s, const struct row_set *other);

struct sampled_term {
    slice          term; /* with the position of its part in front */
    struct row_set rows;
    uint32_t       before; /* entries of the terms between this one and the one before */
};

/* Of an inverted index. */
struct term_statistics {
    uint32_t             index_oid;
    uint32_t             sample_rows; /* that fulfil its predicate */
    double               rare_share;  /* of those rows, for a term that is not frequent */
    size_t               count;
    struct sampled_term *terms; /* in order: the frequent ones, and some that divide the others */
};

struct table_statistics {
    double                    rows;
    size_t                    column_count;
    struct column_statistics *columns;
    size_t                    group_count;
    struct group_statistics  *groups;
    size_t                    index_count;
    struct term_statistics   *indexes;
};

/* Statistics of a table as the view sees them, NULL: none. They live until the view closes. */
const struct table_statistics  *catalog_statistics(struct catalog_view *v, uint32_t table_oid);
/* Those of a column, NULL: none, or of another type than `type`. */
const struct column_statistics *column_statistics_of(const struct table_statistics *s,
                                                     int16_t column, uint32_t type);

/* Those of an inverted index, NULL: none. `s` may be NULL. */
const struct term_statistics *term_statistics_of(const struct table_statistics *s,
                                                 uint32_t                       index_oid);

/* Store new ones; what they point at is copied. MAY_YIELD. */
status catalog_put_statistics(struct catalog_view *v, uint32_t table_oid,
                              const struct table_statistics *s) MUST_CHECK;
/* Forget them, if there are any. MAY_YIELD. */
status catalog_remove_statistics(struct catalog_view *v, uint32_t table_oid) MUST_CHECK;

/* ---- when to take them anew ---- */

/* Counted in memory: after a restart counting begins anew. */

/* Rows of the table were inserted, updated or deleted, and it has about `growth` rows more. They count
 * when the view closes, because ANALYZE cannot see them before; a rollback does not matter. */
void     catalog_note_changes(struct catalog_view *v, uint32_t table_oid, uint64_t rows,
                              int64_t growth);
/* Whether the table has statistics of enough rows to matter, and these lack an inverted index. */
bool     catalog_lacks_term_statistics(struct catalog_view *v, const struct table_desc *t);
/* Make a table that has statistics due when the view closes. */
void     catalog_outdate_statistics(struct catalog_view *v, uint32_t table_oid);
/* A table that has changed by 500 rows and a tenth since its statistics were taken, and not within
 * the last minute unless it has grown fourfold; 0: none. The caller takes it: it is due again only
 * after further changes. */
uint32_t catalog_take_due(struct catalog *c);
bool     catalog_has_due(const struct catalog *c); /* perhaps; cheap */

#endif
