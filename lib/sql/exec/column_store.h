/* lib/sql/exec/column_store.h: rows kept column by column, in the forms of typed vectors, and read by
 * their position. For the files of this folder only.
 *
 * Reading changes nothing, so several threads may read a store that no longer grows. */
#ifndef LINERA_SQL_EXEC_COLUMN_STORE_H
#define LINERA_SQL_EXEC_COLUMN_STORE_H

#include "sql/eval/vector/vector.h"

#define NO_ROW UINT32_MAX

enum { STORE_PAGE_ROWS = 1024, STORE_ROWS_MAX = 1 << 30 };

enum stored_form { STORED_INT32, STORED_INT64, STORED_FLOATS, STORED_DATUMS };

struct stored_column {
    uint32_t         type;
    enum stored_form form; /* numerics are integers until one has another scale, or is too large */
    uint8_t          scale;
    bool             is_slice;
    int64_t          low, high; /* of integers that are not null; low > high: there is none */
    void           **pages;
    bool           **nulls; /* pages again; NULL: no row is null */
    slice *recent; /* copies that later rows may share, by hash; NULL: there are few rows */
    size_t misses; /* of `recent`, less its hits */
};

struct column_store {
    struct arena         *arena; /* holds all of it */
    size_t                rows, capacity;
    size_t                page_capacity;
    size_t                column_count;
    struct stored_column *columns;
};

void column_store_init(struct column_store *s, struct arena *a, const uint32_t *types,
                       size_t count);
/* Append copies of the live rows. No column is lazy; their forms may change, with arrays in `scratch`.
 * The caller checks the arena's account, and stays within STORE_ROWS_MAX. */
void column_store_append(struct column_store *s, struct vector *columns, struct live_rows live,
                         struct arena *scratch);

/* A vector whose live row i is stored row positions[i]. With `may_lack`, NO_ROW gives a null. It
 * borrows from the store and from `a`. */
struct vector column_store_gather(const struct column_store *s, size_t column,
                                  const uint32_t *positions, struct live_rows live, bool may_lack,
                                  struct arena *a);
/* The stored rows [first, first + count) of the leading `column_count` columns. */
void          column_store_read(const struct column_store *s, size_t first, size_t count,
                                size_t column_count, struct arena *a, struct vector_batch *out);

/* The element of a row, in pages of that type. */
#define STORED(type, pages, row) ((type *)(pages)[(row) / STORE_PAGE_ROWS])[(row) % STORE_PAGE_ROWS]

static inline int64_t stored_int(const struct stored_column *c, uint32_t row)
{
    return c->form == STORED_INT32 ? STORED(int32_t, c->pages, row)
                                   : STORED(int64_t, c->pages, row);
}

#endif
