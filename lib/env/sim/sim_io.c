/* File operations on a simulated disk (sim_disk.c), with their latency and injected faults. */
#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/crc32c.h"
#include "env/confined.h"
#include "env/sim/sim_disk.h"
#include "env/sim/sim_image.h"
#include "env/sim/sim_internal.h"

enum {
    COLD_ONE_IN = 8, /* how often a non-blocking read misses the page cache */
};

/* ---- operations ---- */

/* Decrement a fault's countdown. Returns true if this call triggers the fault. */
static bool meets(uint64_t *at)
{
    return *at > 0 && --*at == 0;
}

static void truncate_now(struct sim_disk *d, struct inode *in, uint64_t size)
{
    uint64_t before = image_used(&in->now);

    image_truncate(&in->now, size);
    d->used = d->used - before + image_used(&in->now);
    sim_disk_add_op(d, in, OP_TRUNCATE, size, 0, NULL);
}

static ptrdiff_t do_open(struct sim_disk *d, struct env_io *io, const char *path)
{
    struct inode *in = sim_disk_lookup(d, path);
    ptrdiff_t     result = 0;

    if (in != NULL && (io->flags & ENV_EXCLUSIVE))
        return -EEXIST;
    if (in != NULL && in->is_dir)
        return -EISDIR;
    if (in == NULL && !(io->flags & ENV_CREATE))
        return -ENOENT;
    if (in == NULL)
        result = sim_disk_create(d, path, false, &in);
    else if ((io->flags & ENV_TRUNCATE) && in->now.size > 0)
        truncate_now(d, in, 0);
    if (result == 0) {
        in->opens++;
        io->file->handle = in;
    }
    return result;
}

static ptrdiff_t do_lock(struct sim_disk *d, struct env_io *io, const char *path)
{
    struct inode *in = sim_disk_lookup(d, path);

    if (in != NULL && in->locked)
        return -EAGAIN;
    io->flags &= ~(unsigned)ENV_WRITE;
    if (do_open(d, io, path) != 0)
        return -ENOENT;
    in = io->file->handle;
    in->locked = true; /* shared locks too: simulated nodes read only their own stores */
    return 0;
}

static ptrdiff_t do_read(struct sim_node *node, struct env_io *io)
{
    struct inode *in = io->file->handle;

    if (!(io->file->flags & ENV_READ))
        return -EBADF;
    if ((io->flags & IO_NOWAIT) != 0 && prng_below(&node->sim->rng, COLD_ONE_IN) == 0)
        return -EAGAIN;
    if (meets(&node->faults.read_eio_at))
        return -EIO;
    return (ptrdiff_t)image_read(&in->now, io->offset, io->data, io->count);
}

/* Write one part to the cache, and record it as unsynced unless the disk is to lose it. */
static void write_part(struct sim_disk *d, struct inode *in, uint64_t offset, slice data, bool lost)
{
    if (d->watcher != NULL)
        d->watcher(d->watcher_ctx, data);
    d->used += image_missing(&in->now, offset, data.size);
    image_write(&in->now, offset, data.data, data.size);
    if (!lost)
        sim_disk_add_op(d, in, OP_WRITE, offset, data.size, data.data);
    sim_trace(d->sim, TRACE_IO, NULL, offset, crc32c(0, data.data, data.size));
}

/* A power loss may bring back more data than the disk holds. A write that needs no new block still
 * fits. */
static bool has_space(const struct sim_node *node, uint64_t missing)
{
    uint64_t max = node->faults.space_max;

    return max == 0 || missing == 0 || node->disk->used + missing <= max;
}

/* How much of the write fits on the disk, block by block. */
static uint64_t bytes_that_fit(const struct sim_node *node, const struct inode *in, uint64_t offset,
                               uint64_t size)
{
    while (node->faults.space_max != 0 && size > 0 &&
           !has_space(node, image_missing(&in->now, offset, size))) {
        uint64_t tail = (offset + size) % BLOCK_SIZE;

        size -= MIN(size, tail != 0 ? tail : BLOCK_SIZE);
    }
    return size;
}

/* Write up to `size_max` bytes of the parts. The rest of a short write is dropped. */
static void write_parts(struct sim_node *node, struct env_io *io, uint64_t size_max)
{
    struct inode *in = io->file->handle;
    uint64_t      offset = io->offset;
    bool          lost = meets(&node->faults.write_lost_at);

    if (meets(&node->faults.misdirect_at))
        offset = prng_below(&node->sim->rng, in->now.size / BLOCK_SIZE + 2) * BLOCK_SIZE;
    for (size_t i = 0; i < io->count && size_max > 0; i++) {
        slice part = slice_make(io->parts[i].data, (size_t)MIN(io->parts[i].size, size_max));

        if (part.size > 0)
            write_part(node->disk, in, offset, part, lost);
        offset += part.size;
        size_max -= part.size;
    }
}

static uint64_t parts_size(const struct env_io *io)
{
    uint64_t size = 0;

    for (size_t i = 0; i < io->count; i++)
        size += io->parts[i].size;
    return size;
}

