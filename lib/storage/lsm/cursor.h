/* lib/storage/lsm/cursor.h: how one reads a source of the LSM engine in order, either way.
 *
 * A cursor belongs to one fiber at a time. What it stands on does not change under it: its source
 * is pinned. The entry is borrowed until the cursor moves or is closed. */
#ifndef LINERA_STORAGE_LSM_CURSOR_H
#define LINERA_STORAGE_LSM_CURSOR_H

#include "base/status.h"
#include "env/env.h"
#include "storage/lsm/entry.h"
#include "storage/stretch.h"

struct cached;
struct lsm_cursor;

/* For a stretch that begins at a cursor's entry. A cursor over others lowers `end` to the next key
 * that matters in the rest of them, and passes the request on. */
struct stretch_request {
    slice          end; /* of the keys; not empty */
    hlc_ts         ts_min, ts_max;
    size_t         count_max;
    /* Results, zeroes at first. */
    struct stretch stretch;
    struct cached *held;      /* its block, until the cursor moves */
    bool           must_stay; /* the entry is one that a writer of column blocks has left in rows */
};

static inline void stretch_request_end_at(struct stretch_request *r, slice key)
{
    if (slice_cmp(key, r->end) < 0)
        r->end = key;
}

/* Each leaves the cursor on an entry, or not valid when there is none. An error (CORRUPT, IO_ERROR)
 * leaves it not valid. */
struct lsm_cursor_ops {
    /* The first entry at or after (key, ts) in the order of entries. */
    status MAY_YIELD (*seek)(struct lsm_cursor *c, slice key, hlc_ts ts);
    /* The last entry before (key, ts). */
    status MAY_YIELD (*seek_before)(struct lsm_cursor *c, slice key, hlc_ts ts);
    status MAY_YIELD (*first)(struct lsm_cursor *c);
    status MAY_YIELD (*last)(struct lsm_cursor *c);
    /* From a valid cursor. */
    status MAY_YIELD (*next)(struct lsm_cursor *c);
    status MAY_YIELD (*prev)(struct lsm_cursor *c);
    /* Load a value that is large or in columns, so that skipping the entry need not read it. NULL:
     * values are always loaded. See lsm_cursor_load(). */
    status MAY_YIELD (*load)(struct lsm_cursor *c);
    /* The block of the cache in which the loaded value lies. NULL, or no function: there is none. */
    struct cached *(*block)(struct lsm_cursor *c);
    /* From a valid cursor that has moved forward. If there is a stretch, go to its last row. NULL:
     * there never is one. */
    void (*take)(struct lsm_cursor *c, struct stretch_request *r);
    /* Frees the cursor and its hold on the source. */
    void (*close)(struct lsm_cursor *c);
};

struct lsm_cursor {
    const struct lsm_cursor_ops *ops;
    bool                         valid;
    struct lsm_entry             entry; /* its value counts after lsm_cursor_load() */
};

/* From a valid cursor. */
static inline status MAY_YIELD lsm_cursor_load(struct lsm_cursor *c)
{
    return c->ops->load != NULL ? c->ops->load(c) : STATUS_OK;
}

static inline void lsm_cursor_take(struct lsm_cursor *c, struct stretch_request *r)
{
    if (c->ops->take != NULL)
        c->ops->take(c, r);
}

static inline struct cached *lsm_cursor_block(struct lsm_cursor *c)
{
    return c->ops->block != NULL ? c->ops->block(c) : NULL;
}

#endif
