/* lib/storage/lsm/sstable/block.h: builds, validates and searches the data and index blocks of an
 * SSTable. Pure functions for any thread. Memory comes from the given heap, or from malloc if that
 * is NULL.
 *
 * Data and index blocks have the same layout: a B+tree page (storage/memory/page.h) without its
 * header and slots. docs/reference/formats.md specifies the bytes:
 *
 *     | header | size of suffix 0 | size of suffix 1 | ... | body 0 | body 1 | ... | prefix |
 *
 * Bodies are encoded as in a page. They are contiguous and the prefix is as long as possible, so
 * the encoding is canonical. block_load() converts a block into a page, its *image*, so the
 * B+tree's search code works on blocks too. Slots are not stored because they compress badly, and
 * would take a tenth of a table.
 *
 * In a data block (level 0) the payload is the value, or the handle of a value block if the value
 * exceeds BLOCK_INLINE_MAX. In an index block (level 1 and up) the payload is a struct block_child,
 * and the key is a separator: at or above all entries of the child, and below all entries of the
 * next child. A separator between two versions of a key has the timestamp of the last version
 * before it. Any other separator has timestamp 0 and is as short as possible.
 *
 * So for any ts, page_lower_bound() finds the child that can hold the first entry at or after (key,
 * ts). If that child has none, the result is the first entry of the next child. The last entry
 * before (key, ts) is in the same child, or else is the last entry of the previous child. The
 * filter for that child (on level 2) contains the key if the table has any version at or below ts,
 * because a separator falls between versions only if both sides have some.
 *
 * A data block may instead be a column block or the header of a row group (storage/columns.h). It
 * is not a page then, and only functions that say so accept it. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_BLOCK_H
#define LINERA_STORAGE_LSM_SSTABLE_BLOCK_H

#include "base/buf.h"
#include "base/status.h"
#include "storage/columns.h"
#include "storage/lsm/entry.h"
#include "storage/memory/page.h"

enum {
    BLOCK_SIZE_USUAL = 8192 - 128, /* of an image; 8 KiB with its bookkeeping */
    BLOCK_SIZE_TARGET_MAX = 32768, /* largest configurable size */
    BLOCK_SIZE_MAX = 65535 - 16,   /* of an image: offsets have 16 bits */
    BLOCK_HEADER_SIZE = 8,
    BLOCK_INLINE_MAX = 2048,
    BLOCK_VALUE_SIZE_MAX = 64 << 20,
    BLOCK_KEY_SIZE_MAX = 8193,  /* a key and its key space byte */
    BLOCK_INDEX_FANOUT_MIN = 4, /* keeps the index a tree even with the longest keys */
    BLOCK_LEVEL_MAX = 16,
    BLOCK_HANDLE_SIZE = 16,
    BLOCK_SUMMARY_SIZE = 40,
};

/* The first byte of a data or index block says how the rest is laid out. */
enum block_layout {
    BLOCK_LAYOUT_ROWS = 1,
    BLOCK_LAYOUT_SUMMARIES = 2, /* index block with a summary after each child */
    BLOCK_LAYOUT_COLUMNS = COLUMN_BLOCK_LAYOUT,
    BLOCK_LAYOUT_ROW_GROUP = ROW_GROUP_LAYOUT,
};

/* The location of a block of any kind in its file. */
struct block_handle {
    uint64_t offset;
    uint32_t size;     /* in the file, trailer included */
    uint32_t raw_size; /* uncompressed; for data and index blocks, of the image */
};

/* offset u64, size u32, raw size u32 */
void                block_handle_put(struct buf *b, const struct block_handle *h);
/* Decodes BLOCK_HANDLE_SIZE bytes. */
struct block_handle block_handle_get(const char *p);

/* The payload of an index entry. */
struct block_child {
    struct block_handle block;
    struct block_handle filter; /* covers all keys of the child; zeros except on level 2 */
};

