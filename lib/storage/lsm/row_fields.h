/* lib/storage/lsm/row_fields.h: finding the fields of values without a schema. Pure, any thread.
 *
 * storage/columns.h has the form of the values. How a field ends depends on its type, which the engine
 * does not know. But hundreds of rows leave little choice: after a wrong guess the next byte of some
 * row is no possible step. Any result gives the exact bytes back, so a wrong one costs only speed. */
#ifndef LINERA_STORAGE_LSM_ROW_FIELDS_H
#define LINERA_STORAGE_LSM_ROW_FIELDS_H

#include "storage/columns.h"

enum { ROW_FIELDS_VALUE_SIZE_MAX = 2048 };

/* Of one row at one field. */
struct field_place {
    uint16_t from, to; /* the field, without a size in front; `to` is 0 if the row lacks it */
    uint16_t at, next; /* where the row's next field begins, and its number */
};

struct found_field {
    uint16_t            number;
    enum field_syntax   syntax;
    struct field_place *places; /* by row; malloc's */
};

/* Begins as zeroes. */
struct row_fields {
    size_t             count;                        /* of fields that some row has */
    uint16_t           heads[COLUMN_BLOCK_ROWS_MAX]; /* as in struct column_block */
    struct field_place starts[COLUMN_BLOCK_ROWS_MAX];
    struct found_field fields[COLUMN_BLOCK_FIELDS_MAX + 1];
};

void row_fields_deinit(struct row_fields *f);

/* Find one syntax for each field that fits all values. False: there is none, or the search has taken
 * too long. */
bool row_fields_find(struct row_fields *f, const slice *values, size_t count) MUST_CHECK;

#endif
