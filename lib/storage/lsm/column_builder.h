/* lib/storage/lsm/column_builder.h: gathers entries, and writes them as column blocks
 * (storage/columns.h). Pure, any thread; its memory is malloc's. */
#ifndef LINERA_STORAGE_LSM_COLUMN_BUILDER_H
#define LINERA_STORAGE_LSM_COLUMN_BUILDER_H

#include "base/buf.h"
#include "storage/lsm/entry.h"

struct column_builder;

/* Its blocks have about `size_target` bytes, at most 32 KiB. Never NULL. */
struct column_builder *column_builder_new(size_t size_target);
/* Accepts NULL. */
void                   column_builder_free(struct column_builder *b);

/* Whether a column block can hold such an entry at all. */
bool column_builder_takes(const struct lsm_entry *e);
bool column_builder_is_full(const struct column_builder *b);
/* Copy an entry that it takes, unless it is full. The key is above all before. */
void column_builder_add(struct column_builder *b, const struct lsm_entry *e);
/* Forget the entries. */
void column_builder_reset(struct column_builder *b);

size_t           column_builder_count(const struct column_builder *b);
/* About what the entries will take in a block. */
size_t           column_builder_size(const struct column_builder *b);
/* Borrowed until the next entry is added. */
struct lsm_entry column_builder_entry(const struct column_builder *b, size_t pos);

enum column_outcome {
    COLUMNS_WRITTEN,
    COLUMNS_MIXED, /* the entries do not fit one block; a part of them may */
    COLUMNS_WIDE,  /* a read of one row would pay too much for the block */
};

/* Put a block with the entries [from, to) into the empty *out, which holds anything if that fails. */
enum column_outcome column_builder_write(struct column_builder *b, size_t from, size_t to,
                                         struct buf *out) MUST_CHECK;

/* The position in (from, to) at which the keys differ earliest. If they are of two tables, the second
 * begins there. */
size_t column_builder_seam(const struct column_builder *b, size_t from, size_t to);

#endif
