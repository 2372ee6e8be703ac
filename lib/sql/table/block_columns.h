/* lib/sql/table/block_columns.h: reads the columns of a table from a columnar block
 * (storage/columns.h).
 *
 * The storage engine splits a block's values into fields without knowing the schema. So a block is
 * read column by column only if its field boundaries match the table's types. Each value then
 * equals what table_decode_entry() would return. The rows of any other block are reassembled and
 * decoded.
 *
 * A block may contain rows of several tables and indexes, and its bounds and dictionaries cover all
 * of them. So a value may be reported as damaged only if the scan reads its row. */
#ifndef LINERA_SQL_TABLE_BLOCK_COLUMNS_H
#define LINERA_SQL_TABLE_BLOCK_COLUMNS_H

#include "sql/table/table.h"
#include "storage/block_slice.h"

/* The columns that a scan needs from each entry. All fields are borrowed. */
struct column_request {
    const struct table_layout *layout;
    const struct index_layout *index;
    const int16_t             *columns; /* numbers, or the pseudo-columns of a scan */
    size_t                     count;
};

enum column_origin {
    ORIGIN_CONSTANT,
    ORIGIN_FIELD,
    ORIGIN_KEY_INTEGER,
    ORIGIN_KEY, /* any other part of the key, or the row's key: decoded row by row */
};

/* The location of an integer in the keys of a block, which are stored without their common
 * prefix. */
struct key_integer {
    size_t   skip;    /* bytes before the first part that is whole */
    unsigned before;  /* whole parts before its own, all integers */
    uint64_t markers; /* a bit for each whole part that begins with a marker for null */
    bool     is_cut;  /* it begins in the prefix: `head` has those bytes, `skip` counts the rest */
    uint64_t head;
};

struct block_column {
    int16_t            number;
    const struct type *type; /* NULL for the two system columns */
    enum column_origin origin;
    bool               may_be_null;
    /* Its values are numbers: integers, the bits of floats, or numerics times 10^scale. */
    bool               has_numbers;
    bool               has_bounds; /* of those numbers; never of floats and booleans */
    uint8_t            scale;
    int64_t            low, high;
    union {
        datum constant;
        struct {
            const struct stored_column *field;
            const struct column_block *block; /* that has `field`; a row group has no data for it */
        };
        struct key_integer key;
    };
};

/* Whether the entries of the index can be read column by column at all. */
bool block_columns_serve(const struct column_request *r);

/* Whether a row of the block may refer to large values. Their columns cannot be read directly. */
bool block_has_large_values(const struct column_block *b);

/* Whether the block's field boundaries match the table, as far as the request needs them. */
bool block_columns_match(const struct column_request *r, const struct column_block *b);

/* Fill in one block_column for each requested column, from a block that matches. False if one of
 * them cannot be read directly. */
bool block_columns_find(const struct column_request *r, const struct column_block *b,
                        struct block_column *out) MUST_CHECK;

/* Redirect the fields that were found in a row group to their chunks, if these are loaded. */
void block_columns_attach(const struct column_request *r, const struct chosen_chunks *chunks,
                          struct block_column *columns);

/* Selected rows of a block, and their destinations: for each slot, row positions[slot] goes to
 * out[slot]. */
struct row_places {
    const uint16_t *positions, *slots;
    size_t          count;
};

/* Read an ORIGIN_KEY_INTEGER, and widen the bounds to include its values. `nulls` may be NULL
 * unless the column is nullable. May fail with CORRUPT. */
status block_key_integers(const struct column_request *r, const struct column_block *b,
                          const struct block_column *c, struct row_places rows, int64_t *out,
                          bool *nulls, int64_t *low, int64_t *high) MUST_CHECK;

/* Read any column. Slices point into the block or into `a`. `nulls` is as above. CORRUPT. */
status block_datums(const struct column_request *r, const struct column_block *b,
                    const struct block_column *c, struct row_places rows, struct arena *a,
                    datum *out, bool *nulls) MUST_CHECK;

/* The whole key and the value of one entry, in `a`. Not of a row group. */
void block_entry(const struct column_block *b, size_t pos, struct arena *a, slice *key,
                 slice *value);

#endif
