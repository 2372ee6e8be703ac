/* lib/sql/bind/row_spool.h: rows that a statement has computed, as a FROM item of its own queries,
 * like PostgreSQL's ephemeral named relations. They spill beyond work_mem. */
#ifndef LINERA_SQL_BIND_ROW_SPOOL_H
#define LINERA_SQL_BIND_ROW_SPOOL_H

#include "base/buf.h"
#include "sql/bind/query.h"

struct row_spool {
    const char         *name;
    size_t              column_count;
    const char        **names;
    uint32_t           *types, *collations;
    uint64_t            count; /* of rows */
    struct row_spool   *next;  /* in a list for bind_params */
    struct cursor_rows *spool; /* NULL before row_spool_begin() */

    /* Private. */
    struct sql_context *context;
    struct function     reader;
};

/* A set for at most `columns_max` columns, in `a`. Add them, and then call row_spool_begin(). */
struct row_spool *row_spool_new(struct arena *a, const char *name, size_t columns_max);
/* `name` is borrowed. A `collation` of 0 is that of the type. */
void row_spool_add_column(struct row_spool *s, const char *name, uint32_t type, uint32_t collation);
/* Make the set empty. The rows that are added from now on end with `owner`. */
void row_spool_begin(struct row_spool *s, struct sql_context *c, struct arena *owner);
status MAY_YIELD row_spool_add(struct row_spool *s, const datum *values, const bool *nulls)
    MUST_CHECK;
/* A row_sink_fn for a query that has the set's columns. */
status MAY_YIELD row_spool_take(void *set, const struct batch *b) MUST_CHECK;

/* An entry that reads the set, in `a`. The set must outlive the plan. */
struct table_ref *row_spool_ref(struct arena *a, struct row_spool *s);

/* The *image* of a row of these types. Images differ if any byte does, as for 1.0 and 1.00. A type
 * of 0 is allowed for nulls. Decoded values point into the image. */
void   row_image_put(const uint32_t *types, size_t count, const datum *values, const bool *nulls,
                     struct buf *out);
status row_image_get(const uint32_t *types, size_t count, slice image, datum *values, bool *nulls)
    MUST_CHECK;

/* Copy the row at `position` among the live ones. The values are borrowed. */
void batch_read_row(const struct batch *b, size_t position, datum *values, bool *nulls);

#endif
