/* lib/sql/statement/storage_diff.h: the row changes of a commit that has replaced a table's storage,
 * such as a rewrite or RESTORE TABLE. They are the difference between the old storage just before
 * the commit and the new storage at it. The new storage's own versions may be older. */
#ifndef LINERA_SQL_STATEMENT_STORAGE_DIFF_H
#define LINERA_SQL_STATEMENT_STORAGE_DIFF_H

#include "range/span.h"
#include "sql/table/table.h"

struct diff_row {
    slice image;   /* equal for unchanged rows; empty: there is no row */
    slice payload; /* for the caller; not compared */
};

struct diff_side {
    const struct table_desc *table; /* NULL: this side has no rows */
    struct txn              *txn;
    struct kv_span           rows; /* the primary index */
};

/* The callbacks allocate in `a`, which is reset between rows. */
struct storage_diff {
    struct sql_context *c;
    struct diff_side    old, next;
    /* An empty image omits the row. */
    status (*MAY_YIELD show)(void *ctx, bool is_next, struct arena *a, slice key, slice value,
                             struct diff_row *out);
    /* Append what identifies the row on both sides, if their keys have different bytes. If that is
     * nothing, the whole image does. */
    void (*identify)(void *ctx, bool is_next, slice image, struct buf *out);
    status (*MAY_YIELD emit)(void *ctx, struct arena *a, struct diff_row before,
                             struct diff_row after);
    void *ctx;
};

/* Emit the rows that differ, in a repeatable order. */
status MAY_YIELD storage_diff_run(const struct storage_diff *d) MUST_CHECK;

/* Whether the primary keys of two versions of a table have the same columns. */
bool             have_same_key_columns(const struct table_desc *a, const struct table_desc *b);
/* A layout that can only decode the primary index, and the keys of that index; in `a`. */
status MAY_YIELD rows_layout_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                                 const struct table_layout **out) MUST_CHECK;
struct kv_span   rows_span(struct arena *a, const struct table_desc *t);

#endif
