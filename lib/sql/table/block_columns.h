/* lib/sql/table/block_columns.h: the columns of a table in a column block (storage/columns.h).
 *
 * The engine has found the block's fields without a schema. So a block is used column by column only
 * if its fields are delimited as the table's types say, and then each value is the one that
 * table_decode_entry() would give. The rows of any other block are put together and decoded.
 *
 * A block may hold rows of several tables and indexes. Its bounds and dictionaries cover all of them, so
 * only the value of a row that the scan reads may be reported as damaged. */
#ifndef LINERA_SQL_TABLE_BLOCK_COLUMNS_H
#define LINERA_SQL_TABLE_BLOCK_COLUMNS_H

#include "sql/table/table.h"
#include "storage/stretch.h"

/* What a scan wants of each entry. It borrows all of it. */
struct column_request {
    const struct table_layout *layout;
    const struct index_layout *index;
    const int16_t             *columns; /* numbers, ROW_KEY_COLUMN or TABLE_OID_COLUMN */
    size_t                     count;
};

enum column_origin {
    ORIGIN_CONSTANT,
    ORIGIN_FIELD,
    ORIGIN_KEY_INTEGER,
    ORIGIN_KEY, /* any other part of the key, or the row's key: decoded row by row */
};

/* Where an integer stands in the keys of a block, which have lost their common prefix. */
struct key_integer {
    size_t   skip;    /* bytes before the first part that is whole */
    unsigned before;  /* whole parts before its own, all integers */
    uint64_t markers; /* a bit for each whole part that begins with a marker for null */
    bool is_cut; /* it begins in the prefix. Then `head` has those bytes, and `skip` the others */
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
        datum                       constant;
        const struct stored_column *field;
        struct key_integer          key;
    };
};

/* Whether the entries of the index can be read so at all. */
bool block_columns_serve(const struct column_request *r);

/* Fill in one block_column for each of the request. False: the block does not fit the table. */
bool block_columns_find(const struct column_request *r, const struct column_block *b,
                        struct block_column *out) MUST_CHECK;

/* Rows of a block, and where their values go: row positions[slot] to out[slot], for each of the slots. */
struct row_places {
    const uint16_t *positions, *slots;
    size_t          count;
};

/* Read an ORIGIN_KEY_INTEGER, and widen the bounds to hold its values. `nulls` may be NULL unless
 * the column may be null. CORRUPT. */
status block_key_integers(const struct column_request *r, const struct column_block *b,
                          const struct block_column *c, struct row_places rows, int64_t *out,
                          bool *nulls, int64_t *low, int64_t *high) MUST_CHECK;

/* Read any column. Slices point into the block or into `a`. `nulls` is as above. CORRUPT. */
status block_datums(const struct column_request *r, const struct column_block *b,
                    const struct block_column *c, struct row_places rows, struct arena *a,
                    datum *out, bool *nulls) MUST_CHECK;

/* The whole key and the value of one entry, in `a`. */
void block_entry(const struct column_block *b, size_t pos, struct arena *a, slice *key,
                 slice *value);

#endif
