/* lib/storage/lsm/sstable/column_builder.h: buffers entries and encodes them as column blocks
 * or row groups (storage/columns.h). Pure functions for any thread; memory comes from malloc. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_COLUMN_BUILDER_H
#define LINERA_STORAGE_LSM_SSTABLE_COLUMN_BUILDER_H

#include "storage/lsm/sstable/block.h"

struct column_builder;

/* Its blocks have about `size_target` bytes, at most 32 KiB. Never NULL. */
struct column_builder *column_builder_new(size_t size_target);
/* Accepts NULL. */
void                   column_builder_free(struct column_builder *b);

/* Returns whether a column block can hold this kind of entry, or with `may_group` a row group. */
bool column_builder_takes(const struct lsm_entry *e, bool may_group);
/* With `may_group`, wide entries are buffered until they fill a row group. */
bool column_builder_is_full(const struct column_builder *b, bool may_group);
/* Returns whether the entries [from, to) are wide by their size alone. */
bool column_builder_is_wide(const struct column_builder *b, size_t from, size_t to);
/* Appends a copy of the entry. The builder must accept it and must not be full. Its key must be
 * above all earlier keys. */
void column_builder_add(struct column_builder *b, const struct lsm_entry *e);
/* Discards the entries. */
void column_builder_reset(struct column_builder *b);

size_t           column_builder_count(const struct column_builder *b);
/* Estimates the encoded size of the entries. */
size_t           column_builder_size(const struct column_builder *b);
/* Borrowed until the next entry is added. */
struct lsm_entry column_builder_entry(const struct column_builder *b, size_t pos);

enum column_outcome {
    COLUMNS_WRITTEN,
    COLUMNS_MIXED, /* the entries cannot share a block, but a subset may */
    COLUMNS_WIDE,  /* the rows are so wide that a point read would cost too much */
    COLUMNS_FEW,   /* for callers: too few entries to be worth a block */
};

/* Encodes the entries [from, to) as a block in the empty *out. On failure the content of *out is
 * unspecified. */
enum column_outcome column_builder_write(struct column_builder *b, size_t from, size_t to,
                                         struct buf *out) MUST_CHECK;

/* Appends the chunks of a row group to a table. */
struct chunk_sink {
    /* Empty content adds nothing, and its handle has only the offset. */
    struct block_handle (*put)(struct chunk_sink *sink, slice content, bool is_column);
    size_t row_chunk_size; /* the target */
};

/* Encodes the entries [from, to) as a row group, with its header in the empty *out. Returns false,
 * and has put no chunk, if they cannot share one. */
bool column_builder_write_group(struct column_builder *b, size_t from, size_t to,
                                struct chunk_sink *sink, struct buf *out) MUST_CHECK;

/* Returns the position in (from, to) where adjacent keys share the shortest prefix. If the keys
 * belong to two SQL tables, the second table starts there. */
size_t column_builder_seam(const struct column_builder *b, size_t from, size_t to);

#endif
