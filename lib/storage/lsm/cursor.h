/* lib/storage/lsm/cursor.h: the bidirectional cursor interface that every source of the LSM engine
 * implements, like RocksDB's InternalIterator.
 *
 * One fiber at a time may use a cursor. Its source is pinned and does not change. The entry is
 * borrowed until the cursor moves or is closed. */
#ifndef LINERA_STORAGE_LSM_CURSOR_H
#define LINERA_STORAGE_LSM_CURSOR_H

#include "base/status.h"
#include "env/env.h"
#include "storage/lsm/entry.h"
#include "storage/block_slice.h"

struct cached;
struct lsm_cursor;
struct lsm_table;

/* Why an entry is in no block slice. All zeros: a rewrite might put it into one. */
struct no_slice {
    bool              has_columns, is_grouped; /* as in the footer of its SSTable */
    /* Set if it is in a row group that is not open. Borrowed until the cursor moves. */
    struct lsm_table *table;
    struct cached    *group;
};

/* Requests a block slice that starts at a cursor's entry. A cursor that merges others lowers `end`
 * to the next relevant key of its other children, and forwards the request. */
struct block_slice_request {
    slice  end; /* exclusive upper bound of the keys; not empty */
    hlc_ts ts_min, ts_max;
    size_t count_max;
    bool   only_peeks; /* the cursor stays at the first row */
    bool   only_skips; /* the caller needs only keys, so any row group will do */
    const struct column_block *open_group;
    /* Results, initially zero. */
    struct block_slice         block_slice;
    struct cached             *pinned;   /* the slice's block, until the cursor moves */
    hlc_ts                     least_ts; /* no row of the slice is older */
    size_t                     shadowed; /* older versions of its rows that were skipped */
    struct no_slice            why;
};

static inline void block_slice_request_end_at(struct block_slice_request *r, slice key)
{
    if (slice_cmp(key, r->end) < 0)
        r->end = key;
}

/* Each move leaves the cursor at an entry, or invalid if there is none. An error (CORRUPT,
 * IO_ERROR) leaves it invalid. */
struct lsm_cursor_ops {
    /* Moves to the first entry at or after (key, ts). */
    status MAY_YIELD (*seek)(struct lsm_cursor *c, slice key, hlc_ts ts);
    /* Moves to the last entry before (key, ts). */
    status MAY_YIELD (*seek_before)(struct lsm_cursor *c, slice key, hlc_ts ts);
    status MAY_YIELD (*first)(struct lsm_cursor *c);
    status MAY_YIELD (*last)(struct lsm_cursor *c);
    /* The cursor must be valid. */
    status MAY_YIELD (*next)(struct lsm_cursor *c);
    status MAY_YIELD (*prev)(struct lsm_cursor *c);
    /* Loads an out-of-line or columnar value. Loading is lazy, so that skipping an entry does not
     * read its value. NULL: values are always loaded. See lsm_cursor_load(). */
    status MAY_YIELD (*load)(struct lsm_cursor *c);
    /* Returns the cached block that holds the loaded value, or NULL. The function may be NULL
     * too. */
    struct cached *(*block)(struct lsm_cursor *c);
    /* Takes a block slice if possible, and moves to its last row. The cursor must be valid and have
     * moved forward. NULL: the source has no slices. */
    void (*take)(struct lsm_cursor *c, struct block_slice_request *r);
    /* Frees the cursor and unpins its source. */
    void (*close)(struct lsm_cursor *c);
};

struct lsm_cursor {
    const struct lsm_cursor_ops *ops;
    bool                         valid;
    struct lsm_entry             entry; /* the value is valid after lsm_cursor_load() */
};

/* The cursor must be valid. */
static inline status MAY_YIELD lsm_cursor_load(struct lsm_cursor *c)
{
    return c->ops->load != NULL ? c->ops->load(c) : STATUS_OK;
}

static inline void lsm_cursor_take(struct lsm_cursor *c, struct block_slice_request *r)
{
    if (c->ops->take != NULL)
        c->ops->take(c, r);
}

static inline struct cached *lsm_cursor_block(struct lsm_cursor *c)
{
    return c->ops->block != NULL ? c->ops->block(c) : NULL;
}

#endif
