/* The ballast: a file that reserves disk space for the work that frees a full disk
 * (docs/design/03-storage.md, "Running out of disk space"). Its content is meaningless, so it is
 * never synced. */
#include "env/request.h"
#include "storage/wal/durable_internal.h"
#include "storage/store_files.h"

enum {
    BLOCK_SIZE = 4 << 10,
    LOG_SEGMENTS = 2,  /* on top of one rewrite: the log frees only whole segments */
    KEPT_FRACTION = 4, /* of a segment is kept for records that free segments */
};

static status open_file(struct durable *d, unsigned flags, enum env_pool pool,
                        struct env_file **out)
{
    char  *path = store_file_path(env_heap(d->env), d->path, STORE_FILE_BALLAST, 0);
    status st = env_file_open_on(d->env, path, ENV_WRITE | flags, pool, out);

    heap_free(path);
    return st;
}

static void MAY_YIELD lock(struct durable *d)
{
    bool cancellable = env_set_cancellable(d->env, false);

    st_clear(env_mutex_lock(d->env, &d->ballast.lock, 0)); /* fails only if cancelled */
    env_set_cancellable(d->env, cancellable);
}

static void unlock(struct durable *d)
{
    env_mutex_unlock(d->env, &d->ballast.lock);
}

/* A small store needs no more ballast than its own size. */
static uint64_t wanted_size(const struct durable *d)
{
    uint64_t stored = d->owner->data_size(d->e) + log_size(d);

    return MIN(stored / d->segment_size * d->segment_size,
               d->owner->rewrite_size(d->e) + LOG_SEGMENTS * d->segment_size);
}

/* A copied ballast file may be sparse. */
void ballast_adopt(struct durable *d)
{
    struct env_file *file = NULL;
    status           st = open_file(d, 0, ENV_POOL_LOG_SYNC, &file);

    if (st_ok(st))
        st = env_file_size(file, &d->ballast.size);
    if (st_ok(st))
        st = env_file_allocate_on(file, 0, d->ballast.size, ENV_POOL_LOG_SYNC);
    env_file_close(file);
    st_clear(st);
}

/* ---- deleted files ---- */

void durable_note_deletion(struct durable *d)
{
    d->ballast.has_deleted = true;
}

bool ballast_collect(struct durable *d)
{
    if (!d->ballast.has_deleted)
        return false;
    d->ballast.has_deleted = false;
    st_clear(durable_sync_dir(d)); /* only free space depends on it */
    return true;
}

/* ---- filling ---- */

static status grow(struct durable *d, struct env_file *file, uint64_t size, enum env_pool pool)
{
    struct ballast *b = &d->ballast;
    status          st = env_file_allocate_on(file, b->size, size - b->size, pool);

    if (st_ok(st))
        b->size = size;
    else
        st_clear(env_file_truncate(file, b->size)); /* a part may have been allocated */
    return st;
}

/* Allocates whatever space is free, before another program does. */
static void MAY_YIELD grow_partly(struct durable *d, struct env_file *file, uint64_t size,
                                  enum env_pool pool)
{
    uint64_t available = 0;

    st_clear(env_disk_free(d->env, d->path, &available));
    size = MIN(size, d->ballast.size + available / BLOCK_SIZE * BLOCK_SIZE);
    if (size > d->ballast.size)
        st_clear(grow(d, file, size, pool));
}

static status fill(struct durable *d, enum env_pool pool)
{
    uint64_t         size = wanted_size(d);
    struct env_file *file;
    status           st;

    if (d->ballast.size >= size)
        return STATUS_OK;
    TRY_RETURN(open_file(d, ENV_CREATE, pool, &file));
    st = grow(d, file, size, pool);
    while (status_code(st) == ST_DISK_FULL && (ballast_collect(d) || log_drop_one_recycled(d))) {
        st_clear(st);
        st = grow(d, file, size, pool);
    }
    if (status_code(st) == ST_DISK_FULL && d->ballast.users == 0)
        grow_partly(d, file, size, pool);
    env_file_close(file);
    return st;
}

status durable_fill_ballast(struct durable *d, enum env_pool pool)
{
    status st;

    if (d->ballast.size >= wanted_size(d))
        return STATUS_OK;
    lock(d);
    st = fill(d, pool);
    unlock(d);
    if (status_code(st) == ST_DISK_FULL)
        return st;
    st_clear(st); /* the log reports disk failures */
    return STATUS_OK;
}

void durable_regain_ballast(struct durable *d)
{
    while (d->raft.is_gc_running && d->ballast.size < wanted_size(d))
        env_wait_uncancelled(d->env, &d->idle);
    st_clear(durable_fill_ballast(d, ENV_POOL_WRITE));
}

/* ---- spending ---- */

bool durable_is_starved(const struct durable *d)
{
    return d->ballast.is_starved && d->ballast.size >= wanted_size(d) / 2;
}

void durable_begin_ballast_use(struct durable *d)
{
    d->ballast.users++;
}

void durable_end_ballast_use(struct durable *d)
{
    ASSERT(d->ballast.users > 0);
    d->ballast.users--;
}

static status shrink(struct durable *d, uint64_t bytes, uint64_t kept)
{
    uint64_t size = (d->ballast.size - MIN(d->ballast.size, bytes)) / BLOCK_SIZE * BLOCK_SIZE;
    struct env_file *file;
    status           st;

    size = MIN(MAX(size, kept), d->ballast.size);
    TRY_RETURN(open_file(d, 0, ENV_POOL_LOG_SYNC, &file));
    st = env_file_truncate(file, size);
    if (st_ok(st))
        d->ballast.size = size;
    env_file_close(file);
    return st;
}

bool ballast_spend(struct durable *d, status *st, uint64_t bytes, bool frees_log)
{
    uint64_t kept = frees_log ? 0 : d->segment_size / KEPT_FRACTION;
    status   shrunk = STATUS_OK;

    ASSERT(d->ballast.users > 0);
    if (status_code(*st) != ST_DISK_FULL)
        return false;
    if (!ballast_collect(d)) {
        if (d->ballast.size <= kept)
            return false;
        lock(d);
        shrunk = shrink(d, bytes + BLOCK_SIZE, kept);
        unlock(d);
    }
    if (!st_ok(shrunk)) {
        st_clear(shrunk);
        return false;
    }
    st_clear(*st);
    *st = STATUS_OK;
    return true;
}

bool durable_spend_ballast(struct durable *d, status *st, uint64_t bytes)
{
    return ballast_spend(d, st, bytes, false);
}