/* Statistics of the subtree under an index entry. The time of an entry is its timestamp. In a
 * table's history part it is instead the time from which no read sees the entry
 * (table_format.h). */
struct block_summary {
    uint64_t size; /* of data and value blocks, in the file */
    uint64_t values, tombstones;
    hlc_ts   earliest, latest;
};

#define BLOCK_SUMMARY_EMPTY ((struct block_summary){.earliest = HLC_TS_MAX})

void block_summary_add(struct block_summary *sum, const struct block_summary *part);

/* A block of any kind in memory. Filter and value blocks are read with block_raw(). Data and index
 * blocks need block_load() first. */
struct block {
    uint32_t memory_size; /* total bytes allocated */
    uint32_t raw_size;
    uint32_t content_size;          /* bytes in `raw` before block_load(); at most raw_size */
    bool     has_columns, is_group; /* set by block_load(); a row group has both */
    bool     is_chunk;              /* set by block_load_chunk() */
    char    *raw;                   /* 64-byte aligned */
};

/* Allocates an uninitialized block of `raw_size` bytes (from its handle). Returns NULL if memory is
 * exhausted. Any thread may heap_free() it. */
struct block *block_new(struct heap *heap, uint32_t raw_size) MUST_CHECK;

/* Returns the content of a filter or value block. */
static inline slice block_raw(const struct block *b)
{
    return slice_make(b->raw, b->raw_size);
}
/* Returns the image size of a data or index block of any layout. */
uint32_t block_image_size(slice content);

/* Validates untrusted content of any layout as a data block (level 0) or an index block of `level`,
 * and prepares it for searching. On success the entries are strictly sorted, lie inside the block
 * and have consistent kinds and sizes, so no search function here or in page.h reads outside the
 * block. CORRUPT describes the damage or an unknown layout; the block can then only be freed. Call
 * it once per block. */
status block_load(struct block *b, unsigned level) MUST_CHECK;
/* The same for a chunk of a row group. */
status block_load_chunk(struct block *b) MUST_CHECK;
/* For blocks that do not go through block_load(): returns CORRUPT unless the content has the size
 * given by the handle. */
status block_check_whole(const struct block *b) MUST_CHECK;

/* Returns the image of a loaded block, for page_lower_bound(), page_key_is() and similar. Use
 * block_value() instead of page_value(), which ignores out-of-line values. */
static inline const struct page *block_page(const struct block *b)
{
    return (const struct page *)(const void *)(b->raw + BLOCK_HEADER_SIZE -
                                               offsetof(struct page, slots));
}

static inline const struct column_block *block_columns(const struct block *b)
{
    return (const void *)b->raw;
}

/* This function and the next three accept any layout. */
static inline unsigned block_count(const struct block *b)
{
    return b->has_columns ? block_columns(b)->count : block_page(b)->count;
}

/* The position of the first entry at or after the target; the count if there is none. */
unsigned block_lower_bound(const struct block *b, const struct page_target *t);
bool     block_key_is(const struct block *b, unsigned pos, slice key);
hlc_ts   block_ts(const struct block *b, unsigned pos);

/* Reassembles the value of an entry of a column block in *scratch. */
slice block_rebuild_value(const struct block *b, unsigned pos, struct buf *scratch);

static inline enum lsm_kind block_kind(uint32_t info)
{
    return (info & PAGE_TOMBSTONE) != 0 ? LSM_TOMBSTONE
           : (info & PAGE_CLEARED) != 0 ? LSM_CLEARED
                                        : LSM_VALUE;
}

/* Returns true if the entry's value is stored out of line, in a value block, and sets
 * *value_handle, whose raw size is the value's size. Otherwise sets *value, which is valid as long
 * as the block and is empty unless the kind is LSM_VALUE. */
bool               block_value(const struct block *b, unsigned pos, slice *value,
                               struct block_handle *value_handle);
/* Returns the child of an index entry. */
struct block_child block_child(const struct block *b, unsigned pos);

