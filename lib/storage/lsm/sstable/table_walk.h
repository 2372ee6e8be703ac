/* lib/storage/lsm/sstable/table_walk.h: verifies a whole SSTable, for the scrubber and tools. A
 * cursor stops at the first damage, but a walk reports each fault with its offset and affected
 * keys, and continues.
 *
 * A walk checks each block's checksum, position, structure and order; that every entry lies between
 * its separators and is in the filter; that the blocks fill the file without gaps or overlaps; and
 * that summaries and properties match the content. It bypasses the block cache. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_TABLE_WALK_H
#define LINERA_STORAGE_LSM_SSTABLE_TABLE_WALK_H

#include "storage/lsm/sstable/table.h"

struct table_fault {
    uint64_t offset; /* file offset of the block, or of the first bad byte */
    /* The affected internal keys, inclusive. Empty: that bound is unknown. */
    slice    least, greatest;
    status   error; /* CORRUPT; borrowed, so keep it with status_copy() */
};

enum table_block_kind {
    TABLE_BLOCK_DATA,
    TABLE_BLOCK_VALUE,  /* also a row chunk */
    TABLE_BLOCK_COLUMN, /* a column chunk */
    TABLE_BLOCK_FILTER,
    TABLE_BLOCK_INDEX,
    TABLE_BLOCK_CLEARS,
    TABLE_BLOCK_PROPERTIES,
};

const char *table_block_kind_name(enum table_block_kind kind);

struct table_block {
    enum table_block_kind kind;
    unsigned              level; /* of an index block, from 1 */
    enum table_part       part;  /* not for range tombstones and properties */
    struct block_handle   handle;
    uint64_t              count;                 /* of entries, in data and index blocks */
    slice                 least, greatest;       /* as in struct table_fault */
    bool                  has_columns, is_group; /* for a readable data block */
};

/* Options and callbacks of a walk. The arguments of a callback are borrowed for the call. An error
 * from a callback stops the walk and is returned. */
struct table_walk {
    /* Internal keys; empty means unbounded. With bounds, only blocks that may overlap [start, end)
     * are read, and totals are not compared. */
    slice start, end;
    bool  skip_values; /* do not read value blocks and chunks */
    void *ctx;
    status MAY_YIELD (*fault)(void *ctx, const struct table_fault *f);
    /* Either may be NULL. A block comes after its ancestors, entries come in order, and the newest
     * part precedes the history. A skipped or damaged value is empty, whatever its size. */
    status MAY_YIELD (*block)(void *ctx, const struct table_block *b);
    status MAY_YIELD (*entry)(void *ctx, const struct lsm_entry *e, uint64_t value_size);
};

/* Walks an open table and reports damage to `fault`. The walk itself fails only with IO_ERROR,
 * OUT_OF_MEMORY or a callback's error. */
status MAY_YIELD lsm_table_walk(struct lsm_table *t, const struct table_walk *o) MUST_CHECK;

/* Walks the whole table, and returns the first fault as CORRUPT. */
status MAY_YIELD lsm_table_verify(struct lsm_table *t) MUST_CHECK;

#endif
