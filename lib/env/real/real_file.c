/* Files in the real backend: system calls, made by the worker or by a thread of a pool. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/buf.h"
#include "env/confined.h"
#include "env/real/real_internal.h"

static ptrdiff_t result_of(ptrdiff_t rc)
{
    return rc < 0 ? -errno : rc;
}

static int open_flags(unsigned flags)
{
    int result = 0;

    if ((flags & ENV_READ) && (flags & ENV_WRITE))
        result |= O_RDWR;
    else
        result |= flags & ENV_WRITE ? O_WRONLY : O_RDONLY;
    result |= flags & ENV_CREATE ? O_CREAT : 0;
    result |= flags & ENV_EXCLUSIVE ? O_EXCL : 0;
    result |= flags & ENV_TRUNCATE ? O_TRUNC : 0;
    result |= flags & ENV_DSYNC ? O_DSYNC : 0;
    return result;
}

/* Files may use the descriptor reserve. */
static int open_file(const struct env_io *io, int flags)
{
    int fd, error;

    if (io->dir_fd != AT_FDCWD)
        flags |= O_NOFOLLOW | O_NONBLOCK; /* a named pipe must not block the thread */
    do {
        fd = openat(io->dir_fd, io->path, flags | O_CLOEXEC, 0600);
        error = errno;
    } while (fd < 0 && is_out_of_descriptors(error) &&
             descriptors_release_one(real_env(io->env)->descriptors, 0));
    if (fd < 0 && (flags & O_NOFOLLOW) && readlinkat(io->dir_fd, io->path, &(char){0}, 1) >= 0)
        return -IO_LINK_REFUSED;
    return fd >= 0 ? fd : -error;
}

static void close_file(const struct env_io *io, int fd)
{
    (void)close(fd);
    descriptors_refill(real_env(io->env)->descriptors);
}

static ptrdiff_t do_open(struct env_io *io)
{
    int fd = open_file(io, open_flags(io->flags));

    if (fd < 0)
        return fd;
    io->file->fd = fd;
    return 0;
}

static ptrdiff_t do_read(struct env_io *io)
{
    size_t done = 0;

    while (done < io->count) {
        struct iovec part = {.iov_base = (char *)io->data + done, .iov_len = io->count - done};
        ssize_t      n = preadv2(io->file->fd, &part, 1, (off_t)(io->offset + done),
                            io->flags & IO_NOWAIT ? RWF_NOWAIT : 0);
        int          error = errno;

        if (n == 0)
            break;
        if (n > 0)
            done += (size_t)n;
        else if (error != EINTR)
            return -error;
    }
    return (ptrdiff_t)done;
}

enum { IOV_BATCH = 64 };

/* The next parts, from byte position `skip` of the first on, as an iovec. */
static int fill_iov(struct iovec *iov, const slice *parts, size_t count, size_t skip)
{
    int n = 0;

    for (size_t i = 0; i < count && n < IOV_BATCH; i++) {
        iov[n].iov_base = (void *)(uintptr_t)(parts[i].data + (i == 0 ? skip : 0));
        iov[n].iov_len = parts[i].size - (i == 0 ? skip : 0);
        n++;
    }
    return n;
}

static ptrdiff_t do_write(struct env_io *io)
{
    const slice *parts = io->parts;
    size_t       count = io->count, skip = 0;
    uint64_t     offset = io->offset;
    struct iovec iov[IOV_BATCH];

    for (;;) {
        ssize_t n;
        int     error;

        for (; count > 0 && skip >= parts->size; count--)
            skip -= parts++->size;
        if (count == 0)
            return 0;
        n = count == 1
                ? pwrite(io->file->fd, parts->data + skip, parts->size - skip, (off_t)offset)
                : pwritev(io->file->fd, iov, fill_iov(iov, parts, count, skip), (off_t)offset);
        error = errno;
        if (n < 0 && error != EINTR)
            return -error;
        if (n > 0) {
            skip += (size_t)n;
            offset += (uint64_t)n;
        }
    }
}

static ptrdiff_t do_allocate(struct env_io *io)
{
    if (io->count == 0)
        return 0;
    return -posix_fallocate(io->file->fd, (off_t)io->offset, (off_t)io->count);
}

static ptrdiff_t do_size(struct env_io *io)
{
    struct stat info;

    if (fstat(io->file->fd, &info) != 0)
        return -errno;
    io->offset = (uint64_t)info.st_size;
    return 0;
}