static ptrdiff_t do_write(struct sim_node *node, struct env_io *io)
{
    struct inode *in = io->file->handle;
    uint64_t      size = parts_size(io), fits;

    if (!(io->file->flags & ENV_WRITE))
        return -EBADF;
    if (meets(&node->faults.write_eio_at))
        return -EIO;
    fits = bytes_that_fit(node, in, io->offset, size);
    write_parts(node, io, fits);
    return fits == size ? 0 : -ENOSPC;
}

static ptrdiff_t do_allocate(struct sim_node *node, struct env_io *io)
{
    struct inode *in = io->file->handle;
    uint64_t      missing = image_missing(&in->now, io->offset, io->count);

    if (!has_space(node, missing))
        return -ENOSPC;
    image_allocate(&in->now, io->offset, io->count);
    node->disk->used += missing;
    sim_disk_add_op(node->disk, in, OP_ALLOCATE, io->offset, io->count, NULL);
    return 0;
}

static ptrdiff_t do_mkdir(struct sim_disk *d, const char *path)
{
    struct inode *in;

    return sim_disk_lookup(d, path) != NULL ? -EEXIST : sim_disk_create(d, path, true, &in);
}

static bool dir_is_empty(const struct sim_disk *d, const char *dir)
{
    LIST_FOR_EACH (it, &d->names) {
        if (sim_path_is_child(CONTAINER_OF(it, struct name, link)->path, dir))
            return false;
    }
    return true;
}

static ptrdiff_t do_list(struct sim_disk *d, struct env_io *io, const char *dir)
{
    struct inode *in = sim_disk_lookup(d, dir);
    size_t        skip = dir[0] == '\0' ? 0 : strlen(dir) + 1;

    if (in == NULL)
        return -ENOENT;
    if (!in->is_dir)
        return -ENOTDIR;
    LIST_FOR_EACH (it, &d->names) {
        const char *path = CONTAINER_OF(it, struct name, link)->path;

        if (sim_path_is_child(path, dir))
            buf_append(io->names, path + skip, strlen(path + skip) + 1);
    }
    return 0;
}

static ptrdiff_t do_rename(struct sim_disk *d, const char *from, const char *to)
{
    struct inode *in = sim_disk_lookup(d, from), *old = sim_disk_lookup(d, to);

    if (in == NULL || !sim_disk_parent_is_dir(d, to))
        return -ENOENT;
    if (old != NULL && old->is_dir != in->is_dir)
        return old->is_dir ? -EISDIR : -ENOTDIR;
    if (in->is_dir && !dir_is_empty(d, to))
        return -ENOTEMPTY;
    if (old == in)
        return 0;
    if (in->is_dir && !dir_is_empty(d, from))
        sim_disk_move_dir(d, from, to);
    else
        sim_disk_change_name(d, from, to, in);
    sim_disk_collect(d);
    return 0;
}

static ptrdiff_t do_link(struct sim_disk *d, const char *from, const char *to)
{
    struct inode *in = sim_disk_lookup(d, from);

    if (in == NULL || !sim_disk_parent_is_dir(d, to))
        return -ENOENT;
    if (in->is_dir)
        return -EPERM;
    if (sim_disk_lookup(d, to) != NULL)
        return -EEXIST;
    sim_disk_change_name(d, NULL, to, in);
    return 0;
}

static ptrdiff_t do_remove(struct sim_disk *d, const char *path, bool is_dir)
{
    struct inode *in = sim_disk_lookup(d, path);

    if (in == NULL)
        return -ENOENT;
    if (in->is_dir != is_dir)
        return is_dir ? -ENOTDIR : -EISDIR;
    if (is_dir && !dir_is_empty(d, path))
        return -ENOTEMPTY;
    sim_disk_change_name(d, path, NULL, is_dir ? in : NULL);
    sim_disk_collect(d);
    return 0;
}

static ptrdiff_t do_exists(struct sim_disk *d, const char *path)
{
    return sim_disk_lookup(d, path) != NULL ? 0 : -ENOENT;
}

static ptrdiff_t do_info(struct sim_disk *d, const char *path, struct env_file_info *out)
{
    const struct inode *in = sim_disk_lookup(d, path);

    if (in == NULL)
        return -ENOENT;
    *out = (struct env_file_info){.kind = in->is_dir ? ENV_DIRECTORY : ENV_REGULAR,
                                  .size = in->now.size};
    return 0;
}

static ptrdiff_t do_disk_free(struct sim_node *node, struct env_io *io)
{
    uint64_t max = node->faults.space_max != 0 ? node->faults.space_max : (uint64_t)1 << 40;

    io->offset = max > node->disk->used ? max - node->disk->used : 0;
    io->count = (size_t)max;
    return 0;
}

static ptrdiff_t do_size(struct env_io *io)
{
    const struct inode *in = io->file->handle;

    io->offset = in->now.size;
    return 0;
}

