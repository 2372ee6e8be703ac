/* lib/storage/stretch.h: reading many rows in one step (docs/design/03-storage.md, "Columns").
 *
 * A *stretch* is neighbouring rows of a column block that an iterator would show one after the other.
 * It is as good as those rows: the engine has looked at times, newer sources and clears. */
#ifndef LINERA_STORAGE_STRETCH_H
#define LINERA_STORAGE_STRETCH_H

#include "storage/columns.h"
#include "storage/engine.h"

/* The rows [from, to) of the block. Whoever gives it says how long the block lives. */
struct stretch {
    const struct column_block *block;
    uint16_t                   from, to;
};

static inline size_t stretch_count(const struct stretch *s)
{
    return (size_t)(s->to - s->from);
}

/* About the size of its keys and values. */
static inline size_t stretch_size(const struct stretch *s)
{
    return stretch_count(s) > 0 ? s->block->entry_bytes * stretch_count(s) / s->block->count : 0;
}

/* A key as the engine's users know it is this prefix, and the row's string of block->keys. */
static inline slice stretch_prefix(const struct column_block *b)
{
    return slice_from(column_block_prefix(b), 1);
}

/* Take the rows below `key` off the front of *s, which is not empty. If there are none, and its first
 * row has that key, drop that row. */
struct stretch stretch_take_below(struct stretch *s, slice key);

struct stretch_limits {
    hlc_ts ts;    /* no row is newer */
    slice  end;   /* all keys are below it; empty: no such limit */
    size_t count; /* of rows at most; not 0 */
};

/* For an iterator of ENGINE_ITER_VISIBLE or _TOMBSTONES that stands on a value, and from now on only
 * moves by engine_iter_next(). Either *out gets a stretch that begins with this entry and is kept by
 * `pins`; then the iterator stands on its last row, and has only the key. Or *out is empty, and
 * it->value is the entry's. After the first call it->value counts only after such a call. */
status MAY_YIELD engine_iter_take(struct engine_iter *it, const struct stretch_limits *limits,
                                  struct engine_pins *pins, struct stretch *out) MUST_CHECK;

/* From this call on, tables may be of version 4, which has column blocks. Older programs cannot read
 * them. It takes effect with engine_keep_history_apart(), and is forgotten at a restart until a
 * compaction meets such a table. */
void engine_allow_columns(struct engine *e);

/* Whether new tables get column blocks where that is allowed, as they do at first. */
void engine_write_columns(struct engine *e, bool writes);

#endif