static uint64_t time_us(struct statx_timestamp t)
{
    return (uint64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

static ptrdiff_t do_info(struct env_io *io)
{
    struct env_file_info *out = io->data;
    struct statx          info;

    if (statx(io->dir_fd, io->path, AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &info) !=
        0)
        return -errno;
    out->kind = S_ISREG(info.stx_mode)   ? ENV_REGULAR
                : S_ISDIR(info.stx_mode) ? ENV_DIRECTORY
                                         : ENV_OTHER;
    out->size = info.stx_size;
    out->written_us = time_us(info.stx_mtime);
    /* A copy often reuses the inode number of the file that it replaces. */
    out->id =
        info.stx_ino + ((info.stx_mask & STATX_BTIME) != 0 ? time_us(info.stx_btime) << 20 : 0);
    return 0;
}

static ptrdiff_t do_list(struct env_io *io)
{
    int            fd = open_file(io, O_RDONLY | O_DIRECTORY), error;
    DIR           *dir;
    struct dirent *entry;

    if (fd < 0)
        return fd;
    dir = fdopendir(fd);
    if (dir == NULL) {
        error = errno;
        close_file(io, fd);
        return -error;
    }
    while ((errno = 0, entry = readdir(dir)) != NULL) {
        size_t size = strlen(entry->d_name) + 1;

        if (io->names->size + size >= io->names->capacity) {
            errno = ERANGE;
            break;
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            memcpy(io->names->data + io->names->size, entry->d_name, size);
            buf_advance(io->names, size);
        }
    }
    error = errno;
    closedir(dir);
    descriptors_refill(real_env(io->env)->descriptors);
    return -error;
}

static ptrdiff_t do_sync_dir(struct env_io *io)
{
    int fd = open_file(io, O_RDONLY | O_DIRECTORY);
    int error = 0;

    if (fd < 0)
        return fd;
    if (fsync(fd) != 0)
        error = errno;
    close_file(io, fd);
    return -error;
}

static ptrdiff_t do_disk_free(struct env_io *io)
{
    struct statvfs info;

    if (statvfs(io->path, &info) != 0)
        return -errno;
    io->offset = (uint64_t)info.f_bavail * info.f_frsize;
    io->count = (size_t)info.f_blocks * info.f_frsize;
    if (io->data != NULL)
        *(struct disk_inodes *)io->data =
            (struct disk_inodes){info.f_files - MIN(info.f_files, info.f_favail), info.f_files};
    return 0;
}

/* Uses flock() instead of fcntl(). Its lock belongs to the open file description, so it also
 * excludes a second node in the same process, and survives the closing of other descriptors. */
static ptrdiff_t do_lock(struct env_io *io)
{
    bool shared = (io->flags & ENV_WRITE) == 0;
    int  fd = open_file(io, shared ? O_RDONLY : O_RDWR | O_CREAT);
    int  error;

    if (fd == -EISDIR)
        fd = open_file(io, O_RDONLY);
    if (fd < 0)
        return fd;
    if (flock(fd, (shared ? LOCK_SH : LOCK_EX) | LOCK_NB) != 0) {
        error = errno;
        close_file(io, fd);
        return -error;
    }
    io->file->fd = fd;
    return 0;
}

static ptrdiff_t io_do(struct env_io *io)
{
    switch (io->kind) {
    case IO_OPEN:
        return do_open(io);
    case IO_READ:
        return do_read(io);
    case IO_WRITE:
        return do_write(io);
    case IO_SYNC:
        return result_of(fdatasync(io->file->fd));
    case IO_TRUNCATE:
        return result_of(ftruncate(io->file->fd, (off_t)io->offset));
    case IO_ALLOCATE:
        return do_allocate(io);
    case IO_SIZE:
        return do_size(io);
    case IO_INFO:
        return do_info(io);
    case IO_EXISTS:
        return result_of(faccessat(io->dir_fd, io->path, F_OK, 0));
    case IO_MKDIR:
        return result_of(mkdirat(io->dir_fd, io->path, 0700));
    case IO_LIST:
        return do_list(io);
    case IO_RENAME:
        return result_of(renameat(io->dir_fd, io->path, io->dir_fd, io->path_to));
    case IO_LINK:
        return result_of(linkat(io->dir_fd, io->path, io->dir_fd, io->path_to, 0));
    case IO_UNLINK:
        return result_of(unlinkat(io->dir_fd, io->path, 0));
    case IO_RMDIR:
        return result_of(unlinkat(io->dir_fd, io->path, AT_REMOVEDIR));
    case IO_WRITE_BACK:
        return result_of(sync_file_range(io->file->fd, (off_t)io->offset, (off_t)io->count,
                                         SYNC_FILE_RANGE_WRITE));
    case IO_SYNC_DIR:
        return do_sync_dir(io);
    case IO_DISK_FREE:
        return do_disk_free(io);
    case IO_LOCK:
        return do_lock(io);
    }
    UNREACHABLE();
}

/* Open the parent directory of the path, one untrusted component at a time. */
static int open_parent(const struct env_io *io)
{
    char          path[PATH_MAX], *end = path + io->trusted_size;
    struct env_io step = {.env = io->env, .dir_fd = AT_FDCWD, .path = path};

    if (strlen(io->path) >= sizeof path)
        return -ENAMETOOLONG;
    strcpy(path, io->path);
    ASSERT(*end == '/');
    for (;;) {
        int fd;

        *end = '\0';
        fd = open_file(&step, O_PATH | O_DIRECTORY);
        if (step.dir_fd != AT_FDCWD)
            close_file(io, step.dir_fd);
        step.dir_fd = fd;
        step.path = end + 1;
        end = strchr(end + 1, '/');
        if (fd < 0 || end == NULL)
            return fd;
    }
}

static ptrdiff_t io_do_confined(const struct env_io *io)
{
    struct env_io inside = *io;
    size_t        skip = (size_t)(strrchr(io->path, '/') + 1 - io->path);
    ptrdiff_t     result;

    inside.dir_fd = open_parent(io);
    if (inside.dir_fd < 0)
        return inside.dir_fd;
    inside.path += skip;
    if (io->path_to != NULL) {
        ASSERT(strncmp(io->path, io->path_to, skip) == 0);
        inside.path_to += skip;
    }
    result = io_do(&inside);
    close_file(io, inside.dir_fd);
    return result;
}

static bool is_confined(const struct env_io *io)
{
    return io->trusted_size != 0 && (io->file == NULL || io->kind == IO_OPEN) &&
           strlen(io->path) > io->trusted_size;
}

static void io_job(void *arg)
{
    struct env_io *io = arg;
    struct env    *store_thread = io->env->store_thread != NULL ? io->env->store_thread : io->env;
    const struct disk_faults *faults = &real_env(store_thread)->disk;

    if (LIKELY(!atomic_load_explicit(&faults->any, memory_order_relaxed)) ||
        !disk_fails(faults, io))
        io->result = is_confined(io) ? io_do_confined(io) : io_do(io);
    if (UNLIKELY(io->kind == IO_DISK_FREE) && atomic_load(&faults->full))
        io->offset = 0; /* the available space */
}

static void write_job(void *arg)
{
    struct env_io *io = arg;
    uint64_t       began_us = env_mono_us(io->env), now_us;

    io_job(io);
    now_us = env_mono_us(io->env);
    if (now_us - began_us > DISK_SLOW_US)
        atomic_store(&io->env->pace.slow_until_us, now_us + DISK_SLOW_MEMORY_US);
}

static void log_job(void *arg)
{
    struct env_io       *io = arg;
    struct disk_latency *pace = &io->env->pace;
    uint64_t             began_us = env_mono_us(io->env);

    atomic_store(&pace->sync_began_us, began_us);
    write_job(io);
    disk_latency_end(pace, io, env_mono_us(io->env) - began_us);
}

static env_job_fn *job_for(const struct env_io *io, enum env_pool pool)
{
    if (pool == ENV_POOL_LOG_SYNC && (io->kind == IO_WRITE || io->kind == IO_SYNC))
        return log_job;
    return io->kind == IO_WRITE && pool != POOL_CONFINED ? write_job : io_job;
}

void real_io(struct env *env, struct env_io *io, enum env_pool pool)
{
    io->env = env;
    io->dir_fd = AT_FDCWD;
    env_offload(env, pool, job_for(io, pool), io);
}

static void close_job(void *arg)
{
    const struct env_file *f = arg;

    /* Important data was already synced, and close() releases the descriptor even if it fails. */
    (void)close(f->fd);
    descriptors_refill(real_env(f->env)->descriptors);
}

void real_file_close(struct env_file *f)
{
    struct env *env = f->env;

    /* On a network share, even close() waits for the server. */
    if (pthread_equal(pthread_self(), env->thread) && env->running != NULL &&
        env->running->trusted_size != 0)
        real_offload(env, POOL_CONFINED, close_job, f);
    else
        close_job(f);
}