/* Gets the summary of an index entry. Returns false if the block's layout has none. */
bool block_summary(const struct block *b, unsigned pos, struct block_summary *out);

/* A cursor over a loaded block of any layout. It reassembles the full key, and never fails. */
struct block_cursor {
    const struct block *block; /* borrowed */
    unsigned            pos;   /* when valid */
    bool                valid;
    /* The current entry, borrowed until the cursor moves. In a data block the value is valid only
     * after block_cursor_load(), and is empty if it is out of line or in a row group. In an index
     * block this has the separator's key and timestamp. */
    struct lsm_entry    entry;
    bool                is_out_of_line;
    struct block_handle value_handle;
    struct buf          key;   /* backs entry.key; the prefix is copied only once */
    struct buf          value; /* backs entry.value in a column block */
};

/* Initializes a cursor without a block. */
void block_cursor_init(struct block_cursor *c, struct heap *heap);
void block_cursor_deinit(struct block_cursor *c);
/* Attaches the cursor to `block`, unpositioned. The block must stay valid while the cursor uses it.
 * NULL detaches the cursor. */
void block_cursor_set(struct block_cursor *c, const struct block *block);

/* Moves to the first entry at or after (key, ts). The cursor is invalid if there is none. */
void block_cursor_seek(struct block_cursor *c, slice key, hlc_ts ts);
void block_cursor_first(struct block_cursor *c);
void block_cursor_last(struct block_cursor *c);
/* The cursor must be valid. */
void block_cursor_next(struct block_cursor *c);
void block_cursor_prev(struct block_cursor *c);
/* `pos` must exist in the block. */
void block_cursor_move(struct block_cursor *c, unsigned pos);

/* Reassembles the value if the block is a column block. */
static inline void block_cursor_load(struct block_cursor *c)
{
    if (c->block->has_columns && !c->block->is_group && c->entry.value.size == 0)
        c->entry.value = block_rebuild_value(c->block, c->pos, &c->value);
}

/* Collects the entries of one block. */
struct block_builder {
    struct heap               *heap;
    unsigned                   level;
    size_t                     size_target;
    size_t                     count, capacity;
    struct block_builder_item *items;
    struct buf                 bytes;       /* key and payload of each item */
    size_t                     prefix_size; /* common prefix of all keys so far */
    size_t                     body_size;   /* of all bodies, before removing the prefix */
};

void block_builder_init(struct block_builder *b, struct heap *heap, unsigned level,
                        size_t size_target);
void block_builder_deinit(struct block_builder *b);
/* Returns whether the entry belongs in this block; always true for an empty block. If false, call
 * block_builder_finish() first. */
bool block_builder_fits(const struct block_builder *b, slice key, size_t payload_size);
/* Appends a copy of the entry, which must fit and must sort after all earlier entries. `info` is as
 * in a page. The payload is a value, a handle or a child. */
void block_builder_add(struct block_builder *b, slice key, hlc_ts ts, uint32_t info, slice payload);
/* Bytes that block_builder_finish() would write now. */
size_t block_builder_size(const struct block_builder *b);
/* Returns the last key added, and its timestamp. The block must not be empty. The key is valid
 * until the next call. */
slice  block_builder_last_key(const struct block_builder *b, hlc_ts *ts);
/* Appends the block's content to `out`, resets the builder and returns the size. The block must not
 * be empty. */
size_t block_builder_finish(struct block_builder *b, struct buf *out);

/* Encodes the payload of an index entry. The filter is written only if `level` is 2. */
void   block_child_put(struct buf *b, unsigned level, const struct block_child *child);
/* Appends a summary to that payload. Either all entries of a block have one, or none. */
void   block_summary_put(struct buf *b, const struct block_summary *s);
/* Returns the encoded size of a child. */
size_t block_child_size(unsigned level);

/* Resets *out to a short key s with a <= s < b. Requires a < b. */
void block_separator(struct buf *out, slice a, slice b);

#endif
