/* lib/storage/lsm/sstable/row_group.h: the directory of a row group (storage/columns.h), which
 * locates its chunks in the SSTable. Pure functions for any thread.
 *
 *     | column chunks ... | row chunks ... | header |
 *
 * The row chunks hold the values, as many as a row block would. The column chunks are a second copy
 * for scans, so a damaged one loses no data. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_ROW_GROUP_H
#define LINERA_STORAGE_LSM_SSTABLE_ROW_GROUP_H

#include "storage/lsm/sstable/block.h"

/* A chunk of a group, and the rows [from, to) that it must have. */
struct chunk_place {
    struct block_handle         handle; /* its size is 0 for COLUMN_UNCOPIED */
    unsigned                    from, to;
    /* The group's description of the chunk's field; NULL for a row chunk. */
    const struct stored_column *field;
};

/* Chunks are numbered in file order, so a column chunk has the position of its field. */
static inline size_t row_group_chunk_count(const struct column_block *g)
{
    return (size_t)g->field_count + g->row_chunk_count;
}

size_t row_group_directory_size(const struct column_block *g);
/* Records the next chunk. They must be adjacent in the file. */
void   row_group_put_chunk(struct column_block *g, size_t chunk, const struct chunk_place *p);

/* Validates the directory of a group of `size` bytes that has passed column_block_check(). Does not
 * check that the handles are within the file. */
status row_group_check(const struct column_block *g, size_t size) MUST_CHECK;

struct chunk_place row_group_chunk(const struct column_block *g, size_t chunk);
/* Returns the row chunk that has the entry `pos`. */
struct chunk_place row_group_find_row(const struct column_block *g, unsigned pos);

/* Returns CORRUPT unless `b` is a loaded chunk that agrees with what its group says about it. */
status chunk_check_place(const struct block *b, const struct chunk_place *p) MUST_CHECK;

/* Returns the value of the group's entry `pos`, from its row chunk. */
static inline slice chunk_value(const struct block *b, const struct chunk_place *p, unsigned pos)
{
    return column_string(block_columns(b), block_columns(b)->fields, pos - p->from);
}

#endif
