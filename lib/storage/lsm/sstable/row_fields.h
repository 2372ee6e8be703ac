/* lib/storage/lsm/sstable/row_fields.h: infers the field boundaries of encoded rows without a
 * schema, so that they can be stored in columns. Pure functions for any thread.
 *
 * storage/columns.h describes the row format. Where a field ends depends on its type, which the
 * engine does not know. But hundreds of rows leave little ambiguity: after a wrong guess, the next
 * byte of some row is not a valid step. Any result reproduces the exact bytes, so a wrong one costs
 * only speed. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_ROW_FIELDS_H
#define LINERA_STORAGE_LSM_SSTABLE_ROW_FIELDS_H

#include "storage/columns.h"

/* The position of one field in one row. */
struct field_place {
    uint32_t from, to; /* the field without its length prefix; `to` is 0 if it is absent */
    uint32_t at, next; /* offset and number of the row's next field */
};

struct found_field {
    uint16_t            number;
    enum field_syntax   syntax;
    struct field_place *places; /* by row; from malloc */
};

/* Initialize it with zeros. */
struct row_fields {
    size_t             count;                        /* of fields that some row has */
    uint16_t           heads[COLUMN_BLOCK_ROWS_MAX]; /* as in struct column_block */
    struct field_place starts[COLUMN_BLOCK_ROWS_MAX];
    struct found_field fields[ROW_GROUP_FIELDS_MAX + 1];
};

void row_fields_deinit(struct row_fields *f);

/* Finds a syntax for each field that fits all values. Returns false if there is none, or if the
 * search exceeds its budget. */
bool row_fields_find(struct row_fields *f, const slice *values, size_t count) MUST_CHECK;

#endif
