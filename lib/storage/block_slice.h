/* lib/storage/block_slice.h: lets a scan take many rows of a column block in one step
 * (docs/design/03-storage.md, "Columnar storage").
 *
 * A *block slice* is a run of adjacent rows in a column block that an iterator would otherwise
 * return one by one. All its rows are visible: the engine has already checked timestamps, newer
 * sources and range tombstones. */
#ifndef LINERA_STORAGE_BLOCK_SLICE_H
#define LINERA_STORAGE_BLOCK_SLICE_H

#include "storage/columns.h"
#include "storage/engine.h"

/* The chunks of a row group that a scan has chosen. */
struct chosen_chunks {
    const struct column_block **of_field; /* by position in the group; NULL: not chosen */
    size_t                      size;     /* of all these chunks */
    bool                        is_skipped;
};

/* The rows [from, to) of the block. The function that returns a slice defines the lifetime of the
 * block. */
struct block_slice {
    const struct column_block  *block;
    const struct chosen_chunks *chunks; /* NULL unless the block is a row group */
    uint16_t                    from, to;
};

static inline size_t block_slice_count(const struct block_slice *s)
{
    return (size_t)(s->to - s->from);
}

/* Returns the approximate size of its keys and values. */
static inline size_t block_slice_size(const struct block_slice *s)
{
    return block_slice_count(s) > 0 ? s->block->entry_bytes * block_slice_count(s) / s->block->count
                                    : 0;
}

/* A row's user key is this prefix followed by the row's string in block->keys. */
static inline slice block_slice_prefix(const struct column_block *b)
{
    return slice_from(column_block_prefix(b), 1);
}

/* Removes and returns the rows below `key` from the front of *s, which must not be empty. If there
 * are none and the first row has that key, drops that row. */
struct block_slice block_slice_take_below(struct block_slice *s, slice key);

/* Returns how many leading rows of the slices have the same keys. Unless one of them is empty, their
 * first keys must be equal. */
size_t block_slices_common_keys(const struct block_slice *a, const struct block_slice *b);

enum group_choice {
    GROUP_BY_ROWS, /* return its rows one by one */
    GROUP_SKIP,    /* return slices without chunks, because the scan's filter drops all rows */
    GROUP_PROBE,   /* load the wanted chunks, and ask again */
    GROUP_READ,    /* load the wanted chunks, and return slices */
};

/* Positions of fields in a row group. None may be COLUMN_UNCOPIED. */
struct field_list {
    size_t   count;
    uint16_t positions[ROW_GROUP_FIELDS_MAX];
};

/* Decides which chunks of a row group a scan needs. All I/O thus happens before the scan gets the
 * slice, which then depends on no open file. */
struct chunk_chooser {
    /* It may run on another thread while the scan waits, and must not yield. `probed` is NULL at
     * the first call for a group. *wanted is empty. */
    enum group_choice (*choose)(struct chunk_chooser *c, const struct column_block *group,
                                const struct chosen_chunks *probed, struct field_list *wanted);
    /* Whether the scan would gain from row groups, and whether its table has so many columns that
     * even short rows may need them. */
    bool is_selective, has_many_columns;
};

struct block_slice_limits {
    hlc_ts                ts;      /* no row is newer */
    slice                 end;     /* exclusive upper bound of the keys; empty: none */
    size_t                count;   /* maximum number of rows; not 0 */
    struct chunk_chooser *chooser; /* NULL: row groups are read by rows */
};

/* Tries to take a block slice that starts at the iterator's entry. The iterator must have the mode
 * ENGINE_ITER_VISIBLE or _TOMBSTONES, must be at a value, and may afterwards move only by
 * engine_iter_next().
 *
 * If there is a slice, `pins` keeps its block, and the iterator moves to the slice's last row, of
 * which it has only the key. Otherwise *out is empty and it->value is the entry's value. After the
 * first call, it->value is valid only after such an empty result. */
status MAY_YIELD engine_iter_take(struct engine_iter *it, const struct block_slice_limits *limits,
                                  struct engine_pins *pins, struct block_slice *out) MUST_CHECK;

/* Allows SSTable format version 4, which has column blocks. Older releases cannot read it. It takes
 * effect together with engine_separate_history(). A restart resets the setting, until a
 * compaction reads such a table. */
void engine_allow_columns(struct engine *e);

/* Allows SSTable format version 5, which has row groups, wherever version 4 is allowed. A restart
 * resets this setting in the same way. */
void engine_allow_row_groups(struct engine *e);

/* Sets whether column blocks may have a field 0 (the default), which release 1.0-rc cannot read.
 * Values that are not rows may appear to have one. */
void engine_allow_field_zero(struct engine *e, bool allows);

/* Sets whether new SSTables get column blocks where these are allowed (the default). */
void engine_write_columns(struct engine *e, bool writes);

#endif