static ptrdiff_t do_truncate(struct sim_disk *d, struct env_io *io)
{
    truncate_now(d, io->file->handle, io->offset);
    return 0;
}

/* Apply the operation's immediate effect. Syncs take effect on completion, in
 * sim_disk_finish_sync(). */
static ptrdiff_t io_do(struct sim_node *node, struct env_io *io, const char *path,
                       const char *path_to)
{
    struct sim_disk *d = node->disk;

    switch (io->kind) {
    case IO_OPEN:
        return do_open(d, io, path);
    case IO_READ:
        return do_read(node, io);
    case IO_WRITE:
        return do_write(node, io);
    case IO_SYNC:
        return meets(&node->faults.sync_eio_at) ? -EIO : 0;
    case IO_TRUNCATE:
        return do_truncate(d, io);
    case IO_ALLOCATE:
        return do_allocate(node, io);
    case IO_SIZE:
        return do_size(io);
    case IO_INFO:
        return do_info(d, path, io->data);
    case IO_EXISTS:
        return do_exists(d, path);
    case IO_MKDIR:
        return do_mkdir(d, path);
    case IO_LIST:
        return do_list(d, io, path);
    case IO_RENAME:
        return do_rename(d, path, path_to);
    case IO_LINK:
        return do_link(d, path, path_to);
    case IO_UNLINK:
        return do_remove(d, path, false);
    case IO_RMDIR:
        return do_remove(d, path, true);
    case IO_WRITE_BACK:
        return 0; /* does not change what survives a power loss */
    case IO_SYNC_DIR:
        return meets(&node->faults.sync_eio_at) ? -EIO : do_exists(d, path);
    case IO_DISK_FREE:
        return do_disk_free(node, io);
    case IO_LOCK:
        return do_lock(d, io, path);
    }
    UNREACHABLE();
}

/* ---- time and crashes ---- */

static bool is_sync(const struct env_io *io)
{
    return io->kind == IO_SYNC || io->kind == IO_SYNC_DIR ||
           (io->kind == IO_WRITE && (io->file->flags & ENV_DSYNC));
}

static uint64_t io_latency_us(struct sim_node *node, const struct env_io *io)
{
    const struct sim_options *o = &node->sim->options;
    struct prng              *rng = &node->sim->rng;
    uint64_t us = is_sync(io) ? sim_between(rng, o->sync_latency_min_us, o->sync_latency_max_us)
                              : sim_between(rng, o->disk_latency_min_us, o->disk_latency_max_us);

    return us * MAX(node->faults.latency_factor, (uint64_t)1);
}

/* A write that is interrupted by the crash may be partly done. */
static void crash_in_io(struct sim_node *node, struct env_io *io)
{
    if (io->kind == IO_WRITE && prng_below(&node->sim->rng, 2) == 0)
        write_parts(node, io, prng_below(&node->sim->rng, parts_size(io) + 1));
    sim_crash_self(node, node->crash_at_io_how);
}

static void await_disk(struct env *env, const struct env_io *io, uint64_t us, enum env_pool pool)
{
    bool is_log = pool == ENV_POOL_LOG_SYNC && (io->kind == IO_WRITE || io->kind == IO_SYNC);

    if (is_sync(io))
        us += sim_node_of(env)->faults.sync_delay_us;
    if (is_log)
        atomic_store(&env->pace.sync_began_us, env_mono_us(env));
    sim_hold(env, us);
    if (is_log)
        disk_latency_end(&env->pace, io, us);
}

static void pass_time(struct env *env, const struct env_io *io, uint64_t us, enum env_pool pool)
{
    struct sim *s = sim_node_of(env)->sim;

    if (env->running == NULL)
        return; /* called by the test, outside fibers */
    if (pool == ENV_INLINE || env->no_yield > 0)
        s->now_us += us; /* no other fiber runs meanwhile */
    else
        await_disk(env, io, us, pool);
}

void sim_io(struct env *env, struct env_io *io, enum env_pool pool)
{
    struct sim_node *node = sim_node_of(env);
    char            *path = sim_path_normal(env->heap, io->path);
    char            *path_to = io->path_to != NULL ? sim_path_normal(env->heap, io->path_to) : NULL;
    uint64_t         serial_before = node->disk->serial, serial;

    node->io_count++;
    if (env->running != NULL && meets(&node->crash_at_io))
        crash_in_io(node, io);
    io->result = io_do(node, io, path, path_to);
    serial = node->disk->serial;
    sim_trace(node->sim, TRACE_IO, node, (uint64_t)io->kind << 32 | (uint32_t)pool,
              (uint64_t)io->result ^ io->offset << 20);
    pass_time(env, io, io_latency_us(node, io), pool);
    sim_disk_finish_sync(node, io, path, serial_before, serial);
    heap_free(path);
    heap_free(path_to);
}

void sim_file_close(struct env_file *f)
{
    struct inode *in = f->handle;

    ASSERT(in->opens > 0);
    in->opens--;
    if (f->is_lock)
        in->locked = false;
    sim_disk_collect(sim_node_of(f->env)->disk);
}
