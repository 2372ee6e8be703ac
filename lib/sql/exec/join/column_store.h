/* lib/sql/exec/join/column_store.h: an append-only, in-memory columnar row store with access by
 * position. It holds the build side of a hash join, in the forms of typed vectors. For sql/exec
 * only.
 *
 * Reads change nothing, so several threads may read a store that no longer grows. */
#ifndef LINERA_SQL_EXEC_JOIN_COLUMN_STORE_H
#define LINERA_SQL_EXEC_JOIN_COLUMN_STORE_H

#include "sql/eval/vector/vector.h"

#define NO_ROW UINT32_MAX

enum { STORE_PAGE_ROWS = 1024, STORE_ROWS_MAX = 1 << 30 };

enum stored_form { STORED_INT32, STORED_INT64, STORED_FLOATS, STORED_CODES, STORED_DATUMS };

struct store_dictionary {
    uint64_t  id; /* 0: values were added since it was assigned */
    datum    *values;
    size_t    count, capacity;
    uint16_t *slots; /* code + 1, by hash; four times the capacity */
};

struct stored_column {
    uint32_t                type;
    /* Numerics are integers while they fit one scale, and strings are codes while few differ. */
    enum stored_form        form;
    uint8_t                 scale;
    bool                    is_slice;
    int64_t                 low, high; /* range of the non-null integers; low > high: empty */
    void                  **pages;
    bool                  **nulls; /* also paged; NULL: no row is null */
    struct store_dictionary dictionary;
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
/* Append copies of the live rows. No column may be lazy. The columns may change their forms, with
 * new arrays in `scratch`. The caller checks the arena's account, and must stay within
 * STORE_ROWS_MAX. */
void column_store_append(struct column_store *s, struct vector *columns, struct live_rows live,
                         struct arena *scratch);

/* A vector whose live row i is stored row positions[i]. With `may_lack`, NO_ROW yields a null. The
 * vector borrows from the store and from `a`. */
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
