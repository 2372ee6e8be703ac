/* lib/storage/column_loops.h: loops over the packed numbers of a column (columns.h). They use AVX2
 * where the processor has it. The functions that end in _plain never do, and give the same results. */
#ifndef LINERA_STORAGE_COLUMN_LOOPS_H
#define LINERA_STORAGE_COLUMN_LOOPS_H

#include "storage/columns.h"

/* A bit for each row of a block. */
struct row_mask {
    uint32_t words[COLUMN_BLOCK_ROWS_MAX / 32];
};

/* out[i] is the number of row `from` + i. */
void column_unpack(const struct column_block *b, const struct stored_column *c, size_t from,
                   size_t count, int64_t *out);
void column_unpack_plain(const struct column_block *b, const struct stored_column *c, size_t from,
                         size_t count, int64_t *out);

/* Clear the bits of the rows whose number is outside [low, high]. That is a part of the column's
 * bounds. Bits behind the last row may change. */
void column_select(const struct column_block *b, const struct stored_column *c, int64_t low,
                   int64_t high, struct row_mask *mask);
void column_select_plain(const struct column_block *b, const struct stored_column *c, int64_t low,
                         int64_t high, struct row_mask *mask);

/* Write the rows in [from, to) whose bit is set. Returns how many. */
size_t row_mask_positions(const struct row_mask *mask, size_t from, size_t to, uint16_t *out);
/* The bits that are set below `to`. */
size_t row_mask_count(const struct row_mask *mask, size_t to);

/* Whether no number is above the column's greatest. */
bool column_is_within_bounds(const struct column_block *b, const struct stored_column *c);

#endif
