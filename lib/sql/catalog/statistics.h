/* lib/sql/catalog/statistics.h: the table statistics that ANALYZE collects for the planner.
 *
 * They are stored as a separate descriptor under the table's OID, so they are transactional and
 * cached like any descriptor. A new version invalidates cached plans. Statistics are estimates:
 * only plans and pg_stats may depend on them. */
#ifndef LINERA_SQL_CATALOG_STATISTICS_H
#define LINERA_SQL_CATALOG_STATISTICS_H

#include "sql/catalog/catalog.h"
#include "sql/types/type.h"

enum { STATISTICS_TARGET = 100 }; /* most common values; buckets of a histogram */

struct column_statistics {
    int16_t  column;               /* attnum */
    uint32_t type;                 /* of the values; ignored if the column's type has changed */
    double   null_fraction, width; /* width: average bytes of non-null values */
    double   distinct;             /* count; negative: a fraction of the rows (-1: all differ) */
    size_t   common_count;         /* most common values, the most common first ... */
    datum   *common;
    double  *common_fractions; /* ... and their frequencies */
    size_t   bound_count;      /* equi-depth histogram of the other values */
    datum   *bounds;
};

enum { STATISTICS_PARTS_MAX = 8 }; /* of CREATE STATISTICS */

/* Statistics on correlated columns: any two or more columns of a statistics object. */
struct group_statistics {
    size_t  column_count;
    int32_t columns[STATISTICS_PARTS_MAX];
    double  dependence; /* possible combinations divided by actual combinations */
};

enum {
    TERM_SAMPLE_ROWS = 512,
    TERM_FREQUENT_ROWS = 3, /* fewer rows of the sample may have a term by chance */
};

/* A bitmap over the rows of the term sample. */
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
    slice          term; /* prefixed with the position of its key part */
    struct row_set rows;
    uint32_t       before; /* entries between the previous term and this one */
};

/* The statistics of an inverted index. */
struct term_statistics {
    uint32_t             index_oid;
    uint32_t             sample_rows; /* that satisfy its predicate */
    double               rare_share;  /* fraction of those rows that has an infrequent term */
    size_t               count;
    struct sampled_term *terms; /* sorted: the frequent ones, and dividers of the rest */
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

/* The statistics of a table as the view sees them, or NULL. Valid until the view closes. */
const struct table_statistics  *catalog_statistics(struct catalog_view *v, uint32_t table_oid);
/* The statistics of a column. NULL if there are none, or if they are for a type other than
 * `type`. */
const struct column_statistics *column_statistics_of(const struct table_statistics *s,
                                                     int16_t column, uint32_t type);

/* The statistics of an inverted index, or NULL. `s` may be NULL. */
const struct term_statistics *term_statistics_of(const struct table_statistics *s,
                                                 uint32_t                       index_oid);

/* Store new statistics, which are deep-copied. MAY_YIELD. */
status catalog_put_statistics(struct catalog_view *v, uint32_t table_oid,
                              const struct table_statistics *s) MUST_CHECK;
/* Remove the statistics, if there are any. MAY_YIELD. */
status catalog_remove_statistics(struct catalog_view *v, uint32_t table_oid) MUST_CHECK;

/* ---- scheduling automatic ANALYZE ---- */

/* Changes are counted in memory, so a restart resets the counts. */

/* Record that `rows` rows were inserted, updated or deleted, and that the table grew by about
 * `growth` rows. They are counted when the view closes, because ANALYZE cannot see them earlier. A
 * rollback does not undo this. */
void     catalog_note_changes(struct catalog_view *v, uint32_t table_oid, uint64_t rows,
                              int64_t growth);
/* By how many rows the table has grown since its statistics were taken, or since it was created if
 * it has none. It counts this worker's transactions, including the view's own, and is never
 * negative. */
double   catalog_growth(const struct catalog_view *v, uint32_t table_oid);
/* Whether the table has statistics, is large enough to matter, and has an inverted index that they
 * omit. */
bool     catalog_lacks_term_statistics(struct catalog_view *v, const struct table_desc *t);
/* When the view closes, mark the table as due for ANALYZE if it has statistics. */
void     catalog_outdate_statistics(struct catalog_view *v, uint32_t table_oid);
/* Dequeue a table that is due for ANALYZE; 0 if there is none. A table is due when 500 rows plus a
 * tenth have changed since its last ANALYZE. That must be over a minute ago, unless the table has
 * grown fourfold. It becomes due again only after further changes. */
uint32_t catalog_take_due(struct catalog *c);
bool     catalog_has_due(const struct catalog *c); /* cheap; may be a false positive */

#endif
